//! The index that answers which stored messages refer to a file or have an author, and the rule
//! that deletes a file with the last of them.
//!
//! The index consists of ordinary rows, with a collection for each [`Subject`]. So it is
//! replicated, checked and backed up like the messages. The leader derives it from the records of
//! the journal, in their order, beginning with the first one that a store has. Each way in which a
//! message ends is such a record, so no module has to report it.
//!
//! A file *belongs to its messages* once its uploader has named it in an archived or removed
//! message. Anybody's link then keeps it, and it goes with the last one. Without that condition, a
//! recipient could delete an encrypted file by posting its link and retracting that. Other files
//! follow the retention of files.
//!
//! | Module | Contents |
//! |---|---|
//! | `rows` | the subjects, and the formats of their rows |
//! | `indexing` | derives the index from records |
//! | `authors` | finds who has written a message |
//! | `judging` | decides which files go |
//!
//! Only the [`Step`] that results enters the log, so these rules need no level.
//!
//! Bounds: the state is a few numbers. An ordinary message adds no row to the index.

mod authors;
mod indexing;
mod judging;
mod rows;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

pub use self::indexing::{Indexing, Memory};
pub use self::judging::{Judging, List, Round, aged_before, named_by_lasting_data};
pub(super) use self::rows::Reason;
use self::rows::Task;
pub use self::rows::{Link, Subject, Written, file_of_task};
use super::erasure::{self, Target};
use super::store::{self, Change, Page, Query, Record, RowId};
use super::upload::{self, FileId, Head, uploads};
use super::{clock, incarnation};
use crate::module::{Event, Module, Stored};
use crate::router::{ConfigureError, Effects, Level, Router, checksum_numbers, levels};

const DAY: u64 = 86_400_000;
const GRACE_PERIOD: u64 = 7 * DAY;

#[derive(Clone, Copy)]
pub(crate) struct References(());

const THIS: References = References(());

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Fails with [`ConfigureError::Changed`] if the step is outdated.
    Advance(Step),
    /// Indexes all records again, because rows of the index may have been lost.
    Restart,
}

levels!(Command { Advance | Restart => Level::REFERENCES });

/// What the leader has derived from the store.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// The number of the steps before it.
    after: u64,
    /// The last record that is indexed afterwards.
    through: u64,
    changes: Vec<Change>,
    deleted: Vec<Deleted>,
    /// By the number of an archive, what became of the files of its erased messages.
    counts: BTreeMap<u64, Counts>,
    left_behind: Amount,
    /// Whether no task up to `through` remains.
    ends_tasks: bool,
}

/// A file to delete.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Deleted {
    file: FileId,
    owner: String,
    head: Head,
    /// Whether it still counts for the quotas, until a later step deletes it again.
    keeps_bytes: bool,
}

/// What became of some files.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Counts {
    deleted: u64,
    kept: u64,
}

/// An amount of files.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Amount {
    /// The number of the files.
    pub files: u64,
    /// The size of all files together.
    pub bytes: u64,
}

/// Work that needs rows of the store. Its caller runs the queries.
pub trait Reading {
    /// The next query; `None` once the work is complete.
    fn query(&self) -> Option<&Query>;

    /// Takes the answer to the query. If that names a missing row, the page is empty.
    fn read(&mut self, page: &Page);

    /// Whether [`Self::finish`] may visit all users or rooms.
    fn is_costly(&self) -> bool;

    /// The result; `None` if it changes nothing.
    fn finish(self, router: &Router) -> Option<Command>;
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    steps: u64,
    /// The last record that is indexed.
    through: u64,
    /// The last record whose consequences for files are complete.
    settled: u64,
    /// The time in the id of the last task on the [agenda](Subject::Agenda), while it has any.
    last_task: Option<u64>,
    /// The last record before the cluster had an index, and the time of day when it got one.
    began: (u64, u64),
    deleted_files: u64,
    /// The files that wait for [`Target::LeftFiles`].
    left_behind: Amount,
    erases_left_behind: bool,
}

impl Stored for State {
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        match *self == Self::default() {
            true => 0,
            false => checksum_numbers([
                self.steps,
                self.through,
                self.settled,
                self.last_task.unwrap_or(0),
                self.began.0,
                self.deleted_files,
                self.left_behind.bytes,
                self.erases_left_behind.into(),
            ]),
        }
    }
}

/// The last record that is indexed; `None` if the cluster's level has no index.
pub fn indexed_through(router: &Router) -> Option<u64> {
    (router.level() >= References::SINCE).then(|| router.state(THIS).through)
}

/// The percentage of the earlier records that is indexed, until all are.
pub fn progress(router: &Router) -> Option<u8> {
    let State { through, began, .. } = *router.state(THIS);
    (through < began.0).then(|| (u128::from(through) * 100 / u128::from(began.0)) as u8)
}

/// Whether all files are deleted that have lost their last message by the records up to `cursor`.
pub fn is_settled(router: &Router, cursor: u64) -> bool {
    router.state(THIS).settled >= cursor
}

/// Whether files were shared or judged so recently that the index does not show it yet.
pub fn lacks_links(router: &Router) -> bool {
    let state = router.state(THIS);
    let has_link = |keys, record: &Record| matches!(&record.change, Change::Put(of, row) if !rows::files_of(keys, *of, row).is_empty());
    let mut recent = store::journal(router).after(state.through);
    let keys = uploads(router)
        .keys()
        .filter(|_| progress(router).is_none());
    keys.is_some_and(|keys| state.last_task.is_some() || recent.any(|it| has_link(keys, it)))
}

/// The files that wait for [`Target::LeftFiles`].
pub fn left_behind(router: &Router) -> Amount {
    router.state(THIS).left_behind
}

/// The number of all files that this module has deleted.
pub(super) fn deleted_files(router: &Router) -> u64 {
    router.state(THIS).deleted_files
}

/// Lets the leader judge a file.
pub(super) fn add_task(cx: &mut Effects<'_>, file: FileId, reason: Reason) {
    let time = store::journal(cx).last() + 1;
    let row = Task { file, reason }.row(RowId { time, tag: 0 });
    append(cx, Change::Put(Subject::Agenda.collection(cx), row));
}

impl Module for References {
    const SINCE: Level = Level::REFERENCES;

    type State = State;
    type User = ();
    type Session = ();
    type Command = Command;

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            // The message could be erased before the leader has read it.
            Event::Archived(author, message) => {
                let keys = uploads(cx).keys();
                for file in keys
                    .iter()
                    .flat_map(|it| it.files_of_message(&message.bytes))
                {
                    if upload::is_uploader(cx, author, file) {
                        add_task(cx, file, Reason::Shared);
                    }
                }
            }
            Event::Erasure(target @ Target::LeftFiles, step) => {
                take_erasure_step(cx, target, step);
            }
            _ => {}
        }
    }

    fn level_raised(cx: &mut Effects<'_>) {
        if cx.level() == Self::SINCE {
            let began = (store::journal(cx).last(), clock::creation_time(cx));
            cx.change_state(THIS, |it| it.began = began);
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::Advance(step) => advance(cx, step)?,
            Command::Restart => restart(cx),
        }
        Ok(())
    }
}

/// Carries out [`Command::Restart`].
pub(crate) fn restart(cx: &mut Effects<'_>) {
    cx.change_state(THIS, |it| {
        // The files that were left behind are listed only once.
        if it.settled >= it.began.0 {
            it.began.0 = 0;
        }
        it.through = 0;
        it.steps += 1;
    });
}

fn advance(cx: &mut Effects<'_>, step: Step) -> Result<(), ConfigureError> {
    let last = store::journal(cx).last();
    if step.after != cx.state(THIS).steps || step.through > last || is_overtaken(cx, &step) {
        return Err(ConfigureError::Changed);
    }

    if step.ends_tasks {
        cx.change_state(THIS, |it| it.last_task.take_if(|it| *it <= step.through));
    }
    step.changes.into_iter().for_each(|it| append(cx, it));
    for it in &step.deleted {
        match it.keeps_bytes {
            true => upload::erase(cx, it.file, &it.head),
            false => drop(upload::delete(cx, &it.owner, it.file, &it.head)),
        }
    }
    for (archive, counts) in step.counts {
        cx.emit(Event::FilesJudged(archive, counts.deleted, counts.kept));
    }
    if !step.deleted.is_empty() {
        incarnation::request_scrubbing(cx);
    }

    // The step's own records need no further step.
    let through = match step.through == last {
        true => store::journal(cx).last(),
        false => step.through,
    };
    cx.change_state(THIS, |it| {
        it.steps += 1;
        it.through = through;
        it.deleted_files += step.deleted.len() as u64;
        it.left_behind.files += step.left_behind.files;
        it.left_behind.bytes += step.left_behind.bytes;
    });
    settle(cx);
    Ok(())
}

/// The latest time of day that the state knows.
fn now(router: &Router) -> u64 {
    let confirmed = clock::state(router).trusted().unwrap_or(0);
    confirmed.max(store::journal(router).last_time())
}

fn append(cx: &mut Effects<'_>, change: Change) {
    if let Change::Put(of, row) = &change
        && *of == Subject::Agenda.collection(cx)
    {
        let time = Some(row.id.time);
        cx.change_state(THIS, |it| it.last_task = it.last_task.max(time));
    }
    store::append(cx, change);
}

/// Whether a record that the step has not seen may name or delete a file that it deletes.
fn is_overtaken(router: &Router, step: &Step) -> bool {
    let files: BTreeSet<FileId> = step.deleted.iter().map(|it| it.file).collect();
    let Some(keys) = uploads(router).keys().filter(|_| !files.is_empty()) else {
        return false;
    };

    let concerns = |Record { change, .. }: &Record| match change {
        Change::Put(of, row) => !rows::files_of(keys, *of, row).is_disjoint(&files),
        erasure => files.iter().any(|it| it.is_erased_by(erasure)),
    };
    let journal = store::journal(router);
    journal.trimmed() > step.through || journal.after(step.through).any(concerns)
}

/// Once all earlier files are judged, the grace period of those that were left behind begins.
fn settle(cx: &mut Effects<'_>) {
    let state = cx.state(THIS);
    if state.last_task.is_some() {
        return;
    }

    let ends_survey = (state.settled + 1..=state.through).contains(&state.began.0);
    let has_left_files = state.left_behind.files > 0;
    cx.change_state(THIS, |it| it.settled = it.through);
    if ends_survey && has_left_files {
        // This target is never refused.
        let _ = erasure::begin(cx, &Target::LeftFiles, GRACE_PERIOD);
    }
}

fn take_erasure_step(cx: &mut Effects<'_>, target: &Target, step: erasure::Step) {
    let state = cx.state(THIS);
    let has_list = state.left_behind.files > 0 && state.settled >= state.began.0;
    match step {
        erasure::Step::Suspend if !has_list => return erasure::forget(cx, target),
        erasure::Step::Suspend => return,
        erasure::Step::Resume => {
            store::append(cx, Change::EraseAll(Subject::LeftBehind.collection(cx)));
        }
        erasure::Step::Erase => cx.change_state(THIS, |it| it.erases_left_behind = true),
    }
    cx.change_state(THIS, |it| it.left_behind = Amount::default());
}

impl Step {
    /// The next step, which changes nothing so far.
    fn next(router: &Router) -> Self {
        let state = router.state(THIS);
        Self {
            after: state.steps,
            through: state.through,
            ..Self::default()
        }
    }

    /// Adds a task to a list. Its tag is above all earlier ones, so one record erases many tasks.
    fn put_task(&mut self, list: store::Collection, time: u64, task: &Task) {
        let tag = (self.after + 1) << 16 | self.changes.len() as u64;
        self.changes
            .push(Change::Put(list, task.row(RowId { time, tag })));
    }
}
