//! The step *reconcile*, for chat rooms: offers them as `spec.rooms` says, by the same requests as `xmpp room serve`.
//!
//! Those requests end the rooms of a former domain, so its [erasure] is scheduled first.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use xmpp_node_api::admin::{ErasureTarget, Request, Rooms, call};
use xmpp_node_api::status::NodeStatus;
use xmpp_node_client::admin::ClientError;

use super::memory::Remembered;
use super::{ReconcileContext, ReconcileError, Reconciler, Result};
use crate::api::NewEvent;
use crate::crd::{RoomsSpec, XmppClusterSpec};
use crate::model::Verdict;
use crate::settings::erasure::{self, Method, Policy};

/// The level of a cluster from which there are rooms.
const LEVEL: u16 = 2;
/// Key of the cluster's record: the default service that the cluster had before the spec named one.
const NOTE: &str = "rooms";

/// What was last found or made, as hashes together with the spec.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct KnownRooms {
    /// The configuration of the cluster when the rooms were as the spec says.
    digest: Option<u64>,
    /// What the cluster made of the spec.
    service: Option<u64>,
}

/// The chat rooms after this step.
#[derive(Default)]
pub(super) struct RoomsResult {
    /// The condition, if the spec says something about rooms.
    pub(super) told: Option<Verdict>,
    /// They were switched on or off, or changed.
    pub(super) changed: bool,
    /// The erasures that wait for the level.
    pub(super) held_back: Vec<ErasureTarget>,
}

impl Reconciler {
    /// *Writes.* Asks the leader to offer chat rooms as the spec says.
    pub(super) async fn reconcile_rooms(&self, ctx: &ReconcileContext<'_>) -> Result<RoomsResult> {
        match &ctx.cluster.spec.rooms {
            Some(asked) => self.offer_rooms(ctx, asked).await,
            None => self.revert_rooms(ctx).await,
        }
    }

    /// After the field was removed, goes back to the service that the cluster had before it, if that still waits for its erasure.
    async fn revert_rooms(&self, ctx: &ReconcileContext<'_>) -> Result<RoomsResult> {
        let Some((before, leader)) = ctx.noted::<RoomsSpec>(NOTE).zip(ctx.started_leader()) else {
            return Ok(RoomsResult::default());
        };
        let target = before
            .domain
            .clone()
            .map(|domain| ErasureTarget::RoomService { domain });
        let pending = ctx.pending_erasures(leader).await?;
        let result = match target.is_some_and(|it| pending.contains(&it)) {
            true => self.offer_rooms(ctx, &before).await?,
            false => RoomsResult::default(),
        };
        if result.told.as_ref().is_none_or(|it| it.holds == Some(true)) {
            self.write_note(ctx, NOTE, None::<&RoomsSpec>).await?;
            self.memory
                .of(ctx.cluster, |it| it.rooms = KnownRooms::default());
        }
        Ok(result)
    }

    async fn offer_rooms(
        &self,
        ctx: &ReconcileContext<'_>,
        asked: &RoomsSpec,
    ) -> Result<RoomsResult> {
        let spec = &ctx.cluster.spec;
        let result = |holds, reason: &str, message: String| RoomsResult {
            told: Some(told(holds, reason, message)),
            ..RoomsResult::default()
        };
        let Some(leader) = ctx.started_leader() else {
            let message = "the cluster has no leader".to_owned();
            return Ok(result(None, "NoQuorum", message));
        };
        let level = leader.level.as_ref().map_or(0, |level| level.current);
        if level < LEVEL {
            let blocked = leader.level.iter().flat_map(|level| &level.blocked_by);
            let blocked: Vec<&str> = blocked.map(String::as_str).collect();
            return Ok(match asked.enabled {
                true => result(Some(false), "WaitsForLevel", waiting(level, &blocked)),
                false => result(Some(true), "Off", there_are_none()),
            });
        }
        let digest = hash(asked, &leader.configuration_digest);
        let known = self.memory.of(ctx.cluster, |memory| memory.rooms);
        if known.digest == Some(digest) {
            return Ok(result(Some(true), in_force(asked), describe(spec, asked)));
        }
        let held = service(ctx, &leader.name).await?;
        if ctx.noted::<RoomsSpec>(NOTE).is_none() {
            let before = RoomsSpec {
                enabled: held.domain.is_some(),
                domain: held.domain.clone(),
                creators: held.creators.clone(),
                owners: held.owners.clone(),
            };
            self.write_note(ctx, NOTE, Some(&before)).await?;
        }
        // The cluster writes addresses in their normal form, so what it made of the spec counts as that.
        let same = known.service == Some(hash(asked, &held));
        let Some(request) = change(spec, asked, &held).filter(|_| !same) else {
            let learn = |memory: &mut Remembered| memory.rooms.digest = Some(digest);
            self.memory.of(ctx.cluster, learn);
            return Ok(result(Some(true), in_force(asked), describe(spec, asked)));
        };
        let Some(requests) = requests(
            spec,
            ctx.erasure_policy(leader),
            held.domain.as_deref(),
            request,
        ) else {
            let domain = held.domain.unwrap_or_default();
            let message = format!(
                "spec.rooms: the change is not applied, because it would erase the rooms at {domain} without a grace \
                 period: see the condition {}",
                erasure::CONDITION
            );
            return Ok(RoomsResult {
                held_back: vec![ErasureTarget::RoomService { domain }],
                ..result(Some(false), "WaitsForLevel", message)
            });
        };
        if let Some(other) = holder(spec, asked, leader) {
            let message = format!(
                "spec.rooms.domain: {} is {other}: choose another domain",
                asked.domain_in(spec)
            );
            return Ok(result(Some(false), "Refused", message));
        }
        for request in &requests {
            match ctx.ask(&leader.name, request).await {
                Ok(_) => {}
                // The spec is wrong, and nothing else is.
                Err(
                    ref error @ ReconcileError::Member {
                        error: ClientError::Refused(ref refused),
                        ..
                    },
                ) if !error.is_race() => {
                    let message = format!("spec.rooms: {refused}");
                    return Ok(result(Some(false), "Refused", message));
                }
                Err(error) => return Err(error),
            }
        }
        let made = hash(asked, &service(ctx, &leader.name).await?);
        let learn = |memory: &mut Remembered| memory.rooms.service = Some(made);
        self.memory.of(ctx.cluster, learn);
        let event = NewEvent {
            warning: false,
            reason: if asked.enabled {
                "RoomsServed"
            } else {
                "RoomsEnded"
            }
            .to_owned(),
            subject: String::new(),
            note: describe(spec, asked),
        };
        self.access.publish(ctx.resource, event).await;
        Ok(RoomsResult {
            changed: true,
            ..result(Some(true), in_force(asked), describe(spec, asked))
        })
    }
}

/// Where the rooms are in the cluster, and who may do what in them.
async fn service(ctx: &ReconcileContext<'_>, leader: &str) -> Result<Rooms> {
    let held = ctx.request(leader, call::ListRooms {}).await?;
    Ok(Rooms {
        rooms: Vec::new(),
        ..held
    })
}

fn hash(asked: &RoomsSpec, held: &impl std::fmt::Debug) -> u64 {
    let mut hasher = DefaultHasher::new();
    format!("{asked:?} {held:?}").hash(&mut hasher);
    hasher.finish()
}

fn told(holds: Option<bool>, reason: &str, message: String) -> Verdict {
    Verdict {
        kind: "RoomsReady",
        holds,
        reason: reason.to_owned(),
        message,
    }
}

fn waiting(level: u16, blocked: &[&str]) -> String {
    let why = match blocked {
        [] => "the feature level is raised automatically; see `xmpp cluster level`".to_owned(),
        some => some.join("; "),
    };
    format!("chat rooms require cluster level {LEVEL}, but the cluster is at level {level}: {why}")
}

const fn in_force(asked: &RoomsSpec) -> &'static str {
    if asked.enabled { "Served" } else { "Off" }
}

fn there_are_none() -> String {
    "spec.rooms.enabled is false, and there are no chat rooms".to_owned()
}

fn describe(spec: &XmppClusterSpec, asked: &RoomsSpec) -> String {
    match asked.enabled {
        true => format!("chat rooms are at {}", asked.domain_in(spec)),
        false => there_are_none(),
    }
}

/// *Pure.* The request that brings the rooms in line with the spec, if they are not.
fn change(spec: &XmppClusterSpec, asked: &RoomsSpec, held: &Rooms) -> Option<Request> {
    if !asked.enabled {
        return held.domain.is_some().then_some(Request::StopRooms {});
    }
    let wanted = asked.domain_in(spec);
    let same = |asked: &[String], held: &[String]| {
        let normal = |all: &[String]| -> BTreeSet<String> {
            all.iter().map(|one| one.to_lowercase()).collect()
        };
        normal(asked) == normal(held)
    };
    let in_force = held.domain.as_ref() == Some(&wanted)
        && same(&asked.creators, &held.creators)
        && same(&asked.owners, &held.owners);
    (!in_force).then(|| Request::ServeRooms {
        domain: Some(wanted),
        creators: asked.creators.clone(),
        owners: asked.owners.clone(),
    })
}

/// *Pure.* The requests that make a change while the rooms at `old` keep their grace period; `None` if the level has none.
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
            let (kept, serves) = (stays.then(|| erasure::cancel(target)), new.is_some());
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

/// *Pure.* What else has the wanted domain. The leader would refuse it only after the present rooms have gone out of service.
fn holder(spec: &XmppClusterSpec, asked: &RoomsSpec, leader: &NodeStatus) -> Option<&'static str> {
    let wanted = asked.enabled.then(|| asked.domain_in(spec))?;
    let mut bridges = leader.bridges.iter();
    if bridges.any(|it| format!("{}.{}", it.name, spec.domain) == wanted) {
        return Some("the address of a bridge");
    }
    let has_users = wanted == spec.domain || leader.domains.iter().any(|it| it.name == wanted);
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
        let mut held = Rooms::default();
        let Some(Request::ServeRooms { domain, owners, .. }) = change(&spec, &asked, &held) else {
            panic!("there are none yet");
        };
        assert_eq!(domain.as_deref(), Some("conference.example.test"));
        (held.domain, held.owners) = (domain, vec!["focus@example.test".to_owned()]);
        assert_eq!(owners, asked.owners);
        assert_eq!(change(&spec, &asked, &held), None);
        held.creators.push("ann@example.test".to_owned());
        assert!(
            change(&spec, &asked, &held).is_some(),
            "everybody may create them"
        );
        asked.enabled = false;
        assert_eq!(change(&spec, &asked, &held), Some(Request::StopRooms {}));
        assert_eq!(change(&spec, &asked, &Rooms::default()), None);
    }

    #[test]
    fn who_holds_the_level_back_is_named() {
        let text = waiting(1, &["xmpp-2 runs 0.1.0"]);
        assert!(text.contains("level 1: xmpp-2 runs 0.1.0"), "{text}");
    }
}
