//! What the doctor and `xmpp cluster dns` must agree on about the DNS records of a cluster.

use std::net::IpAddr;

use xmpp_node_api::address::HostPort;

/// The time to live of a new record, in seconds. It is short enough that a replaced host is found
/// on the same day.
pub const TTL: u32 = 3_600;

/// The first label of the name of the floating addresses.
pub const FLOATING: &str = "floating";

/// The DNS name and the port in a URL of HTTPS.
#[must_use]
pub fn https_host(url: &str) -> Option<(String, u16)> {
    let authority = url.strip_prefix("https://")?.split('/').next()?;
    let address = HostPort::parse_or_port(authority, 443).ok()?;
    let is_name = address.host().parse::<IpAddr>().is_err();
    is_name.then(|| (address.host().to_lowercase(), address.port()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_name_in_a_url_of_https_needs_records() {
        for (url, expected) in [
            (
                "https://Chat.a.test:5443/files",
                Some(("chat.a.test", 5443)),
            ),
            ("https://a.test", Some(("a.test", 443))),
            ("https://192.0.2.1:5443", None),
            ("https://[2001:db8::1]:5443", None),
            ("http://a.test:5443", None),
        ] {
            assert_eq!(
                https_host(url),
                expected.map(|(host, port)| (host.to_owned(), port))
            );
        }
    }
}
