//! The step *build*: builds all objects that the cluster should have.

use std::borrow::Cow;
use std::collections::BTreeMap;

use xmpp_node_api::http_url;

use super::retention::{IMAGE, LEVEL};
use super::update_lock::Progress;
use crate::api::Object;
use crate::build::{self, Destinations, Inputs};
use crate::crd::MemoryDefaults;
use crate::crd::{TokensSpec, UpdatePolicy};
use crate::keyring;
use crate::model::cluster::Cluster;
use crate::model::names::{CONTAINER, KEEPS_MEMORY_LIMIT, OPERATOR, RETRIED};
use crate::model::release::Release;
use crate::model::{Plan, Record, Step};
use crate::plan::update::{self, Running, Update, WaitsFor, window};
use crate::reconcile::write::settings::destinations_in_force;
use crate::reconcile::{ReconcileContext, Reconciler};

/// The objects that the cluster should have.
pub(in crate::reconcile) struct Built {
    /// In the order in which they are applied.
    pub(in crate::reconcile) objects: Vec<Object>,
    /// These are all objects. Otherwise the spec is not valid, and they are only the Secrets.
    pub(in crate::reconcile) complete: bool,
    /// The update of the pods that waits for the owner or for the update lock.
    pub(in crate::reconcile) update: Option<Update>,
    /// Why a field of the spec has no effect: a reason in one word, and a message.
    pub(in crate::reconcile) refused: Option<(String, String)>,
}

impl Reconciler {
    /// Builds the objects in the order in which they are applied: after `secrets`, which are to be
    /// renewed, and with the StatefulSet at the end, since its pods mount the others.
    pub(in crate::reconcile) fn build(
        &self,
        ctx: &ReconcileContext<'_>,
        plan: &Plan,
        mut secrets: Vec<Object>,
    ) -> Built {
        let mut built = self.try_build(ctx, plan).unwrap_or_else(|problem| Built {
            objects: Vec::new(),
            complete: false,
            update: None,
            refused: Some(("InvalidSpec".to_owned(), format!("{problem:#}"))),
        });
        secrets.append(&mut built.objects);
        built.objects = secrets;
        built
    }

    fn try_build(&self, ctx: &ReconcileContext<'_>, plan: &Plan) -> anyhow::Result<Built> {
        if let Some(problem) = ctx.size_problem().or_else(|| malformed_key_url(ctx)) {
            anyhow::bail!(problem);
        }

        // The first build keeps the running pods, and so shows whether an update is pending.
        let (mut built, mut update) = build(ctx, plan, false)?;

        let mut refused = None;
        if ctx.cluster.spec.update_policy != Some(UpdatePolicy::Automatic)
            || ctx.cluster.spec.hibernated
        {
            self.update_lock.release(ctx.cluster);
        } else {
            let waits = self.may_update(ctx, plan, update.as_ref());
            match (waits, &mut update) {
                (Ok(WaitsFor::Nothing), Some(_)) => (built, update) = build(ctx, plan, true)?,
                (Ok(waits), Some(update)) if !update.needs_consent => update.waits = waits,
                (Ok(_), _) => {}
                (Err(problem), _) => refused = Some(("InvalidSpec".to_owned(), problem)),
            }
        }

        let refused = refused
            .or_else(|| too_old(ctx))
            .or_else(|| too_new(ctx.cluster, &built, &releases(ctx)))
            .or_else(|| Some(("InvalidSpec".to_owned(), ctx.cluster.exposure_problem()?)));
        Ok(Built {
            objects: built,
            complete: true,
            update,
            refused,
        })
    }
}

impl Reconciler {
    /// What the update waits for in a cluster with `updatePolicy: Automatic`.
    ///
    /// # Errors
    /// The window is not valid.
    fn may_update(
        &self,
        ctx: &ReconcileContext<'_>,
        plan: &Plan,
        update: Option<&Update>,
    ) -> Result<WaitsFor, String> {
        let is_healthy = plan.step == Step::Rest && ctx.view.pods.iter().all(|pod| pod.ready);
        let automatic = update.filter(|update| !update.needs_consent);
        let window = ctx.cluster.spec.update_window.as_ref();
        let closed = match window.filter(|_| automatic.is_some()) {
            Some(window) if !window::is_open(window, ctx.now)? => Some(window),
            _ => None,
        };

        let progress = match automatic {
            Some(_) if closed.is_none() => Progress::Pending,
            _ if ctx.view.pods.iter().any(|pod| pod.outdated) => Progress::Rolling,
            _ if !is_healthy => Progress::Recovering,
            _ => Progress::Idle,
        };
        let lock = self.update_lock.try_acquire(ctx.cluster, progress);

        Ok(match (automatic, closed, lock) {
            (None, ..) => WaitsFor::Owner,
            (_, Some(window), _) => WaitsFor::Time(format!(
                "during the update window ({})",
                window::describe(window)
            )),
            (.., Err(other)) => WaitsFor::Time(other),
            (.., Ok(())) => WaitsFor::Nothing,
        })
    }
}

/// Why a new URL in `spec.clients.token` is refused. The leader checks the URLs in requests, but
/// these reach the members in their configuration files.
///
/// Earlier releases accepted malformed URLs, and such a cluster must go on being reconciled.
fn malformed_key_url(ctx: &ReconcileContext<'_>) -> Option<String> {
    let token = ctx.cluster.spec.token()?;
    let names = &ctx.cluster.names;
    let files = ctx.observed.object("ConfigMap", &names.config());
    let file = files.and_then(|it| it.text(&format!("{}.toml", names.pod(0))));

    // A cluster that returns on retained volumes has no file to compare with.
    if file.is_none() && !matches!(ctx.view.record, Record::New(_)) {
        return None;
    }

    let is_in_force =
        |url: &str| file.is_some_and(|it| it.contains(&toml::Value::from(url).to_string()));

    let urls = [
        ("jwksUrl", &token.jwks_url),
        ("keyServer", &token.key_server),
    ];
    urls.into_iter().find_map(|(field, url)| {
        let url = url.as_deref().filter(|it| !is_in_force(it))?;
        let error = http_url::parse(url).err()?;
        Some(format!("spec.clients.token.{field}: {error}"))
    })
}

/// The level of the cluster, also if no member answers at the moment.
pub(in crate::reconcile) fn level(ctx: &ReconcileContext<'_>) -> Option<i32> {
    let reported = ctx.view.statuses().into_iter();
    let reported = reported.filter_map(|node| Some(node.level.as_ref()?.current.into()));
    let last = ctx.resource.status.as_ref();
    let reported = reported.chain(last.and_then(|status| status.level)).max();
    reported.or_else(|| ctx.observed.recorded(ctx.cluster, LEVEL)?.parse().ok())
}

/// The StatefulSet of a cluster that has been started, or what the record knows of it if it was
/// deleted.
fn stateful_set<'a>(ctx: &'a ReconcileContext<'_>) -> Option<Cow<'a, Object>> {
    // Going back to a backup approves no update.
    let going_back = ctx.observed.recorded(ctx.cluster, Record::GOING_BACK_KEY);
    match (&ctx.view.record, ctx.observed.stateful_set(ctx.cluster)) {
        (Record::New(_), _) if going_back.is_none() => None,
        (_, Some(set)) => Some(Cow::Borrowed(set)),
        (_, None) => ctx
            .observed
            .recorded(ctx.cluster, IMAGE)
            .map(|image| Cow::Owned(update::former_set(image))),
    }
}

/// The members on which an update has an effect.
fn running<'a>(ctx: &'a ReconcileContext<'_>, set: &'a Object) -> Running<'a> {
    let cluster = ctx.cluster;
    let observed = &ctx.observed;
    Running {
        set,
        config: observed.object("ConfigMap", &cluster.names.config()),
        spec_was_seen: ctx.spec_was_seen(),
        level: level(ctx),
    }
}

/// Refuses `spec.image` if its release does not support the cluster's level.
fn too_old(ctx: &ReconcileContext<'_>) -> Option<(String, String)> {
    let set = stateful_set(ctx)?;
    let message = running(ctx, &set).refuses(ctx.cluster)?;
    Some(("ImageTooOld".to_owned(), message))
}

/// The releases of the images that members run, as they say themselves. A tag may have got another
/// image meanwhile, and then the newest release counts.
fn releases(ctx: &ReconcileContext<'_>) -> BTreeMap<String, Release> {
    let mut releases = BTreeMap::new();
    for pod in &ctx.observed.pods {
        let containers = pod.spec.iter().flat_map(|spec| &spec.containers);
        let mut containers = containers.filter(|one| one.name == CONTAINER);
        let image = containers.next().and_then(|one| one.image.clone());
        let name = pod.metadata.name.as_deref().unwrap_or_default();
        let node = ctx.view.named(name).and_then(|pod| pod.node.as_ref());
        let release = node.and_then(|node| Release::of_version(&node.version));
        if let Some((image, release)) = image.zip(release) {
            let known = releases.entry(image).or_insert(release);
            *known = release.max(*known);
        }
    }
    releases
}

/// A field of the spec that the members' release does not know, as a refusal.
fn too_new(
    cluster: &Cluster,
    objects: &[Object],
    releases: &BTreeMap<String, Release>,
) -> Option<(String, String)> {
    let set = objects.iter().find(|one| one.kind() == "StatefulSet")?;
    let image = update::image(set.pod_spec());
    let run = releases.get(image).copied();
    let release = run.or_else(|| Release::of_image(image))?;

    if let Some(needed) = cluster
        .spec
        .token()
        .map(TokensSpec::first_release)
        .filter(|it| release < *it && release >= Release::BROWSERS)
    {
        let message = format!(
            "spec.clients.token: members of release {release} support only keyRef, jwksRef, issuer and \
             audience, so they reject all clients without a password: upgrade to release {needed} or later; \
             see the condition UpdateAvailable"
        );
        return Some(("NeedsUpdate".to_owned(), message));
    }

    let (field, needed) = build::newer_field(cluster, Some(release))?;
    let message = format!(
        "{field}: members of release {release} do not support this field, so it has no effect yet: upgrade \
         to release {needed} or later; see the condition UpdateAvailable"
    );
    Some(("NeedsUpdate".to_owned(), message))
}

/// *Pure.* Builds all objects but Secrets. `automatic` allows an update without the owner's
/// approval.
fn build(
    ctx: &ReconcileContext<'_>,
    plan: &Plan,
    automatic: bool,
) -> anyhow::Result<(Vec<Object>, Option<Update>)> {
    let observed = &ctx.observed;
    let mut cluster = ctx.cluster.clone();
    cluster.spec.update_policy = automatic.then_some(UpdatePolicy::Automatic);
    let cas = observed.cas(&cluster);
    cluster.trusted_cas = cas.trusted.pem().map(str::to_owned);
    let cluster = &cluster;

    // The claim template of an existing StatefulSet is immutable.
    let claims = match observed.stateful_set(cluster) {
        Some(_) => observed.claim_template(cluster),
        None => Some(build::volumes::template(cluster, &observed.claims)),
    };
    let mut outgoing = Destinations::of_members(cluster, &observed.secrets);
    outgoing.extend(destinations_in_force(ctx));
    let inputs = Inputs {
        replicas: plan.replicas,
        claims,
        memory: ctx.memory_defaults(),
        trust: keyring::trust(cluster, &observed.secrets),
        cas,
        lacks_keys: keyring::client_keys(cluster, &observed.secrets).lacking,
        releases: releases(ctx),
        outgoing,
        outgoing_of_jobs: Destinations::of_jobs(cluster, &observed.secrets),
    };

    let set = stateful_set(ctx);
    let running = set.as_deref().map(|set| running(ctx, set));
    let (mut objects, update) =
        update::build(cluster, running, |cluster| build::objects(cluster, &inputs))?;

    let mut sets = objects.iter_mut();
    if let Some(set) = sets.find(|one| one.kind() == "StatefulSet") {
        // The template has been hashed by now, so this causes no update.
        let mut template = set.raw_pod_template().clone();
        build::own_service_account_alias(&mut template);
        set.set_raw_pod_template(template);

        let keeps_limit = inputs.memory == MemoryDefaults::V0_3;
        set.annotate(OPERATOR, &cluster.settings.operator);
        set.annotate(KEEPS_MEMORY_LIMIT, &keeps_limit.to_string());
        if ctx.view.creation_diagnosis.is_some() {
            // Kubernetes tries again after ever longer pauses, up to a quarter of an hour, but at
            // once if the StatefulSet changes.
            set.annotate(RETRIED, &(ctx.now.as_second() / 60).to_string());
        }
    }
    Ok((objects, update))
}
