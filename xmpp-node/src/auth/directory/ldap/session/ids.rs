//! The ids of entries. An id stays the same when an entry is renamed or moved, and no later entry
//! gets it.

use std::collections::HashMap;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ldap3::SearchEntry;
use xmpp_node_api::admin::DirectoryFault;

use super::{MAX_MATCHES, Session, closed, values};
use crate::auth::directory::fault;
use crate::auth::directory::ldap::names::normal_dn;

/// The attributes in which servers keep an id, in order of preference: Active Directory, `FreeIPA`,
/// RFC 4530, 389 Directory Server, eDirectory, IBM and Oracle.
pub(super) const ATTRIBUTES: [&str; 7] = [
    "objectGUID",
    "ipaUniqueID",
    "entryUUID",
    "nsUniqueId",
    "GUID",
    "ibm-entryUUID",
    "orclGUID",
];

pub(super) const MODIFIED: &str = "modifyTimestamp";

/// The subject of every entry without an id.
const NO_ID: &str = "ldap";

/// An entry that has a user's name, whether or not it may log in.
pub(in crate::auth::directory) struct Entry {
    pub(in crate::auth::directory) subject: Option<String>,
    pub(in crate::auth::directory) is_closed: bool,
    /// See [`modified`].
    pub(in crate::auth::directory) modified: Option<u64>,
}

impl Session<'_> {
    /// The entries with a name, regardless of the rest of the filter and of groups.
    pub(in crate::auth::directory) async fn entries(
        &self,
        local: &str,
    ) -> Result<Vec<Entry>, DirectoryFault> {
        let mut found = Vec::new();
        let add = |entry: SearchEntry| {
            if self.name(&entry).as_deref() == Some(local) {
                found.push(Entry {
                    subject: self.subject(&entry),
                    is_closed: closed::is_closed(&entry),
                    modified: modified(&entry),
                });
            }
        };
        self.users(&self.ldap.users.only_name(local), MAX_MATCHES, add)
            .await?;
        Ok(found)
    }

    /// `None` if the entry lacks the attribute that the settings name.
    pub(super) fn subject(&self, entry: &SearchEntry) -> Option<String> {
        match &self.ldap.settings.id_attribute {
            Some(attribute) => subject(entry, attribute),
            None => standard(entry).next().or_else(|| Some(NO_ID.to_owned())),
        }
    }
}

/// Whether a subject comes from an attribute that the server does not keep unique.
pub(in crate::auth::directory) fn is_chosen_id(subject: &str) -> bool {
    let parts = subject
        .strip_prefix("ldap:")
        .and_then(|it| it.split_once(' '));
    parts.is_some_and(|(name, _)| !ATTRIBUTES.iter().any(|it| it.eq_ignore_ascii_case(name)))
}

/// The further subjects of an entry. They identify its account after a change of the attribute.
pub(super) fn aliases(entry: &SearchEntry, subject: &str) -> Vec<String> {
    standard(entry).filter(|it| it != subject).collect()
}

/// The ids of a group. The last one is its DN, for servers that show no other.
pub(super) fn of_group(entry: &SearchEntry) -> impl Iterator<Item = String> {
    let parts = normal_dn(&entry.dn).into_iter();
    let parts: Vec<_> = parts
        .map(|it| it.replace('\\', r"\\").replace(',', r"\,"))
        .collect();
    standard(entry).chain([format!("ldap:dn {}", parts.join(","))])
}

/// When an entry was last modified or renamed, in seconds since 1970.
pub(super) fn modified(entry: &SearchEntry) -> Option<u64> {
    let time = closed::generalized_time(values(entry, MODIFIED).first()?)?;
    u64::try_from(time).ok()
}

fn standard(entry: &SearchEntry) -> impl Iterator<Item = String> {
    ATTRIBUTES.into_iter().filter_map(|it| subject(entry, it))
}

fn subject(entry: &SearchEntry, attribute: &str) -> Option<String> {
    let binary = || {
        let mut all = entry.bin_attrs.iter();
        let (_, values) = all.find(|(name, _)| name.eq_ignore_ascii_case(attribute))?;
        values.first().map(Vec::as_slice)
    };
    let text = values(entry, attribute).first().map(String::as_bytes);
    let id = text
        .or_else(binary)
        .filter(|it| (1..=255).contains(&it.len()))?;
    Some(format!(
        "ldap:{} {}",
        attribute.to_lowercase(),
        BASE64_STANDARD.encode(id)
    ))
}

/// What a trial learns of the attributes that the bind account can read.
#[derive(Default)]
pub(super) struct Sample {
    without_id: usize,
    /// The DN of the first entry with each id.
    holders: HashMap<String, String>,
    /// The DNs of the first two entries that have the same id.
    shared: Option<(String, String)>,
    is_active_directory: bool,
    has_expiry: bool,
}

impl Sample {
    pub(super) fn add(&mut self, session: &Session<'_>, entry: &SearchEntry) {
        match session.subject(entry) {
            Some(subject) if subject == NO_ID => self.without_id += 1,
            Some(subject) => {
                let first = self
                    .holders
                    .entry(subject)
                    .or_insert_with(|| entry.dn.clone());
                if *first != entry.dn && self.shared.is_none() {
                    self.shared = Some((first.clone(), entry.dn.clone()));
                }
            }
            None => {}
        }

        self.is_active_directory |= !values(entry, "userAccountControl").is_empty();
        self.has_expiry |= !values(entry, "accountExpires").is_empty();
    }

    pub(super) fn warnings(&self, url: &str) -> impl Iterator<Item = DirectoryFault> + use<> {
        let without_id = (self.without_id > 0).then(|| {
            fault(
                "ldap.id_attribute",
                format!(
                    "{} users at {url} have no id such as entryUUID, so the cluster cannot detect renames, or names that are \
                     reassigned between two synchronizations",
                    self.without_id
                ),
                "allow the bind account to read entryUUID, or set id_attribute to an attribute that is unique and never changes",
            )
        });
        let without_expiry = (self.is_active_directory && !self.has_expiry).then(|| {
            fault(
                "ldap.bind_dn",
                format!("{url} does not return accountExpires, so expired users keep their sessions"),
                "allow the bind account to read this attribute; the global catalog (ports 3268 and 3269) lacks it by default",
            )
        });
        let shared = self.shared.as_ref().map(|(first, second)| {
            fault(
                "ldap.ids",
                format!(
                    "the IDs at {url} are not unique, so one person could get another's account: \
                     {first} and {second} have the same ID"
                ),
                "unless these entries belong to one person, set the ID attribute to one that is \
                 unique and never reused, such as entryUUID or objectGUID",
            )
        });

        without_id.into_iter().chain(shared).chain(without_expiry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_has_a_subject_for_each_standard_id() {
        let entry = SearchEntry {
            dn: String::new(),
            attrs: HashMap::from([
                ("nsuniqueid".to_owned(), vec!["a".to_owned()]),
                ("entryUUID".to_owned(), vec![String::new()]),
            ]),
            bin_attrs: HashMap::from([("objectGUID".to_owned(), vec![vec![0xff]])]),
        };
        assert_eq!(
            Vec::from_iter(standard(&entry)),
            ["ldap:objectguid /w==", "ldap:nsuniqueid YQ=="]
        );
        assert_eq!(
            aliases(&entry, "ldap:objectguid /w=="),
            ["ldap:nsuniqueid YQ=="]
        );
    }
}
