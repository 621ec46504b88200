//! What is wrong with a store, in the words that all programs use.

use std::fmt;

use super::{LimitUsage, NodeStatus, StoreBackend, StoreState, StoreStatus};

impl StoreState {
    /// The state as a phrase to append to "the store".
    #[must_use]
    pub const fn words(self) -> &'static str {
        match self {
            Self::Complete => "is complete",
            Self::Filling => "is catching up",
            Self::Slow => "is slow",
            Self::Full => "is full",
            Self::Failed => "has failed",
            Self::Gap => "is missing records that no member can provide",
        }
    }
}

impl StoreStatus {
    /// The problem, if any, as a phrase to append to "the store".
    #[must_use]
    pub fn problem(&self) -> Option<String> {
        let words = self.state.words();
        let lacks = self.last.saturating_sub(self.cursor);
        let state = match self.state {
            StoreState::Complete => return None,
            StoreState::Filling | StoreState::Slow => format!("{words}, {lacks} records behind"),
            StoreState::Full | StoreState::Failed | StoreState::Gap => words.to_owned(),
        };
        Some(match &self.cause {
            Some(cause) => format!("{state}: {cause}"),
            None => state,
        })
    }
}

impl NodeStatus {
    /// The store status reported by this node and each reachable member, with the member's name.
    pub fn stores(&self) -> impl Iterator<Item = (&str, &StoreStatus)> {
        let peers = self.peers.iter().filter(|it| it.reachable);
        let peers =
            peers.filter_map(|it| Some((it.name.as_str(), it.health.as_ref()?.store.as_ref()?)));
        self.store
            .iter()
            .map(|it| (self.name.as_str(), it))
            .chain(peers)
    }

    /// Usage of the journal, which holds records not yet synced to the stores; `None` without a
    /// store.
    #[must_use]
    pub fn journal(&self) -> Option<&LimitUsage> {
        self.store.as_ref()?;
        self.budgets.iter().find(|it| it.name == "store")
    }

    /// The journal, if it is at least half full. Files can use only a quarter, so this indicates
    /// lagging stores.
    #[must_use]
    pub fn filling_journal(&self) -> Option<&LimitUsage> {
        self.journal().filter(|it| it.used >= it.most / 2)
    }
}

impl fmt::Display for StoreBackend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Sqlite => "SQLite",
            Self::Postgresql => "PostgreSQL",
        })
    }
}
