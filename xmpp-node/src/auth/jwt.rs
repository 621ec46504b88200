//! Verifies the JSON Web Tokens (RFC 7519) of clients without a password, as Jitsi Meet issues
//! them.
//!
//! | Claim | |
//! |---|---|
//! | `exp`, `nbf` | the time in which the token is valid, with [`MAX_CLOCK_SKEW`] for clocks that differ |
//! | `aud`, `iss` | must be among those that the settings list, if they list any |
//! | `room` | the only room that the client may join, also as Jitsi Meet spells it, or `*` |
//! | `context.user`, `context.group` | who the client is, as others in the room see it; ignored if it is no object |
//! | `user_id` | the id of that user, if there is no `context` |
//! | `sub`, `context.features`, `context.user.moderator`, `context.user.affiliation`, the claims about the lobby | are handed to the modules of the router |
//!
//! Bounds: a token has at most [`MAX_BYTES`], and what it says of the user takes
//! [`MAX_IDENTITY_BYTES`] at most.
//!
//! # Why not a library
//! `jsonwebtoken` 12 lacks ES512.

mod fetching;
mod keys;
mod remote;
mod rules;
mod signed;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use serde_json::{Map, Value};
use xmpp_core::jid::{Jid, url_localpart};
use xmpp_core::router::{AnonymousUser, ConferenceClaims, TokenClaims};
use xmpp_core::xml::{Element, element};
use xmpp_node_api::admin::{self, TokenKeys};
use xmpp_node_api::config::{self, ValidationError};

use self::keys::Keys;
pub(crate) use self::keys::needs_p521;
use self::remote::Remote;
use self::signed::Signed;
use crate::auth::key_file::{KeyFile, Parse};

/// The longest token of a client without a password, bytes.
const MAX_BYTES: usize = 8 << 10;
/// The longest token of an OpenID Connect issuer, bytes. Entra ID lists up to 200 groups.
const MAX_ISSUED_BYTES: usize = 16 << 10;
/// The most bytes of the element that says who a client is.
const MAX_IDENTITY_BYTES: usize = 4 << 10;
/// How much the clocks of two hosts may differ.
const MAX_CLOCK_SKEW: Duration = Duration::from_secs(30);

/// The most features that are read, and the most bytes of the name of one.
const MAX_FEATURES: usize = 64;

/// Why a token is refused. The client is told.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    /// There is none.
    #[error("a token is required: pass it as the `token` parameter of the WebSocket URL")]
    Missing,
    /// The token cannot be read.
    #[error("the token is malformed: {0}")]
    Malformed(&'static str),
    /// No key fits.
    #[error(
        "the token is signed by an unknown key, was modified, or uses an algorithm ({0}) that does not match the key"
    )]
    Signature(String),
    /// The token's key is not at hand.
    #[error("the key server does not have the token's key (kid)")]
    NoKey,
    /// The token's time is over.
    #[error("the token has expired (exp)")]
    Expired,
    /// The token's time has not come.
    #[error("the token is not valid yet (nbf)")]
    Early,
    /// Another issuer.
    #[error("the token is not from a trusted issuer (iss)")]
    Issuer,
    /// Another recipient.
    #[error("the token is for another audience (aud)")]
    Audience,
    /// No room.
    #[error("the token does not specify a room (room)")]
    Room,
    /// No room can have the name.
    #[error("the room name in the token is too long or contains an apostrophe (room)")]
    RoomName,
}

/// The keys and the rules for tokens.
#[derive(Debug)]
pub struct Tokens {
    keys: Source,
    algorithm: Option<String>,
    /// The accepted audiences. If there is none, all are accepted.
    audiences: Vec<String>,
    issuers: Vec<String>,
    room_optional: bool,
    shows_claims: bool,
}

/// Where the keys come from.
enum Source {
    File(KeyFile<Keys>),
    Fixed(Arc<Keys>),
    Remote(Remote),
}

impl std::fmt::Debug for Source {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("keys")
    }
}

impl Tokens {
    /// Reads the keys. Their path is relative to `base`.
    ///
    /// # Errors
    /// The file cannot be used.
    pub fn load(config: &config::Token, base: &Path) -> Result<Self, ValidationError> {
        let open = |name, path: &Path, parse: Parse<Keys>| {
            let keys = KeyFile::open(base.join(path), parse);
            keys.map(Source::File)
                .map_err(|reason| ValidationError::new(name, reason))
        };
        let rules = config.rules();
        let mut tokens = match (&config.key, &config.jwks) {
            (Some(path), _) => {
                Self::with_keys(&rules, open("clients.token.key", path, keys::single)?)
            }
            (None, Some(path)) => {
                Self::with_keys(&rules, open("clients.token.jwks", path, keys::set)?)
            }
            (None, None) if config.jwks_url.is_some() || config.key_server.is_some() => {
                Self::new(&rules)?
            }
            (None, None) => return Err(ValidationError::new("clients.token", "specifies no key")),
        };
        // In these two, `*` is a value like any other.
        tokens.audiences.extend(config.audience.clone());
        tokens.issuers.extend(config.issuer.clone());
        Ok(tokens)
    }

    /// The rules of a domain.
    pub(crate) fn new(rules: &admin::Tokens) -> Result<Self, ValidationError> {
        let fixed = |keys: Result<Keys, String>| {
            keys.map(|it| Source::Fixed(Arc::new(it)))
                .map_err(|reason| ValidationError::new("tokens.keys", reason))
        };
        let keys = match &rules.keys {
            TokenKeys::Key(key) => fixed(keys::single(key.expose().as_bytes()))?,
            TokenKeys::Jwks(set) => fixed(keys::set(set.expose().as_bytes()))?,
            TokenKeys::JwksUrl(url) => Source::Remote(Remote::new(url, false)),
            TokenKeys::KeyServer(url) => Source::Remote(Remote::new(url, true)),
        };
        Ok(Self::with_keys(rules, keys))
    }

    fn with_keys(rules: &admin::Tokens, keys: Source) -> Self {
        let listed = |values: &Vec<String>| {
            if values.iter().any(|it| it == "*") {
                Vec::new()
            } else {
                values.clone()
            }
        };
        Self {
            keys,
            algorithm: rules.algorithm.clone(),
            audiences: listed(&rules.audiences),
            issuers: listed(&rules.issuers),
            room_optional: rules.room_optional,
            shows_claims: rules.show_claims == Some(true),
        }
    }

    /// Checks only signatures and times, with the public keys that a server has sent as a JWKS.
    pub(crate) fn of_key_set(response: &[u8]) -> Result<Self, String> {
        let keys = keys::set(response)
            .and_then(Keys::without_secrets)
            .map_err(|reason| format!("the response {reason}"))?;
        Ok(Self {
            keys: Source::Fixed(Arc::new(keys)),
            algorithm: None,
            audiences: Vec::new(),
            issuers: Vec::new(),
            room_optional: true,
            shows_claims: false,
        })
    }

    /// Whether a well-formed token names a key that is not in a fixed set.
    pub(crate) fn lacks_key_of(&self, token: &str) -> bool {
        let (Source::Fixed(keys), Ok(token)) = (&self.keys, Signed::parse(token)) else {
            return false;
        };
        !keys.usable.iter().any(|it| it.has_id(token.kid.as_deref()))
    }

    /// Where the keys come from, for people.
    pub(crate) fn origin(&self) -> String {
        match &self.keys {
            Source::File(_) => "the file in [clients.token]".to_owned(),
            Source::Fixed(_) => "stored in the cluster".to_owned(),
            Source::Remote(remote) => {
                let kind = if remote.is_key_server {
                    "key server"
                } else {
                    "JWKS"
                };
                format!(
                    "{kind} {}",
                    remote.url.split('?').next().unwrap_or_default()
                )
            }
        }
    }

    /// Why keys could not be fetched, the last time.
    pub(crate) fn last_error(&self) -> Option<String> {
        match &self.keys {
            Source::Remote(remote) => remote.last_error(),
            Source::File(_) | Source::Fixed(_) => None,
        }
    }

    /// The keys of the file that cannot be used, each with the reason.
    pub fn skipped(&self) -> Vec<String> {
        match &self.keys {
            Source::File(file) => file.current().skipped.clone(),
            Source::Fixed(_) | Source::Remote(_) => Vec::new(),
        }
    }

    /// Verifies a token, and returns its claims without a domain.
    ///
    /// # Errors
    /// Why the token is rejected.
    pub fn check(&self, token: Option<&str>, now: SystemTime) -> Result<TokenClaims, TokenError> {
        let token = token.filter(|token| !token.is_empty());
        let token = token.ok_or(TokenError::Missing)?;
        if token.len() > MAX_BYTES {
            return Err(TokenError::Malformed("it is longer than 8 KiB"));
        }

        let claims = self.verified(token, now)?;
        let claim = |name: &str| claims.get(name).unwrap_or(&Value::Null);
        let by_id = serde_json::json!({ "user": { "id": claim("user_id") } });
        let context = if claim("context").is_null() && !claim("user_id").is_null() {
            &by_id
        } else {
            claim("context")
        };
        let user = &context["user"];
        Ok(TokenClaims {
            domain: String::new(),
            room: if self.room_optional && claim("room").is_null() {
                None
            } else {
                room(claim("room"))?
            },
            identity: identity(context, self.shows_claims)?,
            subject: claim("sub")
                .as_str()
                .filter(|it| it.len() <= 253)
                .unwrap_or_default()
                .to_lowercase(),
            moderator: is_true(&user["moderator"])
                || matches!(
                    user["affiliation"].as_str(),
                    Some("owner" | "moderator" | "teacher")
                ),
            features: features(&context["features"]),
            // As in Prosody's modules, only booleans count here.
            conference: ConferenceClaims {
                bypasses_lobby: user["lobby_bypass"] == true,
                needs_lobby: user["lobby"] == true,
                disables_autostart: context["room"]["lobby_autostart"] == false,
                name_is_readonly: context["features"]["name-readonly"] == true,
            },
        })
    }

    /// Checks signature, times, issuer and audience, and returns all claims.
    pub(crate) fn verified(
        &self,
        token: &str,
        now: SystemTime,
    ) -> Result<Map<String, Value>, TokenError> {
        let token = Signed::parse(token)?;
        let keys = match &self.keys {
            Source::File(file) => file.current(),
            Source::Fixed(keys) => Arc::clone(keys),
            Source::Remote(remote) => remote
                .cached(token.kid.as_deref())
                .ok_or(TokenError::NoKey)?,
        };
        let claims = token.verified(&keys, self.algorithm.as_deref())?;
        let now = now.duration_since(SystemTime::UNIX_EPOCH);
        let now = now.unwrap_or_default().as_secs_f64();
        let leeway = MAX_CLOCK_SKEW.as_secs_f64();
        // JavaScript writes `null` for a time that it could not compute. That must not count as no
        // time at all.
        let time = |name, fault| {
            claims
                .get(name)
                .map(|it| it.as_f64().ok_or(TokenError::Malformed(fault)))
                .transpose()
        };
        if time("exp", "the claim exp is not a number")?.is_some_and(|exp| now >= exp + leeway) {
            return Err(TokenError::Expired);
        }
        if time("nbf", "the claim nbf is not a number")?.is_some_and(|nbf| now + leeway < nbf) {
            return Err(TokenError::Early);
        }
        let claim = |name: &str| claims.get(name).unwrap_or(&Value::Null);
        if !self.issuers.is_empty() && !self.issuers.iter().any(|wanted| claim("iss") == wanted) {
            return Err(TokenError::Issuer);
        }
        let named = |wanted: &String| match claim("aud") {
            Value::Array(all) => all.iter().any(|one| one == wanted),
            one => one == wanted,
        };
        if !self.audiences.is_empty() && !self.audiences.iter().any(named) {
            return Err(TokenError::Audience);
        }
        Ok(claims)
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

fn is_true(value: &Value) -> bool {
    value == true || value == "true"
}

fn features(claim: &Value) -> Option<BTreeMap<String, bool>> {
    let named = claim
        .as_object()?
        .iter()
        .filter(|(name, _)| name.len() <= MAX_FEATURES);
    Some(
        named
            .take(MAX_FEATURES)
            .map(|(name, value)| (clean(name), is_true(value)))
            .collect(),
    )
}

/// Who a client is, in the form in which Jitsi's clients read it.
fn identity(context: &Value, is_public: bool) -> Result<String, TokenError> {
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
    let out = element("identity")
        .attr_if(AnonymousUser::PUBLIC, is_public.then_some("true"))
        .children([element("user").children(fields), group.unwrap_or_default()]);
    match out.len() <= MAX_IDENTITY_BYTES {
        true => Ok(out.into()),
        false => Err(TokenError::Malformed("context.user is longer than 4 KiB")),
    }
}

/// The text without characters that XML cannot have.
pub(crate) fn clean(text: &str) -> String {
    let allowed = |one: &char| !one.is_control() && !matches!(one, '\u{fffe}' | '\u{ffff}');
    text.chars().filter(allowed).collect()
}

#[cfg(test)]
mod tests;
