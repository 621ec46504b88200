//! A client's stream before TLS. It has a stream machine of its own, which knows nothing but `<starttls/>`, so nothing
//! that was sent in plain text can count later.

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use xmpp_core::error::{StreamCondition, StreamError};
use xmpp_core::framer::{Frame, Framer};
use xmpp_core::stream::starttls::{StartTls, Step};

use xmpp_node_api::status::ClientRefusalCause;

use super::{StreamContext, Welcome, stream_id};
use crate::admission::Source;

/// Negotiates TLS, and returns whether the TLS handshake comes next. The caller limits the time.
pub async fn starttls(socket: &mut TcpStream, context: &StreamContext, source: Source) -> bool {
    negotiate(socket, context, source).await.unwrap_or(false)
}

async fn negotiate(
    socket: &mut TcpStream,
    context: &StreamContext,
    source: Source,
) -> std::io::Result<bool> {
    let Ok(id) = stream_id() else {
        return Ok(false);
    };
    let mut machine = StartTls::new(context.server.domain.clone(), id);
    let mut framer = Framer::new(context.limits.before_authentication());
    loop {
        let (mut out, mut step) = (String::new(), Step::Continue);
        while step == Step::Continue {
            match framer.next_frame() {
                Ok(None) => break,
                Ok(Some(frame)) => {
                    step = machine.handle(&frame, &mut out);
                    if let Frame::Open(header) = &frame
                        && machine.error() == Some(StreamCondition::HostUnknown)
                    {
                        context.refuse_domain(header.to.as_deref(), source);
                    }
                    if machine.error() == Some(StreamCondition::NotAuthorized) {
                        context.refuse(
                            ClientRefusalCause::MissingTls,
                            source,
                            "it skips STARTTLS, which clients.listen requires",
                        );
                    }
                }
                Err(error) => {
                    machine.close(&error.into(), &mut out);
                    step = Step::Close;
                }
            }
        }
        // Input behind <starttls/> came in plain text, and must not be taken as protected (RFC 6120, 5.4.3.3).
        // The end of a line is harmless, and some clients send one.
        if step == Step::Proceed && !framer.buffer().trim_ascii().is_empty() {
            return Ok(false);
        }
        if step == Step::Continue && *context.welcome.borrow() == Welcome::Shut && !out.is_empty() {
            machine.close(&StreamError::new(StreamCondition::SystemShutdown), &mut out);
            step = Step::Close;
        }
        socket.write_all(out.as_bytes()).await?;
        match step {
            Step::Proceed => return Ok(true),
            Step::Close => {
                socket.shutdown().await?;
                return Ok(false);
            }
            Step::Continue => {}
        }
        if socket.read_buf(framer.buffer()).await? == 0 {
            return Ok(false);
        }
    }
}
