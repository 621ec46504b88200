//! Erases the room messages of a user who is about to be removed.
//!
//! Only an existing user can be recognised as an author. So the user is disabled first, and removed
//! last; a command that was interrupted can be repeated.

use std::sync::atomic::{AtomicU64, Ordering};

use xmpp_core::router::Level;
use xmpp_node_api::admin::call;
use xmpp_node_client::admin::AdminClient;
use xmpp_node_client::progress::say;

use crate::commands::data::{call, with_progress};
use crate::confirm::is_interactive;
use crate::terminal::inline;
use crate::{Failure, Output, level, prompt};

/// Fails if the cluster cannot erase them, and asks at a terminal.
pub(super) async fn confirm(client: &AdminClient, name: &str, yes: bool) -> Result<(), Failure> {
    level::require(client, "--erase-messages", Level::AUTHOR_ERASURE).await?;

    if yes || !is_interactive() {
        return Ok(());
    }
    let warning = format!("All messages that {name} has written in rooms will be erased");
    prompt::confirmed(&warning, "erase", "--yes")
}

/// Returns their number. A step that had to be repeated is not counted fully.
pub(super) async fn erase(
    client: &AdminClient,
    output: Output,
    name: &str,
) -> Result<u64, Failure> {
    let name = name.to_owned();
    call(client, &call::DisableUser { name: name.clone() }).await?;

    let count = AtomicU64::new(0);
    let mut request = call::EraseRoomMessages { name, after: None };
    let steps = async {
        loop {
            let step = call(client, &request).await?;
            count.fetch_add(step.messages, Ordering::Relaxed);
            request.after = step.next;
            if request.after.is_none() {
                return Ok::<(), Failure>(());
            }
        }
    };

    let line = |it| format!("Erasing: {it} room messages");
    if let Err(failure) = with_progress(output, &count, line, steps).await {
        say(format_args!(
            "Warning: {} is disabled, and may still have messages; repeat the command\n",
            inline(&request.name)
        ));
        return Err(failure);
    }
    Ok(count.into_inner())
}
