//! The step *reconcile*, for `spec.domains`, `spec.roomServices` and `spec.jitsi`: sends the requests of [`crate::domains`] to the
//! leader, and removes what the operator has made and the spec no longer names.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use serde_json::json;
use xmpp_node_api::admin::{AdminError, ErrorCode, Request, Response};
use xmpp_node_api::status::NodeStatus;
use xmpp_node_client::admin::ClientError;

use super::{ReconcileContext, ReconcileError, Reconciler, Result};
use crate::api::NewEvent;
use crate::backup::Told;
use crate::domains::{self, Fault, Kind, Origin, Record, Thing, Wanted};

/// The level of a cluster from which it has all this.
pub(super) const LEVEL: u16 = 5;
/// Key of the cluster's record: the [`Record`] of domains.
const RECORD: &str = "domains";

/// Domains, room services and Jitsi after this step.
#[derive(Default)]
pub(super) struct DomainsResult {
    /// The conditions about them.
    pub(super) told: Vec<Told>,
    /// One of them was added or removed.
    pub(super) changed: bool,
}

/// The progress of one reconciliation.
#[derive(Default)]
struct Progress {
    record: Record,
    faults: Vec<(Kind, Fault)>,
    /// What was made (`true`) or removed.
    changes: Vec<(Thing, bool)>,
}

impl Reconciler {
    /// *Writes.* Brings domains, room services and Jitsi in line with the spec. The record is written before and after the requests.
    pub(super) async fn reconcile_domains(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<DomainsResult> {
        let cluster = ctx.cluster;
        let wanted = domains::wanted(&cluster.spec, &ctx.observed.secrets, ctx.now);
        let map = ctx.observed.object("ConfigMap", &cluster.names.record());
        let text = map.and_then(|map| map.0["data"][RECORD].as_str());
        let faults = wanted
            .iter()
            .filter_map(|it| Some((it.thing.kind, it.fault.clone()?)));
        let mut progress = Progress {
            record: Record::read(text.unwrap_or_default()),
            faults: faults.collect(),
            ..Progress::default()
        };
        match ctx.started_leader() {
            Some(leader) if level(leader) >= LEVEL => {
                self.change(ctx, leader, &wanted, &mut progress).await?
            }
            Some(leader) => progress
                .faults
                .extend(wanted.iter().map(|it| waits(it, leader))),
            None => {}
        }
        progress.faults.extend(
            wanted
                .iter()
                .filter_map(|it| lacks_keys(it, &ctx.view.statuses())),
        );
        let mut told = conditions(&wanted, &progress.faults, ctx.started_leader().is_some());
        if cluster.spec.jitsi.is_some() {
            let jitsi = ctx.view.leader().and_then(|it| it.jitsi.as_ref());
            told.push(domains::presence(
                &cluster.names,
                jitsi,
                &ctx.view.statuses(),
            ));
        }
        let changed = !progress.changes.is_empty();
        Ok(DomainsResult { told, changed })
    }

    async fn change(
        &self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
        wanted: &[Wanted],
        progress: &mut Progress,
    ) -> Result<()> {
        let before = progress.record.clone();
        progress.note_new(ctx, leader, wanted).await?;
        self.write_domains(ctx, &before, &progress.record).await?;
        let noted = progress.record.clone();
        let mut result = progress.remove(ctx, leader, wanted).await;
        if result.is_ok() {
            result = self.send(ctx, leader, wanted, progress).await;
        }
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
            if !before.contains(&hash)
                && let Some(refused) = refusal(ctx, leader, request).await?
            {
                let fix = refused.fix.as_ref().map(|fix| format!("; {fix}"));
                let message = format!(
                    "{}: {refused}{}",
                    one.thing.field(),
                    fix.unwrap_or_default()
                );
                progress.faults.push((one.thing.kind, ("Refused", message)));
                continue;
            }
            self.memory
                .of(ctx.cluster, |memory| memory.sent.insert(hash));
            for thing in one.things() {
                if progress.record.0.get(thing) == Some(&Origin::Making) {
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

impl Progress {
    /// Notes of each thing that the spec names for the first time whether it is there already.
    async fn note_new(
        &mut self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
        wanted: &[Wanted],
    ) -> Result<()> {
        let sent = wanted.iter().filter(|it| it.request.is_some());
        let things = sent.flat_map(Wanted::things);
        let new: Vec<&Thing> = things
            .filter(|it| !self.record.0.contains_key(it))
            .collect();
        let mut held = BTreeSet::new();
        held.extend(leader.jitsi.as_ref().map(|_| Thing::new(Kind::Jitsi, "")));
        for (kind, request) in [
            (Kind::Domain, Request::ListDomains {}),
            (Kind::RoomService, Request::ListRooms {}),
        ] {
            if !new.iter().any(|it| it.kind == kind) {
                continue;
            }
            let names: Vec<String> = match ctx.ask(&leader.name, &request).await? {
                Response::Domains(all) => all
                    .into_iter()
                    .filter(|it| it.replicated)
                    .map(|it| it.name)
                    .collect(),
                Response::Rooms(rooms) => rooms.services.into_iter().map(|it| it.domain).collect(),
                _ => Vec::new(),
            };
            held.extend(names.into_iter().map(|name| Thing { kind, name }));
        }
        for thing in new {
            let origin = if held.contains(thing) {
                Origin::Found
            } else {
                Origin::Making
            };
            self.record.0.insert(thing.clone(), origin);
        }
        Ok(())
    }

    /// Removes what the operator has made and the spec no longer names, and forgets what is not the operator's.
    async fn remove(
        &mut self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
        wanted: &[Wanted],
    ) -> Result<()> {
        let taken = domains::taken(&ctx.cluster.spec);
        let of_jitsi = leader
            .jitsi
            .as_ref()
            .map(|it| Thing::new(Kind::Domain, &it.domain));
        for (thing, origin) in self.record.0.clone() {
            // Jitsi's former domain has its turn once Jitsi has left it.
            if wanted
                .iter()
                .flat_map(Wanted::things)
                .chain(&of_jitsi)
                .any(|it| *it == thing)
            {
                continue;
            }
            if origin != Origin::Found && !taken.contains(&thing.name) {
                match refusal(ctx, leader, &thing.removal()).await? {
                    None => self.changes.push((thing.clone(), false)),
                    Some(refused) if refused.code == ErrorCode::UnknownDomain => {}
                    // The first domain has the settings of the members' files already.
                    Some(refused)
                        if refused.code == ErrorCode::Conflict
                            && thing.name == ctx.cluster.spec.domain => {}
                    Some(refused) => {
                        self.faults.push((thing.kind, stays(ctx, &thing, &refused)));
                        continue;
                    }
                }
            }
            self.record.0.remove(&thing);
        }
        Ok(())
    }
}

/// Sends a request, and returns why the leader refuses it. An error that concerns the whole cluster ends the reconciliation.
async fn refusal(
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

/// Why something stays that the spec no longer names.
fn stays(ctx: &ReconcileContext<'_>, thing: &Thing, refused: &AdminError) -> Fault {
    let what = format!("the spec no longer names {thing}, but it stays: {refused}");
    if refused.code != ErrorCode::Conflict || !refused.message.contains(" user") {
        return ("Refused", what);
    }
    let names = &ctx.cluster.names;
    let message = format!(
        "{what}; name it in spec.domains, or erase it with all its users: kubectl exec -it -n {} {} -- xmpp domain remove {} --users",
        names.namespace,
        names.pod(0),
        thing.name
    );
    ("DomainHasUsers", message)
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
        "{field}: needs level {LEVEL} of the cluster, which members of release 0.3.0 reach, and it is at level {}: {}",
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
        let message = format!("{at}.tokens: {} cannot get the keys: {fault}", node.name);
        Some((wanted.thing.kind, ("KeysUnavailable", message)))
    })
}

/// *Pure.* One condition for each kind that the spec names or that has a fault.
fn conditions(wanted: &[Wanted], faults: &[(Kind, Fault)], has_leader: bool) -> Vec<Told> {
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
                    Kind::Jitsi => {
                        "the cluster has Jitsi's domains, services and accounts".to_owned()
                    }
                    Kind::RoomService => {
                        format!("the cluster has the room services of the spec: {asked}")
                    }
                    Kind::Domain => format!("the cluster has the domains of the spec: {asked}"),
                };
                (Some(true), "Served", message)
            }
        };
        Some(Told {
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
