//! `pki selfsigned` creates a key and a self-signed certificate.
//!
//! No authority confirms such a certificate, so every client must get it beforehand. It is meant
//! for tests, and the command prints a warning.

use std::io::Write as _;

use clap::Args;
use jiff::Timestamp;
use rcgen::{ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose};
use xmpp_net::issue::set_validity;

use super::attributes::{Attribute, Template};
use super::csr::{Written, local};
use super::files::Dir;
use crate::{Answer, Failure, Output};

/// The wanted content and validity of the certificate, and the name of the files.
#[derive(Debug, Args)]
pub(super) struct SelfsignedCommand {
    /// Name of the files, without `.crt` and `.key`.
    basename: String,
    /// Certificate attributes, as for `pki csr`: `CN:<domain>`, `subjectAltName:<name>,<name>...`
    #[arg(required = true, value_name = "KEY:VALUE")]
    attributes: Vec<Attribute>,
    /// Validity period in days.
    #[arg(long, default_value_t = 365, value_parser = clap::value_parser!(i64).range(1..=3650))]
    days: i64,
    /// Replace existing files.
    #[arg(long)]
    force: bool,
}

impl SelfsignedCommand {
    pub(super) fn execute(&self, dir: &Dir, output: Output) -> Result<Answer, Failure> {
        let mut params = Template::new(&self.attributes)?.params().map_err(local)?;
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        set_validity(&mut params, Timestamp::now(), self.days);
        let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).map_err(local)?;
        let certificate = params.self_signed(&key).map_err(local)?.pem();
        let name = &self.basename;
        let key = key.serialize_pem();
        let [key, file] = dir.write_pair(name, "crt", &certificate, &key, self.force)?;
        // A closed standard error is no failure.
        let _ = writeln!(
            std::io::stderr(),
            "Warning: {name}.crt is self-signed and not for production use. To request a certificate from a CA, run `pki csr`"
        );
        let written = Written { file, key };
        Answer::of(output, &written, || {
            format!("Success: wrote {} and {}\n", written.file, written.key)
        })
    }
}
