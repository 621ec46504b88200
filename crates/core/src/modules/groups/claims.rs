//! Which apps of an OpenID Connect issuer deliver the claim with a user's groups.
//!
//! Issuers omit that claim for a user without groups, but also for an app that is not configured
//! to get it. Only an earlier login through the same app tells these cases apart.
//!
//! Bound: [`MAX_APPS`] for each domain. The node bounds the texts.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::THIS;
use crate::router::{ChecksumHasher, ChecksumInput, ConfigureError, Effects, Router};

const MAX_APPS: usize = 256;

/// Where the logins through an app have had the claim.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Delivery {
    /// Nowhere, although one of its users has groups of the issuer.
    Never,
    /// In the answer of the UserInfo endpoint.
    UserInfo,
    /// In the token.
    Token,
}

/// An app of a domain's issuer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct App {
    /// The domain.
    pub domain: String,
    /// Names the issuer and the claim. Nothing is known of another one.
    pub origin: String,
    /// The client ID.
    pub id: String,
}

/// The apps of one domain.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Apps {
    origin: String,
    by_id: BTreeMap<String, Delivery>,
}

impl ChecksumInput for Apps {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(&postcard::to_stdvec(self).unwrap_or_default());
    }
}

/// What is known of an app.
pub fn delivery(router: &Router, app: &App) -> Option<Delivery> {
    apps(router, &app.domain, &app.origin)?
        .get(&app.id)
        .copied()
}

/// The IDs of the apps with [`Delivery::Never`].
pub fn never_delivering(router: &Router, domain: &str, origin: &str) -> Vec<String> {
    let all = apps(router, domain, origin).into_iter().flatten();
    let found = all.filter(|(_, it)| **it == Delivery::Never);
    found.map(|(id, _)| id.clone()).collect()
}

/// Whether recording this would change anything.
pub fn is_news(router: &Router, app: &App, new: Delivery) -> bool {
    match delivery(router, app) {
        Some(old) => old != new && new != Delivery::Never,
        None => apps(router, &app.domain, &app.origin).is_none_or(|it| it.len() < MAX_APPS),
    }
}

pub(super) fn record(cx: &mut Effects<'_>, app: App, new: Delivery) -> Result<(), ConfigureError> {
    if !cx.is_local(&app.domain) {
        return Err(ConfigureError::Unknown);
    }
    if !is_news(cx, &app, new) {
        return Ok(());
    }

    let App { domain, origin, id } = app;
    let mut by_id = apps(cx, &domain, &origin).cloned().unwrap_or_default();
    by_id.insert(id, new);

    let level = cx.level();
    cx.change_state(THIS, |state| {
        let all = state.issuer_apps.get_mut(level)?;
        all.insert(domain, Apps { origin, by_id })
    });
    Ok(())
}

fn apps<'a>(
    router: &'a Router,
    domain: &str,
    origin: &str,
) -> Option<&'a BTreeMap<String, Delivery>> {
    let apps = router.state(THIS).issuer_apps.get(domain)?;
    (apps.origin == origin).then_some(&apps.by_id)
}
