//! The limits of our nodes for users and connections.

use xmpp_node_api::config::Config;
use xmpp_rules::size::Size;

use crate::crowd::room;

#[derive(Clone, Copy)]
pub(super) enum Limits {
    /// No load reaches them.
    Lifted,
    /// The defaults of a cluster of this size.
    Of(Size),
}

impl Limits {
    pub(super) fn apply(self, config: &mut Config) {
        let users = match self {
            Self::Lifted => {
                room(config, MAX_USERS as usize);
                MAX_USERS
            }
            // The file of a test node has every key, so these do not follow the size by themselves.
            Self::Of(size) => {
                config.limits.connections = size.connections();
                size.max_users()
            }
        };
        if let Some(clients) = &mut config.clients {
            clients.users = users;
        }
    }
}

/// The most users and connections of our nodes.
const MAX_USERS: u32 = 900_000;
