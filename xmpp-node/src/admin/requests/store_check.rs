//! Starts a full pass over the embedded store of each member.
//!
//! Each member repairs only its own store, and an administrator often reaches only one member. So
//! this node asks the others.

use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use xmpp_base::runtime::managed;
use xmpp_node_api::admin::{AdminError, StartedChecks};
use xmpp_node_api::status::StoreBackend;
use xmpp_replication::consensus::Consensus;
use xmpp_replication::peer::Peers;

use crate::store::Store;

pub(super) async fn check_store(
    store: &Store,
    consensus: &Consensus,
    peers: &Peers,
) -> Result<StartedChecks, AdminError> {
    require_embedded(store.status().map(|it| it.backend))?;

    let members = consensus.members();
    let results = join_all(
        members
            .iter()
            .map(|(id, _)| start_check_on(store, consensus, peers, *id)),
    )
    .await;
    // The caller's next status must not be older than the passes that it waits for.
    consensus.ask_all().await;

    let mut checks = StartedChecks::default();
    for ((_, member), result) in members.into_iter().zip(results) {
        match result {
            Ok(()) => checks.started.push(member.name),
            Err(reason) => drop(checks.skipped.insert(member.name, reason.to_owned())),
        }
    }
    checks.started.sort();
    Ok(checks)
}

async fn start_check_on(
    store: &Store,
    consensus: &Consensus,
    peers: &Peers,
    id: u64,
) -> Result<(), &'static str> {
    let has_started = if id == consensus.local.id {
        store.start_check()
    } else {
        let link = peers.link(id).ok_or("it is unreachable")?;
        let answer = link.request(START, vec![Bytes::new()], TIMEOUT).await;
        let answer = answer.map_err(|_| "it did not respond")?;
        serde_json::from_slice(&answer).map_err(|_| "its response is invalid")?
    };

    has_started.then_some(()).ok_or("it has no embedded store")
}

fn require_embedded(backend: Option<StoreBackend>) -> Result<(), AdminError> {
    let (message, fix) = match backend {
        Some(StoreBackend::Sqlite) => return Ok(()),
        Some(StoreBackend::Postgresql) => (
            "the store is in PostgreSQL, so the members have no copies to compare",
            "enable data checksums on the database server, and check it with `pg_amcheck`".into(),
        ),
        None => (
            "the cluster has no store",
            managed::either(
                "to create one, run `xmpp chat enable`",
                "to create one, set spec.chat of XmppCluster <cluster>",
            ),
        ),
    };
    Err(AdminError::conflict(message).with_fix(fix))
}

/// Kind of the request between nodes. It has no body, and its answer is `true` or `false`.
pub(super) const START: u8 = 50;
const TIMEOUT: Duration = Duration::from_secs(5);

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::ErrorCode;

    use super::*;

    #[test]
    fn only_an_embedded_store_is_checked() {
        assert!(require_embedded(Some(StoreBackend::Sqlite)).is_ok());

        for (backend, text) in [
            (Some(StoreBackend::Postgresql), "is in PostgreSQL"),
            (None, "has no store"),
        ] {
            let error = require_embedded(backend).expect_err(text);
            assert_eq!(error.code, ErrorCode::Conflict);
            assert!(error.message.contains(text), "{error:?}");
        }
    }
}
