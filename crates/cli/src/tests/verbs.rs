//! The standard verbs do what they say, and nothing more.

use super::{node, text, xmpp};
use crate::Output;

#[tokio::test]
async fn callbridge_set_changes_only_the_given_settings() {
    for (options, expected) in [
        ("--shared=false", &["share_bridge"][..]),
        ("--gateway", &["set_gateway"]),
        ("--queue-stanzas 500", &["list_bridges", "limit_bridge"]),
        ("--no-limits --shared", &["limit_bridge", "share_bridge"]),
    ] {
        let (dir, control) = node().await;
        text(&dir, &format!("callbridge set cb1 {options}")).await;
        let asked = super::asked_beside_status(&control);
        let names: Vec<_> = asked
            .iter()
            .map(xmpp_node_api::admin::Request::name)
            .collect();
        assert_eq!(names, expected, "{options}");
    }
}

#[tokio::test]
async fn callbridge_show_prints_one_bridge_with_its_secret_masked() {
    let (dir, _) = node().await;
    let expected = "***\nCallbridge : cb2\nDomain     : example.test\nSecret     : ********\n";
    assert_eq!(text(&dir, "bridge show cb2").await, expected);
    assert!(xmpp(&dir, "bridge show cb3").await.is_err());
}

#[tokio::test]
async fn web_add_never_overwrites_and_web_set_never_adds() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let file = dir.path().join("password");
    std::fs::write(&file, "a long enough password").expect("a writable directory");
    for (verb, succeeds) in [("set", false), ("add", true), ("add", false), ("set", true)] {
        let line = format!("web {verb} ann --password-file {}", file.display());
        assert_eq!(xmpp(&dir, &line).await.is_ok(), succeeds, "{line}");
    }
    text(&dir, "web set ann --role admin").await;
    assert_eq!(text(&dir, "web show ann").await, "admin      ann\n");
}

#[tokio::test]
async fn the_wrong_import_names_the_right_one() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    std::fs::write(dir.path().join("a.xml"), "<server-data/>").expect("a writable directory");
    for (command, file) in [("import", ""), ("import", "a.xml"), ("user import", "")] {
        let line = format!("{command} {}/{file}", dir.path().display());
        let failure = xmpp(&dir, &line).await.expect_err(&line);
        assert!(
            failure.print(Output::Text).contains("`xmpp data import`"),
            "{failure:?}"
        );
    }
}
