//! A router with a store and clients around it, and the checks of each entry.

mod clients;
mod commands;
mod servers;

use std::collections::BTreeMap;

use bytes::Bytes;
use xmpp_core::framer::Limits;
use xmpp_core::modules::store::{self, Failure, Model};
use xmpp_core::modules::{offline, retraction};
use xmpp_core::router::{
    self, ApplyEvent, BatchBuilder, ChunkHeader, Command, Level, Observer, Router, SessionId, Step,
    testing,
};

use crate::GRAMMAR;
use crate::choices::Choices;

/// The bytes that an entry may add to the state and the journal: so many for each of its own, and a
/// constant. One message may carry 20 invitations.
const GROWTH: (u64, u64) = (24, 64 << 10);
/// The stanzas that an entry may add to one queue, besides the rows of a lookup and the stanzas
/// that waited elsewhere.
const OUTPUT_STANZAS: u64 = 128;

pub(crate) struct World {
    pub(crate) router: Router,
    pub(crate) store: Model,
    /// The time stamp of entries, in milliseconds.
    pub(crate) now: u64,
    /// A router that was read from a snapshot, and has applied all entries since.
    twin: Option<Router>,
    /// The number of entries, each of which has one request.
    index: u64,
    limits: Limits,
    clients: BTreeMap<String, SessionId>,
    /// The sender and the id of each IQ that has no answer yet.
    requests: Vec<(SessionId, String)>,
    /// The values that only the server's output reveals, by their placeholders.
    learned: BTreeMap<&'static str, String>,
    /// The number of refused commands and of stanza errors.
    refusals: u64,
    /// Whether the stanza of the next entry is skipped, as after a panic.
    skips: bool,
    /// Whether stanzas for other servers stay in their queues.
    links_are_down: bool,
    /// All inputs, which are printed if a check fails.
    history: Vec<String>,
}

impl World {
    /// A cluster with all services and no users.
    pub(crate) fn new(level: Level, limits: Limits) -> Self {
        let (router, store, twin, clients, requests, learned, history) = Default::default();
        let mut world = Self {
            router,
            store,
            now: 1_800_000_000_000,
            twin,
            index: 0,
            limits,
            clients,
            requests,
            learned,
            refusals: 0,
            skips: false,
            links_are_down: false,
            history,
        };
        world.propose(Command::Configure {
            cluster: "cluster",
            domain: "a.test",
            limits: router::Limits::default(),
            expected: 0,
        });
        for to in (1..=level.0).map(Level) {
            world.propose(Command::Raise { to });
        }
        let first = &mut Choices::new(&[]);
        for line in GRAMMAR.all("services") {
            assert!(
                world.input(&GRAMMAR.expand(line, first), first),
                "refused: {line}"
            );
        }
        world.history.clear();
        world
    }

    /// Applies an input in the format of `grammar/modules.txt`. Returns whether nothing was
    /// refused.
    pub(crate) fn input(&mut self, line: &str, choices: &mut Choices<'_>) -> bool {
        let (refusals, mut actor) = (self.refusals, "");
        for step in line.split(" ; ") {
            let mut text = step;
            if !step.starts_with('<') {
                (actor, text) = step.split_once(' ').unwrap_or((step, ""));
            }
            let text = self
                .learned
                .iter()
                .fold(text.to_owned(), |text, (name, value)| {
                    text.replace(name, value)
                });
            match actor.strip_prefix('!') {
                Some(name) => self.command(name, &text, choices),
                None => self.send(actor, &text, choices),
            }
            self.deliver(choices);
            // Otherwise lookups stay open while the state changes.
            if !choices.one_in(4) {
                self.serve_store(choices);
            }
        }
        self.refusals == refusals
    }

    /// Applies a command, and returns whether it was accepted.
    pub(crate) fn propose<'a>(&mut self, command: impl Into<Command<'a>>) -> bool {
        let refusals = self.refusals;
        self.apply(&[command.into().encode()]);
        self.refusals == refusals
    }

    fn apply(&mut self, pieces: &[Bytes]) {
        (self.index, self.now) = (self.index + 1, self.now + self.index % 2);
        let mut skip = Skip(std::mem::take(&mut self.skips));
        let mut batch = BatchBuilder::new(self.now, 0);
        batch.chunk(
            ChunkHeader {
                node: 1,
                run: 1,
                first: self.index,
                count: 1,
            },
            pieces,
        );
        let (entry, mut events) = (batch.finish(), Vec::new());
        let (state, waiting, queued) = (
            self.state_bytes(),
            self.router.queued_bytes(),
            self.router.queued(),
        );
        let ends: BTreeMap<_, _> = self
            .router
            .sessions()
            .map(|(id, it)| (id, it.queue.end()))
            .collect();
        self.router
            .apply_observed(self.index, &entry, &mut events, &mut skip)
            .expect("a valid entry");
        let is_refusal = |it: &&ApplyEvent| {
            matches!(
                it,
                ApplyEvent::Refused { .. } | ApplyEvent::Configured { result: Err(_), .. }
            )
        };
        self.refusals += events.iter().filter(is_refusal).count() as u64;
        if let Some(twin) = &mut self.twin {
            twin.apply_observed(self.index, &entry, &mut events, &mut skip)
                .expect("a valid entry");
        }
        assert_eq!(self.router.unaccounted(), 0, "the ledger has lost a stanza");
        self.check_routes();
        // A route that ends can begin again with the same id.
        let has_changed = events.contains(&ApplyEvent::FederationChanged);
        self.requests.retain(|(sender, _)| {
            self.router.session(*sender).is_some()
                && !(has_changed && self.router.is_route(*sender))
        });

        let allowed = GROWTH.0 * entry.len() as u64 + GROWTH.1;
        // A stanza that leaves a queue for the store is not new.
        let moved = waiting.saturating_sub(self.router.queued_bytes());
        let grown = self.state_bytes().saturating_sub(state + moved);
        assert!(
            grown <= allowed,
            "an entry of {} bytes grows the state by {grown}",
            entry.len()
        );
        for (id, session) in self.router.sessions() {
            let new = session
                .queue
                .after(ends.get(&id).copied().unwrap_or_default());
            let (stanzas, bytes) = new.fold((0, 0), |sum, it| {
                (sum.0 + 1, sum.1 + it.stanza.bytes.len() as u64)
            });
            let is_bounded = stanzas <= OUTPUT_STANZAS + queued + self.store.rows.len() as u64
                && bytes <= allowed + state + waiting;
            assert!(
                is_bounded,
                "an entry of {} bytes sends {stanzas} stanzas of {bytes} bytes to {}",
                entry.len(),
                session.name
            );
        }
    }

    fn state_bytes(&self) -> u64 {
        self.router.budgets().iter().map(|(_, it)| it.used).sum()
    }

    /// Writes the journal into the store and answers all lookups, as nodes do.
    pub(crate) fn serve_store(&mut self, choices: &mut Choices<'_>) {
        for round in 0.. {
            assert!(round < 1000, "lookups do not end");
            let journal = store::journal(&self.router);
            journal
                .after(self.store.cursor)
                .for_each(|it| self.store.write(it));
            let Some((number, lookup)) = journal.lookups().min_by_key(|it| it.0) else {
                break;
            };
            let answer = if choices.one_in(16) {
                Err(Failure::Unavailable)
            } else {
                self.store.query(&lookup.query)
            };
            let page = answer.as_ref().ok().filter(|_| choices.one_in(2));
            self.propose(
                match page.and_then(|it| store::outline(&self.router, lookup, it)) {
                    Some(outline) => store::Command::Defer(lookup.session, number, outline),
                    None => store::Command::Answer(lookup.session, number, answer),
                },
            );
            self.deliver(choices);
        }
        while let Some(query) = offline::next_return(&self.router) {
            let records = store::journal(&self.router).after(self.store.cursor);
            records.for_each(|it| self.store.write(it));
            let mut page = self.store.query(&query).expect("the rows are kept");
            page.rows = page.rows.iter().map(offline::Backlog::head).collect();
            assert!(self.propose(offline::Command::Return(query, page)));
            self.deliver(choices);
        }
        while let Some(mut search) = retraction::Search::after(&self.router, 0) {
            let records = store::journal(&self.router).after(self.store.cursor);
            records.for_each(|it| self.store.write(it));
            while let Some(query) = search.query() {
                search.read(&self.store.query(query).unwrap_or_default());
            }
            assert!(self.propose(search.finish()));
            let records = store::journal(&self.router).after(self.store.cursor);
            records.for_each(|it| self.store.write(it));
        }
        loop {
            let records = store::journal(&self.router).after(self.store.cursor);
            records.for_each(|it| self.store.write(it));
            match testing::next_index_step(&self.router, &self.store) {
                Some(step) => assert!(self.propose(step)),
                None => break,
            }
        }
        if store::journal(&self.router).trimmed() < self.store.cursor {
            self.propose(store::Command::Trim(self.store.cursor));
        }
    }

    fn check_snapshot(&mut self) {
        let twin = self.twin.replace(reloaded(&self.router));
        assert!(
            twin.is_none_or(|it| it == self.router),
            "a router diverges after it was read from a snapshot"
        );
    }

    /// Completes all work, and checks the final state.
    pub(crate) fn finish(&mut self) {
        self.check_snapshot();
        self.links_are_down = false;
        self.expire_sessions();
        self.sign_slots();
        self.deliver(&mut Choices::new(&[]));
        self.serve_store(&mut Choices::new(&[]));
        assert!(
            self.requests.is_empty(),
            "IQs have no answer: {:?}",
            self.requests
        );
        let mut restored = self.router.clone();
        restored.restore("restored", self.index + 1, self.now);
        assert_eq!(
            reloaded(&restored).unaccounted(),
            0,
            "a restore loses a stanza"
        );
    }
}

struct Skip(bool);

impl Observer for Skip {
    fn begin(&mut self, _: &Router, step: Step<'_>) -> bool {
        !(self.0 && matches!(step, Step::Stanza(_)))
    }
}

impl Drop for World {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.history
                .iter()
                .for_each(|it| eprintln!("input: {it:.1500}"));
        }
    }
}

/// The router after a round trip through a snapshot.
fn reloaded(router: &Router) -> Router {
    let mut bytes = Vec::new();
    router
        .write_snapshot(&mut bytes)
        .expect("a snapshot can be written");
    let copy = Router::read_snapshot(&mut &bytes[..]).expect("a snapshot can be read");
    if copy != *router {
        let (before, after) = (format!("{router:#?}"), format!("{copy:#?}"));
        panic!(
            "a snapshot changes the state: {:?}",
            before.lines().zip(after.lines()).find(|it| it.0 != it.1)
        );
    }
    assert_eq!(
        copy.digest(),
        router.digest(),
        "a snapshot changes the digest"
    );
    copy
}
