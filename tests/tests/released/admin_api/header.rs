//! The version header decides whether a caller gets complete answers.

use std::io::BufRead;
use std::sync::Arc;

use anyhow::{Result, ensure};
use futures::future::BoxFuture;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio_util::sync::CancellationToken;
use xmpp_node::admin::{Control, WriteBackup, serve_socket};
use xmpp_node_api::admin::{AdminError, Decision, Request, Response};
use xmpp_node_api::version;
use xmpp_node_client::admin::{AdminClient, Endpoint};

/// Answers with the fields of a [`Decision`]. To a reader of other types, they look like new
/// fields.
struct Decides;

impl Control for Decides {
    fn call(&self, _: Request) -> BoxFuture<'_, Result<Response, AdminError>> {
        let (allowed, reason) = (true, "new".to_owned());
        Box::pin(async move { Ok(Response::Decision(Decision { allowed, reason })) })
    }

    fn backup(&self, _: Option<String>) -> BoxFuture<'_, Result<WriteBackup, AdminError>> {
        unreachable!("no test asks for it")
    }

    fn restore(
        &self,
        _: Box<dyn BufRead + Send>,
        _: Option<String>,
    ) -> BoxFuture<'_, Result<(), AdminError>> {
        unreachable!("no test asks for it")
    }
}

#[tokio::test]
async fn new_fields_of_strict_types_reach_only_callers_with_the_header() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let socket = dir.path().join("admin.sock");
    let (listener, stop) = (UnixListener::bind(&socket)?, CancellationToken::new());
    let serving = tokio::spawn(serve_socket(listener, Arc::new(Decides), stop.clone()));

    let complete = r#"{"allowed":true,"reason":"new"}"#;
    for (name, header, expected) in [
        ("show_chat", "", "{}"),
        ("show_chat", "Xmpp-Api-Version: 0.5.0\r\n", complete),
        ("show_upload", "", complete),
    ] {
        let request =
            format!("POST /v1/{name} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n{header}\r\n");
        let (mut stream, mut answer) = (UnixStream::connect(&socket).await?, String::new());
        stream.write_all(request.as_bytes()).await?;
        stream.read_to_string(&mut answer).await?;

        let length = format!("content-length: {}\r\n", expected.len());
        let is_right = answer.ends_with(expected) && answer.contains(&length);
        ensure!(is_right, "{request}{answer}");
    }

    stop.cancel();
    Ok(serving.await?)
}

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
