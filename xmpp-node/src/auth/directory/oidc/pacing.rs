//! Paces the requests to the token endpoint, which anybody can make a node send.
//!
//! Only the issuer knows whose code it is, so all users behind an address share one limit. They
//! take turns, so that one who keeps failing delays the others but does not lock them out.
//!
//! Bounds: a request counts from its start, until the issuer accepts it. After [`BURST_REQUESTS`]
//! of them, an address can cause one in each [`REQUEST_INTERVAL`]. A login waits for at most
//! [`QUEUE_TIMEOUT`].

use std::hash::BuildHasher as _;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::error::Elapsed;
use tokio::time::{Instant, timeout};
use xmpp_base::runtime::token_bucket::TokenBucket;
use xmpp_base::runtime::workers::Requester;
use xmpp_base::system::RandomState;
use xmpp_net::expiring::{Expires, Table};

/// The limits of all addresses for one domain.
#[derive(Default)]
pub(super) struct Pacing {
    hasher: RandomState,
    addresses: Mutex<Table<Allowance, 1024>>,
}

/// The limit of one address.
#[derive(Clone)]
pub(super) struct Allowance(Arc<Shared>);

struct Shared {
    bucket: Mutex<TokenBucket>,
    /// Is held by the login that has waited longest.
    turn: tokio::sync::Mutex<()>,
    refunded: Notify,
}

impl Pacing {
    /// Waits until the requester's address may cause a request, and counts it.
    pub(super) async fn admit(&self, requester: &Requester) -> Result<Allowance, Elapsed> {
        let key = self.hasher.hash_one(requester.source());
        let allowance = self.addresses.lock().entry(key, Allowance::full()).clone();

        timeout(QUEUE_TIMEOUT, allowance.take()).await?;
        Ok(allowance)
    }
}

impl Allowance {
    fn full() -> Self {
        Self(Arc::new(Shared {
            bucket: Mutex::new(TokenBucket::full(Instant::now())),
            turn: tokio::sync::Mutex::default(),
            refunded: Notify::new(),
        }))
    }

    async fn take(&self) {
        let bucket = &self.0.bucket;
        let _turn = self.0.turn.lock().await;

        loop {
            let now = Instant::now();
            let wait = bucket
                .lock()
                .wait(REQUEST_INTERVAL, REQUEST_INTERVAL * BURST_REQUESTS, now);
            if wait.is_zero() {
                bucket.lock().take(REQUEST_INTERVAL, now);
                return;
            }
            let _ = timeout(wait, self.0.refunded.notified()).await;
        }
    }

    /// The issuer has accepted the request, so it no longer counts.
    pub(super) fn refund(self) {
        self.0
            .bucket
            .lock()
            .refund(REQUEST_INTERVAL, Instant::now());
        self.0.refunded.notify_one();
    }
}

impl Expires for Allowance {
    fn expires(&self) -> impl Ord {
        self.0.bucket.lock().full_at()
    }
}

const BURST_REQUESTS: u32 = 30;
const REQUEST_INTERVAL: Duration = Duration::from_secs(2);
const QUEUE_TIMEOUT: Duration = Duration::from_secs(10);
