//! `xmpp domain <domain>` sets the first domain and the name of a node.

use serde_json::json;
use xmpp_node_api::config::{validate_name, validate_served_domain};

use crate::configuring::success;
use crate::home::Home;
use crate::home::node_file::NodeFile;
use crate::{Answer, Failure, Output};

/// Arguments of `xmpp domain <domain>`.
#[derive(Debug)]
pub(super) struct FirstDomain {
    pub(super) domain: String,
    /// Name of the node.
    pub(super) name: Option<String>,
}

impl FirstDomain {
    pub(super) fn execute(self, home: &Home, output: Output) -> Result<Answer, Failure> {
        let faulty = |what: &str, rule: &str| Failure::Usage(format!("{what} {rule}"));
        if let Some(rule) = validate_served_domain(&self.domain) {
            return Err(faulty("the domain", rule));
        }
        let mut file = match &self.name {
            Some(name) => {
                if let Some(rule) = validate_name(name) {
                    return Err(faulty("--name", rule));
                }
                let file = match NodeFile::open(home)? {
                    Some(file) => file,
                    None => NodeFile::empty(home, name)?,
                };
                let known = file.text("node", "name");
                if known != Some(name)
                    && let Some(cluster) = home.cluster_id()
                {
                    let known = known.unwrap_or_default();
                    return Err(Failure::refused(
                        format!(
                            "this node is a member of cluster {cluster} under the name {known}, and cannot be renamed"
                        ),
                        "to start over, save the queued stanzas with `xmpp rescue <file>`, then run `xmpp reset`",
                    ));
                }
                file
            }
            None => NodeFile::open_or_new(home)?,
        };
        let changes = file.text("xmpp", "domain") != Some(&self.domain);
        if changes && let Some(cluster) = home.cluster_id() {
            return Err(Failure::refused(
                format!(
                    "this node belongs to cluster {cluster}, whose first domain cannot be changed"
                ),
                "add another domain with `xmpp domain add <domain>`; to start over, save the queued stanzas with `xmpp rescue <file>`, then run `xmpp reset`",
            ));
        }
        if let Some(name) = &self.name {
            file.set("node", "name", name.as_str());
        }
        file.set("xmpp", "domain", self.domain.as_str());
        file.save()?;
        let name = file.text("node", "name").unwrap_or_default();
        let value = json!({ "domain": self.domain, "node": name });
        Answer::of(output, &value, || {
            let text = format!("the domain is {}, and the node name is {name}", self.domain);
            success(home, &text)
        })
    }
}
