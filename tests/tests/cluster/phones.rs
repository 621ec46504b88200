//! Clients have timeouts of their own.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use tokio::time::timeout;
use xmpp_tests::crowd::{put_user, trusting};
use xmpp_tests::lab::{Lab, TIMEOUT};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_session_waits_as_long_as_its_client_asks() -> Result<()> {
    let lab = Lab::tuned(|config| {
        config.timing.quorum_grace = Duration::from_millis(1200);
        config.timing.detach_timeout = Duration::from_millis(1500);
        let clients = config.clients.get_or_insert_default();
        clients.detach_timeout_max = Some(Duration::from_secs(3600));
    })
    .await?;
    put_user(&lab, "juliet").await?;
    let all = trusting(&lab)?;
    let at = |node: usize| lab.cluster.sites()[node].addresses.client_direct;
    let mut sessions = Vec::new();
    // One does not say what it wants, one gets what it asks for, and one asks for too much.
    for (resource, asked, granted) in [
        ("desk", None, 2),
        ("phone", Some(600), 600),
        ("tablet", Some(100_000), 3600),
    ] {
        let mut client = all.connect(at(0)).await?;
        client.log_in("juliet").await?;
        let (id, seconds) = client.bind_for(resource, asked).await?;
        ensure!(seconds == granted, "{resource} got {seconds} s");
        sessions.push(id);
    }
    // All three have lost their streams. The request waits for the first session and is answered
    // when that ends.
    let (bridge, mut answers) = lab.bridge("spare1").await?;
    for (to, id) in [("desk", "ends"), ("phone", "waits")] {
        let stanza = format!(
            "<iq from='spare1.example.test' to='juliet@example.test/{to}' id='{id}' type='get'><q xmlns='q'/></iq>"
        );
        bridge.send(stanza.into()).await?;
    }
    let answer = timeout(TIMEOUT, answers.recv()).await?;
    let answer = answer.context("stopped")?;
    ensure!(answer.id().as_deref() == Some("ends"), "{answer:?}");
    for (session, there) in sessions.iter().zip([false, true, true]) {
        let mut client = all.connect(at(1)).await?;
        client.log_in("juliet").await?;
        let resumed = client.resume(session, 0).await;
        ensure!(resumed.is_ok() == there, "{resumed:?}");
    }
    ensure!(answers.try_recv().is_none(), "the other request waits");
    Ok(())
}
