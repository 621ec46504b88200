//! Login by a token (FAST, XEP-0484).

use zeroize::Zeroizing;

use super::sasl::Offer;
use super::{ClientStream, State};
use crate::error::StreamError;
use crate::hashed_token::{Mechanism, Proof};
use crate::stream::Action;
use crate::stream::device::{KnownToken, Step};

/// The message of a client, while the tokens of its device are looked up.
#[derive(Debug)]
pub(super) struct Presented {
    user: String,
    proof: Proof,
}

impl ClientStream {
    /// Handles the only message of the client.
    pub(super) fn hashed_token(
        &mut self,
        mechanism: Mechanism,
        message: Vec<u8>,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        let message = Zeroizing::new(message);
        let Some((name, proof)) = Proof::parse(mechanism, &message) else {
            return self.failure("malformed-request", out);
        };
        let user = match self.user(name, None) {
            Ok(user) => user,
            Err(condition) => return self.failure(condition, out),
        };
        let Some(device) = self.device_id(&user) else {
            let text = "login by a token requires a <user-agent/> with an id";
            return self.failure_with("malformed-request", text, out);
        };
        out.push(self.device_request(&user, Step::FindTokens(device, mechanism)));
        Ok(State::AwaitTokens(Box::new(Presented { user, proof })))
    }

    pub(super) fn tokens_found(
        &mut self,
        Presented { user, proof }: Presented,
        generation: u32,
        tokens: &[KnownToken],
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        let offer = Offer::Token(proof.mechanism);
        let proved = tokens
            .iter()
            .find_map(|it| Some((it, proof.verify(it.secret.expose(), &self.channel)?)));
        let Some((token, answer)) = proved else {
            // A revoked token leaves no trace, so it cannot be told from a wrong one (4.2).
            self.attempt_ended(offer, &user, false, out);
            return self.failure("credentials-expired", out);
        };
        // An expired token is no guess, so it must not delay the login by password that follows.
        if token.is_expired {
            return self.failure("credentials-expired", out);
        }
        if let Some(request) = &mut self.sasl2 {
            request.used_token(token.nonce, proof.mechanism);
        }
        self.end_authentication(offer, user, Some(generation), answer.as_ref(), out)
    }
}
