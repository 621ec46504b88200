//! The requests `list_files` and `read_file`. They also serve the files of a user whose erasure is
//! pending, which no URL does.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use xmpp_core::modules::store::{self, Failure, RowId};
use xmpp_core::modules::upload::{self, FileId, Head, PART_BYTES};
use xmpp_node_api::admin::{AdminError, ErrorCode, FilePage, FilePart, ListedFile, Secret};
use xmpp_node_api::time::Timestamp;

use crate::admin::requests::deletion::not_found;
use crate::admin::requests::export::{invalid_page, no_store};
use crate::admin::requests::rooms::normalised;
use crate::node::Node;
use crate::ports::upload::bucket;

/// The bytes of each answer but the last; a multiple of [`PART_BYTES`].
const ANSWER_BYTES: u64 = 1 << 20;
/// The pages of the store that one list reads. They also have the content of the files.
const LISTED_PAGES: usize = 16;

impl Node {
    pub(in crate::admin::requests) async fn list_files(
        &self,
        name: &str,
        after: Option<&str>,
    ) -> Result<FilePage, AdminError> {
        let user = normalised("name", &self.show_user(name).await?.jid)?;
        let after = after.map(str::parse::<RowId>).transpose();
        let mut after = after.map_err(|()| invalid_page())?;
        let (collection, cursor) = {
            let router = self.streams.applied.router();
            let own = user
                .entity()
                .and_then(|it| upload::collection_of(&router, it));
            (own, store::journal(&router).last())
        };
        let Some(collection) = collection else {
            return Ok(FilePage::default());
        };

        let mut files = Vec::new();
        for _ in 0..LISTED_PAGES {
            let (rows, next) = self.rows_after(collection, after, cursor).await?;
            let router = self.streams.applied.router();
            files.extend(rows.iter().filter_map(|row| {
                let (url, head) = upload::file_in(&router, collection, row)?;
                Some(ListedFile {
                    url: Secret::new(url),
                    name: head.name,
                    bytes: head.size,
                    time: Timestamp::from_unix_ms(row.id.time),
                })
            }));

            after = next;
            if after.is_none() {
                break;
            }
        }

        let next = after.map(|it| it.to_string());
        Ok(FilePage { files, next })
    }

    pub(in crate::admin::requests) async fn read_file(
        &self,
        url: &Secret,
        part: u32,
    ) -> Result<FilePart, AdminError> {
        let file = self.file_id(url)?;
        let head = self.file_head(file).await?;
        let start = u64::from(part) * ANSWER_BYTES;
        let end = head.size.min(start + ANSWER_BYTES);
        if start >= end {
            let text = format!("part: the file has only {} bytes", head.size);
            return Err(AdminError::new(ErrorCode::Invalid, text));
        }

        let content = match head.in_bucket {
            true => bucket::read(&self.streams, file, start..end)
                .await
                .map_err(|cause| {
                    let text = format!("url: the bucket cannot be read: {cause}");
                    AdminError::new(ErrorCode::Unavailable, text)
                        .with_fix("check the bucket with `xmpp doctor`, and try again")
                })?,
            false => self.stored_content(file, &head, start, end).await?,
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
        &self,
        file: FileId,
        head: &Head,
        start: u64,
        end: u64,
    ) -> Result<Option<Vec<u8>>, AdminError> {
        let index =
            |offset: u64| u16::try_from(offset.div_ceil(PART_BYTES as u64)).unwrap_or(u16::MAX);
        let query = file.parts_query(head.attempt, index(start)..index(end));
        let cursor = store::journal(&self.streams.applied.router()).last();

        match self.streams.store.query_all(cursor, query).await {
            Ok(rows) => {
                let parts: Vec<&[u8]> = rows.iter().map(|it| &it.data.0[..]).collect();
                Ok(Some(parts.concat()))
            }
            Err(Failure::NotFound) => Ok(None),
            Err(Failure::Unavailable) => Err(no_store()),
        }
    }
}
