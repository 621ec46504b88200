//! The step *reconcile*, for `spec.federation`: sends the settings of [`crate::settings::federation`], the blocked domains and the abuse address to the
//! leader. It follows the steps that create the domains, room services and bridges which the settings name.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use xmpp_node_api::admin::{Federation, FederationChange, MAX_BLOCKED_PER_REQUEST, Request, call};
use xmpp_node_api::status::NodeStatus;

use super::domains::{level, refusal, refused};
use super::{ReconcileContext, Reconciler, Result};
use crate::api::NewEvent;
use crate::model::Verdict;
use crate::settings::domains::Fault;
use crate::settings::federation::{member_fault, parts, remote, summary, wanted};

/// Key of the cluster's record: the [`Record`].
const NOTE: &str = "federation";
/// The level from which a cluster federates.
const LEVEL: u16 = 6;

/// What the operator has set among the settings that administrators can also change. It removes nothing else.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
struct Record {
    blocked: BTreeSet<String>,
    abuse_address: bool,
}

/// Federation after this step.
#[derive(Default)]
pub(super) struct FederationResult {
    /// The condition, if the spec has the field.
    pub(super) told: Option<Verdict>,
    /// A setting was changed.
    pub(super) changed: bool,
}

/// The requests of one reconciliation, and their outcome.
struct Sending<'a> {
    ctx: &'a ReconcileContext<'a>,
    leader: &'a NodeStatus,
    changed: bool,
    faults: Vec<Fault>,
}

impl Reconciler {
    /// *Writes.* Brings federation in line with the spec. Without the field, it is disabled, also if a restored backup had it.
    pub(super) async fn reconcile_federation(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<FederationResult> {
        let (cluster, record) = (ctx.cluster, ctx.noted::<Record>(NOTE));
        let is_asked = cluster.spec.federation.is_some();
        let result = |holds, (reason, message): Fault, changed| FederationResult {
            told: is_asked.then(|| Verdict {
                kind: "FederationReady",
                holds,
                reason: reason.to_owned(),
                message,
            }),
            changed,
        };
        let Some(leader) = ctx.started_leader() else {
            return Ok(result(
                None,
                ("NoQuorum", "the cluster has no leader".to_owned()),
                false,
            ));
        };
        if !is_asked && record.is_none() && leader.federation.is_none() {
            return Ok(FederationResult::default());
        }
        if level(leader) < LEVEL {
            let message = "spec.federation requires cluster level 6: upgrade all members to release 0.4.0 or later";
            return Ok(result(
                Some(false),
                ("WaitsForLevel", message.to_owned()),
                false,
            ));
        }
        let mut sending = Sending {
            ctx,
            leader,
            changed: false,
            faults: Vec::new(),
        };
        let asked = wanted(cluster, &ctx.observed.secrets, &Federation::default());
        let state = Some(format!(
            "{asked:?} {:?} {record:?} {}",
            cluster.spec.federation, leader.configuration_digest
        ));
        if self
            .memory
            .of(cluster, |it| it.reconciled_federation != state)
        {
            self.set_federation(&mut sending, record).await?;
            if !sending.changed && sending.faults.is_empty() {
                self.memory
                    .of(cluster, |it| it.reconciled_federation = state);
            }
        }
        let Sending {
            changed, faults, ..
        } = sending;
        let fault = faults.into_iter().next();
        Ok(
            match fault.or_else(|| member_fault(cluster, &ctx.view.statuses())) {
                Some(fault) => result(Some(false), fault, changed),
                None if changed => {
                    let message = "the operator is updating the federation settings".to_owned();
                    result(None, ("Changing", message), changed)
                }
                None => result(Some(true), ("Applied", summary(cluster)), changed),
            },
        )
    }

    /// Domains are blocked before the other changes, and unblocked after them. The record is written first, so that an interruption loses nothing.
    async fn set_federation(&self, sending: &mut Sending<'_>, noted: Option<Record>) -> Result<()> {
        let (ctx, leader) = (sending.ctx, sending.leader.name.as_str());
        let asked = ctx.cluster.spec.federation.as_ref();
        let blocked: BTreeSet<String> = asked
            .iter()
            .flat_map(|it| &it.blocked)
            .map(|it| remote(it))
            .collect();
        let abuse_address = asked.and_then(|it| it.abuse_address.clone());
        let held = ctx.request(leader, call::ListBlockedDomains {}).await?;
        let new = &blocked - &BTreeSet::from_iter(held.domains);
        let mut record = noted.clone().unwrap_or_default();
        record.blocked.extend(new.iter().cloned());
        record.abuse_address |= abuse_address.is_some();
        if noted.as_ref() != Some(&record) {
            self.write_note(ctx, NOTE, Some(&record)).await?;
        }

        sending
            .send_domains(new, |domains| Request::BlockDomains { domains })
            .await?;
        sending.send_settings().await?;
        if record.abuse_address {
            sending.send_abuse_address(abuse_address.clone()).await?;
        }
        let former = &record.blocked - &blocked;
        let is_unblocked = sending
            .send_domains(former, |domains| Request::UnblockDomains { domains })
            .await?;

        let left = asked.map(|_| Record {
            blocked: &record.blocked & &blocked,
            abuse_address: abuse_address.is_some(),
        });
        // Without the field, no condition shows a refusal, and the record makes the operator try again.
        let is_done = is_unblocked && (asked.is_some() || sending.faults.is_empty());
        if is_done && left.as_ref() != Some(&record) {
            self.write_note(ctx, NOTE, left.as_ref()).await?;
        }
        if sending.changed {
            let event = NewEvent {
                warning: false,
                reason: "FederationChanged".to_owned(),
                subject: String::new(),
                note: summary(ctx.cluster),
            };
            self.access.publish(ctx.resource, event).await;
        }
        Ok(())
    }
}

impl Sending<'_> {
    /// Returns whether the leader has accepted the request.
    async fn send(&mut self, field: &str, request: Request) -> Result<bool> {
        let error = refusal(self.ctx, self.leader, &request).await?;
        self.changed |= error.is_none();
        self.faults
            .extend(error.as_ref().map(|it| refused(field, it)));
        Ok(error.is_none())
    }

    async fn send_domains(
        &mut self,
        domains: BTreeSet<String>,
        request: fn(Vec<String>) -> Request,
    ) -> Result<bool> {
        let (domains, mut is_done) = (Vec::from_iter(domains), true);
        for some in domains.chunks(MAX_BLOCKED_PER_REQUEST) {
            is_done &= self
                .send("spec.federation.blocked", request(some.to_vec()))
                .await?;
        }
        Ok(is_done)
    }

    async fn send_settings(&mut self) -> Result<()> {
        let ctx = self.ctx;
        let held = ctx
            .request(&self.leader.name, call::ShowFederation {})
            .await?
            .settings;
        let (wanted, faults) = wanted(ctx.cluster, &ctx.observed.secrets, &held);
        self.faults.extend(faults);
        let change = held.change_to(&wanted);
        if change == FederationChange::default() {
            return Ok(());
        }
        let request = |change| Request::ChangeFederation(Box::new(change));
        if refusal(ctx, self.leader, &request(change.clone()))
            .await?
            .is_none()
        {
            self.changed = true;
            return Ok(());
        }
        for part in parts(change) {
            self.send("spec.federation", request(part)).await?;
        }
        Ok(())
    }

    async fn send_abuse_address(&mut self, address: Option<String>) -> Result<()> {
        let mut held = self
            .ctx
            .request(&self.leader.name, call::ShowContacts {})
            .await?;
        let wanted = Vec::from_iter(address);
        if held.remove("abuse").unwrap_or_default() != wanted {
            let addresses = [("abuse".to_owned(), wanted)].into();
            self.send(
                "spec.federation.abuseAddress",
                Request::SetContacts { addresses },
            )
            .await?;
        }
        Ok(())
    }
}
