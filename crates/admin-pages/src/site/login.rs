//! Log-in and log-out.

use std::net::IpAddr;
use std::sync::atomic::Ordering;
use std::time::Instant;

use axum::Extension;
use axum::body::Body;
use axum::extract::{Form, FromRequest as _, Query, Request};
use axum::http::uri::PathAndQuery;
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::response::{AppendHeaders, IntoResponse as _, Redirect, Response};
use maud::html;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use xmpp_node_api::shell::word;

use super::{Refused, Site, cookies, forged, of_this_site, read};
use crate::certificate::CameFrom;
use crate::page::frame;
use crate::passwords::MAX_PASSWORD_BYTES;
use crate::sessions::{LIFETIME, Visitor};
use crate::throttle::Source;

#[derive(Deserialize)]
struct LogIn {
    name: String,
    password: String,
}

/// The query of the log-in, which its form keeps.
#[derive(Deserialize)]
pub(super) struct Destination {
    next: Option<String>,
}

impl Destination {
    fn redirect(&self) -> Redirect {
        // Browsers take `//host` and `/\host` for another site.
        let is_local = |it: &&str| {
            let is_path = it.starts_with('/') && !it[1..].starts_with(['/', '\\']);
            is_path && it.is_ascii() && it.parse::<PathAndQuery>().is_ok_and(|path| path == *it)
        };
        Redirect::to(self.next.as_deref().filter(is_local).unwrap_or("/status"))
    }
}

/// Leads to the log-in, and from there to the page that was requested.
pub(super) fn redirect(request: &Request) -> Response {
    let page = request
        .uri()
        .path_and_query()
        .map_or("/", PathAndQuery::as_str);
    if request.method() != Method::GET || matches!(page, "/" | "/status") {
        return Redirect::to("/login").into_response();
    }
    let page = utf8_percent_encode(page, NON_ALPHANUMERIC);
    Redirect::to(&format!("/login?next={page}")).into_response()
}

pub(super) async fn page(
    Extension(site): Extension<Site>,
    Query(destination): Query<Destination>,
    headers: HeaderMap,
) -> Response {
    match site.visitor(&headers) {
        Some(_) => destination.redirect().into_response(),
        None => site.log_in_form("", None).into_response(),
    }
}

pub(super) async fn log_in(
    Extension(site): Extension<Site>,
    Extension(CameFrom(from)): Extension<CameFrom>,
    Query(destination): Query<Destination>,
    request: Request,
) -> Response {
    if !of_this_site(request.headers()) {
        return forged(&site);
    }
    let before = site.visitor(request.headers());
    let (parts, body) = request.into_parts();
    let headers = parts.headers.clone();
    let Some(body) = read(body, MAX_LOG_IN_BYTES).await else {
        return site.trouble(StatusCode::BAD_REQUEST, "The form could not be read.");
    };
    let Ok(Form(form)) =
        Form::<LogIn>::from_request(Request::from_parts(parts, Body::from(body)), &()).await
    else {
        return site.trouble(StatusCode::BAD_REQUEST, "Enter a name and a password.");
    };
    let name: String = form.name.chars().take(64).collect();
    let marks = cookies(&headers).filter(|(cookie, _)| cookie.starts_with(MARK));
    let known = site.0.passwords.marked(&name, marks.map(|(_, mark)| mark));
    match site.prove(from, known, form).await {
        Ok(token) => {
            // The old session must end here, since its cookie is replaced.
            if let Some(before) = before {
                site.0.sessions.end(&before);
            }
            let cookie = &site.0.cookie;
            let seconds = LIFETIME.as_secs();
            let set = |cookie: &str, value: &str, seconds: u64| {
                let flags = "HttpOnly; Secure; SameSite=Strict";
                let set = format!("{cookie}={value}; Path=/; Max-Age={seconds}; {flags}");
                (header::SET_COOKIE, set)
            };
            let mark = site.0.passwords.mark(&name).unwrap_or_default();
            // The name contains a part of the mark, since browsers share cookies between ports.
            let of_mark = format!("{MARK}{}", mark.get(..8).unwrap_or_default());
            let cookies = [
                set(cookie, &token, seconds),
                set(&of_mark, &mark, KNOWN_BROWSER_SECONDS),
            ];
            (AppendHeaders(cookies), destination.redirect()).into_response()
        }
        Err((status, fault)) => (status, site.log_in_form(&name, Some(&fault))).into_response(),
    }
}

pub(super) async fn log_out(
    Extension(site): Extension<Site>,
    Extension(visitor): Extension<Visitor>,
) -> Response {
    site.0.sessions.end(&visitor);
    let gone = format!(
        "{}=; Path=/; Max-Age=0; HttpOnly; Secure; SameSite=Strict",
        site.0.cookie
    );
    ([(header::SET_COOKIE, gone)], Redirect::to("/login")).into_response()
}

impl Site {
    /// Checks name and password, unless the client must wait.
    async fn prove(
        &self,
        from: IpAddr,
        known: bool,
        form: LogIn,
    ) -> Result<String, (StatusCode, String)> {
        let source = match known {
            true => Source::BrowsersOf(&form.name),
            false => Source::Address(from),
        };
        let wait = self.throttle().wait(source, &form.name, Instant::now());
        if let Some(wait) = wait {
            self.refuse(Refused::Throttled);
            let seconds = wait.as_secs() + 1;
            let plural = if seconds == 1 { "" } else { "s" };
            let text = format!(
                "Too many attempts have failed. Wait {seconds} second{plural}, then try again."
            );
            return Err((StatusCode::TOO_MANY_REQUESTS, text));
        }
        let unavailable = || {
            (
                StatusCode::SERVICE_UNAVAILABLE,
                "The system's random number generator failed.".to_owned(),
            )
        };
        self.throttle().failed(source, &form.name, Instant::now());
        let short = form.password.len() <= MAX_PASSWORD_BYTES;
        let proof = match short {
            true => self.0.passwords.prove(&form.name, form.password).await,
            false => None,
        };
        let Some(proof) = proof else {
            self.refuse(Refused::Password);
            self.throttle().refused(source, &form.name, Instant::now());
            tracing::warn!(%from, "web login failed: wrong name or password");
            return Err((
                StatusCode::UNAUTHORIZED,
                "Incorrect name or password.".to_owned(),
            ));
        };
        self.throttle().proved(source, &form.name, Instant::now());
        tracing::info!(%from, name = form.name, "web login succeeded");
        self.0.tally.log_ins.fetch_add(1, Ordering::Relaxed);
        self.0
            .sessions
            .begin(proof, Instant::now())
            .ok_or_else(unavailable)
    }

    fn log_in_form(&self, name: &str, fault: Option<&str>) -> axum::response::Html<String> {
        let file = self.0.passwords.path().display();
        let main = html! {
            section.card.narrow aria-labelledby="log-in" {
                h1 id="log-in" { "Log in" }
                @if self.0.passwords.is_empty() {
                    p.note role="alert" {
                        "Nobody can log in yet because no account exists. On Kubernetes, check spec.web and the WebReady condition. Otherwise, create an account with this command:"
                    }
                    pre { code { "xmpp web add NAME --file " (word(&file)) } }
                }
                @if let Some(fault) = fault {
                    p.fault id="fault" role="alert" { (fault) }
                }
                form method="post" {
                    div.field {
                        label for="name" { "Name" }
                        input id="name" name="name" value=(name) autocomplete="username" autocapitalize="none"
                            spellcheck="false" maxlength="64" required autofocus aria-describedby=[fault.map(|_| "fault")];
                    }
                    div.field {
                        label for="password" { "Password" }
                        input id="password" name="password" type="password" autocomplete="current-password"
                            maxlength="1024" required aria-describedby=[fault.map(|_| "fault")];
                    }
                    button type="submit" { "Log in" }
                }
            }
        };
        frame(&self.0.about, "Log in", None, html! {}, main)
    }
}

/// Prefix of the cookies that mark known browsers.
const MARK: &str = "__Host-known-";
/// Lifetime of the cookies that mark known browsers, in seconds.
const KNOWN_BROWSER_SECONDS: u64 = 365 * 86_400;
/// The largest body of a log-in request.
const MAX_LOG_IN_BYTES: usize = 8 * 1024;
