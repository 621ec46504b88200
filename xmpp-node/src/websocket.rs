//! The port of browsers: XMPP in WebSocket messages (RFC 7395), and how browsers find it (XEP-0156).
//!
//! After the upgrade from HTTP, one task translates between messages and the bytes of an ordinary stream
//! ([`xmpp_core::stream::websocket`]). That stream is served like the stream of any other client.
//!
//! | Path | Answer |
//! |---|---|
//! | `/xmpp-websocket` | the upgrade, for the subprotocol `xmpp`, and for pages of allowed origins; `token` in the query is kept for the log-in |
//! | `/.well-known/host-meta`, `/.well-known/host-meta.json` | the address of the above |
//!
//! | Bound | Value |
//! |---|---|
//! | everything before the upgrade | the time in which a peer must authenticate, and 16 KiB |
//! | a message | [`SLACK`] more than an element of the stream may have now, so that the stream can say what is wrong |
//! | text on its way between the tasks | [`ROOM`] in each direction |
//! | answers to pings that a browser does not read | a few; then the node stops reading |
//! | the time in which a browser gets nothing | [`KEEPALIVE`]; then it gets a ping |

mod discovery;
mod gauge;

use std::convert::Infallible;
use std::pin::pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use futures::{SinkExt, StreamExt};
use hyper::body::Incoming;
use hyper::header::{self, HeaderMap, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::upgrade::{OnUpgrade, Upgraded};
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream, duplex, split};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Bytes, Error, Message};
use xmpp_core::framer::{Frame, Framer, Limits};
use xmpp_core::ns;
use xmpp_core::scram::Channel;
use xmpp_core::stream::websocket::{from_stream, to_stream};

use crate::admission::Unauthenticated;
use crate::connection::{self, StreamContext};
use discovery::{found, host_meta, host_meta_json};
use gauge::{Gauge, Most, TooLong};

/// The path of the stream; also that of ejabberd and Prosody.
const PATH: &str = "/xmpp-websocket";
/// The largest header of an HTTP request.
const MAX_HEADER_BYTES: usize = 16 * 1024;
/// How much larger than the largest stanza a message may be.
const SLACK: usize = 4096;
/// Bytes that may be on their way between the stream and the translation, in each direction.
const ROOM: usize = 16 * 1024;
/// How long a browser may take to close its side after we closed ours.
const CLOSING: Duration = Duration::from_secs(3);
/// Proxies close a connection that is silent for 30 or 60 s. The stream itself may be silent for much longer.
const KEEPALIVE: Duration = Duration::from_secs(25);

/// Serves a connection of a browser until it is over.
pub(crate) async fn serve<S>(
    socket: S,
    context: Arc<StreamContext>,
    unauthenticated: Unauthenticated,
    authenticate_by: Instant,
) where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let asked = Arc::new(Mutex::new(None));
    let service = service_fn(|request| {
        let answer = answer(request, &context, &asked);
        async move { Ok::<_, Infallible>(answer) }
    });
    let conversation = http1::Builder::new()
        .timer(TokioTimer::new())
        .max_buf_size(MAX_HEADER_BYTES)
        .serve_connection(TokioIo::new(socket), service)
        .with_upgrades();
    let upgraded = async {
        conversation.await.ok()?;
        let asked: Option<Asked> = asked.lock().unwrap_or_else(PoisonError::into_inner).take();
        let Asked { upgrade, token } = asked?;
        Some((upgrade.await.ok()?, token))
    };
    let upgraded = tokio::select! {
        upgraded = timeout_at(authenticate_by, upgraded) => upgraded,
        () = unauthenticated.displaced() => return context.metrics.displaced(),
    };
    let Ok(Some((upgraded, token))) = upgraded else {
        return;
    };
    let left = authenticate_by.saturating_duration_since(Instant::now());
    let judged = tokio::select! {
        judged = connection::judge_on_worker(&context, token, unauthenticated.requester()) => judged,
        () = unauthenticated.displaced() => return context.metrics.displaced(),
    };
    let authenticate_by = Instant::now() + left;
    let most = context.limits.framer.max_stanza_bytes + SLACK;
    let at_first = context.limits.before_authentication().max_stanza_bytes + SLACK;
    let now: Most = Arc::new(AtomicUsize::new(at_first));
    let socket = Gauge::new(TokioIo::new(upgraded), Arc::clone(&now));
    let config = WebSocketConfig::default()
        .read_buffer_size(4096)
        .write_buffer_size(ROOM)
        .max_message_size(Some(most))
        .max_frame_size(Some(most));
    let socket = WebSocketStream::from_raw_socket(socket, Role::Server, Some(config)).await;
    let (near, far) = duplex(ROOM);
    // A proxy may end TLS, so the channel says nothing about the client.
    let channel = Channel::default();
    let stream = connection::serve_judged(
        near,
        channel,
        None,
        judged,
        context,
        unauthenticated,
        authenticate_by,
    );
    let mut translation = Box::pin(translate(socket, far, || {
        now.store(most, Ordering::Relaxed)
    }));
    let mut stream = pin!(stream);
    tokio::select! {
        () = &mut translation => stream.await,
        // A browser that reads nothing must not keep its connection after its stream is over.
        () = &mut stream => {
            let _ = timeout(CLOSING, translation).await;
        }
    }
}

/// A request for the stream.
struct Asked {
    upgrade: OnUpgrade,
    /// The token in its URL.
    token: Option<String>,
}

/// Answers a request. One for the stream is noted in `asked`, since the upgrade follows the answer.
fn answer(
    mut request: Request<Incoming>,
    context: &StreamContext,
    asked: &Mutex<Option<Asked>>,
) -> Response<String> {
    let host = request.headers().get(header::HOST);
    let host = host
        .and_then(|host| host.to_str().ok())
        .unwrap_or(&context.server.domain)
        .to_owned();
    match request.uri().path() {
        PATH if !is_allowed(request.headers(), &context.origins) => plain(
            StatusCode::FORBIDDEN,
            "web pages of this origin may not connect: clients.websocket_origins names those that may\n",
        ),
        PATH => match accepted(request.headers()) {
            Ok(response) => {
                let mut asked = asked.lock().unwrap_or_else(PoisonError::into_inner);
                *asked = Some(Asked {
                    token: request.uri().query().and_then(token),
                    upgrade: hyper::upgrade::on(&mut request),
                });
                response
            }
            Err(reason) => plain(StatusCode::BAD_REQUEST, reason),
        },
        "/.well-known/host-meta" => found("application/xrd+xml", host_meta(&host)),
        "/.well-known/host-meta.json" => found("application/json", host_meta_json(&host)),
        _ => plain(
            StatusCode::NOT_FOUND,
            "this port serves XMPP clients by WebSocket, at /xmpp-websocket\n",
        ),
    }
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
            "not a WebSocket request; a proxy must pass on the headers Upgrade and Connection\n",
        );
    }
    if !has(header::SEC_WEBSOCKET_VERSION, "13") {
        return Err("the version of WebSocket must be 13\n");
    }
    if !has(header::SEC_WEBSOCKET_PROTOCOL, "xmpp") {
        return Err("the subprotocol must be xmpp (RFC 7395)\n");
    }
    let key = headers.get(header::SEC_WEBSOCKET_KEY);
    let key = key.ok_or("the header Sec-WebSocket-Key is missing\n")?;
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
            accept.map_err(|_| "the header Sec-WebSocket-Key is malformed\n")?,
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

/// Translates between messages and the stream until both have ended. Calls `authenticated` once the browser is.
async fn translate(
    socket: WebSocketStream<Gauge<TokioIo<Upgraded>>>,
    stream: DuplexStream,
    authenticated: impl Fn(),
) {
    let (mut sink, mut source) = socket.split();
    let (mut reader, mut writer) = split(stream);
    // What is wrong with a message that no stream can answer (RFC 6455, 7.4.1).
    let fault = OnceLock::new();
    let (pinged, mut pings) = mpsc::channel(1);
    let incoming = async {
        while let Some(message) = source.next().await {
            let message = match message {
                Ok(message) => message,
                Err(error) => {
                    let _ = fault.set(close_code(&error));
                    break;
                }
            };
            let text = match &message {
                Message::Text(text) => to_stream(text),
                // The library answers pings, and would keep any number of answers. So wait until they are written.
                Message::Ping(_) => {
                    let _ = pinged.send(()).await;
                    continue;
                }
                Message::Pong(_) | Message::Frame(_) => continue,
                Message::Binary(_) => {
                    let _ = fault.set(CloseCode::Unsupported);
                    break;
                }
                Message::Close(_) => break,
            };
            if writer.write_all(text.as_bytes()).await.is_err() {
                break;
            }
        }
        // Without its closing tag the stream has ended by accident, and its session can be resumed.
        let _ = writer.shutdown().await;
    };
    let outgoing = async {
        let mut framer = Framer::new(OWN);
        // Without its closing tag the stream was ended so that the browser resumes its session elsewhere.
        let mut ending = CloseCode::Away;
        let code = loop {
            match framer.next_frame() {
                Ok(Some(frame)) => {
                    if matches!(frame, Frame::Close) {
                        ending = CloseCode::Normal;
                    }
                    let succeeds = matches!(&frame, Frame::Element(element) if element.is("success", ns::SASL));
                    if succeeds {
                        authenticated();
                    }
                    if sink.feed(Message::text(from_stream(&frame))).await.is_err() {
                        break None;
                    }
                    // After it, the stream begins anew (RFC 6120, 6.4.6).
                    if succeeds {
                        framer.reset();
                    }
                }
                Ok(None) => {
                    if sink.flush().await.is_err() {
                        break None;
                    }
                    tokio::select! {
                        read = reader.read_buf(framer.buffer()) => if matches!(read, Ok(0) | Err(_)) {
                            break Some(*fault.get().unwrap_or(&ending));
                        },
                        Some(()) = pings.recv() => {}
                        () = sleep(KEEPALIVE) => if sink.feed(Message::Ping(Bytes::new())).await.is_err() {
                            break None;
                        },
                    }
                }
                // Only a defect of ours leads here.
                Err(error) => {
                    tracing::warn!(%error, "cannot read what the server writes to a browser");
                    break Some(CloseCode::Error);
                }
            }
        };
        if let Some(code) = code {
            let frame = CloseFrame {
                code,
                reason: "".into(),
            };
            let _ = timeout(CLOSING, sink.send(Message::Close(Some(frame)))).await;
        }
        // If the browser has closed first, the library has an answer ready instead.
        let _ = timeout(CLOSING, sink.flush()).await;
    };
    let (mut incoming, mut outgoing) = (Box::pin(incoming), Box::pin(outgoing));
    tokio::select! {
        () = &mut incoming => outgoing.await,
        () = &mut outgoing => {
            let _ = timeout(CLOSING, incoming).await;
        }
    }
}

fn close_code(error: &Error) -> CloseCode {
    match error {
        Error::Capacity(_) => CloseCode::Size,
        Error::Io(error) if error.get_ref().is_some_and(|it| it.is::<TooLong>()) => CloseCode::Size,
        Error::Utf8(_) => CloseCode::Invalid,
        _ => CloseCode::Protocol,
    }
}

/// What the server writes has been checked before, so nothing is too long here.
const OWN: Limits = Limits {
    max_stanza_bytes: usize::MAX,
    max_depth: usize::MAX,
    max_attributes: usize::MAX,
    max_name_bytes: usize::MAX,
    max_header_bytes: usize::MAX,
};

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
