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
        let shown = |figure| tables::is_published(record.part, figure);
        let medians = markdown(&tables::medians(&records.iter().collect::<Vec<_>>(), shown));
        if plotted.is_empty() {
            blocks.push(medians);
        } else {
            let file = format!("{}.svg", record.name);
            fs::write(folder.join(&file), plot::svg(record, plotted)?)?;
            blocks.push(format!(
                "![{title}: a plot of the table below]({name}/{file})"
            ));
            blocks.push(format!(
                "<details><summary>Medians</summary>\n\n{medians}\n\n</details>"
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
        Part::Day | Part::Sizing | Part::Morning | Part::Resume => {
            facts.push(format!("{rounds} round(s)"))
        }
        _ => facts.push(format!("{rounds} x {seconds} s")),
    }
    if matches!(
        record.part,
        Part::Chatter | Part::Busy | Part::Feed | Part::Api
    ) {
        facts.push(format!("messages of {bytes} bytes"));
    }
    if matches!(
        record.part,
        Part::Bridges
            | Part::Clients
            | Part::Killed
            | Part::Archive
            | Part::Federation
            | Part::Clusters
            | Part::Uploads
            | Part::Builds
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
        Part::Day => (
            "A working day",
            "A company logs in, and chats in pairs and rooms. See the [method](README.md#the-working-day).",
            &[],
        ),
        Part::Sizing => (
            "A company at rest",
            "The cluster holds a company, and nobody is online. See the [method](README.md#sizing-runs).",
            &[],
        ),
        Part::Chatter => (
            "Light chat traffic",
            "Every five seconds, each client sends a message to a partner on another node.",
            &[],
        ),
        Part::Busy => (
            "Many busy clients",
            "Each client sends messages to a partner on another node, one at a time and without pauses. Clients without\n\
             XEP-0198 answer the pings with which this server confirms their deliveries.",
            &[],
        ),
        Part::Feed => (
            "One bridge writes to many clients",
            "A bridge on the leader sends messages to clients on all nodes, with one message in flight per client.",
            &[],
        ),
        Part::Morning => (
            "Mass login",
            "Users log in to all nodes, 32 at a time. Each user fetches the roster and sends presence with capabilities (XEP-0115). No\n\
             server queries these capabilities, because PEP is disabled. The run ends when every user has received the presence of all\n\
             contacts; each presence counts as a delivery. Latency is the time from connecting to receiving the roster. The other\n\
             servers load rosters at login, while this server keeps them in memory.",
            &[],
        ),
        Part::Conference => (
            "A large conference",
            "Participants on all nodes join one room at a constant rate, with 2 kB presences. The run ends when everyone has received\n\
             all presences. Each received presence counts as a delivery. Latency is the time until participants receive their own\n\
             presence. Logins are excluded.",
            &[],
        ),
        Part::Calls => (
            "Many small conferences",
            "Participants join rooms of 8 at a constant rate. A single conference focus sends each new participant a 30 kB Jingle\n\
             `session-initiate`, receives a 10 kB `session-accept`, and sends a 3 kB `source-add` to each earlier participant. Each\n\
             presence, request and result counts as a delivery.",
            &[],
        ),
        Part::Large => (
            "Large stanzas",
            "Two bridges on different nodes send each other messages with a text of 30 kB.",
            &[],
        ),
        Part::Resume => (
            "Session resumption",
            "All clients are connected to the leader, which is killed. The clients all reconnect to the same surviving node\n\
             simultaneously and resume their sessions. A bridge sends each client one message before the kill and one after it. CPU\n\
             time covers the two surviving nodes until all messages arrive, and is compared with the same number of bare TLS\n\
             handshakes. Latency is the time to resume a session.",
            &[],
        ),
        Part::Idle => (
            "Many idle clients",
            "All clients are connected to the leader and only answer its pings. Idle CPU is the percentage of one core that the busiest node uses.",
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
            "Twenty users on all nodes chat in pairs, and each message is archived for both its sender and its recipient. Each of this\n\
             server's three nodes writes to SQLite, ejabberd writes to PostgreSQL, and Prosody writes to SQLite. All use their default\n\
             durability settings. Prosody is also measured with a write-ahead log (WAL), although this Prosody version has no setting\n\
             for it. CPU time includes the database, and is measured until at least 1.3 s after the last message. For this server, the\n\
             measurement also continues until the stores have synced that message. Queries then check that the archives have grown by\n\
             two messages for each delivery.",
            &[],
        ),
        Part::Federation => (
            "Federation",
            "The load of the comparison with an archive, but the users of each pair are at two federated servers of the same kind. For\n\
             this server, these are two clusters of three nodes. Both sides archive each message, and the CPU time is that of both with\n\
             their databases. At `rate:100` messages travel singly, and with a window they travel in bursts.",
            &[],
        ),
        Part::Api => (
            "The HTTP API",
            "A back end calls `send_message` over open HTTPS connections to all nodes, from and to twenty connected users. Archives and\n\
             CPU time are as in the comparison with an archive. This server checks a token and an idempotency key for each request,\n\
             whereas ejabberd trusts the address. With a webhook, this server also posts `message.created` to a receiver on loopback.\n\
             Delays count from the time at which a request was due. `window:4` means four connections for each user.",
            &[],
        ),
        Part::Pubsub => (
            "Publish-subscribe",
            "One user publishes to a pubsub node that keeps ten items; `rate:5` means five items a second. Each subscriber is a user with\n\
             one client, which uses TLS and XEP-0198. Events have the type `headline`. The rows with a number of items show the cost of\n\
             200 further publications, one at a time, in a pubsub node without subscribers.",
            &[],
        ),
        Part::Clusters => (
            "Two clusters",
            "Twenty users chat in pairs as fast as they can, with archives. All three nodes of a cluster are confined to one core, and\n\
             each cluster has its own core. The load generator is not confined. A federated pair has one user in each cluster.",
            &[],
        ),
        Part::Uploads => (
            "Concurrent uploads",
            "Twenty users chat at `rate:500` while other users continuously upload 1 MiB files to the store through all nodes.",
            &[],
        ),
        Part::History => (
            "Large archives",
            "Messages of 128 users are written directly to the stores of two clusters, which are measured alternately. A client on each\n\
             node requests and verifies random pages of 50 messages, each message in a different disk block. To measure a page from disk, the\n\
             file is first evicted from the page cache. Node memory excludes that cache. Start time is the time until a killed follower is\n\
             ready and has opened its store, with a resolution of 20 ms.",
            &[],
        ),
        Part::Conversations => (
            "Conversations",
            "The median time in which a follower lists a user's newest 20 conversations with their unread counts.",
            &[],
        ),
        Part::UserSearch => (
            "User search",
            "The time that a client of a follower waits for a search, at four searches per second. All display names have accents.",
            &[],
        ),
        Part::StoreCheck => (
            "Checking large stores",
            "Three members are measured alternately without a background pass, and in each of its two phases. A whole pass takes the sum\n\
             of the projected hours. Latencies are those of messages between bridges, and the stores get no new records. Idle CPU is the\n\
             share of a core that one node uses without these messages. The files are in the page cache as far as they fit.",
            &[],
        ),
        Part::Isolation => (
            "Isolation under abuse",
            "One user with nine sessions, or 100 guests, continuously send the most expensive known requests to all nodes. Deliveries\n\
             count the stanzas that these senders receive. The other columns describe three ordinary users, who each send 50 requests per\n\
             second: messages, room messages, and roster, archive and PEP queries. Each case uses a new cluster with default limits, and\n\
             includes the initial burst. To select cases, set `XMPP_BENCH_CASE='vCards|roster'`.",
            &[],
        ),
        Part::Builds => (
            "Beside other builds",
            "Bridges send messages to each other through three nodes of each build.",
            COST,
        ),
        Part::Failover => (
            "Failover",
            "The leader is killed repeatedly while six pairs of bridges on all nodes exchange messages. The result of each kill is the\n\
             longest gap between two deliveries for any pair.",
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
