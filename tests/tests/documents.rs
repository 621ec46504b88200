//! Checks the documents: their commands run, their lists are complete, and generated parts are up
//! to date.

mod advice;
mod commands;
mod configuration;
mod data;
mod doctor;
mod node;
mod openapi;
mod words;
mod xeps;

use std::path::PathBuf;

use anyhow::{Context as _, Result};

/// The documents with commands to run, in this order. The admin requests name generations of
/// secrets, which need a cluster without removed bridges. The page on older releases reviews rooms,
/// so it follows the page that enables them.
const DOCUMENTS: &[&str] = &[
    "README.md",
    "docs/getting-started/demo.md",
    "docs/getting-started/one-node.md",
    "ARCHITECTURE.md",
    "CONTRIBUTING.md",
    "contributing/releasing.md",
    "tests/README.md",
    "tests/bench/README.md",
    "docs/reference/configuration.md",
    "docs/reference/admin-api.md",
    "tests/tests/documents/admin-requests.md",
    "docs/how-to/callbridge.md",
    "docs/how-to/external-bridge.md",
    "docs/how-to/users.md",
    "docs/how-to/clients.md",
    "docs/getting-started/by-hand.md",
    "docs/how-to/manual-setup.md",
    "docs/how-to/abuse.md",
    "docs/how-to/invitations.md",
    "docs/how-to/rename.md",
    "docs/how-to/pki.md",
    "docs/reference/doctor.md",
    "docs/reference/logs.md",
    "docs/how-to/import.md",
    "docs/how-to/export.md",
    "docs/how-to/import-bridges.md",
    "docs/how-to/support-bundle.md",
    "docs/reference/web.md",
    "docs/concepts/delivery.md",
    "docs/reference/backups.md",
    "docs/reference/kubectl-xmpp.md",
    "docs/reference/metrics.md",
    "docs/getting-started/operator.md",
    "docs/how-to/operator-edits.md",
    "docs/how-to/operator-customizing.md",
    "docs/how-to/maintenance.md",
    "docs/reference/performance.md",
    "docs/concepts/scale.md",
    "docs/concepts/security.md",
    "docs/how-to/rooms.md",
    "docs/how-to/upgrade.md",
    "docs/reference/older-releases.md",
    "docs/how-to/jitsi.md",
    "docs/how-to/chat.md",
    "docs/how-to/store.md",
    "docs/how-to/postgresql.md",
    "docs/reference/pep.md",
    "docs/how-to/domains.md",
    "docs/how-to/files.md",
    "docs/how-to/federation.md",
    "docs/how-to/monitoring.md",
    "docs/how-to/prometheus.md",
    "docs/how-to/gitops.md",
    "docs/reference/limits.md",
    "docs/reference/conditions.md",
    "docs/getting-started/quick-start.md",
    "docs/reference/tested.md",
    "docs/how-to/troubleshooting.md",
];

/// The root of the tree.
fn root() -> PathBuf {
    PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
}

/// The text of a file of the tree.
fn read(path: &str) -> Result<String> {
    std::fs::read_to_string(root().join(path)).with_context(|| path.to_owned())
}

/// The fenced blocks of a document whose first line is "```" and exactly these words.
fn blocks(document: &str, words: &str) -> Vec<String> {
    let all = fenced(document).into_iter();
    all.filter_map(|(found, block)| (found == words).then_some(block))
        .collect()
}

/// All fenced blocks of a document, each with the words of its first line.
fn fenced(document: &str) -> Vec<(&str, String)> {
    let (mut found, mut open) = (Vec::new(), None::<(&str, String)>);
    for line in document.lines() {
        match (&mut open, line.strip_prefix("```")) {
            (Some(_), Some(_)) => found.extend(open.take()),
            (Some((_, block)), None) => {
                block.push_str(line);
                block.push('\n');
            }
            (None, Some(words)) => open = Some((words, String::new())),
            (None, None) => (),
        }
    }
    found
}
