//! The file of a backup.
//!
//! ```text
//! "xmpp-backup 1\n" | label: one line of JSON | age(content)
//! "xmpp-backup 2\n" | label                   | age(gzip(content))
//! "xmpp-backup 2\n" | label with a link       | age(gzip(link, content with the state in chunks)) | index of the chunks
//! ```
//! Version 2 is written from level 6 on. The last form is part of a [`chain`]. The label of the
//! second form may end with a checksum, which is missing if it was written to a stream.
//!
//! The label says what a person needs to choose a backup ([`Label`]). Everything else is sealed,
//! since a backup contains the secrets of all bridges and the key that opens them. Inside is what a
//! node writes and reads: the [`Contents`](xmpp_node_api::backup::Contents), which repeat the
//! label, and the state of the cluster.
//!
//! The sealed part is that of [age](https://age-encryption.org/v1), so people can open a backup
//! without this program: see `docs/reference/backups.md`. It is sealed with a passphrase, or for
//! public keys: then whoever makes backups cannot read them.

pub mod age;
pub mod chain;
mod chunks;
mod reader;
mod writer;

use std::io::{self, BufRead, Read, Write};

use serde::{Deserialize, Serialize};
use xmpp_node_api::backup::{Label, MAX_LINE_BYTES};

use self::chain::{Chained, Checked, Link, Sum, Sums};
pub use self::reader::{Locked, Opened, Replay};
pub use self::writer::{Amend, Writer, Written};

/// The first word of the file.
const MAGIC: &str = "xmpp-backup";
/// The newest version of the layout above.
const VERSION: u32 = 2;
/// The first level whose backups have [`VERSION`]. Releases that support only lower levels cannot
/// read that version.
const COMPRESSED_SINCE: u16 = 6;
/// The last field of a label with a link. The checksums cover what precedes it.
const SUMS: &[u8] = b",\"sums\":";
/// The last field of a label without a link.
const CHECKSUM: &[u8] = b",\"checksum\":";
/// The space for the checksums and the end of the label, which are written last.
const SUMS_BYTES: usize = 256;
/// Bytes that are buffered between two layers.
const PIECE_BYTES: usize = 64 * 1024;
/// The longest first line that is read.
const MAX_FIRST_BYTES: u64 = 64;

/// Why a file cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// The file begins with something else.
    #[error("the file is not a backup")]
    NotOne,
    /// The file begins as a text in UTF-16 does.
    #[error(
        "the file is not a valid backup: it was saved as text instead of binary data, which corrupted it"
    )]
    Text,
    /// The version is higher than [`VERSION`].
    #[error("the backup was written by a newer release: use that release to read it")]
    Newer,
    /// The file ends too early.
    #[error("the backup is incomplete: the file is truncated")]
    Cut,
    /// A part is not as it was written.
    #[error("the backup is damaged or truncated")]
    Damaged,
    /// Neither the passphrase nor a key opens it.
    #[error("{0}")]
    Closed(&'static str),
    /// The file cannot be read.
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl From<BackupError> for io::Error {
    fn from(error: BackupError) -> Self {
        match error {
            BackupError::Io(error) => error,
            error => Self::new(io::ErrorKind::InvalidData, error),
        }
    }
}

/// The part of a file that is in clear.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Head {
    /// What a person needs to choose a backup.
    pub label: Label,
    /// The file's place in a chain, if it is part of one.
    pub chained: Option<Chained>,
    /// For a file outside a chain: its checksum, and the beginning of the file, which that
    /// includes.
    checksum: Option<(Sum, Vec<u8>)>,
    is_compressed: bool,
    /// The length of the head in the file.
    bytes: u64,
}

/// The second line of a file.
#[derive(Serialize, Deserialize)]
struct LabelLine {
    #[serde(flatten)]
    label: Label,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    link: Option<Link>,
    #[serde(default, skip_serializing)]
    sums: Option<Sums>,
    #[serde(default, skip_serializing)]
    checksum: Option<Sum>,
}

impl Head {
    /// Reads the part that is in clear. The sealed part follows in `input`.
    ///
    /// # Errors
    /// Every variant of [`BackupError`] but [`BackupError::Closed`].
    pub fn read(input: &mut dyn BufRead) -> Result<Self, BackupError> {
        let first = line(input, MAX_FIRST_BYTES)?;
        if first.starts_with(b"\xff\xfe") || first.starts_with(b"\xfe\xff") {
            return Err(BackupError::Text);
        }
        let version = str::from_utf8(&first)
            .ok()
            .and_then(|first| first.strip_prefix(MAGIC)?.strip_prefix(' '))
            .ok_or(BackupError::NotOne)?;
        let Some(version) = version.strip_suffix('\n') else {
            return Err(BackupError::Cut);
        };
        let is_compressed = match version.parse::<u32>() {
            Ok(1) => false,
            Ok(VERSION) => true,
            Ok(newer) if newer > VERSION => return Err(BackupError::Newer),
            // An editor that ends lines with CR LF has changed the sealed part too.
            _ => return Err(BackupError::Damaged),
        };
        let second = line(input, MAX_LINE_BYTES as u64)?;
        if !second.ends_with(b"\n") {
            return Err(BackupError::Cut);
        }
        let LabelLine {
            label,
            link,
            sums,
            checksum,
        } = serde_json::from_slice(&second).map_err(|_| BackupError::Damaged)?;
        let covered = second.windows(SUMS.len()).rposition(|it| it == SUMS);
        let chained = match (link, sums, covered) {
            (None, None, _) => None,
            (Some(link), Some(sums), Some(end)) => Some(Chained {
                link,
                sums,
                covered: [&first, &second[..end]].concat(),
            }),
            _ => return Err(BackupError::Damaged),
        };
        let covered = second
            .windows(CHECKSUM.len())
            .rposition(|it| it == CHECKSUM);
        let checksum = checksum.zip(covered.map(|end| [&first, &second[..end]].concat()));

        Ok(Self {
            label,
            chained,
            checksum,
            is_compressed,
            bytes: (first.len() + second.len()) as u64,
        })
    }

    /// Whether [`Self::check`] can find damage.
    pub const fn has_checksum(&self) -> bool {
        self.chained.is_some() || self.checksum.is_some()
    }

    /// Whether a file of this length lacks a part that a restore needs.
    pub fn is_cut_at(&self, length: u64) -> bool {
        let sealed = self.checksum.as_ref().map_or(0, |(sum, _)| sum.bytes);
        length < self.index_offset().saturating_add(sealed)
    }

    /// Checks the sealed part, which `input` continues with, without a key.
    ///
    /// # Errors
    /// [`BackupError::Cut`], [`BackupError::Damaged`], an error of `input`, or
    /// [`BackupError::Closed`] if the file has no checksum.
    pub fn check(&self, mut input: impl Read) -> io::Result<()> {
        if let Some(chained) = &self.chained {
            return chained.check(input);
        }
        let (sum, covered) = self.checksum.as_ref().ok_or(BackupError::Closed(
            "this backup has no checksums: add --identity or --passphrase-file to verify it by decrypting it",
        ))?;

        io::copy(&mut Checked::new(&mut input, covered, sum), &mut io::sink())?;
        match input.read(&mut [0])? {
            0 => Ok(()),
            _ => Err(BackupError::Damaged.into()),
        }
    }
}

/// Writes the part that is in clear, with blanks in place of the checksums. Returns the bytes that
/// the checksums cover.
fn write_head(out: &mut dyn Write, label: &Label, link: Option<&Link>) -> io::Result<Vec<u8>> {
    let version = if label.level < COMPRESSED_SINCE {
        1
    } else {
        VERSION
    };
    let mut head = format!("{MAGIC} {version}\n").into_bytes();
    let line = LabelLine {
        label: label.clone(),
        link: link.cloned(),
        sums: None,
        checksum: None,
    };
    serde_json::to_writer(&mut head, &line)?;
    // The closing brace follows the checksums.
    head.pop();
    out.write_all(&head)?;

    // A stream gets no checksum, so a label without a link must be complete as it is.
    let (end, width) = match (link, version) {
        (Some(_), _) => ("", SUMS_BYTES),
        (None, VERSION) => ("}", SUMS_BYTES),
        (None, _) => ("}", 0),
    };
    writeln!(out, "{end:width$}")?;
    Ok(head)
}

/// A line with its end, or fewer bytes where `input` or the limit ends.
fn line(input: &mut dyn BufRead, max: u64) -> io::Result<Vec<u8>> {
    let mut line = Vec::new();
    input.take(max).read_until(b'\n', &mut line)?;
    Ok(line)
}

/// The next bytes of a part that must not end here.
fn array<const N: usize>(input: &mut dyn Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    input.read_exact(&mut bytes)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests;
