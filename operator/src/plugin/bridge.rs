//! `kubectl xmpp bridge secret`: names a bridge's Secret and its key, and shows how a pod mounts
//! it. The secret itself is read and shown only with `--reveal`. Also the doctor's findings about
//! `XmppBridge`s.

use clap::Subcommand;
use serde::Serialize;
use xmpp_doctor::{Finding, Severity};
use xmpp_node_api::shell::word;

use super::access::Access;
use super::failure::Failure;
use super::picture::unknown_settings;
use super::{Answer, Output};
use crate::crd::XmppClusterStatus;
use crate::keyring;
use crate::model::cluster::Cluster;

#[derive(Debug, Subcommand)]
pub(super) enum BridgeCommand {
    /// Show which Secret a bridge needs, and how to mount it.
    Secret {
        /// Name of the XmppCluster.
        name: String,
        /// Name of the bridge.
        bridge: String,
        /// Also print the secret value.
        #[arg(long)]
        reveal: bool,
    },
}

/// The location of a bridge's secret.
#[derive(Debug, Serialize)]
struct SecretLocation {
    bridge: String,
    /// The XMPP address of the bridge.
    address: String,
    /// Name of the Secret.
    secret_name: String,
    /// The key of the secret in it.
    key: String,
    /// The operator made the Secret, so it contains everything that the bridge needs.
    whole: bool,
    /// Owner name of the SRV records of the members.
    srv: Option<String>,
    /// The secret, if it was asked for.
    #[serde(skip_serializing_if = "Option::is_none")]
    secret: Option<String>,
}

impl BridgeCommand {
    pub(super) async fn execute(self, access: &Access, output: Output) -> Result<Answer, Failure> {
        let Self::Secret {
            name,
            bridge,
            reveal,
        } = self;
        let resource = access.cluster(Some(&name)).await?;
        let mut reported = resource.status.iter().flat_map(|it| &it.bridges);
        if let Some(found) = reported.find(|it| it.name == bridge)
            && let Some(namespace) = &found.namespace
        {
            return Err(Failure::refused(
                format!("bridge {bridge} belongs to an XmppBridge in namespace {namespace}"),
                format!(
                    "run `kubectl get secret -n {namespace} {}`",
                    word(&found.secret_name)
                ),
            ));
        }

        let mut location = location(&Cluster::new(&resource, &unknown_settings()), &bridge)?;
        location.srv = resource.status.map(|status| status.dns.srv);
        if reveal {
            let found = access.secret(&location.secret_name).await?;
            let value = found.data.as_ref().and_then(|data| data.get(&location.key));
            let at = format!("Secret {}", location.secret_name);
            let value = value.ok_or_else(|| {
                let message = format!("{at}: has no key {}", location.key);
                Failure::refused(
                    message,
                    "run `kubectl xmpp status` to see what the operator is waiting for",
                )
            })?;
            let text = String::from_utf8(value.0.clone());
            let text = text.map_err(|_| {
                let message = format!("{at}: {} is not UTF-8", location.key);
                Failure::refused(message, "set the key to 1 to 1024 bytes of UTF-8 text")
            })?;
            location.secret = Some(text);
        }
        Ok(Answer::of(output, &location, || render(&location)))
    }
}

/// The problems of a cluster's `XmppBridge`s. They are warnings, since the cluster itself works.
pub(super) fn findings(status: &XmppClusterStatus) -> Vec<Finding<String>> {
    let finding = |namespace: &str, name: &str, what: &str| Finding {
        code: "bridge_resource".to_owned(),
        severity: Severity::Warning,
        what: what.to_owned(),
        object: format!("XmppBridge {namespace}/{name}"),
        evidence: Vec::new(),
        fix: format!(
            "see `kubectl describe xmb -n {namespace} {name}`",
            name = word(name)
        ),
        since: None,
    };

    let faulty = status.bridges.iter().filter_map(|it| {
        Some(finding(
            it.namespace.as_deref()?,
            &it.name,
            it.last_error.as_deref()?,
        ))
    });
    let refused = status.refused_bridges.iter();
    faulty
        .chain(refused.map(|it| finding(&it.namespace, &it.name, &it.message)))
        .collect()
}

fn location(cluster: &Cluster, bridge: &str) -> Result<SecretLocation, Failure> {
    let mut bridges = cluster.spec.bridges.iter();
    let spec = bridges.find(|spec| spec.name == bridge).ok_or_else(|| {
        let names = cluster.spec.bridges.iter().map(|spec| spec.name.as_str());
        let names: Vec<&str> = names.collect();
        let fix = if names.is_empty() {
            "add the bridge to spec.bridges".to_owned()
        } else {
            format!(
                "add the bridge to spec.bridges, or specify one of {}",
                names.join(", ")
            )
        };
        Failure::refused(
            format!(
                "XmppCluster {}: spec.bridges has no bridge {bridge}",
                cluster.names.cluster
            ),
            fix,
        )
    })?;
    let given = spec.secret_ref.as_ref();
    let key = given.and_then(|given| given.key.as_deref());
    Ok(SecretLocation {
        bridge: bridge.to_owned(),
        address: format!("{bridge}.{}", cluster.spec.domain),
        secret_name: keyring::secret_name(cluster, spec),
        key: key.unwrap_or("secret").to_owned(),
        whole: given.is_none(),
        srv: None,
        secret: None,
    })
}

fn render(location: &SecretLocation) -> String {
    let shown = location
        .secret
        .as_deref()
        .unwrap_or("******** (--reveal shows it)");
    let mut text = format!(
        "Bridge  : {}\nAddress : {}\nSecret  : {} in key {} of Secret {}\n",
        location.bridge, location.address, shown, location.key, location.secret_name
    );
    if let Some(srv) = &location.srv {
        text += &format!("Members : SRV {srv}\n");
    }
    if !location.whole {
        return text
            + "You manage this Secret. It contains only the bridge's shared secret, so configure \
                 the bridge's name and domain separately.\n";
    }
    text += "Mount the Secret in a pod of the same namespace, and run `callbridge --binding /bindings/xmpp`:\n";
    text += "  volumeMounts:\n  - {name: binding, mountPath: /bindings/xmpp, readOnly: true}\n";
    text += &format!(
        "  volumes:\n  - {{name: binding, secret: {{secretName: {}, defaultMode: 0440}}}}\n",
        location.secret_name
    );
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::build::tests::cluster;

    #[test]
    fn faulty_and_refused_bridge_resources_are_findings() {
        let status = serde_json::from_value(serde_json::json!({
            "bridges": [
                { "name": "cb1", "lastError": "a condition reports this" },
                { "name": "good", "namespace": "a" },
                { "name": "x", "namespace": "a", "lastError": "wrong secret" },
            ],
            "refusedBridges": [{ "name": "x", "namespace": "b", "message": "taken" }],
        }));
        let found = findings(&status.expect("a status")).into_iter();
        let found: Vec<_> = found
            .map(|it| format!("{}: {}", it.object, it.what))
            .collect();
        assert_eq!(
            found,
            ["XmppBridge a/x: wrong secret", "XmppBridge b/x: taken"]
        );
    }

    #[test]
    fn a_secret_is_shown_only_where_it_was_asked_for() {
        let mut location = location(&cluster("full"), "cb1").expect("it is there");
        assert_eq!(
            (location.secret_name.as_str(), location.whole),
            ("xmpp-bridge-cb1", true)
        );
        assert!(
            render(&location).contains("********")
                && render(&location).contains("secretName: xmpp-bridge-cb1")
        );
        location.secret = Some("s3cr3t".to_owned());
        assert!(render(&location).contains("s3cr3t"));
    }

    #[test]
    fn a_secret_of_its_owner_and_a_bridge_that_is_not_there_are_told() {
        let own = location(&cluster("full"), "cb2").expect("it is there");
        assert_eq!(
            (own.secret_name.as_str(), own.key.as_str()),
            ("legacy-bridge", "password")
        );
        assert!(render(&own).contains("You manage this Secret"));
        let failure = location(&cluster("full"), "cb9").expect_err("not there");
        assert!(failure.message.contains("spec.bridges has no bridge cb9"));
        assert!(failure.fix.contains("cb1, cb2"));
    }
}
