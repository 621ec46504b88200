//! Checks the token of a request, and the limits of its application on this node.
//!
//! A token is too long to guess, so a valid one is never throttled. The throttle only bounds the
//! read indexes that wrong tokens cause. It is separate from that of logins, so that a back end
//! with an old token does not delay the users at its address.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;
use xmpp_base::runtime::managed;
use xmpp_base::runtime::token_bucket::TokenBucket;
use xmpp_base::system::HashMap;
use xmpp_core::modules::applications::{self, Application, MAX_APPLICATIONS, TokenHash};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{AdminError, DEFAULT_REQUESTS_PER_SECOND, ErrorCode};

use super::Api;
use crate::auth::throttle::{Policy, Throttle};
use crate::connection::HELD;
use crate::ports::api::Client;

/// A request with a valid token. It counts as open until this is dropped.
pub(super) struct Admitted {
    /// The application when the request arrived.
    pub(super) application: Application,
    token: TokenHash,
    running: Arc<Semaphore>,
    _permit: OwnedSemaphorePermit,
}

/// What the applications, and the senders of wrong tokens, have used.
pub(super) struct Limits {
    usage: Mutex<HashMap<String, Usage>>,
    failures: Mutex<Throttle>,
}

struct Usage {
    rate: TokenBucket,
    reports: TokenBucket,
    open: Arc<Semaphore>,
    running: Arc<Semaphore>,
}

impl Api {
    /// Admits the request and its connection.
    pub(super) async fn authenticate(
        &self,
        token: &str,
        client: &Client,
    ) -> Result<Admitted, AdminError> {
        if self.node.streams.holds_logins() {
            return Err(AdminError::new(ErrorCode::Unavailable, HELD).with_fix("retry later"));
        }

        let hash = TokenHash::of(token);
        let find = || applications::with_token(&self.node.streams.applied.router(), hash).cloned();

        let mut found = find();
        if found.is_none() && !token.is_empty() {
            let allowed = self
                .limits
                .failures
                .lock()
                .check(client.source, token, Instant::now());
            allowed.map_err(|wait| too_many_failures().with_retry_after(wait))?;

            // The token may just have been created through another node.
            self.catch_up().await?;
            found = find();
        }

        let Some(application) = found else {
            if !self.is_enabled() {
                return Err(disabled());
            }
            self.limits
                .failures
                .lock()
                .failed(client.source, token, Instant::now());
            return Err(unauthorized());
        };

        client.admit(&application.name);
        self.limits.admit(application, hash, Instant::now())
    }
}

impl Admitted {
    /// The application as it is now, unless the token has been revoked meanwhile. It lists only
    /// this token, so that a handler can check it again.
    pub(super) fn current(&self, router: &Router) -> Result<Application, AdminError> {
        let current = applications::with_token(router, self.token).ok_or_else(unauthorized)?;
        Ok(Application {
            tokens: vec![self.token],
            ..current.clone()
        })
    }

    /// Waits for one of the application's [`MAX_CONCURRENT_REQUESTS`] permits.
    pub(super) async fn acquire(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.running).acquire_owned().await.ok()
    }
}

impl Limits {
    pub(super) fn new() -> Self {
        Self {
            usage: Mutex::default(),
            failures: Mutex::new(Throttle::new(FAILURES)),
        }
    }

    /// Whether a refusal of an application's hook may be reported. A flood must not fill the logs.
    pub(super) fn may_report(&self, application: &str, now: Instant) -> bool {
        let mut all = self.usage.lock();
        let Some(Usage { reports, .. }) = all.get_mut(application) else {
            return false;
        };

        let is_due = reports.wait(REPORT_COST, 20 * REPORT_COST, now).is_zero();
        if is_due {
            reports.take(REPORT_COST, now);
        }
        is_due
    }

    fn admit(
        &self,
        application: Application,
        token: TokenHash,
        now: Instant,
    ) -> Result<Admitted, AdminError> {
        let mut all = self.usage.lock();
        if all.len() > MAX_APPLICATIONS {
            // Some were removed, and an idle one loses nothing.
            all.retain(|_, it| {
                it.rate.full_at() > now || it.open.available_permits() < MAX_OPEN_REQUESTS
            });
        }
        let usage = all
            .entry(application.name.clone())
            .or_insert_with(|| Usage {
                rate: TokenBucket::full(now),
                reports: TokenBucket::full(now),
                open: Arc::new(Semaphore::new(MAX_OPEN_REQUESTS)),
                running: Arc::new(Semaphore::new(MAX_CONCURRENT_REQUESTS)),
            });

        let rate = application
            .requests_per_second
            .unwrap_or(DEFAULT_REQUESTS_PER_SECOND);
        let cost = Duration::from_secs(1) / rate.max(1);
        if !usage.rate.wait(cost, BURST_WINDOW, now).is_zero() {
            return Err(too_fast(&application.name, rate));
        }
        let Ok(permit) = Arc::clone(&usage.open).try_acquire_owned() else {
            let text = format!(
                "application {} has {MAX_OPEN_REQUESTS} open requests",
                application.name
            );
            return Err(AdminError::new(ErrorCode::TooManyRequests, text)
                .with_fix("wait for their answers, then retry"));
        };

        usage.rate.take(cost, now);
        Ok(Admitted {
            application,
            token,
            running: Arc::clone(&usage.running),
            _permit: permit,
        })
    }
}

pub(super) fn disabled() -> AdminError {
    let text = "the API is disabled, because the cluster has no application";
    AdminError::new(ErrorCode::UnknownRequest, text).with_fix(managed::either(
        "add one with `xmpp app add`",
        "add one to spec.applications of the XmppCluster",
    ))
}

fn unauthorized() -> AdminError {
    AdminError::new(
        ErrorCode::Unauthorized,
        "the token is missing, wrong or revoked",
    )
    .with_fix(
        "send the application's current token as `Authorization: Bearer TOKEN`, or use the \
         current URL of its hook",
    )
}

fn too_many_failures() -> AdminError {
    AdminError::new(
        ErrorCode::TooManyRequests,
        "this address has sent too many wrong or revoked tokens",
    )
    .with_fix("use the application's current token, which is accepted without delay")
}

fn too_fast(name: &str, rate: u32) -> AdminError {
    let text = format!("application {name} exceeds its limit of {rate} requests per second");
    AdminError::new(ErrorCode::TooManyRequests, text)
        .with_fix("retry after a second, or ask an administrator to raise the application's limit")
}

/// An application may make the requests of this time at once.
const BURST_WINDOW: Duration = Duration::from_secs(2);
/// The requests of one application that wait for their answers.
const MAX_OPEN_REQUESTS: usize = 256;
/// The requests of one application that run at the same time, since each may hash a password or
/// search the store.
const MAX_CONCURRENT_REQUESTS: usize = 4;
/// The time between two reported refusals, after a burst.
const REPORT_COST: Duration = Duration::from_secs(2);
const FAILURES: Policy = Policy {
    failures: 30,
    per_source: 200,
    per_name: 1000,
    first: Duration::from_secs(1),
    longest: Duration::from_secs(1),
};

#[cfg(test)]
mod tests {
    use super::*;

    /// The requests that are admitted out of a thousand at one moment.
    fn flood(limits: &Limits, name: &str, rate: Option<u32>, now: Instant) -> Vec<Admitted> {
        let application = Application {
            name: name.to_owned(),
            requests_per_second: rate,
            ..Application::default()
        };
        let admit = |_| {
            limits
                .admit(application.clone(), TokenHash::of(name), now)
                .ok()
        };
        (0..1000).filter_map(admit).collect()
    }

    #[test]
    fn each_application_has_its_own_rate_and_refusals_cost_nothing() {
        let limits = Limits::new();
        let now = Instant::now();
        assert_eq!(flood(&limits, "shop", None, now).len(), 200);
        assert_eq!(flood(&limits, "alerts", Some(1), now).len(), 2);

        let later = now + Duration::from_secs(1);
        assert_eq!(flood(&limits, "shop", None, later).len(), 100);
    }

    #[test]
    fn an_answer_makes_room_for_one_more_open_request() {
        let limits = Limits::new();
        let now = Instant::now();
        let mut open = flood(&limits, "shop", Some(10_000), now);
        assert_eq!(open.len(), MAX_OPEN_REQUESTS);

        open.pop();
        assert_eq!(flood(&limits, "shop", Some(10_000), now).len(), 1);
    }
}
