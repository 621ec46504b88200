//! Waits for the decisions on the commands of one piece of work, such as an admin request.
//!
//! A command is [retained](crate::proposals) until it is applied, so one that is late still takes
//! effect. Work that is [`followed`] therefore waits for it without a limit, takes its remaining
//! steps, and learns its true outcome.

use std::cell::Cell;
use std::time::Duration;

use tokio::sync::oneshot::Receiver;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use xmpp_core::router::ConfigureError;

tokio::task_local! {
    static OVERDUE: CancellationToken;
    static ACCEPTED: Cell<usize>;
}

/// Runs work whose commands never time out. A late one cancels `overdue` instead.
pub fn followed<F: Future>(overdue: CancellationToken, work: F) -> impl Future<Output = F::Output> {
    OVERDUE.scope(overdue, ACCEPTED.scope(Cell::new(0), work))
}

/// How many commands of the [`followed`] work have taken effect since the last call.
pub fn take_accepted() -> usize {
    ACCEPTED.try_with(Cell::take).unwrap_or(0)
}

/// The decision on a command; `None` if it is late, or if a snapshot has skipped it.
pub async fn decision(
    mut expected: Receiver<Result<(), ConfigureError>>,
    time_limit: Duration,
) -> Option<Result<(), ConfigureError>> {
    let decided = match timeout(time_limit, &mut expected).await {
        Ok(decided) => decided.ok()?,
        Err(_) => {
            OVERDUE.try_with(CancellationToken::cancel).ok()?;
            expected.await.ok()?
        }
    };

    if decided.is_ok() {
        let _ = ACCEPTED.try_with(|it| it.set(it.get() + 1));
    }
    Some(decided)
}
