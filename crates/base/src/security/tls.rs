//! TLS: the cryptographic provider, the configurations of all ports with TLS, and the reload of
//! certificates.
//!
//! | Port | Certificate | Certificate of the peer | Versions |
//! |---|---|---|---|
//! | component 5223 | `component.certificate` | none, or one of `component.client_ca` | 1.2, 1.3 |
//! | clients 5222 | the same | none, or one of `clients.client_ca` if the client has one | 1.2, 1.3 |
//! | clients 5221 | the same, with the ALPN `xmpp-client` (XEP-0368) | as at 5222 | 1.2, 1.3 |
//! | peer 7222 | `peer.certificate` | one of the internal CA with the role `node/<name>`, or one of `peer.trust` | 1.3 |
//! | the same, for an [`invitation`] | `peer.certificate` | none | 1.3 |
//! | admin 8443 | `peer.certificate` | one of the internal CA with any role | 1.3 |
//!
//! Bridges and clients see only the files of `[component]`, or the certificate of the domain that a
//! client asks for. The other two ports accept only certificates of the internal CA, by the role in
//! them ([`PeerIdentity`]). The role identifies a node, wherever it is reached: pods change
//! their addresses, and a name in DNS proves nothing to a private CA. Instead of a CA, nodes may
//! trust each other's certificates one by one, see `pins`.
//!
//! No port resumes TLS sessions. A peer that comes back mostly connects to another node, which
//! would need the same keys. Without resumption a replaced certificate or CA is also in force at
//! once. A full handshake costs little.
//!
//! [`Tls`] has the certificates in force. [`Tls::reload`] replaces all of them or none, and open
//! connections go on.

pub mod authorities;
pub mod invitation;

mod client_certificates;
mod contents;
mod end_point;
mod files;
mod issuer;
mod material;
mod pins;
mod reload;
mod swapped;
mod verify;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use arc_swap::ArcSwap;
use parking_lot::{Mutex, MutexGuard};
use rustls::client::danger::ServerCertVerifier;
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoServerSessionStorage, ResolvesServerCert, WebPkiClientVerifier};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::TLS13;
use rustls::{ClientConfig, ServerConfig};
use xmpp_files::watched::WatchedFile;
pub use xmpp_net::identity::{IdentityError, PeerIdentity, Role};
use xmpp_net::tls::{NodeJudge, Verifier};
pub use xmpp_net::tls::{install_provider, provider, unchecked_name};
use xmpp_node_api::config::ValidationError;
use xmpp_node_api::status::CertificateStatus;

use self::client_certificates::ClientCertificates;
pub use self::client_certificates::{addresses, is_valid_for, validity};
pub use self::contents::check_bundle;
pub use self::files::{ComponentFiles, PeerFiles, TlsFiles, Trust};
use self::invitation::Register;
use self::material::{Material, PeerMaterial, Trusted};
use self::pins::PinVerifier;
pub use self::pins::fingerprint;
pub use self::reload::watch;
pub use self::swapped::{Shown, Swapped};
use self::verify::RoleVerifier;

/// The ALPN of an invited host.
pub const ENROLMENT: &[u8] = b"xmpp-cluster-enrol/1";

/// Checks key and certificate of the component port, without using them.
///
/// # Errors
/// Every fault found.
pub fn check_component(files: &ComponentFiles) -> Result<(), Vec<ValidationError>> {
    material::ComponentMaterial::read(files).map(drop)
}

/// The certificates in force, and the rustls configurations made of them.
#[derive(Debug)]
pub struct Tls {
    files: TlsFiles,
    component: Arc<Swapped>,
    component_server: Arc<ServerConfig>,
    starttls_server: Arc<ServerConfig>,
    client_server: Arc<ServerConfig>,
    bridges: Arc<Verifier<ClientCertificates>>,
    users: Arc<Verifier<ClientCertificates>>,
    peer: ArcSwap<PeerTls>,
    component_status: ArcSwap<CertificateStatus>,
    watched: WatchedFile,
    failures: AtomicU64,
    ca_dir: Option<PathBuf>,
    invitations: Mutex<Register>,
}

impl Tls {
    /// Reads and checks all files.
    ///
    /// # Errors
    /// Every fault found, each with the configuration key of its file.
    pub fn load(files: TlsFiles) -> Result<Self, Vec<ValidationError>> {
        let watched = contents::watch(&files);
        let material = Material::read(&files)?;
        let component = Arc::new(Swapped::new(material.component.key));
        let bridges = Arc::new(Verifier(ClientCertificates::new(material.bridges)));
        let users = Arc::new(Verifier(ClientCertificates::new(material.users)));
        Ok(Self {
            component_server: Arc::new(stream_server(&component, &bridges)),
            starttls_server: Arc::new(stream_server(&component, &users)),
            client_server: Arc::new(direct_server(&component, &users)),
            bridges,
            users,
            component,
            peer: ArcSwap::from_pointee(PeerTls::new(material.peer)?),
            component_status: ArcSwap::from_pointee(material.component.status),
            watched,
            failures: AtomicU64::new(0),
            files,
            ca_dir: None,
            invitations: Mutex::default(),
        })
    }

    /// Names the directory of the cluster's [`authorities`], if the node has them.
    pub fn with_ca_dir(self, ca_dir: Option<PathBuf>) -> Self {
        Self { ca_dir, ..self }
    }

    /// The directory with the keys of the CAs, if this node has one.
    pub fn ca_dir(&self) -> Option<&Path> {
        self.ca_dir.as_deref()
    }

    /// The invitations that this node has issued to hosts.
    pub fn invitations(&self) -> MutexGuard<'_, Register> {
        self.invitations.lock()
    }

    /// The peer port's configuration for invited hosts, which have no certificate yet; `None`: this
    /// node invites nobody.
    pub fn enrolment_server(&self) -> Option<Arc<ServerConfig>> {
        self.ca_dir.as_ref()?;
        let anybody = WebPkiClientVerifier::no_client_auth();
        let mut config = internal_server(anybody, &self.peer.load().key);
        config.alpn_protocols = vec![ENROLMENT.to_vec()];
        Some(Arc::new(config))
    }

    /// The certificate that components and clients are shown.
    pub fn shown(&self) -> Arc<Swapped> {
        Arc::clone(&self.component)
    }

    /// The component port's configuration. It never changes: each handshake takes the certificate
    /// in force.
    pub fn component_server(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.component_server)
    }

    /// The configuration of the port where clients request TLS. It never changes either.
    pub fn starttls_server(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.starttls_server)
    }

    /// The configuration of the clients' port with direct TLS. It never changes either.
    pub fn client_server(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.client_server)
    }

    /// The configuration of the port of browsers, which show no certificate. It never changes
    /// either.
    pub fn browser_server(&self) -> Arc<ServerConfig> {
        Arc::new(browser_server(&self.component))
    }

    /// The peer port's configuration in force. Call this for each connection.
    pub fn peer_server(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.peer.load().peer_server)
    }

    /// The admin port's configuration in force; `None`: certificates are pinned, so none has a role
    /// that opens this port. Call this for each connection.
    pub fn admin_server(&self) -> Option<Arc<ServerConfig>> {
        self.peer.load().admin_server.clone()
    }

    /// Whether the certificates of peers are pinned, so that they need not contain the node's name.
    pub const fn pins(&self) -> bool {
        matches!(self.files.peer.trust, Trust::Pinned { .. })
    }

    /// Configuration for a connection to the peer or admin port of the node with this name. Call it
    /// for each connection, with [`unchecked_name`] as the server's name.
    pub fn peer_client(&self, node: &str) -> Arc<ClientConfig> {
        Arc::new(self.peer.load().client(Some(node)))
    }

    /// Like [`Self::peer_client`], for any node. The caller checks the name in its certificate.
    pub fn peer_client_any(&self) -> Arc<ClientConfig> {
        Arc::new(self.peer.load().client(None))
    }

    /// Reads all files again, and puts them in force if all of them are good. Otherwise everything
    /// stays as it is.
    ///
    /// Returns whether anything has changed.
    ///
    /// # Errors
    /// Every fault found; the failure is counted.
    pub fn reload(&self) -> Result<bool, Vec<ValidationError>> {
        let reloaded = self.watched.refresh_or_retry(|| self.replace());
        reloaded.inspect_err(|_| {
            self.failures.fetch_add(1, Ordering::Relaxed);
        })
    }

    /// How often a reload failed since the start.
    pub fn reload_failures(&self) -> u64 {
        self.failures.load(Ordering::Relaxed)
    }

    /// The component certificate in force.
    pub fn component_status(&self) -> CertificateStatus {
        CertificateStatus::clone(&self.component_status.load())
    }

    /// The peer certificate in force.
    pub fn peer_status(&self) -> CertificateStatus {
        self.peer.load().status.clone()
    }

    fn replace(&self) -> Result<(), Vec<ValidationError>> {
        let material = Material::read(&self.files)?;
        let peer = PeerTls::new(material.peer)?;
        // Nothing below can fail, so all ports change together.
        self.component.replace(material.component.key);
        self.bridges.0.replace(material.bridges);
        self.users.0.replace(material.users);
        self.component_status
            .store(Arc::new(material.component.status));
        self.peer.store(Arc::new(peer));
        Ok(())
    }
}

/// The certificate of a client for internal ports, such as the command line.
#[derive(Debug)]
pub struct TlsClient(PeerTls);

impl TlsClient {
    /// Reads and checks certificate, key and CA.
    ///
    /// # Errors
    /// Every fault found, under the keys `certificate`, `key` and `ca`.
    pub fn load(files: &PeerFiles) -> Result<Self, Vec<ValidationError>> {
        Ok(Self(PeerTls::new(PeerMaterial::read(
            files,
            "",
            material::Use::Client,
        )?)?))
    }

    /// Configuration for a connection to a node: the one of that name, or any.
    pub fn config(&self, node: Option<&str>) -> Arc<ClientConfig> {
        Arc::new(self.0.client(node))
    }
}

/// The configurations that follow from the internal certificate, its key and its CA.
#[derive(Debug)]
struct PeerTls {
    peer_server: Arc<ServerConfig>,
    admin_server: Option<Arc<ServerConfig>>,
    key: Arc<CertifiedKey>,
    trusted: Trusted,
    status: CertificateStatus,
}

impl PeerTls {
    fn new(material: PeerMaterial) -> Result<Self, Vec<ValidationError>> {
        let PeerMaterial {
            key,
            trusted,
            status,
            trust_key,
        } = material;
        let (peer, admin): (Arc<dyn ClientCertVerifier>, _) = match &trusted {
            Trusted::Pinned(pins) => (
                Arc::new(Verifier(PinVerifier::new(Arc::clone(pins), None))),
                None,
            ),
            Trusted::Ca(roots) => {
                let chains =
                    WebPkiClientVerifier::builder_with_provider(Arc::clone(roots), provider())
                        .build()
                        .map_err(|error| {
                            vec![ValidationError::new(trust_key, error.to_string())]
                        })?;
                let of = |accepts| Verifier(RoleVerifier::new(chains.clone(), accepts));
                let admin = Arc::new(of(Role::may_open_admin_port));
                (Arc::new(of(Role::may_open_peer_port)), Some(admin))
            }
        };
        let admin_server = admin.map(|verifier| {
            let mut config = internal_server(verifier, &key);
            config.alpn_protocols = vec![b"http/1.1".to_vec()];
            Arc::new(config)
        });
        Ok(Self {
            peer_server: Arc::new(internal_server(peer, &key)),
            admin_server,
            key,
            trusted,
            status,
        })
    }

    fn client(&self, node: Option<&str>) -> ClientConfig {
        let key = Arc::clone(&self.key);
        let verifier: Arc<dyn ServerCertVerifier> = match &self.trusted {
            Trusted::Ca(roots) => Arc::new(Verifier(NodeJudge::new(Arc::clone(roots), node))),
            Trusted::Pinned(pins) => Arc::new(Verifier(PinVerifier::new(Arc::clone(pins), node))),
        };
        xmpp_net::tls::client_config_of(verifier, key)
    }
}

fn internal_server(verifier: Arc<dyn ClientCertVerifier>, key: &Arc<CertifiedKey>) -> ServerConfig {
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&TLS13])
        .expect("the provider has cipher suites of TLS 1.3")
        .with_client_cert_verifier(verifier)
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(Arc::clone(key))));
    without_resumption(&mut config);
    config
}

/// Disables the resumption of TLS sessions.
pub fn without_resumption(config: &mut ServerConfig) {
    config.send_tls13_tickets = 0;
    config.session_storage = Arc::new(NoServerSessionStorage {});
}

/// The configuration of a port for streams, without resumption of TLS sessions, see the module
/// documentation.
fn stream_server(
    key: &Arc<Swapped>,
    certificates: &Arc<Verifier<ClientCertificates>>,
) -> ServerConfig {
    let key = Arc::clone(key);
    let certificates = Arc::clone(certificates);
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .expect("the provider has cipher suites of TLS 1.2 and 1.3")
        .with_client_cert_verifier(certificates)
        .with_cert_resolver(key);
    without_resumption(&mut config);
    config
}

fn direct_server(
    key: &Arc<Swapped>,
    certificates: &Arc<Verifier<ClientCertificates>>,
) -> ServerConfig {
    let mut config = stream_server(key, certificates);
    config.alpn_protocols = vec![b"xmpp-client".to_vec()];
    config
}

fn browser_server(key: &Arc<Swapped>) -> ServerConfig {
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .expect("the provider has cipher suites of TLS 1.2 and 1.3")
        .with_no_client_auth()
        .with_cert_resolver(Arc::clone(key) as Arc<dyn ResolvesServerCert>);
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    without_resumption(&mut config);
    config
}

#[cfg(any(test, feature = "testing"))]
pub mod test_pki;
#[cfg(test)]
mod tests;
