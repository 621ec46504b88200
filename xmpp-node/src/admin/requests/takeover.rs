//! The request `take_over`.

use xmpp_core::modules::events;
use xmpp_core::modules::upload::{self, Deletion, uploads};
use xmpp_node_api::admin::AdminError;

use super::state::Writer;

pub(super) async fn take_over(state: &Writer) -> Result<(), AdminError> {
    if events::holds_webhooks(&state.router()) {
        let command = events::Command::EndHold.into();
        state.propose(&command).await?;
    }
    if uploads(&state.router()).held_deletions().is_some() {
        let command = upload::Command::Deleted(Deletion::HOLD).into();
        state.propose(&command).await?;
    }
    Ok(())
}
