//! `xmpp status` prints the status of one node.

use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_admin::text;
use xmpp_node_api::admin::{AdminError, ErrorCode};
use xmpp_node_api::status::NodeStatus;

use crate::{Answer, Failure, Output};

pub(super) async fn status(client: &AdminClient, output: Output) -> Result<Answer, Failure> {
    let status = client.status().await?;
    let found = !status.ready.ok || status.ledger.unaccounted != 0;
    let answer = Answer::of(output, &status, || status_text(&status))?;
    Ok(Answer { found, ..answer })
}

/// The status as the command prints it.
pub(super) fn status_text(status: &NodeStatus) -> String {
    let mut text = text::node_status(status) + &floating_rows(status);
    for (label, value) in xmpp_doctor::status::rows(status) {
        text += &format!("{label:<22}: {value}\n");
    }
    text
}

fn floating_rows(status: &NodeStatus) -> String {
    let row = |address| {
        let holders = match status.holders(address) {
            names if names.is_empty() => "no member".to_owned(),
            names => names.join(" and "),
        };
        format!("{:<22}: {address}, held by {holders}\n", "Floating address")
    };
    status.floating_addresses().into_iter().map(row).collect()
}

/// Fails on a node outside a cluster, where an empty result would be misleading.
pub(super) fn require_cluster(status: &NodeStatus) -> Result<(), Failure> {
    if status.cluster_id.is_some() {
        return Ok(());
    }
    let message = format!("{} is not in a cluster yet", status.name);
    let error = AdminError::new(ErrorCode::NotInitialized, message);
    Err(ClientError::Refused(error).into())
}
