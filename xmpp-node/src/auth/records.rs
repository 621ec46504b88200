//! Opens the sealed records of the Kubernetes operator.

use secrecy::ExposeSecret as _;
use xmpp_base::security::sealing::{SealingError, SealingKey};
use xmpp_node_api::admin::Secret;

/// The value of the record with this name and these parts.
pub(crate) fn open(
    key: &SealingKey,
    name: &str,
    parts: &[Vec<u8>],
) -> Result<Secret, SealingError> {
    let mut value = String::new();
    for part in parts {
        let opened = key.open(&label(name), part)?;
        value.push_str(&String::from_utf8_lossy(opened.expose_secret()));
    }
    Ok(Secret::new(value))
}

/// No domain contains a space, so a record never opens as the secret of a bridge.
pub(crate) fn label(name: &str) -> String {
    format!("operator record {name}")
}
