//! Imports and exports nodes and vCards.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::config::{Access, Config};
use super::directory::{MAX_ITEMS, MAX_NAME_BYTES, Node, Payload, bare, entry_size};
use super::publishing::{
    MAX_INLINE_BYTES, MAX_READ_BYTES, check_growth, check_space, put, settings_growth,
};
use super::{
    PepError, VCARD, avatar, bookmarks, change_node, directory, expiry, markers, nodes,
    private_storage, rooms, subscriptions, vcard,
};
use crate::jid::BareJid;
use crate::modules::store::{Collection, Row, RowId};
use crate::router::{ConfigureError, Effects, Level, Router, checksum, checksum_numbers};
use crate::tag::{Child, parsed};

/// A node of PEP as other servers have it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PepNode<T = String> {
    /// The node's name.
    pub name: String,
    /// The values of the fields of its configuration.
    pub config: BTreeMap<String, Vec<String>>,
    /// Whether each of these bare JIDs is a member, or else an outcast.
    pub affiliations: BTreeMap<String, bool>,
    /// The JIDs with an explicit subscription.
    pub subscribers: Vec<String>,
    /// The id and the payload of each item, oldest first.
    pub items: Vec<(String, T)>,
}

/// A text that is exported.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Text {
    /// The text itself.
    Inline(String),
    /// The row of the store that has it.
    Stored(Collection, RowId),
}

impl PepNode {
    pub(in crate::modules) fn validation_error(&self) -> Option<&'static str> {
        if !(1..=MAX_NAME_BYTES).contains(&self.name.len()) {
            return Some("the name of a node must have 1 to 1023 bytes");
        }
        Config::imported(Level::NEWEST, &self.name, &self.config)
            .err()?
            .text
    }

    /// The entry that [`access_rules`] would have for this node if it existed.
    pub(in crate::modules) fn access_rule(
        &self,
        level: Level,
    ) -> Option<(&str, &'static str, u64)> {
        let config = Config::imported(level, &self.name, &self.config).ok()?;
        access_rule(&self.name, &config, &self.affiliations)
    }

    /// Why this node cannot take one more item.
    pub fn validate_item(&self, id: &str, payload: &str) -> Option<&'static str> {
        let is = |name: &str| parsed(payload).is_some_and(|it| it.name == name);
        match self.name.as_str() {
            _ if !(1..=MAX_NAME_BYTES).contains(&id.len()) => {
                Some("the id of an item must have 1 to 1023 bytes")
            }
            _ if self.items.len() >= MAX_ITEMS.into() => {
                Some(xmpp_rules::wire_text::TOO_MANY_ITEMS)
            }
            bookmarks::NODE | avatar::METADATA if payload.len() > MAX_READ_BYTES => {
                Some(xmpp_rules::wire_text::ITEM_TOO_LARGE)
            }
            bookmarks::NODE if !is("conference") => Some("a bookmark must be a <conference/>"),
            bookmarks::LEGACY if !is("storage") => Some("a list of bookmarks must be a <storage/>"),
            _ => None,
        }
    }

    /// About the bytes that it adds to the router and to the store.
    pub(in crate::modules) fn cost(&self, router: &Router, user: BareJid<'_>) -> (u64, u64) {
        let old = directory(router, user).node(&self.name);
        let new = self
            .items
            .iter()
            .filter(|(id, _)| old.is_none_or(|it| it.item(id).is_none()));
        let own = old.map_or_else(|| Node::new(&self.name).size(&self.name), |_| 0);
        if self.moves_to_store(router, user) {
            let stored = new.map(|(id, text)| (id.len() + text.len()) as u64).sum();
            return (own + self.named_bytes() + entry_size(0), stored);
        }
        new.fold(
            (own + self.named_bytes(), 0),
            |(memory, stored), (id, text)| match text.len() {
                length @ ..=MAX_INLINE_BYTES => (memory + entry_size(id.len() + length), stored),
                length => (memory + entry_size(id.len()), stored + length as u64),
            },
        )
    }

    /// Whether the node's items are read markers that leave memory.
    fn moves_to_store(&self, router: &Router, user: BareJid<'_>) -> bool {
        let all = directory(router, user);
        let old = all.node(&self.name).map(|it| &it.config);
        let will_move = |new: Config| markers::will_move(router, all, old.unwrap_or(&new));
        self.name == markers::NODE
            && self.items.iter().all(|it| it.1.len() <= MAX_INLINE_BYTES)
            && Config::imported(router.level(), &self.name, &self.config).is_ok_and(will_move)
    }

    fn named_bytes(&self) -> u64 {
        self.subscribers
            .iter()
            .chain(self.affiliations.keys())
            .map(|it| entry_size(it.len()))
            .sum()
    }
}

impl From<PepError> for ConfigureError {
    fn from(_: PepError) -> Self {
        Self::Full
    }
}

/// Adds a node and its items. Existing settings and items are overwritten only if `replaces` is
/// set.
pub(in crate::modules) fn import_node(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    new: &PepNode,
    replaces: bool,
) -> Result<(), ConfigureError> {
    let name = new.name.as_str();
    if name == bookmarks::LEGACY {
        let list = new.items.last().and_then(|(_, text)| parsed(text));
        return list.map_or(Ok(()), |it| {
            private_storage::import(cx, user, it, replaces).map_err(|_| ConfigureError::Full)
        });
    }
    if name == bookmarks::NODE {
        bookmarks::adopt(cx, user);
    }
    let all = directory(cx, user);
    let config = match all.node(name).filter(|_| !replaces) {
        Some(old) => old.config.clone(),
        None => {
            let config = Config::imported(cx.level(), name, &new.config)?;
            check_growth(
                cx,
                user,
                name,
                settings_growth(all, name, &config) + new.named_bytes(),
            )?;
            change_node(cx, user, name, |node| {
                node.config = config.clone();
                node.affiliations.extend(new.affiliations.clone());
                node.subscribers.retain(|it| !new.subscribers.contains(it));
                node.subscribers.extend_from_slice(&new.subscribers);
            });
            expiry::schedule(cx, user, name);
            subscriptions::index(
                cx,
                user,
                new.subscribers
                    .iter()
                    .chain(new.affiliations.keys())
                    .map(|it| bare(it)),
            );
            config
        }
    };
    for (id, text) in &new.items {
        let node = directory(cx, user).node(name);
        let old = node.and_then(|it| it.item(id));
        // An older item must not displace what the user has published here, such as the list of its
        // devices.
        let is_kept =
            !replaces && (old.is_some() || node.is_some_and(|it| it.items.len() >= config.kept()));
        if is_kept || old.is_some_and(|it| it.inline() == Some(text)) {
            continue;
        }
        if let Some(payload) = parsed(text) {
            bookmarks::check(cx, user, name, id, &payload)?;
        }
        check_space(cx, user, (name, &config), id, text)?;
        if !replaces && node.is_some_and(Node::has_chunks) {
            markers::put_before_chunks(cx, user, id, text);
            continue;
        }
        avatar::watch(cx, user, name, |cx| {
            put(cx, user, (name, config.clone()), id, text)
        });
    }
    // An import is faster than the schedule, and would fill the budget.
    if new.moves_to_store(cx, user) {
        markers::move_out(cx, user);
    }
    Ok(())
}

/// Each node of a user with its access model, and a checksum of all that decides who may read it.
pub(in crate::modules) fn access_rules<'a>(
    router: &'a Router,
    user: BareJid<'_>,
) -> impl Iterator<Item = (&'a str, &'static str, u64)> + use<'a> {
    let nodes = directory(router, user).nodes();
    nodes.filter_map(|(name, it)| access_rule(name, &it.config, &it.affiliations))
}

/// `None` for the vCard and for bookmarks, whose rules are fixed.
fn access_rule<'a>(
    name: &'a str,
    config: &Config,
    affiliations: &BTreeMap<String, bool>,
) -> Option<(&'a str, &'static str, u64)> {
    if name.is_empty() || bookmarks::is_node(name) {
        return None;
    }

    let (model, groups) = match config.access {
        Access::Open => ("open", &[][..]),
        Access::Presence => ("presence", &[][..]),
        Access::Roster => ("roster", &config.groups[..]),
        Access::Whitelist => ("whitelist", &[][..]),
    };
    let named = affiliations
        .iter()
        .map(|(jid, it)| checksum_numbers([checksum(jid), u64::from(*it)]));
    let sum = groups
        .iter()
        .map(checksum)
        .chain(named)
        .fold(checksum(model), u64::wrapping_add);
    Some((name, model, sum))
}

/// Whether the groups in a user's roster open a node.
pub(in crate::modules) fn admits_groups(router: &Router, user: BareJid<'_>) -> bool {
    let mut nodes = directory(router, user).nodes();
    nodes.any(|(_, it)| it.config.access == Access::Roster)
}

/// Gives an existing node the access model and the affiliations of `new`, or else deletes it.
pub(in crate::modules) fn replace_access(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    name: &str,
    new: Option<&PepNode>,
) -> Result<(), ConfigureError> {
    let Some(new) = new else {
        nodes::delete(cx, user, name)?;
        return Ok(());
    };
    let config = Config::imported(cx.level(), name, &new.config)?;
    let old = directory(cx, user)
        .node(name)
        .ok_or(ConfigureError::Unknown)?;
    let old = old.affiliations.clone();
    let added = new.affiliations.keys().filter(|it| !old.contains_key(*it));
    check_growth(cx, user, name, added.map(|it| entry_size(it.len())).sum())?;
    avatar::watch(cx, user, name, |cx| {
        change_node(cx, user, name, |node| {
            (node.config.access, node.config.groups) = (config.access, config.groups);
            node.affiliations.clone_from(&new.affiliations);
        });
    });
    let named = old.keys().chain(new.affiliations.keys());
    subscriptions::index(cx, user, named.map(String::as_str));
    Ok(())
}

pub(in crate::modules) fn validate_vcard(card: &Child<'_>) -> Option<&'static str> {
    if card.is("vCard", VCARD) {
        vcard::split(card).err()?.text
    } else {
        Some("a vCard must be a <vCard/> of vcard-temp")
    }
}

/// The vCard of a room is stored in one piece, so the limit for the text beside the photo does not
/// apply.
pub(in crate::modules) fn validate_room_vcard(card: &Child<'_>) -> Option<&'static str> {
    match card.is("vCard", VCARD) {
        true => vcard::Photo::of(card).err()?.text,
        false => validate_vcard(card),
    }
}

/// Stores the vCard of a user. An existing one is overwritten only if `replaces` is set.
pub(in crate::modules) fn import_vcard(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    card: &Child<'_>,
    replaces: bool,
) -> Result<(), ConfigureError> {
    if !replaces && has_vcard(cx, user) {
        return Ok(());
    }
    // The photo must not displace an avatar that the user has published here.
    let has_avatar = !replaces && directory(cx, user).node(avatar::METADATA).is_some();
    let text = has_avatar.then(|| vcard::split(card)).transpose()?;
    let without_photo = text.as_ref().and_then(|(_, text)| parsed(text));
    Ok(vcard::store(
        cx,
        user,
        without_photo.as_ref().unwrap_or(card),
        false,
    )?)
}

/// Whether a user or a room has a vCard.
pub(in crate::modules) fn has_vcard(router: &Router, owner: BareJid<'_>) -> bool {
    directory(router, owner).node("").is_some() || rooms::stored_card(router, owner).is_some()
}

/// Stores the vCard of a room that has none.
pub(in crate::modules) fn import_room_vcard(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    card: &Child<'_>,
) -> Result<(), ConfigureError> {
    if rooms::stored_card(cx, room).is_none() {
        rooms::store_card(cx, room, card, card.whole)?;
    }
    Ok(())
}

/// The vCard and the nodes of a user, or the vCard of a room. `chunks` answer the query of
/// [`markers::stored`].
pub(in crate::modules) fn export<T>(
    router: &Router,
    owner: BareJid<'_>,
    chunks: &[Row],
    as_vcard: fn(Text) -> T,
    as_node: fn(PepNode<Text>) -> T,
) -> Vec<T> {
    let all = directory(router, owner);
    let nodes = all.nodes().filter_map(|(name, node)| {
        let mut items = markers::items_of(node, chunks)
            .into_iter()
            .map(|it| (it.id, text(all.collection(), &it.payload)));
        if name.is_empty() {
            return items.next_back().map(|(_, vcard)| as_vcard(vcard));
        }
        Some(as_node(PepNode {
            name: name.to_owned(),
            config: fields(&node.config),
            affiliations: node.affiliations.clone(),
            subscribers: node.subscribers.clone(),
            items: items.collect(),
        }))
    });
    let of_room = rooms::stored_card(router, owner)
        .map(|(collection, payload)| as_vcard(text(Some(collection), payload)));
    nodes.chain(of_room).collect()
}

pub(in crate::modules) fn text(collection: Option<Collection>, payload: &Payload) -> Text {
    match payload {
        Payload::Inline(text) => Text::Inline(text.clone()),
        Payload::Stored(id, _) => Text::Stored(collection.unwrap_or_default(), *id),
    }
}

pub(in crate::modules) fn fields(config: &Config) -> BTreeMap<String, Vec<String>> {
    // Importers that lack expiry need not see the field.
    let level = config.lifetime().map_or(Level::PEP, |_| Level::PEP_EXPIRY);
    let form = config.form(level, []);
    let fields = parsed(&form).into_iter().flat_map(|it| it.children());
    let fields = fields.filter_map(|field| {
        let values = field
            .children()
            .filter(|it| it.name == "value")
            .map(|it| it.text());
        Some((
            field
                .value("var")
                .filter(|it| it != "FORM_TYPE")?
                .into_owned(),
            values.filter(|it| !it.is_empty()).collect(),
        ))
    });

    // Without their defaults, the fields of a node are the same at each level.
    let metadata_options = config.changed_metadata_options();
    let metadata_options =
        metadata_options.map(|(var, value)| (var.to_owned(), vec![value.to_owned()]));
    fields.chain(metadata_options).collect()
}
