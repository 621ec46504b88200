//! The parts of the node that all streams share, and the bounds of each stream.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use parking_lot::{Mutex, RwLock};
use tokio::sync::watch;
use xmpp_base::runtime::admission::Source;
use xmpp_base::security::sealing::SealingKey;
use xmpp_core::framer::Limits;
use xmpp_core::modules::jitsi;
use xmpp_core::router::{OnConflict, Router, Session};
use xmpp_core::stream::Server;
use xmpp_node_api::config::ClientTiming;
use xmpp_node_api::status::ClientRefusalCause;
use xmpp_observability::metrics::Metrics;
use xmpp_observability::refusals::Refusals;
use xmpp_replication::applied_state::AppliedState;
use xmpp_replication::detach_times::DetachTimes;
use xmpp_replication::leader_contact::LeaderContact;
use xmpp_replication::pauses::Pauses;
use xmpp_replication::proposals::Proposals;

use super::approval::Approver;
use super::phones::{self, ClientKind};
use super::rate_limit::Rates;
use crate::auth::directory::{Directory, Users};
use crate::auth::domains::Domains;
use crate::auth::extdisco::Relays;
use crate::auth::throttle::Throttle;

/// Bytes of one element before the peer has authenticated. No step of authentication needs more,
/// and there may be many such peers.
pub(super) const MAX_UNAUTHENTICATED_BYTES: usize = 64 << 10;

/// Why a node that [holds logins](StreamContext::hold) admits nobody.
pub(crate) const HELD: &str = "the server is being restored";

/// Bounds of one stream.
#[derive(Debug, Clone, Copy)]
pub struct StreamLimits {
    /// Bounds of the elements that are read.
    pub framer: Limits,
    /// Reading stops when so many stanzas were read and are not yet accepted.
    pub window_stanzas: u64,
    /// Reading stops when this many bytes of stanzas were read and are not yet accepted.
    pub window_bytes: u64,
    /// Time from the handshake to `<enable/>` or `<resume/>`.
    pub enable: Duration,
    /// How long the answer to `<r/>` may wait for the acceptance of what was read before it.
    pub answer: Duration,
    /// How long a component may be silent before it is asked whether it is alive.
    pub idle: Duration,
    /// How long a component without XEP-0198 may leave a ping unanswered. After that, stanzas
    /// count as delivered when written.
    pub barrier: Duration,
}

impl StreamLimits {
    /// Bounds of the elements that are read before the peer has authenticated.
    pub fn before_authentication(&self) -> Limits {
        Limits {
            max_stanza_bytes: self.framer.max_stanza_bytes.min(MAX_UNAUTHENTICATED_BYTES),
            ..self.framer
        }
    }
}

/// Whether this node serves streams.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StreamGate {
    /// The node serves streams.
    Open,
    /// The node stops, holds logins, or had no quorum for `timing.quorum_grace`. It closes streams
    /// with `system-shutdown`, so that their peers connect to other nodes.
    Shut,
}

/// Rules for the resources of clients.
#[derive(Debug, Clone, Copy)]
pub struct Resources {
    /// What happens if a client asks for a resource that another one has.
    pub on_conflict: OnConflict,
    /// Resources that a user may have at the same time.
    pub max: u32,
    /// Temporary users of the cluster.
    pub temporary: u32,
    /// Temporary users from one address.
    pub temporary_of_address: u32,
}

/// How fast a stream may send. Each bridge has limits of its own; those of clients are in the
/// configuration. Jitsi's programs have none: jicofo alone sends as much as all participants
/// receive.
pub(super) fn rates(context: &StreamContext, router: &Router, session: &Session) -> Rates {
    let is_program = || {
        jitsi::site(router).is_some_and(|it| {
            it.accounts
                .iter()
                .any(|account| account == session.name.bare_str())
        })
    };
    if session.is_client() && !is_program() {
        context.client_rates
    } else {
        session.limits.into()
    }
}

/// The parts of the node that all streams share.
#[derive(Debug)]
pub struct StreamContext {
    /// When this node started.
    pub started: tokio::time::Instant,
    /// The pauses of this process.
    pub pauses: RwLock<Pauses>,
    /// The longest pause of a member that ends no stream.
    pub longest_pause: Duration,
    /// The applied state.
    pub applied: Arc<AppliedState>,
    /// The queue of this node's commands.
    pub proposals: Arc<Proposals>,
    /// The store of messages, items of PEP and files.
    pub store: Arc<crate::store::Store>,
    /// The last contact with the leader. It decides whether this node may write to streams.
    pub contact: Arc<LeaderContact>,
    /// The sealing key, once the node is a member of a cluster.
    pub sealing: Arc<ArcSwapOption<SealingKey>>,
    /// The settings of the stream machines.
    pub server: Server,
    /// Bounds of each stream.
    pub limits: StreamLimits,
    /// Rules for the resources of clients.
    pub resources: Resources,
    /// How fast each stream of a client may send.
    pub client_rates: Rates,
    /// The timeouts of clients.
    pub client_timing: ClientTiming,
    /// The timeouts of chat clients.
    pub chat_timing: ClientTiming,
    /// How long the sessions of clients wait to be resumed.
    pub detach_times: DetachTimes,
    /// How long the sessions of chat clients wait to be resumed.
    pub chat_detach_times: DetachTimes,
    /// Whether a bridge must show a certificate that is valid for its name.
    pub certified_bridges: bool,
    /// The origins of web pages that may connect; if there is none, all may.
    pub origins: Vec<String>,
    /// The domains of users.
    pub domains: Domains,
    /// The relays that clients are told of, unless their domain has its own.
    pub relays: Arc<Relays>,
    /// Asks the approval hooks of applications.
    pub(crate) approver: Arc<dyn Approver>,
    /// The streams that wait with a command for a large room.
    pub turns: Arc<super::FanOutLimiter>,
    /// Whether this node serves streams.
    pub stream_gate: watch::Sender<StreamGate>,
    /// Whether this node gets no command applied although it has contact with a leader.
    pub(crate) stalled: watch::Sender<bool>,
    /// Whether the operator has yet to replace the credentials in restored data.
    pub(crate) hold: watch::Sender<bool>,
    /// Delays after failed attempts to authenticate.
    pub throttle: Mutex<Throttle>,
    /// The last refusals, for the status and the log.
    pub refusals: Arc<Refusals>,
    /// Metrics.
    pub metrics: Arc<Metrics>,
}

impl StreamContext {
    pub(crate) fn holds_logins(&self) -> bool {
        *self.hold.borrow()
    }

    /// The timeouts of a client that has not said yet who it is.
    pub(crate) fn initial_timing(&self) -> ClientTiming {
        let router = self.applied.router();
        if phones::is_chat_domain(&router, router.domain()) {
            self.chat_timing
        } else {
            self.client_timing
        }
    }

    pub(super) fn detach_times(&self, kind: ClientKind) -> DetachTimes {
        match kind {
            ClientKind::Chat => self.chat_detach_times,
            ClientKind::Jitsi => self.detach_times.for_jitsi(),
            ClientKind::JitsiProgram => self.detach_times.for_jitsi_programs(),
            ClientKind::Other => self.detach_times,
        }
    }

    /// The users that `directory` manages.
    pub(crate) fn users<'a>(&'a self, directory: &'a Directory) -> Users<'a> {
        Users {
            applied: &self.applied,
            proposals: &self.proposals,
            contact: &self.contact,
            max_users: self.domains.max_users,
            domain: &directory.domain,
            source: directory.source(),
        }
    }

    /// Counts and logs that a connection is refused. `detail` says why, and has neither a secret
    /// nor a control character.
    pub(crate) fn refuse(&self, cause: ClientRefusalCause, from: Source, detail: &str) {
        self.metrics.client_refused(cause);
        self.refusals.client_refused(cause, from, detail);
    }

    /// Counts and logs a refusal because of a limit, which has this name in metrics.
    pub(crate) fn refuse_at_limit(&self, name: &'static str, from: Source) {
        self.metrics.refused_resource(name);
        let key = match name {
            "resources" => "clients.resources".to_owned(),
            "anonymous_users" => {
                "clients.anonymous_users or clients.anonymous_per_address".to_owned()
            }
            name => format!("limits.{name}"),
        };
        self.refuse(
            ClientRefusalCause::Limit,
            from,
            &format!("the limit {key} is reached"),
        );
    }

    /// Counts and logs the refusal of a connection that has not logged in, and whose permit another
    /// one needs.
    pub(crate) fn displace(&self, from: Source) {
        self.metrics.displaced();
        let detail = "limits.unauthenticated or limits.connections is reached; this connection was closed to make room for a connection from another address";
        self.refuse(ClientRefusalCause::Limit, from, detail);
    }

    /// Counts and logs the refusal of a stream to another domain. Anybody can choose `asked`, so it
    /// is quoted and cut.
    pub(crate) fn refuse_domain(&self, asked: Option<&str>, from: Source) {
        let asked: String = asked.unwrap_or_default().chars().take(253).collect();
        let detail = format!(
            "the client requested the domain {asked:?}, but xmpp.domain is {}",
            self.server.domain
        );

        let further = self
            .applied
            .router()
            .domains()
            .keys()
            .filter(|it| **it != self.server.domain)
            .count();
        let detail = if further == 0 {
            detail
        } else {
            format!("{detail}; `xmpp domain list` shows {further} more domain(s)")
        };
        self.refuse(ClientRefusalCause::UnknownDomain, from, &detail);
    }

    /// How long the answer to `<r/>` waits for acceptance, at the present round trip.
    pub(super) fn answer_timeout(&self) -> Duration {
        self.contact.scaled_timeout(self.limits.answer)
    }
}
