//! What `xmpp init` and `xmpp join` share: they refuse a directory that has a node, write all files
//! of a new one, and start it.
//!
//! `cluster.json` says which of them has begun and not finished. Only then may it run again, and it
//! keeps what the node has by then.

pub(crate) mod ports;

use std::net::{IpAddr, SocketAddr};

use clap::Args;
use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_base::security::tls::authorities::{
    Authorities, DOMAIN_NODE, INTERNAL_CA, INTERNAL_NODE, NodeKey,
};
use xmpp_node_api::address::HostPort;
use xmpp_node_api::config::validate_name;

use crate::home::cluster_file::{ClusterFile, Unfinished};
use crate::home::node_file::NodeFile;
use crate::home::{Home, interfaces, process};
use crate::{Failure, lifecycle, typed_name};

/// What a host may have other than is guessed.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Name of this node, unique in the cluster [default: the host name].
    #[arg(long, value_parser = typed_name)]
    name: Option<String>,
    /// Interface or IP address to listen on. By default, `xmpp init` uses the interface of the
    /// default route, and `xmpp join` uses the interface that reaches the cluster.
    #[arg(long, value_name = "INTERFACE")]
    listen: Option<String>,
    /// Address that other hosts use to reach this node, if it differs from the listen address.
    #[arg(long, value_name = "HOST[:PORT]")]
    advertise: Option<String>,
    /// Offset added to every port number, so that several nodes can share an address.
    #[arg(long, value_name = "NUMBER", default_value_t = 0, value_parser = clap::value_parser!(u16).range(..=ports::MAX_OFFSET))]
    pub(crate) port_offset: u16,
}

/// The directory of a node that is being set up.
pub(crate) struct Host<'a> {
    pub(crate) home: &'a Home,
    pub(crate) file: NodeFile,
    pub(crate) cluster: ClusterFile,
    pub(crate) name: String,
    /// The address that the options name, or that a member has already.
    pub(crate) address: Option<IpAddr>,
    pub(crate) advertise: Option<HostPort>,
    pub(crate) port_offset: u16,
    /// Whether an earlier run has made the node part of a cluster.
    pub(crate) is_member: bool,
    /// Whether that run has given the cluster another address.
    pub(crate) has_moved: bool,
}

/// The keys and certificates of a new node.
pub(crate) struct Credentials {
    pub(crate) authorities: Authorities,
    pub(crate) key: NodeKey,
    pub(crate) certificate: String,
}

impl<'a> Host<'a> {
    /// Checks the options, and that `command` may use the directory. It changes nothing.
    pub(crate) fn open(
        home: &'a Home,
        options: Options,
        command: Unfinished,
    ) -> Result<Self, Failure> {
        if let Some(rule) = options.name.as_deref().and_then(validate_name) {
            return Err(Failure::Usage(format!("--name {rule}")));
        }
        let found = NodeFile::open(home)?;
        let is_member = home.cluster_id().is_some();
        let has_node = is_member
            || process::holder(home)?.is_some()
            || home.path("state/identity.json").exists()
            || found.as_ref().is_some_and(|it| it.has("xmpp", "domain"));
        match ClusterFile::read(home)?.unfinished {
            None if has_node => return Err(occupied(home)),
            Some(begun) if begun != command && is_member => return Err(occupied(home)),
            _ => {}
        }
        let cluster = ClusterFile {
            clustered: true,
            unfinished: Some(command),
            ..ClusterFile::default()
        };
        let mut file = match (found, &options.name) {
            (Some(file), _) => file,
            (None, Some(name)) => NodeFile::empty(home, name)?,
            (None, None) => NodeFile::open_or_new(home).map_err(|_| {
                Failure::Usage(
                    "the host name is not a valid node name: specify one with --name".to_owned(),
                )
            })?,
        };
        let known = file.text("node", "name").unwrap_or_default().to_owned();
        let name = options.name.unwrap_or_else(|| known.clone());
        if is_member && name != known {
            return Err(occupied(home));
        }
        file.set("node", "name", name.as_str());
        let address = match &options.listen {
            Some(interface) => Some(interfaces::address(home, &[], interface)?),
            None if is_member => socket(&file, "peer").map(|it| it.ip()),
            None => None,
        };
        if let Some(address) = address.filter(IpAddr::is_unspecified) {
            return Err(Failure::Usage(format!(
                "--listen: {address} is not reachable from other hosts; specify an interface or its address"
            )));
        }
        let advertise = options.advertise.map(|text| {
            HostPort::parse_or_port(&text, ports::PEER_PORT + options.port_offset)
                .map_err(|error| Failure::Usage(format!("--advertise: {error}")))
        });
        Ok(Self {
            home,
            file,
            cluster,
            name,
            address,
            advertise: advertise.transpose()?,
            port_offset: options.port_offset,
            is_member,
            has_moved: false,
        })
    }

    /// Writes the files of the node. A member keeps its `credentials`.
    pub(crate) async fn configure(
        &mut self,
        domain: &str,
        address: IpAddr,
        credentials: Option<Credentials>,
    ) -> Result<(), Failure> {
        if lifecycle::is_active(self.home)? {
            lifecycle::stop(self.home).await?;
        }
        let file = &mut self.file;
        for (section, key, socket) in ports::free(address, self.port_offset)? {
            file.set(section, key, socket.to_string());
        }
        let own = SocketAddr::new(address, ports::PEER_PORT + self.port_offset).to_string();
        let advertise = self.advertise.as_ref().map_or(own, ToString::to_string);
        self.has_moved = self.is_member && file.text("peer", "advertise") != Some(&advertise);
        for (section, key, value) in [
            ("xmpp", "domain", domain),
            ("component", "certificate", DOMAIN_NODE.certificate),
            ("component", "key", DOMAIN_NODE.key),
            ("peer", "advertise", &advertise),
            ("peer", "certificate", INTERNAL_NODE.certificate),
            ("peer", "key", INTERNAL_NODE.key),
            ("peer", "ca", INTERNAL_CA.certificate),
            ("cluster", "ca_dir", "."),
        ] {
            file.set(section, key, value);
        }
        // This comes first, so that the command may be repeated whatever else is written.
        self.cluster.save(self.home)?;
        if let Some(it) = credentials {
            let dir = self.home.dir();
            let installed = it
                .authorities
                .install(dir, domain, &it.key, &it.certificate);
            installed.map_err(failed)?;
        }
        file.save()
    }

    /// Starts the node as `xmpp enable` does.
    pub(crate) async fn start(&self) -> Result<AdminClient, Failure> {
        lifecycle::check(self.home)?;
        let client = lifecycle::client(self.home);
        lifecycle::start(self.home, &client).await?;
        Ok(client)
    }

    /// From now on the directory has a node like any other.
    pub(crate) fn finish(&mut self) -> Result<(), Failure> {
        self.cluster.unfinished = None;
        self.cluster.save(self.home)
    }

    /// The URL of the node's web pages.
    pub(crate) fn web_pages(&self) -> String {
        let address = self.file.text("web", "listen").unwrap_or_default();
        format!("https://{address}")
    }
}

fn socket(file: &NodeFile, section: &str) -> Option<SocketAddr> {
    file.text(section, "listen")?.parse().ok()
}

pub(crate) fn occupied(home: &Home) -> Failure {
    Failure::refused(
        format!(
            "{} already contains a node; nothing was changed",
            home.dir().display()
        ),
        "run `xmpp` to see the node's settings, `xmpp invite` to add hosts, or `xmpp reset` to delete the node; to use another directory, pass --node",
    )
}

/// The failure of a step after the node's files were written.
pub(crate) fn unfinished(failure: Failure) -> Failure {
    let mut error = failure.as_error();
    error.fix = error
        .fix
        .map(|fix| format!("{fix}; then repeat this command to resume"));
    Failure::Client(ClientError::Refused(error))
}

pub(crate) fn failed(error: anyhow::Error) -> Failure {
    Failure::Local(format!("{error:#}"))
}
