//! The parts with thousands of streams. Each has servers of its own, on which every client is
//! another user.
//!
//! The clients log in anew for each turn, so that those of one server do not disturb the turn of
//! another.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use xmpp_tests::client::Client;
use xmpp_tests::crowd::crowd;

use super::comparison::{Comparison, exchange, usage};
use super::conference::Conferences;
use super::{Part, Plan, build_name, morning};
use crate::crowd::processes::Processes;
use crate::crowd::{back_as, handshakes};
use crate::load::{Ends, Load, Mode};
use crate::measure::Meter;
use crate::peers::Peer;
use crate::population::Population;
use crate::record::{Figure, Figures, Record};
use crate::server::{Server, Transport};

/// Starts the servers of a part, and measures it.
pub(super) async fn run(
    part: Part,
    (binary, builds): (&Path, &[PathBuf]),
    plan: &Plan,
    say: &dyn Fn(&str),
) -> Result<Record> {
    let clients = plan.crowd.unwrap_or(match part {
        Part::Busy => 2000,
        Part::Conference => 500,
        Part::Calls => 100 * CALL,
        Part::Resume => 10_000,
        Part::Idle => 15_000,
        _ => 5000,
    });
    let population = match part {
        Part::Large => Population::USUAL,
        Part::Morning => Population::new(clients, CONTACTS),
        _ => Population::new(clients, 0),
    };
    say(&format!(
        "starting this server with {} users",
        population.users
    ));
    let mut servers = vec![Server::ours_with(binary, population).await?];
    for (build, number) in builds.iter().zip(1..) {
        say(&format!("starting {}", build_name(build, number)));
        let mut server = Server::ours_with(build, population).await?;
        server.name = build_name(build, number);
        servers.push(server);
    }
    let folder = tempfile::tempdir()?;
    if let Some(threads) = plan.threads {
        let mut server =
            Server::ours_with(&with_threads(binary, threads, folder.path())?, population).await?;
        server.name = format!("with {threads} threads");
        servers.push(server);
    }
    // No peer keeps a session when its node dies.
    let suits = |peer: &&Peer| peer.package().is_some() && part != Part::Resume;
    for &peer in plan.peers.iter().filter(suits) {
        say(&format!("starting {}", peer.name()));
        servers.push(Server::peer_with(peer, population).await?);
    }
    let mut turns = Comparison::new(part, plan, servers.iter().collect(), say).await?;
    let case = |name: String| [(name, ())];
    match part {
        Part::Morning => {
            let case = case(format!("{clients} users, {} contacts", population.contacts));
            let measure = async |server: &Server, ()| morning::measure(server, population).await;
            turns.take(&case, measure).await;
        }
        Part::Conference | Part::Calls => {
            let has_jingle = part == Part::Calls;
            let seats = if has_jingle {
                CALL.min(clients)
            } else {
                clients
            };
            let size = Conferences {
                rooms: clients / seats,
                seats,
                has_jingle,
            };
            let measure = async |server: &Server, ()| size.measure(server, plan.measure).await;
            let case = case(format!("{} x {seats}", size.rooms));
            turns.take(&case, measure).await;
        }
        Part::Resume => {
            let measure = async |server: &Server, ()| resume(server, clients).await;
            turns
                .take(&case(format!("{clients} clients")), measure)
                .await;
        }
        Part::Idle => idle(&servers, clients, plan, &mut turns.record, say).await?,
        _ => messages(&mut turns, clients, plan).await,
    }
    Ok(turns.record)
}

/// Writes a script into the folder that runs the program with so many threads for streams.
fn with_threads(binary: &Path, threads: u8, folder: &Path) -> Result<PathBuf> {
    symlink(binary.canonicalize()?, folder.join("xmpp-node.program"))?;
    let script = folder.join("xmpp-node");
    fs::write(
        &script,
        format!("#!/bin/sh\nXMPP_NODE_THREADS={threads} exec \"$0.program\" \"$@\"\n"),
    )?;
    fs::set_permissions(&script, Permissions::from_mode(0o700))?;
    Ok(script)
}

async fn messages(turns: &mut Comparison<'_>, clients: usize, plan: &Plan) {
    let part = turns.record.part;
    let (usual, bytes) = match part {
        Part::Chatter => (Mode::Rate(clients.div_ceil(PAUSE) as u32), plan.bytes),
        Part::Large => (Mode::Window(64), LARGE_BYTES),
        _ => (Mode::Window(1), plan.bytes),
    };
    turns.record.bytes = bytes;
    let modes = match &plan.crowd_modes[..] {
        [] => &[usual],
        given => given,
    };
    let named = |&mode: &Mode| match part {
        Part::Large => (format!("{mode}, {bytes} bytes"), (mode, true)),
        _ => (format!("{mode}, {clients} clients"), (mode, true)),
    };
    let mut cases: Vec<_> = modes.iter().map(named).collect();
    if part == Part::Busy {
        let unmanaged = |(name, (mode, _))| (format!("{name} without XEP-0198"), (mode, false));
        cases.extend(modes.iter().map(named).map(unmanaged));
    }
    let measure = async |server: &Server, (mode, is_managed): (Mode, bool)| {
        let ends = match part {
            _ if !is_managed => Ends::Clients(unmanaged_sessions(server, clients / 2 * 2).await?),
            Part::Large => server.bridge_pairs(Transport::Tls).await?,
            Part::Feed => Ends::Feed(
                Box::new(server.bridge("cb1", server.first().await?, Transport::Tls)),
                sessions(server, clients).await?,
            ),
            _ => Ends::Clients(sessions(server, clients / 2 * 2).await?),
        };
        exchange(server, ends, Load { mode, bytes }, plan.measure).await
    };
    turns.take(&cases, measure).await;
}

/// A session for each of the first users, on one node after the other.
pub(super) async fn sessions(server: &Server, users: usize) -> Result<Vec<(String, Client)>> {
    let clients = crowd(users, async |user| server.client_of(user, user).await).await?;
    server.calm().await;
    Ok(clients)
}

/// A session without XEP-0198 for each of the first users, on one node after the other.
async fn unmanaged_sessions(server: &Server, users: usize) -> Result<Vec<(String, Client)>> {
    let all = server.clients().await?;
    let at = |user: usize| server.nodes[user % server.nodes.len()].client;
    let clients = crowd(users, async |user| {
        all.unmanaged_session(at(user), user).await
    })
    .await?;
    server.calm().await;
    Ok(clients)
}

async fn resume(server: &Server, clients: usize) -> Result<Figures> {
    let (lab, all) = (server.lab().context("ours")?, server.clients().await?);
    let bare = handshakes(server, clients).await?;
    let victim = server.first().await?;
    let returned = back_as(lab, all, 1, clients, MESSAGES).await;
    if lab.cluster.ended()[victim] {
        server.revive(victim).await?;
    }
    let (returned, spent) = returned?;
    let mut figures = usage(server, spent);
    figures.extend([
        (Figure::CpuS, spent.cpu_us / 1e6),
        (Figure::HandshakesS, bare.as_secs_f64()),
        (
            Figure::TimesHandshakes,
            spent.cpu_us / 1e6 / bare.as_secs_f64(),
        ),
        (Figure::P50Ms, returned.p50_ms),
        (Figure::DoneS, returned.max_ms / 1000.0),
        (Figure::Retries, returned.retries.into()),
        (Figure::Elections, returned.elections as f64),
        (Figure::Disorder, returned.wrong as f64),
    ]);
    Ok(figures)
}

/// Servers at rest do not disturb each other, so all are measured at once.
async fn idle(
    servers: &[Server],
    clients: usize,
    plan: &Plan,
    record: &mut Record,
    say: &dyn Fn(&str),
) -> Result<()> {
    let mut crowds = Vec::new();
    for server in servers {
        say(&format!("idle: clients log in, {}", server.name));
        crowds.push(Processes::connect(server, clients).await?);
        server.calm().await;
    }
    let during = plan.idle_measure;
    record.seconds = during.as_secs_f64();
    for round in 1..=plan.rounds {
        say(&format!("idle, round {round}"));
        let meters: Vec<_> = servers.iter().map(|it| Meter::start(it.pids())).collect();
        tokio::time::sleep(during).await;
        let all: Vec<_> = meters.into_iter().map(Meter::stop).collect();
        for ((server, spent), crowd) in servers.iter().zip(all).zip(&mut crowds) {
            let figures = || {
                ensure!(crowd.are_all_there(), "clients have lost their streams");
                let (spent, seconds) = (spent(), during.as_secs_f64());
                let mut figures = usage(server, spent);
                figures.insert(Figure::RestPercent, spent.busiest_cpu_us / 1e4 / seconds);
                figures.insert(Figure::CpuS, spent.cpu_us / 1e6);
                Ok(figures)
            };
            record.note(&format!("{clients} clients"), &server.name, figures());
        }
    }
    Ok(())
}

/// The contacts of each user in the morning.
const CONTACTS: usize = 50;
/// The participants of a small conference.
const CALL: usize = 8;
/// The seconds between two messages of a client that chats a little.
const PAUSE: usize = 5;
const LARGE_BYTES: usize = 30_000;
/// The messages to each client whose node dies: one before that, and one after it.
const MESSAGES: usize = 2;
