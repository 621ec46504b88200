//! Recognises a cluster that was restored under another namespace or name. Pure.
//!
//! The record names the `XmppCluster` that it belongs to. If only volumes were restored, the
//! members notice, and name the original when they exit. The original of a drill is recorded before
//! its restore.

use xmpp_node_api::wire_text::VOLUME_OWNER;

use super::copies::{made_for, variable};
use crate::crd::XmppCluster;
use crate::model::Record;
use crate::model::cluster::Cluster;
use crate::model::names::{COPY_OF, TAKE_OVER};
use crate::model::origin::{DRILL_VARIABLE, Origin};
use crate::observe::{self, Observed};

/// Key of the cluster's record: its `XmppCluster`, as `<namespace>/<name>`.
pub(crate) const HOME: &str = "home";
/// Key of the cluster's record: [`Origin::original`].
pub(crate) const ORIGINAL: &str = "copyOf";
/// Key of the cluster's record: the same for a drill. Until it takes over, a drill also has
/// [`ORIGINAL`].
pub(crate) const DRILL_OF: &str = "drillOf";
/// Key of the cluster's record: [`Origin::has_taken_over`].
pub(crate) const TAKEN_OVER: &str = "takenOver";

/// *Pure.* The cluster's origin, if it is a copy.
pub(crate) fn origin(
    resource: &XmppCluster,
    cluster: &Cluster,
    observed: &Observed,
) -> Option<Origin> {
    // An annotation names both clusters, so it has no effect on further copies.
    let here = cluster.names.resource();
    let annotated = |key: &str| {
        let (original, copy) = cluster.annotations.get(key)?.split_once(':')?;
        (copy == here && original != here).then_some(original)
    };

    let recorded = |key| observed.recorded(cluster, key);
    let moved = former_home(resource, cluster, observed);
    let drill_of = drill_of(cluster, observed);
    let copy_of = annotated(COPY_OF)
        .or(moved.as_deref())
        .or_else(|| recorded(ORIGINAL).filter(|it| Some(*it) != drill_of))
        .or_else(|| owner_of_volumes(cluster, observed));
    let original = copy_of.or(drill_of)?;

    let was_confirmed = moved.is_none()
        && recorded(ORIGINAL).or(drill_of) == Some(original)
        && recorded(TAKEN_OVER) == Some("true");
    Some(Origin {
        original: original.to_owned(),
        is_drill: copy_of.is_none(),
        has_taken_over: was_confirmed || annotated(TAKE_OVER) == Some(original),
    })
}

/// The original of a drill. If the record is lost, the StatefulSet still names it.
fn drill_of<'a>(cluster: &Cluster, observed: &'a Observed) -> Option<&'a str> {
    match observed.recorded(cluster, HOME) {
        Some(_) => observed.recorded(cluster, DRILL_OF),
        None => variable(observed.stateful_set(cluster)?.pod_spec(), DRILL_VARIABLE),
    }
}

/// The `XmppCluster` for which the objects were written, if that is another one.
pub(crate) fn former_home(
    resource: &XmppCluster,
    cluster: &Cluster,
    observed: &Observed,
) -> Option<String> {
    let mut conditions = resource.status.iter().flat_map(|it| &it.conditions);
    let is_available = conditions.any(|it| it.type_ == "Available" && it.status == "True");

    let home = match observed.recorded(cluster, HOME) {
        Some(home) => home.to_owned(),
        // A single member that serves may have moved, and kept its outdated template.
        None if is_available && cluster.spec.replicas == 1 => return None,
        None => unrecorded_home(cluster, observed)?,
    };
    (home != cluster.names.resource()).then_some(home)
}

/// The home according to the StatefulSet, or else to the members' configuration.
fn unrecorded_home(cluster: &Cluster, observed: &Observed) -> Option<String> {
    let names = &cluster.names;
    let set = observed.stateful_set(cluster);
    if let Some(home) = set.and_then(|it| made_for(it.pod_spec())) {
        return Some(home.to_owned());
    }

    let files = observed.object("ConfigMap", &names.config())?;
    let text = files.text(&format!("{}.toml", names.pod(0)))?;
    let config: toml::Table = toml::from_str(text).ok()?;
    let address = config.get("peer")?.get("advertise")?.as_str()?;
    Some(format!("{}/{}", address.split('.').nth(2)?, names.cluster))
}

/// The `XmppCluster` that a member has found on its volume. One foreign volume must not isolate a
/// cluster that has been started, so there the member asks for the annotation [`COPY_OF`].
fn owner_of_volumes<'a>(cluster: &Cluster, observed: &'a Observed) -> Option<&'a str> {
    if observed.recorded(cluster, Record::STARTED_KEY) == Some("true") {
        return None;
    }

    let containers = observed.pods.iter().filter_map(observe::container);
    let mut states = containers.flat_map(|it| it.state.iter().chain(&it.last_state));
    states.find_map(|state| {
        let output = state.terminated.as_ref()?.message.as_ref()?;
        let (_, rest) = output.split_once(VOLUME_OWNER)?;
        rest.split([':', ',']).next()
    })
}
