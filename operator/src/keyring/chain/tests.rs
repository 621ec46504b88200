//! The verdicts on chains, and a PKI for other tests.

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, GeneralSubtree, IsCa,
    Issuer, KeyPair, NameConstraints,
};
use xmpp_net::issue::set_validity;

use super::*;
use crate::keyring::tests::{later, now};

/// A name with its key.
pub(in crate::keyring) struct Party {
    params: CertificateParams,
    pub(in crate::keyring) key: KeyPair,
}

impl Party {
    pub(in crate::keyring) fn server(name: &str) -> Self {
        let mut params = CertificateParams::new([name.to_owned()]).expect("a name");
        params.distinguished_name.push(DnType::CommonName, name);
        let key = KeyPair::generate().expect("a key");
        Self { params, key }
    }

    pub(in crate::keyring) fn ca(name: &str) -> Self {
        let mut this = Self::server(name);
        this.params.subject_alt_names.clear();
        this.params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        this
    }

    pub(in crate::keyring) fn limited_to(mut self, domain: &str) -> Self {
        self.params.name_constraints = Some(NameConstraints {
            permitted_subtrees: vec![GeneralSubtree::DnsName(domain.to_owned())],
            excluded_subtrees: Vec::new(),
        });
        self
    }

    /// A certificate for 90 days, which ends in so many days.
    pub(in crate::keyring) fn by(&self, issuer: &Self, days: i64) -> String {
        let mut params = self.params.clone();
        set_validity(&mut params, later(days - 90), 90);
        let issuer = Issuer::from_params(&issuer.params, &issuer.key);
        params.signed_by(&self.key, &issuer).expect("signed").pem()
    }

    pub(in crate::keyring) fn root(&self, days: i64) -> String {
        self.by(self, days)
    }
}

#[test]
fn the_best_path_decides() {
    let [root, namesake, older, middle] = ["root", "root", "older", "middle"].map(Party::ca);
    let limited = Party::ca("limited").limited_to("other.test");
    let [server, no_ca, mut client] = ["example.test", "a.test", "b.test"].map(Party::server);
    client.params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];

    let leaf = || server.by(&middle, 50);
    let via = |days| leaf() + &middle.by(&root, days);
    let crossed = |days| via(60) + &root.by(&older, days);
    let (good, system) = (|| root.root(70), String::new);
    let (expired, early, untrusted) = (Err("CaExpired"), Err("CaNotYetValid"), Err(UNTRUSTED));
    let table = [
        (via(60), good(), Ok(50)),
        (via(60), root.root(2), Ok(2)),
        (via(60), root.root(-1), expired),
        (via(60), root.root(95), early),
        (via(-1), good(), expired),
        (via(-1), system(), expired),
        (via(95), system(), early),
        (via(60) + &root.root(-1), system(), expired),
        (leaf(), system(), Ok(50)),
        // Renewed CAs.
        (via(60), root.root(-1) + &good(), Ok(50)),
        (via(60), good() + &root.root(2), Ok(50)),
        (via(60), root.root(95) + &root.root(9), Ok(9)),
        (via(60) + &root.root(-1), good(), Ok(50)),
        (via(60) + &good(), root.root(-1), expired),
        (via(60), root.root(-1) + &namesake.root(70), expired),
        // Cross-certificates.
        (crossed(-1), older.root(-1) + &good(), Ok(50)),
        (crossed(30), older.root(70), Ok(30)),
        (crossed(-1), older.root(70), expired),
        (crossed(-1), system(), Ok(-1)),
        // Other contents of `ca.crt`.
        (leaf(), middle.by(&root, 60), Ok(50)),
        (leaf(), middle.by(&root, 60) + &root.root(-1), expired),
        (leaf(), good(), untrusted),
        (via(60), namesake.root(70), untrusted),
        (via(60), "rubbish".to_owned(), untrusted),
        // Constraints.
        (server.by(&limited, 50), limited.root(70), untrusted),
        (
            server.by(&no_ca, 50) + &no_ca.by(&root, 60),
            good(),
            untrusted,
        ),
        (client.by(&root, 50), good(), untrusted),
    ];

    for (row, (shown, ca, expected)) in table.into_iter().enumerate() {
        let chain = Chain::of(shown.as_bytes(), &ca, now()).expect("a chain");
        let end = chain
            .links
            .iter()
            .map(|it| it.not_after)
            .min()
            .expect("a link");
        let days = (end.duration_since(now()).as_hours() + 12) / 24;
        let verdict = chain
            .validation_error(now())
            .map_or(Ok(days), |it| Err(it.reason));
        assert_eq!(verdict, expected, "row {row}");
    }
}

#[test]
fn a_bundle_with_countless_paths_is_judged_in_time() {
    let ca = Party::ca("root");
    let copies: String = (10..40).map(|days| ca.root(days)).collect();
    let shown = Party::server("example.test").by(&ca, 50) + &copies;
    let chain = Chain::of(shown.as_bytes(), &ca.root(70), now()).expect("a chain");
    assert_eq!(chain.validation_error(now()), None);
}
