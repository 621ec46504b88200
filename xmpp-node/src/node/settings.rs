//! Reads the configuration file and the certificates and keys that it names, once, at the start,
//! and checks all values.
//!
//! All faults are reported together, each with file, key and reason. Code takes the part that it
//! needs, not the whole. The bounds of the values are in [`xmpp_node_api::config`], where they are
//! declared.

mod size_keys;

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use data_encoding::HEXLOWER_PERMISSIVE;
use secrecy::SecretBox;
use xmpp_admin_pages::{Certificate, CertificateFiles};
use xmpp_base::runtime::config_file::{self, SettingsError};
use xmpp_base::security::identity::PASSWORDS;
use xmpp_base::security::tls::{ComponentFiles, PeerFiles, PeerIdentity, Tls, TlsFiles, Trust};
use xmpp_files::bounded;
use xmpp_node_api::address::HostPort;
use xmpp_node_api::config::{self, Clients, Limits, Network, Timing, ValidationError};

pub use self::size_keys::SizeKeys;
use crate::auth::extdisco::Relays;
use crate::auth::jwt::Tokens;

/// The settings of a node. All paths are absolute, or relative to the working directory.
#[derive(Debug)]
pub struct Settings {
    /// Name of the node.
    pub name: String,
    /// Directory of its state, which need not exist yet.
    pub dir: PathBuf,
    /// Where the embedded store is.
    pub store: config::Store,
    /// The XMPP domain.
    pub domain: String,
    /// The addresses of all ports.
    pub listen: Listen,
    /// Whether bridges must show a certificate that is valid for their names.
    pub certified_bridges: bool,
    /// Settings for clients. Without listeners, none are served.
    pub clients: Clients,
    /// The limits and proxies of the ports for remote servers.
    pub federation: config::Federation,
    /// The address at which the other nodes reach this one.
    pub advertise: HostPort,
    /// The cluster id that this node expects, if any.
    pub cluster_id: Option<String>,
    /// Addresses through which a new node joins.
    pub seeds: Vec<HostPort>,
    /// The sealing key, if a file contains it.
    pub sealing_key: Option<SealingKey>,
    /// Bounds.
    pub limits: Limits,
    /// The keys that override what follows from the size of the cluster.
    pub size: SizeKeys,
    /// Timeouts.
    pub timing: Timing,
    /// Certificates and keys, in force.
    pub tls: Arc<Tls>,
    /// The pages for people, if there are any.
    pub web: Option<Web>,
    /// The rules for tokens of clients without a password, if they need one.
    pub tokens: Option<Arc<Tokens>>,
    /// The relays that clients are told of.
    pub relays: Arc<Relays>,
    /// The proxies in front of the port for bridges.
    pub bridge_proxies: Vec<Network>,
    /// The configuration file, and the text that it had at the start.
    pub file: (PathBuf, String),
}

/// The pages for people.
#[derive(Clone, Debug)]
pub struct Web {
    /// The address of the pages.
    pub listen: SocketAddr,
    /// The certificate for browsers.
    pub certificate: Certificate,
    /// The file of the people who may log in.
    pub passwords: PathBuf,
}

/// The sealing key; never printed.
pub type SealingKey = SecretBox<[u8; 32]>;

/// The addresses of all ports; `None`: the port is off.
#[derive(Clone, Debug)]
pub struct Listen {
    /// Components, with TLS.
    pub component: SocketAddr,
    /// Further addresses for components and clients, with the same ports.
    pub also_at: Vec<IpAddr>,
    /// Further addresses that the host has only while keepalived assigns them to it.
    pub floating: Vec<IpAddr>,
    /// Components without TLS; a loopback address.
    pub plain: Option<SocketAddr>,
    /// Remote servers, each with whether it uses direct TLS.
    pub servers: Vec<(SocketAddr, bool)>,
    /// Other nodes, with mutual TLS.
    pub peer: SocketAddr,
    /// Admin API, with mutual TLS.
    pub admin: Option<SocketAddr>,
    /// Admin API, unix socket.
    pub socket: PathBuf,
    /// Health and metrics, plain HTTP.
    pub metrics: Option<SocketAddr>,
}

impl Settings {
    /// The address at which clients connect.
    pub(crate) fn main_ip(&self) -> IpAddr {
        let served = self.clients.listen.or(self.clients.direct_listen);
        served.unwrap_or(self.listen.component).ip()
    }

    /// Whether any listener trusts a proxy.
    pub(crate) fn has_proxies(&self) -> bool {
        let lists = [
            &self.bridge_proxies,
            &self.clients.trusted_proxies,
            &self.federation.trusted_proxies,
        ];
        lists.iter().any(|it| !it.is_empty())
    }

    /// Reads the file and all files that it names.
    ///
    /// # Errors
    /// [`SettingsError`] with every fault found. No file is written or created.
    pub fn load(path: &Path) -> Result<Self, SettingsError> {
        let failed = |faults| SettingsError {
            file: path.to_owned(),
            faults,
        };
        let text = config_file::read_text(path).map_err(|fault| failed(vec![fault]))?;
        let file = config_file::parse_file(&text).map_err(|fault| failed(vec![fault]))?;
        let base = path.parent().unwrap_or_else(|| Path::new(""));
        let mut settings = Self::check(file, base).map_err(failed)?;
        // A time that the file sets also holds after a node has failed, even if it equals the
        // default.
        if config_file::sets(&text, "timing", "detach_timeout") {
            let time = settings.timing.detach_timeout;
            settings.clients.detach_timeout.get_or_insert(time);
        }
        // An idle timeout that the file sets overrides the default for phones. It has no effect on
        // `clients.keepalive`.
        if config_file::sets(&text, "timing", "idle_timeout")
            && settings.clients.idle_timeout.is_none()
        {
            let times = settings.clients.timing(&settings.timing);
            settings.clients.idle_timeout = Some(times.idle);
            settings.clients.keepalive = Some(times.keepalive);
        }
        let sets = |section, key| config_file::sets(&text, section, key);
        let size = &mut settings.size;
        let limits = &settings.limits;
        size.users = sets("clients", "users").then_some(settings.clients.users);
        size.connections = sets("limits", "connections").then_some(limits.connections);
        size.state_bytes = sets("limits", "state_bytes").then_some(limits.state_bytes);
        settings.file = (path.to_owned(), text);
        Ok(settings)
    }

    /// The keys that have other values in the file now than they had at the start, sorted.
    ///
    /// # Errors
    /// The file cannot be read any more, or has a value with which the node would not start.
    pub fn changed_keys(&self) -> Result<xmpp_node_api::admin::Reloaded, SettingsError> {
        let (path, old) = &self.file;
        let changed = config_file::read_text(path)
            .map_err(|fault| vec![fault])
            .and_then(|new| config_file::changed_keys(old, &new));
        changed.map_err(|faults| SettingsError {
            file: path.clone(),
            faults,
        })
    }

    fn check(file: config::File, base: &Path) -> Result<Self, Vec<ValidationError>> {
        let mut errors = file.validation_errors();
        let servers = file.federation_listeners();
        let config::File { config, federation } = file;
        let at = |path: &PathBuf| base.join(path);
        let dir = at(&config.node.dir);
        errors.extend(validate_dir(&dir));
        let socket = config
            .admin
            .socket
            .as_ref()
            .map_or_else(|| dir.join("admin.sock"), at);
        if socket.as_os_str().len() > MAX_SOCKET_PATH_BYTES {
            let reason = format!(
                "{}: is longer than 100 bytes, the maximum for a Unix socket path",
                socket.display()
            );
            errors.push(ValidationError::new("admin.socket", reason));
        }
        let sealing_key = config
            .cluster
            .sealing_key
            .as_ref()
            .map(|path| sealing_key(&at(path)))
            .transpose();
        let trust = match (&config.peer.ca, &config.peer.trust) {
            (Some(ca), _) => Some(Trust::Ca(at(ca))),
            (None, Some(bundle)) => Some(Trust::Pinned {
                bundle: at(bundle),
                names: config.peer.trust_names.clone(),
            }),
            (None, None) => None,
        };
        let component = &config.component;
        let web = web(&config.web, component, &dir, at);
        let own = config.web.certificate.is_some();
        let files = |trust| TlsFiles {
            component: ComponentFiles {
                certificate: at(&config.component.certificate),
                key: at(&config.component.key),
                chain: config.component.chain.as_ref().map(at),
                client_ca: config.component.client_ca.as_ref().map(at),
                domain: config.xmpp.domain.clone(),
            },
            users: config
                .clients
                .as_ref()
                .and_then(|clients| clients.client_ca.as_ref())
                .map(at),
            peer: PeerFiles {
                certificate: at(&config.peer.certificate),
                key: at(&config.peer.key),
                trust,
                role: Some(PeerIdentity::node(&config.node.name)),
            },
        };
        let token = config
            .clients
            .as_ref()
            .and_then(|clients| clients.token.as_ref());
        let tokens = token.map(|token| Tokens::load(token, base)).transpose();
        let tokens = tokens.unwrap_or_else(|error| {
            errors.push(error);
            None
        });
        let relays = Relays::load(config.relays, base).unwrap_or_else(|bad| {
            errors.extend(bad);
            Relays::default()
        });
        // If there is no trust, `config.faults` has reported it.
        let tls = trust.map_or_else(|| Err(Vec::new()), |trust| Tls::load(files(trust)));
        let tls = tls.map(|tls| tls.with_ca_dir(config.cluster.ca_dir.as_ref().map(at)));
        match (tls, sealing_key, web) {
            (Ok(tls), Ok(sealing_key), Ok(web)) if errors.is_empty() => Ok(Self {
                name: config.node.name,
                dir,
                store: config::Store {
                    dir: config.store.dir.as_ref().map(at),
                    ..config.store
                },
                domain: config.xmpp.domain,
                listen: Listen {
                    component: config.component.listen,
                    also_at: config.xmpp.also_at,
                    floating: config.xmpp.floating_addresses,
                    plain: config.component.plain_listen,
                    servers,
                    peer: config.peer.listen,
                    admin: config.admin.listen,
                    socket,
                    metrics: config.metrics.listen,
                },
                certified_bridges: config.component.client_ca.is_some(),
                clients: config.clients.unwrap_or_else(|| Clients {
                    listen: None,
                    direct_listen: None,
                    websocket_listen: None,
                    ..Clients::default()
                }),
                federation,
                advertise: config.peer.advertise,
                cluster_id: config.cluster.id,
                seeds: config.cluster.seeds,
                sealing_key,
                limits: config.limits,
                size: SizeKeys::default(),
                timing: config.timing,
                tls: Arc::new(tls),
                web,
                tokens: tokens.map(Arc::new),
                relays: Arc::new(relays),
                bridge_proxies: config.component.trusted_proxies,
                file: Default::default(),
            }),
            (tls, sealing_key, web) => {
                errors.extend(tls.err().into_iter().flatten());
                errors.extend(sealing_key.err());
                // Faults of the component's files were reported above.
                errors.extend(web.err().filter(|_| own || errors.is_empty()));
                Err(errors)
            }
        }
    }
}

fn validate_dir(dir: &Path) -> Option<ValidationError> {
    let exists = dir.exists();
    let parent = dir.parent().filter(|parent| !parent.as_os_str().is_empty());
    let reason = match parent {
        _ if exists && !dir.is_dir() => "is not a directory",
        Some(parent) if !exists && !parent.is_dir() => {
            "cannot be created: its parent directory does not exist"
        }
        _ => return None,
    };
    Some(ValidationError::new(
        "node.dir",
        format!("{}: {reason}", dir.display()),
    ))
}

fn web(
    asked: &config::Web,
    component: &config::Component,
    dir: &Path,
    at: impl Fn(&PathBuf) -> PathBuf,
) -> Result<Option<Web>, ValidationError> {
    let Some(listen) = asked.listen else {
        return Ok(None);
    };
    let files = match (&asked.certificate, &asked.key) {
        (Some(certificate), Some(key)) => CertificateFiles {
            certificate: at(certificate),
            key: at(key),
            chain: None,
        },
        _ => CertificateFiles {
            certificate: at(&component.certificate),
            key: at(&component.key),
            chain: component.chain.as_ref().map(&at),
        },
    };
    let certificate = Certificate::read(files)
        .map_err(|reason| ValidationError::new("web.certificate", reason))?;
    let passwords = asked.passwords.as_ref();
    Ok(Some(Web {
        listen,
        certificate,
        passwords: passwords.map_or_else(|| dir.join(PASSWORDS), at),
    }))
}

fn sealing_key(path: &Path) -> Result<SealingKey, ValidationError> {
    let invalid = |reason: &str| {
        ValidationError::new(
            "cluster.sealing_key",
            format!("{}: {reason}", path.display()),
        )
    };
    let content = bounded::read(path, bounded::MAX_BYTES).map_err(|it| invalid(&it.to_string()))?;
    let mut key = Box::new([0; 32]);
    if content.len() == key.len() {
        key.copy_from_slice(&content);
        return Ok(SealingKey::new(key));
    }
    let wrong = || invalid("must contain 32 bytes or 64 hexadecimal digits");
    let digits = xmpp_files::text::decode(&content).map_err(|_| wrong())?;
    let digits = digits.trim().as_bytes();
    if digits.len() != 2 * key.len() {
        return Err(wrong());
    }
    HEXLOWER_PERMISSIVE
        .decode_mut(digits, &mut *key)
        .map_err(|_| wrong())?;
    Ok(SealingKey::new(key))
}

/// `sun_path` is 108 bytes on Linux, 104 elsewhere, with a final zero.
const MAX_SOCKET_PATH_BYTES: usize = 100;

#[cfg(test)]
mod tests;
