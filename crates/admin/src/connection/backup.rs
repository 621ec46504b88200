//! Backups over the admin API: bodies of any size, which are streamed in pieces.

use std::convert::Infallible;
use std::pin::{Pin, pin};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Empty, Limited};
use hyper::body::{Body, Frame, Incoming};
use hyper::client::conn::http1;
use hyper::header::HOST;
use hyper_util::rt::TokioIo;
use tokio::sync::mpsc;
use tokio::time::timeout;
use xmpp_node_api::admin::compatibility;

use super::{AdminClient, ClientError, MAX_ANSWER_BYTES, innermost};

/// The longest wait for the next piece, and for an answer.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(75);

/// The body of a request, from pieces that are sent meanwhile.
struct Outgoing(mpsc::Receiver<Bytes>);

impl Body for Outgoing {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let piece = self.0.poll_recv(context);
        piece.map(|piece| piece.map(|piece| Ok(Frame::data(piece))))
    }
}

impl AdminClient {
    /// Asks for a backup, and gives each piece of it to `take`. The backup is complete if this
    /// succeeds. `after` asks for an incremental backup: it is the position of the previous
    /// one, or empty for the first.
    ///
    /// # Errors
    /// [`ClientError`], and any error of `take`.
    pub async fn backup<E: From<ClientError>>(
        &self,
        after: Option<&str>,
        mut take: impl FnMut(&[u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        let read = async |mut body: Incoming| {
            loop {
                let next = timeout(TRANSFER_TIMEOUT, body.frame()).await;
                let next =
                    next.map_err(|_| self.unreachable(&"timed out waiting for a response"))?;
                let Some(frame) = next else { return Ok(()) };
                let frame = frame.map_err(|error| self.failed(innermost(&error)))?;
                if let Some(piece) = frame.data_ref() {
                    take(piece)?;
                }
            }
        };
        let path = match after {
            Some(position) => &format!("/v1/backup?after={position}"),
            None => "/v1/backup",
        };
        self.post(path, Empty::new(), read).await
    }

    /// Sends a backup to an empty node. Its pieces come from `pieces`, and it is complete when the
    /// channel ends. The new cluster gets this `id`, or one that the node chooses.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn restore(
        &self,
        pieces: mpsc::Receiver<Bytes>,
        id: Option<&str>,
    ) -> Result<(), ClientError> {
        let read = async |body: Incoming| {
            let read = timeout(TRANSFER_TIMEOUT, body.collect()).await;
            let read = read.map_err(|_| self.unreachable(&"timed out waiting for a response"))?;
            read.map(drop)
                .map_err(|error| self.failed(innermost(&error)))
        };
        let path = match id {
            Some(id) => &format!("/v1/restore?id={id}"),
            None => "/v1/restore",
        };
        let _notice = self.notice("the restore goes on only if the node has the whole backup");
        self.post(path, Outgoing(pieces), read).await
    }

    /// Sends a body, and gives the body of a successful answer to `read`.
    async fn post<B, E>(
        &self,
        path: &str,
        body: B,
        read: impl AsyncFnOnce(Incoming) -> Result<(), E>,
    ) -> Result<(), E>
    where
        B: Body<Data = Bytes, Error = Infallible> + Send + 'static,
        E: From<ClientError>,
    {
        let stream = self.open().await?;
        let handshake = http1::handshake(TokioIo::new(stream)).await;
        let (mut sender, connection) = handshake.map_err(|error| self.unreachable(&error))?;
        let request = hyper::Request::post(path)
            .header(HOST, "xmpp-node")
            .body(body)
            .map_err(|error| self.unreachable(&error))?;
        let exchange = async {
            let answer = sender.send_request(request).await;
            let answer = answer.map_err(|error| self.failed(innermost(&error)))?;
            if answer.status().is_success() {
                return read(answer.into_body()).await;
            }
            let refusal = Limited::new(answer.into_body(), MAX_ANSWER_BYTES);
            let refusal = refusal.collect().await;
            let refusal = refusal.map_err(|error| self.unreachable(&error))?;
            let refusal = serde_json::from_slice(&refusal.to_bytes()).and_then(compatibility::read);
            let refusal = refusal.map_err(|error| ClientError::Malformed {
                at: self.endpoint.name(),
                reason: error.to_string(),
            })?;
            Err(ClientError::Refused(refusal).into())
        };
        // The connection must be polled while we wait. It may end before the answer is read.
        let mut exchange = pin!(exchange);
        let connection = pin!(connection);
        tokio::select! {
            outcome = exchange.as_mut() => return outcome,
            _ = connection => {}
        }
        exchange.await
    }
}
