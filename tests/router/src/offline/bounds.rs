//! Offline messages when a summary or the journal is full.

use super::*;

#[test]
fn invented_resources_do_not_count_against_other_senders() {
    let mut post = Post::of(Fixture::with_limits(Limits {
        queue_stanzas: 2100,
        ..Limits::default()
    }));
    for number in 0..1024 {
        post.write("ann", &format!("{DAN}/{number}"), 0..1);
    }
    post.write("bob", DAN, 0..1);
    post.wait(61);
    assert_eq!(post.places(), (0, 1025));
    post.log_in();
    post.write("cat", DAN, 0..1);
    assert_eq!(post.take("dan"), ["cat0"], "it has no earlier message");
}

/// Ann has used up her share of Dan's queue with ten archived messages.
fn with_full_queue(level: Level) -> Post {
    let limits = Limits {
        queue_stanzas: 20,
        ..Limits::default()
    };
    let mut post = Post::of(Fixture::with_limits(limits).at_level(level));
    let settings = archive::Settings {
        is_on: true,
        ..archive::Settings::default()
    };
    post.0
        .harness
        .propose(1, &archive::Command::Set(settings).into());

    post.write("ann", DAN, 0..10);
    assert_eq!(post.take("ann"), [""; 0]);
    post
}

#[test]
fn a_full_queue_keeps_its_messages_and_accepts_archived_ones() {
    // The queue is in memory, or in the store.
    for seconds in [0, 61] {
        let mut post = with_full_queue(Level::NEWEST);
        post.wait(seconds);
        let rows = post.1.rows.len();

        post.write("ann", DAN, 10..13);
        post.serve();
        assert_eq!(post.take("ann"), [""; 0]);
        assert_eq!(offline::skipped(post.router()), 3);
        assert_eq!(post.1.rows.len(), rows + 6, "both archives have them");

        post.log_in();
        assert_eq!(post.read("dan"), ids("ann", 0..10, ""));
    }
}

#[test]
fn a_full_queue_refuses_what_its_user_could_miss() {
    let unarchived = "<no-permanent-store xmlns='urn:xmpp:hints'/>";
    for (level, hint, is_fetching) in [
        (Level(7), "", false),
        (Level::NEWEST, unarchived, false),
        (Level::NEWEST, "", true),
    ] {
        let mut post = with_full_queue(level);
        post.wait(61);
        if is_fetching {
            post.log_in();
        }

        let rest = format!("to='{DAN}' type='chat' id='late'><body>b</body>{hint}");
        post.0.say("ann", "message", &rest);
        assert_eq!(post.take("ann"), ["late!resource-constraint"]);
        assert_eq!(offline::skipped(post.router()), 0);
    }
}

#[test]
fn a_full_journal_delays_moves_but_not_deliveries() {
    let mut post = Post::new();
    post.write("ann", DAN, 0..2);
    post.wait(61);
    post.write("ann", "bob@example.test", 0..1);
    post.0.harness.wait(61);
    post.log_in();
    post.0.harness.fail_lookup();
    post.write("ann", "cat@example.test", 0..1);
    post.0.harness.set_module_budget("store", Some(8));
    post.0.harness.wait(61);
    assert_eq!(store::journal(post.router()).lookups().len(), 1, "a retry");
    let in_memory = |post: &Post| post.router().user("cat").expect("there").offline.len();
    assert_eq!(in_memory(&post), 1);
    assert_eq!(post.read("dan"), ids("ann", 0..2, ""));
    post.0.harness.set_module_budget("store", None);
    post.wait(3);
    assert_eq!(in_memory(&post), 0);
}
