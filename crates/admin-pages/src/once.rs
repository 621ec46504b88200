//! Makes a form that is sent twice act once, and keeps the reports of changes.
//!
//! After a double tap, a browser drops its first request and shows the answer to the second. So the
//! first request runs to its end, and the second waits for it and gets the same answer.
//!
//! Bounds: the last [`CAPACITY`] answers and reports, until the process ends.

use std::hash::{BuildHasher as _, Hash, RandomState};
use std::sync::Arc;
use std::time::Instant;

use axum::body::{Body, Bytes, HttpBody as _, to_bytes};
use axum::http::StatusCode;
use axum::response::Response;
use parking_lot::Mutex;

use xmpp_net::expiring::{Expires, Table};

/// The most recent values. Of their keys, which may contain passwords, only a keyed hash is kept.
#[derive(Debug, Default)]
pub(crate) struct Recent<T> {
    hasher: RandomState,
    table: Mutex<Table<Entry<T>, CAPACITY>>,
}

#[derive(Debug)]
struct Entry<T> {
    added: Instant,
    value: T,
}

/// The answer to a form. It is locked while the form is handled.
pub(crate) type Answer = Arc<tokio::sync::Mutex<Option<Response<Bytes>>>>;

impl<T: Clone> Recent<T> {
    pub(crate) fn get(&self, key: impl Hash) -> Option<T> {
        let table = self.table.lock();
        Some(table.get(self.hasher.hash_one(key))?.value.clone())
    }

    pub(crate) fn get_or_insert(&self, key: impl Hash, value: T) -> T {
        let added = Instant::now();
        let mut table = self.table.lock();
        let entry = table.entry(self.hasher.hash_one(key), Entry { added, value });
        entry.value.clone()
    }
}

impl<T> Expires for Entry<T> {
    fn expires(&self) -> impl Ord {
        self.added
    }
}

/// Returns the first answer, and runs `handler` only if there is none.
pub(crate) async fn answer(first: Answer, handler: impl Future<Output = Response>) -> Response {
    let mut first = first.lock().await;
    if let Some(response) = &*first {
        return response.clone().map(Body::from);
    }

    let response = handler.await;
    let status = response.status();
    let is_refusal = status.is_client_error() || status == StatusCode::SERVICE_UNAVAILABLE;
    let is_download = response.body().size_hint().exact().is_none();
    // Neither has changed anything, so another attempt is safe, and may succeed.
    if is_refusal || is_download {
        return response;
    }

    let (head, body) = response.into_parts();
    let body = to_bytes(body, usize::MAX).await.unwrap_or_default();
    let response = first.insert(Response::from_parts(head, body));
    response.clone().map(Body::from)
}

const CAPACITY: usize = 256;
