//! Commands against a node that is frozen, or only slow.

use std::time::Duration;

use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{UnixListener, UnixStream};
use tokio::time::Instant;

use super::{Output, text, xmpp};

fn socket() -> (TempDir, UnixListener) {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let listener = UnixListener::bind(dir.path().join("admin.sock")).expect("a free path");
    (dir, listener)
}

#[tokio::test(start_paused = true)]
async fn a_frozen_node_is_reported_before_the_request_times_out() {
    let ((dir, _listener), began) = (socket(), Instant::now());
    let failure = xmpp(&dir, "user list").await.expect_err("nobody accepts");
    let printed = failure.print(Output::Text);
    assert!(
        printed.contains("has not responded for 10 s") && printed.contains("suspended"),
        "{printed}"
    );
    assert_eq!(failure.exit_code(), 3);
    assert!(began.elapsed() < Duration::from_secs(15));
}

#[tokio::test]
async fn a_slow_request_continues_while_probes_are_answered() {
    let (dir, listener) = socket();
    let accept = async || listener.accept().await.expect("a connection").0;
    let serve = async {
        // The first request is the check of the release.
        answer(accept().await, "503 Service Unavailable").await;
        let (request, probe) = (accept().await, accept().await);
        answer(probe, "404 Not Found").await;
        answer(request, "200 OK").await;
    };
    let (printed, ()) = tokio::join!(text(&dir, "user enable ann"), serve);
    assert_eq!(printed, "Success: enabled user ann\n");
}

async fn answer(mut stream: UnixStream, status: &str) {
    assert!(stream.read(&mut [0; 1024]).await.expect("a request") > 0);
    let response = format!("HTTP/1.1 {status}\r\ncontent-length: 2\r\n\r\n{{}}");
    let written = stream.write_all(response.as_bytes()).await;
    written.expect("the client waits");
    let _ = stream.read_to_end(&mut Vec::new()).await;
}
