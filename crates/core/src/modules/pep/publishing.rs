//! The owner publishes and retracts items (XEP-0060, 7.1 and 7.2).

use std::collections::BTreeSet;

use super::config::{Config, is_omemo};
use super::directory::{
    Directory, Item, MAX_MEMORY_BYTES, MAX_NAME_BYTES, MAX_NODES, MAX_STORED_BYTES, Node, Payload,
    entry_size,
};
use super::notifications::{item_event, notify, retracted};
use super::{
    PUBSUB, PepError, Request, THIS, avatar, bookmarks, change_node, directory, existing, expiry,
    markers,
};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::Event;
use crate::modules::clock;
use crate::modules::store::{self, Change, Collection, Content, Data, Row};
use crate::router::{Effects, Party, Priority, Router, checksum_numbers};
use crate::tag::{Child, TagReader, checked, first_tag};
use crate::xml::{Xml, element};

/// The longest payload that stays in the router, so that a log-in needs no lookup for lists of
/// devices, nicks and the like.
pub(in crate::modules) const MAX_INLINE_BYTES: usize = 2 << 10;
/// The longest payload of the nodes that the router reads itself, and therefore always keeps.
pub(super) const MAX_READ_BYTES: usize = 16 << 10;

pub(super) fn publish(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    name: &str,
    action: &Child<'_>,
) -> Result<Xml, PepError> {
    let owner = request.owner;
    let item = only(action, "item-required")?;
    let payload = only(&item, "payload-required")?;
    if item.name != "item" {
        return Err(PepError::bad("item-required"));
    }
    let real = bookmarks::real_node(name);
    let old = directory(cx, owner).node(real).map(|it| &it.config);
    let config = preconditions(cx, request.payload, real, old)?;
    let id = match item.value("id").filter(|it| !it.is_empty()) {
        _ if name == bookmarks::LEGACY => bookmarks::LEGACY_ID.to_owned(),
        Some(id) => id.into_owned(),
        None if name == bookmarks::NODE => {
            return Err(PepError::bad("item-required")
                .with_text("the id of a bookmark must be the JID of its room"));
        }
        None => new_id(cx),
    };
    let around = [
        item.whole,
        action.whole,
        request.payload.whole,
        checked(&request.iq.stanza.bytes),
    ];
    let text = detached(&payload, &around);
    if name == bookmarks::LEGACY {
        bookmarks::publish_legacy(cx, owner, &text)?;
    } else {
        bookmarks::check(cx, owner, name, &id, &payload)?;
        check_space(cx, owner, (name, &config), &id, &text)?;
        avatar::watch(cx, owner, name, |cx| {
            put(cx, owner, (name, config), &id, &text)
        });
    }
    if name == markers::NODE {
        cx.emit(Event::Displayed(request.iq.sender, &id));
        if let Some(message) = payload.child("stanza-id").and_then(|it| it.value("id")) {
            cx.emit(Event::Read(owner, &id, &message));
        }
    }

    Ok(receipt(name, &id))
}

/// An id for an item or a node that the client has not named.
pub(in crate::modules) fn new_id(cx: &mut Effects<'_>) -> String {
    let (index, offset) = cx.reserve(1);
    format!(
        "{:016x}",
        checksum_numbers([index, offset.into(), cx.now()])
    )
}

/// The result of a publication.
pub(in crate::modules) fn receipt(name: &str, id: &str) -> Xml {
    let item = element("item").attr("id", id).empty();
    element("pubsub")
        .ns(PUBSUB)
        .child(element("publish").attr("node", name).child(item))
}

/// The settings of the node, which must be as the publish-options say, and follow from them if the
/// node is new (XEP-0060, 7.1.5).
pub(in crate::modules) fn preconditions(
    router: &Router,
    pubsub: &Child<'_>,
    name: &str,
    old: Option<&Config>,
) -> Result<Config, PepError> {
    let base = old.cloned().unwrap_or_else(|| Config::for_node(name));
    let options = pubsub.child("publish-options");
    let wanted = base
        .changed(router.level(), name, options.as_ref(), true)
        .map_err(PepError::as_precondition)?;
    if old.is_some_and(|old| *old != wanted) {
        return Err(
            PepError::unacceptable("the node has other settings; configure it first")
                .as_precondition(),
        );
    }
    Ok(wanted)
}

pub(super) fn retract(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    name: &str,
    action: &Child<'_>,
) -> Result<Xml, PepError> {
    bookmarks::refuse_legacy(name)?;
    let node = existing(cx, owner, name)?;
    let (ids, asks_to_notify) = retraction(action)?;
    if node.items.iter().filter(|it| ids.contains(&it.id)).count() < ids.len() {
        return Err(StanzaCondition::ItemNotFound.into());
    }
    let notifies = node.config.notifies_retract || asks_to_notify;
    avatar::watch(cx, owner, name, |cx| {
        remove_items(cx, owner, name, |node| {
            node.items.remove_if(|it| ids.contains(&it.id))
        });
        if notifies {
            notify(cx, owner, name, retracted(name, &ids));
        }
    });
    bookmarks::notify_legacy(cx, owner, name);
    Ok(Xml::default())
}

/// The ids that a request retracts, and whether it asks for a notification.
pub(in crate::modules) fn retraction(
    action: &Child<'_>,
) -> Result<(BTreeSet<String>, bool), PepError> {
    let ids = action.children().map(|it| it.value("id").map(String::from));
    let ids = ids
        .collect::<Option<BTreeSet<String>>>()
        .filter(|it| !it.is_empty());

    let notifies = matches!(action.value("notify").as_deref(), Some("1" | "true"));
    Ok((ids.ok_or(PepError::bad("item-required"))?, notifies))
}

/// Checks that a node may have these settings and this item.
pub(super) fn check_space(
    cx: &Effects<'_>,
    owner: BareJid<'_>,
    (name, config): (&str, &Config),
    id: &str,
    text: &str,
) -> Result<(), PepError> {
    let all = directory(cx, owner);
    let is_inline = is_inline(cx, all, (name, config), text);
    if id.len() > MAX_NAME_BYTES {
        return Err(PepError::unacceptable(
            "the id of an item may have 1023 bytes",
        ));
    }
    if is_inline && text.len() > MAX_READ_BYTES {
        return Err(
            PepError::unacceptable("an item of this node may have 16 KiB").with("payload-too-big"),
        );
    }
    let displaced = all
        .node(name)
        .and_then(|it| it.items.displaced_by(id, config.kept()));
    let size = entry_size(id.len() + if is_inline { text.len() } else { 0 });
    let growth = size.saturating_sub(displaced.map_or(0, Item::size));
    check_growth(cx, owner, name, growth + settings_growth(all, name, config))?;
    if is_inline {
        Ok(())
    } else if all.stored_bytes() - displaced.map_or(0, Item::stored_bytes) + text.len() as u64
        > MAX_STORED_BYTES
    {
        Err(PepError::USER_FULL)
    } else {
        store::claim(cx, text.len(), priority(name)).map_err(|_| PepError::no_space(cx))
    }
}

/// Nobody can write to a new device until its keys are published.
fn priority(name: &str) -> Priority {
    if is_omemo(name) {
        Priority::Essential
    } else {
        Priority::Normal
    }
}

/// By how much new settings make a node grow.
pub(super) fn settings_growth(all: &Directory, name: &str, config: &Config) -> u64 {
    config
        .size()
        .saturating_sub(all.node(name).map_or(0, |it| it.config.size())) as u64
}

/// Checks that a node may exist, and grow by so many bytes.
pub(super) fn check_growth(
    cx: &Effects<'_>,
    owner: BareJid<'_>,
    name: &str,
    mut growth: u64,
) -> Result<(), PepError> {
    let all = directory(cx, owner);
    if all.node(name).is_none() {
        if name.len() > MAX_NAME_BYTES {
            return Err(PepError::unacceptable(
                "the name of a node may have 1023 bytes",
            ));
        }
        if all.nodes().count() >= MAX_NODES {
            return Err(PepError::USER_FULL.with("max-nodes-exceeded"));
        }
        growth += Node::new(name).size(name);
    }
    if growth > 0 && all.memory_bytes() + growth > MAX_MEMORY_BYTES {
        Err(PepError::USER_FULL)
    } else if growth > 0 {
        cx.claim(THIS, &Party::User(owner.to_jid()), growth, priority(name))
            .map_err(|_| PepError::no_space(cx))
    } else {
        Ok(())
    }
}

/// Publishes an item for which there is [space](check_space).
pub(super) fn put(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    (name, config): (&str, Config),
    id: &str,
    text: &str,
) {
    let all = directory(cx, owner);
    let payload = if is_inline(cx, all, (name, &config), text) || config.kept() == 0 {
        Payload::Inline(text.to_owned())
    } else {
        let collection = open_collection(cx, owner);
        put_row(cx, collection, text)
    };
    let event = item_event(owner, (name, &config), id, || Xml::checked(text));
    let item = Item::new(id.to_owned(), clock::creation_time(cx), payload);
    remove_items(cx, owner, name, |node| {
        node.config = config;
        node.items.put(item, node.config.kept())
    });
    notify(cx, owner, name, event);
    bookmarks::notify_legacy(cx, owner, name);
    expiry::schedule(cx, owner, name);
    if name == markers::NODE {
        markers::schedule(cx, owner);
    }
}

/// The collection of a user, which begins with its first row.
pub(super) fn open_collection(cx: &mut Effects<'_>, owner: BareJid<'_>) -> Collection {
    directory(cx, owner).collection().unwrap_or_else(|| {
        let new = store::new_collection(cx, Content::Items);
        cx.change_user(THIS, owner, |it| it.set_collection(new));
        new
    })
}

pub(in crate::modules) fn put_row(
    cx: &mut Effects<'_>,
    collection: Collection,
    text: &str,
) -> Payload {
    let id = store::row_id(cx, collection);
    cx.reserve(1);
    let row = Row {
        id,
        peer: String::new(),
        data: Data::copied(text.as_bytes()),
    };
    store::append(cx, Change::Put(collection, row));
    Payload::Stored(id, text.len())
}

/// Changes a node, and erases the rows of the items that the change returns.
pub(super) fn remove_items(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    name: &str,
    change: impl FnOnce(&mut Node) -> Vec<Item>,
) {
    let removed = change_node(cx, owner, name, change);
    let collection = directory(cx, owner).collection();
    erase_rows(cx, collection, removed);
}

pub(in crate::modules) fn erase_rows(
    cx: &mut Effects<'_>,
    collection: Option<Collection>,
    items: Vec<Item>,
) {
    for item in items {
        if let (Payload::Stored(id, _), Some(collection)) = (item.payload, collection) {
            store::append(cx, Change::erase(collection, id));
        }
    }
}

/// Small items go to the store too once a user has many, so that they leave space for nodes and
/// bookmarks. Read markers that will move there together are exempt.
fn is_inline(
    router: &Router,
    all: &Directory,
    (name, config): (&str, &Config),
    text: &str,
) -> bool {
    let will_move = name == markers::NODE && markers::will_move(router, all, config);
    matches!(name, bookmarks::NODE | avatar::METADATA)
        || text.len() <= MAX_INLINE_BYTES
            && (will_move || all.memory_bytes() < MAX_MEMORY_BYTES / 4)
}

/// The only child of an element.
pub(in crate::modules) fn only<'a>(
    parent: &Child<'a>,
    if_none: &'static str,
) -> Result<Child<'a>, PepError> {
    let mut children = parent.children();
    match (children.next(), children.next()) {
        (Some(child), None) => Ok(child),
        (None, _) => Err(PepError::bad(if_none)),
        (Some(_), Some(_)) => Err(PepError::bad("invalid-payload")
            .with_text("publish one item with one element at a time")),
    }
}

/// An element with the namespaces that it inherits from those `around` it, of which the innermost
/// comes first.
pub(in crate::modules) fn detached(child: &Child<'_>, around: &[&str]) -> String {
    let mut known = BTreeSet::new();
    let mut added = String::new();
    let mut after_name = 0;
    for (depth, text) in [child.whole].iter().chain(around).enumerate() {
        let Ok(mut reader) = TagReader::new(first_tag(text)) else {
            continue;
        };
        if depth == 0 {
            after_name = 1 + reader.name().len();
        }
        while let Ok(Some(attribute)) = reader.next_attribute() {
            if let ("xmlns", prefix) | (prefix @ "", "xmlns") =
                (attribute.name.prefix, attribute.name.local)
                && known.insert(prefix)
                && depth > 0
            {
                let colon = if prefix.is_empty() { "" } else { ":" };
                added.extend([" xmlns", colon, prefix, "=", attribute.quoted]);
            }
        }
    }
    let (name, rest) = child.whole.split_at_checked(after_name).unwrap_or_default();
    [name, &added, rest].concat()
}
