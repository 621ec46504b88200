//! `xmpp listen` sets the addresses at which a node listens.

use std::net::{IpAddr, SocketAddr};

use clap::Args;
use serde_json::json;
use xmpp_node_api::address::HostPort;

use crate::configuring::success;
use crate::home::Home;
use crate::home::interfaces::{self, Named};
use crate::home::node_file::NodeFile;
use crate::{Answer, Failure, Output};

/// Arguments of `xmpp listen`.
#[derive(Debug, Args)]
pub(super) struct ListenCommand {
    /// Name of the interface, or an address of this host.
    interface: String,
    /// Additional interfaces to listen on for bridges and clients. Other nodes do not use them.
    #[arg(value_name = "INTERFACE")]
    more: Vec<String>,
    /// Define a custom interface name for an address.
    #[arg(long = "interface", value_name = "NAME=ADDRESS", value_parser = interfaces::named)]
    named: Vec<Named>,
    /// Address that other nodes use to reach this node [default: the configured DNS name if any,
    /// otherwise the interface address].
    #[arg(long, value_name = "HOST[:PORT]", value_parser = super::cluster::peer_address)]
    advertise: Option<HostPort>,
}

impl ListenCommand {
    pub(super) fn execute(self, home: &Home, output: Output) -> Result<Answer, Failure> {
        let address = self.address(home, &self.interface)?;
        let mut also = Vec::new();
        for interface in &self.more {
            let further = self.address(home, interface)?;
            if further != address && !also.contains(&further) {
                also.push(further);
            }
        }
        let at = |port: u16| SocketAddr::new(address, port).to_string();
        let mut file = NodeFile::open_or_new(home)?;
        // What `xmpp chat listen` and `xmpp jitsi listen` have opened beside the port for clients
        // moves with it.
        let socket =
            |file: &NodeFile, section, key| file.text(section, key)?.parse::<SocketAddr>().ok();
        let before = socket(&file, "clients", "listen").map(|it| it.ip());
        let before = before.filter(|it| !it.is_unspecified());
        if let Some(now) =
            socket(&file, "clients", "websocket_listen").filter(|it| Some(it.ip()) == before)
        {
            file.set("clients", "websocket_listen", at(now.port()));
        }
        let before = before.filter(|_| file.has("clients", "http_listen"));
        for (section, key) in [("clients", "http_listen"), ("metrics", "listen")] {
            if let Some(now) = socket(&file, section, key).filter(|it| Some(it.ip()) == before) {
                file.set(section, key, at(now.port()));
            }
        }
        // A DNS name follows the host. An IP address is wrong after a move.
        let stays = socket(&file, "peer", "listen").is_some_and(|it| it.ip() == address);
        let kept = file
            .text("peer", "advertise")
            .filter(|it| stays || it.parse::<SocketAddr>().is_err())
            .map(str::to_owned);
        let [bridges, clients, direct, peer] = [
            ("component", "listen", 5223),
            ("clients", "listen", 5222),
            ("clients", "direct_listen", 5221),
            ("peer", "listen", 7222),
        ]
        .map(|(section, key, port)| {
            let moved = at(socket(&file, section, key).map_or(port, |it| it.port()));
            file.set(section, key, moved.as_str());
            moved
        });
        let advertise = self
            .advertise
            .as_ref()
            .map(ToString::to_string)
            .or(kept)
            .unwrap_or(peer);
        file.set("peer", "advertise", advertise.as_str());
        match also.is_empty() {
            true => file.unset("xmpp", "also_at"),
            false => {
                let list: toml_edit::Array = also.iter().map(ToString::to_string).collect();
                file.set("xmpp", "also_at", list);
            }
        }
        // Several nodes on one host have different loopback addresses, so the metrics port must use
        // the node's own.
        if address.is_loopback() {
            let port = socket(&file, "metrics", "listen").map_or(9090, |it| it.port());
            file.set("metrics", "listen", at(port));
        }
        file.save()?;
        let value = json!({
            "interface": self.interface,
            "address": address,
            "also_at": also,
            "advertise": advertise,
        });
        Answer::of(output, &value, || {
            let also = also.iter().map(|address| format!(", also at {address}"));
            let text = format!(
                "bridges connect to {bridges}, clients to {clients} and {direct}{}; other nodes connect to {advertise}",
                also.collect::<String>()
            );
            success(home, &text)
        })
    }

    fn address(&self, home: &Home, interface: &str) -> Result<IpAddr, Failure> {
        let address = interfaces::address(home, &self.named, interface)?;
        match address.is_unspecified() {
            true => Err(Failure::Usage(format!(
                "{address} is not reachable from other hosts; specify an interface or its address"
            ))),
            false => Ok(address),
        }
    }
}
