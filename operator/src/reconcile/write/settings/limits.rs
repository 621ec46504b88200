//! The limits and budgets that the spec names: sends the change of [`crate::settings::limits`].

use xmpp_node_api::admin::{Request, call};
use xmpp_node_api::status::NodeStatus;
use xmpp_rules::Level;
use xmpp_rules::size::Size;

use super::{Results, Run, Setting, State, Status, hash, no_leader, size};
use crate::model::Problem;
use crate::reconcile::{ReconcileContext, Result};
use crate::settings::limits::{self, FormerValues, Values};
use crate::settings::records::LIMITS;

pub(super) struct Limits {
    desired: Values,
    former: FormerValues,
}

impl Limits {
    pub(super) fn read(ctx: &ReconcileContext<'_>) -> Option<Self> {
        let desired = limits::desired(&ctx.cluster.spec);
        let former = ctx.noted(LIMITS).unwrap_or_default();
        let is_managed = !desired.is_empty() || !former.is_empty() || ctx.manages_size();
        is_managed.then_some(Self { desired, former })
    }
}

impl Setting for Limits {
    const NAME: &str = "limits";
    const LEVEL: Level = Level::BUDGETS;

    fn inputs(&self, ctx: &ReconcileContext<'_>, leader: &NodeStatus) -> Option<u64> {
        let size = leader.size.map(|it| it.expected_users);
        Some(hash(&(size, ctx.size_problem())))
    }

    async fn apply(&mut self, run: &mut Run<'_>) -> Result<()> {
        // The defaults of the other limits depend on the size, so they wait if it changes.
        size::apply(run).await?;
        if run.changed {
            return Ok(());
        }

        let desired = &self.desired;
        let actual = run.request(call::ShowLimits {}).await?;
        if let Some(why) = limits::memory_problem(&run.ctx.memory_limit(), desired)
            && limits::takes_more_memory(desired, &actual)
        {
            let message = format!("{why}; until this is fixed, the limits are not updated");
            return run.fail("ExceedsMemory", message);
        }

        let size = run
            .leader
            .size
            .map_or(Size::MINIMUM, |it| Size::new(it.expected_users));
        let mut noted = limits::with_new(&self.former, desired, &actual, size);
        run.note_unless_empty(LIMITS, &noted).await?;
        if let Some(change) = limits::change(desired, &noted, &actual, size) {
            if !run.send("spec.limits", &Request::SetLimits(change)).await? {
                return Ok(());
            }
            run.event(
                "LimitsChanged",
                "applied the limits and budgets in the spec".to_owned(),
            );
        }

        noted.retain(|key, _| desired.contains_key(key));
        run.note_unless_empty(LIMITS, &noted).await
    }

    fn report(self, ctx: &ReconcileContext<'_>, state: State<'_>, results: &mut Results) {
        let shortage = limits::memory_problem(&ctx.memory_limit(), &self.desired);
        let status = match (state, shortage) {
            (State::NoLeader, _) => no_leader(),
            // A cluster at such an early level does not show its limits. It may have been
            // initialised with these.
            (State::TooEarly(level), _) => {
                Status::Unknown(level.too_low("spec.limits", Self::LEVEL))
            }
            (State::Failed(problem), _) => Status::False(problem),
            (_, Some(message)) => Status::False(Problem::new("MemoryLimitLow", message)),
            (_, None) => {
                let advice = ctx.volume_advice().unwrap_or_default();
                let message = format!("the limits and budgets in the spec are in effect{advice}");
                Status::True("Applied", message)
            }
        };
        results.set("LimitsReady", status);
    }
}
