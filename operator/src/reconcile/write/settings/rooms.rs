//! `spec.rooms`: offers chat rooms by the same requests as `xmpp room serve`.
//!
//! Those requests end the rooms of a former domain, so its [erasure] is scheduled first.

use std::collections::BTreeSet;

use xmpp_admin::connection::ClientError;
use xmpp_node_api::admin::{ErasureTarget, Request, Rooms};
use xmpp_node_api::status::NodeStatus;
use xmpp_rules::Level;

use super::{Results, Run, Setting, State, Status, hash, no_leader};
use crate::crd::{RoomsSpec, XmppClusterSpec};
use crate::model::Problem;
use crate::reconcile::{ReconcileContext, ReconcileError, Result};
use crate::settings::erasure::{self, Method, Policy};
use crate::settings::grants::Grants;
use crate::settings::records::ROOMS;

pub(super) struct DefaultRooms {
    /// The field, or after its removal the service that the cluster had before it.
    asked: RoomsSpec,
    /// Names the removed users whom the field lists.
    withheld: Option<Problem>,
}

impl DefaultRooms {
    pub(super) fn read(ctx: &ReconcileContext<'_>, grants: &Grants) -> Option<Self> {
        let spec = &ctx.cluster.spec;
        let mut asked = spec.rooms.clone().or_else(|| ctx.noted(ROOMS))?;
        let domain = asked.domain_in(spec);
        let withheld = grants.withhold(
            "spec.rooms",
            &domain,
            &mut asked.owners,
            [&mut asked.creators],
        );
        Some(Self { asked, withheld })
    }
}

impl Setting for DefaultRooms {
    const NAME: &str = "rooms";
    const LEVEL: Level = Level::ROOMS;

    fn inputs(&self, _: &ReconcileContext<'_>, _: &NodeStatus) -> Option<u64> {
        Some(hash(&self.withheld))
    }

    async fn apply(&mut self, run: &mut Run<'_>) -> Result<()> {
        let has_field = run.ctx.cluster.spec.rooms.is_some();
        let domain = self.asked.domain_in(&run.ctx.cluster.spec);
        let pending = run.ctx.pending_erasures(run.leader).await?;
        let is_revert =
            self.asked.enabled && pending.contains(&ErasureTarget::RoomService { domain });

        if has_field || is_revert {
            offer(run, &self.asked, is_revert).await?;
        }
        if !has_field && run.problems.is_empty() {
            run.note(ROOMS, None).await?;
        }
        Ok(())
    }

    fn report(self, ctx: &ReconcileContext<'_>, state: State<'_>, results: &mut Results) {
        let spec = &ctx.cluster.spec;
        let asked = &self.asked;
        let status = match (state, self.withheld) {
            (State::Failed(problem), _) => Status::False(problem),
            _ if spec.rooms.is_none() => return,
            (State::NoLeader, _) => no_leader(),
            _ if !asked.enabled => Status::True("Off", describe(spec, asked)),
            (State::TooEarly(level), _) => Status::False(level.too_low("spec.rooms", Self::LEVEL)),
            (_, Some(problem)) => Status::False(problem),
            (_, None) => Status::True("Served", describe(spec, asked)),
        };
        results.set("RoomsReady", status);
    }
}

async fn offer(run: &mut Run<'_>, asked: &RoomsSpec, is_revert: bool) -> Result<()> {
    let ctx = run.ctx;
    let spec = &run.ctx.cluster.spec;
    let actual = run.room_services().await?;
    let before = ctx.noted(ROOMS).unwrap_or_else(|| RoomsSpec {
        enabled: actual.domain.is_some(),
        domain: actual.domain.clone(),
        creators: actual.creators.clone(),
        owners: actual.owners.clone(),
    });
    run.note(ROOMS, Some(&before)).await?;

    // The cluster writes addresses in their normal form, so the result of the last request counts
    // as equal to the spec.
    let is_same = run.remembers("service", &(asked, &actual));
    let Some(request) = change(spec, asked, &actual).filter(|_| !is_same) else {
        return Ok(());
    };

    let policy = ctx.erasure_policy(run.leader);
    let Some(requests) = requests(spec, policy, actual.domain.as_deref(), request) else {
        let domain = actual.domain.unwrap_or_default();
        let message = format!(
            "spec.rooms: the change is not applied, because it would erase the rooms at {domain} without a grace \
             period: see the condition {}",
            erasure::CONDITION
        );
        run.held_back.push(ErasureTarget::RoomService { domain });
        return run.fail("WaitsForLevel", message);
    };

    if let Some(other) = holder(spec, asked, run.leader) {
        let domain = asked.domain_in(spec);
        let message = format!("spec.rooms.domain: {domain} is {other}: choose another domain");
        return run.fail("Refused", message);
    }

    // A service that only the reverted edit has created needs no grace period if nobody has used
    // it.
    let left = actual
        .domain
        .filter(|it| is_revert && Some(it) != before.domain.as_ref());
    let unused = match left.map(|domain| ErasureTarget::RoomService { domain }) {
        Some(target) if run.is_empty_service(&target).await? => Some(target),
        _ => None,
    };

    for request in &requests {
        match ctx.ask(&run.leader.name, request).await {
            Ok(_) => {}
            Err(
                ref error @ ReconcileError::Member {
                    error: ClientError::Refused(ref refused),
                    ..
                },
            ) if !error.is_race() => {
                return run.fail("Refused", format!("spec.rooms: {refused}"));
            }
            Err(error) => return Err(error),
        }
    }

    run.changed = true;
    let reason = if asked.enabled {
        "RoomsServed"
    } else {
        "RoomsEnded"
    };
    run.event(reason, describe(spec, asked));

    if let Some(target) = unused {
        run.erase_if_empty(target).await?;
    }
    let made = run.room_services().await?;
    run.remember("service", &(asked, made));
    Ok(())
}

fn describe(spec: &XmppClusterSpec, asked: &RoomsSpec) -> String {
    if asked.enabled {
        format!("chat rooms are at {}", asked.domain_in(spec))
    } else {
        "spec.rooms.enabled is false, and there are no chat rooms".to_owned()
    }
}

/// *Pure.* The request that brings the rooms in line with the spec, if they are not.
fn change(spec: &XmppClusterSpec, asked: &RoomsSpec, actual: &Rooms) -> Option<Request> {
    if !asked.enabled {
        return actual.domain.is_some().then_some(Request::StopRooms {});
    }

    let desired = asked.domain_in(spec);
    let same = |asked: &[String], actual: &[String]| {
        let normal = |all: &[String]| -> BTreeSet<String> {
            all.iter().map(|one| one.to_lowercase()).collect()
        };
        normal(asked) == normal(actual)
    };
    let in_force = actual.domain.as_ref() == Some(&desired)
        && same(&asked.creators, &actual.creators)
        && same(&asked.owners, &actual.owners);

    (!in_force).then(|| Request::ServeRooms {
        domain: Some(desired),
        creators: asked.creators.clone(),
        owners: asked.owners.clone(),
    })
}

/// *Pure.* The requests that make a change while the rooms at `old` keep their grace period; `None`
/// if the level has none.
fn requests(
    spec: &XmppClusterSpec,
    policy: Policy,
    old: Option<&str>,
    change: Request,
) -> Option<Vec<Request>> {
    let new = match &change {
        Request::ServeRooms { domain, .. } => domain.as_deref(),
        _ => None,
    };
    let Some(old) = old.filter(|old| Some(*old) != new) else {
        return Some(vec![change]);
    };

    let target = ErasureTarget::RoomService {
        domain: old.to_owned(),
    };
    // A service whose erasure is cancelled stays as a further one.
    let stays = spec.room_services.iter().any(|it| it.domain == old);
    let policy = if stays { policy.cautious() } else { policy };

    match policy.method(target.clone()) {
        Method::Schedule(first) => {
            let kept = stays.then(|| erasure::cancel(target));
            let serves = new.is_some();
            Some(
                [Some(first), kept, serves.then_some(change)]
                    .into_iter()
                    .flatten()
                    .collect(),
            )
        }
        Method::Immediate => Some(vec![change]),
        Method::HoldBack => None,
    }
}

/// *Pure.* What else has the wanted domain. The leader would refuse it only after the present rooms
/// have gone out of service.
fn holder(spec: &XmppClusterSpec, asked: &RoomsSpec, leader: &NodeStatus) -> Option<&'static str> {
    let desired = asked.enabled.then(|| asked.domain_in(spec))?;
    let mut bridges = leader.bridges.iter();
    if bridges.any(|it| format!("{}.{}", it.name, spec.domain) == desired) {
        return Some("the address of a bridge");
    }
    let has_users = desired == spec.domain || leader.domains.iter().any(|it| it.name == desired);
    has_users.then_some("the XMPP domain or another user domain")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::build::tests::cluster;

    #[test]
    fn rooms_are_changed_only_where_they_differ_from_the_spec() {
        let spec = cluster("small").spec;
        let mut asked = RoomsSpec {
            enabled: true,
            owners: vec!["Focus@example.test".to_owned()],
            ..RoomsSpec::default()
        };
        let mut actual = Rooms::default();
        let Some(Request::ServeRooms { domain, owners, .. }) = change(&spec, &asked, &actual)
        else {
            panic!("there are none yet");
        };
        assert_eq!(domain.as_deref(), Some("conference.example.test"));
        (actual.domain, actual.owners) = (domain, vec!["focus@example.test".to_owned()]);
        assert_eq!(owners, asked.owners);
        assert_eq!(change(&spec, &asked, &actual), None);
        actual.creators.push("ann@example.test".to_owned());
        assert!(
            change(&spec, &asked, &actual).is_some(),
            "everybody may create them"
        );
        asked.enabled = false;
        assert_eq!(change(&spec, &asked, &actual), Some(Request::StopRooms {}));
        assert_eq!(change(&spec, &asked, &Rooms::default()), None);
    }
}
