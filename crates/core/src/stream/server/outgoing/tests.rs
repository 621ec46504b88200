//! The negotiation with each kind of peer, as tables of what it sends.

use super::*;
use crate::framer::{Framer, Limits};

const HEADER: &str = "<?xml version='1.0'?><stream:stream xmlns='jabber:server' xmlns:db='jabber:server:dialback' \
    xmlns:stream='http://etherx.jabber.org/streams' from='b.test' to='a.test' id='s1' version='1.0'>";
const OWN_HEADER: &str = "<?xml version='1.0'?><stream:stream xmlns='jabber:server' xmlns:stream='http://etherx.jabber.org/streams' \
    xmlns:db='jabber:server:dialback' from='a.test' to='b.test' version='1.0' xml:lang='en'>";
const STARTTLS: &str = "<starttls xmlns='urn:ietf:params:xml:ns:xmpp-tls'/>";
const EXTERNAL: &str = "<mechanisms xmlns='urn:ietf:params:xml:ns:xmpp-sasl'><mechanism>EXTERNAL</mechanism></mechanisms>";
const AUTH: &str =
    "<auth xmlns='urn:ietf:params:xml:ns:xmpp-sasl' mechanism='EXTERNAL'>YS50ZXN0</auth>";
const SUCCESS: &str = "<success xmlns='urn:ietf:params:xml:ns:xmpp-sasl'/>";
const FAILURE: &str = "<failure xmlns='urn:ietf:params:xml:ns:xmpp-sasl'><not-authorized/><text>unsupported\npurpose</text></failure>";
const DIALBACK: &str = "<db:result from='a.test' to='b.test'>key-s1</db:result>";
const VALID: &str = "<db:result from='b.test' to='a.test' type='valid'/>";
const SM: &str = "<sm xmlns='urn:xmpp:sm:2'/><sm xmlns='urn:xmpp:sm:3'><optional/></sm>";
const ENABLE: &str = "<enable xmlns='urn:xmpp:sm:3'/>";
const ENABLED: &str = "<enabled xmlns='urn:xmpp:sm:3'/>";

fn opened(features: &str) -> String {
    format!("{HEADER}<stream:features>{features}</stream:features>")
}

fn limit(bytes: &str) -> String {
    format!("<limits xmlns='urn:xmpp:stream-limits:0'><max-bytes>{bytes}</max-bytes></limits>")
}

/// Handles all that a peer sends. Returns the last result, and what was written after the first
/// header.
fn run(is_secure: bool, script: &[&str]) -> (Result<Step, OutgoingError>, String) {
    run_on(
        &mut OutgoingStream::new("a.test", "b.test"),
        is_secure,
        script,
    )
}

fn run_on(
    machine: &mut OutgoingStream,
    is_secure: bool,
    script: &[&str],
) -> (Result<Step, OutgoingError>, String) {
    let mut out = String::new();
    machine.open(is_secure, &mut out);
    assert_eq!(std::mem::take(&mut out), OWN_HEADER);
    let mut framer = Framer::for_server(Limits::default());
    framer
        .buffer()
        .extend_from_slice(script.concat().as_bytes());
    let mut last = Ok(Step::Continue);
    while last.is_ok()
        && let Some(frame) = framer.next_frame().expect("well-formed")
    {
        last = machine.handle(&frame, &mut out);
        match &last {
            Ok(Step::Restart) => framer.reset(),
            Ok(Step::Dialback(id)) => machine.dialback(&format!("key-{id}"), &mut out),
            _ => {}
        }
    }
    (last, out)
}

#[test]
fn rfc_6120_5_nothing_but_starttls_is_sent_in_plain_text() {
    let proceed = "<proceed xmlns='urn:ietf:params:xml:ns:xmpp-tls'/>";
    let offer = opened(&[EXTERNAL, STARTTLS].concat());
    let expected = (Ok(Step::StartTls), STARTTLS.to_owned());
    assert_eq!(run(false, &[&offer, proceed]), expected);
    let refusal = proceed.replace("proceed", "failure");
    assert_eq!(run(false, &[&offer, &refusal]).0, Err(OutgoingError::NoTls));
    let expected = (Err(OutgoingError::NoTls), "</stream:stream>".to_owned());
    assert_eq!(run(false, &[&opened(EXTERNAL)]), expected);
    for shortcut in [SUCCESS, VALID, ENABLED] {
        let (result, _) = run(false, &[&offer, shortcut]);
        assert!(
            matches!(result, Err(OutgoingError::Invalid(_))),
            "{shortcut}"
        );
    }
}

#[test]
fn each_kind_of_peer_leads_to_an_established_stream() {
    let external = opened(&(EXTERNAL.to_owned() + &limit("10000")));
    let empty = opened("");
    let managed = opened(&(limit("524288") + SM));
    let tiny = opened(&limit("1"));
    let malformed = opened(&limit("many"));
    let failed = "<failed xmlns='urn:xmpp:sm:3'/>";
    let unprefixed = "<result xmlns='jabber:server:dialback' type='valid'/>";
    let sasl = [AUTH, OWN_HEADER].concat();
    let plain = Mode::Plain;
    type Texts<'a> = &'a [&'a str];
    #[rustfmt::skip]
    let cases: [(Texts<'_>, Texts<'_>, Mode, Option<usize>); 9] = [
        (&[&external, SUCCESS, &managed, ENABLED], &[&sasl, ENABLE], Mode::Managed, Some(524_288)),
        (&[&external, SUCCESS, &managed, failed], &[&sasl, ENABLE], plain, Some(524_288)),
        (&[&external, SUCCESS, &empty], &[&sasl], plain, None),
        (&[&external, SUCCESS, &tiny], &[&sasl], plain, Some(10_000)),
        (&[&external, SUCCESS, &malformed], &[&sasl], plain, None),
        (&[&external, FAILURE, VALID], &[AUTH, DIALBACK], plain, None),
        (&[&empty, VALID], &[DIALBACK], plain, None),
        (&[&empty, unprefixed], &[DIALBACK], plain, None),
        (&[&managed, VALID, ENABLED], &[DIALBACK, ENABLE], Mode::Managed, None),
    ];
    for (script, written, mode, max_bytes) in cases {
        let negotiated = Negotiated {
            mode,
            by_dialback: written.contains(&DIALBACK),
            max_bytes,
        };
        let expected = (Ok(Step::Established(negotiated)), written.concat());
        assert_eq!(run(true, script), expected, "{script:?}");
    }
}

#[test]
fn a_failed_negotiation_says_why_and_closes_the_stream() {
    let external = opened(EXTERNAL);
    let empty = opened("");
    let invalid = VALID.replace("valid", "invalid");
    let error = "<db:result type='error'><error type='cancel'><forbidden xmlns='urn:ietf:params:xml:ns:xmpp-stanzas'/></error></db:result>";
    let unknown = "<stream:error><host-unknown xmlns='urn:ietf:params:xml:ns:xmpp-streams'/><text>not here</text></stream:error>";
    let for_clients = HEADER.replace("'jabber:server'", "'jabber:client'");
    let without_id = empty.replace(" id='s1'", "");
    #[rustfmt::skip]
    let cases: [(&[&str], &str); 8] = [
        (&[&empty, &invalid], "the server rejected dialback: invalid key"),
        (&[&empty, error], "the server rejected dialback: forbidden"),
        (&[&external, FAILURE, "</stream:stream>"],
            "the server rejected our certificate: not-authorized (unsupported purpose); then the server closed the stream"),
        (&[HEADER, unknown], "the server sent the stream error host-unknown (not here)"),
        (&[HEADER, "</stream:stream>"], "the server closed the stream"),
        (&[&for_clients], "invalid response from the server (invalid-namespace: the port is not for servers)"),
        (&[&without_id], "invalid response from the server (bad-format: the stream header has no id)"),
        (&[&external, "<message/>"], "invalid response from the server (unsupported-stanza-type: unexpected element <message/>)"),
    ];
    for (script, expected) in cases {
        let (result, out) = run(true, script);
        assert_eq!(result.expect_err("an error").to_string(), expected);
        assert!(out.ends_with("</stream:stream>"), "{out}");
    }
}

#[test]
fn an_established_stream_handles_acknowledgements_and_its_end() {
    let start = [&opened(SM), VALID, ENABLED].concat();
    let then = |text: &str| run(true, &[&start, text]);
    let ack = "<a xmlns='urn:xmpp:sm:3' h='3'/>";
    assert_eq!(then(ack).0, Ok(Step::Acknowledged(3)));
    let (result, _) = then(&ack.replace("'3'", "'-3'"));
    assert!(matches!(result, Err(OutgoingError::Invalid(_))));
    let (_, out) = then("<message type='error'/><x xmlns='urn:x'/><r xmlns='urn:xmpp:sm:3'/>");
    assert!(out.ends_with("<a xmlns='urn:xmpp:sm:3' h='1'/>"), "{out}");
    assert_eq!(then("</stream:stream>").0, Ok(Step::Closed));
    for (condition, blames) in [("policy-violation", true), ("system-shutdown", false)] {
        let (result, _) = then(&format!("<stream:error><{condition}/></stream:error>"));
        assert_eq!(result.expect_err("an error").blames_stanza(), blames);
    }
}

#[test]
fn only_errors_of_the_pair_are_taken_and_lose_what_they_quote() {
    let start = [&opened(""), VALID].concat();
    let errors = ns::STANZA_ERRORS;
    let returned = |text: &str| {
        let mut machine = OutgoingStream::new("a.test", "b.test");
        assert_eq!(
            run_on(&mut machine, true, &[&start, text]).0,
            Ok(Step::Continue)
        );
        let stanza = machine
            .take_returned()
            .expect("an error, or dropped")
            .ok()?;
        Some(String::from_utf8_lossy(&stanza.to_routed().bytes).into_owned())
    };
    let tag = "<presence from='room@b.test/Ann · 🐎' to='ann@a.test/r' id='1' type='error'>";
    let error = format!(
        "<error type='modify'><bad-request xmlns='{errors}'/><text xmlns='{errors}'>Bad value</text></error></presence>"
    );
    let sent = format!("{tag}<status>quoted</status><error><gone/></error>{error}");
    assert_eq!(returned(&sent), Some([tag, &error].concat()));

    for (old, new) in [
        ("b.test", "c.test"),
        ("a.test", "x.a.test"),
        (" to='ann@a.test/r'", ""),
        ("'error'", "'subscribed'"),
        ("<presence ", "<presence xmlns='jabber:client' "),
    ] {
        assert_eq!(returned(&sent.replace(old, new)), None, "{new}");
    }
}

#[test]
fn with_a_labels_every_mention_of_the_remote_domain_has_them() {
    let stream = |remote| OutgoingStream::new("a.test", remote);
    let mut machine = stream("xn--bcher-kva.test");
    let mut out = String::new();
    machine.open(true, &mut out);
    machine.dialback("key", &mut out);
    machine.ping("1", &mut out);
    assert_eq!(out.matches(" to='xn--bcher-kva.test'").count(), 3);

    let to = [("to", "bücher.test@bücher.test/bücher.test")];
    let stanza = RoutedStanza::made(crate::stanza::Kind::Message, &to, "");
    let occupant = Jid::parse("bücher.test").ok();
    for (recipient, spelled) in [
        (None, "bücher.test@xn--bcher-kva.test/bücher.test"),
        (occupant.as_ref(), "xn--bcher-kva.test"),
    ] {
        assert_eq!(
            machine.respelled(&stanza, recipient).as_deref(),
            Some(spelled)
        );
        assert_eq!(stream("bücher.test").respelled(&stanza, recipient), None);
    }
}
