//! Reports on all certificates of a cluster: their dates, and what clients would object to.

use jiff::Timestamp;

use super::chain::{Chain, Link, UNTRUSTED};
use super::served::{DOMAIN, SERVICE};
use super::{Keyring, Rollover, Secrets, given, read_ca};
use crate::crd::status::CertificateStatus;
use crate::model::Problem;
use crate::model::cluster::Cluster;

/// The state of a cluster's certificates.
#[derive(Clone, Debug, Default)]
pub struct Survey {
    /// The dates of the certificates.
    pub list: Vec<CertificateStatus>,
    /// The first chain that clients reject.
    pub problem: Option<Problem>,
    /// The first certificate that needs attention soon.
    pub warning: Option<Problem>,
    /// What the replacement of a CA waits for.
    pub progress: Option<String>,
}

/// Where a certificate comes from.
struct Source {
    field: Option<String>,
    object: String,
}

impl Source {
    fn secret(field: Option<&str>, name: &str) -> Self {
        Self {
            field: field.map(str::to_owned),
            object: format!("Secret {name}"),
        }
    }

    fn message(&self, problem: Problem) -> Problem {
        let Problem {
            reason,
            message: what,
        } = problem;
        let object = &self.object;
        let message = match &self.field {
            Some(field) if reason == UNTRUSTED => format!("{field}: {object}: {what}"),
            Some(field) => format!("{field}: {object}: {what}: renew it, and update {object}"),
            None => format!("{object}: {what}; to get a new CA, delete this Secret"),
        };
        Problem { reason, message }
    }
}

impl Keyring {
    /// *Pure.* Judges the certificates as they are after this reconciliation.
    pub fn survey(&self, cluster: &Cluster, secrets: &Secrets, now: Timestamp) -> Survey {
        let mut survey = Survey::default();
        self.survey_served(&mut survey, cluster, secrets, now);
        self.survey_own(&mut survey, cluster, secrets, now);
        survey.add_domains(cluster, secrets, now);
        survey.add_trusted(cluster, secrets, now);
        survey
    }

    fn survey_served(
        &self,
        survey: &mut Survey,
        cluster: &Cluster,
        secrets: &Secrets,
        now: Timestamp,
    ) {
        let source = match cluster.spec.tls_secret() {
            Some(name) => Source::secret(Some(given::field(cluster)), name),
            None => Source::secret(None, &cluster.names.public_ca()),
        };
        let data = self.served(cluster, secrets, now).unwrap_or_default();
        if let Some(chain) = DOMAIN.chain(&data, now) {
            survey.add_chain("server", &source, &chain, now);
        }

        let candidate = self.candidate(cluster, secrets, now).unwrap_or_default();
        let withheld = candidate.filter(|it| *it != DOMAIN.copy(&data));
        if let Some(error) = withheld.and_then(|it| DOMAIN.chain(&it, now)?.validation_error(now)) {
            let after = "members keep using the last valid certificate";
            survey
                .problem
                .get_or_insert_with(|| source.message(error).then(after));
        }

        if let Some(chain) = SERVICE.chain(&data, now) {
            let source = Source::secret(None, &cluster.names.internal_ca());
            survey.add_chain("service", &source, &chain, now);
        }
        survey.progress = Rollover::progress(&data, &self.fleet);
    }

    fn survey_own(
        &self,
        survey: &mut Survey,
        cluster: &Cluster,
        secrets: &Secrets,
        now: Timestamp,
    ) {
        let names = &cluster.names;
        let data = self
            .node_certificates(cluster, secrets, now)
            .unwrap_or_default();
        let first = data.get(&format!("{}.crt", names.pod(0)));
        if let Some(chain) = first.and_then(|it| Chain::of(it, &DOMAIN.ca(&data), now)) {
            survey.add_chain(
                "members",
                &Source::secret(None, &names.internal_ca()),
                &chain,
                now,
            );
        }
        survey.progress = self
            .internal_progress(&data)
            .or_else(|| survey.progress.take());

        for (name, secret, authority) in [
            ("internal-ca", names.internal_ca(), Some(&self.internal)),
            ("public-ca", names.public_ca(), self.public.as_ref()),
        ] {
            let link = authority.and_then(|it| Link::best_of(it.certificate(), now));
            survey.add(name, &Source::secret(None, &secret), link.as_slice(), now);
        }
    }
}

impl Survey {
    fn add_domains(&mut self, cluster: &Cluster, secrets: &Secrets, now: Timestamp) {
        for domain in &cluster.spec.domains {
            let Some(tls) = &domain.tls else { continue };
            let name = &tls.secret_ref.name;
            let data = secrets.given.get(name).and_then(Option::as_ref);
            let Some(chain) = data.and_then(|it| DOMAIN.chain(it, now)) else {
                continue;
            };

            let field = format!("spec.domains[{}].tls", domain.name);
            let source = Source::secret(Some(&field), name);
            // `DomainsReady` reports the faults of the certificate itself.
            if given::domain_certificate(data, &domain.name, now).is_err() {
                self.add_dates(&field, &source, &chain.links);
            } else if let Some(error) = chain
                .validation_error(now)
                .filter(|it| it.reason == UNTRUSTED)
            {
                // No client gets this `ca.crt` from the operator, so it may serve another purpose.
                self.warning.get_or_insert_with(|| source.message(error));
                self.add_dates(&field, &source, &chain.links);
            } else {
                self.add_chain(&field, &source, &chain, now);
            }
        }
    }

    /// Members ignore the dates of the CAs that they trust, so these only cause warnings.
    fn add_trusted(&mut self, cluster: &Cluster, secrets: &Secrets, now: Timestamp) {
        for (field, asked) in cluster.spec.trusted_cas() {
            let link = read_ca(asked, secrets)
                .ok()
                .and_then(|it| Link::best_of(&it, now));
            let (kind, name, _) = asked.source();
            let source = Source {
                field: Some(field.clone()),
                object: format!("{kind} {name}"),
            };
            self.add(&field, &source, link.as_slice(), now);
        }
    }

    fn add_chain(&mut self, name: &str, source: &Source, chain: &Chain, now: Timestamp) {
        if self.problem.is_none() {
            self.problem = chain.validation_error(now).map(|it| source.message(it));
        }
        self.add(name, source, &chain.links, now);
    }

    fn add(&mut self, name: &str, source: &Source, links: &[Link], now: Timestamp) {
        let warning = |link: &Link| match link.validation_error(now) {
            Some(error) => Some(Problem::new("CaOutOfDate", error.message)),
            None => (now >= link.warn_after()).then(|| {
                Problem::new(
                    "ExpiresSoon",
                    format!("{} expires at {}", link.title(), link.not_after),
                )
            }),
        };
        if self.warning.is_none() {
            self.warning = links.iter().find_map(warning).map(|it| source.message(it));
        }
        self.add_dates(name, source, links);
    }

    fn add_dates(&mut self, name: &str, source: &Source, links: &[Link]) {
        let first = links.iter().min_by_key(|it| it.not_after);
        let warn_after = links.iter().map(Link::warn_after).min();
        if let Some((first, warn_after)) = first.zip(warn_after)
            && self.list.iter().all(|it| it.name != name)
        {
            self.list.push(CertificateStatus {
                name: name.to_owned(),
                source: source.object.clone(),
                subject: first.subject.clone(),
                not_after: format!("{:.0}", first.not_after),
                warn_after: format!("{warn_after:.0}"),
            });
        }
    }
}
