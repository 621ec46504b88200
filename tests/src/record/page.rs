//! Writes the figures of a page in Markdown. What stands outside of its two marks stays as it is.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context as _, Result};

use super::tables::{self, markdown};
use super::{Figure, Record, plot};
use crate::beside::Part;

/// Writes the plots into `folder`, and the page beside it.
pub(super) fn write(folder: &Path, records: &[Record]) -> Result<()> {
    let name = folder
        .file_name()
        .context("the folder has no name")?
        .display();
    let mut blocks: Vec<String> = Vec::new();
    for records in records.chunk_by(|one, next| one.part == next.part) {
        let record = &records[0];
        let (title, method, plotted) = section(record.part);
        blocks.extend([format!("## {title}"), method.to_owned()]);
        blocks.extend(tables::ratios(record).as_ref().map(markdown));
        let medians = markdown(&tables::medians(&records.iter().collect::<Vec<_>>()));
        if plotted.is_empty() {
            blocks.push(medians);
        } else {
            let file = format!("{}.svg", record.name);
            fs::write(folder.join(&file), plot::svg(record, plotted)?)?;
            blocks.push(format!(
                "![{title}: a plot of the table below]({name}/{file})"
            ));
            blocks.push(format!(
                "<details><summary>All medians</summary>\n\n{medians}\n\n</details>"
            ));
        }
        for record in records {
            blocks.extend(
                record
                    .failures
                    .iter()
                    .map(|failure| format!("**Failed:** {failure}")),
            );
            blocks.push(format!(
                "<sub>[{0}.json]({name}/{0}.json): {1}</sub>",
                record.name,
                circumstances(record)
            ));
        }
    }
    let path = folder.with_added_extension("md");
    let old = match fs::read_to_string(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
        read => read?,
    };
    let (before, rest) = old.split_once(BEGIN).unwrap_or((&old, END));
    let (_, after) = rest
        .split_once(END)
        .with_context(|| format!("{} lacks the line {END}", path.display()))?;
    Ok(fs::write(
        &path,
        format!("{before}{BEGIN}\n{}\n\n{END}{after}", blocks.join("\n\n")),
    )?)
}

/// How, with what and where a record was measured.
pub(super) fn circumstances(record: &Record) -> String {
    let Record {
        rounds,
        seconds,
        pairs,
        bytes,
        machine,
        ..
    } = record;
    let mut facts: Vec<String> = record.programs.iter().cloned().collect();
    match record.part {
        Part::Failover => {}
        Part::Morning | Part::Resume => facts.push(format!("{rounds} round(s)")),
        _ => facts.push(format!("{rounds} x {seconds} s")),
    }
    if matches!(record.part, Part::Chatter | Part::Busy | Part::Feed) {
        facts.push(format!("messages of {bytes} bytes"));
    }
    if matches!(
        record.part,
        Part::Bridges | Part::Clients | Part::Killed | Part::Archive | Part::Uploads | Part::Builds
    ) {
        facts.push(format!("{pairs} pair(s), messages of {bytes} bytes"));
    }
    facts.push(machine.to_string());
    facts.join("; ")
}

/// Title, method and plotted figures of a part.
const fn section(part: Part) -> (&'static str, &'static str, &'static [Figure]) {
    const COST: &[Figure] = &[Figure::CpuUs, Figure::P50Ms, Figure::P99Ms];
    match part {
        Part::Chatter => (
            "Many clients that chat a little",
            "Each client sends its partner on another node a message every five seconds.",
            &[],
        ),
        Part::Busy => (
            "Many busy clients",
            "Each client sends its partner on another node the next message as soon as the last one has arrived.",
            &[],
        ),
        Part::Feed => (
            "One bridge writes to many clients",
            "A bridge on the leader sends each client the next message as soon as the last one has arrived. The clients are on all nodes.",
            &[],
        ),
        Part::Morning => (
            "The morning's login",
            "Users log in at all nodes, 32 at a time. Each fetches the roster and sends presence with capabilities (XEP-0115), for which no\n\
             server asks, since none has PEP. The load ends when all have the presence of all their contacts; each of these is a delivery.\n\
             The latency is the time from connecting until the roster has come. The peers load each roster at the login; our nodes have all in memory.",
            &[],
        ),
        Part::Conference => (
            "A large conference",
            "People on all nodes enter one room at an even pace, with presences of 2 kB. The load ends when each has the presence of all; each\n\
             of these is a delivery. The latency is the time until a participant has the own presence. Logins do not count.",
            &[],
        ),
        Part::Calls => (
            "Many small conferences",
            "People enter rooms of 8 in the same way. One focus sends each a Jingle `session-initiate` of 30 kB, gets a `session-accept` of\n\
             10 kB, and sends a `source-add` of 3 kB to each who was there before. Each presence, request and result is a delivery.",
            &[],
        ),
        Part::Large => (
            "Large stanzas",
            "Two bridges on different nodes send each other messages with a text of 30 kB.",
            &[],
        ),
        Part::Resume => (
            "The node of many clients dies",
            "All clients are on the leader, which is killed. They all connect to one other node at once, log in, and resume their sessions.\n\
             A bridge sends each a message before the kill and one after it. The CPU time is that of the two other nodes until all have both.\n\
             Beside it stands that for as many TLS handshakes without a stream. The latency is the time until a session is resumed.",
            &[],
        ),
        Part::Idle => (
            "Many idle clients",
            "All clients are on the leader, and only answer its pings. The share of a core is that of the busiest node.",
            &[],
        ),
        Part::Rest => (
            "At rest",
            "Nobody is connected. The CPU time is that of one node, the memory that of all.",
            &[],
        ),
        Part::Login => (
            "Logins and idle clients",
            "Clients connect to all nodes with TLS, log in with SCRAM-SHA-256, bind a resource, enable XEP-0198, and stay.",
            &[],
        ),
        Part::Bridges => (
            "Between bridges",
            "The two bridges of a pair send messages to each other. In a cluster they are on different nodes.",
            COST,
        ),
        Part::Clients => (
            "Between clients",
            "The two clients of a pair send messages to each other. In a cluster they are on different nodes.",
            COST,
        ),
        Part::Killed => (
            "A node is killed",
            "The node of one bridge is killed, and the bridge connects to the next one. In our cluster that node is the leader.\n\
             A message that came back as an error counts as not delivered.",
            &[],
        ),
        Part::Rooms => (
            "Chat rooms",
            "`100x10@1000` means 100 rooms of 10 occupants, who write 1000 messages a second in all. Each message is delivered to\n\
             every occupant of its room. In a cluster, the occupants of a room are on all nodes.",
            COST,
        ),
        Part::Archive => (
            "With an archive",
            "Twenty users on all nodes chat in pairs, and each message is archived for both. Each of our three nodes writes it to SQLite,\n\
             ejabberd to PostgreSQL, and Prosody to SQLite, all with their default durability. Prosody is also measured with a\n\
             write-ahead log (WAL), which its version has no setting for. The CPU time includes that of the database,\n\
             and runs until all our stores have synced the last message, at least 1.3 s after it on every server. Queries then check that\n\
             the archives have grown by two messages for each delivery.",
            &[],
        ),
        Part::Uploads => (
            "Beside uploads",
            "The same twenty users chat at `rate:500`, while others upload one file of 1 MiB after the other into the store, at all nodes.",
            &[],
        ),
        Part::History => (
            "Large archives",
            "The messages of 128 users are written straight into the stores of two clusters, which then take turns. A client on each node\n\
             asks for pages of 50 at random places, and checks them. Each message of a page lies in another block of the file. For a page\n\
             from disk, the file is first dropped from the system's cache, which the memory of a node does not include. The start is that\n\
             of a killed follower, until it is ready and has opened its store; it is exact to 20 ms.",
            &[],
        ),
        Part::Isolation => (
            "Beside a greedy user",
            "One user with nine sessions, or 100 guests, send the most expensive requests that we know to all nodes, without a pause.\n\
             Deliveries are what they get. The other columns are those of three other users, each of whom sends 50 requests a second:\n\
             messages, room messages, and requests for roster, archive and PEP. Each case has a new cluster with default limits, and the\n\
             first burst counts. `XMPP_BENCH_CASE='vCards|roster'` selects cases.",
            &[],
        ),
        Part::Builds => (
            "Beside other builds",
            "Bridges send messages to each other through three nodes of each build.",
            COST,
        ),
        Part::Failover => (
            "Failover",
            "The leader is killed again and again while six pairs of bridges on all nodes send messages. Each kill counts with the\n\
             longest time between two deliveries in any direction of any pair, which is 12 ms without a fault.",
            &[],
        ),
        Part::Scale => (
            "Growth",
            "Each row is a new cluster in which one thing has grown: nodes, bytes of a message, connected bridges, idle clients on\n\
             the leader, rooms of 10 occupants, or users. Bridges then send at `rate:1000` for CPU time and p99, and at `window:64`\n\
             for the most deliveries. Memory, snapshot and start are measured once; the start is that of a killed follower.\n\
             The snapshot includes about 0.2 MiB of stanzas under way. Its time is exact to a few ms, that of the start to 20 ms.\n\
             Clients are on several nodes only where the leader may not open enough files (`ulimit -Hn`). The killed follower\n\
             then has clients too, whose sessions are detached while it starts.",
            &[],
        ),
    }
}

const BEGIN: &str = "<!-- From here on, `xmpp-bench --keep` writes this page. -->\n";
const END: &str = "<!-- Up to here, `xmpp-bench --keep` writes this page. -->\n";
