//! Findings about a store that is slow, full, damaged or incomplete, and about the journal that
//! waits for the stores.

use xmpp_node_api::status::{NodeStatus, StoreBackend, StoreState, StoreStatus};

use super::latency;
use crate::code::Code;
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;
use crate::steps::{command, plugin, replace_volume};

pub(super) fn findings(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    let is_served = |it: &StoreStatus| {
        (it.backend, it.state) == (StoreBackend::Postgresql, StoreState::Complete)
    };
    let served = status.stores().find(|(_, it)| is_served(it));

    let stores = status.stores().filter_map(move |(name, it)| {
        let is_silent = matches!(it.state, StoreState::Slow | StoreState::Failed);
        let mut finding = store((name, it))?;
        if let (StoreState::Filling, Some(cause)) = (it.state, status.slow_cause(name)) {
            finding.fix = latency::repair(name, cause);
        }

        match (it.backend, served) {
            (StoreBackend::Sqlite, _) => Some(finding),
            (_, Some((other, _))) if is_silent => Some(only_for(name, other, status, finding)),
            // The database of all members is named once.
            (StoreBackend::Postgresql, _) => (name == status.name).then_some(finding),
        }
    });
    stores.chain(journal(status)).chain(kept(status))
}

fn kept(status: &NodeStatus) -> Option<Finding> {
    let name = &status.name;
    let what = format!("{name} keeps the store of a former member, whose records no member had");
    let fix = Fix::new(format!(
        "if the members' stores have a gap, copy that directory to the same place on any of \
         them with `rsync -aL`, or let {name} join again"
    ))
    .then("once they have copied its records, delete it, because erasures do not reach it");

    let finding = Finding::new(Code::StoreKept, Severity::Warning, node_object(name), what);
    let finding = finding.with_evidence(status.kept_stores.clone());
    (!status.kept_stores.is_empty()).then(|| finding.with_fix(fix))
}

/// Names the member for which PostgreSQL fails, although it answers the `other`.
fn only_for(name: &str, other: &str, status: &NodeStatus, mut finding: Finding) -> Finding {
    let connection = Fix::new(format!(
        "check the connection from {name} to PostgreSQL: route, firewall, DNS and pg_hba.conf"
    ));
    finding.what += &format!(" on {name}, but not on {other}");

    // Only the leader writes, so it alone notices a server that refuses writes.
    if status.leader.as_ref().is_some_and(|it| it.name == name) {
        finding.fix = connection.then("if that works, ").and(finding.fix);
    } else {
        finding.object = node_object(name);
        finding.fix = connection;
    }
    finding
}

fn store((name, store): (&str, &StoreStatus)) -> Option<Finding> {
    let (code, severity) = match store.state {
        StoreState::Complete => return None,
        StoreState::Filling => (Code::StoreFilling, Severity::Warning),
        StoreState::Slow => (Code::StoreSlow, Severity::Warning),
        StoreState::Full => (Code::StoreFull, Severity::Fault),
        StoreState::Failed => (Code::StoreFailed, Severity::Fault),
        StoreState::Gap => (Code::StoreGap, Severity::Fault),
    };
    let switch = Fix::either(
        "switch to that server with `xmpp store move postgresql`",
        "point spec.chat.postgresql of XmppCluster <cluster> to that server",
    );
    let accept_gap = command(name, "store accept-gap");
    let fix = match (store.state, store.backend) {
        (StoreState::Filling, _) => Fix::new(
            "no action is required, but do not remove another member until the store has been \
             copied",
        ),
        (StoreState::Gap, StoreBackend::Postgresql) => Fix::new(
            "if a restore is running, wait for it to finish. Otherwise, start the database server \
             that has the newest copy, or ",
        )
        .and(switch)
        .and(". Only if no copy has the missing records, accept their loss with ")
        .and(accept_gap),
        (StoreState::Gap, StoreBackend::Sqlite) => Fix::new("start the members that are down, and follow the doctor on hosts that were removed or replaced")
            .then(
                "only if none of them can be started, copy the store directory of each member to a \
                 safe place, then accept the loss of the records with ",
            )
            .and(accept_gap),
        (_, StoreBackend::Postgresql) => Fix::new(
            "repair the PostgreSQL server or the network connection; the store then resumes \
             automatically. If the server is lost, restore its backup on a new server, and ",
        )
        .and(switch),
        (StoreState::Full, _) => Fix::either(
            format!("enlarge the disk of {name}, or set store.dir to another disk"),
            "raise spec.storage.size of XmppCluster <cluster>, if the storage class allows volume \
             expansion",
        )
        .then("the store then resumes automatically. To free space by erasing data, see ")
        .and(plugin("erasure list"))
        .and(" and the retention settings ")
        .and(Fix::either("of `xmpp chat`", "in spec.chat")),
        (StoreState::Failed, _) => Fix::new(format!(
            "fix the reported error; {name} retries automatically, and rebuilds a damaged file \
             from the intact records of all members"
        ))
        .and(Fix::either(
            "",
            format!("; if the volume is damaged, run {}", replace_volume(name)),
        )),
        (StoreState::Slow | StoreState::Complete, _) => Fix::either(
            format!("give {name} a faster disk, or set store.dir to a dedicated disk"),
            format!(
                "check the volume and the Kubernetes node of {name}, or use a storage class with \
                 faster disks (spec.storage.storageClassName)"
            ),
        ),
    };
    let words = match (store.state, store.backend) {
        (StoreState::Gap, StoreBackend::Postgresql) => "is missing records",
        (state, _) => state.words(),
    };
    let (object, what) = match store.backend {
        StoreBackend::Sqlite => (node_object(name), format!("the store of {name} {words}")),
        StoreBackend::Postgresql => (
            "database PostgreSQL".to_owned(),
            format!("the store in PostgreSQL {words}"),
        ),
    };
    let finding = Finding::new(code, severity, object, what).with_evidence(store.cause.clone());
    Some(
        finding
            .with_evidence_line(format!(
                "{name} has written {} of {} records",
                store.cursor, store.last
            ))
            .with_fix(fix),
    )
}

fn journal(status: &NodeStatus) -> Option<Finding> {
    let journal = status.filling_journal()?;
    let (severity, what) = match journal.used >= journal.most / 10 * 9 {
        true => (
            Severity::Fault,
            "the journal of pending store writes is full or nearly full; when it is full, new \
             writes are rejected",
        ),
        false => (
            Severity::Warning,
            "the stores are falling behind, and the journal of pending writes is half full",
        ),
    };
    let finding = Finding::new(Code::JournalFills, severity, "module store", what);
    Some(
        finding
            .with_evidence_line(format!("{} of {} bytes", journal.used, journal.most))
            .with_fix(
                Fix::new("repair the stores (run ")
                    .and(command("<pod>", "store show"))
                    .and(" on each member)")
                    .then("if the nodes have enough memory, enlarge the journal temporarily with ")
                    .and(Fix::either(
                        "`xmpp cluster limits --budget store=SIZE`",
                        "spec.limits.budgets.store of XmppCluster <cluster>",
                    ))
                    .then("to deliver messages without archiving them, ")
                    .and(Fix::either(
                        "run `xmpp chat enable --without archive`",
                        "set spec.chat.archive to false",
                    )),
            ),
    )
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::status::LimitUsage;
    use xmpp_node_api::testing::{NOW, sample};

    use super::*;

    #[test]
    fn a_store_and_the_journal_are_named_once_and_only_when_they_are_not_well() {
        let codes = |state, used| {
            let mut status = sample(2);
            status.store = Some(StoreStatus {
                state,
                ..StoreStatus::default()
            });
            status.budgets = vec![LimitUsage {
                name: "store".to_owned(),
                used,
                most: 100,
            }];
            let found = crate::status::findings(&status, NOW).into_iter();
            found.map(|it| it.code).collect::<Vec<_>>()
        };
        assert_eq!(codes(StoreState::Complete, 25), [""; 0]);
        assert_eq!(
            codes(StoreState::Failed, 50),
            ["store_failed", "journal_fills"]
        );
        assert_eq!(codes(StoreState::Slow, 95), ["journal_fills", "store_slow"]);
    }

    #[test]
    fn a_gap_is_accepted_only_as_the_last_resort_on_both_platforms() {
        let gap = StoreStatus {
            state: StoreState::Gap,
            backend: StoreBackend::Postgresql,
            ..StoreStatus::default()
        };
        let fix = store(("xmpp-1", &gap)).expect("a finding").fix;
        for (text, switch) in [
            (fix.on_hosts, "xmpp store move"),
            (fix.on_kubernetes, "spec.chat.postgresql"),
        ] {
            let steps = ["wait", "newest copy", switch, "Only if", "accept-gap"];
            let positions = steps.map(|it| text.find(it).expect(it));
            assert!(positions.is_sorted(), "{text}");
        }
    }
}
