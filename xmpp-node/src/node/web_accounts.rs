//! Applies the cluster's changes of web accounts to this node's password file.
//!
//! Each change is written once, so a later edit of the file stays in force on this node until the
//! cluster next changes that account. That lets an administrator in without a quorum. [`APPLIED`]
//! records how far the file is. Later changes override the file in memory, so they take effect at
//! once, also if the file is read-only or the disk is full.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use secrecy::ExposeSecret as _;
use tracing::warn;
use xmpp_admin_pages::passwords::{self, Account, Change};
use xmpp_base::runtime::ticks;
use xmpp_base::system;
use xmpp_core::modules::web_accounts::{Record, records};
use xmpp_files::private::write_private;

use crate::node::Node;

impl Node {
    /// The cluster's current version of the accounts, and its changes after version `after`. An
    /// account that cannot be unsealed is refused.
    pub(crate) fn web_account_changes(&self, after: u64) -> (u64, Vec<Change>) {
        let key = self.streams.sealing.load_full();
        let router = self.streams.applied.router();
        let open = |record: &Record| {
            let line = key.as_ref()?.open(LABEL, record.sealed.as_ref()?).ok()?;
            Account::parse(str::from_utf8(line.expose_secret()).ok()?)
        };
        let records = records(&router);
        let newer = records.by_name.iter().filter(|(_, it)| it.version > after);
        (
            records.version,
            newer.map(|(name, it)| (name.clone(), open(it))).collect(),
        )
    }

    /// The changes that the file lacks.
    pub(crate) fn unwritten_web_accounts(&self) -> Vec<Change> {
        let written = self.settings.web.as_ref().map_or(0, |web| {
            applied(&self.settings.dir, &self.owner_of(&web.passwords))
        });
        self.web_account_changes(written).1
    }

    /// Writes those changes. After a failure, the next change or start tries again.
    pub(crate) async fn write_web_accounts(&self) {
        let Some(file) = self.settings.web.as_ref().map(|it| it.passwords.clone()) else {
            return;
        };
        let dir = self.settings.dir.clone();
        let owner = self.owner_of(&file);
        let (version, changes) = self.web_account_changes(applied(&dir, &owner));
        if changes.is_empty() || self.streams.sealing.load().is_none() {
            return;
        }
        let written = system::spawn_blocking(move || {
            let _guard = WRITER.lock();
            if applied(&dir, &owner) >= version {
                return Ok(());
            }
            write(&file, changes)?;
            write_private(&dir.join(APPLIED), format!("{owner}{version}\n").as_bytes())
        });
        if let Ok(Err(error)) = written.await {
            warn!(%error, "the cluster's web accounts are active, but cannot be written to web.passwords");
        }
    }

    /// Writes the changes that are made through other members. Never ends.
    pub(crate) async fn follow_web_accounts(self: Arc<Self>) {
        let mut seen = 0;
        loop {
            let version = records(&self.streams.applied.router()).version;
            if std::mem::replace(&mut seen, version) != version {
                self.write_web_accounts().await;
            }
            ticks::next(CHECK_INTERVAL).await;
        }
    }

    /// What a recorded version is valid for. A node gets a new id whenever its state can go back.
    fn owner_of(&self, file: &Path) -> String {
        format!("{:016x}\n{}\n", self.consensus.local.id, file.display())
    }
}

fn applied(dir: &Path, owner: &str) -> u64 {
    let text = std::fs::read_to_string(dir.join(APPLIED)).unwrap_or_default();
    text.strip_prefix(owner)
        .and_then(|it| it.trim().parse().ok())
        .unwrap_or(0)
}

fn write(file: &Path, mut changes: Vec<Change>) -> io::Result<()> {
    // Removals make space in a full file.
    changes.sort_by_key(|(_, account)| account.is_some());
    for (name, account) in changes {
        let done = match account {
            Some(account) => account.write(file),
            None if file.exists() => passwords::remove(file, &name).map(drop),
            None => Ok(()),
        };
        done.map_err(io::Error::other)?;
    }
    // The new file must be on disk before the version is.
    let dir = file.parent().filter(|it| it.exists());
    dir.map_or(Ok(()), |it| std::fs::File::open(it)?.sync_all())
}

/// The label under which accounts are sealed.
pub(crate) const LABEL: &str = "web account";
/// The file in the node's directory with the last version that was written.
const APPLIED: &str = "web-accounts-applied";
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// All writers of a process use the same temporary file.
static WRITER: Mutex<()> = Mutex::new(());
