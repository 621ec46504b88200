//! Answers probes while a node loads its state, or writes a restored one. This work takes longer
//! the larger the state is, and a failed liveness probe would end the node. The work blocks the
//! node's thread, so the answers come from another one.

use std::net::SocketAddr;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use xmpp_node_api::status::Readiness;
use xmpp_observability::metrics::Metrics;

use crate::admin;
use crate::admin::health::Health;
use crate::node::settings::Settings;

/// Serves the metrics port until it is dropped.
pub(super) struct Starting {
    stop: CancellationToken,
    thread: Option<JoinHandle<()>>,
}

impl Starting {
    /// `None` if the node has no metrics port.
    pub(super) fn begin(settings: &Settings) -> Option<Self> {
        let address = settings.listen.metrics?;
        let metrics = Metrics::new(&settings.limits, &settings.clients);
        Some(Self::serve(address, SERVING_DELAY, metrics.encode()))
    }

    #[expect(clippy::disallowed_methods, reason = "simulations have no health port")]
    fn serve(address: SocketAddr, delay: Duration, metrics: String) -> Self {
        let stop = CancellationToken::new();
        let health = Health {
            ready: Arc::new(|| Readiness {
                ok: false,
                reason: REASON.to_owned(),
            }),
            metrics: Arc::new(move || metrics.clone()),
        };
        let serve = stop.clone().run_until_cancelled_owned(async move {
            sleep(delay).await;
            // The node reports an unusable port when it opens it.
            if let Ok(listener) = admin::listen::tcp(address).await {
                admin::health::serve(listener, health, CancellationToken::new()).await;
            }
        });
        let thread = thread::Builder::new().spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build();
            // Dropping the runtime closes the port and its connections.
            if let Ok(runtime) = runtime {
                runtime.block_on(serve);
            }
        });
        Self {
            stop,
            thread: thread.ok(),
        }
    }
}

impl Drop for Starting {
    fn drop(&mut self) {
        self.stop.cancel();
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

/// Most starts are over sooner, and then no scrape sees the metrics of an empty node.
const SERVING_DELAY: Duration = Duration::from_secs(5);
const REASON: &str = "the node is loading its data";

#[cfg(test)]
mod tests {
    use std::io::{self, Read as _, Write as _};
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn a_blocked_node_is_alive_but_not_ready_and_gets_its_port_back() -> io::Result<()> {
        let address = TcpListener::bind("127.0.0.1:0")?.local_addr()?;
        let starting = Starting::serve(address, Duration::ZERO, String::new());
        let get = |path: &str| {
            let mut stream = TcpStream::connect(address)?;
            write!(
                stream,
                "GET {path} HTTP/1.1\r\nHost: node\r\nConnection: close\r\n\r\n"
            )?;
            let mut answer = String::new();
            stream.read_to_string(&mut answer).map(|_| answer)
        };
        let alive = (0..3000).find_map(|_| {
            thread::sleep(Duration::from_millis(10));
            get("/livez").ok()
        });
        assert!(alive.is_some_and(|it| it.starts_with("HTTP/1.1 200")));
        let ready = get("/readyz")?;
        assert!(
            ready.starts_with("HTTP/1.1 503") && ready.contains(REASON),
            "{ready}"
        );
        let _idle = TcpStream::connect(address)?;
        drop(starting);
        TcpListener::bind(address).map(drop)
    }
}
