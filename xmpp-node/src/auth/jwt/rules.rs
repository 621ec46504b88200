//! The rules for tokens as the admin API has them.

use xmpp_node_api::admin::{self, Secret, TokenKeys};

use super::Tokens;

impl Tokens {
    /// The rules in force, with an empty key.
    pub(crate) fn rules(&self) -> admin::Tokens {
        admin::Tokens {
            keys: TokenKeys::Key(Secret::new(String::new())),
            algorithm: self.algorithm.clone(),
            issuers: self.issuers.clone(),
            audiences: self.audiences.clone(),
            room_optional: self.room_optional,
            show_claims: self.shows_claims.then_some(true),
        }
    }
}
