//! The variables of the Prosody container that become no setting: why they have no effect, or are
//! refused.

use super::reader::Reader;

/// Refuses the features that this server does not have.
pub(super) fn refuse_missing_features(env: &mut Reader<'_>) {
    env.only("PROSODY_MODE", &["client"]);
    for (name, feature) in MISSING {
        if env.switch(name, false) {
            env.refuse(
                name,
                &format!(
                    "this server has no {feature}; set this variable to 0 if you do not need the feature"
                ),
            );
        }
    }
    if env.switch("ENABLE_JVB_XMPP_SERVER", false) {
        env.doubt("ENABLE_JVB_XMPP_SERVER", "connects the videobridges to another XMPP server, so the cluster will report them as missing");
    }
}

/// Why a variable that was not read has no effect; none if it is for another container.
pub(super) fn reason(name: &str) -> Option<&'static str> {
    let fits = |pattern: &str| {
        pattern
            .strip_suffix('*')
            .map_or(pattern == name, |prefix| name.starts_with(prefix))
    };
    let found = REASONS
        .iter()
        .find(|(patterns, _)| patterns.split(' ').any(fits));
    found.map(|(_, reason)| *reason)
}

const MISSING: [(&str, &str); 6] = [
    ("ENABLE_VISITORS", "visitors"),
    ("PROSODY_RESERVATION_ENABLED", "reservations"),
    ("ENABLE_JAAS_COMPONENTS", "JaaS components"),
    ("ENABLE_AUDIO_TRANSLATION", "audio translation"),
    ("PROSODY_ENABLE_S2S", "server-to-server connections"),
    (
        "PROSODY_MUC_RESOURCE_VALIDATE_ANONYMOUS_STRICT",
        "option to derive a guest's nickname from the guest's address",
    ),
];

/// Names, or their beginnings with `*`. The first row that fits counts.
const REASONS: [(&str, &str); 20] = [
    (
        "LDAP_TLS_CIPHERS",
        "the nodes use TLS 1.2 and 1.3 with a fixed set of ciphers",
    ),
    (
        "JIBRI_RECORDER_USER JIBRI_RECORDER_PASSWORD",
        "the recorder needs ENABLE_RECORDING=1 and its password",
    ),
    (
        "JIGASI_TRANSCRIBER_USER JIGASI_TRANSCRIBER_PASSWORD",
        "the transcriber needs ENABLE_TRANSCRIPTIONS=1 and its password",
    ),
    (
        "JIBRI_XMPP_USER JIGASI_XMPP_USER",
        "the account has no password",
    ),
    (
        "AUTH_TYPE PROSODY_AUTH_TYPE PROSODY_GUEST_AUTH_TYPE ENABLE_GUESTS JWT_* LDAP_* MATRIX_*",
        "not used by the selected login method",
    ),
    ("STUN_PORT TURN_* TURNS_*", "not used by any relay"),
    ("XMPP_RECORDER_DOMAIN", "replaced by XMPP_HIDDEN_DOMAIN"),
    (
        "XMPP_PORT PROSODY_HTTP_PORT",
        "HAProxy listens on this port; the nodes' ports are unchanged",
    ),
    (
        "ENABLE_IPV6 PROSODY_TRUSTED_PROXIES",
        "`xmpp listen` and `xmpp jitsi listen` set the addresses of nodes and proxies",
    ),
    (
        "ENABLE_XMPP_WEBSOCKET",
        "the nodes serve both WebSocket and BOSH",
    ),
    (
        "PROSODY_C2S_REQUIRE_ENCRYPTION",
        "port 5222 always requires TLS",
    ),
    (
        "PROSODY_C2S_LIMIT PROSODY_DISABLE_C2S_LIMIT PROSODY_ENABLE_RATE_LIMITS PROSODY_RATE_LIMIT_*",
        "each node has its own limits, such as clients.bytes_per_second and clients.anonymous_per_address",
    ),
    (
        "LOG_LEVEL PROSODY_LOG_CONFIG TZ",
        "each node has its own log",
    ),
    (
        "PROSODY_ENABLE_METRICS PROSODY_METRICS_* PROSODY_ENABLE_STANZA_COUNTS",
        "each node has its own metrics",
    ),
    ("GC_*", "this server has no garbage collector"),
    (
        "PROSODY_ENABLE_RECORDING_METADATA",
        "this server does not modify recording requests",
    ),
    (
        "JICOFO_COMPONENT_SECRET JIBRI_SIP_BREWERY_MUC PUBLIC_URL",
        "not needed by this server",
    ),
    (
        "ENABLE_S2S PROSODY_S2S_* PROSODY_DISABLE_S2S_LIMIT XMPP_SERVER_S2S_PORT PROSODY_VISITOR* VISITORS_*",
        "visitors and server-to-server connections are not supported",
    ),
    (
        "PROSODY_RESERVATION_* PROSODY_MUC_RESOURCE_VALIDATE_ANON_METHODS",
        "the related feature is disabled",
    ),
    ("PROSODY_*", "unknown to this release"),
];
