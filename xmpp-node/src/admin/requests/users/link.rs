//! Requests for a domain with a directory, and the protection of its local users.

use xmpp_base::runtime::managed;
use xmpp_node_api::admin::AdminError;

use super::lists::show_user;
use super::user_name;
use crate::admin::requests::erasure::require_in_service;
use crate::admin::requests::state::Writer;

pub(crate) async fn link_user(state: &Writer, name: &str) -> Result<(), AdminError> {
    let user = show_user(state, name).await?.jid;
    let (local, domain) = user.split_once('@').unwrap_or_default();
    let Some(directory) = state.served(domain).and_then(|it| it.directory.clone()) else {
        let text = format!("name: {domain} has no directory");
        return Err(AdminError::conflict(text).with_fix(managed::either(
            "`xmpp domain set --help` lists the directory options",
            "set directory in the domain's entry of spec.domains of XmppCluster <cluster>",
        )));
    };
    directory
        .link(&state.directory_users(&directory), local)
        .await
}

pub(crate) async fn provision_user(
    state: &Writer,
    name: &str,
    id: Option<String>,
) -> Result<(), AdminError> {
    let name = user_name(state, name)?;
    let (local, domain) = state.split_name(&name);
    require_in_service(&state.router(), "name", domain)?;

    let Some(directory) = state.served(domain).and_then(|it| it.directory.clone()) else {
        let text = format!("name: {domain} has no directory or login hook");
        return Err(
            AdminError::conflict(text).with_fix("add the user with put_user or invite_user")
        );
    };
    if state.router().user(&name).is_some() {
        return Err(super::exists(&name));
    }

    directory
        .provision(&state.directory_users(&directory), local, id)
        .await
}

/// Keeps the directory of the domain, if any, from taking over a new user.
pub(super) async fn keep_local(state: &Writer, user: &str) -> Result<(), AdminError> {
    let (local, domain) = user.split_once('@').unwrap_or_default();
    let Some(directory) = state.served(domain).and_then(|it| it.directory.clone()) else {
        return Ok(());
    };
    let users = state.directory_users(&directory);
    directory.keep_local(&users, local).await
}
