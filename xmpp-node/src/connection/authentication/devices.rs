//! The steps of a login by SASL2 that need the replicated state: the device of the client, and its
//! tokens (FAST, XEP-0484).
//!
//! The record of a login and the request for its session are proposed together, so a client that
//! resumes waits for one commit. A token is sent only when the state has it.

use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use xmpp_base::security::sealing::{self, SealingError};
use xmpp_core::error::{StreamCondition, StreamError};
use xmpp_core::hashed_token::Mechanism;
use xmpp_core::jid::Jid;
use xmpp_core::modules::devices::{self, Command, Login, Token};
use xmpp_core::router::User;
use xmpp_core::scram::Password;
use xmpp_core::stream::Input;
use xmpp_core::stream::device::{Answer, KnownToken, NewToken, Request, Step, TokenChange};
use xmpp_core::user_agent::{DeviceId, UserAgent};
use xmpp_node_api::time::Timestamp;

use super::credentials::{allowed, derived};
use super::{Done, Pending, Question};
use crate::auth::domains::address;
use crate::connection::session::ServedSession;
use crate::connection::{Connection, StreamContext};

/// A login that is proposed and not decided yet.
#[derive(Debug)]
pub(in crate::connection) struct Recording {
    user: Jid,
    device: DeviceId,
    /// The nonce of the new token.
    nonce: u64,
}

impl Connection {
    pub(in crate::connection) fn serve_device(&mut self, Request { user, step }: Request) {
        // Otherwise the token of a browser could be exchanged for one with a new lifetime.
        if self.browser.is_some() && !matches!(step, Step::Link { device: None, .. }) {
            return self.close(StreamError::new(StreamCondition::NotAuthorized));
        }

        let jid = Jid::from_normalized(&address(&user, &self.context.server.domain));
        let is_served = jid.is_ok_and(|jid| self.device_step(&user, jid, step).is_ok());
        if !is_served {
            self.close(StreamError::new(StreamCondition::InternalServerError));
        }
    }

    fn device_step(&mut self, name: &str, user: Jid, step: Step) -> Result<(), SealingError> {
        match step {
            Step::FindTokens(device, mechanism) => {
                // A client discards a token that is refused, so an old state must not decide,
                // however long the wait.
                let contact = Arc::clone(&self.context.contact);
                let question = Question::Tokens(name.to_owned(), device, mechanism);
                self.pending = Pending::new(async move {
                    contact.caught_up().await;
                    Done::UpToDate(question)
                });
            }
            Step::Record {
                generation,
                agent,
                tokens,
            } => self.record(user, generation, agent, tokens)?,
            Step::Bind {
                generation,
                resource,
            } => {
                self.session = ServedSession::replace_resource(
                    &self.context,
                    self.session_id,
                    (name, generation),
                    &resource,
                    self.host.settings.resources,
                )?;
            }
            Step::Link {
                generation,
                device,
                carbons,
            } => {
                if let Some((session, stream)) = self.session.requested() {
                    let link = Command::Link {
                        user,
                        generation,
                        session,
                        stream,
                        device,
                        carbons,
                    };
                    self.context.proposals.propose(&link.into());
                }
            }
        }
        Ok(())
    }

    pub(super) fn find_tokens(&mut self, name: &str, device: DeviceId, mechanism: Mechanism) {
        if let Err(wait) = allowed(&self.context, self.source, name) {
            return self.close_throttled(wait);
        }

        let user = address(name, &self.context.server.domain);
        let (generation, tokens) = {
            let router = self.context.applied.router();
            let generation = router.user(name).map_or(0, User::generation);
            (generation, devices::tokens(&router, &user, device))
        };

        let known = tokens
            .iter()
            .filter(|it| it.mechanism == mechanism && self.has_method_of(it))
            .map(|it| KnownToken {
                nonce: it.nonce,
                secret: secret(&self.context, &user, device, it.nonce),
                is_expired: it.expires <= self.context.applied.now(),
            });

        let answer = Answer::Tokens(generation, known.collect());
        self.input(Input::Device(answer));
    }

    /// A token does not outlast the login method by which it was obtained.
    pub(super) fn has_method_of(&self, token: &Token) -> bool {
        if token.is_of_directory {
            self.host.directory.is_some()
        } else {
            self.host.settings.passwords
        }
    }

    fn record(
        &mut self,
        user: Jid,
        generation: u32,
        agent: UserAgent,
        change: TokenChange,
    ) -> Result<(), SealingError> {
        let device = agent.id;
        let nonce = u64::from_le_bytes(sealing::random()?);
        let present = devices::tokens(&self.context.applied.router(), user.as_str(), device);

        let login = Login {
            user: user.clone(),
            generation,
            agent,
            expected: present.first().map(|it| it.nonce),
            used: change.used,
            invalidate: change.invalidate,
            issued: change.issue.map(|mechanism| (nonce, mechanism)),
        };
        let command = match self.is_lasting_browser(&login.agent) {
            true => Command::LogInBrowser(Box::new(login)),
            false => Command::LogIn(Box::new(login)),
        };
        let request = self.context.proposals.propose(&command.into());

        self.recording = Some(Box::new(Recording {
            user,
            device,
            nonce,
        }));

        let applied = Arc::clone(&self.context.applied);
        self.pending = Pending::new(async move {
            applied.wait_for(request).await;
            Done::Recorded
        });
        Ok(())
    }

    /// Tells the stream the decision on its login, unless it knows that already.
    pub(in crate::connection) fn recorded(&mut self) {
        let Some(login) = self.recording.take() else {
            return;
        };
        let user = login.user.as_str();
        let device = login.device;
        let tokens = devices::tokens(&self.context.applied.router(), user, device);
        let issued = tokens.iter().find(|it| it.nonce == login.nonce);
        let token = issued.map(|it| NewToken {
            secret: secret(&self.context, user, device, it.nonce),
            expiry: Timestamp::from_unix_ms(it.expires).to_string(),
        });
        self.input(Input::Device(Answer::Recorded(token)));
    }
}

/// The secret from which the ids of devices are derived.
pub(super) fn key(context: &StreamContext) -> Password {
    Password::new(BASE64_URL_SAFE_NO_PAD.encode(derived(context, "ids of devices")))
}

/// The token with this nonce. Only the holders of the sealing key can compute it.
pub(super) fn secret(
    context: &StreamContext,
    user: &str,
    device: DeviceId,
    nonce: u64,
) -> Password {
    let token = derived(context, &format!("token {nonce} of {user}/{device}"));
    Password::new(BASE64_URL_SAFE_NO_PAD.encode(token))
}
