//! The stream between a client and the task that translates it for a protocol of browsers.

use anyhow::Result;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
use xmpp_core::framer::{Frame, Framer, Limits};

/// The task's end of the stream.
pub(super) struct Pipe {
    stream: DuplexStream,
    framer: Framer,
}

impl Pipe {
    /// Starts the task, and returns the client's end. When one of them ends, so does the other.
    pub(super) fn spawn<F>(translate: impl FnOnce(Self) -> F) -> DuplexStream
    where
        F: Future<Output = Result<()>> + Send + 'static,
    {
        let (client, stream) = duplex(BUFFER_BYTES);
        let framer = Framer::new(Limits::NONE);
        let translating = translate(Self { stream, framer });
        tokio::spawn(async move {
            // The client sees only that its stream has ended.
            if let Err(error) = translating.await {
                eprintln!("the connection of a browser has failed: {error:#}");
            }
        });
        client
    }

    /// What the client writes next; `None` if it is gone. Nothing is lost if the caller does not
    /// wait for the end.
    pub(super) async fn frame(&mut self) -> Result<Option<Frame>> {
        loop {
            if let Some(frame) = self.framer.next_frame()? {
                return Ok(Some(frame));
            }
            let buffer = self.framer.buffer();
            buffer.reserve(READ_BYTES);
            if self.stream.read_buf(buffer).await? == 0 {
                return Ok(None);
            }
        }
    }

    /// Passes a text of the server to the client.
    pub(super) async fn deliver(&mut self, text: &str) {
        // After authentication, the client restarts its stream (RFC 6120, 6.4.6).
        if text.starts_with("<success") {
            self.framer.reset();
        }
        // If the client is gone, `frame` reports it.
        let _ = self.stream.write_all(text.as_bytes()).await;
    }
}

/// More than a client writes at once, so that it never waits for a task that waits for it.
const BUFFER_BYTES: usize = 1 << 20;
const READ_BYTES: usize = 4096;
