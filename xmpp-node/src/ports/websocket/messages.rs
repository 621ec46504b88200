//! The messages of a WebSocket, with buffers that shrink after a burst.
//!
//! The library keeps its largest buffers for ever. But between messages, an open WebSocket without
//! extensions has no state, so a new instance of the library's type can take over the socket.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures::{FutureExt as _, Sink, SinkExt as _, Stream, StreamExt as _};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error, Message};

use super::gauge::Gauge;

/// The server's end of a WebSocket. One task must poll both directions.
pub(super) struct Messages<S> {
    /// `None` only while it is replaced.
    socket: Option<WebSocketStream<Gauge<S>>>,
    /// The bytes of all messages since both directions were last idle.
    burst: usize,
    /// The library has returned all complete messages that it has read.
    is_drained: bool,
    /// The server has written all messages, and its answers to pings.
    is_flushed: bool,
    is_closing: bool,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Messages<S> {
    pub(super) fn new(socket: Gauge<S>, config: WebSocketConfig) -> Self {
        // Without a handshake, the library has nothing to wait for.
        let socket = WebSocketStream::from_raw_socket(socket, Role::Server, Some(config));
        Self {
            socket: socket.now_or_never(),
            burst: 0,
            is_drained: false,
            is_flushed: true,
            is_closing: false,
        }
    }

    fn socket(&mut self) -> Result<&mut WebSocketStream<Gauge<S>>, Error> {
        self.socket.as_mut().ok_or(Error::AlreadyClosed)
    }

    /// Replaces the buffers if they are empty and may have grown.
    fn shrink(&mut self, cx: &Context<'_>) {
        let is_idle = self.is_drained && self.is_flushed && !self.is_closing;
        let grown = self.socket.take_if(|it| {
            is_idle
                && it.get_ref().is_between_messages()
                && std::mem::take(&mut self.burst) > SMALL_BURST_BYTES
        });

        if let Some(grown) = grown {
            let config = *grown.get_config();
            *self = Self::new(grown.into_inner(), config);
            // The reader has waited for the former instance.
            cx.waker().wake_by_ref();
        }
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> Stream for Messages<S> {
    type Item = Result<Message, Error>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let next = self.socket()?.poll_next_unpin(cx);
        self.is_drained = next.is_pending();

        match &next {
            Poll::Pending => self.shrink(cx),
            Poll::Ready(Some(Ok(Message::Close(_)) | Err(_)) | None) => self.is_closing = true,
            Poll::Ready(Some(Ok(message))) => {
                self.burst = self.burst.saturating_add(message.len());
                self.is_flushed &= !message.is_ping();
            }
        }
        next
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> Sink<Message> for Messages<S> {
    type Error = Error;

    fn poll_ready(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Result<(), Error>> {
        self.socket()?.poll_ready_unpin(cx)
    }

    fn start_send(mut self: Pin<&mut Self>, message: Message) -> Result<(), Error> {
        self.burst = self.burst.saturating_add(message.len());
        self.is_flushed = false;
        self.is_closing |= message.is_close();
        self.socket()?.start_send_unpin(message)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Result<(), Error>> {
        ready!(self.socket()?.poll_flush_unpin(cx))?;
        self.is_flushed = true;
        self.shrink(cx);
        Poll::Ready(Ok(()))
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Result<(), Error>> {
        self.is_closing = true;
        self.socket()?.poll_close_unpin(cx)
    }
}

/// The buffers for a burst of up to this many bytes are kept.
const SMALL_BURST_BYTES: usize = 2048;

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use anyhow::{Context as _, Result};
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::super::pipe::Pipe;
    use super::*;

    fn connect(capacity: usize) -> (Pipe, Messages<Pipe>) {
        let (browser, socket) = Pipe::pair(capacity);
        let socket = Gauge::new(socket, Arc::new(usize::MAX.into()));
        (browser, Messages::new(socket, WebSocketConfig::default()))
    }

    #[tokio::test]
    async fn an_idle_socket_gives_up_the_buffer_of_a_large_message() -> Result<()> {
        let (mut browser, mut server) = connect(1 << 20);
        browser.write_all(b"\x81\xfe\x80\0\0\0\0\0").await?;
        browser.write_all(&[b'x'; 0x8000]).await?;

        let text = server.next().await.context("a message")??.into_data();
        assert!(!text.is_unique());
        assert!(server.next().now_or_never().is_none());
        assert!(text.is_unique());
        Ok(())
    }

    #[tokio::test]
    async fn a_message_in_fragments_survives_a_burst_after_each_byte() -> Result<()> {
        let (mut browser, mut server) = connect(1 << 20);
        // A pong stands between the two fragments.
        for byte in b"\x01\x82\0\0\0\0<a\x8a\x80\0\0\0\0\x80\x82\0\0\0\0/>" {
            while let Some(message) = server.next().now_or_never() {
                assert!(message.context("a message")??.is_pong());
            }
            server.send(Message::text("x".repeat(5000))).await?;
            browser.write_u8(*byte).await?;
        }

        assert_eq!(
            server.next().await.context("a message")??.to_text()?,
            "<a/>"
        );
        Ok(())
    }

    #[tokio::test]
    async fn output_for_a_slow_browser_is_kept() -> Result<()> {
        let (mut browser, mut server) = connect(100);
        server.feed(Message::text("x".repeat(5000))).await?;
        assert!(server.flush().now_or_never().is_none());
        assert!(server.next().now_or_never().is_none());

        tokio::spawn(async move { server.flush().await });
        assert_eq!(browser.read_to_end(&mut Vec::new()).await?, 5004);
        Ok(())
    }
}
