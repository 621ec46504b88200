//! Connects the translation of a WebSocket with its stream. Unlike Tokio's `duplex`, the pipe has
//! no buffer while it is empty.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use bytes::{Buf as _, BytesMut};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// One end of a pipe. When it is dropped, the other end can read the rest, but cannot write.
pub(super) struct Pipe {
    input: Arc<Mutex<Direction>>,
    output: Arc<Mutex<Direction>>,
    capacity: usize,
}

#[derive(Default)]
struct Direction {
    bytes: BytesMut,
    is_closed: bool,
    /// The reader if there are no bytes, or the writer if there is no space.
    waiting: Option<Waker>,
}

impl Pipe {
    /// Both ends of a pipe that holds up to `capacity` bytes in each direction.
    pub(super) fn pair(capacity: usize) -> (Self, Self) {
        let near = Self {
            input: Arc::default(),
            output: Arc::default(),
            capacity,
        };
        let far = Self {
            input: Arc::clone(&near.output),
            output: Arc::clone(&near.input),
            capacity,
        };
        (near, far)
    }
}

impl AsyncRead for Pipe {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let mut input = self.input.lock();
        if input.bytes.is_empty() && !input.is_closed {
            input.bytes = BytesMut::new();
            input.waiting = Some(cx.waker().clone());
            return Poll::Pending;
        }

        let length = input.bytes.len().min(buffer.remaining());
        buffer.put_slice(&input.bytes[..length]);
        input.bytes.advance(length);
        input.wake();
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Pipe {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let mut output = self.output.lock();
        if output.is_closed {
            return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
        }
        let space = self.capacity - output.bytes.len();
        if space == 0 {
            output.waiting = Some(cx.waker().clone());
            return Poll::Pending;
        }

        let length = bytes.len().min(space);
        output.bytes.extend_from_slice(&bytes[..length]);
        output.wake();
        Poll::Ready(Ok(length))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.output.lock().close();
        Poll::Ready(Ok(()))
    }
}

impl Drop for Pipe {
    fn drop(&mut self) {
        self.input.lock().close();
        self.output.lock().close();
    }
}

impl Direction {
    fn close(&mut self) {
        self.is_closed = true;
        self.wake();
    }

    fn wake(&mut self) {
        if let Some(waker) = self.waiting.take() {
            waker.wake();
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    #[tokio::test]
    async fn a_pipe_is_bounded_and_has_no_memory_while_its_reader_waits() -> io::Result<()> {
        let (mut near, mut far) = Pipe::pair(4);
        assert_eq!(near.write(b"stanza").await?, 4);
        assert!(near.write(b"za").now_or_never().is_none());

        far.read_u32().await?;
        assert!(far.read_u8().now_or_never().is_none());
        assert!(!far.input.lock().bytes.try_reclaim(1));
        Ok(())
    }

    #[tokio::test]
    async fn all_bytes_of_a_dropped_end_arrive() -> io::Result<()> {
        let (mut near, mut far) = Pipe::pair(4);
        tokio::spawn(async move { near.write_all(b"</stream:stream>").await });

        let mut text = String::new();
        far.read_to_string(&mut text).await?;
        assert_eq!(text, "</stream:stream>");
        assert!(far.write(b" ").await.is_err());
        Ok(())
    }
}
