//! Groups follow the spec, and keep what others have added to them.

use serde_json::Value;
use xmpp_node_api::admin::{GroupMember, MembershipSource};

use super::domains::{requests, set_fields, started};
use super::member::Member;
use super::*;

const SALES: &str = "example.test/Sales";

fn spec(members: &[&str], room: &str) -> Value {
    json!({ "groups": [{ "name": "Sales", "members": members, "rooms": [{ "name": room }] }] })
}

/// The members and rooms of the group.
fn held(member: &Member) -> Vec<String> {
    let held = member.state().settings.groups[SALES].clone();
    let members = held
        .members
        .iter()
        .map(|it| it.jid.replace("@example.test", ""));
    members
        .chain(held.group.rooms.into_iter().map(|it| it.name))
        .collect()
}

fn change_members(member: &Member, change: impl FnOnce(&mut Vec<GroupMember>)) {
    change(
        &mut member
            .state()
            .settings
            .groups
            .get_mut(SALES)
            .expect("the group")
            .members,
    );
}

#[tokio::test]
async fn similar_names_are_reported_until_one_is_gone() {
    let (mut world, member) = started("127.88.41.77").await;
    member.state().level = 7;

    for (second, reason) in [("sales", "DuplicateGroups"), ("Staff", "AsDesired")] {
        requests(
            &mut world,
            &json!({ "groups": [{ "name": "Sales" }, { "name": second }] }),
        )
        .await;
        requests(&mut world, &json!({})).await;
        assert_eq!(world.condition("GroupsReady").1, reason);
    }
}

#[tokio::test]
async fn only_what_the_spec_has_listed_is_removed_also_after_a_restore() {
    let (mut world, member) = started("127.88.41.1").await;
    for name in ["ann", "bob"] {
        member
            .state()
            .settings
            .passwords
            .insert(name.to_owned(), json!("p"));
    }
    requests(&mut world, &spec(&["ann", "annn", "bob"], "sales")).await;
    assert_eq!(world.condition("GroupsReady").1, "WaitsForLevel");

    member.state().level = 7;
    requests(&mut world, &json!({})).await;
    assert_eq!(world.condition("GroupsReady").1, "Refused");
    assert_eq!(held(&member), ["ann", "bob", "sales"]);

    let jid = "invited@example.test".to_owned();
    change_members(&member, |it| {
        it.push(GroupMember {
            jid,
            ..GroupMember::default()
        })
    });
    let backup = member.state().clone();
    for _ in 0..2 {
        *member.state() = backup.clone();
        requests(&mut world, &spec(&["ann"], "sales@conference.example.test")).await;
        assert_eq!(world.condition("GroupsReady").0, "True");
        assert_eq!(held(&member), ["ann", "invited", "sales"]);
    }

    // Somebody else has got Ann's name.
    member.state().erased.push("user/ann".to_owned());
    change_members(&member, |it| drop(it.remove(0)));
    requests(&mut world, &spec(&["ann"], "sales")).await;
    assert_eq!(world.condition("GroupsReady").1, "RemovedUserListed");

    requests(&mut world, &json!({ "groups": [] })).await;
    assert_eq!(held(&member), ["invited"]);
}

#[tokio::test]
async fn the_manifest_becomes_the_source_of_its_members_when_the_level_rises() {
    let (mut world, member) = started("127.88.41.80").await;
    let sales = || member.state().settings.groups[SALES].clone();
    for (level, sources) in [(7, vec![]), (8, vec![MembershipSource::Manifest])] {
        member.state().level = level;
        requests(&mut world, &spec(&["juliet"], "sales")).await;
        assert_eq!(world.condition("GroupsReady").0, "True");
        assert_eq!(sales().members[0].sources, sources);
        assert_eq!(sales().group.listed, level == 8);
    }

    let invited = GroupMember {
        jid: "invited@example.test".to_owned(),
        ..GroupMember::default()
    };
    change_members(&member, |it| it.push(invited));
    requests(&mut world, &json!({ "groups": [] })).await;
    assert_eq!(held(&member), ["invited"]);
    assert!(!sales().group.listed);
}

#[tokio::test]
async fn an_event_names_a_deleted_member_who_has_another_source() {
    let (mut world, member) = started("127.88.41.81").await;
    member.state().level = 8;

    for stays in [false, true] {
        requests(&mut world, &spec(&["juliet"], "sales")).await;
        change_members(&member, |it| {
            it[0]
                .sources
                .extend(stays.then_some(MembershipSource::Ldap));
        });

        set_fields(&mut world, &spec(&[], "sales"));
        let written = world.reconcile().await.0;
        assert_eq!(held(&member).contains(&"juliet".to_owned()), stays);
        assert_eq!(written.contains(&"event MemberStays".to_owned()), stays);
    }
}

#[tokio::test]
async fn a_repeated_group_is_merged_and_named() {
    let (mut world, member) = started("127.88.5.44").await;
    member.state().level = 7;
    let again = json!({ "name": "Sales", "domain": "example.test", "members": ["juliet"] });
    requests(
        &mut world,
        &json!({ "groups": [{ "name": "Sales" }, again] }),
    )
    .await;

    let (status, _, message) = world.condition("GroupsReady");
    assert_eq!(held(&member), ["juliet"]);
    assert!(
        status == "True" && message.starts_with("spec.groups[1] repeats"),
        "{message}"
    );
}
