//! Requests about the services for chat. Any member fulfils them, by one command for each service;
//! one that was interrupted can be repeated.

use xmpp_base::security::sealing;
use xmpp_core::modules::store::disabled_chat::{self, Selection};
use xmpp_core::modules::{
    archive, erasure, password, pep, push, retention, sleep, store, web_client,
};
use xmpp_core::router::{Level, Router};
use xmpp_node_api::admin::{AdminError, Chat};

use super::cluster::configure_cluster;
use super::state::{Reader, Writer};
use super::upload::upload_command;
use super::upload_state::upload_state;

pub(super) fn chat(state: &Reader) -> Chat {
    let upload = upload_state(state);
    let router = state.router();
    Chat {
        archive: archive::settings(&router).is_on,
        archive_days: erasure::pending_retention(&router, store::Content::Messages)
            .or_else(|| archive::settings(&router).days),
        expire_offline: retention::ends_queued(&router),
        archive_daily_bytes: archive::settings(&router).daily_bytes,
        pep: pep::is_on(&router),
        upload: upload.settings.filter(|_| upload.enabled),
        push: push::is_on(&router),
        password_change: password::is_on(&router),
    }
}

/// The current settings, with the services that were on when chat was disabled.
pub(super) fn disabled_chat(state: &Reader) -> Option<Chat> {
    let was_on = disabled_chat::selection(&state.router())?;
    Some(Chat {
        archive: was_on.archive,
        pep: was_on.pep,
        upload: upload_state(state).settings.filter(|_| was_on.upload),
        push: was_on.push,
        password_change: was_on.password_change,
        ..chat(state)
    })
}

pub(super) async fn set_chat(state: &Writer, wanted: &Chat) -> Result<(), AdminError> {
    let old = chat(state);
    // Below that level, false is the default, and no choice.
    let level = state.router().level();
    let present = old
        .expire_offline
        .or_else(|| (level < Level::COMPLETE_ERASURE).then_some(false));
    let expire_offline = wanted.expire_offline.filter(|it| Some(*it) != present);
    if expire_offline.is_some() {
        state.require_level(Level::ROOM_RETENTION)?;
    }

    // A bucket that cannot be used must leave everything as it is.
    let mut upload = upload_command(state, wanted.upload.as_ref()).await?;
    if wanted.archive
        || wanted.archive_days.is_some()
        || wanted.archive_daily_bytes.is_some()
        || wanted.pep
        || wanted.upload.is_some()
    {
        require_store(state).await?;
    }
    let none = Selection::default();
    let disables = selection(wanted) == none && selection(&old) != none;
    if disables && state.router().level() >= Level::CHAT_SELECTION {
        configure_cluster(state, &selection(&old).into()).await?;
    }
    // Between the two commands, no queued message may expire that the request keeps.
    if expire_offline == Some(false) {
        configure_cluster(state, &retention::Command::SetQueued(false).into()).await?;
    }
    // Files that get a retention of their own must not follow a shorter archive first.
    let has_own_days = wanted
        .upload
        .as_ref()
        .is_some_and(|it| it.own_days().is_some());
    if let Some(upload) = upload.take_if(|_| has_own_days) {
        configure_cluster(state, &upload.into()).await?;
    }
    let archives = |it: &Chat| archive::Settings {
        is_on: it.archive,
        days: it.archive_days,
        daily_bytes: it.archive_daily_bytes,
    };
    if archives(wanted) != archives(&old) {
        configure_cluster(state, &archive::Command::Set(archives(wanted)).into()).await?;
    }
    if expire_offline == Some(true) {
        configure_cluster(state, &retention::Command::SetQueued(true).into()).await?;
    }
    if wanted.pep != old.pep {
        configure_cluster(state, &pep::Command::Enable(wanted.pep).into()).await?;
    }
    if let Some(upload) = upload {
        configure_cluster(state, &upload.into()).await?;
    }
    if wanted.push != old.push {
        configure_cluster(state, &push::Command::Enable(wanted.push).into()).await?;
    }
    if wanted.password_change != old.password_change {
        configure_cluster(
            state,
            &password::Command::Enable(wanted.password_change).into(),
        )
        .await?;
    }
    Ok(())
}

pub(super) fn push_timeout(router: &Router) -> Option<u32> {
    sleep::timeout(router)
}

pub(super) async fn set_push_timeout(
    state: &Writer,
    seconds: Option<u32>,
) -> Result<(), AdminError> {
    // The default needs no level.
    if seconds.is_none() && push_timeout(&state.router()).is_none() {
        return Ok(());
    }
    let command = sleep::Command::SetTimeout(seconds).into();
    Ok(state.propose(&command).await?)
}

pub(super) async fn set_web_client(
    state: &Writer,
    enabled: Option<bool>,
    organization: Option<String>,
) -> Result<(), AdminError> {
    let old = web_client::settings(&state.router()).clone();
    let name = organization.map(|it| Some(it.trim().to_owned()).filter(|it| !it.is_empty()));

    // Only changes are proposed, so the defaults need no level.
    let changes = [
        enabled
            .filter(|it| *it != old.is_on)
            .map(web_client::Command::Enable),
        name.filter(|it| *it != old.organization)
            .map(web_client::Command::SetOrganization),
    ];
    for change in changes.into_iter().flatten() {
        state.propose(&change.into()).await?;
    }
    Ok(())
}

/// Switches the store on, unless the cluster has one.
pub(super) async fn require_store(state: &Writer) -> Result<(), AdminError> {
    if store::journal(&state.router()).settings().is_some() {
        return Ok(());
    }
    let key = sealing::random().map_err(AdminError::internal)?;
    configure_cluster(
        state,
        &store::Command::Start(u128::from_le_bytes(key)).into(),
    )
    .await
}

const fn selection(chat: &Chat) -> Selection {
    Selection {
        archive: chat.archive,
        pep: chat.pep,
        upload: chat.upload.is_some(),
        push: chat.push,
        password_change: chat.password_change,
    }
}
