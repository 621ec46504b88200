//! Answers the requests at a port for browsers. Every answer but the upgrade and those of BOSH ends
//! its connection, which would otherwise keep a permit among those that have not logged in.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use axum::body::Body;
use hyper::body::Incoming;
use hyper::header::{self, HeaderMap, HeaderValue};
use hyper::upgrade::OnUpgrade;
use hyper::{Method, Request, Response, StatusCode};
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;
use xmpp_base::runtime::admission::{ConnectionPermit, Refused, Source, Unauthenticated};
use xmpp_core::modules::invitations::{self, PAGE_PATH};
use xmpp_node_api::status::ClientRefusalCause;

use super::discovery::{self, for_any_origin, found, host_meta, host_meta_json};
use super::{BOSH_PATH, HttpConnection, WEBSOCKET_PATH, invitation};
use crate::connection::{HELD, StreamGate};
use crate::ports::{api, bosh, page, upload, web_client};

/// A request for the stream.
pub(super) struct UpgradeRequest {
    pub(super) upgrade: OnUpgrade,
    /// The token that it brings.
    pub(super) token: Option<String>,
    /// The permits of the client, if the connection has had those of a proxy until now.
    pub(super) admitted: Option<(ConnectionPermit, Unauthenticated)>,
}

/// The status and the text of a refusal, which the log has too.
type HttpError = (StatusCode, &'static str);

/// Answers a request.
pub(super) async fn answer(
    request: Request<Incoming>,
    conversation: &HttpConnection<'_>,
) -> Response<Body> {
    let is_invitation = request.uri().path().starts_with(PAGE_PATH);
    let is_api = request.uri().path().starts_with(api::PATH);
    let is_client = web_client::is_asked_for(&conversation.shared.context, request.uri().path());
    if !is_invitation && !is_api && !is_client && !request.uri().path().starts_with(upload::PATH) {
        return answer_for_streams(request, conversation)
            .await
            .map(Body::from);
    }
    let source = source(request.headers(), conversation);
    // The API has an error of its own for this.
    let is_held = !is_api && conversation.shared.context.holds_logins();
    let allowed = match is_held {
        true => Err((StatusCode::SERVICE_UNAVAILABLE, HELD)),
        false => check_protection(source, conversation),
    };
    if let Err((status, reason)) = allowed {
        let mut response = plain(status, &format!("{reason}\n"));
        let close = HeaderValue::from_static("close");
        response.headers_mut().insert(header::CONNECTION, close);
        return response.map(Body::from);
    }
    if is_invitation {
        let page = invitation::answer(&conversation.shared.context, source, request);
        return Box::pin(page).await.map(Body::from);
    }
    let admitted = Arc::clone(&conversation.admitted);
    if is_api {
        let client = api::Client::new(source, admitted);
        return conversation
            .shared
            .api
            .answer(request.map(Body::new), client)
            .await;
    }
    let client = upload::Client { source, admitted };
    if is_client {
        let (request, _) = request.into_parts();
        return Box::pin(web_client::answer(conversation.shared, &request, client)).await;
    }
    // In a box, since most connections are WebSockets.
    Box::pin(conversation.shared.files.answer(request, client)).await
}

async fn answer_for_streams(
    request: Request<Incoming>,
    conversation: &HttpConnection<'_>,
) -> Response<String> {
    let context = &conversation.shared.context;
    let host = request.headers().get(header::HOST);
    let host = host
        .and_then(|host| host.to_str().ok())
        .unwrap_or(&context.server.domain);
    let location = || discovery::location(host, invitations::base_url(&context.applied.router()));
    let about = "this port serves XMPP clients by WebSocket at /xmpp-websocket, and by BOSH at /http-bind\n";
    let wants_websocket = [header::SEC_WEBSOCKET_KEY, header::UPGRADE]
        .iter()
        .any(|name| request.headers().contains_key(name));
    let is_page_request =
        matches!(*request.method(), Method::GET | Method::HEAD) && !wants_websocket;
    let mut response = match request.uri().path() {
        // Jitsi Meet keeps its connection alive by such requests, and its health checks make them.
        WEBSOCKET_PATH | BOSH_PATH | "/http-bind/" if is_page_request => {
            found("text/plain", about.to_owned())
        }
        WEBSOCKET_PATH => match upgrade(request, conversation) {
            Ok((response, asked)) => {
                *conversation.asked.lock() = Some(asked);
                return response;
            }
            Err((status, reason)) => plain(status, &format!("{reason}\n")),
        },
        BOSH_PATH | "/http-bind/" if !wants_websocket => match (
            check_client(request.headers(), conversation),
            request.method(),
        ) {
            (Ok(source), &Method::POST) => {
                let client = bosh::http::Client {
                    source,
                    token: token(request.uri().query(), request.headers()),
                    admitted: &conversation.admitted,
                };
                let response = conversation
                    .shared
                    .bosh
                    .answer(request.into_body(), client)
                    .await;
                return for_any_origin(response);
            }
            (Ok(_), &Method::OPTIONS) => for_any_origin(bosh::http::preflight()),
            (Ok(_), _) => {
                let mut response = plain(
                    StatusCode::METHOD_NOT_ALLOWED,
                    "BOSH requests must use POST\n",
                );
                let allowed = HeaderValue::from_static("GET, HEAD, POST, OPTIONS");
                response.headers_mut().insert(header::ALLOW, allowed);
                response
            }
            (Err((status, reason)), _) => plain(status, &format!("{reason}\n")),
        },
        "/.well-known/host-meta" => found("application/xrd+xml", host_meta(&location())),
        "/.well-known/host-meta.json" => found("application/json", host_meta_json(&location())),
        "/health" => match *context.stream_gate.borrow() {
            StreamGate::Open => plain(StatusCode::OK, "OK\n"),
            StreamGate::Shut => plain(
                StatusCode::SERVICE_UNAVAILABLE,
                "this node is not accepting clients\n",
            ),
        },
        "/" if web_client::is_visit(context, request.headers()) => page::redirect("chat/"),
        // The health checks of load balancers ask for it.
        "/" => plain(StatusCode::OK, about),
        _ => {
            if request.headers().contains_key(header::SEC_WEBSOCKET_KEY) {
                // The path itself may contain a token.
                let detail =
                    "the client requested a WebSocket at a path other than /xmpp-websocket";
                context.refuse(
                    ClientRefusalCause::Upgrade,
                    source(request.headers(), conversation),
                    detail,
                );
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

fn source(headers: &HeaderMap, conversation: &HttpConnection<'_>) -> Source {
    Source::from(
        conversation
            .proxies
            .forwarded_for(conversation.address, headers),
    )
}

fn check_protection(source: Source, conversation: &HttpConnection<'_>) -> Result<(), HttpError> {
    if conversation.is_protected {
        return Ok(());
    }
    let reason = "WebSocket, BOSH and file requests without TLS are accepted only from clients.trusted_proxies";
    let context = &conversation.shared.context;
    context.refuse(ClientRefusalCause::UntrustedProxy, source, reason);
    Err((StatusCode::FORBIDDEN, reason))
}

/// The source of a request, if it may have a stream.
fn check_client(
    headers: &HeaderMap,
    conversation: &HttpConnection<'_>,
) -> Result<Source, HttpError> {
    let context = &conversation.shared.context;
    let source = source(headers, conversation);
    check_protection(source, conversation)?;
    if !is_allowed(headers, &context.origins) && !web_client::is_origin(context, headers) {
        let origin = headers.get(header::ORIGIN).and_then(|it| it.to_str().ok());
        let origin: String = origin.unwrap_or_default().chars().take(253).collect();
        let detail = format!("the origin {origin:?} is not in clients.websocket_origins");
        context.refuse(ClientRefusalCause::Origin, source, &detail);
        let reason = "this origin is not allowed: it is not listed in clients.websocket_origins";
        return Err((StatusCode::FORBIDDEN, reason));
    }
    Ok(source)
}

/// Accepts a request for a WebSocket.
fn upgrade(
    mut request: Request<Incoming>,
    conversation: &HttpConnection<'_>,
) -> Result<(Response<String>, UpgradeRequest), HttpError> {
    let shared = conversation.shared;
    let headers = request.headers();
    let context = &shared.context;
    let source = check_client(headers, conversation)?;
    let response = match *request.method() {
        Method::GET => accepted(headers),
        _ => Err("a WebSocket request must use GET"),
    };
    let response = response.map_err(|reason| {
        if headers.contains_key(header::SEC_WEBSOCKET_KEY) {
            context.refuse(ClientRefusalCause::Upgrade, source, reason);
        }
        (StatusCode::BAD_REQUEST, reason)
    })?;
    // A proxy may use a connection that has carried BOSH before.
    let has_permits = source == Source::from(conversation.address)
        && conversation.is_unauthenticated.load(Ordering::Relaxed);
    let admitted = (!has_permits).then(|| shared.admission.admit_client(source));
    let admitted = admitted.transpose().map_err(|refused| {
        if let Refused::Limit(name) = refused {
            context.refuse_at_limit(name, source);
        }
        (
            StatusCode::TOO_MANY_REQUESTS,
            "there are too many connections",
        )
    })?;
    let asked = UpgradeRequest {
        token: token(request.uri().query(), request.headers()),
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

/// The token in the query of a URL, where its characters need no escapes, or else in the header
/// `Authorization` (RFC 6750, 2.1).
fn token(query: Option<&str>, headers: &HeaderMap) -> Option<String> {
    let mut values = query.unwrap_or_default().split('&');
    let in_query =
        values.find_map(|value| value.strip_prefix("token=").filter(|it| !it.is_empty()));
    let in_header = || {
        let (scheme, token) = headers
            .get(header::AUTHORIZATION)?
            .to_str()
            .ok()?
            .split_once(' ')?;
        scheme
            .eq_ignore_ascii_case("bearer")
            .then_some(token.trim())
    };
    in_query.or_else(in_header).map(str::to_owned)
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
            "not a WebSocket request; a proxy must forward the headers Upgrade and Connection",
        );
    }
    if !has(header::SEC_WEBSOCKET_VERSION, "13") {
        return Err("the WebSocket version must be 13");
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
            ("connection", "a proxy must forward"),
            ("upgrade", "a proxy must forward"),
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
    fn the_token_is_found_in_the_url_or_in_a_header() {
        for (query, authorization, found) in [
            (Some("room=tea&token=a.b.c&prefix="), "", Some("a.b.c")),
            (Some("room=tea&previd=token"), "", None),
            (None, "Bearer d.e.f", Some("d.e.f")),
            (Some("token="), "bearer d.e.f", Some("d.e.f")),
            (Some("token=a.b.c"), "Bearer d.e.f", Some("a.b.c")),
            (None, "Basic d.e.f", None),
        ] {
            let headers = headers(&[("authorization", authorization)]);
            assert_eq!(
                token(query, &headers).as_deref(),
                found,
                "{query:?}, {authorization}"
            );
        }
    }
}
