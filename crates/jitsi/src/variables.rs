//! Turns the variables of docker-jitsi-meet into the settings of the cluster, and says what became
//! of each.
//!
//! A variable of the Prosody container is taken over, has no effect for a stated reason, or is
//! refused. Whatever could keep somebody out of a conference and has no counterpart here is
//! refused. Defaults are those of the images, in which no domain follows from another.

pub(crate) mod ldap;
mod lua;
mod reader;
mod unused;

use xmpp_node_api::admin::{
    Jitsi, JitsiAccount, JitsiFeatures, JitsiLogin, JitsiProgram, Relay, RelayLogin, Request,
    Secret, TokenKeys, Tokens,
};
use xmpp_node_api::config::{RelayKind, Transport};
use xmpp_node_api::dns_name;

use self::lua::Lua;
use self::reader::Reader;
pub use self::reader::{Report, Unused};
use crate::environment::{Refusal, Variables};
use crate::origins::{blame, hidden_variable};

/// Returns the text of a file that a variable names, or the reason and the fix if it cannot.
pub type Files<'a> = &'a dyn Fn(&str) -> Result<String, &'static str>;

/// What a set of variables means.
#[derive(Debug)]
pub struct Reading {
    /// The settings. They lack whatever was refused, and are not checked as a whole.
    pub jitsi: Jitsi,
    /// What became of each variable.
    pub report: Report,
    /// The variables that cannot be taken over.
    pub refusals: Vec<Refusal>,
}

/// The complete and valid settings that these variables mean.
///
/// # Errors
/// All refusals.
pub fn settings(variables: &Variables, files: Files<'_>) -> Result<(Jitsi, Report), Vec<Refusal>> {
    let Reading {
        jitsi,
        report,
        refusals,
    } = read(variables, files);
    if !refusals.is_empty() {
        return Err(refusals);
    }
    match Request::SetJitsi(Box::new(jitsi.clone())).validation_error() {
        Some(error) => Err(vec![blame(variables, &jitsi, &error)]),
        None => Ok((jitsi, report)),
    }
}

/// Reads the variables, for a caller that has further settings of its own.
pub fn read(variables: &Variables, files: Files<'_>) -> Reading {
    let mut env = Reader::new(variables);
    unused::refuse_missing_features(&mut env);
    let mut features = features(&mut env);
    let lua = lua::read(&mut env, &mut features);
    let login = login(&mut env, (&lua, files), &mut features);
    let hidden = hidden_variable(variables);
    let mut domain = |name, default| {
        env.text(name)
            .map_or_else(|| String::from(default), dns_name::normal)
    };
    let jitsi = Jitsi {
        keeps_ldap_settings: true,
        keeps_passwords: false,
        domain: domain("XMPP_DOMAIN", "meet.jitsi"),
        auth_domain: Some(domain("XMPP_AUTH_DOMAIN", "auth.meet.jitsi")),
        guest_domain: Some(domain("XMPP_GUEST_DOMAIN", "guest.meet.jitsi")),
        hidden_domain: Some(domain(hidden, "hidden.meet.jitsi")),
        muc_domain: Some(domain("XMPP_MUC_DOMAIN", "muc.meet.jitsi")),
        internal_muc_domain: Some(domain(
            "XMPP_INTERNAL_MUC_DOMAIN",
            "internal-muc.meet.jitsi",
        )),
        accounts: accounts(&mut env),
        guests: login != JitsiLogin::Anonymous && env.switch("ENABLE_GUESTS", false),
        relays: relays(&mut env),
        admins: env.list("PROSODY_ADMINS"),
        login,
        features,
    };
    unused::warn_of_differences(&mut env, &jitsi);
    let muc = jitsi.domains().muc;
    if jitsi.features.tenants
        && muc
            .split_once('.')
            .is_none_or(|(_, rest)| rest != jitsi.domain)
    {
        let doubt = format!(
            "is {muc}, but Jitsi's web client expects rooms at a direct subdomain of {}, unless ENABLE_SUBDOMAINS=0",
            jitsi.domain
        );
        env.doubt("XMPP_MUC_DOMAIN", &doubt);
    }
    let (report, refusals) = env.finish();
    Reading {
        jitsi,
        report,
        refusals,
    }
}

/// A warning if these settings are valid, but let nobody into a conference.
pub fn lockout(jitsi: &Jitsi) -> Option<&'static str> {
    let features = &jitsi.features;
    let by_token = matches!(jitsi.login, JitsiLogin::Tokens { .. })
        && (features.token_lobby_bypass
            || features.token_lobby_on_demand
            || features.token_lobby_autostart);
    let has_entrance = by_token || features.wait_for_host || !jitsi.admins.is_empty();
    ((features.lobby_autostart || features.token_lobby_autostart) && !has_entrance).then_some(
        "conferences start with a lobby that nobody can bypass, so no moderator can admit anyone: use token login with the module token_lobby_bypass, or muc_wait_for_host",
    )
}

/// Removes the options that a cluster at this level lacks, but whose variables must not prevent a
/// setup. Those that the administrator has also named elsewhere stay.
pub fn defer_options(features: &mut JitsiFeatures, level: u16, is_named: impl Fn(&str) -> bool) {
    for name in ["message_moderation", "presence_identity"] {
        if level < 9
            && !is_named(name)
            && let Some(option) = features.option_mut(name)
        {
            *option = None;
        }
    }
}

fn features(env: &mut Reader<'_>) -> JitsiFeatures {
    let mut features = JitsiFeatures {
        max_participants: env.number("MAX_PARTICIPANTS", 1..=1000),
        message_moderation: env.lenient_switch("ENABLE_MESSAGE_MODERATION"),
        ..JitsiFeatures::default()
    };
    for (feature, name, disables) in SWITCHES {
        if let Some(is_on) = features.switch_mut(feature) {
            *is_on = env.switch(name, *is_on != disables) != disables;
        }
    }
    features
}

fn accounts(env: &mut Reader<'_>) -> Vec<JitsiAccount> {
    let mut accounts = Vec::new();
    for (program, user, password, switch) in ACCOUNTS {
        if switch.is_some_and(|switch| !env.switch(switch, false)) {
            continue;
        }
        match env.text(password) {
            Some(text) => accounts.push(JitsiAccount {
                program,
                user: user.and_then(|user| env.text(user)).map(str::to_owned),
                password: Secret::new(text.to_owned()),
            }),
            None if matches!(program, JitsiProgram::Jicofo | JitsiProgram::Jvb) => {
                env.refuse(
                    password,
                    "must be set: generate it with gen-passwords.sh of docker-jitsi-meet",
                );
            }
            None if switch.is_some() => env.doubt(
                password,
                &format!("is not set, so the {} cannot log in", program.user()),
            ),
            None => {}
        }
    }
    accounts
}

fn login(
    env: &mut Reader<'_>,
    (lua, files): (&Lua, Files<'_>),
    features: &mut JitsiFeatures,
) -> JitsiLogin {
    if !env.switch("ENABLE_AUTH", false) {
        if env.is_set("AUTH_TYPE") {
            env.doubt(
                "ENABLE_AUTH",
                "is off, so anyone can log in, regardless of AUTH_TYPE",
            );
        }
        return JitsiLogin::Anonymous;
    }
    env.only("PROSODY_GUEST_AUTH_TYPE", &["jitsi-anonymous", "anonymous"]);
    let name = match env.is_set("PROSODY_AUTH_TYPE") {
        true => "PROSODY_AUTH_TYPE",
        false => "AUTH_TYPE",
    };
    match env.only(name, &["internal", "jwt", "ldap"]) {
        Some("jwt") => {}
        Some("ldap") => return JitsiLogin::Directory(ldap::directory(env, files)),
        _ => return JitsiLogin::Passwords,
    }
    env.only("JWT_AUTH_TYPE", &["token"]);
    env.only("JWT_TOKEN_AUTH_MODULE", &["token_verification"]);
    features.verify_subject = env.switch("JWT_ENABLE_DOMAIN_VERIFICATION", false);
    let (keys, usual) = if let Some(url) = &lua.keys_url {
        if env.is_set("JWT_ASAP_KEYSERVER") {
            env.doubt(
                "JWT_ASAP_KEYSERVER",
                "is ignored: tokens are verified with the keys from cache_keys_url",
            );
        }
        (TokenKeys::JwksUrl(url.clone()), "RS256")
    } else if let Some(url) = env.text("JWT_ASAP_KEYSERVER") {
        (TokenKeys::KeyServer(url.to_owned()), "RS256")
    } else {
        let secret = env.lua_secret("JWT_APP_SECRET").unwrap_or_else(|| {
            env.refuse("JWT_APP_SECRET", "must be set for token login, unless JWT_ASAP_KEYSERVER or cache_keys_url in XMPP_CONFIGURATION is set");
            Secret::new(String::new())
        });
        (TokenKeys::Key(secret), "HS256")
    };
    let mut issuers = env.list("JWT_ACCEPTED_ISSUERS");
    if issuers.is_empty() {
        match env.text("JWT_APP_ID") {
            Some(id) => issuers.push(id.to_owned()),
            None => env.refuse(
                "JWT_APP_ID",
                "must be set for token login, unless JWT_ACCEPTED_ISSUERS is set",
            ),
        }
    }
    JitsiLogin::Tokens {
        tokens: Tokens {
            keys,
            algorithm: Some(env.text("JWT_SIGN_TYPE").unwrap_or(usual).to_owned()),
            issuers,
            audiences: env.list("JWT_ACCEPTED_AUDIENCES"),
            room_optional: lua.room_optional,
            show_claims: None,
        },
        allow_empty: env.switch("JWT_ALLOW_EMPTY", false),
    }
}

fn relays(env: &mut Reader<'_>) -> Vec<Relay> {
    let mut relays = Vec::new();
    for (kind, hosts, port) in RELAYS {
        let hosts = env.list(hosts);
        if hosts.is_empty() {
            continue;
        }
        let port = env.number(port, 1..=u16::MAX).unwrap_or(443);
        let (transports, login) = match kind {
            RelayKind::Stun => (vec![Transport::Udp], None),
            RelayKind::Turn => (transports(env), relay_login(env)),
            RelayKind::Turns => (vec![Transport::Tcp], relay_login(env)),
        };
        for host in hosts {
            relays.extend(transports.iter().map(|&transport| Relay {
                kind,
                host: dns_name::normal(&host),
                port,
                transport,
                login: login.clone(),
            }));
        }
    }
    relays
}

fn transports(env: &mut Reader<'_>) -> Vec<Transport> {
    let mut transports = Vec::new();
    for name in env.list("TURN_TRANSPORT") {
        match name.to_ascii_lowercase().as_str() {
            "udp" => transports.push(Transport::Udp),
            "tcp" => transports.push(Transport::Tcp),
            _ => env.refuse(
                "TURN_TRANSPORT",
                "must be udp, tcp, or both separated by a comma",
            ),
        }
    }
    if transports.is_empty() {
        transports.push(Transport::Tcp);
    }
    transports
}

fn relay_login(env: &mut Reader<'_>) -> Option<RelayLogin> {
    if let Some(secret) = env.lua_secret("TURN_CREDENTIALS") {
        let ttl_seconds = env.number("TURN_TTL", 60..=2_592_000).unwrap_or(86_400);
        return Some(RelayLogin::Secret {
            secret,
            ttl_seconds,
        });
    }
    match (env.text("TURN_USERNAME"), env.lua_secret("TURN_PASSWORD")) {
        (Some(name), Some(password)) => {
            return Some(RelayLogin::Password {
                username: name.to_owned(),
                password,
            });
        }
        (Some(_), None) => env.refuse("TURN_USERNAME", "needs TURN_PASSWORD"),
        (None, Some(_)) => env.refuse("TURN_PASSWORD", "needs TURN_USERNAME"),
        (None, None) => {}
    }
    None
}

/// A program, and the variables with its user, with its password, and that switches it on.
pub(crate) type Account = (
    JitsiProgram,
    Option<&'static str>,
    &'static str,
    Option<&'static str>,
);

pub(crate) const ACCOUNTS: [Account; 6] = [
    (JitsiProgram::Jicofo, None, "JICOFO_AUTH_PASSWORD", None),
    (
        JitsiProgram::Jvb,
        Some("JVB_AUTH_USER"),
        "JVB_AUTH_PASSWORD",
        None,
    ),
    (
        JitsiProgram::Jibri,
        Some("JIBRI_XMPP_USER"),
        "JIBRI_XMPP_PASSWORD",
        None,
    ),
    (
        JitsiProgram::Jigasi,
        Some("JIGASI_XMPP_USER"),
        "JIGASI_XMPP_PASSWORD",
        None,
    ),
    (
        JitsiProgram::Recorder,
        Some("JIBRI_RECORDER_USER"),
        "JIBRI_RECORDER_PASSWORD",
        Some("ENABLE_RECORDING"),
    ),
    (
        JitsiProgram::Transcriber,
        Some("JIGASI_TRANSCRIBER_USER"),
        "JIGASI_TRANSCRIBER_PASSWORD",
        Some("ENABLE_TRANSCRIPTIONS"),
    ),
];
/// A feature, the variable that switches it, and whether that variable disables it.
pub(crate) const SWITCHES: [(&str, &str, bool); 9] = [
    ("lobby", "ENABLE_LOBBY", false),
    ("breakout_rooms", "ENABLE_BREAKOUT_ROOMS", false),
    ("av_moderation", "ENABLE_AV_MODERATION", false),
    ("end_conference", "ENABLE_END_CONFERENCE", false),
    ("polls", "DISABLE_POLLS", true),
    ("tenants", "ENABLE_SUBDOMAINS", false),
    (
        "validate_nicks",
        "PROSODY_ENABLE_MUC_RESOURCE_VALIDATE",
        false,
    ),
    ("filter_messages", "PROSODY_ENABLE_FILTER_MESSAGES", false),
    (
        "hosts_are_moderators",
        "WAIT_FOR_HOST_DISABLE_AUTO_OWNERS",
        true,
    ),
];
pub(crate) const RELAYS: [(RelayKind, &str, &str); 3] = [
    (RelayKind::Stun, "STUN_HOST", "STUN_PORT"),
    (RelayKind::Turn, "TURN_HOST", "TURN_PORT"),
    (RelayKind::Turns, "TURNS_HOST", "TURNS_PORT"),
];

#[cfg(test)]
mod tests;
