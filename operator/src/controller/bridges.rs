//! Watches `XmppBridge`s, their Secrets and their namespaces, and tells the controllers which
//! cluster has changed.
//!
//! These watches are not part of a controller, which would pause all its watches while one fails.
//! So a missing CRD or permission never delays a cluster.

mod bindings;

use std::collections::BTreeSet;
use std::pin::pin;

use futures::channel::mpsc;
use futures::{SinkExt as _, Stream, StreamExt as _};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Namespace, Secret};
use kube::api::PartialObjectMeta;
use kube::runtime::WatchStreamExt as _;
use kube::runtime::reflector::store::Writer;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::runtime::watcher::{Config, Event, watcher};
use kube::{Api, Client, ResourceExt as _};
use tokio::sync::broadcast;
use tokio::time::sleep;
use tracing::{debug, warn};
use xmpp_protocol::backoff;

use self::bindings::Binder;
pub use self::bindings::BridgeRole;
use super::{CHANGING_INTERVAL, MAX_BACKOFF, POLL_INTERVAL, metadata_api};
use crate::api::{Access, BridgeCache, BridgeScope};
use crate::crd::{Tolerant, XmppBridge, XmppCluster};
use crate::metrics::Metrics;
use crate::model::Problem;
use crate::model::names::XMPP_BRIDGE;
use crate::reconcile::Reconciler;
use crate::report::claims::{CLUSTER_PAUSED, without_bridge};

/// The watches of a process.
pub struct BridgeWatch {
    /// The resources that they have seen.
    pub cache: BridgeCache,
    changes: Changes,
}

/// The cluster whose claims have changed; `None` if it may be any.
type Changes = broadcast::Sender<Option<ObjectRef<XmppCluster>>>;

impl BridgeWatch {
    /// Watches these namespaces, or with `*` all, for as long as the runtime lasts. With
    /// `selected`, it watches all, but their Secrets only where it has bound the role.
    pub fn start(
        client: &Client,
        access: &Access,
        metrics: &Metrics,
        namespaces: &[String],
        mut selected: Option<(BridgeScope, BridgeRole)>,
    ) -> Self {
        let mut namespaces: BTreeSet<&str> = namespaces.iter().map(String::as_str).collect();
        namespaces.extend(selected.is_some().then_some("*"));
        let all = namespaces.contains("*");
        namespaces.retain(|it| !it.is_empty() && (!all || *it == "*"));

        let mut cache = BridgeCache::default();
        let changes = Changes::new(256);
        for namespace in namespaces {
            let bridges = if all {
                Api::all(client.clone())
            } else {
                Api::namespaced(client.clone(), namespace)
            };
            let writer = Writer::<XmppBridge>::default();
            let claims = writer.as_reader();
            cache.0.push((namespace.to_owned(), claims.clone()));
            tokio::spawn(watch_bridges(
                bridges,
                writer,
                changes.clone(),
                metrics.clone(),
            ));

            let only = (!all).then_some(namespace);
            let namespaces = watch_namespaces(client, only, claims.clone(), changes.clone());
            if let Some((scope, role)) = selected.take() {
                let binder = Binder {
                    client: client.clone(),
                    access: access.clone(),
                    scope,
                    role,
                    bridges: claims,
                    namespaces,
                    changes: changes.clone(),
                };
                tokio::spawn(binder.run());
            } else {
                tokio::spawn(watch_secrets(
                    metadata_api(client, only),
                    claims,
                    changes.clone(),
                ));
            }
        }
        Self { cache, changes }
    }

    /// Triggers a reconciliation of each `known` cluster whose claims change.
    pub(super) async fn forward(
        &self,
        known: &Store<XmppCluster>,
        mut trigger: mpsc::Sender<ObjectRef<XmppCluster>>,
    ) {
        let mut changes = self.changes.subscribe();
        loop {
            let clusters = match changes.recv().await {
                Ok(Some(cluster)) => Vec::from_iter(known.get(&cluster)),
                Ok(None) | Err(_) => known.state(),
            };
            for cluster in clusters {
                // This fails only while the controller stops.
                let _ = trigger.send(ObjectRef::from_obj(&*cluster)).await;
            }
        }
    }
}

async fn watch_bridges(
    api: Api<Tolerant<XmppBridge>>,
    writer: Writer<XmppBridge>,
    changes: Changes,
    metrics: Metrics,
) {
    let events = paced(super::watch_tolerantly(api)).modify(|it| {
        it.metadata.managed_fields = None;
        it.metadata.annotations = None;
    });
    let mut events = pin!(events.reflect(writer));

    while let Some(event) = events.next().await {
        let cluster = match event {
            // The operator's own write of a status needs no reconciliation.
            Ok(Event::Apply(claim)) if is_observed(&claim) => continue,
            Ok(Event::Apply(claim) | Event::Delete(claim)) => Some(cluster_of(&claim)),
            Ok(Event::InitDone) => None,
            Ok(Event::Init | Event::InitApply(_)) => continue,
            Err(error) => {
                metrics.watch_failed("XmppBridge", &error);
                warn!(%error, "cannot watch XmppBridges: check their CRD and the operator's Roles");
                continue;
            }
        };
        // A controller that does not listen yet begins by reconciling all its clusters.
        let _ = changes.send(cluster);
    }
}

/// Starts to watch the labels of one namespace, or of all.
fn watch_namespaces(
    client: &Client,
    only: Option<&str>,
    claims: Store<XmppBridge>,
    changes: Changes,
) -> Store<Namespace> {
    let is_listed = only.is_some();
    let config = only.map_or_else(super::unlabelled, named);
    let writer = Writer::<Namespace>::default();
    let store = writer.as_reader();
    let events = paced(watcher(Api::<Namespace>::all(client.clone()), config)).modify(|it| {
        it.metadata.managed_fields = None;
        it.metadata.annotations = None;
    });

    tokio::spawn(async move {
        let mut events = pin!(events.reflect(writer));
        while let Some(event) = events.next().await {
            match event {
                Ok(Event::Apply(namespace) | Event::Delete(namespace)) if !is_listed => {
                    let name = namespace.metadata.name;
                    for claim in claims.state_filter(|it| it.metadata.namespace == name) {
                        let _ = changes.send(Some(cluster_of(&claim)));
                    }
                }
                // A recreated namespace has no Role, so the cache knows none of its claims.
                Ok(Event::Apply(_) | Event::Delete(_) | Event::InitDone) => {
                    drop(changes.send(None))
                }
                Ok(Event::Init | Event::InitApply(_)) => {}
                Err(error) => warn!(%error, "cannot watch the namespaces of XmppBridges"),
            }
        }
    });
    store
}

/// A permission with `resourceNames` allows only such a watch.
fn named(name: &str) -> Config {
    Config::default().fields(&format!("metadata.name={name}"))
}

async fn watch_secrets(
    api: Api<PartialObjectMeta<Secret>>,
    claims: Store<XmppBridge>,
    changes: Changes,
) {
    let mut events = pin!(paced(watcher(api, Config::default().labels(XMPP_BRIDGE))));
    while let Some(event) = events.next().await {
        match event {
            Ok(Event::Apply(secret) | Event::Delete(secret)) => {
                let name = secret.labels().get(XMPP_BRIDGE).map_or("", String::as_str);
                let claim = ObjectRef::new(name).within(&secret.namespace().unwrap_or_default());
                if let Some(claim) = claims.get(&claim) {
                    let _ = changes.send(Some(cluster_of(&claim)));
                }
            }
            Ok(Event::InitDone) => drop(changes.send(None)),
            Ok(Event::Init | Event::InitApply(_)) => {}
            Err(error) => debug!(%error, "cannot watch the Secrets of XmppBridges"),
        }
    }
}

/// Waits longer after each failure. The library's backoff starts again at the `Init` of each
/// attempt.
fn paced<K, E>(
    events: impl Stream<Item = Result<Event<K>, E>>,
) -> impl Stream<Item = Result<Event<K>, E>> {
    let mut failures = 0_u32;
    events.then(move |event| {
        let wait = event
            .is_err()
            .then(|| backoff::delay(CHANGING_INTERVAL, MAX_BACKOFF, failures));
        failures = match &event {
            Ok(Event::Init) => failures,
            Ok(_) => 0,
            Err(_) => failures.saturating_add(1),
        };

        async move {
            if let Some(wait) = wait {
                sleep(wait).await;
            }
            event
        }
    })
}

/// Writes the status of the claims that no reconciliation reaches, because their cluster in this
/// controller's namespace is missing or paused.
pub(super) async fn report_unreached(
    reconciler: &Reconciler,
    namespace: Option<&str>,
    known: &Store<XmppCluster>,
) {
    loop {
        sleep(POLL_INTERVAL).await;
        for claim in reconciler.bridges.all() {
            let (of, name) = claim.cluster();
            let cluster = known.get(&cluster_of(&claim));
            let (reason, what) = match &cluster {
                _ if namespace.is_some_and(|it| it != of) => continue,
                None => (
                    "ClusterNotFound",
                    "does not exist: create it, or recreate this XmppBridge with another clusterRef",
                ),
                Some(cluster) if cluster.spec.paused => (
                    CLUSTER_PAUSED,
                    "is paused: the bridge stays as it is, and changes wait",
                ),
                Some(_) => continue,
            };

            let why = Problem::new(
                reason,
                format!("clusterRef: XmppCluster {of}/{name} {what}"),
            );
            let status = without_bridge(&claim, &why, Timestamp::now());
            if claim.status.as_ref() != Some(&status)
                && (cluster.is_some() || is_missing(reconciler, of, name).await)
                && let Err(error) = reconciler.access.write_bridge_status(&claim, &status).await
            {
                debug!(%error, "cannot update the XmppBridge status");
            }
        }
    }
}

/// Asks the API server, because the controller's cache is empty while the operator starts.
async fn is_missing(reconciler: &Reconciler, namespace: &str, cluster: &str) -> bool {
    let all = reconciler.access.list("XmppCluster", namespace, "").await;
    all.is_ok_and(|all| all.iter().all(|it| it.name() != cluster))
}

fn is_observed(claim: &XmppBridge) -> bool {
    let observed = claim.status.as_ref().and_then(|it| it.observed_generation);
    observed == claim.metadata.generation
        && claim.metadata.deletion_timestamp.is_none()
        && claim.spec.gap.is_none()
}

fn cluster_of(claim: &XmppBridge) -> ObjectRef<XmppCluster> {
    let (namespace, name) = claim.cluster();
    ObjectRef::new(name).within(namespace)
}
