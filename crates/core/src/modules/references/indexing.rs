//! Derives the next step of the index from records. Has no side effects.
//!
//! A row adds its links and its authors. An erasure ends the links of the rows that it erases,
//! which the index itself tells, and puts their files on the agenda.
//!
//! Bounds: a step ends after [`MAX_CHANGES`] changes or [`MAX_QUERIES`] queries, also within an
//! erasure. The next one then finds the links that are left.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use memchr::memmem;

use super::authors::Authors;
use super::rows::{Hasher, Link, Reason, Subject, Task, files_of};
use super::{Command, DAY, Reading, Step, THIS};
use crate::modules::store::{Change, Collection, Content, Page, Query, Record, Row};
use crate::modules::upload::{FileId, Keys, uploads};
use crate::router::Router;

const MAX_CHANGES: usize = 1000;
const MAX_QUERIES: usize = 256;
/// The most entries of each part of the [`Memory`].
const MAX_REMEMBERED: usize = 250_000;

/// What the leader knows from its own steps. It only saves work.
#[derive(Debug, Default)]
pub struct Memory {
    /// The number of the steps after which it holds.
    steps: u64,
    /// The hashes of the notes about authors that exist.
    authors: BTreeSet<u64>,
    /// By the number of a collection, whether it may have links.
    has_links: BTreeMap<u64, bool>,
}

impl Memory {
    /// Notes that a step of this leader was accepted. After any other, the memory is void.
    pub const fn count_step(&mut self) {
        self.steps += 1;
    }
}

/// The next step of the index.
pub struct Indexing {
    step: Step,
    hasher: Hasher,
    now: u64,
    memory: Memory,
    authors: Authors,
    /// The records that are left, with their numbers.
    actions: VecDeque<(u64, Action)>,
    /// Whether this step has added each link, or else ended it.
    touched: BTreeMap<Link, bool>,
    /// The query for the links that the first action ends.
    query: Option<Query>,
    queries: usize,
}

enum Action {
    /// Adds links, and says whether their files belong to their messages by that.
    Link(Vec<Link>, bool),
    /// Lists a file, and says whether it is older than the index.
    Upload(FileId, bool),
    /// Ends the links of the rows that this change erases.
    End(Change, Reason),
}

impl Indexing {
    /// Begins with the `records` that follow the indexed ones, up to the number `through`.
    pub fn new<'a>(
        router: &Router,
        mut memory: Memory,
        records: impl IntoIterator<Item = &'a Record>,
        through: u64,
    ) -> Self {
        let step = Step {
            through,
            ..Step::next(router)
        };
        let remembered = memory.authors.len().max(memory.has_links.len());
        if memory.steps != step.after || remembered > MAX_REMEMBERED {
            memory = Memory::default();
        }
        memory.steps = step.after;

        let mut indexing = Self {
            step,
            hasher: Hasher::of(router),
            now: super::now(router),
            memory,
            authors: Authors::default(),
            actions: VecDeque::new(),
            touched: BTreeMap::new(),
            query: None,
            queries: 0,
        };
        records
            .into_iter()
            .for_each(|it| indexing.take_record(router, it));
        indexing.advance();
        indexing
    }

    /// What the next step can rely on. Take it after the last query, and drop it unless this step
    /// is accepted.
    pub fn take_memory(&mut self) -> Memory {
        std::mem::take(&mut self.memory)
    }

    fn take_record(&mut self, router: &Router, Record { number, change }: &Record) {
        if let Change::Put(of, row) | Change::Replace(of, row) = change
            && of.content == Content::Messages
        {
            self.authors.add(router, &mut self.memory.authors, *of, row);
        }

        let is_early = *number <= router.state(THIS).began.0;
        let action = uploads(router).keys().and_then(|keys| match change {
            Change::Put(of, row) => Action::of_row(keys, *of, row, is_early),
            erasure => Action::of_erasure(erasure),
        });
        self.actions.extend(action.map(|it| (*number, it)));
    }

    /// Does the actions until one needs a query, or the step is full.
    fn advance(&mut self) {
        while self.query.is_none()
            && let Some((number, action)) = self.actions.pop_front()
        {
            if self.is_full() {
                return self.end_before(number);
            }
            match &action {
                Action::Link(links, binds) => self.add_links(number, links, *binds),
                Action::Upload(file, is_early) => self.add_upload(number, *file, *is_early),
                Action::End(erasure, reason) => {
                    let added = self.touched.iter().filter(|(_, is_added)| **is_added);
                    let added: Vec<Link> = added.map(|(link, _)| *link).collect();
                    self.end_links(number, added, erasure, reason);
                    self.query = self.first_query(erasure);
                }
            }
            if self.query.is_some() {
                self.actions.push_front((number, action));
            }
        }
    }

    fn is_full(&self) -> bool {
        self.step.changes.len() >= MAX_CHANGES || self.queries >= MAX_QUERIES
    }

    fn end_before(&mut self, number: u64) {
        self.step.through = number - 1;
        self.actions.clear();
    }

    fn add_links(&mut self, number: u64, links: &[Link], binds: bool) {
        for link in links {
            self.step.changes.extend(link.put(self.hasher));
            self.touched.insert(*link, true);
            self.memory.has_links.insert(link.collection.number, true);
            if binds {
                self.add_task(Subject::Agenda, number, link.file, Reason::Shared);
            }
        }
    }

    fn add_upload(&mut self, number: u64, file: FileId, is_early: bool) {
        self.add_task(Subject::Uploads, file.time, file, Reason::Aged);
        if is_early {
            self.add_task(Subject::Agenda, number, file, Reason::Earlier);
        }
    }

    fn end_links(&mut self, number: u64, links: Vec<Link>, erasure: &Change, reason: &Reason) {
        for link in links {
            let is_erased = erasure.erases(link.collection, link.row);
            if !is_erased || self.touched.insert(link, false) == Some(false) {
                continue;
            }

            self.step.changes.extend(link.erase(self.hasher));
            match link.collection.content {
                Content::Messages => {
                    self.add_task(Subject::Agenda, number, link.file, reason.clone());
                }
                // An offline message ends by its delivery, and its recipient then needs the file.
                _ => self.add_task(Subject::Postponed, self.now + DAY, link.file, Reason::Ended),
            }
        }
    }

    fn add_task(&mut self, list: Subject<'_>, time: u64, file: FileId, reason: Reason) {
        let list = self.hasher.collection(list);
        self.step.put_task(list, time, &Task { file, reason });
    }

    /// Most collections have no links, and some lose rows all the time. So the first query for a
    /// collection only asks whether it has any.
    fn first_query(&self, erasure: &Change) -> Option<Query> {
        let of = |subject| Query::of(self.hasher.collection(subject));
        let (collection, times) = match *erasure {
            Change::Erase(collection, id, _) => (collection.number, id.time..=id.time),
            Change::EraseAll(collection) => (collection.number, 0..=u64::MAX),
            Change::Expire(_, time) => {
                let times = 0..=time.checked_sub(1)?;
                return Some(Query {
                    times,
                    ..of(Subject::Links)
                });
            }
            Change::Put(..) | Change::Replace(..) => return None,
        };

        let all = of(Subject::LinksIn(collection));
        match self.memory.has_links.get(&collection) {
            None => Some(Query { limit: 1, ..all }),
            Some(true) => Some(Query { times, ..all }),
            Some(false) => None,
        }
    }
}

impl Reading for Indexing {
    fn query(&self) -> Option<&Query> {
        self.query.as_ref()
    }

    fn read(&mut self, page: &Page) {
        let (Some(asked), Some((number, Action::End(erasure, reason)))) =
            (self.query.take(), self.actions.pop_front())
        else {
            return;
        };
        self.queries += 1;

        let next = match erasure {
            Change::Erase(of, ..) | Change::EraseAll(of) if asked.limit == 1 => {
                (self.memory.has_links).insert(of.number, !page.rows.is_empty());
                self.first_query(&erasure)
            }
            _ => {
                let links = page.rows.iter().filter_map(Link::of).collect();
                self.end_links(number, links, &erasure, &reason);

                let last = page.rows.last().filter(|_| !page.is_complete);
                if last.is_some() && self.step.changes.len() >= MAX_CHANGES {
                    return self.end_before(number);
                }
                last.map(|it| Query {
                    after: vec![it.id],
                    ..asked
                })
            }
        };

        if next.is_some() {
            self.actions
                .push_front((number, Action::End(erasure, reason)));
        }
        self.query = next;
        self.advance();
    }

    fn is_costly(&self) -> bool {
        self.authors.has_unresolved()
    }

    fn finish(mut self, router: &Router) -> Option<Command> {
        self.step.changes.extend(self.authors.finish(router));
        Some(Command::Advance(self.step))
    }
}

impl Action {
    fn of_row(keys: Keys, collection: Collection, row: &Row, is_early: bool) -> Option<Self> {
        if collection.content == Content::Files {
            let (file, _) = FileId::of_row(collection, row)?;
            return Some(Self::Upload(file, is_early));
        }

        let link = |file| Link {
            collection,
            row: row.id,
            file,
        };
        let links = Vec::from_iter(files_of(keys, collection, row).into_iter().map(link));
        // The uploader's own message may be gone by now. The link to an encrypted file is the
        // copy of a message that nobody can read.
        let binds = || {
            let is_encrypted = memmem::find(&row.data.0, b"aesgcm://").is_some();
            is_early && collection.content == Content::Messages && !is_encrypted
        };
        (!links.is_empty()).then(|| Self::Link(links, binds()))
    }

    fn of_erasure(change: &Change) -> Option<Self> {
        let (content, erasure, reason) = match *change {
            Change::Put(..) => return None,
            Change::Replace(of, ref row) => (of.content, Change::erase(of, row.id), Reason::Ended),
            // Only the retention of a room erases single messages without a tombstone.
            Change::Erase(of, ..) => (of.content, change.clone(), Reason::Expired(of.number)),
            Change::EraseAll(of) => (of.content, change.clone(), Reason::Cleared(of.number)),
            Change::Expire(content, _) => (content, change.clone(), Reason::Ended),
        };
        matches!(content, Content::Messages | Content::Items).then_some(Self::End(erasure, reason))
    }
}
