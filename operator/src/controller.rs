//! Decides when a reconciliation of a cluster is due: after a change of its resource or objects,
//! after a change that its members report, and at the latest after some time. All times between
//! reconciliations are here.
//!
//! **Between reconciliations the operator asks the members, not the API server.** A cluster at rest
//! therefore costs the API server no requests at all; the only regular one is the renewal of the
//! operator's Lease.

pub mod domain;

mod bridges;

use std::collections::{BTreeSet, HashMap};
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use futures::channel::mpsc;
use futures::stream::FuturesUnordered;
use futures::{Stream, StreamExt as _, TryStreamExt as _};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::batch::v1::{CronJob, Job};
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Pod, Secret, Service};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::api::PartialObjectMeta;
use kube::runtime::controller::{Action, Config as ControllerConfig, Controller, Error};
use kube::runtime::reflector::{ObjectRef, Store};
use kube::runtime::utils::Backoff;
use kube::runtime::watcher::Event;
use kube::runtime::{WatchStreamExt as _, reflector, watcher};
use kube::{Api, Client, Resource, ResourceExt as _};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use tracing::{debug, warn};
use xmpp_protocol::backoff;

pub use self::bridges::{BridgeRole, BridgeWatch};
use crate::crd::{Gap, OwnKind, Tolerant, XmppCluster, XmppClusterStatus};
use crate::keyring::jitsi_chart;
use crate::members::Members;
use crate::model::cluster::{Cluster, Settings};
use crate::model::names::MANAGER;
use crate::reconcile::{ReconcileError, Reconciler, Requeue, fingerprint};

/// Time between reconciliations of a cluster at rest. Every change causes a reconciliation at once.
const AT_REST_INTERVAL: Duration = Duration::from_secs(300);
/// Time between reconciliations of a cluster that is changing.
const CHANGING_INTERVAL: Duration = Duration::from_secs(1);
/// Time between reconciliations of a cluster that waits for something.
const WAITING_INTERVAL: Duration = Duration::from_secs(15);
/// Time between reconciliations of a cluster that waits for a correction outside Kubernetes.
const SLOW_INTERVAL: Duration = Duration::from_secs(60);
/// Time in which further changes are gathered before a reconciliation.
const DEBOUNCE_DELAY: Duration = Duration::from_millis(200);
/// Most reconciliations at the same time. There is never more than one of the same cluster.
const MAX_CONCURRENT: u16 = 16;
/// Time between two questions to the members of a cluster between reconciliations.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// Least time between a reconciliation and the next one that is caused by the members' answers.
const MIN_INTERVAL: Duration = Duration::from_secs(10);
/// Longest time between reconciliations that fail: a corrected quota or policy causes no
/// reconciliation by itself.
const MAX_BACKOFF: Duration = Duration::from_secs(60);
/// Longest pause after a failed watch. It stops all watches of the namespace, and each of them may
/// have an error queued, so the recovery takes a dozen pauses.
const MAX_WATCH_PAUSE: Duration = Duration::from_secs(3);

/// The pauses after failed watches.
#[derive(Default)]
struct WatchPauses {
    failures: u32,
}

impl Iterator for WatchPauses {
    type Item = Duration;

    fn next(&mut self) -> Option<Duration> {
        self.failures = self.failures.saturating_add(1);
        Some(with_jitter(backoff::delay(
            DEBOUNCE_DELAY,
            MAX_WATCH_PAUSE,
            self.failures,
        )))
    }
}

impl Backoff for WatchPauses {
    fn reset(&mut self) {
        self.failures = 0;
    }
}

/// The state that all reconciliations share.
struct Context {
    reconciler: Reconciler,
    settings: Settings,
    watched: Mutex<HashMap<ObjectRef<XmppCluster>, Watched>>,
    /// When a failed watch was last logged.
    warned: Mutex<Option<Instant>>,
}

/// A cluster between two reconciliations.
struct Watched {
    members: Option<Members>,
    /// The fingerprint of the members' answers in the last reconciliation.
    fingerprint: u64,
    /// See [`Outcome::followed`](crate::reconcile::Outcome::followed).
    followed: BTreeSet<jitsi_chart::Name>,
    /// The end of the last reconciliation.
    at: Instant,
    /// Number of failed reconciliations since the last successful one.
    failures: u32,
}

/// Serves the clusters of one namespace, or of all, until `stop`, and then waits for the
/// reconciliations that are under way.
pub async fn run(
    client: Client,
    namespace: Option<&str>,
    reconciler: Reconciler,
    settings: Settings,
    claims: &BridgeWatch,
    stop: impl Future<Output = ()> + Send + Sync + 'static,
) {
    let ours =
        watcher::Config::default().labels(&format!("app.kubernetes.io/managed-by={MANAGER}"));
    let context = Arc::new(Context {
        reconciler,
        settings,
        watched: Mutex::default(),
        warned: Mutex::default(),
    });

    let (trigger, triggered) = mpsc::channel(64);
    let config = ControllerConfig::default()
        .debounce(DEBOUNCE_DELAY)
        .concurrency(MAX_CONCURRENT);
    let controller = of_clusters(&client, namespace).with_config(config);

    let store = controller.store();
    let known = store.clone();
    let maps = store.clone();
    let [of_sets, of_maps, of_secrets] = [(); 3].map(|()| Arc::clone(&context));

    // Only metadata is watched. The content is read in each reconciliation, so memory does not grow
    // with it.
    let controller = controller
        .watches(
            metadata_api::<StatefulSet>(&client, namespace),
            ours.clone(),
            by_label,
        )
        .watches(
            metadata_api::<StatefulSet>(&client, namespace),
            watcher::Config::default().labels("app.kubernetes.io/component=prosody"),
            move |set| of_sets.following(&set),
        )
        .watches(
            metadata_api::<Pod>(&client, namespace),
            ours.clone(),
            by_label,
        )
        .watches(
            metadata_api::<PersistentVolumeClaim>(&client, namespace),
            // Kubernetes gives the members' claims only the labels of the StatefulSet's selector.
            watcher::Config::default().labels("app.kubernetes.io/name=xmpp-node"),
            by_label,
        )
        .watches(
            metadata_api::<CronJob>(&client, namespace),
            ours.clone(),
            by_label,
        )
        .watches(
            metadata_api::<Job>(&client, namespace),
            ours.clone(),
            by_label,
        )
        .watches(
            metadata_api::<ConfigMap>(&client, namespace),
            unlabelled(),
            move |map| {
                let names =
                    |one: &XmppCluster, name: &str| one.spec.given_maps().any(|it| it == name);
                [of_maps.following(&map), by_name(&maps, map, names)].concat()
            },
        )
        .watches(
            metadata_api::<Service>(&client, namespace),
            ours.clone(),
            by_label,
        )
        .watches(
            metadata_api::<PodDisruptionBudget>(&client, namespace),
            ours.clone(),
            by_label,
        )
        .watches(
            metadata_api::<NetworkPolicy>(&client, namespace),
            ours,
            by_label,
        )
        .watches(
            metadata_api::<Secret>(&client, namespace),
            unlabelled(),
            move |secret| {
                [
                    of_secrets.following(&secret),
                    by_name(&store, secret, names_secret),
                ]
                .concat()
            },
        )
        .reconcile_on(triggered)
        .trigger_backoff(WatchPauses::default())
        .graceful_shutdown_on(stop);

    let running = controller
        .run(reconcile, error_policy, Arc::clone(&context))
        .for_each(async |done| match done {
            Ok(_) => {}
            Err(Error::QueueError(error)) => context.watch_failed(&error),
            Err(error) => debug!(%error, "a reconciliation failed"),
        });
    tokio::select! {
        () = running => {}
        () = claims.forward(&known, trigger.clone()) => {}
        () = bridges::report_unreached(&context.reconciler, namespace, &known) => {}
        () = poll_members(&context, namespace, &known, trigger) => {}
    }
}

/// A watch of everybody's objects. Their metadata may have 256 KiB of annotations, such as a copy
/// of the content by `kubectl apply`, so the first list comes in small pages.
fn unlabelled() -> watcher::Config {
    watcher::Config::default().page_size(16)
}

fn of_clusters(client: &Client, namespace: Option<&str>) -> Controller<XmppCluster> {
    let api: Api<Tolerant<XmppCluster>> = match namespace {
        Some(namespace) => Api::namespaced(client.clone(), namespace),
        None => Api::all(client.clone()),
    };

    // The `XmppBridge`s of a cluster learn from the store that it is paused.
    let events = watch_tolerantly(api).modify(|it| it.spec.paused |= it.spec.gap.is_some());
    let (store, writer) = reflector::store();
    Controller::for_stream(events.reflect(writer).applied_objects(), store)
}

/// A watch that no single resource can stop.
fn watch_tolerantly<K>(
    api: Api<Tolerant<K>>,
) -> impl Stream<Item = watcher::Result<Event<K>>> + Send
where
    K: OwnKind + Clone + Debug + Send + 'static,
{
    watcher(api, watcher::Config::default()).map_ok(|event| match event {
        Event::Apply(it) => Event::Apply(it.0),
        Event::Delete(it) => Event::Delete(it.0),
        Event::Init => Event::Init,
        Event::InitApply(it) => Event::InitApply(it.0),
        Event::InitDone => Event::InitDone,
    })
}

async fn reconcile(
    mut resource: Arc<XmppCluster>,
    context: Arc<Context>,
) -> Result<Action, ReconcileError> {
    let key = ObjectRef::from_obj(&*resource);
    // For a second after an upgrade of the CRD, a running watch still prunes by the former one. No
    // later event corrects that copy.
    if is_pruned(&resource) {
        let (access, namespace) = (&context.reconciler.access, resource.namespace());
        let stored = access
            .cluster(&namespace.unwrap_or_default(), &key.name)
            .await?;
        resource = stored.map_or(resource, Arc::new);
    }
    if is_new(&resource) {
        Arc::make_mut(&mut resource).status = None;
    }
    if resource.meta().deletion_timestamp.is_some() {
        context.watched.lock().remove(&key);
        return Ok(Action::await_change());
    }

    let cluster = Cluster::new(&resource, &context.settings);
    let outcome = context.reconciler.run(&resource, &cluster).await?;

    let (result, wait) = match outcome.requeue {
        Requeue::Soon => ("goes_on", CHANGING_INTERVAL),
        Requeue::Later => ("waits", WAITING_INTERVAL),
        Requeue::Slowly => ("waits", SLOW_INTERVAL),
        Requeue::Rest => ("rests", AT_REST_INTERVAL),
    };
    let result = if outcome.refused { "failed" } else { result };
    context.reconciler.metrics.passed(result);

    context.watched.lock().insert(
        key,
        Watched {
            members: outcome.members,
            fingerprint: outcome.fingerprint,
            followed: outcome.followed,
            at: Instant::now(),
            failures: 0,
        },
    );
    Ok(Action::requeue(with_jitter(wait)))
}

fn is_pruned(resource: &XmppCluster) -> bool {
    let gap = resource.spec.gap.as_ref();
    gap.is_some_and(|it| it.reason == Gap::PRUNED)
}

/// Whether no operator has observed the resource yet.
fn is_new(resource: &XmppCluster) -> bool {
    let status = resource.status.as_ref();
    status.is_some_and(XmppClusterStatus::is_placeholder)
}

fn error_policy(
    resource: Arc<XmppCluster>,
    error: &ReconcileError,
    context: Arc<Context>,
) -> Action {
    let key = ObjectRef::from_obj(&*resource);
    context.reconciler.metrics.passed("failed");
    if error.is_race() {
        debug!(cluster = %key, %error, "reconciliation is requeued");
        return Action::requeue(with_jitter(CHANGING_INTERVAL));
    }

    warn!(cluster = %key, %error, "reconciliation failed");
    let mut watched = context.watched.lock();
    let watched = watched.entry(key).or_insert_with(|| Watched {
        members: None,
        fingerprint: 0,
        followed: BTreeSet::new(),
        at: Instant::now(),
        failures: 0,
    });
    watched.failures = watched.failures.saturating_add(1);
    let wait = backoff::delay(CHANGING_INTERVAL, MAX_BACKOFF, watched.failures);
    Action::requeue(with_jitter(wait))
}

impl Context {
    /// Counts each failure, and logs one a minute.
    fn watch_failed(&self, error: &watcher::Error) {
        self.reconciler.metrics.watch_failed("XmppCluster", error);

        let mut warned = self.warned.lock();
        if warned.is_none_or(|it| it.elapsed() >= SLOW_INTERVAL) {
            *warned = Some(Instant::now());
            warn!(%error, "a watch was interrupted");
        }
    }

    /// The clusters whose last reconciliation has looked for this object.
    fn following<K>(&self, object: &PartialObjectMeta<K>) -> Vec<ObjectRef<XmppCluster>>
    where
        K: Resource<DynamicType = ()>,
    {
        let kind = K::kind(&());
        let name = object.name_any();
        let namespace = object.namespace();
        let follows = |it: &Watched| it.followed.iter().any(|it| kind == it.0 && name == it.1);
        let watched = self.watched.lock();
        let found = watched
            .iter()
            .filter(|(key, it)| key.namespace == namespace && follows(it));
        found.map(|(key, _)| key.clone()).collect()
    }
}

/// Asks the members of all clusters for their status, and triggers a reconciliation of each cluster
/// whose answers have changed.
async fn poll_members(
    context: &Context,
    namespace: Option<&str>,
    known: &Store<XmppCluster>,
    mut trigger: mpsc::Sender<ObjectRef<XmppCluster>>,
) {
    loop {
        sleep(with_jitter(POLL_INTERVAL)).await;
        let uids = known.state().iter().filter_map(|one| one.uid()).collect();
        context.reconciler.keep_only(namespace, &uids);

        let due: Vec<_> = {
            let mut watched = context.watched.lock();
            // No reconciliation follows the deletion of a resource, so its cluster is forgotten
            // here.
            watched.retain(|key, _| known.get(key).is_some());
            let due = watched
                .iter()
                .filter(|(_, watched)| watched.at.elapsed() >= MIN_INTERVAL);
            due.filter_map(|(key, watched)| {
                Some((key.clone(), watched.members.clone()?, watched.fingerprint))
            })
            .collect()
        };

        let ask = async |(key, members, before): (ObjectRef<XmppCluster>, Members, u64)| {
            (fingerprint(&members.statuses().await) != before).then_some(key)
        };
        let mut asked: FuturesUnordered<_> = due.into_iter().map(ask).collect();
        while let Some(changed) = asked.next().await {
            // If the channel is full, the next question finds the same change.
            if let Some(key) = changed {
                let _ = trigger.try_send(key);
            }
        }
    }
}

fn metadata_api<K>(client: &Client, namespace: Option<&str>) -> Api<PartialObjectMeta<K>>
where
    K: Resource<DynamicType = (), Scope = k8s_openapi::NamespaceResourceScope>,
{
    match namespace {
        Some(namespace) => Api::namespaced(client.clone(), namespace),
        None => Api::all(client.clone()),
    }
}

/// The cluster that an object's labels name.
fn by_label<K>(object: PartialObjectMeta<K>) -> Option<ObjectRef<XmppCluster>>
where
    K: Resource<DynamicType = ()>,
{
    let meta = &object.metadata;
    let name = meta.labels.as_ref()?.get("app.kubernetes.io/instance")?;
    Some(ObjectRef::new(name).within(meta.namespace.as_deref()?))
}

fn names_secret(cluster: &XmppCluster, name: &str) -> bool {
    let issued = || cluster.spec.issuer().is_some() && is_issued(cluster, name);
    cluster.spec.given_secrets().any(|given| given == name) || issued()
}

/// Whether cert-manager writes the cluster's certificate into the Secret of this name.
fn is_issued(cluster: &XmppCluster, secret: &str) -> bool {
    let name = secret.strip_suffix("-issued");
    name.is_some_and(|name| name == cluster.name_any())
}

/// The clusters to which a Secret or ConfigMap belongs, and those whose spec names it.
fn by_name<K>(
    store: &Store<XmppCluster>,
    object: PartialObjectMeta<K>,
    names: impl Fn(&XmppCluster, &str) -> bool,
) -> Vec<ObjectRef<XmppCluster>>
where
    K: Resource<DynamicType = ()>,
{
    let name = object.name_any();
    let namespace = object.namespace();
    let naming = store.state().into_iter();
    let naming = naming.filter(|one| one.namespace() == namespace && names(one, &name));
    let naming = naming.map(|cluster| ObjectRef::from_obj(&*cluster));

    let managed = object
        .labels()
        .get("app.kubernetes.io/managed-by")
        .is_some_and(|by| by == MANAGER);
    let own = managed.then(|| by_label(object)).flatten();
    own.into_iter().chain(naming).collect()
}

/// The time with up to a tenth more or less, so that reconciliations of many clusters do not
/// coincide.
fn with_jitter(wait: Duration) -> Duration {
    let mut byte = [128_u8];
    // If the system gives no random number, the time stays as it is, which does no harm.
    let _ = aws_lc_rs::rand::SecureRandom::fill(&aws_lc_rs::rand::SystemRandom::new(), &mut byte);
    wait.mul_f64(0.9 + f64::from(byte[0]) / 1280.0)
}
