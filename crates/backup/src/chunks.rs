//! The state in a file of a chain: chunks that are new, and references to those of earlier files.
//!
//! ```text
//! state = entry*, END, SHA-256 of the whole state
//! entry = NEW, length u32, bytes | KNOWN, number of the first chunk u64, count u64
//! ```
//! FastCDC chooses the boundaries by content, so an insertion changes only the chunks around it.
//! The format of the state does not matter.
//!
//! Bounds: [`WINDOW_BYTES`] in memory, and 16 bytes for each new chunk. [`Pool`] keeps the chunks
//! in a temporary file.

use std::fs::File;
use std::io::{self, Read, Write};
use std::os::unix::fs::FileExt as _;

use aws_lc_rs::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use aws_lc_rs::digest::{Context, SHA256};
use aws_lc_rs::hmac;
use aws_lc_rs::rand::{SecureRandom as _, SystemRandom};
use fastcdc::v2020::FastCDC;

use crate::chain::{INDEX, Known};
use crate::{BackupError, array};

/// The keyed hash of a chunk.
pub(crate) type Id = [u8; 16];

const END: u8 = 0;
const NEW: u8 = 1;
const KNOWN: u8 = 2;

/// The sizes of chunks. A user has a few kilobytes of state, and a change should not bring in that
/// of others.
const MIN_BYTES: usize = 512;
const AVERAGE_BYTES: usize = 2048;
const MAX_BYTES: usize = 16 * 1024;
/// The state is cut into chunks whenever so much has arrived.
const WINDOW_BYTES: usize = 256 * 1024;

/// Writes the entries for a state.
pub(crate) struct Encoder {
    known: Known,
    key: hmac::Key,
    window: Vec<u8>,
    /// Consecutive known chunks that have not been written yet: the first, and their count.
    run: (u64, u64),
    digest: Context,
    index: Vec<u8>,
}

impl Encoder {
    /// Without `secret`, the index reveals nothing about the content of a chunk.
    pub(crate) fn new(known: Known, secret: &str) -> Self {
        Self {
            known,
            key: hmac::Key::new(hmac::HMAC_SHA256, format!("chunks {secret}").as_bytes()),
            window: Vec::new(),
            run: (0, 0),
            digest: Context::new(&SHA256),
            index: INDEX.to_vec(),
        }
    }

    pub(crate) fn push(&mut self, bytes: &[u8], out: &mut dyn Write) -> io::Result<()> {
        self.digest.update(bytes);
        for piece in bytes.chunks(WINDOW_BYTES) {
            self.window.extend_from_slice(piece);
            if self.window.len() >= WINDOW_BYTES {
                // The end of the last chunk may be still to come.
                self.cut(self.window.len() - MAX_BYTES, out)?;
            }
        }
        Ok(())
    }

    /// Returns the index.
    pub(crate) fn finish(mut self, out: &mut dyn Write) -> io::Result<Vec<u8>> {
        self.cut(self.window.len(), out)?;
        self.end_run(out)?;
        out.write_all(&[END])?;
        out.write_all(self.digest.finish().as_ref())?;
        Ok(self.index)
    }

    /// Writes the chunks that begin before `limit`.
    fn cut(&mut self, limit: usize, out: &mut dyn Write) -> io::Result<()> {
        let mut window = std::mem::take(&mut self.window);
        let mut end = 0;
        let chunks = FastCDC::new(&window, MIN_BYTES, AVERAGE_BYTES, MAX_BYTES);
        for chunk in chunks.take_while(|it| it.offset < limit) {
            end = chunk.offset + chunk.length;
            self.write(&window[chunk.offset..end], out)?;
        }
        window.drain(..end);
        self.window = window;
        Ok(())
    }

    fn write(&mut self, chunk: &[u8], out: &mut dyn Write) -> io::Result<()> {
        let id: Id = array(&mut hmac::sign(&self.key, chunk).as_ref())?;
        match self.known.numbers.get(&id).copied() {
            Some(number) if number == self.run.0 + self.run.1 => self.run.1 += 1,
            Some(number) => {
                self.end_run(out)?;
                self.run = (number, 1);
            }
            None => {
                self.end_run(out)?;
                out.write_all(&[NEW])?;
                out.write_all(&(chunk.len() as u32).to_le_bytes())?;
                out.write_all(chunk)?;
                self.index.extend(id);
            }
        }
        Ok(())
    }

    fn end_run(&mut self, out: &mut dyn Write) -> io::Result<()> {
        match std::mem::take(&mut self.run) {
            (_, 0) => Ok(()),
            (first, count) => {
                out.write_all(&[&[KNOWN][..], &first.to_le_bytes(), &count.to_le_bytes()].concat())
            }
        }
    }
}

/// An entry that was read.
pub(crate) enum Entry {
    New(Vec<u8>),
    Known(std::ops::Range<u64>),
    End([u8; 32]),
}

impl Entry {
    pub(crate) fn read(input: &mut dyn Read) -> io::Result<Self> {
        match array(input)? {
            [NEW] => {
                let length = u32::from_le_bytes(array(input)?) as usize;
                if length > MAX_BYTES {
                    return Err(BackupError::Damaged.into());
                }
                let mut chunk = vec![0; length];
                input.read_exact(&mut chunk)?;
                Ok(Self::New(chunk))
            }
            [KNOWN] => {
                let first = u64::from_le_bytes(array(input)?);
                let count = u64::from_le_bytes(array(input)?);
                Ok(Self::Known(first..first.saturating_add(count)))
            }
            [END] => array(input).map(Self::End),
            _ => Err(BackupError::Damaged.into()),
        }
    }
}

/// The chunks of the files that were read so far. They contain secrets, so they are encrypted with
/// a key that is only in memory.
pub(crate) struct Pool {
    file: File,
    key: LessSafeKey,
    /// The offset of each chunk, and the end of the last one.
    offsets: Vec<u64>,
}

impl Pool {
    pub(crate) fn new() -> io::Result<Self> {
        let mut secret = zeroize::Zeroizing::new([0; 32]);
        let key = SystemRandom::new()
            .fill(&mut *secret)
            .and_then(|()| UnboundKey::new(&CHACHA20_POLY1305, &*secret))
            .map_err(|_| io::Error::other("cannot generate a random key"))?;
        Ok(Self {
            file: tempfile::tempfile().map_err(scratch)?,
            key: LessSafeKey::new(key),
            offsets: vec![0],
        })
    }

    pub(crate) fn push(&mut self, mut chunk: Vec<u8>) -> io::Result<()> {
        let start = self.offsets.last().copied().unwrap_or_default();
        self.key
            .seal_in_place_append_tag(nonce(start), Aad::empty(), &mut chunk)
            .map_err(|_| io::Error::other("cannot encrypt a chunk"))?;
        self.file.write_all_at(&chunk, start).map_err(scratch)?;
        self.offsets.push(start + chunk.len() as u64);
        Ok(())
    }

    pub(crate) fn get(&self, number: u64) -> io::Result<Vec<u8>> {
        let offsets = usize::try_from(number)
            .ok()
            .and_then(|it| self.offsets.get(it..));
        let Some(&[start, end, ..]) = offsets else {
            return Err(BackupError::Damaged.into());
        };
        let mut chunk = vec![0; (end - start) as usize];
        self.file
            .read_exact_at(&mut chunk, start)
            .map_err(scratch)?;
        let opened = self
            .key
            .open_in_place(nonce(start), Aad::empty(), &mut chunk);
        let length = opened
            .map_err(|_| scratch(io::ErrorKind::InvalidData.into()))?
            .len();
        chunk.truncate(length);
        Ok(chunk)
    }
}

fn nonce(offset: u64) -> Nonce {
    let mut nonce = [0; 12];
    nonce[..8].copy_from_slice(&offset.to_le_bytes());
    Nonce::assume_unique_for_key(nonce)
}

fn scratch(error: io::Error) -> io::Error {
    io::Error::other(format!(
        "cannot use a temporary file in {}: {error}; free disk space, or set TMPDIR to another directory",
        std::env::temp_dir().display()
    ))
}
