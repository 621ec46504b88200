//! The app servers that the settings keep the cluster from reaching. Apps hide that error from
//! their users, so administrators must see it.
//!
//! Bounds: the latest [`MAX_RECORDS`] app servers, each reported for [`LIFETIME`]. No user is
//! named.

use serde::{Deserialize, Serialize};

use super::THIS;
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::modules::federation::{self, Access, Mode};
use crate::router::{Effects, Router, checksum, checksum_numbers};

/// The refused registrations and notifications of one domain's users at one app server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refusal {
    /// The domain of the users.
    pub local: String,
    /// The domain of the app server.
    pub remote: String,
    /// Whether the domain is the app server's whole JID.
    is_domain: bool,
    /// The number of refusals.
    pub count: u64,
    /// The time of the last one, in milliseconds since 1970.
    pub at: u64,
}

/// Why an app server cannot be reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Obstacle {
    /// The users' domain does not federate.
    FederationOff,
    /// The app server needs an entry in the allow list.
    NotListed,
    /// The app server's domain is blocked.
    Blocked,
    /// The app server has a name of this cluster, but is no bridge.
    NoBridge,
}

impl Refusal {
    pub(super) fn checksum(&self) -> u64 {
        checksum_numbers([
            checksum(&self.local),
            checksum(&self.remote),
            self.is_domain.into(),
            self.count,
            self.at,
        ])
    }
}

/// The recent refusals that the present settings would repeat, newest first.
pub fn refused(router: &Router, now: u64) -> impl Iterator<Item = (&Refusal, Obstacle)> {
    let all = router.state(THIS).refusals.iter().rev();
    all.filter(move |it| now < it.at + LIFETIME && router.is_local(&it.local))
        .filter(move |it| error(router, &it.local, &it.remote, it.is_domain).is_some())
        .map(move |it| (it, obstacle(router, &it.local, &it.remote)))
}

/// Whether the users of a domain may use any app server that is not blocked.
pub fn reaches_public_apps(router: &Router, local: &str) -> bool {
    federation::policy(router, local).is_some_and(|it| it.mode != Mode::List || it.push)
}

/// Checks that a local domain can notify an app server, and records it if not.
pub(super) fn check(
    cx: &mut Effects<'_>,
    local: &str,
    service: &Jid,
) -> Result<(), StanzaCondition> {
    let remote = service.domain();
    let is_domain = service.as_str() == service.domain();
    let Some(condition) = error(cx, local, remote, is_domain) else {
        return Ok(());
    };

    let level = cx.level();
    let at = cx.now();
    cx.change_state(THIS, |index| {
        let Some(all) = index.refusals.get_mut(level) else {
            return;
        };
        all.retain(|it| at < it.at + LIFETIME);

        let earlier = all
            .iter()
            .position(|it| it.local == local && it.remote == remote);
        let count = 1 + earlier.map_or(0, |it| all.remove(it).count);
        if all.len() >= MAX_RECORDS {
            all.remove(0);
        }
        all.push(Refusal {
            local: local.to_owned(),
            remote: remote.to_owned(),
            is_domain,
            count,
            at,
        });
    });
    Err(condition)
}

fn error(router: &Router, local: &str, remote: &str, is_domain: bool) -> Option<StanzaCondition> {
    if !router.is_remote(remote) {
        let is_missing = router.bridge(remote).is_none();
        return is_missing.then_some(StanzaCondition::RemoteServerNotFound);
    }

    let is_for_push = is_domain && federation::access(router, local, remote) == Access::Push;
    let refusal = federation::refusal(router, local, remote).filter(|_| !is_for_push);
    refusal.map(|(condition, _)| condition)
}

fn obstacle(router: &Router, local: &str, remote: &str) -> Obstacle {
    let parent = remote.split_once('.').map(|(_, it)| it);
    if federation::is_blocked(router, remote) {
        Obstacle::Blocked
    } else if router.is_domain_taken(remote) || parent == Some(router.domain()) {
        Obstacle::NoBridge
    } else if federation::policy(router, local).is_none() {
        Obstacle::FederationOff
    } else {
        Obstacle::NotListed
    }
}

const MAX_RECORDS: usize = 16;
/// An app that is still in use tries again within this time.
const LIFETIME: u64 = 7 * 86_400_000;
