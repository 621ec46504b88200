//! The identity of a node, which is on its volume: a random id, the number of its starts, and the
//! cluster to which it belongs for life.
//!
//! `identity.json` and `sealing.key` are written atomically and synced. A lock file keeps a second
//! process out of the directory, and contains the id of the process that uses it. If a node was
//! removed from its cluster, it leaves a tombstone, deletes its log, its snapshots, its store and
//! its id, and is a new node. It keeps a store that has records which no member has.

mod private;
mod reset;

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use self::private::write_for_owner_alone;
use crate::runtime::managed;
use crate::security::sealing::{self, SealingKey};
use crate::warn;

/// The identity on the volume. See the module documentation.
#[derive(Debug)]
pub struct Identity {
    dir: PathBuf,
    stored: Stored,
    _lock: File,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Stored {
    /// Hexadecimal, as it is shown.
    id: String,
    #[serde(rename = "incarnation")]
    run: u64,
    /// The name by which the other members know the node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    cluster_id: Option<String>,
    /// The address through which the node joins, as long as it is no voter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    joining: Option<String>,
}

/// The volume cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// Another process runs in the directory.
    #[error("{0} is in use by another process")]
    InUse(PathBuf),
    /// A file cannot be read or written.
    #[error("{path}: {error}")]
    Io {
        /// The file.
        path: PathBuf,
        /// Why.
        error: io::Error,
    },
    /// The file has a key that this build does not know.
    #[error("{0} was written by a newer release: run that release")]
    Newer(PathBuf),
    /// The content of a file has changed.
    #[error(
        "{0} is damaged; {fix}", fix = managed::either("if a majority of \
             the other members is running, save the stanzas with `xmpp rescue <file>`, delete \
             identity.json, sealing.key, log and snapshots in that directory, and restart the \
             node; the node rejoins as a new member automatically if `cluster.seeds` is set, \
             otherwise run `xmpp cluster join`", managed::REPLACE_MEMBER)
    )]
    Damaged(PathBuf),
    /// The system gave no random numbers.
    #[error(transparent)]
    Random(#[from] sealing::SealingError),
}

impl Identity {
    /// Opens the directory, which it creates if need be, and counts this start.
    ///
    /// # Errors
    /// All of [`IdentityError`].
    pub fn open(dir: &Path) -> Result<Self, IdentityError> {
        fs::create_dir_all(dir)
            .and_then(|()| sync_parent(dir))
            .map_err(at(dir))?;
        let lock = locked(dir)?;
        // A volume may belong to another user, and then its owner decides who can read it.
        if let Err(error) = private::take_from_others(dir) {
            warn!(dir = %dir.display(), %error, "other users may be able to read the node's directory");
        }
        let mut known = read(dir)?;
        if let Some(stored) = &known
            && dir.join(tombstone(&stored.id)).exists()
        {
            // The process ended before it had deleted everything.
            forget(dir)?;
            known = None;
        }
        let stored = match known {
            Some(stored) => Stored {
                run: stored.run + 1,
                ..stored
            },
            None => Stored {
                id: format!("{:016x}", u64::from_le_bytes(sealing::random()?)),
                run: 1,
                name: None,
                cluster_id: None,
                joining: None,
            },
        };
        let identity = Self {
            dir: dir.to_owned(),
            stored,
            _lock: lock,
        };
        identity.store()?;
        Ok(identity)
    }

    /// The node's id.
    pub fn id(&self) -> u64 {
        parse_id(&self.stored.id).unwrap_or_default()
    }

    /// The number of the node's start, from 1.
    pub fn run(&self) -> u64 {
        self.stored.run
    }

    /// The cluster it belongs to.
    pub fn cluster_id(&self) -> Option<&str> {
        self.stored.cluster_id.as_deref()
    }

    /// The node's name when it started last.
    pub fn name(&self) -> Option<&str> {
        self.stored.name.as_deref()
    }

    /// Keeps the node's name.
    ///
    /// # Errors
    /// [`IdentityError::Io`].
    pub fn set_name(&mut self, name: &str) -> Result<(), IdentityError> {
        if self.name() == Some(name) {
            return Ok(());
        }
        self.stored.name = Some(name.to_owned());
        self.store()
    }

    /// The node belongs to this cluster from now on.
    ///
    /// # Errors
    /// [`IdentityError::Io`].
    pub fn set_cluster_id(&mut self, cluster_id: &str) -> Result<(), IdentityError> {
        self.stored.cluster_id = Some(cluster_id.to_owned());
        self.store()
    }

    /// The address through which the node joins, if it was no voter yet when its process ended.
    pub fn joining(&self) -> Option<&str> {
        self.stored.joining.as_deref()
    }

    /// The node joins through this address from now on; `None`: it no longer joins.
    ///
    /// # Errors
    /// [`IdentityError::Io`].
    pub fn set_joining(&mut self, address: Option<&str>) -> Result<(), IdentityError> {
        if self.joining() == address {
            return Ok(());
        }
        self.stored.joining = address.map(str::to_owned);
        self.store()
    }

    /// The sealing key on the volume.
    ///
    /// # Errors
    /// [`IdentityError::Damaged`], [`IdentityError::Io`].
    pub fn sealing_key(&self) -> Result<Option<SealingKey>, IdentityError> {
        let path = self.dir.join("sealing.key");
        match fs::read(&path) {
            Ok(key) => SealingKey::new(&key)
                .map(Some)
                .map_err(|_| IdentityError::Damaged(path)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(IdentityError::Io { path, error }),
        }
    }

    /// Keeps the sealing key on the volume, readable by this user alone.
    ///
    /// # Errors
    /// [`IdentityError::Io`].
    pub fn set_sealing_key(&self, key: &SealingKey) -> Result<(), IdentityError> {
        write_atomically(&self.dir, "sealing.key", key.expose())
    }

    /// The id is used no more, as it was removed from the cluster or its memory is outdated: writes
    /// a tombstone, and deletes everything else.
    ///
    /// # Errors
    /// [`IdentityError::Io`].
    pub fn bury(self) -> Result<(), IdentityError> {
        let name = tombstone(&self.stored.id);
        write_atomically(&self.dir, &name, b"no member of its cluster any more\n")?;
        forget(&self.dir)
    }

    /// Whether an earlier id of this directory was [buried](Self::bury).
    pub fn has_tombstone(&self) -> bool {
        let mut entries = fs::read_dir(&self.dir).into_iter().flatten().flatten();
        entries.any(|it| it.file_name().to_string_lossy().starts_with(&tombstone("")))
    }

    /// Sets the store aside, so that [`Self::bury`] spares it. Returns its new path.
    ///
    /// # Errors
    /// [`IdentityError::Io`].
    pub fn keep_store(&self) -> Result<PathBuf, IdentityError> {
        let kept = self
            .dir
            .join(format!("{KEPT_STORE_PREFIX}{}", self.stored.id));
        fs::rename(self.dir.join(STORE), &kept)
            .and_then(|()| sync_parent(&kept))
            .map_err(at(&kept))?;
        Ok(kept)
    }

    fn store(&self) -> Result<(), IdentityError> {
        let text = serde_json::to_vec_pretty(&self.stored).unwrap_or_default();
        write_atomically(&self.dir, "identity.json", &text)
    }
}

/// File with what the other members said of themselves; see `xmpp_replication::consensus`.
pub const MEMBERS: &str = "members.json";
/// File with the node's own runs; see `xmpp_replication::consensus`.
pub const RUNS: &str = "runs.json";
/// File with the terms of the entries that the node has applied; see
/// `xmpp_replication::consensus`.
pub const TERMS: &str = "terms.json";
/// File that says why the node has stopped, if its state differs; see
/// `xmpp_replication::consensus`.
pub const DIVERGENCE: &str = "divergence.json";
/// File that says why the node is halted; see `xmpp_replication::poison`.
pub const HALTED: &str = "halted.json";
/// File with the steps of the log that are skipped; see `xmpp_replication::poison`.
pub const SKIPPED: &str = "skipped.json";
/// File in a node's directory with the people who may log in to its pages, unless `web.passwords`
/// names another one.
pub const PASSWORDS: &str = "web-passwords";

/// Directory of the embedded store, or a link to it; see `xmpp_node::store`.
pub const STORE: &str = "store";
/// The file with the recent growth of resources.
pub const CAPACITY: &str = "capacity.json";
/// The name of a directory to which the store's link leads begins with this.
pub const STORE_PREFIX: &str = "store-";
/// The name of a store that a former member has kept begins with this.
const KEPT_STORE_PREFIX: &str = "kept-store-";

/// The stores of former members in a node's directory, in order.
pub fn kept_stores(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let mut kept: Vec<PathBuf> = entries
        .map(|it| it.path())
        .filter(|it| is_kept_store(it))
        .collect();
    kept.sort_unstable();
    kept
}

fn is_kept_store(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default();
    name.to_string_lossy().starts_with(KEPT_STORE_PREFIX)
}

/// How often a lock that another process has is tried again, and after what time.
const MAX_LOCK_RETRIES: u32 = 10;
/// See [`MAX_LOCK_RETRIES`].
const LOCK_RETRY_DELAY: Duration = Duration::from_millis(10);

/// The lock of the directory, with this process's id in it.
fn locked(dir: &Path) -> Result<File, IdentityError> {
    let path = dir.join("lock");
    // The file is not truncated before it is locked, since it names the process that has it.
    let options = File::options()
        .write(true)
        .create(true)
        .truncate(false)
        .open(&path);
    let mut lock = options.map_err(at(&path))?;
    // A process that only checks whether the lock is taken also has it for a moment.
    let mut retries = 0;
    while lock.try_lock().is_err() {
        retries += 1;
        if retries > MAX_LOCK_RETRIES {
            return Err(IdentityError::InUse(dir.to_owned()));
        }
        std::thread::sleep(LOCK_RETRY_DELAY);
    }
    lock.set_len(0)
        .and_then(|()| writeln!(lock, "{}", std::process::id()))
        .map_err(at(&path))?;
    Ok(lock)
}

/// Removes a file, or a directory with all that is in it, if it is there. The link to a store takes
/// the store with it.
pub fn remove(path: &Path) -> Result<(), IdentityError> {
    if (path.ends_with(STORE) || is_kept_store(path))
        && let Ok(target) = fs::read_link(path)
        && target
            .file_name()
            .is_some_and(|it| it.to_string_lossy().starts_with(STORE_PREFIX))
    {
        remove(&target)?;
    }
    let removed = if path.is_dir() {
        fs::remove_dir_all(path)
    } else {
        fs::remove_file(path)
    };
    match removed {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(at(path)(error)),
        _ => Ok(()),
    }
}

fn at(path: &Path) -> impl Fn(io::Error) -> IdentityError + use<> {
    let path = path.to_owned();
    move |error| IdentityError::Io {
        path: path.clone(),
        error,
    }
}

/// The content of `identity.json`, if there is one.
fn read(dir: &Path) -> Result<Option<Stored>, IdentityError> {
    let path = dir.join("identity.json");
    let text = match fs::read(&path) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(IdentityError::Io { path, error }),
    };
    match serde_json::from_slice::<Stored>(&text) {
        Ok(stored) if parse_id(&stored.id).is_some() => Ok(Some(stored)),
        Err(error) if error.to_string().starts_with("unknown field") => {
            Err(IdentityError::Newer(path))
        }
        Ok(_) | Err(_) => Err(IdentityError::Damaged(path)),
    }
}

/// Name of the file that says that a node was removed from its cluster.
fn tombstone(id: &str) -> String {
    format!("removed-{id}")
}

/// Deletes everything that a member has. The id is deleted last: as long as it is there, the next
/// start goes on deleting.
fn forget(dir: &Path) -> Result<(), IdentityError> {
    for name in [
        "log",
        "snapshots",
        STORE,
        MEMBERS,
        RUNS,
        TERMS,
        DIVERGENCE,
        CAPACITY,
    ] {
        remove(&dir.join(name))?;
    }
    File::open(dir)
        .and_then(|dir| dir.sync_all())
        .map_err(at(dir))?;
    remove(&dir.join("identity.json"))
}

/// Makes the creation of a file or directory durable.
pub fn sync_parent(path: &Path) -> io::Result<()> {
    let parent = path.parent().unwrap_or(path);
    let parent = if parent.as_os_str().is_empty() {
        Path::new(".")
    } else {
        parent
    };
    match File::open(parent) {
        // Then it was not created by this user.
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Ok(()),
        opened => opened?.sync_all(),
    }
}

fn parse_id(text: &str) -> Option<u64> {
    (text.len() == 16).then(|| u64::from_str_radix(text, 16).ok())?
}

/// Replaces a file, so that a crash leaves either its old or its new content.
pub fn write_atomically(dir: &Path, name: &str, content: &[u8]) -> Result<(), IdentityError> {
    let path = dir.join(name);
    let write = || {
        let part = dir.join(format!("{name}.part"));
        let mut file = File::options()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(0o600)
            .open(&part)?;
        file.write_all(content)?;
        file.sync_all()?;
        fs::rename(&part, &path)?;
        File::open(dir)?.sync_all()
    };
    write().map_err(at(&path))
}

#[cfg(test)]
mod tests;
