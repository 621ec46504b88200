//! Chains: a full backup, and incremental backups that each contain what has changed since their
//! parent.
//!
//! A machine that encrypts to a public key cannot read the parent. So all that it needs to check
//! and continue a chain is in clear: the [`Link`], the checksums, and an index with a keyed hash of
//! each chunk of the state that the file adds. The sealed part repeats the link, which has the
//! parent's checksum. So the newest backup determines every byte of its chain.
//!
//! The state is divided into chunks with FastCDC. The command line joins a chain into one stream,
//! so nodes restore only full backups.
//!
//! Bounds: [`Known`] takes about 40 bytes for each chunk of a chain.

use std::collections::HashMap;
use std::io::{self, Read, Write};

use aws_lc_rs::digest::{Context, SHA256};
use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};

use crate::age::Lock;
use crate::chunks::Id;
use crate::{BackupError, Head};

/// The first bytes of an index, which is therefore never empty.
pub(crate) const INDEX: &[u8; 6] = b"index\n";

/// What connects a backup with its parent and with the next backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    /// What a node needs to continue after this backup.
    pub position: String,
    /// The result of [`recipients`].
    pub recipients: Option<String>,
    /// `None` for a full backup.
    pub parent: Option<Parent>,
}

/// The backup that an incremental backup continues.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parent {
    /// The parent's file name, in the same directory.
    pub name: String,
    /// The result of [`Chained::checksum`].
    pub sha256: String,
}

/// What the label of a file says about its chain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chained {
    /// The file's link in the chain.
    pub link: Link,
    pub(crate) sums: Sums,
    /// The beginning of the file, which each checksum includes.
    pub(crate) covered: Vec<u8>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sums {
    pub(crate) sealed: Sum,
    pub(crate) index: Sum,
}

/// The length and checksum of one part of a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sum {
    pub(crate) bytes: u64,
    sha256: String,
}

impl Chained {
    /// Identifies the label and the sealed part.
    pub fn checksum(&self) -> &str {
        &self.sums.sealed.sha256
    }

    /// The length of the sealed part.
    pub const fn sealed_bytes(&self) -> u64 {
        self.sums.sealed.bytes
    }

    /// Checks the sealed part, which `input` continues with, without a key.
    ///
    /// # Errors
    /// [`BackupError::Cut`], [`BackupError::Damaged`], or an error of `input`.
    pub fn check(&self, input: impl Read) -> io::Result<()> {
        io::copy(&mut self.checked(input, &self.sums.sealed), &mut io::sink()).map(drop)
    }

    pub(crate) fn checked<R>(&self, input: R, expected: &Sum) -> Checked<R> {
        Checked::new(input, &self.covered, expected)
    }
}

impl Head {
    /// The offset of the index in a file that is part of a chain.
    pub fn index_offset(&self) -> u64 {
        let sealed = self.chained.as_ref().map_or(0, Chained::sealed_bytes);
        self.bytes.saturating_add(sealed)
    }
}

/// Identifies a set of public keys. `None` for a passphrase, of which no hash may be stored.
pub fn recipients(lock: &Lock) -> Option<String> {
    let Lock::Recipients(all) = lock else {
        return None;
    };
    let mut all: Vec<String> = all.iter().map(ToString::to_string).collect();
    all.sort_unstable();
    all.dedup();
    Some(
        Hashing::new(io::sink(), all.join(" ").as_bytes())
            .sum()
            .sha256,
    )
}

/// The chunks of the state that a chain contains. They are numbered in the order in which its files
/// have added them.
#[derive(Clone, Debug, Default)]
pub struct Known {
    pub(crate) numbers: HashMap<Id, u64>,
    count: u64,
}

impl Known {
    /// Checks and adds the index of the chain's next file. `input` begins at
    /// [`Head::index_offset`].
    ///
    /// # Errors
    /// [`BackupError::Cut`], [`BackupError::Damaged`], or an error of `input`.
    pub fn add(&mut self, file: &Chained, mut input: impl Read) -> io::Result<()> {
        let mut index = Vec::new();
        file.checked(&mut input, &file.sums.index)
            .read_to_end(&mut index)?;
        let ids = index.strip_prefix(INDEX).map(<[u8]>::as_chunks);
        let (Some((ids, [])), 0) = (ids, input.read(&mut [0])?) else {
            return Err(BackupError::Damaged.into());
        };
        for id in ids {
            self.numbers.insert(*id, self.count);
            self.count += 1;
        }
        Ok(())
    }

    /// The number of chunks.
    pub const fn count(&self) -> u64 {
        self.count
    }
}

/// Computes the [`Sum`] of what it passes on.
pub(crate) struct Hashing<W> {
    pub(crate) out: W,
    context: Context,
    bytes: u64,
}

impl<W> Hashing<W> {
    pub(crate) fn new(out: W, covered: &[u8]) -> Self {
        let mut context = Context::new(&SHA256);
        context.update(covered);
        Self {
            out,
            context,
            bytes: 0,
        }
    }

    pub(crate) fn sum(&self) -> Sum {
        let sha256 = HEXLOWER.encode(self.context.clone().finish().as_ref());
        Sum {
            bytes: self.bytes,
            sha256,
        }
    }
}

impl<W: Write> Write for Hashing<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.out.write(bytes)?;
        self.context.update(&bytes[..written]);
        self.bytes += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

/// Reads one part of a file, and returns its last bytes only if the checksum is right.
pub(crate) struct Checked<R> {
    input: R,
    hash: Hashing<io::Sink>,
    expected: Sum,
}

impl<R> Checked<R> {
    pub(crate) fn new(input: R, covered: &[u8], expected: &Sum) -> Self {
        Self {
            input,
            hash: Hashing::new(io::sink(), covered),
            expected: expected.clone(),
        }
    }
}

impl<R: Read> Read for Checked<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let left = self.expected.bytes - self.hash.bytes;
        let read = self.input.by_ref().take(left).read(into)?;
        self.hash.write_all(&into[..read])?;
        if read as u64 == left && self.hash.sum() != self.expected {
            return Err(BackupError::Damaged.into());
        }
        if read == 0 && left > 0 && !into.is_empty() {
            return Err(BackupError::Cut.into());
        }
        Ok(read)
    }
}
