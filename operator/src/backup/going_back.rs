//! Takes a cluster that has data back to a backup, once its owner has confirmed that. Pure.
//!
//! | # | Step | [`Note`] |
//! |---|---|---|
//! | 1 | The schedule is suspended, and a Job checks that the backup can be restored. | |
//! | 2 | The members close their streams, and a Job backs up the present state. | `Closed` |
//! | 3 | The pods stop, their volumes are deleted, and a Job empties the store in PostgreSQL. | `Decided` |
//! | 4 | The cluster gets a new id, and [begins with the backup](super::restoring). | `Decided` |
//!
//! Before step 3, a failure, a pause or a withdrawn confirmation lets the members serve again. From
//! then on, the note has all that the restore needs, so a reverted manifest cannot start an empty
//! cluster.
//!
//! The confirmation is bound to the resource's uid and to the cluster's id. So it has no effect in
//! a copy, nor a second time.

mod consent;
mod jobs;
mod steps;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::api::Object;
use crate::crd::RestoreSpec;
use crate::model::cluster::Cluster;
use crate::model::names::GO_BACK;
use crate::model::{Plan, Record, Step, Verdict, Waiting};
use crate::observe::Observed;
use crate::settings::records;

use self::consent::command;
pub(crate) use self::consent::confirmed;
pub(crate) use self::steps::{correction, progress};

/// How far the cluster has gone back.
pub(crate) const PHASE: &records::Note<Note> =
    &records::Note::never_restored(Record::GOING_BACK_KEY);
/// The decision that was carried out last.
pub(crate) const WENT_BACK: &records::Note<Decision> = &records::Note::never_restored("wentBack");
/// Present while no backup of the cluster's new id has been started.
pub(crate) const BACKUP_DUE: &records::Note<bool> = &records::Note::never_restored("backupDue");

/// Separates what this module appends to the message of the condition `Restored`.
const APPENDIX: &str = ". Going back: ";

/// The value of [`Record::GOING_BACK_KEY`].
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Note {
    /// Members may have been told to drain. With a time, all of them have been since then.
    Closed(Option<Timestamp>),
    /// Why the Job of step 2 could not be created. Each further attempt would close all streams.
    Refused(String),
    /// The point of no return has passed.
    Decided(Box<Decision>),
}

/// Which data is replaced by which.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Decision {
    /// The `XmppCluster`, since a copy of the record must not delete the copy's volumes.
    home: String,
    /// The id of the cluster that is replaced.
    replaced: String,
    restore: RestoreSpec,
    /// The backup of the replaced state, if the pod of its Job has named it.
    saved_as: Option<String>,
    /// The image of the Jobs.
    image: String,
}

/// The write of a [`Step::GoBack`].
#[derive(Clone, Debug)]
pub enum Action {
    /// Create this Job.
    Start(Object),
    /// Create the Job of step 2, or note why that is impossible.
    Save(Object),
    /// Delete this Job, whose result no longer counts.
    Discard(Object),
    /// Let the members close their streams.
    Close,
    /// Let the members serve again.
    Reopen,
    /// Let the members serve again, but keep the note.
    Serve,
    /// Pass the point of no return.
    Decide(Box<Decision>),
    /// Note that the backup is restored.
    Finish(Box<Decision>),
}

/// What becomes of scheduled backups.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Scheduled {
    /// Scheduled backups follow the spec.
    #[default]
    AsUsual,
    /// Scheduled backups delete no backup, since the oldest may be the chosen one.
    KeepAll,
    /// None starts.
    Suspended,
}

/// How far a cluster has gone back. The default is a cluster that was not asked to.
#[derive(Clone, Debug, Default)]
pub struct Progress {
    /// The step that comes before all others of the plan, and why.
    pub next: Option<(Step, String)>,
    /// What [`Step::GoBack`] writes.
    pub action: Option<Action>,
    /// The cluster is to have no pods.
    pub stops_pods: bool,
    /// What becomes of scheduled backups.
    pub scheduled: Scheduled,
    /// The Jobs that are no longer needed. No step waits for their deletion.
    pub leftovers: Vec<Object>,
    /// What the owner has to correct.
    problem: Option<String>,
}

fn note(cluster: &Cluster, observed: &Observed) -> Option<Note> {
    let text = observed.recorded(cluster, Record::GOING_BACK_KEY)?;
    Some(match serde_json::from_str(text).ok()? {
        Note::Decided(it) if it.home != cluster.names.resource() => Note::Closed(None),
        note => note,
    })
}

fn decision(cluster: &Cluster, observed: &Observed) -> Option<Box<Decision>> {
    match note(cluster, observed)? {
        Note::Decided(decision) => Some(decision),
        Note::Closed(_) | Note::Refused(_) => None,
    }
}

/// *Pure.* After the point of no return, the cluster with the confirmed backup in
/// `spec.restoreFrom`. An edit of that field counts only with the confirmation of another backup,
/// or after the restore has failed.
pub fn pinned(cluster: &Cluster, observed: &Observed) -> Option<Cluster> {
    let decision = decision(cluster, observed)?;
    let asked = decision.asked(cluster);
    let asked = asked.filter(|it| it.name != decision.restore.name);

    let mut cluster = cluster.clone();
    cluster.spec.restore_from = Some(asked.unwrap_or(decision.restore));
    Some(cluster)
}

/// *Pure.* A message of the condition `Restored` without what [`Progress::condition`] has appended.
pub fn without_appendix(message: &str) -> &str {
    message.rsplit_once(APPENDIX).map_or(message, |it| it.0)
}

impl Decision {
    /// The source that the manifest and the annotation name now. They cannot change the role.
    fn asked(&self, cluster: &Cluster) -> Option<RestoreSpec> {
        let mut asked = confirmed(cluster, &self.replaced)?.ok()?;
        asked.isolated = self.restore.isolated;
        Some(asked)
    }

    fn where_saved(&self) -> String {
        let id = &self.replaced;
        match &self.saved_as {
            Some(name) => format!("the last state of cluster {id} is in the backup {name}"),
            None => format!("the last state of cluster {id} is in its newest backup"),
        }
    }
}

impl Progress {
    /// *Pure.* The condition `Restored`. `usual` is what it would be without this module.
    pub fn condition(
        &self,
        cluster: &Cluster,
        observed: &Observed,
        usual: Option<Verdict>,
        Plan { step, why, .. }: &Plan,
    ) -> Option<Verdict> {
        let decided = decision(cluster, observed);
        let verdict = |holds, reason: &str, text: &str| Verdict {
            kind: "Restored",
            holds,
            reason: reason.to_owned(),
            message: match &decided {
                Some(it) => format!("{text}; {}", it.where_saved()),
                None => format!(
                    "{text}; no data has been deleted, and removing the annotation {GO_BACK} cancels"
                ),
            },
        };

        if let Some(problem) = &self.problem {
            return Some(verdict(Some(false), "CannotGoBack", problem));
        }
        if let (Some(it), Step::Wait(Waiting::RestoreFailed)) = (&decided, step) {
            let command = command(cluster, &it.replaced, None);
            let text = format!("{why}; to restore another backup, run `{command}`");
            return Some(verdict(Some(false), "CannotGoBack", &text));
        }
        if self.scheduled != Scheduled::AsUsual {
            return Some(verdict(None, "GoingBack", why));
        }

        let mut usual = usual?;
        let is_waiting = usual.holds.is_none();
        if !is_waiting && let Some(Record::Started(id)) = observed.record(cluster) {
            let last = || serde_json::from_str(observed.recorded(cluster, WENT_BACK.key())?).ok();
            // A pinned name is that of the backup which has just been restored.
            let restore = cluster.spec.restore_from.as_ref();
            let name = restore.and_then(|it| it.name.as_deref());
            let name = name.filter(|_| decided.is_none());

            usual.message += APPENDIX;
            usual.message += &offer(cluster, &id, name, decided.or_else(last).as_deref());
        }
        Some(usual)
    }
}

/// Tells the owner of a cluster with data how to go back, or forward again.
fn offer(cluster: &Cluster, id: &str, name: Option<&str>, last: Option<&Decision>) -> String {
    let mut parts = Vec::from_iter(last.map(Decision::where_saved));

    let was_used = last.is_some_and(|it| confirmed(cluster, &it.replaced).is_some());
    if cluster.annotations.contains_key(GO_BACK) && !was_used {
        parts.push(format!(
            "the annotation {GO_BACK} is ignored, because it lacks this cluster's code"
        ));
    }

    let command = command(cluster, id, name);
    parts.push(format!(
        "to back up the present data and replace it with a backup, run `{command}`"
    ));
    parts.join("; ")
}
