//! XMPP over WebSocket (RFC 7395).
//!
//! After the upgrade from HTTP, one task translates between messages and the bytes of an ordinary
//! stream ([`xmpp_core::stream::websocket`]). That stream is served like the stream of any other
//! client.
//!
//! | Bound | Value |
//! |---|---|
//! | everything before the upgrade | `limits.handshake_timeout`, which then begins anew, and 16 KiB |
//! | a message | [`SLACK_BYTES`] more than an element of the stream may have now, so that the stream can say what is wrong |
//! | text on its way between the tasks | [`BUFFER_BYTES`] in each direction |
//! | answers to pings that a browser does not read | a few; then the node stops reading |
//! | the time in which a browser gets nothing | [`KEEPALIVE_INTERVAL`]; then it gets a ping |

mod gauge;
mod messages;
mod pipe;

use std::pin::pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::{SinkExt, StreamExt};
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy, repeat, split};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Bytes, Error, Message};
use xmpp_base::runtime::admission::{ConnectionPermit, Unauthenticated};
use xmpp_core::framer::{Frame, Framer};
use xmpp_core::ns;
use xmpp_core::scram::Channel;
use xmpp_core::stream::websocket::{from_stream, to_stream};

use crate::connection::{self, Identification, StreamContext};
use gauge::{Gauge, SizeLimit, TooLong};
use messages::Messages;
use pipe::Pipe;

/// How much larger than the largest stanza a message may be.
const SLACK_BYTES: usize = 4096;
/// Bytes that may be on their way between the stream and the translation, in each direction.
const BUFFER_BYTES: usize = 16 * 1024;
/// How long a browser may take to close its side after we closed ours.
pub(super) const CLOSE_TIMEOUT: Duration = Duration::from_secs(3);
/// Proxies close a connection that is silent for 30 or 60 s. The stream itself may be silent for
/// much longer.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(25);

pub(super) async fn serve_stream(
    upgraded: Upgraded,
    token: Option<String>,
    (_permit, unauthenticated): (ConnectionPermit, Unauthenticated),
    context: Arc<StreamContext>,
    handshake: Duration,
) {
    tokio::select! {
        () = unauthenticated.placed() => {}
        () = unauthenticated.displaced() => return context.displace(unauthenticated.source()),
    }

    // A proxy may have opened the connection long before a browser needed it.
    let authenticate_by = Instant::now() + handshake;

    let full_limit = context.limits.framer.max_stanza_bytes + SLACK_BYTES;
    let initial_limit = context.limits.before_authentication().max_stanza_bytes + SLACK_BYTES;
    let size_limit: SizeLimit = Arc::new(AtomicUsize::new(initial_limit));
    let socket = Gauge::new(TokioIo::new(upgraded), Arc::clone(&size_limit));
    let config = WebSocketConfig::default()
        .read_buffer_size(4096)
        .write_buffer_size(BUFFER_BYTES)
        .max_message_size(Some(full_limit))
        .max_frame_size(Some(full_limit));
    let socket = Messages::new(socket, config);

    let (near, far) = Pipe::pair(BUFFER_BYTES);
    // A proxy may end TLS, so the channel says nothing about the client.
    let channel = Channel::default();
    let stream = connection::serve_client(
        near,
        channel,
        Identification {
            certificate: None,
            token,
        },
        context,
        unauthenticated,
        authenticate_by,
    );

    let mut translation = Box::pin(translate(socket, far, full_limit, || {
        size_limit.store(full_limit, Ordering::Relaxed)
    }));
    let mut stream = pin!(stream);
    tokio::select! {
        () = &mut translation => stream.await,
        // A browser that reads nothing must not keep its connection after its stream is over.
        () = &mut stream => {
            let _ = timeout(CLOSE_TIMEOUT, translation).await;
        }
    }
}

/// Translates between messages and the stream until both have ended. Calls `authenticated` once the
/// browser is.
async fn translate(
    socket: Messages<TokioIo<Upgraded>>,
    stream: Pipe,
    max_bytes: usize,
    authenticated: impl Fn(),
) {
    let (mut sink, mut source) = socket.split();
    let (mut reader, mut writer) = split(stream);
    // What is wrong with a message that no stream can answer (RFC 6455, 7.4.1).
    let error_code = OnceLock::new();
    let (pinged, mut pings) = mpsc::channel(1);

    let incoming = async {
        while let Some(message) = source.next().await {
            let message = match message {
                Ok(message) => message,
                Err(error) => {
                    let _ = error_code.set(close_code(&error));
                    break;
                }
            };

            let text = match &message {
                Message::Text(text) => to_stream(text),
                // The library answers pings, and would keep any number of answers. So wait until
                // they are written.
                Message::Ping(_) => {
                    let _ = pinged.send(()).await;
                    continue;
                }
                Message::Pong(_) | Message::Frame(_) => continue,
                Message::Binary(_) => {
                    let _ = error_code.set(CloseCode::Unsupported);
                    break;
                }
                Message::Close(_) => break,
            };
            if writer.write_all(text.as_bytes()).await.is_err() {
                break;
            }
        }

        // A client that could resume its session would send the long message again, without end.
        // The message was not read, so a stand-in makes the stream fail as it would over
        // TCP.
        if error_code.get() == Some(&CloseCode::Size) {
            let mut stand_in = b"<message>".chain(repeat(b'x').take(max_bytes as u64));
            let _ = copy(&mut stand_in, &mut writer).await;
        }

        // Without its closing tag the stream has ended by accident, and its session can be resumed.
        let _ = writer.shutdown().await;
    };

    let outgoing = async {
        let mut framer = Framer::for_output();
        // A stream that was never answered gets no closing frame. At that stage, strophe.js ignores
        // one, and would wait forever instead of trying another node.
        let mut ending = None;
        let code = loop {
            match framer.next_frame() {
                Ok(Some(frame)) => {
                    ending = Some(match frame {
                        Frame::Close => CloseCode::Normal,
                        // Without its closing tag the stream was ended so that the browser resumes
                        // its session elsewhere.
                        _ => CloseCode::Away,
                    });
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
                        read = connection::receive(&mut reader, &mut framer) => if matches!(read, Ok(0) | Err(_)) {
                            break error_code.get().copied().or(ending);
                        },
                        Some(()) = pings.recv() => {}
                        () = sleep(KEEPALIVE_INTERVAL) => if sink.feed(Message::Ping(Bytes::new())).await.is_err() {
                            break None;
                        },
                    }
                }
                // Only a defect of ours leads here.
                Err(error) => {
                    tracing::warn!(%error, "cannot parse the server's output for a WebSocket client");
                    break Some(CloseCode::Error);
                }
            }
        };

        if let Some(code) = code {
            let frame = CloseFrame {
                code,
                reason: "".into(),
            };
            let _ = timeout(CLOSE_TIMEOUT, sink.send(Message::Close(Some(frame)))).await;
        }
        // If the browser has closed first, the library has an answer ready instead.
        let _ = timeout(CLOSE_TIMEOUT, sink.flush()).await;
        code.or(ending).is_some()
    };

    let mut incoming = Box::pin(incoming);
    let mut outgoing = Box::pin(outgoing);
    tokio::select! {
        () = &mut incoming => {
            outgoing.await;
        }
        has_answered = &mut outgoing => if has_answered {
            let _ = timeout(CLOSE_TIMEOUT, incoming).await;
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
