//! The store of a former member that has records which no member has.
//!
//! A removed node renames such a store instead of deleting it. Any member that lacks records fills
//! its own store from the kept ones in its directory, as from another member. Later erasures follow
//! as further records, so nothing that was erased returns. Once its own store is complete, it
//! deletes the one that it has copied. It keeps others, because a cursor also advances over a gap
//! that an administrator has accepted.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use tracing::{info, warn};
use xmpp_base::security::identity::{self, kept_stores};
use xmpp_node_api::status::{StoreState, StoreStatus};
use xmpp_store::{Batch, Database, Error, Sqlite};

use super::embedded::open;
use super::writer::Writer;
use super::{Store, blocking};

impl Store {
    /// What the other members say of their stores now.
    pub(crate) async fn of_members(&self) -> Vec<StoreStatus> {
        self.consensus.ask_all().await;
        self.others().into_iter().map(|it| it.store).collect()
    }

    /// Whether the closed store has records that none of the `members` has. If it cannot be read,
    /// it may.
    pub(crate) async fn has_more_than(&self, members: &[StoreStatus], cluster: String) -> bool {
        if !self.embedded.exists() {
            return false;
        }
        let embedded = self.embedded.clone();
        match blocking(move || embedded.open(&cluster)?.cursor()).await {
            Ok(cursor) => cursor > 0 && !members.iter().any(|it| has_records(it, cursor)),
            Err(_) => !members.iter().any(|it| it.state == StoreState::Complete),
        }
    }
}

/// A complete store gets the records after its cursor from the journal.
fn has_records(store: &StoreStatus, through: u64) -> bool {
    match store.state {
        StoreState::Complete | StoreState::Slow => store.last >= through,
        StoreState::Filling | StoreState::Full | StoreState::Gap => store.cursor >= through,
        StoreState::Failed => false,
    }
}

/// A kept store that a member is copying.
pub(super) struct Source {
    path: PathBuf,
    database: Arc<dyn Database>,
}

impl Writer<'_> {
    /// The next records up to `through`, if a kept store has them.
    pub(super) async fn read_kept(&mut self, through: u64) -> Option<Batch> {
        let after = self.written;
        let cluster = self.store.applied.router().cluster().to_owned();
        let dir = self.store.embedded.parent();
        let known = self.kept.clone();
        let read = blocking(move || {
            let is_further = |it: &Arc<Source>| it.database.cursor().is_ok_and(|it| it > after);
            let others = || sources(&dir, &cluster).find(is_further);
            let Some(source) = known.filter(is_further).or_else(others) else {
                return Ok(None);
            };
            Ok(Some((source.database.read(after, through)?, source)))
        });

        let read = read.await;
        let (batch, source) = read
            .inspect_err(|error| warn!(%error, "cannot read a kept store"))
            .ok()??;
        self.kept = Some(source);
        Some(batch)
    }

    /// Deletes the kept store that was copied, which later erasures would not reach.
    pub(super) async fn forget_kept(&mut self) -> Result<(), Error> {
        let Some(source) = self.kept.take() else {
            return Ok(());
        };
        blocking(move || {
            let path = source.path.clone();
            drop(source);
            info!(path = %path.display(), "deleting a kept store: this member has copied it");
            identity::remove(&path).map_err(|error| Error::Failed(error.to_string()))
        })
        .await
    }
}

/// The kept stores of this cluster. Each step blocks.
fn sources(dir: &Path, cluster: &str) -> impl Iterator<Item = Arc<Source>> {
    // A copy that is still on its way has no file yet.
    let paths = kept_stores(dir).into_iter();
    let whole = paths.filter(|it| it.join(Sqlite::FILE).exists());
    whole.filter_map(move |path| {
        let database = open(&path, cluster).ok()?;
        Some(Arc::new(Source { path, database }))
    })
}
