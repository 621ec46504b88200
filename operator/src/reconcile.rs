//! One reconciliation of one `XmppCluster`: from the manifest to running members, one safe step at
//! a time.
//!
//! [`Reconciler::run`] runs a reconciliation. These are its phases and steps, in their order. A
//! module is in the folder of its phase, unless its path begins with `crate` or `reconcile`. A step
//! with *ends* in the last column ends the reconciliation if it has changed what was read. That
//! reconciliation reports no status, and the next one follows soon.
//!
//! | Phase | Step | Module | Does | Result |
//! |---|---|---|---|---|
//! | `prepare` | trace | `gaps` | *writes* the annotation by which pruned fields of the spec are found | |
//! | | observe | [`crate::observe`] | *reads* the cluster's objects and Secrets; twice while the cluster goes back to a backup | [`Observed`] |
//! | | separate | `copies` | *writes* the origin of a restored copy, and discards its internal CA | *ends* |
//! | | create | `create` | *writes* the cluster's id, CAs and generated secrets, if they are missing | *ends* |
//! | `decide` | ask | `contact`, [`crate::members`] | *reads* the status of each member | `Answers` |
//! | | judge | [`crate::members::view`] | *pure*: the state of each member and its pod | [`View`] |
//! | | complete | `contact`, `zones`, [`crate::backup`] | *reads* the Jobs of backups and what survivors have; adds zones, restores, survivors, the obstacles of a copy and earlier failures to the view | changes `View` |
//! | | decide | `drills` | *writes* whether a restore is a drill, or notes what that decision waits for | *ends*, or changes `View` |
//! | | go back | `reconcile::going_back` | *reads* how far the cluster has gone back to a backup | changes `View` |
//! | | recall | `write::objects::revisions` | *reads* the working revision of the pods | [`Revisions`]; changes `View` |
//! | | plan | [`crate::plan`] | *pure*: the one next step | [`Plan`](crate::model::Plan) |
//! | `align` | align | `timeline` | *writes* the operator's records, or their copy in the data, if they differ | *ends* |
//! | | fill | `restored` | *writes* lost Secrets with the values of a restored backup; until then, the plan may have to wait | *ends*, or changes `Plan` |
//! | `write` | label | `disruption` | *writes* the label that assigns each pod to a PodDisruptionBudget | |
//! | | build | `objects::build` | computes all objects that there should be, and takes or releases the [`UpdateLock`] | objects |
//! | | revise | `objects::revisions` | *reads* whether the pods of an update, and those of the working revision, could start; gives the objects the one that is offered | changes objects |
//! | | signal | `signals` | adds the requests to hold logins and to start together; *writes* the end of the hold after the settings | objects; changes `Plan` |
//! | | retain | `objects::retention` | *writes* owners of objects that must last, and records the cluster's id, domain, image and level | [`Done`] |
//! | | apply | `objects::{templates, node_ports, apply}` | *writes* the built objects, **the StatefulSet included** | `Done` |
//! | | clean up | `objects::{volumes, unused, trust}` | *writes*: deletes a StatefulSet whose template of PVCs is outdated, PVCs that never got a volume, and unneeded objects; corrects CAs and URLs in Secrets | `Done` |
//! | | grow | `objects::volumes` | *writes* the size of PVCs | `Done` |
//! | | reconcile | `bridges`, `settings`, `backups`, `integrations`, `proxy` | *writes* bridges and then all settings, to the leader; the schedule of backups; objects for other controllers; and the proxy for Jitsi | `Done` |
//! | | take | `step` | *writes* the step of the plan, such as one change of the membership, the leadership or a pod | `Done`; changes `Plan` |
//! | | finish | `objects::trust`, `reconcile::going_back` | *writes* a new CA into the remaining Secrets, and the end of going back | `Done` |
//! | `report` | look up | [`crate::report::dns`] | *reads* the SRV records, if nothing else is to be done | `DnsFinding` |
//! | | conclude | `conclude` | *pure*: everything that is wrong | [`Findings`](crate::report::Findings) |
//! | | report | `reconcile::report` | *writes* status and events | |
//! | | requeue | `requeue`, `fingerprint` | *pure*: when the next reconciliation is due | [`Outcome`] |
//!
//! The other modules serve several phases: `done`, `error`, `going_back`, `memory`, `notes` and
//! `requests`. A module of a phase also has the rest of its topic, such as its condition.
//!
//! The view is final only at *plan*. An error skips the remaining steps, and the status reports it
//! unless it is a race. A changed domain is such an error, and so is a paused cluster without a
//! record. The header of `write` says which of its steps are skipped, for example while
//! `spec.paused` is true. A paused cluster also skips *separate*, *create*, *decide*, *align* and
//! *fill*.
//!
//! A reconciliation may end after any write, and the next one goes on from what it then finds. At
//! most one step that cannot be undone is taken, and none in a reconciliation that has just changed
//! an object on which the plan was based. What the API server refuses, or what cannot be built from
//! the spec, holds back only what depends on it: the reconciliation goes on, and reports it.

use std::collections::BTreeSet;

use jiff::Timestamp;
use xmpp_node_api::status::NodeStatus;

use crate::api::{Access, BridgeCache, BridgeScope};
use crate::backup::{self, BackupJobs, recovery, restoring};
use crate::crd::XmppCluster;
use crate::keyring::Keyring;
use crate::members::Members;
use crate::members::view::{View, judge};
use crate::metrics::Metrics;
use crate::model::cluster::Cluster;
use crate::model::{Problem, Verdict};
use crate::model::{Record, Step};
use crate::observe::Observed;
use crate::plan::origin::origin;
use crate::plan::plan;
use crate::plan::revision::{Revision, Revisions};
use crate::plan::update::Update;
use crate::report::dns::Dns;

mod align;
mod decide;
mod done;
mod error;
mod going_back;
mod memory;
mod notes;
mod prepare;
mod report;
mod requests;
#[cfg(test)]
mod tests;
mod write;

use self::align::{restored, timeline};
use self::decide::contact;
pub use self::error::ReconcileError;
use self::memory::Memory;
use self::report::conclude::conclude;
pub use self::report::fingerprint::fingerprint;
use self::report::requeue::requeue;
use self::write::bridges::BridgesResult;
use self::write::integrations::IntegrationsResult;
use self::write::objects::apply::Applied;
use self::write::objects::revisions::await_certificate;
pub use self::write::objects::update_lock::UpdateLock;
use self::write::{settings, signals};

/// The result of a step.
type Result<T, E = ReconcileError> = std::result::Result<T, E>;

/// Reconciles the clusters of a namespace.
pub struct Reconciler {
    /// The client of the API server.
    pub access: Access,
    /// The operator's metrics.
    pub metrics: Metrics,
    /// The `XmppBridge`s that the operator watches; at first none.
    pub bridges: BridgeCache,
    /// Which of their namespaces it serves; `None` stands for all.
    pub bridge_scope: Option<BridgeScope>,
    /// The namespaces in which to look for the original of a backup; `None` stands for all.
    pub namespaces: Vec<Option<String>>,
    dns: Dns,
    memory: Memory,
    update_lock: UpdateLock,
}

/// Everything that one reconciliation has read, for all its later steps. No step changes it.
struct ReconcileContext<'a> {
    access: &'a Access,
    /// The resource as the API server has it, with its last status.
    resource: &'a XmppCluster,
    cluster: &'a Cluster,
    observed: Observed,
    backup_jobs: BackupJobs,
    going_back: backup::going_back::Progress,
    keyring: Keyring,
    members: Members,
    view: View,
    revisions: Revisions,
    /// The only field that a step sets: `timeline`, before all steps that use the records.
    records: timeline::RecordState,
    now: Timestamp,
}

/// The results of the writing steps of one reconciliation.
#[derive(Default)]
struct Done {
    applied: Applied,
    /// The first thing that was refused: a reason in one word, and a message.
    refused: Option<(String, String)>,
    /// A claim that the API server does not let grow.
    volumes: Option<Problem>,
    bridges: BridgesResult,
    settings: settings::Results,
    integrations: IntegrationsResult,
    /// The condition of the proxy for Jitsi.
    proxy: Option<Verdict>,
    /// What the API server refused of the objects for backups.
    backups: backup::Refusals,
    /// The plan's step was taken.
    step: bool,
    /// The update that waits for the owner, if the objects were built.
    update: Option<Option<Update>>,
    /// The pods that do not have the newest revision.
    lagging: Vec<String>,
    /// The objects that the revisions of an update need, by kind and name.
    needed: BTreeSet<(&'static str, String)>,
}

/// The result of a reconciliation, for the controller.
#[derive(Debug)]
pub struct Outcome {
    /// When the next reconciliation is due.
    pub requeue: Requeue,
    /// Something that the resource asks for was refused.
    pub refused: bool,
    /// The members, so that the controller can ask them between reconciliations.
    pub members: Option<Members>,
    /// The [`fingerprint()`] of the members' answers.
    pub fingerprint: u64,
    /// The objects of Jitsi's chart, and those for the pods of an update, that were looked for.
    /// The controller must watch them too.
    pub followed: BTreeSet<crate::keyring::jitsi_chart::Name>,
}

/// When the next reconciliation is due, if nothing happens before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Requeue {
    /// A step was taken, or a member is about to answer: the next step is due soon.
    Soon,
    /// The cluster waits for something that causes a reconciliation by itself when it happens.
    Later,
    /// Something outside the cluster is wrong, and causes no reconciliation when it is corrected.
    Slowly,
    /// The cluster is as desired.
    Rest,
}

impl Reconciler {
    /// A reconciler that remembers nothing yet. All reconcilers of a process share `update_lock`.
    pub const fn new(access: Access, metrics: Metrics, dns: Dns, update_lock: UpdateLock) -> Self {
        Self {
            access,
            metrics,
            bridges: BridgeCache(Vec::new()),
            bridge_scope: None,
            dns,
            namespaces: Vec::new(),
            memory: Memory::new(),
            update_lock,
        }
    }

    /// Forgets the clusters of a namespace, or of all, except those with these unique ids.
    pub fn keep_only(&self, namespace: Option<&str>, uids: &BTreeSet<String>) {
        self.update_lock.keep_only(namespace, uids);
        self.memory.keep_only(uids);
        self.metrics.status.keep_only(namespace, uids);
        self.metrics
            .conditions
            .refresh(namespace, uids, &self.bridges.all());
    }

    /// Runs one reconciliation. If it fails, the resource's status says so.
    ///
    /// # Errors
    /// [`ReconcileError`]. A race is an error too, but is not reported.
    pub async fn run(&self, resource: &XmppCluster, cluster: &Cluster) -> Result<Outcome> {
        let outcome = self.try_run(resource, cluster).await;
        if let Err(error) = &outcome
            && !error.is_race()
        {
            self.report_failure(resource, cluster, error).await;
        }
        outcome
    }

    async fn try_run(&self, resource: &XmppCluster, cluster: &Cluster) -> Result<Outcome> {
        self.trace_fields(resource, cluster).await?;

        let now = Timestamp::now();
        let (cluster, observed) = Box::pin(self.observe_pinned(cluster)).await?;
        let cluster = &cluster;
        if let Some(message) = observed.domain_mismatch(cluster) {
            return Err(ReconcileError::DomainMismatch(message));
        }

        let cluster = &cluster.with_origin(origin(resource, cluster, &observed));
        if self.separate(resource, cluster, &observed).await? {
            return Ok(Outcome::incomplete());
        }

        let mut done = Done::default();
        if self
            .create_missing(cluster, &observed, now, &mut done)
            .await?
        {
            return Ok(Outcome::incomplete());
        }
        if cluster.spec.paused && observed.record(cluster).is_none() {
            return Err(ReconcileError::Paused);
        }

        let mut keyring = Keyring::load(cluster, &observed.secrets)?;
        let members = self.contact(cluster, &observed, &keyring, now).await?;
        let answers = members.statuses().await;

        let mut view = judge(cluster, &observed, &answers, now);
        contact::explain_silence(&mut view, &keyring);
        self.find_zones(cluster, &observed, &mut view).await;
        keyring.fleet = contact::fleet(&view, &members);
        let backup_jobs = backup::observe(&self.access, cluster).await?;
        let secrets = &observed.secrets;
        view.restoring = restoring::progress(cluster, &backup_jobs, secrets, &view.record, now);
        view.surviving = recovery::ask(cluster, &members, &view).await;
        view.copy_waits = crate::plan::copies::obstacle(cluster, &observed, &view);
        view.failures = self.memory.of(cluster, |memory| memory.failures.clone());
        if self
            .decide_drill(cluster, &observed, &backup_jobs, &mut view)
            .await?
        {
            return Ok(Outcome::incomplete());
        }

        let revisions = self
            .find_revisions(cluster, &observed, &view, &mut done)
            .await?;
        let of_jobs = Box::new(cluster.with_image(revisions.image_after_failure()));
        let going_back = self
            .judge_going_back(resource, &of_jobs, &observed, &backup_jobs, &view)
            .await?;
        view.going_back.clone_from(&going_back.next);
        view.is_replaced = going_back.stops_pods;

        let present = observed.stateful_set(cluster).map(Revision::id_of);
        revisions.restrain(&mut view, present.as_deref());
        await_certificate(cluster, &observed, &revisions, &mut view, now);

        let plan = plan(&cluster.names, &view);
        let mut ctx = ReconcileContext {
            access: &self.access,
            resource,
            cluster,
            observed,
            backup_jobs,
            going_back,
            keyring,
            members,
            view,
            revisions,
            records: timeline::RecordState::Unchecked,
            now,
        };

        if !cluster.spec.paused && self.align_records(&mut ctx, &plan, &mut done).await? {
            return Ok(Outcome::incomplete());
        }

        if Box::pin(self.fill_secrets(&ctx, &plan, &mut done)).await? {
            return Ok(Outcome::incomplete());
        }

        let plan = signals::guard(&ctx, restored::hold(&ctx, plan));
        let plan = self.write(&ctx, plan, &mut done).await?;
        done.note(self.publish_trust(&ctx).await)?;
        done.note(self.go_back_without_step(&ctx).await)?;

        let changed = done.changed();
        let dns = if !changed && plan.step == Step::Rest {
            Some(self.look_up(&ctx).await)
        } else {
            None
        };
        let mut followed = std::mem::take(&mut done.needed);
        followed.extend(ctx.observed.secrets.chart.objects.keys().cloned());
        let findings = conclude(&ctx, &plan, done, dns);
        let complete = self.report(&ctx, &findings).await?;

        Ok(Outcome {
            requeue: requeue(&findings, changed, complete),
            refused: findings.refused_object.is_some(),
            fingerprint: fingerprint(&answers),
            followed,
            members: Some(ctx.members),
        })
    }
}

impl ReconcileContext<'_> {
    /// Whether an operator has already reconciled the present spec.
    fn spec_was_seen(&self) -> bool {
        let status = self.resource.status.as_ref();
        status.and_then(|it| it.observed_generation) == Some(self.cluster.generation)
    }

    /// The leader's status, once the cluster has been started and the operator's records fit its
    /// data: only then may bridges and settings change.
    fn started_leader(&self) -> Option<&NodeStatus> {
        let started = matches!(self.view.record, Record::Started(_));
        self.view
            .leader()
            .filter(|_| started && !self.awaits_records())
    }
}

impl Outcome {
    /// The result of a reconciliation that ended after it had created missing objects, or rewound
    /// its records.
    const fn incomplete() -> Self {
        Self {
            requeue: Requeue::Soon,
            refused: false,
            members: None,
            fingerprint: 0,
            followed: BTreeSet::new(),
        }
    }
}
