//! Sends the events of a node to its subscribers, and counts those that are dropped.
//!
//! All subscribers share one text of a `headline`, as occupants do that of a message. An event of
//! the type `normal` is an accepted message for each subscriber, so it waits for an offline user,
//! and outlasts a session that has not confirmed it.

use serde::{Deserialize, Serialize};

use super::retrieval::send_last;
use super::{Node, NodeId, THIS, access, existing, node, serves, settings, state};
use crate::jid::{BareJid, Jid};
use crate::module::Envelope;
use crate::modules::pep::PepError;
use crate::modules::pep::config::{Config, SendLast};
use crate::modules::pep::directory::bare;
use crate::modules::pep::notifications::{
    EVENT, clients_at, has_space, next_id, share, subscription_event,
};
use crate::modules::{blocking, offline, presence, shares};
use crate::router::{Author, Effects, Level, Party, Position, Router, SessionId, checksum_numbers};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::{Xml, element};

/// What has become of events since the cluster reached [`Level::PUBSUB`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counters {
    /// The events that were queued.
    pub queued: u64,
    /// The events for which a queue had no space, including those of PEP.
    pub queue_full: u64,
    /// The events for a subscriber without a session that could not wait.
    pub offline: u64,
    /// The events that a blocklist, a closed domain or the federation policy has stopped.
    pub policy: u64,
    /// The events that were queued, and then answered by an error.
    pub bounced: u64,
    /// Last items for which the store or the queue was not ready, including those of PEP.
    pub last_item: u64,
}

/// The counters of all services.
pub fn counters(router: &Router) -> Counters {
    router.state(THIS).counters
}

impl Counters {
    /// The dropped events by their causes in metrics.
    pub const fn dropped(&self) -> [(&'static str, u64); 5] {
        [
            ("queue_full", self.queue_full),
            ("offline", self.offline),
            ("policy", self.policy),
            ("bounced", self.bounced),
            ("last_item", self.last_item),
        ]
    }

    pub(super) fn checksum(&self) -> u64 {
        if *self == Self::default() {
            return 0;
        }
        let dropped = checksum_numbers(self.dropped().map(|(_, count)| count));
        checksum_numbers([self.queued, dropped])
    }

    const fn note(&mut self, fits: bool) {
        match fits {
            true => self.queued += 1,
            false => self.queue_full += 1,
        }
    }
}

/// Refuses a publication of so many bytes if its events must wait offline, and there is no space
/// for them. The publisher can retry, whereas subscribers would not notice the gap.
pub(super) fn check(cx: &Effects<'_>, id: NodeId<'_>, bytes: usize) -> Result<(), PepError> {
    let node = existing(cx, id)?;
    let config = node.config();
    if !config.notifies || !config.waits_offline() || node.subscriber_count() == 0 {
        return Ok(());
    }

    let each = ENVELOPE_BYTES + if config.sends_payloads { bytes } else { 0 };
    let all = (each * node.subscriber_count()) as u64;
    if all > MAX_COPIED_BYTES {
        let text = "the events of this item exceed 16 MiB together; make it smaller, or set \
                    pubsub#deliver_payloads to false";
        return Err(PepError::unacceptable(text).with("payload-too-big"));
    }

    let budget = cx.offline_budget();
    if budget.used + all > budget.limit {
        return Err(PepError::full(
            "too many messages wait for delivery; publish again later",
        ));
    }

    // Anybody can subscribe to an open node, and must not use up the quota for the publisher's
    // chat.
    let spared = match cx.payer() {
        Party::User(_) => shares::daily_quota(cx) / 4,
        _ => 0,
    };
    Ok(shares::check_quota(cx, each as u64 + spared, 0)?)
}

/// Sends an event to all subscribers of a node.
pub(super) fn notify(cx: &mut Effects<'_>, id: NodeId<'_>, event: Xml) {
    if let Some(node) = notifying(cx, id).filter(|it| it.subscriber_count() > 0) {
        let readers = node.subscribers();
        let readers = readers.filter(|it| access::admits(node, it) && !is_covered(cx, node, it));
        let recipients = Recipients::among(cx, id, node, readers);
        recipients.send(cx, id, event);
    }
}

/// Whether a `normal` event for a user's full JID would repeat that for another subscription. A
/// message for a resource that has gone is delivered like one for the bare JID.
fn is_covered(router: &Router, node: &Node, jid: &str) -> bool {
    if !node.config().waits_offline() || bare(jid) == jid {
        return false;
    }
    let Some(user) = BareJid::of(jid).filter(|it| router.is_local(it.domain())) else {
        return false;
    };

    let client = |jid: &str| clients_at(router, jid).next();
    match client(jid) {
        Some(own) => {
            node.is_subscribed(user.as_str()) && offline::best_resource(router, user) == Some(own)
        }
        None => node
            .subscriptions_of(user.as_str())
            .any(|it| it < jid || client(it).is_some()),
    }
}

/// The available clients that a `normal` event for a user's bare JID does not reach by itself.
fn further_clients(router: &Router, node: &Node, jid: &str) -> Vec<SessionId> {
    let user = BareJid::of(jid).filter(|it| it.as_str() == jid);
    let Some(best) = user.and_then(|it| offline::best_resource(router, it)) else {
        return Vec::new();
    };

    let has_own = |id: SessionId| {
        router
            .session(id)
            .is_some_and(|it| node.is_subscribed(it.name.as_str()))
    };
    clients_at(router, jid)
        .filter(|id| *id != best && !has_own(*id))
        .collect()
}

/// Tells a JID that somebody else has changed its subscription (XEP-0060, 8.8.4).
pub(super) fn notify_one(cx: &mut Effects<'_>, id: NodeId<'_>, jid: &str, event: Xml) {
    if let Some(node) = notifying(cx, id) {
        let recipients = Recipients::among(cx, id, node, [jid]);
        recipients.send(cx, id, event);
    }
}

/// Tells the owners that a JID has subscribed or unsubscribed, if the node asks for that.
pub(super) fn notify_owners(cx: &mut Effects<'_>, id: NodeId<'_>, jid: &str, is_subscribed: bool) {
    if let Some(node) = notifying(cx, id).filter(|it| it.config().notifies_sub()) {
        let owners = node.owners().take(MAX_NOTIFIED_OWNERS);
        let owners = owners.filter(|it| !blocking::has_blocked(cx, it, jid));
        let recipients = Recipients::among(cx, id, node, owners);
        recipients.send(cx, id, subscription_event(id.name, jid, is_subscribed));
    }
}

/// Tells the subscribers of new settings, if the node asks for that.
pub(super) fn notify_of_settings(cx: &mut Effects<'_>, id: NodeId<'_>, old: &Config) {
    let config = notifying(cx, id).map(Node::config);
    let Some(config) = config.filter(|it| it.announces_change_of(old)) else {
        return;
    };

    // A lack of space must not keep an owner from changing the settings, so it only costs the form.
    let event = config.change_event(id.name);
    let event = match check(cx, id, event.len()) {
        Ok(()) => event,
        Err(_) => element("configuration").attr("node", id.name).empty(),
    };
    notify(cx, id, event);
}

/// Sends a client that is about to become available the last items of the nodes that offer this.
pub(super) fn see_presence(cx: &mut Effects<'_>, envelope: &Envelope<'_>) {
    let Envelope { sender, stanza, .. } = *envelope;
    let is_initial = settings(cx).is_on
        && envelope.origin.is_client()
        && presence::availability(cx, sender).is_none()
        && stanza.to().is_none()
        && stanza.stanza_type().is_none();
    let Some(client) = is_initial.then(|| cx.jid_of(sender)).flatten() else {
        return;
    };

    for key in state::naming(cx, client.bare_str()) {
        let id = NodeId::of(&key);
        let is_wanted = notifying(cx, id).is_some_and(|it| {
            it.config().send_last == SendLast::OnPresence
                && (it.is_subscribed(client.as_str()) || it.is_subscribed(client.bare_str()))
        });
        if !is_wanted || !access::reaches(cx, id.service, client.as_str()) {
            continue;
        }

        match has_space(cx, sender) {
            true => send_last(cx, sender, client.as_str(), id),
            false => count_overflow(cx),
        }
    }
}

/// Counts the error for an event. The subscription stays, because most causes pass.
pub(super) fn returned(cx: &mut Effects<'_>, error: &RoutedStanza) {
    let from = error.from().unwrap_or_default();
    if !state::naming(cx, bare(&from)).is_empty() {
        cx.change_state(THIS, |it| it.counters.bounced += 1);
    }
}

/// Counts an event for which a queue has no space.
pub(super) fn count_overflow(cx: &mut Effects<'_>) {
    if cx.level() >= Level::PUBSUB {
        cx.change_state(THIS, |it| it.counters.queue_full += 1);
    }
}

/// Counts a last item that could not be read or queued.
pub(super) fn count_last_item(cx: &mut Effects<'_>) {
    if cx.level() >= Level::PUBSUB {
        cx.change_state(THIS, |it| it.counters.last_item += 1);
    }
}

/// The node, if it sends events now.
pub(super) fn notifying<'a>(router: &'a Router, id: NodeId<'_>) -> Option<&'a Node> {
    let is_served = serves(router, id.service) && access::admit(router, id.service).is_ok();
    node(router, id).filter(|it| is_served && it.config().notifies)
}

/// Where one event goes.
#[derive(Default)]
struct Recipients {
    waits_offline: bool,
    /// The clients that share one text.
    clients: Vec<SessionId>,
    others: Vec<Jid>,
    counters: Counters,
}

impl Recipients {
    fn among<'a>(
        router: &Router,
        id: NodeId<'_>,
        node: &Node,
        jids: impl IntoIterator<Item = &'a str>,
    ) -> Self {
        let mut all = Self {
            waits_offline: node.config().waits_offline(),
            ..Self::default()
        };

        for jid in jids {
            let domain = access::domain_of(jid);
            if !access::reaches(router, id.service, jid) {
                all.counters.policy += 1;
            } else if !all.waits_offline && router.is_local(domain) {
                let before = all.clients.len();
                all.clients.extend(clients_at(router, jid));
                all.counters.offline += u64::from(all.clients.len() == before);
            } else if router
                .bridge(domain)
                .is_some_and(|it| it.sessions().next().is_none())
            {
                all.counters.offline += 1;
            } else {
                all.others.extend(Jid::from_normalized(jid).ok());
                all.clients.extend(further_clients(router, node, jid));
            }
        }

        // A client can be subscribed by both its JIDs.
        all.clients.sort_unstable();
        all.clients.dedup();
        all
    }

    fn send(mut self, cx: &mut Effects<'_>, node: NodeId<'_>, event: Xml) {
        let id = format!("{:016x}", next_id(cx));
        let kind = match self.waits_offline {
            true => "normal",
            false => "headline",
        };
        let attributes = [("from", node.service), ("id", id.as_str()), ("type", kind)];
        let event = element("event").ns(EVENT).child(event);
        let stanza = RoutedStanza::made(Kind::Message, &attributes, &event);

        let position = cx.reserve(1);
        for client in &self.clients {
            self.counters.note(share(cx, *client, &stanza, position));
        }
        match self.waits_offline {
            true => self.post(cx, node, &stanza),
            false => self.broadcast(cx, &stanza, position),
        }

        cx.change_state(THIS, |it| {
            it.counters.queued += self.counters.queued;
            it.counters.queue_full += self.counters.queue_full;
            it.counters.offline += self.counters.offline;
            it.counters.policy += self.counters.policy;
        });
    }

    fn broadcast(&mut self, cx: &mut Effects<'_>, stanza: &RoutedStanza, position: Position) {
        for jid in &self.others {
            self.counters.note(match cx.bridge(jid.domain()).is_some() {
                true => cx.broadcast_to_bridge(jid, stanza),
                false => cx.broadcast_to_route(jid, stanza, position),
            });
        }
    }

    /// The sender's quota is charged afterwards, so it refuses the next publication and never a
    /// part of this one.
    fn post(&mut self, cx: &mut Effects<'_>, node: NodeId<'_>, stanza: &RoutedStanza) {
        let Ok(jid) = Jid::from_normalized(node.service) else {
            return;
        };
        let author = Author {
            jid,
            nick: None,
            in_any_room: false,
        };

        let mut stored = 0;
        let mut full = Vec::new();
        for to in &self.others {
            let copy = stanza.with(Some(to.as_str()), "");
            let fits = cx.post_uncharged(&author, to.domain(), &copy);
            self.counters.note(fits);
            full.extend((!fits).then_some(to.as_str()));

            if fits && cx.is_local(to.domain()) && clients_at(cx, to.as_str()).next().is_none() {
                stored += copy.bytes.len() as u64;
            }
        }

        if !full.is_empty() {
            state::change(cx, node, |it| {
                full.iter().for_each(|jid| it.count_drop(jid))
            });
        }
        if stored > 0 {
            shares::charge_quota(cx, stored);
        }
    }
}

/// Anybody can subscribe to an open node, which must not cause events for thousands.
const MAX_NOTIFIED_OWNERS: usize = 100;
/// The most bytes that one publication may copy for subscribers.
const MAX_COPIED_BYTES: u64 = 16 << 20;
/// About what a queued event takes besides its payload.
const ENVELOPE_BYTES: usize = 384;
