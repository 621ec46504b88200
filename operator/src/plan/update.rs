//! Keeps running members as they are when only the operator has changed. Pure.
//!
//! The template of the pods and the configuration files come from the owner's spec, and from the
//! operator: from its default image, and from how its release builds them. Each change of them
//! replaces all pods, one after the other. What the owner changes takes effect at once. What only a
//! new operator would change is an [`Update`], and waits until the owner approves it: otherwise a
//! new operator would restart every cluster that it serves.
//!
//! A downgrade is probably a mistake, and needs the owner's consent in any case. A release that
//! does not support the cluster's level is always refused, because its nodes would not start, and
//! so is a downgrade beyond the previous release. Members that are older than that release follow
//! the rules of [`too_old`].
//!
//! Two annotations of the StatefulSet tell the owner's changes from the operator's: [`ASKED`] is
//! the hash of what the spec said about pods, and [`BUILT`] that of the template as the operator
//! had built it. A StatefulSet may lack both.

use anyhow::Result;
use k8s_openapi::api::apps::v1::{StatefulSet, StatefulSetSpec};
use k8s_openapi::api::core::v1::{Container, PodSpec, PodTemplateSpec};
use serde_json::Value;
use xmpp_node_api::version::Release;

use super::revision::Revisions;
use crate::api::{Object, covers, hash, to_json};
use crate::build::parts;
use crate::crd::{UpdatePolicy, WebSocketSpec, XmppClusterSpec};
use crate::members::view::Releases;
use crate::model::cluster::Cluster;
use crate::model::names::{CONTAINER, UPDATE};
use crate::model::release;

pub mod too_old;
pub mod window;

/// Annotation of the StatefulSet: the hash of the spec as far as it concerns pods.
pub(super) const ASKED: &str = "xmppcluster.dev/asked";
/// Annotation of the StatefulSet: the hash of the template as it was built.
pub(super) const BUILT: &str = "xmppcluster.dev/built";
/// Annotation of the StatefulSet: an approval that `spec.image` has overridden since.
const SPENT: &str = "xmppcluster.dev/spent-approval";
/// Key among what concerns pods: an Ingress or a route is in front of them.
const PROXIED: &str = "proxied";
/// Key among what concerns pods: the name and the options of a copy.
const ORIGIN: &str = "origin";
/// Digits of a hash that are enough to name an update.
const ID_DIGITS: usize = 8;

/// What the operator would change about the pods of running members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Update {
    /// Names the update when the owner approves it.
    pub id: String,
    /// What the update would change.
    pub change: String,
    /// The update is not made without the owner, whatever `spec.updatePolicy` says.
    pub needs_consent: bool,
    /// What the update waits for.
    pub waits: WaitsFor,
}

/// What an update waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WaitsFor {
    /// The update may be made now.
    Nothing,
    /// The owner's approval.
    Owner,
    /// The owner's approval to stop all members.
    Outage,
    /// Another image, because this one is too old.
    Release,
    /// The window opens, or another cluster is updated: in words.
    Time(String),
}

/// The present objects of a cluster that has been started.
#[derive(Clone, Copy, Debug)]
pub struct Running<'a> {
    /// The StatefulSet, with the newest revision that a member runs.
    pub set: &'a Object,
    /// The ConfigMap with their configuration files.
    pub config: Option<&'a Object>,
    /// The revisions that have worked or were begun, and so need no further approval.
    pub revisions: &'a Revisions,
    /// An operator has already reconciled the present spec.
    pub spec_was_seen: bool,
    /// The level of the cluster, if it is known.
    pub level: Option<i32>,
    /// The releases that the members run.
    pub releases: &'a Releases,
}

/// *Pure.* Builds the cluster's objects, but with the pods of `running` members as they are if only
/// the operator would change them. Also returns the update that waits for the owner.
///
/// # Errors
/// The errors of `build`.
pub fn build(
    cluster: &Cluster,
    running: Option<Running<'_>>,
    build: impl Fn(&Cluster) -> Result<Vec<Object>>,
) -> Result<(Vec<Object>, Option<Update>)> {
    let cluster = &running.map_or_else(|| cluster.clone(), |it| possible(cluster, it));
    let asked = asked_hash(cluster);

    let mut objects = build(cluster)?;
    let Some(built) = stateful_set(&mut objects).map(|set| mark(set, &asked)) else {
        return Ok((objects, None));
    };
    let Some((running, update)) =
        running.and_then(|running| Some((running, running.update(cluster, &mut objects, &built)?)))
    else {
        return Ok((objects, None));
    };

    if running.was_built_for(&asked, cluster) {
        running.keep(&mut objects, &asked);
        return Ok((objects, Some(update)));
    }

    // The owner has changed something else that replaces the pods. It takes effect without another
    // image.
    let mut as_asked = cluster.clone();
    as_asked.settings.image = running.image().to_owned();
    let mut objects = build(&as_asked)?;
    let now = stateful_set(&mut objects).map(|set| mark(set, &asked));
    Ok((objects, (now != Some(built)).then_some(update)))
}

/// The cluster with the spec as it applies to running members.
fn possible(cluster: &Cluster, running: Running<'_>) -> Cluster {
    // If the members cannot run `spec.image`, the rest of the spec applies with their present
    // image.
    let mut possible = cluster.clone();
    if running.refuses(cluster).is_some() {
        possible.spec.image = Some(running.image().to_owned());
    }

    // Another spelling of the same quantity is no change.
    if !running.was_built_for(&asked_hash(&possible), &possible)
        && let Some(present) =
            container(running.set.pod_spec()).and_then(|it| it.resources.as_ref())
        && let Some(resources) = &mut possible.spec.resources
    {
        resources.spell_like(present);
    }
    possible
}

/// *Pure.* Stands for a StatefulSet that was deleted, and of which only the image is known. Its
/// pods are built anew with that image.
pub fn former_set(image: &str) -> Object {
    let container = Container {
        name: CONTAINER.to_owned(),
        image: Some(image.to_owned()),
        ..Default::default()
    };
    let template = PodTemplateSpec {
        metadata: None,
        spec: Some(PodSpec {
            containers: vec![container],
            ..Default::default()
        }),
    };

    let mut set = Object::new(&StatefulSet {
        spec: Some(StatefulSetSpec {
            template,
            ..Default::default()
        }),
        ..Default::default()
    });
    // No hash is empty, so this incomplete template is never kept.
    set.annotate(ASKED, "");
    set.annotate(BUILT, "");
    set
}

impl Running<'_> {
    /// The update, if the template would change and its owner has not approved it yet.
    fn update(&self, cluster: &Cluster, objects: &mut [Object], built: &str) -> Option<Update> {
        let desired = stateful_set(objects)?;
        let same = match self.set.annotation(BUILT) {
            Some(before) => before == built,
            // Without a hash, the template itself is compared.
            None => covers(desired.raw_pod_template(), self.set.raw_pod_template()),
        };

        let id = self.update_id(built);
        let old = self.image();
        let new = image(desired.pod_spec());
        let impossible = self.obstacle(new);

        // An image that cannot start, or a downgrade, is never applied automatically.
        let risk = impossible.clone().or_else(|| risk(old, new));

        let automatic = cluster.spec.update_policy == Some(UpdatePolicy::Automatic);
        let given = cluster.annotations.get(UPDATE);

        // A revision that has worked or was begun must not wait for a second approval.
        let is_known = self.revisions.is_approved(built);
        let is_approved = is_known || given.is_some_and(|given| given == id);

        // No approval makes nodes start with data or a configuration that they cannot read.
        let consented = is_approved && impossible.is_none();
        if same || consented || (automatic && risk.is_none()) {
            return None;
        }

        let mut change = if old == new {
            "this operator version uses a different pod configuration".to_owned()
        } else {
            format!("the members run the image {old}, and the operator's default is {new}")
        };
        if let Some(risk) = &risk {
            change = format!("{change}, {risk}");
        }
        Some(Update {
            id: id.to_owned(),
            change,
            needs_consent: risk.is_some(),
            waits: match impossible {
                Some(_) => WaitsFor::Release,
                None => WaitsFor::Owner,
            },
        })
    }

    /// Names the update to a template. After a rollback, the same template gets another name.
    fn update_id<'b>(&self, built: &'b str) -> &'b str {
        let usual = built.get(..ID_DIGITS).unwrap_or_default();
        match self.set.annotation(SPENT) == Some(usual) {
            true => built.get(ID_DIGITS..2 * ID_DIGITS).unwrap_or_default(),
            false => usual,
        }
    }

    /// *Pure.* Notes on a built StatefulSet which approval must not count again. The annotation of
    /// the resource may come from Git, so the operator cannot remove it.
    pub fn note_spent_approval(&self, cluster: &Cluster, set: &mut Object) {
        let current = self.update_id(set.annotation(BUILT).unwrap_or_default());
        let given = cluster.annotations.get(UPDATE).map(String::as_str);
        let overridden = given.filter(|it| cluster.spec.image.is_some() && *it != current);
        if let Some(spent) = overridden.or_else(|| self.set.annotation(SPENT)) {
            set.annotate(SPENT, spent);
        }
    }

    /// *Pure.* Why members cannot run the image that the spec names, with the field and the remedy.
    pub fn refuses(&self, cluster: &Cluster) -> Option<String> {
        let image = cluster.spec.image.as_deref()?;
        let reason = self.obstacle(image).filter(|_| image != self.image())?;
        Some(format!(
            "spec.image is {image}, {reason}: the members keep {}; specify a newer image",
            self.image()
        ))
    }

    /// Why nodes of an image would not start with the cluster's data or its configuration.
    fn obstacle(&self, image: &str) -> Option<String> {
        let release = self.releases.of_image(image)?;
        if let Some((max, level)) = release::max_level(release).zip(self.level)
            && level > max
        {
            return Some(format!(
                "whose release supports at most feature level {max}, but the cluster is at level \
                 {level}"
            ));
        }

        let too_old = self.releases.too_old.as_ref();
        let oldest = too_old.map_or(Release::PREVIOUS, |it| it.release);
        (release < oldest).then(|| format!("but members cannot go back beyond release {oldest}"))
    }

    /// Whether the present template was built for what the spec says about pods.
    fn was_built_for(&self, asked: &str, cluster: &Cluster) -> bool {
        // A stored hash may not say whether a proxy is in front.
        let mut former = pod_fields(&cluster.spec);
        former.as_object_mut().map(|it| it.remove(PROXIED));
        match self.set.annotation(ASKED) {
            Some(before) if before == asked => true,
            Some(before) if before != hash(&former) => false,
            _ => self.spec_was_seen && cluster.origin.is_none(),
        }
    }

    /// Replaces the built template and configuration files with the present ones.
    fn keep(&self, objects: &mut [Object], asked: &str) {
        let template = without_nulls(self.set.raw_pod_template());
        let built = self
            .set
            .annotation(BUILT)
            .map_or_else(|| hash(&template), str::to_owned);
        if let Some(set) = stateful_set(objects) {
            set.set_raw_pod_template(template);
            set.annotate(ASKED, asked);
            set.annotate(BUILT, &built);
        }
        self.keep_files(objects);
    }

    fn keep_files(&self, objects: &mut [Object]) {
        let Some(config) = self.config else { return };
        let same = |one: &&mut Object| one.kind() == "ConfigMap" && one.name() == config.name();
        let Some(map) = objects.iter_mut().find(same) else {
            return;
        };

        let mut files = map.config_map_data().cloned().unwrap_or_default();
        for (file, text) in &mut files {
            // The other keys are CAs, which members reload without a restart.
            if file.ends_with(".toml")
                && let Some(present) = config.text(file)
            {
                present.clone_into(text);
            }
        }
        *map = parts::config_map(map.meta().clone(), files);
    }

    fn image(&self) -> &str {
        image(self.set.pod_spec())
    }
}

/// *Pure.* Whether a StatefulSet that [`build`] has returned asks for the same pods as the one that
/// was found.
pub fn has_same_pods(built: &Object, found: &Object) -> bool {
    built.annotation(BUILT) == found.annotation(BUILT)
        && built.replicas() == found.replicas()
        && covers(built.raw_pod_template(), found.raw_pod_template())
}

/// Why an update to another image is probably a mistake.
fn risk(old: &str, new: &str) -> Option<String> {
    let old = release::of_image(old)?;
    let new = release::of_image(new)?;
    (new < old).then(|| format!("which is a downgrade from {old} to {new}"))
}

fn stateful_set(objects: &mut [Object]) -> Option<&mut Object> {
    objects.iter_mut().find(|one| one.kind() == "StatefulSet")
}

/// Writes the two annotations, and returns the hash of the template.
fn mark(set: &mut Object, asked: &str) -> String {
    let built = hash(set.raw_pod_template());
    set.annotate(ASKED, asked);
    set.annotate(BUILT, &built);
    built
}

/// The image of the node, whichever container comes first.
pub fn image(pod: Option<&PodSpec>) -> &str {
    container(pod)
        .and_then(|it| it.image.as_deref())
        .unwrap_or_default()
}

/// The container of the node.
pub fn container(pod: Option<&PodSpec>) -> Option<&Container> {
    pod?.containers.iter().find(|it| it.name == CONTAINER)
}

/// The value of [`ASKED`].
fn asked_hash(cluster: &Cluster) -> String {
    let mut spec = pod_fields(&cluster.spec);
    // A copy cannot keep the template of its original.
    if let Some(origin) = &cluster.origin {
        spec[ORIGIN] = to_json(&(cluster.names.resource(), origin.arguments()));
    }
    // New content is the owner's edit, although the spec stays the same.
    if let Some(pem) = &cluster.trusted_cas {
        spec["trustedCA"] = pem.as_str().into();
    }
    hash(&spec)
}

/// The spec without the fields that never change a pod or its configuration file.
fn pod_fields(spec: &XmppClusterSpec) -> Value {
    let is_proxied = spec.web_socket().is_some_and(WebSocketSpec::is_proxied);
    let mut spec = to_json(spec);
    if is_proxied {
        spec[PROXIED] = true.into();
    }

    if let Some(fields) = spec.as_object_mut() {
        for other in NOT_OF_PODS {
            fields.remove(*other);
        }
    }
    if let Some(limits) = spec.get_mut("limits").and_then(Value::as_object_mut) {
        limits.remove("budgets");
    }

    for field in ["jitsi", "web"] {
        if let Some(enabled) = spec.get_mut(field) {
            *enabled = true.into();
        }
    }

    let browsers = spec.pointer_mut("/clients/webSocket");
    if let Some(browsers) = browsers.and_then(Value::as_object_mut) {
        browsers.remove("ingress");
        browsers.remove("httpRoute");
        browsers.remove("appProtocol");
        browsers.remove("exposeApi");
    }
    spec
}

/// The API server returns some absent fields as `null`.
pub(super) fn without_nulls(value: &Value) -> Value {
    match value {
        Value::Object(fields) => fields
            .iter()
            .filter(|(_, value)| !value.is_null())
            .map(|(key, value)| (key.clone(), without_nulls(value)))
            .collect(),
        Value::Array(items) => items.iter().map(without_nulls).collect(),
        other => other.clone(),
    }
}

/// The fields of the spec that never change a pod or its configuration file.
const NOT_OF_PODS: &[&str] = &[
    "replicas",
    "bridges",
    "bridgeResources",
    "drainSeconds",
    "serviceTemplate",
    "secretTemplate",
    "volumeClaimTemplate",
    "networkPolicy",
    "storage",
    "expose",
    "backup",
    "jobTemplate",
    "restoreFrom",
    "paused",
    "updatePolicy",
    "updateWindow",
    "hibernated",
    "rooms",
    "chat",
    "domains",
    "roomServices",
    "groups",
    "applications",
    "federation",
    "erasureGracePeriodSeconds",
];

#[cfg(test)]
mod tests;
