//! What the journal says to a store.

use std::fmt;
use std::hash::Hasher as _;
use std::str::FromStr;

use bytes::Bytes;
use serde::de::Visitor;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use siphasher::sip::SipHasher24;
use xmpp_protocol::tag::parsed;

/// The bytes that a record counts for, besides the texts of its row.
const OVERHEAD: u64 = 128;

/// One change of a store.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// The record's position in the journal.
    pub number: u64,
    /// The change.
    pub change: Change,
}

/// What a record does. An erasure concerns only the rows of earlier records.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// Adds a row, whose id no other row of its collection has.
    Put(Collection, Row),
    /// Erases the rows with this time whose tags are in this range, both ends included.
    Erase(Collection, RowId, u64),
    /// Erases all rows of a collection, which gets no more.
    EraseAll(Collection),
    /// Erases all rows of this content whose time is lower.
    Expire(Content, u64),
    /// Replaces the message with the id of this tombstone, if it exists. The row keeps its number,
    /// and so its place. It needs
    /// [`TOMBSTONES_IN_PLACE`](crate::Level::TOMBSTONES_IN_PLACE).
    Replace(Collection, Row),
}

/// What the rows of a collection are.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub enum Content {
    /// The archive of a user or a room.
    #[default]
    Messages,
    /// Items of PEP, and vCards.
    Items,
    /// Parts of uploaded files.
    Files,
    /// The events of an application. It needs [`EVENTS`](crate::Level::EVENTS).
    Events,
    /// The index of what messages refer to. It needs [`REFERENCES`](crate::Level::REFERENCES).
    References,
}

/// The rows of one content that one user or room has. They are ordered by the time of their ids,
/// then by the numbers of their records.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Collection {
    /// What the collection's rows are.
    pub content: Content,
    /// The collection's number, which no other collection of any content ever has.
    pub number: u64,
}

/// A row.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    /// The row's id.
    pub id: RowId,
    /// The JID of the other party, or what else its module selects by.
    pub peer: String,
    /// The row's content.
    pub data: Data,
}

/// The id of a row. Its time finds the row without a second index, and its tag makes it
/// unpredictable.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct RowId {
    /// When the row was accepted: an era and the [time of day](super::time_of_day); below 2^48.
    pub time: u64,
    /// Tells the rows of one time apart.
    pub tag: u64,
}

/// Bytes that are encoded as a whole.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Data(pub Bytes);

impl Record {
    /// The bytes that it counts for.
    pub fn size(&self) -> u64 {
        match &self.change {
            Change::Put(_, row) | Change::Replace(_, row) => {
                OVERHEAD + (row.peer.len() + row.data.0.len()) as u64
            }
            Change::Erase(..) | Change::EraseAll(_) | Change::Expire(..) => OVERHEAD,
        }
    }
}

impl Change {
    /// Erases one row.
    pub const fn erase(collection: Collection, id: RowId) -> Self {
        Self::Erase(collection, id, id.tag)
    }

    /// Whether the change writes a tombstone. A store that is read again can return such a record
    /// under the number that had the message.
    pub fn is_tombstone(&self) -> bool {
        let (Self::Put(of, row) | Self::Replace(of, row)) = self else {
            return false;
        };

        let text = str::from_utf8(&row.data.0)
            .ok()
            .filter(|_| of.content == Content::Messages);
        text.and_then(parsed)
            .is_some_and(|it| it.child("retracted").is_some())
    }

    /// Whether the change erases a row that an earlier record has added.
    pub fn erases(&self, collection: Collection, id: RowId) -> bool {
        match *self {
            Self::Put(..) | Self::Replace(..) => false,
            Self::Erase(of, first, last) => {
                of == collection && id.time == first.time && (first.tag..=last).contains(&id.tag)
            }
            Self::EraseAll(of) => of == collection,
            Self::Expire(content, time) => content == collection.content && id.time < time,
        }
    }
}

impl RowId {
    /// In place of a time, it stands for the last row of any time that has the tag. Queries find
    /// that more slowly.
    pub const ANY_TIME: u64 = (1 << 48) - 1;

    /// Stands for the row that another server has given this id.
    pub fn foreign(id: &str) -> Self {
        let mut hasher = SipHasher24::new();
        hasher.write(&(id.len() as u64).to_le_bytes());
        hasher.write(id.as_bytes());
        Self {
            time: Self::ANY_TIME,
            tag: hasher.finish(),
        }
    }

    /// Whether this id in a query stands for a row that has that one.
    pub fn names(self, row: Self) -> bool {
        self.tag == row.tag && [row.time, Self::ANY_TIME].contains(&self.time)
    }
}

impl fmt::Display for RowId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:012x}{:016x}", self.time, self.tag)
    }
}

impl FromStr for RowId {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let is_id = text.len() == 28
            && text
                .bytes()
                .all(|it| matches!(it, b'0'..=b'9' | b'a'..=b'f'));
        let both = u128::from_str_radix(text, 16)
            .ok()
            .filter(|_| is_id)
            .ok_or(())?;
        Ok(Self {
            time: (both >> 64) as u64,
            tag: both as u64,
        })
    }
}

impl Data {
    /// A copy, which keeps no entry of the log in memory.
    pub fn copied(bytes: &[u8]) -> Self {
        Self(Bytes::copy_from_slice(bytes))
    }
}

impl Serialize for Data {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for Data {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Copying;

        impl Visitor<'_> for Copying {
            type Value = Data;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("bytes")
            }

            fn visit_bytes<E>(self, bytes: &[u8]) -> Result<Data, E> {
                Ok(Data::copied(bytes))
            }
        }

        // The reader of a snapshot cannot lend its bytes.
        deserializer.deserialize_byte_buf(Copying)
    }
}
