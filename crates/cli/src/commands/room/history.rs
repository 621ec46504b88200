//! The retention of one room, and `xmpp room clear`.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::time::sleep;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{ErasureSize, ErasureTarget, Request, RoomErasure, call};
use xmpp_rules::Level;

use crate::commands::data::{call, with_progress};
use crate::confirm::{Erasure, InScripts, note_erased};
use crate::{Answer, Failure, Output, access, level};

/// Fails if the retention would be refused. It is set last, after the room was added or changed.
pub(super) async fn check_retention(
    client: &AdminClient,
    wanted: Option<&call::SetRoomRetention>,
) -> Result<(), Failure> {
    let Some(wanted) = wanted.filter(|it| it.days.is_some()) else {
        return Ok(());
    };

    let request = Request::SetRoomRetention {
        name: wanted.name.clone(),
        days: wanted.days,
    };
    if let Some(error) = request.validation_error().filter(|it| it.key == "days") {
        return Err(Failure::Usage(format!("--archive-days: {}", error.reason)));
    }

    level::require(client, "--archive-days", Level::ROOM_RETENTION).await
}

/// Asks at a terminal before a retention erases messages.
pub(super) async fn confirm_retention(
    client: &AdminClient,
    wanted: Option<&call::SetRoomRetention>,
    yes: bool,
) -> Result<(), Failure> {
    let Some((name, days)) = wanted.and_then(|it| Some((it.name.clone(), it.days?))) else {
        return Ok(());
    };

    let target = ErasureTarget::RoomArchive { name, days };
    let erasure = Erasure {
        warning: format!("The retention period deletes {}", target.described()),
        targets: &[target],
        rooms: &[],
        word: "erase",
        in_scripts: InScripts::Proceeds,
    };
    erasure.confirm(client, yes).await
}

pub(super) async fn set_retention(
    client: &AdminClient,
    wanted: Option<call::SetRoomRetention>,
) -> Result<(), Failure> {
    let Some(wanted) = wanted else {
        return Ok(());
    };
    access::change(client, &wanted.into()).await?;
    Ok(())
}

pub(super) async fn clear(
    client: &AdminClient,
    output: Output,
    name: String,
    yes: bool,
) -> Result<Answer, Failure> {
    let erasure = Erasure {
        warning: format!(
            "The room {name} will lose its history, and the files that no other message names"
        ),
        targets: &[],
        rooms: std::slice::from_ref(&name),
        word: "clear",
        in_scripts: InScripts::Proceeds,
    };
    // Nobody counts the history in memory, so the command always asks.
    let messages = |size: ErasureSize| ErasureSize {
        rooms: 0,
        incomplete: size.incomplete || size.messages == 0,
        ..size
    };
    let size = erasure.ask(client, yes, messages).await?;
    size.filter(|it| it.messages > 0)
        .into_iter()
        .for_each(note_erased);

    let response = client
        .call(&Request::ClearRoom { name: name.clone() })
        .await?;
    let erased = await_files(client, output, &name).await?;
    let files = match erased.deleted_files + erased.kept_files {
        0 => String::new(),
        _ => format!(" ({})", erased.described()),
    };
    Answer::of(output, &response, || {
        format!(
            "Success: erased the history of room {name}{files}
"
        )
    })
}

/// The cluster finishes this also without the command.
async fn await_files(
    client: &AdminClient,
    output: Output,
    name: &str,
) -> Result<RoomErasure, Failure> {
    const POLL_INTERVAL: Duration = Duration::from_millis(200);

    let deleted = AtomicU64::new(0);
    let request = call::ShowRoom {
        name: name.to_owned(),
    };
    let steps = async {
        loop {
            let erased = call(client, &request).await?.erased.unwrap_or_default();
            if !erased.running {
                return Ok(erased);
            }
            deleted.store(erased.deleted_files, Ordering::Relaxed);
            sleep(POLL_INTERVAL).await;
        }
    };
    let line = |it| format!("Deleting files: {it}");
    with_progress(output, &deleted, line, steps).await
}
