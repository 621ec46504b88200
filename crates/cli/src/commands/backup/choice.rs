//! Chooses the backup that a folder or bucket stands for.
//!
//! The newest name is not always the backup that somebody wants. A cluster that was started empty
//! in the place of a lost one writes newer backups without any data, and a clock that was once
//! ahead has left old backups with new dates.

use std::collections::BTreeMap;

use xmpp_node_api::time::Timestamp;

use super::Warning;
use super::dated::{self, Dated};
use crate::managed;

/// The chosen backup.
#[derive(Debug)]
pub(super) struct Choice<'a> {
    pub(super) name: &'a str,
    /// Why another one may be the right one.
    pub(super) doubts: Vec<Warning>,
}

/// Chooses the newest backup whose date has come, of `cluster` if that is given. If no date has
/// come, the newest of all.
pub(super) fn choose<'a>(
    names: &'a [String],
    cluster: Option<&str>,
    now: Timestamp,
) -> Option<Choice<'a>> {
    let mut all = dated::newest_first(names);
    all.retain(|backup| cluster.is_none_or(|id| id == backup.cluster));
    let (future, past): (Vec<Dated<'_>>, Vec<_>) =
        all.iter().partition(|backup| backup.is_in_future(now));
    let chosen = past.first().or_else(|| future.first())?;
    let mut doubts = Vec::new();
    let mut clusters = BTreeMap::new();
    for backup in past.iter().chain(&future) {
        clusters.entry(backup.cluster).or_insert(*backup);
    }
    if clusters.len() > 1 {
        let mut newest: Vec<_> = clusters.into_values().collect();
        newest.sort_unstable_by(|a, b| b.cmp(a));
        doubts.push(Warning {
            problem: format!(
                "found backups of {} clusters; the newest backup of each: {}",
                newest.len(),
                dated::listed(&newest)
            ),
            fix: managed::either(
                "specify one backup, or pass --cluster with the cluster ID from the end of a backup's file name. To inspect a \
                 backup, run `xmpp backup show`",
                "to restore one of them, set spec.restoreFrom.name of XmppCluster <cluster> to its name",
            ),
        });
    }
    // A single backup leaves nothing to choose, whatever its date is.
    if !future.is_empty() && all.len() > 1 {
        doubts.push(Warning {
            problem: format!(
                "cannot determine the newest backup, because these backups have a date in the future: {}",
                dated::listed(&future)
            ),
            fix: format!(
                "specify one backup, or correct this machine's clock if the current time is not {} UTC",
                now.shown()
            ),
        });
    }
    Some(Choice {
        name: chosen.name,
        doubts,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: &str = "xmpp-20261219T030000Z-lost.backup";
    const LOST: &str = "xmpp-20261220T030000Z-lost.backup";
    const EMPTY: &str = "xmpp-20261221T030000Z-empty.backup";
    /// The clocks of two machines never agree exactly.
    const SOON: &str = "xmpp-20261221T120100Z-lost.backup";
    const FUTURE: &str = "xmpp-20271201T030000Z-lost.backup";
    const FURTHER: &str = "xmpp-20271202T030000Z-lost.backup";

    #[test]
    fn other_clusters_and_dates_in_the_future_raise_doubts() {
        let now = "2026-12-21T12:00:00Z".parse().expect("a time");
        let check = |names: &[&str], cluster, chosen: Option<&str>, doubts: &[&str]| {
            let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
            let choice = choose(&names, cluster, now);
            assert_eq!(choice.as_ref().map(|it| it.name), chosen, "{names:?}");
            let raised = choice.map(|it| it.doubts).unwrap_or_default();
            assert_eq!(raised.len(), doubts.len(), "{raised:?}");
            for (raised, end) in raised.iter().zip(doubts) {
                assert!(raised.problem.ends_with(end), "{raised:?}");
            }
        };
        let (both, ahead) = (format!("{EMPTY}, {LOST}"), format!("{FURTHER}, {FUTURE}"));
        check(&[LOST, OLD, "notes"], None, Some(LOST), &[]);
        check(&[LOST, SOON], None, Some(SOON), &[]);
        check(&[OLD, LOST, EMPTY], None, Some(EMPTY), &[&both]);
        check(&[OLD, LOST, EMPTY], Some("lost"), Some(LOST), &[]);
        check(&[OLD, LOST, EMPTY], Some("los"), None, &[]);
        check(&[FUTURE, LOST], None, Some(LOST), &[FUTURE]);
        check(&[FUTURE, FURTHER], None, Some(FURTHER), &[&ahead]);
        check(&[FUTURE], None, Some(FUTURE), &[]);
        check(&[FUTURE, EMPTY], Some("empty"), Some(EMPTY), &[]);
        check(&[FUTURE, LOST, EMPTY], None, Some(EMPTY), &[&both, FUTURE]);
        check(&["notes"], None, None, &[]);
    }
}
