//! The periodic work for directories: the leader compares LDAP with the users, and each node tries a directory again that has failed.
//!
//! A listing only proposes changes. Each is confirmed by a search for that one name, so an old listing disables nobody. If many users
//! are missing at once, the server may be a replica that is still being filled: then nothing changes for [`MISSING_GRACE_PERIOD`].

use std::sync::Mutex;
use std::time::Duration;

use futures::{StreamExt as _, stream};
use tokio::time::{Instant, sleep};
use tracing::warn;
use xmpp_node_api::admin::DirectoryFault;
use xmpp_node_api::status::NodeRole;
use xmpp_node_api::time::Timestamp;

use super::ldap::{Found, Ldap, Session};
use super::users::{UpdateError, Users};
use super::{Directory, Kind, fault, lock};
use crate::replication::consensus::Consensus;

/// The longest time until a call that has failed is repeated.
const RETRY: Duration = Duration::from_secs(30);
/// The names that are changed at the same time.
const CONCURRENCY: usize = 8;
/// How long many users must be missing before they count as having left.
const MISSING_GRACE_PERIOD: Duration = Duration::from_mins(30);

impl Directory {
    pub(crate) async fn sync(&self, users: Users<'_>, consensus: &Consensus) {
        tokio::join!(self.retry(), self.compare_as_leader(users, consensus));
    }

    /// Otherwise a node without log-ins would report a fault that is long over.
    async fn retry(&self) {
        loop {
            sleep(RETRY).await;
            if lock(&self.fault).is_some() {
                self.try_out_in_use().await;
            }
        }
    }

    async fn compare_as_leader(&self, users: Users<'_>, consensus: &Consensus) {
        let Kind::Ldap(ldap) = &self.kind else { return };
        let mut leadership = consensus.leadership();
        while !ldap.period().is_zero()
            && leadership
                .wait_for(|it| it.role == NodeRole::Leader)
                .await
                .is_ok()
        {
            tokio::select! {
                () = self.keep_comparing(ldap, &users) => {}
                () = async { drop(leadership.wait_for(|it| it.role != NodeRole::Leader).await) } => {}
            }
            let mut status = lock(&self.status);
            (status.fault, status.compared, status.skipped) = (None, None, Vec::new());
        }
    }

    async fn keep_comparing(&self, ldap: &Ldap, users: &Users<'_>) {
        let missing_since = Mutex::new(None);
        loop {
            let outcome = ldap
                .at_any_server(|session| compare(session, users, &missing_since))
                .await;
            let pause = if outcome.is_ok() {
                *lock(&missing_since) = None;
                ldap.period()
            } else {
                ldap.period().min(RETRY)
            };
            self.compared(outcome);
            sleep(pause).await;
        }
    }

    fn compared(&self, outcome: Result<Vec<String>, DirectoryFault>) {
        let mut status = lock(&self.status);
        match outcome {
            Ok(skipped) => {
                (status.fault, status.compared, status.skipped) =
                    (None, Some(Timestamp::now()), skipped)
            }
            Err(fault) => {
                if status.fault.is_none() {
                    warn!(domain = self.domain, %fault, fix = fault.fix, "cannot compare the directory with the users");
                }
                status.fault = Some(fault);
            }
        }
    }
}

/// Returns some of what could not be done.
async fn compare(
    session: Session<'_>,
    users: &Users<'_>,
    missing_since: &Mutex<Option<Instant>>,
) -> Result<Vec<String>, DirectoryFault> {
    let listed = session.everybody().await?;
    if listed.is_empty() {
        return Err(fault(
            "ldap.filter",
            "the directory returned no users who may log in; as a precaution, the cluster does not disable any user",
            "check base, filter, login_groups and the read permissions of the bind account",
        ));
    }
    let mut names = users.of_directory().await;
    let admitted = || names.iter().filter(|(_, is_enabled)| **is_enabled);
    let missing = admitted()
        .filter(|(name, _)| !listed.contains_key(*name))
        .count();
    if missing > (admitted().count() / 5).max(10)
        && lock(missing_since)
            .get_or_insert_with(Instant::now)
            .elapsed()
            < MISSING_GRACE_PERIOD
    {
        return Err(fault(
            "ldap.filter",
            format!(
                "{missing} users disappeared from the directory at the same time; as a precaution, the cluster waits 30 \
                 minutes before it disables any user"
            ),
            "check that the server has all entries; if these users were removed on purpose, wait \
             or run `xmpp user disable`",
        ));
    }
    names.extend(listed.keys().map(|it| (it.clone(), true)));
    let (session, listed) = (&session, &listed);
    let each = stream::iter(names.into_keys()).map(|name| async move {
        if !users.differs(&name, listed.get(&name)) {
            tokio::task::coop::consume_budget().await;
            return Ok(None);
        }
        let done = match session.find(&name).await? {
            Found::Unclear(reason) => return Ok(Some(format!("{name}: {reason}"))),
            Found::Nobody => users.disable(&name).await,
            Found::One(_, person) => match users.admit(&person).await {
                Err(UpdateError::AnotherPerson) => users
                    .disable(&name)
                    .await
                    .and(Err(UpdateError::AnotherPerson)),
                other => other,
            },
        };
        Ok::<_, DirectoryFault>(done.err().map(|refusal| format!("{name}: {refusal}")))
    });
    let (mut each, mut skipped) = (each.buffer_unordered(CONCURRENCY), Vec::new());
    while let Some(outcome) = each.next().await {
        let has_room = skipped.len() < 10;
        skipped.extend(outcome?.filter(|_| has_room));
    }
    Ok(skipped)
}
