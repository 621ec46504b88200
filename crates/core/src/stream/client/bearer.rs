//! SASL OAUTHBEARER (RFC 7628).

use zeroize::Zeroizing;

use super::{ClientStream, State};
use crate::error::StreamError;
use crate::framer::Element;
use crate::jid::Jid;
use crate::scram::{self, Password};
use crate::stream::{Action, Directory};

/// The most bytes of a message with a token. That of the web client has two tokens of 16 KiB.
pub(super) const MAX_BEARER: usize = 36 << 10;

impl ClientStream {
    /// Handles the first message of the client.
    pub(super) fn bearer(
        &mut self,
        message: Vec<u8>,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        let message = Zeroizing::new(message);
        let Some((authzid, token)) = split(&message) else {
            return self.failure("malformed-request", out);
        };
        let user = match authzid.as_deref().map(|it| self.bearer_user(it)) {
            None => String::new(),
            Some(Some(user)) => user,
            Some(None) => return self.failure("invalid-authzid", out),
        };
        // A client without a token asks where to get one (4.3).
        if token.is_empty() {
            return Ok(self.refuse_bearer(String::new(), out));
        }
        out.push(Action::CheckBearer {
            user: self.name(&user),
            token: Password::new(token.to_owned()),
        });
        Ok(State::CheckingBearer { user })
    }

    /// Clients write the bare JID, or only its localpart.
    fn bearer_user(&self, authzid: &str) -> Option<String> {
        match authzid.split_once('@') {
            Some((local, _)) => self.user(local, Some(authzid)).ok(),
            None => Jid::localpart(authzid).ok().map(Into::into),
        }
    }

    /// Sends the error as a challenge (3.2.2).
    pub(super) fn refuse_bearer(&self, text: String, out: &mut Vec<Action>) -> State {
        let url = match &self.directory {
            Directory::Tokens { discovery } => discovery.replace('\\', "%5C").replace('"', "%22"),
            Directory::Off | Directory::Passwords => String::new(),
        };
        let error = format!(
            r#"{{"status":"invalid_token","scope":"openid","openid-configuration":"{url}"}}"#
        );
        out.push(self.challenge_with(&error));
        State::BearerRefused { text }
    }

    pub(super) fn bearer_failed(
        &mut self,
        text: &str,
        element: &Element,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        match self.response_text(element)? {
            Some(_) => self.failure_with("not-authorized", text, out),
            None => self.failure("aborted", out),
        }
    }
}

/// The address to act as, and the token, which may be empty (3.1).
fn split(message: &[u8]) -> Option<(Option<String>, &str)> {
    let text = str::from_utf8(message)
        .ok()
        .filter(|it| it.len() <= MAX_BEARER)?;
    let (header, pairs) = text.strip_suffix("\u{1}\u{1}")?.split_once('\u{1}')?;
    let authzid = match header
        .strip_prefix(['n', 'y'])?
        .strip_prefix(',')?
        .strip_suffix(',')?
    {
        "" => None,
        given => Some(scram::name(given.strip_prefix("a=")?).ok()?),
    };
    let auth = pairs
        .split('\u{1}')
        .find_map(|pair| pair.strip_prefix("auth="))?;
    let (scheme, token) = auth.split_once(' ').unwrap_or((auth, ""));
    (auth.is_empty() || scheme.eq_ignore_ascii_case("bearer")).then(|| (authzid, token.trim()))
}
