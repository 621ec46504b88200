//! The step *reconcile*, for users: brings the cluster's users in line with the Secrets that the fields `usersFrom` name.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use xmpp_node_api::admin::{
    AdminError, DisabledReason, ErasureTarget, ErrorCode, MAX_PAGE, Only, Request, Search, call,
};
use xmpp_node_api::status::NodeStatus;
use xmpp_node_client::admin::ClientError;

use super::memory::Remembered;
use super::{ReconcileContext, ReconcileError, Reconciler, Result};
use crate::api::{ApiError, NewEvent};
use crate::keyring::{self, WantedUsers};
use crate::model::cluster::Cluster;
use crate::model::users::{Entry, Record, Removal};
use crate::report::UsersState;
use crate::settings::erasure::{DISABLING_LEVEL, Policy};
use crate::settings::users::{Change, Held, changes};

/// The state of the cluster's users after this step.
#[derive(Default)]
pub(super) struct UsersResult {
    pub(super) state: UsersState,
    /// A user was created, changed or removed.
    pub(super) changed: bool,
    /// The erasures that wait for the level.
    pub(super) held_back: Vec<ErasureTarget>,
}

impl UsersResult {
    /// The state if the API server does not let the operator write its record of users.
    pub(super) fn refused(error: &ApiError) -> Self {
        let (reason, message) = (error.reason(), error.to_string());
        unchanged(UsersState::Faulty { reason, message })
    }
}

impl Reconciler {
    /// *Writes.* Asks the leader to create, change or remove users until they are those of the Secret, with their passwords. The
    /// operator's record of users is written before and after the requests.
    pub(super) async fn reconcile_users(&self, ctx: &ReconcileContext<'_>) -> Result<UsersResult> {
        let (cluster, secrets) = (ctx.cluster, &ctx.observed.secrets);
        let sources = cluster.spec.user_sources();
        let mut wanted = keyring::wanted_users(cluster, secrets);
        let unusable = wanted.unusable.first().cloned();
        let unusable =
            unusable.map(|(_, (reason, message))| UsersState::Faulty { reason, message });
        if wanted.unusable.len() == sources.len() {
            return Ok(unchanged(unusable.unwrap_or(UsersState::NotAsked)));
        }
        let record = match keyring::user_record(cluster, secrets) {
            Ok(record) => record,
            Err(message) => {
                let reason = "RecordUnreadable";
                return Ok(unchanged(UsersState::Faulty { reason, message }));
            }
        };
        let Some(leader) = ctx.started_leader() else {
            return Ok(unchanged(UsersState::NoQuorum));
        };
        let waiting = leave_alone(&mut wanted, &record, leader);
        let policy = ctx.erasure_policy(leader);
        let both = hash(&wanted, &record, (&leader.configuration_digest, policy));
        let known = |memory: &mut Remembered| memory.reconciled_users == Some(both);
        if unusable.is_none() && waiting == 0 && self.memory.of(cluster, known) {
            return Ok(UsersResult {
                held_back: record.held_back().collect(),
                ..unchanged(all_there(cluster, &wanted))
            });
        }
        let has_left =
            |(name, entry): (&String, &Entry)| entry.made && !wanted.users.contains_key(name);
        let may_disable = policy.level == DISABLING_LEVEL
            && (record.users.iter()).any(|it| has_left(it) || it.1.removal == Some(Removal::Due));
        let has_directory = leader.domains.iter().any(|it| it.directory.is_some());
        let Some(held) = held(ctx, leader, may_disable || has_directory).await? else {
            return Ok(unchanged(UsersState::NoQuorum));
        };
        // The users of a domain whose Secret the spec no longer names are forgotten, and so never removed.
        let is_managed = |name: &str| sources.iter().any(|it| it.domain == domain_of(name));
        let changes = changes(&wanted.users, &record, &held, policy, is_managed);

        let mut progress = Progress {
            record: record.clone(),
            changed: BTreeMap::new(),
            faults: wanted.faults.clone(),
        };
        progress.record.users.extend(changes.before);
        if progress.record.users != record.users {
            self.write_users(ctx, &progress.record).await?;
        }
        let noted = progress.record.users.clone();
        for name in &changes.stale {
            progress.record.users.remove(name);
        }
        let result = progress.make(ctx, &leader.name, changes.now).await;
        // Successful changes are recorded and reported even if a later one failed.
        if progress.record.users != noted {
            self.write_users(ctx, &progress.record).await?;
        }
        for (reason, users) in &progress.changed {
            let event = event(reason, users);
            self.access.publish(ctx.resource, event).await;
        }
        result?;

        let changed = !progress.changed.is_empty();
        if !changed && changes.left == 0 && progress.faults.is_empty() {
            let learn = |memory: &mut Remembered| memory.reconciled_users = Some(both);
            self.memory.of(cluster, learn);
        }
        let left = changes.left + waiting;
        let state = match unusable.or_else(|| faulty(cluster, &progress.faults)) {
            Some(faulty) => faulty,
            None if left > 0 => UsersState::Changing { left },
            None => all_there(cluster, &wanted),
        };
        let held_back = progress.record.held_back().collect();
        Ok(UsersResult {
            state,
            changed,
            held_back,
        })
    }

    /// Writes the operator's record of users.
    pub(super) async fn write_users(
        &self,
        ctx: &ReconcileContext<'_>,
        record: &Record,
    ) -> Result<()> {
        let secret = keyring::record_secret(ctx.cluster, record);
        let name = ctx.cluster.names.user_record();
        let found = ctx.observed.object("Secret", &name);
        self.access.apply(&secret, found).await?;
        Ok(())
    }
}

/// The domain of a user; `None` for the first one.
fn domain_of(name: &str) -> Option<&str> {
    name.split_once('@').map(|(_, domain)| domain)
}

/// Keeps users as they are whose Secret cannot be used, or whose domain the cluster does not have yet. Returns the number of the latter.
fn leave_alone(wanted: &mut WantedUsers, record: &Record, leader: &NodeStatus) -> usize {
    for name in record.users.keys() {
        if wanted
            .unusable
            .iter()
            .any(|(domain, _)| domain.as_deref() == domain_of(name))
        {
            wanted.users.entry(name.clone()).or_default();
        }
    }
    let is_missing = |domain: &str| !leader.domains.iter().any(|it| it.name == domain);
    let users = wanted.users.iter_mut();
    let waiting = users.filter(|(name, _)| domain_of(name).is_some_and(is_missing));
    waiting.filter_map(|(_, password)| password.take()).count()
}

const fn unchanged(state: UsersState) -> UsersResult {
    UsersResult {
        state,
        changed: false,
        held_back: Vec::new(),
    }
}

/// The progress of one reconciliation with the cluster's users.
struct Progress {
    /// The operator's record of users, with each change that the leader has made.
    record: Record,
    /// Names of the changed users, by the reason of the event that reports them.
    changed: BTreeMap<&'static str, Vec<String>>,
    /// Users that could not be changed, each with the rule that its entry breaks.
    faults: BTreeMap<String, String>,
}

impl Progress {
    /// Asks the leader for each change, until a request fails for a reason that concerns the whole cluster.
    async fn make(
        &mut self,
        ctx: &ReconcileContext<'_>,
        leader: &str,
        changes: Vec<Change>,
    ) -> Result<()> {
        for change in changes {
            match send(ctx, leader, &change.requests).await {
                Ok(()) => self.note(change),
                Err(ReconcileError::Member {
                    error: ClientError::Refused(error),
                    ..
                }) if error.code == ErrorCode::UnknownUser => self.note(change),
                Err(ReconcileError::Member {
                    error: ClientError::Refused(error),
                    ..
                }) if is_of_user(&error) => {
                    self.faults.insert(change.name, error.to_string());
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    fn note(&mut self, change: Change) {
        let names = self.changed.entry(change.reason).or_default();
        names.push(change.name.clone());
        self.record.users.insert(change.name, change.after);
    }
}

async fn send(ctx: &ReconcileContext<'_>, leader: &str, requests: &[Request]) -> Result<()> {
    for request in requests {
        ctx.ask(leader, request).await?;
    }
    Ok(())
}

/// *Reads.* The users of the cluster; the disabled ones only if they are `needed`.
async fn held(
    ctx: &ReconcileContext<'_>,
    leader: &NodeStatus,
    needed: bool,
) -> Result<Option<Held>> {
    let users = ctx.request(&leader.name, call::ListUsers {}).await?;
    let pending = ctx.pending_erasures(leader).await?.into_iter();
    let pending = pending.filter_map(|target| match target {
        ErasureTarget::User { name } => Some(name),
        _ => None,
    });
    let mut held = Held {
        users: users.into_iter().map(|user| user.name).collect(),
        pending: pending.collect(),
        ..Held::default()
    };
    let mut next = needed.then_some(None);
    while let Some(after) = next.take() {
        let search = call::FindUsers(Search {
            only: Some(Only::Disabled),
            after,
            limit: Some(MAX_PAGE),
            ..Search::default()
        });
        let page = ctx.request(&leader.name, search).await?;
        for user in page.users {
            if user.reasons().contains(&DisabledReason::Directory) {
                held.departed.insert(user.name.clone());
            }
            held.disabled.insert(user.name);
        }
        next = page.next.map(Some);
    }
    Ok(Some(held))
}

/// An event that names some of the changed users. The first one is its subject, so that later events of the same reason stay apart.
fn event(reason: &str, users: &[String]) -> NewEvent {
    let some = &users[..users.len().min(NAMED)];
    let more = match users.len() - some.len() {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    NewEvent {
        warning: false,
        reason: reason.to_owned(),
        subject: some.first().cloned().unwrap_or_default(),
        note: format!("users: {}{more}", some.join(", ")),
    }
}

/// Most users that one event names.
const NAMED: usize = 8;

/// Names the first faulty user, if there is one, and counts the others.
fn faulty(cluster: &Cluster, faults: &BTreeMap<String, String>) -> Option<UsersState> {
    let (name, rule) = faults.iter().next()?;
    let more = match faults.len() {
        1 => String::new(),
        more => format!(" (and {} more)", more - 1),
    };
    let sources = cluster.spec.user_sources();
    let source = sources.iter().find(|it| it.domain == domain_of(name))?;
    let key = name.split('@').next()?;
    Some(UsersState::Faulty {
        reason: "UserFaulty",
        message: format!(
            "{}: Secret {}: {key}: {rule}{more}; that user is unchanged",
            source.field, source.secret,
        ),
    })
}

fn all_there(cluster: &Cluster, wanted: &WantedUsers) -> UsersState {
    let sources = cluster.spec.user_sources();
    let secrets: Vec<&str> = sources.iter().map(|it| it.secret).collect();
    UsersState::Settled {
        secret: secrets.join(", "),
        count: wanted.users.len(),
    }
}

/// A hash of the wanted users, the record, and the leader's configuration, by which a reconciliation notices that none has changed.
fn hash(wanted: &WantedUsers, record: &Record, configuration: (&str, Policy)) -> u64 {
    let mut hasher = DefaultHasher::new();
    for (name, password) in &wanted.users {
        let keyed_hash = password.as_ref().map(|one| record.keyed_hash(name, one));
        (name, keyed_hash).hash(&mut hasher);
    }
    (&wanted.faults, &record.users, configuration).hash(&mut hasher);
    hasher.finish()
}

/// Whether an error concerns the user alone, and not the whole cluster: such a message begins with the name of the field.
fn is_of_user(error: &AdminError) -> bool {
    let of_field = ["name", "password"]
        .iter()
        .any(|field| error.message.starts_with(field));
    of_field && !matches!(error.code, ErrorCode::NotLeader | ErrorCode::Timeout)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_names_some_users_and_counts_the_others() {
        let users: Vec<String> = (0..10).map(|n| format!("u{n}")).collect();
        let told = event("UsersAdded", &users);
        assert_eq!(told.subject, "u0");
        assert_eq!(
            told.note,
            "users: u0, u1, u2, u3, u4, u5, u6, u7 and 2 more"
        );
        assert_eq!(event("UsersRemoved", &users[..1]).note, "users: u0");
    }

    #[test]
    fn what_a_member_says_of_a_user_is_no_matter_of_the_cluster() {
        let of = |code, message: &str| is_of_user(&AdminError::new(code, message));
        assert!(of(
            ErrorCode::Invalid,
            "password: has characters that no password may have"
        ));
        assert!(of(
            ErrorCode::Unavailable,
            "name: the cluster has as many users as it may"
        ));
        assert!(!of(ErrorCode::Unavailable, "the cluster has no quorum"));
        assert!(!of(ErrorCode::NotLeader, "this node does not lead"));
    }
}
