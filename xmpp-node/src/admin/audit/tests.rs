//! The log has every value of every request, and no secret.

use serde_json::{Value, json};

use super::*;

/// Values that together have every field and every variant of a schema. Each text is a unique
/// marker, which goes to `markers` too.
fn samples(schema: &Value, root: &Value, markers: &mut Vec<String>) -> Vec<Value> {
    let mut of = |schema: &Value| samples(schema, root, markers);
    if let Some(name) = schema["$ref"].as_str() {
        return match name.rsplit('/').next() {
            Some("NodeId") => vec![json!("0000000000000007")],
            Some("HostPort") => vec![json!("host.test:7222")],
            Some("Timestamp") => vec![json!(xmpp_node_api::time::Timestamp::from_unix_ms(0))],
            // The schema of `Previewed` allows any object. This request has both a value and a
            // secret.
            Some("Previewed") => of(root["oneOf"]
                .as_array()
                .and_then(|all| all.iter().find(|it| it["required"][0] == "put_user"))
                .expect("the variant")),
            _ => of(root.pointer(&name[1..]).expect("a definition")),
        };
    }
    if let Some(variants) = schema["oneOf"]
        .as_array()
        .or_else(|| schema["anyOf"].as_array())
    {
        return variants.iter().flat_map(of).collect();
    }
    if let Some(fixed) = schema.get("const").or_else(|| schema["enum"].get(0)) {
        return vec![fixed.clone()];
    }
    match schema["type"]
        .as_str()
        .or_else(|| schema["type"][0].as_str())
    {
        Some("null") => Vec::new(),
        Some("boolean") => vec![json!(true)],
        Some("integer") => vec![json!(7)],
        Some("string") => {
            markers.push(format!("marker{}x", markers.len()));
            vec![json!(markers.last())]
        }
        Some("array") => of(&schema["items"])
            .into_iter()
            .map(|it| json!([it]))
            .collect(),
        Some("object") if schema["additionalProperties"].is_object() => {
            let values = of(&schema["additionalProperties"]).into_iter();
            values.map(|it| json!({ "key": it })).collect()
        }
        Some("object") => {
            let fields = schema["properties"].as_object().into_iter().flatten();
            let fields: Vec<_> = fields.map(|(name, it)| (name, of(it))).collect();
            let count = fields.iter().map(|(_, it)| it.len()).max().unwrap_or(1);
            let sample = |at: usize| {
                let fields = fields.iter();
                fields
                    .map(|(name, it)| (*name, it[at % it.len()].clone()))
                    .collect()
            };
            (0..count).map(sample).collect()
        }
        _ => panic!("no sample for {schema}"),
    }
}

fn logged(request: &Request) -> String {
    format!(
        "{:?} {:?} {:?}",
        object(request),
        change(request),
        values(request)
    )
}

#[test]
fn every_request_is_logged_with_all_its_values_and_without_its_secrets() {
    let root = schemars::schema_for!(Request).to_value();
    let mut markers = Vec::new();
    let mut names = Vec::new();
    let mut secrets = 0;
    for sample in samples(&root, &root, &mut markers) {
        let request: Request = serde_json::from_value(sample.clone())
            .unwrap_or_else(|error| panic!("{sample}: {error}"));
        let log = logged(&request);
        let debug = format!("{request:?}");
        let sent = sample.to_string();
        for marker in markers.iter().filter(|it| sent.contains(*it)) {
            // `Debug` hides exactly the secrets.
            if !debug.contains(marker) {
                assert!(!log.contains(marker), "the secret {marker} is in {log}");
                secrets += 1;
            } else if !sample[request.name()]["records"]
                .to_string()
                .contains(marker)
            {
                assert!(log.contains(marker), "{marker} of {sent} is not in {log}");
            }
            let wire = serde_json::to_string(&request).expect("JSON");
            assert!(wire.contains(marker), "redaction has outlasted its call");
        }
        names.push(request.name());
    }
    names.dedup();
    assert_eq!(names, Request::NAMES);
    assert!(secrets > 20, "only {secrets} secrets were tried");
}

#[test]
fn secrets_in_urls_and_in_misplaced_keys_are_left_out() {
    for domain in [
        json!({"directory": {"hook": {"url": "https://a.test/in?key=s3cr3t", "secret": ""}}}),
        json!({"directory": {"hook": {"url": "https://a.test/in/s3cr3t", "secret": ""}}}),
        json!({"directory": {"ldap": {"urls": ["ldap://ann:s3cr3t@a.test"]}}}),
        json!({"tokens": {"keys": {"jwks_url": "https://ann:s3cr3t@a.test/keys?s3cr3t"}}}),
        json!({"name": "a.test", "certificate": {"chain": "-----BEGIN PRIVATE KEY-----\ns3cr3t", "key": ""}}),
    ] {
        let body = json!({ "domain": domain }).to_string();
        let log = logged(&Request::parse("put_domain", body.as_bytes()).expect("a request"));
        assert!(!log.contains("s3cr3t") && log.contains("a.test"), "{log}");
    }
}

#[test]
fn values_are_pairs_that_a_text_cannot_forge() {
    let of =
        |name, body: Value| values(&Request::parse(name, body.to_string().as_bytes()).expect(name));
    let chat = of("set_chat", json!({"archive_days": 1})).concat();
    assert!(
        chat.contains("archive_days=1 ") && chat.contains("upload=null"),
        "{chat}"
    );
    let user = of(
        "set_user",
        json!({"name": "ann", "display_name": "a'\nname=bob"}),
    )
    .concat();
    assert!(user.contains("display_name='a'' name=bob'"), "{user}");
    assert_eq!(of("stop_rooms", json!({})), [""; 0]);
}

#[test]
fn a_long_list_takes_several_bounded_lines() {
    let groups = |count: usize, text: &str| {
        values(&Request::SetUser {
            name: text.repeat(100),
            display_name: None,
            groups: Some((0..count).map(|it| format!("{text}{it}")).collect()),
        })
    };
    let whole = groups(1000, "group");
    assert!(whole.len() > 1 && whole.concat().contains("groups[999]=group999"));
    let cut = groups(1000, &"\u{10000}".repeat(300));
    assert!(cut.len() == 32 && cut[31].contains("omitted"));
    assert!(whole.iter().chain(&cut).all(|line| line.len() <= 4096));
}

#[test]
fn object_and_change_are_told_without_secrets() {
    for (name, body, told) in [
        (
            "put_user",
            r#"{"name":"ann","password":"s3cr3t"}"#,
            (Some("ann"), None),
        ),
        (
            "put_user",
            r#"{"name":"ann","password":"s3cr3t","replace":true}"#,
            (Some("ann"), Some("password")),
        ),
        (
            "put_bridge",
            r#"{"name":"cb1","secret":"s3cr3t"}"#,
            (Some("cb1"), None),
        ),
        (
            "end_session",
            r#"{"name":"ann","resource":"phone"}"#,
            (Some("ann/phone"), None),
        ),
        (
            "set_user",
            r#"{"name":"ann","groups":["a","b"]}"#,
            (Some("ann"), Some("groups=a,b")),
        ),
        (
            "set_room",
            r#"{"name":"hall","settings":{"password":"s3cr3t"}}"#,
            (Some("hall"), Some("password")),
        ),
        (
            "set_room",
            r#"{"name":"hall","settings":{"public":false},"affiliations":{"e@x.test":"outcast"}}"#,
            (Some("hall"), Some("public=false e@x.test=outcast")),
        ),
        (
            "remove_domain",
            r#"{"name":"x.test","users":true}"#,
            (Some("x.test"), Some("with its users")),
        ),
        (
            "move_store",
            r#"{"postgresql":"postgresql://a:s3cr3t@x/d"}"#,
            (None, None),
        ),
    ] {
        let request = Request::parse(name, body.as_bytes()).expect("a request");
        assert_eq!(
            (object(&request).as_deref(), change(&request).as_deref()),
            told,
            "{body}"
        );
    }
}
