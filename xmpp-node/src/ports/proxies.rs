//! The address of a peer behind trusted proxies, by the PROXY protocol (versions 1 and 2) or by
//! `X-Forwarded-For`.
//!
//! The PROXY protocol is read only at listeners for which the configuration says that proxies use
//! it. Anywhere else, a proxy that passes bytes on unread would let each peer write a header of its
//! own. At such a listener the header is optional, so that health checks and the doctor can come
//! from the host of a proxy.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use hyper::HeaderMap;
use ppp::{v1, v2};
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpStream;
use tokio::time::sleep;
use xmpp_node_api::config::Network;

/// The longest header of version 1.
const V1_MAX_BYTES: usize = 107;
/// The shortest header of version 1: `PROXY UNKNOWN` and the line break.
const V1_MIN_BYTES: usize = 15;
/// The start of each header of version 2. Its last two bytes are the length of the rest.
const V2_START_BYTES: usize = 16;
/// The longest header of version 2 that is read. Its extensions may hold a certificate chain.
const V2_MAX_BYTES: usize = 16 << 10;
const PEEK_INTERVAL: Duration = Duration::from_millis(10);

/// The proxies in front of one listener.
#[derive(Debug, Clone, Default)]
pub struct Proxies {
    /// The proxies' addresses.
    pub trusted: Vec<Network>,
    /// Whether the proxies use the PROXY protocol.
    pub proxy_protocol: bool,
}

impl Proxies {
    pub(crate) fn trusts(&self, address: IpAddr) -> bool {
        self.trusted.iter().any(|network| network.contains(address))
    }

    /// The address of the client for which `peer` sends a request. Each proxy appends the address
    /// of its own peer, so the list is read from its end, up to the first address that is not
    /// trusted. What stands before it may be forged.
    pub(crate) fn forwarded_for(&self, peer: IpAddr, headers: &HeaderMap) -> IpAddr {
        let values = headers.get_all("x-forwarded-for").iter().rev();
        let hops = values.flat_map(|value| value.as_bytes().rsplit(|byte| *byte == b','));
        let mut client = peer;
        for hop in hops {
            match hop_address(hop) {
                Some(hop) if self.trusts(client) => client = hop,
                _ => break,
            }
        }
        client
    }
}

/// Some proxies add the port, or brackets.
fn hop_address(hop: &[u8]) -> Option<IpAddr> {
    let hop = str::from_utf8(hop).ok()?.trim();
    let with_port = || hop.parse().map(|it: SocketAddr| it.ip());
    hop.trim_matches(['[', ']'])
        .parse()
        .or_else(|_| with_port())
        .ok()
}

/// Whether these first bytes of a connection can only be those of the PROXY protocol.
pub(crate) fn is_header(first: &[u8]) -> bool {
    let begins = |prefix: &[u8]| first.len() >= 4 && first.iter().zip(prefix).all(|(a, b)| a == b);
    begins(b"PROXY ") || begins(v2::PROTOCOL_PREFIX)
}

/// Reads the header that a connection begins with, and nothing after it. Returns the address in it;
/// `None` if there is no header, or if the proxy speaks for itself.
///
/// # Errors
/// [`io::ErrorKind::InvalidData`] if the header is malformed, and any error of the socket.
pub(crate) async fn read_header(socket: &mut TcpStream) -> io::Result<Option<IpAddr>> {
    let mut first = [0; V1_MAX_BYTES];
    let mut peeked = socket.peek(&mut first).await?;
    // POST and PUT differ from a header only in their second byte. A socket with unread bytes
    // cannot be awaited, and the caller has a timeout.
    while first[..peeked] == *b"P" {
        sleep(PEEK_INTERVAL).await;
        peeked = socket.peek(&mut first).await?;
    }

    let first = &first[..peeked];
    let malformed = || io::Error::from(io::ErrorKind::InvalidData);
    // A header may come in pieces, so its start is enough. TLS and XML begin differently.
    let begins = |prefix: &[u8]| peeked > 0 && first.iter().zip(prefix).all(|(a, b)| a == b);
    if begins(b"PROXY ") {
        let whole = first.iter().position(|byte| *byte == b'\n');
        let mut header = vec![0; whole.map_or(V1_MIN_BYTES, |end| end + 1)];
        socket.read_exact(&mut header).await?;
        while !header.ends_with(b"\n") && header.len() < V1_MAX_BYTES {
            header.push(socket.read_u8().await?);
        }
        return Ok(
            match v1::Header::try_from(&header[..])
                .map_err(|_| malformed())?
                .addresses
            {
                v1::Addresses::Tcp4(both) => Some(both.source_address.into()),
                v1::Addresses::Tcp6(both) => Some(both.source_address.into()),
                v1::Addresses::Unknown => None,
            },
        );
    }
    if !begins(v2::PROTOCOL_PREFIX) {
        return Ok(None);
    }
    let mut start = [0; V2_START_BYTES];
    socket.read_exact(&mut start).await?;
    let [.., length_high, length_low] = start;
    let length = V2_START_BYTES + usize::from(u16::from_be_bytes([length_high, length_low]));
    if length > V2_MAX_BYTES {
        return Err(malformed());
    }
    let mut header = start.to_vec();
    header.resize(length, 0);
    socket.read_exact(&mut header[V2_START_BYTES..]).await?;
    let header = v2::Header::try_from(&header[..]).map_err(|_| malformed())?;
    Ok(match (header.command, header.addresses) {
        (v2::Command::Proxy, v2::Addresses::IPv4(both)) => Some(both.source_address.into()),
        (v2::Command::Proxy, v2::Addresses::IPv6(both)) => Some(both.source_address.into()),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt as _;
    use tokio::net::TcpListener;

    use super::*;

    #[test]
    fn the_client_is_the_last_address_that_no_trusted_proxy_has() {
        let proxies = Proxies {
            trusted: vec!["10.0.0.0/8".parse().expect("a network")],
            proxy_protocol: false,
        };
        for (peer, values, client) in [
            ("10.0.0.1", &[][..], "10.0.0.1"),
            ("192.0.2.9", &["192.0.2.1"], "192.0.2.9"),
            ("10.0.0.1", &["192.0.2.1"], "192.0.2.1"),
            ("10.0.0.1", &["10.0.0.5, 192.0.2.1, 10.0.0.2"], "192.0.2.1"),
            ("10.0.0.1", &["198.51.100.1", "192.0.2.1:4711"], "192.0.2.1"),
            ("10.0.0.1", &["\u{e9}, [2001:db8::1]:4711"], "2001:db8::1"),
            ("10.0.0.1", &["[2001:db8::1]"], "2001:db8::1"),
            ("10.0.0.1", &["192.0.2.1, unknown"], "10.0.0.1"),
        ] {
            let mut headers = HeaderMap::new();
            for value in values {
                headers.append(
                    "x-forwarded-for",
                    value.as_bytes().try_into().expect("a value"),
                );
            }
            let found = proxies.forwarded_for(peer.parse().expect("an address"), &headers);
            assert_eq!(found.to_string(), client, "{values:?}");
        }
    }

    /// The address in what a peer sends in pieces of so many bytes, and what is left for the
    /// stream.
    async fn read(bytes: &[u8], piece: usize) -> io::Result<(Option<String>, String)> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let mut peer = TcpStream::connect(listener.local_addr()?).await?;
        peer.set_nodelay(true)?;
        let (mut socket, _) = listener.accept().await?;
        let sending = async move {
            for piece in bytes.chunks(piece) {
                let _ = peer.write_all(piece).await;
                tokio::task::yield_now().await;
            }
        };
        let ((), address) = tokio::join!(sending, read_header(&mut socket));
        let mut rest = String::new();
        let address = address?.map(|it| it.to_string());
        socket.read_to_string(&mut rest).await?;
        Ok((address, rest))
    }

    #[tokio::test]
    async fn a_request_whose_first_byte_arrives_alone_is_no_header() -> io::Result<()> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let mut peer = TcpStream::connect(listener.local_addr()?).await?;
        let (mut socket, _) = listener.accept().await?;
        peer.write_all(b"P").await?;
        socket.readable().await?;

        let sending = async move { peer.write_all(b"OST /http-bind HTTP/1.1\r\n").await };
        let (address, ()) = tokio::try_join!(biased; read_header(&mut socket), sending)?;
        let mut rest = String::new();
        socket.read_to_string(&mut rest).await?;
        assert_eq!((address, &*rest), (None, "POST /http-bind HTTP/1.1\r\n"));
        Ok(())
    }

    #[tokio::test]
    async fn a_header_is_read_to_its_end_and_no_further() {
        let v2 = |rest: &[u8]| [v2::PROTOCOL_PREFIX, rest].concat();
        for (header, address) in [
            (b"".to_vec(), None),
            (
                b"PROXY TCP4 192.0.2.1 192.0.2.2 4711 5222\r\n".to_vec(),
                Some("192.0.2.1"),
            ),
            (
                b"PROXY TCP6 2001:db8::1 ::1 4711 5222\r\n".to_vec(),
                Some("2001:db8::1"),
            ),
            (b"PROXY UNKNOWN\r\n".to_vec(), None),
            // The command PROXY (0x21) for TCP over IPv4 (0x11), and 16 more bytes: two addresses,
            // two ports, and an extension of type 4 with one byte.
            (
                v2(b"\x21\x11\0\x10\xc0\0\x02\x01\xc0\0\x02\x02\0\x01\0\x02\x04\0\x01x"),
                Some("192.0.2.1"),
            ),
            // The command LOCAL (0x20), without addresses.
            (v2(b"\x20\0\0\0"), None),
        ] {
            for piece in [1, 7, 1000] {
                let found = read(&[&header[..], b"<stream>"].concat(), piece)
                    .await
                    .expect("readable");
                assert_eq!(
                    (found.0.as_deref(), &*found.1),
                    (address, "<stream>"),
                    "{header:?}"
                );
            }
        }
        let endless = [&b"PROXY "[..], &[b'x'; 200]].concat();
        for bad in [
            b"PROXY TCP4 a b c d\r\n".to_vec(),
            endless,
            // Longer than the limit.
            v2(b"\x21\x11\xff\xff"),
            // Too short for its addresses.
            v2(b"\x21\x11\0\x01x"),
        ] {
            let error = read(&bad, 1000).await.expect_err("malformed");
            assert_eq!(error.kind(), io::ErrorKind::InvalidData, "{bad:?}");
        }
    }
}
