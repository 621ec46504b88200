//! Reads the Secrets and ConfigMaps that a field names. Pure.
//!
//! Messages name the field `at`, the object and its key, and never the content.

use jiff::Timestamp;
use xmpp_files::text;
use xmpp_node_api::admin::{Certificate, Secret};

use crate::crd::CaRef;
use crate::keyring::{self, Data, Secrets};
use crate::model::Problem;

pub(super) fn given<'a>(secrets: &'a Secrets, name: &str) -> Option<&'a Data> {
    secrets.given.get(name)?.as_ref()
}

/// The bytes in a key of a Secret.
pub(super) fn bytes<'a>(
    at: &str,
    secrets: &'a Secrets,
    name: &str,
    key: &str,
) -> Result<&'a Vec<u8>, Problem> {
    keyring::content(given(secrets, name), key)
        .map_err(|it| Problem::new(it.reason, format!("{at}: Secret {name} {}", it.message)))
}

/// The text in a key of a Secret, without line ends at its end.
pub(super) fn value(at: &str, secrets: &Secrets, name: &str, key: &str) -> Result<Secret, Problem> {
    let incomplete = |what: &str| {
        Problem::new(
            "SecretIncomplete",
            format!("{at}: Secret {name}: {key} {what}"),
        )
    };
    let text = text::decode(bytes(at, secrets, name, key)?);
    let text = text.map_err(|problem| incomplete(&problem.to_string()))?;
    match text.trim_end_matches(['\r', '\n']) {
        "" => Err(incomplete("is empty")),
        text => Ok(Secret::new(text.to_owned())),
    }
}

/// The CAs in PEM.
pub(super) fn ca(at: &str, asked: &CaRef, secrets: &Secrets) -> Result<String, Problem> {
    let (kind, name, _) = asked.source();
    keyring::read_ca(asked, secrets).map_err(|it| it.at(&format!("{at}: {kind} {name}")))
}

/// The certificate for a domain.
pub(super) fn certificate(
    at: &str,
    secrets: &Secrets,
    name: &str,
    domain: &str,
    now: Timestamp,
) -> Result<Certificate, Problem> {
    keyring::domain_certificate(given(secrets, name), domain, now)
        .map_err(|it| it.at(&format!("{at}: Secret {name}")))
}
