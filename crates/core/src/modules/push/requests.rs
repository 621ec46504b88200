//! A client enables or disables notifications (XEP-0357, 5 and 6).

use super::extensions::Extensions;
use super::registration::Registration;
use super::{
    MAX_LEVEL_5_REGISTRATION_BYTES, MAX_REGISTRATION_BYTES, MAX_REGISTRATIONS, THIS, of, refusals,
    remove, silenced,
};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::Iq;
use crate::router::{Effects, Level};
use crate::stanza::RoutedStanza;

pub(super) fn enable(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    iq: &Iq<'_>,
    extensions: Extensions,
) -> Result<(), StanzaCondition> {
    let client = cx.jid_of(iq.sender).ok_or(StanzaCondition::BadRequest)?;
    let mut new = Registration::read(
        iq.stanza,
        cx.state(THIS).last_number + 1,
        client.resource().unwrap_or_default(),
    )?;
    new.set_extensions(extensions);
    let is_current = cx.level() >= Level::PUSH_EXTENSIONS;
    if iq.stanza.bytes.len()
        > if is_current {
            MAX_REGISTRATION_BYTES
        } else {
            MAX_LEVEL_5_REGISTRATION_BYTES
        }
    {
        return Err(StanzaCondition::NotAcceptable);
    }
    refusals::check(cx, user.domain(), &new.service)?;

    let is_same = |old: &Registration| old.service == new.service && old.node == new.node;
    let old = of(cx, user).iter().find(|it| is_same(it));
    // Apps register at each login, which removes no alert.
    if let Some((old, kept)) = old.zip(new.catch_up.get_mut(cx.level())) {
        kept.clone_from(&old.catch_up);
        kept.due = None;
    }
    if let Some(tracking) = new.tracking.get_mut(cx.level()) {
        tracking.session = Some(iq.sender);
        tracking.last = old.and_then(|it| it.tracking.last.clone());
    }
    let growth = new.size().saturating_sub(old.map_or(0, Registration::size));
    if old.is_none() || is_current && growth > 0 {
        cx.claim_for(THIS, user, growth)?;
    }

    if let Some(extensions) = new.extensions() {
        silenced::on_enable(cx, iq.sender, &client, extensions);
    }
    remove(cx, user, is_same);
    let oldest = of(cx, user)
        .first()
        .filter(|_| of(cx, user).len() >= MAX_REGISTRATIONS)
        .map(|it| it.number);
    remove(cx, user, |it| Some(it.number) == oldest);
    cx.change_state(THIS, |it| {
        it.last_number = new.number;
        it.users.insert(new.number, user.to_string());
    });
    cx.change_user(THIS, user, |it| it.all.push(new));
    Ok(())
}

pub(super) fn disable(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    request: &RoutedStanza,
) -> Result<(), StanzaCondition> {
    let Registration { service, node, .. } = Registration::read(request, 0, "")?;
    remove(cx, user, |it| {
        it.service == service && (node.is_none() || it.node == node)
    });
    Ok(())
}
