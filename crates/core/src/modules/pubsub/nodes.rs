//! Creates, configures, purges and deletes the nodes of the service (XEP-0060, 8.1 to 8.5).

use super::node::{entry_cost, max_subscribers};
use super::settings::may_create;
use super::{Actor, Affiliation, Node, NodeId, THIS, events, existing, forbidden, members, state};
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::modules::clock;
use crate::modules::pep::config::Config;
use crate::modules::pep::directory::MAX_NAME_BYTES;
use crate::modules::pep::publishing::new_id;
use crate::modules::pep::{OWNER, PUBSUB, PepError};
use crate::router::{Effects, Party, Priority, Router};
use crate::tag::Child;
use crate::xml::{Xml, element};

/// A request without a name creates an instant node.
pub(super) fn serve_create(
    cx: &mut Effects<'_>,
    actor: Actor<'_>,
    id: NodeId<'_>,
    pubsub: &Child<'_>,
) -> Result<Xml, PepError> {
    let name = match id.name {
        "" => new_id(cx),
        name => name.to_owned(),
    };
    let form = pubsub.child("configure");
    let config = Config::for_service().changed(cx.level(), &name, form.as_ref(), false)?;

    create(cx, actor, NodeId { name: &name, ..id }, config)?;
    Ok(element("pubsub")
        .ns(PUBSUB)
        .child(element("create").attr("node", name).empty()))
}

/// The node of an administrator has no owner at first.
pub(super) fn create(
    cx: &mut Effects<'_>,
    actor: Actor<'_>,
    id: NodeId<'_>,
    config: Config,
) -> Result<(), PepError> {
    if actor.is_administrator {
        return insert(cx, id, config, "");
    }
    if !may_create(cx, id, actor.jid) {
        return Err(forbidden(
            "you may not create nodes at this service; ask its administrator",
        ));
    }

    let owner = actor.jid.bare_str();
    insert(cx, id, config, owner)?;
    state::change(cx, id, |it| it.affiliate(owner, Some(Affiliation::Owner)));
    Ok(())
}

/// Adds a node without affiliations. Its creator is a bare JID, or empty.
pub(super) fn insert(
    cx: &mut Effects<'_>,
    id: NodeId<'_>,
    config: Config,
    creator: &str,
) -> Result<(), PepError> {
    if !(1..=MAX_NAME_BYTES).contains(&id.name.len()) {
        return Err(PepError::unacceptable(
            "the node name must have 1 to 1023 bytes",
        ));
    }
    if state::node(cx, id).is_some() {
        return Err(PepError::new(StanzaCondition::Conflict).with_text("the node already exists"));
    }

    let node = Node::new(config, clock::creation_time(cx));
    let payer = Jid::from_normalized(creator).map_or(Party::Server, |it| cx.party_of(&it));
    let bytes = node.size(id) + 2 * entry_cost(id, creator);
    cx.claim(THIS, &payer, bytes, Priority::Normal)
        .map_err(|_| PepError::no_space(cx))?;

    state::put(cx, id, node.into());
    state::change(cx, id, |it| it.set_creator(creator, payer));
    Ok(())
}

pub(super) fn show(router: &Router, id: NodeId<'_>) -> Result<Xml, PepError> {
    let form = existing(router, id)?.config().form(router.level(), []);
    let configure = element("configure").attr("node", id.name).child(form);
    Ok(element("pubsub").ns(OWNER).child(configure))
}

pub(super) fn serve_configure(
    cx: &mut Effects<'_>,
    id: NodeId<'_>,
    action: &Child<'_>,
) -> Result<(), PepError> {
    action.child("x").ok_or(StanzaCondition::BadRequest)?;
    let config = existing(cx, id)?
        .config()
        .changed(cx.level(), id.name, Some(action), false)?;
    configure(cx, id, config, |_| Ok(()))
}

/// Replaces the settings, unless a `further` change fails under the new ones.
pub(super) fn configure(
    cx: &mut Effects<'_>,
    id: NodeId<'_>,
    config: Config,
    further: impl FnOnce(&mut Effects<'_>) -> Result<(), PepError>,
) -> Result<(), PepError> {
    let node = existing(cx, id)?;
    if node.subscriber_count() > max_subscribers(&config) {
        return Err(PepError::unacceptable(
            "pubsub#notification_type normal allows at most 1000 subscriptions; remove some first",
        ));
    }
    let old = node.config().clone();
    let growth = config.size().saturating_sub(old.size());
    state::claim(cx, id, growth as u64, Priority::Normal)?;

    state::change(cx, id, |it| it.set_config(config.clone()));
    if let Err(refusal) = further(cx) {
        state::change(cx, id, |it| it.set_config(old));
        return Err(refusal);
    }

    state::change(cx, id, |it| it.configure(config));
    members::prune(cx, id);
    events::notify_of_settings(cx, id, &old);
    Ok(())
}

pub(super) fn purge(cx: &mut Effects<'_>, id: NodeId<'_>) {
    state::change(cx, id, |it| it.purge());
    events::notify(cx, id, element("purge").attr("node", id.name).empty());
}

pub(super) fn delete(cx: &mut Effects<'_>, id: NodeId<'_>) -> Result<(), PepError> {
    if existing(cx, id)?.config().notifies_delete {
        events::notify(cx, id, element("delete").attr("node", id.name).empty());
    }

    state::remove(cx, id);
    Ok(())
}
