//! Sends a request to each STUN and TURN server that nodes announce to clients (RFC 8489, 6). Both
//! kinds answer it without a password.
//!
//! Bounds: [`MAX_RELAYS`] servers, [`TIMEOUT`] for each.

use std::io;
use std::net::Ipv6Addr;
use std::time::Duration;

use futures::future::join_all;
use tokio::net::{TcpStream, UdpSocket, lookup_host};
use tokio::time::timeout;
use xmpp_node_api::status::RelayStatus;

use crate::facts::{Facts, Relay};

/// The most relays that are asked.
const MAX_RELAYS: usize = 32;
/// The longest wait for an answer.
const TIMEOUT: Duration = Duration::from_secs(2);
/// A request is sent so often, as UDP may lose it.
const MAX_TRIES: usize = 2;
/// A binding request: its type, no attributes, the magic cookie, and an id.
const REQUEST: [u8; 20] = *b"\x00\x01\x00\x00\x21\x12\xa4\x42xmpp-doctor.";
/// The type of the answer.
const SUCCESS: [u8; 2] = [1, 1];

/// Asks all relays that the nodes name.
pub(super) async fn ask_all(facts: &Facts) -> Vec<Relay> {
    let named = facts
        .statuses()
        .filter_map(|status| status.web_apps.as_ref());
    let mut relays: Vec<&RelayStatus> = named.flat_map(|offer| &offer.relays).collect();
    relays.sort_unstable();
    relays.dedup();
    let asked = relays
        .into_iter()
        .take(MAX_RELAYS)
        .map(async |relay| Relay {
            relay: relay.clone(),
            failure: ask(relay).await.err(),
        });
    join_all(asked).await
}

async fn ask(relay: &RelayStatus) -> Result<(), String> {
    let address = (relay.host.as_str(), relay.port);
    let asking = async {
        let found = lookup_host(address).await?.next();
        let found = found
            .ok_or_else(|| io::Error::other("the host name does not resolve to an address"))?;
        match relay.transport.as_str() {
            // What comes after TCP may be inside TLS.
            "tcp" => TcpStream::connect(found).await.map(drop),
            _ => {
                let socket = match found.is_ipv6() {
                    true => UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0)).await?,
                    false => UdpSocket::bind("0.0.0.0:0").await?,
                };
                socket.connect(found).await?;
                bind(&socket).await
            }
        }
    };
    match timeout(TIMEOUT * 2, asking).await {
        Ok(answer) => answer.map_err(|error| error.to_string()),
        Err(_) => Err("no answer".to_owned()),
    }
}

async fn bind(socket: &UdpSocket) -> io::Result<()> {
    let mut answer = [0; 512];
    for _ in 0..MAX_TRIES {
        socket.send(&REQUEST).await?;
        match timeout(TIMEOUT, socket.recv(&mut answer)).await {
            Ok(Ok(length)) if is_answer(&answer[..length]) => return Ok(()),
            Ok(Ok(_)) => return Err(io::Error::other("the response is not a STUN message")),
            Ok(Err(error)) => return Err(error),
            Err(_) => {}
        }
    }
    Err(io::Error::other("no answer"))
}

/// Whether this answers the request.
fn is_answer(bytes: &[u8]) -> bool {
    bytes.starts_with(&SUCCESS) && bytes.get(4..20) == Some(&REQUEST[4..])
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn asked(answer: &'static [u8]) -> Result<(), String> {
        let server = UdpSocket::bind("127.0.0.1:0").await.expect("a port");
        let relay = RelayStatus {
            kind: "stun".to_owned(),
            host: "127.0.0.1".to_owned(),
            port: server.local_addr().expect("bound").port(),
            transport: "udp".to_owned(),
            password: false,
        };
        let serving = async {
            let mut request = [0; 64];
            let (length, from) = server.recv_from(&mut request).await.expect("a request");
            assert_eq!(request[..length], REQUEST);
            let _ = server.send_to(answer, from).await;
        };
        tokio::join!(ask(&relay), serving).0
    }

    #[tokio::test]
    async fn a_relay_that_speaks_stun_is_told_from_anything_else() {
        let good = b"\x01\x01\x00\x00\x21\x12\xa4\x42xmpp-doctor.";
        assert_eq!(asked(good).await, Ok(()));
        let other = asked(b"HTTP/1.1 400").await.expect_err("another service");
        assert!(other.contains("not a STUN message"), "{other}");
    }
}
