//! Requests that show and change the roster of a user.

use xmpp_core::jid::Jid;
use xmpp_core::modules::reach;
use xmpp_core::modules::roster::{self, Command};
use xmpp_core::router::ConfigureError;
use xmpp_node_api::admin::{AdminError, ErrorCode, Roster, RosterChange, RosterItem};

use super::lists::show_user;
use crate::admin::requests::rooms::{any_address, normalised};
use crate::admin::requests::state::ProposalError::Refused;
use crate::admin::requests::state::{Reader, Writer};
use crate::auth::domains::address;

pub(crate) async fn show_roster(state: &Reader, name: &str) -> Result<Roster, AdminError> {
    let user = normalised("name", &show_user(state, name).await?.jid)?;
    let listed = roster::listed(&state.router(), &user);

    let items = listed.into_iter().map(|(contact, it)| RosterItem {
        contact,
        display_name: it.name,
        groups: it.groups,
        subscription: subscription(it.to, it.from).to_owned(),
        pending: it.pending_out,
    });
    Ok(Roster {
        items: items.collect(),
    })
}

pub(crate) async fn put_roster_item(
    state: &Writer,
    change: RosterChange,
) -> Result<(), AdminError> {
    let (user, contact) = user_and_contact(state, &change.name, &change.contact).await?;
    if user == contact {
        return Err(AdminError::invalid(
            "contact: must be somebody other than the user",
        ));
    }
    if change.mutual && state.router().user(contact.as_str()).is_none() {
        let text = format!("contact: `mutual` requires a user, and there is no user {contact}");
        return Err(AdminError::new(ErrorCode::UnknownUser, text).with_fix("add the user first"));
    }

    if change.mutual && reach::crosses(&state.router(), user.as_str(), contact.as_str()) {
        let text = format!("mutual: a closed domain keeps {user} and {contact} apart");
        return Err(AdminError::new(ErrorCode::Forbidden, text)
            .with_fix("ask an administrator to add the address to the reach of that domain"));
    }

    let text = format!("mutual: one of {user} and {contact} has blocked the other");
    let blocked = AdminError::conflict(text).with_fix("only that user can lift the block");
    let command = Command::Put {
        user,
        contact,
        name: change.display_name,
        groups: change.groups.map(FromIterator::from_iter),
        is_mutual: change.mutual,
    };
    change_roster(state, command, blocked).await
}

pub(crate) async fn remove_roster_item(
    state: &Writer,
    name: &str,
    contact: &str,
) -> Result<(), AdminError> {
    let (user, contact) = user_and_contact(state, name, contact).await?;

    let text = format!("contact: {contact} is in a shared group with {user}");
    let shared = AdminError::conflict(text).with_fix("take one of them out of the group");
    change_roster(state, Command::Remove { user, contact }, shared).await
}

async fn user_and_contact(
    state: &Reader,
    name: &str,
    contact: &str,
) -> Result<(Jid, Jid), AdminError> {
    let user = normalised("name", &show_user(state, name).await?.jid)?;
    let router = state.router();
    let whole = address(contact, state.first_domain());

    // A client can store a domain, or an address that is not normalised, as a contact.
    let listed = roster::listed(&router, &user);
    let is_listed = |jid: &str| listed.iter().any(|(it, _)| it == jid);
    let is_exact = is_listed(contact) && !is_listed(&whole) && router.user(&whole).is_none()
        || contact == whole && is_listed(contact);
    let contact = match Jid::from_normalized(contact).ok().filter(|_| is_exact) {
        Some(stored) => stored,
        None => any_address(&router, "contact", &whole)?,
    };
    Ok((user, contact))
}

async fn change_roster(
    state: &Writer,
    command: Command,
    not_allowed: AdminError,
) -> Result<(), AdminError> {
    match state.propose(&command.into()).await {
        Err(Refused(ConfigureError::InUse)) => Err(not_allowed),
        Err(Refused(ConfigureError::Full)) => {
            let text = "contact: a roster has reached 1000 contacts or 128 KiB, or the budget \
                        for rosters is exhausted";
            let fix = xmpp_base::runtime::managed::either(
                "remove unused contacts, or raise the budget with `xmpp cluster limits --budget roster=SIZE`",
                "remove unused contacts, or raise spec.limits.budgets.roster of XmppCluster <cluster>",
            );
            Err(AdminError::conflict(text).at_limit().with_fix(fix))
        }
        other => Ok(other?),
    }
}

/// The state as RFC 6121, 2.1.2.5 names it.
const fn subscription(to: bool, from: bool) -> &'static str {
    match (to, from) {
        (false, false) => "none",
        (true, false) => "to",
        (false, true) => "from",
        (true, true) => "both",
    }
}
