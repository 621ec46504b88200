//! Detects drift: whether an object differs from what the operator applied. An unchanged object
//! must cause no write, and drift must be undone.

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::HEXLOWER;
use kube::api::ObjectMeta;
use serde_json::Value;

use super::Object;
use crate::model::names::MANAGER;
use crate::model::quantity;

/// Fields of a pod that the API server leaves out if they are `false`. In any other field, `false`
/// differs from an absent value.
const FALSE_IF_ABSENT: [&str; 7] = [
    "hostIPC",
    "hostNetwork",
    "hostPID",
    "readOnly",
    "stdin",
    "stdinOnce",
    "tty",
];

/// Fields of a pod that platforms rewrite at admission: for a mirror of images, for the sizes that
/// they sell, and for their pools of Nodes.
const SET_BY_PLATFORMS: [&str; 6] = [
    "affinity",
    "image",
    "imagePullPolicy",
    "nodeSelector",
    "resources",
    "tolerations",
];

/// The hash of an object, in 32 hexadecimal digits. The order of its fields does not matter.
pub fn hash(desired: &Value) -> String {
    let mut sorted = desired.clone();
    sorted.sort_all_objects();
    let digest = digest(&SHA256, sorted.to_string().as_bytes());
    HEXLOWER.encode(&digest.as_ref()[..16])
}

/// Whether `found` was applied with exactly this content, and none of its fields has changed since.
pub(super) fn is_applied(desired: &Value, found: &Object, annotation: &str, hash: &str) -> bool {
    found.annotation(annotation) == Some(hash) && drift(desired, found).is_none()
}

/// The first [`difference`] that the platform has not made at admission. Another write would not
/// undo those, and often the owner cannot either.
pub fn drift(desired: &Value, found: &Object) -> Option<Path> {
    let is_adjusted = |path: &Path| path.is_set_by_platform(found.meta());
    let mut path = Path::default();
    path.find(desired, &found.to_json(), &is_adjusted)
        .then_some(path)
}

/// Whether `found` contains everything in `desired`. Fields that defaults or other managers have
/// added do not matter, and neither do items that others have added to a list in which server-side
/// apply tells the items apart by keys. Nor does it matter how the API server stores a value: it
/// leaves out empty ones, and writes quantities as text.
pub fn covers(desired: &Value, found: &Value) -> bool {
    difference(desired, found).is_none()
}

/// The first field of `desired` that `found` does not have with the same content.
pub fn difference(desired: &Value, found: &Value) -> Option<Path> {
    let mut path = Path::default();
    path.find(desired, found, &|_| false).then_some(path)
}

/// The path to a field of an object.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Path(Vec<Part>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Part {
    Field(String),
    /// An item of a list, by the keys that tell it from the others.
    Item(Vec<(&'static str, Value)>),
    /// An item of a list that is replaced as a whole.
    Index(usize),
}

impl Path {
    /// Extends this path to the first difference that is not `accepted`. Without one, the path
    /// stays as it is.
    fn find(&mut self, desired: &Value, found: &Value, accepted: &dyn Fn(&Self) -> bool) -> bool {
        match (desired, found) {
            (Value::Object(desired), Value::Object(found)) => {
                desired.iter().any(|(key, desired)| {
                    let found = found.get(key).unwrap_or(&Value::Null);
                    self.enter(Part::Field(key.clone()), desired, found, accepted)
                })
            }
            (Value::Array(desired), Value::Array(found)) => {
                let keys = desired.first().map_or(&[][..], |item| self.keys(item));
                if keys.is_empty() {
                    let mut pairs = desired.iter().zip(found).enumerate();
                    // The API server adds the second family of a dual-stack Service.
                    let may_grow =
                        matches!(self.0.last(), Some(Part::Field(it)) if it == "ipFamilies");
                    return desired.len() > found.len()
                        || (desired.len() < found.len() && !may_grow)
                        || pairs.any(|(at, (a, b))| self.enter(Part::Index(at), a, b, accepted));
                }
                desired.iter().any(|item| {
                    let same =
                        |other: &&Value| keys.iter().all(|at| key(other, at) == key(item, at));
                    let found = found.iter().find(same).unwrap_or(&Value::Null);
                    let names = keys.iter().map(|at| (*at, key(item, at)));
                    self.enter(Part::Item(names.collect()), item, found, accepted)
                })
            }
            (Value::String(desired), Value::String(found)) => {
                let same = desired == found
                    || quantity(desired).is_some_and(|desired| quantity(found) == Some(desired));
                !same
            }
            (Value::Number(desired), Value::String(found)) => {
                let desired = quantity(&desired.to_string());
                desired.is_none() || desired != quantity(found)
            }
            (Value::Null, _) => false,
            (_, Value::Null) => !self.is_left_out(desired),
            _ => desired != found,
        }
    }

    /// Whether the API server does not store this value at the end of this path.
    fn is_left_out(&self, value: &Value) -> bool {
        match value {
            Value::Null => true,
            Value::Bool(set) => {
                let plain = |name: &str| FALSE_IF_ABSENT.contains(&name);
                !set && matches!(self.0.last(), Some(Part::Field(name)) if plain(name))
            }
            Value::Number(number) => number.as_u64() == Some(0),
            Value::String(text) => text.is_empty(),
            Value::Array(items) => items.is_empty(),
            Value::Object(fields) => fields.is_empty(),
        }
    }

    fn enter(
        &mut self,
        part: Part,
        desired: &Value,
        found: &Value,
        accepted: &dyn Fn(&Self) -> bool,
    ) -> bool {
        let depth = self.0.len();
        self.0.push(part);
        let differs = self.find(desired, found, accepted) && !accepted(self);
        if !differs {
            self.0.truncate(depth);
        }
        differs
    }

    /// A change at admission leaves the field with the operator, whereas any other writer takes it
    /// away.
    fn is_set_by_platform(&self, metadata: &ObjectMeta) -> bool {
        let has = |names: &[&str]| {
            let mut parts = self.0.iter();
            parts.any(|it| matches!(it, Part::Field(name) if names.contains(&name.as_str())))
        };
        let entries = metadata.managed_fields.iter().flatten();
        let mut ours = entries.filter(|it| it.manager.as_deref() == Some(MANAGER));

        has(&["template"])
            && has(&SET_BY_PLATFORMS)
            && ours.any(|entry| entry.fields_v1.iter().any(|it| self.is_in(&it.0)))
    }

    /// The keys, in alphabetical order, by which server-side apply tells the items of this list
    /// apart. None if it replaces the list.
    fn keys(&self, item: &Value) -> &'static [&'static str] {
        let Some(Part::Field(list)) = self.0.last() else {
            return &[];
        };
        match list.as_str() {
            "containers" | "initContainers" | "volumes" | "env" | "imagePullSecrets" => &["name"],
            "volumeMounts" => &["mountPath"],
            "ports" if item["containerPort"].is_number() => &["containerPort", "protocol"],
            "ports" if !item["targetPort"].is_null() => &["port", "protocol"],
            "topologySpreadConstraints" => &["topologyKey", "whenUnsatisfiable"],
            "ownerReferences" => &["uid"],
            _ => &[],
        }
    }

    /// The field manager, other than `but`, that set this field last, according to the object's
    /// `managedFields`.
    pub fn manager<'a>(&self, metadata: &'a ObjectMeta, but: &str) -> Option<&'a str> {
        let entries = metadata.managed_fields.iter().flatten();
        let others = entries.filter(|entry| entry.manager.as_deref() != Some(but));
        let owners = others.filter(|entry| entry.fields_v1.iter().any(|it| self.is_in(&it.0)));
        let last = owners.max_by_key(|entry| entry.time.as_ref().map(|it| it.0));
        last?.manager.as_deref()
    }

    fn is_in(&self, mut fields: &Value) -> bool {
        for (depth, part) in self.0.iter().enumerate() {
            let key = match part {
                Part::Field(name) => format!("f:{name}"),
                Part::Item(keys) => {
                    let keys = keys.iter().map(|(key, value)| format!("\"{key}\":{value}"));
                    format!("k:{{{}}}", keys.collect::<Vec<_>>().join(","))
                }
                Part::Index(_) => String::new(),
            };
            match fields.get(&key) {
                Some(inner) => fields = inner,
                // What is replaced as a whole is owned as a whole.
                None => return depth > 0 && fields.as_object().is_some_and(|all| all.is_empty()),
            }
        }
        true
    }
}

/// A key of an item of a list. A port without a protocol gets TCP.
fn key(item: &Value, name: &str) -> Value {
    match (name, &item[name]) {
        ("protocol", Value::Null) => "TCP".into(),
        (_, value) => value.clone(),
    }
}

impl std::fmt::Display for Path {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        for (at, part) in self.0.iter().enumerate() {
            match part {
                Part::Field(name) if at == 0 => f.write_str(name)?,
                Part::Field(name) => write!(f, ".{name}")?,
                Part::Item(keys) => {
                    let value = keys.first().map(|(_, value)| value);
                    match value.and_then(Value::as_str) {
                        Some(text) => write!(f, "[{text}]")?,
                        None => write!(f, "[{}]", value.unwrap_or(&Value::Null))?,
                    }
                }
                Part::Index(index) => write!(f, "[{index}]")?,
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn defaults_of_the_server_are_no_difference_and_changes_are() {
        let desired = json!({ "a": { "size": "1.5Gi", "list": [{ "n": 1 }] } });
        let found = json!({ "a": { "size": "1536Mi", "list": [{ "n": 1, "d": 0 }], "more": 1 }, "status": {} });
        assert!(covers(&desired, &found));
        for pointer in ["/a/size", "/a/list/0/n", "/a/list"] {
            let mut other = found.clone();
            *other.pointer_mut(pointer).expect("it is there") = json!("2Gi");
            assert!(!covers(&desired, &other), "{pointer}");
        }
    }

    #[test]
    fn items_that_others_added_are_no_difference_where_apply_keeps_them() {
        let desired = json!({
            "containers": [{ "name": "xmpp-node", "args": ["a"], "env": [{ "name": "A", "value": "1" }] }],
        });
        let mut found = desired.clone();
        found["containers"][0]["env"] =
            json!([{ "name": "B", "value": "2" }, { "name": "A", "value": "1" }]);
        found["containers"]
            .as_array_mut()
            .expect("a list")
            .insert(0, json!({ "name": "injected" }));
        assert_eq!(difference(&desired, &found), None);
        found["containers"][1]["args"] = json!(["a", "b"]);
        let path = difference(&desired, &found).expect("arguments are one thing");
        assert_eq!(path.to_string(), "containers[xmpp-node].args");
        let families = |all: &[&str]| json!({ "ipFamilies": all });
        assert!(covers(&families(&["IPv4"]), &families(&["IPv4", "IPv6"])));
        assert!(!covers(&families(&["IPv6"]), &families(&["IPv4", "IPv6"])));
        // A rule of a NetworkPolicy must not get another port.
        let desired = json!({ "ingress": [{ "ports": [{ "protocol": "TCP", "port": 1 }] }] });
        let mut found = desired.clone();
        found["ingress"][0]["ports"] =
            json!([{ "protocol": "TCP", "port": 1 }, { "protocol": "TCP", "port": 2 }]);
        assert!(!covers(&desired, &found));
    }

    #[test]
    fn the_form_in_which_the_server_stores_a_value_is_no_difference() {
        let desired = json!({
            "nodeSelector": {}, "tolerations": [], "priorityClassName": "", "hostNetwork": false, "enableServiceLinks": false,
            "containers": [{
                "name": "agent",
                "securityContext": null,
                "ports": [{ "containerPort": 8080, "hostPort": 0 }],
                "resources": { "limits": { "cpu": 1 }, "requests": { "cpu": 0.5 } },
            }],
        });
        let found = json!({
            "enableServiceLinks": false,
            "containers": [{
                "name": "agent",
                "securityContext": {},
                "ports": [{ "containerPort": 8080, "protocol": "TCP" }],
                "resources": { "limits": { "cpu": "1" }, "requests": { "cpu": "500m" } },
            }],
        });
        assert_eq!(difference(&desired, &found), None);
        for (pointer, value) in [
            ("/enableServiceLinks", Value::Null),
            ("/containers/0/ports/0/protocol", json!("UDP")),
            ("/containers/0/resources/limits/cpu", json!("2")),
        ] {
            let mut other = found.clone();
            *other.pointer_mut(pointer).expect("it is there") = value;
            assert!(!covers(&desired, &other), "{pointer}");
        }
    }

    #[test]
    fn whoever_set_a_field_is_found_among_its_managers() {
        let desired = json!({ "spec": { "grace": 30, "env": [{ "name": "A", "value": "1" }], "args": ["a"] } });
        let found = json!({
            "metadata": { "managedFields": [
                { "manager": "me", "time": "3", "fieldsV1": { "f:spec": { "f:grace": {} } } },
                { "manager": "editor", "time": "1", "fieldsV1": { "f:spec": {
                    "f:grace": {}, "f:env": { "k:{\"name\":\"A\"}": { ".": {}, "f:value": {} } },
                } } },
                { "manager": "policy", "time": "2", "fieldsV1": { "f:spec": { "f:grace": {}, "f:args": {} } } },
            ] },
            "spec": { "grace": 60, "env": [{ "name": "A", "value": "2" }], "args": ["b"] },
        });
        let mut metadata = found["metadata"].clone();
        for entry in metadata["managedFields"].as_array_mut().expect("a list") {
            let second = entry["time"].as_str().expect("a digit");
            entry["time"] = format!("2026-03-01T12:00:0{second}Z").into();
        }
        let metadata: ObjectMeta = serde_json::from_value(metadata).expect("metadata");
        let by = |field: &str| {
            let one = json!({ "spec": { field: desired["spec"][field] } });
            let path = difference(&one, &found).expect("it differs");
            (
                path.to_string(),
                path.manager(&metadata, "me").map(str::to_owned),
            )
        };
        let expected = |path: &str, manager: &str| (path.to_owned(), Some(manager.to_owned()));
        assert_eq!(by("grace"), expected("spec.grace", "policy"));
        assert_eq!(by("env"), expected("spec.env[A].value", "editor"));
        assert_eq!(by("args"), expected("spec.args[0]", "policy"));
        let path = difference(&json!({ "kind": "A" }), &found).expect("it differs");
        assert_eq!(path.manager(&metadata, "me"), None);
    }

    #[test]
    fn what_a_platform_rewrites_at_admission_is_no_drift_and_hides_none() {
        let pod = |image: &str, cpu: &str, name: &str| {
            let container = json!({ "name": "a", "image": image, "resources": { "cpu": cpu }, "workingDir": name });
            json!({ "spec": { "template": { "containers": [container] } } })
        };
        let drifted = |mut found: Value, managed: &Value| {
            let fields = json!({ "f:spec": { "f:template": { "f:containers": { "k:{\"name\":\"a\"}": managed } } } });
            found["metadata"] =
                json!({ "managedFields": [{ "manager": MANAGER, "fieldsV1": fields }] });
            drift(&pod("a", "1", "/"), &Object::from_json(found)).map(|it| it.to_string())
        };

        let all = json!({ "f:image": {}, "f:resources": { "f:cpu": {} }, "f:workingDir": {} });
        assert_eq!(drifted(pod("mirror/a", "2", "/"), &all), None);
        let other = drifted(pod("mirror/a", "2", "/tmp"), &all);
        assert_eq!(
            other.as_deref(),
            Some("spec.template.containers[a].workingDir")
        );

        // `kubectl set image` has taken the field.
        let edited = drifted(pod("b", "1", "/"), &json!({ "f:workingDir": {} }));
        assert_eq!(edited.as_deref(), Some("spec.template.containers[a].image"));
    }

    #[test]
    fn what_was_taken_out_shows_in_the_hash() {
        let (old, new) = (
            json!({ "metadata": {}, "x": { "a": 1, "b": 2 } }),
            json!({ "metadata": {}, "x": { "a": 1 } }),
        );
        let mut found = old.clone();
        found["metadata"]["annotations"]["h"] = hash(&old).into();
        let found = Object::from_json(found);
        assert!(is_applied(&old, &found, "h", &hash(&old)));
        assert!(!is_applied(&new, &found, "h", &hash(&new)));
    }
}
