//! The incoming hook of an application: one URL that takes messages in Slack's format.

use axum::body::Body;
use axum::http::{Method, Request as HttpRequest, StatusCode};
use axum::response::{IntoResponse as _, Response as HttpResponse};
use xmpp_base::runtime::managed;
use xmpp_core::modules::applications::Application;
use xmpp_core::router::Router;
use xmpp_node_api::admin::{AdminError, ErrorCode, NewMessage, Request};

use super::wire::{read_body, respond, wrong_method};
use super::{Api, admission, slack};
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

        let Err(error) = self
            .post(token.trim_end_matches('/'), request, client)
            .await
        else {
            return "ok".into_response();
        };

        // Alertmanager retries after 503, but drops its notification after 429.
        let mut response = respond(Err(error));
        if response.status() == StatusCode::TOO_MANY_REQUESTS {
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
        // A refusal with an unread body would break the connection.
        let (head, body) = request.into_parts();
        let body = read_body(body).await;
        let admitted = self.authenticate(token, client).await?;

        let check = |_: &Router, it: &Application| recipient(it).map(drop);
        let application = self.authorize(&admitted, "hook", check).await?;
        let text = slack::text_of(&body?).map_err(|fault| {
            AdminError::new(ErrorCode::Invalid, fault.to_string()).with_fix(
                r#"send JSON such as {"text": "Hello"}, as the body or in the form field `payload`"#,
            )
        })?;

        let mut message = NewMessage::new(recipient(&application)?, text);
        let key = head.headers.get("idempotency-key");
        message.key = key.map(|it| it.as_bytes().escape_ascii().to_string());
        self.call(admitted, Request::SendMessage(Box::new(message)))
            .await
            .map(drop)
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
