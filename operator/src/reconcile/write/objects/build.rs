//! The step *build*: builds all objects that the cluster should have.

use std::borrow::Cow;

use xmpp_node_api::http_url;
use xmpp_node_api::version::Release;

use super::retention::LEVEL;
use super::update_lock::Progress;
use crate::api::Object;
use crate::build::{self, Destinations, Inputs};
use crate::crd::MemoryDefaults;
use crate::crd::UpdatePolicy;
use crate::keyring;
use crate::model::names::{KEEPS_MEMORY_LIMIT, OPERATOR, RETRIED};
use crate::model::{Plan, Record, Step};
use crate::plan::update::too_old::{self, Outcome, Restriction};
use crate::plan::update::{self, Running, Update, WaitsFor, window};
use crate::reconcile::write::settings::destinations_in_force;
use crate::reconcile::{ReconcileContext, Reconciler};

/// The objects that the cluster should have.
pub(in crate::reconcile) struct Built {
    /// The objects, in the order in which they are applied.
    pub(in crate::reconcile) objects: Vec<Object>,
    /// Whether `objects` has all objects. Otherwise they are the Secrets, and at most the
    /// StatefulSet.
    pub(in crate::reconcile) complete: bool,
    /// The update of the pods that waits for the owner or for the update lock, if that is known.
    pub(in crate::reconcile) update: Option<Option<Update>>,
    /// The members stop for their joint restart.
    pub(in crate::reconcile) stops_members: bool,
    /// Why a field of the spec has no effect: a reason in one word, and a message.
    pub(in crate::reconcile) refused: Option<(String, String)>,
}

impl Built {
    fn refused(reason: &str, message: String) -> Self {
        Self {
            objects: Vec::new(),
            complete: false,
            update: None,
            stops_members: false,
            refused: Some((reason.to_owned(), message)),
        }
    }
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
        let mut built = match unsupported_image(ctx) {
            Some(problem) => Built::refused("ImageTooOld", problem),
            None => self
                .try_build(ctx, plan)
                .unwrap_or_else(|problem| Built::refused("InvalidSpec", format!("{problem:#}"))),
        };
        if !built.complete && ctx.view.releases.too_old.is_some() {
            secrets.retain(|it| !drops_client_key(ctx, it));
        }
        secrets.append(&mut built.objects);
        built.objects = secrets;
        built
    }

    fn try_build(&self, ctx: &ReconcileContext<'_>, plan: &Plan) -> anyhow::Result<Built> {
        if let Some(problem) = ctx.size_problem().or_else(|| malformed_key_url(ctx)) {
            anyhow::bail!(problem);
        }

        // The first build keeps the running pods, and so shows whether an update is pending.
        let mut built = build(ctx, plan, false)?;

        let mut refused = None;
        if ctx.cluster.spec.update_policy != Some(UpdatePolicy::Automatic)
            || ctx.cluster.spec.hibernated
        {
            self.update_lock.release(ctx.cluster);
        } else {
            let waits = self.may_update(ctx, plan, built.update.as_ref());
            match (waits, &mut built.update) {
                (Ok(WaitsFor::Nothing), Some(_)) => built = build(ctx, plan, true)?,
                (Ok(waits), Some(update)) if !update.needs_consent => update.waits = waits,
                (Ok(_), _) => {}
                (Err(problem), _) => refused = Some(("InvalidSpec".to_owned(), problem)),
            }
        }

        let refused = refused
            .or_else(|| refused_image(ctx))
            .or_else(|| held_edit(ctx, &built))
            .or_else(|| Some(("InvalidSpec".to_owned(), ctx.cluster.exposure_problem()?)));
        Ok(Built {
            objects: built.objects,
            complete: built.restriction.is_none(),
            update: Some(built.update),
            stops_members: built.restriction == Some(Restriction::Stopping),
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
            // An update that was taken back keeps the lock, so that it reaches no other cluster.
            _ if ctx.revisions.unfinished().is_some() => Progress::Rolling,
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
/// A cluster that has a malformed URL in force must go on being reconciled.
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

/// The objects of a cluster that has been started, with the newest revision that a member runs.
struct Present<'a> {
    /// The StatefulSet, or what the record knows of it if it was deleted.
    set: Cow<'a, Object>,
    config: Option<Cow<'a, Object>>,
}

impl<'a> Present<'a> {
    fn of(ctx: &'a ReconcileContext<'_>) -> Option<Self> {
        let (cluster, observed) = (ctx.cluster, &ctx.observed);
        // Going back to a backup approves no update.
        let going_back = observed.recorded(cluster, Record::GOING_BACK_KEY);
        let mut set = match (&ctx.view.record, observed.stateful_set(cluster)) {
            (Record::New(_), _) if going_back.is_none() => return None,
            (_, Some(set)) => Cow::Borrowed(set),
            (_, None) => {
                let image = observed.recorded(cluster, Record::IMAGE_KEY)?;
                Cow::Owned(update::former_set(image))
            }
        };

        let config = observed.object("ConfigMap", &cluster.names.config());
        let mut config = config.map(Cow::Borrowed);
        if let Some((revision, config)) = ctx.revisions.running(&ctx.view).zip(config.as_mut()) {
            revision.install_template(set.to_mut());
            revision.install_files(config.to_mut());
        }
        Some(Self { set, config })
    }

    /// The members on which an update has an effect.
    fn running<'b>(&'b self, ctx: &'b ReconcileContext<'_>) -> Running<'b> {
        Running {
            set: &self.set,
            config: self.config.as_deref(),
            revisions: &ctx.revisions,
            spec_was_seen: ctx.spec_was_seen(),
            level: level(ctx),
            releases: &ctx.view.releases,
        }
    }
}

/// Refuses `spec.image` if running members cannot change to it.
fn refused_image(ctx: &ReconcileContext<'_>) -> Option<(String, String)> {
    let message = Present::of(ctx)?.running(ctx).refuses(ctx.cluster)?;
    Some(("ImageTooOld".to_owned(), message))
}

/// Refuses an image for a new cluster if it may not start with this operator's configuration.
fn unsupported_image(ctx: &ReconcileContext<'_>) -> Option<String> {
    let image = ctx.cluster.image();
    let release = ctx.view.releases.of_image(image)?;
    (release.is_too_old() && Present::of(ctx).is_none()).then(|| {
        format!(
            "the image {image} has release {release}, but this operator creates only members of \
             {} or later: set spec.image to such a release. It restores the backups of all \
             earlier ones",
            Release::PREVIOUS
        )
    })
}

/// Whether a renewed Secret lacks a file that the members' present configuration may name.
fn drops_client_key(ctx: &ReconcileContext<'_>, secret: &Object) -> bool {
    let name = keyring::client_keys(ctx.cluster, &ctx.observed.secrets).name;
    let present = ctx.observed.secrets.own.get(&name);
    let is_kept = |file| secret.secret_data().is_some_and(|it| it.contains_key(file));
    secret.name() == name && present.is_some_and(|it| !it.keys().all(is_kept))
}

/// Refuses a change of the pods of members that are too old.
fn held_edit(ctx: &ReconcileContext<'_>, built: &Outcome) -> Option<(String, String)> {
    let too_old = ctx.view.releases.too_old.as_ref()?;
    let message = format!(
        "the spec needs other pods or configuration files, which the operator does not write for \
         these members: {too_old}. Revert the change, or see the condition UpdateAvailable"
    );
    (built.restriction == Some(Restriction::Edited)).then(|| ("NeedsUpdate".to_owned(), message))
}

/// *Pure.* Builds all objects but Secrets. `automatic` allows an update without the owner's
/// approval.
fn build(ctx: &ReconcileContext<'_>, plan: &Plan, automatic: bool) -> anyhow::Result<Outcome> {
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
    let keys = keyring::client_keys(cluster, &observed.secrets);
    let inputs = Inputs {
        replicas: plan.replicas,
        claims,
        memory: ctx.memory_defaults(),
        trust: keyring::trust(cluster, &observed.secrets),
        cas,
        lacks_keys: keys.lacking,
        client_keys: Some(keys.name),
        outgoing,
        outgoing_of_jobs: Destinations::of_jobs(cluster, &observed.secrets),
    };

    let present = Present::of(ctx);
    let running = present.as_ref().map(|it| it.running(ctx));
    let objects = |cluster: &_| build::objects(cluster, &inputs);
    let mut built = match running.zip(ctx.view.releases.too_old.as_ref()) {
        Some((running, oldest)) => too_old::build(cluster, running, &ctx.view, oldest, objects)?,
        None => {
            let (objects, update) = update::build(cluster, running, objects)?;
            Outcome::unrestricted(objects, update)
        }
    };

    let mut sets = built.objects.iter_mut();
    if let Some(set) = sets.find(|one| one.kind() == "StatefulSet") {
        // The template has been hashed by now, so this causes no update.
        let mut template = set.raw_pod_template().clone();
        build::own_service_account_alias(&mut template);
        set.set_raw_pod_template(template);

        if let Some(running) = running {
            running.note_spent_approval(cluster, set);
        }

        let keeps_limit = inputs.memory == MemoryDefaults::V0_3;
        set.annotate(OPERATOR, &cluster.settings.operator);
        set.annotate(KEEPS_MEMORY_LIMIT, &keeps_limit.to_string());
        if ctx.view.creation_diagnosis.is_some() {
            // Kubernetes tries again after ever longer pauses, up to a quarter of an hour, but at
            // once if the StatefulSet changes.
            set.annotate(RETRIED, &(ctx.now.as_second() / 60).to_string());
        }
    }
    Ok(built)
}
