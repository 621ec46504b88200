//! The task of a bridge. It asks DNS and tries the servers, in rounds, and then runs the stream of
//! the server that accepted the bridge.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant, SystemTime};

use rustls::pki_types::ServerName;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio_rustls::TlsConnector;
use tokio_util::sync::CancellationToken;
use xmpp_protocol::error::StreamCondition;

use crate::backoff::Backoff;
use crate::bridge::Shared;
use crate::config::{Config, ConfigError, Security};
use crate::connect::{self, Bound, Connection, Hello};
use crate::connection::{self, BridgeState, Ending};
use crate::discovery::Discovery;
use crate::error::Failure;
use crate::events;
use crate::secret_candidates::SecretCandidates;
use crate::status::{Event, LastFailure, Server, State, count};
use crate::tls;

pub(crate) struct Supervisor {
    config: Config,
    jid: String,
    certificate_name: Option<ServerName<'static>>,
    state: BridgeState,
    discovery: Discovery,
    backoff: Backoff,
    /// The server of the last lost stream.
    lost: Option<Server>,
    /// End of the last registered stream.
    ended: Option<Instant>,
    /// Number of consecutive streams that ended with an error about a stanza of ours, and the
    /// number of accepted stanzas at that time.
    blamed: (u32, u64),
    secret_candidates: SecretCandidates,
}

/// The result of a round.
enum RoundOutcome {
    /// The bridge was stopped, and all stanzas are accepted.
    Stopped,
    /// No server accepted the bridge.
    Failed,
    /// The bridge left its server to choose one again.
    Left,
    /// A stream was lost after this time.
    Lost(Duration, Failure),
}

impl Supervisor {
    pub(crate) fn new(config: Config, state: BridgeState) -> Result<Self, ConfigError> {
        let certificate_name = match &config.security {
            Security::Tls { .. } | Security::BoundTls { .. } => {
                Some(tls::server_name(&config.domain)?)
            }
            Security::LoopbackOnly => None,
        };
        Ok(Self {
            jid: config.jid(),
            certificate_name,
            state,
            discovery: Discovery::new(&config),
            backoff: Backoff::new(config.timing.retry_first, config.timing.retry_longest),
            lost: None,
            ended: None,
            blamed: (0, 0),
            secret_candidates: SecretCandidates::default(),
            config,
        })
    }

    /// Runs until the bridge has stopped, or until `kill`.
    pub(crate) async fn run(mut self, kill: CancellationToken, finish: watch::Sender<bool>) {
        tokio::select! {
            () = self.rounds() => (),
            () = kill.cancelled() => (),
        }
        self.enter(State::Stopped, None);
        self.shared().outbox.bury();
        finish.send_replace(true);
    }

    async fn rounds(&mut self) {
        let mut at_once = false;
        while !self.shared().may_end() {
            match self.round(at_once).await {
                RoundOutcome::Stopped => return,
                RoundOutcome::Failed => at_once = false,
                RoundOutcome::Left => at_once = true,
                RoundOutcome::Lost(held, failure) => {
                    let settled = self.backoff.lost(Instant::now(), held);
                    // After a conflict the bridge waits, or it would fight with the other holder of
                    // its name.
                    at_once =
                        settled && !matches!(failure, Failure::Stream(StreamCondition::Conflict));
                }
            }
            if !at_once {
                self.wait().await;
            }
        }
    }

    /// Waits before the next round. A stop ends the wait if all stanzas are accepted.
    async fn wait(&mut self) {
        let wait = self.backoff.wait();
        self.enter(State::WaitingToRetry, None);
        tokio::select! {
            () = tokio::time::sleep(wait) => (),
            () = stopped_with_nothing_left(&self.state.shared) => (),
        }
    }

    async fn round(&mut self, at_once: bool) -> RoundOutcome {
        let shared = self.state.shared.clone();
        let (server, connection, bound) = tokio::select! {
            established = self.establish(at_once) => match established {
                Some(established) => established,
                None => return RoundOutcome::Failed,
            },
            () = stopped_with_nothing_left(&shared) => return RoundOutcome::Stopped,
        };
        let since = self.registered(&server, connection.managed, bound);
        match connection::run(connection, &mut self.state).await {
            Ending::Stopped => RoundOutcome::Stopped,
            Ending::Left => {
                self.ended = Some(Instant::now());
                self.lost = None;
                events::left(&server);
                shared.emit(Event::Left { server });
                RoundOutcome::Left
            }
            Ending::Lost(failure) => {
                self.ended = Some(Instant::now());
                self.judge(&failure);
                count(&shared.tally.failures, 1);
                events::disconnected(Some(&server), &failure);
                shared.emit(Event::Lost {
                    server: server.clone(),
                    failure: failure.clone(),
                });
                self.note(Some(server.clone()), &failure);
                self.lost = Some(server);
                RoundOutcome::Lost(since.elapsed(), failure)
            }
        }
    }

    /// Tries the servers of this round one after the other until one accepts the bridge.
    async fn establish(&mut self, at_once: bool) -> Option<(Server, Connection, Bound)> {
        self.enter(State::Resolving, None);
        let resolved = match at_once {
            true => {
                self.discovery
                    .resolve_within(self.config.timing.resolve_patience)
                    .await
            }
            false => self.discovery.resolve().await,
        };
        let mut servers = match resolved {
            Ok(servers) => servers,
            Err(error) => {
                self.failed(None, &Failure::Discovery(error));
                return None;
            }
        };
        if at_once {
            self.leave_out_lost(&mut servers);
        }
        if self.config.security == Security::LoopbackOnly {
            if let Some(far) = servers
                .iter()
                .find(|server| !server.address.ip().is_loopback())
            {
                let far = far.clone();
                self.failed(Some(far), &Failure::NotLoopback);
            }
            servers.retain(|server| server.address.ip().is_loopback());
        }
        self.secret_candidates.begin_round();
        let mut has_answer = false;
        while let Some(first) = servers.first().cloned() {
            self.enter(State::Connecting, Some(&first));
            let (server, tcp) = match connect::race(&mut servers, &self.config.timing).await {
                Ok(connected) => connected,
                // The status keeps the answer of a server, which says more than one that is down.
                Err((server, failure)) if has_answer => {
                    self.report(Some(&server), &failure);
                    return None;
                }
                Err((server, failure)) => {
                    self.failed(Some(server), &failure);
                    return None;
                }
            };
            has_answer = true;
            match self.negotiate(&server, tcp).await {
                Ok((connection, bound)) => return Some((server, connection, bound)),
                Err(Failure::Authentication) if self.secret_candidates.refused() => {
                    servers.insert(0, server)
                }
                // Our own attempts cause this delay, so it must not hide why they fail.
                Err(failure) if failure.is_delay() && self.secret_candidates.are_refused() => {
                    self.failed(Some(server), &Failure::Authentication);
                    return None;
                }
                Err(failure) => {
                    self.failed(Some(server), &failure);
                    if failure.is_final_for_round() {
                        return None;
                    }
                }
            }
        }
        None
    }

    /// TLS, authentication and binding with one server.
    async fn negotiate(
        &mut self,
        server: &Server,
        tcp: TcpStream,
    ) -> Result<(Connection, Bound), Failure> {
        let secret = self.secret_candidates.secret(&self.config.secret).await?;
        let tls = self.tls().await?;
        self.enter(
            if tls.is_some() {
                State::Tls
            } else {
                State::Authenticating
            },
            Some(server),
        );
        let hello = Hello {
            jid: &self.jid,
            secret: &secret,
            management: self.config.management,
            limits: self.config.limits,
        };
        let this = &*self;
        let on_secured = || this.enter(State::Authenticating, Some(server));
        let authenticating = connect::authenticate(tcp, tls, hello, on_secured);
        let authenticated =
            tokio::time::timeout(self.config.timing.authenticate, authenticating).await;
        let mut connection = authenticated.map_err(|_| Failure::TimedOut("authenticating"))??;
        let session = &mut self.state.session;
        let stanzas = session.unaccepted();
        let bytes = session.unaccepted_bytes();
        let bound = tokio::time::timeout(
            self.config.timing.bind,
            connect::bind(&mut connection, session),
        )
        .await;
        // Even a failed resumption may report newly accepted stanzas.
        let stanzas = stanzas - session.unaccepted();
        let bytes = bytes - session.unaccepted_bytes();
        self.shared().outbox.accept(stanzas, bytes);
        let bound = bound.map_err(|_| Failure::TimedOut("binding"))??;
        Ok((connection, bound))
    }

    async fn tls(&self) -> Result<Option<(TlsConnector, ServerName<'static>)>, Failure> {
        let (Some(ca), Some(name)) = (self.config.security.ca(), &self.certificate_name) else {
            return Ok(None);
        };
        let connector = tls::connector(&ca, self.config.certificate.as_ref()).await?;
        Ok(Some((connector, name.clone())))
    }

    /// Removes the server of the lost stream, if there is another.
    fn leave_out_lost(&self, servers: &mut Vec<Server>) {
        let Some(lost) = &self.lost else { return };
        let is_other =
            |server: &Server| server.address != lost.address && server.target != lost.target;
        if servers.iter().any(is_other) {
            servers.retain(is_other);
        }
    }

    fn registered(&mut self, server: &Server, managed: bool, bound: Bound) -> Instant {
        let shared = self.state.shared.clone();
        let since = Instant::now();
        let resumed = bound.resumed;
        self.secret_candidates.accepted();
        if !resumed {
            self.state.drop_void();
            // A server without XEP-0198 does not answer stanzas of old sessions itself.
            if managed {
                let generation = self.state.session.generation();
                shared.counts_from.store(generation, Ordering::Release);
            }
        }
        if let Some(count_known) = bound.resumption_failed {
            let sent_again = self.state.session.unaccepted();
            tracing::warn!(
                sent_again,
                count_known,
                "the server did not know the session any more"
            );
            shared.emit(Event::ResumptionFailed {
                sent_again,
                count_known,
            });
        }
        self.give_up_blamed();
        count(&shared.tally.streams, 1);
        count(&shared.tally.resumed, u64::from(resumed));
        let gap = self
            .ended
            .map_or(Duration::ZERO, |ended| since.duration_since(ended));
        let secure = self.certificate_name.is_some();
        self.state.anew.mark_unchanged();
        shared.status.send_modify(|status| {
            status.state = State::Registered;
            status.since = SystemTime::now();
            status.server = Some(server.clone());
            (status.secure, status.managed, status.resumed) = (secure, managed, resumed);
            status.longest_gap = status.longest_gap.max(gap);
        });
        events::connected(server, secure, managed, resumed, gap);
        shared.emit(Event::Registered {
            server: server.clone(),
            resumed,
        });
        since
    }

    /// Counts streams that ended because of a stanza of ours, without a newly accepted stanza
    /// between them.
    fn judge(&mut self, failure: &Failure) {
        let (_, accepted) = self.shared().outbox.figures();
        self.blamed = match self.blamed {
            _ if !failure.blames_stanza() => (0, accepted),
            (strikes, before) if before == accepted => (strikes + 1, accepted),
            _ => (1, accepted),
        };
    }

    /// Gives up the first stanza if it ended two streams, since it would end every further one.
    fn give_up_blamed(&mut self) {
        let shared = self.state.shared.clone();
        let (_, accepted) = shared.outbox.figures();
        if self.blamed.0 < MAX_STRIKES || self.blamed.1 != accepted {
            return;
        }
        self.blamed = (0, accepted);
        let last = shared.status.borrow().last_failure.clone();
        let stanza = self.state.accepting(|session| session.give_up_first());
        if let (Some(stanza), Some(last)) = (stanza, last) {
            tracing::error!(failure = %last.failure, bytes = stanza.len(), "dropped a stanza that caused two stream errors");
            count(&shared.tally.given_up, 1);
            shared.emit(Event::GivenUp {
                stanza,
                failure: last.failure,
            });
        }
    }

    /// Records a failed attempt.
    fn failed(&mut self, server: Option<Server>, failure: &Failure) {
        if matches!(failure, Failure::Acknowledgement(_)) {
            self.state.session.abandon();
        }
        self.report(server.as_ref(), failure);
        self.note(server, failure);
    }

    /// Counts and logs a failed attempt.
    fn report(&self, server: Option<&Server>, failure: &Failure) {
        count(&self.shared().tally.failures, 1);
        events::disconnected(server, failure);
        self.shared().emit(Event::Failed {
            server: server.cloned(),
            failure: failure.clone(),
        });
    }

    fn note(&self, server: Option<Server>, failure: &Failure) {
        let last = LastFailure {
            failure: failure.clone(),
            server,
            at: SystemTime::now(),
        };
        self.shared()
            .status
            .send_modify(|status| status.last_failure = Some(last));
    }

    fn enter(&self, state: State, server: Option<&Server>) {
        self.shared().status.send_modify(|status| {
            if status.state != state {
                status.since = SystemTime::now();
            }
            status.state = state;
            status.server = server.cloned();
            (status.secure, status.managed, status.resumed) = (false, false, false);
        });
    }

    fn shared(&self) -> &Shared {
        &self.state.shared
    }
}

/// Waits for a stop with all stanzas accepted. If some are not accepted when the stop comes, it
/// waits forever.
async fn stopped_with_nothing_left(shared: &Shared) {
    shared.stop.cancelled().await;
    if !shared.may_end() {
        std::future::pending::<()>().await;
    }
}

/// Number of consecutive streams that a stanza must end before it is given up.
const MAX_STRIKES: u32 = 2;
