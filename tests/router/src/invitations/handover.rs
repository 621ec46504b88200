//! What ends when an account is linked to a person of a directory.

use super::*;
use crate::accounts::admit;

#[test]
fn sessions_and_links_end_only_if_the_account_changes_hands() {
    let reidentify = accounts::Command::Reidentify {
        user: jid(ANN),
        expected: "a".into(),
        subject: "b".into(),
    };
    for (command, stays) in [
        (admit("ann", Some("a"), "a"), true),
        (reidentify.into(), true),
        (admit("ann", Some("a"), "b"), false),
    ] {
        // At level 6, the session survives the first link.
        let mut clients = ann_and_bob();
        testing::set_level(&mut clients.harness.router, Level(6));
        assert_eq!(clients.configure(&admit("ann", None, "a")), Ok(()));
        clients.harness.raise();
        assert_eq!(clients.configure(&create("reset", ANN, true)), Ok(()));
        execute(&mut clients, "ann", "invite", "t0ken", true);

        assert_eq!(clients.configure(&command), Ok(()));
        let ann = clients.harness.router.user("ann").expect("there");
        let links = ["reset", "t0ken"].map(|it| permits(&clients, it).is_some());
        assert_eq!(
            (!ann.sessions.is_empty(), links),
            (stays, [stays; 2]),
            "{command:?}"
        );
    }
}
