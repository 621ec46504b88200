//! A node as a whole: its settings, parts, membership and status. [`crate::run`] starts and stops
//! it.
//!
//! - A node without a cluster waits until it is initialised, or asks its seeds to take it in.
//! - A member takes part in votes once a quorum confirms its id.
//! - A node that was removed deletes its state, and is a new, empty node.
//! - A member with an old copy of its directory takes no part, and joins again as a new member.
//! - A node whose cluster begins anew, from a backup or with this node alone, starts again in the
//!   same process.
//! - On a planned stop, a node hands leadership over, closes its streams so that their peers
//!   connect to other nodes, and closes its links in order, so that no other node takes it for
//!   dead.

pub(crate) mod acme;
pub(crate) mod adoption;
mod approval;
pub mod copies;
pub(crate) mod departure;
mod duties;
pub(crate) mod events;
mod floating;
pub(crate) mod hooks;
pub(crate) mod membership;
pub(crate) mod messages;
mod open_files;
mod operator_signals;
mod overridden;
pub(crate) mod parts;
mod recovery;
pub mod settings;
mod shared_certificate;
mod shutdown;
mod size;
pub mod status;
pub(crate) mod unfinished;
mod watching;
pub(crate) mod web_accounts;
pub(crate) mod webhooks;

use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};
use xmpp_admin_pages::Site;
use xmpp_base::runtime::admission::Admission;
use xmpp_base::security::identity::{self, HALTED, Identity};
use xmpp_core::router::{Level, NodeRun};
use xmpp_core::stream::{Anonymous, Server};
use xmpp_node_api::status::{DIFFERS, NodeId, OUTDATED};
use xmpp_node_api::version::VERSION;
use xmpp_observability::events::Event;
use xmpp_observability::metrics::Metrics;
use xmpp_observability::refusals::Refusals;
use xmpp_replication::applied_state::AppliedState;
use xmpp_replication::consensus::{Consensus, Parts, ServiceState};
use xmpp_replication::detach_times::DetachTimes;
use xmpp_replication::leader_contact::LeaderContact;
use xmpp_replication::pauses::Pauses;
use xmpp_replication::peer::Peers;
use xmpp_replication::poison::Guard;
use xmpp_replication::poison::exchange::Report;
use xmpp_replication::proposals::Proposals;

use crate::auth::domains::Domains;
use crate::auth::throttle::Throttle;
use crate::connection::{HELD, StreamContext, StreamGate};
use crate::federation::Federation;
use crate::federation::outgoing::{Links, SystemNetwork};
use crate::node::settings::Settings;
use crate::node::status::federation::PrivateIssuers;
use crate::node::status::{Capacities, Since};
use crate::ports::refusing::ClosedPorts;
use crate::store::Store;
use crate::store::embedded::Embedded;
use approval::Approvals;
use membership::{Removed, adopt};
use parts::{
    admission_bounds, client_rates, local, resources, stream_limits, throttle_policy, timing,
};

/// How often to look at quorum and readiness.
const WELCOME_PERIOD: Duration = Duration::from_millis(50);

/// Writes a backup, and blocks on its output.
pub type WriteBackup = Box<dyn FnOnce(&mut dyn Write) -> io::Result<()> + Send>;

/// A running node.
pub struct Node {
    /// The checked configuration.
    pub settings: Arc<Settings>,
    /// This node's member of Raft.
    pub consensus: Arc<Consensus>,
    /// What all streams share.
    pub streams: Arc<StreamContext>,
    /// What the streams of remote servers share.
    pub federation: Arc<Federation>,
    pub(crate) outgoing: Arc<Links>,
    pub(crate) peers: Peers,
    pub(crate) identity: Mutex<Option<Identity>>,
    pub(crate) started: Instant,
    pub(crate) draining: watch::Sender<bool>,
    marks: departure::Marks,
    /// See [`Self::refuses_connections`].
    pub(crate) refuses: watch::Sender<bool>,
    pub(crate) closed_ports: ClosedPorts,
    /// The number of requests with a record that this run has begun.
    pub(crate) recorded_requests: AtomicU64,
    pub(crate) since: Since,
    approvals: Arc<Approvals>,
    private_issuers: PrivateIssuers,
    /// The configuration file as it was at the start, parsed when it is first needed.
    file_keys: OnceLock<Option<overridden::FileKeys>>,
    pub(crate) capacities: Capacities,
    /// The metrics of this node.
    pub metrics: Arc<Metrics>,
    /// Limits the connections of clients and bridges.
    pub admission: Arc<Admission>,
    /// Remote servers have their own, so that they never take the place of a client or a bridge.
    pub(crate) server_admission: Arc<Admission>,
    joining: tokio::sync::Mutex<()>,
    /// One backup at a time.
    backups: Arc<tokio::sync::Mutex<()>>,
    /// Whether the node asks its seeds to take it in if it belongs to no cluster.
    seeded: bool,
    /// Whether the node's directory has belonged to a member with another id.
    was_member: bool,
    /// Ends all tasks of this node.
    pub stop: CancellationToken,
    pub(crate) removed: watch::Sender<Option<Removed>>,
    /// Whether the node's memory is outdated; see
    /// [`xmpp_replication::consensus::membership_check`].
    outdated: AtomicBool,
    floating: floating::Checks,
    pub(crate) site: OnceLock<Site>,
    acme_port_errors: acme::PortErrors,
    pub(crate) waiting_readers: events::Waiting,
}

impl Node {
    pub(crate) async fn open(settings: Arc<Settings>, seeded: bool) -> anyhow::Result<Arc<Self>> {
        let mut identity = Identity::open(&settings.dir)?;
        adopt(&settings, &mut identity)?;
        identity::remove(&settings.dir.join(HALTED))?;
        let sealing = Arc::new(ArcSwapOption::from(identity.sealing_key()?.map(Arc::new)));
        let at = NodeRun {
            node: identity.id(),
            run: identity.run(),
        };

        let peers = parts::peers(&settings, &identity, at.node);
        let metrics = Arc::new(Metrics::new(&settings.limits, &settings.clients));
        let refusals = Arc::new(Refusals::default());
        let applied = AppliedState::new(at, Arc::clone(&metrics), Arc::clone(&refusals));
        let applied = applied.with_guard(Guard::open(&settings.dir)?);
        let applied = Arc::new(applied.with_windows(&settings.limits));
        let proposals = Arc::new(Proposals::new(at));
        let contact = Arc::new(LeaderContact::new(settings.timing.silence));

        let local = local(at.node, &settings);
        let parts = Parts {
            applied: Arc::clone(&applied),
            proposals: Arc::clone(&proposals),
            contact: Arc::clone(&contact),
            sealing: Arc::clone(&sealing),
            metrics: Arc::clone(&metrics),
            member: identity.cluster_id().is_some(),
            is_joint_start: operator_signals::joint_start(&settings).is_some(),
        };
        let consensus = Consensus::open(
            local,
            timing(&settings),
            &settings.dir,
            peers.clone(),
            parts,
        )
        .await?;

        let limits = stream_limits(&settings);
        let store = Store::new(
            Embedded::new(&settings.dir, &settings.store, at.node),
            Arc::clone(&applied),
            Arc::clone(&proposals),
            Arc::clone(&consensus),
            peers.clone(),
            Arc::clone(&metrics),
            (Arc::clone(&contact), Arc::clone(&sealing)),
        );

        let approvals = Arc::new(Approvals::new(
            Arc::clone(&applied),
            Arc::clone(&sealing),
            metrics.approvals.clone(),
        ));
        let streams = Arc::new(StreamContext {
            started: Instant::now(),
            pauses: Pauses::since(Instant::now()).into(),
            longest_pause: settings.timing.quorum_grace.max(settings.timing.silence),
            store,
            domains: Domains::new(
                &settings.domain,
                &settings.clients,
                settings.size.users,
                settings.tokens.clone(),
                Arc::clone(&sealing),
                settings.tls.shown(),
            ),
            applied,
            proposals,
            contact,
            sealing,
            server: Server {
                domain: settings.domain.clone(),
                resume_seconds: settings.timing.detach_timeout.as_secs(),
                max_stanza_bytes: settings.limits.max_stanza_bytes,
                max_unauthenticated_bytes: limits.before_authentication().max_stanza_bytes,
                idle_seconds: settings.timing.idle_timeout.as_secs(),
                plain: settings.clients.plain,
                anonymous: Anonymous::Off,
                level: Level::default(),
                capabilities: String::new(),
            },
            limits,
            resources: resources(&settings),
            client_rates: client_rates(&settings),
            client_timing: settings.clients.timing(&settings.timing),
            chat_timing: crate::connection::phones::timing(&settings.clients, &settings.timing),
            detach_times: DetachTimes::new(&settings.clients, &settings.timing),
            chat_detach_times: DetachTimes::for_chat(&settings.clients, &settings.timing),
            certified_bridges: settings.certified_bridges,
            origins: settings.clients.websocket_origins.clone(),
            relays: Arc::clone(&settings.relays),
            approver: Arc::<Approvals>::clone(&approvals),
            turns: Arc::default(),
            stream_gate: watch::Sender::new(StreamGate::Open),
            stalled: watch::Sender::new(false),
            hold: watch::Sender::new(operator_signals::holds_logins(&settings)),
            throttle: Mutex::new(Throttle::new(throttle_policy(&settings))),
            refusals,
            metrics: Arc::clone(&metrics),
        });

        info!(
            name = settings.name,
            id = %NodeId(at.node),
            run = at.run,
            version = VERSION,
            "node"
        );
        let federation = Federation::new(
            Arc::clone(&streams),
            settings.tls.shown(),
            &settings.federation,
        );
        let was_member = identity.has_tombstone();
        let refuses = watch::Sender::new(was_member && consensus.members().is_empty());
        let admission = Admission::new(admission_bounds(&settings.limits));
        let network = SystemNetwork::new(Arc::clone(&streams.applied));
        Ok(Arc::new(Self {
            server_admission: Admission::for_servers(open_files::server_bounds(&settings)),
            settings,
            consensus,
            streams,
            outgoing: Links::new(Arc::clone(&federation), Arc::new(network)),
            federation,
            peers,
            identity: Mutex::new(Some(identity)),
            started: Instant::now(),
            draining: watch::Sender::new(false),
            marks: departure::Marks::default(),
            refuses,
            closed_ports: ClosedPorts::default(),
            recorded_requests: AtomicU64::new(0),
            was_member,
            since: Since::default(),
            approvals,
            private_issuers: PrivateIssuers::default(),
            file_keys: OnceLock::new(),
            capacities: Capacities::default(),
            admission,
            metrics,
            joining: tokio::sync::Mutex::new(()),
            backups: Arc::default(),
            seeded,
            stop: CancellationToken::new(),
            removed: watch::Sender::new(None),
            outdated: AtomicBool::new(false),
            floating: floating::Checks::default(),
            site: OnceLock::new(),
            acme_port_errors: acme::PortErrors::default(),
            waiting_readers: events::Waiting::default(),
        }))
    }

    /// Closes streams while the node drains, holds logins or is late, and when it could get nothing
    /// accepted for `timing.quorum_grace`.
    pub(crate) async fn control_stream_gate(self: Arc<Self>) {
        let mut draining = self.draining.subscribe();
        let mut hold = self.streams.hold.subscribe();
        let mut due = Instant::now();
        loop {
            self.streams.pauses.write().tick(Instant::now());
            self.note_changes();
            let service_state = self.consensus.observe_progress(due);
            let is_stalled =
                service_state != ServiceState::Serving && self.streams.contact.is_open();
            let stalled = &self.streams.stalled;
            stalled.send_if_modified(|known| std::mem::replace(known, is_stalled) != is_stalled);

            let open = !self.is_draining()
                && !self.streams.holds_logins()
                && !self.outdated.load(Ordering::Acquire)
                && self.consensus.divergence().is_none()
                && !self.consensus.sheds_users()
                && service_state != ServiceState::OutOfService;
            let now = if open {
                StreamGate::Open
            } else {
                StreamGate::Shut
            };
            let has_changed = self.streams.stream_gate.send_if_modified(|known| {
                let changed = *known != now;
                if changed {
                    self.welcome_event(now).tell();
                }
                *known = now;
                changed
            });
            if has_changed {
                self.streams.applied.wake_all();
            }
            let refuses = self.must_refuse(now);
            (self.refuses).send_if_modified(|known| std::mem::replace(known, refuses) != refuses);

            due = tokio::select! {
                due = self.consensus.next_tick(WELCOME_PERIOD) => due,
                // The senders live as long as this does.
                _ = draining.changed() => Instant::now(),
                _ = hold.changed() => Instant::now(),
            };
        }
    }

    /// Whether users who cannot connect to this node are better off, because they try another one.
    fn must_refuse(&self, stream_gate: StreamGate) -> bool {
        if stream_gate == StreamGate::Open && !self.was_member {
            return false;
        }

        let members = self.consensus.members();
        let sends_away = match members.as_slice() {
            // DNS may still list a node that was removed.
            [] => self.was_member,
            [(only, _)] if *only == self.consensus.local.id => false,
            _ => stream_gate == StreamGate::Shut,
        };
        // Logins are held on all members. The peers of a floating address should wait for its next
        // holder, and one listener may serve it together with the host's own addresses.
        sends_away && !self.streams.holds_logins() && !self.holds_floating_address()
    }

    /// Whether the node's ports for clients, bridges and browsers are closed.
    pub fn refuses_connections(&self) -> bool {
        *self.refuses.borrow()
    }

    fn welcome_event(&self, now: StreamGate) -> Event {
        match now {
            StreamGate::Open => Event::Open,
            StreamGate::Shut if self.streams.holds_logins() => Event::Shut { reason: HELD },
            StreamGate::Shut => Event::Shut {
                reason: self.readiness().err().unwrap_or("no contact"),
            },
        }
    }

    /// Answers a halted member.
    pub(crate) fn exchange_skips(&self, body: &[u8]) -> io::Result<Bytes> {
        let dir = &self.settings.dir;
        let applied = &self.streams.applied;
        let index = *applied.index().borrow();
        let own = Report::read(dir, applied.run().node, &self.settings.name, index)?;
        for fault in own.adopt(dir, &serde_json::from_slice(body)?)? {
            applied.guard().skip(fault);
        }
        Ok(own.encode())
    }

    /// Reloads certificates that have changed. If one is bad, the old ones stay in force, and the
    /// faults are returned.
    pub(crate) fn reload(&self) -> Vec<String> {
        match self.settings.tls.reload() {
            Ok(changed) => {
                if changed {
                    info!("certificates reloaded");
                }
                Vec::new()
            }
            Err(faults) => {
                let faults: Vec<String> = faults.iter().map(ToString::to_string).collect();
                warn!(?faults, "certificates not reloaded");
                faults
            }
        }
    }

    /// Whether the node can accept stanzas now.
    ///
    /// # Errors
    /// The reason, if it cannot.
    pub fn readiness(&self) -> Result<(), &'static str> {
        if self.is_draining() {
            return Err(xmpp_node_api::status::reason::DRAINING);
        }
        if self.consensus.members().is_empty() {
            return Err(xmpp_node_api::status::reason::NO_CLUSTER);
        }
        if self.consensus.divergence().is_some() {
            return Err(DIFFERS);
        }
        if self.outdated.load(Ordering::Acquire) {
            return Err(OUTDATED);
        }
        if self.consensus.sheds_users() {
            return Err(xmpp_node_api::status::reason::LATE);
        }
        if let Some(obstacle) = self.consensus.obstacle_to_commands() {
            return Err(obstacle);
        }
        // This comes last, because the reasons above close the ports on purpose.
        match self.closed_ports.is_empty() {
            true => Ok(()),
            false => Err(xmpp_node_api::status::reason::PORT_CLOSED),
        }
    }
}
