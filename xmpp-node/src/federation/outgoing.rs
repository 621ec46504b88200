//! Outgoing links: each delivers the replicated queue of one route to a remote server.
//!
//! | Module | Contents |
//! |---|---|
//! | `claims` | when this node claims a route |
//! | `capacity` | how many attempts and links fit, and which give way |
//! | `attachment` | the commands for a claimed route |
//! | `discovery`, `addresses` | the addresses of a domain, and which of them are allowed |
//! | `dialer`, `negotiation` | the attempts at those addresses; TLS and authentication |
//! | `link` | writes the queue, and confirms it |
//! | `trial` | tests a domain step by step, for the doctor |
//! | `network` | DNS and TCP |
//!
//! A task makes one attempt and serves one link. It then gives the route up, and the replicated
//! state decides about back-off and bounces.

pub(crate) mod addresses;
mod attachment;
mod capacity;
mod claims;
mod dialer;
mod discovery;
mod failure;
mod link;
mod negotiation;
mod network;
#[cfg(test)]
mod tests;
mod trial;

use std::fmt::Debug;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info};
use xmpp_core::modules::federation;
use xmpp_core::modules::store::Deferred;
use xmpp_core::router::{LinkFailureKind, Router, Session, SessionId};
use xmpp_core::stanza::RoutedStanza;

use self::attachment::Attachment;
use self::capacity::Capacity;
use self::dialer::{Dialer, Dialled};
use self::discovery::{Destination, Discovered};
use self::failure::Failure;
use self::link::End;
use self::negotiation::{Credentials, Pair};
pub use self::network::Socket;
use xmpp_replication::applied_state::AppliedState;
use xmpp_replication::leader_contact::LeaderContact;
use xmpp_replication::proposals::Proposals;

pub use self::network::Network;
pub(crate) use self::network::SystemNetwork;
use super::{Federation, trust};
use crate::connection::{ReplyCompleter, StreamGate};
use crate::gate;

/// The outgoing links of this node.
#[derive(Debug)]
pub struct Links {
    applied: Arc<AppliedState>,
    proposals: Arc<Proposals>,
    contact: Arc<LeaderContact>,
    stream_gate: watch::Receiver<StreamGate>,
    host: Arc<dyn Host>,
    network: Arc<dyn Network>,
    capacity: watch::Sender<Capacity>,
}

/// The keys and the store of the node.
#[async_trait]
trait Host: Debug + Send + Sync {
    /// The credentials of a local domain; `None` while the node belongs to no cluster.
    async fn credentials(&self, local: &str) -> Option<Credentials>;

    /// See [`ReplyCompleter::complete`].
    fn complete(
        &self,
        completer: &mut ReplyCompleter,
        state: (&Router, &Session),
        position: u64,
        item: &Deferred,
    ) -> Option<RoutedStanza>;
}

#[async_trait]
impl Host for Federation {
    async fn credentials(&self, local: &str) -> Option<Credentials> {
        let roots = self.roots().await;
        Some(Credentials {
            roots,
            // A peer may accept dialback even if the certificate does not cover the domain.
            certificate: self.shown_for(local),
            dialback: self.dialback()?,
        })
    }

    fn complete(
        &self,
        completer: &mut ReplyCompleter,
        (router, session): (&Router, &Session),
        position: u64,
        item: &Deferred,
    ) -> Option<RoutedStanza> {
        completer.complete((&self.context.store, router, session), position, item)
    }
}

impl Links {
    /// Creates the links of a node. None connects before [`Self::run`] is polled.
    pub fn new(federation: Arc<Federation>, network: Arc<dyn Network>) -> Arc<Self> {
        let context = Arc::clone(&federation.context);
        Arc::new(Self {
            applied: Arc::clone(&context.applied),
            proposals: Arc::clone(&context.proposals),
            contact: Arc::clone(&context.contact),
            stream_gate: context.stream_gate.subscribe(),
            host: federation,
            network,
            capacity: watch::Sender::new(Capacity::of(usize::MAX)),
        })
    }

    /// Sets the number of files that links may use, and closes the links that no longer fit.
    pub(crate) fn set_files(&self, files: usize) {
        let new = Capacity::of(files);
        self.capacity
            .send_if_modified(|it| std::mem::replace(it, new) != new);
    }

    /// Serves routes until this future is dropped.
    pub async fn run(self: Arc<Self>) {
        claims::run(self).await;
    }

    /// Claims a route, connects, and serves the link until it ends or is `evicted`. `slot` is held
    /// until a stream is open.
    async fn serve(
        &self,
        id: SessionId,
        epoch: u32,
        slot: Arc<Notify>,
        evicted: CancellationToken,
    ) {
        let Some(attachment) = Attachment::claim(self, id, epoch).await else {
            drop(slot);
            // The route may still need a link.
            return sleep(claims::RANK_DELAY).await;
        };

        let names = attachment
            .session(&self.applied.router())
            .and_then(|session| {
                let route = session.route()?;
                Some((
                    route.local.clone(),
                    session.name.domain().to_owned(),
                    route.failure.is_some(),
                ))
            });
        let Some((local, remote, has_failed)) = names else {
            return;
        };
        let local = local.as_str();
        let remote = remote.as_str();
        let pair = Pair { local, remote };

        let deadline = Instant::now() + ATTEMPT_TIMEOUT;
        let settings = self.dial_settings(remote);
        let opened = Notify::new();
        let connecting = async {
            self.dial(pair, &self.discover(remote).await?, deadline, &opened)
                .await
        };
        let displaced = async {
            tokio::select! {
                biased;
                () = opened.notified() => {}
                () = slot.notified() => return,
            }
            drop(slot);
            std::future::pending().await
        };

        let dialled = tokio::select! {
            dialled = connecting => dialled,
            () = displaced => Err(Failure::new(LinkFailureKind::Connect, DISPLACED)),
            () = attachment.ended() => return,
        };

        let (end, written) = match dialled {
            Ok(Dialled {
                stream,
                negotiated,
                candidate,
            }) => {
                // The trust in this server may have been withdrawn meanwhile.
                if attachment.establish().await.is_none() || self.dial_settings(remote) != settings
                {
                    return;
                }
                debug!(local, remote, address = %candidate, ?negotiated, "outgoing link established");
                let outdated = self.dial_settings_change(remote, settings);
                link::serve(&attachment, stream, negotiated, outdated, &evicted).await
            }
            Err(failure) => (End::Failed(failure.cause, failure.detail), 0),
        };

        match end {
            End::Failed(cause, error) => {
                if has_failed {
                    debug!(
                        local,
                        remote,
                        cause = cause.as_str(),
                        error,
                        "outgoing link failed again"
                    );
                } else {
                    info!(
                        local,
                        remote,
                        cause = cause.as_str(),
                        error,
                        "outgoing link failed"
                    );
                }
                attachment.fail(cause, error, written);
            }
            End::Closed | End::Detached => debug!(local, remote, ?end, "outgoing link ended"),
        }
    }

    /// A hash of the settings that decide where a link to this domain leads, and whether that
    /// server is trusted.
    fn dial_settings(&self, remote: &str) -> u64 {
        let router = self.applied.router();
        let mut hasher = DefaultHasher::new();
        let settings = federation::settings(&router);
        let address = settings.addresses.get(remote);
        let address = address.map(|it| (&it.host, it.port, it.direct_tls));
        let trusted = trust::with_parents(remote).filter_map(|it| settings.trusted.get(it));
        let trusted: Vec<_> = trusted.chain([&settings.authorities]).collect();
        (address, trusted, &settings.networks).hash(&mut hasher);
        hasher.finish()
    }

    /// Returns when [`Self::dial_settings`] differs from `old`.
    async fn dial_settings_change(&self, remote: &str, old: u64) {
        let mut changes = self.applied.federation_changes();
        while self.dial_settings(remote) == old {
            if changes.changed().await.is_err() {
                return;
            }
        }
    }

    async fn discover(&self, remote: &str) -> Result<Discovered, Failure> {
        // A copy would resend queued stanzas and push notifications in the name of its original.
        let pass = gate::pass(&self.applied.router());
        pass.map_err(|why| Failure::new(LinkFailureKind::Connect, why))?;

        let destination = Destination::new(federation::settings(&self.applied.router()), remote);
        destination.discover(&*self.network).await
    }

    async fn dial(
        &self,
        pair: Pair<'_>,
        discovered: &Discovered,
        deadline: Instant,
        opened: &Notify,
    ) -> Result<Dialled, Failure> {
        let credentials = self.host.credentials(pair.local).await;
        let no_key = || Failure::new(LinkFailureKind::Connect, "this node has no sealing key yet");
        let dialer = Dialer {
            network: &*self.network,
            discovered,
            pair,
            credentials: &credentials.ok_or_else(no_key)?,
            deadline,
            opened,
        };
        dialer.dial().await
    }

    /// Whether this node stops, or has lost the quorum.
    fn is_shut(&self) -> bool {
        *self.stream_gate.borrow() == StreamGate::Shut
    }
}

const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(60);
const DISPLACED: &str =
    "the server responded too slowly while many other links were being established";
