//! Users at two federated servers chat, and both servers archive every message.

use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};

use super::chat::{LOCAL, Placement, USERS};
use super::comparison::Comparison;
use super::{Part, Plan, archiving, case};
use crate::load::Mode;
use crate::record::Record;
use crate::server::{Server, Transport};

/// The cost of a federated message to sender and receiver together, beside that of the peers.
pub(super) async fn cost(binary: &Path, plan: &Plan, say: &dyn Fn(&str)) -> Result<Record> {
    let mut servers = vec![Server::ours_federated(binary, USERS).await?];
    for peer in archiving(&plan.peers) {
        say(&format!("starting {} twice, with archives", peer.name()));
        servers.push(Server::peer_federated(peer, USERS).await?);
    }
    let modes = match &plan.crowd_modes[..] {
        [] => &[Mode::Rate(100), BURSTS][..],
        given => given,
    };
    let named = |&mode| (case(mode, Transport::Tls), (mode, 0, ALL_FEDERATED));
    let mut turns = Comparison::new(Part::Federation, plan, servers.iter().collect(), say).await?;
    turns
        .chat(&modes.iter().map(named).collect::<Vec<_>>())
        .await;
    Ok(turns.record)
}

/// The throughput of one cluster and of two. Each cluster is confined to one core, which stands for
/// its own hosts.
pub(super) async fn growth(binary: &Path, plan: &Plan, say: &dyn Fn(&str)) -> Result<Record> {
    let server = Server::ours_federated(binary, USERS).await?;
    for (side, core) in server.sides().zip(two_cores()?) {
        for pid in side.own_pids() {
            confine(pid, core)?;
        }
    }
    let mode = plan.crowd_modes.first().copied().unwrap_or(BURSTS);
    let placements: [(&str, Placement); 4] = [
        ("one cluster", LOCAL),
        ("two clusters, no pair federated", |user| {
            federating(0, user)
        }),
        ("two clusters, 2 of 10 pairs federated", |user| {
            federating(2, user)
        }),
        ("two clusters, all pairs federated", ALL_FEDERATED),
    ];
    let named = |(name, placement)| (format!("{mode}, {name}"), (mode, 0, placement));
    let mut turns = Comparison::new(Part::Clusters, plan, vec![&server], say).await?;
    turns.chat(&placements.map(named)).await;
    Ok(turns.record)
}

/// A [`Placement`] in which so many pairs have a user at each server. The other pairs alternate
/// between the servers.
const fn federating(pairs: usize, user: usize) -> bool {
    match user / 2 < pairs {
        true => user % 2 == 1,
        false => user / 2 % 2 == 1,
    }
}

/// The first and the last of the cores that this process may use.
fn two_cores() -> Result<[u32; 2]> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let mut lines = status.lines();
    let list = lines.find_map(|line| line.strip_prefix("Cpus_allowed_list:"));
    let numbers = list.context("no list of cores")?.trim().split([',', '-']);
    let cores = numbers.map(str::parse).collect::<Result<Vec<u32>, _>>()?;
    match cores[..] {
        [first, .., last] => Ok([first, last]),
        _ => anyhow::bail!("this part needs two cores"),
    }
}

fn confine(pid: u32, core: u32) -> Result<()> {
    let ran = Command::new("taskset")
        .args(["--all-tasks", "--cpu-list", "--pid"])
        .args([core.to_string(), pid.to_string()])
        .output()
        .context("taskset is not installed")?;
    let said = String::from_utf8_lossy(&ran.stderr);
    ensure!(ran.status.success(), "taskset: {said}");
    Ok(())
}

const ALL_FEDERATED: Placement = |user| federating(USERS / 2, user);
const BURSTS: Mode = Mode::Window(16);
