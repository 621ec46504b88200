//! `spec.domains`, `spec.roomServices` and `spec.jitsi`: sends the requests of
//! [`crate::settings::domains`], and removes what the operator has made and the spec no longer
//! names.

mod directories;
mod jitsi;
mod removal;

use std::collections::BTreeMap;

use xmpp_core::router::Level;
use xmpp_node_api::admin::Rooms;
use xmpp_node_api::status::NodeStatus;

pub(in crate::reconcile) use self::directories::{Trials, outgoing_ports};
use super::run::refused;
use super::{Results, Run, Setting, State, level, needs_level};
use crate::api::NewEvent;
use crate::model::Verdict;
use crate::model::grace::Grace;
use crate::reconcile::{ReconcileContext, Reconciler, Result};
use crate::report::is_tolerated;
use crate::settings::domains::{self, Fault, Kind, Origin, Record, Thing, Wanted};
use crate::settings::grants::Grants;

/// Key of the cluster's record: the [`Record`] of domains.
const RECORD: &str = "domains";
/// Key of the cluster's record: [`Progress::ceded`].
const CEDED: &str = "cededDomains";

pub(super) struct Domains {
    wanted: Vec<Wanted>,
    /// The faults of the entries that list removed users.
    withheld: Vec<(Kind, Fault)>,
    jitsi_predates_chart: bool,
    progress: Progress,
}

/// The progress of one reconciliation.
struct Progress {
    record: Record,
    /// The entries that the operator has made, and whose domain `spec.rooms` or `spec.jitsi` has
    /// taken over within the grace period, each with that time.
    ceded: BTreeMap<String, String>,
    faults: Vec<(Kind, Fault)>,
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
        let mut wanted = domains::wanted(spec, &ctx.observed.secrets, ctx.now);
        let jitsi_predates_chart = reconciler.vet_jitsi(ctx, &mut wanted).await?;
        let withheld = wanted.iter_mut().filter_map(|it| {
            let fault = grants.withhold_from(&it.thing.field(), it.request.as_mut()?)?;
            Some((it.thing.kind, fault))
        });
        let withheld = withheld.collect();

        let mut ceded: BTreeMap<String, String> = ctx.noted(CEDED).unwrap_or_default();
        let is_recent = |since| !Grace::of(spec).has_ended(since, ctx.now);
        ceded.retain(|_, since| since.parse().is_ok_and(is_recent));
        let progress = Progress {
            record: record(ctx),
            ceded,
            faults: Vec::new(),
            rooms: None,
        };
        Ok(Self {
            wanted,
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
        let wanted = &mut self.wanted;
        let progress = &mut self.progress;
        for one in wanted.iter_mut() {
            one.fit_level(level(leader));
        }
        run.reconciler.try_directories(ctx, leader, wanted).await?;

        let pending = ctx.pending_erasures(leader).await?;
        progress.note_new(run, wanted, &pending).await?;
        if !run.remembers("configuration", &leader.configuration_digest) {
            run.slots.clear();
            progress.forget_returned(run).await?;
        }
        progress.write(run).await?;

        let result = async {
            progress.put_back(run, wanted, &pending).await?;
            progress.remove(run, wanted).await?;
            progress.send(run, wanted).await
        };
        let result = result.await;
        // Successful changes are recorded even if a later one failed.
        progress.write(run).await?;
        result?;

        run.remember("configuration", &leader.configuration_digest);
        if progress.faults.is_empty() && wanted.iter().all(|it| it.fault.is_none()) {
            run.reconciler.note_directory_ports(ctx).await?;
        }
        Ok(())
    }

    fn report(self, ctx: &ReconcileContext<'_>, state: State<'_>, results: &mut Results) {
        let wanted = &self.wanted;
        let members = ctx.view.statuses();
        let own = wanted
            .iter()
            .filter_map(|it| Some((it.thing.kind, it.fault.clone()?)));
        let mut faults: Vec<_> = own.chain(self.progress.faults).collect();
        for Wanted { thing, .. } in wanted {
            match &state {
                State::TooEarly(leader) => {
                    faults.push((thing.kind, needs_level(&thing.field(), leader)))
                }
                State::Failed(fault) => faults.push((thing.kind, fault.clone())),
                State::NoLeader | State::Changed | State::Unchanged => {}
            }
        }
        for one in wanted {
            faults.extend(lacks_keys(one, &members));
            faults.extend(directories::failing(one, &members));
        }
        faults.extend(self.withheld);

        // `Ready` goes by the first fault.
        faults.sort_by_key(|(_, (reason, _))| is_tolerated(reason, self.jitsi_predates_chart));
        let has_leader = !matches!(state, State::NoLeader);
        results
            .conditions
            .extend(conditions(wanted, &faults, has_leader));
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
    async fn send(&mut self, run: &mut Run<'_>, wanted: &[Wanted]) -> Result<()> {
        // What was just removed may have taken something else with it.
        if run.changed {
            run.slots.clear();
        }

        for one in wanted {
            let Some(request) = &one.request else {
                continue;
            };
            let field = one.thing.field();
            let sent = (request, run.leader.jitsi.is_some());
            if !run.remembers(&field, &sent) {
                let mut fault = self.spare_rooms(run, &one.thing, request).await?;
                if fault.is_none() {
                    fault = run.refusal(request).await?.map(|it| refused(&field, &it));
                }
                if let Some(fault) = fault {
                    self.faults.push((one.thing.kind, fault));
                    continue;
                }
                run.remember(&field, &sent);
            }

            for thing in one.things() {
                if let Some(Origin::Making | Origin::Restored) = self.record.0.get(thing) {
                    self.record.0.insert(thing.clone(), Origin::Made);
                    announce(run, thing, true);
                }
            }
        }
        Ok(())
    }

    async fn write(&self, run: &mut Run<'_>) -> Result<()> {
        let Self { record, ceded, .. } = self;
        run.note(CEDED, (!ceded.is_empty()).then_some(ceded))
            .await?;
        run.note(RECORD, (!record.0.is_empty()).then_some(record))
            .await
    }
}

impl Reconciler {
    /// *Writes.* Notes that what the operator has removed may be there again.
    pub(in crate::reconcile) async fn rewind_domains(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<()> {
        let mut rewound = record(ctx);
        rewound.rewind();
        if rewound != record(ctx) {
            self.write_note(ctx, RECORD, Some(&rewound)).await?;
        }
        Ok(())
    }
}

/// A record that cannot be read is empty, so that nothing is removed.
fn record(ctx: &ReconcileContext<'_>) -> Record {
    ctx.noted(RECORD).unwrap_or_default()
}

/// The fault of a member that cannot get the keys of tokens from their URL.
fn lacks_keys(wanted: &Wanted, members: &[&NodeStatus]) -> Option<(Kind, Fault)> {
    let domain = wanted.things().find(|it| it.kind == Kind::Domain)?;
    members.iter().find_map(|node| {
        let status = node.domains.iter().find(|it| it.name == domain.name)?;
        let at = wanted.thing.field();
        let fault = status.keys_fault.as_ref()?;
        let message = format!(
            "{at}.tokens: {} cannot fetch the token verification keys: {fault}",
            node.name
        );
        Some((wanted.thing.kind, ("KeysUnavailable", message)))
    })
}

/// *Pure.* One condition for each kind that the spec names or that has a fault.
fn conditions(wanted: &[Wanted], faults: &[(Kind, Fault)], has_leader: bool) -> Vec<Verdict> {
    let told = |kind: Kind| {
        let asked = wanted.iter().filter(|it| it.thing.kind == kind).count();
        let mut faults = faults.iter().filter(|(of, _)| *of == kind);
        let (holds, reason, message) = match (faults.next(), faults.count()) {
            (Some((_, (reason, message))), 0) => (Some(false), *reason, message.clone()),
            (Some((_, (reason, message))), more) => {
                (Some(false), *reason, format!("{message} (and {more} more)"))
            }
            (None, _) if asked == 0 => return None,
            (None, _) if !has_leader => (None, "NoQuorum", "the cluster has no leader".to_owned()),
            (None, _) => {
                let message = match kind {
                    Kind::Jitsi => jitsi::served(wanted),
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
        .filter_map(told)
        .collect()
}

fn announce(run: &mut Run<'_>, thing: &Thing, is_added: bool) {
    let (change, what) = if is_added {
        ("Added", "now")
    } else {
        ("Removed", "no longer")
    };
    run.changed = true;
    run.events.push(NewEvent {
        warning: false,
        reason: format!("{:?}{change}", thing.kind),
        subject: thing.name.clone(),
        note: format!("the cluster {what} serves {thing}"),
    });
}
