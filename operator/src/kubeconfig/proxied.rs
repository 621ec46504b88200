//! A client of the API server whose connections pass through a proxy, including the WebSockets of
//! `exec` and port forwarding.
//!
//! The library's own features for proxies send no credentials to a SOCKS proxy, apply `NO_PROXY` to
//! the proxy of a kubeconfig, and refuse values of `NO_PROXY` that kubectl accepts.

use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use hyper::Uri;
use hyper::rt::{Read, Write};
use hyper_util::client::legacy;
use hyper_util::client::legacy::connect::proxy::{SocksV5, Tunnel};
use hyper_util::client::legacy::connect::{Connection, HttpConnector};
use hyper_util::client::proxy::matcher::{Intercept, Matcher};
use hyper_util::rt::{TokioExecutor, TokioTimer};
use kube::client::retry::RetryPolicy;
use kube::client::{Body, ConfigExt as _};
use kube::{Client, Config};
use tokio::time::timeout;
use tower::retry::RetryLayer;
use tower::{BoxError, Service, ServiceBuilder, ServiceExt as _, service_fn};
use xmpp_net::proxy::Proxy;

pub(super) fn client(config: &Config, proxy: &Proxy) -> anyhow::Result<Client> {
    if !["http", "https", "socks5", "socks5h"].contains(&proxy.scheme()) {
        bail!("the proxy {proxy} has an unsupported scheme: use http, https or socks5");
    }
    // The matcher separates and decodes the credentials.
    let matcher = Matcher::builder().all(proxy.expose()).build_lossy();
    let parts = matcher.intercept(&config.cluster_url);
    let parts = parts.context("the URL of the API server must begin with https:// or http://")?;

    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    match proxy.scheme() {
        "http" => over(tunnel(&parts, tcp), config, proxy),
        "https" => {
            // As in kubectl, the cluster's CAs verify the proxy too.
            let mut of_proxy = config.clone();
            of_proxy.tls_server_name = None;
            let tls = of_proxy.rustls_https_connector_with_connector(tcp)?;
            over(tunnel(&parts, tls), config, proxy)
        }
        _ => {
            let mut socks = SocksV5::new(parts.uri().clone(), tcp);
            if let Some((user, password)) = parts.raw_auth() {
                socks = socks.with_auth(user.to_owned(), password.to_owned());
            }
            over(socks, config, proxy)
        }
    }
}

fn tunnel<C>(proxy: &Intercept, connector: C) -> Tunnel<C> {
    let tunnel = Tunnel::new(proxy.uri().clone(), connector);
    match proxy.basic_auth() {
        Some(credentials) => tunnel.with_auth(credentials.clone()),
        None => tunnel,
    }
}

/// Puts TLS and the layers of the library's own client on top of a connector.
fn over<C>(connector: C, config: &Config, proxy: &Proxy) -> anyhow::Result<Client>
where
    C: Service<Uri> + Clone + Send + Sync + 'static,
    C::Response: Connection + Read + Write + Send + Unpin + 'static,
    C::Future: Send + 'static,
    C::Error: std::error::Error + Send + Sync + 'static,
{
    let tls = config.rustls_https_connector_with_connector(connector)?;
    let limit = config.connect_timeout.unwrap_or(Duration::MAX);
    let way = format!("through the proxy {proxy}");
    let connect = service_fn(move |url: Uri| {
        let (connecting, way) = (tls.clone().oneshot(url), way.clone());
        Box::pin(async move {
            let connected = match timeout(limit, connecting).await {
                Ok(connected) => connected.map_err(anyhow::Error::from_boxed),
                Err(_) => Err(anyhow!("timed out")),
            };
            connected.context(way)
        })
    });

    let http: legacy::Client<_, Body> = legacy::Builder::new(TokioExecutor::new())
        .pool_timer(TokioTimer::new())
        .build(connect);
    let service = ServiceBuilder::new()
        .layer(config.base_uri_layer())
        .layer(RetryLayer::new(RetryPolicy::server_retry()))
        .option_layer(config.auth_layer()?)
        .layer(config.extra_headers_layer()?)
        .map_err(BoxError::from)
        .service(http);
    Ok(Client::new(service, config.default_namespace.clone()))
}
