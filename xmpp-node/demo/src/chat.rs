//! Gives the cluster of a demo users, rooms and the services for chat, so that somebody's own client can use it.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use xmpp_node_api::admin::{Chat, Request, Upload};
use xmpp_node_client::secret::new_secret;

use super::cluster::Cluster;
use super::error::DemoError;
use super::pki::write_private;
use super::site::DOMAIN;

/// Switches everything on, writes the passwords to `users.json`, and returns what a client needs as text.
pub(super) async fn serve(cluster: &Cluster) -> Result<String, DemoError> {
    let first = cluster.sites()[0].addresses;
    let upload = Upload {
        url: format!("https://{}", first.websocket),
        ..Upload::default()
    };
    let chat = Chat {
        upload: Some(upload),
        ..Chat::default()
    };
    cluster.call(0, &Request::SetChat(Box::new(chat))).await?;
    let rooms = Request::ServeRooms {
        domain: None,
        creators: Vec::new(),
        owners: Vec::new(),
    };
    cluster.call(0, &rooms).await?;
    let mut text = "Chat with your own client:\n".to_owned();
    let mut passwords = BTreeMap::new();
    for user in ["alice", "bob"] {
        let password =
            new_secret().map_err(|error| DemoError::System(format!("no password: {error}")))?;
        let name = format!("{user}@{DOMAIN}");
        // Writing to a string cannot fail.
        let _ = writeln!(text, "  User     : {name}, password {}", password.expose());
        passwords.insert(name.clone(), password.expose().to_owned());
        cluster
            .call(
                0,
                &Request::PutUser {
                    name,
                    password,
                    replace: false,
                },
            )
            .await?;
    }
    write_private(
        &cluster.dir().join("users.json"),
        &format!("{:#}\n", serde_json::json!(passwords)),
    )?;
    let _ = write!(
        text,
        "  Server   : host {}, port {} (STARTTLS) or {} (direct TLS)\n  \
           Browsers : wss://{}/xmpp-websocket\n  \
           Rooms    : conference.{DOMAIN}\n  \
           Trust    : {}\n\n",
        first.client.ip(),
        first.client.port(),
        first.client_direct.port(),
        first.websocket,
        cluster.pki().public_ca().display()
    );
    Ok(text)
}
