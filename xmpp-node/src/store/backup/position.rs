//! Decides whether a backup can omit the rows that an earlier one has.
//!
//! Records are numbered alike on all members, so any member can continue after a number. That is
//! right only while the numbers mean the same records. A [`Position`] therefore names the cluster,
//! its recoveries and its database. It also has checksums of the last records, since an accepted
//! gap and a rollback of all data directories leave no trace in the state. If all of those records
//! are gone, [`erased`] finds out whether they were erased or lost.
//!
//! A position is stored in clear, so its checksums are keyed.

mod erased;

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::{Deserialize, Serialize};
use xmpp_base::security::sealing::SealingKey;
use xmpp_core::modules::store::{Record, journal};
use xmpp_core::router::Router;
use xmpp_node_api::backup::Increment;

use self::erased::LastRow;
use crate::store::Store;
use crate::store::backend::Backend;

/// How many numbers before a position are compared.
const COMPARED_NUMBERS: u64 = 64;
/// A recovery skips 2^32 record numbers.
const RECOVERY_BITS: u32 = 32;

/// A place in the history of a store.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Position {
    cluster: u64,
    recoveries: u64,
    database: u64,
    /// The backup has all records up to this one, and may have more.
    through: u64,
    records: Checksums,
    /// Follows the other fields in the encoding, and may be missing.
    #[serde(skip)]
    last_row: Option<LastRow>,
}

/// The records that exist among the last [`COMPARED_NUMBERS`] numbers: how far before the end each
/// is, and its checksum.
type Checksums = Vec<(u8, u32)>;

/// Why an incremental backup cannot continue after the previous one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
enum ChainBreak {
    #[error("the position of the previous backup is invalid")]
    InvalidPosition,
    #[error("the previous backup is from another cluster")]
    OtherCluster,
    #[error("the cluster was recovered after the previous backup")]
    Recovered,
    #[error("the store was created or moved after the previous backup")]
    OtherDatabase,
    #[error("the store has lost records that the previous backup contains")]
    LostRecords,
    #[error("the last records of the previous backup are no longer in the store")]
    LastRecordsGone,
}

impl Position {
    /// The position of a state, still without its records.
    pub(crate) fn of(router: &Router, key: &SealingKey) -> Self {
        let database = journal(router).settings().map(|it| {
            let backend = Backend::decode(&it.backend);
            (it.key, backend.present.server().map(|it| it.epochs.clone()))
        });
        Self {
            cluster: checksum(key, &router.cluster()),
            recoveries: journal(router).last() >> RECOVERY_BITS,
            database: checksum(key, &database),
            through: journal(router).trimmed(),
            records: Vec::new(),
            last_row: None,
        }
    }

    fn decode(text: &str) -> Option<Self> {
        let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
        let (position, rest) = postcard::take_from_bytes(&bytes).ok()?;
        Some(Self {
            last_row: postcard::from_bytes(rest).unwrap_or_default(),
            ..position
        })
    }

    fn encode(&self) -> String {
        let bytes = postcard::to_stdvec(&(self, self.last_row));
        URL_SAFE_NO_PAD.encode(bytes.expect("a vector takes any length"))
    }

    /// Why a backup at `now` cannot continue after this position. `stored` is what the store now
    /// has in place of its records.
    fn obstacle(&self, now: &Self, stored: &Checksums) -> Option<ChainBreak> {
        let found =
            |(offset, sum): &(u8, u32)| Some(stored.iter().find(|it| it.0 == *offset)?.1 == *sum);
        // Erased rows are missing too, so one equal record must suffice.
        let equal: Vec<bool> = self.records.iter().filter_map(found).collect();
        if self.cluster != now.cluster {
            Some(ChainBreak::OtherCluster)
        } else if self.recoveries != now.recoveries {
            Some(ChainBreak::Recovered)
        } else if self.database != now.database {
            Some(ChainBreak::OtherDatabase)
        } else if self.through > now.through || equal.contains(&false) {
            Some(ChainBreak::LostRecords)
        } else if equal.is_empty() && !self.records.is_empty() {
            Some(ChainBreak::LastRecordsGone)
        } else {
            None
        }
    }
}

impl Store {
    /// Answers a request to continue after a position, which is empty for the first backup of a
    /// chain. Also returns the number after which the rows begin. `None` if no member provides
    /// the records.
    pub(crate) async fn increment(
        &self,
        mut now: Position,
        key: &SealingKey,
        after: &str,
    ) -> Option<(Increment, u64)> {
        (now.records, now.last_row) = self.checksums(key, now.through).await?;
        let (cursor, reason) = match Position::decode(after) {
            None if after.is_empty() => (None, None),
            None => (None, Some(ChainBreak::InvalidPosition)),
            Some(old) => {
                let (stored, _) = self.checksums(key, old.through.min(now.through)).await?;
                let mut obstacle = old.obstacle(&now, &stored);
                if obstacle == Some(ChainBreak::LastRecordsGone)
                    && stored.is_empty()
                    && self.has_erased(&old, key).await
                {
                    obstacle = None;
                }
                (obstacle.is_none().then_some(old.through), obstacle)
            }
        };
        let increment = Increment {
            position: now.encode(),
            continues: cursor.is_some(),
            reason: reason.map(|it| it.to_string()),
        };
        Some((increment, cursor.unwrap_or(0)))
    }

    async fn checksums(
        &self,
        key: &SealingKey,
        through: u64,
    ) -> Option<(Checksums, Option<LastRow>)> {
        let mut all = Vec::new();
        let mut last_row = None;
        let add = |record: &Record| {
            // A tombstone takes the number of its message, which then counts as erased.
            if record.change.is_tombstone() {
                return false;
            }

            let offset = through.saturating_sub(record.number) as u8;
            all.push((offset, checksum(key, record) as u32));
            last_row = LastRow::of(record, key).or(last_row);
            false
        };

        self.any_record(through.saturating_sub(COMPARED_NUMBERS), through, add)
            .await?;
        Some((all, last_row))
    }

    /// Whether a record in this range passes a test. `None` if no member provides the records.
    async fn any_record(
        &self,
        mut after: u64,
        through: u64,
        mut test: impl FnMut(&Record) -> bool,
    ) -> Option<bool> {
        while after < through {
            let batch = self.fetch(after, through).await?;
            if batch.records.iter().any(&mut test) {
                return Some(true);
            }
            after = batch.through;
        }
        Some(false)
    }
}

fn checksum(key: &SealingKey, value: &impl Serialize) -> u64 {
    let bytes =
        postcard::to_stdvec(&("backup position", value)).expect("a vector takes any length");
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key.expose()), &bytes);
    u64::from_le_bytes(*tag.as_ref().first_chunk().expect("SHA-256 has 32 bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_history_is_continued() {
        let old = Position {
            cluster: 1,
            recoveries: 0,
            database: 2,
            through: 100,
            records: vec![(1, 11), (0, 10)],
            last_row: None,
        };
        assert_eq!(Position::decode(&old.encode()).as_ref(), Some(&old));
        let released = URL_SAFE_NO_PAD.encode([1, 0, 2, 100, 2, 1, 11, 0, 10]);
        assert_eq!(Position::decode(&released).as_ref(), Some(&old));
        let at = |change: fn(&mut Position), stored: &[(u8, u32)]| {
            let mut now = old.clone();
            change(&mut now);
            old.obstacle(&now, &stored.to_vec())
        };
        assert_eq!(at(|it| it.through = 200, &old.records), None);
        assert_eq!(at(|_| (), &[(1, 11)]), None, "the last row was erased");
        for (obstacle, words) in [
            (at(|it| it.cluster = 9, &old.records), "another cluster"),
            (at(|it| it.recoveries = 1, &old.records), "recovered"),
            (at(|it| it.database = 9, &old.records), "moved"),
            (at(|it| it.through = 99, &old.records), "lost records"),
            (at(|_| (), &[(1, 11), (0, 99)]), "lost records"),
            (at(|_| (), &[]), "no longer in the store"),
        ] {
            assert!(
                obstacle.is_some_and(|it| it.to_string().contains(words)),
                "{words}: {obstacle:?}"
            );
        }
    }
}
