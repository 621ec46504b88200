//! The rules that need a clock or many names. `reconcile::tests::bridges` has the others.

use jiff::SignedDuration;
use serde_json::{Value, json};

use super::*;

fn spec(mut fields: Value) -> XmppClusterSpec {
    fields["domain"] = "example.test".into();
    fields["bridgeResources"]["allowedNamespaces"] = json!(["a", "b"]);
    serde_json::from_value(fields).expect("a spec")
}

/// Decides claims such as `a/cb1`, given from the oldest to the newest. Returns the refusals.
fn refused(holders: &mut Holders, spec: &XmppClusterSpec, all: &[&str], day: i64) -> Vec<String> {
    let mut claims = Claims::default();
    for (second, claim) in (0..).zip(all) {
        let (namespace, name) = claim.split_once('/').expect("two parts");
        let asked = serde_json::from_value(json!({ "clusterRef": { "name": "xmpp" } }));
        let mut claim = XmppBridge::new(name, asked.expect("a spec"));
        claim.metadata.namespace = Some(namespace.to_owned());
        claim.metadata.creation_timestamp = Timestamp::from_second(second).ok().map(Time);
        claims.all.insert(0, claim);
    }

    let now = Timestamp::UNIX_EPOCH + SignedDuration::from_hours(24 * day);
    let refused = holders.decide(spec, &claims, now).refused.into_iter();
    refused
        .map(|(claim, why)| format!("{} {}", claim.key().0, why.reason))
        .collect()
}

#[test]
fn the_oldest_claim_wins_and_keeps_its_name_for_the_grace_period() {
    let (mut holders, spec) = (Holders::default(), spec(json!({})));
    let mut on = |day, claims: &[&str]| refused(&mut holders, &spec, claims, day);
    assert_eq!(
        on(0, &["c/x", "b/x", "a/x"]),
        ["c NamespaceNotAllowed", "a NameTaken"]
    );
    assert_eq!(on(1, &["a/x"]), ["a NameTaken"]);
    assert_eq!(on(7, &["a/x", "b/x"]), ["a NameTaken"]);
    assert_eq!(on(10, &["a/x"]), ["a NameTaken"]);
    assert_eq!(on(16, &["a/x"]), ["a NameTaken"]);
    assert_eq!(on(17, &["a/x"]), [""; 0]);
}

#[test]
fn a_name_that_was_in_the_spec_stays_reserved_after_the_grace_period() {
    let mut holders = Holders::default();
    refused(
        &mut holders,
        &spec(json!({ "bridges": [{ "name": "x" }] })),
        &[],
        0,
    );
    for day in [1, 400] {
        assert_eq!(
            refused(&mut holders, &spec(json!({})), &["a/x"], day),
            ["a NameReserved"]
        );
    }
}

#[test]
fn names_that_the_cluster_uses_need_an_assignment() {
    for name in ["upload", "rooms", "bot", "gateway", "focus"] {
        let mut fields = json!({
            "roomServices": [{ "domain": "rooms.example.test", "owners": ["x@bot.example.test"] }],
            "federation": { "bridges": ["gateway"] },
            "jitsi": { "release": "jitsi" },
        });
        let claim = format!("a/{name}");
        let decide = |fields| refused(&mut Holders::default(), &spec(fields), &[&claim], 0);
        assert_eq!(decide(fields.clone()), ["a NameReserved"], "{name}");

        fields["bridgeResources"]["assignments"] = json!([{ "name": name, "namespace": "a" }]);
        assert_eq!(decide(fields), [""; 0], "{name}");
    }
}

#[test]
fn one_namespace_cannot_use_up_the_names() {
    let many: Vec<String> = (0..=MAX_PER_NAMESPACE)
        .map(|it| format!("a/x{it}"))
        .collect();
    let claims: Vec<&str> = many.iter().map(String::as_str).chain(["b/y"]).collect();
    let found = refused(&mut Holders::default(), &spec(json!({})), &claims, 0);
    assert_eq!(found, ["a TooManyBridges"]);
}
