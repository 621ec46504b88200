//! Checks of domains, room services and the settings of Jitsi.

mod directory;

pub(super) use self::directory::directory;
use super::{MAX_ROOM_LISTS, validate_room, validate_secret, validate_user};
use crate::admin::{
    Domain, Jitsi, JitsiLogin, JitsiProgram, Relay, RelayLogin, RoomService, TokenKeys, Tokens,
};
use crate::config::{RelayKind, ValidationError, validate_domain, validate_not_international};
use crate::url_text::UrlText;

/// The fields of the room configuration form, without `muc#roomconfig_`.
const ROOM_FIELDS: [&str; 16] = [
    "roomname",
    "roomdesc",
    "persistentroom",
    "publicroom",
    "membersonly",
    "moderatedroom",
    "changesubject",
    "allowinvites",
    "enablelogging",
    "enablearchiving",
    "passwordprotectedroom",
    "roomsecret",
    "maxusers",
    "whois",
    "allowpm",
    "presencebroadcast",
];
const ALGORITHMS: [&str; 13] = [
    "HS256", "HS384", "HS512", "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256",
    "ES384", "ES512", "EdDSA",
];
/// The first labels of the services that Jitsi's clients expect below its domain.
const JITSI_SERVICES: [&str; 9] = [
    "focus",
    "lobby",
    "breakout",
    "metadata",
    "avmoderation",
    "endconference",
    "polls",
    "speakerstats",
    "filesharing",
];

fn require(is_good: bool, field: &str, rule: impl Into<String>) -> Result<(), ValidationError> {
    if is_good {
        Ok(())
    } else {
        Err(ValidationError::new(field, rule))
    }
}

fn without(field: &str, rule: Option<&str>) -> Result<(), ValidationError> {
    require(rule.is_none(), field, rule.unwrap_or_default())
}

pub(in crate::admin) fn name(field: &str, name: &str) -> Result<(), ValidationError> {
    without(
        field,
        validate_not_international(name).or_else(|| validate_domain(name)),
    )
}

/// If `keeps_login` is true, the domain may have tokens or a directory that the request omits.
pub(in crate::admin) fn domain(domain: &Domain, keeps_login: bool) -> Result<(), ValidationError> {
    name("name", &domain.name)?;
    let has_login = domain.passwords
        || domain.anonymous
        || domain.tokens.is_some()
        || domain.directory.is_some()
        || keeps_login;
    require(
        has_login,
        "passwords",
        "no login method is enabled: enable passwords, anonymous users, tokens or a directory",
    )?;
    require(
        domain.resources.is_none_or(|it| (1..=1000).contains(&it)),
        "resources",
        "must be 1 to 1000",
    )?;
    domain
        .tokens
        .iter()
        .try_for_each(|it| tokens("tokens", it))?;
    domain
        .directory
        .iter()
        .try_for_each(|it| directory("directory", it))?;
    relays(&domain.relays)
}

impl Tokens {
    /// The validation error, if any, with the name of the field.
    pub(crate) fn validation_error(&self) -> Option<ValidationError> {
        let error = tokens("", self).err()?;
        Some(ValidationError::new(
            error.key.trim_start_matches('.'),
            error.reason,
        ))
    }
}

fn tokens(field: &str, tokens: &Tokens) -> Result<(), ValidationError> {
    if let TokenKeys::JwksUrl(url) | TokenKeys::KeyServer(url) = &tokens.keys {
        let is_url = UrlText::http(url).is_some_and(|it| !it.before_path.contains('@'));
        require(
            is_url,
            &format!("{field}.keys"),
            "must be an https or http URL without a password",
        )?;
    }
    let is_known = tokens
        .algorithm
        .as_deref()
        .is_none_or(|it| ALGORITHMS.contains(&it));
    require(
        is_known,
        &format!("{field}.algorithm"),
        format!("must be one of {}", ALGORITHMS.join(", ")),
    )?;
    [
        ("issuers", &tokens.issuers),
        ("audiences", &tokens.audiences),
    ]
    .into_iter()
    .try_for_each(|(list, values)| {
        require(
            values.len() <= MAX_ROOM_LISTS && values.iter().all(|it| !it.is_empty()),
            &format!("{field}.{list}"),
            "must have at most 100 values, and no empty value",
        )
    })
}

fn relays(relays: &[Relay]) -> Result<(), ValidationError> {
    require(relays.len() <= 16, "relays", "must have at most 16 entries")?;
    relays.iter().enumerate().try_for_each(|(at, relay)| {
        let field = |name: &str| format!("relays[{at}].{name}");
        let is_host = relay.host.parse::<std::net::IpAddr>().is_ok()
            || validate_domain(&relay.host).is_none();
        require(
            is_host,
            &field("host"),
            "must be a DNS name in lower case, or an IP address",
        )?;
        require(relay.port != 0, &field("port"), "must be 1 to 65535")?;
        require(
            relay.kind != RelayKind::Stun || relay.login.is_none(),
            &field("login"),
            "applies only to turn and turns: STUN servers do not use passwords",
        )?;
        match &relay.login {
            None => Ok(()),
            Some(RelayLogin::Secret {
                secret,
                ttl_seconds,
            }) => {
                without(&field("login.secret"), validate_secret(secret))?;
                require(
                    (60..=2_592_000).contains(ttl_seconds),
                    &field("login.ttl_seconds"),
                    "must be 60 to 2592000",
                )
            }
            Some(RelayLogin::Password { username, password }) => {
                // The user name and the password go into XML.
                let is_text = |it: &str| {
                    (1..=512).contains(&it.len())
                        && !it.contains(|one: char| {
                            one.is_control() || matches!(one, '\u{fffe}' | '\u{ffff}')
                        })
                };
                require(
                    is_text(username) && is_text(password.expose()),
                    &field("login"),
                    "name and password must have 1 to 512 bytes, and no control characters",
                )
            }
        }
    })
}

pub(in crate::admin) fn reach(
    reach: crate::admin::ReachMode,
    also: &[String],
) -> Result<(), ValidationError> {
    require(
        reach != crate::admin::ReachMode::All || also.is_empty(),
        "reach_also",
        "applies only to a closed domain: set the reach to `domain` or `contacts`",
    )?;
    require(
        also.len() <= 64 && also.iter().all(|it| it.len() <= 256),
        "reach_also",
        "must have at most 64 entries of up to 256 bytes",
    )?;
    require(
        also.iter()
            .all(|it| !it.is_empty() && !it.contains(['/', '*', ',', ' '])),
        "reach_also",
        "each entry must be one bare address or one domain, without a wildcard",
    )
}

pub(in crate::admin) fn room_service(service: &RoomService) -> Result<(), ValidationError> {
    name("domain", &service.domain)?;
    for (field, list) in [
        ("creators", &service.creators),
        ("owners", &service.owners),
        ("senders", &service.senders),
        ("fixed", &service.fixed),
    ] {
        require(
            list.len() <= MAX_ROOM_LISTS,
            field,
            "must have at most 100 entries",
        )?;
    }
    let is_known = service
        .fixed
        .iter()
        .all(|it| ROOM_FIELDS.contains(&it.as_str()));
    require(
        is_known,
        "fixed",
        format!("must contain only these values: {}", ROOM_FIELDS.join(", ")),
    )?;
    require(
        service.defaults.password.is_none(),
        "defaults.password",
        "cannot be set as a default",
    )?;
    for (name, value) in service.defaults.switches() {
        let rule = "cannot be set as a default; set it for each room";
        require(value != Some(true), &format!("defaults.{name}"), rule)?;
    }
    if let Some(error) = validate_room(&service.defaults) {
        return Err(ValidationError::new(
            error.key.replace("settings", "defaults"),
            error.reason,
        ));
    }
    let is_wildcard =
        |it: &String| it.contains(".*.") && validate_domain(&it.replacen('*', "x", 1)).is_none();
    require(
        service.wildcard.as_ref().is_none_or(is_wildcard),
        "wildcard",
        "must be a domain with * in place of one middle label, such as conference.*.example.test",
    )
}

pub(in crate::admin) fn jitsi(jitsi: &Jitsi) -> Result<(), ValidationError> {
    let all = jitsi.domains();
    name("domain", &format!("endconference.{}", jitsi.domain))?;
    let mut taken: Vec<String> = JITSI_SERVICES
        .iter()
        .map(|label| format!("{label}.{}", jitsi.domain))
        .collect();
    let named = [
        ("domain", &jitsi.domain),
        ("auth_domain", &all.auth),
        ("guest_domain", &all.guest),
        ("hidden_domain", &all.hidden),
        ("muc_domain", &all.muc),
        ("internal_muc_domain", &all.internal_muc),
    ];
    for (field, domain) in named {
        name(field, domain)?;
        require(
            !taken.contains(domain),
            field,
            format!("{domain} is used twice: all Jitsi domains must be different"),
        )?;
        taken.push(domain.clone());
    }
    for (at, account) in jitsi.accounts.iter().enumerate() {
        let field = |name: &str| format!("accounts[{at}].{name}");
        let address = |it: &super::super::JitsiAccount| {
            (
                it.program.is_hidden(),
                it.user
                    .as_deref()
                    .unwrap_or_else(|| it.program.user())
                    .to_lowercase(),
            )
        };
        let is_new = jitsi.accounts[..at]
            .iter()
            .all(|other| other.program != account.program && address(other) != address(account));
        require(
            is_new,
            &field("program"),
            "must not list a program or a user name twice",
        )?;
        without(
            &field("user"),
            account.user.as_deref().and_then(validate_user),
        )?;
        if !(jitsi.keeps_passwords && account.password.expose().is_empty()) {
            without(&field("password"), validate_secret(&account.password))?;
        }
    }
    let has = |program| jitsi.accounts.iter().any(|it| it.program == program);
    require(
        has(JitsiProgram::Jicofo) && has(JitsiProgram::Jvb),
        "accounts",
        "must include the accounts of jicofo and jvb",
    )?;
    require(
        jitsi.admins.len() <= 90,
        "admins",
        "must have at most 90 entries",
    )?;
    let features = &jitsi.features;
    require(
        features
            .max_participants
            .is_none_or(|it| (1..=1000).contains(&it)),
        "features.max_participants",
        "must be 1 to 1000",
    )?;
    require(
        features.lobby || !features.wait_for_host,
        "features.wait_for_host",
        "requires the lobby to be enabled, because guests wait there",
    )?;
    for (field, is_on) in [
        ("features.lobby_autostart", features.lobby_autostart),
        (
            "features.token_lobby_autostart",
            features.token_lobby_autostart,
        ),
        (
            "features.token_lobby_on_demand",
            features.token_lobby_on_demand,
        ),
    ] {
        require(
            features.lobby || !is_on,
            field,
            "requires the lobby to be enabled",
        )?;
    }
    require(
        jitsi.login != JitsiLogin::Anonymous || !features.wait_for_host,
        "features.wait_for_host",
        "requires passwords or tokens, so that a host can log in",
    )?;
    if let JitsiLogin::Tokens { tokens: rules, .. } = &jitsi.login {
        tokens("login.tokens", rules)?;
    }
    if let JitsiLogin::Directory(it) = &jitsi.login {
        directory("login.directory", it)?;
    }
    relays(&jitsi.relays)
}
