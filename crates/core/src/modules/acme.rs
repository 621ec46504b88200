//! Certificates from an ACME server (RFC 8555): the settings, the account key, and the progress of
//! each name.
//!
//! The leader talks to the CA and records each step here. So any member can answer a challenge, and
//! the next leader continues an order or waits for the same back-off. A record changes only by
//! compare-and-set, which fences a former leader.
//!
//! Times are Unix milliseconds. Bounds: [`MAX_NAMES`] records.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::module::{Module, Stored};
use crate::router::{
    ConfigureError, Digest, Effects, Level, Router, checksum, checksum_numbers, levels,
};

/// The maximum number of names.
pub const MAX_NAMES: usize = 1000;

#[derive(Clone, Copy)]
pub(crate) struct Acme(());

const THIS: Acme = Acme(());

/// The state of this module.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    /// How often the settings were stored.
    pub generation: u64,
    /// The settings, which are kept while ACME is disabled.
    pub settings: Settings,
    /// The private key of the account, sealed.
    pub account_key: Vec<u8>,
    /// The records, by DNS name.
    pub names: BTreeMap<String, Record>,
}

/// What an administrator has set.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// Whether certificates are ordered and presented.
    pub enabled: bool,
    /// The URL of the CA's directory.
    pub directory: String,
    /// Whether the administrator has accepted the terms of that CA.
    pub terms_accepted: bool,
    /// The contact address of the account.
    pub email: Option<String>,
    /// The CAs that the directory's TLS certificate is verified with, in PEM.
    pub ca: Option<String>,
    /// The port on which members answer challenges.
    pub port: u16,
    /// Whether names are ordered without a test.
    pub skip_check: bool,
    /// The names that get no certificate.
    pub exclude: Vec<String>,
}

/// The progress of one name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Record {
    /// The number of changes of this record.
    pub version: u64,
    /// The [`State::generation`] to which the back-off and the failure belong.
    pub generation: u64,
    /// Whether the cluster serves the name. If not, the record stays until its certificate
    /// expires, so that a reverted change needs no order.
    pub is_wanted: bool,
    /// The newest certificate.
    pub certificate: Option<Certificate>,
    /// An order that may still succeed.
    pub order: Option<Order>,
    /// Whether a leader was working on `order`, so that the next one continues without a back-off.
    pub is_ordering: bool,
    /// The attempts at the CA since the last success.
    pub attempts: u32,
    /// No attempt begins before this time.
    pub retry_at: u64,
    /// Why the last attempt failed.
    pub failure: Option<Failure>,
}

/// An issued certificate.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    /// The directory of its CA.
    pub directory: String,
    /// The certificate and its intermediates, in PEM.
    pub chain: String,
    /// The certificate's private key in PEM, sealed.
    pub key: Vec<u8>,
    /// The start of its validity.
    pub not_before: u64,
    /// The end of its validity.
    pub not_after: u64,
    /// The time of renewal within the window that the CA has suggested (RFC 9773).
    pub suggested: Option<u64>,
    /// When to ask the CA for its suggestion.
    pub ask_at: u64,
}

/// An order at a CA.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    /// The directory of the CA.
    pub directory: String,
    /// The URL of the order.
    pub url: String,
    /// The private key of the future certificate in PEM, sealed.
    pub key: Vec<u8>,
    /// The key authorization of its HTTP-01 challenge, which begins with the token and a dot.
    pub answer: Option<String>,
}

/// A failed attempt.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    /// The first failure since the last success.
    pub since: u64,
    /// Whether a request for the name did not reach a member.
    pub is_unreachable: bool,
    /// The cause, for people.
    pub cause: String,
}

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Replaces the settings.
    Configure {
        /// The new settings.
        settings: Box<Settings>,
        /// A new [`State::account_key`], which is used only if the directory changes.
        account_key: Vec<u8>,
        /// If set, the command is refused unless this is the current [`State::generation`].
        expected: Option<u64>,
    },
    /// Replaces or removes a record.
    Update {
        /// The record's name.
        name: String,
        /// The current [`Record::version`], or 0 if there is no record. The new record gets the
        /// next number.
        expected: u64,
        /// The new record.
        record: Option<Box<Record>>,
    },
}

levels!(Command { Configure | Update => Level::ACME });

/// The settings and all records.
pub fn state(router: &Router) -> &State {
    router.state(THIS)
}

impl State {
    /// The certificate to present for a name at the time `now`.
    pub fn certificate(&self, name: &str, now: u64) -> Option<&Certificate> {
        let record = self.names.get(name);
        let record = record.filter(|it| self.settings.enabled && it.is_wanted)?;
        record.certificate.as_ref().filter(|it| now < it.not_after)
    }

    /// The answer to the HTTP-01 challenge with this token. It does not depend on the host name,
    /// which a redirect changes.
    pub fn answer(&self, token: &str) -> Option<&str> {
        let orders = self.names.values().filter_map(|it| it.order.as_ref());
        let mut answers = orders.filter_map(|it| it.answer.as_deref());
        answers.find(|it| it.split_once('.').is_some_and(|(own, _)| own == token))
    }

    fn apply(&mut self, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::Configure {
                settings,
                account_key,
                expected,
            } => {
                if expected.is_some_and(|it| it != self.generation) {
                    return Err(ConfigureError::Changed);
                }
                if settings.directory != self.settings.directory {
                    self.account_key = account_key;
                }
                self.settings = *settings;
                self.generation += 1;
            }
            Command::Update {
                name,
                expected,
                record,
            } => {
                if self.names.get(&name).map_or(0, |it| it.version) != expected {
                    return Err(ConfigureError::Changed);
                }
                match record {
                    Some(_) if expected == 0 && self.names.len() >= MAX_NAMES => {
                        return Err(ConfigureError::Full);
                    }
                    Some(record) => {
                        let version = expected + 1;
                        self.names.insert(name, Record { version, ..*record })
                    }
                    None => self.names.remove(&name),
                };
            }
        }
        Ok(())
    }
}

impl Module for Acme {
    const SINCE: Level = Level::ACME;

    type State = State;
    type User = ();
    type Session = ();
    type Command = Command;

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        cx.change_state(THIS, |state| state.apply(command))
    }

    fn digest_configuration(state: &State, digest: &mut Digest) {
        if state.generation > 0 {
            digest.add(&state.generation);
        }
    }
}

impl Stored for State {
    /// [`MAX_NAMES`] bounds the records, so they need no budget.
    fn size(&self) -> u64 {
        0
    }

    /// The versions stand for the contents, which come unchanged from the log.
    fn checksum(&self) -> u64 {
        let each = self.names.iter();
        let each = each.map(|(name, it)| checksum_numbers([checksum(name), it.version]));
        each.fold(self.generation, u64::wrapping_add)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn configure(enabled: bool, directory: &str, key: u8) -> Command {
        let settings = Settings {
            enabled,
            directory: directory.to_owned(),
            ..Settings::default()
        };
        Command::Configure {
            settings: Box::new(settings),
            account_key: vec![key],
            expected: None,
        }
    }

    #[test]
    fn an_edit_of_outdated_settings_is_refused() {
        let mut state = State::default();
        for (port, result) in [(1, Ok(())), (2, Err(ConfigureError::Changed))] {
            let edit = Command::Configure {
                settings: Box::new(Settings {
                    port,
                    ..Settings::default()
                }),
                account_key: Vec::new(),
                expected: Some(0),
            };
            assert_eq!(state.apply(edit), result);
        }
        assert_eq!(state.settings.port, 1);
    }

    fn update(name: &str, expected: u64) -> Command {
        let record = Record {
            is_wanted: true,
            certificate: Some(Certificate {
                not_after: 100,
                ..Certificate::default()
            }),
            order: Some(Order {
                answer: Some("token.thumbprint".to_owned()),
                ..Order::default()
            }),
            ..Record::default()
        };
        Command::Update {
            name: name.to_owned(),
            expected,
            record: Some(Box::new(record)),
        }
    }

    #[test]
    fn a_former_leader_cannot_overwrite_a_newer_record() {
        let mut state = State::default();
        let results = [0, 1, 1, 2].map(|it| state.apply(update("a.test", it)));
        assert_eq!(
            results,
            [Ok(()), Ok(()), Err(ConfigureError::Changed), Ok(())]
        );
    }

    #[test]
    fn names_are_bounded_and_a_full_table_still_renews() {
        let mut state = State::default();
        let added = (0..=MAX_NAMES).filter(|it| state.apply(update(&it.to_string(), 0)).is_ok());
        assert_eq!(added.count(), MAX_NAMES);
        assert_eq!(state.apply(update("0", 1)), Ok(()));
    }

    #[test]
    fn disabling_hides_certificates_but_keeps_them_and_the_account() {
        let mut state = State::default();
        assert_eq!(state.apply(update("a.test", 0)), Ok(()));
        for (command, is_shown, key) in [
            (configure(true, "one", 1), true, 1),
            (configure(false, "one", 2), false, 1),
            (configure(true, "one", 3), true, 1),
            (configure(true, "two", 4), true, 4),
        ] {
            assert_eq!(state.apply(command), Ok(()));
            assert_eq!(state.certificate("a.test", 99).is_some(), is_shown);
            assert_eq!(state.account_key, [key]);
        }
        assert_eq!(state.certificate("a.test", 100), None);
    }

    #[test]
    fn only_the_whole_token_gets_its_answer() {
        let mut state = State::default();
        assert_eq!(state.apply(update("a.test", 0)), Ok(()));
        let answers = ["token", "tok", "", "token.thumbprint"].map(|it| state.answer(it));
        assert_eq!(answers, [Some("token.thumbprint"), None, None, None]);
    }
}
