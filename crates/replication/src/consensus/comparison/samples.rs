//! What the state machine notes while it applies entries, so that members can compare their states
//! later.
//!
//! Members apply entries at different times and in different groups. So each takes a digest after
//! the first entry of each second, by the leader's time stamps: that is the same entry on all of
//! them. The second also selects the part of the state. At rest, all members are at the same entry,
//! and take the digest when they are asked.
//!
//! The [`Terms`] are written to `terms.json` before each snapshot; the log has the rest. The file
//! is not synced, since without it a node merely knows less.
//!
//! Bounds: the last [`MAX_KEPT_SAMPLES`] digests, and at most one in [`MIN_SAMPLE_INTERVAL`] while
//! entries are applied.

use std::collections::VecDeque;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::time::Instant;
use xmpp_base::security::identity::TERMS;
use xmpp_base::warn;
use xmpp_core::router::{Router, Unreadable, stamp_of};

use super::terms::{Term, Terms};
use super::verdict::Point;
use crate::applied_state::AppliedState;
use crate::consensus::member_reports::LogPosition;
use crate::consensus::types::{Entry, Payload};

/// See the module documentation. All changes of the applied state go through this, so a digest and
/// its index belong together.
#[derive(Debug)]
pub(in crate::consensus) struct Samples {
    applied: Arc<AppliedState>,
    file: PathBuf,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    last: Option<LogPosition>,
    terms: Terms,
    /// The second of the last batch.
    second: u64,
    /// The last two points at which a second began, the newer one first.
    began: [Option<Point>; 2],
    taken: Option<Instant>,
    digests: VecDeque<(Point, String)>,
}

impl Samples {
    /// Reads the terms that are kept in `dir` for this node. A file that cannot be read is as good
    /// as none.
    pub(in crate::consensus) fn open(dir: &Path, applied: Arc<AppliedState>) -> Self {
        let file = dir.join(TERMS);
        let text = fs::read(&file).unwrap_or_default();
        let kept = serde_json::from_slice::<(u64, Terms)>(&text).ok();
        // The file may be from a former id of this node.
        let own = kept.filter(|(node, _)| *node == applied.run().node);
        let state = State {
            terms: own.map(|(_, terms)| terms).unwrap_or_default(),
            ..State::default()
        };
        Self {
            applied,
            file,
            state: Mutex::new(state),
        }
    }

    /// As [`AppliedState::apply`].
    pub(in crate::consensus) fn apply<'a>(
        &self,
        mut entries: impl Iterator<Item = &'a Entry>,
    ) -> Result<u64, Unreadable> {
        let mut state = self.state.lock();
        loop {
            let mut due = None;
            let until_due = std::iter::from_fn(|| {
                let entry = due.is_none().then(|| entries.next())??;
                let batch = match &entry.payload {
                    Payload::Normal(batch) => Some(&batch.0),
                    Payload::Blank | Payload::Membership(_) => None,
                };
                due = state.note(entry.log_id.into(), batch);
                Some((entry.log_id.index, batch))
            });
            let seen = self.applied.apply(until_due)?;
            let Some(point) = due else { return Ok(seen) };
            state.take(point, &self.applied.router());
            state.began = [Some(point), state.began[0]];
            state.taken = Some(Instant::now());
        }
    }

    /// As [`AppliedState::install`].
    pub(in crate::consensus) fn install(&self, router: Router, last: Option<LogPosition>) -> u64 {
        let mut state = self.state.lock();
        state.last = last;
        self.applied.install(router, state.index())
    }

    /// Writes the terms. It blocks on the disk.
    pub(in crate::consensus) fn save(&self) {
        let kept = (self.applied.run().node, self.state.lock().terms.clone());
        let part = self.file.with_extension("part");
        let text = serde_json::to_vec(&kept).unwrap_or_default();
        if let Err(error) = fs::write(&part, text).and_then(|()| fs::rename(&part, &self.file)) {
            warn!(file = %self.file.display(), %error, "cannot save the term history of the log");
        }
    }

    /// The index of the last applied entry.
    pub(super) fn index(&self) -> u64 {
        self.state.lock().index()
    }

    /// The term of an applied entry, if it is known.
    pub(super) fn term_at(&self, index: u64) -> Option<Term> {
        self.state.lock().terms.at(index)
    }

    /// The newest point up to this index at which all members have taken a digest.
    pub(super) fn point_upto(&self, index: u64) -> Option<Point> {
        let mut began = self.state.lock().began.into_iter().flatten();
        began.find(|point| point.index <= index)
    }

    /// The digest at a point, if it was taken or the state is still there.
    pub(super) fn digest(&self, point: Point) -> Option<String> {
        let mut state = self.state.lock();
        if state.digest(point).is_none() && state.index() == point.index {
            state.take(point, &self.applied.router());
        }
        state.digest(point).cloned()
    }
}

impl State {
    fn index(&self) -> u64 {
        self.last.unwrap_or_default().index
    }

    /// Notes an entry that is about to be applied. Returns its point if a digest is due after it.
    fn note(&mut self, at: LogPosition, batch: Option<&Bytes>) -> Option<Point> {
        let before = self.last.replace(at);
        self.terms.note(before, at, batch.map(|batch| &batch[..]));
        let turn = stamp_of(batch?)? / 1000;
        let begins = std::mem::replace(&mut self.second, turn) != turn;
        let due = begins
            && self
                .taken
                .is_none_or(|taken| taken.elapsed() >= MIN_SAMPLE_INTERVAL);
        let index = at.index;
        due.then_some(Point { index, turn })
    }

    fn take(&mut self, point: Point, router: &Router) {
        self.digests.truncate(MAX_KEPT_SAMPLES - 1);
        let digest = router.partial_digest(point.turn);
        self.digests.push_front((point, digest));
    }

    fn digest(&self, point: Point) -> Option<&String> {
        let found = self.digests.iter().find(|(at, _)| *at == point);
        found.map(|(_, digest)| digest)
    }
}

/// A member that is about a minute behind can still be compared.
const MAX_KEPT_SAMPLES: usize = 64;
/// A node that catches up passes many seconds of the log in one of its own, and leaves their
/// digests out.
const MIN_SAMPLE_INTERVAL: Duration = Duration::from_millis(100);

#[cfg(test)]
mod tests {
    use openraft::entry::RaftEntry as _;
    use xmpp_core::router::{BatchBuilder, ChunkHeader, Command, NodeRun};
    use xmpp_node_api::config::{Clients, Limits};
    use xmpp_observability::metrics::Metrics;

    use super::*;
    use crate::consensus::types::{Batch, LogId};

    fn open(dir: &Path, node: u64) -> Samples {
        let metrics = Arc::new(Metrics::new(&Limits::default(), &Clients::default()));
        let applied = AppliedState::new(NodeRun { node, run: 1 }, metrics, Arc::default());
        Samples::open(dir, Arc::new(applied))
    }

    /// Each entry changes the state; the fourth is the first of the second 1.
    fn entries() -> Vec<Entry> {
        let entry = |index| {
            let header = ChunkHeader {
                node: index,
                run: 1,
                first: 1,
                count: 1,
            };
            let mut batch = BatchBuilder::new(index * 260, 64);
            batch.chunk(header, &[Command::NodeUp.encode()]);
            let payload = Payload::Normal(Batch(batch.finish()));
            Entry::new(LogId::new_term_index(1, index), payload)
        };
        (1..=7).map(entry).collect()
    }

    #[test]
    fn members_that_apply_in_different_groups_take_the_same_digest() {
        let dir = tempfile::tempdir().expect("a directory");
        let entries = entries();
        let point = Point { index: 4, turn: 1 };
        let resting = open(dir.path(), 1);
        resting.apply(entries[..4].iter()).expect("readable");
        let expected = resting.applied.router().partial_digest(1);
        for size in 1..=entries.len() {
            let samples = open(dir.path(), 2);
            for group in entries.chunks(size) {
                samples.apply(group.iter()).expect("readable");
            }
            assert_eq!((samples.index(), samples.point_upto(6)), (7, Some(point)));
            assert_eq!(samples.digest(point).as_ref(), Some(&expected), "{size}");
            assert_eq!(samples.digest(Point { index: 5, turn: 1 }), None);
            assert!(samples.digest(Point { index: 7, turn: 9 }).is_some());
        }
    }

    #[test]
    fn terms_outlive_the_process_but_not_the_id() {
        let dir = tempfile::tempdir().expect("a directory");
        let samples = open(dir.path(), 1);
        samples.apply(entries().iter()).expect("readable");
        samples.save();
        assert!(samples.term_at(3).is_some());
        assert_eq!(open(dir.path(), 1).term_at(3), samples.term_at(3));
        assert_eq!(open(dir.path(), 2).term_at(3), None);
    }
}
