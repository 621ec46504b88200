//! The reasons for a disabled account, and what lifts each.

use super::*;
use xmpp_core::modules::abuse;
use xmpp_core::modules::accounts::DisabledBy::{Administrator, Directory, Erasure, Import};
use xmpp_core::modules::erasure::{self, Target};

fn schedule() -> Command<'static> {
    erasure::Command::Schedule(Target::User(jid("ann")), 1_000_000).into()
}

fn cancel() -> Command<'static> {
    erasure::Command::Cancel(Target::User(jid("ann"))).into()
}

fn reasons(clients: &mut Clients) -> Vec<DisabledBy> {
    clients.harness.router = restored(&snapshot(&clients.harness.router)).expect("whole");
    account(clients, "ann").reasons().collect()
}

#[test]
fn each_source_lifts_only_its_own_reason() {
    let mut clients = Clients::new(&[]);
    for (command, expected) in [
        (import("ann", None), &[][..]),
        (disable("ann", Directory), &[Directory]),
        (import("ann", None), &[Directory]),
        (
            abuse::Command::LockOut(jid("ann"), Some(vec![2])).into(),
            &[Directory],
        ),
        (schedule(), &[Erasure, Directory]),
        (cancel(), &[Directory]),
        (disable("ann", Import), &[Import, Directory]),
        (
            disable("ann", Administrator),
            &[Administrator, Import, Directory],
        ),
        (admit("ann", None, "s"), &[Administrator, Import]),
        (schedule(), &[Administrator, Erasure, Import]),
        (accounts::Command::Enable(jid("ann")).into(), &[]),
    ] {
        assert_eq!(clients.configure(&command), Ok(()));
        assert_eq!(reasons(&mut clients), expected, "{command:?}");
    }
}

#[test]
fn an_administrators_password_overrules_only_the_directory() {
    let mut clients = Clients::new(&[]);
    run(
        &mut clients,
        [
            import("ann", None),
            disable("ann", Directory),
            disable("ann", Import),
        ],
    );
    assert!(!*account(&clients, "ann").is_exempt);

    give_password(&mut clients, "ann");
    assert_eq!(reasons(&mut clients), [Import]);
    assert!(*account(&clients, "ann").is_exempt);
}

#[test]
fn raising_the_level_finds_an_erasure_behind_another_reason() {
    let mut clients = at_level_6();
    run(
        &mut clients,
        [
            admit("ann", None, "s"),
            disable("ann", Administrator),
            schedule(),
        ],
    );
    assert_eq!(reasons(&mut clients), [Administrator]);

    clients.harness.raise();
    assert_eq!(reasons(&mut clients), [Administrator, Erasure]);
}
