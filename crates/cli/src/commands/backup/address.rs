//! Where backups are: in a file, in a folder with dated names, in a bucket, or on the way to
//! another program.

use std::fmt;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use clap::Args;
use xmpp_node_api::time::Timestamp;

use super::bucket::{Bucket, StoreOptions};
use super::choice::choose;
use super::location::{Input, Location, input};
use super::progress::Meter;
use super::{Warning, dated, local};
use crate::{Failure, managed};

/// The value of the argument PLACE.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum BackupAddress {
    /// `-`: standard input or output.
    Stream,
    /// A file, or an existing folder.
    Path(PathBuf),
    /// `s3://BUCKET/KEY`.
    Bucket {
        name: String,
        /// A folder of backups, or one backup if it ends as their names do. Without a slash at
        /// either end.
        key: String,
    },
}

impl FromStr for BackupAddress {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text == "-" {
            return Ok(Self::Stream);
        }
        let scheme = text.split_once("://");
        match scheme.filter(|(scheme, _)| scheme.bytes().all(|byte| byte.is_ascii_alphanumeric())) {
            Some(("s3", rest)) => {
                let (name, key) = rest.split_once('/').unwrap_or((rest, ""));
                let key = key.strip_suffix('/').unwrap_or(key);
                // A URL cannot hold such keys.
                let odd = |part: &str| matches!(part, "" | "." | "..");
                if name.is_empty() || (!key.is_empty() && key.split('/').any(odd)) {
                    return Err("must be s3://BUCKET or s3://BUCKET/PREFIX".to_owned());
                }
                let name = name.to_owned();
                let key = key.to_owned();
                Ok(Self::Bucket { name, key })
            }
            Some((scheme, _)) => Err(format!(
                "{scheme} is not supported; use s3, or use `-` and pipe the backup through another program"
            )),
            None => Ok(Self::Path(text.into())),
        }
    }
}

impl fmt::Display for BackupAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Stream => f.write_str("-"),
            Self::Path(path) => path.display().fmt(f),
            Self::Bucket { name, key } if key.is_empty() => write!(f, "s3://{name}"),
            Self::Bucket { name, key } => write!(f, "s3://{name}/{key}"),
        }
    }
}

/// The backup that a command reads.
#[derive(Debug, Args)]
pub(crate) struct Source {
    /// Backup file, directory, s3://BUCKET/PREFIX, or `-` for standard input. Commands that read
    /// one backup select the newest.
    pub(crate) place: BackupAddress,
    /// Consider only backups of the cluster with this ID, if the directory or bucket is shared by
    /// several clusters.
    #[arg(long, value_name = "ID")]
    cluster: Option<String>,
    #[command(flatten)]
    store: StoreOptions,
}

/// One backup, which has not been read yet.
pub(crate) struct Chosen {
    pub(crate) place: BackupAddress,
    /// Why another backup of its folder may be the right one.
    pub(crate) doubts: Vec<Warning>,
    /// Where the other files of its chain are, and its name there.
    pub(super) file: Option<(Location, String)>,
}

impl Source {
    /// The names of the backups in a directory or bucket, newest first.
    pub(super) async fn list(&self) -> Result<Vec<String>, Failure> {
        let names = match &self.place {
            BackupAddress::Path(folder) => names(folder).map_err(|error| local(folder, &error))?,
            BackupAddress::Bucket { name, key } => {
                Bucket::open(name, &self.store)?.names(key).await?
            }
            BackupAddress::Stream => {
                return Err(Failure::Usage(
                    "PLACE must be a directory or an S3 URL".to_owned(),
                ));
            }
        };
        let mut backups = dated::newest_first(&names);
        backups.retain(|it| self.cluster.as_deref().is_none_or(|id| id == it.cluster));
        Ok(backups.iter().map(|it| it.name.to_owned()).collect())
    }

    /// The directory or bucket with its backups, newest first. `None` if the place is a single
    /// backup.
    pub(super) async fn all(&self) -> Result<Option<(Location, Vec<String>)>, Failure> {
        let Some(location) = Location::of(&self.place, &self.store)? else {
            return Ok(None);
        };
        let names = self.list().await?;
        self.newest(&names)?;
        Ok(Some((location, names)))
    }

    /// Says which backup is meant.
    pub(crate) async fn choose(&self) -> Result<Chosen, Failure> {
        let place = &self.place;
        if let Some(location) = Location::of(place, &self.store)? {
            let names = location.names().await?;
            let (newest, doubts) = self.newest(&names)?;
            return Ok(Chosen {
                place: location.place(newest),
                doubts,
                file: Some((location, newest.to_owned())),
            });
        }
        if self.cluster.is_some() {
            return Err(Failure::Usage(format!(
                "--cluster requires a directory or s3://BUCKET/PREFIX, but {place} is neither"
            )));
        }
        Ok(Chosen {
            place: place.clone(),
            doubts: Vec::new(),
            file: Location::around(place, &self.store)?,
        })
    }

    /// The backup that a directory or bucket with these files stands for.
    pub(super) fn newest<'a>(
        &self,
        names: &'a [String],
    ) -> Result<(&'a str, Vec<Warning>), Failure> {
        let place = &self.place;
        let cluster = self.cluster.as_deref();
        match (choose(names, cluster, Timestamp::now()), cluster) {
            (Some(choice), _) => Ok((choice.name, choice.doubts)),
            (None, Some(id)) => Err(Failure::refused(
                format!("{place}: no backup of cluster {id} was found"),
                managed::either(
                    "run `xmpp backup list` without --cluster to see all backups",
                    "create one with `kubectl xmpp backup add`; `kubectl xmpp backup list` shows \
                     all backups",
                ),
            )),
            (None, None) => Err(Failure::refused(
                format!("{place}: no backup was found"),
                managed::either(
                    format!(
                        "specify the directory that `xmpp backup` wrote to, or a backup file whose name ends with {}",
                        dated::AFTER
                    ),
                    "set the volume, or the bucket and prefix, of spec.restoreFrom to those of \
                 spec.backup in the cluster that made the backups",
                ),
            )),
        }
    }
}

impl Chosen {
    /// Opens the file or the object, and returns its length if that is known. Blocks.
    pub(super) fn read(&self, meter: &Meter) -> io::Result<(Input, Option<u64>)> {
        match (&self.file, &self.place) {
            (Some((location, name)), _) => location
                .read(name, 0, meter)
                .map(|(input, bytes)| (input, Some(bytes))),
            (None, BackupAddress::Path(path)) => Ok((input(File::open(path)?, meter), None)),
            (None, _) => Ok((input(io::stdin(), meter), None)),
        }
    }
}

/// The names in a folder.
pub(super) fn names(folder: &Path) -> io::Result<Vec<String>> {
    let entries = fs::read_dir(folder)?;
    let name = |entry: io::Result<fs::DirEntry>| entry.map(|entry| entry.file_name());
    let names: Vec<_> = entries.map(name).collect::<io::Result<_>>()?;
    // No name of ours is anything but UTF-8.
    let text = names.into_iter().filter_map(|name| name.into_string().ok());
    Ok(text.collect())
}

/// The key of an object in a folder of a bucket.
pub(super) fn in_folder(folder: &str, name: &str) -> String {
    match folder {
        "" => name.to_owned(),
        folder => format!("{folder}/{name}"),
    }
}

/// The failure for the file that a backup passes through on its way to a bucket.
pub(super) fn scratch(error: &io::Error) -> Failure {
    Failure::refused(
        format!(
            "{}: cannot store a temporary copy of the backup in this directory: {error}",
            std::env::temp_dir().display()
        ),
        managed::either(
            "free disk space, or set TMPDIR to another directory",
            "give the Job more ephemeral storage in spec.jobTemplate.resources, or free \
             disk space on its Kubernetes node",
        ),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_told_apart_and_what_cannot_be_one_is_refused() {
        let bucket = |name: &str, key: &str| {
            let (name, key) = (name.to_owned(), key.to_owned());
            Ok(BackupAddress::Bucket { name, key })
        };
        for (text, place) in [
            ("-", Ok(BackupAddress::Stream)),
            ("a:b//c", Ok(BackupAddress::Path("a:b//c".into()))),
            ("s3://backups", bucket("backups", "")),
            ("s3://backups/", bucket("backups", "")),
            ("s3://backups/xmpp/a/", bucket("backups", "xmpp/a")),
        ] {
            assert_eq!(text.parse(), place, "{text}");
        }
        for (text, why) in [
            ("s3://", "s3://BUCKET"),
            ("s3:///key", "s3://BUCKET"),
            ("s3://b/../other", "s3://BUCKET"),
            ("s3://b//a", "s3://BUCKET"),
            ("ftp://host/file", "use `-`"),
        ] {
            let refused = text.parse::<BackupAddress>().expect_err(text);
            assert!(refused.contains(why), "{text}: {refused}");
        }
    }
}
