//! Roster sets: a client adds, changes or removes a contact (RFC 6121, 2.3 to 2.5).

use super::items::{Contact, Effect, RosterSet};
use super::{THIS, change_contact, check_space, subscriptions, versions};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::{Access, Event};
use crate::modules::shared_roster;
use crate::router::Effects;
use crate::xml::Xml;

pub(super) fn set(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    wanted: &RosterSet,
) -> Result<Xml, StanzaCondition> {
    let jid = wanted.jid.as_str();
    if cx.is_anonymous(user) || jid == user.as_str() && !wanted.remove {
        return Err(StanzaCondition::NotAllowed);
    }
    if wanted.remove {
        return remove(cx, user, jid);
    }
    let text = wanted.name.len() + wanted.groups.iter().map(String::len).sum::<usize>();
    check_space(cx, user, jid)?;
    cx.claim_for(THIS, user, text as u64)?;
    change_contact(cx, user, jid, |contact| {
        contact.name.clone_from(&wanted.name);
        contact.groups.clone_from(&wanted.groups);
        contact.listed = true;
        Effect::default()
    })?;
    versions::push(cx, user, jid);
    Ok(Xml::default())
}

/// Removes a contact. The user and the contact do not see each other's presence any more (RFC 6121,
/// 2.5.2).
pub(super) fn remove(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    jid: &str,
) -> Result<Xml, StanzaCondition> {
    if shared_roster::are_colleagues(cx, user, jid) {
        return Err(StanzaCondition::NotAllowed);
    }
    let contact = cx.user_state(THIS, user).and_then(|it| it.get(jid));
    let old = contact
        .filter(|it| it.listed)
        .ok_or(StanzaCondition::ItemNotFound)?;
    cx.change_user(THIS, user, |roster| roster.put(jid, Contact::default()));
    versions::push(cx, user, jid);
    subscriptions::cancel(cx, user, jid, &old);
    if old.from {
        cx.emit(Event::AccessChanged(user, Access::Revoked(jid)));
    }
    Ok(Xml::default())
}
