//! Collects the entries of a listing that the settings admit, but that cannot get a JID.

use std::collections::HashMap;

use crate::auth::directory::clean;

#[derive(Default)]
pub(super) struct Unusable {
    /// The DN of the first entry with each name, and whether the login groups admit it.
    seen: HashMap<String, (String, bool)>,
    described: Vec<String>,
    further: usize,
}

impl Unusable {
    /// `local` is the name that follows from `values`, if any.
    pub(super) fn note(
        &mut self,
        dn: &str,
        values: &[String],
        local: Option<&str>,
        is_admitted: bool,
    ) {
        let Some(local) = local else {
            if is_admitted {
                let name = values.first().map_or("", String::as_str);
                self.add(&format!("{dn}: the name \"{name}\" is not valid in a JID"));
            }
            return;
        };
        let Some((other, is_other_admitted)) = self.seen.get(local) else {
            self.seen
                .insert(local.to_owned(), (dn.to_owned(), is_admitted));
            return;
        };
        if is_admitted || *is_other_admitted {
            self.add(&format!(
                "{local}: several entries have this name: {other} and {dn}"
            ));
        }
    }

    fn add(&mut self, problem: &str) {
        if self.described.len() < MAX_DESCRIBED_ENTRIES {
            self.described.push(clean(problem, 500));
        } else {
            self.further += 1;
        }
    }

    /// A line for each of the first entries, and one with the number of the others.
    pub(super) fn lines(mut self) -> Vec<String> {
        if self.further > 0 {
            self.described.push(format!(
                "{} more entries have an invalid or duplicate name",
                self.further
            ));
        }
        self.described
    }
}

const MAX_DESCRIBED_ENTRIES: usize = 9;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_entries_that_could_otherwise_log_in_are_named() {
        let mut unusable = Unusable::default();
        for (dn, local, is_admitted) in [
            ("cn=1", None, false),
            ("cn=2", None, true),
            ("cn=3", Some("ann"), false),
            ("cn=4", Some("ann"), false),
            ("cn=5", Some("bob"), true),
            ("cn=6", Some("bob"), false),
        ] {
            unusable.note(dn, &["a@b".to_owned()], local, is_admitted);
        }
        assert_eq!(
            unusable.described,
            [
                "cn=2: the name \"a@b\" is not valid in a JID",
                "bob: several entries have this name: cn=5 and cn=6"
            ]
        );
        (0..10).for_each(|_| unusable.note("cn=7", &[], None, true));
        assert_eq!(
            unusable.lines()[MAX_DESCRIBED_ENTRIES..],
            ["3 more entries have an invalid or duplicate name"]
        );
    }
}
