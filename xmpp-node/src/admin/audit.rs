//! What the log says of an admin request: on what it acts, what it changes there, and its values.
//! It never has a secret.
//!
//! The values are those of the serialized request, so no field can be forgotten.

#[cfg(test)]
mod tests;
mod values;

use xmpp_node_api::admin::Request;

pub(super) use self::values::values;

/// The member, bridge, user, room or domain on which a request acts; `None` if it acts on the node
/// or on the whole cluster.
pub(super) fn object(request: &Request) -> Option<String> {
    request.audit_object().as_deref().map(bounded)
}

/// A summary for the requests whose name does not say what they change. [`values()`] has the
/// details of all requests.
pub(super) fn change(request: &Request) -> Option<String> {
    let change = request.audit_change()?;
    (!change.is_empty()).then(|| bounded(&change))
}

/// A text of a request, which has not been checked yet, as the log may have it.
pub(super) fn bounded(text: &str) -> String {
    abridged(&values::without_credentials(text), MAX_CHARACTERS)
}

/// The whole text, or so many of its characters and an ellipsis.
pub(super) fn abridged(text: &str, characters: usize) -> String {
    match text.char_indices().nth(characters) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

const MAX_CHARACTERS: usize = 1024;
