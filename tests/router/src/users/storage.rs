//! What clients store at their server (XEP-0049).

use super::super::rooms::{Fixture, USERS};
use super::*;

const NOTES: &str = "<notes xmlns='urn:notes'><a/>x</notes>";

fn private(fixture: &mut Fixture, user: &str, kind: &str, content: &str) -> String {
    let query = format!("<query xmlns='{}'>{content}</query>", ns::PRIVATE);
    fixture.answer(user, kind, &format!("{user}@{DOMAIN}"), &query)
}

#[test]
fn xep_0049_a_user_reads_what_the_user_has_stored() {
    let mut fixture = Fixture::new();
    let rooms = "<storage xmlns='storage:bookmarks'><conference jid='a@b' autojoin='1'/></storage>";
    let ask = "<storage xmlns='storage:bookmarks'/>";
    let answer = |element: &str| format!("<query xmlns='{}'>{element}</query>", ns::PRIVATE);
    assert_eq!(private(&mut fixture, "ann", "get", ask), answer(ask));
    let before = fixture.harness.router.digest();
    assert_eq!(
        private(&mut fixture, "ann", "set", &format!("{rooms}{NOTES}")),
        ""
    );
    assert_ne!(fixture.harness.router.digest(), before);
    assert_eq!(private(&mut fixture, "ann", "get", ask), answer(rooms));
    assert_eq!(
        private(&mut fixture, "ann", "get", "<notes xmlns='urn:notes'/>"),
        answer(NOTES)
    );
    assert_eq!(private(&mut fixture, "bob", "get", ask), answer(ask));
    let again = restored(&snapshot(&fixture.harness.router)).expect("whole");
    assert_eq!(again, fixture.harness.router);
    assert_eq!(again.digest(), fixture.harness.router.digest());
    check(&again);
    fixture
        .harness
        .propose(1, &Command::RemoveUser { name: USERS[0] });
    check(&fixture.harness.router);
}

#[test]
fn what_cannot_be_stored_as_it_is_changes_nothing() {
    let mut fixture = Fixture::new();
    assert_eq!(private(&mut fixture, "ann", "set", NOTES), "");
    let before = fixture.harness.router.clone();
    let many: String = (0..100)
        .map(|number| format!("<a{number} xmlns='urn:a'/>"))
        .collect();
    let long = format!("{}{}", "x".repeat(128 << 10), NOTES);
    for (content, expected) in [
        (String::new(), "bad-request"),
        ("<a/>".to_owned(), "bad-request"),
        (format!("{NOTES}<a/>"), "bad-request"),
        (many, "resource-constraint"),
        (
            format!("<a xmlns='urn:a'>{long}</a>"),
            "resource-constraint",
        ),
    ] {
        assert_eq!(private(&mut fixture, "ann", "set", &content), expected);
    }
    let prefix = format!(
        "<query xmlns='{}' xmlns:p='urn:p'><a xmlns='b'><p:c/></a></query>",
        ns::PRIVATE
    );
    let own = format!("ann@{DOMAIN}");
    assert_eq!(fixture.answer("ann", "set", &own, &prefix), "bad-request");
    let user = |router: &Router| testing::private_xml(router.user("ann").expect("there"));
    assert_eq!(user(&fixture.harness.router), user(&before));
}

#[test]
fn many_small_elements_do_not_replace_a_large_one() {
    let mut fixture = Fixture::new();
    let large = format!("<a0 xmlns='urn:a'>{}</a0>", "x".repeat(100 << 10));
    assert_eq!(private(&mut fixture, "ann", "set", &large), "");
    let small = |count: usize| -> String {
        let elements = (0..count).map(|number| format!("<a{number} xmlns='urn:a'/>"));
        elements.collect()
    };
    let answer = private(&mut fixture, "ann", "set", &small(101));
    assert_eq!(answer, "resource-constraint");
    assert_eq!(private(&mut fixture, "ann", "set", &small(100)), "");
}
