//! The HTTP before a WebSocket. Every answer but the upgrade ends its connection, which would otherwise keep a permit among
//! those that have not logged in.

use std::sync::Mutex;
use std::sync::PoisonError;

use hyper::body::Incoming;
use hyper::header::{self, HeaderMap, HeaderValue};
use hyper::upgrade::OnUpgrade;
use hyper::{Method, Request, Response, StatusCode};
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;
use xmpp_node_api::status::ClientRefusalCause;

use super::discovery::{found, host_meta, host_meta_json};
use super::{Browser, PATH};
use crate::admission::{ConnectionPermit, Refused, Source, Unauthenticated};
use crate::listener::Shared;

/// A request for the stream.
pub(super) struct Asked {
    pub(super) upgrade: OnUpgrade,
    /// The token in its URL.
    pub(super) token: Option<String>,
    /// The permits of the client, if the connection has had those of a proxy until now.
    pub(super) admitted: Option<(ConnectionPermit, Unauthenticated)>,
}

/// Answers a request. One for the stream is noted in `asked`, since the upgrade follows the answer.
pub(super) fn answer(
    request: Request<Incoming>,
    browser: &Browser,
    shared: &Shared,
    asked: &Mutex<Option<Asked>>,
) -> Response<String> {
    let host = request.headers().get(header::HOST);
    let host = host
        .and_then(|host| host.to_str().ok())
        .unwrap_or(&shared.context.server.domain);
    let about = "this port serves XMPP clients by WebSocket, at /xmpp-websocket\n";
    let mut response = match request.uri().path() {
        PATH => match upgrade(request, browser, shared) {
            Ok((response, request)) => {
                *asked.lock().unwrap_or_else(PoisonError::into_inner) = Some(request);
                return response;
            }
            Err((status, reason)) => plain(status, &format!("{reason}\n")),
        },
        "/.well-known/host-meta" => found("application/xrd+xml", host_meta(host)),
        "/.well-known/host-meta.json" => found("application/json", host_meta_json(host)),
        // The health checks of load balancers ask for it.
        "/" => plain(StatusCode::OK, about),
        _ => {
            if request.headers().contains_key(header::SEC_WEBSOCKET_KEY) {
                let source = Source::from(
                    browser
                        .proxies
                        .forwarded_for(browser.address, request.headers()),
                );
                // The path itself may contain a token.
                let detail = "it asks for a WebSocket at another path than /xmpp-websocket";
                shared
                    .context
                    .refuse(ClientRefusalCause::Upgrade, source, detail);
            }
            plain(StatusCode::NOT_FOUND, about)
        }
    };
    let is_refusal = response.status() == StatusCode::BAD_REQUEST;
    let headers = response.headers_mut();
    headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
    if is_refusal {
        // RFC 6455, 4.2.2
        headers.insert(
            header::SEC_WEBSOCKET_VERSION,
            HeaderValue::from_static("13"),
        );
    }
    response
}

/// Accepts a request for the stream.
///
/// # Errors
/// The status and the text of the refusal, which the log has too.
fn upgrade(
    mut request: Request<Incoming>,
    browser: &Browser,
    shared: &Shared,
) -> Result<(Response<String>, Asked), (StatusCode, &'static str)> {
    let (context, headers) = (&shared.context, request.headers());
    let source = Source::from(browser.proxies.forwarded_for(browser.address, headers));
    let refuse = |cause, status, reason| {
        context.refuse(cause, source, reason);
        (status, reason)
    };
    if !browser.is_protected {
        let reason = "without TLS, only the addresses in clients.trusted_proxies get a WebSocket";
        return Err(refuse(
            ClientRefusalCause::UntrustedProxy,
            StatusCode::FORBIDDEN,
            reason,
        ));
    }
    if !is_allowed(headers, &context.origins) {
        let origin = headers.get(header::ORIGIN).and_then(|it| it.to_str().ok());
        let origin: String = origin.unwrap_or_default().chars().take(253).collect();
        let detail =
            format!("its web page is of {origin:?}, which is not in clients.websocket_origins");
        context.refuse(ClientRefusalCause::Origin, source, &detail);
        let reason = "web pages of this origin may not connect: clients.websocket_origins names those that may";
        return Err((StatusCode::FORBIDDEN, reason));
    }
    let response = match *request.method() {
        Method::GET => accepted(headers),
        _ => Err("a WebSocket begins with GET"),
    };
    let response = response.map_err(|reason| {
        // Jitsi Meet keeps its connection alive by plain requests for this path.
        match headers.contains_key(header::SEC_WEBSOCKET_KEY) {
            true => refuse(ClientRefusalCause::Upgrade, StatusCode::BAD_REQUEST, reason),
            false => (StatusCode::BAD_REQUEST, reason),
        }
    })?;
    let is_forwarded = source != browser.admitted.1.source();
    let admitted = is_forwarded.then(|| shared.admission.admit_client(source));
    let admitted = admitted.transpose().map_err(|refused| {
        if let Refused::Limit(name) = refused {
            context.refuse_at_limit(name, source);
        }
        (
            StatusCode::TOO_MANY_REQUESTS,
            "there are too many connections",
        )
    })?;
    let asked = Asked {
        token: request.uri().query().and_then(token),
        upgrade: hyper::upgrade::on(&mut request),
        admitted,
    };
    Ok((response, asked))
}

/// Whether a page of this origin may connect (RFC 6455, 10.2). Only browsers say an origin.
fn is_allowed(headers: &HeaderMap, origins: &[String]) -> bool {
    let allowed = |origin: &HeaderValue| {
        let mut origins = origins.iter();
        origins.any(|allowed| as_sent(allowed).as_bytes() == origin.as_bytes())
    };
    origins.is_empty() || headers.get(header::ORIGIN).is_none_or(allowed)
}

/// An origin as browsers write it: without the usual port (RFC 6454, 6.2).
fn as_sent(origin: &str) -> &str {
    let port = match origin.starts_with("https:") {
        true => ":443",
        false => ":80",
    };
    origin.strip_suffix(port).unwrap_or(origin)
}

/// The token in the query of a URL. Its characters need no escapes there.
fn token(query: &str) -> Option<String> {
    let mut values = query.split('&');
    values.find_map(|value| value.strip_prefix("token=").map(str::to_owned))
}

/// The answer that begins a WebSocket (RFC 6455, 4.2.2).
///
/// # Errors
/// What is wrong with the request, for people.
fn accepted(headers: &HeaderMap) -> Result<Response<String>, &'static str> {
    let has = |name, wanted: &str| {
        let values = headers.get_all(name).iter();
        let mut words = values
            .filter_map(|value| value.to_str().ok())
            .flat_map(|value| value.split(','));
        words.any(|word| word.trim().eq_ignore_ascii_case(wanted))
    };
    if !has(header::UPGRADE, "websocket") || !has(header::CONNECTION, "upgrade") {
        return Err(
            "not a WebSocket request; a proxy must pass on the headers Upgrade and Connection",
        );
    }
    if !has(header::SEC_WEBSOCKET_VERSION, "13") {
        return Err("the version of WebSocket must be 13");
    }
    if !has(header::SEC_WEBSOCKET_PROTOCOL, "xmpp") {
        return Err("the subprotocol must be xmpp (RFC 7395)");
    }
    let key = headers.get(header::SEC_WEBSOCKET_KEY);
    let key = key.ok_or("the header Sec-WebSocket-Key is missing")?;
    let mut response = Response::new(String::new());
    *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
    let accept = HeaderValue::from_str(&derive_accept_key(key.as_bytes()));
    let answers = [
        (header::UPGRADE, HeaderValue::from_static("websocket")),
        (header::CONNECTION, HeaderValue::from_static("upgrade")),
        (
            header::SEC_WEBSOCKET_PROTOCOL,
            HeaderValue::from_static("xmpp"),
        ),
        (
            header::SEC_WEBSOCKET_ACCEPT,
            accept.map_err(|_| "the header Sec-WebSocket-Key is malformed")?,
        ),
    ];
    response.headers_mut().extend(answers);
    Ok(response)
}

fn plain(status: StatusCode, text: &str) -> Response<String> {
    let mut response = Response::new(text.to_owned());
    *response.status_mut() = status;
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: [(&str, &str); 5] = [
        ("connection", "keep-alive, Upgrade"),
        ("upgrade", "websocket"),
        ("sec-websocket-version", "13"),
        ("sec-websocket-protocol", "mqtt, xmpp"),
        ("sec-websocket-key", "dGhlIHNhbXBsZSBub25jZQ=="),
    ];

    fn headers(fields: &[(&'static str, &str)]) -> HeaderMap {
        let value = |value| HeaderValue::from_str(value).expect("visible characters");
        let fields = fields.iter();
        fields
            .map(|(name, text)| (header::HeaderName::from_static(name), value(text)))
            .collect()
    }

    #[test]
    fn a_request_for_xmpp_is_accepted_by_the_key_of_rfc_6455() {
        let response = accepted(&headers(&GOOD)).expect("good");
        assert_eq!(response.status(), StatusCode::SWITCHING_PROTOCOLS);
        let said = |name: &str| response.headers()[name].to_str().expect("text").to_owned();
        assert_eq!(said("sec-websocket-accept"), "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
        assert_eq!(said("sec-websocket-protocol"), "xmpp");
    }

    #[test]
    fn a_refusal_names_what_is_missing() {
        for (field, named) in [
            ("connection", "a proxy must pass on"),
            ("upgrade", "a proxy must pass on"),
            ("sec-websocket-version", "must be 13"),
            ("sec-websocket-protocol", "must be xmpp"),
            ("sec-websocket-key", "Sec-WebSocket-Key is missing"),
        ] {
            let others: Vec<_> = GOOD
                .into_iter()
                .filter(|(name, _)| *name != field)
                .collect();
            let reason = accepted(&headers(&others)).expect_err(field);
            assert!(reason.contains(named), "{reason}");
        }
    }

    #[test]
    fn only_pages_of_allowed_origins_connect() {
        let [meet, other] = ["https://meet.test", "https://other.test"]
            .map(|origin| headers(&[("origin", origin)]));
        let allowed = ["https://meet.test".to_owned()];
        assert!(is_allowed(&meet, &allowed) && !is_allowed(&other, &allowed));
        let with_port = ["https://meet.test:443".to_owned()];
        assert!(is_allowed(&meet, &with_port) && !is_allowed(&other, &with_port));
        assert!(is_allowed(&headers(&[]), &allowed), "no browser");
        assert!(is_allowed(&other, &[]), "without a rule");
    }

    #[test]
    fn the_token_is_found_in_the_url_of_a_browser() {
        assert_eq!(
            token("room=tea&token=a.b.c&prefix=").as_deref(),
            Some("a.b.c")
        );
        assert_eq!(token("room=tea&previd=token"), None);
    }
}
