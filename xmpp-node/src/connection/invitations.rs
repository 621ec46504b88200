//! The node's half of [`xmpp_core::modules::invitations`]: checks and redeems tokens for streams
//! and for the landing page, and derives the tokens of the invitations that users create.
//!
//! An invalid token and a taken name count as failed logins, with the token's ID as the name. See
//! [`crate::auth::throttle`].

use std::borrow::Cow;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use aws_lc_rs::hmac;
use secrecy::ExposeSecret as _;
use subtle::ConstantTimeEq as _;
use tokio::time::{Instant, timeout};
use tracing::info;
use xmpp_base::runtime::admission::Source;
use xmpp_base::runtime::workers::Requester;
use xmpp_base::security::sealing::{self, SealingKey};
use xmpp_base::system;
use xmpp_core::jid::Jid;
use xmpp_core::modules::invitations::{self, Command, Invitation, Kind, TokenHash};
use xmpp_core::router::{ConfigureError, Item, Session};
use xmpp_core::scram::{Credentials, DEFAULT_ITERATIONS, Password};
use xmpp_core::stanza::Stanza;
use xmpp_core::stream::client::registration::{Refusal, is_reserved};
use xmpp_node_api::status::ClientRefusalCause;

use super::StreamContext;
use crate::auth::names::{forbidden_character, look_alike};
use crate::auth::passwords;

/// How long the node waits for the leader's read index, and for a decision.
const CLUSTER_TIMEOUT: Duration = Duration::from_secs(4);

impl StreamContext {
    /// Whether invitations can create accounts and reset passwords in a domain.
    pub(crate) fn accepts_registration(&self, domain: &str) -> bool {
        let served = self.domains.get(&self.applied.router(), domain);
        served.is_some_and(|it| it.accepts_registration())
    }

    /// The valid invitation of a token, by a state that is as new as this call.
    pub(crate) async fn find_invitation(
        &self,
        source: Source,
        hash: TokenHash,
    ) -> Result<Invitation, Refusal> {
        let time_limit = self.contact.scaled_timeout(CLUSTER_TIMEOUT);
        let caught_up = timeout(time_limit, self.contact.caught_up()).await;
        caught_up.map_err(|_| Refusal::Unavailable)?;

        let allowed = self
            .throttle
            .lock()
            .check(source, &hash.id(), Instant::now());
        if let Err(wait) = allowed {
            let detail = "invitations from this address are delayed after too many failures";
            self.refuse(ClientRefusalCause::TooManyFailures, source, detail);
            return Err(Refusal::Throttled(wait.as_secs() + 1));
        }

        let found = invitations::find(&self.applied.router(), hash, self.applied.now());
        found.ok_or_else(|| self.count_failure(source, hash, ConfigureError::Unknown))
    }

    /// Checks that an invitation can create an account or reset a password.
    pub(crate) fn check_registration(&self, invitation: &Invitation) -> Result<(), Refusal> {
        match invitation.kind {
            Kind::Contact => Err(Refusal::ContactOnly),
            _ if !self.accepts_registration(invitation.address.domain()) => {
                Err(Refusal::NoPasswords)
            }
            _ => Ok(()),
        }
    }

    /// Spends the token of an invitation that was just found, and returns the user who has this
    /// password now.
    pub(crate) async fn redeem_invitation(
        &self,
        (source, requester): (Source, &Requester),
        (hash, invitation): (TokenHash, &Invitation),
        name: &str,
        password: &Password,
    ) -> Result<Jid, Refusal> {
        self.check_registration(invitation)?;
        let invalid =
            || forbidden_character(name).map_or(Refusal::InvalidName, Refusal::ForbiddenCharacter);
        let user = address(name, invitation.address.domain()).ok_or_else(invalid)?;
        let bare = user.entity().ok_or(Refusal::InvalidName)?;
        if invitation.user().is_none() && is_reserved(bare.local()) {
            return Err(Refusal::ReservedName);
        }

        // `apply` decides. This check only saves the derivation.
        let (checked, max_users) = {
            let router = self.applied.router();
            let now = self.applied.now();
            let checked = invitations::check_user(&router, invitation, bare, now);
            (checked, self.domains.max_users(&router))
        };
        checked.map_err(|error| self.count_failure(source, hash, error))?;
        if invitation.user().is_none() && look_alike(&self.applied.router(), bare, None).is_some() {
            return Err(self.count_failure(source, hash, Refusal::LookAlike));
        }

        let command = Command::Redeem {
            hash,
            sealed: self.seal_password(requester, hash, &user, password).await?,
            user: user.clone(),
            max_users,
        };
        let decision = self
            .proposals
            .propose_with(&command.into(), |it| self.applied.expect_decision(it));

        // The change is logged even if the client does not wait for it.
        let is_reset = invitation.kind == Kind::Reset;
        let logged = user.clone();
        let creator = invitation.creator.clone();
        let decided = tokio::spawn(async move {
            let decision = decision.await.ok()?;
            let user = logged.as_str();
            let id = hash.id();
            let creator = creator.as_ref().map(Jid::as_str);
            match (decision, is_reset) {
                (Ok(()), true) => info!(user, id, from = %source, "a user has reset its password"),
                (Ok(()), false) => {
                    info!(user, id, creator, from = %source, "an invited user has registered");
                }
                (Err(_), _) => {}
            }
            Some(decision)
        });

        match timeout(self.contact.scaled_timeout(CLUSTER_TIMEOUT), decided).await {
            Ok(Ok(Some(Ok(())))) => Ok(user),
            Ok(Ok(Some(Err(error)))) => Err(self.count_failure(source, hash, error)),
            _ => Err(Refusal::Unavailable),
        }
    }

    /// The user with this name, if this token has given that user this password. So any member can
    /// answer a form that was sent twice, although its token is spent.
    pub(crate) async fn redeemed_by(
        &self,
        requester: &Requester,
        hash: TokenHash,
        (name, domain): (&str, &str),
        password: &Password,
    ) -> Option<Jid> {
        let user = address(name, domain)?;
        let wanted = credentials(requester, hash, &user, password).await.ok()?;

        let key = self.sealing.load_full()?;
        let router = self.applied.router();
        let sealed = &router.user(user.as_str())?.credentials.sealed;
        let stored = key.open(user.as_str(), sealed).ok()?;
        bool::from(stored.expose_secret().ct_eq(&wanted.encode())).then_some(user)
    }

    async fn seal_password(
        &self,
        requester: &Requester,
        hash: TokenHash,
        user: &Jid,
        password: &Password,
    ) -> Result<Vec<u8>, Refusal> {
        let credentials = credentials(requester, hash, user, password).await?;
        let key = self.sealing.load_full().ok_or(Refusal::Unavailable)?;
        let sealed = key.seal(user.as_str(), &credentials.encode());
        sealed.map_err(|_| Refusal::Unavailable)
    }

    fn count_failure(&self, source: Source, hash: TokenHash, error: impl Into<Refusal>) -> Refusal {
        self.throttle
            .lock()
            .failed(source, &hash.id(), Instant::now());
        let refusal = error.into();

        if let Some(untold) = self.refusals.may_tell(system::now()) {
            let id = hash.id();
            let reason = refusal.to_string();
            info!(id, reason, from = %source, untold, "refused an invitation");
        }
        refusal
    }

    /// Prepares a client's request for an invitation, if this stanza is one.
    pub(super) fn put_invitation_ticket(&self, client: &Jid, stanza: &mut Stanza) {
        stanza.put_invitation_ticket(client, || {
            let nonce = u128::from_le_bytes(sealing::random().ok()?);
            let TokenHash(hash) = TokenHash::of(&token(&self.sealing, client, nonce)?);
            Some((nonce, hash, self.accepts_registration(client.domain())))
        });
    }
}

/// The keys of a password that was chosen with a token. Their salts derive from that token.
async fn credentials(
    requester: &Requester,
    TokenHash(hash): TokenHash,
    user: &Jid,
    password: &Password,
) -> Result<Credentials, Refusal> {
    let prepared = passwords::chosen(password)?;
    let key = hmac::Key::new(hmac::HMAC_SHA256, &hash.to_be_bytes());
    let tag = hmac::sign(&key, user.as_str().as_bytes());
    let (&[first, second], _) = tag.as_ref().as_chunks() else {
        return Err(Refusal::Unavailable);
    };

    let derive =
        move || Credentials::derive(prepared.expose(), &[first, second], DEFAULT_ITERATIONS);
    Ok(requester.run(derive).await)
}

/// The address of a user name as typed. Some people and apps enter the whole address.
fn address(name: &str, domain: &str) -> Option<Jid> {
    let whole = Jid::parse(name).ok();
    let whole = whole.filter(|it| it.local().is_some() && it.is_bare() && it.domain() == domain);
    whole.or_else(|| Jid::from_normalized(&format!("{}@{domain}", Jid::localpart(name).ok()?)).ok())
}

/// The token that a nonce stands for in the invitations of one user.
fn token(key: &ArcSwapOption<SealingKey>, client: &Jid, nonce: u128) -> Option<String> {
    let key = hmac::Key::new(hmac::HMAC_SHA256, key.load().as_ref()?.expose());
    let input = format!("invitation {nonce} of {}", client.bare_str());
    let half = *hmac::sign(&key, input.as_bytes()).as_ref().first_chunk()?;
    Some(format!("{:032x}", u128::from_be_bytes(half)))
}

/// The item with its token, if it is the reply to a request for an invitation.
pub(super) fn with_token<'a>(
    key: &ArcSwapOption<SealingKey>,
    session: &Session,
    mut item: Cow<'a, Item>,
) -> Cow<'a, Item> {
    if !item.original
        && let Some(reply) =
            invitations::with_token(&item.stanza, |it| token(key, &session.name, it))
    {
        item.to_mut().stanza = reply;
    }
    item
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_a_localpart_or_an_address_in_the_domain() {
        for name in ["Ann", "ann@A.test"] {
            assert_eq!(address(name, "a.test"), Jid::parse("ann@a.test").ok());
        }
        for name in ["", "a b", "ann@b.test", "ann@a.test/phone", "ann/phone"] {
            assert_eq!(address(name, "a.test"), None, "{name}");
        }
    }
}
