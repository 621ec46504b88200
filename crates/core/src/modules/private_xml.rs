//! Private XML storage (XEP-0049), where clients keep such things as their bookmarks (XEP-0048).
//!
//! The server keeps each element as it was sent, by its name and namespace, and never looks into
//! it. Only bookmarks are shared with PEP: see `pep::private_storage`, which wraps this module.
//!
//! # Bounds
//! A user stores at most [`MAX_ELEMENTS`] elements of [`MAX_STORED_BYTES`] together. An anonymous
//! user stores none.

use serde::{Deserialize, Serialize};

use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::{Iq, Module, NoCommand, Outcome, Stored, Target};
use crate::ns;
use crate::router::{ChecksummedMap, Effects, Level, Router, SessionId, Shared};
use crate::tag::Child;
use crate::xml::{Element, Xml, element};

const MAX_ELEMENTS: usize = 100;
pub(super) const MAX_STORED_BYTES: u64 = 128 << 10;
/// The bytes that an element counts for in addition to its text.
pub(super) const OVERHEAD: u64 = 128;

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

/// All elements of a user.
pub(super) fn elements<'a>(
    router: &'a Router,
    user: BareJid<'_>,
) -> impl Iterator<Item = &'a str> + use<'a> {
    let all = router
        .user_state(THIS, user)
        .into_iter()
        .flat_map(|it| it.0.iter());
    all.map(|(_, element)| element.as_str())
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
        serve(cx, iq, |_, _, _| None, put)
    }
}

/// Elements by their [`key`]s.
pub(super) type Elements<'a> = Vec<(String, Child<'a>)>;

/// Answers a request. `overlay` returns an element that replaces the stored one, and `store` takes
/// the place of [`put`].
pub(super) fn serve(
    cx: &mut Effects<'_>,
    iq: &Iq<'_>,
    overlay: impl FnOnce(&Router, BareJid<'_>, &str) -> Option<Xml>,
    store: impl FnOnce(&mut Effects<'_>, BareJid<'_>, Elements<'_>) -> Result<(), StanzaCondition>,
) -> Option<Outcome> {
    let (Target::Own(user), (kind, "query", _)) = (iq.target, iq.request) else {
        return None;
    };
    let payload = iq.stanza.children().next();
    let query = payload.filter(|it| it.is("query", ns::PRIVATE))?;
    let answer = match kind {
        "get" => retrieve(cx, iq.sender, user, &query, |key| overlay(cx, user, key)),
        _ if iq.stanza.declares_prefix() => Err(StanzaCondition::BadRequest),
        _ if cx.is_anonymous(user) => Err(StanzaCondition::NotAllowed),
        // An element is stored without its ancestors, so it must not need their prefixes.
        _ if query.declares_prefix() => Err(StanzaCondition::BadRequest),
        _ => keyed(query.children())
            .and_then(|elements| store(cx, user, elements))
            .map(|()| Xml::default()),
    };
    Some(answer.into())
}

fn retrieve(
    cx: &Effects<'_>,
    sender: SessionId,
    user: BareJid<'_>,
    query: &Child<'_>,
    overlay: impl FnOnce(&str) -> Option<Xml>,
) -> Result<Xml, StanzaCondition> {
    let wanted = query.children().next().ok_or(StanzaCondition::BadRequest)?;
    let key = key(&wanted).ok_or(StanzaCondition::BadRequest)?;
    let found = overlay(&key).or_else(|| get(cx, user, &key).map(Xml::checked));
    // XEP-0049, 2.2: what was never stored is empty.
    let found = found.unwrap_or_else(|| Element::like(&wanted).empty());
    if !cx.has_space_for_reply(sender, found.len() as u64) {
        return Err(cx.reply_exceeds());
    }
    Ok(element("query").ns(ns::PRIVATE).child(found))
}

/// Pairs elements with their keys. There must be at least one.
pub(super) fn keyed<'a>(
    elements: impl IntoIterator<Item = Child<'a>>,
) -> Result<Elements<'a>, StanzaCondition> {
    let pairs = elements.into_iter().map(|it| Some((key(&it)?, it)));
    let all = pairs.collect::<Option<Vec<_>>>();
    all.filter(|it| !it.is_empty())
        .ok_or(StanzaCondition::BadRequest)
}

/// The element with this [`key`].
pub(super) fn get<'a>(router: &'a Router, user: BareJid<'_>, key: &str) -> Option<&'a str> {
    Some(router.user_state(THIS, user)?.0.get(key)?)
}

/// Stores all of these elements, or none.
pub(super) fn put(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    elements: Elements<'_>,
) -> Result<(), StanzaCondition> {
    let old = cx
        .user_state(THIS, user)
        .ok_or(StanzaCondition::ItemNotFound)?;
    let mut new = old.clone();
    for (key, element) in elements {
        new.0.to_mut().insert(key, element.whole.to_owned());
    }
    let growth = new.size().saturating_sub(old.size());
    if new.0.len() > MAX_ELEMENTS || growth > 0 && new.size() > MAX_STORED_BYTES {
        return Err(cx.exceeds("Private storage has the maximum number or size of elements"));
    }
    if growth > 0 {
        cx.claim_for(THIS, user, growth)?;
    }
    cx.change_user(THIS, user, |stored| *stored = new);
    Ok(())
}

/// All elements of a user, but that with the key `except`.
pub(super) fn export(router: &Router, user: BareJid<'_>, except: Option<&str>) -> Vec<String> {
    let all = router.user_state(THIS, user).map(|it| it.0.iter());
    let chosen = all.into_iter().flatten().filter(|it| except != Some(it.0));
    chosen.map(|(_, element)| element.clone()).collect()
}

/// Replaces an element by a part of it.
pub(super) fn shorten(cx: &mut Effects<'_>, user: BareJid<'_>, key: &str, part: String) {
    cx.change_user(THIS, user, |it| it.0.to_mut().insert(key.to_owned(), part));
}

/// The name and the namespace of an element; `None` if it has no namespace of its own.
pub(super) fn key(element: &Child<'_>) -> Option<String> {
    let namespace = element.namespace().filter(|it| *it != ns::PRIVATE)?;
    Some(format!("{{{namespace}}}{}", element.name))
}
