//! The work of a stanza as it is estimated beforehand, and of a command as it is measured.

use std::time::Duration;

use xmpp_core::modules::pubsub::cost::is_publication;
use xmpp_core::router::{Router, Traffic};
use xmpp_core::stanza::{Kind, Stanza};

/// The window of a user, a guest and the slow lane, in microseconds of estimated work: 4 requests,
/// or 200 short messages.
pub(super) const WINDOW: u32 = 4 * REQUEST_COST;
/// The window of all guests together.
pub(super) const GUEST_WINDOW: u32 = 8 * REQUEST_COST;
/// The window of a program.
pub(super) const WIDE_WINDOW: u32 = 16 * REQUEST_COST;
/// An ordinary stanza takes far fewer microseconds than this.
const REQUEST_COST: u32 = 1000;
const RELAY_COST: u32 = 16;
/// The bytes that a node replicates and syncs in a microsecond.
const LOGGED_BYTES_PER_MICROSECOND: u64 = 40;
/// The bytes that it writes to the store in a microsecond.
const STORED_BYTES_PER_MICROSECOND: u64 = 20;
/// The bytes that it writes to streams in a microsecond.
const WRITTEN_BYTES_PER_MICROSECOND: u64 = 125;
/// Delivering a stanza of up to this size counts as one microsecond.
const SHORT_STANZA_BYTES: u64 = 2500;
/// The tags that modules parse in a microsecond.
const TAGS_PER_MICROSECOND: u64 = 2;
/// The microseconds for reading a stanza and passing it through the log.
const TRANSPORT_COST: u64 = 4;

/// What a stanza may cost.
#[derive(Debug, Clone, Copy)]
pub struct Estimate {
    pub(super) micros: u32,
    /// The server acts on it, so its cost depends on stored data, of which the estimate knows
    /// nothing.
    pub(super) is_request: bool,
}

impl Estimate {
    /// A short request, or the store's answer to one.
    pub(crate) const REQUEST: Self = Self {
        micros: REQUEST_COST,
        is_request: true,
    };

    pub(super) fn of(router: &Router, stanza: &Stanza, fan_out: usize) -> Self {
        let is_request = match stanza.kind {
            Kind::Presence => true,
            Kind::Iq => is_for_server(router, stanza) && !is_publication(router, stanza),
            Kind::Message => stanza.to.as_ref().is_some_and(|to| {
                to.is_bare()
                    && router.is_service(to.domain())
                    && (to.local().is_none()
                        || stanza.stanza_type().as_deref() != Some("groupchat"))
            }),
        };
        let tags = memchr::memchr_iter(b'<', stanza.content()).count() as u64;
        // The fan-out of a request is only an upper bound.
        let bytes = stanza.sent_len() as u64;
        let fan_out = if is_request { 0 } else { fan_out as u64 };
        let size = bytes / LOGGED_BYTES_PER_MICROSECOND
            + tags / TAGS_PER_MICROSECOND
            + delivery(fan_out, fan_out * bytes);
        let size = u32::try_from(size).unwrap_or(u32::MAX);
        Self {
            micros: size
                .saturating_add(RELAY_COST)
                .max(if is_request { REQUEST_COST } else { 0 }),
            is_request,
        }
    }
}

/// The microseconds for writing stanzas of this total size.
const fn delivery(stanzas: u64, bytes: u64) -> u64 {
    stanzas + bytes.saturating_sub(stanzas * SHORT_STANZA_BYTES) / WRITTEN_BYTES_PER_MICROSECOND
}

/// Whether the server answers an IQ itself.
pub(super) fn is_for_server(router: &Router, stanza: &Stanza) -> bool {
    let to = stanza.to.as_ref();
    to.is_none_or(|to| {
        let is_elsewhere = router.is_remote(to.domain()) && !router.is_service(to.domain());
        to.is_bare() && router.bridge(to.domain()).is_none() && !is_elsewhere
    })
}

/// What a command has cost.
#[derive(Debug, Clone, Copy, Default)]
pub struct Cost {
    /// CPU time in `apply`.
    pub time: Duration,
    /// The stanzas in it.
    pub stanzas: u32,
    /// The traffic that the commands caused.
    pub traffic: Traffic,
    /// What the command has added to the state of modules, which includes the journal.
    pub stored_bytes: u64,
}

impl Cost {
    /// The time in `apply`, and an estimate for the work before and after that.
    pub(super) fn total(self) -> Duration {
        let micros = u64::from(self.stanzas) * TRANSPORT_COST
            + self.traffic.read_bytes / LOGGED_BYTES_PER_MICROSECOND
            + self.stored_bytes / STORED_BYTES_PER_MICROSECOND
            + delivery(self.traffic.queued, self.traffic.queued_bytes);
        self.time + Duration::from_micros(micros)
    }

    /// The [total](Self::total) for one stanza.
    pub(super) fn per_stanza(self) -> Duration {
        self.total() / self.stanzas.max(1)
    }

    /// The time that ordinary stanzas would not have taken.
    pub(super) fn excess(self) -> Duration {
        let ordinary = Duration::from_micros(REQUEST_COST.into()) * self.stanzas.max(1);
        self.time.saturating_sub(ordinary)
    }
}
