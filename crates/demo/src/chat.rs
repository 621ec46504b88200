//! Gives the cluster of a demo users, rooms and the services for chat, for the web client and for
//! somebody's own.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use xmpp_net::secret::new_secret;
use xmpp_node_api::admin::{
    Affiliations, Chat, GroupChange, Request, Response, RoomSettings, Upload,
};

use super::cluster::Cluster;
use super::error::DemoError;
use super::pki::write_private;
use super::site::DOMAIN;

/// Switches everything on, writes the passwords to `users.json`, and returns what a client needs as
/// text.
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

    let mut text = format!(
        "Chat in a browser or with your own client:\n  Web      : {}\n",
        welcome(cluster).await?
    );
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

/// Makes all users contacts with a common room, and enables the web client. Returns how to open it.
async fn welcome(cluster: &Cluster) -> Result<String, DemoError> {
    let client = match cluster.call(0, &Request::Status {}).await? {
        Response::Status(status) => status.web_apps.and_then(|it| it.client),
        _ => None,
    };
    let url = client.and_then(|it| it.version.and(it.url));
    let requests = [
        Request::CreateRoom {
            name: "general".to_owned(),
            settings: RoomSettings::default().private(),
            affiliations: Affiliations::default(),
            bookmark: None,
        },
        Request::SetGroup(Box::new(GroupChange {
            name: "Everyone".to_owned(),
            everyone: Some(true),
            add_rooms: vec!["general".to_owned()],
            ..GroupChange::default()
        })),
        Request::SetWebClient {
            enabled: Some(url.is_some()),
            organization: None,
        },
    ];
    for request in &requests {
        cluster.call(0, request).await?;
    }

    Ok(match url {
        Some(url) => {
            format!("{url} (accept the certificate; use a private window for the second user)")
        }
        None => "not available, because its files are not installed; see docs/how-to/web-client.md"
            .to_owned(),
    })
}
