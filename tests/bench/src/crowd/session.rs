//! A session that its client can resume at another node (XEP-0198).

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use tokio::time::{Instant, sleep, timeout};
use xmpp_tests::client::{Client, Clients, Expired};

use super::TIMEOUT;
use super::carrier::Line;

/// What a client needs to resume its session.
pub(crate) struct Session {
    all: Arc<Clients>,
    line: Line,
    user: String,
    id: String,
}

impl Session {
    /// Logs a user in, and binds a resource.
    pub(crate) async fn open(
        all: &Arc<Clients>,
        (line, to): (Line, SocketAddr),
        user: String,
        resource: &str,
    ) -> Result<(Self, Client)> {
        let mut client = line.connect(all, to).await?;
        client.log_in(&user).await?;
        let session = Self {
            all: Arc::clone(all),
            line,
            user,
            id: client.bind(resource).await?,
        };
        Ok((session, client))
    }

    /// Tries until the session is resumed. The pauses grow, as those of real clients do: thousands
    /// that tried again at once would take the processors from the nodes.
    pub(crate) async fn resume(
        &self,
        to: SocketAddr,
        handled: u32,
        retries: &mut u32,
    ) -> Result<Client> {
        let (began, mut pause) = (Instant::now(), FIRST_PAUSE);
        loop {
            let attempt = async {
                let mut client = self.line.connect(&self.all, to).await?;
                client.log_in(&self.user).await?;
                let resumed = client.resume(&self.id, handled).await;
                anyhow::Ok(resumed.map(|()| client))
            };
            let error = match timeout(TIMEOUT, attempt).await.context("no answer")? {
                Ok(Ok(client)) => return Ok(client),
                Ok(Err(error)) if error.is::<Expired>() => {
                    let after = began.elapsed();
                    return Err(error.context(format!("a client came back after {after:.1?}")));
                }
                Ok(Err(error)) | Err(error) => error,
            };
            if began.elapsed() > TIMEOUT {
                return Err(error.context("a client cannot log in again"));
            }
            *retries += 1;
            sleep(pause).await;
            pause = (pause * 2).min(LONGEST_PAUSE);
        }
    }
}

/// Pauses between two attempts of a client.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(3);
