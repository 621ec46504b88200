//! Reads the ids of a message, and those by which it refers to other messages. Has no side effects.

use crate::modules::muc;
use crate::modules::store::Row;
use crate::ns;
use crate::tag::{Child, parsed};

/// The longest id of a message. Longer ones are ignored.
pub(in crate::modules) const MAX_ID_BYTES: usize = 256;

/// What a message says about itself and others. The sender chooses all of it, except that a local
/// room writes the last three fields of its messages.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct References {
    /// The attribute `id`.
    pub id: Option<String>,
    /// The `origin-id` (XEP-0359), or else the attribute `id`.
    pub origin_id: Option<String>,
    /// The message that it corrects (XEP-0308).
    pub corrects: Option<String>,
    /// The message that it retracts (XEP-0424).
    pub retracts: Option<String>,
    /// The message that it answers (XEP-0461).
    pub replies_to: Option<String>,
    /// The message that it reacts to (XEP-0444).
    pub reacts_to: Option<String>,
    /// All reactions of the sender to the message `reacts_to`.
    pub reactions: Vec<String>,
    /// The message up to which the sender has read (XEP-0333).
    pub displayed: Option<String>,
    /// The message that the sender has received (XEP-0184, XEP-0333).
    pub received: Option<String>,
    /// The occupant id of the author (XEP-0421).
    pub occupant_id: Option<String>,
    /// The JID of the author, in the archive of a room that shows addresses.
    pub real_jid: Option<String>,
    /// The occupant id of the moderator who has removed a message (XEP-0425).
    pub moderator_id: Option<String>,
}

impl References {
    /// The references in a stanza.
    pub fn of(stanza: &[u8]) -> Self {
        let mut all = Self::default();
        let Some(message) = str::from_utf8(stanza).ok().and_then(parsed) else {
            return all;
        };

        all.id = id_of(&message);
        for child in message.children() {
            all.read(&child);
        }
        if all.origin_id.is_none() {
            all.origin_id.clone_from(&all.id);
        }
        all
    }

    /// Whether an occupant has written the message in this row, and nothing tells who that was.
    pub fn lacks_author(&self, row: &Row) -> bool {
        let has_own_id = (self.occupant_id.as_deref()).is_some_and(muc::is_own_occupant_id);
        row.peer.contains('/') && self.real_jid.is_none() && !has_own_id
    }

    /// The first element of each kind counts.
    fn read(&mut self, child: &Child<'_>) {
        if self.moderator_id.is_none() && matches!(child.name, "retract" | "retracted") {
            let occupant = child
                .child("moderated")
                .and_then(|it| it.child("occupant-id"));
            self.moderator_id = occupant.and_then(|it| id_of(&it));
        }

        let field = match (child.namespace().unwrap_or_default(), child.name) {
            (ns::STANZA_ID, "origin-id") => &mut self.origin_id,
            (ns::OCCUPANT_ID, "occupant-id") => &mut self.occupant_id,
            ("urn:xmpp:message-correct:0", "replace") => &mut self.corrects,
            ("urn:xmpp:reply:0", "reply") => &mut self.replies_to,
            (ns::CHAT_MARKERS, "displayed") => &mut self.displayed,
            (ns::CHAT_MARKERS | ns::RECEIPTS, "received") => &mut self.received,
            _ if is_retraction(child) => &mut self.retracts,
            (ns::REACTIONS, "reactions") if self.reacts_to.is_none() => {
                let reactions = child.children().filter(|it| it.name == "reaction");
                self.reactions = reactions.map(|it| it.text()).collect();
                &mut self.reacts_to
            }
            (ns::MUC_USER, "x") if self.real_jid.is_none() => {
                let jid = child.child("item").and_then(|it| it.value("jid"));
                self.real_jid = jid.map(String::from);
                return;
            }
            _ => return,
        };

        if field.is_none() {
            *field = id_of(child);
        }
    }
}

/// Whether the child of a message retracts another message, by version 0.3 or 0.4 of XEP-0424.
pub(in crate::modules) fn is_retraction(child: &Child<'_>) -> bool {
    child.is("retract", ns::RETRACT[1])
        || child.is("apply-to", ns::FASTEN)
            && child.children().any(|it| it.is("retract", ns::RETRACT[0]))
}

/// The attribute `id`, unless it is empty or too long.
pub(in crate::modules) fn id_of(element: &Child<'_>) -> Option<String> {
    let id = element.value("id");
    id.filter(|it| (1..=MAX_ID_BYTES).contains(&it.len()))
        .map(String::from)
}
