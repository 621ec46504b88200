//! Messages whose author has no session: those of applications, administrators and gateways.
//!
//! Such a message passes the same hooks as a client's, and its author is charged. An error is
//! returned to the caller, who may retry. So the author's archive and clients get the message only
//! after it was accepted, with [`Event::Posted`].

use serde::{Deserialize, Serialize};

use super::{Added, Effects, Level, Party, SessionId, SessionKind, Shortage};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Envelope, Event, Fact, MessageId, Outcome};
use crate::ns;
use crate::stanza::RoutedStanza;

/// The author of a message that no session has sent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Author {
    /// The bare JID of a user, or a local domain.
    pub jid: Jid,
    /// The normalised nick in a room. By default, the room chooses one.
    pub nick: Option<String>,
    /// Whether the author may speak in a room regardless of its affiliation.
    pub in_any_room: bool,
}

/// The error that a client would have got for the same message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bounce {
    code: u8,
    /// The explanation, if there is one.
    pub text: Option<String>,
    limit: Added<{ Level::BOUNCE_LIMITS.0 }, Option<ExceededLimit>>,
}

/// The limit for which a message was refused, by what lifts it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExceededLimit {
    /// The author's quota, until the next day of UTC.
    DailyQuota,
    /// The author's share of the disks, until data expires or the disks grow.
    Disk,
    /// The space for a user's offline messages, until the user logs in.
    OfflineQueue,
    /// A queue or the journal, which empties by itself.
    Backlog,
    /// A budget of the state, until data is removed or the budget is raised.
    Budget,
}

impl Bounce {
    pub(crate) fn new(condition: StanzaCondition, text: Option<String>) -> Self {
        let code = condition.code();
        let limit = Added::default();
        Self { code, text, limit }
    }

    /// The condition of the error.
    pub fn condition(&self) -> StanzaCondition {
        StanzaCondition::from_code(self.code).unwrap_or(StanzaCondition::UndefinedCondition)
    }

    /// The limit that the message has exceeded. It is known from [`Level::BOUNCE_LIMITS`] on.
    pub fn limit(&self) -> Option<ExceededLimit> {
        *self.limit
    }

    fn read(reply: &RoutedStanza) -> Self {
        let details = || reply.children().flat_map(|error| error.children());
        let mut conditions = StanzaCondition::ALL.iter().copied();
        let condition = conditions.find(|it| details().any(|child| child.name == it.as_str()));

        let text = if details().any(|it| it.is("blocked", ns::BLOCKING_ERRORS)) {
            Some("The sender has blocked this address".to_owned())
        } else {
            details().find(|it| it.name == "text").map(|it| it.text())
        };
        Self::new(
            condition.unwrap_or(StanzaCondition::UndefinedCondition),
            text,
        )
    }
}

impl SessionId {
    /// The sender of a message from an [`Author`]. No session has this id.
    pub const NONE: Self = Self(u128::from_be_bytes(*b"without session."));
}

impl Effects<'_> {
    /// Accepts and routes a message to this domain. Returns its id in the archive of its
    /// recipient or, failing that, of its author.
    pub(crate) fn post(
        &mut self,
        author: &Author,
        domain: &str,
        stanza: &RoutedStanza,
    ) -> Result<Option<MessageId>, Bounce> {
        let (origin, payer) = self.origin_and_payer(&author.jid);
        let envelope = Envelope {
            sender: SessionId::NONE,
            author: Some(author),
            origin,
            domain,
            to_service: self.is_service(domain),
            stanza,
        };

        // A gateway pays itself, or its backfill could use up the quota of a user.
        let cause = match self.sender() {
            Some(gateway) => self.cause(gateway, SessionKind::Bridge),
            None => self.cause(SessionId::NONE, origin).paid_by(payer),
        };
        let outer = std::mem::replace(&mut self.context.cause, cause);

        self.router.ledger.accepted += 1;
        let outcome = self.router.decide(&envelope, self.context);
        let bounce = self.bounce_of(&outcome);
        let bounce = bounce.map(|it| self.with_limit(it, stanza));
        self.context.offset += 1;

        if bounce.is_some() {
            self.router.ledger.bounced += 1;
        } else {
            self.router
                .record(SessionId::NONE, stanza, outcome, self.context);
            if origin.is_client() && !envelope.to_service {
                self.emit(Event::Posted(&author.jid, stanza));
                self.context.offset += 1;
            }
        }

        let cause = std::mem::replace(&mut self.context.cause, outer);
        bounce.map_or(Ok(cause.archived[0]), Err)
    }

    /// Like [`Self::post`] for a message of a service, which the shares of the current sender do
    /// not limit. Returns whether it was accepted.
    pub(crate) fn post_uncharged(
        &mut self,
        author: &Author,
        domain: &str,
        stanza: &RoutedStanza,
    ) -> bool {
        let outer = std::mem::take(&mut self.context.cause);
        let is_accepted = self.post(author, domain, stanza).is_ok();
        self.context.cause = outer;
        is_accepted
    }

    /// Does something else than a message for an author, who is charged for it.
    pub(crate) fn as_author(
        &mut self,
        author: &Jid,
        act: impl FnOnce(&mut Self) -> Result<(), (StanzaCondition, Option<&'static str>)>,
    ) -> Result<(), Bounce> {
        let (origin, payer) = self.origin_and_payer(author);
        let cause = self.cause(SessionId::NONE, origin).paid_by(payer);
        let cause = cause.within(&self.context.cause);
        let outer = std::mem::replace(&mut self.context.cause, cause);

        let done = act(self).map_err(|(condition, text)| {
            let mut bounce = Bounce::new(condition, self.error_text(condition, text));
            if let Some(limit) = bounce.limit.get_mut(self.level()) {
                *limit = self.shortage().and_then(|it| match (it, it.pool()) {
                    (Shortage::DailyQuota, _) => Some(ExceededLimit::DailyQuota),
                    (_, Some("disk")) => Some(ExceededLimit::Disk),
                    (_, Some("store")) => Some(ExceededLimit::Backlog),
                    (_, Some("pubsub")) if self.level() >= Level::LASTING_LIMITS => {
                        Some(ExceededLimit::Budget)
                    }
                    _ => None,
                });
            }
            bounce
        });

        self.context.offset += 1;
        self.context.cause = outer;
        done
    }

    fn origin_and_payer(&self, author: &Jid) -> (SessionKind, Party) {
        match author.entity() {
            Some(_) => (SessionKind::Client, self.party_of(author)),
            None => (SessionKind::Bridge, Party::Server),
        }
    }

    /// Adds the limit for which the current message was refused, if any.
    fn with_limit(&self, mut bounce: Bounce, stanza: &RoutedStanza) -> Bounce {
        if bounce.condition() == StanzaCondition::ResourceConstraint
            && let Some(limit) = bounce.limit.get_mut(self.level())
        {
            let to = stanza.to().unwrap_or_default();
            let recipient = BareJid::of(&to).and_then(|it| self.users.get(it));
            let is_asleep =
                |id: SessionId| self.level() >= Level::LASTING_LIMITS && self.is_asleep(id);
            let is_available = |id: &SessionId| self.holds(Fact::Available(*id)) && !is_asleep(*id);
            let is_away = recipient.is_some_and(|it| !it.sessions.values().any(is_available));

            *limit = Some(match self.shortage() {
                Some(Shortage::DailyQuota) => ExceededLimit::DailyQuota,
                Some(it) if it.pool() == Some("disk") => ExceededLimit::Disk,
                Some(it) if is_away && it.pool() != Some("store") => ExceededLimit::OfflineQueue,
                _ => ExceededLimit::Backlog,
            });
        }
        bounce
    }

    /// Notes that an archive has got the current message.
    pub(crate) fn note_archived(&mut self, id: MessageId) {
        let ids = &mut self.context.cause.archived;
        ids[usize::from(ids[0].is_some())] = Some(id);
    }

    /// The ids of the current message in the archives of its sender and its recipient.
    pub(crate) fn archived(&self) -> impl Iterator<Item = MessageId> {
        self.context.cause.archived.into_iter().flatten()
    }

    /// The error in an outcome, if it is one.
    pub(crate) fn bounce_of(&self, outcome: &Outcome) -> Option<Bounce> {
        let (condition, text) = match *outcome {
            Outcome::Error(condition) => (condition, None),
            Outcome::Explained(condition, text) => (condition, Some(text)),
            Outcome::Bounce(ref reply) | Outcome::Reply(ref reply) => {
                let is_error = reply.stanza_type().as_deref() == Some("error");
                return is_error.then(|| Bounce::read(reply));
            }
            Outcome::Queued | Outcome::Handled | Outcome::Discarded | Outcome::Result(_) => {
                return None;
            }
        };
        Some(Bounce::new(condition, self.error_text(condition, text)))
    }
}
