//! Tries the settings of directories before they replace working ones, and reports directories that
//! fail.
//!
//! Bound: a failed trial is repeated after [`RETRY_DELAY`] at the earliest, since a directory may
//! lock an account after some failed binds.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::Duration;

use futures::future::try_join_all;
use tokio::time::Instant;
use xmpp_admin::connection::ClientError;
use xmpp_node_api::admin::{
    Directory, DirectoryFault, DomainPart, JitsiLogin, Request, TryDirectory, call,
};
use xmpp_node_api::status::NodeStatus;

use super::Run;
use crate::api::to_json;
use crate::build::Destinations;
use crate::model::Problem;
use crate::reconcile::{ReconcileContext, ReconcileError, Reconciler, Result};
use crate::settings::domains::{Desired, Kind, field_of};
use crate::settings::records::{DIRECTORY_NAMESPACES, DIRECTORY_PORTS};

const RETRY_DELAY: Duration = Duration::from_secs(30);

/// The outcomes of trials with their times, by a hash of the member and the request.
pub(in crate::reconcile) type Trials = BTreeMap<u64, (Instant, Option<DirectoryFault>)>;

impl Reconciler {
    /// *Reads.* Gives each entry whose directory fails its trial a problem, and a request that
    /// leaves the directory in force as it is.
    pub(super) async fn try_directories(
        &self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
        desired: &mut [Desired],
    ) -> Result<()> {
        let known = self.memory.of(ctx.cluster, |it| it.trials.clone());
        let each = desired.iter_mut().map(|it| vet(ctx, leader, it, &known));
        let outcomes = try_join_all(each).await?;
        let trials = outcomes.into_iter().flatten().collect();
        self.memory.of(ctx.cluster, |it| it.trials = trials);
        Ok(())
    }
}

/// *Writes.* Notes where the directories of the spec and of Jitsi's chart are, once these are all
/// in force.
pub(super) async fn note_destinations(run: &mut Run<'_>) -> Result<()> {
    let all = Destinations::of_directories(run.ctx.cluster, &run.ctx.observed.secrets);
    run.note_unless_empty(DIRECTORY_PORTS, &all.ports).await?;
    run.note_unless_empty(DIRECTORY_NAMESPACES, &all.namespaces)
        .await
}

/// Tries the directory of one entry. Returns the outcomes that are worth remembering.
async fn vet(
    ctx: &ReconcileContext<'_>,
    leader: &NodeStatus,
    entry: &mut Desired,
    known: &Trials,
) -> Result<Trials> {
    let mut trials = Trials::new();
    let Some((domain, directory)) = entry.request.as_ref().and_then(directory_of) else {
        return Ok(trials);
    };

    let mut trial = Trial {
        ctx,
        domain: &domain,
        known,
        made: &mut trials,
    };
    let failure = trial.run(&leader.name, Some(directory)).await?;

    let in_force = |node: &NodeStatus| {
        let status = node.domains.iter().find(|it| it.name == domain)?;
        status.directory.clone()
    };
    let at = entry.item.field();
    let has_one = in_force(leader).is_some();
    let Some(failure) = failure else {
        // A member notices the end of a failure only when it calls the directory.
        for node in ctx.view.statuses() {
            if in_force(node).is_some_and(|it| it.fault.is_some()) {
                trial.run(&node.name, None).await?;
            }
        }
        return Ok(trials);
    };

    let is_outage = has_one && trial.run(&leader.name, None).await?.is_some();
    let reason = if is_outage {
        "DirectoryUnavailable"
    } else {
        "DirectoryRefused"
    };

    let what = described(&at, &failure);
    let kept = match &mut entry.request {
        Some(Request::PutDomain { keep, .. }) if has_one => {
            keep.push(DomainPart::Directory);
            "the domain keeps its current directory settings".to_owned()
        }
        request => {
            *request = None;
            format!("{} is not updated", entry.item)
        }
    };

    // An outage leaves `Ready` true, so it must not hide another problem.
    if !is_outage || entry.problem.is_none() {
        entry.problem = Some(Problem::new(
            reason,
            format!("{what}; until this is fixed, {kept}"),
        ));
    }
    Ok(trials)
}

struct Trial<'a> {
    ctx: &'a ReconcileContext<'a>,
    domain: &'a str,
    known: &'a Trials,
    made: &'a mut Trials,
}

impl Trial<'_> {
    /// What a member finds wrong with these settings, or with those in force. Settings that have
    /// passed are not tried again.
    async fn run(
        &mut self,
        pod: &str,
        directory: Option<Directory>,
    ) -> Result<Option<DirectoryFault>> {
        let is_new = directory.is_some();
        let request = call::TryDirectory(Box::new(TryDirectory {
            domain: self.domain.to_owned(),
            directory,
        }));
        let mut hasher = DefaultHasher::new();
        (to_json(&request.0).to_string(), (!is_new).then_some(pod)).hash(&mut hasher);
        let key = hasher.finish();

        let outcome = match self.known.get(&key) {
            Some(known @ (at, problem))
                if at.elapsed() < RETRY_DELAY || (is_new && problem.is_none()) =>
            {
                known.clone()
            }
            _ => (Instant::now(), self.ask(pod, request).await?),
        };
        self.made.insert(key, outcome.clone());
        Ok(outcome.1)
    }

    async fn ask(&self, pod: &str, request: call::TryDirectory) -> Result<Option<DirectoryFault>> {
        match self.ctx.request(pod, request).await {
            Ok(report) => Ok(report.faults.into_iter().next()),
            Err(ReconcileError::Member {
                error: ClientError::Refused(refused),
                ..
            }) => Ok(Some(DirectoryFault {
                field: String::new(),
                what: refused.to_string(),
                fix: "correct the settings".to_owned(),
            })),
            Err(error) => Err(error),
        }
    }
}

fn directory_of(request: &Request) -> Option<(String, Directory)> {
    match request {
        Request::PutDomain { domain, .. } => Some((domain.name.clone(), domain.directory.clone()?)),
        Request::SetJitsi(jitsi) => match &jitsi.login {
            JitsiLogin::Directory(it) => Some((jitsi.domain.clone(), it.clone())),
            _ => None,
        },
        _ => None,
    }
}

/// *Pure.* The problem of a member whose last call to the directory of an entry has failed.
pub(super) fn failing(entry: &Desired, members: &[&NodeStatus]) -> Option<(Kind, Problem)> {
    let domain = entry.items().find(|it| it.kind == Kind::Domain)?;
    members
        .iter()
        .filter(|_| entry.problem.is_none())
        .find_map(|node| {
            let status = node.domains.iter().find(|it| it.name == domain.name)?;
            let problem = status.directory.as_ref()?.fault.as_ref()?;
            let what = described(&entry.item.field(), problem);
            let message = format!("{what} (reported by {})", node.name);
            Some((
                entry.item.kind,
                Problem::new("DirectoryUnavailable", message),
            ))
        })
}

fn described(at: &str, problem: &DirectoryFault) -> String {
    let field = field_of(format!("directory.{}", problem.field).trim_end_matches('.'));
    format!("{at}.{field}: {}; {}", problem.what, problem.fix)
}
