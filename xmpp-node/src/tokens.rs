//! Tokens of clients that have no password: JSON Web Tokens (RFC 7519), as Jitsi Meet has them.
//!
//! | Claim | |
//! |---|---|
//! | `exp`, `nbf` | the time in which the token is valid, with [`LEEWAY`] for clocks that differ |
//! | `aud`, `iss` | must be as the configuration says, if it says anything |
//! | `room` | the only room that the client may enter, or `*` |
//! | `context.user`, `context.group` | who the client is, as others in the room see it |
//!
//! `sub`, which names a tenant at Jitsi, is not looked at: a cluster has one domain for rooms.
//!
//! Bounds: a token has at most [`MAX_BYTES`], and what it says of the user takes [`IDENTITY_BYTES`] at most.

mod keys;

use std::path::Path;
use std::time::{Duration, SystemTime};

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use serde::de::IgnoredAny;
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value};
use xmpp_core::jid::Jid;
use xmpp_core::text::escape;
use xmpp_node_api::config::{self, Fault};

use self::keys::{Key, Keys};
use crate::reread::Reread;

/// The longest token, bytes.
const MAX_BYTES: usize = 8 << 10;
/// The most bytes of the element that says who a client is.
const IDENTITY_BYTES: usize = 4 << 10;
/// How much the clocks of two hosts may differ.
const LEEWAY: Duration = Duration::from_secs(30);

/// What a token allows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Permit {
    /// The only room; `None` for all.
    pub room: Option<String>,
    /// An element `identity`, or nothing.
    pub identity: String,
}

/// Why a token is refused. The client is told.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    /// There is none.
    #[error("a token is needed: give it as `token` in the URL of the WebSocket")]
    Missing,
    /// It cannot be read.
    #[error("the token is malformed: {0}")]
    Malformed(&'static str),
    /// No key fits.
    #[error(
        "the token is signed by an unknown key, or changed, or its algorithm {0} is not that of the key"
    )]
    Signature(String),
    /// Its time is over.
    #[error("the token has expired (exp)")]
    Expired,
    /// Its time has not come.
    #[error("the token is not valid yet (nbf)")]
    Early,
    /// Another issuer.
    #[error("the token is not from the issuer that is trusted here (iss)")]
    Issuer,
    /// Another recipient.
    #[error("the token is for somebody else (aud)")]
    Audience,
    /// No room.
    #[error("the token names no room (room)")]
    Room,
}

/// The keys and the rules for tokens.
#[derive(Debug)]
pub struct Tokens {
    keys: Reread<Keys>,
    audience: Option<String>,
    issuer: Option<String>,
}

#[derive(Deserialize)]
struct Header {
    alg: String,
    #[serde(default)]
    kid: Option<String>,
    /// Extensions that the recipient must know (RFC 7515, 4.1.11). None is known here.
    #[serde(default)]
    crit: Option<IgnoredAny>,
}

/// The claims that matter. A time of another type makes the whole token malformed; it must not count as missing.
#[derive(Deserialize)]
struct Claims {
    #[serde(default, deserialize_with = "time")]
    exp: Option<f64>,
    #[serde(default, deserialize_with = "time")]
    nbf: Option<f64>,
    #[serde(default)]
    iss: Option<String>,
    #[serde(default)]
    aud: Audience,
    #[serde(default)]
    room: Option<String>,
    #[serde(default)]
    context: Context,
}

/// Reads a time that is there. It must be a number: JavaScript writes `null` for a time that it could not compute.
fn time<'de, D: Deserializer<'de>>(value: D) -> Result<Option<f64>, D::Error> {
    f64::deserialize(value).map(Some)
}

#[derive(Default, Deserialize)]
#[serde(untagged)]
enum Audience {
    #[default]
    None,
    One(String),
    Several(Vec<String>),
}

#[derive(Default, Deserialize)]
struct Context {
    #[serde(default)]
    user: Option<Map<String, Value>>,
    #[serde(default)]
    group: Option<Value>,
}

impl Tokens {
    /// Reads the keys. Their path is relative to `base`.
    ///
    /// # Errors
    /// The file cannot be used.
    pub fn load(config: &config::Token, base: &Path) -> Result<Self, Fault> {
        type Make = fn(&[u8]) -> Result<Keys, String>;
        let (name, path, make): (_, _, Make) = match (&config.key, &config.jwks) {
            (Some(path), _) => ("clients.token.key", path, keys::single),
            (None, Some(path)) => ("clients.token.jwks", path, keys::set),
            (None, None) => return Err(Fault::new("clients.token", "names no key")),
        };
        let keys = Reread::open(base.join(path), make);
        Ok(Self {
            keys: keys.map_err(|reason| Fault::new(name, reason))?,
            audience: config.audience.clone(),
            issuer: config.issuer.clone(),
        })
    }

    /// What a token allows.
    ///
    /// # Errors
    /// Why it allows nothing.
    pub fn check(&self, token: Option<&str>, now: SystemTime) -> Result<Permit, TokenError> {
        let token = token.filter(|token| !token.is_empty());
        let token = token.ok_or(TokenError::Missing)?;
        let claims = verified(&self.keys.current(), token)?;
        let now = now.duration_since(SystemTime::UNIX_EPOCH);
        let now = now.unwrap_or_default().as_secs_f64();
        let leeway = LEEWAY.as_secs_f64();
        if claims.exp.is_some_and(|exp| now >= exp + leeway) {
            return Err(TokenError::Expired);
        }
        if claims.nbf.is_some_and(|nbf| now + leeway < nbf) {
            return Err(TokenError::Early);
        }
        if self.issuer.is_some() && claims.iss != self.issuer {
            return Err(TokenError::Issuer);
        }
        let named = |wanted: &String| match &claims.aud {
            Audience::None => false,
            Audience::One(one) => one == wanted,
            Audience::Several(all) => all.contains(wanted),
        };
        if !self.audience.as_ref().is_none_or(named) {
            return Err(TokenError::Audience);
        }
        let room = claims.room.filter(|room| !room.is_empty());
        let room = match room.ok_or(TokenError::Room)?.as_str() {
            "*" => None,
            room => Some(
                Jid::localpart(room)
                    .map_err(|_| TokenError::Room)?
                    .into_owned(),
            ),
        };
        let identity = identity(&claims.context)?;
        Ok(Permit { room, identity })
    }
}

/// Checks the signature of a token, and reads its claims (RFC 7515, 5.2).
fn verified(keys: &[Key], token: &str) -> Result<Claims, TokenError> {
    let malformed = TokenError::Malformed;
    if token.len() > MAX_BYTES {
        return Err(malformed("it is longer than 8 KiB"));
    }
    let parts: Vec<&str> = token.split('.').collect();
    let [header, claims, signature] = parts[..] else {
        return Err(malformed("it has not three parts"));
    };
    let decode = |part: &str| {
        let decoded = BASE64_URL_SAFE_NO_PAD.decode(part);
        decoded.map_err(|_| malformed("a part is not Base64"))
    };
    let found: Header = serde_json::from_slice(&decode(header)?)
        .map_err(|_| malformed("its header has no algorithm"))?;
    if found.crit.is_some() {
        return Err(malformed("its header has an unknown extension (crit)"));
    }
    let signature = decode(signature)?;
    let signed = &token[..header.len() + 1 + claims.len()];
    let fits = |key: &&Key| key.has_id(found.kid.as_deref());
    let mut keys = keys.iter().filter(fits);
    if !keys.any(|key| key.signed(&found.alg, signed.as_bytes(), &signature)) {
        let alg = found.alg.chars().filter(char::is_ascii_alphanumeric);
        return Err(TokenError::Signature(alg.take(8).collect()));
    }
    serde_json::from_slice(&decode(claims)?).map_err(|_| malformed("a claim has the wrong type"))
}

/// Who a client is, in the form in which Jitsi's clients read it.
fn identity(context: &Context) -> Result<String, TokenError> {
    let Some(user) = &context.user else {
        return Ok(String::new());
    };
    let text = |value: &Value| match value {
        Value::String(text) => Some(clean(text)),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    };
    let mut out = "<identity><user>".to_owned();
    for (name, value) in user.iter().filter(|(name, _)| is_name(name)) {
        if let Some(text) = text(value) {
            out += &format!("<{name}>{text}</{name}>");
        }
    }
    out += "</user>";
    if let Some(group) = context.group.as_ref().and_then(text) {
        out += &format!("<group>{group}</group>");
    }
    out += "</identity>";
    match out.len() <= IDENTITY_BYTES {
        true => Ok(out),
        false => Err(TokenError::Malformed("context.user is longer than 4 KiB")),
    }
}

/// Text for XML, without characters that XML cannot have.
fn clean(text: &str) -> String {
    let allowed = |one: &char| !one.is_control() && !matches!(one, '\u{fffe}' | '\u{ffff}');
    escape(&text.chars().filter(allowed).collect::<String>()).into_owned()
}

/// Whether this can be the name of an element.
fn is_name(name: &str) -> bool {
    name.starts_with(|first: char| first.is_ascii_alphabetic())
        && name
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'))
}

#[cfg(test)]
mod tests;
