//! Slots, from their grant until the file is whole, the URL for the bucket is signed, or they
//! expire.
//!
//! Bounds: [`MAX_USER_SLOTS`], [`MAX_ATTEMPTS`], [`SLOT_SECONDS`] and [`MAX_DURATION`].

use serde::{Deserialize, Serialize};

use super::service::NS;
use super::{FileId, Head, THIS, Uploads, takes_part, uploads, usage};
use crate::error::StanzaCondition;
use crate::module::{Envelope, Outcome};
use crate::modules::store::{self, Data};
use crate::router::{ConfigureError, Effects, SessionId};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::{Xml, element};

/// How long a slot waits for its PUT, and after that for each part (XEP-0363, 7).
pub const SLOT_SECONDS: u64 = 300;
/// How often the PUT of a slot may begin.
pub const MAX_ATTEMPTS: u8 = 15;
/// The most slots of one user or bridge. Clients ask for those of a whole album at once.
pub(super) const MAX_USER_SLOTS: usize = 128;
/// The longest life of a slot, in milliseconds. It must end before its day expires.
pub(in crate::modules) const MAX_DURATION: u64 = 6 * 3_600_000;
/// How long a request waits for its signature, in milliseconds.
const SIGNING_TIMEOUT: u64 = 20_000;
/// The time between two searches for expired slots, in milliseconds.
const SEARCH_INTERVAL: u64 = 10_000;
/// The bytes that a slot counts for, besides its texts.
const SLOT_BYTES: usize = 256;

/// A slot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Slot {
    /// The file that it waits for.
    pub head: Head,
    /// The bare JID of a user, or the domain of a bridge.
    owner: String,
    /// The parts of the present attempt.
    parts: u16,
    until: u64,
    /// The session that waits for the signature, and its IQ.
    request: Option<(SessionId, u32, Data)>,
}

impl Slot {
    fn size(&self) -> u64 {
        let request = self.request.as_ref().map_or(0, |(.., it)| it.0.len());
        let content_type = self.head.content_type.as_ref().map_or(0, String::len);
        (SLOT_BYTES + self.owner.len() + self.head.name.len() + content_type + request) as u64
    }

    fn prolong(&mut self, file: FileId, now: u64) {
        self.until = self
            .until
            .max(now + SLOT_SECONDS * 1000)
            .min(file.time + MAX_DURATION);
    }

    fn reply(
        &self,
        cx: &mut Effects<'_>,
        reply: impl FnOnce(RoutedStanza) -> Option<RoutedStanza>,
    ) {
        if let Some((session, tag_len, bytes)) = &self.request
            && let Some(reply) = reply(RoutedStanza::restored(Kind::Iq, *tag_len, bytes.0.to_vec()))
        {
            cx.send(*session, reply);
        }
    }
}

impl Uploads {
    pub(super) fn end_slot(&mut self, file: FileId) -> Option<Slot> {
        let slot = self.slots.remove(&file)?;
        self.slot_bytes -= slot.size();
        Some(slot)
    }

    /// The payload of the answer with a slot.
    fn offer(&self, file: FileId, head: &Head, signed: Option<&str>) -> Xml {
        let base = self.settings.as_ref().map_or("", |it| &it.url);
        let get = self.keys.url(base, file, head);
        let put = signed.map_or_else(
            || format!("{get}?{}", self.keys.put_query(file)),
            str::to_owned,
        );
        element("slot").ns(NS).children([
            element("put").attr("url", put).empty(),
            element("get").attr("url", get).empty(),
        ])
    }
}

/// Adds a slot, whose bytes are counted already.
pub(super) fn grant(
    cx: &mut Effects<'_>,
    envelope: &Envelope<'_>,
    owner: &str,
    file: FileId,
    head: Head,
) -> Outcome {
    let (outcome, request, wait) = if head.in_bucket {
        let request = (
            envelope.sender,
            envelope.stanza.tag_len,
            Data::copied(&envelope.stanza.bytes),
        );
        (Outcome::Handled, Some(request), SIGNING_TIMEOUT)
    } else {
        (
            Outcome::Result(uploads(cx).offer(file, &head, None)),
            None,
            SLOT_SECONDS * 1000,
        )
    };
    let owner = owner.to_owned();
    let until = cx.now() + wait;
    let slot = Slot {
        head,
        owner,
        parts: 0,
        until,
        request,
    };
    cx.change_state(THIS, |it| {
        it.slots_due = if it.slots.is_empty() {
            until
        } else {
            it.slots_due.min(until)
        };
        it.slot_bytes += slot.size();
        it.slots.insert(file, slot);
    });
    outcome
}

pub(super) fn begin(cx: &mut Effects<'_>, file: FileId, attempt: u8) -> Result<(), ConfigureError> {
    let now = cx.now();
    let parts = cx.change_state(THIS, |it| {
        let slot = it.slots.get_mut(&file).filter(|it| !it.head.in_bucket);
        let slot = slot.ok_or(ConfigureError::Unknown)?;
        // A node that was cut off must not end a later attempt when it comes back.
        if attempt != slot.head.attempt + 1 || attempt > MAX_ATTEMPTS {
            return Err(ConfigureError::Changed);
        }
        slot.head.attempt = attempt;
        slot.prolong(file, now);
        Ok(std::mem::take(&mut slot.parts))
    })?;
    if parts > 0 {
        store::append(cx, file.erase_parts(attempt - 1));
    }
    Ok(())
}

pub(super) fn take_part(
    cx: &mut Effects<'_>,
    file: FileId,
    (attempt, index): (u8, u16),
    data: Data,
) -> Result<(), ConfigureError> {
    let now = cx.now();
    let has_space = takes_part(cx);
    let finished = cx.change_state(THIS, |it| {
        let slot = it.slots.get_mut(&file).ok_or(ConfigureError::Unknown)?;
        let expected = (slot.head.attempt, slot.parts, slot.head.part_bytes(index));
        if (attempt, index, data.0.len()) != expected || attempt == 0 || index == u16::MAX {
            return Err(ConfigureError::Changed);
        }
        if !has_space {
            return Err(ConfigureError::Full);
        }
        slot.parts += 1;
        slot.prolong(file, now);
        it.parts += 1;
        let is_last = slot.head.part_bytes(slot.parts) == 0;
        Ok(is_last.then(|| it.end_slot(file)).flatten())
    })?;
    store::append(cx, file.put_part(attempt, index, data));
    if let Some(slot) = finished {
        store::append(cx, file.put_head(&slot.head));
    }
    Ok(())
}

pub(super) fn sign(cx: &mut Effects<'_>, file: FileId, url: &str) -> Result<(), ConfigureError> {
    let slot = cx.change_state(THIS, |it| {
        it.slots.get(&file).filter(|it| it.head.in_bucket)?;
        it.end_slot(file)
    });
    let slot = slot.ok_or(ConfigureError::Unknown)?;
    store::append(cx, file.put_head(&slot.head));
    let offer = uploads(cx).offer(file, &slot.head, Some(url));
    slot.reply(cx, |request| request.result_reply(&offer));
    Ok(())
}

/// Gives the slots of a renamed user its new JID.
pub(super) fn rename_owner(cx: &mut Effects<'_>, owner: &str) {
    let Some(collection) = usage::of(cx, owner).and_then(|it| it.collection) else {
        return;
    };
    cx.change_state(THIS, |it| {
        for (_, slot) in it.slots.range_mut(FileId::all_of(collection.number)) {
            it.slot_bytes -= slot.size();
            owner.clone_into(&mut slot.owner);
            it.slot_bytes += slot.size();
        }
    });
}

/// Ends a slot, erases its parts, and gives its bytes back to the quotas.
fn abandon(cx: &mut Effects<'_>, file: FileId) -> Option<Slot> {
    let slot = cx.change_state(THIS, |it| it.end_slot(file))?;
    if slot.parts > 0 {
        store::append(cx, file.erase_parts(slot.head.attempt));
    }
    usage::give_back(cx, &slot.owner, file, &slot.head);
    Some(slot)
}

/// Ends all slots of a user, also those whose upload has begun.
pub(super) fn revoke(cx: &mut Effects<'_>, owner: &str) {
    let Some(collection) = usage::of(cx, owner).and_then(|it| it.collection) else {
        return;
    };

    let slots = uploads(cx).slots.range(FileId::all_of(collection.number));
    for file in slots.map(|(file, _)| *file).collect::<Vec<_>>() {
        abandon(cx, file);
    }
}

/// Ends the slots whose time is over.
pub(super) fn expire(cx: &mut Effects<'_>) {
    let state = uploads(cx);
    let now = cx.now();
    if state.slots.is_empty() || now < state.slots_due {
        return;
    }
    let over = state.slots.iter().filter(|(_, it)| it.until <= now);
    for file in over.map(|(file, _)| *file).collect::<Vec<_>>() {
        let Some(slot) = abandon(cx, file) else {
            continue;
        };
        let text = Some("the server cannot sign a URL for its bucket");
        slot.reply(cx, |it| {
            it.error_reply(StanzaCondition::ResourceConstraint, text)
        });
    }
    cx.change_state(THIS, |it| {
        let next = it.slots.values().map(|it| it.until).min();
        it.slots_due = next.unwrap_or(0).max(now + SEARCH_INTERVAL);
    });
}
