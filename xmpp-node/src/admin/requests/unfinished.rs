//! Lets the cluster finish a request of several commands whose member is lost between them.
//!
//! The member stores a [`Record`] before the first step, and removes it after the last. If the
//! member is lost, the leader takes the record over and repeats its request.
//!
//! Below [`Level::FENCES`], nothing stops the steps that the former owner has proposed. The leader
//! then repeats a request as soon as it cannot reach the owner, and whoever ends first removes the
//! record, which keeps the other from proposing more.

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::join_all;
use tokio_util::sync::CancellationToken;
use xmpp_base::runtime::ticks;
use xmpp_core::modules::applications::{self, Application};
use xmpp_core::modules::{operator_records, shared_roster};
use xmpp_core::router::{Level, NodeRun, Router};
use xmpp_node_api::admin::{AdminError, ErrorCode, Request, Response, Secret};
use xmpp_replication::steps;

use super::dispatch;
use super::operator_records::{put_operator_record, seal};
use super::outcome::not_begun;
use super::state::{Reader, Writer};
use super::users::user_name;
use crate::admin::routes::logged;
use crate::auth::domains::address;
use crate::node::Node;
use crate::node::unfinished::{self, Origin, Owner, Record, Standing};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Runs a request, under a record if it can take several steps.
pub(super) async fn run_to_end(
    node: &Node,
    state: &Writer,
    origin: Origin,
    request: Request,
    caller: Option<&Application>,
) -> Result<Response, AdminError> {
    if !has_steps(state, &request) {
        return Box::pin(dispatch(node, state, request, caller)).await;
    }
    if state.router().level() < Level::UNFINISHED_REQUESTS {
        return take_steps(node, state, request, caller).await;
    }

    let name = new_name(node, false);
    let record = Record {
        origin,
        application: caller.map(|it| it.name.clone()),
        request,
    };
    let value = serde_json::to_string(&record).map_err(AdminError::internal)?;

    let stored = put_operator_record(state, name.clone(), Some(Secret::new(value)), 0, false);
    match stored.await {
        Err(_) if steps::is_fenced_off(&node.streams.applied) => {
            Err(not_begun("this node has lost contact with the cluster"))
        }
        Err(error) if error.code != ErrorCode::Timeout => {
            Err(not_begun("too many requests are under way"))
        }
        // If a snapshot has skipped the decision, the state tells whether the record is there.
        Ok(()) | Err(_) => finish(node, state, name, record.request, caller).await,
    }
}

/// Repeats the requests of orphans while this node leads, for ever.
pub(crate) async fn finish_orphans(node: &Node) {
    let state = &Writer::new(node);
    loop {
        ticks::next(CHECK_INTERVAL).await;
        let leads = || node.consensus.leader() == Some(node.consensus.local.id);
        if leads() && !orphans(node, &state.router()).is_empty() {
            node.streams.contact.caught_up().await;
            let orphans = orphans(node, &state.router());
            let repeated = |name| steps::fenced(&node.streams.applied, repeat(node, state, name));
            join_all(orphans.into_iter().filter(|_| leads()).map(repeated)).await;
        }
    }
}

/// Waits until the leader has finished the requests of all lost members.
pub(super) async fn orphans_finished(node: &Node) {
    let is_resumed = |it| matches!(it, Standing::Owned(owner) if owner.has_resumed);
    let are_finished = |_: &u64| {
        let router = node.streams.applied.router();
        orphans(node, &router).is_empty() && !unfinished::all(&router).any(|(_, it)| is_resumed(it))
    };
    let _ = node.streams.applied.index().wait_for(are_finished).await;
}

/// Whether a request can propose several commands that belong together. A repetition of each of
/// these completes it.
fn has_steps(state: &Reader, request: &Request) -> bool {
    match request {
        Request::RemoveDomain { users, .. } => *users,
        Request::DeleteMessage { for_everyone, .. } => *for_everyone,
        Request::RetireApplicationToken { end_links, .. } => *end_links,
        // Only the memberships from a directory take further steps.
        Request::SetUser { name, groups, .. } if groups.is_some() => {
            let name = user_name(state, name).unwrap_or_default();
            let user = address(&name, state.first_domain());
            let grants = shared_roster::grants(&state.router(), &user);
            grants.values().flatten().any(|it| it.is_directory())
        }
        Request::SetGroup(_)
        | Request::RenameGroup { .. }
        | Request::RemoveGroup { .. }
        | Request::DestroyCreatedRooms { .. }
        | Request::DeleteFile { .. }
        | Request::DeleteOfflineMessages { .. }
        | Request::ScheduleErasure { .. }
        | Request::CancelErasure { .. }
        | Request::EraseNow { .. }
        | Request::SetJitsi(_)
        | Request::RemoveJitsi {}
        | Request::SetChat(_)
        | Request::SetWebClient { .. }
        | Request::SetUserInvitations { .. }
        | Request::SetSize { .. }
        | Request::TakeOver {} => true,
        _ => false,
    }
}

/// Takes the steps of a request while its record exists, and then removes that.
async fn finish(
    node: &Node,
    state: &Writer,
    name: String,
    request: Request,
    caller: Option<&Application>,
) -> Result<Response, AdminError> {
    let taken_over = || {
        let cause = "this node has lost contact with the cluster, so the leader finishes the \
                     request, and logs its outcome";
        Err(AdminError::unknown_outcome(cause))
    };
    let mut index = state.index();
    let is_removed = |_: &u64| !operator_records::all(&state.router()).contains_key(&name);
    let outcome = tokio::select! {
        biased;
        _ = index.wait_for(is_removed) => return taken_over(),
        outcome = take_steps(node, state, request, caller) => outcome,
    };

    // The caller must not make a further change while this request can still be repeated.
    let removed = put_operator_record(state, name, None, 0, false).await;
    match outcome {
        Err(_) if removed.is_err() && steps::is_fenced_off(&node.streams.applied) => taken_over(),
        outcome => outcome,
    }
}

/// Takes the steps of a request. A refusal tells if some of them have taken effect.
async fn take_steps(
    node: &Node,
    state: &Writer,
    request: Request,
    caller: Option<&Application>,
) -> Result<Response, AdminError> {
    steps::take_accepted();
    let outcome = Box::pin(dispatch(node, state, request.clone(), caller)).await;

    match (outcome, steps::take_accepted()) {
        // A snapshot has skipped a decision, and with that the remaining steps.
        (Err(error), _) if error.code == ErrorCode::Timeout => {
            let repeated = Box::pin(dispatch(node, state, request, caller)).await;
            repeated.map_err(|_| error)
        }
        (Err(mut error), taken @ 1..) => {
            error.message +=
                &format!("; the request has taken effect in part (steps done: {taken})");
            Err(error)
        }
        (outcome, _) => outcome,
    }
}

async fn repeat(node: &Node, state: &Writer, orphan: String) {
    let Some((record, caller)) = open_record(state, &orphan) else {
        tracing::warn!(name = orphan, "an unfinished admin request is dropped");
        let _ = put_operator_record(state, orphan, None, 0, false).await;
        return;
    };
    let overdue = CancellationToken::new();
    let adopted = steps::followed(overdue.child_token(), adopt(node, state, orphan, &record));
    let Some(name) = adopted.await else {
        return;
    };

    let request = record.request.name();
    tracing::info!(request, caller = %record.origin.caller, "admin request resumed");
    let run = |request| {
        let work = Box::pin(finish(node, state, name, request, caller.as_ref()));
        steps::followed(overdue.clone(), work)
    };
    let _ = logged(record.origin, overdue.clone(), record.request, run).await;
}

/// Makes this node the owner of an orphan. Returns the record's new name, unless another leader was
/// first.
async fn adopt(node: &Node, state: &Writer, old: String, record: &Record) -> Option<String> {
    if state.router().level() < Level::FENCES {
        return Some(old);
    }

    let name = new_name(node, true);
    let value = Secret::new(serde_json::to_string(record).ok()?);
    let command = operator_records::Command::Replace {
        old,
        sealed: seal(state, &name, &value).ok()?,
        name: name.clone(),
    };
    // A snapshot may skip the decision, so the state tells the outcome.
    let _ = state.propose(&command.into()).await;
    let is_adopted = operator_records::all(&state.router()).contains_key(&name);
    is_adopted.then_some(name)
}

/// The name for a record of the present work.
fn new_name(node: &Node, has_resumed: bool) -> String {
    let applied = &node.streams.applied;
    let owner = Owner {
        at: applied.run(),
        fence: steps::fence(applied).unwrap_or(0),
        has_resumed,
    };
    owner.name(node.recorded_requests.fetch_add(1, Ordering::Relaxed))
}

/// A record, with its application. `None` if it cannot be read, or its application is gone.
fn open_record(state: &Reader, name: &str) -> Option<(Record, Option<Application>)> {
    let key = state.sealing_key().ok()?;
    let router = state.router();
    let record = Record::open(&router, &key, name)?;

    let caller = match &record.application {
        Some(name) => Some(applications::get(&router, name)?.clone()),
        None => None,
    };
    Some((record, caller))
}

/// The names of the orphans.
fn orphans(node: &Node, router: &Router) -> Vec<String> {
    let own = node.streams.applied.run();
    let is_reached = |at: NodeRun| match at.node == own.node {
        true => at.run == own.run,
        false => node.peers.connected(at.node),
    };
    let is_orphan = |standing| match standing {
        Standing::Owned(owner) => router.level() < Level::FENCES && !is_reached(owner.at),
        Standing::Orphan => true,
        Standing::Held => false,
    };

    let orphans = unfinished::all(router).filter(|(_, it)| is_orphan(*it));
    orphans.map(|(name, _)| name.clone()).collect()
}
