//! The file of a backup.
//!
//! ```text
//! "xmpp-backup 1\n" | label: one line of JSON | a file in the format of age
//! ```
//! The label says what a person needs to choose a backup ([`Label`]). Everything else is sealed, since a backup contains
//! the secrets of all bridges and the key that opens them. Inside is what a node writes and reads: the
//! [`Contents`](xmpp_node_api::backup::Contents), which repeat the label, and the state of the cluster.
//!
//! The sealed part is that of [age](https://age-encryption.org/v1), so people can open a backup without this program:
//! `tail -n +3 FILE | age --decrypt`. It is sealed with a passphrase, or for public keys: then whoever makes backups
//! cannot read them.

pub mod age;

use std::io::{self, BufRead, Read, Write};

use xmpp_node_api::backup::{Label, MAX_LINE_BYTES};

/// The first word of the file.
const MAGIC: &str = "xmpp-backup";
/// Version of the layout above.
const VERSION: u32 = 1;
/// The longest first line that is read.
const MAX_FIRST_BYTES: u64 = 64;

/// Why a file cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum Fault {
    /// It begins with something else.
    #[error("the file is not a backup")]
    NotOne,
    /// It begins as a text in UTF-16 does.
    #[error("the file is not a valid backup: it was corrupted by being saved as text")]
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
    /// It cannot be read.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Writes the part that is in clear.
///
/// # Errors
/// Any error of `out`.
pub fn write_label(out: &mut dyn Write, label: &Label) -> io::Result<()> {
    writeln!(out, "{MAGIC} {VERSION}")?;
    writeln!(out, "{}", serde_json::to_string(label)?)
}

/// Reads the part that is in clear. The sealed part follows in `input`.
///
/// # Errors
/// Every variant of [`Fault`] but [`Fault::Closed`].
pub fn read_label(input: &mut dyn BufRead) -> Result<Label, Fault> {
    let first = line(input, MAX_FIRST_BYTES)?;
    if first.starts_with(b"\xff\xfe") || first.starts_with(b"\xfe\xff") {
        return Err(Fault::Text);
    }
    let version = str::from_utf8(&first)
        .ok()
        .and_then(|first| first.strip_prefix(MAGIC)?.strip_prefix(' '))
        .ok_or(Fault::NotOne)?;
    let Some(version) = version.strip_suffix('\n') else {
        return Err(Fault::Cut);
    };
    match version.parse::<u32>() {
        Ok(VERSION) => {}
        Ok(newer) if newer > VERSION => return Err(Fault::Newer),
        // An editor that ends lines with CR LF has changed the sealed part too.
        _ => return Err(Fault::Damaged),
    }
    let label = line(input, MAX_LINE_BYTES as u64)?;
    if !label.ends_with(b"\n") {
        return Err(Fault::Cut);
    }
    serde_json::from_slice(&label).map_err(|_| Fault::Damaged)
}

/// A line with its end, or fewer bytes where `input` or the limit ends.
fn line(input: &mut dyn BufRead, most: u64) -> io::Result<Vec<u8>> {
    let mut line = Vec::new();
    input.take(most).read_until(b'\n', &mut line)?;
    Ok(line)
}

#[cfg(test)]
mod tests;
