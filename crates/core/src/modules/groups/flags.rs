//! Which flags, such as `email_verified`, the OpenID Connect issuer of a domain is known to send.
//!
//! An address without its flag is trusted only if the issuer never sends that flag. This must not
//! depend on the logins that one node has seen since its start.
//!
//! Bound: the node knows two flags, and bounds the issuer's URL.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::THIS;
use crate::router::{ChecksumHasher, ChecksumInput, ConfigureError, Effects, Router};

/// A flag of a domain's issuer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Flag {
    /// The domain.
    pub domain: String,
    /// The issuer. Nothing is known of another one.
    pub issuer: String,
    /// The name of the claim.
    pub name: String,
}

/// The flags of one domain.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Flags {
    issuer: String,
    names: BTreeSet<String>,
}

impl ChecksumInput for Flags {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(&postcard::to_stdvec(self).unwrap_or_default());
    }
}

/// Whether the issuer has ever sent this flag.
pub fn is_sent(router: &Router, flag: &Flag) -> bool {
    names(router, flag).is_some_and(|it| it.contains(&flag.name))
}

pub(super) fn record(cx: &mut Effects<'_>, flag: Flag) -> Result<(), ConfigureError> {
    if !cx.is_local(&flag.domain) {
        return Err(ConfigureError::Unknown);
    }

    let mut names = names(cx, &flag).cloned().unwrap_or_default();
    names.insert(flag.name);
    let issuer = flag.issuer;

    let level = cx.level();
    cx.change_state(THIS, |state| {
        let all = state.issuer_flags.get_mut(level)?;
        all.insert(flag.domain, Flags { issuer, names })
    });
    Ok(())
}

fn names<'a>(router: &'a Router, flag: &Flag) -> Option<&'a BTreeSet<String>> {
    let flags = router.state(THIS).issuer_flags.get(&flag.domain)?;
    (flags.issuer == flag.issuer).then_some(&flags.names)
}
