//! Changes and reverts every mutable field of the spec, by the table `fields.yaml`. A change takes
//! effect, or a condition says why not.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use kube::CustomResourceExt as _;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::domains::started;
use super::member::Member;
use super::*;
use crate::model::grace::UNUSED_SINCE;

/// The maximum number of reconciliations that an edit needs.
const PASSES: usize = 4;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Table {
    /// The keys of Secrets, by their names. ConfigMaps have the same.
    secrets: BTreeMap<String, BTreeMap<String, String>>,
    /// The PVC of the member.
    claim: Value,
    groups: Vec<Group>,
}

/// Edits of one spec.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct Group {
    /// Places in the spec, each with the further fields that it needs.
    at: BTreeMap<String, Map<String, Value>>,
    /// What each place has before an edit.
    given: Option<Value>,
    /// New values, by their paths below the place.
    rows: Map<String, Value>,
    /// Further new values that come with each row, by their whole paths.
    #[serde(default)]
    together: Map<String, Value>,
    /// The condition that explains why the rows have no effect, with its reason or a part of its
    /// message.
    says: Option<(String, String)>,
    /// The level of the cluster, if the rows need more than 6.
    level: Option<u16>,
    /// Replaces [`PASSES`] if the CA changes, which is published before the members switch.
    passes: Option<usize>,
    /// The API server refuses the rows.
    #[serde(default)]
    refused: bool,
    /// The operator has another default image than the members.
    #[serde(default)]
    new_operator: bool,
    /// The storage class lets no volume grow.
    #[serde(default)]
    fixed_volumes: bool,
    /// The rows only change how long something takes, which the stories on Kubernetes test.
    #[serde(default)]
    only_timing: bool,
}

fn table() -> Table {
    let file = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/src/reconcile/tests/fields.yaml"
    );
    let text = std::fs::read_to_string(file).expect("the table");
    serde_saphyr::from_str(&text).expect("a table")
}

fn joined(place: &str, path: &str) -> String {
    format!("{place}.{path}").trim_matches('.').to_owned()
}

fn mutable_fields(schema: &Value, at: &str, found: &mut BTreeSet<String>) {
    let mut rules = schema["x-kubernetes-validations"]
        .as_array()
        .into_iter()
        .flatten();
    if rules.any(|it| it["rule"] == "self == oldSelf") {
        return;
    }
    match schema["properties"].as_object().filter(|it| !it.is_empty()) {
        Some(fields) => {
            for (name, field) in fields {
                mutable_fields(field, &joined(at, name), found);
            }
        }
        None if schema["items"]["properties"].is_object() => {
            mutable_fields(&schema["items"], &joined(at, "0"), found);
        }
        None => drop(found.insert(at.to_owned())),
    }
}

#[test]
fn every_mutable_field_has_a_row() {
    let crd = json!(XmppCluster::crd());
    let spec = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"];
    let mut fields = BTreeSet::new();
    mutable_fields(spec, "", &mut fields);
    let mut rows = BTreeSet::new();
    for group in table().groups {
        for place in group.at.keys() {
            rows.extend(group.rows.keys().map(|path| joined(place, path)));
        }
    }
    let differing: Vec<_> = fields.symmetric_difference(&rows).collect();
    assert!(
        differing.is_empty(),
        "only in the schema, or only in fields.yaml: {differing:#?}"
    );
}

/// Sets the value at a path, in which `0` is the first entry of a list.
fn set(spec: &mut Value, path: &str, value: Value) {
    let mut place = spec;
    for step in path.split('.') {
        place = match step {
            "0" if place.is_null() => {
                *place = json!([{}]);
                &mut place[0]
            }
            "0" => &mut place[0],
            field => &mut place[field],
        };
    }
    *place = value;
}

fn put_secrets(world: &World, secrets: &BTreeMap<String, BTreeMap<String, String>>) {
    let names = ["example.test", "*.example.test"].map(str::to_owned);
    let issue = || rcgen::generate_simple_self_signed(names.clone()).expect("a certificate");
    for (name, keys) in secrets {
        let pair = issue();
        let (mut plain, mut encoded) = (json!({}), json!({}));
        for (key, value) in keys {
            let value = match value.as_str() {
                "CERTIFICATE" => pair.cert.pem(),
                "KEY" => pair.signing_key.serialize_pem(),
                "ANOTHER CERTIFICATE" => issue().cert.pem(),
                _ => value.clone(),
            };
            (encoded[key], plain[key]) = (STANDARD.encode(&value).into(), value.into());
        }
        world
            .server
            .put("secrets", name, json!({ "data": encoded }));
        world
            .server
            .put("configmaps", name, json!({ "data": plain }));
    }
}

/// What is in effect: the objects of Kubernetes but the operator's records, and what the member has
/// in service.
pub(super) fn effects(world: &World, member: &Member) -> BTreeMap<String, Value> {
    let mut all = world.server.all();
    all.remove("xmppclusters xmpp");
    all.retain(|_, it| it["metadata"]["annotations"][UNUSED_SINCE].is_null());
    for (name, object) in &mut all {
        object["metadata"]["resourceVersion"].take();
        object["status"].take();
        let owners = &mut object["metadata"]["ownerReferences"];
        if *owners == json!([]) {
            owners.take();
        }
        if ["configmaps xmpp-cluster", "secrets xmpp-user-record"].contains(&name.as_str()) {
            object["data"].take();
            object["metadata"]["annotations"]["xmppcluster.dev/applied"].take();
        }
        // This server replaces no pods, so its updates never end.
        if name == "configmaps xmpp-config" {
            object["data"]["revisions.json"].take();
            object["metadata"]["annotations"]["xmppcluster.dev/applied"].take();
        }
    }
    let state = member.state();
    let mut settings = state.settings.clone();
    settings
        .passwords
        .retain(|it, _| state.is_in_service("user", it));
    settings
        .domains
        .retain(|it, _| state.is_in_service("domain", it));
    settings
        .services
        .retain(|it, _| state.is_in_service("room-service", it));
    let mut settings = json!(settings);
    settings["limits"] = state.limits();
    all.insert("member".to_owned(), settings);
    all
}

/// The conditions that report a fault of the spec.
pub(super) fn faults(world: &World) -> BTreeSet<String> {
    let status = world.server.get("xmppclusters", "xmpp")["status"].take();
    let conditions = status["conditions"].as_array().into_iter().flatten();
    let is_problem = |it: &&Value| {
        let kind = it["type"].as_str().unwrap_or_default();
        let is_of_spec = kind == "Reconciled" || (kind.ends_with("Ready") && kind != "Ready");
        is_of_spec && it["status"] == "False" && it["reason"] != "NoProxy"
    };
    conditions
        .filter(is_problem)
        .map(|it| it["message"].to_string())
        .collect()
}

/// Applies a spec, and reconciles until `check` is content.
async fn apply(
    world: &mut World,
    group: &Group,
    spec: &Value,
    check: impl Fn(&World) -> Result<(), String>,
) -> Result<(), String> {
    world.resource.spec = serde_json::from_value(spec.clone()).map_err(|it| it.to_string())?;
    let mut outcome = Ok(());
    for _ in 0..group.passes.unwrap_or(PASSES) {
        world.let_kubelets_deliver_the_ca();
        let done = world.try_reconcile().await.map_err(|it| it.to_string())?;
        // The first reconciliation may only have created what was missing.
        outcome = done
            .members
            .ok_or_else(String::new)
            .and_then(|_| check(world));
        if outcome.is_ok() {
            break;
        }
    }
    outcome
}

async fn change_and_revert(
    (world, member): (&mut World, &Member),
    group: &Group,
    (base, edited): (&Value, &Value),
) -> Result<(), String> {
    if group.refused {
        let mut resource = json!(world.resource);
        resource["spec"] = edited.clone();
        let resource: XmppCluster = serde_json::from_value(resource).expect("a resource");
        return resource
            .validate_cel()
            .err()
            .map(drop)
            .ok_or_else(|| "it is accepted".to_owned());
    }
    let before = effects(world, member);
    let has_no_fault = |world: &World| faults(world).pop_first().map_or(Ok(()), Err);
    let changed = apply(world, group, edited, |world| match &group.says {
        Some((kind, reason)) => match world.condition(kind) {
            (_, found, message) if found == *reason || message.contains(reason) => Ok(()),
            found => Err(format!("{kind} says {found:?}")),
        },
        None if effects(world, member) == before && !group.only_timing => {
            has_no_fault(world).and_then(|()| Err("no effect".to_owned()))
        }
        None => has_no_fault(world),
    });
    let changed = changed.await;
    let between = effects(world, member);
    let reverted = apply(world, group, base, |world| {
        let after = effects(world, member);
        let differs = |name: &&String| {
            // A certificate is issued anew.
            let is_renewed =
                *name == "secrets xmpp-certificate" && after.get(*name) != between.get(*name);
            after.get(*name) != before.get(*name) && !is_renewed
        };
        let left = before.keys().chain(after.keys()).find(differs);
        left.map_or_else(
            || has_no_fault(world),
            |it| Err(format!("{it} is not reverted")),
        )
    });
    let reverted = reverted.await;
    let erased = std::mem::take(&mut member.state().erased).pop();
    changed
        .and(reverted)
        .and_then(|()| erased.map_or(Ok(()), |it| Err(format!("{it} was erased"))))
}

/// Checks every third group, from this one on. Three tests share the table to stay short.
async fn check_part(first: usize) {
    let ip = format!("127.88.3.{}", first + 1);
    let table = table();
    let (rest, member) = started(&ip).await;
    put_secrets(&rest, &table.secrets);
    rest.server
        .put("persistentvolumeclaims", "data-xmpp-0", table.claim.clone());
    let state = member.state().clone();
    let mut failures = Vec::new();
    for group in table.groups.iter().skip(first).step_by(3) {
        for (place, needs) in &group.at {
            let mut world = World::new();
            world.image = if group.new_operator {
                "xmpp-node:0.9.1"
            } else {
                rest.image
            };
            world.server.install_all_kinds();
            world.server.copy_from(&rest.server);
            *member.state() = state.clone();
            member.state().level = group.level.unwrap_or(6);
            let mut base = json!(rest.resource.spec);
            let given = group.given.iter().map(|it| (place, it));
            for (path, value) in needs.iter().chain(given) {
                set(&mut base, path, value.clone());
            }
            let is_at_rest = |world: &World| {
                let written = world.server.written();
                let is_quiet = written.iter().all(|it| it.contains("/status"));
                is_quiet.then_some(()).ok_or_else(|| format!("{written:?}"))
            };
            let settles = apply(&mut world, group, &base, is_at_rest).await;
            failures.extend(
                settles
                    .err()
                    .map(|it| format!("{place}: does not rest: {it}")),
            );
            world.server.bind_claims();
            if group.fixed_volumes {
                world.server.refuse("persistentvolumeclaims");
            }
            for (path, value) in &group.rows {
                let (path, mut edited) = (joined(place, path), base.clone());
                for (path, value) in group.together.iter().chain([(&path, value)]) {
                    set(&mut edited, path, value.clone());
                }
                let outcome = change_and_revert((&mut world, &member), group, (&base, &edited));
                failures.extend(outcome.await.err().map(|it| format!("{path}: {it}")));
            }
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
}

#[tokio::test]
async fn every_field_takes_effect_and_can_be_reverted_part_1() {
    Box::pin(check_part(0)).await;
}

#[tokio::test]
async fn every_field_takes_effect_and_can_be_reverted_part_2() {
    Box::pin(check_part(1)).await;
}

#[tokio::test]
async fn every_field_takes_effect_and_can_be_reverted_part_3() {
    Box::pin(check_part(2)).await;
}
