//! What users have from a released version keeps working: stored data, configuration, JSON output,
//! command lines.
//!
//! Except for `admin_api`, the tests only run programs and read files, so a renamed module or type
//! can break them only if users would notice it too. `data/README.md` describes the files.

mod admin_api;
mod backup;
mod commands;
mod files;
mod mixed;
mod node;
mod occupant;
mod rooms;
mod site;
mod stored;

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};

/// The commit of the previous release, the only one whose programs the tests run.
const PREVIOUS: &str = "3b86bc4";
/// The level of a cluster that it has begun.
const PREVIOUS_LEVEL: u64 = 10;

/// The files of a release, which is named by its commit.
fn released(commit: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/released/data")
        .join(commit)
}

/// The folder with the programs of a release.
fn programs_of(commit: &str) -> Result<PathBuf> {
    let releases = std::env::var_os("XMPP_RELEASES").map(PathBuf::from);
    let releases =
        releases.context("XMPP_RELEASES: set it to what `scripts/test/releases` prints")?;
    Ok(releases.join(commit))
}

/// The folder with the programs of this build.
fn this_build() -> Result<PathBuf> {
    Ok(program("xmpp-node")?
        .parent()
        .context("a folder")?
        .to_owned())
}

/// The path of a program of this build. If `XMPP_NODE_BIN` is set, all programs are taken from the
/// directory of that file.
fn program(name: &str) -> Result<PathBuf> {
    let this = std::env::current_exe()?;
    let beside = std::env::var_os("XMPP_NODE_BIN").map(PathBuf::from);
    let beside = beside
        .as_deref()
        .or_else(|| this.parent())
        .context("a place")?;
    let program = beside.with_file_name(name);
    let shown = program.display();
    ensure!(program.is_file(), "{shown}: `cargo build --workspace`");
    Ok(program)
}

/// What a command prints. The exit code is ignored: `xmpp status` reports by it that a node is not
/// ready.
fn printed(command: &mut Command) -> Result<String> {
    let output = command.output()?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(!output.stdout.is_empty(), "{command:?}: {errors}");
    Ok(String::from_utf8(output.stdout)?)
}
