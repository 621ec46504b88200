//! The GET and the HEAD of a file.
//!
//! Bounds: [`MAX_CONCURRENT_DOWNLOADS`] downloads with [`PAGE_PARTS`] parts in memory each, and two
//! more on their way to the socket. A client that takes no part for [`STALL_TIMEOUT`] loses its
//! download.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use axum::body::Body;
use bytes::Bytes;
use futures::stream;
use hyper::header::{self, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Method, Response, StatusCode};
use tokio::sync::mpsc;
use xmpp_core::modules::upload::{FileId, Head, Keys, PART_BYTES, is_hidden};

use super::headers::{self, RequestedRange};
use super::{Client, Files, NOT_FOUND, STALL_TIMEOUT, UNAVAILABLE, UploadError, empty};

pub(super) const MAX_CONCURRENT_DOWNLOADS: usize = 256;
const PAGE_PARTS: u64 = 4;
const PART: u64 = PART_BYTES as u64;

/// What is left to send of a file.
struct Download {
    file: FileId,
    head: Head,
    cursor: u64,
    left: Range<u64>,
}

impl Files {
    pub(super) async fn send(
        self: &Arc<Self>,
        request: &Parts,
        client: Client,
    ) -> Result<Response<Body>, UploadError> {
        let (keys, file) = self.named(request.uri.path()).await?;
        let permit = self.downloads.acquire(client.source).await?;
        // A proxy would take a connection that the handshake's timeout ends for a failed node.
        client.admitted.notify_one();
        if !self.context.contact.is_open() {
            // The file may have been erased while this node was away.
            self.catch_up().await?;
        }
        let (head, cursor) = match self.head(file).await {
            // Another node may have answered the PUT a moment ago.
            Err(NOT_FOUND) => {
                self.catch_up().await?;
                self.head(file).await?
            }
            found => found?,
        };
        if is_hidden(
            &self.context.applied.router(),
            file,
            self.context.applied.now(),
        ) {
            return Err(NOT_FOUND);
        }
        let is_get = request.method == Method::GET;
        if head.in_bucket && is_get {
            return self.redirect(keys, file, &head);
        }
        let wanted = RequestedRange::of(&request.headers, head.size, is_get);
        let mut response = empty(wanted.status());
        headers::describe(response.headers_mut(), &head, &wanted);
        let Some(left) = wanted.bytes(head.size).filter(|_| is_get) else {
            return Ok(response);
        };
        let mut download = Download {
            file,
            head,
            cursor,
            left,
        };
        // An error in the first page can still be told by the status.
        let mut page = self.page(&mut download).await?;
        let files = Arc::clone(self);
        let (sender, mut receiver) = mpsc::channel(1);
        // A separate task releases the permit and the memory even if the connection is never polled
        // again.
        tokio::spawn(async move {
            let _permit = permit;
            loop {
                for part in page {
                    let bytes = part.len();
                    sender
                        .send_timeout(Ok::<_, io::Error>(part), STALL_TIMEOUT)
                        .await
                        .ok()?;
                    files.context.metrics.upload.sent(bytes);
                    client.admitted.notify_one();
                }
                if download.left.is_empty() {
                    return Some(());
                }
                // The client sees by the length that the file is not whole.
                page = files.page(&mut download).await.ok()?;
            }
        });
        *response.body_mut() = Body::from_stream(stream::poll_fn(move |cx| receiver.poll_recv(cx)));
        Ok(response)
    }

    /// The next bytes of a download.
    async fn page(&self, download: &mut Download) -> Result<Vec<Bytes>, UploadError> {
        let Download {
            file,
            head,
            cursor,
            left,
        } = download;
        let first = left.start / PART;
        let indexes = first as u16..left.end.div_ceil(PART).min(first + PAGE_PARTS) as u16;
        let rows = self
            .rows(*cursor, file.parts_query(head.attempt, indexes.clone()))
            .await?
            .rows;
        if !rows
            .iter()
            .map(|it| it.data.0.len())
            .eq(indexes.map(|it| head.part_bytes(it)))
        {
            return Err(UNAVAILABLE);
        }
        let cut = |part: Bytes| {
            let start = left.start % PART;
            let length = (part.len() as u64 - start).min(left.end - left.start);
            left.start += length;
            part.slice(start as usize..(start + length) as usize)
        };
        Ok(rows.into_iter().map(|it| it.data.0).map(cut).collect())
    }

    fn redirect(
        &self,
        keys: Keys,
        file: FileId,
        head: &Head,
    ) -> Result<Response<Body>, UploadError> {
        let bucket = self.bucket.get(&self.context).ok_or(UNAVAILABLE)?;
        let url = HeaderValue::from_str(bucket.get_url(&keys.object(file), head).as_str());
        let mut response = empty(StatusCode::FOUND);
        response.headers_mut().extend([
            (header::LOCATION, url.map_err(|_| UNAVAILABLE)?),
            (header::CACHE_CONTROL, HeaderValue::from_static("no-store")),
        ]);
        Ok(response)
    }
}
