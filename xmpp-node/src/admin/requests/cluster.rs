//! Requests about the limits, budgets and contact addresses of the cluster.

use xmpp_core::modules::contact_addresses::{self, Addresses, PURPOSES};
use xmpp_core::router::{self, Command, ConfigureError, Router};
use xmpp_node_api::admin::{AdminError, Budget, ClusterLimits, Contacts, LimitChange};
use xmpp_node_api::config::Limits;

use super::state::ProposalError::Refused;
use super::state::Writer;
use crate::node::settings::Settings;

pub(super) fn cluster_limits(router: &Router) -> Result<ClusterLimits, AdminError> {
    if router.cluster().is_empty() {
        return Err(super::state::not_initialized());
    }
    let budgets = router.budgets().into_iter();
    let budgets = budgets
        .map(|(name, router::Budget { used, limit })| (name.to_owned(), Budget { used, limit }));
    let limits = router.limits();
    Ok(ClusterLimits {
        session_queue_stanzas: limits.queue_stanzas.into(),
        session_queue_bytes: limits.queue_bytes,
        state_bytes: limits.state_bytes,
        budgets: budgets.collect(),
    })
}

pub(super) async fn set_limits(
    state: &Writer,
    config: &Settings,
    change: LimitChange,
) -> Result<ClusterLimits, AdminError> {
    let old = cluster_limits(&state.router())?;
    require_known(
        "budgets",
        change.budgets.keys(),
        &old.budgets.keys().map(String::as_str).collect::<Vec<_>>(),
    )?;
    let new = Limits {
        session_queue_stanzas: change
            .session_queue_stanzas
            .unwrap_or(old.session_queue_stanzas as usize),
        session_queue_bytes: change
            .session_queue_bytes
            .unwrap_or(old.session_queue_bytes as usize),
        state_bytes: change.state_bytes.unwrap_or(old.state_bytes as usize),
        ..config.limits.clone()
    };
    if let Some(error) = new.validation_errors().first() {
        return Err(AdminError::invalid(error.to_string()));
    }
    let change = router::LimitChange {
        queue_stanzas: change.session_queue_stanzas.map(|it| it as u32),
        queue_bytes: change.session_queue_bytes.map(|it| it as u64),
        state_bytes: change.state_bytes.map(|it| it as u64),
        budgets: change.budgets.into_iter().collect(),
    };
    configure_cluster(state, &Command::SetLimits(Box::new(change))).await?;
    cluster_limits(&state.router())
}

pub(super) fn contacts(router: &Router) -> Contacts {
    contact_addresses::addresses(router).0.clone()
}

pub(super) async fn set_contacts(
    state: &Writer,
    addresses: Contacts,
) -> Result<Contacts, AdminError> {
    require_known("addresses", addresses.keys(), &PURPOSES)?;
    configure_cluster(
        state,
        &contact_addresses::Command::Set(Addresses(addresses)).into(),
    )
    .await?;
    Ok(contacts(&state.router()))
}

pub(super) async fn configure_cluster(
    state: &Writer,
    command: &Command<'_>,
) -> Result<(), AdminError> {
    let done = state.propose(command).await;
    done.map_err(|error| match error {
        Refused(ConfigureError::InUse) => AdminError::conflict(
            "the queues hold more data than the new limit allows",
        )
        .with_fix("try again after the queued stanzas are delivered, or choose a higher value"),
        error => error.into(),
    })
}

fn require_known<'a>(
    field: &str,
    mut names: impl Iterator<Item = &'a String>,
    known: &[&str],
) -> Result<(), AdminError> {
    match names.find(|name| !known.contains(&name.as_str())) {
        Some(name) => Err(AdminError::invalid(format!("{field}: {name:?} is unknown"))
            .with_fix(format!("use one of {}", known.join(", ")))),
        None => Ok(()),
    }
}
