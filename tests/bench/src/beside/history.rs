//! Measures clusters whose stores have few and many messages, by turns: a page of the archive,
//! memory, and the start of a node.
//!
//! Sending millions of messages would take long. So they are written into the store of a stopped
//! node, whose file the others get too. The stores are then ahead of the journal, and would not
//! take new messages; none are sent.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use rustix::fs::{Advice, fadvise};
use xmpp_core::modules::store::{Change, Collection, Data, Record as Stored, Row, RowId};
use xmpp_demo::site::DOMAIN;
use xmpp_store::{Batch, Database as _, Sqlite};
use xmpp_tests::client::Client;
use xmpp_tests::crowd::{USERS, crowd, user};
use xmpp_tests::lab::{Lab, until};

use super::Plan;
use crate::record::{Figure, Figures, Record};
use crate::report::{mebibytes, milliseconds, quantile};
use crate::server::{OURS, Server};

/// The fewest messages with which each user has more than a page.
pub const MIN_MESSAGES: u64 = 2 * PAGE * ARCHIVES;

pub(super) async fn run(
    binary: &Path,
    plan: &Plan,
    record: &mut Record,
    say: &dyn Fn(&str),
) -> Result<()> {
    let mut clusters = Vec::new();
    for &messages in &plan.messages {
        say(&format!("history: writing {messages} messages"));
        let server = Server::chatting(binary, 0).await?;
        record.programs.insert(server.version.clone());
        let history = History {
            messages,
            bytes: plan.bytes,
        };
        history.fill(&server).await?;
        clusters.push((server, history));
    }
    let mut note = |history: &History, figures| {
        record.note(&format!("{} messages", history.messages), OURS, figures);
    };
    // The cold rounds come last, since they empty the system's cache.
    for is_cold in [false, true] {
        for round in 0..usize::from(plan.rounds) {
            say(&format!("history, round {}", round + 1));
            for (server, history) in clusters.iter().cycle().skip(round).take(clusters.len()) {
                server.calm().await;
                note(history, history.read(server, plan.measure, is_cold).await);
                if is_cold {
                    note(history, history.restart(server).await);
                }
            }
        }
    }
    Ok(())
}

/// Messages with numbers from 0, which go to one user after the other. So each row of a page is in
/// another block of the file.
struct History {
    messages: u64,
    bytes: usize,
}

impl History {
    async fn fill(&self, server: &Server) -> Result<()> {
        // The first message of a user makes the collection.
        crowd(USERS, async |number| {
            let (address, mut client) = server.client_of(number, number).await?;
            let note = format!("<message to='{address}'><body>{number}</body></message>");
            client.send(&note).await?;
            client.body().await?;
            drop(client.serve(|_| ()));
            Ok(())
        })
        .await?;
        write_stores(server, |store| self.write(store)).await
    }

    fn write(&self, store: &Sqlite) -> Result<()> {
        let (before, notes) = (store.cursor()?, store.read(0, u64::MAX)?.records);
        let collection_of = |number| {
            let name = format!("{}@", user(number));
            notes.iter().find_map(|note| match &note.change {
                Change::Put(collection, row) if row.peer.starts_with(&name) => Some(*collection),
                _ => None,
            })
        };
        let collections: Option<Vec<_>> = (0..USERS).map(collection_of).collect();
        let collections = collections.context("a user has no archive")?;
        for first in (0..self.messages).step_by(BATCH as usize) {
            let end = self.messages.min(first + BATCH);
            let record = |number| Stored {
                number: before + number + 1,
                change: self.message(number, &collections),
            };
            store.write(&Batch {
                after: before + first,
                through: before + end,
                records: (first..end).map(record).collect(),
            })?;
        }
        Ok(store.sync().map(drop)?)
    }

    fn message(&self, number: u64, collections: &[Collection]) -> Change {
        const TAIL: &str = "</body></message>";
        let owner = (number % ARCHIVES) as usize;
        let (peer, to) = (format!("{}@{DOMAIN}/phone", user(owner ^ 1)), user(owner));
        let mut text = format!(
            "<message xmlns='jabber:client' from='{peer}' to='{to}@{DOMAIN}' type='chat'><body>{number} "
        );
        text += &"x".repeat(self.bytes.saturating_sub(text.len() + TAIL.len()));
        let (id, data) = (id(number), Data((text + TAIL).into()));
        Change::Put(collections[owner], Row { id, peer, data })
    }

    /// Asks for pages at random places for so long, one at a time, as three users on three nodes.
    async fn read(&self, server: &Server, during: Duration, is_cold: bool) -> Result<Figures> {
        let lab = server.lab().context("the cluster is ours")?;
        let mut clients = Vec::new();
        for node in 0..server.nodes.len() {
            let owner = (random()? % ARCHIVES) as usize;
            clients.push((owner as u64, server.client_of(owner, node).await?.1));
        }
        let (mut times, began) = (Vec::new(), Instant::now());
        while began.elapsed() < during {
            for (node, (owner, client)) in clients.iter_mut().enumerate() {
                if is_cold {
                    fadvise(File::open(file(lab, node))?, 0, None, Advice::DontNeed)?;
                }
                times.push(self.page(client, *owner).await?);
                tokio::time::sleep(PAUSE).await;
            }
        }
        for (_, client) in clients {
            drop(client.serve(|_| ()));
        }
        times.sort_unstable();
        let median = milliseconds(quantile(&times, 0.5));
        let memory = server.memory().max().unwrap_or_default();
        Ok(match is_cold {
            true => [(Figure::ColdPageMs, median)].into(),
            false => [
                (Figure::PageMs, median),
                (Figure::NodeMib, mebibytes(memory)),
                (Figure::StoreMib, mebibytes(file(lab, 0).metadata()?.len())),
            ]
            .into(),
        })
    }

    async fn page(&self, client: &mut Client, owner: u64) -> Result<Duration> {
        let place = PAGE + random()? % (self.messages / ARCHIVES - PAGE);
        let number = |place| place * ARCHIVES + owner;
        let began = Instant::now();
        let bodies = client.page(PAGE, &id(number(place)).to_string()).await?;
        let time = began.elapsed();
        let found = bodies
            .iter()
            .map(|body| body.split(' ').next()?.parse().ok());
        ensure!(
            found.eq((place - PAGE..place).map(|place| Some(number(place)))),
            "the page before {} is wrong: {bodies:?}",
            number(place)
        );
        Ok(time)
    }

    /// Kills a follower, and measures until it is ready and has opened its store.
    async fn restart(&self, server: &Server) -> Result<Figures> {
        let lab = server.lab().context("the cluster is ours")?;
        let node = lab.follower().await?;
        server.kill(node).await;
        let began = Instant::now();
        lab.cluster.start_node(node)?;
        until("the node is ready", async || {
            matches!(lab.page(node, "/readyz").await, Ok((200, _)))
                && (lab.status(node).await)
                    .is_ok_and(|it| it.store.is_some_and(|store| store.cursor > self.messages))
        })
        .await?;
        let start = milliseconds(began.elapsed());
        lab.leader().await?;
        Ok([(Figure::StartMs, start)].into())
    }
}

/// Stops the nodes, lets `write` change the first store, copies it to the others, and starts them.
pub(super) async fn write_stores<T>(
    server: &Server,
    write: impl FnOnce(&Sqlite) -> Result<T>,
) -> Result<T> {
    let lab = server.lab().context("the cluster is ours")?;
    let nodes = 0..server.nodes.len();
    until("the stores have synced", async || {
        let is_open = |node| file(lab, node).with_extension("sqlite-shm").exists();
        nodes.clone().all(is_open) && server.has_stored_all().await.unwrap_or(false)
    })
    .await?;

    let cluster = lab.status(0).await?.cluster_id.context("no cluster")?;
    for node in nodes.clone() {
        server.kill(node).await;
    }

    let first = file(lab, 0);
    let written = write(&Sqlite::open(
        first.parent().context("a folder")?,
        &cluster,
    )?)?;
    for copy in nodes.clone().skip(1).map(|node| file(lab, node)) {
        for ending in ["sqlite-wal", "sqlite-shm"] {
            fs::remove_file(copy.with_extension(ending))?;
        }
        fs::copy(&first, &copy)?;
        File::open(copy)?.sync_all()?;
    }

    for node in nodes {
        lab.cluster.start_node(node)?;
    }
    lab.leader().await?;
    Ok(written)
}

pub(super) fn file(lab: &Lab, node: usize) -> PathBuf {
    let dir = &lab.cluster.sites()[node].dir;
    dir.join("store").join(Sqlite::FILE)
}

/// The messages are a second apart, from the year 2020 on. Their tags take as many bytes as real
/// ones.
pub(super) const fn id(number: u64) -> RowId {
    RowId {
        time: 1_600_000_000_000 + 1000 * number,
        tag: number.wrapping_mul(0x9e37_79b9_7f4a_7c15),
    }
}

fn random() -> Result<u64> {
    let bytes = aws_lc_rs::rand::generate(&aws_lc_rs::rand::SystemRandom::new());
    Ok(u64::from_le_bytes(
        bytes.ok().context("no randomness")?.expose(),
    ))
}

const ARCHIVES: u64 = USERS as u64;
const PAGE: u64 = 50;
/// The messages of one transaction.
const BATCH: u64 = 10_000;
/// Keeps the pages below the bytes a second that a node answers, which would otherwise decide their
/// time.
const PAUSE: Duration = Duration::from_millis(5);
