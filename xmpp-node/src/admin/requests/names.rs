//! Keeps a name in a request from missing its target.

use xmpp_core::jid::Jid;
use xmpp_core::modules::applications::Application;
use xmpp_core::modules::upload;
use xmpp_core::router::Router;
use xmpp_node_api::admin::{AdminError, AffiliationName, Request, Scope, Warning};

use super::applications::stored_scope;
use super::domains::taken;
use super::paging::sees;
use crate::auth::names::forbidden_character;

/// Checks the fields that take addresses and domains, and the domain that a request takes. An
/// unknown user is only a warning, because manifests and directories name users who come later.
pub(super) fn check(
    router: &Router,
    request: &Request,
    caller: Option<&Application>,
) -> Result<Vec<Warning>, AdminError> {
    check_new_domain(router, request)?;

    let mut warnings = Vec::new();
    for (field, text) in addresses(router, request) {
        // The handler reports an invalid address.
        let Ok(jid) = router.parse_jid(text) else {
            continue;
        };
        let Some(user) = jid.entity() else {
            refuse_name_of_user(router, field, text, caller)?;
            continue;
        };

        let may_know = caller.is_none_or(|it| it.has(stored_scope(Scope::Users)))
            && sees(caller, router, user.domain());
        if may_know && router.is_local(user.domain()) && router.user(user.as_str()).is_none() {
            warnings.push(Warning::new(
                format!("there is no user {user}, so the entry applies only to somebody who gets that name later"),
                "check the spelling; a user of a directory may exist only after the first login",
            ));
        }
    }
    Ok(warnings)
}

/// The entries of a request that are an address or a domain, each with its field.
fn addresses<'a>(router: &Router, request: &'a Request) -> Vec<(&'static str, &'a String)> {
    // For publish-subscribe, a word without a dot is the name of a user.
    let is_whole = |text: &&String| text.contains(['.', '@']);

    let lists: Vec<(_, Vec<_>)> = match request {
        Request::CreateRoom {
            name, affiliations, ..
        }
        | Request::SetRoom {
            name, affiliations, ..
        } => {
            // An earlier mistake can be removed.
            let is_listed = |text| {
                router
                    .room(name)
                    .is_some_and(|it| it.affiliations.contains_key(text))
            };
            let entries = affiliations.iter();
            let entries = entries.filter(|it| *it.1 != AffiliationName::None || !is_listed(it.0));
            vec![("affiliations", entries.map(|it| it.0).collect())]
        }
        Request::ServeRooms {
            creators, owners, ..
        } => vec![
            ("creators", Vec::from_iter(creators)),
            ("owners", Vec::from_iter(owners)),
        ],
        Request::PutRoomService(service) => vec![
            ("creators", Vec::from_iter(&service.creators)),
            ("owners", Vec::from_iter(&service.owners)),
            ("senders", Vec::from_iter(&service.senders)),
        ],
        Request::SetPubsub(change) => {
            let creators = change.creators.iter().flatten();
            vec![("creators", creators.filter(is_whole).collect())]
        }
        Request::SetPubsubNode(change) => vec![
            (
                "affiliations",
                change.affiliations.keys().filter(is_whole).collect(),
            ),
            (
                "subscriptions",
                change.subscriptions.keys().filter(is_whole).collect(),
            ),
        ],
        Request::SetJitsi(jitsi) => vec![("admins", Vec::from_iter(&jitsi.admins))],
        Request::SetReach { reach_also, .. } => vec![("reach_also", Vec::from_iter(reach_also))],
        Request::SetUserInvitations { inviters, .. } => {
            vec![("inviters", inviters.iter().flatten().collect())]
        }
        Request::DeleteOfflineMessages { from, .. } => vec![("from", Vec::from_iter(from))],
        Request::ListCreatedRooms { creator } | Request::DestroyCreatedRooms { creator } => {
            vec![("creator", vec![creator])]
        }
        _ => Vec::new(),
    };

    let entries = |(field, list): (_, Vec<_>)| list.into_iter().map(move |it| (field, it));
    lists.into_iter().flat_map(entries).collect()
}

/// Refuses a domain that is also the name of a user. A final dot says that the domain is meant
/// (RFC 7622, 3.2), so that no user can shield a domain from a ban by taking its name.
fn refuse_name_of_user(
    router: &Router,
    field: &str,
    text: &str,
    caller: Option<&Application>,
) -> Result<(), AdminError> {
    let local = Jid::localpart(text).ok();
    let Some(local) = local.filter(|it| !it.ends_with('.') && !router.is_domain_taken(it)) else {
        return Ok(());
    };

    let domains = router.domains().keys().map(String::as_str);
    let user = std::iter::once(router.domain())
        .chain(domains)
        .filter(|domain| sees(caller, router, domain))
        .map(|domain| format!("{local}@{domain}"))
        .find(|user| router.user(user).is_some());

    user.map_or(Ok(()), |user| {
        let what = format!(
            "{field}: {text} has no `@`, so it would match an entire domain, but a user has that name"
        );
        let fix = format!("for the user, write {user}; for the domain, add a final dot");
        Err(AdminError::invalid(what).with_fix(fix))
    })
}

/// The service for uploads gives way to whatever takes its domain, so `apply` refuses none of this.
fn check_new_domain(router: &Router, request: &Request) -> Result<(), AdminError> {
    let is_on = upload::uploads(router).settings().is_some();
    let (field, name) = match request {
        Request::PutDomain { domain, .. } if !router.is_local(&domain.name) => {
            if is_on {
                require_upload_domain(router, "name", &domain.name)?;
            }
            ("name", domain.name.clone())
        }
        Request::SetChat(chat) if chat.upload.is_some() && !is_on => {
            return require_upload_domain(router, "upload", router.domain());
        }
        Request::PutBridge { name, .. } => ("name", format!("{name}.{}", router.domain())),
        Request::ServeRooms {
            domain: Some(name), ..
        } => ("domain", name.clone()),
        Request::PutRoomService(service) => ("domain", service.domain.clone()),
        Request::SetJitsi(jitsi) => ("domain", jitsi.domain.clone()),
        _ => return Ok(()),
    };

    match is_on && upload::is_served(router, &name) {
        true => Err(taken(field, &name).with_fix("choose another name; uploads use this one")),
        false => Ok(()),
    }
}

fn require_upload_domain(router: &Router, field: &str, domain: &str) -> Result<(), AdminError> {
    let service = upload::address(domain);
    match router.is_domain_taken(&service) {
        true => Err(taken(field, &service).with_fix(format!(
            "the uploads of {domain} need that domain: free it, or do without uploads"
        ))),
        false => Ok(()),
    }
}

/// The part of an address before `@`, as it is stored.
pub(super) fn localpart(field: &str, text: &str) -> Result<String, AdminError> {
    let local = Jid::localpart(text).map(String::from);
    local.map_err(|error| {
        let text = match forbidden_character(text) {
            Some(it) => format!("{field}: {text:?} contains {it}, which a name cannot have"),
            None => format!("{field}: {text:?} is not a valid name: its {error}"),
        };
        AdminError::invalid(text).with_fix("use letters, digits, dots, hyphens and underscores")
    })
}
