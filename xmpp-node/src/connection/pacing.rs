//! Decides what a stanza must wait for before it is proposed: the work of its sender, and the size
//! and backlog of its room or publish-subscribe node.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use xmpp_base::system::thread_cpu_time;
use xmpp_core::modules::pubsub::cost as pubsub;
use xmpp_core::router::{Router, SessionId};
use xmpp_core::stanza::Stanza;
use xmpp_observability::metrics::Paced;
use xmpp_replication::meter::{Account, Claim, Cost};

use super::StreamContext;
use super::fan_out::{Reservation, is_large};
use super::flood::Flood;

/// Requests permits for a stanza, and counts it in its stream's [`Flood`]. Returns the reservation,
/// if the stanza needs one, with the reason for which it may be delayed. Unless `is_metered` is
/// set, the stanza does not wait for its sender's account.
pub(crate) fn pace(
    context: &StreamContext,
    router: &Router,
    (session, account, flood): (SessionId, &Arc<Account>, &mut Flood),
    stanza: &Stanza,
    is_metered: bool,
) -> Option<(Reservation, Option<Paced>)> {
    let node = pubsub::audience(router, stanza);
    let (audience, fan_out) = match &node {
        Some((key, fan_out)) => (Some(key.as_str()), *fan_out),
        None => (router.audience(stanza), router.fan_out(stanza)),
    };
    let main_room = audience.map(|room| router.main_room(room));

    let estimate = account
        .estimate(router, stanza, fan_out)
        .filter(|_| is_metered);
    let claim = estimate.map(|it| account.claim(it, context.contact.round_trip()));
    let reason = if claim.as_ref().is_some_and(Claim::is_throttled) {
        Some(Paced::Work)
    } else {
        is_large(fan_out).then_some(Paced::Room)
    };

    let reservation = Reservation::request(
        &context.turns,
        main_room.unwrap_or_default(),
        stanza.kind,
        fan_out,
        claim,
    );

    if let Some(room) = audience {
        let backlog = |name: &str| {
            let of_node = pubsub::backlog(router, name, session);
            router.backlog(name, session).max(of_node)
        };
        if flood.sent(
            room,
            stanza.sent_len(),
            router.limits(),
            Instant::now(),
            backlog,
        ) {
            context.metrics.paced(Paced::Flood);
        }
    }
    reservation.map(|reservation| (reservation, reason))
}

/// Requests permits for a message without a session. Its caller has no stream that could be read
/// more slowly, so the message is refused while its room is flooded, with the time to wait.
pub(crate) fn pace_author(
    context: &StreamContext,
    stanza: &Stanza,
) -> Result<Reservation, Duration> {
    let router = context.applied.router();
    let account = context.applied.meter().account(&router, SessionId::NONE);
    let account = account.ok_or(Duration::ZERO)?;
    let mut floods = context.turns.floods.lock();
    if floods.len() > MAX_FLOODS {
        floods.retain(|_, it| it.waits_until().is_some());
    }

    let room = match pubsub::audience(&router, stanza) {
        Some((key, _)) => key,
        None => router.audience(stanza).unwrap_or_default().to_owned(),
    };
    let flood = floods
        .entry(room)
        .or_insert_with(|| Flood::new(Instant::now()));
    if let Some(until) = flood.waits_until() {
        return Err(until.saturating_duration_since(Instant::now()));
    }

    let reservation = pace(
        context,
        &router,
        (SessionId::NONE, &account, flood),
        stanza,
        true,
    );
    Ok(reservation
        .map(|(reservation, _)| reservation)
        .unwrap_or_default())
}

/// Does work for a sender outside of `apply`, and charges its CPU time to that sender.
pub(super) fn charged<T>(account: &Account, work: impl FnOnce() -> T) -> T {
    let before = thread_cpu_time();
    let result = work();

    let cost = Cost {
        time: thread_cpu_time().saturating_sub(before),
        ..Cost::default()
    };
    account.charge(cost, None, Instant::now());
    result
}

/// Beyond so many rooms, those that are not flooded are forgotten.
const MAX_FLOODS: usize = 1024;
