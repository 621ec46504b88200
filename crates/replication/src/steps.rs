//! Proposes the commands of one piece of work, such as an admin request, and waits for their
//! decisions.
//!
//! A command is [retained](crate::proposals) until it is applied, so one that is late still takes
//! effect. Work that is [`followed`] therefore waits for it without a limit, takes its remaining
//! steps, and learns its true outcome. If the leader has found this node lost meanwhile, the router
//! refuses the step instead, and so all later ones of work that is [`fenced`].

use std::cell::Cell;
use std::time::Duration;

use tokio::sync::oneshot::Receiver;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use xmpp_core::router::{Command, ConfigureError};

use crate::applied_state::AppliedState;
use crate::proposals::Proposals;

tokio::task_local! {
    static OVERDUE: CancellationToken;
    static ACCEPTED: Cell<usize>;
    static FENCE: u32;
}

/// Runs work that relies on what it has read, and so must end when this node is found lost. As a
/// part of other such work, it ends with that.
pub fn fenced<F: Future>(applied: &AppliedState, work: F) -> impl Future<Output = F::Output> {
    FENCE.scope(fence(applied).unwrap_or(0), work)
}

/// The fence that the next step of this work carries; `None` if the cluster's level has none.
pub fn fence(applied: &AppliedState) -> Option<u32> {
    current_fence(applied).map(|current| FENCE.try_get().unwrap_or(current))
}

/// Whether the router refuses all further steps of this work.
pub fn is_fenced_off(applied: &AppliedState) -> bool {
    fence(applied) != current_fence(applied)
}

fn current_fence(applied: &AppliedState) -> Option<u32> {
    applied.router().fence(applied.run())
}

/// Proposes a step. Returns its request number, and what [`decision`] waits for.
pub fn propose(
    proposals: &Proposals,
    applied: &AppliedState,
    command: &Command<'_>,
) -> (u64, Receiver<Result<(), ConfigureError>>) {
    let expect = |request| (request, applied.expect_decision(request));
    match fence(applied) {
        Some(fence) => {
            let step = &command.encode();
            proposals.propose_with(&Command::Fenced { fence, step }, expect)
        }
        None => proposals.propose_with(command, expect),
    }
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
