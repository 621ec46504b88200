//! Tells a restored cluster that it replaces its original, unless it is a drill or a copy.

use xmpp_node_api::admin::Request;
use xmpp_node_api::status::{HeldWork, NodeStatus};
use xmpp_rules::Level;

use super::{Results, Run, Setting, State};
use crate::reconcile::{ReconcileContext, Result};

pub(super) enum Takeover {
    /// These requests were under way during the backup, and the cluster refuses other changes
    /// meanwhile. Nobody can be asked whether they should go on, and the spec says what is wanted.
    DropRequests(Vec<String>),
    Declare,
}

impl Takeover {
    pub(super) fn read(ctx: &ReconcileContext<'_>) -> Option<Self> {
        let held = ctx.started_leader()?.awaits_takeover.as_ref()?;
        match held.requests.is_empty() {
            true => (!ctx.cluster.is_isolated()).then_some(Self::Declare),
            false => Some(Self::DropRequests(held.requests.clone())),
        }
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
        let request = match self {
            Self::DropRequests(_) => Request::DropHeld {
                work: HeldWork::Requests,
            },
            Self::Declare => Request::TakeOver {},
        };
        run.send("spec.restoreFrom", &request).await?;

        if let Self::DropRequests(names) = self {
            let names = names.join(", ");
            let note = format!("under way during the backup, and left unfinished: {names}");
            run.event("RequestsDropped", note);
        }
        Ok(())
    }

    /// The doctor reports a cluster that still waits.
    fn report(self, _: &ReconcileContext<'_>, _: State<'_>, _: &mut Results) {}
}
