//! Moves subscriptions and roster items to the new JID of a renamed user.
//!
//! A rename never fails because a roster is full, so a longer name can take a roster slightly
//! beyond its bound.

use super::items::{Contact, Subscription};
use super::versions::{self, Version};
use super::{THIS, subscriptions};
use crate::jid::{BareJid, Jid};
use crate::module::{Access, Event, Renames};
use crate::router::Effects;

/// Updates the roster of a renamed user, and the lists of its contacts.
pub(super) fn tell_contacts(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
    // A client may know a version of a former user with the new name.
    let version = Version(cx.position());
    let Some(roster) = cx.change_user(THIS, new, |roster| {
        roster.put(new.as_str(), Contact::default());
        (roster.version, roster.last_removal) = (version, version);
        roster.clone()
    }) else {
        return;
    };
    let mut renames = Renames::default();
    renames.insert(old, new);
    for (jid, mut contact) in roster.iter() {
        readdress_request(&mut contact, jid, new.as_str());
        if Jid::from_normalized(jid).is_ok_and(|it| !cx.is_local(it.domain())) {
            subscribe_again(cx, (old, new), jid, &mut contact);
        }
        let is_subscribed = contact.from;
        cx.change_user(THIS, new, |roster| roster.put(jid, contact));
        if let Some(user) = cx.local_user(jid) {
            cx.emit(Event::Renamed(user, &renames));
            if is_subscribed {
                cx.emit(Event::AccessChanged(new, Access::Granted(jid)));
            }
        }
    }
}

/// A bridge or another server keeps its own side of a subscription. So the old JID cancels it, and
/// the new one asks for it and approves it in advance.
fn subscribe_again(
    cx: &mut Effects<'_>,
    (old, new): (BareJid<'_>, BareJid<'_>),
    jid: &str,
    contact: &mut Contact,
) {
    subscriptions::cancel(cx, old, jid, contact);
    contact.pending_out |= contact.to;
    contact.approved |= contact.from;
    (contact.to, contact.from, contact.pending_in) = (false, false, false);
    contact.request = None;
    if contact.pending_out {
        subscriptions::send_for(cx, new, jid, Subscription::Subscribe);
    }
}

/// Moves the items that the roster of `owner` has for renamed users.
pub(super) fn move_items(cx: &mut Effects<'_>, owner: BareJid<'_>, renames: &Renames) {
    let Some(roster) = cx.user_state(THIS, owner) else {
        return;
    };
    let item = |old: &str| Some((renames.new_jid(old)?, roster.get(old)?, old.to_owned()));
    // The shorter list is searched in the longer one.
    let items: Vec<_> = match renames.len() < roster.len() {
        true => renames.old_jids().filter_map(item).collect(),
        false => roster
            .all_flags()
            .filter_map(|(jid, _)| item(jid))
            .collect(),
    };
    for (new, mut contact, old) in items {
        readdress_request(&mut contact, &new, owner.as_str());
        let is_listed = contact.listed;
        cx.change_user(THIS, owner, |roster| {
            roster.put(&old, Contact::default());
            if let Some(existing) = roster.get(&new) {
                merge(&mut contact, existing);
            }
            roster.put(&new, contact);
        });
        if is_listed {
            versions::push(cx, owner, &old);
            versions::push(cx, owner, &new);
        }
    }
}

/// Adds what the owner had already stored under the new JID.
fn merge(contact: &mut Contact, existing: Contact) {
    if contact.name.is_empty() {
        contact.name = existing.name;
    }
    if contact.groups.is_empty() {
        contact.groups = existing.groups;
    }
    contact.listed |= existing.listed;
    contact.approved |= existing.approved;
    contact.to |= existing.to;
    contact.from |= existing.from;
    contact.pending_out = (contact.pending_out || existing.pending_out) && !contact.to;
    contact.pending_in = (contact.pending_in || existing.pending_in) && !contact.from;
    let request = contact.request.take().or(existing.request);
    contact.request = request.filter(|_| contact.pending_in);
    contact.changed = contact.changed.max(existing.changed);
}

fn readdress_request(contact: &mut Contact, from: &str, to: &str) {
    if let Some(request) = contact.request() {
        contact.keep_request(&request.readdressed(from, to));
    }
}
