//! The web client logs in with the token of its device in place of a password.
//!
//! Strophe.js lacks SASL2. So the page gets and ends its token on a stream of its own (XEP-0484),
//! and each tab presents it by PLAIN. The tabs share the token, so a login does not replace it.

use subtle::ConstantTimeEq as _;
use xmpp_base::security::sealing::{self, SealingError};
use xmpp_core::error::{StreamCondition, StreamError};
use xmpp_core::hashed_token::Mechanism;
use xmpp_core::modules::devices::{self, Token};
use xmpp_core::router::Level;
use xmpp_core::scram::Password;
use xmpp_core::stream::{Input, Login};
use xmpp_core::user_agent::{DeviceId, UserAgent};

use super::devices::secret;
use crate::auth::domains::address;
use crate::connection::Connection;
use crate::connection::session::ServedSession;

/// The token that a peer has presented as its password.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::connection) enum BrowserToken {
    Valid(DeviceId),
    Ended,
}

/// The token in what a client has sent as its password. It must never reach a directory, where it
/// would count towards a lockout.
pub(super) fn token_in(password: &Password) -> Option<&str> {
    password.expose().strip_prefix("\u{1}token=")
}

impl Connection {
    pub(super) fn check_browser_token(&mut self, name: &str, token: &str) {
        let found = self.browser_with(name, token);
        self.browser = Some(found.map_or(BrowserToken::Ended, |it| BrowserToken::Valid(it.0)));

        let login = match found {
            Some((_, generation)) => Login::Proved {
                local: name.split('@').next().unwrap_or_default().to_owned(),
                generation,
            },
            None => Login::Refused("the login has ended".to_owned()),
        };
        self.input(Input::LoginChecked(login));
    }

    /// The device that has a valid token, and the generation of its user's credentials.
    fn browser_with(&self, name: &str, presented: &str) -> Option<(DeviceId, u32)> {
        let context = &self.context;
        let user = address(name, &context.server.domain);
        let now = context.applied.now();
        let is_proved = |device: DeviceId, token: &Token| {
            let expected = secret(context, &user, device, token.nonce);
            bool::from(expected.expose().as_bytes().ct_eq(presented.as_bytes()))
                && token.mechanism == Mechanism::Unbound
                && token.expires > now
                && self.has_method_of(token)
        };

        let router = context.applied.router();
        let device = devices::list(&router, &user)
            .iter()
            .filter(|it| is_browser(&it.agent, router.level()))
            .map(|it| it.agent.id)
            .find(|id| {
                let tokens = devices::tokens(&router, &user, *id);
                tokens.iter().any(|it| is_proved(*id, it))
            })?;
        Some((device, router.user(name)?.generation()))
    }

    /// Whether [`devices::Command::LogInBrowser`] applies.
    pub(super) fn is_lasting_browser(&self, agent: &UserAgent) -> bool {
        let directory = self.host.directory.as_ref();
        directory.is_some_and(|it| it.notices_departures())
            && is_browser(agent, self.context.applied.router().level())
    }

    /// Requests the session of a registered user.
    pub(in crate::connection) fn bind_resource(
        &mut self,
        user: &str,
        generation: u32,
        wanted: String,
    ) {
        let max = self.host.settings.resources;
        let session = self.resource_for(wanted).and_then(|it| {
            ServedSession::bind_resource(&self.context, self.session_id, user, generation, &it, max)
        });
        match session {
            Ok(session) => self.session = session,
            Err(_) => self.close(StreamError::new(StreamCondition::InternalServerError)),
        }
    }

    /// A tab cannot choose its resource, by which its session ends when the device is revoked.
    fn resource_for(&self, wanted: String) -> Result<String, SealingError> {
        let Some(BrowserToken::Valid(device)) = self.browser else {
            return Ok(wanted);
        };

        let tab = u64::from_le_bytes(sealing::random()?);
        Ok(format!("{}{tab:x}", devices::tab_prefix(device)))
    }
}

fn is_browser(agent: &UserAgent, level: Level) -> bool {
    agent.software == SOFTWARE && level >= Level::BROWSER_LOGINS
}

/// The name of the web client's software, as in `tokens.js` of the web client.
const SOFTWARE: &str = "xmpp-web-client";
