//! Writes the files of a report into an archive or a folder. It overwrites nothing, and only the
//! user may read the result.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;

use xmpp_doctor::archive::{self, new_file};

use super::Failure;

/// A file of the report.
pub(super) struct File {
    /// The file's path in the archive or folder.
    pub(super) name: String,
    content: String,
}

impl File {
    pub(super) fn new(name: &str, content: String) -> Self {
        Self {
            name: name.to_owned(),
            content,
        }
    }
}

/// Checks that nothing exists at that path.
///
/// # Errors
/// Something exists there.
pub(super) fn is_free(path: &Path) -> Result<(), Failure> {
    match path.symlink_metadata() {
        Ok(_) => Err(Failure::usage(
            format!("{} already exists", path.display()),
            "specify another file with --file",
        )),
        Err(_) => Ok(()),
    }
}

/// Writes an archive if the name ends in `.tar.gz` or `.tgz`, otherwise a folder.
///
/// # Errors
/// The path exists already, or cannot be written.
pub(super) fn write(path: &Path, files: &[File]) -> Result<(), Failure> {
    let written = if is_archive(path) {
        pack(path, files)
    } else {
        spread(path, files)
    };
    written.map_err(|error| {
        Failure::usage(
            format!("{}: {error}", path.display()),
            "use --file to specify a path in a writable directory",
        )
    })
}

fn is_archive(path: &Path) -> bool {
    let name = path.to_string_lossy();
    name.ends_with(".tar.gz") || name.ends_with(".tgz")
}

fn pack(path: &Path, files: &[File]) -> io::Result<()> {
    let files = files.iter();
    let files = files.map(|file| (file.name.clone(), file.content.as_bytes()));
    archive::pack(new_file(path)?, files)?.sync_all()
}

fn spread(path: &Path, files: &[File]) -> io::Result<()> {
    let mut folders = fs::DirBuilder::new();
    folders.mode(0o700);
    folders.create(path)?;
    for file in files {
        let target = path.join(&file.name);
        if let Some(folder) = target.parent().filter(|folder| !folder.is_dir()) {
            folders.create(folder)?;
        }
        new_file(&target)?.write_all(file.content.as_bytes())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files() -> Vec<File> {
        vec![
            File::new("resource.json", "{}\n".to_owned()),
            File::new("logs/xmpp-0.log", "a line\n".to_owned()),
            File::new("logs/xmpp-1.log", "another\n".to_owned()),
        ]
    }

    #[test]
    fn nothing_is_overwritten() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("r.tar.gz");
        write(&path, &files()).expect("written");
        assert!(is_free(&path).is_err() && write(&path, &files()).is_err());
    }

    #[test]
    fn another_name_is_a_folder() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("report");
        write(&path, &files()).expect("written");
        let log = fs::read_to_string(path.join("logs/xmpp-1.log")).expect("there");
        assert_eq!(log, "another\n");
    }
}
