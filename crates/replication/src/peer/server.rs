//! The peer port: accepts connections, does the handshake and runs them.
//!
//! Bounds: [`MAX_HANDSHAKES`] connections whose peer is not known yet, each for at most
//! [`Settings::handshake_timeout`](super::Settings::handshake_timeout);
//! [`MAX_CONNECTIONS`](super::MAX_CONNECTIONS) afterwards.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use xmpp_base::system::HashMap;
use xmpp_base::{debug, warn};
use xmpp_core::backoff;
use xmpp_net::repeats::Repeats;

use super::connection::{Opened, Shared, drive};
use super::dialer::Dialer;
use super::enrolment;
use super::event::DownReason;
use super::handshake::{self, DialError};
use super::hello::Refusal;
use super::registry::{Admission, Registry};
use super::service::{Service, ServiceSide};
use super::socket::{Listener, TcpStream};

/// Handshakes at the same time. Further connections wait in the kernel's queue.
pub const MAX_HANDSHAKES: usize = 32;

/// Everything that the accept loop and its connections need.
#[derive(Clone)]
pub(super) struct Server {
    pub(super) dialer: Dialer,
    pub(super) registry: Arc<Registry>,
    pub(super) service: Arc<dyn Service>,
    pub(super) tasks: TaskTracker,
    pub(super) stop: CancellationToken,
    pub(super) refusals: Arc<RejectionLog>,
}

impl Server {
    /// Accepts until `stop`.
    pub(super) fn run(self, listener: Listener) -> BoxFuture<'static, ()> {
        Box::pin(self.accept_all(listener))
    }

    async fn accept_all(self, listener: Listener) {
        let handshakes = Arc::new(Semaphore::new(MAX_HANDSHAKES));
        let mut doublings = 0;
        let mut failures = Repeats::default();

        loop {
            let permit = tokio::select! {
                permit = handshakes.clone().acquire_owned() => permit,
                () = self.stop.cancelled() => return,
            };
            let Ok(permit) = permit else { return };

            let accepted = tokio::select! {
                accepted = listener.accept() => accepted,
                () = self.stop.cancelled() => return,
            };
            match accepted {
                Ok((tcp, from)) => {
                    doublings = 0;
                    self.registry.dialled.store(true, Ordering::Relaxed);
                    self.tasks
                        .spawn(self.clone().serve(tcp, from.ip().to_canonical(), permit));
                }
                Err(error) => {
                    // Mostly a lack of file descriptors, which passes.
                    let pause = backoff::delay(MIN_ACCEPT_PAUSE, MAX_ACCEPT_PAUSE, doublings);
                    if let Some(unsaid) = failures.tell() {
                        warn!(%error, ?pause, unsaid, "cannot accept a peer connection");
                    }
                    tokio::select! {
                        () = sleep(pause) => {}
                        () = self.stop.cancelled() => return,
                    }
                    doublings = doublings.saturating_add(1);
                }
            }
        }
    }

    async fn serve(self, tcp: TcpStream, from: IpAddr, permit: OwnedSemaphorePermit) {
        let stop = self.stop.child_token();
        let opening = timeout(
            self.dialer.settings.handshake_timeout,
            self.open(tcp, from, &stop),
        );
        let opened = tokio::select! {
            opened = opening => opened.unwrap_or(Err(DialError::Timeout)),
            () = stop.cancelled() => return,
        };
        drop(permit);
        let (opened, registration) = match opened {
            Ok(Some(opened)) => opened,
            Ok(None) => return,
            Err(error) => return self.refusals.log(from, &error),
        };
        self.refusals.forget(from);

        let hello = opened.hello.clone();
        debug!(peer = %hello.name, %from, "a peer connected");
        let mut side = ServiceSide::new(self.service.clone(), hello.clone());
        let shared = Shared {
            settings: &self.dialer.settings,
            heard: &registration.admission.heard,
            stop: &stop,
        };
        let reason = drive(opened, &mut side, shared).await;
        debug!(peer = %hello.name, %from, ?reason, "a peer's connection ended");
        registration.release(reason);
    }

    /// Does the handshake. The peer is in the registry before it gets our hello, since it may tell
    /// other nodes about the connection at once. `None`: it was no node, but an invited host.
    async fn open(
        &self,
        tcp: TcpStream,
        from: IpAddr,
        stop: &CancellationToken,
    ) -> Result<Option<(Opened, Registration)>, DialError> {
        let tls = &*self.dialer.tls;
        let Some(stream) = enrolment::accept(tcp, from, tls, &*self.service).await? else {
            return Ok(None);
        };
        let guest = handshake::receive(stream, tls, self.dialer.local.clone()).await?;

        let hello = guest.hello().clone();
        let admitted = match self.service.admit(&hello) {
            Ok(()) => self.registry.incoming_up(&hello, stop.clone()),
            Err(reason) => Err(Refusal::NotAdmitted(reason)),
        };
        match admitted {
            Ok(admission) => {
                let registration = Registration {
                    registry: self.registry.clone(),
                    admission,
                    released: false,
                };
                Ok(Some((guest.welcome().await?, registration)))
            }
            Err(refusal) => Err(guest.refuse(refusal).await),
        }
    }
}

/// An entry in the registry, which is removed however the connection's task ends.
struct Registration {
    registry: Arc<Registry>,
    admission: Admission,
    released: bool,
}

impl Registration {
    fn release(mut self, reason: DownReason) {
        self.released = true;
        self.registry.incoming_down(&self.admission, reason);
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        if !self.released {
            self.registry
                .incoming_down(&self.admission, DownReason::Closed);
        }
    }
}

/// The last failed handshake of each address, so that the same one is logged once and not at each
/// attempt.
#[derive(Debug, Default)]
pub(super) struct RejectionLog(Mutex<HashMap<IpAddr, String>>);

impl RejectionLog {
    fn log(&self, from: IpAddr, error: &DialError) {
        // No member comes without a certificate. The doctor does, and hangs up when it has seen
        // ours.
        if let DialError::Handshake(cause) = error
            && (cause.kind() != std::io::ErrorKind::InvalidData
                || cause.get_ref().and_then(|it| it.downcast_ref())
                    == Some(&rustls::Error::NoCertificatesPresented))
        {
            return debug!(%from, %error, "a connection to the peer port ended without a certificate");
        }

        let text = error.to_string();
        let mut last = self.0.lock();
        if last.get(&from) == Some(&text) {
            debug!(%from, %error, "another peer connection was rejected for the same reason");
            return;
        }
        warn!(%from, %error, "a peer connection was not accepted");
        if last.len() >= MAX_REFUSALS {
            last.clear();
        }
        last.insert(from, text);
    }

    fn forget(&self, from: IpAddr) {
        self.0.lock().remove(&from);
    }
}

/// Addresses whose last refusal is remembered.
const MAX_REFUSALS: usize = 64;

/// Pause after the first failed accept.
const MIN_ACCEPT_PAUSE: Duration = Duration::from_millis(5);

/// Longest pause after a failed accept.
const MAX_ACCEPT_PAUSE: Duration = Duration::from_secs(1);
