//! Replaces the records in Kubernetes by those that fit the data. The notes and the mark change in
//! one last write, so an interrupted import is repeated as a whole.

use serde_json::json;
use xmpp_node_api::admin::call;

use crate::api::{NewEvent, to_json};
use crate::build::metadata::decorate;
use crate::keyring::{self, StoredUsers};
use crate::model::users::{Record, Removal};
use crate::reconcile::memory::Remembered;
use crate::reconcile::write::backups::is_restored;
use crate::reconcile::{ReconcileContext, Reconciler, Result};
use crate::settings::records::{
    BRIDGES, Copies, DOMAINS, Records, TIMELINE, UNKNOWN_OWNERS, USERS, read,
};
use crate::settings::timeline::Mark;

impl Reconciler {
    /// *Writes.* Imports or rewinds the records if they do not fit, and returns whether it has.
    pub(super) async fn import(
        &self,
        ctx: &ReconcileContext<'_>,
        local: &Records,
        stored: &Records,
        now: &Mark,
    ) -> Result<bool> {
        let none = Records::new();
        let mut users = ctx.user_record().filter(|it| !it.users.is_empty());
        let stored_mark: Option<Mark> = read(stored, TIMELINE.key());
        let mut copies = Copies {
            local,
            stored: stored_mark.is_some().then_some(stored),
            now: ctx.now,
        };
        // Records may exist without a mark.
        let knows_nothing = users.is_none() && !local.contains_key(DOMAINS.key());

        let (reason, note) = match (read::<Mark>(local, TIMELINE.key()), &stored_mark) {
            (Some(noted), Some(later)) if noted.is_behind(later, now) => {
                copies.local = &none;
                users = None;
                IMPORTED
            }
            (Some(noted), _) if noted.is_lost_at(now) => REWOUND,
            (None, Some(_)) => IMPORTED,
            (None, None) if is_restored(ctx) && knows_nothing => {
                self.note_unknown_owners(ctx, now).await?;
                return Ok(true);
            }
            _ => {
                let Some(lost) = lost_users(local, stored) else {
                    return Ok(false);
                };
                return self.import_users(ctx, users, lost).await;
            }
        };

        if let Some(stored) = read(stored, USERS) {
            self.import_users(ctx, users, stored).await?;
        } else if let Some(mut users) = users {
            users.rewind();
            self.write_users(ctx, &users).await?;
        }

        let mut notes = copies.merge();
        notes.insert(TIMELINE.key(), Some(to_json(now).to_string()));
        self.memory.of(ctx.cluster, Remembered::forget_state);
        self.patch_notes(ctx, to_json(&notes)).await?;

        let event = NewEvent {
            warning: false,
            reason: reason.to_owned(),
            subject: String::new(),
            note: note.to_owned(),
        };
        self.access.publish(ctx.resource, event).await;
        Ok(true)
    }

    /// Returns whether it has written the Secret.
    async fn import_users(
        &self,
        ctx: &ReconcileContext<'_>,
        local: Option<Record>,
        mut stored: StoredUsers,
    ) -> Result<bool> {
        let cluster = ctx.cluster;
        let desired = keyring::desired_users(cluster, &ctx.observed.secrets).users;
        for (name, entry) in &mut stored.users {
            entry.restored |= entry.made && !desired.contains_key(name);
        }
        if let Some(mut local) = local {
            local.rewind();
            local.users.append(&mut stored.users);
            stored.users = local.users;
        }

        let Some(mut secret) = stored.secret(cluster) else {
            return Ok(false);
        };
        let mut entries = stored.users.values();
        let is_finished = entries.all(|it| it.removal == Some(Removal::Done));
        match ctx.observed.object("Secret", secret.name()) {
            // After a server-side apply, the next one would remove the key of the hashes.
            Some(found) => {
                let what = ("Secret", cluster.names.namespace.as_str(), found.name());
                let patch = json!({ "data": secret.secret_data() });
                self.access.patch(what, found.uid(), patch).await?;
            }
            // The operator itself deletes such a record.
            None if is_finished => return Ok(false),
            None => {
                decorate(cluster, std::slice::from_mut(&mut secret));
                self.access.create(&secret).await?;
            }
        }
        Ok(true)
    }

    async fn note_unknown_owners(&self, ctx: &ReconcileContext<'_>, now: &Mark) -> Result<()> {
        let mut holders = ctx.noted(BRIDGES).unwrap_or_default();
        if let Some(leader) = ctx.view.leader() {
            let list = call::ListBridges { reveal: false };
            let held = ctx.request(&leader.name, list).await?;
            holders.unknown = held.into_iter().map(|it| it.name).collect();
        }

        let notes = json!({
            BRIDGES.key(): to_json(&holders).to_string(),
            UNKNOWN_OWNERS.key(): "true",
            TIMELINE.key(): to_json(now).to_string(),
        });
        self.patch_notes(ctx, notes).await
    }
}

/// The stored record of users, if its Secret is missing, damaged or a new one with another key.
fn lost_users(local: &Records, stored: &Records) -> Option<StoredUsers> {
    if local.get(USERS) == stored.get(USERS) {
        return None;
    }

    let stored: StoredUsers = read(stored, USERS)?;
    let local: Option<StoredUsers> = read(local, USERS);
    let is_lost = local.is_none_or(|it| it.key != stored.key);
    is_lost.then_some(stored)
}

const IMPORTED: (&str, &str) = (
    "RecordsImported",
    "the operator has read from the cluster's data which users, bridges and settings it owns",
);
const REWOUND: (&str, &str) = (
    "StateRewound",
    "the cluster's data was rolled back to an earlier state: the operator is reapplying passwords \
     and removals from the spec",
);
