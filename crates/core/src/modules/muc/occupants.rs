//! The occupants of a room. Each is in a box, because the nodes of a B-tree are often half empty.

use std::ops::Deref;

use super::{Counted, Counts, Occupant};
use crate::router::{ChecksumHasher, ChecksumInput};

/// The occupants of a room by their nicks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Occupants(Counted<Box<Occupant>>);

impl Occupants {
    /// The occupant that has this nick.
    pub fn get(&self, nick: &str) -> Option<&Occupant> {
        self.0.get(nick).map(Box::as_ref)
    }

    /// All nicks in ascending order, with their occupants.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&String, &Occupant)> + Clone {
        self.0.iter().map(|(nick, it)| (nick, &**it))
    }

    /// All occupants, in the order of their nicks.
    pub fn values(&self) -> impl ExactSizeIterator<Item = &Occupant> + Clone {
        self.0.values().map(Box::as_ref)
    }

    pub(crate) fn insert(&mut self, nick: &str, occupant: Occupant) {
        self.0.insert(nick, Box::new(occupant));
    }

    pub(crate) fn remove(&mut self, nick: &str) -> Option<Occupant> {
        self.0.remove(nick).map(|it| *it)
    }
}

impl Deref for Occupants {
    type Target = Counted<Box<Occupant>>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl FromIterator<(String, Occupant)> for Occupants {
    fn from_iter<I: IntoIterator<Item = (String, Occupant)>>(entries: I) -> Self {
        let boxed = entries.into_iter().map(|(nick, it)| (nick, Box::new(it)));
        Self(boxed.collect())
    }
}

impl Counts for Box<Occupant> {
    fn bytes(&self) -> usize {
        Occupant::bytes(self)
    }
}

impl ChecksumInput for Box<Occupant> {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        Occupant::feed(self, hasher);
    }
}
