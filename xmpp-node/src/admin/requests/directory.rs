//! The request `try_directory`.

use xmpp_node_api::admin::{AdminError, DirectoryReport, TryDirectory};

use crate::node::Node;

impl Node {
    pub(super) async fn try_directory(
        &self,
        _: TryDirectory,
    ) -> Result<DirectoryReport, AdminError> {
        Ok(DirectoryReport {})
    }
}
