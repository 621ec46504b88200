//! The text form of the status of federation.

use xmpp_node_api::status::{FederationStatus, NodeStatus};

/// The links and their queues in one line.
pub fn links_text(status: &FederationStatus) -> String {
    format!(
        "{} connected, {} failing, {} stanzas queued",
        status.connected_links, status.failing_links, status.queue.stanzas
    )
}

/// The rows of `xmpp status`; none without federation.
pub(super) fn rows(status: &NodeStatus) -> Vec<(&'static str, String)> {
    let Some(status) = &status.federation else {
        return Vec::new();
    };
    let names = status
        .names
        .iter()
        .map(|it| format!("{} ({})", it.name, it.mode.name()));
    let mut rows = vec![
        ("Federation", names.collect::<Vec<_>>().join(", ")),
        (
            "Federation links",
            format!(
                "{}, {} incoming streams",
                links_text(status),
                status.incoming_streams
            ),
        ),
    ];
    rows.extend(status.ports.iter().filter_map(|it| {
        Some((
            "Closed port",
            format!("{}: {}", it.address, it.error.as_ref()?),
        ))
    }));
    rows.extend(status.failing.iter().map(|it| {
        let error = it.last_error.as_deref().unwrap_or_default();
        (
            "Failing link",
            format!(
                "{} to {}, {} queued: {error}",
                it.local, it.remote, it.queue.stanzas
            ),
        )
    }));
    rows
}
