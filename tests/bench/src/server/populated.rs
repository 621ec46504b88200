//! Starts servers that have their users from the beginning: the peers, and ours for crowds.

use std::path::Path;
use std::process::Command;
use std::sync::{Arc, OnceLock};

use anyhow::{Context as _, Result};
use tokio::sync::OnceCell;
use xmpp_rules::size::Size;
use xmpp_tests::client::Clients;
use xmpp_tests::crowd::PASSWORD;

use super::{Kind, Limits, Server, bridges, printed};
use crate::company::{Company, import};
use crate::peers::{Link, Peer};
use crate::population::{Population, backup};

impl Server {
    /// Starts a peer for so many pairs of bridges, with or without an archive of messages.
    ///
    /// # Errors
    /// If it is not installed, or does not start.
    pub async fn peer(peer: Peer, pairs: u8, archives: bool) -> Result<Self> {
        Self::start_peer(peer, pairs.into(), archives, Population::USUAL, None, None).await
    }

    /// Starts a peer with these users and one pair of bridges.
    pub(crate) async fn peer_with(peer: Peer, population: Population) -> Result<Self> {
        let server = Self::start_peer(peer, 1, false, population, None, None).await?;
        server.having(population)
    }

    /// Starts three nodes of this program with these users and one pair of bridges.
    pub(crate) async fn ours_with(binary: &Path, population: Population) -> Result<Self> {
        let server = Self::ours(binary, 3, 1).await?;
        let lab = server.lab().context("the cluster is ours")?;
        backup::restore(lab, population).await?;

        if population.has_pubsub {
            server.enable_chat().await?;
            let enable = serde_json::json!({ "set_pubsub": { "enabled": true } });
            lab.cluster
                .call(0, &serde_json::from_value(enable)?)
                .await?;
        }
        server.having(population)
    }

    /// Starts a peer with a company and the features for chat.
    pub(crate) async fn peer_of(peer: Peer, company: &Company) -> Result<Self> {
        let population = Population::new(company.people, 0);
        let server = Self::start_peer(peer, 1, true, population, Some(company), None).await?;
        server.having(population)
    }

    /// Starts three nodes of this program, at their default limits, with a company and the features
    /// for chat.
    pub(crate) async fn ours_of(
        binary: &Path,
        company: &Company,
        say: &dyn Fn(&str),
    ) -> Result<Self> {
        let users = u32::try_from(company.people)?.max(Size::DEFAULT_USERS);
        let limits = Limits::Of(Size::new(Some(users)));
        let server = Self::start(binary, 3, 1, false, limits, |_| String::new()).await?;
        server.with_company(company, say).await
    }

    /// Loads a company into our cluster. Its clients then log in as the people of that company.
    pub(crate) async fn with_company(self, company: &Company, say: &dyn Fn(&str)) -> Result<Self> {
        import::load(&self, company, say).await?;
        self.having(Population::new(company.people, 0))
    }

    fn having(mut self, population: Population) -> Result<Self> {
        let clients = Clients::new(&self.ca, PASSWORD)?.of_users(population.users);
        self.clients = Arc::new(clients).into();
        Ok(self)
    }

    pub(super) async fn start_peer(
        peer: Peer,
        pairs: usize,
        archives: bool,
        population: Population,
        company: Option<&Company>,
        link: Option<&Link<'_>>,
    ) -> Result<Self> {
        let running = peer
            .start(&bridges(pairs), archives, population, company, link)
            .await?;
        let version = |package| {
            printed(Command::new("dpkg-query").args(["-Wf", "${Package} ${Version}", package]))
        };
        Ok(Self {
            name: peer.name().to_owned(),
            version: peer.package().map(version).unwrap_or_default(),
            nodes: running.ports(),
            partner: None,
            pairs,
            ca: running.ca.clone(),
            clients: OnceCell::new(),
            written_off: OnceLock::new(),
            kind: Kind::Peer(running),
        })
    }
}
