//! The HTTP client through which the library reaches a store. It has the project's TLS and trust, keeps what the last answer
//! said, and evens out the dialects of stores.
//!
//! The names in a list are read here. The library would refuse a whole page for one name that it cannot use, or for one
//! entry without a time.
//!
//! Bounds: [`PATIENCE`] for an answer, and more for content at [`SLOWEST`]; [`MAX_ANSWER_BYTES`] for a list or a refusal.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use http_body_util::{BodyExt as _, Limited};
use hyper::Method;
use hyper::header::{ETAG, HeaderValue};
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use percent_encoding::percent_decode_str;
use quick_xml::escape::escape;
use reqwest::{Client, Url, redirect};
use rustls::{ClientConfig, RootCertStore};
use serde::Deserialize;
use tokio::time::timeout;
use xmpp_files::pem;
use xmpp_node_client::tls::provider;

use super::cause::{Answered, Last};
use super::set;
use crate::Failure;

pub(super) const PATIENCE: Duration = Duration::from_secs(60);
/// The slowest transfer that is waited for, bytes a second.
const SLOWEST: u64 = 64 * 1024;
/// A page of a list has at most 1000 names of 1024 bytes, and some facts about each.
const MAX_ANSWER_BYTES: usize = 4 << 20;

/// See the module documentation. Clones share what they have seen.
#[derive(Clone, Debug)]
pub(super) struct Transport {
    /// Uses the proxies that `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY` name.
    client: Client,
    /// For link-local services of credentials, which no proxy can reach.
    direct: Client,
    /// The origin of the store.
    store: String,
    seen: Arc<Mutex<Seen>>,
}

#[derive(Debug, Default)]
struct Seen {
    last: Last,
    keys: Vec<String>,
}

impl Transport {
    pub(super) fn new(store: &Url) -> Result<Self, Failure> {
        let tls = trust()?;
        // A redirect would carry a signature for another host.
        let builder = || {
            Client::builder()
                .tls_backend_preconfigured(tls.clone())
                .redirect(redirect::Policy::none())
        };
        let failed = |error: reqwest::Error| Failure::Local(error.to_string());
        Ok(Self {
            client: builder().build().map_err(failed)?,
            direct: builder().no_proxy().build().map_err(failed)?,
            store: store.origin().ascii_serialization(),
            seen: Arc::default(),
        })
    }

    pub(super) fn store(&self) -> &str {
        &self.store
    }

    /// How the last request has ended.
    pub(super) fn last(&self) -> Last {
        self.seen().last.clone()
    }

    /// The keys in all pages that were listed since the last call.
    pub(super) fn take_keys(&self) -> Vec<String> {
        std::mem::take(&mut self.seen().keys)
    }

    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn exchange(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let undecodable = |error| HttpError::new_boxed(HttpErrorKind::Decode, error);
        let url =
            Url::parse(&request.uri().to_string()).map_err(|error| undecodable(error.into()))?;
        let origin = url.origin().ascii_serialization();
        self.seen().last = Last {
            is_store: origin == self.store,
            origin,
            answer: None,
        };
        let lists = url.query_pairs().any(|(name, _)| name == "list-type");
        let stores = request.method() == Method::PUT && url.query().is_none_or(str::is_empty);
        let host = url.host_str().unwrap_or_default();
        let client = match host.starts_with("169.254.") || host.starts_with("[fd00:ec2:") {
            true => &self.direct,
            false => &self.client,
        };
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
        let (head, body) = response.into_parts();
        let body = Limited::new(body, MAX_ANSWER_BYTES).collect().await;
        let body = body.map_err(|error| HttpError::new_boxed(HttpErrorKind::Interrupted, error))?;
        let text = String::from_utf8_lossy(&body.to_bytes()).into_owned();
        if let Some((keys, next)) = head.status.is_success().then(|| page(&text)).flatten() {
            self.seen().keys.extend(keys);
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
        self.seen().last.answer = Some(Answered::read(head.status, &head.headers, &text));
        match head.status.is_success() {
            true => Err(undecodable("the answer is no list".into())),
            false => Ok(HttpResponse::from_parts(head, text.into())),
        }
    }
}

#[async_trait::async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let time = PATIENCE + Duration::from_secs(request.body().content_length() as u64 / SLOWEST);
        let response = timeout(time, self.exchange(request)).await;
        response.map_err(|elapsed| HttpError::new(HttpErrorKind::Timeout, elapsed))?
    }
}

impl HttpConnector for Transport {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

/// The keys in a page of a list, in whatever namespace, and the token of the next page. `None` if the text is no such page.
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
    let page: Page = quick_xml::de::from_str(text)
        .ok()
        .filter(|_| text.contains("ListBucket"))?;
    let (mut keys, mut next, mut is_encoded) = (Vec::new(), None, false);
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

/// Trusts the CAs of this machine, and those in the file that `AWS_CA_BUNDLE` names.
fn trust() -> Result<ClientConfig, Failure> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    if let Some(file) = set("AWS_CA_BUNDLE") {
        let refused = |why: String| {
            Failure::refused(
                format!("AWS_CA_BUNDLE: {file}: {why}"),
                "name a file with certificates in PEM",
            )
        };
        let bytes = std::fs::read(&file).map_err(|error| refused(error.to_string()))?;
        let further = pem::certificates(&bytes).map_err(|fault| refused(fault.to_string()))?;
        roots.add_parsable_certificates(further);
    }
    let config = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(|error| Failure::Local(error.to_string()))?;
    Ok(config.with_root_certificates(roots).with_no_client_auth())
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
