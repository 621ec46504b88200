//! What the CRDs of earlier releases accept, and so what their operators can read.
//!
//! Each line of `released.txt` has the first release that accepts a form, the path of the field,
//! and the form: a type, a value of an enum, a quantity of `bytes` or `cores`, or `any`. A test
//! derives the newest lines from the chart of the previous release. The older ones identify fields
//! that an older CRD has pruned from a stored resource.

use std::collections::BTreeMap;

use serde_json::Value;

/// The releases whose schemas are known, the newest first.
pub const RELEASES: [&str; 5] = ["0.8.0", "0.7.0", "0.6.0", "0.5.0", "0.4.0"];

/// The forms that a release accepts, by the path of their field.
pub struct Schema(BTreeMap<&'static str, Vec<&'static str>>);

impl Schema {
    /// The schema of one of [`RELEASES`].
    pub fn of(release: &str) -> Self {
        let mut forms = BTreeMap::<_, Vec<_>>::new();
        for since in RELEASES.into_iter().skip_while(|it| *it != release) {
            let lines = FORMS.lines().filter_map(|it| it.strip_prefix(since));
            for (path, form) in lines.filter_map(|it| it.trim().split_once(' ')) {
                forms.entry(path).or_default().push(form);
            }
        }
        Self(forms)
    }

    /// Whether the release has a field of a kind, such as `spec.bridges[0].name`.
    pub fn has(&self, kind: &str, field: &str) -> bool {
        let without_indices: Vec<_> = field.split(['[', ']']).step_by(2).collect();
        let path = format!("{kind}.{}", without_indices.join("[]"));

        let mut parents = path.match_indices('.').map(|(end, _)| &path[..end]);
        let takes_any_key = |parent: &str| {
            self.0.get(parent).is_some_and(|it| it.contains(&"any"))
                || self.0.contains_key(format!("{parent}.*").as_str())
        };
        self.0.contains_key(path.as_str()) || parents.any(takes_any_key)
    }

    /// Removes what the release does not accept from the `spec` or `status` of a kind, and returns
    /// the paths, such as `spec.bridges[0].gateway`.
    pub fn fit(&self, kind: &str, part: &str, value: &mut Value) -> Vec<String> {
        let mut misfits = Vec::new();
        self.keeps(&format!("{kind}.{part}"), part, value, &mut misfits);
        misfits
    }

    fn keeps(&self, path: &str, field: &str, value: &mut Value, misfits: &mut Vec<String>) -> bool {
        let forms = self.0.get(path).map_or(&[][..], Vec::as_slice);
        if forms.contains(&"any") {
            return true;
        }
        if !forms.iter().any(|it| accepts(it, value)) {
            misfits.push(field.to_owned());
            return false;
        }

        if let Value::Object(fields) = value {
            let is_map = self.0.contains_key(format!("{path}.*").as_str());
            fields.retain(|key, value| {
                let path = format!("{path}.{}", if is_map { "*" } else { key });
                self.keeps(&path, &format!("{field}.{key}"), value, misfits)
            });
        } else if let Value::Array(items) = value {
            let mut index = 0;
            items.retain_mut(|item| {
                let field = format!("{field}[{index}]");
                index += 1;
                self.keeps(&format!("{path}[]"), &field, item, misfits)
            });
        }
        true
    }
}

fn accepts(form: &str, value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(_) => form == "boolean",
        Value::Number(_) => form == "integer" || form == "number",
        Value::String(text) => match form {
            "string" => true,
            "cores" => has_unit(text, &["", "m"]),
            "bytes" => has_unit(text, &["", "Ki", "Mi", "Gi", "Ti", "k", "M", "G", "T"]),
            _ => form == format!("{text:?}"),
        },
        Value::Array(_) => form == "array",
        Value::Object(_) => form == "object",
    }
}

/// Whether the text is a plain decimal number with one of these units.
fn has_unit(text: &str, units: &[&str]) -> bool {
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|it| it.is_ascii_digit());
    let mut numbers = units.iter().filter_map(|it| text.strip_suffix(it));
    numbers.any(|it| it.splitn(2, '.').all(is_digits))
}

const FORMS: &str = include_str!("released.txt");

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::process::Command;

    use kube::CustomResourceExt as _;
    use serde_json::json;

    use super::*;
    use crate::crd::{XmppBridge, XmppCluster};

    /// Each field of a CRD: its path, its schema, and whether it is inside an atomic list.
    fn fields(crd: &Value) -> Vec<(String, &Value, bool)> {
        let kind = crd["spec"]["names"]["kind"].as_str().expect("a kind");
        let parts = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"];
        let parts = ["spec", "status"].map(|it| (format!("{kind}.{it}"), &parts[it], false));

        let mut open = parts.to_vec();
        let mut all = Vec::new();
        while let Some((path, schema, is_atomic)) = open.pop() {
            for (key, inner) in schema["properties"].as_object().into_iter().flatten() {
                open.push((format!("{path}.{key}"), inner, is_atomic));
            }
            if let Some(inner) = schema.get("items") {
                let is_atomic = is_atomic || schema["x-kubernetes-list-type"] != "map";
                open.push((format!("{path}[]"), inner, is_atomic));
            }
            if let inner @ Value::Object(_) = &schema["additionalProperties"] {
                open.push((format!("{path}.*"), inner, is_atomic));
            }
            all.push((path, schema, is_atomic));
        }
        all
    }

    fn forms(schema: &Value) -> Vec<String> {
        if schema["x-kubernetes-preserve-unknown-fields"] == true {
            vec!["any".to_owned()]
        } else if let Some(values) = schema["enum"].as_array() {
            let values = values.iter().filter(|it| !it.is_null());
            values.map(Value::to_string).collect()
        } else if let Some(name) = schema["type"].as_str() {
            vec![name.to_owned()]
        } else {
            vec!["integer".to_owned(), "string".to_owned()]
        }
    }

    fn released(name: &str) -> Value {
        let root = env!("CARGO_MANIFEST_DIR");
        let chart = format!(
            "{root}/../tests/k8s/released/xmpp-operator-{}.tgz",
            RELEASES[0]
        );
        let file = format!("xmpp-operator/files/{name}.yaml");
        let output = Command::new("tar").args(["-xzOf", &chart, &file]).output();
        let text = String::from_utf8(output.expect("tar runs").stdout).expect("text");
        serde_saphyr::from_str(&text).expect("a CRD")
    }

    #[test]
    fn the_newest_forms_are_those_that_the_last_chart_has_added() {
        let earlier = Schema::of(RELEASES[1]).0;
        let mut derived = BTreeSet::new();
        for crd in ["crd", "bridge-crd"].map(released) {
            for (path, schema, _) in fields(&crd) {
                let known = earlier.get(path.as_str()).map_or(&[][..], Vec::as_slice);
                let added = forms(schema)
                    .into_iter()
                    .filter(|it| !known.contains(&it.as_str()));
                derived.extend(added.map(|it| format!("{} {path} {it}", RELEASES[0])));
            }
        }

        let listed = FORMS.lines().filter(|it| it.starts_with(RELEASES[0]));
        let listed: BTreeSet<_> = listed.map(str::to_owned).collect();
        let wrong = Vec::from_iter(&derived ^ &listed).join("\n");
        assert!(wrong.is_empty(), "add to released.txt, or remove:\n{wrong}");
    }

    #[test]
    fn a_field_takes_any_value_from_the_release_that_has_opened_it() {
        let spec = json!({ "resources": { "limits": { "cpu": 0.5, "example.test/gpu": 1 } } });
        let misfits = |release| Schema::of(release).fit("XmppCluster", "spec", &mut spec.clone());
        assert_eq!(misfits("0.5.0").len(), 2);
        assert_eq!(misfits("0.6.0"), [""; 0]);
    }

    #[test]
    fn nothing_new_in_the_crds_prevents_a_rollback() {
        let last = Schema::of(RELEASES[0]).0;
        for crd in [json!(XmppCluster::crd()), json!(XmppBridge::crd())] {
            for (path, schema, is_atomic) in fields(&crd) {
                let is_status = path.split('.').nth(1) == Some("status");
                let parent = path.rsplit_once('.').expect("a parent").0;
                match last.get(path.as_str()) {
                    Some(known) if is_status => {
                        let is_read = forms(schema).iter().all(|it| known.contains(&it.as_str()));
                        assert!(is_read, "the last operator cannot read {path}");
                    }
                    None if !is_status && !path.ends_with("[]") && last.contains_key(parent) => {
                        assert!(
                            schema["default"].is_null(),
                            "all resources would get {path}"
                        );
                        assert!(!is_atomic, "{path} could be pruned unnoticed");
                    }
                    _ => {}
                }
            }
        }
    }
}
