//! What a node keeps of its own runs, so that restarts cannot hide an old copy of its directory.
//!
//! Each start counts the run up, so a copy that is started often enough overtakes the run that the
//! other members know. But the copy has counted that run with a process of its own, and `runs.json`
//! says with which. The file also keeps the verdict of [`super::membership_check`], since the
//! member that knew better may be away at the next start.
//!
//! Bounds: the last [`MAX_KEPT_RUNS`] runs.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use xmpp_base::security::identity::{IdentityError, RUNS, write_atomically};
use xmpp_base::warn;

/// The runs of this node. See the module documentation.
#[derive(Debug)]
pub(super) struct Runs {
    dir: PathBuf,
    stored: Mutex<Stored>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct Stored {
    /// The node's id. The file may be from a former one.
    node: u64,
    /// The random number of the process of each run.
    processes: BTreeMap<u64, u64>,
    /// How it showed that the node's memory is outdated.
    outdated: Option<String>,
}

impl Runs {
    /// The runs that are kept in `dir` for this node. A file that cannot be read is as good as
    /// none.
    pub(super) fn open(dir: &Path, node: u64) -> Self {
        let text = fs::read(dir.join(RUNS)).unwrap_or_default();
        let stored = serde_json::from_slice::<Stored>(&text).ok();
        let stored = stored.filter(|it| it.node == node).unwrap_or_default();
        Self {
            dir: dir.to_owned(),
            stored: Mutex::new(Stored { node, ..stored }),
        }
    }

    /// Keeps the process of the run that begins.
    pub(super) fn begin(&self, run: u64, process: u64) -> Result<(), IdentityError> {
        let mut stored = self.stored.lock();
        stored.processes.retain(|earlier, _| *earlier < run);
        stored.processes.insert(run, process);
        while stored.processes.len() > MAX_KEPT_RUNS {
            stored.processes.pop_first();
        }
        self.save(&stored)
    }

    /// The process that had this run, if it is known.
    pub(super) fn process(&self, run: u64) -> Option<u64> {
        self.stored.lock().processes.get(&run).copied()
    }

    /// How it showed that the node's memory is outdated, in this run or an earlier one.
    pub(super) fn outdated(&self) -> Option<String> {
        self.stored.lock().outdated.clone()
    }

    /// The node's memory is outdated, and stays so until it has a new id or [`Self::acquit`] is
    /// called.
    pub(super) fn condemn(&self, why: &str) {
        let mut stored = self.stored.lock();
        if stored.outdated.is_none() {
            stored.outdated = Some(why.to_owned());
            if let Err(error) = self.save(&stored) {
                warn!(%error, "cannot save the run history; the node may not detect outdated data after a restart");
            }
        }
    }

    /// An administrator has decided that the cluster goes on with what this node remembers.
    pub(super) fn acquit(&self) -> Result<(), IdentityError> {
        let mut stored = self.stored.lock();
        stored.outdated = None;
        self.save(&stored)
    }

    fn save(&self, stored: &Stored) -> Result<(), IdentityError> {
        let text = serde_json::to_vec(stored).unwrap_or_default();
        write_atomically(&self.dir, RUNS, &text)
    }
}

/// Enough for a node that Kubernetes restarts for three days.
const MAX_KEPT_RUNS: usize = 1000;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processes_and_the_verdict_outlive_a_run_but_not_the_id() {
        let dir = tempfile::tempdir().expect("a directory");
        let first = Runs::open(dir.path(), 7);
        first.begin(1, 11).expect("it is written");
        first.condemn("why");
        let text = fs::read_to_string(dir.path().join(RUNS)).expect("it is there");
        assert_eq!(text, r#"{"node":7,"processes":{"1":11},"outdated":"why"}"#);

        let known = |node| {
            let runs = Runs::open(dir.path(), node);
            (runs.process(1), runs.outdated())
        };
        assert_eq!(known(7), (Some(11), Some("why".to_owned())));
        assert_eq!(known(8), (None, None));
        first.acquit().expect("it is written");
        assert_eq!(known(7), (Some(11), None));
    }
}
