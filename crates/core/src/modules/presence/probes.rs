//! Probes on behalf of a client: how it learns the presence of a contact (RFC 6121, 4.3).

use super::{Client, is_available, is_offline, send_all, send_to};
use crate::modules::{blocking, reach, roster};
use crate::router::Effects;
use crate::stanza::presence_of;

/// Answers a client's own probe. Without a subscription there is no answer, so a probe does not
/// reveal whether a user exists (RFC 6121, 8.5.1).
pub(super) fn answer_probe(cx: &mut Effects<'_>, to: &str, (session, client): Client<'_>) {
    let Some(user) = client.entity() else { return };
    let contact = to.split('/').next().unwrap_or(to);
    if contact == user.as_str() {
        return send_all(cx, user, (session, client), Some(session));
    }
    if roster::contacts(cx, user, |jid, it| it.to && jid == contact).is_empty() {
        return;
    }

    // A contact who has blocked the user always appears to be offline.
    if is_offline(cx, contact) || blocking::are_apart(cx, client.as_str(), contact) {
        cx.send(
            session,
            presence_of("unavailable", contact, client.as_str()),
        );
    } else {
        probe(cx, contact, (session, client));
    }
}

/// Sends the presence of a contact to a client. A bridge or another server is asked for it.
pub(super) fn probe(cx: &mut Effects<'_>, contact: &str, (session, client): Client<'_>) {
    let own = client.bare_str();
    match cx.local_user(contact) {
        Some(other) => {
            if is_available(cx, other)
                && roster::is_subscribed(cx, own, other)
                && !blocking::are_apart(cx, own, contact)
                && !reach::separates(cx, own, contact)
            {
                send_all(cx, other, (session, client), None);
            }
        }
        None => send_to(cx, contact, &presence_of("probe", client.as_str(), contact)),
    }
}
