//! The status of federation: this node's ports and certificates, and the links of the cluster.

use std::cmp::Reverse;

use parking_lot::{Mutex, MutexGuard};
use rustls::pki_types::CertificateDer;
use xmpp_base::system::{self, HashMap};
use xmpp_core::modules::federation::{self, Mode};
use xmpp_core::modules::{contact_addresses, shares, spam_reports};
use xmpp_core::router::{LinkFailureKind, Route, Router, Session};
use xmpp_node_api::admin::FederationMode;
use xmpp_node_api::status::{
    FederatedName, FederationLink, FederationPort, FederationStatus, LinkState, NodeId,
    QueueStatus, SpentQuota,
};
use xmpp_node_api::time::Timestamp;

use crate::federation::system_roots;
use crate::federation::trust::{Side, Trust};
use crate::node::Node;

/// The number of failing links that the status names.
const MAX_SHOWN_LINKS: usize = 10;
/// How long a link without a queue counts as failed. An idle route stays for at least this time.
const FAILED_MS: u64 = 5 * 60_000;

/// For each certificate in use, whether the system CAs do not know its issuer.
#[derive(Debug, Default)]
pub(crate) struct PrivateIssuers(Mutex<HashMap<CertificateDer<'static>, bool>>);

impl PrivateIssuers {
    pub(super) fn known(&self) -> MutexGuard<'_, HashMap<CertificateDer<'static>, bool>> {
        self.0.lock()
    }
}

impl Node {
    /// `None` if federation is disabled and the node has closed its ports.
    pub(crate) fn federation_status(&self) -> Option<FederationStatus> {
        let mut ports = self.federation.ports();
        if ports.is_empty() {
            federation::is_enabled(&self.streams.applied.router()).then_some(())?;
            let pending = self.settings.listen.servers.iter();
            ports.extend(pending.map(|&(address, direct_tls)| FederationPort {
                address,
                direct_tls,
                error: Some(FederationPort::NOT_READY.to_owned()),
            }));
        }
        let mut refusals = self.federation.refusals();
        for it in &mut refusals {
            it.detail = printable(&it.detail);
        }
        let mut names = names(&self.streams.applied.router());
        for it in &mut names {
            let certificate = self.federation.certificate(&it.name);
            let leaf = certificate.as_ref().and_then(|it| it.cert.first());
            it.lacks_certificate = leaf.is_none();
            it.private_ca =
                leaf.is_some_and(|it| self.private_issuers.known().get(it) == Some(&true));
        }
        let (failing, failing_links) = self.federation_links(MAX_SHOWN_LINKS, is_failing);
        let incoming_streams = self.federation.incoming_streams() as u64;
        let router = self.streams.applied.router();
        let totals = federation::totals(&router);
        let causes = LinkFailureKind::ALL.iter().map(|it| it.as_str().to_owned());
        let mut status = FederationStatus {
            names,
            ports,
            incoming_streams,
            refusals,
            failing_links,
            failing,
            sent: totals.sent,
            received: totals.received,
            returned: totals.returned,
            refused: totals.refused,
            failed_links: causes.clone().map(|it| (it, 0)).collect(),
            failures: causes.zip(totals.failures).collect(),
            spam_reports: spam_reports::reports(&router).len() as u64,
            has_abuse_address: contact_addresses::addresses(&router)
                .0
                .get("abuse")
                .is_some_and(|it| !it.is_empty()),
            ..FederationStatus::default()
        };
        let now = system::now().unix_ms();
        status.spent_quotas = spent_quotas(&router, now);
        for (_, session, route) in router.routes() {
            if let Some(failure) = &route.failure
                && (is_failing(session, route) || now < failure.at + FAILED_MS)
                && let Some(count) = status.failed_links.get_mut(failure.cause.as_str())
            {
                *count += 1;
            }
            status.links += 1;
            status.connected_links += u64::from(state(session, route) == LinkState::Connected);
            status.queue.stanzas += session.queue.len() as u64;
            status.queue.bytes += session.queue.cost();
        }
        Some(status)
    }

    /// Checks new certificates against the system CAs, for remote servers and for clients. Reading
    /// those would block a status.
    pub(crate) async fn check_issuers(&self) {
        let names = names(&self.streams.applied.router());
        let chain = |it: FederatedName| {
            Some((self.federation.certificate(&it.name)?.cert.clone(), it.name))
        };
        let mut chains: Vec<_> = names.into_iter().filter_map(chain).collect();
        chains.extend(self.chains_for_clients());

        let is_checked = chains
            .iter()
            .filter_map(|(chain, _)| chain.first())
            .all(|it| self.private_issuers.known().contains_key(it));
        if is_checked {
            return;
        }
        let trust = Trust::new(system_roots().await, "", &[].into());
        let verdicts = chains.iter().filter_map(|(chain, _)| {
            let verified = trust.verify(chain, Side::Server);
            let is_private = verified.is_ok_and(|it| it.has_unknown_issuer());
            Some((chain.first()?.clone(), is_private))
        });
        *self.private_issuers.known() = verdicts.collect();
    }

    /// The first `limit` matching links, failing ones first and then by their queues, and the
    /// number of all that match.
    pub(crate) fn federation_links(
        &self,
        limit: usize,
        matches: impl Fn(&Session, &Route) -> bool,
    ) -> (Vec<FederationLink>, u64) {
        let members = self.consensus.members();
        let member = |id: u64| {
            let found = members.iter().find(|(it, _)| *it == id);
            found.map_or_else(|| NodeId(id).to_string(), |(_, it)| it.name.clone())
        };
        let router = self.streams.applied.router();
        let all = router.routes().map(|(_, session, route)| (session, route));
        let mut all: Vec<_> = all
            .filter(|(session, route)| matches(session, route))
            .collect();
        all.sort_unstable_by_key(|&(session, route)| {
            (
                route.failure.is_none(),
                Reverse(session.queue.len()),
                session.name.as_str(),
                route.local.as_str(),
            )
        });
        let links = all.iter().take(limit).map(|&(session, route)| {
            let failure = route.failure.as_ref();
            let state = state(session, route);
            FederationLink {
                local: route.local.clone(),
                remote: session.name.as_str().to_owned(),
                state,
                node: session.attached.map(|it| member(it.node)),
                queue: QueueStatus {
                    stanzas: session.queue.len() as u64,
                    bytes: session.queue.cost(),
                },
                failures: failure.map_or(0, |it| it.attempts),
                last_error: failure.map(|it| match it.detail.is_empty() {
                    true => it.cause.text().to_owned(),
                    false => format!("{}: {}", it.cause.text(), printable(&it.detail)),
                }),
                failing_since: failure.map(|it| Timestamp::from_unix_ms(it.since)),
                next_attempt: failure
                    .filter(|_| state == LinkState::Waiting)
                    .map(|it| Timestamp::from_unix_ms(it.retry_at)),
            }
        });
        (links.collect(), all.len() as u64)
    }
}

/// The names that federate, without the facts about their certificates.
fn names(router: &Router) -> Vec<FederatedName> {
    let domains = &federation::settings(router).domains;
    let names = federation::local_domains(router)
        .into_iter()
        .filter_map(|name| {
            let policy = federation::policy(router, name)?;
            let (domain, _) = domains.iter().find(|(_, it)| std::ptr::eq(*it, policy))?;
            Some(FederatedName {
                name: name.to_owned(),
                domain: domain.clone(),
                mode: mode(policy.mode),
                ..FederatedName::default()
            })
        });
    names.collect()
}

fn spent_quotas(router: &Router, now: u64) -> Vec<SpentQuota> {
    let all = shares::spent_quotas(router, now).into_iter();
    let all = all.map(|it| SpentQuota {
        contacts: it.is_for_contacts,
        name: it.name.as_deref().map(printable),
        used: it.used,
        limit: it.limit,
        largest: it.largest.iter().map(|it| printable(it)).collect(),
    });
    all.collect()
}

/// A new connection does not end a failure: only a confirmed stanza does.
fn is_failing(session: &Session, route: &Route) -> bool {
    route.failure.is_some() && !session.queue.is_empty()
}

fn state(session: &Session, route: &Route) -> LinkState {
    match session.attached {
        Some(_) if route.is_connected => LinkState::Connected,
        Some(_) => LinkState::Connecting,
        None if session.queue.is_empty() => LinkState::Idle,
        None if route.failure.is_some() => LinkState::Waiting,
        None => LinkState::Connecting,
    }
}

pub(crate) const fn mode(mode: Mode) -> FederationMode {
    match mode {
        Mode::Off => FederationMode::Off,
        Mode::Push => FederationMode::Push,
        Mode::List => FederationMode::List,
        Mode::Open => FederationMode::Open,
    }
}

/// A remote server's text as one line that cannot control a terminal.
pub(crate) fn printable(text: &str) -> String {
    text.replace(xmpp_files::text::is_unseen, " ")
}
