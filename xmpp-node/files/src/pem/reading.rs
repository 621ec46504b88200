//! The two ways to read a file, so that each file that a release has taken keeps its meaning.
//!
//! Release 0.1.0 saw only blocks whose first line stands exactly at the start of a line, and
//! skipped all else. Such a file may have blocks that cannot be used, or a former key that somebody
//! has indented to disable it.

use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};

use super::{Blocks, PemError, Problem, Wanted};

/// Which blocks of a file count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reading {
    /// All that can be found, as in [`Blocks`]. If one of them cannot be used, the file is read
    /// strictly.
    Tolerant,
    /// Only those that begin at the start of a line, with a label of RFC 7468.
    Strict,
}

impl Reading {
    /// Reads all certificates of a file, at least one.
    ///
    /// # Errors
    /// The first block that cannot be used, or that there is none.
    pub fn certificates(self, bytes: &[u8]) -> Result<Vec<CertificateDer<'static>>, PemError> {
        let blocks = Blocks::read(bytes);
        let checked = blocks.check(Wanted::Certificate);
        if self == Self::Tolerant && checked.is_ok() {
            return Ok(blocks.certificates);
        }
        // The strict reader refuses a file that is cut off, so half a chain is never taken while it
        // is being written.
        let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(bytes).collect();
        let found = found.ok().filter(|found| !found.is_empty());
        found.ok_or_else(|| {
            checked
                .err()
                .unwrap_or_else(|| PemError::absent(Wanted::Certificate))
        })
    }

    /// Reads the first private key of a file.
    ///
    /// # Errors
    /// There is no usable key: the first block that cannot be used, if any.
    pub fn key(self, bytes: &[u8]) -> Result<PrivateKeyDer<'static>, PemError> {
        let mut blocks = Blocks::read(bytes);
        let checked = blocks.check(Wanted::Key);
        if self == Self::Tolerant && checked.is_ok() {
            return Ok(blocks.keys.swap_remove(0));
        }
        let found = PrivateKeyDer::from_pem_slice(bytes);
        found.map_err(|_| checked.err().unwrap_or(PemError::absent(Wanted::Key)))
    }
}

/// Reads files and checks what they hold: tolerantly, and if that fails, strictly.
///
/// # Errors
/// Both attempts fail: the error of the first.
pub fn either<T, E>(attempt: impl Fn(Reading) -> Result<T, E>) -> Result<T, E> {
    attempt(Reading::Tolerant).or_else(|error| attempt(Reading::Strict).map_err(|_| error))
}

/// What deserves a warning in a file that is taken: blocks that are skipped, and blocks that only
/// one reading finds.
pub fn warnings(bytes: &[u8], wanted: Wanted) -> Vec<PemError> {
    let blocks = Blocks::read(bytes);
    let (mut found, ambiguous) = match wanted {
        Wanted::Certificate => {
            let Ok(strict) = Reading::Strict.certificates(bytes) else {
                return Vec::new();
            };
            let skipped = blocks.faults.iter().copied();
            let skipped = skipped.filter(|error| error.problem.concerns(wanted));
            (skipped.collect(), strict != blocks.certificates)
        }
        Wanted::Key => {
            let strict = Reading::Strict.key(bytes).ok();
            let differs = strict.is_some_and(|key| blocks.keys.first() != Some(&key));
            (Vec::new(), differs)
        }
    };
    found.extend(ambiguous.then_some(PemError {
        line: None,
        problem: Problem::Ambiguous,
    }));
    found
}
