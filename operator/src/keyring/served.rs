//! The certificates that members should present: the content of `<cluster>-certificate`.
//!
//! `tls.crt` is for the XMPP domain. If it lacks the host in the URLs of applications, members also
//! get `service.crt`, which they choose by SNI. The internal CA issues that one, since every
//! cluster has that CA. It has no role, so it opens no internal port.

use jiff::{SignedDuration, Timestamp};
use xmpp_net::issue::{Authority, Facts};

use super::chain::{self, Chain};
use super::{
    Data, KeyError, Keyring, LEAF_DAYS, Secrets, certificate_problem, is_good, pair_data, pem_text,
};
use crate::model::cluster::Cluster;

/// The keys of a Secret that belong to one certificate.
#[derive(Clone, Copy)]
pub(super) struct Slot {
    certificate: &'static str,
    key: &'static str,
    ca: &'static str,
}

pub(super) const DOMAIN: Slot = Slot {
    certificate: "tls.crt",
    key: "tls.key",
    ca: "ca.crt",
};
pub(super) const SERVICE: Slot = Slot {
    certificate: "service.crt",
    key: "service.key",
    ca: "service-ca.crt",
};

impl Slot {
    pub(super) fn certificate(self, data: &Data) -> &[u8] {
        data.get(self.certificate).map_or(&[], Vec::as_slice)
    }

    /// The CAs in PEM; empty if clients use those of their system.
    pub(super) fn ca(self, data: &Data) -> String {
        let ca = data.get(self.ca).map(|it| pem_text(it));
        ca.filter(|it| !it.trim().is_empty()).unwrap_or_default()
    }

    pub(super) fn chain(self, data: &Data, now: Timestamp) -> Option<Chain> {
        let shown = xmpp_files::pem::certificates(self.certificate(data));
        Chain::of_der(&shown.ok()?, &self.ca(data), now)
    }

    /// Whether clients accept the certificate now, and for that much longer.
    pub(super) fn is_valid_for(self, data: &Data, now: Timestamp, time: SignedDuration) -> bool {
        let chain = self.chain(data, now);
        chain.is_some_and(|it| {
            it.validation_error(now).is_none() && it.validation_error(now + time).is_none()
        })
    }

    pub(super) fn covers(self, data: &Data, name: &str) -> bool {
        Facts::read(self.certificate(data)).is_some_and(|it| it.covers(name))
    }

    pub(super) fn copy(self, data: &Data) -> Data {
        let keys = [self.certificate, self.key, self.ca].into_iter();
        keys.filter_map(|key| Some((key.to_owned(), data.get(key)?.clone())))
            .collect()
    }

    /// The certificate in `held` if that is still right, or else a new one.
    fn issue(
        self,
        authority: &Authority,
        names: &[String],
        held: &Data,
        now: Timestamp,
    ) -> Result<Data, KeyError> {
        let old = self.certificate(held);
        let has_names = Facts::read(old).is_some_and(|facts| {
            facts.names.len() <= names.len() && names.iter().all(|name| facts.covers(name))
        });
        let ca = authority.certificate();
        if has_names && is_good(old, now) && self.ca(held) == ca && held.contains_key(self.key) {
            return Ok(self.copy(held));
        }

        let pair = authority.issue_server(names, &[], now, LEAF_DAYS)?;
        let mut data = pair_data(&pair, self.certificate, self.key);
        data.insert(self.ca.to_owned(), ca.into());
        Ok(data)
    }
}

impl Keyring {
    /// The certificate that the resource asks for; `None` if members could not load it.
    pub(super) fn candidate(
        &self,
        cluster: &Cluster,
        secrets: &Secrets,
        now: Timestamp,
    ) -> Result<Option<Data>, KeyError> {
        let Some(public) = &self.public else {
            return Ok(given_certificate(cluster, secrets, now));
        };

        // The CA from a backup of hosts is limited to the XMPP domain.
        let host = Some(cluster.names.service_host());
        let mut names = cluster.spec.certificate_names();
        names.extend(host.filter(|it| chain::permits(public.certificate(), it)));
        DOMAIN
            .issue(public, &names, held(cluster, secrets), now)
            .map(Some)
    }

    /// What members should have now; empty if there has never been a certificate.
    pub(super) fn served(
        &self,
        cluster: &Cluster,
        secrets: &Secrets,
        now: Timestamp,
    ) -> Result<Data, KeyError> {
        if super::restored::awaits_ca(cluster, secrets) {
            return super::restored::placeholder(cluster, secrets, now);
        }

        let held = held(cluster, secrets);
        // A faulty chain never replaces a good one. But it is better than none, or than one that
        // expires: clients may trust other CAs than `ca.crt`.
        let candidate = self.candidate(cluster, secrets, now)?.filter(|it| {
            *it == DOMAIN.copy(held)
                || DOMAIN.is_valid_for(it, now, SignedDuration::ZERO)
                || !DOMAIN.is_valid_for(held, now, LAST_RESORT_MARGIN)
        });
        let mut desired = candidate.unwrap_or_else(|| DOMAIN.copy(held));
        if desired.is_empty() {
            return Ok(desired);
        }

        let host = cluster.names.service_host();
        let is_needed = if SERVICE.certificate(held).is_empty() {
            // The certificate's CA would displace those of the system, and members that are too old
            // may not present the certificate.
            let is_early = DOMAIN.ca(&desired).is_empty() && self.fleet.is_too_old();
            has_urls(cluster) && !is_early
        } else {
            // The applications may be among the fields that the spec has lost.
            has_urls(cluster) || cluster.spec.gap.is_some()
        };
        if is_needed && !DOMAIN.covers(&desired, &host) {
            // Some applications ask for the host, but expect the domain.
            let names = [host, cluster.spec.domain.clone()];
            desired.extend(SERVICE.issue(&self.internal, &names, held, now)?);
        }
        Ok(super::rollover::advance(
            cluster,
            held,
            desired,
            &self.fleet,
            now,
        ))
    }
}

/// What members have been given so far.
pub(super) fn held<'a>(cluster: &Cluster, secrets: &'a Secrets) -> &'a Data {
    static NOTHING: Data = Data::new();
    secrets
        .own
        .get(&cluster.names.certificate())
        .unwrap_or(&NOTHING)
}

/// Whether Secrets have URLs with TLS.
pub(super) fn has_urls(cluster: &Cluster) -> bool {
    let spec = &cluster.spec;
    !spec.applications.is_empty() && spec.web_socket().is_some_and(|it| !it.plain_http)
}

fn given_certificate(cluster: &Cluster, secrets: &Secrets, now: Timestamp) -> Option<Data> {
    let given = secrets.given.get(cluster.spec.tls_secret()?)?.as_ref()?;
    if certificate_problem(cluster, secrets, now).is_some() {
        return None;
    }

    // A certificate of the same CA may come without `ca.crt`, and bridges still need theirs.
    let mut copy = DOMAIN.copy(given);
    let known = DOMAIN.ca(held(cluster, secrets));
    if DOMAIN.ca(given).is_empty() && chain::is_issued_by(DOMAIN.certificate(given), &known) {
        copy.insert(DOMAIN.ca.to_owned(), known.into());
    }
    Some(copy)
}

/// This long before the members' certificate expires, they get its successor even if that has a
/// faulty chain.
const LAST_RESORT_MARGIN: SignedDuration = SignedDuration::from_hours(1);
