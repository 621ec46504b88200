//! The option `--rename` of an import, and the names that need it.

use std::collections::{BTreeMap, HashSet};

use xmpp_migrate::Names;
use xmpp_node_api::admin::transfer::{Record, RecordData};
use xmpp_protocol::jid::{Jid, changed_by_nodeprep};

use crate::Failure;

const INVALID: &str = "users and rooms that are skipped because their names are not valid (RFC 7622): import each with \
     `--rename 'OLD@DOMAIN=NEW'`";

const CONFUSABLE: &str = "users and rooms that cannot be added, because apps cannot tell their names from another one in the \
     source (nodeprep): import each with `--rename 'OLD@DOMAIN=NEW'`";

/// The new bare address by the old one, for [`xmpp_migrate::Options::renames`].
pub(super) fn parse(options: &[String]) -> Result<BTreeMap<String, String>, Failure> {
    let mut renames = BTreeMap::new();
    for option in options {
        let refused = |why: &str| Failure::Usage(format!("--rename {option:?}: {why}"));
        let lower = option.to_lowercase();
        // A name may contain `=`, but a domain may not.
        let (name, (domain, new)) = lower
            .split_once('@')
            .and_then(|(name, rest)| Some((name, rest.split_once('=')?)))
            .ok_or_else(|| refused("expected OLD@DOMAIN=NEW"))?;
        let new = match new.split_once('@') {
            Some((new, other)) if other == domain => new,
            Some(_) => return Err(refused("the domain cannot be changed")),
            None => new,
        };
        let new = Jid::localpart(new)
            .map_err(|fault| refused(&format!("the new name is not valid: {fault}")))?;
        let new = format!("{new}@{domain}");
        if renames.values().any(|it| *it == new)
            || renames.insert(format!("{name}@{domain}"), new).is_some()
        {
            return Err(refused("another --rename has the same old or new name"));
        }
    }
    Ok(renames)
}

/// Lists a user or room that the node will refuse because of its name.
pub(super) fn report_invalid(record: &Record, differences: &mut Names) {
    if matches!(record.data, RecordData::User(_) | RecordData::Room(_))
        && let Some((name, _)) = record.owner.rsplit_once('@')
        && Jid::localpart(name).is_err()
    {
        differences.add(INVALID, &record.owner);
    }
}

/// The addresses of a source as apps spell them. A node cannot compare them in a dry run, which
/// adds nobody.
#[derive(Default)]
pub(super) struct Spellings(HashSet<String>);

impl Spellings {
    pub(super) fn report_confusable(&mut self, record: &Record, differences: &mut Names) {
        if matches!(record.data, RecordData::User(_) | RecordData::Room(_))
            && let Ok(owner) = Jid::parse(&record.owner)
            && let Some(name) = owner.local()
        {
            let name = changed_by_nodeprep(name).unwrap_or_else(|| name.to_owned());
            if !self.0.insert(format!("{name}@{}", owner.domain())) {
                differences.add(CONFUSABLE, &record.owner);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_option_needs_a_valid_and_unique_name_in_the_same_domain() {
        let parsed = |line: &str| parse(&Vec::from_iter(line.split(' ').map(str::to_owned))).ok();
        let expected = [
            ("a=\u{2665}@x.test", "ann@x.test"),
            ("b@x.test", "bob@x.test"),
        ];
        assert_eq!(
            parsed("A=\u{2665}@X.test=Ann b@x.test=bob@x.test"),
            Some(expected.map(|it| (it.0.to_owned(), it.1.to_owned())).into())
        );
        for line in [
            "a=b",
            "a@x.test",
            "a@x.test=",
            "a@x.test=\u{2665}",
            "a@x.test=b@y.test",
            "a@x.test=b a@x.test=c",
            "a@x.test=c b@x.test=c",
        ] {
            assert_eq!(parsed(line), None, "{line}");
        }
    }
}
