//! A crowd of clients from one address arrives at once.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use futures::future::try_join_all;
use rustix::process::{Resource, getrlimit, setrlimit};
use tokio::net::TcpStream;
use xmpp_tests::crowd::{crowd, put_user, show_rsa, trusting};
use xmpp_tests::lab::{Lab, until};
use xmpp_tests::measure::Threads;

/// More than may authenticate at once.
const CLIENTS: usize = 1100;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_crowd_waits_behind_a_bridge_and_its_signatures_are_made_on_other_threads() -> Result<()>
{
    let mut files = getrlimit(Resource::Nofile);
    files.current = files.maximum;
    setrlimit(Resource::Nofile, files)?;
    // The clients are silent until all have connected, however slow this machine is.
    let lab = Lab::of(1, &[], |config| {
        config.limits.handshake_timeout = Duration::from_secs(60);
    })
    .await?;
    show_rsa(&lab, 4096).await?;
    put_user(&lab, "juliet").await?;
    let all = trusting(&lab)?;
    let port = lab.cluster.sites()[0].addresses.client_direct;
    let sockets = crowd(CLIENTS, async |_| Ok(TcpStream::connect(port).await?)).await?;
    until("the node keeps all connections", async || {
        lab.metric(0, "xmpp_unauthenticated").await.ok() == Some(CLIENTS as f64)
    })
    .await?;

    let pid = lab.cluster.process(0).context("it runs")?.pid();
    let (process, serving) = (Threads::of(vec![pid]), serving_time(pid)?);
    let inside = Arc::new(AtomicUsize::new(0));
    let clients: Vec<_> = sockets
        .into_iter()
        .map(|socket| {
            let (all, inside) = (Arc::clone(&all), Arc::clone(&inside));
            tokio::spawn(async move {
                all.open(socket).await?.log_in("juliet").await?;
                inside.fetch_add(1, Ordering::Relaxed);
                anyhow::Ok(())
            })
        })
        .collect();
    let _bridge = lab.bridge("spare1").await?;
    let before_bridge = inside.load(Ordering::Relaxed);
    for outcome in try_join_all(clients).await? {
        outcome.context("a client was refused")?;
    }
    ensure!(
        before_bridge < CLIENTS / 2,
        "the bridge came in after {before_bridge} clients"
    );
    let (process, serving) = (process.since(), serving_time(pid)? - serving);
    ensure!(
        serving < process / 2,
        "the serving thread used {serving:?} of {process:?}"
    );
    Ok(())
}

/// The CPU time of the first thread of a node, which serves consensus and all streams.
fn serving_time(pid: u32) -> Result<Duration> {
    let text = std::fs::read_to_string(format!("/proc/{pid}/task/{pid}/schedstat"))?;
    let nanos = text.split(' ').next().context("a first field")?;
    Ok(Duration::from_nanos(nanos.parse()?))
}
