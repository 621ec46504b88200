//! Runs the node as the systemd unit `xmpp-node@<directory>.service`. This needs the installed unit
//! file, a running systemd, and a directory that belongs to the user of the unit, who could not
//! read it otherwise.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use xmpp_admin::progress::say;
use xmpp_node_api::shell::word;

use super::Home;
use super::node_file::NodeFile;
use crate::Failure;

/// The most lines of the journal that an error quotes.
const MAX_QUOTED_LINES: u32 = 12;
/// A start has failed if the node still exits after so many restarts.
const MAX_RESTARTS: u32 = 4;

/// The unit of one node's directory.
pub(crate) struct Unit {
    name: String,
}

impl Unit {
    /// The unit for this directory, if systemd can run the node.
    pub(crate) fn of(home: &Home) -> Option<Self> {
        Self::installed(home).filter(|unit| unit.serves(home))
    }

    fn installed(home: &Home) -> Option<Self> {
        // `sd_booted()` of systemd makes the same check.
        if !Path::new("/run/systemd/system").is_dir() {
            return None;
        }
        let dir = std::path::absolute(home.dir()).ok()?;
        let mut escape = Command::new("systemd-escape");
        escape
            .args(["--path", "--template=xmpp-node@.service"])
            .arg(dir);
        let name = said(&mut escape)?;
        said(Command::new("systemctl").args(["cat", &name]))?;
        Some(Self { name })
    }

    /// Tells root if systemd could run the node and does not.
    pub(crate) fn tell_if_passed_over(home: &Home) {
        let unit = Self::installed(home).filter(|_| rustix::process::geteuid().is_root());
        if let Some(user) = unit.and_then(|unit| unit.shown("User")) {
            say(format_args!(
                "Note: the node is not a systemd service and will not start at boot, because {0} is not owned by {user}. To fix this, run `xmpp disable`, `chown -R {user}: {0}` and `xmpp enable`\n",
                word(home.dir().display()),
                user = word(&user)
            ));
        }
    }

    /// Tells the user if the sandbox of the unit keeps the node from writing its store.
    pub(crate) fn tell_if_store_is_read_only(&self, home: &Home) {
        if let Some(dir) = self.read_only_store(home) {
            say(format_args!(
                "Note: the service cannot write to store.dir. To fix this, run `systemctl edit {}`, add `ReadWritePaths=-{}` under `[Service]`, and restart the node\n",
                word(&self.name),
                dir.display()
            ));
        }
    }

    fn read_only_store(&self, home: &Home) -> Option<PathBuf> {
        let file = NodeFile::open(home).ok()??;
        let dir = home.path(file.text("store", "dir")?).canonicalize().ok()?;

        let writable = self.shown("ReadWritePaths")?;
        let is_listed = writable
            .split_whitespace()
            .filter_map(|it| std::fs::canonicalize(it.trim_start_matches(['-', '+'])).ok())
            .any(|it| dir.starts_with(it));
        (!is_listed && self.shown("ProtectSystem")? == "strict").then_some(dir)
    }

    /// Whether the directory belongs to the user of the unit.
    fn serves(&self, home: &Home) -> bool {
        let owner = std::fs::metadata(home.dir()).map(|dir| dir.uid());
        let user = self.shown("User").and_then(|user| match &*user {
            "" => Some(0),
            user => said(Command::new("id").args(["--user", user]))?
                .parse()
                .ok(),
        });
        user.is_some() && user == owner.ok()
    }

    /// The user who runs the node, unless that is root.
    pub(crate) fn user(&self) -> Option<String> {
        self.shown("User").filter(|it| !it.is_empty())
    }

    /// Whether systemd runs the unit or tries to.
    pub(crate) fn is_active(&self) -> bool {
        let state = self.shown("ActiveState");
        state.is_some_and(|state| matches!(&*state, "active" | "activating" | "reloading"))
    }

    fn shown(&self, property: &str) -> Option<String> {
        let property = format!("--property={property}");
        said(Command::new("systemctl").args(["show", "--value", &property, &self.name]))
    }

    /// Starts the unit now and at every boot.
    pub(crate) fn enable(&self) -> Result<(), Failure> {
        if self
            .shown("StartLimitIntervalUSec")
            .is_some_and(|it| it != "0")
        {
            say(format_args!(
                "Note: {} has a start limit, so systemd may stop restarting the node. To fix this, install xmpp-node@.service of this release, and run `systemctl daemon-reload`\n",
                self.name
            ));
        }

        // This also resets the number of restarts.
        let _ = self.systemctl(&["reset-failed"]);
        self.systemctl(&["enable", "--now"])
    }

    /// Stops the unit now and does not start it at boot.
    pub(crate) fn disable(&self) -> Result<(), Failure> {
        self.systemctl(&["disable", "--now"])
    }

    /// Stops the unit if it keeps failing. It still starts at the next boot.
    pub(crate) fn cancel_restarts(&self) {
        if self.restarts() >= MAX_RESTARTS
            || self.shown("SubState").as_deref() == Some("auto-restart")
        {
            let _ = self.systemctl(&["stop"]);
        }
    }

    fn restarts(&self) -> u32 {
        let restarts = self.shown("NRestarts").and_then(|it| it.parse().ok());
        restarts.unwrap_or(0)
    }

    /// The failure if the unit has failed or keeps failing, with the end of its journal.
    pub(crate) fn failed(&self) -> Option<Failure> {
        match &*self.shown("SubState")? {
            "failed" => {}
            // Between two attempts, the journal ends with the node's error.
            "auto-restart" if self.restarts() >= MAX_RESTARTS => {}
            _ => return None,
        }

        let lines = self.journal(MAX_QUOTED_LINES).unwrap_or_default();
        Some(Failure::refused(
            format!("{} failed: {lines}", self.name),
            format!(
                "correct the problem, then run `xmpp enable`; `journalctl --unit {}` shows the full log",
                word(&self.name)
            ),
        ))
    }

    /// The last lines of the journal, if the user may read it.
    pub(crate) fn journal(&self, lines: u32) -> Option<String> {
        let mut journal = Command::new("journalctl");
        journal.args(["--unit", &self.name, "--no-pager", "--quiet"]);
        said(journal.args(["--output", "cat", "--lines", &lines.to_string()]))
    }

    /// The name of the unit.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    fn systemctl(&self, arguments: &[&str]) -> Result<(), Failure> {
        let ran = Command::new("systemctl")
            .args(arguments)
            .arg(&self.name)
            .stdin(Stdio::null())
            .output();
        let ran = ran.map_err(|error| Failure::Local(format!("systemctl: {error}")))?;
        match ran.status.success() {
            true => Ok(()),
            false => Err(Failure::refused(
                format!(
                    "systemctl {} {}: {}",
                    arguments.join(" "),
                    self.name,
                    String::from_utf8_lossy(&ran.stderr).trim()
                ),
                format!(
                    "run the command as root; see `systemctl status {}` for details",
                    word(&self.name)
                ),
            )),
        }
    }
}

/// The output of a command, if it succeeds.
fn said(command: &mut Command) -> Option<String> {
    let output = command.stdin(Stdio::null()).output().ok()?;
    output
        .status
        .success()
        .then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
