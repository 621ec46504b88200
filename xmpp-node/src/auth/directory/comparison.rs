//! One comparison of the users with an LDAP server.
//!
//! A listing only proposes changes. Each is confirmed by a search for that one name, so an old
//! listing disables nobody. If many users are missing at once, the server may be a replica that is
//! still being filled: then only those whose entries are closed are disabled, and nothing else
//! changes for [`MISSING_GRACE_PERIOD`].

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::{StreamExt as _, stream};
use parking_lot::Mutex;
use tokio::task::coop::consume_budget;
use tokio::time::Instant;
use xmpp_base::system::{self, HashMap};
use xmpp_core::modules::accounts::Account;
use xmpp_core::modules::accounts::local_accounts::Mark;
use xmpp_node_api::admin::DirectoryFault;

use super::conflicts::Applicant;
use super::identity::{former_name, has_id, id_of};
use super::ldap::{Entry, Found, Session};
use super::users::{Departure, UpdateError, Users};
use super::{Directory, Person, fault};

/// The names that are changed at the same time.
const CONCURRENCY: usize = 8;
/// How long many users must be missing before they count as having left.
const MISSING_GRACE_PERIOD: Duration = Duration::from_mins(30);

/// What the leader remembers while a listing lacks many users.
#[derive(Default)]
pub(super) struct SuspectListing {
    since: Option<Instant>,
    /// When the leader last searched for closed entries among the missing users.
    searched: Option<Instant>,
}

struct Comparison<'a> {
    directory: &'a Directory,
    session: &'a Session<'a>,
    users: &'a Users<'a>,
    /// The listed persons who can have the accounts with their names.
    accepted: BTreeMap<String, Applicant>,
    /// The listed persons who cannot have the accounts with their names.
    refused: BTreeMap<String, Applicant>,
    /// The accounts whose owners are listed under other names.
    renamed: BTreeSet<String>,
}

/// Returns some of what could not be done.
pub(super) async fn compare(
    directory: &Directory,
    session: Session<'_>,
    users: &Users<'_>,
    suspect_listing: &Mutex<SuspectListing>,
) -> Result<Vec<String>, DirectoryFault> {
    let started = Instant::now();
    let (listed, unusable) = session.everybody().await?;
    let accounts = users.accounts().await;
    let mut comparison = Comparison {
        directory,
        session: &session,
        users,
        accepted: BTreeMap::new(),
        refused: BTreeMap::new(),
        renamed: BTreeSet::new(),
    };
    comparison.sort(&listed, &accounts).await;
    directory.conflicts.forget_before(started);
    comparison
        .check_completeness(&accounts, suspect_listing)
        .await?;

    let names: BTreeSet<String> = accounts.into_keys().chain(listed.into_keys()).collect();
    let comparison = &comparison;
    let each = stream::iter(names).map(|name| async move {
        let problem = comparison.update(&name).await?;
        Ok::<_, DirectoryFault>(problem.map(|it| format!("{name}: {it}")))
    });
    let mut each = each.buffer_unordered(CONCURRENCY);
    let mut skipped = Vec::new();
    while let Some(outcome) = each.next().await {
        let has_capacity = skipped.len() < 10;
        skipped.extend(outcome?.filter(|_| has_capacity));
    }
    skipped.extend(unusable);
    skipped.truncate(10);
    Ok(skipped)
}

impl Comparison<'_> {
    /// Finds and reports the conflicts.
    async fn sort(
        &mut self,
        listed: &BTreeMap<String, Person>,
        accounts: &BTreeMap<String, Account>,
    ) {
        let conflicts = &self.directory.conflicts;
        let users = self.users;
        let mut by_id: HashMap<&str, Vec<(&str, &Account)>> = HashMap::default();
        for (name, account) in accounts {
            if let Some(id) = id_of(account) {
                by_id.entry(id).or_default().push((name, account));
            }
        }
        let names_by_id: HashMap<&str, &str> = by_id
            .iter()
            .filter_map(|(id, candidates)| Some((*id, former_name(candidates)?)))
            .collect();

        for (name, person) in listed {
            let former_name = person
                .ids()
                .filter_map(|id| names_by_id.get(id).copied())
                .find(|it| !listed.get(*it).is_some_and(|it| person.has(&it.subject)))
                .map(str::to_owned);
            let applicant = Applicant {
                person: person.clone(),
                former_name,
            };
            let conflict = conflicts.note(&users.applied.router(), users.domain, &applicant);
            if conflict.is_some() {
                self.renamed.extend(applicant.former_name.clone());
                self.refused.insert(name.clone(), applicant);
            } else {
                self.accepted.insert(name.clone(), applicant);
            }
            consume_budget().await;
        }
    }

    /// Fails if the listing may be incomplete.
    async fn check_completeness(
        &self,
        accounts: &BTreeMap<String, Account>,
        suspect_listing: &Mutex<SuspectListing>,
    ) -> Result<(), DirectoryFault> {
        let mut enabled = 0_usize;
        let mut missing = Vec::new();
        for (name, account) in accounts {
            if account.subject.is_some() && account.disabled.is_none() {
                enabled += 1;
                missing.extend((!self.accepted.contains_key(name)).then_some(name));
            }
        }
        let is_empty = self.accepted.is_empty() && self.refused.is_empty();
        let mut count = missing.len();
        let tolerated = (enabled / 5).max(10);
        if (is_empty || count > tolerated) && self.is_search_due(suspect_listing) {
            for name in missing {
                count -= usize::from(self.disable_if_closed(name).await?);
            }
        }
        if is_empty {
            return Err(fault(
                "ldap.filter",
                "the directory returned no users who may log in; as a precaution, the cluster does not disable missing users",
                "check base, filter, login_groups and the read permissions of the bind account",
            ));
        }
        let waited = || {
            suspect_listing
                .lock()
                .since
                .get_or_insert_with(Instant::now)
                .elapsed()
        };
        if count > tolerated && waited() < MISSING_GRACE_PERIOD {
            return Err(fault(
                "ldap.filter",
                format!(
                    "{count} users disappeared from the directory, or changed their names or ids, at the same time; as a precaution, \
                     the cluster waits 30 minutes before it disables them"
                ),
                "check that the server has all entries; if these users were removed on purpose, wait or run `xmpp user disable`; if \
                 their entries were recreated, run `xmpp user link` for them",
            ));
        }
        Ok(())
    }

    /// A failed comparison is repeated early and at other servers, but the searches for all missing
    /// users are not.
    fn is_search_due(&self, suspect_listing: &Mutex<SuspectListing>) -> bool {
        let period = self.directory.kind.sync_period().unwrap_or_default();
        let mut suspect_listing = suspect_listing.lock();
        let is_due = suspect_listing
            .searched
            .is_none_or(|it| it.elapsed() >= period);
        if is_due {
            suspect_listing.searched = Some(Instant::now());
        }
        is_due
    }

    async fn disable_if_closed(&self, name: &str) -> Result<bool, DirectoryFault> {
        let entries = self.session.entries(name).await?;
        let is_closed = !entries.is_empty() && entries.iter().all(|it| it.is_closed);
        Ok(is_closed && self.users.disable(name, Departure::Left).await.is_ok())
    }

    /// Marks a local account whose name the listing lacks. It is disabled first if its entry is
    /// closed, so that a failure repeats both.
    async fn mark(&self, name: &str) -> Result<Result<(), UpdateError>, DirectoryFault> {
        let now = system::now().unix_ms() / 1000;
        let entries = self.session.entries(name).await?;
        if let [only] = &entries[..]
            && only.is_closed
            && let Err(error) = self.users.disable_local(name).await
        {
            return Ok(Err(error));
        }
        let mark = match &entries[..] {
            [] => Mark::Before(now),
            [only] => match only.subject.as_deref().filter(|it| has_id(it)) {
                Some(id) => Mark::Reserved(id.into()),
                None => Mark::Before(now),
            },
            _ => Mark::Local,
        };
        Ok(self.users.mark(name, mark).await)
    }

    /// Returns the problem, if the user cannot be updated.
    async fn update(&self, name: &str) -> Result<Option<String>, DirectoryFault> {
        let users = self.users;
        let accepted = self.accepted.get(name);
        let listed = accepted.or_else(|| self.refused.get(name));
        if listed.is_none() && users.needs_mark(name) {
            return Ok(self.mark(name).await?.err().map(|it| it.to_string()));
        }
        if listed.is_none()
            && let Some(mark) = users.watched_mark(name)
            && let [only] = &self.session.entries(name).await?[..]
            && only.is_closed
            && may_own(only, &mark)
        {
            return Ok(users
                .disable_local(name)
                .await
                .err()
                .map(|it| it.to_string()));
        }
        if let Some(applicant) = accepted
            && let Err(error) = users.revoke_browsers(&applicant.person).await
        {
            return Ok(Some(error.to_string()));
        }
        if !users.differs(name, accepted.map(|it| &it.person)) {
            consume_budget().await;
            return Ok(None);
        }
        let departure = match self.renamed.contains(name) {
            true => Departure::Renamed,
            false => Departure::Left,
        };
        let done = match self.session.find(name).await? {
            Found::Nobody => users.disable(name, departure).await,
            Found::Unclear(reason) => {
                if accepted.is_none() {
                    // If that fails, the next comparison repeats it.
                    let _ = users.disable(name, departure).await;
                }
                return Ok(Some(reason.to_owned()));
            }
            Found::One(_, person) => {
                let applicant = match listed.filter(|it| it.person.subject == person.subject) {
                    Some(known) => Applicant {
                        person,
                        former_name: known.former_name.clone(),
                    },
                    None => self.directory.applicant(users, person).await?,
                };
                match users.admit(&applicant).await {
                    Err(
                        UpdateError::Renamed
                        | UpdateError::AnotherPerson
                        | UpdateError::Unconfirmed,
                    ) => users.disable(name, departure).await,
                    other => other,
                }
            }
        };
        Ok(done.err().map(|it| it.to_string()))
    }
}

/// Whether an entry may belong to the holder of a local account, and not to a later namesake.
fn may_own(entry: &Entry, mark: &Mark) -> bool {
    let id = entry.subject.as_deref().filter(|it| has_id(it));
    match (mark, id) {
        (Mark::Local, _) => false,
        (Mark::Unmarked, _) | (_, None) => true,
        (Mark::Reserved(reserved), Some(id)) => **reserved == *id,
        (Mark::Before(time), Some(_)) => entry.modified.is_some_and(|it| it < *time),
    }
}
