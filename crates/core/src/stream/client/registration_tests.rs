//! Registration before the login.

use super::tests::{HEADER, Run};
use crate::stream::{Anonymous, Directory, Host};

const TOKEN: &str = "<iq type='set' id='1'><preauth xmlns='urn:xmpp:pars:0' token='s3cr3t'/></iq>";

#[test]
fn xep_0445_each_step_is_passed_on_and_a_login_may_follow() {
    let mut run = Run::new(false);
    let features = run.send(HEADER);
    for feature in [
        "urn:xmpp:ibr-token:0",
        "urn:xmpp:invite",
        "/features/iq-register",
    ] {
        assert!(features.contains(&format!("{feature}'/>")), "{features}");
    }
    let query = |kind: &str, content: &str| {
        format!(
            "<iq type='{kind}' id='2' from='ann@example.test' to='example.test'><query xmlns='jabber:iq:register'>{content}</query></iq>"
        )
    };
    let form = "<x xmlns='jabber:x:data' type='submit'><field var='username'><value>Ann</value></field></x>";
    for (request, step) in [
        (TOKEN.to_owned(), "Token("),
        (query("get", ""), "Fields"),
        (
            query("set", "<username>Ann</username><password>s3cr3t</password>"),
            "Submit(\"Ann\"",
        ),
        (query("set", form), "Submit(\"Ann\""),
    ] {
        let out = run.send(&request);
        assert!(
            out.starts_with(&format!("[Register({step}")) && !out.contains("s3cr3t"),
            "{out}"
        );
    }
    assert!(
        run.login("SCRAM-SHA-256", "juliet", "secret")
            .contains("<success ")
    );
}

#[test]
fn rfc_6120_7_1_any_other_stanza_before_the_login_ends_the_stream() {
    for (old, new) in [
        ("type='set'", "type='get'"),
        ("id='1'", ""),
        ("id=", "to='other.test' id="),
        ("pars", "other"),
    ] {
        let mut run = Run::new(false);
        run.send(HEADER);
        let out = run.send(&TOKEN.replace(old, new));
        assert!(
            out.contains("<not-authorized ") && !out.contains("[Register"),
            "{out}"
        );
    }
}

#[test]
fn a_domain_without_its_own_passwords_offers_no_registration_and_says_why() {
    for (passwords, directory) in [(true, Directory::Passwords), (false, Directory::Off)] {
        let mut run = Run::new(false);
        run.set_host(Host {
            domain: "example.test".to_owned(),
            passwords,
            anonymous: Anonymous::Admitted,
            missing_hash: None,
            directory,
            capabilities: String::new(),
        });
        assert!(!run.send(HEADER).contains("<register "));
        let out = run.send(TOKEN);
        assert!(
            out.contains("<not-allowed ")
                && out.contains("uses a directory")
                && out.ends_with("</iq>"),
            "{out}"
        );
    }
}
