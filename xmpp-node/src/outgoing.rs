//! Builds the HTTP clients for the services that an administrator has named, so that all treat
//! proxies and CAs alike.

use std::error::Error as _;
use std::io::{self, ErrorKind};
use std::iter::successors;
use std::sync::LazyLock;

use reqwest::{Client, ClientBuilder, Url};
use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, RootCertStore};
use xmpp_node_client::proxy::{Convention, Proxies, Proxy};
use xmpp_node_client::tls::provider;

static PROXIES: LazyLock<Proxies> = LazyLock::new(|| Proxies::from_env(Convention::Node));

/// How a client reaches servers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Route {
    /// Through the proxy that the environment names for the URL, if there is one.
    Proxied,
    /// Never through a proxy.
    Direct,
}

/// The CAs that a client trusts.
#[derive(Clone, Copy)]
pub(crate) enum Trust<'a> {
    /// Those of the system, and these.
    SystemAnd(&'a [CertificateDer<'static>]),
    Only(&'a [CertificateDer<'static>]),
}

/// Begins a client. Blocks while it reads the CAs of the system.
pub(crate) fn builder(route: Route, trust: Trust<'_>) -> Result<ClientBuilder, rustls::Error> {
    let mut roots = RootCertStore::empty();
    match trust {
        Trust::SystemAnd(added) => {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
            roots.add_parsable_certificates(added.iter().cloned());
        }
        Trust::Only(own) => own.iter().try_for_each(|it| roots.add(it.clone()))?,
    }
    let tls = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();

    let builder = Client::builder().tls_backend_preconfigured(tls);
    Ok(match route {
        Route::Proxied => {
            builder.proxy(reqwest::Proxy::custom(|url| proxy(url).map(Proxy::expose)))
        }
        Route::Direct => builder.no_proxy(),
    })
}

fn proxy(url: &Url) -> Option<&'static Proxy> {
    PROXIES.select(url.scheme(), url.host_str()?, url.port())
}

impl Route {
    /// An error with its causes, and with the part that a proxy has in it. The URL is left out,
    /// because its query may have a secret.
    pub(crate) fn causes(self, error: reqwest::Error) -> String {
        let note = match self {
            Self::Proxied if error.is_request() => {
                let used = error.url().and_then(proxy);
                used.map(|it| format!(" (through the proxy {it})"))
            }
            Self::Direct if looks_blocked(&error) && PROXIES.any().is_some() => {
                Some(" (these requests never use the proxy, so allow a direct connection)".into())
            }
            Self::Proxied | Self::Direct => None,
        };
        let error = anyhow::Error::new(error.without_url());
        format!("{error:#}{}", note.unwrap_or_default())
    }
}

/// Whether a request has failed as it would in a network whose only way out is a proxy.
fn looks_blocked(error: &reqwest::Error) -> bool {
    let has_no_route = successors(error.source(), |&it| it.source())
        .filter_map(|it| it.downcast_ref::<io::Error>())
        .any(|it| {
            matches!(
                it.kind(),
                ErrorKind::NetworkUnreachable | ErrorKind::HostUnreachable
            )
        });
    error.is_timeout() || has_no_route
}
