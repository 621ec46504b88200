//! Members that come back with an old copy of their directory.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;
use tokio::time::timeout;
use xmpp_demo::process::Process;
use xmpp_node_api::admin::{Member, Request, Response, Secret};
use xmpp_node_api::config::Config;
use xmpp_node_api::status::{NodeId, NodeStatus};
use xmpp_tests::lab::{Lab, TIMEOUT, progress, until};

use super::divergence::{rescued_for_bob, saved_for_bob};

pub(super) const BRIDGES: [&str; 3] = ["cb1", "cb2", "cb3"];

/// Copies the files below a directory, as a backup does.
pub(super) fn copy(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (kind, target) = (entry.file_type()?, to.join(entry.file_name()));
        if kind.is_dir() {
            copy(&entry.path(), &target)?;
        } else if kind.is_file()
            && let Err(error) = fs::copy(entry.path(), target)
        {
            // A node that runs renames its temporary files.
            ensure!(error.kind() == ErrorKind::NotFound, "{entry:?}: {error}");
        }
    }
    Ok(())
}

/// Replaces the directory of a stopped node by a copy.
pub(super) fn put_back(lab: &Lab, node: usize, backup: &Path) -> Result<()> {
    let dir = &lab.cluster.sites()[node].dir;
    fs::remove_dir_all(dir)?;
    copy(backup, dir)
}

/// Waits until the cluster is whole and the node has another id than before.
async fn joined_anew(lab: &Lab, node: usize, before: NodeId) -> Result<()> {
    let anew = async || {
        let status = lab.status(node).await;
        status.is_ok_and(|status| status.id != before)
    };
    until("it is a new member", anew).await?;
    lab.leader().await?;
    let log = lab.log(node)?;
    ensure!(log.contains("an old copy of its directory"), "{log}");
    Ok(())
}

pub(super) async fn add_bob(lab: &Lab, node: usize) -> Result<()> {
    let bob = Request::PutUser {
        name: "bob".to_owned(),
        password: Secret::new("correct horse 1".to_owned()),
        replace: false,
    };
    lab.cluster.call(node, &bob).await?;
    Ok(())
}

/// Sends messages to a user who is away, and returns when they are accepted.
pub(super) async fn leave_for_bob(lab: &Lab, count: usize) -> Result<()> {
    let (bridge, _answers) = lab.bridge("spare1").await?;
    for id in 0..count {
        let stanza = format!(
            "<message from='spare1.example.test' to='bob@example.test' type='chat' id='{id}'><body>x</body></message>"
        );
        let sent = bridge.send(stanza.into()).await?;
        timeout(TIMEOUT, bridge.accepted(sent)).await??;
    }
    ensure!(bridge.stop().await == 0);
    Ok(())
}

pub(super) async fn waits_for_bob(lab: &Lab, node: usize) -> Result<u64> {
    match lab.cluster.call(node, &Request::ListUsers {}).await? {
        Response::Users(users) => Ok(users.first().context("bob is known")?.waiting),
        other => anyhow::bail!("{other:?}"),
    }
}

/// The majority that is left consists of a member that was away and one that has forgotten.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restored_member_makes_no_quorum_that_lacks_accepted_stanzas() -> Result<()> {
    let lab = Lab::start().await?;
    let keeper = lab.leader().await?;
    let (away, restored) = ((keeper + 1) % 3, (keeper + 2) % 3);
    add_bob(&lab, keeper).await?;
    let backup = tempfile::tempdir()?;
    lab.cluster.terminate(restored, TIMEOUT).await;
    copy(&lab.cluster.sites()[restored].dir, backup.path())?;
    lab.cluster.start_node(restored)?;
    lab.leader().await?;
    let before = lab.status(restored).await?.id;
    // Only a member that has heard of the later run can hold it against an old copy.
    let heard = lab.cluster.sites()[away].dir.join("members.json");
    let of_later_run = async || {
        let text = fs::read(&heard).unwrap_or_default();
        let said: Value = serde_json::from_slice(&text).unwrap_or_default();
        said[before.0.to_string()]["run"].as_u64() >= Some(2)
    };
    until("the others have heard of the later run", of_later_run).await?;
    lab.cluster.terminate(away, TIMEOUT).await;
    leave_for_bob(&lab, 30).await?;

    lab.cluster.terminate(restored, TIMEOUT).await;
    put_back(&lab, restored, backup.path())?;
    lab.cluster.kill(keeper).await;
    lab.cluster.start_node(away)?;
    lab.cluster.start_node(restored)?;
    let says = |status: NodeStatus| {
        status
            .ready
            .reason
            .contains("older than what it had confirmed")
    };
    let noticed = async || lab.status(restored).await.is_ok_and(says);
    until("it says that it has an old copy", noticed).await?;
    for node in [away, restored] {
        let status = lab.status(node).await?;
        ensure!(!status.ready.ok && status.leader.is_none(), "{status:?}");
    }
    ensure!(
        lab.status(restored).await?.id == before,
        "without a quorum it gives nothing up"
    );
    lab.cluster.terminate(away, TIMEOUT).await;
    lab.cluster.terminate(restored, TIMEOUT).await;
    lab.cluster.start_node(restored)?;
    until("it knows that after a restart, without a witness", noticed).await?;
    lab.cluster.start_node(away)?;

    lab.cluster.start_node(keeper)?;
    joined_anew(&lab, restored, before).await?;
    for node in 0..3 {
        ensure!(waits_for_bob(&lab, node).await? == 30);
    }
    lab.agree(|_| true).await?;
    Ok(())
}

/// Nobody who knows better runs when the old copy starts, so it votes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_keeps_accepted_stanzas_that_the_others_went_on_without() -> Result<()> {
    let lab = Lab::start().await?;
    let keeper = lab.leader().await?;
    let (away, restored) = ((keeper + 1) % 3, (keeper + 2) % 3);
    add_bob(&lab, keeper).await?;
    let backup = tempfile::tempdir()?;
    lab.cluster.terminate(away, TIMEOUT).await;
    lab.cluster.terminate(restored, TIMEOUT).await;
    copy(&lab.cluster.sites()[restored].dir, backup.path())?;
    lab.cluster.start_node(restored)?;
    let is_ready = async |node| lab.status(node).await.is_ok_and(|it| it.ready.ok);
    until("it is back", async || is_ready(restored).await).await?;
    leave_for_bob(&lab, 30).await?;
    lab.cluster.kill(restored).await;
    let term = lab.status(keeper).await?.term;
    lab.cluster.terminate(keeper, TIMEOUT).await;
    put_back(&lab, restored, backup.path())?;
    lab.cluster.start_node(away)?;
    lab.cluster.start_node(restored)?;
    // With a later term than the keeper's, they win every election.
    let gone_on = async || {
        let later = |it: NodeStatus| it.ready.ok && it.term > term;
        if lab.status(away).await.is_ok_and(later) {
            return true;
        }
        let _ = lab
            .cluster
            .call(away, &Request::TransferLeader { to: None })
            .await;
        false
    };
    until("the others go on", gone_on).await?;

    lab.cluster.start_node(keeper)?;
    let differs = |it: NodeStatus| it.divergence.is_some_and(|it| it.decided) && !it.ready.ok;
    until("it stops", async || {
        lab.status(keeper).await.is_ok_and(differs)
    })
    .await?;
    ensure!(rescued_for_bob(&lab, keeper).await? == 30);
    leave_for_bob(&lab, 1).await?;
    lab.cluster.call(keeper, &Request::Recover {}).await?;
    until("it goes on alone", async || is_ready(keeper).await).await?;
    ensure!(waits_for_bob(&lab, keeper).await? == 30);
    for node in [away, restored] {
        let saved = async || saved_for_bob(&lab, node).is_ok_and(|count| count == 1);
        until("the others save what they give up", saved).await?;
    }
    Ok(())
}

/// The copy knows neither of the members that run, so they must make themselves known.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_from_before_the_others_joined_is_told_by_them() -> Result<()> {
    let lab = Lab::start().await?;
    lab.leader().await?;
    let before = lab.status(0).await?.id;
    let backup = tempfile::tempdir()?;
    lab.cluster.terminate(0, TIMEOUT).await;
    copy(&lab.cluster.sites()[0].dir, backup.path())?;
    lab.cluster.start_node(0)?;
    for replaced in [1, 2] {
        lab.leader().await?;
        lab.cluster.kill(replaced).await;
        fs::remove_dir_all(&lab.cluster.sites()[replaced].dir)?;
        lab.cluster.start_node(replaced)?;
    }
    lab.leader().await?;
    lab.cluster.kill(0).await;
    put_back(&lab, 0, backup.path())?;
    lab.cluster.start_node(0)?;
    joined_anew(&lab, 0, before).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_from_when_the_node_was_alone_does_not_lead() -> Result<()> {
    let lab = Lab::start().await?;
    lab.leader().await?;
    for other in [1, 2] {
        let member = Member::Id(lab.status(other).await?.id);
        let remove = Request::RemoveMember { member };
        let removed = async || lab.cluster.call(0, &remove).await.is_ok();
        until("it is removed", removed).await?;
        lab.cluster.kill(other).await;
        fs::remove_dir_all(&lab.cluster.sites()[other].dir)?;
    }
    let before = lab.status(0).await?.id;
    let backup = tempfile::tempdir()?;
    lab.cluster.terminate(0, TIMEOUT).await;
    copy(&lab.cluster.sites()[0].dir, backup.path())?;
    (0..3).try_for_each(|node| lab.cluster.start_node(node))?;
    lab.leader().await?;
    lab.cluster.kill(0).await;
    put_back(&lab, 0, backup.path())?;
    let earlier = lab.log(0)?.len();
    lab.cluster.start_node(0)?;
    joined_anew(&lab, 0, before).await?;
    let log = lab.log(0)?.split_off(earlier);
    let (with_copy, _) = log.split_once("an old copy").context("it says so")?;
    ensure!(!with_copy.contains("this node leads"), "{log}");
    Ok(())
}

async fn copied_while_it_ran(leads: bool) -> Result<()> {
    let lab = Lab::start().await?;
    let run = lab.traffic(&BRIDGES, 600).await?;
    let leader = lab.leader().await?;
    let node = if leads { leader } else { (leader + 1) % 3 };
    let before = lab.status(node).await?.id;
    let backup = tempfile::tempdir()?;
    copy(&lab.cluster.sites()[node].dir, backup.path())?;
    // Members tell each other every half second what they hold.
    progress(&run, 1200).await?;
    run.fault();
    lab.cluster.kill(node).await;
    put_back(&lab, node, backup.path())?;
    lab.cluster.start_node(node)?;
    joined_anew(&lab, node, before).await?;
    progress(&run, 100).await?;
    lab.settle(run, false).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_restored_from_a_copy_of_its_running_directory_joins_anew() -> Result<()> {
    copied_while_it_ran(true).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_restored_from_a_copy_of_its_running_directory_joins_anew() -> Result<()> {
    copied_while_it_ran(false).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_clone_beside_its_original_takes_no_part() -> Result<()> {
    let lab = Lab::start().await?;
    let node = lab.follower().await?;
    let site = &lab.cluster.sites()[node];
    let before = lab.status(node).await?;
    let elsewhere = tempfile::tempdir()?;
    let state = elsewhere.path().join("state");
    copy(&site.dir, &state)?;
    // The clone is the same node at an address of its own. Nothing has happened since the copy was
    // made.
    let config = fs::read_to_string(&site.config)?;
    let own = format!("127.0.0.{}:", node + 1);
    let config = config
        .replace(&own, &format!("127.0.0.{}:", node + 101))
        .replace(
            &site.dir.display().to_string(),
            &state.display().to_string(),
        );
    let (file, log) = (
        elsewhere.path().join("clone.toml"),
        elsewhere.path().join("log"),
    );
    let mut config: Config = toml::from_str(&config)?;
    config.cluster.seeds.clear();
    fs::write(&file, toml::to_string(&config)?)?;
    let binary = xmpp_demo::files::find_binary(None)?;
    let _clone = Process::spawn("clone", &binary, &file, &log)?;
    let gave_up = async || {
        let log = fs::read_to_string(&log).unwrap_or_default();
        log.contains("another process runs as the same member")
            && log.contains("is alive; names are unique")
            && log.contains("waiting for `xmpp cluster join`")
    };
    until("the clone is refused", gave_up).await?;
    lab.leader().await?;
    let after = lab.status(node).await?;
    ensure!((after.id, after.address) == (before.id, before.address));
    Ok(())
}
