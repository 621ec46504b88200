//! Owners configure and destroy rooms (XEP-0045, 10).

use super::*;

#[test]
fn the_form_says_what_was_submitted() {
    let get = format!("<query xmlns='{}'/>", ns::MUC_OWNER);
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    assert_eq!(fixture.answer("bob", "get", ROOM, &get), "forbidden");
    for (name, value) in [
        ("roomname", "A &lt;b&gt;"),
        ("roomdesc", "d"),
        ("roomsecret", "s"),
        ("passwordprotectedroom", "1"),
        ("maxusers", "5"),
        ("whois", "anyone"),
        ("persistentroom", "1"),
        ("publicroom", "0"),
        ("membersonly", "1"),
        ("moderatedroom", "1"),
        ("changesubject", "1"),
        ("allowinvites", "1"),
        ("enablelogging", "1"),
        ("allowpm", "moderators"),
        ("presencebroadcast", "moderator"),
    ] {
        let set = |form: &str| form.contains(&format!("<value>{value}</value></field>"));
        let field = |form: &str| {
            let start = form.find(&format!("muc#roomconfig_{name}'")).expect(name);
            let end = form[start..].find("</field>").expect("an end");
            form[start..start + end + 8].to_owned()
        };
        let before = field(&fixture.answer("ann", "get", ROOM, &get));
        assert_eq!(fixture.configure("ann", &[(name, value)]), "", "{name}");
        let after = field(&fixture.answer("ann", "get", ROOM, &get));
        let options = after.replace("</value><option", "</value></field><option");
        assert!(set(&options), "{name}: {after}");
        assert!(
            before != after || name == "passwordprotectedroom",
            "{name}: {after}"
        );
    }
}

#[test]
fn a_form_that_cannot_be_read_changes_nothing() {
    let mut fixture = Fixture::with_room(&["ann"]);
    let before = fixture.room().clone();
    for field in [
        ("maxusers", "many"),
        ("whois", "nobody"),
        ("membersonly", "maybe"),
        ("passwordprotectedroom", "1"),
        ("allowpm", "friends"),
        ("presencebroadcast", "friends"),
        ("roomname", &"x".repeat(1024)),
    ] {
        let fields = [("persistentroom", "1"), field];
        assert_eq!(
            fixture.configure("ann", &fields),
            "not-acceptable",
            "{field:?}"
        );
    }
    for payload in [
        "",
        "<x xmlns='jabber:x:data'/>",
        "<x xmlns='other' type='submit'/>",
    ] {
        let query = format!("<query xmlns='{}'>{payload}</query>", ns::MUC_OWNER);
        assert_eq!(
            fixture.answer("ann", "set", ROOM, &query),
            "bad-request",
            "{payload}"
        );
    }
    assert_eq!(*fixture.room(), before);
}

#[test]
fn xep_0045_10_2_1_occupants_are_told_what_was_configured() {
    for (field, expected) in [
        (("roomname", "x"), "room:  104"),
        (("enablelogging", "1"), "room:  170"),
        (("whois", "anyone"), "room:  172"),
    ] {
        let mut fixture = Fixture::with_room(&["ann", "bob"]);
        fixture.configure("ann", &[field]);
        assert_eq!(fixture.heard("bob"), [expected]);
        fixture.configure("ann", &[field]);
        assert_eq!(fixture.heard("bob"), [""; 0], "nothing changed");
    }
}

#[test]
fn xep_0045_10_9_an_owner_destroys_a_room() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    let destroy = format!(
        "<query xmlns='{}'><destroy jid='tea@{ROOMS}'><reason>a &amp; b</reason></destroy></query>",
        ns::MUC_OWNER
    );
    assert_eq!(fixture.answer("bob", "set", ROOM, &destroy), "forbidden");
    assert_eq!(fixture.answer("ann", "set", ROOM, &destroy), "");
    let got = fixture.harness.queue(session("bob"));
    let end = format!("<destroy jid='tea@{ROOMS}'><reason>a &amp; b</reason></destroy>");
    assert!(got[0].contains(&end), "{}", got[0]);
    assert_eq!(fixture.heard("bob"), ["-bob none none 110"]);
    assert_eq!(fixture.harness.router.rooms().count(), 0);
}

#[test]
fn the_end_of_a_room_names_nothing_that_its_owner_left_out() {
    let destroy = |content: &str| format!("<query xmlns='{}'>{content}</query>", ns::MUC_OWNER);
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    let bad = destroy("<destroy jid='a b@'/>");
    assert_eq!(fixture.answer("ann", "set", ROOM, &bad), "jid-malformed");
    // Clients refuse to read an empty address.
    let plain = destroy("<destroy jid=''><reason>late</reason></destroy>");
    assert_eq!(fixture.answer("ann", "set", ROOM, &plain), "");
    let got = fixture.harness.queue(session("bob"));
    let end = "<destroy><reason>late</reason></destroy>";
    assert!(got[0].contains(end), "{}", got[0]);
}

#[test]
fn xep_0045_10_1_3_a_creator_who_cancels_gets_no_room() {
    let cancel = format!(
        "<query xmlns='{}'><x xmlns='jabber:x:data' type='cancel'/></query>",
        ns::MUC_OWNER
    );
    let mut fixture = Fixture::new();
    fixture.enter("ann");
    assert_eq!(fixture.answer("ann", "set", ROOM, &cancel), "");
    assert_eq!(fixture.harness.router.rooms().count(), 0);
    let mut fixture = Fixture::with_room(&["ann"]);
    assert_eq!(fixture.answer("ann", "set", ROOM, &cancel), "");
    assert_eq!(fixture.harness.router.rooms().count(), 1);
}

#[test]
fn only_owners_enter_a_room_that_is_not_configured_yet() {
    let mut fixture = Fixture::new();
    fixture.enter("ann");
    fixture.administrate("ann", "<item affiliation='owner' jid='bob@example.test'/>");
    fixture.enter("bob");
    fixture.enter("cat");
    assert!(fixture.room().occupants.keys().eq(["ann", "bob"]));
}

#[test]
fn the_form_has_the_labels_of_xep_0045_from_level_6() {
    let get = format!("<query xmlns='{}'/>", ns::MUC_OWNER);
    for (level, labels) in [
        (
            Level(5),
            [
                "Most occupants",
                "All who may speak",
                "Moderators",
                "Others who may speak",
                "Visitors",
            ],
        ),
        (
            Level(6),
            [
                "Maximum Number of Occupants",
                "Anyone with Voice",
                "Moderators Only",
                "Participant",
                "Visitor",
            ],
        ),
    ] {
        let mut fixture = Fixture::with_room(&["ann"]).at_level(level);
        let form = fixture.answer("ann", "get", ROOM, &get);
        for label in labels {
            assert!(form.contains(&format!("label='{label}'")), "{form}");
        }
    }
}

#[test]
fn other_forms_have_the_labels_of_xep_0045_from_level_6() {
    for (level, namespace, label) in [
        (Level(5), ns::DISCO_INFO, "All may change the subject"),
        (Level(6), ns::DISCO_INFO, "Subject can be modified"),
        (Level(5), "jabber:iq:register", "Nick"),
        (Level(6), "jabber:iq:register", "Desired Nickname"),
    ] {
        let mut fixture = Fixture::with_room(&["ann"]).at_level(level);
        let form = fixture.answer("ann", "get", ROOM, &format!("<query xmlns='{namespace}'/>"));
        assert!(form.contains(&format!("label='{label}'")), "{form}");
    }
}
