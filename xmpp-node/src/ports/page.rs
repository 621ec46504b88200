//! What the pages for users share: their frame, and the headers of their responses.
//!
//! All links are relative, since a proxy may serve the pages below a further path.

use hyper::header::{self, HeaderMap, HeaderName, HeaderValue};
use hyper::{Response, StatusCode};
use maud::{DOCTYPE, Html, html};
use reqwest::Url;
use xmpp_core::modules::web_client;
use xmpp_core::router::Router;

pub(super) const HTML: &str = "text/html; charset=utf-8";
pub(super) const SCRIPT: &str = "text/javascript; charset=utf-8";
pub(super) const STYLE: &str = "text/css; charset=utf-8";
pub(super) const TEXT: &str = "text/plain; charset=utf-8";

/// The caching of a file whose path contains its version.
pub(super) const FOREVER: &str = "max-age=31536000, immutable";

const HEADERS: [(HeaderName, &str); 5] = [
    (
        header::CONTENT_SECURITY_POLICY,
        "default-src 'none'; style-src 'self'; script-src 'self'; base-uri 'none'; \
         form-action 'self'; frame-ancestors 'none'",
    ),
    (header::REFERRER_POLICY, "no-referrer"),
    (header::CACHE_CONTROL, "no-store"),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::CONNECTION, "close"),
];

/// The name of the organisation, or else the domain.
pub(super) fn organization(router: &Router, domain: &str) -> String {
    let name = web_client::settings(router).organization.as_deref();
    name.unwrap_or(domain).to_owned()
}

/// A page with further elements in its head. `body` is that element itself.
pub(super) fn document(
    status: StatusCode,
    title: &str,
    head: Html,
    body: Html,
) -> Response<String> {
    let document = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="robots" content="noindex";
                title { (title) }
                (head)
            }
            (body)
        }
    };
    respond(status, HTML, document.into_string())
}

pub(super) fn redirect(location: &str) -> Response<String> {
    let mut response = respond(StatusCode::SEE_OTHER, TEXT, String::new());
    set(&mut response, header::LOCATION, location);
    response
}

pub(super) fn not_found() -> Response<String> {
    respond(
        StatusCode::NOT_FOUND,
        TEXT,
        "there is no such file\n".to_owned(),
    )
}

pub(super) fn respond<B>(status: StatusCode, kind: &str, body: B) -> Response<B> {
    let mut response = Response::new(body);
    *response.status_mut() = status;

    set(&mut response, header::CONTENT_TYPE, kind);
    for (name, value) in HEADERS {
        set(&mut response, name, value);
    }
    response
}

/// Replaces a header, if the value is valid.
pub(super) fn set<B>(response: &mut Response<B>, name: HeaderName, value: &str) {
    if let Ok(value) = HeaderValue::from_str(value) {
        response.headers_mut().insert(name, value);
    }
}

/// The value of a header; empty if it is absent or not ASCII.
pub(super) fn header_text(headers: &HeaderMap, name: HeaderName) -> &str {
    let value = headers.get(name).and_then(|it| it.to_str().ok());
    value.unwrap_or_default()
}

/// The origin of a URL, as browsers write it.
pub(super) fn origin_of(url: &str) -> Option<String> {
    let origin = Url::parse(url).ok()?.origin();
    origin.is_tuple().then(|| origin.ascii_serialization())
}
