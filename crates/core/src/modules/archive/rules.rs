//! Which messages are archived (XEP-0313, 6.1; XEP-0334).

use std::sync::LazyLock;

use memchr::memmem::Finder;

use crate::ns;
use crate::stanza::RoutedStanza;

/// Elements that belong to a conversation also without a body: encrypted content, reactions,
/// corrections, retractions, receipts, markers, calls and invitations.
const CONTENT: [&str; 10] = [
    "urn:xmpp:openpgp:0",
    "urn:xmpp:eme:0",
    ns::REACTIONS,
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
    // Only two hints outweigh a body, and the names of elements cannot be escaped.
    static HINT: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("-store"));
    if message.begins_with_body() && HINT.find(&message.bytes).is_none() {
        return true;
    }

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
            // These elements only ask for a receipt or a marker.
            (_, "request" | "markable") | (None, _) => false,
            (Some(namespace), _) => CONTENT.contains(&namespace),
        };
    }
    is_content
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stanza::Kind;

    #[test]
    fn a_leading_body_yields_to_hints_and_to_another_namespace() {
        for (attribute, rest, expected) in [
            ("id", "", true),
            ("id", "<no-store xmlns='urn:other'/>", true),
            ("id", "<no-store xmlns='urn:xmpp:hint&#115;'/>", false),
            ("id", "<no-permanent-store xmlns='urn:xmpp:hints'/>", false),
            ("xmlns:h", "<h:no-store/>", false),
            ("xmlns:h", "", true),
            ("xmlns", "", false),
        ] {
            let content = format!("<body>a</body>{rest}");
            let message = RoutedStanza::made(Kind::Message, &[(attribute, ns::HINTS)], &content);
            assert_eq!(is_conversation(&message), expected, "{attribute} {rest}");
        }
    }
}
