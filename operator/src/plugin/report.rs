//! `kubectl xmpp report`: writes everything that a helper needs to examine a cluster from
//! elsewhere.
//!
//! The report is free of secrets by construction. Secrets are never read. Of pods and events only
//! named fields are taken, and never environment, annotations or volumes. Of the URLs of hooks,
//! only the origin is taken. The rest of spec and status contains no secrets, and members write
//! none into their logs. The report does contain the names of users and bridges, addresses and the
//! domain.
//!
//! Bounds: those of [`super::access`], and two logs for each of at most seven members.

mod archive;
mod excerpt;

use std::path::PathBuf;

use futures::future::join_all;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::events::v1::Event;
use serde::Serialize;
use serde_json::Value;
use xmpp_admin::urls::log_with_origins;

use self::archive::File;
use self::excerpt::{containers, event, pod};
use super::access::Access;
use super::failure::Failure;
use super::picture::Picture;
use super::{Answer, Output, doctor, status, text};

#[derive(Serialize)]
struct Written {
    file: PathBuf,
    /// Names of the files in it.
    files: Vec<String>,
    /// Requests that failed.
    unseen: Vec<Failure>,
}

pub(super) async fn write(
    access: &Access,
    picture: &Picture,
    file: Option<PathBuf>,
    output: Output,
) -> Result<Answer, Failure> {
    let name = &picture.cluster.names.cluster;
    let path = file.unwrap_or_else(|| format!("{name}-report.tar.gz").into());
    // This comes before all requests, so that nobody waits in vain.
    archive::is_free(&path)?;
    let (logs, silent) = logs(access, &picture.observed.pods).await;
    let mut unseen = picture.unseen.clone();
    unseen.extend(silent);
    let mut files = about(picture, &unseen);
    files.extend(logs);
    archive::write(&path, &files)?;
    let written = Written {
        file: path,
        files: files.into_iter().map(|file| file.name).collect(),
        unseen,
    };
    Ok(Answer::of(output, &written, || {
        let mut text = format!(
            "Success: wrote {} files to {}\n",
            written.files.len(),
            written.file.display()
        );
        for failure in &written.unseen {
            text += &format!("Could not read: {}\n", failure.message);
        }
        text
    }))
}

/// All files except the logs.
fn about(picture: &Picture, unseen: &[Failure]) -> Vec<File> {
    let view = picture.view();
    let pods: Vec<Value> = picture.observed.pods.iter().map(pod).collect();
    let mut events: Vec<&Event> = picture
        .events
        .iter()
        .filter(|one| is_about(picture, one))
        .collect();
    events.sort_by_key(|one| one.metadata.creation_timestamp.as_ref().map(|time| time.0));
    let events: Vec<Value> = events.into_iter().map(event).collect();
    let resource = excerpt::resource(&picture.resource);

    let mut files = vec![
        File::new("status.txt", status::answer(picture, Output::Text).text),
        File::new("resource.json", text::json(&resource)),
        File::new(
            "findings.json",
            text::json(&doctor::findings(picture, &view)),
        ),
        File::new("pods.json", text::json(&pods)),
        File::new("events.json", text::json(&events)),
        File::new("unseen.json", text::json(&unseen)),
    ];
    for (pod, said) in &picture.members {
        let content = match said {
            Ok(said) => text::json(said),
            Err(silence) => text::json(silence),
        };
        files.push(File::new(&format!("members/{pod}.json"), content));
    }
    files
}

/// The event concerns the resource, or an object that is named after it.
fn is_about(picture: &Picture, event: &Event) -> bool {
    let name = event.regarding.as_ref().and_then(|one| one.name.as_deref());
    let cluster = &picture.cluster.names.cluster;
    name.is_some_and(|name| {
        let rest = name.strip_prefix("data-").unwrap_or(name);
        rest == cluster
            || rest
                .strip_prefix(cluster.as_str())
                .is_some_and(|rest| rest.starts_with('-'))
    })
}

/// The ends of the members' logs, including those of containers that were restarted, and the
/// requests that failed.
async fn logs(access: &Access, pods: &[Pod]) -> (Vec<File>, Vec<Failure>) {
    let mut desired = Vec::new();
    for pod in pods {
        let Some(name) = pod.metadata.name.clone() else {
            continue;
        };
        let restarted = containers(pod).any(|one| one.restart_count > 0);
        desired.push((name.clone(), false));
        desired.extend(restarted.then_some((name, true)));
    }
    let read = async |(pod, previous): (String, bool)| {
        // Release 0.8.0 has logged the paths of hooks.
        let found = log_with_origins(&access.log(&pod, previous).await?);
        let end = if previous { ".previous" } else { "" };
        Ok::<File, Failure>(File::new(&format!("logs/{pod}{end}.log"), found))
    };
    let mut files = Vec::new();
    let mut silent = Vec::new();
    for found in join_all(desired.into_iter().map(read)).await {
        match found {
            Ok(file) => files.push(file),
            Err(failure) => silent.push(failure),
        }
    }
    (files, silent)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn of_a_pod_neither_environment_nor_annotations_nor_volumes_are_taken() {
        let full: Pod = serde_json::from_value(json!({
            "metadata": { "name": "xmpp-0", "annotations": { "note": "s3cr3t" } },
            "spec": {
                "nodeName": "node1",
                "containers": [{ "name": "side-car", "env": [{ "name": "TOKEN", "value": "s3cr3t" }], "args": ["s3cr3t"] }],
            },
            "status": { "phase": "Running", "containerStatuses": [{
                "name": "xmpp-node", "image": "xmpp-node:1", "imageID": "", "ready": false, "restartCount": 2,
                "lastState": { "terminated": { "exitCode": 137, "reason": "OOMKilled" } },
            }] },
        }))
        .expect("a pod");
        let taken = pod(&full).to_string();
        assert!(!taken.contains("s3cr3t"), "{taken}");
        for word in ["xmpp-0", "node1", "OOMKilled", "\"restarts\":2"] {
            assert!(taken.contains(word), "{taken}");
        }
    }
}
