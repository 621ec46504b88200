//! `pki match` checks whether a private key belongs to a certificate or request, by comparing the
//! public keys.

use clap::Args;
use serde::Serialize;
use xmpp_net::tls::misplaced_text;

use super::facts::{certificate, public_half, request};
use super::files::{Contents, Dir};
use crate::{Answer, Failure, Output};

/// The two files, in either order.
#[derive(Debug, Args)]
pub(super) struct MatchCommand {
    /// File with the private key.
    key: String,
    /// File with a certificate or request. Only the first certificate is checked.
    #[arg(value_name = "CERTIFICATE|CSR")]
    other: String,
}

#[derive(Debug, Serialize)]
struct Matched {
    matches: bool,
}

impl MatchCommand {
    pub(super) fn execute(&self, dir: &Dir, output: Output) -> Result<Answer, Failure> {
        let first = dir.read(&self.key)?;
        let second = dir.read(&self.other)?;
        let (key, other) = match first.blocks.keys.is_empty() && !second.blocks.keys.is_empty() {
            true => (second, first),
            false => (first, second),
        };
        let own = private(&key)?;
        let matches = own == public(&other)?;
        let fits = |der| certificate(der).is_ok_and(|it| it.public_key().raw == own);
        let place = other.blocks.certificates.iter().position(|der| fits(der));
        let key = &key.name;
        let other = &other.name;
        let mut answer = Answer::of(output, &Matched { matches }, || match (matches, place) {
            (true, _) => format!("Success: {key} matches {other}\n"),
            (false, Some(at)) => format!("Fault: {other}: {}\n", misplaced_text(at + 1)),
            (false, None) => format!(
                "Fault: {key} does not match {other}\nFix: use the key that the certificate was requested with, or request a new certificate for this key\n"
            ),
        })?;
        answer.found = !matches;
        Ok(answer)
    }
}

fn private(file: &Contents) -> Result<Vec<u8>, Failure> {
    let invalid = |reason: &str| Failure::Usage(format!("{}: {reason}", file.name));
    let key = file.blocks.keys.first();
    let key = key.ok_or_else(|| invalid("contains no private key"))?;
    public_half(key).map_err(|reason| invalid(&reason))
}

fn public(file: &Contents) -> Result<Vec<u8>, Failure> {
    let invalid = |reason: &str| Failure::Usage(format!("{}: {reason}", file.name));
    match (
        file.blocks.certificates.first(),
        file.blocks.requests.first(),
    ) {
        (Some(der), _) => certificate(der).map(|parsed| parsed.public_key().raw.to_vec()),
        (None, Some(der)) => {
            request(der).map(|parsed| parsed.certification_request_info.subject_pki.raw.to_vec())
        }
        (None, None) => {
            return Err(invalid(
                "contains neither a certificate nor a certificate request",
            ));
        }
    }
    .map_err(|reason| invalid(&reason))
}
