//! What is wrong with a file that should be PEM, and the command that converts it.

use std::fmt::{self, Display};

/// A block, or a whole file, that cannot be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PemError {
    /// The line in which the block begins, from 1. `None` if it concerns the whole file.
    pub line: Option<usize>,
    /// What is wrong with it.
    pub problem: Problem,
}

/// Why a block or file cannot be used. `FILE` in a command stands for the file, and `NEW` for
/// another one. `BLOCK` is a file with that block alone, since OpenSSL would drop the other blocks
/// of a bundle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Problem {
    /// The key needs a passphrase.
    Encrypted,
    /// Certificates in PKCS #7.
    Pkcs7,
    /// A certificate with OpenSSL's trust settings.
    TrustedCertificate,
    /// A key of a kind that is not used for TLS.
    OtherKey,
    /// The end of the block is missing.
    Unfinished,
    /// The content of the block is not Base64.
    Damaged,
    /// A line looks like the first one of a certificate or key, but is written otherwise.
    Spelled,
    /// The file is not text in a known encoding.
    Binary,
    /// The file has no block of the wanted kind.
    Absent(Wanted),
}

/// What a file should have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wanted {
    /// At least one certificate.
    Certificate,
    /// A private key.
    Key,
}

impl PemError {
    pub(super) const fn of_file(problem: Problem) -> Self {
        Self {
            line: None,
            problem,
        }
    }
}

impl std::error::Error for PemError {}

impl Display for PemError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(line) = self.line {
            write!(f, "line {line}: ")?;
        }
        f.write_str(match self.problem {
            Problem::Encrypted => {
                "the key is encrypted, and a node cannot prompt for a passphrase: decrypt the key with \
                 `openssl pkey -in FILE -out NEW`"
            }
            Problem::Pkcs7 => {
                "the certificates are in PKCS #7 format: copy this block into a file BLOCK, and replace it \
                 with the output of `openssl pkcs7 -print_certs -in BLOCK`"
            }
            Problem::TrustedCertificate => {
                "the certificate has OpenSSL trust settings: copy this block into a file BLOCK, and replace \
                 it with the output of `openssl x509 -in BLOCK`"
            }
            Problem::OtherKey => {
                "this key type is not supported for TLS: create an RSA, ECDSA or Ed25519 key"
            }
            Problem::Unfinished => "the PEM block that begins here has no END line: the file is truncated",
            Problem::Damaged => "the PEM block that begins here is damaged",
            Problem::Spelled => {
                "malformed PEM header: expected exactly -----BEGIN CERTIFICATE----- (or PRIVATE KEY), with \
                 five hyphens on each side"
            }
            Problem::Binary => {
                "is binary, unmarked UTF-16 or of mixed encodings, not PEM: save text as UTF-8. Convert DER with `openssl x509 \
                 -inform der -in FILE -out NEW` (a key with `openssl pkey`, PKCS #7 with `openssl pkcs7 \
                 -print_certs`), and PKCS #12 with `openssl pkcs12 -noenc -in FILE -out NEW`"
            }
            Problem::Absent(Wanted::Certificate) => {
                "contains no certificate: PEM begins with the line -----BEGIN CERTIFICATE-----. Decode a \
                 value from a Kubernetes Secret with `base64 -d`"
            }
            Problem::Absent(Wanted::Key) => {
                "contains no private key in PEM format, with its BEGIN and END lines. Decode a value from a \
                 Kubernetes Secret with `base64 -d`"
            }
        })
    }
}

impl Problem {
    /// Whether a block with this problem could have held what is wanted.
    pub const fn concerns(self, wanted: Wanted) -> bool {
        match self {
            Self::Encrypted | Self::OtherKey => matches!(wanted, Wanted::Key),
            Self::Pkcs7 | Self::TrustedCertificate => matches!(wanted, Wanted::Certificate),
            _ => true,
        }
    }
}
