//! Decides the next step of going back. Pure.

use std::time::Duration;

use jiff::Timestamp;
use xmpp_node_api::status::NodeStatus;
use xmpp_node_api::version::TooOld;

use super::jobs::{self, COMPONENT, Jobs};
use super::{Action, Decision, Note, Progress, Scheduled, consent, note};
use crate::api::Object;
use crate::backup::drill::Original;
use crate::backup::history::{end, has_component};
use crate::backup::objects::{BACKUP, RESTORE};
use crate::backup::{BackupJobs, missing};
use crate::crd::{BackupSpec, PostgresqlSpec, RestoreSpec};
use crate::members::view::{Pod, View};
use crate::model::cluster::Cluster;
use crate::model::{Record, Restoring, Step, Waiting};
use crate::observe::{Observed, is_past};

/// How long a draining member may still accept the backlog of a stream.
const BACKLOG_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a check counts if the members keep serving, as after a pause.
const CHECK_LIFETIME: Duration = Duration::from_secs(600);

/// The next step, or what the owner has to correct.
type Next = Result<Progress, String>;

struct Facts<'a> {
    cluster: &'a Cluster,
    observed: &'a Observed,
    found: &'a BackupJobs,
    view: &'a View,
    original: Original,
    note: Option<Note>,
    now: Timestamp,
}

/// *Pure.* How far the cluster has gone back, and what comes next. `original` says whether
/// another running `XmppCluster` has made the confirmed backup.
pub(crate) fn progress(
    cluster: &Cluster,
    observed: &Observed,
    found: &BackupJobs,
    view: &View,
    original: Original,
    now: Timestamp,
) -> Progress {
    let facts = Facts {
        cluster,
        observed,
        found,
        view,
        original,
        note: note(cluster, observed),
        now,
    };

    match (&facts.note, &view.record) {
        (Some(Note::Decided(it)), Record::Started(id)) if *id == it.replaced => facts.erase(it),
        (Some(Note::Decided(it)), Record::Started(_)) => facts.finish(it),
        (Some(Note::Decided(_)), _) => Progress::default().with(Scheduled::Suspended),
        (_, Record::Started(id)) => facts.before_decision(id),
        _ => facts.tidy(),
    }
}

/// *Pure.* After a failed restore, the step that accepts the `source` of the manifest in place of
/// the pinned one.
pub(crate) fn correction(
    pinned: &Cluster,
    source: Option<&RestoreSpec>,
    observed: &Observed,
    view: &View,
) -> Option<Progress> {
    let has_failed = matches!(view.restoring, Some(Restoring::Failed(_)));
    let mut decision = super::decision(pinned, observed).filter(|_| has_failed)?;

    let mut cluster = pinned.clone();
    cluster.spec.restore_from = source.cloned();
    let asked = decision.asked(&cluster);
    decision.restore = asked.filter(|it| *it != decision.restore)?;

    let why = "the restore has failed, and is repeated with the present spec.restoreFrom";
    Some(Progress::act(Action::Decide(decision), why).with(Scheduled::Suspended))
}

impl Progress {
    fn step(step: Step, why: impl Into<String>) -> Self {
        Self {
            next: Some((step, why.into())),
            ..Self::default()
        }
    }

    fn wait(why: impl Into<String>) -> Self {
        Self::step(Step::Wait(Waiting::GoingBack), why)
    }

    fn act(action: Action, why: impl Into<String>) -> Self {
        Self {
            action: Some(action),
            ..Self::step(Step::GoBack, why)
        }
    }

    fn discard(job: &Object) -> Self {
        let why = format!("Job {} is no longer needed", job.name());
        Self::act(Action::Discard(job.clone()), why)
    }

    fn with(self, scheduled: Scheduled) -> Self {
        Self { scheduled, ..self }
    }
}

impl Facts<'_> {
    fn before_decision(&self, id: &str) -> Progress {
        let Some(confirmed) = consent::confirmed(self.cluster, id) else {
            return self.tidy();
        };

        if self.cluster.spec.paused {
            return self.reopen().unwrap_or_default().with(Scheduled::Suspended);
        }

        match confirmed.and_then(|restore| self.prepare(id, restore)) {
            Ok(next) => next.with(Scheduled::Suspended),
            Err(problem) => Progress {
                problem: Some(problem),
                scheduled: Scheduled::KeepAll,
                ..self.after_failure().unwrap_or_default()
            },
        }
    }

    /// The steps 1 and 2.
    fn prepare(&self, id: &str, restore: RestoreSpec) -> Next {
        let cluster = self.cluster;
        let backup = self.requirements(&restore)?;
        // The rest of the plan brings a leader back, or says why it cannot.
        let Some(leader) = self.view.leader() else {
            return Ok(Progress::default());
        };

        let level = self.supported_level();
        let image = cluster.image();
        let jobs = Jobs::new(cluster, id, image);
        let invalid = |error: anyhow::Error| format!("{error:#}");
        let check = jobs.check(&restore, level).map_err(invalid)?;
        let save = jobs.save(backup, &leader.name).map_err(invalid)?;

        let is_other = |it: &&Object| ![check.name(), save.name()].contains(&it.name());
        if let Some(job) = self.own_jobs().find(is_other) {
            return Ok(Progress::discard(job));
        }
        self.require_no_failure(&check)?;
        self.require_no_failure(&save)?;
        if let Some(Note::Refused(why)) = &self.note {
            return match self.job(&check) {
                Some(job) => Err(format!("{why}; {}", jobs::retry(job))),
                None => Ok(Progress::act(Action::Reopen, "going back is tried again")),
            };
        }

        let name = restore.name.as_deref().unwrap_or_default();
        let checks = format!("checks that {name} can be restored");
        let next = self
            .await_schedule()
            .or_else(|| self.run(Action::Start, &check, &checks))
            .or_else(|| self.close(&check, &save))
            .or_else(|| self.run(Action::Save, &save, "backs up the present state"));
        if let Some(next) = next {
            return Ok(next);
        }

        let why = format!("the present state is backed up, and will be replaced with {name}");
        let decision = Decision {
            home: cluster.names.resource(),
            replaced: id.to_owned(),
            restore,
            saved_as: self.job(&save).and_then(|it| jobs::written(it, self.found)),
            image: image.to_owned(),
        };
        Ok(Progress::act(Action::Decide(Box::new(decision)), why))
    }

    /// Checks the spec, and returns where the present state is backed up.
    fn requirements(&self, restore: &RestoreSpec) -> Result<&BackupSpec, String> {
        // Members that are too old cannot hold logins during the restore.
        if let Some(too_old) = &self.view.releases.too_old {
            return Err(format!("{too_old}: first {}", TooOld::FIX));
        }

        // Going back never isolates a cluster, and without that it would act as the original.
        let fix = "for a drill, restore the backup into a new XmppCluster";
        if self.original == Original::Unknown {
            let problem = "another XmppCluster serves this domain, and the name of the backup does \
                           not say whose it is: give the file its original name, \
                           xmpp-<time>-<cluster id>.backup";
            return Err(problem.to_owned());
        }
        if let Original::Runs(original) = &self.original {
            return Err(format!(
                "the backup belongs to XmppCluster {original}, which is running: {fix}"
            ));
        }
        if restore.isolated == Some(true) && self.cluster.origin.is_none() {
            return Err(format!(
                "spec.restoreFrom.isolated cannot isolate a cluster that has data: {fix}"
            ));
        }

        let spec = &self.cluster.spec;
        let Some(backup) = &spec.backup else {
            let fix = if self.cluster.is_isolated() {
                "an isolated cluster needs spec.backup.volume.size for that"
            } else {
                "set spec.backup"
            };
            return Err(format!("the present state must be backed up first: {fix}"));
        };

        let database = spec.postgresql().map(PostgresqlSpec::named).into_iter();
        let database = database.flat_map(|(url, ca)| std::iter::once(url).chain(ca));
        let named = restore.named().chain(backup.named()).chain(database);
        missing(named, &self.observed.secrets).map_or(Ok(backup), |it| Err(it.message))
    }

    fn supported_level(&self) -> u16 {
        let supported = |it: &NodeStatus| it.level.as_ref().map_or(0, |it| it.supported);
        let all = self.view.statuses().into_iter();
        all.map(supported).min().unwrap_or_default()
    }

    /// A scheduled backup could delete the chosen one after its check.
    fn await_schedule(&self) -> Option<Progress> {
        let is_active = |it: &&Object| it.cron_job_spec().and_then(|it| it.suspend) != Some(true);
        if let Some(cron_job) = self.found.cron_job(BACKUP).filter(is_active) {
            let name = cron_job.name();
            return Some(Progress::wait(format!(
                "CronJob {name} is not suspended yet; if this lasts, see the conditions Reconciled and BackupsReady"
            )));
        }

        let name = self.unfinished(BACKUP)?.name();
        Some(Progress::wait(format!("Job {name} has not finished yet")))
    }

    /// The steps until no member accepts anything. A member forgets that it drains when it
    /// restarts, and an earlier backup then lacks what it has accepted.
    fn close(&self, check: &Object, save: &Object) -> Option<Progress> {
        let all_drain = self.view.statuses().iter().all(|it| it.draining);
        let since = match self.note {
            Some(Note::Closed(since)) if all_drain => since,
            _ => None,
        };

        if let Some(pod) = self.unheard_member() {
            let why = format!("{} does not answer, but may be serving", pod.name);
            return Some(Progress::wait(why));
        }

        let why = "the members close their streams, so that the last backup is complete";
        if let Some(since) = since {
            let waits = !is_past(since, BACKLOG_TIMEOUT, self.now);
            return waits.then(|| Progress::step(Step::Wait(Waiting::Drain), why));
        }

        let is_old = |job: &&Object| {
            let ended = end(job).and_then(|it| it.at.parse().ok());
            ended.is_some_and(|it| is_past(it, CHECK_LIFETIME, self.now))
        };
        let stale = self.job(save).or_else(|| self.job(check).filter(is_old));
        Some(stale.map_or_else(|| Progress::act(Action::Close, why), Progress::discard))
    }

    /// A member that only the leader reaches.
    fn unheard_member(&self) -> Option<&Pod> {
        let group = self.view.group()?;
        let mut silent = self.view.pods.iter().filter(|it| it.node.is_none());
        silent.find(|pod| group.member_in(pod).is_some_and(|it| it.reachable))
    }

    /// Step 3.
    fn erase(&self, decision: &Decision) -> Progress {
        let next = self
            .next_erasure(decision)
            .unwrap_or_else(|problem| Progress {
                problem: Some(problem.clone()),
                ..Progress::step(Step::Wait(Waiting::RestoreFailed), problem)
            });
        Progress {
            stops_pods: true,
            ..next.with(Scheduled::Suspended)
        }
    }

    fn next_erasure(&self, decision: &Decision) -> Next {
        let (names, view, id) = (&self.cluster.names, self.view, &decision.replaced);
        if let Some(pod) = view.pods.first() {
            return Ok(Progress::wait(format!("{} has not stopped yet", pod.name)));
        }
        if view.replicas > 0 || view.unobserved {
            return Ok(Progress::wait("the StatefulSet may still create pods"));
        }

        if let Some(volume) = view.volumes.first() {
            let step = Step::DeleteVolume {
                pod: names.pod(volume.ordinal),
                claim: volume.claim.clone(),
                uid: volume.uid.clone(),
            };
            let why = format!("a backup replaces the data in {}", volume.claim);
            return Ok(Progress::step(step, why));
        }
        let ending = self.observed.claims.iter().filter(|it| it.is_terminating());
        let mut ending = ending.map(Object::name);
        if let Some(claim) = ending.find(|it| names.ordinal_of_claim(it).is_some()) {
            let why = format!("PersistentVolumeClaim {claim} is being deleted");
            return Ok(Progress::wait(why));
        }

        if self.cluster.spec.postgresql().is_some() {
            let clear = Jobs::new(self.cluster, id, &decision.image).clear();
            let clear = clear.map_err(|error| format!("{error:#}"))?;
            self.require_no_failure(&clear)?;
            if let Some(next) = self.run(Action::Start, &clear, "empties the store in PostgreSQL") {
                return Ok(next);
            }
        }

        let why = format!("the data of cluster {id} is deleted, and the backup is restored next");
        Ok(Progress::step(Step::StartAnew, why))
    }

    /// Without the note, the restore Job would be deleted before it has reported.
    fn finish(&self, decision: &Decision) -> Progress {
        if self.unfinished(RESTORE).is_some() {
            return Progress::default();
        }
        Progress {
            action: Some(Action::Finish(Box::new(decision.clone()))),
            ..Progress::default()
        }
    }

    /// Removes what is left when nothing is confirmed.
    fn tidy(&self) -> Progress {
        Progress {
            leftovers: self.own_jobs().cloned().collect(),
            ..self.reopen().unwrap_or_default()
        }
    }

    /// A refusal stays noted, since no failed Job reminds of it.
    fn after_failure(&self) -> Option<Progress> {
        if !matches!(self.note, Some(Note::Refused(_))) {
            return self.reopen();
        }

        let drains = self.view.statuses().iter().any(|it| it.draining);
        let why = "the present state cannot be backed up, so the members serve again";
        drains.then(|| Progress::act(Action::Serve, why))
    }

    /// The note stays while a member that may be draining does not answer.
    fn reopen(&self) -> Option<Progress> {
        self.note.as_ref()?;
        let drains = self.view.statuses().iter().any(|it| it.draining);
        let all_answer = self
            .view
            .pods
            .iter()
            .all(|it| !it.running || it.node.is_some());

        let why = "the cluster does not go back to a backup, so its members serve again";
        (drains || all_answer).then(|| Progress::act(Action::Reopen, why))
    }

    /// The steps until this Job has succeeded.
    fn run(&self, start: fn(Object) -> Action, desired: &Object, task: &str) -> Option<Progress> {
        let why = format!("Job {} {task}", desired.name());
        match self.job(desired).map(end) {
            None => Some(Progress::act(start(desired.clone()), why)),
            Some(Some(end)) if end.succeeded => None,
            Some(_) => Some(Progress::wait(why)),
        }
    }

    fn require_no_failure(&self, desired: &Object) -> Result<(), String> {
        let job = self.job(desired);
        let failure = job.and_then(|it| jobs::failure(it, self.found, self.now));
        failure.map_or(Ok(()), Err)
    }

    fn job(&self, desired: &Object) -> Option<&Object> {
        self.own_jobs().find(|it| it.name() == desired.name())
    }

    fn own_jobs(&self) -> impl Iterator<Item = &Object> {
        let jobs = self.found.jobs.iter();
        jobs.filter(|it| has_component(it, COMPONENT) && !it.is_terminating())
    }

    fn unfinished(&self, component: &str) -> Option<&Object> {
        let mut jobs = self.found.jobs.iter();
        jobs.find(|it| has_component(it, component) && end(it).is_none())
    }
}
