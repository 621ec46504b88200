//! What the server publishes for a user: bookmarks, and the nick of a new account. The user's
//! limits apply, and the user's clients are notified as if one of them had made the change.

use super::bookmarks::{self, Bookmark, KEY, LEGACY, NODE};
use super::config::Config;
use super::notifications::{notify, retracted};
use super::publishing::{check_space, put};
use super::{change_node, directory, is_on};
use crate::jid::BareJid;
use crate::modules::muc::RoomSettings;
use crate::modules::private_xml;
use crate::ns;
use crate::router::{Effects, Router};
use crate::tag::{Child, parsed};
use crate::xml::{Xml, element};

/// A bookmark that joins a room automatically, in the form of XEP-0402.
pub(in crate::modules) fn new_bookmark(room: &RoomSettings) -> String {
    let [name, password] = [&room.name, &room.password].map(|it| (!it.is_empty()).then_some(it));
    element("conference")
        .ns(NODE)
        .attr_if("name", name)
        .attr("autojoin", true)
        .children(password.map(|it| element("password").text(it)))
        .into()
}

/// A user's bookmark of a room, in the same form.
pub(in crate::modules) fn bookmark(
    router: &Router,
    user: BareJid<'_>,
    room: &str,
) -> Option<String> {
    if let Some(node) = directory(router, user).node(NODE) {
        return node.item(room)?.inline().map(str::to_owned);
    }

    let storage = bookmarks::stored(router, user)?;
    let conference = storage.children().find(|it| is_for(it, room))?;
    Some(Bookmark::read(&conference).payload().into())
}

/// Adds or replaces a bookmark. Returns `None` if there is no space.
pub(in crate::modules) fn put_bookmark(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    room: &str,
    payload: &str,
) -> Option<()> {
    let conference = parsed(payload)?;
    if !is_on(cx) && directory(cx, user).node(NODE).is_none() {
        return replace_in_storage(cx, user, room, Bookmark::read(&conference).legacy(room));
    }

    bookmarks::adopt(cx, user);
    bookmarks::check(cx, user, NODE, room, &conference).ok()?;
    publish(cx, user, NODE, room, payload)
}

/// Removes a bookmark that exists.
pub(in crate::modules) fn remove_bookmark(cx: &mut Effects<'_>, user: BareJid<'_>, room: &str) {
    if directory(cx, user).node(NODE).is_none() {
        replace_in_storage(cx, user, room, Xml::default());
        return;
    }

    change_node(cx, user, NODE, |node| node.items.remove(room));
    notify(cx, user, NODE, retracted(NODE, [&room.to_owned()]));
    bookmarks::notify_legacy(cx, user, NODE);
}

/// Publishes the name by which apps show a user (XEP-0172), if PEP is on and has space.
pub(in crate::modules) fn put_nick(cx: &mut Effects<'_>, user: BareJid<'_>, nick: &str) {
    if is_on(cx) {
        publish(
            cx,
            user,
            ns::NICK,
            "current",
            &element("nick").ns(ns::NICK).text(nick),
        );
    }
}

pub(super) fn publish(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    name: &str,
    id: &str,
    payload: &str,
) -> Option<()> {
    let node = directory(cx, user).node(name);
    let config = node.map_or_else(|| Config::for_node(name), |it| it.config.clone());

    check_space(cx, user, (name, &config), id, payload).ok()?;
    put(cx, user, (name, config), id, payload);
    Some(())
}

/// Without PEP, the list is in private storage, where clients find it at their next login.
fn replace_in_storage(cx: &mut Effects<'_>, user: BareJid<'_>, room: &str, new: Xml) -> Option<()> {
    let mut others = Xml::default();
    if private_xml::get(cx, user, KEY).is_some() {
        let storage = bookmarks::stored(cx, user)?;
        for child in storage.children().filter(|it| !is_for(it, room)) {
            others += Xml::checked(child.whole);
        }
    }

    let storage = element("storage").ns(LEGACY).child(others + new);
    let elements = private_xml::keyed(parsed(&storage)).ok()?;
    private_xml::put(cx, user, elements).ok()
}

fn is_for(entry: &Child<'_>, room: &str) -> bool {
    entry.name == "conference" && entry.value("jid").as_deref() == Some(room)
}
