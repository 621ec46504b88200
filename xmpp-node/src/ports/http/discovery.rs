//! The documents by which browsers find the WebSocket and BOSH (XEP-0156).

use hyper::Response;
use hyper::header::{self, HeaderValue};
use xmpp_core::text::escape;

use super::{BOSH_PATH, WEBSOCKET_PATH};

/// Web pages of any origin may read it (XEP-0156, 3).
pub(super) fn found(kind: &'static str, text: String) -> Response<String> {
    let mut response = Response::new(text);
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(kind));
    for_any_origin(response)
}

/// Lets web pages of any origin read a response (CORS).
pub(super) fn for_any_origin(mut response: Response<String>) -> Response<String> {
    let any = HeaderValue::from_static("*");
    response
        .headers_mut()
        .insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, any);
    response
}

/// The relation of a WebSocket to its domain (XEP-0156).
const RELATION: &str = "urn:xmpp:alt-connections:websocket";
/// The relation of BOSH to its domain (XEP-0156).
const BOSH_RELATION: &str = "urn:xmpp:alt-connections:xbosh";

/// The host that a browser has asked, with the path under which a proxy there serves the cluster.
pub(super) fn location(host: &str, public_url: Option<&str>) -> String {
    let path = public_url.and_then(|it| it.strip_prefix("https://")?.strip_prefix(host));
    let path = path.filter(|it| it.starts_with('/')).unwrap_or_default();
    format!("{host}{}", path.trim_end_matches('/'))
}

pub(super) fn host_meta(host: &str) -> String {
    let host = escape(host);
    format!(
        "<?xml version='1.0' encoding='utf-8'?>\n<XRD xmlns='http://docs.oasis-open.org/ns/xri/xrd-1.0'>\n  \
         <Link rel='{RELATION}' href='wss://{host}{WEBSOCKET_PATH}'/>\n  \
         <Link rel='{BOSH_RELATION}' href='https://{host}{BOSH_PATH}'/>\n</XRD>\n"
    )
}

pub(super) fn host_meta_json(host: &str) -> String {
    let link =
        serde_json::json!({ "rel": RELATION, "href": format!("wss://{host}{WEBSOCKET_PATH}") });
    let bosh =
        serde_json::json!({ "rel": BOSH_RELATION, "href": format!("https://{host}{BOSH_PATH}") });
    serde_json::json!({ "links": [link, bosh] }).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_path_of_the_public_url_applies_only_at_its_host() {
        for (url, expected) in [
            (None, "a.test"),
            (Some("https://a.test"), "a.test"),
            (Some("https://a.test/xmpp"), "a.test/xmpp"),
            (Some("https://a.test:8443/xmpp"), "a.test"),
            (Some("https://a.test.b.test/xmpp"), "a.test"),
            (Some("https://files.test/xmpp"), "a.test"),
        ] {
            assert_eq!(location("a.test", url), expected, "{url:?}");
        }
    }

    #[test]
    fn browsers_are_told_the_address_that_they_asked() {
        assert!(host_meta("a&b.test:5443").contains("'wss://a&amp;b.test:5443/xmpp-websocket'"));
        let json: serde_json::Value =
            serde_json::from_str(&host_meta_json("a\"b")).expect("it is JSON");
        assert_eq!(json["links"][0]["href"], "wss://a\"b/xmpp-websocket");
        assert_eq!(json["links"][1]["href"], "https://a\"b/http-bind");
    }
}
