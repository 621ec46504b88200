//! The conflicts between accounts and the directory that this node has seen at logins and
//! synchronizations.
//!
//! Each is evaluated again when the status is read, so it disappears from all nodes as soon as an
//! administrator resolves it.
//!
//! Bounds: [`MAX_CONFLICTS`] for each domain. Further ones are only logged, at most one in
//! [`OVERFLOW_INTERVAL`].

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::warn;
use xmpp_core::modules::accounts::{self, local_accounts};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{DirectoryConflict, DirectoryConflictKind};

use super::Person;
use super::identity::{Match, id_of};

const MAX_CONFLICTS: usize = 100;
/// The time between two log lines about further conflicts.
const OVERFLOW_INTERVAL: Duration = Duration::from_mins(1);

/// A person who asks for the account with the person's name.
#[derive(Debug, Clone)]
pub(super) struct Applicant {
    pub(super) person: Person,
    /// The localpart of another account that has one of the person's ids.
    pub(super) former_name: Option<String>,
}

impl Applicant {
    /// Why the person cannot have the account.
    pub(super) fn conflict(&self, router: &Router, domain: &str) -> Option<DirectoryConflict> {
        let user = format!("{}@{domain}", self.person.local);
        let account = accounts::account(router, &user).zip(local_accounts::mark(router, &user));
        let kind = match account.map(|(account, mark)| self.person.compare(account, mark)) {
            Some(Match::Same) => return None,
            Some(Match::Assumed) | None => None,
            Some(Match::Different) => Some(DirectoryConflictKind::Reused),
            Some(Match::Unknown) => Some(DirectoryConflictKind::Unconfirmed),
        };
        let former = self.former_name.as_ref().map(|it| format!("{it}@{domain}"));
        let is_owned = |address: &String| {
            let id = accounts::account(router, address).and_then(id_of);
            id.is_some_and(|it| self.person.has(it))
        };
        Some(match former.filter(is_owned) {
            Some(former) => DirectoryConflict {
                user: former,
                kind: DirectoryConflictKind::Renamed,
                new_name: Some(user),
            },
            None => DirectoryConflict {
                user,
                kind: kind?,
                new_name: None,
            },
        })
    }
}

/// The refused persons of one domain.
pub(super) struct Conflicts {
    /// How long a conflict is reported after it was last seen. The node does not learn of a fix in
    /// the directory.
    lifetime: Duration,
    /// The refused persons, by their localparts.
    seen: Mutex<BTreeMap<String, (Applicant, Instant)>>,
    /// When a conflict was last logged for which there was no space.
    overflowed: Mutex<Option<Instant>>,
}

impl Conflicts {
    pub(super) fn new(lifetime: Duration) -> Self {
        Self {
            lifetime,
            seen: Mutex::default(),
            overflowed: Mutex::default(),
        }
    }

    /// Records and returns the applicant's conflict, if there is one. Logs it the first time.
    pub(super) fn note(
        &self,
        router: &Router,
        domain: &str,
        applicant: &Applicant,
    ) -> Option<DirectoryConflict> {
        let conflict = applicant.conflict(router, domain)?;
        let mut seen = self.seen.lock();
        let local = &applicant.person.local;
        let known = seen.get(local).map(|(it, _)| it.conflict(router, domain));
        let is_new = if known.is_some() || seen.len() < MAX_CONFLICTS {
            seen.insert(local.clone(), (applicant.clone(), Instant::now()));
            known.flatten().as_ref() != Some(&conflict)
        } else {
            let mut overflowed = self.overflowed.lock();
            let is_due = overflowed.is_none_or(|it| it.elapsed() >= OVERFLOW_INTERVAL);
            if is_due {
                *overflowed = Some(Instant::now());
            }
            is_due
        };
        if is_new {
            warn!(user = conflict.user, %conflict, fix = conflict.fix(), "an account conflicts with the directory");
        }
        Some(conflict)
    }

    /// The person as an applicant, if the person was refused before and the conflict still exists.
    pub(super) fn known(
        &self,
        router: &Router,
        domain: &str,
        person: &Person,
    ) -> Option<Applicant> {
        let seen = self.seen.lock();
        let (known, _) = seen.get(&person.local)?;
        let applicant = Applicant {
            person: person.clone(),
            former_name: known.former_name.clone(),
        };
        let is_same = known.person.subject == person.subject;
        (is_same && applicant.conflict(router, domain).is_some()).then_some(applicant)
    }

    /// Forgets that the owner of an account was seen under other names.
    pub(super) fn forget_renames_of(&self, local: &str) {
        self.seen
            .lock()
            .retain(|_, (it, _)| it.former_name.as_deref() != Some(local));
    }

    pub(super) fn forget_before(&self, time: Instant) {
        self.seen.lock().retain(|_, (_, seen)| *seen >= time);
    }

    /// The conflicts that still exist. Forgets the others.
    pub(super) fn current(&self, router: &Router, domain: &str) -> Vec<DirectoryConflict> {
        let mut all: Vec<DirectoryConflict> = Vec::new();
        self.seen.lock().retain(|_, (applicant, seen)| {
            let is_recent = seen.elapsed() < self.lifetime;
            let conflict = applicant.conflict(router, domain).filter(|_| is_recent);
            let exists = conflict.is_some();
            all.extend(conflict);
            exists
        });
        // Renaming an account also frees its name, so the advice to remove it would be harmful.
        let renamed = all.iter().filter(|it| it.new_name.is_some());
        let renamed: BTreeSet<String> = renamed.map(|it| it.user.clone()).collect();
        all.retain(|it| it.new_name.is_some() || !renamed.contains(&it.user));
        all
    }
}
