//! The stores on the volumes of the members.

use xmpp_node_api::status::{StoreBackend, StoreState, StoreStatus};

use super::{Pod, View};

impl View {
    /// Whether members keep a store on their volumes.
    pub fn has_embedded_store(&self) -> bool {
        let mut stores = self.pods.iter().filter_map(Pod::store);
        stores.any(|it| it.backend == StoreBackend::Sqlite)
    }
}

impl Pod {
    /// The store of its node, if that has answered and has one.
    pub fn store(&self) -> Option<&StoreStatus> {
        self.node.as_ref()?.store.as_ref()
    }

    /// Whether the pod's node says that its store is complete.
    pub fn has_complete_store(&self) -> bool {
        self.store()
            .is_some_and(|it| it.state == StoreState::Complete)
    }
}
