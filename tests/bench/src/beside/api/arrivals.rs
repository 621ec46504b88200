//! Notes when messages reach their recipients, or their events the webhook.

use std::collections::HashMap;
use std::net::Ipv4Addr;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use anyhow::Result;
use axum::routing::post;
use axum::{Json, Router};
use bytes::Bytes;
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::Instant;
use xmpp_node_api::admin::EventPage;
use xmpp_tests::client::Client;

use crate::record::Figure;

static EPOCH: LazyLock<Instant> = LazyLock::new(Instant::now);

/// The delay of each arrival, by the message's [`stamp`].
#[derive(Clone, Default)]
pub(in crate::beside) struct Arrivals(Arc<Mutex<HashMap<String, Vec<Duration>>>>);

/// The first word of a message, which is unique.
pub(in crate::beside) fn stamp(due: Instant, serial: usize) -> String {
    format!("{}-{serial}", (due - *EPOCH).as_micros())
}

impl Arrivals {
    /// Makes a client available, and notes its messages until the result is dropped.
    pub(super) async fn listen(&self, mut client: Client) -> Result<mpsc::Sender<Bytes>> {
        client.send("<presence/>").await?;
        while client.stanza().await?.name() != "presence" {}

        let this = self.clone();
        Ok(client.serve(move |stanza| {
            if let Some(text) = stanza.text_at(&["body"]) {
                this.note(&text);
            }
        }))
    }

    /// Returns the URL of a webhook on loopback, and its task.
    pub(in crate::beside) async fn serve_webhook(
        &self,
    ) -> Result<(String, JoinSet<std::io::Result<()>>)> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let url = format!("http://{}/", listener.local_addr()?);

        let this = self.clone();
        let receive = move |Json(page): Json<EventPage>| {
            for text in page.events.iter().flat_map(|it| &it.data.text) {
                this.note(text);
            }
            std::future::ready(())
        };

        let mut task = JoinSet::new();
        task.spawn(axum::serve(listener, Router::new().route("/", post(receive))).into_future());
        Ok((url, task))
    }

    pub(in crate::beside) fn count(&self) -> usize {
        self.0.lock().len()
    }

    pub(super) fn repeated(&self) -> usize {
        self.0.lock().values().filter(|it| it.len() > 1).count()
    }

    /// Forgets all arrivals, and returns the median and the 99th percentile of their delays.
    pub(super) fn take(&self, [p50, p99]: [Figure; 2]) -> [(Figure, f64); 2] {
        let mut delays: Vec<Duration> = self.0.lock().drain().map(|(_, it)| it[0]).collect();
        delays.sort_unstable();

        [(p50, 50), (p99, 99)].map(|(figure, percent)| {
            let delay = delays.get(delays.len() * percent / 100);
            (figure, delay.map_or(0.0, |it| it.as_secs_f64() * 1000.0))
        })
    }

    fn note(&self, text: &str) {
        if let Some((stamp, _)) = text.split_once(' ')
            && let Some(Ok(due)) = stamp.split('-').next().map(str::parse)
        {
            let delay = EPOCH.elapsed().saturating_sub(Duration::from_micros(due));
            self.0
                .lock()
                .entry(stamp.to_owned())
                .or_default()
                .push(delay);
        }
    }
}
