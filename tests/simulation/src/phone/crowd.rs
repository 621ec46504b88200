//! When the streams of occupants write the presences of a room.

use std::sync::Arc;

use xmpp_core::ns;
use xmpp_node::admin::Control as _;
use xmpp_node_api::admin::{Request, RoomService};

use super::steady::cluster;
use super::{Client, add_user, script};
use crate::world::World;

const ROOM: &str = "hall@rooms.example.test";
/// The users of [`cluster`].
const USERS: usize = 3;
/// Enough for a large room.
const CROWD: usize = 54;
/// The longest delay of a gathered presence, and of a stanza that is written at once.
const INTERVAL_MS: u64 = 200;
const AT_ONCE_MS: u64 = 40;

/// A room whose first occupant sends, and whose second one listens.
struct Hall {
    world: World,
    leader: usize,
    occupants: Vec<Client>,
}

impl Hall {
    fn new() -> Self {
        let (world, leader, clients) = cluster();
        let node = Arc::clone(world.hosts[leader].node().expect("it runs"));
        let service = RoomService {
            domain: "rooms.example.test".to_owned(),
            unlocked: true,
            ..RoomService::default()
        };
        world.hosts[leader].run(async move {
            let put = node.call(Request::PutRoomService(Box::new(service))).await;
            put.expect("a new service");
        });

        let mut hall = Self {
            world,
            leader,
            occupants: Vec::new(),
        };
        hall.pass(500);
        clients.into_iter().for_each(|client| hall.enter(client));
        hall
    }

    fn enter(&mut self, mut client: Client) {
        let nick = self.occupants.len();
        let x = format!("<x xmlns='{}'/>", ns::MUC);
        client.send(&format!("<presence to='{ROOM}/{nick}'>{x}</presence>"));
        client.wait_for(&mut self.world, "<subject");
        self.occupants.push(client);
    }

    fn fill(&mut self) {
        for number in USERS..CROWD {
            let (user, host) = (format!("user{number}"), number % 3);
            add_user(&mut self.world, host, &user);
            let mut client = Client::new();
            let script = script("desk", &user);
            client.play(&script, &mut self.world, host, &mut Client::new());
            self.enter(client);
        }
        self.pass(3 * INTERVAL_MS);
    }

    fn pass(&mut self, milliseconds: u64) {
        for _ in 0..milliseconds {
            self.world.step(false);
            self.occupants.iter_mut().for_each(Client::read);
        }
    }

    fn show(&mut self, status: usize) {
        let presence = format!("<presence to='{ROOM}/0'><status>{status}</status></presence>");
        self.occupants[0].send(&presence);
    }

    /// The sender changes its status this often, once in 10 ms. Returns the latencies of these
    /// presences for an occupant, and the number of writes that have brought them.
    fn burst(&mut self, count: usize, occupant: usize) -> (Vec<u64>, usize) {
        self.occupants[occupant].statuses.clear();
        let start = self.world.now;
        let mut arrivals = Vec::new();
        for now in 0..10 * count + 2 * INTERVAL_MS as usize {
            if now.is_multiple_of(10) && now / 10 < count {
                self.show(now / 10);
            }
            self.pass(1);
            let arrived = self.occupants[occupant].statuses.len();
            arrivals.resize(arrived, self.world.now - start);
        }

        assert_eq!(self.occupants[occupant].statuses, numbers(count));
        let writes = arrivals.chunk_by(|one, other| one == other).count();
        let latencies = arrivals.iter().zip(0..).map(|(at, sent)| at - 10 * sent);
        (latencies.collect(), writes)
    }

    fn assert_at_once(&mut self, count: usize, occupant: usize) {
        let (latencies, _) = self.burst(count, occupant);
        assert!(latencies.iter().all(|it| *it < AT_ONCE_MS), "{latencies:?}");
    }

    /// Sends presences until the listener's stream holds the last one. Returns their number.
    fn show_until_held(&mut self) -> usize {
        self.occupants[1].statuses.clear();
        let is_held = |count: &usize| {
            self.show(count - 1);
            self.pass(AT_ONCE_MS);
            self.occupants[1].statuses.len() < *count
        };
        (1..10).find(is_held).expect("a presence waits")
    }
}

fn numbers(count: usize) -> Vec<String> {
    (0..count).map(|it| it.to_string()).collect()
}

#[test]
fn only_the_presences_of_others_in_a_busy_large_room_are_gathered() {
    let mut hall = Hall::new();
    hall.assert_at_once(40, 1);

    hall.fill();
    hall.assert_at_once(1, 1);
    hall.assert_at_once(40, 0);

    // The first presence has a write of its own, and so has each interval that the burst touches.
    let (latencies, writes) = hall.burst(60, 1);
    assert!(writes <= 6, "{writes}: {latencies:?}");
    let is_in_time = |it: &u64| *it < INTERVAL_MS + AT_ONCE_MS;
    assert!(latencies.iter().all(is_in_time), "{latencies:?}");

    // A message does not wait, and does not overtake. One attempt could meet the end of an
    // interval.
    for _ in 0..3 {
        let count = hall.show_until_held();
        hall.occupants[0].send(&format!(
            "<message to='{ROOM}' type='groupchat'><status>{count}</status></message>"
        ));
        hall.pass(AT_ONCE_MS);
        assert_eq!(hall.occupants[1].statuses, numbers(count + 1));
    }

    // What a stream still holds is in the queue, so another member writes it after a resumption.
    let count = hall.show_until_held();
    let Hall {
        world,
        leader,
        occupants,
    } = &mut hall;
    let listener = &mut occupants[1];
    let login = script("desk", "user1");
    let (login, _) = login.split_once("> <iq").expect("it binds");
    listener.play(login, world, *leader, &mut Client::new());
    listener.send(&format!(
        "<resume xmlns='{}' previd='{{id}}' h='{{h}}'/>",
        ns::SM
    ));
    listener.wait_for(world, "<resumed");
    listener.listen(world, 1);
    assert_eq!(listener.statuses, numbers(count));
}
