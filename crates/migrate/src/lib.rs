//! Reads what Prosody and ejabberd store or export, as records for an import, and writes records as
//! XEP-0227, also in the export of one [`person`].
//!
//! `detect` chooses a reader. Each reader turns its format into `piece`s, in whatever order it has
//! them. They are sorted in a temporary file, and `assemble` makes the records of each user and
//! room of them. So a source is read once, and wholly before anything is imported.
//!
//! Files are data: nothing in them is run, and no path in them leaves their folder. Memory is
//! bounded by the sorter's buffer, and by what one user has apart from messages.

mod assemble;
mod avatar;
mod damage;
mod detect;
mod ejabberd;
mod erlang;
mod input;
mod keys;
mod label;
mod lua;
mod notes;
mod peers;
pub mod person;
mod pie;
mod piece;
mod prosody;
mod pubsub;
mod renames;
mod scratch;
mod sorter;
mod tables;
#[cfg(test)]
mod tests;
mod vcard;
mod vcard4;
mod xml;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::SystemTime;

use serde::Serialize;
use xmpp_node_api::admin::transfer::Record;

pub use self::label::{Label, RecordKind, Remark};
pub use self::notes::{Named, Names, Note, Notes, Remarks};
pub use self::peers::peers;
pub use self::pie::Writer;
use self::piece::Collector;
pub use self::scratch::Scratch;
pub use self::vcard::display_name;

/// How to read a source.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The domains of users and of rooms that are wanted; all if it is empty.
    pub domains: BTreeSet<String>,
    /// The domain of the users in a database of ejabberd whose schema has no column for it.
    pub database_domain: Option<String>,
    /// The new bare address of a user or room, by its old one in lower case. Both have the same
    /// domain.
    pub renames: BTreeMap<String, String>,
    /// Counts what has been read, for another thread that shows the progress.
    pub progress: Arc<AtomicU64>,
}

/// What is at a domain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum DomainKind {
    /// Users.
    Users,
    /// Rooms.
    Rooms,
}

/// The settings that restrict a domain, as an export of this server has them: the values of each,
/// by its name.
pub type Restrictions = BTreeMap<String, Vec<String>>;

/// All that some files have, checked and sorted.
pub struct Source {
    collector: Collector,
    formats: BTreeSet<&'static str>,
}

impl Source {
    /// Reads files and folders. The path `-` is standard input.
    ///
    /// # Errors
    /// One of them cannot be read, has no known format, or is damaged.
    pub fn read(paths: &[PathBuf], options: Options) -> Result<Self, Error> {
        let mut collector = Collector::new(options)?;
        let mut formats = BTreeSet::new();
        for path in paths {
            formats.insert(detect::read(path, &mut collector)?);
        }
        collector.renames.check_used()?;
        collector.sorter.finish()?;
        Ok(Self { collector, formats })
    }

    /// The names of the formats, for people.
    pub const fn formats(&self) -> &BTreeSet<&'static str> {
        &self.formats
    }

    /// When the newest file was written; `None` for a single file from a pipe.
    pub const fn written(&self) -> Option<SystemTime> {
        self.collector.written
    }

    /// The names of the nodes of each publish-subscribe service.
    pub const fn pubsub_nodes(&self) -> &BTreeMap<String, BTreeSet<String>> {
        &self.collector.pubsub_nodes
    }

    /// The restrictions of each domain of users, rooms or pubsub nodes that has any.
    pub const fn restrictions(&self) -> &BTreeMap<String, Restrictions> {
        &self.collector.restrictions
    }

    /// The domains that have users or rooms.
    pub fn domains(&self) -> BTreeMap<String, DomainKind> {
        let kind = |domain| match self.collector.room_domains.contains(domain) {
            true => DomainKind::Rooms,
            false => DomainKind::Users,
        };
        self.collector
            .domains
            .iter()
            .map(|it| (it.clone(), kind(it)))
            .collect()
    }

    /// Whether some data of this user or room may be missing because it could not be read.
    pub fn is_damaged(&self, owner: &str) -> bool {
        let scopes = [owner, piece::domain_of(owner), ""];
        scopes.iter().any(|it| self.collector.damaged.contains(*it))
    }

    /// The number of push registrations by the domain of their app server.
    pub const fn push_services(&self) -> &BTreeMap<String, u64> {
        &self.collector.push_services
    }

    /// Gives all records to `take` in the order of an import, until it returns false. Returns what
    /// has become no record.
    ///
    /// # Errors
    /// The temporary file cannot be read.
    pub fn records(&self, take: &mut dyn FnMut(Record) -> bool) -> Result<Remarks, Error> {
        assemble::records(&self.collector, take)
    }
}

/// Why a source cannot be read. It repeats none of its content but names.
#[derive(Debug)]
pub struct Error {
    /// The file, and the place in it.
    place: Option<String>,
    cause: String,
    /// Whether the error ends the read even if it occurs in a part that could be skipped.
    is_fatal: bool,
}

impl Error {
    fn fatal(self) -> Self {
        Self {
            is_fatal: true,
            ..self
        }
    }

    /// Adds the place, unless a more exact one is known.
    fn at(self, place: impl fmt::Display) -> Self {
        Self {
            place: self.place.or_else(|| Some(place.to_string())),
            ..self
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.place.iter().try_for_each(|it| write!(f, "{it}: "))?;
        f.write_str(&self.cause)
    }
}

impl std::error::Error for Error {}

impl From<String> for Error {
    fn from(cause: String) -> Self {
        Self {
            place: None,
            cause,
            is_fatal: false,
        }
    }
}

impl From<&str> for Error {
    fn from(cause: &str) -> Self {
        cause.to_owned().into()
    }
}

impl From<std::io::Error> for Error {
    fn from(error: std::io::Error) -> Self {
        Self {
            is_fatal: error.raw_os_error().is_some(),
            ..error.to_string().into()
        }
    }
}
