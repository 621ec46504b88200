//! A server under measurement: a cluster of ours, or a peer. Loads see no difference between them.
//!
//! Each has the bridges `cb1`, `cb2` and so on, [`USERS`] users or a crowd of them, and chat rooms.
//! No limit of a server slows a load down, except that a company gets our default limits.

mod access;
mod faults;
mod federated;
mod limits;
mod populated;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, LazyLock, OnceLock};
use std::time::Duration;

use anyhow::{Context as _, Result};
use callbridge::{Config, Secret, Security, Servers};
use clap::ValueEnum;
use tokio::sync::OnceCell;
use tokio::time::sleep;
use xmpp_demo::site::{DOMAIN, Site};
use xmpp_node_api::admin::{Chat, Request, Upload};
use xmpp_tests::client::{Client, Clients};
use xmpp_tests::crowd::{PASSWORD, USERS, crowd, put_user, user};
use xmpp_tests::lab::{Lab, until};
use xmpp_tests::measure::{Threads, resident};

pub(crate) use self::access::Access;
use self::limits::Limits;
use crate::load::{self, Ends, Load, Measured};
use crate::measure::{COUNTS, Meter, Spent};
use crate::peers::Running;

/// A running server. Dropping it ends its processes and removes its files.
pub struct Server {
    /// The name in results.
    pub name: String,
    /// The version of its program.
    pub version: String,
    /// The ports of each node.
    pub nodes: Vec<Ports>,
    /// The server with which this one federates. It counts as a part of this one in all
    /// measurements of cost.
    pub(crate) partner: Option<Box<Self>>,
    kind: Kind,
    pairs: usize,
    ca: PathBuf,
    clients: OnceCell<Arc<Clients>>,
    /// See [`Self::write_off`].
    written_off: OnceLock<usize>,
}

enum Kind {
    Ours(Box<Lab>),
    Peer(Running),
}

/// Where a node listens.
#[derive(Debug, Clone, Copy)]
pub struct Ports {
    /// Bridges, direct TLS.
    pub tls: SocketAddr,
    /// Bridges, without TLS.
    pub plain: SocketAddr,
    /// Clients, direct TLS.
    pub client: SocketAddr,
}

/// How bridges connect. Clients always use TLS, and so do our nodes among themselves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Transport {
    /// Direct TLS.
    Tls,
    /// Plain text.
    Plain,
}

impl Server {
    /// Starts a cluster of this program, for so many pairs of bridges.
    ///
    /// # Errors
    /// If it does not start.
    pub async fn ours(binary: &Path, nodes: u8, pairs: u8) -> Result<Self> {
        Self::start(binary, nodes, pairs, false, Limits::Lifted, |_| {
            String::new()
        })
        .await
    }

    /// Starts three nodes with all services for chat. They have a port for browsers in place of
    /// that for bridges without TLS.
    ///
    /// # Errors
    /// If they do not start.
    pub async fn chatting(binary: &Path, pairs: u8) -> Result<Self> {
        let server = Self::start(binary, 3, pairs, true, Limits::Lifted, |_| String::new()).await?;
        server.enable_chat().await?;
        Ok(server)
    }

    async fn enable_chat(&self) -> Result<()> {
        self.set_chat(None).await
    }

    /// Enables all services for chat. Messages that are older than `archive_days` expire at once.
    pub(crate) async fn set_chat(&self, archive_days: Option<u32>) -> Result<()> {
        let lab = self.lab().context("the cluster is ours")?;
        let upload = Upload {
            url: format!("https://{DOMAIN}"),
            daily_bytes: Some(4 << 30),
            ..Upload::default()
        };
        let chat = Request::SetChat(Box::new(Chat {
            archive_days,
            archive_daily_bytes: Some(1 << 40),
            upload: Some(upload),
            ..Chat::default()
        }));
        lab.cluster.call(0, &chat).await?;
        Ok(())
    }

    async fn start(
        binary: &Path,
        nodes: u8,
        pairs: u8,
        has_browsers: bool,
        limits: Limits,
        sections: fn(&Site) -> String,
    ) -> Result<Self> {
        let pairs = usize::from(pairs);
        let tune = move |config: &mut xmpp_node_api::config::Config| {
            limits.apply(config);
            if let Some(clients) = &mut config.clients {
                // The first release refuses the keys for browsers. That frees their port.
                clients.anonymous = false;
                config.component.plain_listen = clients.websocket_listen.take_if(|_| !has_browsers);
            }
        };
        let lab = Lab::with_sections(binary, nodes, bridges(pairs), tune, sections).await?;
        let nodes = lab.cluster.sites().iter().map(|site| Ports {
            tls: site.addresses.component,
            plain: site.addresses.websocket,
            client: site.addresses.client_direct,
        });
        Ok(Self {
            name: OURS.to_owned(),
            version: version(binary),
            nodes: nodes.collect(),
            partner: None,
            pairs,
            ca: lab.cluster.pki().public_ca(),
            clients: OnceCell::new(),
            written_off: OnceLock::new(),
            kind: Kind::Ours(Box::new(lab)),
        })
    }

    /// The cluster, if it is ours.
    pub fn lab(&self) -> Option<&Lab> {
        match &self.kind {
            Kind::Ours(lab) => Some(lab),
            Kind::Peer(_) => None,
        }
    }

    /// The process id of each node, and those of its database server.
    pub fn pids(&self) -> Vec<u32> {
        self.sides().flat_map(Self::own_pids).collect()
    }

    /// Like [`Self::pids`], without the processes of the server's partner.
    pub(crate) fn own_pids(&self) -> Vec<u32> {
        match &self.kind {
            Kind::Ours(lab) => self
                .members()
                .filter_map(|node| Some(lab.cluster.process(node)?.pid()))
                .collect(),
            Kind::Peer(running) => running.pids(),
        }
    }

    /// The memory of each node, in bytes.
    pub fn memory(&self) -> impl Iterator<Item = u64> {
        self.pids().into_iter().filter_map(resident)
    }

    /// The node of the first bridge or client: the leader, where there is one.
    ///
    /// # Errors
    /// If our cluster is not whole.
    pub async fn first(&self) -> Result<usize> {
        match self.lab() {
            Some(lab) => lab.leader().await,
            None => Ok(0),
        }
    }

    /// The configuration of a bridge that tries this node first, and then the following ones.
    pub fn bridge(&self, name: &str, node: usize, transport: Transport) -> Config {
        let (security, port): (_, fn(&Ports) -> SocketAddr) = match transport {
            Transport::Tls => (
                Security::Tls {
                    ca: self.ca.clone(),
                },
                |ports| ports.tls,
            ),
            Transport::Plain => (Security::LoopbackOnly, |ports| ports.plain),
        };
        let mut known = self.lab().into_iter().flat_map(|lab| lab.cluster.bridges());
        let secret = known
            .find(|bridge| bridge.name == name)
            .map_or(PASSWORD, |bridge| &bridge.secret);
        let nodes = self.nodes.iter().cycle().skip(node).take(self.nodes.len());
        Config {
            servers: Servers::List(nodes.map(|ports| port(ports).into()).collect()),
            // No peer offers XEP-0198 to components.
            management: self.lab().is_some(),
            ..Config::new(name, DOMAIN, Secret::text(secret), security)
        }
    }

    /// All pairs of bridges. The two of a pair are on different nodes, so that stanzas cross nodes,
    /// as most do in a cluster.
    ///
    /// # Errors
    /// As [`first`](Self::first).
    pub async fn bridge_pairs(&self, transport: Transport) -> Result<Ends> {
        let placed = bridges(self.pairs).into_iter().zip(self.first().await?..);
        Ok(Ends::Bridges(
            placed
                .map(|(name, node)| self.bridge(&name, node, transport))
                .collect(),
        ))
    }

    /// As many pairs of clients, on the same nodes.
    ///
    /// # Errors
    /// If a client is refused.
    pub async fn client_pairs(&self) -> Result<Ends> {
        let first = self.first().await?;
        let clients = crowd(2 * self.pairs, async |number| {
            self.client(first + number).await
        });
        Ok(Ends::Clients(clients.await?))
    }

    /// What all clients of this server share. The first call logs each user in once, which causes
    /// the costs that occur only once.
    ///
    /// # Errors
    /// If a user is refused.
    pub async fn clients(&self) -> Result<&Arc<Clients>> {
        let prepare = async || {
            let all = Arc::new(Clients::new(&self.ca, PASSWORD)?);
            if let Some(lab) = self.lab() {
                crowd(USERS, async |number| put_user(lab, &user(number)).await).await?;
                lab.agree(|_| true).await?;
            }
            crowd(USERS, async |number| {
                let to = self.nodes[number % self.nodes.len()].client;
                all.connect(to).await?.log_in(&user(number)).await
            })
            .await?;
            Ok(all)
        };
        self.clients.get_or_try_init(prepare).await
    }

    /// A new client with a session, and its address. Numbers beyond the last node begin again with
    /// the first.
    ///
    /// # Errors
    /// If it is refused.
    pub async fn client(&self, node: usize) -> Result<(String, Client)> {
        let all = self.clients().await?;
        let to = self.nodes[node % self.nodes.len()].client;
        all.session(to, all.next_number()).await
    }

    /// Like [`Self::client`], for the user with this number.
    pub(crate) async fn client_of(&self, user: usize, node: usize) -> Result<(String, Client)> {
        let all = self.clients().await?;
        let to = self.nodes[node % self.nodes.len()].client;
        all.session(to, all.next_number() * all.users + user).await
    }

    /// Whether each store has synced all records. The peers store a message before they deliver it.
    pub(crate) async fn has_stored_all(&self) -> Result<bool> {
        for lab in self.sides().filter_map(Self::lab) {
            let mut stores = Vec::new();
            for node in self.members() {
                let store = lab.status(node).await?.store;
                stores.push(store.context("a node has no store")?);
            }

            let last = stores.iter().map(|store| store.last).max();
            if stores.iter().any(|store| Some(store.cursor) < last) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The file of the CA that its certificates come from.
    pub fn ca(&self) -> &Path {
        &self.ca
    }

    /// Switches the chat rooms on, and returns their domain.
    ///
    /// # Errors
    /// If this build has none.
    pub async fn rooms(&self) -> Result<String> {
        let domain = format!("conference.{DOMAIN}");
        if let Some(lab) = self.lab() {
            let serve = Request::ServeRooms {
                domain: Some(domain.clone()),
                creators: Vec::new(),
                owners: Vec::new(),
            };
            lab.cluster.call(0, &serve).await?;
        }
        Ok(domain)
    }

    /// Measures a load for so long, and what the server spends on it.
    ///
    /// # Errors
    /// If a bridge is not registered in time.
    pub async fn carry(
        &self,
        ends: Ends,
        load: Load,
        during: Duration,
    ) -> Result<(Measured, Spent)> {
        // A short measurement is one of many on a server that is warm already.
        let warm_up = (during / 5).min(Duration::from_secs(1));
        // The test whether `perf` works must not fall into the measurement.
        LazyLock::force(&COUNTS);
        let (measured, spent) = load::run(ends, load, warm_up, async {
            let meter = Meter::start(self.pids());
            sleep(during).await;
            meter.stop()
        })
        .await?;
        Ok((measured, spent()))
    }

    /// The share of a core that a node takes on average during so long, in per cent.
    pub async fn busy(&self, during: Duration) -> f64 {
        let before = Threads::of(self.pids());
        sleep(during).await;
        100.0 * before.since().div_duration_f64(during) / self.members().count() as f64
    }

    /// Waits until the server has worked off what a load left behind, so that it does not disturb
    /// the next measurement.
    pub async fn calm(&self) {
        // A server that stays busy is measured as it is.
        let _ = until("calm", async || self.busy(GLANCE).await < CALM_PERCENT).await;
    }

    /// Whether it is calm for longer than our stores pause between two steps of indexing.
    pub(crate) async fn stays_calm(&self) -> bool {
        self.lab().is_none() || self.busy(8 * GLANCE).await < CALM_PERCENT
    }
}

fn bridges(pairs: usize) -> Vec<String> {
    (1..=2 * pairs)
        .map(|number| format!("cb{number}"))
        .collect()
}

/// The version of a build of ours.
pub(crate) fn version(binary: &Path) -> String {
    printed(Command::new(binary).arg("--version"))
}

/// What a command prints; nothing if it cannot be run.
fn printed(command: &mut Command) -> String {
    let output = command.output().map(|ran| ran.stdout).unwrap_or_default();
    String::from_utf8_lossy(&output).trim().to_owned()
}

/// The name of the build under test in results.
pub const OURS: &str = "this server";
const GLANCE: Duration = Duration::from_millis(40);
const CALM_PERCENT: f64 = 10.0;
