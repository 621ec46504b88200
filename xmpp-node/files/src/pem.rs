//! Certificates, keys and certificate requests in PEM, as people have them.
//!
//! Blocks are found wherever they stand: indented, after other text, behind a byte order mark, or
//! directly after the block before, when a file without a last line end was joined with another
//! one. Line ends may be of any kind, missing, or written as `\n`, as in environment variables and
//! JSON. Parts of a file may be in UTF-16, which PowerShell appends to any file. Blocks that are
//! commented out by `#` are skipped. A block that a node cannot use is never skipped silently: it
//! causes a [`Fault`] with its line and the command that converts it.

use std::fmt::{self, Display};

use rustls_pki_types::pem::{PemObject as _, SectionKind};
use rustls_pki_types::{
    CertificateDer, PrivateKeyDer, PrivatePkcs1KeyDer, PrivatePkcs8KeyDer, PrivateSec1KeyDer,
};
use zeroize::Zeroizing;

use crate::text;

/// Why a key that was read cannot be used, for messages.
pub const UNUSABLE_KEY: &str = "the key cannot be used: a node takes ECDSA on P-256 or P-384, Ed25519, and RSA of 2048 to 8192 bits with the exponent 65537. \
     If it is one of ECDSA, it may lack its public half, which `openssl ec -in FILE -param_enc named_curve -out NEW` adds";

/// The blocks of a file.
#[derive(Debug, Default)]
pub struct Blocks {
    /// The certificates, in the order of the file.
    pub certificates: Vec<CertificateDer<'static>>,
    /// The certificate requests (PKCS #10).
    pub requests: Vec<Vec<u8>>,
    /// The private keys.
    pub keys: Vec<PrivateKeyDer<'static>>,
    /// What cannot be used.
    pub faults: Vec<Fault>,
}

/// A block, or a whole file, that cannot be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fault {
    /// The line in which the block begins, from 1. `None` if the file has no blocks at all.
    pub line: Option<usize>,
    /// What is wrong with it.
    pub problem: Problem,
}

/// Why a block or file cannot be used. `FILE` in a command stands for the file, and `NEW` for another one.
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
    /// The file has PEM, encoded once more as Base64.
    Encoded,
    /// The file has the content of a block without its first and last line.
    Bare,
    /// The file is a key store of Java.
    Java,
    /// The file is a certificate or key in DER.
    Der,
    /// The file is a PKCS #7 archive in DER.
    Pkcs7Der,
    /// The file is a PKCS #12 archive.
    Pkcs12,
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

impl std::error::Error for Fault {}

impl Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(line) = self.line {
            write!(f, "line {line}: ")?;
        }
        f.write_str(match self.problem {
            Problem::Encrypted => {
                "the key is encrypted, and a node cannot ask for a passphrase: `openssl pkey -in FILE -out NEW` takes it off"
            }
            Problem::Pkcs7 => {
                "the certificates are in PKCS #7: `openssl pkcs7 -print_certs -in FILE -out NEW` makes PEM of them"
            }
            Problem::TrustedCertificate => {
                "the certificate has trust settings of OpenSSL: `openssl x509 -in FILE -out NEW` takes them off"
            }
            Problem::OtherKey => {
                "the key is of a kind that TLS does not use: make one of RSA, ECDSA or Ed25519"
            }
            Problem::Unfinished => "the block that begins here has no end: the file was cut off",
            Problem::Damaged => "the content of the block that begins here is damaged",
            Problem::Spelled => {
                "this line looks like the first one of a certificate or key, but is not written exactly so: -----BEGIN CERTIFICATE----- (or PRIVATE KEY), with five hyphens on each side"
            }
            Problem::Encoded => {
                "is PEM that was encoded as Base64, as Kubernetes shows Secrets: `base64 -d FILE >NEW` decodes the value"
            }
            Problem::Bare => {
                "has no first and last line: put `-----BEGIN CERTIFICATE-----` before it and `-----END CERTIFICATE-----` after it, for a key with its kind in place of CERTIFICATE"
            }
            Problem::Java => {
                "is a key store of Java, not PEM: `keytool -importkeystore -srckeystore FILE -destkeystore NEW.p12 -deststoretype pkcs12`, then `openssl pkcs12 -noenc -in NEW.p12 -out NEW`"
            }
            Problem::Der => {
                "is DER, not PEM: `openssl x509 -inform der -in FILE -out NEW` converts a certificate, and `openssl pkey` a key"
            }
            Problem::Pkcs7Der => {
                "is PKCS #7, not PEM: `openssl pkcs7 -inform der -print_certs -in FILE -out NEW` converts it"
            }
            Problem::Pkcs12 => {
                "is PKCS #12, not PEM: `openssl pkcs12 -noenc -in FILE -out NEW` converts it"
            }
            Problem::Absent(Wanted::Certificate) => "holds no certificate (PEM, BEGIN CERTIFICATE)",
            Problem::Absent(Wanted::Key) => "holds no private key in PEM",
        })
    }
}

impl Problem {
    /// Whether a block with this problem could have held what is wanted.
    #[must_use]
    pub const fn concerns(self, wanted: Wanted) -> bool {
        match self {
            Self::Encrypted | Self::OtherKey => matches!(wanted, Wanted::Key),
            Self::Pkcs7 | Self::TrustedCertificate => matches!(wanted, Wanted::Certificate),
            _ => true,
        }
    }
}

/// Reads all certificates of a file, at least one.
///
/// # Errors
/// The first block that cannot be used, or that there is none.
pub fn certificates(bytes: &[u8]) -> Result<Vec<CertificateDer<'static>>, Fault> {
    let blocks = Blocks::read(bytes);
    blocks.check(Wanted::Certificate)?;
    Ok(blocks.certificates)
}

/// Reads the first private key of a file.
///
/// # Errors
/// The first block that cannot be used, or that there is no key.
pub fn key(bytes: &[u8]) -> Result<PrivateKeyDer<'static>, Fault> {
    let mut blocks = Blocks::read(bytes);
    blocks.check(Wanted::Key)?;
    Ok(blocks.keys.swap_remove(0))
}

impl Blocks {
    /// Reads all blocks of a file.
    #[must_use]
    pub fn read(bytes: &[u8]) -> Self {
        let mut blocks = Self::default();
        // PEM is ASCII, so what is left of UTF-16 without its zeros is the same text. Text around blocks may be in any
        // encoding.
        let ascii: Zeroizing<Vec<u8>> =
            Zeroizing::new(bytes.iter().copied().filter(|byte| *byte != 0).collect());
        let text = Zeroizing::new(String::from_utf8_lossy(&ascii).into_owned());
        let mut rest = text.as_str();
        while let Some((before, block)) = rest.split_once(BEGIN) {
            let at = text.len() - rest.len() + before.len();
            let line = 1 + line_ends(&text[..at]);
            blocks.misspelled(before, line - line_ends(before));
            let labelled = block.split_once(DASHES);
            // A label is short; anything else is text that only looks like a block.
            let Some((label, after)) = labelled.filter(|(label, _)| label.len() <= LONGEST_LABEL)
            else {
                let first = text[at..].lines().next().unwrap_or_default();
                blocks.misspelled(first, line);
                rest = block;
                continue;
            };
            let label = single_blanks(label);
            let Some((content, after)) = end_of(after, &label) else {
                blocks.fault(line, Problem::Unfinished);
                rest = after;
                continue;
            };
            rest = after;
            if is_comment(&text[..at], content) {
                continue;
            }
            if let Err(problem) = blocks.add(&label, content) {
                blocks.fault(line, problem);
            }
        }
        blocks.misspelled(rest, 1 + line_ends(&text[..text.len() - rest.len()]));
        if blocks.is_empty() && blocks.faults.is_empty() {
            let problem = binary(bytes).or_else(|| unframed(&text));
            let problem = problem.map(|problem| Fault {
                line: None,
                problem,
            });
            blocks.faults.extend(problem);
        }
        blocks
    }

    /// Finds lines that were meant to begin a block, in text without blocks that begins in `line`. Word processors make
    /// dashes of hyphens, and people do not always copy all five.
    fn misspelled(&mut self, text: &str, line: usize) {
        for (at, text) in text.lines().enumerate() {
            let text = text.trim().to_lowercase();
            let Some((before, label)) = text.split_once("begin ") else {
                continue;
            };
            let label = label.trim_end_matches(is_dash).trim_end();
            let kinds = ["certificate", "private key"];
            let dashes = before.trim_end();
            let several =
                dashes.ends_with("--") || dashes.ends_with(|c: char| c != '-' && is_dash(c));
            if several && kinds.iter().any(|kind| label.ends_with(kind)) && !text.starts_with('#') {
                self.fault(line + at, Problem::Spelled);
            }
        }
    }

    /// Whether nothing usable was found.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.certificates.is_empty() && self.requests.is_empty() && self.keys.is_empty()
    }

    /// Whether the file has what is wanted, and nothing of that kind that cannot be used.
    ///
    /// # Errors
    /// The first fault.
    pub fn check(&self, wanted: Wanted) -> Result<(), Fault> {
        let mut faults = self.faults.iter();
        if let Some(fault) = faults.find(|fault| fault.problem.concerns(wanted)) {
            return Err(*fault);
        }
        let found = match wanted {
            Wanted::Certificate => !self.certificates.is_empty(),
            Wanted::Key => !self.keys.is_empty(),
        };
        found.then_some(()).ok_or(Fault {
            line: None,
            problem: Problem::Absent(wanted),
        })
    }

    fn fault(&mut self, line: usize, problem: Problem) {
        self.faults.push(Fault {
            line: Some(line),
            problem,
        });
    }

    fn add(&mut self, label: &str, content: &str) -> Result<(), Problem> {
        let label = match label {
            "X509 CERTIFICATE" => "CERTIFICATE",
            "NEW CERTIFICATE REQUEST" => "CERTIFICATE REQUEST",
            "ENCRYPTED PRIVATE KEY" => return Err(Problem::Encrypted),
            "PKCS7" | "CMS" => return Err(Problem::Pkcs7),
            "TRUSTED CERTIFICATE" => return Err(Problem::TrustedCertificate),
            "CERTIFICATE"
            | "CERTIFICATE REQUEST"
            | "PRIVATE KEY"
            | "RSA PRIVATE KEY"
            | "EC PRIVATE KEY" => label,
            other if other.ends_with("PRIVATE KEY") => return Err(Problem::OtherKey),
            // Parameters and public keys stand beside keys, and say nothing new.
            _ => return Ok(()),
        };
        // OpenSSL's old encryption stands in a header of the block.
        if content.contains("ENCRYPTED") {
            return Err(Problem::Encrypted);
        }
        let written = Zeroizing::new(content.replace("\\r", "").replace("\\n", ""));
        // JSON may write a slash as `\/`.
        let written = Zeroizing::new(written.replace("\\/", "/"));
        let seen = |c: &char| !c.is_whitespace() && !text::is_unseen(*c);
        let base64: Zeroizing<String> = Zeroizing::new(written.chars().filter(seen).collect());
        let block = Zeroizing::new(format!(
            "{BEGIN} {label}{DASHES}\n{}\n{END} {label}{DASHES}\n",
            *base64
        ));
        let (kind, der) = <(SectionKind, Vec<u8>)>::from_pem_slice(block.as_bytes())
            .map_err(|_| Problem::Damaged)?;
        match kind {
            SectionKind::Certificate => self.certificates.push(der.into()),
            SectionKind::Csr => self.requests.push(der),
            SectionKind::PrivateKey => self.keys.push(PrivatePkcs8KeyDer::from(der).into()),
            SectionKind::RsaPrivateKey => self.keys.push(PrivatePkcs1KeyDer::from(der).into()),
            SectionKind::EcPrivateKey => self.keys.push(PrivateSec1KeyDer::from(der).into()),
            _ => return Err(Problem::Damaged),
        }
        Ok(())
    }
}

/// Line ends, also those that are written as `\n`.
fn line_ends(text: &str) -> usize {
    text.matches('\n').count() + text.matches("\\n").count()
}

/// Splits text at the last line of the block with this label.
fn end_of<'a>(text: &'a str, label: &str) -> Option<(&'a str, &'a str)> {
    let (content, end) = text.split_once(END)?;
    let (found, after) = end.split_once(DASHES)?;
    (single_blanks(found) == label && !content.contains(BEGIN)).then_some((content, after))
}

fn single_blanks(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Whether a block is commented out. `before` is what comes before it.
fn is_comment(before: &str, content: &str) -> bool {
    let last = |text: &str| {
        let line = text.rsplit('\n').next().unwrap_or_default();
        line.trim_start().starts_with('#')
    };
    last(before) && content.contains('\n') && last(content)
}

const fn is_dash(c: char) -> bool {
    matches!(c, '-' | '\u{2010}'..='\u{2015}' | '\u{2212}')
}

/// What a file without any block has, if that is text that belongs into one.
fn unframed(text: &str) -> Option<Problem> {
    // "-----BEGIN" in Base64, perhaps as a value in a manifest.
    if text.contains("LS0tLS1CRUdJTi") {
        return Some(Problem::Encoded);
    }
    let inside =
        |c: char| c.is_ascii_alphanumeric() || matches!(c, '+' | '/' | '=') || c.is_whitespace();
    let text = text.trim_matches(|c: char| c.is_whitespace() || text::is_unseen(c));
    (text.len() > 64 && text.starts_with("MI") && text.chars().all(inside)).then_some(Problem::Bare)
}

/// The format of a file without any block, if it is a common one. Most of them are a sequence in DER.
fn binary(bytes: &[u8]) -> Option<Problem> {
    if bytes.starts_with(&[0xfe, 0xed, 0xfe, 0xed]) {
        return Some(Problem::Java);
    }
    let (0x30, rest) = bytes.split_first().map(|(first, rest)| (*first, rest))? else {
        return None;
    };
    // Short lengths take one byte; long ones say in how many bytes they follow.
    let length = match rest.first()? {
        short if *short < 0x80 => 1,
        long => 1 + usize::from(long & 0x7f),
    };
    let content = rest.get(length..)?;
    Some(match content {
        [0x02, 0x01, 0x03, ..] => Problem::Pkcs12,
        [
            0x06,
            0x09,
            0x2a,
            0x86,
            0x48,
            0x86,
            0xf7,
            0x0d,
            0x01,
            0x07,
            ..,
        ] => Problem::Pkcs7Der,
        [0x02 | 0x30, ..] => Problem::Der,
        // A text can begin with the digit 0, which is the same byte.
        _ if length > 1 => Problem::Der,
        _ => return None,
    })
}

const BEGIN: &str = "-----BEGIN";
const END: &str = "-----END";
const DASHES: &str = "-----";
const LONGEST_LABEL: usize = 40;

#[cfg(test)]
mod tests;
