//! Decides which IP addresses the dialer may connect to. Pure.
//!
//! Anybody who controls a domain chooses its addresses, so those that are not public are refused
//! unless the administrator has allowed their network. The ranges follow IANA's registries of
//! special-purpose addresses (RFC 6890). Those for documentation lead nowhere, so they count as
//! public.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use ipnet::{IpNet, Ipv4Net, Ipv6Net};

/// Whether `address` is public, or in one of the `allowed` networks.
pub(crate) fn is_allowed(address: IpAddr, allowed: &[IpNet]) -> bool {
    let is_listed = allowed.iter().any(|network| network.contains(&address));
    is_listed
        || match address {
            IpAddr::V4(address) => !SPECIAL_V4.iter().any(|it| it.contains(&address)),
            IpAddr::V6(address) => match embedded(address) {
                Some(inner) => is_allowed(inner.into(), allowed),
                None => GLOBAL_V6.contains(&address) && !SPECIAL_V6.contains(&address),
            },
        }
}

/// The IPv4 address to which an IPv6 address leads: mapped (RFC 4291), NAT64 (RFC 6052) or 6to4
/// (RFC 3056).
pub(crate) fn embedded(address: Ipv6Addr) -> Option<Ipv4Addr> {
    match address.segments() {
        [0, 0, 0, 0, 0, 0xffff, high, low]
        | [0x64, 0xff9b, 0, 0, 0, 0, high, low]
        | [0x2002, high, low, ..] => Some(((u32::from(high) << 16) | u32::from(low)).into()),
        _ => None,
    }
}

const fn v4(a: u8, b: u8, c: u8, prefix: u8) -> Ipv4Net {
    Ipv4Net::new_assert(Ipv4Addr::new(a, b, c, 0), prefix)
}

const fn v6(a: u16, b: u16, prefix: u8) -> Ipv6Net {
    Ipv6Net::new_assert(Ipv6Addr::new(a, b, 0, 0, 0, 0, 0, 0), prefix)
}

const SPECIAL_V4: [Ipv4Net; 11] = [
    v4(0, 0, 0, 8),      // this network
    v4(10, 0, 0, 8),     // private
    v4(100, 64, 0, 10),  // shared
    v4(127, 0, 0, 8),    // loopback
    v4(169, 254, 0, 16), // link-local
    v4(172, 16, 0, 12),  // private
    v4(192, 0, 0, 24),   // protocol assignments
    v4(192, 88, 99, 24), // 6to4 relays
    v4(192, 168, 0, 16), // private
    v4(198, 18, 0, 15),  // benchmarks
    v4(224, 0, 0, 3),    // multicast, reserved and broadcast
];

/// Global unicast. Loopback, unique local, link-local and multicast addresses are outside it.
const GLOBAL_V6: Ipv6Net = v6(0x2000, 0, 3);

/// Protocol assignments, such as Teredo.
const SPECIAL_V6: Ipv6Net = v6(0x2001, 0, 23);

#[cfg(test)]
mod tests {
    use super::*;

    fn allowed_among<'a>(addresses: &'a str, networks: &[&str]) -> Vec<&'a str> {
        let networks = networks.iter().map(|it| it.parse().expect("a network"));
        let networks: Vec<IpNet> = networks.collect();
        let passes = |it: &&str| is_allowed(it.parse().expect("an address"), &networks);
        addresses.split_whitespace().filter(passes).collect()
    }

    #[test]
    fn only_public_addresses_are_allowed_by_default() {
        let refused = "0.0.0.0 0.1.2.3 10.255.255.255 100.64.0.0 100.127.255.255 127.0.0.1 127.9.9.9 169.254.0.1 172.16.0.0
            172.31.255.255 192.0.0.8 192.168.1.1 198.19.0.1 224.0.0.1 240.0.0.1 255.255.255.255
            :: ::1 ::10.0.0.1 ::ffff:127.0.0.1 ::ffff:0:10.0.0.1 64:ff9b::10.0.0.1 64:ff9b:1::1 2002:c0a8:101::1 2001::1
            fc00::1 fd12::1 fe80::1 fec0::1 ff02::1";
        assert_eq!(allowed_among(refused, &[]), [""; 0]);
        let public = "9.255.255.255 11.0.0.0 100.63.255.255 100.128.0.0 172.15.255.255 172.32.0.0 223.255.255.255
            192.0.2.1 2001:db8::1 2001:200::1 2a00::1 ::ffff:11.0.0.1 64:ff9b::11.0.0.1 2002:b00:1::1";
        let all: Vec<_> = public.split_whitespace().collect();
        assert_eq!(allowed_among(public, &[]), all);
    }

    #[test]
    fn an_allowed_network_admits_only_its_own_addresses() {
        let addresses =
            "10.1.0.1 10.2.0.1 ::ffff:10.1.0.1 ::ffff:10.2.0.1 fd00::1 fd01::1 127.0.0.1";
        assert_eq!(
            allowed_among(addresses, &["10.1.0.0/16", "fd00::/16"]),
            ["10.1.0.1", "::ffff:10.1.0.1", "fd00::1"]
        );
    }
}
