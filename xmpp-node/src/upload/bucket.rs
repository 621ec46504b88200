//! A bucket of S3 for files. Clients send to it and fetch from it by URLs that nodes sign; the library `rusty-s3` computes the signatures.
//!
//! The only credentials are those in the settings. Requests go only to the endpoint, and follow no redirection.
//!
//! Bounds: [`PATIENCE`] and [`ANSWER_BYTES`] for each request, and [`LISTED`] objects in one list.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use quick_xml::events::Event;
use reqwest::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use reqwest::redirect::Policy;
use reqwest::{Client, RequestBuilder, StatusCode, Url};
use rusty_s3::{Credentials, Method, S3Action as _, UrlStyle};
use secrecy::ExposeSecret as _;
use tokio::sync::OnceCell;
use xmpp_core::modules::upload::{Head, SLOT_SECONDS, uploads};
use xmpp_node_api::admin::{Upload, UploadBucket};

use super::headers;
use crate::connection::StreamContext;

/// What the sealed settings are bound to. No domain and no user has such a name.
pub(crate) const SEALED_FOR: &str = "upload settings";
const PATIENCE: Duration = Duration::from_secs(8);
const ANSWER_BYTES: usize = 1 << 20;
const LISTED: &str = "200";
/// How long a URL for a GET can be used. A player asks it for further ranges.
const GET_TIME: Duration = Duration::from_secs(3600);
/// The same for all other requests.
const SHORT_TIME: Duration = Duration::from_secs(SLOT_SECONDS);

/// A bucket with the means to use it.
#[derive(Debug)]
pub(crate) struct Bucket {
    place: rusty_s3::Bucket,
    credentials: Credentials,
    client: OnceCell<Client>,
}

/// The bucket of the cluster, and the sealed settings from which it was opened.
#[derive(Debug, Default)]
pub(super) struct Opened(Mutex<Option<(Vec<u8>, Arc<Bucket>)>>);

/// Opens sealed settings.
pub(crate) fn unseal(context: &StreamContext, sealed: &[u8]) -> Option<Upload> {
    let opened = context.sealing.load_full()?.open(SEALED_FOR, sealed).ok()?;
    serde_json::from_slice(opened.expose_secret()).ok()
}

impl Opened {
    pub(super) fn get(&self, context: &StreamContext) -> Option<Arc<Bucket>> {
        let sealed = uploads(&context.applied.router()).bucket()?.to_vec();
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if known.as_ref().is_none_or(|(of, _)| *of != sealed) {
            let bucket = Bucket::new(&unseal(context, &sealed)?.bucket?).ok()?;
            *known = Some((sealed, Arc::new(bucket)));
        }
        known.as_ref().map(|(_, bucket)| Arc::clone(bucket))
    }
}

impl Bucket {
    /// Sends nothing yet. The name of the bucket goes into the path, unless the host of the endpoint begins with it.
    pub(crate) fn new(settings: &UploadBucket) -> Result<Self, String> {
        let bad = |error: &dyn std::fmt::Display| format!("its endpoint cannot be used: {error}");
        let mut url = Url::parse(&settings.endpoint).map_err(|it| bad(&it))?;
        let service = url
            .domain()
            .and_then(|it| it.strip_prefix(&settings.name)?.strip_prefix('.'));
        // `files.example.test` is rather a service than the bucket `files` of `example.test`.
        let style = match service
            .filter(|it| it.matches('.').count() > 1)
            .map(str::to_owned)
        {
            Some(service) => url
                .set_host(Some(&service))
                .map(|()| UrlStyle::VirtualHost)
                .map_err(|it| bad(&it))?,
            None => UrlStyle::Path,
        };
        let region = settings.region.as_deref().unwrap_or("us-east-1").to_owned();
        Ok(Self {
            place: rusty_s3::Bucket::new(url, style, settings.name.clone(), region)
                .map_err(|it| bad(&it))?,
            credentials: Credentials::new(
                &settings.access_key_id,
                settings.secret_access_key.expose(),
            ),
            client: OnceCell::new(),
        })
    }

    /// The URL for the PUT of a file. The bucket refuses another length, and another type than a declared one.
    pub(super) fn put_url(&self, key: &str, head: &Head) -> Url {
        let mut put = self.place.put_object(Some(&self.credentials), key);
        put.headers_mut()
            .insert("content-length", head.size.to_string());
        if let Some(declared) = &head.content_type {
            put.headers_mut().insert("content-type", declared.as_str());
        }
        put.sign(SHORT_TIME)
    }

    /// The URL for the GET of a file. Its signature covers the headers of the answer, so nobody can get the file as a page.
    pub(super) fn get_url(&self, key: &str, head: &Head) -> Url {
        let mut get = self.place.get_object(Some(&self.credentials), key);
        let (content_type, disposition) = headers::presentation(head);
        get.query_mut()
            .insert("response-content-type", content_type);
        get.query_mut()
            .insert("response-content-disposition", disposition);
        get.query_mut()
            .insert("response-cache-control", headers::CACHING);
        get.sign(GET_TIME)
    }

    /// The first keys that begin in this way, in their order.
    pub(super) async fn list(&self, prefix: &str) -> Result<Vec<String>, String> {
        // The library has this request only together with a parser for XML of its own.
        let url = rusty_s3::signing::sign(
            &jiff::Timestamp::now(),
            Method::Get,
            self.place.base_url().clone(),
            self.credentials.key(),
            self.credentials.secret(),
            None,
            self.place.region(),
            SHORT_TIME.as_secs(),
            [("list-type", "2"), ("max-keys", LISTED), ("prefix", prefix)].into_iter(),
            std::iter::empty(),
        );
        let answer = self.ask("a list", |it| it.get(url)).await?.accepted()?;
        let keys = texts(&answer.body, "ListBucketResult", "Key")
            .ok_or("its answer is no list of objects")?;
        Ok(keys
            .into_iter()
            .filter(|it| it.starts_with(prefix))
            .collect())
    }

    pub(super) async fn delete(&self, key: &str) -> Result<(), String> {
        let url = self
            .place
            .delete_object(Some(&self.credentials), key)
            .sign(SHORT_TIME);
        self.ask("a DELETE", |it| it.delete(url))
            .await?
            .accepted()
            .map(drop)
    }

    /// Does with a small page all that is done with files, and sees that no browser would run it. `key` is not in use.
    pub(crate) async fn probe(&self, key: &str) -> Result<(), String> {
        const PAGE: &str = "<p>This object tests the bucket, and can be deleted.</p>";
        let head = Head {
            name: "probe".to_owned(),
            content_type: Some("text/html".to_owned()),
            size: PAGE.len() as u64,
            in_bucket: true,
            attempt: 0,
        };
        let put = |it: &Client| {
            it.put(self.put_url(key, &head))
                .header(CONTENT_TYPE, "text/html")
                .body(PAGE)
        };
        self.ask("a PUT", put).await?.accepted()?;
        let tried = async {
            let got = self
                .ask("a GET", |it| it.get(self.get_url(key, &head)))
                .await?
                .accepted()?;
            if got.body != PAGE || !got.is_attachment {
                return Err(
                    "it does not serve a file with the headers that a signed URL names".to_owned(),
                );
            }
            if self
                .ask("a GET", |it| it.get(self.place.object_url(key)))
                .await?
                .status
                .is_success()
            {
                return Err("anybody can read it, so a file could run as a page".to_owned());
            }
            let is_listed = self.list(key).await?.iter().any(|it| it == key);
            is_listed
                .then_some(())
                .ok_or_else(|| "it does not list its objects".to_owned())
        };
        tried.await.and(self.delete(key).await)
    }

    async fn ask(
        &self,
        what: &'static str,
        request: impl FnOnce(&Client) -> RequestBuilder,
    ) -> Result<Answer, String> {
        // The URL has a signature.
        let failed = |error: reqwest::Error| {
            format!(
                "{what} has failed: {:#}",
                anyhow::Error::new(error.without_url())
            )
        };
        let client = self.client.get_or_try_init(|| self.client()).await?;
        let mut response = request(client).send().await.map_err(failed)?;
        let has = |name, start: &str| {
            response
                .headers()
                .get(name)
                .is_some_and(|it| it.as_bytes().starts_with(start.as_bytes()))
        };
        let is_attachment =
            has(CONTENT_TYPE, headers::ANY_TYPE) && has(CONTENT_DISPOSITION, "attachment");
        let (status, mut body) = (response.status(), Vec::new());
        while let Some(chunk) = response.chunk().await.map_err(failed)? {
            body.extend_from_slice(&chunk);
            if body.len() > ANSWER_BYTES {
                return Err(format!("its answer to {what} is longer than 1 MiB"));
            }
        }
        Ok(Answer {
            what,
            status,
            is_attachment,
            body: String::from_utf8_lossy(&body).into_owned(),
        })
    }

    async fn client(&self) -> Result<Client, String> {
        let has_tls = self.place.base_url().scheme() == "https";
        let build = move || {
            crate::tls::install_provider();
            let builder = Client::builder().timeout(PATIENCE).redirect(Policy::none());
            if has_tls {
                builder
            } else {
                builder.tls_certs_only([])
            }
            .build()
        };
        // It reads the CAs of the system.
        let built = tokio::task::spawn_blocking(build)
            .await
            .map_err(|it| it.to_string())?;
        built.map_err(|error| format!("{:#}", anyhow::Error::new(error)))
    }
}

struct Answer {
    what: &'static str,
    status: StatusCode,
    is_attachment: bool,
    body: String,
}

impl Answer {
    /// Of an error only the code is told, since the rest may repeat the signed request.
    fn accepted(self) -> Result<Self, String> {
        if self.status.is_success() {
            return Ok(self);
        }
        let code = texts(&self.body, "Error", "Code").and_then(|mut it| it.pop());
        let code =
            code.filter(|it| it.len() <= 64 && it.bytes().all(|it| it.is_ascii_alphanumeric()));
        let code = code.map(|it| format!(" ({it})")).unwrap_or_default();
        Err(format!(
            "it answers {} with {}{code}",
            self.what, self.status
        ))
    }
}

/// The texts of all elements with a name, if the document has this root. A text with an entity is none of ours, and is left out.
fn texts(document: &str, root: &str, name: &str) -> Option<Vec<String>> {
    let mut reader = quick_xml::Reader::from_str(document);
    let (mut found, mut has_root, mut open) = (Vec::new(), false, None);
    loop {
        match reader.read_event().ok()? {
            Event::Start(tag) if !has_root => {
                has_root = (tag.local_name().into_inner() == root).then_some(true)?
            }
            Event::Start(tag) => open = (tag.local_name().into_inner() == name).then(String::new),
            Event::Text(text) => open
                .iter_mut()
                .for_each(|it| it.push_str(&text.xml10_content())),
            Event::End(_) => found.extend(open.take()),
            Event::Eof => return has_root.then_some(found),
            _ => open = None,
        }
    }
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::Secret;

    use super::*;

    #[test]
    fn the_bucket_is_in_the_path_unless_the_host_begins_with_it() {
        for (endpoint, base) in [
            (
                "https://s3.example.test:9000",
                "https://s3.example.test:9000/files/",
            ),
            (
                "https://files.example.test",
                "https://files.example.test/files/",
            ),
            (
                "https://files.s3.example.test",
                "https://files.s3.example.test/",
            ),
        ] {
            let bucket = Bucket::new(&UploadBucket {
                endpoint: endpoint.to_owned(),
                name: "files".to_owned(),
                region: None,
                access_key_id: "id".to_owned(),
                secret_access_key: Secret::new("hidden".to_owned()),
            });
            let bucket = bucket.expect("a bucket");
            assert_eq!(bucket.place.base_url().as_str(), base);
            assert!(!format!("{bucket:?}").contains("hidden"));
        }
    }

    #[test]
    fn a_page_of_a_proxy_is_no_empty_list() {
        let keys = |document| texts(document, "ListBucketResult", "Key");
        let list = "<?xml version='1.0'?><ListBucketResult><Contents><Key>a/b</Key></Contents><Contents><Key>c&amp;d</Key></Contents></ListBucketResult>";
        assert_eq!(keys(list), Some(vec!["a/b".to_owned()]));
        assert_eq!((keys("<html><Key>a</Key></html>"), keys("")), (None, None));
    }
}
