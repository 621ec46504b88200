//! Measures a cluster that holds a company while nobody is online: memory, snapshots, disk space,
//! and failover beside an empty cluster.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use tokio::time::{sleep, timeout};
use xmpp_tests::lab::Lab;

use super::{Part, Plan, build_name};
use crate::company::Company;
use crate::company::import::{force_snapshot, healthy, snapshots_after};
use crate::failover::STOOD;
use crate::load::{self, Load, Measured, Mode};
use crate::measure::Usage;
use crate::record::{Figure, Figures, Record};
use crate::report::{mebibytes, milliseconds};
use crate::server::{OURS, Server, Transport};

pub(super) async fn run(
    (binary, builds): (&Path, &[PathBuf]),
    plan: &Plan,
    say: &dyn Fn(&str),
) -> Result<Record> {
    let (company, mut record) = (Company::new(plan.company), Record::new(Part::Sizing, plan)?);
    record.name = format!("sizing-{}", company.people);
    let lean = if plan.company.is_lean { " (lean)" } else { "" };
    let size = format!("{} people{lean}", company.people);
    let others = builds
        .iter()
        .zip(1..)
        .map(|(build, number)| (build_name(build, number), &**build));
    for (name, binary) in [(OURS.to_owned(), binary)].into_iter().chain(others) {
        let say = |line: &str| say(&format!("sizing, {name}: {line}"));
        record.programs.insert(crate::server::version(binary));
        let note = |case: &str, figures: Figures| {
            say(&format!("{case}: {figures:.1?}"));
            record.note(&format!("{size}, {case}"), &name, Ok(figures));
        };
        let ended = timeout(plan.timeout, measure(binary, &company, plan, &say, note)).await;
        if let Err(error) = ended.context("it takes longer than --timeout").flatten() {
            record.note(&size, &name, Err(error));
        }
    }
    Ok(record)
}

async fn measure(
    binary: &Path,
    company: &Company,
    plan: &Plan,
    say: &dyn Fn(&str),
    mut note: impl FnMut(&str, Figures),
) -> Result<()> {
    let server = Server::ours_of(binary, company, say).await?;
    let lab = server.lab().context("the cluster is ours")?;
    note("after a restart", memory(&Usage::now(&server)));

    let usage = Usage::start(&server)?;
    sleep(plan.measure).await;
    let mut figures = memory(&usage);
    figures.extend(disk(lab)?);
    note("at rest", figures);

    let usage = Usage::start(&server)?;
    force_snapshot(lab, company).await?;
    let mut figures = usage.figures();
    figures.retain(|figure, _| matches!(figure, Figure::CpuS | Figure::WrittenMib));
    figures.extend(memory(&usage));
    note("snapshot after an erasure", figures);

    let empty = Server::chatting(binary, 1).await?;
    for _ in 0..plan.rounds {
        note("leader killed", kill_leader(&server).await?);
        note(
            "leader of an empty cluster killed",
            kill_leader(&empty).await?,
        );
    }
    drop(empty);

    // The log is kept in memory, and is longest just before a regular snapshot.
    let (usage, ends) = (
        Usage::start(&server)?,
        server.bridge_pairs(Transport::Tls).await?,
    );
    let applied = lab.metric(0, "xmpp_raft_applied_index").await?;
    let load = Load {
        mode: Mode::Window(8),
        bytes: 20_000,
    };
    let snapshots = snapshots_after(lab, applied);
    let (measured, written) = load::run(ends, load, Duration::ZERO, snapshots).await?;
    written?;
    let mut figures = memory(&usage);
    figures.extend(deliveries(&measured));
    note("snapshot of a full log", figures);
    Ok(())
}

fn memory(usage: &Usage<'_>) -> Figures {
    let mut figures = usage.figures();
    figures.retain(|figure, _| {
        matches!(
            figure,
            Figure::NodeMib | Figure::SmallestMib | Figure::NodePeakMib
        )
    });
    figures
}

fn disk(lab: &Lab) -> Result<Figures> {
    let size = |folder| {
        let files = fs::read_dir(lab.cluster.sites()[0].dir.join(folder))?;
        let bytes: Result<u64> = files.map(|file| Ok(file?.metadata()?.len())).sum();
        bytes.map(mebibytes)
    };
    Ok([
        (Figure::SnapshotMib, size("snapshots")?),
        (Figure::StoreMib, size("store")?),
    ]
    .into())
}

/// The longest gap between two bridges, one of which is on the leader, and the time until that node
/// is back.
async fn kill_leader(server: &Server) -> Result<Figures> {
    let lab = server.lab().context("the cluster is ours")?;
    let (leader, ends) = (
        healthy(lab).await?,
        server.bridge_pairs(Transport::Tls).await?,
    );
    let load = Load {
        mode: Mode::Rate(1000),
        bytes: 300,
    };
    let fault = async {
        server.kill(leader).await;
        sleep(STOOD).await;
    };
    let (measured, ()) = load::run(ends, load, STOOD, fault).await?;
    let began = Instant::now();
    lab.cluster.start_node(leader)?;
    healthy(lab).await?;
    let start = milliseconds(began.elapsed());
    server.calm().await;
    let mut figures = deliveries(&measured);
    figures.insert(Figure::StartMs, start);
    Ok(figures)
}

fn deliveries(measured: &Measured) -> Figures {
    Figures::from([
        (Figure::GapMs, measured.gap_us as f64 / 1000.0),
        (Figure::Lost, measured.lost as f64),
        (Figure::Disorder, measured.disorder as f64),
    ])
}
