//! `pki show` shows the content of a file. Of a private key it shows only the public half.

use std::fmt::Write as _;
use std::time::SystemTime;

use clap::Args;
use serde::Serialize;
use xmpp_node_api::time::Timestamp;

use super::facts::{CertificateFacts, KeyFacts, RequestFacts, Validity};
use super::files::{Contents, Dir, Kind};
use crate::{Answer, Failure, Output};

/// The file.
#[derive(Debug, Args)]
pub(super) struct InspectCommand {
    /// A file in the node's directory, or a path with a slash.
    file: String,
}

/// The content of a file.
#[derive(Debug, Serialize)]
struct Inspected {
    file: String,
    kind: Option<Kind>,
    certificates: Vec<CertificateFacts>,
    requests: Vec<RequestFacts>,
    keys: Vec<KeyFacts>,
}

impl InspectCommand {
    pub(super) fn execute(&self, dir: &Dir, output: Output) -> Result<Answer, Failure> {
        let contents = dir.read(&self.file)?;
        let found = inspect(&contents);
        let found = found.map_err(|reason| Failure::Usage(format!("{}: {reason}", self.file)))?;
        Answer::of(output, &found, || {
            render(&found, Timestamp::from(SystemTime::now()))
        })
    }
}

fn inspect(contents: &Contents) -> Result<Inspected, String> {
    let certificates = contents.blocks.certificates.iter();
    let certificates = certificates.map(|der| CertificateFacts::read(der));
    let requests = contents
        .blocks
        .requests
        .iter()
        .map(|der| RequestFacts::read(der));
    let keys = contents.blocks.keys.iter().map(KeyFacts::read);
    Ok(Inspected {
        file: contents.name.clone(),
        kind: contents.kind(),
        certificates: certificates.collect::<Result<_, _>>()?,
        requests: requests.collect::<Result<_, _>>()?,
        keys: keys.collect::<Result<_, _>>()?,
    })
}

fn render(found: &Inspected, now: Timestamp) -> String {
    let mut text = format!("File        : {}\n", found.file);
    // Writing to a string cannot fail.
    let mut line = |key: &str, value: &dyn std::fmt::Display| {
        let _ = writeln!(text, "{key:<12}: {value}");
    };
    let count = found.certificates.len();
    for (number, one) in (1..).zip(&found.certificates) {
        line("Certificate", &format_args!("{number} of {count}"));
        line("Subject", &one.subject);
        line("Issuer", &one.issuer);
        line("Names", &names(&one.names));
        line("Serial", &one.serial);
        let from = one.not_before;
        let to = one.not_after;
        let state = match one.validity(now) {
            Validity::NotYetValid => "not valid yet",
            Validity::Valid => "valid",
            Validity::Expired => "expired",
        };
        line("Valid", &format_args!("{from} to {to} ({state})"));
        line("Key", &one.key);
        line("Key SHA-256", &one.key_sha256);
        line("SHA-256", &one.sha256);
        line("CA", &if one.ca { "yes" } else { "no" });
    }
    for one in &found.requests {
        line("Request for", &one.subject);
        line("Names", &names(&one.names));
        line("Key", &one.key);
        line("Key SHA-256", &one.key_sha256);
    }
    for one in &found.keys {
        line("Private key", &one.key);
        line("Key SHA-256", &one.key_sha256);
    }
    text
}

fn names(names: &[String]) -> String {
    match names {
        [] => "none".to_owned(),
        names => names.join(", "),
    }
}
