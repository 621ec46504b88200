//! The nickname (XEP-0172) and the avatar (XEP-0084) that a back end sets for a user.
//!
//! Apps read one or the other of PEP and the vCard, so both change. A change takes effect as a
//! whole, or not at all. A repeated change notifies nobody.

use serde::{Deserialize, Serialize};

use super::config::Config;
use super::directory::{Item, Payload, entry_size};
use super::publishing::{check_growth, check_space, put, remove_items};
use super::vcard::{self, Photo, VCARD};
use super::{PepError, avatar, directory, is_on};
use crate::jid::{BareJid, Jid};
use crate::modules::clock;
use crate::ns;
use crate::router::{ConfigureError, Effects, Router};
use crate::tag::{Child, parsed};
use crate::xml::element;

/// A change of a profile. `None` keeps a part, and an empty text removes it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The bare JID of the user.
    pub user: Jid,
    /// The nickname.
    pub nickname: Option<String>,
    /// The media type of the picture, and the picture in Base64.
    pub avatar: Option<(String, String)>,
}

/// The nickname of a user, whoever has published it.
pub fn nickname(router: &Router, user: BareJid<'_>) -> Option<String> {
    let published = inline(router, user, ns::NICK).map(|it| it.text());
    let name = published.or_else(|| inline(router, user, CARD)?.text_of("NICKNAME"));
    name.filter(|it| !it.is_empty())
}

/// The SHA-1 of a user's avatar, in hexadecimal.
pub fn avatar_hash(router: &Router, user: BareJid<'_>) -> Option<String> {
    avatar::current(router, user).map(|(_, item)| item.id.clone())
}

pub(super) fn set(cx: &mut Effects<'_>, change: &Change) -> Result<(), ConfigureError> {
    let exists = |it: &BareJid<'_>| cx.account(*it).is_some_and(|it| !it.is_temporary());
    let user = change.user.entity().filter(|it| is_on(cx) && exists(it));
    publish(cx, user.ok_or(ConfigureError::Unknown)?, change).map_err(|_| ConfigureError::Full)
}

fn publish(cx: &mut Effects<'_>, user: BareJid<'_>, change: &Change) -> Result<(), PepError> {
    let name = change.nickname.as_deref();
    let card = name.and_then(|it| renamed_card(cx, user, it));
    if let Some(card) = &card {
        check_growth(cx, user, CARD, entry_size(card.len()))?;
    }

    let old = inline(cx, user, ns::NICK).map(|it| it.text());
    let nick = name.filter(|_| old.as_deref() != name);
    let nick = nick.map(|it| element("nick").ns(ns::NICK).text(it));
    let node = directory(cx, user).node(ns::NICK);
    let config = node.map_or_else(|| Config::for_node(ns::NICK), |it| it.config.clone());
    if let Some(nick) = &nick {
        check_space(cx, user, (ns::NICK, &config), "current", nick)?;
    }

    if let Some((media_type, base64)) = &change.avatar {
        let photo = Photo::new(Some(media_type.clone()), base64.clone())?;
        let items = avatar::items_for(cx, user, photo.as_ref())?;
        vcard::put_avatar(cx, user, items, photo.is_some());
    }
    if let Some(card) = card {
        put_card(cx, user, card);
    }
    if let Some(nick) = &nick {
        put(cx, user, (ns::NICK, config), "current", nick);
    }
    Ok(())
}

/// The user's vCard with this nickname. `None` if it has that already, or is in the store, which
/// `apply` cannot read.
fn renamed_card(router: &Router, user: BareJid<'_>, name: &str) -> Option<String> {
    let empty = element("vCard").ns(VCARD).empty();
    let card = match last_item(router, user, CARD) {
        Some(item) => parsed(item.inline()?)?,
        None => parsed(&empty)?,
    };
    if card.text_of("NICKNAME").unwrap_or_default() == name {
        return None;
    }

    let new = (!name.is_empty()).then(|| element("NICKNAME").text(name));
    let new = new.unwrap_or_default();
    Some(vcard::rebuilt(&card, |it| it.name != "NICKNAME", &new))
}

/// Keeps the vCard in memory however many items the user has, so that the next change can read it.
pub(super) fn put_card(cx: &mut Effects<'_>, user: BareJid<'_>, text: String) {
    let item = Item::new(
        String::new(),
        clock::creation_time(cx),
        Payload::Inline(text),
    );
    remove_items(cx, user, CARD, |node| {
        node.items.edit(|it| std::mem::replace(it, vec![item]))
    });
}

fn last_item<'a>(router: &'a Router, user: BareJid<'_>, node: &str) -> Option<&'a Item> {
    directory(router, user).node(node)?.items.last()
}

pub(super) fn inline<'a>(router: &'a Router, user: BareJid<'_>, node: &str) -> Option<Child<'a>> {
    parsed(last_item(router, user, node)?.inline()?)
}

/// The name of the node that holds the vCard.
pub(super) const CARD: &str = "";
