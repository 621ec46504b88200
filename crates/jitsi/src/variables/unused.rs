//! The variables of the Prosody container that become no setting: why they have no effect, or are
//! refused.

use xmpp_node_api::admin::{Jitsi, JitsiLogin};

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

/// Warns of the accepted settings with which users notice a difference from Prosody.
pub(super) fn warn_of_differences(env: &mut Reader<'_>, jitsi: &Jitsi) {
    for (name, value, effect) in DIFFERENCES {
        if env.peek(name) == Some(value) {
            env.doubt(name, effect);
        }
    }

    // With these settings, the images load jibri_session by default.
    if matches!(jitsi.login, JitsiLogin::Tokens { .. })
        && env.peek("ENABLE_RECORDING") == Some(true)
        && env.peek("PROSODY_ENABLE_RECORDING_METADATA") != Some(false)
    {
        let effect = "is on, but the metadata of a recording will not say who has started it";
        env.doubt("ENABLE_RECORDING", effect);
    }
}

/// Why a variable that was not read has no effect; none if it is for another container.
pub(super) fn reason(name: &str) -> Option<&'static str> {
    let found = REASONS.iter().find(|(patterns, _)| fits(name, patterns));
    found.map(|(_, reason)| *reason)
}

/// Whether a variable that was not read has a prefix of Prosody's, but is in none of the images.
pub(super) fn is_unknown(name: &str) -> bool {
    let is_listed = |list: &str| list.split(' ').any(|it| it == name);
    fits(name, PREFIXES) && !is_listed(KNOWN) && !REASONS.iter().any(|(it, _)| is_listed(it))
}

fn fits(name: &str, patterns: &str) -> bool {
    patterns.split(' ').any(|pattern| {
        pattern
            .strip_suffix('*')
            .map_or(pattern == name, |prefix| name.starts_with(prefix))
    })
}

/// A switch, the value that makes a difference, and its effect on users.
const DIFFERENCES: [(&str, bool, &str); 3] = [
    (
        "ENABLE_XMPP_WEBSOCKET",
        false,
        "is off, so browsers use BOSH, and leave their conference if the proxy is down for about 8 s: enable WebSocket",
    ),
    (
        "PROSODY_ENABLE_RATE_LIMITS",
        true,
        "is on, but this server does not slow down joins; it limits the anonymous users and the bytes of each client",
    ),
    (
        "PROSODY_C2S_REQUIRE_ENCRYPTION",
        false,
        "is off, but programs without TLS cannot log in at port 5222",
    ),
];

const PREFIXES: &str =
    "PROSODY_* XMPP_* GLOBAL_* JWT_* LDAP_* MATRIX_* GC_* STUN_* TURN_* TURNS_* VISITORS_*";
/// The variables of the images with those prefixes that may stay unread, and that `REASONS` does
/// not list by their whole name. Some belong to other containers.
const KNOWN: &str = "GC_CLIENT_CERT_URL GC_CLIENT_EMAIL GC_CLIENT_ID GC_GEN_MAX_TH GC_GEN_MIN_TH GC_INC_SPEED GC_INC_STEP_SIZE \
    GC_INC_TH GC_PRIVATE_KEY GC_PRIVATE_KEY_ID GC_PROJECT_ID GC_TYPE JWT_ACCEPTED_ALLOWNER_ISSUERS JWT_ACCEPTED_AUDIENCES \
    JWT_ACCEPTED_ISSUERS JWT_ALLOW_EMPTY JWT_APP_ID JWT_APP_SECRET JWT_ASAP_KEYSERVER JWT_AUTH_TYPE JWT_ENABLE_DOMAIN_VERIFICATION \
    JWT_SIGN_TYPE JWT_TOKEN_AUTH_MODULE LDAP_AUTH_METHOD LDAP_BASE LDAP_BINDDN LDAP_BINDPW LDAP_FILTER LDAP_START_TLS \
    LDAP_TLS_CACERT_DIR LDAP_TLS_CACERT_FILE LDAP_TLS_CHECK_PEER LDAP_URL LDAP_USE_TLS LDAP_VERSION MATRIX_LOBBY_BYPASS \
    MATRIX_UVS_AUTH_TOKEN MATRIX_UVS_ISSUER MATRIX_UVS_SYNC_POWER_LEVELS MATRIX_UVS_URL PROSODY_METRICS_ALLOWED_CIDR \
    PROSODY_RATE_LIMIT_ALLOW_RANGES PROSODY_RATE_LIMIT_CACHE_SIZE PROSODY_RATE_LIMIT_LOGIN_RATE PROSODY_RATE_LIMIT_SESSION_RATE \
    PROSODY_RATE_LIMIT_TIMEOUT PROSODY_RESERVATION_REST_BASE_URL PROSODY_S2S_LIMIT PROSODY_S2S_PORT PROSODY_VISITORS_MUC_PREFIX \
    PROSODY_VISITORS_S2S_VHOSTS PROSODY_VISITOR_INDEX TURNS_PORT TURN_CREDENTIALS TURN_PASSWORD TURN_PORT TURN_TRANSPORT TURN_TTL \
    TURN_USERNAME VISITORS_MAX_PARTICIPANTS VISITORS_MAX_VISITORS_PER_NODE VISITORS_XMPP_AUTH_DOMAIN VISITORS_XMPP_DOMAIN \
    VISITORS_XMPP_PORT VISITORS_XMPP_SERVER XMPP_BOSH_URL_BASE XMPP_ENV_NAME XMPP_TRUST_ALL_CERTS";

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
    (
        "XMPP_SERVER JVB_BREWERY_MUC JVB_XMPP_AUTH_DOMAIN JVB_XMPP_INTERNAL_MUC_DOMAIN RELEASE_NUMBER SHARD PROSODY_REGION_NAME \
         PROSODY_LIMIT_MESSAGES_CHECK_TOKEN",
        "Prosody reads it only in the modes brewery and visitors",
    ),
];
