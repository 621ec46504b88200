//! `xmpp-bench` sends messages through clusters of one and of three nodes, and prints throughput,
//! latency, CPU time per message, and memory. It also compares three nodes with other servers and
//! other builds, and writes tests/bench/results.md.
//!
//! Exits with 1 if a message was lost, duplicated or out of order, if a measurement failed, or if
//! `--soak` found growth. Missed aims are only printed.

use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Command, ExitCode};
use std::time::{Duration, Instant};

use clap::{Parser, ValueEnum as _};
use rustix::process::{Resource, getrlimit, setrlimit};
use xmpp_bench::bench::{Plan, run};
use xmpp_bench::beside::{self, Part, soak};
use xmpp_bench::company::{MIN_PEOPLE, Size};
use xmpp_bench::crowd::{carrier, processes};
use xmpp_bench::load::Mode::{self, Rate, Window};
use xmpp_bench::peers::{Peer, relay};
use xmpp_bench::record::Records;
use xmpp_bench::report::{Output, conclude, time};
use xmpp_bench::rooms::Talk;
use xmpp_bench::scale::{CAUSES, Series};
use xmpp_bench::server::Transport;
use xmpp_bench::trace;

/// Measures clusters of real nodes on loopback, with pairs of bridges that use TLS. The nodes run
/// the program that `XMPP_NODE_BIN` names, or else the `xmpp-node` beside this one.
#[derive(Debug, Parser)]
#[command(version, group = clap::ArgGroup::new("comparison").multiple(true))]
struct Arguments {
    /// Size of a cluster; give it several times to measure several clusters [default: 1 and 3].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=7), default_values = ["1", "3"])]
    nodes: Vec<u8>,
    /// `window:N` keeps N messages on their way in each direction of each pair. `rate:N` sends N
    /// messages per second in total [default: window:64, rate:1000 and rate:5000; beside other
    /// servers also rate:100 and rate:20000; in the part `archive` rate:100, rate:500 and
    /// window:4; in the part `federation` rate:100 and window:16; in the part `pubsub` rate:1,
    /// rate:5 and rate:25; the parts `chatter`, `busy`,
    /// `feed`, `large`, `clusters` and `store-check` have one each].
    #[arg(long, value_name = "MODE", value_delimiter = ',')]
    mode: Vec<Mode>,
    /// Duration of the measurement of each mode, and the time within which people enter
    /// conferences [default: 10s; in the part `idle` 30s, in which each client is pinged
    /// once; with `--soak` 1h for the whole run].
    #[arg(long = "for", value_name = "TIME", value_parser = time)]
    measure: Option<Duration>,
    /// Number of pairs of bridges, each on two nodes.
    #[arg(long, value_name = "N", default_value = "1", value_parser = clap::value_parser!(u8).range(1..=100))]
    pairs: u8,
    /// Size of a message in bytes.
    #[arg(long, value_name = "N", default_value = "300", value_parser = clap::value_parser!(u32).range(150..=200_000))]
    bytes: u32,
    /// Number of idle clients on one node [default: 10000; in a comparison 3000 on each server].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(0..=100_000))]
    clients: Option<u32>,
    /// Number of clients in the part `archive`, and in each of those from `chatter` to `idle`
    /// [default: as `--part` says].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(2..=100_000), requires = "part")]
    crowd: Option<u32>,
    /// Number of people in the company of the parts `day` and `sizing`; with `--soak`, the default
    /// is 100.
    #[arg(long, value_name = "N", default_value = "10000", default_value_if("soak", "true", "100"), value_parser = clap::value_parser!(u32).range(MIN_PEOPLE as i64..=500_000))]
    people: u32,
    /// Members of its shared roster group [default: a tenth of the people, at most 1000].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(0..=1000), requires = "part")]
    group: Option<u16>,
    /// Give the company small avatars, key bundles and personal archives, to save disk space.
    #[arg(long, requires = "part")]
    lean: bool,
    /// Let everybody in the company log in [default: a tenth of the people have left].
    #[arg(long, requires = "part")]
    all_online: bool,
    /// Number of concurrent logins or conversations in the part `day`.
    #[arg(long, value_name = "N", default_value = "32", value_parser = clap::value_parser!(u8).range(1..))]
    at_once: u8,
    /// Number of devices that each person has online in the part `day`.
    #[arg(long, value_name = "N", default_value = "1", value_parser = clap::value_parser!(u8).range(1..=3))]
    devices: u8,
    /// In the part `day`, kill one of the three members before anybody logs in.
    #[arg(long, requires = "part")]
    member_down: bool,
    /// After the part `day`, take a snapshot while everybody is still online. Then kill the
    /// leader, and resume its sessions at the other two members.
    #[arg(long, requires = "part", conflicts_with = "member_down")]
    kill_member: bool,
    /// In the part `day`, measure only the servers of `--beside`.
    #[arg(long, requires = "beside")]
    peers_only: bool,
    /// Maximum duration of the parts `day` and `sizing` on one server, including the loading of
    /// the company, and of each day of `--soak`.
    #[arg(long, value_name = "TIME", default_value = "1h", value_parser = time)]
    timeout: Duration,
    /// Number of clients whose node is killed while they receive messages.
    #[arg(long, value_name = "N", default_value = "200", value_parser = clap::value_parser!(u32).range(0..=10_000))]
    returning: u32,
    /// Show these clients a certificate with an RSA key of so many bits, which `openssl` makes
    /// [default: a key on P-256].
    #[arg(long, value_name = "BITS", value_parser = clap::value_parser!(u32).range(2048..=4096))]
    rsa: Option<u32>,
    /// Compare three nodes with these servers, which Debian has as packages; without a name, with
    /// all.
    #[arg(long, value_name = "SERVER", value_delimiter = ',', num_args = 0.., group = "comparison")]
    beside: Option<Vec<Peer>>,
    /// Compare with this other build of `xmpp-node`, or the one in this folder; can be given
    /// several times. Unless a part from `day` to `idle` is given, or `archive` without
    /// `--beside`, this adds the part `builds`.
    #[arg(
        long,
        value_name = "PATH",
        group = "comparison",
        required_if_eq("part", "builds")
    )]
    build: Vec<PathBuf>,
    /// In the parts from `chatter` to `idle`, compare with this build when its streams always have
    /// so many threads of their own.
    #[arg(long, value_name = "N", requires = "part")]
    threads: Option<u8>,
    /// Compare with this build too when its services for chat are on.
    #[arg(long, requires = "build")]
    chat: bool,
    /// Messages in the stores of the part `history`; each number gets a cluster. Ten million take
    /// 13 GB of disk.
    #[arg(long, value_name = "N", value_delimiter = ',', default_value = "100000,10000000", value_parser = clap::value_parser!(u64).range(beside::MIN_MESSAGES..=1_000_000_000))]
    messages: Vec<u64>,
    /// Size of each of the three stores in the part `store-check`.
    #[arg(long, value_name = "N", default_value = "5120", value_parser = clap::value_parser!(u64).range(16..=1 << 20))]
    store_mib: u64,
    /// Measure the cost against the number of nodes, bytes, bridges, clients, rooms or users;
    /// without a name, against all. Sizes may follow, as in `users:1000,10000`.
    #[arg(long, value_name = "WHAT", num_args = 0.., default_missing_values = CAUSES, group = "comparison", required_if_eq("part", "scale"))]
    scale: Vec<Series>,
    /// The parts of a comparison [default: with `--beside`, those from rest to federation].
    #[arg(long, value_delimiter = ',', group = "comparison")]
    part: Vec<Part>,
    /// How bridges connect in the part `bridges`.
    #[arg(long, value_delimiter = ',', default_value = "tls,plain")]
    transport: Vec<Transport>,
    /// Kills of the leader in the part `failover`.
    #[arg(long, value_name = "N", default_value = "200", value_parser = clap::value_parser!(u32).range(1..))]
    kills: u32,
    /// Keep each part of a comparison in this folder, as JSON and as a plot, and write the figures
    /// of all parts that are there into FOLDER.md.
    #[arg(long, value_name = "FOLDER", requires = "comparison")]
    keep: Option<PathBuf>,
    /// Measure nothing, but write plots and page again from the JSON in this folder.
    #[arg(long, value_name = "FOLDER", conflicts_with = "comparison")]
    render: Option<PathBuf>,
    /// Follow single stanzas through three nodes beside each load, and show the time of each step.
    #[arg(long, conflicts_with_all = ["comparison", "render"])]
    trace: bool,
    /// Repeat the working day on the same processes, and fail if anything still grows in the
    /// second half. `--people`, `--devices` and `--at-once` shape the day.
    #[arg(long, conflicts_with_all = ["comparison", "render", "trace", "nodes", "member_down", "kill_member"])]
    soak: bool,
    #[arg(long, hide = true, num_args = 5..=6)]
    as_relay: Option<Vec<String>>,
    #[arg(long, hide = true, num_args = 6)]
    as_crowd: Option<Vec<String>>,
    #[arg(long, hide = true)]
    as_carrier: bool,
    /// How often each server gets each load in a comparison; medians are shown.
    #[arg(long, value_name = "N", default_value = "3", value_parser = clap::value_parser!(u8).range(1..=100))]
    rounds: u8,
    /// What is said in chat rooms: 100x10@1000 is 100 rooms of 10 occupants, and 1000 messages per
    /// second in all. `none` measures no rooms [default: 100x10 at 10, 100 and 1000, and 1x500
    /// at 1, 10 and 50].
    #[arg(long = "rooms", value_name = "TALK", value_parser = talk, value_delimiter = ',', default_values = [
        "100x10@10", "100x10@100", "100x10@1000", "1x500@1", "1x500@10", "1x500@50"
    ])]
    talks: Vec<Option<Talk>>,
    /// Format of the figures on standard output; progress goes to standard error.
    #[arg(short, long, value_enum, default_value = "text")]
    output: Output,
}

fn talk(text: &str) -> Result<Option<Talk>, String> {
    match text {
        "none" => Ok(None),
        text => text.parse().map(Some),
    }
}

fn given_or<T: Clone>(given: Vec<T>, usual: &[T]) -> Vec<T> {
    if given.is_empty() {
        usual.to_vec()
    } else {
        given
    }
}

/// The nodes inherit the environment, which a program with threads can change safely only by
/// starting anew.
fn set_log_filter() -> std::io::Result<()> {
    if std::env::var_os("XMPP_LOG").is_some_and(|filter| filter == trace::LOG_FILTER) {
        return Ok(());
    }
    Err(Command::new(std::env::current_exe()?)
        .args(std::env::args_os().skip(1))
        .env("XMPP_LOG", trace::LOG_FILTER)
        .exec())
}

#[tokio::main]
async fn main() -> ExitCode {
    xmpp_base::security::tls::install_provider();
    let arguments = Arguments::parse();
    if let Some(arguments) = &arguments.as_relay {
        eprintln!("the relay has ended: {:?}", relay::serve(arguments).await);
        return ExitCode::FAILURE;
    }
    if let Some(folder) = &arguments.render {
        return conclude(async { Records::render(folder) }, arguments.output).await;
    }
    // Each client is an open file, here and in the servers, which inherit the limit.
    let mut files = getrlimit(Resource::Nofile);
    files.current = files.maximum;
    if let Err(error) = setrlimit(Resource::Nofile, files) {
        eprintln!("the limit of open files stays as it is: {error}");
    }
    if let Some(arguments) = &arguments.as_crowd {
        if let Err(error) = processes::serve(arguments).await {
            eprintln!("idle clients: {error:#}");
        }
        // The runtime would wait for its reader of standard input.
        std::process::exit(1);
    }
    if arguments.as_carrier {
        if let Err(error) = carrier::serve().await {
            eprintln!("carried clients: {error:#}");
            return ExitCode::FAILURE;
        }
        return ExitCode::SUCCESS;
    }
    let began = Instant::now();
    let say = |line: &str| eprintln!("[{:>6.1} s] {line}", began.elapsed().as_secs_f64());
    let company = Size {
        people: arguments.people as usize,
        group: arguments.group.map(usize::from),
        is_lean: arguments.lean,
        is_all_online: arguments.all_online,
    };
    if arguments.soak {
        let plan = soak::Plan {
            during: arguments.measure.unwrap_or(Duration::from_secs(3600)),
            company,
            devices: arguments.devices.into(),
            at_once: arguments.at_once.into(),
            timeout: arguments.timeout,
        };
        return conclude(soak::run(&plan, &say), arguments.output).await;
    }
    let usual: &[Mode] = match arguments.beside {
        Some(_) => &[Rate(100), Rate(1000), Rate(5000), Rate(20_000), Window(64)],
        None => &[Window(64), Rate(1000), Rate(5000)],
    };
    let measure = arguments.measure.unwrap_or(Duration::from_secs(10));
    let crowd_modes = arguments.mode.clone();
    let archive_modes = given_or(arguments.mode.clone(), &[Rate(100), Rate(500), Window(4)]);
    let modes = given_or(arguments.mode, usual);
    if arguments.trace {
        let traces = async {
            set_log_filter()?;
            trace::run(&modes, arguments.bytes as usize, measure).await
        };
        return conclude(traces, arguments.output).await;
    }
    let talks = arguments.talks.into_iter().flatten().collect();
    let (mut parts, peers) = match arguments.beside {
        Some(peers) => (
            given_or(arguments.part, &Part::WITH_PEERS),
            given_or(peers, Peer::value_variants()),
        ),
        None => (arguments.part, Vec::new()),
    };
    let has_builds =
        |part: &Part| part.has_builds() || (*part == Part::Archive && peers.is_empty());
    if !parts.iter().any(has_builds) {
        parts.extend(arguments.build.first().map(|_| Part::Builds));
    }
    parts.extend(arguments.scale.first().map(|_| Part::Scale));
    if !parts.is_empty() {
        let plan = beside::Plan {
            parts,
            peers,
            builds: arguments.build,
            modes,
            archive_modes,
            crowd_modes,
            crowd: arguments.crowd.map(|clients| clients as usize),
            idle_measure: arguments.measure.unwrap_or(Duration::from_secs(30)),
            messages: arguments.messages,
            store_mib: arguments.store_mib,
            company,
            at_once: arguments.at_once.into(),
            devices: arguments.devices.into(),
            member_down: arguments.member_down,
            kill_member: arguments.kill_member,
            peers_only: arguments.peers_only,
            timeout: arguments.timeout,
            chat: arguments.chat,
            threads: arguments.threads,
            transports: arguments.transport,
            measure,
            rounds: arguments.rounds,
            pairs: arguments.pairs,
            bytes: arguments.bytes as usize,
            clients: arguments.clients.unwrap_or(3000) as usize,
            talks,
            kills: arguments.kills,
            scale: arguments.scale,
            keep: arguments.keep,
        };
        return conclude(beside::run(&plan, &say), arguments.output).await;
    }
    let plan = Plan {
        nodes: arguments.nodes,
        modes,
        measure,
        pairs: arguments.pairs,
        bytes: arguments.bytes as usize,
        clients: arguments.clients.unwrap_or(10_000) as usize,
        returning: arguments.returning as usize,
        rsa: arguments.rsa,
        talks,
    };
    let bench = run(&plan, say);
    conclude(bench, arguments.output).await
}
