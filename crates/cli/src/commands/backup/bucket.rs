//! Backups in a bucket of an S3-compatible store.
//!
//! The client is that of [`xmpp_outgoing::s3`]. It gets credentials, retries what has failed,
//! and sends a large backup in parts. The object appears only when it is complete. Each request
//! with content carries a checksum, which the store verifies and which buckets with object lock
//! require.
//!
//! Bounds: [`MAX_RETRIES`] for each request; the client's timeouts.

mod cause;
mod credentials;
mod download;
mod upload;

use clap::Args;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, Checksum};
use object_store::path::Path;
use reqwest::Url;
use rustls::pki_types::CertificateDer;
use xmpp_files::bounded;
use xmpp_files::pem;
use xmpp_outgoing::s3::{self, Client, DEFAULT_REGION, Settings};

use self::cause::Operation;
pub(super) use self::download::Download;
use super::{is_on, set};
use crate::{Failure, managed};

/// How often a request is repeated after a transient error or a broken connection. The waits grow
/// from 0.2 s on.
const MAX_RETRIES: usize = 6;

/// Where the store of a place such as `s3://BUCKET/FOLDER` is.
///
/// The variables are no `env` attributes of clap, which would take them for options that were
/// given.
#[derive(Clone, Debug, Default, Args)]
pub(super) struct StoreOptions {
    /// URL of the S3 endpoint [env: AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL; default: AWS].
    /// Credentials are read from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or from a
    /// workload identity. Set AWS_CA_BUNDLE to trust additional CAs, and HTTPS_PROXY to use a
    /// proxy.
    #[arg(long, value_name = "URL")]
    endpoint: Option<String>,
    /// Region of the bucket [env: AWS_REGION; default: us-east-1].
    #[arg(long)]
    region: Option<String>,
    /// Use virtual-hosted-style URLs instead of path-style URLs [env:
    /// AWS_VIRTUAL_HOSTED_STYLE_REQUEST=true].
    #[arg(long)]
    virtual_host: bool,
    /// If no other credentials are set, get them from the metadata service of this EC2 instance or
    /// ECS task [env: XMPP_BACKUP_INSTANCE_CREDENTIALS=true].
    #[arg(long)]
    instance_credentials: bool,
}

/// A bucket with the means to use it.
pub(super) struct Bucket(Client);

impl Bucket {
    /// Reads options and environment. Sends nothing yet.
    pub(super) fn open(name: &str, options: &StoreOptions) -> Result<Self, Failure> {
        let region = options
            .region
            .clone()
            .or_else(|| set("AWS_REGION"))
            .or_else(|| set("AWS_DEFAULT_REGION"));
        let region = region.unwrap_or_else(|| DEFAULT_REGION.to_owned());
        let endpoint = options
            .endpoint
            .clone()
            .or_else(|| set("AWS_ENDPOINT_URL_S3"))
            .or_else(|| set("AWS_ENDPOINT_URL"));
        let endpoint = endpoint.unwrap_or_else(|| format!("https://s3.{region}.amazonaws.com"));
        let virtual_host = options.virtual_host || is_on("AWS_VIRTUAL_HOSTED_STYLE_REQUEST");
        let url = store_url(&endpoint, name, virtual_host)?;
        // The library would panic at a header that it cannot write.
        if !region.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(Failure::refused(
                format!("{region:?} is not a valid region"),
                managed::either(
                    "set --region to a name such as eu-central-1",
                    "set s3.region in XmppCluster <cluster> to a name such as eu-central-1",
                ),
            ));
        }
        let settings = Settings {
            endpoint: url,
            bucket: name.to_owned(),
            virtual_host,
            region,
            authorities: authorities()?,
        };
        let mut builder = AmazonS3Builder::new();
        if !set("AWS_REQUEST_CHECKSUM_CALCULATION")
            .is_some_and(|it| it.eq_ignore_ascii_case("when_required"))
        {
            builder = builder.with_checksum_algorithm(Checksum::SHA256);
        }
        let builder = with_variables(
            builder,
            &["AWS_SERVER_SIDE_ENCRYPTION", "AWS_SSE_KMS_KEY_ID"],
        );
        let from_instance =
            options.instance_credentials || is_on("XMPP_BACKUP_INSTANCE_CREDENTIALS");
        let builder = credentials::choose(builder, from_instance)?;
        let client = Client::new(settings, builder, MAX_RETRIES);
        client.map(Self).map_err(|error| {
            Failure::refused(
                error.to_string(),
                managed::either(
                    "correct the AWS_* environment variables",
                    "correct s3.env in XmppCluster <cluster>",
                ),
            )
        })
    }

    /// The names of all objects in a folder, and not in folders below it.
    pub(super) async fn names(&self, folder: &str) -> Result<Vec<String>, Failure> {
        let keys = self.0.list_folder(&path(folder)?).await;
        let keys = keys.map_err(|error| self.failure(Operation::List, &error))?;
        let prefix = format!("{folder}/");
        let name = |key: String| Some(key.strip_prefix(prefix.trim_start_matches('/'))?.to_owned());
        Ok(keys.into_iter().filter_map(name).collect())
    }

    pub(super) fn name(&self) -> &str {
        &self.0.settings().bucket
    }

    /// Removes an object.
    pub(super) async fn delete(&self, key: &str) -> Result<(), Failure> {
        let deleted = self.0.delete(&path(key)?).await;
        deleted.map_err(|error| self.failure(Operation::Delete, &error))
    }

    fn failure(&self, operation: Operation, error: &s3::Error) -> Failure {
        cause::failure(&self.0.settings().bucket, operation, error)
    }
}

/// The CAs in the file that `AWS_CA_BUNDLE` names.
fn authorities() -> Result<Vec<CertificateDer<'static>>, Failure> {
    let Some(file) = set("AWS_CA_BUNDLE") else {
        return Ok(Vec::new());
    };
    let refused = |why: String| {
        Failure::refused(
            format!("AWS_CA_BUNDLE: {file}: {why}"),
            managed::either(
                "specify a file with PEM certificates",
                "put PEM certificates into the key that s3.ca of XmppCluster <cluster> names",
            ),
        )
    };
    let bytes = bounded::read(file.as_ref(), bounded::MAX_BYTES)
        .map_err(|error| refused(error.to_string()))?;
    pem::certificates(&bytes).map_err(|fault| refused(fault.to_string()))
}

/// The URL of the store, with the bucket in its host name if `virtual_host` says so.
fn store_url(endpoint: &str, bucket: &str, virtual_host: bool) -> Result<Url, Failure> {
    let refused = |why: &dyn std::fmt::Display| {
        Failure::refused(
            format!("the S3 endpoint URL {why}"),
            managed::either(
                "set --endpoint to a URL such as https://s3.example.test:9000",
                "set s3.endpoint in XmppCluster <cluster> to a URL such as \
                 https://s3.example.test:9000",
            ),
        )
    };
    let mut url =
        Url::parse(endpoint).map_err(|error| refused(&format_args!("cannot be read: {error}")))?;
    if !matches!(url.scheme(), "http" | "https") {
        return Err(refused(&"must begin with https:// or http://"));
    }
    if !bucket
        .bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || b"-._:".contains(&byte))
    {
        return Err(Failure::refused(
            format!("{bucket:?} is not a valid bucket name"),
            "use the form s3://BUCKET/PREFIX",
        ));
    }
    if virtual_host {
        let host = url
            .domain()
            .ok_or_else(|| refused(&"must have a host name for --virtual-host"))?;
        // Some stores give their users the URL of the bucket itself.
        if !host.starts_with(&format!("{bucket}.")) {
            let host = format!("{bucket}.{host}");
            url.set_host(Some(&host))
                .map_err(|error| refused(&format_args!("cannot have the host {host}: {error}")))?;
        }
    }
    Ok(url)
}

fn path(key: &str) -> Result<Path, Failure> {
    Path::parse(key).map_err(|_| {
        Failure::Usage(format!(
            "{key:?}: an S3 prefix must not contain control characters"
        ))
    })
}

/// Passes on those of the variables that are set. The library knows each by its name in lower case.
fn with_variables(builder: AmazonS3Builder, variables: &[&str]) -> AmazonS3Builder {
    let known = |name: &&str| {
        Some((
            name.to_lowercase().parse::<AmazonS3ConfigKey>().ok()?,
            set(name)?,
        ))
    };
    variables
        .iter()
        .filter_map(known)
        .fold(builder, |builder, (key, value)| {
            builder.with_config(key, value)
        })
}
