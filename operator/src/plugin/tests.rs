//! What the commands print of a cluster that is well and of one that is not; and what the chart's
//! ClusterRole grants.

mod conditions;

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};
use xmpp_node_api::status::{RefusalReason, RefusalStatus, StrangerStatus};

use super::*;
use crate::build::tests::cluster;
use crate::crd::{XmppCluster, XmppClusterStatus};
use crate::observe::Observed;
use crate::plan::tests::node;

/// Three members that run and say so, as those of the operator's own tests.
fn picture() -> Picture {
    let cluster = cluster("small");
    let mut resource = XmppCluster::new("xmpp", cluster.spec.clone());
    resource.metadata.namespace = Some("calls".to_owned());
    resource.metadata.generation = Some(1);
    resource.status = Some(
        serde_json::from_value::<XmppClusterStatus>(json!({
            "observedGeneration": 1,
            "votes": "3/3",
            "leader": "xmpp-0",
            "registered": "0/2",
            "clusterId": "c1",
            "plan": { "step": "Rest", "message": "the cluster is as desired" },
            "conditions": [{
                "type": "Ready", "status": "True", "reason": "AllMembersReady",
                "message": "all 3 members vote and accept stanzas", "lastTransitionTime": "2026-03-01T12:00:00Z",
            }],
            "bridges": [{ "name": "cb1", "secretName": "xmpp-bridge-cb1", "state": "Absent" }],
        }))
        .expect("a status"),
    );
    let pod = |n: usize| -> Pod {
        serde_json::from_value(json!({
            "metadata": {
                "name": format!("xmpp-{n}"), "uid": format!("u{n}"),
                "labels": { "xmppcluster.dev/serving": "true", "controller-revision-hash": "r1" },
            },
            "status": { "podIP": "192.0.2.1", "containerStatuses": [{
                "name": "xmpp-node", "image": "i", "imageID": "", "ready": true, "restartCount": 0,
                "state": { "running": { "startedAt": "2026-03-01T12:00:00Z" } },
            }] },
        }))
        .expect("a pod")
    };
    let peers: Vec<_> = (1..3_u64)
        .map(|n| (format!("xmpp-{n}"), n + 1, true, true, true))
        .collect();
    let members = (0..3_u64).map(|n| {
        let name = format!("xmpp-{n}");
        let known = if n == 0 { &peers[..] } else { &[] };
        let mut said = node(&name, n + 1, true, n == 0, known);
        let later = "2027-03-01T12:00:00Z".parse().expect("a time");
        said.certificate.not_after = later;
        said.peer_certificate.not_after = later;
        (name, Ok(said))
    });
    let object = |kind: &str, name: &str, more: Value| {
        let mut value = json!({ "kind": kind, "metadata": { "name": name, "generation": 1 } });
        let more = more.as_object().expect("fields").clone();
        value.as_object_mut().expect("fields").extend(more);
        (
            (kind.to_owned(), name.to_owned()),
            crate::api::Object::from_json(value),
        )
    };
    let objects = BTreeMap::from([
        object(
            "StatefulSet",
            "xmpp",
            json!({ "spec": { "replicas": 3 }, "status": { "observedGeneration": 1, "updateRevision": "r1" } }),
        ),
        object(
            "ConfigMap",
            "xmpp-cluster",
            json!({ "data": { "clusterId": "c1", "started": "true" } }),
        ),
    ]);
    Picture {
        resource,
        cluster,
        observed: Observed {
            pods: (0..3).map(pod).collect(),
            objects,
            ..Observed::default()
        },
        events: Vec::new(),
        members: members.collect(),
        unseen: Vec::new(),
        now: "2026-03-01T12:05:00Z".parse().expect("a time"),
    }
}

fn forbidden() -> Failure {
    let status = kube::core::Status::failure("no", "Forbidden").with_code(403);
    Failure::of("run xmpp in pod xmpp-0", &kube::Error::Api(status.boxed()))
}

#[test]
fn a_cluster_that_is_well_is_shown_as_it_says_itself() {
    let picture = picture();
    let answer = status::answer(&picture, Output::Text);
    assert!(!answer.found, "{}", answer.text);
    for line in [
        "XmppCluster xmpp in namespace calls, domain example.test",
        "Ready      : yes: all 3 members vote and accept stanzas",
        "Members    : 3/3 ready, leader xmpp-0",
        "xmpp-0  Leader",
        "xmpp-2  Follower",
        "cb1     Absent",
    ] {
        assert!(answer.text.contains(line), "{line}:\n{}", answer.text);
    }
    let json: Value =
        serde_json::from_str(&status::answer(&picture, Output::Json).text).expect("JSON");
    assert_eq!(json["members"][0]["says"]["role"], "leader");
    assert_eq!(json["status"]["votes"], "3/3");
    assert!(json["unseen"].is_null());
    let yaml: Value =
        serde_saphyr::from_str(&status::answer(&picture, Output::Yaml).text).expect("YAML");
    assert_eq!(yaml, json);
    let doctor = doctor::answer(&picture, Output::Text);
    assert!(!doctor.found, "{}", doctor.text);
}

#[test]
fn who_may_not_ask_members_sees_the_rest_and_is_told_so() {
    let mut picture = picture();
    for said in picture.members.values_mut() {
        *said = Err(forbidden());
    }
    picture.unseen.push(forbidden());
    let text = status::answer(&picture, Output::Text).text;
    assert!(text.contains("Ready      : yes"), "{text}");
    assert_eq!(text.matches("Could not read: ").count(), 1);
    assert!(text.contains("plugin.role"), "{text}");
    let found = doctor::answer(&picture, Output::Text);
    assert!(
        !found.found && found.text.contains("in the readable objects"),
        "{}",
        found.text
    );
    let json = doctor::answer(&picture, Output::Json);
    let told: Value = serde_json::from_str(&json.text).expect("JSON");
    assert!(!json.found && told[0]["code"] == "not_seen", "{told}");
    let next = next::answer(&picture, Output::Text).text;
    assert!(
        next.contains("Reported by operator: Rest") && next.contains("unknown"),
        "{next}"
    );
}

#[test]
fn a_member_that_cannot_be_asked_is_not_taken_for_one_that_is_silent() {
    let mut picture = picture();
    let silent = |picture: &mut Picture, failure: Failure| {
        picture.members.insert("xmpp-0".to_owned(), Err(failure));
    };
    silent(
        &mut picture,
        Failure::refused("pod xmpp-0: cannot reach the node", ""),
    );
    let text = doctor::answer(&picture, Output::Text).text;
    assert!(text.contains("pod_not_answering: NotAnswering"), "{text}");
    silent(
        &mut picture,
        Failure::late("run xmpp in pod xmpp-0: no answer", ""),
    );
    let text = doctor::answer(&picture, Output::Text).text;
    assert!(!text.contains("NotAnswering"), "{text}");
}

#[test]
fn the_plan_is_made_of_what_is_there_now() {
    let mut picture = picture();
    let json = |picture: &Picture| -> Value {
        serde_json::from_str(&next::answer(picture, Output::Json).text).expect("JSON")
    };
    assert_eq!(json(&picture)["now"]["step"], "Rest");
    assert_eq!(json(&picture)["up_to_date"], true);
    // Somebody asks for a member's volume to be thrown away, and the operator has not said anything
    // about it yet.
    let asked = BTreeMap::from([("xmppcluster.dev/replace".to_owned(), "volume".to_owned())]);
    picture.observed.pods[2].metadata.annotations = Some(asked);
    picture.resource.metadata.generation = Some(2);
    let said = json(&picture);
    assert_ne!(said["now"]["step"], "Rest");
    assert!(
        said["now"]["message"]
            .as_str()
            .is_some_and(|why| why.contains("xmpp-2")),
        "{said}"
    );
    assert_eq!(
        (&said["operator"]["step"], &said["up_to_date"]),
        (&json!("Rest"), &json!(false))
    );
}

#[test]
fn the_doctor_names_object_and_fix_and_says_by_its_code_that_it_found_something() {
    let mut picture = picture();
    let at = "2026-03-01T12:04:00Z".parse().expect("a time");
    let refusal = RefusalStatus {
        reason: RefusalReason::UnknownBridge,
        from: "192.0.2.9".to_owned(),
        since: at,
        at,
        secret_of: None,
        count: 3,
    };
    for said in picture.members.values_mut() {
        let said = said.as_mut().expect("they answer");
        said.strangers.push(StrangerStatus {
            name: "cb9".to_owned(),
            refusal: refusal.clone(),
        });
    }
    let status = picture.resource.status.as_mut().expect("made");
    let mut wrong = status.conditions[0].clone();
    wrong.type_ = "UsersReady".to_owned();
    wrong.status = "False".to_owned();
    wrong.reason = "SecretMissing".to_owned();
    wrong.message = "spec.clients.usersFrom: Secret users:\u{1b}[2J does not exist".to_owned();
    status.conditions.push(wrong);
    let answer = doctor::answer(&picture, Output::Text);
    assert!(answer.found);
    assert!(!answer.text.contains('\u{1b}'), "it moves the cursor");
    assert_eq!(
        answer.text.matches("bridge cb9").count(),
        1,
        "{}",
        answer.text
    );
    for words in [
        "FAULT condition_secret_missing: SecretMissing: spec.clients.usersFrom",
        "  Where  XmppCluster xmpp\n",
        "  Fix    add cb9 to spec.bridges of XmppCluster xmpp",
        "192.0.2.9",
    ] {
        assert!(answer.text.contains(words), "{words}:\n{}", answer.text);
    }
}

#[test]
fn the_doctor_reports_every_condition_with_a_problem() {
    let diagnose = |conditions: &[(&str, &str, &str)]| {
        let mut picture = picture();
        let all = &mut picture.resource.status.as_mut().expect("made").conditions;
        for (kind, status, reason) in conditions {
            let mut new = all[0].clone();
            (new.type_, new.status) = ((*kind).to_owned(), (*status).to_owned());
            (new.reason, new.message) = ((*reason).to_owned(), format!("about {kind}"));
            all.push(new);
        }
        doctor::answer(&picture, Output::Text)
    };

    for (condition, is_found) in [
        (("BackupsReady", "False", "BackupOverdue"), true),
        (("BackupsReady", "Unknown", "NotYet"), false),
        (("OfALaterRelease", "False", "Broken"), true),
        (("Degraded", "True", "RestoreFailed"), true),
        (("Degraded", "False", "NoTrouble"), false),
        (("Progressing", "False", "AsDesired"), false),
        (("Available", "False", "Hibernated"), false),
        (("Restored", "False", "HasData"), false),
    ] {
        assert_eq!(diagnose(&[condition]).found, is_found, "{condition:?}");
    }

    let both =
        diagnose(&["BackupsReady", "UsersReady"].map(|it| (it, "False", "SecretMissing"))).text;
    assert!(
        both.contains("about BackupsReady") && both.contains("about UsersReady"),
        "{both}"
    );
}

#[test]
fn the_doctor_promises_no_data_to_a_cluster_that_has_lost_its_volumes() {
    let mut picture = picture();
    let status = picture.resource.status.as_mut().expect("made");
    let lost = &mut status.conditions[0];
    (lost.type_, lost.status) = ("Available".to_owned(), "False".to_owned());
    lost.message = "xmpp-1 and xmpp-2 lost their volumes".to_owned();
    let text = doctor::answer(&picture, Output::Text).text;
    assert!(text.contains("lost their volumes"), "{text}");
    assert!(!text.contains("intact"), "{text}");
}

#[test]
fn a_certificate_that_the_operator_renews_in_time_is_no_finding() {
    let codes = |days: i64, given: bool| -> Vec<String> {
        let mut picture = picture();
        if given {
            picture.cluster.spec.tls = cluster("full").spec.tls;
        }
        let at = picture.now + jiff::SignedDuration::from_hours(24 * days);
        let at = xmpp_node_api::time::Timestamp::from_unix_ms(
            u64::try_from(at.as_millisecond()).expect("after the epoch"),
        );
        for said in picture.members.values_mut() {
            let said = said.as_mut().expect("they answer");
            said.certificate.not_after = at;
            said.certificate.certificate_file = "tls.crt".to_owned();
        }
        let found = doctor::findings(&picture, &picture.view());
        found.into_iter().map(|one| one.code).collect()
    };
    assert_eq!(codes(15, false), [""; 0]);
    assert_eq!(codes(8, false), ["certificate_expiry"]);
    assert_eq!(codes(15, true), ["certificate_expiry"]);
    assert_eq!(codes(-1, false), ["certificate_expiry"]);
}

#[test]
fn failures_name_object_cause_and_next_step() {
    let failure = Failure::of(
        "get XmppCluster xmpp in namespace calls",
        &kube::Error::Api(
            kube::core::Status::failure("not found", "NotFound")
                .with_code(404)
                .boxed(),
        ),
    );
    assert_eq!(failure.exit_code(), 1);
    let text = failure.to_string();
    assert!(
        text.starts_with("Error: get XmppCluster xmpp in namespace calls: not found"),
        "{text}"
    );
    assert!(text.contains("\nFix: run `kubectl get xmc"), "{text}");
    assert!(forbidden().is_forbidden() && forbidden().exit_code() == 1);
    let away = Failure::of(
        "list pods",
        &kube::Error::Service("connection refused".into()),
    );
    assert_eq!(away.exit_code(), 3);
}

#[test]
fn the_command_line_is_kubectls_in_what_it_has_in_common() {
    Cli::command().debug_assert();
    let parsed = Cli::try_parse_from([
        "kubectl-xmpp",
        "status",
        "-n",
        "calls",
        "--context",
        "here",
        "xmpp",
        "-o",
        "json",
    ]);
    let parsed = parsed.expect("it is one");
    assert_eq!(parsed.target.namespace.as_deref(), Some("calls"));
    assert_eq!(parsed.output, Output::Json);
    assert!(Cli::try_parse_from(["kubectl-xmpp", "transfer-leader"]).is_err());
}

/// The rules of the ClusterRole are plain YAML; lines of the template language are left out.
#[test]
fn the_chart_grants_what_the_plugin_asks_for_and_no_more() {
    let text = include_str!("../../../charts/xmpp-operator/templates/plugin.yaml");
    let plain: Vec<&str> = text.lines().filter(|line| !line.contains("{{")).collect();
    let role: Value = serde_saphyr::from_str(&plain.join("\n")).expect("YAML");
    let mut granted = BTreeSet::new();
    let list = |value: &Value| -> Vec<String> {
        let list = value.as_array().expect("a list").iter();
        list.map(|one| one.as_str().expect("text").to_owned())
            .collect()
    };
    for rule in role["rules"].as_array().expect("rules") {
        for group in list(&rule["apiGroups"]) {
            for resource in list(&rule["resources"]) {
                for verb in list(&rule["verbs"]) {
                    granted.insert((group.clone(), resource.clone(), verb));
                }
            }
        }
    }
    let asked = RIGHTS.iter().flat_map(|(group, resource, verbs)| {
        verbs.iter().map(|verb| {
            (
                (*group).to_owned(),
                (*resource).to_owned(),
                (*verb).to_owned(),
            )
        })
    });
    assert_eq!(granted, asked.collect());
    assert!(!granted.iter().any(|(_, resource, _)| resource == "secrets"));
}
