//! The list of users, and the page of one user.

mod changes;
mod invitations;
mod personal_data;

use std::collections::BTreeSet;

use axum::routing::get;
use maud::{Html, html};
use xmpp_admin_pages::page::{Mood, badge, card, rows, when};
use xmpp_node_api::admin::{UserDetails, call};

use super::form::Form;
use super::lists::{pager, search, search_form};
use super::parts::{ACTION, about, action_table, count, number, table, text, url};
use super::{Admin, Page, Routes, Trouble};

const SECTION: &str = "/users";

pub(super) fn routes() -> Routes {
    changes::routes()
        .merge(invitations::routes())
        .route(SECTION, get(list))
        .route("/user", get(show))
}

async fn list(admin: Admin, form: Form) -> Page {
    let page = admin.request(call::FindUsers(search(&form))).await?;
    let row = |user: &UserDetails| {
        let mut nodes: Vec<&str> = user
            .devices
            .iter()
            .filter_map(|it| it.node.as_deref())
            .collect();
        nodes.sort_unstable();
        nodes.dedup();
        [
            html! { a href=(about("/user", &user.jid)) { (text(&user.jid)) } },
            html! { @if !user.display_name.is_empty() { (text(&user.display_name)) } },
            state(user),
            last_login(user),
            html! { @if !user.devices.is_empty() { (user.devices.len()) @if !nodes.is_empty() { " at " (nodes.join(", ")) } } },
            html! { @if user.waiting > 0 { (number(user.waiting)) } },
        ]
    };
    let none = if page.total == 0 {
        "There are no users yet."
    } else {
        "No user matches this search."
    };
    let columns = [
        "Address",
        "Display name",
        "State",
        "Last logged in (UTC)",
        "Devices",
        "Offline messages",
    ];
    let main = html! {
        div.title {
            h1 { "Users " span.sub { (count(page.total, "user")) " in total" } }
            (admin.actions(html! { a.button.primary href="/users/invite" { "Invite a user" } a.button href="/users/add" { "Add a user" } }))
        }
        p.lead { a href="/users/invitations" { "Pending invitations" } }
        (admin.report(&form))
        (search_form(&form, "Address, display name or group", &[("", "All"), ("online", "Online"), ("disabled", "Disabled")]))
        div.card { (table(columns, page.users.iter().map(row), none)) }
        (pager(&form, "after", page.next.as_deref()))
    };
    Ok(admin.page(SECTION, "Users", main))
}

/// The user that a form names.
async fn user(admin: &Admin, form: &mut Form) -> Result<Box<UserDetails>, Trouble> {
    let name = form.trimmed("name");
    let user = admin.request(call::ShowUser { name }).await?;
    form.bind(user.incarnation);
    Ok(user)
}

async fn show(admin: Admin, mut form: Form) -> Page {
    let user = user(&admin, &mut form).await?;
    let rooms = super::access::rooms_of(&admin, &form, &user.jid).await?;
    let link = |path, label: &str| html! { a.button href=(about(path, &user.jid)) { (label) } };
    let actions = html! {
        (link("/user/password", "Set a password"))
        @if !user.directory { (link("/user/reset", "Reset the password by link")) }
        (link("/user/groups", "Change name and groups"))
        (link("/user/rename", "Rename"))
        @if user.disabled.is_some() { (link("/user/enable", "Enable")) } @else { (link("/user/disable", "Disable")) }
        (link("/user/lock-out", "Lock out devices"))
        @if user.waiting > 0 { (link("/user/offline", "Delete offline messages")) }
        (link("/user/export", "Export"))
        a.button.danger href=(about("/user/remove", &user.jid)) { "Remove" }
    };
    let main = html! {
        h1 { (text(&user.jid)) }
        (admin.report(&form))
        (admin.actions(actions))
        (card("account", "Account", account(&user)))
        (card("devices", "Devices", devices(&user, admin.may_change())))
        @if !user.known_devices.is_empty() { (card("known", "Known devices", known_devices(&user, admin.may_change()))) }
        @if !user.push.is_empty() { (card("push", "Push notifications", push(&user))) }
        (card("rooms", "Readable rooms", rooms))
    };
    Ok(admin.page(SECTION, &user.jid, main))
}

fn state(user: &UserDetails) -> Html {
    match user.disabled {
        Some(_) => badge(Mood::Bad, "disabled"),
        None if user.devices.iter().any(|it| it.node.is_some()) => badge(Mood::Good, "connected"),
        None if user.devices.is_empty() => badge(Mood::Plain, "offline"),
        None => badge(Mood::Plain, "resumable"),
    }
}

/// The last time at which the user is known to have been logged in. A session can last for weeks,
/// so its start would make an active user look absent.
fn last_login(user: &UserDetails) -> Html {
    if user.devices.iter().any(|it| it.node.is_some()) {
        return html! { "Now" };
    }

    let logins = user.known_devices.iter().map(|it| it.last_login);
    let last = logins.chain(user.last_seen).max();
    last.map_or_else(|| html! { "No record" }, when)
}

fn account(user: &UserDetails) -> Html {
    let by = html! {
        (user.described_reasons())
        @if let Some(due) = user.erasure_due {
            ". The erasure is due at " (due.shown()) " UTC. Enable the user to cancel it."
        }
    };
    let log_in = html! {
        @if user.directory { "Directory" }
        @else if user.keys.is_empty() { "No password" }
        @else { "Password " span.sub { "with credentials for " (user.keys.join(" and ")) } }
    };

    let domain = user.jid.rsplit('@').next().unwrap_or_default();
    let groups: BTreeSet<&String> = user.groups.iter().chain(&user.everyone_group).collect();
    let groups = html! {
        @if groups.is_empty() { "None" }
        @for (at, &name) in groups.iter().enumerate() {
            @if at > 0 { ", " }
            a href=(super::groups::link(name, domain)) { (text(name)) }
            @if user.everyone_group.as_ref() == Some(name) { " " span.sub { "all users" } }
        }
    };
    rows([
        ("State", html! { (state(user)) (by) }),
        ("Last logged in (UTC)", last_login(user)),
        ("Login method", log_in),
        (
            "Display name",
            html! { @if user.display_name.is_empty() { "None" } @else { (text(&user.display_name)) } },
        ),
        ("Shared groups", groups),
        ("Offline messages", html! { (number(user.waiting)) }),
    ])
}

fn devices(user: &UserDetails, may_change: bool) -> Html {
    let rows = user.devices.iter().map(|device| {
        let end = url("/user/end", &[("name", &user.jid), ("resource", &device.resource)]);
        [
            text(&device.resource),
            html! { @match &device.node { Some(node) => (node), None => (badge(Mood::Plain, "disconnected, resumable")) } },
            when(device.since),
            html! { (number(device.queued)) },
            html! { @if may_change { a href=(end) { "End the session" span.unseen { " of " (text(&device.resource)) } } } },
        ]
    });
    action_table(
        [
            "Resource",
            "Node",
            "Since (UTC)",
            "Unacknowledged stanzas",
            ACTION,
        ],
        rows,
        "The user has no sessions.",
    )
}

fn push(user: &UserDetails) -> Html {
    let rows = user.push.iter().map(|it| {
        let last = it.last_result.as_ref().map(ToString::to_string);
        [
            &it.resource,
            &it.app_server,
            last.as_deref().unwrap_or("None"),
        ]
        .map(text)
    });
    table(["Resource", "App server", "Last notification"], rows, "")
}

fn known_devices(user: &UserDetails, may_change: bool) -> Html {
    let optional = |value: &str| html! { @if !value.is_empty() { (text(value)) } };
    let rows = user.known_devices.iter().map(|device| {
        let revoke = url("/user/revoke", &[("name", &user.jid), ("device", &device.id)]);
        [
            text(&device.id),
            optional(&device.software),
            optional(&device.name),
            optional(device.resource.as_deref().unwrap_or_default()),
            when(device.last_login),
            html! { @match device.token_expires { Some(time) => (when(time)), None => "No token" } },
            html! { @if may_change { a href=(revoke) { "Revoke" span.unseen { " device " (device.id) } } } },
        ]
    });
    let columns = [
        "Id",
        "Software",
        "Name",
        "Resource",
        "Last login (UTC)",
        "Token expires (UTC)",
        ACTION,
    ];
    action_table(columns, rows, "")
}
