//! Messages and publications from the HTTP API, and their idempotency keys.
//!
//! The entry that sends a message also records its key, so a repetition has no effect on any node.
//! A failure records no key, and may be retried. The state has only hashes: no address and no text.

mod compose;
mod keys;
mod table;

use serde::{Deserialize, Serialize};

pub use self::compose::{Draft, hash};
use self::keys::Keys;
pub use self::keys::MAX_KEYS_PER_APPLICATION;
use self::table::Table;
use super::applications::{self, Application, TokenHash};
use super::pubsub::Order;
use super::store::{Data, RowId};
use super::{accounts, erasure, muc};
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::module::{Event, Module, Stored};
use crate::router::{
    Author, Bounce, ChecksumHasher, ChecksumInput, ConfigureError, Effects, Level, Router,
    SessionId, checksum_numbers, levels,
};
use crate::stanza::{Kind, RoutedStanza};

#[derive(Clone, Copy)]
pub(crate) struct Sending(());

const THIS: Sending = Sending(());

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Sends a message. [`verdict`] then has the result.
    Send {
        /// The token of the application, unless an administrator sends the message.
        token: Option<TokenHash>,
        /// The `from` of the message.
        author: Author,
        /// A random number that identifies this attempt.
        attempt: u64,
        /// The idempotency key.
        key: Option<Key>,
        /// The length of the message's start tag.
        tag_len: u32,
        /// The message, from [`Draft::compose`].
        message: Data,
    },
    /// Changes a node of the publish-subscribe service. [`verdict`] then
    /// has the result.
    Pubsub {
        /// The token of the application, unless an administrator makes the change.
        token: Option<TokenHash>,
        /// The bare JID of a user, or a local domain, which counts as an owner of every node.
        author: Jid,
        /// A random number that identifies this attempt.
        attempt: u64,
        /// The idempotency key.
        key: Option<Key>,
        /// The change.
        order: Order,
    },
}

levels!(Command {
    Send => Level::SESSIONLESS_AUTHORS,
    Pubsub => Level::PUBSUB,
});

/// An idempotency key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Key {
    /// The name of the application; empty for administrators. Each has its own keys.
    pub caller: String,
    /// The [`hash`] of the key.
    pub hash: u64,
    /// The [`hash`] of the request.
    pub request: u64,
}

/// A message that was accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// The message's id in the archive of its recipient, or else of its author. Without either, a
    /// unique id.
    pub id: RowId,
    /// The attempt that has sent it.
    pub attempt: u64,
}

/// What has become of an attempt.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Verdict {
    /// This attempt, or an earlier one with its key, has sent the message.
    Sent(Receipt),
    /// The key belongs to another request.
    KeyReused,
    /// No key is old enough to make space for this one.
    TooManyKeys,
    /// The author is not a registered user or a local domain.
    UnknownAuthor,
    /// The author's account is disabled, or about to be erased.
    DisabledAuthor,
    /// The recipient is at a local domain, but does not exist.
    UnknownRecipient,
    /// The message was answered by an error.
    Bounced(Bounce),
    /// The recipient of a hook is not the room for which the hook was made.
    OtherRoom,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    keys: Keys,
    /// The verdicts that `keys` lacks, by attempt, until their nodes have had time to read them.
    recent: Table<Verdict>,
}

/// The result of an attempt that was just applied, or of an earlier one with the same key.
pub fn verdict(router: &Router, attempt: u64, key: Option<&Key>) -> Option<Verdict> {
    let State { keys, recent } = router.state(THIS);
    let earlier = key.and_then(|it| keys.verdict(it));
    earlier.or_else(|| recent.get(attempt).cloned())
}

/// The time from which a caller that has got [`Verdict::TooManyKeys`] can use a new key.
pub fn next_key_at(router: &Router, caller: &str) -> u64 {
    router.state(THIS).keys.next_space(caller)
}

/// The `id` attribute and the `origin-id` (XEP-0359) of the message of an attempt.
pub fn origin_id(attempt: u64) -> String {
    format!("{attempt:016x}")
}

impl Module for Sending {
    const SINCE: Level = Level::SESSIONLESS_AUTHORS;

    type State = State;
    type User = ();
    type Session = ();
    type Command = Command;

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::Send {
                token,
                mut author,
                attempt,
                key,
                tag_len,
                message,
            } => {
                let message = RoutedStanza {
                    kind: Kind::Message,
                    answerable: true,
                    tag_len,
                    bytes: message.0,
                };

                let caller = token.and_then(|it| applications::with_token(cx, it));
                if let Some(caller) = caller.filter(|it| users_need_voice(cx, it, &message)) {
                    author.in_any_room &= caller.user.as_ref() == Some(&author.jid);
                }
                // A missing room has an error of its own.
                let is_misdirected = caller
                    .is_some_and(|it| applications::hooks::lacks_room(cx, it))
                    && addressed_room(cx, &message).is_some();
                once(cx, token, attempt, key, |cx| match is_misdirected {
                    true => Verdict::OtherRoom,
                    false => send(cx, &author, attempt, &message),
                })
            }
            Command::Pubsub {
                token,
                author,
                attempt,
                key,
                order,
            } => once(cx, token, attempt, key, |cx| {
                let caller = token.and_then(|it| applications::with_token(cx, it));
                let name = caller.map(|it| it.name.clone());
                applications::on_behalf(cx, name.as_deref(), |cx| {
                    change_node(cx, &author, attempt, &order)
                })
            }),
        }
    }

    fn session_of(_: &Command) -> Option<SessionId> {
        Some(SessionId::NONE)
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if let Event::Tick = event {
            let now = cx.now();
            cx.change_state(THIS, |it| {
                it.keys.expire(now);
                while it.recent.pop(now.saturating_sub(MINUTE)) {}
            });
        }
    }

    /// Rounded up, so that steady traffic causes one tick a minute.
    fn deadline(state: &State) -> Option<u64> {
        let recent = state.recent.oldest().map(|it| it + MINUTE);
        let first = recent.into_iter().chain(state.keys.deadline()).min()?;
        Some(first.next_multiple_of(MINUTE))
    }
}

/// Acts and records the verdict, unless the attempt or its key has one.
fn once(
    cx: &mut Effects<'_>,
    token: Option<TokenHash>,
    attempt: u64,
    key: Option<Key>,
    act: impl FnOnce(&mut Effects<'_>) -> Verdict,
) -> Result<(), ConfigureError> {
    // The node has read the application without a read index.
    if token.is_some_and(|it| applications::with_token(cx, it).is_none()) {
        return Err(ConfigureError::Unknown);
    }
    if verdict(cx, attempt, key.as_ref()).is_some() {
        return Ok(());
    }

    let now = cx.now();
    let has_space = |key: &Key| cx.change_state(THIS, |it| it.keys.make_space(key, now));
    let verdict = match key.as_ref().is_none_or(has_space) {
        true => act(cx),
        false => Verdict::TooManyKeys,
    };

    if let (Some(token), Verdict::Sent(_)) = (token, &verdict) {
        applications::refusals::note_accepted(cx, token);
    }
    cx.change_state(THIS, |it| match (key, verdict) {
        (Some(key), Verdict::Sent(receipt)) => it.keys.insert(key, now, receipt),
        (_, verdict) => {
            if it.recent.len() >= MAX_RECENT_ATTEMPTS {
                it.recent.pop(u64::MAX);
            }
            it.recent.push(attempt, now, verdict);
        }
    });
    Ok(())
}

fn change_node(cx: &mut Effects<'_>, author: &Jid, attempt: u64, order: &Order) -> Verdict {
    let id = RowId {
        time: cx.now(),
        tag: attempt,
    };
    refusal(cx, author).unwrap_or_else(|| match order.execute(cx, author) {
        Ok(()) => Verdict::Sent(Receipt { id, attempt }),
        Err(bounce) => Verdict::Bounced(bounce),
    })
}

/// Why nobody may act for the user or domain with this JID.
pub(super) fn refusal(router: &Router, jid: &Jid) -> Option<Verdict> {
    let exists = match jid.entity() {
        Some(_) => accounts::registered(router, jid).is_ok(),
        None => router.is_local(jid.domain()),
    };
    if !exists || !jid.is_bare() {
        return Some(Verdict::UnknownAuthor);
    }

    let is_disabled = accounts::account(router, jid.as_str())
        .is_some_and(|it| it.disabled.is_some())
        || jid
            .entity()
            .is_some_and(|it| erasure::is_hidden(router, it))
        || erasure::is_suspended(router, jid.domain());
    is_disabled.then_some(Verdict::DisabledAuthor)
}

/// Whether the users for whom an application posts need their own right to speak.
fn users_need_voice(router: &Router, caller: &Application, message: &RoutedStanza) -> bool {
    // Nobody has that right in a conference without joining it.
    let is_for_conference = router.level() >= Level::PRIVATE_APPLICATIONS
        && (message.parties()).is_some_and(|(_, to)| router.is_conference_service(to.domain()));
    // A back end that relays the messages of its users must not reopen such a room to them.
    let is_read_only = addressed_room(router, message).is_some_and(muc::Room::is_read_only);

    is_read_only || applications::has_private_rooms(router, &caller.name) && !is_for_conference
}

fn addressed_room<'a>(router: &'a Router, message: &RoutedStanza) -> Option<&'a muc::Room> {
    router.room(&message.to().filter(|it| it.contains('@'))?)
}

fn send(cx: &mut Effects<'_>, author: &Author, attempt: u64, message: &RoutedStanza) -> Verdict {
    if let Some(refusal) = refusal(cx, &author.jid) {
        return refusal;
    }
    let Some((_, to)) = message.parties().filter(|(from, _)| *from == author.jid) else {
        return Verdict::Bounced(Bounce::new(StanzaCondition::BadRequest, None));
    };
    if cx.is_local(to.domain()) && to.entity().and_then(|it| cx.account(it)).is_none() {
        return Verdict::UnknownRecipient;
    }

    let unarchived = RowId {
        time: cx.now(),
        tag: attempt,
    };
    match cx.post(author, to.domain(), message) {
        Ok(archived) => {
            let id = archived.map_or(unarchived, |it| it.id);
            Verdict::Sent(Receipt { id, attempt })
        }
        Err(bounce) => Verdict::Bounced(bounce),
    }
}

impl Stored for State {
    /// The keys have limits of their own, and [`MAX_RECENT_ATTEMPTS`] bounds the verdicts.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.keys.checksum().wrapping_add(self.recent.checksum())
    }
}

impl Receipt {
    fn checksum(&self) -> u64 {
        checksum_numbers([self.id.time, self.id.tag, self.attempt])
    }
}

impl ChecksumInput for Verdict {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(match self {
            Self::Sent(receipt) => receipt.checksum(),
            Self::KeyReused => 0,
            Self::TooManyKeys => 1,
            Self::UnknownAuthor => 2,
            Self::DisabledAuthor => 3,
            Self::UnknownRecipient => 4,
            Self::Bounced(bounce) => 4 + u64::from(bounce.condition().code()),
            Self::OtherRoom => u64::MAX,
        });
    }
}

/// A minute in milliseconds.
const MINUTE: u64 = 60_000;
/// Far more attempts than a node applies before it reads the verdict of one.
const MAX_RECENT_ATTEMPTS: usize = 16_384;
