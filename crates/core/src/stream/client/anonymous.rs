//! SASL ANONYMOUS (RFC 4505, XEP-0175), with or without a token.

use super::{ClientStream, State, User};
use crate::error::StreamError;
use crate::stream::{Action, Anonymous, TokenRefusal};
use crate::xml::element;

impl ClientStream {
    /// Why the client was not admitted as an anonymous user, if that has happened since the last
    /// call.
    pub fn take_refusal(&mut self) -> Option<String> {
        self.refusal.take()
    }

    pub(super) fn anonymous(&mut self, out: &mut Vec<Action>) -> State {
        if self.server.anonymous == Anonymous::WithToken {
            out.push(Action::CheckToken);
            return State::CheckingToken;
        }
        self.admit(out)
    }

    pub(super) fn token_checked(
        &mut self,
        checked: Result<(), TokenRefusal>,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        let Err(TokenRefusal { text, for_jitsi }) = checked else {
            return Ok(self.admit(out));
        };
        self.refusal = Some(text.clone());
        if for_jitsi && self.sasl2.is_none() {
            self.failed(
                element("not-allowed").empty() + element("text").text(text),
                out,
            )
        } else {
            self.failure_with("not-authorized", &text, out)
        }
    }

    /// Lets a client in that proves nothing, under a random name (XEP-0175, 3).
    fn admit(&mut self, out: &mut Vec<Action>) -> State {
        out.push(Action::Admitted);
        let user = User {
            name: uuid(&self.entropy.draw()),
            generation: None,
            lang: None,
            device: None,
        };
        self.succeed(user, b"", out)
    }
}

/// 32 random hexadecimal digits as a UUID of version 4 (RFC 9562, 5.4).
pub(crate) fn uuid(digits: &str) -> String {
    let part = |from: usize, to: usize| digits.get(from..to).unwrap_or_default();
    format!(
        "{}-{}-4{}-a{}-{}",
        part(0, 8),
        part(8, 12),
        part(13, 16),
        part(17, 20),
        part(20, 32)
    )
}
