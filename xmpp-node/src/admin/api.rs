//! The API for applications, on the ports for browsers: the admin requests that declare scopes.
//!
//! | Module | Step |
//! |---|---|
//! | `wire` | reads the token and the body, and writes the answer |
//! | `admission` | finds the application of the token, and applies its limits |
//! | `confinement` | checks its scopes and domains, and keeps other domains out of errors |
//! | `hook`, `slack` | turn a post to an incoming hook into `send_message` |
//!
//! A node without a leader answers 503, since it cannot know whether a token is still valid.

mod admission;
mod confinement;
mod hook;
mod slack;
mod wire;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::{HeaderValue, Method, Request as HttpRequest, header};
use axum::response::{IntoResponse as _, Response as HttpResponse};
use futures::future::BoxFuture;
use tokio::time::{sleep, timeout};
use xmpp_core::modules::applications::{self, Application};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{API_PATH, AdminError, ErrorCode, HOOK_PATH, Request, Response, Runs};

use self::admission::{Admitted, Limits};
use self::wire::{read_body, respond};
use super::http::Caller;
use super::requests::{PAYER, carry_out};
use super::routes::{audited, late, with_key};
use crate::connection::StreamGate;
use crate::node::Node;
use crate::ports::api::{Client, Handler};

/// Serves the applications on one node.
pub(crate) struct Api {
    node: Arc<Node>,
    limits: Limits,
}

impl fmt::Debug for Api {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Api").finish_non_exhaustive()
    }
}

impl Handler for Api {
    fn answer(&self, request: HttpRequest<Body>, client: Client) -> BoxFuture<'_, HttpResponse> {
        Box::pin(async move {
            let label = wire::label(request.uri().path());
            let mut response = self.route(request, &client).await;

            if client.application().is_none() {
                // The connection would keep its place among the unauthenticated.
                let close = HeaderValue::from_static("close");
                response.headers_mut().insert(header::CONNECTION, close);
            }
            if self.is_enabled() {
                let metrics = &self.node.streams.metrics.api;
                metrics.answered(client.application(), label, response.status().as_u16());
            }
            response
        })
    }
}

impl Api {
    pub(crate) fn new(node: Arc<Node>) -> Self {
        Self {
            node,
            limits: Limits::new(),
        }
    }

    fn is_enabled(&self) -> bool {
        applications::all(&self.node.streams.applied.router()).len() > 0
    }

    async fn route(&self, request: HttpRequest<Body>, client: &Client) -> HttpResponse {
        let path = request.uri().path().to_owned();
        if let Some(token) = path.strip_prefix(HOOK_PATH) {
            return self.hook(token, request, client).await;
        }
        let Some(name) = path.strip_prefix(API_PATH) else {
            return respond(Err(wire::unknown_request()));
        };

        match (request.method().clone(), name) {
            (Method::POST, _) => respond(self.request(name, request, client).await),
            _ if !self.is_enabled() => respond(Err(admission::disabled())),
            (Method::GET, "openapi.json") => {
                ([(header::CONTENT_TYPE, "application/json")], OPENAPI).into_response()
            }
            _ => wire::wrong_method(request.into_body()),
        }
    }

    async fn request(
        &self,
        name: &str,
        request: HttpRequest<Body>,
        client: &Client,
    ) -> Result<Response, AdminError> {
        // A refusal with an unread body would break the connection.
        let (head, body) = request.into_parts();
        let body = read_body(body).await;
        let admitted = self
            .authenticate(wire::bearer(&head.headers), client)
            .await?;
        let body = body.map_err(|error| confinement::reworded(name, error))?;

        if !Request::NAMES.contains(&name) {
            return Err(wire::unknown_request());
        }
        let check = |_: &Router, it: &Application| confinement::check_scope(it, name);
        self.authorize(&admitted, name, check).await?;

        let request = with_key(Request::parse(name, &body)?, &head.headers);
        self.call(admitted, request).await
    }

    /// Fulfils a request if it stays within the application's scopes and domains.
    async fn call(&self, admitted: Admitted, mut request: Request) -> Result<Response, AdminError> {
        if let Some(fault) = request.validation_error() {
            return Err(AdminError::invalid(fault.to_string()));
        }

        let name = request.name();
        let is_traffic = TRAFFIC.contains(&name);
        let permit = match is_traffic {
            true => None,
            // Requests that wait for a quorum keep their permits.
            false => tokio::select! {
                biased;
                permit = admitted.acquire() => permit,
                () = self.closing() => return Err(confinement::no_leader()),
            },
        };
        if !is_traffic || request.runs() != Runs::Locally || !self.node.streams.contact.is_open() {
            self.catch_up().await?;
        }

        let check =
            |router: &Router, it: &Application| confinement::confine(router, it, &mut request);
        let application = self.authorize(&admitted, name, check).await?;

        let node = Arc::clone(&self.node);
        let caller = Caller::Application(application.name.clone());
        let work = move |request| async move {
            // The commands for traffic name their application themselves.
            let payer = (!is_traffic).then(|| application.name.clone());
            let dispatched = Box::pin(carry_out(&node, request, Some(&application)));
            let outcome = PAYER.scope(payer, dispatched).await;
            drop((admitted, permit));
            outcome
        };
        let interrupted = late(&request);
        let running = async move {
            match is_traffic {
                true => work(request).await,
                false => audited(&caller, request, work).await,
            }
        };

        tokio::select! {
            biased;
            outcome = running => outcome.map_err(|error| confinement::reworded(name, error)),
            () = self.closing() => Err(interrupted),
        }
    }

    /// The application as it is now, if it passes a check. The node catches up before it refuses,
    /// since the caller may rely on a change that it has just made through another node.
    async fn authorize(
        &self,
        admitted: &Admitted,
        request: &str,
        mut check: impl FnMut(&Router, &Application) -> Result<(), AdminError>,
    ) -> Result<Application, AdminError> {
        let mut attempt = || -> Result<Application, AdminError> {
            let router = self.node.streams.applied.router();
            let application = admitted.current(&router)?;
            check(&router, &application)?;
            Ok(application)
        };
        if let Ok(application) = attempt() {
            return Ok(application);
        }

        self.catch_up().await?;
        attempt().inspect_err(|AdminError { code, message, .. }| {
            if *code == ErrorCode::Forbidden {
                let caller = Caller::Application(admitted.application.name.clone());
                let error = super::audit::bounded(message);
                tracing::info!(request, %caller, ?code, error, "admin request refused");
            }
        })
    }

    async fn catch_up(&self) -> Result<(), AdminError> {
        let contact = &self.node.streams.contact;
        let caught_up = timeout(contact.scaled_timeout(LEADER_TIMEOUT), contact.caught_up());
        tokio::select! {
            biased;
            done = caught_up => done.map_err(|_| confinement::no_leader()),
            () = self.closing() => Err(confinement::no_leader()),
        }
    }

    /// Returns when the node has stopped serving, in time to answer before connections are closed.
    async fn closing(&self) {
        let mut stream_gate = self.node.streams.stream_gate.subscribe();
        let _ = stream_gate.wait_for(|it| *it == StreamGate::Shut).await;
        sleep(LAST_CHANCE_TIMEOUT).await;
    }
}

/// The requests that carry messages. They are frequent and have limits of their own, so they are
/// only counted, and wait for no permit.
const TRAFFIC: [&str; 3] = ["send_message", "publish_item", "read_events"];
/// Long enough for an election.
const LEADER_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a request can still succeed after the node has stopped serving.
const LAST_CHANCE_TIMEOUT: Duration = Duration::from_secs(1);
const OPENAPI: &str = include_str!("../../../docs/application-openapi.json");
