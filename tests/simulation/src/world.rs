//! The cluster: its machines, its bridges, and how everything comes to rest at the end.

use std::collections::BTreeSet;
use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;

use tempfile::TempDir;
use tokio::runtime::Handle;
use xmpp_base::security::tls::Tls;
use xmpp_base::security::tls::test_pki::TestPki;
use xmpp_core::router::{Command, Level};
use xmpp_node::admin::Control as _;
use xmpp_node::node::Node;
use xmpp_node_api::admin::Request;
use xmpp_replication::consensus::is_damage;

use super::NOW;
use super::bridge::{Bridge, Surroundings, domain};
use super::chat::Chat;
use super::client::add_user;
use super::faults::Faults;
use super::hooks::Hooks;
use super::host::{DOMAIN, Host, Setup};
use super::liveness::Liveness;
use super::network::Network;
use super::oracle::Oracle;
use super::remote::Remote;
use super::ways::REGIONS;

/// Milliseconds with faults.
const ROUGH: u64 = 10_000;
/// Milliseconds in which everything must come to rest after the last fault.
const REST: u64 = 40_000;
/// Milliseconds for which the members must then stay the same.
const STEADY: u64 = 1000;
/// A file system in memory, where syncs take no time.
const MEMORY: &str = "/dev/shm";
/// Bytes that must be free there: in containers it is often small.
const ROOM: u64 = 1 << 30;
const BRIDGES: [&str; 4] = ["a", "b", "c", "d"];

/// See the module documentation.
pub(super) struct World {
    pub(super) now: u64,
    random: fastrand::Rng,
    faults: Option<Faults>,
    pub(super) dir: TempDir,
    pki: TestPki,
    pub(super) network: Arc<Network>,
    pub(super) hosts: Vec<Host>,
    /// A machine with a copy of another one's directory.
    twin: Option<Host>,
    pub(super) bridges: Vec<Bridge>,
    /// Whether they stay connected, but send nothing.
    pub(super) has_quiet_bridges: bool,
    pub(super) chat: Option<Chat>,
    pub(super) remote: Option<Remote>,
    oracle: Oracle,
    /// Whether members have forgotten what they had confirmed, so that Raft promises nothing.
    pub(super) has_forgotten: bool,
    /// Liveness is checked from [`Self::watch`] on.
    pub(super) liveness: Option<Liveness>,
    setup: Setup,
    addresses: u8,
}

impl World {
    /// A cluster at rest, of any size and with builds of any age.
    pub(super) fn new(seed: u64) -> Self {
        Self::of(seed, None, Setup::default())
    }

    /// A cluster at rest, of so many new nodes.
    pub(super) fn of(seed: u64, nodes: Option<usize>, setup: Setup) -> Self {
        let mut random = fastrand::Rng::with_seed(seed);
        let dir = if has_free_space(MEMORY) {
            tempfile::tempdir_in(MEMORY)
        } else {
            tempfile::tempdir()
        };
        let mut world = Self {
            now: 0,
            faults: Some(Faults::new(random.fork())),
            network: Network::new(random.fork()),
            dir: dir.expect("a directory"),
            pki: TestPki::with_fixed_lengths(),
            hosts: Vec::new(),
            twin: None,
            bridges: BRIDGES.map(Bridge::new).into(),
            has_quiet_bridges: false,
            chat: None,
            remote: None,
            oracle: Oracle::default(),
            has_forgotten: false,
            liveness: None,
            setup,
            addresses: 0,
            random,
        };

        xmpp_node::simulation::install(&Hooks);
        fastrand::seed(!seed);
        NOW.set(0);

        world.network.spread(world.setup.distances);
        let old = world.random.u8(..) < 80 && nodes.is_none();
        let any = world.random.usize(3..=5);
        for _ in 0..nodes.unwrap_or(any) {
            let host = world.add_host();
            world.hosts[host].newest = world.setup.newest;
            if old && (host == 0 || world.random.bool()) {
                world.hosts[host].newest = Level(0);
            }
        }
        world.found();
        for host in 1..world.hosts.len() {
            world.start(host);
        }
        world.until("all are members", REST, Self::is_complete);
        world
    }

    /// The first node becomes a cluster, which gets its bridges.
    fn found(&mut self) {
        self.hosts[0].start(&self.setup, &[]);
        self.until("the first node starts", REST, |world| {
            world.hosts[0].node().is_some()
        });
        let founder = Arc::clone(self.hosts[0].node().expect("it has just started"));
        self.hosts[0].run(async move {
            let cluster_id = "c1".to_owned();
            let founded = founder.call(Request::Initialize { cluster_id }).await;
            founded.expect("a cluster");
            for name in BRIDGES {
                let domain = domain(name);
                let put = Command::PutBridge {
                    domain: &domain,
                    sealed: b"s",
                };
                founder.consensus.configure(&put).await.expect("a bridge");
            }
        });
        self.until("the cluster has its bridges", REST, |world| {
            let bridges = |node: &Arc<Node>| node.streams.applied.router().bridges().count();
            world.hosts[0].node().map(bridges) == Some(BRIDGES.len())
        });
    }

    /// Adds a machine with an empty directory.
    pub(super) fn add_host(&mut self) -> usize {
        let name = format!("xmpp{}", self.hosts.len() + 1);
        let mut host = self.new_host(&name, DOMAIN);
        host.region = self.hosts.len() % REGIONS;
        self.hosts.push(host);
        self.hosts.len() - 1
    }

    /// A machine in this network, with a certificate for its domain.
    pub(super) fn new_host(&mut self, name: &str, domain: &'static str) -> Host {
        let files = self.pki.node(name, domain);
        let tls = Arc::new(Tls::load(files).expect("certificates"));
        let dir = self.dir.path().join(name);
        let address = self.new_address();
        let random = self.random.fork();
        let mut host = Host::new(name, address, dir, tls, &self.network, random);
        host.domain = domain;
        host
    }

    /// The CA of all certificates, in PEM.
    pub(super) fn authority(&self) -> String {
        fs::read_to_string(self.pki.path("ca.crt")).expect("the directory is ours")
    }

    /// An address that no machine has had.
    pub(super) fn new_address(&mut self) -> IpAddr {
        self.addresses += 1;
        Ipv4Addr::new(10, 0, 0, self.addresses).into()
    }

    /// Starts a node that knows where all others are now.
    pub(super) fn start(&mut self, host: usize) {
        let seeds: Vec<SocketAddr> = self.hosts.iter().map(Host::peer).collect();
        self.hosts[host].start(&self.setup, &seeds);
    }

    /// Starts a node with a copy of another one's directory, at another address.
    pub(super) fn start_twin(&mut self, host: usize, dir: PathBuf) {
        let address = self.new_address();
        let random = self.random.fork();
        let original = &self.hosts[host];
        let tls = Arc::clone(&original.tls);
        let mut twin = Host::new(&original.name, address, dir, tls, &self.network, random);
        twin.newest = original.newest;
        twin.region = original.region;
        let seeds: Vec<SocketAddr> = self.hosts.iter().map(Host::peer).collect();
        twin.start(&self.setup, &seeds);
        self.twin = Some(twin);
    }

    /// Ends that node, and deletes its directory.
    pub(super) fn end_twin(&mut self) {
        if let Some(mut twin) = self.twin.take() {
            twin.kill();
            fs::remove_dir_all(&twin.dir).expect("the directory is ours");
        }
    }

    /// The machine of the leader, as most nodes see it.
    pub(super) fn leader(&self) -> Option<usize> {
        self.hosts.iter().position(Host::leads)
    }

    /// Waits until each node serves a client, and checks liveness from then on.
    pub(super) fn watch(&mut self) {
        add_user(self, 0, Liveness::USER);
        self.liveness = Some(Liveness::new(self.setup.distances.round_trips));
        self.until("each node serves a client", REST, Self::serves);
    }

    /// Whether each node is ready and serves a client.
    pub(super) fn serves(&self) -> bool {
        let serves = |liveness: &Liveness| liveness.clients() >= self.hosts.len();
        self.liveness.as_ref().is_some_and(serves) && self.hosts.iter().all(Host::is_ready)
    }

    /// An administrator restarts nodes that were removed and wait, and lets those vote that were
    /// left behind.
    fn administer(&mut self) {
        let idle = |host: &Host| {
            let members = host.node().map(|node| node.consensus.members());
            members.is_none_or(|members| members.is_empty())
        };
        for host in 0..self.hosts.len() {
            if idle(&self.hosts[host]) {
                self.hosts[host].kill();
                self.start(host);
            }
        }
        let Some(leader) = self.leader() else { return };
        let Some(node) = self.hosts[leader].node().cloned() else {
            return;
        };
        let present: BTreeSet<u64> = self
            .hosts
            .iter()
            .filter_map(|host| Some(host.node()?.consensus.local.id))
            .collect();
        let members = node.consensus.members().into_iter().map(|(id, _)| id);
        let ids: BTreeSet<u64> = members.filter(|id| present.contains(id)).collect();
        if node.consensus.voters() != ids {
            self.hosts[leader].run(async move {
                // Asked again until all vote.
                let _ = node.consensus.change_voters(ids).await;
            });
        }
    }

    /// Causes faults for a while, and then waits until everything is in order. Returns a summary.
    pub(super) fn run(mut self) -> String {
        let mut faults = self.faults.take().expect("it runs once");
        self.watch();
        let end = self.now + ROUGH;
        while self.now < end {
            faults.step(&mut self);
            self.step(true);
        }
        faults.end(&mut self);
        format!("{}; {faults}", self.settle())
    }

    /// Waits until all machines are members, and stay so. Returns how long that took.
    pub(super) fn await_members(&mut self) -> u64 {
        // A removal that was asked for just before may still be under way.
        let began = self.now;
        let mut complete_since = self.now;
        while self.now < (complete_since + STEADY).min(began + REST / 2) {
            self.step(false);
            if !self.is_complete() {
                complete_since = self.now;
            }
            if (self.now - began).is_multiple_of(5000) {
                self.administer();
            }
        }
        self.until("all are members again", REST / 2, Self::is_complete);
        self.now - began - STEADY
    }

    /// Waits until everything is in order after the last fault. Returns a summary.
    pub(super) fn settle(&mut self) -> String {
        let settled = self.await_members();
        let chat = if self.chat.is_some() {
            Chat::end(self) + ", "
        } else {
            String::new()
        };
        let remote = if self.remote.is_some() {
            Remote::end(self) + ", "
        } else {
            String::new()
        };
        format!("{chat}{remote}{}, in order after {settled} ms", self.end())
    }

    /// Waits until all nodes serve and nothing is under way, and checks that nothing is lost.
    /// Returns a summary.
    pub(super) fn end(&mut self) -> String {
        self.until("each node serves a client again", REST, Self::serves);
        if let Some(liveness) = &mut self.liveness {
            liveness.probes = false;
        }
        self.until("everything is at rest", REST, Self::rests);
        format!(
            "{} nodes, {}, trace {:016x}",
            self.hosts.len(),
            self.oracle.end(),
            self.network.trace()
        )
    }

    /// Stanzas that were read.
    pub(super) fn read(&self) -> usize {
        self.oracle.stanzas_read()
    }

    /// Lets a millisecond pass, or as long as the nodes run in turn.
    pub(super) fn step(&mut self, talks: bool) {
        self.now += self.setup.pace;
        NOW.set(self.now);
        self.network.step(self.setup.pace);
        for host in self.hosts.iter_mut().chain(&mut self.twin) {
            let ended = host.step(self.now, self.setup.pace);
            if self.has_forgotten {
                continue;
            }
            if let Some(Err(error)) = ended
                && !(host.has_bad_disk && is_damage(&error))
            {
                panic!("{} ended at {}: {error:#}", host.name, self.now);
            }
            if let (Some(node), Some(clock)) = (host.node(), host.handle()) {
                let _its_time = clock.enter();
                self.oracle.observe(host, node);
            }
        }
        if let Some(liveness) = &mut self.liveness
            && let Err(broken) = liveness.observe(self.now, &self.hosts, &self.network)
        {
            panic!("at {}: {broken}{}", self.now, self.shown());
        }
        if let Some(chat) = &mut self.chat {
            chat.step(self.now, &mut self.hosts, talks);
        }
        if let Some(mut remote) = self.remote.take() {
            remote.step(self, talks);
            self.remote = Some(remote);
        }
        if self.now.is_multiple_of(4) {
            for bridge in &mut self.bridges {
                bridge.step(&mut Surroundings {
                    now: self.now,
                    hosts: &mut self.hosts,
                    random: &mut self.random,
                    oracle: &mut self.oracle,
                    names: &BRIDGES,
                    talks: talks && !self.has_quiet_bridges,
                });
            }
        }
    }

    /// Lets time pass until this holds.
    pub(super) fn until(&mut self, what: &str, within: u64, holds: impl Fn(&Self) -> bool) {
        let end = self.now + within * self.setup.pace;
        while !holds(self) {
            assert!(
                self.now < end,
                "not within {within} ms: {what}{}",
                self.shown()
            );
            self.step(false);
        }
    }

    /// Whether all nodes vote, and follow one leader. In a joint configuration, the loss of one
    /// node could still cost the quorum.
    pub(super) fn is_complete(&self) -> bool {
        let nodes: Option<Vec<&Arc<Node>>> = self.hosts.iter().map(Host::node).collect();
        let Some(nodes) = nodes else { return false };
        let ids: BTreeSet<u64> = nodes.iter().map(|node| node.consensus.local.id).collect();
        let leader = nodes[0].consensus.leader();
        leader.is_some()
            && nodes.iter().all(|node| {
                let consensus = &node.consensus;
                consensus.promoted_voters() == ids
                    && !consensus.is_joint()
                    && consensus.members().len() == ids.len()
                    && consensus.leader() == leader
                    && consensus.is_confirmed_member()
            })
    }

    /// Whether nothing is under way, and all nodes have the same state.
    pub(super) fn rests(&self) -> bool {
        let states: BTreeSet<_> = self
            .hosts
            .iter()
            .filter_map(Host::node)
            .map(|node| {
                let (waiting, _) = node.streams.proposals.waiting();
                let router = node.streams.applied.router();
                (router.digest(), router.queued() + waiting as u64)
            })
            .collect();
        let settled = states.len() == 1 && states.iter().all(|(_, waiting)| *waiting == 0);
        settled && self.bridges.iter().all(Bridge::rests)
    }

    /// The nodes as they are, for failures.
    fn shown(&self) -> String {
        let shown = self.hosts.iter().map(|host| match host.node() {
            Some(node) => {
                let consensus = &node.consensus;
                let clock = host.handle();
                let _its_time = clock.as_ref().map(Handle::enter);
                format!(
                    "\n{} {:?} id {:x}, {:?}, votes {}, confirmed {}, {:?}, applied {}, members {:x?}, voters {:x?}, {:?}",
                    host.name,
                    host.address,
                    consensus.local.id,
                    node.readiness(),
                    consensus.votes(),
                    consensus.is_confirmed_member(),
                    *consensus.leadership().borrow(),
                    *node.streams.applied.index().borrow(),
                    consensus.members().iter().map(|(id, _)| id).collect::<Vec<_>>(),
                    consensus.voters(),
                    host.store_status(),
                )
            }
            None => format!("\n{} is down", host.name),
        });
        shown.collect()
    }
}

#[expect(clippy::disallowed_methods, reason = "no node sees the result")]
fn has_free_space(path: &str) -> bool {
    let found = rustix::fs::statvfs(path);
    found.is_ok_and(|found| found.f_bavail * found.f_frsize >= ROOM)
}
