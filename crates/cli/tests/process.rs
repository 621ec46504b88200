//! The `xmpp` command as a process: what it prints and how it exits.

use std::process::{Command, Output};

fn xmpp(arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_xmpp"));
    command
        .args(arguments)
        .output()
        .expect("the binary was built")
}

#[test]
fn bad_usage_exits_with_2_and_version_with_0() {
    assert_eq!(xmpp(&["cluster", "explode"]).status.code(), Some(2));
    let output = xmpp(&["--version"]);
    assert_eq!(output.status.code(), Some(0));
    assert!(String::from_utf8_lossy(&output.stdout).contains(env!("CARGO_PKG_VERSION")));
}

#[test]
fn a_node_that_is_not_there_exits_with_3() {
    let output = xmpp(&["--socket", "/nonexistent/admin.sock", "cluster", "status"]);
    assert_eq!(output.status.code(), Some(3));
    assert!(String::from_utf8_lossy(&output.stderr).starts_with("Error: cannot reach the node"));
}

#[test]
fn pages_of_the_manual_have_every_command() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let pages = dir.path().join("man");
    let output = xmpp(&["man", &pages.display().to_string()]);
    assert_eq!(output.status.code(), Some(0));
    for page in [
        "xmpp.1",
        "pki-csr.1",
        "xmpp-cluster-join.1",
        "xmpp-callbridge-add-secret.1",
    ] {
        let text = std::fs::read_to_string(pages.join(page)).expect("the page is there");
        assert!(text.contains(".SH NAME"), "{page}");
    }
}
