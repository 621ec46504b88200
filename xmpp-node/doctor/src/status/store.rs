//! Findings about a store that is slow, full, damaged or incomplete, and about the journal that waits for the stores.

use xmpp_node_api::status::{NodeStatus, StoreBackend, StoreState, StoreStatus};

use crate::code::Code;
use crate::finding::{Finding, Severity};

pub(super) fn findings(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    // The database of all members is named once.
    let stores = status
        .stores()
        .filter(|(name, it)| it.backend == StoreBackend::Sqlite || *name == status.name);
    stores.filter_map(store).chain(journal(status))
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
    let fix = match (store.state, store.backend) {
        (StoreState::Filling, _) => {
            "no action is required, but do not remove another member until the store has been copied".to_owned()
        }
        (StoreState::Gap, StoreBackend::Postgresql) => {
            "if a restore is running, wait for it to finish. Otherwise, start the database server that has the newest copy, \
             or switch to that server with `xmpp store move postgresql`. Only if no copy has the missing records, accept \
             their loss with `xmpp store accept-gap`"
                .to_owned()
        }
        (StoreState::Gap, StoreBackend::Sqlite) => {
            "start the members that are down; only if none of them can be started, back up the store/damaged directory (if there is one), then accept the loss of the records with `xmpp store accept-gap`"
                .to_owned()
        }
        (_, StoreBackend::Postgresql) => {
            "repair the PostgreSQL server or the network connection; the store then resumes automatically. If \
             the server is lost, restore its backup on a new server, and switch to that server with `xmpp store \
             move postgresql`"
                .to_owned()
        }
        (StoreState::Full, _) => format!(
            "enlarge the disk of {name}, or set store.dir to another disk; the store then resumes \
             automatically. To free space by erasing data, see `xmpp erasure list` and the retention settings \
             of `xmpp chat`"
        ),
        (StoreState::Failed, _) => format!(
            "fix the reported error; {name} retries automatically, and replaces a damaged file if another \
             member has a complete store"
        ),
        (StoreState::Slow | StoreState::Complete, _) => {
            format!("give {name} a faster disk, or set store.dir to a dedicated disk")
        }
    };
    let words = match (store.state, store.backend) {
        (StoreState::Gap, StoreBackend::Postgresql) => "is missing records",
        (state, _) => state.words(),
    };
    let (object, what) = match store.backend {
        StoreBackend::Sqlite => (
            format!("node {name}"),
            format!("the store of {name} {words}"),
        ),
        StoreBackend::Postgresql => (
            "database PostgreSQL".to_owned(),
            format!("the store in PostgreSQL {words}"),
        ),
    };
    let finding = Finding::new(code, severity, object, what).all_seen(store.cause.clone());
    Some(
        finding
            .seen(format!(
                "{name} has written {} of {} records",
                store.cursor, store.last
            ))
            .mended_by(fix),
    )
}

fn journal(status: &NodeStatus) -> Option<Finding> {
    let journal = status.filling_journal()?;
    let (severity, what) = match journal.used >= journal.most / 10 * 9 {
        true => (
            Severity::Fault,
            "the journal of pending store writes is full or nearly full; when it is full, new writes are rejected",
        ),
        false => (
            Severity::Warning,
            "the stores are falling behind, and the journal of pending writes is half full",
        ),
    };
    let finding = Finding::new(Code::JournalFills, severity, "module store", what);
    Some(finding.seen(format!("{} of {} bytes", journal.used, journal.most)).mended_by(
        "repair the stores (run `xmpp store show` on each member); if the nodes have enough memory, enlarge the journal temporarily with `xmpp cluster limits --budget store=SIZE`; to deliver messages without archiving them, run `xmpp chat enable --without archive`",
    ))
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
}
