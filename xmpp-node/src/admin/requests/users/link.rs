//! Requests for a domain with a directory, and the protection of its local users.

use xmpp_base::runtime::managed;
use xmpp_node_api::admin::{AdminError, ErrorCode};

use crate::node::Node;

impl Node {
    pub(in crate::admin::requests) async fn link_user(&self, name: &str) -> Result<(), AdminError> {
        let user = self.show_user(name).await?.jid;
        let (local, domain) = user.split_once('@').unwrap_or_default();
        let Some(directory) = self.served(domain).and_then(|it| it.directory.clone()) else {
            let text = format!("name: {domain} has no directory");
            return Err(
                AdminError::new(ErrorCode::Conflict, text).with_fix(managed::either(
                    "`xmpp domain set --help` lists the directory options",
                    "set directory in the domain's entry of spec.domains of XmppCluster <cluster>",
                )),
            );
        };
        directory.link(&self.streams.users(&directory), local).await
    }

    pub(in crate::admin::requests) async fn provision_user(
        &self,
        name: &str,
        id: Option<String>,
    ) -> Result<(), AdminError> {
        let name = self.user_name(name)?;
        let (local, domain) = name
            .split_once('@')
            .unwrap_or((&name, &self.settings.domain));
        self.require_in_service("name", domain)?;

        let Some(directory) = self.served(domain).and_then(|it| it.directory.clone()) else {
            let text = format!("name: {domain} has no directory or login hook");
            return Err(AdminError::new(ErrorCode::Conflict, text)
                .with_fix("add the user with put_user or invite_user"));
        };
        if self.streams.applied.router().user(&name).is_some() {
            return Err(super::exists(&name));
        }

        directory
            .provision(&self.streams.users(&directory), local, id)
            .await
    }

    /// Keeps the directory of the domain, if any, from taking over a new user.
    pub(super) async fn keep_local(&self, user: &str) -> Result<(), AdminError> {
        let (local, domain) = user.split_once('@').unwrap_or_default();
        let Some(directory) = self.served(domain).and_then(|it| it.directory.clone()) else {
            return Ok(());
        };
        let users = self.streams.users(&directory);
        directory.keep_local(&users, local).await
    }
}
