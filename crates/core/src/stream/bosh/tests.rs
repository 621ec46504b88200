//! The wrapper of BOSH, and the order of requests.

use super::*;

const XMLNS: &str = "xmlns='http://jabber.org/protocol/httpbind'";
const WAIT: Duration = Duration::from_secs(30);
const NOW: Duration = Duration::ZERO;

/// A body in which `@` stands for the namespace and a `sid`.
fn read(body: &str) -> Result<Request, Condition> {
    let body = body.replace('@', &format!("{XMLNS} sid='{}'", Sid::new(7, 9).1));
    Ok(Head::parse(body.as_bytes())?.request(body.as_bytes()))
}

fn creation(attributes: &str) -> Result<Creation, Condition> {
    let head = Head::parse(format!("<body {XMLNS} rid='1' {attributes}/>").as_bytes())?;
    Ok(head.session.expect_err("it has no sid"))
}

fn request(rid: u64, purpose: Purpose) -> Request {
    let payload = String::new();
    Request {
        rid,
        purpose,
        payload,
    }
}

/// Lets a request arrive whose reply is its number.
fn arrive(requests: &mut Requests<u64>, rid: u64, now: Duration) -> Arrival<u64> {
    requests.arrive(request(rid, Purpose::Exchange), rid, now)
}

/// Reads all that may be read.
fn read_all(requests: &mut Requests<u64>) -> Vec<u64> {
    let next = || requests.begin().inspect(|_| requests.finish());
    std::iter::from_fn(next).map(|it| it.rid).collect()
}

#[test]
fn a_sid_names_its_node_and_has_one_spelling() {
    let (sid, text) = Sid::new(0xab, 0xcd);
    assert_eq!((Sid::parse(&text), sid.node), (Some(sid), 0xab));
    assert_ne!(sid.session, Sid::new(0xab, 0xce).0.session);
    for other in [
        &text.to_uppercase(),
        &text[1..],
        &text.replacen('0', "+", 1),
        &"é".repeat(24),
        "",
    ] {
        assert_eq!(Sid::parse(other), None, "{other}");
    }
}

#[test]
fn a_request_has_a_purpose_and_a_payload() {
    use Purpose::{Exchange, Invalid, Open, Terminate};
    let bad = Invalid(Condition::BadRequest);
    for (body, purpose, payload) in [
        ("<body rid='5' @/>", Exchange, ""),
        (
            "<?xml version='1.0'?>\n<body @ rid=\"5\" x='>'><a/>é</body >\r\n",
            Exchange,
            "<a/>é",
        ),
        (
            "<body rid='5' @><body></body></body>",
            Exchange,
            "<body></body>",
        ),
        (
            "<body rid='5' type='terminate' @><presence/></body>",
            Terminate,
            "<presence/>",
        ),
        (
            "<body rid='5' x:restart='1' xmlns:x='urn:xmpp:xbosh' @><a/></body>",
            Open,
            "",
        ),
        (
            "<body rid='5' xmpp:restart='true' xmlns:xmpp='other' @/>",
            Exchange,
            "",
        ),
        ("<body rid='5' @><a/>", bad, ""),
        ("<body rid='5' @>", bad, ""),
        ("<body rid='5' @/><a/>", bad, ""),
        ("<body rid='5' @></body>x", bad, ""),
    ] {
        let found = read(body).expect(body);
        assert_eq!(
            (found.rid, found.purpose, &*found.payload),
            (5, purpose, payload),
            "{body}"
        );
    }
}

#[test]
fn xep_0124_17_2_a_bad_start_tag_has_a_condition() {
    let long = format!("<body rid='5' x='{}' @/>", "x".repeat(4096));
    for body in [
        "",
        "<",
        ">",
        "é>",
        "<body",
        "<body rid='5'/>",
        "<other rid='5' @/>",
        "<body @/>",
        "<body rid='x' @/>",
        "<body rid='-1' @/>",
        "<body rid='9007199254740992' @/>",
        "<body rid='5' rid='6' @/>",
        "<body rid='5' a:b='c' @/>",
        "<!-- --><body rid='5' @/>",
        "<?xml <body rid='5' @/>",
        &long,
    ] {
        assert_eq!(read(body), Err(Condition::BadRequest), "{body}");
    }
    assert_eq!(
        read(&format!("<body rid='5' sid='x' {XMLNS}/>")),
        Err(Condition::ItemNotFound)
    );
    assert_eq!(creation("to=''"), Err(Condition::ImproperAddressing));
    assert_eq!(creation("to='a' wait='soon'"), Err(Condition::BadRequest));
    assert_eq!(creation("to='a' ver='1'"), Err(Condition::BadRequest));
}

#[test]
fn xep_0124_7_2_the_server_grants_at_most_what_is_asked() {
    let header = "<?xml version='1.0'?><stream:stream xmlns='jabber:client' xmlns:stream='http://etherx.jabber.org/streams' \
                  from='a' id='i'><stream:features/>";
    for (asked, granted, version) in [
        (
            "wait='60' hold='1' ver='1.6'",
            "wait='60' hold='1'",
            "ver='1.6'",
        ),
        (
            "wait='3600000' hold='5' ver='1.20'",
            "wait='120' hold='1'",
            "ver='1.11'",
        ),
        (
            "wait='60' hold='0' ver='2.0'",
            "wait='0' hold='0'",
            "ver='1.11'",
        ),
    ] {
        let creation = creation(&format!("to='a' {asked}")).expect(asked);
        let body = created("s", &creation, header.as_bytes());
        for part in [
            granted,
            version,
            "requests='2' inactivity='60'",
            "from='a'",
            "><stream:features xmlns:stream=",
        ] {
            assert!(body.contains(part), "{part} in {body}");
        }
    }
}

#[test]
fn xep_0206_stanzas_and_errors_declare_their_namespaces() {
    assert_eq!(response(b""), format!("<body {XMLNS}/>"));
    assert_eq!(
        response(b"<presence/>"),
        format!("<body {XMLNS}><presence xmlns='jabber:client'/></body>")
    );
    assert_eq!(
        terminate(
            Some(StreamCondition::Conflict.into()),
            b"<stream:error/></stream:stream>"
        ),
        format!(
            "<body {XMLNS} type='terminate' condition='remote-stream-error'><stream:error xmlns:stream='{}'/></body>",
            ns::STREAMS
        )
    );
}

#[test]
fn only_a_request_to_bind_gets_its_result_again() {
    let name = Jid::parse("u@a/r").expect("a JID");
    let result = bound_again(
        &format!("<iq type='set' id='b'><bind xmlns='{}'/></iq>", ns::BIND),
        &name,
    );
    assert!(result.is_some_and(|it| it.contains("id='b'") && it.contains("<jid>u@a/r</jid>")));
    for other in ["", "<iq id='b'><bind/></iq>", "<iq/>", "<iq"] {
        assert_eq!(bound_again(other, &name), None, "{other}");
    }
}

#[test]
fn xep_0124_14_2_requests_are_read_and_answered_in_order() {
    let mut requests = Requests::new(10, WAIT, NOW);
    for rid in [12, 11] {
        assert_eq!(arrive(&mut requests, rid, NOW), Arrival::Kept(None));
    }
    assert_eq!((read_all(&mut requests), requests.held()), (vec![], None));
    arrive(&mut requests, 10, NOW);
    assert_eq!(
        read_all(&mut requests),
        [10, 11],
        "12 would confirm the response to 10"
    );
    assert!(!requests.is_due(10, NOW) && requests.is_due(11, NOW) && requests.is_due(10, WAIT));
    assert_eq!(requests.answer(NOW), [10]);
    assert_eq!(
        (read_all(&mut requests), requests.held()),
        (vec![12], Some(11))
    );
}

#[test]
fn xep_0124_14_3_the_window_decides_what_a_request_gets() {
    let exchange = |rid| request(rid, Purpose::Exchange);
    for (rid, arrival) in [
        (0, Arrival::Stale(0)),
        (7, Arrival::Stale(7)),
        (8, Arrival::Repeated(exchange(8), 8)),
        (9, Arrival::Repeated(exchange(9), 9)),
        (12, Arrival::Kept(None)),
        (13, Arrival::Fatal(Condition::ItemNotFound, 13)),
    ] {
        assert_eq!(arrive(&mut Requests::new(10, WAIT, NOW), rid, NOW), arrival);
    }
}

#[test]
fn copies_of_a_request_are_read_once_and_answered_alike() {
    let mut requests = Requests::new(10, WAIT, NOW);
    let mut read = Vec::new();
    for copy in 1..=5 {
        let arrival = requests.arrive(request(10, Purpose::Exchange), copy, NOW);
        assert_eq!(arrival, Arrival::Kept((copy == 5).then_some(1)));
        read.extend(read_all(&mut requests));
    }
    assert_eq!((read, requests.answer(NOW)), (vec![10], vec![2, 3, 4, 5]));
}

#[test]
fn xep_0124_10_inactivity_counts_only_without_open_requests() {
    let wait = 2 * INACTIVITY_TIMEOUT;
    let mut requests = Requests::new(10, wait, NOW);
    assert_eq!(requests.deadline(NOW), Some(INACTIVITY_TIMEOUT));
    arrive(&mut requests, 10, NOW);
    read_all(&mut requests);
    assert_eq!(
        (requests.deadline(NOW), requests.is_abandoned(wait)),
        (Some(wait), false)
    );
    requests.answer(wait);
    assert!(
        !requests.is_abandoned(wait + WAIT) && requests.is_abandoned(wait + INACTIVITY_TIMEOUT)
    );
}

#[test]
fn a_request_behind_a_gap_does_not_wait_for_ever() {
    let mut requests = Requests::new(10, WAIT, NOW);
    arrive(&mut requests, 11, NOW);
    let late = requests.deadline(WAIT).expect("it waits");
    assert_eq!(
        (requests.overdue(WAIT), requests.overdue(late)),
        (vec![], vec![11])
    );
    assert!(requests.is_abandoned(late + INACTIVITY_TIMEOUT));

    let mut requests = Requests::new(10, WAIT, NOW);
    requests.arrive(request(11, Purpose::Terminate), 11, NOW);
    let soon = requests.deadline(NOW).expect("it waits");
    assert!(soon < WAIT && requests.is_abandoned(soon));
    arrive(&mut requests, 10, NOW);
    assert!(!requests.is_abandoned(soon));
}

#[test]
fn a_response_has_all_stanzas_or_terminates_the_session() {
    let nested = "<x xmlns='urn:x'>".repeat(300) + &"</x>".repeat(300);
    let whole = response(format!("<message>{nested}</message><message id='last'/>").as_bytes());
    assert!(whole.contains(&nested) && whole.contains("id='last'"));
    for broken in ["<message/><message><p:x/></message>", "<message/><message>"] {
        assert!(try_response(broken.as_bytes()).is_err());
        assert!(response(broken.as_bytes()).contains("type='terminate'"));
    }
}
