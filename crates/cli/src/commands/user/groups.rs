//! `xmpp user set` and `xmpp user show`: the groups of a user, and the rooms that follow from them.

use std::fmt::Write as _;

use serde::Serialize;
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::say;
use xmpp_node_api::admin::{Holding, Request, Response, RoomAccess, UserDetails};

use super::{details, holdings, list};
use crate::access::{self, abridged};
use crate::terminal::inline;
use crate::{Answer, Failure, Output, done};

#[derive(Serialize)]
struct Shown<'a> {
    #[serde(flatten)]
    user: &'a UserDetails,
    rooms: &'a [RoomAccess],
    #[serde(skip_serializing_if = "Vec::is_empty")]
    nodes: Vec<Holding>,
}

pub(super) async fn show(
    client: &AdminClient,
    output: Output,
    name: &str,
) -> Result<Answer, Failure> {
    let user = details(client, name).await?;
    let rooms = access::rooms_of(client, name).await?;

    let mut nodes = holdings::of(client, &[name.to_owned()]).await.holdings;
    nodes.retain(|it| it.node.is_some());

    let shown = Shown {
        nodes,
        user: &user,
        rooms: &rooms,
    };
    Answer::of(output, &shown, || {
        let nodes: String = shown.nodes.iter().map(holdings::render_node).collect();
        list::render(&user) + &render_rooms(shown.rooms) + &nodes
    })
}

fn render_rooms(rooms: &[RoomAccess]) -> String {
    let mut text = String::new();
    let mut open = Vec::new();
    for it in rooms {
        if it.is_only_open() && !it.password {
            open.push(it.room.as_str());
        } else {
            let _ = writeln!(
                text,
                "Room    : {}: {}",
                inline(&it.room),
                inline(&it.described())
            );
        }
    }

    if !open.is_empty() {
        let _ = writeln!(text, "Open    : {}", abridged(open));
    }
    text
}

pub(super) async fn set(
    client: &AdminClient,
    output: Output,
    name: &str,
    display_name: Option<String>,
    groups: Option<Vec<String>>,
) -> Result<Answer, Failure> {
    let text = format!("updated user {name}");
    let request = Request::SetUser {
        name: name.to_owned(),
        display_name,
        groups: groups.clone(),
    };
    let Some(groups) = groups else {
        return done(client, output, &request, &text).await;
    };

    let user = details(client, name).await?;
    let response = access::change(client, &request).await?;

    // `--group` replaces the groups, which surprises those who expect it to add one.
    let kept = match &response {
        Response::MembershipsChanged(changed) => &changed.kept[..],
        _ => &[],
    };
    let now = details(client, name).await.unwrap_or_default().groups;
    for group in &user.groups {
        if !groups.contains(group)
            && !now.contains(group)
            && kept.iter().all(|it| it.group != *group)
        {
            let (jid, group) = (inline(&user.jid), inline(group));
            say(format_args!(
                "Note: {jid} was removed from the group {group}\n"
            ));
        }
    }
    Answer::of(output, &response, || format!("Success: {text}\n"))
}
