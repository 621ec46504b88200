//! Rooms as text.

use std::fmt::Write as _;

use xmpp_node_api::admin::{Room, RoomDetails, Rooms};

use super::serve_advice;
use crate::terminal::inline;

pub(super) fn render_all(rooms: &Rooms) -> String {
    let some = |addresses: &[String], none: &str| match addresses {
        [] => none.to_owned(),
        some => some.join(", "),
    };
    let mut text = match &rooms.domain {
        Some(domain) => format!(
            "Domain    : {domain}\nCreators  : {}\nOwners    : {}\n",
            some(&rooms.creators, "everybody"),
            some(&rooms.owners, "none")
        ),
        None if rooms.services.is_empty() => {
            format!(
                "Domain    : none; to enable chat rooms, {}\n",
                serve_advice()
            )
        }
        None => String::new(),
    };
    let further = rooms
        .services
        .iter()
        .map(|it| it.domain.clone())
        .filter(|it| Some(it) != rooms.domain.as_ref());
    let further: Vec<String> = further.collect();
    if !further.is_empty() {
        text += &format!("Services  : {}\n", further.join(", "));
    }
    rooms.rooms.iter().for_each(|room| text += &summary(room));
    text
}

fn summary(room: &Room) -> String {
    let kinds = [
        (room.persistent, "persistent"),
        (room.members_only, "members only"),
        (room.password, "password-protected"),
        (!room.public, "hidden"),
        (room.locked, "locked until the owner configures it"),
        (room.ownerless, "without an owner"),
        (room.needs_review, "with members for `xmpp room review`"),
    ];
    let kinds = kinds.into_iter().filter(|(is, _)| *is);
    let kinds: Vec<&str> = kinds.map(|(_, kind)| kind).collect();
    format!(
        "***\nRoom      : {}\nAddress   : {}\nTitle     : {}\nKind      : {}\nCreated   : {}\nOccupants : {}\n",
        inline(&room.name),
        inline(&room.jid),
        inline(&room.title),
        kinds.join(", "),
        room.created.shown(),
        room.occupants
    )
}

pub(super) fn render(details: &RoomDetails) -> String {
    let mut text = summary(&details.room);
    // Writing to a string cannot fail.
    let settings = serde_json::to_value(&details.settings).unwrap_or_default();
    for (name, value) in settings.as_object().into_iter().flatten() {
        let _ = writeln!(text, "Setting   : {} = {value}", name.replace('_', "-"));
    }
    if let Some(days) = details.archive_days {
        let _ = writeln!(text, "Setting   : archive-days = {days}");
    }
    if let Some(bookmark) = details.bookmark {
        let _ = writeln!(text, "Setting   : bookmark = {bookmark}");
    }
    if let Some(erased) = details.erased {
        let _ = writeln!(text, "Erased    : {}", erased.described());
    }
    if let Some(creator) = &details.creator {
        let _ = writeln!(text, "Creator   : {}", inline(creator));
    }
    for group in &details.groups {
        let _ = writeln!(
            text,
            "Group     : {} in {}",
            inline(&group.name),
            group.domain
        );
    }
    for occupant in &details.occupants {
        let nick = inline(&occupant.nick);
        let jid = inline(&occupant.jid);
        let role = &occupant.role;
        let _ = writeln!(text, "Occupant  : {nick} ({jid}), {role}");
    }
    for known in &details.affiliations {
        let note = match &known.reason {
            Some(reason) => format!(" ({})", inline(reason)),
            None if known.by_group => " (through a group)".to_owned(),
            None if known.self_registered => " (possibly self-registered)".to_owned(),
            None => String::new(),
        };
        let _ = writeln!(
            text,
            "Affiliated: {}, {}{note}",
            inline(&known.jid),
            known.affiliation
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::{Affiliation, Occupant, RoomSettings};
    use xmpp_node_api::time::Timestamp;

    use super::*;

    #[test]
    fn a_room_is_shown_with_those_who_are_in_it() {
        let room = Room {
            name: "hall".to_owned(),
            jid: "hall@conference.example.test".to_owned(),
            title: String::new(),
            occupants: 1,
            created: Timestamp::from_unix_ms(1_577_837_278_000),
            persistent: true,
            members_only: false,
            password: false,
            public: false,
            locked: true,
            ownerless: false,
            needs_review: false,
            open_with_members: false,
        };
        let details = RoomDetails {
            room,
            settings: RoomSettings {
                moderated: Some(true),
                ..RoomSettings::default()
            },
            archive_days: None,
            kept_days: None,
            erased: None,
            occupants: vec![Occupant {
                nick: "ann".to_owned(),
                jid: "ann@example.test/r".to_owned(),
                role: "moderator".to_owned(),
            }],
            affiliations: vec![Affiliation {
                jid: "ann\n\u{9b}@example.test".to_owned(),
                affiliation: "owner".to_owned(),
                reason: None,
                self_registered: false,
                by_group: false,
            }],
            bookmark: None,
            creator: None,
            groups: Vec::new(),
        };
        let text = render(&details);
        for line in [
            "Kind      : persistent, hidden, locked until the owner configures it",
            "Setting   : moderated = true",
            "Occupant  : ann (ann@example.test/r), moderator",
            "Affiliated: ann\u{fffd}\u{fffd}@example.test, owner",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} in\n{text}");
        }
        assert!(render_all(&Rooms::default()).contains("xmpp room serve"));
    }
}
