//! Nodes that each run the programs of a release or of this build. All sockets are on loopback.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU8, Ordering};

use anyhow::{Context as _, Result, bail, ensure};
use serde_json::Value;
use tempfile::TempDir;

use super::node::soon;
use super::{printed, program};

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

/// The folder of all nodes, and the loopback network that they share.
pub(crate) struct Site {
    place: TempDir,
    network: String,
    /// The last byte of the address before that of the first node.
    hosts: u8,
    /// Further sections of the configuration, for the programs of a folder. `ADDRESS` stands for
    /// that of the node.
    further: fn(&Path) -> &'static str,
}

impl Site {
    pub(crate) fn new(further: fn(&Path) -> &'static str) -> Result<Self> {
        static SITES: AtomicU8 = AtomicU8::new(0);
        let place = tempfile::tempdir()?;
        // Several tests may run at the same time.
        let [.., high, low] = std::process::id().to_be_bytes();
        let network = format!("127.{}.{low}", 64 + high % 128);
        let hosts = 8 * SITES.fetch_add(1, Ordering::Relaxed);
        let site = Self {
            place,
            network,
            hosts,
            further,
        };
        site.shell(CERTIFICATES)?;
        Ok(site)
    }

    /// A file of the site, such as `ca.crt` or `xmpp1/own.key`.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.place.path().join(name)
    }

    /// Runs a script in the folder of the site.
    pub(crate) fn shell(&self, script: &str) -> Result<()> {
        let mut shell = Command::new("sh");
        let output = shell
            .args(["-eu", "-c", script])
            .current_dir(self.place.path())
            .output()?;
        ensure!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
        Ok(())
    }

    /// Starts a node with the programs of a folder.
    pub(crate) fn start(&self, number: u8, programs: &Path) -> Result<Node> {
        let name = format!("xmpp{number}");
        let dir = self.place.path().join(&name);
        let address = format!("{}.{}", self.network, self.hosts + number);
        let config = format!(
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
        let further = (self.further)(programs).replace("ADDRESS", &address);
        fs::write(dir.join("node.toml"), config + &further)?;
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
    pub(crate) fn traffic(&self, one: &Node, other: &Node, bridge: &str) -> Result<()> {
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
    pub(crate) fn alike(&self, nodes: &[&Node], level: u64) -> Result<()> {
        soon(|| {
            let mut states = BTreeSet::new();
            for node in nodes {
                let status = node.ask("status")?;
                ensure!(status["ready"]["ok"] == true, "{}", status["ready"]);
                ensure!(status["peers"].as_array().map(Vec::len) == Some(nodes.len() - 1));
                let current = &status["level"]["current"];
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
pub(crate) struct Node {
    process: Child,
    programs: PathBuf,
    dir: PathBuf,
    address: String,
}

impl Node {
    pub(crate) fn peer(&self) -> String {
        format!("{}:7222", self.address)
    }

    /// The address of one of its ports.
    pub(crate) fn port(&self, port: u16) -> Result<SocketAddr> {
        Ok(SocketAddr::new(self.address.parse()?, port))
    }

    /// What the node's own `xmpp` prints as JSON.
    pub(crate) fn ask(&self, command: &str) -> Result<Value> {
        let mut xmpp = Command::new(self.programs.join("xmpp"));
        xmpp.args(["--socket", "data/admin.sock", "--output", "json"])
            .args(command.split(' '))
            .current_dir(&self.dir);
        Ok(serde_json::from_str(&printed(&mut xmpp)?)?)
    }

    /// Waits until the node refuses a command for all of these reasons.
    pub(crate) fn refuses(&self, command: &str, reasons: &[&str]) -> Result<()> {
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
    pub(crate) fn join(&self, member: &Self) -> Result<()> {
        soon(|| {
            self.ask(&format!("cluster join {}", member.peer()))?;
            let role = &self.ask("status")?["role"];
            ensure!(role == "follower", "{role}");
            Ok(())
        })
        .with_context(|| self.log() + &member.log())
    }

    pub(crate) fn log(&self) -> String {
        fs::read_to_string(self.dir.join("log")).unwrap_or_default()
    }

    /// Stops the node in order: it does so when its standard input ends.
    pub(crate) fn stop(&mut self) -> Result<()> {
        drop(self.process.stdin.take());
        let status = self.process.wait()?;
        ensure!(status.success(), "{}", self.log());
        Ok(())
    }

    /// Ends the node at once.
    pub(crate) fn kill(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.kill();
    }
}
