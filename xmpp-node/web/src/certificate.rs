//! The certificate of the web pages: files that are reloaded when they change, or a self-signed one for loopback.
//!
//! The server speaks TLS 1.2 or later, asks browsers for no certificate, and resumes no sessions, so that a replaced
//! certificate is effective at once.
//!
//! Pages at other addresses than loopback need a certificate of their own. That of the component port names the XMPP
//! domain and not the host, so browsers would warn, and people who get used to ignoring such warnings are the greater
//! risk.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::{Duration, Instant};

use rcgen::{CertificateParams, DnType, KeyPair};
use rustls::ServerConfig;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::PrivatePkcs8KeyDer;
use rustls::server::{ClientHello, NoServerSessionStorage, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use xmpp_files::pem::{self, Reading, Wanted};
use zeroize::Zeroizing;

use crate::server::Welcome;

/// The files of a certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateFiles {
    /// PEM file with the certificate, followed by intermediates.
    pub certificate: PathBuf,
    /// PEM file with its private key.
    pub key: PathBuf,
    /// PEM file with more intermediates.
    pub chain: Option<PathBuf>,
}

/// The present certificate. Clones share it.
#[derive(Clone, Debug)]
pub struct Certificate {
    shown: Arc<Shown>,
    files: Option<Arc<Watched>>,
    config: Arc<ServerConfig>,
}

#[derive(Debug)]
struct Watched {
    files: CertificateFiles,
    looked: Mutex<Looked>,
}

#[derive(Debug)]
struct Looked {
    at: Instant,
    /// Digest of the files, so that no copy of the key is kept.
    digest: Vec<u8>,
}

impl Certificate {
    /// Reads the files.
    ///
    /// # Errors
    /// The name of the faulty file, and the fault.
    pub fn read(files: CertificateFiles) -> Result<Self, String> {
        let content = contents(&files)?;
        let key = certified(&files, &content)?;
        let watched = Watched {
            files,
            looked: Mutex::new(Looked {
                at: Instant::now(),
                digest: digest(&content),
            }),
        };
        Ok(Self::new(key, Some(watched)))
    }

    /// Creates a self-signed certificate for `localhost` and both loopback addresses, which is used until the process
    /// ends.
    ///
    /// # Errors
    /// The system gives no random numbers.
    pub fn self_made() -> Result<Self, String> {
        let made = || -> Result<CertifiedKey, Box<dyn std::error::Error>> {
            let names = ["localhost", "127.0.0.1", "::1"].map(str::to_owned);
            let mut params = CertificateParams::new(names)?;
            params
                .distinguished_name
                .push(DnType::CommonName, "localhost, made for itself");
            let pair = KeyPair::generate()?;
            let certificate = params.self_signed(&pair)?;
            let key = PrivatePkcs8KeyDer::from(pair.serialize_der());
            Ok(CertifiedKey::from_der(
                vec![certificate.der().clone()],
                key.into(),
                &provider(),
            )?)
        };
        let key = made().map_err(|error| format!("no certificate could be made: {error}"))?;
        Ok(Self::new(key, None))
    }

    /// SHA-256 of the certificate as browsers show it, so that users can compare a self-signed one.
    #[must_use]
    pub fn fingerprint(&self) -> String {
        let key = self.shown.key();
        let digest = ring::digest::digest(&ring::digest::SHA256, &key.cert[0]);
        let bytes: Vec<String> = digest.as_ref().iter().map(|b| format!("{b:02X}")).collect();
        bytes.join(":")
    }

    /// The blocks in the files that are skipped or ambiguous, each with the name of its file.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let Some(Watched { files, .. }) = self.files.as_deref() else {
            return Vec::new();
        };
        let chain = files.chain.iter().map(|path| (path, Wanted::Certificate));
        let own = [
            (&files.certificate, Wanted::Certificate),
            (&files.key, Wanted::Key),
        ];
        let of_file = |(path, wanted): (&PathBuf, _)| {
            let found = pem::warnings(&content(path).unwrap_or_default(), wanted);
            let found = found
                .iter()
                .map(|fault| format!("{}: {fault}", path.display()));
            found.collect::<Vec<_>>()
        };
        own.into_iter().chain(chain).flat_map(of_file).collect()
    }

    fn new(key: CertifiedKey, watched: Option<Watched>) -> Self {
        let shown = Arc::new(Shown(RwLock::new(Arc::new(key))));
        let mut config = ServerConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .expect("the provider has cipher suites of TLS 1.2 and 1.3")
            .with_no_client_auth()
            .with_cert_resolver(Arc::<Shown>::clone(&shown));
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        config.send_tls13_tickets = 0;
        config.session_storage = Arc::new(NoServerSessionStorage {});
        Self {
            shown,
            files: watched.map(Arc::new),
            config: Arc::new(config),
        }
    }

    /// Reloads the files if the last check was some time ago. A fault is logged, and the old certificate stays.
    fn refresh(&self) {
        let Some(watched) = &self.files else { return };
        let mut looked = watched
            .looked
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if looked.at.elapsed() < LOOK_AGAIN {
            return;
        }
        looked.at = Instant::now();
        let read = contents(&watched.files).and_then(|content| {
            let digest = digest(&content);
            let changed = digest != looked.digest;
            looked.digest = digest;
            let key = changed.then(|| certified(&watched.files, &content));
            key.transpose()
        });
        match read {
            Ok(None) => {}
            Ok(Some(key)) => {
                self.shown.replace(key);
                tracing::info!(
                    fingerprint = self.fingerprint(),
                    "certificate of the web page reloaded"
                );
            }
            Err(error) => tracing::warn!(%error, "certificate of the web page not reloaded"),
        }
    }
}

impl<Io: AsyncRead + AsyncWrite + Unpin + Send + 'static> Welcome<Io, SocketAddr> for Certificate {
    type Stream = TlsStream<Io>;
    type Caller = CameFrom;

    async fn welcome(&self, io: Io, from: SocketAddr) -> io::Result<(Self::Stream, CameFrom)> {
        self.refresh();
        let stream = TlsAcceptor::from(Arc::clone(&self.config))
            .accept(io)
            .await?;
        Ok((stream, CameFrom(from.ip().to_canonical())))
    }
}

/// The address of the browser.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CameFrom(pub IpAddr);

/// The certificate and key for handshakes.
#[derive(Debug)]
struct Shown(RwLock<Arc<CertifiedKey>>);

impl Shown {
    fn key(&self) -> Arc<CertifiedKey> {
        Arc::clone(&self.0.read().unwrap_or_else(PoisonError::into_inner))
    }

    fn replace(&self, key: CertifiedKey) {
        *self.0.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(key);
    }
}

impl ResolvesServerCert for Shown {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.key())
    }
}

fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// Reads certificate, key and chain.
fn contents(files: &CertificateFiles) -> Result<Vec<Zeroizing<Vec<u8>>>, String> {
    let paths = [
        Some(&files.certificate),
        Some(&files.key),
        files.chain.as_ref(),
    ];
    paths
        .into_iter()
        .flatten()
        .map(|path| content(path))
        .collect()
}

/// The digest of all files. Each file is hashed separately, so that moving text from one to another changes the result.
fn digest(content: &[Zeroizing<Vec<u8>>]) -> Vec<u8> {
    let of = |file: &Zeroizing<Vec<u8>>| ring::digest::digest(&ring::digest::SHA256, file);
    content
        .iter()
        .flat_map(|file| of(file).as_ref().to_vec())
        .collect()
}

fn content(path: &Path) -> Result<Zeroizing<Vec<u8>>, String> {
    let wrong = |error: &dyn std::fmt::Display| format!("{}: {error}", path.display());
    let size = std::fs::metadata(path)
        .map_err(|error| wrong(&error))?
        .len();
    if size > MAX_FILE_BYTES {
        return Err(wrong(&format_args!(
            "is larger than {MAX_FILE_BYTES} bytes"
        )));
    }
    std::fs::read(path)
        .map(Zeroizing::new)
        .map_err(|error| wrong(&error))
}

fn certified(
    files: &CertificateFiles,
    content: &[Zeroizing<Vec<u8>>],
) -> Result<CertifiedKey, String> {
    pem::either(|reading| certified_as(reading, files, content))
}

fn certified_as(
    reading: Reading,
    files: &CertificateFiles,
    content: &[Zeroizing<Vec<u8>>],
) -> Result<CertifiedKey, String> {
    let [certificate, key, chain @ ..] = content else {
        return Err("a certificate needs a key".to_owned());
    };
    let wrong = |path: &Path, error: &dyn std::fmt::Display| format!("{}: {error}", path.display());
    let mut certificates = reading
        .certificates(certificate)
        .map_err(|fault| wrong(&files.certificate, &fault))?;
    for file in chain {
        let more = reading
            .certificates(file)
            .map_err(|fault| format!("intermediates: {fault}"))?;
        for found in more {
            if !certificates.contains(&found) {
                certificates.push(found);
            }
        }
    }
    let private = reading
        .key(key)
        .map_err(|fault| wrong(&files.key, &fault))?;
    let fits = |it| CertifiedKey::from_der(vec![it], private.clone_key(), &provider()).is_ok();
    if let Some(at @ 1..) = certificates.iter().cloned().position(fits) {
        let what = format!(
            "the certificate of the key is number {}, and must be the first",
            at + 1
        );
        return Err(wrong(&files.certificate, &what));
    }
    CertifiedKey::from_der(certificates, private, &provider()).map_err(|error| {
        wrong(
            &files.key,
            &format_args!("does not fit the certificate: {error}"),
        )
    })
}

/// Time between two checks of the files.
const LOOK_AGAIN: Duration = Duration::from_secs(10);

/// The largest file, enough for some hundred certificates.
const MAX_FILE_BYTES: u64 = 1 << 20;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_names_its_file() {
        let place = tempfile::tempdir().expect("a directory");
        let at = |name: &str| place.path().join(name);
        let pair = KeyPair::generate().expect("a key");
        let other = KeyPair::generate().expect("a key");
        let signed = CertificateParams::default()
            .self_signed(&pair)
            .expect("a certificate");
        for (name, text) in [
            ("good.crt", signed.pem()),
            ("good.key", pair.serialize_pem()),
            ("other.key", other.serialize_pem()),
            ("empty", String::new()),
        ] {
            std::fs::write(at(name), text).expect("written");
        }
        let read = |certificate: &str, key: &str| {
            let (certificate, key) = (at(certificate), at(key));
            Certificate::read(CertificateFiles {
                certificate,
                key,
                chain: None,
            })
        };
        let good = read("good.crt", "good.key").expect("a pair");
        assert_eq!(good.fingerprint().len(), 95);
        let bytes = format!("{:?}", pair.serialize_pem().as_bytes());
        let bytes = bytes.trim_matches(['[', ']']);
        assert!(!format!("{good:?}").contains(bytes), "a log may show it");
        for (certificate, key, named) in [
            ("missing", "good.key", "missing"),
            ("empty", "good.key", "empty: holds no certificate"),
            ("good.crt", "empty", "empty: holds no private key"),
            ("good.crt", "other.key", "other.key: does not fit"),
        ] {
            let error = read(certificate, key).expect_err(named);
            assert!(error.contains(named), "{error}");
        }
    }

    #[test]
    fn two_processes_do_not_share_a_self_made_certificate() {
        let [one, other] = [(); 2].map(|()| Certificate::self_made().expect("made"));
        assert_ne!(one.fingerprint(), other.fingerprint());
    }
}
