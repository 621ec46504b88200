//! Certificates, keys and certificate requests in PEM.
//!
//! rustls decodes each block. This module only finds the blocks, because rustls would skip those
//! that are indented or unsupported without a word, and because clusters have stored PEM whose line
//! ends are blanks or `\n`. Blocks that are commented out by `#` or `;` are skipped, and so is text
//! that only mentions one. A block that cannot be used causes a [`PemError`] with its line and the
//! command that converts it.

mod error;

use data_encoding::BASE64;
use encoding_rs::UTF_8;
use rustls_pki_types::pem::{PemObject as _, SectionKind};
use rustls_pki_types::{
    CertificateDer, PrivateKeyDer, PrivatePkcs1KeyDer, PrivatePkcs8KeyDer, PrivateSec1KeyDer,
};
use zeroize::Zeroizing;

pub use self::error::{PemError, Problem, Wanted};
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
    let blocks = Blocks::read(bytes);
    blocks.check(Wanted::Certificate)?;
    Ok(blocks.certificates)
}

/// Reads the certificates of a setting that a cluster has stored, at least one.
///
/// Stored PEM may have unusable blocks, and its cluster trusts only what rustls
/// finds by itself. Such a setting must neither fail nor trust more.
///
/// # Errors
/// As [`certificates`].
pub fn stored_certificates(pem: &str) -> Result<Vec<CertificateDer<'static>>, PemError> {
    certificates(pem.replace('\0', "").as_bytes()).or_else(|error| {
        let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
        found.ok().filter(|it| !it.is_empty()).ok_or(error)
    })
}

/// Reads the first private key of a file.
///
/// # Errors
/// There is no usable key: the first block that cannot be used, if any.
pub fn key(bytes: &[u8]) -> Result<PrivateKeyDer<'static>, PemError> {
    let mut blocks = Blocks::read(bytes);
    blocks.check(Wanted::Key)?;
    Ok(blocks.keys.swap_remove(0))
}

/// A certificate as PEM.
pub fn of_certificate(certificate: &CertificateDer<'_>) -> String {
    let mut base64 = BASE64.specification();
    base64.wrap.width = 64;
    base64.wrap.separator.push('\n');
    let lines = base64
        .encoding()
        .expect("the width is a multiple of 4")
        .encode(certificate);
    format!("{BEGIN} CERTIFICATE{DASHES}\n{lines}{END} CERTIFICATE{DASHES}\n")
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
        // PEM is ASCII, so invalid characters can only be in the text around the blocks.
        let (text, encoding, _) = UTF_8.decode(bytes);
        let text = Zeroizing::new(text.into_owned());
        // A block that `cat` has appended to UTF-16 would pass for Chinese text.
        let is_mixed =
            encoding != UTF_8 && bytes.windows(BEGIN.len()).any(|it| it == BEGIN.as_bytes());
        if is_mixed || text.contains('\0') {
            blocks.faults.push(PemError::of_file(Problem::Binary));
            return blocks;
        }

        let mut rest = text.as_str();
        let mut line = 1;
        while let Some(start) = rest.find(BEGIN) {
            let (before, block) = rest.split_at(start);
            blocks.find_misspelled(before, line);
            line += before.matches('\n').count();

            let start_of_line = last_line(&text[..text.len() - block.len()]);
            rest = blocks.read_block(start_of_line, block, line);
            line += block[..block.len() - rest.len()].matches('\n').count();
        }
        blocks.find_misspelled(rest, line);
        blocks
    }

    /// Reads the block at the start of `text`, and returns what follows it.
    fn read_block<'a>(&mut self, start_of_line: &str, text: &'a str, line: usize) -> &'a str {
        let after_marker = &text[BEGIN.len()..];
        let Some((label, after_label)) = split_label(after_marker) else {
            if !is_comment(start_of_line) {
                let first_lines: String = text.split_inclusive('\n').take(2).collect();
                self.find_misspelled(&Zeroizing::new(first_lines), line);
            }
            return after_marker;
        };
        if is_text(start_of_line, after_label) {
            return after_label;
        }

        let Some((content, rest)) = end_of(after_label, &label) else {
            self.add_error(line, Problem::Unfinished);
            return after_label;
        };
        if let Err(problem) = self.add(&label, content) {
            self.add_error(line, problem);
        }
        rest
    }

    /// Finds lines that were meant to begin a block, in text without blocks that begins in `line`.
    /// Word processors make dashes of hyphens, and people do not always copy all five.
    fn find_misspelled(&mut self, text: &str, line: usize) {
        let lines = text.lines().enumerate();
        let lines = lines.filter(|(_, text)| !text.trim().is_empty());
        for ((at, text), (_, next)) in lines.clone().zip(lines.skip(1)) {
            if !is_comment(text) && is_like_first_line(text) && has_base64(next) {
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
        found
            .then_some(())
            .ok_or_else(|| PemError::of_file(Problem::Absent(wanted)))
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

/// Splits text at the last line of the block with this label.
fn end_of<'a>(text: &'a str, label: &str) -> Option<(&'a str, &'a str)> {
    let (content, end) = text.split_once(END)?;
    let (found, after) = split_label(end)?;
    (found == label && !content.contains(BEGIN)).then_some((content, after))
}

/// Splits text at the dashes that end a label. Those that begin the next block do not, and a long
/// label is text that only looks like one.
fn split_label(text: &str) -> Option<(String, &str)> {
    let (label, after) = text.split_once(DASHES)?;
    let is_label = label.len() <= MAX_LABEL_BYTES && !after.starts_with("BEGIN");
    let words: Vec<&str> = is_label.then(|| label.split_whitespace().collect())?;
    Some((words.join(" "), after))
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

fn is_like_first_line(line: &str) -> bool {
    let is_dash = |c| matches!(c, '-' | '\u{2010}'..='\u{2015}' | '\u{2212}');
    let line = line.trim().to_lowercase();
    let Some((before, label)) = line.split_once("begin ") else {
        return false;
    };

    let label = label.trim_end_matches(is_dash).trim_end();
    let is_wanted = label.ends_with("certificate") || label.ends_with("private key");
    let before = before.trim_end();
    is_wanted && (before.ends_with("--") || before.ends_with(|c| c != '-' && is_dash(c)))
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

const BEGIN: &str = "-----BEGIN";
const END: &str = "-----END";
const DASHES: &str = "-----";
const MAX_LABEL_BYTES: usize = 40;

#[cfg(test)]
mod tests;
