//! The documents by which browsers find the WebSocket (XEP-0156).

use hyper::Response;
use hyper::header::{self, HeaderValue};
use xmpp_core::text::escape;

use super::PATH;

/// Web pages of any origin may read it (XEP-0156, 3).
pub(super) fn found(kind: &'static str, text: String) -> Response<String> {
    let mut response = Response::new(text);
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(kind));
    headers.insert(
        header::ACCESS_CONTROL_ALLOW_ORIGIN,
        HeaderValue::from_static("*"),
    );
    response
}

/// The relation of a WebSocket to its domain (XEP-0156).
const RELATION: &str = "urn:xmpp:alt-connections:websocket";

pub(super) fn host_meta(host: &str) -> String {
    let host = escape(host);
    format!(
        "<?xml version='1.0' encoding='utf-8'?>\n<XRD xmlns='http://docs.oasis-open.org/ns/xri/xrd-1.0'>\n  \
         <Link rel='{RELATION}' href='wss://{host}{PATH}'/>\n</XRD>\n"
    )
}

pub(super) fn host_meta_json(host: &str) -> String {
    let link = serde_json::json!({ "rel": RELATION, "href": format!("wss://{host}{PATH}") });
    serde_json::json!({ "links": [link] }).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn browsers_are_told_the_address_that_they_asked() {
        assert!(host_meta("a&b.test:5443").contains("'wss://a&amp;b.test:5443/xmpp-websocket'"));
        let json: serde_json::Value =
            serde_json::from_str(&host_meta_json("a\"b")).expect("it is JSON");
        assert_eq!(json["links"][0]["href"], "wss://a\"b/xmpp-websocket");
    }
}
