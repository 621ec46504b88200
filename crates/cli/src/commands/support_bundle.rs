//! `xmpp support-bundle` writes one file with everything that a supporter needs, without secrets.
//! See [`contents`].
//!
//! It works without a running node too: it collects the files on this machine, and lists what is
//! missing. Bounds: [`REQUEST_TIMEOUT`] for each request, which all run at once, and
//! [`MAX_MEMBERS`] other nodes.

mod contents;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use clap::Args;
use http_body_util::{BodyExt as _, Empty, Limited};
use hyper_util::rt::TokioIo;
use serde::Serialize;
use tokio::time::timeout;
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::{say, step};
use xmpp_doctor::Platform;
use xmpp_doctor::archive::new_file;
use xmpp_doctor::status::findings;
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::call;
use xmpp_node_api::config::Config;
use xmpp_node_api::shell::word;
use xmpp_node_api::status::NodeStatus;
use xmpp_node_api::time::Timestamp;

use self::contents::{BridgeFacts, Bundle, MAX_PART, certificates, facts, log};
use crate::home::systemd::Unit;
use crate::home::{Home, process};
use crate::target::{Target, admin_address};
use crate::{Answer, Failure, Output};

#[derive(Debug, Args)]
pub(super) struct BundleCommand {
    /// New file to write, or `-` for standard output [default: xmpp-support-NODE-TIME.tar.gz].
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// Configuration of the node [default: node.toml in its directory].
    #[arg(long, value_name = "FILE", env = "XMPP_CONFIG")]
    config: Option<PathBuf>,
    /// Log file to include. Only its most recent lines are collected [default: the systemd
    /// journal, or log/xmpp-node.log in the node's directory].
    #[arg(long, value_name = "FILE")]
    log: Option<PathBuf>,
    /// Admin port of another node to query [default: port 8443 of each member, if --certificate,
    /// --key and --ca are given].
    #[arg(long = "member", value_name = "HOST[:PORT]", value_parser = admin_address)]
    members: Vec<HostPort>,
}

/// The result of the command.
#[derive(Debug, Serialize)]
struct Written {
    file: PathBuf,
    files: Vec<String>,
    missing: Vec<String>,
}

impl BundleCommand {
    pub(super) async fn execute(self, target: &Target, output: Output) -> Result<Answer, Failure> {
        let mut bundle = Bundle::default();
        let configured = self.config(target, &mut bundle);
        step("querying the node");
        let status = ask(&target.client_of_any_release()?, &mut bundle).await;
        let dir = configured
            .as_ref()
            .map(|(config, base)| base.join(&config.node.dir));
        let dir = dir.unwrap_or_else(|| target.files_dir());
        if let Some(status) = &status {
            step("querying the other members");
            self.ask_members(target, status, &mut bundle).await;
        }
        if let Some((config, base)) = &configured {
            bundle.add(
                "configuration.toml",
                "the configuration, with defaults",
                config,
            );
            let (found, faults) = certificates::gather(config, base);
            bundle.add(
                "certificates.json",
                "the files referenced by the configuration",
                &found,
            );
            for fault in faults {
                bundle.lacks("certificates", fault);
            }
            match config.metrics.listen {
                Some(address) => match metrics(address).await {
                    Ok(text) => bundle.add_metrics(&format!("http://{address}/metrics"), &text),
                    Err(why) => bundle.lacks("metrics.txt", why),
                },
                None => bundle.lacks("metrics.txt", "metrics.listen is off"),
            }
        }
        bundle.add("system.json", "this machine", &facts::gather(&dir));
        let beside = configured.map_or_else(|| target.files_dir(), |(_, base)| base);
        match self.logged(target, &beside) {
            Ok(tail) => bundle.add_log(&tail),
            Err(error) => bundle.lacks(
                "log.txt",
                format!("{error}; specify the log with --log FILE"),
            ),
        }
        self.write(&bundle, status.as_ref(), output)
    }

    /// The named log, else the journal if systemd runs the node, else the log in its directory.
    fn logged(&self, target: &Target, beside: &Path) -> std::io::Result<log::Tail> {
        let unit = match self.log {
            Some(_) => None,
            None => target.set_up().and_then(|home| Unit::of(&home)),
        };
        let journal = unit.and_then(|unit| {
            let source = format!("journalctl --unit {}", word(unit.name()));
            Some(log::tail_of(source, &unit.journal(MAX_JOURNAL_LINES)?))
        });
        match journal {
            Some(tail) => Ok(tail),
            None => match &self.log {
                Some(log) => log::tail(log),
                None => log::tail(&process::log(&Home::new(beside.to_owned()))),
            },
        }
    }

    /// The configuration, and the directory that its paths are relative to.
    fn config(&self, target: &Target, bundle: &mut Bundle) -> Option<(Config, PathBuf)> {
        let path = self
            .config
            .clone()
            .unwrap_or_else(|| target.files_dir().join("node.toml"));
        let read = || -> Result<Config, String> {
            std::fs::File::open(&path).map_err(|error| error.to_string())?;
            // Only the place is told, since the parser's message may quote a value.
            xmpp_base::runtime::config_file::read(&path).map_err(|_| {
                "is not a valid node configuration: run `xmpp-node --check` for details".to_owned()
            })
        };
        match read() {
            Ok(config) => {
                let base = path.parent().unwrap_or_else(|| Path::new("")).to_owned();
                Some((config, base))
            }
            Err(why) => {
                bundle.lacks(
                    "configuration.toml",
                    format!(
                        "{}: {why}; specify the configuration with --config FILE",
                        path.display()
                    ),
                );
                None
            }
        }
    }

    /// Adds the status of the other nodes, which needs an administrator's certificate.
    async fn ask_members(&self, target: &Target, status: &NodeStatus, bundle: &mut Bundle) {
        if !target.has_certificate() {
            bundle.lacks(
                "members",
                "querying other nodes requires --certificate, --key and --ca",
            );
            return;
        }
        let usual = status
            .peers
            .iter()
            .map(|peer| peer.address.with_port(ADMIN_PORT));
        let addresses: Vec<HostPort> = match self.members.is_empty() {
            true => usual.take(MAX_MEMBERS).collect(),
            false => self.members.iter().take(MAX_MEMBERS).cloned().collect(),
        };
        let asked = addresses.into_iter().map(|address| async move {
            let client = target
                .of_admin(&address)
                .map_err(|failure| failure.as_error().message);
            let status = match client {
                Ok(client) => in_time(client.status()).await,
                Err(why) => Err(why),
            };
            (address, status)
        });
        for (address, status) in futures::future::join_all(asked).await {
            match status {
                Ok(status) => {
                    let file = format!("members/{}.json", status.name);
                    bundle.add(&file, &format!("status of {address}"), &status);
                }
                Err(why) => bundle.lacks("members", format!("{address}: {why}")),
            }
        }
    }

    fn write(
        &self,
        bundle: &Bundle,
        status: Option<&NodeStatus>,
        output: Output,
    ) -> Result<Answer, Failure> {
        let made = jiff::Timestamp::now();
        let name = status.map_or("unknown", |status| status.name.as_str());
        let top = format!("xmpp-support-{name}-{}", made.strftime("%Y%m%dT%H%M%SZ"));
        let file = self
            .file
            .clone()
            .unwrap_or_else(|| PathBuf::from(format!("{top}.tar.gz")));
        let contents = bundle.contents(made.to_string());
        let to_standard_output = file == Path::new("-");
        match to_standard_output {
            true => bundle
                .write(&contents, &top, std::io::stdout().lock())
                .map(drop),
            false => new_file(&file).and_then(|new| bundle.write(&contents, &top, new)?.sync_all()),
        }
        .map_err(|error| {
            Failure::Usage(format!("{}: cannot be written: {error}", file.display()))
        })?;
        let written = Written {
            file,
            files: contents
                .files
                .iter()
                .map(|entry| entry.file.clone())
                .collect(),
            missing: contents
                .missing
                .iter()
                .map(|lack| format!("{}: {}", lack.what, lack.why))
                .collect(),
        };
        let answer = Answer::of(output, &written, || {
            let mut text = format!(
                "Success: {} contains {}\n",
                written.file.display(),
                written.files.join(", ")
            );
            for lack in &written.missing {
                text.push_str(&format!("Missing: {lack}\n"));
            }
            text
        })?;
        let found = status.is_none();
        if to_standard_output {
            say(&answer.text);
            return Ok(Answer {
                found,
                ..Answer::new(String::new())
            });
        }
        Ok(Answer { found, ..answer })
    }
}

/// Adds what the node answers, and returns its status.
async fn ask(client: &AdminClient, bundle: &mut Bundle) -> Option<NodeStatus> {
    let status = match in_time(client.status()).await {
        Ok(status) => status,
        Err(why) => {
            bundle.lacks("status.json", why);
            return None;
        }
    };
    bundle.add("status.json", "status", &status);
    bundle.add_rendered("status.txt", "xmpp cluster status, xmpp status", &status);
    let found = findings(&status, Timestamp::from(SystemTime::now()));
    let platform = Platform::current();
    let found: Vec<_> = found.into_iter().map(|it| it.on(&platform)).collect();
    bundle.add("findings.json", "problems found in the status", &found);
    match in_time(client.request(call::ListBridges { reveal: false })).await {
        Ok(bridges) => {
            let bridges: Vec<_> = bridges.iter().map(BridgeFacts::from).collect();
            bundle.add("bridges.json", "list_bridges, without secrets", &bridges);
        }
        Err(why) => bundle.lacks("bridges.json", why),
    }
    if status.federation.is_some() {
        match in_time(client.request(call::ShowFederation {})).await {
            Ok(state) => bundle.add("federation.json", "show_federation", &*state),
            Err(why) => bundle.lacks("federation.json", why),
        }
        match in_time(client.request(call::ListFederationLinks { remote: None })).await {
            Ok(links) => bundle.add("federation-links.json", "list_federation_links", &links),
            Err(why) => bundle.lacks("federation-links.json", why),
        }
    }
    Some(status)
}

async fn in_time<T, E: std::fmt::Display>(
    asked: impl Future<Output = Result<T, E>>,
) -> Result<T, String> {
    match timeout(REQUEST_TIMEOUT, asked).await {
        Ok(answer) => answer.map_err(|error| error.to_string()),
        Err(_) => Err(format!("no answer within {} s", REQUEST_TIMEOUT.as_secs())),
    }
}

/// Reads a metrics port on this machine.
async fn metrics(address: SocketAddr) -> Result<String, String> {
    let mut last = String::new();
    for address in reachable(address) {
        match in_time(fetch(address)).await {
            Ok(text) => return Ok(text),
            Err(why) => last = format!("{address}: {why}"),
        }
    }
    Err(last)
}

/// Addresses that reach a port which listens on all interfaces.
fn reachable(address: SocketAddr) -> Vec<SocketAddr> {
    let loopback: &[IpAddr] = match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => &[IpAddr::V4(Ipv4Addr::LOCALHOST)],
        IpAddr::V6(ip) if ip.is_unspecified() => &[
            IpAddr::V6(Ipv6Addr::LOCALHOST),
            IpAddr::V4(Ipv4Addr::LOCALHOST),
        ],
        ip => return vec![SocketAddr::new(ip, address.port())],
    };
    loopback
        .iter()
        .map(|ip| SocketAddr::new(*ip, address.port()))
        .collect()
}

async fn fetch(address: SocketAddr) -> anyhow::Result<String> {
    let stream = tokio::net::TcpStream::connect(address).await?;
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    let asked = hyper::Request::get("/metrics")
        .header(hyper::header::HOST, address.to_string())
        .body(Empty::<Bytes>::new())?;
    let exchange = async {
        let answer = sender.send_request(asked).await?;
        let body = Limited::new(answer.into_body(), MAX_PART).collect().await;
        let body = body.map_err(|error| anyhow::anyhow!("{error}"))?.to_bytes();
        Ok::<_, anyhow::Error>(String::from_utf8_lossy(&body).into_owned())
    };
    let driven = async {
        // A failure of the connection also ends the request, which reports it.
        let _ = connection.await;
        std::future::pending().await
    };
    tokio::select! {
        text = exchange => text,
        () = driven => Err(anyhow::anyhow!("the connection ended")),
    }
}

/// About as much text as is taken from a file.
const MAX_JOURNAL_LINES: u32 = 40_000;
/// The longest wait for one response.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The most other nodes that are asked; a cluster has no more voters.
const MAX_MEMBERS: usize = 16;
const ADMIN_PORT: u16 = 8443;
