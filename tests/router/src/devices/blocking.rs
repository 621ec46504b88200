//! Blocked addresses (XEP-0191).

use super::*;
use xmpp_core::router::testing::BLOCKED;

fn request(name: &str, addresses: &[&str]) -> String {
    let items = addresses.iter().map(|jid| format!("<item jid='{jid}'/>"));
    let items: String = items.collect();
    format!("<{name} xmlns='urn:xmpp:blocking'>{items}</{name}>")
}

impl Fixture {
    fn set(&mut self, client: Client, name: &str, addresses: &[&str]) {
        let answer = self.ask(client, "set", &request(name, addresses));
        assert!(answer.contains("type='result'"), "{answer}");
    }

    /// Makes two users see each other.
    fn befriend(&mut self, one: Client, other: Client) {
        for (one, other) in [(one, other), (other, one)] {
            self.send(
                one,
                &format!("<presence to='{}' type='subscribe'/>", other.bare()),
            );
            self.send(
                other,
                &format!("<presence to='{}' type='subscribed'/>", one.bare()),
            );
        }
        self.got(one);
        self.got(other);
    }
}

#[test]
fn xep_0191_3_2_to_3_5_the_list_is_read_and_changed_and_other_clients_are_told() {
    let mut fixture = Fixture::new();
    let (one, two, third) = (
        fixture.client("u", "one"),
        fixture.client("u", "two"),
        fixture.client("u", "third"),
    );
    let list = |fixture: &mut Fixture, client| {
        let answer = fixture.ask(client, "get", "<blocklist xmlns='urn:xmpp:blocking'/>");
        let (_, list) = answer.split_once("<blocklist ").expect("a list");
        let items = list.split("jid='").skip(1);
        let items = items.map(|item| item.split('\'').next().unwrap_or_default().to_owned());
        items.collect::<Vec<String>>()
    };
    assert_eq!(list(&mut fixture, one), [""; 0]);
    assert_eq!(list(&mut fixture, two), [""; 0]);
    for client in [one, two, third] {
        fixture.got(client);
    }
    for (name, addresses, left) in [
        (
            "block",
            &["v@example.test", "a@b/c"][..],
            &["a@b/c", "v@example.test"][..],
        ),
        ("block", &["v@example.test"], &["a@b/c", "v@example.test"]),
        ("unblock", &["v@example.test", "other"], &["a@b/c"]),
        ("block", &["x.test"], &["a@b/c", "x.test"]),
        ("unblock", &[], &[]),
    ] {
        fixture.set(one, name, addresses);
        let mut sorted = addresses.to_vec();
        sorted.sort_unstable();
        let change = request(name, &sorted);
        for client in [one, two] {
            let told = fixture.got(client);
            let push = told.first().expect("a push");
            assert!(
                push.contains(" type='set'>") && push.contains(&change),
                "{push}"
            );
        }
        assert_eq!(fixture.got(third), [""; 0], "it did not request the list");
        assert_eq!(list(&mut fixture, one), left);
        fixture.got(one);
        fixture.survives_a_snapshot();
    }
    assert_eq!(fixture.harness.router.persistent_bytes(), 0);
}

#[test]
fn xep_0191_3_3_nothing_passes_between_a_user_and_a_blocked_address() {
    for (name, blocked, free) in [
        (
            "bridge",
            format!("bot@a.{DOMAIN}"),
            format!("other@a.{DOMAIN}"),
        ),
        ("domain", format!("a.{DOMAIN}"), format!("b.{DOMAIN}")),
    ] {
        let mut fixture = Fixture::new();
        let client = fixture.present("u", "r", 0);
        fixture.set(client, "block", &[&blocked]);
        fixture.got(client);
        let from = format!("bot@a.{DOMAIN}/x");
        for (text, answer) in [
            (
                "<message id='1'><body>b</body></message>",
                Some("1!service-unavailable"),
            ),
            ("<message id='2' type='error'/>", None),
            (
                "<iq id='3' type='get'><q xmlns='q'/></iq>",
                Some("3!service-unavailable"),
            ),
            ("<iq id='4' type='result'/>", None),
            ("<presence id='5'/>", None),
            ("<presence id='6' type='subscribe'/>", None),
            ("<presence id='7' type='probe'/>", None),
        ] {
            for to in [client.bare(), client.full()] {
                let text = text.replacen(" id", &format!(" from='{from}' to='{to}' id"), 1);
                fixture.harness.send(1, BRIDGE, fixture.bridge, &[&text]);
                let got = fixture.harness.waiting(BRIDGE);
                assert_eq!(got.first().map(String::as_str), answer, "{name}: {text}");
                let end = fixture.harness.session(BRIDGE).queue.end();
                fixture.harness.acknowledge(1, BRIDGE, fixture.bridge, end);
                assert_eq!(fixture.got(client), [""; 0], "{name}: {text}");
            }
        }
        for (text, refused) in [
            ("<message id='1'/>", true),
            ("<iq id='2' type='get'><q xmlns='q'/></iq>", true),
            ("<presence id='3'/>", true),
            ("<presence id='4' type='subscribe'/>", true),
            ("<iq id='5' type='result'/>", false),
        ] {
            let text = text.replacen(" id", &format!(" to='{from}' id"), 1);
            fixture.send(client, &text);
            let got = fixture.got(client);
            assert_eq!(got.len(), usize::from(refused), "{text}");
            let error = "<error type='cancel'><not-acceptable xmlns='urn:ietf:params:xml:ns:xmpp-stanzas'/>\
                         <blocked xmlns='urn:xmpp:blocking:errors'/></error>";
            assert!(got.iter().all(|text| text.contains(error)), "{got:?}");
            assert_eq!(fixture.harness.waiting(BRIDGE), [""; 0], "{text}");
        }
        let other = format!("<message to='{free}' id='6'/>");
        fixture.send(client, &other);
        assert!(
            !fixture.got(client).concat().contains("<blocked "),
            "{free}"
        );
    }
}

#[test]
fn xep_0191_3_3_and_3_4_a_blocked_contact_sees_the_user_go_and_come_back() {
    let mut fixture = Fixture::new();
    let (user, contact) = (fixture.present("u", "r", 0), fixture.present("v", "r", 0));
    fixture.befriend(user, contact);
    let seen = |fixture: &mut Fixture, by: Client, of: Client| {
        let of = format!("from='{}", of.bare());
        let got = fixture.got(by).into_iter();
        let got = got.filter(|text| text.starts_with("<presence ") && text.contains(&of));
        got.map(|text| !text.contains("type='unavailable'"))
            .collect::<Vec<bool>>()
    };
    fixture.set(user, "block", &[&contact.bare()]);
    assert_eq!(seen(&mut fixture, contact, user), [false]);
    for (one, other) in [(user, contact), (contact, user)] {
        fixture.available(one, 3);
        assert_eq!(seen(&mut fixture, other, one), [false; 0]);
    }
    // A new client of either sees nothing of the other.
    for (name, other) in [("u", contact), ("v", user)] {
        let new = fixture.client(name, "new");
        fixture.available(new, 0);
        assert_eq!(seen(&mut fixture, new, other), [false; 0]);
        fixture.harness.detach(2, new.session, new.stream, true);
    }
    fixture.got(user);
    fixture.got(contact);
    fixture.set(user, "unblock", &[]);
    assert_eq!(seen(&mut fixture, contact, user), [true]);
    assert_eq!(seen(&mut fixture, user, contact), [true]);
    // A contact that went while it was blocked is shown to be gone.
    fixture.set(user, "block", &[&contact.bare()]);
    fixture.send(contact, "<presence type='unavailable'/>");
    fixture.got(user);
    fixture.set(user, "unblock", &[&contact.bare()]);
    assert_eq!(seen(&mut fixture, user, contact), [false]);
}

#[test]
fn whoever_got_directed_presence_sees_the_user_go_once() {
    let mut fixture = Fixture::new();
    let user = fixture.present("u", "r", 0);
    let room = format!("room@a.{DOMAIN}");
    fixture.send(user, &format!("<presence to='{room}/nick'/>"));
    fixture.set(user, "block", &[&room]);
    let got = fixture.harness.queue(BRIDGE);
    assert_eq!(got.len(), 2, "{got:?}");
    assert!(got[1].contains("type='unavailable'"), "{got:?}");
    fixture.send(user, "<presence type='unavailable'/>");
    assert_eq!(fixture.harness.queue(BRIDGE).len(), 2);
}

#[test]
fn nobody_is_locked_out_by_a_list() {
    let mut fixture = Fixture::new();
    let (one, two) = (
        fixture.present("u", "one", 0),
        fixture.present("u", "two", 0),
    );
    let other = fixture.present("v", "r", 0);
    for (addresses, condition) in [
        (&[][..], "bad-request"),
        (&["u@example.test"], "not-allowed"),
        (&["@"], "bad-request"),
    ] {
        let answer = fixture.ask(one, "set", &request("block", addresses));
        assert!(answer.contains(&format!("<{condition} ")), "{answer}");
    }
    // The domain of the server stands for all users but the own one, and not for the server.
    fixture.set(one, "block", &[DOMAIN]);
    let ping = "<ping xmlns='urn:xmpp:ping'/>";
    for to in [DOMAIN.to_owned(), one.bare()] {
        let answer = fixture.ask_at(one, &to, "get", ping);
        assert!(answer.contains("type='result'"), "{answer}");
    }
    fixture.got(two);
    fixture.send(one, &format!("<message to='{}'/>", two.full()));
    assert_eq!(fixture.got(two).len(), 1);
    fixture.send(other, &format!("<message to='{}' id='1'/>", one.full()));
    assert_eq!(
        fixture.harness.waiting(other.session),
        ["1!service-unavailable"]
    );
}

#[test]
fn a_list_has_the_bounds_of_a_contact_list() {
    let mut fixture = Fixture::new();
    let client = fixture.client("u", "r");
    let addresses: Vec<String> = (0..=BLOCKED).map(|number| format!("{number}@x")).collect();
    let all: Vec<&str> = addresses.iter().map(String::as_str).collect();
    let full = "<resource-constraint ";
    let answer = fixture.ask(client, "set", &request("block", &all));
    assert!(answer.contains(full), "{answer}");
    fixture.set(client, "block", &all[1..]);
    fixture.set(client, "block", &all[1..3]);
    let answer = fixture.ask(client, "set", &request("block", &all[..1]));
    assert!(answer.contains(full), "{answer}");
    fixture.set(client, "unblock", &[]);
    let long = "x".repeat(1000);
    let long: Vec<String> = (0..200)
        .map(|number| format!("{number}@x/{long}"))
        .collect();
    let long: Vec<&str> = long.iter().map(String::as_str).collect();
    let answer = fixture.ask(client, "set", &request("block", &long));
    assert!(answer.contains(full), "{answer}");
    fixture
        .harness
        .propose(1, &Command::RemoveUser { name: "u" });
    assert_eq!(fixture.harness.router.persistent_bytes(), 0);
}
