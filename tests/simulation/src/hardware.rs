//! A minority of machines has wrong clocks, and a minority has disks that damage the log, the
//! snapshot and the store. Meanwhile members pause, crash, lose each other and are replaced.
//!
//! Clocks jump and bytes change at any time. The other events come one after the other, because a
//! member with damaged files cannot start again: together with a replaced member, it could be a
//! lost majority. `oracle`, `liveness` and `chat` check that nothing is lost, changed or expired.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use super::chat::Chat;
use super::host::{Host, Setup};
use super::store;
use super::world::World;

/// The events of one run.
const EVENTS: usize = 3;
/// Milliseconds in which the cluster must be complete after an event.
const RECOVERY: u64 = 60_000;
const DAY: i64 = 86_400_000;
/// By how much a clock can be ahead or behind, in milliseconds.
const OFFSETS: [i64; 6] = [0, 20_000, DAY / 12, 3 * DAY, 400 * DAY, 20_000 * DAY];

/// See the module documentation.
pub(super) struct Hardware {
    world: World,
    random: fastrand::Rng,
    bad_clocks: Vec<usize>,
    bad_disks: Vec<usize>,
    counts: BTreeMap<&'static str, u32>,
}

impl Hardware {
    /// Runs one seed. Returns a summary.
    pub(super) fn run(seed: u64) -> String {
        let mut this = Self::new(seed);
        for _ in 0..EVENTS {
            this.pass(500);
            this.cause_event();
            this.recover();
        }

        // The clocks stay wrong.
        this.check_stores();
        format!("{}; {:?}", this.world.settle(), this.counts)
    }

    fn new(seed: u64) -> Self {
        let nodes = if seed.is_multiple_of(5) { 5 } else { 3 };
        let mut world = World::of(seed, Some(nodes), Setup::default());
        Chat::begin(&mut world, seed, false);
        world.watch();

        // The founder leads at first, and a leader's faults matter most.
        let mut random = fastrand::Rng::with_seed(seed);
        let mut minority = || {
            let first = if random.bool() {
                0
            } else {
                random.usize(..nodes)
            };
            (first..first + nodes / 2).map(|it| it % nodes).collect()
        };
        let bad_clocks: Vec<usize> = minority();
        let bad_disks: Vec<usize> = minority();
        for host in &bad_disks {
            world.hosts[*host].has_bad_disk = true;
        }

        Self {
            world,
            random,
            bad_clocks,
            bad_disks,
            counts: BTreeMap::new(),
        }
    }

    /// Lets milliseconds pass with traffic.
    fn pass(&mut self, time: u64) {
        (0..time).for_each(|_| self.step(true));
    }

    fn step(&mut self, talks: bool) {
        match self.random.u16(..2000) {
            0 => self.set_clock(),
            1 => self.damage("log"),
            2 => self.damage("snapshots"),
            3 => self.damage("store"),
            _ => {}
        }
        self.world.step(talks);
    }

    fn set_clock(&mut self) {
        let host = *self.random.choice(&self.bad_clocks).expect("there is one");
        let offset = self.random.choice(OFFSETS).expect("there are some");
        let sign = if self.random.u8(..3) == 0 { -1 } else { 1 };
        self.world.hosts[host].clock_offset = sign * offset;
        self.count("clock jumps", host);
    }

    fn damage(&mut self, folder: &'static str) {
        let host = *self.random.choice(&self.bad_disks).expect("there is one");
        let dir = &self.world.hosts[host].dir;
        let is_done = match folder {
            "store" => store::damage(dir, &mut self.random),
            _ => flip_bit(&dir.join(folder), &mut self.random).is_some(),
        };
        if is_done {
            self.count(folder, host);
        }
    }

    fn cause_event(&mut self) {
        let host = self.random.usize(..self.world.hosts.len());
        let time = self.random.u64(300..4000);

        match self.random.u8(..5) {
            0 => {
                self.count("pauses", host);
                self.world.hosts[host].frozen = Some((self.world.now, time));
                self.pass(time);
            }
            1 => {
                self.count("outages", host);
                self.cut_all_ways();
                self.pass(time);
                self.world.network.heal();
            }
            2 => {
                self.count("crashes", host);
                self.world.hosts[host].kill();
                self.pass(time);
                self.start(host);
            }
            _ => {
                // As the manual asks: otherwise it may have the only intact copy of a record.
                Chat::await_stores(&mut self.world);
                self.count("replacements", host);
                self.world.hosts[host].kill();
                fs::remove_dir_all(&self.world.hosts[host].dir).expect("the directory is ours");
                self.pass(time);
                self.start(host);
            }
        }
    }

    fn cut_all_ways(&self) {
        let addresses = || self.world.hosts.iter().map(|host| host.address);
        for from in addresses() {
            for to in addresses().filter(|to| *to != from) {
                self.world.network.way(from, to, |way| way.blocked = true);
            }
        }
    }

    /// Starts a member at the worst moment: what it may need from the others has just been damaged.
    fn start(&mut self, host: usize) {
        (0..200).for_each(|_| self.step(false));
        if self.random.bool() {
            self.damage("snapshots");
            self.damage("store");
        }
        self.world.start(host);
    }

    /// Waits until all are members again. A node that refuses its damaged files joins anew with
    /// its store, as its error message advises.
    fn recover(&mut self) {
        let deadline = self.world.now + RECOVERY;
        while !(self.world.is_complete() && self.world.serves()) && self.world.now < deadline {
            self.step(false);
            let Some(host) = self.world.hosts.iter().position(|host| !host.is_up()) else {
                continue;
            };

            self.count("refused starts", host);
            let dir = &self.world.hosts[host].dir;
            for folder in ["log", "snapshots"] {
                fs::remove_dir_all(dir.join(folder)).expect("the directory is ours");
            }
            fs::remove_file(dir.join("identity.json")).expect("the directory is ours");
            self.world.start(host);
        }
        self.world
            .until("all are members again", 0, World::is_complete);
    }

    /// Has each member with a bad disk check its store. After that, it has no excuse.
    fn check_stores(&mut self) {
        let check = |host: &Host| host.store_status()?.check;
        Chat::await_stores(&mut self.world);

        for &host in &self.bad_disks {
            let before = check(&self.world.hosts[host]).map_or(0, |it| it.passes);
            let node = self.world.hosts[host].node().cloned().expect("it runs");
            self.world.hosts[host].run(async move { assert!(node.streams.store.start_check()) });

            self.world
                .until("a check leaves no damage", RECOVERY, |world| {
                    check(&world.hosts[host]).is_some_and(|it| {
                        let is_intact = it.last.is_some_and(|pass| pass.damaged == 0);
                        it.passes > before && it.running.is_none() && is_intact
                    })
                });
            self.world.hosts[host].has_bad_disk = false;
        }
    }

    fn count(&mut self, what: &'static str, host: usize) {
        let host = &self.world.hosts[host];
        tracing::info!(host.name, host.clock_offset, what, "fault");
        *self.counts.entry(what).or_default() += 1;
    }
}

/// Flips one bit of a file in this folder, if it has any.
fn flip_bit(folder: &Path, random: &mut fastrand::Rng) -> Option<()> {
    let mut files: Vec<_> = fs::read_dir(folder)
        .ok()?
        .flatten()
        .map(|it| it.path())
        .collect();
    files.sort();
    let path = random.choice(files)?;

    // The zeros at the end of a segment are unused.
    let bytes = fs::read(&path).ok()?;
    let at = random.usize(..=bytes.iter().rposition(|byte| *byte != 0)?);
    let file = fs::File::options().write(true).open(path).ok()?;
    file.write_all_at(&[bytes[at] ^ (1 << random.u8(..8))], at as u64)
        .ok()
}
