//! Holds the request for Jitsi back when it would change a running installation in a way that
//! nobody has asked for.
//!
//! A note in the cluster's record lists the objects of the chart that the operator has read. It
//! prevents two such changes:
//!
//! - Release 0.3.0 wrote no note, and ignored most of the chart. An upgrade of the operator must
//!   neither admit nor exclude anybody, so settings that only the chart has wait for an annotation.
//! - When an object of the chart is deleted, its rules must not vanish with it.
//!
//! An installation of release 0.3.0 runs as its spec says even if the chart is not applied. So a
//! second note keeps the problems of the chart out of `Ready`, until they are fixed or the owner
//! changes `spec.jitsi`.

use std::borrow::Cow;
use std::collections::BTreeSet;

use xmpp_node_api::admin::{Jitsi, Request, call};
use xmpp_node_api::shell::word;
use xmpp_rules::Level;

use super::{Run, record};
use crate::api::{hash, to_json};
use crate::crd::JitsiSpec;
use crate::keyring::jitsi_chart::shown;
use crate::model::Problem;
use crate::model::names::APPLY_JITSI_CHART;
use crate::reconcile::{ReconcileContext, Reconciler, Result};
use crate::settings::domains::{self, Desired, Kind, Origin, field_of};
use crate::settings::level::{ClusterLevel, level};
use crate::settings::records::{JITSI_CHART, JITSI_INHERITED};

/// The most warnings about the chart's variables that a condition has.
const MAX_SHOWN_DOUBTS: usize = 10;

impl Reconciler {
    /// *Writes.* Replaces the request for Jitsi by a problem if it must wait, and keeps the notes
    /// up to date. Returns whether the installation is one of release 0.3.0 whose spec is
    /// unchanged.
    pub(super) async fn check_jitsi_change(
        &self,
        ctx: &ReconcileContext<'_>,
        desired: &mut [Desired],
    ) -> Result<bool> {
        let noted = ctx.noted(JITSI_CHART);
        let inherited = ctx.noted(JITSI_INHERITED);
        let entry = desired.iter_mut().find(|it| it.item.kind == Kind::Jitsi);
        let Some((asked, entry)) = ctx.cluster.spec.jitsi.as_ref().zip(entry) else {
            if noted.is_some() {
                self.write_note(ctx, JITSI_CHART, None).await?;
            }
            if inherited.is_some() {
                self.write_note(ctx, JITSI_INHERITED, None).await?;
            }
            return Ok(false);
        };

        let (found, absent) = chart_objects(ctx, asked);
        let is_set_up = matches!(
            record(ctx).0.get(&entry.item),
            Some(Origin::Making | Origin::Made | Origin::Found)
        );
        let is_of_0_3 = is_set_up && noted.is_none();
        let obstacle = match &noted {
            Some(noted) => noted.intersection(&absent).next().map(|it| lost(it)),
            None if is_set_up && entry.request.is_some() => unapproved(ctx, asked),
            None => None,
        };

        // Without a request, what the chart would change is not known yet.
        let is_accepted = obstacle.is_none() && !(is_of_0_3 && entry.request.is_none());
        defer_options(ctx, asked, entry);
        let waits = || {
            let jitsi = settings(entry)?;
            needs_level(ctx, jitsi)
                .or_else(|| options_need_level(ctx, jitsi))
                .or_else(|| chart_needs_level(ctx))
        };
        if let Some(problem) = obstacle.or_else(waits) {
            entry.hold_back(problem);
        }

        // This note comes first, because the other one erases the sign of release 0.3.0.
        let spec = hash(&to_json(asked));
        let first = inherited.as_ref().or_else(|| is_of_0_3.then_some(&spec));
        let first = first.filter(|_| entry.problem.is_some());
        if first != inherited.as_ref() {
            self.write_note(ctx, JITSI_INHERITED, first).await?;
        }
        if is_accepted && noted.as_ref() != Some(&found) {
            self.write_note(ctx, JITSI_CHART, Some(&found)).await?;
        }
        Ok(first == Some(&spec))
    }
}

/// Names the default of each option that the spec no longer has. The members would keep its value.
pub(super) async fn with_resets<'a>(
    run: &Run<'_>,
    request: &'a Request,
) -> Result<Cow<'a, Request>> {
    match request {
        Request::SetJitsi(jitsi) if level(run.leader) >= Level::JITSI_CHAT.0 => {
            let current = run.request(call::ShowJitsi {}).await?;
            let mut jitsi = jitsi.clone();
            jitsi.features.reset_options(&current.features);
            Ok(Cow::Owned(Request::SetJitsi(jitsi)))
        }
        _ => Ok(Cow::Borrowed(request)),
    }
}

/// *Pure.* The message of `JitsiReady` if Jitsi is configured.
pub(super) fn served(ctx: &ReconcileContext<'_>, desired: &[Desired]) -> String {
    let text = "the Jitsi domains, services and accounts are configured";
    let warning = desired
        .iter()
        .find_map(settings)
        .and_then(xmpp_jitsi::lockout);
    let mut text = warning.map_or_else(|| text.to_owned(), |it| format!("{text}, but {it}"));

    let doubts = ctx.observed.secrets.chart.read().report.doubts;
    for doubt in doubts.iter().take(MAX_SHOWN_DOUBTS) {
        text += ". Check: ";
        text += doubt;
    }
    text
}

fn settings(entry: &Desired) -> Option<&Jitsi> {
    match &entry.request {
        Some(Request::SetJitsi(jitsi)) => Some(jitsi),
        _ => None,
    }
}

/// The objects of the release that hold access rules: those that exist, and those that do not.
fn chart_objects(
    ctx: &ReconcileContext<'_>,
    asked: &JitsiSpec,
) -> (BTreeSet<String>, BTreeSet<String>) {
    let objects = asked.chart_objects();
    let read = &ctx.observed.secrets.chart.objects;
    let those = |exists: bool| {
        let objects = objects.iter().filter(|it| read.get(*it) == Some(&exists));
        objects.map(shown).collect()
    };
    (those(true), those(false))
}

fn lost(object: &str) -> Problem {
    let message = format!(
        "spec.jitsi.release: {object} of Jitsi's chart no longer exists, so its access rules are unknown: restore it with `helm upgrade`, \
         or replace release and fullname with spec.jitsi.secrets and write all settings into spec.jitsi"
    );
    Problem::new("ChartIncomplete", message)
}

fn unapproved(ctx: &ReconcileContext<'_>, asked: &JitsiSpec) -> Option<Problem> {
    let cluster = ctx.cluster;
    let names = &ctx.cluster.names;
    let is_approved = cluster
        .annotations
        .get(APPLY_JITSI_CHART)
        .is_some_and(|it| it == "true");
    let variables = domains::adopted_variables(asked, &ctx.observed.secrets);
    (!is_approved && !variables.is_empty()).then(|| {
        let message = format!(
            "spec.jitsi: this installation has run without these settings of Jitsi's chart: {}. Review them, then apply them with \
             `kubectl annotate xmc {} -n {} {APPLY_JITSI_CHART}=true`",
            variables.join(", "),
            word(names.cluster()),
            word(&names.namespace)
        );
        Problem::new("ChartNotApplied", message)
    })
}

/// Below the level of a feature, the members would refuse the whole request.
fn needs_level(ctx: &ReconcileContext<'_>, jitsi: &Jitsi) -> Option<Problem> {
    let feature = jitsi.features.needing_level_6()?;
    let level = ClusterLevel {
        names: &ctx.cluster.names,
        leader: ctx.started_leader()?,
    };

    let chart = &ctx.observed.secrets.chart;
    let of_chart = chart
        .read()
        .jitsi
        .features
        .switches()
        .contains(&(feature, true));
    let variable = xmpp_jitsi::feature_variable(&chart.variables, feature, of_chart);
    let origin = variable.map(|it| format!(" (from {it} in Jitsi's chart)"));

    let field = format!(
        "spec.jitsi.features.{}{}",
        field_of(feature),
        origin.unwrap_or_default()
    );
    level.require(&field, Level::JITSI_RULES).err()
}

/// A chart that is in force must not wait for the level.
fn defer_options(ctx: &ReconcileContext<'_>, asked: &JitsiSpec, entry: &mut Desired) {
    if let Some(leader) = ctx.started_leader()
        && let Some(Request::SetJitsi(jitsi)) = &mut entry.request
    {
        let fields = to_json(&asked.features);
        let is_named = |name: &str| !fields[&field_of(name)].is_null();
        xmpp_jitsi::defer_options(&mut jitsi.features, level(leader), is_named);
    }
}

/// Below the level of an option, the members would refuse the whole request.
fn options_need_level(ctx: &ReconcileContext<'_>, jitsi: &Jitsi) -> Option<Problem> {
    let (option, _) = jitsi.features.options().into_iter().next()?;
    let level = ClusterLevel {
        names: &ctx.cluster.names,
        leader: ctx.started_leader()?,
    };

    let field = format!(
        "spec.jitsi.features.{} (or its module in Jitsi's chart)",
        field_of(option)
    );
    level.require(&field, Level::JITSI_CHAT).err()
}

/// The members would accept the request, but not enforce a module of the chart.
fn chart_needs_level(ctx: &ReconcileContext<'_>) -> Option<Problem> {
    let report = ctx.observed.secrets.chart.read().report;
    let problem = report.validate_level(level(ctx.started_leader()?))?;
    Some(Problem::new(
        "WaitsForLevel",
        format!("spec.jitsi.release: {problem}"),
    ))
}
