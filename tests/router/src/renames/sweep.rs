//! The lists of users who are no contacts of a renamed user, in a cluster that is too large for one
//! command.

use super::*;

const BLOCKLIST: &str = "<blocklist xmlns='urn:xmpp:blocking'/>";

fn block(place: &mut Place, user: &str, blocked: &str) {
    let block = format!("<block xmlns='urn:xmpp:blocking'><item jid='{blocked}'/></block>");
    own(place, user, "set", &block);
}

/// Bob is no contact of Ann, but has labelled and blocked her. So many users come before him that
/// one command does not reach him.
fn large_cluster() -> Place {
    let mut place = without_dan(Place::new());
    place.harness.twins = None;
    label(&mut place, "bob", ANN);
    block(&mut place, "bob", ANN);
    own(&mut place, "bob", "get", BLOCKLIST);
    let names: Vec<String> = (0..1100).map(|it| format!("a{it}")).collect();
    // They are in one entry, because the harness checks all users after each.
    let commands: Vec<_> = names.iter().map(|it| put(it).encode()).collect();
    let (run, first) = (place.harness.at(1), place.harness.next_request(1));
    let header = place.harness.header(1, first, 1100);
    place.harness.requests.insert(run, first + 1099);
    place.harness.chunk(header, &commands);
    place
}

fn assert_lists_name(place: &Place, owner: &str, user: &str) {
    let router = &place.harness.router;
    assert!(testing::blocks_only(
        router.user(owner).expect("a user"),
        user
    ));
    assert!(contacts(place, owner)[0].contains(&format!("jid='{user}'")));
}

#[test]
fn a_large_cluster_updates_other_lists_in_steps_and_blocks_hold_meanwhile() {
    let mut place = large_cluster();
    rename(&mut place, "ann", "dan");
    assert_lists_name(&place, "bob", ANN);
    assert_eq!(incarnation::removed_at(&place.harness.router), 0);
    log_in(&mut place, "dan");
    place.say(
        "dan",
        "message",
        &format!("to='{BOB}' id='m'><body>b</body>"),
    );
    assert_eq!(
        place.harness.waiting(session("dan")),
        ["m!service-unavailable"]
    );

    place.harness.propose(1, &Command::Tick);
    assert_lists_name(&place, "bob", DAN);
    assert_eq!(contacts(&place, "bob"), [labelled(DAN, "none")]);
    let told = queue(&place, "bob");
    for (change, user) in [("block", DAN), ("unblock", ANN)] {
        let push = format!("<{change} xmlns='urn:xmpp:blocking'><item jid='{user}'/>");
        assert!(told.contains(&push), "{told}");
    }
    assert_eq!(place.harness.router.deadline(), None);
}

#[test]
fn a_pending_rename_is_completed_before_either_name_changes_its_owner() {
    let start = || {
        let mut place = large_cluster();
        rename(&mut place, "ann", "dan");
        place
    };
    let mut place = start();
    log_in(&mut place, "ann");
    assert_lists_name(&place, "bob", DAN);

    let mut place = start();
    rename(&mut place, "cat", "ann");
    place.harness.wait(1);
    assert_lists_name(&place, "bob", DAN);

    let mut place = start();
    rename(&mut place, "dan", "eve");
    place.harness.wait(1);
    assert_lists_name(&place, "bob", "eve@example.test");

    let mut place = start();
    remove(&mut place, "dan");
    log_in(&mut place, "dan");
    place.harness.wait(1);
    assert!(!contacts(&place, "bob").concat().contains("work"));

    // Bob moves to where the sweep has already been.
    let mut place = start();
    rename(&mut place, "bob", "a");
    place.harness.wait(1);
    assert_lists_name(&place, "a", DAN);
}
