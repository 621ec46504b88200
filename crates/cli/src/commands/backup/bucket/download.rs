//! Reads an object as a stream, without a copy on disk. The calls block.
//!
//! A store closes the connection of a reader that pauses, for example at a prompt. So a download
//! that breaks off continues with a request for the rest.
//!
//! Bounds: one piece in memory; [`MAX_RETRIES`] requests in a row that bring no data.

use std::io::{self, Read};
use std::sync::Arc;

use bytes::Bytes;
use futures::TryStreamExt as _;
use futures::stream::BoxStream;
use object_store::path::Path;
use object_store::{GetOptions, GetRange, ObjectStore as _};
use tokio::runtime::Handle;
use tokio::time::timeout;
use xmpp_backup::BackupError;
use xmpp_outgoing::s3::{TIMEOUT, observed};

use super::cause::{self, Operation};
use super::{Bucket, path};
use crate::Failure;

const MAX_RETRIES: usize = 2;

pub(in crate::commands::backup) struct Download {
    bucket: Arc<Bucket>,
    path: Path,
    runtime: Handle,
    /// The offset of the next piece.
    offset: u64,
    length: u64,
    pieces: BoxStream<'static, object_store::Result<Bytes>>,
    piece: Bytes,
}

impl Download {
    pub(in crate::commands::backup) fn begin(
        bucket: Arc<Bucket>,
        key: &str,
        offset: u64,
    ) -> io::Result<Self> {
        let mut download = Self {
            bucket,
            path: path(key).map_err(|it| wrapped(&it))?,
            runtime: Handle::current(),
            offset,
            length: 0,
            pieces: Box::pin(futures::stream::empty()),
            piece: Bytes::new(),
        };
        download.request()?;
        Ok(download)
    }

    /// The length of the whole object.
    pub(in crate::commands::backup) const fn length(&self) -> u64 {
        self.length
    }

    fn request(&mut self) -> io::Result<()> {
        let options = GetOptions {
            range: (self.offset > 0).then_some(GetRange::Offset(self.offset)),
            ..GetOptions::default()
        };
        let request = observed(self.bucket.0.store().get_opts(&self.path, options));
        let object = self.runtime.block_on(request).map_err(|error| {
            let answer = error.last.answer.as_ref();
            match answer.map(|it| (it.status.as_u16(), it.code.as_deref())) {
                Some((404, Some("NoSuchKey"))) => {
                    io::Error::new(io::ErrorKind::NotFound, "there is no such backup")
                }
                Some((416, _)) => BackupError::Cut.into(),
                _ => wrapped(&self.bucket.failure(Operation::Get, &error)),
            }
        })?;
        self.length = object.meta.size;
        self.pieces = object.into_stream();
        Ok(())
    }

    fn next(&mut self) -> Result<Option<Bytes>, Failure> {
        let pieces = &mut self.pieces;
        let piece = self
            .runtime
            .block_on(async { timeout(TIMEOUT, observed(pieces.try_next())).await });
        let origin = || {
            self.bucket
                .0
                .settings()
                .endpoint
                .origin()
                .ascii_serialization()
        };
        piece
            .map_err(|_| cause::silent(&origin()))?
            .map_err(|mut error| {
                // The request was sent before this piece was asked for.
                if error.last.origin.is_empty() {
                    (error.last.origin, error.last.is_store) = (origin(), true);
                }
                self.bucket.failure(Operation::Get, &error)
            })
    }
}

impl Read for Download {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let mut failures = 0;
        while self.piece.is_empty() {
            match self.next() {
                Ok(Some(piece)) => {
                    (self.offset, self.piece) = (self.offset + piece.len() as u64, piece)
                }
                Ok(None) => return Ok(0),
                Err(failure) if failures == MAX_RETRIES => return Err(wrapped(&failure)),
                Err(_) => {
                    failures += 1;
                    self.request()?;
                }
            }
        }
        let read = self.piece.len().min(into.len());
        into[..read].copy_from_slice(&self.piece.split_to(read));
        Ok(read)
    }
}

/// [`crate::commands::backup::local`] unwraps it.
fn wrapped(failure: &Failure) -> io::Error {
    io::Error::other(failure.as_error())
}
