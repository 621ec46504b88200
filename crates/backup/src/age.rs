//! Files in the format of [age](https://age-encryption.org/v1). The library `age` reads and writes
//! them; this module bounds what it reads, and says in the terms of a backup what is wrong.
//!
//! Bounds: a header of [`MAX_HEADER_BYTES`]; one chunk in memory; a passphrase costs at most
//! 2^[`MAX_WORK`] steps, which take 1 GiB and some seconds.

mod keys;

use std::io::{self, BufRead, Chain, Cursor, Read, Write};

use age::stream::{StreamReader, StreamWriter};
use age::{DecryptError, Decryptor, Encryptor, scrypt};
use secrecy::SecretString;

use crate::BackupError;
pub use keys::{Identity, KeyError, Recipient, identities};

const FIRST: &str = "age-encryption.org/v1\n";
const MAX_HEADER_BYTES: u64 = 64 * 1024;
/// Work for a new passphrase, as a power of two: about a second. It does not follow the speed of
/// this machine, since a slower one must open the backup.
const WORK_FACTOR: u8 = 18;
const MAX_WORK: u8 = 20;

/// What seals a file.
#[derive(Debug)]
pub enum Lock {
    /// Whoever knows the passphrase can open the file.
    Passphrase(SecretString),
    /// Whoever has the private key of one recipient can open the file.
    Recipients(Vec<Recipient>),
}

/// What opens a file.
#[derive(Debug)]
pub enum Key {
    /// A passphrase.
    Passphrase(SecretString),
    /// Private keys, of which one must fit.
    Identities(Vec<Identity>),
}

/// How a file is sealed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// With a passphrase.
    Passphrase,
    /// For public keys.
    Recipients,
}

/// Seals what is written to it. Without `finish`, the file is incomplete.
pub type Sealer<W> = StreamWriter<W>;

/// Begins a sealed file. What is written to the result is its content.
///
/// # Errors
/// Any error of `out`, and if there is no recipient.
pub fn seal<W: Write>(out: W, lock: &Lock) -> io::Result<Sealer<W>> {
    seal_with(out, lock, WORK_FACTOR)
}

fn seal_with<W: Write>(out: W, lock: &Lock, work: u8) -> io::Result<Sealer<W>> {
    let encryptor = match lock {
        Lock::Passphrase(passphrase) => {
            let mut recipient = scrypt::Recipient::new(passphrase.clone());
            recipient.set_work_factor(work);
            Encryptor::with_recipients(std::iter::once(&recipient as _))
        }
        Lock::Recipients(all) => Encryptor::with_recipients(all.iter().map(|it| &it.0 as _)),
    };
    encryptor.map_err(io::Error::other)?.wrap_output(out)
}

/// The header of a sealed file, read but not opened.
#[derive(Debug)]
pub struct Header(Vec<u8>);

impl Header {
    /// Reads the header. The content follows in `input`.
    ///
    /// # Errors
    /// [`BackupError::Cut`], [`BackupError::Damaged`], [`BackupError::Io`].
    pub fn read(input: &mut dyn BufRead) -> Result<Self, BackupError> {
        let mut input = input.take(MAX_HEADER_BYTES);
        let mut text = Vec::new();
        loop {
            let start = text.len();
            input.read_until(b'\n', &mut text)?;
            match &text[start..] {
                line if !line.ends_with(b"\n") && input.limit() > 0 => {
                    return Err(BackupError::Cut);
                }
                line if !line.ends_with(b"\n") || !text.starts_with(FIRST.as_bytes()) => {
                    return Err(BackupError::Damaged);
                }
                line if line.starts_with(b"--- ") => return Ok(Self(text)),
                _ => {}
            }
        }
    }

    /// How the file is sealed.
    pub fn kind(&self) -> Kind {
        let mut lines = self.0.split(|byte| *byte == b'\n');
        match lines.any(|line| line.starts_with(b"-> scrypt ")) {
            true => Kind::Passphrase,
            false => Kind::Recipients,
        }
    }

    /// Opens the content, which `input` continues with.
    ///
    /// # Errors
    /// [`BackupError::Closed`] if the key does not fit, [`BackupError::Cut`],
    /// [`BackupError::Damaged`], [`BackupError::Io`].
    pub fn open<R: BufRead>(&self, input: R, key: &Key) -> Result<Opener<R>, BackupError> {
        let file = Decryptor::new_buffered(Cursor::new(self.0.clone()).chain(input));
        let (content, wrong) = match (self.kind(), key) {
            (Kind::Passphrase, Key::Passphrase(passphrase)) => {
                let mut identity = scrypt::Identity::new(passphrase.clone());
                identity.set_max_work_factor(MAX_WORK);
                let content = file.and_then(|file| file.decrypt(std::iter::once(&identity as _)));
                (content, "the passphrase is wrong")
            }
            (Kind::Recipients, Key::Identities(all)) => {
                let content = file.and_then(|file| file.decrypt(all.iter().map(|it| &it.0 as _)));
                (content, "the backup was encrypted for another key")
            }
            (Kind::Passphrase, Key::Identities(_)) => {
                return Err(BackupError::Closed(
                    "the backup needs a passphrase, not a key",
                ));
            }
            (Kind::Recipients, Key::Passphrase(_)) => {
                return Err(BackupError::Closed(
                    "the backup needs a key, not a passphrase",
                ));
            }
        };
        content.map(Opener).map_err(|error| match error {
            DecryptError::DecryptionFailed | DecryptError::NoMatchingKeys => {
                BackupError::Closed(wrong)
            }
            DecryptError::Io(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                BackupError::Cut
            }
            DecryptError::Io(error) => BackupError::Io(error),
            _ => BackupError::Damaged,
        })
    }
}

/// The content of a sealed file. An error of reading holds a [`BackupError`] if the file is not as
/// it was written.
pub struct Opener<R>(StreamReader<Chain<Cursor<Vec<u8>>, R>>);

impl<R> std::fmt::Debug for Opener<R> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Opener")
    }
}

impl<R: BufRead> Read for Opener<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.0.read(into).map_err(|error| match error.kind() {
            _ if error.get_ref().is_some_and(|it| it.is::<BackupError>()) => error,
            io::ErrorKind::UnexpectedEof => {
                io::Error::new(io::ErrorKind::InvalidData, BackupError::Cut)
            }
            io::ErrorKind::InvalidData => {
                io::Error::new(io::ErrorKind::InvalidData, BackupError::Damaged)
            }
            _ => error,
        })
    }
}

#[cfg(test)]
pub(crate) mod tests;
