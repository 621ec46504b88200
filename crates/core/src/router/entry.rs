//! The content of a log entry: a batch of chunks. Each chunk holds the next commands of one node,
//! in order.
//!
//! ```text
//! batch   = version u8, stamp u64 (milliseconds since 1970), chunk*
//! chunk   = node u64, run u64, first u64 (request number of the first command), count u32,
//!           length u32, command*
//! command = postcard of `Command`; `Stanzas` and `Remote` are followed by `length` raw bytes, see `packing`
//! ```
//! Integers of batch and chunk are little-endian.
//!
//! # Request numbers count per node, not per session
//! Each run of a node numbers all its commands: stanzas, binds, acknowledgements and the rest.
//! `apply` accepts only the next number. This one rule makes every kind of command idempotent, so a
//! node may send a command again whenever it cannot know whether it arrived. Commands of a stream
//! that no longer serves its session are recognised by the session's attachment (see `sessions`),
//! not by a number.

pub(super) mod command;
pub(super) mod packing;

use bytes::{BufMut, Bytes, BytesMut};

use super::entry::command::next_command;
use super::entry::packing::next_stanza;
use super::{Command, Malformed, Newer, SessionId, Unreadable};

/// The version of the encoding, the first byte of every batch.
const VERSION: u8 = 1;
const BATCH_HEADER_BYTES: usize = 9;
const CHUNK_HEADER_BYTES: usize = 32;

/// Says which commands a chunk holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChunkHeader {
    /// The node that proposes the commands.
    pub node: u64,
    /// The run of that node.
    pub run: u64,
    /// The request number of the first command.
    pub first: u64,
    /// The number of commands.
    pub count: u32,
}

/// Joins chunks into one log entry.
#[derive(Debug)]
pub struct BatchBuilder {
    out: BytesMut,
}

impl BatchBuilder {
    /// An empty batch with the time stamp of the leader and memory for `capacity` bytes.
    pub fn new(stamp: u64, capacity: usize) -> Self {
        let mut out = BytesMut::with_capacity(BATCH_HEADER_BYTES + capacity);
        out.put_u8(VERSION);
        out.put_u64_le(stamp);
        Self { out }
    }

    /// The length so far, in bytes.
    pub fn len(&self) -> usize {
        self.out.len()
    }

    /// Whether no chunk was added.
    pub fn is_empty(&self) -> bool {
        self.out.len() <= BATCH_HEADER_BYTES
    }

    /// Adds a chunk: its header, and its commands in pieces.
    pub fn chunk(&mut self, header: ChunkHeader, pieces: &[Bytes]) {
        let len: usize = pieces.iter().map(Bytes::len).sum();
        self.out.extend_from_slice(&header.encode(len));
        for piece in pieces {
            self.out.extend_from_slice(piece);
        }
    }

    /// Adds a chunk that is encoded already, with its header.
    pub fn encoded(&mut self, chunk: &[u8]) {
        self.out.extend_from_slice(chunk);
    }

    /// The finished log entry.
    pub fn finish(self) -> Bytes {
        self.out.freeze()
    }
}

impl ChunkHeader {
    /// The request number of the last command; below `first` if the chunk is empty.
    pub fn last(&self) -> u64 {
        self.first
            .saturating_add(u64::from(self.count))
            .saturating_sub(1)
    }

    /// Encodes the header of a chunk whose commands take `len` bytes.
    pub fn encode(&self, len: usize) -> [u8; CHUNK_HEADER_BYTES] {
        let mut out = [0; CHUNK_HEADER_BYTES];
        out[0..8].copy_from_slice(&self.node.to_le_bytes());
        out[8..16].copy_from_slice(&self.run.to_le_bytes());
        out[16..24].copy_from_slice(&self.first.to_le_bytes());
        out[24..28].copy_from_slice(&self.count.to_le_bytes());
        out[28..32].copy_from_slice(&(len as u32).to_le_bytes());
        out
    }

    /// Reads the first chunk of `bytes`. Returns its header, the bytes of its commands, and the
    /// rest.
    ///
    /// # Errors
    /// [`Malformed`] if the chunk is cut short.
    pub fn split(bytes: &[u8]) -> Result<(Self, &[u8], &[u8]), Malformed> {
        let (head, rest) = bytes
            .split_at_checked(CHUNK_HEADER_BYTES)
            .ok_or(Malformed("truncated chunk header"))?;
        let len = read_u32(head, 28) as usize;
        let (commands, rest) = rest
            .split_at_checked(len)
            .ok_or(Malformed("truncated chunk"))?;
        let header = Self {
            node: read_u64(head, 0),
            run: read_u64(head, 8),
            first: read_u64(head, 16),
            count: read_u32(head, 24),
        };
        Ok((header, commands, rest))
    }
}

/// Reads a whole chunk as `apply` will, without changing any state.
///
/// The leader checks every chunk of another node before it proposes it, because a log entry that
/// cannot be read would stop every node.
///
/// # Errors
/// [`Unreadable`] if `apply` could not read the chunk.
pub fn check_chunk(chunk: &Bytes) -> Result<ChunkHeader, Unreadable> {
    let (header, mut commands, rest) = ChunkHeader::split(chunk)?;
    for _ in 0..header.count {
        let (command, mut raw) = next_command(&mut commands)?;
        if let Command::Stanzas { count, .. } | Command::Remote { count, .. } = command {
            for _ in 0..count {
                next_stanza(chunk, &mut raw)?;
            }
            if !raw.is_empty() {
                return Err(Malformed("stanzas have trailing bytes").into());
            }
        }
    }
    if !commands.is_empty() || !rest.is_empty() {
        return Err(Malformed("chunk has trailing bytes").into());
    }
    Ok(header)
}

/// The time stamp of the leader in a batch, in milliseconds since 1970; `None` if it cannot be
/// read.
pub fn stamp_of(batch: &[u8]) -> Option<u64> {
    open_batch(batch).ok().map(|(stamp, _)| stamp)
}

/// The session of each command in a batch that holds only stanzas and acknowledgements; `None` for
/// any other batch.
pub fn sessions_of(batch: &[u8]) -> Option<Vec<SessionId>> {
    let mut chunks = open_batch(batch).ok()?.1;
    let mut sessions = Vec::new();
    while !chunks.is_empty() {
        let (header, mut commands, rest) = ChunkHeader::split(chunks).ok()?;
        chunks = rest;
        for _ in 0..header.count {
            match next_command(&mut commands).ok()?.0 {
                Command::Stanzas { session, .. } | Command::Acknowledge { session, .. } => {
                    sessions.push(session);
                }
                _ => return None,
            }
        }
    }
    Some(sessions)
}

/// Splits a batch into its time stamp and its chunks.
pub(super) fn open_batch(batch: &[u8]) -> Result<(u64, &[u8]), Unreadable> {
    let (head, chunks) = batch
        .split_at_checked(BATCH_HEADER_BYTES)
        .ok_or(Malformed("truncated batch header"))?;
    match head[0] {
        VERSION => Ok((read_u64(head, 1), chunks)),
        newer if newer > VERSION => Err(Newer::new("batch version", newer).into()),
        _ => Err(Malformed("unknown version").into()),
    }
}

pub(super) fn read_u32(bytes: &[u8], at: usize) -> u32 {
    bytes
        .get(at..at + 4)
        .and_then(|four| four.try_into().ok())
        .map_or(0, u32::from_le_bytes)
}

fn read_u64(bytes: &[u8], at: usize) -> u64 {
    bytes
        .get(at..at + 8)
        .and_then(|eight| eight.try_into().ok())
        .map_or(0, u64::from_le_bytes)
}
