//! Sessions without XEP-0198.

use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::Result;
use xmpp_core::ns;
use xmpp_demo::site::DOMAIN;

use super::{Client, Clients};
use crate::crowd::user;

impl Clients {
    /// Like [`Self::session`] for the user with this number, but does not enable XEP-0198.
    pub async fn unmanaged_session(
        self: &Arc<Self>,
        to: SocketAddr,
        number: usize,
    ) -> Result<(String, Client)> {
        let (user, resource) = (user(number), format!("u{}", self.next_number()));
        let mut client = self.connect(to).await?;
        client.log_in(&user).await?;
        client.bind_unmanaged(&resource).await?;
        Ok((format!("{user}@{DOMAIN}/{resource}"), client))
    }
}

impl Client {
    /// Like [`Self::bind`], but does not enable XEP-0198.
    pub async fn bind_unmanaged(&mut self, resource: &str) -> Result<()> {
        self.is_managed = false;
        let bind = format!(
            "<bind xmlns='{}'><resource>{resource}</resource></bind>",
            ns::BIND
        );
        self.ask("type='set'", &bind).await.map(drop)
    }
}
