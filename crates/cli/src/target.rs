//! The options that name the node to talk to: its unix socket, its directory, or its admin port
//! with a certificate.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use rustls::ClientConfig;
use xmpp_node_api::address::HostPort;

use super::Failure;
use super::home::Home;
use xmpp_admin::connection::{AdminClient, Endpoint};
use xmpp_base::security::tls::{PeerFiles, TlsClient, Trust};

/// Options that name the node. Without them it is the node in the usual directory.
#[derive(Debug, Args)]
pub(super) struct Target {
    /// Unix socket of the node.
    #[arg(long, global = true, value_name = "PATH", conflicts_with_all = ["node", "admin"])]
    socket: Option<PathBuf>,
    /// Directory of the node, which holds its configuration and its socket [env: XMPP_NODE;
    /// default: /var/lib/xmpp].
    #[arg(long, global = true, value_name = "DIR", conflicts_with = "admin")]
    node: Option<PathBuf>,
    /// Admin port of the node. Requires --certificate, --key and --ca.
    #[arg(long, global = true, value_name = "HOST[:PORT]", value_parser = admin_address)]
    admin: Option<HostPort>,
    /// PEM file with a client certificate that has the `admin` or `operator` role.
    #[arg(long, global = true, value_name = "FILE")]
    certificate: Option<PathBuf>,
    /// PEM file with the private key for --certificate.
    #[arg(long, global = true, value_name = "FILE")]
    key: Option<PathBuf>,
    /// PEM file with the cluster's internal CA.
    #[arg(long, global = true, value_name = "FILE")]
    ca: Option<PathBuf>,
}

impl Target {
    /// A client of the node, which refuses a release that is too old.
    pub(super) fn client(&self) -> Result<AdminClient, Failure> {
        Ok(self.client_of_any_release()?.with_release_check())
    }

    /// A client for what must also work before and during the upgrade of an older cluster.
    pub(super) fn client_of_any_release(&self) -> Result<AdminClient, Failure> {
        let client = AdminClient::new(self.endpoint()?);
        Ok(client.with_watchdog().with_interrupt_notices())
    }

    pub(super) fn endpoint(&self) -> Result<Endpoint, Failure> {
        Ok(match &self.admin {
            Some(address) => self.admin_port(address)?,
            None => Endpoint::Socket(self.socket_path()),
        })
    }

    /// Whether an option names the node.
    pub(super) const fn is_named(&self) -> bool {
        self.socket.is_some() || self.node.is_some() || self.admin.is_some()
    }

    pub(super) fn default_socket_exists(&self) -> bool {
        self.socket_path().exists()
    }

    /// Path of the configuration in the node's directory, if there is one.
    pub(super) fn configuration(&self) -> Option<PathBuf> {
        Some(self.set_up()?.path(super::home::node_file::NAME))
    }

    /// The client configuration for admin ports, if a certificate was given.
    pub(super) fn identity(&self) -> Result<Option<Arc<ClientConfig>>, Failure> {
        match (&self.certificate, &self.key, &self.ca) {
            (None, None, None) => Ok(None),
            _ => self.show().map(Some),
        }
    }

    /// The directory of the node, for commands that work on it.
    pub(super) fn home(&self) -> Result<Home, Failure> {
        match self.is_local() {
            true => Ok(Home::new(self.dir())),
            false => Err(Failure::Usage(
                "this command requires the node's directory: use --node instead of --socket or --admin".to_owned(),
            )),
        }
    }

    /// The directory of the node, if the options name no port or socket and the node was configured
    /// there by `xmpp domain` and the like.
    pub(super) fn set_up(&self) -> Option<Home> {
        self.is_local()
            .then(|| Home::new(self.dir()))
            .filter(Home::is_set_up)
    }

    /// Whether the node may be on another host.
    pub(super) const fn is_remote(&self) -> bool {
        self.admin.is_some()
    }

    const fn is_local(&self) -> bool {
        self.socket.is_none() && self.admin.is_none()
    }

    /// The directory of the node.
    pub(super) fn dir(&self) -> PathBuf {
        // With an `env` attribute, clap would refuse every option that conflicts with --node.
        let named = self.node.clone();
        let named = named.or_else(|| std::env::var_os("XMPP_NODE").map(PathBuf::from));
        named.unwrap_or_else(|| Path::new(DEFAULT_DIR).to_owned())
    }

    /// The directory with the node's files: that of its socket if only the socket is named.
    pub(super) fn files_dir(&self) -> PathBuf {
        let beside = self.socket.as_deref().and_then(Path::parent);
        beside.map_or_else(|| self.dir(), Path::to_owned)
    }

    /// Whether the options contain everything that admin ports need.
    pub(super) const fn has_certificate(&self) -> bool {
        self.certificate.is_some() && self.key.is_some() && self.ca.is_some()
    }

    /// A client of another node.
    pub(super) fn of_admin(&self, address: &HostPort) -> Result<AdminClient, Failure> {
        self.admin_port(address).map(AdminClient::new)
    }

    fn socket_path(&self) -> PathBuf {
        match (&self.socket, self.set_up()) {
            (Some(socket), _) => socket.clone(),
            (None, Some(home)) => home.socket(),
            (None, None) => self.dir().join("admin.sock"),
        }
    }

    fn admin_port(&self, address: &HostPort) -> Result<Endpoint, Failure> {
        let config = self.show()?;
        Ok(Endpoint::Tls {
            address: address.clone(),
            config,
        })
    }

    fn show(&self) -> Result<Arc<ClientConfig>, Failure> {
        let needed = |file: &Option<PathBuf>, flag: &str| {
            let missing =
                || Failure::Usage(format!("connecting to an admin port requires {flag} FILE"));
            file.clone().ok_or_else(missing)
        };
        let files = PeerFiles {
            certificate: needed(&self.certificate, "--certificate")?,
            key: needed(&self.key, "--key")?,
            trust: Trust::Ca(needed(&self.ca, "--ca")?),
            role: None,
        };
        let client = TlsClient::load(&files).map_err(|faults| {
            let faults = faults
                .iter()
                .map(|fault| format!("--{fault}"))
                .collect::<Vec<_>>();
            Failure::Usage(faults.join("\n"))
        })?;
        Ok(client.config(None))
    }
}

pub(super) fn admin_address(text: &str) -> Result<HostPort, String> {
    HostPort::parse_or_port(text, 8443).map_err(|error| error.to_string())
}

/// The state directory of images and packages.
const DEFAULT_DIR: &str = "/var/lib/xmpp";
