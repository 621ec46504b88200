//! TLS for a connection from a remote server: STARTTLS (RFC 6120, 5) or direct TLS (XEP-0368).
//!
//! The domain in the stream header, or else the name that the peer indicates (SNI), chooses our
//! certificate. The peer's certificate is requested here, and verified later.

use std::io;
use std::sync::Arc;

use rustls::ServerConfig;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use xmpp_base::runtime::admission::Unauthenticated;
use xmpp_base::security::tls::{provider, without_resumption};
use xmpp_core::framer::Framer;
use xmpp_core::modules::federation::policy;
use xmpp_core::stream::server::incoming::{Action, Input};
use xmpp_core::stream::server::{ALPN, domain};

use super::peer::Peer;
use crate::federation::{Federation, trust};

/// Negotiates TLS. `Ok(None)`: the stream has ended before it. The caller limits the time.
///
/// # Errors
/// The errors of the socket, or `InvalidData` if the handshake has failed.
pub async fn secure<S: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
    mut socket: S,
    is_direct: bool,
    federation: &Arc<Federation>,
    unauthenticated: &Unauthenticated,
) -> io::Result<Option<TlsStream<S>>> {
    let mut local = None;
    if !is_direct {
        local = starttls(&mut socket, federation, unauthenticated).await?;
        if local.is_none() {
            return Ok(None);
        }
    }
    let federation = Arc::clone(federation);
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?
        .with_client_cert_verifier(trust::deferred())
        .with_cert_resolver(Arc::new(ByName { federation, local }));
    without_resumption(&mut config);
    if is_direct {
        config.alpn_protocols = vec![ALPN.to_vec()];
    }
    let handshake = TlsAcceptor::from(Arc::new(config)).accept(socket);
    unauthenticated.requester().drive(handshake).await.map(Some)
}

/// Serves the stream before TLS, and returns its local domain if the handshake comes next.
async fn starttls(
    socket: &mut (impl AsyncRead + AsyncWrite + Unpin),
    federation: &Arc<Federation>,
    unauthenticated: &Unauthenticated,
) -> io::Result<Option<String>> {
    let Some(mut machine) = super::machine(federation, false) else {
        return Ok(None);
    };

    let peer = Peer::new(Arc::clone(federation), Vec::new(), unauthenticated);
    let mut framer = Framer::for_server(federation.context.limits.before_authentication());
    let mut actions = Vec::new();
    let mut local = None;
    let mut total = 0;

    while !machine.has_ended() {
        let input = match framer.next_frame() {
            Ok(Some(frame)) => Input::Frame(frame),
            Err(error) => {
                let error = error.into();
                peer.faulted(machine.remote(), &error);
                Input::Abort(Some(error))
            }
            Ok(None) => {
                let read = socket.read_buf(framer.buffer()).await?;
                total += read;
                if read == 0 || total > MAX_BYTES {
                    return Ok(None);
                }
                unauthenticated.step().await;
                continue;
            }
        };

        machine.handle(input, &peer, &mut actions);
        if machine.has_ended() {
            machine.finish(&mut actions);
        }

        let mut out = String::new();
        for action in actions.drain(..) {
            match action {
                Action::Write(text) => out += &text,
                Action::StartTls(domain) => local = Some(domain),
                Action::Refused(pair, refusal) => peer.refused(&pair, &refusal),
                Action::Faulted(error) => peer.faulted(machine.remote(), &error),
                // These actions need TLS.
                Action::Restart
                | Action::Authenticated(_)
                | Action::Dropped(_)
                | Action::Submit { .. } => {}
            }
        }

        // Input after <starttls/> came in plain text, and must not be taken as protected (RFC 6120,
        // 5.4.3.3).
        if local.is_some() && !framer.buffer().trim_ascii().is_empty() {
            return Ok(None);
        }
        socket.write_all(out.as_bytes()).await?;
    }

    if local.is_none() {
        socket.shutdown().await?;
    }
    Ok(local)
}

#[derive(Debug)]
struct ByName {
    federation: Arc<Federation>,
    local: Option<String>,
}

impl ResolvesServerCert for ByName {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let context = &self.federation.context;
        let asked = self.local.clone().or_else(|| domain(hello.server_name()?));
        let served = asked.filter(|it| policy(&context.applied.router(), it).is_some());
        let local = served.as_ref().unwrap_or(&context.server.domain);
        Some(self.federation.shown_for(local))
    }
}

/// The maximum input before TLS, which the framer does not limit if it is white space.
const MAX_BYTES: usize = 128 << 10;
