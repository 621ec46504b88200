//! Requests about users. Any member fulfils them.
//!
//! The password is prepared here, and hashed on a thread of its own. Only the salts and keys of
//! SCRAM enter the log, sealed.

mod changes;
mod check;
mod devices;
mod invitations;
mod link;
mod lists;
mod lock_out;
mod profile;
mod push;
mod rename;
mod roles;
mod roster;
mod warnings;

use secrecy::{ExposeSecret as _, SecretString};
use xmpp_base::runtime::managed;
use xmpp_base::security::sealing::{self, SealingError};
use xmpp_base::system::spawn_blocking;
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::accounts;
use xmpp_core::modules::applications::Application;
use xmpp_core::router::{self, Command, ConfigureError, Level};
use xmpp_core::scram::{Credentials, DEFAULT_ITERATIONS};
use xmpp_node_api::admin::{AdminError, ErasureTarget, ErrorCode, Secret, Warning};
use xmpp_node_api::shell::word;
use xmpp_replication::consensus::ConsensusError;

use super::bridges::not_initialized;
use super::trial::Trial;
use super::{failure, names};
use crate::auth::domains::address;
use crate::auth::passwords;
use crate::node::Node;

impl Node {
    pub(super) async fn put_user(
        &self,
        name: &str,
        password: Secret,
        replace: bool,
        caller: Option<&Application>,
    ) -> Result<Vec<Warning>, AdminError> {
        let name = self.user_name(name)?;
        let domain = name
            .split_once('@')
            .map_or(&*self.settings.domain, |(_, domain)| domain);
        self.require_passwords(&name, domain, replace)?;

        let sealed = self
            .sealed_credentials(&address(&name, domain), &password)
            .await?;
        let expected = {
            let router = self.streams.applied.router();
            router.user(&name).map_or(0, router::User::generation)
        };
        if expected != 0 && !replace {
            let due = self
                .show_user(&name)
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
        if let Some(user) = self.holder_of(&address(&name, domain), &password).await {
            self.repeat_password(user, expected, &sealed).await?;
            return Ok(Vec::new());
        }

        let command = Command::PutUser {
            name: &name,
            expected,
            sealed: &sealed,
            most: self.max_users(),
        };
        self.configure_user(&name, &command).await?;
        if expected != 0 {
            return Ok(Vec::new());
        }

        let user = address(&name, domain);
        if Trial::current().is_none() {
            self.keep_local(&user).await?;
        }
        Ok(self.warnings_of_name(&user, None, caller))
    }

    /// The user with this address, if this is its password and no directory has a say in it.
    async fn holder_of(&self, address: &str, password: &Secret) -> Option<Jid> {
        let is_local = {
            let router = self.streams.applied.router();
            let account = accounts::account(&router, address)?;
            // Lower levels add keys only with a new password, which ends no session there.
            let can_complete = router.level() >= Level::PASSWORD_ENDS_SESSIONS;
            account.subject.is_none()
                && !account.is_disabled_by(accounts::DisabledBy::Directory)
                && (account.lacks.is_none() || can_complete)
        };
        let is_same = is_local && self.has_password(address, password).await;
        Jid::from_normalized(address).ok().filter(|_| is_same)
    }

    /// Applies the password that a user has already, so it ends nothing. An imported user may lack
    /// some of the keys for it.
    async fn repeat_password(
        &self,
        user: Jid,
        expected: u32,
        derived: &[u8],
    ) -> Result<(), AdminError> {
        let is_complete = accounts::account(&self.streams.applied.router(), user.as_str())
            .is_some_and(|it| it.lacks.is_none());
        if is_complete {
            return Ok(());
        }

        // The next import recognises its password by the keys that it has brought.
        let key = self
            .streams
            .sealing
            .load_full()
            .ok_or_else(not_initialized)?;
        let both = self
            .credentials(user.as_str())
            .zip(self.opened(user.as_str(), derived));
        let (imported, derived) = both.ok_or_else(not_initialized)?;
        let all = imported.completed(derived).encode();
        let sealed = key.seal(user.as_str(), &all).map_err(internal)?;

        let command = accounts::Command::CompleteKeys {
            user,
            expected,
            sealed,
        };
        self.apply_at_level(&command.into(), Level::PASSWORD_ENDS_SESSIONS)
            .await
    }

    /// Fails if an application would add a user beyond the share of the user's domain.
    pub(super) fn require_user_share(
        &self,
        name: &str,
        caller: Option<&Application>,
    ) -> Result<(), AdminError> {
        // The requests of applications have whole addresses.
        let Some(user) = BareJid::of(name).filter(|_| caller.is_some()) else {
            return Ok(());
        };

        let most = self.max_users();
        let checked = {
            let router = self.streams.applied.router();
            match router.user(name) {
                Some(_) => Ok(()),
                None => router.check_user_share(user.domain(), most),
            }
        };
        checked.map_err(|error| failure(self, ConsensusError::Refused(error)))
    }

    /// Fails if the user's domain takes no password for this user.
    fn require_passwords(&self, name: &str, domain: &str, replace: bool) -> Result<(), AdminError> {
        self.require_in_service("name", domain)?;

        // A new password also ends the tie of a user to the directory.
        let ends_tie = replace
            && accounts::account(&self.streams.applied.router(), &address(name, domain))
                .is_some_and(|it| it.subject.is_some());
        if !ends_tie && self.served(domain).is_some_and(|it| !it.settings.passwords) {
            let text = format!("name: password login is disabled for {domain}");
            return Err(
                AdminError::new(ErrorCode::Conflict, text).with_fix(managed::either(
                    "show the login methods with `xmpp domain list`, and change them with `xmpp \
                     domain set`",
                    "show the login methods with `xmpp domain list`, and change them in the \
                     domain's entry of spec.domains of XmppCluster <cluster>",
                )),
            );
        }
        Ok(())
    }

    /// The salts and keys of SCRAM for a password, sealed for the user with this address.
    async fn sealed_credentials(
        &self,
        address: &str,
        password: &Secret,
    ) -> Result<Vec<u8>, AdminError> {
        let Some(key) = self.streams.sealing.load_full() else {
            return Err(not_initialized());
        };
        let prepared = SecretString::from(prepared(password)?);
        let salts = [
            sealing::random().map_err(internal)?,
            sealing::random().map_err(internal)?,
        ];
        let hashing = spawn_blocking(move || {
            Credentials::derive(prepared.expose_secret(), &salts, DEFAULT_ITERATIONS)
        });
        let credentials = hashing
            .await
            .map_err(|error| AdminError::new(ErrorCode::Internal, error.to_string()))?;
        key.seal(address, &credentials.encode()).map_err(internal)
    }

    fn credentials(&self, jid: &str) -> Option<Credentials> {
        let router = self.streams.applied.router();
        self.opened(jid, &router.user(jid)?.credentials.sealed)
    }

    fn opened(&self, jid: &str, sealed: &[u8]) -> Option<Credentials> {
        let key = self.streams.sealing.load_full()?;
        Credentials::decode(key.open(jid, sealed).ok()?.expose_secret())
    }

    /// Whether a user exists and has this password.
    pub(super) async fn has_password(&self, jid: &str, password: &Secret) -> bool {
        let Some((credentials, password)) = self.credentials(jid).zip(prepared(password).ok())
        else {
            return false;
        };
        let password = SecretString::from(password);
        spawn_blocking(move || credentials.matches(password.expose_secret()))
            .await
            .unwrap_or(false)
    }

    /// The name by which the router knows the user of this localpart or address.
    pub(super) fn user_name(&self, typed: &str) -> Result<String, AdminError> {
        let (local, domain) = typed
            .split_once('@')
            .unwrap_or((typed, &self.settings.domain));
        let local = names::localpart("name", local)?;
        let domain = domain.to_ascii_lowercase();
        let is_known = self.streams.applied.router().is_local(&domain);
        match (domain == self.settings.domain, is_known) {
            (true, _) => Ok(local),
            (false, true) => Ok(format!("{local}@{domain}")),
            (false, false) => Err(self.unknown_domain(&domain)),
        }
    }

    pub(super) async fn remove_user(&self, name: &str) -> Result<(), AdminError> {
        let name = self.user_name(name)?;
        self.configure_user(&name, &Command::RemoveUser { name: &name })
            .await
    }

    /// Removes a user with a grace period, so that the mistake of a program can be reverted.
    pub(super) async fn remove_user_later(&self, name: String) -> Result<(), AdminError> {
        const GRACE_SECONDS: u64 = 7 * 86_400;
        self.schedule_erasure(&[ErasureTarget::User { name }], GRACE_SECONDS)
            .await
    }

    /// The error for [`ConfigureError::Confusable`].
    fn confusable_name(&self, name: &str) -> AdminError {
        let user = address(name, &self.settings.domain);
        let other =
            BareJid::of(&user).and_then(|it| self.streams.applied.router().confusable_user(it));
        confusable(
            "name",
            &user,
            other.as_ref().map_or("an existing user", Jid::as_str),
        )
    }

    async fn configure_user(&self, name: &str, command: &Command<'_>) -> Result<(), AdminError> {
        if self.consensus.members().is_empty() {
            return Err(not_initialized());
        }
        match self.configure_at_level(command, Level(0)).await {
            Err(ConsensusError::Refused(ConfigureError::Exists)) => Err(exists(name)),
            Err(ConsensusError::Refused(ConfigureError::Confusable)) => {
                Err(self.confusable_name(name))
            }
            Err(ConsensusError::Refused(ConfigureError::Unknown)) => {
                Err(self.unknown_user(name).await)
            }
            Err(ConsensusError::Refused(ConfigureError::Full)) => Err(AdminError::new(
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
            other => other.map_err(|error| failure(self, error)),
        }
    }
}

pub(super) fn prepared(password: &Secret) -> Result<String, AdminError> {
    let prepared = passwords::prepared(password.expose()).map(std::borrow::Cow::into_owned);
    prepared.ok_or_else(|| {
        AdminError::new(
            ErrorCode::Invalid,
            "password: contains prohibited characters (RFC 4013)",
        )
    })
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
    AdminError::new(ErrorCode::Conflict, text)
        .with_fix("choose another name, or rename the existing user with `xmpp user rename`")
}

fn internal(error: SealingError) -> AdminError {
    AdminError::new(ErrorCode::Internal, error.to_string())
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
