//! What is wrong with a store, and what helps, in the words that all programs use.

use std::fmt;

use super::{LimitUsage, NodeStatus, StoreBackend, StoreState, StoreStatus};

impl StoreStatus {
    /// What is wrong, as words that follow "the store".
    #[must_use]
    pub fn fault(&self) -> Option<String> {
        let lacks = self.last.saturating_sub(self.cursor);
        let state = match self.state {
            StoreState::Complete => return None,
            StoreState::Filling => format!("is being filled, {lacks} records are left"),
            StoreState::Slow => format!("is slow, {lacks} records behind"),
            StoreState::Full => "is full".to_owned(),
            StoreState::Failed => "has failed".to_owned(),
            StoreState::Gap => "lacks records that no member has".to_owned(),
        };
        Some(match &self.cause {
            Some(cause) => format!("{state}: {cause}"),
            None => state,
        })
    }
}

impl NodeStatus {
    /// How full the journal is, which holds what the stores have not synced yet; none without a store.
    #[must_use]
    pub fn journal(&self) -> Option<&LimitUsage> {
        self.store.as_ref()?;
        self.budgets.iter().find(|it| it.name == "store")
    }

    /// The journal, if half of it is used. Files can take only a quarter, so the stores do not keep up then.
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
