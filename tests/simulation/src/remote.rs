//! Another server, which stalls, restarts and disappears while the cluster has its own faults. It
//! is a cluster of one node, and both sides run the real code of links, with TLS and XEP-0198.
//!
//! One user on each side writes to the other. Both stay offline until the end, so that no duplicate
//! comes from the session of a client. What must hold in both directions: each message that its
//! sender's cluster has acknowledged arrives, the first copies are in order, and none is bounced.
//! Without faults, none arrives twice.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Weak};
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};
use xmpp_core::modules::federation::{self, Change, Mode};
use xmpp_core::ns;
use xmpp_core::srv::Target;
use xmpp_node::admin::Control as _;
use xmpp_node::connection::StreamGate;
use xmpp_node::federation::incoming;
use xmpp_node::federation::outgoing::{Links, Network, Socket};
use xmpp_node::node::Node;
use xmpp_node_api::admin::Request;
use xmpp_replication::simulation::Port as _;

use super::client::{add_user, put_user};
use super::host::{DOMAIN, Host, Setup};
use super::network::{TcpListener, TcpStream};
use super::seeds;
use super::visitor::Visitor;
use super::world::World;

const REMOTE: &str = "remote.test";
const PORT: u16 = 5269;
/// The user on both sides.
const USER: &str = "ann";
/// Milliseconds in which the links must recover after the last fault. They may first time out, and
/// then wait for the longest back-off.
const RECOVERY: u64 = 120_000;

/// See the module documentation.
pub(super) struct Remote {
    host: Host,
    random: fastrand::Rng,
    internet: Arc<Internet>,
    /// The user of the cluster, and that of the remote server.
    users: [Correspondent; 2],
    /// The nodes whose links and ports were started.
    started: Vec<Weak<Node>>,
    /// The end of the current fault.
    fault_until: Option<u64>,
    /// The remote server's machine and its DNS answer nothing.
    has_disappeared: bool,
    /// The machines that are cut off from the remote server.
    cut: Vec<IpAddr>,
    faults: BTreeMap<&'static str, u32>,
    /// Whether the users write although there are no faults.
    is_warming_up: bool,
}

/// DNS and TCP. The names have no SRV records, and one without an entry makes DNS fail.
#[derive(Debug, Default)]
struct Internet {
    records: Mutex<BTreeMap<&'static str, Vec<IpAddr>>>,
}

#[derive(Default)]
struct Correspondent {
    /// The correspondent's stream, and the numbers of the messages that were sent on it.
    stream: Option<(Visitor, Vec<u64>)>,
    sent: u64,
    acknowledged: BTreeSet<u64>,
    /// Whether it has come online to read.
    reads: bool,
    received: Vec<u64>,
}

#[test]
fn no_message_between_servers_is_lost_or_reordered() {
    seeds(1, |seed| {
        let mut world = World::of(seed, Some(3), Setup::default());
        add_user(&mut world, 0, USER);
        Remote::begin(&mut world, seed);
        world.run()
    });
}

impl Remote {
    /// Starts the remote server, lets both sides federate, and exchanges the first messages.
    fn begin(world: &mut World, seed: u64) {
        let mut host = world.new_host("remote", REMOTE);
        host.start(&Setup::default(), &[]);
        world.remote = Some(Self {
            host,
            random: fastrand::Rng::with_seed(seed),
            internet: Arc::default(),
            users: Default::default(),
            started: Vec::new(),
            fault_until: None,
            has_disappeared: false,
            cut: Vec::new(),
            faults: BTreeMap::new(),
            is_warming_up: false,
        });
        world.until("the remote server starts", 10_000, |it| {
            of(it).host.node().is_some()
        });
        for (host, domain) in [(&of(world).host, REMOTE), (&world.hosts[0], DOMAIN)] {
            let node = Arc::clone(host.node().expect("it runs"));
            let changes = federation::Command(vec![
                Change::Mode(domain.to_owned(), Mode::Open),
                Change::Authorities(world.authority()),
                Change::Network("10.0.0.0/8".to_owned(), true),
            ]);
            host.run(async move {
                if domain == REMOTE {
                    let cluster_id = "c2".to_owned();
                    let founded = node.call(Request::Initialize { cluster_id }).await;
                    founded.expect("a cluster");
                    node.call(put_user(USER)).await.expect("a new user");
                }
                let enabled = node.consensus.configure(&changes.into()).await;
                enabled.expect("the level has federation");
            });
        }
        world.until("all nodes federate", 30_000, |world| {
            all_nodes(world, |it| {
                federation::is_enabled(&it.streams.applied.router())
            })
        });

        // A server that was never reached would not be waited for.
        of_mut(world).is_warming_up = true;
        world.until("both users have written", 30_000, |world| {
            of(world).users.iter().all(|it| it.acknowledged.len() >= 10)
        });
        of_mut(world).is_warming_up = false;
        world.until("the first messages are confirmed", 30_000, |world| {
            let sent = of(world).users.iter().map(|it| it.sent).sum::<u64>();
            let nodes = [world.hosts[0].node(), of(world).host.node()];
            let totals =
                nodes.map(|it| federation::totals(&it.expect("it runs").streams.applied.router()));
            let received = totals.iter().map(|it| it.received).sum::<u64>();
            assert!(received <= sent, "duplicates without a fault");
            totals.iter().map(|it| it.sent).sum::<u64>() == sent
        });
    }

    /// Does what happens in the next millisecond. Messages and faults come only while the cluster
    /// `talks`.
    pub(super) fn step(&mut self, world: &World, talks: bool) {
        let now = world.now;
        if self.fault_until.is_some_and(|it| it <= now || !talks) {
            self.end_fault(world);
        } else if talks && self.fault_until.is_none() && self.random.u64(..600) == 0 {
            self.begin_fault(world);
        }
        if let Some(ended) = self.host.step(now, 1) {
            panic!("the remote server ended at {now}: {ended:?}");
        }
        self.start_links(world);
        if !now.is_multiple_of(4) {
            return;
        }
        let sides = [
            (&world.hosts[..], REMOTE),
            (std::slice::from_ref(&self.host), DOMAIN),
        ];
        for (user, (hosts, other)) in self.users.iter_mut().zip(sides) {
            let writes = (talks || self.is_warming_up) && self.random.u8(..10) == 0;
            user.step(
                hosts,
                self.random.usize(..hosts.len()),
                writes.then_some(other),
            );
        }
    }

    fn begin_fault(&mut self, world: &World) {
        let time = self.random.u64(20..3000);
        self.fault_until = Some(world.now + time);
        // In turn, so that a short run has each kind.
        let what = match self.faults.values().sum::<u32>() % 4 {
            0 => {
                self.host.kill();
                "restarts"
            }
            1 => {
                self.host.frozen = Some((world.now, time));
                "stalls"
            }
            2 => {
                self.host.lose_power();
                self.has_disappeared = true;
                "disappearances"
            }
            _ => {
                self.cut = world.hosts.iter().map(|it| it.address).collect();
                self.set_ways(world, true);
                "cuts"
            }
        };
        *self.faults.entry(what).or_default() += 1;
    }

    fn end_fault(&mut self, world: &World) {
        self.fault_until = None;
        self.has_disappeared = false;
        self.set_ways(world, false);
        self.cut.clear();
        if !self.host.is_up() {
            self.host.start(&Setup::default(), &[]);
        }
    }

    fn set_ways(&self, world: &World, blocked: bool) {
        let own = self.host.address;
        for (from, to) in self.cut.iter().flat_map(|it| [(own, *it), (*it, own)]) {
            world.network.way(from, to, |way| way.blocked = blocked);
        }
    }

    /// Gives new nodes what a real one starts with its ports, and keeps DNS current.
    fn start_links(&mut self, world: &World) {
        let mut records = self.internet.records.lock();
        records.insert(DOMAIN, world.hosts.iter().map(|it| it.address).collect());
        if self.has_disappeared {
            records.remove(REMOTE)
        } else {
            records.insert(REMOTE, vec![self.host.address])
        };
        drop(records);
        self.started.retain(|it| it.strong_count() > 0);
        for host in world.hosts.iter().chain([&self.host]) {
            let Some(node) = host.node() else { continue };
            if self
                .started
                .iter()
                .any(|it| it.as_ptr() == Arc::as_ptr(node))
            {
                continue;
            }
            self.started.push(Arc::downgrade(node));
            let node = Arc::clone(node);
            let address = SocketAddr::new(host.address, PORT);
            let internet = Arc::clone(&self.internet);
            host.run(async move {
                let links = Links::new(Arc::clone(&node.federation), internet);
                let both = futures::future::join(links.run(), listen(&node, address));
                node.stop.run_until_cancelled(both).await;
            });
        }
    }

    /// Waits until the routes are empty, lets the users read, and checks what they have got.
    /// Returns a summary.
    pub(super) fn end(world: &mut World) -> String {
        let is_drained = |node: &Node| {
            let router = node.streams.applied.router();
            let totals = federation::totals(&router);
            assert_eq!((totals.returned, totals.refused), (0, 0), "{totals:?}");
            node.streams.proposals.waiting().0 == 0 && router.route_budget().used == 0
        };
        world.until("the routes are empty", RECOVERY, |it| {
            all_nodes(it, is_drained)
        });
        for user in &mut of_mut(world).users {
            user.stream = None;
            user.reads = true;
        }
        world.until("the users have read their messages", 30_000, |world| {
            all_nodes(world, |node| {
                let router = node.streams.applied.router();
                let user = router.user(USER).expect("it exists");
                let mut sessions = user.sessions.values().filter_map(|it| router.session(*it));
                user.offline.is_empty() && sessions.all(|it| it.queue.is_empty())
            })
        });
        let Self { users, faults, .. } = of(world);
        let mut delivered = 0;
        let mut duplicates = 0;
        for (sender, recipient) in users.iter().zip(users.iter().rev()) {
            let mut seen = BTreeSet::new();
            let first: Vec<_> = recipient
                .received
                .iter()
                .filter(|it| seen.insert(**it))
                .collect();
            assert!(first.is_sorted(), "out of order: {:?}", recipient.received);
            let lost: Vec<_> = sender.acknowledged.difference(&seen).collect();
            assert!(lost.is_empty(), "acknowledged and lost: {lost:?}");
            delivered += first.len();
            duplicates += recipient.received.len() - first.len();
        }
        format!(
            "{delivered} messages between servers, {duplicates} duplicates, remote faults {faults:?}"
        )
    }
}

impl Correspondent {
    /// Connects to the machine `any` if need be, and writes a message to a domain.
    fn step(&mut self, hosts: &[Host], any: usize, writes_to: Option<&str>) {
        let Some((mut visitor, mut numbers)) = self.stream.take() else {
            let connect = || (Visitor::new(hosts, any, USER, u16::MAX), Vec::new());
            let has_user = |it: &Arc<Node>| it.streams.applied.router().user(USER).is_some();
            let serves = hosts[any].is_ready() && hosts[any].node().is_some_and(has_user);
            self.stream = serves.then(connect);
            return;
        };
        if visitor.is_in() {
            let client = &mut visitor.client;
            client.read();
            for element in std::mem::take(&mut client.came) {
                let kind = element.attribute("type");
                assert_ne!(kind.as_deref(), Some("error"), "{element:?}");
                if let Some(handled) = element.attribute("h").filter(|_| element.name() == "a") {
                    let handled: usize = handled.parse().expect("a count");
                    self.acknowledged
                        .extend(numbers[..handled].iter().filter(|it| **it > 0));
                }
            }
            let bodies = client.bodies.drain(..);
            self.received
                .extend(bodies.map(|it| it.parse::<u64>().expect("a number")));
            if self.reads && numbers.is_empty() {
                numbers.push(0);
                client.send("<presence/>");
            } else if let Some(domain) = writes_to {
                self.sent += 1;
                numbers.push(self.sent);
                client.send(&format!(
                    "<message type='chat' to='{USER}@{domain}'><body>{}</body></message><r xmlns='{}'/>",
                    self.sent,
                    ns::SM
                ));
            }
        }
        let stays = visitor.goes_on() && hosts[visitor.host].is_up();
        self.stream = stays.then_some((visitor, numbers));
    }
}

#[async_trait]
impl Network for Internet {
    async fn services(&self, _: &str) -> io::Result<Vec<Target>> {
        Ok(Vec::new())
    }

    async fn addresses(&self, name: &str) -> io::Result<Vec<IpAddr>> {
        let found = self.records.lock().get(name.trim_end_matches('.')).cloned();
        found.ok_or_else(|| io::Error::other("SERVFAIL"))
    }

    async fn connect(&self, address: SocketAddr) -> io::Result<Box<dyn Socket>> {
        Ok(Box::new(TcpStream::connect(address).await?))
    }
}

/// Serves the port for servers, for ever.
async fn listen(node: &Node, address: SocketAddr) {
    let listener = TcpListener::bind(address);
    while let Ok((socket, from)) = listener.accept().await {
        let is_open = *node.streams.stream_gate.borrow() == StreamGate::Open;
        let admitted = node.admission.admit_client(from.ip().into()).ok();
        let Some((permit, unauthenticated)) = admitted.filter(|_| is_open) else {
            continue;
        };
        let federation = Arc::clone(&node.federation);
        let stop = node.stop.clone();
        tokio::spawn(stop.run_until_cancelled_owned(async move {
            let _permit = permit;
            let deadline = Instant::now() + Duration::from_secs(10);
            let securing = incoming::secure(socket, false, &federation, &unauthenticated);
            if let Ok(Ok(Some(socket))) = timeout_at(deadline, securing).await {
                let chain = socket.get_ref().1.peer_certificates().unwrap_or_default();
                let chain = chain.to_vec();
                incoming::serve(socket, chain, federation, unauthenticated, deadline).await;
            }
        }));
    }
}

fn of(world: &World) -> &Remote {
    world.remote.as_ref().expect("it has begun")
}

fn of_mut(world: &mut World) -> &mut Remote {
    world.remote.as_mut().expect("it has begun")
}

/// Whether the nodes of both sides run, and this holds for each.
fn all_nodes(world: &World, holds: impl Fn(&Node) -> bool) -> bool {
    let mut hosts = world.hosts.iter().chain([&of(world).host]);
    hosts.all(|host| host.node().is_some_and(|node| holds(node)))
}
