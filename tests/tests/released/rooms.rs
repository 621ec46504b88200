//! A cluster of the previous release is upgraded node by node, goes back, and is upgraded for good,
//! while clients talk in a room. No message is lost, doubled or out of order, and nobody leaves.

use std::cell::RefCell;
use std::fs;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, Result, bail, ensure};
use tokio::runtime::Runtime;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;
use xmpp_core::router::Level;
use xmpp_tests::client::Clients;

use super::node::{TIMEOUT, soon};
use super::occupant::{Occupant, ROOM, Tally};
use super::site::{Node, Site};
use super::{PREVIOUS, PREVIOUS_LEVEL, programs_of, this_build};

const NICKS: [&str; 3] = ["ann", "bob", "cem"];
const PASSWORD: &str = "correct horse";
const FURTHER: &str = r#"
[clients]
listen = "off"
direct_listen = "ADDRESS:5221"
websocket_listen = "off"
[limits]
snapshot_log_bytes = 1048576
"#;

#[test]
#[ignore = "needs the programs of the previous release: make test-all"]
fn nobody_in_a_room_notices_an_upgrade_and_the_way_back() -> Result<()> {
    let (old, new) = (programs_of(PREVIOUS)?, this_build()?);
    let site = Site::new(|_| FURTHER)?;
    let mut nodes = [
        site.start(1, &old)?,
        site.start(2, &old)?,
        site.start(3, &old)?,
    ];
    let told = story(&site, &mut nodes, &old, &new);
    told.with_context(|| nodes.iter().map(Node::log).collect::<Vec<_>>().join("\n"))
}

fn story(site: &Site, nodes: &mut [Node; 3], old: &Path, new: &Path) -> Result<()> {
    soon(|| nodes[0].ask("cluster initialize"))?;
    nodes[1].join(&nodes[0])?;
    nodes[2].join(&nodes[0])?;
    let room = Room::open(site, nodes)?;

    // The node that is replaced leads, so each build leads the other. When the second one is
    // killed, a node of each build is left, and they elect a leader together.
    for programs in [new, old] {
        for (at, kill) in [(0, false), (1, true), (2, false)] {
            lead(nodes, at)?;
            room.goes_on()?;
            match kill {
                true => nodes[at].kill(),
                false => nodes[at].stop()?,
            }
            room.goes_on()?;
            start(site, nodes, at, programs)?;
            room.goes_on()?;
        }
        // The other build has to start from snapshots that this one wrote.
        snapshots_are_written(site)?;
        room.agrees(site, nodes, PREVIOUS_LEVEL)?;
    }

    for at in 0..nodes.len() {
        nodes[at].stop()?;
        start(site, nodes, at, new)?;
        room.goes_on()?;
    }
    let newest = Level::NEWEST.0.into();
    soon(|| {
        let builds = &nodes[0].ask("status")?["peers"];
        let mut peers = builds.as_array().into_iter().flatten();
        ensure!(
            peers.all(|peer| peer["build"]["supported"] == newest),
            "{builds}"
        );
        nodes[0].ask("cluster level raise --yes")
    })?;
    room.goes_on()?;
    room.agrees(site, nodes, newest)?;
    let tallies = room.tallies()?;
    ensure!(
        tallies.iter().all(|tally| tally.resumptions >= 3),
        "{tallies:?}"
    );
    Ok(())
}

/// Starts a node, and waits until it is ready.
fn start(site: &Site, nodes: &mut [Node], at: usize, programs: &Path) -> Result<()> {
    nodes[at] = site.start(u8::try_from(at + 1)?, programs)?;
    soon(|| {
        let ready = &nodes[at].ask("status")?["ready"];
        ensure!(ready["ok"] == true, "xmpp{}: {ready}", at + 1);
        Ok(())
    })
}

/// Makes a node the leader.
fn lead(nodes: &[Node], at: usize) -> Result<()> {
    soon(|| {
        if nodes[at].ask("status")?["role"] != "leader" {
            nodes[at].ask(&format!("cluster transfer-leader --to xmpp{}", at + 1))?;
            bail!("xmpp{} does not lead", at + 1);
        }
        Ok(())
    })
}

/// Waits until each node has written a new snapshot.
fn snapshots_are_written(site: &Site) -> Result<()> {
    let path = |number| site.path(&format!("xmpp{number}/data/snapshots/state.snapshot"));
    let read = || [1, 2, 3].map(|number| fs::read(path(number)).ok());
    let before = read();
    soon(|| {
        ensure!(
            read()
                .iter()
                .zip(&before)
                .all(|(now, before)| now != before),
            "no snapshot"
        );
        Ok(())
    })
}

/// The occupants, who talk in the background. Each begins at a node of its own.
struct Room {
    tasks: RefCell<JoinSet<Result<()>>>,
    tallies: Vec<watch::Receiver<Tally>>,
    talking: watch::Sender<bool>,
    _runtime: Runtime,
}

impl Room {
    fn open(site: &Site, nodes: &[Node]) -> Result<Self> {
        fs::write(
            site.path("users"),
            NICKS.map(|nick| format!("{nick}:{PASSWORD}\n")).concat(),
        )?;
        soon(|| nodes[0].ask("user import ../users"))?;
        nodes[0].ask("room serve")?;
        site.alike(&nodes.iter().collect::<Vec<_>>(), PREVIOUS_LEVEL)?;
        let clients = Arc::new(Clients::new(&site.path("ca.crt"), PASSWORD)?);
        let ports: Vec<_> = nodes
            .iter()
            .map(|node| node.port(5221))
            .collect::<Result<_>>()?;
        let (runtime, talking) = (Runtime::new()?, watch::Sender::new(false));
        let (mut tasks, mut tallies) = (JoinSet::new(), Vec::new());
        for (at, nick) in NICKS.into_iter().enumerate() {
            let entering = Occupant::enter(&clients, &ports, at, nick);
            let occupant = runtime.block_on(async { timeout(TIMEOUT, entering).await })??;
            tallies.push(occupant.tally.subscribe());
            tasks.spawn_on(occupant.run(talking.subscribe()), runtime.handle());
        }
        talking.send_replace(true);
        Ok(Self {
            tasks: RefCell::new(tasks),
            tallies,
            talking,
            _runtime: runtime,
        })
    }

    /// The tallies so far, or what has gone wrong for an occupant.
    fn tallies(&self) -> Result<Vec<Tally>> {
        if let Some(ended) = self.tasks.borrow_mut().try_join_next() {
            ended??;
        }
        Ok(self
            .tallies
            .iter()
            .map(|tally| tally.borrow().clone())
            .collect())
    }

    /// Waits until everybody has heard, of each occupant, as many messages as `wanted` says.
    fn hears(&self, wanted: impl Fn(usize, &[Tally]) -> usize) -> Result<()> {
        soon(|| {
            let tallies = match self.tallies() {
                Ok(tallies) => tallies,
                Err(error) => return Ok(Err(error)),
            };
            for (at, nick) in NICKS.into_iter().enumerate() {
                let enough = |tally: &Tally| tally.heard.get(nick) >= Some(&wanted(at, &tallies));
                ensure!(tallies.iter().all(enough), "{tallies:?}");
            }
            Ok(Ok(()))
        })?
    }

    /// Waits until everybody has heard a message of each occupant that is not yet written.
    fn goes_on(&self) -> Result<()> {
        let before = self.tallies()?;
        self.hears(|at, _| before[at].said + 1)
    }

    /// Pauses the talk, and checks that all of it has arrived, that everybody is in the room, and
    /// that the nodes agree.
    fn agrees(&self, site: &Site, nodes: &[Node], level: u64) -> Result<()> {
        self.talking.send_replace(false);
        self.hears(|at, now| now[at].said)?;
        site.alike(&nodes.iter().collect::<Vec<_>>(), level)?;
        for node in nodes {
            ensure!(node.ask("status")?["ledger"]["unaccounted"] == 0);
            let rooms = node.ask("room list")?;
            let room = &rooms["rooms"][0];
            ensure!(
                room["jid"] == ROOM && room["occupants"] == NICKS.len(),
                "{rooms}"
            );
        }
        self.talking.send_replace(true);
        Ok(())
    }
}
