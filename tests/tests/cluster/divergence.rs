//! A member whose state differs from that of the others.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};
use tokio::process::Command;
use tokio::time::timeout;
use xmpp_demo::files;
use xmpp_node_api::admin::{Member, Request, Response, Secret};
use xmpp_node_api::status::{DIFFERS, NodeStatus};
use xmpp_tests::client::Clients;
use xmpp_tests::lab::{Lab, TIMEOUT, progress, until};

use super::disasters::{add_bob, leave_for_bob, waits_for_bob};

/// Runs `xmpp rescue` on the directory of a node.
async fn rescue(lab: &Lab, node: usize, file: &Path) -> Result<Option<i32>> {
    let dir = lab.cluster.sites()[node].dir.as_os_str();
    let xmpp = files::find_binary(None)?.with_file_name("xmpp");
    let mut command = Command::new(xmpp);
    command.arg("--node").arg(dir).arg("rescue").arg(file);
    Ok(command.status().await?.code())
}

/// The number of messages for bob in a file of rescued stanzas.
fn for_bob(file: &Path) -> Result<usize> {
    ensure!(fs::metadata(file)?.permissions().mode() & 0o777 == 0o600);
    let mut count = 0;
    for line in fs::read_to_string(file)?.lines() {
        let line: Value = serde_json::from_str(line)?;
        let stanza = line["stanza"].as_str().context("each has its text")?;
        let readable = stanza.contains("from='spare1.example.test'") && stanza.contains("<body>x");
        count += usize::from(readable && line["recipients"][0] == "bob@example.test");
    }
    Ok(count)
}

/// Runs `xmpp rescue` on a node, and returns the number of messages for bob.
pub(super) async fn rescued_for_bob(lab: &Lab, node: usize) -> Result<usize> {
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("stanzas");
    ensure!(rescue(lab, node, &file).await? == Some(0));
    ensure!(rescue(lab, node, &file).await? == Some(2), "it overwrites");
    for_bob(&file)
}

/// The number of messages for bob that a node has saved by itself.
pub(super) fn saved_for_bob(lab: &Lab, node: usize) -> Result<usize> {
    let files = fs::read_dir(&lab.cluster.sites()[node].dir)?.flatten();
    let mut files = files.map(|entry| entry.path());
    let saved = files.find(|path| path.extension().is_some_and(|it| it == "jsonl"));
    for_bob(&saved.context("it has saved its stanzas")?)
}

/// Writes more than a MiB into the log.
async fn fill_log(lab: &Lab) -> Result<()> {
    let (bridge, _answers) = lab.bridge("spare1").await?;
    let body = "y".repeat(100_000);
    let stanza = format!(
        "<message from='spare1.example.test' to='nobody@example.test' type='headline'><body>{body}</body></message>"
    );
    for _ in 0..12 {
        let sent = bridge.send(stanza.clone().into()).await?;
        timeout(TIMEOUT, bridge.accepted(sent)).await??;
    }
    ensure!(bridge.stop().await == 0);
    Ok(())
}

/// Changes a user's name in a snapshot, as a defect would that the file's checksum does not show.
fn rename(snapshot: &Path, from: &[u8], to: &[u8]) -> Result<()> {
    let mut bytes = fs::read(snapshot)?;
    let at = bytes.windows(from.len()).position(|it| it == from);
    let at = at.context("the snapshot has the user")?;
    bytes[at..at + to.len()].copy_from_slice(to);
    let checksum = crc32fast::hash(&bytes[CHECKSUM + 4..]);
    bytes[CHECKSUM..CHECKSUM + 4].copy_from_slice(&checksum.to_le_bytes());
    Ok(fs::write(snapshot, bytes)?)
}

/// Where a snapshot has its checksum: behind magic and version.
const CHECKSUM: usize = 9;

/// The log is the same on all members, so only the digests show the difference.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_whose_state_differs_stops_under_traffic_and_keeps_its_stanzas() -> Result<()> {
    let lab = Lab::tuned(|config| config.limits.snapshot_log_bytes = 1 << 20).await?;
    let healthy = lab.leader().await?;
    let (odd, third) = ((healthy + 1) % 3, (healthy + 2) % 3);
    add_bob(&lab, healthy).await?;
    let user = Request::PutUser {
        name: "zacharias".to_owned(),
        password: Secret::new("correct horse 2".to_owned()),
        replace: false,
    };
    lab.cluster.call(healthy, &user).await?;
    leave_for_bob(&lab, 30).await?;
    let with_both = lab.agree(|_| true).await?[0].applied as f64;
    fill_log(&lab).await?;
    let run = lab.traffic(&["cb1", "cb2", "cb3"], 300).await?;
    let has_snapshot = async || {
        let index = lab.metric(odd, "xmpp_raft_snapshot_index").await;
        index.is_ok_and(|index| index >= with_both)
    };
    until("it has a snapshot", has_snapshot).await?;
    run.fault();
    lab.cluster.terminate(odd, TIMEOUT).await;
    let snapshot = lab.cluster.sites()[odd]
        .dir
        .join("snapshots/state.snapshot");
    rename(&snapshot, b"zacharias", b"zachariah")?;
    lab.cluster.start_node(odd)?;

    let stopped = async || {
        let decided = |it: NodeStatus| it.divergence.is_some_and(|it| it.decided);
        lab.status(odd).await.is_ok_and(decided)
    };
    until("it stops", stopped).await?;
    let status = lab.status(odd).await?;
    ensure!(
        status.ready.reason == DIFFERS && status.leader.is_none(),
        "{status:?}"
    );
    ensure!(lab.metric(odd, "xmpp_state_differs").await? > 0.0);
    let missing = |it: NodeStatus| it.peers.iter().any(|peer| peer.differs);
    until("the others know", async || {
        lab.status(healthy).await.is_ok_and(missing)
    })
    .await?;
    let name = lab.status(third).await?.name;
    let answer = lab
        .cluster
        .call(healthy, &Request::MayRestart { name })
        .await?;
    ensure!(
        matches!(&answer, Response::Decision(it) if it.reason.contains(&status.name)),
        "{answer:?}"
    );
    progress(&run, 150).await?;
    ensure!(rescued_for_bob(&lab, odd).await? == 30);

    lab.cluster.terminate(odd, TIMEOUT).await;
    let kept = fs::read(&snapshot)?;
    ensure!(rescued_for_bob(&lab, odd).await? == 30);
    lab.cluster.start_node(odd)?;
    until("it knows that after a restart", stopped).await?;
    progress(&run, 150).await?;
    ensure!(fs::read(&snapshot)? == kept, "its snapshot was replaced");

    let member = Member::Id(status.id);
    lab.cluster
        .call(healthy, &Request::RemoveMember { member })
        .await?;
    let is_new = async || lab.status(odd).await.is_ok_and(|it| it.id != status.id);
    until("it is a new node", is_new).await?;
    ensure!(saved_for_bob(&lab, odd)? == 30);
    lab.leader().await?;
    ensure!(waits_for_bob(&lab, odd).await? == 30);
    for node in [healthy, third] {
        ensure!(!lab.log(node)?.contains("this node stops"));
    }
    let totals = run.drain(TIMEOUT).await;
    ensure!(totals.unaccounted + totals.duplicates == 0, "{totals:?}");
    run.stop().await;
    lab.agree(|status| status.ledger.queued == 30).await?;
    Ok(())
}

/// A node may apply entries of another log before it notices the difference.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stanzas_that_left_after_the_last_good_comparison_are_rescued() -> Result<()> {
    let lab = Lab::start().await?;
    let node = lab.leader().await?;
    add_bob(&lab, node).await?;
    leave_for_bob(&lab, 3).await?;
    let intact = lab.agree(|_| true).await?[node].applied;
    let clients = Arc::new(Clients::new(
        &lab.cluster.pki().public_ca(),
        "correct horse 1",
    )?);
    let mut bob = clients
        .connect(lab.cluster.sites()[node].addresses.client_direct)
        .await?;
    bob.log_in("bob").await?;
    bob.bind("phone").await?;
    bob.send("<presence/>").await?;
    let reading = bob.serve(|_| ());
    until("bob has confirmed them", async || {
        rescued_for_bob(&lab, node).await.is_ok_and(|it| it == 0)
    })
    .await?;
    drop(reading);
    lab.cluster.terminate(node, TIMEOUT).await;
    ensure!(rescued_for_bob(&lab, node).await? == 0);
    let since = "2026-12-21T10:00:00Z";
    let divergence = json!({"from": [], "index": intact + 1, "since": since, "decided": true});
    let record = json!({"node": 1, "intact": intact, "divergence": divergence});
    let dir = &lab.cluster.sites()[node].dir;
    fs::write(dir.join("divergence.json"), record.to_string())?;
    ensure!(rescued_for_bob(&lab, node).await? == 3);

    fs::write(dir.join("log/00000000000000000001.seg"), "damaged")?;
    let incomplete = rescue(&lab, node, &dir.join("stanzas")).await?;
    ensure!(incomplete == Some(1));
    Ok(())
}
