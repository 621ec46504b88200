//! Measures WebSocket messages while they arrive (RFC 6455, 5.2).
//!
//! Before it has authenticated, a browser has the same small size limit as any other client. The
//! WebSocket library has one limit for the whole connection, so the lengths are read here, before
//! the library reserves memory for them.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The length of the longest message that may come; it can change at any time.
pub(super) type SizeLimit = Arc<AtomicUsize>;

/// A socket whose messages are measured.
pub(super) struct Gauge<S> {
    socket: S,
    max: SizeLimit,
    frames: Frames,
}

impl<S> Gauge<S> {
    pub(super) fn new(socket: S, max: SizeLimit) -> Self {
        Self {
            socket,
            max,
            frames: Frames::default(),
        }
    }

    /// Whether no frame and no message was read only in part.
    pub(super) fn is_between_messages(&self) -> bool {
        self.frames.head.is_empty() && self.frames.left == 0 && !self.frames.continues
    }
}

/// How far the stream of frames was read.
#[derive(Debug, Default)]
struct Frames {
    /// The begin of a frame: two bytes, the length if it is longer, and the mask.
    head: Vec<u8>,
    /// Bytes of the present frame that still come.
    left: u64,
    /// Bytes of the present message so far.
    message: u64,
    /// Whether the present message has a further frame.
    continues: bool,
}

impl Frames {
    /// Reads more bytes, and returns the length of the longest message in them, as far as it was
    /// announced.
    fn read(&mut self, mut bytes: &[u8]) -> u64 {
        let mut longest = 0;
        while let Some((first, rest)) = bytes.split_first() {
            if self.left > 0 {
                let skipped = self.left.min(bytes.len() as u64);
                self.left -= skipped;
                bytes = &bytes[usize::try_from(skipped).unwrap_or(bytes.len())..];
                continue;
            }

            self.head.push(*first);
            bytes = rest;
            let Some(length) = length(&self.head) else {
                continue;
            };

            // Control frames stand between the parts of a message. Any other one but a continuation
            // begins one.
            match self.head[0] & 0x0f {
                8.. => longest = longest.max(length),
                opcode => {
                    let before = if opcode == 0 { self.message } else { 0 };
                    self.message = before.saturating_add(length);
                    self.continues = self.head[0] & 0x80 == 0;
                    longest = longest.max(self.message);
                }
            }
            self.left = length;
            self.head.clear();
        }
        longest
    }
}

/// The length of the content after a complete head.
fn length(head: &[u8]) -> Option<u64> {
    let (&second, rest) = head.get(1..)?.split_first()?;
    let bytes = match second & 0x7f {
        126 => 2,
        127 => 8,
        _ => 0,
    };
    let mask = if second & 0x80 == 0 { 0 } else { 4 };
    if rest.len() < bytes + mask {
        return None;
    }
    let long = rest[..bytes]
        .iter()
        .fold(0, |length, byte| (length << 8) | u64::from(*byte));
    Some(if bytes == 0 {
        u64::from(second & 0x7f)
    } else {
        long
    })
}

/// A message that is too long, as an error of the socket.
#[derive(Debug, thiserror::Error)]
#[error("the message is too long")]
pub(super) struct TooLong;

impl<S: AsyncRead + Unpin> AsyncRead for Gauge<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.socket).poll_read(cx, buffer))?;
        let longest = self.frames.read(&buffer.filled()[before..]);
        if longest > self.max.load(Ordering::Relaxed) as u64 {
            Poll::Ready(Err(io::Error::other(TooLong)))
        } else {
            Poll::Ready(Ok(()))
        }
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Gauge<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A masked frame of a client.
    fn frame(opcode: u8, length: usize) -> Vec<u8> {
        let mut frame = vec![opcode];
        match u16::try_from(length) {
            Ok(short) if short < 126 => frame.push(0x80 | short.to_be_bytes()[1]),
            Ok(long) => {
                frame.push(0x80 | 126);
                frame.extend(long.to_be_bytes());
            }
            Err(_) => {
                frame.push(0x80 | 127);
                frame.extend((length as u64).to_be_bytes());
            }
        }
        frame.extend([1, 2, 3, 4]);
        frame.resize(frame.len() + length, 0x81);
        frame
    }

    #[test]
    fn messages_are_measured_however_their_bytes_arrive() {
        let text = 0x01;
        let more = 0x00;
        let last = 0x80;
        let ping = 0x89;
        for (frames, longest) in [
            (vec![(0x81, 5), (0x81, 125), (0x81, 7)], 125),
            (vec![(0x81, 126)], 126),
            (vec![(0x81, 70_000), (0x81, 3)], 70_000),
            // A message in parts, with a ping in between.
            (vec![(text, 300), (ping, 9), (more, 300), (last, 1)], 601),
            (vec![(text, 300), (last, 1), (0x81, 200)], 301),
        ] {
            let bytes: Vec<u8> = frames
                .iter()
                .flat_map(|(opcode, length)| frame(*opcode, *length))
                .collect();
            for step in [1, 2, 7, 4096, bytes.len()] {
                let mut read = Frames::default();
                let found = bytes.chunks(step).map(|part| read.read(part)).max();
                assert_eq!(found, Some(longest), "{frames:?} by {step}");
            }
        }
    }
}
