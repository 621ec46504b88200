//! Adds to a member's configuration what concerns browsers: origins, proxies, clients without a
//! password, tokens and relays.

use std::collections::BTreeMap;

use toml::{Table, Value};
use xmpp_node_api::config::{Config, Token};

use super::pods::CLIENT_KEYS_DIR;
use crate::crd::{RelayKind, RelaySpec, RelayTransport, TokensSpec, WebSocketSpec};
use crate::keyring::{relay_file, token_file};
use crate::model::cluster::Cluster;

/// Where the pods of a proxy can be. The operator may not read the pod network, and their addresses
/// change (RFC 1918, 6598, 4193).
const PRIVATE_NETWORKS: [&str; 5] = [
    "10.0.0.0/8",
    "172.16.0.0/12",
    "192.168.0.0/16",
    "100.64.0.0/10",
    "fc00::/7",
];

/// Anonymous users of a cluster that serves Jitsi, where most participants are such users: as many
/// as one member has connections.
const MAX_JITSI_PARTICIPANTS: i64 = 10_000;

/// The configuration as a text. Only keys that the spec asks for are in it, since a node refuses
/// those that it does not know.
pub(super) fn written(cluster: &Cluster, config: &Config) -> anyhow::Result<String> {
    let spec = &cluster.spec;
    let mut clients = Table::new();

    let is_proxied = spec
        .web_socket()
        .is_some_and(|it: &WebSocketSpec| it.is_proxied() || it.plain_http)
        || spec.jitsi.is_some();
    if is_proxied {
        clients.insert(
            "trusted_proxies".to_owned(),
            PRIVATE_NETWORKS.to_vec().into(),
        );
    }
    if let Some(asked) = spec.web_socket().filter(|asked| !asked.origins.is_empty()) {
        let origins = Value::try_from(&asked.origins)?;
        clients.insert("websocket_origins".to_owned(), origins);
    }

    if spec.jitsi.is_some() {
        let asked = spec
            .clients
            .iter()
            .find_map(|it| it.anonymous.as_ref()?.users);
        let users = asked.unwrap_or(MAX_JITSI_PARTICIPANTS);
        clients.insert("anonymous_users".to_owned(), users.into());
    }

    if let Some(asked) = spec.anonymous() {
        clients.insert("anonymous".to_owned(), true.into());
        if let Some(users) = asked.users {
            clients.insert("anonymous_users".to_owned(), users.into());
        }
    }
    if let Some(asked) = spec.token() {
        clients.insert("token".to_owned(), Value::try_from(token(asked))?);
    }

    let relays = spec.relays().iter().map(relay);
    let relays = relays.collect::<Result<Vec<_>, _>>()?;
    if clients.is_empty() && relays.is_empty() {
        return Ok(toml::to_string(config)?);
    }

    let mut all = Table::try_from(config)?;
    if let Some(Value::Table(known)) = all.get_mut("clients") {
        known.extend(clients);
    }
    if !relays.is_empty() {
        all.insert("relay".to_owned(), relays.into());
    }
    Ok(toml::to_string(&all)?)
}

fn token(asked: &TokensSpec) -> Token {
    let file = |is_set| {
        let source = asked.key_source().filter(|it| it.is_set == is_set);
        source.map(|_| format!("{CLIENT_KEYS_DIR}/{}", token_file(is_set)).into())
    };
    Token {
        key: file(false),
        jwks: file(true),
        jwks_url: asked.jwks_url.clone(),
        key_server: asked.key_server.clone(),
        algorithm: asked.algorithm.clone(),
        issuers: asked.issuers.clone(),
        audiences: asked.audiences.clone(),
        room_optional: asked.room_optional,
        show_claims: asked.show_claims,
        audience: asked.audience.clone(),
        issuer: asked.issuer.clone(),
    }
}

fn relay(asked: &RelaySpec) -> Result<Value, toml::ser::Error> {
    let (port, transport) = match asked.kind {
        RelayKind::Turns => (5349, RelayTransport::Tcp),
        RelayKind::Stun | RelayKind::Turn => (3478, RelayTransport::Udp),
    };
    let transport = asked.transport.unwrap_or(transport);

    // The text of the file is hashed, so the keys stay sorted.
    let mut relay = BTreeMap::new();
    relay.insert("type", Value::try_from(asked.kind)?);
    relay.insert("host", asked.host.as_str().into());
    relay.insert("port", asked.port.unwrap_or(port).into());
    relay.insert("transport", Value::try_from(transport)?);
    if let Some(secret) = &asked.secret_name {
        let file = format!("{CLIENT_KEYS_DIR}/{}", relay_file(secret));
        relay.insert("secret", file.into());
        relay.insert("ttl", asked.ttl.as_deref().unwrap_or("24h").into());
    }
    Ok(relay.into())
}
