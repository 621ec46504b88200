//! Resets the directory of a node: removes everything that the node keeps there, or sets it aside
//! until it is clear whether it is needed again. No node may run in the directory.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::{
    CAPACITY, DIVERGENCE, HALTED, Identity, IdentityError, MEMBERS, RUNS, SKIPPED, STORE, TERMS,
    at, locked, remove,
};

impl Identity {
    /// Removes everything that a node keeps in the directory, and nothing else.
    ///
    /// # Errors
    /// [`IdentityError::InUse`], [`IdentityError::Io`].
    pub fn wipe(dir: &Path) -> Result<(), IdentityError> {
        if !dir.exists() {
            return Ok(());
        }
        let _lock = locked(dir)?;
        for path in state_files(dir)? {
            remove(&path)?;
        }
        Self::forget_aside(dir)
    }

    /// Makes the directory that of a new node. [`Self::take_back`] brings the former content back,
    /// until [`Self::forget_aside`].
    ///
    /// # Errors
    /// As [`Self::wipe`].
    pub fn set_aside(dir: &Path) -> Result<(), IdentityError> {
        // Undoes an earlier call that was interrupted.
        Self::take_back(dir)?;
        let _lock = locked(dir)?;
        let aside = dir.join(ASIDE);
        fs::create_dir(&aside).map_err(at(&aside))?;
        // The id goes first, so that no node can start as the former member with only a part of its
        // files.
        move_to(&aside, state_files(dir)?)
    }

    /// Undoes [`Self::set_aside`]; the new node's content is lost. Returns whether there was
    /// anything to take back.
    ///
    /// # Errors
    /// As [`Self::wipe`].
    pub fn take_back(dir: &Path) -> Result<bool, IdentityError> {
        let aside = dir.join(ASIDE);
        if !aside.exists() {
            return Ok(false);
        }
        let _lock = locked(dir)?;
        let mut paths = state_files(&aside)?;
        paths.reverse();
        move_to(dir, paths)?;
        remove(&aside)?;
        Ok(true)
    }

    /// Deletes what was set aside.
    ///
    /// # Errors
    /// [`IdentityError::Io`].
    pub fn forget_aside(dir: &Path) -> Result<(), IdentityError> {
        remove(&dir.join(ASIDE).join(STORE))?;
        remove(&dir.join(ASIDE))
    }
}

/// Holds the old data during a join, so that a failed join can restore it.
pub(super) const ASIDE: &str = "aside";

/// Everything that a node keeps in its directory, except the lock; `identity.json` first.
fn state_files(dir: &Path) -> Result<Vec<PathBuf>, IdentityError> {
    let entries = fs::read_dir(dir).and_then(Iterator::collect::<io::Result<Vec<_>>>);
    let paths = entries
        .map_err(at(dir))?
        .into_iter()
        .map(|entry| entry.path());
    let own = |path: &PathBuf| {
        let name = path.file_name().and_then(|name| name.to_str());
        name.is_some_and(|name| {
            matches!(
                name,
                "log" | "snapshots" | "identity.json" | "sealing.key" | MEMBERS | RUNS
            ) || matches!(
                name,
                TERMS | DIVERGENCE | STORE | CAPACITY | HALTED | SKIPPED
            ) || name.starts_with("removed-")
        })
    };
    let mut own: Vec<PathBuf> = paths.filter(own).collect();
    own.sort_by_key(|path| !path.ends_with("identity.json"));
    Ok(own)
}

/// Moves files and directories into another directory of the same volume, where they replace others
/// of the same names.
pub(super) fn move_to(dir: &Path, paths: Vec<PathBuf>) -> Result<(), IdentityError> {
    for path in paths {
        let to = dir.join(path.file_name().unwrap_or_default());
        remove(&to)?;
        fs::rename(&path, &to).map_err(at(&path))?;
    }
    Ok(())
}
