//! An import gives no access back without a confirmation.

use super::*;
use xmpp_core::modules::muc::{RoomExtras, Switch};
use xmpp_core::modules::origins::Details;
use xmpp_core::modules::shared_roster::Membership;

const UNCONFIRMED: Details = Details {
    keeps_withdrawn: true,
    is_former_password: false,
    written: None,
};
const DAY_MS: u64 = 86_400_000;

impl Chat {
    fn merge_with(&mut self, details: Details, owner: &str, list: List) -> Vec<String> {
        let merge = Merge {
            owner: jid(owner),
            source: Some("old".to_owned()),
            removes: true,
            list,
        };
        self.follow(origins::Command::MergeWith(merge.into(), details.into()))
    }

    fn would_return(&self, owner: &str, written: Option<u64>) -> bool {
        let owner = BareJid::of(owner).expect("bare");
        origins::would_return(&self.harness.router, owner, "old", written)
    }
}

fn diary(model: &str, affiliations: &[(&str, bool)]) -> PepNode {
    PepNode {
        name: "diary".to_owned(),
        config: [("pubsub#access_model".to_owned(), vec![model.to_owned()])].into(),
        affiliations: affiliations
            .iter()
            .map(|it| (it.0.to_owned(), it.1))
            .collect(),
        ..PepNode::default()
    }
}

fn extras(archived: Option<bool>, reasons: &[(&str, &str)]) -> List {
    let reasons = reasons.iter().map(|it| (it.0.to_owned(), it.1.to_owned()));
    List::RoomExtras(RoomExtras {
        archived,
        ban_reasons: reasons.collect(),
    })
}

fn switched(switch: Switch, is_on: bool) -> List {
    List::RoomSwitches([(switch, is_on)].into(), RoomExtras::default())
}

/// Eve, her diary and the cellar have been imported.
fn imported() -> Chat {
    let mut chat = Chat::new();
    chat.harness.propose(1, &pep::Command::Enable(true).into());
    chat.merge(CELLAR, cellar("", &[]));
    chat.merge(EVE, account(b"trial", false));
    chat.merge(EVE, List::Nodes(vec![diary("whitelist", &[])]));
    chat.import(Import::Add(jid(EVE), Part::Node(diary("whitelist", &[]))));
    chat
}

#[test]
fn what_an_import_has_withdrawn_returns_only_with_a_confirmation() {
    let bob = |affiliation| cellar("", &[(BOB, affiliation)]);
    let node = |model, named: &[(&str, bool)]| List::Nodes(vec![diary(model, named)]);
    let staff = Membership::new("", vec!["staff".to_owned()]).expect("a group");

    for (owner, wider, narrower) in [
        (CELLAR, cellar("", &[]), bob(Affiliation::Outcast)),
        (CELLAR, bob(Affiliation::Member), cellar("", &[])),
        (
            CELLAR,
            switched(Switch::ReadOnly, false),
            switched(Switch::ReadOnly, true),
        ),
        (
            CELLAR,
            switched(Switch::ReadOnlyReactions, true),
            switched(Switch::ReadOnlyReactions, false),
        ),
        (CELLAR, bob(Affiliation::Owner), bob(Affiliation::Admin)),
        (CELLAR, cellar("", &[]), cellar("sesame", &[])),
        (CELLAR, cellar("leaked", &[]), cellar("sesame", &[])),
        (CELLAR, extras(None, &[]), extras(Some(false), &[])),
        (EVE, account(b"", false), account(b"", true)),
        (EVE, blocked(&[]), blocked(&[BOB])),
        (EVE, contacts(&[(BOB, true)]), contacts(&[(BOB, false)])),
        (
            EVE,
            List::Groups(staff),
            List::Groups(Membership::default()),
        ),
        (EVE, node("open", &[]), node("presence", &[])),
        (EVE, node("open", &[]), node("open", &[(BOB, false)])),
        (
            EVE,
            node("whitelist", &[(BOB, true)]),
            node("whitelist", &[]),
        ),
    ] {
        let mut chat = imported();
        let mut verdicts = |details, list: &List| {
            let plan = chat.merge_with(details, owner, list.clone());
            String::from_iter(plan.iter().filter_map(|it| it.rsplit(' ').next()))
        };

        assert_ne!(verdicts(UNCONFIRMED, &wider), "unconfirmed", "{wider:?}");
        let steps = [
            verdicts(UNCONFIRMED, &narrower),
            verdicts(UNCONFIRMED, &wider),
            verdicts(UNCONFIRMED, &wider),
            verdicts(Details::default(), &wider),
            verdicts(UNCONFIRMED, &wider),
        ];
        assert_eq!(
            steps,
            ["follows", "unconfirmed", "unconfirmed", "follows", ""],
            "{wider:?}"
        );
    }
}

#[test]
fn a_node_that_was_closed_here_stays_closed_although_its_user_has_never_logged_in() {
    let mut chat = imported();
    let open = || List::Nodes(vec![diary("open", &[])]);
    chat.merge(EVE, open());
    chat.import(Import::Add(jid(EVE), Part::Node(diary("whitelist", &[]))));

    for _ in 0..2 {
        assert_eq!(
            chat.merge_with(UNCONFIRMED, EVE, open()),
            ["diary unconfirmed"]
        );
    }
}

#[test]
fn a_right_that_was_withdrawn_on_both_servers_does_not_return() {
    let mut chat = imported();
    let trial = || cellar("", &[(BOB, Affiliation::Admin)]);
    chat.merge(CELLAR, trial());
    chat.affiliate(BOB, "none");

    assert_eq!(chat.merge(CELLAR, cellar("", &[])), NOTHING);
    assert_eq!(
        chat.merge_with(UNCONFIRMED, CELLAR, trial()),
        ["bob unconfirmed"]
    );
}

#[test]
fn replaced_passwords_are_remembered_and_do_not_return() {
    let mut chat = imported();
    for password in [b"later", b"final"] {
        chat.merge_with(UNCONFIRMED, EVE, account(password, false));
    }
    let former = origins::former_passwords(&chat.harness.router, BareJid::of(EVE).expect("bare"));
    assert_eq!(former, [b"trial", b"later"]);

    let details = Details {
        is_former_password: true,
        ..UNCONFIRMED
    };
    chat.merge_with(details, EVE, account(b"trial", false));
    assert_eq!(chat.account_data(EVE).0, b"final");
}

#[test]
fn an_older_export_that_was_never_imported_grants_nothing() {
    let mut chat = imported();
    let on = |day: u64| Details {
        written: Some(day * DAY_MS),
        ..UNCONFIRMED
    };
    chat.merge_with(on(9), CELLAR, cellar("", &[(CAT, Affiliation::Member)]));

    let room = || {
        cellar(
            "",
            &[(BOB, Affiliation::Member), (DAN, Affiliation::Outcast)],
        )
    };
    assert_eq!(
        chat.merge_with(on(8), CELLAR, room()),
        ["cat unconfirmed", "bob unconfirmed", "dan follows"]
    );
    assert_eq!(
        chat.merge_with(on(8), EVE, account(b"older", false)),
        ["passwords unconfirmed"]
    );
    assert!(!chat.may_enter("bob"));
    assert_eq!(
        [8, 9].map(|it| chat.would_return("fay@example.test", on(it).written)),
        [true, false]
    );
}

#[test]
fn a_room_with_extras_follows_its_source_and_is_remembered_after_its_end() {
    let mut chat = imported();
    chat.merge(CELLAR, cellar("", &[(BOB, Affiliation::Outcast)]));
    for reason in ["spam", "worse"] {
        chat.merge(CELLAR, extras(Some(false), &[(BOB, reason)]));
        let room = chat.harness.router.room(CELLAR).expect("a room");
        assert!(!room.is_archived() && room.ban_reasons()[BOB] == reason);
    }

    assert!(!chat.would_return(CELLAR, None));
    assert_eq!(chat.retire(CELLAR), ["rooms follows"]);
    assert!(chat.would_return(CELLAR, None));
}

#[test]
fn an_import_adds_and_lifts_only_its_own_reason() {
    for (other, planned) in [
        (DisabledBy::Directory, "accounts follows"),
        (DisabledBy::Administrator, "accounts stays"),
    ] {
        let mut chat = imported();
        chat.harness.propose(
            1,
            &accounts::Command::Disable(jid(EVE), DisabledBy::Directory).into(),
        );
        assert_eq!(chat.retire(EVE), ["users follows"]);
        chat.harness
            .propose(1, &accounts::Command::Disable(jid(EVE), other).into());

        assert_eq!(chat.merge(EVE, account(b"", false)), [planned]);
        assert!(chat.is_disabled(EVE));
    }
}

#[test]
fn reactions_stay_unless_a_merge_names_them_or_the_room_is_new() {
    let switch = Switch::ReadOnlyReactions;
    let is_on = |chat: &Chat| {
        chat.harness
            .router
            .room(CELLAR)
            .expect("a room")
            .is_on(switch)
    };
    let mut chat = imported();

    for is_new_room in [false, true] {
        let part = Part::Switches([(switch, true)].into(), is_new_room);
        chat.import(Import::Add(jid(CELLAR), part));
        assert_eq!(is_on(&chat), is_new_room);
    }

    chat.merge(CELLAR, switched(switch, true));
    let earlier_export = List::RoomReadOnly(RoomExtras::default(), true);
    assert_eq!(chat.merge(CELLAR, earlier_export), ["writing follows"]);
    assert!(is_on(&chat));
}
