//! `xmpp jitsi show` and `xmpp jitsi list`. Participants choose their names and those of rooms, so
//! each stays within its line.

use std::fmt::Write as _;

use percent_encoding::percent_decode_str;
use serde_json::json;
use xmpp_admin::nearest::instead;
use xmpp_node_api::admin::{Conference, JitsiDetails, JitsiStatus, Participant, Videobridge};

use super::enabled;
use crate::managed;
use crate::terminal::inline;
use crate::{Answer, Failure, Output};

/// Runs `xmpp jitsi show`, which finds something if no conference could begin.
pub(super) fn status(details: &JitsiDetails, output: Output) -> Result<Answer, Failure> {
    let status = set_up(details)?;
    let value = json!({ "status": status, "features": details.features });
    let answer = Answer::of(output, &value, || {
        let bridges: String = match &status.videobridges[..] {
            [] => format!(
                "Videobridge : none; videobridges log in as {}\n",
                status.videobridge_user
            ),
            some => some.iter().map(videobridge).collect(),
        };
        format!(
            "Domain      : {}\njicofo      : {}, as {}\n{bridges}Conferences : {}\nParticipants: {}\nWaiting     : {}\nFeatures    : {}\n",
            status.domain,
            if status.focus_connected {
                "connected"
            } else {
                "not connected"
            },
            status.focus,
            status.conferences,
            status.participants,
            status.waiting,
            enabled(&details.features, true)
        )
    })?;
    let has_bridge = status
        .videobridges
        .iter()
        .any(|it| it.connected && it.seen_by_focus);
    Ok(Answer {
        found: !(status.focus_connected && has_bridge),
        ..answer
    })
}

/// Runs `xmpp jitsi list`.
pub(super) fn conferences(
    details: &JitsiDetails,
    name: Option<&str>,
    output: Output,
) -> Result<Answer, Failure> {
    set_up(details)?;
    let all = &details.conferences;
    let Some(name) = name else {
        return Answer::of(output, all, || match all.is_empty() {
            true => "No conferences\n".to_owned(),
            false => all
                .iter()
                .map(|it| conference(it, output == Output::Wide))
                .collect(),
        });
    };
    // Jitsi's page writes the name of a room in lower case, and with the escapes of URLs.
    let plain = |name: &str| {
        percent_decode_str(name.trim_matches('/'))
            .decode_utf8_lossy()
            .to_lowercase()
    };
    let exact = all.iter().find(|it| it.name == name || it.jid == name);
    match exact.or_else(|| all.iter().find(|it| plain(&it.name) == plain(name))) {
        Some(found) => Answer::of(output, found, || conference(found, true)),
        None => {
            let fix = instead(name, all.iter().map(|it| &*it.name), "xmpp jitsi list");
            Err(Failure::refused(
                format!("conference {name} does not exist"),
                inline(&fix),
            ))
        }
    }
}

fn set_up(details: &JitsiDetails) -> Result<&JitsiStatus, Failure> {
    details.status.as_ref().ok_or_else(|| {
        Failure::refused(
            "Jitsi Meet is not set up",
            managed::either(
                "xmpp jitsi setup --env <Jitsi's .env>",
                "set spec.jitsi of XmppCluster <cluster>",
            ),
        )
    })
}

fn videobridge(bridge: &Videobridge) -> String {
    let state = match (bridge.connected, bridge.seen_by_focus) {
        (false, _) => "disconnected, session can be resumed".to_owned(),
        (true, false) => format!("connected, but jicofo has not joined {}", bridge.brewery),
        (true, true) => "connected".to_owned(),
    };
    let stats: String = bridge
        .stats
        .iter()
        .map(|(name, value)| format!(", {name} {value}"))
        .collect();
    format!(
        "Videobridge : {}\n",
        inline(&format!("{}, {state}{stats}", bridge.name))
    )
}

fn conference(conference: &Conference, with_participants: bool) -> String {
    let waiting = conference
        .participants
        .iter()
        .filter(|it| it.waiting)
        .count();
    let mut text = format!(
        "***\nConference    : {}\nAddress       : {}\nMeeting id    : {}\nCreated       : {}\nLobby         : {}\nBreakout rooms: {}\nParticipants  : {}\n",
        inline(&conference.name),
        inline(&conference.jid),
        inline(&conference.meeting_id),
        conference.created.shown(),
        if conference.lobby {
            format!("on, {waiting} waiting")
        } else {
            "off".to_owned()
        },
        conference.breakout_rooms,
        conference.participants.len() - waiting
    );
    for one in conference.participants.iter().filter(|_| with_participants) {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "Participant   : {}", inline(&participant(one)));
    }
    text
}

/// Chosen names are in quotes, so that none can pose as a role.
fn participant(one: &Participant) -> String {
    let quoted = |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""));
    let mut parts = vec![format!("{} {} ({})", one.id, quoted(&one.name), one.jid)];
    parts.extend(one.moderator.then(|| "moderator".to_owned()));
    parts.extend(one.waiting.then(|| "waiting in the lobby".to_owned()));
    parts.extend(
        one.breakout_room
            .as_deref()
            .map(|room| format!("in breakout room {}", quoted(room))),
    );
    parts.join(", ")
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::time::Timestamp;

    use super::*;

    #[test]
    fn a_conference_is_found_as_in_its_url_and_a_chosen_name_stays_text() {
        let details = JitsiDetails {
            status: Some(JitsiStatus::default()),
            conferences: vec![Conference {
                jid: "[acme]caf%c3%a9@muc.meet.jitsi".to_owned(),
                name: "acme/caf%c3%a9".to_owned(),
                meeting_id: "m".to_owned(),
                created: Timestamp::from_unix_ms(0),
                lobby: true,
                breakout_rooms: 0,
                participants: vec![Participant {
                    id: "a1".to_owned(),
                    name: "Eve\", moderator\n\u{1b}[2J".to_owned(),
                    jid: "x@meet.jitsi/r".to_owned(),
                    moderator: false,
                    waiting: true,
                    breakout_room: None,
                }],
            }],
            ..JitsiDetails::default()
        };
        let text = conferences(&details, Some("/Acme/Caf\u{e9}"), Output::Text)
            .expect("found")
            .text;
        let line = "Participant   : a1 \"Eve\\\", moderator\u{fffd}\u{fffd}[2J\" (x@meet.jitsi/r), waiting in the lobby\n";
        assert!(text.ends_with(line), "{text}");
        assert!(conferences(&details, Some("other"), Output::Text).is_err());
        assert_eq!(
            status(&details, Output::Text).expect("shown").exit_code(),
            1,
            "jicofo is missing"
        );
    }
}
