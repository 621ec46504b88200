//! Kills the node of many clients, and measures how they resume their sessions at one other node.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use bytes::Bytes;
use futures::future::try_join_all;
use serde::Serialize;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use xmpp_demo::site::DOMAIN;
use xmpp_tests::client::{Client, Clients};
use xmpp_tests::crowd::{crowd, put_user, trusting, user};
use xmpp_tests::lab::Lab;

use super::carrier::Line;
use super::{RESOURCES, Session, TIMEOUT};
use crate::measure::{Meter, Spent};
use crate::report::{milliseconds, quantile};

/// Recovery of clients after the end of their node.
#[derive(Debug, Clone, Serialize)]
pub struct Return {
    /// Clients.
    pub clients: usize,
    /// Median time from the first attempt to reconnect to the resumed session, in milliseconds.
    pub p50_ms: f64,
    /// The longest time from the first attempt to reconnect to the resumed session, in
    /// milliseconds.
    pub max_ms: f64,
    /// Messages sent to them meanwhile.
    pub sent: usize,
    /// Clients for which messages were lost, duplicated or out of order.
    pub wrong: usize,
    /// Attempts to reconnect that failed and were repeated.
    pub retries: u32,
    /// By how much the term rose. The killed node was the leader, so it is 1 at best.
    pub elections: u64,
    /// Answers of the other nodes to `/readyz` that said "not ready", from the kill on.
    pub not_ready: usize,
    /// The longest wait for an answer to `/readyz`, in milliseconds.
    pub probe_ms: f64,
}

/// Kills the node of the clients while each receives messages, and measures how they resume at the
/// next node.
///
/// # Errors
/// If a session is not resumed.
pub async fn back(lab: &Lab, clients: usize, messages: usize) -> Result<Return> {
    for number in 0..clients.div_ceil(RESOURCES) {
        put_user(lab, &user(number)).await?;
    }
    Ok(back_as(lab, &trusting(lab)?, RESOURCES, clients, messages)
        .await?
        .0)
}

/// Like [`back`], for existing users, each with this many `resources`. Also returns what the other
/// nodes spend from the kill on.
pub(crate) async fn back_as(
    lab: &Lab,
    all: &Arc<Clients>,
    resources: usize,
    clients: usize,
    messages: usize,
) -> Result<(Return, Spent)> {
    let user = |number: usize| user(number / resources);
    let victim = lab.leader().await?;
    let other = (victim + 1) % lab.cluster.sites().len();
    let at = |node: usize| lab.cluster.sites()[node].addresses.client_direct;
    let listening = crowd(clients, async |number| {
        let (route, resource) = ((Line::Direct, at(victim)), format!("r{number}"));
        let (session, client) = Session::open(all, route, user(number), &resource).await?;
        // The client answers the node while the others log in.
        let task = tokio::spawn(listen(session, client, at(other), messages));
        Ok(async { task.await? })
    })
    .await
    .context("before the kill")?;
    // Errors for the sender are discarded; a client that misses a message tells.
    let (sender, _) = lab.bridge("spare1").await?;
    let send = async |rounds: std::ops::Range<usize>| {
        for message in rounds {
            for number in 0..clients {
                let to = format!("{}@{DOMAIN}/r{number}", user(number));
                let text = format!(
                    "<message from='spare1.{DOMAIN}' to='{to}'><body>{message}</body></message>"
                );
                timeout(TIMEOUT, sender.send(text.into()))
                    .await
                    .context("the cluster accepts no messages")??;
            }
        }
        anyhow::Ok(())
    };
    send(0..messages / 2).await?;
    let term = lab.status(other).await?.term;
    let left = (0..lab.cluster.sites().len()).filter(|node| *node != victim);
    let meter = Meter::start(
        left.filter_map(|node| Some(lab.cluster.process(node)?.pid()))
            .collect(),
    );
    lab.cluster.kill(victim).await;
    let over = CancellationToken::new();
    let resuming = async {
        let _over = over.drop_guard_ref();
        tokio::try_join!(try_join_all(listening), send(messages / 2..messages))
    };
    let ((outcomes, ()), (not_ready, longest)) =
        tokio::try_join!(resuming, probe(lab, victim, &over))?;
    let spent = meter.stop()();
    sender.stop().await;
    let mut times: Vec<_> = outcomes.iter().map(|outcome| outcome.took).collect();
    times.sort_unstable();
    let returned = Return {
        clients,
        p50_ms: milliseconds(quantile(&times, 0.5)),
        max_ms: milliseconds(quantile(&times, 1.0)),
        sent: clients * messages,
        wrong: outcomes.iter().filter(|outcome| outcome.wrong).count(),
        retries: outcomes.iter().map(|outcome| outcome.retries).sum(),
        elections: lab.status(other).await?.term - term,
        not_ready,
        probe_ms: milliseconds(longest),
    };
    Ok((returned, spent))
}

/// Asks the nodes that are left whether they are ready, until it is `over`. Returns how often they
/// were not, and the longest wait.
async fn probe(lab: &Lab, victim: usize, over: &CancellationToken) -> Result<(usize, Duration)> {
    let (mut not_ready, mut longest) = (0, Duration::ZERO);
    while over.run_until_cancelled(sleep(PROBE)).await.is_some() {
        for node in (0..lab.cluster.sites().len()).filter(|node| *node != victim) {
            let began = Instant::now();
            not_ready += usize::from(lab.page(node, "/readyz").await?.0 != 200);
            longest = longest.max(began.elapsed());
        }
    }
    Ok((not_ready, longest))
}

#[derive(Default)]
struct Outcome {
    wrong: bool,
    took: Duration,
    retries: u32,
    /// Keeps the stream open until all clients are back.
    _stream: Option<mpsc::Sender<Bytes>>,
}

/// Receives the messages on both streams, and measures the time until the session is resumed at
/// the `next` node.
async fn listen(
    session: Session,
    mut client: Client,
    next: SocketAddr,
    messages: usize,
) -> Result<Outcome> {
    let (mut outcome, mut heard) = (Outcome::default(), 0);
    while heard < messages {
        let body = timeout(TIMEOUT, client.body()).await;
        if let Ok(body) = body.context("a client waits in vain for a message")? {
            outcome.wrong |= body != heard.to_string();
            heard += 1;
        } else {
            let (handled, began) = (client.handled, Instant::now());
            drop(client);
            client = session.resume(next, handled, &mut outcome.retries).await?;
            outcome.took += began.elapsed();
        }
    }
    Ok(Outcome {
        _stream: Some(client.serve(|_| ())),
        ..outcome
    })
}

/// Pause between two requests for `/readyz`.
const PROBE: Duration = Duration::from_millis(20);
