//! A member as far as reconciliations need one: the admin API over TLS, which notes its requests at
//! the API server.

mod state;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use axum::extract::{self, Path};
use axum::http::StatusCode;
use axum::{Json, Router};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use parking_lot::{Mutex, MutexGuard};
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::{Value, json};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_util::sync::{CancellationToken, DropGuard};
use xmpp_net::http_server::{Handshake, serve};
use xmpp_node_api::admin::ErasureTarget;

use self::state::State;
use super::server::Server;
use crate::model::names::ADMIN_PORT;

/// An address of this machine's loopback that no other program uses.
pub(super) const IP: &str = "127.88.0.1";

type Shared = (Server, Arc<Mutex<State>>);

/// The running member. It stops when this is dropped.
pub(super) struct Member {
    state: Arc<Mutex<State>>,
    _running: DropGuard,
}

impl Member {
    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }
}

/// Starts the member `xmpp-0` with the certificate that the operator made. Its cluster is at level
/// 5.
pub(super) async fn start(server: &Server, ip: &str) -> Member {
    let listener = TcpListener::bind((ip, ADMIN_PORT)).await;
    let listener = listener.expect("the port is free");
    let secret = server.get("secrets", "xmpp-node-certificates");
    let pem = |key: &str| {
        let text = secret["data"][key].as_str().expect("the operator made it");
        STANDARD.decode(text).expect("base64")
    };
    let chain = CertificateDer::pem_slice_iter(&pem("xmpp-0.crt")).collect::<Result<_, _>>();
    let key = PrivateKeyDer::from_pem_slice(&pem("xmpp-0.key")).expect("a key");
    let config = ServerConfig::builder_with_provider(xmpp_net::tls::provider())
        .with_safe_default_protocol_versions()
        .expect("versions")
        .with_no_client_auth()
        .with_single_cert(chain.expect("certificates"), key)
        .expect("a pair");
    let state = Arc::new(Mutex::new(State {
        level: 5,
        ..State::default()
    }));
    let router = Router::new()
        .route("/v1/{request}", axum::routing::post(answer))
        .with_state(Shared::from((server.clone(), Arc::clone(&state))));
    let stop = CancellationToken::new();
    let tls = Tls(TlsAcceptor::from(Arc::new(config)));
    tokio::spawn(serve(listener, tls, router, 16, stop.clone()));
    Member {
        state,
        _running: stop.drop_guard(),
    }
}

struct Tls(TlsAcceptor);

impl Handshake<TcpStream, SocketAddr> for Tls {
    type Stream = TlsStream<TcpStream>;
    type Caller = ();

    async fn handshake(&self, io: TcpStream, _: SocketAddr) -> io::Result<(Self::Stream, ())> {
        io.set_nodelay(true)?;
        Ok((self.0.accept(io).await?, ()))
    }
}

/// Puts the certificate from the members' Secret into a status, as if the kubelet had no delay.
fn load_certificate(server: &Server, status: &mut Value) {
    let secret = server.get("secrets", "xmpp-certificate");
    let pem = STANDARD.decode(secret["data"]["tls.crt"].as_str().unwrap_or_default());
    if let Some(facts) = xmpp_net::issue::Facts::read(pem.expect("base64")) {
        status["certificate"]["serial"] = facts.serial.into();
        status["certificate"]["not_after"] = facts.not_after.to_string().into();
    }
}

async fn answer(
    extract::State((server, state)): extract::State<Shared>,
    Path(request): Path<String>,
    Json(fields): Json<Value>,
) -> (StatusCode, Json<Value>) {
    let mut state = state.lock();
    let target = serde_json::from_value::<ErasureTarget>(fields["targets"][0].clone());
    let target = json!(target.ok().map(|it| it.to_string()));
    let places = [
        &fields["name"],
        &fields["application"]["name"],
        &fields["domain"]["name"],
        &fields["domain"],
        &target,
    ];
    let name = places
        .into_iter()
        .find_map(Value::as_str)
        .unwrap_or_default()
        .to_owned();
    // Records accompany most changes, and have their own tests.
    if request != "status" && !request.contains("_operator_record") {
        let line = format!("xmpp-0: {request} {name}");
        server.note(line.trim().to_owned());
    }
    match state.answer(&request, &name, &fields) {
        Ok(mut answer) if request == "status" => {
            load_certificate(&server, &mut answer);
            (StatusCode::OK, Json(answer))
        }
        Ok(answer) => (StatusCode::OK, Json(answer)),
        Err(error) => (StatusCode::CONFLICT, Json(json!(error))),
    }
}
