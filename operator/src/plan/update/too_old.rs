//! Looks after members that are older than the previous release. Pure.
//!
//! Such members may not start with a configuration of this operator, so their pod template and
//! their files stay as they are. The owner has two ways forward:
//!
//! | New image | The operator |
//! |---|---|
//! | of an earlier release than its own | changes nothing but the image, in a rolling update |
//! | any other | waits for approval, stops all members, and starts them with a new template and new files |
//!
//! The joint restart needs no record of its progress. The template stays until the last member has
//! stopped, so until then the owner can withdraw the approval.

use anyhow::Result;
use serde_json::Value;
use xmpp_node_api::version::TooOld;

use super::{
    ASKED, BUILT, ID_DIGITS, Running, Update, WaitsFor, asked_hash, mark, possible, stateful_set,
    without_nulls,
};
use crate::api::{Object, hash};
use crate::members::view::View;
use crate::model::cluster::Cluster;
use crate::model::names::{CONTAINER, UPDATE};
use crate::model::release::is_intermediate;

/// The objects of a cluster whose members are too old.
#[derive(Debug)]
pub struct Outcome {
    /// The objects, in the order in which they are applied.
    pub objects: Vec<Object>,
    /// The update that waits for the owner.
    pub update: Option<Update>,
    /// Why `objects` has nothing but the StatefulSet.
    pub restriction: Option<Restriction>,
}

/// Why all objects but the StatefulSet stay as they are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restriction {
    /// The spec asks for other pods or files. Services and Secrets would no longer fit the members.
    Edited,
    /// The members stop for their joint restart.
    Stopping,
}

/// *Pure.* Builds the cluster's objects without a new configuration for the `running` members.
///
/// # Errors
/// The errors of `build`.
pub fn build(
    cluster: &Cluster,
    running: Running<'_>,
    view: &View,
    too_old: &TooOld,
    build: impl Fn(&Cluster) -> Result<Vec<Object>>,
) -> Result<Outcome> {
    let cluster = &possible(cluster, running);
    let asked = asked_hash(cluster);
    let mut objects = build(cluster)?;
    let Some(set) = stateful_set(&mut objects) else {
        return Ok(Outcome::unrestricted(objects, None));
    };

    let built = hash(set.raw_pod_template());
    let (image, update) = match course(cluster, running, view, too_old, &built[..ID_DIGITS]) {
        Course::Keep(update) => (running.image(), update),
        Course::Roll => (cluster.image(), None),
        Course::Restart if view.replicas == 0 && view.releases.of_pods.is_empty() => {
            mark(set, &asked);
            return Ok(Outcome::unrestricted(objects, None));
        }
        Course::Restart => {
            keep_template(set, running, running.image());
            set.set_replicas(0);
            return Ok(Outcome::restricted(set, None, Restriction::Stopping));
        }
    };

    keep_template(set, running, image);
    if running.config.is_none() || is_edited(cluster, running) {
        return Ok(Outcome::restricted(set, update, Restriction::Edited));
    }
    set.annotate(ASKED, &asked);
    running.keep_files(&mut objects);
    Ok(Outcome::unrestricted(objects, update))
}

/// What happens to the members.
enum Course {
    /// The members keep their image.
    Keep(Option<Update>),
    /// The members get the cluster's image, one at a time.
    Roll,
    /// The members stop, and start together with the cluster's image.
    Restart,
}

fn course(
    cluster: &Cluster,
    running: Running<'_>,
    view: &View,
    too_old: &TooOld,
    id: &str,
) -> Course {
    let image = cluster.image();
    let release = view.releases.of_image(image);

    // An approval names one template, so that it cannot cover a later update.
    let is_approved = cluster.annotations.get(UPDATE).is_some_and(|it| it == id);
    let wait = |waits, advice: String| {
        Course::Keep(Some(Update {
            id: id.to_owned(),
            change: format!("{too_old}: {}. {advice}", TooOld::FIX),
            needs_consent: true,
            waits,
        }))
    };

    // A member whose claim was deleted would lose its data with its pod.
    let mut pods = view.pods.iter();
    let restart = match pods.find(|it| it.claim_deleted && !it.terminating) {
        Some(pod) => wait(
            WaitsFor::Time(format!("once {} has a new volume", pod.name)),
            "The update is approved".to_owned(),
        ),
        None => Course::Restart,
    };

    if image == running.image() {
        // A rolling update has begun before it was known that it cannot succeed.
        let is_outdated = view.named(&too_old.member).is_some_and(|it| it.outdated);

        // The template already has a release that cannot work together with the old members, so
        // only a joint restart can complete the update.
        if (is_outdated || view.replicas == 0) && release.is_some_and(|it| !is_intermediate(it)) {
            return restart;
        }
        let advice = "In both cases, first set spec.image to a later release".to_owned();
        return wait(WaitsFor::Release, advice);
    }

    // Nodes of this image would not start with the cluster's data, so no approval can help.
    if let Some(obstacle) = running.obstacle(image) {
        let advice = format!("The operator's default image is {image}, {obstacle}");
        return wait(WaitsFor::Release, advice);
    }

    // An intermediate release works together with the old members, so they can be replaced one at a
    // time.
    match release.is_some_and(is_intermediate) {
        // `spec.image` is the owner's own edit, which needs no further approval.
        true if is_approved || cluster.spec.image.is_some() => Course::Roll,
        true => wait(WaitsFor::Owner, format!("The next image is {image}")),
        // Any other release costs an outage, which always needs an approval.
        false if is_approved => restart,
        false => wait(
            WaitsFor::Outage,
            format!(
                "To go release by release, set spec.image to the next one. Otherwise the members \
                 get the image {image}"
            ),
        ),
    }
}

/// Whether the spec asks for another change of the pods than that of their image.
fn is_edited(cluster: &Cluster, running: Running<'_>) -> bool {
    let fits = |image: Option<&str>| {
        let mut before = cluster.clone();
        before.spec.image = image.map(str::to_owned);
        running.was_built_for(&asked_hash(&before), &before)
    };
    let images = [cluster.spec.image.as_deref(), Some(running.image()), None];
    !is_deleted(running) && !images.into_iter().any(fits)
}

/// Whether only the image of the StatefulSet is known: see [`super::former_set`].
fn is_deleted(running: Running<'_>) -> bool {
    running.set.name().is_empty()
}

/// Gives a built StatefulSet the present template, with this image.
fn keep_template(set: &mut Object, running: Running<'_>, image: &str) {
    let mut template = match is_deleted(running) {
        true => set.raw_pod_template().clone(),
        false => without_nulls(running.set.raw_pod_template()),
    };
    let containers = template.pointer_mut("/spec/containers");
    let containers = containers.and_then(Value::as_array_mut).into_iter();
    for node in containers.flatten().filter(|it| it["name"] == CONTAINER) {
        node["image"] = image.into();
    }
    set.set_raw_pod_template(template);

    set.annotate(ASKED, running.set.annotation(ASKED).unwrap_or_default());
    // Without this hash, a later update is found by comparing the templates.
    let built = running.set.annotation(BUILT);
    if let Some(built) = built.filter(|_| image == running.image() && !is_deleted(running)) {
        set.annotate(BUILT, built);
    }
}

impl Outcome {
    /// All objects of a cluster.
    pub const fn unrestricted(objects: Vec<Object>, update: Option<Update>) -> Self {
        Self {
            objects,
            update,
            restriction: None,
        }
    }

    fn restricted(set: &Object, update: Option<Update>, restriction: Restriction) -> Self {
        Self {
            objects: vec![set.clone()],
            update,
            restriction: Some(restriction),
        }
    }
}
