//! A web site with log-in, access control for every page, tokens against forged forms, and security
//! headers.
//!
//! Without a session only the log-in, its style sheet and its icon are served. A request that
//! changes something must come from a page of this site: its `Origin` must be this host, and its
//! form must have the session's token. A form that is sent twice acts once.
//!
//! | Bound | Value |
//! |---|---|
//! | connections | 64; up to 32 that serve open pages are never closed for a newcomer |
//! | body of a form | 64 KiB, that of the log-in 8 KiB; 10 s |

mod login;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use axum::body::{Body, Bytes, to_bytes};
use axum::extract::{Form, FromRequest as _, Request, State};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::routing::{get, post};
use axum::serve::Listener;
use axum::{Extension, Router};
use maud::Html;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::certificate::CameFrom;
use crate::logs;
use crate::once::{self, Recent};
use crate::passwords::{Passwords, Role};
use crate::sessions::{Sessions, Visitor};
use crate::throttle::Throttle;
use xmpp_net::http_server::{self, Handshake};
use xmpp_node_api::admin_pages::{Counts, MAX_CONNECTIONS, REFUSED};

/// The name and the pages of a site.
#[derive(Clone, Debug)]
pub struct About {
    /// The kind of program, such as `XMPP node`.
    pub product: &'static str,
    /// The name of this instance.
    pub name: String,
    /// The site's version.
    pub version: &'static str,
    /// Path and label of each page, in the order of the navigation.
    pub pages: &'static [(&'static str, &'static str)],
    /// Whether a change needs the role [`Role::Admin`].
    pub has_roles: bool,
}

/// A site. Clones are the same one.
#[derive(Clone, Debug)]
pub struct Site(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    about: About,
    passwords: Passwords,
    sessions: Sessions,
    answers: Recent<once::Answer>,
    reports: Recent<Html>,
    throttle: Mutex<Throttle>,
    /// Name of its cookie, different for each site, since browsers share cookies between ports.
    cookie: String,
    tally: Tally,
    /// Guaranteed connections for open pages.
    streams: Arc<Semaphore>,
    stop: CancellationToken,
}

#[derive(Debug, Default)]
struct Tally {
    log_ins: AtomicU64,
    refused: [AtomicU64; 3],
}

#[derive(Clone, Copy)]
enum Refused {
    Password,
    Throttled,
    Forged,
}

/// Serves a site's pages until `stop` of the site. `certificate` is a
/// [`Certificate`](crate::Certificate), or wraps one.
pub async fn serve<L: Listener<Addr = std::net::SocketAddr>>(
    listener: L,
    certificate: impl Handshake<L::Io, L::Addr, Caller = CameFrom>,
    site: Site,
    pages: Router,
) {
    let router = site.router(pages);
    let stop = site.stop().clone();
    http_server::serve(listener, certificate, router, MAX_CONNECTIONS, stop).await;
}

impl Site {
    /// Creates a site for the users in that password file.
    pub fn new(about: About, passwords: Passwords, stop: CancellationToken) -> Self {
        // Without random numbers nobody can log in anyway.
        let own = crate::sessions::random().unwrap_or_default();
        Self(Arc::new(Inner {
            about,
            passwords,
            sessions: Sessions::default(),
            answers: Recent::default(),
            reports: Recent::default(),
            throttle: Mutex::default(),
            cookie: format!("__Host-{}", own.get(..8).unwrap_or("session")),
            tally: Tally::default(),
            streams: Arc::new(Semaphore::new(MAX_CONNECTIONS / 2)),
            stop,
        }))
    }

    /// Adds access control, log-in and assets to the pages. Each page finds the [`Site`] and its
    /// [`Visitor`] in the extensions of the request.
    pub fn router(&self, pages: Router) -> Router {
        let inside = pages
            .merge(logs::router())
            .route("/", get(async || Redirect::to("/status")))
            .route("/logout", post(login::log_out))
            .fallback(async |Extension(site): Extension<Self>| {
                site.trouble(StatusCode::NOT_FOUND, "This page does not exist.")
            })
            .layer(from_fn_with_state(self.clone(), guard));
        Router::new()
            .route("/login", get(login::page).post(login::log_in))
            .route(
                "/assets/style.css",
                get(async || asset("text/css; charset=utf-8", crate::page::STYLE)),
            )
            .route(
                "/assets/page.js",
                get(async || {
                    asset(
                        "text/javascript; charset=utf-8",
                        include_str!("assets/page.js"),
                    )
                }),
            )
            .route(
                "/assets/icon.svg",
                get(async || asset("image/svg+xml", include_str!("assets/icon.svg"))),
            )
            .merge(inside)
            .layer(from_fn(headers))
            .layer(Extension(self.clone()))
    }

    /// Name and pages.
    pub fn about(&self) -> &About {
        &self.0.about
    }

    /// Whether a visitor may change anything.
    pub fn may_change(&self, visitor: &Visitor) -> bool {
        !self.0.about.has_roles || visitor.role() == Role::Admin
    }

    /// Keeps the report of a change, and returns its ID. Since a URL carries only the ID, a foreign
    /// link cannot put words into a page.
    pub fn keep_report(&self, visitor: &Visitor, report: Html) -> String {
        let id = crate::sessions::random().unwrap_or_default();
        self.0.reports.get_or_insert((visitor.csrf(), &id), report);
        id
    }

    /// The report of one of the visitor's changes; empty if there is none with this ID.
    pub fn report(&self, visitor: &Visitor, id: &str) -> Html {
        self.0.reports.get((visitor.csrf(), id)).unwrap_or_default()
    }

    /// The counters, for metrics.
    pub fn counts(&self) -> Counts {
        let read = |figure: &AtomicU64| figure.load(Ordering::Relaxed);
        let tally = &self.0.tally;
        let mut refused = REFUSED.map(|reason| (reason, 0));
        for (entry, figure) in refused.iter_mut().zip(&tally.refused) {
            entry.1 = read(figure);
        }
        Counts {
            sessions: self.0.sessions.count() as u64,
            log_ins: read(&tally.log_ins),
            refused,
        }
    }

    pub(crate) fn passwords(&self) -> &Passwords {
        &self.0.passwords
    }

    pub(crate) fn sessions(&self) -> &Sessions {
        &self.0.sessions
    }

    pub(crate) fn streams(&self) -> &Arc<Semaphore> {
        &self.0.streams
    }

    pub(crate) fn stop(&self) -> &CancellationToken {
        &self.0.stop
    }

    fn refuse(&self, reason: Refused) {
        self.0.tally.refused[reason as usize].fetch_add(1, Ordering::Relaxed);
    }

    fn visitor(&self, headers: &HeaderMap) -> Option<Visitor> {
        let token = cookies(headers)
            .find(|(name, _)| *name == self.0.cookie)
            .map(|(_, token)| token)?;
        self.0
            .sessions
            .visitor(token, &self.0.passwords, Instant::now())
    }

    fn throttle(&self) -> MutexGuard<'_, Throttle> {
        self.0.throttle.lock()
    }
}

/// Accepts requests of logged-in visitors. Requests that may change something must also come from a
/// form of this site.
async fn guard(State(site): State<Site>, mut request: Request, next: Next) -> Response {
    let Some(visitor) = site.visitor(request.headers()) else {
        let wants = request
            .headers()
            .get(header::ACCEPT)
            .and_then(|value| value.to_str().ok());
        return match wants {
            // A script cannot use a redirect to the log-in.
            Some(wants) if wants.contains("text/event-stream") => {
                StatusCode::UNAUTHORIZED.into_response()
            }
            _ => login::redirect(&request),
        };
    };
    if matches!(*request.method(), Method::GET | Method::HEAD) {
        request.extensions_mut().insert(visitor);
        return next.run(request).await;
    }
    if !of_this_site(request.headers()) {
        return forged(&site);
    }
    let (mut parts, body) = request.into_parts();
    let Some(body) = read(body, MAX_BODY_BYTES).await else {
        let text = format!("The form could not be read, or is larger than {MAX_BODY_BYTES} bytes.");
        return site.trouble(StatusCode::BAD_REQUEST, &text);
    };
    let copy = Request::from_parts(parts.clone(), Body::from(body.clone()));
    let fields = Form::<Vec<(String, String)>>::from_request(copy, &()).await;
    let fields = fields.map(|Form(fields)| fields).unwrap_or_default();
    if !fields
        .iter()
        .any(|(name, value)| name == "csrf" && visitor.sent(value))
    {
        return forged(&site);
    }

    // Equal fields alone may be meant again, as when a domain is blocked a second time.
    let first = match fields.iter().any(|(name, _)| name == "once") {
        true => site
            .0
            .answers
            .get_or_insert((&parts.uri, &body), Arc::default()),
        false => Arc::default(),
    };
    parts.extensions.insert(visitor);
    let handler = next.run(Request::from_parts(parts, Body::from(body)));
    let answer = tokio::spawn(once::answer(first, handler)).await;
    answer.unwrap_or_else(|_| StatusCode::INTERNAL_SERVER_ERROR.into_response())
}

/// Names and values of the cookies.
fn cookies(headers: &HeaderMap) -> impl Iterator<Item = (&str, &str)> {
    let cookies = headers.get_all(header::COOKIE).into_iter();
    let pairs = cookies
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(';'));
    pairs.filter_map(|pair| pair.trim().split_once('='))
}

fn forged(site: &Site) -> Response {
    site.refuse(Refused::Forged);
    site.trouble(
        StatusCode::FORBIDDEN,
        "The form has expired or was sent from another site. Reload the page and try again.",
    )
}

/// Whether the `Origin` of a request is this host.
fn of_this_site(headers: &HeaderMap) -> bool {
    let text = |name| {
        headers
            .get(name)
            .and_then(|value: &HeaderValue| value.to_str().ok())
    };
    let host = text(header::HOST).unwrap_or_default();
    let origin = text(header::ORIGIN);
    let fetched = headers
        .get("sec-fetch-site")
        .and_then(|value| value.to_str().ok());
    origin.is_none_or(|origin| origin.strip_prefix("https://") == Some(host))
        && fetched.is_none_or(|site| matches!(site, "same-origin" | "none"))
}

async fn read(body: Body, max: usize) -> Option<Bytes> {
    timeout(BODY_TIMEOUT, to_bytes(body, max)).await.ok()?.ok()
}

async fn headers(request: Request, next: Next) -> Response {
    let mut answer = next.run(request).await;
    for (name, value) in HEADERS {
        answer
            .headers_mut()
            .insert(name, HeaderValue::from_static(value));
    }
    answer
}

fn asset(kind: &'static str, text: &'static str) -> Response {
    ([(header::CONTENT_TYPE, kind)], text).into_response()
}

const HEADERS: [(header::HeaderName, &str); 7] = [
    (
        header::CONTENT_SECURITY_POLICY,
        "default-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'; object-src 'none'",
    ),
    (header::X_FRAME_OPTIONS, "DENY"),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    // `no-referrer` would make browsers hide the `Origin` of our own forms.
    (header::REFERRER_POLICY, "same-origin"),
    (header::CACHE_CONTROL, "no-store"),
    // This keeps other sites from embedding our pages or controlling their windows.
    (
        header::HeaderName::from_static("cross-origin-opener-policy"),
        "same-origin",
    ),
    (
        header::HeaderName::from_static("cross-origin-resource-policy"),
        "same-origin",
    ),
];

const MAX_BODY_BYTES: usize = 64 * 1024;
const BODY_TIMEOUT: Duration = Duration::from_secs(10);

#[cfg(test)]
mod tests;
