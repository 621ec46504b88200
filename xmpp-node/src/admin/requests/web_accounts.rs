//! Requests about the accounts of the web pages. Any member fulfils them.

use xmpp_admin_pages::Role;
use xmpp_admin_pages::passwords::{self, Account, PasswordError};
use xmpp_base::system;
use xmpp_core::modules::web_accounts::{Command, MAX_ACCOUNTS, records};
use xmpp_core::router::ConfigureError;
use xmpp_node_api::admin::{AdminError, ErrorCode, Secret, WebAccount, WebRole};

use super::state::ProposalError::Refused;
use super::state::Writer;
use crate::node::Node;
use crate::node::web_accounts::LABEL;

pub(super) fn list_web_accounts(node: &Node) -> Vec<WebAccount> {
    let of_cluster = passwords::accounts(None, node.web_account_changes(0).1);
    let shown = |account: &Account| WebAccount {
        name: account.name().to_owned(),
        role: match account.role() {
            Role::ReadOnly => WebRole::ReadOnly,
            Role::Admin => WebRole::Admin,
        },
        replicated: of_cluster.contains(account),
    };
    let mut all: Vec<_> = web_accounts(node).iter().map(shown).collect();
    all.sort_by(|one, other| one.name.cmp(&other.name));
    all
}

pub(super) async fn put_web_account(
    node: &Node,
    state: &Writer,
    name: String,
    password: Option<Secret>,
    role: Option<WebRole>,
) -> Result<(), AdminError> {
    passwords::check_name(&name).map_err(invalid)?;
    let key = state.sealing_key()?;
    let expected = records(&state.router())
        .by_name
        .get(&name)
        .map_or(0, |it| it.version);
    let current = web_accounts(node).into_iter().find(|it| it.name() == name);
    let role = match role {
        Some(WebRole::Admin) => Role::Admin,
        Some(WebRole::ReadOnly) => Role::ReadOnly,
        None => current.as_ref().map_or(Role::ReadOnly, Account::role),
    };
    let account = match password {
        Some(password) => {
            let name = name.clone();
            let hashed = system::spawn_blocking(move || Account::new(&name, password.expose()));
            hashed
                .await
                .map_err(AdminError::internal)?
                .map_err(invalid)?
        }
        None => current.ok_or_else(|| {
            AdminError::new(
                ErrorCode::UnknownUser,
                format!("name: this node has no web account {name}"),
            )
            .with_fix("`xmpp web list` shows the accounts, and `xmpp web add` adds one")
        })?,
    };
    let sealed = key
        .seal(LABEL, account.with_role(role).line().as_bytes())
        .map_err(AdminError::internal)?;
    change_web_account(
        node,
        state,
        Command::Put {
            name,
            expected,
            sealed,
        },
    )
    .await
}

pub(super) async fn remove_web_account(
    node: &Node,
    state: &Writer,
    name: String,
) -> Result<(), AdminError> {
    passwords::check_name(&name).map_err(invalid)?;
    change_web_account(node, state, Command::Remove(name)).await
}

/// The accounts that are in force on this node.
fn web_accounts(node: &Node) -> Vec<Account> {
    let file = node.settings.web.as_ref().map(|it| it.passwords.as_path());
    passwords::accounts(file, node.unwritten_web_accounts())
}

async fn change_web_account(
    node: &Node,
    state: &Writer,
    command: Command,
) -> Result<(), AdminError> {
    let done = state.propose(&command.into()).await;
    done.map_err(|error| match error {
        Refused(ConfigureError::Full) => AdminError::conflict(format!(
            "name: the cluster has the maximum of {MAX_ACCOUNTS} web accounts"
        ))
        .with_fix("run `xmpp web remove` to remove an unused account"),
        Refused(ConfigureError::Changed) => {
            AdminError::conflict("name: another request has just changed this web account")
                .with_fix("check `xmpp web list`, and try again")
        }
        error => error.into(),
    })?;
    node.write_web_accounts().await;
    Ok(())
}

fn invalid(error: PasswordError) -> AdminError {
    match error {
        PasswordError::Name(_) => AdminError::invalid(format!("name: {error}")),
        PasswordError::Length => AdminError::invalid(format!("password: {error}")),
        error => AdminError::internal(error),
    }
}
