//! Closes a connection when its stream is over.
//!
//! The side that closed its stream first also closes the connection (RFC 6120, 4.4). If the peer
//! closed first, the node gives it a second to do so: some clients lose our closing tag if the end
//! of the connection arrives with it.

use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::timeout;

use super::Outgoing;

/// How long a peer that closed its stream may take to close the connection, before we do.
const PEER_CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// After the node's closing tag, a stream is read until the peer has sent no stanza for this long.
pub(crate) const LINGER_TIMEOUT: Duration = Duration::from_secs(2);

/// Writes the rest, sends `close_notify`, and reads until the peer closes too.
pub(crate) async fn close<R, W>(
    reader: &mut R,
    writer: &mut W,
    out: &mut Outgoing,
    closed_by_peer: bool,
) where
    R: AsyncRead + Unpin,
    W: AsyncWrite + Unpin,
{
    let goodbye = async {
        while !out.is_empty() {
            out.put(writer).await?;
        }
        writer.flush().await?;
        if closed_by_peer {
            let _ = timeout(PEER_CLOSE_TIMEOUT, drain(reader)).await;
        }
        writer.shutdown().await
    };
    if goodbye.await.is_ok() {
        drain(reader).await;
    }
}

/// Reads until the peer closes.
async fn drain<R: AsyncRead + Unpin>(reader: &mut R) {
    let mut rest = [0; 1024];
    while reader.read(&mut rest).await.is_ok_and(|read| read > 0) {}
}
