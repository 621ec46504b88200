//! Runs Debian's PostgreSQL for the data of ejabberd, on loopback and with its default durability.

use std::fs::{self, File};
use std::os::unix::fs::chown;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::{Context as _, Result, ensure};
use rustix::process::{Pid, Signal, geteuid, kill_process};
use tempfile::TempDir;
use xmpp_tests::lab::until;

/// A running server. Dropping it ends its processes and removes its files.
pub(super) struct Postgresql {
    pub(super) port: u16,
    process: Child,
    dir: TempDir,
}

impl Postgresql {
    /// Starts a server whose database [`NAME`] has the tables of this file. A large one gets more
    /// memory and rarer checkpoints.
    pub(super) async fn start(port: u16, schema: &str, is_large: bool) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        if geteuid().is_root() {
            chown(&dir, Some(NOBODY), Some(NOBODY))?;
        }
        let words = "--no-sync --no-locale --encoding=UTF8 --auth=trust --username";
        run(command(dir.path(), port, "initdb")
            .args(words.split(' '))
            .arg(NAME))?;
        let tuning = [
            "--shared_buffers=1GB",
            "--max_wal_size=4GB",
            "--random_page_cost=1.1",
        ];
        let process = command(dir.path(), port, "postgres")
            .args(["-h", "127.0.0.1", "-k", ""])
            .args(tuning.iter().filter(|_| is_large))
            .stderr(Stdio::null())
            .spawn()?;
        let server = Self { port, process, dir };
        let program = |name| command(server.dir.path(), port, name);
        until("PostgreSQL starts", async || {
            run(&mut program("pg_isready")).is_ok()
        })
        .await?;
        server.execute(File::open(schema).context(schema.to_owned())?)?;
        Ok(server)
    }

    /// Runs a script of SQL.
    pub(super) fn execute(&self, script: File) -> Result<()> {
        let mut psql = command(self.dir.path(), self.port, "psql");
        run(psql.args(["-X", "-v", "ON_ERROR_STOP=1"]).stdin(script))
    }

    /// The server and its children, one for each connection and for each task in the background.
    pub(super) fn pids(&self) -> Vec<u32> {
        let parent = self.process.id();
        let is_child = |pid: &u32| {
            let status = fs::read_to_string(format!("/proc/{pid}/status"));
            status.is_ok_and(|text| text.contains(&format!("\nPPid:\t{parent}\n")))
        };
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        let all = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
        all.filter(is_child).chain([parent]).collect()
    }
}

impl Drop for Postgresql {
    fn drop(&mut self) {
        // Unlike SIGKILL, this ends its children too. An error means that it has ended.
        let _ = kill_process(Pid::from_child(&self.process), Signal::QUIT);
        let _ = self.process.wait();
    }
}

fn command(dir: &Path, port: u16, name: &str) -> Command {
    let versions = fs::read_dir("/usr/lib/postgresql")
        .into_iter()
        .flatten()
        .flatten();
    let programs = versions.map(|version| version.path().join("bin").join(name));
    let newest = programs.filter(|program| program.exists()).max();
    let mut command = Command::new(newest.unwrap_or_else(|| PathBuf::from(name)));
    command
        .current_dir(dir)
        .stdin(Stdio::null())
        .env("PGDATA", dir.join("data"))
        .env("PGPORT", port.to_string())
        .envs([
            ("PGHOST", "127.0.0.1"),
            ("PGUSER", NAME),
            ("PGDATABASE", NAME),
        ]);
    if geteuid().is_root() {
        command.uid(NOBODY).gid(NOBODY);
    }
    command
}

fn run(command: &mut Command) -> Result<()> {
    let ran = command.output().context("PostgreSQL is not installed")?;
    let said = String::from_utf8_lossy(&ran.stderr);
    ensure!(ran.status.success(), "{command:?}: {said}");
    Ok(())
}

/// The user and the database.
pub(super) const NAME: &str = "postgres";
/// The server refuses to run as root.
const NOBODY: u32 = 65534;
