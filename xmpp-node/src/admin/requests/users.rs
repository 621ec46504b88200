//! Requests about users. Any member fulfils them.
//!
//! The password is prepared here, and hashed on a thread of its own. Only the salts and keys of
//! SCRAM enter the log, sealed.

pub(super) mod changes;
pub(super) mod check;
pub(super) mod devices;
pub(super) mod invitations;
pub(super) mod link;
pub(super) mod lists;
pub(super) mod lock_out;
pub(super) mod profile;
pub(super) mod push;
pub(super) mod rename;
mod roles;
pub(super) mod roster;
mod warnings;

use secrecy::{ExposeSecret as _, SecretString};
use xmpp_base::runtime::managed;
use xmpp_base::security::sealing::{self};
use xmpp_base::system::spawn_blocking;
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::accounts;
use xmpp_core::modules::applications::Application;
use xmpp_core::router::{self, Command, ConfigureError, Level};
use xmpp_core::scram::{Credentials, DEFAULT_ITERATIONS};
use xmpp_node_api::admin::{AdminError, ErasureTarget, ErrorCode, Secret, Warning};
use xmpp_node_api::shell::word;

use self::link::keep_local;
use self::lists::{show_user, unknown_user};
use self::warnings::warnings_of_name;
use super::domains::unknown_domain;
use super::erasure::{require_in_service, schedule_erasure};
use super::membership::refusal;
use super::names;
use super::state::ProposalError::Refused;
use super::state::{Reader, Writer, not_initialized};
use crate::auth::domains::address;

pub(super) async fn put_user(
    state: &Writer,
    name: &str,
    password: Secret,
    replace: bool,
    caller: Option<&Application>,
) -> Result<Vec<Warning>, AdminError> {
    let name = user_name(state, name)?;
    let (_, domain) = state.split_name(&name);
    require_passwords(state, &name, domain, replace)?;

    let sealed = sealed_credentials(state, &address(&name, domain), &password).await?;
    let expected = state.router().user(&name).map(router::User::generation);
    let expected = expected.unwrap_or(0);
    if expected != 0 && !replace {
        let due = show_user(state, &name)
            .await
            .ok()
            .and_then(|it| it.erasure_due);
        return Err(match due {
            Some(due) => exists(&name).with_fix(format!(
                "the user will be erased at {}; free the name with `xmpp erasure now \
                 user/{name}`, or restore the user {}",
                due.shown(),
                managed::either(
                    format!("with `xmpp erasure cancel user/{name}`", name = word(&name)),
                    "by adding it to its usersFrom Secret again"
                ),
                name = word(&name)
            )),
            None => exists(&name),
        });
    }
    if let Some(user) = holder_of(state, &address(&name, domain), &password).await {
        repeat_password(state, user, expected, &sealed).await?;
        // A preview must not become a way to try passwords.
        let is_told = caller.is_none() && !state.is_trial();
        return Ok(Vec::from_iter(is_told.then(|| {
            Warning::new(
                "this is the present password, so no session ends, and a pending link to reset it stays valid",
                "to end them, choose another password",
            )
        })));
    }

    let command = Command::PutUser {
        name: &name,
        expected,
        sealed: &sealed,
        max_users: state.max_users(),
    };
    configure_user(state, &name, &command).await?;
    if expected != 0 {
        return Ok(Vec::new());
    }

    let user = address(&name, domain);
    if !state.is_trial() {
        keep_local(state, &user).await?;
    }
    Ok(warnings_of_name(state, &user, None, caller))
}

/// The user with this address, if this is its password and no directory has a say in it.
pub(super) async fn holder_of(state: &Reader, address: &str, password: &Secret) -> Option<Jid> {
    let is_local = {
        let router = state.router();
        let account = accounts::account(&router, address)?;
        // Lower levels add keys only with a new password, which ends no session there.
        let can_complete = router.level() >= Level::PASSWORD_ENDS_SESSIONS;
        account.subject.is_none()
            && !account.is_disabled_by(accounts::DisabledBy::Directory)
            && (account.missing_hash.is_none() || can_complete)
    };
    let is_same = is_local && has_password(state, address, password).await;
    Jid::from_normalized(address).ok().filter(|_| is_same)
}

/// Applies the password that a user has already, so it ends nothing. An imported user may lack
/// some of the keys for it.
async fn repeat_password(
    state: &Writer,
    user: Jid,
    expected: u32,
    derived: &[u8],
) -> Result<(), AdminError> {
    let is_complete = accounts::account(&state.router(), user.as_str())
        .is_some_and(|it| it.missing_hash.is_none());
    if is_complete {
        return Ok(());
    }

    // The next import recognises its password by the keys that it has brought.
    let key = state.sealing_key()?;
    let both = credentials(state, user.as_str()).zip(opened(state, user.as_str(), derived));
    let (imported, derived) = both.ok_or_else(not_initialized)?;
    let all = imported.completed(derived).encode();
    let sealed = key
        .seal(user.as_str(), &all)
        .map_err(AdminError::internal)?;

    let command = accounts::Command::CompleteKeys {
        user,
        expected,
        sealed,
    };
    Ok(state.propose(&command.into()).await?)
}

/// Fails if an application would add a user beyond the share of the user's domain.
pub(super) fn require_user_share(
    state: &Reader,
    name: &str,
    caller: Option<&Application>,
) -> Result<(), AdminError> {
    // The requests of applications have whole addresses.
    let Some(user) = BareJid::of(name).filter(|_| caller.is_some()) else {
        return Ok(());
    };

    let max_users = state.max_users();
    let checked = {
        let router = state.router();
        match router.user(name) {
            Some(_) => Ok(()),
            None => router.check_user_share(user.domain(), max_users),
        }
    };
    checked.map_err(refusal)
}

/// Fails if the user's domain takes no password for this user.
fn require_passwords(
    state: &Reader,
    name: &str,
    domain: &str,
    replace: bool,
) -> Result<(), AdminError> {
    require_in_service(&state.router(), "name", domain)?;

    // A new password also ends the tie of a user to the directory.
    let ends_tie = replace
        && accounts::account(&state.router(), &address(name, domain))
            .is_some_and(|it| it.subject.is_some());
    if !ends_tie
        && state
            .served(domain)
            .is_some_and(|it| !it.settings.passwords)
    {
        let text = format!("name: password login is disabled for {domain}");
        return Err(AdminError::conflict(text).with_fix(managed::either(
            "show the login methods with `xmpp domain list`, and change them with `xmpp \
                 domain set`",
            "show the login methods with `xmpp domain list`, and change them in the \
                 domain's entry of spec.domains of XmppCluster <cluster>",
        )));
    }
    Ok(())
}

/// The salts and keys of SCRAM for a password, sealed for the user with this address.
async fn sealed_credentials(
    state: &Reader,
    address: &str,
    password: &Secret,
) -> Result<Vec<u8>, AdminError> {
    let key = state.sealing_key()?;
    let prepared = SecretString::from(prepared(password)?);
    let salts = [
        sealing::random().map_err(AdminError::internal)?,
        sealing::random().map_err(AdminError::internal)?,
    ];
    let hashing = spawn_blocking(move || {
        Credentials::derive(prepared.expose_secret(), &salts, DEFAULT_ITERATIONS)
    });
    let credentials = hashing.await.map_err(AdminError::internal)?;
    key.seal(address, &credentials.encode())
        .map_err(AdminError::internal)
}

fn credentials(state: &Reader, jid: &str) -> Option<Credentials> {
    let router = state.router();
    opened(state, jid, &router.user(jid)?.credentials.sealed)
}

fn opened(state: &Reader, jid: &str, sealed: &[u8]) -> Option<Credentials> {
    let key = state.sealing_key().ok()?;
    Credentials::decode(key.open(jid, sealed).ok()?.expose_secret())
}

/// Whether a user exists and has this password.
pub(super) async fn has_password(state: &Reader, jid: &str, password: &Secret) -> bool {
    let Some((credentials, password)) = credentials(state, jid).zip(prepared(password).ok()) else {
        return false;
    };
    let password = SecretString::from(password);
    spawn_blocking(move || credentials.matches(password.expose_secret()))
        .await
        .unwrap_or(false)
}

/// The name by which the router knows the user of this localpart or address.
pub(super) fn user_name(state: &Reader, typed: &str) -> Result<String, AdminError> {
    let (local, domain) = state.split_name(typed);
    let local = names::localpart("name", local)?;
    let domain = domain.to_ascii_lowercase();
    let is_known = state.router().is_local(&domain);
    match (domain == state.first_domain(), is_known) {
        (true, _) => Ok(local),
        (false, true) => Ok(format!("{local}@{domain}")),
        (false, false) => Err(unknown_domain(state, &domain)),
    }
}

pub(super) async fn remove_user(state: &Writer, name: &str) -> Result<(), AdminError> {
    let name = user_name(state, name)?;
    configure_user(state, &name, &Command::RemoveUser { name: &name }).await
}

/// Removes a user with a grace period, so that the mistake of a program can be reverted.
pub(super) async fn remove_user_later(state: &Writer, name: String) -> Result<(), AdminError> {
    const GRACE_SECONDS: u64 = 7 * 86_400;
    schedule_erasure(state, &[ErasureTarget::User { name }], GRACE_SECONDS).await
}

/// The error for [`ConfigureError::Confusable`].
fn confusable_name(state: &Reader, name: &str) -> AdminError {
    let user = address(name, state.first_domain());
    let other = BareJid::of(&user).and_then(|it| state.router().confusable_user(it));
    confusable(
        "name",
        &user,
        other.as_ref().map_or("an existing user", Jid::as_str),
    )
}

async fn configure_user(
    state: &Writer,
    name: &str,
    command: &Command<'_>,
) -> Result<(), AdminError> {
    state.require_cluster()?;
    match state.propose(command).await {
        Err(Refused(ConfigureError::Exists)) => Err(exists(name)),
        Err(Refused(ConfigureError::Confusable)) => Err(confusable_name(state, name)),
        Err(Refused(ConfigureError::Unknown)) => Err(unknown_user(state, name).await),
        Err(Refused(ConfigureError::Full)) => Err(AdminError::new(
            ErrorCode::Unavailable,
            "name: the cluster has the maximum number of users (clients.users)",
        )
        .at_limit()
        .with_fix(managed::either(
            "remove an unused user, or raise the limit with `xmpp cluster limits \
             --expected-users COUNT` (if node.toml sets clients.users, raise clients.users \
             there)",
            "remove an unused user, or raise spec.expectedUsers of XmppCluster <cluster> (if \
             spec.config.clients.users is set, raise that)",
        ))),
        other => Ok(other?),
    }
}

pub(super) fn prepared(password: &Secret) -> Result<String, AdminError> {
    let prepared =
        xmpp_core::password::prepared(password.expose()).map(std::borrow::Cow::into_owned);
    prepared
        .ok_or_else(|| AdminError::invalid("password: contains prohibited characters (RFC 4013)"))
}

fn exists(name: &str) -> AdminError {
    AdminError::new(
        ErrorCode::UserExists,
        format!("name: user {name} already exists"),
    )
    .with_fix(
        "set a new password with `xmpp user password`, or remove the user with `xmpp user remove`",
    )
}

fn confusable(field: &str, name: &str, other: &str) -> AdminError {
    let text = format!(
        "{field}: many apps cannot tell {name} from {other}, and would mix up their messages"
    );
    AdminError::conflict(text)
        .with_fix("choose another name, or rename the existing user with `xmpp user rename`")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_those_of_addresses() {
        let normalised = |name| names::localpart("name", name);
        assert_eq!(normalised("Juliet").ok().as_deref(), Some("juliet"));
        for (bad, cause) in [
            ("", "is empty"),
            ("ju liet", "contains a space"),
            ("a@b", "the character @"),
            ("\u{5d0}\u{a0}", "(U+00A0)"),
            ("e\u{301}\u{2603}", "'\u{2603}' (U+2603)"),
            ("a\u{0}", "'\\0' (U+0000)"),
        ] {
            let error = normalised(bad).expect_err("no localpart");
            assert_eq!(error.code, ErrorCode::Invalid, "{bad}");
            assert!(error.message.contains(cause), "{error}");
        }
    }

    #[test]
    fn a_password_that_is_none_is_not_shown() {
        let error = prepared(&Secret::new("\u{7}secret".to_owned())).expect_err("prohibited");
        assert!(!error.message.contains("secret"), "{}", error.message);
    }
}
