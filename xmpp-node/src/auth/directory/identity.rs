//! Decides whether an account belongs to a person of the directory.
//!
//! An account stores the *subject* of its owner: a word for the kind of id, a space, and the id.
//! The subjects of a directory without ids are only that word.
//!
//! Where no ids can be compared, a name is trusted only if nothing indicates that its owner has
//! left. Conflicts are not replicated: each node reports those that it has seen.

use xmpp_core::modules::accounts::local_accounts::Mark;
use xmpp_core::modules::accounts::{Account, DisabledBy};
use xmpp_node_api::admin;

use super::Person;
use super::ldap::is_chosen_id;

/// The subject of an account that an administrator has released to the next person who logs in with
/// its name.
pub(super) const CONFIRMED: &str = "confirmed";

/// How a person relates to the account that has the person's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Match {
    /// The account has one of the person's ids.
    Same,
    /// No ids can be compared, and nothing indicates that the owner has left.
    Assumed,
    /// The account has another id of the same kind.
    Different,
    /// No ids can be compared, and the name may have passed to another person.
    Unknown,
}

impl Person {
    /// The subjects that contain an id.
    pub(super) fn ids(&self) -> impl Iterator<Item = &str> {
        let all = std::iter::once(&self.subject).chain(&self.aliases);
        all.map(String::as_str).filter(|it| has_id(it))
    }

    pub(super) fn has(&self, id: &str) -> bool {
        self.ids().any(|it| it == id)
    }

    /// Whether the person could log in all along to an account with this subject: it is one of the
    /// person's ids, or the same directory has shown no ids before.
    pub(super) fn was_known_as(&self, stored: &str) -> bool {
        self.has(stored)
            || self
                .subject
                .split_once(':')
                .is_some_and(|it| it.0 == stored)
    }

    pub(super) fn compare(&self, account: &Account, mark: &Mark) -> Match {
        let is_enabled = account.disabled.is_none();
        let is_assumed = match account.subject.as_deref() {
            None => match mark {
                Mark::Unmarked => is_enabled,
                Mark::Local => false,
                Mark::Reserved(id) => is_enabled && self.has(id),
                Mark::Before(time) => is_enabled && self.modified.is_some_and(|it| it < *time),
            },
            Some(stored) if self.has(stored) => return Match::Same,
            Some(stored) if has_id(stored) && self.ids().any(|it| kind(it) == kind(stored)) => {
                return Match::Different;
            }
            // The account's directory has stopped showing ids.
            Some(stored)
                if stored
                    .split_once(':')
                    .is_some_and(|it| it.0 == self.subject) =>
            {
                false
            }
            Some(stored) if stored == self.subject || stored == CONFIRMED => {
                !account.is_disabled_by(DisabledBy::Directory)
            }
            // The directory or the kind of id was changed.
            Some(_) => is_enabled,
        };
        if is_assumed {
            Match::Assumed
        } else {
            Match::Unknown
        }
    }
}

pub(super) fn has_id(subject: &str) -> bool {
    subject.contains(' ')
}

/// The id by which an account is found after a rename. An account that awaits its erasure has none.
pub(super) fn id_of(account: &Account) -> Option<&str> {
    let is_kept = !account.is_disabled_by(DisabledBy::Erasure);
    let subject = account.subject.as_deref();
    subject.filter(|it| is_kept && has_id(it))
}

/// The name of the account that a renamed person had, among those that have the person's id.
///
/// If several accounts share the value of an attribute that an administrator has chosen, that value
/// identifies nobody.
pub(super) fn former_name<'a>(candidates: &[(&'a str, &Account)]) -> Option<&'a str> {
    let chosen = candidates
        .iter()
        .filter(|(_, it)| id_of(it).is_some_and(is_chosen_id));
    if chosen.count() > 1 {
        return None;
    }

    let enabled = candidates.iter().rfind(|(_, it)| it.disabled.is_none());
    enabled
        .or_else(|| candidates.first())
        .map(|(name, _)| *name)
}

/// What all subjects of a directory begin with.
pub(super) fn subject_prefix(settings: &admin::Directory) -> &str {
    match settings {
        admin::Directory::Ldap(_) => "ldap",
        admin::Directory::Oidc(it) => &it.issuer,
        admin::Directory::Hook(_) => "hook",
    }
}

/// Whether an account goes to whoever has its name in the directory with this [`subject_prefix`].
pub(super) fn is_open(account: &Account, prefix: &str) -> bool {
    let is_unbound = match account.subject.as_deref() {
        None => *account.mark == Mark::Unmarked,
        Some(subject) => !subject
            .strip_prefix(prefix)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with([' ', ':', '#'])),
    };
    is_unbound && account.disabled.is_none()
}

fn kind(subject: &str) -> &str {
    subject.split_once(' ').map_or(subject, |it| it.0)
}

#[cfg(test)]
mod tests {
    use super::Match::{Assumed, Different, Same, Unknown};
    use super::*;

    fn person(subjects: &[&str]) -> Person {
        Person {
            local: "ann".to_owned(),
            subject: subjects[0].to_owned(),
            aliases: subjects[1..].iter().map(|it| (*it).to_owned()).collect(),
            modified: Some(100),
            password_changed: None,
            groups: None,
            display_name: String::new(),
        }
    }

    /// The results for an enabled account, one disabled by the directory, and one disabled by an
    /// administrator.
    fn compared(stored: Option<&str>, mark: &Mark, subjects: &[&str]) -> [Match; 3] {
        let states = [
            None,
            Some(DisabledBy::Directory),
            Some(DisabledBy::Administrator),
        ];
        states.map(|disabled| {
            let account = Account {
                disabled,
                subject: stored.map(Into::into),
                ..Account::default()
            };
            person(subjects).compare(&account, mark)
        })
    }

    #[test]
    fn an_account_is_open_until_this_directory_has_linked_it() {
        for (subject, expected) in [
            (None, true),
            (Some(CONFIRMED), true),
            (Some("ldap:a 1"), true),
            (Some("https://id.test/other 1"), true),
            (Some("https://id.test 1"), false),
            (Some("https://id.test#oid 1"), false),
        ] {
            let account = Account {
                subject: subject.map(Into::into),
                ..Account::default()
            };
            assert_eq!(
                is_open(&account, "https://id.test"),
                expected,
                "{subject:?}"
            );
        }
    }

    #[test]
    fn ids_decide_where_they_can_be_compared() {
        for (subjects, expected) in [
            (&["ldap:a 1"][..], Same),
            (&["ldap:b 7", "ldap:a 1"], Same),
            (&["ldap:a 2"], Different),
            (&["ldap:b 1", "ldap:a 2"], Different),
            (&["ldap"], Unknown),
        ] {
            let found = compared(Some("ldap:a 1"), &Mark::Local, subjects);
            assert_eq!(found, [expected; 3], "{subjects:?}");
        }
    }

    #[test]
    fn only_an_enabled_account_passes_to_another_kind_of_directory() {
        let all = ["ldap:a 1", "https://id.test 1", "hook:id 1"];
        for new in all {
            let others = all.into_iter().filter(|it| *it != new);
            for stored in others.chain(["ldap", "hook"]).map(Some).chain([None]) {
                let found = compared(stored, &Mark::Unmarked, &[new]);
                assert_eq!(found, [Assumed, Unknown, Unknown], "{stored:?} to {new}");
            }
        }
    }

    #[test]
    fn without_ids_a_user_who_has_left_needs_a_confirmation() {
        for stored in ["hook", CONFIRMED] {
            let found = compared(Some(stored), &Mark::Local, &["hook"]);
            assert_eq!(found, [Assumed, Unknown, Assumed], "{stored}");
        }
    }

    #[test]
    fn a_marked_account_passes_only_to_the_person_for_whom_it_is_reserved() {
        let reserved = Mark::Reserved("ldap:a 1".into());
        for (mark, subject, expected) in [
            (&Mark::Local, "ldap:a 1", Unknown),
            (&reserved, "ldap:a 2", Unknown),
            (&reserved, "ldap:a 1", Assumed),
            (&Mark::Before(100), "ldap:a 1", Unknown),
            (&Mark::Before(101), "ldap:a 1", Assumed),
        ] {
            let found = compared(None, mark, &[subject]);
            assert_eq!(found, [expected, Unknown, Unknown], "{mark:?} {subject}");
        }
    }
}
