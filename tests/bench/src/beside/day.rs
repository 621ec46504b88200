//! A working day of a company: the morning's login, then chat in pairs and in rooms.
//!
//! A day changes the data, and a server with a company needs much memory. So each server is loaded
//! anew for each round, and runs alone.

mod desk;
mod script;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use self::script::Day;
use super::chat::until_stored;
use super::{Part, Plan, build_name, soak};
use crate::company::Company;
use crate::measure::Usage;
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
    record.name = format!("day-{}", company.people);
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
                let note = |case: &str, figures: Figures| {
                    say(&format!("{case}: {figures:.1?}"));
                    record.note(case, name, Ok(figures));
                };
                let day = Day::new(&server, &company, (plan.devices, plan.at_once), &say);
                day.warm_up().await?;
                measure(&day, note).await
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
    let day = Day::new(server, company, (plan.devices, plan.at_once), say).repeated(number);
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
    day.evening().await
}

#[derive(Clone, Copy)]
enum Program<'a> {
    Ours(&'a Path),
    Peer(Peer),
}

/// Notes each phase as soon as it has ended. Notes their sum only if the server did all the work:
/// it delivered every stanza that was due, delivered no message twice, and has complete archives.
async fn measure(day: &Day<'_>, mut note: impl FnMut(&str, Figures)) -> Result<()> {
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
    for (figure, value) in [morning, pairs, rooms].into_iter().flatten() {
        use Figure::*;
        let old = whole.get(&figure).copied().unwrap_or_default();
        let new = match figure {
            CpuS | LoadCpuS | DoneS | Stanzas | WrittenMib | Elections | Lost | Disorder => {
                old + value
            }
            PeakMib | NodePeakMib => old.max(value),
            MemoryMib | NodeMib | SmallestMib => value,
            _ => continue,
        };
        whole.insert(figure, new);
    }
    let [lost, surplus] = [Figure::Lost, Figure::Disorder].map(|it| whole[&it]);
    ensure!(
        lost + surplus == 0.0,
        "{lost} stanzas are missing, and {surplus} were duplicated or unexpected"
    );
    note(WHOLE, whole);
    Ok(())
}

/// Measures from the first stanza until all that are due have arrived, and the server has stored
/// everything.
async fn phase(
    day: &Day<'_>,
    work: impl Future<Output = Result<Vec<Duration>>>,
) -> Result<Figures> {
    let (server, counts) = (day.server, &day.counts);
    let term = async || match server.lab() {
        Some(lab) => lab.metric(0, "xmpp_raft_term").await.map(Some),
        None => Ok(None),
    };
    let (first_term, usage, began) = (term().await?, Usage::start(server)?, Instant::now());
    counts.take();
    let mut latencies = work.await?;
    let (mut missing, mut done) = (day.missing(), Instant::now());
    while missing > 0 && (done.elapsed() < SILENCE || server.busy(GLANCE).await > RESTING_PERCENT) {
        sleep(GLANCE).await;
        if day.missing() < missing {
            (missing, done) = (day.missing(), Instant::now());
        }
    }
    let mut figures = until_stored(server, || usage.figures()).await?;
    counts.check()?;
    let (stanzas, surplus) = counts.take();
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
    Ok(figures)
}

const WHOLE: &str = "whole day";
/// A stanza is lost if none that is due has arrived for so long, and the server is idle.
const SILENCE: Duration = Duration::from_secs(10);
const GLANCE: Duration = Duration::from_millis(200);
const RESTING_PERCENT: f64 = 10.0;
