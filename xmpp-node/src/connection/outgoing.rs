//! The write buffer of a stream. It also counts the bytes that the socket has taken.

use std::io;
use std::pin::pin;

use bytes::BytesMut;
use futures::poll;
use tokio::io::{AsyncWrite, AsyncWriteExt};
use xmpp_observability::trace::{self, Step};

/// The write buffer. Its callers enforce the size limit. It frees its memory once it is written.
#[derive(Debug, Default)]
pub(crate) struct Outgoing {
    /// Bytes that the socket has not taken yet.
    pub(crate) bytes: BytesMut,
    /// Set when a large stanza is appended, which must be paced before it is written.
    pub(super) has_large_stanza: bool,
    taken: u64,
}

impl Outgoing {
    pub(crate) fn len(&self) -> usize {
        self.bytes.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// Bytes of the stream that the socket has taken.
    pub(super) fn position(&self) -> u64 {
        self.taken
    }

    /// Bytes of the stream when the buffer is written.
    pub(super) fn end(&self) -> u64 {
        self.taken + self.bytes.len() as u64
    }

    /// Writes a part of the buffer, and flushes TLS if the buffer is empty. Returns whether
    /// everything was sent. Cancel-safe.
    ///
    /// # Errors
    /// The errors of the writer.
    pub(crate) async fn put(&mut self, writer: &mut (impl AsyncWrite + Unpin)) -> io::Result<bool> {
        if self.bytes.is_empty() {
            writer.flush().await?;
            return Ok(true);
        }
        trace::passed(Step::Written, [&self.bytes]);
        let written = writer.write_buf(&mut self.bytes).await?;
        self.taken += written as u64;
        if self.bytes.is_empty() {
            // The allocator hands this memory to the next stream while it is still in the cache.
            self.bytes = BytesMut::new();
        }

        match written {
            0 => Err(io::ErrorKind::WriteZero.into()),
            // Mostly the socket has taken everything, and the caller need not come back.
            _ => Ok(self.bytes.is_empty() && poll!(pin!(writer.flush()))?.is_ready()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_written_buffer_has_no_memory() -> io::Result<()> {
        let mut out = Outgoing::default();
        let mut socket = Vec::new();
        out.bytes.resize(100_000, b' ');

        assert!(out.put(&mut socket).await?);
        assert_eq!((socket.len(), out.position()), (100_000, 100_000));
        assert!(!out.bytes.try_reclaim(1));
        Ok(())
    }
}
