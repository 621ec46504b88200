//! The requests `read_events` and `seek_application`.

use std::time::Duration;

use tokio::time::timeout;
use xmpp_base::runtime::managed;
use xmpp_core::modules::applications::{self, Application, Scope};
use xmpp_core::modules::events::{Batch, Command, feeds};
use xmpp_core::modules::store::{Failure, RowId, time_of_day};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{AdminError, ErrorCode, EventPage, MAX_EVENTS};
use xmpp_node_api::shell::word;

use super::applications::known_application;
use super::state::{Reader, Writer};
use super::webhooks::Callbacks;
use crate::node::Node;
use crate::node::events::MAX_WAITING;

/// More than the clocks of members differ, in milliseconds.
const MAX_SKEW: u64 = 24 * 3_600_000;

pub(super) async fn read_events(
    node: &Node,
    state: &Reader,
    (named, caller): (Option<&str>, Option<&Application>),
    after: Option<&str>,
    wait_seconds: Option<u32>,
    limit: Option<u32>,
) -> Result<EventPage, AdminError> {
    let name = reader(named, caller)?;
    let after = event_position(state, name, after.unwrap_or("start"))?;
    let limit = limit.unwrap_or(MAX_EVENTS);
    let read = |after| node.event_batch(name, after, limit);

    let mut batch = read(after).await.map_err(unreadable)?;
    let is_empty = batch.events.is_empty() && !batch.gap;
    if let Some(seconds) = wait_seconds.filter(|it| is_empty && *it > 0) {
        wait_for_event(node, name, batch.next, seconds).await?;
        batch = read(Some(batch.next)).await.map_err(unreadable)?;
    }

    let page = node.event_page(&mut batch).await.map_err(unreadable)?;
    match caller.is_none_or(|it| may_still_read(&state.router(), it)) {
        true => Ok(page),
        false => Err(AdminError::new(
            ErrorCode::Unauthorized,
            "the token or the scope `events` was revoked during this request",
        )),
    }
}

pub(super) async fn seek_application(
    node: &Node,
    state: &Writer,
    name: &str,
    after: &str,
) -> Result<(), AdminError> {
    let position = event_position(state, name, after)?;
    if Callbacks::of(&state.router(), name).webhook().is_none() {
        let text = format!("name: application {name} has no webhook");
        return Err(AdminError::conflict(text)
            .with_fix("a reader that polls chooses its own position, with `after`"));
    }

    let cursor = match position {
        Some(id) => id,
        None => start_of(&node.event_batch(name, None, 1).await.map_err(unreadable)?),
    };
    let command = Command::Seek(name.to_owned(), cursor).into();
    Ok(state.propose(&command).await?)
}

/// The ID for which a valid field `after` stands; `None` for `start`.
fn event_position(state: &Reader, name: &str, after: &str) -> Result<Option<RowId>, AdminError> {
    known_application(&state.router(), name)?;
    let router = state.router();
    let feed = feeds(&router).get(name).filter(|it| it.settings.is_some());
    let last = feed.ok_or_else(|| no_events(name))?.last;

    let Ok(id) = after.parse::<RowId>() else {
        return Ok((after == "now").then_some(last));
    };

    cursor_of(id, last, state.now()).map(Some).ok_or_else(|| {
        AdminError::invalid(
            "after: no event has had this ID; use the `next` of a page, `start` or `now`",
        )
    })
}

async fn wait_for_event(
    node: &Node,
    name: &str,
    after: RowId,
    seconds: u32,
) -> Result<(), AdminError> {
    let _permit = node.waiting_readers.enter(name).ok_or_else(|| {
        let text = format!(
            "wait_seconds: {MAX_WAITING} requests of application {name} are already waiting"
        );
        AdminError::new(ErrorCode::TooManyRequests, text)
            .with_fix("let each reader finish its request before it makes the next one")
    })?;

    let event = timeout(
        Duration::from_secs(seconds.into()),
        node.await_events(name, after),
    );
    let _ = node.stop.run_until_cancelled(event).await;
    Ok(())
}

/// Whether an application has lost neither its token nor the scope while its request was
/// waiting.
fn may_still_read(router: &Router, caller: &Application) -> bool {
    applications::get(router, &caller.name).is_some_and(|now| {
        now.has(Scope::Events) && caller.tokens.iter().all(|it| now.tokens.contains(it))
    })
}

/// The application whose events are read.
fn reader<'a>(
    named: Option<&'a str>,
    caller: Option<&'a Application>,
) -> Result<&'a str, AdminError> {
    match (named, caller) {
        (Some(name), Some(caller)) if name != caller.name => Err(AdminError::new(
            ErrorCode::Forbidden,
            "application: an application can read only its own events; omit this field",
        )),
        (_, Some(caller)) => Ok(&caller.name),
        (Some(name), None) => Ok(name),
        (None, None) => Err(AdminError::invalid(
            "application: must name the application whose events you want to read",
        )),
    }
}

/// The ID that the first event of a batch follows without a gap.
fn start_of(batch: &Batch) -> RowId {
    batch.events.first().map_or(batch.next, |(id, _)| RowId {
        tag: id.tag.saturating_sub(1),
        ..*id
    })
}

fn no_events(name: &str) -> AdminError {
    let text = format!("application {name} has no event types");

    AdminError::conflict(text).with_fix(managed::either(
        format!(
            "choose them with `xmpp app set {name} --events`",
            name = word(name)
        ),
        "add `events` to its entry in spec.applications of XmppCluster <cluster>",
    ))
}

fn unreadable(_: Failure) -> AdminError {
    AdminError::new(
        ErrorCode::Unavailable,
        "the store of the events is unavailable",
    )
    .with_fix("repeat the request, if possible on another node")
}

/// Where a reader with this ID continues in a feed; `None` if it would wait for ever.
fn cursor_of(id: RowId, last: RowId, now: u64) -> Option<RowId> {
    let era_start = last.time - time_of_day(last.time);
    let time = era_start + time_of_day(id.time);
    if id.time > last.time && time > last.time.max(era_start + now) + MAX_SKEW {
        return None;
    }

    // A restore can take the feed back to an earlier era than the reader has seen.
    Some(RowId {
        time: id.time.min(time),
        ..id
    })
}

#[cfg(test)]
mod tests {
    use xmpp_core::modules::store::id_time;

    use super::*;

    #[test]
    fn only_an_id_that_the_feed_will_not_reach_is_refused() {
        let id = |era, time| RowId {
            time: id_time(era, time),
            tag: 1,
        };
        let far = 2 * MAX_SKEW;

        for (given, expected) in [
            (id(0, far), Some(id(0, far))),
            (id(1, 20), Some(id(1, 20))),
            (id(1, far), None),
            (id(2, 5), Some(id(1, 5))),
        ] {
            assert_eq!(cursor_of(given, id(1, 10), 20), expected);
        }
    }
}
