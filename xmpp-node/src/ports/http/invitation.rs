//! The pages of an invitation. They lead to the web client, logged in, or to an app.
//!
//! | Path below `/invite/` | Answer |
//! |---|---|
//! | a token, with any punctuation after it | the landing page, and the result of its form |
//! | `apps` | the apps, for those who have an account |
//! | `ca/<domain>.crt` | the private CA of a domain, if it is limited to the cluster's names |
//! | `style.css`, `form.js` | the files of these pages |
//!
//! Only a POST spends the token, so a preview of the link in a messenger does not. The token in the
//! path is the only credential, so the form needs no protection against cross-site requests.
//!
//! Bounds: a form has at most [`FORM_BYTES`]. The connection counts as unauthenticated, and ends
//! with the response.

mod authority;
mod form;
mod pages;
mod platform;

use axum::body::Body;
use axum::extract::FromRequest as _;
use http_body_util::Limited;
use hyper::body::Incoming;
use hyper::{Method, Request, Response, StatusCode};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use xmpp_base::runtime::admission::Source;
use xmpp_base::runtime::workers::{Rank, Requester};
use xmpp_core::modules::invitations::{PAGE_PATH, TokenHash, leading_token};
use xmpp_core::scram::Password;
use xmpp_core::stream::client::registration::Refusal;
use xmpp_web::page::STYLE;

use self::form::{Form, FormError};
use self::pages::Pages;
use crate::connection::StreamContext;
use crate::ports::page;

/// Enough for a name and two passwords of the maximum length, percent-encoded.
const FORM_BYTES: usize = 16 << 10;

/// Answers a request for a path below [`PAGE_PATH`].
pub(super) async fn answer(
    context: &StreamContext,
    source: Source,
    request: Request<Incoming>,
) -> Response<String> {
    let rest = request.uri().path().strip_prefix(PAGE_PATH);
    let rest = rest.unwrap_or_default().to_owned();
    if let Some(file) = rest.strip_prefix("ca/") {
        return authority::download(context, file);
    }

    let file = |kind, text: &str| page::respond(StatusCode::OK, kind, text.to_owned());
    match rest.as_str() {
        "style.css" => file(page::STYLE, STYLE),
        "form.js" => file(page::SCRIPT, include_str!("invitation/form.js")),
        "apps" => Pages::new(context, &request).apps(),
        link => follow(context, source, leading_token(link), request).await,
    }
}

/// Shows an invitation, or redeems it.
async fn follow(
    context: &StreamContext,
    source: Source,
    token: &str,
    request: Request<Incoming>,
) -> Response<String> {
    let submits = request.method() == Method::POST;
    let (head, body) = request.into_parts();
    let submitted = match submits {
        true => Some(read(Request::from_parts(head.clone(), body)).await),
        false => None,
    };

    // Finding the invitation also brings the settings that the pages show up to date.
    let hash = TokenHash::of(token);
    let found = context.find_invitation(source, hash).await;
    let pages = Pages::new(context, &Request::from_parts(head, ()));
    let invitation = match found {
        Ok(invitation) => invitation,
        Err(refusal) => return pages.refused(refusal),
    };

    let pages = pages.in_domain(invitation.address.domain());
    if let Err(refusal) = context.check_registration(&invitation) {
        return match invitation.inviter().is_some() && !submits {
            true => pages.landing(StatusCode::OK, &invitation, token, None),
            false => pages.refused(refusal),
        };
    }

    let show = |name: &str, error: Option<FormError>| {
        let status = error.as_ref().map_or(StatusCode::OK, |it| it.status);
        let form = form::render(&invitation, pages.has_client, name, error.as_ref());
        pages.landing(status, &invitation, token, Some(form))
    };
    let Form {
        name,
        password,
        again,
        next,
    } = match submitted {
        None => return show("", None),
        Some(Err(status)) => return show("", Some(FormError::unreadable(status))),
        Some(Ok(form)) => form,
    };

    let password = Password::new(password);
    let again = Password::new(again);
    if password.expose() != again.expose() {
        return show(&name, Some(FormError::mismatch()));
    }

    let peer = (source, &Requester::new(Rank::Client, Some(source)));
    let redeemed = context.redeem_invitation(peer, (hash, &invitation), name.trim(), &password);
    match redeemed.await {
        Ok(user) if pages.has_client && next == form::TO_CLIENT => {
            let user = utf8_percent_encode(user.as_str(), NON_ALPHANUMERIC);
            page::redirect(&format!("{}#user={user}", pages.client_link()))
        }
        Ok(user) => pages.done(&invitation, &user),
        Err(refusal @ Refusal::InvalidToken) => pages.refused(refusal),
        Err(refusal) => show(&name, Some(refusal.into())),
    }
}

/// The submitted form, or why it cannot be read.
async fn read(request: Request<Incoming>) -> Result<Form, StatusCode> {
    let request = request.map(|body| Body::new(Limited::new(body, FORM_BYTES)));
    let form = axum::Form::from_request(request, &()).await;
    form.map(|it| it.0).map_err(|it| it.status())
}
