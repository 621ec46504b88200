//! Merges the owner's additions (`spec.podTemplate`, `spec.serviceTemplate`) over the pods and
//! Services that the operator makes.
//!
//! A list whose items have names is merged by them, as in a strategic merge patch, and any other is
//! replaced; `null` removes a field. An addition that would break the member is refused with the
//! reason. Everything else is Kubernetes' own matter, which checks it once more.
//!
//! A merged pod spec stays JSON. It is hashed as the owner wrote it, and `PodSpec` would rewrite
//! it.

use anyhow::{Context as _, bail};
use k8s_openapi::api::core::v1::{Container, PodSpec};
use kube::api::ObjectMeta;
use serde_json::{Value, json};

use super::pods::{DATA_DIR, DATA_VOLUME, GRACE_SECONDS};
use crate::api::to_json;
use crate::crd::{PodTemplate, TemplateMetadata};
use crate::model::cluster::Cluster;
use crate::model::names::CONTAINER;

/// Lists that are merged, each with the key that tells its items apart.
const MERGED: [(&str, &str); 8] = [
    ("containers", "name"),
    ("env", "name"),
    ("hostAliases", "ip"),
    ("imagePullSecrets", "name"),
    ("initContainers", "name"),
    ("topologySpreadConstraints", "topologyKey"),
    ("volumeMounts", "mountPath"),
    ("volumes", "name"),
];
/// Beginnings of the keys of labels and annotations on which the operator or Kubernetes relies.
const RESERVED: [&str; 4] = [
    "xmppcluster.dev/",
    "statefulset.kubernetes.io/",
    "apps.kubernetes.io/",
    "controller-revision-hash",
];
/// Fields of a pod that would break a member, each with the reason.
const REFUSED_OF_POD: [(&str, &str); 7] = [
    (
        "activeDeadlineSeconds",
        "members must run without a deadline",
    ),
    (
        "ephemeralContainers",
        "ephemeral containers can only be added to an existing pod",
    ),
    ("hostname", "members discover each other by pod name"),
    (
        "nodeName",
        "all members would run on the same Node: use nodeSelector or affinity",
    ),
    (
        "restartPolicy",
        "a member must always be restarted when it exits",
    ),
    (
        "setHostnameAsFQDN",
        "members discover each other by pod name",
    ),
    ("subdomain", "members discover each other by pod name"),
];
/// Fields of the member's own container that can be added to.
const OPEN_OF_MEMBER: [&str; 6] = [
    "env",
    "envFrom",
    "lifecycle",
    "name",
    "securityContext",
    "volumeMounts",
];
/// Fields of the member's own container that are set elsewhere.
const SET_ELSEWHERE: [(&str, &str); 3] = [
    ("image", "set spec.image"),
    ("imagePullPolicy", "set spec.imagePullPolicy"),
    ("resources", "set spec.resources"),
];

/// *Pure.* Merges `spec.podTemplate` over the template of the members' pods.
///
/// # Errors
/// An addition is refused. The message names the field and the reason.
pub(super) fn merge_pod(
    cluster: &Cluster,
    mut metadata: ObjectMeta,
    spec: &PodSpec,
) -> anyhow::Result<Value> {
    let given = cluster.spec.pod_template.as_ref();
    if let Some(given) = given.and_then(|given| given.spec.as_ref()) {
        check(spec, given)?;
    }

    let mut spec = to_json(spec);
    merge_overlay(&mut metadata, &mut spec, given, "spec.podTemplate")?;
    super::metadata::add_common(cluster, &mut metadata);
    Ok(raw_template(&metadata, &spec))
}

/// *Pure.* Merges the additions in the field `at` over the template of any pods that look members
/// up.
///
/// # Errors
/// An addition is refused. The message names the field and the reason.
pub(crate) fn merge_overlay(
    metadata: &mut ObjectMeta,
    spec: &mut Value,
    given: Option<&PodTemplate>,
    at: &str,
) -> anyhow::Result<()> {
    merge_metadata(metadata, given.and_then(|it| it.metadata.as_ref()), at)?;
    let Some(given) = given.and_then(|it| it.spec.as_ref()) else {
        return Ok(());
    };
    merge(spec, given, "");

    // `PodSpec` ignores unknown fields, so they are those that a round trip loses.
    let typed: PodSpec =
        serde_json::from_value(spec.clone()).with_context(|| format!("{at}.spec"))?;
    if let Some(field) = unknown_field(spec, &to_json(&typed)) {
        bail!("{at}.spec{field}: pods have no such field");
    }
    check_dns(&typed, &format!("{at}.spec"))
}

/// *Pure.* The pod template with a spec that [`merge_overlay`] has merged.
pub(crate) fn raw_template(metadata: &ObjectMeta, spec: &Value) -> Value {
    json!({ "metadata": metadata, "spec": spec })
}

/// *Pure.* Repeats `serviceAccountName` of a pod template in the deprecated field `serviceAccount`.
/// The API server stores both, so no pod changes. Unless the operator owns both, a removed name
/// comes back from there.
pub(crate) fn own_service_account_alias(template: &mut Value) {
    if let Some(name) = template["spec"].get("serviceAccountName").cloned() {
        template["spec"]["serviceAccount"] = name;
    }
}

/// The path to the first field of `given` that `known` lacks.
fn unknown_field(given: &Value, known: &Value) -> Option<String> {
    match given {
        Value::Object(fields) => fields.iter().find_map(|(name, value)| {
            let rest = match known.get(name) {
                Some(known) => unknown_field(value, known)?,
                None if value.is_null() => return None,
                None => String::new(),
            };
            Some(format!(".{name}{rest}"))
        }),
        Value::Array(items) => items.iter().enumerate().find_map(|(at, item)| {
            let rest = unknown_field(item, &known[at])?;
            Some(format!("[{at}]{rest}"))
        }),
        _ => None,
    }
}

/// Refuses a pod that would not ask the name servers of the Kubernetes cluster.
fn check_dns(spec: &PodSpec, at: &str) -> anyhow::Result<()> {
    let reason = "members need the Kubernetes cluster's DNS to resolve each other's names";
    match spec.dns_policy.as_deref() {
        Some("Default") => bail!("{at}.dnsPolicy: cannot be Default: {reason}"),
        None | Some("" | "ClusterFirst") if spec.host_network == Some(true) => {
            bail!("{at}.hostNetwork: needs dnsPolicy: ClusterFirstWithHostNet: {reason}")
        }
        _ => Ok(()),
    }
}

/// Refuses `null` for a list of which the member needs items.
fn check_kept(given: &Value, at: &str, lists: [&str; 2]) -> anyhow::Result<()> {
    for list in lists {
        if given.get(list).is_some_and(Value::is_null) {
            bail!(
                "{at}.{list}: cannot be null, because that would remove entries that the member requires: \
                 omit the field"
            );
        }
    }
    Ok(())
}

/// *Pure.* Adds the owner's labels and annotations, which `at` has in the resource.
///
/// # Errors
/// The operator or Kubernetes relies on one of them.
pub(crate) fn merge_metadata(
    metadata: &mut ObjectMeta,
    given: Option<&TemplateMetadata>,
    at: &str,
) -> anyhow::Result<()> {
    match given {
        Some(given) => merge_entries(metadata, given, &format!("{at}.metadata")),
        None => Ok(()),
    }
}

/// Like [`merge_metadata`], but `at` is the field that has the labels and annotations itself.
pub(super) fn merge_entries(
    metadata: &mut ObjectMeta,
    given: &TemplateMetadata,
    at: &str,
) -> anyhow::Result<()> {
    for (field, ours, given) in [
        ("labels", &mut metadata.labels, &given.labels),
        ("annotations", &mut metadata.annotations, &given.annotations),
    ] {
        for (key, value) in given {
            // Only an entry creates the map: an empty one would change the hash of the object.
            let ours = ours.get_or_insert_default();
            if is_reserved(key) || ours.contains_key(key) {
                bail!("{at}.{field}.{key}: managed by the operator: remove it");
            }
            ours.insert(key.clone(), value.clone());
        }
    }
    Ok(())
}

/// Whether the operator or Kubernetes relies on a label or annotation with this key.
pub(super) fn is_reserved(key: &str) -> bool {
    RESERVED.iter().any(|start| key.starts_with(start))
}

fn merge(ours: &mut Value, given: &Value, list: &str) {
    let key = MERGED.iter().find(|(name, _)| *name == list);
    match (ours, given, key) {
        (Value::Object(ours), Value::Object(given), _) => {
            for (key, given) in given {
                if given.is_null() {
                    ours.remove(key);
                } else {
                    merge(ours.entry(key.clone()).or_insert(Value::Null), given, key);
                }
            }
        }
        (Value::Array(ours), Value::Array(given), Some((_, key))) => {
            for item in given {
                match ours.iter_mut().find(|one| one[key] == item[key]) {
                    Some(same) => merge(same, item, ""),
                    None => ours.push(item.clone()),
                }
            }
        }
        (ours, given, _) => *ours = given.clone(),
    }
}

/// Refuses what would break a member. `ours` is the pod's `spec` without additions.
fn check(ours: &PodSpec, given: &Value) -> anyhow::Result<()> {
    let at = "spec.podTemplate.spec";
    for (field, reason) in REFUSED_OF_POD {
        if given.get(field).is_some() {
            bail!("{at}.{field}: cannot be set: {reason}");
        }
    }
    check_kept(given, at, ["containers", "volumes"])?;

    let grace = given.get("terminationGracePeriodSeconds");
    if grace.is_some_and(|grace| grace.as_i64().is_none_or(|grace| grace < GRACE_SECONDS)) {
        bail!(
            "{at}.terminationGracePeriodSeconds: must be at least {GRACE_SECONDS}: a member needs this time \
             to shut down gracefully"
        );
    }

    for (list, key) in MERGED {
        if items(given, list).iter().any(|item| !item[key].is_string()) {
            bail!("{at}.{list}: each item must have the field {key}");
        }
    }

    let volumes = ours.volumes.iter().flatten().map(|it| it.name.as_str());
    for name in volumes.chain([DATA_VOLUME]) {
        if items(given, "volumes").iter().any(|it| it["name"] == name) {
            bail!("{at}.volumes: {name:?} is a reserved volume name: choose another name");
        }
    }

    let ours = ours.containers.iter().find(|it| it.name == CONTAINER);
    let given = items(given, "containers")
        .iter()
        .find(|it| it["name"] == CONTAINER);
    match (ours, given) {
        (Some(ours), Some(given)) => check_member(ours, given),
        _ => Ok(()),
    }
}

/// The items of a list in an overlay.
fn items<'a>(given: &'a Value, list: &str) -> &'a [Value] {
    given[list].as_array().map_or(&[], Vec::as_slice)
}

/// Refuses what would break the member's own container.
fn check_member(ours: &Container, given: &Value) -> anyhow::Result<()> {
    let at = format!("spec.podTemplate.spec.containers[{CONTAINER}]");
    for field in given
        .as_object()
        .into_iter()
        .flat_map(serde_json::Map::keys)
    {
        if let Some((_, instead)) = SET_ELSEWHERE.iter().find(|(name, _)| name == field) {
            bail!("{at}.{field}: cannot be set here: {instead}");
        }
        if !OPEN_OF_MEMBER.contains(&field.as_str()) {
            let open = OPEN_OF_MEMBER.join(", ");
            bail!("{at}.{field}: managed by the operator: only {open} can be set");
        }
    }
    check_kept(given, &at, ["env", "volumeMounts"])?;

    for variable in items(given, "env") {
        let name = &variable["name"];
        if !name.is_string() || ours.env.iter().flatten().any(|it| *name == it.name) {
            bail!("{at}.env: {name} cannot be set: the variable is reserved for the server");
        }
    }

    for mount in items(given, "volumeMounts") {
        let path = mount["mountPath"].as_str().unwrap_or_default();
        let within = |outer: &str, inner: &str| {
            let rest = inner.strip_prefix(outer.trim_end_matches('/'));
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        let mut own = ours.volume_mounts.iter().flatten().map(|it| &it.mount_path);
        if path.is_empty() || own.any(|own| within(own, path) || within(path, own)) {
            bail!(
                "{at}.volumeMounts: {path:?} would hide files of the member, such as {DATA_DIR}: choose another path"
            );
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::difference;
    use crate::build::Inputs;
    use crate::build::pods::template;
    use crate::build::tests::cluster;

    fn merged(given: Value) -> anyhow::Result<Value> {
        let mut cluster = cluster("small");
        cluster.spec.pod_template = serde_json::from_value(given).expect("as in a manifest");
        template(&cluster, &Inputs::default(), "hash")
    }

    #[test]
    fn additions_are_merged_by_name_and_ours_stay() {
        let before = merged(Value::Null).expect("nothing is added");
        let pod = merged(json!({
            "metadata": { "labels": { "team": "calls" }, "annotations": { "sidecar/inject": "true" } },
            "spec": {
                "nodeSelector": { "disk": "fast" },
                "priorityClassName": "high",
                "imagePullSecrets": [{ "name": "registry" }],
                "tolerations": [{ "key": "calls", "operator": "Exists" }],
                "securityContext": { "runAsUser": null },
                "topologySpreadConstraints": [
                    { "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "DoNotSchedule" },
                ],
                "volumes": [{ "name": "scratch", "emptyDir": {} }],
                "containers": [
                    { "name": "agent", "image": "agent:1", "resources": { "limits": { "cpu": 1 } } },
                    { "name": "xmpp-node", "env": [{ "name": "TZ", "value": "UTC" }],
                        "volumeMounts": [{ "name": "scratch", "mountPath": "/scratch" }] },
                ],
            },
        }))
        .expect("it can be merged");
        assert_eq!(pod["metadata"]["labels"]["team"], "calls");
        assert_eq!(difference(&before["metadata"], &pod["metadata"]), None);
        let spec = &pod["spec"];
        assert_eq!(spec["nodeSelector"]["disk"], "fast");
        let spread = &spec["topologySpreadConstraints"];
        assert_eq!(spread.as_array().map(Vec::len), Some(2));
        assert_eq!(spread[0]["whenUnsatisfiable"], "DoNotSchedule");
        assert_eq!(spread[0]["maxSkew"], 1);
        assert!(spec["securityContext"]["runAsUser"].is_null());
        assert_eq!(spec["securityContext"]["runAsNonRoot"], true);
        let node = &spec["containers"][0];
        assert_eq!(node["name"], CONTAINER, "the first one is the member's");
        let old = &before["spec"]["containers"][0];
        assert_eq!(difference(old, node), None, "nothing of it is lost");
        assert_eq!(spec["containers"][1]["name"], "agent");
    }

    #[test]
    fn what_would_break_a_member_is_refused_by_field_with_the_reason() {
        let node = |field: &str, value: Value| json!({ "spec": { "containers": [{ "name": "xmpp-node", field: value }] } });
        let spec = |field: &str, value: Value| json!({ "spec": { field: value } });
        for (given, words) in [
            (
                spec("restartPolicy", json!("Never")),
                "restartPolicy: cannot be set",
            ),
            (spec("subdomain", json!("x")), "subdomain: cannot be set"),
            (
                spec("terminationGracePeriodSeconds", json!(5)),
                "must be at least 30",
            ),
            (
                spec("volumes", json!([{ "name": "data", "emptyDir": {} }])),
                "reserved volume name",
            ),
            (
                spec("containers", json!([{ "image": "a" }])),
                "containers: each item must have the field name",
            ),
            (
                spec("afinity", json!({})),
                "spec.afinity: pods have no such field",
            ),
            (spec("tolerations", json!("all")), "spec.podTemplate.spec"),
            (spec("volumes", Value::Null), "volumes: cannot be null"),
            (node("env", Value::Null), "env: cannot be null"),
            (spec("dnsPolicy", json!("Default")), "dnsPolicy: cannot be"),
            (spec("hostNetwork", json!(true)), "hostNetwork: needs"),
            (
                spec("containers", json!([{ "name": "a", "imag": "" }])),
                "spec.containers[1].imag: pods have no such field",
            ),
            (node("image", json!("mine")), "set spec.image"),
            (node("args", json!([])), "args: managed by the operator"),
            (
                node("env", json!([{ "name": "POD_NAME", "value": "x" }])),
                "\"POD_NAME\" cannot be set",
            ),
            (
                node(
                    "volumeMounts",
                    json!([{ "name": "a", "mountPath": "/var/lib" }]),
                ),
                "would hide files",
            ),
            (
                node(
                    "volumeMounts",
                    json!([{ "name": "a", "mountPath": "/etc/xmpp/config/x" }]),
                ),
                "would hide files",
            ),
            (
                json!({ "metadata": { "labels": { "app.kubernetes.io/name": "mine" } } }),
                "metadata.labels.app.kubernetes.io/name: managed by the operator",
            ),
            (
                json!({ "metadata": { "annotations": { "xmppcluster.dev/replace": "volume" } } }),
                "managed by the operator",
            ),
        ] {
            let error = format!("{:#}", merged(given).expect_err(words));
            assert!(error.contains(words), "{error}");
        }
    }
}
