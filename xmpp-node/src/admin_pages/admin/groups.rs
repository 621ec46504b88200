//! The list of groups, and the page of one group.

mod changes;
pub(super) mod names;

use axum::routing::get;
use maud::{Html, html};
use xmpp_admin_pages::page::{Mood, badge, card};
use xmpp_node_api::admin::{Group, GroupDetails, GroupRoom, call};

use super::form::Form;
use super::lists::{List, none, search_form};
use super::parts::{ACTION, about, action_table, count, number, table, text, url};
use super::{Admin, Page, Routes, Trouble};

const SECTION: &str = "/groups";

pub(super) fn routes() -> Routes {
    changes::routes()
        .route(SECTION, get(list))
        .route("/group", get(show))
}

/// The URL of a group's page.
pub(super) fn link(name: &str, domain: &str) -> String {
    url("/group", &[("name", name), ("domain", domain)])
}

async fn list(admin: Admin, form: Form) -> Page {
    let all = admin.request(call::ListGroups {}).await?;
    let list = List::of(&form, "after", &all, |it| {
        format!("{} {}", it.name, it.domain)
    });
    let row = |group: &Group| {
        [
            html! { a href=(link(&group.name, &group.domain)) { (text(&group.name)) } },
            text(&group.domain),
            html! { (number(group.size + group.left_out)) @if group.everyone { " " span.sub { "all users" } } (fullness(group)) },
            html! { @for (at, room) in group.rooms.iter().enumerate() { @if at > 0 { ", " } (text(&room.name)) (openness(room)) } },
        ]
    };

    let main = html! {
        div.title {
            h1 { "Groups " span.sub { (count(all.len() as u64, "group")) " in total" } }
            (admin.actions(html! { a.button.primary href="/groups/add" { "Create a group" } }))
        }
        p.lead { "The members of a group have each other as contacts, and their apps join its rooms." }
        (admin.report(&form))
        (search_form(&form, "Name", &[]))
        div.card { (table(["Name", "Domain", "Members", "Rooms"], list.entries.iter().copied().map(row), none(&form, "There are no groups yet."))) }
        (list.pager)
    };
    Ok(admin.page(SECTION, "Groups", main))
}

fn openness(room: &GroupRoom) -> Html {
    html! { @if room.open { " " span.sub { "(" (super::rooms::OPEN) ")" } } }
}

fn fullness(group: &Group) -> Html {
    let warning = format!(
        "full: {} without its contacts",
        count(group.left_out, "user")
    );
    html! { @if group.left_out > 0 { " " (badge(Mood::Watch, &warning)) } }
}

/// The group that a form names.
async fn details(admin: &Admin, form: &mut Form) -> Result<GroupDetails, Trouble> {
    let name = form.get("name").to_owned();
    let domain = form.given("domain");
    let details = *admin.request(call::ShowGroup { name, domain }).await?;

    // A group has no ID, so it is known by its rooms and by the members that were added to it.
    let rooms = details.group.rooms.iter().map(|it| &it.jid);
    let members = details.members.iter().filter(|it| !it.automatic);
    form.bind(Vec::from_iter(rooms.chain(members.map(|it| &it.jid))));
    Ok(details)
}

async fn show(admin: Admin, mut form: Form) -> Page {
    let GroupDetails { group, members } = details(&admin, &mut form).await?;
    let name = ("name", group.name.as_str());
    let domain = ("domain", group.domain.as_str());
    let take = |field: &str, jid: &str| {
        let dialog = url("/group/take", &[name, domain, (field, jid)]);
        html! { @if admin.may_change() { a href=(dialog) { "Remove" span.unseen { " " (text(jid)) } } } }
    };

    let list = List::of(&form, "after", &members, |it| {
        format!("{} {}", it.jid, it.display_name)
    });
    let members = list.entries.iter().map(|it| {
        [
            html! { a href=(about("/user", &it.jid)) { (text(&it.jid)) } },
            html! { @if !it.display_name.is_empty() { (text(&it.display_name)) } },
            html! {
                @if !it.sources.is_empty() {
                    "Source: " @for (at, source) in it.sources.iter().enumerate() { @if at > 0 { ", " } (source.to_string()) } ". "
                } @else if it.directory && !it.automatic { "From the directory. " }
                @for room in &it.banned_in { (badge(Mood::Watch, "banned")) "Cannot enter " (text(room)) ". " }
                @for room in &it.missing_rooms { "Lacks " (text(room)) ", because a limit was reached. " }
            },
            html! { @if !it.automatic && (!it.is_kept_by_directory() || it.sources.len() > 1) { (take("remove_members", &it.jid)) } },
        ]
    });
    let rooms = group.rooms.iter().map(|it| {
        [
            html! { a href=(about("/room", &it.jid)) { (text(&it.jid)) } (openness(it)) },
            html! { @if !it.title.is_empty() { (text(&it.title)) } },
            take("remove_rooms", &it.jid),
        ]
    });

    let actions = html! {
        a.button href=(url("/group/add", &[name, domain])) { "Add members or rooms" }
        a.button href=(url("/users/invite", &[("group", &format!("{}/{}", domain.1, name.1)), domain])) { "Invite a new user" }
        a.button href=(url("/group/rename", &[name, domain])) { "Rename" }
        a.button href=(url("/group/everyone", &[name, domain])) { "Change who is included" }
        a.button.danger href=(url("/group/remove", &[name, domain])) { "Remove the group" }
    };
    let main = html! {
        h1 { (text(&group.name)) }
        (admin.report(&form))
        p.lead {
            (count(group.size + group.left_out, "member")) @if group.everyone { ": all users of " } @else { " in " } (text(&group.domain))
            (fullness(&group))
        }
        (admin.actions(actions))
        (card("rooms", "Rooms", action_table(["Address", "Title", ACTION], rooms, "The group has no rooms.")))
        (card("members", "Members", html! {
            (search_form(&form, "Address or display name", &[]))
            (action_table(["Address", "Display name", "Note", ACTION], members, none(&form, "The group has no members.")))
            (list.pager)
            @if group.left_out > 0 { p.sub { "Members without the group's contacts are listed only under " a href=(url("/users", &[domain])) { "Users" } "." } }
        }))
    };
    Ok(admin.page(SECTION, &group.name, main))
}
