//! The side-car connects an unmodified component on loopback to the cluster.
//!
//! ```text
//! component ──XEP-0114, loopback──► sidecar ──XEP-0114 + XEP-0198, TLS──► whichever node lives
//! ```
//! Stanzas of the component are kept until the cluster has accepted them. Stanzas for the component
//! are acknowledged to the cluster only after the component has answered a later ping
//! ([`barrier`](self) of at most 64 stanzas or 50 ms). So a component that crashes gets everything
//! that it may not have read at its next connection, first and in order, with the same `stanza-id`.
//! If a component answers no ping for 10 s, written stanzas count as read, and the status
//! shows this. An exception is a component that answered before and now sends nothing at all: it
//! hangs, and its stanzas are kept. If there is no component for longer than
//! [`SidecarConfig::absence`], stanzas are answered with `remote-server-timeout`.

mod barrier;
mod local;
mod privileges;
mod serve;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use aws_lc_rs::rand::{SecureRandom, SystemRandom};
use data_encoding::HEXLOWER;
use tokio::net::TcpListener;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use xmpp_net::repeats::Repeats;
use xmpp_protocol::error::{StreamCondition, StreamError};
use xmpp_protocol::framer::Limits;

use self::barrier::{Barrier, Rules};
use self::local::{Local, LocalError};
use self::privileges::Privileges;
use self::serve::Serving;
use crate::bridge::Bridge;
use crate::config::{Config, ConfigError, Confirmation, Secret, Window};

/// The configuration of a side-car, in addition to the [`Config`] of its bridge.
#[derive(Debug, Clone)]
pub struct SidecarConfig {
    /// The address for the component. It must be a loopback address, since there is no TLS. Port 0
    /// takes any free port.
    pub listen: SocketAddr,
    /// The component's secret, which may differ from the bridge's.
    pub secret: Secret,
    /// Number of stanzas after which a ping is sent, by default 64.
    pub ping_every: usize,
    /// Longest wait of a written stanza for its ping, by default 50 ms.
    pub ping_after: Duration,
    /// How long a ping may stay unanswered, by default 10 s.
    pub patience: Duration,
    /// How long stanzas wait for a missing component, by default 30 s.
    pub absence: Duration,
    /// The most stanzas that may wait for their ping, by default 1024 and 4 MiB.
    pub window: Window,
}

impl SidecarConfig {
    /// A configuration with the default durations and bounds.
    pub fn new(listen: SocketAddr, secret: Secret) -> Self {
        Self {
            listen,
            secret,
            ping_every: 64,
            ping_after: Duration::from_millis(50),
            patience: Duration::from_secs(10),
            absence: Duration::from_secs(30),
            window: Window::default(),
        }
    }
}

/// A listening side-car.
#[derive(Debug)]
pub struct Sidecar {
    listener: TcpListener,
    config: Config,
    sidecar: SidecarConfig,
}

impl Sidecar {
    /// Opens the port.
    ///
    /// # Errors
    /// [`SidecarError`]
    pub async fn bind(config: Config, sidecar: SidecarConfig) -> Result<Self, SidecarError> {
        config.check()?;
        if !sidecar.listen.ip().is_loopback() {
            return Err(ConfigError::NotLoopback(sidecar.listen).into());
        }
        if sidecar.window.stanzas == 0 || sidecar.window.bytes == 0 || sidecar.ping_every == 0 {
            return Err(ConfigError::Zero("window or ping_every").into());
        }
        let listen = |source| SidecarError::Listen {
            address: sidecar.listen,
            source,
        };
        let listener = TcpListener::bind(sidecar.listen).await.map_err(listen)?;
        Ok(Self {
            listener,
            config,
            sidecar,
        })
    }

    /// The address of the listener.
    ///
    /// # Errors
    /// The system does not report the address.
    pub fn local_addr(&self) -> std::io::Result<SocketAddr> {
        self.listener.local_addr()
    }

    /// Starts the bridge and serves components, one at a time, until `shutdown`. Then it closes the
    /// component's stream and stops the bridge. Calls `started` with the bridge, for its
    /// status. Returns the number of the component's stanzas that were not accepted.
    ///
    /// # Errors
    /// [`SidecarError::Config`]
    pub async fn run(
        self,
        shutdown: CancellationToken,
        started: impl FnOnce(&Bridge),
    ) -> Result<u64, SidecarError> {
        let mut config = self.config;
        config.confirmation = Confirmation::Explicit;
        let settings = Arc::new(Settings {
            jid: config.jid(),
            name: config.name.clone(),
            secret: self.sidecar.secret.clone(),
            limits: Limits::default(),
        });
        let sidecar = self.sidecar;
        let rules = Rules {
            every: sidecar.ping_every,
            after: sidecar.ping_after,
            ping_timeout: sidecar.patience,
            window: sidecar.window,
        };
        let barrier = Barrier::new(rules, &config.domain, &settings.jid, &token());
        let (bridge, receiver) = Bridge::start(config)?;
        started(&bridge);
        let (arrived, arrivals) = mpsc::channel(1);
        let accepting = accept(self.listener, settings.clone(), arrived);
        let serving = Serving {
            bridge: bridge.clone(),
            receiver,
            barrier,
            settings,
            absence: sidecar.absence,
            arrivals,
            counts_from: 0,
            privileges: Privileges::default(),
        };
        tokio::select! {
            () = accepting => (),
            () = serving.run(&shutdown) => (),
        }
        Ok(bridge.stop().await)
    }
}

/// Why a side-car does not start.
#[derive(Debug, thiserror::Error)]
pub enum SidecarError {
    /// The configuration is wrong.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The port cannot be opened.
    #[error("cannot listen on {address}: {source}")]
    Listen {
        /// The address.
        address: SocketAddr,
        /// The error of the operating system.
        source: std::io::Error,
    },
}

/// The expected values of a local stream.
#[derive(Debug)]
struct Settings {
    jid: String,
    name: String,
    secret: Secret,
    limits: Limits,
}

/// Accepts and authenticates connections, and passes on one at a time. A second connection waits a
/// moment, since a component may reconnect before the end of its old connection is noticed. Then it
/// is refused with `conflict`.
async fn accept(listener: TcpListener, settings: Arc<Settings>, arrived: mpsc::Sender<Arrival>) {
    let permits = Arc::new(Semaphore::new(MAX_UNAUTHENTICATED));
    let turn = Arc::new(Semaphore::new(1));
    let mut tasks = JoinSet::new();
    let mut failures = Repeats::default();
    loop {
        while tasks.try_join_next().is_some() {}
        let Ok(permit) = permits.clone().acquire_owned().await else {
            return;
        };
        let stream = match listener.accept().await {
            Ok((stream, _)) => stream,
            Err(error) => {
                if let Some(unsaid) = failures.tell() {
                    tracing::warn!(%error, unsaid, "cannot accept a connection");
                }
                tokio::time::sleep(ACCEPT_PAUSE).await;
                continue;
            }
        };
        let settings = settings.clone();
        let turn = turn.clone();
        let arrived = arrived.clone();
        tasks.spawn(async move {
            let _permit = permit;
            // Without this option small writes may wait for the peer's delayed acknowledgement,
            // which is no failure.
            let _ = stream.set_nodelay(true);
            let local = match Local::authenticate(stream, &settings, &token()).await {
                Ok(local) => local,
                Err(error) => return tracing::warn!(%error, "rejected the local component"),
            };
            match tokio::time::timeout(TURN_TIMEOUT, turn.acquire_owned()).await {
                // Sending fails only when the side-car stops.
                Ok(Ok(turn)) => drop(arrived.send(Arrival { local, _turn: turn }).await),
                _ => {
                    let text = "another component is connected";
                    let conflict = StreamError::new(StreamCondition::Conflict).with_text(text);
                    let error = local.refuse(LocalError::Refused(conflict)).await;
                    tracing::warn!(%error, "rejected the local component");
                }
            }
        });
    }
}

/// The component that is served. Dropping the value lets the next one in.
struct Arrival {
    local: Local,
    _turn: OwnedSemaphorePermit,
}

/// 128 random bits in hexadecimal.
fn token() -> String {
    let mut bytes = [0_u8; 16];
    if SystemRandom::new().fill(&mut bytes).is_err() {
        tracing::error!(
            "the system's random number generator failed, so stream IDs are predictable"
        );
    }
    HEXLOWER.encode(&bytes)
}

/// The most local connections that are not authenticated yet.
const MAX_UNAUTHENTICATED: usize = 16;
/// How long a component waits for the end of the previous one.
const TURN_TIMEOUT: Duration = Duration::from_secs(1);
/// Pause after a failed accept, for example without free file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
