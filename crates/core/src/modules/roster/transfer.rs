//! Imports and exports a roster.

use super::items::{Contact, Effect, MAX_CONTACTS, MAX_GROUPS, Roster};
use super::{THIS, change_contact, check_space, versions};
use crate::jid::BareJid;
use crate::module::{Access, Event};
use crate::modules::shared_roster;
use crate::router::{ConfigureError, Effects, Level, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::user_list::{MAX_LIST_BYTES, MAX_TEXT_BYTES, Tally};

impl Contact {
    /// The text of its pending request, if that is stored.
    pub fn request(&self) -> Option<RoutedStanza> {
        let (tag_len, bytes) = self.request.clone()?;
        Some(RoutedStanza::restored(Kind::Presence, tag_len, bytes))
    }
}

impl Tally {
    /// Counts a contact of one roster.
    ///
    /// # Errors
    /// The bound that it would exceed.
    pub fn add_contact(&mut self, jid: &str, contact: &Contact) -> Result<(), &'static str> {
        if contact.groups.len() > MAX_GROUPS
            || contact
                .groups
                .iter()
                .chain([&contact.name])
                .any(|it| it.len() > MAX_TEXT_BYTES)
        {
            return Err("a contact may have 32 groups, and names of 1023 bytes");
        }
        let fits = self.add(contact.item_bytes(jid), (MAX_CONTACTS, MAX_LIST_BYTES));
        fits.then_some(())
            .ok_or(xmpp_rules::wire_text::ROSTER_TOO_LARGE)
    }
}

/// Adds contacts. Existing ones are overwritten if `replaces` is set, and skipped otherwise. No
/// subscription request is sent, because the import also brings the roster of the other side.
pub(in crate::modules) fn import(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    contacts: Vec<(String, Contact)>,
    replaces: bool,
) -> Result<(), ConfigureError> {
    for (jid, new) in contacts {
        let old = cx.user_state(THIS, user).and_then(|it| it.get(&jid));
        let new = match &old {
            Some(_) if !replaces => continue,
            // An unlisted contact is only a request, which exports list apart from the item of its
            // sender. That item decides: the request is pending unless the sender is subscribed.
            Some(old) if !new.listed => Contact {
                pending_in: !old.from,
                request: new.request,
                ..old.clone()
            },
            // A pending request that the export lacks stays, because it may have been sent on this
            // server since the last import.
            Some(old) if old.pending_in && !new.from && !new.pending_in => Contact {
                changed: old.changed,
                pending_in: true,
                request: old.request.clone(),
                ..new
            },
            Some(old) => Contact {
                changed: old.changed,
                ..new
            },
            None => new,
        };
        if old.as_ref() == Some(&new) {
            continue;
        }
        if check_space(cx, user, &jid).is_err() {
            return Err(ConfigureError::Full);
        }
        let is_listed = new.listed;
        let is_subscribed = new.from;
        let replace = |contact: &mut Contact| {
            *contact = new;
            Effect::default()
        };
        change_contact(cx, user, &jid, replace).map_err(|_| ConfigureError::Full)?;
        if is_listed {
            versions::push(cx, user, &jid);
        }
        if is_subscribed != old.is_some_and(|it| it.from)
            && cx.level() >= Level::IMPORTED_SUBSCRIBERS
        {
            follow_subscription(cx, user, &jid, is_subscribed);
        }
    }
    Ok(())
}

/// Replaces a contact, or removes it if the new one is empty. The other side does not change: the
/// import has it too.
pub(in crate::modules) fn replace(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    jid: &str,
    new: Contact,
) -> Result<(), ConfigureError> {
    let old = cx
        .user_state(THIS, user)
        .and_then(|it| it.get(jid))
        .unwrap_or_default();
    let is_listed = new.listed;
    let is_subscribed = new.from;
    check_space(cx, user, jid).map_err(|_| ConfigureError::Full)?;
    let replace = |contact: &mut Contact| {
        *contact = new;
        Effect::default()
    };
    change_contact(cx, user, jid, replace).map_err(|_| ConfigureError::Full)?;
    if is_listed || old.listed {
        versions::push(cx, user, jid);
    }
    if is_subscribed != old.from {
        follow_subscription(cx, user, jid, is_subscribed);
    }
    Ok(())
}

/// An import can change the subscribers of a user who is online, whose presence must then follow.
fn follow_subscription(cx: &mut Effects<'_>, user: BareJid<'_>, jid: &str, is_subscribed: bool) {
    // Colleagues see each other regardless of the roster.
    if !cx.sessions_of(user).is_empty() && !shared_roster::are_colleagues(cx, user, jid) {
        let access = match is_subscribed {
            true => Access::Granted(jid),
            false => Access::Revoked(jid),
        };
        cx.emit(Event::AccessChanged(user, access));
    }
}

pub(in crate::modules) fn export(router: &Router, user: BareJid<'_>) -> Vec<(String, Contact)> {
    let all = router
        .user_state(THIS, user)
        .into_iter()
        .flat_map(Roster::iter);
    all.map(|(jid, contact)| (jid.to_owned(), contact))
        .collect()
}
