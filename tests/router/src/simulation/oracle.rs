//! Checks the invariants. The oracle follows the log with two routers of its own. One applies whole
//! entries, as every replica must. The other applies one command at a time, so that the effect of
//! each command can be checked.

use std::collections::{BTreeMap, BTreeSet};

use super::super::*;
use xmpp_core::router::testing::next_command;
use xmpp_core::router::testing::next_stanza;
use xmpp_core::router::testing::open_batch;
use xmpp_core::stanza::Kind;

/// The outcome of one accepted stanza.
#[derive(Debug, Default)]
struct Outcome {
    delivered: u32,
    answered: u32,
}

/// Counts the events of all seeds. A simulation in which nothing goes wrong would prove nothing.
#[derive(Debug, Default)]
pub(super) struct Sums {
    ledger: [u64; 6],
    repeats: u64,
    resumed: u64,
    taken_over: u64,
    skipped: u64,
    /// Stanzas that waited for a user who was away.
    stored: u64,
    /// Presences that were never sent to an inactive client.
    condensed: u64,
    /// Sessions of a shared bridge that ended and left stanzas to the others.
    handed_over: u64,
    /// Sessions of clients that ended and left stanzas to another client.
    redirected: u64,
}

impl Sums {
    pub(super) fn add(&mut self, other: &Self) {
        self.ledger
            .iter_mut()
            .zip(other.ledger)
            .for_each(|(sum, more)| *sum += more);
        self.repeats += other.repeats;
        self.resumed += other.resumed;
        self.taken_over += other.taken_over;
        self.skipped += other.skipped;
        self.stored += other.stored;
        self.condensed += other.condensed;
        self.redirected += other.redirected;
        self.handed_over += other.handed_over;
    }

    pub(super) fn check_that_everything_happened(&self) {
        let all = [
            self.repeats,
            self.resumed,
            self.taken_over,
            self.skipped,
            self.stored,
            self.condensed,
            self.redirected,
            self.handed_over,
        ];
        assert!(
            all.iter().chain(&self.ledger).all(|sum| *sum > 10),
            "{self:?}"
        );
    }
}

#[derive(Default)]
pub(super) struct Oracle {
    /// The state after the last entry, from applying whole entries.
    pub(super) router: Router,
    /// The digest after each entry.
    pub(super) digests: Vec<String>,
    single: Router,
    commands: u64,
    /// Accepted stanzas by the number in their id.
    accepted: BTreeMap<u64, Outcome>,
    /// The last stanza accepted from a sender to a recipient.
    accepted_last: BTreeMap<(String, String), u64>,
    /// The stanza at each position in the log.
    places: BTreeMap<(u64, u32), String>,
    /// The stanzas that each name has read.
    read: BTreeSet<(String, u64)>,
    /// The last stanza that was read from a sender to a recipient, in total and on the current
    /// stream.
    read_last: BTreeMap<(String, String), u64>,
    stream_last: BTreeMap<(u64, String, String), u64>,
    /// The stanzas that each session with XEP-0198 has read.
    session_read: BTreeSet<(SessionId, String)>,
    /// Replies of the server that waited in a queue when it ended, and presences for which there
    /// was no space.
    replies_lost: u64,
    sums: Sums,
}

/// The number in the id of a stanza of the simulation.
fn number(item: &Item) -> u64 {
    let id = item.stanza.id().unwrap_or_default().into_owned();
    id.parse().unwrap_or_else(|_| panic!("unknown stanza {id}"))
}

/// The domain of a bridge, or the bare address of a user. Stanzas between two of them must stay in
/// order.
fn party(address: Option<std::borrow::Cow<'_, str>>) -> String {
    let address = address.unwrap_or_default();
    address.split('/').next().unwrap_or_default().to_owned()
}

impl Oracle {
    /// Handles a committed entry.
    pub(super) fn entry(&mut self, batch: &Bytes) {
        let index = self.digests.len() as u64 + 1;
        self.router
            .apply(index, batch, &mut Vec::new())
            .expect("readable");
        check(&self.router);
        self.digests.push(self.router.digest());
        let sessions = self.router.sessions().map(|(_, session)| &session.queue);
        let users = self.router.users().map(|(_, user)| &*user.offline);
        for queue in sessions.chain(users) {
            for item in queue.after(0).filter(|item| item.index == index) {
                let old = self.places.insert((index, item.offset), short(item));
                assert_eq!(old, None, "two stanzas at place {index}-{}", item.offset);
            }
        }
        let (stamp, mut chunks) = open_batch(batch).expect("readable");
        while !chunks.is_empty() {
            let (header, commands, rest) = ChunkHeader::split(chunks).expect("readable");
            chunks = rest;
            self.chunk(stamp, header, commands);
        }
        assert_eq!(
            self.single.ledger(),
            self.router.ledger(),
            "one by one or all at once"
        );
    }

    fn chunk(&mut self, stamp: u64, header: ChunkHeader, mut commands: &[u8]) {
        for request in header.first..=header.last() {
            let whole = commands;
            let (command, _) = next_command(&mut commands).expect("readable");
            let own = Bytes::copy_from_slice(&whole[..whole.len() - commands.len()]);
            let mut batch = BatchBuilder::new(stamp, own.len());
            let header = ChunkHeader {
                first: request,
                count: 1,
                ..header
            };
            batch.chunk(header, std::slice::from_ref(&own));
            let before = self.single.clone();
            self.commands += 1;
            self.single
                .apply(self.commands, &batch.finish(), &mut Vec::new())
                .expect("readable");
            self.effect(&before, header, &command, &own);
        }
    }

    /// Checks the effect of one command.
    fn effect(&mut self, before: &Router, header: ChunkHeader, command: &Command<'_>, own: &Bytes) {
        let skipped =
            before.ledger() == self.single.ledger() && testing::same_sessions(before, &self.single);
        self.sums.skipped += u64::from(skipped);
        if let Command::Stanzas {
            session, stream, ..
        }
        | Command::Detach {
            session, stream, ..
        }
        | Command::Acknowledge {
            session, stream, ..
        }
        | Command::Unconfirmed {
            session, stream, ..
        }
        | Command::Enable {
            session, stream, ..
        }
        | Command::DetachTimeout {
            session, stream, ..
        }
        | Command::Condense {
            session, stream, ..
        }
        | Command::Keep { session, stream } = *command
            // The first command of a new run detaches the sessions of the run before, whatever the
            // command is.
            && before.node(header.node).is_some_and(|node| node.run == header.run)
            && let Some(old) = before.session(session)
            && !(old.attached.is_some_and(|at| at.node == header.node) && old.stream == stream)
        {
            assert!(
                skipped,
                "{command:?} of a stream that serves {old:?} no longer"
            );
        }
        if let Command::Condense { session, .. } = *command {
            let waits = |router: &Router| router.session(session).map_or(0, |it| it.queue.len());
            self.sums.condensed += waits(before).saturating_sub(waits(&self.single)) as u64;
        }
        if let Command::Stanzas { session, count, .. } = *command {
            let taken = |router: &Router| {
                router
                    .session(session)
                    .map_or(0, |session| session.accepted)
            };
            if taken(&self.single) > taken(before) {
                // The client itself gets each presence too, if there is space.
                let presences = self.accept(own, count);
                self.replies_lost += presences - self.presences_shown();
            }
        }
        for (id, old) in before.sessions() {
            match self.single.session(id) {
                Some(new) => {
                    let confirmed = new.queue.confirmed() - old.queue.confirmed();
                    let items = old.queue.after(0).take(confirmed as usize);
                    let items: Vec<_> = items.cloned().collect();
                    if new.epoch != old.epoch {
                        self.sums.resumed += 1;
                        assert_eq!(new.carried, new.queue.end(), "repeats are known as such");
                    }
                    self.confirmed(old.name.bare_str(), &items);
                }
                None if before
                    .bridge(old.name.as_str())
                    .is_some_and(Bridge::is_shared)
                    && self
                        .single
                        .bridge(old.name.as_str())
                        .is_some_and(|bridge| bridge.session.is_some()) =>
                {
                    self.handed_over(old, command);
                }
                // The next session of the name has the whole queue.
                None if self
                    .single
                    .bridge(old.name.as_str())
                    .is_some_and(|bridge| bridge.session.is_some()) =>
                {
                    let bridge = self
                        .single
                        .bridge(old.name.as_str())
                        .and_then(|bridge| bridge.session);
                    let next = bridge
                        .and_then(|id| self.single.session(id))
                        .expect("it has a session");
                    let waited = old.queue.len();
                    // The command may also return stanzas that the name had sent to sessions that
                    // ended.
                    let first = next.queue.after(0).take(waited);
                    assert!(first.eq(old.queue.after(0)), "the queue is handed over");
                    assert!(next.carried >= waited as u64, "repeats are known as such");
                    self.sums.taken_over += u64::from(!old.queue.is_empty());
                }
                None => {
                    if let Command::Expire { epoch, .. } = *command {
                        assert_eq!((old.attached, old.epoch), (None, epoch), "it waits still");
                    }
                    let lost = old.queue.after(0).filter(|item| !item.original).count();
                    self.sums.redirected += u64::from(old.is_client() && lost < old.queue.len());
                    self.replies_lost += lost as u64;
                }
            }
        }
        for (name, user) in self.single.users() {
            let waited = before.user(name).map_or(0, |old| old.offline.len());
            let stored = user.offline.len().saturating_sub(waited);
            self.sums.stored += stored as u64;
        }
        let commands = self.commands;
        for (_, session) in self.single.sessions() {
            for item in session.queue.after(0) {
                let own = item.stanza.kind == Kind::Presence;
                if item.index == commands && !item.original && !own {
                    let number = number(item);
                    let outcome = self.accepted.get_mut(&number);
                    outcome.expect("an answer to what was accepted").answered += 1;
                }
            }
        }
    }

    /// Checks a session of a shared bridge that ended while others remain. They have its queue,
    /// except for what did not fit.
    fn handed_over(&mut self, old: &Session, command: &Command<'_>) {
        if let Command::Expire { epoch, .. } = *command {
            assert_eq!((old.attached, old.epoch), (None, epoch), "it waits still");
        }
        let bridge = self.single.bridge(old.name.as_str());
        let heirs = bridge.into_iter().flat_map(Bridge::sessions);
        let heirs: Vec<&Session> = heirs.filter_map(|id| self.single.session(id)).collect();
        let position = |item: &Item| (item.index, item.offset);
        let mut moved = 0;
        for item in old.queue.after(0) {
            let heir = heirs.iter().find_map(|heir| {
                let mut items = heir.queue.after(0);
                let at = items.position(|other| position(other) == position(item))?;
                Some((heir, heir.queue.confirmed() + at as u64 + 1))
            });
            match heir {
                Some((heir, position)) => {
                    moved += 1;
                    assert!(position <= heir.carried, "repeats are known as such");
                }
                None => {
                    let limits = self.single.limits();
                    let narrow = limits.queue_stanzas < 1000 || limits.queue_bytes < 1 << 20;
                    assert!(narrow, "there was room for it");
                    self.replies_lost += u64::from(!item.original);
                }
            }
        }
        self.sums.handed_over += u64::from(moved > 0);
    }

    /// Presences that the last command put into queues.
    fn presences_shown(&self) -> u64 {
        let queues = self.single.sessions().map(|(_, session)| &session.queue);
        let items = queues.flat_map(|queue| queue.after(0));
        let shown = items.filter(|item| {
            item.index == self.commands && item.stanza.kind == Kind::Presence && !item.original
        });
        shown.count() as u64
    }

    /// Counts accepted stanzas. Returns how many of them are presences.
    fn accept(&mut self, own: &Bytes, count: u32) -> u64 {
        let mut presences = 0;
        let mut bytes = &own[..];
        let (_, mut packed) = next_command(&mut bytes).expect("readable");
        for _ in 0..count {
            let stanza = next_stanza(own, &mut packed).expect("readable");
            let id = stanza.id().unwrap_or_default().into_owned();
            let number: u64 = id.parse().expect("a number");
            let mut outcome = Outcome::default();
            // A presence without `to` is handled by the server itself.
            outcome.delivered += u32::from(stanza.kind == Kind::Presence);
            presences += u64::from(stanza.kind == Kind::Presence);
            let old = self.accepted.insert(number, outcome);
            assert!(old.is_none(), "stanza {number} was accepted twice");
            let pair = (party(stanza.from()), party(stanza.to()));
            let last = self.accepted_last.insert(pair.clone(), number);
            assert!(last < Some(number), "{pair:?}: {last:?} before {number}");
        }
        presences
    }

    fn confirmed(&mut self, name: &str, items: &[Item]) {
        for item in items.iter().filter(|item| item.original) {
            let number = number(item);
            let read = self.read.contains(&(name.to_owned(), number));
            assert!(
                read,
                "{name} never read {number}, which counts as delivered"
            );
            let outcome = self.accepted.get_mut(&number).expect("accepted");
            outcome.delivered += 1;
        }
    }

    /// A peer read a stanza on a stream.
    pub(super) fn read(
        &mut self,
        name: &str,
        session: Option<SessionId>,
        stream: u64,
        item: &Item,
    ) {
        let text = short(item);
        let logged = self.places.get(&(item.index, item.offset));
        assert_eq!(logged, Some(&text), "the stanza's place in the log");
        if let Some(session) = session {
            let new = self.session_read.insert((session, text.clone()));
            assert!(new, "{name} was sent {text} twice in {session:?}");
        }
        if !item.original {
            return;
        }
        assert!(
            super::super::text(item).ends_with("<body>text</body></message>"),
            "whole"
        );
        let (number, sender) = (number(item), party(item.stanza.from()));
        let recipient = party(item.stanza.to());
        let of_stream = (stream, sender.clone(), recipient.clone());
        let last = self.stream_last.insert(of_stream, number);
        assert!(
            last < Some(number),
            "on one stream to {name}: {last:?} before {number}"
        );
        if !self.read.insert((name.to_owned(), number)) {
            self.sums.repeats += 1;
            return;
        }
        let last = self.read_last.insert((sender, recipient), number);
        assert!(last < Some(number), "to {name}: {last:?} before {number}");
    }

    /// A peer was told that one of its stanzas was handled.
    pub(super) fn acknowledged(&self, number: u64) {
        assert!(
            self.accepted.contains_key(&number),
            "{number} is not in the log"
        );
    }

    /// Checks the sums after everything has come to rest.
    pub(super) fn end(mut self) -> Sums {
        let ledger = self.router.ledger();
        assert_eq!(self.router.queued(), 0);
        let mut without = 0;
        for (number, outcome) in &self.accepted {
            match (outcome.delivered, outcome.answered) {
                (0, 0) => without += 1,
                (1, 0) | (0, 1) => {}
                _ => panic!("stanza {number}: {outcome:?}"),
            }
        }
        let unanswered = ledger.discarded + ledger.replies_dropped - self.replies_lost;
        assert_eq!(
            without, unanswered,
            "stanzas without an outcome: {ledger:?}"
        );
        assert_eq!(self.accepted.len() as u64, ledger.accepted);
        self.sums.ledger = [
            ledger.delivered,
            ledger.bounced,
            ledger.expired,
            ledger.discarded,
            ledger.replies,
            ledger.replies_dropped,
        ];
        self.sums
    }
}
