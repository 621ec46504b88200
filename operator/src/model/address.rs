//! Addresses and networks outside the Kubernetes cluster.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use super::names::COMPONENT_PORT_NAME;

/// The address at which bridges outside the Kubernetes network reach a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExternalAddress {
    /// The member's pod, or another DNS label for an address of the Service for clients.
    pub pod: String,
    /// DNS name or IP address.
    pub host: String,
    /// The address of the other IP family, if `host` is an address of a dual-stack Service.
    pub other_family: Option<IpAddr>,
    /// External ports, by the name of the Service's port.
    pub ports: Vec<(String, u16)>,
}

impl ExternalAddress {
    /// The external port for a port of the Service.
    pub fn port(&self, name: &str) -> Option<u16> {
        let found = self.ports.iter().find(|(known, _)| known == name);
        found.map(|(_, number)| *number)
    }

    /// The external port for bridges.
    pub fn component(&self) -> Option<u16> {
        self.port(COMPONENT_PORT_NAME)
    }

    /// Host and port as a bridge takes them, with an IPv6 address in brackets.
    pub fn server(&self) -> Option<String> {
        let port = self.component()?;
        Some(match self.host.parse() {
            Ok(ip) => SocketAddr::new(ip, port).to_string(),
            Err(_) => format!("{}:{port}", self.host),
        })
    }
}

/// A network in canonical form, which members and the API server accept.
pub(crate) fn network(text: &str) -> Option<String> {
    let (address, length) = text.split_once('/')?;
    let length: u32 = length.parse().ok()?;
    let first: IpAddr = match address.parse::<IpAddr>().ok()? {
        IpAddr::V4(it) => {
            let mask = u32::MAX
                .checked_shl(32_u32.checked_sub(length)?)
                .unwrap_or(0);
            Ipv4Addr::from(it.to_bits() & mask).into()
        }
        IpAddr::V6(it) if it.to_ipv4_mapped().is_some() => return None,
        IpAddr::V6(it) => {
            let mask = u128::MAX
                .checked_shl(128_u32.checked_sub(length)?)
                .unwrap_or(0);
            Ipv6Addr::from(it.to_bits() & mask).into()
        }
    };
    Some(format!("{first}/{length}"))
}
