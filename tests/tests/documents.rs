//! Checks the documents: their commands run, their lists are complete, and generated parts are up to date.

mod commands;
mod configuration;
mod doctor;
mod node;
mod openapi;
mod xeps;

use std::path::PathBuf;

use anyhow::{Context as _, Result};

/// The documents with commands to run, in this order. The page of the admin API shows generations of secrets, which
/// need a cluster without removed bridges.
const DOCUMENTS: [&str; 47] = [
    "README.md",
    "docs/demo.md",
    "docs/one-node.md",
    "ARCHITECTURE.md",
    "CONTRIBUTING.md",
    "docs/configuration.md",
    "docs/admin-api.md",
    "docs/callbridge.md",
    "docs/clients.md",
    "docs/by-hand.md",
    "docs/abuse.md",
    "docs/pki.md",
    "docs/doctor.md",
    "docs/logs.md",
    "docs/import.md",
    "docs/support-bundle.md",
    "docs/web.md",
    "docs/delivery.md",
    "docs/disaster.md",
    "docs/kubectl-xmpp.md",
    "docs/metrics.md",
    "docs/operator.md",
    "docs/operator-bridges.md",
    "docs/operator-chat.md",
    "docs/operator-edits.md",
    "docs/operator-clients.md",
    "docs/operator-customizing.md",
    "docs/operator-jitsi.md",
    "docs/operator-maintenance.md",
    "docs/performance.md",
    "docs/scale.md",
    "docs/security.md",
    "docs/upgrade.md",
    "docs/rooms.md",
    "docs/jitsi.md",
    "docs/chat.md",
    "docs/store.md",
    "docs/postgresql.md",
    "docs/pep.md",
    "docs/domains.md",
    "docs/files.md",
    "docs/monitoring.md",
    "docs/limits.md",
    "docs/conditions.md",
    "docs/quick-start.md",
    "docs/tested.md",
    "docs/troubleshooting.md",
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
