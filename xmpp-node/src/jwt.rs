//! Verifies the JSON Web Tokens (RFC 7519) of clients without a password, as Jitsi Meet issues them.
//!
//! | Claim | |
//! |---|---|
//! | `exp`, `nbf` | the time in which the token is valid, with [`LEEWAY`] for clocks that differ |
//! | `aud`, `iss` | must be as the configuration says, if it says anything |
//! | `room` | the only room that the client may join, also as Jitsi Meet spells it, or `*` |
//! | `context.user`, `context.group` | who the client is, as others in the room see it; ignored if it is no object |
//!
//! `sub`, which names a tenant at Jitsi, is ignored: a cluster has one domain for rooms.
//!
//! Bounds: a token has at most [`MAX_BYTES`], and what it says of the user takes [`IDENTITY_BYTES`] at most.

mod keys;

use std::path::Path;
use std::time::{Duration, SystemTime};

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Map, Value};
use xmpp_core::jid::{Jid, url_localpart};
use xmpp_core::xml::{Element, element};
use xmpp_node_api::config::{self, Fault};

use self::keys::Keys;
use crate::key_file::{KeyFile, Parse};

/// The longest token, bytes.
const MAX_BYTES: usize = 8 << 10;
/// The most bytes of the element that says who a client is.
const IDENTITY_BYTES: usize = 4 << 10;
/// How much the clocks of two hosts may differ.
const LEEWAY: Duration = Duration::from_secs(30);

/// What a token allows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Grant {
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
    /// No room can have the name.
    #[error(
        "the token names a room that cannot exist: its name is too long, or has an apostrophe (room)"
    )]
    RoomName,
}

/// The keys and the rules for tokens.
#[derive(Debug)]
pub struct Tokens {
    keys: KeyFile<Keys>,
    audience: Option<String>,
    issuer: Option<String>,
}

type Claims = Map<String, Value>;

#[derive(Deserialize)]
struct Header {
    alg: String,
    #[serde(default)]
    kid: Value,
    /// Extensions that the recipient must know (RFC 7515, 4.1.11). None is known here.
    #[serde(default)]
    crit: Option<IgnoredAny>,
}

impl Tokens {
    /// Reads the keys. Their path is relative to `base`.
    ///
    /// # Errors
    /// The file cannot be used.
    pub fn load(config: &config::Token, base: &Path) -> Result<Self, Fault> {
        let (name, path, parse): (_, _, Parse<Keys>) = match (&config.key, &config.jwks) {
            (Some(path), _) => ("clients.token.key", path, keys::single),
            (None, Some(path)) => ("clients.token.jwks", path, keys::set),
            (None, None) => return Err(Fault::new("clients.token", "names no key")),
        };
        let keys = KeyFile::open(base.join(path), parse);
        Ok(Self {
            keys: keys.map_err(|reason| Fault::new(name, reason))?,
            audience: config.audience.clone(),
            issuer: config.issuer.clone(),
        })
    }

    /// The keys of the file that cannot be used, each with the reason.
    #[must_use]
    pub fn skipped(&self) -> Vec<String> {
        self.keys.current().skipped.clone()
    }

    /// Verifies a token, and returns what it grants.
    ///
    /// # Errors
    /// Why the token is rejected.
    pub fn check(&self, token: Option<&str>, now: SystemTime) -> Result<Grant, TokenError> {
        let token = token.filter(|token| !token.is_empty());
        let token = token.ok_or(TokenError::Missing)?;
        let claims = verified(&self.keys.current(), token)?;
        let now = now.duration_since(SystemTime::UNIX_EPOCH);
        let now = now.unwrap_or_default().as_secs_f64();
        let leeway = LEEWAY.as_secs_f64();
        // JavaScript writes `null` for a time that it could not compute. That must not count as no time at all.
        let time = |name, fault| {
            claims
                .get(name)
                .map(|it| it.as_f64().ok_or(TokenError::Malformed(fault)))
                .transpose()
        };
        if time("exp", "the claim exp is no number")?.is_some_and(|exp| now >= exp + leeway) {
            return Err(TokenError::Expired);
        }
        if time("nbf", "the claim nbf is no number")?.is_some_and(|nbf| now + leeway < nbf) {
            return Err(TokenError::Early);
        }
        let claim = |name: &str| claims.get(name).unwrap_or(&Value::Null);
        if !self
            .issuer
            .as_ref()
            .is_none_or(|wanted| claim("iss") == wanted)
        {
            return Err(TokenError::Issuer);
        }
        let named = |wanted: &String| match claim("aud") {
            Value::Array(all) => all.iter().any(|one| one == wanted),
            one => one == wanted,
        };
        if !self.audience.as_ref().is_none_or(named) {
            return Err(TokenError::Audience);
        }
        Ok(Grant {
            room: room(claim("room"))?,
            identity: identity(claim("context"))?,
        })
    }
}

/// The only room that the claim `room` allows; `None` for all.
fn room(claim: &Value) -> Result<Option<String>, TokenError> {
    let name = match claim {
        Value::String(name) if name == "*" => return Ok(None),
        Value::String(name) if !name.is_empty() => name.clone(),
        Value::Number(number) => number.to_string(),
        _ => return Err(TokenError::Room),
    };
    // Rooms take a name beyond ASCII also for its spelling with percent signs.
    let plain = Jid::localpart(&name).ok().filter(|it| !it.contains('%'));
    let name = match plain {
        Some(plain) => plain.into_owned(),
        None => url_localpart(&name),
    };
    Jid::localpart(&name).map_err(|_| TokenError::RoomName)?;
    Ok(Some(name))
}

/// Checks the signature of a token, and reads its claims (RFC 7515, 5.2).
fn verified(keys: &Keys, token: &str) -> Result<Claims, TokenError> {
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
    let id = keys::id(&found.kid);
    let mut keys = keys.usable.iter().filter(|key| key.has_id(id.as_deref()));
    if !keys.any(|key| key.signed(&found.alg, signed.as_bytes(), &signature)) {
        let alg = found.alg.chars().filter(char::is_ascii_alphanumeric);
        return Err(TokenError::Signature(alg.take(8).collect()));
    }
    serde_json::from_slice(&decode(claims)?).map_err(|_| malformed("its claims are no JSON object"))
}

/// Who a client is, in the form in which Jitsi's clients read it.
fn identity(context: &Value) -> Result<String, TokenError> {
    let Some(user) = context["user"].as_object() else {
        return Ok(String::new());
    };
    let text = |value: &Value| match value {
        Value::String(text) => Some(clean(text)),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    };
    let fields = user
        .iter()
        .filter_map(|(name, value)| Some(Element::named(name)?.text(text(value)?)));
    let group = text(&context["group"]).map(|group| element("group").text(group));
    let out =
        element("identity").children([element("user").children(fields), group.unwrap_or_default()]);
    match out.len() <= IDENTITY_BYTES {
        true => Ok(out.into()),
        false => Err(TokenError::Malformed("context.user is longer than 4 KiB")),
    }
}

/// The text without characters that XML cannot have.
fn clean(text: &str) -> String {
    let allowed = |one: &char| !one.is_control() && !matches!(one, '\u{fffe}' | '\u{ffff}');
    text.chars().filter(allowed).collect()
}

#[cfg(test)]
mod tests;
