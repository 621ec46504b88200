//! The web pages of a node: its live status with findings, the log, and those that administer the
//! cluster (`admin`).
//!
//! The server renders the pages, and also their changes: an open page receives the parts that have
//! changed as HTML, and replaces them by their ids. So there is one way to show a thing, and the
//! pages work without scripts. The status is rendered once for all visitors, each second and at
//! each change of leader, and only while there are any.
//!
//! Bounds are those of [`xmpp_admin_pages`]; `traffic` keeps five minutes.

mod admin;
mod jitsi;
mod overview;
mod picture;
mod setup;
mod status;
mod traffic;

use std::sync::Arc;
use std::time::Duration;

use axum::response::Response;
use axum::routing::get;
use axum::{Extension, Router};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;
use tokio::time::Instant;
use xmpp_admin_pages::{About, Site, Visitor, live};
use xmpp_base::runtime::ticks;
use xmpp_base::system::{self, now};
use xmpp_replication::consensus::LeaderlessPeriod;

use self::overview::Figures;
use self::traffic::Traffic;
use crate::admin::requests::jitsi_details;
use crate::node::Node;

/// Name, version and menu of the site.
pub(crate) fn about(name: &str) -> About {
    About {
        has_roles: true,
        product: "XMPP node",
        name: name.to_owned(),
        version: xmpp_node_api::version::VERSION,
        pages: &[
            ("/status", "Status"),
            ("/users", "Users"),
            ("/groups", "Groups"),
            ("/rooms", "Rooms"),
            ("/domains", "Domains"),
            ("/federation", "Federation"),
            ("/storage", "Storage"),
            ("/abuse", "Abuse"),
            ("/backups", "Backups"),
            ("/logs", "Logs"),
        ],
    }
}

/// The pages of a node.
pub(crate) struct Pages {
    node: Arc<Node>,
    traffic: Mutex<Traffic>,
    shown: watch::Sender<String>,
}

impl Pages {
    pub(crate) fn new(node: Arc<Node>) -> Arc<Self> {
        Arc::new(Self {
            node,
            traffic: Mutex::default(),
            shown: watch::Sender::default(),
        })
    }

    pub(crate) fn router(self: &Arc<Self>) -> Router {
        Router::new()
            .route("/status", get(page))
            .route("/events", get(events))
            .layer(Extension(Arc::clone(self)))
            .merge(admin::router(self.node.clone()))
    }

    /// Measures traffic, and renders the status for open pages. Never ends.
    pub(crate) async fn follow(self: Arc<Self>) {
        let mut leadership = self.node.consensus.leadership();
        let mut tick = ticks::every(SAMPLE_INTERVAL);
        let mut noted = None;
        loop {
            let leaderless_period = leadership.borrow_and_update().leaderless_period;
            if std::mem::replace(&mut noted, leaderless_period) != leaderless_period
                && let Some(LeaderlessPeriod { from, to }) = leaderless_period
            {
                self.traffic().elected(from..to, Instant::now(), now());
            }

            let led = self.node.leader().is_some();
            self.traffic().led(led, Instant::now(), now());
            if self.shown.receiver_count() > 0 {
                let html = self.parts().await;
                self.shown.send_if_modified(|shown| {
                    let changed = *shown != html;
                    *shown = html;
                    changed
                });
            }
            tokio::select! {
                _ = tick.tick() => {
                    let accepted = self.node.streams.applied.router().ledger().accepted;
                    let is_current = self.node.streams.contact.is_open();
                    self.traffic().sample(is_current.then_some(accepted), Instant::now());
                }
                changed = leadership.changed() => if changed.is_err() { return },
            }
        }
    }

    async fn parts(&self) -> String {
        self.node.check_issuers().await;
        let figures = self.figures().await;
        let status = self.node.status_without_digest();
        let jitsi = jitsi_details(&self.node.streams.applied.router());
        status::parts(
            &status,
            &figures,
            &jitsi,
            &self.traffic(),
            now(),
            Instant::now(),
        )
        .into_string()
    }

    /// Counts the figures. That visits all sessions, so another thread does it in a clone of the
    /// state.
    async fn figures(&self) -> Figures {
        let backup = self.node.capacities.last_backup();
        let router = self.node.streams.applied.router().clone();
        let counted = system::spawn_blocking(move || Figures::new(&router, backup));
        counted.await.unwrap_or_default()
    }

    fn traffic(&self) -> MutexGuard<'_, Traffic> {
        self.traffic.lock()
    }
}

async fn page(
    Extension(pages): Extension<Arc<Pages>>,
    Extension(site): Extension<Site>,
    Extension(visitor): Extension<Visitor>,
) -> Response {
    pages.node.check_issuers().await;
    let figures = pages.figures().await;
    let status = pages.node.status_without_digest();
    let jitsi = jitsi_details(&pages.node.streams.applied.router());
    let main = status::main(
        &status,
        &figures,
        &jitsi,
        &pages.traffic(),
        now(),
        Instant::now(),
    );
    site.page(&visitor, "Status", "/status", Some("/events"), main)
}

async fn events(
    Extension(pages): Extension<Arc<Pages>>,
    Extension(site): Extension<Site>,
    Extension(visitor): Extension<Visitor>,
) -> Response {
    let shown = pages.shown.subscribe();
    // The parts that were rendered last may be old.
    pages.shown.send_replace(pages.parts().await);
    site.events(visitor, live::of(shown, String::clone))
}

/// Time between two samples of the traffic, and between two changes of open pages.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
