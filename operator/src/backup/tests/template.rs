//! What the owner adds to Jobs, what they inherit from the members, and what is refused.

use super::*;

fn with(fields: &Value) -> Cluster {
    let mut cluster = backed_up();
    cluster.spec.restore_from = restored().spec.restore_from;
    let mut spec = json!(cluster.spec);
    for (field, value) in fields.as_object().expect("fields") {
        spec[field] = value.clone();
    }
    cluster.spec = serde_json::from_value(spec).expect("a spec");
    cluster
}

#[test]
fn every_job_and_its_pod_are_customized() -> anyhow::Result<()> {
    let cluster = with(&json!({
        "resources": { "limits": { "cpu": "50m" } },
        "podTemplate": { "metadata": { "annotations": { "linkerd.io/inject": "disabled", "scrape": "true" } } },
        "jobTemplate": {
            "metadata": { "labels": { "team": "chat" }, "annotations": { "owner": "job" } },
            "resources": { "requests": { "memory": "2Gi" } },
            "podTemplate": { "metadata": { "annotations": { "owner": "pod" } }, "spec": { "serviceAccountName": "jobs" } },
        },
    }));
    let (backup, restore) = cluster
        .spec
        .backup
        .as_ref()
        .zip(cluster.spec.restore_from.as_ref())
        .expect("both");

    for object in [
        objects::schedule(&cluster, backup)?,
        objects::verification(&cluster, backup, "@daily", "c1")?,
        objects::restore(&cluster, restore, "c1")?,
    ] {
        let object = object.to_json();
        let job = object["spec"].get("jobTemplate").unwrap_or(&object);
        let pod = &job["spec"]["template"];
        for each in [&object, job, pod] {
            assert_eq!(each["metadata"]["labels"]["team"], "chat");
        }
        assert_eq!(job["metadata"]["annotations"]["owner"], "job");
        assert_eq!(
            pod["metadata"]["annotations"],
            json!({ "linkerd.io/inject": "disabled", "owner": "pod" })
        );
        assert_eq!(pod["spec"]["serviceAccountName"], "jobs");
        assert_eq!(pod["spec"]["serviceAccount"], "jobs");

        let both = json!({ "cpu": "50m", "memory": "2Gi" });
        assert_eq!(
            pod["spec"]["containers"][0]["resources"],
            json!({ "requests": both, "limits": both })
        );
    }
    Ok(())
}

#[test]
fn a_mistake_is_refused_with_its_field() {
    let pod = |spec: Value| json!({ "jobTemplate": { "podTemplate": { "spec": spec } } });
    let labels = json!({ "app.kubernetes.io/name": "xmpp-node" });
    for (fields, field) in [
        (
            json!({ "backup": { "schedule": "@daily", "recipients": ["age1typo"] } }),
            "spec.backup.recipients[0] is not a public key",
        ),
        (
            json!({ "jobTemplate": { "metadata": { "labels": labels } } }),
            "spec.jobTemplate.metadata.labels",
        ),
        (pod(json!({ "afinity": {} })), "podTemplate.spec.afinity"),
        (
            pod(json!({ "restartPolicy": "OnFailure" })),
            "spec.restartPolicy",
        ),
        (
            pod(json!({ "containers": [{ "name": "xmpp", "args": ["help"] }] })),
            "containers[xmpp].args",
        ),
    ] {
        let cluster = with(&fields);
        let made = objects::schedule(&cluster, cluster.spec.backup.as_ref().expect("asked for"));
        let message = made.expect_err(field).to_string();
        assert!(message.contains(field), "{message}");
    }
}
