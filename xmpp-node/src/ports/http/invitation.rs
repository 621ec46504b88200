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
//! path is the only credential, so the form needs no protection against cross-site requests. A
//! form that is sent again gets the first result, from any member.
//!
//! Bounds: a form has at most [`MAX_FORM_BYTES`]. The connection counts as unauthenticated, and
//! ends with the response.

mod authority;
mod form;
mod pages;
mod platform;

use axum::body::Body;
use axum::extract::FromRequest as _;
use http_body_util::Limited;
use hyper::body::Incoming;
use hyper::{Method, Request, Response, StatusCode};
use xmpp_admin_pages::page::STYLE;
use xmpp_base::runtime::admission::Source;
use xmpp_base::runtime::workers::{Rank, Requester};
use xmpp_core::modules::invitations::{Kind, PAGE_PATH, TokenHash, leading_token};
use xmpp_core::scram::Password;
use xmpp_core::stream::client::registration::Refusal;

use self::form::{Form, FormError};
use self::pages::Pages;
use crate::connection::StreamContext;
use crate::ports::page;

/// Enough for a name and two passwords of the maximum length, percent-encoded.
const MAX_FORM_BYTES: usize = 16 << 10;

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
    let requester = Requester::new(Rank::Client, Some(source));
    let redeemed_before = async |form: &Form| {
        let password = Password::new(form.password.clone());
        let address = (form.name.trim(), form.domain.as_str());
        context
            .redeemed_by(&requester, hash, address, &password)
            .await
    };
    let invitation = match (found, &submitted) {
        (Ok(invitation), _) => invitation,
        (Err(Refusal::InvalidToken), Some(Ok(form)))
            if let Some(user) = redeemed_before(form).await =>
        {
            return pages.in_domain(user.domain()).done(form, &user);
        }
        (Err(refusal), _) => return pages.refused(refusal),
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
    let mut form = match submitted {
        None => return show("", None),
        Some(Err(status)) => return show("", Some(FormError::unreadable(status))),
        Some(Ok(form)) => form,
    };

    if form.password != form.again {
        return show(&form.name, Some(FormError::mismatch()));
    }
    form.domain = invitation.address.domain().to_owned();
    form.is_reset = invitation.kind == Kind::Reset;

    let password = Password::new(form.password.clone());
    let peer = (source, &requester);
    let redeemed =
        context.redeem_invitation(peer, (hash, &invitation), form.name.trim(), &password);
    match redeemed.await {
        Ok(user) => pages.done(&form, &user),
        // The first tap may have overtaken this one, or the invitation is for several people.
        Err(Refusal::InvalidToken | Refusal::NameTaken)
            if let Some(user) = redeemed_before(&form).await =>
        {
            pages.done(&form, &user)
        }
        Err(refusal @ Refusal::InvalidToken) => pages.refused(refusal),
        Err(refusal) => show(&form.name, Some(refusal.into())),
    }
}

/// The submitted form, or why it cannot be read.
async fn read(request: Request<Incoming>) -> Result<Form, StatusCode> {
    let request = request.map(|body| Body::new(Limited::new(body, MAX_FORM_BYTES)));
    let form = axum::Form::from_request(request, &()).await;
    form.map(|it| it.0).map_err(|it| it.status())
}
