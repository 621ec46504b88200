//! Certificates and CAs that change while members run.

use serde_json::json;
use xmpp_node_api::status::CertificateStatus;

use super::*;
use crate::crd::Gap;
use crate::keyring::chain::is_issued_by;
use crate::keyring::chain::tests::Party;
use crate::keyring::served::{DOMAIN, SERVICE};
use crate::model::Problem;

const SERVED: &str = "xmpp-certificate";
const INTERNAL: &str = "xmpp-node-certificates";

/// A cluster with an application, and a member whose kubelet delivers Secrets only on request.
struct Site {
    cluster: Cluster,
    secrets: Secrets,
    mounted: BTreeMap<String, Data>,
    now: Timestamp,
}

impl Site {
    fn new() -> Self {
        let mut cluster = cluster("small");
        let spec = &mut cluster.spec;
        spec.clients =
            serde_json::from_value(json!({ "enabled": true, "webSocket": { "enabled": true } }))
                .ok();
        let hook = json!([{ "name": "alerts", "postTo": "a@example.test" }]);
        spec.applications = serde_json::from_value(hook).expect("a list");
        spec.backup = super::cluster("full").spec.backup;

        let secrets = made(&cluster);
        Self {
            cluster,
            mounted: secrets.own.clone(),
            secrets,
            now: now(),
        }
    }

    fn give(&mut self, issuer: &Party, days: i64, ca: &str) -> Vec<u8> {
        let server = Party::server(&self.cluster.spec.domain);
        let certificate = server.by(issuer, days).into_bytes();
        let data = Data::from([
            ("tls.crt".to_owned(), certificate.clone()),
            ("tls.key".to_owned(), server.key.serialize_pem().into()),
            ("ca.crt".to_owned(), ca.into()),
        ]);
        self.secrets.given.insert("own".to_owned(), Some(data));
        self.cluster.spec.tls =
            serde_json::from_value(json!({ "secretRef": { "name": "own" } })).ok();
        certificate
    }

    fn reconcile(&mut self) -> Survey {
        let created = missing(&self.cluster, &self.secrets, self.now).expect("made");
        store(&mut self.secrets, created);

        let status = |name: &str, key: &str| {
            let facts = Facts::read(&self.mounted[name][key])?;
            Some(CertificateStatus {
                serial: facts.serial,
                not_after: facts.not_after.to_string().parse().ok()?,
                ..crate::plan::tests::node("xmpp-0", 1, true, true, &[]).certificate
            })
        };
        let mut keyring = Keyring::load(&self.cluster, &self.secrets).expect("loads");
        keyring.fleet = Fleet(vec![Loaded {
            pod: "xmpp-0".to_owned(),
            certificate: status(SERVED, "tls.crt"),
            peer_certificate: status(INTERNAL, "xmpp-0.crt"),
            trusts_internal_ca: DOMAIN
                .ca(&self.mounted[INTERNAL])
                .contains(keyring.internal_ca()),
            ..Loaded::default()
        }]);

        let survey = keyring.survey(&self.cluster, &self.secrets, self.now);
        let written = keyring
            .renewed(&self.cluster, &self.secrets, self.now)
            .expect("issued");
        self.secrets
            .own
            .retain(|name, _| written.iter().all(|it| it.name() != name));
        store(&mut self.secrets, written);

        let data = self.secrets.own.get_mut(SERVED).expect("made");
        let state = Rollover::read(data).after_publishing(true, self.now);
        data.extend(state.map(|it| (Rollover::KEY.to_owned(), it)));
        survey
    }

    fn deliver(&mut self) {
        self.now += jiff::SignedDuration::from_secs(90);
        self.mounted.clone_from(&self.secrets.own);
    }

    fn settle(&mut self) -> Survey {
        for _ in 0..6 {
            self.reconcile();
            self.deliver();
        }
        self.reconcile()
    }

    /// Every certificate verifies with every bundle, whichever version of the Secrets each side
    /// has.
    fn assert_all_connect(&self) {
        let versions = [&self.mounted, &self.secrets.own];
        for (server, client) in versions.iter().flat_map(|a| versions.map(|b| (a, b))) {
            let secrets = Secrets {
                own: client.clone(),
                ..Secrets::default()
            };
            let data = &server[SERVED];
            let host = self.cluster.names.service_host();
            let url = [SERVICE, DOMAIN]
                .into_iter()
                .find(|it| it.covers(data, &host));
            let of_applications = application_trust(&self.cluster, &secrets, None).expect("a CA");
            assert!(is_issued_by(
                url.expect("the host").certificate(data),
                &of_applications
            ));
            if let Some(ca) = trust(&self.cluster, &secrets).filter(|_| !DOMAIN.ca(data).is_empty())
            {
                assert!(is_issued_by(&data["tls.crt"], &ca));
            }

            let (job, member) = ("xmpp-backup-certificate", &server[INTERNAL]["xmpp-0.crt"]);
            assert!(is_issued_by(member, &DOMAIN.ca(&client[INTERNAL])));
            assert!(is_issued_by(member, &DOMAIN.ca(&client[job])));
            assert!(is_issued_by(
                &server[job]["tls.crt"],
                &DOMAIN.ca(&client[INTERNAL])
            ));
        }
    }
}

#[test]
fn nobody_is_refused_while_a_ca_is_replaced() {
    fn own(site: &mut Site) {
        let ca = Party::ca("own");
        site.give(&ca, 50, &ca.root(70));
    }
    let changes: [fn(&mut Site); 7] = [
        |site| drop(site.secrets.own.remove("xmpp-public-ca")),
        own,
        own,
        |site| drop(site.secrets.own.remove("xmpp-internal-ca")),
        |site| site.cluster.spec.tls = None,
        |site| {
            let ca = Party::ca("of hosts").limited_to(&site.cluster.spec.domain);
            let pair = Pair {
                certificate: ca.root(70),
                key: ca.key.serialize_pem(),
            };
            let data = pair_data(&pair, "ca.crt", "ca.key");
            site.secrets.own.insert("xmpp-public-ca".to_owned(), data);
        },
        |site| drop(site.give(&Party::ca("public"), 50, "")),
    ];

    let mut site = Site::new();
    for (row, change) in changes.into_iter().enumerate() {
        let before = site.mounted.clone();
        change(&mut site);
        for _ in 0..5 {
            site.reconcile();
            site.reconcile();
            site.assert_all_connect();
            site.deliver();
        }

        let survey = site.reconcile();
        assert_eq!((survey.progress, survey.problem), (None, None), "row {row}");
        assert!(site.mounted[SERVED] != before[SERVED], "row {row}");
        let published = trust(&site.cluster, &site.secrets).unwrap_or_default();
        assert_eq!(published, DOMAIN.ca(&site.mounted[SERVED]), "row {row}");
        assert_eq!(
            DOMAIN.ca(&site.mounted[INTERNAL]),
            DOMAIN.ca(&site.mounted["xmpp-internal-ca"])
        );
    }
}

#[test]
fn the_certificate_for_the_service_waits_for_new_members_and_outlasts_pruned_applications() {
    let is_served = |site: &Site, is_too_old| {
        let mut keyring = Keyring::load(&site.cluster, &site.secrets).expect("loads");
        keyring.fleet = Fleet(vec![Loaded {
            is_too_old,
            ..Loaded::default()
        }]);
        let data = keyring.served(&site.cluster, &site.secrets, site.now);
        !SERVICE.certificate(&data.expect("issued")).is_empty()
    };
    let mut site = Site::new();
    let applications = std::mem::take(&mut site.cluster.spec.applications);
    site.give(&Party::ca("public"), 50, "");
    site.settle();

    site.cluster.spec.applications = applications;
    assert!(!is_served(&site, true) && is_served(&site, false));

    site.settle();
    site.cluster.spec.applications.clear();
    site.cluster.spec.gap = Some(Gap {
        reason: Gap::PRUNED,
        fields: String::new(),
        message: String::new(),
    });
    assert!(is_served(&site, false));
}

#[test]
fn a_revert_during_the_delay_leaves_no_trace() {
    let (mut site, ca) = (Site::new(), Party::ca("own"));
    let before = trust(&site.cluster, &site.secrets);
    site.give(&ca, 50, &ca.root(70));
    assert!(site.reconcile().progress.is_some());

    site.cluster.spec.tls = None;
    assert_eq!(site.reconcile().progress, None);
    assert_eq!(trust(&site.cluster, &site.secrets), before);
    assert_eq!(
        site.secrets.own[SERVED]["tls.crt"],
        site.mounted[SERVED]["tls.crt"]
    );
}

#[test]
fn an_expiring_ca_is_reported_and_never_costs_members_their_certificate() {
    let (mut site, ca) = (Site::new(), Party::ca("own"));
    let has = |site: &Site, certificate: &[u8]| site.secrets.own[SERVED]["tls.crt"] == certificate;
    let first = site.give(&ca, 50, &ca.root(2));
    let survey = site.settle();
    assert_eq!(survey.warning.expect("it ends").reason, "ExpiresSoon");
    let server = &survey.list[0];
    assert_eq!(
        (&*server.subject, &*server.not_after),
        ("CN=own", "2026-03-03T00:00:00Z")
    );

    let second = site.give(&ca, 60, &ca.root(-1));
    let Problem { reason, message } = site.reconcile().problem.expect("it has expired");
    assert!(
        reason == "CaExpired" && message.contains("keep using"),
        "{message}"
    );
    assert!(has(&site, &first));

    site.now = later(3);
    assert_eq!(site.reconcile().problem.expect("still").reason, "CaExpired");
    assert!(has(&site, &second), "renewals go on");

    let next = Party::ca("next");
    let third = site.give(&next, 60, &next.root(70));
    assert_eq!(site.reconcile().problem, None);
    assert!(has(&site, &third), "nobody waits for an expired CA");

    let fourth = site.give(&next, 60, &next.root(80));
    site.reconcile();
    assert!(has(&site, &fourth), "a renewed CA needs no announcement");
}

#[test]
fn own_cas_trusted_cas_and_further_domains_are_judged_too() {
    let (mut site, ca) = (Site::new(), Party::ca("own"));
    site.now = later(3600);
    assert!(
        site.reconcile()
            .warning
            .expect("it ends")
            .message
            .contains("xmpp-public-ca")
    );
    site.now = later(3651);
    assert_eq!(
        site.reconcile().problem.expect("it has ended").reason,
        "CaExpired"
    );

    let mut site = Site::new();
    site.give(&ca, 50, &ca.root(-1));
    let own = json!({ "secretRef": { "name": "own" } });
    site.cluster.spec.tls =
        serde_json::from_value(json!({ "generated": {}, "bridgeCA": own })).ok();
    let survey = site.reconcile();
    assert_eq!(
        (survey.problem, survey.warning.expect("one").reason),
        (None, "CaOutOfDate")
    );

    let domains = json!([{ "name": site.cluster.spec.domain, "tls": own }]);
    site.cluster.spec.domains = serde_json::from_value(domains).expect("a list");
    assert!(
        site.reconcile()
            .problem
            .expect("one")
            .message
            .starts_with("spec.domains[")
    );
}
