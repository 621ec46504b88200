//! A store in memory beside the router of a test.

use super::*;
use xmpp_core::modules::store::{self, Answer, Completion, Deferred, Model, Query};
use xmpp_core::modules::{clock, offline, retraction, transfer};
use xmpp_core::stanza::RoutedStanza;

impl Harness {
    /// Switches the store on.
    pub(super) fn start_store(&mut self) {
        self.propose(1, &store::Command::Start(7).into());
    }

    /// Sets the budget of a module, or resets it to the default.
    pub(super) fn set_module_budget(&mut self, module: &str, bytes: Option<u64>) {
        let change = LimitChange {
            budgets: vec![(module.to_owned(), bytes)],
            ..LimitChange::default()
        };
        self.propose(1, &Command::SetLimits(Box::new(change)));
    }

    /// Lets time pass, and proposes the ticks that are due. Further entries have the new time.
    pub(super) fn wait(&mut self, seconds: u64) {
        let now = self.stopped.unwrap_or(self.index * 1000) + seconds * 1000;
        (self.stopped, self.twins) = (Some(now), None);
        while self.router.deadline().is_some_and(|it| it <= now) {
            self.propose(1, &Command::Tick);
        }
    }

    /// Sets the clocks to so many hours after 1970, and does what the leader then does.
    pub(super) fn set_clocks(&mut self, hours: u64, is_agreed: bool) {
        self.read_clocks(hours * 3_600_000, is_agreed);
    }

    /// Lets an idle cluster run for so many hours, with clocks that agree.
    pub(super) fn run_hours(&mut self, hours: u64) {
        for _ in 0..hours * 3_600_000 / clock::READING_INTERVAL {
            self.read_clocks(
                self.stopped.expect("the clocks are set") + clock::READING_INTERVAL,
                true,
            );
        }
    }

    fn read_clocks(&mut self, time: u64, is_agreed: bool) {
        self.stopped = Some(time);
        self.twins = None;

        let reading = clock::Reading { time, is_agreed };
        for _ in 0..10 {
            let is_due = self.router.deadline().is_some_and(|it| it <= time);
            if !is_due && !clock::state(&self.router).needs(reading) {
                return;
            }
            self.propose(1, &reading.into());
            self.propose(1, &Command::Tick);
        }
        panic!("the leader would tick for ever");
    }

    /// Answers the oldest lookup as a node does that finds no store.
    pub(super) fn fail_lookup(&mut self) {
        let lookups = store::journal(&self.router).lookups();
        let (number, lookup) = lookups.min_by_key(|it| it.0).expect("a lookup");
        let failure = Err(store::Failure::Unavailable);
        self.propose(
            1,
            &store::Command::Answer(lookup.session, number, failure).into(),
        );
    }

    /// What an export reads from the store.
    pub(super) fn stored_rows(&self, owner: BareJid<'_>, model: &Model) -> transfer::StoredRows {
        let rows = transfer::stored(&self.router, owner)
            .into_iter()
            .map(|(query, _)| {
                let page = model.query(&query).expect("a page");
                assert!(page.is_complete);
                (query.collection, page.rows)
            });
        transfer::StoredRows(rows.collect())
    }

    /// Does what nodes do: writes the journal into the model, trims it, and answers lookups until
    /// none is left. It also checks that each deferred reply would be equal to the direct one.
    pub(super) fn serve_store(&mut self, model: &mut Model) {
        loop {
            let journal = store::journal(&self.router);
            // A gap would erase the rows of an owner that is not listed.
            let owners = store::Owners::of(&self.router);
            for record in journal.after(0) {
                if let store::Change::Put(of, row) = &record.change
                    && owners.is_orphan(*of)
                {
                    // A bridge stops being an owner when its last file expires.
                    let has_expired = owners.erasures(&[*of]).iter().any(
                        |it| matches!(it, store::Change::Expire(_, since) if row.id.time < *since),
                    );
                    assert!(has_expired, "{of:?} has no owner");
                }
            }
            journal
                .after(model.cursor)
                .for_each(|record| model.write(record));
            if let Some(query) = offline::next_return(&self.router) {
                let mut page = model.query(&query).expect("a page");
                page.rows = page.rows.iter().map(offline::Backlog::head).collect();
                self.propose(1, &offline::Command::Return(query, page).into());
                continue;
            }
            if let Some(mut search) = retraction::Search::after(&self.router, 0) {
                while let Some(query) = search.query() {
                    search.read(&model.query(query).unwrap_or_default());
                }
                self.propose(1, &search.finish().into());
                continue;
            }
            let Some((number, lookup)) = journal.lookups().min_by_key(|(number, _)| *number) else {
                let Some(step) = testing::next_index_step(&self.router, model) else {
                    break;
                };
                self.propose(1, &step.into());
                continue;
            };
            let (session, answer) = (lookup.session, model.query(&lookup.query));
            let end = self.router.session(session).map_or(0, |it| it.queue.end());
            let mut deferring = Self {
                router: self.router.clone(),
                events: Vec::new(),
                runs: self.runs.clone(),
                requests: self.requests.clone(),
                twins: None,
                ..*self
            };
            let is_deferred = deferring.defer(model);
            self.propose(1, &store::Command::Answer(session, number, answer).into());
            if is_deferred {
                let [deferred, direct] = [&deferring, &*self]
                    .map(|it| comparable(&it.completed(session, end, |query| model.query(query))));
                // A deferred reply needs less space in the queue.
                if !direct.iter().any(|it| it.contains("<resource-constraint")) {
                    assert_eq!(deferred, direct);
                }
            }
        }
        self.propose(1, &store::Command::Trim(model.cursor).into());
    }

    /// Answers the oldest lookup with an outline. Returns false if it has none.
    pub(super) fn defer(&mut self, model: &Model) -> bool {
        let lookups = store::journal(&self.router).lookups();
        let (number, lookup) = lookups.min_by_key(|it| it.0).expect("a lookup");
        let page = model.query(&lookup.query).ok();
        let outline = page.and_then(|page| store::outline(&self.router, lookup, &page));
        let command = outline.map(|it| store::Command::Defer(lookup.session, number, it));
        command.map(|it| self.propose(1, &it.into())).is_some()
    }

    /// The stanzas after a position in a queue, as a node delivers them that has to read all rows
    /// again.
    pub(super) fn completed(
        &self,
        session: SessionId,
        position: u64,
        read: impl Fn(&Query) -> Answer,
    ) -> Vec<RoutedStanza> {
        let complete = |item: Deferred| {
            let completion = match item.complete(&self.router, None) {
                Completion::Needs(query) => {
                    item.complete(&self.router, Some((&query, &read(&query))))
                }
                completion => completion,
            };
            match completion {
                Completion::Ready(stanza) | Completion::Failed(stanza) => stanza,
                Completion::Needs(query) => panic!("a second query: {query:?}"),
            }
        };
        let queue = &self.router.session(session).expect("a session").queue;
        let stanzas = queue.after(position).map(|it| &it.stanza);
        stanzas
            .map(|it| Deferred::of(it).map_or_else(|| it.clone(), complete))
            .collect()
    }
}

/// The texts of stanzas, without placeholders and without the ids of events.
fn comparable(stanzas: &[RoutedStanza]) -> Vec<String> {
    let is_event = |it: &RoutedStanza| it.stanza_type().as_deref() == Some("headline");
    let text = |it: &RoutedStanza| {
        let text = String::from_utf8_lossy(&it.bytes);
        match it.id().filter(|_| is_event(it)) {
            Some(id) => text.replacen(&*id, "", 1),
            None => text.into_owned(),
        }
    };
    let kept = stanzas
        .iter()
        .filter(|it| !is_event(it) || it.payload().is_some());
    kept.map(text).collect()
}
