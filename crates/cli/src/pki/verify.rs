//! `pki verify` checks a certificate and the bundle of its issuers before a node uses them.

use std::time::SystemTime;

use clap::Args;
use serde::Serialize;
use xmpp_node_api::time::Timestamp;

use super::chain::{CertificateProblem, Verdict, judge};
use super::facts::CertificateFacts;
use super::files::{Contents, Dir};
use crate::{Answer, Failure, Output};

/// The two files, and a name.
#[derive(Debug, Args)]
pub(super) struct VerifyCommand {
    /// File with the certificate. Any additional certificates in the file are treated as the start
    /// of the bundle.
    certificate: String,
    /// File with the CA chain: the issuing CA first, then any intermediates, and the root last.
    bundle: String,
    /// A name that the certificate must be valid for, such as the domain.
    #[arg(long)]
    name: Option<String>,
}

#[derive(Debug, Serialize)]
struct Verified<'a> {
    good: bool,
    #[serde(flatten)]
    verdict: &'a Verdict,
}

impl VerifyCommand {
    pub(super) fn execute(&self, dir: &Dir, output: Output) -> Result<Answer, Failure> {
        let certificate = certificates(dir.read(&self.certificate)?)?;
        let bundle = certificates(dir.read(&self.bundle)?)?;
        let now = Timestamp::from(SystemTime::now());
        let name = self.name.as_deref();
        let verdict = judge(
            &certificate.blocks.certificates,
            &bundle.blocks.certificates,
            name,
            now,
        )
        .map_err(|reason| Failure::Usage(format!("{}: {reason}", self.certificate)))?;
        let good = verdict.faults.is_empty();
        let verified = Verified {
            good,
            verdict: &verdict,
        };
        let mut answer = Answer::of(output, &verified, || self.render(&verdict))?;
        answer.found = !good;
        Ok(answer)
    }

    fn render(&self, verdict: &Verdict) -> String {
        let head = match (verdict.faults.is_empty(), verdict.chain.first()) {
            (true, Some(CertificateFacts { not_after, .. })) => {
                format!("Success: {} is valid until {not_after}\n", self.certificate)
            }
            _ => String::new(),
        };
        let chain = verdict.chain.iter().map(|one| &one.subject);
        let chain = chain.map(|subject| format!("Chain  : {subject}\n"));
        let names = verdict.chain.first().map(|one| one.names.join(", "));
        let names = names.map(|names| format!("Names  : {names}\n"));
        let warnings = verdict.warnings.iter();
        let warnings = warnings.map(|warning| format!("Warning: {warning}\n"));
        let faults = verdict
            .faults
            .iter()
            .map(|CertificateProblem { problem, fix }| format!("Fault: {problem}\nFix: {fix}\n"));
        let lines = chain.chain(names).chain(warnings).chain(faults);
        head + &lines.collect::<String>()
    }
}

fn certificates(file: Contents) -> Result<Contents, Failure> {
    match file.blocks.certificates.is_empty() {
        true => Err(Failure::Usage(format!(
            "{}: contains no certificate",
            file.name
        ))),
        false => Ok(file),
    }
}
