//! Where a restored cluster comes from, and what it must leave to its original.

use xmpp_node_api::shell::word;

use super::Verdict;
use super::cluster::Cluster;
use super::names::{Names, TAKE_OVER};
use crate::crd::{Expose, ExposeSpec, XmppClusterSpec};

/// The origin of a cluster whose objects or volumes were restored under another namespace or name,
/// or of a drill.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    /// The original `XmppCluster`, as `<namespace>/<name>`. If the operator cannot see it, this is
    /// the drill's first cluster id, which no annotation in a copied manifest can name.
    pub original: String,
    /// The data comes from a backup, so the cluster has its own id, volumes and database.
    pub is_drill: bool,
    /// The owner has confirmed that the original is gone.
    pub has_taken_over: bool,
}

impl Origin {
    /// The arguments by which members accept the original's volumes. Releases that would contact
    /// the original do not start with them.
    pub fn arguments(&self) -> Vec<String> {
        let mut arguments = Vec::new();
        if !self.is_drill {
            arguments.push(format!("{COPY_OPTION}={}", self.original));
        }
        if !self.has_taken_over {
            arguments.push(ISOLATED_OPTION.to_owned());
        }
        arguments
    }

    /// The original in a sentence.
    pub fn described(&self) -> String {
        if self.original.contains('/') {
            format!("XmppCluster {}", self.original)
        } else {
            "the original cluster".to_owned()
        }
    }

    /// The sentence that says how the isolation ends.
    pub fn advice(&self, names: &Names) -> String {
        let original = &self.original;
        format!(
            "If {} is permanently gone, take its place with `kubectl annotate xmc {} -n {} \
             --overwrite {TAKE_OVER}={original}:{}`",
            self.described(),
            word(&names.cluster),
            word(&names.namespace),
            word(names.resource()),
            original = word(original)
        )
    }

    /// The condition `Isolated`.
    pub fn verdict(&self, names: &Names) -> Verdict {
        let original = self.described();
        let (reason, message) = if self.has_taken_over {
            (
                "TakenOver",
                format!("this cluster has taken the place of {original}"),
            )
        } else if self.is_drill {
            (
                "Drill",
                format!(
                    "this cluster is a drill with a backup of {original}, so it makes no backups \
                     to a bucket or a named claim, has no Ingress, HTTPRoute, load balancer, fixed \
                     NodePort, DNS record or certificate from cert-manager, and connects to no \
                     webhook, bucket for files or remote server. {}",
                    self.advice(names)
                ),
            )
        } else {
            (
                "RestoredCopy",
                format!(
                    "this cluster is a copy of {original}, so it makes no backups to a \
                     bucket or a named claim, has no Ingress, HTTPRoute, load balancer, fixed \
                     NodePort or DNS record, and connects to no database, webhook, bucket or remote \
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
    pub fn is_isolated(&self) -> bool {
        self.origin.as_ref().is_some_and(|it| !it.has_taken_over)
    }

    /// The original, if this is an isolated drill.
    pub fn drill_of(&self) -> Option<&str> {
        let origin = self.origin.as_ref()?;
        (origin.is_drill && !origin.has_taken_over).then_some(origin.original.as_str())
    }

    /// The cluster with its origin. An isolated copy has the id of its original, so it would prune
    /// the original's backups anywhere but on a volume that the operator has created.
    pub fn with_origin(&self, origin: Option<Origin>) -> Self {
        let mut cluster = Self {
            origin,
            ..self.clone()
        };
        if cluster.is_isolated() {
            let backup = &mut cluster.spec.backup;
            backup.take_if(|it| it.volume.as_ref().is_none_or(|it| it.claim_name.is_some()));
            cluster.spec.expose.iter_mut().for_each(free_addresses);

            // The `public-url` of an application would lead to the original.
            let clients = cluster.spec.clients.as_mut();
            if let Some(port) = clients.and_then(|it| it.web_socket.as_mut()) {
                port.expose_api = None;
            }
        }
        if cluster.drill_of().is_some() {
            use_local_services(&mut cluster.spec);
            use_own_links(&mut cluster);
        }
        cluster
    }

    /// Whether objects of this kind would claim the original's host names.
    pub fn withholds(&self, kind: &str) -> bool {
        self.is_isolated() && matches!(kind, "Ingress" | "HTTPRoute" | "DNSEndpoint")
    }

    /// Whether this annotation of a Service would claim the original's host names.
    pub fn withholds_annotation(&self, key: &str) -> bool {
        self.is_isolated() && key.starts_with("external-dns.")
    }
}

/// Lets a drill run without the original's issuer and bucket. cert-manager would order a
/// certificate for the original's names, and publish challenges under them.
fn use_local_services(spec: &mut XmppClusterSpec) {
    spec.tls.take_if(|it| it.issuer_ref.is_some());

    if let Some(upload) = spec.chat.as_mut().and_then(|it| it.upload.as_mut())
        && upload.s3.take().is_some()
    {
        // The quota of a bucket may exceed the volumes.
        upload.total_size = None;
    }
}

/// Lets links for files and invitations name a drill's Service. Any URL in the manifest may be the
/// original's, except one for `kubectl port-forward`.
fn use_own_links(cluster: &mut Cluster) {
    let is_forwarded = |url: &str| {
        let host = url.split(['/', ':']).nth(3);
        matches!(host, Some("localhost" | "127.0.0.1"))
    };
    if cluster
        .spec
        .upload_url()
        .as_deref()
        .is_none_or(is_forwarded)
    {
        return;
    }

    let url = cluster.service_url();
    if let Some(chat) = &mut cluster.spec.chat {
        chat.upload.get_or_insert_default().url = url;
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
/// The option of `xmpp-node` that keeps it away from the original's external services.
pub const ISOLATED_OPTION: &str = "--isolated";
/// The variable of `xmpp-node` with [`Cluster::drill_of`].
pub const DRILL_VARIABLE: &str = "XMPP_NODE_DRILL_OF";
