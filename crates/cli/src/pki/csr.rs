//! `pki csr` creates a key, and a request for a certificate authority to sign.

use clap::Args;
use rcgen::KeyPair;
use serde::Serialize;
use xmpp_node_api::shell::word;

use super::attributes::{Attribute, Template};
use super::files::Dir;
use crate::{Answer, Failure, Output};

/// The wanted content of the certificate, and the name of the files.
#[derive(Debug, Args)]
pub(super) struct CsrCommand {
    /// Name of the files, without `.csr` and `.key`.
    basename: String,
    /// `CN:<domain>`, `subjectAltName:<name>,<name>...`, and optionally `OU:`, `O:`, `L:`, `ST:`,
    /// `C:`, `emailAddress:`.
    #[arg(required = true, value_name = "KEY:VALUE")]
    attributes: Vec<Attribute>,
    /// Replace existing files.
    #[arg(long)]
    force: bool,
}

/// The written files.
#[derive(Debug, Serialize)]
pub(super) struct Written {
    /// The request or the certificate.
    pub(super) file: String,
    /// The file of the key.
    pub(super) key: String,
}

impl CsrCommand {
    pub(super) fn execute(&self, dir: &Dir, output: Output) -> Result<Answer, Failure> {
        let params = Template::new(&self.attributes)?.params().map_err(local)?;
        let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).map_err(local)?;
        let request = params.serialize_request(&key).map_err(local)?;
        let pem = request.pem().map_err(local)?;
        let name = &self.basename;
        let [key, file] = dir.write_pair(name, "csr", &pem, &key.serialize_pem(), self.force)?;
        let written = Written { file, key };
        Answer::of(output, &written, || {
            format!(
                "Success: wrote {} and {}\nNext: have {name}.csr signed by a CA, and save the certificate as {name}.crt in the same directory.\nSave the CA certificates in one bundle (issuing CA first, root last). Then run `pki match {name}.key {name}.crt` and\n`pki verify {name}.crt BUNDLE`. Keep {name}.key on this machine.\n",
                written.file,
                written.key,
                name = word(name)
            )
        })
    }
}

/// The failure of rcgen, which happens only without random numbers.
pub(super) fn local(error: rcgen::Error) -> Failure {
    Failure::Local(format!("cannot create the key or certificate: {error}"))
}
