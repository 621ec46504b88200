//! `scripts/test-rust` and `scripts/test-report`, with tests that hang, fail, or pass only at the second try.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use serde_json::json;

const TESTS: &str = r#"
mod cluster {
    struct Stuck;
    impl Drop for Stuck {
        fn drop(&mut self) { std::thread::sleep(std::time::Duration::from_secs(600)) }
    }
    #[test]
    fn hangs_in_its_clean_up() {
        use std::os::unix::process::CommandExt;
        let _stuck = Stuck;
        let daemon = ["-c", "sleep 600 & printf $! >daemon"];
        std::process::Command::new("sh").args(daemon).process_group(0).status().unwrap();
    }
    #[test]
    fn is_broken() { panic!("always") }
    #[test]
    fn is_flaky() { assert!(std::fs::create_dir("tried").is_err(), "at first") }
    #[test]
    #[ignore = "too slow"]
    fn is_ignored() {}
    #[test]
    fn passes() {}
}
"#;

#[test]
fn a_test_that_hangs_is_killed_with_its_processes_and_the_table_names_it() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let at = |name: &str| dir.path().join(name);
    fs::write(at("sample.rs"), TESTS)?;
    fs::write(at("Cargo.toml"), r#"name = "xmpp-tests""#)?;
    let mut rustc = Command::new("rustc");
    rustc.args(["--edition=2024", "--test", "--out-dir"]);
    ensure!(rustc.args([at(""), at("sample.rs")]).status()?.success());
    let artifact = json!({"executable": at("sample"), "manifest_path": at("Cargo.toml"), "profile": {"test": true}});
    fs::write(at("artifacts"), artifact.to_string())?;
    fs::write(at("steps"), "clusters 1 0\ncrashed 9 0\n")?;

    let script = "\"$0/test-rust\" clusters artifacts clusters.xml || \"$0/test-report\" .";
    let ran = Command::new("sh")
        .args([
            "-c",
            script,
            concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts"),
        ])
        .envs([
            ("XMPP_TEST_TIMEOUT", "5"),
            ("XMPP_TEST_JOBS", "1"),
            ("XMPP_TEST_FILTER", ""),
            ("CI", ""),
        ])
        .current_dir(&dir)
        .output()?;
    ensure!(!ran.status.success(), "{ran:?}");
    let table = String::from_utf8_lossy(&ran.stdout).replace("xmpp-tests::cluster::", "");
    for part in [
        "Not run:\n  is_ignored: too slow",
        "Second try:\n  is_flaky: at first",
        "Failed:\n  hangs_in_its_clean_up: timeout after",
        "  is_broken: always\n  crashed: exit code 9",
        "\n2 passed, 3 failed\n",
    ] {
        ensure!(table.contains(part), "{part}: {ran:?}");
    }
    let daemon = fs::read_to_string(at("daemon"))?;
    ensure!(!Path::new("/proc").join(daemon).exists());
    Ok(())
}
