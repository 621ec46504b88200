//! Measures how the cost of a cluster grows with its size, for `xmpp-bench --scale`.
//!
//! Each size gets a new cluster, of three nodes unless their number is what grows. What is added
//! stays idle while pairs of bridges exchange messages, so a stanza should cost the same at every
//! size, and memory, snapshot and start should grow no faster than the size.

use std::any::Any;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context as _, Result, anyhow};
use clap::ValueEnum;
use xmpp_node_api::admin::{Request, Secret};
use xmpp_tests::crowd::{PASSWORD, crowd, put_user};
use xmpp_tests::lab::{Lab, until};
use xmpp_tests::measure::Threads;

use crate::beside::{Part, Plan};
use crate::crowd::processes::Processes;
use crate::load::{self, Load, Mode};
use crate::record::{Figure, Figures, Record};
use crate::report::{mebibytes, milliseconds};
use crate::rooms::{Audience, Talk};
use crate::server::{OURS, Server, Transport};

/// What grows, and to which sizes: `users:1000,10000`, or `users` for the usual ones.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Series {
    cause: Cause,
    sizes: Vec<usize>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Cause {
    Nodes,
    Bytes,
    Bridges,
    Clients,
    Rooms,
    Users,
}

impl std::str::FromStr for Series {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (name, sizes) = text
            .split_once(':')
            .map_or((text, None), |(name, sizes)| (name, Some(sizes)));
        let cause = Cause::from_str(name, false)
            .map_err(|_| format!("{name:?} is none of {}", CAUSES.join(", ")))?;
        let (usual, min, max) = match cause {
            Cause::Nodes => ("1,3,5,7", 1, 7),
            Cause::Bytes => ("300,3000,30000", 150, 100_000),
            Cause::Bridges => ("40,400,4096", 10, 4096),
            Cause::Clients => ("500,5000,50000", 1, 100_000),
            Cause::Rooms => ("10,100,1000", 1, 10_000),
            Cause::Users => ("1000,10000,100000", 1, 500_000),
        };
        let size = |text: &str| text.parse().ok().filter(|size| (min..=max).contains(size));
        let sizes: Option<_> = sizes.unwrap_or(usual).split(',').map(size).collect();
        let sizes = sizes.ok_or_else(|| format!("{name} must be numbers from {min} to {max}"))?;
        Ok(Self { cause, sizes })
    }
}

/// Measures each size of a series.
pub(crate) async fn run(
    binary: &Path,
    series: &Series,
    plan: &Plan,
    say: &dyn Fn(&str),
) -> Result<Record> {
    let name = format!("{:?}", series.cause).to_lowercase();
    let mut record = Record::new(Part::Scale, plan)?;
    record.name = format!("scale-{name}");
    for &size in &series.sizes {
        let mut case = format!("{name}: {size}");
        say(&format!("scale, {case}"));
        let size_of = |cause, usual| if series.cause == cause { size } else { usual };
        let server = Server::ours(binary, size_of(Cause::Nodes, 3).try_into()?, plan.pairs).await?;
        let lab = server.lab().context("the cluster is ours")?;
        record.programs.insert(server.version.clone());
        let filled = fill(&server, lab, series.cause, size).await;
        if let Ok((_, connected)) = &filled
            && let Some(Processes {
                nodes: nodes @ 2.., ..
            }) = connected.downcast_ref()
        {
            case += &format!(" on {nodes} nodes");
        }
        let mut note = |figures| record.note(&case, OURS, figures);
        match filled {
            Ok((figures, mut connected)) => {
                note(Ok(figures));
                for _ in 0..plan.rounds {
                    note(loads(&server, size_of(Cause::Bytes, plan.bytes), plan.measure).await);
                }
                if connected
                    .downcast_mut()
                    .is_some_and(|clients| !Processes::are_all_there(clients))
                {
                    note(Err(anyhow!("idle clients have lost their streams")));
                }
                note(snapshot_and_start(&server, lab).await);
            }
            Err(error) => note(Err(error)),
        }
    }
    Ok(record)
}

/// Lets the cluster grow to a size. Also returns what keeps the connections open.
async fn fill(
    server: &Server,
    lab: &Lab,
    cause: Cause,
    size: usize,
) -> Result<(Figures, Box<dyn Any>)> {
    if matches!(cause, Cause::Clients | Cause::Rooms) {
        server.clients().await?;
    }
    let before = Threads::of(server.pids());
    let connected: Box<dyn Any> = match cause {
        Cause::Nodes | Cause::Bytes => Box::new(()),
        Cause::Bridges => {
            let add = async |number| {
                let (name, node) = (format!("idle{number}"), number % server.nodes.len());
                let config = server.bridge(&name, node, Transport::Tls);
                let secret = Some(Secret::new(PASSWORD.to_owned()));
                lab.cluster
                    .call(node, &Request::PutBridge { name, secret })
                    .await?;
                lab.bridge_of(config).await
            };
            Box::new(crowd(size.saturating_sub(lab.cluster.bridges().len()), add).await?)
        }
        Cause::Clients => Box::new(Processes::connect(server, size).await?),
        Cause::Rooms => Box::new(
            Audience::enter(
                server,
                Talk {
                    rooms: size,
                    occupants: 10,
                    rate: 1,
                },
            )
            .await?,
        ),
        Cause::Users => Box::new(
            crowd(size, async |number| {
                put_user(lab, &format!("idle{number}")).await
            })
            .await?,
        ),
    };
    let mut figures = Figures::from([(
        Figure::NodeMib,
        mebibytes(server.memory().max().unwrap_or_default()),
    )]);
    if !matches!(cause, Cause::Nodes | Cause::Bytes) {
        figures.insert(Figure::AddMs, milliseconds(before.since()) / size as f64);
    }
    Ok((figures, connected))
}

async fn loads(server: &Server, bytes: usize, during: Duration) -> Result<Figures> {
    let rest = server.busy(during).await;
    let carry = async |mode| {
        server
            .carry(
                server.bridge_pairs(Transport::Tls).await?,
                Load { mode, bytes },
                during,
            )
            .await
    };
    let (steady, spent) = carry(Mode::Rate(1000)).await?;
    let (peak, _) = carry(Mode::Window(64)).await?;
    Ok([
        (Figure::CpuUs, spent.each(steady.received).cpu_us),
        (Figure::P99Ms, steady.p99_us as f64 / 1000.0),
        (Figure::MostPerSecond, peak.per_second),
        (Figure::RestPercent, rest),
        (Figure::Lost, (steady.lost + peak.lost) as f64),
        (Figure::Disorder, (steady.disorder + peak.disorder) as f64),
    ]
    .into())
}

/// Fills the log until a node writes a snapshot, then kills that node and starts it again.
async fn snapshot_and_start(server: &Server, lab: &Lab) -> Result<Figures> {
    let node = lab.follower().await?;
    let (path, began) = (
        lab.cluster.sites()[node]
            .dir
            .join("snapshots/state.snapshot"),
        SystemTime::now(),
    );
    let written = until("a snapshot is written", async || {
        path.metadata()
            .and_then(|file| file.created())
            .is_ok_and(|created| created > began)
    });
    // Few stanzas are under way, so they add little to the snapshot.
    let load = Load {
        mode: Mode::Window(2),
        bytes: 20_000,
    };
    load::run(
        server.bridge_pairs(Transport::Tls).await?,
        load,
        Duration::ZERO,
        written,
    )
    .await?
    .1?;
    let pause = lab.metric(node, "xmpp_raft_snapshot_pause_seconds").await?;
    server.kill(node).await;
    // The file was created, written, synced and renamed; the renaming is the last change of its
    // inode.
    let file = path.metadata()?;
    let renamed = SystemTime::UNIX_EPOCH
        + Duration::new(file.ctime().try_into()?, file.ctime_nsec().try_into()?);

    let began = Instant::now();
    lab.cluster.start_node(node)?;
    until("the node is ready", async || {
        matches!(lab.page(node, "/readyz").await, Ok((200, _)))
    })
    .await?;
    Ok([
        (Figure::StartMs, milliseconds(began.elapsed())),
        (Figure::SnapshotMib, mebibytes(file.len())),
        (
            Figure::SnapshotMs,
            milliseconds(renamed.duration_since(file.created()?)?),
        ),
        (Figure::SnapshotPauseMs, pause * 1000.0),
    ]
    .into())
}

/// Everything that can grow, as the command line names it.
pub const CAUSES: [&str; 6] = ["nodes", "bytes", "bridges", "clients", "rooms", "users"];
