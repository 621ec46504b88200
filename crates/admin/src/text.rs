//! The text form of a status, for `xmpp status`, `xmpp cluster status`, support bundles and the
//! demo.

mod acme;
mod capacity;
mod duration;
mod federation;
mod loss;
mod store;

use std::fmt::Write;
use std::path::Path;

use xmpp_node_api::status::reason::explained;
use xmpp_node_api::status::{
    BridgeState, BridgeStatus, Health, MemberRole, NodeRole, NodeStatus, PeerStatus, RefusalReason,
    RefusalStatus,
};

pub use self::capacity::capacity_text;
pub use self::duration::{age, milliseconds};
pub use self::federation::links_text;
pub use self::loss::loss;
pub use self::store::store_text;

/// The status of one node as text.
pub fn node_status(status: &NodeStatus) -> String {
    let mut text = String::new();
    let mut row = |label: &str, value: String| {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{label:<22}: {value}");
    };
    row("Node", format!("{} ({})", status.name, status.id));
    row("Version", status.version.clone());
    if let Some(level) = &status.level {
        row("Level", format!("{} of {}", level.current, level.supported));
    }
    row("Uptime", age(status.uptime_seconds));
    row(
        "Cluster",
        status
            .cluster_id
            .clone()
            .unwrap_or_else(|| "none yet".to_owned()),
    );
    let leader = match &status.leader {
        Some(leader) if leader.id == status.id => String::new(),
        Some(leader) => format!(", led by {}", leader.name),
        None => ", no leader".to_owned(),
    };
    row(
        "State",
        format!("{}, term {}{leader}", status.role.shown(), status.term),
    );
    row(
        "Ready",
        match status.ready.ok {
            true => "yes".to_owned(),
            false => format!("no: {}", explained(&status.ready.reason)),
        },
    );
    if status.draining {
        row("Draining", "yes".to_owned());
    }
    for held in held_back(status) {
        row("Held back", held);
    }
    if let Some(pending) = status.health().hanging() {
        row("Disk", format!("stalled: {pending}"));
    }
    row(
        "Votes",
        format!(
            "{} voters reachable, {} required",
            status.votes_seen, status.votes_needed
        ),
    );
    row(
        "Log",
        format!("{} applied, {} committed", status.applied, status.committed),
    );
    row("State digest", status.digest.clone());
    row("Configuration digest", status.configuration_digest.clone());
    let ledger = &status.ledger;
    row(
        "Accepted",
        format!(
            "{} = {} delivered + {} bounced + {} expired + {} discarded + {} queued",
            ledger.accepted,
            ledger.delivered,
            ledger.bounced,
            ledger.expired,
            ledger.discarded,
            ledger.queued,
        ),
    );
    row("Unaccounted", ledger.unaccounted.to_string());
    for (label, known) in [
        ("Component certificate", &status.certificate),
        ("Peer certificate", &status.peer_certificate),
    ] {
        row(
            label,
            format!("serial {}, until {}", known.serial, known.not_after.shown()),
        );
    }
    for name in status.acme.iter().flat_map(|it| &it.names) {
        row("ACME certificate", acme::name_text(name));
    }
    for peer in &status.peers {
        row("Peer", peer_text(peer));
    }
    for far in too_far(status) {
        row("High latency", far);
    }
    for peer in &status.peers {
        let version = peer
            .build
            .as_ref()
            .map(|build| build.version.as_deref().unwrap_or("0.1.0"));
        if let Some(version) = version.filter(|version| *version != status.version) {
            row("Other version", format!("{version} on {}", peer.name));
        }
    }
    for (label, value) in store::rows(status).chain(federation::rows(status)) {
        row(label, value);
    }
    if let Some(jitsi) = status.jitsi.as_ref().filter(|_| !status.is_current()) {
        row("Jitsi Meet", format!("{}, state unknown", jitsi.domain));
    } else if let Some(jitsi) = &status.jitsi {
        let focus = if jitsi.focus_connected {
            "connected"
        } else {
            "not connected"
        };
        let bridges = jitsi.videobridges.iter().filter(|it| it.connected).count();
        row(
            "Jitsi Meet",
            format!(
                "{}, jicofo {focus}, videobridges: {bridges}, conferences: {}, participants: {}",
                jitsi.domain, jitsi.conferences, jitsi.participants
            ),
        );
    }
    for bridge in &status.bridges {
        row("Callbridge", bridge_text(status, bridge));
    }
    for stranger in &status.strangers {
        let refusal = refusal_text(&stranger.refusal);
        row("Refused", format!("{}, {refusal}", stranger.name));
    }
    text
}

/// A member as another node sees it, in one line.
pub fn peer_text(peer: &PeerStatus) -> String {
    let role = match (peer.leader, peer.role) {
        (true, _) => "leader",
        (false, MemberRole::Voter) => "voter",
        (false, MemberRole::Learner) => "learner",
    };
    let reach = if peer.reachable {
        "reachable"
    } else {
        "unreachable"
    };
    let behind = if peer.is_catching_up() {
        ", catching up"
    } else {
        ""
    };
    let since = peer.since.shown();
    let failure = peer.failure.as_ref();
    let why = failure.map_or_else(String::new, |failure| format!(": {}", failure.reason));
    let round_trip = peer.round_trip_us.map(milliseconds);
    let round_trip = round_trip.map_or_else(String::new, |time| format!(", round trip {time}"));
    let problem = peer.health.as_ref().and_then(Health::problem);
    let problem = problem.map_or_else(String::new, |problem| format!("; it {problem}"));
    format!(
        "{} at {}, {role}, {reach} since {since}{round_trip}{behind}{why}{problem}",
        peer.name, peer.address
    )
}

/// A line for each member whose round trip is longer than the configuration allows.
fn too_far(status: &NodeStatus) -> impl Iterator<Item = String> {
    let limit = status.timing.unwrap_or_default().round_trip_limit_us;
    status.too_far().map(move |(peer, us)| {
        let name = &peer.name;
        let time = milliseconds(us);
        let limit = milliseconds(limit);
        format!("{name}, round-trip time {time}; timing.quorum_grace allows at most {limit}")
    })
}

fn bridge_text(status: &NodeStatus, bridge: &BridgeStatus) -> String {
    let state = match (&bridge.attached, bridge.state) {
        _ if !status.knows_state_of(bridge) => "state unknown".to_owned(),
        (Some(_), _) if bridge.shared => shared_text(bridge),
        (Some(at), _) => format!("attached to {} since {}", at.node, at.since.shown()),
        (None, BridgeState::Detached) => "detached, stanzas are queued".to_owned(),
        (None, _) => "absent".to_owned(),
    };
    let unconfirmed = if bridge.unconfirmed {
        ", does not answer pings"
    } else {
        ""
    };
    let refusal = bridge.refusal.as_ref();
    let refusal = refusal.map(|refusal| format!("; {}", refusal_text(refusal)));
    format!(
        "{}, {state}, {} queued{unconfirmed}{}",
        bridge.jid,
        bridge.queue.stanzas,
        refusal.unwrap_or_default()
    )
}

/// `3 connections, at xmpp1, xmpp2, xmpp3`; connections that wait to be resumed are counted
/// separately.
fn shared_text(bridge: &BridgeStatus) -> String {
    let attached = bridge.connections.iter();
    let nodes: Vec<&str> = attached
        .filter_map(|connection| Some(connection.attached.as_ref()?.node.as_str()))
        .collect();
    let some = |count: usize| match count {
        1 => "1 connection".to_owned(),
        count => format!("{count} connections"),
    };
    let mut text = format!("shared by {} at {}", some(nodes.len()), nodes.join(", "));
    let waiting = bridge.connections.len() - nodes.len();
    if waiting > 0 {
        text.push_str(&format!(" ({waiting} disconnected, resumable)"));
    }
    text
}

/// The text uses the words that the bridge's own log has, such as `authentication failure`, so that
/// a search finds both.
fn refusal_text(refusal: &RefusalStatus) -> String {
    let reason = match refusal.reason {
        RefusalReason::WrongSecret => "authentication failure: its secret is wrong",
        RefusalReason::WrongCertificate => "authentication failure: wrong certificate for bridge",
        RefusalReason::UnknownBridge => "authentication failure: no bridge has this name",
        RefusalReason::Conflict => "name in use: another connection already uses this name",
        RefusalReason::TooManyFailures => "authentication failure: too many failed attempts",
    };
    let from = &refusal.from;
    let count = refusal.count;
    let at = refusal.at.shown();
    format!("{reason} (from {from}, {count} times, last at {at})")
}

/// The status of the cluster in a form that scripts of administrators read: peers first, the node
/// itself last, times in UTC.
///
/// Peers are printed with the client port. If the quorum is lost, more lines follow: the missing
/// leader, the missing votes and since when, and the state of each member. So does a line for each
/// voter that cannot serve, and for each member that is too far away.
pub fn cluster_status(status: &NodeStatus) -> String {
    let mut text = format!("State: {}\nList of peers\n", status.role.shown());
    let leader = status.leader.as_ref().map(|leader| leader.id);
    let peers = status
        .peers
        .iter()
        .map(|peer| (peer.id, &peer.address, peer.served_port));
    let own = served_port(status);
    for (id, address, told) in peers.chain([(status.id, &status.address, None)]) {
        let port = own.map(|own| told.unwrap_or(own));
        let mark = if leader == Some(id) { " (Leader)" } else { "" };
        let address = address.with_port(port.unwrap_or_else(|| address.port()));
        line(&mut text, format_args!("{address}{mark}"));
    }
    line(
        &mut text,
        format_args!("Last state change: {}", status.last_state_change.shown()),
    );
    let certificate = &status.peer_certificate;
    line(
        &mut text,
        format_args!("Key file           : {}", file_name(&certificate.key_file)),
    );
    line(
        &mut text,
        format_args!(
            "Certificate file   : {}",
            file_name(&certificate.certificate_file)
        ),
    );
    let bundle = certificate
        .trust_bundle
        .as_deref()
        .map_or("none", file_name);
    line(&mut text, format_args!("Trust bundle       : {bundle}"));
    failed(status, &mut text);
    if let Some(pending) = status.health().hanging() {
        line(
            &mut text,
            format_args!("Disk               : stalled: {pending}"),
        );
    }
    for peer in status
        .peers
        .iter()
        .filter(|it| it.role == MemberRole::Voter)
    {
        if let Some(problem) = peer.health.as_ref().and_then(Health::problem) {
            line(
                &mut text,
                format_args!("Missing            : {} {problem}", peer.name),
            );
        }
    }
    for far in too_far(status) {
        line(&mut text, format_args!("High latency       : {far}"));
    }
    for held in held_back(status) {
        line(&mut text, format_args!("Held back          : {held}"));
    }
    for request in &status.requests_under_way {
        line(&mut text, format_args!("Under way          : {request}"));
    }
    text
}

/// What a restored cluster holds back, and how to release or drop it.
fn held_back(status: &NodeStatus) -> Vec<String> {
    let Some(held) = &status.awaits_takeover else {
        return Vec::new();
    };

    let all = format!("{}; `xmpp cluster take-over` ends that", held.described());
    let waiting = held.waiting().into_iter();
    let each = waiting.map(|(text, work)| format!("{text}; `{}` drops this", work.command()));
    std::iter::once(all).chain(each).collect()
}

/// The port at which this node serves clients, or else bridges; it stands for members that do not
/// tell theirs. None if the members have different peer ports, as on one host: then the list has
/// those.
fn served_port(status: &NodeStatus) -> Option<u16> {
    let mut peers = status.peers.iter();
    let alike = peers.all(|peer| peer.address.port() == status.address.port());
    let serves = status.serves.as_ref().filter(|_| alike)?;
    Some(serves.client.unwrap_or(serves.component).port())
}

/// Adds what a node knows of a cluster without a quorum: the votes, since when they are missing,
/// and the state of each member. The node knows the members from its log, even if it starts alone.
fn failed(status: &NodeStatus, text: &mut String) {
    if status.role == NodeRole::Uninitialized {
        return;
    }
    if status.leader.is_none() {
        let since = status.last_state_change.shown();
        line(
            text,
            format_args!(
                "Leader             : none, {} since {since}",
                status.role.shown()
            ),
        );
    }
    let Some(since) = status.quorum_lost_since() else {
        return;
    };
    let seen = status.votes_seen;
    let needed = status.votes_needed;
    line(
        text,
        format_args!(
            "Quorum             : lost, {seen} of {needed} required votes available, since {}",
            since.shown()
        ),
    );
    for peer in &status.peers {
        let role = match peer.role {
            MemberRole::Voter => "voter",
            MemberRole::Learner => "learner",
        };
        let (label, since) = match peer.reachable {
            true => ("Reachable          ", peer.since.shown()),
            false => ("Unreachable        ", peer.since.shown()),
        };
        line(
            text,
            format_args!(
                "{label}: {} ({role}) at {} since {since}",
                peer.name, peer.address
            ),
        );
    }
}

fn line(text: &mut String, content: std::fmt::Arguments<'_>) {
    // Writing to a string cannot fail.
    let _ = writeln!(text, "{content}");
}

fn file_name(path: &str) -> &str {
    Path::new(path)
        .file_name()
        .and_then(|name| name.to_str())
        .unwrap_or(path)
}
