//! The landing page of an invitation. It has the link and the QR code for apps, and a form for those who use an app without XEP-0445.
//!
//! Only a POST spends the token, so a preview of the link in a messenger does not. The token in the path is the only credential, so the
//! form needs no protection against cross-site requests.
//!
//! Bounds: a form has at most [`FORM_BYTES`]. The connection counts as unauthenticated, and ends with the response.

use axum::body::Body;
use axum::extract::FromRequest as _;
use http_body_util::Limited;
use hyper::body::Incoming;
use hyper::header::{self, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use maud::{DOCTYPE, Markup, html};
use serde::Deserialize;
use xmpp_core::jid::Jid;
use xmpp_core::modules::invitations::{Invitation, Kind, PAGE_PATH, TokenHash};
use xmpp_core::scram::Password;
use xmpp_core::stream::client::registration::Refusal;
use xmpp_node_api::time::Timestamp;
use xmpp_web::page::{STYLE, qr_code, when};

use crate::connection::StreamContext;
use crate::runtime::admission::Source;
use crate::runtime::workers::{Rank, Requester};

/// Enough for a name and two passwords of the maximum length, percent-encoded.
const FORM_BYTES: usize = 16 << 10;
/// The minimum length of a password, in characters.
const PASSWORD_CHARACTERS: usize = 8;
/// The link to it is relative, since a proxy may serve the pages below a further path.
const STYLE_FILE: &str = "style.css";
const HEADERS: [(header::HeaderName, &str); 5] = [
    (
        header::CONTENT_SECURITY_POLICY,
        "default-src 'none'; style-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'",
    ),
    (header::REFERRER_POLICY, "no-referrer"),
    (header::CACHE_CONTROL, "no-store"),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::CONNECTION, "close"),
];

#[derive(Default, Deserialize)]
#[serde(default)]
struct Form {
    name: String,
    password: String,
    again: String,
}

/// Answers a request for a path below [`PAGE_PATH`].
pub(super) async fn answer(
    context: &StreamContext,
    source: Source,
    request: Request<Incoming>,
) -> Response<String> {
    let token = request.uri().path().strip_prefix(PAGE_PATH);
    let token = token.unwrap_or_default().to_owned();
    if token == STYLE_FILE {
        return respond(StatusCode::OK, "text/css; charset=utf-8", STYLE.to_owned());
    }
    let submitted = match request.method() == Method::POST {
        true => Some(read(request).await),
        false => None,
    };
    let hash = TokenHash::of(&token);
    let invitation = match context.find_invitation(source, hash).await {
        Ok(invitation) => invitation,
        Err(refusal) => return refused(refusal),
    };
    let has_form = match context.check_registration(&invitation) {
        Ok(()) => true,
        Err(_) if invitation.inviter().is_some() => false,
        Err(refusal) => return refused(refusal),
    };
    let show = |status, name: &str, fault: Option<&str>| {
        let form = has_form.then(|| form(&invitation, name, fault));
        landing(status, &invitation, &token, form)
    };
    let Form {
        name,
        password,
        again,
    } = match submitted {
        None => return show(StatusCode::OK, "", None),
        Some(Ok(form)) => form,
        Some(Err(status @ StatusCode::PAYLOAD_TOO_LARGE)) => {
            let fault = "The form is too large. Choose a shorter user name or password.";
            return show(status, "", Some(fault));
        }
        Some(Err(_)) => {
            let fault = "The form could not be read. Fill it in again.";
            return show(StatusCode::BAD_REQUEST, "", Some(fault));
        }
    };

    let (password, again) = (Password::new(password), Password::new(again));
    if password.expose() != again.expose() {
        let fault = Some("The passwords do not match.");
        return show(StatusCode::BAD_REQUEST, &name, fault);
    }
    if has_form && password.expose().chars().count() < PASSWORD_CHARACTERS {
        let fault = format!("The password must have at least {PASSWORD_CHARACTERS} characters.");
        return show(StatusCode::BAD_REQUEST, &name, Some(&fault));
    }

    let peer = (source, &Requester::new(Rank::Client, Some(source)));
    match context
        .redeem_invitation(peer, (hash, &invitation), name.trim(), &password)
        .await
    {
        Ok(user) => done(&invitation, &user),
        Err(refusal) if has_form && refusal != Refusal::InvalidToken => {
            show(status(refusal), &name, Some(&refusal.to_string()))
        }
        Err(refusal) => refused(refusal),
    }
}

/// The submitted form, or why it cannot be read.
async fn read(request: Request<Incoming>) -> Result<Form, StatusCode> {
    let request = request.map(|body| Body::new(Limited::new(body, FORM_BYTES)));
    let form = axum::Form::from_request(request, &()).await;
    form.map(|it| it.0).map_err(|it| it.status())
}

fn landing(
    status: StatusCode,
    invitation: &Invitation,
    token: &str,
    form: Option<Markup>,
) -> Response<String> {
    let (uri, address) = (invitation.uri(token), &invitation.address);
    let title = match invitation.kind {
        Kind::Account => format!("Join the chat at {}", address.domain()),
        Kind::Reset => format!("Choose a new password for {address}"),
        Kind::Contact | Kind::ContactOrAccount => format!("Chat with {address}"),
    };
    let expires = when(Timestamp::from_unix_ms(invitation.expires));
    let content = html! {
        p.lead { "This link works once, until " (expires) " UTC." }
        @if invitation.kind == Kind::Reset {
            p.note { "All your devices will be logged out. Your contacts and messages are kept." }
        }
        @if invitation.kind == Kind::Contact {
            p.note { "You need an existing account. This invitation cannot create one." }
        }
        // Some apps refuse the link of a reset while they still have the account.
        @if invitation.kind == Kind::Reset { @if let Some(form) = &form { (form) } }
        section.card aria-labelledby="app" {
            h2 id="app" { "In an app" }
            p {
                "First install an XMPP app, such as " a href="https://conversations.im" { "Conversations" }
                " for Android, or " a href="https://monal-im.org" { "Monal" } " for iOS and macOS."
            }
            p { a.button.primary href=(uri) { "Open in the app" } }
            p { "If the app is on another device, scan this code with it." }
            (qr_code(&uri))
        }
        @if invitation.kind != Kind::Reset { @if let Some(form) = &form { (form) } }
    };
    let mut response = page(status, &title, content);
    // Conversations reads this header when it scans the URL of the page.
    if let Ok(link) = HeaderValue::from_str(&format!("<{uri}>; rel=\"alternate\"")) {
        response.headers_mut().insert(header::LINK, link);
    }
    response
}

fn form(invitation: &Invitation, name: &str, fault: Option<&str>) -> Markup {
    let fixed = invitation.user().map(|it| it.local());
    html! {
        section.card aria-labelledby="browser" {
            h2 id="browser" { "In the browser" }
            p { "Set your password here, and then log in with any XMPP app." }
            @if let Some(fault) = fault { p.fault role="alert" { (fault) } }
            form method="post" {
                div.field {
                    label for="name" { "User name" }
                    input id="name" name="name" type="text" value=(fixed.unwrap_or(name)) readonly[fixed.is_some()] required
                        autofocus[fault.is_some()] autocomplete="username" autocapitalize="none" spellcheck="false" aria-describedby="hint";
                    p.hint id="hint" { "The part of your address before @" (invitation.address.domain()) }
                }
                @for (field, label) in [("password", "Password"), ("again", "Confirm password")] {
                    div.field {
                        label for=(field) { (label) }
                        input id=(field) name=(field) type="password" required minlength=(PASSWORD_CHARACTERS) autocomplete="new-password";
                    }
                }
                div.actions {
                    button type="submit" { @if invitation.kind == Kind::Reset { "Set the password" } @else { "Create the account" } }
                }
            }
        }
    }
}

fn done(invitation: &Invitation, user: &Jid) -> Response<String> {
    let title = match invitation.kind {
        Kind::Reset => "Your password was changed",
        _ => "Your account is ready",
    };
    let content = html! {
        p.done role="status" { "Log in to your XMPP app as " strong { bdi { (user.as_str()) } } " with the password that you chose." }
    };
    page(StatusCode::OK, title, content)
}

fn refused(refusal: Refusal) -> Response<String> {
    let content = html! { p.fault role="alert" { (refusal) } };
    page(status(refusal), "This link cannot be used", content)
}

const fn status(refusal: Refusal) -> StatusCode {
    match refusal {
        Refusal::NoToken | Refusal::InvalidToken => StatusCode::NOT_FOUND,
        Refusal::ContactOnly | Refusal::NoPasswords => StatusCode::FORBIDDEN,
        Refusal::InvalidName
        | Refusal::UnusableName
        | Refusal::OtherName
        | Refusal::InvalidPassword => StatusCode::BAD_REQUEST,
        Refusal::NameTaken => StatusCode::CONFLICT,
        Refusal::Throttled(_) => StatusCode::TOO_MANY_REQUESTS,
        Refusal::TooManyUsers | Refusal::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
    }
}

fn page(status: StatusCode, title: &str, content: Markup) -> Response<String> {
    let document = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                meta name="robots" content="noindex";
                title { (title) }
                link rel="stylesheet" href=(STYLE_FILE);
            }
            body { main.form { h1 { (title) } (content) } }
        }
    };
    respond(status, "text/html; charset=utf-8", document.into_string())
}

fn respond(status: StatusCode, kind: &'static str, body: String) -> Response<String> {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    let headers = HEADERS.into_iter().chain([(header::CONTENT_TYPE, kind)]);
    let headers = headers.map(|(name, value)| (name, HeaderValue::from_static(value)));
    response.headers_mut().extend(headers);
    response
}
