//! The certificate of the web pages: files that are reloaded when they change, or a self-signed one
//! for loopback.
//!
//! The server speaks TLS 1.2 or later, asks browsers for no certificate, and resumes no sessions,
//! so that a replaced certificate is effective at once.
//!
//! Pages at other addresses than loopback need a certificate of their own. That of the component
//! port names the XMPP domain and not the host, so browsers would warn, and people who get used to
//! ignoring such warnings are the greater risk.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use data_encoding::HEXUPPER;
use parking_lot::Mutex;
use rcgen::{CertificateParams, DnType, KeyPair};
use rustls::ServerConfig;
use rustls::pki_types::PrivatePkcs8KeyDer;
use rustls::server::{ClientHello, NoServerSessionStorage, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use xmpp_files::bounded;
use xmpp_files::pem;
use xmpp_files::watched::{Compare, WatchedFile};
use xmpp_net::tls::provider;
use zeroize::Zeroizing;

use xmpp_net::http_server::Handshake;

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

impl CertificateFiles {
    /// Certificate, key and chain.
    fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        [&self.certificate, &self.key]
            .into_iter()
            .chain(&self.chain)
    }
}

/// The present certificate. Clones share it.
#[derive(Clone, Debug)]
pub struct Certificate {
    shown: Arc<Shown>,
    files: Option<CertificateFiles>,
    /// The time of the last check of the files.
    checked: Arc<Mutex<Instant>>,
    config: Arc<ServerConfig>,
}

impl Certificate {
    /// Reads the files.
    ///
    /// # Errors
    /// The name of the faulty file, and the fault.
    pub fn read(files: CertificateFiles) -> Result<Self, String> {
        let watched = WatchedFile::new(files.paths(), Compare::Content);
        Ok(Self::new(watched.holding(certified(&files)?), Some(files)))
    }

    /// Creates a self-signed certificate for `localhost` and both loopback addresses, which is used
    /// until the process ends.
    ///
    /// # Errors
    /// The system gives no random numbers.
    pub fn self_made() -> Result<Self, String> {
        let made = || -> Result<CertifiedKey, Box<dyn std::error::Error>> {
            let names = ["localhost", "127.0.0.1", "::1"].map(str::to_owned);
            let mut params = CertificateParams::new(names)?;
            params
                .distinguished_name
                .push(DnType::CommonName, "localhost, self-signed");
            let pair = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
            let certificate = params.self_signed(&pair)?;
            let key = PrivatePkcs8KeyDer::from(pair.serialize_der());
            Ok(CertifiedKey::from_der(
                vec![certificate.der().clone()],
                key.into(),
                &provider(),
            )?)
        };
        let key = made().map_err(|error| format!("cannot create a certificate: {error}"))?;
        let no_files = WatchedFile::new(None::<PathBuf>, Compare::Content);
        Ok(Self::new(no_files.holding(key), None))
    }

    /// SHA-256 of the certificate as browsers show it, so that users can compare a self-signed one.
    pub fn fingerprint(&self) -> String {
        let key = self.shown.0.value();
        let digest = aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, &key.cert[0]);
        let bytes: Vec<String> = digest
            .as_ref()
            .chunks(1)
            .map(|byte| HEXUPPER.encode(byte))
            .collect();
        bytes.join(":")
    }

    fn new(key: WatchedFile<CertifiedKey>, files: Option<CertificateFiles>) -> Self {
        let shown = Arc::new(Shown(key));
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
            files,
            checked: Arc::new(Mutex::new(Instant::now())),
            config: Arc::new(config),
        }
    }

    /// Reloads the files if the last check was some time ago. A fault is logged, and the old
    /// certificate stays.
    fn refresh(&self) {
        let Some(files) = &self.files else { return };
        let mut checked = self.checked.lock();
        if checked.elapsed() < CHECK_INTERVAL {
            return;
        }
        *checked = Instant::now();
        match self.shown.0.refresh(|| certified(files)) {
            Ok(false) => {}
            Ok(true) => tracing::info!(
                fingerprint = self.fingerprint(),
                "reloaded the web certificate"
            ),
            Err(error) => tracing::warn!(%error, "cannot reload the web certificate"),
        }
    }
}

impl<Io: AsyncRead + AsyncWrite + Unpin + Send + 'static> Handshake<Io, SocketAddr>
    for Certificate
{
    type Stream = TlsStream<Io>;
    type Caller = CameFrom;

    async fn handshake(&self, io: Io, from: SocketAddr) -> io::Result<(Self::Stream, CameFrom)> {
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
struct Shown(WatchedFile<CertifiedKey>);

impl ResolvesServerCert for Shown {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.0.value())
    }
}

fn content(path: &Path) -> Result<Zeroizing<Vec<u8>>, String> {
    bounded::read(path, bounded::MAX_BYTES)
        .map_err(|reason| format!("{}: {reason}", path.display()))
}

fn certified(files: &CertificateFiles) -> Result<CertifiedKey, String> {
    let contents = files.paths().map(|path| content(path));
    let contents = contents.collect::<Result<Vec<_>, _>>()?;
    let [certificate, key, chain @ ..] = &contents[..] else {
        return Err("a certificate requires a private key".to_owned());
    };
    let wrong = |path: &Path, error: &dyn std::fmt::Display| format!("{}: {error}", path.display());
    let mut certificates =
        pem::certificates(certificate).map_err(|fault| wrong(&files.certificate, &fault))?;
    for file in chain {
        let more = pem::certificates(file).map_err(|fault| format!("intermediates: {fault}"))?;
        for found in more {
            if !certificates.contains(&found) {
                certificates.push(found);
            }
        }
    }
    let private = pem::key(key).map_err(|fault| wrong(&files.key, &fault))?;
    let fits = |it| CertifiedKey::from_der(vec![it], private.clone_key(), &provider()).is_ok();
    if let Some(at @ 1..) = certificates.iter().cloned().position(fits) {
        let what = format!(
            "the certificate that matches the key is at position {} in the file, but must be first",
            at + 1
        );
        return Err(wrong(&files.certificate, &what));
    }
    CertifiedKey::from_der(certificates, private, &provider()).map_err(|error| {
        wrong(
            &files.key,
            &format_args!("does not match the certificate: {error}"),
        )
    })
}

/// Time between two checks of the files.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_names_its_file() {
        let dir = tempfile::tempdir().expect("a directory");
        let at = |name: &str| dir.path().join(name);
        let pair = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).expect("a key");
        let other = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).expect("a key");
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
            ("empty", "good.key", "empty: contains no certificate"),
            ("good.crt", "empty", "empty: contains no private key"),
            ("good.crt", "other.key", "other.key: does not match"),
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
