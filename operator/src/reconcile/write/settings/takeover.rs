//! Tells a restored cluster that it replaces its original, unless it is a drill or a copy.

use xmpp_node_api::admin::Request;
use xmpp_node_api::status::NodeStatus;
use xmpp_rules::Level;

use super::{Results, Run, Setting, State};
use crate::reconcile::{ReconcileContext, Result};

pub(super) struct Takeover;

impl Takeover {
    pub(super) fn read(ctx: &ReconcileContext<'_>) -> Option<Self> {
        let actual = ctx.started_leader()?.awaits_takeover;
        (actual.is_some() && !ctx.cluster.is_isolated()).then_some(Self)
    }
}

impl Setting for Takeover {
    const NAME: &str = "takeover";
    const LEVEL: Level = Level::OLDEST;

    /// Has no inputs to compare: the topic runs only while the leader waits for it.
    fn inputs(&self, _: &ReconcileContext<'_>, _: &NodeStatus) -> Option<u64> {
        None
    }

    async fn apply(&mut self, run: &mut Run<'_>) -> Result<()> {
        run.send("spec.restoreFrom", &Request::TakeOver {}).await?;
        Ok(())
    }

    /// The doctor reports a cluster that still waits.
    fn report(self, _: &ReconcileContext<'_>, _: State<'_>, _: &mut Results) {}
}
