//! `kubectl xmpp status`: shows the status of the resource, and beside it the status that each
//! member reports at this moment.

use std::fmt::Write as _;

use serde::Serialize;
use serde_with::skip_serializing_none;
use xmpp_node_api::status::NodeStatus;

use super::failure::Failure;
use super::picture::Picture;
use super::text::{row, table};
use super::{Answer, Output};
use crate::crd::XmppClusterStatus;
use crate::members::view::View;

#[derive(Serialize)]
struct Status<'a> {
    name: &'a str,
    namespace: &'a str,
    domain: &'a str,
    ready: bool,
    /// The status of the resource.
    status: Option<&'a XmppClusterStatus>,
    members: Vec<Member<'a>>,
    /// Requests that failed.
    #[serde(skip_serializing_if = "<[Failure]>::is_empty")]
    unseen: &'a [Failure],
}

/// A member's pod, and the status that its node reports.
#[skip_serializing_none]
#[derive(Serialize)]
struct Member<'a> {
    name: &'a str,
    running: bool,
    serving: bool,
    trouble: Option<String>,
    says: Option<&'a NodeStatus>,
    silent: Option<&'a str>,
}

pub(super) fn answer(picture: &Picture, output: Output) -> Answer {
    let view = picture.view();
    let names = &picture.cluster.names;
    let is_ready = picture
        .condition("Ready")
        .is_some_and(|(holds, ..)| holds == "True");
    let status = Status {
        name: &names.cluster,
        namespace: &names.namespace,
        domain: &picture.cluster.spec.domain,
        ready: is_ready,
        status: picture.resource.status.as_ref(),
        members: members(picture, &view),
        unseen: &picture.unseen,
    };
    let answer = Answer::of(output, &status, || render(picture, &view));
    Answer {
        found: !is_ready,
        ..answer
    }
}

fn members<'a>(picture: &'a Picture, view: &'a View) -> Vec<Member<'a>> {
    let member = |pod: &'a crate::members::view::Pod| {
        let said = picture.members.get(&pod.name);
        let trouble = pod.diagnosis.as_ref();
        Member {
            name: &pod.name,
            running: pod.running,
            serving: pod.serving,
            trouble: trouble.map(|trouble| format!("{}: {}", trouble.reason, trouble.message)),
            says: said.and_then(|said| said.as_ref().ok()),
            silent: said
                .and_then(|said| said.as_ref().err())
                .map(|silence| silence.message.as_str()),
        }
    };
    view.pods.iter().map(member).collect()
}

fn render(picture: &Picture, view: &View) -> String {
    let mut text = format!(
        "{}, domain {}\n",
        picture.title(),
        picture.cluster.spec.domain
    );
    match &picture.resource.status {
        Some(status) => overview(picture, status, &mut text),
        None => {
            text += "No operator has processed this cluster yet: check that an operator watches this namespace\n"
        }
    }
    text.push('\n');
    text += &members_table(picture, view);
    let bridges = picture
        .resource
        .status
        .iter()
        .flat_map(|status| &status.bridges);
    let mut rows = vec![row(&["BRIDGE", "STATE", "MEMBER", "SINCE", "PROBLEM"])];
    rows.extend(bridges.map(|bridge| {
        let namespace = bridge.namespace.as_ref().map(|it| format!("{it}/"));
        row(&[
            &(namespace.unwrap_or_default() + &bridge.name),
            &bridge.state,
            or_dash(bridge.registered_on.as_deref()),
            or_dash(bridge.since.as_deref()),
            or_dash(bridge.last_error.as_deref()),
        ])
    }));
    for it in picture
        .resource
        .status
        .iter()
        .flat_map(|it| &it.refused_bridges)
    {
        let name = format!("{}/{}", it.namespace, it.name);
        rows.push(row(&[&name, "Refused", "-", "-", &it.message]));
    }
    if rows.len() > 1 {
        text.push('\n');
        text += &table(&rows);
    }
    let conditions = picture
        .resource
        .status
        .iter()
        .flat_map(|one| &one.conditions);
    let mut rows = vec![row(&["CONDITION", "STATUS", "REASON", "MESSAGE"])];
    rows.extend(conditions.map(|one| row(&[&one.type_, &one.status, &one.reason, &one.message])));
    if rows.len() > 1 {
        text.push('\n');
        text += &table(&rows);
    }
    text + &unseen(picture)
}

fn overview(picture: &Picture, status: &XmppClusterStatus, text: &mut String) {
    let ready = picture.condition("Ready");
    let ready = ready.map_or_else(
        || "unknown".to_owned(),
        |(holds, _, message)| {
            let word = match holds {
                "True" => "yes",
                "False" => "no",
                _ => "unknown",
            };
            format!("{word}: {message}")
        },
    );
    let plan = status.plan.as_ref();
    let rows = [
        ("Ready", ready),
        (
            "Members",
            format!(
                "{} ready, leader {}",
                status.votes,
                status.leader.as_deref().unwrap_or("none")
            ),
        ),
        ("Bridges", format!("{} registered", status.registered)),
        (
            "Next step",
            plan.map_or_else(String::new, |plan| {
                format!("{}: {}", plan.step, plan.message)
            }),
        ),
        (
            "Cluster id",
            status
                .cluster_id
                .clone()
                .unwrap_or_else(|| "none yet".to_owned()),
        ),
    ];
    for (label, value) in rows {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{label:<11}: {value}");
    }
}

fn members_table(picture: &Picture, view: &View) -> String {
    let mut rows = vec![row(&[
        "MEMBER", "ROLE", "LEADER", "READY", "APPLIED", "VERSION", "PROBLEM",
    ])];
    for member in members(picture, view) {
        let wrong = member
            .trouble
            .or_else(|| member.silent.map(str::to_owned))
            .or_else(|| {
                let node = member.says.filter(|node| !node.ready.ok)?;
                Some(xmpp_node_api::status::reason::explained(&node.ready.reason).to_owned())
            });
        let cells = match member.says {
            Some(node) => [
                format!("{:?}", node.role),
                node.leader
                    .as_ref()
                    .map_or_else(dash, |one| one.name.clone()),
                if node.ready.ok {
                    "yes".to_owned()
                } else {
                    "no".to_owned()
                },
                node.applied.to_string(),
                node.version.clone(),
            ],
            None => [dash(), dash(), dash(), dash(), dash()],
        };
        let mut cells = cells.to_vec();
        cells.insert(0, member.name.to_owned());
        cells.push(wrong.unwrap_or_else(dash));
        rows.push(cells);
    }
    match rows.len() {
        1 => "The cluster has no pods\n".to_owned(),
        _ => table(&rows),
    }
}

/// The failed requests, in a paragraph of their own.
pub(super) fn unseen(picture: &Picture) -> String {
    let mut text = String::new();
    for failure in &picture.unseen {
        let _ = write!(text, "\nCould not read: {}", failure.message);
        if !failure.fix.is_empty() {
            let _ = write!(text, "; {}", failure.fix);
        }
    }
    if text.is_empty() { text } else { text + "\n" }
}

fn dash() -> String {
    "-".to_owned()
}

fn or_dash(text: Option<&str>) -> &str {
    text.unwrap_or("-")
}
