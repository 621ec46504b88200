//! The parts of pages that say who can read which room, and why.

use maud::{Markup, html};
use xmpp_node_api::admin::{AdminError, Group, RoomAccess, call};

use super::Admin;
use super::parts::{about, table, text};

/// The maximum number of rows in a table.
const ROWS: usize = 200;

/// The rooms of a user. Those that are merely open come last.
pub(super) async fn rooms_of(admin: &Admin, user: &str) -> Result<Markup, AdminError> {
    let mut all = list(admin, Some(user), None).await?;
    all.sort_by_key(RoomAccess::is_only_open);

    let rows = all
        .iter()
        .take(ROWS)
        .map(|it| [link("/room", &it.room), text(&it.described())]);
    Ok(html! { (table(["Room", "Reason"], rows, "The user can read no room.")) (rest(&all)) })
}

/// Who would keep a room of a group without that group; optionally only for one user or one room.
pub(super) async fn outlasting(
    admin: &Admin,
    group: &Group,
    user: Option<&str>,
    room: Option<&str>,
) -> Result<Markup, AdminError> {
    let mut kept = Vec::new();
    for it in &group.rooms {
        if room.is_none_or(|room| room == it.jid || room == it.name) {
            kept.extend(list(admin, user, Some(&it.jid)).await?);
        }
    }

    kept.retain_mut(|access| {
        let had_it = access.user.rsplit('@').next() == Some(group.domain.as_str())
            && access.groups.iter().any(|it| it.name == group.name);
        access.groups.retain(|it| it.name != group.name);
        had_it && !(access.groups.is_empty() && access.reasons.is_empty())
    });

    let rows = kept.iter().take(ROWS).map(|it| {
        [
            link("/user", &it.user),
            link("/room", &it.room),
            text(&it.described()),
        ]
    });
    Ok(html! {
        @if !kept.is_empty() {
            p.note { "This access does not end with the group:" }
            (table(["User", "Room", "Reason"], rows, ""))
            (rest(&kept))
        }
    })
}

async fn list(
    admin: &Admin,
    user: Option<&str>,
    room: Option<&str>,
) -> Result<Vec<RoomAccess>, AdminError> {
    let mut query = call::ListAccess {
        user: user.map(str::to_owned),
        room: room.map(str::to_owned),
        after: None,
    };

    let mut all = Vec::new();
    loop {
        let page = admin.request(query.clone()).await?;
        all.extend(page.access);
        query.after = page.next;
        if query.after.is_none() {
            return Ok(all);
        }
    }
}

fn link(path: &str, address: &str) -> Markup {
    html! { a href=(about(path, address)) { (text(address)) } }
}

fn rest(all: &[RoomAccess]) -> Markup {
    html! { @if all.len() > ROWS { p.note { "Only the first " (ROWS) " of " (all.len()) " are shown." } } }
}
