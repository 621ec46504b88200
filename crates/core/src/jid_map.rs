//! The map whose keys are the bare JIDs of users or rooms.

use std::borrow::Borrow;
use std::cmp::Ordering;

use crate::jid::{BareJid, Jid, changed_by_nodeprep};
use crate::shared_map::SharedMap;

/// A map that is ordered by domain, then by localpart. Released digests depend on the order of
/// localparts. Clones share the entries.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct JidMap<V> {
    domains: Vec<(Box<str>, SharedMap<Key, V>)>,
    /// The few keys that nodeprep changes, each as an [`irregular_key`].
    irregular: SharedMap<String, ()>,
}

/// A bare JID that is compared by its localpart.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Key(Jid);

impl Key {
    fn jid(&self) -> BareJid<'_> {
        self.0.entity().expect("a key is made from a BareJid")
    }

    fn local(&self) -> &str {
        self.0.local().unwrap_or_default()
    }
}

impl Borrow<str> for Key {
    fn borrow(&self) -> &str {
        self.local()
    }
}

impl Ord for Key {
    fn cmp(&self, other: &Self) -> Ordering {
        self.local().cmp(other.local())
    }
}

impl PartialOrd for Key {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<V: Clone> JidMap<V> {
    pub(crate) fn get(&self, jid: BareJid<'_>) -> Option<&V> {
        self.find(jid.local(), jid.domain())
    }

    /// Like [`Self::get`], for the admin API, which names users and rooms by their localparts.
    pub(crate) fn find(&self, local: &str, domain: &str) -> Option<&V> {
        self.domains[self.index(domain).ok()?].1.get(local)
    }

    pub(crate) fn get_mut(&mut self, jid: BareJid<'_>) -> Option<&mut V> {
        let at = self.index(jid.domain()).ok()?;
        self.domains[at].1.get_mut(jid.local())
    }

    pub(crate) fn insert(&mut self, jid: BareJid<'_>, value: V) {
        let at = self.index(jid.domain()).unwrap_or_else(|at| {
            self.domains.reserve_exact(1);
            self.domains
                .insert(at, (jid.domain().into(), SharedMap::default()));
            at
        });
        self.domains[at].1.insert(Key(jid.to_jid()), value);

        if let Some(key) = irregular_key(jid) {
            self.irregular.insert(key, ());
        }
    }

    pub(crate) fn remove(&mut self, jid: BareJid<'_>) -> Option<V> {
        let at = self.index(jid.domain()).ok()?;
        let value = self.domains[at].1.remove(jid.local());
        if self.domains[at].1.is_empty() {
            self.domains.remove(at);
        }

        if let Some(key) = irregular_key(jid) {
            self.irregular.remove(&key);
        }
        value
    }

    /// Another key that apps cannot tell from this JID, because nodeprep maps both to one name.
    /// The JID itself need not be a key.
    pub(crate) fn confusable_with(&self, jid: BareJid<'_>) -> Option<Jid> {
        let changed = changed_by_nodeprep(jid.local());
        if let Some(local) = &changed
            && self.find(local, jid.domain()).is_some()
        {
            return BareJid::of(&format!("{local}@{}", jid.domain())).map(BareJid::to_jid);
        }

        let local = changed.as_deref().unwrap_or_else(|| jid.local());
        let prefix = format!("{local}@{}/", jid.domain());
        self.irregular
            .after(&prefix)
            .map_while(|(key, ())| BareJid::of(key.strip_prefix(&prefix)?))
            .find(|other| *other != jid)
            .map(BareJid::to_jid)
    }

    /// The keys that nodeprep changes, each with the key that apps cannot tell from it.
    pub(crate) fn irregular(&self) -> impl Iterator<Item = (BareJid<'_>, Option<Jid>)> {
        self.irregular
            .iter()
            .filter_map(|(key, ())| BareJid::of(key.split_once('/')?.1))
            .map(|jid| (jid, self.confusable_with(jid)))
    }

    pub(crate) fn len(&self) -> usize {
        self.domains.iter().map(|(_, map)| map.len()).sum()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (BareJid<'_>, &V)> + Clone {
        let all = self.domains.iter().flat_map(|(_, map)| map);
        all.map(|(key, value)| (key.jid(), value))
    }

    /// The entries that follow a bare JID, which need not be among them. An empty text comes before
    /// all.
    pub(crate) fn after(&self, jid: &str) -> impl Iterator<Item = (BareJid<'_>, &V)> + use<'_, V> {
        let (local, domain) = jid.split_once('@').unwrap_or_default();
        let (same, later) = match self.index(domain) {
            Ok(at) => (Some(self.domains[at].1.after(local)), at + 1),
            Err(at) => (None, at),
        };
        let later = self.domains[later..].iter().flat_map(|(_, map)| map);
        let all = same.into_iter().flatten().chain(later);
        all.map(|(key, value)| (key.jid(), value))
    }

    /// The length of [`Self::after`].
    pub(crate) fn count_after(&self, jid: &str) -> usize {
        let (local, domain) = jid.split_once('@').unwrap_or_default();
        let (same, later) = match self.index(domain) {
            Ok(at) => (self.domains[at].1.count_after(local), at + 1),
            Err(at) => (0, at),
        };
        same + self.domains[later..]
            .iter()
            .map(|(_, map)| map.len())
            .sum::<usize>()
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &V> + Clone {
        self.iter().map(|(_, value)| value)
    }

    /// Each domain with the number of its entries.
    pub(crate) fn domains(&self) -> impl Iterator<Item = (&str, usize)> {
        self.domains.iter().map(|(name, map)| (&**name, map.len()))
    }

    /// The entries of one domain.
    pub(crate) fn at(
        &self,
        domain: &str,
    ) -> impl ExactSizeIterator<Item = (BareJid<'_>, &V)> + use<'_, V> {
        let entries = self.index(domain).map(|at| self.domains[at].1.iter());
        entries
            .unwrap_or_default()
            .map(|(key, value)| (key.jid(), value))
    }

    fn index(&self, domain: &str) -> Result<usize, usize> {
        self.domains
            .binary_search_by(|(other, _)| (**other).cmp(domain))
    }
}

impl<V> Default for JidMap<V> {
    fn default() -> Self {
        Self {
            domains: Vec::new(),
            irregular: SharedMap::default(),
        }
    }
}

/// The JID after nodeprep, a slash, and the JID itself; `None` if the two are equal.
fn irregular_key(jid: BareJid<'_>) -> Option<String> {
    changed_by_nodeprep(jid.local()).map(|local| format!("{local}@{}/{jid}", jid.domain()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_confusable_if_nodeprep_maps_them_to_one_name() {
        let jid = |text| BareJid::of(text).expect("has a localpart");
        for (key, other, is_confusable) in [
            ("weiß@x.test", "weiss@x.test", true),
            ("weiss@x.test", "weiß@x.test", true),
            ("maßss@x.test", "massß@x.test", true),
            ("οδος@x.test", "οδοσ@x.test", true),
            ("weiß@x.test", "weiß@x.test", false),
            ("weiß@x.test", "weiss@y.test", false),
            ("weiß@x.test.y", "weiss@x.test", false),
            ("müller@x.test", "muller@x.test", false),
        ] {
            let mut map = JidMap::default();
            map.insert(jid(key), ());
            let expected = is_confusable.then(|| jid(key).to_jid());
            assert_eq!(map.confusable_with(jid(other)), expected, "{key} {other}");

            map.remove(jid(key));
            assert_eq!(map, JidMap::default());
        }
    }

    #[test]
    fn namesakes_stay_apart_and_localparts_decide_the_order() {
        let jid = |text| BareJid::of(text).expect("has a localpart");
        let mut map = JidMap::default();
        for (value, text) in ["a.b@x.test", "a@y.test/r@s", "a@x.test"]
            .into_iter()
            .enumerate()
        {
            map.insert(jid(text), value);
        }
        let all: Vec<_> = map
            .iter()
            .map(|(jid, value)| (jid.as_str(), *value))
            .collect();
        assert_eq!(all, [("a@x.test", 2), ("a.b@x.test", 0), ("a@y.test", 1)]);
        for (after, rest) in [
            ("", &[2, 0, 1][..]),
            ("a@x.test", &[0, 1]),
            ("z@x.test", &[1]),
            ("z@xx.test", &[1]),
            ("a@y.test", &[]),
        ] {
            let found: Vec<_> = map.after(after).map(|(_, value)| *value).collect();
            assert_eq!(found, rest, "{after}");
        }
        assert_eq!(
            (map.remove(jid("a@y.test")), map.get(jid("a@x.test"))),
            (Some(1), Some(&2))
        );
        assert_eq!(BareJid::of("x.test/a@b"), None);
    }
}
