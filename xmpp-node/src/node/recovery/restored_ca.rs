//! Keeps the domain CA of a restored backup until the operator has put it into a Secret.
//!
//! The CA is in a file, encrypted with the sealing key. So it survives a restart, and enters
//! neither the log nor a snapshot.

use std::fmt::Display;
use std::path::Path;
use std::{fs, io};

use secrecy::ExposeSecret as _;
use xmpp_base::security::identity::write_atomically;
use xmpp_base::security::sealing::SealingKey;
use xmpp_base::system;
use xmpp_node_api::admin::{AdminError, Certificate, ErrorCode};
use xmpp_node_api::backup::DomainCa;

use crate::node::Node;

/// Replaces the CA of an earlier restore, also if this backup has none.
pub(super) fn keep(dir: &Path, key: &SealingKey, ca: Option<&DomainCa>) -> anyhow::Result<()> {
    let Some(ca) = ca else {
        return Ok(remove(dir)?);
    };

    let sealed = key.seal(PURPOSE, &serde_json::to_vec(ca)?)?;
    Ok(write_atomically(dir, FILE, &sealed)?)
}

impl Node {
    /// The CA that this node keeps.
    pub(crate) async fn restored_ca(
        &self,
        key: &SealingKey,
    ) -> Result<Option<Certificate>, AdminError> {
        let path = self.settings.dir.join(FILE);
        let read = system::spawn_blocking(move || fs::read(path)).await;
        let sealed = match read.map_err(failure)? {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            other => other.map_err(failure)?,
        };

        let opened = key.open(PURPOSE, &sealed).map_err(failure)?;
        // The parser's error could quote the key.
        let ca: DomainCa = serde_json::from_slice(opened.expose_secret())
            .map_err(|_| failure("the file is damaged"))?;
        Ok(Some(Certificate {
            chain: ca.certificate,
            key: ca.key,
        }))
    }

    /// Deletes the CA that this node keeps, if any.
    pub(crate) async fn discard_restored_ca(&self) -> Result<(), AdminError> {
        let dir = self.settings.dir.clone();
        let removed = system::spawn_blocking(move || remove(&dir)).await;
        removed.map_err(failure)?.map_err(failure)
    }
}

fn remove(dir: &Path) -> io::Result<()> {
    match fs::remove_file(dir.join(FILE)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other,
    }
}

fn failure(error: impl Display) -> AdminError {
    AdminError::new(ErrorCode::Internal, format!("{FILE}: {error}"))
}

const FILE: &str = "restored-ca";
const PURPOSE: &str = "restored CA";
