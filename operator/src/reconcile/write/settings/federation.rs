//! `spec.federation`: sends the settings of [`crate::settings::federation`], the blocked domains
//! and the abuse address. Without the field, federation is disabled, also if a restored backup had
//! it.

use std::collections::BTreeSet;

use xmpp_node_api::admin::{FederationChange, MAX_BLOCKED_PER_REQUEST, Request, call};
use xmpp_node_api::status::NodeStatus;
use xmpp_rules::Level;

use super::{Results, Run, Setting, State, Status, changing, hash, no_leader};
use crate::crd::XmppClusterSpec;
use crate::reconcile::{ReconcileContext, Reconciler, Result};
use crate::settings::federation::{Record, desired, member_problem, parts, remote, summary};
use crate::settings::records::FEDERATION;

pub(super) struct Federating(Record);

impl Federating {
    pub(super) fn read(ctx: &ReconcileContext<'_>) -> Option<Self> {
        let record = ctx.noted(FEDERATION);
        let is_on = ctx
            .started_leader()
            .is_some_and(|it| it.federation.is_some());
        let is_managed = ctx.cluster.spec.federation.is_some() || record.is_some() || is_on;
        is_managed.then(|| Self(record.unwrap_or_default()))
    }
}

impl Reconciler {
    /// *Writes.* Notes that the operator has blocked all domains that the spec lists.
    pub(in crate::reconcile) async fn adopt_blocked_domains(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<()> {
        let Some(asked) = &ctx.cluster.spec.federation else {
            return Ok(());
        };

        let mut record = ctx.noted(FEDERATION).unwrap_or_default();
        record
            .blocked
            .extend(asked.blocked.iter().map(|it| remote(it)));
        self.write_note(ctx, FEDERATION, Some(&record)).await
    }
}

impl Setting for Federating {
    const NAME: &str = "federation";
    const LEVEL: Level = Level::FEDERATION;

    fn inputs(&self, _: &ReconcileContext<'_>, leader: &NodeStatus) -> Option<u64> {
        let bridges: Vec<_> = leader.bridges.iter().map(|it| &it.name).collect();
        Some(hash(&bridges))
    }

    async fn apply(&mut self, run: &mut Run<'_>) -> Result<()> {
        let cluster = run.ctx.cluster;
        let record = &mut self.0;
        let asked = cluster.spec.federation.as_ref();
        let blocked: BTreeSet<String> = asked
            .iter()
            .flat_map(|it| &it.blocked)
            .map(|it| remote(it))
            .collect();
        let abuse_address = asked.and_then(|it| it.abuse_address.clone());

        // The record is written first, so that an interruption loses nothing.
        let actual = run.request(call::ListBlockedDomains {}).await?;
        let new = &blocked - &BTreeSet::from_iter(actual.domains);
        record.blocked.extend(new.iter().cloned());
        record.abuse_address |= abuse_address.is_some();
        run.note(FEDERATION, Some(&*record)).await?;

        // Domains are blocked before the other changes, and unblocked after them.
        send_domains(run, new, |domains| Request::BlockDomains { domains }).await?;
        send_settings(run).await?;
        if record.abuse_address {
            send_abuse_address(run, abuse_address.clone()).await?;
        }
        let former = &record.blocked - &blocked;
        let is_unblocked =
            send_domains(run, former, |domains| Request::UnblockDomains { domains }).await?;
        if run.changed {
            run.event("FederationChanged", summary(cluster));
        }

        // Without the field, no condition shows a refusal, and the record causes another attempt.
        if is_unblocked && (asked.is_some() || run.problems.is_empty()) {
            let left = asked.map(|_| Record {
                blocked: &record.blocked & &blocked,
                abuse_address: abuse_address.is_some(),
            });
            run.note(FEDERATION, left.as_ref()).await?;
        }
        Ok(())
    }

    fn report(self, ctx: &ReconcileContext<'_>, state: State<'_>, results: &mut Results) {
        if ctx.cluster.spec.federation.is_none() {
            return;
        }

        let status = match (state, member_problem(ctx.cluster, &ctx.view.statuses())) {
            (State::NoLeader, _) => no_leader(),
            (State::TooEarly(level), _) => {
                Status::False(level.too_low("spec.federation", Self::LEVEL))
            }
            (State::Failed(problem), _) | (_, Some(problem)) => Status::False(problem),
            (State::Changed, None) => changing("the federation settings"),
            (State::Unchanged, None) => Status::True("Applied", summary(ctx.cluster)),
        };
        results.set("FederationReady", status);
    }
}

/// Sends requests for these domains, and returns whether the leader has accepted all.
async fn send_domains(
    run: &mut Run<'_>,
    domains: BTreeSet<String>,
    request: fn(Vec<String>) -> Request,
) -> Result<bool> {
    let domains = Vec::from_iter(domains);
    let mut is_done = true;
    for some in domains.chunks(MAX_BLOCKED_PER_REQUEST) {
        is_done &= run
            .send("spec.federation.blocked", &request(some.to_vec()))
            .await?;
    }
    Ok(is_done)
}

async fn send_settings(run: &mut Run<'_>) -> Result<()> {
    let actual = run.request(call::ShowFederation {}).await?.settings;
    let (desired, problems) = desired(
        run.ctx.cluster,
        &run.ctx.observed.secrets,
        &actual,
        run.level(),
    );
    run.problems.extend(problems);
    let change = actual.change_to(&desired);
    if change == FederationChange::default() {
        return Ok(());
    }

    let request = |change| Request::ChangeFederation(Box::new(change));
    if run.refusal(&request(change.clone())).await?.is_none() {
        run.changed = true;
        return Ok(());
    }

    for part in parts(change) {
        if enables_assigned_bridge(&run.ctx.cluster.spec, &part) {
            let is_accepted = run.refusal(&request(part)).await?.is_none();
            run.changed |= is_accepted;
        } else {
            run.send("spec.federation", &request(part)).await?;
        }
    }
    Ok(())
}

/// Whether a change lets a bridge federate that only an XmppBridge provides. The application's team
/// can delete that at any time, so its absence is no problem of the cluster.
fn enables_assigned_bridge(spec: &XmppClusterSpec, change: &FederationChange) -> bool {
    let assigned = spec.bridge_resources.iter().flat_map(|it| &it.assignments);
    assigned
        .filter(|it| spec.bridges.iter().all(|own| own.name != it.name))
        .any(|it| change.bridges.get(&format!("{}.{}", it.name, spec.domain)) == Some(&true))
}

async fn send_abuse_address(run: &mut Run<'_>, address: Option<String>) -> Result<()> {
    let mut actual = run.request(call::ShowContacts {}).await?;
    let desired = Vec::from_iter(address);
    if actual.remove("abuse").unwrap_or_default() != desired {
        let addresses = [("abuse".to_owned(), desired)].into();
        let request = Request::SetContacts { addresses };
        run.send("spec.federation.abuseAddress", &request).await?;
    }
    Ok(())
}
