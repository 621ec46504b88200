//! Gives a shorter retention of messages or files its grace period, or holds it back.

use xmpp_node_api::admin::{Chat, ErasureTarget, Upload, call};
use xmpp_rules::Level;
use xmpp_rules::file_retention::{EARLIER_DEFAULT_DAYS, FOLLOW_ARCHIVE, following};

use super::Run;
use crate::model::Problem;
use crate::reconcile::Result;
use crate::settings::chat::Record;
use crate::settings::erasure::{self, Method};

/// The longest retention, in days.
const MAX_RETENTION_DAYS: u32 = 36_500;

impl Run<'_> {
    /// Schedules the erasure of what `desired` keeps for a shorter time than `actual`. Returns the
    /// settings that may be sent now.
    pub(super) async fn shorten(
        &mut self,
        desired: &Chat,
        actual: &Chat,
        record: &Record,
    ) -> Result<Chat, Problem> {
        let mut allowed = desired.clone();
        if let Some(upload) = allowed.upload.as_mut().filter(|it| it.own_days().is_none())
            && !self.level().has(Level::FILES_FOLLOW_ARCHIVE)
        {
            // Lower levels need a number, and the default must not shorten the present one.
            let kept = actual.upload.as_ref().map_or(0, |it| it.days);
            upload.days = kept.max(EARLIER_DEFAULT_DAYS);
        }
        allowed.expire_offline = self.expire_offline(desired, actual).await?;
        if self.leader.store.is_none() {
            return Ok(allowed);
        }

        if let Some(days) = desired.archive_days
            && actual.archive_days.is_none_or(|kept| days < kept)
            && !self.may_shorten(ErasureTarget::Archive { days }).await?
        {
            allowed.archive_days = actual.archive_days;
        }

        if let Some(upload) = &mut allowed.upload
            && let Some(kept) = self.file_days(actual).await?
            && let Some(days) = shorter_file_days(upload, kept, desired.archive_days, record)
            && !self.may_shorten(ErasureTarget::Files { days }).await?
        {
            upload.days = kept;
        }
        Ok(allowed)
    }

    /// The value of `expire_offline` that may be sent now.
    async fn expire_offline(
        &mut self,
        desired: &Chat,
        actual: &Chat,
    ) -> Result<Option<bool>, Problem> {
        // From this level on, the members switch it on together with a retention.
        let is_default = self.level().has(Level::COMPLETE_ERASURE);
        let desired = match (desired.expire_offline, actual.expire_offline) {
            (None, Some(_)) if is_default => Some(true),
            (Some(false), _) if !is_default => None,
            (desired, _) => desired,
        };

        match (desired, actual.expire_offline) {
            (Some(true), Some(true)) | (None, None) => {}
            (Some(true), _) => {
                match self.require_level("spec.chat.expireOffline", Level::ROOM_RETENTION) {
                    Ok(()) => {
                        self.may_shorten(ErasureTarget::OfflineMessages {}).await?;
                    }
                    Err(problem) => {
                        self.problems.push(problem);
                        return Ok(None);
                    }
                }
            }
            _ => return Ok(Some(false)),
        }
        Ok(desired)
    }

    /// Cancels the pending erasures of the kind that `is_dropped` selects: the spec no longer has a
    /// retention for it.
    pub(super) async fn keep(
        &mut self,
        is_dropped: fn(&ErasureTarget) -> bool,
    ) -> Result<(), Problem> {
        if self.leader.erasures.is_some() {
            let all = self.query(call::ListErasures {}).await?;
            for target in all.into_iter().map(|it| it.target).filter(is_dropped) {
                self.change("spec.chat", &erasure::cancel(target)).await?;
            }
        }
        Ok(())
    }

    async fn may_shorten(&mut self, target: ErasureTarget) -> Result<bool, Problem> {
        match self.ctx.erasure_policy(self.leader).method(target.clone()) {
            Method::Schedule(request) => self.ask("spec.chat", &request).await.map(|_| true),
            Method::Immediate => Ok(true),
            Method::HoldBack => {
                self.held_back.push(target);
                Ok(false)
            }
        }
    }

    /// The days for which the cluster may keep its files; `None` if it has none to lose. It does
    /// not show them while upload is off.
    async fn file_days(&self, actual: &Chat) -> Result<Option<u32>, Problem> {
        if let Some(upload) = &actual.upload {
            return Ok(Some(upload.days));
        }
        let storage = self.query(call::ShowStorage {}).await?;
        Ok(storage.files.is_some().then_some(MAX_RETENTION_DAYS))
    }
}

/// The new retention of files, if it may be shorter than the `kept` one.
fn shorter_file_days(
    desired: &Upload,
    kept: u32,
    archive_days: Option<u32>,
    record: &Record,
) -> Option<u32> {
    match (desired.own_days(), kept) {
        // The grace period of the archive covers the files that follow it.
        (None, FOLLOW_ARCHIVE) => None,
        // The rise of the level has taken the 30 days of the spec for the earlier default.
        (Some(EARLIER_DEFAULT_DAYS), FOLLOW_ARCHIVE)
            if record.file_days == Some(EARLIER_DEFAULT_DAYS) =>
        {
            None
        }
        (Some(days), FOLLOW_ARCHIVE) => Some(days),
        (own, kept) => Some(own.unwrap_or_else(|| following(archive_days))).filter(|it| *it < kept),
    }
}
