//! The options of `xmpp domain add` and `set` for what users may do without an administrator.

use clap::Args;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{DomainStatus, SelfService, call};

use crate::Failure;

#[derive(Debug, Args)]
pub(super) struct SelfServiceOptions {
    /// Let the domain's users search for each other by name [default: false].
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    search: Option<bool>,
    /// Let users delete their own accounts, which are erased after 7 days [default: false].
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    self_removal: Option<bool>,
    /// Allow links that create several accounts, from `xmpp user invite --uses` [default: false].
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    multi_use_invitations: Option<bool>,
}

impl SelfServiceOptions {
    pub(super) fn is_named(&self) -> bool {
        [self.search, self.self_removal, self.multi_use_invitations] != [None; 3]
    }

    /// Stores the options, and returns what to say of the domain.
    pub(super) async fn set(
        &self,
        client: &AdminClient,
        name: &str,
        before: Option<&DomainStatus>,
    ) -> Result<String, Failure> {
        let request = call::SetSelfService {
            name: name.to_owned(),
            search: self.search,
            self_removal: self.self_removal,
            multi_use_invitations: self.multi_use_invitations,
        };
        client.request(request).await?;

        let old = before.map(|it| it.self_service).unwrap_or_default();
        let allowed = described(SelfService {
            search: self.search.unwrap_or(old.search),
            self_removal: self.self_removal.unwrap_or(old.self_removal),
            multi_use_invitations: self
                .multi_use_invitations
                .unwrap_or(old.multi_use_invitations),
        });
        let nothing = "no user search, self-removal or multi-use invitations";
        Ok(format!("allows {}", allowed.as_deref().unwrap_or(nothing)))
    }
}

/// What a domain allows, if anything.
pub(super) fn described(allowed: SelfService) -> Option<String> {
    let all = [
        allowed.search.then_some("user search"),
        allowed.self_removal.then_some("self-removal"),
        allowed
            .multi_use_invitations
            .then_some("multi-use invitations"),
    ];
    let names: Vec<&str> = all.into_iter().flatten().collect();
    (!names.is_empty()).then(|| names.join(", "))
}
