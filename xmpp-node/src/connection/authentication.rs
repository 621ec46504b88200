//! Authentication: whether a peer has proved who it is, and what follows for its stream.
//!
//! Another node may have accepted a new secret, user or password a moment ago, so this node's state
//! may be too old for an answer. Before it refuses a component, and before it looks a user up, it
//! therefore asks the leader for a read index and waits until its state has reached it. The secret
//! of a component that this node knows already is accepted at once, so that a bridge which
//! reconnects loses no time: the generation of the secret is checked again when the session is
//! bound.
//!
//! A node that gets no command applied offers a client no login. Clients soon try another node if a
//! stream ends before its features, but some wait for long if it ends in the middle of SASL.
//!
//! Bounds: a stream waits for one thing at a time, and is not read meanwhile. After
//! [`CATCH_UP_TIMEOUT`] the node decides by the state that it has, since without a quorum it will
//! get no newer one. It may still admit the peer then, but in place of a refusal it ends the
//! stream.

pub(super) mod anonymous;
mod browser;
mod credentials;
mod devices;
mod handshake;
mod offers;
mod password;
mod registration;
mod secret_owner;

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::time::{Instant, timeout};
use xmpp_core::error::{StreamCondition, StreamError};
use xmpp_core::hashed_token::Mechanism;
use xmpp_core::modules::invitations::TokenHash;
use xmpp_core::router::TokenClaims;
use xmpp_core::scram::Password;
use xmpp_core::stream::client::{NO_LEADER, unavailable};
use xmpp_core::stream::{Host, Input, Login, TokenRefusal};
use xmpp_core::user_agent::DeviceId;
use xmpp_node_api::status::ClientRefusalCause;
use xmpp_node_api::wire_text;

use super::{Connection, Machine, StreamGate, phones};
use crate::auth::jwt::TokenError;
pub(super) use browser::BrowserToken;
use credentials::Attempt;
pub(super) use devices::Recording;
use handshake::{Handshake, Proof};

/// Longer than an election, and shorter than peers wait for an answer.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a password or a token may wait for a worker. The queue is bounded, so it takes much
/// less.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(600);

/// A lookup that waits until this node has caught up with the leader.
#[derive(Debug)]
pub(super) enum Question {
    /// Whether a handshake has a secret of this bridge. When it came, this node knew no such
    /// secret.
    Secret {
        /// The bridge's domain.
        domain: String,
        /// The digest that the component sent.
        presented: String,
    },
    /// Which credentials this user has.
    User(String),
    /// Which tokens a device of this user has for a mechanism.
    Tokens(String, DeviceId, Mechanism),
    /// Whether this is the user's password, or a token of its directory.
    Password {
        /// The user's name.
        user: String,
        /// The password as sent.
        password: Password,
    },
}

/// The end of a wait.
#[derive(Debug)]
pub(super) enum Done {
    /// The node may now be able to answer this stream header.
    Delayed {
        /// The header.
        header: Box<Input>,
        /// See [`Self::Compared`].
        left: Duration,
    },
    /// This node has caught up, and can answer the question.
    UpToDate(Question),
    /// This node has not caught up in time.
    Behind(Question),
    /// The server with the key of a token cannot be asked.
    KeyUnavailable,
    /// The login of a device is decided.
    Recorded,
    /// The answer to a step of a registration, and the invitation if it was accepted.
    Registration(String, Option<TokenHash>),
    /// The password was compared.
    Compared {
        /// The outcome.
        login: Login,
        /// What was left of the client's time to authenticate when the wait began.
        left: Duration,
    },
    /// The token was checked.
    Token {
        /// What the token says, if it is valid.
        claims: Result<Box<TokenClaims>, TokenError>,
        /// See [`Self::Compared`].
        left: Duration,
    },
}

/// The asynchronous step that must finish before the stream answers its peer, if any.
#[derive(Default)]
pub(super) struct Pending(Option<BoxFuture<'static, Done>>);

impl Pending {
    fn new(done: impl Future<Output = Done> + Send + 'static) -> Self {
        Self(Some(Box::pin(done)))
    }

    pub(super) fn is_under_way(&self) -> bool {
        self.0.is_some()
    }

    /// Waits until it is done. Cancel-safe.
    pub(super) async fn done(&mut self) -> Done {
        let done = match &mut self.0 {
            Some(done) => done.await,
            None => pending().await,
        };
        self.0 = None;
        done
    }
}

impl Connection {
    /// Tells the stream of a client which domain it is for, and how one logs in there. The stream
    /// itself refuses an unknown one.
    pub(super) fn choose_host(&mut self, asked: Option<&str>, from: Option<&str>) {
        let Machine::Client(stream) = &mut self.machine else {
            return;
        };

        let router = self.context.applied.router();
        self.host = self
            .context
            .domains
            .asked_for(&router, asked)
            .unwrap_or_else(|| self.context.domains.first());

        let domain = self.host.settings.name.clone();
        stream.set_device_key(devices::key(&self.context));
        stream.set_host(Host {
            passwords: self.host.settings.passwords,
            anonymous: self.host.anonymous(self.token.is_some()),
            missing_hash: offers::missing_hash(&self.context, &router, &domain, from),
            directory: self.host.directory_offer(),
            capabilities: router.capabilities(&domain),
            domain,
        });
    }

    pub(super) fn can_finish_login(&self) -> bool {
        let context = &self.context;
        let is_open = *context.stream_gate.borrow() == StreamGate::Open;
        is_open && context.contact.is_open() && !*context.stalled.borrow()
    }

    /// Keeps a client's stream header until the node can finish a login, or closes its streams.
    pub(super) fn delay_features(&mut self, header: Input) {
        let mut stream_gate = self.context.stream_gate.subscribe();
        if *stream_gate.borrow() == StreamGate::Shut {
            return self.close(StreamError::new(StreamCondition::SystemShutdown));
        }

        let left = self.negotiate_by - Instant::now();
        let mut gate = self.context.contact.watch();
        let mut stalled = self.context.stalled.subscribe();
        // The senders live as long as the stream.
        let can_finish = async move {
            drop(gate.wait_for(|is_open| *is_open).await);
            drop(stalled.wait_for(|is_stalled| !is_stalled).await);
        };
        self.pending = Pending::new(async move {
            tokio::select! {
                () = can_finish => {}
                _ = stream_gate.changed() => {}
            }
            Done::Delayed {
                header: Box::new(header),
                left,
            }
        });
    }

    /// Answers a question once this node has caught up with the leader, or the wait has timed out.
    pub(super) fn ask(&mut self, question: Question) {
        let contact = Arc::clone(&self.context.contact);
        self.pending = Pending::new(async move {
            match timeout(
                contact.scaled_timeout(CATCH_UP_TIMEOUT),
                contact.caught_up(),
            )
            .await
            {
                Ok(()) => Done::UpToDate(question),
                Err(_) => Done::Behind(question),
            }
        });
    }

    /// Continues with the result of the [`Pending`] step.
    pub(super) fn continue_authentication(&mut self, done: Done) {
        match done {
            Done::Delayed { header, left } => {
                self.negotiate_by = Instant::now() + left;
                self.input(*header);
            }
            Done::UpToDate(Question::Secret { domain, presented }) => {
                self.verify(domain, presented, true);
            }
            Done::UpToDate(Question::User(user)) => {
                match credentials::find(&self.context, self.source, &user) {
                    Ok(found) => self.input(found.into_input()),
                    Err(wait) => self.close_throttled(wait),
                }
            }
            Done::UpToDate(Question::Password { user, password }) => {
                match credentials::find(&self.context, self.source, &user) {
                    Ok(found) => self.check_password(user, found, password),
                    Err(wait) => self.close_throttled(wait),
                }
            }
            Done::UpToDate(Question::Tokens(user, device, mechanism)) => {
                self.find_tokens(&user, device, mechanism);
            }
            Done::Behind(question) => {
                self.is_behind = true;
                if let Machine::Client(stream) = &mut self.machine {
                    stream.withhold_failures();
                }
                self.continue_authentication(Done::UpToDate(question));
            }
            Done::KeyUnavailable => {
                let why = "the server with the token's key is unavailable";
                self.context
                    .refuse(ClientRefusalCause::Token, self.source, why);
                self.close(unavailable(why));
            }
            Done::Recorded => self.recorded(),
            Done::Registration(answer, accepted) => self.answer_registration(&answer, accepted),
            Done::Compared { login, left } => {
                self.negotiate_by = Instant::now() + left;
                self.input(Input::LoginChecked(login));
            }
            Done::Token { claims, left } => {
                self.negotiate_by = Instant::now() + left;
                let checked = claims.map(|mut claims| {
                    claims.domain.clone_from(&self.host.settings.name);
                    self.claims = Some(claims);
                });
                let for_jitsi = self.host.is_replicated;
                self.input(Input::TokenChecked(checked.map_err(|error| TokenRefusal {
                    text: error.to_string(),
                    for_jitsi,
                })));
            }
        }
    }

    /// Checks the handshake of a component. `caught_up` says that the state is as new as the
    /// handshake.
    pub(super) fn verify(&mut self, domain: String, presented: String, caught_up: bool) {
        let handshake = Handshake {
            source: self.source,
            stream: self.machine.id(),
            certificate: self.certificate.as_ref(),
            domain: &domain,
            presented: &presented,
        };
        match handshake.check(&self.context, caught_up) {
            None => self.ask(Question::Secret { domain, presented }),
            Some(Proof::Right(generation)) => {
                self.mark_authenticated();
                self.input(Input::Verified(Some(generation)));
            }
            Some(Proof::Wrong) if self.is_behind => self.close(unavailable(NO_LEADER)),
            Some(Proof::Wrong) => {
                self.input(Input::Verified(None));
                let stream = self.machine.id();
                secret_owner::search(&self.context, self.source, &domain, stream, &presented);
            }
            Some(Proof::Uncertified) => self.input(Input::Verified(None)),
            Some(Proof::Throttled(wait)) => self.close_throttled(wait),
        }
    }

    /// The stream machine has checked a client's proof.
    pub(super) fn authentication_ended(&mut self, user: &str, mechanism: &str, succeeded: bool) {
        // A token cannot be guessed, and after a holiday a whole office presents expired ones.
        let ended = self.browser.take_if(|it| *it == BrowserToken::Ended);
        if ended.is_some() && !succeeded {
            return;
        }

        let is_token = || {
            let takes_tokens = matches!(
                self.host.directory_offer(),
                xmpp_core::stream::Directory::Tokens { .. }
            );
            mechanism == "OAUTHBEARER"
                || mechanism == "PLAIN" && takes_tokens && !self.host.settings.passwords
        };

        let attempt = if succeeded {
            Attempt::Succeeded
        } else if is_token() {
            Attempt::TokenRefused
        } else {
            Attempt::Failed
        };

        match credentials::count_attempt(&self.context, self.source, user, mechanism, attempt) {
            Ok(()) if succeeded => {
                self.mark_authenticated();
                self.limit_management(user);
            }
            Ok(()) => {}
            Err(wait) => self.close_throttled(wait),
        }
    }

    /// The client has proved to be a disabled user. As with a success, the node does not reveal
    /// that while the address is throttled.
    pub(super) fn refused_disabled(&mut self, user: &str) {
        match credentials::allowed(&self.context, self.source, user) {
            Ok(()) => {
                tracing::info!(user, from = %self.source, "refused a disabled user")
            }
            Err(wait) => self.close_throttled(wait),
        }
    }

    fn limit_management(&mut self, user: &str) {
        let address = crate::auth::domains::address(user, &self.context.server.domain);
        if phones::cannot_use_resumption(&self.context.applied.router(), &address) {
            self.machine.withhold_management();
        }
    }

    /// Applies the limits for an authenticated peer, which may be anonymous.
    pub(super) fn mark_authenticated(&mut self) {
        self.authenticated = true;
        self.token = None;
        self.context.refusals.logged_in();
        let max = self.context.limits.framer.max_stanza_bytes;
        self.framer.allow_stanzas_of(max);
        self.negotiate_by = Instant::now() + self.context.limits.enable;
    }

    fn close_throttled(&mut self, wait: Duration) {
        // A bridge has a record of its own.
        if self.machine.bridge().is_none() {
            let detail = "logins from this address are delayed after too many failures";
            self.context
                .refuse(ClientRefusalCause::TooManyFailures, self.source, detail);
        }

        let seconds = wait.as_secs() + 1;
        let text = format!("{}{seconds} s", wire_text::DELAYED);
        self.close(StreamError::new(StreamCondition::PolicyViolation).with_text(text));
    }
}
