//! The HTTP form of the requests of applications, and of their answers.

use std::time::Duration;

use axum::body::{Body, Bytes, HttpBody as _};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::Response as HttpResponse;
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use tokio::time::timeout;
use xmpp_node_api::admin::{API_PATH, AdminError, ErrorCode, HOOK_PATH, Request, Response};

use crate::admin::http::{BODY_TIMEOUT, MAX_BODY_BYTES};
use crate::admin::routes::answer;

/// The bearer token of a request (RFC 6750, 2.1); empty if it has none.
pub(super) fn bearer(headers: &HeaderMap) -> &str {
    let value = headers.get(header::AUTHORIZATION);
    match value.and_then(|it| it.to_str().ok()?.split_once(' ')) {
        Some((scheme, token)) if scheme.eq_ignore_ascii_case("bearer") => token.trim(),
        _ => "",
    }
}

/// The name of a request in metrics. Callers cannot invent one.
pub(super) fn label(path: &str) -> &'static str {
    if path.starts_with(HOOK_PATH) {
        return "hook";
    }

    let name = path
        .strip_prefix(API_PATH)
        .filter(|it| !Request::scopes(it).is_empty());
    let known = Request::NAMES.into_iter().find(|it| Some(*it) == name);
    known.unwrap_or("other")
}

pub(super) async fn read_body(mut body: Body) -> Result<Bytes, AdminError> {
    if body.size_hint().lower() > MAX_BODY_BYTES as u64 {
        return Err(too_large(body));
    }

    let read = timeout(
        BODY_TIMEOUT,
        Limited::new(&mut body, MAX_BODY_BYTES).collect(),
    )
    .await;
    match read {
        Ok(Ok(whole)) => Ok(whole.to_bytes()),
        Ok(Err(error)) if error.is::<LengthLimitError>() => Err(too_large(body)),
        Ok(Err(_)) | Err(_) => Err(incomplete_body()),
    }
}

pub(super) fn incomplete_body() -> AdminError {
    let seconds = BODY_TIMEOUT.as_secs();
    let text = format!("the body has not arrived completely within {seconds} s");
    AdminError::invalid(text).with_fix("check the header Content-Length")
}

fn too_large(body: Body) -> AdminError {
    discard(body);
    let text = format!("the body is larger than {MAX_BODY_BYTES} bytes");
    AdminError::new(ErrorCode::TooLarge, text).with_fix("split the content into several requests")
}

/// Reads on while the answer is sent. Closing a socket with unread data resets the connection, and
/// a client that is still sending would report that instead of the answer.
fn discard(body: Body) {
    let mut body = Limited::new(body, MAX_DISCARD_BYTES);
    tokio::spawn(timeout(DISCARD_TIMEOUT, async move {
        while body.frame().await.is_some_and(|it| it.is_ok()) {}
    }));
}

pub(super) fn respond(outcome: Result<Response, AdminError>) -> HttpResponse {
    let mut response = answer(outcome);
    let (name, value) = match response.status() {
        StatusCode::UNAUTHORIZED => (header::WWW_AUTHENTICATE, "Bearer"),
        StatusCode::PAYLOAD_TOO_LARGE => (header::CONNECTION, "close"),
        StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => {
            (header::RETRY_AFTER, "1")
        }
        _ => return response,
    };

    response
        .headers_mut()
        .entry(name)
        .or_insert(HeaderValue::from_static(value));
    response
}

pub(super) fn wrong_method(body: Body) -> HttpResponse {
    discard(body);

    let error = AdminError::invalid("the method must be POST");
    let mut response = respond(Err(error.with_fix(usage())));
    *response.status_mut() = StatusCode::METHOD_NOT_ALLOWED;
    response
        .headers_mut()
        .insert(header::ALLOW, HeaderValue::from_static("POST"));
    response
}

pub(super) fn unknown_request() -> AdminError {
    AdminError::new(
        ErrorCode::UnknownRequest,
        "there is no request at this path",
    )
    .with_fix(usage())
}

fn usage() -> String {
    let names = Request::NAMES
        .into_iter()
        .filter(|it| !Request::scopes(it).is_empty());
    let names = names.collect::<Vec<_>>().join(", ");
    format!("POST a JSON object to {API_PATH}<request>, which is one of: {names}")
}

const MAX_DISCARD_BYTES: usize = 16 << 20;
const DISCARD_TIMEOUT: Duration = Duration::from_secs(5);
