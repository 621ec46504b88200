//! Requests about the services for chat. Any member fulfils them, by one command for each service; one that was interrupted can be repeated.

use xmpp_core::modules::{archive, erasure, password, pep, push, store};
use xmpp_node_api::admin::{AdminError, Chat, ErrorCode};

use crate::node::Node;
use crate::sealing;

impl Node {
    pub(super) fn chat(&self) -> Chat {
        let upload = self.upload_state();
        let router = self.streams.applied.router();
        Chat {
            archive: archive::settings(&router).is_on,
            archive_days: erasure::pending_retention(&router, store::Content::Messages)
                .or_else(|| archive::settings(&router).days),
            archive_daily_bytes: archive::settings(&router).daily_bytes,
            pep: pep::is_on(&router),
            upload: upload.settings.filter(|_| upload.enabled),
            push: push::is_on(&router),
            password_change: password::is_on(&router),
        }
    }

    pub(super) async fn set_chat(&self, wanted: &Chat) -> Result<(), AdminError> {
        let old = self.chat();
        // A bucket that cannot be used must leave everything as it is.
        let upload = self.upload_command(wanted.upload.as_ref()).await?;
        if wanted.archive
            || wanted.archive_days.is_some()
            || wanted.archive_daily_bytes.is_some()
            || wanted.pep
            || wanted.upload.is_some()
        {
            self.require_store().await?;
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
