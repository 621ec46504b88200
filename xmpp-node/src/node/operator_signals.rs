//! Obeys the files that the operator puts beside a member's configuration. They are keys of the
//! same ConfigMap, so they restart no pod.
//!
//! | File | Effect |
//! |---|---|
//! | [`HOLD_LOGINS`] | The node admits nobody but administrators until the file is gone. |
//! | [`START_TOGETHER`] | The node waits for the other members before it votes, once for each content of the file. |
//!
//! A hold begins only at the start, or while the node is empty, so it never ends a session.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tracing::{info, warn};
use xmpp_base::runtime::{managed, ticks};
use xmpp_base::security::identity::write_atomically;
use xmpp_base::system;
use xmpp_node_api::wire_text::{HOLD_LOGINS, START_TOGETHER};

use super::Node;
use super::settings::Settings;

/// Whether the operator asks this node to hold logins.
pub(super) fn holds_logins(settings: &Settings) -> bool {
    path(settings, HOLD_LOGINS).is_some_and(|path| {
        // One check can miss the file while the kubelet replaces the directory.
        let is_absent = |_| fs::exists(&path).is_ok_and(|exists| !exists);
        !(0..2).all(is_absent)
    })
}

/// The name of the operator's start of all members, unless this node has had a leader since.
pub(super) fn joint_start(settings: &Settings) -> Option<Vec<u8>> {
    let asked = fs::read(path(settings, START_TOGETHER)?).ok()?;
    let completed = fs::read(settings.dir.join(COMPLETED_START)).ok();
    (completed.as_ref() != Some(&asked)).then_some(asked)
}

/// `None` on hosts.
fn path(settings: &Settings, name: &str) -> Option<PathBuf> {
    is_managed().then(|| settings.file.0.with_file_name(name))
}

fn is_managed() -> bool {
    !managed::resource().is_empty()
}

impl Node {
    /// Whether the node holds logins; `None` without an operator.
    pub(super) fn hold_status(&self) -> Option<bool> {
        is_managed().then(|| self.streams.holds_logins())
    }

    /// Follows the request to hold logins, until the node serves with data.
    pub(crate) async fn follow_hold(self: Arc<Self>) {
        let may_change = || self.streams.holds_logins() || self.consensus.members().is_empty();
        while is_managed() && may_change() {
            let settings = Arc::clone(&self.settings);
            if let Ok(holds) = system::spawn_blocking(move || holds_logins(&settings)).await
                && holds != self.streams.holds_logins()
            {
                self.streams.hold.send_replace(holds);
                info!(holds, "the operator has changed the hold on logins");
            }
            ticks::next(CHECK_INTERVAL).await;
        }
    }

    /// Records the end of a joint start. The file may stay for long, for example without a running
    /// operator, and must not delay the restart after a later crash.
    pub(crate) async fn complete_joint_start(self: Arc<Self>) {
        let Some(start) = joint_start(&self.settings) else {
            return;
        };

        // The sender lives as long as this does.
        let _ = self.streams.contact.watch().wait_for(|it| *it).await;

        let dir = self.settings.dir.clone();
        let write = move || write_atomically(&dir, COMPLETED_START, &start);
        if let Ok(Err(error)) = system::spawn_blocking(write).await {
            warn!(%error, "cannot record that the members have started");
        }
    }
}

/// The file in the node's directory with the name of the last joint start that it has completed.
const COMPLETED_START: &str = "joint-start";
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
