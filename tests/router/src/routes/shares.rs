//! Neither another server nor a local user takes what others need.

use super::*;
use xmpp_core::modules::archive;

/// Routes have 1 MiB together.
fn small() -> Fixture {
    open_with(Limits {
        state_bytes: 4 << 20,
        ..Limits::default()
    })
}

/// A message of 4 KiB.
fn large(from: &str, to: &str) -> String {
    let body = "b".repeat(4096);
    format!("<message from='{from}' to='{to}' id='l' type='chat'><body>{body}</body></message>")
}

fn has_error(fixture: &Fixture, remote: &str, text: &str) -> bool {
    let mut replies = fixture.harness.routed(DOMAIN, remote).into_iter();
    replies.any(|it| it.contains(text))
}

#[test]
fn a_party_is_the_registered_part_of_a_domain() {
    for (domain, party) in [
        ("example.org", "*.example.org"),
        ("a.b.example.org", "*.example.org"),
        ("chat.example.co.uk", "*.example.co.uk"),
        ("chat.example.de", "*.example.de"),
        ("chat.co.org", "*.co.org"),
        ("co.uk", "*.co.uk"),
        ("intranet", "*.intranet"),
    ] {
        assert_eq!(federation::party_name(domain), party);
    }
}

#[test]
fn a_server_that_takes_no_replies_leaves_space_for_others_with_all_its_subdomains() {
    let mut fixture = small();
    let id = "i".repeat(2000);
    for number in 0..40 {
        let from = format!("{number}.spam.test");
        // Each reply has another sender, so that the share of one sender is not the limit.
        let ping =
            format!("<iq from='{from}' to='u{number}@{DOMAIN}' type='get' id='{id}'>{PING}</iq>");
        fixture
            .harness
            .receive_on(1, (DOMAIN, &from), &[ping.as_str(); 20]);
    }
    let router = &fixture.harness.router;
    let Budget { used, limit } = router.route_budget();
    assert!((limit / 4..=limit * 3 / 8).contains(&used), "{used}");
    assert_eq!(router.state_budget().used, 0, "users lose no space");
    send_all(
        &mut fixture,
        "ann",
        (0..20).map(|_| large(&full("ann"), BOB)),
    );
    assert_eq!(queued(&fixture, REMOTE).len(), 20);
}

#[test]
fn a_user_who_writes_to_many_dead_servers_leaves_space_for_other_users() {
    let mut fixture = small();
    let flood = (0..300).map(|it| large(&full("bob"), &format!("eve@dead{}.test", it % 50)));
    send_all(&mut fixture, "bob", flood);
    assert!(last_text(&fixture, "bob").contains("one user in the budget `routes`"));
    send_all(
        &mut fixture,
        "ann",
        (0..10).map(|_| large(&full("ann"), BOB)),
    );
    assert_eq!(queued(&fixture, REMOTE).len(), 10);
}

#[test]
fn one_user_cannot_fill_the_queue_of_a_route() {
    let mut fixture = open_with(Limits {
        queue_stanzas: 80,
        ..Limits::default()
    });
    send_all(
        &mut fixture,
        "bob",
        (0..80).map(|_| chat(&full("bob"), BOB, "b")),
    );
    assert!(last_text(&fixture, "bob").contains("share of one sender"));
    write(&mut fixture, BOB, "a");
    assert_eq!(returned(&mut fixture), NONE);
    fixture.harness.take_routed(DOMAIN, REMOTE);
    assert!(!testing::has_leases(&fixture.harness.router));
}

#[test]
fn a_user_opens_a_limited_number_of_routes_in_an_hour() {
    let mut fixture = open();
    let to = |number| format!("eve@server{number}.test");
    send_all(
        &mut fixture,
        "ann",
        (0..513).map(|it| chat(&full("ann"), &to(it), "1")),
    );
    assert!(last_text(&fixture, "ann").contains("too many new servers"));
    write(&mut fixture, &to(0), "known");
    assert_eq!(returned(&mut fixture), ["1!resource-constraint"]);
    fixture.send("bob", &chat(&full("bob"), &to(600), "1"));
    fixture.harness.wait(3600);
    write(&mut fixture, &to(601), "later");
    assert_eq!(fixture.harness.router.route_count(), 514);
}

#[test]
fn the_subdomains_of_one_domain_get_a_part_of_all_routes() {
    let mut fixture = open();
    for user in ["ann", "bob"] {
        let to = |number| format!("eve@{user}{number}.spam.test");
        send_all(
            &mut fixture,
            user,
            (0..500).map(|it| chat(&full(user), &to(it), "1")),
        );
    }
    let router = &fixture.harness.router;
    assert_eq!(router.route_count(), MAX_ROUTES / 9);
    let admitted =
        ["new.spam.test", "ann0.spam.test", REMOTE].map(|it| router.admits_remote(DOMAIN, it));
    assert_eq!(admitted, [Err(Inadmissible::Full), Ok(()), Ok(())]);
}

#[test]
fn with_all_routes_in_use_new_pairs_are_refused_and_admitted_ones_lose_nothing() {
    let mut fixture = open();
    let (at, now) = (fixture.harness.at(1), fixture.harness.stopped);
    let mut context = testing::EntryContext::new(fixture.harness.index, now.expect("a time"));
    let router = &mut fixture.harness.router;
    assert_eq!(router.admits_remote(DOMAIN, REMOTE), Ok(()));
    for number in 0..=MAX_ROUTES {
        let (local, remote) = (DOMAIN.to_owned(), format!("server{number}.test"));
        let id = SessionId::of_route(&local, &remote);
        let trial = RouteStep::Trial { local, remote };
        context.route_step(router, id, at, &trial);
    }
    assert_eq!(router.route_count(), MAX_ROUTES);
    let refused = router.admits_remote(DOMAIN, "new.test");
    assert_eq!(refused, Err(Inadmissible::Full));

    let texts = [
        chat(BOB, &full("ann"), "1"),
        chat(BOB, "nobody@example.test", "2"),
    ];
    let texts = texts.each_ref().map(String::as_str);
    fixture.harness.receive_on(1, (DOMAIN, REMOTE), &texts);
    assert_eq!(fixture.harness.waiting(session("ann")), ["1"]);
    assert_eq!(queued(&fixture, REMOTE), ["2!service-unavailable"]);
    assert_eq!(fixture.harness.router.route_count(), MAX_ROUTES + 1);

    // A minute later the others count as idle, and a new route replaces one of them.
    fixture.harness.wait(60);
    let other = chat("eve@other.test", &full("ann"), "3");
    fixture.harness.receive(&[&other]);
    assert_eq!(fixture.harness.waiting(session("ann")), ["1", "3"]);
    assert_eq!(fixture.harness.router.route_count(), MAX_ROUTES + 1);
}

#[test]
fn all_names_at_a_remote_domain_count_as_one_sender_in_the_queue_of_a_client() {
    let mut fixture = open_with(Limits {
        queue_stanzas: 80,
        ..Limits::default()
    });
    let spam = |number| format!("eve@{number}.spam.test");
    for number in 0..80 {
        let result = format!(
            "<iq from='{}' to='{}' type='result' id='r'/>",
            spam(number),
            full("ann")
        );
        fixture.harness.receive(&[&result]);
    }
    let waiting = fixture.harness.session(session("ann")).queue.len();
    assert!((40..=50).contains(&waiting), "{waiting}");
    fixture.harness.receive(&[&chat(BOB, &full("ann"), "1")]);
    assert_eq!(returned(&mut fixture).last().map(String::as_str), Some("1"));
}

#[test]
fn remote_domains_have_daily_quotas_unless_they_are_on_the_allow_list() {
    let mut fixture = open();
    fixture.harness.start_store();
    let settings = archive::Settings {
        is_on: true,
        days: None,
        daily_bytes: Some(10_000),
    };
    let set = archive::Command::Set(settings);
    fixture.harness.propose(1, &set.into());
    let allow = Change::Allow(DOMAIN.to_owned(), REMOTE.to_owned(), true);
    fixture.harness.change_federation(vec![allow]);
    let delivered = |fixture: &mut Fixture, remote: &str, count| {
        let message = large(&format!("eve@{remote}"), &full("ann"));
        fixture.harness.receive(&vec![message.as_str(); count]);
        returned(fixture).len()
    };
    assert_eq!(delivered(&mut fixture, REMOTE, 50), 50);
    assert!((8..=9).contains(&delivered(&mut fixture, "a.spam.test", 12)));
    assert!(has_error(
        &fixture,
        "a.spam.test",
        "for your server is used up"
    ));
    assert_eq!(delivered(&mut fixture, "b.spam.test", 1), 0);
    for remote in ["one.test", "two.test", "three.test"] {
        assert!(delivered(&mut fixture, remote, 9) >= 8, "{remote}");
    }
    assert!(delivered(&mut fixture, "four.test", 9) <= 4);
    assert!(has_error(
        &fixture,
        "four.test",
        "for other servers is used up"
    ));
}
