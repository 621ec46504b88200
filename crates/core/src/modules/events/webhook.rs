//! The settings and the progress of a webhook.
//!
//! The leader posts events and reports how far it has come. The next leader continues there, and
//! every member knows the status. Times are in milliseconds since 1970.

use serde::{Deserialize, Serialize};

use super::THIS;
use super::feed::{Feed, RETENTION, change};
use crate::modules::store::RowId;
use crate::router::{ConfigureError, Effects, Level, checksum_numbers, levels};

/// The receiver of an application's events.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Webhook {
    /// The receiver's URL.
    pub url: String,
    /// The format of the requests.
    pub format: Format,
    /// The CAs that its certificate is verified with, in PEM.
    pub ca: Option<String>,
    /// The header `Authorization`, sealed.
    pub authorization: Option<Vec<u8>>,
    /// One or two signing secrets, sealed, oldest first.
    pub secrets: Vec<Vec<u8>>,
}

/// The format of a webhook's requests.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Format {
    /// Pages of events.
    #[default]
    Standard,
    /// The format of the Prosody module `event_sync`.
    EventSync,
}

/// The progress of a webhook.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delivery {
    /// The ID after which delivery continues.
    pub cursor: RowId,
    /// No waiting event is older than this; `None` if none waits.
    pub oldest: Option<u64>,
    /// Whether an administrator has skipped events, and the receiver does not know yet.
    pub has_skipped: bool,
    /// The time of the first failure in a row, and the cause of the last one.
    pub failure: Option<(u64, String)>,
    /// When the cursor last passed a gap.
    pub last_gap: Option<u64>,
}

/// What a leader has achieved.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The [`Feed::generation`] with which it has begun.
    pub generation: u64,
    /// The receiver has confirmed all events up to this ID.
    pub cursor: RowId,
    /// The time of the next event, if it is known.
    pub oldest: Option<u64>,
    /// Why the last request has failed.
    pub failure: Option<String>,
    /// When the cursor last passed a gap.
    pub last_gap: Option<u64>,
}

/// The commands of this module. The text is the name of an application.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Records progress. It is refused if an administrator has changed the feed, or another leader
    /// has come further.
    Report(String, Report),
    /// Moves the cursor to an ID, or to the end if that is earlier.
    Seek(String, RowId),
    /// Ends [`holds_webhooks`](super::holds_webhooks).
    EndHold,
}

levels!(Command {
    Report | Seek => Level::EVENTS,
    EndHold => Level::HELD_WEBHOOKS,
});

impl Delivery {
    pub(super) fn at(cursor: RowId) -> Self {
        Self {
            cursor,
            ..Self::default()
        }
    }

    pub(super) fn checksum(&self) -> u64 {
        checksum_numbers([
            self.cursor.tag,
            self.oldest.unwrap_or(0),
            self.has_skipped.into(),
            self.failure.as_ref().map_or(0, |(since, _)| *since),
            self.last_gap.unwrap_or(0),
        ])
    }
}

pub(super) fn execute(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
    let now = cx.now();
    let done = match command {
        Command::Report(name, report) => change(cx, &name, |it| record(it, report, now)),
        Command::Seek(name, cursor) => change(cx, &name, |it| seek(it, cursor, now)),
        Command::EndHold => {
            set_hold(cx, false);
            Some(Ok(()))
        }
    };

    done.unwrap_or(Err(ConfigureError::Unknown))
}

pub(super) fn set_hold(cx: &mut Effects<'_>, holds: bool) {
    let level = cx.level();
    cx.change_state(THIS, |it| {
        if let Some(stored) = it.holds_webhooks.get_mut(level) {
            *stored = holds;
        }
    });
}

fn record(feed: &mut Feed, report: Report, now: u64) -> Result<(), ConfigureError> {
    let delivery = feed.delivery.as_mut().ok_or(ConfigureError::Unknown)?;
    let is_onward = (delivery.cursor..=feed.last).contains(&report.cursor);
    if report.generation != feed.generation || !is_onward {
        return Err(ConfigureError::Changed);
    }

    let oldest = report.oldest.or(Some(report.cursor.time));
    let since = delivery.failure.as_ref().map_or(now, |(since, _)| *since);
    *delivery = Delivery {
        cursor: report.cursor,
        oldest: oldest
            .max(delivery.oldest)
            .filter(|_| report.cursor < feed.last),
        has_skipped: delivery.has_skipped && report.cursor == delivery.cursor,
        failure: report.failure.map(|cause| (since, cause)),
        last_gap: report.last_gap.or(delivery.last_gap),
    };
    Ok(())
}

fn seek(feed: &mut Feed, cursor: RowId, now: u64) -> Result<(), ConfigureError> {
    let delivery = feed.delivery.as_mut().ok_or(ConfigureError::Unknown)?;
    let cursor = cursor.min(feed.last);

    *delivery = Delivery {
        cursor,
        oldest: (cursor < feed.last).then(|| cursor.time.max(now.saturating_sub(RETENTION))),
        has_skipped: delivery.has_skipped || cursor > delivery.cursor,
        failure: None,
        last_gap: delivery.last_gap,
    };
    feed.generation += 1;
    Ok(())
}
