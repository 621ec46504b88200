//! Checks the floating addresses, and mentions a cluster on hosts that has nothing in their place.

use std::collections::BTreeSet;
use std::net::IpAddr;

use xmpp_node_api::status::NodeStatus;

use crate::code::Code;
use crate::facts::{Facts, Found, Host, Lookup};
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;
use crate::observe::targets;

/// The fix on Kubernetes, where nodes have no floating addresses.
const USE_SERVICES: &str = "use the Services of spec.expose of XmppCluster <cluster>";

pub(super) fn findings(facts: &Facts) -> Vec<Finding> {
    let member = facts.statuses().find(|it| it.cluster_id.is_some());
    let Some(status) = member.filter(|_| !facts.is_pod_view) else {
        return Vec::new();
    };

    let floating = status.floating_addresses();
    if floating.is_empty() {
        return missing(facts, status).into_iter().collect();
    }

    let each = floating
        .iter()
        .flat_map(|it| [incomplete(status, *it), holders(status, *it)]);
    each.chain([unpublished(facts, &floating)])
        .flatten()
        .chain(unchecked(status))
        .collect()
}

/// The floating addresses that any node reports.
pub(super) fn addresses(facts: &Facts) -> Vec<IpAddr> {
    let statuses = facts.statuses();
    statuses.flat_map(NodeStatus::floating_addresses).collect()
}

/// The fix for DNS records that lack the floating addresses.
pub(super) fn publish() -> Fix {
    Fix::either(
        "publish the records that `xmpp cluster dns` prints",
        USE_SERVICES,
    )
}

fn missing(facts: &Facts, status: &NodeStatus) -> Option<Finding> {
    // With fewer than three members, nothing could take over. Members on loopback share one host.
    let host = status.address.host();
    let is_local = host == "localhost" || host.parse().is_ok_and(|it: IpAddr| it.is_loopback());
    let is_pod = host.contains(".svc");
    if status.peers.len() < 2 || is_local || is_pod || facts.statuses().any(|it| it.has_proxies) {
        return None;
    }

    let what = "the cluster has neither a floating address nor a proxy, so clients and remote servers can wait for minutes \
                if a host loses power";
    let fix = Fix::either(
        "set up a floating address with `xmpp cluster keepalived ADDRESS` on each member; where VRRP is not available, use a \
         load balancer that resets the connections to a failed host",
        USE_SERVICES,
    );
    let finding = Finding::new(Code::FloatingMissing, Severity::Notice, "cluster", what);
    let evidence =
        "no member has xmpp.floating_addresses, and none that was asked lists trusted proxies";
    Some(finding.with_evidence_line(evidence).with_fix(fix))
}

fn object(address: IpAddr) -> String {
    format!("floating address {address}")
}

/// The command for each member is not spelled out, because either address may be the typing error.
fn incomplete(status: &NodeStatus, address: IpAddr) -> Option<Finding> {
    let (listening, lacking): (Vec<_>, Vec<_>) = status
        .floating_members()
        .partition(|(_, it)| it.is_some_and(|it| it.addresses.contains(&address)));
    if lacking.is_empty() {
        return None;
    }

    let [listening, lacking] = [listening, lacking].map(|members| {
        let names: Vec<&str> = members.into_iter().map(|(name, _)| name).collect();
        names.join(", ")
    });
    let what = format!("{address} cannot move to {lacking}");
    let finding = Finding::new(
        Code::FloatingIncomplete,
        Severity::Warning,
        object(address),
        what,
    );
    let fix = Fix::either(
        "give all members the same addresses: on each that differs, write the output of `xmpp cluster keepalived ADDRESS` \
               to /etc/keepalived/keepalived.conf, then restart the node and keepalived",
        USE_SERVICES,
    );
    let evidence = format!("it is in xmpp.floating_addresses only on {listening}");
    Some(finding.with_evidence_line(evidence).with_fix(fix))
}

fn unchecked(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    let members = status.floating_members();
    let members = members.filter(|(_, it)| it.is_some_and(|it| !it.is_checked));
    members.map(|(name, _)| {
        let what = format!("keepalived does not check {name}, so that member cannot take a floating address over");
        let fix = Fix::either(
            format!(
                "on {name}, write the output of `xmpp cluster keepalived` to /etc/keepalived/keepalived.conf, then run \
                 `systemctl restart keepalived`"
            ),
            USE_SERVICES,
        );
        Finding::new(Code::FloatingUnchecked, Severity::Warning, node_object(name), what)
            .with_evidence_line("the node has had no health check for 5 s")
            .with_fix(fix)
    })
}

fn holders(status: &NodeStatus, address: IpAddr) -> Option<Finding> {
    let names = status.holders(address);
    let (code, what, fix) = match names.len() {
        // A member that does not report may hold it.
        0 if status.floating_members().count() <= status.peers.len() => return None,
        0 => (
            Code::FloatingUnheld,
            format!("no member holds {address}, so it is unreachable"),
            Fix::either(
                "on each member, run `systemctl status keepalived` and `xmpp cluster keepalived --check`",
                USE_SERVICES,
            ),
        ),
        1 => return None,
        _ => (
            Code::FloatingConflict,
            format!(
                "{} hold {address} at the same time, so connections to it break",
                names.join(" and ")
            ),
            Fix::either(
                "allow VRRP (IP protocol 112, to 224.0.0.18 or ff02::12) between the hosts, and check that all have the same \
             virtual_router_id and that none has the address in its permanent network configuration",
                USE_SERVICES,
            ),
        ),
    };

    let finding = Finding::new(code, Severity::Fault, object(address), what);
    let evidence = format!(
        "according to {}; the other members report every few seconds",
        status.name
    );
    Some(finding.with_evidence_line(evidence).with_fix(fix))
}

/// Finds SRV records that lead first to the members themselves. Behind NAT, the records have
/// neither kind of address.
fn unpublished(facts: &Facts, floating: &[IpAddr]) -> Option<Finding> {
    let members: Vec<IpAddr> = targets(facts).iter().filter_map(|it| it.ip).collect();
    let resolved = facts.resolvers.iter().map(|it| (&it.services, &it.hosts));
    let resolved = resolved.chain([(&facts.federation.services, &facts.federation.hosts)]);
    let owners: BTreeSet<&str> = resolved
        .flat_map(|(lookups, hosts)| lookups.iter().map(move |it| (it, hosts)))
        .filter(|(lookup, hosts)| prefers(lookup, hosts, &members))
        .map(|(lookup, _)| lookup.owner.as_str())
        .collect();
    if owners.is_empty() {
        return None;
    }

    let what = "DNS directs peers to the members' own addresses first, so they do not use the floating address";
    let finding = Finding::new(
        Code::FloatingUnpublished,
        Severity::Warning,
        object(*floating.first()?),
        what,
    );
    let evidence = owners.iter().map(|it| format!("{it} prefers a member"));
    let fix = publish();
    Some(finding.with_evidence(evidence).with_fix(fix))
}

/// Whether a record with the best priority leads to one of these addresses.
fn prefers(lookup: &Lookup, hosts: &[Host], addresses: &[IpAddr]) -> bool {
    let Found::Some(records) = &lookup.found else {
        return false;
    };

    let best = records.iter().map(|it| it.priority).min();
    let is_preferred = |host: &&Host| {
        records
            .iter()
            .any(|it| Some(it.priority) == best && it.target == host.name)
    };
    hosts.iter().filter(is_preferred).any(|host| {
        matches!(&host.addresses, Found::Some(all) if all.iter().any(|it| addresses.contains(it)))
    })
}
