//! The request `set_size`.

use xmpp_base::runtime::cgroup;
use xmpp_core::modules::sizing::ExpectedUsers;
use xmpp_core::router::ConfigureError;
use xmpp_node_api::admin::{AdminError, ClusterLimits};
use xmpp_replication::consensus::Consensus;
use xmpp_rules::size::Size;

use super::chat::chat;
use super::cluster::{cluster_limits, configure_cluster};
use super::state::ProposalError::Refused;
use super::state::Writer;
use super::upload::upload_command;
use crate::node::settings::Settings;

pub(super) async fn set_size(
    state: &Writer,
    consensus: &Consensus,
    config: &Settings,
    users: Option<u32>,
) -> Result<ClusterLimits, AdminError> {
    let (old, present) = {
        let router = state.router();
        (router.size(), router.lasting_users() as u64)
    };
    let new = Size::new(users);
    if let Some(message) = new.validate_shrinking(old, present) {
        return Err(
            AdminError::conflict(format!("expected_users: {message}")).with_fix(format!(
                "specify at least {}, or remove users first",
                Size::covering(present)
            )),
        );
    }
    // A cluster that is too large for its memory must be able to shrink in steps.
    if users.is_some() && (new.users() >= old.users() || old == Size::new(None)) {
        require_memory(consensus, config, new)?;
    }
    let command = ExpectedUsers(users).into();
    let done = state.propose(&command).await;
    done.map_err(|error| match error {
        Refused(ConfigureError::InUse) => AdminError::conflict(
            "expected_users: the queues hold more data than is allowed for that number of users",
        )
        .with_fix("try again after the queued stanzas are delivered, or choose a higher value"),
        error => error.into(),
    })?;
    // File settings from before level 6 have the default quota of that time.
    let upload = chat(state).upload;
    if let Some(command) = upload_command(state, upload.as_ref()).await? {
        configure_cluster(state, &command.into()).await?;
    }
    cluster_limits(&state.router())
}

/// Refuses a size that does not fit the member with the least memory, among those that have
/// reported theirs.
fn require_memory(consensus: &Consensus, config: &Settings, size: Size) -> Result<(), AdminError> {
    let others = consensus.members().into_iter();
    let others = others.filter(|(_, member)| member.name != config.name);
    let others =
        others.filter_map(|(id, member)| Some((consensus.health(id)?.memory_bytes?, member.name)));
    let own = cgroup::available_memory().map(|it| (it, config.name.clone()));
    let Some((memory, name)) = others.chain(own).min() else {
        return Ok(());
    };
    match size.validate_memory(memory, &format!("member {name}")) {
        Some(message) => Err(AdminError::conflict(format!("expected_users: {message}"))
            .with_fix("lower the expected number of users, or give each member more memory")),
        None => Ok(()),
    }
}
