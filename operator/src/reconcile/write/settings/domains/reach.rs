//! Closes and opens domains as [`crate::settings::domains::reach`] decides.

use xmpp_node_api::admin::{Request, call};
use xmpp_rules::Level;

use super::{Run, may_exist};
use crate::crd::DomainReach;
use crate::reconcile::Result;
use crate::reconcile::write::settings::field::Field;
use crate::settings::domains::reach::{Closed, Plan};
use crate::settings::domains::{Desired, Item, Kind, Record};
use crate::settings::records::CLOSED_DOMAINS;

const LEVEL: Level = Level::CLOSED_DOMAINS;

/// Keeps a domain from being created open while the level is too low to close it.
pub(super) fn fit_level(run: &Run<'_>, desired: &mut Desired) {
    let mut asked = run.ctx.cluster.spec.domains.iter();
    let asked = asked.find(|it| desired.item == Item::new(Kind::Domain, &it.name));
    let reach = asked.and_then(|it| it.reach);

    if reach.is_some_and(|it| it != DomainReach::All)
        && let Err(problem) = run.require_level(&format!("{}.reach", desired.item.field()), LEVEL)
    {
        desired.hold_back(problem);
    }
}

/// *Writes.* Sets the reach of the existing domains.
pub(super) async fn apply(run: &mut Run<'_>, record: &Record) -> Result<()> {
    let spec = &run.ctx.cluster.spec;
    let mut closed = run.ctx.noted(CLOSED_DOMAINS).unwrap_or_default();
    let is_used = !closed.is_empty() || spec.domains.iter().any(|it| it.reach.is_some());
    if !is_used || !run.level().has(LEVEL) {
        return Ok(());
    }

    let domains = run.request(call::ListDomains {}).await?;
    for actual in &domains {
        let Some(plan) = Plan::new(spec, actual, &closed) else {
            continue;
        };
        let name = &actual.name;
        let at = Item::new(Kind::Domain, name).field();
        run.problems.extend(plan.problem(&at));

        let field = Field {
            name: &format!("{at}.reach"),
            level: LEVEL,
            desired: Some(plan.desired),
            actual: Some((actual.reach.unwrap_or_default(), actual.reach_also.clone())),
            is_noted: closed.contains_key(name),
        };
        // An open domain stays in the note while the spec lists addresses, which may be withdrawn.
        let mark = |closed: &mut Closed, is_ours| match is_ours || plan.listed.is_some() {
            true => _ = closed.entry(name.clone()).or_default(),
            false => _ = closed.remove(name),
        };
        let request = |(reach, reach_also)| Request::SetReach {
            name: name.clone(),
            reach,
            reach_also,
        };

        // An address that is noted before the cluster has it would count as withdrawn.
        if run
            .own(field, (CLOSED_DOMAINS, &mut closed), mark, request)
            .await?
        {
            closed.extend(plan.listed.map(|it| (name.clone(), it)));
        }
    }

    closed.retain(|name, _| may_exist(name, &domains, record));
    run.note_unless_empty(CLOSED_DOMAINS, &closed).await
}
