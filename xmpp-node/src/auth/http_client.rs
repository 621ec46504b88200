//! Requests to the web services that an administrator has named: keys of tokens, an issuer, a hook.
//!
//! Bounds: a request takes [`TIMEOUT`], and its answer has [`MAX_BYTES`].

use std::sync::Arc;
use std::time::Duration;

use reqwest::redirect::Policy;
use reqwest::{Certificate, Client, Response};
use rustls::pki_types::CertificateDer;
use tokio::sync::OnceCell;
use xmpp_base::system;

const TIMEOUT: Duration = Duration::from_secs(5);
const MAX_BYTES: usize = 256 << 10;

/// A client that is built when it is first needed.
#[derive(Clone)]
pub(crate) struct HttpClient {
    has_tls: bool,
    /// By default those of the system.
    authorities: Option<Vec<CertificateDer<'static>>>,
    redirections: usize,
    built: Arc<OnceCell<Client>>,
}

impl HttpClient {
    /// If the URL has TLS, so must all others that the client is led to.
    pub(crate) fn new(
        url: &str,
        authorities: Option<Vec<CertificateDer<'static>>>,
        redirections: usize,
    ) -> Self {
        Self {
            has_tls: url.starts_with("https:"),
            authorities,
            redirections,
            built: Arc::default(),
        }
    }

    pub(crate) async fn get(&self) -> Result<&Client, String> {
        let build = async || {
            let this = self.clone();
            // It reads the CAs of the system.
            let built = system::spawn_blocking(move || this.build()).await;
            built.map_err(|error| error.to_string())?.map_err(causes)
        };
        self.built.get_or_try_init(build).await
    }

    fn build(&self) -> reqwest::Result<Client> {
        xmpp_base::security::tls::install_provider();
        let mut builder = Client::builder()
            .timeout(TIMEOUT)
            .https_only(self.has_tls)
            .redirect(Policy::limited(self.redirections));
        if self.redirections == 0 {
            builder = builder.redirect(Policy::none());
            // A proxy would read the passwords that go to a hook on this host.
            builder = if self.has_tls {
                builder
            } else {
                builder.no_proxy()
            };
        }
        match &self.authorities {
            Some(own) => builder.tls_certs_only(
                own.iter()
                    .map(|it| Certificate::from_der(it))
                    .collect::<Result<Vec<_>, _>>()?,
            ),
            None if self.has_tls => builder,
            None => builder.tls_certs_only([]),
        }
        .build()
    }
}

/// Reads the body of an answer.
pub(crate) async fn body(mut response: Response) -> Result<Vec<u8>, String> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(causes)? {
        body.extend_from_slice(&chunk);
        if body.len() > MAX_BYTES {
            return Err("the response is larger than 256 KiB".to_owned());
        }
    }
    Ok(body)
}

/// An error with its causes. The query of the URL may have a secret.
pub(crate) fn causes(error: reqwest::Error) -> String {
    format!("{:#}", anyhow::Error::new(error.without_url()))
}
