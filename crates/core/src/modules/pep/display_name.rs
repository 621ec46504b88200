//! Shows a user's display name where apps look for a name, unless the user has chosen another.
//!
//! Everybody can read a stored vCard, while a directory's names are not public. So the name is
//! added only to the answers for those who know the user.

use super::directory::entry_size;
use super::profile::{CARD, inline, put_card};
use super::provisioning::put_nick;
use super::publishing::check_growth;
use super::vcard::rebuilt;
use crate::jid::BareJid;
use crate::module::Fact;
use crate::modules::{erasure, shared_roster};
use crate::ns;
use crate::router::{Effects, Level, Router};
use crate::tag::Child;
use crate::xml::{Xml, element};

/// The fields that this reader gets in a vCard that has no name.
pub(super) fn fields(
    router: &Router,
    owner: BareJid<'_>,
    reader: &str,
    card: Option<&Child<'_>>,
) -> Option<Xml> {
    let name = shared_roster::membership(router, owner.as_str())?
        .name
        .as_str();
    let is_chosen = |it: Child<'_>| is_name(&it) && !it.text().is_empty();
    if router.level() < Level::PROFILE_DISPLAY_NAMES
        || name.is_empty()
        || card.is_some_and(|it| it.children().any(is_chosen))
    {
        return None;
    }

    let reader = BareJid::of(reader).filter(|it| it.domain() == owner.domain())?;
    let knows_owner =
        router.holds(Fact::Acquainted(owner, reader)) || router.holds(Fact::KnowsDomain(reader));
    let is_shown = reader == owner || (knows_owner && !erasure::is_hidden(router, owner));
    is_shown.then(|| element("FN").text(name) + element("NICKNAME").text(name))
}

pub(super) fn is_name(field: &Child<'_>) -> bool {
    matches!(field.name, "FN" | "NICKNAME")
}

/// Replaces the stored copies of a former display name. An invitation publishes it as the nickname,
/// and an app that changes the photo writes the whole vCard back.
pub(super) fn follow(cx: &mut Effects<'_>, user: BareJid<'_>, old: &str, new: &str) {
    if cx.level() < Level::PROFILE_DISPLAY_NAMES {
        return;
    }

    if inline(cx, user, ns::NICK).is_some_and(|it| it.text() == old) {
        put_nick(cx, user, new);
    }
    if let Some(card) = renamed_card(cx, user, old, new)
        && check_growth(cx, user, CARD, entry_size(card.len())).is_ok()
    {
        put_card(cx, user, card);
    }
}

/// The user's vCard with the new display name in place of the old one. No name is added or removed:
/// the user may have typed it, or left it out.
fn renamed_card(router: &Router, user: BareJid<'_>, old: &str, new: &str) -> Option<String> {
    let card = inline(router, user, CARD).filter(|_| !old.is_empty() && !new.is_empty())?;
    let is_outdated = |it: &Child<'_>| is_name(it) && it.text() == old;

    let mut fields = Xml::default();
    for name in ["FN", "NICKNAME"] {
        if card
            .children()
            .any(|it| it.name == name && is_outdated(&it))
        {
            fields += element(name).text(new);
        }
    }
    (!fields.is_empty()).then(|| rebuilt(&card, |it| !is_outdated(it), &fields))
}
