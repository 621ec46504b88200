//! Starts two equal servers with archives that federate on loopback. They have fixed addresses for
//! each other, and use no DNS.

use std::fs;
use std::iter::once;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, Result};
use xmpp_demo::pki::Pki;
use xmpp_demo::site::{DOMAIN, Site};
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::{
    Certificate, Domain, FederationChange, FederationMode, FederationPolicyChange, RemoteAddress,
    Request, Secret,
};
use xmpp_tests::client::Clients;
use xmpp_tests::crowd::{PASSWORD, crowd, put_user, user};
use xmpp_tests::lab::{Lab, until};

use super::{Limits, Server};
use crate::peers::{Link, Peer, free_ports};
use crate::population::Population;

impl Server {
    /// Starts two clusters of this program, each with three nodes and so many users.
    pub(crate) async fn ours_federated(binary: &Path, users: usize) -> Result<Self> {
        let start =
            async || Self::start(binary, 3, 0, true, Limits::Lifted, federation_section).await;
        let mut sides = [start().await?, start().await?];
        for (own, side) in sides.iter().enumerate() {
            side.enable_chat().await?;
            let (lab, remote) = side
                .lab()
                .zip(sides[1 - own].lab())
                .context("the clusters are ours")?;
            add_domain(lab, DOMAINS[own], users).await?;
            federate(lab, DOMAINS[own], remote, DOMAINS[1 - own]).await?;
        }
        for (side, domain) in sides.iter_mut().zip(DOMAINS) {
            side.serve(domain, users)?;
        }
        Ok(Self::of_sides(sides))
    }

    /// Starts two federated servers of a peer, each with this many users.
    pub(crate) async fn peer_federated(peer: Peer, users: usize) -> Result<Self> {
        let (dir, ports) = (tempfile::tempdir()?, free_ports::<2>()?);
        let pki = Pki::create(&dir.path().join("pki"))?;
        pki.issue_component(&[DOMAIN, DOMAINS[0], DOMAINS[1]].map(str::to_owned), &[])?;
        // ejabberd asks DNS for every domain that is not an IP address.
        let domains = match peer {
            Peer::Ejabberd => ["127.0.0.1", "127.0.0.2"],
            _ => DOMAINS,
        };
        let start = async |own: usize| {
            let link = Link {
                pki: &pki,
                domain: domains[own],
                port: ports[own],
                remote: domains[1 - own],
                remote_port: ports[1 - own],
            };
            let population = Population::new(users, 0);
            let mut side = Self::start_peer(peer, 1, true, population, None, Some(&link)).await?;
            side.serve(link.domain, users)?;
            anyhow::Ok(side)
        };
        Ok(Self::of_sides([start(0).await?, start(1).await?]))
    }

    /// This server, and its partner if it has one.
    pub(crate) fn sides(&self) -> impl Iterator<Item = &Self> {
        once(self).chain(self.partner.as_deref())
    }

    fn of_sides([first, second]: [Self; 2]) -> Self {
        Self {
            partner: Some(Box::new(second)),
            ..first
        }
    }

    /// Lets its clients log in to this domain.
    fn serve(&mut self, domain: &'static str, users: usize) -> Result<()> {
        let mut clients = Clients::new(&self.ca, PASSWORD)?.of_users(users);
        clients.domain = domain;
        self.clients = Arc::new(clients).into();
        Ok(())
    }
}

/// All labs have the same first domain, so each side gets a second one.
async fn add_domain(lab: &Lab, name: &str, users: usize) -> Result<()> {
    let pki = lab.cluster.pki();
    let [chain, key] = pki.issue_domain(name)?;
    let domain = Domain {
        name: name.to_owned(),
        passwords: true,
        certificate: Some(Certificate {
            chain,
            key: Secret::new(key),
        }),
        ..Domain::default()
    };
    let request = Request::PutDomain {
        domain: Box::new(domain),
        keep: Vec::new(),
    };
    lab.cluster.call(0, &request).await?;
    crowd(users, async |number| {
        put_user(lab, &format!("{}@{name}", user(number))).await
    })
    .await?;
    Ok(())
}

async fn federate(lab: &Lab, domain: &str, other: &Lab, remote: &str) -> Result<()> {
    let policy = FederationPolicyChange {
        mode: Some(FederationMode::List),
        allow: [remote.to_owned()].into(),
        ..FederationPolicyChange::default()
    };
    let site = &other.cluster.sites()[0];
    let address = RemoteAddress {
        address: HostPort::new(&site.addresses.client.ip().to_string(), server_port(site))?,
        direct_tls: false,
    };
    let change = FederationChange {
        domains: [(domain.to_owned(), policy)].into(),
        ca: Some(fs::read_to_string(other.cluster.pki().public_ca())?),
        addresses: [(remote.to_owned(), Some(address))].into(),
        ..FederationChange::default()
    };
    let request = Request::ChangeFederation(Box::new(change));
    lab.cluster.call(0, &request).await?;
    let own = &lab.cluster.sites()[0];
    let port = (own.addresses.client.ip(), server_port(own));
    until("the port for servers opens", async || {
        tokio::net::TcpStream::connect(port).await.is_ok()
    })
    .await
}

fn federation_section(site: &Site) -> String {
    let (ip, port) = (site.addresses.client.ip(), server_port(site));
    format!(
        "[federation]\nlisten = \"{ip}:{port}\"\ndirect_listen = \"off\"\n\
         stanzas_per_second = 1000000\nbytes_per_second = 1000000000\n"
    )
}

/// Port 5269, moved by the offset of the lab.
const fn server_port(site: &Site) -> u16 {
    site.addresses.client.port() + (5269 - 5222)
}

const DOMAINS: [&str; 2] = ["one.test", "two.test"];
