//! A backup of each version of the format still opens.

use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::{printed, program};

#[test]
fn a_backup_of_version_1_opens() -> Result<()> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/data/backup-1");
    let mut show = Command::new(program("xmpp")?);
    show.args(["--output", "json", "backup", "show", "xmpp.backup"]);
    show.args(["--identity", "key"]).current_dir(dir);
    let shown: Value = serde_json::from_str(&printed(&mut show)?)?;
    let expected = json!({
        "made": "2026-12-21T10:47:11.971Z",
        "domain": "example.test",
        "level": 1,
        "release": "0.2.0 (dev)",
        "cluster": "demo-b8a79e56",
        "bridges": 5,
        "users": 0,
        "waiting": 1,
    });
    ensure!(shown == expected, "{shown}");
    Ok(())
}
