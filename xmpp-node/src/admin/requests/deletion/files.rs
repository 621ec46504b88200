//! The requests `show_file` and `delete_file`. A URL grants access to its file and may contain a
//! key, so no error or log repeats it.

use std::time::Duration;

use tokio::time::timeout;
use tracing::info;
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::abuse::Object;
use xmpp_core::modules::upload::{self, Deletion, FileId, Head, uploads};
use xmpp_core::router::{Router, User};
use xmpp_node_api::admin::{AdminError, ErrorCode, Secret, UploadedFile};

use super::not_found;
use crate::admin::requests::paging::Filter;
use crate::node::Node;

/// How long a request waits for the leader to delete the object in the bucket.
const BUCKET_TIMEOUT: Duration = Duration::from_secs(20);

impl Node {
    pub(in crate::admin::requests) async fn show_file(
        &self,
        url: &Secret,
    ) -> Result<UploadedFile, AdminError> {
        let (owner, head) = self.find_file(self.file_id(url)?).await?;
        Ok(shown(&owner, &head))
    }

    pub(in crate::admin::requests) async fn delete_file(
        &self,
        url: &Secret,
    ) -> Result<UploadedFile, AdminError> {
        let file = self.file_id(url)?;
        let find = || async {
            let (owner, head) = self.find_file(file).await?;
            let found = shown(&owner, &head);
            // The name would stay in the log.
            let head = Head {
                name: String::new(),
                ..head
            };
            Ok((owner, Object::File(file, head), found))
        };
        let found = self.delete_found(find, no_file()).await?;
        info!(
            owner = found.owner,
            bytes = found.bytes,
            "an administrator deleted a file"
        );
        if self.is_deletion_pending(file) && self.holds_deletions() {
            return Err(self.still_in_bucket());
        }

        let mut applied = self.streams.applied.index();
        let deleted =
            async { while self.is_deletion_pending(file) && applied.changed().await.is_ok() {} };
        timeout(BUCKET_TIMEOUT, deleted)
            .await
            .map_err(|_| self.still_in_bucket())?;
        Ok(found)
    }

    /// Only the segment with the id counts, so scheme and host may be any, such as `aesgcm://` of
    /// an encrypted file.
    pub(in crate::admin::requests) fn file_id(&self, url: &Secret) -> Result<FileId, AdminError> {
        let keys = uploads(&self.streams.applied.router()).keys();
        url.expose()
            .split('/')
            .find_map(|segment| keys?.file(segment))
            .ok_or_else(no_file)
    }

    async fn find_file(&self, file: FileId) -> Result<(Jid, Head), AdminError> {
        if self.is_deletion_pending(file) {
            return Err(self.still_in_bucket());
        }
        let head = self.file_head(file).await?;
        let bridge = upload::bridge_of(&self.streams.applied.router(), file)
            .and_then(|it| Jid::from_normalized(it).ok());
        if let Some(bridge) = bridge {
            return Ok((bridge, head));
        }
        let take = |router: &Router, user: BareJid<'_>, _: &User| {
            upload::is_owner(router, user, file).then(|| user.to_jid())
        };
        let (mut owners, _) = self
            .page(
                &Filter::all(),
                |router, after| Box::new(router.users_after(after)),
                take,
            )
            .await;
        Ok((owners.pop().ok_or_else(no_file)?, head))
    }

    pub(in crate::admin::requests) async fn file_head(
        &self,
        file: FileId,
    ) -> Result<Head, AdminError> {
        let page = self.stored_rows(file.head_query()).await?;
        let head = page.rows.first().and_then(|row| file.head(row));
        head.ok_or_else(no_file)
    }

    fn still_in_bucket(&self) -> AdminError {
        let fix = match self.holds_deletions() {
            true => "this cluster was restored, so the deletion waits for `xmpp cluster take-over`",
            false => "the leader retries the deletion; see its log for the error",
        };
        let text = "url: the URL no longer works, but the file is still in the bucket";
        AdminError::new(ErrorCode::Unavailable, text).with_fix(fix)
    }

    fn holds_deletions(&self) -> bool {
        let router = self.streams.applied.router();
        uploads(&router).held_deletions().is_some()
    }

    fn is_deletion_pending(&self, file: FileId) -> bool {
        uploads(&self.streams.applied.router())
            .deletions()
            .contains(&Deletion::Object(file))
    }
}

fn shown(owner: &Jid, head: &Head) -> UploadedFile {
    UploadedFile {
        owner: owner.to_string(),
        name: head.name.clone(),
        bytes: head.size,
        in_bucket: head.in_bucket,
    }
}

fn no_file() -> AdminError {
    not_found(
        "url: this cluster has no file at that URL",
        "copy the whole URL from the message; the file may also have expired or been deleted",
    )
}
