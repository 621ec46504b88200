//! Stores a backup as an object, exactly once.
//!
//! A store may have written the object although its answer was lost or was an error. The retry is
//! then refused, because the name is taken or the upload has ended. So after a failure, the object
//! itself decides.
//!
//! Bounds: one part of [`PART_BYTES`] in memory, or of more for a backup that would have over
//! [`MAX_PARTS`] of them.

use std::fs::File;
use std::io::{Read as _, Seek as _, SeekFrom};

use futures::TryStreamExt as _;
use object_store::path::Path;
use object_store::{MultipartUpload, ObjectStore as _, ObjectStoreExt as _, PutMode, PutPayload};
use tokio::time::timeout;
use xmpp_outgoing::s3::{self, TIMEOUT, observed};

use super::cause::Operation;
use super::{Bucket, path};
use crate::Failure;
use crate::commands::backup::address::{in_folder, scratch};
use crate::commands::backup::progress::Meter;

/// A backup up to this size goes in one request, and a larger one in parts of this size.
const PART_BYTES: u64 = 16 << 20;
/// The most parts that stores take.
const MAX_PARTS: u64 = 10_000;
/// The beginning of a backup contains a random key, so it identifies the file.
const COMPARED_BYTES: u64 = 64 * 1024;

struct Upload<'a> {
    bucket: &'a Bucket,
    folder: &'a str,
    name: &'a str,
    path: Path,
    file: &'a File,
    length: u64,
    meter: &'a Meter,
}

impl Bucket {
    /// Stores a file. The object appears when it is complete. Returns false if another object has
    /// taken the name.
    pub(in crate::commands::backup) async fn put(
        &self,
        folder: &str,
        name: &str,
        file: &File,
        meter: &Meter,
    ) -> Result<bool, Failure> {
        let length = file.metadata().map_err(|error| scratch(&error))?.len();
        let path = path(&in_folder(folder, name))?;
        let upload = Upload {
            bucket: self,
            folder,
            name,
            path,
            file,
            length,
            meter,
        };

        let _watch = meter.watch("uploading the backup", Some(length));
        match length <= PART_BYTES {
            true => upload.whole().await,
            false => upload.in_parts().await,
        }
    }
}

impl Upload<'_> {
    async fn whole(&self) -> Result<bool, Failure> {
        let content = PutPayload::from(self.read(0, self.length)?);
        let store = self.bucket.0.store();
        let put =
            |mode: PutMode| observed(store.put_opts(&self.path, content.clone(), mode.into()));

        if let Err(error) = put(PutMode::Create).await {
            if self.exists().await? {
                return self.is_ours().await;
            }
            match error.last.answer.as_ref().map(|it| it.status.as_u16()) {
                Some(304 | 409 | 412) => return Ok(false),
                // The store has no conditional writes, or it did not answer. The library repeats
                // only an unconditional write after a timeout.
                Some(400 | 501) | None => {}
                Some(_) => return Err(self.failure(&error)),
            }
            put(PutMode::Overwrite)
                .await
                .map_err(|it| self.failure(&it))?;
        }

        self.meter.add(content.content_length());
        Ok(true)
    }

    async fn in_parts(&self) -> Result<bool, Failure> {
        let begun = observed(self.bucket.0.store().put_multipart(&self.path)).await;
        let mut parts = begun.map_err(|it| self.failure(&it))?;

        let sent = self.send(&mut *parts).await;
        if !matches!(sent, Ok(true)) {
            // The store would keep the parts, and charge for them.
            let _ = MultipartUpload::abort(&mut parts).await;
        }
        sent
    }

    async fn send(&self, parts: &mut dyn MultipartUpload) -> Result<bool, Failure> {
        let size = PART_BYTES.max(self.length.div_ceil(MAX_PARTS));
        for number in 0..self.length.div_ceil(size) {
            let part = self.read(number * size, size)?;
            let bytes = part.len();
            observed(parts.put_part(part.into()))
                .await
                .map_err(|it| self.failure(&it))?;
            self.meter.add(bytes);
        }

        // The library cannot make the last step conditional.
        if self.exists().await? {
            return Ok(false);
        }
        let Err(error) = observed(parts.complete()).await else {
            return Ok(true);
        };

        match self.exists().await? {
            true => self.is_ours().await,
            false => Err(self.failure(&error)),
        }
    }

    async fn exists(&self) -> Result<bool, Failure> {
        let names = self.bucket.names(self.folder).await?;
        Ok(names.iter().any(|it| it == self.name))
    }

    /// Whether the existing object is this file.
    async fn is_ours(&self) -> Result<bool, Failure> {
        let expected = self.read(0, COMPARED_BYTES)?;
        let compare = observed(async {
            let object = self.bucket.0.store().get(&self.path).await?;
            let length = object.meta.size;
            let mut pieces = object.into_stream();
            let mut found = Vec::new();
            while found.len() < expected.len()
                && let Some(piece) = pieces.try_next().await?
            {
                found.extend_from_slice(&piece);
            }
            Ok(length == self.length && found.starts_with(&expected))
        });

        // The credentials may not allow reading. By its name, the object is in any case a backup
        // of this cluster from the same second.
        Ok(!matches!(timeout(TIMEOUT, compare).await, Ok(Ok(false))))
    }

    fn read(&self, offset: u64, bytes: u64) -> Result<Vec<u8>, Failure> {
        let mut file = self.file;
        let mut part = Vec::new();
        file.seek(SeekFrom::Start(offset))
            .map_err(|error| scratch(&error))?;
        file.take(bytes)
            .read_to_end(&mut part)
            .map_err(|error| scratch(&error))?;
        Ok(part)
    }

    fn failure(&self, error: &s3::Error) -> Failure {
        self.bucket.failure(Operation::Put, error)
    }
}
