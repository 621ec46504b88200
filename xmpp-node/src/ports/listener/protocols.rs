//! Tells by its first bytes whether a peer speaks another protocol than its port does. Such a
//! mismatch is the usual mistake in setting a proxy up, and the error of TLS or XML that follows
//! says nothing of it.

use xmpp_node_api::status::ClientRefusalCause;

use super::Port;
use crate::ports::proxies;

/// What a port for TLS answers to plain HTTP. People see it in a browser, or in the log of their
/// proxy.
pub(super) const USE_HTTPS: &[u8] = b"HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Length: 23\r\n\r\nthis port speaks HTTPS\n";

/// Whether these first bytes are those of a request of HTTP.
pub(super) fn is_http(first: &[u8]) -> bool {
    let methods = ["GET ", "HEAD ", "POST ", "OPTIONS "];
    methods
        .iter()
        .any(|method| first.starts_with(method.as_bytes()))
}

/// The cause and the text of the refusal, if the first bytes do not fit the port.
pub(super) fn mismatch(port: &Port, first: &[u8]) -> Option<(ClientRefusalCause, String)> {
    let wants_tls = matches!(
        port,
        Port::Component(Some(_))
            | Port::Client(_)
            | Port::WebSocket(_)
            | Port::Server {
                is_direct: true,
                ..
            }
    );
    let key = port.key();

    Some(match first.first()? {
        _ if proxies::is_header(first) => (
            ClientRefusalCause::ProxyProtocol,
            format!(
                "the client sent a PROXY protocol header, which {key} does not accept from this address"
            ),
        ),
        // The first record of TLS is a handshake.
        0x16 if !wants_tls => (
            ClientRefusalCause::UnexpectedTls,
            format!("the client used direct TLS, which {key} does not support"),
        ),
        b'<' if wants_tls => (
            ClientRefusalCause::MissingTls,
            format!("the client sent XMPP without TLS, but {key} requires direct TLS"),
        ),
        _ if wants_tls && is_http(first) => (
            ClientRefusalCause::MissingTls,
            format!("the client sent plain HTTP, but {key} requires TLS"),
        ),
        _ => return None,
    })
}
