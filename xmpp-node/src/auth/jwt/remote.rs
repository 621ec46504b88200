//! Keys of tokens that come from a URL: a set of keys (JWKS), or a key server with one file for
//! each `kid`, as Jitsi knows it.
//!
//! Keys are fetched when a token needs them. While their server does not answer, those that were
//! fetched before stay in force.
//!
//! | Bound | Value |
//! |---|---|
//! | a request | see [`crate::auth::http_client`]; three redirections |
//! | how long keys are kept | `max-age` of the answer, within [`LIFETIME`] |
//! | requests for one URL, which anybody can cause by an unknown `kid` or a wrong signature | one in [`FETCH_INTERVAL`]; after a failure, one in [`RETRY_DELAY`] for a key that is missing |
//! | files of a key server that have no key yet | [`MAX_UNKNOWN_FILES`] in the same time |
//! | files of a key server with keys | [`MAX_FILES`] |

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::HEXLOWER;
use parking_lot::Mutex;
use reqwest::header::CACHE_CONTROL;
use reqwest::{Response, StatusCode};
use tokio::time::Instant;
use xmpp_base::system::HashMap;

use super::keys::{self, Keys};
use crate::auth::http_client::{HttpClient, body, causes};
use crate::auth::outage::{Outage, Unanswered};
use crate::gate::PASS_FOR_LOGINS;

/// The bounds of how long keys are kept, in seconds.
const LIFETIME: RangeInclusive<u64> = 60..=6 * 3600;
const FETCH_INTERVAL: Duration = Duration::from_secs(10);
const RETRY_DELAY: Duration = Duration::from_secs(1);
const MAX_UNKNOWN_FILES: usize = 64;
const MAX_FILES: usize = 128;

/// Where keys come from, and those that were fetched.
pub(super) struct Remote {
    pub(super) url: String,
    pub(super) is_key_server: bool,
    files: Mutex<HashMap<String, Arc<File>>>,
    /// Why the last request has failed.
    last_error: Mutex<Option<String>>,
    client: HttpClient,
    outage: Outage,
}

/// What is known of one URL.
#[derive(Default)]
struct File {
    /// Is held during a request, so that all who need the keys share it.
    fetch_lock: tokio::sync::Mutex<()>,
    known: Mutex<Known>,
}

#[derive(Default)]
struct Known {
    /// The keys, with the time at which they are fetched again.
    keys: Option<(Arc<Keys>, Instant)>,
    /// When the pause after the last request ends.
    next: Option<Instant>,
    /// When the last request has failed, if it has.
    failed: Option<Instant>,
}

/// Whether a cached key with the right `kid` makes a request unnecessary.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cached {
    Trusted,
    Doubted,
}

impl Known {
    fn has_key(&self, kid: Option<&str>) -> bool {
        let mut keys = self.keys.iter().flat_map(|(keys, _)| &keys.usable);
        keys.any(|it| it.has_id(kid))
    }

    /// Whether the key is here, or the server has said that it has none.
    fn can_judge(&self, kid: Option<&str>) -> bool {
        self.has_key(kid) || self.next.is_some() && self.failed.is_none()
    }

    fn is_retry_due(&self, kid: Option<&str>) -> bool {
        !self.has_key(kid) && self.failed.is_some_and(|it| it.elapsed() >= RETRY_DELAY)
    }

    fn is_due(&self, kid: Option<&str>, cached: Cached) -> bool {
        let is_good = |(keys, until): &(Arc<Keys>, Instant)| {
            cached == Cached::Trusted
                && Instant::now() < *until
                && keys.usable.iter().any(|it| it.has_id(kid))
        };
        !self.keys.as_ref().is_some_and(is_good) && self.next.is_none_or(|it| it <= Instant::now())
    }
}

impl Remote {
    pub(super) fn new(url: &str, is_key_server: bool) -> Self {
        Self {
            url: url.to_owned(),
            is_key_server,
            files: Mutex::default(),
            last_error: Mutex::default(),
            outage: Outage::default(),
            client: HttpClient::new(PASS_FOR_LOGINS, url, None, 3),
        }
    }

    pub(super) fn last_error(&self) -> Option<String> {
        self.last_error.lock().clone()
    }

    /// The keys at hand for a token with this `kid`.
    pub(super) fn cached(&self, kid: Option<&str>) -> Option<Arc<Keys>> {
        let file = Arc::clone(self.files.lock().get(&self.url_for(kid)?)?);
        file.known
            .lock()
            .keys
            .as_ref()
            .map(|(keys, _)| Arc::clone(keys))
    }

    /// Fetches the keys for a token with this `kid` if that is due, and waits for a server that
    /// fails. Returns whether such a token can be judged.
    pub(super) async fn prepare(&self, kid: Option<&str>) -> bool {
        let attempt = || async {
            self.refresh(kid, Cached::Trusted).await;
            self.can_judge(kid)
                .then_some(())
                .ok_or(Unanswered::Repeatable)
        };

        let is_failing = || self.last_error.lock().is_some();
        // A login that is given up may have waited only for the renewal of its key.
        self.outage.outlast(is_failing, attempt).await.is_some() || self.can_judge(kid)
    }

    fn can_judge(&self, kid: Option<&str>) -> bool {
        self.url_for(kid).is_none_or(|url| {
            let file = self.files.lock().get(&url).cloned();
            file.is_some_and(|it| it.known.lock().can_judge(kid))
        })
    }

    /// Fetches the keys for a token with this `kid`, if that is due.
    pub(super) async fn refresh(&self, kid: Option<&str>, cached: Cached) {
        let Some((file, url)) = self
            .url_for(kid)
            .and_then(|url| Some((self.file(&url)?, url)))
        else {
            return;
        };
        let is_due = || {
            let known = file.known.lock();
            known.is_due(kid, cached) || known.is_retry_due(kid)
        };
        if !is_due() {
            return;
        }
        let _guard = file.fetch_lock.lock().await;
        if !is_due() {
            return;
        }

        let fetched = self.fetch(&url).await;
        *self.last_error.lock() = fetched.as_ref().err().cloned();
        let mut known = file.known.lock();
        known.next = Some(Instant::now() + FETCH_INTERVAL);
        known.failed = fetched.is_err().then(Instant::now);
        match fetched {
            Ok(keys) => known.keys = keys,
            Err(fault) => tracing::warn!(
                fault,
                "cannot fetch the token keys; the previous keys remain in use"
            ),
        }
    }

    fn url_for(&self, kid: Option<&str>) -> Option<String> {
        if !self.is_key_server {
            return Some(self.url.clone());
        }
        let hash = HEXLOWER.encode(digest(&SHA256, kid?.as_bytes()).as_ref());
        Some(format!("{}/{hash}.pem", self.url.trim_end_matches('/')))
    }

    fn file(&self, url: &str) -> Option<Arc<File>> {
        let mut files = self.files.lock();
        if !files.contains_key(url) {
            let until = |file: &Arc<File>| file.known.lock().keys.as_ref().map(|(_, until)| *until);
            files.retain(|_, file| {
                until(file).is_some()
                    || Arc::strong_count(file) > 1
                    || !file.known.lock().is_due(None, Cached::Trusted)
            });
            let good: Vec<(Instant, &String)> = files
                .iter()
                .filter_map(|(url, file)| Some((until(file)?, url)))
                .collect();
            if files.len() - good.len() >= MAX_UNKNOWN_FILES {
                return None;
            }
            if let Some(oldest) = good
                .iter()
                .min()
                .filter(|_| good.len() > MAX_FILES)
                .map(|(_, url)| (*url).clone())
            {
                files.remove(&oldest);
            }
        }
        Some(Arc::clone(files.entry(url.to_owned()).or_default()))
    }

    /// `None`: the key server has no such key, or not any more.
    async fn fetch(&self, url: &str) -> Result<Option<(Arc<Keys>, Instant)>, String> {
        let client = self.client.get().await?;
        let response = client.get(url).send().await.map_err(causes)?;
        match response.status() {
            StatusCode::OK => {}
            // S3 answers 403 for a missing file.
            StatusCode::NOT_FOUND | StatusCode::GONE | StatusCode::FORBIDDEN
                if self.is_key_server =>
            {
                return Ok(None);
            }
            status => return Err(format!("the server returned {status}")),
        }
        let lifetime = lifetime(&response);
        let body = body(response).await?;
        let keys = if self.is_key_server {
            keys::single(&body)
        } else {
            keys::set(&body)
        };
        let keys = keys
            .and_then(Keys::without_secrets)
            .map_err(|reason| format!("the response {reason}"))?;
        Ok(Some((Arc::new(keys), Instant::now() + lifetime)))
    }
}

fn lifetime(response: &Response) -> Duration {
    let directives = response
        .headers()
        .get_all(CACHE_CONTROL)
        .iter()
        .filter_map(|it| it.to_str().ok())
        .flat_map(|it| it.split(','));
    let seconds = directives
        .filter_map(|it| it.trim().strip_prefix("max-age=")?.parse::<u64>().ok())
        .min();
    Duration::from_secs(
        seconds
            .unwrap_or(3600)
            .clamp(*LIFETIME.start(), *LIFETIME.end()),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_doubted_key_is_fetched_again_after_the_pause() {
        let keys = Arc::new(keys::single(b"any").expect("a key"));
        let due = |pause| {
            let known = Known {
                keys: Some((Arc::clone(&keys), Instant::now() + 100 * FETCH_INTERVAL)),
                next: Some(Instant::now() + pause),
                failed: None,
            };
            [Cached::Trusted, Cached::Doubted].map(|it| known.is_due(Some("1"), it))
        };

        assert_eq!(due(Duration::ZERO), [false, true]);
        assert_eq!(due(10 * FETCH_INTERVAL), [false, false]);
    }
}
