//! `kubectl xmpp plan`: shows the next step as the operator reported it last, and the one that
//! [`plan`] decides now.
//!
//! The plugin uses the operator's own function [`plan`], and only if it could read everything: an
//! object that it may not read would look like one that does not exist. The two steps may differ
//! for a moment. If they differ for longer, the operator does not run, or does not
//! serve the namespace.

use serde::Serialize;

use super::picture::Picture;
use super::status::unseen;
use super::{Answer, Output};
use crate::crd::status::PlanStatus;
use crate::plan::plan;

#[derive(Serialize)]
struct Next<'a> {
    /// The step that the operator reported last.
    operator: Option<&'a PlanStatus>,
    /// The operator has observed the latest change of the resource.
    up_to_date: bool,
    /// The step that is due now.
    now: Option<Now>,
    /// Why the step that is due now is not known.
    #[serde(skip_serializing_if = "Option::is_none")]
    unknown: Option<String>,
}

#[derive(Serialize)]
struct Now {
    step: &'static str,
    message: String,
    /// Number of pods that there should be.
    replicas: i32,
}

pub(super) fn answer(picture: &Picture, output: Output) -> Answer {
    let status = picture.resource.status.as_ref();
    let generation = status.and_then(|status| status.observed_generation);
    let mut conditions = status.iter().flat_map(|it| &it.conditions);
    let goes_back = conditions.any(|it| it.type_ == "Restored" && it.reason == "GoingBack");
    let (now, unknown) = match picture.unseen.first() {
        // An object that could not be read would look like a missing one.
        Some(failure) => (None, Some(failure.message.clone())),
        None if goes_back => (
            None,
            Some("the cluster is going back to a backup".to_owned()),
        ),
        None => {
            let plan = plan(&picture.cluster.names, &picture.view());
            let now = Now {
                step: plan.step.name(),
                message: plan.why.to_string(),
                replicas: plan.replicas,
            };
            (Some(now), None)
        }
    };
    let next = Next {
        operator: status.and_then(|status| status.plan.as_ref()),
        up_to_date: generation == picture.resource.metadata.generation,
        now,
        unknown,
    };
    Answer::of(output, &next, || render(picture, &next))
}

fn render(picture: &Picture, next: &Next<'_>) -> String {
    let mut text = format!("{}\n", picture.title());
    text += &match next.operator {
        Some(plan) => format!("Reported by operator: {}: {}\n", plan.step, plan.message),
        None => "Reported by operator: nothing yet\n".to_owned(),
    };
    if !next.up_to_date {
        text += "                      The operator has not processed the latest change yet: check that the operator is running\n";
    }
    match (&next.now, &next.unknown) {
        (Some(now), _) => {
            text += &format!("Next step           : {}: {}\n", now.step, now.message);
            text += &format!("Pods                : {} desired\n", now.replicas);
        }
        (None, _) => {
            text += "Next step           : unknown, because some objects could not be read\n"
        }
    }
    text + &unseen(picture)
}
