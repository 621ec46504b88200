//! An administrator deletes one file, or ends a user's access.

use super::*;
use xmpp_core::modules::abuse::{self, Object};
use xmpp_core::modules::erasure::{self, Target};

#[test]
fn two_requests_for_one_file_erase_its_rows_and_return_its_bytes_once() {
    let mut files = Files::new(settings());
    let (gone, kept) = (files.upload("ann", 2), files.upload("ann", 1));
    files.fixture.harness.serve_store(&mut files.model);
    let page = files.model.query(&gone.head_query()).expect("there");
    let head = gone.head(&page.rows[0]).expect("a head");
    for (owner, left) in [("bob", 3 * PART), ("ann", PART), ("ann", PART)] {
        let delete = abuse::Command::Delete {
            owner: accounts::jid(owner),
            object: Object::File(gone, head.clone()),
            expected: 0,
        };
        files.fixture.harness.propose(1, &delete.into());
        assert_eq!(files.state().bytes(false), left);
    }
    files.fixture.harness.serve_store(&mut files.model);
    for query in [
        gone.head_query(),
        gone.parts_query(1, 0..1),
        gone.parts_query(1, 1..2),
    ] {
        assert!(files.model.query(&query).is_err());
    }
    assert!(files.model.query(&kept.parts_query(1, 0..1)).is_ok());
}

#[test]
fn the_slots_of_a_user_end_with_the_access() {
    let ann = || accounts::jid("ann");
    for command in [
        abuse::Command::LockOut(ann(), Some(vec![1])).into(),
        abuse::Command::LockOut(ann(), None).into(),
        erasure::Command::Schedule(Target::User(ann()), 100_000).into(),
        accounts::admit("ann", None, "another"),
        Command::RemoveUser { name: "ann" },
    ] {
        let mut files = Files::new(settings());
        let [unused, begun, other] = ["ann", "ann", "bob"].map(|it| files.slot(it, PART + 1));
        files.run(upload::Command::Begin(begun, 1)).expect("a slot");
        files.part(begun, 1, 0, PART).expect("the first");
        assert_eq!(files.rows(), 1);

        files.fixture.harness.propose(1, &command);
        let gone = Err(ConfigureError::Unknown);
        assert_eq!(
            files.run(upload::Command::Begin(unused, 1)),
            gone,
            "{command:?}"
        );
        assert_eq!(files.part(begun, 1, 1, 1), gone);
        assert_eq!(files.run(upload::Command::Begin(other, 1)), Ok(()));
        assert_eq!((files.rows(), files.state().bytes(false)), (0, PART + 1));
    }
}

#[test]
fn the_files_of_a_user_are_hidden_while_the_erasure_is_pending() {
    let mut files = Files::new(settings());
    let both = ["ann", "bob"].map(|it| files.upload(it, 1));
    let (harness, ann) = (
        &mut files.fixture.harness,
        Target::User(accounts::jid("ann")),
    );

    for (command, hidden) in [
        (
            erasure::Command::Schedule(ann.clone(), 100_000),
            [true, false],
        ),
        (erasure::Command::Cancel(ann), [false, false]),
    ] {
        harness.propose(1, &command.into());
        assert_eq!(
            both.map(|it| upload::is_hidden(&harness.router, it, 0)),
            hidden
        );
    }
}

#[test]
fn a_retracted_file_leaves_the_bucket_but_its_signed_url_frees_no_quota() {
    let mut files = Files::new(Settings {
        has_bucket: true,
        ..settings()
    });
    let file = files.signed("ann");
    let slot = files.last("ann");
    let url = slot.rsplit('\'').nth(1).expect("a URL");

    for (id, content) in [
        ("m", format!("<body>{url}</body>")),
        ("r", format!("<retract xmlns='{}' id='m'/>", ns::RETRACT[1])),
    ] {
        let rest = format!("to='bob@{DOMAIN}' type='chat' id='{id}'>{content}");
        files.fixture.say("ann", "message", &rest);
    }
    assert_eq!(files.head(file), None);
    assert!(files.state().deletions().contains(&Deletion::Object(file)));
    assert_eq!(files.state().bytes(true), PART);
}
