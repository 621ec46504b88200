//! The certificate from the cluster's own CA that all members present to clients. An app that has
//! accepted it at one member therefore accepts it at the others. Nodes issue and check it.

use serde::{Deserialize, Serialize};

use crate::module::{Module, Stored};
use crate::router::{ConfigureError, Digest, Effects, Level, Router, checksum, levels};

#[derive(Clone, Copy)]
pub(crate) struct SharedCertificate(());

const THIS: SharedCertificate = SharedCertificate(());

/// A certificate with its key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    /// The certificate and that of its CA, in PEM.
    pub chain: String,
    /// The key in PEM, sealed.
    pub key: Vec<u8>,
}

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Sets or replaces the certificate.
    Put(Certificate),
}

levels!(Command { Put => Level::SHARED_CERTIFICATE });

/// The certificate, if the members share one.
pub fn get(router: &Router) -> Option<&Certificate> {
    router.state(THIS).as_ref()
}

impl Module for SharedCertificate {
    const SINCE: Level = Level::SHARED_CERTIFICATE;

    type State = Option<Certificate>;
    type User = ();
    type Session = ();
    type Command = Command;

    fn command(cx: &mut Effects<'_>, Command::Put(new): Command) -> Result<(), ConfigureError> {
        cx.change_state(THIS, |it| *it = Some(new));
        Ok(())
    }

    fn digest_configuration(state: &Self::State, digest: &mut Digest) {
        if state.is_some() {
            digest.add(&state.checksum());
        }
    }
}

impl Stored for Option<Certificate> {
    /// One certificate needs no budget.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.as_ref().map_or(0, |it| checksum(&it.chain))
    }
}
