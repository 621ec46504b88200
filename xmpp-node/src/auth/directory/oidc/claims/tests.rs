//! Tests of the rules for claims.

use serde_json::json;

use super::*;

const ISSUER: &str = "https://id.test";

/// The person of a token that has usual claims but for `changes`, in which `null` removes a claim.
/// Or the whole text of the refusal.
fn read(settings: Value, changes: Value, linked: Option<&str>) -> Result<Person, String> {
    let merged = |mut base: Value, changes: Value| {
        let all = base.as_object_mut().expect("an object");
        all.extend(serde_json::from_value::<Map<String, Value>>(changes).expect("an object"));
        all.retain(|_, it| !it.is_null());
        base
    };
    let settings = merged(json!({ "issuer": ISSUER, "audiences": ["xmpp"] }), settings);
    let usual =
        json!({ "iss": ISSUER, "aud": "xmpp", "exp": 1, "sub": "7", "preferred_username": "Ann" });
    let all = merged(usual, changes);
    let claims = Claims {
        settings: &serde_json::from_value(settings).expect("settings"),
        all: all.as_object().expect("an object"),
    };
    claims
        .user("a.test")
        .and_then(|local| claims.person(local, linked))
        .map_err(|it| format!("{}: {}", it.reason, it.evidence))
}

#[test]
fn a_refusal_names_the_claim_and_the_values_that_differ() {
    let hd = json!({ "required_claims": { "hd": ["a.test", "b.test"] } });
    let staff = json!({ "login_groups": ["staff"] });
    for (settings, changes, expected) in [
        (
            json!({}),
            json!({ "iss": "https://b.test" }),
            r#"(iss): iss is "https://b.test", expected https://id.test"#,
        ),
        (json!({}), json!({ "iss": "accounts.google.com" }), "(iss)"),
        (
            json!({}),
            json!({ "aud": ["account"] }),
            r#"(aud): aud is ["account"], expected xmpp"#,
        ),
        (json!({}), json!({ "aud": null }), "(aud): aud is missing"),
        (json!({}), json!({ "exp": null }), "lacks the claim exp"),
        (
            json!({}),
            json!({ "sub": null }),
            "lacks the claim sub: its claims are ",
        ),
        (json!({}), json!({ "sub": ["7"] }), "which is not usable"),
        (
            json!({}),
            json!({ "preferred_username": "ann@b.test" }),
            "the name domains are a.test",
        ),
        (
            json!({}),
            json!({ "preferred_username": "a\u{7}b" }),
            "cannot be part of a JID",
        ),
        (
            json!({ "name_claim": "email" }),
            json!({ "email": "ann@a.test", "email_verified": false }),
            "not verified",
        ),
        (
            json!({ "id_claim": "email" }),
            json!({ "email": "ann@a.test", "email_verified": false }),
            "not verified",
        ),
        (
            json!({ "required_claims": { "email": ["ann@a.test"] } }),
            json!({ "email": "ann@a.test", "email_verified": "false" }),
            "not verified",
        ),
        (
            json!({ "groups_claim": "email", "login_groups": ["ann@a.test"] }),
            json!({ "email": "ann@a.test", "email_verified": false }),
            "not verified",
        ),
        (
            json!({ "name_claim": "email" }),
            json!({ "email": "ann@a.test", "xms_edov": false }),
            "not verified",
        ),
        (
            json!({ "id_claim": "phone_number" }),
            json!({ "phone_number": "+4712345678", "phone_number_verified": false }),
            "not verified (phone_number_verified)",
        ),
        (
            json!({ "id_claim": "oid" }),
            json!({}),
            "lacks the claim oid",
        ),
        (
            hd.clone(),
            json!({}),
            "hd is missing, expected a.test, b.test",
        ),
        (hd, json!({ "hd": "c.test" }), r#"hd is "c.test""#),
        (
            staff.clone(),
            json!({ "groups": ["/staff"] }),
            r#"groups is ["/staff"], expected staff"#,
        ),
        (staff.clone(), json!({}), "groups is missing"),
        (
            staff,
            json!({ "_claim_names": { "groups": "src1" } }),
            "more groups than",
        ),
    ] {
        let refusal = read(settings, changes, None).expect_err(expected);
        assert!(refusal.contains(expected), "{refusal}");
    }
    let long =
        read(json!({}), json!({ "aud": "\u{85}\n".repeat(2000) }), None).expect_err("refused");
    assert!(
        long.len() < 300 && !long.contains(char::is_control),
        "{long}"
    );
}

#[test]
fn names_are_mapped_and_required_claims_have_any_listed_value() {
    let corp = json!({ "name_domains": ["corp.test"] });
    let required = json!({ "required_claims": { "amr": ["mfa"], "email_verified": ["true"], "org.id": ["1", "2"] } });
    for (settings, changes) in [
        (
            corp.clone(),
            json!({ "preferred_username": "Ann@Corp.test" }),
        ),
        (corp.clone(), json!({ "preferred_username": "ann@a.test" })),
        (corp, json!({})),
        (
            required,
            json!({ "amr": ["pwd", "mfa"], "email_verified": true, "org": { "id": 2 } }),
        ),
        (
            json!({ "issuer": GOOGLE }),
            json!({ "iss": "accounts.google.com" }),
        ),
    ] {
        assert_eq!(read(settings, changes, None).expect("a user").local, "ann");
    }
    let escaped = read(
        json!({}),
        json!({ "preferred_username": "O'Neil@a.test" }),
        None,
    );
    assert_eq!(escaped.expect("a user").local, r"o\27neil");
}

#[test]
fn only_a_list_of_groups_changes_the_shared_groups() {
    for (clears, changes, expected) in [
        (
            false,
            json!({ "groups": ["staff", "sales"], "name": "Ann\u{7}" }),
            Some(vec![SharedGroup::of_value("sales")]),
        ),
        (
            false,
            json!({ "groups": "sales" }),
            Some(vec![SharedGroup::of_value("sales")]),
        ),
        (false, json!({ "groups": [] }), Some(Vec::new())),
        (false, json!({}), None),
        (true, json!({}), Some(Vec::new())),
        (true, json!({ "hasgroups": true }), None),
        (true, json!({ "_claim_names": { "groups": "src1" } }), None),
    ] {
        let settings = json!({ "shared_groups": ["sales"], "clear_groups_without_claim": clears });
        let person = read(settings, changes.clone(), None).expect("a user");
        assert_eq!(person.groups, expected, "{changes}");
    }
}

#[test]
fn an_account_moves_to_another_claim_only_by_its_former_one() {
    let subjects = |claim: &str, changes: Value, linked: &str| {
        let linked = format!("{ISSUER}{linked}");
        let person = read(json!({ "id_claim": claim }), changes, Some(&linked))?;
        let all = [vec![person.subject], person.aliases].concat();
        Ok::<_, String>(all.join("|").replace(ISSUER, ""))
    };
    let oid = || json!({ "oid": "x" });
    assert_eq!(subjects("sub", oid(), " 7").as_deref(), Ok(" 7"));
    assert_eq!(subjects("oid", oid(), " 8").as_deref(), Ok("#oid x| 7"));
    assert_eq!(subjects("sub", oid(), "#oid y").as_deref(), Ok(" 7|#oid x"));
    assert_eq!(
        subjects("oidd", oid(), "#oid y").as_deref(),
        Ok("#oid x| 7")
    );
    assert_eq!(subjects("oidd", oid(), " 8").as_deref(), Ok(" 7"));
    let refusal = subjects("sub", json!({}), "#oid y").expect_err("no proof");
    assert!(
        refusal.contains("oid, by which the account is linked"),
        "{refusal}"
    );
    assert!(subjects("oidd", oid(), "/other 7").is_err());
}

#[test]
fn user_info_adds_only_what_the_token_lacks() {
    let merged = |mut token: Value, user_info: Value| {
        let user_info = serde_json::from_value(user_info).expect("an object");
        merge(token.as_object_mut().expect("an object"), user_info);
        token
    };

    for (token, user_info, expected) in [
        (
            json!({ "email": "a@a.test" }),
            json!({ "email": "A@a.test", "email_verified": true }),
            json!({ "email": "a@a.test", "email_verified": true }),
        ),
        (
            json!({ "email": "a@a.test", "email_verified": true }),
            json!({ "email": "a@a.test", "email_verified": false }),
            json!({ "email": "a@a.test", "email_verified": false }),
        ),
        (
            json!({ "sub": "7", "name": "A", "groups": null }),
            json!({ "sub": "7", "name": "B", "groups": ["x"], "iss": "x", "aud": "x", "exp": 1 }),
            json!({ "sub": "7", "name": "A", "groups": ["x"] }),
        ),
        (
            json!({ "sub": "7", "email_verified": true }),
            json!({ "sub": "7", "email": "b@a.test", "email_verified": false }),
            json!({ "sub": "7", "email": "b@a.test", "email_verified": false }),
        ),
        (
            json!({ "sub": "7", "email": "a@a.test" }),
            json!({ "sub": "7", "email": "b@a.test", "email_verified": true }),
            json!({ "sub": "7", "email": "a@a.test" }),
        ),
    ] {
        assert_eq!(merged(token, user_info), expected);
    }
}
