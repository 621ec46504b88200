//! Findings about members that are much slower than a majority. Members tell each other their
//! latencies, so the status of any of them is enough.

use xmpp_node_api::status::{Latency, MemberLatency, NodeStatus, SlowCause};

use crate::code::Code;
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;

pub(super) fn findings(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    slow(status).map(|(member, cause)| {
        let name = &member.name;
        let what = format!("{name} is much slower than the others: {}", words(cause));
        let is_late = member.latency.late.is_some();
        let effect = format!("{name} takes no users while a majority of the members is well");

        Finding::new(Code::MemberSlow, Severity::Warning, node_object(name), what)
            .with_evidence(is_late.then_some(effect))
            .with_evidence_line(comparison(status, cause))
            .with_evidence(stalls(member, cause))
            .with_fix(repair(name, cause))
    })
}

pub(super) fn rows(status: &NodeStatus) -> impl Iterator<Item = (&'static str, String)> {
    slow(status)
        .map(|(member, cause)| ("Slow member", format!("{}: {}", member.name, words(cause))))
}

fn slow(status: &NodeStatus) -> impl Iterator<Item = (&MemberLatency, SlowCause)> {
    status
        .latencies
        .iter()
        .filter_map(|it| Some((it, it.slow?)))
}

const fn words(cause: SlowCause) -> &'static str {
    match cause {
        SlowCause::Disk => "its disk takes long to sync",
        SlowCause::Link => "its network link is congested or loses packets",
        SlowCause::Cpu => "it gets too little CPU time",
        SlowCause::Store => "its store takes long to read",
        SlowCause::Other => "this program is too old to name the cause",
    }
}

/// The figure of all members that shows the cause.
fn comparison(status: &NodeStatus, cause: SlowCause) -> String {
    let (title, figure): (_, fn(&Latency) -> Option<u32>) = match cause {
        SlowCause::Disk => ("time of a sync", |it| Some(it.sync_ms)),
        SlowCause::Link => ("round-trip time to a majority", |it| it.round_trip_ms),
        SlowCause::Cpu => ("wait for the CPU", |it| Some(it.cpu_wait_ms)),
        SlowCause::Store => ("time to read a page", |it| Some(it.store_read_ms)),
        SlowCause::Other => ("wait for a write", |it| it.commands_ms),
    };
    let text = |it: &MemberLatency| Some(format!("{} {} ms", it.name, figure(&it.latency)?));
    let members: Vec<_> = status.latencies.iter().filter_map(text).collect();
    format!("{title}: {}", members.join(", "))
}

/// Lost packets lengthen only some round trips, so the comparison may not show them.
fn stalls(member: &MemberLatency, cause: SlowCause) -> Option<String> {
    let time = member.latency.stalls_ms;
    let text = format!("its links have stood still for {time} ms of the last 30 s");
    (cause == SlowCause::Link && time > 0).then_some(text)
}

/// The fix for a slow member. Longer timeouts would only make the others wait for it.
pub(super) fn repair(name: &str, cause: SlowCause) -> Fix {
    let on_host = |disk| {
        format!("check the disk of {disk} on {name} (`iostat -x 1`, `dmesg`), and its other users")
    };
    let volume = format!("check the volume of {name}, its IOPS limit, and its Kubernetes node");

    let fix = match cause {
        SlowCause::Disk => Fix::either(on_host("node.dir"), volume),
        SlowCause::Store => Fix::either(on_host("the store"), volume),
        SlowCause::Link => Fix::new(format!(
            "check the network link of {name} for congestion, packet loss and bandwidth limits"
        )),
        SlowCause::Cpu => Fix::either(
            format!("check the load and the CPU quota of {name} (`top`)"),
            format!(
                "check the load on the Kubernetes node of {name}, and the CPU limit in \
                 spec.resources of XmppCluster <cluster>"
            ),
        ),
        SlowCause::Other => Fix::new(format!("check the log of {name}")),
    };
    fix.then("the member then recovers automatically")
}
