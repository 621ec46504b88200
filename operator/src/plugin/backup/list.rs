//! `kubectl xmpp backup list`: runs a short Job for each location, so it needs no member.
//!
//! In JSON and YAML, the answer is kubectl's list of Jobs, with the backups in further fields.

use std::io::{self, Seek as _};
use std::process::{Command, Stdio};
use std::time::Duration;

use jiff::Timestamp;
use serde_json::{Map, Value};
use tokio::time::{Instant, sleep};
use xmpp_admin::progress::with_wait_notice;

use crate::api::{Object, to_json};
use crate::backup::listing::{self, Backup, Location, TIMEOUT_SECONDS};
use crate::model::cluster::Cluster;
use crate::plan::update;
use crate::plugin::failure::Failure;
use crate::plugin::kubectl::Kubectl;
use crate::plugin::picture::unknown_settings;
use crate::plugin::remote::Remote;
use crate::plugin::text::{row, table};
use crate::plugin::{Answer, Output, finish};

const POLL_INTERVAL: Duration = Duration::from_millis(500);

pub(super) async fn execute(remote: &Remote<'_>) -> Result<u8, Failure> {
    let cluster = Cluster::new(&remote.resource, &unknown_settings());
    let locations = listing::locations(&cluster);
    if locations.is_empty() {
        return Err(Failure::refused(
            format!(
                "XmppCluster {} names no location of backups",
                cluster.names.cluster
            ),
            "set spec.backup or spec.restoreFrom",
        ));
    }

    let output = remote.kubectl.output;
    let selector = format!("--selector={}", cluster.names.backup_selector_text());
    let mut get = kubectl(remote, &["get", "jobs", &selector]);
    get.arg("--sort-by=.metadata.creationTimestamp");
    get.args((output != Output::Text).then_some("--output=json"));
    let jobs = capture(get).await?;

    let (mut backups, mut unseen) = (Vec::new(), Vec::new());
    let may_read = may_create_jobs(remote).await;
    if !may_read {
        unseen.push(Failure::refused(
            "only a Job can list the backups, and you may not create Jobs",
            "ask an administrator for this permission; the condition BackupsReady names the last backup",
        ));
    }
    for location in locations.iter().filter(|_| may_read) {
        let reading = Box::pin(read(remote, &cluster, location));
        match with_wait_notice("waiting for the Job that lists the backups", reading).await {
            Ok(found) => backups.extend(found),
            Err(mut failure) => {
                failure.message = format!("{}: {}", location.name(), failure.message);
                unseen.push(failure);
            }
        }
    }

    let mut fields: Map<String, Value> = serde_json::from_str(&jobs).unwrap_or_default();
    // An empty list says that there are no backups.
    let is_known = unseen.is_empty() || !backups.is_empty();
    fields.extend(is_known.then(|| ("backups".to_owned(), to_json(&backups))));
    fields.insert("unseen".to_owned(), to_json(&unseen));

    // With the plugin's role, the command succeeds with only the Jobs.
    let mut answer = Answer::of(output, &fields, || text(&backups, &unseen, &jobs));
    answer.found = may_read && !unseen.is_empty();
    Ok(finish(&answer))
}

/// Whether the user may create Jobs. Without a clear answer, the attempt will tell.
async fn may_create_jobs(remote: &Remote<'_>) -> bool {
    let ask = kubectl(remote, &["auth", "can-i", "create", "jobs.batch"]);
    let answer = tokio::process::Command::from(ask).output().await;
    !answer.is_ok_and(|it| it.stdout.starts_with(b"no"))
}

async fn read(
    remote: &Remote<'_>,
    cluster: &Cluster,
    location: &Location<'_>,
) -> Result<Vec<Backup>, Failure> {
    let cluster = with_settings(remote, cluster).await?;
    let job = location.job(&cluster, Timestamp::now());
    let job = job.map_err(|it| Failure::refused(format!("{it:#}"), "correct spec.jobTemplate"))?;

    let mut create = kubectl(remote, &["create", "--filename=-"]);
    create.stdin(manifest(&job).map_err(|it| Failure::usage(it.to_string(), "check TMPDIR"))?);
    capture(create).await?;

    let output = output(remote, &job).await;
    // Without the permission, the Job expires.
    let _ = capture(kubectl(
        remote,
        &["delete", "job", job.name(), "--wait=false"],
    ))
    .await;
    Ok(location.backups(&output?))
}

/// The cluster with the operator's settings, which only the objects that it has built show.
async fn with_settings(remote: &Remote<'_>, cluster: &Cluster) -> Result<Cluster, Failure> {
    let (access, names) = (remote.access, &cluster.names);
    let built = match access.find("StatefulSet", &names.cluster).await? {
        Some(set) => set.pod_spec().cloned(),
        None => {
            let pods = access.pods(&names.backup_selector_text()).await?;
            pods.into_iter().find_map(|it| it.spec)
        }
    };

    let mut cluster = cluster.clone();
    if let Some(pod) = &built {
        let container = update::container(Some(pod)).or_else(|| pod.containers.first());
        let user = pod.security_context.as_ref().and_then(|it| it.run_as_user);
        cluster.settings.image = container
            .and_then(|it| it.image.clone())
            .unwrap_or_default();
        cluster.settings.assigns_users = user.is_none();
    }
    if cluster.image().is_empty() {
        let problem = "the operator has not chosen an image for this cluster yet";
        return Err(Failure::refused(problem, "try again, or set spec.image"));
    }
    Ok(cluster)
}

/// Waits for the command of the Job, and returns what it has printed.
async fn output(remote: &Remote<'_>, job: &Object) -> Result<String, Failure> {
    let name = job.name();
    let selector = format!("batch.kubernetes.io/job-name={name}");
    let deadline = Instant::now() + Duration::from_secs(TIMEOUT_SECONDS.into());

    loop {
        let pods = remote.access.pods(&selector).await?;
        if let Some(outcome) = listing::outcome(job, &pods, Timestamp::now()) {
            let pod = outcome.map_err(|it| Failure::refused(it, ""))?;
            return capture(kubectl(remote, &["logs", &pod, "--container=xmpp"])).await;
        }

        if Instant::now() >= deadline {
            let mut problem = format!("Job {name} has not finished within {TIMEOUT_SECONDS} s");
            problem
                .extend(listing::delay(job, &pods, Timestamp::now()).map(|it| format!(": {it}")));
            return Err(Failure::late(problem, "see `kubectl events`"));
        }
        sleep(POLL_INTERVAL).await;
    }
}

fn text(backups: &[Backup], unseen: &[Failure], jobs: &str) -> String {
    let mut rows = vec![row(&["NAME", "CREATED", "TYPE", "LOCATION"])];
    rows.extend(backups.iter().map(|it| {
        let kind = match (it.incremental, it.complete) {
            (false, _) => "full",
            (true, true) => "incremental",
            (true, false) => "broken chain",
        };
        row(&[&it.name, &it.created.to_string(), kind, &it.location])
    }));

    let mut text = match (backups, unseen) {
        ([], []) => "No backups found\n".to_owned(),
        ([], _) => String::new(),
        _ => table(&rows),
    };
    for Failure { message, fix, .. } in unseen {
        let separator = if fix.is_empty() { "" } else { "; " };
        text += &format!("Could not read: {message}{separator}{fix}\n");
    }
    if !jobs.is_empty() {
        text += &format!("\nRecent Jobs:\n{jobs}");
    }
    text
}

/// A command of `kubectl` without the user's output format.
fn kubectl(remote: &Remote<'_>, arguments: &[&str]) -> Command {
    let plain = Kubectl {
        output: Output::Text,
        ..remote.kubectl
    };
    plain.with(arguments)
}

fn manifest(job: &Object) -> io::Result<Stdio> {
    let mut file = tempfile::tempfile()?;
    serde_json::to_writer(&file, &job.to_json())?;
    file.rewind()?;
    Ok(file.into())
}

async fn capture(command: Command) -> Result<String, Failure> {
    let done = tokio::process::Command::from(command).output().await;
    let done = done
        .map_err(|it| Failure::usage(format!("cannot run kubectl: {it}"), "add kubectl to PATH"))?;
    if !done.status.success() {
        return Err(Failure::refused(
            String::from_utf8_lossy(&done.stderr).trim(),
            "",
        ));
    }
    Ok(String::from_utf8_lossy(&done.stdout).into_owned())
}
