//! Decisions that rely on the members' stores: whether one may restart or leave, and whether
//! records are given up.
//!
//! Raft is healthy with empty stores, so replacing the members one after the other would lose all
//! rows unless these rules wait for the filling.

use std::collections::BTreeSet;

use tracing::warn;
use xmpp_core::modules::references;
use xmpp_core::modules::store::Command;
use xmpp_node_api::admin::AdminError;
use xmpp_node_api::status::{NodeStatus, StoreBackend, StoreState, StoreStatus};

use super::database::store_backend;
use super::state::Writer;
use crate::store::Store;
use crate::store::backend::Backend;

/// Lets this node's store go on without the records that no reachable member has. The others
/// then fill theirs from it.
pub(super) async fn accept_store_gap(state: &Writer, store: &Store) -> Result<(), AdminError> {
    let old = store_backend(&state.router());
    // A move away from a server that is lost for good would wait for ever.
    let is_left = |it: &StoreStatus| {
        it.backend == StoreBackend::Postgresql
            && it.state == StoreState::Failed
            && it.moving.is_some()
    };
    let has_gap =
        |it: &StoreStatus| it.state == StoreState::Gap || store.row_without_copy().is_some();
    let status = store.status();
    let Some(status) = status.filter(|it| has_gap(it) || is_left(it)) else {
        return Err(
            AdminError::conflict("the store of this node is not missing any records")
                .with_fix("check the state of the store with `xmpp store show`"),
        );
    };
    if let Some(name) = store.member_with_server() {
        let text = format!("{name} is connected to a PostgreSQL server that has all records");
        return Err(AdminError::conflict(text).with_fix(
            "make that server reachable from this node; if the server has just failed, try again in 10 s",
        ));
    }
    let mut backend = Backend::decode(&old);
    let level = state.router().level();
    let kept = backend.before_gap(is_left(&status), level);
    let new = backend.encode();
    if new != old {
        state.propose(&Command::SetBackend(old, new).into()).await?;
    }
    // A message may outlast the rows that tell which files it names.
    if references::indexed_through(&state.router()).is_some() {
        state.propose(&references::Command::Restart.into()).await?;
    }
    for database in kept {
        warn!(
            database,
            "this database is not emptied, because it may have records that are missing from the current store; later erasures do not apply to this database"
        );
    }
    store.accept_gap();
    Ok(())
}

/// Whether a voter may stop for a moment. `others` are the other voters. One whose own store is not
/// complete takes nothing with it, and a restart may be what mends it.
pub(super) fn restart(status: &NodeStatus, id: u64, others: &BTreeSet<u64>) -> Result<(), String> {
    let lacking = lacking(status, others);
    let majority = others.len().div_ceil(2) + 1;
    let is_enough = others.len() - lacking.len() >= majority.min(others.len());
    if is_enough || store_of(status, id).is_some_and(|it| it.state != StoreState::Complete) {
        return Ok(());
    }
    Err(lacking.join("; "))
}

/// Whether these `voters` may go on without the members that are `leaving`.
///
/// A complete store may leave only if a majority of the rest is complete. One that does not answer
/// may be complete, and may never return: so another must be.
pub(super) fn leave(
    status: &NodeStatus,
    leaving: &BTreeSet<u64>,
    voters: &BTreeSet<u64>,
) -> Result<(), String> {
    let lacking = lacking(status, voters);
    let needed = |id: &u64| match store_of(status, *id) {
        Some(store) if store.state == StoreState::Complete => voters.len() / 2 + 1,
        Some(store) if store.cursor == 0 && store.state != StoreState::Failed => 0,
        Some(_) | None => 1,
    };
    if leaving
        .iter()
        .all(|id| voters.len() - lacking.len() >= needed(id))
    {
        return Ok(());
    }
    Err(format!(
        "too few complete stores would remain: {}",
        lacking.join("; ")
    ))
}

fn store_of(status: &NodeStatus, id: u64) -> Option<&StoreStatus> {
    if id == status.id.0 {
        return status.store.as_ref();
    }
    let peer = status
        .peers
        .iter()
        .find(|it| it.id.0 == id && it.reachable)?;
    peer.health.as_ref()?.store.as_ref()
}

/// A sentence for each of these members whose store is not complete. There are none unless each
/// member has a store of its own.
fn lacking(status: &NodeStatus, ids: &BTreeSet<u64>) -> Vec<String> {
    if status
        .store
        .as_ref()
        .is_none_or(|it| it.backend != StoreBackend::Sqlite)
    {
        return Vec::new();
    }
    let names = status
        .peers
        .iter()
        .map(|it| (it.id.0, &it.name))
        .chain([(status.id.0, &status.name)]);
    let sentences =
        names
            .filter(|(id, _)| ids.contains(id))
            .filter_map(|(id, name)| match store_of(status, id) {
                Some(store) if store.state == StoreState::Complete => None,
                Some(StoreStatus {
                    cause: Some(cause), ..
                }) => Some(format!("the store of {name} is not complete: {cause}")),
                Some(_) => Some(format!("the store of {name} is not complete")),
                None => Some(format!("{name} does not report the state of its store")),
            });
    sentences.collect()
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::testing::sample;

    use super::*;

    /// The status of `xmpp1`, with a letter for the store of each of three members: `.` complete,
    /// `f` filling, `e` empty, `u` unreachable.
    fn status(members: &str) -> NodeStatus {
        let mut stores = members.chars().map(|letter| {
            let state = if letter == '.' {
                StoreState::Complete
            } else {
                StoreState::Filling
            };
            (letter != 'u').then(|| StoreStatus {
                state,
                cursor: (letter != 'e').into(),
                ..StoreStatus::default()
            })
        });
        let mut status = sample(1);
        status.store = stores.next().flatten();
        for (peer, store) in status.peers.iter_mut().zip(stores) {
            peer.health = Some(xmpp_node_api::status::Health {
                store,
                ..sample(1).health()
            });
        }
        status
    }

    #[test]
    fn the_third_member_may_restart_or_leave_only_if_its_store_is_not_needed() {
        for (members, may_restart, may_leave) in [
            ("...", true, true),
            (".f.", false, false),
            (".ff", true, true),
            ("fff", true, false),
            ("ffe", true, true),
            ("..u", true, true),
            (".fu", false, true),
            ("ffu", false, false),
            // The cluster has no store.
            ("uuu", true, true),
        ] {
            let status = status(members);
            let rest = [1, 2].into();
            let verdicts = (
                restart(&status, 3, &rest).is_ok(),
                leave(&status, &[3].into(), &rest).is_ok(),
            );
            assert_eq!(verdicts, (may_restart, may_leave), "{members}");
        }
    }
}
