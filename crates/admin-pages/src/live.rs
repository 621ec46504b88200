//! Updates of open pages by server-sent events.
//!
//! The event `swap` contains elements that replace those with the same ids. `prepend` contains rows
//! for the top of the element `#log-rows`. `alive` shows that the connection works. A stream ends
//! with the process or with the visitor's session.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse as _, Response};
use futures::{Stream, StreamExt as _};
use tokio::sync::watch;

use crate::sessions::Visitor;
use crate::site::Site;
use xmpp_net::http_server::LongLived;

/// An event whose elements replace those with the same ids.
pub fn swap(html: &str) -> Event {
    event("swap", html)
}

/// An event with rows for the top of the log.
pub(crate) fn prepend(html: &str) -> Event {
    event("prepend", html)
}

fn event(name: &str, html: &str) -> Event {
    // A carriage return would end the event.
    Event::default().event(name).data(html.replace('\r', " "))
}

/// An event for the present value and for each change of it, with the elements that show it.
pub fn of<T, F>(value: watch::Receiver<T>, show: F) -> impl Stream<Item = Event>
where
    T: Send + Sync + 'static,
    F: Fn(&T) -> String + Send + 'static,
{
    let mut value = value;
    value.mark_changed();
    futures::stream::unfold((value, show), |(mut value, show)| async move {
        value.changed().await.ok()?;
        let html = show(&value.borrow_and_update());
        Some((swap(&html), (value, show)))
    })
}

impl Site {
    /// Sends these events until the visitor's session or the process ends.
    pub fn events(
        &self,
        visitor: Visitor,
        events: impl Stream<Item = Event> + Send + 'static,
    ) -> Response {
        let site = self.clone();
        let ended = async move {
            while site
                .sessions()
                .holds(&visitor, site.passwords(), Instant::now())
            {
                tokio::select! {
                    () = site.stop().cancelled() => return,
                    () = tokio::time::sleep(CHECK_INTERVAL) => (),
                }
            }
        };
        // Streams beyond half of the permits may be closed for newcomers, so that pages can still
        // be loaded.
        let permit = Arc::clone(self.streams()).try_acquire_owned().ok();
        let lasts = permit.is_some();
        let events = events.take_until(Box::pin(ended)).map(move |event| {
            let _held = &permit;
            Ok::<_, Infallible>(event)
        });
        // This is an event, since scripts do not see comments.
        let alive = event("alive", "yes");
        let events = Sse::new(events)
            .keep_alive(KeepAlive::new().interval(KEEP_ALIVE_INTERVAL).event(alive));
        let mut answer = events.into_response();
        if lasts {
            answer.extensions_mut().insert(LongLived);
        }
        answer
    }
}

/// Time between two checks of the session.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Interval of the `alive` events. A page without events for three times as long shows that it is
/// outdated, since the connection to a lost machine may stay open.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(4);
