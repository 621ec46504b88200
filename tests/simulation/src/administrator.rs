//! An impatient administrator joins, replaces, removes and disables members, and transfers
//! leadership: several at once, without waiting, and sometimes with an interrupted command. New
//! members may have narrow links and slow stores. No machine fails.
//!
//! | Rule | Checked |
//! |---|---|
//! | A majority of the voters runs. | all the time |
//! | A member gets its vote only when it has the log. | all the time |
//! | The cluster tolerates as many failures as a status says. | twice a second |
//! | A member that sends users away refuses connections. | all the time |
//! | Each archive is whole, although replaced disks are thrown away. | at the end, by `chat` |
//! | Each message arrives that a client without XEP-0198 has written to an open stream. | at the end |

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::timeout;
use xmpp_core::ns;
use xmpp_node::admin::Control as _;
use xmpp_node::connection::StreamGate;
use xmpp_node_api::admin::{Member, Request, Response};

use super::chat::Chat;
use super::client::add_user;
use super::host::{DOMAIN, Host, Setup};
use super::seeds;
use super::visitor::Visitor;
use super::world::World;

/// Milliseconds in which the stores fill, and those in which the administrator acts.
const FILLING: u64 = 1500;
const ACTING: u64 = 7000;
/// The most machines of a cluster.
const HOSTS: usize = 5;
/// Milliseconds after which the administrator gives up a replacement, and starts the old host.
const REPLACING: u64 = 3000;
/// Milliseconds in which a node must notice a change.
const NOTICE: u64 = 300;
/// The age of the newest entry that a new voter may lack, in milliseconds.
const RECENT: u64 = 1500;

#[test]
fn no_accepted_change_of_the_members_is_worse_than_a_crash() {
    seeds(super::ADMINISTRATOR_SEEDS, |seed| {
        let setup = Setup {
            pace: 4,
            ..Setup::default()
        };
        let mut world = World::of(seed, Some(1 + seed as usize % HOSTS), setup);
        // Bridges send most of the traffic, which doubles the time for a seed.
        world.has_quiet_bridges = !seed.is_multiple_of(8);
        Chat::begin(&mut world, seed, false);
        let mut writer = Writer::new(&mut world, seed);
        let (mut administrator, mut rules) = (Administrator::new(seed), Rules::default());

        let acts = world.now + FILLING;
        while world.now < acts + ACTING || administrator.is_busy() {
            let is_acting = (acts..acts + ACTING).contains(&world.now);
            administrator.in_use = writer.stream.as_ref().map(|it| it.host);
            administrator.step(&mut world, is_acting);
            writer.step(&world, &administrator.narrow);
            world.step(true);
            rules.check(&world);
        }

        writer.leave(&mut world);
        world.await_members();
        let written = writer.check(&mut world);
        world.watch();
        // Narrow links count as distances: a leader that had them may still hand over.
        let liveness = world.liveness.as_mut().expect("it is watched");
        liveness.note_other_distances(world.now);
        let summary = Chat::end(&mut world) + ", " + &world.end();
        format!("{summary}; {written} written; {:?}", administrator.counts)
    });
}

struct Administrator {
    random: fastrand::Rng,
    /// The steps of the world between two commands, on average.
    gap: u64,
    /// What is being done to each machine.
    jobs: BTreeMap<usize, Job>,
    /// Until when the link of each machine is narrow.
    narrow: BTreeMap<usize, u64>,
    /// The machine that serves the [`Writer`].
    in_use: Option<usize>,
    counts: BTreeMap<&'static str, u32>,
}

enum Job {
    /// `xmpp disable` asks its node. A warning makes the administrator give up.
    Asking(oneshot::Receiver<bool>, Sequel),
    Stopping(Sequel),
    /// `xmpp enable` follows at this time.
    Disabled(u64),
    /// A new machine joins under the name of the old one, which still has its disk.
    Replacing {
        old_dir: PathBuf,
        old_address: IpAddr,
        until: u64,
    },
}

/// What follows a stop.
#[derive(Clone, Copy)]
enum Sequel {
    Enable,
    Replace,
}

impl Administrator {
    fn new(seed: u64) -> Self {
        let mut random = fastrand::Rng::with_seed(seed);
        Self {
            gap: [50, 120, 300][random.usize(..3)],
            random,
            jobs: BTreeMap::new(),
            narrow: BTreeMap::new(),
            in_use: None,
            counts: BTreeMap::new(),
        }
    }

    fn is_busy(&self) -> bool {
        !self.jobs.is_empty() || !self.narrow.is_empty()
    }

    fn step(&mut self, world: &mut World, is_acting: bool) {
        for (host, job) in std::mem::take(&mut self.jobs) {
            let next = self.go_on(world, host, job);
            self.jobs.extend(next.map(|it| (host, it)));
        }
        for (host, _) in self.narrow.extract_if(.., |_, until| *until <= world.now) {
            set_rate(world, host, 0);
        }

        if is_acting && self.random.u64(..self.gap) == 0 {
            // A tool runs the same command on several hosts at once.
            let command = self.random.u8(..10);
            for _ in 0..self.random.usize(1..=2) {
                self.begin(world, command);
            }
        }
    }

    fn begin(&mut self, world: &mut World, command: u8) {
        let host = self.random.usize(..world.hosts.len());
        let other = self.random.usize(..world.hosts.len());
        let other = self.in_use.filter(|_| self.random.bool()).unwrap_or(other);
        let Some(node) = world.hosts[host].node().cloned() else {
            return;
        };
        if self.jobs.contains_key(&host) {
            return;
        }

        let member = Member::Name(world.hosts[other].name.clone());
        let what = match command {
            _ if node.consensus.members().is_empty() => {
                world.hosts[host].kill();
                self.join(world, host);
                "joins again"
            }
            0..2 if world.hosts.len() < HOSTS => {
                let host = world.add_host();
                self.join(world, host);
                "joins"
            }
            2..5 => {
                self.ask(&world.hosts[host], Request::RemoveMember { member });
                "removals"
            }
            5 => {
                let to = self.random.bool().then_some(member);
                self.ask(&world.hosts[host], Request::TransferLeader { to });
                "transfers"
            }
            // Whoever stops the only voter expects no service.
            _ if node.consensus.voters().len() > 1 => {
                let (sender, answer) = oneshot::channel();
                world.hosts[host].run(async move {
                    let answer = node.call(Request::PrepareStop {}).await;
                    let _ = sender.send(matches!(answer, Ok(Response::Decision(it)) if it.allowed));
                });
                let sequel = if command == 6 {
                    Sequel::Enable
                } else {
                    Sequel::Replace
                };
                self.jobs.insert(host, Job::Asking(answer, sequel));
                "stops asked"
            }
            _ => return,
        };
        self.count(what);
    }

    /// Sends a request, and sometimes interrupts it.
    fn ask(&mut self, host: &Host, request: Request) {
        let node = Arc::clone(host.node().expect("it runs"));
        let time_limit = match self.random.u8(..4) {
            0 => Duration::from_millis(self.random.u64(..200)),
            _ => Duration::from_secs(60),
        };
        host.run(async move {
            // A refusal is fine.
            let _ = timeout(time_limit, node.call(request)).await;
        });
    }

    fn join(&mut self, world: &mut World, host: usize) {
        if self.random.bool() {
            set_rate(world, host, self.random.usize(5..40));
            self.narrow
                .insert(host, world.now + self.random.u64(1000..6000));
        }
        if self.random.bool() {
            world.hosts[host].store.stalls = world.now + self.random.u64(1000..6000);
        }
        world.start(host);
    }

    /// Continues a job, and returns its rest, unless it is done.
    fn go_on(&mut self, world: &mut World, host: usize, job: Job) -> Option<Job> {
        match job {
            Job::Asking(mut answer, sequel) => match answer.try_recv() {
                Err(oneshot::error::TryRecvError::Empty) => Some(Job::Asking(answer, sequel)),
                Ok(true) => {
                    world.hosts[host].stop();
                    Some(Job::Stopping(sequel))
                }
                Ok(false) | Err(_) => None,
            },
            Job::Stopping(_) if world.hosts[host].is_up() => Some(job),
            Job::Stopping(Sequel::Enable) => {
                Some(Job::Disabled(world.now + self.random.u64(..3000)))
            }
            Job::Stopping(Sequel::Replace) => {
                let address = world.new_address();
                let machine = &mut world.hosts[host];
                let old_dir = machine.dir.with_extension("old");
                fs::rename(&machine.dir, &old_dir).expect("the directory is ours");
                let old_address = std::mem::replace(&mut machine.address, address);
                self.join(world, host);
                Some(Job::Replacing {
                    old_dir,
                    old_address,
                    until: world.now + REPLACING,
                })
            }
            Job::Disabled(until) if world.now < until => Some(job),
            Job::Disabled(_) => {
                world.start(host);
                None
            }
            Job::Replacing { ref old_dir, .. } if is_admitted(world, host) => {
                fs::remove_dir_all(old_dir).expect("the directory is ours");
                self.count("replacements");
                None
            }
            Job::Replacing { until, .. } if world.now < until => Some(job),
            Job::Replacing {
                old_dir,
                old_address,
                ..
            } => {
                let machine = &mut world.hosts[host];
                machine.kill();
                fs::remove_dir_all(&machine.dir).expect("the directory is ours");
                fs::rename(old_dir, &machine.dir).expect("the directory is ours");
                machine.address = old_address;
                world.start(host);
                self.count("reverts");
                None
            }
        }
    }

    fn count(&mut self, what: &'static str) {
        *self.counts.entry(what).or_default() += 1;
    }
}

/// Sets the bytes for each millisecond on all ways to a machine.
fn set_rate(world: &World, host: usize, rate: usize) {
    let to = world.hosts[host].address;
    for from in world.hosts.iter().map(|it| it.address) {
        world.network.way(from, to, |way| way.rate = rate);
    }
}

/// Whether the leader has the node of this machine as a member.
fn is_admitted(world: &World, host: usize) -> bool {
    let leader = world.leader().and_then(|it| world.hosts[it].node());
    let both = leader.zip(world.hosts[host].node());
    both.is_some_and(|(leader, node)| {
        let mut members = leader.consensus.members().into_iter();
        members.any(|(id, _)| id == node.consensus.local.id)
    })
}

/// See the module documentation.
#[derive(Default)]
struct Rules {
    /// When each id was last seen running.
    running: BTreeMap<u64, u64>,
    /// All that have ever been voters.
    voters: BTreeSet<u64>,
    /// The commit index at recent times.
    commits: VecDeque<(u64, u64)>,
    /// Since when each machine has been sending users away, but accepting their connections.
    trapping: BTreeMap<usize, u64>,
}

impl Rules {
    fn check(&mut self, world: &World) {
        let now = world.now;
        let nodes = world.hosts.iter().filter_map(Host::node);
        self.running
            .extend(nodes.map(|it| (it.consensus.local.id, now)));

        for (at, host) in world.hosts.iter().enumerate() {
            let (Some(node), Some(clock)) = (host.node(), host.handle()) else {
                continue;
            };
            let _its_time = clock.enter();
            let voters = node.consensus.voters();
            let runs = |id: &&u64| self.running.get(id).is_some_and(|it| now - it < NOTICE);
            let spare = (voters.iter().filter(runs).count()).checked_sub(voters.len() / 2 + 1);

            if host.leads() {
                assert!(
                    spare.is_some(),
                    "at {now}, most voters have stopped: {voters:x?}"
                );
                self.check_new_voters(now, host, &voters);
            }
            if (now + 100 * at as u64).is_multiple_of(500) {
                let said = node.status_without_digest().tolerated_failures();
                let name = &host.name;
                assert!(
                    said as usize <= spare.unwrap_or(0),
                    "at {now}, {name} says that {said} may fail"
                );
            }

            let is_shut = *node.streams.stream_gate.borrow() == StreamGate::Shut;
            let own = node.consensus.local.id;
            let has_others = node.consensus.members().iter().any(|(id, _)| *id != own);
            if is_shut && has_others && !node.refuses_connections() {
                let since = *self.trapping.entry(at).or_insert(now);
                assert!(
                    now - since < NOTICE,
                    "at {now}, {} traps its users",
                    host.name
                );
            } else {
                self.trapping.remove(&at);
            }
        }
    }

    fn check_new_voters(&mut self, now: u64, leader: &Host, voters: &BTreeSet<u64>) {
        let consensus = &leader.node().expect("it leads").consensus;
        self.commits.push_back((now, consensus.committed()));
        while self
            .commits
            .get(1)
            .is_some_and(|(at, _)| now - at >= RECENT)
        {
            self.commits.pop_front();
        }

        let is_first = self.voters.is_empty();
        for id in voters
            .iter()
            .filter(|id| self.voters.insert(**id) && !is_first)
        {
            let mut promises = consensus.promises().into_iter();
            let has = promises.find(|(it, _)| it == id).map_or(0, |it| it.1);
            let (_, due) = self.commits[0];
            assert!(
                has >= due,
                "at {now}, {id:x} votes with {has} of {due} entries"
            );
        }
    }
}

/// A client without XEP-0198. It writes to an absent user for as long as its stream is open, and
/// sends nothing twice.
struct Writer {
    random: fastrand::Rng,
    stream: Option<Visitor>,
    written: usize,
}

impl Writer {
    const USER: &str = "writer";
    const READER: &str = "reader";

    fn new(world: &mut World, seed: u64) -> Self {
        add_user(world, 0, Self::USER);
        add_user(world, 0, Self::READER);
        Self {
            random: fastrand::Rng::with_seed(!seed),
            stream: None,
            written: 0,
        }
    }

    /// Takes the writer's next step. It avoids a machine with a narrow link, which may be as bad as
    /// a failed one.
    fn step(&mut self, world: &World, narrow: &BTreeMap<usize, u64>) {
        let Some(stream) = &mut self.stream else {
            let host = self.random.usize(..world.hosts.len());
            let machine = &world.hosts[host];
            if machine.is_ready() && machine.is_member() && !narrow.contains_key(&host) {
                self.stream = Some(Visitor::new(&world.hosts, host, Self::USER, 1).unmanaged());
            }
            return;
        };

        if stream.step().is_some() {
            self.stream = None;
        } else if stream.is_in() && world.now.is_multiple_of(80) {
            self.written += 1;
            let (to, number) = (Self::READER, self.written);
            let text =
                format!("<message type='chat' to='{to}@{DOMAIN}'><body>{number}</body></message>");
            stream.client.send(&text);
        }
    }

    /// Closes its stream, and waits for the node to do the same.
    fn leave(&mut self, world: &mut World) {
        if let Some(mut stream) = self.stream.take() {
            stream.client.send("</stream:stream>");
            let end = world.now + 10_000;
            while stream.step().is_none() && world.now < end {
                world.step(false);
            }
        }
    }

    /// Returns the number of messages.
    fn check(&self, world: &mut World) -> usize {
        // A member whose removal was interrupted stays drained for a while.
        world.until("the first node serves", 10_000, |it| {
            let node = it.hosts[0].node();
            node.is_some_and(|it| *it.streams.stream_gate.borrow() == StreamGate::Open)
        });
        let mut reader = Visitor::new(&world.hosts, 0, Self::READER, 1);
        let (mut is_available, end) = (false, world.now + 10_000);
        while reader.client.bodies.len() < self.written && world.now < end {
            world.step(false);
            assert_eq!(reader.step(), None);
            if reader.is_in() && !std::mem::replace(&mut is_available, true) {
                reader.client.send("<presence/>");
            }
        }

        let got: BTreeSet<&String> = reader.client.bodies.iter().collect();
        let lost = (1..=self.written).filter(|it| !got.contains(&it.to_string()));
        assert_eq!(Vec::from_iter(lost), [0; 0], "these messages are lost");

        // The reader confirms the last messages, so that the cluster can come to rest.
        reader
            .client
            .send(&format!("<a xmlns='{}' h='{{h}}'/>", ns::SM));
        reader.leave();
        self.written
    }
}

#[test]
fn a_replaced_host_keeps_the_only_records_and_a_member_takes_them_over() {
    let mut world = World::of(1, Some(3), Setup::default());
    Chat::begin(&mut world, 1, false);
    (0..FILLING).for_each(|_| world.step(true));
    Chat::await_stores(&mut world);

    // The first host is replaced by the rules. Then the other two lose their stores.
    world.hosts[0].kill();
    let old_dir = world.hosts[0].dir.with_extension("old");
    let rename =
        |from: &PathBuf, to: &PathBuf| fs::rename(from, to).expect("the directory is ours");
    rename(&world.hosts[0].dir, &old_dir);
    world.hosts[0].address = world.new_address();
    world.hosts[0].store.fails = u64::MAX;
    world.start(0);
    world.until("it is replaced", 20_000, World::is_complete);
    for host in &mut world.hosts[..3] {
        host.kill();
        let _ = fs::remove_dir_all(host.dir.join("store"));
        host.store.fails = 0;
    }
    (0..3).for_each(|host| world.start(host));

    let kept = || xmpp_base::security::identity::kept_stores(&old_dir).pop();
    world.start_twin(0, old_dir.clone());
    world.until("the old host keeps its store", 20_000, |_| kept().is_some());
    let (from, member) = (kept().expect("it is there"), world.hosts[1].dir.clone());
    let to = member.join(from.file_name().expect("a name"));
    rename(&from, &to);
    world.end_twin();

    world.until("the members serve", 20_000, World::is_complete);
    Chat::end(&mut world);
    world.until("the copy is deleted", 5000, |_| !to.exists());
}
