//! The web client: a page that starts the code in `web-client/`, configured for this cluster.
//!
//! | Path below `/chat/` | Answer |
//! |---|---|
//! | none | the page |
//! | `manifest.json` | what a browser needs to install the page as an app |
//! | `<version>/...` | the installed files of the client, see [`assets`] |
//!
//! The page shares its origin with uploaded files. Its policy allows no inline script, and
//! [`super::upload`] serves no file with a type that a browser would run.

mod assets;
mod login;

use axum::body::Body;
use hyper::header::{self, HeaderMap};
use hyper::http::request::Parts;
use hyper::{Method, Response, StatusCode};
use maud::html;
use serde_json::json;
use xmpp_core::modules::upload::uploads;
use xmpp_core::modules::{
    archive, contact_addresses, invitations, password, pep, push, web_client,
};
use xmpp_core::router::Router;
use xmpp_node_api::status::WebClientStatus;

pub(crate) use self::assets::Assets;
use self::assets::{Installed, Unavailable};
use super::page::{self, header_text, origin_of};
use super::{Shared, upload};
use crate::connection::StreamContext;

const PATH: &str = "/chat";
/// The colour of the side bar, which the window of an installed app continues.
const THEME_COLOR: &str = "#1b2942";

/// The cluster's settings, and the files on this node.
pub(crate) fn status(context: &StreamContext) -> WebClientStatus {
    // A slow disk must not keep the router locked.
    let (installed, mismatched_version) = match Installed::find() {
        Ok(installed) => (Some(installed), None),
        Err(Unavailable::OtherRelease(version)) => (None, Some(version)),
        Err(Unavailable::NotInstalled) => (None, None),
    };
    let router = &context.applied.router();

    WebClientStatus {
        enabled: is_enabled(router),
        without_client_id: login::without_client_id(context, router),
        organization: web_client::settings(router).organization.clone(),
        url: invitations::base_url(router).map(|base| format!("{base}{PATH}/")),
        omemo: installed.as_ref().is_some_and(|it| it.has_omemo),
        version: installed.map(|it| it.version),
        mismatched_version,
    }
}

/// Whether a link to the client would work on this node.
pub(super) fn is_available(context: &StreamContext) -> bool {
    is_enabled(&context.applied.router()) && Installed::find().is_ok()
}

/// Whether [`answer`] is responsible for a path.
pub(super) fn is_asked_for(context: &StreamContext, path: &str) -> bool {
    let rest = path.strip_prefix(PATH);
    rest.is_some_and(|it| it.is_empty() || it.starts_with('/'))
        && is_enabled(&context.applied.router())
}

/// Whether a person, and not a health check, has opened the port while the client is available.
pub(super) fn is_visit(context: &StreamContext, headers: &HeaderMap) -> bool {
    header_text(headers, header::ACCEPT).starts_with("text/html") && is_available(context)
}

/// Whether a request comes from the client's page, which `clients.websocket_origins` need not list.
pub(super) fn is_origin(context: &StreamContext, headers: &HeaderMap) -> bool {
    let router = context.applied.router();
    let asked = format!("https://{}", header_text(headers, header::HOST));
    let own = invitations::base_url(&router).into_iter().chain([&*asked]);

    let origin = header_text(headers, header::ORIGIN);
    is_enabled(&router) && own.filter_map(origin_of).any(|it| it == origin)
}

/// Disabling chat stops the client, and keeps its setting for when chat is enabled again.
fn is_enabled(router: &Router) -> bool {
    web_client::settings(router).is_on
        && (archive::settings(router).is_on
            || pep::is_on(router)
            || uploads(router).settings().is_some()
            || push::is_on(router)
            || password::is_on(router))
}

/// Answers a request for a path of the client.
pub(super) async fn answer(
    shared: &Shared,
    request: &Parts,
    client: upload::Client,
) -> Response<Body> {
    if !matches!(request.method, Method::GET | Method::HEAD) {
        let text = Body::from("the method must be GET or HEAD\n");
        let mut response = page::respond(StatusCode::METHOD_NOT_ALLOWED, page::TEXT, text);
        page::set(&mut response, header::ALLOW, "GET, HEAD");
        return response;
    }

    let host = header_text(&request.headers, header::HOST);
    let response = match request.uri.path().strip_prefix(PATH).unwrap_or_default() {
        "" => page::redirect("chat/"),
        "/" => Installed::find().map_or_else(unavailable, |it| start_page(shared, host, &it)),
        "/manifest.json" => {
            Installed::find().map_or_else(unavailable, |it| manifest(shared, host, &it))
        }
        file => return shared.assets.send(file, &request.headers, client).await,
    };
    response.map(Body::from)
}

fn unavailable(reason: Unavailable) -> Response<String> {
    let problem = match reason {
        Unavailable::NotInstalled => "is not installed on this server",
        Unavailable::OtherRelease(_) => "belongs to another release than this server",
    };
    let text = format!("The web client {problem}. Tell your administrator.\n");
    page::respond(StatusCode::SERVICE_UNAVAILABLE, page::TEXT, text)
}

fn start_page(shared: &Shared, host: &str, installed: &Installed) -> Response<String> {
    let Installed { version, has_omemo } = installed;
    let origins = shared.files.origins();
    let router = shared.context.applied.router();
    let domain = domain_of(&router, host);
    let name = page::organization(&router, domain);
    let login = login::Login::of(&shared.context, &router, domain);
    let settings = json!({
        "login": login,
        "domain": domain,
        "organization": name,
        "support": support(&router),
        "version": version,
        "omemo": has_omemo,
        "fileOrigins": origins,
        "maxStanzaBytes": shared.context.limits.framer.max_stanza_bytes,
    });
    drop(router);

    let head = html! {
        meta name="theme-color" content=(THEME_COLOR);
        link rel="icon" href={ (version) "/icon.svg" };
        link rel="apple-touch-icon" href={ (version) "/icon.png" };
        link rel="manifest" href="manifest.json";
        link rel="stylesheet" href={ (version) "/main.css" };
        script type="module" src={ (version) "/main.js" } {}
    };
    let body = html! {
        body data-settings=(settings.to_string()) {
            noscript {
                "Chatting in the browser needs JavaScript. Enable it, or "
                a href="../invite/apps" { "get an app" }
                "."
            }
        }
    };

    let mut response = page::document(StatusCode::OK, &name, head, body);
    page::set(
        &mut response,
        header::CONTENT_SECURITY_POLICY,
        &policy(&origins, &login.issuer_origin()),
    );
    response
}

/// The web app manifest. The app is identified by its `start_url`, which no release changes.
fn manifest(shared: &Shared, host: &str, installed: &Installed) -> Response<String> {
    let router = shared.context.applied.router();
    let icon = format!("{}/icon.png", installed.version);

    let manifest = json!({
        "name": page::organization(&router, domain_of(&router, host)),
        "start_url": ".",
        "display": "standalone",
        "theme_color": THEME_COLOR,
        "background_color": THEME_COLOR,
        "icons": [{ "src": icon, "sizes": "512x512", "type": "image/png" }],
    });
    page::respond(
        StatusCode::OK,
        "application/manifest+json",
        manifest.to_string(),
    )
}

/// The addresses for users who cannot log in, and so have no use for one in XMPP.
fn support(router: &Router) -> Vec<&String> {
    let uris = contact_addresses::addresses(router).0.get("support");
    let uris = uris.into_iter().flatten();
    uris.filter(|it| !it.starts_with("xmpp:")).collect()
}

/// The domain of users to which a `Host` header belongs, or else the first domain.
pub(super) fn domain_of<'a>(router: &'a Router, host: &'a str) -> &'a str {
    let name = host.split(':').next();
    let mut parents = std::iter::successors(name, |it| Some(it.split_once('.')?.1));
    parents
        .find(|it| router.is_local(it))
        .unwrap_or_else(|| router.domain())
}

/// Lets the page reach only this port, the issuer and the origins of files. OMEMO uses
/// WebAssembly.
fn policy(file_origins: &[String], issuer: &str) -> String {
    let files = file_origins.join(" ");
    format!(
        "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; worker-src 'none'; \
         style-src 'self'; manifest-src 'self'; img-src 'self' data: blob: {files}; \
         media-src 'self' blob: {files}; connect-src 'self' blob: {files} {issuer}; \
         base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    )
}
