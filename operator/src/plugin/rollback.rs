//! `kubectl xmpp check-rollback`: lists what the previous operator cannot read or run. It judges
//! the resources as they are stored, because the typed spec hides spellings.

use kube::ResourceExt as _;
use kube::api::DynamicObject;
use xmpp_doctor::Severity;
use xmpp_node_api::version::Release;

use super::access::Access;
use super::failure::Failure;
use super::{Answer, Output};
use crate::crd::released::Schema;
use crate::crd::{XmppBridge, XmppCluster};
use crate::model::release::max_level;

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

    let is_blocked = !found.is_empty();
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
            severity: Severity::Fault,
            what: format!("operator {release} {what}"),
            object: format!("{kind} {namespace}/{}", resource.name_any()),
            evidence: Vec::new(),
            fix: fix.to_owned(),
            since: None,
        });
    };

    let mut spec = resource.data["spec"].clone();
    for field in Schema::of(release).fit(kind, "spec", &mut spec) {
        let fix = "remove the field, or choose a value that this operator has";
        add("newer_field", &format!("cannot read {field}"), fix);
    }

    let status = &resource.data["status"];
    let max = Release::of_version(release)
        .and_then(max_level)
        .map(i64::from);
    if let Some(level) = status["level"].as_i64().filter(|it| Some(*it) > max) {
        let what = format!("does not support level {level}");
        add(
            "newer_level",
            &what,
            "keep this release: the level cannot be lowered",
        );
    }
    found
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn exactly_the_newer_fields_and_levels_are_listed() {
        let spec = |it: Value| json!({ "spec": it });
        for (mut resource, expected) in [
            (
                spec(json!({ "resources": { "limits": { "cpu": 0.5 } } })),
                "",
            ),
            (
                spec(json!({ "config": { "a": { "b": 1 } }, "web": null })),
                "",
            ),
            (spec(json!({ "expose": { "type": "NodePort" } })), ""),
            (
                spec(json!({ "expose": { "type": "Next" } })),
                "cannot read spec.expose.type",
            ),
            (
                spec(json!({ "bridges": [{}, { "next": 1 }] })),
                "cannot read spec.bridges[1].next",
            ),
            (json!({ "status": { "level": 10 } }), ""),
            (
                json!({ "status": { "level": 11 } }),
                "does not support level 11",
            ),
        ] {
            resource["metadata"] = json!({ "name": "x" });
            let resource = serde_json::from_value(resource).expect("an object");
            let found = findings("XmppCluster", &resource, "0.8.0");
            assert_eq!(found.len(), usize::from(!expected.is_empty()), "{found:?}");
            assert!(
                found.iter().all(|it| it.what.ends_with(expected)),
                "{found:?}"
            );
        }
    }
}
