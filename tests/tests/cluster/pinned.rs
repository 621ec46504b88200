//! Nodes that trust each other's certificates one by one, by a bundle (`peer.trust`).

use std::io::Write as _;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use jiff::Timestamp;
use xmpp_net::issue::Authority;
use xmpp_node_api::admin::Request;
use xmpp_node_api::config::Config;
use xmpp_tests::lab::{Lab, progress, until};

const NODES: [&str; 3] = ["xmpp1", "xmpp2", "xmpp3"];

/// Each node has a certificate of its own that names no role; all trust all of them.
fn one_each(config: &mut Config) {
    let name = config.node.name.clone();
    pin(config, &NODES, &name);
}

/// All nodes have the same certificate, and trust it.
fn one_for_all(config: &mut Config) {
    pin(config, &["all"], "all");
}

fn pin(config: &mut Config, names: &[&str], own: &str) {
    let peer = &mut config.peer;
    let dir = peer.certificate.parent().expect("a directory").to_owned();
    if !dir.join("trust.pem").exists() {
        for name in names {
            issue(&dir, name).expect("the directory is ours");
            trust(&dir, name).expect("the directory is ours");
        }
    }
    peer.certificate = dir.join(format!("{own}.pinned.crt"));
    peer.key = dir.join(format!("{own}.pinned.key"));
    peer.trust = Some(dir.join("trust.pem"));
    peer.ca = None;
    config.admin.listen = None;
}

/// Writes a certificate of a CA that nobody keeps, and its key.
fn issue(dir: &Path, name: &str) -> Result<()> {
    let ca = Authority::load(&Authority::create("nobody's CA", Timestamp::now(), 30)?)?;
    let names = [format!("{name}.example.test")];
    let issued = ca.issue_server(&names, &[], Timestamp::now(), 30)?;
    std::fs::write(dir.join(format!("{name}.pinned.key")), issued.key)?;
    std::fs::write(dir.join(format!("{name}.pinned.crt")), issued.certificate)?;
    Ok(())
}

/// Adds a node's certificate to the bundle of all.
fn trust(dir: &Path, name: &str) -> Result<()> {
    let certificate = std::fs::read(dir.join(format!("{name}.pinned.crt")))?;
    let bundle = std::fs::OpenOptions::new()
        .create(true)
        .append(true)
        .open(dir.join("trust.pem"));
    Ok(bundle?.write_all(&certificate)?)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_certificate_serves_all_nodes() -> Result<()> {
    let lab = Lab::tuned(one_for_all).await?;
    let run = lab.traffic(&["cb1", "cb2", "cb3"], 300).await?;
    for status in lab.all().await? {
        let bundle = status.peer_certificate.trust_bundle.unwrap_or_default();
        ensure!(bundle.ends_with("trust.pem"), "{bundle}");
        let file = status.peer_certificate.certificate_file;
        ensure!(file.ends_with("all.pinned.crt"), "{file}");
    }
    lab.settle(run, false).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_certificate_is_not_in_the_bundle_is_refused_and_named_until_it_is()
-> Result<()> {
    let lab = Lab::tuned(one_each).await?;
    let dir = lab.cluster.pki().path("");
    let stranger = lab.follower().await?;
    lab.cluster.kill(stranger).await;
    let name = &lab.cluster.sites()[stranger].name;
    issue(&dir, name)?;
    lab.cluster.start_node(stranger)?;
    let others = (0..NODES.len()).filter(|node| *node != stranger);
    let subject = format!("\"CN={name}.example.test\"");
    for node in others.clone() {
        until("it is refused by name", async || {
            let log = lab.log(node).unwrap_or_default();
            let mut lines = log.lines();
            lines.any(|line| line.contains(&subject) && line.contains("trust.pem"))
        })
        .await
        .with_context(|| lab.tails())?;
    }
    until("it is told that it is not accepted", async || {
        let log = lab.log(stranger).unwrap_or_default();
        log.contains("does not accept this node's certificate")
    })
    .await
    .with_context(|| lab.tails())?;
    trust(&dir, name)?;
    for node in others {
        lab.cluster.call(node, &Request::Reload {}).await?;
    }
    lab.leader().await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_certificate_that_is_trusted_before_it_is_shown_replaces_another_without_a_lost_link()
-> Result<()> {
    let lab = Lab::tuned(one_each).await?;
    let run = lab.traffic(&["cb1", "cb2", "cb3"], 300).await?;
    let dir = lab.cluster.pki().path("");
    let node = lab.follower().await?;
    let name = lab.cluster.sites()[node].name.clone();
    let lost = || -> Result<usize> {
        let logs = (0..NODES.len()).map(|node| lab.log(node));
        let logs = logs.collect::<Result<Vec<_>>>()?.concat();
        Ok(logs.matches("peer connection lost").count())
    };
    let (before, lost_before) = (lab.status(node).await?, lost()?);
    issue(&dir, "next")?;
    trust(&dir, "next")?;
    for other in 0..NODES.len() {
        lab.cluster.call(other, &Request::Reload {}).await?;
    }
    for kind in ["key", "crt"] {
        let at = |name| dir.join(format!("{name}.pinned.{kind}"));
        std::fs::rename(at("next"), at(&*name))?;
    }
    lab.cluster.call(node, &Request::Reload {}).await?;
    let after = lab.status(node).await?;
    ensure!(after.peer_certificate.serial != before.peer_certificate.serial);
    progress(&run, 100).await?;
    ensure!(lost()? == lost_before, "a link was lost\n{}", lab.tails());
    ensure!(run.counters().streams == 3, "streams were lost");
    // Links that are made anew use the new one.
    lab.cluster.restart(node).await?;
    lab.leader().await?;
    lab.settle(run, false).await?;
    Ok(())
}
