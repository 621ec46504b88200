//! The list of rooms, and the page of one room.

mod changes;
mod settings;

use axum::routing::get;
use maud::{Html, html};
use xmpp_admin_pages::page::{Mood, badge, card, when};
use xmpp_base::runtime::managed;
use xmpp_node_api::admin::{Room, RoomDetails, call};

use super::form::{Form, WHOLE_DOMAIN};
use super::lists::{List, none, pager, search, search_form};
use super::parts::{ACTION, about, action_table, count, number, table, text, url};
use super::{Admin, Page, Routes, Trouble};

const SECTION: &str = "/rooms";
/// How each page describes a room that is neither members-only nor has a password.
pub(super) const OPEN: &str = "open: everybody can read it";

pub(super) fn routes() -> Routes {
    changes::routes()
        .route(SECTION, get(list))
        .route("/room", get(show))
}

async fn list(admin: Admin, form: Form) -> Page {
    let page = admin.request(call::FindRooms(search(&form))).await?;
    let row = |room: &Room| {
        [
            html! { a href=(about("/room", &room.jid)) { (text(&room.jid)) } },
            html! { @if !room.title.is_empty() { (text(&room.title)) } },
            html! { (number(room.occupants)) },
            kind(room),
        ]
    };
    let is_served = !page.rooms.services.is_empty();
    let none = match page.total {
        _ if !is_served => &managed::either(
            "Chat rooms are disabled. Enable them with `xmpp room serve`, or with `spec.rooms` on \
             Kubernetes.",
            "Chat rooms are disabled. Enable them with `spec.rooms`.",
        ),
        0 => "There are no rooms yet.",
        _ => "No room matches this search.",
    };
    let main = html! {
        div.title {
            h1 { "Rooms " span.sub { (count(page.total, "room")) " in total" } }
            @if is_served { (admin.actions(html! { a.button.primary href="/rooms/add" { "Create a room" } })) }
        }
        (admin.report(&form))
        (search_form(&form, "Address or title", &[("", "All"), ("online", "With occupants")]))
        div.card { (table(["Address", "Title", "Occupants", "Type"], page.rooms.rooms.iter().map(row), none)) }
        (pager(&form, "after", page.next.as_deref()))
    };
    Ok(admin.page(SECTION, "Rooms", main))
}

fn kind(room: &Room) -> Html {
    let kinds = [
        (
            true,
            if room.persistent {
                "persistent"
            } else {
                "temporary"
            },
        ),
        (room.members_only, "members-only"),
        (!room.members_only && !room.password, OPEN),
        (room.password, "password-protected"),
        (!room.public, "hidden"),
    ];
    let kinds: Vec<&str> = kinds
        .into_iter()
        .filter_map(|(is, kind)| is.then_some(kind))
        .collect();
    html! {
        (kinds.join(", ")) " "
        @if room.locked { (badge(Mood::Watch, "locked")) }
        @if room.ownerless { (badge(Mood::Watch, "no owner")) }
        @if room.needs_review { (badge(Mood::Watch, "members to review")) }
    }
}

/// The room that a form names.
async fn room(admin: &Admin, form: &mut Form) -> Result<RoomDetails, Trouble> {
    let name = form.trimmed("name");
    let details = admin.request(call::ShowRoom { name }).await?;
    form.bind(details.room.created);
    Ok(details)
}

async fn show(admin: Admin, mut form: Form) -> Page {
    let details = room(&admin, &mut form).await?;
    let jid = &details.room.jid;
    let actions = html! {
        a.button href=(about("/room/settings", jid)) { "Change settings" }
        a.button href=(about("/room/affiliation", jid)) { "Add an affiliation" }
        a.button href=(about("/room/retention", jid)) { "Set the retention" }
        a.button.danger href=(about("/room/clear", jid)) { "Clear" }
        a.button.danger href=(about("/room/destroy", jid)) { "Destroy" }
    };
    let present = List::of(&form, "occupant", &details.occupants, |it| {
        format!("{} {}", it.nick, it.jid)
    });
    let affiliated = List::of(&form, "after", &details.affiliations, |it| it.jid.clone());
    let occupants = present
        .entries
        .iter()
        .map(|it| [text(&it.nick), text(&it.jid), html! { (it.role) }]);
    let affiliations = affiliated.entries.iter().map(|it| {
        let is_domain = if it.jid.contains('@') { "" } else { "on" };
        let change = url("/room/affiliation", &[("name", jid), ("affiliations", &it.jid), (WHOLE_DOMAIN, is_domain)]);
        [
            text(&it.jid),
            html! {
                (it.affiliation)
                @if let Some(reason) = &it.reason { ": " (text(reason)) }
                @if it.by_group { " " span.sub { "through a group" } }
                @if it.self_registered { " " (badge(Mood::Watch, "possibly self-registered")) }
            },
            html! { @if admin.may_change() { a href=(change) { "Change" span.unseen { " the affiliation of " (text(&it.jid)) } } } },
        ]
    });
    let main = html! {
        h1 { (text(jid)) }
        (admin.report(&form))
        p.lead { "Created " (when(details.room.created)) " UTC; " (kind(&details.room)) }
        @if let Some(days) = details.kept_days { p.lead { "Messages are kept for " (count(days.into(), "day")) @if details.archive_days != Some(days) { ", by the cluster's retention" } "." } }
        @if let Some(erased) = details.erased { p.lead { @if erased.running { "The last erasure is still running." } @else { "In the last erasure of messages, " (erased.described()) "." } } }
        @if !details.groups.is_empty() {
            p.lead {
                "Groups: "
                @for (at, it) in details.groups.iter().enumerate() {
                    @if at > 0 { ", " }
                    a href=(super::groups::link(&it.name, &it.domain)) { (text(&it.name)) }
                }
            }
        }
        (admin.actions(actions))
        div.columns {
            div {
                (search_form(&form, "Address or nickname", &[]))
                (card("occupants", "Occupants", html! { (table(["Nickname", "Address", "Role"], occupants, none(&form, "The room has no occupants."))) (present.pager) }))
                (card("affiliations", "Affiliations", html! { (action_table(["Address", "Affiliation", ACTION], affiliations, none(&form, "The room has no affiliations."))) (affiliated.pager) }))
            }
            div { (card("settings", "Settings", settings::shown(&details))) }
        }
    };
    Ok(admin.page(SECTION, jid, main))
}
