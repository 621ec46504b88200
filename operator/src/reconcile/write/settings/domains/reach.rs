//! Closes and opens domains as [`crate::settings::domains::reach`] decides.

use xmpp_core::router::Level;
use xmpp_node_api::admin::call;

use super::{Progress, Run, level, refused};
use crate::crd::DomainReach;
use crate::reconcile::Result;
use crate::settings::domains::reach::{Closed, Plan};
use crate::settings::domains::{Item, Kind, Wanted};

/// Key of the cluster's record: the [`Closed`] domains.
const RECORD: &str = "closedDomains";

/// Keeps a domain from being created open while the level is too low to close it.
pub(super) fn fit_level(run: &Run<'_>, wanted: &mut Wanted) {
    let level = level(run.leader);
    let needed = Level::CLOSED_DOMAINS;
    let mut asked = run.ctx.cluster.spec.domains.iter();
    let asked = asked.find(|it| wanted.item == Item::new(Kind::Domain, &it.name));
    let reach = asked.and_then(|it| it.reach);

    if Level(level) < needed && reach.is_some_and(|it| it != DomainReach::All) {
        let message = format!(
            "{}.reach: requires cluster level {needed} (release 0.6.0), but the cluster is at level \
             {level}: see `xmpp cluster level`",
            wanted.item.field()
        );
        wanted.hold_back(("WaitsForLevel", message));
    }
}

impl Progress {
    /// Sets the reach of existing domains, also of those whose entries have other problems.
    pub(super) async fn set_reach(&mut self, run: &mut Run<'_>) -> Result<()> {
        let ctx = run.ctx;
        let spec = &ctx.cluster.spec;
        let mut closed: Closed = ctx.noted(RECORD).unwrap_or_default();
        let is_used = !closed.is_empty() || spec.domains.iter().any(|it| it.reach.is_some());
        if !is_used || Level(level(run.leader)) < Level::CLOSED_DOMAINS {
            return Ok(());
        }

        let domains = run.request(call::ListDomains {}).await?;
        for held in &domains {
            let Some(plan) = Plan::new(spec, held, &closed) else {
                continue;
            };
            let field = Item::new(Kind::Domain, &held.name).field();
            self.problems
                .extend(plan.problem(&field).map(|it| (Kind::Domain, it)));

            if let Some(request) = &plan.request {
                // Noted first, so that deleting the field opens the domain even after a crash.
                closed.entry(held.name.clone()).or_default();
                run.note(RECORD, Some(&closed)).await?;

                if let Some(error) = run.refusal(request).await? {
                    let problem = refused(&format!("{field}.reach"), &error);
                    self.problems.push((Kind::Domain, problem));
                    continue;
                }
                run.changed = true;
            }

            match plan.listed {
                Some(listed) => closed.insert(held.name.clone(), listed),
                None => closed.remove(&held.name),
            };
        }

        // A domain whose erasure is pending is not listed, but may return.
        let is_ours = |name: &str| self.record.0.contains_key(&Item::new(Kind::Domain, name));
        closed.retain(|name, _| is_ours(name) || domains.iter().any(|it| it.name == *name));
        run.note(RECORD, (!closed.is_empty()).then_some(&closed))
            .await
    }
}
