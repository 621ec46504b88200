//! The data of a snapshot in an open file. The only way to read it verifies its checksum.

use std::io::{self, BufReader, Read};
use std::os::unix::fs::FileExt as _;
use std::sync::Arc;

use crc32fast::Hasher;

use super::super::files::ReadThrottle;
use super::BUFFER_BYTES;
use super::file::SnapshotFile;

/// A part of an open file, which stays readable when a newer one takes its name. Every call blocks
/// on the disk.
#[derive(Debug, Clone)]
pub struct SnapshotData {
    pub(super) file: Arc<SnapshotFile>,
    pub(super) at: u64,
    pub(super) len: u64,
    /// The checksum of the bytes before `at` that `crc` covers too.
    pub(super) initial_crc: u32,
    pub(super) crc: u32,
}

impl SnapshotData {
    /// Bytes.
    #[expect(clippy::len_without_is_empty, reason = "it never is")]
    pub fn len(&self) -> u64 {
        self.len
    }

    /// All of it, from the beginning. If the data has changed, the reader fails with
    /// [`io::ErrorKind::InvalidData`] before it returns the last byte.
    pub fn reader(&self) -> impl Read + Send + use<> {
        let cursor = Cursor {
            data: self.clone(),
            position: 0,
            crc: Hasher::new_with_initial(self.initial_crc),
        };
        BufReader::with_capacity(BUFFER_BYTES, cursor)
    }

    /// Reads all of it, only to verify the checksum.
    pub(super) fn verify(&self, throttle: &ReadThrottle) -> io::Result<()> {
        throttle.copy(self.reader(), &mut io::sink())
    }
}

/// Reads a [`SnapshotData`] by a position of its own.
struct Cursor {
    data: SnapshotData,
    position: u64,
    crc: Hasher,
}

impl Cursor {
    fn fill(&mut self, buffer: &mut [u8]) -> io::Result<()> {
        let data = &self.data;
        data.file.read_exact_at(buffer, data.at + self.position)?;
        self.crc.update(buffer);
        self.position += buffer.len() as u64;

        if self.position == data.len && self.crc.clone().finalize() != data.crc {
            let text = "the snapshot does not match its checksum";
            return Err(io::Error::new(io::ErrorKind::InvalidData, text));
        }
        Ok(())
    }
}

impl Read for Cursor {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let left = self.data.len - self.position;
        let bytes = usize::try_from(left).map_or(buffer.len(), |left| left.min(buffer.len()));
        let filled = self.fill(&mut buffer[..bytes]);
        filled.inspect_err(|_| self.data.file.set_damaged())?;
        Ok(bytes)
    }
}

/// A snapshot that arrives in pieces. Its file has no name, so it disappears with this value.
#[derive(Debug)]
pub struct Incoming {
    pub(super) file: SnapshotFile,
    pub(super) len: u64,
    pub(super) crc: Hasher,
}

impl Incoming {
    /// Adds the next piece.
    ///
    /// # Errors
    /// An error of the operating system.
    pub fn push(&mut self, piece: &[u8]) -> io::Result<()> {
        self.file.write_all_at(piece, self.len)?;
        self.crc.update(piece);
        self.len += piece.len() as u64;
        Ok(())
    }

    /// Bytes so far.
    #[expect(clippy::len_without_is_empty, reason = "nobody asks")]
    pub fn len(&self) -> u64 {
        self.len
    }

    /// The complete snapshot. It is verified here, because a failed installation ends the node.
    ///
    /// # Errors
    /// The file does not contain the pieces that were added.
    pub fn finish(self) -> io::Result<SnapshotData> {
        let data = SnapshotData {
            file: Arc::new(self.file),
            at: 0,
            len: self.len,
            initial_crc: 0,
            crc: self.crc.finalize(),
        };
        data.verify(&ReadThrottle::default())?;
        Ok(data)
    }
}
