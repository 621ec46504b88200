//! `xmpp certs` checks and sets the key and the certificate of a node.

use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::json;
use xmpp_base::security::tls::{self, ComponentFiles};
use xmpp_files::bounded;
use xmpp_files::pem;

use crate::configuring::{MEND, located, success, text};
use crate::home::Home;
use crate::home::node_file::NodeFile;
use crate::pki::doubts;
use crate::{Answer, Failure, Output};

/// Arguments of `xmpp certs`.
#[derive(Debug, Args)]
pub(super) struct CertsCommand {
    /// PEM file with the private key, or `none` to remove key and certificate.
    // The ids must differ from those of the global options --key and --certificate.
    #[arg(id = "own_key", value_name = "KEY")]
    key: String,
    /// PEM file with the certificate.
    #[arg(id = "own_certificate", value_name = "CERTIFICATE")]
    certificate: Option<PathBuf>,
    /// PEM file with the CA chain: the issuing CA first, then any intermediates, and the root
    /// last.
    bundle: Option<PathBuf>,
}

impl CertsCommand {
    pub(super) fn execute(self, home: &Home, output: Output) -> Result<Answer, Failure> {
        let mut file = NodeFile::open_or_new(home)?;
        // A node without a trust bundle trusts only its own certificate.
        let own = file.text("component", "certificate").map(str::to_owned);
        let lonely =
            file.text("peer", "ca").is_none() && (file.text("peer", "trust") == own.as_deref());
        // Members that were invited know each other by the certificates of their own CA.
        let sections: &[&str] = match file.has("cluster", "ca_dir") && file.has("peer", "ca") {
            true => &["component"],
            false => &["component", "peer"],
        };
        let Some(certificate) = self.certificate else {
            if self.key != "none" {
                return Err(Failure::Usage(
                    "the certificate is missing: run `xmpp certs <key> <certificate> [<bundle>]` or `xmpp certs none`".to_owned(),
                ));
            }
            for key in ["certificate", "key", "chain"] {
                sections.iter().for_each(|section| file.unset(section, key));
            }
            if lonely {
                file.unset("peer", "trust");
            }
            file.save()?;
            return Answer::of(output, &json!({}), || {
                success(home, "removed the certificate from the configuration")
            });
        };
        let named = |path: &Path| located(home, path);
        let key = named(Path::new(&self.key))?;
        let certificate = named(&certificate)?;
        let bundle = self.bundle.as_deref().map(named).transpose()?;
        let files = ComponentFiles {
            certificate: home.dir().join(&certificate),
            key: home.dir().join(&key),
            chain: bundle.as_ref().map(|bundle| home.dir().join(bundle)),
            client_ca: None,
            domain: file.text("xmpp", "domain").unwrap_or_default().to_owned(),
        };
        tls::check_component(&files).map_err(|faults| {
            let faults = faults.iter().map(|fault| fault.reason.as_str());
            Failure::refused(faults.collect::<Vec<_>>().join("\n"), MEND)
        })?;
        for path in [
            Some(&files.certificate),
            Some(&files.key),
            files.chain.as_ref(),
        ] {
            path.map(|path| home.adopt(path)).transpose()?;
        }
        for section in sections {
            file.set(section, "certificate", text(&certificate)?);
            file.set(section, "key", text(&key)?);
        }
        match &bundle {
            Some(bundle) => file.set("component", "chain", text(bundle)?),
            None => file.unset("component", "chain"),
        }
        if lonely {
            file.set("peer", "trust", text(&certificate)?);
            file.set("admin", "listen", "off");
        }
        file.save()?;
        let value = json!({ "key": key, "certificate": certificate, "bundle": bundle });
        Answer::of(output, &value, || {
            let text = format!(
                "{} and {} match and are now configured for the node",
                key.display(),
                certificate.display()
            );
            success(home, &text) + &warnings(&files)
        })
    }
}

/// What `pki verify` finds in a certificate that a node can use, but that some clients refuse.
fn warnings(files: &ComponentFiles) -> String {
    let read =
        |path: &PathBuf| pem::certificates(&bounded::read(path, bounded::MAX_BYTES).ok()?).ok();
    let bundle = files.chain.as_ref().and_then(read).unwrap_or_default();
    let doubts = read(&files.certificate).and_then(|own| doubts(&own, &bundle).ok());
    let doubts = doubts.unwrap_or_default().into_iter();
    doubts
        .map(|doubt| format!("Warning: {}\nFix: {}\n", doubt.problem, doubt.fix))
        .collect()
}
