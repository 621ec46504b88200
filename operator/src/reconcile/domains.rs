//! The step *reconcile*, for `spec.domains`, `spec.roomServices` and `spec.jitsi`: sends the requests of [`crate::settings::domains`] to the
//! leader, and removes what the operator has made and the spec no longer names.

mod directories;
mod jitsi;
mod removal;

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use serde_json::json;
use xmpp_node_api::admin::{AdminError, ErasureTarget, ErrorCode, Request, Rooms};
use xmpp_node_api::status::NodeStatus;
use xmpp_node_client::admin::ClientError;

pub(super) use self::directories::{Trials, outgoing_ports};
use super::memory::Remembered;
use super::{ReconcileContext, ReconcileError, Reconciler, Result};
use crate::api::NewEvent;
use crate::model::Verdict;
use crate::report::is_tolerated;
use crate::settings::domains::{self, Fault, Kind, Origin, Record, Thing, Wanted};

/// The level of a cluster from which it has all this.
pub(super) const LEVEL: u16 = 5;
/// Key of the cluster's record: the [`Record`] of domains.
const RECORD: &str = "domains";

/// Domains, room services and Jitsi after this step.
#[derive(Default)]
pub(super) struct DomainsResult {
    /// The conditions about them.
    pub(super) told: Vec<Verdict>,
    /// One of them was added or removed.
    pub(super) changed: bool,
    /// The erasures that wait for the level.
    pub(super) held_back: Vec<ErasureTarget>,
    /// See [`Findings::jitsi_predates_chart`](crate::report::Findings::jitsi_predates_chart).
    pub(super) jitsi_predates_chart: bool,
}

/// The progress of one reconciliation.
#[derive(Default)]
struct Progress {
    record: Record,
    faults: Vec<(Kind, Fault)>,
    /// What was made (`true`) or removed.
    changes: Vec<(Thing, bool)>,
    held_back: Vec<ErasureTarget>,
    /// The rooms of the cluster, once they were needed.
    rooms: Option<Rooms>,
}

impl Reconciler {
    /// *Writes.* Brings domains, room services and Jitsi in line with the spec. The record is written before and after the requests.
    pub(super) async fn reconcile_domains(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<DomainsResult> {
        let cluster = ctx.cluster;
        let mut wanted = domains::wanted(&cluster.spec, &ctx.observed.secrets, ctx.now);
        let jitsi_predates_chart = self.vet_jitsi(ctx, &mut wanted).await?;
        let able_leader = ctx.started_leader().filter(|it| level(it) >= LEVEL);
        if let Some(leader) = able_leader {
            self.try_directories(ctx, leader, &mut wanted).await?;
        }
        let faults = wanted
            .iter()
            .filter_map(|it| Some((it.thing.kind, it.fault.clone()?)));
        let mut progress = Progress {
            record: record(ctx),
            faults: faults.collect(),
            ..Progress::default()
        };
        match ctx.started_leader() {
            Some(leader) if level(leader) >= LEVEL => {
                self.change(ctx, leader, &wanted, &mut progress).await?;
                if progress.faults.is_empty() {
                    self.note_directory_ports(ctx).await?;
                }
            }
            Some(leader) => progress
                .faults
                .extend(wanted.iter().map(|it| waits(it, leader))),
            None => {}
        }
        let members = ctx.view.statuses();
        for one in &wanted {
            progress.faults.extend(lacks_keys(one, &members));
            progress.faults.extend(directories::failing(one, &members));
        }
        // `Ready` goes by the first fault.
        let faults = &mut progress.faults;
        faults.sort_by_key(|(_, (reason, _))| is_tolerated(reason, jitsi_predates_chart));
        let mut told = conditions(&wanted, &progress.faults, ctx.started_leader().is_some());
        if cluster.spec.jitsi.is_some() {
            let jitsi = ctx.view.leader().and_then(|it| it.jitsi.as_ref());
            told.push(domains::presence(
                &cluster.names,
                jitsi,
                &ctx.view.statuses(),
            ));
        }
        Ok(DomainsResult {
            told,
            changed: !progress.changes.is_empty(),
            held_back: progress.held_back,
            jitsi_predates_chart,
        })
    }

    /// *Writes.* Notes that what the operator has removed may be there again.
    pub(super) async fn rewind_domains(&self, ctx: &ReconcileContext<'_>) -> Result<()> {
        let mut rewound = record(ctx);
        rewound.rewind();
        self.write_domains(ctx, &record(ctx), &rewound).await
    }

    async fn change(
        &self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
        wanted: &[Wanted],
        progress: &mut Progress,
    ) -> Result<()> {
        let before = progress.record.clone();
        let pending = ctx.pending_erasures(leader).await?;
        progress.note_new(ctx, leader, (wanted, &pending)).await?;
        let digest = Some(leader.configuration_digest.clone());
        let checked =
            |it: &mut Remembered| std::mem::replace(&mut it.removals_checked, digest.clone());
        if self.memory.of(ctx.cluster, checked) != digest {
            progress.forget_returned(ctx, leader).await?;
        }
        self.write_domains(ctx, &before, &progress.record).await?;
        let noted = progress.record.clone();
        let result = async {
            progress.put_back(ctx, leader, (wanted, &pending)).await?;
            progress.remove(ctx, leader, wanted).await?;
            self.send(ctx, leader, wanted, progress).await
        };
        let result = result.await;
        // Successful changes are recorded and reported even if a later one failed.
        self.write_domains(ctx, &noted, &progress.record).await?;
        for (thing, is_added) in &progress.changes {
            self.access
                .publish(ctx.resource, event(thing, *is_added))
                .await;
        }
        result
    }

    /// Sends the requests that the leader has not fulfilled since its configuration last changed.
    async fn send(
        &self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
        wanted: &[Wanted],
        progress: &mut Progress,
    ) -> Result<()> {
        let mut before = self
            .memory
            .of(ctx.cluster, |memory| std::mem::take(&mut memory.sent));
        // What was just removed may have taken something else with it.
        before.retain(|_| progress.changes.is_empty());
        for one in wanted {
            let Some(request) = &one.request else {
                continue;
            };
            let hash = hash(request, leader);
            if !before.contains(&hash) {
                let mut fault = progress
                    .spare_rooms(ctx, leader, &one.thing, request)
                    .await?;
                if fault.is_none() {
                    let error = refusal(ctx, leader, request).await?;
                    fault = error.map(|it| refused(&one.thing.field(), &it));
                }
                if let Some(fault) = fault {
                    progress.faults.push((one.thing.kind, fault));
                    continue;
                }
            }
            self.memory
                .of(ctx.cluster, |memory| memory.sent.insert(hash));
            for thing in one.things() {
                if let Some(Origin::Making | Origin::Restored) = progress.record.0.get(thing) {
                    progress.record.0.insert(thing.clone(), Origin::Made);
                    progress.changes.push((thing.clone(), true));
                }
            }
        }
        Ok(())
    }

    async fn write_domains(
        &self,
        ctx: &ReconcileContext<'_>,
        old: &Record,
        new: &Record,
    ) -> Result<()> {
        let names = &ctx.cluster.names;
        let map = ctx.observed.object("ConfigMap", &names.record());
        if let Some(map) = map.filter(|_| old != new) {
            let what = ("ConfigMap", names.namespace.as_str(), map.name());
            let patch = json!({ "data": { RECORD: new.text() } });
            self.access.patch(what, map.uid(), patch).await?;
        }
        Ok(())
    }
}

fn record(ctx: &ReconcileContext<'_>) -> Record {
    let map = ctx
        .observed
        .object("ConfigMap", &ctx.cluster.names.record());
    let text = map.and_then(|map| map.0["data"][RECORD].as_str());
    Record::read(text.unwrap_or_default())
}

/// Sends a request, and returns why the leader refuses it. An error that concerns the whole cluster ends the reconciliation.
pub(super) async fn refusal(
    ctx: &ReconcileContext<'_>,
    leader: &NodeStatus,
    request: &Request,
) -> Result<Option<AdminError>> {
    match ctx.ask(&leader.name, request).await {
        Ok(_) => Ok(None),
        Err(ReconcileError::Member {
            error: ClientError::Refused(refused),
            ..
        }) if !matches!(refused.code, ErrorCode::NotLeader | ErrorCode::Timeout) => {
            Ok(Some(refused))
        }
        Err(error) => Err(error),
    }
}

/// The fault of a field whose request the leader has refused.
pub(super) fn refused(field: &str, error: &AdminError) -> Fault {
    let fix = error.fix.as_ref().map(|fix| format!("; {fix}"));
    (
        "Refused",
        format!("{field}: {error}{}", fix.unwrap_or_default()),
    )
}

pub(super) fn level(leader: &NodeStatus) -> u16 {
    leader.level.as_ref().map_or(0, |level| level.current)
}

fn waits(wanted: &Wanted, leader: &NodeStatus) -> (Kind, Fault) {
    (
        wanted.thing.kind,
        needs_level(&wanted.thing.field(), leader),
    )
}

/// The fault of a field that the level of the cluster does not allow yet.
pub(super) fn needs_level(field: &str, leader: &NodeStatus) -> Fault {
    let blocked = leader.level.as_ref().map(|it| it.blocked_by.join("; "));
    let why = blocked.filter(|it| !it.is_empty());
    let message = format!(
        "{field}: requires cluster level {LEVEL} (release 0.3.0), but the cluster is at level {}: {}",
        level(leader),
        why.as_deref().unwrap_or("see `xmpp cluster level`")
    );
    ("WaitsForLevel", message)
}

/// The fault of a member that cannot get the keys of tokens from their URL.
fn lacks_keys(wanted: &Wanted, members: &[&NodeStatus]) -> Option<(Kind, Fault)> {
    let domain = wanted.things().find(|it| it.kind == Kind::Domain)?;
    members.iter().find_map(|node| {
        let status = node.domains.iter().find(|it| it.name == domain.name)?;
        let (at, fault) = (wanted.thing.field(), status.keys_fault.as_ref()?);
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

fn event(thing: &Thing, is_added: bool) -> NewEvent {
    let (change, what) = if is_added {
        ("Added", "now")
    } else {
        ("Removed", "no longer")
    };
    NewEvent {
        warning: false,
        reason: format!("{:?}{change}", thing.kind),
        subject: thing.name.clone(),
        note: format!("the cluster {what} serves {thing}"),
    }
}

/// A hash of a request, and of the leader's configuration.
fn hash(request: &Request, leader: &NodeStatus) -> u64 {
    let mut hasher = DefaultHasher::new();
    let state = (&leader.configuration_digest, leader.jitsi.is_some());
    json!((request, state)).to_string().hash(&mut hasher);
    hasher.finish()
}
