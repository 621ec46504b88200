//! Checks what nodes offer to web apps: WebSocket, log-in without a password, chat rooms, and
//! relays for calls.

use xmpp_node_api::shell::word;
use xmpp_node_api::status::{LimitUsage, NodeStatus, WebAppStatus};

use crate::code::Code;
use crate::facts::{Facts, Relay};
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;
use crate::setup;
use crate::steps::{ANY_POD, PLAN, command, plugin};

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
    found.extend(nodes.iter().filter_map(missing_client));
    let clients = nodes.iter().filter_map(|(_, offer)| offer.client.as_ref());
    let domains = clients
        .filter(|it| it.enabled)
        .flat_map(|it| &it.without_client_id);
    found.extend(domains.map(|it| missing_client_id(it)));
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
            on_or_off(offer.websocket.is_some())
        }),
        ("clients.anonymous", "anonymous login", |offer| {
            on_or_off(offer.anonymous)
        }),
        ("clients.token", "tokens", |offer| on_or_off(offer.tokens)),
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
        Some(finding.with_evidence(lines).with_fix(Fix::either(
            format!("set `{key}` to the same value on all nodes, and restart them one at a time"),
            format!("the operator applies a changed setting to one pod at a time: {PLAN}"),
        )))
    })
}

/// Finds a node that cannot serve the web client.
fn missing_client((status, offer): &(&NodeStatus, &WebAppStatus)) -> Option<Finding> {
    let client = offer.client.as_ref().filter(|it| it.is_missing())?;

    let finding = Finding::new(
        Code::WebClientMissing,
        Severity::Warning,
        node_object(&status.name),
        format!(
            "the web client is enabled, but {}",
            setup::web_client_gap(client)
        ),
    );
    let finding = finding
        .with_evidence_line(format!("the node runs {}", status.version))
        .with_evidence_line("browsers get status 503 for /chat/ from this node");
    Some(finding.with_fix(setup::install_web_client()))
}

fn missing_client_id(domain: &str) -> Finding {
    let fix = Fix::new("register the web client at the issuer as a public client, and ").and(
        Fix::either(
            format!(
                "run `xmpp domain set {domain} --oidc-client-id ID`",
                domain = word(domain)
            ),
            "set directory.oidc.clientId in the domain's entry of spec.domains",
        ),
    );

    Finding::new(
        Code::WebClientIdMissing,
        Severity::Warning,
        format!("domain {domain}"),
        format!("the users of {domain} cannot log in to the web client with OpenID Connect"),
    )
    .with_evidence_line("the domain's OpenID Connect settings have no client ID")
    .with_fix(fix)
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
            .with_evidence_line(format!("{}: the level is {level}", status.name))
            .with_fix(
                Fix::new("upgrade all nodes to this release, then run ")
                    .and(command(ANY_POD, "cluster level raise")),
            ),
    )
}

/// Finds a limit of rooms or guests of which four fifths are used.
fn nearly_full(limit: &LimitUsage) -> Option<Finding> {
    let LimitUsage { name, used, most } = limit;
    if used.saturating_mul(5) < most.saturating_mul(4) {
        return None;
    }
    let (what, fix) = match name.as_str() {
        "anonymous_users" => (
            "anonymous users",
            Fix::either(
                "raise `clients.anonymous_users` on all nodes, and restart them one at a time",
                "raise spec.clients.anonymous.users of XmppCluster <cluster>",
            ),
        ),
        "room_occupants" => (
            "occupants in the largest room",
            Fix::new("split the occupants across several rooms")
                .then("run ")
                .and(plugin("room list"))
                .and(" to see the size of each room"),
        ),
        "kept_bytes" => (
            "bytes of the rooms' memory budget",
            plugin("abuse top")
                .and(" shows the heaviest users")
                .then("raise the budget with ")
                .and(Fix::either(
                    "`xmpp cluster limits --budget muc=SIZE`",
                    "spec.limits.budgets.muc of XmppCluster <cluster>",
                ))
                .and(", or remove unused rooms with ")
                .and(plugin("room remove NAME")),
        ),
        "client_rooms" => (
            "rooms that users may create",
            plugin("abuse top")
                .and(" shows who created the rooms")
                .then("raise the limit with ")
                .and(Fix::either(
                    "`xmpp cluster limits --expected-users N`",
                    "spec.expectedUsers of XmppCluster <cluster>",
                ))
                .and(", or remove unused rooms with ")
                .and(plugin("room remove NAME")),
        ),
        other => (
            other,
            plugin("abuse top")
                .and(" shows who created the rooms")
                .then("from cluster level 8, raise the limit with ")
                .and(Fix::either(
                    "`xmpp cluster limits --budget muc=SIZE`",
                    "spec.limits.budgets.muc of XmppCluster <cluster>",
                ))
                .then("to remove unused rooms, run ")
                .and(plugin("room list"))
                .and(", then ")
                .and(plugin("room remove NAME")),
        ),
    };
    let finding = Finding::new(
        Code::ConferencesNearlyFull,
        Severity::Warning,
        format!("limit {name}"),
        "usage is near or at a limit; requests that exceed the limit are rejected",
    );
    Some(
        finding
            .with_evidence_line(format!("{what}: {used} of {most}"))
            .with_fix(fix),
    )
}

fn on_or_off(on: bool) -> String {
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
        finding
            .with_evidence_line(format!("{relay}: {reason}"))
            .with_fix(
                Fix::new(format!(
                    "start the server, or open port {} for {} in firewalls",
                    relay.port, relay.transport
                ))
                .then("if the server no longer exists, remove ")
                .and(Fix::either(
                    "its [[relay]] section from the configuration",
                    "it from spec.clients.relays or spec.jitsi.relays",
                )),
            )
    });
    let open = (relay.kind != "stun" && !relay.password).then(|| {
        let finding = Finding::new(
            Code::RelayWithoutPassword,
            Severity::Notice,
            object,
            "clients receive no password for this TURN server",
        );
        finding.with_evidence_line(relay.to_string()).with_fix(Fix::either(
            "in the server's [[relay]] section, set `secret` to a file that contains the TURN \
             server's `static-auth-secret`",
            "in the server's entry of spec.clients.relays or spec.jitsi.relays, set secretName to \
             a Secret whose key `secret` contains the TURN server's `static-auth-secret`",
        ))
    });
    silent.into_iter().chain(open).collect()
}
