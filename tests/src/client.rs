//! A minimal client, so that one process can have thousands: direct TLS, SCRAM-SHA-256, a resource,
//! XEP-0198.
//!
//! It keeps one message at a time in memory. Tests with real clients are in `tests/system`.

mod chat;
mod rooms;
mod scram;
mod serving;
mod tls;
mod unmanaged;

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::{Context as _, Result, bail, ensure};
use aws_lc_rs::pbkdf2;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::BytesMut;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpSocket, TcpStream};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use xmpp_core::framer::{Element, Frame, Framer, Limits};
use xmpp_core::ns;
use xmpp_demo::site::DOMAIN;

use crate::crowd::{USERS, user};
use parking_lot::Mutex;
use scram::proof;
pub use serving::result_for;

/// Buffer space for one read, in bytes.
const READ: usize = 4096;

/// The TLS configuration and password of all clients in a process.
pub struct Clients {
    tls: TlsConnector,
    password: String,
    /// Salted passwords by salt, since PBKDF2 in each client would distort the measurement.
    salted: Mutex<HashMap<Vec<u8>, [u8; 32]>>,
    numbers: AtomicUsize,
    /// The users over whom sessions are spread.
    pub users: usize,
    /// The source address of the clients, unless the system chooses it.
    from: Option<IpAddr>,
    /// The domain in their stream headers.
    pub domain: &'static str,
}

impl Clients {
    /// Creates clients that trust the CA in a file. All users have the same password.
    ///
    /// # Errors
    /// If the file holds no CA.
    pub fn new(ca: &Path, password: &str) -> Result<Self> {
        Ok(Self {
            tls: tls::connector(ca)?,
            password: password.to_owned(),
            salted: Mutex::default(),
            numbers: AtomicUsize::new(0),
            users: USERS,
            domain: DOMAIN,
            from: None,
        })
    }

    /// Lets them connect from this IPv4 address.
    #[must_use]
    pub fn coming_from(self, from: IpAddr) -> Self {
        Self {
            from: Some(from),
            ..self
        }
    }

    /// Spreads sessions over so many users, at least one.
    #[must_use]
    pub fn of_users(self, users: usize) -> Self {
        let users = users.max(1);
        Self { users, ..self }
    }

    /// A new client with a session, and its address. The number decides its user and resource.
    ///
    /// # Errors
    /// If it is refused.
    pub async fn session(
        self: &Arc<Self>,
        to: SocketAddr,
        number: usize,
    ) -> Result<(String, Client)> {
        let (user, resource) = (user(number % self.users), format!("r{number}"));
        let mut client = self.connect(to).await?;
        client.log_in(&user).await?;
        client.bind(&resource).await?;
        Ok((format!("{user}@{}/{resource}", self.domain), client))
    }

    /// Opens a stream and waits for its features.
    ///
    /// # Errors
    /// If the connection or the stream fails.
    pub async fn connect(self: &Arc<Self>, to: SocketAddr) -> Result<Client> {
        let socket = match self.from {
            None => TcpStream::connect(to).await?,
            Some(from) => {
                let socket = TcpSocket::new_v4()?;
                socket.bind((from, 0).into())?;
                socket.connect(to).await?
            }
        };
        self.open(socket).await
    }

    /// Opens a stream on a connection that the caller has made. Fails like [`Self::connect`].
    pub async fn open(self: &Arc<Self>, socket: TcpStream) -> Result<Client> {
        self.over(self.secure(socket).await?).await
    }

    /// Opens a stream on anything that carries its bytes. Fails like [`Self::connect`].
    pub async fn over(self: &Arc<Self>, socket: impl Socket + 'static) -> Result<Client> {
        let mut client = Client {
            all: Arc::clone(self),
            stream: Box::new(socket),
            framer: Framer::new(Limits::NONE),
            unwritten: BytesMut::new(),
            handled: 0,
            is_managed: true,
        };
        client.open().await?;
        Ok(client)
    }

    /// Makes a TLS handshake.
    pub async fn secure(&self, socket: TcpStream) -> Result<TlsStream<TcpStream>> {
        socket.set_nodelay(true)?;
        self.encrypt(socket).await
    }

    /// Makes a TLS handshake on anything that carries the bytes of a connection.
    pub async fn encrypt<S: Socket>(&self, socket: S) -> Result<TlsStream<S>> {
        let name = ServerName::try_from(DOMAIN)?;
        Ok(self.tls.connect(name, socket).await?)
    }

    /// Makes a TLS handshake, and closes the connection.
    pub async fn handshake(&self, to: SocketAddr) -> Result<()> {
        let socket = TcpStream::connect(to).await?;
        Ok(self.secure(socket).await?.shutdown().await?)
    }

    /// A number that no other client has.
    pub fn next_number(&self) -> usize {
        self.numbers.fetch_add(1, Ordering::Relaxed)
    }

    fn salted(&self, salt: &[u8], iterations: u32) -> Result<[u8; 32]> {
        let known = || self.salted.lock();
        if let Some(salted) = known().get(salt) {
            return Ok(*salted);
        }
        let iterations = iterations.try_into().context("no iterations")?;
        let (mut salted, algorithm) = ([0; 32], pbkdf2::PBKDF2_HMAC_SHA256);
        pbkdf2::derive(
            algorithm,
            iterations,
            salt,
            self.password.as_bytes(),
            &mut salted,
        );
        known().insert(salt.to_vec(), salted);
        Ok(salted)
    }
}

/// The server has no such session any more.
#[derive(Debug)]
pub struct Expired;

impl std::fmt::Display for Expired {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("the session has expired")
    }
}

impl std::error::Error for Expired {}

/// What carries the bytes of a stream.
pub trait Socket: AsyncRead + AsyncWrite + Unpin + Send + Sync {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send + Sync> Socket for T {}

/// One stream.
pub struct Client {
    all: Arc<Clients>,
    stream: Box<dyn Socket>,
    framer: Framer,
    unwritten: BytesMut,
    /// Stanzas received since XEP-0198 was enabled.
    pub handled: u32,
    is_managed: bool,
}

impl Client {
    async fn open(&mut self) -> Result<()> {
        self.framer.reset();
        let (client, streams, domain) = (ns::CLIENT, ns::STREAMS, self.all.domain);
        self.send(&format!(
            "<stream:stream xmlns='{client}' xmlns:stream='{streams}' to='{domain}' version='1.0'>"
        ))
        .await?;
        let header = self.frame().await?;
        ensure!(matches!(header, Frame::Open(_)), "no header: {header:?}");
        let features = self.element().await?;
        ensure!(
            features.is("features", ns::STREAMS),
            "no features: {features:?}"
        );
        Ok(())
    }

    /// Authenticates by SCRAM-SHA-256.
    ///
    /// # Errors
    /// If the server refuses the user.
    pub async fn log_in(&mut self, user: &str) -> Result<()> {
        let sasl = ns::SASL;
        let bare = format!("n={user},r=nonce");
        let first = BASE64_STANDARD.encode(format!("n,,{bare}"));
        self.send(&format!(
            "<auth xmlns='{sasl}' mechanism='SCRAM-SHA-256'>{first}</auth>"
        ))
        .await?;
        let challenge = self.element().await?;
        ensure!(challenge.is("challenge", sasl), "{challenge:?}");
        let challenge = String::from_utf8(BASE64_STANDARD.decode(challenge.text().as_ref())?)?;
        let field = |at: usize| {
            challenge
                .split(',')
                .nth(at)
                .and_then(|field| field.get(2..))
        };
        let [nonce, salt, iterations] = [0, 1, 2].map(|at| field(at).context("a field"));
        let salt = BASE64_STANDARD.decode(salt?)?;
        let salted = self.all.salted(&salt, iterations?.parse()?)?;
        let without = format!("c=biws,r={}", nonce?);
        let proof = proof(&salted, &format!("{bare},{challenge},{without}"));
        let last = BASE64_STANDARD.encode(format!("{without},p={proof}"));
        self.send(&format!("<response xmlns='{sasl}'>{last}</response>"))
            .await?;
        let success = self.element().await?;
        ensure!(success.is("success", sasl), "{success:?}");
        self.open().await
    }

    /// Authenticates as a guest.
    pub async fn log_in_anonymously(&mut self) -> Result<()> {
        let sasl = ns::SASL;
        self.send(&format!(
            "<auth xmlns='{sasl}' mechanism='ANONYMOUS'>=</auth>"
        ))
        .await?;
        let success = self.element().await?;
        ensure!(success.is("success", sasl), "{success:?}");
        self.open().await
    }

    /// Binds a resource and enables XEP-0198. Returns the id for resuming the session.
    ///
    /// # Errors
    /// If the server refuses.
    pub async fn bind(&mut self, resource: &str) -> Result<String> {
        Ok(self.bind_for(resource, None).await?.0)
    }

    /// Like [`Self::bind`], and asks for a session that waits so many seconds to be resumed. Also
    /// returns the seconds that the server grants.
    ///
    /// # Errors
    /// If the server refuses.
    pub async fn bind_for(&mut self, resource: &str, max: Option<u32>) -> Result<(String, u32)> {
        let (bind, sm) = (ns::BIND, ns::SM);
        let max = max.map_or_else(String::new, |max| format!(" max='{max}'"));
        self.send(&format!(
            "<iq type='set' id='b'><bind xmlns='{bind}'><resource>{resource}</resource></bind></iq>\
             <enable xmlns='{sm}' resume='true'{max}/>"
        ))
        .await?;
        let bound = self.element().await?;
        ensure!(
            bound.attribute("type").as_deref() == Some("result"),
            "{bound:?}"
        );
        let enabled = self.element().await?;
        ensure!(enabled.is("enabled", sm), "{enabled:?}");
        self.handled = 0;
        let granted = enabled.attribute("max").context("no time")?.parse()?;
        let id = enabled.attribute("id").context("no id")?.into_owned();
        Ok((id, granted))
    }

    /// Resumes a session of which `handled` stanzas were processed.
    ///
    /// # Errors
    /// If the server refuses.
    pub async fn resume(&mut self, id: &str, handled: u32) -> Result<()> {
        self.resume_counting(id, handled).await.map(drop)
    }

    /// Like [`Self::resume`], and returns how many stanzas of the client the server has accepted.
    /// Fails in the same way.
    pub async fn resume_counting(&mut self, id: &str, handled: u32) -> Result<usize> {
        let sm = ns::SM;
        self.send(&format!(
            "<resume xmlns='{sm}' previd='{id}' h='{handled}'/>"
        ))
        .await?;
        let resumed = self.element().await?;
        if resumed.is("failed", sm) {
            return Err(Expired.into());
        }
        ensure!(resumed.is("resumed", sm), "{resumed:?}");
        self.handled = handled;
        Ok(resumed.attribute("h").context("no count")?.parse()?)
    }

    /// Waits for the next message and returns its body. Meanwhile it answers `<r/>`, and counts all
    /// other stanzas. Nothing is lost if the caller does not wait for the end.
    ///
    /// # Errors
    /// If the stream ends.
    pub async fn body(&mut self) -> Result<String> {
        loop {
            let stanza = self.stanza().await?;
            if stanza.name() == "message"
                && let Some(body) = stanza.text_at(&["body"])
            {
                return Ok(body.into_owned());
            }
        }
    }

    /// Waits for the next stanza, and answers `<r/>` meanwhile.
    ///
    /// # Errors
    /// If the stream ends.
    pub async fn stanza(&mut self) -> Result<Element> {
        loop {
            self.write().await?;
            let element = self.element().await?;
            match element.name() {
                "r" => {
                    let (sm, h) = (ns::SM, self.handled);
                    let answer = format!("<a xmlns='{sm}' h='{h}'/>");
                    self.unwritten.extend_from_slice(answer.as_bytes());
                }
                "message" | "iq" | "presence" => {
                    self.handled = self.handled.wrapping_add(1);
                    return Ok(element);
                }
                _ => {}
            }
        }
    }

    /// Writes a text.
    ///
    /// # Errors
    /// If the stream ends.
    pub async fn send(&mut self, text: &str) -> Result<()> {
        self.unwritten.extend_from_slice(text.as_bytes());
        self.write().await
    }

    /// Writes what is not written yet. If the caller does not wait for the end, the next call
    /// continues.
    async fn write(&mut self) -> Result<()> {
        if self.unwritten.is_empty() {
            return Ok(());
        }
        while !self.unwritten.is_empty() {
            self.stream.write_buf(&mut self.unwritten).await?;
        }
        Ok(self.stream.flush().await?)
    }

    async fn element(&mut self) -> Result<Element> {
        match self.frame().await? {
            Frame::Element(element) => Ok(element),
            other => bail!("no element: {other:?}"),
        }
    }

    async fn frame(&mut self) -> Result<Frame> {
        loop {
            if let Some(frame) = self.framer.next_frame()? {
                return Ok(frame);
            }
            let buffer = self.framer.buffer();
            buffer.reserve(READ);
            ensure!(
                self.stream.read_buf(buffer).await? > 0,
                "the connection ended"
            );
        }
    }
}
