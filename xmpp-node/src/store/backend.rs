//! Where the rows are, as the replicated state has it in [`Settings::backend`], and how requests
//! change that. Pure.
//!
//! A move has three steps, each of them one command: a *target* is named and filled; it becomes the
//! *present* database; the *former* one is emptied. A new leader goes on at any of them, since each
//! database knows its own cursor. A server is known by the epoch in its tables, whatever its URL.
//! One that may have records which the present database lacks is *kept*, and never emptied.
//!
//! [`Settings::backend`]: xmpp_core::modules::store::Settings::backend

use serde::{Deserialize, Serialize};
use xmpp_core::modules::store::journal;
use xmpp_core::router::{Level, Router};
use xmpp_store::{Epoch, Owner};

/// The most servers that wait to be emptied, and that are kept. A further one displaces the oldest.
const MAX_PREVIOUS: usize = 4;

/// See the module documentation.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Backend {
    pub(super) present: Location,
    pub(super) target: Option<Location>,
    pub(super) former: Vec<Server>,
    /// The epochs of each kept server, so that a move can return there. From level 6 on they
    /// follow the other fields, if there are any.
    #[serde(skip)]
    kept: Vec<Vec<Epoch>>,
}

/// Where the rows are stored.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Location {
    #[default]
    Embedded,
    Server(Server),
}

/// A database of PostgreSQL.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Server {
    /// The URL and the CA.
    pub(crate) sealed: Vec<u8>,
    /// The database's hosts and its name.
    pub(crate) location: String,
    pub(crate) epochs: Vec<Epoch>,
}

/// A server cannot be the store, because another history is in it.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Foreign;

impl Location {
    pub(super) const fn server(&self) -> Option<&Server> {
        match self {
            Self::Embedded => None,
            Self::Server(server) => Some(server),
        }
    }
}

impl Server {
    fn has_epoch(&self, id: u64) -> bool {
        has_epoch(&self.epochs, id)
    }

    fn shares_epoch(&self, epochs: &[Epoch]) -> bool {
        epochs.iter().any(|it| self.has_epoch(it.id))
    }
}

fn has_epoch(epochs: &[Epoch], id: u64) -> bool {
    epochs.iter().any(|it| it.id == id)
}

impl Backend {
    /// The server that has the rows now, or else the one to which they move.
    pub(crate) fn current_server(&self) -> Option<&Server> {
        match (&self.present, &self.target) {
            (Location::Server(server), _) | (_, Some(Location::Server(server))) => Some(server),
            _ => None,
        }
    }

    /// The default has no bytes.
    pub(crate) fn decode(bytes: &[u8]) -> Self {
        let (backend, rest): (Self, &[u8]) = postcard::take_from_bytes(bytes).unwrap_or_default();
        let kept = postcard::from_bytes(rest).unwrap_or_default();
        Self { kept, ..backend }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let encoded = match self {
            _ if *self == Self::default() => return Vec::new(),
            _ if self.kept.is_empty() => postcard::to_stdvec(self),
            _ => postcard::to_stdvec(&(self, &self.kept)),
        };
        encoded.expect("a vector takes any length")
    }

    /// The present server and the target.
    pub(crate) fn servers(&self) -> impl Iterator<Item = &Server> {
        std::iter::once(&self.present)
            .chain(&self.target)
            .filter_map(Location::server)
    }

    /// Whether the present database is the embedded one.
    pub(crate) fn is_embedded(&self) -> bool {
        self.present == Location::Embedded
    }

    /// Whether the nodes keep stores of their own.
    pub(super) fn has_embedded(&self) -> bool {
        self.present == Location::Embedded || self.target == Some(Location::Embedded)
    }

    /// Heads for SQLite.
    pub(crate) fn towards_embedded(mut self) -> Self {
        self.set_target((self.present != Location::Embedded).then_some(Location::Embedded));
        self
    }

    /// Heads for a server, whose one epoch is new. Its `owner` tells whether it is known under
    /// another URL; a copy of the present database replaces that, also if it lacks records. An
    /// empty database is a known one that awaits its restore if `awaited` has that one's location.
    pub(crate) fn towards(
        mut self,
        mut new: Server,
        owner: &Owner,
        awaited: Option<&str>,
    ) -> Result<Self, Foreign> {
        let is_it = |known: &&Server| {
            known.has_epoch(owner.epoch) || (owner.epoch == 0 && awaited == Some(&known.location))
        };
        if let Some(known) = self.present.server().filter(is_it) {
            new.epochs = known.epochs.clone();
            self.present = Location::Server(new);
            self.set_target(None);
        } else if let Some(known) = self
            .target
            .as_ref()
            .and_then(Location::server)
            .filter(is_it)
        {
            new.epochs = known.epochs.clone();
            self.target = Some(Location::Server(new));
        } else {
            let kept = self.kept.iter().find(|it| has_epoch(it, owner.epoch));
            match (
                self.former.iter().position(|it| it.has_epoch(owner.epoch)),
                kept,
            ) {
                // The database's rows still count. The new epoch keeps a leader that is late from
                // emptying it.
                (Some(at), _) => new.epochs = [self.former.remove(at).epochs, new.epochs].concat(),
                (None, Some(epochs)) => new.epochs.clone_from(epochs),
                (None, None) if owner.epoch != 0 => return Err(Foreign),
                (None, None) => {}
            }
            self.set_target(Some(Location::Server(new)));
        }
        Ok(self)
    }

    /// Makes the target the present database.
    pub(super) fn arrived(mut self) -> Self {
        if let Some(target) = self.target.take() {
            if let Some(server) = target.server() {
                self.kept.retain(|it| !server.shares_epoch(it));
            }
            let former = std::mem::replace(&mut self.present, target);
            self.leave(former);
        }
        self
    }

    /// Keeps the former servers, since the present database is about to go on without records that
    /// they may have. With `abandons`, the target of a move first becomes the present database
    /// as it is. Returns the places of the servers that are now kept.
    pub(crate) fn before_gap(&mut self, abandons: bool, level: Level) -> Vec<String> {
        let mut left = std::mem::take(&mut self.former);
        if abandons {
            *self = std::mem::take(self).arrived();
            left.append(&mut self.former);
        }
        if level >= Level::ABANDONED_DATABASES {
            self.kept.extend(left.iter().map(|it| it.epochs.clone()));
            self.kept
                .drain(..self.kept.len().saturating_sub(MAX_PREVIOUS));
        }
        left.into_iter().map(|it| it.location).collect()
    }

    fn set_target(&mut self, target: Option<Location>) {
        if let Some(given_up) = std::mem::replace(&mut self.target, target) {
            self.leave(given_up);
        }
    }

    fn leave(&mut self, location: Location) {
        if let Location::Server(server) = location
            && !self.kept.iter().any(|it| server.shares_epoch(it))
        {
            self.former.push(server);
            self.former
                .drain(..self.former.len().saturating_sub(MAX_PREVIOUS));
        }
    }
}

/// Begins a new epoch on each server, for a cluster that goes on with one member. A server may have
/// rows that this member has never seen, of owners that it could never erase. So the server keeps
/// only what the journal has dropped, and gets the rest anew.
pub(crate) fn begin_epoch(router: &mut Router, id: u64) {
    let Some(settings) = journal(router).settings() else {
        return;
    };
    let mut backend = Backend::decode(&settings.backend);
    let keeps = journal(router).trimmed();
    // This member may lack records that a former server has.
    backend.before_gap(false, router.level());
    let locations = std::iter::once(&mut backend.present).chain(&mut backend.target);
    let servers = locations.filter_map(|location| match location {
        Location::Embedded => None,
        Location::Server(server) => Some(server),
    });
    for epochs in servers.map(|it| &mut it.epochs).chain(&mut backend.kept) {
        epochs.push(Epoch { id: id | 1, keeps });
    }
    router.set_store_backend(backend.encode());
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(location: &str, epochs: &[u64]) -> Server {
        let epochs = epochs
            .iter()
            .map(|&id| Epoch {
                id,
                keeps: u64::MAX,
            })
            .collect();
        Server {
            sealed: location.into(),
            location: location.to_owned(),
            epochs,
        }
    }

    fn ask(
        backend: &Backend,
        location: &str,
        new: u64,
        (epoch, cursor): (u64, u64),
    ) -> Result<Backend, Foreign> {
        let owner = Owner {
            cluster: "one".to_owned(),
            epoch,
            cursor,
        };
        backend
            .clone()
            .towards(server(location, &[new]), &owner, Some(location))
    }

    #[test]
    fn a_database_is_known_by_its_epoch_under_any_url() {
        let moving = ask(&Backend::default(), "a", 1, (0, 0)).expect("free");
        assert_eq!(moving.target, Some(Location::Server(server("a", &[1]))));
        for owner in [(0, 0), (1, 9)] {
            assert_eq!(ask(&moving, "a", 2, owner).as_ref(), Ok(&moving));
        }
        let there = moving.arrived();
        assert!(!there.has_embedded() && there.former.is_empty());
        let renamed = ask(&there, "b", 2, (1, 50)).expect("the same");
        assert_eq!(
            (renamed.present, renamed.target),
            (Location::Server(server("b", &[1])), None)
        );
        assert_eq!(ask(&there, "b", 2, (1, 0)), ask(&there, "b", 2, (1, 50)));
        assert_eq!(ask(&there, "a", 2, (7, 99)), Err(Foreign));
        assert_eq!(
            ask(&there.clone().towards_embedded(), "a", 2, (1, 50)),
            Ok(there)
        );
    }

    #[test]
    fn a_database_that_was_not_copied_is_never_emptied_and_can_be_used_again() {
        let there = ask(&Backend::default(), "a", 1, (0, 0))
            .expect("free")
            .arrived();
        let abandoned = |level| {
            let mut backend = there.clone().towards_embedded();
            assert_eq!(backend.before_gap(true, level), ["a"]);
            assert!(backend.is_embedded() && backend.target.is_none() && backend.former.is_empty());
            Backend::decode(&backend.encode())
        };
        assert_eq!(abandoned(Level(5)), Backend::default());
        let returning = ask(&abandoned(Level(6)), "b", 2, (1, 9)).expect("its own");
        assert_eq!(returning.clone().towards_embedded(), abandoned(Level(6)));
        assert_eq!(Ok(returning.arrived()), ask(&there, "b", 2, (1, 9)));
    }

    #[test]
    fn a_database_that_is_left_waits_to_be_emptied_or_used_again() {
        let moving = ask(&Backend::default(), "a", 1, (0, 0)).expect("free");
        let cancelled = moving.clone().towards_embedded();
        assert_eq!(
            (&cancelled.target, &cancelled.former[..]),
            (&None, &[server("a", &[1])][..])
        );
        assert_eq!(moving.arrived().towards_embedded().arrived(), cancelled);
        let again = ask(&cancelled, "a", 2, (1, 9)).expect("its own");
        assert_eq!(
            (again.target, again.former),
            (Some(Location::Server(server("a", &[1, 2]))), Vec::new())
        );
        assert_eq!(Backend::decode(&cancelled.encode()), cancelled);
        assert!(Backend::default().encode().is_empty());
    }
}
