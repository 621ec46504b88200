//! A network in memory, which records every lookup and connection, and a remote server in it.

use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::{Mutex, MutexGuard};
use rustls::ServerConfig;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, duplex};
use tokio::time::sleep;
use tokio_rustls::TlsAcceptor;
use xmpp_core::framer::{Element, Frame, Framer, Limits};
use xmpp_core::ns;
use xmpp_core::srv::Target;
use xmpp_core::stream::server::header;
use xmpp_replication::proposals::Proposals;

use super::super::network::{Network, Socket};
use super::cluster::{LOCAL, REMOTE, dialback, packed};

/// What listens at an address.
#[derive(Debug, Clone)]
pub(super) enum Listener {
    /// Accepts the connection, and never responds.
    Silent,
    StartTls(Arc<ServerConfig>),
    DirectTls(Arc<ServerConfig>),
}

/// The records, the listeners, the behaviour of the remote server, and what has happened.
#[derive(Debug, Default)]
pub(super) struct World {
    pub(super) services: HashMap<String, Vec<Target>>,
    pub(super) addresses: HashMap<String, Vec<IpAddr>>,
    /// Lookups of names with this beginning fail.
    pub(super) failing_names: Option<&'static str>,
    pub(super) listeners: HashMap<SocketAddr, Listener>,
    pub(super) lookups: Vec<String>,
    pub(super) dialled: Vec<SocketAddr>,
    /// The stream features after SASL.
    pub(super) features: String,
    pub(super) rejects_sasl: bool,
    /// The remote server returns an error for each message on the same stream, like ejabberd.
    pub(super) cannot_decode: bool,
    /// The node at which answers to pings arrive.
    pub(super) return_path: Option<Arc<Proposals>>,
    /// After so many messages in all, the server drops the connection, or stops reading it.
    pub(super) cuts_at: Option<usize>,
    pub(super) stalls_at: Option<usize>,
    /// The bytes that the server reads in a millisecond, if it throttles.
    pub(super) rate: Option<u64>,
    pub(super) messages: Vec<Element>,
    pub(super) requests: usize,
    pub(super) closing_tags: usize,
}

#[derive(Debug, Clone, Default)]
pub(super) struct MockNetwork(Arc<Mutex<World>>);

impl MockNetwork {
    pub(super) fn world(&self) -> MutexGuard<'_, World> {
        self.0.lock()
    }

    fn look_up<T>(&self, name: &str, find: impl FnOnce(&World) -> Option<T>) -> io::Result<T>
    where
        T: Default,
    {
        let mut world = self.world();
        world.lookups.push(name.to_owned());
        if world.failing_names.is_some_and(|it| name.starts_with(it)) {
            Err(io::Error::other("SERVFAIL"))
        } else {
            Ok(find(&world).unwrap_or_default())
        }
    }

    async fn serve(self, mut socket: Box<dyn Socket>, listener: Listener) -> io::Result<()> {
        let config = match listener {
            Listener::Silent => return std::future::pending().await,
            Listener::DirectTls(config) => config,
            Listener::StartTls(config) => {
                let mut peer = Peer::new(socket);
                peer.open(&format!("<starttls xmlns='{}'/>", ns::TLS))
                    .await?;
                assert!(peer.element().await?.is("starttls", ns::TLS));
                peer.write(&format!("<proceed xmlns='{}'/>", ns::TLS))
                    .await?;
                socket = peer.socket;
                config
            }
        };
        let socket = TlsAcceptor::from(config).accept(socket).await?;
        assert_eq!(socket.get_ref().1.server_name(), Some(REMOTE));
        let mut peer = Peer::new(Box::new(socket));
        self.authenticate(&mut peer).await?;
        let mut handled = 0;
        while let Frame::Element(element) = peer.frame().await? {
            let rate = self.world().rate;
            if let Some(rate) = rate {
                sleep(Duration::from_millis(element.bytes().len() as u64 / rate)).await;
            }
            let answer = self.world().handle(&element, &mut handled);
            peer.write(&answer).await?;
            let (is_cut, is_stalled) = {
                let mut world = self.world();
                let is_message = element.name() == "message";
                let count = world.messages.len();
                let is_due = |at: &mut usize| is_message && *at == count;
                (
                    world.cuts_at.take_if(is_due).is_some(),
                    world.stalls_at.take_if(is_due).is_some(),
                )
            };
            if is_cut {
                return Ok(());
            } else if is_stalled {
                return std::future::pending().await;
            }
        }
        self.world().closing_tags += 1;
        peer.write("</stream:stream>").await?;
        peer.socket.shutdown().await
    }

    async fn authenticate(&self, peer: &mut Peer) -> io::Result<()> {
        let sasl = ns::SASL;
        let offer =
            format!("<mechanisms xmlns='{sasl}'><mechanism>EXTERNAL</mechanism></mechanisms>");
        peer.open(&offer).await?;
        assert!(peer.element().await?.is("auth", sasl));
        let rejects = self.world().rejects_sasl;
        if rejects {
            peer.write(&format!(
                "<failure xmlns='{sasl}'><not-authorized/></failure>"
            ))
            .await?;
            let request = peer.element().await?;
            assert!(dialback().verify(REMOTE, LOCAL, "id", &request.text()));
            return peer.write("<db:result type='valid'/>").await;
        }
        peer.write(&format!("<success xmlns='{sasl}'/>")).await?;
        peer.framer.reset();
        let features = self.world().features.clone();
        peer.open(&features).await
    }
}

impl World {
    /// Returns what the server writes to the same stream.
    fn handle(&mut self, element: &Element, handled: &mut u32) -> String {
        match element.name() {
            "enable" => return format!("<enabled xmlns='{}'/>", ns::SM),
            "r" => {
                self.requests += 1;
                return format!("<a xmlns='{}' h='{handled}'/>", ns::SM);
            }
            "message" if self.cannot_decode => {
                let id = element.attribute("id").expect("a message has an id");
                let errors = ns::STANZA_ERRORS;
                let text = "x".repeat(500);
                let error = format!(
                    "<message from='bob@{REMOTE}' to='ann@{LOCAL}/r' id='{id}' type='error'><error type='modify'>\
                     <bad-request xmlns='{errors}'/><text xmlns='{errors}'>{text}</text></error></message>"
                );
                // The second error is for no stanza.
                return error.repeat(if id == "0" { 2 } else { 1 });
            }
            "message" => self.messages.push(element.clone()),
            "iq" if element.attribute("type").as_deref() == Some("error") => {
                self.messages.push(element.clone());
            }
            "iq" => {
                self.requests += 1;
                let id = element.attribute("id").expect("a ping has an id");
                let answer = format!("<iq type='result' id='{id}' from='{REMOTE}' to='{LOCAL}'/>");
                if let Some(node) = &self.return_path {
                    let (command, raw) = packed(&answer, LOCAL).finish_remote(LOCAL, REMOTE);
                    node.push(command, raw);
                }
            }
            _ => {}
        }
        *handled += 1;
        String::new()
    }
}

#[async_trait]
impl Network for MockNetwork {
    async fn services(&self, name: &str) -> io::Result<Vec<Target>> {
        self.look_up(name, |it| it.services.get(name).cloned())
    }

    async fn addresses(&self, name: &str) -> io::Result<Vec<IpAddr>> {
        self.look_up(name, |it| it.addresses.get(name).cloned())
    }

    async fn connect(&self, address: SocketAddr) -> io::Result<Box<dyn Socket>> {
        let mut world = self.world();
        world.dialled.push(address);
        let listener = world.listeners.get(&address).cloned();
        let listener = listener.ok_or(io::ErrorKind::ConnectionRefused)?;
        let (near, far) = duplex(32 << 10);
        tokio::spawn(self.clone().serve(Box::new(far), listener));
        Ok(Box::new(near))
    }
}

/// The remote server's end of a connection.
struct Peer {
    socket: Box<dyn Socket>,
    framer: Framer,
}

impl Peer {
    fn new(socket: Box<dyn Socket>) -> Self {
        let framer = Framer::for_server(Limits::default());
        Self { socket, framer }
    }

    async fn frame(&mut self) -> io::Result<Frame> {
        loop {
            if let Some(frame) = self.framer.next_frame().expect("well-formed") {
                return Ok(frame);
            }
            self.framer.buffer().reserve(4096);
            if self.socket.read_buf(self.framer.buffer()).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
    }

    async fn element(&mut self) -> io::Result<Element> {
        match self.frame().await? {
            Frame::Element(element) => Ok(element),
            _ => Err(io::ErrorKind::InvalidData.into()),
        }
    }

    async fn write(&mut self, text: &str) -> io::Result<()> {
        self.socket.write_all(text.as_bytes()).await?;
        self.socket.flush().await
    }

    async fn open(&mut self, features: &str) -> io::Result<()> {
        assert!(matches!(self.frame().await?, Frame::Open(_)));
        let header = header(Some(REMOTE), Some(LOCAL), Some("id"));
        self.write(&format!(
            "{header}<stream:features>{features}</stream:features>"
        ))
        .await
    }
}
