//! The requests between the stores of two members, in postcard. An empty answer says that the store
//! cannot answer.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use xmpp_core::modules::store::{Answer, Query};
use xmpp_store::{Batch, Excerpt, Holes, IndexPosition, Lost};

use super::comparing::Asked;
use super::{ATTEMPT_TIMEOUT, Store};

/// Kind of the request between nodes.
pub(crate) const REQUEST_KIND: u8 = 40;
/// How long a member that has not answered is asked for excerpts only if it is needed.
const SILENT_PERIOD: Duration = Duration::from_secs(10);

#[derive(Serialize, Deserialize)]
enum Request {
    /// A query, and the cursor that it needs. Its answer is an [`Answer`].
    Query(u64, Query),
    /// The records after the first number, up to the second. Its answer is a [`Batch`].
    Read(u64, u64),
    /// Asks the leader to write the records up to this one to PostgreSQL now. Its answer is the
    /// cursor.
    Write(u64),
    /// Reads a range like `Read`, of this member's own store, unless it has this [`digest`]. Its
    /// answer is an [`Inspected`].
    Inspect(u64, u64, Option<Digest>),
    /// A step of the search for lost rows. Its answer is an optional [`Lost`].
    Lost(Holes, IndexPosition),
}

#[derive(Serialize, Deserialize)]
enum Inspected {
    Unavailable,
    Same,
    Different(Excerpt),
}

/// The number of records, and a checksum.
type Digest = (u64, u32);

impl Store {
    /// Answers a request of the kind [`REQUEST_KIND`].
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
                // The asking member takes this without comparing it.
                Request::Read(after, through) if self.plan().present.is_none() => {
                    let found = self.compare_complete(after, through, Asked::Enough).await?;
                    postcard::to_stdvec(&found.merged.batch).ok()
                }
                Request::Read(after, through) => {
                    postcard::to_stdvec(&self.read_here(after, through).await?).ok()
                }
                Request::Inspect(after, through, known) => {
                    let answer = match self.excerpt_here(after, through).await {
                        None => Inspected::Unavailable,
                        Some(own) if known.is_some_and(|it| it == digest(&own)) => Inspected::Same,
                        Some(own) => Inspected::Different(own),
                    };
                    postcard::to_stdvec(&answer).ok()
                }
                Request::Lost(holes, after) => {
                    postcard::to_stdvec(&self.lost_here(Arc::new(holes), after).await).ok()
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

    /// What a member has of this range, if it has reached it. It sends no records if it has the
    /// `known` ones.
    pub(super) async fn excerpt_elsewhere(
        &self,
        member: u64,
        after: u64,
        through: u64,
        known: Option<&Excerpt>,
    ) -> Option<Excerpt> {
        let began = Instant::now();
        let answer = self
            .send(member, &Request::Inspect(after, through, known.map(digest)))
            .await;
        let excerpt = match answer {
            Some(answer) => match postcard::from_bytes(&answer).ok()? {
                Inspected::Unavailable => None,
                Inspected::Same => known.cloned(),
                Inspected::Different(excerpt) => Some(excerpt),
            },
            None => None,
        };

        if excerpt.is_none() && began.elapsed() >= ATTEMPT_TIMEOUT {
            self.shared.lock().silent.insert(member, Instant::now());
        }
        excerpt.filter(|it| {
            it.batch.after == after && (after + 1..=through).contains(&it.batch.through)
        })
    }

    /// Whether a request for an excerpt of this member has timed out lately.
    pub(super) fn is_silent(&self, member: u64) -> bool {
        let mut shared = self.shared.lock();
        shared
            .silent
            .retain(|_, since| since.elapsed() < SILENT_PERIOD);
        shared.silent.contains_key(&member)
    }

    /// A step of a member's search for lost rows.
    pub(super) async fn lost_elsewhere(
        &self,
        member: u64,
        holes: &Holes,
        after: IndexPosition,
    ) -> Option<Lost> {
        self.ask(member, &Request::Lost(holes.clone(), after))
            .await?
    }

    async fn ask<T: DeserializeOwned>(&self, member: u64, request: &Request) -> Option<T> {
        postcard::from_bytes(&self.send(member, request).await?).ok()
    }

    async fn send(&self, member: u64, request: &Request) -> Option<Bytes> {
        let body = Bytes::from(postcard::to_stdvec(request).ok()?);
        let link = self.peers.link(member)?;
        link.request(REQUEST_KIND, vec![body], ATTEMPT_TIMEOUT)
            .await
            .ok()
    }
}

fn digest(excerpt: &Excerpt) -> Digest {
    let bytes = postcard::to_stdvec(excerpt).expect("a vector takes any length");
    (excerpt.batch.records.len() as u64, crc32fast::hash(&bytes))
}
