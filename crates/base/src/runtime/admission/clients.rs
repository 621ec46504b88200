//! The permits of clients that have not authenticated yet, and the queue of those that wait for
//! one.
//!
//! The clients of a failed node come all at once, and often from one address. A client that was
//! closed would come again and cost a second handshake, so it waits instead. That costs only its
//! socket: nothing is read from it.
//!
//! - The next permit goes to the source that has the fewest, and among those to the client that has
//!   waited longest.
//! - A source gets a permit only while more are free than it has. So one source has half of them at
//!   most, and several leave some free.
//! - If none is free all the same, a source without a permit takes one from a client that is
//!   [`SLOW_THRESHOLD`], of the source that has the most.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::Source;
use crate::runtime::workers::Stopwatch;
use crate::system::HashMap;

/// See the module documentation.
#[derive(Debug)]
pub(super) struct Clients {
    free: usize,
    count: usize,
    sources: HashMap<Source, OfSource>,
    /// The sources with clients that wait: by their permits, and by the number of their first such
    /// client.
    next: BTreeSet<(usize, u64, Source)>,
    /// The sources with clients that wait, by how many of their clients wait.
    longest: BTreeSet<(usize, Source)>,
}

/// The clients of a source, in order of arrival.
#[derive(Debug, Default)]
struct OfSource {
    placed: BTreeMap<u64, Client>,
    waiting: BTreeMap<u64, Client>,
}

/// What the queue shares with the task of a connection.
#[derive(Debug)]
pub(super) struct Client {
    /// Is cancelled when the client gets a permit.
    pub(super) placed: CancellationToken,
    /// Is cancelled when the connection must end.
    pub(super) displaced: CancellationToken,
    pub(super) stopwatch: Stopwatch,
}

impl Clients {
    pub(super) fn new(permits: usize) -> Self {
        Self {
            free: permits,
            count: 0,
            sources: HashMap::default(),
            next: BTreeSet::new(),
            longest: BTreeSet::new(),
        }
    }

    /// Clients with a permit or without.
    pub(super) fn len(&self) -> usize {
        self.count
    }

    /// The clients of one source, with a permit or without.
    pub(super) fn of(&self, source: Source) -> usize {
        let own = self.sources.get(&source);
        own.map_or(0, |own| own.placed.len() + own.waiting.len())
    }

    pub(super) fn has_queue(&self) -> bool {
        !self.next.is_empty()
    }

    pub(super) fn insert(&mut self, source: Source, number: u64, client: Client) {
        self.change(source, |own| own.waiting.insert(number, client));
        self.count += 1;
        self.assign();
    }

    pub(super) fn remove(&mut self, source: Source, number: u64) {
        self.take(source, number);
        self.assign();
    }

    /// Ends the last client in the longest queue of a source, so that another connection can be
    /// accepted. Returns whether it did. For a `client`, it does so only if the queue of that
    /// source would still be shorter.
    pub(super) fn shorten_queue(&mut self, client: Option<Source>) -> bool {
        let waiting = |source| self.sources.get(&source).map_or(0, |own| own.waiting.len());
        let min = client.map_or(0, |source| waiting(source) + 1);
        let longest = self.longest.last().filter(|(length, _)| *length > min);
        let last = longest.and_then(|(_, source)| {
            let (number, _) = self.sources.get(source)?.waiting.last_key_value()?;
            Some((*source, *number))
        });
        last.inspect(|(source, number)| self.displace(*source, *number))
            .is_some()
    }

    /// Gives the permits of slow clients to sources that have none.
    pub(super) fn displace_slow(&mut self) {
        while let Some((0, ..)) = self.next.first()
            && let Some((source, number)) = self.slow()
        {
            self.displace(source, number);
            self.assign();
        }
    }

    /// The oldest slow client of the source that has the most permits, if that has several.
    fn slow(&self) -> Option<(Source, u64)> {
        let several = self.sources.iter().filter(|(_, own)| own.placed.len() > 1);
        let slow = several.filter_map(|(source, own)| {
            let mut placed = own.placed.iter();
            let (number, _) =
                placed.find(|(_, client)| client.stopwatch.used() >= SLOW_THRESHOLD)?;
            Some((Reverse(own.placed.len()), *number, *source))
        });
        slow.min().map(|(_, number, source)| (source, number))
    }

    fn assign(&mut self) {
        while let Some(&(permits, _, source)) = self.next.first()
            && permits < self.free
        {
            self.change(source, |own| {
                if let Some((number, client)) = own.waiting.pop_first() {
                    client.placed.cancel();
                    own.placed.insert(number, client);
                }
            });
            self.free -= 1;
        }
    }

    fn displace(&mut self, source: Source, number: u64) {
        if let Some(client) = self.take(source, number) {
            client.displaced.cancel();
        }
    }

    fn take(&mut self, source: Source, number: u64) -> Option<Client> {
        let (placed, waiting) = self.change(source, |own| {
            (own.placed.remove(&number), own.waiting.remove(&number))
        });
        self.free += usize::from(placed.is_some());
        placed.or(waiting).inspect(|_| self.count -= 1)
    }

    /// Changes the clients of a source, and sorts the source anew.
    fn change<T>(&mut self, source: Source, change: impl FnOnce(&mut OfSource) -> T) -> T {
        let own = self.sources.entry(source).or_default();
        if let Some((first, _)) = own.waiting.first_key_value() {
            self.next.remove(&(own.placed.len(), *first, source));
            self.longest.remove(&(own.waiting.len(), source));
        }
        let outcome = change(own);
        if let Some((first, _)) = own.waiting.first_key_value() {
            self.next.insert((own.placed.len(), *first, source));
            self.longest.insert((own.waiting.len(), source));
        } else if own.placed.is_empty() {
            self.sources.remove(&source);
        }
        outcome
    }
}

/// A client is slow when it has used so much time of its own. Most log in sooner, so the clients of
/// a crowd seldom take each other's permits.
pub(super) const SLOW_THRESHOLD: Duration = Duration::from_secs(1);
