//! The checksum of a snapshot, as it is written and as it is read.

use std::io::{self, BufWriter, Read, Write};

use super::{BUFFER_BYTES, Watched};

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

pub(super) fn checksum(mut reader: impl Read) -> io::Result<u32> {
    let mut hasher = crc32fast::Hasher::new();
    let mut buffer = vec![0; BUFFER_BYTES];
    loop {
        match reader.read(&mut buffer)? {
            0 => return Ok(hasher.finalize()),
            read => hasher.update(&buffer[..read]),
        }
    }
}
