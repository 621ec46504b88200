//! `[clients.token]` and `[[relay]]`: what web apps need beside a WebSocket, and the checks of
//! both.

use std::path::PathBuf;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::check::Range;
use super::{Clients, validate_domain};
use crate::admin::{Secret, TokenKeys, Tokens};
use crate::time::duration_text;
use crate::url_text::{UrlText, host_and_port};

/// `[clients.token]`: the tokens (JWT) required from clients without a password. A client passes
/// its token as `token` in the WebSocket URL. The claim `room` names the room that the client may
/// enter, or is `*` for all rooms.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Token {
    /// File with the key for verifying tokens: a secret for HS256, HS384 or HS512, or a public key
    /// in PEM. Default none; exactly one of `key`, `jwks`, `jwks_url` and `key_server` is
    /// required. The file is reloaded when it changes.
    pub key: Option<PathBuf>,
    /// File with a set of keys (JWKS, RFC 7517). Default none. The file is reloaded when it
    /// changes.
    pub jwks: Option<PathBuf>,
    /// URL of a key set (JWKS). Default none.
    pub jwks_url: Option<String>,
    /// URL of a key server, which has each public key at `<URL>/<SHA-256 of its kid>.pem`. Default
    /// none.
    pub key_server: Option<String>,
    /// The only algorithm that is accepted, such as `RS256`. Default none: all algorithms that
    /// match the key are accepted.
    pub algorithm: Option<String>,
    /// The accepted values of `iss`. Default none: all are accepted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub issuers: Vec<String>,
    /// The accepted values of `aud`. Default none: all are accepted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub audiences: Vec<String>,
    /// Whether to accept tokens without a `room` claim. Such tokens are valid for all rooms.
    /// Default false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub room_optional: bool,
    /// Whether the occupants of rooms outside Jitsi see `context.user` and `context.group` of each
    /// token. Default false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub show_claims: bool,
    /// An additional value for `audiences`. Default none.
    pub audience: Option<String>,
    /// An additional value for `issuers`. Default none.
    pub issuer: Option<String>,
}

/// `[[relay]]`: a STUN or TURN server for audio and video calls. Clients discover relays by
/// XEP-0215. Add one section for each relay.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Relay {
    /// `stun`, `turn`, or `turns` for TURN over TLS. No default.
    #[serde(rename = "type")]
    pub kind: RelayKind,
    /// DNS name or IP address of the relay. No default.
    pub host: String,
    /// Port of the relay. Default 3478, and 5349 for `turns`.
    pub port: Option<u16>,
    /// `udp` or `tcp`. Default `udp`, and `tcp` for `turns`.
    pub transport: Option<Transport>,
    /// File with the secret shared with the TURN server (`static-auth-secret` in coturn). The node
    /// derives a password for each client from this secret. Default none: clients get no
    /// password. The file is reloaded when it changes.
    pub secret: Option<PathBuf>,
    /// Lifetime of a derived TURN password. Default 24h; 1m to 720h.
    #[serde(with = "duration_text", default = "usual_ttl")]
    pub ttl: Duration,
}

/// The kind of a relay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum RelayKind {
    /// Reports a client's public address to the client.
    Stun,
    /// Relays media.
    Turn,
    /// Relays media, inside TLS.
    Turns,
}

/// The transport protocol of STUN and TURN.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Transport {
    /// UDP.
    Udp,
    /// TCP.
    Tcp,
}

impl RelayKind {
    /// The name in the configuration and in XEP-0215.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Stun => "stun",
            Self::Turn => "turn",
            Self::Turns => "turns",
        }
    }
}

impl Transport {
    /// The name in the configuration and in XEP-0215.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Udp => "udp",
            Self::Tcp => "tcp",
        }
    }
}

impl Relay {
    /// The port announced to clients.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port.unwrap_or(match self.kind {
            RelayKind::Stun | RelayKind::Turn => 3478,
            RelayKind::Turns => 5349,
        })
    }

    /// The protocol announced to clients.
    #[must_use]
    pub fn transport(&self) -> Transport {
        self.transport.unwrap_or(match self.kind {
            RelayKind::Stun | RelayKind::Turn => Transport::Udp,
            RelayKind::Turns => Transport::Tcp,
        })
    }

    /// The validation errors, as key and reason.
    pub(super) fn validation_errors(&self) -> Vec<(&'static str, String)> {
        let mut errors = Vec::new();
        let address = self.host.parse::<std::net::IpAddr>().is_ok();
        if !address && let Some(reason) = validate_domain(&self.host) {
            errors.push((
                "host",
                format!("{:?} {reason}, or an IP address", self.host),
            ));
        }
        if self.port == Some(0) {
            errors.push(("port", "must be 1 to 65535".to_owned()));
        }
        if self.kind == RelayKind::Stun && self.secret.is_some() {
            let reason = "applies only to turn and turns: STUN servers do not use passwords";
            errors.push(("secret", reason.to_owned()));
        }
        let ttl = Range::time("ttl", self.ttl, 60_000, 720 * 3_600_000);
        errors.extend(ttl.validation_error().map(|reason| ("ttl", reason)));
        errors
    }
}

impl Clients {
    /// Maximum number of temporary users per IP address.
    #[must_use]
    pub fn anonymous_of_address(&self) -> u32 {
        let half = self.anonymous_users.div_ceil(2);
        self.anonymous_per_address.unwrap_or(half)
    }

    /// The validation errors of the keys for web apps, as key and reason.
    pub(super) fn validate_web(&self) -> Vec<(&'static str, String)> {
        let mut errors = Vec::new();
        for (key, value) in [
            ("anonymous_users", Some(self.anonymous_users)),
            ("anonymous_per_address", self.anonymous_per_address),
        ] {
            if value.is_some_and(|value| !(1..=MAX_ANONYMOUS).contains(&value)) {
                errors.push((key, format!("must be 1 to {MAX_ANONYMOUS}")));
            }
        }
        for origin in &self.websocket_origins {
            let reason = validate_origin(origin).map(|reason| format!("{origin:?} {reason}"));
            errors.extend(reason.map(|reason| ("websocket_origins", reason)));
        }
        if self.websocket_origins.len() > MAX_ORIGINS {
            let reason = format!("must not list more than {MAX_ORIGINS} origins");
            errors.push(("websocket_origins", reason));
        }
        if let Some(token) = &self.token {
            let reason = token.validation_error();
            errors.extend(reason.map(|reason| ("token", reason)));
            if !self.anonymous {
                let reason =
                    "requires clients.anonymous = true, because tokens apply to anonymous login";
                errors.push(("token", reason.to_owned()));
            }
        }
        errors
    }
}

impl Token {
    /// Converts to a domain's token settings, without `issuer` and `audience`. File-based keys are
    /// left empty.
    #[must_use]
    pub fn rules(&self) -> Tokens {
        let keys = match (&self.jwks_url, &self.key_server) {
            (Some(url), _) => TokenKeys::JwksUrl(url.clone()),
            (None, Some(url)) => TokenKeys::KeyServer(url.clone()),
            (None, None) => TokenKeys::Key(Secret::new(String::new())),
        };
        Tokens {
            keys,
            algorithm: self.algorithm.clone(),
            issuers: self.issuers.clone(),
            audiences: self.audiences.clone(),
            room_optional: self.room_optional,
            show_claims: self.show_claims.then_some(true),
        }
    }

    /// The validation error, if any.
    fn validation_error(&self) -> Option<String> {
        let files = self.key.iter().chain(&self.jwks).count();
        match files + self.jwks_url.iter().chain(&self.key_server).count() {
            0 => Some(
                "must specify the verification keys: set key, jwks, jwks_url or key_server"
                    .to_owned(),
            ),
            1 => self
                .rules()
                .validation_error()
                .map(|error| error.to_string()),
            _ => Some("can have only one of key, jwks, jwks_url and key_server".to_owned()),
        }
    }
}

/// Validates a web origin in the form that browsers send: scheme, host and, unless it is the
/// default, port.
fn validate_origin(origin: &str) -> Option<&'static str> {
    let is_address = |host: &str| host.parse::<std::net::IpAddr>().is_ok();
    let good = UrlText::http(origin)
        .filter(|it| it.path.is_none())
        .is_some_and(|it| {
            let (host, port) = host_and_port(it.before_path);
            if host.contains(':') {
                return is_address(it.before_path);
            }
            (validate_domain(host).is_none() || is_address(host))
                && port.is_none_or(|port| port.parse::<u16>().is_ok())
        });
    (!good).then_some("is not a valid web origin: write it in lower case and without a path, such as https://meet.example.test")
}

const fn usual_ttl() -> Duration {
    Duration::from_secs(24 * 3_600)
}

/// Maximum number of relays; a longer list indicates a mistake.
pub(super) const MAX_RELAYS: usize = 16;
/// Maximum number of origins.
const MAX_ORIGINS: usize = 64;
/// Maximum number of temporary users.
const MAX_ANONYMOUS: u32 = 100_000;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_origin_is_what_browsers_send() {
        for good in [
            "https://meet.example.test",
            "http://localhost:8080",
            "https://192.0.2.1",
        ] {
            assert_eq!(validate_origin(good), None, "{good}");
        }
        for bad in [
            "",
            "*",
            "meet.example.test",
            "https://meet.example.test/",
            "https://Meet.example.test",
            "https://meet.example.test:x",
            "ftp://meet.example.test",
        ] {
            assert!(validate_origin(bad).is_some(), "{bad}");
        }
    }

    #[test]
    fn a_relay_has_the_usual_port_and_its_faults_have_keys() {
        let relay = |text: &str| toml::from_str::<Relay>(text).expect("a relay");
        let turns = relay("type = \"turns\"\nhost = \"turn.example.test\"");
        assert_eq!((turns.port(), turns.transport()), (5349, Transport::Tcp));
        assert_eq!(turns.validation_errors(), []);
        let bad = relay("type = \"stun\"\nhost = \"a b\"\nport = 0\nsecret = \"s\"\nttl = \"1s\"");
        let keys: Vec<_> = bad
            .validation_errors()
            .into_iter()
            .map(|(key, _)| key)
            .collect();
        assert_eq!(keys, ["host", "port", "secret", "ttl"]);
    }
}
