//! `kubectl xmpp check-rollback`: lists what an earlier operator cannot read, or would treat
//! differently. It judges the resources as they are stored, because the typed spec hides spellings.

use kube::ResourceExt as _;
use kube::api::DynamicObject;
use xmpp_doctor::Severity;

use super::access::Access;
use super::failure::Failure;
use super::{Answer, Output};
use crate::crd::released::Schema;
use crate::crd::{XmppBridge, XmppCluster};
use crate::model::release::Release;

type Finding = xmpp_doctor::Finding<String>;

pub(super) async fn check(
    access: &Access,
    namespace: Option<&str>,
    release: &str,
    output: Output,
) -> Result<Answer, Failure> {
    let clusters = access.stored::<XmppCluster>(namespace).await?;
    let bridges = access.stored::<XmppBridge>(namespace).await?;

    let mut found = Vec::new();
    for (kind, all) in [("XmppCluster", &clusters), ("XmppBridge", &bridges)] {
        found.extend(all.iter().flat_map(|it| findings(kind, it, release)));
    }

    let is_blocked = found.iter().any(|it| it.severity == Severity::Fault);
    let verdict = if is_blocked { "is not" } else { "is" };
    let text = format!(
        "{}Checked {} XmppClusters and {} XmppBridges in {}: going back to operator {release} \
         {verdict} safe.\n",
        xmpp_doctor::report::text(&found),
        clusters.len(),
        bridges.len(),
        namespace.map_or_else(
            || "all namespaces".to_owned(),
            |it| format!("namespace {it}")
        ),
    );
    Ok(Answer {
        found: is_blocked,
        ..Answer::of(output, &found, || text)
    })
}

fn findings(kind: &str, resource: &DynamicObject, release: &str) -> Vec<Finding> {
    let namespace = resource.namespace().unwrap_or_default();
    let mut found = Vec::new();
    let mut add = |code: &str, what: &str, fix: &str| {
        found.push(Finding {
            code: code.to_owned(),
            severity: if code == LOST_FEATURE {
                Severity::Warning
            } else {
                Severity::Fault
            },
            what: format!("operator {release} {what}"),
            object: format!("{kind} {namespace}/{}", resource.name_any()),
            evidence: Vec::new(),
            fix: fix.to_owned(),
            since: None,
        });
    };

    let mut spec = resource.data["spec"].clone();
    for misfit in Schema::of(release).fit(kind, "spec", &mut spec) {
        let what = format!("cannot read {}", misfit.field);
        match (misfit.field.as_str(), misfit.instead) {
            ("spec", _) => add("newer_kind", "would remove this bridge", MOVE_BRIDGE),
            (_, Some(instead)) => add("newer_form", &what, &format!("write {instead} instead")),
            ("spec.bridgeResources.namespaceSelector", _) => add("newer_field", &what, LIST_THEM),
            _ => add("newer_field", &what, REMOVE),
        }
    }

    let status = &resource.data["status"];
    let conditions = status["conditions"]
        .as_array()
        .map_or(&[][..], Vec::as_slice);
    let earlier = Release::of_version(release);
    for (since, condition, reason, what, fix) in STATES {
        let mut all = conditions.iter();
        if earlier < Release::of_version(since)
            && all.any(|it| it["type"] == *condition && it["reason"] == *reason)
        {
            let what = format!("{what} ({condition}: {reason})");
            add("newer_state", &what, fix);
        }
    }

    let mut certificates = status["certificates"].as_array().into_iter().flatten();
    if earlier < Release::of_version("0.6.0") && certificates.any(|it| it["name"] == "service") {
        let what = "issues no certificate for the `url` in the Secrets of applications";
        add(
            LOST_FEATURE,
            what,
            "let the applications use a name in your own certificate",
        );
    }

    let most = earlier.and_then(Release::most_level).map(i64::from);
    if let Some(level) = status["level"].as_i64().filter(|it| Some(*it) > most) {
        let what = format!("does not support level {level}");
        add(
            "newer_level",
            &what,
            "keep this release: the level cannot be lowered",
        );
    }
    found
}

/// No edit of the manifest removes such a finding, so it does not change the exit code.
const LOST_FEATURE: &str = "lost_feature";
const REMOVE: &str = "remove the field, or choose a value that this operator has";
const MOVE_BRIDGE: &str = "move it to spec.bridges of its XmppCluster, and delete the XmppBridge";
const LIST_THEM: &str = "list the namespaces in allowedNamespaces and in the Helm value \
                         bridgeNamespaces, then remove this selector and bridgeNamespaceSelector";
const FINISH: &str = "wait until the condition changes, or follow its message";
const DELETE: &str = "delete this XmppCluster";

/// The first release that knows a state, its condition and reason, what an earlier operator does,
/// and the remedy.
const STATES: &[(&str, &str, &str, &str, &str)] = &[
    (
        "0.5.0",
        "Isolated",
        "RestoredCopy",
        "would let this copy act as its original",
        DELETE,
    ),
    ("0.6.0", "Isolated", "Drill", "cannot run a drill", DELETE),
    (
        "0.6.0",
        "Reconciled",
        "FieldsPruned",
        "would apply the pruned spec",
        "apply the manifest again",
    ),
    (
        "0.6.0",
        "Restored",
        "Waiting",
        "would not isolate a drill",
        FINISH,
    ),
    (
        "0.6.0",
        "Restored",
        "GoingBack",
        "cannot finish the return to a backup",
        FINISH,
    ),
    (
        "0.6.0",
        "Restored",
        "CannotGoBack",
        "cannot finish the return to a backup",
        FINISH,
    ),
    (
        "0.6.0",
        "RecordsRestored",
        "Importing",
        "cannot finish the restore",
        FINISH,
    ),
    (
        "0.6.0",
        "RecordsRestored",
        "BridgesAwaited",
        "would remove restored bridges",
        FINISH,
    ),
    (
        "0.6.0",
        "SecretsRestored",
        "Waiting",
        "would replace the restored credentials",
        FINISH,
    ),
    (
        "0.6.0",
        "CertificatesReady",
        "ReplacingCa",
        "would withdraw the old CA at once",
        FINISH,
    ),
    (
        "0.6.0",
        "ApplicationsReady",
        "RestoredTokens",
        "may end the restored tokens",
        "give the applications the tokens in their Secrets, and rotate them",
    ),
    (
        "0.7.0",
        "Progressing",
        "Restoring",
        "would allow logins before the restored credentials are replaced",
        FINISH,
    ),
];

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn told(kind: &str, mut resource: Value, release: &str) -> Vec<String> {
        resource["metadata"] = json!({ "name": "x" });
        let resource = serde_json::from_value(resource).expect("an object");
        let found = findings(kind, &resource, release).into_iter();
        found.map(|it| format!("{}: {}", it.what, it.fix)).collect()
    }

    #[test]
    fn exactly_the_newer_fields_and_forms_are_listed() {
        let limits = |it: Value| json!({ "resources": { "limits": it } });
        for (spec, expected) in [
            (limits(json!({ "cpu": "0.5", "memory": "1.5Gi" })), ""),
            (json!({ "config": { "a": { "b": 1 } }, "web": null }), ""),
            (
                json!({ "secretTemplate": { "metadata": { "labels": { "a.b": "c" } } } }),
                "",
            ),
            (json!({ "expose": { "type": "nodePort" } }), ""),
            (
                json!({ "expose": { "type": "NodePort" } }),
                r#"type: write "nodePort""#,
            ),
            (json!({ "expose": { "type": "ClusterIP" } }), "type: remove"),
            (limits(json!({ "cpu": 0.5 })), r#"cpu: write "500m""#),
            (
                limits(json!({ "memory": "1e9" })),
                r#"memory: write "1000000000""#,
            ),
            (
                limits(json!({ "ephemeral-storage": "1Gi" })),
                "ephemeral-storage: remove",
            ),
            (
                json!({ "restoreFrom": { "isolated": null } }),
                "isolated: remove",
            ),
            (
                json!({ "bridges": [{}, { "next": 1 }] }),
                "spec.bridges[1].next: remove",
            ),
        ] {
            let found = told("XmppCluster", json!({ "spec": spec }), "0.5.0");
            assert_eq!(found.len(), usize::from(!expected.is_empty()), "{found:?}");
            assert!(found.concat().contains(expected), "{found:?}");
        }
    }

    #[test]
    fn a_restore_must_end_before_the_way_back() {
        let status = json!({ "conditions": [{ "type": "Progressing", "reason": "Restoring" }] });
        let found = told("XmppCluster", json!({ "status": status }), "0.6.0");
        assert!(found.concat().contains("would allow logins"), "{found:?}");
    }

    #[test]
    fn each_release_has_its_own_obstacles() {
        let isolated = |it: &str| json!({ "conditions": [{ "type": "Isolated", "reason": it }] });
        for (kind, resource, counts) in [
            ("XmppBridge", json!({ "spec": { "shared": true } }), [1, 0]),
            ("XmppCluster", json!({ "spec": { "groups": [] } }), [1, 0]),
            ("XmppCluster", json!({ "status": { "level": 7 } }), [1, 0]),
            (
                "XmppCluster",
                json!({ "status": isolated("RestoredCopy") }),
                [1, 0],
            ),
            (
                "XmppCluster",
                json!({ "status": isolated("Drill") }),
                [1, 1],
            ),
        ] {
            let found = ["0.4.0", "0.5.0"].map(|it| told(kind, resource.clone(), it).len());
            assert_eq!(found, counts, "{resource}");
        }
    }
}
