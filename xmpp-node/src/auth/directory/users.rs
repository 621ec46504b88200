//! Brings a user of the replicated state in line with what the directory says. Only what differs is proposed.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::timeout;
use tracing::info;
use xmpp_core::jid::Jid;
use xmpp_core::modules::accounts::{self, Account, DisabledBy};
use xmpp_core::modules::shared_roster::{self, Membership};
use xmpp_core::router::{Command, ConfigureError, Router};
use xmpp_core::stream::Login;

use super::Person;
use crate::replication::applied_state::AppliedState;
use crate::replication::leader_contact::LeaderContact;
use crate::replication::proposals::Proposals;

/// How long the cluster may take for a command.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// The users that are looked at while the router is locked.
const STEP: usize = 256;

/// The maximum number of users in all domains together: `clients.users` if the file sets it, or else what the cluster's size allows.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MaxUsers(pub(crate) Option<u32>);

impl MaxUsers {
    pub(crate) fn get(self, router: &Router) -> u32 {
        self.0.unwrap_or_else(|| router.size().max_users())
    }
}

/// The users of one domain.
pub(crate) struct Users<'a> {
    pub(crate) applied: &'a AppliedState,
    pub(crate) proposals: &'a Proposals,
    pub(crate) contact: &'a LeaderContact,
    pub(crate) max_users: MaxUsers,
    pub(crate) domain: &'a str,
}

/// Why a change was not made.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum UpdateError {
    #[error(
        "this user name is already taken by a different account; an administrator must remove the existing user or set that user's password"
    )]
    AnotherPerson,
    #[error(
        "the cluster has the maximum number of users: raise the expected number of users, or clients.users if it is set"
    )]
    TooManyUsers,
    #[error(
        "a shared group has the maximum of 1000 members, or the shared_roster budget is exhausted"
    )]
    GroupFull,
    #[error("timed out waiting for the cluster to commit the change")]
    Undecided,
}

impl Users<'_> {
    /// The localparts of those who belong to the directory, each with whether it is enabled.
    pub(super) async fn of_directory(&self) -> BTreeMap<String, bool> {
        let (mut all, mut after) = (BTreeMap::new(), String::new());
        loop {
            {
                let router = self.applied.router();
                let step: Vec<_> = router
                    .users_after(&after)
                    .take(STEP)
                    .map(|(jid, _)| jid)
                    .collect();
                let Some(last) = step.last() else { return all };
                after = last.to_string();
                all.extend(step.iter().filter_map(|jid| {
                    let local = jid.as_str().strip_suffix(self.domain)?.strip_suffix('@')?;
                    let account = accounts::account(&router, jid.as_str())
                        .filter(|it| it.subject.is_some())?;
                    Some((local.to_owned(), account.disabled.is_none()))
                }));
            }
            tokio::task::yield_now().await;
        }
    }

    /// Whether the state of a name differs from what the directory lists for it.
    pub(super) fn differs(&self, local: &str, listed: Option<&Person>) -> bool {
        let (account, membership) = self.state(local);
        let has_groups = |it: &Person| self.groups(it).is_some_and(|it| !it.groups.is_empty());
        match (account, listed) {
            // Others are added at their first log-in.
            (None, listed) => listed.is_some_and(has_groups),
            (Some(account), None) => {
                account.subject.is_some()
                    && (account.disabled.is_none() || !membership.groups.is_empty())
            }
            (Some(account), Some(person)) => {
                !is_admitted(&account, person)
                    || self.groups(person).is_some_and(|it| it != membership)
            }
        }
    }

    /// Adds, binds or enables a user, and sets its groups.
    pub(super) async fn admit(&self, person: &Person) -> Result<(), UpdateError> {
        let (user, (account, membership)) = (self.jid(&person.local)?, self.state(&person.local));
        if !account.as_ref().is_some_and(|it| is_admitted(it, person)) {
            let expected = account.and_then(|it| it.subject);
            if expected
                .as_deref()
                .is_some_and(|it| contradict(it, &person.subject))
            {
                return Err(UpdateError::AnotherPerson);
            }
            let subject = person.subject.as_str().into();
            let most = self.max_users.get(&self.applied.router());
            let command = accounts::Command::Admit {
                user: user.clone(),
                expected,
                subject,
                most,
            };
            self.propose(command.into(), UpdateError::TooManyUsers)
                .await?;
            info!(%user, "admitted a user of the directory");
        }
        match self.groups(person).filter(|it| *it != membership) {
            Some(new) => {
                self.propose(
                    shared_roster::Command::Set(user, new).into(),
                    UpdateError::GroupFull,
                )
                .await
            }
            None => Ok(()),
        }
    }

    /// Disables a user that has left the directory, and takes it out of its groups. One that never belonged to it stays as it is.
    pub(super) async fn disable(&self, local: &str) -> Result<(), UpdateError> {
        let (
            Some(Account {
                subject: Some(_),
                disabled,
                ..
            }),
            membership,
        ) = self.state(local)
        else {
            return Ok(());
        };
        let user = self.jid(local)?;
        if disabled.is_none() {
            self.propose(
                accounts::Command::Disable(user.clone(), DisabledBy::Directory).into(),
                UpdateError::Undecided,
            )
            .await?;
            info!(%user, "disabled a user that has left the directory");
        }
        if !membership.groups.is_empty() {
            self.propose(
                shared_roster::Command::Set(user, Membership::default()).into(),
                UpdateError::Undecided,
            )
            .await?;
        }
        Ok(())
    }

    /// The log-in of somebody who was just admitted.
    pub(super) fn login(&self, person: Person) -> Login {
        let (address, router) = (self.address(&person.local), self.applied.router());
        let account = accounts::account(&router, &address)
            .filter(|it| it.subject.as_deref() == Some(&*person.subject));
        match account.zip(router.user(&address)) {
            Some((account, _)) if account.disabled.is_some() => Login::Disabled,
            Some((_, user)) => Login::Proved {
                local: person.local,
                generation: user.generation(),
            },
            None => Login::Unavailable,
        }
    }

    /// The groups of a person that have room for it. The others would be refused again at each comparison.
    fn groups(&self, person: &Person) -> Option<Membership> {
        let (mut wanted, address) = (person.membership.clone()?, self.address(&person.local));
        let router = self.applied.router();
        wanted
            .groups
            .retain(|group| shared_roster::has_room(&router, &address, group));
        Some(if wanted.groups.is_empty() {
            Membership::default()
        } else {
            wanted
        })
    }

    fn state(&self, local: &str) -> (Option<Account>, Membership) {
        let (address, router) = (self.address(local), self.applied.router());
        (
            accounts::account(&router, &address).cloned(),
            shared_roster::membership(&router, &address)
                .cloned()
                .unwrap_or_default(),
        )
    }

    fn address(&self, local: &str) -> String {
        format!("{local}@{}", self.domain)
    }

    fn jid(&self, local: &str) -> Result<Jid, UpdateError> {
        Jid::from_normalized(&self.address(local)).map_err(|_| UpdateError::Undecided)
    }

    async fn propose(&self, command: Command<'_>, if_full: UpdateError) -> Result<(), UpdateError> {
        let (proposals, applied) = (self.proposals, self.applied);
        let decision = proposals.propose_with(&command, |request| applied.expect_decision(request));
        match timeout(self.contact.patience(COMMIT_TIMEOUT), decision).await {
            Ok(Ok(Ok(()))) => Ok(()),
            Ok(Ok(Err(ConfigureError::Full))) => Err(if_full),
            _ => Err(UpdateError::Undecided),
        }
    }
}

fn is_admitted(account: &Account, person: &Person) -> bool {
    account.subject.as_deref() == Some(&*person.subject)
        && account.disabled != Some(DisabledBy::Directory)
}

/// Whether two subjects are different persons. After a change of the directory, its users take their names over.
fn contradict(one: &str, other: &str) -> bool {
    one != other && one.split(' ').next() == other.split(' ').next()
}
