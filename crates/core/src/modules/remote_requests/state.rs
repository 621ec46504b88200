//! The requests of each client that are open or held, and the times at which clients are reviewed.

use std::ops::Bound;

use serde::{Deserialize, Serialize};

use super::window::Request;
use super::{THIS, bare_of};
use crate::module::Stored;
use crate::router::{
    ChecksumHasher, ChecksumInput, ChecksummedMap, Effects, LargeMap, Router, SessionId, Shared,
    checksum, checksum_numbers,
};
use crate::stanza::{Kind, RoutedStanza};

/// The bytes that an entry counts for in addition to its text.
const OVERHEAD: u64 = 64;

/// The requests of one client.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Requests(Option<Shared<Lists>>);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Lists {
    /// The open requests, by [`key_of`].
    pub(super) open: ChecksummedMap<String, Open>,
    /// The held stanzas, by numbers that rise.
    pub(super) held: ChecksummedMap<u64, WaitingStanza>,
    /// Until when the presence of contacts counts as an answer, or 0.
    pub(super) presence_until: u64,
    /// The client's time in [`Reviews`].
    pub(super) review: Option<u64>,
    /// Whether a held stanza is being routed, which must not be held again.
    pub(super) is_sending: bool,
    bytes: u64,
}

/// A request that was sent, and whose answer is not complete.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Open {
    pub(super) weight: u32,
    pub(super) sent: u64,
    pub(super) until: u64,
}

/// A stanza that waits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct WaitingStanza {
    pub(super) to: String,
    pub(super) request: Request,
    tag_len: u32,
    bytes: Vec<u8>,
}

/// The clients whose held stanzas may become ready without an event.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Reviews(LargeMap<Review, ()>);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Review(u64, SessionId);

impl Lists {
    /// The open requests to a bare JID and its resources.
    pub(super) fn open_at<'a>(
        &'a self,
        bare: &str,
    ) -> impl Iterator<Item = (&'a String, &'a Open)> + use<'a> {
        let prefix = key_of(bare, None);
        let start = (Bound::Included(prefix.as_str()), Bound::Unbounded);
        let later = self.open.range::<str, _>(start);
        later.take_while(move |(key, _)| key.starts_with(&prefix))
    }

    pub(super) fn put_open(&mut self, key: String, new: Option<Open>) {
        self.bytes -= self.open.remove(&key).map_or(0, |_| Open::size(&key));
        if let Some(new) = new {
            self.bytes += Open::size(&key);
            self.open.insert(key, new);
        }
    }

    pub(super) fn hold(&mut self, held: WaitingStanza) {
        let number = self.held.keys().next_back().map_or(0, |it| it + 1);
        self.bytes += held.size();
        self.held.insert(number, held);
    }

    pub(super) fn take(&mut self, number: u64) -> Option<WaitingStanza> {
        let held = self.held.remove(&number)?;
        self.bytes -= held.size();
        Some(held)
    }

    pub(super) fn drop_presences(&mut self) {
        let held = self.held.iter();
        let presences = held.filter(|(_, it)| it.request.kind() == Kind::Presence);
        for number in presences.map(|it| *it.0).collect::<Vec<_>>() {
            self.take(number);
        }
    }
}

impl Open {
    pub(super) const fn size(key: &str) -> u64 {
        OVERHEAD + key.len() as u64
    }
}

impl WaitingStanza {
    pub(super) fn new(to: &str, request: Request, stanza: &RoutedStanza) -> Self {
        Self {
            to: to.to_owned(),
            request,
            tag_len: stanza.tag_len,
            bytes: stanza.bytes.to_vec(),
        }
    }

    pub(super) fn into_stanza(self) -> RoutedStanza {
        RoutedStanza::restored(self.request.kind(), self.tag_len, self.bytes)
    }

    pub(super) const fn size(&self) -> u64 {
        OVERHEAD + (self.to.len() + self.bytes.len()) as u64
    }

    /// The JID to which no stanza may overtake this one. A bare JID includes its resources, so a
    /// join stands before all for its room.
    pub(super) fn scope(&self) -> &str {
        match self.request.kind() {
            Kind::Presence => bare_of(&self.to),
            Kind::Iq | Kind::Message => &self.to,
        }
    }

    pub(super) fn precedes(&self, to: &str) -> bool {
        [to, bare_of(to)].contains(&self.scope())
    }
}

impl Reviews {
    pub(super) fn deadline(&self) -> Option<u64> {
        self.0.iter().next().map(|(review, ())| review.0)
    }

    pub(super) fn first_due(&self, now: u64) -> Option<SessionId> {
        let (Review(time, client), ()) = self.0.iter().next()?;
        (*time <= now).then_some(*client)
    }
}

/// The key of an IQ with this `id` to a bare JID or its resources. Without an `id`, it is the key
/// of a join.
pub(super) fn key_of(bare: &str, id: Option<&str>) -> String {
    match id {
        Some(id) => format!("{bare}/{:x}", checksum(id)),
        None => format!("{bare}/"),
    }
}

pub(super) fn lists(router: &Router, client: SessionId) -> Option<&Lists> {
    router.session_state(THIS, client)?.0.as_deref()
}

pub(super) fn change<T>(
    cx: &mut Effects<'_>,
    client: SessionId,
    change: impl FnOnce(&mut Lists) -> T,
) -> Option<T> {
    cx.change_session(THIS, client, |Requests(lists)| {
        let done = change(lists.get_or_insert_default().to_mut());
        lists.take_if(|it| **it == Lists::default());
        done
    })
}

/// Replaces the time at which a client is reviewed.
pub(super) fn schedule(cx: &mut Effects<'_>, client: SessionId, new: Option<u64>) {
    let old = change(cx, client, |it| std::mem::replace(&mut it.review, new));
    cx.change_state(THIS, |Reviews(all)| {
        if let Some(time) = old.flatten() {
            all.remove(&Review(time, client));
        }
        if let Some(time) = new {
            all.insert(Review(time, client), ());
        }
    });
}

pub(super) fn clear(cx: &mut Effects<'_>, client: SessionId) {
    if lists(cx, client).is_some() {
        schedule(cx, client, None);
        change(cx, client, std::mem::take);
    }
}

impl Stored for Requests {
    fn size(&self) -> u64 {
        self.0.as_ref().map_or(0, |it| it.bytes)
    }

    fn checksum(&self) -> u64 {
        self.0.as_ref().map_or(0, |it| {
            checksum_numbers([it.open.checksum(), it.held.checksum(), it.presence_until])
        })
    }
}

impl Stored for Reviews {
    /// The held stanzas are charged for it.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.0.checksum()
    }
}

impl ChecksumInput for Open {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        for number in [self.weight.into(), self.sent, self.until] {
            hasher.number(number);
        }
    }
}

impl ChecksumInput for WaitingStanza {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(&self.bytes);
    }
}

impl ChecksumInput for Review {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(self.0);
        hasher.bytes(&self.1.0.to_le_bytes());
    }
}
