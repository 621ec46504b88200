//! Confines an application to its scopes and domains, as the declarations of the requests say.
//!
//! Each name is replaced with the normalised address that was checked, so that a handler cannot
//! read it in another way. An error repeats only what the caller has sent.

use xmpp_core::jid::Jid;
use xmpp_core::modules::applications::{self, Application};
use xmpp_core::modules::{erasure, jitsi};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{AdminError, ErrorCode, NameKind, Request, Scope};

use crate::admin::requests::LOST_CURSOR;
use crate::admin::requests::applications::stored_scope;

/// Checks that an application may make the request of this name.
pub(super) fn check_scope(application: &Application, request: &str) -> Result<(), AdminError> {
    match Request::scopes(request) {
        [] => {
            let text = format!("only administrators may make the request {request}");
            Err(AdminError::new(ErrorCode::Forbidden, text).with_fix("use the admin API"))
        }
        scopes if scopes.iter().any(|it| application.has(stored_scope(*it))) => Ok(()),
        [first, ..] => Err(lacks_scope(application, request, *first)),
    }
}

/// Checks the scope and the names of a request, and completes the names that have no domain.
pub(super) fn confine(
    router: &Router,
    application: &Application,
    request: &mut Request,
) -> Result<(), AdminError> {
    // Only the hook gets here with such a token, and an administrator has chosen its recipient.
    if application.post_to.is_some() && request.name() == "send_message" {
        return Ok(());
    }
    check_scope(application, request.name())?;

    let creates_room = matches!(request, Request::CreateRoom { .. });
    let erases = Request::scopes(request.name()).contains(&Scope::Erase);
    request.visit_names(&mut |kind, field, text| {
        // An invitation can grant the membership of a room.
        if kind == NameKind::Room && !erases && !application.has(stored_scope(Scope::Rooms)) {
            return Err(lacks_scope(application, field, Scope::Rooms));
        }
        *text = resolve(router, application, kind, field, text)?.to_string();

        // The handlers would search all domains for similar names.
        let (code, what) = match kind {
            NameKind::User if router.user(text).is_none_or(|it| it.is_temporary()) => {
                (ErrorCode::UnknownUser, "user")
            }
            NameKind::Room if !creates_room && router.room(text).is_none() => {
                (ErrorCode::UnknownRoom, "room")
            }
            _ => return Ok(()),
        };
        let error = AdminError::new(code, format!("{field}: there is no {what} {text}"));
        Err(error.with_fix(format!("find_{what}s lists the {what}s")))
    })?;

    protect_programs(router, request)?;
    refuse_removed(router, request)
}

/// A back end that signs a removed user up again must learn that the erasure is still pending.
fn refuse_removed(router: &Router, request: &Request) -> Result<(), AdminError> {
    let name = match request {
        Request::PutUser { name, .. }
        | Request::ProvisionUser { name, .. }
        | Request::InviteUser {
            name: Some(name), ..
        }
        | Request::SetUser { name, .. }
        | Request::SetProfile { name, .. }
        | Request::ResetPassword { name, .. } => name,
        Request::PutRosterItem(change) => &change.name,
        _ => return Ok(()),
    };

    let target = Jid::parse(name).map(erasure::Target::User);
    if target.is_ok_and(|it| erasure::schedule(router).get(&it).is_some()) {
        let text = format!("name: {name} was removed, and awaits erasure");
        return Err(AdminError::conflict(text).with_fix(
            "if this is the same person, restore the account and its data with enable_user; \
             otherwise choose another name",
        ));
    }
    Ok(())
}

/// A back end that removes the users whom it does not know must not stop alerts or conferences.
fn protect_programs(router: &Router, request: &Request) -> Result<(), AdminError> {
    let (Request::PutUser { name, .. }
    | Request::RemoveUser { name }
    | Request::DisableUser { name }
    | Request::EnableUser { name }
    | Request::LockOutUser { name, .. }
    | Request::ResetPassword { name, .. }
    | Request::EndSession { name, .. }) = request
    else {
        return Ok(());
    };

    let mut of_applications = applications::all(router).filter_map(|it| it.user.as_ref());
    let mut of_jitsi = jitsi::site(router).into_iter().flat_map(|it| &it.accounts);
    if of_applications.any(|it| it.as_str() == name) || of_jitsi.any(|it| it.as_str() == name) {
        let text = format!("name: {name} is the account of an application or of a Jitsi service");
        return Err(AdminError::new(ErrorCode::Forbidden, text)
            .with_fix("leave this account to an administrator"));
    }
    Ok(())
}

/// The address that a field names, if the application may use it.
fn resolve(
    router: &Router,
    application: &Application,
    kind: NameKind,
    field: &str,
    text: &str,
) -> Result<Jid, AdminError> {
    let outside = || {
        let name = &application.name;
        let text = format!("{field}: {text:?} is not in a domain of application {name}");
        AdminError::new(ErrorCode::Forbidden, text).with_fix(
            "check the address, or ask an administrator to add its domain to the application; \
             rooms have a domain of their own",
        )
    };

    let whole = match kind {
        NameKind::Domain if text.is_empty() => application.user_domain(router).to_owned(),
        NameKind::Domain => text.to_owned(),
        _ if text.contains('@') => text.to_owned(),
        NameKind::Room => format!(
            "{text}@{}",
            application.room_domain(router).ok_or_else(outside)?
        ),
        NameKind::User | NameKind::Address | NameKind::Peer => {
            format!("{text}@{}", application.user_domain(router))
        }
    };
    let jid =
        Jid::parse(&whole).map_err(|error| AdminError::invalid(format!("{field}: {error}")))?;

    let domain = jid.domain();
    let is_external = || !router.is_local(domain) && !router.is_service(domain);
    match application.covers(router, domain) || kind == NameKind::Peer && is_external() {
        true => Ok(jid),
        false => Err(outside()),
    }
}

/// Replaces the advice for administrators where an application can help itself, and where that
/// advice suggests names from all domains.
pub(super) fn reworded(request: &str, error: AdminError) -> AdminError {
    let fix = match (error.code, request) {
        (ErrorCode::NotLeader, _) => return no_leader(),
        _ if error.limit => {
            let code = ErrorCode::LimitReached;
            return AdminError { code, ..error };
        }
        (_, "send_message" | "publish_item" | "retract_item") => return error,
        (ErrorCode::TooLarge, "set_profile") => "scale the picture down to at most 47 KiB",
        (ErrorCode::UnknownUser, _) => "find_users lists the users",
        (ErrorCode::UnknownRoom, _) => "find_rooms lists the rooms",
        (ErrorCode::UnknownDomain, _) => {
            "users and rooms have different domains; check the address"
        }
        (ErrorCode::UserExists, _) => {
            "choose another name, or set a new password with put_user and `replace`"
        }
        (ErrorCode::Conflict, "put_user" | "invite_user") => {
            "in a domain with a directory or a login hook, use provision_user; otherwise choose \
             another name, or ask an administrator"
        }
        (ErrorCode::NotFound, "find_messages") if error.fix.as_deref() == Some(LOST_CURSOR) => {
            return error;
        }
        (ErrorCode::NotFound, "find_messages" | "delete_message") => {
            "name a room by its whole address, and take IDs from find_messages for the same owner"
        }
        _ => return error,
    };
    error.with_fix(fix)
}

pub(super) fn no_leader() -> AdminError {
    AdminError::new(
        ErrorCode::Unavailable,
        "nothing was changed: this node has no contact with the cluster's leader",
    )
    .with_fix("retry, if possible at another node")
}

fn lacks_scope(application: &Application, subject: &str, scope: Scope) -> AdminError {
    let text = format!(
        "{subject}: application {} does not have the scope {scope}",
        application.name
    );
    AdminError::new(ErrorCode::Forbidden, text)
        .with_fix("ask an administrator for a token with that scope")
}
