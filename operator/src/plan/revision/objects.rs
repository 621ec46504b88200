//! Reads revisions from the StatefulSet and from the ConfigMap of the configuration, and writes
//! them there.
//!
//! [`Revisions`] are a key of that ConfigMap. So they change together with the files.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use toml::Table;

use super::{Phase, Revision, Revisions};
use crate::api::{Object, covers, hash, to_json};
use crate::build::{CONFIGURATION, TRUSTED_CA};
use crate::members::view::View;
use crate::model::names::CONTAINER;
use crate::plan::update::{ASKED, BUILT, without_nulls};

/// Key of the ConfigMap.
const KEY: &str = "revisions.json";

#[derive(Serialize, Deserialize)]
struct Stored {
    /// The unique id of the `XmppCluster`. A restored copy must not get the pods of its original.
    owner: String,
    #[serde(flatten)]
    revisions: Revisions,
}

impl Revisions {
    /// The revisions that `config` has for the resource with this unique id.
    pub fn load(config: Option<&Object>, owner: &str) -> Self {
        let text = config.and_then(|it| it.text(KEY));
        let stored = text.and_then(|it| serde_json::from_str::<Stored>(it).ok());
        let own = stored.filter(|it| it.owner == owner);
        own.map(|it| it.revisions).unwrap_or_default()
    }

    /// Gives `set` and `config` the offered revision, and stores all knowledge in `config`.
    pub fn install(&self, set: &mut Object, config: &mut Object, view: &View, owner: &str) {
        let Some(offered) = self.offered() else {
            return;
        };
        offered.install_template(set);
        offered.install_files(config);

        // A member reads its file again whenever its container restarts.
        let rollout = self.rollout.as_ref();
        if let Some(rollout) = rollout.filter(|it| matches!(it.phase, Phase::Trial(_))) {
            for pod in rollout.revision.pods(view) {
                let name = format!("{}.toml", pod.name);
                if let Some(text) = rollout.revision.files.get(&name) {
                    config.set_data(&name, text.as_str().into());
                }
            }
        }

        let stored = Stored {
            owner: owner.to_owned(),
            revisions: self.clone(),
        };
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

    /// Explains a failed update.
    pub fn failure_message(&self) -> Option<String> {
        let (working, rollout) = self.working.as_ref().zip(self.rollout.as_ref())?;
        let error = &rollout.failure.as_ref()?.message;
        if working.has_later_files {
            return Some(format!(
                "the update has failed, and the former configuration is lost: {error}. \
                 Correct or revert the edit before another pod restarts"
            ));
        }

        let mut message = format!(
            "the update has failed, so the members keep their former pods and configuration: {error}"
        );
        let missing = working.lacks(&rollout.revision);
        if !missing.is_empty() {
            message = format!("{message}. Not in force: {}", missing.join(", "));
        }
        Some(format!(
            "{message}. Correct or revert the edit; the operator retries it while it can spare a \
             voter. With fewer than three members, force a retry with a new annotation in \
             spec.podTemplate"
        ))
    }
}

impl Revision {
    /// The revision that these objects have.
    pub fn of(set: &Object, config: &Object) -> Self {
        let mut files = config.config_map_data().cloned().unwrap_or_default();
        // The other keys are CAs and requests, which are no part of a revision.
        files.retain(|name, _| name.ends_with(".toml"));

        let template = without_nulls(set.raw_pod_template());
        Self {
            built: Self::id_of(set),
            asked: set.annotation(ASKED).unwrap_or_default().to_owned(),
            label: None,
            template,
            files,
            trusted_cas: config.text(TRUSTED_CA).map(|it| hash(&it.into())),
            has_later_files: false,
        }
    }

    /// [`Self::built`] of the revision that a StatefulSet has.
    pub fn id_of(set: &Object) -> String {
        let built = set.annotation(BUILT);
        built.map_or_else(
            || hash(&without_nulls(set.raw_pod_template())),
            str::to_owned,
        )
    }

    /// A former revision, of which only Kubernetes' ControllerRevision is left.
    #[must_use]
    pub fn with_template_of(&self, controller_revision: &Object) -> Self {
        let data = &controller_revision.dynamic().data["data"];
        let mut template = without_nulls(&data["spec"]["template"]);
        template.as_object_mut().map(|it| it.remove("$patch"));

        let configuration = |it: &Value| it["metadata"]["annotations"][CONFIGURATION].clone();
        let has_later_files = configuration(&template) != configuration(&self.template);
        Self {
            built: hash(&template),
            asked: String::new(),
            label: Some(controller_revision.name().to_owned()),
            template,
            has_later_files,
            files: self.files.clone(),
            trusted_cas: self.trusted_cas.clone(),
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

    fn container(&self) -> &Value {
        let containers = self.template["spec"]["containers"].as_array();
        let mut containers = containers.into_iter().flatten();
        let found = containers.find(|it| it["name"] == CONTAINER);
        found.unwrap_or(&Value::Null)
    }

    /// The start-up settings in which `update` differs, and the fields of its pods that concern
    /// security.
    fn lacks(&self, update: &Self) -> Vec<String> {
        let security = |it: &Self| {
            let pod = &it.template["spec"];
            json!({
                "image": it.image(),
                "env": it.container()["env"],
                "securityContext": [pod["securityContext"], it.container()["securityContext"]],
                "serviceAccountName": pod["serviceAccountName"],
                "trustedCA": it.trusted_cas.as_deref().unwrap_or_default(),
            })
        };
        let (own, other) = (security(self), security(update));
        let fields = other.as_object().into_iter().flatten();
        let fields = fields.filter(|(name, value)| !covers(value, &own[name]));

        let (own, other) = (self.settings(), update.settings());
        let keys: BTreeSet<_> = own.symmetric_difference(&other).map(|it| &it.0).collect();
        fields.map(|it| it.0).chain(keys).cloned().collect()
    }

    /// The keys of the first member's configuration, with their values as text.
    fn settings(&self) -> BTreeSet<(String, String)> {
        let text = self.files.values().next();
        let all: Table = text.and_then(|it| it.parse().ok()).unwrap_or_default();

        let mut settings = BTreeSet::new();
        for (section, content) in all {
            match content.as_table() {
                Some(keys) => settings.extend(
                    keys.iter()
                        .map(|(key, value)| (format!("{section}.{key}"), value.to_string())),
                ),
                None => settings.extend([(section, content.to_string())]),
            }
        }
        settings
    }
}
