//! The ends of a load, which are bridges or clients.

use std::sync::Arc;

use anyhow::{Context as _, Result};
use bytes::Bytes;
use callbridge::{Bridge, Config, Incoming, responder};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;
use xmpp_demo::traffic::explain;
use xmpp_tests::client::Client;
use xmpp_tests::lab::TIMEOUT;

use super::direction::Direction;

/// Who exchanges messages: the first with the second, the third with the fourth, and so on.
pub enum Ends {
    /// Bridges that are not connected yet.
    Bridges(Vec<Config>),
    /// Clients with sessions, and their addresses.
    Clients(Vec<(String, Client)>),
    /// No pairs, but one bridge that writes to each of these clients.
    Feed(Box<Config>, Vec<(String, Client)>),
}

impl Ends {
    /// The addresses of sender and recipient of each direction.
    pub(super) fn routes(&self) -> Vec<(String, String)> {
        let addresses: Vec<String> = match self {
            Self::Bridges(configs) => configs.iter().map(Config::jid).collect(),
            Self::Clients(clients) | Self::Feed(_, clients) => {
                clients.iter().map(|(address, _)| address.clone()).collect()
            }
        };
        let route = |end: usize| match self {
            Self::Feed(config, _) => (config.jid(), addresses[end].clone()),
            _ => (addresses[end].clone(), addresses[partner(end)].clone()),
        };
        (0..addresses.len()).map(route).collect()
    }

    /// Whether the server confirms stanzas (XEP-0198), so that a missing one is worth waiting for.
    pub(super) fn are_managed(&self) -> bool {
        match self {
            Self::Bridges(configs) => configs.iter().all(|config| config.management),
            Self::Clients(_) | Self::Feed(..) => true,
        }
    }

    /// Connects each end, and lets the directions count what arrives. Returns the sender of each
    /// direction, then all other ends.
    pub(super) async fn open(self, directions: &[Arc<Direction>]) -> Result<Vec<End>> {
        let incoming = (0..directions.len()).map(|end| Arc::clone(&directions[partner(end)]));
        let mut ends = Vec::new();
        match self {
            Self::Bridges(configs) => {
                for (config, direction) in configs.iter().zip(incoming) {
                    ends.push(bridge(config, Some(direction)).await?);
                }
            }
            Self::Clients(clients) => {
                for ((_, client), direction) in clients.into_iter().zip(incoming) {
                    ends.push(receiving(client, direction));
                }
            }
            Self::Feed(config, clients) => {
                ends.resize(clients.len(), bridge(&config, None).await?);
                for ((_, client), direction) in clients.into_iter().zip(directions) {
                    ends.push(receiving(client, Arc::clone(direction)));
                }
            }
        }
        Ok(ends)
    }
}

/// A connected end. Its connection lasts until the last clone is dropped.
#[derive(Clone)]
pub(super) enum End {
    Bridge {
        bridge: Bridge,
        _receiving: Arc<AbortOnDropHandle<()>>,
    },
    Client(mpsc::Sender<Bytes>),
}

impl End {
    /// Waits for space, and submits a stanza. Returns `false` if the connection has ended for good.
    pub(super) async fn send(&self, stanza: Bytes) -> bool {
        match self {
            Self::Bridge { bridge, .. } => bridge.send(stanza).await.is_ok(),
            Self::Client(client) => client.send(stanza).await.is_ok(),
        }
    }

    pub(super) async fn close(self) {
        if let Self::Bridge { bridge, .. } = &self {
            bridge.stop().await;
        }
    }
}

const fn partner(end: usize) -> usize {
    end ^ 1
}

fn receiving(client: Client, direction: Arc<Direction>) -> End {
    End::Client(client.serve(move |stanza| direction.receive([stanza])))
}

async fn bridge(config: &Config, direction: Option<Arc<Direction>>) -> Result<End> {
    let (bridge, mut receiver) = Bridge::start(config.clone())?;
    let registered = timeout(TIMEOUT, bridge.registered()).await;
    let reason = || explain(&bridge.status().borrow());
    registered.with_context(|| format!("{} is not registered: {}", config.name, reason()))??;
    let answering = bridge.clone();
    let receiving = tokio::spawn(async move {
        let mut batch = Vec::new();
        while receiver.recv_many(&mut batch, BATCH).await > 0 {
            if let Some(direction) = &direction {
                direction.receive(batch.iter().map(Incoming::element));
            }
            // Real components answer pings.
            for answer in batch
                .drain(..)
                .filter_map(|incoming| responder::answer(&incoming))
            {
                // An error means that the bridge has stopped, which ends this loop too.
                let _ = answering.send(answer).await;
            }
        }
    });
    Ok(End::Bridge {
        bridge,
        _receiving: Arc::new(AbortOnDropHandle::new(receiving)),
    })
}

/// The most stanzas that share one reading of the clock.
const BATCH: usize = 256;
