//! A *feed* is the sequence of one application's events.
//!
//! The tag of an event's ID is its number, so a missing number is a gap. The upper half of a number
//! is the second in which the feed began or the state was last rewound. So numbers are not reused,
//! even if one backup is restored twice.

use serde::{Deserialize, Serialize};

use super::{Delivery, Entry, Format, Kind, State, THIS, Webhook, feeds};
use crate::module::Fact;
use crate::modules::clock;
use crate::modules::store::{self, Change, Collection, Content, RowId};
use crate::router::{ConfigureError, Effects, Level, Router, checksum_numbers};

/// The feeds that are kept, including those that are switched off, as a multiple of [`max_feeds`].
const KEPT_FEEDS_FACTOR: usize = 4;
/// What the events of one application may take in the store each day.
const MAX_DAILY_BYTES: u64 = 256 << 20;
const HOUR: u64 = 3_600_000;
const DAY: u64 = 24 * HOUR;
pub(super) const RETENTION: u64 = 7 * DAY;

/// Which events an application gets, and where they are posted.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// The names of types. A name may end with `*`.
    pub types: Vec<String>,
    /// The receiver.
    pub webhook: Option<Webhook>,
}

/// See the module documentation.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Feed {
    /// `None` while the feed is switched off.
    pub settings: Option<Settings>,
    /// Counts the changes by administrators.
    pub generation: u64,
    /// Where the events are.
    pub collection: Collection,
    /// The last ID that was used or skipped.
    pub last: RowId,
    /// The progress of the webhook, once the feed has had one.
    pub delivery: Option<Delivery>,
    /// The day of the last event, and the bytes of that day.
    written: (u64, u64),
    /// Whether the application may ever have lost a type or a domain.
    was_narrowed: bool,
}

impl Feed {
    /// The webhook, if there is one.
    pub fn webhook(&self) -> Option<&Webhook> {
        self.settings.as_ref()?.webhook.as_ref()
    }

    /// The number of events after an ID, including lost ones.
    pub fn count_after(&self, id: RowId) -> u64 {
        self.last.tag.wrapping_sub(id.tag) & u64::from(u32::MAX)
    }

    /// The generation stands for the settings, which come unchanged from the log.
    pub(super) fn checksum(&self) -> u64 {
        checksum_numbers([
            self.generation,
            self.collection.number,
            self.last.time,
            self.last.tag,
            self.written.1,
            self.was_narrowed.into(),
            self.delivery.as_ref().map_or(0, Delivery::checksum),
        ])
    }

    pub(super) fn wants(&self, kind: Kind) -> bool {
        let mut types = self.settings.iter().flat_map(|it| &it.types);
        // The format of `event_sync` cannot post later types, which would only use up its quota.
        let is_fixed = self
            .webhook()
            .is_some_and(|it| it.format == Format::EventSync);
        types.any(|it| kind.matches(it)) && (!is_fixed || kind.since() == Level::EVENTS)
    }

    /// Uses up so many numbers. The clock of a new leader may be behind.
    fn advance(&mut self, time: u64, numbers: u64) {
        self.last = RowId {
            time: self.last.time.max(time),
            tag: self.last.tag.wrapping_add(numbers),
        };
        if let Some(delivery) = &mut self.delivery {
            delivery.oldest.get_or_insert(self.last.time);
        }
    }

    /// Notes a change of types or domains. It may revert a mistake, during which events were lost.
    fn rescope(&mut self, time: u64, may_narrow: bool) {
        if self.was_narrowed {
            self.advance(time, 1);
        }
        self.was_narrowed |= may_narrow;
    }

    fn skip_ahead(&mut self, now: u64, time: u64) {
        let seconds = (now / 1000).saturating_sub(self.last.tag >> 32);
        self.advance(time, seconds.max(1) << 32);
    }

    /// Whether the quota of the day allows another event.
    fn has_quota(&mut self, now: u64) -> bool {
        self.written = self.written.max((now / DAY, 0));
        self.written.1 < MAX_DAILY_BYTES
    }
}

/// Sets the events of an application. `None` switches them off, but keeps the feed until it
/// expires.
pub(in crate::modules) fn put(
    cx: &mut Effects<'_>,
    name: &str,
    settings: Option<Settings>,
) -> Result<(), ConfigureError> {
    let old = feeds(cx).get(name).and_then(|it| it.settings.as_ref());
    if old == settings.as_ref() {
        return Ok(());
    }
    if old.is_none() {
        open(cx, name)?;
    }

    let time = id_time(cx);
    change(cx, name, |feed| {
        if let (Some(old), Some(new)) = (&feed.settings, &settings)
            && old.types != new.types
        {
            let may_narrow = old.types.iter().any(|it| !new.types.contains(it));
            feed.rescope(time, may_narrow);
        }

        feed.settings = settings;
        feed.generation += 1;
        if feed.settings.is_none() {
            // Readers see a gap for the time without events.
            feed.advance(time, 1);
        }
        if feed.webhook().is_some() && feed.delivery.is_none() {
            feed.delivery = Some(Delivery::at(feed.last));
        }
    });
    Ok(())
}

/// An application gets other domains.
pub(in crate::modules) fn change_domains(cx: &mut Effects<'_>, name: &str) {
    let time = id_time(cx);
    change(cx, name, |feed| feed.rescope(time, true));
}

/// The time for the ID of a new event.
fn id_time(cx: &mut Effects<'_>) -> u64 {
    match cx.level() >= Level::ERAS && store::is_on(cx) {
        true => store::advance(cx),
        false => cx.now(),
    }
}

/// The maximum number of applications that have events. Each event asks them all.
pub fn max_feeds(level: Level) -> usize {
    if level >= Level::MORE_FEEDS { 64 } else { 8 }
}

/// Checks that a feed can be switched on, and creates it if necessary.
fn open(cx: &mut Effects<'_>, name: &str) -> Result<(), ConfigureError> {
    if !store::is_on(cx) {
        return Err(ConfigureError::Unknown);
    }
    if feeds(cx).len() - switched_off(cx).count() >= max_feeds(cx.level()) {
        return Err(ConfigureError::Full);
    }
    if feeds(cx).contains_key(name) {
        return Ok(());
    }

    let oldest = switched_off(cx).min();
    if let Some((_, oldest)) =
        oldest.filter(|_| feeds(cx).len() >= KEPT_FEEDS_FACTOR * max_feeds(cx.level()))
    {
        erase(cx, &oldest);
    }

    let mut feed = Feed {
        collection: store::new_collection(cx, Content::Events),
        ..Feed::default()
    };
    feed.skip_ahead(cx.now(), id_time(cx));
    cx.change_state(THIS, |it| it.feeds.insert(name.to_owned(), feed));
    Ok(())
}

/// The feeds that are switched off, each with the time of that.
fn switched_off(router: &Router) -> impl Iterator<Item = (u64, String)> {
    let off = feeds(router).iter().filter(|(_, it)| it.settings.is_none());
    off.map(|(name, it)| (it.last.time, name.clone()))
}

fn erase(cx: &mut Effects<'_>, name: &str) {
    if let Some(feed) = cx.change_state(THIS, |it| it.feeds.remove(name)) {
        store::append(cx, Change::EraseAll(feed.collection));
    }
    if feeds(cx).is_empty() {
        cx.change_state(THIS, |it| *it = State::default());
    }
}

pub(super) fn change<T>(
    cx: &mut Effects<'_>,
    name: &str,
    change: impl FnOnce(&mut Feed) -> T,
) -> Option<T> {
    cx.change_state(THIS, |it| it.feeds.get_mut(name).map(change))
}

/// The applications that get the events of this type in this domain.
pub(super) fn subscribers(router: &Router, kind: Kind, domain: &str) -> Vec<String> {
    if router.level() < kind.since() {
        return Vec::new();
    }
    feeds(router)
        .iter()
        .filter(|(name, it)| it.wants(kind) && router.holds(Fact::Manages(name, domain)))
        .map(|(name, _)| name.clone())
        .collect()
}

/// Writes an event for all its subscribers.
pub(super) fn publish(cx: &mut Effects<'_>, entry: &Entry) {
    for name in subscribers(cx, entry.kind, &entry.domain) {
        write(cx, &name, entry);
    }
}

/// Writes an event for one application, or leaves a gap if there is no space.
pub(super) fn write(cx: &mut Effects<'_>, name: &str, entry: &Entry) {
    let level = cx.level();
    let now = cx.now();
    let time = id_time(cx);
    let place = change(cx, name, |feed| {
        if level >= Level::FUTURE_QUOTA_PERIODS {
            feed.written.0 = feed.written.0.min(now / DAY + 1);
        }
        feed.advance(time, 1);
        feed.has_quota(now).then_some((feed.collection, feed.last))
    });

    if let Some((collection, id)) = place.flatten() {
        let bytes = store::append_if_spare(cx, Change::Put(collection, entry.to_row(id)));
        change(cx, name, |feed| feed.written.1 += bytes);
    }
}

/// Leaves a gap in place of an event.
pub(super) fn skip(cx: &mut Effects<'_>, name: &str) {
    let time = id_time(cx);
    change(cx, name, |feed| feed.advance(time, 1));
}

/// Skips all numbers that readers may have seen in a later state.
pub(super) fn skip_ahead(cx: &mut Effects<'_>) {
    let now = cx.now();
    let time = id_time(cx);
    cx.change_state(THIS, |it| {
        it.feeds
            .values_mut()
            .for_each(|feed| feed.skip_ahead(now, time));
    });
}

/// Removes old events, and the feeds that have been switched off for as long.
pub(super) fn expire(cx: &mut Effects<'_>) {
    let Some(now) = clock::due(cx, cx.state(THIS).expiry, HOUR) else {
        return;
    };

    let time = store::first_kept(cx, now, RETENTION);
    cx.change_state(THIS, |it| it.expiry = now + HOUR);
    store::append(cx, Change::Expire(Content::Events, time));

    let expired: Vec<_> = switched_off(cx)
        .filter(|(since, _)| *since < time)
        .collect();
    for (_, name) in expired {
        erase(cx, &name);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_quota_is_renewed_by_a_later_day_only() {
        let mut feed = Feed {
            written: (5, MAX_DAILY_BYTES),
            ..Feed::default()
        };

        let days = [5, 4, 6].map(|day| feed.has_quota(day * DAY));
        assert_eq!(days, [false, false, true]);
    }
}
