//! The options that say which JSON Web Tokens are accepted.

use std::path::{Path, PathBuf};

use clap::{ArgGroup, Args};
use xmpp_files::text;
use xmpp_node_api::admin::{Secret, TokenKeys, Tokens};

use crate::{Failure, prompt};

/// They are one setting: naming keys replaces the issuers and the other rules too.
#[derive(Debug, Args)]
#[command(next_help_heading = "Tokens")]
#[command(group(ArgGroup::new("keys").args(["token_key_file", "jwks_file", "jwks_url", "key_server"])))]
pub(crate) struct TokenOptions {
    /// Accept tokens that are signed with the key in this file: a secret, or a public key in PEM.
    #[arg(long, value_name = "FILE")]
    token_key_file: Option<PathBuf>,
    /// Accept tokens that are signed with a key of the set (JWKS) in this file.
    #[arg(long, value_name = "FILE")]
    jwks_file: Option<PathBuf>,
    /// Accept tokens that are signed with a key of the set at this URL.
    #[arg(long, value_name = "URL")]
    jwks_url: Option<String>,
    /// Accept tokens whose key is at this URL, followed by the SHA-256 of their `kid` and `.pem`.
    #[arg(long, value_name = "URL")]
    key_server: Option<String>,
    /// An accepted value of `iss`; can be given several times [default: all].
    #[arg(long, value_name = "TEXT", requires = "keys")]
    issuer: Vec<String>,
    /// An accepted value of `aud`; can be given several times [default: all].
    #[arg(long, value_name = "TEXT", requires = "keys")]
    audience: Vec<String>,
    /// The only accepted algorithm, such as RS256 [default: all that fit the key].
    #[arg(long, value_name = "NAME", requires = "keys")]
    algorithm: Option<String>,
    /// Accept a token without the claim `room`, for all rooms.
    #[arg(long, requires = "keys")]
    room_optional: bool,
}

impl TokenOptions {
    /// The rules; none if no keys are named.
    pub(crate) fn read(&self) -> Result<Option<Tokens>, Failure> {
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
            (None, None, None, None) => return Ok(None),
        };
        Ok(Some(Tokens {
            keys,
            algorithm: self.algorithm.clone(),
            issuers: self.issuer.clone(),
            audiences: self.audience.clone(),
            room_optional: self.room_optional,
        }))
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
        "tokens by {keys}{}, from {}, for {}",
        tokens
            .algorithm
            .as_ref()
            .map(|it| format!(" ({it})"))
            .unwrap_or_default(),
        any(&tokens.issuers, "any issuer"),
        any(&tokens.audiences, "any audience")
    )
}
