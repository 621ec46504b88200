//! The requests `show_file` and `delete_file`. A URL grants access to its file and may contain a
//! key, so no error or log repeats it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::timeout;
use tracing::info;
use xmpp_core::jid::Jid;
use xmpp_core::modules::abuse::Object;
use xmpp_core::modules::archive::FoundMessage;
use xmpp_core::modules::upload::{self, Deletion, FileId, Head, uploads};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{AdminError, ErrorCode, MessageSummary, Secret, UploadedFile};

use super::{delete_found, not_found, stored_rows};
use crate::admin::requests::state::{Reader, Writer};
use crate::store::Store;

/// How long a request waits for the leader to delete the object in the bucket.
const BUCKET_TIMEOUT: Duration = Duration::from_secs(20);

pub(crate) async fn show_file(
    state: &Reader,
    store: &Store,
    url: &Secret,
) -> Result<UploadedFile, AdminError> {
    let file = file_id(&state.router(), url)?;
    let (owner, head) = find_file(state, store, file).await?;
    Ok(shown(&owner, &head))
}

pub(crate) async fn delete_file(
    state: &Writer,
    store: &Store,
    url: &Secret,
) -> Result<UploadedFile, AdminError> {
    let file = file_id(&state.router(), url)?;
    let find = || async {
        let (owner, head) = find_file(state, store, file).await?;
        let found = shown(&owner, &head);
        // The name would stay in the log.
        let head = Head {
            name: String::new(),
            ..head
        };
        Ok((owner, Object::File(file, head), found))
    };
    let found = delete_found(state, store, find, no_file()).await?;
    info!(
        owner = found.owner,
        bytes = found.bytes,
        "an administrator deleted a file"
    );
    if is_deletion_pending(&state.router(), file) && holds_deletions(&state.router()) {
        return Err(still_in_bucket(&state.router()));
    }

    let mut applied = state.index();
    let deleted = async {
        while is_deletion_pending(&state.router(), file) && applied.changed().await.is_ok() {}
    };
    timeout(BUCKET_TIMEOUT, deleted)
        .await
        .map_err(|_| still_in_bucket(&state.router()))?;
    Ok(found)
}

/// Gives each summary the existing files that its message names.
pub(super) async fn add_files(
    state: &Reader,
    store: &Store,
    found: &[FoundMessage],
    summaries: &mut [MessageSummary],
) -> Result<(), AdminError> {
    let keys = uploads(&state.router()).keys().unwrap_or_default();
    let named = Vec::from_iter(
        found
            .iter()
            .map(|it| keys.files_of_message(it.xml().as_bytes())),
    );
    let owners = owners(state, named.iter().flatten().copied().collect());

    for (files, summary) in named.into_iter().zip(summaries) {
        for (file, owner) in files.into_iter().filter_map(|it| owners.get_key_value(&it)) {
            let page = stored_rows(state, store, file.head_query()).await?;
            let head = page.rows.first().and_then(|row| file.head(row));
            summary.files.extend(head.map(|it| shown(owner, &it)));
        }
    }
    Ok(())
}

/// The uploader of each file that still has one.
pub(crate) fn owners(state: &Reader, files: BTreeSet<FileId>) -> BTreeMap<FileId, Jid> {
    if files.is_empty() {
        return BTreeMap::new();
    }
    let router = state.router();
    let all = upload::owners(&router, &files).into_iter();
    all.filter_map(|(file, owner)| Some((file, Jid::from_normalized(owner).ok()?)))
        .collect()
}

/// Only the segment with the id counts, so scheme and host may be any, such as `aesgcm://` of
/// an encrypted file.
pub(crate) fn file_id(router: &Router, url: &Secret) -> Result<FileId, AdminError> {
    let keys = uploads(router).keys();
    url.expose()
        .split('/')
        .find_map(|segment| keys?.file(segment))
        .ok_or_else(no_file)
}

async fn find_file(state: &Reader, store: &Store, file: FileId) -> Result<(Jid, Head), AdminError> {
    if is_deletion_pending(&state.router(), file) {
        return Err(still_in_bucket(&state.router()));
    }
    let head = file_head(state, store, file).await?;
    let owner = owners(state, [file].into()).remove(&file);
    Ok((owner.ok_or_else(no_file)?, head))
}

pub(crate) async fn file_head(
    state: &Reader,
    store: &Store,
    file: FileId,
) -> Result<Head, AdminError> {
    let page = stored_rows(state, store, file.head_query()).await?;
    let head = page.rows.first().and_then(|row| file.head(row));
    head.ok_or_else(no_file)
}

fn still_in_bucket(router: &Router) -> AdminError {
    let fix = match holds_deletions(router) {
        true => "this cluster was restored, so the deletion waits for `xmpp cluster take-over`",
        false => "the leader retries the deletion; see its log for the error",
    };
    let text = "url: the URL no longer works, but the file is still in the bucket";
    AdminError::new(ErrorCode::Unavailable, text).with_fix(fix)
}

fn holds_deletions(router: &Router) -> bool {
    uploads(router).held_deletions().is_some()
}

fn is_deletion_pending(router: &Router, file: FileId) -> bool {
    uploads(router)
        .deletions()
        .contains(&Deletion::Object(file))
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
