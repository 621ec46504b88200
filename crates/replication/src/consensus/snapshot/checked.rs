//! The checksum of a snapshot, as it is written.

use std::io::{self, BufWriter, Write};

use super::Watched;

/// Counts the bytes that are written, and computes their checksum.
pub(super) struct Checked<'a> {
    pub(super) out: BufWriter<Watched<'a>>,
    pub(super) crc: crc32fast::Hasher,
    pub(super) len: u64,
}

impl Write for Checked<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.out.write_all(bytes)?;
        self.crc.update(bytes);
        self.len += bytes.len() as u64;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}
