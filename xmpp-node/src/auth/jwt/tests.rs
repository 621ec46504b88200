//! Tokens are made by the library `aws-lc-rs`, and by Python's `cryptography` (`vectors.json`).

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use serde_json::json;

use super::*;

const SECRET: &[u8] = b"a secret that others know too";
const NOW: u64 = 1_800_000_000;

fn token(claims: &Value) -> String {
    signed("HS256", claims, SECRET)
}

fn signed(alg: &str, claims: &Value, secret: &[u8]) -> String {
    with_header(&json!({ "alg": alg }), claims, secret)
}

fn with_header(header: &Value, claims: &Value, secret: &[u8]) -> String {
    let part = |value: &Value| BASE64_URL_SAFE_NO_PAD.encode(value.to_string());
    let text = format!("{}.{}", part(header), part(claims));
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret);
    let tag = hmac::sign(&key, text.as_bytes());
    format!("{text}.{}", BASE64_URL_SAFE_NO_PAD.encode(tag))
}

fn tokens(content: &[u8], rules: &str) -> Result<Tokens, ValidationError> {
    let dir = tempfile::tempdir().expect("a directory");
    std::fs::write(dir.path().join("keys"), content).expect("written");
    let config: config::Token = toml::from_str(rules).expect("a section");
    Tokens::load(&config, dir.path())
}

fn checked(rules: &str, token: &str) -> Result<TokenClaims, TokenError> {
    let tokens = tokens(&[SECRET, b"\n"].concat(), &format!("key = 'keys'\n{rules}"));
    let now = SystemTime::UNIX_EPOCH + Duration::from_secs(NOW);
    tokens.expect("a secret").check(Some(token), now)
}

#[test]
fn a_token_names_a_room_and_a_user() {
    let claims = json!({
        "room": "Tea", "sub": "meet.test", "exp": NOW + 60,
        "context": {"user": {"id": 7, "name": "Ann & \u{1}Bob", "x><": "y", "more": {}}, "group": "g"},
    });
    let grant = checked("", &token(&claims)).expect("good");
    assert_eq!(grant.room.as_deref(), Some("tea"));
    assert_eq!(
        grant.identity,
        "<identity><user><id>7</id><name>Ann &amp; Bob</name></user><group>g</group></identity>"
    );
    let all = checked("", &token(&json!({"room": "*"})));
    assert_eq!(all, Ok(TokenClaims::default()));
}

#[test]
fn each_refusal_has_its_cause() {
    let rules = "audience = 'jitsi'\nissuer = 'us'";
    let good =
        json!({"room": "*", "aud": ["x", "jitsi"], "iss": "us", "nbf": NOW + 20, "exp": NOW - 20});
    assert_eq!(checked(rules, &token(&good)), Ok(TokenClaims::default()));
    for (name, value, expected) in [
        ("exp", json!(NOW - 60), TokenError::Expired),
        ("nbf", json!(NOW + 60), TokenError::Early),
        ("iss", json!("them"), TokenError::Issuer),
        ("iss", Value::Null, TokenError::Issuer),
        ("aud", json!("jits"), TokenError::Audience),
        ("aud", json!([]), TokenError::Audience),
        ("room", Value::Null, TokenError::Room),
        ("room", json!({}), TokenError::Room),
        ("room", json!("a'b"), TokenError::RoomName),
    ] {
        let mut claims = good.clone();
        claims[name] = value;
        assert_eq!(checked(rules, &token(&claims)), Err(expected), "{claims}");
    }
    // A time that is not a number must not pass for none.
    for (name, time) in [
        ("exp", json!("1")),
        ("exp", Value::Null),
        ("nbf", Value::Null),
    ] {
        let odd = json!({"room": "*", name: time});
        let refused = checked("", &token(&odd)).expect_err("no time").to_string();
        assert!(
            refused.ends_with(&format!("{name} is not a number")),
            "{refused}"
        );
    }
    assert_eq!(checked("", ""), Err(TokenError::Missing));
    for bad in ["x", "a.b.c", "..", &"x".repeat(MAX_BYTES + 1)] {
        assert!(
            matches!(checked("", bad), Err(TokenError::Malformed(_))),
            "{bad}"
        );
    }
    let claims = json!({"room": "*"});
    let wrong = |token: &str| matches!(checked("", token), Err(TokenError::Signature(_)));
    assert!(wrong(&signed("HS256", &claims, b"another")));
    assert!(wrong(&signed("none", &claims, SECRET)));
    assert!(wrong(&signed("RS256", &claims, SECRET)));
    let text = token(&claims);
    let unsigned = &text[..=text.rfind('.').expect("a signature")];
    assert!(wrong(unsigned));
}

#[test]
fn rfc_7515_4_1_11_a_token_with_an_unknown_extension_is_refused() {
    let header = json!({"alg": "HS256", "crit": ["b64"], "b64": true});
    let extended = with_header(&header, &json!({"room": "*"}), SECRET);
    let refused = TokenError::Malformed("its header has an unknown extension (crit)");
    assert_eq!(checked("", &extended), Err(refused));
}

#[test]
fn public_keys_of_all_kinds_check_what_another_library_signed() {
    let vectors: Value = serde_json::from_str(include_str!("vectors.json")).expect("JSON");
    let set = vectors.to_string();
    let set = tokens(set.as_bytes(), "jwks = 'keys'").expect("a set");
    let now = SystemTime::now();
    for vector in vectors["tokens"].as_array().expect("a list") {
        let text = |name: &str| vector[name].as_str().expect("text").to_owned();
        let one = tokens(text("pem").as_bytes(), "key = 'keys'").expect("a key");
        let stored = TokenKeys::Key(admin::Secret::new(text("pem")));
        assert_eq!(needs_p521(&stored), text("kid") == "p");
        for tokens in [&set, &one] {
            let grant = tokens.check(Some(&text("token")), now).expect("good");
            assert_eq!(grant.room.as_deref(), Some("tea"), "{}", text("kid"));
            let changed = tokens.check(Some(&text("token").replacen(".e", ".f", 1)), now);
            assert!(matches!(changed, Err(TokenError::Signature(_))));
            // A public key is no secret, so it must not be taken for one.
            let forged = signed(
                "HS256",
                &json!({"room": "*"}),
                text("pem").trim_end().as_bytes(),
            );
            let refused = tokens.check(Some(&forged), now);
            assert!(matches!(refused, Err(TokenError::Signature(_))));
        }
    }
}

#[test]
fn a_public_key_that_is_not_in_pem_is_not_taken_for_a_secret() {
    let vectors: Value = serde_json::from_str(include_str!("vectors.json")).expect("JSON");
    let refused = |content: &[u8]| {
        let fault = tokens(content, "key = 'keys'").expect_err("no secret");
        assert!(fault.reason.contains("unsupported key format"), "{fault}");
    };
    for vector in vectors["tokens"].as_array().expect("a list") {
        let pem = vector["pem"].as_str().expect("text");
        let lines = pem.lines().filter(|line| !line.starts_with('-'));
        let bare: Vec<&str> = lines.collect();
        let der = BASE64_STANDARD.decode(bare.concat()).expect("Base64");
        refused(&der);
        refused(bare.join("\n").as_bytes());
        refused(BASE64_STANDARD.encode(pem).as_bytes());
        refused(format!("\"{}\"", bare.join("\\n")).as_bytes());
        let typeset = pem.replace("--", "\u{2014}").replace('\n', " ");
        refused(typeset.as_bytes());
        let unmarked: Vec<u8> = pem.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert!(tokens(&unmarked, "key = 'keys'").is_err());
        let wide = [b"\xff\xfe", &unmarked[..]].concat();
        for content in [wide, pem.replace('\n', "\\n").into_bytes()] {
            let read = tokens(&content, "key = 'keys'").expect("a public key");
            let token = vector["token"].as_str();
            assert!(read.check(token, SystemTime::now()).is_ok());
        }
    }
    let set = json!({ "keys": vectors["keys"] });
    refused(set.to_string().as_bytes());
    refused(b"ssh-ed25519 AAAA ann@example.test\n");
}

#[test]
fn a_file_without_a_key_is_refused_by_its_configuration_key() {
    for (content, rules, key, reason) in [
        ("", "key = 'keys'", "clients.token.key", "is empty"),
        (
            "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----",
            "key = 'keys'",
            "clients.token.key",
            "-pubout",
        ),
        (
            "-----BEGIN PUBLIC KEY-----\n*\n-----END PUBLIC KEY-----",
            "key = 'keys'",
            "clients.token.key",
            "invalid key",
        ),
        (
            "a\r\n# b\r\n",
            "key = 'keys'",
            "clients.token.key",
            "2 lines",
        ),
        ("a\u{200b}", "key = 'keys'", "clients.token.key", "U+200B"),
        ("{", "jwks = 'keys'", "clients.token.jwks", "JWKS"),
        (
            "{\"keys\": [{\"kty\": \"x\"}]}",
            "jwks = 'keys'",
            "clients.token.jwks",
            "no supported signing key",
        ),
        ("", "key = 'none'", "clients.token.key", "cannot be read"),
    ] {
        let fault = tokens(content.as_bytes(), rules).expect_err(reason);
        assert_eq!(fault.key, key);
        assert!(fault.reason.contains(reason), "{fault}");
    }
}

#[test]
fn claims_that_are_empty_or_not_asked_for_spoil_no_token() {
    for empty in [
        json!(null),
        json!(""),
        json!([]),
        json!({}),
        json!(false),
        json!(0),
    ] {
        for claims in [
            json!({"room": "*", "context": empty, "iss": empty, "aud": empty, "sub": empty}),
            json!({"room": "*", "context": {"user": empty, "group": empty}}),
        ] {
            let grant = checked("", &token(&claims)).expect("good");
            assert_eq!(
                grant.identity.is_empty(),
                !claims["context"]["user"].is_object(),
                "{claims}"
            );
        }
    }
}

#[test]
fn the_room_is_the_one_that_jitsi_meet_makes_of_the_name() {
    for (claim, room) in [
        (json!("Team Meeting"), "team%20meeting"),
        (json!("Team%20Meeting"), "team%20meeting"),
        (json!("%D0%A2%D0%B5"), "%d1%82%d0%b5"),
        (json!("\u{fb01}n 1"), "fin%201"),
        (json!("B\u{dc}ro"), "b\u{fc}ro"),
        (json!("100%"), "100%25"),
        (json!(4711), "4711"),
    ] {
        let grant = checked("", &token(&json!({ "room": claim }))).expect("good");
        assert_eq!(grant.room.as_deref(), Some(room), "{claim}");
    }
}

#[test]
fn each_key_of_a_set_works_or_is_named_and_spoils_no_other() {
    let secret = [0xfb; 32];
    let plain = BASE64_URL_SAFE_NO_PAD.encode(secret);
    let padded = BASE64_STANDARD.encode(secret);
    let set = json!({"keys": [
        null,
        {"kty": "oct", "kid": "padded", "k": padded, "crv": null, "use": null},
        {"kty": "oct", "kid": 7, "k": plain, "key_ops": ["verify"]},
        {"kty": "oct", "kid": "wider", "k": plain, "alg": "HS512"},
        {"kty": "oct", "kid": "wraps", "k": plain, "key_ops": ["wrapKey"]},
        {"kty": "EC", "kid": "large", "crv": "P-521"},
        {"kty": "RSA", "kid": "small", "n": plain, "e": "AQAB"},
        {"kty": "oct", "k": "?"},
    ]});
    let set = tokens(set.to_string().as_bytes(), "jwks = 'keys'").expect("a set");
    let admits = |kid: Value| {
        let token = with_header(
            &json!({"alg": "HS256", "kid": kid}),
            &json!({"room": "*"}),
            &secret,
        );
        set.check(Some(&token), SystemTime::now()).is_ok()
    };
    assert_eq!(
        [json!("padded"), json!(7), json!("wider"), json!("wraps")].map(admits),
        [true, true, false, false]
    );
    let skipped = set.skipped();
    let named: Vec<_> = skipped
        .iter()
        .filter_map(|it| it.split(" is skipped").next())
        .collect();
    assert_eq!(
        named,
        ["the key \"large\"", "the key \"small\"", "key number 8"]
    );
}

#[test]
fn rfc_9864_both_names_of_ed25519_are_taken() {
    use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair as _};
    let pair = Ed25519KeyPair::from_seed_unchecked(&[7; 32]).expect("a key");
    let encode = |bytes: &[u8]| BASE64_URL_SAFE_NO_PAD.encode(bytes);
    let key = json!({"kty": "OKP", "crv": "Ed25519", "alg": "EdDSA", "x": encode(pair.public_key().as_ref())});
    let set = tokens(
        json!({"keys": [key]}).to_string().as_bytes(),
        "jwks = 'keys'",
    )
    .expect("a set");
    for alg in ["EdDSA", "Ed25519"] {
        let text = [json!({"alg": alg}), json!({"room": "*"})]
            .map(|it| encode(it.to_string().as_bytes()))
            .join(".");
        let token = format!("{text}.{}", encode(pair.sign(text.as_bytes()).as_ref()));
        assert_eq!(
            set.check(Some(&token), SystemTime::now()),
            Ok(TokenClaims::default())
        );
    }
}

#[test]
fn the_file_takes_the_rules_of_a_domain_beside_its_single_values() {
    for (rules, claims, expected) in [
        (
            "issuers = ['a', 'b']",
            json!({"room": "*", "iss": "b"}),
            None,
        ),
        (
            "issuers = ['a']\nissuer = 'b'",
            json!({"room": "*", "iss": "b"}),
            None,
        ),
        (
            "issuers = ['a']",
            json!({"room": "*", "iss": "b"}),
            Some(TokenError::Issuer),
        ),
        (
            "issuer = '*'",
            json!({"room": "*", "iss": "b"}),
            Some(TokenError::Issuer),
        ),
        (
            "audiences = ['a']",
            json!({"room": "*"}),
            Some(TokenError::Audience),
        ),
        ("room_optional = true", json!({}), None),
    ] {
        assert_eq!(checked(rules, &token(&claims)).err(), expected, "{rules}");
    }
    assert!(checked("algorithm = 'HS512'", &token(&json!({"room": "*"}))).is_err());
}
