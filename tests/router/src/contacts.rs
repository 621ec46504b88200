//! Contact lists, subscriptions and presence: between two users, and between a user and addresses
//! at a bridge.

mod versions;

use super::*;
use xmpp_core::router::testing::{CONTACTS, REQUEST_BYTES, STRANGERS};

const BRIDGE: u128 = 99;
const BOT: &str = "bot@a.example.test";

/// The users `u` and `v`, each with a client `r`, and the bridge `a`.
pub(super) struct Fixture {
    pub(super) harness: Harness,
    bridge: u64,
    pub(super) streams: [u64; 2],
    pub(super) requests: u32,
}

pub(super) fn full(user: usize) -> String {
    format!("{}/r", bare(user))
}

pub(super) fn bare(user: usize) -> String {
    format!("{}@{DOMAIN}", ["u", "v"][user])
}

pub(super) fn session(user: usize) -> u128 {
    user as u128 + 1
}

impl Fixture {
    /// The clients have requested their contact lists, and are not available yet.
    pub(super) fn new() -> Self {
        Self::with_limits(Limits::default())
    }

    pub(super) fn with_limits(limits: Limits) -> Self {
        let mut harness = Harness::with_limits(limits);
        let bridge = harness.bind(1, BRIDGE, "a", true);
        let mut streams = [0; 2];
        for user in 0..2 {
            let name = ["u", "v"][user];
            harness.propose(
                1,
                &Command::PutUser {
                    name,
                    expected: 0,
                    sealed: b"sealed",
                    max_users: 9,
                },
            );
            streams[user] = harness.propose(2, &bind(name, session(user)));
        }
        let mut fixture = Self {
            harness,
            bridge,
            streams,
            requests: 0,
        };
        for user in 0..2 {
            assert_eq!(fixture.roster(user), [""; 0]);
        }
        fixture
    }

    pub(super) fn send(&mut self, user: usize, text: &str) {
        let (session, stream) = (session(user), self.streams[user]);
        self.harness.send(2, session, stream, &[text]);
    }

    pub(super) fn available(&mut self, user: usize) {
        self.send(
            user,
            &format!(
                "<presence from='{}'><show>chat</show></presence>",
                full(user)
            ),
        );
    }

    pub(super) fn presence(&mut self, user: usize, to: &str, kind: &str) {
        let kind = match kind {
            "" => String::new(),
            kind => format!(" type='{kind}'"),
        };
        self.send(
            user,
            &format!(
                "<presence from='{}' to='{to}'{kind}><status>s</status></presence>",
                full(user)
            ),
        );
    }

    fn bot(&mut self, to: &str, kind: &str) {
        let text = format!("<presence from='{BOT}/x' to='{to}' type='{kind}'/>");
        self.harness.send(1, BRIDGE, self.bridge, &[&text]);
    }

    /// Returns, in short form, what a session received since the last call, and confirms it.
    fn got(&mut self, id: u128) -> Vec<String> {
        let found = self.harness.session(id).queue.after(0);
        let found: Vec<String> = found.map(told).collect();
        let end = self.harness.session(id).queue.end();
        match id {
            BRIDGE => self.harness.acknowledge(1, id, self.bridge, end),
            id => self
                .harness
                .acknowledge(2, id, self.streams[id as usize - 1], end),
        }
        found
    }

    pub(super) fn heard(&mut self, user: usize) -> Vec<String> {
        self.got(session(user))
    }

    pub(super) fn request(&mut self, user: usize, kind: &str, query: &str) -> String {
        self.requests += 1;
        let id = format!("q{}", self.requests);
        let text = format!(
            "<iq from='{}' to='{}' id='{id}' type='{kind}'><query xmlns='jabber:iq:roster'>{query}</query></iq>",
            full(user),
            bare(user)
        );
        self.send(user, &text);
        id
    }

    /// The contact list as the client gets it.
    fn roster(&mut self, user: usize) -> Vec<String> {
        let id = self.request(user, "get", "");
        let waiting = self.harness.session(session(user)).queue.after(0);
        let answer = waiting
            .map(text)
            .find(|text| text.contains(&format!("id='{id}'")))
            .expect("an answer");
        self.heard(user);
        answer
            .split("<item ")
            .skip(1)
            .map(|item| item.split("</item>").next().unwrap_or_default().to_owned())
            .collect()
    }
}

pub(super) fn bind(user: &str, session: u128) -> Command<'_> {
    bind_by(1, user, session)
}

fn bind_by(generation: u32, user: &str, session: u128) -> Command<'_> {
    Command::BindResource {
        session: id(session),
        username: user,
        generation,
        resource: "r",
        on_conflict: OnConflict::Replace,
        max: 9,
    }
}

/// `kind from type`; for a roster push, the item.
fn told(item: &Item) -> String {
    let whole = text(item);
    let stanza = &item.stanza;
    match whole.split("<item ").nth(1) {
        Some(item) => format!("push {}", item.split(['>', '/']).next().unwrap_or_default()),
        None => {
            let kind = stanza.stanza_type().unwrap_or_default().into_owned();
            let from = stanza.from().unwrap_or_default().into_owned();
            format!("{} {from} {kind}", stanza.kind.as_str())
                .trim_end()
                .to_owned()
        }
    }
}

#[test]
fn rfc_6121_3_1_two_users_subscribe_to_each_other_and_end_it() {
    let mut fixture = Fixture::new();
    fixture.available(0);
    fixture.available(1);
    assert_eq!(fixture.heard(0), [format!("presence {}", full(0))]);
    assert_eq!(fixture.heard(1), [format!("presence {}", full(1))]);

    fixture.presence(0, &full(1), "subscribe");
    let asked = format!("push jid='{}' subscription='none' ask='subscribe'", bare(1));
    assert_eq!(fixture.heard(0), [asked]);
    assert_eq!(
        fixture.heard(1),
        [format!("presence {} subscribe", bare(0))]
    );

    fixture.presence(1, &bare(0), "subscribed");
    let pushed = format!("push jid='{}' subscription='from'", bare(0));
    assert_eq!(fixture.heard(1), [pushed]);
    assert_eq!(
        fixture.heard(0),
        [
            format!("presence {} subscribed", bare(1)),
            format!("push jid='{}' subscription='to'", bare(1)),
            format!("presence {}", full(1)),
        ]
    );
    // The users subscribe in the other direction too. After it, both see the presence of the other.
    fixture.presence(1, &bare(0), "subscribe");
    fixture.presence(0, &bare(1), "subscribed");
    fixture.heard(0);
    let heard = fixture.heard(1);
    assert_eq!(heard.last(), Some(&format!("presence {}", full(0))));
    assert_eq!(
        fixture.roster(0),
        [format!("jid='{}' subscription='both'>", bare(1))]
    );
    fixture.available(0);
    assert_eq!(fixture.heard(1), [format!("presence {}", full(0))]);

    // After the removal of a contact, both sides are told as RFC 6121, 2.5.2 says.
    fixture.heard(0);
    fixture.request(
        0,
        "set",
        &format!("<item jid='{}' subscription='remove'/>", bare(1)),
    );
    assert_eq!(
        fixture.heard(0),
        [
            format!("push jid='{}' subscription='remove'", bare(1)),
            format!("presence {} unavailable", full(1)),
            format!("iq {} result", bare(0)),
        ]
    );
    assert_eq!(
        fixture.heard(1),
        [
            format!("presence {} unsubscribe", bare(0)),
            format!("push jid='{}' subscription='to'", bare(0)),
            format!("presence {} unsubscribed", bare(0)),
            format!("push jid='{}' subscription='none'", bare(0)),
            format!("presence {} unavailable", full(0)),
        ]
    );
    assert_eq!(fixture.roster(0), [""; 0]);
    fixture.available(1);
    assert_eq!(fixture.heard(0), [""; 0], "nothing is shown any more");
}

#[test]
fn nobody_subscribes_to_itself_to_the_domain_or_to_another_domain() {
    let mut fixture = Fixture::new();
    for to in [bare(0), DOMAIN.to_owned(), "a@elsewhere.test".to_owned()] {
        fixture.presence(0, &to, "subscribe");
        assert_eq!(fixture.heard(0), [format!("presence {to} error")]);
    }
    assert_eq!(fixture.roster(0), [""; 0]);
}

#[test]
fn a_request_waits_for_a_user_who_is_away_and_nobody_sees_it_in_the_list() {
    let mut fixture = Fixture::new();
    fixture
        .harness
        .detach(2, session(1), fixture.streams[1], true);
    fixture.presence(0, &bare(1), "subscribe");
    fixture.presence(0, &bare(1), "subscribe");
    fixture.streams[1] = fixture.harness.propose(2, &bind("v", session(1)));
    assert_eq!(fixture.roster(1), [""; 0]);
    fixture.available(1);
    let waited = fixture.harness.session(session(1)).queue.after(0).last();
    let waited = text(waited.expect("the request"));
    assert!(
        waited.contains("<status>s</status>"),
        "it is whole (RFC 6121, 3.1.3): {waited}"
    );
    let router = &fixture.harness.router;
    assert_eq!(&restored(&snapshot(router)).expect("whole"), router);
    assert_eq!(
        fixture.heard(1),
        [
            format!("presence {}", full(1)),
            format!("presence {} subscribe", bare(0)),
        ]
    );
    // If the request is cancelled before it was answered, nothing is left of it.
    fixture.presence(0, &bare(1), "unsubscribe");
    fixture.heard(1);
    fixture.presence(1, &bare(0), "subscribed");
    assert_eq!(
        fixture.heard(1),
        [format!(
            "push jid='{}' subscription='none' approved='true'",
            bare(0)
        )],
        "nobody is subscribed"
    );
}

#[test]
fn of_a_request_that_is_too_long_to_be_kept_waits_that_there_is_one() {
    let mut fixture = Fixture::new();
    fixture
        .harness
        .detach(2, session(1), fixture.streams[1], true);
    let long = "x".repeat(REQUEST_BYTES);
    fixture.send(
        0,
        &format!(
            "<presence from='{}' to='{}' type='subscribe'><status>{long}</status></presence>",
            full(0),
            bare(1)
        ),
    );
    assert!(fixture.harness.router.persistent_bytes() < 1024);
    fixture.streams[1] = fixture.harness.propose(2, &bind("v", session(1)));
    fixture.available(1);
    let heard = fixture.heard(1);
    assert_eq!(
        heard.last(),
        Some(&format!("presence {} subscribe", bare(0)))
    );
    // After the answer nothing is left of the request.
    fixture.presence(1, &bare(0), "unsubscribed");
    assert!(testing::roster_items(fixture.harness.router.user("v").expect("v")).is_empty());
}

#[test]
fn an_address_below_a_bridge_is_a_contact_as_others_are() {
    let mut fixture = Fixture::new();
    fixture.available(0);
    fixture.heard(0);
    fixture.presence(0, BOT, "subscribe");
    assert_eq!(
        fixture.got(BRIDGE),
        [format!("presence {} subscribe", bare(0))]
    );
    fixture.bot(&bare(0), "subscribed");
    fixture.bot(&bare(0), "subscribe");
    assert_eq!(
        fixture.heard(0),
        [
            format!("push jid='{BOT}' subscription='none' ask='subscribe'"),
            format!("presence {BOT} subscribed"),
            format!("push jid='{BOT}' subscription='to'"),
            format!("presence {BOT} subscribe"),
        ]
    );
    fixture.presence(0, BOT, "subscribed");
    assert_eq!(
        fixture.got(BRIDGE),
        [
            format!("presence {} subscribed", bare(0)),
            format!("presence {}", full(0)),
        ]
    );
    fixture.bot(&bare(0), "probe");
    assert_eq!(fixture.got(BRIDGE), [format!("presence {}", full(0))]);
    // The stream ends. On the next one the client probes the bridge again.
    fixture
        .harness
        .detach(2, session(0), fixture.streams[0], true);
    assert_eq!(
        fixture.got(BRIDGE),
        [format!("presence {} unavailable", full(0))]
    );
    fixture.bot(&bare(0), "probe");
    assert_eq!(
        fixture.got(BRIDGE),
        [format!("presence {} unavailable", bare(0))]
    );
    fixture.streams[0] = fixture.harness.propose(2, &bind("u", session(0)));
    fixture.available(0);
    assert_eq!(
        fixture.got(BRIDGE),
        [
            format!("presence {}", full(0)),
            format!("presence {} probe", full(0)),
        ]
    );
}

#[test]
fn rfc_6121_4_3_a_client_that_probes_sees_only_what_it_is_subscribed_to() {
    let mut fixture = Fixture::new();
    for to in (1..=Level::CLIENT_PROBES.0).map(Level) {
        fixture.harness.propose(1, &Command::Raise { to });
    }
    let probe = |fixture: &mut Fixture, to: &str| {
        fixture.heard(0);
        fixture.presence(0, to, "probe");
        fixture.heard(0)
    };
    fixture.available(0);
    fixture.available(1);
    assert_eq!(probe(&mut fixture, &bare(1)), [""; 0]);
    assert_eq!(probe(&mut fixture, &format!("nobody@{DOMAIN}")), [""; 0]);

    fixture.presence(0, &bare(1), "subscribe");
    fixture.presence(1, &bare(0), "subscribed");
    assert_eq!(
        probe(&mut fixture, &bare(1)),
        [format!("presence {}", full(1))]
    );

    fixture
        .harness
        .detach(2, session(1), fixture.streams[1], true);
    assert_eq!(
        probe(&mut fixture, &bare(1)),
        [format!("presence {} unavailable", bare(1))]
    );
}

#[test]
fn a_probe_by_somebody_who_is_not_subscribed_shows_nothing() {
    let mut fixture = Fixture::new();
    fixture.available(0);
    for to in [bare(0), format!("nobody@{DOMAIN}")] {
        fixture.bot(&to, "probe");
        assert_eq!(fixture.got(BRIDGE), [format!("presence {to} unsubscribed")]);
    }
    fixture.bot(&format!("nobody@{DOMAIN}"), "subscribe");
    assert_eq!(
        fixture.got(BRIDGE),
        [format!("presence nobody@{DOMAIN} unsubscribed")]
    );
}

#[test]
fn rfc_6121_4_6_whoever_was_told_that_a_client_is_there_is_told_that_it_has_gone() {
    for by_itself in [true, false] {
        let mut fixture = Fixture::new();
        fixture.available(0);
        fixture.presence(0, &format!("{BOT}/room"), "");
        fixture.presence(0, &full(1), "");
        fixture.presence(0, &format!("{BOT}/left"), "");
        fixture.presence(0, &format!("{BOT}/left"), "unavailable");
        fixture.got(BRIDGE);
        fixture.heard(1);
        if by_itself {
            fixture.send(
                0,
                &format!("<presence from='{}' type='unavailable'/>", full(0)),
            );
        } else {
            fixture
                .harness
                .detach(2, session(0), fixture.streams[0], true);
        }
        let gone = format!("presence {} unavailable", full(0));
        assert_eq!(fixture.got(BRIDGE), std::slice::from_ref(&gone));
        assert_eq!(fixture.heard(1), [gone]);
    }
}

#[test]
fn rfc_6121_4_6_3_a_contact_that_was_told_before_the_others_is_told_of_the_end_once() {
    for available in [false, true] {
        let mut fixture = Fixture::new();
        fixture.available(1);
        fixture.presence(1, &bare(0), "subscribe");
        fixture.presence(0, &bare(1), "subscribed");
        fixture.heard(1);
        fixture.presence(0, &bare(1), "");
        if available {
            fixture.available(0);
        }
        fixture.heard(1);
        fixture
            .harness
            .detach(2, session(0), fixture.streams[0], true);
        let gone = format!("presence {} unavailable", full(0));
        assert_eq!(fixture.heard(1), [gone], "available: {available}");
    }
}

#[test]
fn a_session_that_may_be_resumed_stays_available() {
    let mut fixture = Fixture::new();
    fixture.available(0);
    fixture.presence(0, &full(1), "");
    fixture.harness.propose(
        2,
        &Command::Enable {
            session: id(session(0)),
            stream: fixture.streams[0],
            written: 0,
        },
    );
    fixture.heard(1);
    fixture
        .harness
        .detach(2, session(0), fixture.streams[0], false);
    assert_eq!(fixture.heard(1), [""; 0]);
    fixture.harness.expire(session(0), 1);
    assert_eq!(
        fixture.heard(1),
        [format!("presence {} unavailable", full(0))]
    );
}

#[test]
fn items_are_changed_by_the_user_alone_and_within_bounds() {
    let mut fixture = Fixture::new();
    fixture.request(
        0,
        "set",
        "<item jid='x@y.test' name='X'><group>g</group></item>",
    );
    assert_eq!(
        fixture.heard(0),
        [
            "push jid='x@y.test' subscription='none' name='X'".to_owned(),
            format!("iq {} result", bare(0)),
        ]
    );
    assert_eq!(
        fixture.roster(0),
        ["jid='x@y.test' subscription='none' name='X'><group>g</group>"]
    );
    for query in [
        format!("<item jid='{}'/>", bare(0)),
        "<item jid='nobody@y.test' subscription='remove'/>".to_owned(),
        String::new(),
    ] {
        fixture.request(0, "set", &query);
        assert_eq!(
            fixture.heard(0),
            [format!("iq {} error", bare(0))],
            "{query}"
        );
    }
    for number in 1..CONTACTS {
        fixture.request(0, "set", &format!("<item jid='c{number}@y.test'/>"));
        fixture.heard(0);
    }
    fixture.request(0, "set", "<item jid='more@y.test'/>");
    assert_eq!(fixture.heard(0), [format!("iq {} error", bare(0))]);
    let text = format!(
        "<iq from='{}' to='{}' id='o' type='get'><query xmlns='jabber:iq:roster'/></iq>",
        full(0),
        bare(1)
    );
    fixture.send(0, &text);
    assert_eq!(fixture.heard(0), [format!("iq {} error", bare(1))]);
    let router = &fixture.harness.router;
    let again = restored(&snapshot(router)).expect("whole");
    assert_eq!(&again, router);
    assert_eq!(again.digest(), router.digest());
}

#[test]
fn rfc_6121_3_4_an_approval_in_advance_answers_the_request_when_it_comes() {
    let mut fixture = Fixture::new();
    fixture.available(0);
    fixture.available(1);
    fixture.heard(0);
    fixture.heard(1);
    fixture.presence(0, &bare(1), "subscribed");
    assert_eq!(
        fixture.heard(0),
        [format!(
            "push jid='{}' subscription='none' approved='true'",
            bare(1)
        )]
    );
    assert_eq!(fixture.heard(1), [""; 0], "it is not told");
    // The second time there is nothing to approve.
    fixture.presence(0, &bare(1), "subscribed");
    assert_eq!(fixture.heard(0), [""; 0]);

    fixture.presence(1, &bare(0), "subscribe");
    assert_eq!(
        fixture.heard(0),
        [format!(
            "push jid='{}' subscription='from' approved='true'",
            bare(1)
        )],
        "the user is not asked"
    );
    assert_eq!(
        fixture.heard(1),
        [
            format!("push jid='{}' subscription='none' ask='subscribe'", bare(0)),
            format!("presence {} subscribed", bare(0)),
            format!("push jid='{}' subscription='to'", bare(0)),
            format!("presence {}", full(0)),
        ]
    );
    // The approval ends with the subscription. The next request is shown to the user again.
    fixture.presence(0, &bare(1), "unsubscribed");
    fixture.heard(0);
    fixture.heard(1);
    fixture.presence(1, &bare(0), "subscribe");
    assert_eq!(
        fixture.heard(0),
        [format!("presence {} subscribe", bare(1))]
    );
}

#[test]
fn an_approval_may_be_taken_back_and_is_good_for_addresses_below_a_bridge() {
    let mut fixture = Fixture::new();
    fixture.available(0);
    fixture.heard(0);
    fixture.presence(0, BOT, "subscribed");
    fixture.presence(0, BOT, "unsubscribed");
    assert_eq!(fixture.got(BRIDGE), [""; 0]);
    assert_eq!(
        fixture.heard(0),
        [
            format!("push jid='{BOT}' subscription='none' approved='true'"),
            format!("push jid='{BOT}' subscription='none'"),
        ]
    );
    fixture.presence(0, BOT, "subscribed");
    fixture.heard(0);
    fixture.bot(&bare(0), "subscribe");
    assert_eq!(
        fixture.heard(0),
        [format!(
            "push jid='{BOT}' subscription='from' approved='true'"
        )]
    );
    assert_eq!(
        fixture.got(BRIDGE),
        [
            format!("presence {} subscribed", bare(0)),
            format!("presence {}", full(0)),
        ]
    );
}

#[test]
fn a_user_who_is_removed_is_gone_for_contacts_too() {
    let mut fixture = Fixture::new();
    fixture.available(0);
    fixture.available(1);
    fixture.presence(0, &bare(1), "subscribe");
    fixture.presence(1, &bare(0), "subscribed");
    fixture.heard(0);
    fixture
        .harness
        .propose(1, &Command::RemoveUser { name: "v" });
    assert_eq!(
        fixture.heard(0),
        [
            format!("presence {} unavailable", full(1)),
            format!("presence {} unsubscribed", bare(1)),
            format!("push jid='{}' subscription='none'", bare(1)),
        ]
    );
}

#[test]
fn whoever_gets_the_name_of_a_removed_user_is_shown_nobody() {
    let mut fixture = Fixture::new();
    fixture.available(0);
    fixture.available(1);
    for (from, to) in [(0, 1), (1, 0)] {
        fixture.presence(from, &bare(to), "subscribe");
        fixture.presence(to, &bare(from), "subscribed");
    }
    let harness = &mut fixture.harness;
    harness.propose(1, &Command::RemoveUser { name: "v" });
    harness.propose(
        1,
        &Command::PutUser {
            name: "v",
            expected: 0,
            sealed: b"sealed",
            max_users: 9,
        },
    );
    fixture.streams[1] = fixture.harness.propose(2, &bind_by(2, "v", session(1)));
    assert_eq!(fixture.roster(1), [""; 0]);
    fixture.available(1);
    fixture.heard(1);
    fixture.send(0, "<presence><show>away</show></presence>");
    assert_eq!(fixture.heard(1), [""; 0]);
}

#[test]
fn where_there_is_no_room_subscriptions_end_and_clients_are_there_without_a_word() {
    let mut fixture = Fixture::with_limits(Limits {
        state_bytes: 8 << 10,
        ..Limits::default()
    });
    fixture.presence(0, &bare(1), "subscribe");
    fixture.presence(1, &bare(0), "subscribed");
    fixture.available(0);
    let long = format!(
        "<presence from='{}'><status>{}</status></presence>",
        full(1),
        "s".repeat(1800)
    );
    fixture.send(1, &long);
    fixture.heard(0);
    fixture.request(0, "set", "<item jid='more@y.test'/>");
    assert_eq!(fixture.heard(0), [format!("iq {} error", bare(0))]);

    // The address of directed presence would have to be stored too.
    fixture.presence(0, &format!("{BOT}/room"), "");
    assert_eq!(fixture.heard(0), [format!("presence {BOT}/room error")]);

    // A long presence is sent to clients that are available, but is not stored for later ones.
    fixture.send(0, &long.replace(&full(1), &full(0)));
    let presence = |fixture: &Fixture| {
        let presence = testing::stored_presence(fixture.harness.session(session(0)));
        presence.expect("it is there").bytes.len()
    };
    assert!(fixture.harness.queue(session(0))[0].len() > 1800);
    assert!(presence(&fixture) < 100);

    fixture.heard(0);
    fixture.presence(1, &bare(0), "unsubscribed");
    assert_eq!(
        fixture.heard(0),
        [
            format!("presence {} unsubscribed", bare(1)),
            format!("push jid='{}' subscription='none'", bare(1)),
            format!("presence {} unavailable", full(1)),
        ]
    );
    assert_eq!(
        fixture.roster(1),
        [format!("jid='{}' subscription='none'>", bare(0))]
    );
}

#[test]
fn strangers_who_ask_leave_room_for_contacts() {
    let mut fixture = Fixture::new();
    fixture.available(0);
    fixture.heard(0);
    for number in 0..=STRANGERS {
        let ask = format!(
            "<presence from='b{number}@a.{DOMAIN}' to='{}' type='subscribe'/>",
            bare(0)
        );
        fixture.harness.send(1, BRIDGE, fixture.bridge, &[&ask]);
        assert_eq!(fixture.heard(0).len(), usize::from(number < STRANGERS));
    }
    // A request that is answered frees its space.
    fixture.presence(0, &format!("b0@a.{DOMAIN}"), "unsubscribed");
    fixture.heard(0);
    fixture.bot(&bare(0), "subscribe");
    assert_eq!(fixture.heard(0), [format!("presence {BOT} subscribe")]);
}

/// Sets contacts of about `bytes` each until one is refused. Returns how many were accepted.
fn fill(fixture: &mut Fixture, bytes: usize) -> usize {
    for number in 0.. {
        // The list counts with its escapes, as it is sent.
        let group = "&amp;".repeat(bytes / 10) + &"g".repeat(bytes / 2);
        let item = format!("<item jid='c{number}@y.test'><group>{group}</group></item>");
        fixture.request(0, "set", &item);
        if fixture.heard(0) == [format!("iq {} error", bare(0))] {
            return number;
        }
    }
    unreachable!()
}

#[test]
fn a_list_is_bounded_as_the_text_that_is_sent() {
    let mut fixture = Fixture::new();
    let taken = fill(&mut fixture, 1000);
    let room = LIST_BYTES as usize;
    assert!((room / 1100..=room / 1000).contains(&taken), "{taken}");
    fixture.request(0, "get", "");
    let queue = &fixture.harness.session(session(0)).queue;
    let list = queue.after(0).last().expect("the list").stanza.bytes.len();
    assert!(room - 1100 < list && list < room + 512, "{list}");
    fixture.heard(0);

    // The actions of others need no space, and the user can free some.
    fixture.available(0);
    fixture.heard(0);
    fixture.presence(1, &bare(0), "subscribe");
    assert_eq!(fixture.heard(0).len(), 1);
    let filler = "g".repeat(1000);
    while {
        let number = fixture.requests;
        let item = format!("<item jid='f{number}@y.test' name='{}'/>", &filler[..8]);
        fixture.request(0, "set", &item);
        fixture.heard(0) != [format!("iq {} error", bare(0))]
    } {}
    let ledger = fixture.harness.router.ledger();
    let long = format!("{}@a.example.test", "l".repeat(100));
    fixture.presence(0, &long, "subscribe");
    assert_eq!(fixture.heard(0), [format!("presence {long} error")]);
    assert_eq!(fixture.harness.router.ledger().bounced, ledger.bounced + 1);
    fixture.request(0, "set", "<item jid='c0@y.test'/>");
    assert_eq!(fixture.heard(0).len(), 2, "less than before");
    fixture.presence(0, &long, "subscribe");
    assert_eq!(fixture.heard(0).len(), 1, "it is in the list now");
}

#[test]
fn a_longer_list_of_a_snapshot_is_shown_and_grows_no_more() {
    let mut fixture = Fixture::new();
    let contact = |router: &mut Router, jid: &str, name: usize| {
        let mut contact = Contact::default();
        contact.name = "n".repeat(name);
        contact.listed = true;
        testing::add_contact(router, BareJid::of(&bare(0)).expect("bare"), jid, contact);
    };
    for number in 0..200 {
        contact(
            &mut fixture.harness.router,
            &format!("c{number}@y.test"),
            1000,
        );
    }
    let mut router = restored(&snapshot(&fixture.harness.router)).expect("whole");
    assert_eq!(router, fixture.harness.router);
    let mut apply = |number: u64, query: &str, kind: &str| {
        let text = format!(
            "<iq from='{}' to='{}' id='{number}' type='{kind}'><query xmlns='jabber:iq:roster'>{query}</query></iq>",
            full(0),
            bare(0)
        );
        let mut batch = BatchBuilder::new(0, 64);
        let header = fixture
            .harness
            .header(2, fixture.harness.next_request(2) + number, 1);
        batch.chunk(header, &pack(id(session(0)), fixture.streams[0], &[&text]));
        let index = fixture.harness.index + 1 + number;
        router
            .apply(index, &batch.finish(), &mut Vec::new())
            .expect("readable");
        let queue = &router.session(id(session(0))).expect("there").queue;
        text_of_last(queue)
    };
    assert!(apply(0, "", "get").len() > 200_000);
    assert!(apply(1, "<item jid='more@y.test'/>", "set").contains("resource-constraint"));
    assert!(apply(2, "<item jid='c1@y.test' name='n'/>", "set").contains("type='result'"));
}

fn text_of_last(queue: &Queue) -> String {
    queue.after(0).last().map(text).unwrap_or_default()
}

#[test]
fn a_list_is_not_written_for_a_queue_that_cannot_take_it() {
    let mut fixture = Fixture::with_limits(Limits {
        queue_bytes: 256 << 10,
        ..Limits::default()
    });
    fill(&mut fixture, 1000);
    let got: Vec<String> = (0..6)
        .map(|_| {
            fixture.request(0, "get", "");
            text_of_last(&fixture.harness.session(session(0)).queue)
        })
        .collect();
    let lists = got.iter().filter(|text| text.len() > 100_000).count();
    assert_eq!(lists, 3, "twice the bytes of a queue are for answers");
    for text in &got[3..] {
        assert!(text.contains("resource-constraint"), "{text}");
    }
}
