//! Runs the bridge of this process, and restarts it when the settings change.
//!
//! One bridge runs at a time. Without a form, an invalid configuration ends the process. With one,
//! the process waits for new settings, and also tries again every [`RETRY_INTERVAL`].

use std::net::SocketAddr;
use std::time::{Duration, SystemTime};

use callbridge::config::Config;
use callbridge::sidecar::Sidecar;
use callbridge::{Bridge, Receiver, Servers, responder};
use tokio::sync::watch;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::arguments::Arguments;

/// Time between two attempts with the same invalid settings.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// The state for the web page.
#[derive(Clone, Debug, Default)]
pub(crate) struct Running {
    /// The bridge and its configuration; none while the configuration is incomplete.
    pub(crate) bridge: Option<(Bridge, BridgeSummary)>,
    /// Why no bridge runs, and since when.
    pub(crate) fault: Option<(String, SystemTime)>,
}

/// The configuration of a bridge for the web page, without its secret.
#[derive(Clone, Debug)]
pub(crate) struct BridgeSummary {
    pub(crate) jid: String,
    /// Number of configured servers, or the owner name of the SRV records.
    pub(crate) servers: Result<usize, String>,
}

/// Runs the bridges of this process.
pub(crate) struct Runner {
    pub(crate) arguments: Arguments,
    pub(crate) running: watch::Sender<Running>,
    /// Notifies of changed settings.
    pub(crate) changed: watch::Sender<()>,
    /// Address of the side-car, so that it keeps its port after a restart.
    address: watch::Sender<Option<SocketAddr>>,
}

impl Runner {
    pub(crate) fn new(arguments: Arguments) -> Self {
        Self {
            arguments,
            running: watch::Sender::default(),
            changed: watch::Sender::default(),
            address: watch::Sender::default(),
        }
    }

    /// Runs until `shutdown`, and returns the number of stanzas that were not accepted. Calls
    /// `started` for each bridge.
    ///
    /// # Errors
    /// The configuration is invalid, and there is no form to change it.
    pub(crate) async fn run(
        &self,
        shutdown: CancellationToken,
        started: impl Fn(&Bridge),
    ) -> anyhow::Result<u64> {
        let mut changed = self.changed.subscribe();
        let mut unaccepted = 0;
        while !shutdown.is_cancelled() {
            changed.mark_unchanged();
            let stop = shutdown.child_token();
            let bridge = self.bridge(stop.clone(), &started);
            tokio::pin!(bridge);
            let ended = tokio::select! {
                ended = &mut bridge => ended,
                _ = changed.changed() => {
                    tracing::info!("settings changed; restarting the bridge");
                    stop.cancel();
                    bridge.await
                }
            };
            match ended {
                Ok(count) => {
                    unaccepted += count;
                    if count > 0 {
                        tracing::error!(
                            count,
                            "the bridge stopped before the server accepted all sent stanzas"
                        );
                    }
                    if !stop.is_cancelled() {
                        // Something else stopped the bridge.
                        break;
                    }
                }
                Err(error) if !self.has_form() => return Err(error),
                Err(error) => {
                    self.waits(format!("{error:#}"));
                    tokio::select! {
                        _ = changed.changed() => (),
                        () = shutdown.cancelled() => (),
                        // The cause may disappear by itself, such as a used port or a missing file.
                        () = sleep(RETRY_INTERVAL) => (),
                    }
                }
            }
        }
        Ok(unaccepted)
    }

    /// Records why there is no bridge, and logs a new reason once.
    fn waits(&self, reason: String) {
        self.running.send_if_modified(|running| {
            let known = running.fault.as_ref().map(|(known, _)| known);
            if running.bridge.is_none() && known == Some(&reason) {
                return false;
            }
            tracing::warn!("waiting for the settings: {reason}");
            *running = Running {
                bridge: None,
                fault: Some((reason, SystemTime::now())),
            };
            true
        });
    }

    /// Whether users can change the settings.
    pub(crate) fn has_form(&self) -> bool {
        self.arguments.has_form()
    }

    /// Runs one bridge until `stop`.
    async fn bridge(
        &self,
        stop: CancellationToken,
        started: &impl Fn(&Bridge),
    ) -> anyhow::Result<u64> {
        let config = self.arguments.config()?;
        let summary = summary(&config);
        if summary.servers == Ok(1) {
            tracing::warn!("only one server address is set, so there is no failover");
        }
        let show = |bridge: &Bridge| {
            started(bridge);
            let bridge = Some((bridge.clone(), summary.clone()));
            self.running.send_replace(Running {
                bridge,
                fault: None,
            });
        };
        if let Some(mut sidecar) = self.arguments.sidecar(&config) {
            sidecar.listen = self.address.borrow().unwrap_or(sidecar.listen);
            let sidecar = Sidecar::bind(config, sidecar).await?;
            let address = sidecar.local_addr()?;
            self.address.send_replace(Some(address));
            tracing::info!(%address, "waiting for the component");
            return Ok(sidecar.run(stop, show).await?);
        }
        let (bridge, receiver) = Bridge::start(config)?;
        show(&bridge);
        answer(&bridge, receiver, stop).await;
        Ok(bridge.stop().await)
    }
}

/// Answers requests until `stop`.
async fn answer(bridge: &Bridge, mut receiver: Receiver, stop: CancellationToken) {
    while let Some(Some(incoming)) = stop.run_until_cancelled(receiver.recv()).await {
        if let Some(reply) = responder::answer(&incoming) {
            // The reply is dropped if the window is full, since waiting would stop the reading that
            // makes space.
            if let Err(error) = bridge.try_send(reply) {
                tracing::warn!(%error, "a reply was dropped");
            }
        }
    }
}

fn summary(config: &Config) -> BridgeSummary {
    BridgeSummary {
        jid: config.jid(),
        servers: match &config.servers {
            Servers::List(list) => Ok(list.len()),
            Servers::Srv { .. } => Err(config.srv_owner()),
        },
    }
}
