//! Removes the domains, room services and Jitsi that the operator has made and the spec no longer
//! names, and puts back what it names again.

use std::collections::BTreeSet;

use xmpp_node_api::admin::{AdminError, ErasureTarget, ErrorCode, MAX_PAGE, Request, Search, call};
use xmpp_node_api::shell::word;

use super::{Progress, Run, announce};
use crate::keyring;
use crate::model::Problem;
use crate::model::users::Removal;
use crate::reconcile::write::erasure::Pending;
use crate::reconcile::{ReconcileContext, Result};
use crate::settings::domains::{self, Desired, Item, Kind, Origin};
use crate::settings::erasure::{self, Method};
use crate::settings::users::domain_of;

impl Progress {
    /// Notes of each item that the spec names for the first time, or again, whether it is there
    /// already.
    pub(super) async fn note_new(
        &mut self,
        run: &Run<'_>,
        desired: &[Desired],
        pending: &Pending,
    ) -> Result<()> {
        let sent = desired.iter().filter(|it| it.request.is_some());
        let items = sent.flat_map(Desired::items);
        let new: Vec<&Item> = items
            .filter(|it| matches!(self.record.0.get(it), None | Some(Origin::Removed)))
            .collect();
        let actual = in_service(run, &new).await?;

        for item in new {
            let is_pending = item.target().is_some_and(|it| pending.contains(&it));
            let is_foreign = is_pending && !self.record.0.contains_key(item);
            let origin = if !actual.contains(item) && !is_foreign {
                Origin::Making
            } else if self.ceded.contains_key(&item.field()) {
                Origin::Made
            } else {
                Origin::Found
            };
            self.record.0.insert(item.clone(), origin);
        }
        Ok(())
    }

    /// Forgets the removal of items that are in service nevertheless. They belong to the
    /// administrator who has put them back.
    pub(super) async fn forget_returned(&mut self, run: &Run<'_>) -> Result<()> {
        let removed: Vec<&Item> = self.record.removed().collect();
        let actual = in_service(run, &removed).await?;
        let is_back = |item: &Item, origin| origin == Origin::Removed && actual.contains(item);
        self.record.0.retain(|item, origin| !is_back(item, *origin));
        Ok(())
    }

    /// Cancels the erasure of everything that the spec names, even if its entry has a problem.
    pub(super) async fn put_back(
        &mut self,
        run: &mut Run<'_>,
        desired: &[Desired],
        pending: &Pending,
    ) -> Result<()> {
        for item in desired.iter().flat_map(Desired::items) {
            if let Some(target) = item.target().filter(|it| pending.contains(it)) {
                run.ctx
                    .ask(&run.leader.name, &erasure::cancel(target))
                    .await?;
                if let Some(origin) = self
                    .record
                    .0
                    .get_mut(item)
                    .filter(|it| **it != Origin::Found)
                {
                    *origin = Origin::Made;
                }
                announce(run, item, true);
            }
        }
        Ok(())
    }

    /// Removes what the operator has made and the spec no longer names, and forgets what is not the
    /// operator's.
    pub(super) async fn remove(&mut self, run: &mut Run<'_>, desired: &[Desired]) -> Result<()> {
        let taken = domains::taken(&run.ctx.cluster.spec);
        let of_jitsi = run.leader.jitsi.as_ref();
        let of_jitsi = of_jitsi.map(|it| Item::new(Kind::Domain, &it.domain));

        for (item, origin) in self.record.0.clone() {
            // Jitsi's former domain is removed only after Jitsi has left it.
            let mut needed = desired.iter().flat_map(Desired::items).chain(&of_jitsi);
            if origin == Origin::Removed || needed.any(|it| *it == item) {
                continue;
            }

            if origin == Origin::Found || taken.contains(&item.name) {
                if origin == Origin::Made {
                    self.ceded
                        .insert(item.field(), format!("{:.0}", run.ctx.now));
                }
                self.record.0.remove(&item);
            } else if self.remove_one(run, &item, origin).await? {
                self.ceded.remove(&item.field());
                self.record.note_removal(item);
            }
        }
        Ok(())
    }

    /// Returns whether the item is out of service.
    async fn remove_one(&mut self, run: &mut Run<'_>, item: &Item, origin: Origin) -> Result<bool> {
        let policy = match origin {
            Origin::Restored => run.ctx.erasure_policy(run.leader).cautious(),
            _ => run.ctx.erasure_policy(run.leader),
        };
        // The first domain only gets the settings of the members' files back.
        let is_first = item.kind == Kind::Domain && item.name == run.ctx.cluster.spec.domain;
        let target = item.target().filter(|_| !is_first);
        let method = target.clone().map(|it| policy.method(it));

        let is_unsure = matches!(origin, Origin::Making | Origin::Restored);
        if is_unsure && !in_service(run, &[item]).await?.contains(item) {
            return Ok(true);
        }

        // The operator's own users go first, since a domain with users cannot be removed.
        match removal_of_users(run.ctx, item) {
            Removal::Due => return Ok(false),
            Removal::HeldBack => {
                run.held_back.extend(target);
                return Ok(false);
            }
            Removal::Done => {}
        }

        // The spec has all settings of a service, so without rooms there is nothing to keep.
        let is_empty = match (&method, &target) {
            (Some(Method::Schedule(_)), Some(target)) => run.is_empty_service(target).await?,
            _ => false,
        };
        let request = match method {
            Some(Method::Schedule(request)) => request,
            // A domain is only removed if it has no users, and so no data.
            Some(Method::HoldBack) if item.kind == Kind::RoomService => {
                run.held_back.extend(target);
                return Ok(false);
            }
            _ => item.removal(),
        };
        if let Some(problem) = self.spare_rooms(run, item, &request).await? {
            self.problems.push((item.kind, problem));
            return Ok(false);
        }

        match run.refusal(&request).await? {
            None => announce(run, item, false),
            Some(refused) if refused.code == ErrorCode::UnknownDomain => {}
            Some(refused) if refused.code == ErrorCode::Conflict && is_first => {}
            Some(refused) => {
                self.problems
                    .push((item.kind, stays(run, item, &refused).await?));
                return Ok(false);
            }
        }

        if let Some(target) = target.filter(|_| is_empty) {
            run.erase_if_empty(target).await?;
        }
        Ok(true)
    }

    /// Why a request must not be sent, if it would [erase persistent rooms](domains::endangered)
    /// without their grace period.
    pub(super) async fn spare_rooms(
        &mut self,
        run: &Run<'_>,
        item: &Item,
        request: &Request,
    ) -> Result<Option<Problem>> {
        let may_erase = matches!(
            request,
            Request::PutRoomService(_) | Request::SetJitsi(_) | Request::RemoveJitsi {}
        );
        if !may_erase || run.ctx.erasure_policy(run.leader).grace_seconds == 0 {
            return Ok(None);
        }

        if self.rooms.is_none() {
            self.rooms = Some(run.all_rooms().await?);
        }
        let rooms = self.rooms.iter();
        let lost: Vec<String> = rooms
            .flat_map(|actual| domains::endangered(request, actual, run.leader.jitsi.as_ref()))
            .collect();

        Ok((!lost.is_empty()).then(|| {
            let message = format!(
                "{}: this change would erase the persistent rooms {}: revert the change, or \
                 first erase the rooms with `kubectl xmpp room remove`; until this is fixed, {item} is \
                 not updated",
                item.field(),
                erasure::some_of(lost.iter().cloned(), lost.len())
            );
            Problem::new("WouldEraseRooms", message)
        }))
    }
}

/// *Reads.* What is in service, of the kinds of these items.
async fn in_service(run: &Run<'_>, items: &[&Item]) -> Result<BTreeSet<Item>> {
    let mut actual = BTreeSet::new();
    actual.extend(
        run.leader
            .jitsi
            .as_ref()
            .map(|_| Item::new(Kind::Jitsi, "")),
    );

    if items.iter().any(|it| it.kind == Kind::Domain) {
        let all = run.request(call::ListDomains {}).await?;
        let replicated = all.iter().filter(|it| it.replicated);
        actual.extend(replicated.map(|it| Item::new(Kind::Domain, &it.name)));
    }

    if items.iter().any(|it| it.kind == Kind::RoomService) {
        let rooms = run.room_services().await?;
        let services = rooms.services.iter();
        actual.extend(services.map(|it| Item::new(Kind::RoomService, &it.domain)));
    }
    Ok(actual)
}

/// Why something stays that the spec no longer names.
async fn stays(run: &Run<'_>, item: &Item, refused: &AdminError) -> Result<Problem> {
    let what = format!("{item} is no longer in the spec, but cannot be removed: {refused}");
    if refused.code != ErrorCode::Conflict || !has_users(run, item).await? {
        return Ok(Problem::new("Refused", what));
    }
    let names = &run.ctx.cluster.names;
    let message = format!(
        "{what}; add the domain to spec.domains, or erase the domain and all its users by \
         running `kubectl exec -it -n {} {} -- xmpp domain remove {} --users`",
        word(&names.namespace),
        word(names.pod(0)),
        word(&item.name)
    );
    Ok(Problem::new("DomainHasUsers", message))
}

/// *Reads.* Whether the item is a domain with a user whose erasure is not pending.
async fn has_users(run: &Run<'_>, item: &Item) -> Result<bool> {
    if item.kind != Kind::Domain {
        return Ok(false);
    }

    let search = Search {
        domain: Some(item.name.clone()),
        limit: Some(MAX_PAGE),
        ..Search::default()
    };
    let page = run.request(call::FindUsers(search)).await?;
    let pending = run.ctx.pending_erasures(run.leader).await?;
    let mut users = page
        .users
        .into_iter()
        .map(|it| ErasureTarget::User { name: it.name });
    Ok(page.next.is_some() || users.any(|it| !pending.contains(&it)))
}

/// The earliest stage among the operator's users that leave together with a domain.
fn removal_of_users(ctx: &ReconcileContext<'_>, item: &Item) -> Removal {
    if item.kind != Kind::Domain {
        return Removal::Done;
    }

    let record = keyring::user_record(ctx.cluster, &ctx.observed.secrets);
    let users = record.iter().flat_map(|it| &it.users);
    let users =
        users.filter(|(name, it)| domain_of(name) == Some(&item.name) && it.unused_since.is_none());
    let stages = users.filter_map(|(_, it)| it.made.then_some(Removal::Due).or(it.removal));
    stages.min().unwrap_or(Removal::Done)
}
