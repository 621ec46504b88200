//! Handshakes of nodes that trust each other by a bundle: who is let in, who is not, and why.

use std::path::PathBuf;

use super::super::test_pki::{Leaf, TestPki};
use super::super::tests::open;
use super::super::{PeerFiles, PeerIdentity, Role, Tls, TlsFiles, Trust};

const DOMAIN: &str = "example.test";
const NODES: [&str; 3] = ["xmpp1", "xmpp2", "xmpp3"];

/// Files of a node that shows `<name>.crt` and trusts `trust.pem`.
fn files(pki: &TestPki, name: &str, names: &[&str]) -> TlsFiles {
    let node = pki.node("any", DOMAIN);
    TlsFiles {
        peer: PeerFiles {
            certificate: pki.path(&format!("{name}.crt")),
            key: pki.path(&format!("{name}.key")),
            trust: Trust::Pinned {
                bundle: pki.path("trust.pem"),
                names: names.iter().map(|&name| name.to_owned()).collect(),
            },
            role: None,
        },
        ..node
    }
}

fn tls(pki: &TestPki, name: &str, names: &[&str]) -> Tls {
    Tls::load(files(pki, name, names)).expect("good files")
}

fn plain(pki: &TestPki, name: &str) {
    let dns: &[&str] = &[&format!("{name}.example.test")];
    pki.issue(
        name,
        &Leaf {
            dns,
            ..Leaf::default()
        },
    );
}

/// `trust.pem` becomes these files, one after the other.
fn bundle(pki: &TestPki, names: &[&str]) {
    let read = |name: &&str| -> String {
        let path: PathBuf = pki.path(&format!("{name}.crt"));
        std::fs::read_to_string(path).expect("issued before")
    };
    pki.write("trust.pem", &names.iter().map(read).collect::<String>());
}

/// The node `from` dials `to`, which should be called `name`.
async fn dial(from: &Tls, to: &Tls, name: &str) -> Result<(), String> {
    open(to.peer_server(), from.peer_client(name))
        .await
        .map(drop)
}

#[tokio::test]
async fn nodes_meet_by_the_certificates_in_the_bundle_whoever_issued_them() {
    let pki = TestPki::new();
    plain(&pki, "xmpp1");
    // This certificate is from a CA that nobody knows, and for clients only, but it is pinned.
    pki.issue_foreign(
        "xmpp2",
        &Leaf {
            client_only: true,
            ..Leaf::default()
        },
    );
    pki.issue_self_signed("xmpp3");
    bundle(&pki, &NODES);
    for from in NODES {
        for to in NODES {
            let from = tls(&pki, from, &[]);
            let to = tls(&pki, to, &[]);
            assert_eq!(dial(&from, &to, "whoever").await, Ok(()));
            assert!(to.admin_server().is_none(), "nobody has a role");
        }
    }
    let status = tls(&pki, "xmpp1", &[]).peer_status();
    let trust = pki.path("trust.pem").display().to_string();
    assert_eq!(status.trust_bundle, Some(trust));
}

#[tokio::test]
async fn who_is_not_in_the_bundle_is_refused_by_either_end_with_subject_and_fingerprint() {
    let pki = TestPki::new();
    for name in NODES {
        plain(&pki, name);
    }
    let stranger = pki.read_der("xmpp3");
    // The CA that issued all of them vouches for none.
    bundle(&pki, &["xmpp1", "xmpp2", "ca"]);
    let one = tls(&pki, "xmpp1", &[]);
    let three = tls(&pki, "xmpp3", &[]);
    for outcome in [
        dial(&three, &one, "xmpp1").await,
        dial(&one, &three, "xmpp3").await,
    ] {
        let error = outcome.expect_err("a stranger");
        let fingerprint = super::fingerprint(&stranger);
        assert!(error.contains(&fingerprint), "{error}");
        assert!(error.contains("trust.pem"), "{error}");
    }
}

#[tokio::test]
async fn a_pinned_certificate_that_expired_or_names_another_role_or_node_is_refused() {
    let pki = TestPki::new();
    plain(&pki, "xmpp1");
    pki.issue(
        "expired",
        &Leaf {
            until: 2000,
            ..Leaf::default()
        },
    );
    pki.issue_role("xmpp2", &PeerIdentity::node("xmpp2"));
    let operator = PeerIdentity {
        role: Role::Operator,
        name: "operator".to_owned(),
    };
    pki.issue_role("operator", &operator);
    bundle(&pki, &["xmpp1", "expired", "xmpp2", "operator"]);
    let one = tls(&pki, "xmpp1", &[]);
    let two = tls(&pki, "xmpp2", &[]);
    assert_eq!(dial(&one, &two, "xmpp2").await, Ok(()));
    let error = dial(&one, &two, "xmpp3").await.expect_err("it is xmpp2");
    assert!(error.contains("xmpp-cluster:node/xmpp2"), "{error}");
    let operator = tls(&pki, "operator", &[]);
    let error = dial(&operator, &one, "xmpp1").await.expect_err("no node");
    assert!(error.contains("xmpp-cluster:operator"), "{error}");
    let faults = Tls::load(files(&pki, "expired", &[])).expect_err("it is its own");
    assert!(faults[0].reason.contains("expired"), "{faults:?}");
    let certificate = pki.read_der("expired");
    let shown = super::Shown {
        certificate: &certificate,
        intermediates: &[],
        now: rustls::pki_types::UnixTime::now(),
    };
    let pins = super::Pins::new(
        ("", ""),
        &pki.path("x"),
        std::slice::from_ref(&certificate),
        &[],
    );
    let judged = pins.expect("a good certificate").judge(&shown, None);
    let error = judged.expect_err("it expired").to_string();
    assert!(error.contains("expired"), "{error}");
}

#[tokio::test]
async fn a_ca_in_the_bundle_vouches_for_the_listed_names_only() {
    let pki = TestPki::new();
    for name in NODES {
        plain(&pki, name);
    }
    bundle(&pki, &["ca"]);
    let names = &["xmpp1.example.test", "xmpp2.example.test"];
    let one = tls(&pki, "xmpp1", names);
    let two = tls(&pki, "xmpp2", names);
    assert_eq!(dial(&one, &two, "xmpp2").await, Ok(()));
    let three = tls(&pki, "xmpp3", names);
    let error = dial(&three, &one, "xmpp1").await.expect_err("not listed");
    assert!(error.contains("NotValidForName"), "{error}");
    pki.issue_foreign(
        "xmpp3",
        &Leaf {
            dns: &["xmpp2.example.test"],
            ..Leaf::default()
        },
    );
    let error = dial(&tls(&pki, "xmpp3", names), &one, "xmpp1").await;
    let error = error.expect_err("another CA");
    assert!(error.contains("UnknownIssuer"), "{error}");
}

#[test]
fn names_without_a_ca_in_the_bundle_and_a_bundle_of_rubbish_are_named_by_their_keys() {
    let pki = TestPki::new();
    plain(&pki, "xmpp1");
    bundle(&pki, &["xmpp1"]);
    let fault = |names: &[&str]| {
        let faults = Tls::load(files(&pki, "xmpp1", names)).expect_err("of no use");
        (faults[0].key.clone(), faults[0].reason.clone())
    };
    let (key, reason) = fault(&["xmpp1.example.test"]);
    assert_eq!(key, "peer.trust_names");
    assert!(reason.contains("contains no CA certificate"), "{reason}");
    let rubbish = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
    pki.write("trust.pem", rubbish);
    let (key, reason) = fault(&[]);
    assert_eq!(key, "peer.trust");
    assert!(reason.contains("certificate 1 in the bundle"), "{reason}");
}

#[tokio::test]
async fn a_certificate_added_to_the_bundle_is_trusted_after_a_reload_and_one_taken_out_is_not() {
    let pki = TestPki::new();
    for name in NODES {
        plain(&pki, name);
    }
    bundle(&pki, &["xmpp1", "xmpp2"]);
    let one = tls(&pki, "xmpp1", &[]);
    let three = tls(&pki, "xmpp3", &[]);
    assert!(dial(&three, &one, "xmpp1").await.is_err());
    bundle(&pki, &NODES);
    assert_eq!(one.reload(), Ok(true));
    assert_eq!(three.reload(), Ok(true));
    assert_eq!(dial(&three, &one, "xmpp1").await, Ok(()));
    bundle(&pki, &["xmpp1", "xmpp2"]);
    assert_eq!(one.reload(), Ok(true));
    assert!(dial(&three, &one, "xmpp1").await.is_err());
}
