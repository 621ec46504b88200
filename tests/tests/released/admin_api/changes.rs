//! Compares the schemas of this release with those of the previous one, and reports each change
//! that would break a program or a node of that release.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use serde_json::{Map, Value, json};

use super::FIXED;
use super::schemas::{Api, list, tag};

/// The fields whose defaults have changed on purpose. The changelog has the upgrade step.
const CHANGED_DEFAULTS: [&str; 0] = [];

#[test]
fn no_change_of_the_schemas_breaks_the_previous_release() -> Result<()> {
    let faults = faults(&Api::previous()?, &Api::current()?);
    ensure!(faults.is_empty(), "{}", faults.join("\n"));
    Ok(())
}

#[test]
fn each_kind_of_break_is_found() -> Result<()> {
    let released = Api::previous()?;
    let optional = json!({ "type": ["integer", "null"] });
    let with_default = json!({ "type": ["integer", "null"], "default": null });
    let flag = json!({ "type": "boolean" });
    let variant = json!({ "const": "new" });

    for (name, part, key, value, expected) in [
        ("Chat", "properties", "new", &optional, None),
        ("Search", "properties", "new", &flag, None),
        ("NodeStatus", "properties", "new", &with_default, None),
        ("LinkCause", "oneOf", "", &variant, None),
        ("Chat", "properties", "new", &flag, Some("an `Option`")),
        ("Chat", "properties", "new", &with_default, Some("skip")),
        ("Chat", "properties", "pep", &optional, Some("has changed")),
        ("Chat", "properties", "pep", &Value::Null, Some("is gone")),
        ("User", "required", "", &json!("new"), Some("has changed")),
        ("NodeRole", "oneOf", "", &variant, Some("gain variants")),
    ] {
        let mut changed = released.clone();
        match &mut changed.definitions[name][part] {
            Value::Array(items) => items.push(value.clone()),
            fields => fields[key] = value.clone(),
        }

        let found = faults(&released, &changed).join("\n");
        let is_right = expected.map_or(found.is_empty(), |it| found.contains(it));
        ensure!(is_right, "{name}.{key} = {value}: {found}");
    }
    Ok(())
}

fn faults(released: &Api, current: &Api) -> Vec<String> {
    let requested = types_in(released, &released.requests);
    let answered = types_in(released, &released.responses);

    let mut faults = Vec::new();
    for (old, new, is_request) in [
        (&released.requests, &current.requests, true),
        (&released.responses, &current.responses, false),
        (&released.definitions, &current.definitions, false),
    ] {
        for (name, schema) in old {
            let name = name.as_str();
            let mut comparison = Comparison {
                is_requested: is_request || requested.contains(name),
                is_setting: requested.contains(name) && answered.contains(name),
                faults: &mut faults,
            };
            comparison.schemas(name, schema, new.get(name).unwrap_or(&Value::Null));
        }
    }
    faults
}

fn types_in<'a>(api: &'a Api, schemas: &'a Map<String, Value>) -> BTreeSet<&'a str> {
    schemas.values().flat_map(|it| api.types(it)).collect()
}

/// The comparison of one request, response or type.
struct Comparison<'a> {
    /// Whether a node of the release may receive it.
    is_requested: bool,
    /// Whether a program of the release may read it and write it back.
    is_setting: bool,
    faults: &'a mut Vec<String>,
}

impl Comparison<'_> {
    fn schemas(&mut self, path: &str, old: &Value, new: &Value) {
        let (Some(old_keys), Some(new_keys)) = (old.as_object(), new.as_object()) else {
            if old != new {
                self.report(
                    path,
                    if new.is_null() {
                        "is gone"
                    } else {
                        "has changed"
                    },
                );
            }
            return;
        };

        for key in BTreeSet::from_iter(old_keys.keys().chain(new_keys.keys())) {
            let (old, new) = (&old[key], &new[key]);
            match key.as_str() {
                "description" => {}
                // The defaults of a struct's fields are compared in its own schema.
                "default" if old.is_object() => {}
                "default" if CHANGED_DEFAULTS.contains(&path) => {}
                "properties" => self.fields(path, old, new),
                "oneOf" => self.variants(path, list(old), list(new)),
                "items" | "additionalProperties" => self.schemas(path, old, new),
                _ if old == new => {}
                _ => self.report(path, &format!("`{key}` has changed from {old} to {new}")),
            }
        }
    }

    fn fields(&mut self, path: &str, old: &Value, new: &Value) {
        for (name, schema) in old.as_object().into_iter().flatten() {
            self.schemas(&format!("{path}.{name}"), schema, &new[name]);
        }

        let fields = new.as_object().into_iter().flatten();
        for (name, schema) in fields.filter(|(name, _)| old.get(name).is_none()) {
            let path = format!("{path}.{name}");
            if self.is_requested && schema.get("default").is_some() {
                self.report(&path, "older nodes reject it; add `skip_serializing_if`");
            }

            let is_option = schema["type"][1] == "null" || schema["anyOf"][1]["type"] == "null";
            if self.is_setting && !is_option {
                let fault =
                    "older programs omit it; make it an `Option`, where `None` keeps the value";
                self.report(&path, fault);
            }
        }
    }

    fn variants(&mut self, path: &str, old: &[Value], new: &[Value]) {
        for variant in old {
            let now = new.iter().find(|it| tag(it) == tag(variant));
            let path = format!("{path}::{}", tag(variant).unwrap_or_default());
            self.schemas(&path, variant, now.unwrap_or(&Value::Null));
        }

        if new.len() > old.len() && FIXED.contains(&path) {
            self.report(
                path,
                "must not gain variants; add an optional field instead",
            );
        }
    }

    fn report(&mut self, path: &str, fault: &str) {
        self.faults.push(format!("{path}: {fault}"));
    }
}
