//! The log-in of imported and disabled users, and of those in a directory.

use super::sasl_elements::message;
use super::sasl_tests::auth;
use super::tests::{HEADER, Run};
use crate::ns;
use crate::scram::Hash;
use crate::stream::{Anonymous, Directory, Host, Input, Login};

fn opened(passwords: bool, missing_hash: Option<Hash>, directory: Directory) -> (Run, String) {
    let mut run = Run::new(true);
    let domain = "example.test".to_owned();
    run.set_host(Host {
        domain,
        passwords,
        anonymous: Anonymous::Off,
        missing_hash,
        directory,
        capabilities: String::new(),
    });
    let features = run.send(HEADER);
    let (mechanisms, _) = features.split_once("</mechanisms>").expect("an offer");
    let names = mechanisms
        .split("<mechanism>")
        .skip(1)
        .filter_map(|it| it.split('<').next());
    (run, names.collect::<Vec<_>>().join(" "))
}

fn tokens() -> Directory {
    Directory::Tokens {
        discovery: "https://id.test/c".to_owned(),
    }
}

fn bearer(header: &str, value: &str) -> String {
    auth(
        "OAUTHBEARER",
        &format!("{header}\u{1}host=example.test\u{1}auth={value}\u{1}\u{1}"),
    )
}

#[test]
fn a_domain_offers_only_what_it_can_check() {
    for (passwords, missing_hash, directory, expected) in [
        (
            true,
            Some(Hash::Sha256),
            Directory::Off,
            "SCRAM-SHA-1-PLUS SCRAM-SHA-1",
        ),
        (
            true,
            Some(Hash::Sha1),
            Directory::Off,
            "SCRAM-SHA-256-PLUS SCRAM-SHA-256",
        ),
        (true, None, Directory::Passwords, "PLAIN"),
        (false, None, Directory::Passwords, "PLAIN"),
        (false, None, tokens(), "OAUTHBEARER PLAIN"),
    ] {
        let (mut run, offered) = opened(passwords, missing_hash, directory);
        assert_eq!(offered, expected);
        for name in ["SCRAM-SHA-1", "SCRAM-SHA-256"]
            .into_iter()
            .filter(|it| !expected.contains(it))
        {
            assert!(
                run.login(name, "juliet", "secret")
                    .contains("<invalid-mechanism/>")
            );
        }
    }
}

#[test]
fn rfc_6120_6_5_2_only_a_right_proof_shows_that_a_user_is_disabled() {
    let mut run = Run::offering(false, true, &["tybalt@example.test"]);
    run.send(HEADER);
    assert!(
        run.login("SCRAM-SHA-1", "tybalt", "wrong")
            .contains("<not-authorized/>")
    );
    for out in [
        run.login("SCRAM-SHA-1", "tybalt", "secret"),
        run.send(&auth("EXTERNAL", "=")),
    ] {
        assert!(
            out.starts_with("[RefusedDisabled") && out.contains("<account-disabled/>"),
            "{out}"
        );
    }
}

#[test]
fn only_a_refusal_of_the_directory_counts_as_a_failed_attempt() {
    for (login, expected, is_counted) in [
        (
            Login::Unavailable,
            "<stream:error><remote-connection-failed ",
            false,
        ),
        (Login::Disabled, "<account-disabled/>", false),
        (Login::Refused(String::new()), "<not-authorized/>", true),
    ] {
        let (mut run, _) = opened(false, None, Directory::Passwords);
        run.send(&auth("PLAIN", "\0ann\0secret"));
        let out = run.input(Input::LoginChecked(login));
        assert!(out.contains(expected), "{out}");
        assert_eq!(out.contains("AuthenticationEnded"), is_counted, "{out}");
    }
}

#[test]
fn a_node_that_may_be_behind_counts_a_wrong_proof_but_sends_no_failure() {
    for (mechanism, is_counted) in [("SCRAM-SHA-1", true), ("SCRAM-SHA-256", false)] {
        let (mut run, _) = opened(true, Some(Hash::Sha256), Directory::Off);
        run.machine.withhold_failures();
        let out = run.login(mechanism, "juliet", "wrong");
        assert!(out.contains("<remote-connection-failed "), "{out}");
        assert!(!out.contains("<failure"), "{out}");
        assert_eq!(out.contains("succeeded: false"), is_counted, "{out}");
    }
}

#[test]
fn a_password_may_be_as_long_as_a_token_only_where_tokens_are_checked() {
    let long = auth("PLAIN", &format!("\0ann\0{}", "x".repeat(8000)));
    assert_eq!(
        opened(false, None, tokens()).0.send(&long),
        "[password of ann: 8000 bytes]"
    );
    assert!(
        opened(false, None, Directory::Passwords)
            .0
            .send(&long)
            .contains("<malformed-request/>")
    );
}

#[test]
fn rfc_7628_3_1_the_first_message_has_a_token_and_may_name_the_user() {
    for (header, value, expected) in [
        ("n,,", "Bearer t", "[token of '': t]"),
        ("y,a=Ann@example.test,", "bearer t", "[token of 'ann': t]"),
        ("n,a=a=2Cb,", "Bearer t", "[token of 'a,b': t]"),
        ("n,a=ann@other.test,", "Bearer t", "<invalid-authzid/>"),
        ("p=tls-exporter,,", "Bearer t", "<malformed-request/>"),
        ("n,,", "Basic t", "<malformed-request/>"),
        ("n,,", "", "<challenge "),
    ] {
        let out = opened(false, None, tokens()).0.send(&bearer(header, value));
        assert!(out.contains(expected), "{header} {value}: {out}");
    }
}

#[test]
fn rfc_7628_3_2_2_a_refused_token_gets_a_challenge_and_then_the_failure() {
    let (mut run, _) = opened(false, None, tokens());
    run.send(&bearer("n,,", "Bearer old"));
    let out = run.input(Input::LoginChecked(Login::Refused("expired".to_owned())));
    let error =
        r#"{"status":"invalid_token","scope":"openid","openid-configuration":"https://id.test/c"}"#;
    assert!(
        out.contains("succeeded: false")
            && out.ends_with(&message("challenge", ns::SASL, error.as_bytes())),
        "{out}"
    );
    let out = run.send(&message("response", ns::SASL, b"\x01"));
    assert!(
        out.contains("<not-authorized/><text xml:lang='en'>expired"),
        "{out}"
    );

    run.send(&bearer("n,,", "Bearer new"));
    let out = run.input(Input::LoginChecked(Login::Proved {
        local: "ann".to_owned(),
        generation: 2,
    }));
    assert!(out.contains("<success "), "{out}");
    run.send(HEADER);
    let out =
        run.send("<iq type='set' id='b'><bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'/></iq>");
    assert!(out.contains("user: \"ann\", generation: 2"), "{out}");
}
