//! The step *settings*: brings the replicated state in line with the spec, by requests to the
//! leader.
//!
//! Each topic implements [`Setting`], and one driver does what they have in common:
//!
//! 1. It waits for a leader, and for the level that the topic needs.
//! 2. It skips a topic that was in line, until the spec, a Secret, the operator's record or the
//!    cluster's configuration changes. So a new field of the spec needs no cache of its own.
//! 3. It gives the topic a [`Run`] for requests, notes in the record, and events.
//! 4. It publishes the events, also after a failure, and turns a refusal into a problem of the
//!    topic. A topic that keeps failing therefore holds back neither other topics nor repairs of
//!    members.
//!
//! A field that stands for one value needs no procedure of its own: see [`Run::own`].

mod applications;
mod chat;
mod domains;
mod federation;
mod field;
mod grants;
mod groups;
mod limits;
mod room_list;
mod rooms;
mod run;
mod size;
mod takeover;
mod users;
mod web;

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher as _};

use xmpp_doctor::Platform;
use xmpp_node_api::admin::ErasureTarget;
use xmpp_node_api::status::NodeStatus;
use xmpp_rules::Level;

pub(in crate::reconcile) use self::applications::applications_wait;
pub(in crate::reconcile) use self::domains::Trials;
pub(super) use self::run::Run;
use crate::api::{Object, to_json};
use crate::build::Destinations;
use crate::model::{Problem, Verdict};
use crate::reconcile::{Done, ReconcileContext, Reconciler, Result};
use crate::report::UsersState;
use crate::settings::grants::Grants;
use crate::settings::level::ClusterLevel;
pub(in crate::reconcile) use crate::settings::level::level;
use crate::settings::records::{CHAT, DIRECTORY_NAMESPACES, DIRECTORY_PORTS};

/// One topic of the spec, for one reconciliation.
pub(super) trait Setting: Send {
    /// The topic's key in the operator's memory.
    const NAME: &str;
    /// The cluster level below which nothing is sent.
    const LEVEL: Level;

    /// A hash of what else [`Self::apply`] depends on; `None` if it must run each time.
    fn inputs(&self, _: &ReconcileContext<'_>, _: &NodeStatus) -> Option<u64> {
        Some(0)
    }

    /// *Writes.* Compares the cluster with the spec, and sends the changes.
    fn apply(&mut self, run: &mut Run<'_>) -> impl Future<Output = Result<()>> + Send;

    /// *Pure.* Adds the topic's conditions to the results.
    fn report(self, ctx: &ReconcileContext<'_>, state: State<'_>, results: &mut Results);
}

/// How far the driver has got with a topic.
pub(super) enum State<'a> {
    NoLeader,
    /// The level is below [`Setting::LEVEL`].
    TooEarly(ClusterLevel<'a>),
    /// The first problem.
    Failed(Problem),
    Changed,
    Unchanged,
}

/// The status of a topic's condition, with its reason and message.
enum Status {
    True(&'static str, String),
    False(Problem),
    Unknown(Problem),
}

/// What a topic remembers between reconciliations, to save requests.
#[derive(Debug, Default)]
pub(in crate::reconcile) struct Cache {
    /// The hash of all inputs when the cluster was last found in line with them.
    settled: Option<u64>,
    /// See [`Run::remember`].
    slots: BTreeMap<String, u64>,
}

/// The results of all topics.
#[derive(Default)]
pub(in crate::reconcile) struct Results {
    pub(in crate::reconcile) conditions: Vec<Verdict>,
    /// The replicated state was changed.
    pub(in crate::reconcile) changed: bool,
    /// The erasures that wait for the level.
    pub(in crate::reconcile) held_back: Vec<ErasureTarget>,
    pub(in crate::reconcile) users: UsersState,
    /// See [`Findings::jitsi_predates_chart`](crate::report::Findings::jitsi_predates_chart).
    pub(in crate::reconcile) jitsi_predates_chart: bool,
    grants: Grants,
}

/// Runs topics.
pub(super) struct Driver<'a> {
    reconciler: &'a Reconciler,
    ctx: &'a ReconcileContext<'a>,
    done: &'a mut Done,
    /// The hash of the inputs that all topics share.
    inputs: u64,
    /// The notes that this reconciliation has written.
    notes: BTreeMap<&'static str, Option<String>>,
}

impl Reconciler {
    /// *Writes.* Runs the topics that follow the bridges, each after those that it refers to.
    pub(super) async fn reconcile_settings(
        &self,
        ctx: &ReconcileContext<'_>,
        done: &mut Done,
    ) -> Result<()> {
        let mut driver = Driver::new(self, ctx, done);

        driver.drive(grants::Review::read(ctx, None)).await?;
        let grants = driver.done.settings.grants.clone();
        let domains = domains::Domains::read(self, ctx, &grants).await;
        let domains = driver.done.note(domains)?;
        let mut needs_mark = driver.drive(domains).await?;
        needs_mark |= driver.drive(users::Users::read(ctx)).await?;
        driver
            .drive(rooms::DefaultRooms::read(ctx, &grants))
            .await?;
        driver.drive(chat::ChatServices::read(ctx, &grants)).await?;
        // The second review records the users that have just been listed.
        driver
            .drive(grants::Review::read(ctx, Some(grants)))
            .await?;

        driver.drive(limits::Limits::read(ctx)).await?;
        needs_mark |= driver.drive(groups::Groups::read(ctx)).await?;
        driver.drive(federation::Federating::read(ctx)).await?;
        needs_mark |= driver.drive(web::WebAccounts::read(ctx)?).await?;
        let applications = applications::Applications::read(ctx);
        needs_mark |= driver.drive(Some(applications)).await?;
        // This comes last, so that webhooks and the bucket are those of the present spec.
        driver.drive(takeover::Takeover::read(ctx)).await?;

        // The refusals of the leader name commands as they are typed in its pod.
        let cluster = ctx.cluster.names.cluster().to_owned();
        let platform = Platform::Kubernetes { cluster };
        for condition in &mut done.settings.conditions {
            condition.message = platform.runnable(&condition.message);
        }

        // Some topics have records that must follow a state that goes back in time.
        if needs_mark || self.has_stored_changes(ctx) {
            done.note(self.mark_changes(ctx).await)?;
        }
        Ok(())
    }
}

impl<'a> Driver<'a> {
    pub(super) fn new(
        reconciler: &'a Reconciler,
        ctx: &'a ReconcileContext<'a>,
        done: &'a mut Done,
    ) -> Self {
        Self {
            reconciler,
            ctx,
            done,
            inputs: shared_inputs(ctx),
            notes: BTreeMap::new(),
        }
    }

    /// Runs a topic, unless it has nothing to do. Returns whether it has changed the cluster.
    pub(super) async fn drive<S: Setting>(&mut self, setting: Option<S>) -> Result<bool> {
        let Some(mut setting) = setting else {
            self.take_cache(S::NAME);
            return Ok(false);
        };

        let names = &self.ctx.cluster.names;
        let level = self
            .ctx
            .started_leader()
            .map(|leader| ClusterLevel { names, leader });
        let (state, changed) = match level {
            None => (State::NoLeader, false),
            Some(level) if !level.has(S::LEVEL) => (State::TooEarly(level), false),
            Some(level) => Box::pin(self.apply(&mut setting, level.leader)).await?,
        };

        self.done.settings.changed |= changed;
        setting.report(self.ctx, state, &mut self.done.settings);
        Ok(changed)
    }

    async fn apply<S: Setting>(
        &mut self,
        setting: &mut S,
        leader: &'a NodeStatus,
    ) -> Result<(State<'a>, bool)> {
        let reconciler = self.reconciler;
        let ctx = self.ctx;
        let inputs = setting
            .inputs(ctx, leader)
            .map(|it| hash(&(it, self.inputs)));
        let cache = self.take_cache(S::NAME);
        let mut run = Run::new(reconciler, ctx, leader, &mut self.notes, cache.slots);

        let result = if inputs.is_some() && inputs == cache.settled {
            Ok(())
        } else {
            setting.apply(&mut run).await
        };

        let settled = inputs.filter(|_| result.is_ok() && run.is_settled());
        let cache = Cache {
            settled,
            slots: run.slots,
        };
        reconciler
            .memory
            .of(ctx.cluster, |it| it.settings.insert(S::NAME, cache));

        for event in run.events {
            reconciler.access.publish(ctx.resource, event).await;
        }

        match result {
            Ok(()) => {}
            Err(error) if error.is_refusal() => {
                let refused = (error.reason().to_owned(), error.to_string());
                self.done.refused.get_or_insert(refused);
                run.problems
                    .insert(0, Problem::new(error.reason(), error.to_string()));
            }
            // The leader may be gone, and then the plan is no longer safe.
            Err(error) => return Err(error),
        }

        self.done.settings.held_back.extend(run.held_back);
        let state = match run.problems.into_iter().next() {
            Some(problem) => State::Failed(problem),
            None if run.changed => State::Changed,
            None => State::Unchanged,
        };
        Ok((state, run.changed))
    }

    fn take_cache(&self, name: &str) -> Cache {
        let memory = &self.reconciler.memory;
        memory
            .of(self.ctx.cluster, |it| it.settings.remove(name))
            .unwrap_or_default()
    }
}

impl Results {
    fn set(&mut self, kind: &'static str, status: Status) {
        let (holds, reason, message) = match status {
            Status::True(reason, message) => (Some(true), reason, message),
            Status::False(it) => (Some(false), it.reason, it.message),
            Status::Unknown(it) => (None, it.reason, it.message),
        };
        let reason = reason.to_owned();
        self.conditions.push(Verdict {
            kind,
            holds,
            reason,
            message,
        });
    }
}

/// *Pure.* Where members connect for the database, the bucket and the directories in force, which
/// the spec may no longer name.
pub(super) fn destinations_in_force(ctx: &ReconcileContext<'_>) -> Destinations {
    let chat = ctx.noted(CHAT).unwrap_or_default();
    Destinations {
        ports: &chat.ports | &ctx.noted(DIRECTORY_PORTS).unwrap_or_default(),
        namespaces: &chat.namespaces | &ctx.noted(DIRECTORY_NAMESPACES).unwrap_or_default(),
    }
}

fn shared_inputs(ctx: &ReconcileContext<'_>) -> u64 {
    let secrets = &ctx.observed.secrets;
    let record = ctx
        .observed
        .object("ConfigMap", &ctx.cluster.names.record());
    let leader = ctx.started_leader();
    hash(&(
        to_json(&ctx.cluster.spec),
        (&secrets.own, &secrets.given, &secrets.maps),
        record.map(Object::config_map_data),
        leader.map(|it| (&it.cluster_id, &it.configuration_digest, level(it))),
    ))
}

pub(in crate::reconcile) fn hash(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

fn no_leader() -> Status {
    Status::Unknown(Problem::new("NoQuorum", "the cluster has no leader"))
}

fn changing(what: &str) -> Status {
    let message = format!("the operator is updating {what}");
    Status::Unknown(Problem::new("Changing", message))
}
