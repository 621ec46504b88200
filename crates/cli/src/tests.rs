//! Commands against a node that answers in a known way: their text, their JSON, their exit codes.

mod health;
mod verbs;
mod watchdog;

use std::sync::Arc;

use clap::CommandFactory as _;
use tempfile::TempDir;
use tokio_util::sync::CancellationToken;
use xmpp_node_api::admin::Request;
use xmpp_node_api::status::{Attachment, ConnectionStatus, NodeRole};
use xmpp_node_api::time::Timestamp;

use super::*;
use xmpp_admin::text;
use xmpp_node::admin::test_control::{TestControl, status};
use xmpp_node::admin::{listen, serve_socket};

/// A node's state directory with a live socket in it.
pub(crate) async fn node() -> (TempDir, Arc<TestControl>) {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let listener = listen::socket(&dir.path().join("admin.sock"))
        .await
        .expect("a free path");
    let control = Arc::new(TestControl::default());
    tokio::spawn(serve_socket(
        listener,
        control.clone(),
        CancellationToken::new(),
    ));
    (dir, control)
}

pub(crate) async fn xmpp(dir: &TempDir, line: &str) -> Result<Answer, Failure> {
    let node = dir.path().to_str().expect("a path in UTF-8");
    let words = ["xmpp", "--node", node].into_iter().chain(line.split(' '));
    Cli::try_parse_from(words)
        .expect("the command exists")
        .execute()
        .await
}

/// Every command also asks for the status, which has the node's release.
pub(crate) fn asked_beside_status(control: &TestControl) -> Vec<Request> {
    let mut asked = control.asked.lock().clone();
    asked.retain(|it| *it != Request::Status {});
    asked
}

pub(crate) async fn text(dir: &TempDir, line: &str) -> String {
    xmpp(dir, line).await.expect("the node answers").text
}

#[tokio::test]
async fn cluster_status_has_the_seeds_shape_to_the_letter() {
    let (dir, _) = node().await;
    let seed = "\
State: FOLLOWER
List of peers
198.51.100.30:5222 (Leader)
198.51.100.31:5222
198.51.100.32:5222
Last state change: 2020-Jan-01 00:07:58
Key file           : cluster.key
Certificate file   : cluster.cer
Trust bundle       : cluster.cer
";
    let answer = xmpp(&dir, "cluster status")
        .await
        .expect("the node answers");
    assert_eq!(answer.text, seed);
    assert!(!answer.found);
}

#[test]
fn the_node_itself_may_bear_the_mark_and_is_last() {
    let mut status = status();
    status.role = NodeRole::Leader;
    status.leader = status.leader.map(|leader| xmpp_node_api::status::Leader {
        id: status.id,
        ..leader
    });
    let text = text::cluster_status(&status);
    assert!(text.starts_with("State: LEADER\n"), "{text}");
    assert!(
        text.contains("198.51.100.30:5222\n198.51.100.31:5222\n198.51.100.32:5222 (Leader)\n"),
        "{text}"
    );
}

#[test]
fn a_failed_cluster_says_who_is_missing_since_when() {
    let mut status = status();
    status.leader = None;
    status.votes_seen = 1;
    for (peer, later) in status.peers.iter_mut().zip([0, 60_000]) {
        peer.reachable = false;
        peer.since = Timestamp::from_unix_ms(peer.since.unix_ms() + later);
    }
    let text = text::cluster_status(&status);
    assert!(!text.contains("(Leader)"), "{text}");
    // The second one took the quorum with it.
    let end = format!(
        "\
Leader             : none, FOLLOWER since 2020-Jan-01 00:07:58
Quorum             : lost, 1 of 2 required votes available, since 2020-Jan-01 00:08:58
Unreachable        : xmpp1 (voter) at {} since 2020-Jan-01 00:07:58
Unreachable        : xmpp2 (voter) at {} since 2020-Jan-01 00:08:58
",
        status.peers[0].address, status.peers[1].address
    );
    assert!(text.ends_with(&end), "{text}");
    // The status also names the members that are reachable.
    status.peers[0].reachable = true;
    status.votes_needed = 3;
    status.votes_seen = 2;
    let text = text::cluster_status(&status);
    assert!(
        text.contains("Reachable          : xmpp1 (voter)"),
        "{text}"
    );
}

#[test]
fn a_node_without_a_cluster_has_lost_nothing() {
    let mut status = status();
    status.role = NodeRole::Uninitialized;
    status.leader = None;
    status.peers.clear();
    (status.votes_needed, status.votes_seen) = (1, 0);
    let text = text::cluster_status(&status);
    assert!(
        !text.contains("Quorum") && !text.contains("Leader"),
        "{text}"
    );
}

#[tokio::test]
async fn callbridge_list_has_the_seeds_shape_and_masks_secrets_unless_asked() {
    let (dir, _) = node().await;
    let block = |name: &str, secret: &str| {
        format!("***\nCallbridge : {name}\nDomain     : example.test\nSecret     : {secret}\n")
    };
    let masked = block("cb1", "********") + &block("cb2", "********");
    assert_eq!(text(&dir, "callbridge list").await, masked);
    let secret = "DummySecretNumber01";
    let revealed = block("cb1", secret) + &block("cb2", secret);
    assert_eq!(text(&dir, "callbridge list --reveal").await, revealed);
    assert_eq!(text(&dir, "callbridge add cb1").await, block("cb1", secret));
    assert_eq!(
        text(&dir, "callbridge rotate cb1").await,
        block("cb1", secret)
    );
}

#[tokio::test]
async fn a_secret_comes_from_a_file_and_not_with_its_newline() {
    let (dir, control) = node().await;
    let file = dir.path().join("secret");
    std::fs::write(&file, "s3cr3t\n").expect("the directory is ours");
    let line = format!("callbridge add cb1 --secret-file {}", file.display());
    assert!(text(&dir, &line).await.contains("Secret     : s3cr3t\n"));
    std::fs::write(&file, "\n").expect("the directory is ours");
    let failure = xmpp(&dir, &line).await.expect_err("no secret");
    assert_eq!(failure.exit_code(), 2);
    assert_eq!(asked_beside_status(&control).len(), 1);
}

#[tokio::test]
async fn each_command_sends_its_request() {
    let (dir, control) = node().await;
    for line in [
        "cluster initialize --id c1",
        "cluster remove",
        "cluster remove xmpp2",
        "callbridge add cb1",
        "callbridge add cb1 --shared",
        "callbridge share cb1 --off",
        "callbridge remove cb1",
        "reload",
        "status",
    ] {
        assert!(
            !xmpp(&dir, line).await.expect("the node answers").found,
            "{line}"
        );
    }
    let asked = asked_beside_status(&control);
    let names = asked.iter().map(Request::name).collect::<Vec<_>>();
    let expected = [
        "initialize",
        "remove_member",
        "remove_member",
        "put_bridge",
        "put_bridge",
        "share_bridge",
        "share_bridge",
        "remove_bridge",
        "reload",
    ];
    assert_eq!(names, expected);
    let member = xmpp_node_api::admin::Member::Name("xmpp3".to_owned());
    assert_eq!(
        asked[1],
        Request::RemoveMember { member },
        "without a name it is the node itself"
    );
    let shares = asked.iter().filter_map(|request| match request {
        Request::ShareBridge { shared, .. } => Some(*shared),
        _ => None,
    });
    assert_eq!(shares.collect::<Vec<_>>(), [true, false]);
}

#[tokio::test]
async fn json_is_that_of_the_admin_api() {
    let (dir, _) = node().await;
    let printed = text(&dir, "-o json cluster status").await;
    let read: xmpp_node_api::status::NodeStatus = serde_json::from_str(&printed).expect("a status");
    assert_eq!(read, status());
    assert_eq!(text(&dir, "reload -o json").await, "{}\n");
}

#[tokio::test]
async fn the_exit_code_tells_a_refusal_from_bad_usage_and_from_silence() {
    let (dir, _) = node().await;
    let refused = xmpp(&dir, "cluster transfer-leader --to xmpp2")
        .await
        .expect_err("it does not lead");
    assert_eq!(refused.exit_code(), 1);
    assert_eq!(
        refused.print(Output::Text),
        "Error: this node is not the leader; the leader is xmpp1\nFix: ask xmpp1\n"
    );
    assert!(
        refused
            .print(Output::Json)
            .contains(r#""code": "not_leader""#)
    );
    let retired = xmpp(&dir, "callbridge retire cb1")
        .await
        .expect_err("it has one secret");
    assert_eq!(retired.exit_code(), 1);

    let usage = Cli::try_parse_from(["xmpp", "--admin", "localhost", "status"]).expect("it parses");
    let usage = usage.execute().await.expect_err("no certificate");
    assert_eq!(usage.exit_code(), 2);
    let both = Cli::try_parse_from(["xmpp", "--admin", "a", "--node", "b", "status"]);
    assert_eq!(both.expect_err("one of the two").exit_code(), 2);

    let nobody = tempfile::tempdir().expect("a temporary directory");
    let silent = xmpp(&nobody, "status").await.expect_err("nobody listens");
    assert_eq!(silent.exit_code(), 3);
    assert!(
        silent
            .print(Output::Text)
            .starts_with("Error: cannot reach the node: ")
    );
}

#[tokio::test]
async fn completions_need_no_node() {
    let nobody = tempfile::tempdir().expect("a temporary directory");
    assert!(
        text(&nobody, "completions bash")
            .await
            .contains("callbridge")
    );
}

#[test]
fn the_command_line_is_consistent() {
    Cli::command().debug_assert();
}

#[test]
fn connections_of_a_shared_bridge_are_told_with_their_nodes() {
    let mut status = status();
    let bridge = &mut status.bridges[0];
    bridge.shared = true;
    let at = |node: &str| ConnectionStatus {
        attached: bridge.attached.clone().map(|at| Attachment {
            node: node.to_owned(),
            ..at
        }),
        queue: bridge.queue,
        unconfirmed: false,
    };
    let lost = ConnectionStatus {
        attached: None,
        ..at("")
    };
    bridge.connections = vec![at("xmpp2"), lost, at("xmpp1")];
    let text = text::node_status(&status);
    let line = "cb1.example.test, shared by 2 connections at xmpp2, xmpp1 (1 disconnected, resumable), 2 queued";
    assert!(text.contains(line), "{text}");
}

#[test]
fn one_nodes_status_is_told_for_people() {
    let text = text::node_status(&status());
    for line in [
        "Node                  : xmpp3 (0000000000000003)",
        "Uptime                : 1 day, 2 hours",
        "State                 : FOLLOWER, term 4, led by xmpp1",
        "Votes                 : 3 voters reachable, 2 required",
        "Unaccounted           : 0",
        "Callbridge            : cb1.example.test, attached to xmpp2 since 2020-Jan-01 00:07:58, 2 queued",
    ] {
        assert!(text.lines().any(|found| found == line), "{line} in\n{text}");
    }
}

/// What `xmpp import` makes of a text, which it asks no node for.
async fn imported(text: &str, options: &[&str]) -> Result<String, String> {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let file = dir.path().join("pasted");
    std::fs::write(&file, text).expect("the directory is ours");
    let words = ["xmpp", "import"]
        .into_iter()
        .chain(options.iter().copied());
    let words = words.map(Into::into).chain([file.into_os_string()]);
    let cli = Cli::try_parse_from(words).map_err(|error| error.to_string())?;
    match cli.execute().await {
        Ok(answer) => Ok(answer.text),
        Err(failure) => {
            assert_eq!(failure.exit_code(), 2);
            Err(failure.print(Output::Text))
        }
    }
}

#[tokio::test]
async fn what_a_former_system_printed_becomes_a_manifest_or_commands() {
    let list =
        "***\nCallbridge : cb1\nDomain     : example.test\nSecret     : DummySecretNumber01\n";
    let manifest = imported(list, &["--name", "conf"]).await.expect("good");
    assert!(
        manifest.contains("  name: \"conf-imported-cb1\"\n"),
        "{manifest}"
    );
    let script = imported(list, &["--to", "commands"]).await.expect("good");
    assert!(
        script.contains("callbridge add cb1 --secret-file -"),
        "{script}"
    );
    let other = format!("{list}Secret : another-one\n");
    let refused = imported(&other, &[]).await.expect_err("two secrets");
    assert!(
        refused.contains("bridge cb1: ") && !refused.contains("another-one"),
        "{refused}"
    );
    for bad in [["--name", "a.b"], ["--rename", "cb1"]] {
        assert!(imported(list, &bad).await.is_err(), "{bad:?}");
    }
    let renamed = imported(list, &["--rename", "cb1=cb9"])
        .await
        .expect("good");
    assert!(renamed.contains("- name: \"cb9\""), "{renamed}");
}

#[tokio::test]
async fn what_a_person_should_know_of_an_import_is_something_found() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let bridge = |name: &str, secret: &str| {
        format!("Callbridge : {name}\nDomain : a.test\nSecret : {secret}\n")
    };
    for (text, found) in [
        (bridge("cb1", "one") + &bridge("cb2", "two"), false),
        // One of them was most likely pasted to the wrong bridge.
        (bridge("cb1", "one") + &bridge("cb2", "one"), true),
        (bridge("cb1", "********"), true),
    ] {
        std::fs::write(dir.path().join("pasted"), &text).expect("the directory is ours");
        let line = format!("import {}/pasted", dir.path().display());
        let answer = xmpp(&dir, &line).await.expect("it is understood");
        assert_eq!(answer.found, found, "{text}");
        assert!(answer.text.contains("kind: XmppCluster"), "{text}");
    }
}

#[tokio::test]
async fn an_import_is_written_for_its_owner_alone_and_over_nothing() {
    use std::os::unix::fs::PermissionsExt as _;

    let dir = tempfile::tempdir().expect("a temporary directory");
    let file = dir.path().join("manifest.yaml");
    let name = file.to_str().expect("a path in UTF-8");
    let list = "Callbridge : cb1\nDomain : a.test\nSecret : s3cr3t\n";
    assert_eq!(imported(list, &["--file", name]).await, Ok(String::new()));
    let mode = std::fs::metadata(&file)
        .expect("it is there")
        .permissions()
        .mode();
    assert_eq!(mode & 0o777, 0o600);
    assert!(
        imported(list, &["--file", name]).await.is_err(),
        "it is there already"
    );
}

#[tokio::test]
async fn a_malformed_url_is_refused_before_a_node_exists() {
    let dir = TempDir::new().expect("a directory");
    let env = tempfile::NamedTempFile::new().expect("a file");
    let variables = "JICOFO_AUTH_PASSWORD=one\nJVB_AUTH_PASSWORD=two\nENABLE_AUTH=1\nAUTH_TYPE=jwt\n\
                     JWT_APP_ID=app\nJWT_ASAP_KEYSERVER=https://a.test:84433\n";
    std::fs::write(&env, variables).expect("it is ours");

    for line in [
        "init example.test --listen 127.0.0.2 --name n1 --acme=https://127.0.1/a --accept-terms",
        &format!("jitsi setup --dry-run --env {}", env.path().display()),
    ] {
        let failure = xmpp(&dir, line).await.expect_err(line);
        assert!(
            matches!(&failure, Failure::Usage(text) if text.contains("in the URL is invalid")),
            "{failure:?}"
        );
    }
    assert_eq!(dir.path().read_dir().expect("it exists").count(), 0);
}
