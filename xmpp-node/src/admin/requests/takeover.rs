//! The request `take_over`.

use xmpp_core::modules::events;
use xmpp_core::modules::upload::{self, Deletion, uploads};
use xmpp_core::router::Level;
use xmpp_node_api::admin::AdminError;

use crate::node::Node;

impl Node {
    pub(super) async fn take_over(&self) -> Result<(), AdminError> {
        let applied = &self.streams.applied;
        if events::holds_webhooks(&applied.router()) {
            let command = events::Command::EndHold.into();
            self.apply_at_level(&command, Level::HELD_WEBHOOKS).await?;
        }
        if uploads(&applied.router()).held_deletions().is_some() {
            let command = upload::Command::Deleted(Deletion::HOLD).into();
            self.apply_at_level(&command, Level::UPLOAD).await?;
        }
        Ok(())
    }
}
