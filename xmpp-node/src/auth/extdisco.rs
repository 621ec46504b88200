//! External Service Discovery (XEP-0215): the configured STUN and TURN servers (*relays*), and
//! credentials for them.
//!
//! A TURN server shares a secret with the node. The TURN username consists of the time of expiry
//! and the user, and the password is the HMAC-SHA-1 of that username (`use-auth-secret` of coturn).
//! So the TURN server needs no list of users.

use std::path::Path;
use std::time::{Duration, SystemTime};

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use xmpp_core::stanza::{RelayLogin, RelayOffer};
use xmpp_files::text;
use xmpp_node_api::admin;
use xmpp_node_api::config::{self, ValidationError};
use xmpp_node_api::status::RelayStatus;

use crate::auth::key_file::KeyFile;

/// All relays.
#[derive(Debug, Default)]
pub struct Relays(Vec<Relay>);

#[derive(Debug)]
struct Relay {
    config: config::Relay,
    login: Option<Login>,
}

/// What the credentials of clients are made from.
#[derive(Debug)]
enum Login {
    File(KeyFile<hmac::Key>),
    Secret(hmac::Key),
    Fixed(RelayLogin),
}

impl Relays {
    /// Reads the secrets of all relays. Their paths are relative to `base`.
    ///
    /// # Errors
    /// The files that cannot be used.
    pub fn load(relays: Vec<config::Relay>, base: &Path) -> Result<Self, Vec<ValidationError>> {
        let mut good = Vec::new();
        let mut errors = Vec::new();
        for config in relays {
            let path = config.secret.as_ref().map(|path| base.join(path));
            match path.map(|path| KeyFile::open(path, secret)).transpose() {
                Ok(secret) => good.push(Relay {
                    config,
                    login: secret.map(Login::File),
                }),
                Err(reason) => errors.push(ValidationError::new("relay.secret", reason)),
            }
        }
        match errors.is_empty() {
            true => Ok(Self(good)),
            false => Err(errors),
        }
    }

    /// The relays in the settings of a domain.
    pub(crate) fn of_domain(relays: &[admin::Relay]) -> Self {
        let relay = |it: &admin::Relay| {
            let (login, seconds) = match &it.login {
                None => (None, 0),
                Some(admin::RelayLogin::Secret {
                    secret,
                    ttl_seconds,
                }) => (
                    Some(Login::Secret(key(secret.expose().as_bytes()))),
                    *ttl_seconds,
                ),
                Some(admin::RelayLogin::Password { username, password }) => (
                    Some(Login::Fixed(RelayLogin {
                        username: username.clone(),
                        password: password.expose().to_owned(),
                        expires: None,
                    })),
                    0,
                ),
            };
            let config = config::Relay {
                kind: it.kind,
                host: it.host.clone(),
                port: Some(it.port),
                transport: Some(it.transport),
                secret: None,
                ttl: Duration::from_secs(seconds.into()),
            };
            Relay { config, login }
        };
        Self(relays.iter().map(relay).collect())
    }

    /// The relays without their secrets.
    pub fn status(&self) -> Vec<RelayStatus> {
        let status = |relay: &Relay| RelayStatus {
            kind: relay.config.kind.as_str().to_owned(),
            host: relay.config.host.clone(),
            port: relay.config.port(),
            transport: relay.config.transport().as_str().to_owned(),
            password: relay.login.is_some(),
        };
        self.0.iter().map(status).collect()
    }

    /// The relays for a user.
    pub fn offers(&self, user: &str, now: SystemTime) -> Vec<RelayOffer> {
        let offer = |relay: &Relay| RelayOffer {
            kind: relay.config.kind.as_str(),
            host: relay.config.host.clone(),
            port: relay.config.port(),
            transport: relay.config.transport().as_str(),
            login: relay.login.as_ref().map(|it| match it {
                Login::File(file) => login(&file.current(), user, now + relay.config.ttl),
                Login::Secret(secret) => login(secret, user, now + relay.config.ttl),
                Login::Fixed(login) => login.clone(),
            }),
        };
        self.0.iter().map(offer).collect()
    }
}

/// Reads a secret. A trailing line break is ignored.
fn secret(content: &[u8]) -> Result<hmac::Key, String> {
    let secret = text::value(content).map_err(|fault| fault.to_string())?;
    match secret.as_bytes().trim_ascii_end() {
        [] => Err("is empty".to_owned()),
        secret => Ok(key(secret)),
    }
}

fn key(secret: &[u8]) -> hmac::Key {
    hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, secret)
}

/// Credentials that expire at `ends`.
fn login(secret: &hmac::Key, user: &str, ends: SystemTime) -> RelayLogin {
    let since = ends.duration_since(SystemTime::UNIX_EPOCH);
    let seconds = since.unwrap_or(Duration::ZERO).as_secs();
    // coturn refuses a name with a backslash, which XEP-0106 puts into JIDs.
    let username = format!("{seconds}:{}", user.replace('\\', "%"));
    let password = BASE64_STANDARD.encode(hmac::sign(secret, username.as_bytes()));
    let seconds = i64::try_from(seconds).unwrap_or(i64::MAX);
    let expires = jiff::Timestamp::from_second(seconds).unwrap_or(jiff::Timestamp::MAX);
    RelayLogin {
        username,
        password,
        expires: Some(expires.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_the_one_that_coturn_computes() {
        // By `printf 1433895918:ann | openssl dgst -sha1 -hmac north -binary | base64`.
        let secret = secret(b"\xff\xfen\0o\0r\0t\0h\0\n\0").expect("a secret in UTF-16");
        let ends = SystemTime::UNIX_EPOCH + Duration::from_secs(1_433_895_918);
        let login = login(&secret, "ann", ends);
        assert_eq!(login.username, "1433895918:ann");
        assert_eq!(login.password, "zAlhH20kpuDJR8ZKdq5vyQV+Ung=");
        assert_eq!(login.expires.expect("it ends"), "2015-06-10T00:25:18Z");
        assert_eq!(
            super::login(&secret, "d\\27a", ends).username,
            "1433895918:d%27a"
        );
    }

    #[test]
    fn a_secret_that_cannot_be_used_is_named() {
        let relay = toml::from_str("type = 'turn'\nhost = 'turn.test'\nsecret = 'none'");
        let relay: config::Relay = relay.expect("a relay");
        let faults = Relays::load(vec![relay], Path::new("/nowhere")).expect_err("no file");
        assert_eq!(faults[0].key, "relay.secret");
        assert!(faults[0].reason.contains("/nowhere/none"), "{}", faults[0]);
        for content in [" \n", "north\r\n# for meet\r\n", "north\u{200b}"] {
            assert!(secret(content.as_bytes()).is_err(), "{content:?}");
        }
    }
}
