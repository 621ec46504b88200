//! A seeded simulation of a cluster with three nodes. Nodes have pending commands, the log accepts
//! chunks in any order, and components and clients come and go. All random numbers follow from the
//! seed, so a failure can be repeated.
//!
//! | File | Contents |
//! |---|---|
//! | `world` | what may happen, and how often; at the end, everything comes to rest |
//! | `faults` | what goes wrong |
//! | `nodes` | a node: pending commands, chunks, its replica of the state, crash and start |
//! | `connections` | the node's end of a stream, as `connection/session.rs` of the server handles it |
//! | `peers` | a component or a client, with or without XEP-0198 |
//! | `oracle` | checks all invariants after each entry, each read and each acknowledgement |

mod connections;
mod faults;
mod nodes;
mod oracle;
mod peers;
mod world;

/// The number of seeds that always run.
const SEEDS: u64 = 150;

/// A generator whose numbers follow from its seed (SplitMix64).
struct Rng(u64);

impl Rng {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// A number below `bound`; 0 if that is 0.
    fn below(&mut self, bound: usize) -> usize {
        (self.next() % bound.max(1) as u64) as usize
    }

    /// True in `of` of 1000 cases.
    fn chance(&mut self, of: u64) -> bool {
        self.next() % 1000 < of
    }
}

/// Prints how to repeat a failure.
struct Announce(u64);

impl Drop for Announce {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let seed = self.0;
            eprintln!(
                "seed {seed} failed; repeat: XMPP_SEEDS={seed}..{} cargo test -p xmpp-router-tests simulation",
                seed + 1
            );
        }
    }
}

#[test]
fn simulation_keeps_every_invariant() {
    let seeds = crate::seeds::chosen(1..1 + SEEDS);
    let count = seeds.end.saturating_sub(seeds.start);
    let mut sums = oracle::Sums::default();
    for seed in seeds {
        let _announce = Announce(seed);
        sums.add(&world::World::new(seed).run());
    }
    println!("{count} seeds: {sums:?}");
    if count >= SEEDS {
        sums.check_that_everything_happened();
    }
}
