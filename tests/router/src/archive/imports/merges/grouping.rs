//! Imports of groups with their sources, IDs and rooms.

use super::*;
use xmpp_core::modules::groups::{self, Identity};
use xmpp_core::modules::shared_roster::{self, Membership, Source};
use xmpp_core::modules::transfer::{Group, RoomGroups, UserGroups};

const HOME: &str = "example.test";
const NEW: &str = "new@example.test";

impl Chat {
    fn grants(&self, user: &str) -> String {
        format!("{:?}", shared_roster::grants(&self.harness.router, user))
    }

    fn add_by_hand(&mut self, user: &str, group: &str) {
        let command = groups::Command::Grant {
            user: jid(user),
            group: group.to_owned(),
            source: Source::Hand,
        };
        self.harness.propose(1, &command.into());
    }
}

fn shared_group(name: &str, has_everyone: bool, id: Option<&str>) -> Group {
    Group {
        domain: HOME.to_owned(),
        name: name.to_owned(),
        has_everyone,
        identity: id.map(|id| Identity {
            source: Source::Ldap,
            id: id.to_owned(),
            label: name.to_owned(),
            is_renamed: false,
        }),
    }
}

fn member_of(group: Group, source: Option<Source>) -> List {
    List::GroupsWith(UserGroups {
        name: String::new(),
        groups: vec![(group, source.into_iter().collect())],
    })
}

fn room_of(group: Group) -> List {
    List::RoomGroups(RoomGroups {
        groups: vec![group],
        ..RoomGroups::default()
    })
}

fn by_names(name: &str, groups: &[&str]) -> List {
    let groups = groups.iter().map(|it| (*it).to_owned());
    List::Groups(Membership::new(name, groups).expect("in bounds"))
}

#[test]
fn an_import_changes_only_its_own_memberships() {
    let mut chat = Chat::new();
    chat.merge(NEW, account(b"keys", false));
    chat.merge(NEW, by_names("", &["A", "B"]));
    chat.add_by_hand(NEW, "B");
    chat.add_by_hand(NEW, "C");

    chat.merge_as("old", false, NEW, by_names("From a vCard", &[]));
    assert_eq!(
        chat.grants(NEW),
        r#"{"A": {Import}, "B": {Hand, Import}, "C": {Hand}}"#
    );

    chat.merge(NEW, by_names("", &["D"]));
    assert_eq!(
        chat.grants(NEW),
        r#"{"B": {Hand}, "C": {Hand}, "D": {Import}}"#
    );
}

#[test]
fn a_list_of_names_keeps_the_details_of_the_previous_import() {
    let mut chat = Chat::new();
    let has_everyone = |chat: &Chat| groups::everyone(&chat.harness.router, HOME).is_some();
    let detailed = UserGroups {
        name: String::new(),
        groups: vec![
            (shared_group("A", false, None), [Source::Hand].into()),
            (shared_group("B", false, None), [Source::Hand].into()),
            (shared_group("All", true, None), [].into()),
        ],
    };
    chat.merge(NEW, account(b"keys", false));
    chat.merge(NEW, List::GroupsWith(detailed));

    assert_eq!(chat.merge(NEW, by_names("", &["A", "B"])), NOTHING);
    chat.merge(NEW, by_names("", &["A", "C"]));
    assert_eq!(chat.grants(NEW), r#"{"A": {Hand}, "C": {Import}}"#);
    assert!(has_everyone(&chat));

    chat.merge(NEW, List::GroupsWith(UserGroups::default()));
    assert_eq!(chat.grants(NEW), "{}");
    assert!(!has_everyone(&chat));
}

#[test]
fn an_imported_group_of_a_directory_never_merges_by_name() {
    let mut chat = Chat::new();
    let sales = shared_group("Sales", false, Some("1"));
    chat.add_by_hand(BOB, "Sales");

    chat.merge(CELLAR, cellar("", &[]));
    chat.merge(CELLAR, room_of(sales.clone()));
    chat.merge(CAT, member_of(sales.clone(), Some(Source::Ldap)));

    assert_eq!(chat.grants(CAT), r#"{"Sales (2)": {Ldap}}"#);
    assert!(chat.may_enter("cat") && !chat.may_enter("bob"));
    assert_eq!(chat.merge(CELLAR, cellar("", &[])), NOTHING);
    assert_eq!(chat.merge(CELLAR, room_of(sales)), NOTHING);
}

#[test]
fn groups_that_were_imported_before_the_level_rose_still_follow() {
    let mut harness = Harness::with_limits(Limits::default());
    harness.twins = None;
    crate::rooms::raise(&mut harness, 7);
    let import = |harness: &mut Harness, list: List| {
        let merge = Merge {
            owner: jid(NEW),
            source: Some("old".to_owned()),
            removes: true,
            list,
        };
        harness.propose(1, &origins::Command::Merge(merge.into()).into());
    };

    import(&mut harness, account(b"keys", false));
    import(&mut harness, by_names("Old", &["A", "B"]));
    harness.raise();
    import(&mut harness, by_names("New", &["B"]));

    let found = shared_roster::membership(&harness.router, NEW).cloned();
    assert_eq!(found.map(List::Groups), Some(by_names("New", &["B"])));
}

#[test]
fn a_nick_waits_for_the_membership_from_a_group_and_ends_with_its_user() {
    let mut chat = Chat::new();
    let mut list = cellar("", &[]);
    if let List::Room(room) = &mut list {
        room.nicks.insert(BOB.to_owned(), "boss".to_owned());
    }

    chat.merge(CELLAR, list);
    assert!(chat.exported(CELLAR).contains("boss") && !chat.may_enter("bob"));
    chat.harness
        .propose(1, &Command::RemoveUser { name: "bob" });
    assert!(!chat.exported(CELLAR).contains("boss"));
}

#[test]
fn no_import_opens_a_private_room_to_all_users() {
    let mut chat = Chat::new();
    chat.add_by_hand(BOB, "Board");
    let plan = chat.merge(CAT, member_of(shared_group("Board", true, None), None));
    assert_eq!(plan, ["Board, as the group of all users stays"]);

    chat.merge(CAT, member_of(shared_group("All", true, None), None));
    assert_eq!(groups::everyone(&chat.harness.router, HOME), Some("All"));
    chat.merge(CELLAR, cellar("", &[]));
    let plan = chat.merge(CELLAR, room_of(shared_group("All", false, None)));
    assert_eq!(plan, ["All of example.test stays"]);

    let removal = groups::Command::Remove {
        domain: HOME.to_owned(),
        name: "All".to_owned(),
    };
    chat.harness.propose(1, &removal.into());
    chat.merge(ANN, member_of(shared_group("All", true, None), None));
    assert_eq!(groups::everyone(&chat.harness.router, HOME), None);
}
