//! Generated histories of a shared bridge. However sessions come and go, each conversation is
//! confirmed in the order in which it was sent, and each stanza has one outcome.

use proptest::prelude::*;

use super::*;

const DOMAIN_A: &str = "a.example.test";
/// The session of the sender, at node 2.
const SENDER: u128 = 100;

/// A step of a history. Its numbers choose among the sessions that exist.
#[derive(Debug, Clone)]
enum Event {
    Send(u8),
    Join(bool),
    Confirm(u8, u8),
    Lose(u8),
    Close(u8),
    Resume(u8, u8),
    Expire(u8),
    Down(u8),
    Share(bool),
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        12 => any::<u8>().prop_map(Event::Send),
        3 => any::<bool>().prop_map(Event::Join),
        6 => (any::<u8>(), any::<u8>()).prop_map(|(who, much)| Event::Confirm(who, much)),
        2 => any::<u8>().prop_map(Event::Lose),
        2 => any::<u8>().prop_map(Event::Close),
        2 => (any::<u8>(), any::<u8>()).prop_map(|(who, much)| Event::Resume(who, much)),
        1 => any::<u8>().prop_map(Event::Expire),
        1 => (3_u8..5).prop_map(Event::Down),
        1 => prop_oneof![3 => Just(true), 1 => Just(false)].prop_map(Event::Share),
    ]
}

/// The history of one bridge, and the stanzas that were confirmed.
struct History {
    cluster: Harness,
    stream: u64,
    sent: u32,
    sessions: u128,
    /// Conversation and number of each confirmed stanza, in the order of confirmation.
    confirmed: Vec<(u8, u32)>,
}

impl History {
    /// `narrow` allows only a few stanzas in each queue.
    fn new(narrow: bool) -> Self {
        let mut cluster = Harness::new();
        let limits = BridgeLimits {
            queue_stanzas: if narrow { 4 } else { 0 },
            ..BridgeLimits::default()
        };
        let domain = DOMAIN_A;
        cluster.propose(1, &Command::LimitBridge { domain, limits });
        let stream = cluster.bind(2, SENDER, "b", true);
        let mut new = Self {
            cluster,
            stream,
            sent: 0,
            sessions: 0,
            confirmed: Vec::new(),
        };
        new.happen(&Event::Share(true));
        new
    }

    fn happen(&mut self, event: &Event) {
        match *event {
            Event::Send(conversation) => {
                let (from, number) = (conversation % 8, self.sent);
                self.sent += 1;
                let text = format!(
                    "<message from='u{from}@b.{DOMAIN}' to='l@a.{DOMAIN}' id='{from}-{number}'/>"
                );
                self.cluster.send(2, SENDER, self.stream, &[&text]);
            }
            Event::Join(managed) => {
                self.sessions += 1;
                let node = 3 + (self.sessions % 2) as u64;
                self.cluster.bind(node, self.sessions, "a", managed);
            }
            Event::Confirm(who, much) => {
                if let Some((id, session)) = self.nth(who, true) {
                    let (upto, at) = self.some(&session, much);
                    self.note(&session, upto);
                    let stream = session.stream;
                    self.cluster.propose(
                        at.node,
                        &Command::Acknowledge {
                            session: id,
                            stream,
                            upto,
                        },
                    );
                }
            }
            Event::Lose(who) => self.detach(who, false),
            Event::Close(who) => self.detach(who, true),
            Event::Resume(who, much) => {
                if let Some((id, session)) = self.nth(who, false).filter(|(_, found)| found.managed)
                {
                    let (upto, _) = self.some(&session, much);
                    self.note(&session, upto);
                    self.cluster.propose(
                        3 + u64::from(much % 2),
                        &Command::Resume {
                            session: id,
                            name: DOMAIN_A,
                            generation: 1,
                            h: upto as u32,
                        },
                    );
                }
            }
            Event::Expire(who) => {
                if let Some((session, found)) = self.nth(who, false) {
                    let epoch = found.epoch;
                    self.cluster.propose(1, &Command::Expire { session, epoch });
                }
            }
            Event::Down(node) => {
                let run = self.cluster.at(u64::from(node)).run;
                let node = u64::from(node);
                self.cluster.propose(1, &Command::NodeDown { node, run });
            }
            Event::Share(shared) => {
                let domain = DOMAIN_A;
                self.cluster
                    .propose(1, &Command::ShareBridge { domain, shared });
            }
        }
    }

    /// One of the attached sessions, or one of the others.
    fn nth(&self, who: u8, attached: bool) -> Option<(SessionId, Session)> {
        let bridge = self.cluster.router.bridge(DOMAIN_A).expect("it is there");
        let sessions = bridge.sessions().filter_map(|id| {
            let session = self.cluster.router.session(id)?;
            (session.attached.is_some() == attached).then(|| (id, session.clone()))
        });
        let sessions: Vec<_> = sessions.collect();
        let at = usize::from(who) % sessions.len().max(1);
        sessions.into_iter().nth(at)
    }

    /// A position in the queue, and the node that has the stream.
    fn some(&self, session: &Session, much: u8) -> (u64, NodeRun) {
        let queue = &session.queue;
        let more = u64::from(much) % (queue.len() as u64 + 1);
        let nowhere = NodeRun { node: 3, run: 1 };
        (
            queue.confirmed() + more,
            session.attached.unwrap_or(nowhere),
        )
    }

    /// Records the stanzas that are confirmed now.
    fn note(&mut self, session: &Session, upto: u64) {
        let many = (upto - session.queue.confirmed()) as usize;
        for item in session.queue.after(0).take(many) {
            let id = item.stanza.id().expect("an id").into_owned();
            let (from, number) = id.split_once('-').expect("of ours");
            let (from, number) = (from.parse().expect("one"), number.parse().expect("one"));
            self.confirmed.push((from, number));
        }
    }

    fn detach(&mut self, who: u8, closed: bool) {
        if let Some((session, found)) = self.nth(who, true) {
            let node = found.attached.map_or(3, |at| at.node);
            let stream = found.stream;
            self.cluster.propose(
                node,
                &Command::Detach {
                    session,
                    stream,
                    closed,
                },
            );
        }
    }

    /// Reads everything, and checks that each stanza has one outcome.
    fn end(mut self) -> Result<(), TestCaseError> {
        self.happen(&Event::Share(true));
        self.happen(&Event::Join(true));
        for who in 0..=u8::MAX {
            let Some((_, session)) = self.nth(who, false) else {
                break;
            };
            let upto = session.queue.end();
            let all = (upto - session.queue.confirmed()) as u8;
            match session.managed {
                true => self.happen(&Event::Resume(who, all)),
                false => self.happen(&Event::Expire(who)),
            }
        }
        for who in 0..MAX_CONNECTIONS as u8 {
            if let Some((_, session)) = self.nth(who, true) {
                let all = session.queue.len() as u8;
                self.happen(&Event::Confirm(who, all));
            }
        }
        prop_assert_eq!(self.cluster.session(SENDER).queue.originals(), 0);
        let waits = self.cluster.router.queued();
        prop_assert_eq!(waits, 0, "all is read");
        let mut outcomes: BTreeMap<u32, u32> = BTreeMap::new();
        let mut last: BTreeMap<u8, u32> = BTreeMap::new();
        for (from, number) in &self.confirmed {
            *outcomes.entry(*number).or_default() += 1;
            let before = last.insert(*from, *number);
            prop_assert!(
                before < Some(*number),
                "u{} {:?} before {}",
                from,
                before,
                number
            );
        }
        for error in self.cluster.waiting(SENDER) {
            let id = error.split('!').next().unwrap_or_default();
            let (_, number) = id.split_once('-').expect("of ours");
            *outcomes.entry(number.parse().expect("one")).or_default() += 1;
        }
        prop_assert_eq!(outcomes.len(), self.sent as usize);
        prop_assert!(outcomes.values().all(|count| *count == 1), "{:?}", outcomes);
        Ok(())
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn each_conversation_is_in_order_and_each_stanza_has_one_outcome(
        events in prop::collection::vec(event(), 1..200),
        narrow in any::<bool>(),
    ) {
        let mut history = History::new(narrow);
        for event in &events {
            history.happen(event);
        }
        let router = &history.cluster.router;
        let again = restored(&snapshot(router)).expect("whole");
        prop_assert_eq!(again.digest(), router.digest());
        history.end()?;
    }
}
