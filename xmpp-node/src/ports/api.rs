//! Passes the requests of applications to their handler, which belongs to a higher layer.

use std::fmt;
use std::sync::{Arc, OnceLock};

use axum::body::Body;
use futures::future::BoxFuture;
use hyper::{Request, Response};
use tokio::sync::Notify;
use xmpp_base::runtime::admission::Source;

/// What the path of each such request begins with.
pub(super) const PATH: &str = "/api/";

/// Answers the requests below [`PATH`].
pub(crate) trait Handler: fmt::Debug + Send + Sync {
    fn answer(&self, request: Request<Body>, client: Client) -> BoxFuture<'_, Response<Body>>;
}

/// The sender of one request.
pub(crate) struct Client {
    pub(crate) source: Source,
    admitted: Arc<Notify>,
    application: OnceLock<String>,
}

impl Client {
    pub(super) const fn new(source: Source, admitted: Arc<Notify>) -> Self {
        Self {
            source,
            admitted,
            application: OnceLock::new(),
        }
    }

    /// Records a valid token. The connection no longer counts as unauthenticated.
    pub(crate) fn admit(&self, application: &str) {
        self.application.get_or_init(|| application.to_owned());
        self.admitted.notify_one();
    }

    /// The application whose token the request has, once that is checked.
    pub(crate) fn application(&self) -> Option<&str> {
        self.application.get().map(String::as_str)
    }
}
