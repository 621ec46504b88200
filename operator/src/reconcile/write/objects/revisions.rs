//! The step *revise*: gives the built objects the revision that [`crate::plan::revision`] offers.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use tokio::time::{sleep, timeout};

use crate::api::needs::{self, Needs};
use crate::api::{ApiError, Object};
use crate::build::pod_of;
use crate::keyring;
use crate::members::view::View;
use crate::model::cluster::Cluster;
use crate::model::names::Names;
use crate::model::{Problem, Record};
use crate::observe::Observed;
use crate::plan::revision::{Facts, Obstacle, Phase, Revision, Revisions, Rollout, oldest_running};
use crate::plan::update::window;
use crate::reconcile::{Done, ReconcileContext, ReconcileError, Reconciler, Result};

const END_POLL_INTERVAL: Duration = Duration::from_millis(100);
const END_TIMEOUT: Duration = Duration::from_secs(10);

impl Reconciler {
    /// *Reads.* The stored revisions. If there are none, they are
    /// derived from the members that run.
    pub(in crate::reconcile) async fn find_revisions(
        &self,
        cluster: &Cluster,
        observed: &Observed,
        view: &View,
        done: &mut Done,
    ) -> Result<Revisions> {
        // The former revision of members that are too old is no way back.
        if view.releases.too_old.is_some() || view.copy_waits.is_some() {
            return Ok(Revisions::default());
        }

        let config = observed.object("ConfigMap", &cluster.names.config());
        let mut revisions = Revisions::load(config, &cluster.uid);
        let is_due = revisions.working.is_none()
            && view.revision.is_some()
            && matches!(view.record, Record::Started(_));
        let (true, Some(label), Some(set), Some(config)) = (
            is_due,
            oldest_running(view),
            observed.stateful_set(cluster),
            config,
        ) else {
            return Ok(revisions);
        };

        let files = |own: Option<&str>| {
            let own = own.and_then(|it| observed.object("ConfigMap", it));
            own.unwrap_or(config)
        };
        let mut present = Revision::of(set, files(Revision::own_files_of(set)));
        present.label.clone_from(&view.revision);
        if present.label.as_deref() == Some(label) {
            revisions.working = Some(present);
            return Ok(revisions);
        }

        let namespace = &cluster.names.namespace;
        let former = self
            .access
            .find("ControllerRevision", namespace, label)
            .await;
        if let Some(former) = done.note(former.map_err(ReconcileError::Api))?.flatten() {
            revisions.working = Some(present.with_template_of(&former, files));
            revisions.rollout = Some(Rollout::new(present, Timestamp::now().as_second()));
        }
        Ok(revisions)
    }

    /// *Reads.* Decides which revision new pods get, and puts it into `objects`. Also returns why
    /// that is not the one which the spec asks for.
    pub(in crate::reconcile) async fn revise(
        &self,
        ctx: &ReconcileContext<'_>,
        objects: &mut Vec<Object>,
        done: &mut Done,
    ) -> Result<(Revisions, Option<Problem>)> {
        let (names, known) = (&ctx.cluster.names, &ctx.revisions);
        let found_set = ctx.observed.stateful_set(ctx.cluster);
        let found_config = ctx.observed.object("ConfigMap", &names.config());

        let mut own_files = None;
        let (mut set, mut config, desired) = match (take(objects, names), &known.rollout) {
            (Some((mut set, config)), _) => {
                own_files = known.separate_files(&mut set, &config, found_set, &ctx.view);
                let desired = Revision::of(&set, &config);
                (set, config, desired)
            }
            // An update must still be taken back after a second edit, which cannot be built.
            (None, Some(rollout)) if let Some((set, config)) = found_set.zip(found_config) => (
                set.to_wanted(),
                config.to_wanted(),
                rollout.revision.clone(),
            ),
            (None, _) => return Ok((known.clone(), None)),
        };

        // Pods mount the ConfigMaps, so these come before the StatefulSet.
        let after_secrets = objects
            .iter()
            .take_while(|it| it.kind() == "Secret")
            .count();
        let is_separate = own_files.is_some();
        objects.splice(after_secrets..after_secrets, own_files);

        let mut missing = BTreeMap::new();
        if known.known().any(|it| it.built != desired.built) {
            let former = known.known().filter(|it| it.built != desired.built);
            for revision in former.chain([&desired]) {
                let needs = revision.needs();
                let fault = self.find_missing(ctx, &needs, objects).await?;
                missing.extend(fault.map(|it| (revision.built.clone(), it)));
                done.needed.extend(needs.0.into_keys());
            }
        }

        let present = found_set.map(Revision::id_of);
        let window = ctx.cluster.spec.update_window.as_ref();
        let facts = Facts {
            names,
            view: &ctx.view,
            present: present.as_deref(),
            missing: &missing,
            level: super::build::level(ctx),
            generation: ctx.cluster.generation,
            is_window_open: window.is_none_or(|it| window::is_open(it, ctx.now) == Ok(true)),
            now: ctx.now.as_second(),
        };
        let mut next = known.clone().advance(desired, facts);

        // After any other error, the dry run before the deletion of a pod decides.
        if let Some(update) = next.to_check()
            && let Err(error) = self.check_update(ctx, &set, update).await
            && error.is_refusal()
        {
            update.obstacle = Some(Obstacle::Refused(error.to_string()));
        }

        if let Some(found) = found_config.filter(|_| is_separate) {
            let pods = ctx.observed.pods.iter().filter_map(|it| it.spec.as_ref());
            next.keep_shared_files(&mut config, found, pods);
        }
        next.install(&mut set, &mut config, &ctx.cluster.uid);
        objects.insert(after_secrets, config);
        objects.push(set);

        let keys = keyring::client_keys(ctx.cluster, &ctx.observed.secrets).name;
        for object in objects {
            let is_mounted = object.name() == names.config() || object.name() == keys;
            let found = ctx.observed.object(object.kind(), object.name());
            if let Some(found) = found.filter(|_| is_mounted) {
                next.keep_needed_files(object, found);
            }
        }

        let problem = next.problem(facts);
        Ok((next, problem))
    }

    /// *Reads.* The first thing that a pod would lack once the `built` objects are applied. Other
    /// people's objects are read one at a time, and are not kept.
    async fn find_missing(
        &self,
        ctx: &ReconcileContext<'_>,
        needs: &Needs,
        built: &[Object],
    ) -> Result<Option<String>, ApiError> {
        let namespace = &ctx.cluster.names.namespace;
        for (need @ (kind, name), keys) in &needs.0 {
            let mut built = built.iter();
            let own = built.find(|it| it.kind() == *kind && it.name() == name);
            let fault = match own.or_else(|| ctx.observed.object(kind, name)) {
                Some(own) => needs::fault(need, keys, Some(own)),
                None => {
                    let found = self.access.find(kind, namespace, name).await?;
                    needs::fault(need, keys, found.as_ref())
                }
            };
            if fault.is_some() {
                return Ok(fault);
            }
        }
        Ok(None)
    }

    /// *Reads.* Asks the API server whether it would accept an update, and the next pod of it.
    async fn check_update(
        &self,
        ctx: &ReconcileContext<'_>,
        set: &Object,
        update: &Revision,
    ) -> Result<(), ApiError> {
        let Some(found) = ctx.observed.stateful_set(ctx.cluster) else {
            return Ok(());
        };
        let mut set = set.clone();
        update.install_template(&mut set);

        // An update may have fitted a quota only while a pod was missing. So one that is offered
        // already is checked again, unless a pod is coming or going, which quotas count late.
        let are_all_ready = (0..ctx.view.replicas).all(|it| {
            ctx.view
                .pod(it)
                .is_some_and(|it| it.ready && !it.terminating)
        });
        match Revision::id_of(found) == update.built {
            true if are_all_ready => {}
            true => return Ok(()),
            false => self.access.check_apply(&set).await?,
        }

        set.meta_mut().uid.clone_from(&found.meta().uid);
        match ctx.view.pods.iter().rfind(|it| !update.is_of(it)) {
            Some(pod) => self.check_next_pod(ctx, &set, &pod.name).await,
            None => Ok(()),
        }
    }

    /// *Reads.* Asks the API server whether a pod would be replaced after its deletion. Returns why
    /// a pod that runs should stay all the same.
    pub(in crate::reconcile) async fn check_restart(
        &self,
        ctx: &ReconcileContext<'_>,
        name: &str,
    ) -> Result<Option<String>, ApiError> {
        let Some(set) = ctx.observed.stateful_set(ctx.cluster) else {
            return Ok(None);
        };
        self.check_next_pod(ctx, set, name).await?;

        let runs = ctx.view.named(name).is_some_and(|it| it.running);
        let needs = set.pod_spec().filter(|_| runs).map(Needs::of);
        let missing = self
            .find_missing(ctx, &needs.unwrap_or_default(), &[])
            .await?;
        Ok(missing.map(|it| format!("{name} is not stopped, as it could not start again: {it}")))
    }

    /// *Reads.* Waits until a pod that was deleted for an update is gone. Any pod that ends before
    /// the next reconciliation gets the update too, and that would wait for the old pod's
    /// status.
    pub(in crate::reconcile) async fn await_trial(
        &self,
        ctx: &ReconcileContext<'_>,
        name: &str,
        uid: &str,
    ) {
        let rollout = ctx.revisions.unfinished();
        if rollout.is_none_or(|it| it.phase != Phase::Offered) {
            return;
        }

        let namespace = &ctx.cluster.names.namespace;
        let gone = async {
            while let Ok(Some(pod)) = self.access.find("Pod", namespace, name).await
                && pod.uid() == uid
            {
                sleep(END_POLL_INTERVAL).await;
            }
        };
        // The watch reports a pod that takes longer.
        let _ = timeout(END_TIMEOUT, gone).await;
    }

    async fn check_next_pod(
        &self,
        ctx: &ReconcileContext<'_>,
        set: &Object,
        name: &str,
    ) -> Result<(), ApiError> {
        let mut pods = ctx.observed.pods.iter();
        let old = pods.find(|it| it.metadata.name.as_deref() == Some(name));
        let new = pod_of(set, &ctx.cluster.names, name);
        self.access.check_replacement(&new, old).await
    }
}

/// *Pure.* Holds back a rolling update while the certificate that the spec names is unreadable. The
/// members have a good copy, but a second mishap would then find nothing to start with. A repair
/// does not wait.
pub(in crate::reconcile) fn await_certificate(
    cluster: &Cluster,
    observed: &Observed,
    revisions: &Revisions,
    view: &mut View,
    now: Timestamp,
) {
    let is_updating = (revisions.unfinished()).is_some_and(|it| it.phase == Phase::Offered);
    if is_updating
        && view.pods.iter().all(|it| it.ready)
        && view.pods.iter().any(|it| it.outdated)
        && let Some(problem) = keyring::certificate_problem(cluster, &observed.secrets, now)
        && problem.reason == keyring::UNREADABLE
    {
        view.restarts_wait = Some(format!("the update waits: {}", problem.message));
    }
}

/// Removes the StatefulSet and the ConfigMap of the configuration, if both were built.
fn take(objects: &mut Vec<Object>, names: &Names) -> Option<(Object, Object)> {
    let position = |kind: &str, name: &str| {
        let mut all = objects.iter();
        all.position(|it| it.kind() == kind && it.name() == name)
    };
    let config = position("ConfigMap", &names.config())?;
    let set = position("StatefulSet", names.cluster())?;

    // The StatefulSet is the last object, so its removal moves no other.
    Some((objects.remove(set), objects.remove(config)))
}
