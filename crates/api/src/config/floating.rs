//! `xmpp.floating_addresses`: which addresses are valid, and which listeners they add.

use std::net::{IpAddr, SocketAddr};

use super::Config;
use super::check::MAX_ADDRESSES;

/// The further listeners that the `floating` addresses add to the listener at `own`. Clients
/// connect to the address `main`.
pub fn floating_listeners(
    floating: &[IpAddr],
    main: IpAddr,
    own: SocketAddr,
) -> impl Iterator<Item = SocketAddr> {
    let is_needed = move |address: &&IpAddr| match own.ip() {
        // A wildcard accepts at every address. That of IPv6 includes IPv4.
        ip if ip.is_unspecified() => ip.is_ipv4() && address.is_ipv6(),
        // A port that is confined to loopback or to another network stays so.
        ip => ip == main && (!ip.is_loopback() || address.is_loopback()),
    };
    let needed = floating.iter().filter(is_needed);
    needed.map(move |address| SocketAddr::new(*address, own.port()))
}

impl Config {
    /// The address of the listeners that also accept on the floating addresses.
    pub(super) fn main_ip(&self) -> IpAddr {
        let clients = self.clients.as_ref();
        let served = clients.and_then(|it| it.listen.or(it.direct_listen));
        served.unwrap_or(self.component.listen).ip()
    }

    pub(super) fn validate_floating(&self) -> Option<String> {
        let all = &self.xmpp.floating_addresses;
        if all.len() > MAX_ADDRESSES {
            return Some(format!("must not list more than {MAX_ADDRESSES} addresses"));
        }

        all.iter().enumerate().find_map(|(at, address)| {
            let is_broadcast = matches!(address, IpAddr::V4(it) if it.is_broadcast());
            let is_link_local = matches!(address, IpAddr::V6(it) if it.is_unicast_link_local());
            let reason = if address.is_unspecified() || address.is_multicast() || is_broadcast {
                "is not the address of one host"
            } else if is_link_local {
                "is a link-local address, which DNS cannot publish"
            } else if address.to_canonical() != *address {
                "must be written as an IPv4 address"
            } else if all[..at].contains(address) {
                "is listed twice"
            } else if self.is_own_address(*address) {
                "is this node's own address; choose one that no host uses"
            } else {
                return None;
            };
            Some(format!("{address} {reason}"))
        })
    }

    fn is_own_address(&self, address: IpAddr) -> bool {
        [self.component.listen.ip(), self.peer.listen.ip()].contains(&address)
            || self.xmpp.also_at.contains(&address)
            || self.peer.advertise.host().parse() == Ok(address)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listener_is_added_unless_it_is_covered_or_hidden() {
        let floating = ["192.0.2.100", "2001:db8::100"].map(|it| it.parse().expect("an address"));
        for (own, expected) in [
            ("192.0.2.1:5222", "192.0.2.100:5222 [2001:db8::100]:5222"),
            ("0.0.0.0:5222", "[2001:db8::100]:5222"),
            ("[::]:5222", ""),
            ("127.0.0.1:5280", ""),
            ("10.0.0.1:5223", ""),
        ] {
            let found = floating_listeners(
                &floating,
                [192, 0, 2, 1].into(),
                own.parse().expect("an address"),
            );
            let found: Vec<_> = found.map(|it| it.to_string()).collect();
            assert_eq!(found.join(" "), expected, "{own}");
        }
    }

    #[test]
    fn only_an_unused_address_of_one_host_can_float() {
        for (list, expected) in [
            ("'192.0.2.100', '2001:db8::100'", None),
            ("'0.0.0.0'", Some("is not the address of one host")),
            ("'224.0.0.18'", Some("is not the address of one host")),
            ("'fe80::1'", Some("is a link-local address")),
            ("'::ffff:192.0.2.100'", Some("must be written as")),
            ("'192.0.2.100', '192.0.2.100'", Some("is listed twice")),
            ("'192.0.2.1'", Some("is this node's own address")),
            ("'198.51.100.1'", Some("is this node's own address")),
        ] {
            let text = format!(
                "[node]\nname = 'a'\ndir = 'd'\n[xmpp]\ndomain = 'a.test'\nfloating_addresses = [{list}]\n\
                 [component]\nlisten = '192.0.2.1:5223'\ncertificate = 'c'\nkey = 'k'\n\
                 [peer]\nadvertise = '198.51.100.1:7222'\ncertificate = 'c'\nkey = 'k'\nca = 'c'"
            );
            let config: Config = toml::from_str(&text).expect("a file");
            let error = config.validation_errors().first().map(ToString::to_string);
            match (&error, expected) {
                (Some(error), Some(expected)) => assert!(error.contains(expected), "{error}"),
                _ => assert_eq!(error.as_deref(), expected, "{list}"),
            }
        }
    }
}
