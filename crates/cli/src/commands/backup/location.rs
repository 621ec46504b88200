//! A directory or a prefix of a bucket, in which backups have dated names.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::address::{BackupAddress, in_folder, names};
use super::bucket::{Bucket, Download, StoreOptions};
use super::progress::Meter;
use super::{PIECE_BYTES, dated, local};
use crate::Failure;

/// The bytes of a file.
pub(super) type Input = Box<dyn BufRead + Send>;

#[derive(Clone)]
pub(super) enum Location {
    Directory(PathBuf),
    Bucket(Arc<Bucket>, String),
}

impl Location {
    /// The location that a place is, if it is not a single backup.
    pub(super) fn of(place: &BackupAddress, store: &StoreOptions) -> Result<Option<Self>, Failure> {
        Ok(match place {
            BackupAddress::Path(path) if path.is_dir() => Some(Self::Directory(path.clone())),
            BackupAddress::Bucket { name, key } if !key.ends_with(dated::AFTER) => Some(
                Self::Bucket(Arc::new(Bucket::open(name, store)?), key.clone()),
            ),
            _ => None,
        })
    }

    /// The location of a single backup, and its name there. `None` for a stream or a pipe.
    pub(super) fn around(
        place: &BackupAddress,
        store: &StoreOptions,
    ) -> Result<Option<(Self, String)>, Failure> {
        Ok(match place {
            BackupAddress::Stream => None,
            BackupAddress::Path(path) => fs::canonicalize(path)
                .ok()
                .filter(|it| it.is_file())
                .and_then(|it| {
                    let name = it.file_name()?.to_str()?.to_owned();
                    Some((Self::Directory(it.parent()?.to_owned()), name))
                }),
            BackupAddress::Bucket { name, key } => {
                let (folder, file) = key.rsplit_once('/').unwrap_or(("", key));
                let bucket = Arc::new(Bucket::open(name, store)?);
                Some((Self::Bucket(bucket, folder.to_owned()), file.to_owned()))
            }
        })
    }

    /// The place of one of its files.
    pub(super) fn place(&self, file: &str) -> BackupAddress {
        match self {
            Self::Directory(path) => BackupAddress::Path(path.join(file)),
            Self::Bucket(bucket, folder) => BackupAddress::Bucket {
                name: bucket.name().to_owned(),
                key: in_folder(folder, file),
            },
        }
    }

    /// The names of its files.
    pub(super) async fn names(&self) -> Result<Vec<String>, Failure> {
        match self {
            Self::Directory(path) => files(path).map_err(|error| local(path, &error)),
            Self::Bucket(bucket, folder) => bucket.names(folder).await,
        }
    }

    pub(super) async fn remove(&self, file: &str) -> Result<(), Failure> {
        match self {
            Self::Directory(path) => {
                fs::remove_file(path.join(file)).map_err(|error| local(&path.join(file), &error))
            }
            Self::Bucket(bucket, folder) => bucket.delete(&in_folder(folder, file)).await,
        }
    }

    /// Opens a file at an offset, and returns its length too. Call it and read the result in
    /// [`super::blocking`].
    pub(super) fn read(&self, file: &str, offset: u64, meter: &Meter) -> io::Result<(Input, u64)> {
        match self {
            Self::Directory(path) => {
                let mut file = File::open(path.join(file))?;
                file.seek(SeekFrom::Start(offset))?;
                let length = file.metadata()?.len();
                Ok((input(file, meter), length))
            }
            Self::Bucket(bucket, folder) => {
                let download =
                    Download::begin(Arc::clone(bucket), &in_folder(folder, file), offset)?;
                let length = download.length();
                Ok((input(download, meter), length))
            }
        }
    }
}

pub(super) fn input(file: impl Read + Send + 'static, meter: &Meter) -> Input {
    Box::new(BufReader::with_capacity(PIECE_BYTES, meter.counting(file)))
}

/// The names of the regular files in a folder. Anything else is no backup, and must not count as
/// one of those that are kept.
pub(super) fn files(folder: &Path) -> io::Result<Vec<String>> {
    let mut names = names(folder)?;
    names.retain(|name| folder.join(name).is_file());
    Ok(names)
}
