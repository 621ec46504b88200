//! Confirms a page of stored offline messages before it is proposed.
//!
//! `apply` erases the whole range of such a page on all members. So rows that one damaged index
//! omits would be lost before the check could find the damage.

use tokio::time::timeout;
use xmpp_core::modules::store::{Answer, Failure, Page, Query};
use xmpp_core::router::SessionId;

use super::{CATCH_UP_TIMEOUT, Store};

impl Store {
    /// The answer to propose for a lookup of a session, given that of one store.
    pub(super) async fn confirmed(
        &self,
        session: SessionId,
        cursor: u64,
        query: &Query,
        answer: Answer,
    ) -> Answer {
        let page = answer?;
        let expected = self.backlog(session, query);
        if expected <= page.rows.len() as u64 || self.plan().present.is_some() {
            return Ok(page);
        }

        match timeout(2 * CATCH_UP_TIMEOUT, self.query_elsewhere(cursor, query)).await {
            Ok(Some(Ok(other))) if omits(&page, &other) => {
                if self.backlog(session, query) == expected
                    && self.checks.status().running.is_none()
                {
                    self.start_check();
                }
                Ok(other)
            }
            Ok(Some(Ok(_))) => Ok(page),
            // The messages wait for the rebuild.
            _ if self.is_damaged() => Err(Failure::Unavailable),
            _ => Ok(page),
        }
    }

    /// How many stored offline messages the user of a session has, if the query is for those.
    fn backlog(&self, session: SessionId, query: &Query) -> u64 {
        let router = self.applied.router();
        let user = router
            .session(session)
            .and_then(|it| router.user(it.name.bare_str()));
        user.map(|it| it.offline_backlog())
            .filter(|it| it.query().as_ref() == Some(query))
            .map_or(0, |it| it.messages())
    }
}

/// Whether the first difference is a row that only `other` has. A backlog is ordered by id.
fn omits(page: &Page, other: &Page) -> bool {
    let mut pairs = page.rows.iter().zip(&other.rows);
    match pairs.find(|(own, other)| own.id != other.id) {
        Some((own, other)) => other.id < own.id,
        None => page.is_complete && page.rows.len() < other.rows.len(),
    }
}
