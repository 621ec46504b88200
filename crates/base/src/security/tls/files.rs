//! The files of certificates and keys that a node is given.

use std::path::{Path, PathBuf};

use super::PeerIdentity;

/// The files of certificates and keys, and what the certificates must be valid for.
#[derive(Clone, Debug)]
pub struct TlsFiles {
    /// The component certificate and its key.
    pub component: ComponentFiles,
    /// The CAs of users' certificates, if any are trusted.
    pub users: Option<PathBuf>,
    /// The certificate for peers, its key, and the trust in theirs.
    pub peer: PeerFiles,
}

/// Files of the component port.
#[derive(Clone, Debug)]
pub struct ComponentFiles {
    /// The certificate, perhaps with intermediates.
    pub certificate: PathBuf,
    /// The certificate's private key.
    pub key: PathBuf,
    /// More intermediates.
    pub chain: Option<PathBuf>,
    /// The CAs of bridges' certificates, if bridges must have certificates.
    pub client_ca: Option<PathBuf>,
    /// The domain that the certificate must be valid for; empty: any.
    pub domain: String,
}

/// Files of one end of an internal connection.
#[derive(Clone, Debug)]
pub struct PeerFiles {
    /// The certificate, perhaps with intermediates.
    pub certificate: PathBuf,
    /// The certificate's private key.
    pub key: PathBuf,
    /// The trust in certificates of the other end.
    pub trust: Trust,
    /// The role that the certificate must bear; `None`: any.
    pub role: Option<PeerIdentity>,
}

/// Which certificates of peers a node trusts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trust {
    /// The certificates that this CA issued, by the role in them.
    Ca(PathBuf),
    /// The certificates in a file, and those that CAs in it issued for one of these DNS names. This
    /// is for peers only: there is no admin port then.
    Pinned {
        /// The file, PEM.
        bundle: PathBuf,
        /// The names; without any, only the certificates themselves are trusted.
        names: Vec<String>,
    },
}

impl Trust {
    /// The file.
    pub fn file(&self) -> &Path {
        match self {
            Self::Ca(file) | Self::Pinned { bundle: file, .. } => file,
        }
    }

    /// The key in `[peer]` that names the file.
    pub(super) const fn key(&self) -> &'static str {
        match self {
            Self::Ca(_) => "ca",
            Self::Pinned { .. } => "trust",
        }
    }
}
