//! Other servers for `xmpp-bench --beside`, on loopback: Prosody and ejabberd as Debian packages
//! them, and two lower bounds, the relay of bytes and the bare log.
//!
//! Only the bare log replicates, and only it and the archives wait for a disk. The servers load
//! only the modules that the measurements need, have no shapers, and show the same kind of
//! certificate as our nodes. Their limits are lifted and their databases ask for no password. That
//! favours them and not our nodes, and an installation for such a load must lift the limits too.

mod bare_log;
mod ejabberd;
mod postgresql;
mod prosody;
pub mod relay;

use std::cell::RefCell;
use std::fs::{self, File};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use clap::ValueEnum;
use tempfile::TempDir;
use tokio::time::sleep;
use xmpp_demo::pki::Pki;
use xmpp_demo::site::DOMAIN;

use self::postgresql::Postgresql;
use crate::company::Company;
use crate::population::Population;
use crate::server::Ports;

/// A server to compare with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Peer {
    /// Three nodes of ejabberd that form a cluster.
    EjabberdCluster,
    /// One ejabberd.
    Ejabberd,
    /// The same with its HTTP API in place of the port for bridges without TLS.
    #[value(skip)]
    EjabberdApi,
    /// One Prosody.
    Prosody,
    /// The same with a write-ahead log for its archive, which no setting of Prosody 0.12 gives.
    #[value(skip)]
    ProsodyWal,
    /// A process that only copies bytes between two bridges.
    Relay,
    /// Two relays, a leader and a follower, that both sync the bytes before they are delivered.
    BareLog,
}

impl Peer {
    /// The name in results.
    pub const fn name(self) -> &'static str {
        match self {
            Self::EjabberdCluster => "ejabberd, three nodes",
            Self::Ejabberd | Self::EjabberdApi => "ejabberd",
            Self::Prosody => "Prosody",
            Self::ProsodyWal => "Prosody, WAL",
            Self::Relay => "relay of bytes",
            Self::BareLog => "bare log",
        }
    }

    pub(crate) const fn package(self) -> Option<&'static str> {
        match self {
            Self::EjabberdCluster | Self::Ejabberd | Self::EjabberdApi => Some("ejabberd"),
            Self::Prosody | Self::ProsodyWal => Some("prosody"),
            Self::Relay | Self::BareLog => None,
        }
    }

    /// With `archives`, ejabberd keeps every message in PostgreSQL, and Prosody in SQLite. A
    /// `company` needs them.
    pub(crate) async fn start(
        self,
        bridges: &[String],
        archives: bool,
        population: Population,
        company: Option<&Company>,
        link: Option<&Link<'_>>,
    ) -> Result<Running> {
        let dir = tempfile::tempdir()?;
        let pki = Pki::create(&dir.path().join("pki"))?;
        pki.issue_component(&[DOMAIN.to_owned()], &[])?;
        if let Some(link) = link {
            for file in ["component.crt", "component.key", "public-ca.crt"] {
                fs::copy(link.pki.path(file), pki.path(file))?;
            }
        }
        let clustered = self == Self::EjabberdCluster;
        let mut nodes = Vec::new();
        // All nodes have the same ports, each on its own address.
        let [tls, plain, client, distribution, sql] = free_ports()?;
        let database = match archives && matches!(self, Self::Ejabberd | Self::EjabberdApi) {
            true => Some(Postgresql::start(sql, ejabberd::SCHEMA, company.is_some()).await?),
            false => None,
        };
        let count = match self {
            Self::EjabberdCluster => 3,
            Self::BareLog => 2,
            Self::Ejabberd | Self::EjabberdApi | Self::Prosody | Self::ProsodyWal | Self::Relay => {
                1
            }
        };
        for number in 1..=count {
            let at = |port| SocketAddr::from(([127, 0, 0, number], port));
            let site = Site {
                dir: &dir.path().join(number.to_string()),
                ports: Ports {
                    tls: at(tls),
                    plain: at(plain),
                    client: at(client),
                },
                certificate: &pki.path("component.crt"),
                key: &pki.path("component.key"),
                ca: &pki.public_ca(),
                bridges,
                archives,
                has_api: self == Self::EjabberdApi,
                population,
                company,
                database: database.as_ref(),
                domain: link.map_or(DOMAIN, |link| link.domain),
                link,
            };
            fs::create_dir(site.dir)?;
            let (command, ready) = match self {
                Self::EjabberdCluster | Self::Ejabberd | Self::EjabberdApi => (
                    ejabberd::command(&site, clustered.then_some(distribution))?,
                    ejabberd::READY,
                ),
                Self::Prosody => (prosody::command(&site)?, ""),
                Self::ProsodyWal => {
                    prosody::use_write_ahead_log(site.dir)?;
                    (prosody::command(&site)?, "")
                }
                Self::Relay => (relay::command(&site, None)?, ""),
                Self::BareLog => (relay::command(&site, Some(distribution))?, ""),
            };
            nodes.push(RefCell::new(Node {
                command,
                ready,
                ports: site.ports,
                serves_clients: self.package().is_some(),
                log: site.dir.join("output"),
                process: None,
            }));
        }
        let running = Running {
            ca: pki.public_ca(),
            nodes,
            database,
            _dir: dir,
        };
        for node in 0..running.nodes.len() {
            running.start(node).await?;
        }
        Ok(running)
    }
}

/// How a peer federates with one other server on loopback.
pub(crate) struct Link<'a> {
    /// Has a certificate for both.
    pub(crate) pki: &'a Pki,
    pub(crate) domain: &'static str,
    pub(crate) port: u16,
    pub(crate) remote: &'static str,
    pub(crate) remote_port: u16,
}

/// What the configuration of a node is made of.
struct Site<'a> {
    dir: &'a Path,
    ports: Ports,
    certificate: &'a Path,
    key: &'a Path,
    ca: &'a Path,
    bridges: &'a [String],
    archives: bool,
    has_api: bool,
    population: Population,
    company: Option<&'a Company>,
    database: Option<&'a Postgresql>,
    /// The domain of the users.
    domain: &'static str,
    link: Option<&'a Link<'a>>,
}

/// A running peer. Dropping it ends its processes and removes its files.
pub(crate) struct Running {
    pub(crate) ca: PathBuf,
    nodes: Vec<RefCell<Node>>,
    database: Option<Postgresql>,
    _dir: TempDir,
}

impl Running {
    pub(crate) fn pids(&self) -> Vec<u32> {
        self.nodes
            .iter()
            .filter_map(|node| node.borrow().process.as_ref().map(Child::id))
            .chain(self.database.iter().flat_map(Postgresql::pids))
            .collect()
    }

    pub(crate) fn ports(&self) -> Vec<Ports> {
        self.nodes.iter().map(|node| node.borrow().ports).collect()
    }

    pub(crate) fn kill(&self, node: usize) {
        self.nodes[node].borrow_mut().kill();
    }

    /// Starts a node, and waits until it can be used.
    pub(crate) async fn start(&self, node: usize) -> Result<()> {
        let (node, deadline) = (&self.nodes[node], Instant::now() + START);
        node.borrow_mut().spawn()?;
        while !node.borrow_mut().is_ready(deadline)? {
            sleep(Duration::from_millis(50)).await;
        }
        Ok(())
    }
}

struct Node {
    command: Command,
    /// What it prints once it can be used, if open ports do not prove that.
    ready: &'static str,
    ports: Ports,
    serves_clients: bool,
    log: PathBuf,
    process: Option<Child>,
}

impl Node {
    fn spawn(&mut self) -> Result<()> {
        let log = File::create(&self.log)?;
        let spawned = self
            .command
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn();
        let program = self.command.get_program().display();
        self.process = Some(spawned.with_context(|| format!("{program} is not installed"))?);
        Ok(())
    }

    fn is_ready(&mut self, deadline: Instant) -> Result<bool> {
        let runs = matches!(self.process.as_mut().map(Child::try_wait), Some(Ok(None)));
        let (program, log) = (
            self.command.get_program().display(),
            fs::read_to_string(&self.log)?,
        );
        ensure!(
            runs && Instant::now() < deadline,
            "{program} does not start:\n{log}"
        );
        let open = |port| TcpStream::connect(port).is_ok();
        let Ports { tls, plain, client } = self.ports;
        let listens = || open(plain) && open(tls) && (!self.serves_clients || open(client));
        Ok(log.contains(self.ready) && listens())
    }

    fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            // An error means that it has ended.
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.kill();
    }
}

pub(crate) fn free_ports<const N: usize>() -> Result<[u16; N]> {
    let (mut ports, mut held) = ([0; N], Vec::new());
    for port in &mut ports {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        *port = listener.local_addr()?.port();
        held.push(listener);
    }
    Ok(ports)
}

/// The longest start of a node, which may load thousands of rooms, on a machine that is also
/// compiling.
const START: Duration = Duration::from_secs(300);
