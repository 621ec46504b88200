//! Variables of the chart and fields of the spec, and the settings or problems that come of both.

use serde_json::{Value, json};
use xmpp_node_api::admin::{Directory, TokenKeys};

use super::*;
use crate::api::Object;
use crate::keyring::Data;
use crate::keyring::jitsi_chart::{Contents, Sources};

const KEY: &str = "hunter2-of-the-tokens";
const JWT: &str = "ENABLE_AUTH=true ENABLE_GUESTS=true AUTH_TYPE=jwt JWT_APP_ID=app JWT_APP_SECRET=hunter2-of-the-tokens";
const LDAP: &str = "ENABLE_AUTH=true AUTH_TYPE=ldap LDAP_URL=ldaps://a.test LDAP_BASE=o=x";

/// Variables as `NAME=value`, with blanks between them.
fn data(variables: &str) -> Data {
    let pairs = variables
        .split_whitespace()
        .filter_map(|it| it.split_once('='));
    pairs
        .map(|(key, value)| (key.to_owned(), value.into()))
        .collect()
}

/// The settings for a release `j` whose Prosody has this container, among these ConfigMaps and
/// Secrets.
fn merged_from(
    fields: &Value,
    container: Option<Value>,
    objects: &[(&str, &str)],
) -> Result<Merged, Problem> {
    let mut asked = fields.clone();
    asked["fullname"] = "j".into();
    let asked: JitsiSpec = serde_json::from_value(asked).expect("a spec");
    let key = format!("key={KEY} other=hunter2-of-others");
    let usual = [
        ("j-jicofo-secret", "JICOFO_AUTH_PASSWORD=hunter2"),
        ("j-jvb-secret", "JVB_AUTH_PASSWORD=hunter2"),
        ("keys", &*key),
    ];
    let all = usual.iter().chain(objects);
    let mut secrets = Secrets {
        given: all
            .map(|(name, it)| ((*name).to_owned(), Some(data(it))))
            .collect(),
        ..Secrets::default()
    };
    let set =
        container.map(|it| json!({ "spec": { "template": { "spec": { "containers": [it] } } } }));
    let set = set.map(|it| Object::of_kind("StatefulSet", it));
    let sources = Sources::new(&asked, set.as_ref(), "xmpp-jitsi").expect("a release");
    let content = |name: &String| secrets.given.get(name).cloned().flatten();
    let contents: Contents = (sources.objects().into_iter())
        .map(|it| (it.clone(), content(&it.1)))
        .collect();
    secrets.chart = sources.assemble(&contents);
    let found = settings(&asked, &secrets);
    let problem = found
        .as_ref()
        .map_or_else(Some, |it| it.contradiction.as_ref());
    assert!(!format!("{problem:?}").contains("hunter2"), "{problem:?}");
    found
}

fn merged(fields: &Value, variables: &str) -> Result<Merged, Problem> {
    merged_from(fields, None, &[("j-prosody", variables)])
}

fn with_tokens(mut more: Value) -> Value {
    more["login"] = "Tokens".into();
    if more["tokens"]["keyRef"].is_null() {
        more["tokens"]["keyRef"] = json!({ "name": "keys", "key": "key" });
    }
    more
}

#[test]
fn omitted_fields_get_the_values_of_the_chart() {
    let variables = format!(
        "{JWT} JWT_ACCEPTED_AUDIENCES=a,b XMPP_MUC_MODULES=token_affiliation,token_no_wildcard,lobby_autostart \
         MAX_PARTICIPANTS=9 TURN_HOST=turn.test TURN_CREDENTIALS=hunter2 PROSODY_ADMINS=root@auth.meet.jitsi"
    );
    for fields in [json!({}), with_tokens(json!({}))] {
        let found = merged(&fields, &variables).expect("taken");
        assert_eq!(found.contradiction, None);
        let JitsiLogin::Tokens {
            tokens,
            allow_empty: false,
        } = &found.jitsi.login
        else {
            panic!("{:?}", found.jitsi.login)
        };
        assert_eq!(tokens.keys, TokenKeys::Key(Secret::new(KEY.to_owned())));
        assert_eq!(
            (tokens.issuers.join(","), tokens.audiences.join(",")),
            ("app".to_owned(), "a,b".to_owned())
        );
        let features = JitsiFeatures {
            token_affiliation: true,
            token_no_wildcard: true,
            lobby_autostart: true,
            max_participants: Some(9),
            ..JitsiFeatures::default()
        };
        let jitsi = found.jitsi;
        assert_eq!((jitsi.guests, jitsi.features), (true, features));
        assert_eq!(
            (&*jitsi.relays[0].host, jitsi.admins.len()),
            ("turn.test", 1)
        );
    }
}

#[test]
fn fields_that_the_chart_repeats_or_omits_are_no_contradiction() {
    let directory = |more: &str| json!({ "login": "Directory", "directory": { "ldap": { "urls": ["ldaps://b.test"], "base": "O=x", "filter": more } } });
    for (fields, variables) in [
        (
            with_tokens(json!({})),
            "ENABLE_AUTH=false ENABLE_GUESTS=true".to_owned(),
        ),
        (with_tokens(json!({})), "ENABLE_AUTH=true".to_owned()),
        (
            with_tokens(json!({})),
            "ENABLE_AUTH=true AUTH_TYPE=jwt".to_owned(),
        ),
        (
            with_tokens(
                json!({ "guests": true, "tokens": { "issuers": ["b", "a"], "audiences": ["x"] } }),
            ),
            format!("{JWT} JWT_ACCEPTED_ISSUERS=a,b JWT_ACCEPTED_AUDIENCES=*"),
        ),
        (
            json!({ "features": { "polls": false, "allModerators": true, "maxParticipants": 5 } }),
            String::new(),
        ),
        (
            json!({ "relays": [{ "type": "stun", "host": "ours.test" }] }),
            "STUN_HOST=theirs.test".to_owned(),
        ),
        (
            directory("(cn=%u)"),
            format!("{LDAP} LDAP_FILTER=cn=%u LDAP_TLS_CACERT_FILE=/ca.pem"),
        ),
    ] {
        let found = merged(&fields, &variables).expect("taken");
        assert_eq!(
            (found.contradiction, found.adopted.len()),
            (None, 0),
            "{variables}"
        );
        assert_eq!(
            found.jitsi,
            merged(&fields, "").expect("taken").jitsi,
            "{variables}"
        );
    }
}

#[test]
fn an_explicit_field_stays_in_force_and_its_contradiction_is_reported() {
    let agreeing = |mut more: Value| {
        more["guests"] = more["guests"].as_bool().unwrap_or(true).into();
        if more["tokens"]["issuers"].is_null() {
            more["tokens"]["issuers"] = json!(["app"]);
        }
        with_tokens(more)
    };
    let other_key = json!({ "keyRef": { "name": "keys", "key": "other" } });
    for (fields, more, field, variable) in [
        (
            json!({ "login": "Passwords", "guests": true }),
            "",
            "login",
            "AUTH_TYPE",
        ),
        (
            agreeing(json!({ "guests": false })),
            "",
            "guests",
            "ENABLE_GUESTS",
        ),
        (
            agreeing(json!({ "tokens": other_key })),
            "",
            "tokens",
            "JWT_APP_SECRET",
        ),
        (
            agreeing(json!({ "tokens": { "issuers": ["other"] } })),
            "",
            "tokens.issuers",
            "JWT_APP_ID",
        ),
        (
            agreeing(json!({ "allowEmptyToken": false })),
            "JWT_ALLOW_EMPTY=1",
            "allowEmptyToken",
            "JWT_ALLOW_EMPTY",
        ),
        (
            agreeing(json!({})),
            "XMPP_CONFIGURATION=asap_require_room_claim=false",
            "tokens.roomOptional",
            "XMPP_CONFIGURATION",
        ),
        (
            agreeing(json!({ "features": { "lobby": false } })),
            "ENABLE_LOBBY=1",
            "features.lobby",
            "ENABLE_LOBBY",
        ),
        (
            agreeing(json!({ "features": { "tokenLobbyOnDemand": false } })),
            "XMPP_MUC_MODULES=token_lobby_ondemand",
            "features.tokenLobbyOnDemand",
            "XMPP_MUC_MODULES",
        ),
    ] {
        let found = merged(&fields, &format!("{JWT} {more}")).expect("sent");
        assert_eq!(
            found.jitsi,
            merged(&fields, "").expect("taken").jitsi,
            "{field}"
        );
        let Problem { reason, message } = found.contradiction.expect(field);
        let words =
            format!("spec.jitsi.{field}: differs from {variable} in ConfigMap j-prosody of");
        assert!(
            reason == "DiffersFromChart" && message.starts_with(&words),
            "{message}"
        );
    }
}

#[test]
fn the_filter_of_the_chart_restricts_a_directory_of_the_spec() {
    let ldap = json!({ "urls": ["ldaps://b.test"], "base": "o=x" });
    for fields in [
        json!({}),
        json!({ "login": "Directory", "directory": { "ldap": ldap } }),
    ] {
        let found = merged(
            &fields,
            &format!("{LDAP} LDAP_FILTER=(&(uid=%u)(ou=staff))"),
        )
        .expect("taken");
        let JitsiLogin::Directory(Directory::Ldap(ldap)) = found.jitsi.login else {
            panic!("another login")
        };
        assert_eq!(ldap.filter, "(&(uid=%u)(ou=staff))");
    }
}

#[test]
fn a_rule_that_cannot_be_taken_over_holds_everything_back() {
    let (unsupported, differs) = ("UnsupportedInChart", "DiffersFromChart");
    for (fields, variables, reason, words) in [
        (
            json!({}),
            "XMPP_MUC_MODULES=own_check",
            unsupported,
            "ConfigMap j-prosody: XMPP_MUC_MODULES: this server has no module own_check",
        ),
        (
            json!({}),
            "XMPP_MUC_MODULES=muc_wait_for_host",
            unsupported,
            "XMPP_MUC_MODULES: wait_for_host requires",
        ),
        (
            json!({}),
            "ENABLE_AUTH=true AUTH_TYPE=jwt JWT_APP_ID=app",
            unsupported,
            "JWT_APP_SECRET: must be set",
        ),
        (
            json!({}),
            &*format!("{LDAP} LDAP_TLS_CACERT_FILE=/ca.pem"),
            unsupported,
            "caRef",
        ),
        (
            json!({}),
            "XMPP_DOMAIN=Meet.test",
            differs,
            "spec.jitsi.domain: differs from XMPP_DOMAIN in ConfigMap j-prosody of Jitsi's chart: set it to meet.test",
        ),
        (json!({}), "ENABLE_AUTH=true", differs, "usersFrom"),
        (
            json!({ "login": "Anonymous" }),
            JWT,
            differs,
            "treats every participant as authenticated",
        ),
    ] {
        let problem = merged(&fields, variables).err().expect(variables);
        assert!(
            problem.reason == reason && problem.message.contains(words),
            "{problem:?}"
        );
    }
}

#[test]
fn the_stateful_set_decides_where_variables_come_from() {
    let container = json!({
        "envFrom": [
            { "secretRef": { "name": "mine" } },
            { "configMapRef": { "name": "j-prosody" } },
            { "configMapRef": { "name": "later" }, "prefix": "JWT_" },
            { "configMapRef": { "name": "gone", "optional": true } },
            { "configMapRef": { "name": "xmpp-jitsi" } },
        ],
        "env": [
            { "name": "JWT_APP_SECRET", "valueFrom": { "secretKeyRef": { "name": "keys", "key": "other" } } },
            { "name": "ENABLE_GUESTS", "value": "0" },
            { "name": "POD", "valueFrom": { "fieldRef": { "fieldPath": "metadata.name" } } },
        ],
        "volumeMounts": [{ "mountPath": "/var/lib/prosody" }, { "mountPath": "/run" }],
    });
    let objects = [
        ("mine", "JVB_AUTH_PASSWORD=hunter2-b"),
        ("j-prosody", JWT),
        ("later", "APP_ID=last"),
    ];
    let jitsi = merged_from(&json!({}), Some(container.clone()), &objects)
        .expect("taken")
        .jitsi;
    let JitsiLogin::Tokens { tokens, .. } = jitsi.login else {
        panic!("no tokens")
    };
    let key = TokenKeys::Key(Secret::new("hunter2-of-others".to_owned()));
    assert_eq!(
        (tokens.keys, tokens.issuers.join(","), jitsi.guests),
        (key, "last".to_owned(), false)
    );
    assert_eq!(jitsi.accounts[1].password.expose(), "hunter2-b");

    for (field, entry, reason, words) in [
        (
            "envFrom",
            json!({ "secretRef": { "name": "gone" } }),
            "ChartIncomplete",
            "Secret gone",
        ),
        (
            "env",
            json!({ "name": "A", "valueFrom": { "configMapKeyRef": { "name": "later", "key": "k" } } }),
            "ChartIncomplete",
            "the key k of ConfigMap later",
        ),
        (
            "env",
            json!({ "name": "JWT_ACCEPTED_AUDIENCES", "value": "$(POD)" }),
            "UnsupportedInChart",
            "StatefulSet j-prosody: JWT_ACCEPTED_AUDIENCES",
        ),
        (
            "volumeMounts",
            json!({ "mountPath": "/defaults/conf.d/jitsi-meet.cfg.lua" }),
            "UnsupportedInChart",
            "prosody.custom",
        ),
        (
            "volumeMounts",
            json!({ "mountPath": "/prosody-plugins-custom" }),
            "UnsupportedInChart",
            "/prosody-plugins-custom",
        ),
    ] {
        let mut container = container.clone();
        container[field].as_array_mut().expect("a list").push(entry);
        let problem = merged_from(&json!({}), Some(container), &objects)
            .err()
            .expect(words);
        assert!(
            problem.reason == reason && problem.message.contains(words),
            "{problem:?}"
        );
    }
}

#[test]
fn a_wrong_release_name_is_noticed_also_if_the_spec_names_the_accounts() {
    let fields = json!({ "secrets": { "jicofo": "j-jicofo-secret", "jvb": "j-jvb-secret" } });
    let problem = merged_from(&fields, None, &[]).err().expect("no chart");
    assert_eq!(problem.reason, "ChartIncomplete");
    assert!(merged(&fields, "").is_ok());
}
