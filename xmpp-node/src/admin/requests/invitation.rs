//! The request `invite`.

use xmpp_node_api::admin::{AdminError, Invitation, Invite};

use crate::node::Node;

impl Node {
    pub(super) async fn invite(&self, _: Invite) -> Result<Invitation, AdminError> {
        Ok(Invitation {})
    }
}
