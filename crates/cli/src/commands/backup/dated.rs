//! The names that `xmpp backup` gives to the files in a folder or bucket:
//! `xmpp-20261221T101500Z-<cluster id>.backup`. An incremental backup also has the time of its
//! parent: `xmpp-20261222T101500Z-<cluster id>.after-20261221T101500Z.backup`. So the names show
//! which files a backup needs. Pure.
//!
//! The id keeps clusters apart. If somebody starts an empty cluster in the place of a lost one, its
//! backups go to the same folder, and never displace those of the lost one.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use xmpp_node_api::backup::Contents;
use xmpp_node_api::config::validate_cluster_id;
use xmpp_node_api::time::Timestamp;

const BEFORE: &str = "xmpp-";
/// The end of the name of a backup, by which an object of a bucket is told from a folder.
pub(super) const AFTER: &str = ".backup";
/// Stands before the time of the parent.
const PARENT: &str = ".after-";
/// Bytes of a time such as `20261221T101500Z`.
const TIME_BYTES: usize = 16;
/// By how much the clocks of two machines may differ before a date counts as one in the future,
/// milliseconds.
const MAX_CLOCK_SKEW_MS: u64 = 5 * 60 * 1000;
/// The most names in a message.
const MAX_LISTED_NAMES: usize = 4;

/// A name of ours. They are ordered by their time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Dated<'a> {
    time: &'a str,
    pub(super) cluster: &'a str,
    pub(super) name: &'a str,
    /// The time of the parent.
    pub(super) parent: Option<&'a str>,
}

impl<'a> Dated<'a> {
    pub(super) fn read(name: &'a str) -> Option<Self> {
        let rest = name.strip_prefix(BEFORE)?.strip_suffix(AFTER)?;
        let (time, rest) = rest.split_at_checked(TIME_BYTES)?;
        let rest = rest.strip_prefix('-')?;
        let (cluster, parent) = match rest.rsplit_once(PARENT) {
            Some((cluster, parent)) if is_time(parent) => (cluster, Some(parent)),
            _ => (rest, None),
        };
        (is_time(time) && validate_cluster_id(cluster).is_none()).then_some(Self {
            time,
            cluster,
            name,
            parent,
        })
    }

    pub(super) fn is_in_future(&self, now: Timestamp) -> bool {
        *self.time > *written(horizon(now))
    }
}

/// What a new backup means for the others of its cluster.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Others<'a> {
    /// The result of [`removable`].
    pub(super) surplus: Vec<&'a str>,
    /// The backups with a later date than the new one, the latest first. Either their clock was
    /// wrong or its clock is, so they may be the oldest as well as the newest: they are neither
    /// counted nor removed.
    pub(super) later: Vec<Dated<'a>>,
}

/// The name for a backup beside those names. If its second is taken, it gets the next one, so names
/// stay unique and in order.
pub(super) fn name(names: &[String], contents: &Contents, parent: Option<&str>) -> String {
    let cluster = &contents.cluster;
    let made = contents.label.made.unix_ms();
    let taken: BTreeSet<_> = own(names, cluster).iter().map(|it| it.time).collect();
    let time = |second: u64| written(Timestamp::from_unix_ms(made + 1000 * second));
    let is_taken = |second: &u64| taken.contains(&*time(*second));
    let mut second = (0..=MAX_CLOCK_SKEW_MS / 1000)
        .rev()
        .find(is_taken)
        .unwrap_or(0);
    while is_taken(&second) {
        second += 1;
    }
    let parent = parent
        .and_then(Dated::read)
        .map(|it| format!("{PARENT}{}", it.time));
    format!(
        "{BEFORE}{}-{cluster}{}{AFTER}",
        time(second),
        parent.unwrap_or_default()
    )
}

/// The backups among those names.
pub(super) fn newest_first(names: &[String]) -> Vec<Dated<'_>> {
    let mut all: Vec<_> = names.iter().filter_map(|name| Dated::read(name)).collect();
    all.sort_unstable_by(|a, b| b.cmp(a));
    all
}

/// The backups of a cluster, the newest first.
pub(super) fn own<'a>(names: &'a [String], cluster: &str) -> Vec<Dated<'a>> {
    let mut own = newest_first(names);
    own.retain(|it| it.cluster == cluster);
    own
}

/// The backups of a cluster that are not dated in the future, the newest first.
pub(super) fn made_by<'a>(names: &'a [String], cluster: &str, now: Timestamp) -> Vec<Dated<'a>> {
    let mut own = own(names, cluster);
    own.retain(|it| !it.is_in_future(now));
    own
}

/// Sorts out the other backups of the cluster that has made `new`. The new one is the first of the
/// `keep` that are kept.
pub(super) fn others<'a>(names: &'a [String], new: Dated<'a>, keep: Option<usize>) -> Others<'a> {
    let mut all = own(names, new.cluster);
    all.retain(|it| it.name != new.name);
    let later = all
        .iter()
        .filter(|it| it.time > new.time)
        .copied()
        .collect();
    let kept = keep.map_or(usize::MAX, |keep| keep.saturating_sub(1));
    let old: Vec<_> = all
        .iter()
        .filter(|it| it.time < new.time)
        .skip(kept)
        .copied()
        .collect();
    all.push(new);
    Others {
        surplus: removable(&all, &old),
        later,
    }
}

/// The `old` backups that none of the rest of `all` needs. The oldest chain comes first, and its
/// newest file first, so that no backup ever lacks its parent.
pub(super) fn removable<'a>(all: &[Dated<'a>], old: &[Dated<'a>]) -> Vec<&'a str> {
    let parents: BTreeMap<_, _> = all
        .iter()
        .filter_map(|it| Some((it.time, it.parent?)))
        .collect();
    // The times of a backup's ancestors. Names that were changed by hand can form a circle.
    let ancestors = |of: &Dated<'a>| {
        std::iter::successors(of.parent, |it| parents.get(it).copied()).take(all.len())
    };
    let kept = all.iter().filter(|it| !old.contains(it));
    let needed: BTreeSet<_> = kept.flat_map(&ancestors).collect();
    let mut surplus: Vec<_> = old.iter().filter(|it| !needed.contains(it.time)).collect();
    surplus.sort_by_cached_key(|it| {
        (
            ancestors(it).last().unwrap_or(it.time),
            Reverse(ancestors(it).count()),
        )
    });
    surplus.iter().map(|it| it.name).collect()
}

/// The last time that is not in the future.
pub(super) const fn horizon(now: Timestamp) -> Timestamp {
    Timestamp::from_unix_ms(now.unix_ms() + MAX_CLOCK_SKEW_MS)
}

/// The first names, for a message.
pub(super) fn listed(backups: &[Dated<'_>]) -> String {
    let names: Vec<_> = backups
        .iter()
        .take(MAX_LISTED_NAMES)
        .map(|it| it.name)
        .collect();
    match backups.len() - names.len() {
        0 => names.join(", "),
        more => format!("{} and {more} more", names.join(", ")),
    }
}

fn is_time(text: &str) -> bool {
    text.len() == TIME_BYTES
        && text.bytes().enumerate().all(|(at, byte)| match at {
            8 => byte == b'T',
            15 => byte == b'Z',
            _ => byte.is_ascii_digit(),
        })
}

/// A time as names have it.
fn written(time: Timestamp) -> String {
    // 2026-12-21T10:15:00.000Z
    let text = time.to_string();
    let seconds = text.split('.').next().unwrap_or_default();
    seconds.replace(['-', ':'], "") + "Z"
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::Secret;
    use xmpp_node_api::backup::Label;

    use super::*;

    fn made(at: &str, cluster: &str) -> String {
        name(&[], &contents(at, cluster), None)
    }

    fn contents(at: &str, cluster: &str) -> Contents {
        Contents {
            label: Label {
                made: at.parse().expect("a time"),
                domain: "example.test".to_owned(),
                level: 1,
                release: String::new(),
            },
            cluster: cluster.to_owned(),
            applied: 1,
            bridges: 0,
            users: 0,
            waiting: 0,
            store: None,
            sealing_key: Secret::new(String::new()),
            domain_ca: None,
            increment: None,
        }
    }

    #[test]
    fn only_older_backups_of_the_same_cluster_are_surplus() {
        let names: Vec<String> = [
            made("2026-12-21T10:15:00Z", "c1"),
            made("2026-12-20T10:15:00Z", "c1"),
            made("2026-11-30T23:15:00.500Z", "c1"),
            made("2026-01-01T10:15:00Z", "c1-2"),
            made("2026-01-01T10:15:00Z", "c2"),
        ]
        .into_iter()
        .chain(
            [
                "xmpp.backup",
                "xmpp-c1.backup",
                "xmpp-20261221T101500Z-\u{1b}[2J.backup",
                "xmpp-20261221T101500Z-c1.backup.old",
                "xmpp-2026-12-21T1015Z-c1.backup",
                "xmpp-äääääääää-c1.backup",
            ]
            .map(str::to_owned),
        )
        .collect();
        assert_eq!(names[0], "xmpp-20261221T101500Z-c1.backup");
        let new = Dated::read(&names[0]).expect("a name");
        let surplus = |keep| others(&names, new, keep).surplus;
        assert_eq!(surplus(Some(2)), [&*names[2]]);
        assert_eq!(surplus(Some(1)), [&*names[2], &*names[1]]);
        assert_eq!(surplus(Some(3)), [] as [&str; 0]);
        assert_eq!(surplus(None), [] as [&str; 0]);
        assert_eq!(newest_first(&names)[0].name, names[0]);
        assert_eq!(newest_first(&names[5..]), []);
    }

    #[test]
    fn the_new_backup_stays_whether_it_is_listed_or_not_and_so_do_later_ones() {
        let new = made("2026-12-21T10:15:00.900Z", "c1");
        let new = Dated::read(&new).expect("a name");
        let names = [
            made("2026-12-20T10:15:00Z", "c1"),
            made("2027-12-20T10:15:00Z", "c1"),
            made("2026-12-21T10:15:00Z", "c1"),
        ];
        for listed in [&names[..], &names[..2]] {
            let expected = Others {
                surplus: vec![&names[0]],
                later: newest_first(&names[1..2]),
            };
            assert_eq!(others(listed, new, Some(1)), expected);
        }
    }

    #[test]
    fn backups_of_one_second_get_ascending_names_even_after_pruning() {
        let new = contents("2026-12-21T10:15:00.900Z", "c1");
        let first = name(&[], &new, None);
        let second = name(std::slice::from_ref(&first), &new, Some(&first));
        assert_eq!(
            second,
            "xmpp-20261221T101501Z-c1.after-20261221T101500Z.backup"
        );
        assert_eq!(
            name(&[second], &new, None),
            "xmpp-20261221T101502Z-c1.backup"
        );
    }

    #[test]
    fn pruning_never_leaves_a_backup_without_its_parent() {
        for keep in 1..=16 {
            let mut names: Vec<String> = Vec::new();
            for day in 1..=31 {
                let parent = names.last().filter(|_| day % 7 != 1).cloned();
                let new = name(
                    &names,
                    &contents(&format!("2026-12-{day:02}T03:00:00Z"), "c1"),
                    parent.as_deref(),
                );
                let surplus =
                    others(&names, Dated::read(&new).expect("a name"), Some(keep)).surplus;
                let surplus: Vec<_> = surplus.into_iter().map(str::to_owned).collect();
                names.push(new);
                for gone in surplus {
                    names.retain(|it| *it != gone);
                    let left = newest_first(&names);
                    assert!(
                        left.iter()
                            .filter_map(|it| it.parent)
                            .all(|time| left.iter().any(|it| it.time == time))
                    );
                }
                // The oldest kept backup needs its chain, and nothing else stays.
                let oldest = (day + 1usize).saturating_sub(keep).max(1);
                assert_eq!(
                    names.len(),
                    day - (oldest - 1) / 7 * 7,
                    "keep {keep}, day {day}"
                );
            }
        }
    }
}
