//! Sends requests from the client over the wire to the server and its control, and checks refusals
//! and limits.

use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, UnixStream};
use tokio::task::JoinHandle;
use xmpp_base::security::tls::test_pki::{Leaf, TestPki};
use xmpp_base::security::tls::{PeerIdentity, Role, TlsClient};
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::{ErrorCode, Member, Secret};
use xmpp_node_api::config::{Clients, Limits};
use xmpp_node_api::status::ConnectionStatus;
use xmpp_node_api::status::{NodeId, NodeStatus};
use xmpp_observability::metrics::Metrics;

use super::test_control::{BACKUP, TestControl, status};
use super::*;
use xmpp_admin::connection::{AdminClient, ClientError, Endpoint};

struct OnSocket {
    dir: tempfile::TempDir,
    control: Arc<TestControl>,
    stop: CancellationToken,
    task: JoinHandle<()>,
}

impl OnSocket {
    async fn start() -> Self {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let listener = listen::socket(&dir.path().join("admin.sock"))
            .await
            .expect("a free path");
        let control = Arc::new(TestControl::default());
        let stop = CancellationToken::new();
        let task = tokio::spawn(serve_socket(listener, control.clone(), stop.clone()));
        Self {
            dir,
            control,
            stop,
            task,
        }
    }

    fn client(&self) -> AdminClient {
        AdminClient::new(Endpoint::Socket(self.dir.path().join("admin.sock")))
    }

    async fn connect(&self) -> UnixStream {
        UnixStream::connect(self.dir.path().join("admin.sock"))
            .await
            .expect("it listens")
    }

    async fn raw(&self, request: &str) -> String {
        let mut stream = self.connect().await;
        stream
            .write_all(request.as_bytes())
            .await
            .expect("it reads");
        let mut answer = String::new();
        stream
            .read_to_string(&mut answer)
            .await
            .expect("it answers and closes");
        answer
    }

    async fn post(&self, path: &str, body: &str) -> String {
        let length = body.len();
        self.raw(&format!(
            "POST {path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}"
        ))
        .await
    }
}

#[tokio::test]
async fn a_backup_goes_through_both_ways_and_a_refusal_comes_back() {
    let server = OnSocket::start().await;
    let client = server.client();
    let mut backup = Vec::new();
    let take = |piece: &[u8]| -> Result<(), ClientError> {
        backup.extend_from_slice(piece);
        Ok(())
    };
    client.backup(None, take).await.expect("it is made");
    assert_eq!(backup, BACKUP);
    // Far more than the pieces that wait on the way.
    let large = vec![b'x'; 4 << 20];
    for (content, good) in [(BACKUP, true), (&BACKUP[1..], false), (&large, false)] {
        let (sender, pieces) = tokio::sync::mpsc::channel(1);
        let content = content.to_vec();
        let send = async move {
            for piece in content.chunks(1000) {
                let sent = sender.send(piece.to_vec().into()).await;
                sent.expect("all of it is read");
            }
        };
        let (_, restored) = tokio::join!(send, client.restore(pieces, None));
        assert_eq!(restored.is_ok(), good, "{restored:?}");
        let refused = matches!(restored, Err(ClientError::Refused(_)));
        assert_eq!(refused, !good);
    }
}

#[tokio::test]
async fn every_request_reaches_the_control_and_its_answer_comes_back() {
    let server = OnSocket::start().await;
    let client = server.client();
    let name = || "cb1".to_owned();
    let requests = [
        Request::Status {},
        Request::Initialize {
            cluster_id: "c1".into(),
        },
        Request::AddLearner {
            id: NodeId(9),
            name: name(),
            peer: status().address,
        },
        Request::ChangeVoters {
            ids: [NodeId(1), NodeId(u64::MAX)].into(),
        },
        Request::RemoveMember {
            member: Member::Name("xmpp2".into()),
        },
        Request::MayRestart {
            name: "xmpp2".into(),
        },
        Request::Drain { on: true },
        Request::PutBridge {
            name: name(),
            secret: Some(Secret::new("mine".into())),
        },
        Request::RotateBridge {
            name: name(),
            secret: None,
        },
        Request::RetireSecret {
            name: name(),
            generation: 1,
        },
        Request::RemoveBridge { name: name() },
        Request::ListBridges { reveal: true },
        Request::Reload {},
    ];
    for request in &requests {
        let answer = client.call(request).await.expect("the control says yes");
        let direct = TestControl::default().call(request.clone()).await;
        assert_eq!(Ok(answer), direct, "{request:?}");
    }
    assert_eq!(*server.control.asked.lock(), requests);
    // One of them had it taken out of its cluster.
    let left = NodeStatus {
        cluster_id: None,
        ..status()
    };
    assert_eq!(client.status().await.expect("the control says yes"), left);
}

#[tokio::test]
async fn a_refusal_comes_back_with_code_fix_and_leader() {
    let server = OnSocket::start().await;
    let refused = server
        .client()
        .call(&Request::TransferLeader { to: None })
        .await;
    let Err(ClientError::Refused(error)) = refused else {
        panic!("{refused:?}")
    };
    assert_eq!(error.code, ErrorCode::NotLeader);
    assert_eq!(error.leader.expect("it is known").name, "xmpp1");
    assert_eq!(error.fix.as_deref(), Some("ask xmpp1"));
}

#[tokio::test]
async fn curl_may_get_the_status_and_post_nothing_for_a_request_without_fields() {
    let server = OnSocket::start().await;
    let got = server
        .raw("GET /v1/status HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n")
        .await;
    assert!(got.starts_with("HTTP/1.1 200 OK\r\n"), "{got}");
    assert!(got.contains("cache-control: no-store"), "{got}");
    assert!(got.contains(r#""cluster_id":"c1""#), "{got}");
    let posted = server.post("/v1/reload", "").await;
    assert!(posted.ends_with("\r\n\r\n{}"), "{posted}");
}

#[tokio::test]
async fn what_makes_no_sense_is_refused_with_its_reason() {
    let server = OnSocket::start().await;
    for (path, body, status, reason) in [
        ("/v1/explode", "{}", 404, "unknown request"),
        ("/v2/status", "{}", 404, "unknown path"),
        ("/v1/drain", "{", 400, "not JSON"),
        ("/v1/drain", "{},\"reload\":{}", 400, "not JSON"),
        ("/v1/drain", "{}", 400, r#":"on: is missing"#),
        ("/v1/drain", "", 400, r#":"on: is missing"#),
        ("/v1/drain", r#"{"on":1}"#, 400, r#":"on: invalid type"#),
        (
            "/v1/drain",
            r#"{"on":true,"on":false}"#,
            400,
            r#":"on: is listed twice"#,
        ),
        (
            "/v1/drain",
            r#"{"on":true,"force":true}"#,
            400,
            r#":"force: unknown field"#,
        ),
        ("/v1/drain", "[]", 400, "must be an object"),
        (
            "/v1/remove_member",
            r#"{"member":{"id":7}}"#,
            400,
            r#":"member.id: invalid type"#,
        ),
        (
            "/v1/change_voters",
            r#"{"ids":[1]}"#,
            400,
            r#":"ids[0]: invalid type"#,
        ),
        (
            "/v1/put_bridge",
            &format!(r#"{{"name":"{}"}}"#, "x".repeat(70_000)),
            400,
            "larger than 65536",
        ),
    ] {
        let answer = server.post(path, body).await;
        assert!(
            answer.starts_with(&format!("HTTP/1.1 {status} ")),
            "{path}: {answer}"
        );
        assert!(answer.contains(reason), "{path}: {answer}");
    }
    assert!(server.control.asked.lock().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_request_that_is_never_fulfilled_times_out() {
    let control: Arc<dyn Control> = Arc::new(TestControl::default());
    let (near, mut far) = tokio::io::duplex(4096);
    let serving = hyper::server::conn::http1::Builder::new().serve_connection(
        hyper_util::rt::TokioIo::new(near),
        hyper_util::service::TowerToHyperService::new(
            routes::router(control).layer(axum::Extension(http::Caller::Socket(None))),
        ),
    );
    let asking = async {
        let body = r#"{"address":"xmpp1:7222"}"#;
        let head = "POST /v1/join HTTP/1.1\r\nhost: x\r\nconnection: close\r\n";
        let text = format!("{head}content-length: {}\r\n\r\n{body}", body.len());
        far.write_all(text.as_bytes()).await.expect("it reads");
        let mut answer = String::new();
        far.read_to_string(&mut answer).await.expect("it answers");
        answer
    };
    let (_, answer) = tokio::join!(serving, asking);
    assert!(answer.starts_with("HTTP/1.1 504 "), "{answer}");
    assert!(answer.contains(r#""code":"timeout""#), "{answer}");
}

#[tokio::test]
async fn the_socket_is_for_its_owner_and_replaces_a_dead_one_only() {
    let server = OnSocket::start().await;
    let path = server.dir.path().join("admin.sock");
    let mode = std::fs::metadata(&path)
        .expect("it exists")
        .permissions()
        .mode();
    assert_eq!(mode & 0o777, 0o600);
    let error = listen::socket(&path).await.expect_err("someone listens");
    assert_eq!(error.kind(), std::io::ErrorKind::AddrInUse);
    server.stop.cancel();
    server.task.await.expect("it ends by itself");
    assert!(
        listen::socket(&path).await.is_ok(),
        "the socket left behind is replaced"
    );
    std::fs::write(server.dir.path().join("file"), "").expect("the directory is ours");
    assert!(
        listen::socket(&server.dir.path().join("file"))
            .await
            .is_err()
    );
}

#[tokio::test]
async fn those_who_only_hold_connections_keep_nobody_out() {
    let server = OnSocket::start().await;
    let mut held = Vec::new();
    // Half of them never say anything, half of them go on after an answer.
    for number in 0..2 * http::MAX_CONNECTIONS {
        let mut stream = server.connect().await;
        if number % 2 == 0 {
            let request = b"GET /v1/status HTTP/1.1\r\nhost: x\r\n\r\n";
            stream.write_all(request).await.expect("it reads");
            let mut first = [0; 12];
            stream.read_exact(&mut first).await.expect("it answers");
        }
        held.push(stream);
    }
    for _ in 0..3 {
        server.client().status().await.expect("it is served");
    }
    let mut ended = Vec::new();
    held[1]
        .read_to_end(&mut ended)
        .await
        .expect("it gave its place up");
}

#[tokio::test]
async fn a_stop_ends_idle_connections_and_the_listener() {
    let server = OnSocket::start().await;
    let mut idle = server.connect().await;
    idle.write_all(b"GET /v1/status HTTP/1.1\r\nhost: x\r\n\r\n")
        .await
        .expect("it reads");
    let mut first = [0; 12];
    idle.read_exact(&mut first).await.expect("it answers");
    server.stop.cancel();
    let mut rest = Vec::new();
    idle.read_to_end(&mut rest).await.expect("it closes");
    let client = server.client();
    server.task.await.expect("it ends by itself");
    assert!(matches!(
        client.status().await,
        Err(ClientError::Unreachable { .. })
    ));
}

#[tokio::test]
async fn over_tls_each_role_is_served_and_nobody_else() {
    let pki = TestPki::new();
    let tls = Arc::new(Tls::load(pki.node("xmpp1", "example.test")).expect("good files"));
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener
        .local_addr()
        .expect("it is bound")
        .to_string()
        .parse()
        .expect("an address");
    let stop = CancellationToken::new();
    let control = Arc::new(TestControl::default());
    tokio::spawn(serve_tls(listener, Arc::clone(&tls), control, stop.clone()));
    let ask = |config| {
        let client = AdminClient::new(Endpoint::Tls {
            address: HostPort::clone(&address),
            config,
        });
        async move { client.status().await }
    };
    for role in [Role::Operator, Role::Admin, Role::Backup, Role::Node] {
        let name = format!("{role:?}").to_lowercase();
        pki.issue_role("client", &PeerIdentity { role, name });
        let client = TlsClient::load(&pki.client("client")).expect("a good certificate");
        assert_eq!(
            ask(client.config(Some("xmpp1")))
                .await
                .expect("the role is good"),
            status()
        );
        assert!(ask(client.config(None)).await.is_ok());
        let error = ask(client.config(Some("xmpp2")))
            .await
            .expect_err("it is xmpp1");
        assert!(matches!(error, ClientError::Unreachable { .. }), "{error}");
    }
    pki.issue(
        "bridge",
        &Leaf {
            dns: &["cb1.example.test"],
            ..Leaf::default()
        },
    );
    let faults = TlsClient::load(&pki.client("bridge")).expect_err("it has no role");
    assert_eq!(faults[0].key, "certificate");
    stop.cancel();
}

#[test]
fn metrics_mirror_the_status_and_a_removed_member_leaves_no_series() {
    let metrics = Metrics::new(&Limits::default(), &Clients::default());
    let mut status = status();
    status.ledger.accepted = 7;
    status.peers[0].round_trip_us = Some(40_000);
    status.peers[1].health = Some(status.health());
    status.peers[1].health.as_mut().expect("just set").ready.ok = false;
    status.ledger.unaccounted = -1;
    let bridge = &mut status.bridges[0];
    bridge.shared = true;
    let attached = ConnectionStatus {
        attached: bridge.attached.clone(),
        queue: bridge.queue,
        unconfirmed: false,
    };
    let lost = ConnectionStatus {
        attached: None,
        ..attached
    };
    bridge.connections = vec![attached, lost];
    metrics.observe(&status);
    let text = metrics.encode();
    for line in [
        "xmpp_accepted_total 7",
        "xmpp_unaccounted -1",
        "xmpp_raft_role{role=\"follower\"} 1",
        "xmpp_raft_role{role=\"leader\"} 0",
        "xmpp_raft_voters 3",
        "xmpp_peer_reachable{peer=\"xmpp1\"} 1",
        "xmpp_peer_healthy{peer=\"xmpp1\"} 1",
        "xmpp_peer_healthy{peer=\"xmpp2\"} 0",
        "xmpp_peer_round_trip_seconds{peer=\"xmpp1\"} 0.04",
        "xmpp_bridges{state=\"attached\"} 1",
        "xmpp_bridge_connections{bridge=\"cb1\"} 1",
    ] {
        assert!(text.lines().any(|found| found == line), "{line} in\n{text}");
    }
    status.peers.clear();
    status.bridges[0].shared = false;
    metrics.observe(&status);
    let text = metrics.encode();
    assert!(!text.contains("peer=\"xmpp1\"") && !text.contains("bridge=\"cb1\""));
}
