//! `xmpp cluster keepalived` sets a node's floating addresses, prints the configuration of
//! keepalived, and is its health check.

mod configuration;

use std::net::IpAddr;

use clap::Args;
use if_addrs::{IfAddr, Interface};
use serde_json::json;
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::say;
use xmpp_node_api::admin::call;

use self::configuration::{Check, Instance, device};
use crate::configuring::success;
use crate::home::node_file::NodeFile;
use crate::home::systemd::Unit;
use crate::home::{Home, interfaces, local, process};
use crate::target::Target;
use crate::{Answer, Failure, Output};

const SECTION: &str = "xmpp";
const KEY: &str = "floating_addresses";

/// Arguments of `xmpp cluster keepalived`.
#[derive(Debug, Args)]
pub(crate) struct KeepalivedArguments {
    /// Unused IP addresses in the network of the members. Give the same ones on each member. They
    /// replace `xmpp.floating_addresses` in `node.toml` [default: the current ones].
    #[arg(value_name = "ADDRESS")]
    addresses: Vec<IpAddr>,
    /// Network interface that gets the addresses [default: the one whose network contains them].
    #[arg(long, value_name = "NAME")]
    interface: Option<String>,
    /// Remove the floating addresses from `node.toml`.
    #[arg(long, conflicts_with_all = ["addresses", "interface"])]
    remove: bool,
    /// Exit with code 0 only if this host may hold the floating addresses. keepalived runs this
    /// once per second.
    #[arg(long, conflicts_with_all = ["interface", "remove"])]
    check: bool,
}

impl KeepalivedArguments {
    pub(super) async fn execute(
        self,
        target: &Target,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        if self.check {
            // A refusal would take the address from a node that still serves.
            let client = target.client_of_any_release()?;
            return check(&client, &self.addresses, output).await;
        }

        let home = &target.home()?;
        let mut file = NodeFile::open(home)?.ok_or_else(|| {
            Failure::refused(
                "no node is configured here",
                "run `xmpp init <domain>` or `xmpp join` first",
            )
        })?;
        if self.remove {
            file.unset(SECTION, KEY);
            file.save()?;
            let text = success(home, "the node has no floating address");
            return Answer::of(output, &json!({ "addresses": [] }), || text);
        }

        let addresses = self.wanted(&file)?;
        let list: toml_edit::Array = addresses.iter().map(ToString::to_string).collect();
        file.set(SECTION, KEY, list);
        file.check()?;
        refuse_addresses_of_members(client, &addresses).await?;
        refuse_routers(&addresses)?;

        let interfaces = interfaces::system()?;
        let instances = addresses
            .iter()
            .map(|it| instance(*it, self.interface.as_deref(), &interfaces, &addresses))
            .collect::<Result<Vec<_>, _>>()?;
        let text = configuration::text(&health_check(home)?, &instances)?;
        file.save()?;

        let running = client.request(call::ShowFloating {}).await;
        if process::holder(home)?.is_some() && !running.is_ok_and(|it| it.addresses == addresses) {
            say(format_args!(
                "Note: restart the node with `xmpp disable` and `xmpp enable`, so that it listens on the new addresses\n"
            ));
        }
        let value = json!({ "addresses": addresses, "configuration": text });
        Answer::of(output, &value, || text.clone())
    }

    /// The addresses on the command line, or else those in the file.
    fn wanted(&self, file: &NodeFile) -> Result<Vec<IpAddr>, Failure> {
        if !self.addresses.is_empty() {
            return Ok(self.addresses.clone());
        }

        let listed = file.texts(SECTION, KEY);
        let parsed: Result<Vec<IpAddr>, _> = listed.iter().map(|it| it.parse()).collect();
        parsed.ok().filter(|it| !it.is_empty()).ok_or_else(|| {
            Failure::Usage(
                "this node has no valid floating address: give an unused IP address in the network of the members"
                    .to_owned(),
            )
        })
    }
}

/// Runs `xmpp cluster keepalived --check`. A node that does not listen on the `expected` addresses
/// must not get them.
async fn check(
    client: &AdminClient,
    expected: &[IpAddr],
    output: Output,
) -> Result<Answer, Failure> {
    let status = client.request(call::ShowFloating {}).await?;
    let listens =
        !status.addresses.is_empty() && expected.iter().all(|it| status.addresses.contains(it));

    let text = match (listens, status.may_hold) {
        (true, true) => "This host may hold the floating addresses\n",
        (true, false) => "The node serves no connections; `xmpp status` shows why\n",
        (false, _) => {
            "The node does not listen on the floating addresses; run `xmpp cluster keepalived ADDRESS`, then restart the node\n"
        }
    };
    let answer = Answer::of(output, &status, || text.to_owned())?;
    Ok(Answer {
        found: !(listens && status.may_hold),
        ..answer
    })
}

/// Taking another member's address would cut that member off. Only a running node knows the
/// members.
async fn refuse_addresses_of_members(
    client: &AdminClient,
    addresses: &[IpAddr],
) -> Result<(), Failure> {
    let peers = client.status().await.map(|it| it.peers).unwrap_or_default();
    for peer in peers {
        let host = peer.address.host();
        if host.parse().is_ok_and(|it| addresses.contains(&it)) {
            return Err(Failure::Usage(format!(
                "{host} is the address of the member {}; choose one that no host uses",
                peer.name
            )));
        }
    }
    Ok(())
}

/// Taking a router's address would cut the whole network off.
fn refuse_routers(addresses: &[IpAddr]) -> Result<(), Failure> {
    let routes = std::fs::read_to_string("/proc/net/route").unwrap_or_default();
    let mut gateways = routes.lines().filter_map(|line| {
        let hexadecimal = line.split_whitespace().nth(2)?;
        let bits = u32::from_str_radix(hexadecimal, 16).ok()?;
        Some(IpAddr::from(bits.to_ne_bytes()))
    });

    match gateways.find(|it| addresses.contains(it)) {
        Some(router) => Err(Failure::Usage(format!(
            "{router} is the address of a router; choose one that no host uses"
        ))),
        None => Ok(()),
    }
}

/// Finds the interface for a floating address. This host may already hold any of `all` floating
/// addresses.
fn instance(
    address: IpAddr,
    named: Option<&str>,
    interfaces: &[Interface],
    all: &[IpAddr],
) -> Result<Instance, Failure> {
    let mut candidates = interfaces.iter().filter(|it| {
        it.ip().is_ipv4() == address.is_ipv4() && !it.is_loopback() && !all.contains(&it.ip())
    });
    let found = match named {
        Some(name) => candidates.find(|it| it.name == name || device(&it.name) == name),
        None => candidates.find(|it| is_host_in_network(address, &it.addr)),
    };

    let interface = found.ok_or_else(|| {
        Failure::Usage(match named {
            Some(name) => format!(
                "--interface: this host has no interface {name} that other hosts can reach with the IP version of {address}"
            ),
            None => format!(
                "{address} is not a host address in any network of this host; choose an unused one there, or name the interface with --interface"
            ),
        })
    })?;
    Ok(Instance {
        address,
        interface: device(&interface.name).to_owned(),
        own: interface.ip(),
    })
}

fn is_host_in_network(address: IpAddr, network: &IfAddr) -> bool {
    match (address, network) {
        (IpAddr::V4(address), IfAddr::V4(own)) => {
            let first = own.ip & own.netmask;
            address > first && address < (first | !own.netmask)
        }
        (IpAddr::V6(address), IfAddr::V6(own)) => address & own.netmask == own.ip & own.netmask,
        _ => false,
    }
}

/// How keepalived calls this program.
fn health_check(home: &Home) -> Result<Check, Failure> {
    let program = std::env::current_exe()
        .map_err(|error| Failure::Local(format!("cannot find the path of xmpp: {error}")))?;
    let dir = std::path::absolute(home.dir()).map_err(|error| local(home.dir(), &error))?;
    Ok(Check {
        program,
        dir,
        user: Unit::of(home).and_then(|it| it.user()),
    })
}
