//! Reads and writes the operator's records: the notes that steps keep as JSON in the cluster's
//! ConfigMap, and the Secret with the record of users. Notes have no secrets. Both outlast the
//! resource.
//!
//! Each write also goes to the [copy in the data](crate::settings::records). A step writes its
//! record before the change that it announces, so no backup has a change without its record.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use xmpp_node_api::admin::{Secret, call};

use super::align::timeline::RecordState;
use super::{ReconcileContext, Reconciler, Result};
use crate::api::to_json;
use crate::build::metadata::decorate;
use crate::keyring::{self, StoredUsers};
use crate::model::users::Record;
use crate::settings::records::{self, Note, Records, USERS};

/// The bytes of a record in one request. Escaping may double them, and a request can have 64 KiB.
const PART_BYTES: usize = 30 << 10;

impl ReconcileContext<'_> {
    /// A note as it was when the reconciliation began; `None` if it is missing or cannot be read.
    pub(super) fn noted<T: DeserializeOwned>(&self, note: &Note<T>) -> Option<T> {
        serde_json::from_str(self.observed.recorded(self.cluster, note.key())?).ok()
    }

    /// The records that Kubernetes had when the reconciliation began.
    pub(super) fn local_records(&self) -> Records {
        let value = |name: &str| match name {
            USERS => self.users_text(self.user_record()?),
            _ => self
                .observed
                .recorded(self.cluster, name)
                .map(str::to_owned),
        };
        records::names()
            .filter_map(|name| Some((name.to_owned(), value(name)?)))
            .collect()
    }

    pub(super) fn user_record(&self) -> Option<Record> {
        keyring::user_record(self.cluster, &self.observed.secrets).ok()
    }

    fn users_text(&self, record: Record) -> Option<String> {
        let stored = StoredUsers::new(self.cluster, &self.observed.secrets, record)?;
        serde_json::to_string(&stored).ok()
    }

    /// *Reads.* The records in the data.
    pub(super) async fn stored_records(&self, leader: &str) -> Result<Records> {
        let found = self.request(leader, call::ListOperatorRecords {}).await?;
        let all = found.records.into_iter();
        Ok(all
            .map(|(name, it)| (name, it.expose().to_owned()))
            .collect())
    }

    /// *Writes.* Sets or removes a record in the data.
    pub(super) async fn store_record(
        &self,
        leader: &str,
        name: &str,
        value: Option<&str>,
    ) -> Result<()> {
        let mut left = value.unwrap_or_default();
        for part in 0..=u16::MAX {
            let (text, rest) = left.split_at(left.floor_char_boundary(PART_BYTES));
            let put = call::PutOperatorRecord {
                name: name.to_owned(),
                value: value.map(|_| Secret::new(text.to_owned())),
                part,
                more: !rest.is_empty(),
            };
            self.request(leader, put).await?;

            if rest.is_empty() {
                break;
            }
            left = rest;
        }
        Ok(())
    }
}

impl Reconciler {
    /// *Writes.* Sets a note, or removes it.
    pub(super) async fn write_note<T: Serialize + Sync>(
        &self,
        ctx: &ReconcileContext<'_>,
        note: &Note<T>,
        value: Option<&T>,
    ) -> Result<()> {
        let key = note.key();
        let text = value.map(|it| to_json(it).to_string());
        self.patch_notes(ctx, json!({ key: text })).await?;
        self.write_through(ctx, key, text.as_deref()).await
    }

    /// *Writes.* Changes several keys of the ConfigMap at once, and not the copy in the data.
    pub(super) async fn patch_notes(
        &self,
        ctx: &ReconcileContext<'_>,
        data: serde_json::Value,
    ) -> Result<()> {
        let names = &ctx.cluster.names;
        if let Some(map) = ctx.observed.object("ConfigMap", &names.record()) {
            let what = ("ConfigMap", names.namespace.as_str(), map.name());
            let patch = json!({ "data": data });
            self.access.patch(what, map.uid(), patch).await?;
        }
        Ok(())
    }

    /// *Writes.* Sets the record of users.
    pub(super) async fn write_users(
        &self,
        ctx: &ReconcileContext<'_>,
        record: &Record,
    ) -> Result<()> {
        let mut secret = keyring::record_secret(ctx.cluster, record);
        decorate(ctx.cluster, [&mut secret]);
        let found = ctx.observed.object("Secret", secret.name());
        self.access.apply(&secret, found).await?;

        let text = ctx.users_text(record.clone());
        self.write_through(ctx, USERS, text.as_deref()).await
    }

    /// Whether this reconciliation has changed the copy in the data.
    pub(super) fn has_stored_changes(&self, ctx: &ReconcileContext<'_>) -> bool {
        ctx.records == RecordState::Replicated
            && self.memory.of(ctx.cluster, |it| it.records.is_none())
    }

    async fn write_through(
        &self,
        ctx: &ReconcileContext<'_>,
        name: &str,
        value: Option<&str>,
    ) -> Result<()> {
        let travels =
            ctx.records == RecordState::Replicated && records::names().any(|it| it == name);
        let Some(leader) = ctx.started_leader().filter(|_| travels) else {
            return Ok(());
        };

        self.memory.of(ctx.cluster, |it| it.records = None);
        match ctx.store_record(&leader.name, name, value).await {
            // This must not keep a user from being locked out. The next reconciliation tries again,
            // and reports the refusal.
            Err(error) if error.is_refusal() => Ok(()),
            other => other,
        }
    }
}
