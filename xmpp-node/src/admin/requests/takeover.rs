//! The requests `take_over` and `drop_held`, which open the [gate](crate::gate) of a restored
//! cluster, and decide what then passes it.

use xmpp_core::modules::upload::{self, Deletion, uploads};
use xmpp_core::modules::{events, operator_records};
use xmpp_core::router::{Command, Router};
use xmpp_node_api::admin::{AdminError, Request};
use xmpp_node_api::status::HeldWork;

use super::state::{Reader, Writer};
use crate::node::unfinished::{self, Standing};

pub(super) async fn take_over(state: &Writer) -> Result<(), AdminError> {
    if events::holds_webhooks(&state.router()) {
        let command = events::Command::EndHold.into();
        state.propose(&command).await?;
    }
    if uploads(&state.router()).held_deletions().is_some() {
        let command = upload::Command::Deleted(Deletion::HOLD).into();
        state.propose(&command).await?;
    }

    // This comes last, so that everything moves at once.
    let router = state.router().clone();
    if router.awaits_takeover() {
        state.propose(&router.takeover()).await?;
    }
    Ok(())
}

pub(super) async fn drop_held(state: &Writer, work: HeldWork) -> Result<(), AdminError> {
    if !state.router().awaits_takeover() {
        let text = "this cluster does not await a take-over, so its work is its own";
        return Err(AdminError::conflict(text).with_fix("nothing needs to be dropped"));
    }

    let commands = dropping(&state.router(), work);
    for command in commands {
        state.propose(&command).await?;
    }
    Ok(())
}

/// Refuses a change that a held request would overtake when it is resumed.
pub(super) fn require_no_held_request(state: &Reader, request: &Request) -> Result<(), AdminError> {
    let is_exempt = matches!(
        request,
        Request::TakeOver {} | Request::DropHeld { .. } | Request::PutOperatorRecord { .. }
    );
    if is_exempt || unfinished::all(&state.router()).all(|(_, it)| it != Standing::Held) {
        return Ok(());
    }

    let text = "nothing was changed: a request was under way during the backup of this restored \
                cluster, and could undo this change when it goes on";
    Err(AdminError::conflict(text).with_fix(
        "see `xmpp status`; then give that request up with `xmpp cluster drop-held requests`, or \
         let it go on with `xmpp cluster take-over`",
    ))
}

/// The commands that drop this work.
fn dropping(router: &Router, work: HeldWork) -> Vec<Command<'static>> {
    match work {
        HeldWork::Requests => unfinished::all(router)
            .filter(|(_, standing)| *standing == Standing::Held)
            .map(|(name, _)| operator_records::Command::Remove(name.clone()).into())
            .collect(),
        HeldWork::Federation => vec![Command::ReturnRouted],
        HeldWork::Webhooks => events::feeds(router)
            .iter()
            .filter(|(_, feed)| feed.webhook().is_some())
            .map(|(name, feed)| events::Command::Seek(name.clone(), feed.last).into())
            .collect(),
    }
}
