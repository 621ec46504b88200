//! Versions of contact lists, as clients request and get them.

use super::*;
use xmpp_core::router::testing::PUSHES;

impl Fixture {
    /// The answer to a client that requests the list with a version. Returns the `ver` of the
    /// answer, if it contains a list, and its items; then the roster pushes, each with its version.
    fn ask(&mut self, user: usize, ver: &str) -> (Option<String>, Vec<String>, Vec<[String; 2]>) {
        self.heard(user);
        self.requests += 1;
        let text = format!(
            "<iq from='{}' to='{}' id='v' type='get'><query xmlns='jabber:iq:roster' ver='{ver}'/></iq>",
            full(user),
            bare(user)
        );
        self.send(user, &text);
        let queue = &self.harness.session(session(user)).queue;
        let came: Vec<String> = queue.after(0).map(self::text).collect();
        let (answer, pushes) = came.split_first().expect("an answer");
        assert!(answer.contains("type='result'"), "{answer}");
        let names = |text: &String| {
            let items = text.split("<item jid='").skip(1);
            items.map(|item| until(item, "'")).collect::<Vec<_>>()
        };
        let pushed = pushes.iter().map(|push| {
            assert!(push.contains("type='set'"), "{push}");
            [version(push).expect("a version"), names(push).concat()]
        });
        let answers = (version(answer), names(answer), pushed.collect());
        self.heard(user);
        answers
    }

    fn set(&mut self, user: usize, item: &str) {
        self.request(user, "set", item);
        self.heard(user);
    }
}

fn until(text: &str, end: &str) -> String {
    text.split(end).next().unwrap_or_default().to_owned()
}

fn version(stanza: &str) -> Option<String> {
    Some(until(stanza.split(" ver='").nth(1)?, "'"))
}

#[test]
fn rfc_6121_2_6_a_client_that_kept_its_list_is_told_what_changed_since() {
    let mut fixture = Fixture::new();
    let (first, items, _) = fixture.ask(0, "");
    let first = first.expect("a version");
    assert_eq!(items, [""; 0]);
    assert_eq!(fixture.ask(0, &first), (None, vec![], vec![]));

    for name in ["a", "b", "c"] {
        fixture.set(0, &format!("<item jid='{name}@y.test'/>"));
    }
    fixture.set(0, "<item jid='a@y.test' name='A'/>");
    let (none, _, pushed) = fixture.ask(0, &first);
    assert_eq!(none, None, "it is not sent whole");
    let [b, c, a] = &pushed[..] else {
        panic!("{pushed:?}");
    };
    assert_eq!([&b[1], &c[1], &a[1]], ["b@y.test", "c@y.test", "a@y.test"]);
    // Each push carries a version from which the client can continue, even if it gets no further
    // pushes.
    assert_eq!(fixture.ask(0, &b[0]).2, [c.clone(), a.clone()]);
    assert_eq!(fixture.ask(0, &a[0]), (None, vec![], vec![]));

    // No version of the list contains a removal, so a client that missed one gets the whole list.
    let known = a[0].clone();
    fixture.set(0, "<item jid='b@y.test' subscription='remove'/>");
    let (version, items, pushed) = fixture.ask(0, &known);
    assert_eq!((items.len(), pushed.len()), (2, 0));
    let version = version.expect("a list");
    assert_eq!(fixture.ask(0, &version), (None, vec![], vec![]));
    // So does a client with an unknown or a future version.
    for other in [
        "ver7".to_owned(),
        format!("{version}0"),
        version.replace("cluster", "other"),
    ] {
        assert_eq!(fixture.ask(0, &other).0.as_ref(), Some(&version), "{other}");
    }
    let router = &fixture.harness.router;
    assert_eq!(&restored(&snapshot(router)).expect("whole"), router);
}

#[test]
fn whoever_missed_many_changes_gets_the_list() {
    let mut fixture = Fixture::new();
    let (known, _, _) = fixture.ask(0, "");
    let known = known.expect("a version");
    for number in 0..PUSHES {
        fixture.set(0, &format!("<item jid='c{number}@y.test'/>"));
    }
    assert_eq!(fixture.ask(0, &known).2.len(), PUSHES);
    fixture.set(0, "<item jid='more@y.test'/>");
    let (version, items, pushed) = fixture.ask(0, &known);
    assert!(version.is_some());
    assert_eq!((items.len(), pushed.len()), (PUSHES + 1, 0));
}

#[test]
fn a_list_of_a_user_who_had_the_name_before_is_no_older_version_of_it() {
    let mut fixture = Fixture::new();
    fixture.set(0, "<item jid='old@y.test'/>");
    let (known, _, _) = fixture.ask(0, "");
    fixture
        .harness
        .propose(1, &Command::RemoveUser { name: "u" });
    fixture.harness.propose(
        1,
        &Command::PutUser {
            name: "u",
            expected: 0,
            sealed: b"sealed",
            max_users: 9,
        },
    );
    let mut again = bind("u", session(0));
    if let Command::BindResource { generation, .. } = &mut again {
        *generation = 2;
    }
    fixture.streams[0] = fixture.harness.propose(2, &again);
    fixture.set(0, "<item jid='new@y.test'/>");
    let (version, items, pushed) = fixture.ask(0, &known.expect("a version"));
    assert!(version.is_some());
    assert_eq!(items, ["new@y.test"]);
    assert_eq!(pushed, [[""; 2]; 0]);
}

#[test]
fn a_client_that_could_not_be_told_a_change_learns_of_it_when_it_asks_again() {
    let mut fixture = Fixture::with_limits(Limits {
        queue_stanzas: 4,
        ..Limits::default()
    });
    // Each change causes a push and a result. There is space for eight.
    for number in 0..6 {
        fixture.request(0, "set", &format!("<item jid='c{number}@y.test'/>"));
    }
    let queue = &fixture.harness.session(session(0)).queue;
    let told: Vec<String> = queue.after(0).map(text).collect();
    let mut pushes = told.iter().filter_map(|text| version(text));
    let last = pushes.next_back().expect("pushes");
    fixture.heard(0);
    fixture.request(0, "set", "<item jid='more@y.test'/>");
    assert_eq!(
        fixture.heard(0),
        [format!("iq {} result", bare(0))],
        "a further push would hide that one is missing"
    );
    let (none, _, pushed) = fixture.ask(0, &last);
    assert_eq!(none, None);
    let names: Vec<&str> = pushed.iter().map(|[_, name]| name.as_str()).collect();
    assert_eq!(names, ["c4@y.test", "c5@y.test", "more@y.test"]);
    fixture.request(0, "set", "<item jid='last@y.test'/>");
    assert_eq!(fixture.heard(0).len(), 2, "it is told again");
}
