//! Asks the program `xmpp-node` what only the server's code can tell: whether a configuration is
//! valid, and which stanzas wait in a directory. So `xmpp` is built without the server.

use std::io::{self, BufRead as _, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};

use serde::de::DeserializeOwned;
use xmpp_base::rescued::Reply;

use super::local;
use crate::Failure;

/// Finds `xmpp-node` beside this program, else on the search path.
pub(super) fn path() -> PathBuf {
    let beside = std::env::current_exe().ok();
    let beside = beside.map(|exe| exe.with_file_name("xmpp-node"));
    beside
        .filter(|path| path.is_file())
        .unwrap_or_else(|| "xmpp-node".into())
}

fn not_started(program: &Path, error: &io::Error) -> Failure {
    match error.kind() {
        io::ErrorKind::NotFound => Failure::refused(
            "the program `xmpp-node` is neither beside `xmpp` nor on the search path",
            "install `xmpp-node` of the same release as `xmpp`",
        ),
        _ => local(program, error),
    }
}

/// The node's objections to a configuration file, if it has any.
pub(crate) fn validation_errors(config: &Path) -> Result<Option<String>, Failure> {
    let program = path();
    let checked = Command::new(&program)
        .arg("--config")
        .arg(config)
        .arg("--check")
        .output()
        .map_err(|error| not_started(&program, &error))?;

    if checked.status.success() {
        return Ok(None);
    }
    Ok(Some(
        match String::from_utf8_lossy(&checked.stderr).trim_end() {
            "" => format!(
                "{} failed without output ({})",
                program.display(),
                checked.status
            ),
            said => said.to_owned(),
        },
    ))
}

/// Makes a request of [`xmpp_base::rescued`]. Returns the reply, and the lines that follow it.
pub(crate) fn ask<T: DeserializeOwned>(
    request: &str,
    dir: &Path,
) -> Result<(Reply<T>, Lines), Failure> {
    let program = path();
    let failed = |error| local(&program, &error);
    let mut child = Command::new(&program)
        .arg(request)
        .arg(dir)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()
        .map_err(|error| not_started(&program, &error))?;
    let output = BufReader::new(child.stdout.take().expect("the output is piped"));
    let mut lines = Lines { child, output };

    let mut first = String::new();
    lines.output.read_line(&mut first).map_err(failed)?;
    let reply = serde_json::from_str(&first).map_err(|_| {
        Failure::refused(
            format!("{} has not read {}", program.display(), dir.display()),
            "install `xmpp-node` of the same release as `xmpp`; otherwise keep a copy of the whole directory",
        )
    })?;
    Ok((reply, lines))
}

/// The output of `xmpp-node` after its reply.
pub(crate) struct Lines {
    child: Child,
    output: BufReader<ChildStdout>,
}

impl Lines {
    /// Copies all lines, and fails if the program ended before it had written them.
    pub(crate) fn write(mut self, mut out: impl Write) -> io::Result<()> {
        io::copy(&mut self.output, &mut out)?;
        match self.child.wait()? {
            status if status.success() => Ok(()),
            status => Err(io::Error::other(format!("xmpp-node failed ({status})"))),
        }
    }
}

impl Drop for Lines {
    /// Otherwise the program would report a broken pipe beside the command's own error.
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
