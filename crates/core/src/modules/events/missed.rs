//! The event `message.missed`: no connected client of a user gets a message, or none confirms it
//! in time. A sleeping phone still has a session, so the offline queue would be the wrong trigger.
//!
//! Bounds: [`MAX_AWAITED`] confirmations. A further message leaves a gap.

use serde::{Deserialize, Serialize};

use super::feed::{skip, subscribers, write};
use super::{Entry, Kind, MessageInfo, Subject, THIS};
use crate::jid::{BareJid, Jid};
use crate::module::{Fact, Message};
use crate::modules::{accounts, blocking, muc, push};
use crate::router::{ChecksumHasher, ChecksumInput, Effects, LargeMap, Router, SessionId};

/// How long a connected client has to confirm a message, in milliseconds.
const TIMEOUT: u64 = 5000;
const MAX_AWAITED: u64 = 200_000;

/// The messages whose recipients still have time to confirm them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Unconfirmed {
    /// The messages, by consecutive numbers.
    messages: LargeMap<u64, Awaited>,
    last: u64,
    /// The number of recipients in all `messages`.
    recipients: u64,
    /// The sessions that have ended meanwhile.
    ended: LargeMap<SessionId, Ended>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Awaited {
    due: u64,
    domain: String,
    info: MessageInfo,
    recipients: Vec<Recipient>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Recipient {
    user: Jid,
    /// The connected clients that have got the message, each with the end of its queue.
    clients: Vec<(SessionId, u64)>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Ended {
    /// How much of its queue the client has confirmed.
    confirmed: u64,
    /// The number of the last message that it may have got.
    last: u64,
}

impl Unconfirmed {
    pub(super) fn deadline(&self) -> Option<u64> {
        self.messages.values().next().map(|it| it.due)
    }

    pub(super) fn checksum(&self) -> u64 {
        self.last ^ self.messages.checksum() ^ self.ended.checksum()
    }

    fn push(&mut self, message: Awaited) {
        self.last += 1;
        self.recipients += message.recipients.len() as u64;
        self.messages.insert(self.last, message);
    }

    fn pop_due(&mut self, now: u64) -> Option<Awaited> {
        let (&number, _) = self
            .messages
            .iter()
            .next()
            .filter(|(_, it)| it.due <= now)?;
        let message = self.messages.remove(&number)?;

        self.recipients -= message.recipients.len() as u64;
        Some(message)
    }

    fn forget_ended(&mut self) {
        let ended = self.ended.iter();
        let unneeded = ended.filter(|(_, it)| !self.messages.contains_key(&it.last));

        for session in unneeded.map(|(session, _)| *session).collect::<Vec<_>>() {
            self.ended.remove(&session);
        }
    }
}

/// Reports the absent recipients of a message that was just delivered, and waits for the others.
pub(super) fn follow(
    cx: &mut Effects<'_>,
    message: Message<'_>,
    domain: String,
    info: MessageInfo,
) {
    let names = subscribers(cx, Kind::MessageMissed, &domain);
    if names.is_empty() || !push::is_notable(message.stanza) {
        return;
    }

    let (absent, recipients): (Vec<_>, Vec<_>) = addressees(cx, message)
        .into_iter()
        .filter(|user| user.as_str() != info.from.as_str())
        .filter_map(|user| recipient(cx, user, message))
        .partition(|it| it.clients.is_empty());
    report(cx, &domain, &info, &absent);

    if recipients.is_empty() {
        return;
    }
    if cx.state(THIS).unconfirmed.recipients >= MAX_AWAITED {
        names.iter().for_each(|name| skip(cx, name));
        return;
    }

    let awaited = Awaited {
        // Whole seconds let many messages share one tick.
        due: (cx.now() + TIMEOUT).next_multiple_of(1000),
        domain,
        info,
        recipients,
    };
    cx.change_state(THIS, |it| it.unconfirmed.push(awaited));
}

/// The user to whom a message is addressed, or the members of a private group who may read it.
fn addressees<'a>(router: &'a Router, message: Message<'a>) -> Vec<BareJid<'a>> {
    let Message { to, author, stanza } = message;
    if author.is_none() {
        // A room elsewhere sends a copy to each client, also to that of the author.
        let is_copy = stanza.stanza_type().as_deref() == Some("groupchat");
        return Vec::from_iter((!is_copy).then_some(to));
    }

    let from = stanza.from().unwrap_or_default();
    let group = muc::find_room(router, to).filter(|it| push::reaches_absent_members(it, stanza));
    group
        .into_iter()
        .flat_map(|room| room.affiliations.keys())
        .filter_map(|jid| BareJid::of(jid))
        .filter(|user| muc::may_read(router, &user.to_jid(), to).is_ok())
        .filter(|user| !blocking::has_blocked(router, user.as_str(), &from))
        .collect()
}

/// `None` unless the user has an account that a person can use.
fn recipient(cx: &Effects<'_>, user: BareJid<'_>, message: Message<'_>) -> Option<Recipient> {
    let account = cx.account(user).filter(|it| !it.is_temporary())?;
    if accounts::account(cx, user.as_str()).is_some_and(|it| it.disabled.is_some())
        || cx.holds(Fact::Unattended(user))
    {
        return None;
    }

    let clients = account.sessions.values().filter_map(|id| {
        let session = cx.session(*id).filter(|it| it.attached.is_some())?;
        let has_message = match message.author {
            Some(_) => muc::nick_of(cx, &session.name, message.to).is_some(),
            None => {
                let mut newest = session.queue.after(session.queue.end().saturating_sub(1));
                newest.any(|it| it.index == cx.position().0)
            }
        };
        has_message.then(|| (*id, session.queue.end()))
    });

    Some(Recipient {
        user: user.to_jid(),
        clients: clients.collect(),
    })
}

/// Remembers what a client has confirmed, so that logging out misses nothing.
pub(super) fn session_ends(cx: &mut Effects<'_>, id: SessionId) {
    let unconfirmed = &cx.state(THIS).unconfirmed;
    let Some(session) = cx.session(id).filter(|_| !unconfirmed.messages.is_empty()) else {
        return;
    };

    let ended = Ended {
        confirmed: session.queue.confirmed(),
        last: unconfirmed.last,
    };
    cx.change_state(THIS, |it| it.unconfirmed.ended.insert(id, ended));
}

/// Reports the recipients whose time is over.
pub(super) fn review(cx: &mut Effects<'_>) {
    let now = cx.now();
    while let Some(mut message) = cx.change_state(THIS, |it| it.unconfirmed.pop_due(now)) {
        message.recipients.retain(|it| has_missed(cx, it));
        report(cx, &message.domain, &message.info, &message.recipients);
    }

    cx.change_state(THIS, |it| it.unconfirmed.forget_ended());
}

fn has_missed(router: &Router, recipient: &Recipient) -> bool {
    let ended = &router.state(THIS).unconfirmed.ended;
    let confirmed = |id: &SessionId| match router.session(*id) {
        Some(session) => session.queue.confirmed(),
        None => ended.get(id).map_or(0, |it| it.confirmed),
    };

    let account = recipient.user.entity().and_then(|it| router.account(it));
    account.is_some()
        && recipient
            .clients
            .iter()
            .all(|(id, end)| confirmed(id) < *end)
}

/// Writes one event for each application, with the users of its domains.
fn report(cx: &mut Effects<'_>, domain: &str, info: &MessageInfo, recipients: &[Recipient]) {
    for name in subscribers(cx, Kind::MessageMissed, domain) {
        let users: Vec<Jid> = recipients
            .iter()
            .filter(|it| cx.holds(Fact::Manages(&name, it.user.domain())))
            .map(|it| it.user.clone())
            .collect();

        if !users.is_empty() {
            let entry = Entry {
                kind: Kind::MessageMissed,
                domain: domain.to_owned(),
                subject: Subject::Message(info.clone(), users),
            };
            write(cx, &name, &entry);
        }
    }
}

impl ChecksumInput for Awaited {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(self.due);
        for (session, end) in self.recipients.iter().flat_map(|it| &it.clients) {
            (session, end).feed(hasher);
        }
    }
}

impl ChecksumInput for Ended {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        (&self.confirmed, &self.last).feed(hasher);
    }
}
