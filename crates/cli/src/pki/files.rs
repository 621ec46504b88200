//! Reads, lists and writes the PEM files in the node's directory.
//!
//! Bounds: files of at most [`MAX_BYTES`]. `list` ignores larger ones, and other commands refuse
//! them.

use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use serde::Serialize;
use xmpp_admin::progress::say;
use xmpp_files::bounded::{self, MAX_BYTES, ReadError};
use xmpp_files::pem::{Blocks, Wanted};

use crate::{Failure, give};

/// A node's directory.
#[derive(Debug)]
pub(super) struct Dir(PathBuf);

/// The content of a file.
pub(super) struct Contents {
    /// The requested name, for messages.
    pub(super) name: String,
    /// What is in it. Keys are never printed.
    pub(super) blocks: Blocks,
}

/// The kind of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Kind {
    Key,
    Csr,
    Certificate,
    /// More than one certificate.
    Bundle,
}

impl Dir {
    /// The directory of that path. It need not exist, since commands can name files elsewhere.
    pub(super) fn at(path: &Path) -> Self {
        Self(path.to_owned())
    }

    /// # Errors
    /// The path is no directory.
    fn exists(&self) -> Result<(), Failure> {
        match self.0.is_dir() {
            true => Ok(()),
            false => Err(Failure::Usage(format!(
                "{} is not a directory: specify the node's directory with --node DIR or XMPP_NODE",
                self.0.display()
            ))),
        }
    }

    /// Opens the directory, and creates it for a new node.
    ///
    /// # Errors
    /// The directory cannot be created, or the path is no directory.
    pub(super) fn open_or_new(path: &Path) -> Result<Self, Failure> {
        let made = std::fs::DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(path);
        match made {
            Err(error) if !path.exists() => Err(Failure::Usage(format!(
                "{}: cannot be created: {error}; specify another directory with --node DIR or XMPP_NODE",
                path.display()
            ))),
            _ => {
                let dir = Self::at(path);
                dir.exists()?;
                Ok(dir)
            }
        }
    }

    /// Reads a file of the directory, or any file if the name has a slash.
    ///
    /// # Errors
    /// The file cannot be read, or contains no certificate, key or request.
    pub(super) fn read(&self, name: &str) -> Result<Contents, Failure> {
        let contents = self.read_quietly(name)?;
        for warning in &contents.blocks.faults {
            say(format_args!(
                "Warning: {name}: a PEM block cannot be used: {warning}\n"
            ));
        }
        Ok(contents)
    }

    fn read_quietly(&self, name: &str) -> Result<Contents, Failure> {
        if !name.contains('/') {
            self.exists()?;
        }
        let path = self.path(name);
        let usage = |reason: String| Failure::Usage(format!("{}: {reason}", path.display()));
        let unreadable = |error: std::io::Error| {
            let next = match error.kind() {
                ErrorKind::PermissionDenied => {
                    "run the command as root, or as the owner of the file"
                }
                _ => "`pki list` shows the files in the node's directory",
            };
            usage(format!("cannot be read: {error}; {next}"))
        };
        let found = std::fs::metadata(&path).map_err(unreadable)?;
        if !found.is_file() {
            return Err(usage("is not a file".to_owned()));
        }
        let bytes = bounded::read(&path, MAX_BYTES).map_err(|error| match error {
            ReadError::Io(error) => unreadable(error),
            ReadError::TooLarge(_) => usage(error.to_string()),
        })?;
        let blocks = Blocks::read(&bytes);
        // A key that cannot be used does not keep anybody from looking at the certificates, and
        // the reverse.
        if let Some(fault) = blocks.faults.first().filter(|_| blocks.is_empty()) {
            return Err(usage(fault.to_string()));
        }
        if !blocks.certificates.is_empty() {
            let checked = blocks.check(Wanted::Certificate);
            checked.map_err(|fault| usage(fault.to_string()))?;
        }
        if blocks.is_empty() {
            let nothing = "contains no certificate, key or request in PEM format";
            return Err(usage(nothing.to_owned()));
        }
        let name = name.to_owned();
        Ok(Contents { name, blocks })
    }

    /// Lists the files with certificates, keys or requests, sorted by name.
    ///
    /// # Errors
    /// The directory cannot be read.
    pub(super) fn list(&self) -> Result<Vec<(String, Kind)>, Failure> {
        let unreadable =
            |error| Failure::Usage(format!("{}: cannot be read: {error}", self.0.display()));
        self.exists()?;
        let mut found = Vec::new();
        for entry in std::fs::read_dir(&self.0).map_err(unreadable)? {
            // Other files are ignored.
            let name = entry.map_err(unreadable)?.file_name();
            let Some(name) = name.to_str() else { continue };
            if let Ok(contents) = self.read_quietly(name) {
                found.extend(contents.kind().map(|kind| (name.to_owned(), kind)));
            }
        }
        found.sort_unstable_by(|a, b| a.0.cmp(&b.0));
        Ok(found)
    }

    /// Writes `<basename>.key`, readable only by its owner, and `<basename>.<extension>`. Existing
    /// files are replaced only with `force`.
    ///
    /// # Errors
    /// The basename is no file name, a file exists, or the directory cannot be written.
    pub(super) fn write_pair(
        &self,
        basename: &str,
        extension: &str,
        public: &str,
        key: &str,
        force: bool,
    ) -> Result<[String; 2], Failure> {
        let allowed = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'_' | b'-');
        let good = basename.len() <= 64
            && basename.bytes().all(allowed)
            && basename.starts_with(|c: char| c.is_ascii_alphanumeric());
        if !good {
            return Err(Failure::Usage(format!(
                "{basename:?} is not a valid file name: use 1 to 64 letters, digits, '.', '_' and '-', beginning with a letter or digit"
            )));
        }
        let files = [
            (format!("{basename}.key"), key, 0o600),
            (format!("{basename}.{extension}"), public, 0o644),
        ];
        for (name, ..) in &files {
            let path = self.path(name);
            if !force && std::fs::symlink_metadata(&path).is_ok() {
                return Err(Failure::Usage(format!(
                    "{} exists: choose another name, or replace the file with --force. Replacing a key makes the certificates that \
                     were issued for it unusable",
                    path.display()
                )));
            }
        }
        for (name, content, mode) in &files {
            self.write(name, content, *mode, force)?;
        }
        Ok(files.map(|(name, ..)| self.path(&name).display().to_string()))
    }

    /// Replaces a file atomically: readers see the old or the new content.
    fn write(&self, name: &str, content: &str, mode: u32, force: bool) -> Result<(), Failure> {
        let path = self.path(name);
        let write = || {
            let mut file = tempfile::Builder::new()
                .permissions(std::fs::Permissions::from_mode(mode))
                .tempfile_in(&self.0)?;
            file.write_all(content.as_bytes())?;
            file.as_file().sync_all()?;
            // The node must be able to read files that root writes.
            give(&self.0, file.as_file())?;
            let kept = match force {
                true => file.persist(&path),
                false => file.persist_noclobber(&path),
            };
            kept.map(drop).map_err(|error| error.error)
        };
        write().map_err(|error| Failure::Local(format!("{}: {error}", path.display())))
    }

    fn path(&self, name: &str) -> PathBuf {
        match name.contains('/') {
            true => PathBuf::from(name),
            false => self.0.join(name),
        }
    }
}

impl Contents {
    /// The kind of the file; `None` if it is unknown. A file with both certificates and a key
    /// counts as certificates.
    pub(super) const fn kind(&self) -> Option<Kind> {
        match (
            self.blocks.certificates.len(),
            self.blocks.requests.len(),
            self.blocks.keys.len(),
        ) {
            (0, 0, 0) => None,
            (0, 0, _) => Some(Kind::Key),
            (0, _, _) => Some(Kind::Csr),
            (1, _, _) => Some(Kind::Certificate),
            _ => Some(Kind::Bundle),
        }
    }
}
