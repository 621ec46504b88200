//! Derives the keys for a user's new password, and proposes them. `xmpp_core::modules::password`
//! has the other half.
//!
//! Bound: a stream has one derivation at a time, which runs on the workers.

use std::sync::Arc;

use futures::future::BoxFuture;
use tracing::info;
use xmpp_base::runtime::workers::{Rank, Requester};
use xmpp_base::security::sealing;

use xmpp_core::error::StanzaCondition;
use xmpp_core::modules::password::{self, Command};
use xmpp_core::scram::{Credentials, DEFAULT_ITERATIONS, Password};
use xmpp_core::stanza::Stanza;

use super::StreamContext;
use super::bound::Bound;
use crate::auth::passwords;

/// What stands for a password in the log.
fn ticket() -> String {
    sealing::random()
        .map(u64::from_le_bytes)
        .unwrap_or_default()
        .to_string()
}

impl Bound {
    /// Takes the password out of a request to change it. The caller must propose the request before
    /// it starts the returned derivation, so that it precedes the keys in the log.
    pub(super) fn take_password(
        &self,
        context: &StreamContext,
        stanza: &mut Stanza,
        reject: &mut Option<StanzaCondition>,
    ) -> Option<BoxFuture<'static, ()>> {
        let (ticket, password) = self
            .name
            .local()
            .and_then(|_| stanza.take_password(&self.name, ticket))?;
        let derivation = reject
            .is_none()
            .then(|| self.derive(context, ticket, &password))?;
        derivation
            .map_err(|condition| *reject = Some(condition))
            .ok()
    }

    fn derive(
        &self,
        context: &StreamContext,
        ticket: String,
        password: &Password,
    ) -> Result<BoxFuture<'static, ()>, StanzaCondition> {
        if self.temporary || !password::is_on(&context.applied.router()) {
            return Err(StanzaCondition::ServiceUnavailable);
        }
        if self
            .deriving
            .as_ref()
            .is_some_and(|task| !task.is_finished())
        {
            return Err(StanzaCondition::ResourceConstraint);
        }

        let prepared = passwords::chosen(password).map_err(|_| StanzaCondition::NotAcceptable)?;
        let (Some(key), Ok(first), Ok(second)) = (
            context.sealing.load_full(),
            sealing::random(),
            sealing::random(),
        ) else {
            return Err(StanzaCondition::InternalServerError);
        };

        let session = self.session;
        let user = self.name.bare_str().to_owned();
        let proposals = Arc::clone(&context.proposals);
        let applied = Arc::clone(&context.applied);
        let client = self.name.clone();
        Ok(Box::pin(async move {
            let derive = move || {
                Credentials::derive(prepared.expose(), &[first, second], DEFAULT_ITERATIONS)
            };
            let credentials = Requester::new(Rank::Client, None).run(derive).await;
            if let Ok(sealed) = key.seal(&user, &credentials.encode()) {
                let command = Command::Set {
                    session,
                    ticket,
                    sealed,
                }
                .into();
                let decision = proposals.propose_with(&command, |it| applied.expect_decision(it));
                // The client may ask again as soon as it has its answer, so this task must not
                // wait.
                tokio::spawn(async move {
                    if decision.await == Ok(Ok(())) {
                        info!(client = client.as_str(), "a user has changed its password");
                    }
                });
            }
        }))
    }
}
