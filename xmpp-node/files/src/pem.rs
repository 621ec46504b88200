//! Certificates, keys and certificate requests in PEM, as people have them.
//!
//! Blocks are found wherever they stand: indented, after other text, behind a byte order mark, or
//! directly after the block before, when a file without a last line end was joined with another
//! one. Line ends may be of any kind, missing, or written as `\n`, as in environment variables and
//! JSON. Parts of a file may be in UTF-16, which PowerShell appends to any file. Blocks that are
//! commented out by `#` or `;` are skipped, and so is text that only mentions one. A block that a
//! node cannot use is never skipped silently: it causes a [`PemError`] with its line and the
//! command that converts it. That is an error, unless the file can be read strictly ([`Reading`]):
//! then it is one of its [`warnings`].

mod error;
mod reading;

use rustls_pki_types::pem::{PemObject as _, SectionKind};
use rustls_pki_types::{
    CertificateDer, PrivateKeyDer, PrivatePkcs1KeyDer, PrivatePkcs8KeyDer, PrivateSec1KeyDer,
};
use zeroize::Zeroizing;

pub use self::error::{PemError, Problem, Wanted};
pub use self::reading::{Reading, either, warnings};
use crate::text;

/// Why a key that was read cannot be used, for messages.
pub const UNUSABLE_KEY: &str = "the key cannot be used: the supported types are ECDSA (P-256 or P-384), Ed25519, and RSA (2048, 3072 or \
 4096 bits, exponent 65537). An ECDSA key must include its public key; to add it, run `openssl ec -in FILE \
 -param_enc named_curve -out NEW`";

/// The blocks of a file.
#[derive(Debug, Default)]
pub struct Blocks {
    /// The certificates, in the order of the file.
    pub certificates: Vec<CertificateDer<'static>>,
    /// The certificate requests (PKCS #10).
    pub requests: Vec<Vec<u8>>,
    /// The private keys.
    pub keys: Vec<PrivateKeyDer<'static>>,
    /// The public keys that stand by themselves (`SubjectPublicKeyInfo`).
    pub public_keys: Vec<Vec<u8>>,
    /// What cannot be used.
    pub faults: Vec<PemError>,
}

/// Reads all certificates of a file, at least one.
///
/// # Errors
/// The first block that cannot be used, or that there is none.
pub fn certificates(bytes: &[u8]) -> Result<Vec<CertificateDer<'static>>, PemError> {
    Reading::Tolerant.certificates(bytes)
}

/// Reads the first private key of a file.
///
/// # Errors
/// There is no usable key: the first block that cannot be used, if any.
pub fn key(bytes: &[u8]) -> Result<PrivateKeyDer<'static>, PemError> {
    Reading::Tolerant.key(bytes)
}

/// Whether this text has a private key in it, where the name of a file was expected. Messages must
/// not quote such a name.
pub fn has_key(text: &str) -> bool {
    let is_key = |block: &str| {
        block
            .split(DASHES)
            .next()
            .is_some_and(|label| label.ends_with("PRIVATE KEY"))
    };
    text.split(BEGIN).skip(1).any(is_key)
}

impl Blocks {
    /// Reads all blocks of a file.
    pub fn read(bytes: &[u8]) -> Self {
        let mut blocks = Self::default();
        // PEM is ASCII, so what is left of UTF-16 without its zeros is the same text. Text around
        // blocks may be in any encoding.
        let ascii: Zeroizing<Vec<u8>> =
            Zeroizing::new(bytes.iter().copied().filter(|byte| *byte != 0).collect());
        let text = Zeroizing::new(String::from_utf8_lossy(&ascii).into_owned());
        let mut rest = text.as_str();
        while let Some((before, block)) = rest.split_once(BEGIN) {
            let at = text.len() - rest.len() + before.len();
            let line = 1 + line_ends(&text[..at]);
            blocks.misspelled(before, line - line_ends(before));
            let labelled = split_label(block);
            // A label is short; anything else is text that only looks like a block.
            let Some((label, after)) = labelled.filter(|(label, _)| label.len() <= LONGEST_LABEL)
            else {
                let first: Vec<&str> = text[at..].lines().take(2).collect();
                if !is_comment(last_line(&text[..at])) {
                    blocks.misspelled(&Zeroizing::new(first.join("\n")), line);
                }
                rest = block;
                continue;
            };
            if is_text(last_line(&text[..at]), after) {
                rest = after;
                continue;
            }
            let label = single_blanks(label);
            let Some((content, after)) = end_of(after, &label) else {
                blocks.add_error(line, Problem::Unfinished);
                rest = after;
                continue;
            };
            rest = after;
            if let Err(problem) = blocks.add(&label, content) {
                blocks.add_error(line, problem);
            }
        }
        blocks.misspelled(rest, 1 + line_ends(&text[..text.len() - rest.len()]));
        if blocks.is_empty() && blocks.faults.is_empty() {
            let problem = binary(bytes).or_else(|| unframed(&text));
            let problem = problem.map(|problem| PemError {
                line: None,
                problem,
            });
            blocks.faults.extend(problem);
        }
        blocks
    }

    /// Finds lines that were meant to begin a block, in text without blocks that begins in `line`.
    /// Word processors make dashes of hyphens, and people do not always copy all five.
    fn misspelled(&mut self, text: &str, line: usize) {
        let lines = text.lines().enumerate();
        let lines = lines.filter(|(_, text)| !text.trim().is_empty());
        for ((at, text), (_, next)) in lines.clone().zip(lines.skip(1)) {
            if is_comment(text) || !has_base64(next) {
                continue;
            }
            let text = text.trim().to_lowercase();
            let Some((before, label)) = text.split_once("begin ") else {
                continue;
            };
            let label = label.trim_end_matches(is_dash).trim_end();
            let kinds = ["certificate", "private key"];
            let dashes = before.trim_end();
            let several =
                dashes.ends_with("--") || dashes.ends_with(|c: char| c != '-' && is_dash(c));
            if several && kinds.iter().any(|kind| label.ends_with(kind)) {
                self.add_error(line + at, Problem::Spelled);
            }
        }
    }

    /// Whether nothing usable was found.
    pub const fn is_empty(&self) -> bool {
        self.certificates.is_empty() && self.requests.is_empty() && self.keys.is_empty()
    }

    /// Whether the file has what is wanted: one usable key, or certificates that are all usable.
    ///
    /// # Errors
    /// The first error.
    pub fn check(&self, wanted: Wanted) -> Result<(), PemError> {
        if wanted == Wanted::Key && !self.keys.is_empty() {
            return Ok(());
        }
        let mut errors = self.faults.iter();
        if let Some(error) = errors.find(|error| error.problem.concerns(wanted)) {
            return Err(*error);
        }
        let found = wanted == Wanted::Certificate && !self.certificates.is_empty();
        found.then_some(()).ok_or_else(|| PemError::absent(wanted))
    }

    fn add_error(&mut self, line: usize, problem: Problem) {
        self.faults.push(PemError {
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
            | "PUBLIC KEY"
            | "PRIVATE KEY"
            | "RSA PRIVATE KEY"
            | "EC PRIVATE KEY" => label,
            other if other.ends_with("PRIVATE KEY") => return Err(Problem::OtherKey),
            // Parameters stand beside keys, and say nothing new.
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
        let (kind, der) = match <(SectionKind, Vec<u8>)>::from_pem_slice(block.as_bytes()) {
            Ok(read) => read,
            // TLS needs none, so it must not keep certificates out.
            Err(_) if label == "PUBLIC KEY" => return Ok(()),
            Err(_) => return Err(Problem::Damaged),
        };
        match kind {
            SectionKind::Certificate => self.certificates.push(der.into()),
            SectionKind::PublicKey => self.public_keys.push(der),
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
    let (found, after) = split_label(end)?;
    (single_blanks(found) == label && !content.contains(BEGIN)).then_some((content, after))
}

/// Splits text at the dashes that end a label. Those that begin the next block do not.
fn split_label(text: &str) -> Option<(&str, &str)> {
    text.split_once(DASHES)
        .filter(|(_, after)| !after.starts_with("BEGIN"))
}

fn single_blanks(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Whether what looks like the beginning of a block is only text: a comment, or a mention. `before`
/// is the start of its line.
fn is_text(before: &str, after: &str) -> bool {
    let content = after.split(DASHES).next().unwrap_or_default();
    let has_words = before.contains(char::is_alphanumeric);
    // A block may also follow a comment that lacks its line end.
    let commented = is_comment(before)
        && (!has_words && content.contains(['\n', '\r'])
            || content.lines().skip(1).any(is_comment));
    commented || (has_words && !before.ends_with(DASHES) && !has_base64(content))
}

fn last_line(text: &str) -> &str {
    text.rsplit(['\n', '\r']).next().unwrap_or_default()
}

fn is_comment(line: &str) -> bool {
    let line = line.trim_start_matches(|c: char| c.is_whitespace() || text::is_unseen(c));
    line.starts_with(['#', ';'])
}

/// Whether text has a longer run of Base64 than a word would be.
fn has_base64(text: &str) -> bool {
    let inside = |c: char| c.is_ascii_alphanumeric() || matches!(c, '+' | '/' | '\\');
    text.split(|c| !inside(c)).any(|run| run.len() >= 32)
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

/// The format of a file without any block, if it is a common one. Most of them are a sequence in
/// DER.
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
