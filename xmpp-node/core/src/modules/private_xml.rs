//! Private XML storage (XEP-0049), where clients keep such things as their bookmarks (XEP-0048).
//!
//! The server keeps each element as it was sent, by its name and namespace, and never looks into it. Only bookmarks are
//! shared with PEP: see `pep::bookmarks`.
//!
//! # Bounds
//! A user stores at most [`ELEMENTS`] elements of [`STORED_BYTES`] together. An anonymous user stores none.

use serde::{Deserialize, Serialize};

use super::pep::bookmarks;
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::{Iq, Module, NoCommand, Outcome, Stored, Target};
use crate::ns;
use crate::router::{ChecksummedMap, Effects, Level, Router, SessionId, Shared};
use crate::tag::{Child, parsed};
use crate::xml::{Element, Xml, element};

const ELEMENTS: usize = 100;
const STORED_BYTES: u64 = 128 << 10;
/// The bytes that an element counts for in addition to its text.
const OVERHEAD: u64 = 128;

#[derive(Clone, Copy)]
pub(crate) struct PrivateXml(());

const THIS: PrivateXml = PrivateXml(());

/// The elements of a user, by their names and namespaces.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Storage(Shared<ChecksummedMap<String, String>>);

impl Stored for Storage {
    fn size(&self) -> u64 {
        self.0
            .iter()
            .map(|(key, element)| (key.len() + element.len()) as u64 + OVERHEAD)
            .sum()
    }

    fn checksum(&self) -> u64 {
        self.0.checksum()
    }
}

impl Module for PrivateXml {
    const SINCE: Level = Level::DEVICES;
    const FEATURES: &[&str] = &[ns::PRIVATE];
    const XEPS: &[(u16, &str)] = &[(49, "Private XML Storage")];
    const HAS_BUDGET: bool = true;

    type State = ();
    type User = Storage;
    type Session = ();
    type Command = NoCommand;

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        let Target::Own(user) = iq.target else {
            return None;
        };
        let query = iq
            .stanza
            .children()
            .next()
            .filter(|it| it.is("query", ns::PRIVATE))?;
        let answer = match iq.request {
            ("get", ..) => retrieve(cx, iq.sender, user, &query),
            _ if iq.stanza.declares_prefix() => Err(StanzaCondition::BadRequest),
            _ => store(cx, user, &query),
        };
        Some(answer.into())
    }
}

fn retrieve(
    cx: &Effects<'_>,
    sender: SessionId,
    user: BareJid<'_>,
    query: &Child<'_>,
) -> Result<Xml, StanzaCondition> {
    let wanted = query.children().next().ok_or(StanzaCondition::BadRequest)?;
    let key = key(&wanted).ok_or(StanzaCondition::BadRequest)?;
    let shared = (key == bookmarks::KEY).then(|| bookmarks::as_storage(cx, user));
    let found = shared
        .flatten()
        .or_else(|| get(cx, user, &key).map(Xml::checked));
    // XEP-0049, 2.2: what was never stored is empty.
    let found = found.unwrap_or_else(|| Element::like(&wanted).empty());
    if !cx.has_space_for_reply(sender, found.len() as u64) {
        return Err(cx.reply_exceeds());
    }
    Ok(element("query").ns(ns::PRIVATE).child(found))
}

fn store(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    query: &Child<'_>,
) -> Result<Xml, StanzaCondition> {
    if cx.is_anonymous(user) {
        return Err(StanzaCondition::NotAllowed);
    }
    // What stands outside of an element is not stored with it, so it must not need a prefix from there.
    if query.declares_prefix() || query.children().next().is_none() {
        return Err(StanzaCondition::BadRequest);
    }
    put(cx, user, query.children()).map(|()| Xml::default())
}

/// The element with this [`key`].
pub(super) fn get<'a>(router: &'a Router, user: BareJid<'_>, key: &str) -> Option<&'a str> {
    Some(router.user_state(THIS, user)?.0.get(key)?)
}

/// Stores all of these elements, or none.
pub(super) fn put<'a>(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    elements: impl IntoIterator<Item = Child<'a>>,
) -> Result<(), StanzaCondition> {
    let old = cx
        .user_state(THIS, user)
        .ok_or(StanzaCondition::ItemNotFound)?;
    let (mut new, mut storage) = (old.clone(), None);
    for element in elements {
        let key = key(&element).ok_or(StanzaCondition::BadRequest)?;
        if key == bookmarks::KEY {
            storage = Some(element.clone());
        }
        new.0.to_mut().insert(key, element.whole.to_owned());
    }
    let list = storage.map_or(Ok(None), |it| bookmarks::List::check(cx, user, &it));
    let list = list.map_err(|it| it.condition)?;
    if let Some(list) = &list {
        new.0
            .to_mut()
            .insert(bookmarks::KEY.to_owned(), list.rest.clone());
    }
    let growth = new.size().saturating_sub(old.size());
    if new.0.len() > ELEMENTS || growth > 0 && new.size() > STORED_BYTES {
        return Err(cx.exceeds("Private storage has the maximum number or size of elements"));
    }
    if growth > 0 {
        cx.claim_for(THIS, user, growth)?;
    }
    cx.change_user(THIS, user, |stored| *stored = new);
    if let Some(list) = list {
        list.store(cx, user);
    }
    Ok(())
}

/// Why an element of another server cannot be stored, whatever else its user has.
pub(super) fn import_fault(element: &Child<'_>) -> Option<&'static str> {
    match key(element) {
        None => Some("an element of private storage needs a namespace of its own"),
        Some(key)
            if key != bookmarks::KEY && element.whole.len() as u64 + OVERHEAD > STORED_BYTES =>
        {
            Some("private storage may have 128 KiB")
        }
        Some(_) => None,
    }
}

/// Whether a user has an element of this name.
pub(super) fn has(router: &Router, user: BareJid<'_>, element: &Child<'_>) -> bool {
    key(element).is_some_and(|key| {
        get(router, user, &key).is_some()
            || key == bookmarks::KEY && bookmarks::as_storage(router, user).is_some()
    })
}

/// Stores an element of another server, and `replaces` that of the same name. Bookmarks may come in several lists, which are merged.
pub(super) fn import(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    element: Child<'_>,
    replaces: bool,
) -> Result<(), StanzaCondition> {
    let key = key(&element).ok_or(StanzaCondition::BadRequest)?;
    if key == bookmarks::KEY
        && let Some(all) = bookmarks::merged(cx, user, &element, replaces)
    {
        put(cx, user, parsed(&all))
    } else if replaces || !has(cx, user, &element) {
        put(cx, user, [element])
    } else {
        Ok(())
    }
}

/// All elements of a user, with the whole list of bookmarks.
pub(super) fn export(router: &Router, user: BareJid<'_>) -> Vec<String> {
    let list = bookmarks::as_storage(router, user).map(String::from);
    let all = router
        .user_state(THIS, user)
        .into_iter()
        .flat_map(|it| it.0.iter());
    let others = all.filter(|(key, _)| list.is_none() || *key != bookmarks::KEY);
    let others: Vec<String> = others.map(|(_, element)| element.clone()).collect();
    others.into_iter().chain(list).collect()
}

/// Replaces an element by a part of it.
pub(super) fn shorten(cx: &mut Effects<'_>, user: BareJid<'_>, key: &str, part: String) {
    cx.change_user(THIS, user, |it| it.0.to_mut().insert(key.to_owned(), part));
}

/// The name and the namespace of an element; `None` if it has no namespace of its own.
fn key(element: &Child<'_>) -> Option<String> {
    let namespace = element.namespace().filter(|it| *it != ns::PRIVATE)?;
    Some(format!("{{{namespace}}}{}", element.name))
}
