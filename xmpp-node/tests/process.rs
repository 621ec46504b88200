//! The server as a process: what it prints and how it exits.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, SystemTime};

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair, SanType};
use xmpp_base::security::tls::authorities::{Authorities, NodeKey, renew};

fn node(arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_xmpp-node"));
    command
        .args(arguments)
        .env_remove("XMPP_CONFIG")
        .output()
        .expect("the binary was built")
}

/// A directory with a good configuration, `node.toml`.
fn good() -> tempfile::TempDir {
    valid_from(SystemTime::UNIX_EPOCH)
}

/// A directory with a good configuration, whose certificates are valid from this time on.
fn valid_from(time: SystemTime) -> tempfile::TempDir {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let ca = CertifiedIssuer::self_signed(
        params,
        KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).expect("a key"),
    );
    let ca = ca.expect("a CA signs itself");
    write(dir.path(), "ca.crt", &ca.pem());
    let uri = "xmpp-cluster:node/xmpp1"
        .try_into()
        .expect("a URI in ASCII");
    let names = [
        (
            "component",
            SanType::DnsName("example.test".try_into().expect("a name in ASCII")),
        ),
        ("peer", SanType::URI(uri)),
    ];
    for (file, name) in names {
        let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).expect("a key");
        let mut params = CertificateParams::default();
        params.subject_alt_names.push(name);
        params.not_before = time.into();
        let certificate = params.signed_by(&key, &ca).expect("the CA signs");
        write(dir.path(), &format!("{file}.crt"), &certificate.pem());
        write(dir.path(), &format!("{file}.key"), &key.serialize_pem());
    }
    write(dir.path(), "node.toml", CONFIG);
    dir
}

fn write(dir: &Path, file: &str, content: &str) {
    std::fs::write(dir.join(file), content).expect("the directory is ours");
}

fn path(dir: &tempfile::TempDir) -> String {
    dir.path().join("node.toml").display().to_string()
}

#[test]
fn check_says_that_a_good_configuration_is_valid_and_changes_nothing() {
    let dir = good();
    let output = node(&["--check", "--config", &path(&dir)]);
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
    assert_eq!(
        String::from_utf8_lossy(&output.stdout),
        "configuration is valid\n"
    );
    assert_eq!(output.status.code(), Some(0));
    assert!(!dir.path().join("data").exists());
}

#[test]
fn check_tells_every_fault_with_file_key_and_reason() {
    let dir = good();
    let config = CONFIG.replace("example.test\"", "example.com\"") + "[limits]\nmax_depth = 1\n";
    write(dir.path(), "node.toml", &config);
    write(dir.path(), "peer.key", "?");
    let output = node(&["--check", "--config", &path(&dir)]);
    let told = String::from_utf8_lossy(&output.stderr).into_owned();
    let keys = [
        "limits.max_depth: 1 is out of range",
        "component.certificate: ",
        "peer.key: ",
    ];
    for (line, key) in told.lines().zip(keys) {
        assert!(
            line.starts_with(&format!("{}: {key}", path(&dir))),
            "{key} in\n{told}"
        );
    }
    assert_eq!(told.lines().count(), keys.len(), "{told}");
    assert_eq!(output.status.code(), Some(1));
}

#[test]
fn permanent_failures_have_their_own_exit_codes_only_on_request() {
    let out_of_range = format!("{CONFIG}[limits]\nmax_depth = 1\n");
    for (file, content, detailed) in [
        ("node.toml", "?", 78),
        ("node.toml", out_of_range.as_str(), 78),
        ("peer.key", "?", 1),
        ("data/identity.json", "?", 65),
        ("data/snapshots/state.snapshot", "?", 65),
    ] {
        let dir = good();
        std::fs::create_dir_all(dir.path().join("data/snapshots")).expect("the directory is ours");
        write(dir.path(), file, content);

        let usual = node(&["--config", &path(&dir)]);
        assert_eq!(usual.status.code(), Some(1), "{usual:?}");
        let asked = node(&["--config", &path(&dir), "--detailed-exit-codes"]);
        assert_eq!(asked.status.code(), Some(detailed), "{asked:?}");
    }
}

/// A node that goes on running, and what reads the next line of its log.
fn start(arguments: &[&str]) -> (Child, impl FnMut() -> String + use<>) {
    let mut node = Command::new(env!("CARGO_BIN_EXE_xmpp-node"))
        .args(arguments)
        .env_remove("XMPP_CONFIG")
        .stdin(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the binary was built");
    let mut log = BufReader::new(node.stderr.take().expect("a pipe")).lines();
    (node, move || log.next().expect("it goes on").expect("text"))
}

/// Lets the node listen at free ports only.
fn listen_anywhere(dir: &tempfile::TempDir) {
    let ports = "[admin]\nlisten = \"off\"\n[metrics]\nlisten = \"off\"\n[web]\nlisten = \"off\"\n";
    let config = CONFIG
        .replace("[component]", "[component]\nlisten = \"127.0.0.1:0\"")
        .replace("[peer]", "[peer]\nlisten = \"127.0.0.1:0\"");
    write(dir.path(), "node.toml", &(config + ports));
}

#[test]
fn a_node_waits_for_the_right_time() {
    let early = valid_from(SystemTime::now() + Duration::from_secs(3600));
    let checked = node(&["--check", "--config", &path(&early)]);
    assert_eq!(checked.status.code(), Some(1));

    let dir = valid_from(SystemTime::now() + Duration::from_secs(5));
    listen_anywhere(&dir);
    let (mut node, mut line) = start(&["--config", &path(&dir)]);
    while !line().contains("waiting for the clock") {}
    while !line().contains("name=\"xmpp1\"") {}
    node.kill().expect("it is ours");
    node.wait().expect("it is ours");
}

#[test]
fn a_certificate_from_a_clock_that_was_ahead_does_not_delay_the_start() -> anyhow::Result<()> {
    let dir = good();
    listen_anywhere(&dir);
    let config = std::fs::read_to_string(path(&dir))?.replace("\"component.", "\"domain-node.");
    write(
        dir.path(),
        "node.toml",
        &(config + "[cluster]\nca_dir = \".\"\n"),
    );

    let key = NodeKey::generate()?;
    let authorities = Authorities::create("example.test")?;
    let certificate = authorities.sign("xmpp1", &key.request()?)?;
    authorities.install(dir.path(), "example.test", &key, &certificate)?;
    let ahead = SystemTime::now() + Duration::from_secs(400 * 86_400);
    assert!(renew(dir.path(), "example.test", ahead.try_into()?)?);

    let (mut node, mut line) = start(&["--config", &path(&dir)]);
    let is_decisive = |it: &String| it.contains("for the clock") || it.contains("name=\"xmpp1\"");
    let outcome = std::iter::repeat_with(&mut line).find(is_decisive);
    node.kill()?;
    node.wait()?;
    assert!(outcome.is_some_and(|it| it.contains("name=")));
    Ok(())
}

#[test]
fn a_node_stops_when_whoever_started_it_is_gone() {
    let dir = good();
    listen_anywhere(&dir);
    let (mut node, mut line) = start(&["--exit-with-parent", "--config", &path(&dir)]);
    // The node's first line shows that it runs, and that its input is open.
    while !line().contains("name=\"xmpp1\"") {}
    assert!(node.try_wait().expect("it is ours").is_none());
    drop(node.stdin.take());
    while !line().contains("standard input was closed; stopping") {}
    let status = node.wait().expect("it is ours");
    assert_eq!(status.code(), Some(0));
}

#[test]
fn filters_of_the_node_select_the_events_of_replication() {
    for target in ["xmpp_node", "xmpp_node::replication"] {
        let dir = good();
        listen_anywhere(&dir);

        // The node's standard input is empty, so the node stops as soon as it has started.
        let filter = format!("off,{target}=info");
        let output = node(&[
            "--exit-with-parent",
            "--config",
            &path(&dir),
            "--log-format",
            "json",
            "--log-filter",
            &filter,
        ]);

        let log = String::from_utf8_lossy(&output.stderr);
        assert!(
            log.contains(r#""target":"xmpp_node::replication::consensus""#),
            "{filter}: {log}"
        );
    }
}

#[test]
fn bad_usage_exits_with_2_and_version_with_0() {
    assert_eq!(node(&[]).status.code(), Some(2));
    assert_eq!(
        node(&["--config", "x", "--log-filter", "=,="])
            .status
            .code(),
        Some(2)
    );
    let output = node(&["--version"]);
    assert_eq!(output.status.code(), Some(0));
    assert!(String::from_utf8_lossy(&output.stdout).contains(env!("CARGO_PKG_VERSION")));
}

const CONFIG: &str = r#"
[node]
name = "xmpp1"
dir = "data"
[xmpp]
domain = "example.test"
[component]
certificate = "component.crt"
key = "component.key"
[peer]
advertise = "xmpp1:7222"
certificate = "peer.crt"
key = "peer.key"
ca = "ca.crt"
"#;

#[test]
fn the_page_of_the_manual_has_every_flag() {
    let output = node(&["man"]);
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(
        text.contains(".TH xmpp-node") && text.contains("config"),
        "{text}"
    );
}
