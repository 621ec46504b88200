//! `spec.domains`, `spec.roomServices` and `spec.jitsi`: sends the requests of
//! [`crate::settings::domains`], and removes what the operator has made and the spec no longer
//! names.

mod directories;
mod jitsi;
mod reach;
mod removal;
mod self_service;

use std::collections::BTreeMap;

use xmpp_node_api::admin::{DomainStatus, Rooms};
use xmpp_node_api::status::NodeStatus;
use xmpp_rules::Level;

pub(in crate::reconcile) use self::directories::Trials;
use super::run::refused;
use super::{Results, Run, Setting, State};
use crate::api::NewEvent;
use crate::model::grace::Grace;
use crate::model::{Problem, Verdict};
use crate::reconcile::{ReconcileContext, Reconciler, Result};
use crate::report::is_tolerated;
use crate::settings::domains::{self, Desired, Item, Kind, Origin, Record};
use crate::settings::grants::Grants;
use crate::settings::records::{CEDED_DOMAINS, DOMAINS};

pub(super) struct Domains {
    desired: Vec<Desired>,
    /// The problems of the entries that list removed users.
    withheld: Vec<(Kind, Problem)>,
    jitsi_predates_chart: bool,
    progress: Progress,
}

/// The progress of one reconciliation.
struct Progress {
    record: Record,
    /// The entries that the operator has made, and whose domain `spec.rooms` or `spec.jitsi` has
    /// taken over within the grace period, each with that time.
    ceded: BTreeMap<String, String>,
    problems: Vec<(Kind, Problem)>,
    /// The rooms of the cluster, once they were needed.
    rooms: Option<Rooms>,
}

impl Domains {
    /// *Writes* the notes about Jitsi's chart, which do not wait for a leader.
    pub(super) async fn read(
        reconciler: &Reconciler,
        ctx: &ReconcileContext<'_>,
        grants: &Grants,
    ) -> Result<Self> {
        let spec = &ctx.cluster.spec;
        let mut desired = domains::desired(spec, &ctx.observed.secrets, ctx.now);
        let jitsi_predates_chart = reconciler.check_jitsi_change(ctx, &mut desired).await?;
        let withheld = desired.iter_mut().filter_map(|it| {
            let problem = grants.withhold_from(&it.item.field(), it.request.as_mut()?)?;
            Some((it.item.kind, problem))
        });
        let withheld = withheld.collect();

        let mut ceded = ctx.noted(CEDED_DOMAINS).unwrap_or_default();
        let is_recent = |since| !Grace::of(spec).has_ended(since, ctx.now);
        ceded.retain(|_, since| since.parse().is_ok_and(is_recent));
        let progress = Progress {
            record: record(ctx),
            ceded,
            problems: Vec::new(),
            rooms: None,
        };
        Ok(Self {
            desired,
            withheld,
            jitsi_predates_chart,
            progress,
        })
    }
}

impl Setting for Domains {
    const NAME: &str = "domains";
    const LEVEL: Level = Level::DOMAINS;

    /// Directories fail and recover without any change of the inputs.
    fn inputs(&self, _: &ReconcileContext<'_>, _: &NodeStatus) -> Option<u64> {
        None
    }

    async fn apply(&mut self, run: &mut Run<'_>) -> Result<()> {
        let ctx = run.ctx;
        let leader = run.leader;
        let desired = &mut self.desired;
        let progress = &mut self.progress;
        for one in desired.iter_mut() {
            one.fit_level(run.level());
            reach::fit_level(run, one);
        }
        run.reconciler.try_directories(ctx, leader, desired).await?;

        let pending = ctx.pending_erasures(leader).await?;
        progress.note_new(run, desired, &pending).await?;
        if !run.remembers("configuration", &leader.configuration_digest) {
            run.slots.clear();
            progress.forget_returned(run).await?;
        }
        progress.write(run).await?;

        let result = async {
            progress.put_back(run, desired, &pending).await?;
            progress.remove(run, desired).await?;
            progress.send(run, desired).await?;
            progress.set_fields(run).await
        };
        let result = result.await;
        // Successful changes are recorded even if a later one failed.
        progress.write(run).await?;
        result?;

        run.remember("configuration", &leader.configuration_digest);
        if progress.problems.is_empty() && desired.iter().all(|it| it.problem.is_none()) {
            directories::note_destinations(run).await?;
        }
        Ok(())
    }

    fn report(self, ctx: &ReconcileContext<'_>, state: State<'_>, results: &mut Results) {
        let desired = &self.desired;
        let members = ctx.view.statuses();
        let own = desired
            .iter()
            .filter_map(|it| Some((it.item.kind, it.problem.clone()?)));
        let mut problems: Vec<_> = own.chain(self.progress.problems).collect();
        for Desired { item, .. } in desired {
            match &state {
                State::TooEarly(level) => {
                    problems.push((item.kind, level.too_low(&item.field(), Self::LEVEL)));
                }
                State::Failed(problem) => problems.push((item.kind, problem.clone())),
                State::NoLeader | State::Changed | State::Unchanged => {}
            }
        }

        for one in desired {
            problems.extend(lacks_keys(one, &members));
            problems.extend(directories::failing(one, &members));
        }
        problems.extend(lacks_client_keys(&members));
        problems.extend(self.withheld);

        // `Ready` goes by the first problem.
        problems.sort_by_key(|(_, it)| is_tolerated(it.reason, self.jitsi_predates_chart));
        let has_leader = !matches!(state, State::NoLeader);
        results
            .conditions
            .extend(conditions(ctx, desired, &problems, has_leader));
        results.jitsi_predates_chart = self.jitsi_predates_chart;

        if ctx.cluster.spec.jitsi.is_some() {
            let jitsi = ctx.view.leader().and_then(|it| it.jitsi.as_ref());
            let presence = domains::presence(&ctx.cluster.names, jitsi, &members);
            results.conditions.push(presence);
        }
    }
}

impl Progress {
    /// Sends the requests that the leader has not fulfilled since its configuration last changed.
    async fn send(&mut self, run: &mut Run<'_>, desired: &[Desired]) -> Result<()> {
        // What was just removed may have taken something else with it.
        if run.changed {
            run.slots.clear();
        }

        for one in desired {
            let Some(request) = &one.request else {
                continue;
            };
            let field = one.item.field();
            let sent = (request, run.leader.jitsi.is_some());
            if !run.remembers(&field, &sent) {
                let mut problem = self.spare_rooms(run, &one.item, request).await?;
                if problem.is_none() {
                    let request = jitsi::with_resets(run, request).await?;
                    problem = run.refusal(&request).await?.map(|it| refused(&field, &it));
                }
                if let Some(problem) = problem {
                    self.problems.push((one.item.kind, problem));
                    continue;
                }
                run.remember(&field, &sent);
            }

            for item in one.items() {
                if let Some(Origin::Making | Origin::Restored) = self.record.0.get(item) {
                    self.record.0.insert(item.clone(), Origin::Made);
                    announce(run, item, true);
                }
            }
        }
        Ok(())
    }

    /// Sets the fields that have their own requests, also in entries that have other problems.
    async fn set_fields(&mut self, run: &mut Run<'_>) -> Result<()> {
        let result = async {
            reach::apply(run, &self.record).await?;
            self_service::apply(run, &self.record).await
        };
        let result = result.await;

        // The problems of these fields concern neither room services nor Jitsi.
        let problems = run.problems.drain(..);
        self.problems.extend(problems.map(|it| (Kind::Domain, it)));
        result
    }

    async fn write(&self, run: &mut Run<'_>) -> Result<()> {
        run.note_unless_empty(CEDED_DOMAINS, &self.ceded).await?;
        run.note_unless_empty(DOMAINS, &self.record).await
    }
}

/// A record that cannot be read is empty, so that nothing is removed.
fn record(ctx: &ReconcileContext<'_>) -> Record {
    ctx.noted(DOMAINS).unwrap_or_default()
}

/// Whether a domain is in service, or may return because its erasure is pending.
fn may_exist(name: &str, actual: &[DomainStatus], record: &Record) -> bool {
    actual.iter().any(|it| it.name == name) || record.0.contains_key(&Item::new(Kind::Domain, name))
}

/// The problem of a member that cannot get the keys of tokens from their URL.
fn lacks_keys(desired: &Desired, members: &[&NodeStatus]) -> Option<(Kind, Problem)> {
    let domain = desired.items().find(|it| it.kind == Kind::Domain)?;
    let field = format!("{}.tokens", desired.item.field());
    let uses_field = |it: &DomainStatus| it.name == domain.name && !it.anonymous_from_file;
    Some((
        desired.item.kind,
        keys_problem(&field, members, uses_field)?,
    ))
}

/// The problem of a member that cannot get the keys for the tokens in its configuration file.
fn lacks_client_keys(members: &[&NodeStatus]) -> Option<(Kind, Problem)> {
    let problem = keys_problem("spec.clients.token", members, |it| it.anonymous_from_file)?;
    Some((Kind::Domain, problem))
}

fn keys_problem(
    field: &str,
    members: &[&NodeStatus],
    uses_field: impl Fn(&DomainStatus) -> bool,
) -> Option<Problem> {
    members.iter().find_map(|node| {
        let status = node.domains.iter().find(|it| uses_field(it))?;
        let problem = status.keys_fault.as_ref()?;
        let message = format!(
            "{field}: {} cannot fetch the token verification keys: {problem}",
            node.name
        );
        Some(Problem::new("KeysUnavailable", message))
    })
}

/// *Pure.* One condition for each kind that the spec names or that has a problem.
fn conditions(
    ctx: &ReconcileContext<'_>,
    desired: &[Desired],
    problems: &[(Kind, Problem)],
    has_leader: bool,
) -> Vec<Verdict> {
    let verdict = |kind: Kind| {
        let asked = desired.iter().filter(|it| it.item.kind == kind).count();
        let mut problems = problems.iter().filter(|(of, _)| *of == kind);
        let (holds, reason, message) = match (problems.next(), problems.count()) {
            (Some((_, it)), 0) => (Some(false), it.reason, it.message.clone()),
            (Some((_, it)), more) => (
                Some(false),
                it.reason,
                format!("{} (and {more} more)", it.message),
            ),
            (None, _) if asked == 0 => return None,
            (None, _) if !has_leader => (None, "NoQuorum", "the cluster has no leader".to_owned()),
            (None, _) => {
                let message = match kind {
                    Kind::Jitsi => jitsi::served(ctx, desired),
                    Kind::RoomService => {
                        format!("the room services in the spec are configured: {asked}")
                    }
                    Kind::Domain => format!("the domains in the spec are configured: {asked}"),
                };
                (Some(true), "Served", message)
            }
        };
        Some(Verdict {
            kind: kind.condition(),
            holds,
            reason: reason.to_owned(),
            message,
        })
    };

    [Kind::Jitsi, Kind::RoomService, Kind::Domain]
        .into_iter()
        .filter_map(verdict)
        .collect()
}

fn announce(run: &mut Run<'_>, item: &Item, is_added: bool) {
    let (change, what) = if is_added {
        ("Added", "now")
    } else {
        ("Removed", "no longer")
    };
    run.changed = true;
    run.events.push(NewEvent {
        warning: false,
        reason: format!("{:?}{change}", item.kind),
        subject: item.name.clone(),
        note: format!("the cluster {what} serves {item}"),
    });
}
