//! The web client: a page that starts Converse.js, configured for this cluster.
//!
//! | Path below `/chat/` | Answer |
//! |---|---|
//! | none | the page |
//! | `own-<hash>/...` | our own scripts and style, see [`own`] |
//! | `<version>/...` | the installed files of Converse.js, see [`assets`] |
//!
//! The page shares its origin with uploaded files. Its policy allows no inline script, and
//! [`super::upload`] serves no file with a type that a browser would run.

mod assets;
mod login;
mod own;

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
use self::assets::Installed;
use super::page::{self, header_text, origin_of};
use super::{Shared, upload};
use crate::connection::StreamContext;

const PATH: &str = "/chat";

/// The cluster's settings, and the files on this node.
pub(crate) fn status(context: &StreamContext) -> WebClientStatus {
    // A slow disk must not keep the router locked.
    let installed = Installed::find();
    let router = &context.applied.router();

    WebClientStatus {
        enabled: is_enabled(router),
        without_client_id: login::without_client_id(context, router),
        organization: web_client::settings(router).organization.clone(),
        url: invitations::base_url(router).map(|base| format!("{base}{PATH}/")),
        omemo: installed.as_ref().is_some_and(|it| it.has_omemo),
        version: installed.map(|it| it.version),
    }
}

/// Whether a link to the client would work on this node.
pub(super) fn is_available(context: &StreamContext) -> bool {
    is_enabled(&context.applied.router()) && Installed::find().is_some()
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

    let response = match request.uri.path().strip_prefix(PATH).unwrap_or_default() {
        "" => page::redirect("chat/"),
        "/" => start_page(shared, &request.headers),
        file => match own::file(file) {
            Some(response) => response,
            None => return shared.assets.send(file, &request.headers, client).await,
        },
    };
    response.map(Body::from)
}

fn start_page(shared: &Shared, headers: &HeaderMap) -> Response<String> {
    let Some(Installed { version, has_omemo }) = Installed::find() else {
        let text = "The web client is not installed on this server. Tell your administrator.\n";
        return page::respond(StatusCode::SERVICE_UNAVAILABLE, page::TEXT, text.to_owned());
    };

    let origins = shared.files.origins();
    let router = shared.context.applied.router();
    let domain = domain_of(&router, header_text(headers, header::HOST));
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
        link rel="icon" href={ (version) "/images/favicon.ico" };
        link rel="stylesheet" href={ (version) "/converse.min.css" };
        script type="module" src={ (version) "/converse.min.js" } {}
        (own::head())
    };
    let body = html! {
        body.converse-fullscreen data-settings=(settings.to_string()) {
            header id="site" {
                h1 { (name) }
                span id="connection" role="status" {}
                a href="../invite/apps" target="_blank" { "Get an app" }
                a href={ (version) "/NOTICE.txt" } target="_blank" { "Licences" }
            }
            main {
                noscript { "Chatting in the browser needs JavaScript. Enable it, or use an app." }
                converse-root {}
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

/// Lets the page reach only this port, the issuer and the origins of files. Converse.js inserts
/// styles, and OMEMO uses WebAssembly.
fn policy(file_origins: &[String], issuer: &str) -> String {
    let files = file_origins.join(" ");
    format!(
        "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; worker-src 'none'; \
         style-src 'self' 'unsafe-inline'; font-src 'self'; img-src 'self' data: blob: {files}; \
         media-src 'self' blob: {files}; connect-src 'self' data: blob: {files} {issuer}; \
         base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    )
}
