//! `xmpp` without a command prints the settings of the node.

use std::fmt::Write as _;

use serde::Serialize;

use crate::commands::status;
use crate::home::bridge_file::BridgeFile;
use crate::home::cluster_file::ClusterFile;
use crate::home::node_file::NodeFile;
use crate::home::{Home, process};
use crate::managed;
use crate::target::Target;
use crate::{Answer, Failure, Output, lifecycle};
use xmpp_admin::connection::ClientError;

/// The settings.
#[derive(Debug, Serialize)]
struct Overview {
    enabled: bool,
    clustered: bool,
    node: Option<String>,
    domain: Option<String>,
    interface: Option<String>,
    /// Further addresses where bridges and clients connect.
    also_at: Vec<String>,
    key: Option<String>,
    certificate: Option<String>,
    bundle: Option<String>,
    trust: Option<String>,
    /// Number of bridges in the cluster, or of kept bridges without one; unknown while a member is
    /// disabled.
    callbridges: Option<usize>,
    state: Option<String>,
}

/// Prints the settings from the node's directory. A node that was not configured there is asked for
/// its status.
pub(super) async fn overview(target: &Target, output: Output) -> Result<Answer, Failure> {
    let Some(home) = target.set_up() else {
        return match (
            status::status(&target.client_of_any_release()?, output).await,
            target.home(),
        ) {
            (Err(Failure::Client(ClientError::Unreachable { .. })), Ok(home)) => {
                // An unreadable configuration is reported as such, not as a missing one.
                NodeFile::open(&home)?;
                Err(Failure::Usage(managed::either(
                    format!(
                        "no node is configured in {}. Create one with `xmpp init <domain>` or \
                         `xmpp join`, or manually with `xmpp domain <domain>`. To use another \
                         directory, pass --node. To list all commands, run `xmpp --help`",
                        home.dir().display()
                    ),
                    "no node is configured in this directory; omit --node to use the node of this \
                     pod",
                )))
            }
            (other, _) => other,
        };
    };
    describe(&home, output).await
}

async fn describe(home: &Home, output: Output) -> Result<Answer, Failure> {
    let file = NodeFile::open_or_new(home)?;
    let text = |section, key| file.text(section, key).map(str::to_owned);
    let status = lifecycle::client(home).status().await.ok();
    let kept = BridgeFile::read(home)?.len();
    let overview = Overview {
        enabled: process::holder(home)?.is_some(),
        clustered: ClusterFile::read(home)?.clustered,
        node: text("node", "name"),
        domain: text("xmpp", "domain"),
        interface: text("component", "listen"),
        also_at: file.texts("xmpp", "also_at"),
        key: text("component", "key"),
        certificate: text("component", "certificate"),
        bundle: text("component", "chain"),
        trust: text("peer", "trust").or_else(|| text("peer", "ca")),
        callbridges: match &status {
            Some(status) => Some(status.bridges.len() + kept),
            None => home.cluster_id().is_none().then_some(kept),
        },
        state: status.map(|status| match status.cluster_id {
            Some(_) => status.role.shown().to_owned(),
            None => "no cluster yet".to_owned(),
        }),
    };
    Answer::of(output, &overview, || render(&overview))
}

fn render(overview: &Overview) -> String {
    let mut text = String::new();
    let mut row = |label: &str, value: &str| {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{label:<19}: {value}");
    };
    let named = |value: &Option<String>| value.clone().unwrap_or_else(|| "none".to_owned());
    row("Enabled", &overview.enabled.to_string());
    row("Clustered", &overview.clustered.to_string());
    row("Node", &named(&overview.node));
    row("Domain", &named(&overview.domain));
    let mut interfaces = vec![named(&overview.interface)];
    interfaces.extend(overview.also_at.iter().cloned());
    row("Listening on", &interfaces.join(", "));
    row("Key file", &named(&overview.key));
    row("Certificate file", &named(&overview.certificate));
    row("CA bundle", &named(&overview.bundle));
    row("Trust bundle", &named(&overview.trust));
    if let Some(callbridges) = overview.callbridges {
        row("Callbridges", &callbridges.to_string());
    }
    if let Some(state) = &overview.state {
        row("State", state);
    }
    text
}
