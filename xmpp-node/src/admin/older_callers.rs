//! Keeps answers readable for callers that were written for release 0.4.0. They reject unknown
//! variants and some unknown fields, and they send no [`VERSION_HEADER`].

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::{StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use xmpp_base::system;
use xmpp_node_api::admin::compatibility::{Answer, VERSION_HEADER, for_release_0_4};

/// The middleware that omits from an answer what such a caller would reject.
pub(super) async fn trim_answer(request: Request, next: Next) -> Response {
    if request.headers().contains_key(VERSION_HEADER) {
        return next.run(request).await;
    }

    let name = request.uri().path().trim_start_matches("/v1/").to_owned();
    let response = next.run(request).await;
    // A backup is a stream of any length. All other answers are already in memory.
    let content_type = response.headers().get(header::CONTENT_TYPE);
    if content_type.is_none_or(|it| it != "application/json") {
        return response;
    }

    let (mut head, body) = response.into_parts();
    let Ok(json) = to_bytes(body, usize::MAX).await else {
        return StatusCode::INTERNAL_SERVER_ERROR.into_response();
    };
    head.headers.remove(header::CONTENT_LENGTH);

    // A long list would keep the serving thread from its streams.
    let trimmed = system::spawn_blocking(move || {
        let kind = match head.status.is_success() {
            true => Answer::Response(&name),
            false => Answer::Error,
        };
        let body = for_release_0_4(kind, &json).map_or_else(|| json.into(), Body::from);
        Response::from_parts(head, body)
    });
    let trimmed = trimmed.await;
    trimmed.unwrap_or_else(|_| StatusCode::INTERNAL_SERVER_ERROR.into_response())
}
