//! Reads revisions from the StatefulSet and from the ConfigMap of the configuration, and writes
//! them there. [`Revisions`] are a key of that ConfigMap.
//!
//! A member reads its files again whenever its container restarts, so they must not change under
//! it. The first revision of a cluster has its files in the shared ConfigMap. A revision with other
//! files gets a ConfigMap of its own, which its pods mount over the shared one.

use k8s_openapi::api::core::v1::PodSpec;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Phase, Revision, Revisions};
use crate::api::needs::Needs;
use crate::api::{Object, hash, to_json};
use crate::build::{CONFIG_VOLUME, CONFIGURATION, TRUSTED_CA, parts};
use crate::members::view::View;
use crate::model::names::{CONTAINER, variant};
use crate::plan::update::{ASKED, BUILT, without_nulls};

/// Key of the ConfigMap.
const KEY: &str = "revisions.json";

#[derive(Serialize, Deserialize)]
struct Stored {
    /// The unique id of the `XmppCluster`. A restored copy must not get the pods of its original.
    owner: String,
    #[serde(flatten)]
    revisions: Revisions,
    /// All knowledge while a completed update has yet to last. `revisions` then has only that
    /// update, as the working revision. Otherwise the operator of release 0.8.0 would take the
    /// former image for approved, and return to it unasked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    probation: Option<Revisions>,
}

impl Stored {
    fn new(owner: &str, all: &Revisions) -> Self {
        let is_on_probation = all.rollout.is_some() && all.unfinished().is_none();
        let reached = || Revisions {
            working: all.reached().cloned(),
            ..Revisions::default()
        };
        Self {
            owner: owner.to_owned(),
            revisions: if is_on_probation {
                reached()
            } else {
                all.clone()
            },
            probation: is_on_probation.then(|| all.clone()),
        }
    }
}

impl Revisions {
    /// The revisions that `config` has for the resource with this unique id.
    pub fn load(config: Option<&Object>, owner: &str) -> Self {
        let text = config.and_then(|it| it.text(KEY));
        let stored = text.and_then(|it| serde_json::from_str::<Stored>(it).ok());
        let own = stored.filter(|it| it.owner == owner);
        own.map(|it| it.probation.unwrap_or(it.revisions))
            .unwrap_or_default()
    }

    /// Returns the ConfigMap that a built StatefulSet needs for its own files, if any, and makes
    /// its pods mount that. `present` is the StatefulSet that exists.
    ///
    /// The template has been hashed by now, so the place of its files never causes an update.
    pub fn separate_files(
        &self,
        set: &mut Object,
        config: &Object,
        present: Option<&Object>,
        view: &View,
    ) -> Option<Object> {
        let built = Revision::id_of(set);
        let mut template = set.raw_pod_template().clone();
        let present = present.filter(|it| Revision::id_of(it) == built);
        let running = self
            .known()
            .find(|it| it.built == built && it.pods(view).count() > 0);
        let in_use = (present.map(Object::raw_pod_template)).or_else(|| Some(&running?.template));

        let needs_own = match (in_use, &self.working) {
            _ if own_files(&template).is_some() => true,
            (Some(same), _) => own_files(same).is_some(),
            (None, Some(working)) => {
                own_files(&working.template).is_some()
                    || configuration(&working.template) != configuration(&template)
            }
            (None, None) => false,
        };
        if !needs_own {
            return None;
        }

        let name = variant(config.name(), configuration(&template));
        let volumes = template["spec"]["volumes"].as_array_mut()?;
        let volume = volumes.iter_mut().find(|it| it["name"] == CONFIG_VOLUME)?;
        // Of two sources with the same key, the kubelet takes the later one.
        let sources = [config.name(), &name].map(|it| json!({ "configMap": { "name": it } }));
        *volume = json!({ "name": CONFIG_VOLUME, "projected": { "sources": sources } });
        set.set_raw_pod_template(template);

        let mut metadata = config.meta().clone();
        metadata.name = Some(name);
        Some(parts::config_map(metadata, start_files(config)))
    }

    /// Keeps the files in the shared ConfigMap as they are while a revision or one of the `pods`
    /// has no others.
    pub fn keep_shared_files<'a>(
        &self,
        config: &mut Object,
        found: &Object,
        mut pods: impl Iterator<Item = &'a PodSpec>,
    ) {
        let shares = |pod: &PodSpec| {
            let mut volumes = pod.volumes.iter().flatten();
            volumes.any(|it| it.name == CONFIG_VOLUME && it.projected.is_none())
        };
        if pods.any(shares) || self.known().any(|it| own_files(&it.template).is_none()) {
            for (name, text) in start_files(found) {
                config.set_data(&name, text.into());
            }
        }
    }

    /// Gives `set` the offered revision, and stores all knowledge in `config`.
    pub fn install(&self, set: &mut Object, config: &mut Object, owner: &str) {
        let Some(offered) = self.offered() else {
            return;
        };
        offered.install_template(set);

        // The two revisions of an update that 0.8.0 has begun share one ConfigMap.
        let mut rollout = self.rollout.iter();
        let is_starting = rollout.any(|it| matches!(it.phase, Phase::Trial(_)));
        if own_files(&offered.template).is_none() && !is_starting {
            offered.install_files(config);
        }

        let stored = Stored::new(owner, self);
        config.set_data(KEY, to_json(&stored).to_string().into());
    }

    /// Whether the working revision mounts or reads an object or a file of this name, and may be
    /// needed again.
    pub fn depend_on(&self, name: &str) -> bool {
        let working = self.working.as_ref().filter(|_| self.rollout.is_some());
        working.is_some_and(|it| {
            let template = it.template.to_string();
            let mut texts = it.files.values().chain([&template]);
            let (path, object) = (format!("/{name}\""), format!("\"{name}\""));
            texts.any(|text| text.contains(&path) || text.contains(&object))
        })
    }

    /// Keeps those files of a mounted ConfigMap or Secret that only the working revision needs.
    /// A member does not start without them.
    pub fn keep_needed_files(&self, desired: &mut Object, found: &Object) {
        let present = found.dynamic().data["data"].as_object();
        for (name, content) in present.into_iter().flatten() {
            if desired.dynamic().data["data"][name].is_null() && self.depend_on(name) {
                desired.set_data(name, content.clone());
            }
        }
    }
}

impl Revision {
    /// The revision that these objects have.
    pub fn of(set: &Object, config: &Object) -> Self {
        Self {
            built: Self::id_of(set),
            asked: set.annotation(ASKED).unwrap_or_default().to_owned(),
            ..Self::with_files(config, without_nulls(set.raw_pod_template()))
        }
    }

    fn with_files(config: &Object, template: Value) -> Self {
        let mut files = start_files(config);
        let trusted_cas = files.remove(TRUSTED_CA).map(|it| hash(&it.into()));
        Self {
            template,
            files,
            trusted_cas,
            ..Self::default()
        }
    }

    /// The ConfigMap with the files of a StatefulSet, unless they are in the shared one.
    pub fn own_files_of(set: &Object) -> Option<&str> {
        own_files(set.raw_pod_template())
    }

    /// The objects that its pods need.
    pub fn needs(&self) -> Needs {
        let pod = serde_json::from_value(self.template["spec"].clone());
        Needs::of(&pod.unwrap_or_default())
    }

    /// [`Self::built`] of the revision that a StatefulSet has.
    pub fn id_of(set: &Object) -> String {
        let built = set.annotation(BUILT);
        built.map_or_else(
            || hash(&without_nulls(set.raw_pod_template())),
            str::to_owned,
        )
    }

    /// A former revision, of which only Kubernetes' ControllerRevision is left. `find` returns its
    /// own ConfigMap by name, or else the shared one.
    #[must_use]
    pub fn with_template_of<'a>(
        &self,
        controller_revision: &Object,
        find: impl Fn(Option<&str>) -> &'a Object,
    ) -> Self {
        let data = &controller_revision.dynamic().data["data"];
        let mut template = without_nulls(&data["spec"]["template"]);
        template.as_object_mut().map(|it| it.remove("$patch"));

        let has_later_files = own_files(&template).is_none()
            && own_files(&self.template).is_none()
            && configuration(&template) != configuration(&self.template);
        Self {
            built: hash(&template),
            label: Some(controller_revision.name().to_owned()),
            has_later_files,
            ..Self::with_files(find(own_files(&template)), template)
        }
    }

    /// Gives a StatefulSet this revision.
    pub fn install_template(&self, set: &mut Object) {
        set.set_raw_pod_template(self.template.clone());
        set.annotate(ASKED, &self.asked);
        set.annotate(BUILT, &self.built);
    }

    /// Gives the ConfigMap of the configuration this revision.
    pub fn install_files(&self, config: &mut Object) {
        for (name, text) in &self.files {
            config.set_data(name, text.as_str().into());
        }
    }

    /// The image of the node.
    pub fn image(&self) -> Option<&str> {
        self.container()["image"].as_str()
    }

    pub(super) fn container(&self) -> &Value {
        let containers = self.template["spec"]["containers"].as_array();
        let mut containers = containers.into_iter().flatten();
        let found = containers.find(|it| it["name"] == CONTAINER);
        found.unwrap_or(&Value::Null)
    }
}

/// The keys that members read only at their start. The others are CAs and requests, which are no
/// part of a revision.
fn start_files(config: &Object) -> parts::StringMap {
    let mut files = config.config_map_data().cloned().unwrap_or_default();
    files.retain(|name, _| name.ends_with(".toml") || name == TRUSTED_CA);
    files
}

/// The hash of the files of a template.
fn configuration(template: &Value) -> &str {
    let hash = &template["metadata"]["annotations"][CONFIGURATION];
    hash.as_str().unwrap_or_default()
}

fn own_files(template: &Value) -> Option<&str> {
    let mut volumes = template["spec"]["volumes"].as_array()?.iter();
    let volume = volumes.find(|it| it["name"] == CONFIG_VOLUME)?;
    volume["projected"]["sources"][1]["configMap"]["name"].as_str()
}
