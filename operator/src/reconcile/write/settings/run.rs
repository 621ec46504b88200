//! What a topic works with: requests to the leader, notes in the record, events and a cache.

use std::collections::BTreeMap;

use serde::Serialize;
use xmpp_admin::connection::ClientError;
use xmpp_node_api::admin::{AdminError, Call, ErasureTarget, ErrorCode, Request, call};
use xmpp_node_api::status::NodeStatus;
use xmpp_rules::Level;

use super::hash;
use crate::api::{NewEvent, to_json};
use crate::model::Problem;
use crate::reconcile::{ReconcileContext, ReconcileError, Reconciler, Result};
use crate::settings::level::ClusterLevel;
use crate::settings::records::Note;

/// The work of one topic in one reconciliation.
pub(in crate::reconcile) struct Run<'a> {
    pub(super) reconciler: &'a Reconciler,
    pub(in crate::reconcile) ctx: &'a ReconcileContext<'a>,
    pub(in crate::reconcile) leader: &'a NodeStatus,
    /// The replicated state was changed.
    pub(in crate::reconcile) changed: bool,
    /// The topic must run again, even if its inputs stay the same.
    pub(in crate::reconcile) is_unfinished: bool,
    pub(super) problems: Vec<Problem>,
    /// The erasures that wait for the level.
    pub(super) held_back: Vec<ErasureTarget>,
    pub(in crate::reconcile) events: Vec<NewEvent>,
    pub(super) slots: BTreeMap<String, u64>,
    notes: &'a mut BTreeMap<&'static str, Option<String>>,
}

impl<'a> Run<'a> {
    pub(super) fn new(
        reconciler: &'a Reconciler,
        ctx: &'a ReconcileContext<'a>,
        leader: &'a NodeStatus,
        notes: &'a mut BTreeMap<&'static str, Option<String>>,
        slots: BTreeMap<String, u64>,
    ) -> Self {
        Self {
            reconciler,
            ctx,
            leader,
            changed: false,
            is_unfinished: false,
            problems: Vec::new(),
            held_back: Vec::new(),
            events: Vec::new(),
            slots,
            notes,
        }
    }

    /// Whether the cluster was found in line with the spec.
    pub(super) fn is_settled(&self) -> bool {
        !self.changed
            && !self.is_unfinished
            && self.problems.is_empty()
            && self.held_back.is_empty()
    }

    pub(super) const fn level(&self) -> ClusterLevel<'a> {
        ClusterLevel {
            names: &self.ctx.cluster.names,
            leader: self.leader,
        }
    }

    /// Fails if a field must wait for this level.
    pub(in crate::reconcile) fn require_level(
        &self,
        field: &str,
        needed: Level,
    ) -> Result<(), Problem> {
        self.level().require(field, needed)
    }

    /// Sends a request without which the topic cannot continue.
    pub(in crate::reconcile) async fn request<C: Call>(&self, call: C) -> Result<C::Response> {
        self.ctx.request(&self.leader.name, call).await
    }

    /// Sends a request, and returns why the leader refuses it. The loss of the leader or of the
    /// quorum is an error.
    pub(super) async fn refusal(&self, request: &Request) -> Result<Option<AdminError>> {
        match self.ctx.ask(&self.leader.name, request).await {
            Ok(_) => Ok(None),
            Err(ReconcileError::Member {
                error: ClientError::Refused(refused),
                ..
            }) if !matches!(refused.code, ErrorCode::NotLeader | ErrorCode::Timeout)
                && refused.retry_after_seconds.is_none() =>
            {
                Ok(Some(refused))
            }
            Err(error) => Err(error),
        }
    }

    /// Sends a change, and returns whether it was accepted. A refusal becomes a problem of `field`.
    pub(super) async fn send(&mut self, field: &str, request: &Request) -> Result<bool> {
        let error = self.refusal(request).await?;
        self.changed |= error.is_none();
        self.problems
            .extend(error.iter().map(|it| refused(field, it)));
        Ok(error.is_none())
    }

    /// Ends the topic's work with a problem.
    pub(super) fn fail(&mut self, reason: &'static str, message: String) -> Result<()> {
        self.problems.push(Problem::new(reason, message));
        Ok(())
    }

    /// Sets or removes a note in the cluster's record, unless it has that value already.
    pub(in crate::reconcile) async fn note<T: Serialize + Sync>(
        &mut self,
        note: &Note<T>,
        value: Option<&T>,
    ) -> Result<()> {
        let ctx = self.ctx;
        let observed = || {
            let text = ctx.observed.recorded(ctx.cluster, note.key())?;
            Some(text.parse::<serde_json::Value>().ok()?.to_string())
        };

        let text = value.map(|it| to_json(it).to_string());
        if self.notes.get(note.key()).cloned().unwrap_or_else(observed) != text {
            self.reconciler.write_note(ctx, note, value).await?;
            self.notes.insert(note.key(), text);
        }
        Ok(())
    }

    /// Sets a note, or removes it if the value is the default of its type.
    pub(super) async fn note_unless_empty<T>(&mut self, note: &Note<T>, value: &T) -> Result<()>
    where
        T: Default + PartialEq + Serialize + Sync,
    {
        let value = Some(value).filter(|it| **it != T::default());
        self.note(note, value).await
    }

    pub(super) fn event(&mut self, reason: &str, note: String) {
        self.events.push(NewEvent {
            warning: false,
            reason: reason.to_owned(),
            subject: String::new(),
            note,
        });
    }

    /// Remembers a value that cannot be compared with the cluster, because that hides or normalises
    /// it.
    pub(super) fn remember(&mut self, slot: &str, value: &impl Serialize) {
        self.slots.insert(slot.to_owned(), self.hash(value));
    }

    /// Whether this value was the last one that was remembered in the slot.
    pub(super) fn remembers(&self, slot: &str, value: &impl Serialize) -> bool {
        self.slots.get(slot) == Some(&self.hash(value))
    }

    /// A cluster that starts again from nothing has another id.
    fn hash(&self, value: &impl Serialize) -> u64 {
        hash(&to_json(&(value, &self.leader.cluster_id)))
    }

    /// Whether the target is a room service without any room.
    pub(super) async fn is_empty_service(&self, target: &ErasureTarget) -> Result<bool> {
        if !matches!(target, ErasureTarget::RoomService { .. }) {
            return Ok(false);
        }
        let size = self
            .request(call::MeasureErasure(target.clone().into()))
            .await?;
        Ok(size.rooms == 0)
    }

    /// Ends the grace period of a room service that was empty, unless it got a room before it went
    /// out of service.
    pub(super) async fn erase_if_empty(&self, target: ErasureTarget) -> Result<()> {
        if self.is_empty_service(&target).await? {
            // If this is refused, the service waits like any other.
            self.refusal(&Request::EraseNow {
                targets: vec![target],
            })
            .await?;
        }
        Ok(())
    }
}

/// The problem of a field whose request the leader has refused.
pub(super) fn refused(field: &str, error: &AdminError) -> Problem {
    let problem = Problem::new("Refused", error.to_string()).at(field);
    match &error.fix {
        Some(fix) => problem.then(fix),
        None => problem,
    }
}
