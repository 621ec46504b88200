//! A process that copies bytes between two bridges and reads none of them: what sockets, TLS and the load itself cost.
//!
//! It accepts every handshake. A bridge with an odd number waits for the next one with an even number.

use std::net::Ipv4Addr;
use std::process::Command;
use std::sync::Arc;

use anyhow::{Result, bail, ensure};
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, copy_bidirectional_with_sizes};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_util::either::Either;
use xmpp_core::framer::{Frame, Framer, Limits};
use xmpp_core::ns;

use super::Site;

type Stream = Either<TlsStream<TcpStream>, TcpStream>;

/// The command that makes `xmpp-bench` call [`serve`], in a process whose CPU time can be told from that of the load.
pub(super) fn command(site: &Site<'_>) -> Result<Command> {
    let mut command = Command::new(std::env::current_exe()?);
    command
        .arg("--as-relay")
        .args([site.ports.tls, site.ports.plain].map(|address| address.port().to_string()))
        .args([site.certificate, site.key])
        .env("TOKIO_WORKER_THREADS", "1");
    Ok(command)
}

/// Relays on loopback until the process is killed.
///
/// # Errors
/// If the arguments are not two free ports, a certificate and its key.
pub async fn serve(arguments: &[String]) -> Result<()> {
    let [tls, plain, certificate, key] = arguments else {
        bail!("a relay needs two ports, a certificate and its key");
    };
    let config = ServerConfig::builder()
        .with_no_client_auth()
        .with_single_cert(
            vec![CertificateDer::from_pem_file(certificate)?],
            PrivateKeyDer::from_pem_file(key)?,
        )?;
    let acceptor = TlsAcceptor::from(Arc::new(config));
    tokio::try_join!(
        listen(tls.parse()?, Some(&acceptor)),
        listen(plain.parse()?, None)
    )?;
    Ok(())
}

async fn listen(port: u16, tls: Option<&TlsAcceptor>) -> Result<()> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await?;
    let mut waiting = None;
    loop {
        let Ok((odd, mut stream)) = greet(listener.accept().await?.0, tls).await else {
            continue;
        };
        if odd {
            waiting = Some(stream);
        } else if let Some(mut partner) = waiting.take() {
            tokio::spawn(async move {
                copy_bidirectional_with_sizes(&mut stream, &mut partner, BUFFER, BUFFER).await
            });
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

const BUFFER: usize = 64 * 1024;
