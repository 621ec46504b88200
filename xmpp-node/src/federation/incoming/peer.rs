//! The other end of an incoming stream: which domains its certificate proves, which pairs the
//! policy allows, and the records of its refusals.

use std::sync::Arc;
use std::time::Duration;

use rustls::pki_types::CertificateDer;
use tokio::time::{Instant, timeout};
use tracing::debug;
use xmpp_base::runtime::admission::{Source, Unauthenticated};
use xmpp_base::runtime::workers::Requester;
use xmpp_base::security::tls::validity;
use xmpp_core::error::{StreamCondition, StreamError};
use xmpp_core::modules::federation;
use xmpp_core::router::Inadmissible;
use xmpp_core::stream::server::incoming::{Authority, Pair, Refusal};
use xmpp_node_api::status::ClientRefusalCause;

use crate::federation::Federation;
use crate::federation::trust::{Side, Trust, UntrustedCertificate, Verified};

/// How long a new stream waits for the newest state before it uses the one that this node has.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) struct Peer {
    pub(super) federation: Arc<Federation>,
    source: Source,
    requester: Requester,
    chain: Arc<[CertificateDer<'static>]>,
    verified: Result<Verified, UntrustedCertificate>,
    /// What was trusted when the certificate was verified.
    roots: Option<Arc<Trust>>,
    /// When the certificate expires.
    pub(super) expires: Option<Instant>,
}

impl Peer {
    /// A peer that proves no domain until it is [prepared](Self::prepare).
    pub(super) fn new(
        federation: Arc<Federation>,
        chain: Vec<CertificateDer<'static>>,
        unauthenticated: &Unauthenticated,
    ) -> Self {
        let (source, requester) = unauthenticated.peer();
        Self {
            federation,
            source,
            requester,
            chain: chain.into(),
            verified: Err(UntrustedCertificate::Missing),
            roots: None,
            expires: None,
        }
    }

    /// Verifies the chain, and waits until this node knows what the cluster has just done. A push
    /// server may connect within milliseconds of our request, whose route admits it.
    pub(super) async fn prepare(&mut self) {
        let Some(leaf) = self.chain.first() else {
            return;
        };
        // The remaining validity is rounded down, and a certificate is valid during its last
        // second.
        self.expires = Instant::now().checked_add(validity(leaf) + Duration::from_secs(2));
        self.verify().await;
        if self.verified.as_ref().is_ok_and(Verified::is_trusted) {
            let contact = &self.federation.context.contact;
            let _ = timeout(
                contact.scaled_timeout(CATCH_UP_TIMEOUT),
                contact.caught_up(),
            )
            .await;
        }
    }

    /// The error that ends the stream after a change of the settings, if none of its pairs is
    /// allowed any more, or if its certificate no longer proves one of them. `apply` discards
    /// the stanzas of a pair that is closed while others remain, but knows no certificates.
    pub(super) async fn recheck(&mut self, pairs: &[Pair]) -> Option<StreamError> {
        if !federation::is_enabled(&self.federation.context.applied.router()) {
            let error = StreamError::new(StreamCondition::HostGone);
            return Some(error.with_text("federation is disabled on this server"));
        }
        self.verify().await;

        let mut last = None;
        let mut is_needed = false;
        for pair in pairs {
            match self.admits(pair) {
                Ok(()) | Err(Refusal::Limit) => is_needed = true,
                Err(refusal @ Refusal::Certificate(_)) => {
                    last = Some((pair, refusal));
                    is_needed = false;
                    break;
                }
                Err(refusal) => last = Some((pair, refusal)),
            }
        }
        let (pair, refusal) = last.filter(|_| !is_needed)?;
        self.refused(pair, &refusal);
        Some((&refusal).into())
    }

    async fn verify(&mut self) {
        let roots = self.federation.roots().await;
        if !self
            .roots
            .as_ref()
            .is_some_and(|it| Arc::ptr_eq(it, &roots))
        {
            self.roots = Some(Arc::clone(&roots));
            let chain = Arc::clone(&self.chain);
            let verify = move || roots.verify(&chain, Side::Client);
            self.verified = self.requester.run(verify).await;
        }
    }

    pub(super) fn authenticated(&self, Pair { local, remote }: &Pair) {
        self.federation.refusals.logged_in();
        debug!(local, remote, from = %self.source, "a remote server has authenticated");
    }

    pub(super) fn refused(&self, Pair { local, remote }: &Pair, refusal: &Refusal) {
        let (cause, reason) = match refusal {
            Refusal::UnknownDomain => (
                ClientRefusalCause::UnknownDomain,
                "that domain does not federate; see `xmpp federation show`".to_owned(),
            ),
            Refusal::Certificate(fault) => (
                ClientRefusalCause::ServerCertificate,
                format!("its certificate {fault}"),
            ),
            Refusal::Policy => (
                ClientRefusalCause::ServerPolicy,
                "it is blocked, or the mode of the local domain does not allow it".to_owned(),
            ),
            Refusal::Limit => (
                ClientRefusalCause::Limit,
                "the cluster or the stream has the maximum number of domain pairs".to_owned(),
            ),
        };
        self.note(
            cause,
            &format!("the server {remote:?} may not send to {local:?}: {reason}"),
        );
    }

    pub(super) fn faulted(&self, remote: Option<&str>, error: &StreamError) {
        let remote = remote.unwrap_or_default();
        let detail = format!("the stream of the server {remote:?} was closed with {error}");
        self.note(ClientRefusalCause::ServerStream, &detail);
    }

    pub(super) fn refuse_at_limit(&self, key: &str) {
        self.federation.refuse_at_limit(key, self.source);
    }

    fn note(&self, cause: ClientRefusalCause, detail: &str) {
        self.federation
            .refusals
            .client_refused(cause, self.source, detail);
    }
}

impl Authority for Peer {
    fn serves(&self, local: &str) -> bool {
        federation::policy(&self.federation.context.applied.router(), local).is_some()
    }

    fn admits(&self, Pair { local, remote }: &Pair) -> Result<(), Refusal> {
        let verified = self.verified.as_ref().map_err(Clone::clone);
        verified
            .and_then(|it| it.proves(remote))
            .map_err(|fault| Refusal::Certificate(fault.to_string()))?;
        let router = self.federation.context.applied.router();
        router.admits_remote(local, remote).map_err(|it| match it {
            Inadmissible::Closed => Refusal::Policy,
            Inadmissible::Full => Refusal::Limit,
        })
    }
}

impl Federation {
    /// Records that a connection is refused because of this key of `[federation]`.
    pub(crate) fn refuse_at_limit(&self, key: &str, from: Source) {
        let detail = format!("the limit federation.{key} is reached");
        self.refusals
            .client_refused(ClientRefusalCause::Limit, from, &detail);
    }
}
