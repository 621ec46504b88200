//! The status page of a bridge: its status, faults, a picture of its state machine, and recent
//! warnings.

use std::time::{Duration, SystemTime};

use callbridge::status::HumanDuration;
use callbridge::{Counters, State, Status};
use maud::{Html, html};
use tracing::Level;
use xmpp_admin_pages::log::{Filter, ring};
use xmpp_admin_pages::logs::table;
use xmpp_admin_pages::page::{Mood, badge, card, rows, verdict, when, with_commands};

use crate::runner::BridgeSummary;

/// The content of the page.
pub(super) struct View {
    pub(super) uptime: Duration,
    pub(super) now: SystemTime,
    pub(super) bridge: Option<(Status, Counters, BridgeSummary)>,
    /// Why there is no bridge, and since when.
    pub(super) fault: Option<(String, SystemTime)>,
}

/// The page.
pub(super) fn main(view: &View) -> Html {
    html! { h1 { "Status" } (parts(view)) }
}

/// The parts that an open page updates.
pub(super) fn parts(view: &View) -> Html {
    let warnings = ring().newest(&Filter::at_least(Level::WARN), 0, MAX_WARNINGS);
    html! {
        (first(view))
        div.columns id="first" {
            div {
                (card("general", "General", general(view)))
                (card("faults", "Fault conditions", faults(view)))
            }
            (card("machine", "Connection progress", picture(view.bridge.as_ref().map(|(status, ..)| status.state))))
        }
        (card("warnings", "Recent errors and warnings", table(&warnings)))
    }
}

/// The top of the page, also used on the form's page.
pub(super) fn first(view: &View) -> Html {
    let found = found(view);
    let wrong: Vec<&str> = found.iter().map(|fault| fault.what.as_str()).collect();
    let mood = match &view.bridge {
        Some((status, ..)) if status.state == State::Registered => match wrong.is_empty() {
            true => Mood::Good,
            false => Mood::Watch,
        },
        Some((status, ..)) if status.last_failure.is_some() => Mood::Bad,
        _ => Mood::Watch,
    };
    let fix_link = match &view.bridge {
        None => super::form::PATH,
        Some(_) => "/status#faults",
    };
    verdict(mood, &headline(view), &wrong, fix_link)
}

/// Whether the bridge is registered, without durations, which change every second.
fn headline(view: &View) -> String {
    match &view.bridge {
        None => "The bridge is not configured yet.".to_owned(),
        Some((status, _, summary)) => match (status.state, &status.server) {
            (State::Registered, Some(server)) => {
                format!("{} is registered at {}.", summary.jid, server.target)
            }
            _ => format!("{} is not registered.", summary.jid),
        },
    }
}

/// The row about the XMPP connection.
fn connection(view: &View) -> Html {
    match &view.bridge {
        None => html! { (badge(Mood::Watch, "not configured")) "waiting for the settings" },
        Some((status, ..)) => {
            let (mood, word) = match (status.state, &status.last_failure) {
                (State::Registered, _) => (Mood::Good, "connected"),
                (State::Stopped, _) => (Mood::Plain, "stopped"),
                (_, Some(_)) => (Mood::Bad, "failed"),
                (_, None) => (Mood::Watch, "connecting"),
            };
            html! { (badge(mood, word)) (status.line(view.now)) }
        }
    }
}

fn general(view: &View) -> Html {
    let mut known = vec![
        ("Uptime", html! { (HumanDuration(view.uptime).to_string()) }),
        ("Build version", html! { (xmpp_node_api::version::VERSION) }),
        ("XMPP connection", connection(view)),
    ];
    let Some((status, counters, summary)) = &view.bridge else {
        known.push((
            "Authentication service",
            html! { (badge(Mood::Watch, "none")) "no authentication components found" },
        ));
        return rows(known);
    };
    let authentication = html! {
        @if status.state == State::Registered {
            (badge(Mood::Good, "registered")) "as " (summary.jid) @if status.resumed { ", session resumed" }
        } @else { (badge(Mood::Watch, "none")) "no authentication components found" }
    };
    known.push(("Authentication service", authentication));
    if let Some(server) = &status.server {
        known.push((
            "Server",
            html! { (server.target) br; small { (server.address) } },
        ));
    }
    known.push((
        "Server discovery",
        html! {
            @match &summary.servers {
                Ok(1) => { (badge(Mood::Watch, "no failover")) "one server address" },
                Ok(count) => { (count) " server addresses, tried in order" },
                Err(owner) => { "DNS SRV records of " code { (owner) } },
            }
        },
    ));
    known.push(("Stanzas", html! {
        (counters.submitted) " sent, " (counters.accepted) " accepted, " (counters.received) " received"
        @if status.state == State::Registered && !status.managed { br; small { "the server does not acknowledge stanzas (no XEP-0198)" } }
    }));
    known.push(("Connections", html! {
        (counters.streams) " so far, " (counters.resumed) " resumed, " (counters.failures) " failures" br;
        small { "longest outage: " (status.longest_gap.as_millis()) " ms" }
    }));
    rows(known)
}

struct Problem {
    mood: Mood,
    at: Option<SystemTime>,
    what: String,
    fix: String,
}

fn faults(view: &View) -> Html {
    let found = found(view);
    html! {
        @if found.is_empty() {
            p { (badge(Mood::Good, "none")) "No known problems." }
        } @else {
            ul.findings {
                @for fault in &found {
                    li {
                        (badge(fault.mood, if fault.mood == Mood::Bad { "fault" } else { "warning" }))
                        @if let Some(at) = fault.at {
                            span.sub { (when(at.into())) " · " }
                        }
                        strong { (with_commands(&fault.what)) }
                        p { "Fix: " (with_commands(&fault.fix)) }
                    }
                }
            }
        }
    }
}

fn found(view: &View) -> Vec<Problem> {
    let mut found = Vec::new();
    if let Some((fault, at)) = &view.fault {
        found.push(Problem {
            mood: Mood::Bad,
            at: Some(*at),
            what: format!("The bridge is not configured: {fault}"),
            fix: "complete the form on the Configuration page, and pass any other settings as `callbridge` \
             options. The bridge retries every 5 seconds"
                .to_owned(),
        });
    }
    let Some((status, _, summary)) = &view.bridge else {
        return found;
    };
    if let (false, Some(last)) = (
        matches!(status.state, State::Registered | State::Stopped),
        &status.last_failure,
    ) {
        let server = last.server.as_ref();
        let host = server.map_or_else(|| status.domain.clone(), |it| it.target.to_string());
        found.push(Problem {
            mood: Mood::Bad,
            at: Some(last.at),
            what: format!("XMPP connection to {host} failed: {}", last.failure),
            fix: last.failure.fix(),
        });
    }
    if summary.servers == Ok(1) {
        found.push(Problem {
            mood: Mood::Watch,
            at: None,
            what: "One server address is set, so there is no failover".to_owned(),
            fix: "leave the server address blank, or enter several servers".to_owned(),
        });
    }
    if status.unconfirmed {
        found.push(Problem {
            mood: Mood::Watch,
            at: None,
            what: "The local component does not answer pings, so delivery to it cannot be confirmed".to_owned(),
            fix: "check that the component reads its stream and answers pings (XEP-0199), or restart it".to_owned(),
        });
    }
    found
}

/// The state machine with the present state marked.
fn picture(now: Option<State>) -> Html {
    let mark = |state: State| if now == Some(state) { "now" } else { "" };
    let way = [
        (State::Resolving, "Resolving"),
        (State::Connecting, "Connecting"),
        (State::Tls, "TLS"),
        (State::Authenticating, "Authenticating"),
        (State::Registered, "Registered"),
    ];
    let present = match now {
        Some(State::WaitingToRetry) => "Waiting to retry",
        Some(State::Stopped) => "Stopped",
        None => "No bridge yet",
        Some(state) => way
            .iter()
            .find(|(known, _)| *known == state)
            .map_or("", |(_, name)| name),
    };
    html! {
        svg.picture viewBox="0 0 370 262" role="img" aria-label=(format!("State: {present}; connection stages: Resolving, Connecting, TLS, Authenticating, Registered")) {
            @for at in 0..4 { path.link d=(format!("M84 {}v20m-4 -6l4 6l4 -6", 38 + at * 54)) {} }
            @for at in 1..4 { path.link d=(format!("M160 {}C210 {} 200 150 228 150", 23 + at * 54, 23 + at * 54)) {} }
            path.link d="M160 239C260 239 290 210 290 168" {}
            path.link d="M290 132C290 60 250 23 162 23m6 -4l-6 4l6 4" {}
            @for (at, (state, name)) in way.iter().enumerate() {
                rect.box.(mark(*state)) x="8" y=(4 + at * 54) width="152" height="36" rx="10" {}
                text.name x="22" y=(27 + at * 54) { (name) @if now == Some(*state) { " ← now" } }
            }
            rect.box.(mark(State::WaitingToRetry)) x="228" y="132" width="134" height="36" rx="10" {}
            text x="238" y="155" { "Waiting to retry" @if now == Some(State::WaitingToRetry) { " ←" } }
        }
    }
}

const MAX_WARNINGS: usize = 20;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_settings_the_page_says_what_is_missing_and_where_to_give_it() {
        let fault = Some((
            "the domain is not set (--domain)".to_owned(),
            SystemTime::UNIX_EPOCH,
        ));
        let view = View {
            uptime: Duration::from_secs(61),
            now: SystemTime::UNIX_EPOCH,
            bridge: None,
            fault,
        };
        let page = main(&view).into_string();
        for text in [
            "1 minute, 1 second",
            "the domain is not set (--domain)",
            "no authentication components found",
            "complete the form",
        ] {
            assert!(page.contains(text), "{text} in {page}");
        }
    }

    #[test]
    fn each_state_is_marked_once_in_the_picture_and_told_in_words() {
        for state in [
            State::Resolving,
            State::Connecting,
            State::Tls,
            State::Authenticating,
            State::Registered,
            State::WaitingToRetry,
        ] {
            let picture = picture(Some(state)).into_string();
            assert_eq!(
                picture.matches("box now").count(),
                1,
                "{state:?}: {picture}"
            );
        }
        assert!(picture(None).into_string().contains("No bridge yet"));
    }
}
