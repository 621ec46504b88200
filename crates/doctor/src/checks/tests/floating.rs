//! Which clusters are told to get a floating address. The other findings are tested with
//! keepalived.

use super::*;

#[test]
fn only_three_hosts_without_a_proxy_miss_a_floating_address() {
    for (address, peers, has_proxies, is_missed) in [
        ("192.0.2.1:7222", 2, false, true),
        ("xmpp1.example.test:7222", 2, false, true),
        ("192.0.2.1:7222", 2, true, false),
        ("192.0.2.1:7222", 1, false, false),
        ("127.0.2.1:7222", 2, false, false),
        (
            "xmpp-0.xmpp-peers.chat.svc.cluster.local:7222",
            2,
            false,
            false,
        ),
    ] {
        let mut status = sample(1);
        status.address = address.parse().expect("an address");
        status.peers.truncate(peers);
        status.has_proxies = has_proxies;

        let found = codes(&facts([status]));
        let is_found = found.iter().any(|(code, _)| code == "floating_missing");
        assert_eq!(is_found, is_missed, "{address}, {peers}, {has_proxies}");
    }
}
