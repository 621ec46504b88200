//! What the doctor and `xmpp cluster dns` must agree on about the DNS records of a cluster.

use xmpp_node_api::http_url;

/// The time to live of a new record, in seconds. It is short enough that a replaced host is found
/// on the same day.
pub const TTL: u32 = 3_600;

/// The first label of the name of the floating addresses.
pub const FLOATING: &str = "floating";

/// The DNS name and the port in a URL of HTTPS.
pub fn https_host(url: &str) -> Option<(String, u16)> {
    let url = http_url::parse(url)
        .ok()
        .filter(|it| it.scheme() == "https")?;
    Some((url.domain()?.to_owned(), url.port_or_known_default()?))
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
