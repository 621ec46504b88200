//! The journal while the rows move to another database.

use super::*;

#[test]
fn the_journal_never_drops_what_the_present_database_lacks() {
    let mut chat = Chat::new();
    chat.write("ann", BOB, "one");
    let last = store::journal(&chat.harness.router).last();
    let switch = |cursor| store::Command::Switch(Vec::new(), vec![1], cursor);
    for (command, backend, trimmed) in [
        (store::Settings::trim(&[], last - 1), &[][..], last - 1),
        // The switch comes after a trim that the target has not reached.
        (switch(last - 2), &[], last - 1),
        (switch(last - 1), &[1], last - 1),
        // The trims come after the switch, and speak of other databases.
        (store::Settings::trim(&[], last), &[1], last - 1),
        (store::Settings::trim(&[2], last), &[1], last - 1),
        (store::Settings::trim(&[1], last), &[1], last),
    ] {
        chat.harness.propose(1, &command.clone().into());
        let journal = store::journal(&chat.harness.router);
        let settings = journal.settings().expect("a store");
        assert_eq!(
            (&settings.backend[..], journal.trimmed()),
            (backend, trimmed),
            "{command:?}"
        );
    }
}
