//! The subscriptions and affiliations of a node (XEP-0060, 5.6, 5.7, 6.1, 6.2, 8.8 and 8.9).
//!
//! A subscription ends with the right to read. Guests and JIDs at other servers cost nothing to
//! create, so without an affiliation they can fill only half of a node, and one remote domain a
//! quarter.

use std::collections::BTreeMap;

use super::node::{MAX_SUBSCRIBERS, entry_cost, max_subscribers};
use super::retrieval::send_last;
use super::{Affiliation, Node, NodeId, Request, access, events, existing, node, state};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::Event;
use crate::modules::federation::registered_domain;
use crate::modules::pep::config::SendLast;
use crate::modules::pep::directory::bare;
use crate::modules::pep::notifications::{clients_at, retracted, subscription_event};
use crate::modules::pep::paging::page_of;
use crate::modules::pep::subscriptions::{own_jid, subscription};
use crate::modules::pep::{OWNER, PUBSUB, PepError};
use crate::ns;
use crate::router::{Effects, Level, Priority, Router};
use crate::tag::Child;
use crate::xml::{Xml, element};

/// Serves a request. For the namespace of owners, the caller has checked that an owner makes it.
pub(super) fn serve(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    (namespace, kind): (&str, &str),
    action: &Child<'_>,
) -> Result<Xml, PepError> {
    let name = action.value("node").unwrap_or_default();
    let id = NodeId {
        service: request.service,
        name: &name,
    };

    match (namespace, kind, action.name) {
        (_, "get", "subscriptions") => list(cx, request, id, namespace, "subscriptions"),
        (_, "get", "affiliations") => list(cx, request, id, namespace, "affiliations"),
        _ if name.is_empty() => Err(PepError::bad("nodeid-required")),
        (PUBSUB, "set", "subscribe") => subscribe(cx, request, id, action),
        (PUBSUB, "set", "unsubscribe") => unsubscribe(cx, request, id, action),
        (OWNER, "set", "subscriptions") => enrol(cx, request, id, action),
        (OWNER, "set", "affiliations") => affiliate(cx, id, action),
        _ => Err(StanzaCondition::BadRequest.into()),
    }
}

/// Makes all of these changes or none, and tells those whose subscriptions begin or end.
pub(super) fn set(
    cx: &mut Effects<'_>,
    id: NodeId<'_>,
    affiliations: &[(Jid, Option<Affiliation>)],
    subscriptions: &[(Jid, bool)],
) -> Result<(), PepError> {
    let changes = Changes::new(existing(cx, id)?, affiliations, subscriptions)?;
    changes.apply(cx, id, Priority::Normal)?;

    for (jid, is_subscribed) in &changes.subscriptions {
        announce(cx, id, jid, *is_subscribed);
    }
    Ok(())
}

/// Ends the subscriptions that the settings of a node no longer allow.
pub(super) fn prune(cx: &mut Effects<'_>, id: NodeId<'_>) {
    let Some(node) = node(cx, id) else { return };
    let all = node.subscribers();
    let ended = all.filter(|it| !access::admits(node, it));
    let ended: Vec<String> = ended.map(String::from).collect();

    state::change(cx, id, |node| {
        for jid in &ended {
            node.subscribe(jid, false);
        }
    });
    for jid in &ended {
        announce(cx, id, jid, false);
    }
}

/// Removes the subscriptions, affiliations and items of a removed user.
pub(super) fn forget(cx: &mut Effects<'_>, user: BareJid<'_>) {
    for key in state::naming(cx, user.as_str()) {
        let id = NodeId::of(&key);
        let own = node(cx, id)
            .into_iter()
            .flat_map(|it| it.items_of(user.as_str()));
        let items: Vec<String> = own.map(str::to_owned).collect();
        state::change(cx, id, |it| it.forget(user.as_str()));

        if cx.level() >= Level::LEAVER_RETRACTIONS {
            for ids in items.chunks(MAX_RETRACTED_AT_ONCE) {
                events::notify(cx, id, retracted(id.name, ids));
            }
        }
    }
}

pub(super) fn rename(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
    for key in state::naming(cx, old.as_str()) {
        state::change(cx, NodeId::of(&key), |it| it.rename(old, new));
    }
}

#[inline]
pub(super) fn on(cx: &mut Effects<'_>, event: Event<'_>) {
    if let Event::BridgeRemoved(domain) | Event::DomainChanged(domain) = event
        && !cx.is_local(domain)
    {
        revoke_domain(cx, domain);
    }
}

/// Whoever gets the name of a removed domain or bridge must inherit no access.
fn revoke_domain(cx: &mut Effects<'_>, domain: &str) {
    let named = state::named(cx).filter(|(jid, _)| access::domain_of(jid) == domain);
    let named: Vec<_> = named.map(|(jid, id)| (jid.to_owned(), id.key())).collect();

    for (jid, key) in named {
        state::change(cx, NodeId::of(&key), |node| {
            let subscribed: Vec<String> = node.subscriptions_of(&jid).map(String::from).collect();
            for subscriber in &subscribed {
                node.subscribe(subscriber, false);
            }
            if node.affiliation(&jid) > Some(Affiliation::Outcast) {
                node.affiliate(&jid, None);
            }
        });
    }
}

/// The entries of a node that get other values.
struct Changes {
    affiliations: BTreeMap<String, Option<Affiliation>>,
    subscriptions: BTreeMap<String, bool>,
}

impl Changes {
    /// Adds the end of the subscriptions of those who lose access.
    fn new(
        node: &Node,
        affiliations: &[(Jid, Option<Affiliation>)],
        subscriptions: &[(Jid, bool)],
    ) -> Result<Self, PepError> {
        let affiliations = affiliations.iter();
        let affiliations = affiliations.map(|(jid, it)| (jid.bare_str().to_owned(), *it));
        let subscriptions = subscriptions.iter().map(|(jid, it)| (jid.to_string(), *it));
        let mut new = Self {
            affiliations: affiliations.collect(),
            subscriptions: subscriptions.collect(),
        };

        if new.subscribed().any(|jid| {
            let changed = new.affiliations.get(bare(jid)).copied();
            access::check(node, changed.unwrap_or_else(|| node.affiliation(bare(jid)))).is_err()
        }) {
            return Err(PepError::unacceptable(
                "a subscriber must be allowed to read the node; make it a member",
            ));
        }

        for (jid, affiliation) in &new.affiliations {
            if access::check(node, *affiliation).is_err() {
                let ended = node.subscriptions_of(jid).map(|it| (it.to_owned(), false));
                new.subscriptions.extend(ended);
            }
        }
        new.affiliations
            .retain(|jid, it| node.affiliation(jid) != *it);
        new.subscriptions
            .retain(|jid, it| node.is_subscribed(jid) != *it);
        Ok(new)
    }

    fn subscribed(&self) -> impl Iterator<Item = &str> {
        let all = self.subscriptions.iter();
        all.filter(|(_, it)| **it).map(|(jid, _)| jid.as_str())
    }

    fn apply(
        &self,
        cx: &mut Effects<'_>,
        id: NodeId<'_>,
        priority: Priority,
    ) -> Result<(), PepError> {
        let node = existing(cx, id)?;
        self.check_subscribers(cx, node)?;

        let jids = self.affiliations.keys().map(String::as_str);
        let added: Vec<&str> = jids.filter(|it| node.affiliation(it).is_none()).collect();
        let removed = self.affiliations.values().filter(|it| it.is_none()).count();
        if added.len() > removed
            && node.affiliation_count() + added.len() - removed > MAX_AFFILIATIONS
        {
            return Err(PepError::full(
                "the maximum is 20000 affiliations per node; remove some",
            ));
        }

        let entries = added.into_iter().chain(self.subscribed());
        let bytes: u64 = entries.map(|jid| entry_cost(id, jid)).sum();
        if bytes > 0 {
            state::claim(cx, id, bytes, priority)?;
        }

        state::change(cx, id, |node| {
            for (jid, affiliation) in &self.affiliations {
                node.affiliate(jid, *affiliation);
            }
            for (jid, is_subscribed) in &self.subscriptions {
                node.subscribe(jid, *is_subscribed);
            }
        });
        Ok(())
    }

    fn check_subscribers(&self, router: &Router, node: &Node) -> Result<(), PepError> {
        if !self.subscribed().all(|it| can_receive(router, it)) {
            return Err(NO_RECIPIENT);
        }

        let mut counts = BTreeMap::new();
        for (jid, is_subscribed) in &self.subscriptions {
            let (added, ended) = counts.entry(bare(jid)).or_insert((0_usize, 0_usize));
            *added += usize::from(*is_subscribed);
            *ended += usize::from(!*is_subscribed);
        }
        if counts.into_iter().any(|(jid, (added, ended))| {
            added > ended
                && node.subscriptions_of(jid).count() + added - ended > MAX_SUBSCRIPTIONS_PER_JID
        }) {
            return Err(too_many(
                "the maximum is 16 subscriptions per account and node; subscribe the bare JID",
            ));
        }

        let added = self.subscribed().count();
        let ended = self.subscriptions.len() - added;
        let max = max_subscribers(node.config());
        if added > ended && node.subscriber_count() + added - ended > max {
            return Err(too_many(
                "the maximum is 10000 subscriptions per node, or 1000 if pubsub#notification_type \
                 is normal",
            ));
        }
        Ok(())
    }
}

/// Whether a JID is that of an existing user, or is at a bridge or at another server.
pub(super) fn can_receive(router: &Router, jid: &str) -> bool {
    let domain = access::domain_of(jid);
    match router.is_local(domain) {
        true => BareJid::of(jid).is_some_and(|it| router.account(it).is_some()),
        false => !router.is_service(domain),
    }
}

fn subscribe(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    id: NodeId<'_>,
    action: &Child<'_>,
) -> Result<Xml, PepError> {
    let from = request.from;
    let jid = own_jid(from, action).ok_or(PepError::bad("invalid-jid"))?;
    let node = access::readable(cx, id, from.as_str())?;
    let answer = subscription(&jid).attr("node", id.name).empty();
    let answer = element("pubsub").ns(PUBSUB).child(answer);
    if node.is_subscribed(&jid) {
        return Ok(answer);
    }
    check_stranger(cx, node, from)?;

    // Resources come and go, so one that has gone makes space.
    let is_local = cx.is_local(from.domain());
    let own = || node.subscriptions_of(from.bare_str());
    let gone = own().find(|it| *it != from.bare_str() && clients_at(cx, it).next().is_none());
    let replaced = gone.filter(|_| is_local && own().count() >= MAX_SUBSCRIPTIONS_PER_JID);
    let replaced = replaced.map(|it| (it.to_owned(), false));
    let changes = Changes {
        affiliations: BTreeMap::new(),
        subscriptions: replaced.into_iter().chain([(jid.clone(), true)]).collect(),
    };

    let sends_last = node.config().notifies && node.config().send_last != SendLast::Never;
    changes.apply(cx, id, Priority::Optional)?;
    for (jid, is_subscribed) in &changes.subscriptions {
        events::notify_owners(cx, id, jid, *is_subscribed);
    }
    if sends_last {
        let to = if is_local { from.as_str() } else { &jid };
        send_last(cx, request.sender, to, id);
    }
    Ok(answer)
}

fn check_stranger(router: &Router, node: &Node, from: &Jid) -> Result<(), PepError> {
    let is_stranger = |jid: &str| {
        let is_guest = BareJid::of(jid).is_some_and(|it| router.is_anonymous(it));
        (is_guest || router.is_remote(access::domain_of(jid)))
            && node.affiliation(bare(jid)).is_none()
    };
    let max = max_subscribers(node.config());
    if node.subscriber_count() < max / 4 || !is_stranger(from.as_str()) {
        return Ok(());
    }

    let strangers = node.subscribers().filter(|it| is_stranger(it));
    let domains: Vec<&str> = strangers.map(access::domain_of).collect();
    let own = registered_domain(from.domain());
    let of_own = domains.iter().filter(|it| registered_domain(it) == own);
    if domains.len() >= max / 2 || router.is_remote(from.domain()) && of_own.count() >= max / 4 {
        return Err(too_many(
            "the node has too many subscribers who are guests or at other servers; ask an owner \
             to make you a member",
        ));
    }
    Ok(())
}

fn unsubscribe(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    id: NodeId<'_>,
    action: &Child<'_>,
) -> Result<Xml, PepError> {
    let node = existing(cx, id)?;
    let jid = own_jid(request.from, action).ok_or(StanzaCondition::Forbidden)?;
    if !node.is_subscribed(&jid) {
        return Err(PepError::new(StanzaCondition::UnexpectedRequest).with("not-subscribed"));
    }

    state::change(cx, id, |node| node.subscribe(&jid, false));
    events::notify_owners(cx, id, &jid, false);
    Ok(Xml::default())
}

fn enrol(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    id: NodeId<'_>,
    action: &Child<'_>,
) -> Result<Xml, PepError> {
    let changes = entries(action, "subscription", |value| match value {
        "subscribed" => Ok(true),
        "none" => Ok(false),
        _ => Err("a subscription must be subscribed or none"),
    })?;

    let node = existing(cx, id)?;
    let mut added = changes
        .iter()
        .filter(|(jid, it)| *it && !node.is_subscribed(jid.as_str()));
    if !added.all(|(jid, _)| access::may_enrol(cx, request.from, jid)) {
        return Err(NO_RECIPIENT);
    }

    set(cx, id, &[], &changes)?;
    Ok(Xml::default())
}

fn affiliate(cx: &mut Effects<'_>, id: NodeId<'_>, action: &Child<'_>) -> Result<Xml, PepError> {
    let changes = entries(action, "affiliation", |value| match value {
        "none" => Ok(None),
        _ => Affiliation::parse(value)
            .map(Some)
            .ok_or("an affiliation must be owner, publisher, member, outcast or none"),
    })?;

    let new: BTreeMap<_, _> = changes.iter().map(|it| (it.0.bare_str(), it.1)).collect();
    let has_owner = new.values().any(|it| *it == Some(Affiliation::Owner))
        || existing(cx, id)?
            .affiliations()
            .any(|(jid, it)| it == Affiliation::Owner && !new.contains_key(jid));
    if !has_owner {
        return Err(PepError::unacceptable(
            "the node needs an owner; add another one first",
        ));
    }

    set(cx, id, &changes, &[])?;
    Ok(Xml::default())
}

/// The JIDs in a request of an owner that have this attribute, each with its value. The sender's
/// node has normalised them.
fn entries<T>(
    action: &Child<'_>,
    attribute: &str,
    parse: impl Fn(&str) -> Result<T, &'static str>,
) -> Result<Vec<(Jid, T)>, PepError> {
    let mut all = Vec::new();
    for entry in action.children() {
        let jid = Jid::from_normalized(&entry.value("jid").unwrap_or_default());
        let jid = jid.map_err(|_| PepError::bad("invalid-jid"))?;
        if let Some(value) = entry.value(attribute) {
            all.push((jid, parse(&value).map_err(PepError::unacceptable)?));
        }
    }
    Ok(all)
}

fn announce(cx: &mut Effects<'_>, id: NodeId<'_>, jid: &str, is_subscribed: bool) {
    events::notify_one(cx, id, jid, subscription_event(id.name, jid, is_subscribed));
}

/// A page of the subscriptions or affiliations: for an owner those of a node, and otherwise those
/// of the sender.
fn list(
    router: &Router,
    request: &Request<'_>,
    id: NodeId<'_>,
    namespace: &str,
    what: &'static str,
) -> Result<Xml, PepError> {
    let affiliation = |it: Affiliation| element("affiliation").attr("affiliation", it.as_str());
    let own = request.from.bare_str();
    let mut rows: Vec<(String, Xml)> = Vec::new();

    if namespace == PUBSUB {
        for key in state::naming(router, own) {
            let at = NodeId::of(&key);
            if at.service != id.service || !id.name.is_empty() && at.name != id.name {
                continue;
            }

            let node = existing(router, at)?;
            let entries: Vec<_> = match what {
                "subscriptions" => node.subscriptions_of(own).map(subscription).collect(),
                _ => node.affiliation(own).map(affiliation).into_iter().collect(),
            };
            if !entries.is_empty() {
                let entries = entries.into_iter();
                let entries = entries.map(|it| it.attr("node", at.name).empty());
                rows.push((at.name.to_owned(), entries.collect()));
            }
        }
    } else if what == "subscriptions" {
        let all = existing(router, id)?.subscribers();
        rows.extend(all.map(|jid| (jid.to_owned(), subscription(jid).empty())));
    } else {
        let all = existing(router, id)?.affiliations();
        rows.extend(
            all.map(|(jid, it)| (jid.to_owned(), affiliation(it).attr("jid", jid).empty())),
        );
    }

    let set = request
        .payload
        .children()
        .find(|it| it.is("set", ns::RESULT_SET));
    let (page, set) = page_of(&rows, set.as_ref(), |it| it.0.as_str(), |it| it.1.len())?;
    let list = element(what).attr_if("node", Some(id.name).filter(|it| !it.is_empty()));
    let list = list.children(page.iter().map(|it| it.1.clone()));
    Ok(element("pubsub").ns(namespace).child(list + set))
}

const fn too_many(text: &'static str) -> PepError {
    PepError::full(text).with("too-many-subscriptions")
}

/// This many of the longest ids fit into one event.
const MAX_RETRACTED_AT_ONCE: usize = 100;
/// The subscriptions of one bare JID and its resources to a node.
const MAX_SUBSCRIPTIONS_PER_JID: usize = 16;
/// The affiliations of a node. All its subscribers can be members.
pub(super) const MAX_AFFILIATIONS: usize = 2 * MAX_SUBSCRIBERS;
/// The refusal of a subscription for somebody else. It does not tell whether a user exists, or has
/// blocked the owner.
const NO_RECIPIENT: PepError = PepError::unacceptable(
    "a JID cannot be subscribed: it must be an existing user or a bridge that you can reach",
);
