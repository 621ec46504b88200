//! The routes for backups, whose bodies are not JSON: a backup is as large as the state of the
//! cluster, so it is streamed in pieces.
//!
//! Bounds: a few pieces of [`PIECE_BYTES`] in memory, and [`IDLE_TIMEOUT`] or
//! [`RESTORE_IDLE_TIMEOUT`] for each. The whole transfer has no deadline.

use std::io::{self, BufReader, BufWriter, Read, Write};
use std::sync::Arc;
use std::time::Duration;

use axum::Extension;
use axum::body::Body;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::http::header;
use axum::response::{IntoResponse as _, Response as HttpResponse};
use bytes::Bytes;
use futures::StreamExt as _;
use serde::Deserialize;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::time::timeout;
use xmpp_admin_pages::Role;
use xmpp_base::system;
use xmpp_node_api::admin::{AdminError, ErrorCode, Response};

use super::http::Caller;
use super::routes::{answer, forbidden};
use super::{Control, WriteBackup, audit};

const PIECE_BYTES: usize = 64 * 1024;
/// Pieces that wait for the network, or for the disk.
const MAX_WAITING_PIECES: usize = 4;
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// The caller of a restore may be retrying a request to its bucket.
const RESTORE_IDLE_TIMEOUT: Duration = Duration::from_secs(300);
/// How long a refusal waits for the rest of the body. Some callers read the answer only after they
/// have sent it all.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);

type Piece = io::Result<Bytes>;

/// The options of a backup request.
#[derive(Debug, Deserialize)]
pub(super) struct BackupOptions {
    /// Asks for an incremental backup: the position of the previous one, or empty for the first.
    after: Option<String>,
}

/// Answers with a backup. If it cannot be finished, the connection ends without the end of the
/// body.
pub(super) async fn backup(
    State(control): State<Arc<dyn Control>>,
    Extension(caller): Extension<Caller>,
    options: Result<Query<BackupOptions>, QueryRejection>,
) -> HttpResponse {
    let after = match options {
        Ok(Query(options)) => options.after,
        Err(fault) => return answer(Err(AdminError::invalid(fault.body_text()))),
    };
    let kind = [
        (header::CONTENT_TYPE, "application/octet-stream"),
        (header::CACHE_CONTROL, "no-store"),
    ];
    match begin(&*control, &caller, after).await {
        Ok(write) => (kind, body(write)).into_response(),
        Err(error) => answer(Err(error)),
    }
}

/// Makes a backup, if the caller may have one.
pub(crate) async fn begin(
    control: &dyn Control,
    caller: &Caller,
    after: Option<String>,
) -> Result<WriteBackup, AdminError> {
    permitted("backup", caller)?;
    let write = control.backup(after).await?;
    tracing::info!(%caller, uid = caller.uid(), "backup started");
    Ok(write)
}

/// The body into which a backup is written, on a thread of its own.
pub(crate) fn body(write: WriteBackup) -> Body {
    let (sender, pieces) = mpsc::channel(MAX_WAITING_PIECES);
    let runtime = Handle::current();
    system::spawn_blocking(move || {
        let out = Outgoing {
            runtime: runtime.clone(),
            sender: sender.clone(),
        };
        let mut out = BufWriter::with_capacity(PIECE_BYTES, out);
        if let Err(error) = write(&mut out) {
            tracing::warn!(%error, "the backup did not complete");
            let _ = runtime.block_on(sender.send_timeout(Err(error), IDLE_TIMEOUT));
        }
    });
    let pieces = futures::stream::unfold(pieces, |mut pieces: mpsc::Receiver<Piece>| async move {
        Some((pieces.recv().await?, pieces))
    });
    Body::from_stream(pieces)
}

/// The options of a restore request.
#[derive(Debug, Deserialize)]
pub(super) struct RestoreOptions {
    /// The id of the new cluster; without one the node chooses it.
    id: Option<String>,
}

/// Restores the backup in the body.
pub(super) async fn restore(
    State(control): State<Arc<dyn Control>>,
    Extension(caller): Extension<Caller>,
    options: Result<Query<RestoreOptions>, QueryRejection>,
    body: Body,
) -> HttpResponse {
    if let Err(refusal) = permitted("restore", &caller) {
        return answer(Err(refusal));
    }
    let id = match options {
        Ok(Query(options)) => options.id,
        Err(fault) => return answer(Err(AdminError::invalid(fault.body_text()))),
    };
    tracing::info!(%caller, uid = caller.uid(), "restore requested");
    let (sender, pieces) = mpsc::channel(MAX_WAITING_PIECES);
    let input = Incoming {
        pieces,
        piece: Bytes::new(),
    };
    // The request is finished, also if its caller no longer waits.
    let work = tokio::spawn(async move {
        let input = Box::new(BufReader::new(input));
        let object = id.as_deref().map(audit::bounded);
        control.restore(input, id).await?;
        tracing::info!(request = "restore", %caller, object, uid = caller.uid(), "admin request done");
        Ok(())
    });
    let receiving = tokio::spawn(receive(body, sender));
    let done = work
        .await
        .unwrap_or_else(|error| Err(AdminError::new(ErrorCode::Internal, error.to_string())));
    if let Err(error) = &done {
        tracing::info!(%error, "the backup was not restored");
        let _ = timeout(DRAIN_TIMEOUT, receiving).await;
    }
    answer(done.map(|()| Response::Done {}))
}

/// Passes the pieces of a body on, and discards them once nobody takes them.
async fn receive(body: Body, sender: mpsc::Sender<Piece>) {
    let mut body = body.into_data_stream();
    loop {
        let piece = match timeout(RESTORE_IDLE_TIMEOUT, body.next()).await {
            Ok(Some(piece)) => piece.map_err(io::Error::other),
            Ok(None) => return,
            Err(_) => Err(io::Error::new(
                io::ErrorKind::TimedOut,
                format!("no data arrived for {} s", RESTORE_IDLE_TIMEOUT.as_secs()),
            )),
        };
        let ends = piece.is_err();
        let _ = sender.send(piece).await;
        if ends {
            return;
        }
    }
}

fn permitted(name: &str, caller: &Caller) -> Result<(), AdminError> {
    let may = match caller {
        Caller::Peer(peer) => peer.role.may_back_up(),
        Caller::Web(_, role) => *role == Role::Admin,
        Caller::Socket(_) => true,
        Caller::Application(_) | Caller::Anyone => false,
    };
    if may {
        return Ok(());
    }
    tracing::info!(request = name, %caller, code = ?ErrorCode::Forbidden, "admin request refused");
    Err(forbidden(
        caller,
        name,
        "use a certificate with the role admin, operator or backup",
    ))
}

/// Writes into the body of an answer, from a thread that may wait.
struct Outgoing {
    runtime: Handle,
    sender: mpsc::Sender<Piece>,
}

impl Write for Outgoing {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let piece = Ok(Bytes::copy_from_slice(bytes));
        let sent = self
            .runtime
            .block_on(self.sender.send_timeout(piece, IDLE_TIMEOUT));
        sent.map_err(|_| io::Error::from(io::ErrorKind::BrokenPipe))?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Reads the body of a request, on a thread that may wait.
struct Incoming {
    pieces: mpsc::Receiver<Piece>,
    piece: Bytes,
}

impl Read for Incoming {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.piece.is_empty() {
            match self.pieces.blocking_recv() {
                Some(piece) => self.piece = piece?,
                None => return Ok(0),
            }
        }
        let read = self.piece.len().min(buffer.len());
        buffer[..read].copy_from_slice(&self.piece.split_to(read));
        Ok(read)
    }
}
