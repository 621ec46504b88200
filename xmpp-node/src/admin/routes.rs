//! The HTTP routes of the admin API: reads requests, checks the caller's role, passes them to
//! [`Control`], and writes the answers.

use std::pin::pin;
use std::sync::Arc;

use axum::body::{Body, to_bytes};
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response as HttpResponse};
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use xmpp_admin::urls::with_origins;
use xmpp_admin_pages::Role;
use xmpp_base::system;
use xmpp_net::identity;
use xmpp_node_api::admin::{AdminError, ErrorCode, Request, RequiredRole, Response};

use super::http::{BODY_TIMEOUT, Caller, REQUEST_TIMEOUT};
use super::{Control, audit, backup};
use crate::node::unfinished::Origin;

/// The routes of the admin API, whose requests `control` fulfils.
pub(super) fn router(control: Arc<dyn Control>) -> Router {
    Router::new()
        .route("/v1/status", get(read_status).post(request_status))
        .route("/v1/backup", post(backup::backup))
        .route("/v1/restore", post(backup::restore))
        .route("/v1/{name}", post(request))
        .fallback(unknown)
        .method_not_allowed_fallback(unknown)
        .with_state(control)
}

async fn read_status(
    State(control): State<Arc<dyn Control>>,
    Extension(caller): Extension<Caller>,
) -> HttpResponse {
    answer(fulfil(control, &caller, Request::Status {}).await)
}

async fn request_status(
    state: State<Arc<dyn Control>>,
    caller: Extension<Caller>,
    body: Body,
) -> HttpResponse {
    request(
        state,
        caller,
        Path("status".to_owned()),
        HeaderMap::new(),
        body,
    )
    .await
}

async fn request(
    State(control): State<Arc<dyn Control>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
    headers: HeaderMap,
    body: Body,
) -> HttpResponse {
    let outcome = async {
        let request = read(&name, body).await?;
        if headers
            .get(header::CACHE_CONTROL)
            .is_some_and(|it| it == "no-cache")
        {
            control.catch_up().await?;
        }
        fulfil(control, &caller, with_key(request, &headers)).await
    };
    let outcome = outcome.await;
    if !matches!(outcome, Ok(Response::Users(_) | Response::Rooms(_))) {
        return answer(outcome);
    }
    // These lists are not in pages, and their JSON would keep the serving thread from its streams.
    let written = system::spawn_blocking(|| answer(outcome)).await;
    written.unwrap_or_else(|_| StatusCode::INTERNAL_SERVER_ERROR.into_response())
}

async fn unknown() -> HttpResponse {
    let error = AdminError::new(
        ErrorCode::UnknownRequest,
        "unknown path, or unsupported method for this path",
    );
    answer(Err(error.with_fix(
        "POST /v1/<request> with a JSON object, or GET /v1/status",
    )))
}

/// Fulfils a request if the role of its caller allows it.
///
/// # Errors
/// The caller may not make the request, or the request fails.
pub async fn fulfil(
    control: Arc<dyn Control>,
    caller: &Caller,
    request: Request,
) -> Result<Response, AdminError> {
    let fix = match is_for_operator(&request) {
        true => "only the operator may make this request",
        false => "use a certificate with the role admin or operator",
    };
    let is_trusted = may_change(caller, &request);
    let permission = match request.only_reads() || is_trusted {
        true => Ok(()),
        false => Err(forbidden(caller, request.name(), fix)),
    };

    let run = |request| async move {
        permission?;
        control.call(request).await
    };
    let mut response = audited(caller, request, run).await?;
    if !is_trusted {
        hide_hook_urls(&mut response);
    }
    Ok(response)
}

/// Whoever knows the URL of a hook can often call it.
fn hide_hook_urls(response: &mut Response) {
    let Response::Applications(all) = response else {
        return;
    };
    for application in all.iter_mut().map(|it| &mut it.application) {
        let webhook = application.webhook.iter_mut().map(|it| &mut it.url);
        let approval = application.approve.iter_mut().map(|it| &mut it.url);
        for url in webhook.chain(approval) {
            *url = with_origins(url);
        }
    }
}

tokio::task_local! {
    /// The origin of the present request, and the token that ends its caller's wait.
    pub(super) static AUDITED: (Origin, CancellationToken);
}

/// Runs a request to its end in a task of its own, and waits for it until it is overdue.
pub(super) async fn audited<F: Future<Output = Result<Response, AdminError>> + Send + 'static>(
    caller: &Caller,
    request: Request,
    run: impl FnOnce(Request) -> F + Send + 'static,
) -> Result<Response, AdminError> {
    let origin = Origin {
        caller: caller.to_string(),
        uid: caller.uid(),
    };
    let late = late(&request);
    let overdue = CancellationToken::new();

    let work = tokio::spawn(logged(origin, overdue.clone(), request, run));
    match overdue.run_until_cancelled(work).await {
        Some(Ok(outcome)) => outcome,
        Some(Err(error)) => Err(AdminError::new(ErrorCode::Internal, error.to_string())),
        None => Err(late),
    }
}

/// Runs a request, and logs each change and each refusal. An overdue request gets two entries.
pub(super) async fn logged<F: Future<Output = Result<Response, AdminError>>>(
    origin: Origin,
    overdue: CancellationToken,
    request: Request,
    run: impl FnOnce(Request) -> F,
) -> Result<Response, AdminError> {
    let Origin { caller, uid } = origin.clone();
    let name = request.name();
    // A preview would look like the change that follows it.
    let only_reads = request.only_reads() || matches!(request, Request::Preview { .. });
    let object = audit::object(&request);
    let change = audit::change(&request);
    let values = match only_reads {
        true => Vec::new(),
        false => audit::values(&request),
    };
    let log = |error: Option<&AdminError>| {
        // Other failures can leave a part of the change in force.
        let is_rejected =
            |it: &AdminError| matches!(it.code, ErrorCode::Invalid | ErrorCode::Forbidden);
        let mut lines = values.iter().filter(|_| !error.is_some_and(is_rejected));
        let values = lines.next();
        match error.map(|it| (it.code, audit::bounded(&it.message))) {
            None if only_reads => {}
            None => {
                tracing::info!(request = name, %caller, object, change, uid, values, "admin request done")
            }
            Some((ErrorCode::Timeout, error)) => {
                tracing::info!(request = name, %caller, object, change, error, uid, values, "admin request outcome unknown")
            }
            Some((code, error)) => {
                tracing::info!(request = name, %caller, object, ?code, error, uid, values, "admin request refused")
            }
        }
        for values in lines {
            tracing::info!(request = name, %caller, uid, values, "admin request continued");
        }
    };

    let late = late(&request);
    let mut work = pin!(AUDITED.scope((origin, overdue.clone()), run(request)));
    let outcome = match timeout(REQUEST_TIMEOUT, overdue.run_until_cancelled(&mut work)).await {
        Ok(Some(outcome)) => outcome,
        Ok(None) | Err(_) => {
            log(Some(&late));
            overdue.cancel();
            work.await
        }
    };
    log(outcome.as_ref().err());
    outcome
}

/// The answer to a request that has not ended in time.
pub(super) fn late(request: &Request) -> AdminError {
    let cause = "the cluster has not completed the request in time";
    match request {
        Request::SendMessage(_) | Request::PublishItem(_) => AdminError::unknown_outcome(cause)
            .with_fix("repeat the request with the same `key`, which prevents a duplicate"),
        _ if request.writes() => AdminError::unknown_outcome(cause),
        _ => AdminError::new(ErrorCode::Unavailable, cause).with_fix("try again later"),
    }
}

/// Administering the members gives no right to the key of the domain CA.
const fn is_for_operator(request: &Request) -> bool {
    matches!(request, Request::RevealRestoredSecrets {})
}

fn may_change(caller: &Caller, request: &Request) -> bool {
    if is_for_operator(request) {
        return matches!(caller, Caller::Peer(peer) if peer.role == identity::Role::Operator);
    }

    match caller {
        Caller::Peer(peer) if request.role() == RequiredRole::Backup => peer.role.may_back_up(),
        Caller::Peer(peer) => peer.role.may_change(),
        Caller::Web(_, role) => *role == Role::Admin,
        Caller::Socket(_) => true,
        Caller::Application(_) | Caller::Anyone => false,
    }
}

pub(super) fn forbidden(caller: &Caller, request: &str, fix: &str) -> AdminError {
    AdminError::new(
        ErrorCode::Forbidden,
        format!("{caller} does not have permission for {request}"),
    )
    .with_fix(fix)
}

/// Reads a request of that name from a body: a JSON object, or nothing for one without fields.
async fn read(name: &str, body: Body) -> Result<Request, AdminError> {
    let invalid = |message: String| AdminError::invalid(message);
    if !Request::NAMES.contains(&name) {
        let error = AdminError::new(
            ErrorCode::UnknownRequest,
            format!("unknown request {name:?}"),
        );
        return Err(error.with_fix(format!("one of: {}", Request::NAMES.join(", "))));
    }
    let max = Request::max_body_bytes(name);
    let body = timeout(BODY_TIMEOUT, to_bytes(body, max))
        .await
        .map_err(|_| AdminError::new(ErrorCode::Unavailable, "timed out reading the request body"))?
        .map_err(|_| {
            invalid(format!(
                "the body cannot be read, or is larger than {max} bytes"
            ))
        })?;
    Request::parse(name, &body)
}

/// Gives a message or an item without a `key` that of the header `Idempotency-Key`.
pub(super) fn with_key(mut request: Request, headers: &HeaderMap) -> Request {
    let field = match &mut request {
        Request::SendMessage(message) => &mut message.key,
        Request::PublishItem(item) => &mut item.key,
        _ => return request,
    };

    if let Some(value) = headers.get("idempotency-key").filter(|it| !it.is_empty()) {
        // A lossy conversion would make different keys equal.
        let bytes = value.as_bytes();
        let escaped = |_| bytes.escape_ascii().to_string();
        let key = str::from_utf8(bytes).map_or_else(escaped, str::to_owned);
        field.get_or_insert(key);
    }
    request
}

pub(super) fn answer(outcome: Result<Response, AdminError>) -> HttpResponse {
    // Answers may hold secrets.
    let no_store = [(header::CACHE_CONTROL, "no-store")];
    match outcome.and_then(|it| it.to_json()) {
        Ok(body) => {
            let json = [(header::CONTENT_TYPE, "application/json")];
            (no_store, json, Box::<str>::from(body)).into_response()
        }
        Err(error) => {
            let status = StatusCode::from_u16(error.code.http_status());
            let status = status.unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
            let wait = error.retry_after_seconds;
            let wait = wait.map(|it| [(header::RETRY_AFTER, it.to_string())]);
            (status, no_store, wait, Json(error)).into_response()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_operator_gets_restored_secrets() {
        use identity::Role::{Admin, Backup, Node, Operator};

        let request = Request::RevealRestoredSecrets {};
        assert!(!request.only_reads(), "it is checked and audited");

        for role in [Operator, Admin, Backup, Node] {
            let name = String::new();
            let caller = Caller::Peer(identity::PeerIdentity { role, name });
            assert_eq!(may_change(&caller, &request), role == Operator);
        }
        let visitor = Caller::Web(String::new(), Role::Admin);
        assert!(!may_change(&visitor, &request));
    }
}
