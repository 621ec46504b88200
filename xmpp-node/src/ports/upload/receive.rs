//! The PUT of a file for the store. Its parts go through the log one by one, so the 201 means that
//! a majority has all of them.
//!
//! Files yield to stanzas: a node has one part under way, whatever the number of its uploads, and
//! all nodes together propose about one part in each [`PART_INTERVAL`]. Parts also wait while they
//! would take more than their share of the journal.
//!
//! Bounds: [`MAX_CONCURRENT_UPLOADS`] uploads with one part in memory each; [`STALL_TIMEOUT`] for
//! the client to send a part, and [`TIMEOUT`] for the cluster to take it.

use std::future::poll_fn;
use std::pin::Pin;
use std::time::Duration;

use axum::body::Body;
use bytes::{Bytes, BytesMut};
use hyper::body::{Body as _, Incoming};
use hyper::http::request::Parts;
use hyper::{Response, StatusCode, header};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use xmpp_core::modules::store::Data;
use xmpp_core::modules::upload::{Command, FileId, Head, MAX_ATTEMPTS, takes_part, uploads};
use xmpp_core::router::ConfigureError;
use xmpp_replication::consensus::ConsensusError;

use super::{
    Client, Files, NOT_FOUND, STALL_TIMEOUT, UNAVAILABLE, UploadError, Wait, empty, headers,
    timed_out,
};

pub(super) const MAX_CONCURRENT_UPLOADS: usize = 256;
/// This makes 4 MB/s.
const PART_INTERVAL: Duration = Duration::from_millis(8);
/// A node waits for at most so many intervals. It may have counted the parts of others for hours.
const MAX_INTERVALS: u64 = 8;
const TIMEOUT: Duration = Duration::from_secs(30);
/// How often a part looks for space in the journal.
const SPACE_PERIOD: Duration = Duration::from_millis(50);
/// How long, and for how many bytes, the body of a refused request is still read.
const LINGER_TIMEOUT: Duration = Duration::from_secs(2);
const MAX_LINGER_BYTES: usize = 1 << 20;

const GONE: UploadError = UploadError(
    StatusCode::GONE,
    "the upload slot has expired: request a new slot",
);
const OVERTAKEN: UploadError = UploadError(
    StatusCode::CONFLICT,
    "another PUT request for this upload slot is in progress",
);
const TOO_LONG: UploadError = UploadError(
    StatusCode::PAYLOAD_TOO_LARGE,
    "the file is larger than the size requested for its upload slot",
);
const TOO_SHORT: UploadError = UploadError(
    StatusCode::BAD_REQUEST,
    "the file is smaller than the size requested for its upload slot",
);

/// When this node may propose its next part.
#[derive(Debug, Default)]
pub(super) struct PartPacer {
    next: Option<Instant>,
    /// The parts of all nodes, as of the last one of this node.
    seen: u64,
}

impl Files {
    pub(super) async fn receive(
        &self,
        request: &Parts,
        body: &mut Incoming,
        client: &Client,
    ) -> Result<Response<Body>, UploadError> {
        let (keys, file) = self.named(request.uri.path()).await?;
        if !keys.allows_put(file, request.uri.query().unwrap_or_default()) {
            return Err(UploadError(
                StatusCode::FORBIDDEN,
                "this is not the PUT URL of an upload slot",
            ));
        }
        let _permit = self.uploads.acquire(client.source).await?;
        client.admitted.notify_one();
        let head = self.slot(file).await?;
        check(request, body, &head)?;
        let attempt = head.attempt + 1;
        self.decide(Command::Begin(file, attempt)).await?;

        let mut rest = Bytes::new();
        for index in (0..u16::MAX).take_while(|it| head.part_bytes(*it) > 0) {
            let is_last = head.part_bytes(index + 1) == 0;
            let part = timeout(
                STALL_TIMEOUT,
                read(body, &mut rest, head.part_bytes(index), is_last),
            )
            .await;
            let part = part.map_err(|_| {
                UploadError(StatusCode::REQUEST_TIMEOUT, "the upload is too slow")
            })??;
            let bytes = part.len();
            let proposed = self.propose_part(Command::Part(file, attempt, index, Data(part)));
            timeout(TIMEOUT, proposed)
                .await
                .map_err(|_| timed_out(Wait::Journal))??;
            self.context.metrics.upload.received(bytes);
            client.admitted.notify_one();
        }
        Ok(empty(StatusCode::CREATED))
    }

    /// What a slot waits for.
    async fn slot(&self, file: FileId) -> Result<Head, UploadError> {
        self.catch_up().await?;
        let slot = uploads(&self.context.applied.router())
            .slots()
            .get(&file)
            .map(|it| it.head.clone());
        match slot {
            Some(head) if head.attempt < MAX_ATTEMPTS => Ok(head),
            Some(_) => Err(UploadError(
                StatusCode::GONE,
                "too many upload attempts: request a new slot",
            )),
            None => Err(match self.head(file).await {
                Ok(_) => UploadError(
                    StatusCode::CONFLICT,
                    "the file already exists and cannot be replaced",
                ),
                Err(NOT_FOUND) => GONE,
                Err(refusal) => refusal,
            }),
        }
    }

    async fn propose_part(&self, part: Command) -> Result<(), UploadError> {
        let applied = &self.context.applied;
        // The lock is fair, so uploads take turns.
        let mut pace = self.pace.lock().await;
        loop {
            while !takes_part(&applied.router()) {
                sleep(SPACE_PERIOD).await;
            }
            if let Some(next) = pace.next {
                sleep_until(next).await;
            }
            let began = Instant::now();
            let decided = self.consensus.configure(&part.clone().into()).await;
            let parts = uploads(&applied.router()).parts();
            let intervals = parts.saturating_sub(pace.seen).clamp(1, MAX_INTERVALS);
            pace.next = Some(began + PART_INTERVAL * intervals as u32);
            pace.seen = parts;
            // Another node has taken the space meanwhile.
            if !matches!(decided, Err(ConsensusError::Refused(ConfigureError::Full))) {
                return decided.map_err(refusal);
            }
        }
    }

    async fn decide(&self, command: Command) -> Result<(), UploadError> {
        self.consensus
            .configure(&command.into())
            .await
            .map_err(refusal)
    }
}

fn refusal(error: ConsensusError) -> UploadError {
    match error {
        ConsensusError::Refused(ConfigureError::Unknown) => GONE,
        ConsensusError::Refused(_) => OVERTAKEN,
        ConsensusError::Timeout => timed_out(Wait::Commit),
        _ => UNAVAILABLE,
    }
}

/// Compares length and type with those of the slot (XEP-0363, 6).
fn check(request: &Parts, body: &Incoming, head: &Head) -> Result<(), UploadError> {
    match body.size_hint().exact() {
        Some(length) if length > head.size => return Err(TOO_LONG),
        Some(length) if length < head.size => return Err(TOO_SHORT),
        _ => {}
    }
    let sent = request.headers.get(header::CONTENT_TYPE);
    let sent = sent.map(|it| headers::essence(it.to_str().unwrap_or_default()));
    // Libraries for HTTP put the general type there if they are told none.
    let sent = sent.filter(|it| !it.is_empty() && it != headers::ANY_TYPE);
    match sent.zip(head.content_type.as_deref().map(headers::essence)) {
        Some((sent, declared)) if sent != declared => Err(UploadError(
            StatusCode::UNSUPPORTED_MEDIA_TYPE,
            "the Content-Type does not match the upload slot",
        )),
        _ => Ok(()),
    }
}

/// Reads so many bytes, of which `rest` may have the first. A body in chunks has no length, so its
/// end must be seen.
async fn read(
    body: &mut Incoming,
    rest: &mut Bytes,
    bytes: usize,
    is_last: bool,
) -> Result<Bytes, UploadError> {
    let mut part = BytesMut::with_capacity(bytes);
    loop {
        part.extend_from_slice(&rest.split_to(rest.len().min(bytes - part.len())));
        if part.len() == bytes && !is_last {
            return Ok(part.freeze());
        }
        if !rest.is_empty() {
            return Err(TOO_LONG);
        }
        match next(body).await? {
            Some(more) => *rest = more,
            None if part.len() == bytes => return Ok(part.freeze()),
            None => return Err(TOO_SHORT),
        }
    }
}

async fn next(body: &mut Incoming) -> Result<Option<Bytes>, UploadError> {
    let frame = poll_fn(|cx| Pin::new(&mut *body).poll_frame(cx)).await;
    let frame = frame.transpose().map_err(|_| TOO_SHORT)?;
    Ok(frame.map(|it| it.into_data().unwrap_or_default()))
}

/// Reads on for a while. A socket that is closed with unread bytes is reset, and its client may
/// then not see the answer.
pub(super) async fn linger(body: &mut Incoming) {
    let mut left = MAX_LINGER_BYTES;
    let reading = async {
        while left > 0
            && let Ok(Some(bytes)) = next(body).await
        {
            left = left.saturating_sub(bytes.len());
        }
    };
    let _ = timeout(LINGER_TIMEOUT, reading).await;
}
