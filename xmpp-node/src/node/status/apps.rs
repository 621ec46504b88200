//! The status of what chat apps depend on: a trusted certificate, and push.

use rustls::pki_types::CertificateDer;
use xmpp_base::security::tls::fingerprint;
use xmpp_base::system;
use xmpp_core::modules::push::{self, Obstacle};
use xmpp_core::router::Level;
use xmpp_node_api::status::{
    AppServerStatus, PrivateCertificate, PushObstacle, PushRefusal, PushResult, PushStatus,
};
use xmpp_node_api::time::Timestamp;

use crate::node::Node;
use crate::node::acme::chat_domains;

impl Node {
    /// The chains that may be from a public CA, each with its domain. A CA that is limited to our
    /// domains is private even if this host trusts it.
    pub(super) fn chains_for_clients(&self) -> Vec<(Vec<CertificateDer<'static>>, String)> {
        let domains = &self.streams.domains;
        let router = self.streams.applied.router();
        chat_domains(&router, domains)
            .iter()
            .filter(|it| domains.limited_ca(&router, it).is_none())
            .map(|it| {
                (
                    domains.presented(&router, it).key().cert.clone(),
                    it.clone(),
                )
            })
            .collect()
    }

    /// The private certificates among the chains for clients that [`Self::check_issuers`] has seen.
    pub(super) fn private_certificates(&self) -> Vec<PrivateCertificate> {
        let domains = &self.streams.domains;
        let router = self.streams.applied.router();
        let could_share = self.settings.tls.ca_dir().is_some()
            && router.level() >= Level::SHARED_CERTIFICATE
            && domains.shared_certificate(&router).is_none();

        let private = |domain: &String| {
            let ca = domains.limited_ca(&router, domain);
            let presented = domains.presented(&router, domain).key();
            let is_unknown =
                self.private_issuers.known().get(presented.cert.first()?) == Some(&true);
            (ca.is_some() || is_unknown).then(|| PrivateCertificate {
                domain: domain.clone(),
                per_member: could_share
                    && ca.is_some()
                    && domains.certificate(&router, domain).is_none(),
                ca_fingerprint: ca.map(|it| fingerprint(&it)),
            })
        };
        chat_domains(&router, domains)
            .iter()
            .filter_map(private)
            .collect()
    }

    pub(super) fn push_status(&self) -> Option<PushStatus> {
        let router = self.streams.applied.router();
        if !push::is_on(&router) {
            return None;
        }

        let mut restricted = chat_domains(&router, &self.streams.domains);
        restricted.retain(|it| !push::reaches_public_apps(&router, it));

        let now = system::now().unix_ms();
        let app_servers = push::app_servers(&router).iter().map(|it| AppServerStatus {
            domain: it.domain.clone(),
            accepted: it.accepted,
            failed: it.failed,
            failed_in_a_row: it.failed_in_a_row,
            failing: it.failing(now).map(push_result),
        });

        let refused = push::refused(&router, now);
        let refusals = refused.map(|(it, obstacle)| PushRefusal {
            domain: it.local.clone(),
            app_server: it.remote.clone(),
            cause: match obstacle {
                Obstacle::FederationOff => PushObstacle::FederationOff,
                Obstacle::NotListed => PushObstacle::NotListed,
                Obstacle::Blocked => PushObstacle::Blocked,
                Obstacle::NoBridge => PushObstacle::NoBridge,
            },
            count: it.count,
            at: Timestamp::from_unix_ms(it.at),
        });
        Some(PushStatus {
            restricted_domains: restricted.into_iter().collect(),
            refusals: refusals.collect(),
            app_servers: app_servers.collect(),
        })
    }
}

pub(crate) fn push_result(delivery: &push::Delivery) -> PushResult {
    let failure = delivery.failure.as_ref();
    PushResult {
        at: Timestamp::from_unix_ms(delivery.at),
        error: failure.map(|it| it.condition.clone()),
        text: failure.map(|it| it.text.clone()).unwrap_or_default(),
    }
}
