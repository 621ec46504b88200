//! What administrators and applications do to a node without a session.

use serde::{Deserialize, Serialize};

use super::{
    Actor, Affiliation, NodeId, access, existing, forbidden, members, nodes, publishing, serves,
    state,
};
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::modules::pep::config::Config;
use crate::modules::pep::{PepError, wording};
use crate::modules::reach;
use crate::router::{Bounce, Effects};

/// A change of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    /// The address of the service.
    pub service: String,
    /// The name of the node.
    pub node: String,
    /// What to do.
    pub action: Action,
}

/// What an [`Order`] does. It has no effect if any part of it fails.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// Publishes an item.
    Publish {
        /// The item's id.
        id: String,
        /// One well-formed element that declares its namespaces.
        payload: String,
    },
    /// Creates or changes the node.
    Set {
        /// Fields of its configuration, with their new values.
        fields: Vec<(String, String)>,
        /// Bare JIDs, with their new affiliations.
        affiliations: Vec<(Jid, Option<Affiliation>)>,
        /// JIDs, and whether they are subscribed from now on.
        subscriptions: Vec<(Jid, bool)>,
    },
    /// Deletes the node.
    Remove,
    /// Retracts an item.
    Retract {
        /// The item's id.
        id: String,
    },
}

impl Order {
    /// Executes it with the rights and quotas of a user. A domain stands for an administrator.
    pub(in crate::modules) fn execute(
        &self,
        cx: &mut Effects<'_>,
        author: &Jid,
    ) -> Result<(), Bounce> {
        let actor = Actor {
            jid: author,
            is_administrator: author.entity().is_none(),
        };

        let level = cx.level();
        cx.as_author(author, |cx| {
            self.attempt(cx, actor).map_err(|it| {
                (
                    it.condition,
                    it.text.map(|text| wording::shown(level, text)),
                )
            })
        })
    }

    fn attempt(&self, cx: &mut Effects<'_>, actor: Actor<'_>) -> Result<(), PepError> {
        let id = NodeId {
            service: &self.service,
            name: &self.node,
        };
        if !serves(cx, id.service) || access::admit(cx, id.service).is_err() {
            return Err(PepError::new(StanzaCondition::ServiceUnavailable)
                .with_text("no publish-subscribe service runs at this address"));
        }
        if !actor.is_administrator && reach::separates(cx, actor.jid.as_str(), id.service) {
            return Err(forbidden(
                "the domain of the user or of the service is closed",
            ));
        }

        match &self.action {
            Action::Publish { id: item, payload } => {
                publishing::publish(cx, actor, id, item, payload)
            }
            Action::Retract { id: item } => {
                publishing::retract(cx, actor, id, &[item.clone()].into(), true)
            }
            Action::Set {
                fields,
                affiliations,
                subscriptions,
            } => set(cx, actor, id, fields, |cx| {
                members::set(cx, id, affiliations, subscriptions)
            }),
            Action::Remove => {
                actor.require_owner(existing(cx, id)?)?;
                nodes::delete(cx, id)
            }
        }
    }
}

fn set(
    cx: &mut Effects<'_>,
    actor: Actor<'_>,
    id: NodeId<'_>,
    fields: &[(String, String)],
    set_members: impl FnOnce(&mut Effects<'_>) -> Result<(), PepError>,
) -> Result<(), PepError> {
    let old = state::node(cx, id);
    let mut config = old.map_or_else(Config::for_service, |it| it.config().clone());
    for (var, value) in fields {
        if !config.set(cx.level(), var, vec![value.clone()])? {
            return Err(PepError::unacceptable(
                "the settings contain an unsupported field",
            ));
        }
    }

    if let Some(node) = old {
        actor.require_owner(node)?;
        return nodes::configure(cx, id, config, set_members);
    }

    nodes::create(cx, actor, id, config)?;
    set_members(cx).inspect_err(|_| state::remove(cx, id))
}
