//! The status page of a node: overview, faults, members, Jitsi, bridges, traffic, recent warnings.
//! All functions are pure.
//!
//! Each part has an id, by which an open page replaces it.

use maud::{Html, html};
use tokio::time::Instant;
use tracing::Level;
use xmpp_admin_pages::log::{Filter, ring};
use xmpp_admin_pages::logs::table;
use xmpp_admin_pages::page::{Mood, badge, card, rows, verdict, when, with_commands};
use xmpp_doctor::{Finding, Platform, Severity, status::findings};
use xmpp_node_api::admin::JitsiDetails;
use xmpp_node_api::status::{
    BridgeState, BridgeStatus, MemberRole, NodeRole, NodeStatus, PeerStatus, StoreState,
    StoreStatus,
};
use xmpp_node_api::time::Timestamp;

use super::overview::{self, Figures};
use super::picture;
use super::traffic::Traffic;

use xmpp_admin::text::{age, milliseconds, store_text};

/// The page.
pub(super) fn main(
    status: &NodeStatus,
    figures: &Figures,
    jitsi: &JitsiDetails,
    traffic: &Traffic,
    now: Timestamp,
    instant: Instant,
) -> Html {
    html! { h1 { "Status" } (parts(status, figures, jitsi, traffic, now, instant)) }
}

/// The parts that an open page replaces.
pub(super) fn parts(
    status: &NodeStatus,
    figures: &Figures,
    jitsi: &JitsiDetails,
    traffic: &Traffic,
    now: Timestamp,
    instant: Instant,
) -> Html {
    let platform = Platform::current();
    let found = findings(status, now).into_iter();
    let found: Vec<_> = found.map(|it| it.on(&platform)).collect();
    let members = card("members", "Cluster members", members(status));
    // Balances the length of both columns.
    let many = status.peers.len() > 2;
    let has_bridges = !status.bridges.is_empty();
    let connections = if has_bridges {
        "Member and bridge connections"
    } else {
        "Member connections"
    };

    html! {
        (first(status, &found))
        (overview::part(status, figures, now))
        (failed(status))
        (super::setup::part(status, figures, &platform))
        div.columns id="first" {
            div {
                (card("general", "General", general(status)))
                (card("faults", "Fault conditions", faults(&found)))
                @if many { (members) }
            }
            div {
                (card("who", connections, picture::draw(status)))
                @if !many { (members) }
            }
        }
        (super::jitsi::part(jitsi, status.is_current()))
        @if has_bridges { (card("bridges", "Call Bridges", bridges(status, &found))) } @else { div id="bridges" {} }
        (card("traffic", "Traffic and outages", traffic.show(instant)))
        (card("warnings", "Recent errors and warnings", warnings()))
    }
}

/// The health of the cluster in one sentence.
fn first(status: &NodeStatus, found: &[Finding<String>]) -> Html {
    let wrong = found
        .iter()
        .filter(|finding| finding.severity != Severity::Notice);
    let wrong: Vec<&str> = wrong.map(|finding| finding.what.as_str()).collect();
    let mood = match status.role {
        NodeRole::Uninitialized => Mood::Watch,
        _ if !status.has_quorum() || status.leader.is_none() || !status.ready.ok => Mood::Bad,
        _ if !wrong.is_empty() => Mood::Watch,
        _ => Mood::Good,
    };
    verdict(mood, &headline(status), &wrong, "#faults")
}

fn headline(status: &NodeStatus) -> String {
    let all = status.peers.len() + 1;
    let away = status.peers.iter().filter(|peer| !peer.reachable).count();
    let members = match (away, all) {
        (_, 1) => "It is the only member, so there is no redundancy.".to_owned(),
        (0, all) => format!("All {all} members are reachable."),
        (away, all) => format!("{} of {all} members are reachable.", all - away),
    };
    match (&status.role, &status.leader) {
        (NodeRole::Uninitialized, _) => format!("{} is not in a cluster yet.", status.name),
        // The members that it cannot reach may have one.
        _ if !status.has_quorum() => format!("{} has no quorum. {members}", status.name),
        (_, Some(leader)) => format!("{} is the leader. {members}", leader.name),
        (_, None) => format!("{} knows no leader. {members}", status.name),
    }
}

/// The members that this node can reach or not, for a cluster without a quorum.
fn failed(status: &NodeStatus) -> Html {
    let Some(since) = status.quorum_lost_since() else {
        return html! { div id="failed" {} };
    };
    let content = html! {
        p {
            (badge(Mood::Bad, "no quorum"))
            strong { (status.votes_seen) " of " (status.votes_needed) " required votes are available" }
            ", since " (when(since))
            ". This node does not accept stanzas until " (status.votes_needed - status.votes_seen)
            " more of the members are reachable. Stanzas that the cluster has already accepted are safe."
        }
        ul.plain-list {
            li { strong { (status.name) } " (this node), " (status.address) }
            @for peer in &status.peers {
                li {
                    strong { (peer.name) } ", " (peer.address) ": "
                    (if peer.reachable { "reachable" } else { "unreachable" }) " since " (when(peer.since))
                }
            }
        }
    };
    card("failed", "Last known members", content)
}

fn general(status: &NodeStatus) -> Html {
    let since = when(status.last_state_change);
    let connection = html! {
        @match (&status.role, &status.leader) {
            (NodeRole::Uninitialized, _) => { (badge(Mood::Watch, "no cluster")) "waiting for " code { "initialize" } " or " code { "join" } },
            _ if !status.has_quorum() => {
                (badge(Mood::Bad, "no quorum")) "state " (status.role.shown()) ", unconfirmed"
            },
            (NodeRole::Leader, _) => { (badge(Mood::Good, "leader")) "since " (since) },
            (_, Some(leader)) => { (badge(Mood::Good, "connected")) "to " (leader.name) " (leader, secure), " (status.role.shown()) " since " (since) },
            (_, None) => { (badge(Mood::Bad, "no leader")) (status.role.shown()) " since " (since) },
        }
        br;
        small { "term " (status.term) }
    };
    let authentication = html! {
        @match (connected_bridges(status), status.bridges.len()) {
            (_, 0) => { "built in" },
            (None, _) => (unknown()),
            (Some(0), _) => { (badge(Mood::Watch, "none")) "no authentication components found" },
            (Some(attached), all) => { (badge(if attached == all { Mood::Good } else { Mood::Watch }, "registered")) (attached) " of " (all) " bridges" },
        }
    };
    let ready = html! {
        @if status.ready.ok { (badge(Mood::Good, "yes")) } @else { (badge(Mood::Bad, "no")) (xmpp_node_api::status::reason::explained(&status.ready.reason)) }
    };
    let ledger = &status.ledger;
    let accepted = html! {
        (grouped(ledger.accepted)) " accepted" br;
        small {
            (grouped(ledger.delivered)) " delivered, " (grouped(ledger.bounced)) " bounced, " (grouped(ledger.expired)) " expired, "
            (grouped(ledger.discarded)) " discarded, " (grouped(ledger.queued)) " queued"
        }
        br;
        @if ledger.unaccounted == 0 { (badge(Mood::Good, "all accounted for")) }
        @else { (badge(Mood::Bad, "unaccounted")) (ledger.unaccounted) }
    };
    let votes = if status.has_quorum() {
        Mood::Good
    } else {
        Mood::Bad
    };
    let web_apps = status.web_apps.clone().unwrap_or_default();
    let people = html! {
        @if status.is_current() {
            (grouped(web_apps.rooms)) " with " (grouped(web_apps.occupants)) " occupants" br;
            small {
                (grouped(web_apps.temporary_users)) " anonymous users"
                @if !has_anonymous_login(status) { " (anonymous login is disabled on this node)" }
            }
        } @else { (unknown()) }
    };
    let store = status
        .store
        .as_ref()
        .map(|store| ("Store", html! { (store_badge(store)) (store_text(store)) }));
    let client = web_apps.client.filter(|it| it.enabled).map(|client| {
        let address = html! {
            @if let Some(url) = &client.url { a href=(url) { (url) } } @else { code { "/chat/" } " on the HTTPS port" }
        };
        ("Web client", address)
    });
    let all = [
        ("Uptime", html! { (age(status.uptime_seconds)) }),
        ("Build version", html! { (status.version) }),
        ("XMPP connection", connection),
        ("Authentication service", authentication),
        ("Accepts stanzas", ready),
        (
            "Cluster",
            html! { (status.cluster_id.as_deref().unwrap_or("none yet")) },
        ),
        (
            "Votes",
            html! { (badge(votes, &format!("{} available", status.votes_seen))) (status.votes_needed) " required" },
        ),
        ("Stanzas", accepted),
        ("Chat rooms", people),
        (
            "Configuration digest",
            html! { code { (status.configuration_digest.get(..16).unwrap_or(&status.configuration_digest)) } },
        ),
        (
            "Certificates valid until",
            html! {
                (when(status.certificate.not_after)) @if status.bridges.is_empty() { " (clients)" } @else { " (bridges)" } br;
                (when(status.peer_certificate.not_after)) " (members)"
            },
        ),
    ];
    let checks = xmpp_doctor::status::rows(status).into_iter();
    let checks = checks.map(|(label, text)| (label, html! { (text) }));
    rows(all.into_iter().chain(client).chain(store).chain(checks))
}

/// The settings of the first domain, once they are replicated, override the node's file.
fn has_anonymous_login(status: &NodeStatus) -> bool {
    let mut domains = status.domains.iter();
    let in_file = status.web_apps.as_ref().is_some_and(|it| it.anonymous);
    let file_applies = !status.domains.iter().any(|it| it.first);
    in_file && file_applies || domains.any(|it| it.anonymous || it.tokens.is_some())
}

/// The number of connected bridges, if this node knows the state of all.
pub(super) fn connected_bridges(status: &NodeStatus) -> Option<usize> {
    let is_known = status.bridges.iter().all(|it| status.knows_state_of(it));
    let connected = status.bridges.iter().filter(|it| it.attached.is_some());
    is_known.then(|| connected.count())
}

/// Stands for what this node cannot know.
pub(super) fn unknown() -> Html {
    badge(Mood::Plain, "unknown")
}

pub(super) fn store_badge(store: &StoreStatus) -> Html {
    match store.state {
        StoreState::Complete => badge(Mood::Good, "healthy"),
        StoreState::Filling | StoreState::Slow => badge(Mood::Watch, "behind"),
        StoreState::Full | StoreState::Failed | StoreState::Gap => badge(Mood::Bad, "fault"),
    }
}

fn faults(found: &[Finding<String>]) -> Html {
    html! {
        @if found.is_empty() {
            p { (badge(Mood::Good, "none")) "No problems detected." }
        } @else {
            ul.findings {
                @for finding in found {
                    @let (mood, word) = match finding.severity {
                        Severity::Fault => (Mood::Bad, "fault"),
                        Severity::Warning => (Mood::Watch, "warning"),
                        Severity::Notice => (Mood::Plain, "notice"),
                    };
                    li {
                        (badge(mood, word))
                        @if let Some(since) = finding.since { span.sub { (when(since)) " · " } }
                        strong { (with_commands(&finding.what)) }
                        @for (at, step) in finding.fix.lines().enumerate() { p { @if at == 0 { "Fix: " } (with_commands(step)) } }
                        @for seen in &finding.evidence { p.sub { (seen) } }
                    }
                }
            }
        }
    }
}

fn members(status: &NodeStatus) -> Html {
    html! {
        table.stack {
            thead { tr { th scope="col" { "Member" } th scope="col" { "State" } th scope="col" { "Since" } } }
            tbody {
                tr {
                    th scope="row" { (status.name) br; span.sub { (status.address) ", this node" } }
                    td { (badge(own_mood(status), &status.role.shown().to_lowercase())) }
                    td data-label="Since" { (when(status.last_state_change)) }
                }
                @for peer in &status.peers {
                    @let (mood, word) = peer_state(peer);
                    tr {
                        th scope="row" { (peer.name) br; span.sub { (peer.address) @if let Some(us) = peer.round_trip_us { ", round trip " (milliseconds(us)) } } }
                        td { (badge(mood, word)) @if peer.is_catching_up() { "catching up" } }
                        td data-label="Since" { (when(peer.since)) }
                    }
                }
            }
        }
    }
}

fn own_mood(status: &NodeStatus) -> Mood {
    if status.leader.is_some() && status.has_quorum() {
        Mood::Good
    } else {
        Mood::Watch
    }
}

pub(super) fn peer_state(peer: &PeerStatus) -> (Mood, &'static str) {
    let health = peer.health.as_ref();
    match (peer.reachable, peer.leader, peer.role) {
        (false, ..) => (Mood::Bad, "unreachable"),
        _ if health.is_some_and(|it| it.hanging().is_some()) => (Mood::Bad, "disk stalled"),
        (true, _, MemberRole::Voter) if health.is_some_and(|it| !it.ready.ok) => {
            (Mood::Watch, "not ready")
        }
        (true, true, _) => (Mood::Good, "leader"),
        (true, false, MemberRole::Voter) => (Mood::Good, "follower"),
        (true, false, MemberRole::Learner) => (Mood::Watch, "learner"),
    }
}

/// The bridges, those with a problem first.
fn bridges(status: &NodeStatus, found: &[Finding<String>]) -> Html {
    let mut bridges: Vec<(&BridgeStatus, bool)> = status
        .bridges
        .iter()
        .map(|bridge| (bridge, is_refused(bridge, found)))
        .collect();
    bridges.sort_by_key(|(bridge, refused)| {
        !refused && !bridge.unconfirmed && bridge.state == BridgeState::Attached
    });
    html! {
        table.stack {
            thead { tr { th scope="col" { "Bridge" } th scope="col" { "State" } th scope="col" { "Since" } th.number scope="col" { "Queued stanzas" } } }
            tbody {
                @for (bridge, refused) in bridges.iter().take(MAX_BRIDGES) {
                    tr {
                        th scope="row" { (bridge.name) span.sub { (bridge.jid.strip_prefix(&bridge.name).unwrap_or_default()) } }
                        td { (bridge_state(status, bridge, *refused)) }
                        td data-label="Since" { @if let Some(since) = since(bridge) { (when(since)) } @else { "–" } }
                        td.number data-label="Queued stanzas" { (bridge.queue.stanzas) }
                    }
                }
            }
        }
        @if bridges.len() > MAX_BRIDGES {
            p.sub { "and " (bridges.len() - MAX_BRIDGES) " more: " code { "xmpp callbridge list" } }
        }
    }
}

/// Whether a bridge was refused lately. An old refusal is no finding.
fn is_refused(bridge: &BridgeStatus, found: &[Finding<String>]) -> bool {
    let object = format!("bridge {}", bridge.name);
    let faulty =
        |finding: &Finding<String>| finding.severity == Severity::Fault && finding.object == object;
    bridge.refusal.is_some() && found.iter().any(faulty)
}

fn since(bridge: &BridgeStatus) -> Option<Timestamp> {
    let attached = bridge.attached.as_ref().map(|at| at.since);
    attached.or(bridge.since)
}

fn bridge_state(status: &NodeStatus, bridge: &BridgeStatus, refused: bool) -> Html {
    html! {
        @match (&bridge.attached, bridge.state) {
            (at, _) if !status.knows_state_of(bridge) => { (unknown()) @if let Some(at) = at { "last connected to " (at.node) } },
            (Some(at), _) => { (badge(Mood::Good, "connected")) "to " (at.node) },
            (None, BridgeState::Detached) => { (badge(Mood::Watch, "disconnected")) "stanzas are queued until it reconnects" },
            (None, _) => { (badge(Mood::Plain, "absent")) },
        }
        @if bridge.unconfirmed { " " (badge(Mood::Watch, "no reply to pings")) }
        @if refused { " " (badge(Mood::Bad, "refused")) }
    }
}

/// `18 244 532`, kept on one line.
pub(super) fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push('\u{202f}');
        }
        text.push(digit);
    }
    text
}

fn warnings() -> Html {
    let lines = ring().newest(&Filter::at_least(Level::WARN), 0, MAX_WARNINGS);
    table(&lines)
}

/// Rows of the table; the command line lists all.
const MAX_BRIDGES: usize = 50;
const MAX_WARNINGS: usize = 20;

#[cfg(test)]
mod tests {
    use xmpp_node_api::status::{RefusalReason, RefusalStatus};

    use super::*;
    use crate::admin::test_control::status;

    fn shown(status: &NodeStatus) -> String {
        main(
            status,
            &Figures::default(),
            &JitsiDetails::default(),
            &Traffic::default(),
            Timestamp::from_unix_ms(1_577_837_278_000),
            Instant::now(),
        )
        .into_string()
    }

    #[test]
    fn a_healthy_node_shows_its_rows_and_no_fault() {
        let page = shown(&status());
        for row in [
            "Uptime",
            "Build version",
            "XMPP connection",
            "Authentication service",
            "Chat rooms",
            "Fault conditions",
            "Recent errors and warnings",
        ] {
            assert!(page.contains(row), "{row} in {page}");
        }
        assert!(
            page.contains("xmpp1 is the leader. All 3 members are reachable."),
            "{page}"
        );
        assert!(page.contains("No problems detected."), "{page}");
        assert!(!page.contains("no quorum"), "{page}");
    }

    #[test]
    fn only_a_cluster_with_bridges_misses_authentication_components() {
        let mut status = status();
        for bridge in &mut status.bridges {
            bridge.attached = None;
            bridge.state = BridgeState::Absent;
        }
        assert!(shown(&status).contains("no authentication components found"));
        status.bridges.clear();
        assert!(!shown(&status).contains("no authentication components found"));
    }

    #[test]
    fn bridges_with_faults_come_first_and_a_refusal_of_long_ago_is_not_shown() {
        let mut status = status();
        let at = Timestamp::from_unix_ms(1_577_837_200_000);
        let connected = status.bridges.remove(0);
        let refused = BridgeStatus {
            name: "cb2".to_owned(),
            attached: None,
            state: BridgeState::Absent,
            refusal: Some(RefusalStatus {
                reason: RefusalReason::WrongSecret,
                from: "192.0.2.1".to_owned(),
                since: at,
                at,
                count: 1,
                secret_of: None,
            }),
            ..connected.clone()
        };
        let long_ago = BridgeStatus {
            refusal: refused.refusal.clone().map(|refusal| RefusalStatus {
                at: Timestamp::from_unix_ms(at.unix_ms() - 3_600_000),
                ..refusal
            }),
            ..connected
        };
        status.bridges = vec![long_ago, refused];
        let page = shown(&status);
        let rows = page.split("id=\"bridges\"").nth(1).expect("a card");
        assert_eq!(rows.matches("</span>refused</span>").count(), 1, "{rows}");
        assert!(rows.find(">cb2<") < rows.find(">cb1<"), "{rows}");
        assert!(
            page.contains("Problem: cb2 is rejected: its secret is wrong."),
            "{page}"
        );
    }

    #[test]
    fn a_full_store_is_named_with_its_fix() {
        let mut status = status();
        status.store = Some(StoreStatus {
            state: StoreState::Full,
            ..Default::default()
        });
        let page = shown(&status);
        for text in [
            "SQLite, 0 B, it is full",
            "Problem: the store of xmpp3 is full",
            "enlarge the disk of xmpp3",
        ] {
            assert!(page.contains(text), "{text} in {page}");
        }
    }

    #[test]
    fn a_bridge_on_an_unreachable_member_is_unknown_although_there_is_a_quorum() {
        let mut status = status();
        assert!(!shown(&status).contains("unknown</span>"));
        let member = status.peers.iter_mut().find(|it| it.name == "xmpp2");
        member.expect("the bridge's member").reachable = false;
        let page = shown(&status);
        for text in ["unknown</span> last connected to xmpp2", "Bridges: Unknown"] {
            assert!(page.contains(text), "{text} in {page}");
        }
    }

    #[test]
    fn large_numbers_are_told_in_groups() {
        let told = [0, 999, 1_000, 18_244_532].map(grouped);
        assert_eq!(
            told,
            ["0", "999", "1\u{202f}000", "18\u{202f}244\u{202f}532"]
        );
    }

    #[test]
    fn a_failed_cluster_shows_votes_members_and_since_when() {
        let mut status = status();
        status.leader = None;
        status.votes_seen = 1;
        for peer in &mut status.peers {
            peer.reachable = false;
            peer.leader = false;
        }
        let page = shown(&status);
        for text in [
            "xmpp3 has no quorum. 1 of 3 members are reachable.",
            "1 of 2 required votes are available",
            "Last known members",
            "unreachable since <time",
            "the quorum is lost",
        ] {
            assert!(page.contains(text), "{text} in {page}");
        }
    }
}
