//! Gives each change of the replicated state an outcome that can be told.
//!
//! A node that knows that it has no quorum refuses before it proposes anything. Once it has
//! proposed, it follows the request to its end, also if the caller was told that the outcome is
//! unknown. [`super::unfinished`] lets the leader go on if this node cannot.
//!
//! Bounds: [`UNDER_WAY`].

use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::time::timeout;
use xmpp_core::modules::applications::Application;
use xmpp_node_api::admin::{AdminError, ErrorCode, Request, Response, Runs};
use xmpp_replication::leader_contact::LeaderContact;
use xmpp_replication::steps;

use super::state::Writer;
use super::unfinished::{orphans_finished, run_to_end};
use super::{dispatch, takeover};
use crate::admin::Control as _;
use crate::admin::routes::AUDITED;
use crate::node::Node;

/// The changes that run, or that wait for the cluster.
static UNDER_WAY: Semaphore = Semaphore::const_new(1024);
/// Long enough for an election, or for the leader to finish a request.
pub(super) const OUTCOME_TIMEOUT: Duration = Duration::from_secs(5);
/// Enough to find that a long outage has just ended.
const MIN_CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs a request. If it is an audited change, it needs a quorum, and is followed to its end.
pub(crate) async fn carry_out(
    node: &Node,
    request: Request,
    caller: Option<&Application>,
) -> Result<Response, AdminError> {
    steps::fenced(&node.streams.applied, follow(node, request, caller)).await
}

async fn follow(
    node: &Node,
    request: Request,
    caller: Option<&Application>,
) -> Result<Response, AdminError> {
    let state = &Writer::new(node);
    let proposes = needs_quorum(&request) && !node.consensus.members().is_empty();
    // The messages of applications are not audited, and have rules of their own.
    let (true, Ok((origin, overdue))) = (proposes, AUDITED.try_with(Clone::clone)) else {
        return Box::pin(dispatch(node, state, request, caller)).await;
    };

    let permit = UNDER_WAY.try_acquire();
    let _permit = permit.map_err(|_| not_begun("too many changes wait for the cluster"))?;
    require_quorum(node).await?;
    // A repetition must neither undo this change, nor hit an object that this change creates.
    takeover::require_no_held_request(state, &request)?;
    timeout(OUTCOME_TIMEOUT, orphans_finished(node))
        .await
        .map_err(|_| not_begun("the leader is finishing a request of a lost member"))?;

    let work = Box::pin(run_to_end(node, state, origin, request, caller));
    let outcome = node
        .stop
        .run_until_cancelled(steps::followed(overdue, work));
    let stopped = || Err(AdminError::unknown_outcome("this node has stopped"));
    outcome.await.unwrap_or_else(stopped)
}

async fn require_quorum(node: &Node) -> Result<(), AdminError> {
    if node.has_quorum() {
        return Ok(());
    }
    require_caught_up(&node.streams.contact).await
}

pub(super) async fn require_caught_up(contact: &LeaderContact) -> Result<(), AdminError> {
    let rest = (contact.silence() + OUTCOME_TIMEOUT).saturating_sub(contact.age());
    let time_limit = contact.scaled_timeout(rest.clamp(MIN_CONFIRMATION_TIMEOUT, OUTCOME_TIMEOUT));
    let confirmed = timeout(time_limit, contact.caught_up()).await;
    confirmed.map_err(|_| not_begun("this node has no contact with a quorum of the members"))
}

/// A refusal whose cause passes.
pub(super) fn not_begun(cause: &str) -> AdminError {
    AdminError::new(
        ErrorCode::Unavailable,
        format!("nothing was changed: {cause}"),
    )
    .with_fix("try again when the cluster's status is ready, or at another member")
    .with_retry_after(MIN_CONFIRMATION_TIMEOUT)
}

fn needs_quorum(request: &Request) -> bool {
    let acts_on_node = matches!(
        request,
        Request::Initialize { .. }
            | Request::Join { .. }
            | Request::Reach { .. }
            | Request::Recover {}
            | Request::Drain { .. }
            | Request::Reload {}
            | Request::Invite(_)
            | Request::CheckStore {}
            | Request::ReportBackup { .. }
            | Request::ReportBackupVolume { .. }
            | Request::DiscardRestoredCa {}
    );
    // The leader checks the quorum itself for a change of the members or the level.
    request.writes() && !acts_on_node && request.runs() != Runs::OnLeader
}
