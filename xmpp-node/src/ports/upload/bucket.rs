//! The S3 bucket for files. Clients upload and download with presigned URLs; the leader lists and
//! deletes.
//!
//! The only credentials are the access key in the settings. Temporary credentials would not do: a
//! presigned URL expires with them, and shows their session token to the client.
//!
//! Bounds: [`TIMEOUT`] for each request, [`MAX_ANSWER_BYTES`] for each response to the probe, and
//! [`MAX_LISTED_OBJECTS`] objects in one list.

pub(crate) mod style;

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use object_store::path::Path;
use parking_lot::Mutex;
use reqwest::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use reqwest::{RequestBuilder, StatusCode, Url};
use secrecy::ExposeSecret as _;
use tokio::time::timeout;
use xmpp_base::security::sealing::SealingKey;
use xmpp_base::system;
use xmpp_core::modules::upload::{FileId, Head, SLOT_SECONDS, uploads};
use xmpp_files::pem;
use xmpp_node_api::admin::{Upload, UploadBucket};

use self::style::Style;
use super::headers;
use crate::connection::StreamContext;
use crate::gate::{self, Pass};
use xmpp_outgoing::Route;
use xmpp_outgoing::s3::{self, AccessKey, Client, DEFAULT_REGION, Settings, Unsigned};

/// What the sealed settings are bound to. No domain and no user has such a name.
pub(crate) const SEALED_FOR: &str = "upload settings";
const TIMEOUT: Duration = Duration::from_secs(8);
const MAX_ANSWER_BYTES: usize = 1 << 20;
const MAX_LISTED_OBJECTS: usize = 200;
/// How long a URL for a GET can be used. A player asks it for further ranges.
const GET_URL_LIFETIME: Duration = Duration::from_secs(3600);
/// How long a URL for a PUT can be used.
const PUT_URL_LIFETIME: Duration = Duration::from_secs(SLOT_SECONDS);

/// A bucket with the means to use it.
#[derive(Debug)]
pub(crate) struct Bucket {
    client: Client,
    key: AccessKey,
    /// What precedes the keys of all files: nothing, or a folder with its slash.
    prefix: String,
}

/// The bucket of the cluster, and the sealed settings from which it was opened.
#[derive(Debug, Default)]
pub(super) struct Opened(Mutex<Option<(Vec<u8>, Arc<Bucket>)>>);

/// Opens sealed settings.
pub(crate) fn unseal(context: &StreamContext, sealed: &[u8]) -> Option<Upload> {
    unseal_with_style(&*context.sealing.load_full()?, sealed).map(|it| it.0)
}

/// Opens the settings of uploads, and the style of the bucket's URLs if that is not the likely one.
pub(crate) fn unseal_with_style(
    key: &SealingKey,
    sealed: &[u8],
) -> Option<(Upload, Option<Style>)> {
    let opened = key.open(SEALED_FOR, sealed).ok()?;
    style::decode(opened.expose_secret())
}

/// Whether the bucket's service gives this node any response; `None` if there is no bucket.
pub(crate) async fn is_reachable(context: &StreamContext) -> Option<bool> {
    let bucket = Opened::default().get(context)?;
    let answer = bucket.ask("a HEAD", |it| it.head(bucket.endpoint())).await;
    Some(answer.is_ok())
}

/// A part of a file's object; `None` if the bucket does not have the object.
pub(crate) async fn read(
    context: &StreamContext,
    file: FileId,
    range: Range<u64>,
) -> Result<Option<Vec<u8>>, String> {
    let keys = uploads(&context.applied.router()).keys();
    let opened = keys.zip(Opened::default().get(context));
    let (keys, bucket) = opened.ok_or("this node cannot open its settings")?;

    let path = Path::parse(bucket.object(&keys.object(file))).map_err(|it| it.to_string())?;
    request("a GET", bucket.client.read(&path, range)).await
}

impl Opened {
    pub(super) fn get(&self, context: &StreamContext) -> Option<Arc<Bucket>> {
        let sealed = uploads(&context.applied.router()).bucket()?.to_vec();
        let mut known = self.0.lock();
        if known.as_ref().is_none_or(|(of, _)| *of != sealed) {
            let (settings, style) = unseal_with_style(&*context.sealing.load_full()?, &sealed)?;
            let bucket = Bucket::new(&settings.bucket?, style).ok()?;
            *known = Some((sealed, Arc::new(bucket)));
        }
        known.as_ref().map(|(_, bucket)| Arc::clone(bucket))
    }
}

impl Bucket {
    /// Sends nothing yet. Without a `style`, it uses the likely one.
    pub(crate) fn new(settings: &UploadBucket, style: Option<Style>) -> Result<Self, String> {
        let pass = gate::pass_to_bucket()?;

        let endpoint =
            Url::parse(&settings.endpoint).map_err(|error| format!("invalid endpoint: {error}"))?;
        let authorities = settings
            .ca
            .as_ref()
            .map(|ca| pem::stored_certificates(ca))
            .transpose();
        let place = Settings {
            virtual_host: style.unwrap_or_else(|| Style::likely(settings)) == Style::VirtualHost,
            endpoint,
            bucket: settings.name.clone(),
            region: settings
                .region
                .as_deref()
                .unwrap_or(DEFAULT_REGION)
                .to_owned(),
            authorities: authorities
                .map_err(|fault| format!("invalid CA: {fault}"))?
                .unwrap_or_default(),
        };
        let key = AccessKey {
            id: settings.access_key_id.clone(),
            secret: settings.secret_access_key.clone(),
        };
        Ok(Self {
            client: pass.bucket(place, &key)?,
            key,
            prefix: settings
                .prefix
                .as_ref()
                .map(|it| format!("{it}/"))
                .unwrap_or_default(),
        })
    }

    /// The URL with which those of all objects begin.
    pub(super) fn endpoint(&self) -> &str {
        self.client.settings().endpoint.as_str()
    }

    /// The URL for the PUT of a file. The bucket refuses another length, and another type than a
    /// declared one.
    pub(super) fn put_url(&self, _: Pass, key: &str, head: &Head) -> Url {
        let length = head.size.to_string();
        let mut headers = vec![("content-length", &*length)];
        headers.extend(head.content_type.as_deref().map(|it| ("content-type", it)));
        self.sign(&Unsigned {
            method: "PUT",
            object: &self.object(key),
            query: &[],
            headers: &headers,
            valid_for: PUT_URL_LIFETIME,
        })
    }

    /// The URL for the GET of a file. Its signature covers the headers of the answer, so nobody can
    /// get the file as a page.
    pub(super) fn get_url(&self, key: &str, head: &Head) -> Url {
        let (content_type, disposition) = headers::presentation(head);
        self.sign(&Unsigned {
            method: "GET",
            object: &self.object(key),
            query: &[
                ("response-content-type", &content_type),
                ("response-content-disposition", &disposition),
                ("response-cache-control", headers::CACHING),
            ],
            headers: &[],
            valid_for: GET_URL_LIFETIME,
        })
    }

    /// The first keys that begin in this way, in their order.
    pub(crate) async fn list(&self, start: &str) -> Result<Vec<String>, String> {
        let keys = request(
            "a list",
            self.client
                .list_first(&self.object(start), MAX_LISTED_OBJECTS),
        )
        .await?;
        let own = keys.iter().filter_map(|it| it.strip_prefix(&self.prefix));
        // No key of a file has anything that the library refuses in a path.
        let own = own.filter(|it| {
            it.starts_with(start) && Path::parse(it).is_ok_and(|path| path.as_ref() == *it)
        });
        Ok(own.map(str::to_owned).collect())
    }

    pub(super) async fn delete(&self, _: Pass, key: &str) -> Result<(), String> {
        let path = Path::parse(self.object(key)).map_err(|error| error.to_string())?;
        request("a DELETE", self.client.delete(&path)).await
    }

    fn object(&self, key: &str) -> String {
        format!("{}{key}", self.prefix)
    }

    fn sign(&self, request: &Unsigned<'_>) -> Url {
        request.sign(self.client.settings(), &self.key, system::jiff_now())
    }

    /// Does with a small page all that is done with files, and sees that no browser would run it.
    /// `key` is not in use.
    pub(crate) async fn probe(&self, key: &str) -> Result<(), String> {
        const PAGE: &str = "<p>This object tests the bucket, and can be deleted.</p>";
        let pass = gate::pass_to_bucket()?;
        let head = Head {
            name: "probe".to_owned(),
            content_type: Some("text/html".to_owned()),
            size: PAGE.len() as u64,
            in_bucket: true,
            attempt: 0,
        };
        let put = |it: &reqwest::Client| {
            it.put(self.put_url(pass, key, &head))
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
                    "the bucket does not return the response headers requested in a signed URL"
                        .to_owned(),
                );
            }
            if self
                .ask("a GET", |it| {
                    it.get(self.client.settings().object_url(&self.object(key)))
                })
                .await?
                .status
                .is_success()
            {
                return Err("the bucket is publicly readable, so a browser could run an uploaded file as a web page".to_owned());
            }
            let is_listed = self.list(key).await?.iter().any(|it| it == key);
            is_listed.then_some(()).ok_or_else(|| {
                "the test object is missing from the bucket's object list".to_owned()
            })
        };
        tried.await.and(self.delete(pass, key).await)
    }

    /// Sends a request as a client would.
    async fn ask(
        &self,
        what: &'static str,
        request: impl FnOnce(&reqwest::Client) -> RequestBuilder,
    ) -> Result<Answer, String> {
        let failed = |error| format!("{what} failed: {}", Route::Proxied.causes(error));
        let client = self
            .client
            .http()
            .await
            .map_err(|error| format!("{error:#}"))?;
        let mut response = request(client)
            .timeout(TIMEOUT)
            .send()
            .await
            .map_err(failed)?;
        let has = |name, start: &str| {
            response
                .headers()
                .get(name)
                .is_some_and(|it| it.as_bytes().starts_with(start.as_bytes()))
        };
        let is_attachment =
            has(CONTENT_TYPE, headers::ANY_TYPE) && has(CONTENT_DISPOSITION, "attachment");
        let status = response.status();
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(failed)? {
            body.extend_from_slice(&chunk);
            if body.len() > MAX_ANSWER_BYTES {
                return Err(format!("the response to {what} is larger than 1 MiB"));
            }
        }
        Ok(Answer {
            what,
            status,
            is_attachment,
            body: String::from_utf8_lossy(&body).into_owned(),
        })
    }
}

/// Waits for an operation of the client, and describes its failure.
async fn request<T>(
    what: &str,
    operation: impl Future<Output = Result<T, s3::Error>>,
) -> Result<T, String> {
    let done = timeout(TIMEOUT, operation).await;
    let done = done.map_err(|_| format!("{what} timed out"))?;
    done.map_err(|error| match &error.last.answer {
        Some(answer) if answer.status.is_success() => {
            "the response is not an object list".to_owned()
        }
        Some(answer) => refusal(what, answer),
        None => format!("{what} failed: {}", error.cause()),
    })
}

/// Describes a refusal by the code of its error only, since the rest may repeat the signed request.
fn refusal(what: &str, answer: &s3::Answer) -> String {
    let code = answer.code.as_ref();
    let code = code.filter(|it| it.len() <= 64 && it.bytes().all(|it| it.is_ascii_alphanumeric()));
    let code = code.map(|it| format!(" ({it})")).unwrap_or_default();
    format!("{what} returned {}{code}", answer.status)
}

struct Answer {
    what: &'static str,
    status: StatusCode,
    is_attachment: bool,
    body: String,
}

impl Answer {
    fn accepted(self) -> Result<Self, String> {
        if self.status.is_success() {
            return Ok(self);
        }
        let answer = s3::Answer::read(self.status, &hyper::HeaderMap::new(), &self.body);
        Err(refusal(self.what, &answer))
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
            let bucket = Bucket::new(
                &UploadBucket {
                    endpoint: endpoint.to_owned(),
                    name: "files".to_owned(),
                    region: None,
                    prefix: None,
                    ca: None,
                    access_key_id: "id".to_owned(),
                    secret_access_key: Secret::new("hidden".to_owned()),
                },
                None,
            );
            let bucket = bucket.expect("a bucket");
            assert_eq!(bucket.client.settings().object_url("").as_str(), base);
            assert!(!format!("{bucket:?}").contains("hidden"));
        }
    }
}
