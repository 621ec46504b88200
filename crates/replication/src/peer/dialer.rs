//! Keeps a link connected: resolves its address, dials, runs the connection, and dials again after
//! pauses that grow.

use std::sync::Arc;
use std::time::Duration;

use tokio::net::lookup_host;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use xmpp_base::runtime::pod_address::PodAddress;
use xmpp_base::{debug, info, warn};
use xmpp_core::backoff;

use super::Settings;
use super::client::ClientSide;
use super::connection::{Opened, Shared, drive};
use super::event::DownReason;
use super::handshake::{self, DialError, Wanted};
use super::heard::Heard;
use super::hello::Hello;
use super::identity::PeerTls;
use super::link::LinkCore;
use super::pipe::Pipe;
use super::registry::Registry;
use super::round_trip::timed;
use super::socket::{self, TcpStream};

/// Everything that dialling needs besides the address.
#[derive(Clone)]
pub(super) struct Dialer {
    pub(super) settings: Arc<Settings>,
    pub(super) tls: Arc<dyn PeerTls>,
    pub(super) local: watch::Receiver<Arc<Hello>>,
}

impl Dialer {
    /// Tries all addresses behind `address` (`host:port`) once, in the resolver's order. If one of
    /// them refuses us, that is the error that is returned, since it says most. Each step gets
    /// `slack` more time, and the handshake is the first measurement of the round trip.
    pub(super) async fn dial(
        &self,
        address: &str,
        wanted: Option<&Wanted>,
        slack: Duration,
        heard: &Heard,
    ) -> Result<Opened, DialError> {
        let nearby = in_own_namespace(address, &self.settings);
        let address = nearby.as_deref().unwrap_or(address);

        let unresolved = |source| DialError::Resolve {
            address: address.into(),
            source,
        };
        let limit = self.settings.connect_timeout + slack;
        let found = timeout(self.settings.handshake_timeout, lookup_host(address)).await;
        let found = found
            .map_err(|_| DialError::Timeout)?
            .map_err(|error| unresolved(Some(error)))?;

        let mut failed = unresolved(None);
        for target in found.take(MAX_ADDRESSES) {
            let tcp = match timeout(limit, socket::connect(target)).await {
                Ok(Ok(tcp)) => Ok(tcp),
                Ok(Err(source)) => Err(DialError::Connect {
                    address: target,
                    source,
                }),
                Err(_) => Err(DialError::Timeout),
            };

            let (opened, took) = match tcp {
                Ok(tcp) => timed(self.open(tcp, address, wanted, slack)).await,
                Err(error) => (Err(error), None),
            };
            match opened {
                Ok(opened) => {
                    // TLS 1.3 takes one round trip, and the hellos another.
                    if let Some(took) = took {
                        heard.probes().add(took / 2);
                    }
                    return Ok(opened);
                }
                Err(error) if says_more(&error, &failed) => failed = error,
                Err(_) => {}
            }
        }
        Err(failed)
    }

    async fn open(
        &self,
        tcp: TcpStream,
        address: &str,
        wanted: Option<&Wanted>,
        slack: Duration,
    ) -> Result<Opened, DialError> {
        let opening = handshake::dial(
            tcp,
            host_of(address),
            &*self.tls,
            self.local.clone(),
            wanted,
        );
        timeout(self.settings.handshake_timeout + slack, opening)
            .await
            .map_err(|_| DialError::Timeout)?
    }

    /// Connects the link to a pipe to the peer. `run` must follow.
    pub(super) fn connect(&self, hello: &Arc<Hello>, core: &LinkCore) -> ClientSide {
        let (pipe, commands) = Pipe::new(self.settings.queue_bytes, hello.clone());
        core.connect(pipe);
        ClientSide::new(commands, core.heard().clone())
    }

    /// Runs a dialled connection to its end, after which the link is no longer connected.
    pub(super) async fn run(
        &self,
        opened: Opened,
        mut side: ClientSide,
        core: &LinkCore,
        stop: &CancellationToken,
    ) -> DownReason {
        let shared = Shared {
            settings: &self.settings,
            heard: core.heard(),
            stop,
        };
        let reason = drive(opened, &mut side, shared).await;
        core.disconnect();
        reason
    }
}

/// One member's link: dials until `stop`. `address` may change while it runs.
pub(super) async fn keep_connected(
    dialer: Dialer,
    wanted: Wanted,
    address: watch::Receiver<String>,
    core: Arc<LinkCore>,
    registry: Arc<Registry>,
    stop: CancellationToken,
) {
    // Each pair of nodes has a seed of its own, so that a node's links do not dial in step.
    let mut pause = Pause::new(&dialer.settings, dialer.local.borrow().node_id ^ wanted.id);
    let mut logged_error = None;
    let mut timeouts = 0;

    while !stop.is_cancelled() {
        // The member may have moved since the last attempt.
        let target = address.borrow().clone();
        // The round trip may be unknown, or have grown while there was no connection to measure it.
        let extra = if timeouts % LONG_ATTEMPT == LONG_ATTEMPT - 1 {
            3 * dialer.settings.connect_timeout
        } else {
            Duration::ZERO
        };
        let slack = extra + core.heard().slack();

        // If the peer dials us while our own attempt hangs, we may be dialling its former address.
        let outdated = async {
            core.woken().await;
            sleep(OUTDATED_AFTER + 2 * slack).await;
        };
        let dialled = tokio::select! {
            dialled = dialer.dial(&target, Some(&wanted), slack, core.heard()) => dialled,
            () = outdated => {
                pause.reset();
                continue;
            }
            () = stop.cancelled() => return,
        };
        timeouts = match dialled {
            Err(DialError::Timeout) => timeouts + 1,
            _ => 0,
        };

        let error = match dialled {
            Ok(opened) => {
                let hello = opened.hello.clone();
                let run = hello.run;
                info!(peer = %wanted.name, address = %target, run, "peer connection established");
                let side = dialer.connect(&hello, &core);
                let serial = registry.outgoing_up(&hello);
                let since = Instant::now();
                let reason = dialer.run(opened, side, &core, &stop).await;
                info!(peer = %wanted.name, ?reason, "peer connection lost");
                registry.outgoing_down(wanted.id, serial, reason);

                // After a connection, even the previous cause is worth a new warning.
                logged_error = None;

                // The peer counts as lost unless the link is opened again soon. But a connection
                // that ends at once must not cause a busy loop.
                if since.elapsed() >= STABLE_AFTER {
                    pause.reset();
                    continue;
                }
                None
            }
            Err(error) => Some(error),
        };

        let refusal = error.as_ref().and_then(DialError::refusal);
        if let Some(error) = error {
            // The failure detector needs this to tell a process that has ended from a paused one.
            if error.is_port_closed() {
                registry.port_closed(wanted.id);
            }

            // Each cause is logged once, not at each attempt.
            let text = error.to_string();
            if logged_error.as_ref() == Some(&text) {
                debug!(peer = %wanted.name, address = %target, %error, "still cannot connect to the peer");
            } else {
                let cause = cause(&error);
                warn!(peer = %wanted.name, address = %target, %error, cause, "cannot connect to the peer");
                registry.failed(wanted.id, error.failure());
                if let Some(reason) = &refusal {
                    registry.refused(wanted.id, reason.clone());
                }
                logged_error = Some(text);
            }
        }

        // Only a person or a join can end a refusal, so quick retries would not help.
        let wait = if refusal.is_some() {
            dialer.settings.refused_retry
        } else {
            pause.next()
        };
        tokio::select! {
            () = sleep(wait) => {}
            // The peer has dialled us, or has a new address, so an attempt may succeed now.
            () = core.woken() => pause.reset(),
            () = stop.cancelled() => return,
        }
    }
}

/// The pause before the next attempt. It doubles each time, and is shortened at random by up to
/// half, so that nodes do not dial in step.
struct Pause {
    first: Duration,
    max: Duration,
    failures: u32,
    random: fastrand::Rng,
}

impl Pause {
    fn new(settings: &Settings, seed: u64) -> Self {
        let first = settings.retry_first;
        let max = settings.retry_max;
        Self {
            first,
            max,
            failures: 0,
            random: fastrand::Rng::with_seed(seed),
        }
    }

    fn reset(&mut self) {
        self.failures = 0;
    }

    fn next(&mut self) -> Duration {
        let whole = backoff::delay(self.first, self.max, self.failures);
        self.failures = self.failures.saturating_add(1);
        whole - (whole / 2).mul_f64(self.random.f64())
    }
}

/// Whether the error of an address replaces that of an earlier one. A paused peer may listen on
/// only one of its addresses, so a closed port must not hide a timeout.
fn says_more(error: &DialError, earlier: &DialError) -> bool {
    let hides_timeout = error.is_port_closed() && matches!(earlier, DialError::Timeout);
    earlier.refusal().is_none() && !hides_timeout
}

fn cause(error: &DialError) -> Option<String> {
    std::error::Error::source(error).map(ToString::to_string)
}

/// The address of the pod of the same name beside this one; see [`Settings::pod_suffix`].
fn in_own_namespace(address: &str, settings: &Settings) -> Option<String> {
    let suffix = settings.pod_suffix.as_ref()?;
    Some(format!("{}.{suffix}", PodAddress::parse(address)?.pod))
}

/// `host` of `host:port`, without the brackets of an IPv6 address.
fn host_of(address: &str) -> &str {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    host.strip_prefix('[')
        .and_then(|inner| inner.strip_suffix(']'))
        .unwrap_or(host)
}

/// Addresses tried behind one name.
const MAX_ADDRESSES: usize = 8;

/// Of this many consecutive attempts that time out, the last one gets a longer timeout.
const LONG_ATTEMPT: u64 = 4;

/// When the peer dials us, our own attempt has so much time left, and four round trips. After that
/// it is given up, and the address is resolved anew.
const OUTDATED_AFTER: Duration = Duration::from_millis(200);

/// If a connection lived this long, the next attempt follows at once, and the pauses start anew: a
/// node counts as lost if its link cannot be reopened soon. A connection that ended sooner may do
/// so again, so the pauses go on growing.
const STABLE_AFTER: Duration = Duration::from_millis(100);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_is_not_closed_while_one_of_its_addresses_times_out() {
        let closed = DialError::Connect {
            address: ([127, 0, 0, 1], 7222).into(),
            source: std::io::ErrorKind::ConnectionRefused.into(),
        };
        assert!(!says_more(&closed, &DialError::Timeout));
        assert!(says_more(&DialError::Timeout, &closed));
    }

    #[test]
    fn pauses_double_up_to_the_most_and_differ_by_at_most_half() {
        let settings = Settings::default();
        let mut pause = Pause::new(&settings, 42);
        let mut whole = settings.retry_first;
        for _ in 0..12 {
            let wait = pause.next();
            assert!(wait <= whole && wait >= whole / 2, "{wait:?} of {whole:?}");
            whole = (whole * 2).min(settings.retry_max);
        }
        assert_eq!(whole, settings.retry_max);
        pause.reset();
        assert!(pause.next() <= settings.retry_first);
    }

    #[test]
    fn a_pod_dials_only_pods_of_its_own_namespace_and_dns_domain() {
        let stored = "xmpp-1.xmpp-nodes.chat.svc.cluster.local:7222";
        let in_pod = Settings {
            pod_suffix: Some("xmpp-nodes.drill.svc.k8s.test:7222".to_owned()),
            ..Settings::default()
        };

        let dialled = in_own_namespace(stored, &in_pod).expect("a pod");
        assert_eq!(dialled, "xmpp-1.xmpp-nodes.drill.svc.k8s.test:7222");
        assert_eq!(in_own_namespace("10.0.0.7:7222", &in_pod), None);
        assert_eq!(in_own_namespace(stored, &Settings::default()), None);
    }

    #[test]
    fn the_host_of_an_address_has_neither_port_nor_brackets() {
        let hosts = ["xmpp-0.xmpp:7222", "[::1]:7222", "127.0.0.1:7222"].map(host_of);
        assert_eq!(hosts, ["xmpp-0.xmpp", "::1", "127.0.0.1"]);
    }
}
