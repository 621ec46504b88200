//! Tells nodes from invited hosts at the peer port, by the ALPN in their first message. An invited
//! host has no certificate yet. It gets one answer of [`Service::enrol`], and never reaches the
//! frames of nodes.
//!
//! Bounds: those of a handshake, as which the whole exchange counts, and [`MAX_REQUEST_BYTES`].

use std::io;
use std::net::IpAddr;

use rustls::server::Acceptor;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio_rustls::LazyConfigAcceptor;
use tokio_rustls::server::TlsStream;
use xmpp_base::runtime::workers::{Rank, Requester};
use xmpp_base::security::tls::ENROLMENT;
use zeroize::Zeroizing;

use super::identity::PeerTls;
use super::service::Service;
use super::socket::TcpStream;

/// Does the TLS handshake, and returns the connection of a node. `None`: it was an invited host,
/// which has its answer.
pub(super) async fn accept(
    tcp: TcpStream,
    from: IpAddr,
    tls: &dyn PeerTls,
    service: &dyn Service,
) -> io::Result<Option<TlsStream<TcpStream>>> {
    tcp.set_nodelay(true)?;
    let for_nodes = tls.server();
    let for_invited = tls.enrolment_server();
    let handshake = async move {
        let begun = LazyConfigAcceptor::new(Acceptor::default(), tcp).await?;
        let hello = begun.client_hello();
        let wants_enrolment = hello.alpn().into_iter().flatten().any(|it| it == ENROLMENT);
        let for_invited = for_invited.filter(|_| wants_enrolment);
        let is_invited = for_invited.is_some();
        let stream = begun.into_stream(for_invited.unwrap_or(for_nodes)).await?;
        io::Result::Ok((stream, is_invited))
    };
    let (mut stream, is_invited) = Requester::new(Rank::Node, None).drive(handshake).await?;
    if !is_invited {
        return Ok(Some(stream));
    }

    let mut request = Zeroizing::new(Vec::new());
    let mut bounded = (&mut stream).take(MAX_REQUEST_BYTES);
    bounded.read_to_end(&mut request).await?;
    let answer = service.enrol(from, &request).await;
    stream.write_all(&answer).await?;
    stream.shutdown().await?;
    Ok(None)
}

/// Several times a name, a secret and a certificate request.
const MAX_REQUEST_BYTES: u64 = 8 * 1024;
