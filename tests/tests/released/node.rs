//! A node that starts in the directory of a released one reaches the same state, gives the same
//! answers, and writes the same snapshot, byte for byte.
//!
//! The other members of its cluster do not run. So there is no leader, and the state stays what the
//! released node had applied.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::mem::discriminant;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use aws_lc_rs::digest::{SHA256, digest};
use serde::Deserialize;
use serde_json::Value;
use tempfile::TempDir;
use tokio::net::TcpSocket;

use super::{printed, program, released};

/// Ceiling of every wait.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(20);

/// Keys of values that differ from run to run (times, measurements, the test's own certificate), or
/// from release to release.
const VARYING: [&str; 11] = [
    "free_bytes",
    "last_state_change",
    "not_after",
    "now",
    "serial",
    "since",
    "sync_p50_us",
    "sync_p99_us",
    "syncs",
    "uptime_seconds",
    "version",
];

/// Copies the directory $1, and adds what is not kept in it: the zeros at the end of the log, and
/// certificates.
const PREPARE: &str = r#"
cp -R "$1/." .
truncate --size 2M node/log/*.seg
name=$(sed -n 's/^name = "\(.*\)"/\1/p' node.toml)
ec='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc'
openssl req -x509 $ec -subj '/CN=CA of example.test' -keyout ca.key -out ca.crt
openssl req -x509 $ec -CA ca.crt -CAkey ca.key -subj /CN=example.test -addext basicConstraints=CA:FALSE \
    -addext "subjectAltName=DNS:example.test,URI:xmpp-cluster:node/$name" -keyout node.key -out node.crt
"#;

#[test]
fn a_released_log_leads_to_the_same_state() -> Result<()> {
    compare("log-only")
}

#[test]
fn a_released_snapshot_with_a_log_leads_to_the_same_state() -> Result<()> {
    compare("full")
}

fn compare(case: &str) -> Result<()> {
    let expected = fs::read(released("751e93e").join(case).join("expected.json"))?;
    let expected: Expected = serde_json::from_slice(&expected)?;
    let peers = expected.answers["status"]["peers"].as_array();
    let peers = peers.context("the other members")?.iter();
    // The node tries to connect to the other members. As long as these sockets exist, no program
    // can answer it there.
    let _held: Vec<TcpSocket> = peers
        .map(|peer| hold(&peer["address"]))
        .collect::<Result<_>>()?;
    let node = Node::start(prepare(case)?)?;
    for (command, released) in &expected.answers {
        soon(|| {
            let answer = node.ask(command)?;
            is_kept(released, &answer).with_context(|| format!("`xmpp {command}`"))
        })
        .with_context(|| node.log())?;
    }
    soon(|| {
        let snapshot = fs::read(node.place.path().join("node/snapshots/state.snapshot"))?;
        let digest = digest(&SHA256, &snapshot);
        let found: String = digest
            .as_ref()
            .iter()
            .map(|byte| format!("{byte:02x}"))
            .collect();
        ensure!(
            found == expected.snapshot,
            "the snapshot differs: its SHA-256 is {found}"
        );
        Ok(())
    })
}

/// Checks that an answer has all keys of the released one, with the same values. It may have new
/// keys too.
pub(crate) fn is_kept(released: &Value, now: &Value) -> Result<()> {
    match (released, now) {
        (Value::Object(released), Value::Object(now)) => {
            for (key, released) in released {
                let now = now.get(key).with_context(|| format!("{key} is gone"))?;
                let may_differ = VARYING.contains(&key.as_str());
                if !(may_differ && discriminant(released) == discriminant(now)) {
                    is_kept(released, now).with_context(|| key.clone())?;
                }
            }
        }
        (Value::Array(released), Value::Array(now)) if released.len() == now.len() => {
            for (released, now) in released.iter().zip(now) {
                is_kept(released, now)?;
            }
        }
        _ => ensure!(released == now, "{released} became {now}"),
    }
    Ok(())
}

/// What the released programs answered and wrote, started in the same way.
#[derive(Deserialize)]
struct Expected {
    /// SHA-256 of the snapshot that the node wrote.
    snapshot: String,
    /// What `xmpp --output json` printed for each command.
    answers: BTreeMap<String, Value>,
}

/// Makes a temporary directory in which a released node's directory can be used.
fn prepare(case: &str) -> Result<TempDir> {
    let place = tempfile::tempdir()?;
    let mut shell = Command::new("sh");
    shell
        .args(["-eu", "-c", PREPARE, "sh"])
        .arg(released("751e93e").join(case))
        .current_dir(place.path());
    let output = shell.output()?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{errors}");
    Ok(place)
}

/// A running node.
struct Node {
    process: Child,
    place: TempDir,
}

impl Node {
    fn start(place: TempDir) -> Result<Self> {
        let process = Command::new(program("xmpp-node")?)
            .args(["--config", "node.toml", "--exit-with-parent"])
            .env("XMPP_LOG", "info")
            .current_dir(place.path())
            .stdin(Stdio::piped())
            .stderr(File::create(place.path().join("log"))?)
            .spawn()?;
        Ok(Self { process, place })
    }

    /// The node's log so far.
    fn log(&self) -> String {
        fs::read_to_string(self.place.path().join("log")).unwrap_or_default()
    }

    /// What `xmpp` prints as JSON.
    fn ask(&self, command: &str) -> Result<Value> {
        let mut xmpp = Command::new(program("xmpp")?);
        xmpp.args(["--node", "node", "--output", "json"])
            .args(command.split(' '))
            .current_dir(self.place.path());
        Ok(serde_json::from_str(&printed(&mut xmpp)?)?)
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Binds a socket to an address and does not listen, so connections to it are refused.
fn hold(address: &Value) -> Result<TcpSocket> {
    let address = address.as_str().context("an address")?.parse()?;
    let socket = TcpSocket::new_v4()?;
    // Another run of this test may hold the same address.
    socket.set_reuseaddr(true)?;
    match socket.bind(address) {
        // An outgoing connection may have got that port, and keeps it for a minute after its end.
        Err(error) if error.kind() != std::io::ErrorKind::AddrInUse => Err(error.into()),
        _ => Ok(socket),
    }
}

/// Repeats an attempt until it succeeds, and returns its last error after [`TIMEOUT`].
pub(crate) fn soon<T>(attempt: impl Fn() -> Result<T>) -> Result<T> {
    let began = Instant::now();
    loop {
        match attempt() {
            Err(_) if began.elapsed() < TIMEOUT => sleep(Duration::from_millis(50)),
            result => return result,
        }
    }
}
