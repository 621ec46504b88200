//! Reads a whole file or pipe, up to a limit.
//!
//! The length that the file system reports does not count, because a pipe or a device has none.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use thiserror::Error;
use zeroize::Zeroizing;

/// The usual limit: for keys, certificates, configuration and lists of names.
pub const MAX_BYTES: u64 = 1 << 20;

/// Why an input was not read. The text follows the name of the input.
#[derive(Debug, Error)]
pub enum ReadError {
    /// The system has refused it.
    #[error("cannot be read: {0}")]
    Io(io::Error),
    /// The input has more than this many bytes.
    #[error("is larger than {0} bytes")]
    TooLarge(u64),
}

/// Reads a file of at most `max_bytes`.
///
/// # Errors
/// [`ReadError`].
pub fn read(path: &Path, max_bytes: u64) -> Result<Zeroizing<Vec<u8>>, ReadError> {
    read_from(File::open(path).map_err(ReadError::Io)?, max_bytes)
}

/// Like [`read`], but the path `-` stands for standard input.
///
/// # Errors
/// [`ReadError`].
pub fn read_argument(path: &Path, max_bytes: u64) -> Result<Zeroizing<Vec<u8>>, ReadError> {
    match path == Path::new("-") {
        true => read_from(io::stdin(), max_bytes),
        false => read(path, max_bytes),
    }
}

fn read_from(input: impl Read, max_bytes: u64) -> Result<Zeroizing<Vec<u8>>, ReadError> {
    // A vector that grows leaves copies of a secret behind, and most secrets are short.
    let mut bytes = Zeroizing::new(Vec::with_capacity(8 << 10));
    let length = input.take(max_bytes + 1).read_to_end(&mut bytes);
    match length.map_err(ReadError::Io)? as u64 <= max_bytes {
        true => Ok(bytes),
        false => Err(ReadError::TooLarge(max_bytes)),
    }
}

impl From<ReadError> for io::Error {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Io(error) => error,
            ReadError::TooLarge(_) => Self::new(io::ErrorKind::FileTooLarge, error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_input_is_whole_or_refused() {
        assert_eq!(*read_from(&b"abc"[..], 3).expect("it fits"), b"abc");
        for error in [read_from(&b"abcd"[..], 3), read(Path::new("/dev/zero"), 3)] {
            let error = error.expect_err("too large");
            assert_eq!(error.to_string(), "is larger than 3 bytes");
        }
    }
}
