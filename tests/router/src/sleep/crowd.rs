//! Ten thousand sleeping phones in busy rooms, with the default limits.

use super::super::rooms::ROOMS;
use super::*;

const PHONES: usize = 10_000;
/// Each room has this many phones, and one desktop client that talks and reads.
const ROOM_SIZE: usize = 40;
const DESKTOPS: usize = PHONES / ROOM_SIZE;
const NODE: u64 = 3;

/// Clients by their numbers, phones first. The harness would take hours to check a state of this
/// size after each entry.
struct Crowd {
    harness: Harness,
    app_server: u64,
    streams: Vec<u64>,
    /// The phones for which the app server got a notification.
    woken: BTreeSet<usize>,
    /// The maximum of the bytes in all queues.
    peak: u64,
}

fn session_of(client: usize) -> SessionId {
    id(1000 + client as u128)
}

fn room_of(client: usize) -> String {
    format!("r{}@{ROOMS}", client % DESKTOPS)
}

impl Crowd {
    fn new() -> Self {
        let mut fixture = Fixture::new();
        let enable = push::Command::Enable(true).into();
        fixture.harness.propose(1, &enable);
        let mut crowd = Self {
            harness: fixture.harness,
            app_server: fixture.bridge,
            streams: vec![0; PHONES + DESKTOPS],
            woken: BTreeSet::new(),
            peak: 0,
        };
        for room in 0..DESKTOPS {
            crowd.log_in(PHONES + room);
            let instant = format!(
                "<query xmlns='{}'><x xmlns='jabber:x:data' type='submit'/></query>",
                ns::MUC_OWNER
            );
            let head = "type='set' id='c'";
            crowd.send(PHONES + room, "iq", (&room_of(room), head), &instant);
            for phone in (room..PHONES).step_by(DESKTOPS) {
                crowd.log_in(phone);
            }
            for phone in (room..PHONES).step_by(DESKTOPS) {
                crowd.fall_asleep(phone);
            }
        }
        crowd
    }

    fn apply(&mut self, node: u64, command: &[Bytes; 2]) -> u64 {
        let harness = &mut self.harness;
        let request = harness.next_request(node);
        harness.requests.insert(harness.at(node), request);
        harness.index += 1;
        let mut batch = BatchBuilder::new(1_000_000 + harness.index, 64);
        batch.chunk(harness.header(node, request, 1), command);
        let applied = harness
            .router
            .apply(harness.index, &batch.finish(), &mut Vec::new());
        applied.expect("readable");
        self.peak = self.peak.max(harness.router.queued_bytes());
        request
    }

    fn propose(&mut self, command: &Command<'_>) -> u64 {
        self.apply(NODE, &[command.encode(), Bytes::new()])
    }

    fn send(&mut self, client: usize, kind: &str, (to, head): (&str, &str), content: &str) {
        let text =
            format!("<{kind} from='u{client}@{DOMAIN}/r' to='{to}' {head}>{content}</{kind}>");
        let command = pack(session_of(client), self.streams[client], &[&text]);
        self.apply(NODE, &command);
    }

    fn log_in(&mut self, client: usize) {
        let (name, session) = (format!("u{client}"), session_of(client));
        self.propose(&Command::PutUser {
            name: &name,
            expected: 0,
            sealed: b"sealed",
            max_users: u32::MAX,
        });
        let stream = self.propose(&Command::BindResource {
            session,
            username: &name,
            generation: 1,
            resource: "r",
            on_conflict: OnConflict::Replace,
            max: 9,
        });
        self.streams[client] = stream;
        self.propose(&Command::Enable {
            session,
            stream,
            written: 0,
        });
        let occupant = format!("{}/{name}", room_of(client));
        let join = "<x xmlns='http://jabber.org/protocol/muc'/>";
        self.send(client, "presence", (&occupant, ""), join);
    }

    fn fall_asleep(&mut self, phone: usize) {
        let enable = ENABLE.replace("node='n'", &format!("node='{phone}'"));
        let own = format!("u{phone}@{DOMAIN}");
        self.send(phone, "iq", (&own, "type='set' id='p'"), &enable);
        self.read(phone);
        let (session, stream) = (session_of(phone), self.streams[phone]);
        self.propose(&Command::DetachTimeout {
            session,
            stream,
            seconds: DEFAULT_DETACH_SECONDS,
        });
        self.propose(&Command::Detach {
            session,
            stream,
            closed: false,
        });
    }

    fn read(&mut self, client: usize) {
        let (session, stream) = (session_of(client), self.streams[client]);
        let found = self.harness.router.session(session);
        let upto = found.expect("connected").queue.end();
        self.propose(&Command::Acknowledge {
            session,
            stream,
            upto,
        });
    }

    /// Each desktop client writes to its room, and to one of its phones.
    fn talk(&mut self, round: usize) {
        let content = format!("{RECEIPT}<padding xmlns='p'>{}</padding>", "x".repeat(400));
        for room in 0..DESKTOPS {
            let (desktop, jid) = (PHONES + room, room_of(room));
            self.send(desktop, "message", (&jid, "type='groupchat'"), &content);
            let phone = format!("u{}@{DOMAIN}/r", room + round % ROOM_SIZE * DESKTOPS);
            self.send(desktop, "message", (&phone, "type='chat'"), RECEIPT);
            self.read(desktop);
        }
        let backlog = self.harness.router.backlog(&room_of(round), id(0));
        assert!(backlog < 0.5, "senders are paced");
        // The leader proposes one tick at a time, so it may fall behind.
        for _ in 0..4 {
            self.propose(&Command::Tick);
            self.propose(&Command::TellDepartures);
        }
        self.read_notifications();
    }

    fn read_notifications(&mut self) {
        let queue = &self.harness.session(APP_SERVER).queue;
        for request in queue.items().map(text) {
            let node = request.split(" node='").nth(1).expect("a node");
            let phone = node.split('\'').next().and_then(|it| it.parse().ok());
            self.woken.insert(phone.expect("a number"));
        }
        let acknowledge = Command::Acknowledge {
            session: id(APP_SERVER),
            stream: self.app_server,
            upto: queue.end(),
        };
        self.apply(1, &[acknowledge.encode(), Bytes::new()]);
    }

    fn is_asleep(&self, phone: usize) -> bool {
        let router = &self.harness.router;
        sleep::is_asleep(router, session_of(phone))
            && !testing::has_overflowed(router, session_of(phone))
    }
}

#[test]
fn ten_thousand_sleeping_phones_in_busy_rooms_cost_nobody_a_message() {
    let mut crowd = Crowd::new();
    (0..20).for_each(|round| crowd.talk(round));
    assert!((0..PHONES).all(|it| crowd.is_asleep(it)));
    assert_eq!(crowd.woken.len(), 0);
    let occupants = |crowd: &Crowd| -> usize {
        let rooms = crowd.harness.router.rooms();
        rooms.map(|(_, room)| room.occupants.len()).sum()
    };
    assert_eq!(occupants(&crowd), PHONES + DESKTOPS);

    // Without a bound, the queues would grow by more than 1 MiB in each round.
    (20..120).for_each(|round| crowd.talk(round));
    while crowd.harness.router.deadline().is_some_and(|it| it <= 1) {
        crowd.propose(&Command::Tick);
        crowd.read_notifications();
    }
    let router = &crowd.harness.router;
    let limit = router.limits().state_bytes;
    assert!(crowd.peak < limit / 16 * 5, "{} bytes", crowd.peak);
    assert_eq!(router.ledger().bounced + router.ledger().expired, 0);
    assert_eq!(crowd.woken.len(), PHONES);
    let left = (0..PHONES).filter(|it| crowd.is_asleep(*it)).count();
    assert!((PHONES / 10..PHONES).contains(&left), "{left} are left");
    assert_eq!(occupants(&crowd), left + DESKTOPS);
    assert_eq!(router.queued(), 120 * DESKTOPS as u64, "direct messages");
    check(router);
}
