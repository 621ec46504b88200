//! The searches on a connection: for one user, and for all.
//!
//! Referrals are not followed: Active Directory adds some to each search from the top of a domain.
//!
//! Bounds: a listing comes in pages (RFC 2696), and has [`MAX_ENTRIES`] entries.

mod closed;
mod groups;
mod ids;
mod password_age;
mod trial;
mod unusable;

use std::collections::BTreeMap;
use std::time::Duration;

use ldap3::adapters::{Adapter, EntriesOnly, PagedResults};
use ldap3::{LdapError, Scope, SearchEntry};
use tokio::sync::OnceCell;
use xmpp_core::scram::Password;
use xmpp_node_api::admin::DirectoryFault;

use self::groups::Groups;
pub(in crate::auth::directory) use self::ids::{Entry, is_chosen_id};
use self::unusable::Unusable;
use super::{Ldap, faults};
use crate::auth::directory::{Person, SharedGroup};

const MAX_ENTRIES: usize = 1_000_000;
/// The usual limit of OpenLDAP.
const PAGE_ENTRIES: i32 = 500;
/// The most entries that are read for one name.
const MAX_MATCHES: usize = 1000;

/// A connection that is bound as the account that searches.
pub(in crate::auth::directory) struct Session<'a> {
    pub(super) ldap: &'a Ldap,
    pub(super) url: &'a str,
    pub(super) handle: ldap3::Ldap,
    /// How long the server may pause in an answer.
    pub(super) timeout: Duration,
    /// The result of [`Self::active_directory`].
    pub(super) domain: OnceCell<Option<String>>,
}

/// Who has a name.
pub(in crate::auth::directory) enum Found {
    /// One person, with its DN.
    One(String, Person),
    /// Nobody who may log in.
    Nobody,
    Unclear(&'static str),
}

impl Session<'_> {
    pub(in crate::auth::directory) async fn find(
        &self,
        local: &str,
    ) -> Result<Found, DirectoryFault> {
        let mut entries = Vec::new();
        self.users(&self.ldap.users.for_name(local), MAX_MATCHES, |entry| {
            entries.push(entry)
        })
        .await?;
        // Servers ignore spaces and accents, and an entry may have several values. Only its one
        // name counts.
        entries.retain(|entry| {
            self.name(entry).as_deref() == Some(local) && !closed::is_closed(entry)
        });
        let entry = match &entries[..] {
            [] => return Ok(Found::Nobody),
            [only] => only,
            _ => {
                return Ok(Found::Unclear(
                    "several entries have this name in the LDAP directory",
                ));
            }
        };
        let Some(subject) = self.subject(entry) else {
            return Ok(Found::Unclear(
                "the user's entry lacks the attribute set in id_attribute",
            ));
        };
        let groups = self.groups_of(entry, self.uid(entry, local)).await?;
        if !groups.may_log_in {
            return Ok(Found::Nobody);
        }
        Ok(Found::One(
            entry.dn.clone(),
            Person {
                local: local.to_owned(),
                aliases: ids::aliases(entry, &subject),
                modified: ids::modified(entry),
                password_changed: password_age::changed(entry),
                display_name: shown(entry).to_owned(),
                subject,
                groups: groups.shared.map(SharedGroup::select),
            },
        ))
    }

    /// Binds as a user.
    pub(super) async fn accepts(
        &mut self,
        dn: &str,
        password: &Password,
    ) -> Result<bool, DirectoryFault> {
        // Without either, the bind would be anonymous, and succeed (RFC 4513, 5.1).
        if dn.is_empty() || password.expose().is_empty() {
            return Ok(false);
        }
        let limit = self.timeout;
        match self
            .handle
            .with_timeout(limit)
            .simple_bind(dn, password.expose())
            .await
            .and_then(ldap3::LdapResult::success)
        {
            Ok(_) => Ok(true),
            // Servers refuse a wrong password, and a locked or expired account, with these codes.
            Err(LdapError::LdapResult { result })
                if matches!(result.rc, 19 | 32 | 48 | 49 | 50 | 53) =>
            {
                Ok(false)
            }
            Err(error) => Err(faults::of(self.url, "ldap.base", &error)),
        }
    }

    /// All who may log in, by their localparts, and descriptions of the entries that cannot get a
    /// JID.
    pub(in crate::auth::directory) async fn everybody(
        &self,
    ) -> Result<(BTreeMap<String, Person>, Vec<String>), DirectoryFault> {
        let settings = &self.ldap.settings;
        let login = self.groups(settings.login_groups.as_deref()).await?;
        let shared = self.groups(settings.shared_groups.as_deref()).await?;
        let mut all = BTreeMap::new();
        let mut unusable = Unusable::default();
        let add = |entry: SearchEntry| {
            if let Some(local) = self.admitted(&entry, login.as_ref(), &mut unusable)
                && let Some(subject) = self.subject(&entry)
            {
                let groups = shared.as_ref().map(|it| {
                    let own = it.of(&entry, self.uid(&entry, &local));
                    SharedGroup::select(own.into_iter().cloned())
                });
                all.insert(
                    local.clone(),
                    Person {
                        local,
                        aliases: ids::aliases(&entry, &subject),
                        modified: ids::modified(&entry),
                        password_changed: password_age::changed(&entry),
                        display_name: shown(&entry).to_owned(),
                        subject,
                        groups,
                    },
                );
            }
        };
        self.users(&self.ldap.users.for_all(), MAX_ENTRIES, add)
            .await?;
        Ok((all, unusable.lines()))
    }

    /// The localpart of a listed entry, if it has one, is not closed, and is in the login groups.
    fn admitted(
        &self,
        entry: &SearchEntry,
        login: Option<&Groups>,
        unusable: &mut Unusable,
    ) -> Option<String> {
        if closed::is_closed(entry) {
            return None;
        }
        let local = self.name(entry);
        let names = values(entry, &self.ldap.users.attribute);
        let uid = self.uid(entry, local.as_deref().unwrap_or_default());
        let is_member = login.is_none_or(|it| !it.of(entry, uid).is_empty());
        unusable.note(&entry.dn, names, local.as_deref(), is_member);
        local.filter(|_| is_member)
    }

    fn name(&self, entry: &SearchEntry) -> Option<String> {
        self.ldap
            .users
            .name(&entry.dn, values(entry, &self.ldap.users.attribute))
    }

    /// What `memberUid` has for an entry, with its capitals. The name for log-ins may be of another
    /// attribute, and be another person's `uid`.
    fn uid<'a>(&self, entry: &'a SearchEntry, local: &'a str) -> &'a str {
        let uids = values(entry, "uid");
        let names = values(entry, &self.ldap.users.attribute);
        let spelled = |all: &'a [String]| all.iter().find(|it| it.to_lowercase() == local);
        spelled(uids)
            .or_else(|| uids.first())
            .or_else(|| spelled(names))
            .map_or(local, String::as_str)
    }

    async fn users(
        &self,
        filter: &str,
        max: usize,
        each: impl FnMut(SearchEntry),
    ) -> Result<(), DirectoryFault> {
        let settings = &self.ldap.settings;
        let mut attributes = vec![
            self.ldap.users.attribute.clone(),
            "displayName".to_owned(),
            ids::MODIFIED.to_owned(),
            "cn".to_owned(),
        ];
        attributes.extend(
            ids::ATTRIBUTES
                .into_iter()
                .chain(closed::attributes())
                .chain(groups::ATTRIBUTES)
                .chain(password_age::ATTRIBUTES)
                .map(str::to_owned),
        );
        let is_new = |it: &String| {
            !attributes
                .iter()
                .any(|known| known.eq_ignore_ascii_case(it))
        };
        let id_attribute = settings.id_attribute.clone().filter(is_new);
        attributes.extend(id_attribute);
        if !self.ldap.users.attribute.eq_ignore_ascii_case("uid") {
            attributes.push("uid".to_owned());
        }
        let done = self
            .search(&settings.base, filter, attributes, max, each)
            .await;
        done.map_err(|error| faults::of(self.url, "ldap.base", &error))
    }

    async fn search(
        &self,
        base: &str,
        filter: &str,
        attributes: Vec<String>,
        max: usize,
        mut each: impl FnMut(SearchEntry),
    ) -> Result<(), LdapError> {
        let adapters: Vec<Box<dyn Adapter<'static, String, Vec<String>>>> = vec![
            Box::new(EntriesOnly::new()),
            Box::new(PagedResults::new(PAGE_ENTRIES)),
        ];
        let mut handle = self.handle.clone();
        let mut entries = handle
            .with_timeout(self.timeout)
            .streaming_search_with(adapters, base, Scope::Subtree, filter, attributes)
            .await?;
        for _ in 0..max {
            match entries.next().await? {
                Some(entry) => each(SearchEntry::construct(entry)),
                None => return entries.finish().await.success().map(drop),
            }
        }
        entries.finish().await;
        Ok(())
    }
}

/// The name of the attribute may have a range, as in `member;range=0-1499`.
fn values<'a>(entry: &'a SearchEntry, attribute: &str) -> &'a [String] {
    let is_it = |name: &str| {
        name.split(";range=")
            .next()
            .is_some_and(|it| it.eq_ignore_ascii_case(attribute))
    };
    entry
        .attrs
        .iter()
        .find(|(name, values)| is_it(name) && !values.is_empty())
        .map_or(&[], |(_, values)| values)
}

fn shown(user: &SearchEntry) -> &str {
    values(user, "displayName")
        .iter()
        .chain(values(user, "cn"))
        .next()
        .map_or("", String::as_str)
}
