//! Faults that close no socket and may last for long, one or two at a time, so that there is mostly
//! a majority that must serve. [`super::faults`] has short ones in quick succession instead.

use super::host::Setup;
use super::liveness::{Bound, Liveness, RECOVERY, SERVICE};
use super::ways::{Distances, Firewall, Way};
use super::world::World;

/// The clients of a flood.
const FLOOD: usize = 100;
/// The faults of a seed.
const EPISODES: usize = 3;

/// What happens to a machine.
#[derive(Debug, Clone, Copy)]
pub(super) enum Fault {
    /// This percentage of the packets from and to the machine is lost.
    Loss(u8),
    /// All packets from it are lost.
    Mute,
    /// All packets to it are lost.
    Deaf,
    /// All packets between it and the next machine are lost.
    OneLink,
    /// The machine is cut off for this many milliseconds, then reachable for as long, and so on.
    Flapping(u64),
    /// A firewall is in front of its peer port.
    Port(Firewall),
    /// The machine's disk finishes no sync.
    DiskHangs,
    /// The machine's process is stopped.
    Paused,
    Killed,
    PowerCut,
    /// Many clients log in at its node.
    Flood,
}

/// All packets from a machine and to it are lost.
pub(super) const CUT: Fault = Fault::Loss(100);

/// What users do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Traffic {
    /// Nothing: the cluster rests.
    None,
    /// Each node gets a few commands a second.
    Light,
    /// Bridges send hundreds of stanzas a second, too.
    Dense,
}

/// A cluster whose liveness is checked, and the faults that it has now.
pub(super) struct Trial {
    pub(super) world: World,
    pub(super) traffic: Traffic,
    /// Each fault with its machine, its start and its end.
    faults: Vec<(Fault, usize, u64, u64)>,
}

impl Trial {
    /// A cluster that was founded at these distances, with a client at each node.
    pub(super) fn new(seed: u64, nodes: usize, distances: Distances) -> Self {
        let setup = Setup {
            distances,
            ..Setup::default()
        };
        Self::of(seed, nodes, setup)
    }

    /// A cluster with any settings, and a client at each node.
    pub(super) fn of(seed: u64, nodes: usize, setup: Setup) -> Self {
        let mut world = World::of(seed, Some(nodes), setup);
        world.watch();
        Self {
            world,
            traffic: Traffic::Light,
            faults: Vec::new(),
        }
    }

    /// Causes the faults that a seed chooses, and tells each as it begins. Returns a summary.
    pub(super) fn run(seed: u64) -> String {
        let mut random = fastrand::Rng::with_seed(seed);
        let distances = |random: &mut fastrand::Rng| {
            let distances = if random.bool() {
                Distances::any(random)
            } else {
                Distances::default()
            };
            println!("{distances:?}");
            distances
        };
        let nodes = [3, 3, 3, 4, 5][random.usize(0..5)];
        let mut trial = Self::new(seed, nodes, distances(&mut random));
        for _ in 0..EPISODES {
            trial.traffic = [
                Traffic::None,
                Traffic::Light,
                Traffic::Light,
                Traffic::Dense,
            ][random.usize(0..4)];
            println!("{}: traffic: {:?}", trial.world.now, trial.traffic);
            trial.pass(random.u64(0..1500));
            if random.u8(0..3) == 0 {
                trial.world.network.spread(distances(&mut random));
                trial.pass(random.u64(0..3000));
            }
            for _ in 0..[1, 1, 2][random.usize(0..3)] {
                let time = match random.u8(0..3) {
                    0 => random.u64(50..600),
                    1 => random.u64(600..3000),
                    _ => trial.limit(SERVICE) + random.u64(1000..6000),
                };
                let any = random.usize(0..nodes);
                let leader = trial.world.leader().filter(|_| random.u8(0..3) > 0);
                trial.cause(Fault::any(&mut random), leader.unwrap_or(any), time);
                trial.pass(random.u64(0..time));
            }
            if trial.traffic == Traffic::None {
                trial.traffic = Traffic::Light;
            }
            trial.outlast();
            trial.pass(random.u64(0..2 * trial.limit(RECOVERY)));
        }
        trial.world.end()
    }

    /// The machine of the leader.
    pub(super) fn leader(&self) -> usize {
        self.world.leader().expect("the cluster has a leader")
    }

    /// The machine of a follower.
    pub(super) fn follower(&self) -> usize {
        (self.leader() + 1) % self.world.hosts.len()
    }

    /// A bound in milliseconds.
    pub(super) fn limit(&self, bound: Bound) -> u64 {
        self.world
            .liveness
            .as_ref()
            .expect("it is watched")
            .limit(bound)
    }

    /// A machine has a fault from now on, for so many milliseconds.
    pub(super) fn cause(&mut self, fault: Fault, at: usize, time: u64) {
        let World {
            now,
            hosts,
            liveness,
            ..
        } = &mut self.world;
        let host = &mut hosts[at];
        let role = if host.leads() { "leader" } else { "follower" };
        println!("{now}: {fault:?} of {} ({role}) for {time} ms", host.name);
        match fault {
            Fault::DiskHangs => host.disk_stalls = host.disk_stalls.max(*now + time),
            Fault::Paused if host.node().is_some() => host.frozen = Some((*now, time)),
            Fault::Killed => host.kill(),
            Fault::PowerCut => host.lose_power(),
            Fault::Flood => liveness
                .as_mut()
                .expect("it is watched")
                .flood(hosts, at, FLOOD),
            _ => {}
        }
        self.faults.push((fault, at, *now, *now + time));
    }

    /// Lets so many milliseconds pass.
    pub(super) fn pass(&mut self, time: u64) {
        let liveness: &mut Liveness = self.world.liveness.as_mut().expect("it is watched");
        liveness.probes = self.traffic != Traffic::None;
        for _ in 0..time {
            if !self.faults.is_empty() {
                self.go_on();
            }
            self.world.step(self.traffic == Traffic::Dense);
        }
    }

    /// Lets time pass until all faults are over.
    pub(super) fn outlast(&mut self) {
        while !self.faults.is_empty() {
            self.pass(1);
        }
    }

    /// Ends the faults whose time is over, and makes the ways what the others say.
    fn go_on(&mut self) {
        let world = &mut self.world;
        let now = world.now;
        let over = self.faults.extract_if(.., |(.., end)| *end <= now);
        for (fault, host, ..) in over {
            if matches!(fault, Fault::Killed | Fault::PowerCut) && !world.hosts[host].is_up() {
                world.start(host);
            }
        }
        world.network.heal();
        for (fault, host, start, _) in &self.faults {
            let count = world.hosts.len();
            let one = world.hosts[*host].address;
            for distance in 1..count {
                let other = world.hosts[(host + distance) % count].address;
                let (out, into) = fault.losses(now - start, distance == 1);
                let lose = |way: &mut Way, loss: u8| way.loss = way.loss.max(loss);
                world.network.way(one, other, |way| lose(way, out));
                world.network.way(other, one, |way| lose(way, into));
                if let Fault::Port(firewall) = fault {
                    world
                        .network
                        .way(other, one, |way| way.firewall = *firewall);
                }
            }
        }
    }
}

impl Fault {
    fn any(random: &mut fastrand::Rng) -> Self {
        let all = [
            CUT,
            CUT,
            Self::Loss(random.u8(1..20)),
            Self::Mute,
            Self::Deaf,
            Self::OneLink,
            Self::Flapping(random.u64(100..1500)),
            Self::Port(Firewall::Drops),
            Self::Port(Firewall::Rejects),
            Self::DiskHangs,
            Self::DiskHangs,
            Self::Paused,
            Self::Killed,
            Self::PowerCut,
            Self::Flood,
        ];
        all[random.usize(0..all.len())]
    }

    /// Percent of the packets that are lost on the way to another machine and on the way back, when
    /// the fault has this age.
    const fn losses(self, age: u64, is_next: bool) -> (u8, u8) {
        match self {
            Self::Loss(percent) => (percent, percent),
            Self::Mute => (100, 0),
            Self::Deaf => (0, 100),
            Self::OneLink if is_next => (100, 100),
            Self::Flapping(period) if (age / period).is_multiple_of(2) => (100, 100),
            _ => (0, 0),
        }
    }
}
