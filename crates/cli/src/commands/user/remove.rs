//! `xmpp user remove`.

mod messages;

use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::say;
use xmpp_node_api::admin::{ErasureTarget, Request};
use xmpp_rules::Level;

use super::{details, holdings};
use crate::commands::data::find_user;
use crate::confirm::{Erasure, InScripts, is_interactive, note_erased};
use crate::terminal::inline;
use crate::{Answer, Failure, Output, done, managed};

pub(super) async fn remove(
    client: &AdminClient,
    output: Output,
    name: String,
    (erases_messages, former): (bool, Option<u32>),
    yes: bool,
) -> Result<Answer, Failure> {
    let mut with_messages = None;
    if erases_messages {
        let is_removed = former.is_some() || find_user(client, &name).await?.is_none();
        let former = is_removed.then(|| former.unwrap_or(1));
        with_messages = messages::confirm(client, &name, former, yes).await?;
        if let Some(former) = former {
            return messages::erase_of_former(client, output, &name, former).await;
        }
    }

    let losses = holdings::of(client, std::slice::from_ref(&name))
        .await
        .losses();
    let losses = (!losses.is_empty()).then(|| inline(&losses.join("; ")));
    let also = losses.as_ref().map(|it| format!(". Also, {it}"));

    let erasure = Erasure {
        warning: format!(
            "The user {name} will lose all contacts, keys and history, and the files that the user has shared in chats and rooms will be deleted (`xmpp user disable` keeps them){}",
            also.unwrap_or_default()
        ),
        targets: &[ErasureTarget::User { name: name.clone() }],
        rooms: &[],
        word: "remove",
        in_scripts: InScripts::Proceeds,
    };
    erasure.confirm(client, yes).await?;
    with_messages.into_iter().for_each(note_erased);

    // The removal itself reports an unknown user, and also works with nodes that cannot show one.
    let user = details(client, &name).await.unwrap_or_default();
    let warning = match user.roles.is_empty() {
        true => None,
        false => {
            let level = Level(client.status().await?.level.unwrap_or_default().current);
            Some(warning(&name, &user.roles, level))
        }
    };

    let text = match erases_messages {
        true => {
            let count = messages::erase_of_present(client, output, &name).await?;
            format!("removed {name}, and erased the user's room messages ({count})")
        }
        false => format!("removed {name}"),
    };
    let answer = done(client, output, &Request::RemoveUser { name }, &text).await?;
    // Otherwise the question has named them.
    if let Some(losses) = losses.filter(|_| yes || !is_interactive()) {
        say(format_args!("Warning: {losses}\n"));
    }
    if let Some(warning) = warning {
        say(format_args!("{warning}"));
    }
    Ok(answer)
}

fn warning(name: &str, roles: &[String], level: Level) -> String {
    let effect = match level >= Level::NAMES_IN_SETTINGS {
        true => {
            "The name was removed from these settings; a list that had no other entry now admits nobody"
        }
        false => {
            "Until the cluster's upgrade is complete, a new user with this name would inherit them"
        }
    };
    let fix = managed::either(
        "assign the roles to somebody else",
        "assign the roles to somebody else. Also remove the name from XmppCluster <cluster>",
    );

    let name = inline(name);
    let roles = inline(&roles.join(", "));
    format!("Warning: {name} had these roles: {roles}. {effect}\nFix: {fix}\n")
}
