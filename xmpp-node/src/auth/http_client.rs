//! Requests to the web services that an administrator has named: keys of tokens, an issuer, a hook.
//!
//! Bounds: a request takes [`TIMEOUT`], and its answer has [`MAX_BYTES`].

use std::sync::Arc;
use std::time::Duration;

use reqwest::redirect::Policy;
use reqwest::{Client, Response};
use rustls::pki_types::CertificateDer;
use tokio::sync::OnceCell;
use xmpp_base::system;
use xmpp_outgoing::{Route, Trust};

use crate::gate::Pass;

const TIMEOUT: Duration = Duration::from_secs(5);
const MAX_BYTES: usize = 256 << 10;
const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// A client that is built when it is first needed.
#[derive(Clone)]
pub(crate) struct HttpClient {
    pass: Pass,
    has_tls: bool,
    /// The trusted CAs; by default those of the system.
    authorities: Option<Vec<CertificateDer<'static>>>,
    redirections: usize,
    built: Arc<OnceCell<Client>>,
}

impl HttpClient {
    /// If the URL has TLS, so must all others that the client is led to.
    pub(crate) fn new(
        pass: Pass,
        url: &str,
        authorities: Option<Vec<CertificateDer<'static>>>,
        redirections: usize,
    ) -> Self {
        Self {
            pass,
            has_tls: url.starts_with("https:"),
            authorities,
            redirections,
            built: Arc::default(),
        }
    }

    pub(crate) async fn get(&self) -> Result<&Client, String> {
        let build = async || {
            let this = self.clone();
            // Building reads the CAs of the system.
            let built = system::spawn_blocking(move || this.build()).await;
            built.map_err(|error| error.to_string())?
        };
        self.built.get_or_try_init(build).await
    }

    /// Requests that follow no redirection carry passwords or secrets. Without TLS, a proxy would
    /// read them.
    pub(crate) const fn route(&self) -> Route {
        match self.has_tls || self.redirections > 0 {
            true => Route::Proxied,
            false => Route::Direct,
        }
    }

    fn build(&self) -> Result<Client, String> {
        let trust = match (&self.authorities, self.route()) {
            (Some(own), _) => Trust::Only(own),
            (None, Route::Proxied) => Trust::SystemAnd(&[]),
            (None, Route::Direct) => Trust::Only(&[]),
        };
        let redirections = match self.redirections {
            0 => Policy::none(),
            max => Policy::limited(max),
        };

        let builder = self
            .pass
            .http(self.route(), trust)
            .map_err(|it| it.to_string())?;
        let builder = builder.timeout(TIMEOUT).https_only(self.has_tls);
        builder.redirect(redirections).build().map_err(causes)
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

    // Some frameworks begin with a byte order mark, which a parser of JSON may ignore (RFC 8259,
    // 8.1).
    if body.starts_with(BYTE_ORDER_MARK) {
        body.drain(..BYTE_ORDER_MARK.len());
    }
    Ok(body)
}

/// The causes of an error of a request that may have used a proxy.
pub(crate) fn causes(error: reqwest::Error) -> String {
    Route::Proxied.causes(error)
}
