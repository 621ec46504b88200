//! Requests about the domains of users. Any member fulfils them.

use futures::{StreamExt as _, TryStreamExt as _, stream};
use xmpp_admin::nearest::instead;
use xmpp_base::runtime::managed;
use xmpp_base::system;
use xmpp_core::modules::{jitsi, pubsub};
use xmpp_core::router::{Command, ConfigureError, Level, MAX_DOMAINS, Router};
use xmpp_node_api::admin::{
    AdminError, Directory, Domain, DomainPart, DomainRemoval, ErrorCode, Oidc,
};

use super::state::ProposalError::Refused;
use super::state::{Reader, Writer};
use crate::auth::directory::admitted_outsiders;
use crate::auth::domains::Served;
use crate::auth::jwt::needs_p521;
use crate::node::adoption;

/// The users of a domain that are removed at the same time.
const MAX_REMOVALS_AT_ONCE: usize = 16;

/// Completes the settings of the web client. An omitted one is kept, and an empty value removes it.
pub(super) fn settle_web_client(new: Option<&mut Directory>, old: Option<&Directory>) {
    let Some(Directory::Oidc(new)) = new else {
        return;
    };

    if let Some(Directory::Oidc(old)) = old
        && old.issuer == new.issuer
    {
        if new.client_id.is_none() {
            let kept = old.client_id.clone();
            new.client_id = kept.filter(|it| new.audiences.contains(it));
        }
        // A secret must reach no other issuer, and is of no use to another client.
        if new.client_id == old.client_id {
            let secret = new.client_secret.take();
            new.client_secret = secret.or_else(|| old.client_secret.clone());
            new.scopes = new.scopes.take().or_else(|| old.scopes.clone());
        }
    }

    new.client_id.take_if(|it| it.is_empty());
    new.client_secret.take_if(|it| it.expose().is_empty());
    new.scopes.take_if(|it| it.is_empty());
}

/// Refuses settings with which outsiders could log in. A domain that has them already keeps
/// working, and the doctor warns.
fn refuse_outsiders(new: &Oidc, old: Option<&Directory>) -> Result<(), AdminError> {
    let is_in_force = matches!(old, Some(Directory::Oidc(old))
        if old.issuer == new.issuer && admitted_outsiders(old).is_some());
    match admitted_outsiders(new).filter(|_| !is_in_force) {
        Some(fault) => {
            let text = format!("directory.{}: {}", fault.field, fault.what);
            Err(AdminError::invalid(text).with_fix(fault.fix))
        }
        None => Ok(()),
    }
}

pub(super) fn check_domain_removal(
    state: &Reader,
    name: &str,
) -> Result<DomainRemoval, AdminError> {
    if !state.router().is_local(name) {
        return Err(unknown_domain(state, name));
    }

    let router = state.router();
    let nodes = match name == router.domain() {
        // The first domain only loses its settings.
        true => 0,
        false => pubsub::nodes(&router, &pubsub::address(name)).count(),
    };
    Ok(DomainRemoval::new(
        router.shared_rooms_ending_with(name),
        nodes as u64,
    ))
}

/// Checks the keys and the certificate of a domain, with the parts that it is to `keep`. `None`
/// if nothing would change.
pub(super) fn changed_domain(
    state: &Reader,
    mut new: Domain,
    keep: &[DomainPart],
) -> Result<Option<Served>, AdminError> {
    let present = state.served(&new.name);
    let old = present
        .as_ref()
        .map(|it| it.settings.clone())
        .unwrap_or_default();
    let from_file = present.as_ref().filter(|it| it.anonymous_from_file);
    let has_file_tokens = from_file.is_some_and(|it| it.tokens.is_some());
    let keeps_tokens =
        keep.contains(&DomainPart::Tokens) || (new.tokens.is_none() && !has_file_tokens);
    // The formats of lower levels have no such settings.
    let stays_with_file = from_file.is_some()
        && keep.contains(&DomainPart::Anonymous)
        && keeps_tokens
        && state.router().level() >= Level::ANONYMOUS_FALLBACK;
    for part in keep {
        match part {
            DomainPart::Tokens if has_file_tokens && !stays_with_file => {
                return Err(AdminError::invalid("tokens: these settings override [clients.token] in the node configuration, and do \
                    not inherit the keys from that \
                    section".to_owned()).with_fix("specify the token verification keys again, or disable token login"));
            }
            DomainPart::Tokens => new.tokens.clone_from(&old.tokens),
            DomainPart::Certificate => new.certificate.clone_from(&old.certificate),
            DomainPart::Relays => new.relays.clone_from(&old.relays),
            DomainPart::Directory => new.directory.clone_from(&old.directory),
            DomainPart::Anonymous => new.anonymous = old.anonymous,
        }
    }
    settle_web_client(new.directory.as_mut(), old.directory.as_ref());
    if let Some(tokens) = &mut new.tokens {
        let kept = old.tokens.as_ref().and_then(|it| it.show_claims);
        tokens.show_claims = tokens.show_claims.or(kept).filter(|it| *it);
    }

    let has_tokens = new.tokens.is_some() || (stays_with_file && has_file_tokens);
    if !new.passwords && !new.anonymous && !has_tokens && new.directory.is_none() {
        return Err(AdminError::invalid(
            "passwords: the domain would have no login method: enable passwords, anonymous users, tokens or a directory"
                .to_owned(),
        ));
    }
    if present.is_some_and(|it| it.is_replicated && it.anonymous_from_file == stays_with_file)
        && new == old
    {
        return Ok(None);
    }
    if new
        .directory
        .as_ref()
        .is_some_and(Directory::requires_level_6)
    {
        state.require_level(Level::DIRECTORY_OPTIONS)?;
    }
    if new.tokens.as_ref().is_some_and(|it| needs_p521(&it.keys)) {
        state.require_level(Level::P521_KEYS)?;
    }
    if let Some(Directory::Oidc(oidc)) = &new.directory {
        check_web_client(state, oidc)?;
        refuse_outsiders(oidc, old.directory.as_ref())?;
    }
    if new
        .tokens
        .as_ref()
        .is_some_and(|it| it.show_claims.is_some())
        && !stays_with_file
    {
        state.require_level(Level::CHOSEN_DISCLOSURES)?;
    }
    let is_new = new.certificate != old.certificate;
    let served = Served::new(new).map_err(|fault| AdminError::invalid(fault.to_string()))?;
    match served.certificate {
        Some((_, expires)) if is_new && expires < system::now() => Err(AdminError::invalid(
            format!("certificate.chain: expired at {expires}"),
        )),
        _ if stays_with_file => Ok(Some(state.domains().with_anonymous_of_file(served))),
        _ => Ok(Some(served)),
    }
}

fn check_web_client(state: &Reader, oidc: &Oidc) -> Result<(), AdminError> {
    let has_options = oidc.client_secret.is_some() || oidc.scopes.is_some();
    let needed = match (&oidc.client_id, has_options) {
        (None, false) => return Ok(()),
        (None, true) => {
            let text = "directory.oidc.client_id: is required with a client secret or scopes";
            return Err(AdminError::invalid(text));
        }
        (Some(_), false) => Level::BROWSER_LOGINS,
        (Some(_), true) => Level::NODE_SIGN_ON,
    };

    state.require_level(needed)
}

pub(super) async fn put_domain(state: &Writer, new: Option<Served>) -> Result<(), AdminError> {
    let Some(new) = new else {
        return Ok(());
    };
    let name = &new.settings.name;
    let adoption = adoption::command(&state.router(), state.domains(), name);
    if let Some(command) = adoption {
        state.propose(&command.into()).await?;
    }

    let key = state.sealing_key()?;
    let settings = Some(new.seal(&key).map_err(AdminError::internal)?);
    let ends_anonymous = state
        .served(name)
        .is_some_and(|old| old.admits_more_than(&new));
    let command = Command::PutDomain {
        name,
        settings,
        ends_anonymous,
    };
    let done = state.propose(&command).await;
    done.map_err(|error| match error {
        Refused(ConfigureError::Exists) => taken("name", name),
        Refused(ConfigureError::Full) => AdminError::conflict(format!(
            "name: the cluster has the maximum of {MAX_DOMAINS} domains"
        ))
        .with_fix("remove an unused domain"),
        error => error.into(),
    })
}

/// Removes a domain, and before it its users, if it may.
pub(super) async fn remove_domain(
    state: &Writer,
    name: &str,
    with_users: bool,
) -> Result<(), AdminError> {
    let users: Vec<String> = {
        let router = state.router();
        let users = router
            .users_at(name)
            .filter(|(_, user)| !user.is_temporary() && name != router.domain());
        users.map(|(local, _)| format!("{local}@{name}")).collect()
    };
    let has_users = |count: &str| {
        AdminError::conflict(format!("name: {name} has {count}")).with_fix(
            "remove \
             the users first, or remove the domain together with its users, which erases all \
             their data",
        )
    };
    if !users.is_empty() && !with_users {
        return Err(has_users(&format!("{} users", users.len())));
    }

    let rooms = state.router().rooms_ending_with(name).len();
    if rooms > 0 && !with_users && name != state.first_domain() {
        let text = format!("name: {name} has {rooms} rooms in a wildcard room service");
        return Err(AdminError::conflict(text).with_fix(
            "remove the rooms first, or remove the domain together with its users, which also \
             erases these rooms",
        ));
    }

    let remove = async |name: String| {
        let command = Command::RemoveUser { name: &name };
        state.propose_unless_gone(&command).await
    };
    let ends_anonymous = state
        .served(name)
        .is_some_and(|old| old.admits_more_than(&state.domains().first()));
    stream::iter(users)
        .map(Ok)
        .try_for_each_concurrent(MAX_REMOVALS_AT_ONCE, remove)
        .await?;
    let command = Command::PutDomain {
        name,
        settings: None,
        ends_anonymous,
    };
    match state.propose(&command).await {
        Err(Refused(ConfigureError::Unknown)) if name == state.first_domain() => {
            Err(AdminError::conflict(format!(
                "name: {name} is the first domain and cannot be removed"
            ))
            .with_fix("the first domain is defined in the node configuration"))
        }
        Err(Refused(ConfigureError::Unknown)) => Err(unknown_domain(state, name)),
        Err(Refused(ConfigureError::InUse)) => Err(has_users(
            "had users added while it was being removed",
        )
        .with_fix(
            "try again; if a directory adds the users, remove the directory from the domain first",
        )),
        other => Ok(other?),
    }
}

pub(super) fn unknown_domain(state: &Reader, name: &str) -> AdminError {
    let known = state.domains().all(&state.router());
    let fix = instead(
        name,
        known.iter().map(|it| it.settings.name.as_str()),
        "xmpp domain list",
    );
    AdminError::new(
        ErrorCode::UnknownDomain,
        format!("name: there is no domain {name}"),
    )
    .with_fix(fix)
}

/// Refuses to take a domain of users or of rooms away from Jitsi.
pub(super) fn require_unused(router: &Router, field: &str, domain: &str) -> Result<(), AdminError> {
    match jitsi::site(router).map(super::jitsi::Names::of) {
        Some(names)
            if names
                .users
                .iter()
                .chain(&names.rooms)
                .any(|it| it == domain) =>
        {
            Err(AdminError::conflict(format!("{field}: {domain} is in use by Jitsi"),
            )
            .with_fix(managed::either(
                "run `xmpp jitsi remove` to remove Jitsi and its domains",
                "remove spec.jitsi from XmppCluster <cluster> to remove Jitsi and its domains",
            )))
        }
        _ => Ok(()),
    }
}

/// The error for a domain that something else has.
pub(super) fn taken(field: &str, domain: &str) -> AdminError {
    let text = format!("{field}: {domain} is already in use by users, a bridge or another service");
    AdminError::conflict(text).with_fix("choose another domain; `xmpp domain list`, `xmpp room service list` and `xmpp callbridge list` show those in use")
}
