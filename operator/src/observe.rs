//! The step *observe*: reads everything that belongs to a cluster from the API server.
//!
//! All of it comes from the API server's quorum and not from a cache, since a step may follow that
//! cannot be undone.

mod external;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::core::v1::{ContainerStatus, Pod as KubePod};
use xmpp_node_api::shell::word;

use crate::api::needs::Needs;
use crate::api::{Access, ApiError, Object, Objects, SeenEvent};
use crate::build::{BRIDGES_CA, CLIENTS_CA, ClaimTemplate, TRUSTED_CA, metadata, volumes};
pub(crate) use crate::keyring::data_of as content;
use crate::keyring::jitsi_chart::{Chart, Contents, Sources};
use crate::keyring::{self, Cas, Data, Secrets};
use crate::model::Record;
use crate::model::cluster::Cluster;
use crate::model::names::{CONTAINER, REVOKE};

/// Age up to which an event counts. Kubernetes repeats an event more often than that while its
/// cause lasts.
const RECENT_WINDOW: Duration = Duration::from_secs(900);

/// Everything that a reconciliation has read from the API server.
#[derive(Clone, Debug, Default)]
pub struct Observed {
    /// Objects that have the cluster's labels.
    pub objects: Objects,
    /// The content of the cluster's Secrets, and of the Secrets and ConfigMaps that the resource
    /// names.
    pub secrets: Secrets,
    /// The Secrets that the resource names, and whose owner has revoked them.
    pub revoked: BTreeSet<String>,
    /// The members' pods.
    pub pods: Vec<KubePod>,
    /// The claims of the members' volumes.
    pub claims: Vec<Object>,
    /// Recent events about objects whose status does not explain their trouble, by kind and name.
    pub events: BTreeMap<(&'static str, String), Vec<SeenEvent>>,
}

/// *Reads.* Reads all objects of a cluster, and the Secrets and ConfigMaps that its resource names.
///
/// # Errors
/// [`ApiError`].
pub async fn observe(access: &Access, cluster: &Cluster) -> Result<Observed, ApiError> {
    let names = &cluster.names;
    let namespace = names.namespace.as_str();
    let labels = names.selector_text();
    let list = |kind: &'static str| access.list(kind, namespace, &labels);
    let (maps, secrets, services, sets, budgets, policies, claims, pods) = tokio::try_join!(
        list("ConfigMap"),
        list("Secret"),
        list("Service"),
        list("StatefulSet"),
        list("PodDisruptionBudget"),
        list("NetworkPolicy"),
        list("PersistentVolumeClaim"),
        access.pods(namespace, &labels),
    )?;

    let mut observed = Observed {
        claims,
        pods,
        ..Observed::default()
    };
    for secret in &secrets {
        observed
            .secrets
            .own
            .insert(secret.name().to_owned(), content(secret));
    }

    for name in cluster.spec.given_secrets() {
        if let Entry::Vacant(entry) = observed.secrets.given.entry(name) {
            let found = access.find("Secret", namespace, entry.key()).await?;
            if found.as_ref().is_some_and(is_revoked) {
                observed.revoked.insert(entry.key().clone());
            }
            entry.insert(found.as_ref().map(content));
        }
    }
    for name in cluster.spec.given_maps() {
        let found = access.find("ConfigMap", namespace, &name).await?;
        let found = found.as_ref().map(texts);
        observed.secrets.maps.insert(name, found);
    }
    observed.secrets.chart = chart(access, cluster, &observed.secrets).await?;

    let lists = [maps, secrets, services, sets, budgets, policies];
    for object in lists.into_iter().flatten() {
        let kind = object.kind().to_owned();
        observed
            .objects
            .insert((kind, object.name().to_owned()), object);
    }

    let template = observed.stateful_set(cluster).and_then(Object::pod_spec);
    let needs = template.map(Needs::of).unwrap_or_default().0.into_keys();
    observed.secrets.mounted = needs.filter(|it| it.0 == "Secret").map(|it| it.1).collect();

    for about in observed.unexplained(cluster) {
        let (kind, name) = &about;
        let events = access.events(namespace, kind, name).await?;
        let events = recent(events, Timestamp::now());
        observed.events.insert(about, events);
    }
    Ok(observed)
}

/// *Reads.* Reads Prosody's StatefulSet in Jitsi's Helm release, and the objects that it takes its
/// variables from.
async fn chart(access: &Access, cluster: &Cluster, known: &Secrets) -> Result<Chart, ApiError> {
    let namespace = cluster.names.namespace.as_str();
    let asked = cluster.spec.jitsi.as_ref();
    let Some((asked, name)) = asked.and_then(|it| Some((it, it.prosody()?))) else {
        return Ok(Chart::default());
    };

    let set = access.find("StatefulSet", namespace, &name).await?;
    let Some(sources) = Sources::new(asked, set.as_ref(), &cluster.names.jitsi()) else {
        return Ok(Chart::default());
    };

    let mut contents = Contents::new();
    for (kind, name) in sources.objects() {
        let is_secret = kind == "Secret";
        let data = match known.given.get(&name).filter(|_| is_secret) {
            Some(data) => data.clone(),
            None => {
                let found = access.find(kind, namespace, &name).await?;
                found.map(|it| if is_secret { content(&it) } else { texts(&it) })
            }
        };
        contents.insert((kind, name), data);
    }
    Ok(sources.assemble(&contents))
}

fn recent(mut events: Vec<SeenEvent>, now: Timestamp) -> Vec<SeenEvent> {
    events.retain(|event| !is_past(event.at, RECENT_WINDOW, now));
    events
}

/// Whether at least the time `by` has passed since `time`.
pub(crate) fn is_past(time: Timestamp, by: Duration, now: Timestamp) -> bool {
    now.duration_since(time).unsigned_abs() >= by && now > time
}

impl Observed {
    /// Objects whose trouble only events can explain: claims without a volume, pods that have a
    /// Node but do not start, and a StatefulSet with missing pods.
    fn unexplained(&self, cluster: &Cluster) -> Vec<(&'static str, String)> {
        let bound = |claim: &&Object| volumes::phase(claim) == Some("Bound");
        let claims = self.claims.iter().filter(|claim| !bound(claim));
        let claims = claims.map(|claim| ("PersistentVolumeClaim", claim.name().to_owned()));
        let desired = self
            .stateful_set(cluster)
            .and_then(|set| usize::try_from(set.replicas()?).ok());
        let lacking = desired.is_some_and(|desired| self.pods.len() < desired);
        let set = lacking.then(|| ("StatefulSet", cluster.names.cluster().to_owned()));
        let is_starting = |pod: &&KubePod| {
            let has_node = pod.spec.as_ref().is_some_and(|it| it.node_name.is_some());
            let phase = pod.status.as_ref().and_then(|it| it.phase.as_deref());
            has_node && phase == Some("Pending") && pod.metadata.deletion_timestamp.is_none()
        };
        let pods = self.pods.iter().filter(is_starting);
        let pods = pods.filter_map(|it| Some(("Pod", it.metadata.name.clone()?)));
        claims.chain(pods).chain(set).collect()
    }

    /// Adds the events that explain these objects' trouble. `of` returns the events about an object
    /// of that kind and name.
    pub fn explain(
        &mut self,
        cluster: &Cluster,
        now: Timestamp,
        of: impl Fn(&str, &str) -> Vec<SeenEvent>,
    ) {
        for (kind, name) in self.unexplained(cluster) {
            let mut events = of(kind, &name);
            events.sort_by_key(|event| std::cmp::Reverse(event.at));
            self.events.insert((kind, name), recent(events, now));
        }
    }

    /// Recent events about an object whose trouble they explain, the newest first.
    pub fn events_of(&self, kind: &'static str, name: &str) -> &[SeenEvent] {
        let found = self.events.get(&(kind, name.to_owned()));
        found.map_or(&[], Vec::as_slice)
    }

    /// An object of the cluster.
    pub fn object(&self, kind: &str, name: &str) -> Option<&Object> {
        self.objects.get(&(kind.to_owned(), name.to_owned()))
    }

    /// The StatefulSet, if it exists.
    pub fn stateful_set(&self, cluster: &Cluster) -> Option<&Object> {
        self.object("StatefulSet", cluster.names.cluster())
    }

    /// The value of a key in the cluster's record.
    pub fn recorded(&self, cluster: &Cluster, key: &str) -> Option<&str> {
        self.object("ConfigMap", &cluster.names.record())?.text(key)
    }

    /// The operator's record of the cluster. `None` if the cluster is new, so that its record has
    /// to be created.
    pub fn record(&self, cluster: &Cluster) -> Option<Record> {
        let id = self.recorded(cluster, Record::ID_KEY);
        match (id, self.recorded(cluster, Record::STARTED_KEY)) {
            (Some(id), Some("true")) => Some(Record::Started(id.to_owned())),
            (Some(id), _) => Some(Record::New(id.to_owned())),
            (None, _) if self.stateful_set(cluster).is_some() || !self.claims.is_empty() => {
                Some(Record::Lost)
            }
            (None, _) => None,
        }
    }

    /// Why data that an earlier resource of the same name has left cannot be served by this one: a
    /// message that says what to do.
    pub fn domain_mismatch(&self, cluster: &Cluster) -> Option<String> {
        let id = self.recorded(cluster, Record::ID_KEY)?;
        let domain = self.recorded(cluster, Record::DOMAIN_KEY)?;
        let started = self.recorded(cluster, Record::STARTED_KEY) == Some("true");

        let names = &cluster.names;
        let desired = &cluster.spec.domain;
        (started && domain != desired).then(|| {
            format!(
                "spec.domain is {desired}, but the volumes of {} hold cluster {id} of the domain \
                 {domain}: create the XmppCluster with that domain, or under another name; if \
                 the old data is no longer needed, delete the data by running `kubectl delete \
                 pvc,configmap -n {} -l {}`",
                names.cluster,
                word(&names.namespace),
                word(names.selector_text())
            )
        })
    }

    /// The template of the members' claims in the StatefulSet, if that exists.
    pub fn claim_template(&self, cluster: &Cluster) -> Option<ClaimTemplate> {
        let set = self.stateful_set(cluster)?.stateful_set_spec()?;
        let claim = set.volume_claim_templates.as_ref()?.first()?;
        let spec = claim.spec.as_ref()?;
        Some(ClaimTemplate {
            size: volumes::requested_size(spec)?.to_owned(),
            class: spec.storage_class_name.clone(),
            metadata: metadata::added(&claim.metadata),
        })
    }

    /// The CAs that members get: those that the resource names, or the last good ones.
    pub fn cas(&self, cluster: &Cluster) -> Cas {
        let map = self.object("ConfigMap", &cluster.names.config());
        let kept = |key: &str| map.and_then(|map| map.text(key));
        let kept = [BRIDGES_CA, CLIENTS_CA, TRUSTED_CA].map(kept);
        keyring::cas(cluster, &self.secrets, kept)
    }

    /// Names and addresses of the running pods, whose nodes may answer.
    pub fn addresses(&self) -> Vec<(String, String)> {
        let pods = self.pods.iter().filter(|pod| is_running(pod));
        let address = |pod: &KubePod| {
            let name = pod.metadata.name.clone()?;
            Some((name, pod.status.as_ref()?.pod_ip.clone()?))
        };
        pods.filter_map(address).collect()
    }
}

/// Whether a Secret has the annotation [`REVOKE`]. A misspelt value must not leave a leak open.
pub(crate) fn is_revoked(secret: &Object) -> bool {
    let value = secret.annotation(REVOKE);
    value.is_some_and(|it| !it.eq_ignore_ascii_case("false"))
}

fn texts(map: &Object) -> Data {
    let data = map.config_map_data().into_iter().flatten();
    data.map(|(key, value)| (key.clone(), value.as_bytes().to_vec()))
        .collect()
}

/// The status of the member's own container.
pub(crate) fn container(pod: &KubePod) -> Option<&ContainerStatus> {
    let mut all = pod.status.as_ref()?.container_statuses.iter().flatten();
    all.find(|one| one.name == CONTAINER)
}

/// Whether the member's own container runs.
pub(crate) fn is_running(pod: &KubePod) -> bool {
    let state = container(pod).and_then(|container| container.state.as_ref());
    state.is_some_and(|state| state.running.is_some())
}

/// Whether the pod's condition `Ready` is true.
pub(crate) fn is_ready(pod: &KubePod) -> bool {
    let status = pod.status.as_ref();
    let conditions = status.and_then(|status| status.conditions.as_ref());
    let mut conditions = conditions.into_iter().flatten();
    conditions.any(|condition| condition.type_ == "Ready" && condition.status == "True")
}
