//! Names, labels, annotations and ports of everything that belongs to one cluster. No other module
//! builds a name.

use std::collections::BTreeMap;

use xmpp_node_api::address::HostPort;

/// Port of a member to which bridges connect.
pub const COMPONENT_PORT: u16 = 5223;
/// Port of a member to which the other members connect.
pub const PEER_PORT: u16 = 7222;
/// Port of a member to which the operator connects.
pub const ADMIN_PORT: u16 = 8443;
/// Port of a member for probes and for Prometheus.
pub const METRICS_PORT: u16 = 9090;
/// Port of the web pages, on the loopback address of a member's pod.
pub const WEB_PORT: u16 = 8445;
/// Annotation of a pod that was started with `spec.web`.
pub const SERVES_WEB: &str = "xmppcluster.dev/web";

/// Name of the component port, which becomes the SRV record `_xmpp-component._tcp`.
pub const COMPONENT_PORT_NAME: &str = "xmpp-component";
/// The ports to which clients connect, if the cluster serves them: STARTTLS (RFC 6120, 3.2.1) and
/// direct TLS (XEP-0368). Their names become SRV records too.
pub const CLIENT_PORTS: [(&str, u16); 2] = [("xmpp-client", 5222), ("xmpps-client", 5221)];

/// The ports to which other servers connect, if the cluster federates: STARTTLS and direct TLS.
/// Their names become SRV records too.
pub const SERVER_PORTS: [(&str, u16); 2] = [("xmpp-server", 5269), ("xmpps-server", 5270)];

/// Name of the port for browsers.
pub const WEB_SOCKET_PORT_NAME: &str = "xmpp-websocket";

/// Port of the proxy at which Jitsi's web server forwards BOSH and WebSocket by plain HTTP, and
/// usually of the members behind it.
pub const JITSI_HTTP_PORT: u16 = 5280;

/// Name of the member's own container. Its pod may have others.
pub const CONTAINER: &str = "xmpp-node";
/// Name of the container of a Job that runs the command.
pub const JOB_CONTAINER: &str = "xmpp";
/// Label of a Node, and in newer versions of Kubernetes also of a pod: its zone.
pub const ZONE: &str = "topology.kubernetes.io/zone";
/// Variable of that container that names the member's `XmppCluster`.
pub const MANAGED_BY_VARIABLE: &str = xmpp_doctor::Platform::VARIABLE;

/// Name of the operator as field manager, in the label `managed-by`, and as the source of events.
pub const MANAGER: &str = "xmpp-operator";
/// Label of a pod that the Services for bridges select. The operator removes it from a pod that is
/// about to be deleted.
pub const SERVING: &str = "xmppcluster.dev/serving";
/// Label of a pod that says whether it may be evicted, see [`crate::plan::disruption`].
pub const DISRUPTION: &str = "xmppcluster.dev/disruption";
/// Value of [`DISRUPTION`]: the other members can rely on this one.
pub const BUDGETED: &str = "budgeted";
/// Value of [`DISRUPTION`]: the member is broken, and the others do not need it.
pub const EVICTABLE: &str = "allowed";
/// Annotation of a pod: the time at which the operator removed [`SERVING`].
pub const DRAINING_SINCE: &str = "xmppcluster.dev/draining-since";
/// Annotation of a pod: the value `volume` asks the operator to delete the pod with its volume and
/// to add a new member.
pub const REPLACE: &str = "xmppcluster.dev/replace";
/// Annotation of an `XmppCluster`: the value `true` lets the settings of Jitsi's chart change an
/// installation that release 0.3.0 has set up.
pub const APPLY_JITSI_CHART: &str = "xmppcluster.dev/apply-jitsi-chart";
/// Annotation of an `XmppCluster`: an administrator who accepts that all data is lost writes the
/// cluster's id here.
pub const START_EMPTY: &str = "xmppcluster.dev/start-empty";
/// Annotation of an `XmppCluster`: an administrator who accepts that a majority is lost for good
/// writes here with which member the cluster goes on, see [`crate::backup::recovery`].
pub const RECOVER: &str = "xmppcluster.dev/recover";
/// Annotation of an `XmppCluster`: the owner names here the backup that is to replace the data, see
/// [`crate::backup::going_back`].
pub const GO_BACK: &str = "xmppcluster.dev/go-back";
/// Annotation of an `XmppCluster`: the owner writes the id of an
/// [`Update`](crate::plan::update::Update) here to let the operator make it.
pub const UPDATE: &str = "xmppcluster.dev/update";
/// Annotation of an `XmppCluster`: the operator notes here the id of the cluster that it has
/// started. A resource that comes back without its data, as from a backup of manifests alone, thus
/// does not start empty in silence.
pub const CLUSTER_ID: &str = "xmppcluster.dev/cluster-id";
/// Annotation of an `XmppCluster`: declares its volumes a copy. The value is `<original>:<copy>`,
/// each as `<namespace>/<name>`.
pub const COPY_OF: &str = "xmppcluster.dev/copy-of";
/// Annotation of an `XmppCluster`: confirms that its original is gone. The value is as in
/// [`COPY_OF`].
pub const TAKE_OVER: &str = "xmppcluster.dev/take-over";
/// Annotation of a StatefulSet: the operator that serves the cluster, as `<namespace>/<lease>`.
pub const OPERATOR: &str = "xmppcluster.dev/operator";
/// Annotation of a StatefulSet: changes once a minute while pods cannot be created, which makes
/// Kubernetes try again.
pub const RETRIED: &str = "xmppcluster.dev/retried";
/// Annotation of a StatefulSet: `true` if the members keep the default memory limit of release
/// 0.3.0, otherwise `false`.
pub const KEEPS_MEMORY_LIMIT: &str = "xmppcluster.dev/keeps-memory-limit";
/// Annotation by which Argo CD leaves an object alone. It takes every object with the label
/// `app.kubernetes.io/instance` and without an owner for one of its own, and deletes those that Git
/// does not have.
pub const NOT_PRUNED: (&str, &str) = (
    "argocd.argoproj.io/sync-options",
    "Prune=false,Delete=false",
);
/// Value of the label `app.kubernetes.io/name` of pods that make or restore backups.
pub const BACKUP: &str = "xmpp-backup";
/// Value of the label `app.kubernetes.io/name` of the proxy for Jitsi.
const PROXY: &str = "xmpp-jitsi-proxy";
/// Label of a Secret: the name of the bridge that reads it.
pub const BRIDGE: &str = "xmppcluster.dev/bridge";
/// Label of a Secret: the name of the application that reads it.
pub const APPLICATION: &str = "xmppcluster.dev/application";
/// Label of a Secret: the name of the `XmppBridge` in the same namespace that may use it.
pub const XMPP_BRIDGE: &str = "xmppcluster.dev/xmpp-bridge";
/// Annotation of the Secret of a bridge or an application: `true` asks the operator to discard the
/// secret at once.
pub const REVOKE: &str = "xmppcluster.dev/revoke";
/// Annotation of an `XmppCluster` whose backup lacks the operator's records: whether the operator
/// owns what the manifest names.
pub const ADOPT: &str = "xmppcluster.dev/adopt";
/// Largest number of members in a cluster.
///
/// The operator writes certificates and configuration files for all seven from the beginning,
/// whatever `spec.replicas` is. The kubelet takes up to a minute to refresh a mounted Secret or
/// ConfigMap, so a file that were written only when a member is added would be missing when its pod
/// starts.
pub const MAX_MEMBERS: i32 = 7;

/// The Secret of an `XmppBridge`.
pub fn binding(bridge: &str) -> String {
    format!("{bridge}-xmpp-bridge")
}

/// Names of one cluster's objects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Names {
    /// Name of the resource.
    pub cluster: String,
    /// The cluster's namespace.
    pub namespace: String,
    /// Domain of the Kubernetes cluster, such as `cluster.local`.
    pub zone: String,
}

impl Names {
    /// The StatefulSet, and the Service that bridges look up.
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// The `XmppCluster`, as `<namespace>/<name>`.
    pub fn resource(&self) -> String {
        format!("{}/{}", self.namespace, self.cluster)
    }

    /// The governing Service of the StatefulSet, by which members find each other.
    pub fn governing(&self) -> String {
        format!("{}-nodes", self.cluster)
    }

    /// The ConfigMap of the members' configuration files.
    pub fn config(&self) -> String {
        format!("{}-config", self.cluster)
    }

    /// The PodDisruptionBudget of the pods that must not be evicted.
    pub fn protected(&self) -> String {
        format!("{}-protected", self.cluster)
    }

    /// The ConfigMap that records the cluster's id, and whether the cluster was started.
    pub fn record(&self) -> String {
        format!("{}-cluster", self.cluster)
    }

    /// The ConfigMap with the CA that bridges trust.
    pub fn trust(&self) -> String {
        format!("{}-trust", self.cluster)
    }

    /// The Secret of the internal CA.
    pub fn internal_ca(&self) -> String {
        format!("{}-internal-ca", self.cluster)
    }

    /// The Secret of the CA that signs the certificate for bridges and clients.
    pub fn public_ca(&self) -> String {
        format!("{}-public-ca", self.cluster)
    }

    /// The Secret that tracks how generated Secrets are filled from a restore.
    pub fn restored_secrets(&self) -> String {
        format!("{}-restored-secrets", self.cluster)
    }

    /// The Secret of the members' internal certificates.
    pub fn node_certificates(&self) -> String {
        format!("{}-node-certificates", self.cluster)
    }

    /// The Secret of the certificate that members present to bridges and clients.
    pub fn certificate(&self) -> String {
        format!("{}-certificate", self.cluster)
    }

    /// The Secret that the operator makes for a bridge without `secretRef`.
    pub fn bridge(&self, bridge: &str) -> String {
        format!("{}-bridge-{bridge}", self.cluster)
    }

    /// The Secret of an application.
    pub fn application(&self, application: &str) -> String {
        format!("{}-app-{application}", self.cluster)
    }

    /// The Secret in which the operator records the users that it has created or changed.
    pub fn user_record(&self) -> String {
        format!("{}-user-record", self.cluster)
    }

    /// The Secret with the files that members need for tokens and relays.
    pub fn client_keys(&self) -> String {
        format!("{}-client-keys", self.cluster)
    }

    /// The Service for proxies in front of the members' port for browsers, and what leads to it.
    pub fn web_socket(&self) -> String {
        format!("{}-websocket", self.cluster)
    }

    /// The Service to which Jitsi's pods connect, and the ConfigMap that tells them so.
    pub fn jitsi(&self) -> String {
        format!("{}-jitsi", self.cluster)
    }

    /// The full DNS name of the Service for Jitsi's pods.
    pub fn jitsi_host(&self) -> String {
        format!("{}.{}.svc.{}", self.jitsi(), self.namespace, self.zone)
    }

    /// The DaemonSet behind that Service, its ConfigMap and its NetworkPolicy.
    pub fn jitsi_proxy(&self) -> String {
        format!("{}-jitsi-proxy", self.cluster)
    }

    /// The Secret into which cert-manager writes the certificate for bridges and clients.
    pub fn issued(&self) -> String {
        format!("{}-issued", self.cluster)
    }

    /// The NetworkPolicy of the Jobs. No cluster has a dot in its name, so none has a policy of
    /// this name for its members.
    pub fn jobs_policy(&self) -> String {
        format!("{}.jobs", self.cluster)
    }

    /// The CronJob that makes backups.
    pub fn backup(&self) -> String {
        format!("{}-backup", self.cluster)
    }

    /// The CronJob that verifies backups.
    pub fn verify(&self) -> String {
        format!("{}-verify", self.cluster)
    }

    /// The claim that the operator creates for backups, if the resource names none.
    pub fn backups_claim(&self) -> String {
        format!("{}-backups", self.cluster)
    }

    /// The Secret of the certificate by which Jobs ask members for backups.
    pub fn backup_certificate(&self) -> String {
        format!("{}-backup-certificate", self.cluster)
    }

    /// The beginning of the name of a Job that restores a backup.
    pub fn restore(&self) -> String {
        format!("{}-restore", self.cluster)
    }

    /// The prefix of the Jobs that read which cluster made a backup.
    pub fn inspect(&self) -> String {
        format!("{}-inspect", self.cluster)
    }

    /// A member's pod.
    pub fn pod(&self, ordinal: i32) -> String {
        format!("{}-{ordinal}", self.cluster)
    }

    /// The ordinal of a pod or member of that name. It is a number, so that `10` comes after `9`.
    pub fn ordinal(&self, pod: &str) -> Option<i32> {
        let digits = pod.strip_prefix(&self.cluster)?.strip_prefix('-')?;
        let plain = digits.bytes().all(|byte| byte.is_ascii_digit());
        let ordinal = digits.parse().ok()?;
        (plain && self.pod(ordinal) == pod).then_some(ordinal)
    }

    /// The claim of a member's volume.
    pub fn claim(&self, ordinal: i32) -> String {
        format!("data-{}", self.pod(ordinal))
    }

    /// The ordinal of the member whose volume a claim of that name is for.
    pub fn ordinal_of_claim(&self, claim: &str) -> Option<i32> {
        self.ordinal(claim.strip_prefix("data-")?)
    }

    /// The Service through which bridges outside the Kubernetes network reach a member.
    pub fn outside(&self, ordinal: i32) -> String {
        format!("{}-outside", self.pod(ordinal))
    }

    /// The Service through which clients outside the Kubernetes network reach any member.
    pub fn client_service(&self) -> String {
        format!("{}-clients", self.cluster)
    }

    /// A member's full name in DNS, so that search domains do not matter.
    pub fn host(&self, pod: &str) -> String {
        format!(
            "{pod}.{}.{}.svc.{}",
            self.governing(),
            self.namespace,
            self.zone
        )
    }

    /// Host and port of a member. `None` if the host is too long for DNS, which the CRD's bounds
    /// rule out.
    pub fn address(&self, pod: &str, port: u16) -> Option<HostPort> {
        HostPort::new(&self.host(pod), port).ok()
    }

    /// The full DNS name of the Service that bridges look up.
    pub fn service_host(&self) -> String {
        format!("{}.{}.svc.{}", self.cluster, self.namespace, self.zone)
    }

    /// Owner name of the SRV records of that Service for bridges.
    pub fn srv(&self) -> String {
        self.srv_of(COMPONENT_PORT_NAME)
    }

    /// Owner name of the SRV records of that Service for one of its ports.
    pub fn srv_of(&self, port: &str) -> String {
        format!("_{port}._tcp.{}", self.service_host())
    }

    /// Labels that select the members' pods. They never change, since a StatefulSet's selector is
    /// immutable.
    pub fn selector(&self) -> BTreeMap<String, String> {
        self.selector_of("xmpp-node")
    }

    /// Labels that select the pods of the proxy for Jitsi.
    pub fn proxy_selector(&self) -> BTreeMap<String, String> {
        self.selector_of(PROXY)
    }

    /// Labels that select the pods of all Jobs.
    pub fn jobs_selector(&self) -> BTreeMap<String, String> {
        self.selector_of(BACKUP)
    }

    /// Labels of the objects of the proxy for Jitsi.
    pub fn proxy_labels(&self) -> BTreeMap<String, String> {
        self.labels_of(PROXY, "proxy")
    }

    fn selector_of(&self, name: &str) -> BTreeMap<String, String> {
        [
            ("app.kubernetes.io/name", name),
            ("app.kubernetes.io/instance", &self.cluster),
        ]
        .into_iter()
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .collect()
    }

    /// The selector in the syntax of `kubectl --selector`.
    pub fn selector_text(&self) -> String {
        let selector = self.selector();
        let terms: Vec<String> = selector
            .iter()
            .map(|(key, value)| format!("{key}={value}"))
            .collect();
        terms.join(",")
    }

    /// Labels of every object of the cluster, except for those of backups and of the proxy for
    /// Jitsi.
    pub fn labels(&self) -> BTreeMap<String, String> {
        self.labels_of("xmpp-node", "member")
    }

    /// Labels of the CronJob, the Jobs and the pods that make backups (component `backup`) or
    /// restore them (`restore`). The cluster's selector must not match these pods.
    pub fn backup_labels(&self, component: &str) -> BTreeMap<String, String> {
        self.labels_of(BACKUP, component)
    }

    /// Selects the Jobs and pods that make or restore backups, in the syntax of `kubectl
    /// --selector`.
    pub fn backup_selector_text(&self) -> String {
        format!(
            "app.kubernetes.io/name={BACKUP},app.kubernetes.io/instance={}",
            self.cluster
        )
    }

    fn labels_of(&self, name: &str, component: &str) -> BTreeMap<String, String> {
        let labels = [
            ("app.kubernetes.io/name", name),
            ("app.kubernetes.io/instance", &self.cluster),
            ("app.kubernetes.io/component", component),
            ("app.kubernetes.io/part-of", "xmpp-cluster"),
            ("app.kubernetes.io/managed-by", MANAGER),
        ];
        let owned = labels.map(|(key, value)| (key.to_owned(), value.to_owned()));
        owned.into()
    }
}

/// The name of an object that takes the place of `shared` for the content with this hash.
pub fn variant(shared: &str, hash: &str) -> String {
    format!("{shared}-{}", hash.get(..10).unwrap_or(hash))
}

/// Whether `name` is a [`variant`] of `shared`.
pub fn is_variant(name: &str, shared: &str) -> bool {
    let rest = name.strip_prefix(shared);
    rest.is_some_and(|it| it.starts_with('-'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ordinals_are_numbers_and_only_of_this_cluster() {
        let names = Names {
            cluster: "xmpp".to_owned(),
            namespace: "calls".to_owned(),
            zone: "cluster.local".to_owned(),
        };
        assert_eq!(names.ordinal("xmpp-10"), Some(10));
        for other in ["xmpp-01", "xmpp-", "xmpp-+1", "xmpp-a-0", "other-0", "xmpp"] {
            assert_eq!(names.ordinal(other), None, "{other}");
        }
        assert_eq!(names.ordinal_of_claim(&names.claim(3)), Some(3));
        assert_eq!(names.ordinal_of_claim("backup-xmpp-3"), None);
        assert_eq!(
            names.host("xmpp-0"),
            "xmpp-0.xmpp-nodes.calls.svc.cluster.local"
        );
        assert_eq!(
            names.srv(),
            "_xmpp-component._tcp.xmpp.calls.svc.cluster.local"
        );
    }
}
