//! Lets the cluster finish a request of several commands whose member is lost between them.
//!
//! The member stores the request before its first step, and removes that record after the last.
//! A record whose member has restarted or cannot be reached is an *orphan*, and the leader repeats
//! its request. Whoever ends first removes the record, which stops the other.
//!
//! The records are sealed, and share the storage and the bounds of the operator's.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::future::join_all;
use serde::de::Error as _;
use serde::ser::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;
use tokio_util::sync::CancellationToken;
use xmpp_base::runtime::ticks;
use xmpp_core::modules::applications::{self, Application};
use xmpp_core::modules::{operator_records, shared_roster};
use xmpp_core::router::{Level, NodeRun};
use xmpp_node_api::admin::{AdminError, ErrorCode, Request, Response, Secret};
use xmpp_replication::steps;

use super::dispatch;
use super::operator_records::put_operator_record;
use super::outcome::not_begun;
use super::state::{Reader, Writer};
use super::users::user_name;
use crate::admin::routes::{Origin, logged};
use crate::auth::domains::address;
use crate::auth::records;
use crate::node::Node;

/// The name of a record is this, the node, its run, and a number.
pub(super) const PREFIX: &str = "unfinished request ";
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

static NEXT_NUMBER: AtomicU64 = AtomicU64::new(0);

#[derive(Serialize, Deserialize)]
struct Record {
    origin: Origin,
    application: Option<String>,
    #[serde(serialize_with = "write_request", deserialize_with = "read_request")]
    request: Request,
}

fn write_request<S: Serializer>(request: &Request, to: S) -> Result<S::Ok, S::Error> {
    request.to_tagged().map_err(S::Error::custom)?.serialize(to)
}

fn read_request<'de, D: Deserializer<'de>>(from: D) -> Result<Request, D::Error> {
    Request::from_tagged(<&RawValue>::deserialize(from)?.get()).map_err(D::Error::custom)
}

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

    let NodeRun { node: id, run } = node.streams.proposals.run();
    let number = NEXT_NUMBER.fetch_add(1, Ordering::Relaxed);
    let name = format!("{PREFIX}{id} {run} {number}");
    let record = Record {
        origin,
        application: caller.map(|it| it.name.clone()),
        request,
    };
    let value = serde_json::to_string(&record).map_err(AdminError::internal)?;

    let stored = put_operator_record(state, name.clone(), Some(Secret::new(value)), 0, false);
    match stored.await {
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
        if leads() && !orphans(node).is_empty() {
            node.streams.contact.caught_up().await;
            let orphans = orphans(node).into_iter().filter(|_| leads());
            join_all(orphans.map(|name| repeat(node, state, name))).await;
        }
    }
}

/// Waits until there is no orphan.
pub(super) async fn orphans_finished(node: &Node) {
    let mut applied = node.streams.applied.index();
    let _ = applied.wait_for(|_| orphans(node).is_empty()).await;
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
    let mut index = state.index();
    let is_removed = |_: &u64| !operator_records::all(&state.router()).contains_key(&name);
    let outcome = tokio::select! {
        biased;
        _ = index.wait_for(is_removed) => {
            let cause = "another member has ended the request, and has logged its outcome";
            return Err(AdminError::unknown_outcome(cause));
        }
        outcome = take_steps(node, state, request, caller) => outcome,
    };

    // The caller must not make a further change while this request can still be repeated.
    let _ = put_operator_record(state, name, None, 0, false).await;
    outcome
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

async fn repeat(node: &Node, state: &Writer, name: String) {
    let Some((record, caller)) = open_record(state, &name) else {
        tracing::warn!(name, "an unfinished admin request is dropped");
        let _ = put_operator_record(state, name, None, 0, false).await;
        return;
    };

    let request = record.request.name();
    tracing::info!(request, caller = %record.origin.caller, "admin request resumed");
    let overdue = CancellationToken::new();
    let run = |request| {
        let work = Box::pin(finish(node, state, name, request, caller.as_ref()));
        steps::followed(overdue.clone(), work)
    };
    let _ = logged(record.origin, overdue.clone(), record.request, run).await;
}

/// A record, with its application. `None` if it cannot be read, or its application is gone.
fn open_record(state: &Reader, name: &str) -> Option<(Record, Option<Application>)> {
    let key = state.sealing_key().ok()?;
    let router = state.router();
    let value = records::open(&key, name, operator_records::all(&router).get(name)?).ok()?;
    let record: Record = serde_json::from_str(value.expose()).ok()?;

    let caller = match &record.application {
        Some(name) => Some(applications::get(&router, name)?.clone()),
        None => None,
    };
    Some((record, caller))
}

/// The names of the orphans.
fn orphans(node: &Node) -> Vec<String> {
    let router = node.streams.applied.router();
    let own = node.streams.proposals.run();
    let is_served = |owner: &str| {
        let mut numbers = owner.split(' ').map(|it| it.parse::<u64>().ok());
        let (id, run) = (numbers.next()??, numbers.next()??);
        Some(match id == own.node {
            true => run == own.run,
            false => run == router.node(id)?.run && node.peers.connected(id),
        })
    };

    let is_orphan = |name: &&String| {
        let owner = name.strip_prefix(PREFIX);
        owner.is_some_and(|it| is_served(it) != Some(true))
    };
    let names = operator_records::all(&router).keys();
    names.filter(is_orphan).cloned().collect()
}
