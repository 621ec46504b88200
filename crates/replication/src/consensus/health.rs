//! Members tell each other whether they can serve: whether they are ready, whether their disks
//! hang, and their [latency](super::latency).
//!
//! A link that works says nothing about that, and an administrator often reaches only one member.
//! So each member asks the others once a second, at a moment at which it is awake anyway
//! ([`xmpp_base::runtime::ticks`]). Before a decision that relies on a member, it *examines* that
//! member, which then syncs its log before it answers.
//!
//! The answer is the JSON of a [`Report`], so that it can get further fields.
//!
//! Bounds: one answer for each member, of at most [`MAX_BYTES`].

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{join, join_all};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout};
use xmpp_base::runtime::ticks;
use xmpp_base::system;
use xmpp_node_api::status::{Health, Latency, Readiness};

use super::Consensus;
use super::clock::Warnings;

/// What a member answers.
#[derive(Debug, Serialize, Deserialize)]
struct Report {
    #[serde(flatten)]
    health: Health,
    /// The member's time of day, for [`super::clock`].
    time: Option<u64>,
    latency: Option<Latency>,
    /// The member's estimate of the round trip to the asking member, for [`super::times`].
    round_trip: Option<Duration>,
    /// The term in which it leads, if it does.
    leads: Option<u64>,
}

/// What a member tells with its question, as JSON behind the first byte. The leader's own questions
/// wait behind its entries, so on a narrow link only this arrives in time.
#[derive(Serialize, Deserialize)]
struct HealthQuery {
    latency: Latency,
    /// See [`super::latency`].
    wants_probes: bool,
}

/// The last answers of the other members.
#[derive(Debug, Default)]
pub(super) struct Reports {
    by_member: Mutex<BTreeMap<u64, Report>>,
}

/// Asks the other members, for ever.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let mut leadership = consensus.leadership();
    let mut warnings = Warnings::default();

    loop {
        // A leader that has just started stamps no entry until it knows the others' times.
        tokio::select! {
            () = ticks::next(POLL_INTERVAL) => {}
            Ok(()) = leadership.changed(), if consensus.lacks_time() => {}
        }

        consensus.ask_all().await;
        // A follower needs the agreed time once it leads without the others' clocks.
        let reading = consensus.read_clocks();
        warnings.update(&consensus, reading);
    }
}

impl Consensus {
    /// Asks all other members now.
    pub async fn ask_all(&self) {
        let members = self.members().into_iter().map(|(id, _)| id);
        let others: Vec<u64> = members.filter(|id| *id != self.local.id).collect();
        self.reports
            .by_member
            .lock()
            .retain(|id, _| others.contains(id));
        self.clocks.lock().retain(&others);
        join_all(others.iter().map(|id| self.ask_health(*id, ASK))).await;
    }

    /// What a reachable member said last; none if it does not tell.
    pub fn health(&self, id: u64) -> Option<Health> {
        let told = self
            .reports
            .by_member
            .lock()
            .get(&id)
            .map(|it| it.health.clone());
        told.filter(|_| self.peers.connected(id))
    }

    /// The round trip that a member has measured on its own link to this node.
    pub(super) fn reported_round_trip(&self, id: u64) -> Option<Duration> {
        self.reports.by_member.lock().get(&id)?.round_trip
    }

    /// Asks a member whether it has succeeded the leader that this node knows.
    pub(super) async fn says_that_it_leads(&self, id: u64) -> bool {
        let term = self.term();
        let _ = timeout(self.times().silence, self.ask_health(id, ASK)).await;
        let reports = self.reports.by_member.lock();
        reports.get(&id).is_some_and(|it| it.leads >= Some(term))
    }

    /// Whether a member said last that its disk hangs.
    pub(super) fn disk_hangs(&self, id: u64) -> bool {
        self.health(id).is_some_and(|it| it.hanging().is_some())
    }

    /// Whether a member said last that it cannot serve.
    pub(super) fn is_unhealthy(&self, id: u64) -> bool {
        self.health(id).is_some_and(|it| it.problem().is_some())
    }

    /// Asks the members again that could not serve, so that a status blames none that has just
    /// recovered.
    pub async fn ask_unhealthy(&self) {
        let members = self.members().into_iter().map(|(id, _)| id);
        let unwell = members.filter(|id| self.is_unhealthy(*id));
        join_all(unwell.map(|id| self.ask_health(id, ASK))).await;
    }

    /// The health of another member after it has synced its log; none if it is unreachable or does
    /// not tell.
    pub async fn examine(&self, id: u64) -> Option<Health> {
        self.ask_health(id, EXAMINE).await
    }

    /// Whether another member has not said that it is about to stop.
    pub(super) async fn stays(&self, id: u64) -> bool {
        let health = self.ask_health(id, ASK).await;
        health.is_none_or(|it| !it.departing)
    }

    /// Syncs the log, unless the disk hangs. Meanwhile a node that has just joined or seen an
    /// election may become ready.
    pub async fn examine_self(&self, own: impl Fn() -> Health) {
        let settled = async {
            let waits = |it: Health| !it.ready.ok && !it.draining && it.hanging().is_none();
            while waits(own()) {
                sleep(POLL_PERIOD).await;
            }
        };
        let _ = join(self.try_disk(), timeout(self.hangs_after(), settled)).await;
    }

    /// Answers a request of the kind [`HEALTH`]. `own` gives the present health of this node.
    pub async fn answer_health(
        &self,
        from: u64,
        question: &[u8],
        own: impl Fn() -> Health,
    ) -> Bytes {
        if let Some(Ok(query)) = question.get(1..).map(serde_json::from_slice::<HealthQuery>) {
            let mut latencies = self.latencies.lock();
            latencies.note(from, query.latency, query.wants_probes);
        }

        if question.starts_with(EXAMINE) {
            self.examine_self(&own).await;
        }
        let round_trip = self.peers.link(from).and_then(|it| it.round_trip());
        let report = Report {
            health: own(),
            time: Some(system::now().unix_ms()),
            latency: Some(self.own_latency()),
            round_trip: round_trip.map(|it| it.long),
            leads: Some(self.term()).filter(|term| self.leads_in(*term)),
        };
        serde_json::to_vec(&report).unwrap_or_default().into()
    }

    async fn ask_health(&self, id: u64, question: &'static [u8]) -> Option<Health> {
        let latency = self.own_latency();
        let query = HealthQuery {
            latency,
            wants_probes: self.latencies.lock().wants_probes(),
        };
        let query = serde_json::to_vec(&query).unwrap_or_default();

        let report = async {
            // An examination may wait for two syncs: the one under way, and its own.
            let time_limit = 2 * self.hangs_after();
            let link = self.peers.link(id)?;
            match link
                .request(HEALTH, vec![question.into(), query.into()], time_limit)
                .await
            {
                Ok(answer) if answer.len() <= MAX_BYTES => serde_json::from_slice(&answer).ok(),
                // Only a decision needs an answer. For a status, the link tells whether the member
                // is there.
                Ok(_) | Err(_) => (question == EXAMINE).then(|| Report {
                    health: silent(),
                    time: None,
                    latency: None,
                    round_trip: None,
                    leads: None,
                }),
            }
        };
        let report = report.await;

        match report.as_ref().and_then(|it| it.time) {
            Some(time) => self.clocks.lock().note(id, time, Instant::now()),
            None => self.clocks.lock().forget(id),
        }

        if let Some(latency) = report.as_ref().and_then(|it| it.latency) {
            self.latencies.lock().note(id, latency, false);
        }

        let health = report.as_ref().map(|it| it.health.clone());
        let mut reports = self.reports.by_member.lock();
        match report {
            Some(report) => reports.insert(id, report),
            None => reports.remove(&id),
        };
        health
    }
}

/// Stands for the answer of a member that gave none in time.
fn silent() -> Health {
    Health {
        ready: Readiness {
            ok: false,
            reason: "it did not confirm a sync of its log in time".to_owned(),
        },
        draining: false,
        departing: false,
        pending: None,
        store: None,
        backup_volume: None,
        last_backup: None,
        backups: None,
        floating: None,
        memory_bytes: None,
    }
}

/// Kind of the request between nodes. The node as a whole answers it, since consensus alone does
/// not know its readiness.
pub const HEALTH: u8 = 33;
/// First byte of the request: answer at once.
const ASK: &[u8] = &[0];
/// First byte of the request: sync the log first.
const EXAMINE: &[u8] = &[1];
/// How often a member asks the others.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How often an examined node looks whether it is ready.
const POLL_PERIOD: Duration = Duration::from_millis(20);
/// The longest answer that is read.
const MAX_BYTES: usize = 4096;
