//! Reads from the store what a pending retraction needs. A node runs the queries.

use super::rows::RowSearch;
use super::{Command, Remains, THIS};
use crate::jid::BareJid;
use crate::modules::archive::FoundMessage;
use crate::modules::store::{Page, Query, Row};
use crate::router::Router;

/// The search for what one pending retraction removes.
pub struct Search {
    number: u64,
    /// `None` for the retraction of a file, which stays.
    rows: Option<RowSearch>,
}

impl Search {
    /// Begins the search for the first pending retraction after this [number](Self::number), or
    /// else for the oldest one.
    pub fn after(router: &Router, number: u64) -> Option<Self> {
        let all = &router.state(THIS).pending;
        let later = all.range(number.saturating_add(1)..).next();
        let (&number, pending) = later.or_else(|| all.first_key_value())?;

        let rows = (pending.file.is_none()).then(|| RowSearch::new(router, pending));
        Some(Self { number, rows })
    }

    /// Begins the search for the [versions](Self::versions) that would go with an archived message
    /// that an administrator deletes.
    pub fn of_deleted(router: &Router, owner: BareJid<'_>, found: &FoundMessage) -> Option<Self> {
        let (collection, ..) = found.stored.row.as_ref()?;
        let pending = Remains::of_deleted(router, found)?.pending(router, owner, *collection)?;
        let rows = Some(RowSearch::new(router, &pending));
        Some(Self { number: 0, rows })
    }

    /// The rows of all versions, oldest first.
    pub fn versions(self) -> Vec<Row> {
        self.rows.map(RowSearch::versions).unwrap_or_default()
    }

    /// The number of the retraction.
    pub const fn number(&self) -> u64 {
        self.number
    }

    /// The next query; `None` once the search is complete.
    pub fn query(&self) -> Option<&Query> {
        self.rows.as_ref()?.query()
    }

    /// Takes the answer to the query. If the query names a row that does not exist, the page is
    /// empty.
    pub fn read(&mut self, page: &Page) {
        self.rows.iter_mut().for_each(|it| it.read(page));
    }

    /// The command that ends the retraction.
    pub fn finish(self) -> Command {
        let command = self.rows.map(|it| it.finish(self.number));
        command.unwrap_or(Command::Finish(self.number, Vec::new()))
    }
}
