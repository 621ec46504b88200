//! Warns of settings that the cluster accepts, but with which an application cannot work yet.

use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_admin::progress::say;
use xmpp_node_api::admin::{ApplicationState, ErrorCode, Scope, Search, call};
use xmpp_node_api::shell::word;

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
            &format!(
                "create one with `xmpp app set {} --clear user`",
                word(&it.name)
            ),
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

    if let Some(to) = &it.post_to {
        check_recipient(client, &it.name, to).await;
    }
}

/// Warns of a recipient that a hook cannot reach, or only at times.
async fn check_recipient(client: &AdminClient, application: &str, to: &str) {
    let name = to.to_owned();
    let found = match is_room(client, to).await {
        true => (client.request(call::ShowRoom { name }).await).map(|it| it.room.persistent),
        false => client.request(call::ShowUser { name }).await.map(|_| true),
    };

    let missing = |kind: &str| {
        warn(
            &format!("the hook fails while {kind} {to} does not exist"),
            &format!(
                "run `xmpp {kind} add {to}`, or correct --post-to with `xmpp app set`",
                kind = word(kind),
                to = word(to)
            ),
        );
    };
    match found {
        Ok(false) => warn(
            &format!("room {to} is temporary: once it is empty, the hook stops working"),
            "make it persistent with `xmpp room set`",
        ),
        Err(ClientError::Refused(error)) => match error.code {
            ErrorCode::UnknownRoom => missing("room"),
            ErrorCode::UnknownUser => missing("user"),
            ErrorCode::UnknownDomain => warn(
                &format!("{to} is outside the cluster, where a hook reaches users but no rooms"),
                &format!(
                    "post a test message, then run `xmpp app show {application}`",
                    application = word(application)
                ),
            ),
            _ => {}
        },
        Ok(true) | Err(_) => {}
    }
}

async fn is_room(client: &AdminClient, address: &str) -> bool {
    let one = Search {
        limit: Some(1),
        ..Search::default()
    };
    let page = client
        .request(call::FindRooms(one))
        .await
        .unwrap_or_default();
    let domain = address.rsplit('@').next().unwrap_or_default();
    page.rooms.services.iter().any(|it| it.domain == domain)
}

fn warn(what: &str, fix: &str) {
    say(format_args!("Warning: {what}\nFix: {fix}\n"));
}
