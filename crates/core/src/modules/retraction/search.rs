//! Reads from the store what a pending retraction needs. A node runs the queries.

use super::files::FileSearch;
use super::rows::RowSearch;
use super::{Command, THIS};
use crate::modules::store::{Page, Query};
use crate::router::Router;

/// The search for what one pending retraction removes.
pub struct Search {
    number: u64,
    task: Task,
}

enum Task {
    Rows(Box<RowSearch>),
    File(Box<FileSearch>),
    /// The file stays.
    Nothing,
}

impl Search {
    /// Begins the search for the first pending retraction after this [number](Self::number), or
    /// else for the oldest one.
    pub fn after(router: &Router, number: u64) -> Option<Self> {
        let all = &router.state(THIS).pending;
        let later = all.range(number.saturating_add(1)..).next();
        let (&number, pending) = later.or_else(|| all.first_key_value())?;

        let task = match *pending.file {
            Some(file) => FileSearch::new(router, pending, file)
                .map_or(Task::Nothing, |it| Task::File(Box::new(it))),
            None => Task::Rows(Box::new(RowSearch::new(router, pending))),
        };
        Some(Self { number, task })
    }

    /// The number of the retraction.
    pub const fn number(&self) -> u64 {
        self.number
    }

    /// The next query; `None` once the search is complete.
    pub fn query(&self) -> Option<&Query> {
        match &self.task {
            Task::Rows(it) => it.query(),
            Task::File(it) => it.query(),
            Task::Nothing => None,
        }
    }

    /// Takes the answer to the query. If the query names a row that does not exist, the page is
    /// empty.
    pub fn read(&mut self, page: &Page) {
        match &mut self.task {
            Task::Rows(it) => it.read(page),
            Task::File(it) => it.read(page),
            Task::Nothing => {}
        }
    }

    /// The command that ends the retraction.
    pub fn finish(self) -> Command {
        let command = match self.task {
            Task::Rows(it) => Some(it.finish(self.number)),
            Task::File(it) => it.finish(self.number),
            Task::Nothing => None,
        };
        command.unwrap_or(Command::Finish(self.number, Vec::new()))
    }
}
