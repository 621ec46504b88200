//! What goes wrong, chosen by the seed.
//!
//! Raft promises nothing if members forget what they have confirmed. The cluster notices an old
//! copy of a directory as long as a member is reached that knows better
//! ([`xmpp_replication::consensus::membership_check`]). So such a copy is used one at a time, and
//! only after all members have run and talked for [`CALM`]. All other faults come in any
//! combination.

use std::collections::BTreeMap;
use std::fmt;
use std::fs;
use std::net::IpAddr;
use std::path::PathBuf;

use bytes::Bytes;
use xmpp_core::router::Level;
use xmpp_node::admin::Control as _;
use xmpp_node_api::admin::{Member, Request};
use xmpp_node_api::status::NodeId;

use super::host::{Host, copy};
use super::ways::{Firewall, Way};
use super::world::World;

/// Milliseconds without a fault after which all members know of each other what they need to know.
const CALM: u64 = 2500;
/// The most machines of a cluster.
const HOSTS: usize = 6;

/// See the module documentation.
pub(super) struct Faults {
    /// Only what happens uses it, so that the same seed causes the same faults, however the nodes
    /// run.
    random: fastrand::Rng,
    /// Milliseconds between two faults, on average.
    gap: u64,
    later: Vec<(u64, Later)>,
    copy_state: CopyState,
    /// When the last fault was over.
    calm_since: u64,
    counts: BTreeMap<&'static str, u32>,
}

/// The end of a fault.
enum Later {
    Start(usize),
    Restart(usize),
    Open(IpAddr, IpAddr),
    /// The leader gets what a process sent before it died.
    Say(Vec<Vec<Bytes>>),
    Nothing,
}

/// What becomes of a copy of a directory.
enum CopyState {
    NotCopied,
    /// A copy was made of this host's directory.
    Copied {
        host: usize,
        at: u64,
    },
    /// The host has an old copy, and shall become a new member with another id.
    Restored {
        host: usize,
        id: u64,
    },
    /// The copy runs beside its original.
    Twin {
        until: u64,
    },
}

impl Faults {
    pub(super) fn new(mut random: fastrand::Rng) -> Self {
        Self {
            gap: [400, 1000, 2500][random.usize(0..3)],
            random,
            later: Vec::new(),
            copy_state: CopyState::NotCopied,
            calm_since: 0,
            counts: BTreeMap::new(),
        }
    }

    /// Causes what happens in the next millisecond.
    pub(super) fn step(&mut self, world: &mut World) {
        let now = world.now;
        let due = self.later.extract_if(.., |(due, _)| *due <= now);
        for (_, later) in due.collect::<Vec<_>>() {
            match later {
                Later::Start(host) => world.start(host),
                Later::Restart(host) => {
                    world.hosts[host].kill();
                    world.start(host);
                }
                Later::Open(from, to) => world.network.way(from, to, |way| *way = Way::default()),
                Later::Say(words) => {
                    if let Some(leader) = world.leader().map(|leader| &world.hosts[leader])
                        && let Some(node) = leader.node().cloned()
                    {
                        let hear = move |chunk| node.consensus.hear_late(chunk);
                        leader.run(async { words.into_iter().for_each(hear) });
                    }
                }
                Later::Nothing => {}
            }
        }
        if !self.later.is_empty() || !world.hosts.iter().all(|host| host.node().is_some()) {
            self.calm_since = now;
        }
        let calm = now - self.calm_since >= CALM;
        let happens = self.random.u64(0..self.gap) == 0;
        let mut random = self.random.fork();
        self.tell(world, calm, &mut random);
        let wants_calm = match self.copy_state {
            CopyState::Copied { at, .. } => now > at + 3000,
            CopyState::Twin { until } => now < until,
            CopyState::NotCopied | CopyState::Restored { .. } => false,
        };
        if happens && !wants_calm {
            self.cause(world, &mut random);
        }
        if random.u64(0..500) == 0 {
            let bridge = random.usize(0..world.bridges.len());
            let crash = random.u8(..) < 60;
            world.bridges[bridge].lose(now, &mut random, crash);
        }
    }

    fn cause(&mut self, world: &mut World, random: &mut fastrand::Rng) {
        let now = world.now;
        let mut host = random.usize(0..world.hosts.len());
        if random.u8(..) < 100 {
            host = world.leader().unwrap_or(host);
        }
        let time = random.u64(20..3000);
        let up = world.hosts[host].is_up();
        let what = match random.u8(0..100) {
            0..20 if up => {
                if random.bool() {
                    let words = world.hosts[host].last_words();
                    let late = random.u64(1..2 * time);
                    self.later.push((now + late, Later::Say(words)));
                }
                world.hosts[host].kill();
                self.later.push((now + time, Later::Start(host)));
                "kills"
            }
            20..28 if up => {
                world.hosts[host].lose_power();
                self.later.push((now + time, Later::Start(host)));
                "power cuts"
            }
            28..34 if up => {
                // An upgrade, if it is an old build.
                world.hosts[host].stop();
                world.hosts[host].newest = Level::NEWEST;
                self.later.push((now + 3000 + time, Later::Restart(host)));
                "planned stops"
            }
            34..42 if up => {
                world.hosts[host].frozen = Some((now, time));
                self.later.push((now + time, Later::Nothing));
                "pauses"
            }
            42..50 if up => {
                world.hosts[host].kill();
                world.hosts[host].address = world.new_address();
                self.later.push((now + time, Later::Start(host)));
                "moves"
            }
            50..56 if up => {
                world.hosts[host].disk_stalls = now + 2 * time;
                self.later.push((now + 2 * time, Later::Nothing));
                "stalled disks"
            }
            56..72 => {
                self.hinder(world, random, host, now + time);
                "hindrances"
            }
            72..80 if world.hosts.len() > 3 && up => self.remove(world, random, host),
            80..84 if world.hosts.len() < HOSTS => {
                let host = world.add_host();
                world.start(host);
                self.later.push((now + time, Later::Nothing));
                "joins"
            }
            84..100 if matches!(self.copy_state, CopyState::NotCopied) && up => {
                let from = &world.hosts[host].dir;
                let to = copied(world);
                copy(from, &to).expect("a copy");
                self.copy_state = CopyState::Copied { host, at: now };
                return;
            }
            _ => return,
        };
        *self.counts.entry(what).or_default() += 1;
    }

    /// Makes ways between a machine and others worse.
    fn hinder(&mut self, world: &World, random: &mut fastrand::Rng, host: usize, until: u64) {
        let way = match random.u8(0..8) {
            0 => Way {
                rate: random.usize(1..50),
                ..Way::default()
            },
            1 | 2 => Way {
                late: random.u64(5..300),
                ..Way::default()
            },
            3 => Way {
                loss: 100,
                ..Way::default()
            },
            4 => Way {
                firewall: Firewall::Drops,
                ..Way::default()
            },
            _ => Way {
                blocked: true,
                ..Way::default()
            },
        };
        let (out, into) = [(true, true), (true, false), (false, true)][random.usize(0..3)];
        let one = world.hosts[host].address;
        let all = random.bool();
        for other in world.hosts.iter().map(|host| host.address) {
            if other == one || !(all || random.bool()) {
                continue;
            }
            for (from, to, hindered) in [(one, other, out), (other, one, into)] {
                if hindered {
                    world.network.way(from, to, |now| *now = way);
                    self.later.push((until, Later::Open(from, to)));
                }
            }
        }
    }

    /// An administrator removes a member, and the leader may die meanwhile. The removed node joins
    /// again after a restart.
    fn remove(
        &mut self,
        world: &mut World,
        random: &mut fastrand::Rng,
        host: usize,
    ) -> &'static str {
        let now = world.now;
        let leader = world.leader();
        let Some(id) = world.hosts[host].node().map(|node| node.consensus.local.id) else {
            return "nothing";
        };
        let other = (host + 1) % world.hosts.len();
        if let Some(node) = world.hosts[other].node().cloned() {
            world.hosts[other].run(async move {
                let member = Member::Id(NodeId(id));
                // Whatever becomes of it, the members must agree at the end.
                let _ = node.call(Request::RemoveMember { member }).await;
            });
        }
        world.hosts[host].excused = world.hosts[host].excused.max(now + 4000);
        self.later.push((now + 4000, Later::Restart(host)));
        if let Some(leader) = leader.filter(|leader| *leader != host && random.bool()) {
            self.later
                .push((now + random.u64(1..40), Later::Restart(leader)));
        }
        "removals"
    }

    /// Goes on with the story of a copy.
    fn tell(&mut self, world: &mut World, calm: bool, random: &mut fastrand::Rng) {
        let now = world.now;
        match self.copy_state {
            CopyState::Copied { host, at } if calm && now > at + CALM => {
                let dir = copied(world);
                let id = world.hosts[host].node().map(|node| node.consensus.local.id);
                let Some(id) = id.filter(|_| world.hosts[host].is_member()) else {
                    fs::remove_dir_all(dir).expect("the directory is ours");
                    self.copy_state = CopyState::NotCopied;
                    return;
                };
                if random.bool() {
                    world.start_twin(host, dir);
                    world.hosts[host].excused = now + CALM;
                    self.copy_state = CopyState::Twin { until: now + CALM };
                    *self.counts.entry("twins").or_default() += 1;
                    return;
                }
                let host_dir = world.hosts[host].dir.clone();
                world.hosts[host].kill();
                fs::remove_dir_all(&host_dir).expect("the directory is ours");
                fs::rename(dir, host_dir).expect("the directory is ours");
                world.start(host);
                world.hosts[host].excused = u64::MAX;
                self.copy_state = CopyState::Restored { host, id };
                *self.counts.entry("old copies").or_default() += 1;
            }
            CopyState::Restored { host, id } => {
                let replaced = |host: &Host| {
                    let node = host.node();
                    node.is_some_and(|node| node.consensus.local.id != id)
                };
                if replaced(&world.hosts[host]) && world.hosts[host].is_member() {
                    world.hosts[host].excused = now;
                    self.copy_state = CopyState::NotCopied;
                }
            }
            CopyState::Twin { until } if now >= until => {
                world.end_twin();
                self.copy_state = CopyState::NotCopied;
            }
            CopyState::NotCopied | CopyState::Copied { .. } | CopyState::Twin { .. } => {}
        }
    }

    /// Nothing goes wrong any more, and all nodes run.
    pub(super) fn end(&mut self, world: &mut World) {
        self.later.clear();
        world.end_twin();
        world.network.heal();
        for host in 0..world.hosts.len() {
            world.hosts[host].frozen = None;
            // A sync that has begun takes as long as the stall was meant to last.
            let stall = std::mem::take(&mut world.hosts[host].disk_stalls);
            world.hosts[host].excused = world.hosts[host].excused.max(stall);
            if !world.hosts[host].stays_up() {
                world.hosts[host].kill();
                world.start(host);
            }
        }
    }
}

/// Where the copy of a directory is.
fn copied(world: &World) -> PathBuf {
    world.dir.path().join("copy")
}

impl fmt::Display for Faults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = self
            .counts
            .iter()
            .map(|(what, count)| format!("{count} {what}"));
        f.write_str(&all.collect::<Vec<_>>().join(", "))
    }
}
