//! The step *conclude*: concludes what is wrong with the cluster, from everything that the steps
//! before have found.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use crate::keyring::{self, NOT_ISSUED};
use crate::members::view::{Pod, View};
use crate::model::{Plan, Problem};
use crate::reconcile::align::{restored, timeline};
use crate::reconcile::prepare::copies;
use crate::reconcile::write::objects::volumes;
use crate::reconcile::write::{backups, erasure};
use crate::reconcile::{Done, ReconcileContext};
use crate::report::dns::DnsFinding;
use crate::report::refusals::{self, Refused};
use crate::report::{Findings, UsersState, name_policy};
use crate::settings::chat::store_condition;

/// A member whose internal certificate expires within these seven days has missed its renewal. The
/// operator renews them a month before.
const LATE_MS: i64 = 7 * 86_400_000;

/// *Pure.* Collects the findings that status and events report.
pub(in crate::reconcile) fn conclude<'a>(
    ctx: &'a ReconcileContext<'_>,
    plan: &'a Plan,
    done: Done,
    dns: Option<DnsFinding>,
) -> Findings<'a> {
    let cluster = ctx.cluster;
    let secrets = &ctx.observed.secrets;
    let now = ctx.now;
    let cas = ctx.observed.cas(cluster);
    let certificates = ctx.keyring.survey(cluster, secrets, now);

    let mut backup_findings = backups::backup_findings(ctx, plan, &done.backups);
    backup_findings
        .conditions
        .extend(erasure::condition(ctx, &done));
    // `Ready` names the first problem, and limits that do not fit may be the cause of the others.
    let mut settings = done.settings.conditions;
    settings.sort_by_key(|it| it.kind != "LimitsReady");
    backup_findings.conditions.extend(settings);
    backup_findings
        .conditions
        .extend(store_condition(&cluster.names, &ctx.view));
    backup_findings.conditions.extend(copies::conditions(ctx));
    backup_findings.conditions.extend(timeline::condition(ctx));
    backup_findings.conditions.extend(restored::condition(ctx));
    backup_findings.conditions.extend(done.proxy);
    backup_findings.conditions.extend(done.integrations.route);
    for verdict in &mut backup_findings.conditions {
        name_policy(cluster, &ctx.view, verdict);
    }

    Findings {
        cluster,
        view: &ctx.view,
        plan,
        refused_object: done.refused.or(done.integrations.refused),
        conflicts: done.applied.conflicts,
        certificate: keyring::certificate_problem(cluster, secrets, now)
            .map(|problem| with_reason(problem, done.integrations.certificate.as_deref()))
            .or_else(|| keyring::ca_problem(cluster, secrets, &cas))
            .or_else(|| keyring::client_keys(cluster, secrets).problem)
            .or_else(|| certificates.problem.clone()),
        certificate_ends: member_certificate_ends(&ctx.view, now),
        certificates,
        bridge_problems: done.bridges.problems,
        users: if cluster.spec.manages_users() && cluster.spec.paused {
            UsersState::Paused
        } else {
            done.settings.users
        },
        refused: refused(ctx, &done.bridges.claims.moved),
        claims: done.bridges.claims,
        volumes: done
            .volumes
            .or_else(|| volumes::problem(cluster, &ctx.observed, &ctx.view))
            .or_else(|| volumes::backup_problem(ctx)),
        dns,
        update: done.update,
        lagging: done.lagging,
        rotating: done.bridges.rotating,
        backup_findings,
        jitsi_predates_chart: done.settings.jitsi_predates_chart,
        outside: ctx.observed.outside(cluster),
        now,
    }
}

/// Adds what cert-manager says about a certificate that it has not issued.
fn with_reason(problem: Problem, detail: Option<&str>) -> Problem {
    match detail.filter(|_| problem.reason == NOT_ISSUED) {
        Some(detail) => Problem::new(NOT_ISSUED, format!("{}: {detail}", problem.message)),
        None => problem,
    }
}

/// Warns of a member whose internal certificate expires soon although it was renewed long ago: its
/// kubelet does not refresh the mounted Secret.
fn member_certificate_ends(view: &View, now: Timestamp) -> Option<String> {
    let ends = |pod: &Pod| {
        let node = pod.node.as_ref()?;
        let end = node.peer_certificate.not_after;
        let left = i64::try_from(end.unix_ms()).ok()? - now.as_millisecond();
        (left < LATE_MS).then(|| {
            format!(
                "{} still uses an old internal certificate that expires at {end}, because the kubelet has \
                 not refreshed the pod's Secrets: check the Node, or delete the pod",
                pod.name
            )
        })
    };
    view.pods.iter().find_map(ends)
}

/// Bridges of the spec that members refuse, by name.
fn refused(ctx: &ReconcileContext<'_>, moved: &BTreeSet<String>) -> BTreeMap<String, Refused> {
    let statuses = ctx.view.statuses();
    let leader = ctx.view.leader();
    let bridges = ctx.cluster.spec.bridges.iter();
    let bridges = bridges.filter(|it| !moved.contains(&it.name));
    let refused = bridges.filter_map(|bridge| {
        let refused = refusals::of_bridge(ctx.cluster, bridge, &statuses, leader, ctx.now)?;
        Some((bridge.name.clone(), refused))
    });
    refused.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::tests::{node, pod};

    #[test]
    fn a_member_that_gets_no_new_certificate_is_told_of() {
        let now: Timestamp = "2026-03-01T12:00:00Z".parse().expect("a time");
        let told = |until: &str| {
            let mut node = node("xmpp-0", 1, true, true, &[]);
            node.peer_certificate.not_after = until.parse().expect("a time");
            let mut pod = pod(0);
            pod.node = Some(node);
            let view = View {
                pods: vec![pod],
                ..View::default()
            };
            member_certificate_ends(&view, now)
        };
        assert_eq!(told("2026-03-10T12:00:00Z"), None);
        let message = told("2026-03-05T12:00:00Z").expect("it is late");
        assert!(message.contains("xmpp-0"), "{message}");
    }
}
