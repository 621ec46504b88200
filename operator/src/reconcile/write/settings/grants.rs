//! Finds the removed users whom the spec still lists for a room service: see
//! [`crate::settings::grants`]. The topics that send these lists report them.

use xmpp_admin::connection::ClientError;
use xmpp_node_api::admin::{ErrorCode, call};
use xmpp_node_api::status::NodeStatus;
use xmpp_rules::Level;

use super::{Results, Run, Setting, State, hash};
use crate::keyring;
use crate::reconcile::{ReconcileContext, ReconcileError, Result};
use crate::settings::grants::{self, Grant, Grants, Listed};
use crate::settings::records::LISTED_USERS;

pub(super) struct Review {
    listed: Listed,
    grants: Grants,
}

impl Review {
    /// `known` is the result of an earlier review in this reconciliation.
    pub(super) fn read(ctx: &ReconcileContext<'_>, known: Option<Grants>) -> Option<Self> {
        let listed = grants::listed(&ctx.cluster.spec, &ctx.observed.secrets);
        let mut grants = known
            .or_else(|| ctx.noted(LISTED_USERS))
            .unwrap_or_default();
        let is_needed = !grants.0.is_empty() || listed.values().any(|it| !it.is_empty());
        grants.follow(&listed);
        is_needed.then_some(Self { listed, grants })
    }
}

impl Setting for Review {
    const NAME: &str = "grants";
    const LEVEL: Level = Level::INCARNATIONS;

    fn inputs(&self, _: &ReconcileContext<'_>, leader: &NodeStatus) -> Option<u64> {
        Some(hash(&(&self.listed, &leader.removed_users_listed)))
    }

    async fn apply(&mut self, run: &mut Run<'_>) -> Result<()> {
        let ctx = run.ctx;
        let leader = run.leader;
        let actual = run.room_services().await?.services;
        let has_pubsub = self.listed.contains_key(grants::PUBSUB) && run.level().has(Level::PUBSUB);
        let creators = match has_pubsub {
            true => Some(run.request(call::ShowPubsub {}).await?.creators),
            false => None,
        };

        for (service, users) in &self.listed {
            let actual = actual.iter().find(|it| it.domain == *service);
            let creators = creators.as_ref().filter(|_| service == grants::PUBSUB);
            for user in users {
                let is_listed = actual.map(|it| {
                    [&it.owners, &it.creators, &it.senders]
                        .iter()
                        .any(|it| it.contains(user))
                });
                let is_listed = is_listed.or_else(|| creators.map(|it| it.contains(user)));
                let is_removed = match self.grants.get(service, user) {
                    Some(Grant::Withdrawn) => continue,
                    _ if leader.removed_users_listed.contains(user) => true,
                    Some(Grant::InForce) if is_listed != Some(true) => {
                        was_removed(run, user).await?
                    }
                    _ => false,
                };

                if is_removed && !is_declared(ctx, user) {
                    self.grants.set(service, user, Grant::Withdrawn);
                } else if is_listed != Some(true) {
                    run.is_unfinished = true;
                } else if is_local(ctx, leader, user) {
                    self.grants.set(service, user, Grant::InForce);
                }
            }
        }

        run.note_unless_empty(LISTED_USERS, &self.grants).await
    }

    fn report(self, _: &ReconcileContext<'_>, _: State<'_>, results: &mut Results) {
        results.grants = self.grants;
    }
}

/// Whether a removal has taken the user off a list, and not a change by hand.
async fn was_removed(run: &Run<'_>, user: &str) -> Result<bool> {
    let name = user.to_owned();
    match run.request(call::ShowUser { name }).await {
        Ok(user) => Ok(user.name_reused),
        Err(ReconcileError::Member {
            error: ClientError::Refused(error),
            ..
        }) if matches!(
            error.code,
            ErrorCode::UnknownUser | ErrorCode::UnknownDomain
        ) =>
        {
            Ok(true)
        }
        Err(error) => Err(error),
    }
}

/// Whether the user has never left the Secret, so that the operator creates the same user again.
fn is_declared(ctx: &ReconcileContext<'_>, user: &str) -> bool {
    let cluster = ctx.cluster;
    let secrets = &ctx.observed.secrets;
    let name = user
        .strip_suffix(&format!("@{}", cluster.spec.domain))
        .unwrap_or(user);
    let record = keyring::user_record(cluster, secrets);
    let entry = record.as_ref().ok().and_then(|it| it.users.get(name));
    entry.is_some_and(|it| it.removal.is_none() && it.unused_since.is_none())
        && keyring::desired_users(cluster, secrets)
            .users
            .contains_key(name)
}

fn is_local(ctx: &ReconcileContext<'_>, leader: &NodeStatus, user: &str) -> bool {
    user.split_once('@').is_some_and(|(_, domain)| {
        domain == ctx.cluster.spec.domain || leader.domains.iter().any(|it| it.name == domain)
    })
}
