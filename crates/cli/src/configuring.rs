//! What the commands share that write keys of `node.toml`: the paths of files, and their messages.
//! A running node reads the keys at its next start.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use crate::Failure;
use crate::home::{Home, local, process};

/// How to fix files that do not belong together.
pub(super) const MEND: &str =
    "correct these files or specify others, and try again; nothing was changed";

/// The path to write: relative for a file in the node's directory, absolute for any other. Links in
/// it stay links, since ACME clients and Kubernetes renew certificates behind them.
pub(super) fn located(home: &Home, path: &Path) -> Result<PathBuf, Failure> {
    let absent = || {
        let text = format!(
            "{}: no such file in {} or in the current directory",
            path.display(),
            home.dir().display()
        );
        Failure::Usage(text)
    };
    if path.is_relative() && is_readable(&home.dir().join(path))? {
        return Ok(path.to_owned());
    }
    let whole = absolute(path).map_err(|_| absent())?;
    if !is_readable(&whole)? {
        return Err(absent());
    }
    // A relative path keeps working when the directory is moved.
    let inside = absolute(home.dir()).ok();
    let inside = inside.and_then(|dir| whole.strip_prefix(dir).map(Path::to_owned).ok());
    Ok(inside.unwrap_or(whole))
}

/// The absolute form of a path. The system names the working directory without its links, and the
/// shell with them.
fn absolute(path: &Path) -> std::io::Result<PathBuf> {
    let here = std::env::current_dir().ok();
    let shown = std::env::var_os("PWD").map(PathBuf::from);
    let shown = shown.filter(|it| it.is_absolute() && it.canonicalize().ok() == here);
    std::path::absolute(shown.unwrap_or_default().join(path))
}

/// Whether there is such a file.
///
/// # Errors
/// It cannot be read, or a directory on the way to it.
fn is_readable(path: &Path) -> Result<bool, Failure> {
    let found = match std::fs::metadata(path) {
        Ok(found) if found.is_file() => std::fs::File::open(path).map(drop),
        Ok(_) => return Ok(false),
        Err(error) => Err(error),
    };
    match found {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => Err(local(path, &error)),
        found => Ok(found.is_ok()),
    }
}

pub(super) fn text(path: &Path) -> Result<&str, Failure> {
    path.to_str()
        .ok_or_else(|| Failure::Usage(format!("{}: the name is not valid UTF-8", path.display())))
}

/// The message, with a hint to restart a running node.
pub(super) fn success(home: &Home, text: &str) -> String {
    let runs = process::holder(home).ok().flatten().is_some();
    let next = match runs {
        true => "; the change takes effect after you run `xmpp disable` and `xmpp enable`",
        false => "",
    };
    format!("Success: {text}{next}\n")
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn a_link_to_a_certificate_stays_a_link() {
        let (node, live) = (tempfile::tempdir(), tempfile::tempdir());
        let (node, live) = (node.expect("made"), live.expect("made"));
        let home = Home::new(node.path().to_owned());
        std::fs::write(live.path().join("fullchain1.pem"), "").expect("written");
        let link = live.path().join("fullchain.pem");
        symlink("fullchain1.pem", &link).expect("made");
        let inside = node.path().join("own.pem");
        symlink(&link, &inside).expect("made");
        let kept = |path: &Path| located(&home, path).map_err(|_| "refused");
        assert_eq!(kept(&link), Ok(link.clone()));
        assert_eq!(kept(&inside), Ok(PathBuf::from("own.pem")));
        assert_eq!(kept(&live.path().join("absent.pem")), Err("refused"));
    }
}
