//! Values that are loaded from files, and loaded again when the files change.
//!
//! Changes are found by polling, not by file events: the kubelet replaces a symbolic link, and a
//! watch of the file itself does not notice that. If loading fails, the old value stays in force.

use std::hash::{BuildHasher as _, Hash as _, Hasher as _, RandomState};
use std::path::PathBuf;
use std::sync::Arc;
use std::{fmt, fs};

use parking_lot::{Mutex, RwLock};

use crate::bounded::{MAX_BYTES, read};

/// A value, and the files that it was loaded from. Readers of the value never wait for the disk.
pub struct WatchedFile<T = ()> {
    paths: Vec<PathBuf>,
    compare: Compare,
    hasher: RandomState,
    /// A keyed hash of what is compared, so that no copy of a secret is kept.
    version: Mutex<u64>,
    value: RwLock<Arc<T>>,
}

/// How a change is detected.
#[derive(Clone, Copy, Debug)]
pub enum Compare {
    /// By modification time and length, which is cheap enough for each use of the value.
    Metadata,
    /// By content, which misses no change. For periodic checks.
    Content,
}

impl WatchedFile {
    /// Records the present version of the files. Load them after this call, so that no change in
    /// between is missed.
    pub fn new(paths: impl IntoIterator<Item = impl Into<PathBuf>>, compare: Compare) -> Self {
        let mut watched = Self {
            paths: paths.into_iter().map(Into::into).collect(),
            compare,
            hasher: RandomState::new(),
            version: Mutex::default(),
            value: RwLock::default(),
        };
        watched.version = Mutex::new(watched.version_on_disk());
        watched
    }

    /// Adds the first value.
    pub fn holding<T>(self, value: T) -> WatchedFile<T> {
        WatchedFile {
            paths: self.paths,
            compare: self.compare,
            hasher: self.hasher,
            version: self.version,
            value: RwLock::new(Arc::new(value)),
        }
    }
}

impl<T> WatchedFile<T> {
    /// The value in force.
    pub fn value(&self) -> Arc<T> {
        Arc::clone(&self.value.read())
    }

    /// Calls `load` if the files have changed, and returns whether there is a new value.
    ///
    /// # Errors
    /// The error of `load`, once for each change.
    pub fn refresh<E>(&self, load: impl FnOnce() -> Result<T, E>) -> Result<bool, E> {
        self.update(load, false)
    }

    /// Like [`Self::refresh`], but loads faulty files again at each call: a certificate may become
    /// valid with time.
    ///
    /// # Errors
    /// The error of `load`, as long as the files differ from those of the value in force.
    pub fn refresh_or_retry<E>(&self, load: impl FnOnce() -> Result<T, E>) -> Result<bool, E> {
        self.update(load, true)
    }

    fn update<E>(&self, load: impl FnOnce() -> Result<T, E>, retry: bool) -> Result<bool, E> {
        let mut version = self.version.lock();
        let found = self.version_on_disk();
        if found == *version {
            return Ok(false);
        }
        let loaded = load();
        if loaded.is_ok() || !retry {
            *version = found;
        }
        let value = Arc::new(loaded?);
        *self.value.write() = value;
        Ok(true)
    }

    fn version_on_disk(&self) -> u64 {
        let mut hasher = self.hasher.build_hasher();
        for path in &self.paths {
            match self.compare {
                Compare::Metadata => {
                    let stamp = fs::metadata(path).map(|it| (it.modified().ok(), it.len()));
                    stamp.ok().hash(&mut hasher);
                }
                Compare::Content => read(path, MAX_BYTES).ok().as_deref().hash(&mut hasher),
            }
        }
        hasher.finish()
    }
}

impl<T> fmt::Debug for WatchedFile<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The value may be secret.
        self.paths.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_faulty_file_keeps_the_value_and_is_loaded_again_only_on_request() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("number");
        let write = |text| fs::write(&path, text).expect("written");
        let load = || fs::read_to_string(&path).expect("there").parse::<u32>();
        write("1");
        let file = WatchedFile::new([&path], Compare::Content).holding(1);
        assert_eq!(file.refresh(load), Ok(false));
        write("2");
        assert_eq!((file.refresh(load), *file.value()), (Ok(true), 2));
        write("x");
        assert!(file.refresh_or_retry(load).is_err() && file.refresh_or_retry(load).is_err());
        write("2");
        assert_eq!(file.refresh_or_retry(load), Ok(false));
        write("x");
        assert!(file.refresh(load).is_err());
        assert_eq!((file.refresh(load), *file.value()), (Ok(false), 2));
    }
}
