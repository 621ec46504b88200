//! The list of groups, and the page of one group.

mod changes;
pub(super) mod names;

use axum::routing::get;
use maud::{Markup, html};
use xmpp_node_api::admin::{Group, GroupDetails, call};
use xmpp_web::page::{Mood, badge, card};

use super::form::{Form, Kind};
use super::parts::{ACTION, about, action_table, count, number, report, table, text, url};
use super::{Admin, Page, Routes, Trouble};

const SECTION: &str = "/groups";
/// The maximum number of rows in the list.
const ROWS: usize = 200;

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
    let wanted = form.trimmed("text").to_lowercase();
    let found = all
        .iter()
        .filter(|it| it.name.to_lowercase().contains(&wanted));
    let row = |group: &Group| {
        [
            html! { a href=(link(&group.name, &group.domain)) { (text(&group.name)) } },
            text(&group.domain),
            html! { (number(group.size)) @if group.everyone { " " span.sub { "all users" } } (fullness(group)) },
            html! { @for (at, room) in group.rooms.iter().enumerate() { @if at > 0 { ", " } (text(&room.name)) } },
        ]
    };

    let none = if all.is_empty() {
        "There are no groups yet."
    } else {
        "No group matches this search."
    };
    let main = html! {
        div.title {
            h1 { "Groups " span.sub { (count(all.len() as u64, "group")) " in total" } }
            (admin.actions(html! { a.button.primary href="/groups/add" { "Create a group" } }))
        }
        p.lead { "The members of a group have each other as contacts, and their apps join its rooms." }
        (report(&form, &[("removed", "The group was removed.")]))
        form.filter method="get" action=(SECTION) role="search" {
            (form.field(Kind::Name, "text", "Name", form.get("text"), ""))
            button type="submit" { "Search" }
        }
        div.card { (table(["Name", "Domain", "Members", "Rooms"], found.clone().take(ROWS).map(row), none)) }
        @if found.count() > ROWS { p.note { "Only the first " (ROWS) " are shown. Search for a name to see others." } }
    };
    Ok(admin.page(SECTION, "Groups", main))
}

fn fullness(group: &Group) -> Markup {
    let warning = format!(
        "full: {} without its contacts",
        count(group.left_out, "user")
    );
    html! { @if group.left_out > 0 { " " (badge(Mood::Watch, &warning)) } }
}

fn domain(form: &Form) -> Option<String> {
    Some(form.trimmed("domain")).filter(|it| !it.is_empty())
}

/// The group that a form names.
async fn details(admin: &Admin, form: &Form) -> Result<GroupDetails, Trouble> {
    let name = form.get("name").to_owned();
    let domain = domain(form);
    Ok(*admin.request(call::ShowGroup { name, domain }).await?)
}

async fn show(admin: Admin, form: Form) -> Page {
    let GroupDetails { group, members } = details(&admin, &form).await?;
    let name = ("name", group.name.as_str());
    let domain = ("domain", group.domain.as_str());
    let take = |field: &str, jid: &str| {
        let dialog = url("/group/take", &[name, domain, (field, jid)]);
        html! { @if admin.may_change() { a href=(dialog) { "Remove" span.unseen { " " (text(jid)) } } } }
    };

    let members = members.iter().map(|it| {
        [
            html! { a href=(about("/user", &it.jid)) { (text(&it.jid)) } },
            html! { @if !it.display_name.is_empty() { (text(&it.display_name)) } },
            html! {
                @if !it.sources.is_empty() {
                    "Source: " @for (at, source) in it.sources.iter().enumerate() { @if at > 0 { ", " } (source.to_string()) } ". "
                } @else if it.directory && !it.automatic { "From the directory. " }
                @for room in &it.missing_rooms { "Lacks " (text(room)) ", because a limit was reached. " }
            },
            html! { @if !it.automatic && (!it.is_kept_by_directory() || it.sources.len() > 1) { (take("remove_members", &it.jid)) } },
        ]
    });
    let rooms = group.rooms.iter().map(|it| {
        [
            html! { a href=(about("/room", &it.jid)) { (text(&it.jid)) } },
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
        (report(&form, &[("saved", "The group was saved.")]))
        p.lead {
            (count(group.size, "member")) @if group.everyone { ": all users of " } @else { " in " } (text(&group.domain))
            (fullness(&group))
        }
        (admin.actions(actions))
        (card("rooms", "Rooms", action_table(["Address", "Title", ACTION], rooms, "The group has no rooms.")))
        (card("members", "Members", action_table(["Address", "Display name", "Note", ACTION], members, "The group has no members.")))
    };
    Ok(admin.page(SECTION, &group.name, main))
}
