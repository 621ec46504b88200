//! The HTTP client through which the library reaches a store. It has the project's TLS and trust,
//! keeps what the last answer said, and evens out the dialects of stores.
//!
//! The names in a list are read here. The library would refuse a whole page for one name that it
//! cannot use, or for one entry without a time.
//!
//! Bounds: [`TIMEOUT`] for an answer, and more for content at [`MIN_BYTES_PER_SECOND`];
//! [`MAX_ANSWER_BYTES`] for a list or a refusal.

use std::cell::RefCell;
use std::sync::Arc;
use std::time::Duration;

use http_body_util::{BodyExt as _, Limited};
use hyper::header::{ETAG, HeaderValue};
use hyper::{Method, StatusCode};
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use percent_encoding::percent_decode_str;
use quick_xml::escape::escape;
use reqwest::{Client, Url, redirect};
use rustls::pki_types::CertificateDer;
use serde::Deserialize;
use tokio::sync::OnceCell;
use tokio::time::timeout;
use xmpp_base::system::spawn_blocking;

use super::{Answer, Error, LastRequest, Settings};
use crate::{Route, Trust};

/// The longest wait for a response, or for its next piece.
pub const TIMEOUT: Duration = Duration::from_secs(60);
/// The slowest transfer that is waited for, bytes a second.
const MIN_BYTES_PER_SECOND: u64 = 64 * 1024;
/// A page of a list has at most 1000 names of 1024 bytes, and some facts about each.
const MAX_ANSWER_BYTES: usize = 4 << 20;
/// Error codes that come with a 4xx status, although the same request can succeed later.
const TRANSIENT: [&str; 9] = [
    "ConditionalRequestConflict",
    "IDPCommunicationError",
    "IncompleteBody",
    "OperationAborted",
    "RequestTimeout",
    "RequestTimeoutException",
    "SlowDown",
    "Throttling",
    "ThrottlingException",
];

/// See the module documentation.
#[derive(Clone, Debug)]
pub(super) struct Transport {
    /// The origin of the store.
    store: String,
    authorities: Arc<[CertificateDer<'static>]>,
    /// Built at the first request, since that reads the CAs of the system.
    client: Arc<OnceCell<Client>>,
}

/// What the transport has seen of one operation.
#[derive(Debug, Default)]
struct Seen {
    last: LastRequest,
    keys: Vec<String>,
}

tokio::task_local! {
    // The library offers no way to pass a value to the transport with each operation, and
    // operations run concurrently.
    static SEEN: RefCell<Seen>;
}

/// Runs an operation of the library.
///
/// # Errors
/// The error of the operation, with its last request.
pub async fn observed<T>(
    operation: impl Future<Output = object_store::Result<T>>,
) -> Result<T, Error> {
    recorded(operation).await.map(|(value, _)| value)
}

/// Like [`observed`], and also returns the keys in all pages that the operation has listed.
pub(super) async fn recorded<T>(
    operation: impl Future<Output = object_store::Result<T>>,
) -> Result<(T, Vec<String>), Error> {
    let run = async { (operation.await, SEEN.with(RefCell::take)) };
    match SEEN.scope(RefCell::default(), run).await {
        (Ok(value), seen) => Ok((value, seen.keys)),
        (Err(source), seen) => Err(Error {
            last: Box::new(seen.last),
            source: Box::new(source),
        }),
    }
}

fn record(change: impl FnOnce(&mut Seen)) {
    // Outside of `recorded`, nobody wants to know.
    let _ = SEEN.try_with(|seen| change(&mut seen.borrow_mut()));
}

impl Transport {
    pub(super) fn new(settings: &Settings) -> Self {
        Self {
            store: settings.endpoint.origin().ascii_serialization(),
            authorities: settings.authorities.as_slice().into(),
            client: Arc::default(),
        }
    }

    pub(super) async fn http(&self) -> anyhow::Result<&Client> {
        let authorities = Arc::clone(&self.authorities);
        let build = move || {
            let builder = crate::builder(Route::Proxied, Trust::SystemAnd(&authorities))?;
            // A redirect would carry a signature for another host.
            anyhow::Ok(builder.redirect(redirect::Policy::none()).build()?)
        };
        let built = || async { spawn_blocking(build).await? };
        self.client.get_or_try_init(built).await
    }

    async fn exchange(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let undecodable = |error| HttpError::new_boxed(HttpErrorKind::Decode, error);
        let url =
            Url::parse(&request.uri().to_string()).map_err(|error| undecodable(error.into()))?;
        let origin = url.origin().ascii_serialization();
        record(|seen| {
            seen.last = LastRequest {
                is_store: origin == self.store,
                origin,
                answer: None,
            };
        });
        let client = self.http().await;
        let client =
            client.map_err(|error| HttpError::new_boxed(HttpErrorKind::Unknown, error.into()))?;
        let lists = url.query_pairs().any(|(name, _)| name == "list-type");
        let stores = request.method() == Method::PUT && url.query().is_none_or(str::is_empty);
        let mut response = client.call(request).await?;
        if response.status().is_success() && !lists {
            if stores {
                // The library insists on it, though nothing here needs it.
                response
                    .headers_mut()
                    .entry(ETAG)
                    .or_insert(HeaderValue::from_static("\"\""));
            }
            return Ok(response);
        }
        let (mut head, body) = response.into_parts();
        let body = Limited::new(body, MAX_ANSWER_BYTES).collect().await;
        let body = body.map_err(|error| HttpError::new_boxed(HttpErrorKind::Interrupted, error))?;
        let text = String::from_utf8_lossy(&body.to_bytes()).into_owned();
        if let Some((keys, next)) = head.status.is_success().then(|| page(&text)).flatten() {
            record(|seen| seen.keys.extend(keys));
            let next = next.map(|it| {
                format!(
                    "<NextContinuationToken>{}</NextContinuationToken>",
                    escape(it)
                )
            });
            let rest = format!(
                "<ListBucketResult>{}</ListBucketResult>",
                next.unwrap_or_default()
            );
            return Ok(HttpResponse::from_parts(head, rest.into()));
        }

        let answer = Answer::read(head.status, &head.headers, &text);
        let is_transient = answer
            .code
            .as_deref()
            .is_some_and(|it| TRANSIENT.contains(&it));
        if is_transient && head.status.is_client_error() {
            // The library decides by the status alone whether it retries.
            head.status = StatusCode::REQUEST_TIMEOUT;
        }
        record(|seen| seen.last.answer = Some(answer));
        if head.status.is_success() {
            Err(undecodable("the response is not an object list".into()))
        } else {
            Ok(HttpResponse::from_parts(head, text.into()))
        }
    }
}

#[async_trait::async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let time = TIMEOUT
            + Duration::from_secs(request.body().content_length() as u64 / MIN_BYTES_PER_SECOND);
        let response = timeout(time, self.exchange(request)).await;
        response.map_err(|elapsed| HttpError::new(HttpErrorKind::Timeout, elapsed))?
    }
}

impl HttpConnector for Transport {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

/// The keys in a page of a list, in whatever namespace, and the token of the next page. `None` if
/// the text is no such page.
fn page(text: &str) -> Option<(Vec<String>, Option<String>)> {
    #[derive(Deserialize)]
    struct Page {
        #[serde(default, rename = "$value")]
        children: Vec<Child>,
    }
    // Stores write these in any order.
    #[derive(Deserialize)]
    enum Child {
        Contents {
            #[serde(rename = "Key")]
            key: String,
        },
        NextContinuationToken(String),
        EncodingType(String),
        #[serde(other)]
        Other,
    }
    if !text.contains("ListBucket") {
        return None;
    }
    let page: Page = quick_xml::de::from_str(text).ok()?;
    let mut keys = Vec::new();
    let mut next = None;
    let mut is_encoded = false;
    for child in page.children {
        match child {
            Child::Contents { key } => keys.push(key),
            Child::NextContinuationToken(token) => next = Some(token).filter(|it| !it.is_empty()),
            Child::EncodingType(name) => is_encoded = name == "url",
            Child::Other => {}
        }
    }
    for key in keys.iter_mut().filter(|_| is_encoded) {
        *key = percent_decode_str(&key.replace('+', " "))
            .decode_utf8_lossy()
            .into_owned();
    }
    Some((keys, next))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_is_read_in_each_dialect_and_a_web_page_is_none() {
        let list = |inner: &str| {
            page(&format!(
                "<ListBucketResult xmlns='urn:any'>{inner}</ListBucketResult>"
            ))
        };
        let keys = "<Contents><Key>a+b%2Fc</Key></Contents><CommonPrefixes><Prefix>p/</Prefix></CommonPrefixes><Name>b</Name><Contents><Key>/&amp;</Key></Contents>";
        let found = |keys: [&str; 2], next: Option<&str>| {
            Some((keys.map(str::to_owned).to_vec(), next.map(str::to_owned)))
        };
        assert_eq!(
            list(&format!("{keys}<NextContinuationToken/>")),
            found(["a+b%2Fc", "/&"], None)
        );
        let more =
            "<EncodingType>url</EncodingType><NextContinuationToken>2+/=</NextContinuationToken>";
        assert_eq!(
            list(&format!("{more}{keys}")),
            found(["a b/c", "/&"], Some("2+/="))
        );
        assert_eq!(page("<html><body>Log in</body></html>"), None);
    }
}
