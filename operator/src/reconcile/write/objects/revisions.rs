//! The step *revise*: gives the built objects the revision that [`crate::plan::revision`] offers.

use std::time::Duration;

use tokio::time::{sleep, timeout};

use crate::api::{ApiError, Object};
use crate::build::pod_of;
use crate::members::view::View;
use crate::model::Record;
use crate::model::cluster::Cluster;
use crate::model::names::Names;
use crate::observe::Observed;
use crate::plan::revision::{Facts, Phase, Revision, Revisions, Rollout, oldest_running};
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

        let mut present = Revision::of(set, config);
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
            revisions.working = Some(present.with_template_of(&former));
            revisions.rollout = Some(Rollout::new(present, jiff::Timestamp::now().as_second()));
        }
        Ok(revisions)
    }

    /// *Reads.* Decides which revision new pods get, and puts it into `objects`.
    pub(in crate::reconcile) async fn revise(
        &self,
        ctx: &ReconcileContext<'_>,
        objects: &mut Vec<Object>,
    ) -> Revisions {
        let names = &ctx.cluster.names;
        let found_set = ctx.observed.stateful_set(ctx.cluster);
        let found_config = ctx.observed.object("ConfigMap", &names.config());
        let built = take(objects, names);

        let (mut set, mut config, desired) = match (built, &ctx.revisions.rollout) {
            (Some((set, config)), _) => {
                let desired = Revision::of(&set, &config);
                (set, config, desired)
            }
            // An update must still be taken back after a second edit, which cannot be built.
            (None, Some(rollout)) if let Some((set, config)) = found_set.zip(found_config) => (
                set.to_wanted(),
                config.to_wanted(),
                rollout.revision.clone(),
            ),
            (None, _) => return ctx.revisions.clone(),
        };

        let present = found_set.map(Revision::id_of);
        let window = ctx.cluster.spec.update_window.as_ref();
        let facts = Facts {
            names,
            view: &ctx.view,
            present: present.as_deref(),
            level: super::build::level(ctx),
            generation: ctx.cluster.generation,
            is_window_open: window.is_none_or(|it| window::is_open(it, ctx.now) == Ok(true)),
            now: ctx.now.as_second(),
        };
        let mut next = ctx.revisions.clone().advance(desired, facts);

        // After any other error, the dry run before the deletion of a pod decides.
        if let Some(rollout) = next
            .rollout
            .as_ref()
            .filter(|it| it.phase == Phase::Offered)
            && let Err(error) = self.check_update(ctx, &set, &rollout.revision).await
            && error.is_refusal()
        {
            next.refuse(&ctx.revisions, error.to_string(), facts);
        }

        next.install(&mut set, &mut config, &ctx.view, &ctx.cluster.uid);
        // Pods mount the ConfigMap, so it comes before the StatefulSet.
        let secrets = objects.iter().take_while(|it| it.kind() == "Secret");
        objects.insert(secrets.count(), config);
        objects.push(set);

        for object in objects {
            let is_mounted = [names.config(), names.client_keys()].contains(&object.name().into());
            let found = ctx.observed.object(object.kind(), object.name());
            if let Some(found) = found.filter(|_| is_mounted) {
                next.keep_needed_files(object, found);
            }
        }
        next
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

        // An update that is offered already is checked only before each deletion.
        if Revision::id_of(found) == update.built {
            return Ok(());
        }
        self.access.check_apply(&set).await?;

        set.meta_mut().uid.clone_from(&found.meta().uid);
        match ctx.view.pods.iter().rfind(|it| !update.is_of(it)) {
            Some(pod) => self.check_next_pod(ctx, &set, &pod.name).await,
            None => Ok(()),
        }
    }

    /// *Reads.* Asks the API server whether a pod would be replaced after its deletion.
    pub(in crate::reconcile) async fn check_restart(
        &self,
        ctx: &ReconcileContext<'_>,
        name: &str,
    ) -> Result<(), ApiError> {
        match ctx.observed.stateful_set(ctx.cluster) {
            Some(set) => self.check_next_pod(ctx, set, name).await,
            None => Ok(()),
        }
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
        let rollout = ctx.revisions.rollout.as_ref();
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
        let old = old.and_then(|it| it.spec.as_ref());
        self.access.check_replacement(&new, old).await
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
