//! A cluster whose members run a released build and this one: they apply alike, the level rises only when all are upgraded,
//! and then no released node can join.
//!
//! The variable `XMPP_RELEASES` names a folder with the static programs of each release, such as `751e93e/xmpp-node`.
//! Without it the test is skipped. All sockets are on loopback.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::{Context as _, Result, bail, ensure};
use serde_json::Value;
use tempfile::TempDir;
use xmpp_core::router::Level;
use xmpp_operator::release::Release;

use crate::node::soon;
use crate::{printed, program};

/// A CA, and a certificate for each node.
const CERTIFICATES: &str = r#"
ec='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc'
openssl req -x509 $ec -subj '/CN=CA of example.test' -keyout ca.key -out ca.crt
for node in xmpp1 xmpp2 xmpp3 xmpp4; do
    mkdir $node
    openssl req -x509 $ec -CA ca.crt -CAkey ca.key -subj /CN=$node -addext basicConstraints=CA:FALSE \
        -addext "subjectAltName=DNS:example.test,URI:xmpp-cluster:node/$node" -keyout $node/own.key -out $node/own.crt
done
"#;

/// Otherwise the operator would refuse this release for the clusters that it has made.
#[test]
fn the_operator_knows_the_highest_level_of_this_release() {
    let known = Release::of_version(env!("CARGO_PKG_VERSION")).and_then(Release::most_level);
    assert_eq!(known, Some(Level::NEWEST.0.into()));
}

#[test]
fn members_of_two_releases_decide_alike_until_all_are_upgraded() -> Result<()> {
    let Some(releases) = std::env::var_os("XMPP_RELEASES") else {
        println!("skipped: XMPP_RELEASES names no folder with the programs of former releases");
        return Ok(());
    };
    let old = Path::new(&releases).join("751e93e");
    let new = program("xmpp-node")?;
    let new = new.parent().context("a folder")?;
    let site = Site::new()?;

    // A released node is the first member, so the cluster has level 0. It takes in a node of this build.
    let mut first = site.start(1, &old)?;
    soon(|| first.ask("cluster initialize --id mixed"))?;
    let mut second = site.start(2, new)?;
    second.join(&first)?;
    let mut third = site.start(3, &old)?;
    third.join(&first)?;
    site.alike(&[&first, &second, &third], 0)?;
    site.traffic(&first, &second, "cb1")?;
    site.alike(&[&first, &second, &third], 0)?;

    // A node of this build leads, and would raise the level by itself.
    soon(|| {
        first.ask("cluster transfer-leader --to xmpp2")?;
        ensure!(second.ask("status")?["role"] == "leader");
        Ok(())
    })?;
    site.traffic(&second, &third, "cb2")?;
    let old_ones = ["xmpp1 runs a release before", "xmpp3 runs a release before"];
    second.refuses("cluster level raise --yes", &old_ones)?;

    // One member is upgraded, and goes back.
    third.stop()?;
    third = site.start(3, new)?;
    site.alike(&[&first, &second, &third], 0)?;
    third.stop()?;
    third = site.start(3, &old)?;
    site.alike(&[&first, &second, &third], 0)?;
    site.traffic(&third, &first, "cb3")?;
    site.alike(&[&first, &second, &third], 0)?;

    // The level rises once the last released member is upgraded.
    third.stop()?;
    third = site.start(3, new)?;
    site.alike(&[&first, &second, &third], 0)?;
    first.stop()?;
    first = site.start(1, new)?;
    let newest = Level::NEWEST.0.into();
    site.alike(&[&first, &second, &third], newest)?;
    site.traffic(&first, &third, "cb4")?;

    // A released node cannot join any more, and learns why.
    let fourth = site.start(4, &old)?;
    let join = format!("cluster join {}", first.peer());
    let level = format!("cluster has level {newest}");
    let reasons = ["xmpp4 runs a release before 0.2.0", &level];
    fourth.refuses(&join, &reasons)?;
    second.stop()?;
    second = site.start(2, new)?;
    site.alike(&[&first, &second, &third], newest)
}

/// The folder of all nodes, and the loopback network that they share.
struct Site {
    place: TempDir,
    network: String,
}

impl Site {
    fn new() -> Result<Self> {
        let place = tempfile::tempdir()?;
        let mut shell = Command::new("sh");
        shell
            .args(["-eu", "-c", CERTIFICATES])
            .current_dir(place.path());
        let output = shell.output()?;
        let errors = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "{errors}");
        // Several tests may run at the same time.
        let [.., high, low] = std::process::id().to_be_bytes();
        let network = format!("127.{}.{low}", 64 + high % 128);
        Ok(Self { place, network })
    }

    /// Starts a node with the programs of a folder.
    fn start(&self, number: u8, programs: &Path) -> Result<Node> {
        let name = format!("xmpp{number}");
        let dir = self.place.path().join(&name);
        let address = format!("{}.{number}", self.network);
        let mut config = format!(
            r#"
[node]
name = "{name}"
dir = "data"
[xmpp]
domain = "example.test"
[component]
listen = "{address}:5223"
certificate = "own.crt"
key = "own.key"
[peer]
listen = "{address}:7222"
advertise = "{address}:7222"
certificate = "own.crt"
key = "own.key"
ca = "../ca.crt"
[admin]
listen = "off"
[metrics]
listen = "off"
[web]
listen = "off"
"#
        );
        if !programs.ends_with("751e93e") {
            config.push_str("[timing]\nraise_level_after = \"1s\"\n");
        }
        fs::write(dir.join("node.toml"), config)?;
        let log = File::options()
            .create(true)
            .append(true)
            .open(dir.join("log"))?;
        let process = Command::new(programs.join("xmpp-node"))
            .args(["--config", "node.toml", "--exit-with-parent"])
            .current_dir(&dir)
            .stdin(Stdio::piped())
            .stderr(log)
            .spawn()
            .with_context(|| programs.display().to_string())?;
        Ok(Node {
            process,
            programs: programs.to_owned(),
            dir,
            address,
        })
    }

    /// Adds a bridge at one node, and lets it send a message to itself through another.
    fn traffic(&self, one: &Node, other: &Node, bridge: &str) -> Result<()> {
        let secret = self.place.path().join(bridge);
        fs::write(&secret, "secret-of-the-bridge")?;
        let add = format!("callbridge add {bridge} --secret-file {}", secret.display());
        one.ask(&add)?;
        let output = Command::new(program("callbridge")?)
            .args(["--name", bridge, "--domain", "example.test", "--probe"])
            .args(["--server", &format!("{}:5223", other.address)])
            .arg("--secret-file")
            .arg(&secret)
            .arg("--ca")
            .arg(self.place.path().join("ca.crt"))
            .output()?;
        let errors = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "{errors}");
        Ok(())
    }

    /// Waits until all nodes have the same state at the same place of the log, and this level.
    fn alike(&self, nodes: &[&Node], level: u64) -> Result<()> {
        soon(|| {
            let mut states = BTreeSet::new();
            for node in nodes {
                let status = node.ask("status")?;
                ensure!(status["ready"]["ok"] == true, "{}", status["ready"]);
                ensure!(status["peers"].as_array().map(Vec::len) == Some(nodes.len() - 1));
                // Released nodes tell no level, and know only 0.
                let current = status["level"]["current"].as_u64().unwrap_or(0);
                ensure!(current == level, "{} has level {current}", status["name"]);
                states.insert(format!("{} {}", status["applied"], status["digest"]));
            }
            ensure!(states.len() == 1, "{states:?}");
            Ok(())
        })
        .with_context(|| nodes.iter().map(|node| node.log()).collect::<String>())
    }
}

/// A running node.
struct Node {
    process: Child,
    programs: PathBuf,
    dir: PathBuf,
    address: String,
}

impl Node {
    fn peer(&self) -> String {
        format!("{}:7222", self.address)
    }

    /// What the node's own `xmpp` prints as JSON.
    fn ask(&self, command: &str) -> Result<Value> {
        let mut xmpp = Command::new(self.programs.join("xmpp"));
        xmpp.args(["--socket", "data/admin.sock", "--output", "json"])
            .args(command.split(' '))
            .current_dir(&self.dir);
        Ok(serde_json::from_str(&printed(&mut xmpp)?)?)
    }

    /// Waits until the node refuses a command for all of these reasons.
    fn refuses(&self, command: &str, reasons: &[&str]) -> Result<()> {
        soon(|| {
            let Err(refusal) = self.ask(command) else {
                bail!("{command} is done");
            };
            let text = refusal.to_string();
            ensure!(reasons.iter().all(|reason| text.contains(reason)), "{text}");
            Ok(())
        })
    }

    /// Joins the cluster of another node.
    fn join(&self, member: &Self) -> Result<()> {
        soon(|| {
            self.ask(&format!("cluster join {}", member.peer()))?;
            let role = &self.ask("status")?["role"];
            ensure!(role == "follower", "{role}");
            Ok(())
        })
        .with_context(|| self.log() + &member.log())
    }

    fn log(&self) -> String {
        fs::read_to_string(self.dir.join("log")).unwrap_or_default()
    }

    /// Stops the node in order: it does so when its standard input ends.
    fn stop(&mut self) -> Result<()> {
        drop(self.process.stdin.take());
        let status = self.process.wait()?;
        ensure!(status.success(), "{}", self.log());
        Ok(())
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
