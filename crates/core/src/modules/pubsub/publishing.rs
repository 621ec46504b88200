//! Publishes and retracts the items of the service (XEP-0060, 7.1 and 7.2).
//!
//! Publishing creates no node: after the deletion of a closed node, that would be an open one.

use std::collections::BTreeSet;

use super::node::entry_cost;
use super::{
    Actor, Affiliation, Node, NodeId, Request, access, events, existing, forbidden, state,
};
use crate::error::StanzaCondition;
use crate::modules::clock;
use crate::modules::pep::config::PublishModel;
use crate::modules::pep::directory::{Item, MAX_NAME_BYTES, Payload};
use crate::modules::pep::notifications::retracted;
use crate::modules::pep::publishing::{
    MAX_INLINE_BYTES, detached, new_id, only, preconditions, put_row, receipt, retraction,
};
use crate::modules::pep::{PepError, reading};
use crate::modules::store::{self, Content};
use crate::router::{Effects, Priority, Router};
use crate::tag::{Child, checked};
use crate::xml::{Xml, element};

pub(super) fn serve_publish(
    cx: &mut Effects<'_>,
    actor: Actor<'_>,
    id: NodeId<'_>,
    request: &Request<'_>,
    action: &Child<'_>,
) -> Result<Xml, PepError> {
    let node = writable(cx, actor, id)?;
    preconditions(cx, request.payload, id.name, Some(node.config()))?;
    if !takes_items(node) && action.children().next().is_none() {
        events::check(cx, id, 0)?;
        events::notify(cx, id, element("items").attr("node", id.name).empty());
        return Ok(Xml::default());
    }

    let item = only(action, "item-required")?;
    if item.name != "item" {
        return Err(PepError::bad("item-required"));
    }
    let around = [
        item.whole,
        action.whole,
        request.payload.whole,
        checked(&request.stanza.bytes),
    ];
    let text = match item.children().next() {
        Some(_) => detached(&only(&item, "payload-required")?, &around),
        None => String::new(),
    };

    let item_id = item.value("id").filter(|it| !it.is_empty());
    let item_id = item_id.map_or_else(|| new_id(cx), String::from);
    publish(cx, actor, id, &item_id, &text)?;
    Ok(receipt(id.name, &item_id))
}

/// `text` is one element that declares its namespaces, or empty.
pub(super) fn publish(
    cx: &mut Effects<'_>,
    actor: Actor<'_>,
    id: NodeId<'_>,
    item_id: &str,
    text: &str,
) -> Result<(), PepError> {
    let node = writable(cx, actor, id)?;
    let sends_payloads = node.config().sends_payloads;
    if !takes_items(node) {
        return Err(PepError::bad("item-forbidden")
            .with_text("the node neither keeps items nor delivers payloads"));
    }
    if text.is_empty() && sends_payloads {
        return Err(PepError::bad("payload-required"));
    }
    if let Some(old) = node.items().find(item_id) {
        require_control(actor, node, old)?;
    }

    events::check(cx, id, text.len())?;
    state::charge_application(cx, id);

    let publisher = actor.jid.bare_str();
    let now = clock::creation_time(cx);
    store(cx, id, item_id, text, publisher, now)?;

    let payload = Xml::checked(if sends_payloads { text } else { "" });
    let shown = existing(cx, id)?.shown_publisher()(Some(publisher));
    let item = reading::item(item_id, shown, payload);
    events::notify(cx, id, element("items").attr("node", id.name).child(item));
    Ok(())
}

/// Adds the newest item if there is space, without an event.
pub(super) fn store(
    cx: &mut Effects<'_>,
    id: NodeId<'_>,
    item_id: &str,
    text: &str,
    publisher: &str,
    time: u64,
) -> Result<(), PepError> {
    let node = existing(cx, id)?;
    if !(1..=MAX_NAME_BYTES).contains(&item_id.len()) {
        return Err(PepError::unacceptable(
            "the item ID must have 1 to 1023 bytes",
        ));
    }
    if node.config().kept() == 0 {
        return Ok(());
    }

    let time = time.min(clock::creation_time(cx));
    let mut item = Item::new(item_id.to_owned(), time, Payload::Inline(String::new()));
    item.set_publisher(publisher);

    // Strangers to an open node must leave a part of the creator's share.
    let priority = match node.config().publish_model() == PublishModel::Publishers
        || node.affiliation(publisher).is_some()
    {
        true => Priority::Normal,
        false => Priority::Optional,
    };
    let growth = growth(node, id, &item);
    state::claim(cx, id, growth, priority)?;
    store::claim(cx, text.len(), Priority::Normal).map_err(|_| PepError::no_space(cx))?;

    // The copy in memory only saves a lookup, so a full budget does not refuse the item for it.
    let is_copied = text.len() <= MAX_INLINE_BYTES
        && state::claim(cx, id, growth + text.len() as u64, priority).is_ok();
    let collection = node.collection();
    let collection = collection.unwrap_or_else(|| store::new_collection(cx, Content::Items));
    if !text.is_empty() {
        item.payload = put_row(cx, collection, text);
    }

    state::change(cx, id, |it| {
        it.put(item, collection, is_copied.then_some(text))
    });
    Ok(())
}

/// The most by which a node grows with an item.
fn growth(node: &Node, id: NodeId<'_>, item: &Item) -> u64 {
    let displaced = node.items().displaced_by(&item.id, node.config().kept());
    let is_known = |jid: &str| {
        node.affiliation(jid).is_some() || displaced.and_then(Item::publisher) == Some(jid)
    };
    let index = item
        .publisher()
        .filter(|it| !is_known(it))
        .map_or(0, |it| entry_cost(id, it));
    (item.size() + index).saturating_sub(displaced.map_or(0, Item::size))
}

pub(super) fn serve_retract(
    cx: &mut Effects<'_>,
    actor: Actor<'_>,
    id: NodeId<'_>,
    action: &Child<'_>,
) -> Result<(), PepError> {
    existing(cx, id)?;
    let (item_ids, asks_to_notify) = retraction(action)?;
    retract(cx, actor, id, &item_ids, asks_to_notify)
}

/// Retracts all of these items, or none.
pub(super) fn retract(
    cx: &mut Effects<'_>,
    actor: Actor<'_>,
    id: NodeId<'_>,
    item_ids: &BTreeSet<String>,
    asks_to_notify: bool,
) -> Result<(), PepError> {
    // A reader who may no longer publish can still retract what it has published.
    let node = writable(cx, actor, id)
        .or_else(|refusal| access::readable(cx, id, actor.jid.as_str()).map_err(|_| refusal))?;
    let notifies = asks_to_notify || node.config().notifies_retract;
    for item_id in item_ids {
        require_control(actor, node, node.items().find(item_id).ok_or(NO_ITEM)?)?;
    }

    state::change(cx, id, |node| {
        item_ids.iter().for_each(|it| node.remove_item(it))
    });
    if notifies {
        events::notify(cx, id, retracted(id.name, item_ids));
    }
    Ok(())
}

/// A node for somebody who may publish to it.
fn writable<'a>(
    router: &'a Router,
    actor: Actor<'_>,
    id: NodeId<'_>,
) -> Result<&'a Node, PepError> {
    let node = existing(router, id)?;
    if actor.jid.entity().is_some_and(|it| router.is_anonymous(it)) {
        return Err(PepError::ANONYMOUS);
    }

    let by_spelling = || access::affiliation(router, node, actor.jid.as_str());
    let may_publish = match actor.affiliation(node).or_else(by_spelling) {
        Some(Affiliation::Owner | Affiliation::Publisher) => true,
        Some(Affiliation::Outcast) => false,
        Some(Affiliation::Member) | None => match node.config().publish_model() {
            PublishModel::Publishers => false,
            PublishModel::Subscribers => {
                node.subscriptions_of(actor.jid.bare_str()).next().is_some()
            }
            PublishModel::Open => true,
        },
    };
    may_publish.then_some(node).ok_or(NO_PUBLISHER)
}

fn require_control(actor: Actor<'_>, node: &Node, item: &Item) -> Result<(), PepError> {
    let is_allowed = item.publisher() == Some(actor.jid.bare_str())
        || actor.affiliation(node) >= Some(Affiliation::Publisher);
    is_allowed.then_some(()).ok_or(FOREIGN_ITEM)
}

/// Any other node only signals that something has happened (XEP-0060, 4.3).
fn takes_items(node: &Node) -> bool {
    node.config().kept() > 0 || node.config().sends_payloads
}

const NO_ITEM: PepError =
    PepError::new(StanzaCondition::ItemNotFound).with_text("the item does not exist");
const NO_PUBLISHER: PepError =
    forbidden("publishing to this node requires the affiliation publisher; ask an owner");
const FOREIGN_ITEM: PepError =
    forbidden("only publishers and owners may replace or retract the item of somebody else");
