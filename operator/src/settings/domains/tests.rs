//! Entries of the spec with their Secrets, and the requests or problems that come of them.

use serde_json::{Value, json};
use xmpp_net::issue::Authority;
use xmpp_node_api::admin::Secret;
use xmpp_node_api::admin::{Jitsi, JitsiLogin, JitsiStatus, RelayLogin, Videobridge};

use super::*;
use crate::build::tests::cluster;
use crate::keyring::Data;

const PASSWORD: &str = "s3cr3t";

fn now() -> Timestamp {
    "2026-03-01T12:00:00Z".parse().expect("a time")
}

fn data(pairs: &[(&str, &str)]) -> Option<Data> {
    let pair = |(key, value): &(&str, &str)| ((*key).to_owned(), value.as_bytes().to_vec());
    Some(pairs.iter().map(pair).collect())
}

/// The Secrets of a release `jitsi` with the chart's default values.
fn of_chart() -> Secrets {
    let jicofo = data(&[("JICOFO_AUTH_PASSWORD", PASSWORD)]);
    let jvb = data(&[("JVB_AUTH_USER", "bridge"), ("JVB_AUTH_PASSWORD", PASSWORD)]);
    let given = [
        ("jitsi-jitsi-meet-jicofo-secret", jicofo),
        ("jitsi-jitsi-meet-jvb-secret", jvb),
    ];
    Secrets {
        given: given.map(|(name, data)| (name.to_owned(), data)).into(),
        ..Secrets::default()
    }
}

/// The entries of the smallest example with these further fields.
fn entries(fields: &Value, secrets: &Secrets) -> Vec<Desired> {
    let mut spec = json!(cluster("small").spec);
    for (key, value) in fields.as_object().expect("fields") {
        spec[key] = value.clone();
    }
    let found = desired(
        &serde_json::from_value(spec).expect("a spec"),
        secrets,
        now(),
    );
    assert!(!format!("{found:?}").contains(PASSWORD));
    found
}

fn jitsi(asked: &Value, secrets: &Secrets) -> Result<Jitsi, Problem> {
    match entries(&json!({ "jitsi": asked }), secrets).remove(0) {
        Desired {
            request: Some(Request::SetJitsi(jitsi)),
            problem: None,
            ..
        } => Ok(*jitsi),
        Desired {
            request: None,
            problem: Some(problem),
            ..
        } => Err(problem),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_release_gives_the_accounts_of_the_programs_that_it_has() {
    let mut secrets = of_chart();
    let users = |secrets: &Secrets| -> Vec<String> {
        let found = jitsi(&json!({ "release": "jitsi" }), secrets).expect("complete");
        assert_eq!(
            (&*found.domain, &found.login),
            ("meet.jitsi", &JitsiLogin::Anonymous)
        );
        let accounts = found.accounts.into_iter();
        accounts
            .map(|it| it.user.unwrap_or_else(|| it.program.user().to_owned()))
            .collect()
    };
    assert_eq!(users(&secrets), ["focus", "bridge"]);
    let recorder = data(&[("JIBRI_RECORDER_PASSWORD", PASSWORD)]);
    secrets.given.insert(
        "jitsi-jitsi-meet-jibri-secret-recorder".to_owned(),
        recorder,
    );
    assert_eq!(users(&secrets), ["focus", "bridge", "recorder"]);
}

#[test]
fn secrets_are_named_as_the_chart_names_them() {
    for (asked, expected) in [
        (json!({ "release": "a" }), "a-jitsi-meet-jicofo-secret"),
        (
            json!({ "release": "my-jitsi-meet" }),
            "my-jitsi-meet-jicofo-secret",
        ),
        (
            json!({ "release": "a", "fullname": "b" }),
            "b-jicofo-secret",
        ),
        (
            json!({ "release": "a", "secrets": { "jicofo": "mine" } }),
            "mine",
        ),
    ] {
        let Problem { reason, message } =
            jitsi(&asked, &Secrets::default()).expect_err("it is missing");
        assert_eq!(reason, "SecretMissing");
        assert!(
            message.contains(&format!("Secret {expected} does not exist")),
            "{message}"
        );
    }
}

#[test]
fn tokens_relays_and_features_reach_the_request() {
    let mut secrets = of_chart();
    let keys = data(&[
        ("JWT_APP_SECRET", "s3cr3t\n"),
        ("TURN_CREDENTIALS", PASSWORD),
    ]);
    secrets.given.insert("keys".to_owned(), keys);
    let asked = json!({
        "release": "jitsi", "login": "Tokens", "guests": true,
        "tokens": { "keyRef": { "name": "keys", "key": "JWT_APP_SECRET" }, "issuers": ["app"] },
        "features": { "polls": false, "maxParticipants": 50 },
        "relays": [{ "type": "turns", "host": "Turn.example.test", "secretName": "keys", "ttl": "90m" }],
    });
    let found = jitsi(&asked, &secrets).expect("complete");
    let secret = Secret::new(PASSWORD.to_owned());
    let JitsiLogin::Tokens {
        tokens,
        allow_empty: false,
    } = found.login
    else {
        panic!("no tokens")
    };
    assert_eq!(
        (tokens.keys, tokens.issuers),
        (TokenKeys::Key(secret.clone()), vec!["app".to_owned()])
    );
    assert!(found.guests && found.features.lobby && !found.features.polls);
    assert_eq!(found.features.max_participants, Some(50));
    let relay = &found.relays[0];
    assert_eq!((&*relay.host, relay.port), ("turn.example.test", 5349));
    assert_eq!(
        relay.login,
        Some(RelayLogin::Secret {
            secret,
            ttl_seconds: 5400
        })
    );
}

#[test]
fn a_fault_of_jitsi_names_its_field_and_sends_nothing() {
    let mut secrets = of_chart();
    secrets
        .given
        .insert("other".to_owned(), data(&[("password", PASSWORD)]));
    let bad_user = data(&[("JVB_AUTH_USER", "a/b"), ("JVB_AUTH_PASSWORD", PASSWORD)]);
    secrets.given.insert("bad".to_owned(), bad_user);
    for (mut asked, reason, words) in [
        (
            json!({ "secrets": { "jibri": "gone" } }),
            "SecretMissing",
            "spec.jitsi.secrets.jibri: Secret gone does not exist",
        ),
        (
            json!({ "secrets": { "jvb": "other" } }),
            "SecretIncomplete",
            "Secret other has no key JVB_AUTH_PASSWORD",
        ),
        (
            json!({ "secrets": { "jvb": "bad" } }),
            "SecretIncomplete",
            "Secret bad: JVB_AUTH_USER must",
        ),
        (
            json!({ "features": { "waitForHost": true } }),
            "InvalidSpec",
            "spec.jitsi.features.waitForHost: requires passwords",
        ),
        (
            json!({ "mucDomain": "lobby.meet.jitsi" }),
            "InvalidSpec",
            "spec.jitsi.mucDomain: ",
        ),
    ] {
        asked["release"] = "jitsi".into();
        let problem = jitsi(&asked, &secrets).expect_err("faulty");
        assert!(
            problem.reason == reason && problem.message.contains(words),
            "{problem:?}"
        );
    }
}

#[test]
fn a_faulty_entry_holds_back_no_other() {
    let tokens = json!({ "keyRef": { "name": "gone", "key": "key" } });
    let asked = json!({
        "jitsi": { "release": "jitsi" },
        "rooms": { "enabled": true },
        "domains": [{ "name": "a.test", "tokens": tokens }, { "name": "auth.meet.jitsi" }, { "name": "b.test" }],
        "roomServices": [{ "domain": "conference.example.test" }, { "domain": "c.test", "fixed": ["x"] }, { "domain": "d.test" }],
    });
    let found = entries(&asked, &of_chart());
    assert!(
        found
            .iter()
            .all(|it| it.request.is_some() != it.problem.is_some())
    );
    let reasons: Vec<&str> = found
        .iter()
        .map(|it| it.problem.as_ref().map_or("", |it| it.reason))
        .collect();
    assert_eq!(
        reasons,
        [
            "",
            "SecretMissing",
            "DomainTaken",
            "",
            "DomainTaken",
            "InvalidSpec",
            ""
        ]
    );
}

#[test]
fn a_faulty_certificate_leaves_the_last_one_and_holds_back_no_other_setting() {
    let authority = Authority::create("CA", now(), 9).expect("made");
    let authority = Authority::load(&authority).expect("a CA");
    let asked =
        json!({ "domains": [{ "name": "a.test", "tls": { "secretRef": { "name": "tls" } } }] });
    for (name, reason) in [("a.test", None), ("b.test", Some("CertificateWrongName"))] {
        let pair = authority
            .issue_server(&[name.to_owned()], &[], now(), 9)
            .expect("issued");
        let mut secrets = Secrets::default();
        secrets.given.insert(
            "tls".to_owned(),
            data(&[("tls.crt", &pair.certificate), ("tls.key", &pair.key)]),
        );
        let found = entries(&asked, &secrets).remove(0);
        let Some(Request::PutDomain { domain, keep }) = found.request else {
            panic!("no request")
        };
        assert_eq!(found.problem.map(|it| it.reason), reason);
        assert_eq!(keep == [DomainPart::Certificate], reason.is_some());
        let chain = domain.certificate.map(|it| it.chain);
        assert_eq!(chain, reason.is_none().then_some(pair.certificate));
    }
}

#[test]
fn a_record_is_read_as_it_was_written_and_a_damaged_one_removes_nothing() {
    let stored = r#"[["Jitsi","","Made"],["Domain","a.test","Found"]]"#;
    let read = serde_json::from_str::<Record>;
    assert_eq!(json!(read(stored).expect("a record")).to_string(), stored);
    assert!(read("[[").unwrap_or_default().0.is_empty());
}

#[test]
fn a_missing_program_is_named() {
    let names = cluster("small").names;
    for (focus_connected, bridge, reason) in [
        (false, Some((true, false)), "NoJicofo"),
        (true, None, "NoVideobridge"),
        (true, Some((false, true)), "NoVideobridge"),
        (true, Some((true, false)), "OtherBrewery"),
        (true, Some((true, true)), "Connected"),
    ] {
        let bridge = bridge.map(|(connected, seen_by_focus)| Videobridge {
            connected,
            seen_by_focus,
            ..Videobridge::default()
        });
        let status = JitsiStatus {
            focus_connected,
            videobridges: bridge.into_iter().collect(),
            ..JitsiStatus::default()
        };
        let told = presence(&names, Some(&status), &[]);
        assert_eq!(
            (&*told.reason, told.holds),
            (reason, Some(reason == "Connected"))
        );
    }
}

#[test]
fn a_directory_takes_its_password_from_a_secret() {
    use xmpp_node_api::admin::Directory;
    let mut ldap = json!({ "urls": ["ldaps://a.test"], "base": "o=x", "activeDirectory": true, "bindDn": "cn=xmpp" });
    let asked = |ldap: &Value| json!({ "release": "jitsi", "login": "Directory", "directory": { "ldap": ldap } });
    let mut secrets = of_chart();
    let problem = |ldap: &Value, secrets: &Secrets| {
        jitsi(&asked(ldap), secrets).expect_err("a fault").message
    };
    assert!(problem(&ldap, &secrets).starts_with(
        "spec.jitsi.directory.ldap.bindPasswordRef: must be set together with bind_dn"
    ));
    ldap["bindPasswordRef"] = json!({ "name": "ad", "key": "password" });
    assert!(
        problem(&ldap, &secrets)
            .starts_with("spec.jitsi.directory.ldap.bindPasswordRef: Secret ad ")
    );
    secrets
        .given
        .insert("ad".to_owned(), data(&[("password", PASSWORD)]));
    let JitsiLogin::Directory(Directory::Ldap(found)) =
        jitsi(&asked(&ldap), &secrets).expect("complete").login
    else {
        panic!("another log-in");
    };
    assert_eq!(
        (
            found.bind_password.as_ref().map(Secret::expose),
            found.id_attribute.as_deref()
        ),
        (Some(PASSWORD), Some("objectGUID"))
    );

    let mut spec = cluster("small").spec;
    spec.domains =
        serde_json::from_value(json!([{ "name": "a.test", "directory": { "ldap": ldap } }]))
            .expect("domains");
    assert!(spec.given_secrets().any(|it| it == "ad"));
    let request = desired(&spec, &secrets, now()).remove(0).request;
    assert!(
        matches!(request, Some(Request::PutDomain { domain, .. }) if !domain.passwords && domain.directory == Some(Directory::Ldap(found)))
    );
}
