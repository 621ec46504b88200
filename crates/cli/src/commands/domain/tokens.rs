//! The options that say which JSON Web Tokens are accepted.

use std::path::{Path, PathBuf};

use clap::{ArgGroup, Args};
use xmpp_files::text;
use xmpp_node_api::admin::{Secret, TokenKeys, Tokens};

use crate::kept::Kept;
use crate::{Failure, prompt};

/// Each option changes only its own setting.
#[derive(Debug, Default, PartialEq, Args)]
#[command(next_help_heading = "Tokens")]
#[command(group(ArgGroup::new("keys").args(["token_key_file", "jwks_file", "jwks_url", "key_server"])))]
pub(crate) struct TokenOptions {
    /// File with the key that verifies tokens: a shared secret or a PEM public key.
    #[arg(long, value_name = "FILE")]
    token_key_file: Option<PathBuf>,
    /// File with the key set (JWKS) that verifies tokens.
    #[arg(long, value_name = "FILE")]
    jwks_file: Option<PathBuf>,
    /// URL of the key set (JWKS) that verifies tokens.
    #[arg(long, value_name = "URL")]
    jwks_url: Option<String>,
    /// Base URL of a key server. Keys are fetched from `URL/HASH.pem`, where HASH is the SHA-256
    /// of the token's `kid`.
    #[arg(long, value_name = "URL")]
    key_server: Option<String>,
    /// Accepted value of the `iss` claim, or `*` for any. Can be repeated [default: any].
    #[arg(long, value_name = "TEXT")]
    issuer: Vec<String>,
    /// Accepted value of the `aud` claim, or `*` for any. Can be repeated [default: any].
    #[arg(long, value_name = "TEXT")]
    audience: Vec<String>,
    /// Required signature algorithm, such as RS256, or '' for any that matches the key [default:
    /// any].
    #[arg(long, value_name = "NAME")]
    algorithm: Option<String>,
    /// Accept tokens without a `room` claim. Such tokens are valid for all rooms.
    #[arg(long)]
    room_optional: bool,
    /// Require the `room` claim.
    #[arg(long, conflicts_with = "room_optional")]
    room_required: bool,
    /// Show `context.user` and `context.group` of each token in rooms outside Jitsi [default:
    /// false].
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    show_claims: Option<bool>,
}

impl TokenOptions {
    pub(crate) fn is_named(&self) -> bool {
        *self != Self::default()
    }

    /// The `current` rules with the named changes; none if no option is named.
    pub(crate) fn read(&self, current: Option<&Tokens>) -> Result<Option<Tokens>, Failure> {
        if !self.is_named() {
            return Ok(None);
        }
        let keys = match (
            &self.token_key_file,
            &self.jwks_file,
            &self.jwks_url,
            &self.key_server,
        ) {
            (Some(file), ..) => TokenKeys::Key(key(file)?),
            (_, Some(file), ..) => {
                TokenKeys::Jwks(Secret::new(prompt::read_text(file)?.to_string()))
            }
            (_, _, Some(url), _) => TokenKeys::JwksUrl(url.clone()),
            (.., Some(url)) => TokenKeys::KeyServer(url.clone()),
            (None, None, None, None) => {
                let of_file = TokenKeys::Key(Secret::new(String::new()));
                let kept = current
                    .map(|it| it.keys.clone())
                    .filter(|it| *it != of_file);
                kept.ok_or_else(|| {
                    Failure::Usage(
                        "token login requires verification keys: specify --token-key-file, --jwks-file, --jwks-url or --key-server"
                            .to_owned(),
                    )
                })?
            }
        };
        let had_secret = current.is_some_and(|it| {
            matches!(it.keys, TokenKeys::Key(_))
                && it
                    .algorithm
                    .as_ref()
                    .is_some_and(|name| name.starts_with("HS"))
        });
        if had_secret && self.algorithm.is_none() && !matches!(keys, TokenKeys::Key(_)) {
            return Err(Failure::Usage(
                "the domain is restricted to a shared-secret algorithm, which does not work with the new keys: add --algorithm NAME \
                 to set the algorithm of the new keys, or --algorithm '' to accept any algorithm that matches the keys".to_owned(),
            ));
        }
        let list = |named: &Vec<String>, kept: Option<&Vec<String>>| {
            kept.filter(|_| named.is_empty()).unwrap_or(named).clone()
        };
        Ok(Some(Tokens {
            keys,
            algorithm: self
                .algorithm
                .clone()
                .or_else(|| current?.algorithm.clone())
                .filter(|it| !it.is_empty()),
            issuers: list(&self.issuer, current.map(|it| &it.issuers)),
            audiences: list(&self.audience, current.map(|it| &it.audiences)),
            room_optional: self.room_optional
                || (!self.room_required && current.is_some_and(|it| it.room_optional)),
            show_claims: self.show_claims,
        }))
    }

    /// What is risky about the `tokens` that result from these options, and was not named.
    pub(crate) fn kept(&self, tokens: &Tokens) -> Option<Kept> {
        let effect = "tokens without a `room` claim are still valid for all rooms";
        (self.is_named() && tokens.room_optional && !self.room_optional)
            .then(|| Kept::new(effect, "--room-required"))
    }
}

fn key(file: &Path) -> Result<Secret, Failure> {
    let content = prompt::read_text(file)?;
    if content.contains("-----BEGIN") {
        return Ok(Secret::new(content.to_string()));
    }
    let secret = text::value(content.as_bytes());
    let secret =
        secret.map_err(|fault| Failure::Usage(format!("{}: {fault}", prompt::name_of(file))))?;
    Ok(Secret::new(secret.to_string()))
}

/// The rules for people, without secrets.
pub(crate) fn described(tokens: &Tokens) -> String {
    let keys = match &tokens.keys {
        TokenKeys::Key(_) => "one key".to_owned(),
        TokenKeys::Jwks(_) => "a set of keys".to_owned(),
        // A query may hold a secret.
        TokenKeys::JwksUrl(url) | TokenKeys::KeyServer(url) => {
            format!("the keys at {}", url.split('?').next().unwrap_or_default())
        }
    };
    let any = |values: &[String], all: &str| match values.is_empty()
        || values.iter().any(|it| it == "*")
    {
        true => all.to_owned(),
        false => values.join(" or "),
    };
    format!(
        "tokens verified with {keys}{}, issued by {}, for {}",
        tokens
            .algorithm
            .as_ref()
            .map(|it| format!(" ({it})"))
            .unwrap_or_default(),
        any(&tokens.issuers, "any issuer"),
        any(&tokens.audiences, "any audience")
    )
}
