//! Filters (RFC 4515), distinguished names (RFC 4514), and the one name that an entry has as a user
//! (XEP-0106) or as a group.

use std::collections::{HashMap, HashSet};

use data_encoding::HEXLOWER_PERMISSIVE;
use ldap3::{ldap_escape, parse_filter};
use xmpp_core::jid::Jid;

use crate::auth::directory::escaping::{escaped, unescape};

/// The filter that finds a user.
#[derive(Debug)]
pub(super) struct UserFilter {
    text: String,
    /// The first attribute that is compared with `%u`.
    pub(super) attribute: String,
    /// What its values have before and after the name, in lower case.
    around: (String, String),
}

impl UserFilter {
    pub(super) fn new(text: &str) -> Result<Self, &'static str> {
        let text = filter(text)?;
        let parts = text.split_once("%u").and_then(|(before, after)| {
            let (attribute, prefix) = before.rsplit('(').next()?.split_once('=')?;
            Some((attribute, prefix, after.split(')').next()?))
        });
        let is_plain = |(attribute, prefix, suffix): &(&str, &str, &str)| {
            attribute
                .bytes()
                .all(|it| it.is_ascii_alphanumeric() || it == b'-')
                && ![prefix, suffix]
                    .iter()
                    .any(|it| it.contains(['*', '\\', '%']))
        };
        let (attribute, prefix, suffix) = parts.filter(is_plain).ok_or(
            "must begin with an equality match on %u, such as (uid=%u) or (mail=%u@example.test)",
        )?;
        let this = Self {
            attribute: attribute.to_owned(),
            around: (prefix.to_lowercase(), suffix.to_lowercase()),
            text,
        };
        filter(&this.for_all())
            .map_err(|_| "must remain a valid filter when %u is replaced by * to list all users")?;
        Ok(this)
    }

    pub(super) fn for_name(&self, local: &str) -> String {
        any_spelling(local, |name| self.text.replace("%u", name))
    }

    /// Finds the entries with a name, without the other conditions.
    pub(super) fn only_name(&self, local: &str) -> String {
        let (before, after) = &self.around;
        any_spelling(local, |name| {
            format!("({}={before}{name}{after})", self.attribute)
        })
    }

    pub(super) fn for_all(&self) -> String {
        self.text.replace("%u", "*")
    }

    /// The localpart of the entry with these values of the attribute. Of several, the one in the DN
    /// counts, or else the first.
    pub(super) fn name(&self, dn: &str, values: &[String]) -> Option<String> {
        let dn = normal_dn(dn);
        let is_in_dn =
            |it: &&String| dn.first() == Some(&format!("{}={it}", self.attribute).to_lowercase());
        let first = |localpart: fn(&str) -> Option<String>| {
            values
                .iter()
                .filter(is_in_dn)
                .chain(values)
                .find_map(|value| {
                    let value = value.to_lowercase();
                    let name = value
                        .strip_prefix(&self.around.0)?
                        .strip_suffix(&self.around.1)?;
                    localpart(name)
                })
        };
        // Another value that needs escaping must not change the name that an entry has without it.
        first(|it| Some(Jid::localpart(it).ok()?.into_owned())).or_else(|| first(escaped))
    }
}

/// The filter for a localpart, which may stand for itself or for its unescaped form.
fn any_spelling(local: &str, filter: impl Fn(&str) -> String) -> String {
    let unescaped = unescape(local);
    let literal = filter(&ldap_escape(local));
    if unescaped == local {
        literal
    } else {
        format!("(|{literal}{})", filter(&ldap_escape(unescaped)))
    }
}

/// A filter as people write it, perhaps without its outer brackets.
pub(super) fn filter(text: &str) -> Result<String, &'static str> {
    let text = text.trim();
    let text = if text.starts_with('(') {
        text.to_owned()
    } else {
        format!("({text})")
    };
    // The parser is recursive.
    let is_filter = text.matches('(').count() <= 64 && parse_filter(&text).is_ok();
    is_filter.then_some(text).ok_or("must be an LDAP filter with at most 64 pairs of parentheses, such as (&(objectClass=person)(ou=sales))")
}

/// The alternatives of a filter for the groups that list a member.
pub(super) fn member_condition(dn: &str, uid: &str) -> String {
    let dn = ldap_escape(dn);
    let uid = ldap_escape(uid);
    format!("(member={dn})(uniqueMember={dn})(memberUid={uid})")
}

/// A distinct name for each group, given its DN and its `cn`. Groups with the same `cn` get the
/// names of their units appended.
pub(super) fn group_names(groups: &[(&str, &str)]) -> Vec<String> {
    let mut by_cn = HashMap::<&str, Vec<usize>>::new();
    for (at, (_, cn)) in groups.iter().enumerate() {
        by_cn.entry(cn).or_default().push(at);
    }
    let mut names: Vec<String> = groups.iter().map(|(_, cn)| (*cn).to_owned()).collect();
    for (cn, namesakes) in by_cn.iter().filter(|(_, it)| it.len() > 1) {
        let dns: Vec<_> = namesakes.iter().map(|it| split_dn(groups[*it].0)).collect();
        let qualified = |depth| {
            let name = |dn: &Vec<String>| {
                let units = dn.iter().skip(1).take(depth);
                let units: Vec<_> = units.filter_map(|it| Some(it.split_once('=')?.1)).collect();
                format!("{cn} ({})", units.join(", "))
            };
            dns.iter().map(name).collect::<Vec<_>>()
        };
        let deepest = dns.iter().map(Vec::len).max().unwrap_or_default();
        let distinct = (1..deepest)
            .map(qualified)
            .find(|it| it.iter().collect::<HashSet<_>>().len() == it.len());
        let whole = || {
            namesakes
                .iter()
                .map(|it| groups[*it].0.to_owned())
                .collect()
        };
        for (at, name) in namesakes.iter().zip(distinct.unwrap_or_else(whole)) {
            names[*at] = name;
        }
    }
    names
}

/// The parts of a DN without differences in capitals, spaces and escapes.
pub(super) fn normal_dn(dn: &str) -> Vec<String> {
    split_dn(dn).iter().map(|it| it.to_lowercase()).collect()
}

/// The parts of a DN without spaces and escapes.
fn split_dn(dn: &str) -> Vec<String> {
    let mut parts = Vec::new();
    let mut part = Vec::new();
    let mut rest = dn.as_bytes();
    let normal = |part: &[u8]| {
        String::from_utf8_lossy(part)
            .splitn(2, '=')
            .map(str::trim)
            .collect::<Vec<_>>()
            .join("=")
    };

    loop {
        rest = match rest {
            [] => break,
            [b',', rest @ ..] => {
                parts.push(normal(&std::mem::take(&mut part)));
                rest
            }
            [b'\\', high, low, rest @ ..]
                if high.is_ascii_hexdigit() && low.is_ascii_hexdigit() =>
            {
                part.extend(
                    HEXLOWER_PERMISSIVE
                        .decode(&[*high, *low])
                        .unwrap_or_default(),
                );
                rest
            }
            [b'\\', byte, rest @ ..] | [byte, rest @ ..] => {
                part.push(*byte);
                rest
            }
        };
    }
    parts.push(normal(&part));
    parts
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::Ldap;

    use super::*;

    #[test]
    fn rfc_4515_3_a_name_stays_text() {
        let users = UserFilter::new("uid=%u").expect("a filter");
        for (name, expected) in [
            ("ann", "(uid=ann)"),
            ("*", r"(uid=\2a)"),
            ("a)(uid=*", r"(uid=a\29\28uid=\2a)"),
            (r"\61nn", r"(uid=\5c61nn)"),
            ("%u", "(uid=%u)"),
            (r"o\27b", r"(|(uid=o\5c27b)(uid=o'b))"),
        ] {
            assert_eq!(users.for_name(name), expected);
        }
        assert_eq!(
            member_condition("cn=b (c)", "*"),
            r"(member=cn=b \28c\29)(uniqueMember=cn=b \28c\29)(memberUid=\2a)"
        );
    }

    #[test]
    fn a_filter_says_which_attribute_has_the_name() {
        for (text, expected) in [
            ("(&(objectClass=person)(|(uid=%u)(cn=%u)))", Some("uid")),
            (&Ldap::active_directory().filter, Some("sAMAccountName")),
            (" mail=%u@example.test ", Some("mail")),
            ("(uid=%u", None),
            ("(uid=%u*)", None),
            ("(uid~=%u)", None),
            ("(%u=a)", None),
            ("(|(uid=%u)(cn=%u*))", None),
        ] {
            assert_eq!(
                UserFilter::new(text).ok().map(|it| it.attribute).as_deref(),
                expected,
                "{text}"
            );
        }
    }

    #[test]
    fn an_entry_has_one_name() {
        for (text, dn, values, expected) in [
            ("uid=%u", "UID=Ann,o=x", &["annie", "Ann"][..], Some("ann")),
            ("uid=%u", "cn=Ann,o=x", &["annie", "Ann"], Some("annie")),
            (
                "mail=%u@A.test",
                "cn=Ann,o=x",
                &["x@b.test", "Ann@a.TEST"],
                Some("ann"),
            ),
            ("cn=%u", "cn=Ann Lee,o=x", &["Ann Lee"], Some(r"ann\20lee")),
            ("cn=%u", "cn=Ann Lee,o=x", &["Ann Lee", "Ann"], Some("ann")),
            ("mail=%u", "cn=Ann,o=x", &["ann@a.test"], None),
        ] {
            let values: Vec<String> = values.iter().map(|it| (*it).to_owned()).collect();
            assert_eq!(
                UserFilter::new(text)
                    .expect(text)
                    .name(dn, &values)
                    .as_deref(),
                expected,
                "{dn}"
            );
        }
    }

    #[test]
    fn groups_of_one_name_are_told_apart_by_their_units() {
        let groups = [
            ("CN=Sales,OU=North,DC=x", "Sales"),
            ("CN=Sales,OU=South,DC=x", "Sales"),
            ("CN=IT,OU=Groups,OU=North,DC=x", "IT"),
            ("CN=IT,OU=Groups,OU=South,DC=x", "IT"),
            ("CN=Board,DC=x", "Board"),
            ("gidNumber=1,DC=x", "Unix"),
            ("gidNumber=2,DC=x", "Unix"),
        ];
        assert_eq!(
            group_names(&groups),
            [
                "Sales (North)",
                "Sales (South)",
                "IT (Groups, North)",
                "IT (Groups, South)",
                "Board",
                "gidNumber=1,DC=x",
                "gidNumber=2,DC=x"
            ]
        );
    }

    #[test]
    fn rfc_4514_spellings_of_a_dn_are_equal() {
        assert_eq!(
            normal_dn(r"CN=Lee\, Zo\C3\AB , o = X"),
            normal_dn(r"cn=lee\2c zoë,o=x")
        );
        assert_ne!(normal_dn(r"cn=a\,o=x"), normal_dn("cn=a,o=x"));
    }
}
