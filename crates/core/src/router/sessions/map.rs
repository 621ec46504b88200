//! The map of sessions, in the order of their ids.
//!
//! With thousands of sessions, a look-up costs mainly its cache misses. Ids are random, so their
//! leading bits select a short array, where a tree would follow several pointers. Clones share the
//! arrays and the sessions until they change.

use std::sync::Arc;
use std::{fmt, iter};

use super::{Session, SessionId};

/// See the module documentation.
#[derive(Clone, Default)]
pub(crate) struct SessionMap {
    /// Each is sorted, and holds an equal range of ids.
    shards: Vec<Arc<[Entry]>>,
    len: usize,
}

#[derive(Clone)]
struct Entry {
    id: SessionId,
    session: Arc<Session>,
    is_only_client: bool,
}

impl SessionMap {
    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn get(&self, id: &SessionId) -> Option<&Session> {
        Some(&self.entry(*id)?.session)
    }

    pub(crate) fn get_mut(&mut self, id: &SessionId) -> Option<&mut Session> {
        Some(Arc::make_mut(&mut self.entry_mut(*id)?.session))
    }

    /// A session for changes, together with [`Self::is_only_client`], in one look-up.
    pub(crate) fn get_mut_with_flag(&mut self, id: SessionId) -> Option<(&mut Session, bool)> {
        let entry = self.entry_mut(id)?;
        Some((Arc::make_mut(&mut entry.session), entry.is_only_client))
    }

    pub(crate) fn contains_key(&self, id: &SessionId) -> bool {
        self.entry(*id).is_some()
    }

    /// Whether the user of this client is known to have no other. This follows from the users, so
    /// snapshots, digests and comparisons omit it.
    pub(crate) fn is_only_client(&self, id: SessionId) -> bool {
        self.entry(id).is_some_and(|it| it.is_only_client)
    }

    pub(super) fn set_only_client(&mut self, id: SessionId, is_only_client: bool) {
        if let Some(entry) = self.entry_mut(id) {
            entry.is_only_client = is_only_client;
        }
    }

    /// Adds a session, or replaces the one with this id.
    pub(crate) fn insert(&mut self, id: SessionId, session: Session) {
        self.remove(&id);
        if self.len >= self.shards.len() * AVERAGE_ENTRIES && self.shards.len() < MAX_SHARDS {
            self.double_shards();
        }

        let entry = Entry {
            id,
            session: Arc::new(session),
            is_only_client: false,
        };
        let number = shard_of(id, self.shards.len());
        let shard = &mut self.shards[number];
        let mut entries = shard.to_vec();
        entries.insert(shard.partition_point(|it| it.id < id), entry);
        *shard = entries.into();
        self.len += 1;
    }

    pub(crate) fn remove(&mut self, id: &SessionId) -> Option<Session> {
        let (shard, at) = self.find(*id)?;
        let mut entries = self.shards[shard].to_vec();
        let entry = entries.remove(at);
        self.shards[shard] = entries.into();
        self.len -= 1;

        Some(Arc::unwrap_or_clone(entry.session))
    }

    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = (&SessionId, &Session)> + Clone {
        Iter {
            current: &[],
            later: &self.shards,
            len: self.len,
        }
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &Session> + Clone {
        self.iter().map(|(_, session)| session)
    }

    /// This copies all sessions that a clone shares.
    pub(crate) fn values_mut(&mut self) -> impl Iterator<Item = &mut Session> {
        let shards = self.shards.iter_mut();
        let entries = shards.flat_map(|it| Arc::make_mut(it).iter_mut());
        entries.map(|it| Arc::make_mut(&mut it.session))
    }

    fn entry(&self, id: SessionId) -> Option<&Entry> {
        let (shard, at) = self.find(id)?;
        Some(&self.shards[shard][at])
    }

    fn entry_mut(&mut self, id: SessionId) -> Option<&mut Entry> {
        let (shard, at) = self.find(id)?;
        Some(&mut Arc::make_mut(&mut self.shards[shard])[at])
    }

    /// The shard of a session, and its index there.
    fn find(&self, id: SessionId) -> Option<(usize, usize)> {
        #[cfg(feature = "testing")]
        crate::router::testing::count_lookup(1, 0);

        let shard = shard_of(id, self.shards.len());
        let entries = self.shards.get(shard)?;
        Some((shard, entries.binary_search_by_key(&id, |it| it.id).ok()?))
    }

    fn double_shards(&mut self) {
        let count = (2 * self.shards.len()).max(1);
        let old = std::mem::take(&mut self.shards);
        let mut entries = old.iter().flat_map(|it| it.iter().cloned()).peekable();

        for shard in 0..count {
            let next = || entries.next_if(|it| shard_of(it.id, count) == shard);
            self.shards.push(iter::from_fn(next).collect());
        }
    }
}

fn shard_of(id: SessionId, shards: usize) -> usize {
    (((id.0 >> 64) * shards as u128) >> 64) as usize
}

/// Skipping entries takes one step per shard, which partial digests need.
#[derive(Clone)]
struct Iter<'a> {
    current: &'a [Entry],
    later: &'a [Arc<[Entry]>],
    len: usize,
}

impl<'a> Iterator for Iter<'a> {
    type Item = (&'a SessionId, &'a Session);

    fn next(&mut self) -> Option<Self::Item> {
        self.nth(0)
    }

    fn nth(&mut self, mut skipped: usize) -> Option<Self::Item> {
        self.len = self.len.saturating_sub(skipped.saturating_add(1));
        while skipped >= self.current.len() {
            skipped -= std::mem::take(&mut self.current).len();
            self.current = self.later.split_off_first()?;
        }

        let (entry, rest) = self.current[skipped..].split_first()?;
        self.current = rest;
        Some((&entry.id, &*entry.session))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.len, Some(self.len))
    }
}

impl ExactSizeIterator for Iter<'_> {}

impl PartialEq for SessionMap {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl Eq for SessionMap {}

impl fmt::Debug for SessionMap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

/// The shards are doubled when they hold this many entries on average.
const AVERAGE_ENTRIES: usize = 4;
/// A clone copies one pointer for each.
const MAX_SHARDS: usize = 4096;
