//! Reads a socket into the framer of its stream. Between stanzas, the stream waits without a
//! buffer.

use std::future::poll_fn;
use std::io;
use std::mem::MaybeUninit;
use std::pin::{Pin, pin};
use std::task::Poll;

use tokio::io::{AsyncRead, AsyncReadExt as _, ReadBuf};
use xmpp_core::framer::Framer;

/// Appends the bytes of one read to the framer. Returns their number, which is 0 at the end of the
/// input. Cancel-safe.
pub(crate) fn receive(
    reader: &mut (impl AsyncRead + Unpin),
    framer: &mut Framer,
) -> impl Future<Output = io::Result<usize>> {
    poll_fn(move |cx| {
        let buffer = framer.buffer();
        if buffer.len() >= LONG_STANZA_BYTES {
            buffer.reserve(READ_BYTES);
            return pin!(reader.read_buf(buffer)).poll(cx);
        }

        let mut space = [const { MaybeUninit::uninit() }; READ_BYTES];
        let mut read = ReadBuf::uninit(&mut space);
        if Pin::new(&mut *reader)
            .poll_read(cx, &mut read)?
            .is_pending()
        {
            framer.release();
            return Poll::Pending;
        }

        buffer.extend_from_slice(read.filled());
        Poll::Ready(Ok(read.filled().len()))
    })
}

/// Room for one read: the content of a TLS record.
const READ_BYTES: usize = 16 << 10;
/// After this many bytes of a stanza, its rest is read in place, which saves a copy.
const LONG_STANZA_BYTES: usize = 1024;

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use tokio::io::{AsyncWriteExt as _, duplex};
    use xmpp_core::framer::{Frame, Limits};

    use super::*;

    #[tokio::test]
    async fn a_waiting_stream_keeps_only_an_incomplete_stanza() -> anyhow::Result<()> {
        let header = "<stream:stream xmlns:stream='http://etherx.jabber.org/streams'>";
        let stanza = format!("<message>{}</message>", "x".repeat(50_000));
        let (mut peer, mut socket) = duplex(1 << 20);
        let mut framer = Framer::new(Limits::default());
        let mut last = None;

        for part in [header, &stanza[..5], &stanza[5..30_000], &stanza[30_000..]] {
            peer.write_all(part.as_bytes()).await?;
            while receive(&mut socket, &mut framer).now_or_never().is_some() {
                if let Some(Frame::Element(element)) = framer.next_frame()? {
                    last = Some(element.bytes().to_vec());
                }
            }
        }

        assert_eq!(last, Some(stanza.into_bytes()));
        assert!(!framer.buffer().try_reclaim(1));
        Ok(())
    }
}
