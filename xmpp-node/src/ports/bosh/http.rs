//! The HTTP of BOSH: reads a request within its limits, and makes the response.
//!
//! A connection begins among those that have not authenticated. It leaves them with a request that
//! creates a session, or names one with a resource. It stays open after a response only in the
//! latter case.
//!
//! | Bound | Value |
//! |---|---|
//! | a body | 64 KiB, or `limits.max_stanza_bytes` and [`SLACK_BYTES`] if its start tag names a session with a resource |
//! | the time for a body | `limits.handshake_timeout`, or [`INACTIVITY_TIMEOUT`] for such a session |

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;

use hyper::body::{Body as _, Incoming};
use hyper::header::{self, HeaderValue};
use hyper::{Response, StatusCode};
use tokio::sync::Notify;
use tokio::time::timeout;
use xmpp_base::runtime::admission::Source;
use xmpp_core::stream::bosh::{Condition, Head, INACTIVITY_TIMEOUT, Purpose};

use super::{Bosh, SessionLocation};
use crate::connection::polling::Outcome;

/// The client of a request.
pub(crate) struct Client<'a> {
    pub(crate) source: Source,
    /// The token that the request brings for the log-in.
    pub(crate) token: Option<String>,
    /// Is notified when the connection no longer counts as unauthenticated, and at each later
    /// request.
    pub(crate) admitted: &'a Notify,
}

impl Bosh {
    /// Answers a `POST`. Its `Content-Type` means nothing (XEP-0124, 5), and a beacon has
    /// `text/plain`.
    pub(crate) async fn answer(
        self: &Arc<Self>,
        body: Incoming,
        client: Client<'_>,
    ) -> Response<String> {
        let mut stays_open = false;
        // In a box, since most connections are WebSockets.
        let answer = Box::pin(self.post(body, client, &mut stays_open));
        let mut response = match self.body(answer).await {
            Some(body) => xml(body),
            None => {
                stays_open = false;
                let mut response = Response::new(
                    "this node is temporarily unavailable: retry the request\n".to_owned(),
                );
                *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
                response
            }
        };

        if !stays_open {
            let close = HeaderValue::from_static("close");
            response.headers_mut().insert(header::CONNECTION, close);
        }
        response
    }

    async fn post(
        self: &Arc<Self>,
        mut body: Incoming,
        client: Client<'_>,
        stays_open: &mut bool,
    ) -> Option<Outcome> {
        let limits = &self.context.limits;
        let mut bytes = Vec::new();
        let initial_limit = limits.before_authentication().max_stanza_bytes;
        let mut is_whole = read(&mut body, &mut bytes, initial_limit).await?;

        let head = match Head::parse(&bytes) {
            Ok(head) => head,
            Err(condition) => return Some(Outcome::terminal(condition)),
        };
        let request = |bytes: Vec<u8>, is_whole| {
            if is_whole {
                head.request(&bytes)
            } else {
                head.invalid(Condition::PolicyViolation)
            }
        };

        let sid = match &head.session {
            Ok(sid) => *sid,
            Err(creation) => {
                let request = request(bytes, is_whole);
                if let Purpose::Invalid(condition) = request.purpose {
                    return Some(Outcome::terminal(condition));
                }
                client.admitted.notify_one();
                return self
                    .create(creation.clone(), request, client.token, client.source)
                    .await;
            }
        };

        let open_request = self.open_request(sid)?;
        if !is_whole && open_request.location() == SessionLocation::Unknown {
            // This node may not have applied the binding yet.
            self.context.contact.caught_up().await;
        }
        if !is_whole && open_request.location() != SessionLocation::Unknown {
            client.admitted.notify_one();
            is_whole = read(
                &mut body,
                &mut bytes,
                limits.framer.max_stanza_bytes + SLACK_BYTES,
            )
            .await?;
        }

        let request = request(bytes, is_whole);
        let bound = || client.admitted.notify_one();
        let outcome = self
            .dispatch(&open_request, &request, client.source, bound)
            .await;
        *stays_open = is_whole && open_request.location() != SessionLocation::Unknown;
        if *stays_open {
            bound();
        }
        Some(outcome)
    }
}

/// Reads until the body ends or has more than `max` bytes, and returns whether it has ended.
/// `None`: the connection has failed.
async fn read(body: &mut Incoming, bytes: &mut Vec<u8>, max: usize) -> Option<bool> {
    let reading = async {
        while bytes.len() <= max {
            let Some(frame) = poll_fn(|cx| Pin::new(&mut *body).poll_frame(cx)).await else {
                return Some(true);
            };
            bytes.extend_from_slice(&frame.ok()?.into_data().unwrap_or_default());
        }
        Some(false)
    };
    timeout(INACTIVITY_TIMEOUT, reading).await.ok()?
}

fn xml(body: String) -> Response<String> {
    let mut response = Response::new(body);
    let headers = [
        (header::CONTENT_TYPE, "text/xml; charset=utf-8"),
        (header::CACHE_CONTROL, "no-store"),
        // A form can make a browser show a response, and anybody can write XHTML with scripts into
        // a stanza.
        (
            header::CONTENT_SECURITY_POLICY,
            "default-src 'none'; sandbox",
        ),
    ];
    let headers = headers.map(|(name, value)| (name, HeaderValue::from_static(value)));
    response.headers_mut().extend(headers);
    response
}

/// The answer to the preflight request of a page of another origin (CORS).
pub(crate) fn preflight() -> Response<String> {
    let mut response = Response::new(String::new());
    let headers = [
        (header::ACCESS_CONTROL_ALLOW_METHODS, "GET, POST, OPTIONS"),
        (
            header::ACCESS_CONTROL_ALLOW_HEADERS,
            "Authorization, Content-Type",
        ),
        (header::ACCESS_CONTROL_MAX_AGE, "7200"),
    ];
    let headers = headers.map(|(name, value)| (name, HeaderValue::from_static(value)));
    response.headers_mut().extend(headers);
    response
}

/// How much larger than the largest stanza a body may be. A client puts all that waits into one
/// request. With the largest setting, a request still fits into a frame between nodes.
const SLACK_BYTES: usize = 256 << 10;
