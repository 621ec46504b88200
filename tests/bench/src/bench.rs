//! Runs the measurements of `xmpp-bench`. For each size of cluster it measures the memory of new
//! nodes, and then each mode of load.
//!
//! The two bridges of a pair are on different nodes, so that stanzas cross nodes, as most do in a
//! cluster. The first bridge of the first pair is on the leader. The CPU time is that of all nodes,
//! user and system, divided by the received messages.

use std::time::Duration;

use anyhow::{Context as _, Result};
use serde::Serialize;
use xmpp_demo::files::find_binary;
use xmpp_tests::crowd::show_rsa;
use xmpp_tests::lab::Lab;

use crate::crowd;
use crate::load::{Load, Measured, Mode};
use crate::measure::load_average;
use crate::report::{Aim, Findings, aims, mebibytes, table};
use crate::rooms::{self, Audience, Talk};
use crate::server::{Server, Transport};

/// The measurements to make.
#[derive(Debug, Clone)]
pub struct Plan {
    /// Sizes of clusters.
    pub nodes: Vec<u8>,
    /// Modes of load.
    pub modes: Vec<Mode>,
    /// Duration of each measurement.
    pub measure: Duration,
    /// Pairs of bridges.
    pub pairs: u8,
    /// Bytes of a message.
    pub bytes: usize,
    /// Idle clients on one node; 0 skips this.
    pub clients: usize,
    /// Clients whose node is killed; 0 skips this.
    pub returning: usize,
    /// Bits of an RSA key for the certificate that these clients are shown, in place of a key on
    /// P-256.
    pub rsa: Option<u32>,
    /// What is said in chat rooms.
    pub talks: Vec<Talk>,
}

/// All results.
#[derive(Debug, Clone, Serialize)]
pub struct Report {
    /// Pairs of bridges.
    pub pairs: u8,
    /// Bytes of a message.
    pub bytes: usize,
    /// Cores of this machine.
    pub cores: usize,
    /// Memory of new nodes, by size of cluster.
    pub idle: Vec<Idle>,
    /// Each mode on each size of cluster.
    pub runs: Vec<Figures>,
    /// Cost of idle clients.
    pub crowd: Option<crowd::Idle>,
    /// Recovery of clients after the end of their node.
    pub returned: Option<crowd::Return>,
    /// Chat rooms.
    pub talks: Vec<rooms::Figures>,
    /// The measured aims, met or not.
    pub aims: Vec<Aim>,
}

/// Memory of the nodes of an idle new cluster.
#[derive(Debug, Clone, Serialize)]
pub struct Idle {
    /// Nodes.
    pub nodes: u8,
    /// Memory of the largest node in bytes.
    pub resident_bytes: u64,
}

/// One mode on one cluster.
#[derive(Debug, Clone, Serialize)]
pub struct Figures {
    /// Nodes.
    pub nodes: u8,
    /// The mode.
    pub mode: String,
    /// Measurements of the bridges.
    #[serde(flatten)]
    pub measured: Measured,
    /// CPU time of all nodes per message, in microseconds.
    pub cpu_us: f64,
    /// CPU time of this process, which makes the load, per message, in microseconds.
    pub own_cpu_us: f64,
    /// Memory of the largest node afterwards, bytes.
    pub resident_bytes: u64,
    /// Load average of the last minute (`/proc/loadavg`), including this benchmark.
    pub load_average: f64,
}

impl Findings for Report {
    fn text(&self) -> String {
        let mut text = format!(
            "{} pair(s) of bridges over TLS, {}-byte messages, {} cores\n\n",
            self.pairs, self.bytes, self.cores
        );
        let head = [
            "nodes, mode",
            "stanzas/s",
            "p50 ms",
            "p99 ms",
            "p999 ms",
            "CPU us/stanza",
            "of the load",
            "RSS MiB",
            "load avg",
        ];
        let mut rows = vec![head.map(str::to_owned)];
        rows.extend(self.runs.iter().map(|run| {
            let (measured, ms) = (&run.measured, |micros: u64| micros as f64 / 1000.0);
            [
                format!("{}, {}", run.nodes, run.mode),
                format!("{:.0}", measured.per_second),
                format!("{:.2}", ms(measured.p50_us)),
                format!("{:.2}", ms(measured.p99_us)),
                format!("{:.2}", ms(measured.p999_us)),
                format!("{:.2}", run.cpu_us),
                format!("{:.2}", run.own_cpu_us),
                format!("{:.1}", mebibytes(run.resident_bytes)),
                format!("{:.2}", run.load_average),
            ]
        }));
        text.push_str(&table(&rows));
        text.push('\n');
        for idle in &self.idle {
            let size = mebibytes(idle.resident_bytes);
            text.push_str(&format!(
                "RSS of a fresh node, {} in all: {size:.1} MiB\n",
                idle.nodes
            ));
        }
        if let Some(crowd) = &self.crowd {
            let crowd::Idle {
                clients,
                kib_each,
                tls_ms,
                login_ms,
            } = crowd;
            text.push_str(&format!(
                "{clients} idle clients on one node: {kib_each:.1} KiB each; CPU {tls_ms:.2} ms for TLS, {login_ms:.2} ms for a login\n"
            ));
        }
        if let Some(returned) = &self.returned {
            let crowd::Return {
                clients,
                p50_ms,
                max_ms,
                sent,
                wrong,
                retries,
                elections,
                not_ready,
                probe_ms,
            } = returned;
            text.push_str(&format!(
                "{clients} clients of a killed node had their sessions back after {p50_ms:.0} ms (p50), {max_ms:.0} ms (max); \
                 {sent} messages to them meanwhile, {wrong} clients missed some; {retries} attempts were repeated, \
                 {elections} election(s), {not_ready} times not ready, /readyz answered within {probe_ms:.0} ms\n"
            ));
        }
        if !self.talks.is_empty() {
            text.push('\n');
            text.push_str(&table(&talks(&self.talks)));
        }
        text.push('\n');
        text.push_str(&aims(&self.aims));
        text
    }

    fn complaints(&self) -> Vec<String> {
        let broken = |run: &&Figures| run.measured.disorder + run.measured.lost > 0;
        let complain = |run: &Figures| {
            format!(
                "{} node(s), {}: {} messages doubled or out of order, {} lost",
                run.nodes, run.mode, run.measured.disorder, run.measured.lost
            )
        };
        let mut complaints: Vec<_> = self.runs.iter().filter(broken).map(complain).collect();
        let wrong = self.returned.as_ref().map_or(0, |returned| returned.wrong);
        if wrong > 0 {
            complaints.push(format!(
                "{wrong} clients lost messages, or had some twice or out of order"
            ));
        }
        for talk in self.talks.iter().filter(|talk| talk.wrong > 0) {
            complaints.push(format!(
                "rooms {}: {} occupants missed messages, or read them in another order",
                talk.talk, talk.wrong
            ));
        }
        complaints
    }
}

impl Report {
    fn judge(&mut self) {
        let mut aims = Vec::new();
        let run = |mode: Mode| {
            let mode = mode.to_string();
            let mut runs = self.runs.iter();
            runs.find(|run| run.nodes == 3 && run.mode == mode)
        };
        if let Some(run) = run(Mode::Window(64)) {
            let what = "CPU us a stanza, three nodes, window 64";
            aims.push(Aim::new(what, run.cpu_us, 10.0));
        }
        if let Some(run) = run(Mode::Rate(5000)) {
            let p50 = run.measured.p50_us as f64 / 1000.0;
            aims.push(Aim::new("p50 ms, three nodes, 5000/s", p50, 1.5));
        }
        if let Some(peak) = self.idle.iter().map(|idle| idle.resident_bytes).max() {
            aims.push(Aim::new("RSS MiB of a fresh node", mebibytes(peak), 40.0));
        }
        if let Some(crowd) = &self.crowd {
            aims.push(Aim::new("RSS KiB an idle client", crowd.kib_each, 20.0));
            aims.push(Aim::new("CPU ms a login beside TLS", crowd.login_ms, 1.0));
        }
        if let Some(returned) = &self.returned {
            aims.push(Aim::new(
                "ms until all sessions are back",
                returned.max_ms,
                2000.0,
            ));
        }
        self.aims = aims;
    }
}

/// Makes all measurements. Calls `say` with the progress.
///
/// # Errors
/// If a cluster does not start, or the nodes disagree at the end.
pub async fn run(plan: &Plan, mut say: impl FnMut(&str)) -> Result<Report> {
    let mut report = Report {
        pairs: plan.pairs,
        bytes: plan.bytes,
        cores: std::thread::available_parallelism().map_or(1, Into::into),
        idle: Vec::new(),
        runs: Vec::new(),
        crowd: None,
        returned: None,
        talks: Vec::new(),
        aims: Vec::new(),
    };
    let binary = find_binary(None)?;
    for &nodes in &plan.nodes {
        say(&format!("starting {nodes} node(s)"));
        let server = Server::ours(&binary, nodes, plan.pairs).await?;
        report.idle.push(Idle {
            nodes,
            resident_bytes: largest(&server)?,
        });
        for &mode in &plan.modes {
            say(&format!("{nodes} node(s), {mode}"));
            report.runs.push(measure(&server, plan, mode).await?);
        }
        let lab = server.lab().context("the cluster is ours")?;
        lab.agree(|status| status.ledger.queued == 0).await?;
    }
    if plan.clients > 0 {
        let clients = plan.clients;
        say(&format!("one node, {clients} clients"));
        let server = Server::ours(&binary, 1, 0).await?;
        report.crowd = Some(crowd::idle(&server, clients, plan.measure).await?.0);
    }
    if plan.returning > 0 {
        let clients = plan.returning;
        say(&format!(
            "three nodes, {clients} clients of one that is killed"
        ));
        let lab = Lab::of(3, &[], move |config| crowd::room(config, clients)).await?;
        if let Some(bits) = plan.rsa {
            show_rsa(&lab, bits).await?;
        }
        let messages = (ALL_MESSAGES / clients).min(MESSAGES);
        report.returned = Some(crowd::back(&lab, clients, messages).await?);
    }
    for talks in plan.talks.chunk_by(|one, next| one.has_rooms_of(*next)) {
        let server = Server::ours(&binary, 3, 0).await?;
        let audience = Audience::enter(&server, talks[0]).await?;
        for talk in talks {
            say(&format!("three nodes, rooms {talk}"));
            report
                .talks
                .push(audience.talk(&server, talk.rate, plan.measure).await?);
        }
    }
    report.judge();
    Ok(report)
}

fn talks(talks: &[rooms::Figures]) -> Vec<[String; 7]> {
    let head = [
        "rooms x occupants @ messages/s",
        "entered ms",
        "read/s",
        "p50 ms",
        "p99 ms",
        "CPU us/read",
        "wrong",
    ];
    let row = |talk: &rooms::Figures| {
        [
            talk.talk.clone(),
            format!("{:.0}", talk.entered_ms),
            format!("{:.0}", talk.per_second),
            format!("{:.2}", talk.p50_ms),
            format!("{:.2}", talk.p99_ms),
            format!("{:.2}", talk.cpu_us),
            talk.wrong.to_string(),
        ]
    };
    let head = std::iter::once(head.map(str::to_owned));
    head.chain(talks.iter().map(row)).collect()
}

/// Number of messages to each client whose node is killed.
const MESSAGES: usize = 50;
/// The most messages to all clients together, so that a large crowd measures its return and not the
/// throughput of one bridge.
const ALL_MESSAGES: usize = 40_000;

async fn measure(server: &Server, plan: &Plan, mode: Mode) -> Result<Figures> {
    let (ends, bytes) = (server.bridge_pairs(Transport::Tls).await?, plan.bytes);
    let (measured, spent) = server
        .carry(ends, Load { mode, bytes }, plan.measure)
        .await?;
    let each = spent.each(measured.received);
    Ok(Figures {
        nodes: u8::try_from(server.nodes.len())?,
        mode: mode.to_string(),
        cpu_us: each.cpu_us,
        own_cpu_us: each.own_cpu_us,
        resident_bytes: largest(server)?,
        load_average: load_average().unwrap_or_default(),
        measured,
    })
}

/// Memory of the largest node, bytes.
fn largest(server: &Server) -> Result<u64> {
    server.memory().max().context("no node runs")
}
