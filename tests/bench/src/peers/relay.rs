//! A process that copies bytes between two bridges and reads none of them: what sockets, TLS and
//! the load itself cost.
//!
//! It accepts every handshake. A bridge with an odd number waits for the next one with an even
//! number. Two such processes form the bare log: the leader has the odd bridges, and the follower
//! dials it for each even one.

use std::net::{Ipv4Addr, SocketAddr};
use std::process::Command;
use std::sync::Arc;

use anyhow::{Result, bail, ensure};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, copy_bidirectional_with_sizes};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::server::TlsStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};
use tokio_util::either::Either;
use xmpp_core::framer::{Frame, Framer, Limits};
use xmpp_core::ns;
use xmpp_demo::site::DOMAIN;

use super::Site;
use super::bare_log::{Disk, follow, lead};

type Stream = Either<TlsStream<TcpStream>, TcpStream>;

/// The command that makes `xmpp-bench` call [`serve`], in a process whose CPU time can be told from
/// that of the load. A node of the bare log gets the port on which its leader awaits the follower.
pub(super) fn command(site: &Site<'_>, link: Option<u16>) -> Result<Command> {
    let mut command = Command::new(std::env::current_exe()?);
    command
        .arg("--as-relay")
        .args([site.ports.tls, site.ports.plain].map(|address| address.to_string()))
        .args([site.certificate, site.key, site.ca])
        .args(link.map(|port| port.to_string()))
        .env("TOKIO_WORKER_THREADS", "1");
    Ok(command)
}

enum Role {
    Alone,
    Leader(TcpListener, TlsAcceptor, Arc<Disk>),
    Follower(SocketAddr, TlsConnector, Arc<Disk>),
}

/// Relays on loopback until the process is killed.
///
/// # Errors
/// If the arguments are not two free addresses, a certificate, its key and its CA.
pub async fn serve(arguments: &[String]) -> Result<()> {
    let [tls, plain, certificate, key, ca, link @ ..] = arguments else {
        bail!("a relay needs two addresses, a certificate, its key and its CA");
    };
    let config = ServerConfig::builder_with_provider(xmpp_net::tls::provider())
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(
            vec![CertificateDer::from_pem_file(certificate)?],
            PrivateKeyDer::from_pem_file(key)?,
        )?;
    let acceptor = TlsAcceptor::from(Arc::new(config));
    let tls: SocketAddr = tls.parse()?;
    let link = link.first().map(|port| port.parse::<u16>()).transpose()?;
    let role = match link.map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port))) {
        None => Role::Alone,
        Some(link) if link.ip() == tls.ip() => Role::Leader(
            TcpListener::bind(link).await?,
            acceptor.clone(),
            Disk::new()?.into(),
        ),
        Some(link) => {
            let mut roots = RootCertStore::empty();
            roots.add(CertificateDer::from_pem_file(ca)?)?;
            let config = ClientConfig::builder_with_provider(xmpp_net::tls::provider())
                .with_safe_default_protocol_versions()?
                .with_root_certificates(roots)
                .with_no_client_auth();
            Role::Follower(link, Arc::new(config).into(), Disk::new()?.into())
        }
    };
    tokio::try_join!(
        listen(tls, Some(&acceptor), &role),
        listen(plain.parse()?, None, &role)
    )?;
    Ok(())
}

async fn listen(address: SocketAddr, tls: Option<&TlsAcceptor>, role: &Role) -> Result<()> {
    let listener = TcpListener::bind(address).await?;
    let mut waiting = None;
    loop {
        let Ok((odd, mut stream)) = greet(listener.accept().await?.0, tls).await else {
            continue;
        };
        match role {
            Role::Alone if odd => waiting = Some(stream),
            Role::Alone => {
                if let Some(mut partner) = waiting.take() {
                    tokio::spawn(async move {
                        copy_bidirectional_with_sizes(&mut stream, &mut partner, BUFFER, BUFFER)
                            .await
                    });
                }
            }
            Role::Leader(links, tls, disk) => {
                let (socket, disk) = (links.accept().await?.0, Arc::clone(disk));
                socket.set_nodelay(true)?;
                let link = tls.accept(socket).await?;
                tokio::spawn(async move { lead(stream, link, &disk).await });
            }
            Role::Follower(leader, tls, disk) => {
                let (socket, disk) = (TcpStream::connect(leader).await?, Arc::clone(disk));
                socket.set_nodelay(true)?;
                let link = tls.connect(DOMAIN.try_into()?, socket).await?;
                tokio::spawn(async move { follow(stream, link, &disk).await });
            }
        }
    }
}

/// Answers header and handshake of a bridge, and tells whether its number is odd.
async fn greet(socket: TcpStream, tls: Option<&TlsAcceptor>) -> Result<(bool, Stream)> {
    socket.set_nodelay(true)?;
    let mut stream = match tls {
        Some(tls) => Either::Left(tls.accept(socket).await?),
        None => Either::Right(socket),
    };
    let (mut framer, mut odd) = (Framer::new(Limits::default()), false);
    loop {
        match framer.next_frame()? {
            None => ensure!(stream.read_buf(framer.buffer()).await? > 0),
            Some(Frame::Open(header)) => {
                let (component, streams) = (ns::COMPONENT_ACCEPT, ns::STREAMS);
                let name = header.to.unwrap_or_default();
                odd = name
                    .split_once('.')
                    .is_some_and(|(name, _)| name.ends_with(['1', '3', '5', '7', '9']));
                let header = format!(
                    "<stream:stream xmlns='{component}' xmlns:stream='{streams}' from='{name}' id='relay'>"
                );
                stream.write_all(header.as_bytes()).await?;
            }
            Some(_) => {
                stream.write_all(b"<handshake/>").await?;
                return Ok((odd, stream));
            }
        }
    }
}

pub(super) const BUFFER: usize = 64 * 1024;
