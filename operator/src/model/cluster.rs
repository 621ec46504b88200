//! One `XmppCluster` together with the operator's own settings: the input of planning and building.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::Resource as _;
use kube::api::ObjectMeta;

use crate::crd::{Retention, SecretRef, XmppCluster, XmppClusterSpec};
use crate::model::names::{
    CLIENT_PORTS, COMPONENT_PORT, COMPONENT_PORT_NAME, JITSI_HTTP_PORT, NOT_PRUNED, Names,
    SERVER_PORTS, WEB_SOCKET_PORT_NAME,
};
use crate::model::origin::Origin;

/// Settings from the operator's command line that all clusters share.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Image of the members if `spec.image` is absent.
    pub image: String,
    /// Image of the proxy for Jitsi if the spec names none. By default, the public one of HAProxy.
    pub proxy_image: Option<String>,
    /// The operator may read Nodes.
    pub reads_nodes: bool,
    /// Domain of the Kubernetes cluster, such as `cluster.local`.
    pub zone: String,
    /// Namespace of the operator itself. Network policies open the members' admin ports to this
    /// namespace alone.
    pub namespace: String,
    /// The platform gives the pods of each namespace user ids of its own, and refuses fixed ones,
    /// as OpenShift does.
    pub assigns_users: bool,
    /// This operator among others: its namespace and its Lease, as `<namespace>/<lease>`.
    pub operator: String,
}

/// One `XmppCluster`, as the steps of a reconciliation use it.
#[derive(Clone, Debug)]
pub struct Cluster {
    /// Names of its objects.
    pub names: Names,
    /// The resource's unique id.
    pub uid: String,
    /// Generation of its spec.
    pub generation: i64,
    /// The desired state.
    pub spec: XmppClusterSpec,
    /// Annotations of the resource.
    pub annotations: BTreeMap<String, String>,
    /// The operator's settings.
    pub settings: Settings,
    /// Where the cluster comes from, if a reconciliation has found it to be a copy.
    pub origin: Option<Origin>,
    /// The CAs that `spec.trustedCA` names, while objects are built.
    pub trusted_cas: Option<String>,
}

impl Cluster {
    /// Takes the parts of a resource that planning and building need.
    pub fn new(resource: &XmppCluster, settings: &Settings) -> Self {
        let meta = resource.meta();
        let names = Names {
            cluster: meta.name.clone().unwrap_or_default(),
            namespace: meta.namespace.clone().unwrap_or_default(),
            zone: settings.zone.clone(),
        };
        let mut spec = resource.spec.clone();
        if let Some(tls) = spec.tls.as_mut().filter(|tls| tls.issuer_ref.is_some()) {
            // From here on, a certificate of cert-manager is like any other in a Secret.
            let name = names.issued();
            tls.secret_ref = Some(SecretRef { name });
        }
        if spec.jitsi.is_some() {
            // Jitsi's programs and participants are clients.
            spec.clients.get_or_insert_default().enabled = true;
        }
        // To apply a part of a spec would remove whatever the rest asks for.
        spec.paused |= spec.gap.is_some();
        spec.complete_for_chat();
        Self {
            names,
            uid: meta.uid.clone().unwrap_or_default(),
            generation: meta.generation.unwrap_or_default(),
            spec,
            annotations: meta.annotations.clone().unwrap_or_default(),
            settings: settings.clone(),
            origin: None,
            trusted_cas: None,
        }
    }

    /// The ports that bridges and clients look up by SRV records, each with its name: the component
    /// port first.
    pub fn srv_ports(&self) -> Vec<(&'static str, u16)> {
        let mut ports = vec![(COMPONENT_PORT_NAME, COMPONENT_PORT)];
        if self.spec.serves_clients() {
            ports.extend(CLIENT_PORTS);
        }
        ports
    }

    /// The URL of the port for browsers inside Kubernetes, if they are served.
    pub fn service_url(&self) -> Option<String> {
        let asked = self.spec.web_socket()?;
        let scheme = if asked.plain_http { "http" } else { "https" };
        let (host, port) = (self.names.service_host(), asked.port());
        Some(format!("{scheme}://{host}:{port}"))
    }

    /// The ports to which bridges, clients and browsers connect, each with its name: the component
    /// port first.
    pub fn public_ports(&self) -> Vec<(&'static str, u16)> {
        let mut ports = self.srv_ports();
        let browsers = self.spec.web_socket();
        ports.extend(browsers.map(|asked| (WEB_SOCKET_PORT_NAME, asked.port())));
        ports
    }

    /// The ports to which other servers connect, if any name federates. Members open them without a
    /// restart. The container does not declare them, because that would replace the pods, and
    /// Services refer to them by number.
    pub fn server_ports(&self) -> &'static [(&'static str, u16)] {
        if self.spec.federated_names().is_empty() {
            &[]
        } else {
            &SERVER_PORTS
        }
    }

    /// The ports of the Services for bridges, clients and other servers.
    pub fn service_ports(&self) -> Vec<(&'static str, u16)> {
        [&self.public_ports()[..], self.server_ports()].concat()
    }

    /// The port at which members speak plain HTTP to the proxy for Jitsi, if they serve Jitsi. A
    /// member has only one such port.
    pub fn jitsi_port(&self) -> Option<u16> {
        self.spec.jitsi.as_ref()?;
        Some(match self.spec.web_socket() {
            Some(asked) if asked.plain_http => asked.port(),
            Some(asked) if asked.port() == JITSI_HTTP_PORT => JITSI_HTTP_PORT + 1,
            _ => JITSI_HTTP_PORT,
        })
    }

    /// Image of the members.
    pub fn image(&self) -> &str {
        self.spec.image.as_deref().unwrap_or(&self.settings.image)
    }

    /// This cluster with another image, if one is given.
    pub fn with_image(&self, image: Option<&str>) -> std::borrow::Cow<'_, Self> {
        let mut cluster = std::borrow::Cow::Borrowed(self);
        if let Some(image) = image {
            cluster.to_mut().spec.image = Some(image.to_owned());
        }
        cluster
    }

    /// Metadata of an object that the API server deletes together with the `XmppCluster`.
    pub fn owned_meta(&self, name: &str) -> ObjectMeta {
        ObjectMeta {
            name: Some(name.to_owned()),
            namespace: Some(self.names.namespace.clone()),
            labels: Some(self.names.labels()),
            owner_references: Some(vec![self.owner()]),
            ..Default::default()
        }
    }

    /// Metadata of an object that stays when the `XmppCluster` is deleted, unless
    /// `storage.whenDeleted` is `Delete`.
    pub fn retained_meta(&self, name: &str) -> ObjectMeta {
        let (key, value) = NOT_PRUNED;
        let mut meta = self.owned_meta(name);
        meta.annotations
            .get_or_insert_default()
            .insert(key.to_owned(), value.to_owned());
        if self.spec.retention() == Retention::Retain {
            meta.owner_references = None;
        }
        meta
    }

    /// The `XmppCluster` as the owner of another object.
    pub fn owner(&self) -> OwnerReference {
        OwnerReference {
            api_version: XmppCluster::api_version(&()).into_owned(),
            kind: XmppCluster::kind(&()).into_owned(),
            name: self.names.cluster.clone(),
            uid: self.uid.clone(),
            controller: Some(true),
            block_owner_deletion: None,
        }
    }
}
