//! The address and the ports of a new node. They are tried before anything is written.

use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};

use xmpp_admin::progress::say;

use crate::Failure;
use crate::home::{Home, interfaces};

/// The usual port for other nodes.
pub(crate) const PEER_PORT: u16 = 7222;
/// The usual port for browsers and files.
pub(crate) const BROWSER_PORT: u16 = 5443;
/// With this offset, the highest port still exists.
pub(super) const MAX_OFFSET: i64 = 56_000;

/// Section and key of each port in `node.toml`, with an address that is free.
pub(super) fn free(
    address: IpAddr,
    offset: u16,
) -> Result<Vec<(&'static str, &'static str, SocketAddr)>, Failure> {
    let mut all = Vec::new();
    for (section, key, port) in SERVED {
        let socket = SocketAddr::new(address, port + offset);
        TcpListener::bind(socket).map_err(|error| {
            let fix = match error.kind() {
                ErrorKind::AddrInUse => "stop the program that uses the port, such as the previous XMPP server; or choose another address with --listen, or other ports with --port-offset",
                _ => "set --listen to an interface or address of this host; use --advertise for an address that is forwarded to this host",
            };
            Failure::refused(format!("{section}.{key}: cannot listen on {socket}: {error}"), fix)
        })?;
        all.push((section, key, socket));
    }
    // Nodes that share a machine may differ by their loopback addresses.
    let local = match address.is_loopback() {
        true => address,
        false => Ipv4Addr::LOCALHOST.into(),
    };
    for (section, port) in LOCAL {
        // Nobody else needs to know these ports, and Prometheus and Cockpit have 9090 too.
        let usual = SocketAddr::new(local, port + offset);
        let mut near = (0..MAX_TRIED_PORTS).map(|more| SocketAddr::new(local, usual.port() + more));
        let socket = near.find(|it| TcpListener::bind(it).is_ok());
        if let Some(other) = socket.filter(|it| *it != usual) {
            say(format_args!(
                "Note: {usual} is in use, so {section}.listen is set to {other}\n"
            ));
        }
        all.push((section, "listen", socket.unwrap_or(usual)));
    }
    Ok(all)
}

/// The address at which others probably reach this host: that of its default route, or else its
/// only one.
pub(crate) fn guess(home: &Home) -> Result<IpAddr, Failure> {
    let routes = std::fs::read_to_string("/proc/net/route").unwrap_or_default();
    let mut names = match default_route(&routes) {
        Some(name) => vec![name.to_owned()],
        None => interfaces::outward()?,
    };
    match (names.pop(), names.is_empty()) {
        (Some(name), true) => interfaces::address(home, &[], &name),
        (Some(last), false) => Err(Failure::Usage(format!(
            "this host has several interfaces ({}, {last}): select one with --listen",
            names.join(", ")
        ))),
        (None, _) => Err(Failure::Usage(
            "this host is not reachable from other hosts; for a local test, pass --listen 127.0.0.1"
                .to_owned(),
        )),
    }
}

/// The interface of the best default route in the kernel's table for IPv4.
fn default_route(table: &str) -> Option<&str> {
    let routes = table.lines().filter_map(|line| {
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            // An unreachable route has `*` for its interface.
            [name, "00000000", _, _, _, _, metric, "00000000", ..] if name != "*" => {
                Some((metric.parse::<u32>().ok()?, name))
            }
            _ => None,
        }
    });
    routes.min().map(|(_, name)| name)
}

const SERVED: [(&str, &str, u16); 5] = [
    ("component", "listen", 5223),
    ("clients", "listen", 5222),
    ("clients", "direct_listen", 5221),
    ("clients", "websocket_listen", BROWSER_PORT),
    ("peer", "listen", PEER_PORT),
];
const LOCAL: [(&str, u16); 2] = [("metrics", 9090), ("web", 8445)];
/// How many ports are tried for each port of [`LOCAL`].
const MAX_TRIED_PORTS: u16 = 20;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_route_with_the_lowest_metric_counts() {
        let head = "Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\tMTU\n";
        let wired = "eth0\t00000000\t010200C0\t0003\t0\t0\t100\t00000000\t0\n";
        let wireless = "wlan0\t00000000\t016433C6\t0003\t0\t0\t20\t00000000\t0\n";
        let subnet = "docker0\t000011AC\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\n";
        let half = "tun0\t00000000\t0100080A\t0003\t0\t0\t0\t00000080\t0\n";
        let unreachable = "*\t00000000\t00000000\t0201\t0\t0\t0\t00000000\t0\n";
        for (lines, expected) in [
            (vec![head], None),
            (vec![head, subnet, unreachable], None),
            (vec![head, subnet, half, wired], Some("eth0")),
            (vec![head, wired, wireless], Some("wlan0")),
        ] {
            assert_eq!(default_route(&lines.concat()), expected);
        }
    }
}
