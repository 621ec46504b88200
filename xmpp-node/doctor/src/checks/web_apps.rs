//! Checks what nodes offer to web apps: WebSocket, log-in without a password, chat rooms, and relays for calls.

use xmpp_node_api::status::{LimitUsage, NodeStatus, WebAppStatus};

use crate::code::Code;
use crate::facts::{Facts, Relay};
use crate::finding::{Finding, Severity};

/// The first level at which clients can log in without a password.
const ANONYMOUS_LEVEL: u16 = 2;

pub(super) fn findings(facts: &Facts) -> Vec<Finding> {
    let nodes: Vec<(&NodeStatus, &WebAppStatus)> = facts
        .statuses()
        .filter(|status| status.cluster_id.is_some())
        .filter_map(|status| Some((status, status.web_apps.as_ref()?)))
        .collect();
    let mut found: Vec<Finding> = differences(&nodes).collect();
    found.extend(too_early(&nodes));
    let limits = nodes.iter().flat_map(|(_, offer)| &offer.limits);
    found.extend(limits.filter_map(nearly_full));
    found.extend(facts.relays.iter().flat_map(relay));
    found
}

/// Finds nodes that offer less than others. A client that comes to them cannot go on.
fn differences(nodes: &[(&NodeStatus, &WebAppStatus)]) -> impl Iterator<Item = Finding> {
    type Offer = fn(&WebAppStatus) -> String;
    let offers: [(&str, &str, Offer); 4] = [
        ("clients.websocket_listen", "WebSocket", |offer| {
            word(offer.websocket.is_some())
        }),
        ("clients.anonymous", "anonymous login", |offer| {
            word(offer.anonymous)
        }),
        ("clients.token", "tokens", |offer| word(offer.tokens)),
        ("relay", "relays", |offer| {
            let relays: Vec<String> = offer.relays.iter().map(ToString::to_string).collect();
            match relays.is_empty() {
                true => "none".to_owned(),
                false => relays.join(", "),
            }
        }),
    ];
    offers.into_iter().filter_map(move |(key, what, shown)| {
        let (_, first) = nodes.first()?;
        if nodes.iter().all(|(_, offer)| shown(offer) == shown(first)) {
            return None;
        }
        let finding = Finding::new(
            Code::WebAppsDiffer,
            Severity::Warning,
            format!("key {key}"),
            format!("the nodes have different settings for web apps: {what}"),
        );
        let lines = nodes
            .iter()
            .map(|(status, offer)| format!("{}: {}", status.name, shown(offer)));
        Some(finding.all_seen(lines).mended_by(format!(
            "set `{key}` to the same value on all nodes, and restart them one at a time"
        )))
    })
}

/// Finds log-in without a password that the level of the cluster does not allow yet.
fn too_early(nodes: &[(&NodeStatus, &WebAppStatus)]) -> Option<Finding> {
    let (status, level) = nodes.iter().find_map(|(status, offer)| {
        let level = status.level.as_ref()?.current;
        (offer.anonymous && level < ANONYMOUS_LEVEL).then_some((status, level))
    })?;
    let finding = Finding::new(
        Code::LevelTooLow,
        Severity::Warning,
        "key clients.anonymous",
        format!("anonymous login requires cluster feature level {ANONYMOUS_LEVEL}"),
    );
    Some(
        finding
            .seen(format!("{}: the level is {level}", status.name))
            .mended_by("upgrade all nodes to this release, then run `xmpp cluster level raise`"),
    )
}

/// Finds a limit of rooms or guests of which four fifths are used.
fn nearly_full(limit: &LimitUsage) -> Option<Finding> {
    let LimitUsage { name, used, most } = limit;
    if used.saturating_mul(5) < most.saturating_mul(4) {
        return None;
    }
    let destroy = "`xmpp abuse top` shows who created the rooms; to remove unused rooms, run `xmpp room list`, then `xmpp room remove NAME`";
    let (what, fix) = match name.as_str() {
        "anonymous_users" => (
            "anonymous users",
            "raise `clients.anonymous_users` on all nodes, and restart them one at a time",
        ),
        "room_occupants" => (
            "occupants in the largest room",
            "split the occupants across several rooms; run `xmpp room list` to see the size of each room",
        ),
        "kept_bytes" => (
            "bytes of the rooms' memory budget",
            "`xmpp abuse top` shows the heaviest users; raise the budget with `xmpp cluster limits --budget \
             muc=SIZE`, or remove unused rooms with `xmpp room remove NAME`",
        ),
        other => (other, destroy),
    };
    let finding = Finding::new(
        Code::ConferencesNearlyFull,
        Severity::Warning,
        format!("limit {name}"),
        "usage is near or at a limit; requests that exceed the limit are rejected",
    );
    Some(
        finding
            .seen(format!("{what}: {used} of {most}"))
            .mended_by(fix),
    )
}

fn word(on: bool) -> String {
    if on { "yes" } else { "no" }.to_owned()
}

fn relay(asked: &Relay) -> Vec<Finding> {
    let Relay { relay, failure } = asked;
    let object = format!("relay {}:{}", relay.host, relay.port);
    let silent = failure.as_ref().map(|reason| {
        let finding = Finding::new(
            Code::RelayUnreachable,
            Severity::Warning,
            object.clone(),
            "a STUN or TURN server that is advertised to clients is unreachable",
        );
        finding.seen(format!("{relay}: {reason}")).mended_by(format!(
            "start the server, or open port {} for {} in firewalls; if the server no longer exists, remove \
             its [[relay]] section from the configuration",
            relay.port, relay.transport
        ))
    });
    let open = (relay.kind != "stun" && !relay.password).then(|| {
        let finding = Finding::new(
            Code::RelayWithoutPassword,
            Severity::Notice,
            object,
            "clients receive no password for this TURN server",
        );
        finding.seen(relay.to_string()).mended_by(
            "in the server's [[relay]] section, set `secret` to a file that contains the TURN server's `static-auth-secret`",
        )
    });
    silent.into_iter().chain(open).collect()
}
