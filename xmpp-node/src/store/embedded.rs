//! The directory of the embedded store: `store` in the node's directory. All calls block.
//!
//! With `store.dir`, that name is a link to `store-<id of the node>` in the other directory. So
//! whatever deletes the node's data or sets it aside ([`xmpp_base::security::identity`]) finds the
//! store without the configuration, and a new member never meets the store of a former one.

use std::fs::{self, DirBuilder, File};
use std::io::{self, Read as _};
use std::os::unix::fs::{DirBuilderExt as _, symlink};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tracing::{info, warn};
use xmpp_base::security::identity::{STORE, STORE_PREFIX, sync_parent, write_atomically};
use xmpp_base::system;
use xmpp_node_api::config;
use xmpp_node_api::status::NodeId;
use xmpp_store::{Database, Error, Sqlite};

use super::gap::Gap;

/// Holds the successor of a damaged store until it is complete.
const SUCCESSOR: &str = "successor";
/// The file with the progress of the check.
const PROGRESS: &str = "check.json";
/// May hold a damaged store that was set aside before an upgrade.
const ASIDE: &str = "damaged";
/// Holds the store of a backup until the cluster begins with it.
const RESTORED: &str = "restored";
/// The files of SQLite, by their endings. Without the first there is no database, so it is the
/// first to go.
const ENDINGS: [&str; 3] = ["", "-wal", "-shm"];

/// See the module documentation.
#[derive(Debug, Clone)]
pub(crate) struct Embedded {
    dir: PathBuf,
    /// Where `dir` shall lead.
    elsewhere: Option<PathBuf>,
    config: config::Store,
}

impl Embedded {
    /// The store of the node with this id.
    pub(crate) fn new(dir: &Path, config: &config::Store, node: u64) -> Self {
        let elsewhere = config.dir.as_ref();
        Self {
            dir: dir.join(STORE),
            elsewhere: elsewhere.map(|it| it.join(format!("{STORE_PREFIX}{}", NodeId(node)))),
            config: config.clone(),
        }
    }

    /// The directory with the node's state.
    pub(super) fn parent(&self) -> PathBuf {
        self.dir.parent().unwrap_or(&self.dir).to_owned()
    }

    pub(super) fn exists(&self) -> bool {
        self.dir.join(Sqlite::FILE).exists()
    }

    /// Opens the store of a cluster, and creates it if there is none.
    pub(crate) fn open(&self, cluster: &str) -> Result<Arc<dyn Database>, Error> {
        self.prepare()?;
        open(&self.dir, cluster)
    }

    /// Opens the successor of a damaged store. It begins one only if there is space for the damaged
    /// file, and for the `expected` bytes.
    pub(super) fn open_successor(
        &self,
        cluster: &str,
        snapshot: u64,
        expected: u64,
    ) -> Result<Arc<dyn Database>, Error> {
        let dir = self.dir.join(SUCCESSOR);
        if !dir.exists() {
            let (free, reserve) = self.space(snapshot)?;
            let bytes = fs::metadata(self.dir.join(Sqlite::FILE)).map_or(0, |it| it.len());
            self.require(free, reserve.saturating_add(bytes.max(expected)))?;
            create(&dir)?;
        }
        open(&dir, cluster)
    }

    /// Replaces the store by its successor. Both are closed. After a crash, one of them is in
    /// place.
    pub(super) fn adopt_successor(&self) -> Result<(), Error> {
        let [file, wal, shared_memory] = names();
        let successor = self.dir.join(SUCCESSOR);
        if successor.join(&wal).exists() {
            return Err(Error::Failed(
                "the new file was not closed cleanly".to_owned(),
            ));
        }
        File::open(successor.join(&file))?.sync_all()?;

        // SQLite would apply the old WAL to the new file.
        for name in [wal, shared_memory] {
            absent_is_fine(fs::remove_file(self.dir.join(name)))?;
        }
        File::open(&self.dir)?.sync_all()?;
        fs::rename(successor.join(&file), self.dir.join(&file))?;
        File::open(&self.dir)?.sync_all()?;
        self.forget_successor()
    }

    pub(super) fn forget_successor(&self) -> Result<(), Error> {
        Ok(absent_is_fine(fs::remove_dir_all(
            self.dir.join(SUCCESSOR),
        ))?)
    }

    /// The saved progress of the check. It does not apply if an administrator has removed the
    /// store.
    pub(super) fn read_progress(&self) -> Result<Vec<u8>, Error> {
        fs::metadata(self.dir.join(Sqlite::FILE))?;
        Ok(fs::read(self.dir.join(PROGRESS))?)
    }

    pub(super) fn write_progress(&self, bytes: &[u8]) -> Result<(), Error> {
        write_atomically(&self.dir, PROGRESS, bytes)
            .map_err(|error| Error::Failed(error.to_string()))
    }

    /// Begins an empty store for the rows of a backup.
    pub(super) fn open_restored(&self, cluster: &str) -> Result<Sqlite, Error> {
        self.prepare()?;
        create(&self.dir.join(RESTORED))?;
        Sqlite::open(&self.dir.join(RESTORED), cluster)
    }

    /// Makes the closed store of a backup that of the node.
    pub(crate) fn adopt_restored(&self) -> Result<(), Error> {
        self.delete()?;
        for name in names() {
            absent_is_fine(fs::rename(
                self.dir.join(RESTORED).join(&name),
                self.dir.join(&name),
            ))?;
        }
        File::open(self.dir.join(Sqlite::FILE))?.sync_all()?;
        self.forget_restored()?;
        Ok(File::open(&self.dir)?.sync_all()?)
    }

    /// Deletes what a restoration that failed has left.
    pub(crate) fn forget_restored(&self) -> io::Result<()> {
        absent_is_fine(fs::remove_dir_all(self.dir.join(RESTORED)))
    }

    /// Deletes the files of a closed database.
    pub(super) fn delete(&self) -> Result<(), Error> {
        for name in names() {
            absent_is_fine(fs::remove_file(self.dir.join(name)))?;
        }
        absent_is_fine(fs::remove_file(self.dir.join(PROGRESS)))?;
        self.forget_successor()?;
        self.forget_aside()
    }

    /// Makes the directory.
    fn prepare(&self) -> Result<(), Error> {
        let failed =
            |key, path: &Path, error| Error::Failed(format!("{key}: {}: {error}", path.display()));
        match &self.elsewhere {
            Some(target) => self
                .link(target)
                .map_err(|error| failed("store.dir", target, error))?,
            None => create(&self.dir).map_err(|error| failed("node.dir", &self.dir, error))?,
        }

        Ok(self.forget_restored()?)
    }

    /// Gives up the records of this gap that the store lacks, since the members that had them are
    /// lost. No node may run.
    pub(crate) fn accept_gap(&self, cluster: &str, gap: Gap) -> Result<(), Error> {
        let database = self.open(cluster)?;
        database.write(&gap.batch(&*database, database.cursor()?)?)?;
        database.sync().map(drop)
    }

    /// Makes the store's name lead to `target`, and moves the store there. After a crash at any
    /// step, the next call completes it.
    fn link(&self, target: &Path) -> io::Result<()> {
        let target = &std::path::absolute(target)?;
        let old = fs::canonicalize(&self.dir).ok();
        if old.is_some() && old == fs::canonicalize(target).ok() {
            return Ok(());
        }

        if let Some(old) = old.as_ref().filter(|_| !target.join(Sqlite::FILE).exists()) {
            info!(from = %old.display(), to = %target.display(), "moving the store");
            let part = target.with_extension("part");
            create(&part)?;
            for name in names().iter().filter(|name| old.join(name).exists()) {
                fs::copy(old.join(name), part.join(name))?;
                File::open(part.join(name))?.sync_all()?;
            }
            File::open(&part)?.sync_all()?;
            fs::rename(&part, target)?;
            sync_parent(target)?;
        }

        create(target)?;
        if let Some(old) = &old {
            require_copy(old, target)?;
        }

        old.map_or(Ok(()), fs::remove_dir_all)?;
        absent_is_fine(fs::remove_file(&self.dir))?;
        symlink(target, &self.dir)?;

        let neighbours = fs::read_dir(target.parent().unwrap_or(target))?.flatten();
        for other in neighbours.filter(|it| {
            it.file_name().to_string_lossy().starts_with(STORE_PREFIX) && it.path() != *target
        }) {
            warn!(path = %other.path().display(), "store.dir contains the store of a different \
                 member; delete that store if that member no longer exists");
        }
        sync_parent(&self.dir)
    }

    /// The free bytes on the disk, and how many of them are reserved if a snapshot has this size.
    pub(super) fn space(&self, snapshot: u64) -> Result<(u64, u64), Error> {
        Ok((
            system::free_bytes(&self.dir)?,
            self.config.reserve(snapshot),
        ))
    }

    /// Refuses a write that would take space which the log and the next snapshots, of so many bytes
    /// each, need.
    pub(super) fn require_space(&self, snapshot: u64) -> Result<(), Error> {
        let (free, reserve) = self.space(snapshot)?;
        self.require(free, reserve)
    }

    /// Refuses work that can wait, such as indexing, with less than twice that space. So it never
    /// takes the last space from new rows.
    pub(super) fn require_spare_space(&self, snapshot: u64) -> Result<(), Error> {
        let (free, reserve) = self.space(snapshot)?;
        self.require(free, reserve.saturating_mul(2))
    }

    fn require(&self, free: u64, reserve: u64) -> Result<(), Error> {
        if free >= reserve {
            return Ok(());
        }
        let dir = self.dir.display();
        let free = free >> 20;
        let reserve = reserve >> 20;
        Err(Error::Full(format!(
            "the disk of {dir} has {free} MiB free, but at least {reserve} MiB must remain free; enlarge the disk"
        )))
    }

    /// Deletes what was set aside, since later erasures would not reach it.
    pub(super) fn forget_aside(&self) -> Result<(), Error> {
        Ok(absent_is_fine(fs::remove_dir_all(self.dir.join(ASIDE)))?)
    }
}

pub(super) fn open(dir: &Path, cluster: &str) -> Result<Arc<dyn Database>, Error> {
    #[cfg(feature = "simulation")]
    if let Some(host) = crate::simulation::host() {
        return host.open_store(dir);
    }
    Ok(Arc::new(Sqlite::open(dir, cluster)?))
}

fn names() -> [String; 3] {
    ENDINGS.map(|ending| format!("{}{ending}", Sqlite::FILE))
}

/// Fails unless `copy` has the same bytes as each file of the store that is still in `original`.
fn require_copy(original: &Path, copy: &Path) -> io::Result<()> {
    for name in names().iter().filter(|it| original.join(it).exists()) {
        if !copy.join(name).exists() || !is_equal(&original.join(name), &copy.join(name))? {
            return Err(io::Error::other(format!(
                "both this directory and {} contain a store, and neither store was deleted: move the outdated store elsewhere",
                original.display()
            )));
        }
    }
    Ok(())
}

fn is_equal(one: &Path, other: &Path) -> io::Result<bool> {
    let files = [File::open(one)?, File::open(other)?];
    loop {
        let mut parts = [Vec::new(), Vec::new()];
        for (file, part) in files.iter().zip(&mut parts) {
            file.take(1 << 20).read_to_end(part)?;
        }
        if parts[0] != parts[1] || parts[0].is_empty() {
            return Ok(parts[0] == parts[1]);
        }
    }
}

/// Creates a directory unless it exists. Its parent must exist: it may be a volume that is not
/// mounted.
fn create(dir: &Path) -> io::Result<()> {
    if dir.is_dir() {
        return Ok(());
    }
    DirBuilder::new().mode(0o700).create(dir)?;
    sync_parent(dir)
}

fn absent_is_fine(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| {
        if error.kind() == io::ErrorKind::NotFound {
            Ok(())
        } else {
            Err(error)
        }
    })
}

#[cfg(test)]
mod tests {
    use xmpp_base::security::identity::Identity;

    use super::*;

    fn store(node: &Path, volume: Option<&Path>, id: u64) -> Embedded {
        let elsewhere = volume.map(|it| it.join(format!("{STORE_PREFIX}{id}")));
        Embedded {
            dir: node.join(STORE),
            elsewhere,
            config: config::Store {
                dir: volume.map(Path::to_owned),
                reserve_bytes: 0,
            },
        }
    }

    fn cursor(store: &Embedded) -> Result<u64, Error> {
        store.open("c")?.cursor()
    }

    fn entries(dir: &Path) -> usize {
        fs::read_dir(dir).expect("listed").count()
    }

    #[test]
    fn a_store_is_not_deleted_for_a_directory_that_exists() -> anyhow::Result<()> {
        let [node, empty, stale] = [
            tempfile::tempdir()?,
            tempfile::tempdir()?,
            tempfile::tempdir()?,
        ];
        let node = node.path();
        let name = format!("{STORE_PREFIX}1");
        store(node, None, 1).accept_gap(
            "c",
            Gap {
                through: 7,
                ..Gap::default()
            },
        )?;
        for volume in [&empty, &stale] {
            fs::create_dir(volume.path().join(&name))?;
        }
        Sqlite::open(&stale.path().join(&name), "c")?;
        let refused = cursor(&store(node, Some(stale.path()), 1));
        assert!(
            matches!(refused, Err(Error::Failed(why)) if why.contains("neither store was deleted"))
        );
        assert_eq!(cursor(&store(node, Some(empty.path()), 1)), Ok(7));
        Ok(())
    }

    #[test]
    fn a_store_moves_to_another_volume_and_shares_the_fate_of_its_node() -> anyhow::Result<()> {
        let [node, volume] = [tempfile::tempdir()?, tempfile::tempdir()?];
        let node = node.path();
        let volume = volume.path();
        store(node, None, 1).accept_gap(
            "c",
            Gap {
                through: 7,
                ..Gap::default()
            },
        )?;
        let unmounted = cursor(&store(node, Some(&volume.join("absent")), 1));
        assert!(matches!(unmounted, Err(Error::Failed(why)) if why.starts_with("store.dir: ")));
        assert_eq!(cursor(&store(node, Some(volume), 1)), Ok(7));
        assert!(node.join(STORE).is_symlink());
        assert_eq!(cursor(&store(node, None, 1)), Ok(7));

        Identity::set_aside(node)?;
        assert_eq!(
            (cursor(&store(node, Some(volume), 2)), entries(volume)),
            (Ok(0), 2)
        );
        Identity::take_back(node)?;
        assert_eq!(
            (cursor(&store(node, Some(volume), 1)), entries(volume)),
            (Ok(7), 1)
        );

        Identity::set_aside(node)?;
        assert_eq!(cursor(&store(node, Some(volume), 3)), Ok(0));
        Identity::wipe(node)?;
        assert_eq!(entries(volume), 0);

        let identity = Identity::open(node)?;
        assert_eq!(cursor(&store(node, Some(volume), 4)), Ok(0));
        identity.bury()?;
        assert_eq!(entries(volume), 0);
        Ok(())
    }
}
