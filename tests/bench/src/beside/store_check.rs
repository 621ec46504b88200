//! Measures the background check of three large stores: its speed, its CPU time and memory, and the
//! latency of messages beside it.
//!
//! A whole pass takes hours. So each measurement restarts the nodes with a saved progress that
//! selects one phase of a pass, or none, and projects the duration of that phase from its speed.
//! The stores are filled as in [`super::history`]. Only their first archives get a search index,
//! which takes long to build; a measurement fails if it gets beyond them.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};
use xmpp_core::modules::store::{Change, Collection, Content, Data, Record as Stored, Row};
use xmpp_demo::site::DOMAIN;
use xmpp_node_api::status::StorePass;
use xmpp_node_api::time::Timestamp;
use xmpp_store::{Batch, Database as _, IndexCheck, Sqlite};
use xmpp_tests::lab::{Lab, until};
use xmpp_tests::measure::memory;

use super::Plan;
use super::comparison::deliveries;
use super::history::{file, id, write_stores};
use crate::load::{Load, Mode};
use crate::record::{Figure, Figures, Record};
use crate::report::mebibytes;
use crate::server::{OURS, Server, Transport};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Idle,
    Records,
    Indexes,
}

pub(super) async fn run(
    binary: &Path,
    plan: &Plan,
    record: &mut Record,
    say: &dyn Fn(&str),
) -> Result<()> {
    let server = Server::chatting(binary, plan.pairs).await?;
    let lab = server.lab().context("the cluster is ours")?;
    record.programs.insert(server.version.clone());

    say(&format!("store check: writing {} MiB", plan.store_mib));
    let rows = write_stores(&server, |store| fill(store, &file(lab, 0), plan)).await?;

    for round in 0..usize::from(plan.rounds) {
        say(&format!("store check of {rows} rows, round {}", round + 1));
        for (case, phase) in CASES.into_iter().cycle().skip(round).take(CASES.len()) {
            restart(&server, lab, &progress(phase, rows)).await?;
            record.note(case, OURS, measure(&server, lab, plan, phase, rows).await);
        }
    }
    Ok(())
}

/// Writes messages until the file has its size, and returns the cursor.
fn fill(store: &Sqlite, path: &Path, plan: &Plan) -> Result<u64> {
    let texts: Vec<Data> = (0..TEXTS).map(|seed| text(seed, plan.bytes)).collect();
    let message = |number: u64| {
        // Neighbours in an archive are in different blocks of the file, as in a real store.
        let archive = number / GROUP_ROWS * GROUP_ARCHIVES + number % GROUP_ARCHIVES;
        let collection = Collection {
            content: Content::Messages,
            number: 1 + archive,
        };
        let row = Row {
            id: id(number),
            peer: PEER.to_owned(),
            data: texts[(number % TEXTS) as usize].clone(),
        };
        Stored {
            number,
            change: Change::Put(collection, row),
        }
    };

    let mut cursor = store.cursor()?;
    while path.metadata()?.len() < plan.store_mib << 20 {
        let is_indexed = cursor < GROUP_ROWS;
        let through = cursor + BATCH;
        let records = (cursor + 1..=through).map(message).collect();
        cursor = store.write(&Batch {
            after: cursor,
            through,
            records,
        })?;

        while is_indexed && store.index()? {}
    }

    // The nodes would index the other archives during the measurements.
    rusqlite::Connection::open(path)?.execute("DELETE FROM unindexed", [])?;
    Ok(store.sync()?)
}

/// A message of at least this size. Its body has twelve random words for the search index.
fn text(seed: u64, bytes: usize) -> Data {
    let mut random = fastrand::Rng::with_seed(seed);
    let mut word = || (0..5).map(|_| random.lowercase()).collect::<String>();
    let body = Vec::from_iter((0..12).map(|_| word())).join(" ");

    let head =
        format!("<message xmlns='jabber:client' from='{PEER}' to='bob@{DOMAIN}' type='chat' id='");
    let tail = format!("'><body>{body}</body></message>");
    let padding = "x".repeat(bytes.saturating_sub(head.len() + tail.len()));
    Data((head + &padding + &tail).into())
}

/// What a node has saved at the start of a phase.
fn progress(phase: Phase, rows: u64) -> Value {
    let now = Timestamp::now();
    let empty = StorePass {
        started: now,
        ended: now,
        ..StorePass::default()
    };
    let after = match phase {
        Phase::Idle => return json!({ "last": empty }),
        Phase::Records => 0,
        Phase::Indexes => rows,
    };

    let indexes = IndexCheck::default();
    json!({
        "tally": empty,
        "pass": { "is_requested": false, "after": after, "end": rows, "indexes": indexes },
    })
}

async fn restart(server: &Server, lab: &Lab, progress: &Value) -> Result<()> {
    for node in 0..server.nodes.len() {
        server.kill(node).await;
        fs::write(progress_file(lab, node), progress.to_string())?;
    }

    for node in 0..server.nodes.len() {
        lab.cluster.start_node(node)?;
    }
    lab.leader().await.map(drop)
}

async fn measure(
    server: &Server,
    lab: &Lab,
    plan: &Plan,
    phase: Phase,
    rows: u64,
) -> Result<Figures> {
    let is_checking = phase != Phase::Idle;
    let first = match is_checking {
        true => Some(saved_beyond(lab, phase, 0).await?),
        false => None,
    };

    let mode = plan
        .crowd_modes
        .first()
        .copied()
        .unwrap_or(Mode::Rate(1000));
    let load = Load {
        mode,
        bytes: plan.bytes,
    };
    let ends = server.bridge_pairs(Transport::Tls).await?;
    let (measured, _) = server.carry(ends, load, plan.measure).await?;

    let mut figures = deliveries(&measured);
    figures.insert(Figure::RestPercent, server.busy(plan.measure / 2).await);
    let peak = server
        .pids()
        .into_iter()
        .filter_map(|pid| memory(pid, "VmHWM:"))
        .max();
    figures.insert(Figure::NodePeakMib, mebibytes(peak.unwrap_or_default()));
    figures.insert(Figure::StoreMib, mebibytes(file(lab, 0).metadata()?.len()));

    for status in lab.all().await? {
        let store = status.store.context("a node has no store")?;
        let is_running = store.check.is_some_and(|it| it.running.is_some());
        ensure!(
            is_running == is_checking && store.problem().is_none(),
            "unexpected state: {store:?}"
        );
    }

    if let Some((before, began)) = first {
        let (done, ended) = saved_beyond(lab, phase, before).await?;
        let limit = if phase == Phase::Indexes {
            rows.min(GROUP_ROWS)
        } else {
            rows
        };
        ensure!(done < limit, "the pass has run out of rows; shorten --for");

        let seconds_per_row = ended.duration_since(began)?.as_secs_f64() / (done - before) as f64;
        figures.insert(
            Figure::ProjectedHours,
            seconds_per_row * rows as f64 / 3600.0,
        );
    }
    Ok(figures)
}

/// Waits until the first node has saved that it has checked more rows than these. Returns their
/// number, and the time of saving.
async fn saved_beyond(lab: &Lab, phase: Phase, rows: u64) -> Result<(u64, SystemTime)> {
    let saved = || {
        let file = File::open(progress_file(lab, 0))?;
        let progress: Value = serde_json::from_reader(&file)?;
        let done = match phase {
            Phase::Indexes => &progress["pass"]["indexes"]["entries"],
            Phase::Records | Phase::Idle => &progress["pass"]["after"],
        };
        anyhow::Ok((
            done.as_u64().context("no pass is running")?,
            file.metadata()?.modified()?,
        ))
    };

    until("the pass advances", async || {
        saved().is_ok_and(|it| it.0 > rows)
    })
    .await?;
    saved()
}

fn progress_file(lab: &Lab, node: usize) -> PathBuf {
    file(lab, node).with_file_name("check.json")
}

const CASES: [(&str, Phase); 3] = [
    ("no pass", Phase::Idle),
    ("comparing records", Phase::Records),
    ("checking indexes", Phase::Indexes),
];
const PEER: &str = "ann@example.test/phone";
/// The number of different messages. It is prime, so that no archive repeats one.
const TEXTS: u64 = 1009;
/// The archives that are filled together. They are short, so that a measurement covers several.
const GROUP_ARCHIVES: u64 = 128;
const GROUP_ROWS: u64 = 500 * GROUP_ARCHIVES;
/// The messages of one transaction.
const BATCH: u64 = GROUP_ROWS / 2;
