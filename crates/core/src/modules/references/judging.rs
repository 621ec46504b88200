//! Decides which files go, for one page of a list of tasks. Has no side effects.
//!
//! The index may lack the last records. A missing erasure only keeps a file until the next step,
//! and `apply` refuses a deletion that a missing row contradicts.
//!
//! Bound: a step has [`MAX_TASKS`] tasks.

use std::collections::{BTreeMap, BTreeSet};

use xmpp_rules::file_retention::{self, FOREVER};

use super::rows::{BOND, Hasher, Reason, Subject, Task, mark};
use super::{Command, DAY, Deleted, Reading, Step, THIS, now};
use crate::jid::BareJid;
use crate::module::Fact;
use crate::modules::erasure::{self, Target};
use crate::modules::store::{self, Change, Content, Page, Query};
use crate::modules::upload::{self, FileId, Head, MAX_DURATION, uploads};
use crate::modules::{archive, clock, muc, pep, private_xml};
use crate::router::Router;

const MAX_TASKS: u32 = 64;
const HOUR: u64 = 3_600_000;

/// A list of tasks. See the [`Subject`] of the same name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "see `Subject`")]
pub enum List {
    Agenda,
    Postponed,
    Uploads,
    LeftBehind,
}

impl List {
    /// The lists that can get due tasks only in a new [`Round`].
    pub const TIMED: [Self; 3] = [Self::LeftBehind, Self::Postponed, Self::Uploads];

    /// The query for the first tasks that are due; `None` if there can be none.
    fn query(self, router: &Router) -> Option<Query> {
        let state = router.state(THIS);
        let now = || clock::state(router).trusted();
        let (subject, last) = match self {
            // A later task may concern a message that is not indexed yet.
            Self::Agenda => (Subject::Agenda, state.last_task.map(|_| state.through)?),
            Self::Postponed => (Subject::Postponed, now()?),
            Self::Uploads => {
                let first = aged_before(router, archive::settings(router).days, now()?)?;
                (Subject::Uploads, first.checked_sub(1)?)
            }
            Self::LeftBehind if state.erases_left_behind => (Subject::LeftBehind, u64::MAX),
            Self::LeftBehind => return None,
        };
        Some(Query {
            times: 0..=last,
            limit: MAX_TASKS,
            ..subject.query(router)
        })
    }
}

/// The time before which files are beyond their retention, if archives keep so many days.
pub fn aged_before(router: &Router, archive_days: Option<u32>, now: u64) -> Option<u64> {
    let files = uploads(router);
    let days = match files.follows_archive() {
        // A pending retention is a choice, although it is not in force yet.
        true => file_retention::following(archive_days)
            .max(erasure::pending_retention(router, Content::Files).unwrap_or(0)),
        false => files.last_settings()?.days,
    };
    (days != FOREVER).then(|| (now / DAY).saturating_sub(days.into()) * DAY)
}

/// Changes when the [timed lists](List::TIMED) may have new tasks: each hour, and with the
/// settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Round(Option<u64>, [Option<Query>; 2]);

impl Round {
    /// The present one.
    pub fn of(router: &Router) -> Self {
        let hour = clock::state(router).trusted().map(|it| it / HOUR);
        Self(
            hour,
            [List::LeftBehind, List::Uploads].map(|it| it.query(router)),
        )
    }
}

/// The judgement of the first tasks of a list.
pub struct Judging {
    step: Step,
    hasher: Hasher,
    list: List,
    /// The files that are left to read; the last one is the next.
    waiting: Vec<Case>,
    cases: Vec<Case>,
    query: Option<(Question, Query)>,
}

#[derive(Clone, Copy)]
enum Question {
    Tasks,
    Links,
    Head,
    Encrypted,
}

/// What is known about one file.
struct Case {
    file: FileId,
    reasons: Vec<Reason>,
    has_bond: bool,
    has_link: bool,
    head: Option<Head>,
    /// Whether its uploader sent an encrypted message at about that time.
    may_be_encrypted: bool,
}

/// What becomes of a file.
enum Verdict {
    /// A message keeps it, or it follows the retention of files.
    Stays,
    /// It is judged again after a day.
    Postponed(Reason),
    /// It waits for [`Target::LeftFiles`].
    LeftBehind(u64),
    Deleted(String, Head),
    /// It no longer exists.
    Gone,
}

impl Judging {
    /// Whether the index is complete enough to judge files.
    pub fn is_possible(router: &Router) -> bool {
        let state = router.state(THIS);
        uploads(router).keys().is_some()
            && state.through >= state.began.0.max(store::journal(router).trimmed())
    }

    /// Begins with a list; `None` if that has no due tasks, or it is not possible now.
    pub fn new(router: &Router, list: List) -> Option<Self> {
        let query = list.query(router).filter(|_| Self::is_possible(router))?;
        Some(Self {
            step: Step::next(router),
            hasher: Hasher::of(router),
            list,
            waiting: Vec::new(),
            cases: Vec::new(),
            query: Some((Question::Tasks, query)),
        })
    }

    fn take_tasks(&mut self, list: store::Collection, page: &Page) {
        let mut reasons: BTreeMap<FileId, Vec<Reason>> = BTreeMap::new();
        for Task { file, reason } in page.rows.iter().filter_map(Task::of) {
            reasons.entry(file).or_default().push(reason);
        }
        let case = |(file, reasons)| Case {
            file,
            reasons,
            has_bond: false,
            has_link: false,
            head: None,
            may_be_encrypted: false,
        };
        self.waiting = reasons.into_iter().map(case).collect();

        let runs = page.rows.chunk_by(|a, b| a.id.time == b.id.time);
        let erasures = runs.map(|run| Change::Erase(list, run[0].id, run[run.len() - 1].id.tag));
        self.step.changes.extend(erasures);
        self.step.ends_tasks = self.list == List::Agenda && page.is_complete;
    }

    /// The question about the present file that follows this one.
    fn question_after(&self, last: Question) -> Option<(Question, Query)> {
        let case = self.waiting.last()?;
        let of = |subject| Query::of(self.hasher.collection(subject));
        let is_early = |it: &Reason| matches!(it, Reason::Earlier | Reason::Abandoned);
        Some(match last {
            Question::Tasks => {
                let links = of(Subject::File(case.file));
                (Question::Links, Query { limit: 2, ..links })
            }
            Question::Links if !case.has_link => (Question::Head, case.file.head_query()),
            Question::Head if case.reasons.iter().any(is_early) => {
                let time = case.file.time;
                let days = Query {
                    times: time / DAY..=(time + MAX_DURATION) / DAY,
                    ..of(Subject::Encrypted(case.file.collection))
                };
                (Question::Encrypted, days)
            }
            Question::Links | Question::Head | Question::Encrypted => return None,
        })
    }

    fn carry_out(&mut self, router: &Router, case: &Case, owner: Option<&str>, is_held: bool) {
        let Case { file, has_bond, .. } = *case;
        let belongs = has_bond || case.reasons.iter().any(|it| case.binds(router, it, owner));
        let verdict = case.verdict(router, owner, belongs, is_held);
        self.count(case, &verdict);

        let own = self.hasher.collection(Subject::File(file));
        match verdict {
            Verdict::Deleted(..) | Verdict::Gone if has_bond => {
                self.step.changes.push(Change::erase(own, BOND));
            }
            Verdict::Stays | Verdict::Postponed(_) if belongs && !has_bond => {
                self.step.changes.extend(mark(own, BOND));
            }
            _ => {}
        }

        let now = now(router);
        let mut put = |list, time, reason| {
            let list = self.hasher.collection(list);
            self.step.put_task(list, time, &Task { file, reason });
        };
        match verdict {
            Verdict::Stays | Verdict::Gone => {}
            Verdict::Postponed(reason) => put(Subject::Postponed, now + DAY, reason),
            Verdict::LeftBehind(bytes) => {
                put(Subject::LeftBehind, file.time, Reason::Abandoned);
                self.step.left_behind.files += 1;
                self.step.left_behind.bytes += bytes;
            }
            Verdict::Deleted(owner, head) => {
                // The uploader could use the signed URL again.
                let keeps_bytes = head.in_bucket && file.is_new_at(now) && case.head.is_some();
                if keeps_bytes {
                    put(Subject::Postponed, now + DAY, Reason::Withdrawn(head.size));
                }
                self.step.deleted.push(Deleted {
                    file,
                    owner,
                    head,
                    keeps_bytes,
                });
            }
        }
    }

    fn count(&mut self, case: &Case, verdict: &Verdict) {
        let archives = case.reasons.iter().filter_map(|it| match it {
            Reason::Cleared(archive) | Reason::Expired(archive) => Some(*archive),
            _ => None,
        });
        for archive in BTreeSet::from_iter(archives) {
            let counts = self.step.counts.entry(archive).or_default();
            match verdict {
                Verdict::Deleted(..) => counts.deleted += 1,
                Verdict::Gone => {}
                // A postponed file was counted before.
                _ => counts.kept += u64::from(self.list == List::Agenda),
            }
        }
    }
}

impl Reading for Judging {
    fn query(&self) -> Option<&Query> {
        self.query.as_ref().map(|(_, query)| query)
    }

    fn read(&mut self, page: &Page) {
        let Some((question, asked)) = self.query.take() else {
            return;
        };
        match (question, self.waiting.last_mut()) {
            (Question::Tasks, _) => self.take_tasks(asked.collection, page),
            (Question::Links, Some(case)) => {
                case.has_bond = page.rows.iter().any(|it| it.id == BOND);
                case.has_link = page.rows.iter().any(|it| it.id != BOND) || !page.is_complete;
            }
            (Question::Head, Some(case)) => {
                case.head = page.rows.first().and_then(|it| case.file.head(it));
            }
            (Question::Encrypted, Some(case)) => case.may_be_encrypted = !page.rows.is_empty(),
            (_, None) => {}
        }

        self.query = self.question_after(question).or_else(|| {
            self.cases.extend(self.waiting.pop());
            self.question_after(Question::Tasks)
        });
    }

    fn is_costly(&self) -> bool {
        self.cases.iter().any(Case::needs_owner)
    }

    fn finish(mut self, router: &Router) -> Option<Command> {
        let last_task = router.state(THIS).last_task;
        let ends_tasks = self.step.ends_tasks && last_task <= Some(self.step.through);
        if self.step.changes.is_empty() && !ends_tasks {
            return None;
        }

        let cases = std::mem::take(&mut self.cases);
        let open = cases.iter().filter(|it| it.needs_owner()).map(|it| it.file);
        let open = BTreeSet::from_iter(open);
        let (owners, held) = match open.is_empty() {
            true => Default::default(),
            false => (upload::owners(router, &open), named_in_memory(router)),
        };
        for case in &cases {
            let owner = owners.get(&case.file).copied();
            self.carry_out(router, case, owner, held.contains(&case.file));
        }
        Some(Command::Advance(self.step))
    }
}

impl Case {
    fn needs_owner(&self) -> bool {
        let is_removal = |it: &Reason| matches!(it, Reason::Removed(..));
        !self.has_link || !self.has_bond && self.reasons.iter().any(is_removal)
    }

    /// Whether the file belongs to its messages for this reason.
    fn binds(&self, router: &Router, reason: &Reason, owner: Option<&str>) -> bool {
        match reason {
            Reason::Shared | Reason::Aged => true,
            Reason::Abandoned => !self.may_be_encrypted,
            Reason::Removed(sender, None) => {
                upload::is_uploader(router, sender.as_str(), self.file)
            }
            // Only a room of this cluster vouches for an occupant id.
            Reason::Removed(room, Some(id)) => {
                let local = room.entity().filter(|it| router.is_service(it.domain()));
                local.zip(owner).is_some_and(|(room, owner)| {
                    muc::occupant_ids(router, room, owner).contains(id)
                })
            }
            Reason::Ended
            | Reason::Cleared(_)
            | Reason::Expired(_)
            | Reason::Earlier
            | Reason::Withdrawn(_) => false,
        }
    }

    fn verdict(
        &self,
        router: &Router,
        owner: Option<&str>,
        belongs: bool,
        is_held: bool,
    ) -> Verdict {
        if self.has_link {
            return Verdict::Stays;
        }
        let Some(owner) = owner else {
            return Verdict::Gone;
        };
        let Some(head) = &self.head else {
            return self.verdict_without_head(router, owner);
        };

        let expiry = self
            .reasons
            .iter()
            .find(|it| matches!(it, Reason::Expired(_)));
        match expiry.filter(|_| router.holds(Fact::KeepsRoomFiles)) {
            _ if !belongs && !is_held && self.is_left_behind(router, owner) => {
                Verdict::LeftBehind(head.size)
            }
            _ if !belongs => Verdict::Stays,
            Some(reason) if erasure::schedule(router).get(&Target::RoomFiles).is_some() => {
                Verdict::Postponed(reason.clone())
            }
            // An administrator has cancelled that erasure.
            Some(_) => Verdict::Stays,
            None if is_held => Verdict::Postponed(Reason::Ended),
            None => {
                // The name would stay in the log.
                let name = String::new();
                let head = Head {
                    name,
                    ..head.clone()
                };
                Verdict::Deleted(owner.to_owned(), head)
            }
        }
    }

    fn verdict_without_head(&self, router: &Router, owner: &str) -> Verdict {
        let withdrawn = self.reasons.iter().find_map(|it| match it {
            Reason::Withdrawn(size) => Some(*size),
            _ => None,
        });
        match withdrawn {
            Some(size) => Verdict::Deleted(owner.to_owned(), Head::new("", None, size, true)),
            // Some apps send the link before the upload has ended.
            None if uploads(router).slots().contains_key(&self.file) => {
                Verdict::Postponed(Reason::Ended)
            }
            None => Verdict::Gone,
        }
    }

    /// Whether the file is older than the index, and its message would be readable in an archive
    /// if it still existed. Bridges also upload pictures of profiles.
    fn is_left_behind(&self, router: &Router, owner: &str) -> bool {
        let archives_all = BareJid::of(owner).is_some_and(|it| archive::keeps_all(router, it));
        self.reasons.contains(&Reason::Earlier) && !self.may_be_encrypted && archives_all
    }
}

/// The files that anything in memory names. The index lacks those that are in no row.
fn named_in_memory(router: &Router) -> BTreeSet<FileId> {
    let users = router.users_after("").map(|(_, it)| it);
    let waiting = users.flat_map(|it| it.offline.items()).map(|it| &it.stanza);
    let shown = router.rooms_after("").flat_map(|(_, it)| it.history.iter());

    let keys = uploads(router).keys().unwrap_or_default();
    let all = waiting.chain(shown.map(|it| &it.stanza));
    let mut files = named_by_lasting_data(router, &BTreeSet::new());
    files.extend(all.flat_map(|it| keys.files_of_message(&it.bytes)));
    files
}

/// The files that data in memory names which outlasts messages: what users have published or
/// stored, and the subjects and descriptions of rooms, `except` those with these JIDs.
pub fn named_by_lasting_data(router: &Router, except: &BTreeSet<String>) -> BTreeSet<FileId> {
    let keys = uploads(router).keys().unwrap_or_default();
    let mut files = BTreeSet::new();
    let rooms = router.rooms_after("");
    for (_, room) in rooms.filter(|(jid, _)| !except.contains(jid.as_str())) {
        let subject = room.subject.iter();
        files.extend(subject.flat_map(|it| keys.files_of_message(&it.stanza.bytes)));
        files.extend(keys.files_of_item(room.settings.description.as_bytes()));
    }

    for (user, _) in router.users_after("") {
        let texts = pep::small_items(router, user).chain(private_xml::elements(router, user));
        files.extend(texts.flat_map(|it| keys.files_of_item(it.as_bytes())));
    }
    files
}
