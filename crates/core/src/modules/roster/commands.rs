//! Lets administrators and applications read a roster, and change it as the user's client would.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::items::{Contact, RosterSet};
use super::{Subscription, THIS, check_space, export, requests, send_as};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::modules::accounts::registered;
use crate::modules::blocking::has_blocked;
use crate::modules::reach;
use crate::router::{ConfigureError, Effects, Level, Router, levels};

/// The commands of this module. They fail with [`ConfigureError::InUse`] if a blocklist or a closed
/// domain forbids a subscription, or a shared group a removal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Adds or changes a contact.
    Put {
        /// The owner of the roster.
        user: Jid,
        /// The contact.
        contact: Jid,
        /// The contact's new name, if that changes.
        name: Option<String>,
        /// The contact's new groups, if they change.
        groups: Option<BTreeSet<String>>,
        /// Whether the two users subscribe to each other.
        is_mutual: bool,
    },
    /// Removes a contact, if it exists, and ends the subscriptions in both directions.
    Remove {
        /// The owner of the roster.
        user: Jid,
        /// The contact.
        contact: Jid,
    },
}

levels!(Command { Put | Remove => Level::APPLICATIONS });

/// The contacts that a user has stored, by their bare JIDs.
pub fn listed(router: &Router, user: &Jid) -> Vec<(String, Contact)> {
    let all = user.entity().into_iter().flat_map(|it| export(router, it));
    all.filter(|(_, it)| it.listed).collect()
}

pub(super) fn execute(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
    match command {
        Command::Put {
            user,
            contact,
            name,
            groups,
            is_mutual,
        } => {
            let user = registered(cx, &user)?;
            let other = is_mutual.then(|| partner(cx, user, &contact)).transpose()?;

            let old = cx
                .user_state(THIS, user)
                .and_then(|it| it.get(contact.bare_str()))
                .unwrap_or_default();
            let item = RosterSet {
                jid: contact.bare(),
                remove: false,
                name: name.unwrap_or(old.name),
                groups: groups.map_or(old.groups, Vec::from_iter),
            };
            requests::set(cx, user, &item).map_err(refusal)?;

            other.map_or(Ok(()), |it| subscribe_both(cx, user, it).map_err(refusal))
        }
        Command::Remove { user, contact } => {
            let user = registered(cx, &user)?;
            match requests::remove(cx, user, contact.bare_str()) {
                Ok(_) | Err(StanzaCondition::ItemNotFound) => Ok(()),
                Err(condition) => Err(refusal(condition)),
            }
        }
    }
}

/// The user that `contact` names, if the two can subscribe to each other.
fn partner<'a>(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    contact: &'a Jid,
) -> Result<BareJid<'a>, ConfigureError> {
    let other = registered(cx, contact)?;
    if has_blocked(cx, user.as_str(), other.as_str())
        || has_blocked(cx, other.as_str(), user.as_str())
        || reach::crosses(cx, user.as_str(), other.as_str())
    {
        return Err(ConfigureError::InUse);
    }

    check_space(cx, other, user.as_str()).map_err(refusal)?;
    Ok(other)
}

/// Subscribes two users to each other. Both approve first, so that neither is asked.
fn subscribe_both(
    cx: &mut Effects<'_>,
    one: BareJid<'_>,
    other: BareJid<'_>,
) -> Result<(), StanzaCondition> {
    for what in [Subscription::Subscribed, Subscription::Subscribe] {
        send_as(cx, other, one, what)?;
        send_as(cx, one, other, what)?;
    }
    Ok(())
}

fn refusal(condition: StanzaCondition) -> ConfigureError {
    match condition {
        StanzaCondition::NotAllowed => ConfigureError::InUse,
        _ => ConfigureError::Full,
    }
}
