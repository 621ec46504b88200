//! The S3 client of backups and of uploaded files.
//!
//! The library `object_store` signs and retries requests. `transport` sends them, and `presign`
//! signs the URLs that XMPP clients use. Requests follow no redirects.

mod answer;
pub mod presign;
mod transport;

use std::ops::Range;
use std::time::Duration;

use object_store::aws::{AmazonS3, AmazonS3Builder};
use object_store::list::{PaginatedListOptions, PaginatedListStore as _};
use object_store::path::Path;
use object_store::{BackoffConfig, ObjectStore as _, ObjectStoreExt as _, RetryConfig};
use reqwest::Url;
use rustls::pki_types::CertificateDer;
use xmpp_node_api::admin::Secret;

pub use self::answer::{Answer, Error, LastRequest};
pub use self::presign::Unsigned;
pub use self::transport::{TIMEOUT, observed};
use self::transport::{Transport, recorded};

/// The region of a bucket whose settings name none.
pub const DEFAULT_REGION: &str = "us-east-1";

/// Where a bucket is.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The URL of the service.
    pub endpoint: Url,
    /// The name of the bucket.
    pub bucket: String,
    /// Whether the host of `endpoint` names the bucket. Otherwise its name goes into the path.
    pub virtual_host: bool,
    /// The region, in printable ASCII.
    pub region: String,
    /// CAs that are trusted in addition to those of the system.
    pub authorities: Vec<CertificateDer<'static>>,
}

/// A long-lived access key.
#[derive(Clone, Debug)]
pub struct AccessKey {
    /// The public part.
    pub id: String,
    /// The part that signs.
    pub secret: Secret,
}

/// A client for one bucket.
pub struct Client {
    settings: Settings,
    store: AmazonS3,
    transport: Transport,
}

impl Settings {
    /// The URL of an object, with the path encoded as signatures need it.
    pub fn object_url(&self, key: &str) -> Url {
        let mut url = self.endpoint.clone();
        let base = self.endpoint.path().trim_end_matches('/');
        let bucket = (!self.virtual_host).then_some(&*self.bucket);
        let segments: Vec<_> = bucket
            .into_iter()
            .chain(key.split('/'))
            .map(presign::encoded)
            .collect();
        url.set_path(&format!("{base}/{}", segments.join("/")));
        url
    }
}

impl Client {
    /// Sends nothing yet. A request is retried `retries` times after a 5xx, a 429 or a broken
    /// connection.
    ///
    /// `builder` has the credentials. If it has none, the library asks the metadata service of a
    /// cloud, so pass such a builder only if the administrator has asked for that.
    ///
    /// # Errors
    /// The library refuses an option of `builder`.
    pub fn new(
        settings: Settings,
        builder: AmazonS3Builder,
        retries: usize,
    ) -> object_store::Result<Self> {
        let transport = Transport::new(&settings);
        let backoff = BackoffConfig {
            init_backoff: Duration::from_millis(200),
            max_backoff: Duration::from_secs(10),
            base: 2.5,
        };

        let store = builder
            .with_bucket_name(&settings.bucket)
            .with_region(&settings.region)
            .with_endpoint(settings.endpoint.as_str().trim_end_matches('/'))
            .with_virtual_hosted_style_request(settings.virtual_host)
            // Not every store can remove several objects in one request.
            .with_disable_bulk_delete(true)
            .with_retry(RetryConfig {
                backoff,
                max_retries: retries,
                retry_timeout: 3 * TIMEOUT,
            })
            .with_http_connector(transport.clone())
            .build()?;
        Ok(Self {
            settings,
            store,
            transport,
        })
    }

    /// A client that uses this key and no other credentials, and does not retry.
    pub fn with_key(settings: Settings, key: &AccessKey) -> object_store::Result<Self> {
        let builder = AmazonS3Builder::new()
            .with_access_key_id(&key.id)
            .with_secret_access_key(key.secret.expose());
        Self::new(settings, builder, 0)
    }

    /// Where the bucket is.
    pub const fn settings(&self) -> &Settings {
        &self.settings
    }

    /// The library's client, to read and write objects. Run its requests in [`observed`].
    pub const fn store(&self) -> &AmazonS3 {
        &self.store
    }

    /// The HTTP client, for presigned URLs.
    pub async fn http(&self) -> anyhow::Result<&reqwest::Client> {
        self.transport.http().await
    }

    /// The keys of all objects in a folder, and not in folders below it.
    ///
    /// # Errors
    /// A request has failed.
    pub async fn list_folder(&self, folder: &Path) -> Result<Vec<String>, Error> {
        let listed = recorded(self.store.list_with_delimiter(Some(folder))).await;
        listed.map(|(_, keys)| keys)
    }

    /// The first keys with a prefix, in their order: at most `limit`, and possibly fewer than there
    /// are.
    pub async fn list_first(&self, prefix: &str, limit: usize) -> Result<Vec<String>, Error> {
        let options = PaginatedListOptions {
            max_keys: Some(limit),
            ..PaginatedListOptions::default()
        };
        let listed = recorded(self.store.list_paginated(Some(prefix), options)).await;
        listed.map(|(_, keys)| keys)
    }

    /// Reads a part of an object; `None` if there is no such object.
    pub async fn read(&self, key: &Path, range: Range<u64>) -> Result<Option<Vec<u8>>, Error> {
        match observed(self.store.get_range(key, range)).await {
            Ok(bytes) => Ok(Some(bytes.to_vec())),
            Err(error) if matches!(*error.source, object_store::Error::NotFound { .. }) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Deletes an object.
    ///
    /// # Errors
    /// The request has failed.
    pub async fn delete(&self, key: &Path) -> Result<(), Error> {
        observed(self.store.delete(key)).await
    }
}

impl std::fmt::Debug for Client {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "S3 client of bucket {}", self.settings.bucket)
    }
}
