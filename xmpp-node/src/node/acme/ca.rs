//! The connection to the CA: HTTP for `instant_acme`, the account, and the meaning of errors.
//!
//! Bounds: a request takes [`TIMEOUT`], and `Retry-After` is at most [`MAX_PAUSE_MS`].

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::header::RETRY_AFTER;
use hyper::{Request, Response};
use instant_acme::{Account, BodyWrapper, BytesResponse, Error, Key, Problem};
use jiff::fmt::rfc2822::DateTimeParser;
use rustls::pki_types::PrivatePkcs8KeyDer;
use secrecy::ExposeSecret as _;
use xmpp_base::security::sealing::SealingKey;
use xmpp_base::system;
use xmpp_core::modules::acme::Settings;

use super::plan::DAY;
use crate::auth::http_client::{HttpClient, body, causes};
use crate::gate::Pass;

/// What is authenticated with the sealed account key.
const LABEL: &str = "ACME account key";
const TIMEOUT: Duration = Duration::from_secs(30);
/// In milliseconds. The longest rate limit of Let's Encrypt lasts a week.
const MAX_PAUSE_MS: u64 = 7 * DAY;

/// A new account key, sealed.
pub(crate) fn new_account_key(sealing: &SealingKey) -> anyhow::Result<Vec<u8>> {
    let (_, key) = Key::generate_pkcs8()?;
    Ok(sealing.seal(LABEL, key.secret_pkcs8_der())?)
}

/// One CA.
pub(super) struct Ca {
    client: HttpClient,
    directory: String,
    account_key: Vec<u8>,
    /// Two requests at once could create two accounts.
    registering: tokio::sync::Mutex<()>,
}

/// The time before which the CA has refused further requests, in Unix milliseconds.
pub(super) type RetryAfter = Arc<AtomicU64>;

impl Ca {
    pub(super) fn new(pass: Pass, settings: &Settings, account_key: Vec<u8>) -> Self {
        // The request that set them has checked them. If they cannot be read, nobody is trusted.
        let authorities = settings.ca.as_ref();
        let authorities =
            authorities.map(|it| xmpp_files::pem::stored_certificates(it).unwrap_or_default());
        Self {
            client: HttpClient::new(pass, &settings.directory, authorities, 0),
            directory: settings.directory.clone(),
            account_key,
            registering: tokio::sync::Mutex::new(()),
        }
    }

    /// Whether the CA gives any response. This request counts towards no limit of an account.
    pub(super) async fn is_reachable(&self) -> bool {
        match self.client.get().await {
            Ok(client) => client.get(&self.directory).send().await.is_ok(),
            Err(_) => false,
        }
    }

    /// The account of the cluster's key. The CA creates it at the first call, and finds it
    /// afterwards (RFC 8555, 7.3.1).
    pub(super) async fn account(
        &self,
        sealing: &SealingKey,
        retry_after: &RetryAfter,
    ) -> anyhow::Result<Account> {
        let secret = sealing.open(LABEL, &self.account_key)?;
        let der = PrivatePkcs8KeyDer::from(secret.expose_secret().to_vec());
        let key = (Key::from_pkcs8_der(der.clone_key())?, der.into());
        let http = Http {
            client: self.client.clone(),
            retry_after: Arc::clone(retry_after),
        };
        let _alone = self.registering.lock().await;
        let builder = Account::builder_with_http(Box::new(http));
        Ok(builder
            .create_from_key(key, self.directory.clone())
            .await?
            .0)
    }
}

/// Whether the CA has rejected the request itself, so that repeating it is of no use.
pub(super) fn is_rejection(error: &Error) -> bool {
    let passes = |it: &Problem| {
        it.status.is_some_and(|it| it >= 500) || is_kind(it, &["rateLimited", "badNonce"])
    };
    matches!(error, Error::Api(problem) if !passes(problem))
}

/// Whether the CA's request for the challenge did not reach a member.
pub(super) fn is_unreachable(problem: &Problem) -> bool {
    is_kind(
        problem,
        &[
            "connection",
            "dns",
            "incorrectResponse",
            "tls",
            "unauthorized",
        ],
    )
}

/// Whether a problem has one of these types (RFC 8555, 6.7).
fn is_kind(problem: &Problem, kinds: &[&str]) -> bool {
    let kind = problem.r#type.as_deref().unwrap_or_default();
    let kind = kind.strip_prefix("urn:ietf:params:acme:error:");
    kind.is_some_and(|it| kinds.contains(&it))
}

#[derive(Clone)]
struct Http {
    client: HttpClient,
    retry_after: RetryAfter,
}

impl instant_acme::HttpClient for Http {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> Pin<Box<dyn Future<Output = Result<BytesResponse, Error>> + Send>> {
        let this = self.clone();
        Box::pin(async move {
            let url = request.uri().to_string();
            let sent = this.send(&url, request).await;
            sent.map_err(|cause| {
                Error::Other(format!("the request to {url} failed: {cause}").into())
            })
        })
    }
}

impl Http {
    async fn send(
        &self,
        url: &str,
        request: Request<BodyWrapper<Bytes>>,
    ) -> Result<BytesResponse, String> {
        let (parts, content) = request.into_parts();
        let Ok(content) = content.collect().await;
        let request = self.client.get().await?.request(parts.method, url);
        let request = request.headers(parts.headers).body(content.to_bytes());
        let response = request.timeout(TIMEOUT).send().await.map_err(causes)?;
        let status = response.status();
        let mut headers = response.headers().clone();
        let now = system::now().unix_ms();
        let pause = headers.remove(RETRY_AFTER);
        if let Some(pause) = pause.and_then(|it| pause_of(it.to_str().ok()?, now)) {
            // The library panics if the time overflows.
            headers.insert(RETRY_AFTER, pause.div_ceil(1000).into());
            if !status.is_success() {
                self.retry_after.fetch_max(now + pause, Ordering::Relaxed);
            }
        }
        let content = body(response).await?;
        if !status.is_success() && !content.trim_ascii_start().starts_with(b"{") {
            return Err(format!("HTTP {status}"));
        }
        let mut response = Response::new(Full::new(Bytes::from(content)));
        *response.status_mut() = status;
        *response.headers_mut() = headers;
        Ok(response.into())
    }
}

/// The value of `Retry-After` (RFC 9110, 10.2.3) in milliseconds from `now`.
fn pause_of(value: &str, now: u64) -> Option<u64> {
    let until_date = || {
        let date = DateTimeParser::new().parse_timestamp(value).ok()?;
        Some(
            u64::try_from(date.as_millisecond())
                .ok()?
                .saturating_sub(now),
        )
    };
    let seconds = value.trim().parse::<u64>().ok();
    let pause = seconds
        .map(|it| it.saturating_mul(1000))
        .or_else(until_date)?;
    Some(pause.min(MAX_PAUSE_MS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rfc_9110_10_2_3_retry_after_is_a_delay_or_a_date() {
        for (value, expected) in [
            ("120", Some(120_000)),
            ("Thu, 01 Jan 1970 00:01:00 GMT", Some(59_000)),
            ("18446744073709551615", Some(MAX_PAUSE_MS)),
            ("soon", None),
        ] {
            assert_eq!(pause_of(value, 1000), expected, "{value}");
        }
    }
}
