//! The web pages and their accounts.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;
use xmpp_node_api::admin::WebRole;

use super::{SecretRef, XmppClusterSpec};

/// The accounts that can log in to the web pages.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new("has(self.adminsFrom) || has(self.readOnlyFrom)").message("web requires accounts: set adminsFrom, readOnlyFrom or both"))]
pub struct WebSpec {
    /// Administrator accounts. They can view all pages, download backups, and change users, rooms
    /// and domains.
    pub admins_from: Option<WebAccountsFrom>,

    /// Accounts that can view the pages but cannot change the cluster.
    pub read_only_from: Option<WebAccountsFrom>,
}

/// Web accounts and their passwords.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct WebAccountsFrom {
    /// A Secret in which each key is an account name and each value is a password of 8 to 1024
    /// bytes. Deleting a key removes the account. A cluster can have a maximum of 100 web
    /// accounts.
    pub secret_ref: SecretRef,
}

impl XmppClusterSpec {
    /// The field, the name and the role of each Secret with web accounts.
    pub fn web_secrets(&self) -> impl Iterator<Item = (&'static str, &str, WebRole)> {
        let fields = self.web.iter().flat_map(|web| {
            [
                ("spec.web.adminsFrom", &web.admins_from, WebRole::Admin),
                (
                    "spec.web.readOnlyFrom",
                    &web.read_only_from,
                    WebRole::ReadOnly,
                ),
            ]
        });
        fields.filter_map(|(field, from, role)| {
            Some((field, from.as_ref()?.secret_ref.name.as_str(), role))
        })
    }

    /// The port of the web pages in the members' pods, or `None` if the pages are disabled.
    /// `spec.config` has priority.
    pub fn web_port(&self) -> Option<u16> {
        match self
            .config
            .as_ref()
            .and_then(|it| it.get("web")?["listen"].as_str())
        {
            Some(listen) => listen.rsplit(':').next()?.parse().ok(),
            None => self.web.as_ref().map(|_| crate::model::names::WEB_PORT),
        }
    }
}
