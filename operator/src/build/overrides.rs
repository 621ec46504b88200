//! Lays `spec.config` over a member's configuration, and checks the result as the node would. Pure.

use anyhow::{Context as _, anyhow, bail, ensure};
use toml::{Table, Value};
use xmpp_node_api::config::File;

use crate::model::cluster::Cluster;

/// Sections and keys that other objects of the cluster must agree with, each with what to do in its
/// place.
const OWNED: [(&str, &str); 21] = [
    ("node", "see spec.storage"),
    ("xmpp", "see spec.domain and spec.expose"),
    ("component.listen", "see spec.expose"),
    ("component.certificate", "see spec.tls"),
    ("component.key", "see spec.tls"),
    ("component.chain", "see spec.tls"),
    ("component.client_ca", "see spec.tls.bridgeCA"),
    ("clients.listen", "see spec.expose"),
    ("clients.direct_listen", "see spec.expose"),
    ("clients.websocket_listen", "see spec.clients.webSocket"),
    (
        "clients.http_listen",
        "see spec.clients.webSocket.plainHttp",
    ),
    ("clients.client_ca", "see spec.clients.clientCA"),
    ("clients.token.key", "see spec.clients.token"),
    ("clients.token.jwks", "see spec.clients.token"),
    ("federation.listen", "see spec.federation"),
    ("federation.direct_listen", "see spec.federation"),
    ("peer", "remove it"),
    ("admin", "remove it"),
    ("metrics", "remove it"),
    ("cluster.id", "remove it"),
    ("cluster.seeds", "remove it"),
];

/// The text of a configuration file with `spec.config` in it.
///
/// # Errors
/// A key is owned or unknown, or a node would not start with the result.
pub(super) fn applied(cluster: &Cluster, text: String) -> anyhow::Result<String> {
    let Some(asked) = cluster.spec.config.as_ref().filter(|it| !it.is_empty()) else {
        return Ok(text);
    };
    let mut all: Table = toml::from_str(&text)?;
    ensure!(
        all.contains_key("clients") || !asked.contains_key("clients"),
        "spec.config.clients: client connections are disabled: set spec.clients.enabled to true, or remove this section"
    );
    for (section, value) in asked {
        merge(&mut all, section, section, value)?;
    }
    let text = toml::to_string(&all)?;
    let config: File = serde_path_to_error::deserialize(all)
        .map_err(|error| anyhow!("spec.config.{}: {}", error.path(), error.inner().message()))?;
    match config.validation_errors().first() {
        Some(problem) => bail!("spec.config.{}: {}", problem.key, problem.reason),
        None => Ok(text),
    }
}

/// Sets `key` of a table, whose whole name is `path`. Tables are merged, and all else is replaced.
fn merge(
    table: &mut Table,
    key: &str,
    path: &str,
    value: &serde_json::Value,
) -> anyhow::Result<()> {
    if let Some((_, remedy)) = OWNED.iter().find(|(owned, _)| *owned == path) {
        bail!("spec.config.{path}: managed by the operator: {remedy}");
    }
    let Some(fields) = value.as_object() else {
        ensure!(
            !table.get(key).is_some_and(Value::is_table),
            "spec.config.{path}: must be a section with keys"
        );
        let value = Value::try_from(value).ok();
        let value = value.with_context(|| format!("spec.config.{path}: must have a value"))?;
        table.insert(key.to_owned(), value);
        return Ok(());
    };
    let mut inner = match table.remove(key) {
        Some(Value::Table(inner)) => inner,
        _ => Table::new(),
    };
    for (name, value) in fields {
        merge(&mut inner, name, &format!("{path}.{name}"), value)?;
    }
    table.insert(key.to_owned(), inner.into());
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use xmpp_node_api::config::Config;

    use crate::build::Inputs;
    use crate::build::tests::{cluster, objects};

    fn member(example: &str, config: &Value) -> Result<Config, String> {
        let mut cluster = cluster(example);
        cluster.spec.config = config.as_object().cloned();
        let built = objects(&cluster, &Inputs::default()).map_err(|it| format!("{it:#}"))?;
        let text = built[0]["data"]["xmpp-2.toml"].as_str().expect("a file");
        Ok(toml::from_str(text).expect("its own format"))
    }

    #[test]
    fn a_setting_changes_its_key_and_no_other() {
        let asked = json!({
            "limits": { "connections_per_address": 5000 },
            "timing": { "quorum_grace": "9s" },
            "clients": { "resources": 3, "trusted_proxies": ["192.0.2.7"], "proxy_protocol": ["listen"] },
        });
        let mut expected = member("browsers", &Value::Null).expect("valid");
        expected.limits.connections_per_address = 5000;
        expected.timing.quorum_grace = std::time::Duration::from_secs(9);
        let clients = expected.clients.as_mut().expect("served");
        clients.resources = 3;
        clients.trusted_proxies = vec!["192.0.2.7".parse().expect("an address")];
        clients.proxy_protocol = vec![xmpp_node_api::config::Listener::StartTls];
        assert_eq!(member("browsers", &asked), Ok(expected));
    }

    #[test]
    fn limits_that_follow_the_size_are_written_only_if_set() {
        let written = |config: Value| {
            let mut cluster = cluster("browsers");
            cluster.spec.config = config.as_object().cloned();
            let built = objects(&cluster, &Inputs::default()).expect("valid");
            let text = built[0]["data"]["xmpp-0.toml"].as_str().expect("a file");
            ["users", "connections", "state_bytes"].map(|key| text.contains(&format!("\n{key} = ")))
        };
        assert_eq!(written(Value::Null), [false; 3]);
        let users = json!({ "clients": { "users": 10_000 } });
        assert_eq!(written(users), [true, false, false]);
    }

    #[test]
    fn what_a_node_would_refuse_is_refused_with_its_key() {
        for (example, asked, begins) in [
            (
                "small",
                json!({ "limits": { "conections": 5 } }),
                "limits.conections: unknown field",
            ),
            ("small", json!({ "limitz": {} }), "limitz: unknown field"),
            (
                "small",
                json!({ "limits": { "connections": "many" } }),
                "limits.connections: invalid type",
            ),
            (
                "small",
                json!({ "limits": { "connections": 0 } }),
                "limits.connections: ",
            ),
            (
                "small",
                json!({ "limits": { "connections": null } }),
                "limits.connections: must have a value",
            ),
            (
                "small",
                json!({ "timing": { "quorum_grace": "soon" } }),
                "timing.quorum_grace: ",
            ),
            (
                "small",
                json!({ "component": 7 }),
                "component: must be a section",
            ),
            (
                "small",
                json!({ "peer": { "listen": "[::]:1" } }),
                "peer: managed by the operator",
            ),
            (
                "small",
                json!({ "component": { "key": "k" } }),
                "component.key: managed by the operator",
            ),
            (
                "small",
                json!({ "clients": { "plain": true } }),
                "clients: client connections are disabled",
            ),
            (
                "browsers",
                json!({ "clients": { "trusted_proxies": ["proxy"] } }),
                "clients.trusted_proxies[0]: ",
            ),
        ] {
            let said = member(example, &asked).expect_err("refused");
            assert!(said.starts_with(&format!("spec.config.{begins}")), "{said}");
        }
    }
}
