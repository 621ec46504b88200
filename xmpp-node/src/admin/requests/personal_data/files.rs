//! The requests `list_files`, `list_left_files` and `read_file`. They also serve the files of a
//! user whose erasure is pending, which no URL does.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use xmpp_core::modules::references::{self, Subject};
use xmpp_core::modules::store::{self, Collection, Failure, Row, RowId};
use xmpp_core::modules::upload::{self, FileId, Head, PART_BYTES};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{AdminError, ErrorCode, FilePage, FilePart, ListedFile, Secret};
use xmpp_node_api::time::Timestamp;

use crate::admin::requests::deletion::files::{file_head, file_id, owners};
use crate::admin::requests::deletion::{not_found, stored_rows};
use crate::admin::requests::export::{invalid_page, no_store, rows_after};
use crate::admin::requests::rooms::normalised;
use crate::admin::requests::state::Reader;
use crate::admin::requests::users::lists::show_user;
use crate::connection::StreamContext;
use crate::ports::upload::bucket;
use crate::store::Store;

/// The bytes of each answer but the last; a multiple of [`PART_BYTES`].
const ANSWER_BYTES: u64 = 1 << 20;
/// The pages of the store that one list reads. They also have the content of the files.
const MAX_LISTED_PAGES: usize = 16;

pub(crate) async fn list_files(
    state: &Reader,
    store: &Store,
    name: &str,
    after: Option<&str>,
) -> Result<FilePage, AdminError> {
    let user = normalised("name", &show_user(state, name).await?.jid)?;
    let after = after.map(str::parse::<RowId>).transpose();
    let mut after = after.map_err(|()| invalid_page())?;
    let (collection, cursor) = {
        let router = state.router();
        let own = user
            .entity()
            .and_then(|it| upload::collection_of(&router, it));
        (own, store::journal(&router).last())
    };
    let Some(collection) = collection else {
        return Ok(FilePage::default());
    };

    let mut files = Vec::new();
    for _ in 0..MAX_LISTED_PAGES {
        let (rows, next) = rows_after(store, collection, after, cursor).await?;
        let router = state.router();
        files.extend(rows.iter().filter_map(|it| listed(&router, collection, it)));

        after = next;
        if after.is_none() {
            break;
        }
    }

    let next = after.map(|it| it.to_string());
    Ok(FilePage { files, next })
}

pub(crate) async fn list_left_files(
    state: &Reader,
    store: &Store,
    after: Option<&str>,
) -> Result<FilePage, AdminError> {
    let after = after.map(str::parse::<RowId>).transpose();
    let after = after.map_err(|()| invalid_page())?;
    if references::left_behind(&state.router()).files == 0 {
        return Ok(FilePage::default());
    }

    let list = Subject::LeftBehind.collection(&state.router());
    let cursor = store::journal(&state.router()).last();
    let (rows, next) = rows_after(store, list, after, cursor).await?;
    let ids = Vec::from_iter(rows.iter().filter_map(references::file_of_task));
    let owners = owners(state, ids.iter().copied().collect());

    let mut files = Vec::new();
    for id in ids {
        let query = id.head_query();
        let collection = query.collection;
        for row in stored_rows(state, store, query).await?.rows {
            let found = listed(&state.router(), collection, &row);
            let owner = owners.get(&id).map(ToString::to_string);
            files.extend(found.map(|it| ListedFile { owner, ..it }));
        }
    }
    let next = next.map(|it| it.to_string());
    Ok(FilePage { files, next })
}

/// The file whose head is in this row.
fn listed(router: &Router, collection: Collection, row: &Row) -> Option<ListedFile> {
    let (url, head) = upload::file_in(router, collection, row)?;
    Some(ListedFile {
        url: Secret::new(url),
        name: head.name,
        bytes: head.size,
        time: Timestamp::from_unix_ms(row.id.time),
        owner: None,
    })
}

pub(crate) async fn read_file(
    state: &Reader,
    streams: &StreamContext,
    url: &Secret,
    part: u32,
) -> Result<FilePart, AdminError> {
    let file = file_id(&state.router(), url)?;
    let head = file_head(state, &streams.store, file).await?;
    let start = u64::from(part) * ANSWER_BYTES;
    let end = head.size.min(start + ANSWER_BYTES);
    if start >= end {
        let text = format!("part: the file has only {} bytes", head.size);
        return Err(AdminError::invalid(text));
    }

    let content = match head.in_bucket {
        true => bucket::read(streams, file, start..end)
            .await
            .map_err(|cause| {
                let text = format!("url: the bucket cannot be read: {cause}");
                AdminError::new(ErrorCode::Unavailable, text)
                    .with_fix("check the bucket with `xmpp doctor`, and try again")
            })?,
        false => stored_content(state, &streams.store, file, &head, start, end).await?,
    };
    let content = content.filter(|it| it.len() as u64 == end - start);
    let content = content.ok_or_else(|| {
        not_found(
            "url: the content of the file is missing",
            "its upload was not completed, or it has just been deleted",
        )
    })?;

    Ok(FilePart {
        content: Secret::new(BASE64_STANDARD.encode(content)),
        last: end == head.size,
    })
}

async fn stored_content(
    state: &Reader,
    store: &Store,
    file: FileId,
    head: &Head,
    start: u64,
    end: u64,
) -> Result<Option<Vec<u8>>, AdminError> {
    let index = |offset: u64| u16::try_from(offset.div_ceil(PART_BYTES as u64)).unwrap_or(u16::MAX);
    let query = file.parts_query(head.attempt, index(start)..index(end));
    let cursor = store::journal(&state.router()).last();

    match store.query_all(cursor, query).await {
        Ok(rows) => {
            let parts: Vec<&[u8]> = rows.iter().map(|it| &it.data.0[..]).collect();
            Ok(Some(parts.concat()))
        }
        Err(Failure::NotFound) => Ok(None),
        Err(Failure::Unavailable) => Err(no_store()),
    }
}
