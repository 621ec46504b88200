//! Dialogues with the incoming machine, as other servers have them, and properties of random ones.

use proptest::prelude::*;

use super::*;
use crate::framer::{Framer, Limits};

const TLS: &str = "<starttls xmlns='urn:ietf:params:xml:ns:xmpp-tls'/>";
/// The header of Prosody.
const HEADER: &str = "<?xml version='1.0'?><stream:stream id='' xml:lang='en' to='a.test' from='b.test' version='1.0' \
    xmlns:db='jabber:server:dialback' xmlns='jabber:server' xmlns:stream='http://etherx.jabber.org/streams'>";
const AUTH: &str =
    "<auth xmlns='urn:ietf:params:xml:ns:xmpp-sasl' mechanism='EXTERNAL'>Yi50ZXN0</auth>";
const RESULT: &str = "<db:result from='b.test' to='a.test'>key</db:result>";
const ENABLE: &str = "<enable xmlns='urn:xmpp:sm:3' resume='true'/>";
const ASK: &str = "<r xmlns='urn:xmpp:sm:3'/>";
const MESSAGE: &str = "<message from='bob@b.test/x' to='ann@a.test'><body>hi</body></message>";
const MAX_BYTES: usize = 10_000;

/// Serves `a.test` and its subdomains. The certificate is for `b.test` and its subdomains, of which
/// one is blocked.
struct Facts;

impl Authority for Facts {
    fn serves(&self, local: &str) -> bool {
        local.ends_with("a.test")
    }

    fn admits(&self, pair: &Pair) -> Result<(), Refusal> {
        match pair.remote.as_str() {
            "blocked.b.test" => Err(Refusal::Policy),
            remote if remote.ends_with("b.test") => Ok(()),
            remote => Err(Refusal::Certificate(format!("is not valid for {remote}"))),
        }
    }
}

struct Peer {
    machine: IncomingStream,
    framer: Framer,
    /// Pair, stanza, error, and whether the error is sent.
    submitted: Vec<(usize, String, Option<StanzaCondition>, bool)>,
    dropped: Vec<Dropped>,
    tls: Option<String>,
}

impl Peer {
    fn new(is_secure: bool) -> Self {
        let settings = Settings {
            is_secure,
            max_stanza_bytes: MAX_BYTES,
            idle_seconds: 60,
            secret: DialbackSecret::new(b"secret"),
        };
        Self {
            machine: IncomingStream::new(settings, "id".to_owned()),
            framer: Framer::for_server(Limits::default()),
            submitted: Vec::new(),
            dropped: Vec::new(),
            tls: None,
        }
    }

    fn after(inputs: &[&str]) -> Self {
        let mut peer = Self::new(true);
        peer.send(&inputs.concat());
        assert!(!peer.machine.has_ended());
        peer
    }

    fn send(&mut self, text: &str) -> String {
        self.framer.buffer().extend_from_slice(text.as_bytes());
        let mut written = String::new();
        while !self.machine.has_ended() {
            written += &match self.framer.next_frame() {
                Ok(None) => break,
                Ok(Some(frame)) => self.input(Input::Frame(frame)),
                Err(error) => self.input(Input::Abort(Some(error.into()))),
            };
        }
        written
    }

    fn input(&mut self, input: Input) -> String {
        let mut out = Vec::new();
        self.machine.handle(input, &Facts, &mut out);
        self.perform(out)
    }

    fn finish(&mut self) -> String {
        let mut out = Vec::new();
        self.machine.finish(&mut out);
        self.perform(out)
    }

    fn perform(&mut self, actions: Vec<Action>) -> String {
        let mut written = String::new();
        for action in actions {
            match action {
                Action::Write(text) => written += &text,
                Action::Restart => self.framer.reset(),
                Action::StartTls(local) => self.tls = Some(local),
                Action::Submit {
                    pair,
                    stanza,
                    reject,
                } => {
                    let text = String::from_utf8_lossy(&stanza.to_routed().bytes).into_owned();
                    self.submitted.push((pair, text, reject, stanza.answerable));
                }
                Action::Dropped(cause) => self.dropped.push(cause),
                Action::Authenticated(_) | Action::Refused(..) | Action::Faulted(_) => {}
            }
        }
        written
    }

    #[track_caller]
    fn ends_with(mut self, input: &str, condition: &str) {
        let written = self.send(input);
        assert!(self.machine.has_ended(), "{input}");
        let written = written + &self.finish();
        assert!(
            written.contains(&format!("<stream:error><{condition} ")),
            "{input}: {written}"
        );
        assert!(written.ends_with("</stream:stream>") && self.submitted.is_empty());
    }
}

fn ack(h: u32) -> String {
    format!("<a xmlns='urn:xmpp:sm:3' h='{h}'/>")
}

#[test]
fn rfc_6120_5_only_starttls_is_possible_without_tls() {
    let mut peer = Peer::new(false);
    let features = "<stream:features><starttls xmlns='urn:ietf:params:xml:ns:xmpp-tls'><required/></starttls></stream:features>";
    assert!(peer.send(HEADER).ends_with(features));
    assert!(peer.send(&[TLS, AUTH].concat()).starts_with("<proceed "));
    assert_eq!(
        (peer.finish().as_str(), peer.tls.as_deref()),
        ("", Some("a.test"))
    );
    for input in [
        AUTH,
        RESULT,
        MESSAGE,
        "<db:verify from='b.test' to='a.test' id='1'/>",
    ] {
        Peer::new(false).ends_with(&[HEADER, input].concat(), "policy-violation");
    }
}

#[test]
fn xep_0178_3_stanzas_may_follow_the_restart_at_once() {
    for identity in ["Yi50ZXN0", "=", "", "Qi5URVNU"] {
        let mut peer = Peer::new(true);
        let first = peer.send(HEADER);
        assert!(first.contains(" from='a.test' to='b.test' id='id-0' version='1.0'"));
        assert!(first.contains("<mechanism>EXTERNAL<") && first.contains("<max-bytes>10000<"));
        assert!(
            peer.send(&AUTH.replace("Yi50ZXN0", identity))
                .starts_with("<success ")
        );
        let second = peer.send(
            &[
                HEADER,
                &MESSAGE.replace("<body", "<body xmlns='jabber:server'"),
            ]
            .concat(),
        );
        assert!(
            second.contains("id='id-1'") && second.contains("<sm ") && !second.contains("EXTERNAL")
        );
        let stored =
            "<message from='bob@b.test/x' to='ann@a.test' xml:lang='en'><body>hi</body></message>";
        assert_eq!(peer.submitted, [(0, stored.to_owned(), None, true)]);
    }
}

#[test]
fn a_sasl_failure_names_its_cause_and_authenticates_nobody() {
    for (header, auth, expected) in [
        (
            HEADER.to_owned(),
            AUTH.replace("EXTERNAL", "PLAIN"),
            "<invalid-mechanism/>",
        ),
        (
            HEADER.replace(" from='b.test'", ""),
            AUTH.to_owned(),
            "<invalid-mechanism/>",
        ),
        (
            HEADER.to_owned(),
            AUTH.replace("Yi50ZXN0", "*"),
            "<incorrect-encoding/>",
        ),
        (
            HEADER.replace("b.test", "x.b.test"),
            AUTH.to_owned(),
            "<invalid-authzid/>",
        ),
        (
            HEADER.replace("b.test", "c.test"),
            AUTH.replace("Yi50ZXN0", "="),
            "is not valid for c.test</text>",
        ),
    ] {
        let mut peer = Peer::after(&[&header]);
        assert!(
            peer.send(&auth).ends_with(&format!("{expected}</failure>")),
            "{expected}"
        );
        peer.ends_with(MESSAGE, "not-authorized");
    }
}

#[test]
fn a_wrong_header_or_first_pair_ends_the_stream() {
    let blocked = HEADER.replace("b.test", "blocked.b.test") + &AUTH.replace("Yi50ZXN0", "=");
    for (input, condition) in [
        (
            HEADER.replace("'jabber:server'", "'jabber:client'"),
            "invalid-namespace",
        ),
        (
            HEADER.replace("'b.test' version='1.0'", "'b.test'"),
            "unsupported-version",
        ),
        (HEADER.replace("a.test", "c.test"), "host-unknown"),
        (HEADER.replace(" to='a.test'", ""), "host-unknown"),
        (HEADER.replace("b.test", "bob@b.test"), "invalid-from"),
        (blocked, "policy-violation"),
        (
            [HEADER, &RESULT.replace("b.test", "c.test")].concat(),
            "not-authorized",
        ),
        (
            [HEADER, &RESULT.replace(" to='a.test'", "")].concat(),
            "improper-addressing",
        ),
        (
            [HEADER, AUTH, &HEADER.replace("b.test", "x.b.test")].concat(),
            "invalid-from",
        ),
        (
            [
                HEADER,
                &RESULT.replace(" to=", " type='valid' to="),
                MESSAGE,
            ]
            .concat(),
            "not-authorized",
        ),
        ([HEADER, TLS].concat(), "unsupported-stanza-type"),
    ] {
        Peer::new(true).ends_with(&input, condition);
    }
}

#[test]
fn xep_0220_2_6_a_refused_further_pair_leaves_the_stream_open() {
    let mut peer = Peer::after(&[HEADER]);
    assert_eq!(
        peer.send(RESULT),
        "<db:result from='a.test' to='b.test' type='valid'/>"
    );
    for (old, new, condition) in [
        ("b.test", "c.test", "<not-authorized "),
        ("b.test", "blocked.b.test", "<not-allowed "),
        ("a.test", "c.test", "<item-not-found "),
    ] {
        let answer = peer.send(&RESULT.replace(old, new));
        assert!(
            answer.contains("type='error'") && answer.contains(condition),
            "{answer}"
        );
    }
    for number in 1..=MAX_PAIRS {
        let answer = peer.send(&RESULT.replace("a.test", &format!("{number}.a.test")));
        assert_eq!(
            answer.contains("<resource-constraint "),
            number == MAX_PAIRS
        );
    }
    peer.send(&(MESSAGE.replace("a.test", "2.a.test") + MESSAGE));
    assert_eq!(
        peer.submitted.iter().map(|it| it.0).collect::<Vec<_>>(),
        [2, 0]
    );
}

#[test]
fn xep_0220_2_2_2_our_keys_are_verified_with_and_without_authentication() {
    let key = DialbackSecret::new(b"secret").key("bücher.test", "a.test", "7");
    for before in [&[HEADER][..], &[HEADER, AUTH, HEADER]] {
        for (id, result) in [("7", "valid"), ("8", "invalid")] {
            let request = format!(
                "<db:verify id='{id}' to='a.test' from='xn--bcher-kva.test'>{key}</db:verify>"
            );
            let expected = format!(
                "<db:verify from='a.test' to='xn--bcher-kva.test' id='{id}' type='{result}'/>"
            );
            assert_eq!(Peer::after(before).send(&request), expected);
        }
    }
}

#[test]
fn rfc_6120_8_1_a_stanza_outside_the_pairs_ends_the_stream() {
    let long = "x".repeat(300_000);
    for (old, new, condition) in [
        ("b.test", "x.b.test", "invalid-from"),
        ("b.test", "a.test", "invalid-from"),
        ("a.test", "x.a.test", "host-unknown"),
        (" to='ann@a.test'", "", "improper-addressing"),
        (" from='bob@b.test/x'", "", "improper-addressing"),
        (
            "<message",
            "<message xmlns='jabber:client'",
            "invalid-namespace",
        ),
        ("<body>hi</body>", "<db:result/>", "bad-namespace-prefix"),
        ("hi", long.as_str(), "policy-violation"),
    ] {
        Peer::after(&[HEADER, RESULT]).ends_with(&MESSAGE.replace(old, new), condition);
    }
}

#[test]
fn a_stanza_beyond_a_limit_is_bounced_without_its_content() {
    let attributes: String = (0..100).map(|number| format!(" a{number}=''")).collect();
    let mut peer = Peer::after(&[HEADER, RESULT]);
    for content in [
        "x".repeat(MAX_BYTES),
        "<a>".repeat(70) + &"</a>".repeat(70),
        format!("<a{attributes}/>"),
        format!("<{}/>", "a".repeat(300)),
        "<\u{2070}/>".to_owned(),
    ] {
        let tag = "<message id='1' from='b.test' other='x' to='a.test' type='chat'>";
        peer.send(&format!("{tag}{content}</message>{MESSAGE}"));
        let bounced =
            "<message from='b.test' to='a.test' id='1' type='chat' xml:lang='en'></message>";
        let submitted = std::mem::take(&mut peer.submitted);
        assert_eq!(
            submitted[0],
            (
                0,
                bounced.to_owned(),
                Some(StanzaCondition::PolicyViolation),
                true
            )
        );
        assert_eq!(submitted[1].2, None);
    }
}

#[test]
fn an_invalid_address_gets_an_error_unless_a_room_would_remove_our_user_for_it() {
    let mark = "<x xmlns='http://jabber.org/protocol/muc#user'/>";
    for (stanza, is_answered) in [
        ("<message from='b.test' to='a b@a.test'/>".to_owned(), true),
        (
            "<message from='bob@b.test/\u{7f}' to='a.test'/>".to_owned(),
            true,
        ),
        (
            "<message from='room@b.test/\u{7f}' to='a.test' type='groupchat'/>".to_owned(),
            false,
        ),
        (
            format!("<presence from='room@b.test/\u{7f}' to='a.test'>{mark}</presence>"),
            false,
        ),
    ] {
        let peer = Peer::after(&[HEADER, RESULT, &stanza]);
        let (_, text, reject, answerable) = &peer.submitted[0];
        assert!(text.contains(" to='a.test'"), "{text}");
        assert_eq!(
            (*reject, *answerable),
            (Some(StanzaCondition::JidMalformed), is_answered),
            "{stanza}"
        );
        assert_eq!(peer.dropped == [Dropped::Unanswerable], !is_answered);
    }
}

#[test]
fn only_the_sender_may_follow_rfc_6122() {
    let stanzas = "<message from='♚@b.test/Bob · Sales' to='ann@a.test'/><message from='ⓑob@b.test' to='ⓐnn@a.test'/>";
    let peer = Peer::after(&[HEADER, RESULT, stanzas]);
    let [first, second] = &peer.submitted[..] else {
        panic!("{:?}", peer.submitted);
    };
    assert!(first.1.contains(" from='♚@b.test/Bob · Sales' ") && first.2.is_none());
    assert!(second.1.contains(" from='bob@b.test' to='a.test'"));
    assert_eq!(second.2, Some(StanzaCondition::JidMalformed));
}

#[test]
fn rfc_6120_8_2_3_an_answer_that_cannot_pass_becomes_an_error() {
    let long = format!("<x xmlns='x'>{}</x>", "x".repeat(MAX_BYTES));
    let error = format!("<error><gone xmlns='{}'/></error>", ns::STANZA_ERRORS);
    for (name, kind, content, condition) in [
        ("iq", "result", long.clone(), "policy-violation"),
        ("iq", "result", "<a/><b/>".to_owned(), "bad-request"),
        ("iq", "error", long.clone(), "policy-violation"),
        ("message", "error", long + &error, "gone"),
    ] {
        let addresses = "from='b.test' to='ann@a.test/r' id='a&amp;b'";
        let stanza = format!("<{name} {addresses} type='{kind}'>{content}</{name}>");
        let peer = Peer::after(&[HEADER, RESULT, &stanza]);

        let (_, text, reject, answerable) = &peer.submitted[0];
        assert!(
            text.starts_with(&format!("<{name} {addresses} type='error'")),
            "{text}"
        );
        assert!(
            text.contains(&format!("><{condition} ")) && text.len() < 400,
            "{text}"
        );
        assert_eq!((*reject, *answerable), (None, false));
        assert_eq!(peer.dropped, [Dropped::Replaced]);
    }
}

#[test]
fn a_stanza_that_ends_its_stream_still_causes_an_error() {
    for (beginning, submitted) in [
        (
            "<iq from='b.test' to='a.test' id='1' type='result'><a>",
            Some(None),
        ),
        (
            "<message from='b.test' to='a.test'><a>",
            Some(Some(StanzaCondition::PolicyViolation)),
        ),
        ("<message from='c.test' to='a.test'><a>", None),
        ("<message from='b.test' to='a.test' id='", None),
    ] {
        let mut peer = Peer::after(&[HEADER, RESULT]);
        let error = StreamCondition::PolicyViolation.into();
        peer.input(Input::Overflow(beginning.into(), error));
        assert_eq!(peer.submitted.first().map(|it| it.2), submitted);
        assert!(
            peer.finish()
                .starts_with("<stream:error><policy-violation ")
        );
    }
}

#[test]
fn xep_0198_4_only_accepted_stanzas_after_enable_count_also_when_the_peer_closes() {
    let mut peer = Peer::after(&[HEADER]);
    assert!(peer.send(ENABLE).contains("<unexpected-request "));
    peer.send(&[AUTH, HEADER, MESSAGE, MESSAGE].concat());
    assert_eq!(peer.send(ENABLE), "<enabled xmlns='urn:xmpp:sm:3'/>");
    assert_eq!(peer.send(&[MESSAGE, ASK, MESSAGE, MESSAGE].concat()), "");
    assert_eq!(peer.input(Input::Accepted(2)), "");
    assert_eq!(peer.input(Input::Accepted(3)), ack(1));
    assert_eq!(peer.send(&(ack(0) + "</stream:stream>")), "");
    peer.input(Input::Accepted(4));
    assert_eq!(peer.finish(), ack(2) + "</stream:stream>");
}

#[test]
fn rfc_6120_4_4_after_our_close_only_a_peer_that_does_not_count_is_still_read() {
    for (enable, read) in [("", 1), (ENABLE, 0)] {
        let mut peer = Peer::after(&[HEADER, RESULT, enable]);
        let mut written = peer.input(Input::Close(Some(StreamCondition::SystemShutdown.into())));
        written += &peer.send(&[MESSAGE, RESULT, "</stream:stream>"].concat());
        written += &peer.finish();
        assert_eq!(peer.submitted.len(), read);
        let error = StreamError::new(StreamCondition::SystemShutdown).to_xml();
        assert_eq!(
            written,
            ack(0).repeat(1 - read) + &error + "</stream:stream>"
        );
    }
}

#[test]
fn a_close_without_an_error_confirms_all_stanzas() {
    for accepted in [0, 1] {
        let mut peer = Peer::after(&[HEADER, RESULT, MESSAGE]);
        peer.send("</stream:stream>");
        peer.input(Input::Accepted(accepted));
        assert_eq!(peer.finish() == "</stream:stream>", accepted == 1);
    }
}

proptest! {
    #[test]
    fn no_dialogue_gets_a_foreign_stanza_in_or_an_unaccepted_one_counted(steps in prop::collection::vec(0..12_usize, 0..40)) {
        let foreign = [RESULT, MESSAGE].map(|it| it.replace("b.test", "c.test"));
        let texts = [RESULT, ENABLE, ASK, ASK, MESSAGE, MESSAGE, MESSAGE, &foreign[0], &foreign[1]];
        let mut peer = Peer::after(&[HEADER, RESULT]);
        let mut accepted = 0;
        let mut written = String::new();
        for step in steps {
            let answer = match texts.get(step) {
                Some(text) => peer.send(text),
                None => {
                    accepted = (accepted + 1).min(peer.submitted.len());
                    peer.input(Input::Accepted(accepted as u64))
                }
            };
            prop_assert!((accepted as u32 + 1..40).all(|h| !answer.contains(&ack(h))));
            written += &answer;
        }
        written += &peer.finish();
        prop_assert!(peer.submitted.iter().all(|it| !it.1.contains("c.test")));
        prop_assert_eq!(written.find("</stream:stream>"), Some(written.len() - 16));
    }
}
