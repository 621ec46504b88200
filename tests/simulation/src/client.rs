//! A client that a node serves by the code that serves every client; only TLS and TCP are left out.

use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use futures::FutureExt as _;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
use tokio::time::Instant;
use xmpp_core::framer::{Element, Frame, Framer, Limits};
use xmpp_core::ns;
use xmpp_core::scram::Channel;
use xmpp_node::admin::Control as _;
use xmpp_node::connection::{self, Identification};
use xmpp_node_api::admin::{Request, Secret};

use super::host::Host;
use super::world::World;

const PASSWORD: &str = "correct horse";

/// A client, and what it knows of its session.
pub(super) struct Client {
    pub(super) connection: DuplexStream,
    framer: Framer,
    pub(super) came: VecDeque<Element>,
    id: String,
    /// Stanzas received since XEP-0198 was enabled.
    handled: Option<u32>,
    /// The bodies of all messages that came.
    pub(super) bodies: Vec<String>,
    /// The texts of all presences that came.
    pub(super) statuses: Vec<String>,
    /// How the node has ended the stream, or refused the log-in.
    pub(super) end: Option<String>,
}

/// Opens a connection that a node serves as it serves those of clients inside TLS.
fn connect(host: &Host, source: Ipv4Addr) -> DuplexStream {
    let node = host.node().expect("it runs");
    let clock = host.handle().expect("it runs");
    let _its_time = clock.enter();
    let (near, far) = duplex(1 << 20);
    let source = IpAddr::from(source).into();
    let (permit, unauthenticated) = node.admission.admit(source).expect("there is room");
    let context = Arc::clone(&node.streams);
    host.run(async move {
        let _permit = permit;
        let authenticate_by = Instant::now() + Duration::from_secs(10);
        let channel = Channel::default();
        connection::serve_client(
            near,
            channel,
            Identification::default(),
            context,
            unauthenticated,
            authenticate_by,
        )
        .await;
    });
    far
}

impl Client {
    pub(super) fn new() -> Self {
        Self {
            connection: duplex(1).0,
            framer: Framer::new(Limits::default()),
            came: VecDeque::new(),
            id: String::new(),
            handled: None,
            bodies: Vec::new(),
            statuses: Vec::new(),
            end: None,
        }
    }

    pub(super) fn send(&mut self, text: &str) {
        let handled = self.handled.unwrap_or_default().to_string();
        let text = text.replace("{id}", &self.id).replace("{h}", &handled);
        let written = self.connection.write_all(text.as_bytes()).now_or_never();
        if let Err(error) = written.expect("there is room") {
            self.end.get_or_insert_with(|| error.to_string());
        }
    }

    /// Opens a new connection.
    pub(super) fn connect(&mut self, host: &Host, source: Ipv4Addr) {
        self.connection = connect(host, source);
        self.framer = Framer::new(Limits::default());
        self.end = None;
    }

    /// Whether an element with this text has come. It is forgotten then, with all before it.
    pub(super) fn got(&mut self, text: &str) -> bool {
        let has = |element: &Element| String::from_utf8_lossy(element.bytes()).contains(text);
        let at = self.came.iter().position(has);
        at.map(|at| self.came.drain(..=at)).is_some()
    }

    /// Reads what has come, and does what a client does by itself.
    pub(super) fn read(&mut self) {
        loop {
            match self.framer.next_frame().expect("XML") {
                Some(Frame::Element(element)) => self.take(element),
                Some(_) => {}
                None => match self
                    .connection
                    .read_buf(self.framer.buffer())
                    .now_or_never()
                {
                    Some(Ok(1..)) => {}
                    Some(_) => {
                        self.end.get_or_insert_with(|| "closed".to_owned());
                        return;
                    }
                    None => return,
                },
            }
        }
    }

    fn take(&mut self, element: Element) {
        match element.name() {
            "success" => self.framer.reset(),
            "error" | "failure" => {
                self.end = Some(String::from_utf8_lossy(element.bytes()).into_owned());
            }
            "enabled" => {
                self.id = element.attribute("id").unwrap_or_default().into_owned();
                self.handled = Some(0);
            }
            "r" => {
                let handled = self.handled.unwrap_or_default();
                self.send(&format!("<a xmlns='{}' h='{handled}'/>", ns::SM));
                return;
            }
            "iq" | "message" | "presence" => self.handled = self.handled.map(|count| count + 1),
            _ => {}
        }
        self.bodies
            .extend(element.text_at(&["body"]).map(String::from));
        self.statuses
            .extend(element.text_at(&["status"]).map(String::from));
        self.came.push_back(element);
    }
}

/// What this user sends for SASL PLAIN.
pub(super) fn plain(user: &str) -> String {
    BASE64_STANDARD.encode(format!("\0{user}\0{PASSWORD}"))
}

/// The request that adds a user.
pub(super) fn put_user(user: &str) -> Request {
    Request::PutUser {
        name: user.to_owned(),
        password: Secret::new(PASSWORD.to_owned()),
        replace: false,
    }
}

/// Adds a user through the node of this machine.
pub(super) fn add_user(world: &mut World, host: usize, user: &str) {
    let node = Arc::clone(world.hosts[host].node().expect("it runs"));
    let applied = Arc::clone(&node);
    let users = move || applied.streams.applied.router().users().count();
    let before = users();
    let put = put_user(user);
    world.hosts[host].run(async move {
        node.call(put).await.expect("a new user");
    });
    world.until("the node knows the user", 30_000, |_| users() > before);
}
