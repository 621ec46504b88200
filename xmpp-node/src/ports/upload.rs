//! Uploaded files (XEP-0363) at the ports for browsers, below `/upload/`.
//! `xmpp_core::modules::upload` grants the slots.
//!
//! | Request | Answer |
//! |---|---|
//! | `PUT` | `receive`: the file goes through the log; 201 once all of it is applied |
//! | `GET`, `HEAD` | `send`: the file from the store, or a redirection to the `bucket` |
//! | `OPTIONS` | pages of any origin may ask, since only the URL gives access |
//!
//! A request counts as unauthenticated until it has shown the URL of a slot or a file, and has its
//! permit (`concurrency`). Each connection carries one.

pub(crate) mod bucket;
pub(super) mod concurrency;
mod headers;
mod leader;
pub(crate) mod limits;
mod receive;
mod send;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use hyper::body::Incoming;
use hyper::header::{self, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use tokio::sync::{Mutex, Notify};
use tokio::time::timeout;
use xmpp_base::runtime::admission::Source;
use xmpp_core::modules::store::{self, Failure, Page, Query};
use xmpp_core::modules::upload::{FileId, Head, Keys, uploads};
use xmpp_replication::consensus::Consensus;

use self::bucket::Opened;
use self::concurrency::TransferLimit;
use self::receive::PartPacer;
use super::page::origin_of;
use crate::connection::{StreamContext, StreamGate};

/// How the paths of all files begin.
pub(crate) const PATH: &str = "/upload/";
/// How long a client may send or read nothing.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a request waits for the leader's read index, where the network takes no time.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(3);

/// The files as one node serves them.
pub(crate) struct Files {
    context: Arc<StreamContext>,
    consensus: Arc<Consensus>,
    pace: Mutex<PartPacer>,
    uploads: TransferLimit,
    downloads: TransferLimit,
    bucket: Opened,
}

/// The client of a request.
pub(crate) struct Client {
    pub(crate) source: Source,
    /// Is notified when the connection no longer counts as unauthenticated, and at each progress.
    pub(crate) admitted: Arc<Notify>,
}

/// The status and the text of an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct UploadError(StatusCode, &'static str);

const NOT_FOUND: UploadError = UploadError(
    StatusCode::NOT_FOUND,
    "there is no such file; it may have expired",
);
const UNAVAILABLE: UploadError = UploadError(
    StatusCode::SERVICE_UNAVAILABLE,
    "this node is temporarily unavailable: retry the request",
);

/// What a request can wait for in vain.
#[derive(Debug, Clone, Copy)]
enum Wait {
    Leader,
    Store,
    Journal,
    Commit,
}

/// Logs which timeout has expired. The client only needs to know that it may retry.
fn timed_out(wait: Wait) -> UploadError {
    let waited_for = match wait {
        Wait::Leader => "this node to catch up with the leader",
        Wait::Store => "a store to answer",
        Wait::Journal => "other uploads, or space in the journal, which the stores must empty",
        Wait::Commit => "the cluster to commit a part of the file",
    };
    tracing::warn!(waited_for, "a request for a file has timed out");
    UNAVAILABLE
}

impl Files {
    pub(crate) fn new(context: Arc<StreamContext>, consensus: Arc<Consensus>) -> Arc<Self> {
        Arc::new(Self {
            context,
            consensus,
            pace: Mutex::default(),
            uploads: TransferLimit::new(receive::MAX_CONCURRENT_UPLOADS),
            downloads: TransferLimit::new(send::MAX_CONCURRENT_DOWNLOADS),
            bucket: Opened::default(),
        })
    }

    /// Answers a request for a path below [`PATH`].
    pub(crate) async fn answer(
        self: &Arc<Self>,
        request: Request<Incoming>,
        client: Client,
    ) -> Response<Body> {
        let (request, mut body) = request.into_parts();
        let (method, answer) = match request.method {
            Method::PUT => ("PUT", self.receive(&request, &mut body, &client).await),
            Method::GET => ("GET", self.send(&request, client).await),
            Method::HEAD => ("HEAD", self.send(&request, client).await),
            Method::OPTIONS => ("OPTIONS", Ok(headers::preflight())),
            _ => (
                "other",
                Err(UploadError(
                    StatusCode::METHOD_NOT_ALLOWED,
                    "the method must be GET, HEAD or PUT",
                )),
            ),
        };
        // A client that waits for `100 Continue` would take reading as that.
        if answer.is_err() && !request.headers.contains_key(header::EXPECT) {
            receive::linger(&mut body).await;
        }
        let mut response = answer.unwrap_or_else(UploadError::response);
        self.context
            .metrics
            .upload
            .answered(method, response.status().as_u16());
        headers::protect(response.headers_mut());
        response
    }

    /// The origins to which clients connect for files.
    pub(super) fn origins(&self) -> Vec<String> {
        let own = uploads(&self.context.applied.router())
            .settings()
            .and_then(|it| origin_of(&it.url));
        let bucket = self.bucket.get(&self.context);
        own.into_iter()
            .chain(bucket.and_then(|it| origin_of(it.endpoint())))
            .collect()
    }

    /// The file that a path names. Its last segment is only for people, so a proxy may encode that
    /// in its own way.
    async fn named(&self, path: &str) -> Result<(Keys, FileId), UploadError> {
        let keys = || uploads(&self.context.applied.router()).keys();
        if keys().is_none() {
            self.catch_up().await?;
        }
        let segment = path.strip_prefix(PATH).and_then(|it| it.split('/').next());
        let found = || Some((keys()?, keys()?.file(segment?)?));
        found().ok_or(NOT_FOUND)
    }

    /// Waits until this node knows all that another one may have answered before.
    async fn catch_up(&self) -> Result<(), UploadError> {
        if *self.context.stream_gate.borrow() == StreamGate::Shut {
            return Err(UNAVAILABLE);
        }
        let contact = &self.context.contact;
        let waited = timeout(
            contact.scaled_timeout(CATCH_UP_TIMEOUT),
            contact.caught_up(),
        )
        .await;
        waited.map_err(|_| timed_out(Wait::Leader))
    }

    /// The head of a file as far as this node has applied the log, and the cursor of a store that
    /// has the file.
    async fn head(&self, file: FileId) -> Result<(Head, u64), UploadError> {
        let cursor = store::journal(&self.context.applied.router()).last();
        let page = self.rows(cursor, file.head_query()).await?;
        let head = page.rows.first().and_then(|row| file.head(row));
        Ok((head.ok_or(NOT_FOUND)?, cursor))
    }

    async fn rows(&self, cursor: u64, query: Query) -> Result<Page, UploadError> {
        let answer = self.context.store.query(cursor, query).await;
        answer.map_err(|failure| match failure {
            Failure::NotFound => NOT_FOUND,
            Failure::Unavailable => timed_out(Wait::Store),
        })
    }
}

impl fmt::Debug for Files {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Files")
    }
}

impl UploadError {
    fn response(self) -> Response<Body> {
        let Self(status, text) = self;
        let mut response = Response::new(format!("{text}\n").into());
        *response.status_mut() = status;
        let mut set = |name, value| {
            response
                .headers_mut()
                .insert(name, HeaderValue::from_static(value))
        };
        set(header::CONTENT_TYPE, "text/plain; charset=utf-8");
        set(header::CACHE_CONTROL, "no-store");
        match status {
            StatusCode::METHOD_NOT_ALLOWED => set(header::ALLOW, headers::METHODS),
            StatusCode::SERVICE_UNAVAILABLE => set(header::RETRY_AFTER, "2"),
            _ => None,
        };
        response
    }
}

fn empty(status: StatusCode) -> Response<Body> {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = status;
    response
}
