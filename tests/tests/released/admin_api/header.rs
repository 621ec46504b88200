//! Members of release 0.7.0 give complete answers only to callers that send the version header.

use anyhow::{Result, ensure};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::net::UnixListener;
use xmpp_admin::connection::{AdminClient, Endpoint};
use xmpp_node_api::version;

#[tokio::test]
async fn the_client_sends_the_header() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let socket = dir.path().join("admin.sock");
    let listener = UnixListener::bind(&socket)?;
    let client = AdminClient::new(Endpoint::Socket(socket));
    let asking = tokio::spawn(async move { client.status().await });

    let mut lines = BufReader::new(listener.accept().await?.0).lines();
    let mut head = Vec::new();
    while let Some(line) = lines.next_line().await?.filter(|it| !it.is_empty()) {
        head.push(line);
    }
    asking.abort();

    let expected = format!("xmpp-api-version: {}", version::NUMBER);
    ensure!(head.contains(&expected), "{head:?}");
    Ok(())
}
