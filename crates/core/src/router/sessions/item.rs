//! A stanza in a queue, and what a snapshot stores of it.

use std::borrow::Cow;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::copies::SharedText;
use crate::jid::Jid;
use crate::stanza::{Kind, RoutedStanza};

/// The bytes that a queued stanza counts for in addition to its text.
const OVERHEAD: u64 = 96;

/// A stanza in a queue.
///
/// `index` and `offset` identify the stanza, and the node that delivers it writes them into a
/// `<stanza-id/>` (XEP-0359). Repeated deliveries carry the same id. Only messages and presences
/// get one, because an IQ has exactly one child element (RFC 6120, 8.2.3). A repeated IQ is
/// recognised by its `from` and `id`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Item {
    /// The stanza.
    pub stanza: RoutedStanza,
    /// The index of the log entry that brought the stanza.
    pub index: u64,
    /// The offset of the stanza in that entry, from 0.
    pub offset: u32,
    /// When the leader proposed the entry, in milliseconds since 1970 (XEP-0203).
    pub stamp: u64,
    /// Whether this is an accepted stanza, which the ledger counts. False for replies of the
    /// server, and for further copies of a stanza that goes to several resources.
    pub original: bool,
    /// Whether other queues may share its text: see [`Self::new`].
    pub(super) shared: bool,
    /// Whether this accepted stanza came to a client through a service, such as a private message
    /// through a room.
    pub(in crate::router) relayed: bool,
    /// See [`Self::recipient`].
    pub(in crate::router) recipient: Option<Box<Jid>>,
}

impl Item {
    /// An item for a stanza. The position is its index and offset in the log.
    ///
    /// A stanza of the server's own that is sent to nobody is what everybody in a room gets: the
    /// node that delivers it adds the address. So its text may be shared, and its position belongs
    /// to no other text.
    pub(crate) fn new(
        stanza: RoutedStanza,
        position: (u64, u32),
        stamp: u64,
        original: bool,
    ) -> Self {
        let (index, offset) = position;
        Self {
            shared: !original && stanza.to().is_none(),
            relayed: false,
            recipient: None,
            stanza,
            index,
            offset,
            stamp,
            original,
        }
    }

    /// Like [`Self::new`] for what everybody in a room gets. It does not read the start tag again
    /// for each of them.
    pub(crate) fn for_all(stanza: RoutedStanza, (index, offset): (u64, u32), stamp: u64) -> Self {
        #[cfg(feature = "testing")]
        debug_assert_eq!(stanza.to(), None);
        Self {
            stanza,
            index,
            offset,
            stamp,
            original: false,
            shared: true,
            relayed: false,
            recipient: None,
        }
    }

    /// The address that must be written as `to`, if the item is in the queue of a route and shares
    /// its text with other items.
    pub fn recipient(&self) -> Option<&Jid> {
        self.recipient.as_deref()
    }

    /// [`Self::recipient`], or else the `to` of the stanza.
    pub fn to(&self) -> Option<Cow<'_, str>> {
        let recipient = self.recipient().map(|it| Cow::Borrowed(it.as_str()));
        recipient.or_else(|| self.stanza.to())
    }

    /// The text, if other queues may share it.
    pub(crate) fn shared_text(&self) -> Option<SharedText> {
        self.shared.then(|| SharedText {
            position: (self.index, self.offset),
            bytes: self.stanza.bytes.len() as u64,
            overhead: self.cost() - self.stanza.bytes.len() as u64,
        })
    }

    /// Whether this is an accepted IQ whose sender waits for an answer.
    pub(crate) fn is_request(&self) -> bool {
        self.original && self.stanza.kind == Kind::Iq && self.stanza.answerable
    }

    /// The bytes that the item counts for in the limits.
    pub fn cost(&self) -> u64 {
        cost_of(&self.stanza) + self.recipient().map_or(0, |it| it.as_str().len() as u64)
    }

    /// This item with a copy of its text, so that the item does not keep its whole batch in memory.
    pub(crate) fn unpinned(mut self) -> Self {
        self.stanza.bytes = Bytes::copy_from_slice(&self.stanza.bytes);
        self
    }
}

/// The bytes that a stanza counts for in a queue.
pub(crate) fn cost_of(stanza: &RoutedStanza) -> u64 {
    stanza.bytes.len() as u64 + OVERHEAD
}

/// Stands in [`ItemHead::kind`] for a text that an earlier item of the snapshot has.
const REPEATED: u8 = 4;
/// Stands there for [`Item::relayed`], from version 9 on.
const RELAYED: u8 = 8;
/// Stands there for an item with a [recipient](Item::recipient), from level 6 on.
const ADDRESSED: u8 = 16;

/// The part of an item that a snapshot stores in addition to its text.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct ItemHead {
    kind: u8,
    answerable: bool,
    tag_len: u32,
    len: u32,
    index: u64,
    offset: u32,
    stamp: u64,
    original: bool,
}

impl ItemHead {
    /// If `is_repeated` is set, the text of the item does not follow, as an earlier item of the
    /// same position has it.
    pub(crate) fn new(item: &Item, is_repeated: bool) -> Self {
        Self {
            kind: item.stanza.kind as u8
                | if is_repeated { REPEATED } else { 0 }
                | if item.relayed { RELAYED } else { 0 }
                | if item.recipient.is_some() {
                    ADDRESSED
                } else {
                    0
                },
            answerable: item.stanza.answerable,
            tag_len: item.stanza.tag_len,
            len: u32::try_from(item.stanza.bytes.len()).unwrap_or(u32::MAX),
            index: item.index,
            offset: item.offset,
            stamp: item.stamp,
            original: item.original,
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.len as usize
    }

    pub(crate) fn is_repeated(&self) -> bool {
        self.kind & REPEATED != 0
    }

    pub(crate) fn has_recipient(&self) -> bool {
        self.kind & ADDRESSED != 0
    }

    /// The index and the offset of the item.
    pub(crate) fn position(&self) -> (u64, u32) {
        (self.index, self.offset)
    }

    /// Restores the item; `None` if the kind is unknown or the start tag would be longer than the
    /// stanza.
    pub(crate) fn item(self, bytes: Bytes) -> Option<Item> {
        let kind = Kind::from_code(self.kind & !(REPEATED | RELAYED | ADDRESSED))?;
        let stanza = RoutedStanza {
            kind,
            answerable: self.answerable,
            tag_len: self.tag_len,
            bytes,
        };
        let fits = self.tag_len as usize <= stanza.bytes.len();
        fits.then(|| Item {
            relayed: self.kind & RELAYED != 0,
            ..Item::new(stanza, self.position(), self.stamp, self.original)
        })
    }
}
