//! The operator's own metrics and health, over plain HTTP for probes and for Prometheus.

mod conditions;
mod status;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::IntoResponse;
use axum::routing::get;
use kube::runtime::watcher;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use xmpp_net::http_server::{self, Plain};

pub use self::conditions::ConditionMetrics;
pub use self::status::StatusMetrics;

/// Most connections at once: the kubelet's probes and a few scrapers need far fewer.
const MAX_CONNECTIONS: usize = 64;

/// The label `kind` of a counter.
#[derive(Clone, Debug, Hash, PartialEq, Eq, EncodeLabelSet)]
struct Kind {
    kind: String,
}

/// The operator's metrics. Clones share the same counters.
#[derive(Clone)]
pub struct Metrics {
    /// The gauges of each cluster's backups and certificates.
    pub status: StatusMetrics,
    /// The conditions of each resource.
    pub conditions: ConditionMetrics,
    registry: Arc<Registry>,
    requests: Family<Kind, Counter>,
    writes: Counter,
    passes: Family<Kind, Counter>,
    steps: Family<Kind, Counter>,
    watch_errors: Family<Kind, Counter>,
    leads: Gauge,
    reached: Arc<AtomicBool>,
}

impl Default for Metrics {
    fn default() -> Self {
        let mut registry = Registry::with_prefix("xmpp_operator");
        let requests = Family::default();
        let passes = Family::default();
        let steps = Family::default();
        let writes = Counter::default();
        let leads = Gauge::default();
        registry.register(
            "api_requests",
            "Requests to the API server, by verb",
            requests.clone(),
        );
        registry.register(
            "api_writes",
            "Write requests to the API server, excluding Lease updates; does not increase while all clusters \
             are in the desired state",
            writes.clone(),
        );
        registry.register(
            "passes",
            "Cluster reconciliations, by result",
            passes.clone(),
        );
        registry.register("steps", "Steps taken, by kind", steps.clone());
        registry.register(
            "leads",
            "1 while this replica holds the Lease",
            leads.clone(),
        );
        let watch_errors = Family::default();
        registry.register(
            "watch_errors",
            "Failed watches, by the kind of resource that depends on them",
            watch_errors.clone(),
        );
        let status = StatusMetrics::default();
        registry.register_collector(Box::new(status.clone()));
        let conditions = ConditionMetrics::default();
        registry.register_collector(Box::new(conditions.clone()));
        Self {
            status,
            conditions,
            registry: Arc::new(registry),
            requests,
            writes,
            passes,
            steps,
            watch_errors,
            leads,
            reached: Arc::default(),
        }
    }
}

impl Metrics {
    /// Counts a request to the API server.
    pub fn requested(&self, verb: &str) {
        self.requests.get_or_create(&kind(verb)).inc();
    }

    /// Counts a write to the API server.
    pub fn written(&self) {
        self.writes.inc();
    }

    /// Counts a reconciliation by its result.
    pub fn passed(&self, result: &str) {
        self.passes.get_or_create(&kind(result)).inc();
    }

    /// Counts a step by its name.
    pub fn stepped(&self, step: &str) {
        self.steps.get_or_create(&kind(step)).inc();
    }

    /// Counts the failure of a watch on which a kind depends, unless the watch has merely expired.
    pub fn watch_failed(&self, of: &str, error: &watcher::Error) {
        if !matches!(error, watcher::Error::WatchError(status) if status.code == 410) {
            self.watch_errors.get_or_create(&kind(of)).inc();
        }
    }

    /// Sets whether this replica holds the Lease.
    pub fn leads(&self, leads: bool) {
        self.leads.set(i64::from(leads));
    }

    /// Marks the operator as ready, once the API server has answered.
    pub fn reached(&self) {
        self.reached.store(true, Ordering::Relaxed);
    }

    pub(crate) fn text(&self) -> String {
        let mut text = String::new();
        // Writing to a string does not fail.
        let _ = encode(&mut text, &self.registry);
        text
    }
}

/// Serves `/livez`, `/readyz` and `/metrics` until the process ends. Liveness does not depend on
/// the API server, since a restart would not bring it back.
pub async fn serve(listener: TcpListener, metrics: Metrics) {
    let router = Router::new()
        .route("/livez", get(async || "ok\n"))
        .route("/readyz", get(ready))
        .route("/metrics", get(text))
        .with_state(metrics);
    let never = CancellationToken::new();
    http_server::serve(listener, Plain(()), router, MAX_CONNECTIONS, never).await;
}

async fn ready(State(metrics): State<Metrics>) -> impl IntoResponse {
    if metrics.reached.load(Ordering::Relaxed) {
        (StatusCode::OK, "ok\n")
    } else {
        (
            StatusCode::SERVICE_UNAVAILABLE,
            "the API server has not been reached yet\n",
        )
    }
}

async fn text(State(metrics): State<Metrics>) -> impl IntoResponse {
    let kind = "application/openmetrics-text; version=1.0.0; charset=utf-8";
    ([(header::CONTENT_TYPE, kind)], metrics.text())
}

fn kind(kind: &str) -> Kind {
    Kind {
        kind: kind.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpStream;
    use tokio::time::timeout;

    use super::*;

    /// Less than [`http_server::HEADER_TIMEOUT`], after which an idle connection is closed in any
    /// case.
    const TIMEOUT: Duration = Duration::from_secs(3);

    #[test]
    fn a_failed_watch_counts_unless_it_has_expired() {
        let metrics = Metrics::default();
        for code in [403, 410, 500] {
            let status = kube::core::Status::failure("", "").with_code(code);
            metrics.watch_failed("XmppBridge", &watcher::Error::WatchError(status.boxed()));
        }

        let line = r#"xmpp_operator_watch_errors_total{kind="XmppBridge"} 2"#;
        assert!(metrics.text().contains(line), "{}", metrics.text());
    }

    #[tokio::test]
    async fn who_keeps_connections_open_takes_no_place_from_a_probe() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("bound");
        tokio::spawn(serve(listener, Metrics::default()));
        let mut resting = Vec::new();
        for _ in 0..=MAX_CONNECTIONS {
            let mut stream = TcpStream::connect(address).await.expect("accepted");
            let request = b"GET /livez HTTP/1.1\r\nHost: operator\r\n\r\n";
            stream.write_all(request).await.expect("written");
            let mut answer = [0; 15];
            stream.read_exact(&mut answer).await.expect("answered");
            assert_eq!(&answer, b"HTTP/1.1 200 OK");
            resting.push(stream);
        }
        let mut rest = Vec::new();
        let ended = timeout(TIMEOUT, resting[0].read_to_end(&mut rest)).await;
        ended.expect("the first one gave way").expect("in order");
    }
}
