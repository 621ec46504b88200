//! A working day of a company: the morning's login, then chat in pairs and in rooms.
//!
//! A day changes the data, and a server with a company needs much memory. So each server is loaded
//! anew for each round, and runs alone.

mod desk;
mod script;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use self::script::{Day, Resumed};
use super::chat::until_stored;
use super::{Part, Plan, build_name, soak};
use crate::company::Company;
use crate::company::import::{force_snapshot, healthy};
use crate::measure::{Members, Usage};
use crate::peers::Peer;
use crate::record::{Figure, Figures, Record};
use crate::report::{milliseconds, quantile};
use crate::server::{OURS, Server};

pub(super) async fn run(
    (binary, builds): (&Path, &[PathBuf]),
    plan: &Plan,
    say: &dyn Fn(&str),
) -> Result<Record> {
    let (company, mut record) = (Company::new(plan.company), Record::new(Part::Day, plan)?);
    // Days with everybody online are compared by size, so each of their rows names it.
    let (name, size) = match (plan.company.is_all_online, company.people) {
        (true, people) => (format!("day-online-{people}"), format!("{people} online, ")),
        (false, people) => (format!("day-{people}"), String::new()),
    };
    record.name = name;
    record.programs.insert(format!(
        "{} people{} with {} device(s), a group of {}, {} at a time{}",
        company.people,
        if plan.company.is_lean { " (lean)" } else { "" },
        plan.devices,
        company.group,
        plan.at_once,
        if plan.member_down {
            ", one member down"
        } else {
            ""
        },
    ));
    let ours = (!plan.peers_only).then(|| (OURS.to_owned(), Program::Ours(binary)));
    let mut programs = Vec::from_iter(ours);
    let numbered = builds.iter().zip(1..);
    programs
        .extend(numbered.map(|(build, number)| (build_name(build, number), Program::Ours(build))));
    let peers = plan
        .peers
        .iter()
        .filter(|peer| matches!(peer, Peer::Ejabberd | Peer::Prosody));
    programs.extend(peers.map(|peer| (peer.name().to_owned(), Program::Peer(*peer))));
    for round in 1..=plan.rounds {
        for (name, program) in &programs {
            let say = |line: &str| say(&format!("day, round {round}, {name}: {line}"));
            let day = async {
                say("loading the company");
                let mut server = match *program {
                    Program::Ours(binary) => Server::ours_of(binary, &company, &say).await?,
                    Program::Peer(peer) => Server::peer_of(peer, &company).await?,
                };
                if plan.member_down && server.lab().is_some() {
                    server.lose_member().await?;
                }
                record.programs.insert(server.version.clone());
                let mut note = |case: &str, Phase { figures, members }: Phase| {
                    say(&format!("{case}: {figures:.1?}"));
                    for (member, figures) in &members {
                        say(&format!("{case}, {member}: {figures:.1?}"));
                    }
                    record.note_with_members(&format!("{size}{case}"), name, figures, members);
                };
                let day = Day::new(&server, &company, (plan.devices, plan.at_once), &say)?;
                day.warm_up().await?;
                measure(&day, &mut note).await?;
                if plan.kill_member && server.lab().is_some() {
                    let written = snapshot(&day, &company).await;
                    note("snapshot", written.context("in the snapshot")?);
                    let killed = kill_leader(&day).await.context("after the kill")?;
                    note("leader killed", killed.clone());
                    check_deliveries(&killed.figures).context("after the kill")?;
                }
                anyhow::Ok(())
            };
            let ended = timeout(plan.timeout, day).await;
            if let Err(error) = ended.context("it takes longer than --timeout").flatten() {
                say(&format!("failed: {error:#}"));
                record.note(WHOLE, name, Err(error));
            }
        }
    }
    Ok(record)
}

/// Runs one of many days on the same server, after which everybody leaves. `at_noon` begins with
/// the chat in pairs.
pub(super) async fn repeat(
    (server, company): (&Server, &Company),
    (plan, number): (&soak::Plan, usize),
    say: &dyn Fn(&str),
    at_noon: impl Future<Output = Result<()>>,
) -> Result<()> {
    let day = Day::new(server, company, (plan.devices, plan.at_once), say)?.repeated(number);
    if number == 1 {
        day.warm_up().await?;
    }

    let phase_ended = Notify::new();
    let work = measure(&day, |_, _| phase_ended.notify_one());
    let noon = async {
        phase_ended.notified().await;
        at_noon.await
    };
    tokio::try_join!(work, noon)?;

    let counts = Arc::clone(&day.counts);
    day.evening().await?;
    let surplus = counts.take_surplus();
    ensure!(
        surplus == 0,
        "{surplus} late stanzas were duplicated or unexpected"
    );
    Ok(())
}

#[derive(Clone, Copy)]
enum Program<'a> {
    Ours(&'a Path),
    Peer(Peer),
}

/// The measurements of one phase.
#[derive(Clone)]
struct Phase {
    figures: Figures,
    members: BTreeMap<String, Figures>,
}

/// Notes each phase as soon as it has ended. Notes their sum only if the server did all the work:
/// it delivered every stanza that was due, delivered no message twice, and has complete archives.
async fn measure(day: &Day<'_>, mut note: impl FnMut(&str, Phase)) -> Result<()> {
    day.server.calm().await;
    let morning = phase(day, day.morning()).await.context("in the morning")?;
    note("morning", morning.clone());
    let pairs = phase(day, day.pairs()).await.context("in pairs")?;
    note("pairs", pairs.clone());
    let rooms = phase(day, day.rooms()).await.context("in rooms")?;
    note("rooms", rooms.clone());
    day.check_archives()
        .await
        .context("checking the archives")?;

    let mut whole = Figures::new();
    for (figure, value) in [morning, pairs, rooms]
        .into_iter()
        .flat_map(|it| it.figures)
    {
        use Figure::*;
        let old = whole.get(&figure).copied().unwrap_or_default();
        let new = match figure {
            CpuS | NodeCpuS | MainCpuS | LoadCpuS | DoneS | Stanzas | WrittenMib | Elections
            | Lost | Disorder => old + value,
            PeakMib | NodePeakMib => old.max(value),
            MemoryMib | NodeMib | SmallestMib | SnapshotMib => value,
            _ => continue,
        };
        whole.insert(figure, new);
    }
    check_deliveries(&whole)?;
    let (figures, members) = (whole, BTreeMap::new());
    note(WHOLE, Phase { figures, members });
    Ok(())
}

/// Makes all members write a snapshot with the sessions in it. Their regular ones come at any time
/// of the day, so their sizes cannot be compared.
async fn snapshot(day: &Day<'_>, company: &Company) -> Result<Phase> {
    let lab = day.server.lab().context("the cluster is ours")?;
    let work = async { force_snapshot(lab, company).await.map(|()| Vec::new()) };
    let mut written = phase(day, work).await?;
    let is_latency = |figure: Figure| matches!(figure, Figure::P50Ms | Figure::P99Ms);
    written.figures.retain(|figure, _| !is_latency(*figure));
    Ok(written)
}

/// Measures the two other members. The latencies are the times until sessions are resumed.
async fn kill_leader(day: &Day<'_>) -> Result<Phase> {
    let leader = healthy(day.server.lab().context("the cluster is ours")?).await?;
    day.server.write_off(leader)?;

    let mut resumed: Vec<Resumed> = Vec::new();
    let work = async {
        resumed = day.fail_over(leader).await?;
        anyhow::Ok(resumed.iter().map(|it| it.after).collect::<Vec<_>>())
    };
    let mut killed = phase(day, work).await?;

    let last = resumed.iter().map(|it| it.after).max().unwrap_or_default();
    let retries: u32 = resumed.iter().map(|it| it.retries).sum();
    killed.figures.extend([
        (Figure::Resumed, resumed.len() as f64),
        (Figure::ResumedS, last.as_secs_f64()),
        (Figure::Retries, f64::from(retries)),
    ]);
    Ok(killed)
}

fn check_deliveries(figures: &Figures) -> Result<()> {
    let [lost, surplus] = [Figure::Lost, Figure::Disorder].map(|it| figures[&it]);
    ensure!(
        lost + surplus == 0.0,
        "{lost} stanzas are missing, and {surplus} were duplicated or unexpected"
    );
    Ok(())
}

/// Measures from the first stanza until all that are due have arrived, and the server has stored
/// everything.
async fn phase(day: &Day<'_>, work: impl Future<Output = Result<Vec<Duration>>>) -> Result<Phase> {
    let (server, counts) = (day.server, &day.counts);
    let witness = server.members().next().context("a server has a node")?;
    let term = async || match server.lab() {
        Some(lab) => lab.metric(witness, "xmpp_raft_term").await.map(Some),
        None => Ok(None),
    };
    let members = Members::start(server).await;
    let (first_term, usage, began) = (term().await?, Usage::start(server)?, Instant::now());
    // A surplus from between two phases counts in the later one.
    counts.take_stanzas();
    let mut latencies = work.await?;
    let (mut missing, mut done) = (day.missing(), Instant::now());
    while missing > 0 && (done.elapsed() < SILENCE || server.busy(GLANCE).await > RESTING_PERCENT) {
        sleep(GLANCE).await;
        if day.missing() < missing {
            (missing, done) = (day.missing(), Instant::now());
        }
    }
    let read = || (usage.figures(), members.figures());
    let (mut figures, members) = until_stored(server, read).await?;
    for figure in [Figure::NodeCpuS, Figure::MainCpuS, Figure::SnapshotMib] {
        let highest = members.values().map(|it| it[&figure]).reduce(f64::max);
        figures.extend(highest.map(|value| (figure, value)));
    }
    counts.check()?;
    let (stanzas, surplus) = (counts.take_stanzas(), counts.take_surplus());
    latencies.sort_unstable();
    figures.extend([
        (Figure::DoneS, (done - began).as_secs_f64()),
        (Figure::Stanzas, stanzas as f64),
        (Figure::P50Ms, milliseconds(quantile(&latencies, 0.5))),
        (Figure::P99Ms, milliseconds(quantile(&latencies, 0.99))),
        (Figure::Lost, day.forget_missing() as f64),
        (Figure::Disorder, surplus as f64),
    ]);
    let terms = first_term.zip(term().await?);
    figures.extend(terms.map(|(first, last)| (Figure::Elections, last - first)));
    Ok(Phase { figures, members })
}

const WHOLE: &str = "whole day";
/// A stanza is lost if none that is due has arrived for so long, and the server is idle.
const SILENCE: Duration = Duration::from_secs(10);
const GLANCE: Duration = Duration::from_millis(200);
const RESTING_PERCENT: f64 = 10.0;
