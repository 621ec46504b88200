//! Checks of a configuration that open no file: ranges, names, rules between fields.

use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

use super::browsers::MAX_RELAYS;
use super::proxies::validate_networks;
use super::{Config, Limits, Peer, Timing};
use crate::time::duration_text;

/// An error in a configuration file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValidationError {
    /// The key, with its section: `limits.max_depth`.
    pub key: String,
    /// Why the value is invalid, and which values are accepted.
    pub reason: String,
    /// Whether the error is transient, such as a certificate that is not valid yet.
    pub is_transient: bool,
}

impl ValidationError {
    /// Creates an error for `key`, which includes the section.
    #[must_use]
    pub fn new(key: impl Into<String>, reason: impl Into<String>) -> Self {
        Self {
            key: key.into(),
            reason: reason.into(),
            is_transient: false,
        }
    }

    /// Marks the error as transient.
    #[must_use]
    pub fn transient(self) -> Self {
        Self {
            is_transient: true,
            ..self
        }
    }
}

impl fmt::Display for ValidationError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.key, self.reason)
    }
}

/// Default and range of a key of `[limits]` or `[timing]`, written as in the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// The key, with its section: `limits.max_depth`.
    pub key: String,
    /// The default value.
    pub default: String,
    /// The smallest accepted value.
    pub min: String,
    /// The largest accepted value; a rule between keys may allow less.
    pub max: String,
}

/// Default and range of every key that has a range, in the order of their types.
#[must_use]
pub fn bounds() -> Vec<Bounds> {
    let section = |section: &str, range: &Range| Bounds {
        key: format!("{section}.{}", range.name),
        default: range.text(range.value),
        min: range.text(range.min),
        max: range.text(range.max),
    };
    let limits = Limits::default().ranges();
    let timing = Timing::default().ranges();
    let limits = limits.iter().map(|range| section("limits", range));
    let timing = timing.iter().map(|range| section("timing", range));
    limits.chain(timing).collect()
}

/// The rule that an expected number of users breaks, if any.
#[must_use]
pub fn validate_expected_users(users: u32) -> Option<&'static str> {
    (!(1..=1_000_000).contains(&users)).then_some("must be 1 to 1000000")
}

impl Config {
    /// All validation errors, in file order.
    #[must_use]
    pub fn validation_errors(&self) -> Vec<ValidationError> {
        let mut errors = Vec::new();
        let mut note = |key: &str, reason: Option<&str>| {
            errors.extend(reason.map(|reason| ValidationError::new(key, reason)));
        };
        note("node.name", validate_name(&self.node.name));
        note(
            "node.dir",
            self.node
                .dir
                .as_os_str()
                .is_empty()
                .then_some("must not be empty"),
        );
        note("xmpp.domain", validate_served_domain(&self.xmpp.domain));
        let plain = self
            .component
            .plain_listen
            .filter(|address| !address.ip().is_loopback());
        note(
            "component.plain_listen",
            plain.map(|_| "must be a loopback address: connections from other hosts require TLS"),
        );
        let unchecked = self.component.client_ca.is_some() && self.component.plain_listen.is_some();
        note(
            "component.client_ca",
            unchecked.then_some(
                "cannot be used with component.plain_listen, which does not support client certificates",
            ),
        );
        note(
            "component.trusted_proxies",
            validate_networks(&self.component.trusted_proxies),
        );
        if let Some(clients) = &self.clients {
            let within = |value: u32, max: u32| (1..=max).contains(&value);
            let resources = !within(clients.resources, 1_000);
            note(
                "clients.resources",
                resources.then_some("must be 1 to 1000"),
            );
            let users = !within(clients.users, 1_000_000);
            note("clients.users", users.then_some("must be 1 to 1000000"));
            let stanzas = clients.stanzas_per_second;
            let stanzas = stanzas.is_some_and(|rate| !within(rate, 1_000_000));
            note(
                "clients.stanzas_per_second",
                stanzas.then_some("must be 1 to 1000000"),
            );
            let bytes = clients.bytes_per_second;
            let bytes = bytes.is_some_and(|rate| !(1024..=1 << 30).contains(&rate));
            note(
                "clients.bytes_per_second",
                bytes.then_some("must be 1024 to 1073741824"),
            );
            for (key, reason) in clients.validate_web() {
                note(&format!("clients.{key}"), Some(&reason));
            }
            for (key, reason) in clients.validate_proxies() {
                note(&format!("clients.{key}"), Some(reason));
            }
            for range in clients.ranges() {
                note(
                    &format!("clients.{}", range.name),
                    range.validation_error().as_deref(),
                );
            }
            for (name, holds, rule) in clients.rules(&self.timing) {
                note(&format!("clients.{name}"), (!holds).then_some(rule));
            }
        }
        self.check_trust(&mut note);
        note(
            "cluster.id",
            self.cluster.id.as_deref().and_then(validate_cluster_id),
        );
        let many = self.xmpp.also_at.len() > MAX_ADDRESSES;
        note(
            "xmpp.also_at",
            many.then_some("must not list more than 16 addresses"),
        );
        note(
            "xmpp.floating_addresses",
            self.validate_floating().as_deref(),
        );
        let crowded = self.cluster.seeds.len() > MAX_SEEDS;
        note(
            "cluster.seeds",
            crowded.then_some("must not list more than 16 addresses"),
        );
        let web = &self.web;
        let alone = web.certificate.is_some() != web.key.is_some();
        note(
            "web.certificate",
            alone.then_some("must be set together with web.key"),
        );
        let far = web.listen.filter(|address| !address.ip().is_loopback());
        note(
            "web.listen",
            far.filter(|_| web.certificate.is_none()).map(
                |_| "must be a loopback address unless web.certificate is set to a certificate that browsers trust",
            ),
        );
        for relay in &self.relays {
            for (key, reason) in relay.validation_errors() {
                note(&format!("relay.{key}"), Some(&reason));
            }
        }
        let crowded = self.relays.len() > MAX_RELAYS;
        note(
            "relay",
            crowded.then_some("must not be given more than 16 times"),
        );
        self.check_listeners(&[], &mut note);
        for error in self.limits.validation_errors() {
            note(&error.key, Some(&error.reason));
        }
        for range in self.timing.ranges() {
            note(
                &format!("timing.{}", range.name),
                range.validation_error().as_deref(),
            );
        }
        for (name, holds, rule) in self.timing.rules() {
            note(&format!("timing.{name}"), (!holds).then_some(rule));
        }
        errors
    }

    /// One file defines the trusted peers. Only CA-issued certificates contain roles, which the
    /// admin port requires.
    fn check_trust(&self, note: &mut impl FnMut(&str, Option<&str>)) {
        let Peer {
            ca,
            trust,
            trust_names,
            ..
        } = &self.peer;
        let neither = ca.is_none() && trust.is_none();
        note(
            "peer.ca",
            neither.then_some("is required unless peer.trust is set"),
        );
        let both = ca.is_some() && trust.is_some();
        note(
            "peer.trust",
            both.then_some("cannot be used with peer.ca: set only one of them"),
        );
        let idle = trust.is_none() && !trust_names.is_empty();
        note("peer.trust_names", idle.then_some("requires peer.trust"));
        let crowded = trust_names.len() > MAX_TRUST_NAMES;
        note(
            "peer.trust_names",
            crowded.then_some("must not list more than 64 names"),
        );
        for name in trust_names {
            let reason = validate_domain(name).map(|reason| format!("{name:?} {reason}"));
            note("peer.trust_names", reason.as_deref());
        }
        let open = trust.is_some() && self.admin.listen.is_some();
        note(
            "admin.listen",
            open.then_some(
                "must be \"off\" with peer.trust: the admin port requires certificates with a \
                 role, issued by a CA (peer.ca); the admin socket (admin.socket) remains \
                 available",
            ),
        );
    }

    /// Two listeners cannot share an address. Port 0 (any free port) never collides.
    pub(super) fn check_listeners(
        &self,
        further: &[(&'static str, Option<SocketAddr>)],
        note: &mut impl FnMut(&str, Option<&str>),
    ) {
        let clients = self.clients.as_ref().map_or([None; 4], |clients| {
            [
                clients.listen,
                clients.direct_listen,
                clients.websocket_listen,
                clients.http_listen,
            ]
        });
        let mut listeners = vec![
            ("component.listen", Some(self.component.listen)),
            ("component.plain_listen", self.component.plain_listen),
            ("clients.listen", clients[0]),
            ("clients.direct_listen", clients[1]),
            ("clients.websocket_listen", clients[2]),
            ("clients.http_listen", clients[3]),
            ("peer.listen", Some(self.peer.listen)),
            ("admin.listen", self.admin.listen),
            ("metrics.listen", self.metrics.listen),
            ("web.listen", self.web.listen),
        ];
        for address in self.xmpp.also_at.iter().take(MAX_ADDRESSES) {
            let served = clients.iter().flatten().chain([&self.component.listen]);
            let there = served.map(SocketAddr::port);
            listeners
                .extend(there.map(|port| ("xmpp.also_at", Some(SocketAddr::new(*address, port)))));
        }
        for own in clients.iter().flatten().chain([&self.component.listen]) {
            let added =
                super::floating_listeners(&self.xmpp.floating_addresses, self.main_ip(), *own);
            let added = added.take(MAX_ADDRESSES);
            listeners.extend(added.map(|it| ("xmpp.floating_addresses", Some(it))));
        }
        listeners.extend(further);
        for (at, (key, address)) in listeners.iter().enumerate() {
            let Some(address) = address.filter(|address| address.port() != 0) else {
                continue;
            };
            let taken = |other: &SocketAddr| {
                let overlap = other.ip() == address.ip()
                    || other.ip().is_unspecified()
                    || address.ip().is_unspecified();
                other.port() == address.port() && overlap
            };
            let holder = listeners[..at]
                .iter()
                .find(|(_, other)| other.as_ref().is_some_and(taken));
            let reason = holder.map(|(holder, _)| format!("{address} is already used by {holder}"));
            note(key, reason.as_deref());
        }
    }
}

/// Validates a node name; see [`super::Node::name`].
#[must_use]
pub fn validate_name(name: &str) -> Option<&'static str> {
    let allowed = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit();
    let good = name.len() <= MAX_NAME_BYTES
        && name.bytes().next().is_some_and(allowed)
        && name.bytes().next_back().is_some_and(allowed)
        && name.bytes().all(|b| allowed(b) || matches!(b, b'-' | b'.'));
    (!good).then_some("must be 1 to 63 bytes of a-z, 0-9, '-' and '.', beginning and ending with a letter or digit")
}

/// Validates an XMPP domain; see [`super::Xmpp::domain`].
#[must_use]
pub fn validate_served_domain(domain: &str) -> Option<&'static str> {
    let international = domain.split('.').find_map(validate_not_international);
    international.or_else(|| validate_domain(domain))
}

/// Rejects an internationalised label in a served domain. XMPP addresses represent such a label
/// in a different form (RFC 7622, 3.2), which the configuration does not accept.
#[must_use]
pub fn validate_not_international(label: &str) -> Option<&'static str> {
    (!label.is_ascii() || label.starts_with("xn--")).then_some(
        "must not have an internationalised label (b\u{fc}cher, xn--bcher-kva): such addresses \
         are not supported",
    )
}

/// Validates a DNS name.
#[must_use]
pub fn validate_domain(domain: &str) -> Option<&'static str> {
    let label = |label: &str| {
        !label.is_empty()
            && label.len() <= 63
            && !label.starts_with('-')
            && !label.ends_with('-')
            && label
                .bytes()
                .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-')
    };
    if domain.len() > 253 || !domain.split('.').all(label) {
        return Some("must be a DNS name in lower case and ASCII form, such as example.test");
    }
    domain
        .parse::<std::net::IpAddr>()
        .is_ok()
        .then_some("must be a DNS name, not an IP address")
}

/// Validates a cluster ID; see [`super::Cluster::id`].
#[must_use]
pub fn validate_cluster_id(id: &str) -> Option<&'static str> {
    let good = (1..=64).contains(&id.len())
        && id
            .bytes()
            .all(|b| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b'.'));
    (!good).then_some("must be 1 to 64 bytes of letters, digits, '-', '_' and '.'")
}

/// A number or a duration (in milliseconds) with its range.
pub(super) struct Range {
    pub(super) name: &'static str,
    pub(super) value: u64,
    min: u64,
    max: u64,
    time: bool,
}

impl Range {
    pub(super) const fn number(name: &'static str, value: u64, min: u64, max: u64) -> Self {
        Self {
            name,
            value,
            min,
            max,
            time: false,
        }
    }

    pub(super) fn time(name: &'static str, value: Duration, min: u64, max: u64) -> Self {
        let value = u64::try_from(value.as_millis()).unwrap_or(u64::MAX);
        Self {
            name,
            value,
            min,
            max,
            time: true,
        }
    }

    pub(super) fn validation_error(&self) -> Option<String> {
        if (self.min..=self.max).contains(&self.value) {
            return None;
        }
        let min = self.text(self.min);
        let max = self.text(self.max);
        Some(format!(
            "{} is out of range: must be {min} to {max}",
            self.text(self.value)
        ))
    }

    /// Formats a value in the syntax of the configuration file.
    fn text(&self, value: u64) -> String {
        match self.time {
            true => duration_text::format(Duration::from_millis(value)),
            false => value.to_string(),
        }
    }
}

/// The ranges of a table with rows `field: constructor(min, max),`. Each key is the name of its
/// field.
macro_rules! ranges {
    ($section:ident, $($field:ident: $range:ident($min:expr, $max:expr),)*) => {
        [$($range(stringify!($field), $section.$field, $min, $max)),*]
    };
}
pub(super) use ranges;

/// The maximum length of a DNS label, because Kubernetes uses the name as a label.
const MAX_NAME_BYTES: usize = 63;

/// Maximum number of additional addresses; sufficient for all interfaces of a server.
pub(super) const MAX_ADDRESSES: usize = 16;

/// Maximum number of seeds; a longer list indicates a mistake.
const MAX_SEEDS: usize = 16;

/// Enough for several names of each node.
const MAX_TRUST_NAMES: usize = 64;
