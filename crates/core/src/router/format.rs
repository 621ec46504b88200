//! Lets a released type of the state gain a field, at any depth of any section of the snapshot.
//!
//! A snapshot has the format of the cluster's level, so members of an older release can read it
//! until the level rises. postcard has no field names: a field that the level does not have is left
//! out, and is read as its default.
//!
//! | Encoding | Contains an [`Added`] field |
//! |---|---|
//! | snapshots and backups | from the level of the field on |
//! | commands | never, because they are decoded without a level |
//! | input of a digest, a checksum or a size | unless it is the default, so raising the level changes none |
//!
//! Only a snapshot reads the field. So it cannot be a part of another encoding that is decoded
//! again, such as a row of the store or a packed contact.
//!
//! serde passes no context to a nested value, so the level is in a thread-local variable while a
//! snapshot is encoded or decoded.

use std::cell::Cell;
use std::ops::{Deref, DerefMut};
use std::thread::LocalKey;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{ChecksumHasher, ChecksumInput, Level};

/// A field that a released type has from a level on, such as `Added<{ Level::RULE.0 }, String>`.
///
/// Below that level, it always has its default value, which must add nothing to the size or the
/// checksum of its owner.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Added<const LEVEL: u16, T>(T);

impl<const LEVEL: u16, T> Added<LEVEL, T> {
    /// The value, if it exists at the cluster's present `level`.
    pub fn get_mut(&mut self, level: Level) -> Option<&mut T> {
        (level >= Level(LEVEL)).then_some(&mut self.0)
    }

    /// Whether a format is being written that lacks this field.
    fn is_left_out() -> bool {
        WRITING.get().is_some_and(|level| level < Level(LEVEL))
    }
}

impl<const LEVEL: u16, T> Deref for Added<LEVEL, T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<const LEVEL: u16, T: Serialize + Default + PartialEq> Serialize for Added<LEVEL, T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let is_default = || self.0 == T::default();

        // postcard writes no bytes for a unit.
        if Self::is_left_out() {
            debug_assert!(is_default(), "this format loses a field of level {LEVEL}");
            serializer.serialize_unit()
        } else if WRITING.get().is_none() && is_default() {
            serializer.serialize_unit()
        } else {
            self.0.serialize(serializer)
        }
    }
}

impl<'de, const LEVEL: u16, T: Deserialize<'de> + Default> Deserialize<'de> for Added<LEVEL, T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match READING.get() {
            Some(level) if level >= Level(LEVEL) => T::deserialize(deserializer).map(Self),
            _ => Ok(Self::default()),
        }
    }
}

impl<const LEVEL: u16, T: ChecksumInput + Default + PartialEq> ChecksumInput for Added<LEVEL, T> {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        if self.0 != T::default() {
            self.0.feed(hasher);
        }
    }
}

/// A field that is [`Added`] at level 7, but already has a value at level 6, where a separate
/// section stores it. The checksum of its owner leaves it out. Only `merged` knows such fields, so
/// a new field never has this type.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(transparent, bound = "T: Deserialize<'de> + Default")]
pub struct Merged<T>(Added<MERGED, T>);

impl<T> Deref for Merged<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0.0
    }
}

impl<T> DerefMut for Merged<T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.0.0
    }
}

impl<T: Serialize + Default + PartialEq> Serialize for Merged<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if Added::<MERGED, T>::is_left_out() {
            serializer.serialize_unit()
        } else {
            self.0.serialize(serializer)
        }
    }
}

/// Calls `write`, which then encodes values in the format of a level.
pub(super) fn writing<T>(level: Level, write: impl FnOnce() -> T) -> T {
    with_level(&WRITING, level, write)
}

/// Calls `read`, which then decodes values in the format of a level.
pub(super) fn reading<T>(level: Level, read: impl FnOnce() -> T) -> T {
    with_level(&READING, level, read)
}

/// Encodes a command for the log.
pub(super) fn encode_command(command: &impl Serialize) -> postcard::Result<Vec<u8>> {
    // The frequent commands fit without growing it.
    let buffer = Vec::with_capacity(48);
    writing(Level::OLDEST, || postcard::to_extend(command, buffer))
}

fn with_level<T>(variable: &'static Variable, level: Level, call: impl FnOnce() -> T) -> T {
    /// Restores the variable, also after a panic.
    struct Restore(&'static Variable, Option<Level>);

    impl Drop for Restore {
        fn drop(&mut self) {
            self.0.set(self.1);
        }
    }

    let _restore = Restore(variable, variable.replace(Some(level)));
    call()
}

type Variable = LocalKey<Cell<Option<Level>>>;

// The two variables are separate, because decoding a map encodes its entries to compute their
// checksums.
thread_local! {
    static WRITING: Cell<Option<Level>> = const { Cell::new(None) };
    static READING: Cell<Option<Level>> = const { Cell::new(None) };
}

const MERGED: u16 = Level::MERGED_SECTIONS.0;

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::router::{ChecksummedMap, checksum};

    #[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
    struct Ban {
        by: String,
        reason: Added<7, String>,
        until: u64,
    }

    impl ChecksumInput for Ban {
        fn feed(&self, hasher: &mut ChecksumHasher) {
            hasher.bytes(&encoded(self));
        }
    }

    type Bans = Vec<ChecksummedMap<u64, Ban>>;

    fn ban(reason: &str) -> Ban {
        Ban {
            by: "ann".to_owned(),
            reason: Added(reason.to_owned()),
            until: 9,
        }
    }

    fn bans(reason: &str) -> Bans {
        let mut map = ChecksummedMap::default();
        map.insert(1, ban(reason));
        vec![map]
    }

    fn encoded(value: &impl Serialize) -> Vec<u8> {
        postcard::to_stdvec(value).expect("encodable")
    }

    #[test]
    fn a_nested_field_is_stored_only_from_its_level_on() {
        let released = encoded(&vec![BTreeMap::from([(1_u64, ("ann", 9_u64))])]);
        for (level, reason) in [(6, ""), (7, ""), (7, "spam"), (8, "spam")] {
            let bans = bans(reason);
            let bytes = writing(Level(level), || encoded(&bans));
            assert_eq!(bytes == released, level == 6);

            let read = reading(Level(level), || postcard::from_bytes::<Bans>(&bytes));
            let read = read.expect("readable");
            assert_eq!(read, bans);
            assert_eq!(read[0].checksum(), bans[0].checksum());
        }
    }

    #[test]
    fn a_field_cannot_change_below_its_level() {
        let mut ban = ban("");
        assert!(ban.reason.get_mut(Level(6)).is_none());
        assert!(ban.reason.get_mut(Level(7)).is_some());
    }

    #[test]
    fn only_a_value_that_is_set_changes_checksums() {
        assert_eq!(encoded(&ban("")), encoded(&("ann", 9_u64)));
        assert_ne!(checksum(&ban("spam")), checksum(&ban("")));
        assert_eq!(checksum(&ban("").reason), checksum(&()));
        assert_eq!(checksum(&ban("spam").reason), checksum("spam"));
    }

    #[test]
    fn a_released_command_keeps_its_bytes() {
        let bytes = encode_command(&ban("")).expect("encodable");
        assert_eq!(bytes, encoded(&("ann", 9_u64)));
        assert_eq!(postcard::from_bytes(&bytes), Ok(ban("")));
    }

    #[test]
    #[cfg(debug_assertions)]
    fn a_command_that_would_lose_a_field_is_noticed() {
        assert!(std::panic::catch_unwind(|| encode_command(&ban("spam"))).is_err());
        assert_eq!(WRITING.get(), None);
    }
}
