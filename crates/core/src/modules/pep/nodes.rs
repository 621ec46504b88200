//! The owner creates, configures, purges and deletes nodes (XEP-0060, 8.1 to 8.5).

use std::collections::BTreeSet;

use super::config::Config;
use super::notifications::notify;
use super::publishing::{check_growth, remove_items, settings_growth};
use super::{
    OWNER, PepError, Request, THIS, avatar, bookmarks, directory, existing, expiry, subscriptions,
};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::modules::roster;
use crate::router::{Effects, Router};
use crate::tag::Child;
use crate::xml::{Xml, element};

pub(super) fn create(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    name: &str,
) -> Result<Xml, PepError> {
    let name = bookmarks::real_node(name);
    if directory(cx, request.owner).node(name).is_some() {
        return Err(StanzaCondition::Conflict.into());
    }
    let form = request.payload.child("configure");
    let config = Config::for_node(name).changed(cx.level(), name, form.as_ref(), false)?;
    set_config(cx, request.owner, name, config)
}

pub(in crate::modules) fn show_default(router: &Router, config: &Config) -> Xml {
    let form = config.form(router.level(), []);
    element("pubsub")
        .ns(OWNER)
        .child(element("default").child(form))
}

pub(super) fn show(router: &Router, owner: BareJid<'_>, name: &str) -> Result<Xml, PepError> {
    let config = &existing(router, owner, bookmarks::real_node(name))?.config;
    let contacts = roster::contacts(router, owner, |_, it| it.has_groups);
    let groups = contacts
        .iter()
        .flat_map(|it| roster::groups_of(router, owner, it));
    let groups: BTreeSet<String> = groups.chain(config.groups.iter().cloned()).collect();
    let form = element("configure")
        .attr("node", name)
        .child(config.form(router.level(), groups));
    Ok(element("pubsub").ns(OWNER).child(form))
}

pub(super) fn configure(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    name: &str,
    action: &Child<'_>,
) -> Result<Xml, PepError> {
    let name = bookmarks::real_node(name);
    let old = &existing(cx, owner, name)?.config;
    action.child("x").ok_or(StanzaCondition::BadRequest)?;
    let config = old.changed(cx.level(), name, Some(action), false)?;
    let event = config
        .announces_change_of(old)
        .then(|| config.change_event(name));

    let answer = set_config(cx, owner, name, config)?;
    if let Some(event) = event {
        notify(cx, owner, name, event);
    }
    Ok(answer)
}

fn set_config(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    name: &str,
    config: Config,
) -> Result<Xml, PepError> {
    check_growth(
        cx,
        owner,
        name,
        settings_growth(directory(cx, owner), name, &config),
    )?;
    avatar::watch(cx, owner, name, |cx| {
        remove_items(cx, owner, name, |node| {
            node.config = config;
            node.displace()
        });
    });
    expiry::schedule(cx, owner, name);
    Ok(Xml::default())
}

pub(super) fn purge(cx: &mut Effects<'_>, owner: BareJid<'_>, name: &str) -> Result<Xml, PepError> {
    empty(cx, owner, name, Some("purge"))
}

pub(super) fn delete(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    name: &str,
) -> Result<Xml, PepError> {
    let notifies = existing(cx, owner, bookmarks::real_node(name))?
        .config
        .notifies_delete;
    empty(cx, owner, name, notifies.then_some("delete"))?;
    if let Some(node) = cx.change_user(THIS, owner, |it| it.remove(name)).flatten() {
        subscriptions::index(cx, owner, node.named());
    }
    Ok(Xml::default())
}

/// Removes all items, and notifies by an event of this name.
fn empty(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    name: &str,
    event: Option<&'static str>,
) -> Result<Xml, PepError> {
    bookmarks::refuse_legacy(name)?;
    existing(cx, owner, name)?;
    avatar::watch(cx, owner, name, |cx| {
        remove_items(cx, owner, name, |node| node.items.edit(std::mem::take));
        if let Some(event) = event {
            notify(cx, owner, name, element(event).attr("node", name).empty());
        }
    });
    bookmarks::notify_legacy(cx, owner, name);
    Ok(Xml::default())
}
