//! Finds the rows of a pending retraction, and makes their tombstones.
//!
//! A `stanza-id` locates a message of any age, and the search then reads forwards for corrections.
//! No index has the other ids, so for those it reads the conversation backwards.
//!
//! Bounds: [`MAX_PAGES`] pages in each direction. In a room, it first reads as many pages of all
//! occupants, because the author may have had another nick.

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::files::{self, MAX_FILES};
use super::matching::{MAX_ID_BYTES, id_in};
use super::versions::{Candidate, Versions};
use super::{Command, Pending};
use crate::modules::archive::{self, FoundMessage};
use crate::modules::offline::Backlog;
use crate::modules::store::{self, Content, Data, PAGE_BYTES, Page, Query, Row, RowId};
use crate::modules::upload::Keys;
use crate::ns;
use crate::router::{Level, Router};
use crate::stanza::{Kind, RoutedStanza, stanza_id};
use crate::tag::{Child, parsed};
use crate::xml::{Xml, element};

const MAX_PAGES: usize = 8;

/// The search in one archive, or in the stored offline messages of a user.
pub(super) struct RowSearch {
    pending: Pending,
    source: Source,
    level: Level,
    keys: Option<Keys>,
    query: Option<Query>,
    /// The pages that were read with the present direction and peer.
    pages: usize,
    /// The row that the `stanza-id` has located.
    located: Option<RowId>,
    has_passed_retraction: bool,
    versions: Versions<Row>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    User,
    Room,
    /// The offline messages, with the version of the backlog.
    Offline(u64),
}

impl RowSearch {
    pub(super) fn new(router: &Router, pending: &Pending) -> Self {
        let owner = pending.owner.as_str();
        let retraction = &pending.retraction;
        let source = if pending.collection.content == Content::Items {
            Source::Offline(
                router
                    .user(owner)
                    .map_or(0, |it| it.offline_backlog().version()),
            )
        } else if router.room(owner).is_some() {
            Source::Room
        } else {
            Source::User
        };
        let id = match source {
            Source::User | Source::Room if retraction.removed.is_some() => {
                Some(FoundMessage::row_id(&retraction.target))
            }
            Source::Room => retraction.target.parse().ok(),
            Source::User | Source::Offline(_) => None,
        };

        let mut search = Self {
            pending: pending.clone(),
            source,
            level: router.level(),
            keys: files::keys(router),
            query: None,
            pages: 0,
            located: None,
            has_passed_retraction: false,
            versions: Versions::new(retraction, router.level()),
        };
        search.query = Some(match id {
            Some(id) => Query {
                ids: vec![id],
                ..Query::of(pending.collection)
            },
            None => search.begin(true),
        });
        search
    }

    pub(super) const fn query(&self) -> Option<&Query> {
        self.query.as_ref()
    }

    pub(super) fn read(&mut self, page: &Page) {
        let Some(asked) = self.query.take() else {
            return;
        };
        match asked.backwards {
            true => page.rows.iter().rev().for_each(|it| self.offer(it, true)),
            false => page.rows.iter().for_each(|it| self.offer(it, false)),
        }

        self.query = if !asked.ids.is_empty() {
            Some(self.locate(page))
        } else if asked.backwards {
            self.next(asked, page)
                .filter(|_| !self.versions.has_original())
        } else {
            // The located message may itself be a correction.
            self.next(asked, page)
                .or_else(|| (!self.versions.has_original()).then(|| self.begin(true)))
        };
    }

    pub(super) fn versions(self) -> Vec<Row> {
        self.versions.finish()
    }

    /// The command with at most about one page of rows.
    pub(super) fn finish(self, number: u64) -> Command {
        // If not all fit, the original and the latest corrections matter most.
        let mut found = self.versions.finish();
        if let Some(corrections) = found.get_mut(1..) {
            corrections.reverse();
        }

        let mut rows = Vec::new();
        let mut files = BTreeSet::new();
        let mut bytes = 0;
        for row in &found {
            self.source.read(row, |candidate| {
                files.extend(files::of(self.level, self.keys, candidate));
                let new = match self.source {
                    Source::Offline(_) => Backlog::head(row),
                    Source::User | Source::Room => self.pending.tombstone(row, &candidate.message),
                };
                bytes += new.peer.len() + new.data.0.len();
                rows.extend((bytes <= PAGE_BYTES).then_some(new));
            });
        }

        let files: Vec<_> = files.into_iter().take(MAX_FILES).collect();
        match (self.source, files.is_empty()) {
            (Source::Offline(version), true) => Command::Withdraw(number, version, rows),
            (Source::Offline(version), false) => {
                Command::WithdrawWithFiles(number, version, rows, files)
            }
            (Source::User | Source::Room, true) => Command::Finish(number, rows),
            (Source::User | Source::Room, false) => Command::FinishWithFiles(number, rows, files),
        }
    }

    fn offer(&mut self, row: &Row, is_older: bool) {
        let Pending {
            retraction, time, ..
        } = &self.pending;
        if matches!(self.source, Source::Offline(_)) && row.id.tag > *time {
            return;
        }

        self.source.read(row, |candidate| {
            if !is_older {
                self.versions.append(candidate, row.clone());
            } else if !self.has_passed_retraction
                && row.id.time == *time
                && retraction.is(&candidate.message)
            {
                // The rows so far have followed the retraction within its millisecond.
                self.has_passed_retraction = true;
                self.versions.clear();
            } else {
                self.versions.prepend(candidate, row.clone());
            }
        });
    }

    /// Continues after the query for the `stanza-id`.
    fn locate(&mut self, page: &Page) -> Query {
        if let Some(row) = page.rows.first().filter(|_| self.versions.has_target()) {
            self.located = Some(row.id);
            if self.source == Source::Room {
                self.pending.peer.clone_from(&row.peer);
            }
        }
        self.begin(self.located.is_none())
    }

    /// The first query in a direction: from the located row, or else from the retraction.
    fn begin(&mut self, backwards: bool) -> Query {
        self.pages = 0;
        let pending = &self.pending;
        let mut query = Query {
            backwards,
            ..Query::of(pending.collection)
        };

        if self.source == Source::User {
            query.peer = Some(pending.peer.clone());
        }
        if pending.retraction.removed.is_none() && !matches!(self.source, Source::Offline(_)) {
            query.times = 0..=pending.time;
        }
        match backwards {
            true => query.before.extend(self.located),
            false => query.after.extend(self.located),
        }
        query
    }

    /// The query for the next page in the same direction, if there is one within the bounds.
    fn next(&mut self, mut query: Query, page: &Page) -> Option<Query> {
        self.pages += 1;
        if self.pages == MAX_PAGES && self.source == Source::Room && query.peer.is_none() {
            (self.pages, query.peer) = (0, Some(self.pending.peer.clone()));
        }

        match query.backwards {
            true => query.before = vec![page.rows.first()?.id],
            false => query.after = vec![page.rows.last()?.id],
        }
        (!page.is_complete && self.pages < MAX_PAGES).then_some(query)
    }
}

impl Source {
    /// Calls `take` with the message in a row, if it has one.
    fn read(self, row: &Row, take: impl FnOnce(&Candidate<'_>)) {
        if let Self::Offline(_) = self {
            if let Some(item) = Backlog::item(row)
                && let Some(candidate) = Candidate::of(&item.stanza, item.stamp)
            {
                take(&candidate);
            }
        } else if let Some(message) = str::from_utf8(&row.data.0).ok().and_then(parsed) {
            let id = Some(archive::id_of(row));
            let time = row.id.time;
            take(&Candidate { message, id, time });
        }
    }
}

impl Pending {
    /// The row that replaces a message. It keeps only the addresses and ids, by which clients match
    /// it to the retraction.
    fn tombstone(&self, row: &Row, message: &Child<'_>) -> Row {
        let values = ["from", "to", "type", "id"].map(|name| (name, message.value(name)));
        let attributes: Vec<(&str, &str)> = values
            .iter()
            .filter_map(|(name, value)| Some((*name, value.as_deref()?)))
            .filter(|(name, value)| matches!(*name, "from" | "to") || value.len() <= MAX_ID_BYTES)
            .collect();
        let imported = Some(archive::id_of(row)).filter(|it| *it != row.id.to_string());
        let copied = |name: &'static str, namespace: &str| {
            let id = id_in(message, name, namespace)?;
            Some(element(name).ns(namespace).attr("id", id).empty())
        };
        let is_private = message.value("type").as_deref() != Some("groupchat")
            && message.children().any(|it| it.is("x", ns::MUC_USER));
        let stamp = Timestamp::from_millisecond(store::time_of_day(self.time).cast_signed())
            .unwrap_or_default();
        let retracted = element("retracted")
            .ns(ns::RETRACT[1])
            .attr_if("id", self.retraction.id.as_ref())
            .attr("stamp", format_args!("{stamp:.0}"));
        let content = [
            imported.map(|id| stanza_id(id, &self.owner)),
            copied("occupant-id", ns::OCCUPANT_ID),
            copied("origin-id", ns::STANZA_ID),
            is_private.then(|| element("x").ns(ns::MUC_USER).empty()),
            Some(retracted.empty()),
        ];
        let content: Xml = content.into_iter().flatten().collect();
        let stanza = RoutedStanza::made(Kind::Message, &attributes, &content);
        Row {
            id: row.id,
            peer: row.peer.clone(),
            data: Data(String::from(stanza.forwarded(&Xml::default())).into()),
        }
    }
}
