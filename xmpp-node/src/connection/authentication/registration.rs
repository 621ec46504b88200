//! Answers the requests of a client that registers or resets its password with an invitation,
//! before it logs in.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use xmpp_core::modules::invitations::TokenHash;
use xmpp_core::stream::client::registration::{Refusal, Reply, Step};

use super::{Done, Pending};
use crate::connection::Connection;

/// The time to log in after the first valid token. Some apps keep the stream open while a person
/// fills in the form.
const FORM_TIMEOUT: Duration = Duration::from_secs(600);

impl Connection {
    pub(in crate::connection) fn register(&mut self, step: Step, reply: Reply) {
        let (hash, submitted) = match (step, self.invitation.as_deref().copied()) {
            (Step::Token(token), _) => (TokenHash::of(token.expose()), None),
            (Step::Submit(name, password), Some(hash)) => (hash, Some((name, password))),
            (Step::Fields, Some(_)) => return self.answer_registration(&reply.fields(), None),
            (Step::Submit(..) | Step::Fields, None) => {
                return self.answer_registration(&reply.outcome(Err(Refusal::NoToken)), None);
            }
        };

        let context = Arc::clone(&self.context);
        let host = Arc::clone(&self.host);
        let source = self.source;
        let requester = self.requester.clone();
        let attempt = async move {
            let invitation = context.find_invitation(source, hash).await?;
            if invitation.address.domain() != host.settings.name {
                return Err(Refusal::InvalidToken);
            }
            match submitted {
                None => context.check_registration(&invitation),
                Some((name, password)) => context
                    .redeem_invitation((source, &requester), (hash, &invitation), &name, &password)
                    .await
                    .map(drop),
            }
        };

        self.pending = Pending::new(async move {
            let outcome = attempt.await;
            Done::Registration(reply.outcome(outcome), outcome.ok().map(|()| hash))
        });
    }

    /// Writes an answer, and remembers the token that was accepted.
    pub(super) fn answer_registration(&mut self, answer: &str, accepted: Option<TokenHash>) {
        if self.finished {
            return;
        }
        self.out.bytes.extend_from_slice(answer.as_bytes());
        if let Some(hash) = accepted
            && self.invitation.replace(Box::new(hash)).is_none()
        {
            self.negotiate_by = Instant::now() + FORM_TIMEOUT;
        }
    }
}
