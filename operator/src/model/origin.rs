//! Where a restored cluster comes from, and what it must leave to its original.

use super::Verdict;
use super::cluster::Cluster;
use super::names::{Names, TAKE_OVER};
use crate::crd::{Expose, ExposeSpec};

/// The origin of a cluster whose objects or volumes were restored under another namespace or name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    /// The original `XmppCluster`, as `<namespace>/<name>`.
    pub original: String,
    /// The owner has confirmed that the original is gone.
    pub has_taken_over: bool,
}

impl Origin {
    /// The arguments by which members accept the original's volumes. Releases that would contact
    /// the original do not start with them.
    #[must_use]
    pub fn arguments(&self) -> Vec<String> {
        let mut arguments = vec![format!("{COPY_OPTION}={}", self.original)];
        if !self.has_taken_over {
            arguments.push("--isolated".to_owned());
        }
        arguments
    }

    /// The sentence that says how the isolation ends.
    #[must_use]
    pub fn advice(&self, names: &Names) -> String {
        let original = &self.original;
        format!(
            "If {original} is permanently gone, take its place with `kubectl annotate xmc {} -n {} \
             --overwrite {TAKE_OVER}={original}:{}`",
            names.cluster,
            names.namespace,
            names.resource()
        )
    }

    /// The condition `Isolated`.
    #[must_use]
    pub fn verdict(&self, names: &Names) -> Verdict {
        let original = &self.original;
        let (reason, message) = if self.has_taken_over {
            (
                "TakenOver",
                format!("this cluster has taken the place of XmppCluster {original}"),
            )
        } else {
            (
                "RestoredCopy",
                format!(
                    "this cluster is a copy of XmppCluster {original}, so it makes no backups to a \
                     bucket or a named claim, has no Ingress, HTTPRoute, load balancer, fixed \
                     NodePort or DNS record, and connects to no database, bucket or remote \
                     server. {}",
                    self.advice(names)
                ),
            )
        };

        Verdict {
            kind: "Isolated",
            holds: Some(!self.has_taken_over),
            reason: reason.to_owned(),
            message,
        }
    }
}

impl Cluster {
    /// Whether this is a copy whose original may still run.
    #[must_use]
    pub fn is_isolated(&self) -> bool {
        self.origin.as_ref().is_some_and(|it| !it.has_taken_over)
    }

    /// The cluster with its origin. An isolated copy has the id of its original, so it would prune
    /// the original's backups anywhere but on a volume that the operator has created.
    #[must_use]
    pub fn with_origin(&self, origin: Option<Origin>) -> Self {
        let mut cluster = Self {
            origin,
            ..self.clone()
        };
        if cluster.is_isolated() {
            let backup = &mut cluster.spec.backup;
            backup.take_if(|it| it.volume.as_ref().is_none_or(|it| it.claim_name.is_some()));
            cluster.spec.expose.iter_mut().for_each(free_addresses);
        }
        cluster
    }

    /// Whether objects of this kind would claim the original's host names.
    #[must_use]
    pub fn withholds(&self, kind: &str) -> bool {
        self.is_isolated() && matches!(kind, "Ingress" | "HTTPRoute" | "DNSEndpoint")
    }

    /// Whether this annotation of a Service would claim the original's host names.
    #[must_use]
    pub fn withholds_annotation(&self, key: &str) -> bool {
        self.is_isolated() && key.starts_with("external-dns.")
    }
}

/// Leaves fixed NodePorts and load balancers to the original. The annotations of a load balancer
/// may reserve its address, and without them it may be public.
fn free_addresses(expose: &mut ExposeSpec) {
    for member in &mut expose.members {
        member.node_ports.clear();
    }
    if expose.kind == Expose::LoadBalancer {
        expose.kind = Expose::None;
    }

    let service = &mut expose.client_service;
    service.take_if(|it| it.kind == Expose::LoadBalancer);
    if let Some(service) = service {
        service.node_ports.clear();
    }
}

/// The option of `xmpp-node` that names the original.
pub const COPY_OPTION: &str = "--copy-of";
