//! Each rule of the CRD, with a manifest that it accepts and one that it refuses; and the examples.
//!
//! Patterns and bounds are part of the same schema; here a small reader of OpenAPI checks them. The
//! API server has the last word.

mod forms;

use std::sync::LazyLock;

use kube::CustomResourceExt as _;
use kube::core::cel::{CompiledSchema, ValidationErrors, Validator, compile_schema};
use serde_json::{Value, json};

use super::*;

fn minimal() -> Value {
    let text = include_str!("../../../deploy/examples/minimal.yaml");
    serde_saphyr::from_str(text).expect("an example")
}

static SCHEMA: LazyLock<Value> = LazyLock::new(|| {
    let crd = serde_json::to_value(for_explain(XmppCluster::crd())).expect("plain data");
    crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"].clone()
});

static RULES: LazyLock<CompiledSchema> = LazyLock::new(|| compile_schema(&SCHEMA));

#[test]
fn the_status_that_the_api_server_makes_up_is_valid_and_is_known_as_such() {
    let schema = &SCHEMA["properties"]["status"];
    let mut faults = Vec::new();
    check(schema, &schema["default"], "status", &mut faults);
    assert_eq!(faults, Vec::<String>::new());
    let status: XmppClusterStatus =
        serde_json::from_value(schema["default"].clone()).expect("a status");
    assert!(status.is_placeholder());
    assert!(!XmppClusterStatus::default().is_placeholder());
}

/// Everything wrong with a resource: bounds and patterns first, then rules.
fn faults(resource: &Value, old: Option<&Value>) -> Vec<String> {
    let mut faults = Vec::new();
    check(&SCHEMA, resource, "", &mut faults);
    if !faults.is_empty() {
        return faults;
    }
    let read = |value: &Value| -> Result<Value, String> {
        let resource = serde_json::from_value::<XmppCluster>(value.clone());
        Ok(json!(resource.map_err(|error| error.to_string())?))
    };
    let found = match (read(resource), old.map(read)) {
        (Err(error), _) | (_, Some(Err(error))) => return vec![error],
        (Ok(new), None) => Validator::new().validate_compiled(&RULES, &new, None),
        (Ok(new), Some(Ok(old))) => Validator::new().validate_compiled(&RULES, &new, Some(&old)),
    };
    let found = found
        .err()
        .map(ValidationErrors::into_vec)
        .unwrap_or_default();
    found.iter().map(ToString::to_string).collect()
}

/// The part of OpenAPI that our schema uses; an unknown keyword fails, so that none is silently
/// left out.
fn check(schema: &Value, value: &Value, at: &str, faults: &mut Vec<String>) {
    if value.is_null() && schema["nullable"] == true {
        return;
    }
    let number = |key: &str| schema[key].as_f64();
    let mut fault = |holds: bool, what: String| {
        if !holds {
            faults.push(format!("{at}: {what}"));
        }
    };
    let length = match value {
        Value::String(text) => Some(("Length", text.chars().count())),
        Value::Array(list) => Some(("Items", list.len())),
        Value::Object(map) => Some(("Properties", map.len())),
        _ => None,
    };
    for keyword in schema.as_object().expect("a schema is an object").keys() {
        match keyword.as_str() {
            "type" => {
                let fits = match schema["type"].as_str() {
                    Some("object") => value.is_object(),
                    Some("array") => value.is_array(),
                    Some("string") => value.is_string(),
                    Some("boolean") => value.is_boolean(),
                    Some("integer") => value.is_i64(),
                    _ => false,
                };
                fault(fits, format!("must be of type {}", schema["type"]));
            }
            "minimum" => fault(
                !value.is_number() || value.as_f64() >= number("minimum"),
                format!("must be at least {}", schema["minimum"]),
            ),
            "maximum" => fault(
                value.as_f64() <= number("maximum"),
                format!("must be at most {}", schema["maximum"]),
            ),
            "minLength" | "maxLength" | "minItems" | "maxItems" | "maxProperties" => {
                let bound = schema[keyword].as_u64().expect("a number") as usize;
                if let Some((_, length)) = length.filter(|(kind, _)| keyword.ends_with(kind)) {
                    let fits = if keyword.starts_with("min") {
                        length >= bound
                    } else {
                        length <= bound
                    };
                    fault(fits, format!("{keyword} is {bound}"));
                }
            }
            "pattern" => {
                let pattern = regex::Regex::new(schema["pattern"].as_str().expect("text"))
                    .expect("a pattern");
                let fits = value.as_str().is_none_or(|text| pattern.is_match(text));
                fault(fits, format!("must match {}", schema["pattern"]));
            }
            "x-kubernetes-int-or-string" => fault(
                value.is_i64() || value.is_string(),
                "must be of type integer or string".to_owned(),
            ),
            "not" => {
                let mut inner = Vec::new();
                check(&schema["not"], value, at, &mut inner);
                fault(!inner.is_empty(), "must not validate".to_owned());
            }
            "enum" => {
                let fits = schema["enum"]
                    .as_array()
                    .is_some_and(|list| list.contains(value));
                fault(fits, format!("must be one of {}", schema["enum"]));
            }
            "required" => {
                for key in schema["required"].as_array().into_iter().flatten() {
                    let there = key.as_str().is_some_and(|key| value.get(key).is_some());
                    fault(there, format!("{key} is required"));
                }
            }
            "x-kubernetes-list-map-keys" => {
                let keys: Vec<&Value> = value
                    .as_array()
                    .into_iter()
                    .flatten()
                    .map(|one| &one[schema[keyword][0].as_str().expect("a key")])
                    .collect();
                let twice = keys
                    .iter()
                    .enumerate()
                    .find(|(at, key)| keys[..*at].contains(key));
                fault(twice.is_none(), format!("{twice:?} is there twice"));
            }
            "properties"
            | "items"
            | "additionalProperties"
            | "description"
            | "title"
            | "default"
            | "format"
            | "nullable"
            | "x-kubernetes-validations"
            | "x-kubernetes-list-type"
            | "x-kubernetes-preserve-unknown-fields" => {}
            other => panic!("{at}: the keyword {other} is not checked"),
        }
    }
    if let Some(list) = value.as_array() {
        for (index, one) in list.iter().enumerate() {
            check(&schema["items"], one, &format!("{at}[{index}]"), faults);
        }
    }
    if let (Some(map), Some(known)) = (value.as_object(), schema["properties"].as_object()) {
        for (key, one) in map {
            match known.get(key) {
                Some(schema) => check(schema, one, &format!("{at}.{key}"), faults),
                None if at.is_empty() || schema["x-kubernetes-preserve-unknown-fields"] == true => {
                }
                None => faults.push(format!("{at}.{key}: no such field")),
            }
        }
    }
}

fn with(changes: &[(&str, Value)]) -> Value {
    let mut resource = minimal();
    for (pointer, value) in changes {
        let (parent, key) = pointer.rsplit_once('/').expect("a pointer");
        let parent = resource.pointer_mut(parent).expect("it is there");
        parent[key] = value.clone();
    }
    resource
}

#[test]
fn every_example_is_valid() {
    let dir = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/examples");
    let mut seen = 0;
    for entry in std::fs::read_dir(dir).expect("the examples") {
        let path = entry.expect("an entry").path();
        // The folders are for other programs.
        if path.is_dir() {
            continue;
        }
        let text = std::fs::read_to_string(&path).expect("readable");
        for document in serde_saphyr::from_multiple::<Value>(&text).expect("YAML") {
            if document["kind"] == "XmppCluster" {
                assert_eq!(faults(&document, None), [""; 0], "{}", path.display());
                seen += 1;
            }
        }
    }
    assert!(seen >= 5, "{seen}");
}

#[test]
fn the_full_example_has_every_field() {
    let text = include_str!("../../../deploy/examples/full.yaml");
    let full: Value = serde_saphyr::from_str(text).expect("YAML");
    for field in SCHEMA["properties"]["spec"]["properties"]
        .as_object()
        .expect("fields")
        .keys()
    {
        assert!(
            full["spec"].get(field).is_some(),
            "deploy/examples/full.yaml lacks {field}"
        );
    }
}

/// What must be refused, and a word of the message that says why.
#[test]
fn what_cannot_work_is_refused_with_its_reason() {
    let bridges = |count: usize| -> Value {
        (0..count)
            .map(|at| json!({ "name": format!("cb{at}") }))
            .collect()
    };
    let table: Vec<(&str, Value, &str)> = vec![
        ("/spec/replicas", json!(2), "1, 3, 5 or 7"),
        ("/spec/replicas", json!(4), "1, 3, 5 or 7"),
        ("/spec/replicas", json!(0), "at least 1"),
        ("/spec/replicas", json!(9), "at most 7"),
        ("/spec/replicas", json!("3"), "of type"),
        ("/spec/domain", json!(""), ".spec.domain"),
        ("/spec/domain", json!("Example.test"), "must match"),
        ("/spec/domain", json!("example..test"), "must match"),
        ("/spec/domain", json!("-example.test"), "must match"),
        ("/spec/domain", json!("192.0.2.1"), "not an IP address"),
        (
            "/spec/domain",
            json!(format!("{}.test", "a".repeat(200))),
            "maxLength",
        ),
        ("/spec/domain", Value::Null, "of type"),
        (
            "/spec/bridges",
            json!([{ "name": "cb1" }, { "name": "cb1" }]),
            "twice",
        ),
        ("/spec/bridges", json!([{ "name": "CB1" }]), "must match"),
        ("/spec/bridges", json!([{ "name": "cb.1" }]), "must match"),
        ("/spec/bridges", json!([{ "name": "" }]), "minLength"),
        ("/spec/bridges", json!([{}]), "required"),
        ("/spec/bridges", bridges(257), "maxItems"),
        (
            "/spec/bridges",
            json!([{ "name": "cb1", "secretRef": {} }]),
            "required",
        ),
        (
            "/spec/bridges",
            json!([{ "name": "cb1", "secret": "s" }]),
            "no such field",
        ),
        ("/spec/storage", json!({ "size": "big" }), "must match"),
        ("/spec/storage", json!({ "size": "1Mi" }), "at least 64Mi"),
        (
            "/spec/storage",
            json!({ "whenDeleted": "Keep" }),
            "must be one of",
        ),
        ("/spec/tls", json!({}), "exactly one"),
        (
            "/spec/tls",
            json!({ "secretRef": { "name": "a" }, "issuerRef": { "name": "a" } }),
            "exactly one",
        ),
        (
            "/spec/clients",
            json!({ "enabled": true, "webSocket": { "enabled": true, "port": 5222 } }),
            "other ports",
        ),
        (
            "/spec/clients",
            json!({ "enabled": true, "webSocket": { "enabled": true, "origins": ["https://a.test/page"] } }),
            "must match",
        ),
        (
            "/spec/clients",
            json!({ "enabled": true, "webSocket": {
                "enabled": true, "ingress": {}, "httpRoute": { "parentRefs": [{ "name": "a" }] },
            } }),
            "only one of ingress and httpRoute",
        ),
        (
            "/spec/clients",
            json!({ "enabled": true, "token": { "secretName": "a" } }),
            "exactly one of key and jwks",
        ),
        (
            "/spec/clients",
            json!({ "enabled": true, "token": { "secretName": "a", "key": "k", "jwksUrl": "https://a.test" } }),
            "exactly one of keyRef",
        ),
        (
            "/spec/chat",
            json!({ "upload": { "s3": { "bucket": "files" } } }),
            "needs credentialsRef",
        ),
        (
            "/spec/chat",
            json!({ "upload": { "s3": { "bucket": "files", "credentialsRef": { "name": "a" }, "env": { "A": "b" } } } }),
            "cannot have env",
        ),
        (
            "/spec/clients",
            json!({ "enabled": true, "relays": [{ "type": "turn", "host": "a.test" }] }),
            "must have a secretName",
        ),
        (
            "/spec/clients",
            json!({ "enabled": true, "relays": [{ "type": "stun", "host": "a.test", "ttl": "1 day" }] }),
            "must match",
        ),
        ("/spec/rooms", json!({}), "required"),
        (
            "/spec/rooms",
            json!({ "enabled": true, "domain": "Rooms.test" }),
            "must match",
        ),
        (
            "/spec/updateWindow",
            json!({ "hours": "two" }),
            "must match",
        ),
        (
            "/spec/tls",
            json!({ "generated": {}, "bridgeCA": {} }),
            "a CA must have exactly one",
        ),
        ("/spec/clients", json!({}), "is required"),
        (
            "/spec/clients",
            json!({ "enabled": true, "plain": "yes" }),
            "of type",
        ),
        (
            "/spec/clients",
            json!({ "enabled": true, "clientCA": { "secretRef": { "name": "a" }, "configMapRef": { "name": "a" } } }),
            "a CA must have exactly one",
        ),
        (
            "/spec/clients",
            json!({ "enabled": true, "clientCA": { "configMapRef": { "name": "A" } } }),
            "must match",
        ),
        (
            "/spec/clients",
            json!({ "enabled": true, "usersFrom": {} }),
            "is required",
        ),
        (
            "/spec/tls",
            json!({ "generated": {}, "secretRef": { "name": "a" } }),
            "exactly one",
        ),
        (
            "/spec/tls",
            json!({ "secretRef": { "name": "A b" } }),
            "must match",
        ),
        (
            "/spec/expose",
            json!({ "type": "ingress" }),
            "must be one of",
        ),
        ("/spec/expose", json!({}), "required"),
        ("/spec/image", json!(""), "minLength"),
        (
            "/spec/imagePullPolicy",
            json!("Sometimes"),
            "must be one of",
        ),
        (
            "/spec/resources",
            json!({ "limits": { "memory": "much" } }),
            "must match",
        ),
        ("/spec/limits", json!({ "maxStanzaBytes": 100 }), "at least"),
        (
            "/spec/limits",
            json!({ "sessionQueueBytes": 65536 }),
            "at least twice",
        ),
        (
            "/spec/backup",
            json!({ "schedule": "tonight", "volume": { "size": "1Gi" } }),
            "must match",
        ),
        (
            "/spec/backup",
            json!({ "schedule": "@daily", "volume": { "size": "1Gi" } }),
            "always encrypted",
        ),
        (
            "/spec/backup",
            json!({ "schedule": "@daily", "passphraseRef": { "name": "a" } }),
            "exactly one of volume and s3",
        ),
        (
            "/spec/backup",
            json!({ "schedule": "@daily", "passphraseRef": { "name": "a" }, "volume": {} }),
            "exactly one of claimName and size",
        ),
        (
            "/spec/backup",
            json!({ "schedule": "@daily", "recipients": ["ssh-ed25519"], "volume": { "size": "1Gi" } }),
            "must match",
        ),
        (
            "/spec/restoreFrom",
            json!({ "volume": { "claimName": "a" } }),
            "to decrypt the backup",
        ),
        (
            "/spec/restoreFrom",
            json!({ "passphraseRef": { "name": "a" } }),
            "exactly one of volume and s3",
        ),
        ("/spec/paused", json!("yes"), "of type"),
        ("/spec/size", json!(3), "no such field"),
        ("/metadata/name", json!("a".repeat(41)), "40"),
        ("/metadata/name", json!("a.b"), "must not contain"),
        ("/metadata/name", json!("1a"), "must begin with a letter"),
        ("/spec/drainSeconds", json!(601), "at most"),
        (
            "/spec/podTemplate",
            json!({ "affinity": {} }),
            "no such field",
        ),
        (
            "/spec/podTemplate",
            json!({ "metadata": { "name": "x" } }),
            "no such field",
        ),
    ];
    for (pointer, value, reason) in table {
        let found = faults(&with(&[(pointer, value.clone())]), None);
        assert!(
            found.iter().any(|fault| fault.contains(reason)),
            "{pointer} {value}: {found:?}"
        );
    }
}

#[test]
fn chat_needs_clients_and_can_be_removed_again() {
    let chat = ("/spec/chat", json!({}));
    let closed = with(&[chat.clone(), ("/spec/clients", json!({ "enabled": false }))]);
    assert!(faults(&closed, None)[0].contains("chat needs clients"));
    let (without, chatting) = (minimal(), with(&[chat]));
    assert_eq!(faults(&chatting, Some(&without)), [""; 0]);
    assert_eq!(faults(&without, Some(&chatting)), [""; 0]);
}

#[test]
fn domains_and_jitsi_that_cannot_work_are_refused() {
    let example = include_str!("../../../deploy/examples/jitsi/kubernetes/xmppcluster.yaml");
    assert_eq!(
        faults(&serde_saphyr::from_str(example).expect("YAML"), None),
        [""; 0]
    );
    let jitsi = ("/spec/jitsi", json!({ "release": "a" }));
    let domain = |one: Value| vec![jitsi.clone(), ("/spec/domains", json!([one]))];
    let tokens = |tokens: Value| domain(json!({ "name": "a.test", "tokens": tokens }));
    for (changes, reason) in [
        (
            vec![("/spec/jitsi", json!({ "secrets": { "jvb": "a" } }))],
            "set jitsi.release",
        ),
        (
            vec![("/spec/jitsi", json!({ "release": "a", "login": "Tokens" }))],
            "must be set together",
        ),
        (
            vec![
                jitsi.clone(),
                ("/spec/clients", json!({ "enabled": false })),
            ],
            "jitsi needs clients",
        ),
        (
            vec![("/spec/domains", json!([{ "name": "a.test" }]))],
            "domains need clients",
        ),
        (
            domain(json!({ "name": "a.test", "passwords": false })),
            "has no login method",
        ),
        (tokens(json!({})), "exactly one of"),
        (
            tokens(json!({ "jwksUrl": "https://a.test", "keyServer": "https://a.test" })),
            "exactly one of",
        ),
        (
            vec![("/spec/federation", json!({ "allow": ["a.test"] }))],
            "allow needs a mode",
        ),
        (
            vec![(
                "/spec/federation",
                json!({ "domains": [{ "name": "b.test", "allow": ["a.test"] }] }),
            )],
            "allow needs a mode",
        ),
        (
            vec![("/spec/federation", json!({ "blocked": ["*.a.test"] }))],
            "must match",
        ),
        (
            tokens(json!({ "jwksUrl": "https://me:secret@a.test" })),
            "must match",
        ),
    ] {
        let found = faults(&with(&changes), None);
        assert!(
            found.len() == 1 && found[0].contains(reason),
            "{changes:?}: {found:?}"
        );
    }
}

#[test]
fn access_that_would_differ_from_the_manifest_is_refused() {
    let ranges = json!({ "type": "nodePort", "loadBalancerSourceRanges": ["192.0.2.0/24"] });
    let members = json!([{ "nodePorts": { "client": 30222 } }]);
    for (field, value, words) in [
        (
            "/spec/expose",
            json!({ "type": "none", "clientService": ranges }),
            "would not protect",
        ),
        ("/spec/expose", ranges, "would not protect"),
        (
            "/spec/expose",
            json!({ "type": "nodePort", "ports": [] }),
            "minItems",
        ),
        (
            "/spec/expose",
            json!({ "type": "nodePort", "ports": ["admin"] }),
            "must match",
        ),
        (
            "/spec/expose",
            json!({ "type": "nodePort", "members": members }),
            "keys of nodePorts",
        ),
        (
            "/spec/networkPolicy",
            json!({ "clientPeers": [{}] }),
            "a peer must",
        ),
    ] {
        let found = faults(&with(&[(field, value)]), None).concat();
        assert!(found.contains(words), "{words}: {found}");
    }
}

#[test]
fn what_works_is_taken() {
    for (pointer, value) in [
        ("/spec/replicas", json!(1)),
        ("/spec/replicas", json!(7)),
        ("/spec/domain", json!("localhost")),
        ("/spec/bridges", json!([])),
        ("/spec/tls", json!({ "generated": {} })),
        (
            "/spec/tls",
            json!({ "generated": {}, "bridgeCA": { "secretRef": { "name": "ca", "key": "tls.crt" } } }),
        ),
        (
            "/spec/clients",
            json!({ "enabled": true, "plain": true, "clientCA": { "configMapRef": { "name": "ca" } },
                "usersFrom": { "secretRef": { "name": "users" } } }),
        ),
        ("/spec/expose", json!({ "type": "none" })),
        ("/spec/storage", json!({ "size": "1.5Gi" })),
        ("/metadata/name", json!("a".repeat(40))),
    ] {
        assert_eq!(
            faults(&with(&[(pointer, value.clone())]), None),
            [""; 0],
            "{pointer} {value}"
        );
    }
}

#[test]
fn the_domain_is_immutable_and_storage_can_be_corrected() {
    let storage = |size: &str, class: &str| {
        with(&[(
            "/spec/storage",
            json!({ "size": size, "storageClassName": class }),
        )])
    };
    let old = storage("20Ti", "fsat");
    assert_eq!(faults(&storage("20Gi", "fast"), Some(&old)), [""; 0]);
    assert_eq!(faults(&old, Some(&minimal())), [""; 0]);
    let moved = with(&[("/spec/domain", json!("other.test"))]);
    assert!(faults(&moved, Some(&old))[0].contains("immutable"));
}

/// The API server estimates the cost of rules by the bounds, and refuses a CRD where one is
/// missing.
#[test]
fn everything_in_the_spec_is_bounded() {
    fn unbounded(schema: &Value, at: &str, found: &mut Vec<String>) {
        let bound = match schema["type"].as_str() {
            Some("string") if schema["enum"].is_array() => None,
            Some("string") => Some("maxLength"),
            Some("array") => Some("maxItems"),
            Some("integer") => Some("maximum"),
            Some("object") if schema["additionalProperties"].is_object() => Some("maxProperties"),
            _ => None,
        };
        if let Some(bound) = bound.filter(|bound| schema[*bound].is_null()) {
            found.push(format!("{at} has no {bound}"));
        }
        for (name, inner) in schema["properties"].as_object().into_iter().flatten() {
            unbounded(inner, &format!("{at}.{name}"), found);
        }
        if schema["items"].is_object() {
            unbounded(&schema["items"], &format!("{at}[]"), found);
        }
    }
    let mut found = Vec::new();
    unbounded(&SCHEMA["properties"]["spec"], "spec", &mut found);
    assert_eq!(found, [""; 0]);
}
