//! Shared roster groups.

use super::accounts::{admit, jid};
use super::any_domain::Clients;
use super::*;
use xmpp_core::modules::shared_roster::{self, Membership};
use xmpp_rules::limits::MAX_GROUP_MEMBERS;

pub(super) fn set(name: &str, groups: &[&str]) -> Command<'static> {
    let membership = Membership::new(
        &name.to_uppercase(),
        groups.iter().map(|it| (*it).to_owned()),
    );
    shared_roster::Command::Set(jid(name), membership.expect("within bounds")).into()
}

fn roster(clients: &mut Clients, name: &str, kind: &str, rest: &str) -> String {
    clients.ask(
        name,
        kind,
        jid(name).as_str(),
        &format!("<query xmlns='jabber:iq:roster'{rest}</query>"),
    )
}

fn version(text: &str) -> String {
    text.rsplit("ver='")
        .next()
        .and_then(|it| it.split('\'').next())
        .expect("a version")
        .to_owned()
}

/// Ann, Bob and Cat are available and have asked for their rosters. Ann is in `sales`.
fn office() -> Clients {
    let mut clients = Clients::new(&["other.test"]);
    for name in ["ann", "bob", "cat"] {
        clients.connect(jid(name).as_str(), false);
        roster(&mut clients, name, "get", ">");
        clients.say(name, "presence", ">");
    }
    clients.configure(&set("ann", &["sales"])).expect("done");
    for name in ["ann", "bob", "cat"] {
        clients.take(name);
    }
    clients
}

#[test]
fn colleagues_see_each_other_from_joining_to_leaving() {
    let mut clients = office();
    clients
        .configure(&set("bob", &["sales", "sports"]))
        .expect("done");
    for (name, other) in [("ann", "bob"), ("bob", "ann")] {
        let got = clients.read(name);
        for part in [
            &format!("name='{}'", other.to_uppercase()),
            "subscription='both'",
            "<group>sales</group></item>",
            &format!("from='{}'", clients.jid(other)),
        ] {
            assert!(
                got.contains(part) && !got.contains("sports"),
                "{part}: {got}"
            );
        }
    }
    clients.say("bob", "presence", "><status>tea</status>");
    assert!(clients.read("ann").contains("tea"));

    clients.configure(&set("bob", &["sports"])).expect("done");
    let got = clients.read("ann");
    assert!(
        got.contains("subscription='remove'") && got.contains("type='unavailable'"),
        "{got}"
    );
    clients.say("bob", "presence", "><status>coffee</status>");
    assert_eq!([clients.read("ann"), clients.read("cat")], ["", ""]);
}

#[test]
fn a_colleague_who_comes_later_learns_who_is_there() {
    let mut clients = office();
    clients.connect("dan@example.test", false);
    clients.configure(&set("dan", &["sales"])).expect("done");
    clients.take("dan");
    clients.say("dan", "presence", ">");
    assert!(clients.read("dan").contains("from='ann@example.test/r'"));
}

#[test]
fn a_group_of_the_same_name_in_another_domain_is_another_group() {
    let mut clients = office();
    clients.connect("eve@other.test", false);
    let sales = Membership::new("", ["sales".to_owned()]).expect("within bounds");
    clients
        .configure(
            &shared_roster::Command::Set(Jid::parse("eve@other.test").expect("a JID"), sales)
                .into(),
        )
        .expect("done");
    assert!(!roster(&mut clients, "ann", "get", ">").contains("eve"));
}

#[test]
fn a_user_can_rename_a_colleague_but_neither_remove_nor_hide_from_it() {
    let mut clients = office();
    clients.configure(&set("bob", &["sales"])).expect("done");
    let got = roster(
        &mut clients,
        "ann",
        "set",
        "><item jid='bob@example.test' name='Bobby'><group>friends</group></item>",
    );
    assert!(
        got.contains("name='Bobby'") && got.contains("<group>friends</group><group>sales</group>"),
        "{got}"
    );
    assert!(
        roster(
            &mut clients,
            "ann",
            "set",
            "><item jid='bob@example.test' subscription='remove'/>"
        )
        .contains("<not-allowed ")
    );
    clients.take("bob");
    clients.say(
        "ann",
        "presence",
        "to='bob@example.test' type='unsubscribed'>",
    );
    assert!(!clients.read("bob").contains("unavailable"));

    clients.configure(&set("bob", &[])).expect("done");
    let got = roster(&mut clients, "ann", "get", ">");
    assert!(
        got.contains("name='Bobby'") && !got.contains("both") && !got.contains("sales"),
        "{got}"
    );
}

#[test]
fn rfc_6121_2_6_each_change_among_colleagues_gives_a_new_version() {
    let mut clients = office();
    let mut known = version(&roster(&mut clients, "ann", "get", " ver=''>"));
    for (command, has_bob) in [
        (set("bob", &["sales"]), true),
        (set("ann", &[]), false),
        (set("ann", &["sales"]), true),
        (Command::RemoveUser { name: "bob" }, false),
    ] {
        clients.configure(&command).expect("done");
        let pushed = version(&clients.read("ann"));
        let got = roster(&mut clients, "ann", "get", &format!(" ver='{known}'>"));
        assert_eq!(
            (got.contains("<query "), got.contains("bob@"), version(&got)),
            (true, has_bob, pushed),
            "{got}"
        );
        known = version(&got);
        assert!(
            !roster(&mut clients, "ann", "get", &format!(" ver='{known}'>")).contains("<query ")
        );
    }
}

#[test]
fn a_full_group_takes_nobody_more() {
    let mut clients = Clients::new(&[]);
    // The harness would check the whole state after each of these commands.
    let commands = (0..=MAX_GROUP_MEMBERS).flat_map(|at| {
        [
            admit(&format!("u{at}"), None, "s"),
            set(&format!("u{at}"), &["all"]),
        ]
    });
    let pieces: Vec<Bytes> = commands.map(|it| it.encode()).collect();
    let header = clients.harness.header(9, 1, pieces.len() as u32);
    clients.harness.chunk(header, &pieces);
    let has = |at: usize| {
        shared_roster::membership(&clients.harness.router, &format!("u{at}@{DOMAIN}")).is_some()
    };
    assert_eq!(
        [has(MAX_GROUP_MEMBERS - 1), has(MAX_GROUP_MEMBERS)],
        [true, false]
    );
}
