//! The request that chooses the database of the store.

use xmpp_node_api::admin::{AdminError, ErrorCode, Secret};

use crate::node::Node;

impl Node {
    pub(super) async fn move_store(
        &self,
        postgresql: Option<Secret>,
        _ca: Option<String>,
    ) -> Result<(), AdminError> {
        if postgresql.is_some() {
            let text = "postgresql: this build has no driver for PostgreSQL";
            return Err(AdminError::new(ErrorCode::Invalid, text));
        }
        self.require_store().await
    }
}
