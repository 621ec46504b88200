//! Group membership: of one user at a login, and of all users for a listing.
//!
//! In Active Directory, a user also belongs to its primary group, and to each group that contains
//! one of its groups. The node follows these links itself, because the server's rule for that
//! (`LDAP_MATCHING_RULE_IN_CHAIN`) is slow in large domains and omits primary groups.
//!
//! Active Directory is detected from the root DSE, so it needs no setting.
//!
//! Bounds: [`MAX_ANCESTORS`] groups of one user are followed, and [`MAX_ENTRIES`] values of an
//! attribute are read.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::fmt::Write as _;

use ldap3::{LdapError, Scope, SearchEntry, ldap_escape};
use xmpp_node_api::admin::DirectoryFault;

use super::{MAX_ENTRIES, Session, ids, values};
use crate::auth::directory::SharedGroup;
use crate::auth::directory::ldap::faults;
use crate::auth::directory::ldap::names::{group_names, member_condition, normal_dn};

/// The attributes of a user from which its primary group follows.
pub(super) const ATTRIBUTES: [&str; 2] = ["objectSid", "primaryGroupID"];

/// What the groups of the settings mean for one user.
pub(super) struct UserGroups {
    pub(super) may_log_in: bool,
    /// `None` without the setting.
    pub(super) shared: Option<Vec<SharedGroup>>,
}

/// The groups that match a filter, and those that are nested in them.
#[derive(Default)]
pub(super) struct Groups {
    matching: Vec<SharedGroup>,
    /// The DNs of all, beginning with those that match. The maps have indexes into it.
    dns: Vec<Vec<String>>,
    by_member: HashMap<Vec<String>, Vec<usize>>,
    by_uid: HashMap<String, Vec<usize>>,
    by_sid: HashMap<Vec<u8>, usize>,
    is_active_directory: bool,
}

impl Groups {
    /// The matching groups to which a user belongs.
    pub(super) fn of(&self, user: &SearchEntry, uid: &str) -> Vec<&SharedGroup> {
        let parents = |dn: &[String]| self.by_member.get(dn).into_iter().flatten().copied();
        let mut found: BTreeSet<usize> = parents(&normal_dn(&user.dn)).collect();
        if self.is_active_directory {
            found.extend(primary_group(user).and_then(|it| self.by_sid.get(&it).copied()));
            let mut pending = Vec::from_iter(found.iter().copied());
            while let Some(group) = pending.pop() {
                pending.extend(parents(&self.dns[group]).filter(|it| found.insert(*it)));
            }
        }
        found.extend(self.by_uid.get(&uid.to_lowercase()).into_iter().flatten());
        let matching = found.into_iter().filter_map(|it| self.matching.get(it));
        matching.collect()
    }

    /// The number of groups that match.
    pub(super) fn count(&self) -> usize {
        self.matching.len()
    }

    /// The number of direct members of each matching group that has any.
    pub(super) fn sizes(&self) -> HashMap<&str, usize> {
        let mut sizes = vec![(0, 0); self.dns.len()];
        for group in self.by_member.values().flatten() {
            sizes[*group].0 += 1;
        }
        for group in self.by_uid.values().flatten() {
            sizes[*group].1 += 1;
        }
        // A group may list each member in both ways.
        let sizes = sizes.into_iter().map(|(dns, uids)| usize::max(dns, uids));
        let named = self.matching.iter().map(|it| it.name.as_str()).zip(sizes);
        named.filter(|(_, size)| *size > 0).collect()
    }

    /// Conditions that find the members of these groups, and perhaps other entries.
    pub(super) fn member_conditions(&self) -> impl Iterator<Item = String> {
        let by_rdn = self.by_member.keys().filter_map(|dn| {
            let (attribute, value) = dn.first()?.split_once('=')?;
            let is_name = attribute.bytes().all(|it| it.is_ascii_alphabetic());
            (is_name && !attribute.is_empty()).then(|| equals(attribute, value))
        });
        let by_rid = self.by_sid.keys().filter_map(|sid| {
            let rid = u32::from_le_bytes(*sid.last_chunk()?);
            Some(format!("(primaryGroupID={rid})"))
        });
        by_rdn
            .chain(self.by_uid.keys().map(|it| equals("uid", it)))
            .chain(by_rid)
    }

    fn add(&mut self, group: &SearchEntry) {
        let at = self.dns.len();
        self.dns.push(normal_dn(&group.dn));
        for dn in values(group, "member")
            .iter()
            .chain(values(group, "uniqueMember"))
        {
            self.by_member.entry(normal_dn(dn)).or_default().push(at);
        }
        for uid in values(group, "memberUid") {
            self.by_uid.entry(uid.to_lowercase()).or_default().push(at);
        }
        self.by_sid.extend(sid(group).map(|it| (it.to_vec(), at)));
    }
}

impl Session<'_> {
    pub(super) async fn groups_of(
        &self,
        user: &SearchEntry,
        uid: &str,
    ) -> Result<UserGroups, DirectoryFault> {
        let settings = &self.ldap.settings;
        let base = self.group_base();
        let mut groups = UserGroups {
            may_log_in: true,
            shared: None,
        };
        if settings.login_groups.is_none() && settings.shared_groups.is_none() {
            return Ok(groups);
        }
        let mut conditions = vec![member_condition(&user.dn, uid)];
        if let Some(domain) = self.active_directory().await? {
            let ancestors = self.ancestors(domain, user).await?;
            conditions.extend(ancestors.iter().map(|it| equals("distinguishedName", it)));
        }
        if let Some(filter) = &settings.login_groups {
            let found = self.groups_with(base, filter, &conditions, &["cn"]).await?;
            groups.may_log_in = !found.is_empty();
        }
        if let Some(filter) = settings
            .shared_groups
            .as_ref()
            .filter(|_| groups.may_log_in)
        {
            let own = self.groups_with(base, filter, &conditions, &["cn"]).await?;
            groups.shared = Some(self.as_listed(filter, own).await?);
        }
        Ok(groups)
    }

    /// These groups as a listing has them. Their names depend on the other groups with the same
    /// `cn`.
    async fn as_listed(
        &self,
        filter: &str,
        mut groups: Vec<SearchEntry>,
    ) -> Result<Vec<SharedGroup>, DirectoryFault> {
        let cns = groups.iter().filter_map(|it| values(it, "cn").first());
        let conditions: Vec<_> = cns.map(|it| equals("cn", it)).collect();
        let mut namesakes = self
            .groups_with(self.group_base(), filter, &conditions, &["cn"])
            .await?;
        namesakes.retain(|it| groups.iter().all(|own| own.dn != it.dn));
        let own = groups.len();
        groups.append(&mut namesakes);
        Ok(described(&groups).into_iter().take(own).collect())
    }

    /// The DNs of all groups that contain a user, directly or not. They may be outside the base for
    /// groups.
    async fn ancestors(
        &self,
        domain: &str,
        user: &SearchEntry,
    ) -> Result<BTreeSet<String>, DirectoryFault> {
        let mut conditions = vec![equals("member", &user.dn)];
        conditions.extend(primary_group(user).map(|it| has_sid(&it)));
        let mut all = BTreeSet::new();
        while !conditions.is_empty() && all.len() < MAX_ANCESTORS {
            let parents = self.groups_with(domain, "", &conditions, &["cn"]).await?;
            let new = parents.iter().filter(|it| all.insert(it.dn.clone()));
            conditions = new.map(|it| equals("member", &it.dn)).collect();
        }
        Ok(all)
    }

    pub(in crate::auth::directory) async fn shared_group_ids(
        &self,
    ) -> Result<BTreeSet<String>, DirectoryFault> {
        let Some(filter) = &self.ldap.settings.shared_groups else {
            return Ok(BTreeSet::new());
        };

        let base = self.group_base();
        let all = self.search_groups(base, filter, &["cn"]).await?;
        Ok(described(&all).into_iter().flat_map(|it| it.ids).collect())
    }

    /// All groups of a setting, with their members.
    pub(super) async fn groups(
        &self,
        filter: Option<&str>,
    ) -> Result<Option<Groups>, DirectoryFault> {
        let Some(filter) = filter else {
            return Ok(None);
        };
        let domain = self.active_directory().await?;
        let mut level = self
            .search_groups(self.group_base(), filter, &WITH_MEMBERS)
            .await?;
        let mut all = Groups {
            matching: described(&level),
            is_active_directory: domain.is_some(),
            ..Groups::default()
        };
        let mut known: HashSet<String> = level.iter().map(|it| it.dn.clone()).collect();
        while !level.is_empty() && known.len() <= MAX_ENTRIES {
            let mut conditions = Vec::new();
            for mut group in level {
                self.read_ranges(&mut group).await?;
                all.add(&group);
                conditions.push(equals("memberOf", &group.dn));
                tokio::task::coop::consume_budget().await;
            }
            let Some(domain) = domain else { break };
            level = self
                .groups_with(domain, "(objectCategory=group)", &conditions, &WITH_MEMBERS)
                .await?;
            level.retain(|it| known.insert(it.dn.clone()));
        }
        Ok(Some(all))
    }

    /// Windows returns at most 1500 values of an attribute, under a name such as
    /// `member;range=0-1499` (MS-ADTS 3.1.1.3.1.3.3).
    async fn read_ranges(&self, group: &mut SearchEntry) -> Result<(), DirectoryFault> {
        let dn = &group.dn;
        for (name, all) in &mut group.attrs {
            let Some((attribute, mut next)) = next_range(name) else {
                continue;
            };
            while next < MAX_ENTRIES {
                let read = self
                    .read(dn, &[format!("{attribute};range={next}-*")])
                    .await;
                let read = read.map_err(|error| faults::of(self.url, "ldap.group_base", &error))?;
                let mut ranges = read.into_iter().flat_map(|it| it.attrs);
                let Some((range, more)) = ranges.find(|(_, values)| !values.is_empty()) else {
                    break;
                };
                all.extend(more);
                match next_range(&range) {
                    Some((_, after)) if after > next => next = after,
                    _ => break,
                }
            }
        }
        Ok(())
    }

    /// The DN of the domain that has the groups, if the server is a domain controller of Active
    /// Directory.
    pub(in crate::auth::directory::ldap) async fn active_directory(
        &self,
    ) -> Result<Option<&str>, DirectoryFault> {
        let read = self.domain.get_or_try_init(|| self.read_domain());
        Ok(read.await?.as_deref())
    }

    async fn read_domain(&self) -> Result<Option<String>, DirectoryFault> {
        let attributes = ["supportedCapabilities", "namingContexts"].map(str::to_owned);
        let root = match self.read("", &attributes).await {
            Ok(root) => root,
            // Other servers may hide their root entry. Active Directory fails only if it is busy or
            // unavailable.
            Err(LdapError::LdapResult { result }) if !matches!(result.rc, 3 | 51 | 52) => None,
            Err(error) => return Err(faults::of(self.url, "ldap.base", &error)),
        };
        Ok(root.and_then(|it| domain_of(&it, self.group_base())))
    }

    async fn read(
        &self,
        dn: &str,
        attributes: &[String],
    ) -> Result<Option<SearchEntry>, LdapError> {
        let mut handle = self.handle.clone();
        let found = handle.with_timeout(self.timeout).search(
            dn,
            Scope::Base,
            "(objectClass=*)",
            attributes.to_vec(),
        );
        let (entries, _) = found.await?.success()?;
        Ok(entries.into_iter().next().map(SearchEntry::construct))
    }

    /// The groups that match a filter and any of the conditions.
    async fn groups_with(
        &self,
        base: &str,
        filter: &str,
        conditions: &[String],
        attributes: &[&str],
    ) -> Result<Vec<SearchEntry>, DirectoryFault> {
        let mut all = Vec::new();
        let mut known = HashSet::new();
        for some in conditions.chunks(MAX_CONDITIONS) {
            let filter = format!("(&{filter}(|{}))", some.concat());
            let found = self.search_groups(base, &filter, attributes).await?;
            all.extend(found.into_iter().filter(|it| known.insert(it.dn.clone())));
        }
        Ok(all)
    }

    async fn search_groups(
        &self,
        base: &str,
        filter: &str,
        attributes: &[&str],
    ) -> Result<Vec<SearchEntry>, DirectoryFault> {
        let attributes = attributes.iter().chain(&ids::ATTRIBUTES);
        let attributes = attributes.map(|it| (*it).to_owned()).collect();
        let mut all = Vec::new();
        let done = self
            .search(base, filter, attributes, MAX_ENTRIES, |it| all.push(it))
            .await;
        done.map_err(|error| faults::of(self.url, "ldap.group_base", &error))?;
        Ok(all)
    }

    fn group_base(&self) -> &str {
        let settings = &self.ldap.settings;
        settings.group_base.as_ref().unwrap_or(&settings.base)
    }
}

fn described(groups: &[SearchEntry]) -> Vec<SharedGroup> {
    let named: Vec<_> = groups
        .iter()
        .map(|it| {
            (
                it.dn.as_str(),
                values(it, "cn").first().unwrap_or(&it.dn).as_str(),
            )
        })
        .collect();

    let all = groups.iter().zip(&named).zip(group_names(&named));
    all.map(|((entry, (_, cn)), name)| SharedGroup::new(ids::of_group(entry), cn, &name))
        .collect()
}

/// The naming context that contains `base`, if this root entry is that of Active Directory.
fn domain_of(root: &SearchEntry, base: &str) -> Option<String> {
    let capabilities = values(root, "supportedCapabilities");
    capabilities
        .iter()
        .any(|it| it == ACTIVE_DIRECTORY)
        .then(|| {
            let contexts = values(root, "namingContexts").iter();
            let parts = normal_dn(base);
            let around = contexts.filter(|it| parts.ends_with(&normal_dn(it)));
            around
                .max_by_key(|it| it.len())
                .map_or(base, String::as_str)
                .to_owned()
        })
}

/// The attribute, and the index of its next value, if this is the name of a range other than the
/// last.
fn next_range(name: &str) -> Option<(&str, usize)> {
    let (attribute, range) = name.split_once(";range=")?;
    let last: usize = range.split_once('-')?.1.parse().ok()?;
    Some((attribute, last.checked_add(1)?))
}

/// The library decodes a binary value as text if it happens to be UTF-8.
fn sid(entry: &SearchEntry) -> Option<&[u8]> {
    let mut binary = entry.bin_attrs.iter();
    match binary.find(|(name, _)| name.eq_ignore_ascii_case("objectSid")) {
        Some((_, all)) => all.first().map(Vec::as_slice),
        None => values(entry, "objectSid").first().map(String::as_bytes),
    }
}

/// The SID of a user's primary group differs from the user's own in the last number (MS-DTYP
/// 2.4.2.2).
fn primary_group(user: &SearchEntry) -> Option<Vec<u8>> {
    let rid: u32 = values(user, "primaryGroupID").first()?.parse().ok()?;
    let (domain, _) = sid(user)?.split_last_chunk::<4>()?;
    Some([domain, &rid.to_le_bytes()[..]].concat())
}

fn has_sid(sid: &[u8]) -> String {
    let escaped = sid.iter().fold(String::new(), |mut text, byte| {
        let _ = write!(text, "\\{byte:02x}");
        text
    });
    format!("(objectSid={escaped})")
}

fn equals(attribute: &str, value: &str) -> String {
    format!("({attribute}={})", ldap_escape(value))
}

/// The maximum number of alternatives in one filter.
pub(super) const MAX_CONDITIONS: usize = 100;
const MAX_ANCESTORS: usize = 10_000;
const WITH_MEMBERS: [&str; 5] = ["cn", "member", "uniqueMember", "memberUid", "objectSid"];
/// `LDAP_CAP_ACTIVE_DIRECTORY_OID`, which Samba announces too.
const ACTIVE_DIRECTORY: &str = "1.2.840.113556.1.4.800";

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(dn: &str, attributes: &[(&str, &str)]) -> SearchEntry {
        let mut attrs = HashMap::<String, Vec<String>>::new();
        for (name, value) in attributes {
            attrs
                .entry((*name).to_owned())
                .or_default()
                .push((*value).to_owned());
        }
        SearchEntry {
            dn: dn.to_owned(),
            attrs,
            bin_attrs: HashMap::new(),
        }
    }

    #[test]
    fn only_active_directory_has_nested_and_primary_groups() {
        let [all, direct] = ["all", "direct"].map(SharedGroup::of_value);
        let mut groups = Groups {
            matching: vec![all.clone(), direct.clone()],
            ..Groups::default()
        };
        for group in [
            entry("cn=all", &[("member", "CN=Inner")]),
            entry("cn=direct", &[("member", "cn=ann")]),
            entry(
                "cn=inner",
                &[
                    ("member", "cn=all"),
                    ("member", "cn=ann"),
                    ("objectSid", "domain\u{1}\u{2}\0\0"),
                ],
            ),
        ] {
            groups.add(&group);
        }
        let ann = entry("CN=Ann", &[]);
        let bob = entry(
            "cn=bob",
            &[("objectSid", "domain1234"), ("primaryGroupID", "513")],
        );
        let foreign = entry(
            "cn=cat",
            &[("objectSid", "others1234"), ("primaryGroupID", "513")],
        );
        assert_eq!(groups.of(&ann, "ann"), [&direct]);
        assert!(groups.of(&bob, "bob").is_empty());
        groups.is_active_directory = true;
        assert_eq!(groups.of(&ann, "ann"), [&all, &direct]);
        assert_eq!(groups.of(&bob, "bob"), [&all]);
        assert!(groups.of(&foreign, "cat").is_empty());
    }

    #[test]
    fn nested_groups_are_searched_in_the_whole_domain() {
        let contexts = [("namingContexts", "DC=b"), ("namingContexts", "DC=a,DC=b")];
        let root = entry(
            "",
            &[
                contexts[0],
                contexts[1],
                ("supportedCapabilities", ACTIVE_DIRECTORY),
            ],
        );
        assert_eq!(
            domain_of(&root, "ou=x, dc=a, dc=b").as_deref(),
            Some("DC=a,DC=b")
        );
        assert_eq!(domain_of(&root, "dc=c").as_deref(), Some("dc=c"));
        assert_eq!(domain_of(&entry("", &contexts), "dc=b"), None);
    }

    #[test]
    fn the_last_range_ends_with_an_asterisk() {
        assert_eq!(next_range("member;range=0-1499"), Some(("member", 1500)));
        assert_eq!(next_range("member;range=1500-*"), None);
        assert_eq!(next_range("member"), None);
    }
}
