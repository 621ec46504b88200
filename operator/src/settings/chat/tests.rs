//! `spec.chat` with its Secrets, and the requests, objects or problems that come of it.

use serde_json::{Value, json};
use xmpp_net::issue::Authority;

use super::*;
use crate::build::integrations;
use crate::build::tests::cluster;
use crate::model::cluster::Cluster;

/// The smallest example with these further fields.
fn with(fields: &Value) -> Cluster {
    let mut cluster = cluster("small");
    let mut spec = json!(cluster.spec);
    for (key, value) in fields.as_object().expect("fields") {
        spec[key] = value.clone();
    }
    cluster.spec = serde_json::from_value(spec).expect("a spec");
    cluster.spec.complete_for_chat();
    cluster
}

fn secret(pairs: &[(&str, &str)]) -> Secrets {
    let data = pairs
        .iter()
        .map(|(key, value)| ((*key).to_owned(), value.as_bytes().to_vec()));
    Secrets {
        given: [("given".to_owned(), Some(data.collect()))].into(),
        ..Secrets::default()
    }
}

fn upload_of(cluster: &Cluster) -> Option<Upload> {
    desired(&cluster.spec, &Secrets::default())
        .expect("valid")?
        .chat
        .upload
}

fn first_object(cluster: &Cluster) -> Option<Value> {
    integrations(cluster, true, &[])
        .into_iter()
        .find_map(|it| Some(it.object?.to_json()))
}

#[test]
fn the_empty_field_brings_all_services_a_volume_and_an_ingress_for_files() {
    let cluster = with(&json!({ "chat": {} }));
    let upload = Upload {
        url: "https://example.test".to_owned(),
        total_bytes: Some(4 << 30),
        ..Upload::default()
    };
    let asked = desired(&cluster.spec, &Secrets::default())
        .expect("valid")
        .expect("asked for");
    assert_eq!(
        asked.chat,
        Chat {
            upload: Some(upload),
            ..Chat::default()
        }
    );
    assert!(cluster.spec.serves_clients() && cluster.spec.volume_size() == "10Gi");
    let ingress = first_object(&cluster).expect("an Ingress");
    let path = &ingress["spec"]["rules"][0]["http"]["paths"][4];
    assert_eq!([&path["path"], &path["pathType"]], ["/upload", "Prefix"]);
    assert_eq!(
        ingress["spec"]["rules"][0]["http"]["paths"][5]["path"],
        "/invite"
    );
    assert_eq!(
        ingress["metadata"]["annotations"]["nginx.ingress.kubernetes.io/proxy-body-size"],
        "0"
    );
}

#[test]
fn the_url_of_files_follows_the_route_and_no_ingress_is_made_without_need() {
    let route = json!({ "enabled": true, "httpRoute": { "host": "chat.test", "parentRefs": [{ "name": "public" }] } });
    let routed = with(&json!({ "chat": {}, "clients": { "enabled": true, "webSocket": route } }));
    assert_eq!(upload_of(&routed).expect("files").url, "https://chat.test");
    let route = first_object(&routed).expect("a route");
    assert_eq!(
        route["spec"]["rules"][2]["matches"][0]["path"]["value"],
        "/upload"
    );
    assert_eq!(
        route["spec"]["rules"][2]["matches"][1]["path"]["value"],
        "/invite"
    );
    for (fields, url) in [
        (
            json!({ "chat": { "upload": { "url": "https://own.test" } } }),
            Some("https://own.test"),
        ),
        (json!({ "chat": { "upload": { "enabled": false } } }), None),
        (
            json!({ "chat": {}, "clients": { "enabled": true, "webSocket": { "enabled": true } } }),
            None,
        ),
    ] {
        let cluster = with(&fields);
        assert_eq!(
            (
                upload_of(&cluster).map(|it| it.url).as_deref(),
                first_object(&cluster)
            ),
            (url, None)
        );
    }
}

#[test]
fn database_and_bucket_come_from_secrets_and_no_fault_quotes_these() {
    let bucket = json!({ "bucket": "files", "endpoint": "https://s3.test:9000", "credentialsRef": { "name": "given" } });
    let database = json!({ "secretName": "given", "ca": { "secretRef": { "name": "given" } } });
    let spec =
        with(&json!({ "chat": { "postgresql": database, "upload": { "s3": bucket } } })).spec;
    let ca = Authority::create("test", jiff::Timestamp::now(), 1)
        .expect("a CA")
        .certificate;
    let good = [
        ("uri", "postgresql://app:s3cr3t@db-rw.calls:6432/app"),
        ("ca.crt", &ca),
        ("AWS_ACCESS_KEY_ID", "id"),
        ("AWS_SECRET_ACCESS_KEY", "s3cr3t"),
    ];
    let asked = desired(&spec, &secret(&good))
        .expect("valid")
        .expect("asked for");
    assert!(matches!(
        asked.database,
        Request::MoveStore {
            postgresql: Some(_),
            ca: Some(_)
        }
    ));
    assert_eq!(asked.chat.upload.expect("files").total_bytes, None);
    for (at, value, field) in [
        (
            0,
            "host=db password=s3cr3t",
            "spec.chat.postgresql.secretName: Secret given: uri must be",
        ),
        (1, "s3cr3t", "spec.chat.postgresql.ca: Secret given"),
        (3, "", "spec.chat.upload.s3.credentialsRef: Secret given"),
    ] {
        let mut bad = good;
        bad[at].1 = value;
        let Problem { message, .. } = desired(&spec, &secret(&bad)).expect_err(field);
        assert!(
            message.starts_with(field) && !message.contains("s3cr3t"),
            "{message}"
        );
    }
}

#[test]
fn files_must_fit_into_the_volume() {
    let spec = with(&json!({ "chat": { "upload": { "totalSize": "10Gi" } } })).spec;
    let Problem { message, .. } = desired(&spec, &Secrets::default()).expect_err("they do not fit");
    assert!(message.contains("spec.storage.size"), "{message}");
}

#[test]
fn a_bounded_number_of_former_destinations_stays_noted() {
    let mut record = Record::default();
    for port in 1..=20 {
        record.add(&Destinations {
            ports: [port].into(),
            namespaces: [format!("db-{port}")].into(),
        });
    }
    assert!(record.ports.contains(&20) && record.namespaces.contains("db-20"));
    assert_eq!(
        [record.ports.len(), record.namespaces.len()],
        [MAX_FORMER_ENDPOINTS + 1; 2]
    );
}

#[test]
fn the_bucket_for_files_has_the_fields_of_that_for_backups() {
    let bucket = json!({
        "bucket": "files", "region": "eu-north-1", "prefix": "chat/files",
        "credentialsRef": { "name": "given" }, "ca": { "secretRef": { "name": "given" } },
    });
    let spec = with(&json!({ "chat": { "upload": { "s3": bucket } } })).spec;
    let ca = Authority::create("test", jiff::Timestamp::now(), 1)
        .expect("a CA")
        .certificate;
    let given = [
        ("AWS_ACCESS_KEY_ID", "id"),
        ("AWS_SECRET_ACCESS_KEY", "s3cr3t"),
        ("ca.crt", &ca),
    ];
    let asked = desired(&spec, &secret(&given))
        .expect("valid")
        .expect("asked for");
    let bucket = asked
        .chat
        .upload
        .and_then(|it| it.bucket)
        .expect("a bucket");
    assert_eq!(bucket.endpoint, "https://s3.eu-north-1.amazonaws.com");
    assert_eq!(bucket.prefix.as_deref(), Some("chat/files"));
    assert_eq!(bucket.ca.as_deref().map(str::trim), Some(ca.trim()));
    let Problem { message, .. } = desired(&spec, &secret(&given[..2])).expect_err("no CA");
    assert!(
        message.starts_with("spec.chat.upload.s3.ca: Secret given"),
        "{message}"
    );
}
