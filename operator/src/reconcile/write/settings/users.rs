//! The fields `usersFrom`: sends the changes of [`crate::settings::users`]. The record of users is
//! written before and after the requests.

use std::collections::BTreeMap;

use xmpp_admin::connection::ClientError;
use xmpp_node_api::admin::{
    AdminError, DisabledReason, ErasureTarget, ErrorCode, MAX_PAGE, Only, Request, Search, call,
};
use xmpp_node_api::shell::word;
use xmpp_node_api::status::NodeStatus;
use xmpp_rules::Level;

use super::{Results, Run, Setting, State, hash};
use crate::api::NewEvent;
use crate::keyring::{self, DesiredUsers};
use crate::model::Problem;
use crate::model::cluster::Cluster;
use crate::model::users::{Entry, Record, Removal};
use crate::reconcile::{ReconcileContext, ReconcileError, Result};
use crate::report::UsersState;
use crate::settings::erasure::{DISABLING_LEVEL, some_of};
use crate::settings::users::{Actual, Change, age, changes, domain_of, spared};

pub(super) struct Users {
    /// The wanted users. Their problems grow by the users whom the leader refuses.
    desired: DesiredUsers,
    /// The record as it should be, or why it cannot be read.
    record: Result<Record, String>,
    /// The entries as they were read.
    stored: BTreeMap<String, Entry>,
    /// The number of users that are left for later reconciliations.
    left: usize,
}

impl Users {
    pub(super) fn read(ctx: &ReconcileContext<'_>) -> Option<Self> {
        let cluster = ctx.cluster;
        let secrets = &ctx.observed.secrets;
        if !keyring::needs_user_record(cluster, secrets) {
            return None;
        }

        let mut desired = keyring::desired_users(cluster, secrets);
        let mut record = keyring::user_record(cluster, secrets);
        let mut stored = BTreeMap::new();
        if let Ok(record) = &mut record {
            stored.clone_from(&record.users);
            keep_unusable(&mut desired, record);
            age(record, &desired, &cluster.spec, ctx.now);
        }
        Some(Self {
            desired,
            record,
            stored,
            left: 0,
        })
    }
}

impl Setting for Users {
    const NAME: &str = "users";
    const LEVEL: Level = Level::OLDEST;

    fn inputs(&self, _: &ReconcileContext<'_>, _: &NodeStatus) -> Option<u64> {
        // Time alone ends the grace period of an entry.
        Some(hash(&self.record.as_ref().map(|it| &it.users)))
    }

    async fn apply(&mut self, run: &mut Run<'_>) -> Result<()> {
        let ctx = run.ctx;
        let leader = run.leader;
        let desired = &mut self.desired;
        let Ok(record) = &mut self.record else {
            return Ok(());
        };

        let waiting = wait_for_domains(desired, leader);
        let policy = ctx.erasure_policy(leader);
        let may_be_disabled = |(name, entry): (&String, &Entry)| {
            let is_leaving = entry.removal == Some(Removal::Due)
                || (entry.removal.is_none() && !desired.users.contains_key(name));
            entry.disabled || is_leaving
        };
        let may_disable =
            policy.level >= DISABLING_LEVEL && record.users.iter().any(may_be_disabled);
        let has_directory = leader.domains.iter().any(|it| it.directory.is_some());
        let actual = actual(ctx, leader, may_disable || has_directory).await?;
        let changes = changes(&desired.users, record, &actual, policy);

        for name in changes.unconfirmed {
            let rule = format!(
                "the key has returned with another password, so it may be somebody else's; for the \
                 same person, run `kubectl xmpp user enable {name}`, and for another one, \
                 `kubectl xmpp user remove {name}`",
                name = word(&name)
            );
            desired.problems.insert(name, rule);
        }

        record.users.extend(changes.before);
        for name in &changes.stale {
            record.users.remove(name);
        }
        if record.users != self.stored {
            run.reconciler.write_users(ctx, record).await?;
        }

        let mut progress = Progress {
            record,
            changed: BTreeMap::new(),
            problems: &mut desired.problems,
        };
        let result = progress.make(ctx, &leader.name, changes.now).await;
        self.left = changes.left + waiting;
        run.is_unfinished = self.left > 0 || !progress.problems.is_empty();

        // Successful changes are recorded and reported even if a later one failed.
        for (reason, users) in &progress.changed {
            run.events.push(event(reason, users));
            run.changed = true;
        }
        if run.changed {
            run.reconciler.write_users(ctx, record).await?;
        }
        result
    }

    fn report(self, ctx: &ReconcileContext<'_>, state: State<'_>, results: &mut Results) {
        let cluster = ctx.cluster;
        let desired = &self.desired;
        let sources = cluster.spec.user_sources();
        let failed = |Problem { reason, message }| UsersState::Faulty { reason, message };
        let unusable = desired.unusable.first().map(|(_, it)| failed(it.clone()));
        results
            .held_back
            .extend(self.record.iter().flat_map(Record::held_back));

        results.users = match (self.record, state) {
            (_, State::Failed(problem)) => failed(problem),
            _ if desired.unusable.len() == sources.len() => unusable.unwrap_or_default(),
            (Err(message), _) => failed(Problem::new("RecordUnreadable", message)),
            (_, State::NoLeader) => UsersState::NoQuorum,
            (Ok(record), _) => match unusable.or_else(|| faulty(cluster, &desired.problems)) {
                Some(faulty) => faulty,
                None if self.left > 0 => UsersState::Changing { left: self.left },
                None => UsersState::Settled {
                    secret: Vec::from_iter(sources.iter().map(|it| it.secret)).join(", "),
                    count: desired.users.len(),
                    spared: spared(&record, &cluster.spec),
                },
            },
        };
    }
}

/// Keeps the users as they are whose Secret cannot be used.
fn keep_unusable(desired: &mut DesiredUsers, record: &Record) {
    for name in record.users.keys() {
        if desired
            .unusable
            .iter()
            .any(|(domain, _)| domain.as_deref() == domain_of(name))
        {
            desired.users.entry(name.clone()).or_default();
        }
    }
}

/// Postpones the users whose domain the cluster does not have yet, and returns their number.
fn wait_for_domains(desired: &mut DesiredUsers, leader: &NodeStatus) -> usize {
    let is_missing = |domain: &str| !leader.domains.iter().any(|it| it.name == domain);
    let users = desired.users.iter_mut();
    let waiting = users.filter(|(name, _)| domain_of(name).is_some_and(is_missing));
    waiting.filter_map(|(_, password)| password.take()).count()
}

/// The progress of one reconciliation with the cluster's users.
struct Progress<'a> {
    /// The operator's record of users, with each change that the leader has made.
    record: &'a mut Record,
    /// Names of the changed users, by the reason of the event that reports them.
    changed: BTreeMap<&'static str, Vec<String>>,
    /// Users that could not be changed, each with the rule that its entry breaks.
    problems: &'a mut BTreeMap<String, String>,
}

impl Progress<'_> {
    /// Asks the leader for each change, until a request fails for a reason that concerns the whole
    /// cluster.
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
                    self.problems.insert(change.name, error.to_string());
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

/// *Reads.* The users of the cluster; the disabled ones only if `needed` is set.
async fn actual(ctx: &ReconcileContext<'_>, leader: &NodeStatus, needed: bool) -> Result<Actual> {
    let users = ctx.request(&leader.name, call::ListUsers {}).await?;
    let pending = ctx.pending_erasures(leader).await?.into_iter();
    let pending = pending.filter_map(|target| match target {
        ErasureTarget::User { name } => Some(name),
        _ => None,
    });
    let mut actual = Actual {
        users: users.into_iter().map(|user| user.name).collect(),
        pending: pending.collect(),
        ..Actual::default()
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
            if user.disabled_reasons.contains(&DisabledReason::Directory) {
                actual.departed.insert(user.name.clone());
            }
            actual.disabled.insert(user.name);
        }
        next = page.next.map(Some);
    }
    Ok(actual)
}

/// An event that names some of the changed users. The first one is its subject, so that later
/// events of the same reason stay apart.
fn event(reason: &str, users: &[String]) -> NewEvent {
    NewEvent {
        warning: false,
        reason: reason.to_owned(),
        subject: users.first().cloned().unwrap_or_default(),
        note: format!("users: {}", some_of(users.iter().cloned(), users.len())),
    }
}

/// Names the first faulty user, if there is one, and counts the others.
fn faulty(cluster: &Cluster, problems: &BTreeMap<String, String>) -> Option<UsersState> {
    let (name, rule) = problems.iter().next()?;
    let more = match problems.len() {
        1 => String::new(),
        more => format!(" (and {} more)", more - 1),
    };
    let sources = cluster.spec.user_sources();
    let source = sources.iter().find(|it| it.domain == domain_of(name))?;
    let key = name.split('@').next()?;
    Some(UsersState::Faulty {
        reason: UsersState::USER_FAULTY,
        message: format!(
            "{}: Secret {}: {key}: {rule}{more}; that user is unchanged",
            source.field, source.secret,
        ),
    })
}

/// Whether an error concerns the user alone, and not the whole cluster: such a message begins with
/// the name of the field.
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
