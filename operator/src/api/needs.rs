//! Lists the objects without which a pod cannot start. The API server admits such a pod, so no dry
//! run shows that one is missing.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{Container, KeyToPath, PodSpec, Volume};

use crate::api::Object;

const SECRET: &str = "Secret";
const CONFIG_MAP: &str = "ConfigMap";

/// Objects by kind and name, each with the keys that it must have.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Needs(pub BTreeMap<(&'static str, String), BTreeSet<String>>);

impl Needs {
    /// What a pod mounts or reads, unless that is optional.
    pub fn of(pod: &PodSpec) -> Self {
        let mut needs = Self::default();
        for volume in pod.volumes.iter().flatten() {
            needs.add_volume(volume);
        }
        for container in pod.init_containers.iter().flatten().chain(&pod.containers) {
            needs.add_variables(container);
        }
        needs
    }

    /// Whether the pod needs this object.
    pub fn contains(&self, kind: &str, name: &str) -> bool {
        self.0.keys().any(|it| it.0 == kind && it.1 == name)
    }

    fn add_volume(&mut self, volume: &Volume) {
        if let Some(it) = &volume.secret {
            let name = it.secret_name.as_deref().unwrap_or_default();
            self.add(SECRET, name, it.optional, keys(it.items.as_deref()));
        }
        if let Some(it) = &volume.config_map {
            self.add(CONFIG_MAP, &it.name, it.optional, keys(it.items.as_deref()));
        }
        if let Some(it) = &volume.persistent_volume_claim {
            self.add("PersistentVolumeClaim", &it.claim_name, None, Vec::new());
        }

        let projected = volume.projected.iter();
        for source in projected.flat_map(|it| it.sources.iter().flatten()) {
            if let Some(it) = &source.secret {
                self.add(SECRET, &it.name, it.optional, keys(it.items.as_deref()));
            }
            if let Some(it) = &source.config_map {
                self.add(CONFIG_MAP, &it.name, it.optional, keys(it.items.as_deref()));
            }
        }
    }

    fn add_variables(&mut self, container: &Container) {
        for source in container.env_from.iter().flatten() {
            if let Some(it) = &source.secret_ref {
                self.add(SECRET, &it.name, it.optional, Vec::new());
            }
            if let Some(it) = &source.config_map_ref {
                self.add(CONFIG_MAP, &it.name, it.optional, Vec::new());
            }
        }

        let variables = container.env.iter().flatten();
        for source in variables.filter_map(|it| it.value_from.as_ref()) {
            if let Some(it) = &source.secret_key_ref {
                self.add(SECRET, &it.name, it.optional, vec![it.key.clone()]);
            }
            if let Some(it) = &source.config_map_key_ref {
                self.add(CONFIG_MAP, &it.name, it.optional, vec![it.key.clone()]);
            }
        }
    }

    fn add(&mut self, kind: &'static str, name: &str, optional: Option<bool>, keys: Vec<String>) {
        // The API server itself refuses a reference without a name.
        if optional != Some(true) && !name.is_empty() {
            let entry = self.0.entry((kind, name.to_owned()));
            entry.or_default().extend(keys);
        }
    }
}

/// What is wrong with an object that is needed with these keys.
pub fn fault(
    (kind, name): &(&str, String),
    keys: &BTreeSet<String>,
    found: Option<&Object>,
) -> Option<String> {
    let Some(found) = found else {
        return Some(format!("{kind} {name} does not exist"));
    };

    let fields = &found.dynamic().data;
    let is_absent = |key: &&String| {
        let mut maps = ["data", "binaryData"].iter();
        maps.all(|map| fields[map][key].is_null())
    };
    let key = keys.iter().find(is_absent)?;
    Some(format!("{kind} {name} has no key {key}"))
}

fn keys(items: Option<&[KeyToPath]>) -> Vec<String> {
    let items = items.into_iter().flatten();
    items.map(|it| it.key.clone()).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_kind_of_reference_is_needed_unless_it_is_optional() {
        let item = json!([{ "key": "k", "path": "p" }]);
        let variable = |source: &str, name: &str| json!({ "name": "V", "valueFrom": { source: { "name": name, "key": "k" } } });
        let pod = json!({
            "volumes": [
                { "name": "a", "secret": { "secretName": "mounted", "items": item } },
                { "name": "b", "secret": { "secretName": "optional", "optional": true } },
                { "name": "c", "configMap": { "name": "mounted" } },
                { "name": "d", "persistentVolumeClaim": { "claimName": "claim" } },
                { "name": "e", "projected": { "sources": [
                    { "secret": { "name": "projected" } },
                    { "configMap": { "name": "projected", "items": item } },
                ] } },
            ],
            "initContainers": [{ "name": "first", "envFrom": [
                { "secretRef": { "name": "whole" } }, { "configMapRef": { "name": "whole" } },
            ] }],
            "containers": [{ "name": "node", "env": [
                variable("secretKeyRef", "variable"), variable("configMapKeyRef", "variable"),
            ] }],
        });
        let needs = Needs::of(&serde_json::from_value(pod).expect("a pod"));

        let other = json!({ "kind": "Secret", "data": { "other": "" } });
        let right = json!({ "kind": "ConfigMap", "binaryData": { "k": "" } });
        let faults = |found: Option<serde_json::Value>| {
            let found = found.map(Object::from_json);
            let all = needs.0.iter();
            Vec::from_iter(all.filter_map(|(it, keys)| fault(it, keys, found.as_ref())))
        };
        assert_eq!(faults(None).len(), 9);
        assert!(!needs.contains(SECRET, "optional"));
        assert_eq!(faults(Some(right)), [""; 0]);
        assert_eq!(
            faults(Some(other)),
            [
                "ConfigMap projected has no key k",
                "ConfigMap variable has no key k",
                "Secret mounted has no key k",
                "Secret variable has no key k",
            ]
        );
    }
}
