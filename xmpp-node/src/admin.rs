//! The admin API: HTTP/1.1 and JSON, with mutual TLS or on a unix socket; and plain HTTP for health
//! and metrics.
//!
//! The types of all requests are in [`xmpp_node_api::admin`]. The listeners know only the trait
//! [`Control`], and nothing of consensus or sessions; `requests` implements it for a node.
//!
//! Every process that can open the socket (mode 0600) may use the whole API. With TLS, the caller
//! needs a certificate of the internal CA with a role. The certificate of a node allows only
//! requests that change nothing and show no secret. So does a read-only account of the web pages,
//! which make the same requests. Each change is logged with its caller, its object and its values
//! (`audit`).
//!
//! Connections, times and sizes are bounded, see [`http`].
//!
//! | Path | Purpose |
//! |---|---|
//! | `POST /v1/<name>` | any request, with its fields as a JSON object |
//! | `POST /v1/backup`, `/v1/restore` | a backup as the body of the answer or of the request ([`backup`]) |
//! | `GET /v1/status` | the status, for `curl` |
//! | `GET /livez`, `/readyz`, `/metrics` | health and metrics, only on the metrics port ([`health`]) |

pub(crate) mod api;
mod audit;
pub(crate) mod backup;
pub mod health;
pub mod http;
pub mod listen;
pub(crate) mod requests;
mod routes;
#[cfg(any(test, feature = "testing"))]
pub mod test_control;
#[cfg(test)]
mod tests;

use std::io::BufRead;
use std::sync::Arc;

use axum::serve::Listener;
use futures::future::BoxFuture;
use tokio::net::UnixListener;
use tokio_util::sync::CancellationToken;
use xmpp_base::runtime::workers::OnWorkers;
use xmpp_base::security::tls::Tls;
use xmpp_node_api::admin::{AdminError, Request, Response};

pub use self::routes::fulfil;
pub use crate::node::WriteBackup;

/// Fulfils requests.
pub trait Control: Send + Sync + 'static {
    /// Fulfils a request, also if its caller has given up meanwhile.
    fn call(&self, request: Request) -> BoxFuture<'_, Result<Response, AdminError>>;

    /// Whether the node has contact with a quorum, so that its state is up to date.
    fn has_quorum(&self) -> bool;

    /// Waits until later requests see every change that any member has confirmed so far. Without
    /// this, a node that lags answers with what it has.
    fn catch_up(&self) -> BoxFuture<'_, Result<(), AdminError>>;

    /// Makes a backup of the cluster. With `after`, it can be continued, and continues after that
    /// position if it can.
    fn backup(&self, after: Option<String>) -> BoxFuture<'_, Result<WriteBackup, AdminError>>;

    /// Makes a new cluster of an empty node, with a backup. The cluster gets this `id`, or one that
    /// the node chooses.
    fn restore(
        &self,
        input: Box<dyn BufRead + Send>,
        id: Option<String>,
    ) -> BoxFuture<'_, Result<(), AdminError>>;
}

/// Serves the admin port until `stop`, then finishes the requests that are under way.
pub async fn serve_tls<L: Listener>(
    listener: L,
    tls: Arc<Tls>,
    control: Arc<dyn Control>,
    stop: CancellationToken,
) {
    http::serve(
        listener,
        OnWorkers(Arc::new(http::MutualTls(tls))),
        routes::router(control),
        stop,
    )
    .await;
}

/// Serves the unix socket until `stop`, then finishes the requests that are under way.
pub async fn serve_socket(
    listener: UnixListener,
    control: Arc<dyn Control>,
    stop: CancellationToken,
) {
    http::serve(listener, http::LocalProcess, routes::router(control), stop).await;
}
