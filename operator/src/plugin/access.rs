//! The plugin's client of the API server, with the permissions of its user. [`RIGHTS`] lists every
//! permission that it uses; a test compares the list with the chart's ClusterRole.
//!
//! Bounds: a member's answer may take 20 s and have 16 MiB; a log has at most [`MAX_LOG_BYTES`] and
//! [`MAX_LOG_LINES`], a list 500 objects.

use std::time::Duration;

use k8s_openapi::api::core::v1::{Pod, Secret};
use k8s_openapi::api::events::v1::Event;
use kube::api::{ApiResource, AttachParams, DynamicObject, ListParams, LogParams, Portforwarder};
use kube::core::GroupVersionKind;
use kube::{Api, Client};
use serde::de::DeserializeOwned;
use tokio::io::AsyncReadExt as _;

use super::Target;
use super::failure::Failure;
use super::picture::unknown_settings;
use crate::api::{KINDS, Object, Right};
use crate::crd::{OwnKind, Tolerant, XmppCluster};
use crate::model::cluster::Cluster;
use crate::observe::{is_ready, is_running};

/// The permissions that the plugin needs, as the chart's ClusterRole grants them. `bridge secret
/// --reveal` also needs the permission to read that one Secret.
pub const RIGHTS: &[Right] = &[
    ("xmppcluster.dev", "xmppclusters", &["get", "list"]),
    ("xmppcluster.dev", "xmppbridges", &["list"]),
    ("", "pods", &["get", "list"]),
    // A WebSocket begins with a GET; newer API servers ask for both.
    ("", "pods/exec", &["create", "get"]),
    ("", "pods/portforward", &["create", "get"]),
    ("", "pods/log", &["get"]),
    ("", "configmaps", &["get"]),
    ("", "persistentvolumeclaims", &["list"]),
    ("apps", "statefulsets", &["get"]),
    ("batch", "jobs", &["list"]),
    ("events.k8s.io", "events", &["list"]),
];

/// Most bytes of a log.
pub(super) const MAX_LOG_BYTES: i64 = 1 << 20;
/// Most lines of a log.
pub(super) const MAX_LOG_LINES: i64 = 5000;
/// Most objects of a list.
const MAX_LIST_OBJECTS: u32 = 500;
/// Most bytes of a member's answer.
const MAX_ANSWER_BYTES: u64 = 16 << 20;
/// Time for a member to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);
/// Time to connect to the API server.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Name of the container in a member's pod.
const CONTAINER: &str = "xmpp-node";
/// Directory with a member's admin socket.
pub(super) const NODE_DIR: &str = "/var/lib/xmpp/node";

/// The client of the API server, and the namespace to look at.
pub(super) struct Access {
    client: Client,
    pub(super) namespace: String,
    /// The cluster of commands that name none.
    default_cluster: Option<String>,
}

/// The output of a command in a pod.
#[derive(Debug)]
pub(super) struct CommandOutput {
    pub(super) stdout: String,
    pub(super) stderr: String,
    pub(super) succeeded: bool,
}

impl Access {
    /// Reads the same configuration as kubectl.
    pub(super) fn open(target: &Target) -> Result<Self, Failure> {
        let mut connection = target.connection.load().map_err(|error| {
            Failure::usage(
                format!("cannot load the kubeconfig: {error}"),
                "specify the file with --kubeconfig or $KUBECONFIG, and the context with --context",
            )
        })?;
        connection.config.connect_timeout = Some(CONNECT_TIMEOUT);

        let namespace = target.namespace.clone();
        let namespace = namespace.unwrap_or_else(|| connection.config.default_namespace.clone());
        let client = connection.client().map_err(|error| {
            Failure::usage(format!("the kubeconfig cannot be used: {error}"), "")
        })?;
        Ok(Self {
            client,
            namespace,
            default_cluster: target.xmpp_cluster.clone(),
        })
    }

    fn api<K>(&self) -> Api<K>
    where
        K: kube::Resource<Scope = k8s_openapi::NamespaceResourceScope, DynamicType = ()>,
    {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    fn describe_request(&self, verb: &str, what: &str) -> String {
        format!("{verb} {what} in namespace {}", self.namespace)
    }

    /// The `XmppCluster` of that name. The name may be left out if the namespace has only one.
    pub(super) async fn cluster(&self, name: Option<&str>) -> Result<XmppCluster, Failure> {
        if let Some(name) = name.or(self.default_cluster.as_deref()) {
            let what = self.describe_request("get", &format!("XmppCluster {name}"));
            let found = self.api::<Tolerant<XmppCluster>>().get(name).await;
            return found
                .map(|it| it.0)
                .map_err(|error| Failure::of(&what, &error));
        }
        let what = self.describe_request("list", "XmppClusters");
        let params = ListParams::default().limit(MAX_LIST_OBJECTS);
        let found = self.api::<Tolerant<XmppCluster>>().list(&params).await;
        let mut found = found.map_err(|error| Failure::of(&what, &error))?.items;
        let names: Vec<String> = found
            .iter()
            .filter_map(|one| one.0.metadata.name.clone())
            .collect();
        match (found.pop(), names.len()) {
            (Some(only), 1) => Ok(only.0),
            (None, _) => Err(Failure::refused(
                format!("there is no XmppCluster in namespace {}", self.namespace),
                "run `kubectl get xmc --all-namespaces` to list all clusters, and use -n to \
                 select a namespace",
            )),
            (Some(_), _) => Err(Failure::usage(
                format!(
                    "there are {} XmppClusters in namespace {}",
                    names.len(),
                    self.namespace
                ),
                format!("select one with --xmpp-cluster: {}", names.join(", ")),
            )),
        }
    }

    /// All resources of a kind as they are stored, in one namespace or in all. There are none if
    /// the kind is not installed.
    pub(super) async fn stored<K: OwnKind>(
        &self,
        namespace: Option<&str>,
    ) -> Result<Vec<DynamicObject>, Failure> {
        let resource = ApiResource::erase::<K>(&());
        let api: Api<DynamicObject> = match namespace {
            Some(namespace) => Api::namespaced_with(self.client.clone(), namespace, &resource),
            None => Api::all_with(self.client.clone(), &resource),
        };

        match api.list(&ListParams::default()).await {
            Ok(found) => Ok(found.items),
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(Vec::new()),
            Err(error) => {
                let place = namespace.unwrap_or("all namespaces (-n selects one)");
                Err(Failure::of(
                    &format!("list {}s in {place}", resource.kind),
                    &error,
                ))
            }
        }
    }

    /// Pods that have these labels.
    pub(super) async fn pods(&self, labels: &str) -> Result<Vec<Pod>, Failure> {
        let params = ListParams::default().labels(labels).limit(MAX_LIST_OBJECTS);
        let found = self.api::<Pod>().list(&params).await;
        Ok(self.result("list", "pods", found)?.items)
    }

    /// The pod of a ready member, preferably the leader.
    pub(super) async fn ready_pod(&self, resource: &XmppCluster) -> Result<String, Failure> {
        let leader = resource.status.as_ref().and_then(|it| it.leader.as_deref());
        self.ready_pod_preferring(resource, leader).await
    }

    /// The pod of a ready member. If there is none, a running one, which can explain why.
    pub(super) async fn ready_pod_preferring(
        &self,
        resource: &XmppCluster,
        preferred: Option<&str>,
    ) -> Result<String, Failure> {
        let names = Cluster::new(resource, &unknown_settings()).names;
        let pods = self.pods(&names.selector_text()).await?.into_iter();
        let running = pods.filter(|it| is_running(it) && it.metadata.deletion_timestamp.is_none());
        let best =
            running.max_by_key(|it| (is_ready(it), it.metadata.name.as_deref() == preferred));
        best.and_then(|it| it.metadata.name).ok_or_else(|| {
            Failure::refused(
                format!("XmppCluster {} has no running member", names.cluster),
                "run `kubectl xmpp doctor` to find the cause",
            )
        })
    }

    /// Opens one connection to a port on the loopback address of a pod.
    pub(super) async fn forward(&self, pod: &str, port: u16) -> Result<Portforwarder, Failure> {
        let what = self.describe_request("forward", &format!("port {port} of pod {pod}"));
        let opened =
            match tokio::time::timeout(ANSWER_TIMEOUT, self.api::<Pod>().portforward(pod, &[port]))
                .await
            {
                Ok(opened) => opened.map_err(|error| Failure::of(&what, &error)),
                Err(_) => Err(Failure::late(format!("{what}: timed out"), "")),
            };
        opened.map_err(|failure| failure.of_pod(pod))
    }

    /// Recent events of the namespace.
    pub(super) async fn events(&self) -> Result<Vec<Event>, Failure> {
        let params = ListParams::default().limit(MAX_LIST_OBJECTS);
        let found = self.api::<Event>().list(&params).await;
        Ok(self.result("list", "events", found)?.items)
    }

    /// One object of a kind that the operator makes, if it exists.
    pub(super) async fn find(&self, kind: &str, name: &str) -> Result<Option<Object>, Failure> {
        let found = self.objects(kind).get_opt(name).await;
        let found = self.result("get", &format!("{kind} {name}"), found)?;
        Ok(found.map(|it| Object::received(kind, it)))
    }

    /// The objects that have these labels, of a kind that the operator makes.
    pub(super) async fn list(&self, kind: &str, labels: &str) -> Result<Vec<Object>, Failure> {
        let params = ListParams::default().labels(labels).limit(MAX_LIST_OBJECTS);
        let found = self.objects(kind).list(&params).await;
        let found = self.result("list", kind, found)?.items.into_iter();
        Ok(found.map(|it| Object::received(kind, it)).collect())
    }

    /// A bridge's Secret. No other Secret is ever read.
    pub(super) async fn secret(&self, name: &str) -> Result<Secret, Failure> {
        let found = self.api::<Secret>().get(name).await;
        self.result("get", &format!("Secret {name}"), found)
    }

    /// The end of a member's log, or with `previous` that of the container before its last restart.
    pub(super) async fn log(&self, pod: &str, previous: bool) -> Result<String, Failure> {
        let params = LogParams {
            container: Some(CONTAINER.to_owned()),
            previous,
            limit_bytes: Some(MAX_LOG_BYTES),
            tail_lines: Some(MAX_LOG_LINES),
            timestamps: true,
            ..LogParams::default()
        };
        let found = self.api::<Pod>().logs(pod, &params).await;
        let found = self.result("get", &format!("the log of pod {pod}"), found);
        found.map_err(|failure| failure.of_pod(pod))
    }

    /// Runs the `xmpp` command line in a member's pod, with JSON as its output.
    pub(super) async fn xmpp(
        &self,
        pod: &str,
        arguments: &[&str],
    ) -> Result<CommandOutput, Failure> {
        let what = self.describe_request("run", &format!("xmpp in pod {pod}"));
        let run = self.exec(pod, arguments);
        match tokio::time::timeout(ANSWER_TIMEOUT, run).await {
            Ok(output) => output.map_err(|error| Failure::of(&what, &error).of_pod(pod)),
            Err(_) => Err(Failure::late(
                format!("{what}: no answer within {} s", ANSWER_TIMEOUT.as_secs()),
                format!("see `kubectl describe pod {pod}` and `kubectl logs {pod}`"),
            )),
        }
    }

    /// Runs the `xmpp` command line, and parses its answer. The exit code does not matter, since a
    /// command that reports a fault exits with an error too.
    pub(super) async fn ask<T: DeserializeOwned>(
        &self,
        pod: &str,
        arguments: &[&str],
    ) -> Result<T, Failure> {
        let output = self.xmpp(pod, arguments).await?;
        serde_json::from_str(&output.stdout).map_err(|_| {
            let err = output.stderr.trim();
            let why = if err.is_empty() {
                "the response cannot be parsed"
            } else {
                err
            };
            let message = format!("pod {pod}: xmpp {}: {why}", arguments.join(" "));
            Failure::refused(
                message,
                "use a plugin version that matches the members' version",
            )
        })
    }

    async fn exec(&self, pod: &str, arguments: &[&str]) -> Result<CommandOutput, kube::Error> {
        let words = ["xmpp", "--node", NODE_DIR, "-o", "json"];
        let command: Vec<&str> = words.iter().chain(arguments).copied().collect();
        let params = AttachParams::default()
            .container(CONTAINER)
            .stdin(false)
            .stdout(true)
            .stderr(true);
        let mut running = self.api::<Pod>().exec(pod, command, &params).await?;
        let status = running.take_status();
        let stdout = running.stdout();
        let stderr = running.stderr();
        let (stdout, stderr) = tokio::join!(read(stdout), read(stderr));
        let ended = match status {
            Some(status) => status.await,
            None => None,
        };
        // Anything but success is a failure; `stdout` and `stderr` have the details.
        let succeeded = ended.is_some_and(|ended| ended.status.as_deref() == Some("Success"));
        Ok(CommandOutput {
            stdout,
            stderr,
            succeeded,
        })
    }

    fn result<T>(&self, verb: &str, what: &str, found: kube::Result<T>) -> Result<T, Failure> {
        found.map_err(|error| Failure::of(&self.describe_request(verb, what), &error))
    }

    fn objects(&self, kind: &str) -> Api<DynamicObject> {
        let known = KINDS.iter().find(|(name, ..)| *name == kind);
        let (kind, group, version, plural) = known.expect("only kinds of the table are asked for");
        let gvk = GroupVersionKind::gvk(group, version, kind);
        let resource = ApiResource::from_gvk_with_plural(&gvk, plural);
        Api::namespaced_with(self.client.clone(), &self.namespace, &resource)
    }
}

async fn read(stream: Option<impl tokio::io::AsyncRead + Unpin>) -> String {
    let mut bytes = Vec::new();
    if let Some(stream) = stream {
        // If the connection breaks, the output so far is still shown. The exit code tells whether
        // the command succeeded.
        let _ = stream.take(MAX_ANSWER_BYTES).read_to_end(&mut bytes).await;
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
