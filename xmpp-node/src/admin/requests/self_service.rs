//! The request that sets what the users of a domain may do without an administrator.

use xmpp_base::runtime::managed;
use xmpp_core::modules::self_service::{self, Command, search_service};
use xmpp_core::router::{ConfigureError, Level, Router};
use xmpp_node_api::admin::AdminError;
use xmpp_node_api::shell::word;

use super::domains::unknown_domain;
use super::state::ProposalError::Refused;
use super::state::Writer;
use super::users::invitations::local_domain;

pub(super) async fn set_self_service(
    state: &Writer,
    name: &str,
    search: Option<bool>,
    self_removal: Option<bool>,
    multi_use_invitations: Option<bool>,
) -> Result<(), AdminError> {
    let allows_any = [search, self_removal, multi_use_invitations].contains(&Some(true));
    if !allows_any && state.router().level() < Level::SELF_SERVICE {
        return local_domain(state, name).map(drop);
    }

    let command = Command::Set {
        domain: name.to_owned(),
        search,
        self_removal,
        multi_use_invitations,
    };
    let done = state.propose(&command.into()).await;
    done.map_err(|error| match error {
        Refused(ConfigureError::Unknown) => unknown_domain(state, name),
        Refused(ConfigureError::Exists) => {
            let service = search_service(name);
            let text = format!("search: user search needs the address {service}, which is taken");
            AdminError::conflict(text)
                .with_fix("give the bridge, room service or domain at that address another name")
        }
        error => error.into(),
    })
}

/// Fails unless a domain allows multi-use invitations.
pub(super) fn require_multi_use(router: &Router, domain: &str) -> Result<(), AdminError> {
    if self_service::of(router, domain).multi_use_invitations {
        return Ok(());
    }

    let text = format!("uses: {domain} does not allow invitations for several people");
    let fix = managed::either(
        format!(
            "run `xmpp domain set {domain} --multi-use-invitations`",
            domain = word(domain)
        ),
        "set `multiUseInvitations: true` in the domain's entry in spec.domains",
    );
    Err(AdminError::conflict(text).with_fix(fix))
}
