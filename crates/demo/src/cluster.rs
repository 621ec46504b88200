//! A cluster of real `xmpp-node` processes on loopback, set up as an administrator would do it by
//! hand: certificates, a configuration file for each node, `initialize` on the first node, the
//! others join through it, and bridges are added by the admin API.
//!
//! The demo uses it, and so do tests and benchmarks that kill nodes. All files are below one
//! directory, see [`super::site`]. Dropping the value ends the processes.

mod nodes;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, sleep, timeout};
use xmpp_node_api::admin::{Request, Response};
use xmpp_node_api::config::Config;
use xmpp_node_api::status::NodeStatus;

use super::dns::{DnsServer, bridge_owner};
use super::error::DemoError;
use super::files;
use super::manifest::{Manifest, ManifestBridge};
use super::pki::{Pki, make_private_dir};
use super::process::Process;
use super::settled::role_text;
use super::site::{DOMAIN, Ports, Site, check_free};
use parking_lot::Mutex;
use xmpp_admin::connection::{AdminClient, ClientError, Endpoint};

/// Describes the cluster to set up.
#[derive(Clone)]
pub struct Plan {
    /// Directory of all files; it must be empty or missing.
    pub dir: PathBuf,
    /// The binary with which every node starts, see [`files::find_binary`].
    pub binary: PathBuf,
    /// Number of nodes, 1 to 7.
    pub nodes: u8,
    /// Added to every port.
    pub port_offset: u16,
    /// Bridges with a secret and with SRV records that prefer another node for each.
    pub bridges: Vec<String>,
    /// Bridges with only a secret, for users of the demo.
    pub spares: Vec<String>,
    /// Changes each node's configuration before it is written.
    pub tune: Arc<dyn Fn(&mut Config) + Send + Sync>,
    /// The sections of a node's file that [`Config`] does not have, as TOML.
    pub sections: fn(&Site) -> String,
}

impl Plan {
    /// Three nodes and the bridges of the demo.
    pub fn new(dir: PathBuf, binary: PathBuf) -> Self {
        let names = |names: &[&str]| names.iter().map(|&name| name.to_owned()).collect();
        Self {
            dir,
            binary,
            nodes: 3,
            port_offset: 0,
            bridges: names(&["cb1", "cb2", "cb3"]),
            spares: names(&["spare1", "spare2"]),
            tune: Arc::new(|_| ()),
            sections: |_| String::new(),
        }
    }
}

/// A running cluster.
pub struct Cluster {
    plan: Plan,
    sites: Vec<Site>,
    pki: Pki,
    dns: DnsServer,
    processes: Vec<Mutex<Option<Arc<Process>>>>,
    /// The binary that each node runs from its next start on.
    binaries: Vec<Mutex<PathBuf>>,
    bridges: Vec<ManifestBridge>,
    /// Whether the first node was initialised; from then on every node can join.
    formed: AtomicBool,
    /// The last written `demo.json`.
    published: Mutex<Option<Manifest>>,
}

impl Cluster {
    /// Sets up the cluster and returns once all nodes vote and all bridges are added. Calls
    /// `progress` for each step.
    ///
    /// # Errors
    /// [`DemoError`] names the cause. All started processes are ended.
    pub async fn start(
        plan: Plan,
        progress: &mut (dyn FnMut(&str) + Send),
    ) -> Result<Self, DemoError> {
        files::check_binary(&plan.binary)?;
        let ports = Ports::shifted(plan.port_offset)?;
        files::claim_dir(&plan.dir)?;
        let dir = std::path::absolute(&plan.dir).map_err(DemoError::file(&plan.dir))?;
        let sites: Vec<Site> = (0..plan.nodes)
            .map(|index| Site::new(index, &ports, &dir))
            .collect();
        check_free(ports.dns_address(), &sites)?;
        progress("creating certificates");
        let pki = Pki::create(&dir.join("pki"))?;
        files::issue(&pki, &sites)?;
        let dns = DnsServer::start(ports.dns_address(), &sites, &plan.bridges, &ports).await?;
        progress(&format!(
            "DNS server for {DOMAIN} is listening on {}",
            dns.address()
        ));
        let mut cluster = Self {
            processes: sites.iter().map(|_| Mutex::default()).collect(),
            binaries: sites
                .iter()
                .map(|_| Mutex::new(plan.binary.clone()))
                .collect(),
            plan: Plan { dir, ..plan },
            sites,
            pki,
            dns,
            bridges: Vec::new(),
            formed: AtomicBool::new(false),
            published: Mutex::default(),
        };
        cluster.form(progress).await?;
        Ok(cluster)
    }

    async fn form(&mut self, progress: &mut (dyn FnMut(&str) + Send)) -> Result<(), DemoError> {
        for (index, site) in self.sites.iter().enumerate() {
            make_private_dir(&site.dir)?;
            self.start_node(index)?;
            progress(&format!(
                "{} is starting on {}",
                site.name,
                site.addresses.component.ip()
            ));
        }
        self.answering(0).await?;
        let id = format!("demo-{:08x}", fastrand::u32(..));
        let cluster_id = id.clone();
        self.call(0, &Request::Initialize { cluster_id }).await?;
        self.formed.store(true, Ordering::Relaxed);
        progress(&format!(
            "{} is initialized as cluster {id}",
            self.sites[0].name
        ));
        self.whole(FORMATION_TIMEOUT).await?;
        progress("all nodes have joined and caught up");
        for name in self.plan.bridges.iter().chain(&self.plan.spares) {
            let name = name.clone();
            let secret = None;
            let answer = self.call(0, &Request::PutBridge { name, secret }).await?;
            if let Response::Bridge(bridge) = answer {
                let newest = bridge
                    .secrets
                    .last()
                    .and_then(|entry| entry.secret.as_ref());
                self.bridges.push(ManifestBridge {
                    name: bridge.name,
                    secret: newest.map_or_else(String::new, |secret| secret.expose().to_owned()),
                });
            }
        }
        progress(&format!(
            "created secrets for {} bridges",
            self.bridges.len()
        ));
        self.publish(&self.statuses().await)
    }

    /// Directory of all files.
    pub fn dir(&self) -> &Path {
        &self.plan.dir
    }

    /// The nodes, by number.
    pub fn sites(&self) -> &[Site] {
        &self.sites
    }

    /// The bridges with their secrets: first those that have a home node, then the spare ones.
    pub fn bridges(&self) -> &[ManifestBridge] {
        &self.bridges
    }

    /// The certificates, for issuing more.
    pub const fn pki(&self) -> &Pki {
        &self.pki
    }

    /// Issues all certificates anew, and lets each node load them.
    ///
    /// # Errors
    /// If a file cannot be written, or a node refuses it.
    pub async fn renew_certificates(&self) -> Result<(), DemoError> {
        files::issue(&self.pki, &self.sites)?;
        for node in 0..self.sites.len() {
            self.call(node, &Request::Reload {}).await?;
        }
        Ok(())
    }

    /// The configuration with which a bridge of this name finds and trusts the cluster. Its secret
    /// is empty if the cluster has no such bridge.
    pub fn bridge_config(&self, name: &str) -> callbridge::Config {
        let known = self.bridges.iter().find(|bridge| bridge.name == name);
        let secret = callbridge::Secret::text(known.map_or("", |bridge| &bridge.secret));
        let ca = self.pki.public_ca();
        let security = callbridge::Security::Tls { ca };
        let mut config = callbridge::Config::new(name, DOMAIN, secret, security);
        config.dns = Some(self.dns.address());
        if self.plan.bridges.iter().any(|bridge| bridge == name) {
            let owner = Some(bridge_owner(name));
            config.servers = callbridge::Servers::Srv { owner };
        }
        config
    }

    /// A client of a node's admin API, by its unix socket.
    ///
    /// # Panics
    /// If there is no node of this number. The other methods that take one do the same.
    pub fn client(&self, node: usize) -> AdminClient {
        AdminClient::new(Endpoint::Socket(self.sites[node].socket.clone()))
    }

    /// Sends a request to a node.
    ///
    /// # Errors
    /// [`DemoError::Admin`].
    pub async fn call(&self, node: usize, request: &Request) -> Result<Response, DemoError> {
        let name = self.sites[node].name.clone();
        let answer = self.client(node).call(request).await;
        answer.map_err(|source| DemoError::Admin {
            name,
            source: Box::new(source),
        })
    }

    /// The status of every node; `None` where it does not answer within a second.
    pub async fn statuses(&self) -> Vec<Option<NodeStatus>> {
        let ask = |node| async move { timeout(STATUS_TIMEOUT, self.client(node).status()).await };
        let answers = join_all((0..self.sites.len()).map(ask)).await;
        let answer = |answer: Result<Result<_, ClientError>, _>| answer.ok()?.ok();
        answers.into_iter().map(answer).collect()
    }

    async fn answering(&self, node: usize) -> Result<(), DemoError> {
        let deadline = Instant::now() + FORMATION_TIMEOUT;
        while let Err(error) = self.client(node).status().await {
            self.all_alive()?;
            if Instant::now() >= deadline {
                let process = self.process(node);
                return Err(DemoError::Late {
                    what: format!("{} did not answer", self.sites[node].name),
                    seconds: FORMATION_TIMEOUT.as_secs(),
                    reason: error.to_string(),
                    tail: process.map_or_else(String::new, |process| process.tail()),
                });
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Updates `demo.json` if something in it changed.
    ///
    /// # Errors
    /// [`DemoError::File`].
    pub fn publish(&self, statuses: &[Option<NodeStatus>]) -> Result<(), DemoError> {
        let mut published = self.published.lock();
        let nodes = self.sites.iter().enumerate().map(|(node, site)| {
            let process = self.process(node);
            let up = process
                .as_ref()
                .is_some_and(|process| process.exit().is_none());
            let role = match statuses.get(node).and_then(Option::as_ref) {
                _ if !up => "down",
                Some(status) => role_text(status.role),
                None => "silent",
            };
            site.entry(process.map_or(0, |process| process.pid()), role)
        });
        let now = Manifest {
            domain: DOMAIN.to_owned(),
            ca: self.pki.public_ca(),
            dns: self.dns.address(),
            nodes: nodes.collect(),
            bridges: self.bridges.clone(),
        };
        if published.as_ref() != Some(&now) {
            now.write(&self.plan.dir)?;
            *published = Some(now);
        }
        Ok(())
    }
}

/// The longest wait for a whole cluster. It takes seconds on an idle machine, but much longer
/// beside a build.
const FORMATION_TIMEOUT: Duration = Duration::from_secs(60);

/// Pause between two checks of an awaited state.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A node that does not answer for this long counts as silent.
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);
