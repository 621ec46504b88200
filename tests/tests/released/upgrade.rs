//! A cluster goes from release 0.1.0 to this one and back, node by node, while its bridges talk.

use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;
use xmpp_demo::site;

/// The demo exits with 1 if a message is lost, doubled or out of order, or if the nodes' ledgers
/// disagree with the bridges' books.
#[test]
#[ignore = "needs the programs of earlier releases: make test-all"]
fn a_cluster_is_upgraded_and_downgraded_under_traffic_without_loss() -> Result<()> {
    let output = Command::new(super::program("xmpp")?)
        .args(["demo", "--rate", "1000", "--every", "1s", "-o", "json"])
        .args(["--port-offset", &site::free_offset(3)?.to_string()])
        .arg("--upgrade-from")
        .arg(super::programs_of("751e93e")?)
        .output()?;
    let told = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{told}");
    let report: Value = serde_json::from_slice(&output.stdout).context("a report")?;
    ensure!(report["faults"] == 9, "three nodes, three times: {report}");
    ensure!(report["sent"].as_u64() > Some(5_000), "{report}");
    Ok(())
}
