//! Warns of settings that the cluster accepts, but with which an application cannot work yet.

use xmpp_node_api::admin::{ApplicationState, ErrorCode, Scope, Search, call};
use xmpp_node_client::admin::{AdminClient, ClientError};
use xmpp_node_client::progress::say;

/// Prints the warnings. It cannot fail, because new credentials must still be printed.
pub(super) async fn print(client: &AdminClient, state: &ApplicationState) {
    let it = &state.application;
    if state.url.is_none() && (it.post_to.is_some() || !it.scopes.is_empty()) {
        warn(
            "the cluster does not know its public URL",
            "replace HOST:PORT with the address of clients.websocket_listen in node.toml",
        );
    }

    if it.user.is_none() {
        warn(
            "the application's user was removed, so it cannot send as that user",
            &format!("create one with `xmpp app set {} --clear user`", it.name),
        );
    }

    match (it.events.is_empty(), it.scopes.contains(&Scope::Events)) {
        (false, false) if it.webhook.is_none() => {
            warn(
                "the application cannot get its events",
                "set --webhook, or add events to --scopes",
            );
        }
        (true, true) => warn(
            "no events are recorded for the application",
            "name their types with --events",
        ),
        _ => {}
    }

    if it
        .events
        .iter()
        .any(|it| it == "*" || it.starts_with("message."))
        && let Ok(chat) = client.request(call::ShowChat {}).await
        && !chat.archive
    {
        warn(
            "events lack the texts of messages while the archive is disabled",
            "enable the archive with `xmpp chat enable`",
        );
    }

    if let Some(room) = &it.post_to
        && is_missing_room(client, room).await
    {
        warn(
            &format!("the hook fails while room {room} does not exist"),
            &format!("run `xmpp room add {room}`, or correct --post-to with `xmpp app set`"),
        );
    }
}

async fn is_missing_room(client: &AdminClient, address: &str) -> bool {
    let one = Search {
        limit: Some(1),
        ..Search::default()
    };
    let page = client
        .request(call::FindRooms(one))
        .await
        .unwrap_or_default();
    let domain = address.rsplit('@').next().unwrap_or_default();
    if page.rooms.services.iter().all(|it| it.domain != domain) {
        return false;
    }

    let shown = client
        .request(call::ShowRoom {
            name: address.to_owned(),
        })
        .await;
    matches!(shown, Err(ClientError::Refused(error)) if error.code == ErrorCode::UnknownRoom)
}

fn warn(what: &str, fix: &str) {
    say(format_args!("Warning: {what}\nFix: {fix}\n"));
}
