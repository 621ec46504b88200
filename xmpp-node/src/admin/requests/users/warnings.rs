//! The warnings about the name of a new, invited or renamed user.

use xmpp_core::jid::{BareJid, Jid, changed_by_nodeprep};
use xmpp_core::modules::applications::Application;
use xmpp_node_api::admin::{Addresses, Warning};

use crate::admin::requests::holdings::list_holdings;
use crate::admin::requests::state::Reader;
use crate::auth::names::look_alike;

/// A renamed user may look like the `former` name.
pub(super) fn warnings_of_name(
    state: &Reader,
    address: &str,
    former: Option<&Jid>,
    caller: Option<&Application>,
) -> Vec<Warning> {
    let mut all = Vec::new();
    let Some(user) = BareJid::of(address) else {
        return all;
    };

    let local = user.local();
    if let Some(changed) = changed_by_nodeprep(local) {
        all.push(Warning::new(
            format!("many apps change the name {local} to {changed}, and cannot log in with it"),
            format!("use the name {changed}"),
        ));
    }
    if let Some(other) = look_alike(&state.router(), user, former) {
        all.push(Warning::new(
            format!("{user} looks like {other}, who is another user"),
            "choose a name that people can tell apart",
        ));
    }
    // The remaining warnings name the rooms and settings of all domains.
    if caller.is_some() {
        return all;
    }

    let roles = super::roles::of(&state.router(), user).join(", ");
    if !roles.is_empty() {
        all.push(Warning::new(
            format!("settings already give these roles to {user}: {roles}"),
            "if they were meant for somebody else, remove the name from those settings",
        ));
    }

    let mut waiting = Addresses::default();
    for held in list_holdings(state, &[address.to_owned()])
        .unwrap_or_default()
        .holdings
    {
        if let Some(affiliation) = &held.affiliation {
            waiting.push(&format!("{affiliation} of {}", held.place()));
        }
    }
    if waiting.count > 0 {
        all.push(Warning::new(
            format!("these affiliations were waiting for the name {user}: {waiting}"),
            "if they were meant for somebody else, remove them with `xmpp room set` or `xmpp pubsub set`",
        ));
    }
    all
}
