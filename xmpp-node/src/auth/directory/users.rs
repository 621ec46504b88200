//! Brings a user of the replicated state in line with what the directory says. Only what differs is
//! proposed.

use std::collections::BTreeMap;
use std::time::Duration;

use tracing::info;
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::accounts::local_accounts::{self, Mark};
use xmpp_core::modules::accounts::{self, Account, DisabledBy};
use xmpp_core::modules::groups::{claims, flags};
use xmpp_core::modules::shared_roster::{self, Membership, Source};
use xmpp_core::modules::{devices, groups, origins};
use xmpp_core::router::{Command, ConfigureError, Level, Router};
use xmpp_core::stream::Login;
use xmpp_node_api::admin::DirectoryConflictKind;
use xmpp_replication::applied_state::AppliedState;
use xmpp_replication::leader_contact::LeaderContact;
use xmpp_replication::proposals::Proposals;
use xmpp_replication::steps;

use super::Person;
use super::conflicts::Applicant;
use super::groups::{Update, membership};
use super::identity::{former_name, id_of};

/// How long the cluster may take for a command.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// The users that are looked at while the router is locked.
const STEP_USERS: usize = 256;

/// The maximum number of users in all domains together: `clients.users` if the file sets it, or
/// else what the cluster's size allows.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MaxUsers(pub(crate) Option<u32>);

impl MaxUsers {
    pub(crate) fn get(self, router: &Router) -> u32 {
        self.0.unwrap_or_else(|| router.size().max_users())
    }
}

/// The users of one domain.
#[derive(Clone, Copy)]
pub(crate) struct Users<'a> {
    pub(crate) applied: &'a AppliedState,
    pub(crate) proposals: &'a Proposals,
    pub(crate) contact: &'a LeaderContact,
    pub(crate) max_users: MaxUsers,
    pub(crate) domain: &'a str,
    /// The kind of the domain's directory.
    pub(crate) source: Source,
}

/// Why a change was not made.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum UpdateError {
    #[error(
        "this user name is already taken by a different account; ask an administrator to free the name"
    )]
    AnotherPerson,
    #[error("your user name has changed; ask an administrator to rename your account")]
    Renamed,
    #[error(
        "an account with this user name already exists; ask an administrator to confirm that it is yours, or to free the name"
    )]
    Unconfirmed,
    #[error(
        "many apps cannot tell this user name from that of another account; ask an administrator to change one of them"
    )]
    Confusable,
    #[error(
        "a room service still lists a former user with this name; ask an administrator to remove the name from its settings"
    )]
    StillListed,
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

impl From<DirectoryConflictKind> for UpdateError {
    fn from(kind: DirectoryConflictKind) -> Self {
        match kind {
            DirectoryConflictKind::Renamed => Self::Renamed,
            DirectoryConflictKind::Reused => Self::AnotherPerson,
            DirectoryConflictKind::Unconfirmed => Self::Unconfirmed,
        }
    }
}

/// Why the directory no longer has an account's owner under its name.
#[derive(Debug, Clone, Copy)]
pub(super) enum Departure {
    Left,
    Renamed,
}

impl Users<'_> {
    /// All accounts, by their localparts.
    pub(super) async fn accounts(&self) -> BTreeMap<String, Account> {
        let mut all = BTreeMap::new();
        self.visit(|local, account| {
            all.insert(local.to_owned(), account.clone());
        })
        .await;
        all
    }

    /// The localpart of an account that has one of the person's ids, unless the account with the
    /// person's name has one.
    pub(super) async fn other_account_of(&self, person: &Person) -> Option<String> {
        let own = self.subject(&person.local);
        if person.ids().next().is_none() || own.is_some_and(|it| person.has(&it)) {
            return None;
        }

        let mut found = Vec::new();
        self.visit(|local, account| {
            if id_of(account).is_some_and(|it| person.has(it)) {
                found.push((local.to_owned(), account.clone()));
            }
        })
        .await;

        let found: Vec<_> = found.iter().map(|(name, it)| (name.as_str(), it)).collect();
        former_name(&found).map(str::to_owned)
    }

    /// Passes the localpart and the account of each user who is not anonymous.
    pub(super) async fn visit(&self, mut each: impl FnMut(&str, &Account)) {
        let mut after = String::new();
        loop {
            {
                let router = self.applied.router();
                let step: Vec<_> = router.users_after(&after).take(STEP_USERS).collect();
                let Some((last, _)) = step.last() else { return };
                after = last.to_string();
                for (jid, _) in step.iter().filter(|(_, user)| !user.is_temporary()) {
                    let local = jid.as_str().strip_suffix(self.domain);
                    if let Some(local) = local.and_then(|it| it.strip_suffix('@'))
                        && let Some(account) = accounts::account(&router, jid.as_str())
                    {
                        each(local, account);
                    }
                }
            }
            tokio::task::yield_now().await;
        }
    }

    pub(super) fn subject(&self, local: &str) -> Option<Box<str>> {
        self.account(local)?.subject
    }

    /// Whether the user is disabled for a reason that the directory cannot lift.
    pub(super) fn is_disabled_here(&self, local: &str) -> bool {
        let disabled = self.account(local).and_then(|it| it.disabled);
        disabled.is_some_and(|it| it != DisabledBy::Directory)
    }

    /// Whether this is a local account that the next person with its name would take over.
    pub(super) fn needs_mark(&self, local: &str) -> bool {
        let address = self.address(local);
        let router = self.applied.router();
        router.level() >= Level::LOCAL_ACCOUNTS
            && accounts::account(&router, &address).is_some_and(|it| it.subject.is_none())
            && local_accounts::mark(&router, &address) == Some(&Mark::Unmarked)
    }

    /// The mark of a local account that must be disabled if the entry of its owner is closed.
    pub(super) fn watched_mark(&self, local: &str) -> Option<Mark> {
        let account = self.account(local)?;
        // Lower levels do not record that an administrator has enabled the account again.
        let is_watched = self.level() >= Level::DISABLED_REASONS
            && account.subject.is_none()
            && !*account.is_exempt
            && self.lacks_departure(&account)
            && matches!(*account.mark, Mark::Reserved(_) | Mark::Before(_));
        is_watched.then(|| (*account.mark).clone())
    }

    /// Whether disabling an account for the directory would change it.
    fn lacks_departure(&self, account: &Account) -> bool {
        match self.level() >= Level::DISABLED_REASONS {
            true => !account.is_disabled_by(DisabledBy::Directory),
            false => account.disabled.is_none(),
        }
    }

    fn level(&self) -> Level {
        self.applied.router().level()
    }

    /// Marks an account that [needs it](Self::needs_mark).
    pub(super) async fn mark(&self, local: &str, mark: Mark) -> Result<(), UpdateError> {
        if !self.needs_mark(local) {
            return Ok(());
        }
        let command = local_accounts::Command::Mark(self.jid(local)?, mark);
        self.propose(command.into(), UpdateError::Undecided).await
    }

    /// Whether the state of a name differs from what the directory lists for it.
    pub(super) fn differs(&self, local: &str, listed: Option<&Person>) -> bool {
        let Ok(user) = self.jid(local) else {
            return false;
        };

        match (self.account(local), listed) {
            // A person without groups is added at the first log-in.
            (None, listed) => listed.is_some_and(|it| it.has_groups(&self.applied.router(), &user)),
            (Some(account), None) => {
                account.subject.is_some()
                    && (self.lacks_departure(&account) || self.update(&user, None).is_some())
            }
            (Some(account), Some(person)) => {
                !is_admitted(&account, person) || self.update(&user, listed).is_some()
            }
        }
    }

    /// Adds, links or enables a user, and sets its groups.
    pub(super) async fn admit(&self, applicant: &Applicant) -> Result<(), UpdateError> {
        let person = &applicant.person;
        // The command fails if the subject changes after this point.
        let user = self.jid(&person.local)?;
        let account = self.account(&person.local);
        let conflict = applicant.conflict(&self.applied.router(), self.domain);
        if let Some(conflict) = conflict {
            return Err(conflict.kind.into());
        }
        if account.is_none() && is_still_listed(&self.applied.router(), &user) {
            return Err(UpdateError::StillListed);
        }

        if !account.as_ref().is_some_and(|it| is_admitted(it, person)) {
            match account.and_then(|it| it.subject) {
                Some(expected)
                    if person.was_known_as(&expected)
                        && self.level() >= Level::ACCOUNT_HANDOVER =>
                {
                    let command = accounts::Command::Reidentify {
                        user: user.clone(),
                        expected,
                        subject: person.subject.as_str().into(),
                    };
                    self.propose(command.into(), UpdateError::Undecided).await?;
                }
                expected => self.link(&person.local, expected, &person.subject).await?,
            }
            info!(%user, "admitted a user of the directory");
        }
        self.set_groups(&user, Some(person)).await
    }

    /// Adds a user, or replaces the subject `expected`. Enables the user if the directory has
    /// disabled it.
    pub(super) async fn link(
        &self,
        local: &str,
        expected: Option<Box<str>>,
        subject: &str,
    ) -> Result<(), UpdateError> {
        let max_users = self.max_users.get(&self.applied.router());
        let command = accounts::Command::Admit {
            user: self.jid(local)?,
            expected,
            subject: subject.into(),
            max_users,
        };
        self.propose(command.into(), UpdateError::TooManyUsers)
            .await
    }

    /// Disables a user that has left the directory, and takes it out of the directory's groups. One
    /// that never belonged to it stays as it is.
    pub(super) async fn disable(
        &self,
        local: &str,
        departure: Departure,
    ) -> Result<(), UpdateError> {
        let Some(account) = self.account(local).filter(|it| it.subject.is_some()) else {
            return Ok(());
        };

        let user = self.jid(local)?;
        if self.lacks_departure(&account) {
            self.propose(
                accounts::Command::Disable(user.clone(), DisabledBy::Directory).into(),
                UpdateError::Undecided,
            )
            .await?;
            match departure {
                Departure::Left => info!(%user, "disabled a user that has left the directory"),
                Departure::Renamed => {
                    info!(%user, "disabled a user that was renamed in the directory")
                }
            }
        }
        self.set_groups(&user, None).await
    }

    /// Disables a local account whose entry was closed before it could be linked.
    pub(super) async fn disable_local(&self, local: &str) -> Result<(), UpdateError> {
        let user = self.jid(local)?;
        let command = accounts::Command::Disable(user.clone(), DisabledBy::Directory);
        self.propose(command.into(), UpdateError::Undecided).await?;
        info!(%user, "disabled a local user whose directory entry is closed");
        Ok(())
    }

    /// Revokes the browsers that have logged in with an earlier password.
    pub(super) async fn revoke_browsers(&self, person: &Person) -> Result<(), UpdateError> {
        // A time in the future would end each new login again.
        let changed = person.password_changed.map(|it| it.saturating_mul(1000));
        let Some(changed) = changed.filter(|it| *it <= self.applied.now()) else {
            return Ok(());
        };

        let user = self.address(&person.local);
        let browsers = devices::browsers_before(&self.applied.router(), &user, changed);
        for id in browsers {
            let command = devices::Command::Revoke(self.jid(&person.local)?, id);
            self.propose(command.into(), UpdateError::Undecided).await?;
            info!(%user, "revoked a browser after a password change in the directory");
        }
        Ok(())
    }

    /// Whether a user is in a group because this directory has said so.
    pub(super) fn has_directory_groups(&self, local: &str) -> bool {
        let held = shared_roster::grants(&self.applied.router(), &self.address(local));
        held.values().any(|it| it.contains(&self.source))
    }

    /// Records where the logins through an app have the groups claim. If that fails, the next login
    /// repeats it.
    pub(super) async fn note_claim(&self, app: claims::App, delivery: claims::Delivery) {
        let is_due = self.level() >= Level::GROUP_CLAIMS
            && claims::is_news(&self.applied.router(), &app, delivery);
        if is_due {
            let command = groups::Command::NoteClaim(app, delivery);
            let _ = self.propose(command.into(), UpdateError::Undecided).await;
        }
    }

    /// Records that the issuer sends a flag. If that fails, the next login repeats it.
    pub(super) async fn note_flag(&self, flag: flags::Flag) {
        if self.level() >= Level::ISSUER_FLAGS && !flags::is_sent(&self.applied.router(), &flag) {
            let command = groups::Command::NoteFlag(flag);
            let _ = self.propose(command.into(), UpdateError::Undecided).await;
        }
    }

    /// The log-in of somebody who was just admitted.
    pub(super) fn login(&self, person: Person) -> Login {
        let address = self.address(&person.local);
        let router = self.applied.router();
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

    /// Without a `person`, the user has left the directory.
    fn update(&self, user: &Jid, person: Option<&Person>) -> Option<Update> {
        let router = self.applied.router();
        match person {
            Some(person) => person.update(&router, user, self.source),
            None => Update::of_departure(&router, user, self.source),
        }
    }

    async fn set_groups(&self, user: &Jid, person: Option<&Person>) -> Result<(), UpdateError> {
        if let Some(Update::Replace(new)) = self.update(user, person) {
            self.replace_groups(user, new).await?;
        }

        // The level may have risen meanwhile.
        match self.update(user, person) {
            Some(Update::Sync(it)) => self.propose(it.into(), UpdateError::GroupFull).await,
            Some(Update::Replace(_)) | None => Ok(()),
        }
    }

    async fn replace_groups(&self, user: &Jid, new: Membership) -> Result<(), UpdateError> {
        let old = membership(&self.applied.router(), user);
        let command = shared_roster::Command::Set(user.clone(), new.clone());
        self.propose(command.into(), UpdateError::GroupFull).await?;
        if self.level() < Level::GROUP_SOURCES {
            return Ok(());
        }

        // If the level rose first, the command counted as an administrator's, and the directory
        // could never end these memberships.
        for group in new.groups {
            if !old.groups.contains(&group) {
                let command = groups::Command::Revoke {
                    user: user.clone(),
                    group,
                    sources: [Source::Hand].into(),
                };
                self.propose(command.into(), UpdateError::Undecided).await?;
            }
        }
        Ok(())
    }

    fn account(&self, local: &str) -> Option<Account> {
        accounts::account(&self.applied.router(), &self.address(local)).cloned()
    }

    fn address(&self, local: &str) -> String {
        format!("{local}@{}", self.domain)
    }

    fn jid(&self, local: &str) -> Result<Jid, UpdateError> {
        Jid::from_normalized(&self.address(local)).map_err(|_| UpdateError::Undecided)
    }

    async fn propose(&self, command: Command<'_>, if_full: UpdateError) -> Result<(), UpdateError> {
        let (_, decision) = steps::propose(self.proposals, self.applied, &command);
        match steps::decision(decision, self.contact.scaled_timeout(COMMIT_TIMEOUT)).await {
            Some(Ok(())) => Ok(()),
            Some(Err(ConfigureError::Full)) => Err(if_full),
            Some(Err(ConfigureError::Confusable)) => Err(UpdateError::Confusable),
            _ => Err(UpdateError::Undecided),
        }
    }
}

/// Whether a room service lists the name of a removed user, as it does after the operator has
/// applied a manifest that still has the name.
fn is_still_listed(router: &Router, user: &Jid) -> bool {
    let mut listed = router.room_services().flat_map(|it| {
        it.owners
            .iter()
            .chain(&it.creators)
            .chain(&it.policy.senders)
    });
    listed.any(|it| it == user.as_str())
        && BareJid::of(user.as_str()).is_some_and(|it| origins::is_freed(router, it))
}

fn is_admitted(account: &Account, person: &Person) -> bool {
    account.subject.as_deref() == Some(&*person.subject)
        && !account.is_disabled_by(DisabledBy::Directory)
}
