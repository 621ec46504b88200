//! Turns `spec.applications` into requests, and times the rotation of credentials. Pure.
//!
//! New credentials in a Secret are added beside the previous ones, which end after
//! [`OVERLAP_WINDOW`]. At any other time the cluster gets only those of the Secret, so a restore
//! revives no old token. Only a Secret that was filled from a restore names further tokens, which
//! end with its own.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;
use xmpp_node_api::admin::{Application, ApprovalHook, Request, Secret, Webhook};
use xmpp_rules::Level;

use super::bridges::OVERLAP_WINDOW;
use super::level::ClusterLevel;
use super::sources;
use crate::crd::{ApplicationSpec, ApproveSpec, WebhookSpec};
use crate::keyring::Secrets;
use crate::keyring::applications::Credentials;
use crate::model::Problem;

/// The credentials that the cluster has accepted, by the name of the application.
pub(crate) type Record = BTreeMap<String, Entry>;

#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Entry {
    fingerprint: String,
    /// Since when the previous credentials have been valid beside them, in Unix seconds.
    pub(crate) rotating_since: Option<i64>,
    /// The IDs of the restored tokens that are valid too; empty if the member has no IDs.
    restored: Option<Vec<String>>,
}

/// The credentials that stay valid beside those of the Secret.
#[derive(Default)]
pub(crate) struct Kept {
    previous: bool,
    ids: Vec<String>,
}

impl Entry {
    /// The entry that follows `old` once the cluster has accepted these credentials.
    pub(crate) fn after(
        old: Option<&Self>,
        credentials: &Credentials,
        restored: Option<Vec<String>>,
        now: Timestamp,
    ) -> Self {
        let fingerprint = credentials.fingerprint();
        let rotating_since = old.and_then(|old| {
            if old.fingerprint == fingerprint {
                old.rotating_since
            } else {
                Some(now.as_second())
            }
        });

        // Restored tokens get the overlap of the first rotation, and of no later one.
        let overlaps =
            |old: &&Self| (old.fingerprint == fingerprint) == old.rotating_since.is_some();
        let restored = restored.or_else(|| old.filter(overlaps)?.restored.clone());
        Self {
            fingerprint,
            rotating_since,
            restored,
        }
    }

    /// Whether restored tokens are valid until the next rotation.
    pub(crate) const fn keeps_restored(&self) -> bool {
        self.restored.is_some() && self.rotating_since.is_none()
    }

    /// What stays valid beside the credentials, for a member that knows the IDs of tokens or not.
    pub(crate) fn kept(&self, has_ids: bool) -> Kept {
        let ids = self
            .restored
            .clone()
            .filter(|_| has_ids)
            .unwrap_or_default();
        Kept {
            previous: self.rotating_since.is_some() || (self.restored.is_some() && ids.is_empty()),
            ids,
        }
    }

    /// Whether the previous credentials are due to end.
    pub(crate) fn overlap_has_ended(&self, now: Timestamp) -> bool {
        let since = self.rotating_since;
        since.is_some_and(|it| now.as_second().abs_diff(it) >= OVERLAP_WINDOW.as_secs())
    }
}

/// The name of an application's entry in messages.
pub(crate) fn field(name: &str) -> String {
    format!("spec.applications[{name}]")
}

/// The settings of an application. None is left to keep its value, so that deleting a field resets
/// it.
pub(crate) fn settings(
    asked: &ApplicationSpec,
    secrets: &Secrets,
    level: ClusterLevel<'_>,
) -> Result<Application, Problem> {
    // The whole entry waits, because the back end would create open rooms meanwhile.
    if asked.private_rooms == Some(true) {
        let at = format!("{}.privateRooms", field(&asked.name));
        level.require(&at, Level::PRIVATE_ROOMS)?;
    }

    if asked.scopes.contains(&xmpp_node_api::admin::Scope::Erase) {
        level.require(
            &format!("{}.scopes", field(&asked.name)),
            Level::COMPLETE_ERASURE,
        )?;
    }

    // Until the level makes all applications private, the members keep what each one has.
    let by_default = level.has(Level::PRIVATE_APPLICATIONS).then_some(true);
    let private_rooms = asked.private_rooms.or(by_default);

    let at = format!("{}.approve", field(&asked.name));
    let approve = match &asked.approve {
        Some(hook) => {
            level.require(&at, Level::APPROVAL_HOOKS)?;
            if hook.timeout_ms.is_some() {
                level.require(&format!("{at}.timeoutMs"), Level::APPROVAL_TIMEOUTS)?;
            }
            Some(approval_hook(&at, hook, secrets)?)
        }
        None => level.has(Level::APPROVAL_HOOKS).then(ApprovalHook::default),
    };

    let at = format!("{}.webhook", field(&asked.name));
    let receiver = asked.webhook.as_ref().map(|it| webhook(&at, it, secrets));

    Ok(Application {
        name: asked.name.clone(),
        scopes: asked.scopes.clone(),
        private_rooms: private_rooms.filter(|_| level.has(Level::PRIVATE_ROOMS)),
        domains: asked.domains.clone(),
        user: Some(asked.user.clone().unwrap_or_default()),
        post_to: asked.post_to.clone(),
        requests_per_second: asked.requests_per_second.map(i32::unsigned_abs),
        events: asked.events.clone(),
        webhook: receiver.transpose()?,
        approve,
    })
}

fn approval_hook(
    at: &str,
    asked: &ApproveSpec,
    secrets: &Secrets,
) -> Result<ApprovalHook, Problem> {
    let ca = asked
        .ca
        .as_ref()
        .map(|it| sources::ca(&format!("{at}.ca"), it, secrets));

    Ok(ApprovalHook {
        url: asked.url.clone(),
        fallback: asked.fallback.unwrap_or_default(),
        timeout_ms: asked.timeout_ms.map(i32::unsigned_abs),
        ca: ca.transpose()?,
        secrets: None,
    })
}

fn webhook(at: &str, asked: &WebhookSpec, secrets: &Secrets) -> Result<Webhook, Problem> {
    let ca = asked
        .ca
        .as_ref()
        .map(|it| sources::ca(&format!("{at}.ca"), it, secrets));

    let authorization = asked.authorization_ref.as_ref().map(|given| {
        let key = given.key.as_deref().unwrap_or("secret");
        sources::bytes(&format!("{at}.authorizationRef"), secrets, &given.name, key)
            .map(|it| String::from_utf8_lossy(it).trim().to_owned())
    });

    Ok(Webhook {
        url: asked.url.clone(),
        format: asked.format.unwrap_or_default(),
        ca: ca.transpose()?,
        authorization: Some(Secret::new(authorization.transpose()?.unwrap_or_default())),
        secrets: None,
    })
}

/// The request that gives an application these settings and credentials.
pub(crate) fn put(mut settings: Application, credentials: &Credentials, kept: Kept) -> Request {
    if let Some(webhook) = &mut settings.webhook {
        webhook.secrets = Some(vec![credentials.signing_secret.clone()]);
    }
    if let Some(hook) = settings.approve.as_mut().filter(|it| !it.url.is_empty()) {
        hook.secrets = Some(vec![credentials.signing_secret.clone()]);
    }

    Request::PutApplication {
        application: Box::new(settings),
        tokens: Some(vec![credentials.token.clone()]),
        keep_previous: kept.previous,
        kept_tokens: kept.ids,
    }
}
