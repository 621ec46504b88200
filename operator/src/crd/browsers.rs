//! The parts of the spec that concern browsers: WebSocket, guests without a password, tokens,
//! relays for calls, and chat rooms.

use std::collections::BTreeMap;

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{ClientsSpec, ExposedApi, TokensSpec, XmppClusterSpec};

/// The HTTPS port for WebSocket (RFC 7395) and BOSH, and the Ingress or HTTPRoute that exposes it.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new("!has(self.ingress) || !has(self.httpRoute)").message("webSocket can have only one of ingress and httpRoute"))]
pub struct WebSocketSpec {
    /// Enables WebSocket (`/xmpp-websocket`) and BOSH (`/http-bind`) connections over TLS.
    pub enabled: bool,
    /// The HTTPS port on which members listen. Default 5443.
    #[schemars(range(min = 1024, max = 65_535))]
    #[x_kube(validation = Rule::new("!(self in [5221, 5222, 5223, 7222, 8443, 9090])").message("webSocket.port must not be one of the members' other ports: 5221, 5222, 5223, 7222, 8443, 9090"))]
    pub port: Option<i32>,
    /// Origins of the web pages that may connect, at most 64. Example: `https://meet.example.test`.
    /// By default, all origins are allowed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        inner(
            length(max = 300),
            regex(
                pattern = r"^https?://[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*(:([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}))?$"
            )
        )
    )]
    pub origins: Vec<String>,
    /// Serves plain HTTP instead of HTTPS on the WebSocket and BOSH port. Use this setting if your
    /// proxy terminates TLS and cannot re-encrypt traffic. WebSocket connections are then
    /// accepted only from trusted proxies, and passwords cross the pod network unencrypted.
    /// Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub plain_http: bool,
    /// The `appProtocol` value of the WebSocket port in the Service `<cluster>-websocket`. Proxies
    /// use it to select the backend protocol. Default: `kubernetes.io/wss`, or
    /// `kubernetes.io/ws` if `plainHttp` is true.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[-./_a-zA-Z0-9]+$"))]
    pub app_protocol: Option<String>,
    /// Creates an Ingress for the WebSocket and BOSH port.
    pub ingress: Option<IngressSpec>,
    /// Creates a Gateway API HTTPRoute and a BackendTLSPolicy for the WebSocket and BOSH port.
    pub http_route: Option<HttpRouteSpec>,
    /// The part of the HTTP API for `spec.applications` that the Ingress or HTTPRoute forwards:
    /// the incoming `Hooks`, or `All`. Default: none.
    pub expose_api: Option<ExposedApi>,
}

/// An Ingress for browsers, with the annotations that ingress-nginx and Traefik need.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct IngressSpec {
    /// Host name. Default: the XMPP domain.
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$")
    )]
    pub host: Option<String>,
    /// Class of the Ingress, such as `nginx`. Default: the default class of the Kubernetes
    /// cluster.
    #[schemars(length(min = 1, max = 253))]
    pub class_name: Option<String>,
    /// Name of the Secret with the TLS certificate for the Ingress. Default: the ingress
    /// controller's certificate.
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$")
    )]
    pub tls_secret_name: Option<String>,
    /// Annotations of the Ingress, at most 32. They override annotations set by the operator.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub annotations: BTreeMap<String, String>,
}

/// An HTTPRoute for browsers.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct HttpRouteSpec {
    /// Host name. Default: the XMPP domain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$")
    )]
    pub host: Option<String>,
    /// The Gateways that serve the route, at most 8.
    #[schemars(length(min = 1, max = 8))]
    pub parent_refs: Vec<GatewayRef>,
}

/// A Gateway, or one of its listeners.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct GatewayRef {
    /// Name of the Gateway.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// Namespace of the Gateway. Default: the namespace of this XmppCluster.
    #[schemars(length(min = 1, max = 63))]
    pub namespace: Option<String>,
    /// Name of the listener. Default: all matching listeners.
    #[schemars(length(min = 1, max = 253))]
    pub section_name: Option<String>,
}

/// Anonymous login (SASL ANONYMOUS). Each client gets a random user name that is valid for one
/// session.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AnonymousSpec {
    /// Allows clients to log in anonymously.
    pub enabled: bool,
    /// Maximum number of anonymous clients that each member admits. Default 1000, or 10000 if
    /// `spec.jitsi` is set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 100_000))]
    pub users: Option<i64>,
}

/// A STUN or TURN server that is advertised to clients (XEP-0215) so that calls work across
/// firewalls.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new("(self.type == 'stun') != has(self.secretName)").message("a relay of type turn or turns must have a secretName, and one of type stun must not"))]
pub struct RelaySpec {
    /// Type of the server.
    #[serde(rename = "type")]
    pub kind: RelayKind,
    /// DNS name or IP address of the server.
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-zA-Z0-9:]([-a-zA-Z0-9.:]*[a-zA-Z0-9:])?$")
    )]
    pub host: String,
    /// Port of the server. Default: 3478, or 5349 for `turns`.
    #[schemars(range(min = 1, max = 65_535))]
    pub port: Option<i32>,
    /// Transport protocol that clients use to reach the server. Default: `udp`, or `tcp` for
    /// `turns`.
    #[serde(default)]
    #[schemars(schema_with = "super::forms::protocol")]
    pub transport: Option<RelayTransport>,
    /// Name of a Secret whose key `secret` contains the TURN server's shared secret
    /// (`static-auth-secret` in coturn). Clients receive temporary passwords that are derived
    /// from this secret and expire after `ttl`.
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$")
    )]
    pub secret_name: Option<String>,
    /// Lifetime of a TURN password, such as `90m`. The maximum is `720h`. Default `24h`.
    #[schemars(
        length(min = 2, max = 8),
        regex(pattern = r"^([1-9][0-9]{0,3}m|([1-9][0-9]?|[1-6][0-9]{2}|7[01][0-9]|720)h)$")
    )]
    pub ttl: Option<String>,
}

/// Type of a relay.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum RelayKind {
    /// A STUN server, which clients use to discover their public address.
    Stun,
    /// A TURN server, which relays media between clients that cannot connect directly.
    Turn,
    /// A TURN server over TLS.
    Turns,
}

/// Transport protocol of a relay.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum RelayTransport {
    /// UDP.
    #[serde(alias = "UDP")]
    Udp,
    /// TCP.
    #[serde(alias = "TCP")]
    Tcp,
}

/// Chat rooms (XEP-0045), for clients and bridges.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RoomsSpec {
    /// Enables chat rooms. Setting it to `false` closes all rooms, including persistent rooms.
    pub enabled: bool,
    /// Domain of the room service. Changing it closes all existing rooms. Default:
    /// `conference.<XMPP domain>`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 253),
        regex(
            pattern = r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$"
        )
    )]
    pub domain: Option<String>,
    /// Addresses that may create rooms, at most 100. By default, anyone can create rooms.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 1023)))]
    pub creators: Vec<String>,
    /// Addresses that have owner permissions in every room, at most 100.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 1023)))]
    pub owners: Vec<String>,
}

impl RoomsSpec {
    /// Domain of the rooms.
    pub fn domain_in(&self, spec: &XmppClusterSpec) -> String {
        let given = self.domain.clone();
        given.unwrap_or_else(|| format!("conference.{}", spec.domain))
    }
}

impl WebSocketSpec {
    /// Port of the members for browsers.
    pub fn port(&self) -> u16 {
        let asked = self.port.and_then(|port| u16::try_from(port).ok());
        asked.unwrap_or(5443)
    }

    /// Whether the operator puts a proxy in front of the port.
    pub const fn is_proxied(&self) -> bool {
        self.ingress.is_some() || self.http_route.is_some()
    }
}

impl XmppClusterSpec {
    pub(super) fn served_clients(&self) -> Option<&ClientsSpec> {
        self.clients.as_ref().filter(|clients| clients.enabled)
    }

    /// The port for browsers, if they are served.
    pub fn web_socket(&self) -> Option<&WebSocketSpec> {
        let asked = self.served_clients()?.web_socket.as_ref();
        asked.filter(|asked| asked.enabled)
    }

    /// Clients without a password, if they are served.
    pub fn anonymous(&self) -> Option<&AnonymousSpec> {
        let asked = self.served_clients()?.anonymous.as_ref();
        asked.filter(|asked| asked.enabled)
    }

    /// What tokens of clients without a password are checked with.
    pub fn token(&self) -> Option<&TokensSpec> {
        self.anonymous()?;
        self.served_clients()?.token.as_ref()
    }

    /// The relays of which clients are told.
    pub fn relays(&self) -> &[RelaySpec] {
        self.served_clients()
            .map_or(&[], |clients| clients.relays.as_slice())
    }

    /// The Secrets that tokens and relays need.
    pub(super) fn given_for_browsers(&self) -> impl Iterator<Item = &str> {
        let relays = self.relays().iter();
        let relays = relays.filter_map(|relay| relay.secret_name.as_deref());
        let token = self
            .token()
            .and_then(|token| Some(token.key_source()?.secret));
        relays.chain(token)
    }
}
