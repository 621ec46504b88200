//! What must hold for every module, and the modules that need no file of tests of their own.

use super::rooms::{Fixture, full, session};
use super::*;
use xmpp_core::modules::accounts::local_accounts::Mark;
use xmpp_core::modules::contact_addresses::{self, Addresses};
use xmpp_core::modules::origins;
use xmpp_core::modules::{
    abuse, archive, erasure, password, push, sizing::ExpectedUsers, transfer,
};
use xmpp_core::stanza::{Kind, RoutedStanza};

const ANN: &str = "ann@example.test";
const LAST: &str = "<query xmlns='jabber:iq:last'/>";

/// Ann has used every feature that stores something, and Bob may see her presence.
fn used() -> Fixture {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    fixture.send(
        "bob",
        &format!(
            "<presence from='{}' to='{ANN}' type='subscribe'/>",
            full("bob")
        ),
    );
    fixture.say(
        "ann",
        "presence",
        "to='bob@example.test' type='subscribed'>",
    );
    for rest in [
        ">",
        "type='unavailable'><status>tea &amp; cake</status>",
        ">",
    ] {
        fixture.say("ann", "presence", rest);
    }
    fixture.enter("ann");
    for (kind, payload) in [
        ("get", "<query xmlns='jabber:iq:roster'/>"),
        ("get", "<blocklist xmlns='urn:xmpp:blocking'/>"),
        (
            "set",
            "<block xmlns='urn:xmpp:blocking'><item jid='spam.test'/></block>",
        ),
        ("set", "<enable xmlns='urn:xmpp:carbons:2'/>"),
        (
            "set",
            "<query xmlns='jabber:iq:private'><notes xmlns='urn:notes'/></query>",
        ),
    ] {
        fixture.ask("ann", kind, ANN, payload);
    }
    fixture.harness.propose(1, &ExpectedUsers(Some(9)).into());
    sleep::use_sleep(&mut fixture.harness);
    use_destroyed_room(&mut fixture);
    use_abuse(&mut fixture);
    let reading = xmpp_core::modules::clock::Reading {
        time: 1,
        is_agreed: true,
    };
    fixture.harness.propose(1, &reading.into());
    use_operator_records(&mut fixture);
    let gateway = xmpp_core::modules::gateways::Command::Set(format!("b.{DOMAIN}"), true);
    fixture.harness.propose(1, &gateway.into());
    fixture.harness.propose(
        1,
        &xmpp_core::modules::web_client::Command::Enable(true).into(),
    );
    known_devices::log_in(&mut fixture, 7, None, 1);
    use_chat(&mut fixture);
    use_stored_offline_messages(&mut fixture);
    let retract = "<retract xmlns='urn:xmpp:message-retract:1' id='m'/>";
    fixture.say("bob", "message", &format!("to='nobody@{DOMAIN}'>{retract}"));
    pep::use_pep(&mut fixture);
    pep::service::use_service(&mut fixture);
    groups::use_groups(&mut fixture);
    remote_contacts::use_remote_contacts(&mut fixture);
    set_contacts(&mut fixture, "admin", &["xmpp:admin@example.test"]);
    let site = xmpp_core::modules::jitsi::Site {
        domain: DOMAIN.to_owned(),
        conferences: rooms::ROOMS.to_owned(),
        ..Default::default()
    };
    fixture.harness.propose(
        1,
        &xmpp_core::modules::jitsi::Command::Set(Some(site.into())).into(),
    );
    fixture.enter("ann");
    use_jitsi_rules(&mut fixture);
    upload::use_upload(&mut fixture);
    use_moving_in(&mut fixture);
    incarnations::use_administration(&mut fixture);
    invitations::use_invitations(&mut fixture);
    let block = xmpp_core::modules::federation::Change::Block("spam.test".to_owned(), true);
    fixture.harness.change_federation(vec![block]);
    fixture.post(&sending::author("ann"), "nobody@example.test", "tea");
    let dan = erasure::Target::User(accounts::jid("dan"));
    let schedule = erasure::Command::Schedule(dan, 1 << 40);
    fixture.harness.propose(1, &schedule.into());
    // The events of a removal or a rename must name the user, so this application asks for none.
    events::subscribe(&mut fixture.harness, "events", "message.*", &[]);
    let step = testing::next_index_step(&fixture.harness.router, &Default::default());
    fixture.harness.propose(1, &step.expect("a step").into());
    let trim = xmpp_core::modules::store::Command::Trim(u64::MAX);
    fixture.harness.propose(1, &trim.into());
    reach::use_reach(&mut fixture.harness);
    fixture
        .harness
        .propose(1, &self_service::allowing(DOMAIN, true));
    let refused = format!("to='none@{}' id='no' type='groupchat'>", rooms::ROOMS);
    fixture.say("ann", "message", &refused);
    // The last of these joins waits.
    for number in 0..5 {
        let join = format!("<x xmlns='{}'/>", ns::MUC);
        fixture.presence("ann", &format!("r{number}@rooms.remote.test/a"), &join);
    }
    fixture.forget();
    fixture
}

/// Jitsi has a rule, and Ann's session has a claim.
fn use_jitsi_rules(fixture: &mut Fixture) {
    use xmpp_core::modules::jitsi::rules::{Command, Rules};
    let rules = Rules {
        token_lobby_bypass: true,
        ..Rules::default()
    };
    let claims = Command::Claims {
        session: id(session("ann")),
        stream: fixture.harness.session(session("ann")).stream,
        claims: ConferenceClaims {
            bypasses_lobby: true,
            ..ConferenceClaims::default()
        },
    };
    for command in [Command::Set(rules), claims] {
        fixture.harness.propose(1, &command.into());
    }
}

/// The operator has a record, and has begun to replace it.
fn use_operator_records(fixture: &mut Fixture) {
    for more in [false, true] {
        let put = xmpp_core::modules::operator_records::Command::Put {
            name: "users".to_owned(),
            part: 0,
            sealed: vec![1],
            more,
        };
        fixture.harness.propose(1, &put.into());
    }
}

/// A persistent room was destroyed.
fn use_destroyed_room(fixture: &mut Fixture) {
    let change = RoomChange {
        expected: None,
        settings: RoomSettings {
            persistent: true,
            ..RoomSettings::default()
        },
        affiliations: Vec::new(),
    };
    let room = "ruin".to_owned();
    let put = xmpp_core::modules::muc::Command::Put { room, change };
    for command in [put.into(), Command::DestroyRoom { room: "ruin" }] {
        fixture.harness.propose(1, &command);
    }
}

/// Ann and a removed user have offline messages in the store.
fn use_stored_offline_messages(fixture: &mut Fixture) {
    let put = Command::PutUser {
        name: "zoe",
        expected: 0,
        sealed: b"sealed",
        max_users: 9,
    };
    fixture.harness.propose(1, &put);
    fixture.say("ann", "presence", "><priority>-1</priority>");
    for to in [ANN, "zoe@example.test"] {
        fixture.say("bob", "message", &format!("to='{to}'><body>b</body>"));
    }
    fixture.harness.index += 1000;
    fixture.harness.twins = None;
    fixture.harness.propose(1, &Command::Tick);
    fixture
        .harness
        .propose(1, &Command::RemoveUser { name: "zoe" });
}

/// Ann's session has a former password, and an offline message was deleted.
fn use_abuse(fixture: &mut Fixture) {
    fixture.say("ann", "message", "to='dan@example.test'><body>b</body>");
    let delete = abuse::Command::Delete {
        owner: accounts::jid("dan"),
        object: abuse::Object::OfflineMessages(None),
        expected: 0,
    };
    fixture.harness.propose(1, &delete.into());

    // Only earlier levels let the session of a former password go on.
    testing::set_level(&mut fixture.harness.router, Level(9));
    fixture.harness.twins = None;
    super::password::replace(fixture, "ann");
    testing::set_level(&mut fixture.harness.router, Level::NEWEST);
}

/// Ann has an archive with preferences and a registration for push, and waits for a lookup.
fn use_chat(fixture: &mut Fixture) {
    fixture.harness.start_store();
    let settings = archive::Settings {
        is_on: true,
        days: None,
        daily_bytes: Some(1 << 20),
    };
    for command in [
        archive::Command::Set(settings).into(),
        push::Command::Enable(true).into(),
        xmpp_core::modules::retention::Command::SetQueued(true).into(),
        password::Command::Enable(true).into(),
    ] {
        fixture.harness.propose(1, &command);
    }
    let query = format!(
        "<query xmlns='urn:xmpp:mam:2' queryid='{}'/>",
        "q".repeat(1000)
    );
    for payload in [
        "<prefs xmlns='urn:xmpp:mam:2' default='roster'/>",
        "<enable xmlns='urn:xmpp:push:0' jid='a.example.test'/>",
        &query,
    ] {
        fixture.ask("ann", "set", ANN, payload);
    }
}

/// Ann belongs to a directory, shares a group with Bob, and has an imported message. Another user
/// and a room are imported.
fn use_moving_in(fixture: &mut Fixture) {
    let (jid, tag) = (
        accounts::jid,
        "<message from='bob@example.test' to='ann@example.test'>",
    );
    let stanza = RoutedStanza::restored(
        Kind::Message,
        tag.len() as u32,
        format!("{tag}<body>b</body></message>").into_bytes(),
    );
    let messages = vec![transfer::Message::new("old".to_owned(), 1, &stanza)];
    let data = Box::new(transfer::RoomData {
        settings: RoomSettings {
            persistent: true,
            ..RoomSettings::default()
        },
        ..transfer::RoomData::default()
    });
    let room = Jid::parse(&format!("old@{}", rooms::ROOMS)).expect("a JID");
    let merge = |owner, list| {
        let merge = origins::Merge {
            owner,
            source: Some("old".to_owned()),
            removes: true,
            list,
        };
        Command::from(origins::Command::Merge(merge.into()))
    };

    // The command that links an account would end Ann's session.
    testing::set_subject(&mut fixture.harness.router, "ann", "s");

    for command in [
        merge(jid("ann"), origins::List::Blocked(Vec::new())),
        merge(room.clone(), origins::List::Room(data.clone())),
        accounts::mark("ann", Mark::Reserved("s".into())),
        accounts::import("eve", Some(xmpp_core::scram::Hash::Sha256)),
        shared_roster::set("ann", &["sales"]),
        shared_roster::set("bob", &["sales"]),
        transfer::Command::Add(jid("ann"), transfer::Part::Waiting(messages.clone())).into(),
        transfer::Command::Add(room.clone(), transfer::Part::Room(data)).into(),
        transfer::Command::Archive(room, transfer::Progress::default(), messages).into(),
        Command::Tick,
    ] {
        fixture.harness.propose(1, &command);
    }
}

fn set_contacts(fixture: &mut Fixture, purpose: &str, uris: &[&str]) {
    let uris = uris.iter().map(|it| (*it).to_owned()).collect();
    let command = contact_addresses::Command::Set(Addresses([(purpose.to_owned(), uris)].into()));
    fixture.harness.propose(1, &command.into());
}

/// A module with state fails here until [`used`] gives it some.
#[test]
fn every_module_survives_a_snapshot_counts_its_size_and_forgets_a_removed_user() {
    let mut fixture = used();
    let before = fixture.harness.router.clone();
    fixture
        .harness
        .propose(1, &Command::RemoveUser { name: "ann" });
    testing::check_snapshot_size_and_removal(
        &before,
        &fixture.harness.router,
        ANN,
        id(session("ann")),
    );
}

/// A module that names users in its state fails here until it implements `user_renamed`, or handles
/// `Event::Renamed`.
#[test]
fn no_module_keeps_the_old_jid_of_a_renamed_user_or_loses_its_state() {
    let mut fixture = used();
    renames::rename(&mut fixture, "ann", "annabel");
    testing::check_rename(&fixture.harness.router, ANN, "annabel");
}

#[test]
fn no_module_acts_or_is_announced_below_its_level() {
    let mut fixture = Fixture::new().at_level(Level::CONFORMANCE);
    fixture.say("ann", "presence", ">");
    fixture.say("ann", "presence", "type='unavailable'>");
    set_contacts(&mut fixture, "admin", &["xmpp:admin@example.test"]);
    assert_eq!(
        restored(&snapshot(&fixture.harness.router)).expect("whole"),
        fixture.harness.router
    );
    assert_eq!(
        fixture.answer("ann", "get", ANN, LAST),
        "service-unavailable"
    );
    let info = fixture.answer(
        "ann",
        "get",
        DOMAIN,
        &format!("<query xmlns='{}'/>", ns::DISCO_INFO),
    );
    for (since, features) in testing::features_of_modules() {
        for feature in features {
            assert_eq!(
                info.contains(&format!("'{feature}'")),
                since <= Level::CONFORMANCE,
                "{feature}"
            );
        }
    }
}

#[test]
fn a_full_budget_stops_only_its_module_until_it_is_raised() {
    let mut fixture = used();
    let limit = |fixture: &mut Fixture, module: &str, bytes| {
        let budgets = vec![(module.to_owned(), bytes)];
        let change = LimitChange {
            budgets,
            ..LimitChange::default()
        };
        fixture
            .harness
            .propose(1, &Command::SetLimits(Box::new(change)));
    };
    let add = |fixture: &mut Fixture| {
        let item = "<query xmlns='jabber:iq:roster'><item jid='dan@example.test'/></query>";
        fixture.answer("ann", "set", ANN, item)
    };
    let digest = fixture.harness.router.configuration_digest();
    limit(&mut fixture, "roster", Some(1));
    assert_ne!(fixture.harness.router.configuration_digest(), digest);
    fixture.harness.router = restored(&snapshot(&fixture.harness.router)).expect("whole");
    assert_eq!(add(&mut fixture), "resource-constraint");
    let block = "<block xmlns='urn:xmpp:blocking'><item jid='more.test'/></block>";
    assert_eq!(fixture.answer("ann", "set", ANN, block), "");
    limit(&mut fixture, "roster", None);
    assert_eq!(add(&mut fixture), "");
    limit(&mut fixture, "nothing", Some(1));
    assert_eq!(fixture.harness.router.configuration_digest(), digest);
}

#[test]
fn a_raised_limit_holds_for_queues_that_are_full() {
    let limits = Limits {
        queue_stanzas: 2,
        ..Limits::default()
    };
    let mut fixture = Fixture::with_limits(limits);
    let send = |fixture: &mut Fixture, from| {
        fixture.say(
            from,
            "message",
            &format!("to='{}' id='m'><body>b</body>", full("bob")),
        );
        fixture.harness.waiting(session("bob")).len()
    };
    assert_eq!(
        ["ann", "ann", "cat"].map(|from| send(&mut fixture, from)),
        [1, 2, 2]
    );
    let change = LimitChange {
        queue_stanzas: Some(3),
        ..LimitChange::default()
    };
    fixture
        .harness
        .propose(1, &Command::SetLimits(Box::new(change)));
    assert_eq!(["cat", "dan"].map(|from| send(&mut fixture, from)), [3, 3]);
}

#[test]
fn xep_0202_the_time_is_that_of_the_log() {
    let mut fixture = Fixture::new();
    fixture.harness.index = 86_401;
    let time = fixture.answer("ann", "get", DOMAIN, "<time xmlns='urn:xmpp:time'/>");
    assert_eq!(
        time,
        "<time xmlns='urn:xmpp:time'><tzo>+00:00</tzo><utc>1970-01-02T00:00:01.000Z</utc></time>"
    );
}

#[test]
fn xep_0157_addresses_are_in_service_discovery_and_change_the_capabilities() {
    let mut fixture = Fixture::new();
    let info = |fixture: &mut Fixture| {
        fixture.answer(
            "ann",
            "get",
            DOMAIN,
            &format!("<query xmlns='{}'/>", ns::DISCO_INFO),
        )
    };
    let without = (
        info(&mut fixture),
        fixture.harness.router.capabilities(DOMAIN),
    );
    set_contacts(
        &mut fixture,
        "abuse",
        &["https://example.test/?a&b", "mailto:abuse@example.test"],
    );
    let field = "<field var='abuse-addresses' type='list-multi'><value>https://example.test/?a&amp;b</value><value>mailto:";
    assert!(info(&mut fixture).contains(field));
    assert_ne!(fixture.harness.router.capabilities(DOMAIN), without.1);
    set_contacts(&mut fixture, "abuse", &[]);
    assert_eq!(
        (
            info(&mut fixture),
            fixture.harness.router.capabilities(DOMAIN)
        ),
        without
    );
}

#[test]
fn xep_0012_only_those_who_may_see_the_presence_learn_the_last_activity() {
    let mut fixture = used();
    assert_eq!(
        fixture.answer("bob", "get", ANN, LAST),
        "<query xmlns='jabber:iq:last' seconds='0'/>"
    );
    let status = format!(
        "type='unavailable'><status>&lt;{}</status>",
        "ä".repeat(200)
    );
    fixture.say("ann", "presence", &status);
    // A client that is not available does not leave again.
    fixture.say("ann", "presence", "type='unavailable'>");
    fixture.harness.index += 98;
    let expected = format!(
        "<query xmlns='jabber:iq:last' seconds='100'>&lt;{}</query>",
        "ä".repeat(127)
    );
    assert_eq!(fixture.answer("bob", "get", ANN, LAST), expected);
    for to in [ANN, &full("ann"), "nobody@example.test"] {
        assert_eq!(fixture.answer("cat", "get", to, LAST), "forbidden", "{to}");
    }
    assert_eq!(
        fixture.answer("cat", "get", "cat@example.test", LAST),
        "item-not-found"
    );
    fixture.heard("ann");
    let asked = fixture.ask("bob", "get", &full("ann"), LAST);
    assert_eq!(fixture.harness.waiting(session("ann")), [asked]);
}

#[test]
fn no_limit_can_be_lowered_below_what_waits() {
    let mut fixture = Fixture::new();
    let message = format!("to='{}'><body>b</body>", full("bob"));
    (0..3).for_each(|_| fixture.say("ann", "message", &message));
    let (waits, none) = (
        fixture.harness.router.queued_bytes(),
        LimitChange::default(),
    );
    for (less, changes) in [(1, false), (0, true)] {
        for change in [
            LimitChange {
                queue_stanzas: Some(3 - less),
                ..none.clone()
            },
            LimitChange {
                queue_bytes: Some(waits - u64::from(less)),
                ..none.clone()
            },
            LimitChange {
                state_bytes: Some(waits - u64::from(less)),
                ..none.clone()
            },
        ] {
            let before = fixture.harness.router.limits();
            fixture
                .harness
                .propose(1, &Command::SetLimits(Box::new(change.clone())));
            assert_eq!(
                fixture.harness.router.limits() != before,
                changes,
                "{change:?}"
            );
        }
    }
}

#[test]
fn xep_0012_a_client_that_was_cut_off_was_last_active_then() {
    let mut fixture = used();
    fixture
        .harness
        .detach(2, session("ann"), fixture.streams[0], false);
    fixture.harness.index += 28;
    fixture.harness.expire(
        session("ann"),
        fixture.harness.session(session("ann")).epoch,
    );
    assert!(
        fixture
            .answer("bob", "get", ANN, LAST)
            .contains("seconds='30'")
    );
}
