//! A client's stream before TLS. It has a stream machine of its own, which knows nothing but
//! `<starttls/>`, so nothing that was sent in plain text can count later.

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use xmpp_base::runtime::admission::Source;
use xmpp_core::error::{StreamCondition, StreamError};
use xmpp_core::framer::{Frame, Framer};
use xmpp_core::stream::starttls::{StartTls, Step};

use xmpp_node_api::status::ClientRefusalCause;

use super::{StreamContext, StreamGate, stream_id};

/// Negotiates TLS, and returns the domain of the stream if the TLS handshake comes next. The caller
/// limits the time.
pub async fn starttls(
    socket: &mut TcpStream,
    context: &StreamContext,
    source: Source,
) -> Option<String> {
    negotiate(socket, context, source).await.ok()?
}

async fn negotiate(
    socket: &mut TcpStream,
    context: &StreamContext,
    source: Source,
) -> std::io::Result<Option<String>> {
    let Ok(id) = stream_id() else {
        return Ok(None);
    };

    let mut machine = StartTls::new(context.server.domain.clone(), id);
    let mut framer = Framer::new(context.limits.before_authentication());

    loop {
        let mut out = String::new();
        let mut step = Step::Continue;
        while step == Step::Continue {
            match framer.next_frame() {
                Ok(None) => break,
                Ok(Some(frame)) => {
                    if let Frame::Open(header) = &frame
                        && let Some(served) = context
                            .domains
                            .asked_for(&context.applied.router(), header.to.as_deref())
                    {
                        machine.set_domain(served.settings.name.clone());
                    }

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
                            "the client skipped STARTTLS, which clients.listen requires",
                        );
                    }
                }
                Err(error) => {
                    machine.close(&error.into(), &mut out);
                    step = Step::Close;
                }
            }
        }

        // Input behind <starttls/> came in plain text, and must not be taken as protected (RFC
        // 6120, 5.4.3.3). The end of a line is harmless, and some clients send one.
        if step == Step::Proceed && !framer.buffer().trim_ascii().is_empty() {
            return Ok(None);
        }
        if step == Step::Continue
            && *context.stream_gate.borrow() == StreamGate::Shut
            && !out.is_empty()
        {
            machine.close(&StreamError::new(StreamCondition::SystemShutdown), &mut out);
            step = Step::Close;
        }

        socket.write_all(out.as_bytes()).await?;
        match step {
            Step::Proceed => return Ok(Some(machine.domain().to_owned())),
            Step::Close => {
                socket.shutdown().await?;
                return Ok(None);
            }
            Step::Continue => {}
        }

        if socket.read_buf(framer.buffer()).await? == 0 {
            return Ok(None);
        }
    }
}
