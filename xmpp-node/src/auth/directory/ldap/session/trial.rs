//! Tries the settings at one server.

use std::collections::HashMap;

use ldap3::SearchEntry;
use xmpp_node_api::admin::{DirectoryFault, LdapTls};
use xmpp_rules::limits::MAX_GROUP_MEMBERS;

use super::groups::{Groups, MAX_CONDITIONS};
use super::ids::Sample;
use super::unusable::Unusable;
use super::{MAX_MATCHES, Session};
use crate::auth::directory::fault;

/// A trial lists more users than servers usually allow, to find that limit. It ends with a whole
/// page.
const SAMPLE_USERS: usize = 2500;
/// The maximum number of searches for a member of the login groups that is not in the sample.
const MAX_PROBES: usize = 20;

/// What the listed entries show.
#[derive(Default)]
struct EntryStats<'a> {
    entries: usize,
    named: usize,
    identified: usize,
    /// The users who may log in.
    admitted: usize,
    /// The number of admitted users in each shared group.
    sizes: HashMap<&'a str, usize>,
    ids: Sample,
    unusable: Unusable,
}

impl Session<'_> {
    /// What was found, and warnings.
    pub(in crate::auth::directory::ldap) async fn try_out(
        self,
    ) -> Result<(String, Vec<DirectoryFault>), DirectoryFault> {
        let settings = &self.ldap.settings;
        let url = self.url;
        // A wrong base also fails the search for groups, but this search blames the right setting.
        self.users(&self.ldap.users.for_name("-"), MAX_MATCHES, drop)
            .await?;
        let login = self.groups(settings.login_groups.as_deref()).await?;
        let shared = self.groups(settings.shared_groups.as_deref()).await?;
        let mut stats = EntryStats::default();
        let count =
            |entry: SearchEntry| self.count(&mut stats, &entry, login.as_ref(), shared.as_ref());
        let listed = self
            .users(&self.ldap.users.for_all(), SAMPLE_USERS, count)
            .await;
        let is_partial = listed.is_err() || stats.entries == SAMPLE_USERS;
        let mut warnings = match listed {
            Err(fault) if stats.entries == 0 => return Err(fault),
            listed => Vec::from_iter(listed.err().filter(|_| settings.sync_seconds > 0)),
        };
        self.require_users(&stats)?;
        if let Some(login) = login.as_ref().filter(|_| is_partial && stats.admitted == 0) {
            stats.admitted = usize::from(self.finds_member(login).await?);
        }
        let unusable = stats.unusable.lines();
        if stats.admitted == 0 {
            return Err(self.nobody_admitted(login.as_ref(), unusable.first()));
        }
        warnings.extend(stats.ids.warnings(url));
        let fix = "change the names of these entries in the directory, or exclude the entries with the filter";
        warnings.extend(unusable.iter().map(|it| fault("ldap.users", it, fix)));

        let protection = match settings.tls {
            LdapTls::Verified => "",
            LdapTls::Unverified => " (certificate not verified)",
            LdapTls::Off => " (without TLS)",
        };
        let bound = if is_partial { "at least " } else { "" };
        let mut found = vec![format!("{url}{protection}: {bound}{} users", stats.named)];
        found.extend(login.as_ref().map(|it| {
            format!(
                "{bound}{} of them in {} login groups",
                stats.admitted,
                it.count()
            )
        }));
        if let Some(shared) = &shared {
            if is_partial {
                for (name, direct) in shared.sizes() {
                    let size = stats.sizes.entry(name).or_default();
                    *size = direct.max(*size);
                }
            }
            found.push(format!("{} shared groups", stats.sizes.len()));
            warnings.extend(
                stats
                    .sizes
                    .is_empty()
                    .then(|| self.without_members("ldap.shared_groups", shared)),
            );
            let large = stats
                .sizes
                .iter()
                .filter(|(_, size)| **size > MAX_GROUP_MEMBERS)
                .min();
            warnings.extend(large.map(|(name, _)| {
                fault(
                    "ldap.shared_groups",
                    format!("the group {name} has more than {MAX_GROUP_MEMBERS} members"),
                    "exclude the group from the filter",
                )
            }));
        }
        Ok((found.join(", "), warnings))
    }

    fn count<'a>(
        &self,
        stats: &mut EntryStats<'a>,
        entry: &SearchEntry,
        login: Option<&Groups>,
        shared: Option<&'a Groups>,
    ) {
        stats.ids.add(self, entry);
        stats.entries += 1;
        stats.named += usize::from(self.name(entry).is_some());
        stats.identified += usize::from(self.subject(entry).is_some());
        let Some(local) = self.admitted(entry, login, &mut stats.unusable) else {
            return;
        };
        stats.admitted += 1;
        for group in shared
            .iter()
            .flat_map(|it| it.of(entry, self.uid(entry, &local)))
        {
            *stats.sizes.entry(&group.name).or_default() += 1;
        }
    }

    fn require_users(&self, stats: &EntryStats<'_>) -> Result<(), DirectoryFault> {
        let url = self.url;
        let entries = stats.entries;
        if stats.named == 0 {
            let what = format!(
                "{url} has {entries} entries for {} under {}, but none with a valid user name",
                self.ldap.users.for_all(),
                self.ldap.settings.base
            );
            return Err(fault(
                "ldap.filter",
                what,
                "correct the filter or the base, or use a bind account with permission to read users",
            ));
        }
        if stats.identified == 0 {
            return Err(fault(
                "ldap.id_attribute",
                format!("no user at {url} has this attribute"),
                "use entryUUID, or objectGUID for Active Directory",
            ));
        }
        Ok(())
    }

    /// Whether a search for the members of the login groups finds a user.
    async fn finds_member(&self, login: &Groups) -> Result<bool, DirectoryFault> {
        let conditions: Vec<_> = login
            .member_conditions()
            .take(MAX_PROBES * MAX_CONDITIONS)
            .collect();
        for some in conditions.chunks(MAX_CONDITIONS) {
            let filter = format!("(&{}(|{}))", self.ldap.users.for_all(), some.concat());
            let mut is_found = false;
            let visit = |entry: SearchEntry| {
                is_found |= self
                    .admitted(&entry, Some(login), &mut Unusable::default())
                    .is_some()
            };
            let done = self.users(&filter, MAX_MATCHES, visit).await;
            if is_found {
                return Ok(true);
            }
            done?;
        }
        Ok(false)
    }

    fn nobody_admitted(&self, login: Option<&Groups>, unusable: Option<&String>) -> DirectoryFault {
        let mut fault = match login {
            Some(login) => self.without_members("ldap.login_groups", login),
            None => fault(
                "ldap.filter",
                format!("all users at {} are disabled or have expired", self.url),
                "correct the filter or the base",
            ),
        };
        if let Some(problem) = unusable {
            fault.what = format!("{}; {problem}", fault.what);
        }
        fault
    }

    fn without_members(&self, field: &str, groups: &Groups) -> DirectoryFault {
        match groups.count() {
            0 => fault(
                field,
                format!("{} has no matching group", self.url),
                "correct the filter or group_base",
            ),
            count => fault(
                field,
                format!(
                    "none of the {count} matching groups at {} contains an enabled user",
                    self.url
                ),
                "a group must list users under the base in the attribute `member`, `uniqueMember` or `memberUid`; nested groups count only \
                 in Active Directory",
            ),
        }
    }
}
