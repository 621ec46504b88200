//! Files of installations, and the settings that they become.

use super::*;
use crate::env_file::parse;

const PASSWORDS: &str = "JICOFO_AUTH_PASSWORD=hunter1\nJVB_AUTH_PASSWORD=hunter2\n";
const JWT: &str = "ENABLE_AUTH=1\nAUTH_TYPE=jwt\nJWT_APP_ID=app\n";

fn read(lines: &str) -> Result<(Jitsi, Report), Vec<String>> {
    let variables = parse(&format!("{PASSWORDS}{lines}"), &|_| None).expect("a file");
    let found = settings(&variables, &|_| Err("cannot be read"));
    found.map_err(|all| all.iter().map(Refusal::to_string).collect())
}

fn tokens(lines: &str) -> Tokens {
    match read(&format!("{JWT}{lines}")).expect(lines).0.login {
        JitsiLogin::Tokens { tokens, .. } => tokens,
        other => panic!("{other:?}"),
    }
}

#[test]
fn each_variable_of_a_usual_file_is_accounted_for() {
    let lines = "HTTP_PORT=8000\nTZ=UTC\nJIBRI_XMPP_PASSWORD=a\nJIBRI_RECORDER_PASSWORD=b\nJIGASI_XMPP_PASSWORD=\nPROSODY_NEW=1";
    let (jitsi, report) = read(lines).expect("taken");
    assert_eq!(jitsi.domains(), Jitsi::default().domains());
    assert_eq!(
        (&jitsi.login, &jitsi.features),
        (&JitsiLogin::Anonymous, &JitsiFeatures::default())
    );
    assert_eq!(
        report.taken,
        [
            "JIBRI_XMPP_PASSWORD",
            "JICOFO_AUTH_PASSWORD",
            "JVB_AUTH_PASSWORD"
        ]
    );
    let unused: Vec<&str> = report.without_effect.iter().map(|it| &*it.name).collect();
    assert_eq!(unused, ["JIBRI_RECORDER_PASSWORD", "PROSODY_NEW", "TZ"]);
    assert_eq!(report.others, ["HTTP_PORT"]);
    assert_eq!(report.doubts.len(), 1);
    assert!(report.doubts[0].contains("PROSODY_NEW is unknown"));
}

#[test]
fn unknown_variables_and_differences_from_prosody_are_accepted_with_a_warning() {
    let recording = format!("ENABLE_RECORDING=1\nJIBRI_RECORDER_PASSWORD=a\n{JWT}JWT_APP_SECRET=x");
    for (lines, warnings) in [
        ("XMPP_NEW=1", 1),
        ("JWT_NEW=1", 1),
        ("PROSODY_RATE_LIMIT_NEW=1", 1),
        ("ENABLE_XMPP_WEBSOCKET=false", 1),
        ("PROSODY_ENABLE_RATE_LIMITS=1", 1),
        ("ENABLE_MESSAGE_MODERATION=no", 1),
        ("ENABLE_MESSAGE_MODERATION=${FROM_THE_SHELL}", 1),
        (recording.as_str(), 1),
        (
            "ENABLE_XMPP_WEBSOCKET=1\nJWT_APP_ID=a\nXMPP_SERVER=a\nSHARD=a\nGC_TYPE=a",
            0,
        ),
    ] {
        let (_, report) = read(lines).expect(lines);
        assert_eq!(
            (report.doubts.len(), report.others.len()),
            (warnings, 0),
            "{lines}"
        );
    }
}

#[test]
fn options_follow_their_variables_and_those_of_earlier_releases_wait_for_the_level() {
    for (line, name, value, waits) in [
        (
            "ENABLE_MESSAGE_MODERATION=0",
            "message_moderation",
            false,
            true,
        ),
        (
            "XMPP_MUC_MODULES=muc_message_moderation",
            "message_moderation",
            true,
            true,
        ),
        (
            "XMPP_MODULES=presence_identity",
            "presence_identity",
            true,
            true,
        ),
        (
            "XMPP_MODULES=filter_direct_messages",
            "filter_direct_messages",
            true,
            false,
        ),
        (
            "XMPP_MUC_MODULES=force_async_transcription",
            "async_transcription",
            true,
            false,
        ),
    ] {
        let mut features = read(line).expect(line).0.features;
        defer_options(&mut features, 9, |_| false);
        defer_options(&mut features, 8, |it| it == name);
        assert_eq!(features.options(), [(name, value)]);

        defer_options(&mut features, 8, |_| false);
        assert_eq!(features.options().is_empty(), waits, "{line}");
    }
}

#[test]
fn an_omitted_option_stays_and_a_reset_concerns_only_those_that_were_set() {
    let current = JitsiFeatures {
        presence_identity: Some(true),
        ..JitsiFeatures::default()
    };
    let mut features = JitsiFeatures::default();
    features.complete_options(Some(&current));
    assert_eq!(features.options(), [("presence_identity", true)]);

    let mut features = JitsiFeatures::default();
    features.reset_options(&current);
    assert_eq!(features.options(), [("presence_identity", false)]);

    features.complete_options(None);
    assert_eq!(features.options().len(), 5);
}

#[test]
fn no_domain_follows_from_another_as_in_the_images() {
    let (jitsi, report) =
        read("XMPP_DOMAIN=Meet.Example.test\nXMPP_RECORDER_DOMAIN=rec.example.test")
            .expect("taken");
    let all = jitsi.domains();
    assert_eq!(
        [&*jitsi.domain, &all.auth, &all.hidden],
        ["meet.example.test", "auth.meet.jitsi", "rec.example.test"]
    );
    assert!(report.doubts[0].starts_with("XMPP_MUC_DOMAIN is muc.meet.jitsi"));
}

#[test]
fn tokens_have_the_defaults_of_prosody() {
    let by_secret = tokens("JWT_APP_SECRET=a\\\\b");
    assert_eq!(
        by_secret.keys,
        TokenKeys::Key(Secret::new("a\\b".to_owned()))
    );
    assert_eq!(
        (by_secret.algorithm.as_deref(), by_secret.issuers),
        (Some("HS256"), vec!["app".to_owned()])
    );
    let by_url = tokens(
        "JWT_APP_SECRET=x\nJWT_ACCEPTED_ISSUERS=a, b\n\
         XMPP_CONFIGURATION=cache_keys_url = \"https://id.example.test/certs\",asap_require_room_claim=false;",
    );
    assert_eq!(
        by_url.keys,
        TokenKeys::JwksUrl("https://id.example.test/certs".to_owned())
    );
    assert_eq!(
        (
            by_url.algorithm.as_deref(),
            by_url.issuers.len(),
            by_url.room_optional
        ),
        (Some("RS256"), 2, true)
    );
}

const LDAP: &str = "ENABLE_AUTH=1\nAUTH_TYPE=ldap\nLDAP_BASE=o=x\n";

#[test]
fn certificates_of_ldap_are_verified_unless_the_variables_say_otherwise() {
    use xmpp_node_api::admin::{Directory, LdapTls};
    for (lines, tls, doubts) in [
        (
            "LDAP_URL=ldaps://a.test/ ldaps://b.test/",
            LdapTls::Verified,
            1,
        ),
        (
            "LDAP_URL=ldaps://a.test\nLDAP_TLS_CHECK_PEER=0",
            LdapTls::Unverified,
            0,
        ),
        (
            "LDAP_URL=ldap://a.test\nLDAP_START_TLS=1\nLDAP_TLS_CHECK_PEER=1",
            LdapTls::Verified,
            0,
        ),
        ("LDAP_URL=ldap://a.test", LdapTls::Off, 1),
    ] {
        let (jitsi, report) = read(&format!("{LDAP}LDAP_FILTER=(cn=%U)\n{lines}")).expect(lines);
        let JitsiLogin::Directory(Directory::Ldap(ldap)) = jitsi.login else {
            panic!("another log-in")
        };
        assert_eq!(
            (ldap.tls, &*ldap.filter, report.doubts.len()),
            (tls, "(cn=%u)", doubts),
            "{lines}"
        );
    }
}

#[test]
fn known_modules_become_features() {
    let lines = "ENABLE_AUTH=true\nENABLE_GUESTS=1\nDISABLE_POLLS=1\nXMPP_MODULES=persistent_lobby,muc_size\n\
                 XMPP_MUC_MODULES=muc_wait_for_host, token_affiliation,\nXMPP_BREAKOUT_MUC_MODULES=token_affiliation";
    let (jitsi, report) = read(lines).expect("taken");
    let features = JitsiFeatures {
        wait_for_host: true,
        token_affiliation: true,
        polls: false,
        ..JitsiFeatures::default()
    };
    assert_eq!(
        (jitsi.login, jitsi.guests, jitsi.features),
        (JitsiLogin::Passwords, true, features)
    );
    assert_eq!(report.without_effect[0].name, "muc_size in XMPP_MODULES");
}

#[test]
fn each_switch_and_each_module_sets_its_own_feature() {
    let modules = [
        ("lobby_autostart", "lobby_autostart"),
        ("token_lobby_autostart", "token_lobby_autostart"),
        ("token_lobby_bypass", "token_lobby_bypass"),
        ("token_lobby_on_demand", "token_lobby_ondemand"),
        ("token_no_wildcard", "token_no_wildcard"),
        ("token_names", "frozen_nick"),
        ("token_affiliation", "token_affiliation_legacy"),
    ];
    let modules = modules.map(|(feature, name)| (feature, format!("XMPP_MUC_MODULES={name}")));
    let switches = [
        ("lobby", "ENABLE_LOBBY=0"),
        ("breakout_rooms", "ENABLE_BREAKOUT_ROOMS=0"),
        ("av_moderation", "ENABLE_AV_MODERATION=0"),
        ("end_conference", "ENABLE_END_CONFERENCE=0"),
        ("polls", "DISABLE_POLLS=1"),
        ("tenants", "ENABLE_SUBDOMAINS=0"),
        ("validate_nicks", "PROSODY_ENABLE_MUC_RESOURCE_VALIDATE=0"),
        ("filter_messages", "PROSODY_ENABLE_FILTER_MESSAGES=1"),
        (
            "hosts_are_moderators",
            "WAIT_FOR_HOST_DISABLE_AUTO_OWNERS=1",
        ),
    ];
    let switches = switches.map(|(feature, line)| (feature, line.to_owned()));
    for (feature, line) in modules.into_iter().chain(switches) {
        let mut expected = JitsiFeatures::default();
        *expected.switch_mut(feature).expect("a feature") ^= true;
        assert_eq!(read(&line).expect("taken").0.features, expected, "{line}");
    }
}

#[test]
fn modules_whose_work_the_server_does_are_accepted() {
    let lines = "XMPP_MUC_MODULES=token_verification,muc_max_occupants,polls\nXMPP_MODULES=muc_lobby_rooms\n\
                 XMPP_MUC_CONFIGURATION=muc_max_occupants = \"25\"";
    for (more, max) in [("", 25), ("\nMAX_PARTICIPANTS=7", 7)] {
        let features = JitsiFeatures {
            max_participants: Some(max),
            ..JitsiFeatures::default()
        };
        assert_eq!(
            read(&format!("{lines}{more}")).expect("taken").0.features,
            features
        );
    }
}

#[test]
fn room_events_are_refused_by_name() {
    for (module, words) in [
        ("event_sync_component", "room events"),
        ("event_sync", "--webhook-format event_sync"),
    ] {
        let faults = read(&format!("XMPP_MUC_MODULES={module}")).expect_err(module);
        assert!(faults[0].contains(words), "{faults:?}");
    }
}

#[test]
fn a_lobby_that_nobody_can_bypass_gets_a_warning() {
    for (modules, is_locked) in [
        ("token_affiliation", false),
        ("token_affiliation,lobby_autostart", true),
        ("lobby_autostart,token_lobby_bypass", false),
        ("lobby_autostart,muc_wait_for_host", false),
    ] {
        let lines = format!("{JWT}JWT_APP_SECRET=x\nXMPP_MUC_MODULES={modules}");
        let (jitsi, _) = read(&lines).expect("taken");
        assert_eq!(lockout(&jitsi).is_some(), is_locked, "{modules}");
    }
}

#[test]
fn each_turn_host_is_a_relay_for_each_transport() {
    let lines = "STUN_HOST=s.test\nTURN_HOST=a.test,b.test\nTURN_TRANSPORT=udp,tcp\nTURN_PORT=3478\nTURNS_HOST=a.test\nTURN_CREDENTIALS=x";
    let relays = read(lines).expect("taken").0.relays;
    let shown = |it: &Relay| {
        format!(
            "{} {}:{} {} {}",
            it.kind.as_str(),
            it.host,
            it.port,
            it.transport.as_str(),
            it.login.is_some()
        )
    };
    assert_eq!(
        relays.iter().map(shown).collect::<Vec<_>>(),
        [
            "stun s.test:443 udp false",
            "turn a.test:3478 udp true",
            "turn a.test:3478 tcp true",
            "turn b.test:3478 udp true",
            "turn b.test:3478 tcp true",
            "turns a.test:443 tcp true"
        ]
    );
}

#[test]
fn a_refusal_names_line_and_variable_and_no_secret() {
    let with_tokens = |line| format!("{line}\n{JWT}JWT_APP_SECRET=hunter3");
    for lines in [
        "XMPP_MUC_MODULES=token_affiliation,our_own_check",
        "XMPP_MODULES=muc_allowners",
        "XMPP_FUTURE_MODULES=other",
        "GLOBAL_CONFIG=api_key = \"hunter3\"",
        "XMPP_CONFIGURATION=Include \"hunter3\"",
        "XMPP_CONFIGURATION=asap_require_room_claim = false allow_empty_token = true",
        "AUTH_TYPE=matrix\nENABLE_AUTH=1",
        &format!("LDAP_FILTER=(mail=%u@%d)\n{LDAP}LDAP_URL=ldaps://a.test"),
        &format!("LDAP_URL=ldaps://me:hunter3@a.test\n{LDAP}"),
        &format!("LDAP_BINDPW=hunter3\n{LDAP}LDAP_URL=ldaps://a.test"),
        &format!("LDAP_AUTH_METHOD=fastbind\n{LDAP}LDAP_URL=ldaps://a.test"),
        "ENABLE_VISITORS=1",
        "PROSODY_RESERVATION_ENABLED=true",
        "ENABLE_AUTH=no",
        "ENABLE_AUTH=${FROM_THE_SHELL}",
        "JVB_AUTH_PASSWORD=a$hunter3",
        "JVB_AUTH_PASSWORD=hunter3\u{200b}",
        "JVB_AUTH_PASSWORD=",
        "JVB_AUTH_USER=focus",
        "MAX_PARTICIPANTS=5000",
        "XMPP_AUTH_DOMAIN=meet.jitsi",
        "TURNS_HOST=turn.example.test:443",
        "XMPP_MUC_MODULES=muc_wait_for_host",
        "XMPP_MUC_MODULES=lobby_autostart\nENABLE_LOBBY=0",
        "XMPP_MUC_CONFIGURATION=muc_max_occupants = 0",
        "ENABLE_AUTH=${FROM_THE_SHELL:?hunter3}",
        &format!("LDAP_TLS_CACERT_FILE=/ca.pem\n{LDAP}LDAP_URL=ldaps://a.test"),
        &with_tokens("JWT_SIGN_TYPE=none"),
        &with_tokens("JWT_TOKEN_AUTH_MODULE=ours"),
        &with_tokens("JWT_ASAP_KEYSERVER=https://me:hunter3@keys.example.test"),
    ] {
        let faults = read(lines).expect_err(lines);
        let name = lines.split('=').next().unwrap_or_default();
        assert!(
            faults.len() == 1 && faults[0].starts_with(&format!("line 3: {name}: ")),
            "{faults:?}"
        );
        assert!(!faults[0].contains("hunter"), "{faults:?}");
    }
    assert!(
        read("AUTH_TYPE=ldap\nCONFIG=$UNSET/${UNSET:?}").is_ok(),
        "neither has an effect"
    );
}
