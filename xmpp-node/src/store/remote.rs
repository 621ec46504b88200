//! The requests between the stores of two members, in postcard. An empty answer says that the store
//! cannot answer.

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use xmpp_core::modules::store::{Answer, Query};
use xmpp_store::Batch;

use super::{ATTEMPT, Store};

/// Kind of the request between nodes.
pub(crate) const KIND: u8 = 40;

#[derive(Serialize, Deserialize)]
enum Request {
    /// A query, and the cursor that it needs. Its answer is an [`Answer`].
    Query(u64, Query),
    /// The records after the first number, up to the second. Its answer is a [`Batch`].
    Read(u64, u64),
    /// Asks the leader to write the records up to this one to PostgreSQL now. Its answer is the
    /// cursor.
    Write(u64),
}

impl Store {
    /// Answers a request of the kind [`KIND`].
    pub(crate) async fn answer_member(&self, from: u64, body: &[u8]) -> Bytes {
        let answer = async {
            self.consensus
                .members()
                .iter()
                .find(|(id, _)| *id == from)?;
            match postcard::from_bytes(body).ok()? {
                Request::Query(cursor, query) => {
                    postcard::to_stdvec(&self.query_here(cursor, &query).await?).ok()
                }
                Request::Read(after, through) => {
                    postcard::to_stdvec(&self.read_here(after, through).await?).ok()
                }
                Request::Write(cursor) => {
                    let external = self.plan().present.clone().filter(|_| self.leads())?;
                    postcard::to_stdvec(&self.catch_up_external(&external, cursor).await?).ok()
                }
            }
        };
        answer.await.unwrap_or_default().into()
    }

    /// The answer of the first other member that has one.
    pub(super) async fn query_elsewhere(&self, cursor: u64, query: &Query) -> Option<Answer> {
        let request = Request::Query(cursor, query.clone());
        for other in self.others() {
            if let Some(answer) = self.ask(other.id, &request).await {
                return Some(answer);
            }
        }
        None
    }

    /// The next records of a member, if it has any in this range.
    pub(super) async fn read_elsewhere(
        &self,
        member: u64,
        after: u64,
        through: u64,
    ) -> Option<Batch> {
        let batch: Batch = self.ask(member, &Request::Read(after, through)).await?;
        (batch.after == after && (after + 1..=through).contains(&batch.through)).then_some(batch)
    }

    /// The cursor of PostgreSQL, once the leader has written the records up to `cursor`.
    pub(super) async fn written_elsewhere(&self, leader: u64, cursor: u64) -> Option<u64> {
        self.ask(leader, &Request::Write(cursor)).await
    }

    async fn ask<T: DeserializeOwned>(&self, member: u64, request: &Request) -> Option<T> {
        let body = Bytes::from(postcard::to_stdvec(request).ok()?);
        let answer = self
            .peers
            .link(member)?
            .request(KIND, vec![body], ATTEMPT)
            .await
            .ok()?;
        postcard::from_bytes(&answer).ok()
    }
}
