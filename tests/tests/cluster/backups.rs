//! Clusters that lose all disks, or a majority of them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context as _, Result, ensure};
use tokio::process::Command;
use tokio::time::timeout;
use xmpp_demo::files::find_binary;
use xmpp_node_api::admin::{Request, Response, Secret};
use xmpp_tests::lab::{Lab, TIMEOUT, progress, until};

use super::disasters::{copy, leave_for_bob, put_back, waits_for_bob};

const BRIDGES: [&str; 3] = ["cb1", "cb2", "cb3"];
/// Stanzas that wait for the user, and for the bridge `spare2`.
const WAITING: usize = 30;

/// Runs an `xmpp` command for a node, and returns whether it succeeded.
async fn xmpp(lab: &Lab, node: usize, words: &[&str]) -> Result<bool> {
    let socket = lab.cluster.sites()[node].socket.clone().into_os_string();
    let words = words.iter().map(Into::into);
    let line: Vec<_> = ["xmpp".into(), "--socket".into(), socket]
        .into_iter()
        .chain(words)
        .collect();
    let code = tokio::task::spawn_blocking(|| xmpp_cli::run(line)).await?;
    Ok(code == ExitCode::SUCCESS)
}

async fn put_bob(lab: &Lab, node: usize) -> Result<()> {
    let bob = Request::PutUser {
        name: "bob".to_owned(),
        password: Secret::new("correct horse 1".to_owned()),
        replace: false,
    };
    lab.cluster.call(node, &bob).await?;
    Ok(())
}

/// Sends messages to a bridge that has gone, and returns when they are accepted.
async fn leave_for_bridge(lab: &Lab) -> Result<()> {
    let (gone, _) = lab.bridge("spare2").await?;
    gone.stop().await;
    let (bridge, _answers) = lab.bridge("spare1").await?;
    for id in 0..WAITING {
        let stanza = format!(
            "<message from='spare1.example.test' to='spare2.example.test' id='{id}'><body>x</body></message>"
        );
        let sent = bridge.send(stanza.into()).await?;
        timeout(TIMEOUT, bridge.accepted(sent)).await??;
    }
    ensure!(bridge.stop().await == 0);
    Ok(())
}

/// The bridge comes back and gets each message once, in order.
async fn bridge_gets_all(lab: &Lab) -> Result<()> {
    let (bridge, mut messages) = lab.bridge("spare2").await?;
    for id in 0..WAITING {
        let message = timeout(TIMEOUT, messages.recv()).await?.context("runs")?;
        ensure!(message.id().as_deref() == Some(&*id.to_string()), "{id}");
        bridge.confirm(message.receipt);
    }
    bridge.stop().await;
    Ok(())
}

fn lose_disk(lab: &Lab, node: usize) -> Result<()> {
    let dir = &lab.cluster.sites()[node].dir;
    fs::remove_dir_all(dir)?;
    fs::create_dir(dir)?;
    Ok(())
}

async fn answers(lab: &Lab, node: usize) -> Result<()> {
    until("it answers", async || lab.status(node).await.is_ok()).await
}

/// Makes a key, and returns its file and the public key.
fn key(dir: &Path) -> Result<(PathBuf, String)> {
    let identity = xmpp_backup::age::Identity::generate()?;
    let file = dir.join("key");
    fs::write(&file, &*identity.expose())?;
    Ok((file, identity.recipient().to_string()))
}

/// Restores the file `backup` of cluster `former` at the first node, as cluster `another`, from a
/// folder that has more.
async fn restore_from_a_shared_folder(lab: &Lab, folder: &Path, former: &str) -> Result<()> {
    let name = |day: &str, cluster: &str| format!("xmpp-{day}T000000Z-{cluster}.backup");
    let (right, empty) = (name("20200101", former), name("20200102", "empty"));
    let future = name("29990101", former);
    for name in [&right, &empty, &future] {
        fs::copy(folder.join("backup"), folder.join(name))?;
    }
    let restore = async |options: &[&str]| -> Result<(bool, String)> {
        let mut command = Command::new(find_binary(None)?.with_file_name("xmpp"));
        command.arg("--socket").arg(&lab.cluster.sites()[0].socket);
        command.args(["restore", ".", "--identity", "key", "--id", "another"]);
        command.args(options).env("XMPP_BACKUP_REPORT", "report");
        let done = command.current_dir(folder).output().await?;
        let said = String::from_utf8([done.stdout, done.stderr].concat())?;
        Ok((done.status.success(), said))
    };
    let (done, said) = restore(&[]).await?;
    ensure!(
        !done && said.contains(&format!("{empty}, {right}")),
        "{said}"
    );
    let (done, said) = restore(&["--cluster", former]).await?;
    ensure!(!done && said.contains(&future), "{said}");
    fs::remove_file(folder.join(future))?;
    let (done, said) = restore(&["--cluster", former]).await?;
    ensure!(
        done && said.contains(&right) && said.contains("Users  : 1\n"),
        "{said}"
    );
    let report = fs::read_to_string(folder.join("report"))?;
    ensure!(
        report.contains(&right) && report.contains(" 1 user(s)"),
        "{report}"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_brings_everything_back_after_all_disks_were_lost() -> Result<()> {
    let lab = Lab::start().await?;
    put_bob(&lab, 0).await?;
    leave_for_bob(&lab, WAITING).await?;
    leave_for_bridge(&lab).await?;
    let run = lab.traffic(&BRIDGES, 300).await?;
    let dir = tempfile::tempdir()?;
    let ((key, recipient), file) = (key(dir.path())?, dir.path().join("backup"));
    let (key, file) = (key.display().to_string(), file.display().to_string());
    let follower = lab.follower().await?;
    ensure!(
        xmpp(
            &lab,
            follower,
            &["backup", "--recipient", &recipient, &file]
        )
        .await?
    );
    progress(&run, 100).await?;
    let before = lab.status(0).await?;
    ensure!(
        !xmpp(&lab, 0, &["restore", &file, "--identity", &key]).await?,
        "a node with data is never overwritten"
    );
    run.stop().await;
    drop(run);

    for node in 0..3 {
        lab.cluster.kill(node).await;
    }
    let kept = tempfile::tempdir()?;
    copy(&lab.cluster.sites()[2].dir, kept.path())?;
    for node in 0..3 {
        lose_disk(&lab, node)?;
    }
    lab.cluster.start_node(0)?;
    answers(&lab, 0).await?;
    let former = before.cluster_id.as_deref().unwrap_or_default();
    ensure!(
        !xmpp(
            &lab,
            0,
            &["restore", &file, "--identity", &key, "--id", former]
        )
        .await?,
        "nobody may take it for the former cluster"
    );
    restore_from_a_shared_folder(&lab, dir.path(), former).await?;
    ensure!(lab.status(0).await?.cluster_id.as_deref() == Some("another"));

    // A member of the former cluster that still lives has nothing to do with the restored one.
    copy(kept.path(), &lab.cluster.sites()[2].dir)?;
    lab.cluster.start_node(2)?;
    let refused = async || {
        let log = lab.log(2).unwrap_or_default();
        log.contains("does not match this cluster")
    };
    until("the former member is refused", refused).await?;
    ensure!(lab.status(2).await?.cluster_id == before.cluster_id);
    lab.cluster.kill(2).await;
    lose_disk(&lab, 2)?;

    lab.cluster.start_node(1)?;
    lab.cluster.start_node(2)?;
    lab.leader().await?;
    for node in 0..3 {
        ensure!(waits_for_bob(&lab, node).await? == WAITING as u64);
    }
    bridge_gets_all(&lab).await?;
    let run = lab.traffic(&BRIDGES, 300).await?;
    progress(&run, 100).await?;
    run.drain(TIMEOUT).await;
    run.stop().await;
    lab.agree(|status| status.ledger.queued == WAITING as u64)
        .await?;
    Ok(())
}

/// The leader is left, so nothing accepted is lost, whatever was under way.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_survivor_goes_on_under_traffic_when_two_disks_are_lost() -> Result<()> {
    let lab = Lab::start().await?;
    let run = lab.traffic(&BRIDGES, 300).await?;
    let keeper = lab.leader().await?;
    ensure!(
        !xmpp(&lab, keeper, &["cluster", "recover", "--yes"]).await?,
        "nothing is to be recovered"
    );
    let lost = [(keeper + 1) % 3, (keeper + 2) % 3];
    run.fault();
    for node in lost {
        lab.cluster.kill(node).await;
        lose_disk(&lab, node)?;
    }
    let alone = async || {
        lab.status(keeper)
            .await
            .is_ok_and(|status| !status.ready.ok)
    };
    until("the quorum is lost", alone).await?;
    ensure!(xmpp(&lab, keeper, &["cluster", "recover", "--yes"]).await?);
    progress(&run, 100).await?;
    for node in lost {
        lab.cluster.start_node(node)?;
    }
    lab.leader().await?;
    progress(&run, 100).await?;
    lab.settle(run, false).await?;
    Ok(())
}

/// The members that come back still have their disks, and together a majority of the former
/// cluster.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_that_come_back_after_a_recovery_join_as_new_ones() -> Result<()> {
    let lab = Lab::start().await?;
    put_bob(&lab, 0).await?;
    leave_for_bob(&lab, WAITING).await?;
    lab.agree(|_| true).await?;
    let leader = lab.leader().await?;
    let keeper = (leader + 1) % 3;
    let lost = [leader, (leader + 2) % 3];
    let mut before = Vec::new();
    for node in lost {
        before.push(lab.status(node).await?.id);
        lab.cluster.kill(node).await;
    }
    let alone = async || {
        lab.status(keeper)
            .await
            .is_ok_and(|status| !status.ready.ok)
    };
    until("the quorum is lost", alone).await?;
    let survivors = match lab.cluster.call(keeper, &Request::Survivors {}).await? {
        Response::Survivors(survivors) => survivors,
        other => anyhow::bail!("{other:?}"),
    };
    ensure!(
        survivors.lacks == 0 && survivors.until.is_some(),
        "{survivors:?}"
    );
    ensure!(xmpp(&lab, keeper, &["cluster", "recover", "--yes"]).await?);
    for node in lost {
        lab.cluster.start_node(node)?;
    }
    for (node, before) in lost.into_iter().zip(before) {
        let anew = async || {
            lab.status(node)
                .await
                .is_ok_and(|status| status.id != before)
        };
        until("it is a new member", anew).await?;
        ensure!(lab.log(node)?.contains("recovered without this node"));
    }
    lab.leader().await?;
    for node in 0..3 {
        ensure!(waits_for_bob(&lab, node).await? == WAITING as u64);
    }
    lab.agree(|_| true).await?;
    Ok(())
}

/// All directories were put back, and the copies of two nodes are older than that of the third.
/// Those take no part.
async fn of_different_times(lab: &Lab, copies: &Path) -> Result<()> {
    for node in 0..3 {
        lab.cluster.terminate(node, TIMEOUT).await;
    }
    for node in 0..3 {
        put_back(lab, node, &copies.join(node.to_string()))?;
        lab.cluster.start_node(node)?;
    }
    let noticed = async || {
        let status = lab.status(1).await;
        status.is_ok_and(|status| status.ready.reason.contains("older than what it had"))
    };
    until("it says that it has an old copy", noticed).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_administrator_chooses_among_copies_of_different_times() -> Result<()> {
    let lab = Lab::start().await?;
    put_bob(&lab, 0).await?;
    lab.agree(|_| true).await?;
    let copies = tempfile::tempdir()?;
    for node in 0..3 {
        lab.cluster.terminate(node, TIMEOUT).await;
    }
    for node in 0..3 {
        copy(
            &lab.cluster.sites()[node].dir,
            &copies.path().join(node.to_string()),
        )?;
    }
    for node in 0..3 {
        lab.cluster.start_node(node)?;
    }
    lab.leader().await?;
    leave_for_bob(&lab, WAITING).await?;
    lab.agree(|_| true).await?;
    lab.cluster.terminate(0, TIMEOUT).await;
    fs::remove_dir_all(copies.path().join("0"))?;
    copy(&lab.cluster.sites()[0].dir, &copies.path().join("0"))?;

    of_different_times(&lab, copies.path()).await?;
    ensure!(
        !xmpp(&lab, 1, &["cluster", "recover", "--yes"]).await?,
        "another node has a newer copy"
    );
    ensure!(xmpp(&lab, 0, &["cluster", "recover", "--yes"]).await?);
    lab.leader().await?;
    ensure!(waits_for_bob(&lab, 1).await? == WAITING as u64);

    of_different_times(&lab, copies.path()).await?;
    ensure!(xmpp(&lab, 1, &["cluster", "recover", "--discard", "--yes"]).await?);
    lab.leader().await?;
    ensure!(waits_for_bob(&lab, 0).await? == 0);
    Ok(())
}
