//! The certificate that the port for browsers shows to somebody who asks for a name that is no XMPP
//! domain, such as the host in the URL for files: that of the first domain if it is valid for the
//! name, or that of the Kubernetes Service, and otherwise the node's.

use std::sync::Arc;

use rustls::ServerConfig;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use xmpp_base::security::tls::Tls;

use super::service_certificate::ServiceCertificate;
use crate::connection::StreamContext;

#[derive(Debug)]
struct ByName {
    streams: Arc<StreamContext>,
    service: ServiceCertificate,
    own: Arc<dyn ResolvesServerCert>,
}

/// The TLS configuration of the port for browsers.
pub(super) fn server(tls: &Tls, streams: &Arc<StreamContext>) -> Arc<ServerConfig> {
    let mut config = Arc::unwrap_or_clone(tls.browser_server());
    config.cert_resolver = Arc::new(ByName {
        streams: Arc::clone(streams),
        service: ServiceCertificate::beside(tls.component_status().certificate_file.as_ref()),
        own: config.cert_resolver,
    });
    Arc::new(config)
}

impl ByName {
    fn of_first_domain(&self, name: &str) -> Option<Arc<CertifiedKey>> {
        let domains = &self.streams.domains;
        let router = self.streams.applied.router();
        if router.domains().contains_key(name) {
            return None;
        }
        let first = domains.get(&router, &self.streams.server.domain)?;
        drop(router);
        first.certificate.as_ref()?.0.valid_for(name)
    }

    fn shared(&self) -> Option<Arc<CertifiedKey>> {
        let router = self.streams.applied.router();
        Some(self.streams.domains.shared_certificate(&router)?.key())
    }
}

impl ResolvesServerCert for ByName {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let found = hello.server_name().and_then(|it| self.of_first_domain(it));
        found
            .or_else(|| self.service.valid_for(hello.server_name()?))
            .or_else(|| self.shared())
            .or_else(|| self.own.resolve(hello))
    }
}
