//! Generates structured input from bytes, so that the seeded tests here and `make fuzz` run the
//! same code. A target panics if a check fails.
//!
//! [`apply`] sends stanzas of clients, a bridge and other servers, and admin commands of all
//! modules through the router. `grammar/modules.txt` has the inputs of each module, and `mutation`
//! makes them unusual or grows them up to the limits of a stream. It checks that:
//!
//! - nothing panics or overflows, and the ledger accounts for every stanza;
//! - the output of an entry and the growth of the state are bounded;
//! - every IQ request is answered, unless a link to another server is down or the federation policy
//!   changes;
//! - each stanza on a route belongs to its pair of domains, and nothing leaves or enters against
//!   that policy;
//! - a snapshot gives an equal state that goes on alike, also after a restore;
//! - all output passes TCP, WebSocket and BOSH, and an independent parser;
//! - all stored data passes an export and an import into an empty cluster.
//!
//! [`parsers`] has the targets for BOSH and for the readers of imports.

mod choices;
mod grammar;
mod mutation;
pub mod parsers;
#[cfg(test)]
#[path = "../../seeds.rs"]
mod seeds;
#[cfg(test)]
mod tests;
mod transfer;
mod transports;
mod world;

use std::collections::BTreeSet;
use std::sync::LazyLock;

use xmpp_core::framer::Limits;
use xmpp_core::modules;
use xmpp_core::router::Level;

use self::choices::Choices;
use self::grammar::Grammar;
use self::world::World;

/// The maximum number of inputs in one run.
const STEPS: usize = 150;

static GRAMMAR: LazyLock<Grammar> = LazyLock::new(|| {
    Grammar::new(concat!(
        include_str!("../grammar/modules.txt"),
        include_str!("../grammar/values.txt")
    ))
});

/// Sends the sequence that the bytes select through a new router.
pub fn apply(data: &[u8]) {
    run(data);
}

/// Returns the modules of which an input was not refused.
fn run(data: &[u8]) -> BTreeSet<&'static str> {
    let choices = &mut Choices::new(data);
    let limits = Limits {
        // Large stanzas take much time, and show little that small ones do not.
        max_stanza_bytes: if choices.one_in(32) { 262_144 } else { 10_000 },
        max_depth: *choices.pick(&[64, 256]),
        ..Limits::default()
    };
    // The older level leaves the data that its release would have stored.
    let level = if choices.one_in(4) {
        Level(5)
    } else {
        Level::NEWEST
    };
    let mut world = World::new(level, limits);
    for line in GRAMMAR.all("users") {
        assert!(
            world.input(&GRAMMAR.expand(line, choices), &mut Choices::new(&[])),
            "refused: {line}"
        );
    }
    if level == Level::NEWEST {
        world.prepare("open_feed");
        if !choices.one_in(4) {
            world.prepare("federate");
        }
    }
    // A module with more inputs is chosen more often. Half of a run goes to a few modules, so that
    // it builds up their state.
    let names = modules::descriptions().map(|it| it.name).chain(["kernel"]);
    let names: Vec<_> = names
        .flat_map(|name| GRAMMAR.all(name).iter().map(move |_| name))
        .collect();
    let favourites = [(); 2].map(|()| *choices.pick(&names));
    let mut accepted = BTreeSet::new();
    for _ in 0..STEPS {
        if choices.is_empty() {
            break;
        }
        let among = if choices.one_in(2) {
            &names[..]
        } else {
            &favourites
        };
        let name = *choices.pick(among);
        if world.input(&GRAMMAR.generate(name, choices), choices) {
            accepted.insert(name);
        }
    }
    world.finish();
    transfer::check(&world, level);
    transfer::read_back(&mut world);
    accepted
}
