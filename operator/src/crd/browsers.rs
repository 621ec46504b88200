//! The parts of the spec that concern browsers: WebSocket, guests without a password, tokens, relays for calls, and chat rooms.

use std::collections::BTreeMap;

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{ClientsSpec, TokensSpec, XmppClusterSpec};

/// The port for browsers (RFC 7395), and what leads to it from outside.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new("!has(self.ingress) || !has(self.httpRoute)").message("webSocket can have only one of ingress and httpRoute"))]
pub struct WebSocketSpec {
    /// Lets browsers connect by WebSocket (`/xmpp-websocket`) and BOSH (`/http-bind`), inside TLS.
    pub enabled: bool,
    /// Port of the members for it. Default 5443.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1024, max = 65_535))]
    #[x_kube(validation = Rule::new("!(self in [5221, 5222, 5223, 7222, 8443, 9090])").message("webSocket.port must not be one of the members' other ports: 5221, 5222, 5223, 7222, 8443, 9090"))]
    pub port: Option<i32>,
    /// Origins of the web pages that may connect, such as `https://meet.example.test`, at most 64. Default: all.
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
    /// The port speaks plain HTTP, for proxies that end TLS and cannot begin it again. Only trusted proxies get a WebSocket there, and
    /// passwords cross the pod network unencrypted. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub plain_http: bool,
    /// `appProtocol` of the port in the Service `<cluster>-websocket`, by which a proxy chooses how it speaks to members. Default:
    /// `kubernetes.io/wss`, or `kubernetes.io/ws` with `plainHttp`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[-./_a-zA-Z0-9]+$"))]
    pub app_protocol: Option<String>,
    /// Makes an Ingress that leads to this port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ingress: Option<IngressSpec>,
    /// Makes an HTTPRoute of the Gateway API that leads to this port, and a BackendTLSPolicy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub http_route: Option<HttpRouteSpec>,
}

/// An Ingress for browsers, with the annotations that ingress-nginx and Traefik need.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct IngressSpec {
    /// Host name. Default: the XMPP domain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$")
    )]
    pub host: Option<String>,
    /// Class of the Ingress, such as `nginx`. Default: the default class of the Kubernetes cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub class_name: Option<String>,
    /// Secret with the certificate that browsers see. Default: that of the ingress controller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$")
    )]
    pub tls_secret_name: Option<String>,
    /// Annotations of the Ingress, at most 32. They replace those of the operator.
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
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct GatewayRef {
    /// Name of the Gateway.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// Its namespace. Default: that of this resource.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub namespace: Option<String>,
    /// Name of the listener. Default: all that fit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub section_name: Option<String>,
}

/// Clients without a password (SASL ANONYMOUS). Each gets a random name, which ends with its session.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AnonymousSpec {
    /// Lets clients connect without a password.
    pub enabled: bool,
    /// Most such clients that one member adds to the cluster. Default 1000, and 10000 with `spec.jitsi`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 100_000))]
    pub users: Option<i64>,
}

/// The former name of the settings of `clients.token`.
pub type TokenSpec = TokensSpec;

/// A STUN or TURN server of which clients are told (XEP-0215), so that calls get through firewalls.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new("(self.type == 'stun') != has(self.secretName)").message("a relay of type turn or turns must have a secretName, and one of type stun must not"))]
pub struct RelaySpec {
    /// Type of the server.
    #[serde(rename = "type")]
    pub kind: RelayKind,
    /// Its DNS name or IP address.
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-zA-Z0-9:]([-a-zA-Z0-9.:]*[a-zA-Z0-9:])?$")
    )]
    pub host: String,
    /// Its port. Default: 3478, and 5349 for `turns`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65_535))]
    pub port: Option<i32>,
    /// How clients reach it. Default: `udp`, and `tcp` for `turns`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transport: Option<RelayTransport>,
    /// Name of a Secret whose key `secret` is shared with the TURN server (`static-auth-secret` of coturn). Clients get passwords that are
    /// made of it and end after `ttl`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$")
    )]
    pub secret_name: Option<String>,
    /// How long a password is valid, such as `90m`, at most `720h`. Default `24h`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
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
    /// Tells a client its own public address.
    Stun,
    /// Passes on what clients cannot send to each other.
    Turn,
    /// The same inside TLS.
    Turns,
}

/// How a relay is reached.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum RelayTransport {
    /// By UDP.
    Udp,
    /// By TCP.
    Tcp,
}

/// Chat rooms (XEP-0045), for clients and bridges.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RoomsSpec {
    /// Offers chat rooms. `false` ends all rooms, also the persistent ones.
    pub enabled: bool,
    /// Domain of the rooms. If it changes, all rooms end. Default: `conference.` and the XMPP domain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 253),
        regex(
            pattern = r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$"
        )
    )]
    pub domain: Option<String>,
    /// Addresses that may create rooms, at most 100. Default: everybody may.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 1023)))]
    pub creators: Vec<String>,
    /// Addresses that own all rooms, at most 100.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 1023)))]
    pub owners: Vec<String>,
}

impl RoomsSpec {
    /// Domain of the rooms.
    #[must_use]
    pub fn domain_in(&self, spec: &XmppClusterSpec) -> String {
        let given = self.domain.clone();
        given.unwrap_or_else(|| format!("conference.{}", spec.domain))
    }
}

impl WebSocketSpec {
    /// Port of the members for browsers.
    #[must_use]
    pub fn port(&self) -> u16 {
        let asked = self.port.and_then(|port| u16::try_from(port).ok());
        asked.unwrap_or(5443)
    }

    /// Whether the operator puts a proxy in front of the port.
    #[must_use]
    pub const fn is_proxied(&self) -> bool {
        self.ingress.is_some() || self.http_route.is_some()
    }
}

impl XmppClusterSpec {
    fn served_clients(&self) -> Option<&ClientsSpec> {
        self.clients.as_ref().filter(|clients| clients.enabled)
    }

    /// The port for browsers, if they are served.
    #[must_use]
    pub fn web_socket(&self) -> Option<&WebSocketSpec> {
        let asked = self.served_clients()?.web_socket.as_ref();
        asked.filter(|asked| asked.enabled)
    }

    /// Clients without a password, if they are served.
    #[must_use]
    pub fn anonymous(&self) -> Option<&AnonymousSpec> {
        let asked = self.served_clients()?.anonymous.as_ref();
        asked.filter(|asked| asked.enabled)
    }

    /// What tokens of clients without a password are checked with.
    #[must_use]
    pub fn token(&self) -> Option<&TokenSpec> {
        self.anonymous()?;
        self.served_clients()?.token.as_ref()
    }

    /// The relays of which clients are told.
    #[must_use]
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
            .and_then(|token| Some(token.key_place()?.secret));
        relays.chain(token)
    }
}
