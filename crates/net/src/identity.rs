//! The identity of a peer on an internal connection: the role in the URI name of its certificate.
//!
//! Each certificate of the cluster's internal CA has exactly one of the names
//! `xmpp-cluster:node/<name>`, `xmpp-cluster:operator`, `xmpp-cluster:admin` and
//! `xmpp-cluster:backup`. Its DNS names and its common name do not matter here.

use rustls::pki_types::CertificateDer;
use thiserror::Error;
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::{FromDer, X509Certificate};
use xmpp_node_api::config::validate_name;

/// The role of a certificate's holder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Role {
    /// A node of the cluster.
    Node,
    /// The Kubernetes operator.
    Operator,
    /// An administrator with the command line.
    Admin,
    /// A job that makes and restores backups, and can do nothing else.
    Backup,
}

impl Role {
    /// Whether the role may connect to peer ports, which only nodes may.
    pub const fn may_open_peer_port(self) -> bool {
        matches!(self, Self::Node)
    }

    /// Whether the role may connect to admin ports. All may, but not all can change something, see
    /// [`Self::may_change`].
    pub const fn may_open_admin_port(self) -> bool {
        matches!(
            self,
            Self::Node | Self::Operator | Self::Admin | Self::Backup
        )
    }

    /// Whether the role may send requests that change something. The certificate of a node is for
    /// the peer port: if it is stolen from a node, it must not give control over the cluster.
    pub const fn may_change(self) -> bool {
        matches!(self, Self::Operator | Self::Admin)
    }

    /// Whether the role may ask for a backup, and restore one on an empty node.
    pub const fn may_back_up(self) -> bool {
        matches!(self, Self::Operator | Self::Admin | Self::Backup)
    }
}

/// Role and name of the holder of a certificate.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PeerIdentity {
    /// The role.
    pub role: Role,
    /// Name of the node; `operator`, `admin` and `backup` for the others.
    pub name: String,
}

impl PeerIdentity {
    /// The identity of the node of that name.
    pub fn node(name: &str) -> Self {
        Self {
            role: Role::Node,
            name: name.to_owned(),
        }
    }

    /// Reads the identity from a certificate. The caller must verify the certificate too.
    ///
    /// # Errors
    /// [`IdentityError`] if it has no role, more than one, or one that we do not know.
    pub fn of_certificate(certificate: &CertificateDer<'_>) -> Result<Self, IdentityError> {
        let (_, parsed) =
            X509Certificate::from_der(certificate).map_err(|_| IdentityError::Unreadable)?;
        let names = parsed
            .subject_alternative_name()
            .map_err(|_| IdentityError::Unreadable)?;
        let mut roles = names
            .iter()
            .flat_map(|names| &names.value.general_names)
            .filter_map(|name| match name {
                GeneralName::URI(uri) => uri.strip_prefix(SCHEME),
                _ => None,
            });
        let role = roles.next().ok_or(IdentityError::NoRole)?;
        if roles.next().is_some() {
            return Err(IdentityError::ManyRoles);
        }
        Self::of_role(role).ok_or_else(|| IdentityError::UnknownRole(role.to_owned()))
    }

    /// Reads the identity from the `peer_certificates()` of `rustls` after a handshake.
    ///
    /// # Errors
    /// [`IdentityError`], as [`Self::of_certificate`]; without certificates
    /// [`IdentityError::NoRole`].
    pub fn of_peer(certificates: Option<&[CertificateDer<'_>]>) -> Result<Self, IdentityError> {
        let first = certificates
            .and_then(<[_]>::first)
            .ok_or(IdentityError::NoRole)?;
        Self::of_certificate(first)
    }

    /// The URI name for this identity in a certificate.
    pub fn uri(&self) -> String {
        match self.role {
            Role::Node => format!("{SCHEME}node/{}", self.name),
            Role::Operator => format!("{SCHEME}operator"),
            Role::Admin => format!("{SCHEME}admin"),
            Role::Backup => format!("{SCHEME}backup"),
        }
    }

    fn of_role(text: &str) -> Option<Self> {
        match text {
            "operator" => Some(Self {
                role: Role::Operator,
                name: text.to_owned(),
            }),
            "admin" => Some(Self {
                role: Role::Admin,
                name: text.to_owned(),
            }),
            "backup" => Some(Self {
                role: Role::Backup,
                name: text.to_owned(),
            }),
            _ => {
                let name = text.strip_prefix("node/")?;
                validate_name(name).is_none().then(|| Self::node(name))
            }
        }
    }
}

/// Why a certificate has no valid identity.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum IdentityError {
    /// Not an X.509 certificate, or its names are malformed.
    #[error("the certificate cannot be read")]
    Unreadable,
    /// The certificate has no name `xmpp-cluster:...`, as certificates of bridges and public
    /// certificates.
    #[error("the certificate has no role (no subjectAltName URI of the form xmpp-cluster:...)")]
    NoRole,
    /// The certificate has several names `xmpp-cluster:...`.
    #[error("the certificate has more than one role")]
    ManyRoles,
    /// The name contains an unknown role.
    #[error("the certificate has the unknown role {0:?}")]
    UnknownRole(String),
}

const SCHEME: &str = "xmpp-cluster:";
