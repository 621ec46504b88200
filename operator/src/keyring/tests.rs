//! What is made once, what is renewed, and the messages about Secrets that the owner supplies.

mod replacing;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::*;
use crate::build::tests::cluster;
use crate::model::Problem;

pub(super) fn now() -> Timestamp {
    "2026-03-01T12:00:00Z".parse().expect("a time")
}

pub(super) fn later(days: i64) -> Timestamp {
    now() + jiff::SignedDuration::from_hours(24 * days)
}

/// What the API server would hold after these were created or applied.
fn store(secrets: &mut Secrets, written: Vec<Object>) {
    for object in written.iter().map(Object::to_json) {
        let name = object["metadata"]["name"]
            .as_str()
            .expect("a name")
            .to_owned();
        let data = object["data"].as_object().expect("data").iter();
        let data = data.map(|(key, value)| {
            let value = STANDARD
                .decode(value.as_str().expect("text"))
                .expect("base64");
            (key.clone(), value)
        });
        secrets.own.entry(name).or_default().extend(data);
    }
}

fn made(cluster: &Cluster) -> Secrets {
    let mut secrets = Secrets::default();
    let missing = missing(cluster, &secrets, now()).expect("made");
    store(&mut secrets, missing);
    let keyring = Keyring::load(cluster, &secrets).expect("loads");
    let renewed = keyring.renewed(cluster, &secrets, now()).expect("issued");
    store(&mut secrets, renewed);
    secrets
}

#[test]
fn what_is_good_is_not_written_again_and_what_is_due_is() {
    let cluster = cluster("full");
    let secrets = made(&cluster);
    let keyring = Keyring::load(&cluster, &secrets).expect("loads");
    assert!(
        missing(&cluster, &secrets, later(500))
            .expect("fine")
            .is_empty()
    );
    let names = |days: i64| -> Vec<String> {
        let written = keyring
            .renewed(&cluster, &secrets, later(days))
            .expect("issued");
        let name = |object: &Object| object.name().to_owned();
        written.iter().map(name).collect()
    };
    assert!(names(0).is_empty() && names(58).is_empty());
    let due = ["xmpp-node-certificates", "xmpp-backup-certificate"];
    assert_eq!(names(61), due);
    keyring.caller(now()).expect("the operator can connect");
}

#[test]
fn the_operators_certificate_outlasts_a_reconciliation_at_midnight() {
    let cluster = cluster("full");
    let keyring = Keyring::load(&cluster, &made(&cluster)).expect("loads");
    let began: Timestamp = "2026-03-01T23:59:59Z".parse().expect("a time");

    let pair = keyring.caller_pair(began).expect("issued");

    let facts = Facts::read(&pair.certificate).expect("a certificate");
    assert_eq!(facts.not_after.to_string(), "2026-03-03T00:00:00Z");
}

#[test]
fn a_binding_that_changes_never_carries_the_secret() {
    let mut cluster = cluster("small");
    let secrets = made(&cluster);
    let before = secrets.own["xmpp-bridge-cb1"]["secret"].clone();
    assert_eq!(before.len(), 32);
    cluster.names.zone = "other.zone".to_owned();
    let keyring = Keyring::load(&cluster, &secrets).expect("loads");
    let renewed = keyring.renewed(&cluster, &secrets, now()).expect("issued");
    let binding = renewed
        .iter()
        .find(|object| object.name() == "xmpp-bridge-cb1");
    let data = &binding.expect("it changed").to_json()["data"];
    assert!(data["secret"].is_null() && !data["srv"].is_null());
}

#[test]
fn a_damaged_authority_is_an_error_and_is_not_replaced() {
    let cluster = cluster("small");
    let mut secrets = made(&cluster);
    let ca = secrets.own.get_mut("xmpp-internal-ca").expect("made");
    ca.insert("ca.key".to_owned(), b"rubbish".to_vec());
    assert!(missing(&cluster, &secrets, now()).expect("fine").is_empty());
    let error = Keyring::load(&cluster, &secrets)
        .expect_err("damaged")
        .to_string();
    assert!(error.contains("xmpp-internal-ca"), "{error}");
}

#[test]
fn what_a_user_gave_is_judged_in_words() {
    let cluster = cluster("full");
    let mut secrets = made(&cluster);
    let problem =
        |secrets: &Secrets, at| certificate_problem(&cluster, secrets, at).map(|it| it.reason);
    assert_eq!(problem(&secrets, now()), Some("SecretMissing"));
    let pair = Authority::create("a CA", now(), 30).expect("made");
    let authority = Authority::load(&pair).expect("loads");
    let mut give = |names: &[&str]| {
        let names: Vec<String> = names.iter().map(|&name| name.to_owned()).collect();
        let issued = authority
            .issue_server(&names, &[], now(), 30)
            .expect("issued");
        let data = pair_data(&issued, "tls.crt", "tls.key");
        secrets.given.insert("calls-tls".to_owned(), Some(data));
        secrets.clone()
    };
    assert_eq!(
        problem(&give(&["other.test"]), now()),
        Some("CertificateWrongName")
    );
    let good = give(&["calls.example.test"]);
    assert_eq!(problem(&good, now()), None);
    assert_eq!(problem(&good, later(40)), Some("CertificateExpired"));
    assert_eq!(problem(&good, later(-10)), Some("CertificateNotYetValid"));
    let change = |key: &str, value: Option<&[u8]>| {
        let mut secrets = good.clone();
        let data = secrets.given.get_mut("calls-tls").expect("given");
        let data = data.as_mut().expect("given");
        match value {
            Some(value) => data.insert(key.to_owned(), value.to_vec()),
            None => data.remove(key),
        };
        certificate_problem(&cluster, &secrets, now()).expect("it is no good")
    };
    let Problem { reason, message } = change("tls.key", None);
    assert_eq!(reason, "SecretIncomplete");
    for word in ["spec.tls.secretRef", "calls-tls", "tls.key"] {
        assert!(message.contains(word), "{message}");
    }
    assert_eq!(
        change("tls.crt", Some(b"rubbish")).reason,
        "CertificateUnreadable"
    );
    assert_eq!(change("tls.key", Some(b"rubbish")).reason, "KeyUnreadable");
    let Problem { reason, message } = change("tls.key", Some(pair.key.as_bytes()));
    assert_eq!(reason, "KeyMismatch");
    assert!(
        message.contains("tls.key") && !message.contains("PRIVATE"),
        "{message}"
    );
    let error = desired_secret(&cluster, &good, "cb2").expect_err("not there");
    assert!(
        error.contains("cb2") && error.contains("legacy-bridge"),
        "{error}"
    );
}

#[test]
fn a_secret_of_a_bridge_is_read_as_each_release_read_it() {
    let cluster = cluster("small");
    let mut secrets = made(&cluster);
    for (value, first) in [("s\n", "s"), ("\u{feff}s", "s"), ("one\ntwo", "one\ntwo")] {
        let data = secrets.own.get_mut("xmpp-bridge-cb1").expect("made");
        data.insert("secret".to_owned(), value.into());
        let read = desired_secret(&cluster, &secrets, "cb1").expect("taken");
        assert!(
            read[0] == first && read.contains(&value.to_owned()),
            "{read:?}"
        );
    }
}

#[test]
fn no_secret_is_printed() {
    let secrets = made(&cluster("small"));
    let secret = &secrets.own["xmpp-bridge-cb1"]["secret"];
    let text = format!("{secrets:?}");
    assert!(!text.contains(std::str::from_utf8(secret).expect("letters")));
    assert!(!text.contains("PRIVATE"));
}

#[test]
fn members_have_a_copy_of_the_last_good_certificate_of_a_user() {
    let mut cluster = cluster("full");
    // The URLs of applications would add the certificate for the Service.
    cluster.spec.applications.clear();
    let mut secrets = made(&cluster);
    let copied = |secrets: &mut Secrets, at| {
        let keyring = Keyring::load(&cluster, secrets).expect("loads");
        let written = keyring.renewed(&cluster, secrets, at).expect("issued");
        let is_copy = |object: &&Object| object.name() == "xmpp-certificate";
        let copies = written.iter().filter(is_copy).count();
        store(secrets, written);
        copies == 1
    };
    assert!(!copied(&mut secrets, now()) && trust(&cluster, &secrets).is_none());
    let pair = Authority::create("a CA", now(), 30).expect("made");
    let authority = Authority::load(&pair).expect("loads");
    let names = ["calls.example.test".to_owned()];
    let issued = authority
        .issue_server(&names, &[], now(), 30)
        .expect("issued");
    let mut good = pair_data(&issued, "tls.crt", "tls.key");
    good.insert("ca.crt".to_owned(), pair.certificate.clone().into_bytes());
    good.insert("more".to_owned(), b"of the user's".to_vec());
    secrets
        .given
        .insert("calls-tls".to_owned(), Some(good.clone()));
    assert!(copied(&mut secrets, now()));
    assert!(!copied(&mut secrets, now()));
    good.remove("more");
    assert_eq!(secrets.own["xmpp-certificate"], good);
    assert_eq!(trust(&cluster, &secrets).as_ref(), Some(&pair.certificate));
    // Neither what is no good nor what is gone takes it away.
    for given in [None, Some(Data::from([("tls.crt".to_owned(), Vec::new())]))] {
        secrets.given.insert("calls-tls".to_owned(), given);
        assert!(!copied(&mut secrets, now()));
        assert_eq!(secrets.own["xmpp-certificate"], good);
        let Problem { message, .. } =
            certificate_problem(&cluster, &secrets, now()).expect("a fault");
        assert!(message.contains("members keep using"), "{message}");
    }
}

fn with_users(users: &[(&str, &[u8])]) -> (Cluster, Secrets) {
    let cluster = cluster("full");
    let mut secrets = made(&cluster);
    let data = users.iter();
    let data = data.map(|(name, password)| ((*name).to_owned(), password.to_vec()));
    secrets
        .given
        .insert("users".to_owned(), Some(data.collect()));
    (cluster, secrets)
}

#[test]
fn users_are_judged_one_by_one_and_no_password_is_said() {
    let (cluster, secrets) = with_users(&[
        ("juliet", b"one"),
        ("romeo", b""),
        ("Nurse", b"two"),
        ("tybalt", &[0xff, 0xfe]),
        ("paris", &[b'p'; 1025]),
    ]);
    let desired = desired_users(&cluster, &secrets);
    let names: Vec<_> = desired
        .users
        .iter()
        .map(|(name, one)| (name.as_str(), one.is_some()))
        .collect();
    assert_eq!(
        names,
        [
            ("juliet", true),
            ("nurse", true),
            ("paris", false),
            ("romeo", false),
            ("tybalt", false)
        ]
    );
    let faulty: Vec<&str> = desired.problems.keys().map(String::as_str).collect();
    assert_eq!(faulty, ["paris", "romeo", "tybalt"]);
    assert!(!format!("{:?}", desired.problems).contains("ppp"));
}

#[test]
fn two_keys_for_one_user_leave_the_user_alone() {
    let (cluster, secrets) = with_users(&[("Juliet", b"one"), ("juliet", b"two")]);
    let desired = desired_users(&cluster, &secrets);
    assert_eq!(desired.users.keys().collect::<Vec<_>>(), ["juliet"]);
    assert!(desired.users["juliet"].is_none());
    assert!(desired.problems["juliet"].contains("another key"));
}

#[test]
fn a_secret_of_users_that_is_missing_or_too_large_changes_nothing() {
    let (cluster, mut secrets) = with_users(&[]);
    let many = (0..=1000)
        .map(|n| (format!("u{n}"), b"x".to_vec()))
        .collect();
    secrets.given.insert("users".to_owned(), Some(many));
    let said = |secrets: &Secrets| desired_users(&cluster, secrets).unusable.remove(0).1;
    let Problem { reason, message } = said(&secrets);
    assert_eq!(reason, "TooManyUsers");
    assert!(
        message.contains("Secret users: has 1001 users, but the maximum is 1000"),
        "{message}"
    );
    secrets.given.insert("users".to_owned(), None);
    let Problem { reason, message } = said(&secrets);
    assert_eq!(reason, "SecretMissing");
    assert!(
        message.contains("spec.clients.usersFrom: Secret users"),
        "{message}"
    );
}

#[test]
fn the_record_of_users_is_read_as_it_was_written() {
    let (cluster, mut secrets) = with_users(&[]);
    let mut record = user_record(&cluster, &secrets).expect("made");
    assert!(record.users.is_empty());
    let keyed_hash = record.keyed_hash(
        "juliet",
        &xmpp_node_api::admin::Secret::new("one".to_owned()),
    );
    let entry = crate::model::users::Entry {
        keyed_hash: Some(keyed_hash),
        made: true,
        ..crate::model::users::Entry::default()
    };
    record.users.insert("juliet".to_owned(), entry);
    store(&mut secrets, vec![record_secret(&cluster, &record)]);
    let read = user_record(&cluster, &secrets).expect("read");
    assert_eq!(read.users, record.users);
    let keyed_hash = read.keyed_hash(
        "juliet",
        &xmpp_node_api::admin::Secret::new("one".to_owned()),
    );
    assert_eq!(
        read.users["juliet"].keyed_hash,
        Some(keyed_hash),
        "the key is the same"
    );
    let own = secrets.own.get_mut("xmpp-user-record").expect("made");
    own.insert("users".to_owned(), b"[]".to_vec());
    let error = user_record(&cluster, &secrets).expect_err("no record");
    assert!(error.contains("Secret xmpp-user-record"), "{error}");
}
