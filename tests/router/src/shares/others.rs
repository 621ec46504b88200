//! Nobody is charged, or refused, for what others have done.

use super::*;

fn affiliate(jid: &str, affiliation: &str) -> String {
    let item = format!("<item jid='{jid}' affiliation='{affiliation}'/>");
    format!("type='set'><query xmlns='{}#admin'>{item}</query>", ns::MUC)
}

#[test]
fn an_old_room_with_several_owners_has_no_creator() {
    let mut cluster = Cluster::new(5, Limits::default());
    let eve = cluster.user("eve");
    cluster.open_hall(eve);
    assert_eq!(
        cluster.say(eve, "iq", ROOM, &affiliate("ann@example.test", "owner")),
        None
    );
    cluster.0.raise();
    assert!(
        cluster
            .0
            .router
            .rooms_created_by("ann@example.test")
            .is_empty()
    );
}

#[test]
fn invitations_of_a_member_leave_space_for_the_creator_who_can_always_ban() {
    let mut cluster = Cluster::with_budget("muc", 80_000);
    let [ann, eve] = ["ann", "eve"].map(|it| cluster.user(it));
    cluster.open_hall(ann);
    let fields = ["membersonly", "allowinvites"]
        .map(|it| format!("<field var='muc#roomconfig_{it}'><value>1</value></field>"));
    let form = format!(
        "type='set'><query xmlns='{}'><x xmlns='jabber:x:data' type='submit'>{}</x></query>",
        ns::MUC_OWNER,
        fields.concat()
    );
    for request in [form, affiliate("eve@example.test", "member")] {
        assert_eq!(cluster.say(ann, "iq", ROOM, &request), None);
    }
    assert_eq!(cluster.join(eve, ROOM), None);
    cluster.exhaust("one user", |it, number| {
        let invite = format!(
            "><x xmlns='{}'><invite to='{number:0900}@example.test'/></x>",
            ns::MUC_USER
        );
        it.say(eve, "message", ROOM, &invite)
            .filter(|it| it.contains("<resource-constraint"))
    });
    assert!(cluster.exhaust("one user", |it, _| it.create(ann)) > 0);
    assert_eq!(
        cluster.say(ann, "iq", ROOM, &affiliate("zoe@example.test", "outcast")),
        None
    );
}

#[test]
fn requests_of_strangers_leave_space_for_contacts() {
    let mut cluster = Cluster::with_budget("roster", 256 << 10);
    let bob = cluster.user("bob");
    let request = format!("type='subscribe'><status>{}</status>", "a".repeat(1800));
    for number in 0..30 {
        let stranger = cluster.user(&format!("u{number}"));
        cluster.say(stranger, "presence", "bob@example.test", &request);
    }
    let contact = "<query xmlns='jabber:iq:roster'><item jid='ann@example.test'/></query>";
    assert_eq!(cluster.ask_own(bob, contact), None);
}

#[test]
fn omemo_keys_exceed_the_daily_quota_by_a_mebibyte_at_most() {
    let mut cluster = Cluster::new(6, Limits::default());
    cluster.archive(Some(1000));
    cluster.0.propose(1, &pep::Command::Enable(true).into());
    let (ann, text) = (cluster.user("ann"), "a".repeat(30_000));
    let published = cluster.exhaust("daily quota", |it, number| {
        let item = format!("<publish node='urn:xmpp:omemo:2:bundles'><item id='1'><a xmlns='a'>{number}{text}</a></item></publish>");
        it.ask_own(ann, &format!("<pubsub xmlns='http://jabber.org/protocol/pubsub'>{item}</pubsub>"))
    });
    assert_eq!(published, 34);
}
