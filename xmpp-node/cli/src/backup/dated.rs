//! The names that `xmpp backup` gives to the files in a folder or bucket: `xmpp-20261221T101500Z-<cluster id>.backup`.
//! Pure.
//!
//! The id keeps clusters apart. If somebody starts an empty cluster in the place of a lost one, its backups go to the same
//! folder, and never displace those of the lost one.

use xmpp_node_api::backup::Contents;
use xmpp_node_api::config::cluster_id_fault;
use xmpp_node_api::time::Timestamp;

const BEFORE: &str = "xmpp-";
/// The end of the name of a backup, by which an object of a bucket is told from a folder.
pub(super) const AFTER: &str = ".backup";
/// Bytes of a time such as `20261221T101500Z`.
const TIME_BYTES: usize = 16;
/// By how much the clocks of two machines may differ before a date counts as one in the future, milliseconds.
const CLOCKS_AGREE_MS: u64 = 5 * 60 * 1000;
/// The most names in a message.
const LISTED: usize = 4;

/// A name of ours. They are ordered by their time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Dated<'a> {
    time: &'a str,
    pub(super) cluster: &'a str,
    pub(super) name: &'a str,
}

impl<'a> Dated<'a> {
    fn read(name: &'a str) -> Option<Self> {
        let rest = name.strip_prefix(BEFORE)?.strip_suffix(AFTER)?;
        let (time, cluster) = rest.split_at_checked(TIME_BYTES)?;
        let cluster = cluster.strip_prefix('-')?;
        let is_time = time.bytes().enumerate().all(|(at, byte)| match at {
            8 => byte == b'T',
            15 => byte == b'Z',
            _ => byte.is_ascii_digit(),
        });
        (is_time && cluster_id_fault(cluster).is_none()).then_some(Self {
            time,
            cluster,
            name,
        })
    }

    pub(super) fn is_in_future(&self, now: Timestamp) -> bool {
        *self.time > *written(horizon(now))
    }
}

/// What a new backup means for the others of its cluster.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Others<'a> {
    /// Those that are older than the kept ones, the oldest first.
    pub(super) surplus: Vec<&'a str>,
    /// Those with a later date than the new one, the latest first. Either their clock was wrong or its clock is, so they may
    /// be the oldest as well as the newest: they are neither counted nor removed.
    pub(super) later: Vec<Dated<'a>>,
}

/// The name for a backup.
pub(super) fn name(contents: &Contents) -> String {
    let time = written(contents.label.made);
    format!("{BEFORE}{time}-{}{AFTER}", contents.cluster)
}

/// The backups among those names.
pub(super) fn newest_first(names: &[String]) -> Vec<Dated<'_>> {
    let mut all: Vec<_> = names.iter().filter_map(|name| Dated::read(name)).collect();
    all.sort_unstable_by(|a, b| b.cmp(a));
    all
}

/// The names of a cluster's backups that are not dated after `now`, the newest first.
pub(super) fn made_by<'a>(names: &'a [String], cluster: &str, now: Timestamp) -> Vec<&'a str> {
    let now = written(now);
    let own = newest_first(names)
        .into_iter()
        .filter(|it| it.cluster == cluster && *it.time <= *now);
    own.map(|it| it.name).collect()
}

/// Sorts out the other backups of the cluster that has made `new`. The new one is the first of the `keep` that are kept.
pub(super) fn others<'a>(names: &'a [String], new: &Contents, keep: Option<usize>) -> Others<'a> {
    let time = written(new.label.made);
    let mut own = newest_first(names);
    own.retain(|backup| backup.cluster == new.cluster && backup.time != time);
    let (later, older): (Vec<_>, Vec<_>) = own.into_iter().partition(|it| *it.time > *time);
    let kept = keep.map_or(usize::MAX, |keep| keep.saturating_sub(1));
    let surplus = older.iter().skip(kept).rev().map(|backup| backup.name);
    Others {
        surplus: surplus.collect(),
        later,
    }
}

/// The last time that is not in the future.
pub(super) const fn horizon(now: Timestamp) -> Timestamp {
    Timestamp::from_unix_ms(now.unix_ms() + CLOCKS_AGREE_MS)
}

/// The first names, for a message.
pub(super) fn listed(backups: &[Dated<'_>]) -> String {
    let names: Vec<_> = backups.iter().take(LISTED).map(|it| it.name).collect();
    match backups.len() - names.len() {
        0 => names.join(", "),
        more => format!("{} and {more} more", names.join(", ")),
    }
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
        name(&contents(at, cluster))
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
        let new = contents("2026-12-21T10:15:00Z", "c1");
        let surplus = |keep| others(&names, &new, keep).surplus;
        assert_eq!(surplus(Some(2)), [&*names[2]]);
        assert_eq!(surplus(Some(1)), [&*names[2], &*names[1]]);
        assert_eq!(surplus(Some(3)), [] as [&str; 0]);
        assert_eq!(surplus(None), [] as [&str; 0]);
        assert_eq!(newest_first(&names)[0].name, names[0]);
        assert_eq!(newest_first(&names[5..]), []);
    }

    /// A bucket is listed before the backup is made, so it has that name only if two backups are made in one second.
    #[test]
    fn the_new_backup_stays_whether_it_is_listed_or_not_and_so_do_later_ones() {
        let new = contents("2026-12-21T10:15:00.900Z", "c1");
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
            assert_eq!(others(listed, &new, Some(1)), expected);
        }
    }
}
