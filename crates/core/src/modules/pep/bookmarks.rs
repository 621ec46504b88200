//! One list of bookmarks, which clients see in three ways: as the items of [`NODE`] (XEP-0402), as
//! one element in private storage (XEP-0048), and as the one item of [`LEGACY`] (XEP-0411).
//!
//! The rooms are the items of [`NODE`]. Private storage keeps only the *rest* of its element, such
//! as bookmarks of web pages. It hands its rooms over when a client first asks for the node. From
//! then on it shows those of the node, also while PEP is switched off.

use std::collections::{BTreeMap, BTreeSet};

use super::directory::{Item, MAX_ITEMS, MAX_NAME_BYTES, Payload, bare};
use super::items::{Sum, tags};
use super::notifications::{notify, notify_owner, published, retracted};
use super::publishing::{MAX_READ_BYTES, check_growth};
use super::{PepError, change_node, directory, is_on, private_storage};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::modules::private_xml;
use crate::router::{Effects, Router};
use crate::tag::{Child, parsed};
use crate::xml::{Element, Xml, element};

pub(super) const NODE: &str = "urn:xmpp:bookmarks:1";
/// The name of the older node, and the namespace of the element in private storage.
pub(in crate::modules) const LEGACY: &str = "storage:bookmarks";
pub(super) const LEGACY_ID: &str = "current";
/// The key of that element in private storage.
pub(super) const KEY: &str = "{storage:bookmarks}storage";

const TOO_MANY: PepError = PepError::full("an account may have 2000 bookmarks; remove some");
/// The XML tags and attributes in all bookmarks of a user. Each request for the older form parses
/// them.
const MAX_TAGS: u64 = 32_768;

/// What both forms say of a room.
#[derive(PartialEq, Eq)]
pub(super) struct Bookmark {
    name: Option<String>,
    autojoin: bool,
    nick: Option<String>,
    password: Option<String>,
    /// Elements that only some clients know.
    extensions: Xml,
}

impl Bookmark {
    /// The older form has extensions among its children, and the newer one in a child of their own.
    pub(super) fn read(conference: &Child<'_>) -> Self {
        let [mut holder, mut nick, mut password] = [None, None, None];
        for child in conference.children() {
            match child.name {
                "extensions" => holder.get_or_insert(child),
                "nick" => nick.get_or_insert(child),
                "password" => password.get_or_insert(child),
                _ => continue,
            };
        }
        let holder = holder.as_ref().unwrap_or(conference);
        let is_free = !conference.declares_prefix() && !holder.declares_prefix();
        let extensions = holder
            .children()
            .filter(|it| is_free && !matches!(it.name, "nick" | "password"));
        Self {
            name: conference.value("name").map(String::from),
            autojoin: matches!(conference.value("autojoin").as_deref(), Some("1" | "true")),
            nick: nick.map(|it| it.text()),
            password: password.map(|it| it.text()),
            extensions: Xml::checked(&extensions.map(|it| it.whole).collect::<String>()),
        }
    }

    fn of(item: &Item) -> Option<Self> {
        Some(Self::read(&parsed(item.inline()?)?))
    }

    /// The older form.
    pub(super) fn legacy(&self, room: &str) -> Xml {
        self.write(
            element("conference").attr("jid", room),
            self.extensions.clone(),
        )
    }

    fn write(&self, start: Element<'_>, extensions: Xml) -> Xml {
        let nick = self.nick.iter().map(|it| element("nick").text(it));
        let password = self.password.iter().map(|it| element("password").text(it));
        let start = start
            .attr_if("name", self.name.as_ref())
            .attr("autojoin", self.autojoin);
        start.children(nick.chain(password).chain([extensions]))
    }

    pub(super) fn payload(&self) -> Xml {
        let extensions = (!self.extensions.is_empty())
            .then(|| element("extensions").child(self.extensions.clone()));
        self.write(
            element("conference").ns(NODE),
            extensions.unwrap_or_default(),
        )
    }
}

/// A list in the older form, taken apart.
pub(super) struct List {
    items: Vec<Item>,
    /// The element without the rooms of `items`.
    pub(super) rest: String,
    is_cut: bool,
}

impl List {
    fn read(cx: &Effects<'_>, user: BareJid<'_>, storage: &Child<'_>) -> Self {
        let old: BTreeMap<&str, &Item> = items(cx, user)
            .iter()
            .map(|it| (it.id.as_str(), it))
            .collect();
        let mut items = Vec::new();
        let mut rest = Xml::default();
        let mut seen = BTreeSet::new();
        let mut is_cut = false;
        for child in storage.children() {
            let is_room = child.is("conference", LEGACY) && !child.declares_prefix();
            let id = child
                .value("jid")
                .filter(|it| is_room && (1..=MAX_NAME_BYTES).contains(&it.len()));
            let item = id.map(|id| {
                item(
                    &id,
                    Bookmark::read(&child),
                    old.get(&*id).copied(),
                    cx.now(),
                )
            });
            match item.filter(|it| it.inline().is_some_and(|it| it.len() <= MAX_READ_BYTES)) {
                // The older form may name a room twice, such as with two nicks.
                Some(item) if !seen.insert(item.id.clone()) => rest += Xml::checked(child.whole),
                Some(item) if items.len() < MAX_ITEMS.into() => items.push(item),
                other => {
                    is_cut |= other.is_some();
                    rest += Xml::checked(child.whole);
                }
            }
        }
        let rest = element("storage").ns(LEGACY).child(rest).into();
        Self {
            items,
            rest,
            is_cut,
        }
    }

    /// Takes apart what a client stores; `None` if private storage keeps it as it is.
    pub(super) fn check(
        cx: &Effects<'_>,
        user: BareJid<'_>,
        storage: &Child<'_>,
    ) -> Result<Option<Self>, PepError> {
        if !storage.is("storage", LEGACY) || !is_on(cx) && directory(cx, user).node(NODE).is_none()
        {
            return Ok(None);
        }
        if storage.declares_prefix() {
            return Err(PepError::bad("invalid-payload")
                .with_text("the list of bookmarks must declare no prefix"));
        }
        let list = Self::read(cx, user, storage);
        if list.is_cut {
            return Err(TOO_MANY);
        }
        check_tags(cx, user, list.items.iter().map(|it| Sum::Tags.of(it)).sum())?;
        let size = |items: &[Item]| items.iter().map(Item::size).sum::<u64>();
        check_growth(
            cx,
            user,
            NODE,
            size(&list.items).saturating_sub(size(items(cx, user))),
        )?;
        Ok(Some(list))
    }

    /// Replaces the rooms, and notifies of each that has changed.
    pub(super) fn store(self, cx: &mut Effects<'_>, user: BareJid<'_>) {
        let mut old: BTreeMap<&String, &Item> =
            items(cx, user).iter().map(|it| (&it.id, it)).collect();
        let changed = self
            .items
            .iter()
            .filter(|it| old.remove(&it.id) != Some(it));
        let mut events: Vec<Xml> = changed
            .map(|it| published(NODE, &it.id, it.inline().map(Xml::checked)))
            .collect();
        events.extend(old.into_keys().map(|id| retracted(NODE, [id])));
        change_node(cx, user, NODE, |node| node.items = self.items.into());
        for event in events {
            notify(cx, user, NODE, event);
        }
        notify_legacy(cx, user, NODE);
    }
}

/// The item for a bookmark in the older form. A client that knows no extensions does not remove
/// them (XEP-0402, 5.3).
fn item(id: &str, mut new: Bookmark, old: Option<&Item>, time: u64) -> Item {
    if let Some((item, old)) = old.and_then(|it| Some((it, Bookmark::of(it)?))) {
        if new.extensions.is_empty() {
            new.extensions.clone_from(&old.extensions);
        }
        if new == old {
            return item.clone();
        }
    }
    Item::new(id.to_owned(), time, Payload::Inline(new.payload().into()))
}

fn items<'a>(router: &'a Router, user: BareJid<'_>) -> &'a [Item] {
    directory(router, user)
        .node(NODE)
        .map_or(&[], |it| &it.items[..])
}

/// The element in private storage, if its children can stand elsewhere.
pub(super) fn stored<'a>(router: &'a Router, user: BareJid<'_>) -> Option<Child<'a>> {
    parsed(private_xml::get(router, user, KEY)?).filter(|it| !it.declares_prefix())
}

/// The JIDs in a user's list, in whichever form it is stored.
pub(in crate::modules) fn rooms<'a>(
    router: &'a Router,
    user: BareJid<'_>,
) -> Vec<std::borrow::Cow<'a, str>> {
    if let Some(node) = directory(router, user).node(NODE) {
        return node.items.iter().map(|it| it.id.as_str().into()).collect();
    }

    let entries = stored(router, user)
        .into_iter()
        .flat_map(|it| it.children());
    entries.filter_map(|it| it.value("jid")).collect()
}

pub(super) fn is_node(name: &str) -> bool {
    matches!(name, NODE | LEGACY)
}

/// The node that has the settings for this name.
pub(super) fn real_node(name: &str) -> &str {
    if name == LEGACY { NODE } else { name }
}

/// A client that tidies the older node away after it has moved to the newer one would remove the
/// whole list.
pub(super) fn refuse_legacy(name: &str) -> Result<(), PepError> {
    let refusal = PepError::new(StanzaCondition::NotAllowed)
        .with_text("this node shows the items of urn:xmpp:bookmarks:1; remove them there");
    if name == LEGACY { Err(refusal) } else { Ok(()) }
}

/// Takes over the rooms that private storage got before PEP was switched on. They only move, so no
/// budget can refuse that.
pub(super) fn adopt(cx: &mut Effects<'_>, user: BareJid<'_>) {
    if directory(cx, user).node(NODE).is_none()
        && let Some(storage) = stored(cx, user)
        && let List { items, rest, .. } = List::read(cx, user, &storage)
        && !items.is_empty()
    {
        change_node(cx, user, NODE, |node| node.items = items.into());
        private_xml::shorten(cx, user, KEY, rest);
    }
}

/// The user's list in the older form together with a further list. Of two entries for the same room
/// or page, that of the further list wins if `replaces` is set. `None` if the user has no list.
pub(super) fn merged(
    router: &Router,
    user: BareJid<'_>,
    new: &Child<'_>,
    replaces: bool,
) -> Option<Xml> {
    let old =
        as_storage(router, user).or_else(|| Some(Xml::checked(stored(router, user)?.whole)))?;
    let old = parsed(&old).filter(|_| !new.declares_prefix())?;
    let (first, second) = if replaces { (new, &old) } else { (&old, new) };
    let subject = |it: &Child<'_>| {
        let address = it.value("jid").or_else(|| it.value("url"));
        address.map_or_else(|| it.whole.to_owned(), String::from)
    };
    let taken: BTreeSet<String> = first.children().map(|it| subject(&it)).collect();
    let more = second.children().filter(|it| !taken.contains(&subject(it)));
    let all = first
        .children()
        .chain(more)
        .map(|it| Xml::checked(it.whole));
    Some(element("storage").ns(LEGACY).children(all))
}

/// The list in the older form; `None` if private storage has all of it.
pub(super) fn as_storage(router: &Router, user: BareJid<'_>) -> Option<Xml> {
    let rooms = directory(router, user)
        .node(NODE)?
        .items
        .iter()
        .filter_map(|item| Some(Bookmark::of(item)?.legacy(&item.id)));
    let rest = stored(router, user).map(|it| Xml::checked(it.inner()));
    Some(element("storage").ns(LEGACY).children(rooms.chain(rest)))
}

/// The payload of the one item of the older node, which only its owner may read.
pub(super) fn legacy_payload(
    router: &Router,
    user: BareJid<'_>,
    reader: &str,
) -> Result<Xml, PepError> {
    let list = || {
        as_storage(router, user).or_else(|| private_xml::get(router, user, KEY).map(Xml::checked))
    };
    (bare(reader) == user.as_str())
        .then(list)
        .flatten()
        .ok_or_else(|| StanzaCondition::ItemNotFound.into())
}

pub(super) fn publish_legacy(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    payload: &str,
) -> Result<(), PepError> {
    let storage = parsed(payload).filter(|it| it.is("storage", LEGACY));
    let elements = private_xml::keyed([storage.ok_or(PepError::bad("invalid-payload"))?])?;
    Ok(private_storage::put(cx, user, elements)?)
}

/// Checks an item for a node. A bookmark never displaces another one.
pub(super) fn check(
    cx: &Effects<'_>,
    user: BareJid<'_>,
    name: &str,
    id: &str,
    payload: &Child<'_>,
) -> Result<(), PepError> {
    let old = || directory(cx, user).node(NODE)?.item(id);
    if name != NODE {
        Ok(())
    } else if payload.name != "conference" {
        Err(PepError::bad("invalid-payload"))
    } else if items(cx, user).len() >= MAX_ITEMS.into() && old().is_none() {
        Err(TOO_MANY)
    } else {
        let others = tags_of(cx, user) - old().map_or(0, |it| Sum::Tags.of(it));
        check_tags(cx, user, others + tags(payload.whole))
    }
}

fn tags_of(router: &Router, user: BareJid<'_>) -> u64 {
    let node = directory(router, user).node(NODE);
    node.map_or(0, |it| it.items.sum(Sum::Tags))
}

/// Checks the number of tags that a user's bookmarks would have. A list that is above the limit may
/// shrink, and can be imported.
fn check_tags(cx: &Effects<'_>, user: BareJid<'_>, new: u64) -> Result<(), PepError> {
    match cx.sender().is_some() && new > MAX_TAGS.max(tags_of(cx, user)) {
        true => Err(PepError::full(
            "the bookmarks of an account may have 32768 XML tags and attributes; remove some extensions",
        )),
        false => Ok(()),
    }
}

/// Sends the whole list to clients of the older node, if it is the newer one that has changed.
pub(super) fn notify_legacy(cx: &mut Effects<'_>, user: BareJid<'_>, changed: &str) {
    if changed == NODE {
        notify_owner(cx, user, LEGACY, |router| {
            published(LEGACY, LEGACY_ID, as_storage(router, user))
        });
    }
}
