//! Recognises a source that was imported before, and finds the users and rooms that it no longer
//! has.
//!
//! Sources have no identity of their own, and their paths change. So a source is taken for an
//! earlier one if the users and rooms that are in both make up more than half of the smaller one,
//! or half of each.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tokio::task::spawn_blocking;
use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_migrate::{Names, Notes, Source};
use xmpp_node_api::admin::merge::{IMPORTED_PAGE, ImportedOwner, Merge, MergeOutcome};
use xmpp_node_api::admin::transfer::{MAX_IMPORT_BYTES, Record, RecordData};
use xmpp_node_api::admin::{ErrorCode, Search, call};
use xmpp_node_api::time::Timestamp;
use xmpp_protocol::jid::Jid;

use super::report::Totals;
use crate::Failure;

/// The lists of users, which an export can lack as a whole. An entry of `accounts` is the mark of a
/// disabled user.
const LISTS: [&str; 5] = [
    "accounts",
    "blocked_addresses",
    "contacts",
    "pep_nodes",
    "shared_groups",
];
const UNRELATED: &str = "users and rooms were imported from a source that has little in common with this one, and nothing is removed from them";
const UNKNOWN: &str = "users who are not in the source, and may come from an import that recorded no source: disable those who were deleted there";
/// The most users or rooms that one request retires.
const MAX_OWNERS_PER_REQUEST: usize = 500;

/// How a source relates to earlier imports.
#[derive(Debug, Default)]
pub(super) struct Previous {
    /// The fields that all requests share.
    pub(super) request: Merge,
    /// Whether the earlier imports had the same formats, and so the same kinds of data.
    has_same_formats: bool,
    missing: Vec<Missing>,
    /// The users and rooms of other sources at the same domains.
    unrelated: Notes,
    /// The users who may have been deleted in the source. An import without a record is not known
    /// any more once its user has logged in.
    unknown: Names,
}

/// The users or rooms of one domain that the source no longer has.
#[derive(Debug)]
struct Missing {
    group: Group,
    owners: Vec<String>,
    /// The number that the earlier imports have brought.
    total: u64,
    /// The number that the import would disable or destroy.
    removed: u64,
    is_withheld: bool,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Group {
    domain: String,
    is_room: bool,
    /// Whether their import has recorded no source, so that they may be from another one.
    is_unrecorded: bool,
    /// Whether they may be missing only because a file could not be read.
    is_damaged: bool,
}

/// The imported users and rooms of the cluster.
#[derive(Default)]
struct Inventory {
    owners: BTreeMap<String, Known>,
    /// If an import has recorded no source: the other enabled users outside directories, and
    /// whether each has a password.
    others: BTreeMap<String, bool>,
    /// The number of users and rooms in the source.
    size: usize,
}

struct Known {
    source: String,
    has_password: bool,
    is_room: bool,
    is_in_source: bool,
}

impl Previous {
    /// Compares a source with the earlier imports at the `selected` domains, or at all. `None` if
    /// the cluster cannot record sources.
    pub(super) async fn find(
        client: &AdminClient,
        source: &Arc<Source>,
        selected: &[String],
    ) -> Result<Option<Self>, Failure> {
        let Some(mut inventory) = Inventory::fetch(client).await? else {
            return Ok(None);
        };
        let is_selected = |owner: &str| {
            selected
                .iter()
                .any(|it| it.to_lowercase() == domain_of(owner))
        };
        inventory
            .owners
            .retain(|it, _| selected.is_empty() || is_selected(it));
        if inventory.owners.values().any(|it| it.source.is_empty()) {
            inventory.fetch_others(client).await?;
        }
        let source = Arc::clone(source);
        let comparing = spawn_blocking(move || {
            if !inventory.owners.is_empty() {
                source.records(&mut |it| {
                    inventory.see(&it);
                    true
                })?;
            }
            let formats = Vec::from_iter(source.formats().iter().copied()).join(" and ");
            let domains = source
                .domains()
                .into_keys()
                .map(|it| it.to_lowercase())
                .collect();
            let previous = inventory.conclude(&formats, &domains, |it| source.is_damaged(it));
            Ok::<_, xmpp_migrate::Error>(previous)
        });
        let compared = comparing
            .await
            .map_err(|error| Failure::Local(error.to_string()))?;
        compared
            .map(Some)
            .map_err(|error| Failure::Local(error.to_string()))
    }

    /// Disables the missing users and destroys the missing rooms, and adds them to the report.
    pub(super) async fn retire(
        &mut self,
        client: &AdminClient,
        dry_run: bool,
        totals: &mut Totals,
    ) -> Result<(), Failure> {
        totals.remarks.notes.extend(&self.unrelated);
        totals.remarks.differences.extend(&self.unknown);
        for missing in &mut self.missing {
            missing.removed = 0;
            for owners in missing.owners.chunks(MAX_OWNERS_PER_REQUEST) {
                let merge = Merge {
                    missing: owners.to_vec(),
                    dry_run: dry_run || missing.is_withheld,
                    ..self.request.clone()
                };
                let answer = super::call(client, &call::MergeImport(merge.into())).await?;
                for mut differences in answer.differences {
                    if differences.outcome == MergeOutcome::Removed {
                        missing.removed += differences.count;
                        if missing.is_withheld {
                            differences.outcome = MergeOutcome::Withheld;
                        }
                    }
                    totals.add_differences(differences);
                }
            }
        }
        Ok(())
    }

    /// Makes the import remove no user, no room and no entry of a user's lists.
    pub(super) fn keep_missing(&mut self) {
        self.missing.clear();
        self.unknown.0.clear();
        self.request.keep = LISTS.map(str::to_owned).into();
    }

    /// Makes the import give no access back, unless `is_confirmed` is set.
    pub(super) fn guard_access(&mut self, source: &Source, is_confirmed: bool) {
        // A file from the future must not make all later exports look outdated.
        let age = source.written().and_then(|it| it.elapsed().ok());
        let written = age.map(|it| {
            Timestamp::now()
                .unix_ms()
                .saturating_sub(it.as_millis() as u64)
        });

        self.request.written = written.map(Timestamp::from_unix_ms);
        self.request.keep_withdrawn = !is_confirmed;
    }

    /// Tells the node which removed users the source has, as far as they fit into each request.
    pub(super) fn name_returning(&mut self, dry_run: &Totals) {
        let bytes: usize = dry_run.returning.iter().map(String::len).sum();
        self.request.returning = (bytes <= MAX_IMPORT_BYTES / 8).then(|| dry_run.returning.clone());
    }

    /// The removals of a dry run that suggest an incomplete source, each as a part of a sentence.
    pub(super) fn doubts(&self, totals: &Totals) -> Vec<String> {
        let owners = self.missing.iter().filter(|it| it.is_doubtful()).map(|it| {
            let Missing {
                group,
                removed,
                total,
                ..
            } = it;
            match group.is_room {
                true => format!(
                    "destroy {removed} of {total} imported rooms of {}",
                    group.domain
                ),
                false => format!(
                    "disable {removed} of {total} imported users of {}",
                    group.domain
                ),
            }
        });
        let lists = self.doubtful_lists(totals).into_iter();
        let lists = lists.map(|(topic, (removed, total))| match topic {
            "accounts" => format!("enable {removed} of {total} disabled users"),
            _ => format!(
                "remove {removed} of {total} {}",
                super::report::topic_text(topic)
            ),
        });
        owners.chain(lists).collect()
    }

    /// Makes the import omit the removals of [`Self::doubts`].
    pub(super) fn withhold_doubtful(&mut self, totals: &Totals) {
        let lists = self.doubtful_lists(totals);
        self.request
            .keep
            .extend(lists.into_iter().map(|it| it.0.to_owned()));
        for missing in &mut self.missing {
            missing.is_withheld |= missing.is_doubtful();
        }
    }

    fn doubtful_lists(&self, totals: &Totals) -> Vec<(&'static str, (u64, u64))> {
        let counts = LISTS
            .into_iter()
            .filter_map(|it| Some((it, *totals.removals.get(it)?)));
        let is_doubtful = |(removed, total)| {
            is_many(removed, total) || !self.has_same_formats && is_majority(removed, total)
        };
        counts.filter(|it| is_doubtful(it.1)).collect()
    }
}

impl Missing {
    const fn is_doubtful(&self) -> bool {
        let is_large = is_many(self.removed, self.total) || is_majority(self.removed, self.total);
        !self.group.is_damaged && (is_large || self.group.is_unrecorded && self.removed > 0)
    }
}

const fn is_many(removed: u64, total: u64) -> bool {
    removed > 10 && removed * 10 > total
}

const fn is_majority(removed: u64, total: u64) -> bool {
    removed * 2 > total
}

fn domain_of(owner: &str) -> &str {
    owner.rsplit('@').next().unwrap_or(owner)
}

impl Inventory {
    async fn fetch(client: &AdminClient) -> Result<Option<Self>, Failure> {
        let mut inventory = Self::default();
        for rooms in [false, true] {
            let mut after = None;
            loop {
                let page = match super::call(client, &call::ListImported { rooms, after }).await {
                    Err(ClientError::Refused(error)) if error.code == ErrorCode::Conflict => {
                        return Ok(None);
                    }
                    page => page?,
                };
                after = page.get(IMPORTED_PAGE - 1).map(|it| it.owner.clone());
                page.into_iter().for_each(|it| inventory.add(it, rooms));
                if after.is_none() {
                    break;
                }
            }
        }
        Ok(Some(inventory))
    }

    async fn fetch_others(&mut self, client: &AdminClient) -> Result<(), Failure> {
        let mut search = Search {
            limit: Some(1000),
            ..Search::default()
        };
        loop {
            let page = super::call(client, &call::FindUsers(search.clone())).await?;
            for user in page.users {
                if user.disabled.is_none()
                    && !user.directory
                    && !self.owners.contains_key(&user.jid)
                {
                    self.others.insert(user.jid, !user.keys.is_empty());
                }
            }
            search.after = page.next;
            if search.after.is_none() {
                return Ok(());
            }
        }
    }

    fn add(&mut self, imported: ImportedOwner, is_room: bool) {
        let known = Known {
            source: imported.source,
            has_password: imported.has_password,
            is_room,
            is_in_source: false,
        };
        self.owners.insert(imported.owner, known);
    }

    fn see(&mut self, record: &Record) {
        let lacks_account = match &record.data {
            RecordData::User(it) => {
                it.password.is_none()
                    && it.scram_sha_1.is_none()
                    && it.scram_sha_256.is_none()
                    && !it.disabled
            }
            RecordData::Room(_) => false,
            _ => return,
        };
        self.size += 1;
        let Ok(owner) = Jid::parse(&record.owner) else {
            return;
        };
        // Servers leave files of deleted users behind, but not their passwords.
        if let Some(known) = self.owners.get_mut(owner.as_str()) {
            known.is_in_source |= !(lacks_account && known.has_password);
        } else if !(lacks_account && self.others.get(owner.as_str()) == Some(&true)) {
            self.others.remove(owner.as_str());
        }
    }

    /// `domains` are those of the source.
    fn conclude(
        self,
        formats: &str,
        domains: &BTreeSet<String>,
        is_damaged: impl Fn(&str) -> bool,
    ) -> Previous {
        let mut counts: BTreeMap<&str, (usize, usize)> = BTreeMap::new();
        for known in self.owners.values() {
            let (all, common) = counts.entry(&known.source).or_default();
            *all += 1;
            *common += usize::from(known.is_in_source);
        }
        counts.retain(|_, (all, common)| {
            2 * *common > self.size.min(*all) || 2 * *common >= self.size.max(*all)
        });
        let mut groups: BTreeMap<Group, (Vec<String>, u64)> = BTreeMap::new();
        let mut unrelated = Notes::default();
        for (owner, known) in &self.owners {
            let domain = domain_of(owner);
            let is_unrecorded = known.source.is_empty();
            let is_followed = match is_unrecorded {
                true => !counts.is_empty() && domains.contains(domain),
                false => counts.contains_key(known.source.as_str()),
            };
            if is_followed {
                let group = Group {
                    domain: domain.to_owned(),
                    is_room: known.is_room,
                    is_unrecorded,
                    is_damaged: is_damaged(owner),
                };
                let (missing, total) = groups.entry(group).or_default();
                missing.extend((!known.is_in_source).then(|| owner.clone()));
                *total += 1;
            } else if domains.contains(domain) {
                unrelated.add(UNRELATED, owner);
            }
        }
        let mut unknown = Names::default();
        for user in self.others.keys() {
            if !counts.is_empty() && domains.contains(domain_of(user)) {
                unknown.add(UNKNOWN, user);
            }
        }
        let prefix = format!("{formats}, ");
        let name = counts
            .keys()
            .find(|it| it.starts_with(&prefix))
            .or_else(|| counts.keys().find(|it| !it.is_empty()));
        let missing = groups.into_iter().map(|(group, (owners, total))| Missing {
            is_withheld: group.is_damaged,
            group,
            owners,
            total,
            removed: 0,
        });
        Previous {
            request: Merge {
                source: name.map_or_else(
                    || format!("{prefix}{}", Timestamp::now().unix_ms()),
                    |it| (*it).to_owned(),
                ),
                follows: counts
                    .keys()
                    .map(|it| (*it).to_owned())
                    .chain((!counts.is_empty()).then(String::new))
                    .collect(),
                ..Merge::default()
            },
            has_same_formats: !counts.is_empty() && counts.keys().all(|it| it.starts_with(&prefix)),
            missing: missing.collect(),
            unrelated,
            unknown,
        }
    }
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::Secret;
    use xmpp_node_api::admin::transfer::UserData;

    use super::*;

    /// Each letter is a user. A capital one is in the source without a password. Returns the
    /// missing users.
    fn missing(imports: &[(&str, &str)], users: &str) -> String {
        let mut inventory = Inventory::default();
        for (source, users) in imports {
            for user in users.chars() {
                let imported = ImportedOwner {
                    owner: format!("{user}@a.test"),
                    source: (*source).to_owned(),
                    has_password: true,
                };
                inventory.add(imported, false);
            }
        }
        for user in users.chars() {
            let data = RecordData::User(UserData {
                password: user.is_lowercase().then(|| Secret::new("dummy".to_owned())),
                ..UserData::default()
            });
            let owner = format!("{user}@a.test");
            inventory.see(&Record { owner, data });
        }
        let previous = inventory.conclude("dump", &["a.test".to_owned()].into(), |_| false);
        let owners = previous.missing.iter().flat_map(|it| &it.owners);
        owners.map(|it| &it[..1]).collect()
    }

    #[test]
    fn only_the_users_of_the_same_source_can_be_missing() {
        let imports = [("one", "abcde"), ("two", "vwxyz")];
        for (users, expected) in [
            ("abcd", "e"),
            ("abcdE", "e"),
            ("abcdevwxy", "z"),
            ("a", "bcde"),
            // Another server with one equal name, another folder, and a database that has only
            // archives.
            ("amnop", ""),
            ("am", ""),
            ("mno", ""),
            ("ABCDE", ""),
        ] {
            assert_eq!(missing(&imports, users), expected, "{users}");
        }
        // A later import must still find the users that the first one with a record has left
        // enabled.
        let imports = [("one", "ab"), ("", "c")];
        assert_eq!([missing(&imports, "ab"), missing(&imports, "m")], ["c", ""]);
    }

    #[test]
    fn a_large_share_of_missing_users_needs_a_confirmation() {
        for (removed, total, is_unrecorded, expected) in [
            (1, 2, false, false),
            (2, 3, false, true),
            (10, 50, false, false),
            (11, 50, false, true),
            (100, 1000, false, false),
            (1, 1000, true, true),
        ] {
            let group = Group {
                domain: String::new(),
                is_room: false,
                is_unrecorded,
                is_damaged: false,
            };
            let missing = Missing {
                group,
                owners: Vec::new(),
                total,
                removed,
                is_withheld: false,
            };
            assert_eq!(missing.is_doubtful(), expected, "{removed} of {total}");
        }
    }
}
