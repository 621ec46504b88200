//! Refuses an option that the cluster's level does not have yet.
//!
//! The node would not name the option, and a command of several
//! requests would stop halfway.

use xmpp_admin::connection::AdminClient;
use xmpp_rules::Level;

use crate::Failure;

pub(crate) async fn require(
    client: &AdminClient,
    option: &str,
    needed: Level,
) -> Result<(), Failure> {
    let status = client.status().await?;
    let level = Level(status.level.unwrap_or_default().current);
    // A node without a cluster refuses the request itself, with a better reason.
    if level >= needed || status.cluster_id.is_none() {
        return Ok(());
    }

    Err(Failure::refused(
        format!(
            "{option} requires cluster feature level {needed}, but the cluster is at level {level}"
        ),
        "once all members are upgraded, run `xmpp cluster level raise`",
    ))
}
