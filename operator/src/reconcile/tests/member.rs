//! A member as far as reconciliations need one: the admin API over TLS, which notes its requests at the API server.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::{Json, Router};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::{Value, json};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_util::sync::{CancellationToken, DropGuard};
use xmpp_node_api::admin::{DomainStatus, JitsiStatus};
use xmpp_node_api::status::{LevelStatus, NodeStatus, StoreBackend, StoreStatus};
use xmpp_web::server::{Welcome, serve};

use super::server::Server;
use crate::names::ADMIN_PORT;
use crate::plan::tests::node;

/// An address of this machine's loopback that no other program uses.
pub(super) const IP: &str = "127.88.0.1";

/// What the member knows.
#[derive(Default)]
struct Content {
    cluster_id: Option<String>,
    bridges: BTreeMap<String, Value>,
    users: BTreeMap<String, Value>,
    domains: BTreeSet<String>,
    jitsi: Option<String>,
    chat: Option<Value>,
    store: Option<StoreBackend>,
    rooms: Option<&'static str>,
}

type Shared = (Server, Arc<Mutex<Content>>);

/// Starts the member `xmpp-0` with the certificate that the operator made. It runs until the guard is dropped.
pub(super) async fn start(server: &Server, ip: &str) -> DropGuard {
    let listener = TcpListener::bind((ip, ADMIN_PORT)).await;
    let listener = listener.expect("the port is free");
    let secret = server.get("secrets", "xmpp-node-certificates");
    let pem = |key: &str| {
        let text = secret["data"][key].as_str().expect("the operator made it");
        STANDARD.decode(text).expect("base64")
    };
    let chain = CertificateDer::pem_slice_iter(&pem("xmpp-0.crt")).collect::<Result<_, _>>();
    let key = PrivateKeyDer::from_pem_slice(&pem("xmpp-0.key")).expect("a key");
    let config = ServerConfig::builder()
        .with_no_client_auth()
        .with_single_cert(chain.expect("certificates"), key)
        .expect("a pair");
    let router = Router::new()
        .route("/v1/{request}", axum::routing::post(answer))
        .with_state(Shared::from((server.clone(), Arc::default())));
    let stop = CancellationToken::new();
    let tls = Tls(TlsAcceptor::from(Arc::new(config)));
    tokio::spawn(serve(listener, tls, router, 16, stop.clone()));
    stop.drop_guard()
}

struct Tls(TlsAcceptor);

impl Welcome<TcpStream, SocketAddr> for Tls {
    type Stream = TlsStream<TcpStream>;
    type Caller = ();

    async fn welcome(&self, io: TcpStream, _: SocketAddr) -> io::Result<(Self::Stream, ())> {
        Ok((self.0.accept(io).await?, ()))
    }
}

async fn answer(
    State((server, content)): State<Shared>,
    Path(request): Path<String>,
    Json(fields): Json<Value>,
) -> (StatusCode, Json<Value>) {
    let mut content = content.lock().unwrap_or_else(PoisonError::into_inner);
    let places = [
        &fields["name"],
        &fields["domain"]["name"],
        &fields["domain"],
    ];
    let name = places
        .into_iter()
        .find_map(Value::as_str)
        .unwrap_or_default()
        .to_owned();
    if request != "status" {
        let line = format!("xmpp-0: {request} {name}");
        server.note(line.trim().to_owned());
    }
    let all = |known: &BTreeMap<String, Value>| json!(known.values().collect::<Vec<_>>());
    if request == "remove_domain" && content.users.keys().any(|it| it.ends_with(&name)) {
        let error = json!({ "code": "conflict", "message": "it has users" });
        return (StatusCode::CONFLICT, Json(error));
    }
    let answer = match request.as_str() {
        "status" => json!(content.status()),
        "initialize" => {
            content.cluster_id = fields["cluster_id"].as_str().map(str::to_owned);
            json!({})
        }
        "list_bridges" => all(&content.bridges),
        "put_bridge" => {
            let secrets = [json!({ "generation": 1, "secret": fields["secret"] })];
            let bridge = json!({ "name": name, "domain": "example.test", "secrets": secrets });
            content.bridges.insert(name, bridge.clone());
            bridge
        }
        "list_users" => all(&content.users),
        "put_user" => {
            let user = json!({ "name": name, "jid": "", "resources": [], "waiting": 0 });
            content.users.insert(name, user);
            json!({})
        }
        "list_domains" => json!(content.status().domains),
        "list_rooms" => json!({ "rooms": [], "domain": content.rooms }),
        "show_chat" => content.chat.clone().unwrap_or_else(|| json!({})),
        "set_chat" => {
            content.chat = Some(fields);
            json!({})
        }
        "move_store" => {
            let is_own = fields["postgresql"].is_null();
            content.store = Some(if is_own {
                StoreBackend::Sqlite
            } else {
                StoreBackend::Postgresql
            });
            json!({})
        }
        other => {
            content.change(other, name);
            json!({})
        }
    };
    (StatusCode::OK, Json(answer))
}

impl Content {
    fn change(&mut self, request: &str, name: String) {
        match request {
            "put_domain" => drop(self.domains.insert(name)),
            "remove_domain" => drop(self.domains.remove(&name)),
            "set_jitsi" => self.jitsi = Some(name),
            "remove_jitsi" => self.jitsi = None,
            "serve_rooms" => self.rooms = Some("conference.example.test"),
            "put_room_service" | "remove_room_service" => {}
            other => panic!("no pass of these tests asks for {other}"),
        }
    }

    fn status(&self) -> NodeStatus {
        let started = self.cluster_id.is_some();
        let mut status = node("xmpp-0", 1, started, started, &[]);
        status.cluster_id.clone_from(&self.cluster_id);
        status.configuration_digest = format!("{} {}", self.bridges.len(), self.users.len());
        status.level = Some(LevelStatus {
            current: 5,
            supported: 5,
            blocked_by: Vec::new(),
        });
        let domains = self
            .domains
            .iter()
            .cloned()
            .chain(["found.test".to_owned()]);
        let domain = |name| DomainStatus {
            name,
            replicated: true,
            ..DomainStatus::default()
        };
        status.domains = domains.map(domain).collect();
        status.jitsi = self.jitsi.clone().map(|domain| JitsiStatus {
            domain,
            ..JitsiStatus::default()
        });
        status.store = self.store.map(|backend| StoreStatus {
            backend,
            ..StoreStatus::default()
        });
        status
    }
}
