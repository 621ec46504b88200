//! The request that closes or opens a domain.

use std::collections::BTreeSet;

use xmpp_base::runtime::managed;
use xmpp_core::modules::jitsi;
use xmpp_core::modules::reach::{self, Command, Rule};
use xmpp_core::router::{ConfigureError, Level, Router};
use xmpp_node_api::admin::{AdminError, Consequences, ReachMode};
use xmpp_node_api::shell::word;

use super::access::changes::{Affected, access_changes, incomplete, watch};
use super::domains::unknown_domain;
use super::jitsi::Names;
use super::rooms::any_address;
use super::state::ProposalError::Refused;
use super::state::Writer;

/// Each room takes a pass over all users.
const MAX_COMPARED_ROOMS: usize = 100;

pub(super) async fn set_reach(
    state: &Writer,
    name: &str,
    wanted: ReachMode,
    also: &[String],
) -> Result<Consequences, AdminError> {
    let rule = {
        let router = state.router();
        if wanted == ReachMode::All
            && router.level() < Level::CLOSED_DOMAINS
            && router.is_local(name)
        {
            return Ok(Consequences::default());
        }
        rule(&router, name, wanted, also)?
    };

    // A new domain is closed before it has users, and then nobody loses anything.
    let has_users = state.router().users_at(name).next().is_some();
    let affected = Affected {
        rooms: {
            let router = state.router();
            let rooms = router
                .rooms_after("")
                .take(MAX_COMPARED_ROOMS)
                .filter(|_| has_users);
            rooms.map(|(it, _)| it.to_string()).collect()
        },
        all_users: true,
        ..Affected::default()
    };
    let watch = watch(state, affected, None);

    let command = Command::Set(name.to_owned(), rule);
    let done = state.propose(&command.into()).await;
    done.map_err(|error| match error {
        Refused(ConfigureError::Unknown) => unknown_domain(state, name),
        error => error.into(),
    })?;

    let mut consequences = access_changes(state, watch).await;
    if has_users && state.router().room_count() > MAX_COMPARED_ROOMS {
        consequences.warn([incomplete()]);
    }
    Ok(consequences)
}

/// Fails if Jitsi would use a closed domain.
pub(super) fn require_open(router: &Router, names: &Names) -> Result<(), AdminError> {
    let mut domains = names.users.iter();
    let Some(closed) = domains.find(|it| reach::rule(router, it).is_some()) else {
        return Ok(());
    };

    let text = format!("domain: {closed} is closed, which Jitsi Meet does not support");
    Err(AdminError::conflict(text).with_fix(managed::either(
        format!(
            "use a separate domain for Jitsi, or run `xmpp domain set {closed} --reach all`",
            closed = word(closed)
        ),
        "use a separate domain for Jitsi, or remove `reach` from the entry in spec.domains",
    )))
}

fn rule(
    router: &Router,
    name: &str,
    wanted: ReachMode,
    also: &[String],
) -> Result<Option<Rule>, AdminError> {
    if wanted == ReachMode::All {
        return Ok(None);
    }
    if jitsi::site(router).is_some_and(|site| Names::of(site).users.iter().any(|it| it == name)) {
        let text = format!("name: {name} is in use by Jitsi, whose domains must reach each other");
        return Err(AdminError::conflict(text)
            .with_fix("close your other domains instead, which keeps Jitsi's users out of them"));
    }

    let mut listed = BTreeSet::new();
    for entry in also {
        let jid = any_address(router, "reach_also", entry)?;

        // Other requests take such a word for a user of the first domain.
        if !entry.contains(['@', '.']) && !router.is_domain_taken(jid.as_str()) {
            let text = format!("reach_also: {entry:?} is neither a whole address nor a domain");
            return Err(AdminError::invalid(text).with_fix(format!(
                "use an address such as {entry}@{}",
                router.domain()
            )));
        }
        listed.insert(jid.as_str().to_owned());
    }

    Ok(Some(Rule {
        contacts_only: wanted == ReachMode::Contacts,
        also: listed,
    }))
}
