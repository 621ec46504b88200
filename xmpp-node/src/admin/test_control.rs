//! For tests: a control that answers each request in a known way, and a status.

use std::io::BufRead;
use std::net::Ipv6Addr;

use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use xmpp_node_api::admin::{
    AdminError, Bridge, BridgeLimits, BridgeSecret, Decision, ErrorCode, Request, Response, Secret,
};
use xmpp_node_api::status::{
    Attachment, BridgeState, BridgeStatus, CertificateStatus, Ledger, NodeStatus, QueueStatus,
    ServiceStatus,
};
use xmpp_node_api::testing::sample;
use xmpp_node_api::time::Timestamp;

use super::{Control, WriteBackup};

/// Answers every request, and keeps all of them.
#[derive(Default)]
pub struct TestControl {
    /// The requests, in order.
    pub asked: Mutex<Vec<Request>>,
}

impl Control for TestControl {
    fn call(&self, request: Request) -> BoxFuture<'_, Result<Response, AdminError>> {
        let answer = match &request {
            Request::Status {} => {
                let asked = self.asked.lock();
                let removed = |request: &Request| matches!(request, Request::RemoveMember { .. });
                let mut status = status();
                status.cluster_id.take_if(|_| asked.iter().any(removed));
                Ok(Response::Status(Box::new(status)))
            }
            Request::MayRestart { .. } => Ok(Response::Decision(Decision {
                allowed: false,
                reason: "xmpp2 is down".into(),
            })),
            Request::PutBridge { name, secret } | Request::RotateBridge { name, secret } => {
                let secret = secret
                    .clone()
                    .unwrap_or_else(|| Secret::new("DummySecretNumber01".into()));
                Ok(Response::Bridge(bridge(name, Some(secret))))
            }
            Request::ListBridges { reveal } => {
                let secret = reveal.then(|| Secret::new("DummySecretNumber01".into()));
                Ok(Response::Bridges(vec![
                    bridge("cb1", secret.clone()),
                    bridge("cb2", secret),
                ]))
            }
            Request::RemoveBridge { name } if name != "cb1" => Err(AdminError::new(
                ErrorCode::UnknownBridge,
                format!("no bridge is named {name}"),
            )),
            Request::TransferLeader { .. } => {
                Err(AdminError::not_leader(status().leader).with_fix("ask xmpp1"))
            }
            // Never answered.
            Request::Join { .. } => {
                self.asked.lock().push(request);
                return futures::future::pending().boxed();
            }
            _ => Ok(Response::Done {}),
        };
        self.asked.lock().push(request);
        futures::future::ready(answer).boxed()
    }

    fn has_quorum(&self) -> bool {
        true
    }

    fn catch_up(&self) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(async { Ok(()) })
    }

    fn backup(&self, _: Option<String>) -> BoxFuture<'_, Result<WriteBackup, AdminError>> {
        let write: WriteBackup = Box::new(|out| out.write_all(BACKUP));
        futures::future::ready(Ok(write)).boxed()
    }

    fn restore(
        &self,
        mut input: Box<dyn BufRead + Send>,
        _: Option<String>,
    ) -> BoxFuture<'_, Result<(), AdminError>> {
        let read = move || {
            let mut backup = Vec::new();
            input.read_to_end(&mut backup).map(|_| backup)
        };
        async move {
            match xmpp_base::system::spawn_blocking(read).await {
                Ok(Ok(backup)) if backup == BACKUP => Ok(()),
                _ => Err(AdminError::invalid("this is no backup")),
            }
        }
        .boxed()
    }
}

/// The backup that it makes, and the only one that it restores.
pub const BACKUP: &[u8] = concat!(
    r#"{"made":"2026-12-21T10:00:00.000Z","domain":"example.test","level":1,"release":"0.2.0 (1a2b3c4)","#,
    r#""cluster":"c1","applied":99,"bridges":3,"users":2,"waiting":7,"sealing_key":"00ff"}"#,
    "\neverything",
)
.as_bytes();

fn bridge(name: &str, secret: Option<Secret>) -> Bridge {
    let secrets = vec![BridgeSecret {
        generation: 1,
        secret,
    }];
    Bridge {
        name: name.to_owned(),
        domain: "example.test".to_owned(),
        secrets,
        limits: BridgeLimits::default(),
        shared: false,
        gateway: false,
    }
}

/// The status of three healthy nodes, as the third one sees it.
pub fn status() -> NodeStatus {
    let since = Timestamp::from_unix_ms(1_577_837_278_000);
    let address = |number: u64| {
        format!("198.51.100.{}:7222", 29 + number)
            .parse()
            .expect("an address")
    };
    let port = |port: u16| (Ipv6Addr::UNSPECIFIED, port).into();
    let certificate = |file: &str, trust: bool| CertificateStatus {
        serial: "1f".to_owned(),
        not_after: Timestamp::from_unix_ms(1_600_000_000_000),
        lifetime_seconds: None,
        certificate_file: format!("/etc/xmpp/{file}.cer"),
        key_file: format!("/etc/xmpp/{file}.key"),
        trust_bundle: trust.then(|| format!("/etc/xmpp/{file}.cer")),
    };
    let mut status = sample(3);
    status.address = address(3);
    if let Some(leader) = &mut status.leader {
        leader.address = Some(address(1));
    }
    for peer in &mut status.peers {
        peer.address = address(peer.id.0);
        peer.since = since;
    }
    NodeStatus {
        term: 4,
        applied: 120,
        committed: 121,
        digest: "00ff".to_owned(),
        configuration_digest: "ff00".to_owned(),
        last_state_change: since,
        bridges: vec![BridgeStatus {
            name: "cb1".to_owned(),
            jid: "cb1.example.test".to_owned(),
            attached: Some(Attachment {
                node: "xmpp2".to_owned(),
                since,
            }),
            shared: false,
            connections: Vec::new(),
            state: BridgeState::Attached,
            since: Some(since),
            queue: QueueStatus {
                stanzas: 2,
                bytes: 300,
            },
            room: None,
            secret_generations: vec![1],
            unconfirmed: false,
            refusal: None,
        }],
        ledger: Ledger {
            accepted: 10,
            delivered: 8,
            queued: 2,
            ..Ledger::default()
        },
        certificate: certificate("component", false),
        peer_certificate: certificate("cluster", true),
        uptime_seconds: 93_784,
        now: None,
        serves: Some(ServiceStatus {
            domain: "example.test".to_owned(),
            component: port(5223),
            client: Some(port(5222)),
            client_direct: Some(port(5221)),
            peer: port(7222),
            admin: Some(port(8443)),
            http: None,
            metrics: None,
        }),
        ..status
    }
}
