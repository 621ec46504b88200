//! The status of a node and of the cluster as this node sees it, for the command line, the metrics
//! and the operator.

mod apps;
mod capacity;
pub(crate) mod federation;
mod health;
mod last_backup;
mod names;
pub(crate) mod services;
mod takeover;

use parking_lot::Mutex;
use xmpp_base::system::{self, HashMap};
use xmpp_core::modules::groups;
use xmpp_core::router::{Level, Router};
use xmpp_node_api::address::HostPort;
use xmpp_node_api::status::{
    Attachment, BridgeState, BridgeStatus, ConnectionStatus, DiskStatus, Leader, Ledger,
    LimitUsage, MemberRole, NodeId, NodeRole, NodeStatus, PeerStatus, QueueStatus, RefusalStatus,
    ServiceStatus, StrangerStatus, WebAppStatus, WebClientStatus,
};
use xmpp_node_api::time::Timestamp;
use xmpp_node_api::version::VERSION;
use xmpp_replication::consensus::Consensus;
use xmpp_replication::consensus::types::Member;

pub(crate) use self::apps::push_result;
pub(crate) use self::capacity::Capacities;
use crate::node::Node;
use crate::ports::web_client;

/// The times of the last changes, by the node's own clock, so they are only for display.
#[derive(Debug, Default)]
pub(crate) struct Since {
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    state: Option<(RoleAndLeader, Timestamp)>,
    reachable: HashMap<u64, (bool, Timestamp)>,
}

/// A node's role, and the leader's id.
type RoleAndLeader = (NodeRole, Option<u64>);

impl Since {
    /// When the role of this node, or the leader, changed last. It is called often enough to notice
    /// each change.
    fn state(&self, state: RoleAndLeader) -> Timestamp {
        let mut inner = self.inner.lock();
        match inner.state {
            Some((known, since)) if known == state => since,
            _ => inner.state.insert((state, system::now())).1,
        }
    }

    /// When a member became reachable, or ceased to be.
    pub(crate) fn reachable(&self, id: u64, reachable: bool) -> Timestamp {
        let mut inner = self.inner.lock();
        let entry = inner
            .reachable
            .entry(id)
            .or_insert_with(|| (reachable, system::now()));
        if entry.0 != reachable {
            *entry = (reachable, system::now());
        }
        entry.1
    }
}

impl Node {
    /// Notices changes, for [`Since`].
    pub(crate) fn note_changes(&self) {
        self.since.state(self.role_and_leader());
        for (id, _) in self.consensus.members() {
            self.since.reachable(id, self.is_reachable(id));
        }
    }

    fn is_reachable(&self, id: u64) -> bool {
        id == self.consensus.local.id || self.peers.connected(id)
    }

    /// The leader, if this node can hear or reach it.
    ///
    /// Raft names the leader of the last vote, even if that one died together with the quorum and
    /// no other can be elected. A reader of the status would wait for it in vain. For the same
    /// reason this node itself does not count as leader without a quorum.
    pub(crate) fn leader(&self) -> Option<u64> {
        let leader = self.consensus.leader()?;
        // A node whose state differs hears of no election.
        self.consensus.divergence().is_none().then_some(())?;
        let is_there = match leader == self.consensus.local.id {
            true => self.consensus.sees_quorum(),
            false => self.peers.connected(leader),
        };
        (is_there || self.streams.contact.is_open()).then_some(leader)
    }

    /// The role of this node, and the leader.
    fn role_and_leader(&self) -> RoleAndLeader {
        let leader = self.leader();
        let role = match self.consensus.leadership().borrow().role {
            _ if self.consensus.members().is_empty() => NodeRole::Uninitialized,
            // A leader without a quorum waits for one, or for another leader.
            NodeRole::Leader if leader != Some(self.consensus.local.id) => NodeRole::Follower,
            role => role,
        };
        (role, leader)
    }

    /// The status.
    pub fn status(&self) -> NodeStatus {
        self.status_with(Router::digest)
    }

    /// The status. In a large cluster, another thread computes the digest from a clone of the
    /// state, so that stanzas do not wait.
    pub(crate) async fn status_in_background(&self) -> NodeStatus {
        /// Up to this number of users and sessions, a digest costs less than a clone and a thread.
        const SMALL_STATE_ENTRIES: usize = 500;
        self.check_issuers().await;
        let mut large = None;
        let mut status = self.status_with(|router| {
            if router.user_count() + router.sessions().len() <= SMALL_STATE_ENTRIES {
                return router.digest();
            }
            large = Some(router.clone());
            String::new()
        });
        let Some(router) = large else { return status };
        let Ok(digest) = system::spawn_blocking(move || router.digest()).await else {
            return self.status();
        };
        status.digest = digest;
        status
    }

    /// The status with an empty digest, for callers that do not show it. A digest reads all
    /// sessions and rooms.
    pub fn status_without_digest(&self) -> NodeStatus {
        self.status_with(|_| String::new())
    }

    fn status_with(&self, digest: impl FnOnce(&Router) -> String) -> NodeStatus {
        let members = self.consensus.members();
        let voters = self.consensus.voters();
        let role_and_leader = self.role_and_leader();
        let (role, leader) = role_and_leader;
        let local = &self.consensus.local;
        let health = self.own_health();
        let promoted = self.consensus.promoted_voters();
        let mut peers: Vec<PeerStatus> = members
            .iter()
            .filter(|(id, _)| *id != local.id)
            .map(|(id, member)| self.peer(*id, member, leader, promoted.contains(id)))
            .collect();
        peers.sort_by(|a, b| a.name.cmp(&b.name));
        // A second look at the links could contradict `peers`.
        let reachable = peers.iter().filter(|it| it.reachable).map(|it| it.id.0);
        let seen = reachable.chain([local.id]).filter(|id| voters.contains(id));
        let seen = seen.count();
        let web_client = web_client::status(&self.streams);
        let (digest, configuration_digest, bridges, strangers, ledger, cluster, web_apps) = {
            let router = self.streams.applied.router();
            let name = |id: u64| {
                members
                    .iter()
                    .find_map(|(member, known)| (*member == id).then(|| known.name.clone()))
            };
            let bridges = router.bridges().map(|(domain, bridge)| {
                let sessions = || bridge.sessions().filter_map(|id| router.session(id));
                let telling = sessions()
                    .find(|session| session.attached.is_some())
                    .or_else(|| sessions().next());
                let since = telling.map(|session| Timestamp::from_unix_ms(session.since));
                let mut room = QueueStatus::default();
                for (stanzas, bytes) in
                    sessions().map(|session| session.queue_limits(&router.limits()))
                {
                    room.stanzas += stanzas;
                    room.bytes = room.bytes.saturating_add(bytes);
                }
                let connections: Vec<ConnectionStatus> = sessions()
                    .map(|session| ConnectionStatus {
                        attached: session.attached.map(|at| Attachment {
                            node: name(at.node).unwrap_or_else(|| NodeId(at.node).to_string()),
                            since: Timestamp::from_unix_ms(session.since),
                        }),
                        queue: QueueStatus {
                            stanzas: session.queue.len() as u64,
                            bytes: session.queue.cost(),
                        },
                        unconfirmed: session.unconfirmed,
                    })
                    .collect();
                let attached = connections
                    .iter()
                    .find_map(|connection| connection.attached.clone());
                let queues = || connections.iter().map(|connection| connection.queue);
                BridgeStatus {
                    name: bridge_name(&self.settings.domain, domain),
                    jid: domain.to_owned(),
                    state: match (&attached, connections.is_empty()) {
                        (Some(_), _) => BridgeState::Attached,
                        (None, false) => BridgeState::Detached,
                        (None, true) => BridgeState::Absent,
                    },
                    queue: QueueStatus {
                        stanzas: queues().map(|queue| queue.stanzas).sum(),
                        bytes: queues().map(|queue| queue.bytes).sum(),
                    },
                    since,
                    room: (!connections.is_empty()).then_some(room),
                    secret_generations: bridge
                        .secrets
                        .iter()
                        .map(|secret| secret.generation.into())
                        .collect(),
                    unconfirmed: connections.iter().any(|connection| connection.unconfirmed),
                    refusal: self
                        .streams
                        .refusals
                        .of(domain)
                        .map(|refusal| self.named(refusal)),
                    attached,
                    shared: bridge.is_shared(),
                    connections: match bridge.is_shared() {
                        true => connections,
                        false => Vec::new(),
                    },
                }
            });
            let strangers = self.streams.refusals.strangers().into_iter();
            // A name that has become a bridge since then is no longer a stranger.
            let strangers = strangers.filter(|(domain, _)| router.bridge(domain).is_none());
            let known = router.ledger();
            let queued = router.queued();
            let ledger = Ledger {
                accepted: known.accepted,
                delivered: known.delivered,
                bounced: known.bounced,
                expired: known.expired,
                discarded: known.discarded,
                queued,
                unaccounted: known.unaccounted(queued),
            };
            let cluster = (!router.cluster().is_empty()).then(|| router.cluster().to_owned());
            (
                digest(&router),
                router.configuration_digest(),
                bridges.collect(),
                strangers
                    .map(|(domain, refusal)| self.stranger(&domain, refusal))
                    .collect(),
                ledger,
                cluster,
                self.web_apps(&router, web_client),
            )
        };
        let budgets = budgets(&self.streams.applied.router());
        let removed_users_listed = self.streams.applied.router().removed_users_listed(20);
        let full_groups = groups::full_groups(&self.streams.applied.router())
            .map(|(domain, name)| (domain.to_owned(), name.to_owned()))
            .collect();
        let full_rooms = groups::full_rooms(&self.streams.applied.router());
        let cut_rooms = groups::cut_rooms(&self.streams.applied.router())
            .into_iter()
            .map(str::to_owned)
            .collect();
        let webhooks = super::webhooks::statuses(&self.streams.applied.router());
        let approvals = self.approvals.statuses(&self.streams.applied.router());
        let hook_refusals = super::hooks::last_refusals(&self.streams.applied.router());
        let hooks_without_room = super::hooks::without_room(&self.streams.applied.router());
        let open_rooms = names::open_rooms(&self.streams.applied.router());
        let key = self.streams.sealing.load_full();
        let awaits_takeover = takeover::held_back(&self.streams.applied.router(), key.as_deref());
        let requests_under_way =
            takeover::requests_under_way(&self.streams.applied.router(), key.as_deref());
        let unusable_names = names::unusable(&self.streams.applied.router());
        NodeStatus {
            name: local.name.clone(),
            id: NodeId(local.id),
            address: self.settings.advertise.clone(),
            cluster_id: cluster.or_else(|| self.peers.local().cluster_id.clone()),
            role,
            term: self.consensus.term(),
            leader: leader.map(|id| leader_status(&self.consensus, id)),
            applied: *self.streams.applied.index().borrow(),
            committed: self.consensus.committed(),
            digest,
            configuration_digest,
            votes_needed: u32::try_from(voters.len() / 2 + 1).unwrap_or(u32::MAX),
            votes_seen: u32::try_from(seen).unwrap_or(u32::MAX),
            last_state_change: self.since.state(role_and_leader),
            ready: health.ready,
            draining: health.draining,
            holds_logins: self.hold_status(),
            divergence: self.consensus.divergence(),
            peers,
            bridges,
            strangers,
            client_refusals: self.streams.refusals.of_clients(),
            ledger,
            certificate: self.settings.tls.component_status(),
            peer_certificate: self.settings.tls.peer_status(),
            version: VERSION.to_owned(),
            uptime_seconds: self.started.elapsed().as_secs(),
            now: Some(system::now()),
            clocks: Some(self.consensus.clock_status()),
            latencies: self.consensus.latency_status(),
            serves: Some(self.serves()),
            disk: Some(DiskStatus {
                free_bytes: self.consensus.free_bytes(),
                pending: health.pending,
                ..self.metrics.syncs().status(self.settings.timing.heartbeat)
            }),
            timing: Some(self.timing()),
            level: Some(self.consensus.level_status()),
            web_apps: Some(web_apps),
            budgets,
            domains: self
                .list_domains()
                .into_iter()
                .filter(|it| it.replicated || it.keys_fault.is_some())
                .collect(),
            jitsi: self.jitsi_status(),
            backups: health.backups,
            floating: health.floating,
            has_proxies: self.settings.has_proxies(),
            capacities: self.capacities(health.store.as_ref()),
            store: health.store,
            erasures: self.erasure_status(),
            unusable_names,
            removed_users_listed,
            full_groups,
            full_rooms: full_rooms.iter().map(ToString::to_string).collect(),
            cut_rooms,
            open_rooms,
            hooks_without_room,
            refuses_connections: self.refuses_connections(),
            kept_stores: self.kept_stores(),
            awaits_takeover,
            requests_under_way,
            webhooks,
            approvals,
            hook_refusals,
            overridden: self.overridden_keys(),
            size: self.size_status(),
            incoming_snapshot: self.consensus.incoming_snapshot(),
            private_certificates: self.private_certificates(),
            push: self.push_status(),
            acme: self.acme_status(),
            federation: self.federation_status().map(Box::new),
        }
    }

    /// What this node offers to web apps, and who is there.
    fn web_apps(&self, router: &Router, client: WebClientStatus) -> WebAppStatus {
        let clients = &self.settings.clients;
        let temporary_users = router.temporary_users() as u64;
        let mut limits = router.room_usage();
        if clients.anonymous || !router.domains().is_empty() {
            limits.push((
                "anonymous_users",
                temporary_users,
                clients.anonymous_users.into(),
            ));
        }
        let limits = limits.into_iter().map(|(name, used, most)| LimitUsage {
            name: name.to_owned(),
            used,
            most,
        });
        WebAppStatus {
            limits: limits.collect(),
            client: Some(client),
            websocket: clients.websocket_listen,
            anonymous: clients.anonymous,
            tokens: clients.token.is_some(),
            relays: self.settings.relays.status(),
            temporary_users,
            rooms: router.room_count() as u64,
            occupants: router.occupant_count() as u64,
        }
    }

    fn serves(&self) -> ServiceStatus {
        let listen = &self.settings.listen;
        ServiceStatus {
            domain: self.settings.domain.clone(),
            component: listen.component,
            client: self.settings.clients.listen,
            client_direct: self.settings.clients.direct_listen,
            peer: listen.peer,
            admin: listen.admin,
            http: self.settings.clients.http_listen,
            metrics: listen.metrics,
        }
    }

    /// The refusal with the name of the secret's owner in place of its domain.
    fn named(&self, refusal: RefusalStatus) -> RefusalStatus {
        let secret_of = refusal
            .secret_of
            .map(|domain| bridge_name(&self.settings.domain, &domain));
        RefusalStatus {
            secret_of,
            ..refusal
        }
    }

    fn stranger(&self, domain: &str, refusal: RefusalStatus) -> StrangerStatus {
        StrangerStatus {
            name: bridge_name(&self.settings.domain, domain),
            refusal: self.named(refusal),
        }
    }

    fn peer(&self, id: u64, member: &Member, leader: Option<u64>, votes: bool) -> PeerStatus {
        let reachable = self.is_reachable(id);
        let differs = self.consensus.differs(id);
        PeerStatus {
            name: member.name.clone(),
            id: NodeId(id),
            address: address(member).unwrap_or_else(|| self.settings.advertise.clone()),
            role: if votes {
                MemberRole::Voter
            } else {
                MemberRole::Learner
            },
            leader: leader == Some(id),
            reachable,
            since: self.since.reachable(id, reachable),
            caught_up: differs
                .then_some(false)
                .or_else(|| self.consensus.caught_up(id)),
            differs,
            failure: match reachable {
                true => None,
                false => self.peers.status(id).and_then(|peer| peer.failure),
            },
            build: self.consensus.build_status(id),
            served_port: self.consensus.served_port(id),
            round_trip_us: self.round_trip_us(id),
            health: self.consensus.health(id),
        }
    }
}

/// `cb1` for `cb1.example.test`.
pub(crate) fn bridge_name(first_domain: &str, domain: &str) -> String {
    let front = domain.strip_suffix(first_domain);
    front.unwrap_or(domain).trim_end_matches('.').to_owned()
}

/// The leader's name and address, for the status and for errors.
pub(crate) fn leader_status(consensus: &Consensus, id: u64) -> Leader {
    let mut members = consensus.members().into_iter();
    let member = members.find_map(|(member, known)| (member == id).then_some(known));
    Leader {
        id: NodeId(id),
        name: member
            .as_ref()
            .map_or_else(|| NodeId(id).to_string(), |member| member.name.clone()),
        address: member.as_ref().and_then(address),
    }
}

fn address(member: &Member) -> Option<HostPort> {
    member.peer.parse().ok()
}

/// Below level 5 all modules share one budget, which no command can raise.
fn budgets(router: &Router) -> Vec<LimitUsage> {
    let all = router
        .budgets()
        .into_iter()
        .filter(|_| router.level() >= Level::BUDGETS);
    all.map(|(name, it)| LimitUsage {
        name: name.to_owned(),
        used: it.used,
        most: it.limit,
    })
    .collect()
}
