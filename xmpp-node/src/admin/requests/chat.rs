//! Requests about the services for chat. Any member fulfils them, by one command for each service;
//! one that was interrupted can be repeated.

use xmpp_base::security::sealing;
use xmpp_core::modules::store::disabled_chat::{self, Selection};
use xmpp_core::modules::{
    archive, erasure, password, pep, push, retention, sleep, store, web_client,
};
use xmpp_core::router::Level;
use xmpp_node_api::admin::{AdminError, Chat, ErrorCode};

use crate::node::Node;

impl Node {
    pub(super) fn chat(&self) -> Chat {
        let upload = self.upload_state();
        let router = self.streams.applied.router();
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
    pub(super) fn disabled_chat(&self) -> Option<Chat> {
        let was_on = disabled_chat::selection(&self.streams.applied.router())?;
        Some(Chat {
            archive: was_on.archive,
            pep: was_on.pep,
            upload: self.upload_state().settings.filter(|_| was_on.upload),
            push: was_on.push,
            password_change: was_on.password_change,
            ..self.chat()
        })
    }

    pub(super) async fn set_chat(&self, wanted: &Chat) -> Result<(), AdminError> {
        let old = self.chat();
        // Below that level, false is the default, and no choice.
        let level = self.streams.applied.router().level();
        let present = old
            .expire_offline
            .or_else(|| (level < Level::COMPLETE_ERASURE).then_some(false));
        let expire_offline = wanted.expire_offline.filter(|it| Some(*it) != present);
        if expire_offline.is_some() {
            self.require_level(Level::ROOM_RETENTION)?;
        }

        // A bucket that cannot be used must leave everything as it is.
        let mut upload = self.upload_command(wanted.upload.as_ref()).await?;
        if wanted.archive
            || wanted.archive_days.is_some()
            || wanted.archive_daily_bytes.is_some()
            || wanted.pep
            || wanted.upload.is_some()
        {
            self.require_store().await?;
        }
        let none = Selection::default();
        let disables = selection(wanted) == none && selection(&old) != none;
        if disables && self.streams.applied.router().level() >= Level::CHAT_SELECTION {
            self.configure_cluster(&selection(&old).into()).await?;
        }
        // Between the two commands, no queued message may expire that the request keeps.
        if expire_offline == Some(false) {
            self.configure_cluster(&retention::Command::SetQueued(false).into())
                .await?;
        }
        // Files that get a retention of their own must not follow a shorter archive first.
        let has_own_days = wanted
            .upload
            .as_ref()
            .is_some_and(|it| it.own_days().is_some());
        if let Some(upload) = upload.take_if(|_| has_own_days) {
            self.configure_cluster(&upload.into()).await?;
        }
        let archives = |it: &Chat| archive::Settings {
            is_on: it.archive,
            days: it.archive_days,
            daily_bytes: it.archive_daily_bytes,
        };
        if archives(wanted) != archives(&old) {
            self.configure_cluster(&archive::Command::Set(archives(wanted)).into())
                .await?;
        }
        if expire_offline == Some(true) {
            self.configure_cluster(&retention::Command::SetQueued(true).into())
                .await?;
        }
        if wanted.pep != old.pep {
            self.configure_cluster(&pep::Command::Enable(wanted.pep).into())
                .await?;
        }
        if let Some(upload) = upload {
            self.configure_cluster(&upload.into()).await?;
        }
        if wanted.push != old.push {
            self.configure_cluster(&push::Command::Enable(wanted.push).into())
                .await?;
        }
        if wanted.password_change != old.password_change {
            self.configure_cluster(&password::Command::Enable(wanted.password_change).into())
                .await?;
        }
        Ok(())
    }

    pub(super) fn push_timeout(&self) -> Option<u32> {
        sleep::timeout(&self.streams.applied.router())
    }

    pub(super) async fn set_push_timeout(&self, seconds: Option<u32>) -> Result<(), AdminError> {
        // The default needs no level.
        if seconds.is_none() && self.push_timeout().is_none() {
            return Ok(());
        }
        let command = sleep::Command::SetTimeout(seconds).into();
        self.apply_at_level(&command, Level::SLEEP).await
    }

    pub(super) async fn set_web_client(
        &self,
        enabled: Option<bool>,
        organization: Option<String>,
    ) -> Result<(), AdminError> {
        let old = web_client::settings(&self.streams.applied.router()).clone();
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
            self.apply_at_level(&change.into(), Level::WEB_CLIENT)
                .await?;
        }
        Ok(())
    }

    /// Switches the store on, unless the cluster has one.
    pub(super) async fn require_store(&self) -> Result<(), AdminError> {
        if store::journal(&self.streams.applied.router())
            .settings()
            .is_some()
        {
            return Ok(());
        }
        let key = sealing::random()
            .map_err(|error| AdminError::new(ErrorCode::Internal, error.to_string()))?;
        self.configure_cluster(&store::Command::Start(u128::from_le_bytes(key)).into())
            .await
    }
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
