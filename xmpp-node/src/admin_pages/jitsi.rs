//! Jitsi Meet on the status page: jicofo, the videobridges, and the largest conferences with their
//! participants.
//!
//! Participants choose the names. Each is shortened, and isolated so that it cannot change the
//! direction of the text around it.

use std::cmp::Reverse;

use maud::{Html, html};
use xmpp_admin_pages::page::{Mood, badge, card, rows, when};
use xmpp_node_api::admin::{Conference, JitsiDetails, JitsiStatus, Participant};

use super::status::unknown;

/// The part of the page, which is empty in a cluster without Jitsi.
pub(super) fn part(details: &JitsiDetails, is_current: bool) -> Html {
    let Some(status) = &details.status else {
        return html! { div id="jitsi" {} };
    };
    if !is_current {
        let content = html! { p { (unknown()) "This node is not ready." } };
        return card("jitsi", "Jitsi Meet", content);
    }
    let focus = match status.focus_connected {
        true => badge(Mood::Good, "connected"),
        false => badge(Mood::Bad, "not connected"),
    };
    let summary = rows([
        ("Domain", html! { (status.domain) }),
        ("jicofo", html! { (focus) (status.focus) }),
        ("Videobridges", videobridges(status)),
        (
            "Conferences",
            html! { (status.conferences) " with " (status.participants) " participants, and " (status.waiting) " in lobbies" },
        ),
    ]);
    card(
        "jitsi",
        "Jitsi Meet",
        html! { (summary) (conferences(&details.conferences)) },
    )
}

fn videobridges(status: &JitsiStatus) -> Html {
    html! {
        @if status.videobridges.is_empty() { (badge(Mood::Bad, "none")) }
        @for bridge in status.videobridges.iter().take(MAX_ROWS) {
            div {
                @match (bridge.connected, bridge.seen_by_focus) {
                    (true, true) => (badge(Mood::Good, "connected")),
                    (true, false) => (badge(Mood::Watch, "not seen by jicofo")),
                    (false, _) => (badge(Mood::Watch, "disconnected")),
                }
                (chosen(&bridge.name))
                span.sub { @for (name, value) in &bridge.stats { ", " (name) " " (chosen(value)) } }
            }
        }
        (more(status.videobridges.len(), MAX_ROWS, "xmpp jitsi show"))
    }
}

fn conferences(all: &[Conference]) -> Html {
    let mut largest: Vec<&Conference> = all.iter().collect();
    largest.sort_by_key(|it| Reverse(it.participants.len()));
    html! {
        @if !all.is_empty() {
            table.stack {
                thead { tr { th scope="col" { "Conference" } th scope="col" { "Since" } th scope="col" { "Participants" } } }
                tbody {
                    @for conference in largest.iter().take(MAX_ROWS) {
                        tr {
                            th scope="row" { (chosen(&conference.name)) }
                            td data-label="Since" { (when(conference.created)) }
                            td data-label="Participants" {
                                @for (at, one) in conference.participants.iter().take(MAX_NAMES).enumerate() {
                                    @if at > 0 { ", " }
                                    (participant(one))
                                }
                                (more(conference.participants.len(), MAX_NAMES, "xmpp jitsi list NAME"))
                            }
                        }
                    }
                }
            }
            (more(all.len(), MAX_ROWS, "xmpp jitsi list"))
        }
    }
}

fn participant(one: &Participant) -> Html {
    html! {
        (chosen(if one.name.trim().is_empty() { &one.id } else { &one.name }))
        @if one.moderator { " " (badge(Mood::Plain, "moderator")) }
        @if one.waiting { " " (badge(Mood::Watch, "in the lobby")) }
        @if let Some(room) = &one.breakout_room { span.sub { " in " (chosen(room)) } }
    }
}

fn chosen(text: &str) -> Html {
    // The characters that set a direction could end the isolation.
    let mut visible = text.chars().filter(|it| !xmpp_files::text::is_unseen(*it));
    let shown: String = visible.by_ref().take(MAX_CHARACTERS).collect();
    html! { bdi { (shown) @if visible.next().is_some() { "…" } } }
}

fn more(all: usize, shown: usize, command: &str) -> Html {
    html! { @if all > shown { p.sub { "and " (all - shown) " more: " code { (command) } } } }
}

/// Conferences, and videobridges; the command line lists all.
const MAX_ROWS: usize = 50;
/// Participants of one conference.
const MAX_NAMES: usize = 20;
const MAX_CHARACTERS: usize = 48;

#[cfg(test)]
mod tests {
    use xmpp_node_api::time::Timestamp;

    use super::*;

    #[test]
    fn names_stay_text_and_a_crowd_is_counted() {
        assert!(
            !part(&JitsiDetails::default(), true)
                .into_string()
                .contains("Jitsi")
        );
        let one = Participant {
            id: "a1".to_owned(),
            name: format!("<script>\u{202e}{}", "x".repeat(999)),
            jid: String::new(),
            moderator: true,
            waiting: false,
            breakout_room: Some("<b>".to_owned()),
        };
        let conference = Conference {
            jid: String::new(),
            name: "<i>".to_owned(),
            meeting_id: String::new(),
            created: Timestamp::from_unix_ms(0),
            lobby: false,
            breakout_rooms: 1,
            participants: vec![one; 500],
        };
        let details = JitsiDetails {
            status: Some(JitsiStatus::default()),
            conferences: vec![conference],
            ..JitsiDetails::default()
        };
        let outdated = part(&details, false).into_string();
        assert!(outdated.contains("unknown") && !outdated.contains("jicofo"));
        let page = part(&details, true).into_string();
        assert!(
            page.contains("&lt;script&gt;x") && page.contains("and 480 more"),
            "{page}"
        );
        assert!(
            !["<script>", "<b>", "<i>", "\u{202e}"]
                .iter()
                .any(|it| page.contains(it))
                && page.len() < 10_000,
            "{page}"
        );
    }
}
