//! Builds every HTTP client and every lasting connection to another server, so that all treat
//! proxies, CAs and firewalls alike. [`s3`] uses such a client for files and backups.

#![cfg_attr(not(test), deny(clippy::disallowed_methods, clippy::disallowed_types))]

pub mod s3;

use std::error::Error as _;
use std::io::{self, ErrorKind};
use std::iter::successors;
use std::net::SocketAddr;
use std::sync::LazyLock;
use std::time::Duration;

use reqwest::{Client, ClientBuilder, Url};
use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, RootCertStore};
use socket2::{SockRef, TcpKeepalive};
use tokio::net::TcpStream;
use xmpp_net::proxy::{Convention, Proxies, Proxy};
use xmpp_net::tls::{install_provider, provider};

const KEEPALIVE_DELAY: Duration = Duration::from_secs(60);

static PROXIES: LazyLock<Proxies> = LazyLock::new(|| Proxies::from_env(Convention::Node));

/// How a client reaches servers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Route {
    /// Through the proxy that the environment names for the URL, if there is one.
    Proxied,
    /// Never through a proxy.
    Direct,
}

/// The CAs that a client trusts.
#[derive(Clone, Copy)]
pub enum Trust<'a> {
    /// The CAs of the system, and the given ones.
    SystemAnd(&'a [CertificateDer<'static>]),
    /// Only the given CAs.
    Only(&'a [CertificateDer<'static>]),
    /// Any certificate, as an ACME CA that follows a redirect.
    Anything,
}

/// Begins a client. Blocks while it reads the CAs of the system.
pub fn builder(route: Route, trust: Trust<'_>) -> Result<ClientBuilder, rustls::Error> {
    // Web application firewalls refuse requests without this header.
    let builder = Client::builder().user_agent(concat!("xmpp-node/", env!("CARGO_PKG_VERSION")));

    let mut roots = RootCertStore::empty();
    let builder = match trust {
        Trust::SystemAnd(added) => {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
            roots.add_parsable_certificates(added.iter().cloned());
            builder.tls_backend_preconfigured(tls(roots)?)
        }
        Trust::Only(own) => {
            own.iter().try_for_each(|it| roots.add(it.clone()))?;
            builder.tls_backend_preconfigured(tls(roots)?)
        }
        Trust::Anything => {
            install_provider();
            builder.tls_danger_accept_invalid_certs(true)
        }
    };

    Ok(match route {
        Route::Proxied => {
            builder.proxy(reqwest::Proxy::custom(|url| proxy(url).map(Proxy::expose)))
        }
        Route::Direct => builder.no_proxy(),
    })
}

fn tls(roots: RootCertStore) -> Result<ClientConfig, rustls::Error> {
    Ok(ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth())
}

/// Opens a connection that may stay idle. Its probes keep firewalls and NAT gateways from
/// forgetting it.
pub async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    let socket = TcpStream::connect(address).await?;
    socket.set_nodelay(true)?;
    SockRef::from(&socket).set_tcp_keepalive(&TcpKeepalive::new().with_time(KEEPALIVE_DELAY))?;
    Ok(socket)
}

fn proxy(url: &Url) -> Option<&'static Proxy> {
    PROXIES.select(url.scheme(), url.host_str()?, url.port())
}

impl Route {
    /// An error with its causes, and with the part that a proxy has in it. The URL is left out,
    /// because its query may have a secret.
    pub fn causes(self, error: reqwest::Error) -> String {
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
