//! SASL2 (XEP-0388) with its inline requests: Bind2 (XEP-0386), FAST (XEP-0484) and XEP-0198.

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::tests::{HEADER, Run, bound, content};
use super::*;
use crate::router::{Level, Refusal, SessionId};
use crate::stream::Anonymous;
use crate::stream::device::{KnownToken, NewToken};

const PHONE: &str = "<user-agent id='one'><software>App</software></user-agent>";
const BIND: &str = "<bind xmlns='urn:xmpp:bind:0'><tag>App</tag><enable xmlns='urn:xmpp:carbons:2'/>\
    <enable xmlns='urn:xmpp:sm:3' resume='true' max='90'/><inactive xmlns='urn:xmpp:csi:0'/></bind>";
const TOKEN: &str = "<request-token xmlns='urn:xmpp:fast:0' mechanism='HT-SHA-256-EXPR'/>";

fn opened(mut run: Run) -> Run {
    run.send(HEADER);
    run
}

fn authenticate(mechanism: &str, first: impl AsRef<[u8]>, more: &str) -> String {
    let first = BASE64_STANDARD.encode(first);
    format!(
        "<authenticate xmlns='urn:xmpp:sasl:2' mechanism='{mechanism}'><initial-response>{first}</initial-response>{more}</authenticate>"
    )
}

fn scram(run: &mut Run, password: &str, more: &str) -> String {
    let out = run.send(&authenticate("SCRAM-SHA-1", "n,,n=juliet,r=c", more));
    let challenge = content(&out, "challenge").expect("a challenge");
    let last =
        crate::scram::testing::respond(Hash::Sha1, password, "n=juliet,r=c", &challenge, b"n,,");
    let last = BASE64_STANDARD.encode(last);
    run.send(&format!(
        "<response xmlns='urn:xmpp:sasl:2'>{last}</response>"
    ))
}

fn signed(token: &str, text: &str) -> hmac::Tag {
    hmac::sign(
        &hmac::Key::new(hmac::HMAC_SHA256, token.as_bytes()),
        text.as_bytes(),
    )
}

/// Proves a token with this channel binding. The device has the token `good`, and `old`, which has
/// expired.
fn fast(run: &mut Run, token: &str, binding: &str, more: &str) -> String {
    let proof = signed(token, &format!("Initiator{binding}"));
    let first = [b"juliet\0", proof.as_ref()].concat();
    let out = run.send(&authenticate(
        "HT-SHA-256-EXPR",
        first,
        &format!("{PHONE}{more}"),
    ));
    assert!(
        out.contains("FindTokens(") && out.contains("Exporter"),
        "{out}"
    );
    let known = [(1, "good"), (2, "old")].map(|(nonce, secret)| KnownToken {
        nonce,
        secret: Password::new(secret.to_owned()),
        is_expired: secret == "old",
    });
    run.input(Input::Device(Answer::Tokens(3, known.into())))
}

fn recorded(token: Option<&str>) -> Input {
    Input::Device(Answer::Recorded(token.map(|it| NewToken {
        secret: Password::new(it.to_owned()),
        expiry: "then".to_owned(),
    })))
}

fn resume() -> String {
    let previd = SessionId(0xab).previd();
    format!("<resume xmlns='urn:xmpp:sm:3' previd='{previd}' h='4'/>")
}

fn assert_in_order(out: &str, parts: &[&str]) {
    parts.iter().fold(out, |rest, part| {
        let found = rest.split_once(part);
        found.unwrap_or_else(|| panic!("{part} in {out}")).1
    });
}

#[test]
fn sasl2_needs_level_6_and_a_mechanism_besides_anonymous() {
    let tokens = || Directory::Tokens {
        discovery: String::new(),
    };
    for (level, passwords, directory, is_offered) in [
        (Level(6), true, Directory::Off, true),
        (Level(5), true, Directory::Off, false),
        (Level(6), false, Directory::Off, false),
        (Level(6), true, Directory::Passwords, true),
        (Level(6), false, Directory::Passwords, true),
        (Level(6), false, tokens(), true),
    ] {
        let mut run = Run::admitting(Anonymous::Admitted);
        let machine = &mut run.machine;
        machine.server.level = level;
        machine.passwords = passwords;
        machine.directory = directory;
        assert_eq!(run.send(HEADER).contains(ns::SASL2), is_offered);
        let out = run.send(&authenticate("ANONYMOUS", "", ""));
        assert_eq!(out.contains("<success "), is_offered, "{out}");
    }
}

#[test]
fn a_client_that_polls_is_offered_no_stream_management_and_gets_none() {
    let mut run = Run::new(false);
    run.machine.is_polled = true;
    let inline = "<inline><bind xmlns='urn:xmpp:bind:0'><inline><feature var='urn:xmpp:carbons:2'/></inline></bind>\
        <fast xmlns='urn:xmpp:fast:0'><mechanism>HT-SHA-256-NONE</mechanism></fast></inline>";
    assert_in_order(&run.send(HEADER), &[inline]);
    let out = scram(&mut run, "secret", &format!("{}{BIND}", resume())) + &run.input(bound(0, 0));
    assert_in_order(
        &out,
        &["BindResource", "<bound xmlns='urn:xmpp:bind:0'></bound>"],
    );
    assert!(
        !out.contains("Resume") && !out.contains("Enable") && !out.contains(ns::SM),
        "{out}"
    );
}

#[test]
fn xep_0474_the_hash_is_that_of_the_example_and_only_in_sasl2() {
    let mut run = Run::new(true);
    run.machine.channel.end_point = Some(vec![1]);
    run.machine.missing_hash = Some(Hash::Sha256);
    run.send(HEADER);
    let out = run.send(&authenticate(
        "SCRAM-SHA-1-PLUS",
        "p=tls-exporter,,n=juliet,r=c",
        "",
    ));
    let challenge = content(&out, "challenge").expect("a challenge");
    assert!(
        challenge.ends_with(",h=G6k/rBLDqgOhRRaCuuatSDFkJ08="),
        "{challenge}"
    );
    assert_eq!(
        run.send("<abort xmlns='urn:xmpp:sasl:2'/>"),
        format!(
            "<failure xmlns='urn:xmpp:sasl:2'><aborted xmlns='{}'/></failure>",
            ns::SASL
        )
    );
    let first = BASE64_STANDARD.encode("n,,n=juliet,r=c");
    let out = run.send(&format!(
        "<auth xmlns='{}' mechanism='SCRAM-SHA-1'>{first}</auth>",
        ns::SASL
    ));
    assert!(
        !content(&out, "challenge")
            .expect("a challenge")
            .contains(",h=")
    );
}

#[test]
fn xep_0388_a_client_without_inline_requests_binds_without_a_restart() {
    let mut run = opened(Run::new(false));
    assert_in_order(
        &scram(&mut run, "secret", PHONE),
        &["succeeded: true", "Record {"],
    );
    let success = [
        "<success xmlns='urn:xmpp:sasl:2'><additional-data>",
        "<authorization-identifier>juliet@example.test</authorization-identifier></success><stream:features>",
        ns::BIND,
    ];
    assert_in_order(&run.input(recorded(None)), &success);
    let out = run.send(&format!(
        "<iq type='set' id='b'><bind xmlns='{}'/></iq>",
        ns::BIND
    ));
    assert_in_order(
        &out,
        &["BindResource", "Link { generation: 3, device: Some("],
    );
}

#[test]
fn xep_0388_a_failure_serves_no_inline_request() {
    let mut run = opened(Run::new(true));
    let out = scram(&mut run, "wrong", &format!("{PHONE}{BIND}{TOKEN}"));
    assert_in_order(
        &out,
        &["succeeded: false }]<failure xmlns='urn:xmpp:sasl:2'><not-authorized "],
    );
    let out = scram(&mut run, "secret", "");
    assert!(
        out.contains("<success ") && !out.contains("Device"),
        "{out}"
    );
}

#[test]
fn the_header_must_not_name_another_user() {
    let mut run = Run::new(false);
    run.send(&HEADER.replace(" to=", " from='romeo@example.test' to="));
    let out = scram(&mut run, "secret", BIND);
    assert!(
        out.contains("<invalid-from ") && !out.contains("Bind"),
        "{out}"
    );
}

#[test]
fn xep_0386_a_failed_resumption_is_followed_by_a_new_session_in_the_same_answer() {
    let mut run = opened(Run::new(true));
    let out = scram(
        &mut run,
        "secret",
        &format!("{PHONE}{BIND}{TOKEN}{}", resume()),
    );
    assert_in_order(
        &out,
        &[
            "issue: Some(Exporter)",
            "[Resume {",
            "h: 4",
            "Link {",
            "carbons: false",
        ],
    );
    assert_eq!(run.input(recorded(Some("new"))), "");
    let out = run.input(Input::Refused(Refusal::Expired { h: 7 }));
    assert_in_order(
        &out,
        &[
            "Bind { generation: 3, resource: \"App.",
            "Link {",
            "carbons: true",
        ],
    );
    assert_eq!(
        run.input(bound(0, 0)),
        "[SetActive(false)][Enable { resumable: true, max: Some(90) }]"
    );
    let out = run.input(Input::Enabled {
        accepted: 0,
        base: 0,
        resume_seconds: 90,
    });
    let success = [
        "juliet@example.test/balcony</authorization-identifier><failed xmlns='urn:xmpp:sm:3' h='7'>",
        "</failed><bound xmlns='urn:xmpp:bind:0'><enabled xmlns='urn:xmpp:sm:3' id=",
        "</bound><token xmlns='urn:xmpp:fast:0' expiry='then' token='new'/></success><stream:features><ver ",
    ];
    assert_in_order(&out, &success);
}

#[test]
fn xep_0386_the_resource_is_stable_for_a_device_and_hides_its_id() {
    let resource = |agent: &str, tag: &str| {
        let more = format!("{agent}<bind xmlns='urn:xmpp:bind:0'><tag>{tag}</tag></bind>");
        let out = scram(&mut opened(Run::new(false)), "secret", &more);
        let (_, rest) = out.split_once("resource: \"").expect("a resource");
        rest.split('"').next().expect("its end").to_owned()
    };
    let id = DeviceId::derive(b"", "juliet@example.test", "one");
    assert_eq!(resource(PHONE, "App"), format!("App.{id}"));
    assert_ne!(
        resource(&PHONE.replace("one", "two"), "App"),
        format!("App.{id}")
    );
    assert_eq!(resource(PHONE, ""), id.to_string());
    assert_eq!(resource(PHONE, "\u{378}"), id.to_string());
    assert_eq!(resource(PHONE, &"a".repeat(2000)).len(), 77);
    assert_eq!(resource("", "App").len(), 16);
    assert_eq!(resource("<user-agent id='one'/>", "bot"), "bot");
}

#[test]
fn a_client_that_is_refused_a_resource_can_ask_again_and_get_the_error() {
    let mut run = opened(Run::new(false));
    scram(&mut run, "secret", BIND);
    let out = run.input(Input::Refused(Refusal::TooManyResources));
    assert_in_order(&out, &["</authorization-identifier></success>", ns::BIND]);
}

#[test]
fn xep_0484_a_token_resumes_in_one_round_trip_and_is_rotated() {
    let mut run = opened(Run::new(true));
    let out = fast(&mut run, "good", "exported", &format!("{BIND}{}", resume()));
    let rotation = "used: Some(1), issue: Some(Exporter), invalidate: false";
    assert_in_order(
        &out,
        &[
            "\"HT-SHA-256-EXPR\", succeeded: true",
            rotation,
            "[Resume {",
        ],
    );
    run.input(recorded(Some("new")));
    let proof = BASE64_STANDARD.encode(signed("good", "Responderexported"));
    let out = run.input(bound(9, 2));
    assert_in_order(&out, &[&proof, "<resumed ", "h='7'/><token "]);
    assert!(
        out.ends_with("</success>") && !out.contains("<bound"),
        "{out}"
    );
}

#[test]
fn xep_0484_only_a_wrong_token_counts_as_a_failed_attempt() {
    for (token, binding, counts) in [
        ("other", "exported", true),
        ("good", "", true),
        ("old", "exported", false),
    ] {
        let mut run = opened(Run::new(true));
        let out = fast(&mut run, token, binding, BIND);
        assert!(out.contains("<credentials-expired "), "{out}");
        assert!(!out.contains("Device"), "{out}");
        assert_eq!(out.contains("succeeded: false"), counts, "{out}");
        assert_in_order(&scram(&mut run, "secret", ""), &["<success "]);
    }
}

#[test]
fn xep_0484_3_6_a_client_that_logs_out_gets_a_token_only_if_it_asks() {
    for (more, issue) in [("", "None"), (TOKEN, "Some(Exporter)")] {
        let more = format!("<fast xmlns='urn:xmpp:fast:0' invalidate='true'/>{more}");
        let out = fast(&mut opened(Run::new(true)), "good", "exported", &more);
        assert_in_order(&out, &[&format!("issue: {issue}, invalidate: true")]);
    }
}

#[test]
fn malformed_requests_get_a_failure() {
    for (request, condition) in [
        (
            authenticate("HT-SHA-256-NONE", "juliet", PHONE),
            "malformed-request",
        ),
        (
            authenticate("HT-SHA-256-NONE", "juliet\0x", ""),
            "malformed-request",
        ),
        (
            authenticate("HT-SHA-256-EXPR", "juliet\0x", PHONE),
            "invalid-mechanism",
        ),
        (
            authenticate("PLAIN", "\0juliet\0secret", ""),
            "invalid-mechanism",
        ),
        (
            "<response xmlns='urn:xmpp:sasl:2'/>".to_owned(),
            "malformed-request",
        ),
    ] {
        let out = opened(Run::new(false)).send(&request);
        assert_in_order(
            &out,
            &[&format!("<failure xmlns='urn:xmpp:sasl:2'><{condition} ")],
        );
    }
}

#[test]
fn a_certificate_and_an_anonymous_login_get_no_token() {
    let more = format!("{PHONE}{BIND}{TOKEN}");
    let mut run = opened(Run::offering(true, false, &["juliet@example.test"]));
    assert_in_order(
        &run.send(&authenticate("EXTERNAL", "", &more)),
        &["issue: None"],
    );
    let out =
        opened(Run::admitting(Anonymous::Admitted)).send(&authenticate("ANONYMOUS", "", &more));
    assert_in_order(
        &out,
        &["[Admitted][BindTemporary {", "device: None, carbons: true"],
    );
}
