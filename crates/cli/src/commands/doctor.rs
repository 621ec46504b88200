//! `xmpp doctor` finds faults in a deployment and tells how to fix them, see [`xmpp_doctor`].
//!
//! It asks the local node if there is one, and the other nodes that this one knows. From another
//! machine a domain is enough. It changes nothing. Exit code 0: nothing but notices; 1: faults or
//! warnings; 3: nothing could be reached.

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use rustls::ClientConfig;
use xmpp_admin::connection::Endpoint;
use xmpp_admin::progress::step;
use xmpp_doctor::Platform;
use xmpp_doctor::observe::{Files, Role, Scope, observe, roots_of};
use xmpp_doctor::report::Report;
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::call;
use xmpp_node_api::config::{Config, validate_domain, validate_served_domain};
use xmpp_node_api::dns_name;

use crate::prompt::interpretations;
use crate::target::Target;
use crate::{Answer, Failure, Output};
use xmpp_base::runtime::config_file;
use xmpp_base::security::tls::{PeerFiles, PeerIdentity, TlsClient, Trust};

/// Finds faults and tells how to fix them. Exits with 1 if there is a fault or a warning, and with
/// 3 if nothing could be reached.
#[derive(Debug, Args)]
pub(super) struct DoctorCommand {
    /// XMPP domain to check [default: the node's domain]. To run the check from another machine,
    /// you need only this option.
    #[arg(long, value_name = "DOMAIN", value_parser = domain)]
    domain: Option<String>,
    /// DNS name of the SRV records for bridges, as in `callbridge --srv` [default:
    /// `_xmpp-component._tcp.DOMAIN`].
    #[arg(long, value_name = "OWNER", value_parser = srv)]
    srv: Option<String>,
    /// Configuration file of the node to check. The node's certificate is used to query the other
    /// members.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// DNS server to query. Repeat the option to compare servers [default: the system's
    /// resolvers].
    #[arg(long, value_name = "IP[:PORT]", value_parser = dns_server)]
    dns: Vec<SocketAddr>,
    /// PEM file with the CAs that bridges and clients trust. If omitted, certificates are not
    /// verified against a CA.
    #[arg(long, value_name = "FILE")]
    trust: Option<PathBuf>,
    /// Admin port of another node. Can be repeated. Requires either --config or all of
    /// --certificate, --key and --ca.
    #[arg(long, value_name = "HOST[:PORT]", value_parser = member)]
    member: Vec<HostPort>,
    /// Test the handshake of this bridge without disturbing its current connection. Requires
    /// --secret-file and --trust.
    #[arg(long, value_name = "NAME", requires_all = ["secret_file", "trust"], value_parser = bridge)]
    bridge: Option<String>,
    /// File with the bridge's secret, or `-` for standard input.
    #[arg(long, value_name = "FILE", requires = "bridge")]
    secret_file: Option<PathBuf>,
    /// Server that the bridge connects to. Can be repeated [default: DNS discovery].
    #[arg(long, value_name = "HOST[:PORT]", requires = "bridge", value_parser = server)]
    server: Vec<HostPort>,
    /// Test federation between --domain and this remote domain, in both directions. Requires
    /// access to a node.
    #[arg(long, value_name = "REMOTE")]
    federation: Option<String>,
}

impl DoctorCommand {
    pub(super) async fn execute(self, target: &Target, output: Output) -> Result<Answer, Failure> {
        let scope = self.scope(target)?;
        let mut progress = |stage: &str| step(format_args!("{stage} ..."));
        let report = Report::of(&observe(scope, &mut progress).await, &Platform::current());
        let answer = Answer::of(output, &report, || report.text())?;
        Ok(Answer {
            found: report.found(),
            unreached: !report.looked_at.reached,
            ..answer
        })
    }

    fn scope(self, target: &Target) -> Result<Scope, Failure> {
        let (file, configured) = match self.config {
            Some(file) => (Some(file.clone()), Some(Configured::read(&file))),
            None => {
                // A check from another machine must not report nodes that happen to run here.
                let found = target
                    .configuration()
                    .map(|file| (Configured::read(&file), file))
                    .filter(|(found, _)| target.is_named() || found.serves(self.domain.as_deref()));
                found.map_or((None, None), |(found, file)| (Some(file), Some(found)))
            }
        };

        let names_records = self.domain.is_some() || self.srv.is_some() || !self.dns.is_empty();
        let mut scope = Scope {
            is_pod_view: Platform::current() != Platform::Hosts && !names_records,
            srv: self.srv,
            members: self.member,
            dns: self.dns,
            servers: self.server,
            federation: self.federation.map(|remote| call::TryFederation {
                remote,
                local: self.domain.clone(),
            }),
            identity: target.identity()?,
            ..Scope::default()
        };
        if let Some(trust) = &self.trust {
            let roots =
                roots_of(trust).map_err(|reason| Failure::Usage(format!("--trust {reason}")))?;
            scope.roots = Some(roots);
        }
        if let (Some(bridge), Some(file)) = (self.bridge, &self.secret_file) {
            let read = interpretations(file)?;
            scope.role = Some(Role {
                bridge,
                secret: read.first.as_str().into(),
                former_secret: read.former.map(|secret| secret.as_str().into()),
            });
        }
        let mut socket = None;
        if let (Some(path), Some(configured)) = (file, configured) {
            scope.configuration = Some((path.display().to_string(), configured.faults));
            if let Some((config, base)) = configured.config {
                socket = Some(socket_path(&config, &base));
                scope.identity = scope.identity.or_else(|| identity(&config, &base));
                scope.files = files(&config, &base);
                scope.domain = Some(config.xmpp.domain);
            }
        }
        scope.domain = self.domain.or(scope.domain);
        let outside = scope.domain.is_some() && !target.is_named();
        scope.node = match socket {
            Some(socket) if !target.is_named() => Some(Endpoint::Socket(socket)),
            // A check from another machine needs no local node.
            _ if outside && !target.default_socket_exists() => None,
            _ => Some(target.endpoint()?),
        };
        if !scope.members.is_empty() && scope.identity.is_none() {
            let reason =
                "--member needs --certificate, --key and --ca, or a --config file that sets them";
            return Err(Failure::Usage(reason.to_owned()));
        }
        Ok(scope)
    }
}

/// A configuration file, or what is wrong with it.
struct Configured {
    config: Option<(Config, PathBuf)>,
    faults: Vec<xmpp_node_api::config::ValidationError>,
}

impl Configured {
    /// Whether the node serves this domain; without a domain every node does.
    fn serves(&self, domain: Option<&str>) -> bool {
        let own = self.config.as_ref().map(|(config, _)| &*config.xmpp.domain);
        domain.is_none_or(|domain| own == Some(domain))
    }

    fn read(path: &Path) -> Self {
        match config_file::read(path) {
            Ok(config) => {
                let base = path.parent().unwrap_or_else(|| Path::new("")).to_owned();
                let faults = config.validation_errors();
                Self {
                    config: Some((config, base)),
                    faults,
                }
            }
            Err(error) => Self {
                config: None,
                faults: error.faults,
            },
        }
    }
}

fn socket_path(config: &Config, base: &Path) -> PathBuf {
    let named = config.admin.socket.as_ref().map(|path| base.join(path));
    named.unwrap_or_else(|| base.join(&config.node.dir).join("admin.sock"))
}

/// The certificate of a node is enough to read the status of other nodes. Faults of the certificate
/// are found by another check.
fn identity(config: &Config, base: &Path) -> Option<Arc<ClientConfig>> {
    let peer = &config.peer;
    let files = PeerFiles {
        certificate: base.join(&peer.certificate),
        key: base.join(&peer.key),
        trust: Trust::Ca(base.join(peer.ca.as_ref()?)),
        role: None,
    };
    Some(TlsClient::load(&files).ok()?.config(None))
}

fn files(config: &Config, base: &Path) -> Vec<Files> {
    let component = &config.component;
    let peer = &config.peer;
    let mut files = vec![Files {
        section: "component",
        certificate: base.join(&component.certificate),
        key: base.join(&component.key),
        chain: component.chain.as_ref().map(|path| base.join(path)),
        ca: None,
        name: config.xmpp.domain.clone(),
        pinned: false,
    }];
    // With `peer.trust` one certificate may serve both ports.
    if peer.ca.is_some() || peer.certificate != component.certificate {
        files.push(Files {
            section: "peer",
            certificate: base.join(&peer.certificate),
            key: base.join(&peer.key),
            chain: None,
            ca: peer.ca.as_ref().map(|path| base.join(path)),
            name: match &peer.ca {
                Some(_) => PeerIdentity::node(&config.node.name).uri(),
                None => peer.advertise.host().to_owned(),
            },
            pinned: peer.trust.is_some(),
        });
    }
    files
}

fn domain(text: &str) -> Result<String, String> {
    let text = dns_name::normal(text);
    match validate_served_domain(&text) {
        None => Ok(text),
        Some(reason) => Err(reason.to_owned()),
    }
}

fn srv(text: &str) -> Result<String, String> {
    let text = dns_name::normal(text);
    let labels: Vec<&str> = text.splitn(3, '.').collect();
    match labels[..] {
        [service, proto, domain] if service.starts_with('_') && proto.starts_with('_') => {
            validate_domain(domain).map_or(Ok(()), |reason| Err(reason.to_owned()))?;
            Ok(text)
        }
        _ => Err("must be an SRV name, such as _xmpp-component._tcp.example.test".to_owned()),
    }
}

fn bridge(text: &str) -> Result<String, String> {
    if text.contains('.') {
        return Err("must be the bridge name without the domain".to_owned());
    }
    domain(text)
}

fn dns_server(text: &str) -> Result<SocketAddr, String> {
    let ip = || text.parse::<IpAddr>().map(|ip| SocketAddr::new(ip, 53));
    text.parse()
        .or_else(|_| ip())
        .map_err(|_| "must be an IP address with an optional port, such as 192.0.2.1:53".to_owned())
}

fn member(text: &str) -> Result<HostPort, String> {
    HostPort::parse_or_port(text, 8443).map_err(|error| error.to_string())
}

fn server(text: &str) -> Result<HostPort, String> {
    HostPort::parse_or_port(text, 5223).map_err(|error| error.to_string())
}
