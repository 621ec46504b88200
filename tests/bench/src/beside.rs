//! Measures three nodes of this server beside others: the same load, by turns, in one run.
//!
//! The servers start once, and each gets each load once in every round. So other work on the
//! machine affects all servers alike. Each part has a [`Record`] of its own, which is kept as soon
//! as the part has ended.

mod api;
mod chat;
mod comparison;
mod conference;
mod conversations;
mod crowds;
mod day;
mod federation;
mod history;
mod isolation;
mod morning;
mod pubsub;
mod sizing;
pub mod soak;
mod store_check;
mod tally;
mod user_search;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Result;
use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use xmpp_demo::files::find_binary;

use self::comparison::Comparison;
pub use self::history::MIN_MESSAGES;
use crate::company::Size;
use crate::failover;
use crate::load::Mode;
use crate::peers::Peer;
use crate::record::{Figure, Record, Records};
use crate::rooms::Talk;
use crate::scale::{self, Series};
use crate::server::{OURS, Server, Transport, version};

/// What to compare.
#[derive(Debug, Clone)]
pub struct Plan {
    /// The parts; they run in the order of [`Part`].
    pub parts: Vec<Part>,
    /// The other servers.
    pub peers: Vec<Peer>,
    /// Other builds of `xmpp-node`: the programs, or their folders.
    pub builds: Vec<PathBuf>,
    /// Modes of load.
    pub modes: Vec<Mode>,
    /// Modes of load in [`Part::Archive`] and [`Part::Api`].
    pub archive_modes: Vec<Mode>,
    /// Modes of load in the parts of [`Part::CROWDS`] that have one, and in those with federation;
    /// without any, each has its usual one.
    pub crowd_modes: Vec<Mode>,
    /// Clients in each part of [`Part::CROWDS`], at least 2; without it, each has its usual
    /// number.
    pub crowd: Option<usize>,
    /// The parts also measure this build with this many threads for streams.
    pub threads: Option<u8>,
    /// Duration of each measurement of [`Part::Idle`].
    pub idle_measure: Duration,
    /// The messages in the stores of [`Part::History`].
    pub messages: Vec<u64>,
    /// The size of each store in [`Part::StoreCheck`].
    pub store_mib: u64,
    /// The company of [`Part::Day`] and [`Part::Sizing`].
    pub company: Size,
    /// Concurrent logins or conversations in [`Part::Day`].
    pub at_once: usize,
    /// The devices of each person in [`Part::Day`].
    pub devices: usize,
    /// Whether one member of our cluster is down during [`Part::Day`].
    pub member_down: bool,
    /// Whether [`Part::Day`] ends with a snapshot and the kill of our leader.
    pub kill_member: bool,
    /// Whether [`Part::Day`] skips this build.
    pub peers_only: bool,
    /// The maximum duration of [`Part::Day`] or [`Part::Sizing`] on one server.
    pub timeout: Duration,
    /// Whether [`Part::Builds`] also has this build with the services for chat.
    pub chat: bool,
    /// How bridges connect.
    pub transports: Vec<Transport>,
    /// Duration of each measurement.
    pub measure: Duration,
    /// Measurements of each case on each server.
    pub rounds: u8,
    /// Pairs of bridges or clients.
    pub pairs: u8,
    /// Bytes of a message.
    pub bytes: usize,
    /// Clients that log in to each server, in all rounds together.
    pub clients: usize,
    /// What is said in chat rooms.
    pub talks: Vec<Talk>,
    /// Kills of the leader in [`Part::Failover`].
    pub kills: u32,
    /// The sizes of [`Part::Scale`].
    pub scale: Vec<Series>,
    /// The folder for records and plots.
    pub keep: Option<PathBuf>,
}

/// A part of the comparison. Those that measure memory come before loads that leave free memory
/// behind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Part {
    /// A company logs in, and chats in pairs and rooms.
    Day,
    /// Memory, snapshots and failover of a cluster that holds a company.
    Sizing,
    /// 5000 clients, each of which sends a message every five seconds.
    Chatter,
    /// 2000 clients, each with one message under way, with and without XEP-0198.
    Busy,
    /// One bridge writes to 5000 clients.
    Feed,
    /// 5000 users with 50 contacts log in and send presence.
    Morning,
    /// 500 people enter one conference.
    Conference,
    /// 100 conferences of 8 begin, with Jingle.
    Calls,
    /// Stanzas of 30 kB between bridges.
    Large,
    /// The node of 10 000 clients dies, and they resume their sessions.
    Resume,
    /// A node with 15 000 idle clients.
    Idle,
    /// Servers without connections.
    Rest,
    /// Logins, and the memory of idle clients.
    Login,
    /// Messages between bridges.
    Bridges,
    /// Messages between clients.
    Clients,
    /// A node of each cluster is killed under load.
    Killed,
    /// Messages in chat rooms.
    Rooms,
    /// Messages between 20 clients, or those of `--crowd`, all of which are archived.
    Archive,
    /// The same between two federated servers.
    Federation,
    /// Archived messages that a back end sends over HTTPS, and the delay of their webhook.
    Api,
    /// Events for 1000 subscribers, or those of `--crowd`, and publications in a full node.
    Pubsub,
    /// The throughput of one cluster and of two federated ones, each on its own core.
    Clusters,
    /// Archived messages, with and without uploads beside them.
    Uploads,
    /// Pages of small and large archives, and the memory and start of their nodes.
    History,
    /// The list of conversations of users with large archives or many rooms.
    Conversations,
    /// A search among 10 000 users, or those of `--crowd`.
    UserSearch,
    /// The speed and the cost of the background check of large stores.
    StoreCheck,
    /// The latency of other users while one user, or 100 guests, send expensive requests.
    Isolation,
    /// Messages between bridges, beside the builds of `--build`.
    Builds,
    /// Many kills of our leader.
    Failover,
    /// Our cost against the sizes of `--scale`.
    Scale,
}

impl Part {
    /// The parts that measure peers. All but the last three share their servers.
    pub const WITH_PEERS: [Self; 9] = [
        Self::Rest,
        Self::Login,
        Self::Bridges,
        Self::Clients,
        Self::Killed,
        Self::Rooms,
        Self::Archive,
        Self::Federation,
        Self::Api,
    ];

    /// The parts that measure both peers and other builds, on servers of their own.
    pub const CROWDS: [Self; 9] = [
        Self::Chatter,
        Self::Busy,
        Self::Feed,
        Self::Morning,
        Self::Conference,
        Self::Calls,
        Self::Large,
        Self::Resume,
        Self::Idle,
    ];

    /// Whether the part starts its own servers, including those of `--build`.
    pub fn has_builds(self) -> bool {
        Self::CROWDS.contains(&self) || matches!(self, Self::Day | Self::Sizing)
    }

    fn suits(self, server: &Server) -> bool {
        let is_floor = [Peer::Relay, Peer::BareLog]
            .iter()
            .any(|peer| peer.name() == server.name);
        match self {
            Self::Bridges => true,
            Self::Killed => !is_floor && server.nodes.len() > 1,
            _ => !is_floor,
        }
    }
}

/// Makes all measurements. Calls `say` with the progress. A measurement that fails is noted, and
/// the others go on.
///
/// # Errors
/// If a server is not installed or does not start, or a record cannot be kept.
pub async fn run(plan: &Plan, say: &dyn Fn(&str)) -> Result<Records> {
    let binary = find_binary(None)?;
    let builds = plan
        .builds
        .iter()
        .map(|path| program(path))
        .collect::<Result<Vec<_>>>()?;
    let mut records = Records::new(plan.keep.clone())?;
    let mut servers = Vec::new();
    for &part in Part::value_variants()
        .iter()
        .filter(|part| plan.parts.contains(part))
    {
        if part.has_builds()
            || matches!(
                part,
                Part::Federation | Part::Api | Part::Pubsub | Part::Clusters
            )
        {
            servers.clear();
            records.add(run_alone(part, (&binary, &builds), plan, say).await?)?;
            continue;
        }
        if part == Part::Archive || !Part::WITH_PEERS.contains(&part) {
            servers.clear();
        } else if servers.is_empty() {
            servers.push(Server::ours(&binary, 3, plan.pairs).await?);
            for &peer in &plan.peers {
                if peer == Peer::BareLog && plan.pairs > 1 {
                    say("the bare log is left out: it serves only one pair");
                    continue;
                }
                say(&format!("starting {}", peer.name()));
                servers.push(Server::peer(peer, plan.pairs, false).await?);
            }
        }
        if matches!(part, Part::Archive | Part::Uploads) {
            servers.push(Server::chatting(&binary, 0).await?);
        }
        if part == Part::Archive && plan.peers.is_empty() {
            for (build, number) in builds.iter().zip(1..) {
                let mut server = Server::chatting(build, 0).await?;
                server.name = build_name(build, number);
                servers.push(server);
            }
        }
        if part == Part::Archive {
            for peer in archiving(&plan.peers) {
                say(&format!("starting {} with an archive", peer.name()));
                servers.push(Server::peer(peer, 1, true).await?);
            }
        }
        if part == Part::Builds {
            servers.push(Server::ours(&binary, 3, plan.pairs).await?);
            if plan.chat {
                let mut server = Server::chatting(&binary, plan.pairs).await?;
                "with chat".clone_into(&mut server.name);
                servers.push(server);
            }
            for (build, number) in builds.iter().zip(1..) {
                let mut server = Server::ours(build, 3, plan.pairs).await?;
                server.name = build_name(build, number);
                servers.push(server);
            }
        }
        let suited = servers.iter().filter(|server| part.suits(server)).collect();
        let mut comparison = Comparison::new(part, plan, suited, say).await?;
        match part {
            Part::Rest => comparison.rest().await,
            Part::Login => comparison.login().await,
            Part::Bridges => comparison.bridges(&plan.transports).await,
            Part::Builds => comparison.bridges(&[Transport::Tls]).await,
            Part::Clients => comparison.clients().await,
            Part::Killed => comparison.killed().await,
            Part::Rooms => comparison.rooms().await,
            Part::Archive => {
                let named = |&mode| (case(mode, Transport::Tls), (mode, 0, chat::LOCAL));
                let cases: Vec<_> = plan.archive_modes.iter().map(named).collect();
                comparison.chat(&cases).await;
            }
            Part::Uploads => {
                let named = |uploads| {
                    (
                        format!("{uploads} uploads"),
                        (Mode::Rate(500), uploads, chat::LOCAL),
                    )
                };
                comparison.chat(&[0, 6].map(named)).await;
            }
            Part::History => history::run(&binary, plan, &mut comparison.record, say).await?,
            Part::Conversations => {
                conversations::run(&binary, plan, &mut comparison.record, say).await?;
            }
            Part::UserSearch => {
                user_search::run(&binary, plan, &mut comparison.record, say).await?;
            }
            Part::StoreCheck => {
                store_check::run(&binary, plan, &mut comparison.record, say).await?
            }
            Part::Isolation => isolation::run(&binary, plan, &mut comparison.record, say).await?,
            Part::Failover => kill_leaders(plan.kills, &mut comparison.record, say).await?,
            Part::Scale => {
                for series in &plan.scale {
                    records.add(scale::run(&binary, series, plan, say).await?)?;
                }
            }
            _ => unreachable!("the parts with their own servers have ended above"),
        }
        records.add(comparison.record)?;
    }
    Ok(records)
}

/// Runs a part that starts its own servers.
async fn run_alone(
    part: Part,
    programs: (&Path, &[PathBuf]),
    plan: &Plan,
    say: &dyn Fn(&str),
) -> Result<Record> {
    match part {
        Part::Day => day::run(programs, plan, say).await,
        Part::Sizing => sizing::run(programs, plan, say).await,
        Part::Federation => federation::cost(programs.0, plan, say).await,
        Part::Api => api::run(programs.0, plan, say).await,
        Part::Pubsub => pubsub::run(programs.0, plan, say).await,
        Part::Clusters => federation::growth(programs.0, plan, say).await,
        _ => crowds::run(part, programs, plan, say).await,
    }
}

/// The variants of these peers that have an archive.
fn archiving(peers: &[Peer]) -> impl Iterator<Item = Peer> {
    let variants = peers.iter().flat_map(|peer| match peer {
        Peer::Ejabberd => &[Peer::Ejabberd][..],
        Peer::Prosody => &[Peer::Prosody, Peer::ProsodyWal],
        _ => &[],
    });
    variants.copied()
}

fn build_name(build: &Path, number: usize) -> String {
    let folder = build.parent().and_then(Path::file_name).unwrap_or_default();
    format!("build {number} ({})", folder.display())
}

fn program(path: &Path) -> Result<PathBuf> {
    let path = match path.is_dir() {
        true => path.join("xmpp-node"),
        false => path.to_owned(),
    };
    Ok(find_binary(Some(std::path::absolute(path)?))?)
}

async fn kill_leaders(kills: u32, record: &mut Record, say: &dyn Fn(&str)) -> Result<()> {
    let plan = failover::Plan {
        kinds: vec![failover::Kind::Leader],
        round_trip: None,
        each: kills,
        rate: 1000,
        freeze: Duration::ZERO,
        within: Duration::MAX,
    };
    let report = failover::run(&plan, say).await?;
    record.programs.insert(version(&find_binary(None)?));
    let [p50, p99, longest] = report.longest_ms;
    let figures = [
        (Figure::Kills, report.faults as f64),
        (Figure::P50Ms, p50),
        (Figure::P99Ms, p99),
        (Figure::GapMs, longest),
        (Figure::Lost, (report.unaccounted + report.errors) as f64),
        (
            Figure::Disorder,
            (report.duplicates + report.out_of_order) as f64,
        ),
    ];
    record.note(
        &case(Mode::Rate(plan.rate), Transport::Tls),
        OURS,
        Ok(figures.into()),
    );
    record.failures.extend(report.complaints);
    Ok(())
}

/// The name of a load in results.
pub(crate) fn case(mode: Mode, transport: Transport) -> String {
    match transport {
        Transport::Tls => format!("{mode}, TLS"),
        Transport::Plain => format!("{mode}, plain"),
    }
}
