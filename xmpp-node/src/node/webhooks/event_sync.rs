//! Room events in the format of `event_sync`, a Prosody module for Jitsi Meet.

use std::collections::BTreeMap;

use reqwest::StatusCode;
use serde_json::{Value, json};
use xmpp_core::modules::events::{Entry, Kind, OccupantInfo, RoomInfo, Subject, feeds};
use xmpp_core::modules::muc::RoomService;
use xmpp_core::modules::store::{Failure, Query, RowId, time_of_day};
use xmpp_core::modules::{applications, jitsi};
use xmpp_core::router::Router;

use super::receiver::Post;
use crate::node::Node;

/// `all_occupants` takes no further page of leaves once it has so many entries.
const MAX_OCCUPANTS: usize = 10_000;

/// Whether the receiver does not want an event. The module never repeats a request after a 4xx,
/// so back ends may lack some paths. Failures that pass or need new credentials are repeated
/// anyway.
pub(super) fn is_declined(status: StatusCode) -> bool {
    status.is_client_error() && !matches!(status.as_u16(), 401 | 403 | 408 | 429)
}

/// The request for an event; `None` if the format has none.
pub(super) async fn post(
    node: &Node,
    application: &str,
    id: RowId,
    entry: &Entry,
) -> Result<Option<Post>, Failure> {
    let (Subject::Room(room) | Subject::Occupant(room, _)) = &entry.subject else {
        return Ok(None);
    };
    if !is_for_back_end(&node.streams.applied.router(), application, &entry.domain) {
        return Ok(None);
    }

    let service = node
        .streams
        .applied
        .router()
        .room_service_at(&entry.domain)
        .cloned();
    let mut body = names(room, service.as_ref());

    let (path, name) = match entry.kind {
        Kind::RoomCreated => ("/events/room/created", "muc-room-created"),
        Kind::RoomEnded => ("/events/room/destroyed", "muc-room-destroyed"),
        Kind::RoomJoined => ("/events/occupant/joined", "muc-occupant-joined"),
        _ => ("/events/occupant/left", "muc-occupant-left"),
    };
    body["event_name"] = json!(name);

    if let Subject::Occupant(_, client) = &entry.subject {
        body["occupant"] = occupant(entry.kind, id, room, client);
        body["active_occupants_count"] = json!(client.occupants);
    } else {
        body["created_at"] = json!(room.created / 1000);
    }
    if entry.kind == Kind::RoomEnded {
        body["destroyed_at"] = json!(time_of_day(id.time) / 1000);
        body["all_occupants"] = all_occupants(node, application, id, room).await?;
    }

    Ok(Some(Post {
        id: format!("{id}-{id}"),
        path: Some(path),
        body: body.to_string(),
    }))
}

/// A back end for Jitsi expects no chat rooms, unless an administrator has named their domain.
fn is_for_back_end(router: &Router, application: &str, domain: &str) -> bool {
    jitsi::site(router).is_none_or(|it| it.conferences == domain)
        || applications::get(router, application).is_some_and(|it| !it.domains.is_empty())
}

/// A breakout room has the names of its conference. Prosody calls a tenant's room `[tenant]room`.
fn names(room: &RoomInfo, service: Option<&RoomService>) -> Value {
    let main = room.parent.as_ref().unwrap_or(&room.jid);
    let local = main.local().unwrap_or_default();
    let tenant = service.and_then(|it| Some((it.tenant(main.domain())?, &it.domain)));
    let (name, domain) = match tenant {
        Some((tenant, domain)) => (format!("[{tenant}]{local}"), domain.as_str()),
        None => (local.to_owned(), main.domain()),
    };

    let mut names = json!({
        "room_jid": format!("{name}@{domain}"),
        "room_name": name,
        "is_breakout": room.parent.is_some(),
    });
    if room.parent.is_some() {
        names["breakout_room_id"] = json!(room.jid.local());
    }
    names
}

/// Describes an occupant with the whole identity, as with the module's option `include_user_info`.
fn occupant(kind: Kind, id: RowId, room: &RoomInfo, client: &OccupantInfo) -> Value {
    let mut occupant = json!(client.identity);
    occupant["occupant_jid"] = json!(client.jid.as_str());

    if kind == Kind::RoomLeft {
        occupant["joined_at"] = json!(client.joined.unwrap_or(room.created) / 1000);
        occupant["left_at"] = json!(time_of_day(id.time) / 1000);
    } else {
        occupant["joined_at"] = json!(time_of_day(id.time) / 1000);
    }
    occupant
}

/// The last visit of each client. All have left before the event `end`.
async fn all_occupants(
    node: &Node,
    application: &str,
    end: RowId,
    room: &RoomInfo,
) -> Result<Value, Failure> {
    let collection = feeds(&node.streams.applied.router())
        .get(application)
        .map(|it| it.collection);
    let mut query = Query {
        times: room.created..=end.time,
        before: vec![end],
        peer: Some(room.jid.to_string()),
        ..Query::of(collection.ok_or(Failure::NotFound)?)
    };

    let mut all = BTreeMap::new();
    while all.len() < MAX_OCCUPANTS {
        let page = node.current_rows(query.clone()).await?;
        for row in &page.rows {
            if let Some(Subject::Occupant(of, client)) = Entry::of_row(row).map(|it| it.subject)
                && of == *room
            {
                let visit = occupant(Kind::RoomLeft, row.id, room, &client);
                all.insert(client.jid, visit);
            }
        }

        match page.rows.last() {
            Some(last) if !page.is_complete => query.after = vec![last.id],
            Some(_) | None => break,
        }
    }
    Ok(all.into_values().collect())
}

#[cfg(test)]
mod tests {
    use xmpp_core::modules::muc::ServicePolicy;

    use super::*;

    #[test]
    fn a_breakout_room_of_a_tenant_has_the_names_that_prosody_gives_it() {
        let stored = r#"{"domain": "muc.meet.test", "salt": 0, "creators": [], "owners": []}"#;
        let mut service = serde_json::from_str::<RoomService>(stored).expect("a service");
        service.policy = ServicePolicy {
            wildcard: Some("muc.*.meet.test".to_owned()),
            ..ServicePolicy::default()
        };
        let room = RoomInfo {
            jid: "7f3a@breakout.meet.test".parse().expect("a JID"),
            parent: "hall@muc.acme.meet.test".parse().ok(),
            created: 0,
        };

        let expected = json!({
            "room_jid": "[acme]hall@muc.meet.test",
            "room_name": "[acme]hall",
            "is_breakout": true,
            "breakout_room_id": "7f3a",
        });
        assert_eq!(names(&room, Some(&service)), expected);
    }
}
