//! The parts in which servers take turns.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use tokio::time::{sleep, timeout};

use super::{Part, Plan, case, chat};
use crate::crowd;
use crate::failover::STOOD;
use crate::load::{self, Ends, Load, Measured, Mode};
use crate::measure::Spent;
use crate::record::{Figure, Figures, Record};
use crate::report::mebibytes;
use crate::rooms::Audience;
use crate::server::{Server, Transport};

/// One part on its servers.
pub(super) struct Comparison<'a> {
    pub(super) record: Record,
    plan: &'a Plan,
    servers: Vec<&'a Server>,
    say: &'a dyn Fn(&str),
}

impl<'a> Comparison<'a> {
    pub(super) async fn new(
        part: Part,
        plan: &'a Plan,
        servers: Vec<&'a Server>,
        say: &'a dyn Fn(&str),
    ) -> Result<Self> {
        for server in &servers {
            server.calm().await;
        }
        let mut record = Record::new(part, plan)?;
        let versions = servers.iter().map(|server| server.version.clone());
        record
            .programs
            .extend(versions.filter(|version| !version.is_empty()));
        Ok(Self {
            record,
            plan,
            servers,
            say,
        })
    }

    /// Measures each case on each server in each round. Each round begins with another server.
    pub(super) async fn take<T: Copy>(
        &mut self,
        cases: &[(String, T)],
        mut measure: impl AsyncFnMut(&Server, T) -> Result<Figures>,
    ) {
        for round in 0..usize::from(self.plan.rounds) {
            for (name, case) in cases {
                for server in self
                    .servers
                    .iter()
                    .cycle()
                    .skip(round)
                    .take(self.servers.len())
                {
                    (self.say)(&format!(
                        "{}, round {}: {name}, {}",
                        self.record.name,
                        round + 1,
                        server.name
                    ));
                    let measured =
                        timeout(self.plan.measure + OVERDUE, measure(server, *case)).await;
                    let mut measured = measured.context("it does not end").flatten();
                    // The processes of PostgreSQL share memory, so their sum would be wrong.
                    if let Ok(figures) = &mut measured
                        && !matches!(
                            self.record.part,
                            Part::Archive | Part::Federation | Part::Api
                        )
                    {
                        let memory = mebibytes(server.memory().sum());
                        figures.entry(Figure::MemoryMib).or_insert(memory);
                    }
                    self.record.note(name, &server.name, measured);
                    server.calm().await;
                }
            }
        }
    }

    /// Servers at rest do not disturb each other, so all are measured at once.
    pub(super) async fn rest(&mut self) {
        sleep(STARTED).await;
        for _ in 0..self.plan.rounds {
            let busy = self
                .servers
                .iter()
                .map(|server| server.busy(self.plan.measure));
            for (server, busy) in self
                .servers
                .iter()
                .zip(futures::future::join_all(busy).await)
            {
                let figures = [
                    (Figure::RestPercent, busy),
                    (Figure::MemoryMib, mebibytes(server.memory().sum())),
                ];
                self.record
                    .note("at rest", &server.name, Ok(figures.into()));
            }
        }
    }

    /// The clients of a round stay, since those of the next one would otherwise reuse their memory.
    pub(super) async fn login(&mut self) {
        let (plan, mut staying) = (self.plan, Vec::new());
        let each = plan.clients.div_ceil(plan.rounds.into());
        let case = (each > 0).then(|| (format!("{each} more clients"), each));
        self.take(case.as_slice(), async |server, clients| {
            let (idle, clients) = crowd::idle(server, clients, plan.measure).await?;
            staying.push(clients);
            Ok([
                (Figure::LoginMs, idle.tls_ms + idle.login_ms),
                (Figure::TlsMs, idle.tls_ms),
                (Figure::KibEach, idle.kib_each),
            ]
            .into())
        })
        .await;
    }

    pub(super) async fn bridges(&mut self, transports: &[Transport]) {
        for server in &self.servers {
            // A fault shows again in the turns, which note it.
            let _ = warm_up(server).await;
        }
        let (plan, mut cases) = (self.plan, Vec::new());
        for &mode in &plan.modes {
            cases.extend(
                transports
                    .iter()
                    .map(|&transport| (case(mode, transport), (mode, transport))),
            );
        }
        self.take(&cases, async |server, (mode, transport)| {
            let (ends, bytes) = (server.bridge_pairs(transport).await?, plan.bytes);
            exchange(server, ends, Load { mode, bytes }, plan.measure).await
        })
        .await;
    }

    pub(super) async fn clients(&mut self) {
        let plan = self.plan;
        let cases: Vec<_> = plan
            .modes
            .iter()
            .map(|&mode| (case(mode, Transport::Tls), mode))
            .collect();
        self.take(&cases, async |server, mode| {
            let (ends, bytes) = (server.client_pairs().await?, plan.bytes);
            exchange(server, ends, Load { mode, bytes }, plan.measure).await
        })
        .await;
    }

    /// Measures each mode beside so many uploads at once.
    pub(super) async fn chat(&mut self, cases: &[(String, (Mode, usize, chat::Placement))]) {
        let plan = self.plan;
        let crowd = plan.crowd.filter(|_| self.record.part == Part::Archive);
        let users = crowd.unwrap_or(chat::USERS).next_multiple_of(2);
        self.record.pairs = (users / 2) as u8;
        let placement = cases.last().map_or(chat::LOCAL, |(_, case)| case.2);
        for server in &self.servers {
            // A fault shows again in the turns, which note it.
            let case = (Mode::Window(1), 0, placement);
            let _ = chat::measure(server, users, case, plan, WARM_UP).await;
        }
        self.take(cases, async |server, case| {
            chat::measure(server, users, case, plan, plan.measure).await
        })
        .await;
    }

    pub(super) async fn killed(&mut self) {
        let load = Load {
            mode: Mode::Rate(1000),
            bytes: self.plan.bytes,
        };
        let during = self.plan.measure;
        self.take(
            &[(case(load.mode, Transport::Tls), load)],
            async |server, load| {
                let (victim, ends) = (
                    server.first().await?,
                    server.bridge_pairs(Transport::Tls).await?,
                );
                let fault = async {
                    server.kill(victim).await;
                    sleep(during).await;
                };
                let (measured, ()) = load::run(ends, load, STOOD, fault).await?;
                server.revive(victim).await?;
                Ok([
                    (Figure::GapMs, measured.gap_us as f64 / 1000.0),
                    (Figure::Lost, measured.lost as f64),
                    (Figure::Disorder, measured.disorder as f64),
                ]
                .into())
            },
        )
        .await;
    }

    /// Filling a large room takes much longer than measuring it, so its occupants stay for all
    /// rates and rounds.
    pub(super) async fn rooms(&mut self) {
        let plan = self.plan;
        for talks in plan.talks.chunk_by(|one, next| one.has_rooms_of(*next)) {
            let mut audiences = std::collections::HashMap::new();
            for server in &self.servers {
                (self.say)(&format!("rooms: occupants enter, {}", server.name));
                audiences.insert(server.name.clone(), Audience::enter(server, talks[0]).await);
            }
            let cases: Vec<_> = talks
                .iter()
                .map(|talk| (talk.to_string(), talk.rate))
                .collect();
            self.take(&cases, async |server, rate| {
                let audience = audiences[&server.name]
                    .as_ref()
                    .map_err(|error| anyhow::anyhow!("{error:#}"))?;
                let talk = audience.talk(server, rate, plan.measure).await?;
                let mut figures = Figures::from([
                    (Figure::CpuUs, talk.cpu_us),
                    (Figure::PerSecond, talk.per_second),
                    (Figure::P50Ms, talk.p50_ms),
                    (Figure::P99Ms, talk.p99_ms),
                    (Figure::P999Ms, talk.p999_ms),
                    (Figure::EnteredMs, talk.entered_ms),
                    (Figure::Wrong, talk.wrong as f64),
                ]);
                figures.extend(talk.instructions.map(|each| (Figure::Instructions, each)));
                Ok(figures)
            })
            .await;
        }
    }
}

/// Erlang compiles a module when it is first used, which must not count as the cost of a stanza.
async fn warm_up(server: &Server) -> Result<()> {
    let load = Load {
        mode: Mode::Window(8),
        bytes: 300,
    };
    let ends = server.bridge_pairs(Transport::Tls).await?;
    server.carry(ends, load, WARM_UP).await.map(drop)
}

/// Measures a load for so long.
pub(super) async fn exchange(
    server: &Server,
    ends: Ends,
    load: Load,
    during: Duration,
) -> Result<Figures> {
    let (measured, spent) = server.carry(ends, load, during).await?;
    ensure!(measured.received > 0, "no message arrived in time");
    let each = spent.each(measured.received);
    let mut figures = deliveries(&measured);
    figures.extend(usage(server, spent));
    figures.insert(Figure::CpuUs, each.cpu_us);
    figures.extend(each.steal_percent.map(|part| (Figure::StealPercent, part)));
    figures.extend(each.instructions.map(|each| (Figure::Instructions, each)));
    Ok(figures)
}

/// The serial share and the memory of our nodes; nothing for a peer.
pub(super) fn usage(server: &Server, spent: Spent) -> Figures {
    let figures = [
        (Figure::SerialPercent, spent.serial_percent),
        (Figure::NodeMib, mebibytes(spent.largest_bytes)),
        (Figure::SmallestMib, mebibytes(spent.smallest_bytes)),
    ];
    server.lab().map(|_| figures.into()).unwrap_or_default()
}

/// What the ends of a load have seen.
pub(super) fn deliveries(measured: &Measured) -> Figures {
    Figures::from([
        (Figure::PerSecond, measured.per_second),
        (Figure::P50Ms, measured.p50_us as f64 / 1000.0),
        (Figure::P99Ms, measured.p99_us as f64 / 1000.0),
        (Figure::P999Ms, measured.p999_us as f64 / 1000.0),
        (Figure::Lost, measured.lost as f64),
        (Figure::Disorder, measured.disorder as f64),
    ])
}

const WARM_UP: Duration = Duration::from_millis(500);
/// ejabberd still works for a while after it has opened its ports.
const STARTED: Duration = Duration::from_secs(3);
/// A turn that takes so much longer than planned has failed. A peer needs minutes for a large
/// conference.
const OVERDUE: Duration = Duration::from_secs(400);
