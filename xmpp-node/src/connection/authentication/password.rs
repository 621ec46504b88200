//! Checks a password that a client sent as it is (PLAIN), or a bearer token: against the user's own
//! credentials, which costs a PBKDF2 and so is a job for [`xmpp_base::runtime::workers`], and at
//! the directory of the domain.

use std::sync::{Arc, Once};

use tokio::time::Instant;
use xmpp_core::password::prepared;
use xmpp_core::scram::Password;
use xmpp_core::stream::Login;
use xmpp_node_api::status::ClientRefusalCause;

use super::credentials::{Attempt, Found, count_attempt};
use super::{Done, Pending, QUEUE_TIMEOUT, browser};
use crate::connection::Connection;

impl Connection {
    /// The client's time to authenticate stands still meanwhile.
    pub(super) fn check_password(&mut self, user: String, found: Found, password: Password) {
        if let Some(token) = browser::token_in(&password) {
            return self.check_browser_token(&user, token);
        }

        let requester = self.requester.clone();
        let now = Instant::now();
        let left = self.negotiate_by.saturating_duration_since(now);
        self.negotiate_by = now + QUEUE_TIMEOUT;

        let context = Arc::clone(&self.context);
        let host = Arc::clone(&self.host);
        let source = self.source;
        self.pending = Pending::new(async move {
            let local = user.split('@').next().unwrap_or_default().to_owned();
            let is_local = host.directory.is_none()
                || host.settings.passwords && found.account.subject.is_none();
            let is_guess = is_local && found.own.is_some();

            let (own, password) = if host.settings.passwords {
                let local = local.clone();
                requester
                    .run(move || (Some(compare(local, &found, &password)), password))
                    .await
            } else {
                (None, password)
            };

            // A local user's wrong password is not reported as an invalid token.
            let report = |cause: ClientRefusalCause, detail: &str| {
                if !is_guess || cause != ClientRefusalCause::OidcToken {
                    context.refuse(cause, source, detail);
                }
            };
            // Otherwise an outage would allow any number of guesses at the password of a local
            // user. The guess counts before the wait, which already shows that it was wrong.
            let counted = Once::new();
            let count_guess = || {
                if is_guess {
                    counted.call_once(|| {
                        let _ = count_attempt(&context, source, &user, "PLAIN", Attempt::Failed);
                    });
                }
            };

            let login = match (own.filter(|_| is_local), &host.directory) {
                (None | Some(Login::Refused(_)), Some(directory)) => {
                    let users = context.users(directory);
                    let login = (local.as_str(), &password);
                    directory
                        .log_in(users, &requester, login, report, &count_guess)
                        .await
                }
                (own, _) => own.unwrap_or(Login::Refused(String::new())),
            };

            if login == Login::Unavailable {
                count_guess();
            }
            Done::Compared { login, left }
        });
    }
}

fn compare(local: String, found: &Found, password: &Password) -> Login {
    // There are keys for a user that does not exist, too, so the comparison takes as long.
    let prepared = prepared(password.expose()).unwrap_or_default();
    let right = found
        .own
        .as_ref()
        .unwrap_or(&found.decoy)
        .matches(&prepared)
        && !prepared.is_empty();
    match found.generation.filter(|_| right) {
        Some(_) if found.account.disabled.is_some() => Login::Disabled,
        Some(generation) => Login::Proved { local, generation },
        None => Login::Refused(String::new()),
    }
}
