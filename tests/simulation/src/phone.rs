//! Phones that sleep for 20 minutes, and wake up at another node.
//!
//! The files in `phone/` have what their apps send. The nodes serve them by the code that serves
//! every client; only TLS, TCP and the time are simulated. The user of the phone is juliet, and
//! romeo is her contact at a desk.
//!
//! | Line | Meaning |
//! |---|---|
//! | `connect` | the phone opens a new connection |
//! | `> XML` | it sends this; `{id}` and `{h}` are those of its session (XEP-0198) |
//! | `< TEXT` | it must get an element with this text, after any others |
//! | `romeo XML` | romeo sends this |
//! | `sleep` | its radio is off for 20 minutes: the connection stays open, and nobody reads or answers |
//!
//! Acknowledgements (`<a/>`) depend on timing. So they are not in the files, and the test answers
//! each `<r/>`.

mod crowd;
mod entries;
mod node_failure;
mod steady;

use std::fs;
use std::net::Ipv4Addr;
use std::time::Duration;

use xmpp_core::ns;
use xmpp_core::router::Level;
use xmpp_node_api::config::{Clients, Timing};

use super::client::{Client, add_user, plain};
use super::host::Setup;
use super::world::World;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/phone");
/// Milliseconds in which everything that was sent must arrive.
const TIMEOUT_MS: u64 = 30_000;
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
    world.until("the level rises", TIMEOUT_MS, newest);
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
        ..Setup::default()
    }
}

/// Adds a user, who logs in at a desk.
fn at_desk(world: &mut World, user: &str) -> Client {
    add_user(world, OTHER, user);
    let mut desk = Client::new();
    desk.play(&script("desk", user), world, OTHER, &mut Client::new());
    desk
}

impl Client {
    fn play(&mut self, script: &str, world: &mut World, host: usize, romeo: &mut Self) {
        for line in script.lines() {
            match line.split_once(' ').unwrap_or((line, "")) {
                ("connect", _) => self.connect(&world.hosts[host], Ipv4Addr::new(192, 0, 2, 7)),
                (">", xml) => self.send(xml),
                ("<", text) => self.wait_for(world, text),
                ("romeo", xml) => romeo.send(xml),
                (other, _) => assert!(matches!(other, "" | "#"), "{line}"),
            }
            romeo.read();
        }
    }

    fn wait_for(&mut self, world: &mut World, text: &str) {
        let end = world.now + TIMEOUT_MS;
        loop {
            self.read();
            if self.got(text) {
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
}
