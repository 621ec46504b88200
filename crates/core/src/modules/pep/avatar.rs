//! The avatar of a user (XEP-0084) as the photo of the vCard, and its hash in presences (XEP-0153,
//! XEP-0398).

use super::access::{STRANGER, may_read};
use super::config::{Access, Config};
use super::directory::Item;
use super::publishing::check_space;
use super::vcard::Photo;
use super::{PepError, directory};
use crate::jid::BareJid;
use crate::module::{Envelope, Outcome};
use crate::modules::muc;
use crate::modules::presence::{self, MAX_PRESENCE_BYTES};
use crate::router::{Effects, Router};
use crate::stanza::RoutedStanza;
use crate::tag::parsed;
use crate::xml::{Xml, element};

pub(super) const DATA: &str = "urn:xmpp:avatar:data";
pub(super) const METADATA: &str = "urn:xmpp:avatar:metadata";
const UPDATE: &str = "vcard-temp:x:update";
/// The most occupants who are told of a new avatar at once. Further rooms learn of it with the
/// client's next presence.
const MAX_NOTIFIED: usize = 2000;

/// The media type and the data of the first picture that the metadata names and the user has
/// published.
pub(super) fn current<'a>(router: &'a Router, user: BareJid<'_>) -> Option<(String, &'a Item)> {
    let all = directory(router, user);
    let metadata = parsed(all.node(METADATA)?.items.last()?.inline()?)?;
    let data = all.node(DATA)?;
    let mut infos = metadata
        .children()
        .filter(|it| it.name == "info" && it.value("url").is_none());
    infos.find_map(|info| {
        Some((
            info.value("type").unwrap_or_default().into_owned(),
            data.item(&info.value("id")?)?,
        ))
    })
}

/// The [`current`] picture, if `reader` may read it.
pub(super) fn visible<'a>(
    router: &'a Router,
    user: BareJid<'_>,
    reader: &str,
) -> Option<(String, &'a Item)> {
    may_read(router, user, directory(router, user).node(DATA)?, reader)
        .then(|| current(router, user))?
}

/// The hash for presences to contacts, or for directed ones. An avatar that strangers may not see
/// must not identify its user in rooms.
fn hash(router: &Router, user: BareJid<'_>, is_directed: bool) -> Option<String> {
    let for_contacts =
        !is_directed && directory(router, user).node(DATA)?.config.access == Access::Presence;
    let found = if for_contacts {
        current(router, user)
    } else {
        visible(router, user, STRANGER)
    };
    found.map(|(_, item)| item.id.clone())
}

/// The items to publish, each with its node, for a vCard with this photo. A new photo is public,
/// like the vCard.
pub(super) fn items_for(
    cx: &Effects<'_>,
    user: BareJid<'_>,
    photo: Option<&Photo>,
) -> Result<Vec<(&'static str, Config, String, Xml)>, PepError> {
    let config = |name: &str| {
        let old = directory(cx, user).node(name).map(|it| it.config.clone());
        let mut config = old.unwrap_or_else(|| Config::for_node(name));
        if photo.is_some() {
            config.access = Access::Open;
        }
        config
    };
    let metadata = element("metadata").ns(METADATA);
    let items = match photo {
        _ if current(cx, user).map(|(_, it)| &it.id) == photo.map(|it| &it.hash) => Vec::new(),
        None => vec![(
            METADATA,
            config(METADATA),
            "current".to_owned(),
            metadata.empty(),
        )],
        Some(photo) => {
            let info = element("info")
                .attr("id", &photo.hash)
                .attr("type", &photo.media_type)
                .attr("bytes", photo.bytes);
            vec![
                (
                    DATA,
                    config(DATA),
                    photo.hash.clone(),
                    element("data").ns(DATA).text(&photo.base64),
                ),
                (
                    METADATA,
                    config(METADATA),
                    photo.hash.clone(),
                    metadata.child(info.empty()),
                ),
            ]
        }
    };
    for (name, config, id, payload) in &items {
        check_space(cx, user, (name, config), id, payload)?;
    }
    Ok(items)
}

/// Routes an available presence with the hash of the avatar in its place, if it lacks that.
pub(super) fn add_hash(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
    let client = cx.jid_of(envelope.sender)?;
    let (user, stanza) = (client.entity()?, envelope.stanza);
    let pictures = &directory(cx, user).node(DATA)?.items;
    if stanza.stanza_type().is_some() {
        return None;
    }

    // A rerouted presence comes here again. If it names the only picture, the metadata need not be
    // parsed.
    let old = hash_in(stanza);
    if pictures.iter().all(|it| old.as_ref() == Some(&it.id)) {
        return None;
    }

    let hash = hash(cx, user, stanza.to().is_some())?;
    let changed = with_hash(stanza, old.as_deref(), &hash, true)?;
    let domain = crate::jid::Jid::from_normalized(envelope.domain).ok()?;
    Some(cx.reroute(envelope.sender, vec![Some((&domain, changed))]))
}

fn hash_in(presence: &RoutedStanza) -> Option<String> {
    let update = presence.children().find(|it| it.is("x", UPDATE))?;
    update.text_of("photo")
}

/// A presence with this hash in place of its `old` one; `None` if it stays as it is. An empty
/// photo, while there is an avatar, says that the client hides that.
fn with_hash(
    presence: &RoutedStanza,
    old: Option<&str>,
    hash: &str,
    has_avatar: bool,
) -> Option<RoutedStanza> {
    if old.is_some_and(|old| old == hash || has_avatar && old.is_empty()) {
        return None;
    }
    let new = presence
        .clone()
        .without_child("x", UPDATE)
        .with(None, &update(hash));
    (new.bytes.len() <= MAX_PRESENCE_BYTES).then_some(new)
}

/// The element that announces a hash, or with an empty one that there is no avatar.
pub(super) fn update(hash: &str) -> Xml {
    element("x").ns(UPDATE).child(element("photo").text(hash))
}

/// Makes a change of a node. If it changes the avatar, the presences of the user's clients are sent
/// again with the new hash.
pub(super) fn watch(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    name: &str,
    change: impl FnOnce(&mut Effects<'_>),
) {
    if !matches!(name, DATA | METADATA) {
        return change(cx);
    }
    let hashes = |router: &Router| [false, true].map(|is_directed| hash(router, user, is_directed));
    let old = hashes(cx);
    let metadata = directory(cx, user)
        .node(METADATA)
        .and_then(|it| parsed(it.items.last()?.inline()?));
    let had_avatar = metadata.is_some_and(|it| it.child("info").is_some());
    change(cx);
    let new = hashes(cx);
    // New data displaces the old before its metadata comes, and nobody need hear that there is no
    // avatar meanwhile.
    let is_between = name == DATA
        && current(cx, user).is_none()
        && directory(cx, user)
            .node(DATA)
            .is_some_and(|it| !it.items.is_empty());
    let is_changed =
        |at: usize| !is_between && (old[at] != new[at] || name == METADATA && had_avatar);
    let renewed = |at: usize, presence: &RoutedStanza| {
        with_hash(
            presence,
            hash_in(presence).as_deref(),
            new[at].as_deref().unwrap_or_default(),
            had_avatar && (old[at].is_some() || old[0].is_none()),
        )
    };
    let mut told = 0;
    let mut seen = std::collections::BTreeSet::new();
    for session in cx.sessions_of(user) {
        if is_changed(0) {
            presence::renew(cx, session, |it| renewed(0, it));
        }
        let Some(client) = cx.jid_of(session).filter(|_| is_changed(1)) else {
            continue;
        };
        let places: Vec<_> = muc::places(cx, &client)
            .map(|(room, nick)| (room.to_string(), nick.clone()))
            .collect();
        for (room, nick) in places {
            if told < MAX_NOTIFIED
                && seen.insert((room.clone(), nick.clone()))
                && let Some(room) = BareJid::of(&room)
            {
                told += muc::find_room(cx, room).map_or(0, |it| it.occupants.len());
                muc::renew_presence(cx, room, &nick, |it| renewed(1, it));
            }
        }
    }
}
