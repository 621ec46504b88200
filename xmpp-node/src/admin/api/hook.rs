//! The incoming hook of an application: one URL that takes messages in Slack's format.

use std::time::Duration;

use axum::body::Body;
use axum::http::{Method, Request as HttpRequest, StatusCode};
use axum::response::{IntoResponse as _, Response as HttpResponse};
use http_body_util::BodyExt as _;
use tokio::time::{Instant, timeout};
use xmpp_base::runtime::managed;
use xmpp_base::system::spawn_blocking;
use xmpp_core::modules::applications::{self, Application};
use xmpp_core::router::{Level, Router};
use xmpp_node_api::admin::{AdminError, ErrorCode, NewMessage, Request};

use super::admission::{self, Admitted};
use super::wire::{incomplete_body, read_body, respond, wrong_method};
use super::{Api, slack};
use crate::admin::http::BODY_TIMEOUT;
use crate::connection::StreamGate;
use crate::ports::api::Client;

impl Api {
    pub(super) async fn hook(
        &self,
        token: &str,
        request: HttpRequest<Body>,
        client: &Client,
    ) -> HttpResponse {
        if request.method() != Method::POST {
            return match self.is_enabled() {
                true => wrong_method(request.into_body()),
                false => respond(Err(admission::disabled())),
            };
        }

        // Senders for Mattermost put `hooks/` before the token.
        let token = token.trim_start_matches("hooks/").trim_end_matches('/');
        let Err(error) = self.post(token, request, client).await else {
            return "ok".into_response();
        };
        if let Some(application) = client.application() {
            self.report_refusal(application, &error).await;
        }

        // Alertmanager retries after 503, but drops its notification after 409 or 429.
        let is_limit = error.limit;
        let mut response = respond(Err(error));
        if is_limit || response.status() == StatusCode::TOO_MANY_REQUESTS {
            *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
        }
        response
    }

    async fn post(
        &self,
        token: &str,
        request: HttpRequest<Body>,
        client: &Client,
    ) -> Result<(), AdminError> {
        // Only the holder of a token gets the memory for a large body.
        let (head, body) = request.into_parts();
        let admitted = match self.authenticate(token, client).await {
            Ok(admitted) => admitted,
            Err(error) => {
                // A refusal with an unread body would break the connection.
                let _ = read_body(body).await;
                return Err(error);
            }
        };
        let body = read_beginning(body).await;

        let check = |_: &Router, it: &Application| recipient(it).map(drop);
        let application = self.authorize(&admitted, "hook", check).await?;
        let text = self.text_of(body?, &admitted).await?;

        let mut message = NewMessage::new(recipient(&application)?, text);
        let key = head.headers.get("idempotency-key");
        message.key = key.map(|it| it.as_bytes().escape_ascii().to_string());
        self.call(admitted, Request::SendMessage(Box::new(message)))
            .await
            .map(drop)
    }

    async fn text_of(&self, body: Vec<u8>, admitted: &Admitted) -> Result<String, AdminError> {
        let stanza = self.node.streams.limits.framer.max_stanza_bytes;
        let max = stanza.saturating_sub(ENVELOPE_BYTES).min(MAX_TEXT_BYTES);

        // A large body would delay the node's streams.
        let permit = admitted.acquire().await;
        let reading = spawn_blocking(move || {
            let text = slack::text_of(&body, body.len() >= MAX_BODY_BYTES, max);
            drop(permit);
            text
        });
        let text = reading
            .await
            .map_err(|error| AdminError::new(ErrorCode::Internal, error.to_string()))?;

        text.map_err(|fault| {
            AdminError::invalid(fault.to_string()).with_fix(
                r#"send JSON such as {"text": "Hello"}, as the body or in the form field `payload`"#,
            )
        })
    }

    /// Logs a refusal, and stores it if the cluster can.
    async fn report_refusal(&self, application: &str, error: &AdminError) {
        if !self.limits.may_report(application, Instant::now()) {
            return;
        }
        let cause = match &error.fix {
            Some(fix) => format!("{}; {fix}", error.message),
            None => error.message.clone(),
        };
        tracing::warn!(application, cause, "the incoming hook refused a post");

        // After a timeout the post may still arrive. Without a quorum, commands would pile up.
        let streams = &self.node.streams;
        let is_shut = *streams.stream_gate.borrow() == StreamGate::Shut;
        let level = streams.applied.router().level();
        if error.code == ErrorCode::Timeout || is_shut || level < Level::HOOK_REFUSALS {
            return;
        }

        let name = application.to_owned();
        let command = applications::Command::Refused { name, cause }.into();
        let time_limit = streams.contact.scaled_timeout(REPORT_TIMEOUT);
        let _ = timeout(time_limit, self.node.consensus.configure(&command)).await;
    }
}

/// Reads a body to its end, and keeps the first [`MAX_BODY_BYTES`].
async fn read_beginning(mut body: Body) -> Result<Vec<u8>, AdminError> {
    let mut kept = Vec::new();
    let reading = async {
        while let Some(frame) = body.frame().await {
            let data = frame.ok()?.into_data().unwrap_or_default();
            let space = MAX_BODY_BYTES - kept.len();
            kept.extend_from_slice(&data[..data.len().min(space)]);
        }
        Some(())
    };

    match timeout(BODY_TIMEOUT, reading).await {
        Ok(Some(())) => Ok(kept),
        Err(_) if kept.len() == MAX_BODY_BYTES => Ok(kept),
        Ok(None) | Err(_) => Err(incomplete_body()),
    }
}

/// A token with scopes is refused, so that nobody gets used to putting one into a URL.
fn recipient(application: &Application) -> Result<&str, AdminError> {
    if let Some(to) = &application.post_to {
        return Ok(to.as_str());
    }

    let text = format!("application {} has no incoming hook", application.name);
    Err(
        AdminError::new(ErrorCode::Forbidden, text).with_fix(managed::either(
            "add an application for the hook with `xmpp app add <name> --post-to <room>`",
            "add an entry with postTo to spec.applications of the XmppCluster",
        )),
    )
}

const MAX_BODY_BYTES: usize = 1 << 20;
/// Slack shows 40 000 characters, which take three bytes each in many scripts.
const MAX_TEXT_BYTES: usize = 120_000;
/// The part of a stanza that is not its text.
const ENVELOPE_BYTES: usize = 512;
/// How long the answer waits for a refusal to be stored.
const REPORT_TIMEOUT: Duration = Duration::from_secs(1);
