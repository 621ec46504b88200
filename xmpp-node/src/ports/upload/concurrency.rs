//! Bounds the transfers of a node, and those of one address. A request beyond that waits for
//! [`QUEUE_TIMEOUT`], since a page with many pictures asks for all at once.

use std::sync::Arc;
use std::time::Duration;

use hyper::StatusCode;
use tokio::sync::watch;
use tokio::time::timeout;
use xmpp_base::runtime::admission::Source;
use xmpp_base::system::HashMap;

use super::UploadError;

const QUEUE_TIMEOUT: Duration = Duration::from_secs(5);
/// One address may have this part of all permits.
const ADDRESS_SHARE: usize = 8;

/// Limits the concurrent transfers in one direction.
#[derive(Debug)]
pub(in crate::ports) struct TransferLimit {
    max: usize,
    taken: Arc<watch::Sender<HashMap<Source, usize>>>,
}

/// The right to one transfer, until it is dropped.
pub(in crate::ports) struct TransferPermit(Source, Arc<watch::Sender<HashMap<Source, usize>>>);

impl TransferLimit {
    pub(in crate::ports) fn new(max: usize) -> Self {
        Self {
            max,
            taken: Arc::default(),
        }
    }

    pub(in crate::ports) async fn acquire(
        &self,
        source: Source,
    ) -> Result<TransferPermit, UploadError> {
        let mut freed = self.taken.subscribe();
        let waiting = async {
            while !self.try_acquire(source) {
                // The sender lives as long as this does.
                let _ = freed.changed().await;
            }
            TransferPermit(source, Arc::clone(&self.taken))
        };
        let text = "too many concurrent file transfers: retry the request";
        timeout(QUEUE_TIMEOUT, waiting)
            .await
            .map_err(|_| UploadError(StatusCode::SERVICE_UNAVAILABLE, text))
    }

    fn try_acquire(&self, source: Source) -> bool {
        let mut is_free = false;
        // Waiters are woken only when a permit is released.
        self.taken.send_if_modified(|taken| {
            let own = taken.get(&source).copied().unwrap_or(0);
            is_free = own < self.max / ADDRESS_SHARE && taken.values().sum::<usize>() < self.max;
            if is_free {
                taken.insert(source, own + 1);
            }
            false
        });
        is_free
    }
}

impl Drop for TransferPermit {
    fn drop(&mut self) {
        self.1.send_modify(|taken| {
            taken.entry(self.0).and_modify(|own| *own -= 1);
            taken.retain(|_, own| *own > 0);
        });
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_address_gets_its_share_and_a_request_waits_for_a_free_permit() {
        let limit = TransferLimit::new(ADDRESS_SHARE);
        let source = |last| Source::from(IpAddr::from([192, 0, 2, last]));
        let mut held = vec![limit.acquire(source(0)).await.expect("the first")];
        assert!(limit.acquire(source(0)).await.is_err(), "beyond its share");
        for last in 1..ADDRESS_SHARE as u8 {
            held.push(limit.acquire(source(last)).await.expect("its first"));
        }
        assert!(limit.acquire(source(99)).await.is_err(), "beyond all");
        let (late, ()) = tokio::join!(limit.acquire(source(99)), async { drop(held) });
        assert!(late.is_ok());
    }
}
