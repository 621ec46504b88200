//! Which messages are archived (XEP-0313, 6.1; XEP-0334).

use crate::ns;
use crate::stanza::RoutedStanza;

/// Elements that belong to a conversation also without a body: encrypted content, reactions,
/// corrections, retractions, receipts, markers, calls and invitations.
const CONTENT: [&str; 10] = [
    "urn:xmpp:openpgp:0",
    "urn:xmpp:eme:0",
    "urn:xmpp:reactions:0",
    "urn:xmpp:message-correct:0",
    "urn:xmpp:message-retract:1",
    "urn:xmpp:fasten:0",
    ns::RECEIPTS,
    ns::CHAT_MARKERS,
    "urn:xmpp:jingle-message:0",
    ns::CONFERENCE,
];

/// Whether a message belongs into the archive of a user.
pub(in crate::modules) fn is_personal(message: &RoutedStanza) -> bool {
    !matches!(
        message.stanza_type().as_deref(),
        Some("groupchat" | "headline" | "error")
    ) && is_conversation(message)
}

/// Whether the content of a message is worth keeping, and its sender allows that.
pub(in crate::modules) fn is_conversation(message: &RoutedStanza) -> bool {
    let mut is_content = false;
    for child in message.children() {
        is_content |= match (child.namespace(), child.name) {
            (Some(ns::HINTS), "no-store" | "no-permanent-store") => return false,
            (None, "body" | "subject") | (Some(ns::HINTS), "store") => true,
            (Some(ns::MUC_USER), "x") => child.child("invite").is_some(),
            // Without a payload, it only keeps a session of OMEMO going.
            (Some("eu.siacs.conversations.axolotl" | "urn:xmpp:omemo:2"), _) => {
                child.child("payload").is_some()
            }
            // These only ask for a receipt or a marker.
            (_, "request" | "markable") | (None, _) => false,
            (Some(namespace), _) => CONTENT.contains(&namespace),
        };
    }
    is_content
}
