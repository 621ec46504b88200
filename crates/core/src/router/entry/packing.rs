//! Stanzas in a log entry. They are raw bytes: `apply` takes slices of them and never encodes them
//! again.
//!
//! ```text
//! stanza = length u32, tag length u32, flags u8, reject u8, `to` length u16, `to`, text
//! flags  = kind (bits 0 and 1), answerable (2), rejected (3)
//! ```
//! Integers are little-endian. `to` is the domain that the stanza is routed by.

use bytes::{BufMut, Bytes, BytesMut};

use crate::error::StanzaCondition;
use crate::router::entry::read_u32;
use crate::router::{Command, Malformed, SessionId};
use crate::stanza::{Kind, RoutedStanza, Stanza};

const STANZA_HEADER_BYTES: usize = 12;
/// Enough for the header, the domain and the start tag of most stanzas.
const USUAL_HEAD_BYTES: usize = 256;

/// Collects stanzas of one session for one [`Command::Stanzas`] or [`Command::Remote`].
#[derive(Debug, Default)]
pub struct StanzaPacker {
    out: BytesMut,
    count: u32,
}

impl StanzaPacker {
    /// Adds a stanza. `to` is the domain that it is routed by. If `reject` is given, the stanza is
    /// not routed but answered by this error.
    pub fn push(&mut self, stanza: &Stanza, to: &str, reject: Option<StanzaCondition>) {
        self.out.reserve(USUAL_HEAD_BYTES + stanza.content().len());
        let head = self.out.len();
        // The length of `to` fits, as a domain has at most 1023 bytes (RFC 7622, 3.2).
        self.out.put_bytes(0, STANZA_HEADER_BYTES);
        self.out.extend_from_slice(to.as_bytes());
        let text = self.out.len();
        let tag_len = stanza.write_to(&mut self.out);
        self.out.extend_from_slice(stanza.content());
        let len = (self.out.len() - text) as u32;
        let out = &mut self.out[head..head + STANZA_HEADER_BYTES];
        out[0..4].copy_from_slice(&len.to_le_bytes());
        out[4..8].copy_from_slice(&tag_len.to_le_bytes());
        out[8] =
            stanza.kind as u8 | u8::from(stanza.answerable) << 2 | u8::from(reject.is_some()) << 3;
        out[9] = reject.map_or(0, StanzaCondition::code);
        out[10..12].copy_from_slice(&(to.len() as u16).to_le_bytes());
        self.count += 1;
    }

    /// The number of stanzas so far.
    pub fn count(&self) -> u32 {
        self.count
    }

    /// The length so far, in bytes.
    pub fn len(&self) -> usize {
        self.out.len()
    }

    /// Whether there are no stanzas yet.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Returns the command and its raw bytes, and leaves the packer empty and without memory.
    pub fn finish(&mut self, session: SessionId, stream: u64) -> (Bytes, Bytes) {
        let packed = std::mem::take(&mut self.out).freeze();
        let count = std::mem::take(&mut self.count);
        (
            Command::Stanzas {
                session,
                stream,
                count,
                len: packed.len() as u32,
            }
            .encode(),
            packed,
        )
    }

    /// Like [`Self::finish`], for stanzas from another server.
    pub fn finish_remote(&mut self, local: &str, remote: &str) -> (Bytes, Bytes) {
        let packed = std::mem::take(&mut self.out).freeze();
        let command = Command::Remote {
            local,
            remote,
            count: std::mem::take(&mut self.count),
            len: packed.len() as u32,
        };
        (command.encode(), packed)
    }
}

/// A stanza as a log entry holds it.
pub(crate) struct Packed<'a> {
    pub(crate) to: &'a str,
    pub(crate) reject: Option<StanzaCondition>,
    pub(crate) stanza: RoutedStanza,
}

/// Reads the first stanza of `packed`, which is a slice of `batch`.
pub(crate) fn next_stanza<'a>(
    batch: &Bytes,
    packed: &mut &'a [u8],
) -> Result<Packed<'a>, Malformed> {
    let (head, rest) = packed
        .split_at_checked(STANZA_HEADER_BYTES)
        .ok_or(Malformed("truncated stanza header"))?;
    let len = read_u32(head, 0) as usize;
    let to_len = u16::from_le_bytes([head[10], head[11]]) as usize;

    let (to, rest) = rest
        .split_at_checked(to_len)
        .ok_or(Malformed("truncated stanza address"))?;
    let (text, rest) = rest
        .split_at_checked(len)
        .ok_or(Malformed("truncated stanza"))?;
    *packed = rest;

    let tag_len = read_u32(head, 4);
    // Bits 0 and 1 are the kind, bit 2 is `answerable`, and bit 3 marks a rejected stanza.
    let flags = head[8];
    let kind = Kind::from_code(flags & 3).ok_or(Malformed("unknown kind of stanza"))?;
    if tag_len as usize > len {
        return Err(Malformed("start tag longer than its stanza"));
    }
    let reject = match flags & 8 {
        0 => None,
        _ => Some(StanzaCondition::from_code(head[9]).ok_or(Malformed("unknown stanza error"))?),
    };
    let to = std::str::from_utf8(to).map_err(|_| Malformed("address is not UTF-8"))?;

    let stanza = RoutedStanza {
        kind,
        answerable: flags & 4 != 0,
        tag_len,
        bytes: batch.slice_ref(text),
    };
    Ok(Packed { to, reject, stanza })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_packer_keeps_no_share_in_what_it_has_returned() {
        let mut packer = StanzaPacker::default();
        packer.out.put_bytes(0, 1000);
        assert!(packer.finish(SessionId(1), 1).1.is_unique());

        packer.out.put_bytes(0, 1000);
        assert!(packer.finish_remote("a.test", "b.test").1.is_unique());
    }
}
