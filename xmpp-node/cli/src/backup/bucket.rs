//! Backups in a bucket of an S3-compatible store.
//!
//! The library signs requests and reads lists; this module sends them, each over a connection of
//! its own. A backup goes there in one request, so the bucket has either all of it or nothing. The
//! request carries a checksum, which the store verifies and which buckets with object lock require.
//! Credentials come only from environment variables, never from a service.
//!
//! Bounds: 5 GB for a backup, the most that stores take in one request; [`PATIENCE`] for a connection and for an answer; at
//! least [`SLOWEST`] bytes a second; [`MAX_ANSWER_BYTES`] for a list.

mod cause;

use std::env;
use std::error::Error;
use std::fs::File;
use std::io::{self, Read as _, Seek as _, Write as _};
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::{Bytes, BytesMut};
use clap::Args;
use futures::stream;
use http_body_util::{BodyExt as _, Empty, Limited, StreamBody};
use hyper::body::{Body, Frame, Incoming};
use hyper::client::conn::http1;
use hyper::header::{CONTENT_LENGTH, HOST};
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use ring::digest::{Context, SHA256};
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, RootCertStore};
use rusty_s3::actions::ListObjectsV2;
use rusty_s3::{Credentials, S3Action, UrlStyle};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use xmpp_files::pem;
use xmpp_node_client::progress::told;
use xmpp_node_client::tls::provider;

use super::PIECE_BYTES;
use super::place::scratch;
use crate::Failure;

const PATIENCE: Duration = Duration::from_secs(60);
/// The slowest transfer that is waited for, bytes a second.
const SLOWEST: u64 = 64 * 1024;
/// For how long a signed request is valid. The clocks of both ends may differ by as much.
const VALID: Duration = Duration::from_secs(900);
/// A page of a list has at most 1000 names of 1024 bytes, and some facts about each.
const MAX_ANSWER_BYTES: usize = 4 << 20;
/// The most that stores take in one request.
const MAX_BYTES: u64 = 5 << 30;
/// The header with the SHA-256 of an object.
const CHECKSUM: &str = "x-amz-checksum-sha256";

/// Where the store of a place such as `s3://BUCKET/FOLDER` is.
///
/// The variables are no `env` attributes of clap, which would take them for options that were given.
#[derive(Clone, Debug, Default, Args)]
pub(super) struct StoreOptions {
    /// URL of the S3-compatible store that has the bucket [env: AWS_ENDPOINT_URL; default: the one of AWS]. Credentials come
    /// from AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN, and AWS_CA_BUNDLE names a file with further CAs.
    #[arg(long, value_name = "URL")]
    endpoint: Option<String>,
    /// Region of the bucket [env: AWS_REGION; default: us-east-1].
    #[arg(long)]
    region: Option<String>,
}

/// A bucket with the means to use it.
pub(super) struct Bucket {
    bucket: rusty_s3::Bucket,
    credentials: Credentials,
    tls: Option<TlsConnector>,
}

impl Bucket {
    /// Reads options and environment. Sends nothing yet.
    pub(super) fn open(name: &str, options: &StoreOptions) -> Result<Self, Failure> {
        let given = |option: &Option<String>, variable| option.clone().or_else(|| set(variable));
        let region = given(&options.region, "AWS_REGION").or_else(|| set("AWS_DEFAULT_REGION"));
        let region = region.unwrap_or_else(|| "us-east-1".to_owned());
        let endpoint = given(&options.endpoint, "AWS_ENDPOINT_URL")
            .unwrap_or_else(|| format!("https://s3.{region}.amazonaws.com"));
        let refused = |why: &dyn std::fmt::Display| {
            Failure::refused(
                format!("{endpoint}: {why}"),
                "--endpoint takes the URL of the store, such as https://s3.example.test:9000",
            )
        };
        let url = endpoint.parse().map_err(|error| refused(&error))?;
        // This style works with every store but a few, also for names with dots and addresses without names.
        let bucket = rusty_s3::Bucket::new(url, UrlStyle::Path, name.to_owned(), region);
        let bucket = bucket.map_err(|_| refused(&"must begin with https:// or http://"))?;
        let credentials = Credentials::from_env().ok_or_else(|| {
            Failure::refused(
                "there are no credentials for the bucket",
                "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
            )
        })?;
        let tls = match bucket.base_url().scheme() {
            "https" => Some(TlsConnector::from(Arc::new(trust()?))),
            _ => None,
        };
        Ok(Self {
            bucket,
            credentials,
            tls,
        })
    }

    /// The names of all objects in a folder, and not in folders below it.
    pub(super) async fn names(&self, folder: &str) -> Result<Vec<String>, Failure> {
        let folder = match folder {
            "" => String::new(),
            folder => format!("{folder}/"),
        };
        let (mut names, mut next) = (Vec::new(), None::<String>);
        loop {
            let mut list = self.bucket.list_objects_v2(Some(&self.credentials));
            list.with_prefix(&*folder);
            list.with_delimiter("/");
            if let Some(next) = &next {
                list.with_continuation_token(&**next);
            }
            let answer = self.ask(&list, &[], Empty::<Bytes>::new(), PATIENCE);
            let text = self.text(answer.await?).await?;
            let page = ListObjectsV2::parse_response(&text);
            let page = page.map_err(|_| self.cause().no_store())?;
            let keys = page.contents.into_iter().map(|object| object.key);
            names.extend(keys.filter_map(|key| Some(key.strip_prefix(&*folder)?.to_owned())));
            next = page.next_continuation_token;
            if next.is_none() {
                return Ok(names);
            }
        }
    }

    /// Stores a file. The object appears when it is complete.
    pub(super) async fn put(&self, key: &str, mut file: File) -> Result<(), Failure> {
        let (length, sum) = measured(&mut file).map_err(|error| scratch(&error))?;
        if length > MAX_BYTES {
            return Err(Failure::refused(
                format!("the backup has {length} bytes, and a store takes {MAX_BYTES} at most"),
                "write it to a file or a folder",
            ));
        }
        let mut put = self.bucket.put_object(Some(&self.credentials), key);
        put.headers_mut().insert(CHECKSUM, &*sum);
        let pieces = stream::try_unfold(tokio::fs::File::from_std(file), async |mut file| {
            let mut piece = BytesMut::with_capacity(PIECE_BYTES);
            let read = file.read_buf(&mut piece).await?;
            io::Result::Ok((read > 0).then(|| (Frame::data(piece.freeze()), file)))
        });
        let headers = [
            (CONTENT_LENGTH.as_str(), length.to_string()),
            (CHECKSUM, sum.clone()),
        ];
        let time = PATIENCE + Duration::from_secs(length / SLOWEST);
        let put = self.ask(&put, &headers, StreamBody::new(pieces), time);
        told("the backup is being sent", put).await.map(drop)
    }

    /// Reads an object into a file.
    pub(super) async fn get(&self, key: &str, into: &mut File) -> Result<(), Failure> {
        let get = self.bucket.get_object(Some(&self.credentials), key);
        let answer = self.ask(&get, &[], Empty::<Bytes>::new(), PATIENCE).await?;
        let mut body = answer.into_body();
        let read = async {
            while let Some(frame) = timeout(PATIENCE, body.frame())
                .await
                .map_err(|_| self.cause().silent())?
            {
                let frame = frame.map_err(|error| self.cause().unreachable(&error))?;
                if let Some(piece) = frame.data_ref() {
                    into.write_all(piece).map_err(|error| scratch(&error))?;
                }
            }
            Ok(())
        };
        told("the backup is being fetched", read).await
    }

    /// Removes an object.
    pub(super) async fn delete(&self, key: &str) -> Result<(), Failure> {
        let delete = self.bucket.delete_object(Some(&self.credentials), key);
        let answer = self.ask(&delete, &[], Empty::<Bytes>::new(), PATIENCE);
        answer.await.map(drop)
    }

    /// Sends a request, and returns its answer if it is a good one.
    async fn ask<'a, A, B>(
        &self,
        action: &A,
        headers: &[(&str, String)],
        body: B,
        time: Duration,
    ) -> Result<Response<Incoming>, Failure>
    where
        A: S3Action<'a>,
        B: Body<Data = Bytes> + Send + 'static,
        B::Error: Into<Box<dyn Error + Send + Sync>>,
    {
        let url = action.sign(VALID);
        let host = url.host_str().unwrap_or_default();
        let authority = match url.port() {
            Some(port) => format!("{host}:{port}"),
            None => host.to_owned(),
        };
        let path = format!("{}?{}", url.path(), url.query().unwrap_or_default());
        let request = Request::builder().method(A::METHOD.to_str()).uri(path);
        let request = headers
            .iter()
            .fold(request.header(HOST, authority), |request, (name, value)| {
                request.header(*name, value)
            });
        let failed = |error: &(dyn Error + 'static)| self.cause().unreachable(error);
        let request = request.body(body).map_err(|error| failed(&error))?;
        let exchange = async {
            let port = url.port_or_known_default().unwrap_or_default();
            let stream = timeout(PATIENCE, self.connect(host, port)).await;
            let stream = stream.map_err(|_| self.cause().silent())?;
            let stream = TokioIo::new(stream.map_err(|error| failed(&error))?);
            let (mut sender, connection) = http1::handshake(stream)
                .await
                .map_err(|error| failed(&error))?;
            // It ends with the answer.
            tokio::spawn(connection);
            let answer = sender.send_request(request).await;
            answer.map_err(|error| failed(&error))
        };
        let answer = timeout(time, exchange).await;
        let answer = answer.map_err(|_| self.cause().silent())??;
        if answer.status().is_success() {
            return Ok(answer);
        }
        let (status, headers) = (answer.status(), answer.headers().clone());
        let text = self.text(answer).await.unwrap_or_default();
        Err(self.cause().refusal(status, &headers, &text))
    }

    async fn connect(&self, host: &str, port: u16) -> io::Result<Box<dyn Connection>> {
        // A URL has brackets around IPv6 addresses.
        let host = host.trim_matches(['[', ']']);
        let stream = TcpStream::connect((host, port)).await?;
        let Some(tls) = &self.tls else {
            return Ok(Box::new(stream));
        };
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        Ok(Box::new(tls.connect(name, stream).await?))
    }

    async fn text(&self, answer: Response<Incoming>) -> Result<String, Failure> {
        let body = Limited::new(answer.into_body(), MAX_ANSWER_BYTES).collect();
        let body = timeout(PATIENCE, body).await;
        let body = body.map_err(|_| self.cause().silent())?;
        let body = body.map_err(|error| self.cause().unreachable(&*error))?;
        Ok(String::from_utf8_lossy(&body.to_bytes()).into_owned())
    }

    const fn cause(&self) -> cause::Of<'_> {
        cause::Of(&self.bucket)
    }
}

/// A connection with or without TLS.
trait Connection: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> Connection for T {}

fn set(variable: &str) -> Option<String> {
    env::var(variable).ok().filter(|value| !value.is_empty())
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

/// Length and SHA-256 of a file, which is at its beginning afterwards.
fn measured(file: &mut File) -> io::Result<(u64, String)> {
    file.rewind()?;
    let (mut length, mut sum) = (0, Context::new(&SHA256));
    let mut piece = vec![0; PIECE_BYTES];
    loop {
        let read = file.read(&mut piece)?;
        if read == 0 {
            break;
        }
        sum.update(&piece[..read]);
        length += read as u64;
    }
    file.rewind()?;
    Ok((length, BASE64_STANDARD.encode(sum.finish())))
}
