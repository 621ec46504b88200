//! The lists of users who are no contacts of a renamed user, in a cluster that is too large for one
//! command.

use super::*;

const BLOCKLIST: &str = "<blocklist xmlns='urn:xmpp:blocking'/>";

fn block(fixture: &mut Fixture, user: &str, blocked: &str) {
    let block = format!("<block xmlns='urn:xmpp:blocking'><item jid='{blocked}'/></block>");
    own(fixture, user, "set", &block);
}

/// Bob is no contact of Ann, but has labelled and blocked her. So many users come before him that
/// one command does not reach him.
fn large_cluster() -> Fixture {
    let mut fixture = without_dan(Fixture::new());
    fixture.harness.twins = None;
    label(&mut fixture, "bob", ANN);
    block(&mut fixture, "bob", ANN);
    own(&mut fixture, "bob", "get", BLOCKLIST);
    let names: Vec<String> = (0..1100).map(|it| format!("a{it}")).collect();
    // The commands are in one entry, because the harness checks all users after each.
    let commands: Vec<_> = names.iter().map(|it| put(it).encode()).collect();
    let (run, first) = (fixture.harness.at(1), fixture.harness.next_request(1));
    let header = fixture.harness.header(1, first, 1100);
    fixture.harness.requests.insert(run, first + 1099);
    fixture.harness.chunk(header, &commands);
    fixture
}

fn assert_lists_name(fixture: &Fixture, owner: &str, user: &str) {
    let router = &fixture.harness.router;
    assert!(testing::blocks_only(
        router.user(owner).expect("a user"),
        user
    ));
    assert!(contacts(fixture, owner)[0].contains(&format!("jid='{user}'")));
}

#[test]
fn a_large_cluster_updates_other_lists_in_steps_and_blocks_hold_meanwhile() {
    let mut fixture = large_cluster();
    rename(&mut fixture, "ann", "dan");
    assert_lists_name(&fixture, "bob", ANN);
    assert_eq!(incarnation::last_erasure_index(&fixture.harness.router), 0);
    log_in(&mut fixture, "dan");
    fixture.say(
        "dan",
        "message",
        &format!("to='{BOB}' id='m'><body>b</body>"),
    );
    assert_eq!(
        fixture.harness.waiting(session("dan")),
        ["m!service-unavailable"]
    );

    fixture.harness.propose(1, &Command::Tick);
    assert_lists_name(&fixture, "bob", DAN);
    assert_eq!(contacts(&fixture, "bob"), [labelled(DAN, "none")]);
    let told = queue(&fixture, "bob");
    for (change, user) in [("block", DAN), ("unblock", ANN)] {
        let push = format!("<{change} xmlns='urn:xmpp:blocking'><item jid='{user}'/>");
        assert!(told.contains(&push), "{told}");
    }
    assert_eq!(fixture.harness.router.deadline(), None);
}

#[test]
fn a_pending_rename_is_completed_before_either_name_changes_its_owner() {
    let start = || {
        let mut fixture = large_cluster();
        rename(&mut fixture, "ann", "dan");
        fixture
    };
    let mut fixture = start();
    log_in(&mut fixture, "ann");
    assert_lists_name(&fixture, "bob", DAN);

    let mut fixture = start();
    rename(&mut fixture, "cat", "ann");
    fixture.harness.wait(1);
    assert_lists_name(&fixture, "bob", DAN);

    let mut fixture = start();
    rename(&mut fixture, "dan", "eve");
    fixture.harness.wait(1);
    assert_lists_name(&fixture, "bob", "eve@example.test");

    let mut fixture = start();
    remove(&mut fixture, "dan");
    log_in(&mut fixture, "dan");
    fixture.harness.wait(1);
    assert!(!contacts(&fixture, "bob").concat().contains("work"));

    // Bob moves to where the sweep has already been.
    let mut fixture = start();
    rename(&mut fixture, "bob", "a");
    fixture.harness.wait(1);
    assert_lists_name(&fixture, "a", DAN);
}
