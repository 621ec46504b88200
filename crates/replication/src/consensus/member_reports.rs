//! The last report of each member: its run, the end of its log, and its address.
//!
//! A member whose log is behind its earlier report has an old copy of its directory; see
//! [`super::membership_check`]. A member that reports another address than the cluster knows has
//! moved; see [`super::address_change`].
//!
//! The reports are in `members.json`, since all members may stop and start together. The file is
//! written once a second, when the node stops, and when an address changes. It is not synced, so
//! the log waits for nothing, and a power cut loses the last reports at most.
//!
//! Bounds: one report for each member, of at most 300 bytes.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use xmpp_base::security::identity::MEMBERS;
use xmpp_base::warn;
use xmpp_node_api::address::HostPort;

use super::types::LogId;
use super::underway::Underway;

/// The position of an entry in the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct LogPosition {
    /// The term in which the entry was written.
    pub(super) term: u64,
    /// The entry's index.
    pub(super) index: u64,
}

impl From<LogId> for LogPosition {
    fn from(id: LogId) -> Self {
        Self {
            term: id.leader_id.term,
            index: id.index,
        }
    }
}

/// A member's report about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct MemberReport {
    /// The number of its run.
    pub(super) run: u64,
    /// A random number of its process, since two copies of a directory may count the same run; 0
    /// if it reported none.
    pub(super) process: u64,
    /// The last committed entry that is on its disk.
    pub(super) holds: LogPosition,
    /// `host:port` of its peer port.
    pub(super) address: String,
}

impl MemberReport {
    /// Whether the address is well-formed.
    pub(super) fn is_sound(&self) -> bool {
        self.address.parse::<HostPort>().is_ok()
    }

    /// Whether this may be the process with that number.
    pub(super) fn is_process(&self, process: u64) -> bool {
        self.process == 0 || self.process == process
    }

    /// Merges a further report of the same member. The log position never goes back.
    fn follow(&mut self, report: Self) {
        let holds = self.holds.max(report.holds);
        if report.run > self.run || (report.run == self.run && self.is_process(report.process)) {
            *self = report;
        }
        self.holds = holds;
    }
}

/// The last report of each member. See the module documentation.
#[derive(Debug)]
pub(super) struct MemberReports {
    file: PathBuf,
    known: Mutex<Known>,
    moved: watch::Sender<()>,
    /// The write of the file.
    pub(super) writing: Underway,
}

#[derive(Debug, Default)]
struct Known {
    members: BTreeMap<u64, MemberReport>,
    unsaved: bool,
}

impl MemberReports {
    /// Loads the reports in `dir`. An unreadable file counts as empty.
    pub(super) fn open(dir: &Path) -> Self {
        let file = dir.join(MEMBERS);
        let read = || -> io::Result<BTreeMap<u64, MemberReport>> {
            Ok(serde_json::from_slice(&fs::read(&file)?)?)
        };
        let members = read().unwrap_or_else(|error| {
            if error.kind() != io::ErrorKind::NotFound {
                warn!(file = %file.display(), %error, "discarding the saved reports from other members");
            }
            BTreeMap::new()
        });
        Self {
            file,
            known: Mutex::new(Known {
                members,
                unsaved: false,
            }),
            moved: watch::Sender::new(()),
            writing: Underway::default(),
        }
    }

    /// The last report of a member.
    pub(super) fn of(&self, id: u64) -> Option<MemberReport> {
        self.known.lock().members.get(&id).cloned()
    }

    /// All reports except that of `id`.
    pub(super) fn others(&self, id: u64) -> Vec<(u64, MemberReport)> {
        let known = self.known.lock();
        let others = known.members.iter().filter(|(other, _)| **other != id);
        others.map(|(id, report)| (*id, report.clone())).collect()
    }

    /// Records a member's report.
    pub(super) fn take(&self, id: u64, report: MemberReport) {
        let mut known = self.known.lock();
        let before = known.members.get(&id).cloned();
        let now = match before.clone() {
            Some(mut now) => {
                now.follow(report);
                now
            }
            None => report,
        };
        if before.as_ref() == Some(&now) {
            return;
        }
        let moved = before.is_none_or(|before| before.address != now.address);
        known.members.insert(id, now);
        known.unsaved = true;
        drop(known);
        if moved {
            self.moved.send_replace(());
        }
    }

    /// Forgets nodes that are no members.
    pub(super) fn retain(&self, is_member: impl Fn(u64) -> bool) {
        let mut known = self.known.lock();
        let before = known.members.len();
        known.members.retain(|id, _| is_member(*id));
        known.unsaved |= known.members.len() < before;
    }

    /// Changes each time a member reports another address.
    pub(super) fn moved(&self) -> watch::Receiver<()> {
        self.moved.subscribe()
    }

    /// Whether something has changed since the file was written.
    pub(super) fn is_unsaved(&self) -> bool {
        self.known.lock().unsaved
    }

    /// Writes the file, if something has changed.
    pub(super) fn save(&self) -> io::Result<()> {
        let text = {
            let mut known = self.known.lock();
            if !std::mem::take(&mut known.unsaved) {
                return Ok(());
            }
            serde_json::to_vec_pretty(&known.members)?
        };
        let _writing = self.writing.begin();
        let part = self.file.with_extension("part");
        fs::write(&part, text)?;
        fs::rename(&part, &self.file)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(run: u64, process: u64, index: u64, address: &str) -> MemberReport {
        MemberReport {
            run,
            process,
            holds: LogPosition { term: 1, index },
            address: address.to_owned(),
        }
    }

    #[test]
    fn what_a_log_held_is_never_taken_back_and_a_later_run_says_where_it_is() {
        let dir = tempfile::tempdir().expect("a directory");
        let reports = MemberReports::open(dir.path());
        reports.take(7, report(3, 1, 90, "a:1"));
        reports.take(7, report(4, 2, 80, "b:1"));
        assert_eq!(reports.of(7), Some(report(4, 2, 90, "b:1")));
        // An older run, and another process that counts the same one.
        reports.take(7, report(2, 1, 10, "c:1"));
        reports.take(7, report(4, 3, 10, "c:1"));
        assert_eq!(reports.of(7), Some(report(4, 2, 90, "b:1")));
    }

    #[test]
    fn statements_outlive_the_process() {
        let dir = tempfile::tempdir().expect("a directory");
        let reports = MemberReports::open(dir.path());
        reports.take(7, report(3, u64::MAX, 90, "a:1"));
        reports.take(8, report(3, 1, 90, "b:1"));
        reports.retain(|id| id == 7);
        reports.save().expect("it is written");
        let read = MemberReports::open(dir.path());
        assert_eq!(read.others(0), [(7, report(3, u64::MAX, 90, "a:1"))]);
        fs::write(dir.path().join(MEMBERS), "{").expect("it is damaged");
        assert_eq!(MemberReports::open(dir.path()).others(0), []);
    }
}
