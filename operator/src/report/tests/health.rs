//! The health of a cluster over time. Only the status carries it from one reconciliation to the
//! next.

use jiff::SignedDuration;

use super::*;

struct History {
    world: World,
    verdicts: Vec<Verdict>,
    predates_chart: bool,
    status: Option<XmppClusterStatus>,
    now: Timestamp,
}

impl History {
    fn new() -> Self {
        Self {
            world: World::good(),
            verdicts: Vec::new(),
            predates_chart: false,
            status: None,
            now: now(),
        }
    }

    fn problem(&mut self, kind: &'static str, reason: &str) {
        self.verdicts = vec![Verdict {
            kind,
            holds: Some(false),
            reason: reason.to_owned(),
            message: String::new(),
        }];
    }

    /// Reconciles so many seconds later.
    fn after(&mut self, seconds: i64) -> String {
        self.now += SignedDuration::from_secs(seconds);
        self.status = Some(self.world.with(|found| {
            let mut found = found.clone();
            found.now = self.now;
            found.jitsi_predates_chart = self.predates_chart;
            found.backup_findings.conditions.clone_from(&self.verdicts);
            status(&found, self.status.as_ref())
        }));
        self.summary()
    }

    fn fails_after(&mut self, seconds: i64) -> String {
        self.now += SignedDuration::from_secs(seconds);
        let before = self.status.as_ref();
        self.status = Some(failed(
            &self.world.cluster,
            "ApiError",
            "",
            before,
            self.now,
        ));
        self.summary()
    }

    /// The summarising conditions that are true, and whether `Healthy` is false.
    fn summary(&self) -> String {
        let all = self.status.iter().flat_map(|it| &it.conditions);
        let found = all.filter_map(|it| match (&*it.type_, &*it.status) {
            (kind @ ("Degraded" | "Healthy" | "Reconciling" | "Stalled"), "True") => Some(kind),
            ("Healthy", "False") => Some("Unhealthy"),
            _ => None,
        });
        found.collect::<Vec<_>>().join(" ")
    }

    fn stop_members(&mut self, waiting: Waiting) {
        self.world.view.pods.clear();
        self.world.plan.step = Step::Wait(waiting);
        self.world.cluster.spec.hibernated = waiting == Waiting::Hibernated;
    }
}

const STALLED: &str = "Degraded Unhealthy Stalled";
const DEGRADED: &str = "Degraded Unhealthy Reconciling";

#[test]
fn a_missing_secret_stalls_after_a_minute_and_an_edit_is_a_new_attempt() {
    let mut it = History::new();
    it.problem("WebReady", "SecretMissing");
    assert_eq!(it.after(0), "Reconciling");
    it.world.cluster.generation += 1;
    assert_eq!(it.after(59), "Reconciling");
    assert_eq!(it.after(1), STALLED, "another edit does not delay it");

    let stalled = it.status.clone();
    it.after(1000);
    assert_eq!(it.status, stalled);
    assert_eq!(it.fails_after(1), STALLED);

    it.world.cluster.generation += 1;
    assert_eq!(it.fails_after(1), "Reconciling");
    assert_eq!(it.after(1), "Reconciling");
    it.verdicts.clear();
    assert_eq!(it.after(1), "Healthy");
}

#[test]
fn only_reconciliations_that_keep_failing_stall() {
    let mut it = History::new();
    it.predates_chart = true;
    it.problem("JitsiReady", "ChartNotApplied");
    assert_eq!(it.after(0), "Healthy");
    assert_eq!(it.fails_after(1000), "Reconciling");
    assert_eq!(it.fails_after(60), STALLED);
    assert_eq!(it.after(1), "Healthy");
}

#[test]
fn a_field_that_needs_an_update_waits_as_long_as_that_takes() {
    let mut it = History::new();
    it.problem("GroupsReady", "WaitsForLevel");
    it.world.plan.step = Step::Wait(Waiting::Drain);
    it.after(0);
    assert_eq!(it.after(3600), "Reconciling");

    it.world.plan.step = Step::Rest;
    assert_eq!(it.after(1), "Reconciling");
    assert_eq!(it.after(300), STALLED);
}

#[test]
fn waking_is_not_degraded_although_a_backup_was_missed() {
    let mut it = History::new();
    it.stop_members(Waiting::Hibernated);
    assert_eq!(it.after(0), "Healthy");

    it.stop_members(Waiting::Quorum);
    it.problem("BackupsReady", "BackupOverdue");
    assert_eq!(it.after(1_000_000), "Reconciling");
    assert_eq!(it.after(299), "Reconciling");

    it.world = World::good();
    assert_eq!(it.after(1), "Healthy");
    assert_eq!(it.after(3600), "Unhealthy");
    assert_eq!(it.after(1), "Unhealthy");
}

#[test]
fn a_lost_quorum_is_degraded_at_once_and_a_start_after_five_minutes() {
    let mut it = History::new();
    it.stop_members(Waiting::Quorum);
    assert_eq!(it.after(0), "Reconciling");
    assert_eq!(it.after(300), DEGRADED);
    assert_eq!(it.after(1), DEGRADED);

    it.world = World::good();
    assert_eq!(it.after(1), "Healthy");
    it.stop_members(Waiting::Quorum);
    assert_eq!(it.after(1), DEGRADED);
}

#[test]
fn a_refused_edit_stalls_a_suspended_cluster_too() {
    for waiting in [Waiting::Hibernated, Waiting::Paused] {
        let mut it = History::new();
        it.stop_members(waiting);
        it.world.cluster.spec.paused = waiting == Waiting::Paused;
        it.world.refused_object = Some(("Unreadable".to_owned(), String::new()));
        assert_eq!(it.after(0), STALLED);
    }
}
