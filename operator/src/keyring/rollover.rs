//! Replaces the CA that bridges and applications trust, so that they accept every member at every
//! moment.
//!
//! 1. The new CA is published beside the old one, and members keep their certificate.
//! 2. [`KUBELET_DELAY`] after the last Secret has it, members get the new certificate.
//! 3. When all of them present it, the old CA is withdrawn.
//!
//! The state is a key of `<cluster>-certificate`, so it changes in one write with the certificate.

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use super::chain::{self, Chain, joined};
use super::served::{DOMAIN, SERVICE, Slot, has_urls, held};
use super::{Data, Fleet, Secrets, is_other_ca};
use crate::model::cluster::Cluster;

/// The CAs that are published in addition to those of the members' certificates.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Rollover {
    /// The CAs of the certificates that members will get.
    next: Option<Extra>,
    /// When all Secrets had `next`.
    published: Option<Timestamp>,
    /// The CAs of certificates that members may still present.
    previous: Option<Extra>,
}

/// CAs in PEM, for each of the members' certificates.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Extra {
    domain: String,
    service: String,
    since: Timestamp,
}

impl Rollover {
    /// The key of this state in the Secret.
    pub(crate) const KEY: &str = "rollover.json";

    pub(crate) fn read(data: &Data) -> Self {
        let state = data
            .get(Self::KEY)
            .and_then(|it| serde_json::from_slice(it).ok());
        state.unwrap_or_default()
    }

    /// The new value of the key after an attempt to publish, if the delay begins now. A namespace
    /// whose Secrets cannot be written must not block the cluster for long.
    pub(crate) fn after_publishing(mut self, is_complete: bool, now: Timestamp) -> Option<Vec<u8>> {
        let is_overdue = now.duration_since(self.next.as_ref()?.since) >= PUBLISHING_TIMEOUT;
        if self.published.is_some() || !(is_complete || is_overdue) {
            return None;
        }

        self.published = Some(now);
        serde_json::to_vec(&self).ok()
    }

    /// What the replacement in `data` waits for, if there is one.
    pub(super) fn progress(data: &Data, fleet: &Fleet) -> Option<String> {
        let this = Self::read(data);
        if this.next.is_some() {
            let at = this
                .published
                .and_then(|it| it.checked_add(KUBELET_DELAY).ok());
            let when = at.map_or_else(
                || "after all Secrets have it".to_owned(),
                |at| format!("after {at:.0}"),
            );
            return Some(format!(
                "a new CA is published beside the old one; members switch to it {when}"
            ));
        }

        this.previous?;
        let who = fleet.without_certificate(data).unwrap_or("every member");
        Some(format!(
            "the old CA stays published until {who} presents the new certificate"
        ))
    }

    fn for_bridges(&self, data: &Data) -> String {
        let extra = self.previous.iter().chain(&self.next).map(|it| &*it.domain);
        joined([&*DOMAIN.ca(data)].into_iter().chain(extra))
    }

    fn for_applications(&self, data: &Data) -> String {
        let extra = self
            .previous
            .iter()
            .chain(&self.next)
            .map(|it| &*it.service);
        joined(
            [&*self.for_bridges(data), &*SERVICE.ca(data)]
                .into_iter()
                .chain(extra),
        )
    }

    /// Whether somebody who accepts `held` would reject `desired` until a new CA arrives.
    fn must_announce(
        &self,
        cluster: &Cluster,
        held: &Data,
        desired: &Data,
        now: Timestamp,
    ) -> bool {
        let is_new = |slot: Slot, known: &str| {
            let chain = || Chain::of(slot.certificate(desired), known, now);
            // Nothing can be published beside the CAs of the system.
            !known.is_empty()
                && !chain::contains(known, &slot.ca(desired))
                && chain().is_some_and(|it| it.validation_error(now).is_some())
        };
        let host = cluster.names.service_host();
        let url_works =
            |slot: Slot| slot.covers(held, &host) && slot.is_valid_for(held, now, EXPIRY_MARGIN);

        let is_needed = (!DOMAIN.ca(held).is_empty() && is_new(DOMAIN, &self.for_bridges(held)))
            || (is_new(SERVICE, &self.for_applications(held))
                && (url_works(DOMAIN) || url_works(SERVICE)));
        is_needed && DOMAIN.is_valid_for(held, now, EXPIRY_MARGIN)
    }

    /// Keeps the CAs of `held` that `desired` lacks.
    fn retire(&mut self, cluster: &Cluster, held: &Data, desired: &Data, now: Timestamp) {
        let before = self.previous.take().unwrap_or_default();
        let kept = |slot: Slot, before: &str| {
            let (old, new) = (slot.ca(held), slot.ca(desired));
            let is_needed = old != new && !chain::is_issued_by(slot.certificate(held), &new);
            joined([before, if is_needed { &old } else { "" }])
        };
        let mut after = Extra {
            domain: kept(DOMAIN, &before.domain),
            service: kept(SERVICE, &before.service),
            since: before.since,
        };

        if !has_urls(cluster) {
            after.service.clear();
        }
        if after != before {
            after.since = now;
        }
        self.previous = Some(after).filter(|it| !it.domain.is_empty() || !it.service.is_empty());
    }

    /// The key is never removed: after a restore of the Secret, it has another field manager.
    fn store(&self, mut data: Data, held: &Data) -> Data {
        if *self != Self::default() || held.contains_key(Self::KEY) {
            data.insert(
                Self::KEY.to_owned(),
                serde_json::to_vec(self).unwrap_or_default(),
            );
        }
        data
    }
}

/// The next content of the members' Secret on the way from `held` to `desired`.
pub(super) fn advance(
    cluster: &Cluster,
    held: &Data,
    desired: Data,
    fleet: &Fleet,
    now: Timestamp,
) -> Data {
    // A restart of the only member must not cut the delay short.
    let before = Rollover::read(held);
    if fleet.is_empty() && before.next.is_none() {
        return Rollover::default().store(desired, held);
    }

    let has_arrived = |since| now.duration_since(since) >= KUBELET_DELAY;
    let mut after = Rollover {
        previous: before.previous,
        ..Rollover::default()
    };
    if let Some(previous) = &mut after.previous
        && fleet.without_certificate(held).is_none()
    {
        previous.domain.clear();
        // Members do not report their certificate for the Service, so the time decides.
        if has_arrived(previous.since) {
            previous.service.clear();
        }
    }

    if after.must_announce(cluster, held, &desired, now) {
        let (domain, service) = (DOMAIN.ca(&desired), SERVICE.ca(&desired));
        let same = before
            .next
            .filter(|it| it.domain == domain && it.service == service);
        let published = before.published.filter(|_| same.is_some());
        if !published.is_some_and(has_arrived) {
            let since = same.map_or(now, |it| it.since);
            after.next = Some(Extra {
                domain,
                service,
                since,
            });
            after.published = published;
            return after.store(held.clone(), held);
        }
    }

    after.retire(cluster, held, &desired, now);
    after.store(desired, held)
}

/// The CAs that bridges have to trust, in PEM, if they are known.
pub fn trust(cluster: &Cluster, secrets: &Secrets) -> Option<String> {
    let data = match held(cluster, secrets) {
        held if DOMAIN.ca(held).is_empty() && cluster.spec.tls_secret().is_none() => {
            secrets.own.get(&cluster.names.public_ca())?
        }
        held => held,
    };
    // With any `ca.crt`, bridges would ignore the CAs of their system.
    (!DOMAIN.ca(data).is_empty()).then(|| Rollover::read(data).for_bridges(data))
}

/// The `ca.crt` for a bridge that has `had`. If no CA is known, it keeps one that may be right.
pub(crate) fn bridge_trust(
    cluster: &Cluster,
    secrets: &Secrets,
    had: Option<&str>,
    now: Timestamp,
) -> Option<String> {
    let is_awaited = super::restored::awaits_ca(cluster, secrets);
    let kept = || had.filter(|ca| is_awaited || !is_other_ca(cluster, secrets, ca.as_bytes(), now));
    trust(cluster, secrets).or_else(|| kept().map(str::to_owned))
}

/// The `ca.crt` for applications: that of bridges, and the CAs of the hosts in their URLs.
pub(crate) fn application_trust(
    cluster: &Cluster,
    secrets: &Secrets,
    of_bridges: Option<&str>,
) -> Option<String> {
    let data = held(cluster, secrets);
    let of_members = Rollover::read(data).for_applications(data);
    let of_members = joined([of_bridges.unwrap_or_default(), &of_members]);

    let ingress = cluster.spec.api_ingress_secret();
    let ingress = ingress.and_then(|name| secrets.given.get(name)?.as_ref());
    let of_ingress = ingress.map(|it| DOMAIN.ca(it)).unwrap_or_default();
    (!of_members.is_empty()).then(|| joined([&*of_members, &of_ingress]))
}

/// Time until pods see a changed Secret: by default, the kubelet needs up to 90 seconds.
const KUBELET_DELAY: SignedDuration = SignedDuration::from_secs(120);
/// A certificate with less time left is replaced without waiting.
const EXPIRY_MARGIN: SignedDuration = SignedDuration::from_secs(150);
const PUBLISHING_TIMEOUT: SignedDuration = SignedDuration::from_mins(10);
