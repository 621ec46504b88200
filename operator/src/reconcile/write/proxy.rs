//! The step *reconcile*, for the proxy between Jitsi's pods and the members. The members need none
//! of its objects, so what is refused here holds back nothing else.

use xmpp_node_api::shell::word;

use super::objects::build::level;
use crate::api::Object;
use crate::build::jitsi_proxy;
use crate::model::cluster::Cluster;
use crate::model::{Problem, Verdict};
use crate::reconcile::{ReconcileContext, Reconciler, Result};

/// Type of the condition.
const KIND: &str = "JitsiProxyReady";
/// The level from which proxies get the pull Secrets of the members.
const INHERITING_LEVEL: i32 = 9;

impl Reconciler {
    /// *Writes.* Brings the proxy's objects in line with the spec. Returns the condition, if the
    /// spec asks for a proxy.
    pub(super) async fn reconcile_proxy(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<Option<Verdict>> {
        let cluster = ctx.cluster;
        let is_asked = cluster.spec.jitsi.is_some();
        let was_gone = self
            .memory
            .of(cluster, |memory| std::mem::take(&mut memory.has_no_proxy));
        // Unwanted objects that are known to be absent need no further requests.
        let result = if is_asked || !was_gone {
            self.put_proxy(&for_level(ctx)).await?
        } else {
            Ok(None)
        };
        self.memory
            .of(cluster, |memory| memory.has_no_proxy = !is_asked);

        let (holds, reason, message) = match result {
            _ if !is_asked => return Ok(None),
            Err(problem) => (Some(false), problem.reason, problem.message),
            Ok(set) => state(cluster, set.as_ref()),
        };
        Ok(Some(Verdict {
            kind: KIND,
            holds,
            reason: reason.to_owned(),
            message,
        }))
    }

    /// Returns the DaemonSet as it was before, or the first refusal.
    async fn put_proxy(&self, cluster: &Cluster) -> Result<Result<Option<Object>, Problem>> {
        let (objects, problem) = jitsi_proxy(cluster);
        let mut refused = problem.map(|message| Problem::new("InvalidSpec", message));

        let mut set = None;
        for one in &objects {
            let Some(field) = one.field else {
                self.remove(cluster, one).await?;
                continue;
            };
            match self.put(cluster, one).await {
                Ok(found) if one.kind == "DaemonSet" => set = found,
                Ok(_) => {}
                Err(error) if error.is_refusal() => {
                    refused.get_or_insert_with(|| {
                        Problem::new(error.reason(), format!("{field}: {error}"))
                    });
                }
                Err(error) => return Err(error.into()),
            }
        }
        Ok(refused.map_or(Ok(set), Err))
    }
}

/// *Pure.* A new operator alone restarts no proxy. So proxies inherit from the members' template
/// only once the owner has updated the members.
fn for_level(ctx: &ReconcileContext<'_>) -> Cluster {
    let mut cluster = ctx.cluster.clone();
    if level(ctx).is_some_and(|it| it < INHERITING_LEVEL) {
        cluster.spec.pod_template = None;
    }
    cluster
}

/// *Pure.* What the status of the DaemonSet means for Jitsi's pods.
fn state(cluster: &Cluster, set: Option<&Object>) -> (Option<bool>, &'static str, String) {
    if cluster.spec.hibernated {
        return (None, "Hibernated", "spec.hibernated is true".to_owned());
    }

    let status = set.and_then(Object::daemon_set_status);
    let ready = status.map_or(0, |it| it.number_ready);
    let nodes = status.map_or(0, |it| it.desired_number_scheduled);

    let names = &cluster.names;
    let name = names.jitsi_proxy();
    let hint = format!(
        "run `kubectl describe -n {} daemonset/{name}` and check the proxy pods, which become ready when \
         they can reach a member",
        word(&names.namespace),
        name = word(&name)
    );

    match ready {
        0 => (
            Some(false),
            "NoProxy",
            format!("spec.jitsi.proxy: no pod of DaemonSet {name} is ready: {hint}"),
        ),
        _ if ready < nodes => {
            let what = "Jitsi pods on the other Nodes cannot connect";
            let message = format!(
                "spec.jitsi.proxy: the proxy is ready on {ready} of {nodes} Nodes, and {what}: {hint}"
            );
            (Some(false), "NodesWithoutProxy", message)
        }
        _ => (
            Some(true),
            "OnEachNode",
            format!("Jitsi's pods reach the members at {}", names.jitsi_host()),
        ),
    }
}
