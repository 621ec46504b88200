//! Whether a message in a room mentions a user. It folds case, so `apply` must not use it.

use crate::jid::Jid;
use crate::tag::Child;

/// Whether this child of a message is a body with the user's name as a word, or a reference to the
/// user (XEP-0372).
pub(super) fn mentions(child: &Child<'_>, user: &Jid) -> bool {
    if child.name == "body" {
        let body = child.text().to_lowercase();
        return user.local().is_some_and(|it| has_word(&body, it));
    }

    child.is("reference", "urn:xmpp:reference:0")
        && child
            .value("uri")
            .is_some_and(|it| it.strip_prefix("xmpp:") == Some(user.as_str()))
}

fn has_word(text: &str, word: &str) -> bool {
    text.match_indices(word).any(|(at, _)| {
        !text[..at].ends_with(char::is_alphanumeric)
            && !text[at + word.len()..].starts_with(char::is_alphanumeric)
    })
}
