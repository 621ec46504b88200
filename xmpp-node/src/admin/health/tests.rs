//! The metrics port over the wire.

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use xmpp_node_api::config::{Clients, Limits};
use xmpp_node_api::status::{ClockStatus, ExpiryHold, HoldCause, MemberClock};
use xmpp_observability::metrics::Metrics;

use super::*;

#[tokio::test]
async fn health_is_told_without_tls() {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("it is bound");
    let (ready, readiness) = tokio::sync::watch::channel(Readiness {
        ok: true,
        reason: String::new(),
    });
    let health = Health {
        ready: Arc::new(move || readiness.borrow().clone()),
        metrics: Arc::new(|| "# EOF\n".to_owned()),
    };
    let stop = CancellationToken::new();
    let task = tokio::spawn(serve(listener, health, stop.clone()));
    let get = async |path: &str| {
        let mut stream = TcpStream::connect(address).await.expect("it listens");
        let text = format!("GET {path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n");
        stream.write_all(text.as_bytes()).await.expect("it reads");
        let mut answer = String::new();
        stream
            .read_to_string(&mut answer)
            .await
            .expect("it answers");
        answer
    };
    assert!(get("/livez").await.starts_with("HTTP/1.1 200 "));
    assert!(get("/readyz").await.starts_with("HTTP/1.1 200 "));
    ready.send_replace(Readiness {
        ok: false,
        reason: "no quorum: 1 of 2 votes".to_owned(),
    });
    let answer = get("/readyz").await;
    assert!(
        answer.starts_with("HTTP/1.1 503 ") && answer.ends_with("no quorum: 1 of 2 votes\n"),
        "{answer}"
    );
    let metrics = get("/metrics").await;
    assert!(
        metrics.contains("application/openmetrics-text; version=1.0.0"),
        "{metrics}"
    );
    assert!(get("/v1/status").await.starts_with("HTTP/1.1 404 "));
    stop.cancel();
    task.await.expect("it ends by itself");
}

#[test]
fn metrics_name_a_wrong_clock_until_its_member_is_gone() {
    let metrics = Metrics::new(&Limits::default(), &Clients::default());
    let mut status = crate::admin::test_control::status();
    let clocks = ClockStatus {
        members: vec![MemberClock {
            name: "xmpp1".to_owned(),
            offset_ms: -90_500,
            wrong: true,
        }],
        hold: Some(ExpiryHold {
            cause: HoldCause::NoMajority,
            remaining_seconds: None,
        }),
    };

    for (clocks, is_shown) in [(clocks, true), (ClockStatus::default(), false)] {
        status.clocks = Some(clocks);
        metrics.observe(&status);

        let text = metrics.encode();
        for line in [
            r#"xmpp_clock_offset_seconds{member="xmpp1"} -90.5"#,
            r#"xmpp_clock_wrong{member="xmpp1"} 1"#,
            "xmpp_expiry_held 1",
        ] {
            assert_eq!(text.lines().any(|it| it == line), is_shown, "{line}");
        }
    }
}
