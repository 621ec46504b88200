//! Private XML storage as clients and imports see it: with the [`bookmarks`] of PEP as one of its
//! elements.

use super::bookmarks::{self, KEY, List};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::modules::private_xml::{self, Elements, MAX_STORED_BYTES, OVERHEAD, get, key, keyed};
use crate::router::{Effects, Router};
use crate::tag::{Child, parsed};
use crate::xml::Xml;

/// The list of bookmarks, if `key` names it and PEP has its rooms.
pub(super) fn overlay(router: &Router, user: BareJid<'_>, key: &str) -> Option<Xml> {
    (key == KEY).then(|| bookmarks::as_storage(router, user))?
}

/// Stores all of these elements, or none. The rooms of a list of bookmarks become items.
pub(super) fn put(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    elements: Elements<'_>,
) -> Result<(), StanzaCondition> {
    let storage = elements.iter().rfind(|(key, _)| key == KEY);
    let list = storage.map_or(Ok(None), |(_, it)| List::check(cx, user, it));
    let Some(list) = list.map_err(|it| it.condition)? else {
        return private_xml::put(cx, user, elements);
    };
    private_xml::put(cx, user, [elements, keyed(parsed(&list.rest))?].concat())?;
    list.store(cx, user);
    Ok(())
}

/// Why an element of another server cannot be stored, whatever else its user has.
pub(in crate::modules) fn validate_imported(element: &Child<'_>) -> Option<&'static str> {
    match key(element) {
        None => Some("an element of private storage needs a namespace of its own"),
        Some(key) if key != KEY && element.whole.len() as u64 + OVERHEAD > MAX_STORED_BYTES => {
            Some("private storage may have 128 KiB")
        }
        Some(_) => None,
    }
}

/// Whether a user has an element of this name.
pub(in crate::modules) fn has(router: &Router, user: BareJid<'_>, element: &Child<'_>) -> bool {
    key(element)
        .is_some_and(|it| get(router, user, &it).is_some() || overlay(router, user, &it).is_some())
}

/// Stores an element of another server. One of the same name is overwritten only if `replaces` is
/// set. Bookmarks may come in several lists, which are merged.
pub(in crate::modules) fn import(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    element: Child<'_>,
    replaces: bool,
) -> Result<(), StanzaCondition> {
    let key = key(&element).ok_or(StanzaCondition::BadRequest)?;
    if key == KEY
        && let Some(all) = bookmarks::merged(cx, user, &element, replaces)
    {
        put(cx, user, keyed(parsed(&all))?)
    } else if replaces || !has(cx, user, &element) {
        put(cx, user, vec![(key, element)])
    } else {
        Ok(())
    }
}

/// All elements of a user, with the whole list of bookmarks.
pub(in crate::modules) fn export(router: &Router, user: BareJid<'_>) -> Vec<String> {
    let list = bookmarks::as_storage(router, user).map(String::from);
    let others = private_xml::export(router, user, list.is_some().then_some(KEY));
    others.into_iter().chain(list).collect()
}
