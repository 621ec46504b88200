//! Tests a port as its peers would use it, up to the point where a secret is needed.

use std::net::SocketAddr;
use std::time::Duration;

use rustls::RootCertStore;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;
use xmpp_net::tls::unchecked_name;
use xmpp_protocol::error::StreamCondition;
use xmpp_protocol::ns;
use xmpp_protocol::xml::element;

use crate::facts::{Certificate, Reach, Service};
use crate::trust;
use crate::wire::{Wire, WireError, secure};

/// The longest wait for the connection.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// The longest wait for all steps after it.
pub(crate) const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// The most bytes of an answer by HTTP.
const MAX_ANSWER: u64 = 4096;

/// Tests one port. `nodes` are the serial numbers of the nodes' internal certificates, from their
/// statuses.
pub(super) async fn reach(
    address: SocketAddr,
    service: Service,
    domain: &str,
    roots: Option<&RootCertStore>,
    nodes: &[&str],
) -> Reach {
    let tcp = match connect(address).await {
        Ok(tcp) => tcp,
        Err(reason) => return Reach::Closed(reason),
    };
    match timeout(ANSWER_TIMEOUT, speak(tcp, service, domain, nodes)).await {
        Ok(Ok(chain)) => {
            let trust = roots.filter(|_| service != Service::Peer && !chain.is_empty());
            let trust = trust.map(|roots| trust::judge(&chain, roots));
            Reach::Served { chain, trust }
        }
        Ok(Err(reason)) => Reach::Odd(reason),
        Err(_) => Reach::Odd(format!("no answer within {} s", ANSWER_TIMEOUT.as_secs())),
    }
}

pub(crate) async fn connect(address: SocketAddr) -> Result<TcpStream, String> {
    match timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await {
        Ok(Ok(tcp)) => Ok(tcp),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err(format!(
            "no connection within {} s",
            CONNECT_TIMEOUT.as_secs()
        )),
    }
}

async fn speak(
    tcp: TcpStream,
    service: Service,
    domain: &str,
    nodes: &[&str],
) -> Result<Vec<Certificate>, String> {
    let name = || match service {
        Service::Peer => Ok(unchecked_name()),
        _ => ServerName::try_from(domain.to_owned())
            .map_err(|_| format!("{domain:?} is not a domain name")),
    };
    let tls = |error: std::io::Error| format!("TLS: {error}");
    match service {
        Service::Component => {
            let (stream, chain) = secure(tcp, name()?, &[]).await.map_err(tls)?;
            let to = format!("xmpp-doctor.{domain}");
            greet(stream, ns::COMPONENT_ACCEPT, &to).await?;
            Ok(chain)
        }
        Service::ClientDirect => {
            let (stream, chain) = secure(tcp, name()?, &[b"xmpp-client"]).await.map_err(tls)?;
            greet(stream, ns::CLIENT, domain).await?;
            Ok(chain)
        }
        Service::Browser => {
            let (stream, chain) = secure(tcp, name()?, &[b"http/1.1"]).await.map_err(tls)?;
            browse(stream, domain).await?;
            Ok(chain)
        }
        Service::Client => {
            let Some(tcp) = starttls(tcp, domain).await? else {
                return Ok(Vec::new());
            };
            let (_, chain) = secure(tcp, name()?, &[]).await.map_err(tls)?;
            Ok(chain)
        }
        Service::Peer => {
            let (_, chain) = secure(tcp, name()?, &[]).await.map_err(tls)?;
            let is_node = |name: &String| name.starts_with("xmpp-cluster:node/");
            match chain.first() {
                // With `peer.trust` the certificate names no node, and may also be used at the
                // component port.
                Some(first) if nodes.contains(&&*first.serial) => Ok(chain),
                Some(first) if first.names.iter().any(is_node) => Ok(chain),
                _ => Err("the server's certificate does not belong to any node".to_owned()),
            }
        }
    }
}

/// Asks where the WebSocket is, as browsers do (XEP-0156).
async fn browse<S: AsyncRead + AsyncWrite + Unpin>(
    mut stream: S,
    domain: &str,
) -> Result<(), String> {
    let request = format!(
        "GET /.well-known/host-meta HTTP/1.1\r\nHost: {domain}\r\nConnection: close\r\n\r\n"
    );
    let failed = |error: std::io::Error| error.to_string();
    stream.write_all(request.as_bytes()).await.map_err(failed)?;
    let mut answer = Vec::new();
    let mut some = stream.take(MAX_ANSWER);
    // The end of the connection may come without that of TLS.
    let _ = some.read_to_end(&mut answer).await;
    match String::from_utf8_lossy(&answer).contains("urn:xmpp:alt-connections:websocket") {
        true => Ok(()),
        false => Err("the server does not advertise an XMPP WebSocket URL".to_owned()),
    }
}

/// Opens and closes a stream. A server that is shutting down counts as the right one.
async fn greet<S: AsyncRead + AsyncWrite + Unpin>(
    stream: S,
    content_ns: &str,
    to: &str,
) -> Result<(), String> {
    let opened = Wire::open(stream, content_ns, to, false).await;
    let (mut wire, header) = opened.map_err(|error| error.to_string())?;
    if header.content_ns != content_ns {
        let found = header.content_ns;
        return Err(format!(
            "the stream namespace is {found} instead of {content_ns}"
        ));
    }
    // A header with an id means success. For components an error may follow at once, and nothing
    // else does.
    if content_ns == ns::CLIENT || header.id.is_none() || header.from.as_deref() != Some(to) {
        match wire.element().await {
            Ok(_) | Err(WireError::Stream(StreamCondition::SystemShutdown)) => {}
            Err(WireError::Stream(StreamCondition::HostUnknown)) => {
                return Err(format!("the server does not serve {to}"));
            }
            Err(error) => return Err(error.to_string()),
        }
    }
    wire.close().await;
    Ok(())
}

/// Negotiates TLS. `None` if the server offers it and then sends the client away, as a node does
/// that is not ready.
async fn starttls(tcp: TcpStream, domain: &str) -> Result<Option<TcpStream>, String> {
    let failed = |error: WireError| match error {
        WireError::Stream(StreamCondition::HostUnknown) => {
            format!("the server does not serve {domain}")
        }
        error => error.to_string(),
    };
    let opened = Wire::open(tcp, ns::CLIENT, domain, false).await;
    let (mut wire, header) = opened.map_err(failed)?;
    if header.content_ns != ns::CLIENT {
        return Err(format!(
            "the stream namespace is {} instead of jabber:client",
            header.content_ns
        ));
    }
    let features = wire.element().await.map_err(failed)?;
    if !features
        .children()
        .any(|(_, namespace)| namespace == ns::TLS)
    {
        return Err("the server does not offer STARTTLS".to_owned());
    }
    let asked = element("starttls").ns(ns::TLS).empty();
    wire.send(&asked).await.map_err(failed)?;
    let answer = match wire.element().await {
        Err(WireError::Closed | WireError::Stream(StreamCondition::SystemShutdown)) => {
            return Ok(None);
        }
        answer => answer.map_err(failed)?,
    };
    if !answer.is("proceed", ns::TLS) {
        return Err("the server rejected STARTTLS".to_owned());
    }
    Ok(Some(wire.into_inner()))
}
