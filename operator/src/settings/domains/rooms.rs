//! Finds the persistent rooms that a request would erase on the side. Pure.
//!
//! A room service ends the rooms of tenants that its new wildcard does not cover. Jitsi takes over
//! existing services, and ends their rooms when it leaves them. Neither has a grace period, so the
//! operator does not send such a request.

use xmpp_node_api::admin::{Jitsi, JitsiStatus, Request, RoomService, Rooms};

/// *Pure.* The addresses of the persistent rooms in `actual` that the request would end, or hand
/// over to Jitsi.
pub fn endangered(request: &Request, actual: &Rooms, jitsi: Option<&JitsiStatus>) -> Vec<String> {
    let is_of_jitsi = |service: &RoomService| {
        jitsi.is_some_and(|it| service.owners.contains(&it.focus))
            && service.fixed.iter().any(|it| it == "persistentroom")
    };
    let loses = |service: &RoomService, domain: &str| match request {
        Request::PutRoomService(new) => new.domain == service.domain && !covers(new, domain),
        Request::SetJitsi(new) => is_of_jitsi(service) != services(new).contains(&service.domain),
        Request::RemoveJitsi {} => is_of_jitsi(service),
        _ => false,
    };
    let is_lost = |domain: &str| {
        let mut all = actual.services.iter();
        all.any(|service| covers(service, domain) && loses(service, domain))
    };

    let persistent = actual.rooms.iter().filter(|room| room.persistent);
    persistent
        .filter(|room| room.jid.split_once('@').is_some_and(|(_, it)| is_lost(it)))
        .map(|room| room.jid.clone())
        .collect()
}

fn covers(service: &RoomService, domain: &str) -> bool {
    let matches = |wildcard: &str| {
        let desired = wildcard.split('.');
        let labels = domain.split('.');
        desired.clone().count() == labels.clone().count()
            && desired.zip(labels).all(|(a, b)| a == "*" || a == b)
    };
    service.domain == domain || service.wildcard.as_deref().is_some_and(matches)
}

/// The domains of Jitsi's room services.
fn services(jitsi: &Jitsi) -> Vec<String> {
    let names = jitsi.domains();
    let features = &jitsi.features;
    let optional = [
        ("lobby", features.lobby),
        ("breakout", features.breakout_rooms),
    ];
    let optional = optional.into_iter().filter(|(_, is_on)| *is_on);
    optional
        .map(|(label, _)| format!("{label}.{}", jitsi.domain))
        .chain([names.muc, names.internal_muc])
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_persistent_rooms_that_lose_their_service_count() {
        let room = |jid: &str, persistent: bool| {
            json!({ "name": jid, "jid": jid, "occupants": 0, "created": "2026-01-01T00:00:00Z", "persistent": persistent,
                "members_only": false, "password": false, "public": true, "locked": false, "ownerless": false })
        };
        let actual = json!({
            "services": [
                { "domain": "rooms.test", "wildcard": "rooms.*.test" },
                { "domain": "muc.meet.jitsi", "owners": ["focus@auth.meet.jitsi"], "fixed": ["persistentroom"] },
            ],
            "rooms": [room("a@rooms.test", true), room("b@rooms.x.test", true), room("c@rooms.x.test", false), room("d@muc.meet.jitsi", true)],
        });
        let actual: Rooms = serde_json::from_value(actual).expect("rooms");
        let status = JitsiStatus {
            focus: "focus@auth.meet.jitsi".to_owned(),
            ..JitsiStatus::default()
        };
        let service = |wildcard: &str| {
            Request::PutRoomService(Box::new(RoomService {
                domain: "rooms.test".to_owned(),
                wildcard: Some(wildcard.to_owned()),
                ..RoomService::default()
            }))
        };
        let jitsi = |internal: Option<&str>| {
            Request::SetJitsi(Box::new(Jitsi {
                domain: "meet.jitsi".to_owned(),
                internal_muc_domain: internal.map(str::to_owned),
                ..Jitsi::default()
            }))
        };
        for (request, lost) in [
            (service("rooms.*.test"), ""),
            (service("roms.*.test"), "b@rooms.x.test"),
            (jitsi(None), ""),
            (jitsi(Some("rooms.test")), "a@rooms.test b@rooms.x.test"),
            (Request::RemoveJitsi {}, "d@muc.meet.jitsi"),
        ] {
            let found = endangered(&request, &actual, Some(&status));
            assert_eq!(found.join(" "), lost, "{request:?}");
        }
    }
}
