//! Clients that reach a server over TCP, WebSocket or BOSH.
//!
//! A task translates each protocol of browsers to an ordinary stream, so one client serves all
//! three.

mod bosh;
mod pipe;
mod websocket;

use anyhow::Result;
use reqwest::Certificate;
use tokio::net::TcpStream;
use xmpp_demo::site::DOMAIN;
use xmpp_tests::client::Client;

use super::Server;

/// How a client connects.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Access {
    Tcp,
    WebSocket,
    Bosh,
}

impl Access {
    /// Spreads clients evenly. Consecutive numbers go to different nodes, so three of them share a
    /// protocol, and each node serves all protocols.
    pub(crate) const fn of_client(number: usize) -> Self {
        match number / 3 % 3 {
            0 => Self::Tcp,
            1 => Self::WebSocket,
            _ => Self::Bosh,
        }
    }
}

impl Server {
    /// Logs a user in with a new resource. Browsers need a server that has a port for them.
    pub(crate) async fn session(&self, user: &str, node: usize, access: Access) -> Result<Client> {
        let (all, ports) = (self.clients().await?, self.nodes[node % self.nodes.len()]);
        let mut client = match access {
            Access::Tcp => all.connect(ports.client).await?,
            Access::WebSocket => {
                let socket = all.secure(TcpStream::connect(ports.plain).await?).await?;
                all.over(websocket::connect(socket).await?).await?
            }
            Access::Bosh => {
                let (http, origin) = self.https(node)?;
                all.over(bosh::connect(http, &origin)).await?
            }
        };
        client.log_in(user).await?;

        let resource = format!("r{}", all.next_number());
        match access {
            Access::Tcp | Access::WebSocket => {
                client.bind_for(&resource, Some(RESUME_SECONDS)).await?;
            }
            Access::Bosh => client.bind_unmanaged(&resource).await?,
        }
        Ok(client)
    }

    /// An HTTPS client of a node, and the beginning of its URLs. Numbers beyond the last node begin
    /// again with the first.
    pub(crate) fn https(&self, node: usize) -> Result<(reqwest::Client, String)> {
        xmpp_net::tls::install_provider();
        // Each server has its HTTPS port in place of that for bridges without TLS.
        let address = self.nodes[node % self.nodes.len()].plain;
        let ca = Certificate::from_pem(&std::fs::read(self.ca())?)?;
        let http = reqwest::Client::builder()
            .no_proxy()
            .resolve(DOMAIN, address)
            .tls_certs_only([ca]);
        Ok((
            http.build()?,
            format!("https://{DOMAIN}:{}", address.port()),
        ))
    }
}

/// With the default of ten minutes, abandoned sessions would accumulate for much of a run.
const RESUME_SECONDS: u32 = 5;
