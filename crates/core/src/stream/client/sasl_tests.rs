//! PLAIN, EXTERNAL and ANONYMOUS.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::tests::{HEADER, Run};
use crate::ns;
use crate::router::SessionId;
use crate::stream::{Anonymous, Directory, Host, Input, TokenRefusal};

pub(super) fn auth(mechanism: &str, message: &str) -> String {
    let text = match message {
        "=" => "=".to_owned(),
        message => BASE64_STANDARD.encode(message),
    };
    let sasl = ns::SASL;
    format!("<auth xmlns='{sasl}' mechanism='{mechanism}'>{text}</auth>")
}

#[test]
fn a_password_itself_is_taken_only_where_it_is_offered() {
    let mut off = Run::new(false);
    assert!(!off.send(HEADER).contains("PLAIN"));
    let out = off.send(&auth("PLAIN", "\0juliet\0secret"));
    assert!(out.contains("<invalid-mechanism/>"), "{out}");

    for message in ["\0juliet\0secret", "juliet@example.test\0Juliet\0secret"] {
        let mut on = Run::offering(false, true, &[]);
        let features = on.send(HEADER);
        assert!(
            features.contains("<mechanism>PLAIN</mechanism></mechanisms>"),
            "the last of all"
        );
        let out = on.send(&auth("PLAIN", message));
        assert!(out.contains("succeeded: true"), "{out}");
        assert!(on.send(HEADER).contains("xmpp-bind"));
    }
}

#[test]
fn what_is_no_message_of_plain_or_a_wrong_one_fails() {
    let cases = [
        ("\0juliet\0wrong", "not-authorized"),
        ("\0nobody\0secret", "not-authorized"),
        ("\0ju liet\0secret", "not-authorized"),
        ("romeo@example.test\0juliet\0secret", "invalid-authzid"),
        ("\0juliet\0", "malformed-request"),
        ("\0juliet", "malformed-request"),
        ("juliet secret", "malformed-request"),
        ("\0juliet\0sec\0ret", "malformed-request"),
        ("=", "malformed-request"),
    ];
    for (message, condition) in cases {
        let mut run = Run::offering(false, true, &[]);
        run.send(HEADER);
        let out = run.send(&auth("PLAIN", message));
        assert!(
            out.contains(&format!("<{condition}/>")),
            "{message:?}: {out}"
        );
        assert!(!out.contains("secret"), "{out}");
    }
}

#[test]
fn a_certificate_is_one_users_or_says_which() {
    let jids = ["juliet@example.test"];
    let both = ["nobody@example.test", "juliet@example.test"];
    let cases: [(&[&str], &str, &str); 8] = [
        (&jids, "=", "succeeded: true"),
        (&jids, "juliet@example.test", "succeeded: true"),
        (&jids, "romeo@example.test", "invalid-authzid"),
        (&jids, "juliet@example.test/balcony", "invalid-authzid"),
        (&both, "=", "invalid-authzid"),
        (&both, "juliet@example.test", "succeeded: true"),
        (&both, "nobody@example.test", "not-authorized"),
        (&["juliet@elsewhere.test"], "=", "invalid-mechanism"),
    ];
    for (certified, message, expected) in cases {
        let mut run = Run::offering(false, false, certified);
        let features = run.send(HEADER);
        assert_eq!(
            features.contains(
                "<mechanisms xmlns='urn:ietf:params:xml:ns:xmpp-sasl'><mechanism>EXTERNAL<"
            ),
            expected != "invalid-mechanism",
            "the first of all: {features}"
        );
        let out = run.send(&auth("EXTERNAL", message));
        assert!(out.contains(expected), "{certified:?} {message}: {out}");
    }
}

#[test]
fn a_certificate_may_be_presented_in_two_steps() {
    let mut run = Run::offering(true, false, &["juliet@example.test"]);
    run.send(HEADER);
    let sasl = ns::SASL;
    let out = run.send(&format!("<auth xmlns='{sasl}' mechanism='EXTERNAL'/>"));
    assert!(out.contains("<challenge "), "{out}");
    let out = run.send(&format!("<response xmlns='{sasl}'/>"));
    assert!(out.contains("succeeded: true"), "{out}");
}

#[test]
fn xep_0175_3_a_client_without_a_secret_gets_a_random_name_at_once() {
    let mut off = Run::new(false);
    assert!(!off.send(HEADER).contains("ANONYMOUS"));
    assert!(
        off.send(&auth("ANONYMOUS", ""))
            .contains("<invalid-mechanism/>")
    );

    let mut names = std::collections::BTreeSet::new();
    for trace in ["", "=", "ann@example.test"] {
        let mut run = Run::admitting(Anonymous::Admitted);
        assert!(
            run.send(HEADER)
                .contains("<mechanism>ANONYMOUS</mechanism></mechanisms>")
        );
        let out = run.send(&auth("ANONYMOUS", trace));
        assert!(out.starts_with("[Admitted]<success "), "{out}");
        run.send(HEADER);
        let out = run.send("<iq type='set' id='b'><bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'><resource>r</resource></bind></iq>");
        let name = out
            .strip_prefix("[BindTemporary { user: \"")
            .and_then(|rest| rest.split('"').next());
        let name = name.unwrap_or_else(|| panic!("{out}")).to_owned();
        assert_eq!(
            name.split('-').map(str::len).collect::<Vec<_>>(),
            [8, 4, 4, 4, 12]
        );
        names.insert(name);
    }
    // All of these streams have the same secret random number.
    assert_eq!(names.len(), 1);
}

#[test]
fn a_client_whose_password_is_wrong_does_not_become_a_guest() {
    let mut run = Run::admitting(Anonymous::Admitted);
    run.send(HEADER);
    // A mechanism that is not there says nothing of who the client is.
    run.send(&auth("DIGEST-MD5", ""));
    run.send(&auth("SCRAM-SHA-256", "not Base64!"));
    let out = run.send(&auth("ANONYMOUS", ""));
    assert!(out.contains("<not-authorized/>"), "{out}");
    let mut run = Run::admitting(Anonymous::Admitted);
    run.send(HEADER);
    run.send(&auth("DIGEST-MD5", ""));
    let out = run.send(&auth("ANONYMOUS", ""));
    assert!(out.contains("<success "), "{out}");
}

#[test]
fn a_client_without_a_secret_resumes_by_the_id_of_its_session_alone() {
    let mut run = Run::admitting(Anonymous::Admitted);
    run.send(HEADER);
    run.send(&auth("ANONYMOUS", ""));
    // Some clients say who they were.
    let out = run.send(&HEADER.replace(" to=", " from='before@example.test/r' to="));
    assert!(out.contains("urn:xmpp:sm:3"), "{out}");
    let session = SessionId(0xab);
    let resume = format!(
        "<resume xmlns='{}' previd='{}' h='3'/>",
        ns::SM,
        session.previd()
    );
    let out = run.send(&resume);
    assert_eq!(
        out,
        format!("[Resume {{ name: \"\", generation: 0, session: {session:?}, h: 3 }}]")
    );
}

#[test]
fn a_client_that_is_not_admitted_learns_why() {
    for (for_jitsi, reason) in [
        (
            false,
            "<not-authorized/><text xml:lang='en'>the &lt;token&gt; has expired</text>",
        ),
        (
            true,
            "<not-allowed/><text>the &lt;token&gt; has expired</text></failure>",
        ),
    ] {
        let mut run = Run::admitting(Anonymous::WithToken);
        run.send(HEADER);
        assert_eq!(run.send(&auth("ANONYMOUS", "")), "[CheckToken]");
        let text = "the <token> has expired".to_owned();
        let out = run.input(Input::TokenChecked(Err(TokenRefusal { text, for_jitsi })));
        assert!(out.contains(reason), "{out}");
    }
}

#[test]
fn each_domain_offers_its_own_mechanisms_and_names_its_users_by_their_jids() {
    let opened = |passwords, anonymous| {
        let mut run = Run::new(false);
        run.set_host(Host {
            domain: "other.test".to_owned(),
            passwords,
            anonymous,
            missing_hash: None,
            directory: Directory::Off,
            capabilities: String::new(),
        });
        let features = run.send(&HEADER.replace("example.test", "other.test"));
        (run, features)
    };
    let (mut run, features) = opened(true, Anonymous::Off);
    assert!(
        features.contains("from='other.test'") && !features.contains("ANONYMOUS"),
        "{features}"
    );
    let out = run.login("SCRAM-SHA-1", "juliet", "secret");
    assert!(
        out.contains("juliet@other.test") && out.contains("not-authorized"),
        "the password is that of a namesake: {out}"
    );

    let (mut run, features) = opened(false, Anonymous::Admitted);
    assert!(
        features.contains("ANONYMOUS") && !features.contains("SCRAM"),
        "{features}"
    );
    assert!(
        run.send(&auth("SCRAM-SHA-1", "n,,n=ann,r=nonce"))
            .contains("invalid-mechanism")
    );
}
