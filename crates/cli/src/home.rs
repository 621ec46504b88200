//! The directory of a node on a host without Kubernetes, with the files that the command line
//! writes.
//!
//! | File | Contains |
//! |---|---|
//! | `node.toml` | the configuration of the node, see [`node_file`] |
//! | `state/` | log, snapshots, identity and lock, written by the node itself |
//! | `admin.sock` | the socket of the running node |
//! | `log/` | output of the node where systemd does not keep it, see [`process`] |
//! | `cluster.json` | how the node begins its cluster at the next start, see [`cluster_file`] |
//! | `bridges.json` | bridges of a node without a cluster, see [`bridge_file`] |
//! | `interfaces` | names of interfaces, see [`interfaces`] |
//!
//! Keys and certificates lie beside them. Files are replaced atomically, have mode 0600, and belong
//! to the owner of the directory, who also runs the node. No file larger than [`MAX_BYTES`] is
//! read.

pub(super) mod bridge_file;
pub(super) mod cluster_file;
pub(super) mod interfaces;
pub(super) mod node_file;
pub(super) mod process;
pub(super) mod program;
pub(super) mod systemd;

use std::fs;
use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, fchown};
use std::path::{Path, PathBuf};

use rustix::fs::{Mode, OFlags};
use xmpp_files::bounded;
use xmpp_files::text::decode;

use self::node_file::NodeFile;
use super::{Failure, fixes};
use xmpp_base::security::identity::Identity;

/// The largest file that is read; 4096 bridges need far less.
const MAX_BYTES: u64 = 8 << 20;

/// See the module documentation.
#[derive(Clone, Debug)]
pub(super) struct Home {
    dir: PathBuf,
}

impl Home {
    pub(super) const fn new(dir: PathBuf) -> Self {
        Self { dir }
    }

    pub(super) fn dir(&self) -> &Path {
        &self.dir
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    /// Whether a node was configured here.
    pub(super) fn is_set_up(&self) -> bool {
        self.path(node_file::NAME).is_file()
    }

    /// The state directory, which the configuration names.
    pub(super) fn state(&self) -> Result<PathBuf, Failure> {
        let file = NodeFile::open(self)?;
        let named = file.and_then(|file| file.text("node", "dir").map(PathBuf::from));
        Ok(self.dir.join(named.unwrap_or_default()))
    }

    /// Path of the node's socket.
    pub(super) fn socket(&self) -> PathBuf {
        let named = NodeFile::open(self).ok().flatten();
        match named.and_then(|file| file.text("admin", "socket").map(PathBuf::from)) {
            Some(socket) => self.dir.join(socket),
            None => self
                .state()
                .unwrap_or_else(|_| self.dir.clone())
                .join("admin.sock"),
        }
    }

    /// The cluster of the node, read from its state; the node need not run.
    pub(super) fn cluster_id(&self) -> Option<String> {
        let text = read(&self.state().ok()?.join("identity.json"))
            .ok()
            .flatten()?;
        let value: serde_json::Value = serde_json::from_str(&text).ok()?;
        Some(value.get("cluster_id")?.as_str()?.to_owned())
    }

    /// Reads a file; `None` if it is missing.
    pub(super) fn read(&self, name: &str) -> Result<Option<String>, Failure> {
        read(&self.path(name))
    }

    /// Writes a file, and creates the directory if it is missing.
    pub(super) fn write(&self, name: &str, text: &str) -> Result<(), Failure> {
        self.make()?;
        let path = self.path(name);
        let write = || {
            let mut part = tempfile::NamedTempFile::new_in(&self.dir)?;
            part.write_all(text.as_bytes())?;
            part.as_file().sync_all()?;
            give(&self.dir, part.as_file())?;
            part.persist(&path)?;
            fs::File::open(&self.dir)?.sync_all()
        };
        write().map_err(|error| local(&path, &error))
    }

    /// Removes a file if it exists.
    pub(super) fn remove(&self, name: &str) -> Result<(), Failure> {
        let path = self.path(name);
        gone(fs::remove_file(&path)).map_err(|error| local(&path, &error))
    }

    /// Removes the state of the node, which must not run.
    pub(super) fn remove_state(&self) -> Result<(), Failure> {
        Identity::wipe(&self.state()?).map_err(|error| Failure::Local(error.to_string()))
    }

    /// Sets the state aside, which makes it an empty node until [`Self::take_state_back`]. The node
    /// must not run.
    pub(super) fn set_state_aside(&self) -> Result<(), Failure> {
        Identity::set_aside(&self.state()?).map_err(|error| Failure::Local(error.to_string()))
    }

    /// Restores the state that was set aside, and returns whether there was one. The node must not
    /// run.
    pub(super) fn take_state_back(&self) -> Result<bool, Failure> {
        Identity::take_back(&self.state()?).map_err(|error| Failure::Local(error.to_string()))
    }

    /// Removes the state that was set aside.
    pub(super) fn forget_former_state(&self) -> Result<(), Failure> {
        Identity::forget_aside(&self.state()?).map_err(|error| Failure::Local(error.to_string()))
    }

    /// Makes a file that an administrator put into this directory readable for the node. Targets of
    /// links are left alone, since they lie elsewhere.
    pub(super) fn adopt(&self, path: &Path) -> Result<(), Failure> {
        if path.parent() != Some(&self.dir) {
            return Ok(());
        }
        let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let given = match rustix::fs::open(path, flags, Mode::empty()) {
            Ok(file) => give(&self.dir, &file.into()),
            Err(rustix::io::Errno::LOOP) => Ok(()),
            Err(error) => Err(error.into()),
        };
        given.map_err(|error| local(path, &error))
    }

    fn make(&self) -> Result<(), Failure> {
        let mut builder = fs::DirBuilder::new();
        let made = builder.recursive(true).mode(0o700).create(&self.dir);
        made.map_err(|error| local(&self.dir, &error))
    }
}

/// Makes the owner of the directory the owner of a file in it. Only root can do that, and only root
/// needs it. The file is open, since anyone who may write to the directory could replace a path at
/// any time.
pub(crate) fn give(dir: &Path, file: &fs::File) -> std::io::Result<()> {
    let dir = fs::metadata(dir)?;
    let found = file.metadata()?;
    if rustix::process::geteuid().is_root() && dir.uid() != found.uid() {
        fchown(file, Some(dir.uid()), Some(dir.gid()))?;
    }
    Ok(())
}

fn read(path: &Path) -> Result<Option<String>, Failure> {
    match bounded::read(path, MAX_BYTES).map_err(std::io::Error::from) {
        Ok(bytes) => match decode(&bytes) {
            Ok(text) => Ok(Some(text.to_string())),
            Err(fault) => Err(Failure::Local(format!("{}: {fault}", path.display()))),
        },
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(None)
        }
        Err(error) => Err(local(path, &error)),
    }
}

fn gone(removed: std::io::Result<()>) -> std::io::Result<()> {
    match removed {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        other => other,
    }
}

/// The failure for a file that cannot be read or written.
pub(super) fn local(path: &Path, error: &std::io::Error) -> Failure {
    let text = format!("{}: {error}", path.display());
    match fixes::for_file(error.kind()) {
        Some(fix) => Failure::refused(text, fix),
        None => Failure::Local(text),
    }
}

/// The failure for a file with invalid content.
fn damaged(path: &Path, fault: &dyn std::fmt::Display) -> Failure {
    Failure::Local(format!("{}: {fault}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_of_the_directory_get_its_owner_and_what_links_lead_to_does_not() {
        let outside = tempfile::tempdir().expect("a directory");
        let dir = tempfile::tempdir().expect("a directory");
        let home = Home::new(dir.path().to_owned());
        let (other, link, own) = (
            outside.path().join("ca.crt"),
            home.path("ca.crt"),
            home.path("own.crt"),
        );
        fs::write(&other, "").expect("written");
        fs::write(&own, "").expect("written");
        std::os::unix::fs::symlink(&other, &link).expect("linked");
        // Only root can change the owner. For other users the test checks that nothing changes.
        let _ = std::os::unix::fs::chown(dir.path(), Some(12_345), None);
        let uid = |path: &Path| fs::metadata(path).expect("there").uid();
        let before = uid(&other);
        for path in [&link, &own] {
            home.adopt(path).expect("readable");
        }
        assert_eq!(uid(&other), before);
        assert_eq!(uid(&own), uid(dir.path()));
    }
}
