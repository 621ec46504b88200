//! The operator's permissions at the API server, as the chart's Roles grant them.

/// A permission: API group, resource, verbs.
pub type Right = (&'static str, &'static str, &'static [&'static str]);

/// Verbs for the objects that a cluster consists of. Some are never deleted, but on OpenShift only
/// who may delete an object may change its owners.
const OWNED: &[&str] = &["create", "delete", "get", "list", "patch", "watch"];
/// Verbs for the objects for other controllers, and for the proxy of Jitsi.
const INTEGRATION: &[&str] = &["create", "delete", "get", "patch"];

const RBAC: &str = "rbac.authorization.k8s.io";

/// Permissions in the namespaces of the clusters.
pub const RIGHTS: &[Right] = &[
    (
        "xmppcluster.dev",
        "xmppclusters",
        &["list", "patch", "watch"],
    ),
    ("xmppcluster.dev", "xmppclusters/status", &["patch"]),
    ("", "configmaps", OWNED),
    ("", "secrets", OWNED),
    ("", "services", OWNED),
    // Pods are created only in dry runs, for which Kubernetes has no verb.
    ("", "pods", OWNED),
    ("", "persistentvolumeclaims", OWNED),
    ("batch", "cronjobs", OWNED),
    (
        "batch",
        "jobs",
        &["create", "delete", "list", "patch", "watch"],
    ),
    ("apps", "statefulsets", OWNED),
    ("apps", "controllerrevisions", &["get"]),
    ("apps", "daemonsets", INTEGRATION),
    ("policy", "poddisruptionbudgets", OWNED),
    ("networking.k8s.io", "networkpolicies", OWNED),
    ("events.k8s.io", "events", &["create", "list", "patch"]),
    ("networking.k8s.io", "ingresses", INTEGRATION),
    ("gateway.networking.k8s.io", "httproutes", INTEGRATION),
    (
        "gateway.networking.k8s.io",
        "backendtlspolicies",
        INTEGRATION,
    ),
    ("cert-manager.io", "certificates", INTEGRATION),
    ("externaldns.k8s.io", "dnsendpoints", INTEGRATION),
];

/// Permissions for the namespaces of `XmppBridge`s. The chart grants them only on request.
pub const BRIDGE_RIGHTS: &[Right] = &[
    ("xmppcluster.dev", "xmppbridges", &["list", "watch"]),
    ("xmppcluster.dev", "xmppbridges/status", &["patch"]),
    ("", "secrets", OWNED),
    ("events.k8s.io", "events", &["create", "patch"]),
    ("", "namespaces", &["get", "list", "watch"]),
    // Only with a selector, and only for one ClusterRole.
    (RBAC, "rolebindings", &["create", "delete", "list", "watch"]),
    (RBAC, "clusterroles", &["bind"]),
];

/// The permission to find the zones of members. The operator works without it.
pub const NODE_RIGHTS: &[Right] = &[("", "nodes", &["get"])];

/// Permissions in the operator's own namespace.
pub const OWN_RIGHTS: &[Right] = &[(
    "coordination.k8s.io",
    "leases",
    &["create", "get", "update"],
)];

/// Kinds that the operator reads and writes as plain data: kind, API group, version, plural.
pub const KINDS: &[(&str, &str, &str, &str)] = &[
    ("XmppCluster", "xmppcluster.dev", "v1alpha1", "xmppclusters"),
    ("ConfigMap", "", "v1", "configmaps"),
    ("Secret", "", "v1", "secrets"),
    ("Service", "", "v1", "services"),
    ("PersistentVolumeClaim", "", "v1", "persistentvolumeclaims"),
    ("StatefulSet", "apps", "v1", "statefulsets"),
    ("ControllerRevision", "apps", "v1", "controllerrevisions"),
    ("Pod", "", "v1", "pods"),
    ("DaemonSet", "apps", "v1", "daemonsets"),
    ("CronJob", "batch", "v1", "cronjobs"),
    ("Job", "batch", "v1", "jobs"),
    ("RoleBinding", RBAC, "v1", "rolebindings"),
    (
        "PodDisruptionBudget",
        "policy",
        "v1",
        "poddisruptionbudgets",
    ),
    (
        "NetworkPolicy",
        "networking.k8s.io",
        "v1",
        "networkpolicies",
    ),
    ("Ingress", "networking.k8s.io", "v1", "ingresses"),
    ("HTTPRoute", "gateway.networking.k8s.io", "v1", "httproutes"),
    (
        "BackendTLSPolicy",
        "gateway.networking.k8s.io",
        "v1",
        "backendtlspolicies",
    ),
    ("Certificate", "cert-manager.io", "v1", "certificates"),
    (
        "DNSEndpoint",
        "externaldns.k8s.io",
        "v1alpha1",
        "dnsendpoints",
    ),
];
