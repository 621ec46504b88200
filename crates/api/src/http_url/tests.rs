//! Tries the same URLs in every field that takes one.

use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::*;
use crate::config::Clients;

/// Releases up to 0.5 stored these as the URLs of token keys.
const ONCE_ACCEPTED: [(&str, &str); 13] = [
    ("https://a.test:84433/s3cr3t", INVALID_PORT),
    ("https://a.test:8443.well-known/keys", INVALID_PORT),
    ("https://a.test:0", INVALID_PORT),
    ("https://a.test:/keys", INVALID_PORT),
    ("https://:8443", INVALID_HOST),
    ("https://192.0.2.300", INVALID_HOST),
    ("https://192.0.2", INVALID_HOST),
    ("https://192.0.2.010", INVALID_HOST),
    ("https://[::1", INVALID_HOST),
    ("https://a..test", INVALID_HOST),
    ("https://%61.test", INVALID_HOST),
    ("https://${HOST}/keys", INVALID_HOST),
    ("https://a.test\\keys", INVALID_FORM),
];

#[test]
fn every_field_accepts_a_usable_url() {
    for url in [
        "https://a.test",
        "https://a.test:443/",
        "https://192.0.2.1:8443/a/b",
        "https://[2001:db8::1]:8443",
        "https://xn--bcher-kva.test",
    ] {
        for (field, request) in requests(url) {
            assert_eq!(request.validation_error(), None, "{field}: {url}");
            assert_eq!(request.validate_new_urls(&[]), None, "{field}: {url}");
        }
    }
}

#[test]
fn unusual_but_usable_urls_parse() {
    for url in [
        "http://key_server:8080",
        "https://A.Test./Keys",
        "https://a.test?mail=a@b:c",
        "https://[2001:DB8:0::1]/a%20b",
    ] {
        assert_eq!(parse(url).err(), None, "{url}");
    }
}

#[test]
fn every_field_refuses_a_new_malformed_url() {
    for (url, reason) in ONCE_ACCEPTED {
        for (field, request) in requests(url) {
            let error = request.validate_new_urls(&["https://a.test:99999".to_owned()]);
            assert_eq!(error, Some(ValidationError::new(field, reason)), "{url}");
        }
    }
}

#[test]
fn no_field_accepts_credentials_or_what_the_parser_would_repair() {
    for url in [
        " https://a.test",
        "https://a.test\n",
        "https://a.\ttest",
        "https://a.test/a s3cr3t",
        "https:/a.test",
        "https:a.test",
        "https:///a.test",
        "HTTPS://a.test",
        "https://b\u{fc}cher.test",
        "https://ann:s3cr3t@a.test",
        "https://@a.test",
        "ftp://a.test",
        "a.test",
        &format!("https://a.test/{}", "a".repeat(2048)),
    ] {
        for (field, request) in requests(url) {
            for error in [request.validation_error(), request.validate_new_urls(&[])] {
                let error = error.expect(url);
                assert_eq!(error.key, field, "{url}");
                assert!(!error.reason.contains("s3cr3t"), "{error}");
            }
        }
    }
}

#[test]
fn a_stored_malformed_url_can_be_sent_again() {
    let url = "https://192.0.2.300";
    for (field, request) in requests(url) {
        assert_eq!(request.validation_error(), None, "{field}");
        assert_eq!(
            request.validate_new_urls(&[url.to_owned()]),
            None,
            "{field}"
        );
    }
}

#[test]
fn a_configuration_file_may_keep_a_malformed_url() {
    for (url, _) in ONCE_ACCEPTED {
        let clients: Clients = from(json!({"token": {"jwks_url": url}}));
        assert_eq!(
            clients.token.expect("it is set").rules().validation_error(),
            None,
            "{url}"
        );
    }
}

/// A request for each field, with the name of that field.
fn requests(url: &str) -> Vec<(&'static str, Request)> {
    let domain = |key: &str, value: &Value| Request::PutDomain {
        domain: from(json!({"name": "a.test", key: value})),
        keep: Vec::new(),
    };
    let accounts = ["jicofo", "jvb"].map(|it| json!({"program": it, "password": it}));
    let jitsi = |login: Value| {
        Request::SetJitsi(from(
            json!({"domain": "a.test", "login": login, "accounts": accounts}),
        ))
    };
    let trial =
        |it: &Value| Request::TryDirectory(from(json!({"domain": "a.test", "directory": it})));
    let upload = |it: Value| Request::SetChat(from(json!({"upload": it})));

    let jwks = json!({"keys": {"jwks_url": url}});
    let key_server = json!({"keys": {"key_server": url}});
    let oidc = json!({"oidc": {"issuer": url, "audiences": ["chat"]}});
    let hook = json!({"hook": {"url": url, "secret": "s"}});
    let bucket =
        json!({"endpoint": url, "name": "b", "access_key_id": "i", "secret_access_key": "s"});
    let application = json!({"name": "shop", "events": ["*"], "webhook": {"url": url}});

    vec![
        ("tokens.keys", domain("tokens", &jwks)),
        ("tokens.keys", domain("tokens", &key_server)),
        ("directory.oidc.issuer", domain("directory", &oidc)),
        ("directory.hook.url", domain("directory", &hook)),
        ("directory.oidc.issuer", trial(&oidc)),
        ("directory.hook.url", trial(&hook)),
        (
            "login.tokens.keys",
            jitsi(json!({"tokens": {"tokens": key_server}})),
        ),
        (
            "login.directory.hook.url",
            jitsi(json!({"directory": hook})),
        ),
        ("upload.url", upload(json!({"url": url}))),
        (
            "upload.bucket.endpoint",
            upload(json!({"url": "https://a.test", "bucket": bucket})),
        ),
        (
            "directory",
            Request::SetAcme(from(json!({"directory": url, "terms_accepted": true}))),
        ),
        (
            "url",
            Request::SetUserInvitations {
                inviters: None,
                url: Some(url.to_owned()),
            },
        ),
        (
            "webhook.url",
            Request::PutApplication {
                application: from(application),
                tokens: None,
                keep_previous: false,
                kept_tokens: Vec::new(),
            },
        ),
    ]
}

fn from<T: DeserializeOwned>(value: Value) -> T {
    serde_json::from_value(value).expect("valid settings")
}
