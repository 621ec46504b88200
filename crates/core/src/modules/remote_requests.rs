//! Paces the requests of a client to other servers, so that their answers fit into its queue at any
//! reading speed.
//!
//! A link serves many clients, so it cannot pause for one. Instead, a request waits here while the
//! client is behind, or while too many answers are under way: see `window`. The answers use the
//! client's space for rooms. They count against its user and not against the remote domain, whose
//! share other users need.
//!
//! | Stanza of a client to another server | Outcome |
//! |---|---|
//! | a join, an archive query, or an IQ `get` | waits for the window |
//! | a ping, or other available presence | waits only behind an earlier stanza to its recipient or room |
//! | any other | never waits, and takes those earlier stanzas along |
//!
//! So the order is kept, nothing that a user writes is delayed, and nothing of value is lost when
//! the session ends. The ledger counts a stanza that waits as delivered, and as accepted again when
//! it is sent.
//!
//! Bounds: [`MAX_HELD`] stanzas of a client, and the share of its user in the budget. A request
//! that does not fit is sent at once.

mod state;
mod window;

use std::collections::BTreeSet;

use self::state::{Open, Requests, Reviews, WaitingStanza, change, lists};
use self::window::{Request, Window};
use super::federation::{self, Access};
use super::roster;
use crate::jid::Jid;
use crate::module::{Envelope, Event, Module, NoCommand, Outcome};
use crate::ns;
use crate::router::{Effects, Level, SessionId};
use crate::stanza::{Kind, RoutedStanza};

const MAX_HELD: usize = 4096;
/// The clients that one tick reviews.
const TICK_CLIENTS: usize = 64;

#[derive(Clone, Copy)]
pub(crate) struct RemoteRequests(());

const THIS: RemoteRequests = RemoteRequests(());

impl Module for RemoteRequests {
    const SINCE: Level = Level::PACED_REQUESTS;
    const HAS_BUDGET: bool = true;

    type State = Reviews;
    type User = ();
    type Session = Requests;
    type Command = NoCommand;

    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        let is_paced = envelope.origin.is_client()
            && !envelope.to_service
            && cx.is_remote(envelope.domain)
            && !cx.is_temporary(envelope.sender);
        is_paced.then(|| pace(cx, envelope.sender, envelope.stanza))?
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::Deliverable(client) => release(cx, client),
            Event::Unavailable(client, None) => state::clear(cx, client),
            // The client leaves its rooms, so it must not enter further ones.
            Event::Unavailable(client, Some(_)) if lists(cx, client).is_some() => {
                change(cx, client, state::Lists::drop_presences);
                release(cx, client);
            }
            Event::Tick => {
                for _ in 0..TICK_CLIENTS {
                    let Some(client) = cx.state(THIS).first_due(cx.now()) else {
                        break;
                    };
                    state::schedule(cx, client, None);
                    release(cx, client);
                }
            }
            _ => {}
        }
    }

    fn deadline(reviews: &Reviews) -> Option<u64> {
        reviews.deadline()
    }
}

/// Notes that a client has just probed contacts at other servers, or has shown itself to them.
pub(super) fn expect_presence(cx: &mut Effects<'_>, client: SessionId) {
    if cx.level() >= Level::PACED_REQUESTS {
        let until = cx.now() + window::ANSWER_TIMEOUT;
        change(cx, client, |it| it.presence_until = until);
    }
}

/// Queues a stanza from another server if the client has asked for it. Returns false if not, or if
/// there is no space.
pub(super) fn deliver_answer(
    cx: &mut Effects<'_>,
    client: SessionId,
    stanza: &RoutedStanza,
) -> bool {
    let Some(from) = lists(cx, client).and_then(|_| stanza.from()) else {
        return false;
    };
    let bare = bare_of(&from);
    let Some((key, open)) = answered(cx, client, bare, stanza) else {
        return is_from_probed(cx, client, bare, stanza) && cx.deliver_requested(client, stanza);
    };
    let is_queued = cx.deliver_requested(client, stanza);

    let has = |name| stanza.children().any(|it| it.name == name);
    let rest = match stanza.kind {
        Kind::Iq => None,
        Kind::Presence if !stanza.answerable => None,
        // History follows, but its size is small or the client's choice.
        Kind::Presence if stanza.is_self_presence() => Some(Open { weight: 0, ..open }),
        Kind::Message if has("subject") && !has("body") => None,
        Kind::Presence | Kind::Message => return is_queued,
    };
    change(cx, client, |it| it.put_open(key, rest));
    // The stanzas that follow need positions of their own.
    cx.reserve(1);
    release(cx, client);
    is_queued
}

/// The open request to which a stanza from this bare JID belongs.
fn answered(
    cx: &Effects<'_>,
    client: SessionId,
    bare: &str,
    stanza: &RoutedStanza,
) -> Option<(String, Open)> {
    let lists = lists(cx, client)?;
    let (any, _) = lists.open_at(bare).find(|(_, it)| it.until > cx.now())?;
    let key = match (stanza.kind, stanza.stanza_type().as_deref()) {
        (Kind::Iq, Some("result" | "error")) => state::key_of(bare, Some(&stanza.id()?)),
        (Kind::Presence, None | Some("error")) | (Kind::Message, Some("groupchat")) => {
            state::key_of(bare, None)
        }
        (Kind::Message, None | Some("normal")) if stanza.has_child("result", ns::MAM) => {
            any.clone()
        }
        _ => return None,
    };
    let open = *lists.open.get(&key).filter(|it| it.until > cx.now())?;
    Some((key, open))
}

/// Whether a stanza is the presence or a PEP notification of a contact that was just probed. These
/// leave half of the space to rooms.
fn is_from_probed(cx: &Effects<'_>, client: SessionId, bare: &str, stanza: &RoutedStanza) -> bool {
    let is_state = || match stanza.kind {
        Kind::Presence => stanza.can_wait(),
        Kind::Message | Kind::Iq => stanza.stanza_type().as_deref() == Some("headline"),
    };
    let user = cx.session(client).and_then(|it| it.name.entity());
    lists(cx, client).is_some_and(|it| it.presence_until > cx.now())
        && is_state()
        && user.is_some_and(|it| roster::has_subscription(cx, it, bare))
        && !window::has_used(cx, client, 2)
}

/// See the table of this module. `None` lets the stanza pass.
fn pace(cx: &mut Effects<'_>, client: SessionId, stanza: &RoutedStanza) -> Option<Outcome> {
    let to = stanza.to()?;
    let jid = cx.jid_of(client)?;
    let is_open = federation::access(cx, jid.domain(), domain_of(&to)) == Access::Full;
    let Some(request) = Request::of(stanza).filter(|_| is_open) else {
        send_earlier(cx, client, &to);
        return None;
    };

    let user = jid.entity()?;
    if must_wait(cx, client, &to, request) {
        let held = WaitingStanza::new(&to, request, stanza);
        let count = lists(cx, client).map_or(0, |it| it.held.len());
        if count < MAX_HELD && cx.claim_for(THIS, user, held.size()).is_ok() {
            change(cx, client, |it| it.hold(held));
            schedule(cx, client);
            return Some(Outcome::Handled);
        }
        send_earlier(cx, client, &to);
    }

    let id = stanza.id().filter(|_| stanza.kind == Kind::Iq);
    let key = state::key_of(bare_of(&to), id.as_deref());
    if request.weight() > 0 && cx.claim_for(THIS, user, Open::size(&key)).is_ok() {
        let open = window::open(request, cx.now());
        change(cx, client, |it| it.put_open(key, Some(open)));
    }
    None
}

fn must_wait(cx: &mut Effects<'_>, client: SessionId, to: &str, request: Request) -> bool {
    if lists(cx, client).is_some_and(|it| it.is_sending) {
        return false;
    }
    // Earlier requests come first, if their time has come.
    release(cx, client);
    let mut held = lists(cx, client)
        .into_iter()
        .flat_map(|it| it.held.values());
    held.any(|it| it.precedes(to)) || !Window::of(cx, client).admit(to, request)
}

/// Sends the stanzas that need not wait any longer.
fn release(cx: &mut Effects<'_>, client: SessionId) {
    if lists(cx, client).is_none_or(|it| it.is_sending) {
        return;
    }
    window::expire(cx, client);

    let mut window = Window::of(cx, client);
    let mut waiting = BTreeSet::new();
    let held = lists(cx, client).filter(|_| window.has_space());
    let held = held.into_iter().flat_map(|it| it.held.iter());
    let ready = held.filter_map(|(number, it)| {
        let is_next = !waiting.contains(it.to.as_str()) && !waiting.contains(bare_of(&it.to));
        if is_next && window.admit(&it.to, it.request) {
            return Some(*number);
        }
        waiting.insert(it.scope());
        None
    });
    let ready: Vec<u64> = ready.collect();

    send(cx, client, ready);
    schedule(cx, client);
}

/// Sends the stanzas that one to this JID must not overtake.
fn send_earlier(cx: &mut Effects<'_>, client: SessionId, to: &str) {
    let Some(lists) = lists(cx, client).filter(|it| !it.is_sending) else {
        return;
    };
    let mut scopes = BTreeSet::from([to, bare_of(to)]);
    let mut earlier = Vec::new();
    for (number, held) in lists.held.iter().rev() {
        if scopes.contains(held.scope()) {
            scopes.insert(&held.to);
            earlier.push(*number);
        }
    }
    earlier.reverse();
    send(cx, client, earlier);
}

fn send(cx: &mut Effects<'_>, client: SessionId, numbers: Vec<u64>) {
    for number in numbers {
        let held = change(cx, client, |it| {
            it.is_sending = true;
            it.take(number)
        });
        if let Some(held) = held.flatten()
            && let Ok(to) = Jid::from_normalized(&held.to)
        {
            cx.accept_again(client, &to, held.into_stanza());
        }
        change(cx, client, |it| it.is_sending = false);
    }
}

/// A client that waits for answers needs a timer, because they may never come. One that is behind
/// confirms stanzas, or ends.
fn schedule(cx: &mut Effects<'_>, client: SessionId) {
    let Some(lists) = lists(cx, client) else {
        return;
    };
    let is_needed = !lists.held.is_empty() && !lists.open.is_empty();
    if is_needed != lists.review.is_some() {
        let time = is_needed.then(|| cx.now() + window::FRESH_PERIOD);
        state::schedule(cx, client, time);
    }
}

fn bare_of(jid: &str) -> &str {
    jid.split_once('/').map_or(jid, |(bare, _)| bare)
}

fn domain_of(jid: &str) -> &str {
    bare_of(jid).rsplit('@').next().unwrap_or_default()
}
