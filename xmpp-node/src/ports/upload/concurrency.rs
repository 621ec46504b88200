//! Bounds the transfers of a node, and those of one address. A request beyond that waits for
//! [`QUEUE_TIMEOUT`], since a page with many pictures asks for all at once.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use hyper::StatusCode;
use tokio::sync::watch;
use tokio::time::timeout;
use xmpp_base::runtime::admission::Source;

use super::UploadError;

const QUEUE_TIMEOUT: Duration = Duration::from_secs(5);
/// One address may have this part of all turns.
const SHARE: usize = 8;

/// The transfers in one direction.
#[derive(Debug)]
pub(in crate::ports) struct Turns {
    most: usize,
    taken: Arc<watch::Sender<HashMap<Source, usize>>>,
}

/// The right to one transfer, until it is dropped.
pub(in crate::ports) struct Turn(Source, Arc<watch::Sender<HashMap<Source, usize>>>);

impl Turns {
    pub(in crate::ports) fn new(most: usize) -> Self {
        Self {
            most,
            taken: Arc::default(),
        }
    }

    pub(in crate::ports) async fn take(&self, source: Source) -> Result<Turn, UploadError> {
        let mut freed = self.taken.subscribe();
        let waiting = async {
            while !self.try_take(source) {
                // The sender lives as long as this does.
                let _ = freed.changed().await;
            }
            Turn(source, Arc::clone(&self.taken))
        };
        let text = "too many concurrent file transfers: retry the request";
        timeout(QUEUE_TIMEOUT, waiting)
            .await
            .map_err(|_| UploadError(StatusCode::SERVICE_UNAVAILABLE, text))
    }

    fn try_take(&self, source: Source) -> bool {
        let mut is_free = false;
        // Those who wait need to hear only of turns that end.
        self.taken.send_if_modified(|taken| {
            let own = taken.get(&source).copied().unwrap_or(0);
            is_free = own < self.most / SHARE && taken.values().sum::<usize>() < self.most;
            if is_free {
                taken.insert(source, own + 1);
            }
            false
        });
        is_free
    }
}

impl Drop for Turn {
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
    async fn an_address_gets_its_share_and_a_request_waits_for_a_turn_that_ends() {
        let turns = Turns::new(SHARE);
        let source = |last| Source::from(IpAddr::from([192, 0, 2, last]));
        let mut held = vec![turns.take(source(0)).await.expect("the first")];
        assert!(turns.take(source(0)).await.is_err(), "beyond its share");
        for last in 1..SHARE as u8 {
            held.push(turns.take(source(last)).await.expect("its first"));
        }
        assert!(turns.take(source(99)).await.is_err(), "beyond all");
        let (late, ()) = tokio::join!(turns.take(source(99)), async { drop(held) });
        assert!(late.is_ok());
    }
}
