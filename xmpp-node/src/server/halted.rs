//! A node that is halted by a [poison entry](xmpp_replication::poison). It opens neither its
//! state nor its ports for streams. It is live but not ready, answers each admin request with the
//! fault, and waits until the step is skipped.

use std::io::{self, BufRead};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{BoxFuture, join_all};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{error, warn};
use xmpp_base::halt::{Fault, Halt, Verdict};
use xmpp_base::security::identity::Identity;
use xmpp_base::security::tls;
use xmpp_node_api::admin::{AdminError, ErrorCode, Request, Response};
use xmpp_node_api::shell::word;
use xmpp_node_api::status::Readiness;
use xmpp_node_api::wire_text::NODE_HALTED;
use xmpp_observability::metrics::Metrics;
use xmpp_replication::consensus::recovery::stored_members;
use xmpp_replication::peer::{Hello, Peers, Service, StreamEnds};
use xmpp_replication::poison::exchange::{REQUEST_KIND, Report, verdict};

use crate::admin::health::Health;
use crate::admin::{self, Control, WriteBackup};
use crate::node::parts::peers;
use crate::node::settings::Settings;
use crate::ports::sockets::bind;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
const TIMEOUT: Duration = Duration::from_secs(3);
/// If another member has applied the step, the fault may have been this host's, and the node tries
/// again after this time.
const RETRY_DELAY: Duration = Duration::from_secs(30);

struct Halted {
    settings: Arc<Settings>,
    identity: Identity,
    fault: Fault,
}

/// Returns when the node can start again, or at `shutdown`.
pub(super) async fn run(
    settings: &Arc<Settings>,
    fault: Fault,
    shutdown: &CancellationToken,
) -> anyhow::Result<()> {
    let identity = Identity::open(&settings.dir)?;
    // Under its own id, the other members would take this process for a working member.
    let peers = peers(settings, &identity, !identity.id());
    let halted = Arc::new(Halted {
        settings: Arc::clone(settings),
        identity,
        fault,
    });
    let error = halted.error();
    error!(fix = error.fix, "{error}");
    let tasks = TaskTracker::new();
    let stop = shutdown.child_token();
    halted.serve(&peers, &tasks, &stop).await?;
    let ended = stop.run_until_cancelled(halted.wait(&peers)).await;
    stop.cancel();
    peers.shutdown().await;
    tasks.close();
    tasks.wait().await;
    ended.unwrap_or(Ok(()))
}

impl Halted {
    async fn serve(
        self: &Arc<Self>,
        peers: &Peers,
        tasks: &TaskTracker,
        stop: &CancellationToken,
    ) -> anyhow::Result<()> {
        let listen = &self.settings.listen;
        let tls = &self.settings.tls;
        let port = bind(listen.peer, "peer.listen")?;
        let peers = peers.clone();
        let service = Arc::clone(self);
        tasks.spawn(async move { peers.serve(port, service).await });
        tasks.spawn(tls::watch(Arc::clone(tls), |_| {}, stop.clone()));
        let socket = admin::listen::socket(&listen.socket).await?;
        tasks.spawn(admin::serve_socket(socket, self.clone(), stop.clone()));
        if let Some(address) = listen.admin {
            let port = admin::listen::tcp(address).await?;
            tasks.spawn(admin::serve_tls(
                port,
                Arc::clone(tls),
                self.clone(),
                stop.clone(),
            ));
        }
        if let Some(address) = listen.metrics {
            let reason = self.error().message;
            let metrics = Metrics::new(&self.settings.limits, &self.settings.clients);
            let health = Health {
                ready: Arc::new(move || Readiness {
                    ok: false,
                    reason: reason.clone(),
                }),
                metrics: Arc::new(move || metrics.encode()),
            };
            tasks.spawn(admin::health::serve(
                admin::listen::tcp(address).await?,
                health,
                stop.clone(),
            ));
        }
        Ok(())
    }

    async fn wait(&self, peers: &Peers) -> anyhow::Result<()> {
        let dir = &self.settings.dir;
        let (voters, mut addresses) = stored_members(dir)?;
        addresses.extend(self.settings.seeds.iter().map(ToString::to_string));
        addresses.extend(self.identity.joining().map(str::to_owned));
        let began = Instant::now();
        let mut written = None;
        loop {
            let own = self.report()?;
            let asked = addresses
                .iter()
                .map(|it| timeout(TIMEOUT, ask(peers, it, &own)));
            let mut reports: Vec<_> = join_all(asked)
                .await
                .into_iter()
                .flatten()
                .flatten()
                .collect();
            if own.skips(&self.fault) {
                return Ok(());
            }
            for other in &reports {
                own.adopt(dir, other)?;
            }
            reports.push(own);
            let halt = Halt {
                fault: self.fault.clone(),
                verdict: verdict(&self.fault, &voters, &reports),
            };
            if let Verdict::AppliedBy(member) = &halt.verdict
                && began.elapsed() > RETRY_DELAY
            {
                warn!(
                    member,
                    "another member has applied the failed log step; this node is \
                     retrying the step"
                );
                return Ok(());
            }
            if written.as_ref() != Some(&halt) {
                halt.write(dir)?;
                written = Some(halt);
            }
            sleep(CHECK_INTERVAL).await;
        }
    }

    fn report(&self) -> io::Result<Report> {
        let applied = self.fault.id.index.saturating_sub(1);
        Report::read(
            &self.settings.dir,
            self.identity.id(),
            &self.settings.name,
            applied,
        )
    }

    fn error(&self) -> AdminError {
        let fix = format!(
            "run `xmpp cluster skip {}` on one halted member, and report this bug",
            word(self.fault.id)
        );
        AdminError::new(
            ErrorCode::Internal,
            format!("{NODE_HALTED}: {}", self.fault),
        )
        .with_fix(fix)
    }
}

async fn ask(peers: &Peers, address: &str, own: &Report) -> Option<Report> {
    let (_, link) = peers.dial_once(address).await.ok()?;
    serde_json::from_slice(
        &link
            .request(REQUEST_KIND, vec![own.encode()], TIMEOUT)
            .await
            .ok()?,
    )
    .ok()
}

impl Service for Halted {
    fn request(&self, _: &Hello, kind: u8, body: Bytes) -> BoxFuture<'static, Bytes> {
        let answer = || {
            let own = self.report().ok().filter(|_| kind == REQUEST_KIND)?;
            own.adopt(&self.settings.dir, &serde_json::from_slice(&body).ok()?)
                .ok()?;
            Some(own.encode())
        };
        Box::pin(std::future::ready(answer().unwrap_or_default()))
    }

    fn message(&self, _: &Hello, _: u8, _: Bytes) {}

    fn stream(&self, _: &Hello, _: u8) -> Option<StreamEnds> {
        None
    }
}

impl Control for Halted {
    fn call(&self, _: Request) -> BoxFuture<'_, Result<Response, AdminError>> {
        Box::pin(async { Err(self.error()) })
    }

    fn has_quorum(&self) -> bool {
        false
    }

    fn catch_up(&self) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(async { Err(self.error()) })
    }

    fn backup(&self, _: Option<String>) -> BoxFuture<'_, Result<WriteBackup, AdminError>> {
        Box::pin(async { Err(self.error()) })
    }

    fn restore(
        &self,
        _: Box<dyn BufRead + Send>,
        _: Option<String>,
    ) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(async { Err(self.error()) })
    }
}
