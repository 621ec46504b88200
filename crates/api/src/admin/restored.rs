//! The credentials that the operator needs from a restored cluster, to fill its Secrets.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Certificate, Secret};

/// The maximum number of `kept_tokens` of an application.
pub const MAX_KEPT_TOKENS: usize = 16;

/// The credentials of a restored cluster, except those of bridges.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RestoredSecrets {
    /// The domain CA of the backup. Only the member that has restored the backup has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub domain_ca: Option<Certificate>,
    /// The current credentials of the applications, by name.
    pub applications: BTreeMap<String, ApplicationSecrets>,
}

/// What the cluster stores of an application's credentials.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ApplicationSecrets {
    /// The IDs of its tokens, the newest last. An ID reveals nothing about its token.
    pub token_ids: Vec<String>,
    /// The newest signing secret of its webhook or approval hook.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signing_secret: Option<Secret>,
}
