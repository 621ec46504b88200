//! The web pages of a bridge: its live status, a form for its settings, and the log.
//!
//! Bounds are those of [`xmpp_admin_pages`].

mod form;
mod status;

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use anyhow::Context as _;
use axum::response::Response;
use axum::routing::get;
use axum::serve::ListenerExt as _;
use axum::{Extension, Router};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use xmpp_admin_pages::{About, Passwords, Site, Visitor, live};

use self::status::View;
use crate::arguments::WebPage;
use crate::runner::Runner;

/// Serves the pages in a task until `shutdown`.
///
/// # Errors
/// The address cannot be used.
pub(crate) async fn serve(
    page: WebPage,
    runner: Arc<Runner>,
    shutdown: CancellationToken,
) -> anyhow::Result<JoinHandle<()>> {
    let listener = TcpListener::bind(page.listen).await;
    let listener = listener.with_context(|| format!("--web: cannot listen on {}", page.listen))?;
    let address = listener.local_addr()?;
    let fingerprint = page.certificate.fingerprint();
    tracing::info!(%address, fingerprint, "web page");
    let about = About {
        has_roles: false,
        product: "Call Bridge connection",
        name: "callbridge".to_owned(),
        version: xmpp_node_api::version::VERSION,
        pages: &[
            ("/status", "Status"),
            (form::PATH, "Configuration"),
            ("/logs", "Logs"),
        ],
    };
    let site = Site::new(about, Passwords::new(page.passwords), shutdown);
    let pages = Router::new()
        .route("/status", get(show))
        .route("/events", get(events))
        .route(form::PATH, get(form::show).post(form::take))
        .layer(Extension(Pages {
            runner,
            started: Instant::now(),
        }));
    let listener = listener.tap_io(|stream| {
        // Without this option a response may wait 40 ms. It fails only on a closed connection.
        let _ = stream.set_nodelay(true);
    });
    Ok(tokio::spawn(xmpp_admin_pages::serve(
        listener,
        page.certificate,
        site,
        pages,
    )))
}

/// State for the pages.
#[derive(Clone)]
struct Pages {
    runner: Arc<Runner>,
    started: Instant,
}

impl Pages {
    fn view(&self) -> View {
        let running = self.runner.running.borrow().clone();
        View {
            uptime: self.started.elapsed(),
            now: SystemTime::now(),
            bridge: running.bridge.map(|(bridge, summary)| {
                let status = bridge.status().borrow().clone();
                (status, bridge.counters(), summary)
            }),
            fault: running.fault,
        }
    }

    /// A title with the address of the bridge, for users with several open pages.
    fn title(&self, page: &str) -> String {
        match &self.runner.running.borrow().bridge {
            Some((_, summary)) => format!("{page} · {}", summary.jid),
            None => page.to_owned(),
        }
    }
}

async fn show(
    Extension(pages): Extension<Pages>,
    Extension(site): Extension<Site>,
    Extension(visitor): Extension<Visitor>,
) -> Response {
    site.page(
        &visitor,
        &pages.title("Status"),
        "/status",
        Some("/events"),
        status::main(&pages.view()),
    )
}

/// Sends the changed parts of the page when the status changes, and as time passes.
async fn events(
    Extension(pages): Extension<Pages>,
    Extension(site): Extension<Site>,
    Extension(visitor): Extension<Visitor>,
) -> Response {
    let events = futures::stream::unfold((pages, String::new()), |(pages, last)| async move {
        loop {
            // Subscribing before rendering avoids a missed change.
            let mut running = pages.runner.running.subscribe();
            let status = running
                .borrow()
                .bridge
                .as_ref()
                .map(|(bridge, _)| bridge.status());
            let html = status::parts(&pages.view()).into_string();
            if html != last {
                return Some((live::swap(&html), (pages, html)));
            }
            let changed = async {
                match status {
                    Some(mut status) => drop(status.changed().await),
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                () = changed => (),
                _ = running.changed() => (),
                () = tokio::time::sleep(UPDATE_INTERVAL) => (),
            }
        }
    });
    site.events(visitor, events)
}

/// Interval for updating durations.
const UPDATE_INTERVAL: Duration = Duration::from_secs(1);
