//! Tries the settings of directories before they replace working ones, and reports directories that
//! fail.
//!
//! Bound: a failed trial is repeated after [`RETRY`] at the earliest, since a directory may lock an
//! account after some failed binds.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::Duration;

use futures::future::try_join_all;
use tokio::time::Instant;
use xmpp_node_api::admin::{
    Directory, DirectoryFault, DomainPart, JitsiLogin, Request, TryDirectory, call,
};
use xmpp_node_api::status::NodeStatus;
use xmpp_node_client::admin::ClientError;

use crate::api::to_json;
use crate::build::port_of;
use crate::reconcile::{ReconcileContext, ReconcileError, Reconciler, Result};
use crate::settings::domains::{Kind, Problem, Wanted, field_of};

const RETRY: Duration = Duration::from_secs(30);
/// Key of the cluster's record: the ports of the directories in force.
const NOTE: &str = "directoryPorts";

/// The outcomes of trials with their times, by a hash of the member and the request.
pub(in crate::reconcile) type Trials = BTreeMap<u64, (Instant, Option<DirectoryFault>)>;

impl Reconciler {
    /// *Reads.* Gives each entry whose directory fails its trial a problem, and a request that
    /// leaves the directory in force as it is.
    pub(super) async fn try_directories(
        &self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
        wanted: &mut [Wanted],
    ) -> Result<()> {
        let known = self.memory.of(ctx.cluster, |it| it.trials.clone());
        let each = wanted.iter_mut().map(|it| vet(ctx, leader, it, &known));
        let outcomes = try_join_all(each).await?;
        let trials = outcomes.into_iter().flatten().collect();
        self.memory.of(ctx.cluster, |it| it.trials = trials);
        Ok(())
    }

    /// *Writes.* Notes the ports of the spec's directories and those that Jitsi's chart names, once
    /// these are all in force.
    pub(super) async fn note_directory_ports(&self, ctx: &ReconcileContext<'_>) -> Result<()> {
        let urls = ctx.cluster.spec.directory_urls();
        let ports: BTreeSet<u16> = urls
            .filter_map(port_of)
            .chain(ports_of_chart(ctx))
            .collect();
        if ports != ports_in_force(ctx) {
            let ports = Some(&ports).filter(|it| !it.is_empty());
            self.write_note(ctx, NOTE, ports).await?;
        }
        Ok(())
    }
}

/// *Pure.* The ports that members need although the spec may not name them: for the settings in
/// force, and for Jitsi's chart.
pub(in crate::reconcile) fn outgoing_ports(ctx: &ReconcileContext<'_>) -> BTreeSet<u16> {
    &ports_in_force(ctx) | &ports_of_chart(ctx)
}

fn ports_of_chart(ctx: &ReconcileContext<'_>) -> BTreeSet<u16> {
    let urls = ctx.observed.secrets.chart.urls();
    urls.iter().filter_map(|it| port_of(it)).collect()
}

fn ports_in_force(ctx: &ReconcileContext<'_>) -> BTreeSet<u16> {
    ctx.noted(NOTE).unwrap_or_default()
}

/// Tries the directory of one entry. Returns the outcomes that are worth remembering.
async fn vet(
    ctx: &ReconcileContext<'_>,
    leader: &NodeStatus,
    entry: &mut Wanted,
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
        entry.problem = Some((reason, format!("{what}; until this is fixed, {kept}")));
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
                if at.elapsed() < RETRY || (is_new && problem.is_none()) =>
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
pub(super) fn failing(entry: &Wanted, members: &[&NodeStatus]) -> Option<(Kind, Problem)> {
    let domain = entry.items().find(|it| it.kind == Kind::Domain)?;
    members
        .iter()
        .filter(|_| entry.problem.is_none())
        .find_map(|node| {
            let status = node.domains.iter().find(|it| it.name == domain.name)?;
            let problem = status.directory.as_ref()?.fault.as_ref()?;
            let what = described(&entry.item.field(), problem);
            let message = format!("{what} (reported by {})", node.name);
            Some((entry.item.kind, ("DirectoryUnavailable", message)))
        })
}

fn described(at: &str, problem: &DirectoryFault) -> String {
    let field = field_of(format!("directory.{}", problem.field).trim_end_matches('.'));
    format!("{at}.{field}: {}; {}", problem.what, problem.fix)
}
