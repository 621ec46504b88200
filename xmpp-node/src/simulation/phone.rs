//! Phones that sleep for 20 minutes, and wake up at another node.
//!
//! The files in `phone/` have what their apps send. The nodes serve them by the code that serves every client; only TLS, TCP and
//! the time are simulated. The user of the phone is juliet, and romeo is her contact at a desk.
//!
//! | Line | Meaning |
//! |---|---|
//! | `connect` | the phone opens a new connection |
//! | `> XML` | it sends this; `{id}` and `{h}` are those of its session (XEP-0198) |
//! | `< TEXT` | it must get an element with this text, after any others |
//! | `romeo XML` | romeo sends this |
//! | `sleep` | its radio is off for 20 minutes: the connection stays open, and nobody reads or answers |
//!
//! Acknowledgements (`<a/>`) depend on timing. So they are not in the files, and the test answers each `<r/>`.

mod node_failure;

use std::collections::VecDeque;
use std::fs;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use futures::FutureExt as _;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
use tokio::time::Instant;
use xmpp_core::framer::{Element, Frame, Framer, Limits};
use xmpp_core::ns;
use xmpp_core::router::Level;
use xmpp_core::scram::Channel;
use xmpp_node_api::admin::{Request, Secret};
use xmpp_node_api::config::{Clients, Timing};

use super::host::Setup;
use super::world::World;
use crate::admin::Control as _;
use crate::connection::{self, Identification};

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/simulation/phone");
const PASSWORD: &str = "correct horse";
/// Milliseconds in which everything that was sent must arrive.
const PATIENCE: u64 = 30_000;
/// The host whose node is killed while the phones sleep.
const DIES: usize = 0;
/// The other host at which phones fall asleep.
const LIVES: usize = 1;
/// The host at which they wake up.
const OTHER: usize = 2;

#[test]
fn phones_that_slept_get_everything_once_also_if_their_node_died() {
    let mut world = World::of(7, Some(3), setup());
    let newest = |world: &World| {
        let mut nodes = world.hosts.iter().filter_map(|host| host.node());
        nodes.all(|node| node.streams.applied.router().level() == Level::NEWEST)
    };
    world.until("the level rises", PATIENCE, newest);
    let mut romeo = at_desk(&mut world, "romeo");
    let mut phones = Vec::new();
    for app in ["dino", "kaidan", "by-hand"] {
        for host in [DIES, LIVES] {
            let user = format!("{app}-{host}");
            let mut desk = at_desk(&mut world, &user);
            desk.send("<presence to='romeo@example.test' type='subscribe'/></stream:stream>");
            romeo.wait_for(&mut world, "type='subscribe'");
            romeo.send(&format!(
                "<presence to='{user}@example.test' type='subscribed'/>"
            ));
            let script = script(app, &user);
            let (evening, morning) = script.split_once("\nsleep\n").expect("it sleeps");
            let mut phone = Client::new();
            phone.play(evening, &mut world, host, &mut romeo);
            phones.push((user, phone, morning.to_owned()));
        }
    }
    let users: Vec<&str> = phones.iter().map(|(user, ..)| user.as_str()).collect();
    night(&mut world, &mut romeo, &users);
    for (user, mut phone, morning) in phones {
        phone.play(&morning, &mut world, OTHER, &mut romeo);
        phone.listen(&mut world, 5);
        let said = ["Are you there?", "I waited", "Good night", "Good morning"];
        assert_eq!(phone.bodies, said, "{user}");
        assert_eq!(
            phone.statuses.last().expect("a presence"),
            "200 more",
            "{user}"
        );
        // While the phone slept, presences gave way to newer ones.
        let shown = phone.statuses.len();
        assert!(shown <= 200, "{user}: {shown} of 400 presences");
    }
}

/// What romeo does in the 20 minutes.
fn night(world: &mut World, romeo: &mut Client, users: &[&str]) {
    let say = |romeo: &mut Client, content: &str| {
        for user in users {
            romeo.send(&format!(
                "<message type='chat' to='{user}@example.test'>{content}</message>"
            ));
        }
    };
    let show = |romeo: &mut Client, world: &mut World, text: &str| {
        for n in 1..=200 {
            romeo.send(&format!("<presence><status>{n} {text}</status></presence>"));
            world.step(false);
            romeo.read();
        }
    };
    romeo.listen(world, 120);
    say(romeo, &format!("<composing xmlns='{}'/>", ns::CHAT_STATES));
    say(romeo, "<body>I waited</body>");
    world.hosts[DIES].kill();
    show(romeo, world, "times");
    romeo.listen(world, 530);
    say(romeo, "<body>Good night</body>");
    show(romeo, world, "more");
    romeo.listen(world, 530);
    say(romeo, "<body>Good morning</body>");
}

/// A file of `phone/`, with this user in place of juliet.
fn script(name: &str, user: &str) -> String {
    let plain = |user: &str| BASE64_STANDARD.encode(format!("\0{user}\0{PASSWORD}"));
    let text = fs::read_to_string(format!("{FOLDER}/{name}.txt")).expect("it is there");
    text.replace("juliet", user)
        .replace(&plain("juliet"), &plain(user))
}

/// Timeouts of a phone, and all others so long that the nodes can run for 50 ms in turn.
fn setup() -> Setup {
    let seconds = Duration::from_secs;
    Setup {
        timing: Timing {
            heartbeat: seconds(1),
            election_min: seconds(4),
            election_max: seconds(8),
            silence: seconds(4),
            quorum_grace: seconds(40),
            raise_level_after: seconds(2),
            ..Timing::default()
        },
        clients: Clients {
            plain: true,
            idle_timeout: Some(seconds(300)),
            detach_timeout: Some(seconds(3600)),
            detach_timeout_max: Some(seconds(8 * 3600)),
            ..Clients::default()
        },
        pace: 50,
    }
}

/// Adds a user, who logs in at a desk.
fn at_desk(world: &mut World, user: &str) -> Client {
    let node = Arc::clone(world.hosts[OTHER].node().expect("it runs"));
    let applied = Arc::clone(&node);
    let users = move || applied.streams.applied.router().users().count();
    let before = users();
    let put = Request::PutUser {
        name: user.to_owned(),
        password: Secret::new(PASSWORD.to_owned()),
        replace: false,
    };
    world.hosts[OTHER].run(async move {
        node.call(put).await.expect("a new user");
    });
    world.until("the node knows the user", PATIENCE, |_| users() > before);
    let mut desk = Client::new();
    desk.play(&script("desk", user), world, OTHER, &mut Client::new());
    desk
}

/// A client, and what it knows of its session.
struct Client {
    connection: DuplexStream,
    framer: Framer,
    came: VecDeque<Element>,
    id: String,
    /// Stanzas received since XEP-0198 was enabled.
    handled: Option<u32>,
    /// The bodies of all messages that came.
    bodies: Vec<String>,
    /// The texts of all presences that came.
    statuses: Vec<String>,
}

/// Opens a connection that a node serves as it serves those of clients inside TLS.
fn connect(world: &World, host: usize) -> DuplexStream {
    let host = &world.hosts[host];
    let node = host.node().expect("it runs");
    let (near, far) = duplex(1 << 20);
    let source = IpAddr::from(Ipv4Addr::new(192, 0, 2, 7)).into();
    let (place, unauthenticated) = node.admission.admit(source).expect("there is room");
    let context = Arc::clone(&node.streams);
    host.run(async move {
        let _place = place;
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
    fn new() -> Self {
        Self {
            connection: duplex(1).0,
            framer: Framer::new(Limits::default()),
            came: VecDeque::new(),
            id: String::new(),
            handled: None,
            bodies: Vec::new(),
            statuses: Vec::new(),
        }
    }

    fn send(&mut self, text: &str) {
        let handled = self.handled.unwrap_or_default().to_string();
        let text = text.replace("{id}", &self.id).replace("{h}", &handled);
        let written = self.connection.write_all(text.as_bytes()).now_or_never();
        written.expect("there is room").expect("the node reads");
    }

    fn play(&mut self, script: &str, world: &mut World, host: usize, romeo: &mut Self) {
        for line in script.lines() {
            match line.split_once(' ').unwrap_or((line, "")) {
                ("connect", _) => {
                    self.connection = connect(world, host);
                    self.framer = Framer::new(Limits::default());
                }
                (">", xml) => self.send(xml),
                ("<", text) => self.wait_for(world, text),
                ("romeo", xml) => romeo.send(xml),
                (other, _) => assert!(matches!(other, "" | "#"), "{line}"),
            }
            romeo.read();
        }
    }

    fn wait_for(&mut self, world: &mut World, text: &str) {
        let end = world.now + PATIENCE;
        let has = |element: &Element| String::from_utf8_lossy(element.bytes()).contains(text);
        loop {
            self.read();
            if let Some(at) = self.came.iter().position(has) {
                self.came.drain(..=at);
                return;
            }
            assert!(world.now < end, "{text} is not in {:?}", self.came);
            world.step(false);
        }
    }

    fn listen(&mut self, world: &mut World, seconds: u64) {
        let end = world.now + 1000 * seconds;
        while world.now < end {
            world.step(false);
            self.read();
        }
    }

    /// Reads what has come, and does what a client does by itself.
    fn read(&mut self) {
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
                    _ => return,
                },
            }
        }
    }

    fn take(&mut self, element: Element) {
        match element.name() {
            "success" => self.framer.reset(),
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
