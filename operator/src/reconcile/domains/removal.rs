//! Removes the domains, room services and Jitsi that the operator has made and the spec no longer names, and puts back what it names again.

use std::collections::BTreeSet;

use xmpp_node_api::admin::{AdminError, ErrorCode, Request, call};
use xmpp_node_api::status::NodeStatus;

use super::{Progress, refusal};
use crate::reconcile::erasure::Pending;
use crate::reconcile::{ReconcileContext, Result};
use crate::settings::domains::{self, Fault, Kind, Origin, Thing, Wanted};
use crate::settings::erasure::{self, Method};

impl Progress {
    /// Notes of each thing that the spec names for the first time, or again, whether it is there already.
    pub(super) async fn note_new(
        &mut self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
        (wanted, pending): (&[Wanted], &Pending),
    ) -> Result<()> {
        let sent = wanted.iter().filter(|it| it.request.is_some());
        let things = sent.flat_map(Wanted::things);
        let new: Vec<&Thing> = things
            .filter(|it| matches!(self.record.0.get(it), None | Some(Origin::Removed)))
            .collect();
        let held = in_service(ctx, leader, &new).await?;
        for thing in new {
            let is_pending = thing.target().is_some_and(|it| pending.contains(&it));
            let is_foreign = is_pending && !self.record.0.contains_key(thing);
            let origin = match held.contains(thing) || is_foreign {
                true => Origin::Found,
                false => Origin::Making,
            };
            self.record.0.insert(thing.clone(), origin);
        }
        Ok(())
    }

    /// Forgets the removal of things that are in service nevertheless. They belong to the administrator who has put them back.
    pub(super) async fn forget_returned(
        &mut self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
    ) -> Result<()> {
        let removed: Vec<&Thing> = self.record.removed().collect();
        let held = in_service(ctx, leader, &removed).await?;
        let is_back = |thing: &Thing, origin| origin == Origin::Removed && held.contains(thing);
        self.record
            .0
            .retain(|thing, origin| !is_back(thing, *origin));
        Ok(())
    }

    /// Cancels the erasure of everything that the spec names, even if its entry has a fault.
    pub(super) async fn put_back(
        &mut self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
        (wanted, pending): (&[Wanted], &Pending),
    ) -> Result<()> {
        for thing in wanted.iter().flat_map(Wanted::things) {
            if let Some(target) = thing.target().filter(|it| pending.contains(it)) {
                ctx.ask(&leader.name, &erasure::cancel(target)).await?;
                if let Some(origin) = self
                    .record
                    .0
                    .get_mut(thing)
                    .filter(|it| **it != Origin::Found)
                {
                    *origin = Origin::Made;
                }
                self.changes.push((thing.clone(), true));
            }
        }
        Ok(())
    }

    /// Removes what the operator has made and the spec no longer names, and forgets what is not the operator's.
    pub(super) async fn remove(
        &mut self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
        wanted: &[Wanted],
    ) -> Result<()> {
        let taken = domains::taken(&ctx.cluster.spec);
        let of_jitsi = leader.jitsi.as_ref();
        let of_jitsi = of_jitsi.map(|it| Thing::new(Kind::Domain, &it.domain));
        for (thing, origin) in self.record.0.clone() {
            // Jitsi's former domain has its turn once Jitsi has left it.
            let mut needed = wanted.iter().flat_map(Wanted::things).chain(&of_jitsi);
            if origin == Origin::Removed || needed.any(|it| *it == thing) {
                continue;
            }
            if origin == Origin::Found || taken.contains(&thing.name) {
                self.record.0.remove(&thing);
            } else if self.remove_one(ctx, leader, &thing, origin).await? {
                self.record.note_removal(thing);
            }
        }
        Ok(())
    }

    /// Returns whether the thing is out of service.
    async fn remove_one(
        &mut self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
        thing: &Thing,
        origin: Origin,
    ) -> Result<bool> {
        let policy = match origin {
            Origin::Restored => ctx.erasure_policy(leader).cautious(),
            _ => ctx.erasure_policy(leader),
        };
        // The first domain only gets the settings of the members' files back.
        let is_first = thing.kind == Kind::Domain && thing.name == ctx.cluster.spec.domain;
        let target = thing.target().filter(|_| !is_first);
        let method = target.clone().map(|it| policy.method(it));
        let is_unsure = matches!(origin, Origin::Making | Origin::Restored);
        if is_unsure && !in_service(ctx, leader, &[thing]).await?.contains(thing) {
            return Ok(true);
        }
        let request = match method {
            Some(Method::Schedule(request)) => request,
            // A domain is only removed if it has no users, and so no data.
            Some(Method::HoldBack) if thing.kind == Kind::RoomService => {
                self.held_back.extend(target);
                return Ok(false);
            }
            _ => thing.removal(),
        };
        if let Some(fault) = self.spare_rooms(ctx, leader, thing, &request).await? {
            self.faults.push((thing.kind, fault));
            return Ok(false);
        }
        match refusal(ctx, leader, &request).await? {
            None => self.changes.push((thing.clone(), false)),
            Some(refused) if refused.code == ErrorCode::UnknownDomain => {}
            Some(refused) if refused.code == ErrorCode::Conflict && is_first => {}
            Some(refused) => {
                self.faults.push((thing.kind, stays(ctx, thing, &refused)));
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Why a request must not be sent, if it would [erase persistent rooms](domains::endangered) without their grace period.
    pub(super) async fn spare_rooms(
        &mut self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
        thing: &Thing,
        request: &Request,
    ) -> Result<Option<Fault>> {
        let may_erase = matches!(
            request,
            Request::PutRoomService(_) | Request::SetJitsi(_) | Request::RemoveJitsi {}
        );
        if !may_erase || ctx.erasure_policy(leader).grace_seconds == 0 {
            return Ok(None);
        }
        if self.rooms.is_none() {
            self.rooms = Some(ctx.request(&leader.name, call::ListRooms {}).await?);
        }
        let rooms = self.rooms.iter();
        let lost: Vec<String> = rooms
            .flat_map(|held| domains::endangered(request, held, leader.jitsi.as_ref()))
            .collect();
        Ok((!lost.is_empty()).then(|| {
            let message = format!(
                "{}: this change would erase the persistent rooms {}: revert the change, or \
                 first erase the rooms with `xmpp room remove`; until this is fixed, {thing} is \
                 not updated",
                thing.field(),
                erasure::some_of(lost.iter().cloned(), lost.len())
            );
            ("WouldEraseRooms", message)
        }))
    }
}

/// *Reads.* What is in service, of the kinds of these things.
async fn in_service(
    ctx: &ReconcileContext<'_>,
    leader: &NodeStatus,
    things: &[&Thing],
) -> Result<BTreeSet<Thing>> {
    let mut held = BTreeSet::new();
    held.extend(leader.jitsi.as_ref().map(|_| Thing::new(Kind::Jitsi, "")));
    if things.iter().any(|it| it.kind == Kind::Domain) {
        let all = ctx.request(&leader.name, call::ListDomains {}).await?;
        let replicated = all.iter().filter(|it| it.replicated);
        held.extend(replicated.map(|it| Thing::new(Kind::Domain, &it.name)));
    }
    if things.iter().any(|it| it.kind == Kind::RoomService) {
        let rooms = ctx.request(&leader.name, call::ListRooms {}).await?;
        let services = rooms.services.iter();
        held.extend(services.map(|it| Thing::new(Kind::RoomService, &it.domain)));
    }
    Ok(held)
}

/// Why something stays that the spec no longer names.
fn stays(ctx: &ReconcileContext<'_>, thing: &Thing, refused: &AdminError) -> Fault {
    let what = format!("{thing} is no longer in the spec, but cannot be removed: {refused}");
    if refused.code != ErrorCode::Conflict || !refused.message.contains(" user") {
        return ("Refused", what);
    }
    let names = &ctx.cluster.names;
    let message = format!(
        "{what}; add the domain to spec.domains, or erase the domain and all its users by \
         running `kubectl exec -it -n {} {} -- xmpp domain remove {} --users`",
        names.namespace,
        names.pod(0),
        thing.name
    );
    ("DomainHasUsers", message)
}
