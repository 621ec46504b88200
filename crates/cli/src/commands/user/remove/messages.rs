//! Erases the room messages of a user who is about to be removed, or has been.
//!
//! The user is disabled first, so that no message follows. A command that was interrupted can be
//! repeated.

use std::sync::atomic::{AtomicU64, Ordering};

use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::say;
use xmpp_node_api::admin::{
    ErasedAuthor, ErasedMessages, ErasureScope, ErasureSize, ErasureTarget, call,
};
use xmpp_rules::Level;

use crate::commands::data::{call, with_progress};
use crate::confirm::{described, is_interactive, note_erased};
use crate::terminal::inline;
use crate::{Answer, Failure, Output, level, prompt};

/// Fails if the cluster cannot erase them, and asks at a terminal. Returns the amount, together
/// with that of a present user's own data.
pub(super) async fn confirm(
    client: &AdminClient,
    name: &str,
    former: Option<u32>,
    yes: bool,
) -> Result<Option<ErasureSize>, Failure> {
    level::require(client, "--erase-messages", Level::AUTHOR_ERASURE).await?;

    let name = name.to_owned();
    let user = ErasureTarget::User { name: name.clone() };
    let scope = ErasureScope {
        targets: Vec::from_iter(former.is_none().then_some(user)),
        author: Some(ErasedAuthor {
            name: name.clone(),
            former,
        }),
        ..ErasureScope::default()
    };
    // The previous release cannot count them, and the erasure reports any other fault.
    let size = client.request(call::MeasureErasure(scope)).await.ok();
    size.into_iter().for_each(note_erased);

    if !yes && is_interactive() {
        let amounts = size.as_ref().and_then(described);
        let amounts = amounts.map(|it| format!(". In all, this permanently erases {it}"));
        let amounts = amounts.unwrap_or_default();
        let warning =
            format!("All messages that {name} has written in rooms will be erased{amounts}");
        prompt::confirmed(&warning, "erase", "--yes")?;
    }
    Ok(size)
}

/// Returns their number.
pub(super) async fn erase_of_present(
    client: &AdminClient,
    output: Output,
    name: &str,
) -> Result<u64, Failure> {
    call(
        client,
        &call::DisableUser {
            name: name.to_owned(),
        },
    )
    .await?;

    let erased = erase(client, output, name, None).await;
    if erased.is_err() {
        say(format_args!(
            "Warning: {} is disabled, and may still have messages; repeat the command
",
            inline(name)
        ));
    }
    Ok(erased?.messages)
}

pub(super) async fn erase_of_former(
    client: &AdminClient,
    output: Output,
    name: &str,
    former: u32,
) -> Result<Answer, Failure> {
    level::require(
        client,
        "--erase-messages for a removed user",
        Level::KNOWN_AUTHORS,
    )
    .await?;

    let erased = erase(client, output, name, Some(former)).await?;
    if erased.messages == 0 {
        return Err(Failure::refused(
            format!("no room has a message of a removed user {name}"),
            "check the name; if this command has run before, they are erased already",
        ));
    }
    Answer::of(output, &erased, || {
        format!(
            "Success: erased the room messages of the removed user {} ({})
",
            inline(name),
            erased.messages
        )
    })
}

/// Returns the sum of all steps. One that had to be repeated is not counted fully.
async fn erase(
    client: &AdminClient,
    output: Output,
    name: &str,
    former: Option<u32>,
) -> Result<ErasedMessages, Failure> {
    let count = AtomicU64::new(0);
    let mut request = call::EraseRoomMessages {
        name: name.to_owned(),
        former,
        after: None,
    };
    let mut all = ErasedMessages::default();
    let steps = async {
        loop {
            let step = call(client, &request).await?;
            all.messages += step.messages;
            all.unknown_authors += step.unknown_authors;
            all.other_holders = step.other_holders;
            count.store(all.messages, Ordering::Relaxed);

            request.after = step.next;
            if request.after.is_none() {
                return Ok::<(), Failure>(());
            }
        }
    };
    let line = |it| format!("Erasing: {it} room messages");
    with_progress(output, &count, line, steps).await?;

    if all.unknown_authors > 0 {
        say(format_args!(
            "Warning: imported room messages without a known author stay ({}); search them with `xmpp abuse find-messages`
",
            all.unknown_authors
        ));
    }
    if all.other_holders > 0 {
        say(format_args!(
            "Warning: other, removed users have had this name ({}); their messages stay, unless you select one with --former
",
            all.other_holders
        ));
    }
    Ok(all)
}
