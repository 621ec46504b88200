//! Users over several reconciliations.

use aws_lc_rs::hmac;

use super::*;

fn record() -> Record {
    Record {
        key: hmac::Key::new(hmac::HMAC_SHA256, &[7; 32]),
        users: BTreeMap::new(),
    }
}

fn desired(users: &[(&str, Option<&str>)]) -> BTreeMap<String, Option<Secret>> {
    let one = |(name, password): &(&str, Option<&str>)| {
        let password = password.map(|password| Secret::new(password.to_owned()));
        ((*name).to_owned(), password)
    };
    users.iter().map(one).collect()
}

/// A cluster and the record of its users over several reconciliations.
struct World {
    record: Record,
    actual: Actual,
    policy: Policy,
}

const POLICY: Policy = Policy {
    level: 6,
    grace_seconds: 60,
};

impl World {
    fn new(actual: &[&str]) -> Self {
        let users = actual.iter().map(|name| (*name).to_owned()).collect();
        Self {
            record: record(),
            actual: Actual {
                users,
                ..Actual::default()
            },
            policy: POLICY,
        }
    }

    /// The requests of one reconciliation. With `dies` the reconciliation ends before it writes the
    /// record for the second time.
    fn reconcile(&mut self, users: &[(&str, Option<&str>)], dies: bool) -> Vec<String> {
        let changes = changes(&desired(users), &self.record, &self.actual, self.policy);
        self.record.users.extend(changes.before);
        let mut asked = Vec::new();
        let mut after = self.record.clone();
        for change in changes.now {
            for request in &change.requests {
                asked.push(format!("{} {}", request.name(), change.name));
                let (actual, name) = (&mut self.actual, change.name.clone());
                match request {
                    Request::PutUser { .. } => actual.users.insert(name),
                    Request::RemoveUser { .. } => actual.users.remove(&name),
                    Request::ScheduleErasure { .. } => actual.pending.insert(name),
                    Request::CancelErasure { .. } => actual.pending.remove(&name),
                    Request::DisableUser { .. } => actual.disabled.insert(name),
                    _ => actual.disabled.remove(&name),
                };
            }
            after.users.insert(change.name, change.after);
        }
        for name in changes.stale {
            after.users.remove(&name);
        }
        if !dies {
            self.record = after;
        }
        asked
    }
}

const NOTHING: [&str; 0] = [];

#[test]
fn users_come_change_and_go_with_the_secret_and_rest_in_between() {
    let mut world = World::new(&[]);
    let two = [("juliet", Some("one")), ("romeo", Some("two"))];
    assert_eq!(
        world.reconcile(&two, false),
        ["put_user juliet", "put_user romeo"]
    );
    assert_eq!(world.reconcile(&two, false), NOTHING);
    let changed = [("juliet", Some("new")), ("romeo", Some("two"))];
    assert_eq!(world.reconcile(&changed, false), ["put_user juliet"]);
    assert_eq!(
        world.reconcile(&changed[..1], false),
        ["schedule_erasure romeo"]
    );
    assert_eq!(world.reconcile(&changed[..1], false), NOTHING);
    world.actual.users.remove("juliet");
    assert_eq!(world.reconcile(&changed[..1], false), ["put_user juliet"]);
    assert_eq!(world.reconcile(&[], false), ["schedule_erasure juliet"]);
    assert_eq!(
        world.reconcile(&changed, false),
        ["cancel_erasure juliet", "cancel_erasure romeo"]
    );
}

#[test]
fn a_key_that_returns_with_another_password_needs_an_administrator() {
    let namesake = [("romeo", Some("another"))];
    for (dies, is_restored) in [(false, false), (true, false), (false, true)] {
        let mut world = World::new(&[]);
        world.reconcile(&[("romeo", Some("one"))], false);
        world.reconcile(&[], false);
        if is_restored {
            world.record.rewind();
            world.reconcile(&[], false);
        }

        assert_eq!(world.reconcile(&namesake, dies), ["put_user romeo"]);
        world.reconcile(&namesake, false);
        let rest = changes(&desired(&namesake), &world.record, &world.actual, POLICY);
        assert!(rest.now.is_empty() && world.actual.pending.contains("romeo"));
        assert_eq!(rest.unconfirmed, ["romeo"]);

        world.actual.pending.clear();
        world.reconcile(&namesake, false);
        assert_eq!(world.reconcile(&[], false), ["schedule_erasure romeo"]);
    }
}

#[test]
fn a_restore_sets_no_password_that_would_enable_a_user_who_has_left_the_directory() {
    let mut world = World::new(&[]);
    let two = [("juliet", Some("one")), ("romeo", Some("two"))];
    world.reconcile(&two, false);

    world.actual.departed.insert("romeo".to_owned());
    world.record.rewind();
    assert_eq!(world.reconcile(&two, false), ["put_user juliet"]);

    world.actual.departed.clear();
    assert_eq!(world.reconcile(&two, false), ["put_user romeo"]);
}

#[test]
fn who_was_there_gets_the_password_and_is_disabled_instead_of_removed() {
    let mut world = World::new(&["nurse", "tybalt"]);
    assert_eq!(
        world.reconcile(&[("nurse", Some("x"))], false),
        ["put_user nurse"]
    );
    assert_eq!(world.reconcile(&[("nurse", Some("x"))], false), NOTHING);
    assert_eq!(world.reconcile(&[], false), ["disable_user nurse"]);
    assert_eq!(world.reconcile(&[], false), NOTHING);
    assert!(world.actual.users.contains("nurse") && world.actual.users.contains("tybalt"));
    assert_eq!(
        world.reconcile(&[("nurse", Some("x"))], false),
        ["enable_user nurse"]
    );
}

#[test]
fn a_pass_that_dies_does_not_forget_whom_it_made() {
    let mut world = World::new(&[]);
    assert_eq!(
        world.reconcile(&[("juliet", Some("x"))], true),
        ["put_user juliet"]
    );
    assert_eq!(
        world.reconcile(&[("juliet", Some("x"))], true),
        ["put_user juliet"]
    );
    assert_eq!(world.reconcile(&[], true), ["schedule_erasure juliet"]);
    assert_eq!(world.reconcile(&[], false), NOTHING);
    assert_eq!(world.record.users["juliet"].removal, Some(Removal::Done));
}

#[test]
fn without_a_grace_period_a_removed_user_is_locked_out_as_the_level_allows() {
    let ann = [("ann", Some("x"))];
    for (level, grace_seconds, is_disabled, removed, returned) in [
        (5, 60, false, "disable_user ann", "enable_user ann"),
        // The administrator has disabled this one.
        (5, 60, true, "disable_user ann", ""),
        (4, 60, false, "put_user ann", "put_user ann"),
        (4, 0, false, "remove_user ann", "put_user ann"),
    ] {
        let mut world = World::new(&[]);
        world.policy = Policy {
            level,
            grace_seconds,
        };
        world.reconcile(&ann, false);
        world
            .actual
            .disabled
            .extend(is_disabled.then(|| "ann".to_owned()));
        assert_eq!(world.reconcile(&[], true), [removed]);
        world.reconcile(&[], false);
        assert_eq!(world.reconcile(&[], false), NOTHING);
        assert_eq!(world.reconcile(&ann, false).join(" "), returned);
    }
}

#[test]
fn the_record_remembers_a_bounded_number_of_erased_users() {
    let mut world = World::new(&[]);
    let erased = |n| (format!("u{n}"), Entry::default().at(Removal::Done));
    world.record.users.extend((0..MAX_REMOVALS + 5).map(erased));
    world.reconcile(&[], false);
    assert_eq!(world.record.users.len(), MAX_REMOVALS);
}

#[test]
fn a_user_whose_password_is_not_known_is_left_alone() {
    let mut world = World::new(&[]);
    world.reconcile(&[("juliet", Some("x"))], false);
    assert_eq!(
        world.reconcile(&[("juliet", None), ("romeo", None)], false),
        NOTHING
    );
    assert!(world.actual.users.contains("juliet"));
}

#[test]
fn a_pass_changes_no_more_than_its_share() {
    let names: Vec<String> = (0..MAX_USERS_AT_ONCE + 7)
        .map(|n| format!("u{n:03}"))
        .collect();
    let users: Vec<_> = names
        .iter()
        .map(|name| (name.as_str(), Some("x")))
        .collect();
    let first = changes(&desired(&users), &record(), &Actual::default(), POLICY);
    assert_eq!((first.now.len(), first.left), (MAX_USERS_AT_ONCE, 7));
    assert_eq!(first.before.len(), MAX_USERS_AT_ONCE);
    let mut world = World::new(&[]);
    assert_eq!(world.reconcile(&users, false).len(), MAX_USERS_AT_ONCE);
    assert_eq!(world.reconcile(&users, false).len(), 7);
    assert_eq!(world.reconcile(&users, false), NOTHING);
}

#[test]
fn the_record_shows_neither_passwords_nor_who_has_the_same() {
    let mut world = World::new(&[]);
    world.reconcile(&[("a", Some("s3cr3t")), ("b", Some("s3cr3t"))], false);
    let text = serde_json::to_string(&world.record.users).expect("plain data");
    assert!(!text.contains("s3cr3t") && !format!("{:?}", world.record).contains("s3cr3t"));
    let hashes: BTreeSet<_> = world
        .record
        .users
        .values()
        .map(|one| &one.keyed_hash)
        .collect();
    assert_eq!(hashes.len(), 2);
}

#[test]
fn a_record_that_was_stored_before_is_still_read() {
    let stored = r#"{"juliet":{"print":"0f","made":true},"nurse":{"made":false}}"#;
    let users: BTreeMap<String, Entry> = serde_json::from_str(stored).expect("a record");
    assert_eq!(users["juliet"].keyed_hash.as_deref(), Some("0f"));
    assert_eq!(serde_json::to_string(&users).expect("plain data"), stored);
}

#[test]
fn members_read_from_the_record_which_users_the_manifest_lists() {
    let unused = Entry {
        unused_since: Some(String::new()),
        ..Entry::default()
    };
    let users = [
        ("ann".to_owned(), Entry::default()),
        ("bob".to_owned(), Entry::default().at(Removal::Done)),
        ("cyd".to_owned(), unused),
    ];
    let record = serde_json::json!(crate::keyring::StoredUsers {
        key: Secret::new(String::new()),
        users: users.into(),
    });

    for name in ["ann", "bob", "cyd", "dan"] {
        let is_listed = xmpp_node_api::admin::is_manifest_user(&record.to_string(), name);
        assert_eq!(is_listed, Some(name == "ann"), "{name}");
    }
}
