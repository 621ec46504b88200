//! Carries the stream of a client in WebSocket messages (RFC 7395).

use anyhow::Result;
use futures::{SinkExt as _, StreamExt as _};
use tokio::io::DuplexStream;
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::client::IntoClientRequest as _;
use tokio_tungstenite::tungstenite::http::HeaderValue;
use tokio_tungstenite::{WebSocketStream, client_async};
use xmpp_core::stream::websocket::{from_stream, to_stream};
use xmpp_demo::site::DOMAIN;

use super::pipe::Pipe;

/// Upgrades a connection to the port for browsers, and returns the client's stream.
pub(super) async fn connect(socket: TlsStream<TcpStream>) -> Result<DuplexStream> {
    let mut request = format!("wss://{DOMAIN}/xmpp-websocket").into_client_request()?;
    let protocol = HeaderValue::from_static("xmpp");
    request
        .headers_mut()
        .insert("sec-websocket-protocol", protocol);

    let (socket, _) = client_async(request, socket).await?;
    Ok(Pipe::spawn(|pipe| translate(pipe, socket)))
}

async fn translate(
    mut pipe: Pipe,
    mut socket: WebSocketStream<TlsStream<TcpStream>>,
) -> Result<()> {
    loop {
        tokio::select! {
            frame = pipe.frame() => match frame? {
                Some(frame) => socket.send(Message::text(from_stream(&frame))).await?,
                None => return Ok(()),
            },
            message = socket.next() => match message.transpose()? {
                Some(Message::Text(text)) => pipe.deliver(&to_stream(text.as_str())).await,
                Some(Message::Close(_)) | None => return Ok(()),
                Some(_) => {}
            },
        }
    }
}
